//! Conversations that are in no list and expire.
//!
//! Clients of the OpenAI API send all earlier messages with each question: the next question finds its conversation by their
//! hash. A single question (`POST /api/v1/ask`) opens one whose id the next question names.

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::sync::broadcast::error::RecvError;
use troupe_protocol::access::Principal;
use troupe_protocol::conversation::ChatClientInfo;
use troupe_protocol::conversation::{ConversationEvent, Scope, Turn, UserInput};
use troupe_protocol::document::Attachment;
use troupe_protocol::event::FlowStep;
use troupe_protocol::id::{ConversationId, TurnId};
use troupe_protocol::openai::question::Speaker;
use troupe_protocol::time::Timestamp;
use troupe_runtime::blocking;
use troupe_runtime::clock;

use super::handle::ConversationsHandle;
use super::handle::long_message::question_in;
use super::placed::ConversationRequest;
use super::turns_by_id::TurnPosition;
use crate::error::ConversationError;
use crate::messages::MessageDetails;
use crate::service::context::EventReceiver;
use crate::service::reconciler::ReconcilerMessage;
use crate::storage::record::{
    ConversationKind, ConversationOwner, ConversationRecord, EphemeralConversation, ThreadKey,
};

/// How long conversations of a kind stay, and how many.
#[derive(Debug, Clone, Copy)]
pub struct Expiry {
    /// The time after the last turn.
    pub after: Duration,
    /// Most conversations of one owner; the oldest makes room for another.
    pub per_owner_max: usize,
}

/// When conversations of this kind expire; nothing for those that are saved.
pub fn expiry(kind: ConversationKind) -> Option<Expiry> {
    match kind {
        ConversationKind::Saved => None,
        ConversationKind::SingleQuestion => Some(Expiry {
            after: Duration::from_hours(24),
            per_owner_max: 1_000,
        }),
        ConversationKind::ByThread => Some(Expiry {
            after: Duration::from_hours(1),
            per_owner_max: 256,
        }),
    }
}

/// Most that are removed at a time; the rest follows with the next look.
const SWEPT_MAX: usize = 1_000;

/// A question outside saved conversations.
#[derive(Debug, Clone)]
pub struct NewTurn {
    /// The message.
    pub text: String,
    /// Instructions for a language model.
    pub instructions: Option<String>,
    /// The language model that is to answer, by its name; nothing for the default.
    pub model: Option<String>,
    /// The documents that it is about.
    pub attachments: Vec<Attachment>,
    /// The tools that it may use.
    pub scope: Scope,
    /// The earlier messages. A model gets them if they belong to no known conversation.
    pub history: Vec<(Speaker, String)>,
    /// Their files. They tell apart conversations with the same texts.
    pub earlier_attachments: Vec<Attachment>,
    /// The hash of the earlier messages, if there are any.
    pub thread: Option<ThreadKey>,
    /// The conversation to continue. If it has expired, the earlier messages count.
    pub conversation: Option<ConversationId>,
    /// Whether the answer is read aloud.
    pub is_spoken: bool,
    /// Whether the person has cut off the previous answer.
    pub interrupts_answer: bool,
}

/// Begins, continues and deletes conversations that expire.
#[derive(Clone, Copy)]
pub struct EphemeralConversations<'a> {
    pub(crate) conversations: &'a ConversationsHandle,
}

