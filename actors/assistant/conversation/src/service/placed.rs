//! Conversations in the cluster: each has one actor, on the node that owns its address `conversation/ID`. Other nodes forward
//! requests to that node. If it fails, the next owner continues from the stored steps.

use std::sync::{Arc, Weak};
use std::time::Duration;

use futures::future::{BoxFuture, join_all};
use serde::{Deserialize, Serialize};
use troupe_cluster::EntityRequest;
use troupe_protocol::access::Principal;
use troupe_protocol::api::{ApprovalDecision, FormReply};
use troupe_protocol::cluster::{Address, EntityKind, Epoch};
use troupe_protocol::conversation::{Conversation, ConversationSummary, Scope};
use troupe_protocol::document::Attachment;
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::id::{ConversationId, CorrelationId, TurnId};
use troupe_protocol::wire::AsJson;

use super::handle::ConversationsHandle;
use super::watch;
use crate::error::ConversationError;
use crate::messages::{ConversationMessage, MessageDetails};
use crate::service::context::ConversationContext;
use troupe_cluster::dispatcher::OwnershipCheck;
use troupe_cluster::owner_wait::OwnerWait;
use troupe_cluster::pieces::{append, send_ahead};
use troupe_cluster::{
    ActorLocation, ClusterError, ClusterHandle, EntityContext, EntityHost, NoOwnerReason, ServiceError,
    StreamItem,
};
use troupe_runtime::{Deadline, boxed_future};

/// Longest pause before the owner is located again.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// How long a running turn may continue when its conversation moves to another node.
const DRAIN_TIME_MAX: Duration = Duration::from_secs(4);
/// The largest conversation or event that is passed on between nodes, in bytes.
pub(crate) const CONVERSATION_BYTES_MAX: usize = 64 * 1024 * 1024;

/// Requests to the node of a conversation.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) enum ConversationRequest {
    /// No longer sent; keeps the numbers of the later variants.
    Say {
        turn_id: TurnId,
        correlation_id: CorrelationId,
        text: String,
        principal: AsJson<Principal>,
    },
    /// [`ConversationResponse::Whole`]
    Read,
    /// [`ConversationResponse::Changed`]
    Change {
        title: Option<String>,
        pinned: Option<bool>,
    },
    /// [`ConversationResponse::Cancelled`]
    Cancel,
    /// [`ConversationResponse::Removed`]
    Remove,
    /// Its events as parts, until it moves to another node.
    Watch,
    /// No longer sent; keeps the numbers of the later variants.
    SayWithin {
        turn_id: TurnId,
        correlation_id: CorrelationId,
        text: String,
        principal: AsJson<Principal>,
        scope: AsJson<Scope>,
    },
    /// Replies "Yes" or "No" to what a turn has asked for: [`ConversationResponse::Said`].
    Decide {
        turn_id: TurnId,
        correlation_id: CorrelationId,
        asked: TurnId,
        is_approved: bool,
        principal: AsJson<Principal>,
    },
    /// No longer sent; keeps the numbers of the later variants.
    SayAbout {
        turn_id: TurnId,
        correlation_id: CorrelationId,
        text: String,
        principal: AsJson<Principal>,
        scope: AsJson<Scope>,
        attachments: AsJson<Vec<Attachment>>,
    },
    /// A person's message: [`ConversationResponse::Said`]. A repeated request sends it once.
    SayDetailed {
        turn_id: TurnId,
        correlation_id: CorrelationId,
        text: String,
        principal: AsJson<Principal>,
        details: AsJson<MessageDetails>,
    },
    /// Continues a paused turn with a decision: [`ConversationResponse::Said`].
    Continue {
        correlation_id: CorrelationId,
        decision: AsJson<ApprovalDecision>,
        principal: AsJson<Principal>,
    },
    /// Replies to the form of a running call: [`ConversationResponse::Ended`].
    AnswerForm { reply: AsJson<FormReply> },
    /// [`ConversationResponse::Cancelled`]
    Interrupt,
}

impl EntityRequest for ConversationRequest {
    type Response = EncodedResponse;
    type Partial = PartialResponse;
}

/// The answer to a [`ConversationRequest`]. Travels as JSON: results of tools are any JSON.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum ConversationResponse {
    Said(TurnId),
    Whole(Box<Conversation>),
    Changed(ConversationSummary),
    Cancelled(bool),
    Removed,
    Ended,
}

