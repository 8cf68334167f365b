//! The messages of a session that have counted. A second use of a "yes" would approve a call that the person has not heard of. Pure.

use std::collections::HashSet;
use std::hash::{DefaultHasher, Hash, Hasher};

/// Deleted messages are remembered up to this number, because frameworks delete items and add them again.
const MESSAGES_MAX: usize = 16_384;

/// Identifies a message of the person. An edited message is another one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct MessageKey(u64);

impl MessageKey {
    pub fn new(item_id: &str, text: &str) -> Self {
        let mut hasher = DefaultHasher::new();
        (item_id, text).hash(&mut hasher);
        Self(hasher.finish())
    }
}

#[derive(Debug, Default)]
pub struct AnsweredMessages {
    answered: HashSet<MessageKey>,
    /// The question of the last response.
    last_question: Option<MessageKey>,
    /// Whether that response is known to have ended before any call.
    ended_without_calls: bool,
}

impl AnsweredMessages {
    pub fn is_new(&self, message: MessageKey) -> bool {
        !self.answered.contains(&message)
    }

    /// Whether another answer to this message repeats no call.
    pub fn may_repeat(&self, message: MessageKey) -> bool {
        self.last_question == Some(message) && self.ended_without_calls
    }

    /// A response begins after these messages, or the client has added one. `question` is the message that a turn answers.
    pub fn note_response(&mut self, messages: &[MessageKey], question: Option<MessageKey>) {
        self.answered.extend(messages);
        self.last_question = question;
        self.ended_without_calls = false;
    }

    /// Forgets the messages that are not among the present ones, if too many are remembered.
    pub fn forget_deleted(&mut self, present: impl FnOnce() -> Vec<MessageKey>) {
        if self.answered.len() > MESSAGES_MAX {
            let present: HashSet<MessageKey> = present().into_iter().collect();
            self.answered.retain(|message| present.contains(message));
        }
    }

    pub fn note_end_without_calls(&mut self) {
        self.ended_without_calls = true;
    }
}
