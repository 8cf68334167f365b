//! How long requests wait until an address has a reachable owner.

use std::time::Duration;

use tokio::sync::watch;
use tokio::time::Instant;
use troupe_protocol::cluster::Epoch;

use super::ClusterHandle;
use troupe_runtime::Deadline;

/// Longer than it takes to detect a failed node and take over its actors, or to hand over an actor that
/// moves.
const OWNER_TIMEOUT: Duration = Duration::from_secs(8);
/// The shorter timeout on a node without a lease, where other nodes may have to serve the request.
const OWNER_TIMEOUT_WITHOUT_LEASE: Duration = Duration::from_secs(2);
/// The longest pause before the owner is looked up again.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// A request's wait for a reachable owner of its address.
#[derive(Debug)]
pub struct OwnerWait {
    cluster: ClusterHandle,
    epochs: watch::Receiver<(Epoch, bool)>,
    began: Instant,
    deadline: Deadline,
}

impl OwnerWait {
    /// Begins a wait, which ends at the deadline at the latest.
    pub fn begin(cluster: &ClusterHandle, deadline: Deadline) -> Self {
        Self {
            epochs: cluster.epochs(),
            cluster: cluster.clone(),
            began: Instant::now(),
            deadline,
        }
    }

    /// Begins again: the request has reached an owner meanwhile. The deadline stays.
    pub fn restart(&mut self) {
        self.began = Instant::now();
    }

    /// Waits until the owner should be looked up again. Returns false once the timeout or the deadline has
    /// passed.
    pub async fn wait(&mut self) -> bool {
        self.wait_at_most(POLL_INTERVAL).await
    }

    /// As [`wait`](Self::wait), with another pause. A new owner ends the pause.
    pub async fn wait_at_most(&mut self, pause: Duration) -> bool {
        let timeout = if self.cluster.holds_lease() {
            self.cluster.with_failover(OWNER_TIMEOUT)
        } else {
            OWNER_TIMEOUT_WITHOUT_LEASE
        };
        let until = (self.began + timeout).min(self.deadline.instant());
        let now = Instant::now();
        if now >= until {
            return false;
        }
        // The caller looks up the owner again in either case.
        let _ = tokio::time::timeout_at(until.min(now + pause), self.epochs.changed()).await;
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use troupe_protocol::id::NodeId;

    #[tokio::test(start_paused = true)]
    async fn the_wait_ends_with_the_budget_or_the_deadline() {
        let cluster = ClusterHandle::alone(NodeId::from_ulid(ulid::Ulid(1)));
        for (within, waited) in [
            (Duration::from_secs(3), Duration::from_secs(3)),
            (OWNER_TIMEOUT * 2, OWNER_TIMEOUT),
        ] {
            let began = Instant::now();
            let mut owner_wait = OwnerWait::begin(&cluster, Deadline::within(within));
            while owner_wait.wait().await {}
            assert_eq!(began.elapsed(), waited);
        }
        let mut owner_wait = OwnerWait::begin(&cluster, Deadline::within(OWNER_TIMEOUT * 3 / 2));
        while owner_wait.wait().await {}
        owner_wait.restart();
        let began = Instant::now();
        while owner_wait.wait_at_most(OWNER_TIMEOUT).await {}
        assert_eq!(
            began.elapsed(),
            OWNER_TIMEOUT / 2,
            "the deadline ends a restarted wait"
        );
        cluster.shared.lease.set(None);
        let began = Instant::now();
        let mut owner_wait = OwnerWait::begin(&cluster, Deadline::within(OWNER_TIMEOUT));
        while owner_wait.wait().await {}
        assert_eq!(began.elapsed(), OWNER_TIMEOUT_WITHOUT_LEASE);
    }
}