impl EphemeralConversations<'_> {
    /// Begins a turn in the ephemeral conversation with the same earlier messages, or in a new one.
    ///
    /// # Errors
    /// As [`open`](ConversationsHandle::open) and [`say`](ConversationsHandle::say).
    pub async fn begin(self, turn: NewTurn, principal: &Principal) -> Result<TurnStream, ConversationError> {
        self.begin_as(&EphemeralConversation::default(), turn, principal)
            .await
    }

    /// As [`begin`](Self::begin), for clients that name the turn later.
    ///
    /// # Errors
    /// As there.
    pub async fn begin_stored(
        self,
        turn: NewTurn,
        principal: &Principal,
    ) -> Result<TurnStream, ConversationError> {
        self.begin_as(&EphemeralConversation::stored(), turn, principal)
            .await
    }

    async fn begin_as(
        self,
        new: &EphemeralConversation,
        mut turn: NewTurn,
        principal: &Principal,
    ) -> Result<TurnStream, ConversationError> {
        if let Some(id) = turn.conversation
            && self.conversations.shared.record(id).is_some()
        {
            return self.begin_in(id, &turn, principal).await;
        }
        let known = turn
            .thread
            .as_ref()
            .and_then(|thread| Some((self.of_thread(thread, principal)?, thread)));
        if let Some((id, thread)) = known
            && self.has_attachments(id, &turn.earlier_attachments)
            && self.claim(id, thread, new).await?
        {
            return self.begin_in(id, &turn, principal).await;
        }
        question_in(&turn.text)?;
        let answered = turn
            .thread
            .as_ref()
            .and_then(|thread| self.answered(thread, principal))
            .filter(|at| self.has_attachments(at.conversation_id, &turn.earlier_attachments));
        let branched = match answered {
            // The question may still be answered without the earlier turns.
            Some(at) => self.conversations.turns().branch(at, new, principal).await.ok(),
            None => None,
        };
        let id = match branched {
            Some(id) => id,
            None => {
                let id = self.conversations.open_expiring(new.clone(), principal).await?;
                self.conversations
                    .transcripts()
                    .begin_with_history(id, &turn.history)
                    .await?;
                let mut known = HashSet::new();
                turn.attachments
                    .splice(..0, std::mem::take(&mut turn.earlier_attachments));
                turn.attachments.retain(|attachment| known.insert(attachment.id));
                id
            }
        };
        self.begin_in(id, &turn, principal).await
    }

    pub(crate) async fn begin_in(
        self,
        id: ConversationId,
        turn: &NewTurn,
        principal: &Principal,
    ) -> Result<TurnStream, ConversationError> {
        let mut stream = TurnStream {
            conversations: self.conversations.clone(),
            principal: principal.clone(),
            events: self.conversations.subscribe(id, principal)?,
            id,
            turn_id: None,
            is_behind: false,
            is_over: false,
        };
        let input = UserInput {
            text: turn.text.clone(),
        };
        let details = MessageDetails {
            attachments: turn.attachments.clone(),
            scope: turn.scope.clone(),
            instructions: turn.instructions.clone(),
            model: turn.model.clone(),
            client: (turn.is_spoken || turn.interrupts_answer).then(|| ChatClientInfo {
                is_spoken: turn.is_spoken,
                interrupts_answer: turn.interrupts_answer,
                ..ChatClientInfo::default()
            }),
            ..MessageDetails::default()
        };
        let said = self
            .conversations
            .say_detailed(id, input, details, principal)
            .await;
        // Another turn may be running, which this stream must not cancel.
        stream.is_over = said.is_err();
        stream.turn_id = Some(said?);
        Ok(stream)
    }

    /// Whether all these documents were attached in a conversation.
    fn has_attachments(self, id: ConversationId, wanted: &[Attachment]) -> bool {
        if wanted.is_empty() {
            return true;
        }
        let steps = self.conversations.shared.trees.steps(id).unwrap_or_default();
        let attached = steps.into_iter().flat_map(|event| match event.step {
            FlowStep::DocumentsAttached { attachments } => attachments,
            _ => Vec::new(),
        });
        let attached: HashSet<_> = attached.map(|attachment| attachment.id).collect();
        wanted.iter().all(|attachment| attached.contains(&attachment.id))
    }

    fn of_thread(self, thread: &ThreadKey, principal: &Principal) -> Option<ConversationId> {
        self.find_expiring(principal, |record| {
            (record.thread() == Some(thread)).then_some(record.summary.id)
        })
    }

    /// The answer after which a client continues again with a different message.
    fn answered(self, thread: &ThreadKey, principal: &Principal) -> Option<TurnPosition> {
        self.find_expiring(principal, |record| {
            let mut answers = record.passing.iter().flat_map(|passing| &passing.answers);
            let answer = answers.find(|answer| answer.thread == *thread)?;
            Some(TurnPosition {
                conversation_id: record.summary.id,
                turn_id: answer.turn_id,
            })
        })
    }

    /// Searches the principal's conversations that have not expired yet, the latest of each kind first. After an error of the store, the
    /// question begins a new conversation.
    fn find_expiring<T>(
        self,
        principal: &Principal,
        find: impl Fn(&ConversationRecord) -> Option<T>,
    ) -> Option<T> {
        let index = &self.conversations.shared.trees.index;
        let owners = ConversationOwner::all_of(principal);
        let now = clock::now();
        let kinds = [ConversationKind::ByThread, ConversationKind::SingleQuestion];
        kinds.into_iter().find_map(|kind| {
            let own = owners
                .iter()
                .flat_map(|owner| index.of_owner(owner, kind).rev().map_while(Result::ok));
            own.filter(|record| !self.is_past(record, now))
                .find_map(|record| find(&record))
        })
    }

    /// Whether this request continues the conversation. Of several requests with the same earlier messages, only one does.
    async fn claim(
        self,
        id: ConversationId,
        thread: &ThreadKey,
        new: &EphemeralConversation,
    ) -> Result<bool, ConversationError> {
        let is_claimed = AtomicBool::new(false);
        let changed = self.conversations.shared.trees.change(id, |record| {
            let is_it = record.thread() == Some(thread);
            if is_it && let Some(passing) = &mut record.passing {
                passing.thread = None;
                passing.single_question |= new.single_question;
            }
            is_claimed.store(is_it, Ordering::Relaxed);
        });
        Ok(changed.await?.is_some() && is_claimed.load(Ordering::Relaxed))
    }

    /// Cancels the running turn of an ephemeral conversation.
    pub(crate) async fn cancel_abandoned(self, id: ConversationId) {
        if let Err(error) = self
            .conversations
            .dispatcher()
            .send(id, ConversationRequest::Cancel)
            .await
        {
            tracing::debug!(conversation = %id, %error, "cannot cancel an abandoned turn");
        }
    }

    /// Deletes the expired conversations of this kind that this node owns. Returns whether more remain.
    pub async fn sweep(self, kind: ConversationKind, now: Timestamp) -> bool {
        if self.retention(kind).is_none() {
            return false;
        }
        let conversations = self.conversations.clone();
        let past = blocking(move || {
            let records = conversations
                .shared
                .trees
                .index
                .of_kind(kind)
                .map_while(Result::ok);
            let past = records.filter(|record| conversations.ephemeral().is_past(record, now));
            let own = past
                .map(|record| record.summary.id)
                .filter(|id| conversations.dispatcher().is_here(*id));
            own.take(SWEPT_MAX).collect::<Vec<_>>()
        });
        let past = past.await.unwrap_or_default();
        for &id in &past {
            // It may have been used since the scan.
            if self
                .conversations
                .shared
                .record(id)
                .is_some_and(|record| self.is_past(&record, now))
                && let Err(error) = self.conversations.remove(id).await
            {
                tracing::debug!(conversation = %id, %error, "cannot delete an expired conversation yet");
            }
        }
        past.len() == SWEPT_MAX
    }

    /// How long conversations of a kind stay after their last turn; nothing for ever.
    fn retention(self, kind: ConversationKind) -> Option<Duration> {
        let of_kind = expiry(kind).map(|expiry| expiry.after);
        of_kind
            .into_iter()
            .chain(self.conversations.shared.services.settings.retention)
            .min()
    }

    fn is_past(self, record: &ConversationRecord, now: Timestamp) -> bool {
        let age_ms = now.unix_ms().saturating_sub(record.summary.updated_at.unix_ms());
        self.retention(record.kind())
            .is_some_and(|retention| age_ms > retention.as_millis() as i64)
    }
}

