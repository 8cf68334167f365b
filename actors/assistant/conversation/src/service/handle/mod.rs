//! The API of conversations for the rest of the node.

mod allowed_tools;
mod asking;
mod choosing;
mod data_owner;
mod instructions;
pub(crate) mod long_message;
mod parts;

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::broadcast;
use troupe_cluster::ClusterHandle;
use troupe_protocol::access::Principal;
use troupe_protocol::api::ApprovalDecision;
use troupe_protocol::api::FormReply;
use troupe_protocol::conversation::{Conversation, ConversationSummary, Scope, UserInput};
use troupe_protocol::event::FlowEvent;
use troupe_protocol::id::{ActorPath, ConversationId, CorrelationId, TurnId};
use troupe_protocol::text::with_visible_marks;
use troupe_protocol::wire::AsJson;
use troupe_registry::VirtualServersHandle;
use troupe_runtime::{ChildSpec, Mailbox, RestartIntensity, SupervisorSpec, System, trace};
use troupe_store::Store;
use troupe_tool_calls::FORM_BYTES_MAX;
use ulid::Ulid;

use super::live::MAILBOX_MESSAGES_MAX;
use super::placed::{ConversationRequest, ConversationResponse, ConversationsHost};
use crate::agent_loop::INSTRUCTIONS_BYTES_MAX;
use crate::agent_loop::services::ModelServices;
use crate::agent_loop::truncate;
use crate::calling::toolbox::ToolboxServices;
use crate::error::ConversationError;
use crate::messages::MessageDetails;
use crate::service::context::{ConversationContext, EventReceiver};
use crate::service::reconciler::ConversationReconciler;
use crate::settings::ConversationSettings;
use crate::storage::record::{ConversationKind, ConversationOwner, ConversationRecord};
use troupe_documents::attachments::ResultFileStore;
use troupe_glazyr::ScreenReader;
use troupe_router::RouterHandle;
use troupe_router::responder::Responder;
use troupe_tool_calls::ToolCaller;

/// How long an actor may take to answer, its start included.
pub(crate) const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);
/// Longest wait for the record of a conversation that another node has just opened …
const KNOWN_TIMEOUT: Duration = Duration::from_millis(500);
/// … and how often it is read.
const KNOWN_POLL_INTERVAL: Duration = Duration::from_millis(10);
/// Longest text of a turn, in bytes. A longer message becomes an attachment.
const TEXT_BYTES_MAX: usize = 32 * 1024;
/// Longest title, in bytes.
pub const TITLE_BYTES_MAX: usize = 200;

#[derive(Clone)]
pub struct ConversationServices {
    /// Where conversations are stored.
    pub store: Store,
    /// Where their large contents are.
    pub blobs: troupe_blobs::BlobService,
    pub router: RouterHandle,
    pub caller: Arc<dyn ToolCaller>,
    /// Reads the caller's screen.
    pub screen_reader: Arc<dyn ScreenReader>,
    /// The operator's settings.
    pub settings: ConversationSettings,
    /// Selections of tools to which a turn may be limited.
    pub virtual_servers: VirtualServersHandle,
    /// Places conversations on nodes.
    pub cluster: ClusterHandle,
    /// Stands in for a language model.
    pub phrasebook: Arc<dyn Responder>,
    /// Stores the files of results. Without it, they stay in the results only.
    pub files: Option<Arc<dyn ResultFileStore>>,
    pub for_tools: ToolboxServices,
    pub for_model: ModelServices,
}

/// Opens, continues and reads conversations on all nodes. Cheap to clone.
///
/// A conversation belongs to the user or key that opened it. For other callers it does not exist.
#[derive(Clone)]
pub struct ConversationsHandle {
    pub(crate) shared: Arc<ConversationContext>,
}

impl std::fmt::Debug for ConversationsHandle {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "ConversationsHandle({} awake)", self.shared.awake_count())
    }
}

