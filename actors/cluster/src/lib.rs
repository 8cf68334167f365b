//! The cluster: identical nodes that form one system.
//!
//! One node alone is a cluster of one and works the same way, without a network.
//!
//! # Layout
//! - `handle`: [`ClusterHandle`], what the rest of the node uses; `status`: what people see; `operate`: what they do
//! - `family`: [`start`] puts the parts together; `entrance`: this node is and stays a member; `admission`: newcomers
//! - `addresses`: how members with new addresses are found, and how a node learns that its own is gone
//! - `context`: what the parts share on this node
//! - [`formation`]: nodes that find or create their cluster without a join string; `reception`: how members let them in
//! - [`identity`]: who a node is: its certificate, the cluster's authority and key, how a node joins
//! - [`link`]: how nodes talk: one session to every other node, asks, tells and streams with deadlines
//! - [`log`]: what all nodes agree on: records and the membership, in one order
//! - [`dispatcher`]: a question finds the placed actor it is for, on whatever node; `host`: what answers there
//! - `rpc`: the methods that a node serves to other nodes
//! - `view`: which addresses this node may act for; [`placement`]: tells the hosts when that changes
//! - [`lease`]: who may act at all, and when a former owner surely does no more; `lease_clock`: until when this node may
//! - `propagation`: a change is answered once all nodes show it; `request_notes`: what the request has done;
//!   `registered_views`: what a node refreshes before it confirms
//! - `trust`: how long a node without a majority trusts its keys and rules
//! - [`pieces`]: texts that are too long for one message
//! - [`shared_status`]: what each node lets all others know
//! - [`membership`]: who is silent, who is back; `connectivity`: which end of a cut link steps aside
//! - `timing`: [`Timing`], how all timeouts follow from the tolerated stall
//! - `error`: why the cluster could not do what it was asked
//!
//! # Who may act for an address
//! Owners follow from the membership at an epoch (a server's placement, or rendezvous hashing). A node acts only while it
//! holds a lease, and only for what it owned at every epoch from the last *cleared* one on: an epoch is cleared once every node that may hold a
//! lease has given up what it does not own at that epoch. So an address changes hands without ever having two.

mod addresses;
mod admission;
mod connectivity;
mod context;
pub mod dispatcher;
mod entrance;
mod error;
mod family;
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
pub mod pieces;
#[cfg(any(test, feature = "testkit"))]
pub mod pinned;
pub mod placement;
pub mod propagation;
mod reception;
mod registered_views;
mod request_notes;
pub mod retry_budget;
mod rpc;
pub mod shared_status;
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
pub use family::{ClusterDependencies, ClusterSettings, ClusterStartError, StartedCluster, start};
pub use handle::ClusterHandle;
pub use host::{EntityContext, EntityHost, EntityRequest, PartialSender};
pub use link::ServiceError;
pub use registered_views::RefreshView;
pub use rpc::{FINISH_REQUESTS, Rpc};
pub use timing::Timing;
pub use view::{ActorLocation, NoOwnerReason};

use troupe_store::{Store, StoreError};

/// Opens the trees of this family, for the list of all trees.
pub fn open_trees(store: &Store) -> Result<(), StoreError> {
    admission::invitations(store);
    log::open_trees(store);
    trust::tree(store)?;
    family::entry(store).map(drop)
}
