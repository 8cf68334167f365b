//! Turns that clients name by id, as in OpenAI's Responses API: read, deleted and continued.
//!
//! A turn can be continued several times. The first continuation stays in its conversation, each further one begins a
//! conversation with copies of the turns before it. So do messages that a client of the Chat Completions API has edited.

use troupe_protocol::access::{EarlierRead, Principal};
use troupe_protocol::conversation::Turn;
use troupe_protocol::error::Code;
use troupe_protocol::event::{FlowEvent, FlowStep};
use troupe_protocol::id::{ConversationId, TurnId};
use troupe_protocol::time::Timestamp;

use super::ephemeral::{NewTurn, TurnStream};
use super::handle::ConversationsHandle;
use crate::calling::received::{store_reads, stored_reads};
use crate::error::ConversationError;
use crate::storage::fitting;
use crate::storage::record::EphemeralConversation;

/// Turns that are copied when a conversation branches: the latest.
const COPIED_TURNS_MAX: usize = 32;

/// A turn of a conversation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TurnPosition {
    pub conversation_id: ConversationId,
    pub turn_id: TurnId,
}

/// Reads, deletes and continues single turns.
#[derive(Clone, Copy)]
pub struct TurnsById<'a> {
    pub(crate) conversations: &'a ConversationsHandle,
}

