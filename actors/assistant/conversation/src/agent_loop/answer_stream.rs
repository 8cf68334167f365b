//! The answer of a turn while a model writes it.

use std::sync::Arc;

use parking_lot::Mutex;
use troupe_protocol::conversation::ConversationEvent;
use troupe_protocol::id::TurnId;

/// Longest answer, in bytes; a record has room for it.
const ANSWER_BYTES_MAX: usize = 32 * 1024;
/// The end of an answer that is longer.
const CUT: &str = " …\n\n(The answer was too long, so its end is missing.)";

/// Sends the pieces of an answer to watchers.
pub(crate) struct AnswerStream {
    pub turn_id: TurnId,
    /// What they have received.
    pub streamed: Arc<Mutex<String>>,
    pub events: tokio::sync::broadcast::Sender<Arc<ConversationEvent>>,
}

impl AnswerStream {
    /// All that the model has written in this turn.
    pub fn said(&self) -> String {
        self.streamed.lock().clone()
    }

    /// Whether the person misses the end of what the model has written.
    pub fn is_cut(&self) -> bool {
        self.streamed.lock().ends_with(CUT)
    }

    pub fn bytes(&self) -> usize {
        self.streamed.lock().len()
    }

    /// `begins` is true for the first piece of a reply.
    pub fn tell(&self, piece: &str, begins: bool) {
        let mut streamed = self.streamed.lock();
        let offset = streamed.encode_utf16().count() as u32;
        let text = append(&mut streamed, piece, begins);
        if text.is_empty() {
            return;
        }
        // Sending fails without watchers, which is no error.
        let _ = self.events.send(Arc::new(ConversationEvent::AnswerChunk {
            turn_id: self.turn_id,
            offset,
            text,
        }));
    }

    /// Replaces what was streamed of the last reply by its text. Watchers get the correct answer at the end of the turn.
    pub fn replace_end(&self, kept_bytes: usize, text: &str) {
        let mut answer = self.streamed.lock();
        answer.truncate(kept_bytes);
        for (place, piece) in text.split_inclusive(char::is_whitespace).enumerate() {
            append(&mut answer, piece, place == 0);
        }
    }
}

/// Adds a piece to an answer, up to the longest answer. Returns what was added.
fn append(answer: &mut String, piece: &str, begins: bool) -> String {
    let text = if begins && !answer.is_empty() {
        format!("\n\n{piece}")
    } else {
        piece.to_owned()
    };
    let room = ANSWER_BYTES_MAX.saturating_sub(answer.len());
    let text = match text.len() > room {
        _ if answer.ends_with(CUT) => String::new(),
        false => text,
        true => text[..text.floor_char_boundary(room)].to_owned() + CUT,
    };
    answer.push_str(&text);
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_answer_in_one_piece_keeps_its_beginning() {
        let mut answer = String::new();
        append(&mut answer, &"ä".repeat(ANSWER_BYTES_MAX), true);
        assert_eq!(answer, "ä".repeat(ANSWER_BYTES_MAX / 2) + CUT);
    }

    #[test]
    fn thoughts_are_removed_from_the_end_of_an_answer() {
        let stream = AnswerStream {
            turn_id: TurnId::from_ulid(ulid::Ulid(1)),
            streamed: Arc::default(),
            events: tokio::sync::broadcast::Sender::new(1),
        };
        for (text, expected) in [
            ("I look.", "I look."),
            ("It is noon.", "I look.\n\nIt is noon."),
            ("", "I look.\n\nIt is noon."),
        ] {
            let kept_bytes = stream.bytes();
            stream.tell("They ask for the time.", true);
            stream.tell(text, false);
            stream.replace_end(kept_bytes, text);
            assert_eq!(stream.said(), expected);
        }
        stream.replace_end(0, &"long ".repeat(ANSWER_BYTES_MAX));
        let answer = stream.streamed.lock();
        assert!(answer.starts_with("long long") && answer.ends_with(CUT));
        assert!(answer.len() <= ANSWER_BYTES_MAX + CUT.len());
    }
}
