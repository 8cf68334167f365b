//! What nodes and the leader say to each other about leases.

use serde::{Deserialize, Serialize};
use troupe_protocol::cluster::Epoch;
use troupe_protocol::id::NodeId;

/// A node asks the leader for its lease.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RenewalRequest {
    /// Up to which epoch it has given up what it does not own; nothing while it is still stopping after the end of a
    /// lease.
    pub settled: Option<Epoch>,
    /// The last cleared epoch that it knows.
    pub cleared: Epoch,
    /// Whether the node holds a lease. A node that asks and never gets a lease cannot hear the leader. A node that steps
    /// aside for a cut link says no, too: the leader then declares it down, and counts its lease all the same.
    pub has_lease: bool,
}

/// What the leader answers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum RenewalResponse {
    /// The lease lasts so long from when the node asked.
    Granted {
        /// In microseconds, from when the question arrived.
        lasts_us: u64,
        /// The last cleared epoch.
        cleared: Epoch,
    },
    /// The node has to settle for this epoch first.
    Behind(Epoch),
    /// Another one leads, perhaps this.
    NotLeader(Option<NodeId>),
}

/// A message without an answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum LeaseNotice {
    /// The leader: an epoch is cleared.
    Cleared(Epoch),
    /// A node stops: it has stopped all its placed actors and returns its lease.
    Leaving,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pinned::Pinned;

    #[test]
    fn messages_are_pinned() {
        Pinned::new("lease")
            .with::<RenewalRequest>("renewal")
            .with::<RenewalResponse>("verdict")
            .with::<LeaseNotice>("notice")
            .check();
    }
}
