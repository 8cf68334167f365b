//! How much a model reads at once: what refusals say about it, and how an endpoint gives away that it dropped a part. Pure.

use std::sync::LazyLock;
use std::time::Duration;

use regex::Regex;
use tokio::time::Instant;
use troupe_multimodal::endpoint::usage::TokenUsage;

/// No model that calls tools reads less.
const TOKENS_MIN: u32 = 512;
/// Shorter requests are never dropped in part.
const CUT_INPUT_TOKENS_MIN: u64 = 1_000;
/// Bytes of one token in any text that makes sense; JSON and most languages have three to five.
const BYTES_PER_TOKEN_MAX: u64 = 8;
/// Contexts are multiples of this, in tokens.
const STEP_TOKENS: u32 = 1_024;

/// How long a guess holds. A wrong one shortens everybody's conversations.
const GUESS_LASTS: Duration = Duration::from_secs(10 * 60);

/// Words of refusals because of the length.
const TOO_LONG: [&str; 14] = [
    "context limit",
    "input is too long",
    "maximum prompt length",
    "context length",
    "context size",
    "context window",
    "context_length",
    "context_size",
    "maximum model length",
    "prompt is too long",
    "too many tokens",
    "number of tokens allowed",
    "reduce the length",
    "request too large",
];

/// The number that follows words about a limit, in the refusals of OpenAI, vLLM, llama.cpp, LM Studio, Gemini, Anthropic, xAI and Groq.
static LIMIT: LazyLock<Option<Regex>> = LazyLock::new(|| {
    let words = r#"(?:maximum (?:context|prompt) length is|configured limit of|maximum model length of|context length of only|context size \(|"n_ctx": ?|tokens allowed \(?|tokens >|Limit:?) ?([\d,]+)"#;
    Regex::new(words).ok()
});

/// A rate limit that one request exceeds by itself. Other rate limits have the same status and code, and also name what was used.
static ABOVE_RATE: LazyLock<Option<Regex>> =
    LazyLock::new(|| Regex::new(r"\(TPM\): Limit (\d+), Requested (\d+)").ok());

/// How many tokens a model reads at once.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ContextLimit {
    /// The endpoint says so.
    Stated(u32),
    Guessed(u32),
}

impl ContextLimit {
    /// For a request with so many bytes of text that was too long: about half of it.
    pub fn below(text_bytes: usize) -> Self {
        Self::Guessed(u32::try_from(text_bytes / 8).unwrap_or(u32::MAX).max(TOKENS_MIN))
    }

    pub fn tokens(self) -> u32 {
        let (Self::Stated(tokens) | Self::Guessed(tokens)) = self;
        tokens
    }
}

/// What is known of a model's context.
#[derive(Debug, Default)]
pub struct KnownContext {
    stated: Option<u32>,
    guessed: Option<(u32, Instant)>,
}

impl KnownContext {
    pub fn tokens(&self, now: Instant) -> Option<u32> {
        let guessed = self
            .guessed
            .filter(|(_, at)| now.duration_since(*at) < GUESS_LASTS);
        guessed
            .map(|(tokens, _)| tokens)
            .into_iter()
            .chain(self.stated)
            .min()
    }

    pub fn learn(&mut self, limit: ContextLimit, now: Instant) {
        match limit {
            ContextLimit::Stated(tokens) => self.stated = Some(tokens).filter(|tokens| *tokens > 0),
            ContextLimit::Guessed(tokens) => self.guessed = Some((tokens, now)),
        }
    }
}

/// The limit, if a refusal is about the length of the request, which had so many bytes of text.
pub fn limit_in(refusal: &str, text_bytes: usize) -> Option<ContextLimit> {
    let lower_case = refusal.to_lowercase();
    if !TOO_LONG.iter().any(|words| lower_case.contains(words)) {
        return None;
    }
    let said = LIMIT.as_ref().and_then(|limit| limit.captures(refusal));
    let said = said.and_then(|found| found[1].replace(',', "").parse::<u32>().ok());
    Some(said.map_or(ContextLimit::below(text_bytes), |tokens| {
        ContextLimit::Stated(tokens.max(TOKENS_MIN))
    }))
}

/// The limit, if no pause would make room for a request that was refused with HTTP 429.
pub fn rate_limit_in(refusal: &str) -> Option<ContextLimit> {
    let found = ABOVE_RATE.as_ref()?.captures(refusal)?;
    let limit = found[1].parse::<u32>().ok()?;
    let requested = found[2].parse::<u32>().ok()?;
    (TOKENS_MIN..requested)
        .contains(&limit)
        .then_some(ContextLimit::Stated(limit))
}

/// The tokens that an endpoint reads at most, if it counted far fewer than were sent: then it dropped the rest without a word.
pub fn cut_at(usage: TokenUsage, bytes_sent: usize) -> Option<u32> {
    let read = usage.input_tokens;
    let is_cut =
        !usage.is_estimate && read >= CUT_INPUT_TOKENS_MIN && bytes_sent as u64 / read > BYTES_PER_TOKEN_MAX;
    let steps = u32::try_from(read).ok()?.div_ceil(STEP_TOKENS);
    is_cut.then_some(steps * STEP_TOKENS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refusals_say_how_much_is_accepted() {
        for (refusal, tokens) in [
            (
                "This model's maximum context length is 8192 tokens. However, your messages resulted in 9000 tokens.",
                8_192,
            ),
            (
                "The decoder prompt (length 5000) is longer than the maximum model length of 4096.",
                4_096,
            ),
            (
                r#"{"code":400,"message":"exceeds the available context size","n_prompt_tokens":5000,"n_ctx":4096}"#,
                4_096,
            ),
            (
                "the model is loaded with context length of only 4096 tokens",
                4_096,
            ),
            (
                "The input token count (1200000) exceeds the maximum number of tokens allowed (1048576).",
                1_048_576,
            ),
            (
                "Request too large for model on tokens per minute (TPM): Limit 6000, Requested 9000",
                6_000,
            ),
            ("prompt is too long: 200251 tokens > 200000 maximum", 200_000),
            (
                "This model's maximum prompt length is 131072 but the request contains 140000 tokens.",
                131_072,
            ),
        ] {
            assert_eq!(
                limit_in(refusal, 16_000),
                Some(ContextLimit::Stated(tokens)),
                "{refusal}"
            );
        }
        let vague = "Your input exceeds the context window of this model.";
        assert_eq!(limit_in(vague, 16_000), Some(ContextLimit::Guessed(2_000)));
        assert_eq!(limit_in("no such model", 16_000), None);
    }

    #[test]
    fn a_guess_expires_and_a_stated_limit_stays() {
        let mut known = KnownContext::default();
        let now = Instant::now();
        known.learn(ContextLimit::Stated(8_192), now);
        known.learn(ContextLimit::Guessed(2_000), now);
        assert_eq!(known.tokens(now), Some(2_000));
        assert_eq!(known.tokens(now + GUESS_LASTS), Some(8_192));
    }

    #[test]
    fn a_context_that_was_cut_in_silence_is_noticed() {
        let usage = |input_tokens| TokenUsage {
            input_tokens,
            ..TokenUsage::default()
        };
        assert_eq!(cut_at(usage(4_050), 64_000), Some(4_096));
        assert_eq!(cut_at(usage(15_000), 64_000), None);
        assert_eq!(cut_at(usage(40), 1_000), None, "counted without what was cached");
        let estimate = TokenUsage {
            is_estimate: true,
            ..usage(4_050)
        };
        assert_eq!(cut_at(estimate, 64_000), None);
    }
}
