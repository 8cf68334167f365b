//! Clusters of several nodes within one process, for tests of what runs on them: real ownership views, and
//! hand-overs in their real order, without links, log and leases.
#![allow(clippy::expect_used, reason = "for tests")]

use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, LazyLock, Weak};

use bytes::Bytes;
use futures::future::join_all;
use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;
use troupe_protocol::cluster::{
    Address, EntityKind, Epoch, Generation, Member, MemberState, Membership, NodeName, Role,
};
use troupe_protocol::id::NodeId;
use troupe_protocol::time::Timestamp;
use ulid::Ulid;

use super::context::ClusterContext;
use super::view::{ActorLocation, Owners, OwnershipView};
use super::{ClusterError, ClusterHandle, PartialSender};
use troupe_runtime::{Deadline, OpaqueArc};

/// The in-process connection to a node.
struct Wire {
    shared: Weak<ClusterContext>,
    cut: CancellationToken,
}

static WIRES: LazyLock<Mutex<HashMap<NodeId, Wire>>> = LazyLock::new(Mutex::default);

/// A cluster of one.
pub fn alone() -> ClusterHandle {
    ClusterHandle::alone(NodeId::from_ulid(Ulid(1)))
}

pub struct Net {
    nodes: Vec<ClusterHandle>,
    epoch: Mutex<Epoch>,
}

impl Net {
    /// A cluster of `nodes` nodes, of which the first `up` are up.
    pub fn new(nodes: usize, up: usize) -> Self {
        let ids: Vec<NodeId> = (0..nodes).map(|_| NodeId::from_ulid(Ulid::generate())).collect();
        let membership = membership_of(&ids, &(0..up).collect::<Vec<_>>(), Epoch(1));
        let nodes = ids.iter().map(|id| node(*id, &membership)).collect();
        Self {
            nodes,
            epoch: Mutex::new(Epoch(1)),
        }
    }

    /// The handle of a node.
    pub fn node(&self, number: usize) -> ClusterHandle {
        self.nodes[number].clone()
    }

    /// The first of these keys that a node owns.
    pub fn key_of(&self, number: usize, kind: EntityKind, keys: impl IntoIterator<Item = String>) -> String {
        let node = &self.nodes[number];
        let mut keys = keys.into_iter();
        keys.find(|key| {
            matches!(
                node.locate(&Address::new(kind, key.as_str())),
                ActorLocation::Here(_)
            )
        })
        .expect("a key that the node owns")
    }

    /// Cuts a node off permanently. Messages in flight to it are lost.
    pub fn kill(&self, number: usize) {
        if let Some(wire) = WIRES.lock().remove(&self.nodes[number].node_id()) {
            wire.cut.cancel();
        }
    }

    /// Ends the lease of a node without notice to its hosts.
    pub fn lose_lease(&self, number: usize) {
        self.nodes[number].shared.lease.set(None);
    }

    /// Begins the next epoch, at which these nodes are up. Reachable nodes learn of it, stop the actors that
    /// they no longer own, and only then may run their new ones.
    pub async fn up(&self, up: &[usize]) {
        let epoch = {
            let mut epoch = self.epoch.lock();
            epoch.0 += 1;
            *epoch
        };
        let ids: Vec<NodeId> = self.nodes.iter().map(ClusterHandle::node_id).collect();
        let membership = membership_of(&ids, up, epoch);
        let reachable: Vec<&ClusterHandle> = {
            let wires = WIRES.lock();
            self.nodes
                .iter()
                .filter(|node| wires.contains_key(&node.node_id()))
                .collect()
        };
        for node in &reachable {
            let mut view = OwnershipView::clone(&node.shared.view.load());
            view.owners.push(Arc::new(Owners::of(&membership)));
            view.membership = Arc::clone(&membership);
            node.shared.view.store(Arc::new(view));
            node.shared.epochs.send_replace((epoch, true));
        }
        join_all(reachable.iter().map(|node| node.settle())).await;
        for node in &reachable {
            let mut view = OwnershipView::clone(&node.shared.view.load());
            view.owners = vec![Arc::new(Owners::of(&membership))];
            view.cleared = epoch;
            node.shared.view.store(Arc::new(view));
            node.shared.epochs.send_replace((epoch, true));
        }
        join_all(reachable.iter().map(|node| node.settle())).await;
    }
}