/// The events of a turn until its end. Dropping the stream earlier cancels the turn.
pub struct TurnStream {
    conversations: ConversationsHandle,
    principal: Principal,
    events: EventReceiver,
    id: ConversationId,
    /// Nothing until the question is stored.
    turn_id: Option<TurnId>,
    is_behind: bool,
    is_over: bool,
}

impl TurnStream {
    pub fn conversation_id(&self) -> ConversationId {
        self.id
    }

    /// The turn, once it has begun.
    pub fn turn_id(&self) -> Option<TurnId> {
        self.turn_id
    }

    /// Whether the turn is unfinished and has made a long call, whose time does not count for its limit. Reads the disk.
    pub fn has_long_calls(&self) -> bool {
        let shared = &self.conversations.shared;
        let state = shared.unfinished_state(self.id);
        state.is_some_and(|state| shared.has_long_calls(&state))
    }

    /// The next event. Cancel-safe. [`ConversationEvent::TurnEnded`] is the last one.
    ///
    /// # Errors
    /// When the conversation is deleted, or cannot be read after events were missed.
    pub async fn next(&mut self) -> Result<ConversationEvent, ConversationError> {
        loop {
            let event = if self.is_behind {
                let standing = self.standing().await?;
                self.is_behind = false;
                standing
            } else {
                match self.events.recv().await.map(Arc::unwrap_or_clone) {
                    Ok(ConversationEvent::Deleted) | Err(RecvError::Closed) => {
                        self.is_over = true;
                        return Err(ConversationError::Deleted(self.id));
                    }
                    Ok(event) => Some(event),
                    Err(RecvError::Lagged(_)) => {
                        self.is_behind = true;
                        None
                    }
                }
            };
            let Some(event) = event.filter(|event| self.is_of_turn(event)) else {
                continue;
            };
            self.is_over = matches!(event, ConversationEvent::TurnEnded { .. });
            return Ok(event);
        }
    }