impl ConversationsHandle {
    /// The family under a supervisor at `path`, and its handle, before the start.
    ///
    /// # Errors
    /// When the store cannot be read.
    pub fn build(
        system: &System,
        path: ActorPath,
        services: ConversationServices,
    ) -> Result<(Self, ChildSpec), ConversationError> {
        let reconciler = Mailbox::new(system, path.child(".keeper"), MAILBOX_MESSAGES_MAX);
        // A conversation that fails repeatedly, for example at an unreadable step, must not end the others.
        let supervisor = SupervisorSpec::new(system, path).intensity(RestartIntensity::UNLIMITED);
        let shared = ConversationContext::new(system, services, supervisor.handle(), reconciler.clone())?;
        let shared = Arc::new(shared);
        ConversationsHost::register(&shared);
        let handle = Self { shared };
        let of_reconciler = handle.clone();
        let child = ChildSpec::actor(reconciler, move || {
            ConversationReconciler::new(of_reconciler.clone())
        });
        Ok((handle, ChildSpec::supervisor(supervisor.child(child))))
    }

    /// Sends a message to a conversation. The answer comes as events.
    ///
    /// # Errors
    /// When there is no such conversation, it is still answering, or the text is empty.
    pub async fn say(
        &self,
        id: ConversationId,
        input: UserInput,
        principal: &Principal,
    ) -> Result<TurnId, ConversationError> {
        self.say_with(id, input, MessageDetails::default(), principal)
            .await
    }

    /// As [`say`](Self::say), with attachments, a client, or turns that the message replaces. The conversation chooses tools and model.
    ///
    /// # Errors
    /// As there, and when the conversation does not have the turn to replace.
    pub async fn say_with(
        &self,
        id: ConversationId,
        input: UserInput,
        details: MessageDetails,
        principal: &Principal,
    ) -> Result<TurnId, ConversationError> {
        self.check_owner(id, principal).await?;
        self.say_detailed(id, input, self.with_choices(id, details), principal)
            .await
    }

    /// Adds the tools and the model that a conversation uses.
    pub(crate) fn with_choices(&self, id: ConversationId, details: MessageDetails) -> MessageDetails {
        MessageDetails {
            scope: self.scope_of(id),
            model: self.preferences().model_of(id),
            ..details
        }
    }

    /// The tools that a conversation uses.
    pub(crate) fn scope_of(&self, id: ConversationId) -> Scope {
        let record = self.shared.record(id);
        let chosen = record.and_then(|record| record.summary.virtual_server);
        chosen.map_or(Scope::All, |name| Scope::Virtual { name })
    }

    pub(crate) async fn say_detailed(
        &self,
        id: ConversationId,
        input: UserInput,
        mut details: MessageDetails,
        principal: &Principal,
    ) -> Result<TurnId, ConversationError> {
        self.check_owner(id, principal).await?;
        let text = long_message::question_in(&input.text)?.to_owned();
        let time_zone = details
            .client
            .as_ref()
            .and_then(|client| client.time_zone.as_deref());
        if let Some(name) = time_zone.filter(|name| jiff::tz::TimeZone::get(name).is_err()) {
            return Err(ConversationError::UnknownTimeZone(truncate(
                name,
                TITLE_BYTES_MAX,
            )));
        }
        let instructions = details.instructions.take();
        details.instructions = instructions.map(|text| truncate(&text, INSTRUCTIONS_BYTES_MAX));
        let turn_id = TurnId::from_ulid(Ulid::generate());
        let correlation_id = correlation_id();
        if let Some(attachment) = self.attach_long_message(id, &input.text, principal).await? {
            details.attachments.push(attachment);
            // A "yes" may be only a part of the message, so it must approve nothing.
            details.client.get_or_insert_default().interrupts_answer = true;
        }
        let principal = AsJson(principal.clone());
        let said = ConversationRequest::SayDetailed {
            turn_id,
            correlation_id,
            text,
            principal,
            details: AsJson(details),
        };
        match self.dispatcher().send(id, said).await? {
            ConversationResponse::Said(turn_id) => Ok(turn_id),
            _ => Err(ConversationError::unexpected()),
        }
    }

