//! How the context of a model is shared among the parts of a request. Pure.

use troupe_providers::ChatMessage;

/// Bytes of a token in JSON and in languages with short tokens: an estimate had better be too high.
pub const BYTES_PER_TOKEN: usize = 3;
/// The context of a model that does not state it. A refusal corrects it.
const CONTEXT_TOKENS_DEFAULT: u32 = 128_000;
/// Most tokens that are left for reasoning and the answer.
const ANSWER_TOKENS_MAX: usize = 16_384;
/// About what providers count for a large picture.
const PICTURE_BYTES: usize = 1_600 * BYTES_PER_TOKEN;
/// Tools cost tokens in every request, and models choose worse among very many.
const FUNCTIONS_BYTES_MAX: usize = 100_000;
const SERVERS_BYTES_MAX: usize = 32_000;
const RESULTS_BYTES_MAX: usize = 200_000;
const SUMMARY_BYTES_MAX: usize = 12_000;

/// The size of a request, in bytes of text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RequestBudget {
    pub bytes: usize,
}

impl RequestBudget {
    /// `halved` counts the refusals of requests that seemed to fit.
    pub fn of(context_tokens: Option<u32>, tokens_max: usize, halved: u32) -> Self {
        let context = context_tokens.unwrap_or(CONTEXT_TOKENS_DEFAULT) as usize;
        let tokens = tokens_max.min(context - (context / 4).min(ANSWER_TOKENS_MAX));
        Self {
            bytes: (tokens * BYTES_PER_TOKEN) >> halved,
        }
    }

    /// For all tools, or the list of them.
    pub fn tools_bytes(self) -> usize {
        self.bytes / 3
    }

    /// For the selected functions.
    pub fn functions_bytes(self) -> usize {
        (self.bytes / 2).min(FUNCTIONS_BYTES_MAX)
    }

    pub fn servers_bytes(self) -> usize {
        (self.bytes / 8).min(SERVERS_BYTES_MAX)
    }

    pub fn instructions_bytes(self) -> usize {
        self.bytes / 4
    }

    /// For the results of one reply together, or the attachments of one message.
    pub fn results_bytes(self) -> usize {
        (self.bytes / 4).min(RESULTS_BYTES_MAX)
    }

    pub fn summary_bytes(self) -> usize {
        (self.bytes / 10).min(SUMMARY_BYTES_MAX)
    }

    /// A longer message was written for a model with a larger context, or pasted by the person.
    pub fn message_bytes(self) -> usize {
        self.bytes / 2
    }
}

/// About how many bytes of the budget a message takes.
pub fn bytes_of(message: &ChatMessage) -> usize {
    match message {
        ChatMessage::System(text) | ChatMessage::User(text) | ChatMessage::Tool { text, .. } => text.len(),
        ChatMessage::Picture(_) => PICTURE_BYTES,
        ChatMessage::Assistant { text, calls, .. } => {
            let calls = calls
                .iter()
                .map(|call| call.name.len() + serde_json::json!(call.arguments).to_string().len());
            text.len() + calls.sum::<usize>()
        }
    }
}

/// The longest that each text may be so that all have room. Short texts leave their rest to the others.
pub fn fair_share(lengths: impl IntoIterator<Item = usize>, together: usize) -> usize {
    let mut lengths: Vec<usize> = lengths.into_iter().collect();
    lengths.sort_unstable();
    let mut left = together;
    for (place, length) in lengths.iter().enumerate() {
        let share = left / (lengths.len() - place);
        if *length > share {
            return share;
        }
        left -= length;
    }
    together
}

/// A text in about so many bytes. It says if it is cut.
pub fn truncate(text: &str, bytes_max: usize) -> String {
    if text.len() <= bytes_max {
        text.to_owned()
    } else {
        format!(
            "{}… ({} bytes in all)",
            &text[..text.floor_char_boundary(bytes_max)],
            text.len()
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_budget_follows_the_context_and_the_setting() {
        assert_eq!(RequestBudget::of(Some(4_096), usize::MAX, 0).bytes, 3_072 * 3);
        assert_eq!(
            RequestBudget::of(Some(200_000), usize::MAX, 1).bytes,
            183_616 * 3 / 2
        );
        assert_eq!(RequestBudget::of(Some(200_000), 16_000, 0).bytes, 48_000);
    }

    #[test]
    fn short_texts_leave_their_share_to_long_ones() {
        assert_eq!(fair_share([10, 500, 900], 610), 300);
        assert_eq!(fair_share([10, 20], 610), 610);
    }
}
