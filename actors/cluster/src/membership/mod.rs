//! Failure detection: the leader detects silent and returning members, and records their state in the log.
//!
//! Each node renews its lease with the leader several times a second, so renewals serve as heartbeats, and
//! failure detection needs no messages of its own. A lost link shortens the timeout. Only the leader decides,
//! and writes each decision to the log, from which the followers take it.
//!
//! Gossip is not used because it costs more than the leases. Measured with chitchat 0.13 between 10 idle nodes, each node
//! sends 16 kB/s at a gossip interval of 100 ms, 6 kB/s at 250 ms and 3 kB/s at 500 ms, plus about 70 bytes per message for
//! UDP and encryption. Detecting a silent node within a second would exceed the budget of an idle node (4 kB/s).
//!
//! # Layout
//! - `state`: the failure detector, pure; `actor`: the actor; `messages`: [`MembershipHandle`]
//!
//! State is cached: a new leader starts without any history of heartbeats.

mod actor;
mod messages;
mod state;

use std::time::Duration;

pub(crate) use actor::child;
pub(crate) use messages::MembershipHandle;

/// The timeouts of the failure detector.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DetectionTiming {
    /// A member without a heartbeat for this long is down.
    pub silent_after: Duration,
    /// The shorter timeout for a member whose link was lost, too.
    pub silent_after_link_end: Duration,
    /// A member that sends heartbeats but holds no lease for this long does not receive the leader's
    /// responses: it is down, too.
    pub deaf_after: Duration,
    /// A member that is down is up again after uninterrupted heartbeats for this long.
    pub back_after: Duration,
    /// Flap damping: each further recent failure of a member doubles the time until it is up, to this at
    /// most.
    pub back_after_max: Duration,
}

impl DetectionTiming {
    /// The longest gap between two heartbeats that counts as uninterrupted: two renewal intervals.
    fn pause_max(&self) -> Duration {
        self.silent_after * 2 / 3
    }
}

impl Default for DetectionTiming {
    fn default() -> Self {
        Self {
            silent_after: Duration::from_millis(900),
            silent_after_link_end: Duration::from_millis(350),
            deaf_after: Duration::from_millis(1_500),
            back_after: Duration::from_millis(300),
            back_after_max: Duration::from_secs(8),
        }
    }
}