    /// Approves or denies the calls that a turn has asked for. Returns the turn that goes on.
    ///
    /// # Errors
    /// When there is no such conversation, or it does not wait for this approval.
    pub async fn decide(
        &self,
        id: ConversationId,
        decision: ApprovalDecision,
        principal: &Principal,
    ) -> Result<TurnId, ConversationError> {
        self.check_owner(id, principal).await?;
        // A conversation of the OpenAI API may be limited to some tools, which only its client knows.
        let kind = self.shared.record(id).map(|record| record.kind());
        if kind == Some(ConversationKind::ByThread) {
            return Err(ConversationError::ApprovalNotPending(id));
        }
        let correlation_id = correlation_id();
        let principal = AsJson(principal.clone());
        let decided = if decision.number.is_some() {
            let decision = AsJson(decision);
            ConversationRequest::Continue {
                correlation_id,
                decision,
                principal,
            }
        } else if decision.rejected.is_empty() && !decision.for_this_answer {
            ConversationRequest::Decide {
                turn_id: TurnId::from_ulid(Ulid::generate()),
                correlation_id,
                asked: decision.turn_id,
                is_approved: decision.approved,
                principal,
            }
        } else {
            return Err(ConversationError::RejectedWithoutNumber);
        };
        match self.dispatcher().send(id, decided).await? {
            ConversationResponse::Said(turn_id) => Ok(turn_id),
            _ => Err(ConversationError::unexpected()),
        }
    }

    /// The events of a conversation from now on. A receiver that misses events has to read the conversation again.
    ///
    /// # Errors
    /// When there is no such conversation.
    pub fn subscribe(
        &self,
        id: ConversationId,
        principal: &Principal,
    ) -> Result<EventReceiver, ConversationError> {
        if !self.belongs_to(id, principal) {
            return Err(ConversationError::NotFound(id));
        }
        let events = self.shared.receiver(id);
        self.shared.follow(id);
        Ok(events)
    }

    /// Whether this node knows the conversation as one of the principal's.
    pub fn belongs_to(&self, id: ConversationId, principal: &Principal) -> bool {
        let is_own =
            |record: ConversationRecord| ConversationOwner::all_of(principal).contains(&record.owner);
        self.shared.record(id).is_some_and(is_own)
    }

    /// The steps of all conversations on this node from now on.
    pub fn flow(&self) -> broadcast::Receiver<FlowEvent> {
        self.shared.flow.subscribe()
    }

    /// A conversation with its turns.
    ///
    /// # Errors
    /// When there is no such conversation, or its actor cannot be started.
    pub async fn get(
        &self,
        id: ConversationId,
        principal: &Principal,
    ) -> Result<Conversation, ConversationError> {
        self.check_owner(id, principal).await?;
        match self.dispatcher().send(id, ConversationRequest::Read).await? {
            ConversationResponse::Whole(conversation) => Ok(*conversation),
            _ => Err(ConversationError::unexpected()),
        }
    }

    /// The principal's saved conversations: pinned ones first, then the latest.
    ///
    /// # Errors
    /// When the store cannot be read.
    pub fn list(&self, principal: &Principal) -> Result<Vec<ConversationSummary>, ConversationError> {
        let mut summaries = Vec::new();
        for owner in ConversationOwner::all_of(principal) {
            for record in self.shared.trees.index.of_owner(&owner, ConversationKind::Saved) {
                summaries.push(record?.summary);
            }
        }
        summaries.sort_by_key(|summary| (!summary.pinned, std::cmp::Reverse(summary.updated_at)));
        Ok(summaries)
    }

    /// The principal's conversations of every kind.
    ///
    /// # Errors
    /// When the store cannot be read.
    pub fn all_of(&self, principal: &Principal) -> Result<Vec<ConversationId>, ConversationError> {
        let mut ids = Vec::new();
        for owner in ConversationOwner::all_of(principal) {
            for kind in ConversationKind::ALL {
                for record in self.shared.trees.index.of_owner(&owner, kind) {
                    ids.push(record?.summary.id);
                }
            }
        }
        Ok(ids)
    }

    /// Changes title or pin. That saves a conversation which a single question has opened.
    ///
    /// # Errors
    /// When there is no such conversation, the title is empty or too long, there are too many to save another, or it cannot be
    /// stored.
    pub async fn change(
        &self,
        id: ConversationId,
        title: Option<String>,
        pinned: Option<bool>,
        principal: &Principal,
    ) -> Result<ConversationSummary, ConversationError> {
        self.check_owner(id, principal).await?;
        let title = title.as_deref().map(valid_title).transpose()?;
        self.save_single_question(id).await?;
        match self
            .dispatcher()
            .send(id, ConversationRequest::Change { title, pinned })
            .await?
        {
            ConversationResponse::Changed(summary) => Ok(summary),
            _ => Err(ConversationError::unexpected()),
        }
    }

