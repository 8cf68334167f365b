//! The shared state of handles and actors: the stored conversations, their watchers, and the actors on this node.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use parking_lot::Mutex;
use tokio::sync::broadcast;
use troupe_protocol::access::{Principal, Via};
use troupe_protocol::api::AllowedTool;
use troupe_protocol::conversation::{ConversationEvent, Scope, Turn};
use troupe_protocol::event::FlowEvent;
use troupe_protocol::id::ConversationId;
use troupe_runtime::{Deadline, Mailbox, SupervisorHandle, System};
use troupe_store::StoreError;
use troupe_store::replicated::{TreeChange, TreeFeed};

use super::handle::{ANSWER_TIMEOUT, ConversationServices};
use crate::calling::approval::ApprovalPolicy;
use crate::calling::received::{ReceivedData, stored_reads};
use crate::calling::scope;
use crate::calling::toolbox::TurnTools;
use crate::eviction::{AwakeActor, AwakeActors};
use crate::messages::ConversationMessage;
use crate::service::reconciler::ReconcilerMessage;
use crate::storage::ConversationTrees;
use crate::storage::allowed_tools::AllowedToolRecord;
use crate::storage::record::ConversationRecord;
use troupe_router::RouterHandle;
use troupe_tool_calls::ToolCaller;

/// Events that a slow watcher may be behind before it has to read the conversation again.
const EVENTS_MAX: usize = 256;
/// Flow events of all conversations that a slow watcher may be behind.
const FLOW_EVENTS_MAX: usize = 1_024;
/// A map of fewer entries keeps its memory.
const MAP_CAPACITY_MIN: usize = 64;
/// Owners share them by their hash.
pub(crate) const SAVING_LOCKS: usize = 256;

/// Where a conversation's events are sent. Shared pointers: an empty channel reserves room for [`EVENTS_MAX`] of them, and an
/// event holds a whole turn.
pub(crate) type EventSender = broadcast::Sender<Arc<ConversationEvent>>;
/// Where a conversation's events are received.
pub type EventReceiver = broadcast::Receiver<Arc<ConversationEvent>>;

/// What handles and actors of this family share.
pub(crate) struct ConversationContext {
    pub system: System,
    pub services: ConversationServices,
    pub trees: ConversationTrees,
    pub flow: broadcast::Sender<FlowEvent>,
    pub supervisor: SupervisorHandle,
    pub channels: Mutex<HashMap<ConversationId, EventSender>>,
    /// Held while an actor is started, so that there is one only.
    pub awake: tokio::sync::Mutex<AwakeActors>,
    /// Their number, for readers that cannot wait.
    awake_count: AtomicUsize,
    /// Held while a conversation is saved, so that requests of one owner at this node do not conflict with each other.
    pub saving: [tokio::sync::Mutex<()>; SAVING_LOCKS],
    pub reconciler: Mailbox<ReconcilerMessage>,
    /// Which records have changed.
    pub feed: Mutex<TreeFeed>,
    /// The conversations whose events are requested from other nodes.
    pub followed: Mutex<HashSet<ConversationId>>,
}

impl ConversationContext {
    /// The router and the caller for turns of this scope.
    pub fn within(&self, scope: &Scope) -> (RouterHandle, Arc<dyn ToolCaller>) {
        let services = &self.services;
        scope::within(
            scope,
            &services.virtual_servers,
            &services.router,
            &services.caller,
        )
    }

    /// Which calls need an approval in turns of this scope.
    pub fn approval_within(&self, scope: &Scope) -> ApprovalPolicy {
        let services = &self.services;
        let server = match scope {
            Scope::Virtual { name } => services.virtual_servers.get(name.as_str()),
            _ => None,
        };
        let via = server.map(|server| {
            let shares_name = services.router.is_registered(&server.name);
            Arc::new(Via::new(&server.name, shares_name, &server.definition.items))
        });
        ApprovalPolicy {
            via,
            ..services.settings.approval.clone()
        }
    }

