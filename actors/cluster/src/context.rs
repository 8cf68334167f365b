//! The state that the cluster's components share on this node: the view, the lease, the hosts, and access to
//! other nodes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::AtomicI64;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use arc_swap::ArcSwap;
use bytes::Bytes;
use futures::future::BoxFuture;
use parking_lot::RwLock;
use tokio::sync::watch;
use troupe_protocol::cluster::{Address, Epoch, MemberState, NodeName};
use troupe_protocol::error::Code;
use troupe_protocol::id::NodeId;

use super::admission::Admission;
use super::error::ClusterError;
use super::host::{EntityContext, EntityHosts, PartialSender};
use super::lease_clock::LeaseClock;
use super::link::{LinksHandle, ServiceError};
use super::log::LogHandle;
use super::view::{ActorLocation, OwnershipView};
use crate::registered_views::RegisteredViews;
use crate::rpc::RawHandler;
use troupe_runtime::{Deadline, trace};

/// The state that the cluster's components share on this node.
pub(super) struct ClusterContext {
    pub node_id: NodeId,
    pub view: ArcSwap<OwnershipView>,
    pub lease: LeaseClock,
    /// The current epoch, and whether a lease is held; sent again whenever the owner of an address may have changed.
    pub epochs: watch::Sender<(Epoch, bool)>,
    pub hosts: EntityHosts,
    pub handlers: RwLock<BTreeMap<&'static str, RawHandler>>,
    /// Access to other nodes; unset in tests of a single node.
    pub reach: OnceLock<PeerAccess>,
    pub before_removal: RwLock<Vec<BeforeRemoval>>,
    pub views: RegisteredViews,
    /// Until when keys and rules are trusted, on the clock that keeps running during a suspend.
    pub trusted_until_ns: AtomicI64,
    /// How long keys and rules are trusted without a majority.
    pub isolation_max: OnceLock<Duration>,
    pub cut: RwLock<Option<CutLink>>,
    pub peers_that_cannot_dial: RwLock<BTreeSet<NodeId>>,
    /// The number of consecutive failed dial-backs, for each peer that asked for one.
    pub failed_dials: RwLock<BTreeMap<NodeId, u32>>,
}

/// A link that stays down, for which this node steps aside.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CutLink {
    /// The node at the other end.
    pub peer: NodeId,
}

/// Removes the data that belongs only to one member. Called with the member's name before its removal.
pub type BeforeRemoval = Arc<dyn Fn(NodeName) -> BoxFuture<'static, Result<(), ServiceError>> + Send + Sync>;

/// How other nodes are reached.
pub(super) struct PeerAccess {
    pub links: LinksHandle,
    pub log: LogHandle,
    pub admission: Admission,
    /// Where other nodes reach this one, as `host:port`.
    pub cluster_address: String,
    /// The maximum number of voters.
    pub voters_max: usize,
    /// The failure detector's timeout: a member that is silent for this long counts as down.
    pub silent_after: Duration,
    /// How long a member may stall.
    pub stall_tolerance: Duration,
}

impl ClusterContext {
    pub fn new(view: OwnershipView) -> Self {
        Self {
            node_id: view.node_id,
            lease: LeaseClock::default(),
            epochs: watch::Sender::new((view.epoch(), false)),
            hosts: EntityHosts::new(),
            handlers: RwLock::new(BTreeMap::new()),
            reach: OnceLock::new(),
            before_removal: RwLock::default(),
            views: RegisteredViews::default(),
            trusted_until_ns: AtomicI64::new(i64::MAX),
            isolation_max: OnceLock::new(),
            cut: RwLock::default(),
            peers_that_cannot_dial: RwLock::default(),
            failed_dials: RwLock::default(),
            view: ArcSwap::from_pointee(view),
        }
    }

    /// Zero for a single node, which waits for no other.
    pub fn stall_tolerance(&self) -> Duration {
        let has_others = self.view.load().membership.members.len() > 1;
        let reach = if has_others { self.reach.get() } else { None };
        reach.map_or(Duration::ZERO, |reach| reach.stall_tolerance)
    }

    /// See `ClusterHandle::with_failover`. The failed node's lease must expire, and its successor may stall.
    pub fn with_failover(&self, timeout: Duration) -> Duration {
        timeout + self.stall_tolerance() * 2
    }

    /// Whether the leader is to declare this node down. A draining node gives up its work anyway, and would return undrained.
    pub fn steps_aside(&self) -> bool {
        let view = self.view.load();
        let own = view.membership.members.get(&self.node_id);
        let is_cut = self.cut.read().is_some();
        is_cut && own.is_some_and(|own| own.state != MemberState::Draining)
    }

    /// The context of a request that originates on this node.
    pub fn context(&self, deadline: Deadline, parts: PartialSender) -> EntityContext {
        EntityContext {
            from: self.node_id,
            deadline,
            trace: trace::current(),
            parts,
        }
    }

    /// Passes a request to this node's own host.
    pub async fn answer_here(
        &self,
        address: &Address,
        question: Bytes,
        deadline: Deadline,
        parts: PartialSender,
    ) -> Result<Bytes, ClusterError> {
        let Some(host) = self.hosts.get(address.kind) else {
            return Err(ClusterError::Elsewhere {
                address: address.clone(),
                detail: "the responsible node is starting".to_owned(),
            });
        };
        let context = self.context(deadline, parts);
        answer_in_time(host.ask(address.key.clone(), question, context), deadline).await
    }

    /// See `ClusterHandle::locate`.
    pub fn locate(&self, address: &Address) -> ActorLocation {
        let lease_held = self.lease.is_held();
        self.view.load().locate(address, lease_held)
    }

    /// Access to another node, if that node is a member.
    pub fn reach_of(&self, node: NodeId) -> Result<&PeerAccess, ClusterError> {
        let is_member = self.view.load().membership.members.contains_key(&node);
        let reach = if is_member { self.reach.get() } else { None };
        reach.ok_or_else(|| ClusterError::NodeNotFound(node.to_string()))
    }

    /// Answers requests about this node.
    pub fn serve_here(
        &self,
        method: &str,
        question: Bytes,
        context: EntityContext,
    ) -> BoxFuture<'static, Result<Bytes, ServiceError>> {
        let handler = self.handlers.read().get(method).cloned();
        match handler {
            Some(handler) => handler(question, context),
            None => {
                let detail = format!(
                    "node {} does not support the request {:?} yet; retry later, or upgrade the node",
                    self.node_id, method
                );
                Box::pin(async { Err(ServiceError::new(Code::NotFound, detail)) })
            }
        }
    }
}

pub(super) async fn answer_in_time(
    answer: BoxFuture<'static, Result<Bytes, ServiceError>>,
    deadline: Deadline,
) -> Result<Bytes, ClusterError> {
    match tokio::time::timeout_at(deadline.instant(), answer).await {
        Ok(answer) => answer.map_err(ClusterError::Refused),
        Err(_) => Err(ClusterError::DeadlineExceeded),
    }
}
