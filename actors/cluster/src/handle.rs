//! The cluster's interface for the rest of the node.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::sync::{mpsc, watch};
use troupe_protocol::cluster::{Address, EntityKind, Epoch, Membership, Placement};
use troupe_protocol::id::NodeId;
use troupe_protocol::wire;

use super::context::{BeforeRemoval, ClusterContext, answer_in_time};
use super::dispatcher::{EntityStream, call_node, decoded};
use super::error::ClusterError;
use super::host::{EntityHost, PARTS_WAITING_MAX, PartialSender, PlacedCounts};
use super::view::ActorLocation;
use crate::context::CutLink;
use crate::host::{EntityContext, EntityRequest};
use crate::link::LinksHandle;
use crate::link::ServiceError;
use crate::log::LogHandle;
use crate::rpc::{RawHandler, Rpc, raw_handler};
use troupe_runtime::{Deadline, OpaqueArc};

/// The cluster, for the other parts of this node. Cheap to clone.
#[derive(Clone)]
pub struct ClusterHandle {
    pub(super) shared: OpaqueArc<ClusterContext>,
}

impl From<Arc<ClusterContext>> for ClusterHandle {
    fn from(shared: Arc<ClusterContext>) -> Self {
        Self {
            shared: shared.into(),
        }
    }
}

impl std::fmt::Debug for ClusterHandle {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "ClusterHandle({})", self.shared.node_id)
    }
}

impl ClusterHandle {
    /// A timeout for the response of another node, extended by the time for which that node may stall.
    pub fn with_stall(&self, timeout: Duration) -> Duration {
        timeout + self.shared.stall_tolerance()
    }

    /// A timeout that outlasts a failover, extended by the time that the stall tolerance adds to a failover.
    pub fn with_failover(&self, timeout: Duration) -> Duration {
        self.shared.with_failover(timeout)
    }

    pub fn node_id(&self) -> NodeId {
        self.shared.node_id
    }

    /// The cluster's permanent identifier, in hex; `None` before the node has entered a cluster.
    pub fn fingerprint(&self) -> Option<String> {
        Some(self.shared.reach.get()?.admission.fingerprint())
    }

    /// The members, as far as this node knows.
    pub fn membership(&self) -> Arc<Membership> {
        Arc::clone(&self.shared.view.load().membership)
    }

    /// Where a server's processes belong, if that is decided.
    pub fn placement_of(&self, server: &str) -> Option<Arc<Placement>> {
        self.shared.view.load().membership.placements.get(server).cloned()
    }

    /// The name of a member, for people. A node that is not a member has only an ID.
    pub fn name_of(&self, node: NodeId) -> String {
        let membership = self.membership();
        let member = membership.members.get(&node);
        member.map_or_else(|| node.to_string(), |member| member.name.to_string())
    }

    /// The text of an error, with the names of members in place of their IDs.
    pub fn describe(&self, error: &ClusterError) -> String {
        self.with_names(error.to_string())
    }

    /// A text for people, with the names of members in place of their IDs.
    pub(super) fn with_names(&self, text: String) -> String {
        let membership = self.membership();
        let members = membership.members.values();
        members.fold(text, |text, member| {
            text.replace(&member.id.to_string(), member.name.as_str())
        })
    }

    /// Whether this node holds a lease, and so may run the placed actors that it owns.
    pub fn holds_lease(&self) -> bool {
        self.shared.lease.is_held()
    }

    /// Whether this node is the leader and holds a lease, for work that only one node does.
    pub fn leads(&self) -> bool {
        self.holds_lease() && self.log().and_then(|log| log.status().leader) == Some(self.node_id())
    }

    /// The number of periods without a lease, including the one at the node's start.
    pub fn lapses(&self) -> u64 {
        self.shared.view.load().lapses
    }

    /// How often this node has lost its lease since it started.
    pub fn lost_leases(&self) -> u64 {
        self.lapses().saturating_sub(1)
    }

    /// The shortest round trip to a node since its connection opened.
    pub fn distance(&self, node: NodeId) -> Option<Duration> {
        self.shared.reach.get()?.links.distance(node)
    }

    /// The time since a failed node fell silent, also if it is back.
    pub fn since_silence(&self, node: NodeId) -> Option<Duration> {
        let reach = self.shared.reach.get()?;
        reach.links.since_silence(node, reach.silent_after / 2)
    }

    /// Which node serves an address. Does no I/O and takes well under a microsecond.
    pub fn locate(&self, address: &Address) -> ActorLocation {
        self.shared.locate(address)
    }

    /// The current epoch, and whether this node holds a lease. Changes, too, when only the answer of
    /// [`locate`](Self::locate) may have.
    pub fn epochs(&self) -> watch::Receiver<(Epoch, bool)> {
        self.shared.epochs.subscribe()
    }

    /// Registers the host that runs the placed actors of a kind on this node.
    pub fn host(&self, kind: EntityKind, host: Arc<impl EntityHost>) {
        self.shared.hosts.add(kind, host);
    }

    /// Serves a method to all nodes.
    pub fn serve<Request, Response, Responding>(
        &self,
        rpc: Rpc<Request, Response>,
        handler: impl Fn(Request, EntityContext) -> Responding + Send + Sync + 'static,
    ) where
        Request: DeserializeOwned + Send + 'static,
        Response: Serialize,
        Responding: Future<Output = Result<Response, ServiceError>> + Send + 'static,
    {
        self.serve_bytes(rpc.method(), raw_handler(handler));
    }