impl TurnsById<'_> {
    /// Checks that a client can read and continue this turn.
    ///
    /// # Errors
    /// [`ConversationError::NotFound`] if not.
    pub async fn check_turn(self, at: TurnPosition, principal: &Principal) -> Result<(), ConversationError> {
        let id = at.conversation_id;
        self.conversations.check_owner(id, principal).await?;
        let record = self.conversations.shared.record(id);
        let is_listed = record.is_some_and(|record| record.lists(at.turn_id));
        let trees = &self.conversations.shared.trees;
        let mut is_there = is_listed && trees.turns(id)?.contains(&at.turn_id);
        if is_listed && !is_there {
            // Another node may have written it a moment ago.
            trees.linearize().await?;
            is_there = trees.turns(id)?.contains(&at.turn_id);
        }
        if is_there {
            Ok(())
        } else {
            Err(ConversationError::NotFound(id))
        }
    }

    /// A turn, and the one before it.
    ///
    /// # Errors
    /// As [`check_turn`](Self::check_turn), or when the conversation cannot be read.
    pub async fn stored_turn(
        self,
        at: TurnPosition,
        principal: &Principal,
    ) -> Result<(Turn, Option<TurnId>), ConversationError> {
        self.check_turn(at, principal).await?;
        let id = at.conversation_id;
        let turns = self.conversations.get(id, principal).await?.history;
        let record = self.conversations.shared.record(id);
        let mut previous = None;
        for turn in turns {
            if turn.id == at.turn_id {
                return Ok((turn, previous));
            }
            let is_listed = record.as_ref().is_some_and(|record| record.lists(turn.id));
            previous = is_listed.then_some(turn.id).or(previous);
        }
        Err(ConversationError::NotFound(id))
    }

    /// Deletes a turn. Its text is removed with the last turn of the conversation.
    ///
    /// # Errors
    /// As [`check_turn`](Self::check_turn), or when the change cannot be stored.
    pub async fn delete_turn(self, at: TurnPosition, principal: &Principal) -> Result<(), ConversationError> {
        self.check_turn(at, principal).await?;
        let id = at.conversation_id;
        let changed = self.conversations.shared.trees.change(id, |record| {
            if let Some(passing) = &mut record.passing {
                passing.deleted.insert(at.turn_id);
            }
        });
        let Some(record) = changed.await? else {
            return Ok(());
        };
        let turns = self.conversations.shared.trees.turns(id)?;
        let is_empty = !turns.into_iter().any(|turn| record.lists(turn));
        if is_empty {
            self.conversations.remove(id).await
        } else {
            Ok(())
        }
    }

    /// Begins a turn after this one.
    ///
    /// # Errors
    /// As [`check_turn`](Self::check_turn) and [`say`](ConversationsHandle::say).
    pub async fn begin_after(
        self,
        at: TurnPosition,
        turn: NewTurn,
        principal: &Principal,
    ) -> Result<TurnStream, ConversationError> {
        self.check_turn(at, principal).await?;
        let id = at.conversation_id;
        if self.conversations.shared.trees.turns(id)?.last() == Some(&at.turn_id) {
            match self
                .conversations
                .ephemeral()
                .begin_in(id, &turn, principal)
                .await
            {
                // Another continuation of the same turn was faster.
                Err(error) if error.code() == Code::TurnInProgress => {}
                begun => return begun,
            }
        }
        let branch = self
            .branch(at, &EphemeralConversation::stored(), principal)
            .await?;
        self.conversations
            .ephemeral()
            .begin_in(branch, &turn, principal)
            .await
    }

    /// Opens a conversation with copies of the turns up to this one.
    pub(crate) async fn branch(
        self,
        at: TurnPosition,
        new: &EphemeralConversation,
        principal: &Principal,
    ) -> Result<ConversationId, ConversationError> {
        let trees = &self.conversations.shared.trees;
        trees.linearize().await?;
        let mut steps = trees.steps(at.conversation_id)?;
        trees.contents.insert_results(&mut steps).await?;
        let mut turns: Vec<&[FlowEvent]> = steps.chunk_by(|one, next| one.turn_id == next.turn_id).collect();
        let last = turns.iter().position(|turn| turn[0].turn_id == at.turn_id);
        let later = turns.split_off(last.map_or(0, |last| last + 1));
        let has_changed = later
            .into_iter()
            .flatten()
            .any(|event| event.step.starts_change());
        let is_over = turns.last().and_then(|turn| turn.last());
        if !is_over.is_some_and(|step| matches!(step.step, FlowStep::AnswerReady { .. })) {
            return Err(ConversationError::TurnInProgress(at.conversation_id));
        }
        let id = self.conversations.open_expiring(new.clone(), principal).await?;
        trees.ensure_stored(id).await?;
        if let Some(files) = &self.conversations.shared.services.files {
            files.share(at.conversation_id, id).await;
        }
        self.conversations.transcripts().copy_transcript(at, id).await?;
        let first = turns.len().saturating_sub(COPIED_TURNS_MAX);
        let mut reads = stored_reads(&trees.contents, at.conversation_id);
        // The transcript also has the turns that are not copied.
        if first > 0 {
            reads.push(EarlierRead::unknown(steps[0].at));
        }
        store_reads(&trees.contents, id, reads).await?;
        for (count, turn) in (1..).zip(&turns[first..]) {
            let copies = turn.iter().cloned().map(|step| FlowEvent {
                conversation_id: id,
                step: without_approval(step.step, step.at, has_changed),
                ..step
            });
            let copies: Vec<FlowEvent> = copies.collect();
            let mut number = 0;
            while number < copies.len() {
                let next = number + fitting(&copies[number..]);
                let steps = &copies[number..next];
                let written = trees.put_steps(number, steps, None, |record| record.summary.turns = count);
                written.await?;
                number = next;
            }
        }
        Ok(id)
    }
}

/// An approval counts once. In a copy, the request for it has expired, so a "yes" is asked for again, with a warning if a
/// later turn of the original `has_changed` something.
fn without_approval(step: FlowStep, at: Timestamp, has_changed: bool) -> FlowStep {
    match step {
        FlowStep::ApprovalRequested { mut calls, .. } => {
            for call in &mut calls {
                call.may_repeat |= has_changed && call.needs_approval;
            }
            FlowStep::ApprovalRequested {
                calls,
                expires_at: at,
            }
        }
        step => step,
    }
}
