//! The usage of an endpoint in tokens, and its cost.

use std::sync::atomic::{AtomicU64, Ordering};

use serde::{Deserialize, Serialize};
use troupe_protocol::openai::chat::tokens_of;

/// The price of a token that is written to the prompt cache, as a multiple of the input price. Source: Anthropic, "Prompt caching".
const CACHE_WRITE_FACTOR: f64 = 1.25;

/// The tokens of one request.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(from = "UsageMember")]
pub struct TokenUsage {
    /// Tokens that were sent, including cached ones.
    pub input_tokens: u64,
    /// Input tokens that the provider read from its prompt cache.
    pub cached_input_tokens: u64,
    /// Input tokens that the provider wrote to its prompt cache.
    pub cache_write_tokens: u64,
    /// Tokens that were answered, including reasoning.
    pub output_tokens: u64,
    /// Whether they were estimated, as the endpoint does not say.
    pub is_estimate: bool,
}

/// The member `usage` of an answer, which names them in one of OpenAI's ways, or both.
#[derive(Deserialize)]
struct UsageMember {
    prompt_tokens: Option<u64>,
    completion_tokens: Option<u64>,
    input_tokens: Option<u64>,
    output_tokens: Option<u64>,
    total_tokens: Option<u64>,
    prompt_tokens_details: Option<InputDetails>,
    input_tokens_details: Option<InputDetails>,
    /// DeepSeek's name for cached tokens.
    prompt_cache_hit_tokens: Option<u64>,
}

#[derive(Default, Deserialize)]
struct InputDetails {
    cached_tokens: Option<u64>,
    cache_write_tokens: Option<u64>,
}

impl From<UsageMember> for TokenUsage {
    fn from(reported: UsageMember) -> Self {
        let input = reported.prompt_tokens.or(reported.input_tokens);
        let output = reported.completion_tokens.or(reported.output_tokens);
        // Gemini and xAI count reasoning only in the total.
        let rest = reported.total_tokens.zip(input);
        let rest = rest.map(|(total, input)| total.saturating_sub(input));
        let details = reported.prompt_tokens_details.or(reported.input_tokens_details);
        let details = details.unwrap_or_default();
        let cached = details.cached_tokens.or(reported.prompt_cache_hit_tokens);
        Self {
            input_tokens: input.unwrap_or_default(),
            cached_input_tokens: cached.unwrap_or_default(),
            cache_write_tokens: details.cache_write_tokens.unwrap_or_default(),
            output_tokens: output.max(rest).unwrap_or_default(),
            is_estimate: false,
        }
    }
}

/// Prices per million tokens, in any currency; zero if the endpoint is free.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct Prices {
    /// Of those that are sent.
    pub input: f64,
    /// Of those that are read from the prompt cache. Nothing: the price of `input`.
    pub cached_input: Option<f64>,
    /// Of those that are answered.
    pub output: f64,
}

/// The usage of an endpoint since the start of the node.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize)]
pub struct EndpointTotals {
    /// Requests that were answered.
    pub answered: u64,
    /// Failed requests.
    pub failed: u64,
    /// Attempts beyond the first.
    pub retries: u64,
    /// Tokens that were sent, including cached ones.
    pub input_tokens: u64,
    /// Input tokens that the provider read from its prompt cache.
    pub cached_input_tokens: u64,
    /// Tokens that were answered, including reasoning.
    pub output_tokens: u64,
    /// What they cost, in the currency of the prices.
    pub cost: f64,
}

impl TokenUsage {
    /// These figures, or an estimate from the bytes that went there and back if there are none.
    pub fn or_estimated(self, bytes_sent: usize, bytes_answered: usize) -> Self {
        if self.input_tokens > 0 || self.output_tokens > 0 {
            return self;
        }
        Self {
            input_tokens: tokens_of(bytes_sent as u64),
            output_tokens: tokens_of(bytes_answered as u64),
            is_estimate: true,
            ..Self::default()
        }
    }

    /// Adds the tokens of another request.
    pub fn add(&mut self, other: Self) {
        self.input_tokens = self.input_tokens.saturating_add(other.input_tokens);
        self.cached_input_tokens = self.cached_input_tokens.saturating_add(other.cached_input_tokens);
        self.cache_write_tokens = self.cache_write_tokens.saturating_add(other.cache_write_tokens);
        self.output_tokens = self.output_tokens.saturating_add(other.output_tokens);
        self.is_estimate |= other.is_estimate;
    }

