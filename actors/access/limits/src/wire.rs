//! Messages between nodes about limits. Pinned, because nodes of two releases run side by side.

use serde::{Deserialize, Serialize};
use troupe_cluster::EntityRequest;
use troupe_protocol::id::NodeId;

/// One start of a node: what it has borrowed ends with it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Borrower {
    pub node: NodeId,
    /// Random, different for each start.
    pub start: u64,
}

/// A question to the owner of a count.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum OwnerRequest {
    Borrow(LeaseRequest),
    Hold(SlotRequest),
    /// No longer sent; keeps the numbers of the later variants.
    Usage,
    /// How much counts at the moment, and when the next unit is free.
    Renewal,
    /// Answered as `Renewal`.
    Spend(SpendRequest),
}

impl EntityRequest for OwnerRequest {
    type Response = OwnerResponse;
    type Partial = ();
}

/// Reports units that were spent without a quota lease. Reporting them again does no harm.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct SpendRequest {
    pub borrower: Borrower,
    /// Rises with each report. A node sends the next report only when this one is answered.
    pub number: u64,
    pub units: u64,
}

/// Asks for a quota lease, and reports on earlier ones.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeaseRequest {
    pub borrower: Borrower,
    /// The number of the new quota lease, given by the borrower and never used again.
    pub number: u64,
    /// The fewest units that are of use; with zero this is only a report.
    pub units: u64,
    /// How many it expects to spend within the next moments.
    pub expected: u64,
    pub closed: Vec<ClosedLease>,
}

impl LeaseRequest {
    /// Whether the owner writes its record before it gives this answer. A borrower forgets a report once it is answered.
    pub(super) fn must_be_recorded(&self, answer: OwnerResponse) -> bool {
        matches!(answer, OwnerResponse::Lent { .. }) || !self.closed.is_empty()
    }
}

/// A quota lease from which nothing more is spent. Reporting it again does no harm.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClosedLease {
    pub number: u64,
    pub spent: Vec<SpentUnits>,
}

/// Units that were spent at about the same time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct SpentUnits {
    /// How long ago the last of them was spent when this was sent.
    pub age_ms: u64,
    pub units: u64,
}

/// Says how many places for running calls a node keeps, and asks for more.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct SlotRequest {
    pub borrower: Borrower,
    /// Rises with each report of the node on this count. Earlier reports no longer count.
    pub number: u64,
    pub places: u64,
    /// How many more it needs at least.
    pub more: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum OwnerResponse {
    /// Units of the quota lease, or further places. They may be used for so long after the question was sent.
    Lent { units: u64, lasts_ms: u64 },
    /// All are in use; when the next ones may be free.
    Refused { retry_after_ms: u64 },
    /// The owner does not know the limit: it was removed, or was set a moment ago.
    UnknownLimit,
    /// Units that count at the moment, or places of running calls. As the answer to a [`SlotRequest`]: more places are in use
    /// than the limit allows, so the node's places are not renewed.
    InUse { units: u64 },
    /// Units that count at the moment, and when one more is free than now.
    Renewal { units: u64, renewed_in_ms: u64 },
}

/// A question to a node about its part in a count.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum UsageRequest {
    /// Close the quota leases and give back unused places.
    GiveBack { key: String },
    /// How long ago this revision of the count's record was applied there.
    Age { key: String, revision: u64 },
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum UsageResponse {
    /// The node has nothing of the count.
    Nothing,
    Loans {
        borrower: Borrower,
        closed: Vec<ClosedLease>,
    },
    Places(SlotRequest),
    Age {
        ms: u64,
    },
}

#[cfg(test)]
mod tests {
    use super::*;
    use troupe_cluster::pinned::Pinned;

    #[test]
    fn messages_are_pinned() {
        Pinned::new("limits")
            .with::<OwnerRequest>("question")
            .with::<OwnerResponse>("answer")
            .with::<UsageRequest>("inquiry")
            .with::<UsageResponse>("answer to an inquiry")
            .check();
    }
}
