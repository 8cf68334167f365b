//! The current state of all nodes.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::api::Warning;
use crate::cluster::MemberState;
use crate::health::HealthStatus;
use crate::id::NodeId;
use crate::observe::ActorReport;
use crate::time::Timestamp;

/// The nodes, the servers and the warnings of the whole cluster.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Overview {
    /// The members, by name.
    pub nodes: Vec<NodeOverview>,
    /// The enabled servers, by name.
    pub servers: Vec<ServerPlace>,
    /// The warnings of all nodes, most harmful first; at most 100.
    pub warnings: Vec<Attention>,
}

/// A member of the cluster.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct NodeOverview {
    /// ID of the node.
    pub id: NodeId,
    /// Name of the node.
    pub name: String,
    /// State of the node.
    pub state: MemberState,
    /// Whether the node is draining, and has handed over all its work.
    #[serde(default)]
    pub is_drained: bool,
    /// Whether the node is the leader.
    pub is_leader: bool,
    /// Whether the node is the one that responds.
    pub is_self: bool,
    /// Address of the node's web UI, unless the node accepts only clients on another machine's loopback address.
    pub url: Option<String>,
    /// What the node reports of itself, if it responded.
    pub figures: Option<NodeFigures>,
}

/// The resources and the work of a node. Processor time and memory leave out the processes of servers.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct NodeFigures {
    /// Time since the start, in milliseconds.
    pub uptime_ms: u64,
    /// Processor time since the start, in seconds.
    pub cpu_seconds: Option<f64>,
    /// Resident memory.
    pub memory_bytes: Option<u64>,
    /// Free space on the disk of the data folder.
    pub disk_free_bytes: Option<u64>,
    /// Number of MCP sessions.
    pub sessions: u32,
    /// Number of active conversations.
    pub conversations: u32,
    /// Number of actors.
    pub actors: u32,
    /// Time of the last scheduled backup that the node wrote.
    pub last_backup_at: Option<Timestamp>,
}

/// Where a server runs.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ServerPlace {
    /// Name of the server.
    pub name: String,
    /// Result of the server's health checks.
    pub status: HealthStatus,
    /// Whether the server has the warning `calls_failing` or `server_crashing` with the severity `error`.
    #[serde(default)]
    pub is_failing: bool,
    /// The node that runs the server's process; none if several nodes connect to the server.
    pub node: Option<NodeId>,
}

/// A warning with what it is about.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Attention {
    /// The warning.
    #[serde(flatten)]
    pub warning: Warning,
    /// The node, unless the warning applies to the whole cluster.
    pub node: Option<NodeId>,
    /// The failing or slow tool, if the warning is about one tool.
    pub tool: Option<String>,
    /// Median duration of the slow tool, in milliseconds.
    pub duration_ms: Option<u32>,
    /// The client that made most of the failed calls.
    pub client: Option<String>,
    /// ID of a warning about calls or a sync, with which a person can dismiss it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
    /// At most five of the refused clients, the most refused first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub clients: Vec<String>,
    /// Error code of most of the calls.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<String>,
    /// Time of the first call that led to the warning.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub since: Option<Timestamp>,
}

impl From<Warning> for Attention {
    fn from(warning: Warning) -> Self {
        Self {
            warning,
            node: None,
            tool: None,
            duration_ms: None,
            client: None,
            id: None,
            clients: Vec::new(),
            cause: None,
            since: None,
        }
    }
}

/// Totals of all actors, and a few of them. The size does not depend on the number of actors.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ActorSummary {
    /// The running actors that match, by node and kind: the work for callers first, then the most numerous.
    pub kinds: Vec<ActorKindTotals>,
    /// At most 50 of the actors that match: those of troubled servers, other problems, the work for callers, the busiest.
    /// With `parent`, these are in the order of the tree.
    pub actors: Vec<ActorReport>,
    /// Number of actors that match, including stopped ones.
    pub matching: u32,
    /// Nodes that did not respond. Their actors are missing.
    pub unanswered: Vec<NodeId>,
}

/// The actors of one kind on one node.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ActorKindTotals {
    /// ID of the node.
    pub node: NodeId,
    /// Type of the actors, such as `conversation`.
    pub kind: String,
    /// Number of actors.
    pub actors: u32,
    /// Messages and calls per second.
    pub per_second: f64,
    /// Number of waiting messages.
    pub waiting: u32,
    /// Number of restarts.
    pub restarts: u32,
}