    /// What the conversation with these turns has received.
    pub fn received<'a>(&self, id: ConversationId, turns: impl Iterator<Item = &'a Turn>) -> ReceivedData {
        let mut received = ReceivedData::in_turns(turns);
        received.reads.extend(stored_reads(&self.trees.contents, id));
        for read in &mut received.reads {
            read.check_server(|server| self.services.router.is_registered(server));
        }
        received
    }

    /// The tools of a person in this scope.
    pub async fn tools(&self, scope: &Scope, principal: &Principal, deadline: Deadline) -> TurnTools {
        let policy = self.approval_within(scope);
        let services = self.services.for_tools.clone();
        TurnTools::new(self.within(scope), policy, principal.clone(), services, deadline).await
    }

    /// As [`tools`](Self::tools), with what the person has allowed for this conversation, or for all.
    pub async fn tools_in(
        &self,
        id: ConversationId,
        scope: &Scope,
        principal: &Principal,
        received: ReceivedData,
        deadline: Deadline,
    ) -> TurnTools {
        let mut tools = self.tools(scope, principal, deadline).await;
        tools.received = Mutex::new(received);
        if let Some(record) = self.record(id) {
            tools.policy.allowed_tools = record.summary.allowed_tools;
        }
        // If they cannot be read, the person is asked.
        tools.policy.allowed_for_good = self.allowed_for_good(principal).unwrap_or_default();
        tools
    }

    /// The tools that the person has allowed for all conversations, without those of removed servers.
    pub fn allowed_for_good(&self, principal: &Principal) -> Result<Vec<AllowedTool>, StoreError> {
        let mut records = self.trees.allowed_tools.of(principal)?;
        records.retain(|(_, record)| self.is_of_present_server(record));
        Ok(records.into_iter().map(|(_, record)| record.allowed).collect())
    }

    pub fn is_of_present_server(&self, record: &AllowedToolRecord) -> bool {
        self.services.router.registered_at(&record.allowed.server) == record.server_registered_at
    }

    /// Begins to load the reranking model for a person with documents, who will ask soon.
    pub fn load_reranker(&self, principal: &Principal) {
        if (self.services.for_tools.documents)(principal, None) {
            self.services.for_tools.reranker.start_loading();
        }
    }

    /// What the family shares before its start.
    pub fn new(
        system: &System,
        services: ConversationServices,
        supervisor: SupervisorHandle,
        reconciler: Mailbox<ReconcilerMessage>,
    ) -> Result<Self, StoreError> {
        let trees = ConversationTrees::open(&services.store)?.with_blobs(services.blobs.clone());
        let feed = trees.follow();
        Ok(Self {
            system: system.clone(),
            services,
            flow: broadcast::Sender::new(FLOW_EVENTS_MAX),
            trees,
            supervisor,
            channels: Mutex::default(),
            awake: tokio::sync::Mutex::default(),
            awake_count: AtomicUsize::new(0),
            saving: std::array::from_fn(|_| tokio::sync::Mutex::default()),
            reconciler,
            followed: Mutex::default(),
            feed: Mutex::new(feed),
        })
    }

    /// Where a conversation's events go.
    pub fn channel(&self, id: ConversationId) -> EventSender {
        let mut channels = self.channels.lock();
        let channel = channels
            .entry(id)
            .or_insert_with(|| broadcast::Sender::new(EVENTS_MAX));
        channel.clone()
    }

    /// The events of a conversation from now on.
    pub fn receiver(&self, id: ConversationId) -> EventReceiver {
        // Under the lock: a channel without receivers may be dropped at any time.
        let mut channels = self.channels.lock();
        let channel = channels
            .entry(id)
            .or_insert_with(|| broadcast::Sender::new(EVENTS_MAX));
        channel.subscribe()
    }

    /// Drops the channels that neither an actor nor a receiver uses.
    pub fn drop_unused_channels(&self, awake: &AwakeActors) {
        let mut channels = self.channels.lock();
        channels.retain(|id, channel| awake.contains(*id) || channel.receiver_count() > 0);
        if channels.capacity() > 4 * channels.len().max(MAP_CAPACITY_MIN) {
            channels.shrink_to_fit();
        }
    }

    /// A conversation's record, as far as this node has applied it and can read it.
    pub fn record(&self, id: ConversationId) -> Option<ConversationRecord> {
        self.trees.conversation(id).ok().flatten()
    }

    /// Informs the watchers of conversations that other nodes have deleted.
    pub fn catch_up(&self) -> Result<(), StoreError> {
        let change = self.feed.lock().drain();
        let mut channels = self.channels.lock();
        let changed: Vec<ConversationId> = match change {
            None => Vec::new(),
            Some(TreeChange::Keys(keys)) => keys.iter().filter_map(|at| at.key.parse().ok()).collect(),
            Some(TreeChange::Everything) => channels.keys().copied().collect(),
        };
        for id in changed {
            if channels.contains_key(&id)
                && !self.trees.has(id)?
                && let Some(channel) = channels.remove(&id)
            {
                // Sending fails without watchers, which is no error.
                let _ = channel.send(Arc::new(ConversationEvent::Deleted));
            }
        }
        Ok(())
    }

    /// Whether a conversation has watchers on this node.
    pub fn has_watchers(&self, id: ConversationId) -> bool {
        let channels = self.channels.lock();
        channels
            .get(&id)
            .is_some_and(|channel| channel.receiver_count() > 0)
    }

    /// As [`has_watchers`](Self::has_watchers). Without watchers, its events are no longer requested from other nodes.
    pub fn is_followed(&self, id: ConversationId) -> bool {
        let mut followed = self.followed.lock();
        let is_watched = self.has_watchers(id);
        if !is_watched {
            followed.remove(&id);
        }
        is_watched
    }

    /// Requests a conversation's events from other nodes, unless this node is alone.
    pub fn follow(&self, id: ConversationId) {
        let is_alone = self.services.cluster.membership().members.len() <= 1;
        if !is_alone
            && self.followed.lock().insert(id)
            && self.reconciler.tell(ReconcilerMessage::Follow(id)).is_err()
        {
            self.followed.lock().remove(&id);
        }
    }

    /// As [`follow`](Self::follow), for all conversations with watchers.
    pub fn follow_all(&self) {
        let watched: Vec<ConversationId> = {
            let channels = self.channels.lock();
            let watched = channels
                .iter()
                .filter(|(_, channel)| channel.receiver_count() > 0);
            watched.map(|(id, _)| *id).collect()
        };
        watched.into_iter().for_each(|id| self.follow(id));
    }

    /// How many actors there are.
    pub fn awake_count(&self) -> usize {
        self.awake_count.load(Ordering::Relaxed)
    }

    /// Notes how many actors there are.
    pub fn count_awake(&self, awake: &AwakeActors) {
        self.awake_count.store(awake.len(), Ordering::Relaxed);
    }

    /// Removes an actor, so that requests no longer reach it.
    pub async fn take_awake(&self, id: ConversationId) -> Option<AwakeActor> {
        let mut awake = self.awake.lock().await;
        let actor = awake.remove(id);
        self.count_awake(&awake);
        actor
    }

    /// Removes the actors of conversations that this node no longer owns.
    pub async fn take_foreign(
        &self,
        is_foreign: impl Fn(&ConversationId) -> bool,
    ) -> Vec<Mailbox<ConversationMessage>> {
        let mut awake = self.awake.lock().await;
        let foreign = awake.take_if(is_foreign).into_iter();
        self.count_awake(&awake);
        foreign.map(|actor| actor.mailbox).collect()
    }

    pub async fn stop(&self, mailbox: &Mailbox<ConversationMessage>) {
        let deadline = Deadline::within(ANSWER_TIMEOUT);
        if let Err(error) = self.supervisor.stop_child(mailbox.path(), deadline).await {
            tracing::warn!(%error, "a conversation's actor did not stop in time");
        }
    }
}
