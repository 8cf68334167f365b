//! The cluster: identical nodes that form one system.
//!
//! One node alone is a cluster of one and works the same way, without a network.
//!
//! # Layout
//! - `handle`: [`ClusterHandle`], the interface for the rest of the node; `status`: reports for operators;
//!   `operate`: their commands
//! - `startup`: [`start`] creates the components; `entrance`: keeps this node a member; `admission`: admits
//!   new nodes
//! - `addresses`: how members with new addresses are found, and how a node learns that its own is gone
//! - `context`: the state that the components share on this node
//! - [`formation`]: nodes that find or create their cluster without a join string; `reception`: how members
//!   admit them
//! - [`identity`]: a node's certificate, the cluster's authority and key, how a node joins
//! - [`link`]: one session to every other node, for requests, one-way messages and streams with deadlines
//! - [`log`]: the Raft log, which replicates records and the membership in one order
//! - [`dispatcher`]: routes a request to its placed actor, on any node; `host`: runs the actor there
//! - `rpc`: the methods that a node serves to other nodes
//! - `view`: the addresses whose actors this node may run; [`placement`]: notifies the hosts when they change
//! - [`lease`]: which nodes may run placed actors, and when a former owner has certainly stopped;
//!   `lease_clock`: the expiry of this node's lease
//! - `propagation`: a change is answered once all nodes have applied it; `request_notes`: what the request
//!   has done; `registered_views`: the views that a node refreshes before it confirms
//! - `trust`: how long a node without a majority trusts its keys and rules
//! - [`pieces`]: texts that are too long for one message
//! - [`shared_status`]: status that each node shares with all others
//! - [`membership`]: failure detection; `connectivity`: which end of a cut link steps aside
//! - `timing`: [`Timing`], how all timeouts derive from the stall tolerance
//! - `error`: why a request to the cluster failed
//!
//! # Which node runs a placed actor
//! The owner of an address follows from the membership at an epoch (a server's placement, or rendezvous
//! hashing). A node runs placed actors only while it holds a lease, and only those that it owned at every
//! epoch from the last *cleared* one on. An epoch is cleared once every node that may hold a lease has
//! stopped the actors that it does not own at that epoch. So an actor moves without ever running on two
//! nodes.

mod addresses;
mod admission;
mod connectivity;
mod context;
pub mod dispatcher;
mod entrance;
mod error;
pub mod formation;
mod handle;
mod host;
pub mod identity;
pub mod lease;
mod lease_clock;
pub mod link;
pub mod log;
pub mod membership;
mod operate;
pub mod owner_wait;
pub mod pieces;
#[cfg(any(test, feature = "testkit"))]
pub mod pinned;
pub mod placement;
pub mod propagation;
mod reception;
mod registered_views;
mod request_notes;
mod rpc;
pub mod shared_status;
mod startup;
mod status;
#[cfg(any(test, feature = "testkit"))]
pub mod testkit;
#[cfg(test)]
mod tests;
mod timing;
mod trust;
mod view;

pub use admission::IssuedInvitation;
pub use context::{BeforeRemoval, CutLink};
pub use dispatcher::{EntityStream, StreamItem};
pub use error::ClusterError;
pub use handle::ClusterHandle;
pub use host::{EntityContext, EntityHost, EntityRequest, NewWork, PartialSender};
pub use link::ServiceError;
pub use registered_views::RefreshView;
pub use rpc::{FINISH_REQUESTS, Rpc};
pub use startup::{ClusterDependencies, ClusterSettings, ClusterStartError, StartedCluster, start};
pub use timing::Timing;
pub use view::{ActorLocation, NoOwnerReason};

use troupe_store::{Store, StoreError};

/// Opens the trees of this crate, for the list of all trees.
pub fn open_trees(store: &Store) -> Result<(), StoreError> {
    admission::invitations(store);
    log::open_trees(store);
    trust::tree(store)?;
    startup::entry(store).map(drop)
}