fn node(id: NodeId, membership: &Arc<Membership>) -> ClusterHandle {
    let shared = ClusterContext::new(OwnershipView {
        node_id: id,
        owners: vec![Arc::new(Owners::of(membership))],
        membership: Arc::clone(membership),
        cleared: membership.epoch,
        lapses: 0,
    });
    shared.lease.hold_for_ever();
    shared.epochs.send_replace((membership.epoch, true));
    let shared = Arc::new(shared);
    let wire = Wire {
        shared: Arc::downgrade(&shared),
        cut: CancellationToken::new(),
    };
    WIRES.lock().insert(id, wire);
    ClusterHandle::from(shared)
}

fn membership_of(ids: &[NodeId], up: &[usize], epoch: Epoch) -> Arc<Membership> {
    let member = |(number, id): (usize, &NodeId)| {
        let mut member = lone_member(*id);
        if !up.contains(&number) {
            member.state = MemberState::Down;
        }
        (*id, member)
    };
    let members: BTreeMap<_, _> = ids.iter().enumerate().map(member).collect();
    Arc::new(Membership {
        epoch,
        members,
        ..Membership::default()
    })
}

fn wire_to(node: NodeId) -> Option<(Arc<ClusterContext>, CancellationToken)> {
    let wires = WIRES.lock();
    let wire = wires.get(&node)?;
    Some((wire.shared.upgrade()?, wire.cut.clone()))
}

/// Delivers a request to the node that owns the address; returns it undelivered unless another node does.
pub(super) async fn carry(
    from: &ClusterContext,
    address: &Address,
    question: Bytes,
    deadline: Deadline,
    parts: PartialSender,
) -> Result<Result<Bytes, ClusterError>, (Bytes, PartialSender)> {
    let node = match from.view.load().locate(address, from.lease.is_held()) {
        ActorLocation::At(node, _) => node,
        _ => return Err((question, parts)),
    };
    let Some((owner, cut)) = wire_to(node) else {
        return Ok(Err(ClusterError::Unreachable { node }));
    };
    let answer = Box::pin(owner.answer_here(address, question, deadline, parts));
    Ok(tokio::select! {
        answer = answer => answer,
        () = cut.cancelled() => Err(ClusterError::Lost { node }),
    })
}

/// Delivers a request to a node; `None` if the node belongs to no test cluster.
pub(super) async fn carry_to(
    node: NodeId,
    method: &str,
    question: Bytes,
    deadline: Deadline,
) -> Option<Result<Bytes, ClusterError>> {
    let (there, cut) = wire_to(node)?;
    let context = there.context(deadline, PartialSender::ignored());
    let answer = there.serve_here(method, question, context);
    Some(tokio::select! {
        answer = answer => answer.map_err(ClusterError::Refused),
        () = cut.cancelled() => Err(ClusterError::Lost { node }),
    })
}

impl ClusterHandle {
    /// A cluster of this node alone, without actors, network or disk: this node owns every address.
    pub fn alone(node_id: NodeId) -> Self {
        let membership = Arc::new(Membership {
            epoch: Epoch(1),
            members: BTreeMap::from([(node_id, lone_member(node_id))]),
            ..Membership::default()
        });
        let view = OwnershipView {
            node_id,
            owners: vec![Arc::new(Owners::of(&membership))],
            membership,
            cleared: Epoch(1),
            lapses: 0,
        };
        let shared = ClusterContext::new(view);
        shared.lease.hold_for_ever();
        shared.epochs.send_replace((Epoch(1), true));
        Self {
            shared: OpaqueArc::new(shared),
        }
    }

    /// Has all hosts settle for what this node owns now. The cluster's actors do this at each change; this is for tests
    /// of hosts [`alone`](Self::alone).
    pub async fn settle(&self) {
        let view = self.shared.view.load_full();
        self.shared.hosts.settle(&view, self.holds_lease()).await;
    }
}

pub(super) fn lone_member(id: NodeId) -> Member {
    let name: Result<NodeName, _> = "alone".parse();
    Member {
        id,
        name: name.expect("a name"),
        generation: Generation(1),
        role: Role::Voter,
        state: MemberState::Up,
        cluster_address: String::new(),
        edge_address: String::new(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        joined_at: Timestamp::from_unix_ms(0),
    }
}
