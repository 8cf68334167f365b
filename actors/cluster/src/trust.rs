//! How long this node trusts its copy of keys, users and rules: a node that is cut off misses revocations.
//!
//! From time to time the node catches up with the majority and refreshes its views. It then shows every
//! change that was acknowledged before that round began, and the bound counts from this time. So neither a
//! lease nor a link restores the trust of a node that lags behind. A node starts without trust: it has missed
//! whatever was revoked while it was down.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::time::Duration;

use troupe_protocol::id::NodeId;
use troupe_protocol::time::Timestamp;
use troupe_runtime::Deadline;
use troupe_runtime::clock;
use troupe_store::life_cycle::PersonalData;
use troupe_store::{RecordBatch, Store, StoreError, TypedTree};

use crate::handle::ClusterHandle;
use crate::lease::is_sole_voter;
use crate::lease_clock::running_ns;
use crate::log::{LogCommand, LogError};

const TREE: &str = "cluster_trust";
const KEY: &str = "caught_up_at";
/// The expiry of trust for a node that has not reached a majority since its start.
const NEVER_TRUSTED_NS: i64 = i64::MIN;
/// The minimum number of rounds within the bound, so that some may fail.
const ROUNDS_MIN: u32 = 10;
const ROUND_INTERVAL_MAX: Duration = Duration::from_secs(60);
const ROUND_AGAIN: Duration = Duration::from_millis(250);
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(2);

/// When this node last caught up with the majority.
pub(super) fn tree(store: &Store) -> Result<TypedTree<Timestamp>, StoreError> {
    store.tree(TREE, 1, PersonalData::None)
}

/// Renews the trust of this node.
#[derive(Clone)]
pub(super) struct TrustRenewer {
    cluster: ClusterHandle,
    tree: TypedTree<Timestamp>,
    bound: Duration,
}

impl TrustRenewer {
    /// Begins without trust.
    pub fn new(cluster: ClusterHandle, store: &Store, bound: Duration) -> Result<Self, StoreError> {
        let shared = &cluster.shared;
        shared.trusted_until_ns.store(NEVER_TRUSTED_NS, Ordering::Release);
        shared.isolation_max.get_or_init(|| bound);
        let tree = tree(store)?;
        Ok(Self { cluster, tree, bound })
    }

    /// Runs until cancelled.
    pub async fn renew(self) {
        // A lease that returns, and a change of the voters, start a round at once.
        let mut epochs = self.cluster.epochs();
        loop {
            let pause = match self.round().await {
                Ok(()) => (self.bound / ROUNDS_MIN).min(ROUND_INTERVAL_MAX),
                Err(_) => ROUND_AGAIN,
            };
            let _ = tokio::time::timeout(pause, epochs.changed()).await;
        }
    }

    async fn round(&self) -> Result<(), LogError> {
        let began_ns = running_ns();
        let began_at = clock::now();
        if self.cluster.is_sole_voter() {
            self.cluster.trust_from(began_ns);
            return Ok(());
        }
        self.cluster.catch_up().await?;
        self.cluster.shared.views.refresh().await;
        self.cluster.trust_from(began_ns);
        // This write makes the applied entries durable, so that a restarted node knows whether it is the sole voter.
        if let Err(error) = self.tree.put(KEY, &began_at).await {
            tracing::debug!(%error, "cannot store when this node last caught up with the majority");
        }
        Ok(())
    }
}

impl ClusterHandle {
    /// Whether this node must not trust its keys and rules: it has not caught up with a majority since its start, or for too long.
    /// Reads the clock, so the first request after a pause of the process or a suspend of the machine gets the right answer.
    pub fn is_out_of_date(&self) -> bool {
        running_ns() >= self.shared.trusted_until_ns.load(Ordering::Acquire) && !self.is_sole_voter()
    }

    /// Whether this node has caught up with a majority since its start.
    pub fn has_met_majority(&self) -> bool {
        self.shared.trusted_until_ns.load(Ordering::Acquire) != NEVER_TRUSTED_NS
    }

    /// Catches up with the majority, and gains trust without waiting for a round. Only for a node whose views are not built yet.
    pub async fn meet_majority(&self, deadline: Deadline) -> Result<(), LogError> {
        let began_ns = running_ns();
        if let Some(log) = self.log() {
            log.linearize(deadline).await?;
        }
        self.trust_from(began_ns);
        Ok(())
    }

    fn trust_from(&self, began_ns: i64) {
        let Some(bound) = self.shared.isolation_max.get() else {
            return;
        };
        let until_ns = began_ns.saturating_add(i64::try_from(bound.as_nanos()).unwrap_or(i64::MAX));
        self.shared.trusted_until_ns.fetch_max(until_ns, Ordering::AcqRel);
    }

    /// A sole voter misses no change, because it commits every one.
    fn is_sole_voter(&self) -> bool {
        is_sole_voter(self.node_id(), &self.shared.view.load().membership)
    }

    /// The members that are up and not draining, with every drain that began before this call.
    pub async fn staying(&self) -> Result<BTreeSet<NodeId>, LogError> {
        self.catch_up().await?;
        let applied = self.log().map(|log| log.membership().borrow().clone());
        let membership = applied.unwrap_or_else(|| self.membership());
        Ok(membership.eligible().map(|member| member.id).collect())
    }

    /// Applies everything that was acknowledged before this call.
    pub(crate) async fn catch_up(&self) -> Result<(), LogError> {
        let Some(log) = self.log() else { return Ok(()) };
        match log.linearize(Deadline::within(CATCH_UP_TIMEOUT)).await {
            // A read fails if a round trip takes longer than a heartbeat. A write does not.
            Err(_) if self.holds_lease() => {
                let nothing = LogCommand::Records(RecordBatch::default());
                let written = log.write(nothing, Deadline::within(CATCH_UP_TIMEOUT)).await;
                written.map(drop)
            }
            read => read.map(drop),
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use ulid::Ulid;

    use super::*;
    use crate::testkit::Net;

    #[tokio::test]
    async fn a_node_starts_without_trust_whenever_it_last_caught_up() {
        let folder = tempfile::tempdir().unwrap();
        let store = Store::open(folder.path()).unwrap();
        tree(&store).unwrap().put(KEY, &clock::now()).await.unwrap();
        let node = Net::new(3, 3).node(0);
        TrustRenewer::new(node.clone(), &store, Duration::from_secs(60)).unwrap();
        assert!(node.is_out_of_date() && !node.has_met_majority());
        node.trust_from(running_ns());
        assert!(!node.is_out_of_date() && node.has_met_majority());
    }

    #[test]
    fn a_sole_voter_is_never_out_of_date() {
        let alone = ClusterHandle::alone(NodeId::from_ulid(Ulid(1)));
        for (node, is_out_of_date) in [(alone, false), (Net::new(3, 3).node(0), true)] {
            node.shared.trusted_until_ns.store(0, Ordering::Release);
            assert_eq!(node.is_out_of_date(), is_out_of_date);
        }
    }
}
