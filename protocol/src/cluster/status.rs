//! What people see of the cluster.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::format::ClusterFormat;
use super::member::{Epoch, Member, NodeName};
use crate::error::Code;
use crate::id::NodeId;

/// The state of a node's replicated log. Positions count entries from 1.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LogStatus {
    /// Term of the leader.
    pub term: u64,
    /// ID of the leader, if this node knows one.
    pub leader: Option<NodeId>,
    /// Position of the last entry in this node's log.
    pub last: u64,
    /// Position of the last entry that this node has applied.
    pub applied: u64,
    /// Position of the last entry in this node's latest snapshot.
    pub snapshot: u64,
    /// Time since a majority last confirmed the leader, in milliseconds. On followers: time since the leader's last
    /// message.
    pub quorum_age_ms: u64,
    /// Number of voters in the latest configuration of this node's log, which follows the roles of the members with a
    /// short delay. During a change, two groups of voters must each have a majority; the smaller group is counted.
    pub voters: u32,
}

/// The result of the compaction of all nodes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Compactions {
    /// The nodes, in the order of their turns.
    pub nodes: Vec<NodeCompaction>,
}

/// The result of a node's compaction.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NodeCompaction {
    /// Name of the node.
    pub node_name: String,
    /// Size of the database before the compaction.
    pub bytes_before: u64,
    /// Size of the database after the compaction.
    pub bytes_after: u64,
    /// How long writes on the node waited, in milliseconds.
    pub write_pause_ms: u64,
    /// The deleted data that the node could not remove safely yet, and until when it remains, in words.
    pub remaining: Vec<String>,
}

/// State of a connection to another node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum LinkState {
    /// The connection is open.
    Up,
    /// The connection is being established.
    Connecting,
    /// The connection is closed. The node tries to reconnect.
    Down,
}

/// A connection from this node to another node.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct LinkStatus {
    /// ID of the other node.
    pub node: NodeId,
    /// State of the connection.
    pub state: LinkState,
    /// Last round-trip time in microseconds.
    pub round_trip_us: Option<u64>,
    /// Clock of the other node minus the clock of this node, in milliseconds. Accurate to half the round-trip time.
    pub clock_skew_ms: Option<i64>,
    /// Bytes sent since the connection opened.
    pub bytes_out: u64,
    /// Bytes received since the connection opened.
    pub bytes_in: u64,
    /// Bytes that were sent and that the other node has not processed yet.
    pub in_flight_bytes: u64,
    /// The version of the protocol between the two nodes.
    pub wire_version: u16,
    /// Number of times that the connection was opened.
    pub opened: u32,
    /// Reason why the connection last closed.
    pub last_error: Option<String>,
    /// Error code of `last_error`, if one of the two nodes has refused the connection.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_error_code: Option<String>,
}

impl LinkStatus {
    /// Whether the last connection was refused with this code.
    pub fn was_refused_with(&self, code: Code) -> bool {
        self.last_error_code == Some(code.to_string())
    }
}

/// A member, with the connection from this node to it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct MemberStatus {
    /// The member itself.
    #[serde(flatten)]
    pub member: Member,
    /// Whether the member is the node that responds.
    pub is_self: bool,
    /// Whether the member is the leader.
    pub is_leader: bool,
    /// Number of placed actors on the member; absent if the member did not report it.
    pub placed: Option<u32>,
    /// Whether the member is draining and no longer has placed actors or servers.
    #[serde(default)]
    pub is_drained: bool,
    /// Labels of the member.
    #[serde(default)]
    pub labels: Vec<String>,
    /// Zone of the member, if it has one.
    #[serde(default)]
    pub zone: Option<String>,
    /// Names of the servers that have a process or its files on the member.
    #[serde(default)]
    pub servers: Vec<String>,
    /// Connection from the responding node; absent for the responding node itself.
    pub link: Option<LinkStatus>,
}

/// A warning about the cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum ClusterWarning {
    /// No majority of the voters is reachable: writes are refused, and placed actors are stopped.
    NoQuorum,
    /// The replicated log of the node has stopped. Restart the node.
    LogStopped {
        /// Reason why the log stopped.
        reason: String,
    },
    /// The replicated state of this node differs from the leader's and is being replaced. Until then, the node accepts
    /// no entries.
    StateDiffers {
        /// Position of an entry that differs.
        entry: u64,
    },
    /// The replicated state of this node differed from the leader's and was replaced within the last hour. Entries that
    /// only this node had are lost.
    StateReplaced {
        /// Position of an entry that differed.
        entry: u64,
    },
    /// The node cannot reach a majority, although other nodes may have one.
    Isolated,
    /// Fewer voters are up than configured.
    UnderReplicated {
        /// Number of voters that are up.
        voters_up: u32,
        /// Number of voters that should be up.
        voters_wanted: u32,
    },
    /// The clocks of two nodes differ.
    ClockSkew {
        /// ID of the other node.
        node: NodeId,
        /// Difference in milliseconds.
        skew_ms: i64,
    },
    /// Nodes run different versions.
    VersionSkew {
        /// The versions in ascending order.
        versions: Vec<String>,
    },
    /// A node does not respond.
    MemberDown {
        /// ID of the node.
        node: NodeId,
    },
}

/// A member whose release does not support the newest format.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct OutdatedMember {
    /// ID of the member.
    pub node: NodeId,
    /// Name of the member.
    pub name: NodeName,
    /// Version of the member's program.
    pub version: String,
    /// Newest format that the member supports.
    pub format: ClusterFormat,
}

/// The state of the cluster, as seen by one node.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ClusterStatus {
    /// ID of the node that responds.
    pub node_id: NodeId,
    /// Number of changes to the members and their states.
    pub epoch: Epoch,
    /// Whether the node is connected to a majority of the voters. Only then does the node accept writes and run placed
    /// actors.
    pub has_quorum: bool,
    /// State of the node's replicated log.
    pub log: LogStatus,
    /// All members, by name.
    pub members: Vec<MemberStatus>,
    /// Warnings.
    pub warnings: Vec<ClusterWarning>,
    /// Format in which the cluster stores and sends data: the newest format that every member supports.
    #[serde(default)]
    pub format: ClusterFormat,
    /// Newest format that the responding node supports.
    #[serde(default)]
    pub format_newest: ClusterFormat,
    /// Members to upgrade before the cluster switches to the newest format.
    #[serde(default)]
    pub outdated_members: Vec<OutdatedMember>,
}
