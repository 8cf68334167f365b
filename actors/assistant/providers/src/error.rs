//! What goes wrong with an endpoint, and whether another attempt may help.

use std::time::Duration;

use serde_json::Value;
use troupe_protocol::retry::Backoff;

use super::context::{self, ContextLimit};
use super::parameters::accepted_name;
use super::request::{ChatRequest, FunctionTool};

/// How often one request is made again.
const RETRIES_MAX: u32 = 2;
const BACKOFF: Backoff = Backoff {
    first: Duration::from_millis(500),
    max: Duration::from_secs(1),
};
/// No repetition begins later than this after the first attempt, so that another model gets its turn.
const RETRIES_TIMEOUT: Duration = Duration::from_secs(30);
/// Shorter keys are placeholders, such as `none`, and may be words of an error.
const KEY_BYTES_MIN: usize = 12;
/// Characters of a refusal that are repeated to people.
const DETAIL_CHARS_MAX: usize = 300;
/// The codes with which content filters refuse a request, at Azure and OpenAI.
const FILTER_CODES: [&str; 5] = [
    "content_filter",
    "content_policy_violation",
    "invalid_prompt",
    "bio_policy",
    "cyber_policy",
];
/// Stands for the function of a call that the provider could not read.
const UNKNOWN_FUNCTION: &str = "unknown_tool";

/// Why the endpoint was of no use.
#[derive(Debug, thiserror::Error)]
pub enum EndpointError {
    /// The client cannot be made.
    #[error("cannot create the HTTP client ({0})")]
    Client(String),
    /// The key or a header cannot be read.
    #[error("got no request ({0})")]
    SignIn(String),
    /// No connection, or one that was lost.
    #[error("did not respond ({0})")]
    Unreachable(String),
    /// A response that ended before it was complete.
    #[error("interrupted its response")]
    Interrupted,
    /// Nothing for too long.
    #[error("did not respond in time")]
    Late,
    /// An answer that says no.
    #[error("returned HTTP {status} ({detail})")]
    Status {
        status: u16,
        /// What it says about it, in one line.
        detail: String,
        /// When to come again, if it says so.
        retry_after: Option<Duration>,
        /// The whole answer.
        body: String,
    },
    /// The request is longer than what the model reads at once.
    #[error("accepts at most {tokens_max} tokens, too few for this question")]
    TooLong { tokens_max: u32 },
    /// The provider's content filter refused the request. The endpoint works.
    #[error("refused the request because of its content filter")]
    Filtered,
    /// None of the functions is accepted.
    #[error("accepts none of the tools")]
    NoFunction,
    /// More than this many bytes.
    #[error("returned more than {0} bytes")]
    TooLarge(usize),
    /// An answer that cannot be used.
    #[error("returned an unexpected response ({0})")]
    Unexpected(String),
    /// A call whose arguments are no JSON object. The model may correct it if it gets the error.
    #[error("called {function} with invalid arguments ({detail})")]
    Arguments { function: String, detail: String },
}

/// Why the last request to an endpoint failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Outage {
    /// No connection, or one that was lost.
    Unreachable(String),
    /// No response in time.
    Late,
    /// HTTP 502, 503 or 504: the server is starting, or a proxy does not reach it.
    Status(u16),
    /// Another error status, with the reason that the endpoint gives.
    Refused { status: u16, detail: String },
    /// A response that cannot be used. The text follows "the endpoint".
    Failed(String),
}

impl Outage {
    /// Whether the endpoint is down, which any response of it disproves. Other outages end only when the model replies.
    pub fn is_down(&self) -> bool {
        matches!(self, Self::Unreachable(_) | Self::Status(_))
    }
}

impl EndpointError {
    /// The failure as operators see it. Nothing for a mistake of the model, or a refusal of one conversation.
    pub(super) fn outage(&self, request: &ChatRequest) -> Option<Outage> {
        Some(match self {
            Self::Unreachable(detail) => Outage::Unreachable(detail.clone()),
            Self::Late => Outage::Late,
            Self::Status {
                status: status @ 502..=504,
                ..
            } => Outage::Status(*status),
            Self::Status { status, detail, .. } => Outage::Refused {
                status: *status,
                detail: request.without_quotation(detail),
            },
            Self::Arguments { .. } | Self::Filtered => return None,
            other => Outage::Failed(request.without_quotation(&other.to_string())),
        })
    }

    /// The same error without the API key, which some endpoints repeat.
    pub(super) fn without_key(mut self, key: &str) -> Self {
        // The detail is shortened, so it may have only the beginning of a long token.
        if let Self::Status {
            status,
            body,
            retry_after,
            ..
        } = &self
            && key.len() >= KEY_BYTES_MIN
            && body.contains(key)
        {
            self = Self::refused(*status, body.replace(key, "…").as_bytes(), *retry_after);
        }
        if let Self::Status { detail, body, .. } = &mut self
            && key.len() >= KEY_BYTES_MIN
        {
            *detail = detail.replace(key, "…");
            *body = body.replace(key, "…");
        }
        self
    }

