//! Which node owns each address, as one immutable snapshot that the hot path reads.

use std::sync::Arc;

use troupe_protocol::cluster::{Address, Epoch, Membership, PinnedProcesses, Placements};
use troupe_protocol::id::NodeId;

/// Which node serves a placed actor.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ActorLocation {
    /// This node, which may run the actor.
    Here(Epoch),
    At(NodeId, Epoch),
    /// No node may run the actor now.
    Nowhere(NoOwnerReason),
}

/// Why no node may run an address's actor now.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NoOwnerReason {
    /// No member that could own the address is up.
    NobodyUp,
    /// This node owns the address and holds no lease.
    NoLease,
    /// This node owns the address, but the former owner may still run its actor.
    Moving,
}

/// The members that were up at an epoch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Owners {
    pub epoch: Epoch,
    pub up: Vec<NodeId>,
    /// Those that are up or drain.
    alive: Vec<NodeId>,
    placements: Placements,
    pinned: PinnedProcesses,
}

impl Owners {
    pub fn of(membership: &Membership) -> Self {
        let members = membership.members.keys().copied();
        Self {
            alive: members.filter(|node| membership.is_alive(*node)).collect(),
            placements: Arc::clone(&membership.placements),
            epoch: membership.epoch,
            up: membership.eligible().map(|member| member.id).collect(),
            pinned: membership.pinned.clone(),
        }
    }

    /// The owner as seen from the node `asker`, which matters for a server with replicas.
    pub fn owner(&self, address: &Address, asker: NodeId) -> Option<NodeId> {
        if let Some(placement) = address.placement_in(&self.placements) {
            return address.owner_by(placement, Some(asker), |node| self.alive.contains(&node));
        }
        match self.up.as_slice() {
            [] => None,
            [only] => Some(*only),
            up => address.owner_in(up, &self.pinned),
        }
    }
}

/// What a node knows about the owners of addresses. See the [lease](crate::lease) for the rules.
#[derive(Debug, Clone)]
pub(crate) struct OwnershipView {
    pub node_id: NodeId,
    pub membership: Arc<Membership>,
    /// The owners at the epochs that this node has seen since the last cleared one, the current epoch last.
    pub owners: Vec<Arc<Owners>>,
    /// The last epoch for which this node knows that no node runs the actors of other owners.
    pub cleared: Epoch,
    /// How often this node has lost its lease.
    pub lapses: u64,
}

impl OwnershipView {
    /// Which node serves an address, given whether this node holds a lease.
    pub fn locate(&self, address: &Address, lease_held: bool) -> ActorLocation {
        let Some(current) = self.owners.last() else {
            return ActorLocation::Nowhere(NoOwnerReason::NobodyUp);
        };
        match current.owner(address, self.node_id) {
            None => ActorLocation::Nowhere(NoOwnerReason::NobodyUp),
            Some(owner) if owner != self.node_id => ActorLocation::At(owner, current.epoch),
            Some(_) if !lease_held => ActorLocation::Nowhere(NoOwnerReason::NoLease),
            Some(_) if !self.is_entitled_beforehand(address) => ActorLocation::Nowhere(NoOwnerReason::Moving),
            Some(_) => ActorLocation::Here(current.epoch),
        }
    }

    /// Whether this node owned the address at each epoch before the current one that is not cleared yet.
    fn is_entitled_beforehand(&self, address: &Address) -> bool {
        let Some(oldest) = self.owners.first() else {
            return false;
        };
        let Some((_, earlier)) = self.owners.split_last() else {
            return false;
        };
        let owned_at = |owners: &Arc<Owners>| owners.owner(address, self.node_id) == Some(self.node_id);
        oldest.epoch <= self.cleared && earlier.iter().all(owned_at)
    }

    pub fn epoch(&self) -> Epoch {
        self.membership.epoch
    }
}