    /// Stores the hash of all messages until now, by which the next question finds this conversation.
    ///
    /// # Errors
    /// When it cannot be written down.
    pub async fn keep_as(&self, thread: ThreadKey) -> Result<(), ConversationError> {
        let shared = &self.conversations.shared;
        let kept = shared.trees.change(self.id, |record| {
            if let (Some(passing), Some(turn_id)) = (&mut record.passing, self.turn_id) {
                passing.answered(thread.clone(), turn_id);
            }
        });
        kept.await?;
        Ok(())
    }

    async fn standing(&self) -> Result<Option<ConversationEvent>, ConversationError> {
        let conversation = self.conversations.get(self.id, &self.principal).await?;
        let is_it = |turn: &Turn| Some(turn.id) == self.turn_id;
        let turn = conversation.history.into_iter().find(is_it);
        Ok(turn.map(|turn| {
            if turn.status.is_final() {
                ConversationEvent::TurnEnded { turn }
            } else {
                ConversationEvent::TurnChanged { turn }
            }
        }))
    }

    fn is_of_turn(&self, event: &ConversationEvent) -> bool {
        let turn_id = match event {
            ConversationEvent::TurnStarted { turn }
            | ConversationEvent::TurnChanged { turn }
            | ConversationEvent::TurnEnded { turn } => turn.id,
            ConversationEvent::AnswerChunk { turn_id, .. } => *turn_id,
            ConversationEvent::SummaryChanged { .. } | ConversationEvent::Deleted => return false,
        };
        Some(turn_id) == self.turn_id
    }
}

impl Drop for TurnStream {
    fn drop(&mut self) {
        if !self.is_over {
            // A refused message becomes a dead letter; the turn then ends without a listener.
            let _ = self
                .conversations
                .shared
                .reconciler
                .tell(ReconcilerMessage::Abandon(self.id));
        }
    }
}
