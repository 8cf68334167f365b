//! The messages about leases between nodes and the leader.

use serde::{Deserialize, Serialize};
use troupe_protocol::cluster::Epoch;
use troupe_protocol::id::NodeId;

/// A node asks the leader for its lease.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RenewalRequest {
    /// Up to which epoch the node has stopped the actors that it does not own; `None` while it is still
    /// stopping them after its lease has expired.
    pub settled: Option<Epoch>,
    /// The last cleared epoch that it knows.
    pub cleared: Epoch,
    /// Whether the node holds a lease. A node that keeps asking without getting one does not receive the
    /// leader's responses. A node that steps aside for a cut link reports `false`, too: the leader then
    /// declares it down, but still counts it as a lease holder.
    pub has_lease: bool,
}

/// The leader's response to a renewal.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum RenewalResponse {
    /// The lease is granted. The node counts its duration from when it sent the request.
    Granted {
        /// In microseconds, from when the request arrived.
        lasts_us: u64,
        /// The last cleared epoch.
        cleared: Epoch,
    },
    /// The node has to settle for this epoch first.
    Behind(Epoch),
    /// The asked node cannot act as leader; names the leader, if known.
    NotLeader(Option<NodeId>),
}

/// A one-way message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum LeaseNotice {
    /// From the leader: an epoch is cleared.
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