    /// What a request ended with. The address is left out: it may carry credentials.
    pub(super) fn unreachable(error: reqwest::Error) -> Self {
        if error.is_timeout() && !error.is_connect() {
            return Self::Late;
        }
        let error = error.without_url();
        // The outermost words alone say "error sending request".
        let mut innermost: &dyn std::error::Error = &error;
        while let Some(source) = innermost.source() {
            innermost = source;
        }
        Self::Unreachable(innermost.to_string())
    }

    /// What the body of a response ended with.
    pub(super) fn in_body(error: reqwest::Error) -> Self {
        match Self::unreachable(error) {
            Self::Late => Self::Late,
            _ => Self::Interrupted,
        }
    }

    /// What a stream of events ended with.
    pub(super) fn of_stream(error: sse_stream::Error) -> Self {
        match error {
            sse_stream::Error::Body(source) => match source.downcast::<Self>() {
                Ok(own) => *own,
                Err(other) => Self::Unreachable(other.to_string()),
            },
            other => Self::Unexpected(format!("not an event stream ({other})")),
        }
    }

    /// A refusal with what its body says.
    pub(super) fn refused(status: u16, body: &[u8], retry_after: Option<Duration>) -> Self {
        let said = serde_json::from_slice::<Value>(body).ok();
        // Gemini sends a list of one.
        let said = said.map(|said| match said {
            Value::Array(mut errors) if !errors.is_empty() => errors.swap_remove(0),
            said => said,
        });
        let retry_after = retry_after.or_else(|| retry_delay(said.as_ref()?));
        let text = said
            .as_ref()
            .and_then(message)
            .unwrap_or_else(|| String::from_utf8_lossy(body).into_owned());
        let line = text.split_whitespace().collect::<Vec<_>>().join(" ");
        // Without a full stop, because the text becomes a part of a sentence.
        let detail = match line.trim_end_matches('.') {
            "" => "no reason given",
            line => line,
        };
        let detail: String = detail.chars().take(DETAIL_CHARS_MAX).collect();
        let said = said.unwrap_or_default();
        let error = said.get("error").unwrap_or(&said);
        if is_of_filter(error, &line) {
            return Self::Filtered;
        }
        // Groq checks the model's call itself.
        if error["code"] == "tool_use_failed" {
            let call = error["failed_generation"].as_str().unwrap_or_default();
            let call: Value = serde_json::from_str(call).unwrap_or_default();
            let function = call["name"].as_str().unwrap_or(UNKNOWN_FUNCTION).to_owned();
            return Self::Arguments { function, detail };
        }
        Self::Status {
            status,
            detail,
            retry_after,
            body: String::from_utf8_lossy(body).into_owned(),
        }
    }

    /// An error event in a stream, as the refusal that it would have been before the stream began.
    pub(super) fn in_stream(said: &Value) -> Self {
        let error = said.get("error").unwrap_or(said);
        let kind = format!("{} {}", error["type"], error["code"]);
        let status = match error["code"].as_u64().and_then(|code| u16::try_from(code).ok()) {
            Some(code @ 400..=599) => code,
            _ if kind.contains("rate_limit") || kind.contains("quota") => 429,
            _ if kind.contains("invalid_") => 400,
            _ => 500,
        };
        Self::refused(status, error.to_string().as_bytes(), None)
    }

    /// Whether the provider charges nothing, unless it says otherwise: the request did not reach a model.
    pub(super) fn is_free(&self) -> bool {
        !matches!(
            self,
            Self::Late | Self::Interrupted | Self::TooLarge(_) | Self::Filtered | Self::Arguments { .. }
        )
    }

    pub(super) fn status(&self) -> Option<u16> {
        match self {
            Self::Status { status, .. } => Some(*status),
            _ => None,
        }
    }

    /// What a refusal of the request itself says. Errors about the key, the credit or the rate say nothing about it.
    fn refusal(&self) -> Option<&str> {
        match self {
            Self::Status {
                status: 400 | 404 | 413 | 415 | 422 | 500, // llama.cpp says 500
                body,
                ..
            } => Some(body),
            _ => None,
        }
    }

    /// Whether the request was refused with one of these words, which are in lower case.
    pub(super) fn mentions(&self, words: &[&str]) -> bool {
        let said = self.refusal().unwrap_or_default().to_lowercase();
        words.iter().any(|word| said.contains(word))
    }

    /// Whether the request was refused for the description of a function.
    pub(super) fn refuses_functions(&self) -> bool {
        const WORDS: [&str; 7] = [
            "schema",
            "function_declaration",
            "functiondeclaration",
            "invalid_function_parameters",
            "function.parameters",
            "function.name",
            "function.description",
        ];
        self.mentions(&WORDS)
    }

