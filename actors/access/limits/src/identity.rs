//! How one start of a node signs its requests to the owners of counts.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use troupe_protocol::id::NodeId;

use super::wire::Borrower;

/// An owner takes a number that it knows for a repeated request. A node forgets idle counts and the owner does not, so all
/// counts of a start draw their numbers from one sequence.
#[derive(Debug, Clone)]
pub(super) struct BorrowerIdentity {
    pub borrower: Borrower,
    numbers: Arc<AtomicU64>,
}

impl BorrowerIdentity {
    pub fn new(node: NodeId, start: u64) -> Self {
        Self {
            borrower: Borrower { node, start },
            numbers: Arc::default(),
        }
    }

    /// A number that is higher than all before.
    pub fn next_number(&self) -> u64 {
        self.numbers.fetch_add(1, Ordering::Relaxed)
    }
}