    /// Deletes a conversation; a running call is cancelled.
    ///
    /// # Errors
    /// When there is no such conversation, or it cannot be removed from the disk.
    pub async fn delete(&self, id: ConversationId, principal: &Principal) -> Result<(), ConversationError> {
        self.check_owner(id, principal).await?;
        self.remove(id).await
    }

    /// Cancels the running turn. Answers whether there was one.
    ///
    /// # Errors
    /// When there is no such conversation, or its actor does not answer.
    pub async fn cancel(&self, id: ConversationId, principal: &Principal) -> Result<bool, ConversationError> {
        self.end_turn(id, ConversationRequest::Cancel, principal).await
    }

    /// As [`cancel`](Self::cancel), but a running call that may change something finishes first. Does not wait for that.
    ///
    /// # Errors
    /// As there.
    pub async fn interrupt(
        &self,
        id: ConversationId,
        principal: &Principal,
    ) -> Result<bool, ConversationError> {
        self.end_turn(id, ConversationRequest::Interrupt, principal).await
    }

    async fn end_turn(
        &self,
        id: ConversationId,
        request: ConversationRequest,
        principal: &Principal,
    ) -> Result<bool, ConversationError> {
        self.check_owner(id, principal).await?;
        match self.dispatcher().send(id, request).await? {
            ConversationResponse::Cancelled(was_running) => Ok(was_running),
            _ => Err(ConversationError::unexpected()),
        }
    }

    pub(crate) async fn remove(&self, id: ConversationId) -> Result<(), ConversationError> {
        match self.dispatcher().send(id, ConversationRequest::Remove).await? {
            ConversationResponse::Removed => Ok(()),
            _ => Err(ConversationError::unexpected()),
        }
    }

    /// Whether the conversation is this principal's. One that was opened on another node a moment ago may not be known
    /// here yet.
    pub(crate) async fn check_owner(
        &self,
        id: ConversationId,
        principal: &Principal,
    ) -> Result<(), ConversationError> {
        let owners = ConversationOwner::all_of(principal);
        let is_alone = self.shared.services.cluster.membership().members.len() <= 1;
        let until = tokio::time::Instant::now() + KNOWN_TIMEOUT;
        loop {
            let known = self
                .shared
                .record(id)
                .map(|record| owners.contains(&record.owner));
            match known {
                Some(true) => return Ok(()),
                None if !is_alone && tokio::time::Instant::now() < until => {
                    tokio::time::sleep(KNOWN_POLL_INTERVAL).await;
                }
                Some(false) | None => return Err(ConversationError::NotFound(id)),
            }
        }
    }

    /// Replies to the form of a running call.
    ///
    /// # Errors
    /// When there is no such conversation, the form is no longer open, or the values do not match the form.
    pub async fn answer_form(
        &self,
        id: ConversationId,
        reply: FormReply,
        principal: &Principal,
    ) -> Result<(), ConversationError> {
        self.check_owner(id, principal).await?;
        if serde_json::to_vec(&reply).is_ok_and(|json| json.len() > FORM_BYTES_MAX) {
            let fault = format!("the reply may have at most {FORM_BYTES_MAX} bytes");
            return Err(ConversationError::InvalidFormContent(fault));
        }
        let request = ConversationRequest::AnswerForm { reply: AsJson(reply) };
        self.dispatcher().send(id, request).await.map(|_| ())
    }

    /// Returns the handle while the node runs. It does not keep the conversations, and with them the store, alive.
    pub fn downgrade(&self) -> impl Fn() -> Option<Self> + Send + Sync + use<> {
        let shared = Arc::downgrade(&self.shared);
        move || shared.upgrade().map(|shared| Self { shared })
    }
}

fn correlation_id() -> CorrelationId {
    trace::current().map_or_else(trace::new_correlation_id, |context| context.correlation_id)
}

/// A title without surrounding space.
pub(crate) fn valid_title(title: &str) -> Result<String, ConversationError> {
    let title = with_visible_marks(title.trim());
    check_length("title", &title, TITLE_BYTES_MAX)?;
    Ok(title.into_owned())
}

pub(crate) fn check_length(
    field: &'static str,
    text: &str,
    bytes_max: usize,
) -> Result<(), ConversationError> {
    let bytes = text.len();
    if (1..=bytes_max).contains(&bytes) {
        return Ok(());
    }
    Err(ConversationError::InvalidText {
        field,
        bytes,
        bytes_max,
    })
}
