//! Results that a model reads by range.

pub(super) mod keeping;

use troupe_protocol::access::Principal;
use troupe_protocol::event::FlowStep;

use super::storage::contents::{ContentName, Contents};
use super::storage::record::{ConversationKind, Owner};
use super::thinking::{Reading, ResultId};
use super::{ConversationError, ConversationsHandle};

impl ConversationsHandle {
    /// The whole text of a result in one of the principal's conversations, by the ID that the model was given.
    ///
    /// # Errors
    /// When the store cannot be read.
    pub fn kept_result(&self, id: &str, principal: &Principal) -> Result<Option<String>, ConversationError> {
        let Some(ResultId { turn, call: number }) = ResultId::read(id) else {
            return Ok(None);
        };
        let mut own = Vec::new();
        for owner in Owner::all_of(principal) {
            for kind in ConversationKind::ALL {
                for record in self.shared.trees.index.of_owner(&owner, kind) {
                    let summary = record?.summary;
                    own.push((summary.updated_at, summary.id));
                }
            }
        }
        own.sort_unstable();
        let trees = &self.shared.trees;
        // A branch of a conversation has copies of its steps, but not of its large results.
        let mut of_step = None;
        for (_, conversation) in own.into_iter().rev() {
            let key = Contents::key(conversation, turn, ContentName::Result(number));
            if let Some(Reading { text, .. }) = trees.contents.get(&key) {
                return Ok(Some(text));
            }
            for event in trees.steps_of_turn(conversation, turn)? {
                if let FlowStep::McpResponseReady { call, result, .. } = event.step
                    && call == number
                {
                    of_step = Some(Reading::of_step(&result).text);
                }
            }
        }
        Ok(of_step)
    }
}