    /// Serves a method for as long as `owner` exists. The cluster does not keep it alive, so the owner may hold the cluster.
    pub fn serve_with<Owner: Send + Sync + 'static, Request, Response, Responding>(
        &self,
        rpc: Rpc<Request, Response>,
        owner: &Arc<Owner>,
        handler: impl Fn(Arc<Owner>, Request, EntityContext) -> Responding + Send + Sync + 'static,
    ) where
        Request: DeserializeOwned + Send + 'static,
        Response: Serialize,
        Responding: Future<Output = Result<Response, ServiceError>> + Send + 'static,
    {
        let owner = Arc::downgrade(owner);
        self.serve(rpc, move |request, context| {
            let responding = owner.upgrade().map(|owner| handler(owner, request, context));
            async move { responding.ok_or_else(ServiceError::stopping)?.await }
        });
    }

    /// As [`serve`](Self::serve), for a released method whose responses have several encodings.
    pub fn serve_bytes(&self, method: &'static str, handler: RawHandler) {
        self.shared.handlers.write().insert(method, handler);
    }

    /// Sets the work that precedes the removal of a member. If it fails, the member stays.
    pub fn before_removal(&self, step: BeforeRemoval) {
        self.shared.before_removal.write().push(step);
    }

    /// How many placed actors run on this node.
    pub fn placed(&self) -> PlacedCounts {
        self.shared.hosts.counts()
    }

    /// Asks the placed actor at an address, on any node. Returns by the deadline at the latest.
    pub async fn ask<Q: EntityRequest>(
        &self,
        address: &Address,
        question: &Q,
        deadline: Deadline,
    ) -> Result<Q::Response, ClusterError> {
        let question = encoded(question)?;
        decoded(&self.ask_bytes(address, question, deadline).await?)
    }

    /// As [`ask`](Self::ask), with encoded bytes. Boxed, so that the futures of all callers compile faster.
    fn ask_bytes<'a>(
        &'a self,
        address: &'a Address,
        question: Bytes,
        deadline: Deadline,
    ) -> BoxFuture<'a, Result<Bytes, ClusterError>> {
        Box::pin(self.shared.ask(address, question, deadline, None))
    }

    /// Asks the placed actor at an address for a streamed response.
    ///
    /// # Errors
    /// When the request cannot be encoded; all other errors come from the stream.
    pub fn stream<Q: EntityRequest>(
        &self,
        address: &Address,
        question: &Q,
        deadline: Deadline,
    ) -> Result<EntityStream<Q::Partial, Q::Response>, ClusterError> {
        let question = encoded(question)?;
        let (parts, received) = mpsc::channel(PARTS_WAITING_MAX);
        let shared = self.shared.clone();
        let address = address.clone();
        let answer = async move { shared.ask(&address, question, deadline, Some(parts)).await };
        Ok(EntityStream::new(received, Box::pin(answer)))
    }

    /// Calls a method on a node. Returns by the deadline at the latest.
    pub async fn ask_node<Q: Serialize, A: DeserializeOwned>(
        &self,
        node: NodeId,
        rpc: Rpc<Q, A>,
        question: &Q,
        deadline: Deadline,
    ) -> Result<A, ClusterError> {
        let answer = self
            .ask_node_bytes(node, rpc.method(), encoded(question)?, deadline)
            .await?;
        decoded(&answer)
    }

    /// As [`ask_node`](Self::ask_node), with encoded bytes. Boxed, so that the futures of all callers compile faster.
    pub fn ask_node_bytes<'a>(
        &'a self,
        node: NodeId,
        method: &'a str,
        question: Bytes,
        deadline: Deadline,
    ) -> BoxFuture<'a, Result<Bytes, ClusterError>> {
        Box::pin(self.answer_of_node(node, method, question, deadline))
    }

    async fn answer_of_node(
        &self,
        node: NodeId,
        method: &str,
        question: Bytes,
        deadline: Deadline,
    ) -> Result<Bytes, ClusterError> {
        #[cfg(any(test, feature = "testkit"))]
        if let Some(answer) = super::testkit::carry_to(node, method, question.clone(), deadline).await {
            return answer;
        }
        if node == self.shared.node_id {
            let context = self.shared.context(deadline, PartialSender::ignored());
            let answer = self.shared.serve_here(method, question, context);
            return answer_in_time(answer, deadline).await;
        }
        let reach = self.shared.reach_of(node)?;
        call_node(reach, node, method, &question, deadline).await
    }

    /// The cut link that keeps this node from serving, while other nodes serve in full.
    pub fn cut(&self) -> Option<CutLink> {
        *self.shared.cut.read()
    }

    /// Waits until this node is a member and holds a lease, or until the deadline. Returns whether it is
    /// ready.
    pub async fn ready(&self, deadline: troupe_runtime::Deadline) -> bool {
        let mut epochs = self.epochs();
        let is_ready = epochs.wait_for(|(epoch, lease_held)| *lease_held && *epoch > Epoch(0));
        let waited = tokio::time::timeout_at(deadline.instant(), is_ready).await;
        matches!(waited, Ok(Ok(_)))
    }

    /// The links to other nodes; nothing when this node is [`alone`](Self::alone).
    pub fn links(&self) -> Option<&LinksHandle> {
        self.shared.reach.get().map(|reach| &reach.links)
    }

    /// The replicated log; nothing when this node is [`alone`](Self::alone).
    pub fn log(&self) -> Option<&LogHandle> {
        self.shared.reach.get().map(|reach| &reach.log)
    }
}

pub(super) fn encoded<Q: Serialize>(question: &Q) -> Result<Bytes, ClusterError> {
    let encoded = wire::encode(question);
    encoded
        .map(Bytes::from)
        .map_err(|error| ClusterError::Wire(error.to_string()))
}
