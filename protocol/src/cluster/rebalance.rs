//! Spreading the servers evenly over the nodes.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::Share;
use crate::server::ServerName;

/// Request to spread the servers with a command evenly over the nodes that are up.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RebalanceRequest {
    /// Whether only to plan the moves.
    pub dry_run: bool,
    /// Whether servers that callers have lately used may move, too. Their processes lose what they keep in memory.
    pub include_used: bool,
    /// Number of moves after which the response arrives, so that a client can show progress. Default: no limit.
    pub moves_max: Option<u32>,
}

/// The moves of a rebalance, and its result.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RebalanceReport {
    /// The moves that were made, in order.
    pub moved: Vec<RebalanceMove>,
    /// The moves that have failed. Such a server is on its former node.
    pub failed: Vec<FailedMove>,
    /// The moves that remain after a dry run, or after `moves_max`.
    pub planned: Vec<RebalanceMove>,
    /// The servers that cannot leave a node with too many servers.
    pub staying: Vec<StayingServer>,
    /// The nodes that are up, with their numbers of servers after the planned moves.
    pub nodes: Vec<NodeServerCount>,
}

impl RebalanceReport {
    /// Takes the staying servers of a later plan. That plan omits a node once it has few enough servers, although files still keep
    /// some of them.
    pub fn update_staying(&mut self, later: Vec<StayingServer>) {
        let is_listed =
            |earlier: &StayingServer| later.iter().any(|staying| staying.server == earlier.server);
        self.staying
            .retain(|earlier| earlier.cause.is_about_files() && !is_listed(earlier));
        self.staying.extend(later);
        let has_moved = |staying: &StayingServer| {
            self.moved
                .iter()
                .any(|moved| moved.server == staying.server && moved.share.is_none())
        };
        self.staying.retain(|staying| !has_moved(staying));
        self.staying.sort_by(|one, other| one.server.cmp(&other.server));
    }
}

/// The move of one server, or of a share of its people.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RebalanceMove {
    /// Name of the server.
    pub server: ServerName,
    /// The share of the server's people that moves; absent for its first process.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub share: Option<Share>,
    /// Name of the node that it leaves.
    pub from: String,
    /// Name of its next node.
    pub to: String,
}

/// A move that has failed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct FailedMove {
    /// The move.
    #[serde(flatten)]
    pub attempt: RebalanceMove,
    /// Why it has failed.
    pub error: String,
}

/// A server that a rebalance does not move.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct StayingServer {
    /// Name of the server.
    pub server: ServerName,
    /// Name of its node.
    pub node: String,
    /// What keeps it there.
    pub cause: StayCause,
    /// The cause, in words.
    pub reason: String,
}

/// What keeps a server on its node during a rebalance.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum StayCause {
    /// It has files that Troupe cannot carry, or names a data path.
    LocalFiles,
    /// Troupe cannot see whether it writes files.
    UnseenWrites,
    /// Callers have lately used it; see `include_used`.
    Used,
    /// A slow call is running, and other calls would have to wait for its end.
    SlowCall,
    /// It is stateless, so the cluster moves it by itself.
    Stateless,
    /// It is moving already, or a move has failed within the last ten minutes.
    EarlierMove,
    /// No other node can run it, or matches its `on`.
    NoOtherNode,
    /// A cause of a later release.
    #[serde(other)]
    Other,
}

impl StayCause {
    /// Whether it comes from the server's files, and so lasts.
    pub fn is_about_files(self) -> bool {
        matches!(self, Self::LocalFiles | Self::UnseenWrites)
    }
}

/// The number of servers on a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NodeServerCount {
    /// Name of the node.
    pub node: String,
    /// Number of enabled servers with a command.
    pub servers: u32,
}