/// A part of an answer before its end.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum PartialResponse {
    /// A piece of the answer, or of an event.
    Piece(String),
    /// The end of an event's JSON text, after its pieces.
    Event(String),
}

/// The end of an answer: the rest of its JSON text, or the error's code and text.
pub(crate) type EncodedResponse = Result<String, (Code, String)>;

pub(crate) fn address_of(id: ConversationId) -> Address {
    Address::new(EntityKind::Conversation, id.to_string())
}

/// Brings a request to its conversation's actor, on whichever node that is.
#[derive(Clone, Copy)]
pub(crate) struct RequestDispatcher<'a> {
    pub(crate) conversations: &'a ConversationsHandle,
}

impl RequestDispatcher<'_> {
    /// Sends a request to the conversation's actor, on any node.
    ///
    /// A request that was lost with its node is repeated: all of them are safe to repeat.
    #[boxed_future]
    pub(crate) async fn send(
        &self,
        id: ConversationId,
        question: ConversationRequest,
    ) -> Result<ConversationResponse, ConversationError> {
        let cluster = &self.conversations.shared.services.cluster;
        let within = cluster.with_failover(super::handle::ANSWER_TIMEOUT);
        let mut owner_wait = OwnerWait::begin(cluster, Deadline::within(within));
        loop {
            let error = match cluster.locate(&address_of(id)) {
                ActorLocation::Here(_) => return self.answer_here(id, question).await,
                ActorLocation::At(..) => {
                    self.conversations.shared.trees.ensure_stored(id).await?;
                    match self.ask_elsewhere(id, &question).await {
                        Err(error)
                            if error.is_harmless_to_repeat()
                                || matches!(error, ClusterError::Lost { .. }) =>
                        {
                            error
                        }
                        Err(error) => return Err(error.into()),
                        Ok(answered) => return answered.map_err(|(code, detail)| elsewhere(code, detail)),
                    }
                }
                ActorLocation::Nowhere(NoOwnerReason::NoLease) => ClusterError::NoQuorum {
                    address: address_of(id),
                },
                ActorLocation::Nowhere(reason) => ClusterError::Elsewhere {
                    address: address_of(id),
                    detail: format!("{reason:?}"),
                },
            };
            if !owner_wait.wait().await {
                return Err(error.into());
            }
        }
    }

    async fn ask_elsewhere(
        self,
        id: ConversationId,
        question: &ConversationRequest,
    ) -> Result<Result<ConversationResponse, (Code, String)>, ClusterError> {
        let cluster = &self.conversations.shared.services.cluster;
        let deadline = Deadline::within(cluster.with_failover(super::handle::ANSWER_TIMEOUT));
        let mut stream = cluster.stream(&address_of(id), question, deadline)?;
        let mut text = String::new();
        loop {
            let (piece, is_end) = match stream.next().await? {
                StreamItem::Part(PartialResponse::Event(_)) => continue,
                StreamItem::Part(PartialResponse::Piece(piece)) => (piece, false),
                StreamItem::End(Ok(rest)) => (rest, true),
                StreamItem::End(Err((Code::PlacedElsewhere, _))) => {
                    let address = address_of(id);
                    let detail = "another node has taken over".to_owned();
                    return Err(ClusterError::Elsewhere { address, detail });
                }
                StreamItem::End(Err(error)) => return Ok(Err(error)),
            };
            if append(&mut text, &piece, CONVERSATION_BYTES_MAX).is_break() {
                return Err(ClusterError::Wire(format!(
                    "the conversation has more than {CONVERSATION_BYTES_MAX} bytes"
                )));
            }
            if is_end {
                let answer = serde_json::from_str(&text);
                return answer
                    .map(Ok)
                    .map_err(|error| ClusterError::Wire(error.to_string()));
            }
        }
    }

    /// Answers with this node's own actor.
    #[boxed_future]
    pub(crate) async fn answer_here(
        &self,
        id: ConversationId,
        question: ConversationRequest,
    ) -> Result<ConversationResponse, ConversationError> {
        match question {
            ConversationRequest::Say { .. }
            | ConversationRequest::SayWithin { .. }
            | ConversationRequest::SayAbout { .. } => Err(ConversationError::unexpected()),
            ConversationRequest::SayDetailed {
                turn_id,
                correlation_id,
                text,
                principal,
                details,
            } => {
                let ids = (turn_id, correlation_id);
                self.say_here(id, ids, text, principal.0, details.0).await
            }
            ConversationRequest::Decide {
                turn_id,
                correlation_id,
                asked,
                is_approved,
                principal,
            } => {
                let details = self.conversations.with_choices(id, MessageDetails::default());
                let decided =
                    self.conversations
                        .local_actors()
                        .ask_actor(id, |reply| ConversationMessage::UserInput {
                            turn_id,
                            correlation_id,
                            text: if is_approved { "Yes" } else { "No" }.to_owned(),
                            details,
                            principal: Box::new(principal.0),
                            answers: Some(asked),
                            reply,
                        });
                decided.await?.map(ConversationResponse::Said)
            }
            ConversationRequest::Continue {
                correlation_id,
                decision,
                principal,
            } => {
                let decided =
                    self.conversations
                        .local_actors()
                        .ask_actor(id, |reply| ConversationMessage::Decision {
                            correlation_id,
                            decision: decision.0,
                            details: self.conversations.with_choices(id, MessageDetails::default()),
                            principal: Box::new(principal.0),
                            reply,
                        });
                decided.await?.map(ConversationResponse::Said)
            }
            ConversationRequest::AnswerForm { reply: form } => {
                let answered = self
                    .conversations
                    .local_actors()
                    .ask_actor(id, |reply| ConversationMessage::AnswerForm(form.0, reply));
                answered.await?.map(|()| ConversationResponse::Ended)
            }
            ConversationRequest::Read => {
                let conversation = self
                    .conversations
                    .local_actors()
                    .ask_actor(id, ConversationMessage::Read)
                    .await?;
                Ok(ConversationResponse::Whole(Box::new(conversation)))
            }
            ConversationRequest::Change { title, pinned } => {
                let changed = self
                    .conversations
                    .local_actors()
                    .ask_actor(id, |reply| ConversationMessage::Change { title, pinned, reply });
                changed.await?.map(ConversationResponse::Changed)
            }
            ConversationRequest::Cancel => Ok(ConversationResponse::Cancelled(
                self.conversations
                    .local_actors()
                    .ask_actor(id, ConversationMessage::Cancel)
                    .await?,
            )),
            ConversationRequest::Interrupt => Ok(ConversationResponse::Cancelled(
                self.conversations
                    .local_actors()
                    .ask_actor(id, ConversationMessage::Interrupt)
                    .await?,
            )),
            ConversationRequest::Remove => self
                .conversations
                .local_actors()
                .remove_here(id)
                .await
                .map(|()| ConversationResponse::Removed),
            ConversationRequest::Watch => Ok(ConversationResponse::Ended),
        }
    }

    async fn say_here(
        self,
        id: ConversationId,
        (turn_id, correlation_id): (TurnId, CorrelationId),
        text: String,
        principal: Principal,
        details: MessageDetails,
    ) -> Result<ConversationResponse, ConversationError> {
        let said = self
            .conversations
            .local_actors()
            .ask_actor(id, |reply| ConversationMessage::UserInput {
                turn_id,
                correlation_id,
                text,
                details,
                principal: Box::new(principal),
                answers: None,
                reply,
            });
        said.await?.map(ConversationResponse::Said)
    }

    /// Waits until this node owns the conversation. If another node owns it, the wait ends with the actor.
    pub(crate) async fn until_here(cluster: &ClusterHandle, id: ConversationId) {
        let mut epochs = cluster.epochs();
        while !matches!(cluster.locate(&address_of(id)), ActorLocation::Here(_)) {
            // The loop checks the owner after either end of the wait.
            let _ = tokio::time::timeout(POLL_INTERVAL, epochs.changed()).await;
        }
    }

    /// Whether this node owns the conversation.
    pub(crate) fn is_here(self, id: ConversationId) -> bool {
        let locate = self.conversations.shared.services.cluster.locate(&address_of(id));
        matches!(locate, ActorLocation::Here(_))
    }
}

