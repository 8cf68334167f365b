//! How long requests wait until an address has a reachable owner.

use std::time::Duration;

use tokio::sync::watch;
use tokio::time::Instant;
use troupe_protocol::cluster::Epoch;

use super::ClusterHandle;
use troupe_runtime::Deadline;

/// Longer than a dead node takes to be noticed and what it had to be taken over, and than something that moves takes to be
/// given away.
const PATIENCE: Duration = Duration::from_secs(8);
/// On a node that follows no majority: others may have to do the work.
const PATIENCE_WITHOUT_LEASE: Duration = Duration::from_secs(2);
/// The longest pause before it is looked again who the owner is.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// One that waits for an owner.
#[derive(Debug)]
pub struct RetryBudget {
    cluster: ClusterHandle,
    epochs: watch::Receiver<(Epoch, bool)>,
    began: Instant,
    deadline: Deadline,
}

impl RetryBudget {
    /// Begins to wait; never longer than until the deadline.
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

    /// Waits until it is worth looking again who the owner is. False when it has been waited for long enough.
    pub async fn wait(&mut self) -> bool {
        self.wait_at_most(POLL_INTERVAL).await
    }

    /// As [`wait`](Self::wait), with another pause. A new owner ends the pause.
    pub async fn wait_at_most(&mut self, pause: Duration) -> bool {
        let retry_budget = if self.cluster.holds_lease() {
            self.cluster.with_failover(PATIENCE)
        } else {
            PATIENCE_WITHOUT_LEASE
        };
        let until = (self.began + retry_budget).min(self.deadline.instant());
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
            (PATIENCE * 2, PATIENCE),
        ] {
            let began = Instant::now();
            let mut retry_budget = RetryBudget::begin(&cluster, Deadline::within(within));
            while retry_budget.wait().await {}
            assert_eq!(began.elapsed(), waited);
        }
        let mut retry_budget = RetryBudget::begin(&cluster, Deadline::within(PATIENCE * 3 / 2));
        while retry_budget.wait().await {}
        retry_budget.restart();
        let began = Instant::now();
        while retry_budget.wait_at_most(PATIENCE).await {}
        assert_eq!(
            began.elapsed(),
            PATIENCE / 2,
            "the deadline ends a restarted wait"
        );
        cluster.shared.lease.set(None);
        let began = Instant::now();
        let mut retry_budget = RetryBudget::begin(&cluster, Deadline::within(PATIENCE));
        while retry_budget.wait().await {}
        assert_eq!(began.elapsed(), PATIENCE_WITHOUT_LEASE);
    }
}
