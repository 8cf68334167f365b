//! How long this node trusts its copy of keys, users and rules: a node that is cut off misses withdrawals.
//!
//! From time to time the node catches up with the majority and refreshes its views. It then shows every change that was
//! acknowledged before that round began, and the bound counts from this time. So neither a lease nor a link restores the trust of
//! a node that lags behind. The time is stored, so that a restart extends nothing.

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
/// Rounds within the bound, so that some may fail.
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
    /// Continues with the trust that remains from before this start.
    pub async fn restore(cluster: ClusterHandle, store: &Store, bound: Duration) -> Result<Self, StoreError> {
        let tree = tree(store)?;
        let now = clock::now();
        let caught_up_at = tree.get(KEY)?;
        if caught_up_at.is_none() && !cluster.is_sole_voter() {
            // An old data folder has no time.
            tree.put(KEY, &now).await?;
        }
        let trust = Self { cluster, tree, bound };
        trust.set(running_ns(), remaining(caught_up_at.unwrap_or(now), now, bound));
        Ok(trust)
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
            self.set(began_ns, self.bound);
            return Ok(());
        }
        self.cluster.catch_up().await?;
        self.cluster.shared.views.refresh().await;
        self.set(began_ns, self.bound);
        // This write also makes the applied entries durable.
        if let Err(error) = self.tree.put(KEY, &began_at).await {
            tracing::debug!(%error, "cannot store when this node last caught up with the majority");
        }
        Ok(())
    }

    fn set(&self, from_ns: i64, lasts: Duration) {
        let until_ns = from_ns.saturating_add(i64::try_from(lasts.as_nanos()).unwrap_or(i64::MAX));
        let trusted_until_ns = &self.cluster.shared.trusted_until_ns;
        trusted_until_ns.store(until_ns, Ordering::Release);
    }
}

/// The rest of the bound. Nothing remains if the clock was set back, because the age is unknown then.
fn remaining(caught_up_at: Timestamp, now: Timestamp, bound: Duration) -> Duration {
    let age_ms = u64::try_from(now.unix_ms().saturating_sub(caught_up_at.unix_ms()));
    age_ms.map_or(Duration::ZERO, |age_ms| {
        bound.saturating_sub(Duration::from_millis(age_ms))
    })
}

impl ClusterHandle {
    /// Whether this node has not caught up with a majority for so long that it must not trust its keys and rules. Reads the clock,
    /// so the first request after a pause of the process or a suspend of the machine gets the right answer.
    pub fn is_out_of_date(&self) -> bool {
        running_ns() >= self.shared.trusted_until_ns.load(Ordering::Acquire) && !self.is_sole_voter()
    }

    /// No change is made without a sole voter.
    fn is_sole_voter(&self) -> bool {
        is_sole_voter(self.node_id(), &self.shared.view.load().membership)
    }

    /// The members that are up and not draining, with every drain that began before this call.
    ///
    /// # Errors
    /// When no majority can be reached.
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
    use ulid::Ulid;

    use super::*;
    use crate::testkit::Net;

    #[test]
    fn a_restart_extends_nothing() {
        let after = |age_ms: i64| {
            let [then, now] = [50_000, 50_000 + age_ms].map(Timestamp::from_unix_ms);
            remaining(then, now, Duration::from_secs(10)).as_millis()
        };
        assert_eq!([0, 4_000, 10_000, 99_000].map(after), [10_000, 6_000, 0, 0]);
        assert_eq!(after(-1), 0, "the clock was set back");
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