fn elsewhere(code: Code, detail: String) -> ConversationError {
    ConversationError::Elsewhere { code, detail }
}

/// This node's part in running the cluster's conversations.
pub(crate) struct ConversationsHost {
    /// The cluster holds this, and the family holds the cluster.
    shared: Weak<ConversationContext>,
}

impl ConversationsHost {
    pub fn register(shared: &Arc<ConversationContext>) {
        let host = Self {
            shared: Arc::downgrade(shared),
        };
        shared
            .services
            .cluster
            .host(EntityKind::Conversation, Arc::new(host));
    }

    fn handle(&self) -> Option<ConversationsHandle> {
        let shared = self.shared.upgrade()?;
        Some(ConversationsHandle { shared })
    }
}

impl EntityHost for ConversationsHost {
    type Request = ConversationRequest;

    fn ask(
        &self,
        key: String,
        question: ConversationRequest,
        context: EntityContext,
    ) -> BoxFuture<'static, Result<EncodedResponse, ServiceError>> {
        let handle = self.handle();
        Box::pin(async move {
            let handle = handle.ok_or_else(ServiceError::stopping)?;
            let id: ConversationId = key.parse().map_err(|_| {
                ServiceError::new(
                    Code::ConversationNotFound,
                    format!("conversation {key:?} does not exist"),
                )
            })?;
            let answered = match question {
                ConversationRequest::Watch => {
                    watch::serve(&handle, id, &context.parts).await;
                    Ok(ConversationResponse::Ended)
                }
                question => handle.dispatcher().answer_here(id, question).await,
            };
            let answered: EncodedResponse = match answered {
                Ok(answer) => match serde_json::to_string(&answer) {
                    Ok(text) => Ok(send_ahead(text, &context.parts, PartialResponse::Piece).await),
                    Err(error) => Err((Code::Internal, error.to_string())),
                },
                Err(error) => Err((error.code(), error.to_string())),
            };
            Ok(answered)
        })
    }

    fn settle(&self, _: Epoch, owned: OwnershipCheck) -> BoxFuture<'static, ()> {
        let handle = self.handle();
        Box::pin(async move {
            if let Some(handle) = handle {
                handle.dispatcher().give_away(&owned).await;
                handle.local_actors().take_over();
            }
        })
    }

    fn count(&self) -> usize {
        self.shared.upgrade().map_or(0, |shared| shared.awake_count())
    }
}