    /// What they cost at these prices, in billionths of the currency's unit.
    pub fn cost_billionths(self, prices: Prices) -> u64 {
        let cached = self.cached_input_tokens.min(self.input_tokens);
        let written = self.cache_write_tokens.min(self.input_tokens - cached);
        let millionths = (self.input_tokens - cached - written) as f64 * prices.input
            + written as f64 * prices.input * CACHE_WRITE_FACTOR
            + cached as f64 * prices.cached_input.unwrap_or(prices.input)
            + self.output_tokens as f64 * prices.output;
        (millionths * 1e3).round() as u64
    }
}

/// Counts from any thread.
#[derive(Debug, Default)]
pub struct UsageCounter {
    answered: AtomicU64,
    failed: AtomicU64,
    retries: AtomicU64,
    input_tokens: AtomicU64,
    cached_input_tokens: AtomicU64,
    output_tokens: AtomicU64,
    cost_billionths: AtomicU64,
}

impl UsageCounter {
    /// A request was answered.
    pub fn add(&self, usage: TokenUsage, prices: Prices) {
        self.answered.fetch_add(1, Ordering::Relaxed);
        self.add_tokens(usage, prices);
    }

    /// Tokens were paid, with or without an answer.
    pub fn add_tokens(&self, usage: TokenUsage, prices: Prices) {
        self.input_tokens.fetch_add(usage.input_tokens, Ordering::Relaxed);
        self.cached_input_tokens
            .fetch_add(usage.cached_input_tokens, Ordering::Relaxed);
        self.output_tokens
            .fetch_add(usage.output_tokens, Ordering::Relaxed);
        self.cost_billionths
            .fetch_add(usage.cost_billionths(prices), Ordering::Relaxed);
    }

    /// Something was paid that is not counted in tokens, in the currency's unit.
    pub fn pay(&self, cost: f64) {
        let billionths = (cost * 1e9).round() as u64;
        self.cost_billionths.fetch_add(billionths, Ordering::Relaxed);
    }

    /// A request came to nothing.
    pub fn failed(&self) {
        self.failed.fetch_add(1, Ordering::Relaxed);
    }

    /// A request was sent once more.
    pub fn retried(&self) {
        self.retries.fetch_add(1, Ordering::Relaxed);
    }

    /// What was counted so far.
    pub fn totals(&self) -> EndpointTotals {
        let read = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        EndpointTotals {
            answered: read(&self.answered),
            failed: read(&self.failed),
            retries: read(&self.retries),
            input_tokens: read(&self.input_tokens),
            cached_input_tokens: read(&self.cached_input_tokens),
            output_tokens: read(&self.output_tokens),
            cost: read(&self.cost_billionths) as f64 / 1e9,
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn tokens_are_read_whatever_they_are_called() {
        let read = |text: &str| {
            let usage: TokenUsage = serde_json::from_str(text).unwrap();
            (usage.input_tokens, usage.output_tokens)
        };
        assert_eq!(
            read(r#"{"prompt_tokens": 3, "completion_tokens": 2, "total_tokens": 5}"#),
            (3, 2)
        );
        assert_eq!(
            read(r#"{"type": "tokens", "input_tokens": 3, "output_tokens": 2}"#),
            (3, 2)
        );
        assert_eq!(
            read(r#"{"prompt_tokens": 3, "input_tokens": 3, "output_tokens": null}"#),
            (3, 0)
        );
        assert_eq!(read(r#"{"type": "duration", "seconds": 7}"#), (0, 0));
        assert_eq!(
            read(r#"{"prompt_tokens": 3, "completion_tokens": 2, "total_tokens": 45}"#),
            (3, 42)
        );
    }

    #[test]
    fn cached_tokens_have_their_own_price() {
        for cached in [
            r#""prompt_tokens_details": {"cached_tokens": 800}"#,
            r#""input_tokens_details": {"cached_tokens": 800}"#,
            r#""prompt_tokens_details": null, "prompt_cache_hit_tokens": 800"#,
        ] {
            let text = format!(r#"{{"prompt_tokens": 1000, "completion_tokens": 10, {cached}}}"#);
            let usage: TokenUsage = serde_json::from_str(&text).unwrap();
            let prices = |cached_input| Prices {
                input: 2.0,
                cached_input,
                output: 10.0,
            };
            assert_eq!(usage.cost_billionths(prices(None)), 2_100_000);
            assert_eq!(usage.cost_billionths(prices(Some(0.5))), 900_000);
        }
    }
}
