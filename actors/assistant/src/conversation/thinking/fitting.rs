//! Makes a request fit what the model reads at once: without earlier turns, then with shorter results. Pure.

use crate::conversation::transcript::{beginning, length};
use crate::router::planner::chat::ChatMessage;

/// Bytes of a token in JSON and in languages with short tokens: a request had better be too short than cut.
const BYTES_PER_TOKEN: usize = 3;
/// Most tokens that are left for the answer.
const ANSWER_TOKENS_MAX: u32 = 2_048;
/// The shortest that a text is cut to, in bytes.
const TEXT_BYTES_MIN: usize = 400;

/// The bytes of a request that leaves room for an answer.
pub fn bytes_max(context_tokens: u32) -> usize {
    let answer_tokens = (context_tokens / 4).min(ANSWER_TOKENS_MAX);
    (context_tokens - answer_tokens) as usize * BYTES_PER_TOKEN
}

/// The messages in at most so many bytes, as far as that is possible. The first one stays, and so does the turn in hand.
pub fn fit(messages: &mut Vec<ChatMessage>, bytes_max: usize) {
    let bytes = |messages: &[ChatMessage]| messages.iter().map(length).sum::<usize>();
    while bytes(messages) > bytes_max {
        let is_start = |place: &usize| {
            let is_question = |place: usize| matches!(messages.get(place), Some(ChatMessage::User(_)));
            is_question(*place) && !is_question(*place - 1)
        };
        let mut starts = (1..messages.len()).filter(is_start);
        let (Some(first), Some(second)) = (starts.next(), starts.next()) else {
            break;
        };
        messages.drain(first..second);
    }
    while let Some(excess) = bytes(messages)
        .checked_sub(bytes_max)
        .filter(|excess| *excess > 0)
    {
        let mut texts = messages.iter_mut().skip(1).filter_map(|message| match message {
            ChatMessage::Tool { text, .. } | ChatMessage::User(text) => Some(text),
            _ => None,
        });
        let first = texts.next();
        let longest = texts.chain(first).max_by_key(|text| text.len());
        let Some(longest) = longest.filter(|text| text.len() > TEXT_BYTES_MIN) else {
            break;
        };
        // Not all at once: the next longest may be as long.
        let wanted = longest.len().saturating_sub(excess).max(longest.len() / 2);
        // It says how long the text was.
        const NOTE_BYTES: usize = 40;
        *longest = beginning(longest, wanted.saturating_sub(NOTE_BYTES).max(TEXT_BYTES_MIN / 2));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn question(text: &str) -> ChatMessage {
        ChatMessage::User(text.to_owned())
    }

    fn result(bytes: usize) -> ChatMessage {
        ChatMessage::Tool {
            call_id: "1".to_owned(),
            text: "r".repeat(bytes),
            is_error: false,
        }
    }

    #[test]
    fn earlier_turns_go_first_then_results_get_shorter() {
        let all = || {
            vec![
                ChatMessage::System("Answer.".to_owned()),
                question("first"),
                result(2_000),
                question("second"),
                question("and its screen"),
                result(9_000),
                result(3_000),
            ]
        };
        let fitted = |bytes_max| {
            let mut messages = all();
            fit(&mut messages, bytes_max);
            let bytes: usize = messages.iter().map(length).sum();
            assert!(bytes <= bytes_max, "{bytes} bytes, not {bytes_max}");
            messages
        };
        assert_eq!(fitted(20_000), all());
        assert_eq!(fitted(12_500), [&all()[..1], &all()[3..]].concat());
        let short = fitted(4_000);
        assert_eq!((&short[1], short.len()), (&question("second"), 5));
    }

    #[test]
    fn a_question_that_is_too_long_is_cut_only_as_far_as_it_makes_sense() {
        let mut messages = vec![question("Answer."), question(&"q".repeat(10_000))];
        fit(&mut messages, 10);
        let bytes: usize = messages.iter().map(length).sum();
        assert!((200..600).contains(&bytes), "{bytes}");
    }

    #[test]
    fn room_is_left_for_the_answer() {
        assert_eq!(bytes_max(4_096), 3_072 * 3);
        assert_eq!(bytes_max(128_000), (128_000 - 2_048) * 3);
    }
}