impl RequestDispatcher<'_> {
    /// Stops the actors of conversations that are not this node's any more, between two turns if that comes soon.
    async fn give_away(self, owned: &OwnershipCheck) {
        // Without a lease, nothing new begins here, and the next owner is unknown.
        let cluster = self.conversations.shared.services.cluster.clone();
        let is_elsewhere =
            move |id: &ConversationId| matches!(cluster.locate(&address_of(*id)), ActorLocation::At(..));
        let is_foreign = |id: &ConversationId| !owned(&id.to_string()) && is_elsewhere(id);
        let foreign = self.conversations.shared.take_foreign(is_foreign).await;
        let stopped = foreign.iter().map(|mailbox| async move {
            if self.conversations.shared.services.cluster.holds_lease() {
                // The actor stops in any case; the next owner continues from the stored steps.
                let _ = mailbox
                    .ask(ConversationMessage::Rest, Deadline::within(DRAIN_TIME_MAX))
                    .await;
            }
            self.conversations.shared.stop(mailbox).await;
        });
        join_all(stopped).await;
    }
}

impl From<ClusterError> for ConversationError {
    fn from(error: ClusterError) -> Self {
        elsewhere(Coded::code(&error), error.to_string())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use troupe_cluster::pinned::Pinned;

    #[test]
    fn messages_are_pinned() {
        Pinned::new("conversation")
            .example(&Principal::anonymous())
            .example(&Scope::All)
            .example(&ApprovalDecision {
                turn_id: TurnId::from_ulid(ulid::Ulid::nil()),
                approved: true,
                number: Some(0),
                rejected: Vec::new(),
                for_this_answer: false,
            })
            .example(&FormReply {
                form_id: "a".to_owned(),
                accepted: true,
                content: None,
            })
            .with::<ConversationRequest>("question")
            .with::<PartialResponse>("part")
            .with::<EncodedResponse>("answer")
            .check();
    }
}
