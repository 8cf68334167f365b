//! Results by their names, among the conversations of their owner.

use serde_json::Value;
use troupe_protocol::access::Principal;
use troupe_protocol::event::{FlowEvent, FlowStep};
use troupe_runtime::blocking;
use troupe_store::StoreError;

use crate::ConversationsHandle;
use crate::agent_loop::result_writer::ConversationResult;
use crate::agent_loop::result_writer::ResultError;
use crate::agent_loop::{ResultId, ResultName};
use crate::storage::record::{ConversationKind, ConversationOwner};

/// Whether a text has the form of a result's name.
pub fn is_result_name(text: &str) -> bool {
    text.starts_with("r_") && ResultName::read(text).is_some()
}

/// Finds the results of an owner's calls.
#[derive(Clone, Copy)]
pub struct ResultLookup<'a> {
    pub(crate) conversations: &'a ConversationsHandle,
}

impl ResultLookup<'_> {
    /// What is stored of a result in one of the principal's conversations.
    ///
    /// # Errors
    /// When there is no such result, or the store cannot be read.
    pub async fn stored_result(
        self,
        name: &str,
        principal: &Principal,
    ) -> Result<ConversationResult, ResultError> {
        let not_found = || ResultError::NotFound(name.to_owned());
        let wanted = ResultName::read(name).ok_or_else(not_found)?;
        if let Some(kept) = self.find_result(&wanted, principal).await? {
            return Ok(kept);
        }
        let trees = &self.conversations.shared.trees;
        // A running turn may hold the step, and stores it when it is read. The conversations of other people refuse that.
        for (conversation, turn) in trees.unfinished()? {
            if wanted.is_in(turn.turn_id) {
                let _ = self.conversations.get(conversation, principal).await;
            }
        }
        // Another node may have written it a moment ago.
        trees.linearize().await?;
        self.find_result(&wanted, principal).await?.ok_or_else(not_found)
    }

    /// As [`stored_result`](Self::stored_result), for the whole `CallToolResult`.
    ///
    /// # Errors
    /// Also when only a part of the result is stored.
    pub async fn whole_result(self, name: &str, principal: &Principal) -> Result<Value, ResultError> {
        self.stored_result(name, principal).await?.whole(name)
    }

    async fn find_result(
        self,
        name: &ResultName,
        principal: &Principal,
    ) -> Result<Option<ConversationResult>, ResultError> {
        let handle = self.conversations.clone();
        let wanted = name.clone();
        let principal = principal.clone();
        let steps = blocking(move || handle.results().steps_with(&wanted, &principal)).await??;
        let contents = &self.conversations.shared.trees.contents;
        // A branch of a conversation has copies of its steps, but not of its large results.
        let mut part = None;
        for mut event in steps {
            contents.insert_results(std::slice::from_mut(&mut event)).await?;
            let FlowStep::McpResponseReady { call, result, .. } = event.step else {
                continue;
            };
            let id = ResultId {
                turn: event.turn_id,
                call,
            };
            match ConversationResult::load(contents, event.conversation_id, id, result).await? {
                whole @ ConversationResult::Whole(_) => return Ok(Some(whole)),
                beginning => part = Some(beginning),
            }
        }
        Ok(part)
    }

    /// The steps with a result of this name, from the latest conversation to the oldest. Blocks.
    fn steps_with(self, name: &ResultName, principal: &Principal) -> Result<Vec<FlowEvent>, StoreError> {
        let trees = &self.conversations.shared.trees;
        let mut own = Vec::new();
        for owner in ConversationOwner::all_of(principal) {
            for kind in ConversationKind::ALL {
                for record in trees.index.of_owner(&owner, kind) {
                    let summary = record?.summary;
                    own.push((summary.updated_at, summary.id));
                }
            }
        }
        own.sort_unstable();
        let mut steps = Vec::new();
        for (_, conversation) in own.into_iter().rev() {
            let mut turns = trees.turns(conversation)?.into_iter();
            let Some(turn) = turns.rfind(|turn| name.is_in(*turn)) else {
                continue;
            };
            let is_named = |event: &FlowEvent| matches!(event.step, FlowStep::McpResponseReady { call, .. } if call == name.call);
            steps.extend(
                trees
                    .steps_of_turn(conversation, turn)?
                    .into_iter()
                    .filter(is_named),
            );
        }
        Ok(steps)
    }
}
