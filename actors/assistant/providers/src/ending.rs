//! Why a reply ended, and what remains of it. Pure.
//!
//! A reply that reaches the token limit keeps its whole calls. No call is made of a reply that ends for an unknown reason, by a content
//! filter, or because it repeats itself or has too much text. The person and the model both learn the reason.

use genai::chat::StopReason;

/// Calls in one reply.
pub(super) const CALLS_MAX: usize = 128;
/// Characters of an unknown reason that are repeated to people.
const REASON_CHARS_MAX: usize = 64;

/// Why a reply ended. The texts are for the person and for the model.
#[derive(Debug, Clone, Default, PartialEq, Eq, thiserror::Error)]
pub enum FinishReason {
    #[default]
    #[error("the language model finished")]
    Complete,
    #[error("the language model reached its token limit")]
    TokenLimit,
    #[error("the provider's content filter stopped it")]
    Filtered,
    #[error("the language model kept repeating itself, so Troupe stopped it")]
    Repetition,
    #[error("the language model wrote too much, so Troupe stopped it")]
    TooLong,
    #[error("the language model requested the same call several times at once, which counts as one call")]
    RepeatedCalls,
    #[error("the language model requested more than {CALLS_MAX} calls at once")]
    TooManyCalls,
    #[error("the provider ended it with the reason `{0}`")]
    Unknown(String),
    #[error("the provider ended it without a reason")]
    Missing,
}

impl FinishReason {
    /// The ending that a provider names. Gateways pass on the reasons of other APIs, so all APIs share one list.
    pub(super) fn named(reason: &str) -> Self {
        match (StopReason::from(reason.to_owned()), reason) {
            (StopReason::Completed(_) | StopReason::ToolCall(_) | StopReason::StopSequence(_), _) => {
                Self::Complete
            }
            // Together, and Text Generation Inference.
            (_, "eos" | "eos_token") => Self::Complete,
            (StopReason::MaxTokens(_), _) | (_, "max_output_tokens") => Self::TokenLimit,
            (StopReason::ContentFilter(_), _) => Self::Filtered,
            _ => {
                let plain = reason
                    .chars()
                    .filter(|c| c.is_alphanumeric() || " _-".contains(*c));
                Self::Unknown(plain.take(REASON_CHARS_MAX).collect())
            }
        }
    }

    /// Whether the whole calls of the reply are made.
    pub(super) fn keeps_calls(&self) -> bool {
        matches!(
            self,
            Self::Complete | Self::TokenLimit | Self::RepeatedCalls | Self::TooManyCalls
        )
    }
}