    /// The places of the functions that a refusal names, by their names or by their places.
    pub(super) fn refused_functions(&self, sent: &[&FunctionTool]) -> Vec<usize> {
        let said = self.refusal().unwrap_or_default();
        let starts: &[&str] = if said.contains("function_declarations[") {
            &["function_declarations["]
        } else {
            &["tools[", "tools."]
        };
        let is_named = |(place, tool): (usize, &&FunctionTool)| {
            let name = accepted_name(&tool.name);
            let is_quoted = ['\'', '"', '`']
                .iter()
                .any(|quote| said.contains(&format!("{quote}{name}{quote}")));
            let has_place = starts.iter().any(|start| {
                let mut ends = said.match_indices(start).map(|(at, _)| &said[at + start.len()..]);
                ends.any(|end| leading_number(end) == Some(place))
            });
            (is_quoted || has_place).then_some(place)
        };
        sent.iter().enumerate().filter_map(is_named).collect()
    }

    /// The model's context, if a request with so many bytes of text was refused as too long for it.
    pub(super) fn context_limit(&self, text_bytes: usize) -> Option<ContextLimit> {
        match self {
            Self::Status {
                status: 429, body, ..
            } => context::rate_limit_in(body),
            _ => context::limit_in(self.refusal()?, text_bytes),
        }
    }

    /// How long to wait before the request is made again; nothing if that would not help. `retries` have been made within `spent`;
    /// `chance` is between 0 and 1.
    pub(super) fn pause_before_retry(&self, retries: u32, spent: Duration, chance: f64) -> Option<Duration> {
        if retries >= RETRIES_MAX {
            return None;
        }
        let requested = match self {
            Self::Unreachable(_) | Self::Interrupted => None,
            Self::Status {
                status: 408 | 429 | 500..=599,
                retry_after,
                ..
            } => *retry_after,
            _ => return None,
        };
        let pause = BACKOFF.pause_at_least(requested, retries, chance);
        (spent.saturating_add(pause) <= RETRIES_TIMEOUT).then_some(pause)
    }
}

/// OpenRouter lists the reasons of its moderation. Anthropic, and proxies before Azure, give no code.
fn is_of_filter(error: &Value, message: &str) -> bool {
    FILTER_CODES.iter().any(|code| error["code"] == *code)
        || (error["code"] == 403 && error["metadata"]["reasons"].is_array())
        || message.contains("content filtering polic")
}

fn leading_number(text: &str) -> Option<usize> {
    let digits = text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len());
    text[..digits].parse().ok()
}

/// What an error object says: `{"error": {"message": …}}`, `{"error": "…"}`, `{"message": …}` or `{"detail": …}`.
fn message(said: &Value) -> Option<String> {
    let error = said.get("error").unwrap_or(said);
    let text = [Some(error), error.get("message"), error.get("detail")]
        .into_iter()
        .flatten()
        .find_map(Value::as_str)?;
    Some(text.to_owned())
}

/// Gemini names the pause in its error: `"details": [{"retryDelay": "7s"}]`.
fn retry_delay(said: &Value) -> Option<Duration> {
    let mut details = said["error"]["details"].as_array()?.iter();
    let delay = details.find_map(|detail| detail["retryDelay"].as_str())?;
    Duration::try_from_secs_f64(delay.strip_suffix('s')?.parse().ok()?).ok()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn only_what_may_pass_is_tried_again_and_never_for_long() {
        let refused = |status, retry_after| EndpointError::refused(status, b"", retry_after);
        let pause = |error: &EndpointError, retries| error.pause_before_retry(retries, Duration::ZERO, 0.0);
        assert_eq!(pause(&refused(503, None), 0), Some(BACKOFF.first / 2));
        assert_eq!(pause(&refused(429, None), 1), Some(BACKOFF.first));
        assert_eq!(pause(&refused(429, None), RETRIES_MAX), None);
        let wanted = Duration::from_secs(3);
        assert_eq!(pause(&refused(429, Some(wanted)), 0), Some(wanted));
        assert_eq!(pause(&refused(429, Some(RETRIES_TIMEOUT * 2)), 0), None);
        let late = refused(429, Some(wanted)).pause_before_retry(1, RETRIES_TIMEOUT - wanted / 2, 1.0);
        assert_eq!(late, None);
        let of_gemini =
            EndpointError::refused(429, br#"{"error":{"details":[{},{"retryDelay":"3s"}]}}"#, None);
        assert_eq!(pause(&of_gemini, 0), Some(wanted));
        assert_eq!(pause(&refused(401, None), 0), None);
        assert_eq!(pause(&EndpointError::Late, 0), None);
    }

    #[test]
    fn a_refusal_says_what_its_body_says() {
        for body in [
            r#"{"error":{"message":"no such  model"}}"#,
            r#"{"error":"no such model"}"#,
            r#"{"detail":"no such model"}"#,
            r#"[{"error":{"code":404,"message":"no such model"}}]"#,
            "no such\nmodel",
        ] {
            let error = EndpointError::refused(404, body.as_bytes(), None);
            assert_eq!(error.to_string(), "returned HTTP 404 (no such model)", "{body}");
        }
    }
}
