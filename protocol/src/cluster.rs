//! The cluster: members, epochs, addresses, and what its nodes tell each other and people about it.
//!
//! - [`member`]: nodes as the log knows them, and the membership at an epoch
//! - [`address`]: where placed actors belong (rendezvous hashing)
//! - [`placement`]: the nodes of server processes, and the labels of nodes
//! - [`unit`](mod@unit): what a placement places: a server's first process, or a share of its people
//! - [`rebalance`]: the request to spread the servers over the nodes, and its result
//! - [`format`]: what the members of a cluster can all read
//! - [`frame`]: what two nodes say over a link, as bytes
//! - [`varint`]: integers of as many bytes as they need
//! - [`status`]: what people see of the cluster

pub mod address;
pub mod format;
pub mod frame;
pub mod member;
pub mod placement;
pub mod rebalance;
pub mod status;
pub mod unit;
pub mod varint;

pub use address::{Address, EntityKind, rendezvous_weight};
pub use format::ClusterFormat;
pub use member::{
    Epoch, Generation, Member, MemberState, Membership, NodeName, PinnedProcesses, Role, is_local_only,
};
pub use placement::{
    LABEL_BYTES_MAX, NODE_LABELS_MAX, NodeLabels, Placement, PlacementChange, Placements, PlannedMove,
};
pub use rebalance::{
    FailedMove, NodeServerCount, RebalanceMove, RebalanceReport, RebalanceRequest, StayCause, StayingServer,
};
pub use status::{
    ClusterStatus, ClusterWarning, Compactions, LinkState, LinkStatus, LogStatus, MemberStatus,
    NodeCompaction, OutdatedMember,
};
pub use unit::{PlacementUnit, Share, server_in};
