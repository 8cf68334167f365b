//! Placement: notifies the hosts of placed actors when the addresses change whose actors this node may run.
//!
//! Each replica of a server is a placed actor of its own. The only member of a cluster keeps its lease through a stall, because no other
//! node can take over.

mod actor;

pub use crate::host::PlacedCounts;
pub use crate::view::{ActorLocation, NoOwnerReason};
pub(crate) use actor::child;
