//! What every subject gets and returns.
//!
//! # Layout
//! - here: the message with its conversation
//! - `memo`: what later messages may refer to; `outcome`: answers, calls and forms
//! - `tools`: reading with the person's tools; [`abilities`]: the shapes of common tools

pub mod abilities;
mod memo;
mod outcome;
mod tools;

use troupe_protocol::conversation::Turn;
use troupe_protocol::document::Attachment;

pub use abilities::Ability;
pub use memo::{Memo, Thing, ThingKind, Told};
pub use outcome::{Outcome, call};
pub use tools::{Tools, Unread};

use crate::matcher::Sentence;

/// A message to answer.
pub struct Ask<'a> {
    pub sentence: Sentence,
    pub tools: &'a Tools<'a>,
    /// What the answers before have shown.
    pub memo: &'a Memo,
    /// The last one is running. There are none outside a conversation.
    pub turns: &'a [Turn],
}

impl<'a> Ask<'a> {
    /// Another text in place of the message, such as a part of it.
    #[must_use]
    pub fn with(&self, text: &str) -> Self {
        Self {
            sentence: Sentence::read(text, &self.sentence.now),
            ..*self
        }
    }

    /// The turn before the running one.
    pub fn previous(&self) -> Option<&'a Turn> {
        self.turns.iter().nth_back(1)
    }

    /// The documents of the last message that has any.
    pub fn attachments(&self) -> &'a [Attachment] {
        let mut all = self.turns.iter().rev().map(|turn| turn.attachments.as_slice());
        all.find(|attachments| !attachments.is_empty())
            .unwrap_or_default()
    }

    /// The IDs of the documents that a question is about unless it names others: its own, or else all of the conversation that still exist.
    pub fn attached_ids(&self) -> Vec<String> {
        let first = if self.has_new_attachments() {
            self.turns.len() - 1
        } else {
            0
        };
        let mut ids = Vec::new();
        for file in self.turns[first..]
            .iter()
            .rev()
            .flat_map(|turn| &turn.attachments)
        {
            let id = file.id.to_string();
            ids.extend((!ids.contains(&id) && self.tools.node.has_document(Some(&id))).then_some(id));
        }
        ids
    }

    pub fn has_new_attachments(&self) -> bool {
        self.turns.last().is_some_and(|turn| !turn.attachments.is_empty())
    }
}

/// The one item. Where several fit, a subject does not guess.
pub fn only<T>(items: impl IntoIterator<Item = T>) -> Option<T> {
    let mut items = items.into_iter();
    items.next().filter(|_| items.next().is_none())
}
