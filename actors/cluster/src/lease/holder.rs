//! The holder's side of a lease: for which addresses this node may run placed actors. Without I/O.

use std::sync::Arc;

use tokio::time::Instant;
use troupe_protocol::cluster::{Epoch, Membership};
use troupe_protocol::id::NodeId;

use super::wire::RenewalRequest;
use crate::view::{Owners, OwnershipView};

/// The maximum number of consecutive uncleared epochs; beyond it, the node gives up its lease.
const UNCLEARED_EPOCHS_MAX: usize = 64;

/// What a node knows about its own lease.
#[derive(Debug, Clone)]
pub(crate) struct LeaseHolder {
    node_id: NodeId,
    membership: Arc<Membership>,
    /// The owners at the epochs seen since the last cleared one, while the lease was held without interruption.
    owners: Vec<Arc<Owners>>,
    cleared: Epoch,
    settled: Option<Epoch>,
    until: Option<Instant>,
    lapses: u64,
}

impl LeaseHolder {
    pub fn new(node_id: NodeId, membership: Arc<Membership>) -> Self {
        Self {
            node_id,
            owners: vec![Arc::new(Owners::of(&membership))],
            membership,
            cleared: Epoch(0),
            settled: None,
            until: None,
            lapses: 0,
        }
    }

    /// Starts with this number of lapses, so that reports from before a restart do not count.
    #[must_use]
    pub fn after_lapses(mut self, lapses: u64) -> Self {
        self.lapses = lapses;
        self
    }

    /// Adopts a membership from the log. Returns whether it is newer than the current one.
    pub fn adopt(&mut self, membership: Arc<Membership>) -> bool {
        if membership.epoch <= self.membership.epoch {
            return false;
        }
        if self.until.is_none() {
            self.owners.clear();
        }
        self.owners.push(Arc::new(Owners::of(&membership)));
        self.membership = membership;
        self.forget_what_is_cleared();
        if self.owners.len() > UNCLEARED_EPOCHS_MAX {
            self.lapse();
        }
        true
    }

    /// Whether this node is the only member, so that no other can take over.
    pub fn is_alone(&self) -> bool {
        self.membership.members.keys().eq([&self.node_id])
    }

    /// Checks whether the lease has expired. Returns true once for each expiry.
    pub fn expire(&mut self, now: Instant) -> bool {
        let is_over = !self.is_alone() && self.until.is_some_and(|until| until <= now);
        if is_over {
            self.lapse();
        }
        is_over
    }

    /// Gives up the lease.
    pub fn lapse(&mut self) {
        self.until = None;
        self.settled = None;
        self.lapses += 1;
        let keep_from = self.owners.len().saturating_sub(1);
        self.owners.drain(..keep_from);
    }

    /// The hosts have settled for this epoch, after this number of lapses. Returns whether that is new.
    pub fn has_settled(&mut self, epoch: Epoch, lapses: u64) -> bool {
        let is_news = lapses == self.lapses && self.settled.is_none_or(|settled| settled < epoch);
        if is_news {
            self.settled = Some(epoch);
        }
        is_news
    }

    /// The renewal request for the leader.
    pub fn renewal(&self) -> RenewalRequest {
        RenewalRequest {
            settled: self.settled,
            cleared: self.cleared,
            has_lease: self.until.is_some(),
        }
    }

    /// The leader has granted the requested lease until then. Returns whether the node held none before.
    pub fn granted(&mut self, until: Instant, now: Instant) -> bool {
        self.expire(now);
        if until <= now || self.settled.is_none() {
            return false;
        }
        let is_new = self.until.is_none();
        self.until = self.until.max(Some(until));
        is_new
    }

    /// Records that an epoch is cleared. Returns whether that is new.
    pub fn clear(&mut self, epoch: Epoch) -> bool {
        let is_news = epoch > self.cleared;
        if is_news {
            self.cleared = epoch;
            self.forget_what_is_cleared();
        }
        is_news
    }

    fn forget_what_is_cleared(&mut self) {
        while self.owners.get(1).is_some_and(|next| next.epoch <= self.cleared) {
            self.owners.remove(0);
        }
    }

    /// Until when the lease lasts.
    pub fn until(&self) -> Option<Instant> {
        self.until
    }

    /// The ownership view for the node's other components.
    pub fn view(&self) -> OwnershipView {
        OwnershipView {
            node_id: self.node_id,
            membership: Arc::clone(&self.membership),
            owners: self.owners.clone(),
            cleared: self.cleared,
            lapses: self.lapses,
        }
    }
}
