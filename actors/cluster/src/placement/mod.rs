//! Placement: tells the hosts of placed actors when the addresses change that this node may act for.

mod actor;

pub use crate::host::PlacedCounts;
pub use crate::view::{ActorLocation, NoOwnerReason};
pub(crate) use actor::child;
