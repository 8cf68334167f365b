//! Events of the cluster.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use crate::api::Severity;
use crate::cluster::Generation;
use crate::id::NodeId;
use crate::time::Timestamp;

/// Something that happened in the cluster.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ClusterEvent {
    /// ID of the event, ordered by time.
    pub id: String,
    /// Time of the event.
    pub at: Timestamp,
    /// Type of the event.
    pub kind: ClusterEventKind,
    /// Severity of the event.
    pub severity: Severity,
    /// Name of the node or server that the event is about; may be empty.
    pub subject: String,
    /// The event in sentences.
    pub text: String,
    /// What a change added or changed, such as `server/shop`, `virtual/desk`, `limit/few` or `guard/cards`. An access rule
    /// is `access/` and its name, if it has one. Only administrators and auditors get limits, guards and rules.
    pub object: Option<String>,
    /// The report of a failover.
    pub failover: Option<Failover>,
}

/// Type of an event.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema, strum::Display)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum ClusterEventKind {
    /// A node failed, or was ended in a drill.
    Failover,
    /// A node joined, stopped, returned, left, became the leader or has a new warning.
    Node,
    /// A server went offline, began to fail or became slow, or it recovered.
    Server,
    /// An administrator or operator changed something.
    Change,
}

/// What became of the work of a failed node.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Failover {
    /// ID of the node.
    pub node: NodeId,
    /// Number of the node's start that ended in the failure.
    pub generation: Option<Generation>,
    /// Whether an operator ended the node.
    pub is_drill: bool,
    /// Names of the servers that ran on the node; at most 500.
    pub servers: Vec<String>,
    /// Names of the servers that cannot leave the node, and wait for it. They are not among `servers`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub servers_waiting: Vec<String>,
    /// Names of the nodes that run these servers now.
    pub moved_to: Vec<String>,
    /// Time from the failure until the last of these servers had started or failed to start, in milliseconds.
    #[serialize_always]
    pub moved_ms: Option<u32>,
    /// Number of these servers that did not start.
    pub servers_not_started: u32,
    /// Number of interrupted calls that other nodes repeated.
    pub calls_repeated: u32,
    /// Number of interrupted calls that other nodes had received, and that got no response.
    pub calls_lost: u32,
    /// Number of calls that the failed node had received, and whose outcome is unknown. Calls that began in its last
    /// second may be missing.
    pub calls_unknown: Option<u32>,
    /// Number of long calls that came through the failed node and continued on another. No other figure includes them.
    pub long_calls_continued: Option<u32>,
    /// Number of long calls whose outcome is unknown. No other figure includes them.
    pub long_calls_unknown: Option<u32>,
    /// Whether earlier calls may be missing too, because call records are off or another node did not respond.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_uncounted_calls: bool,
    /// Whether the figures are final.
    pub is_complete: bool,
}

/// Filter for events.
#[derive(Debug, Clone, Default, PartialEq, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct ClusterEventQuery {
    /// Only events of this type.
    pub kind: Option<ClusterEventKind>,
    /// Only events about the node or server with this name.
    pub subject: Option<String>,
    /// Only events at or after this time.
    pub since: Option<Timestamp>,
    /// Only events before this time.
    pub until: Option<Timestamp>,
    /// Maximum number of events: 1 to 500. Default: 50.
    pub limit: Option<u32>,
    /// `next_cursor` of the previous page.
    pub cursor: Option<String>,
}

/// A page of events, newest first.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ClusterEventPage {
    /// The events.
    pub items: Vec<ClusterEvent>,
    /// Cursor of the next page; absent on the last page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

impl ClusterEventQuery {
    /// Whether an event matches, apart from `since`, at which a search ends.
    pub fn matches(&self, event: &ClusterEvent) -> bool {
        let is_about = |name: &String| {
            let mut moved = event.failover.iter().flat_map(|failover| &failover.servers);
            event.subject == *name || moved.any(|server| server == name)
        };
        self.kind.is_none_or(|kind| event.kind == kind)
            && self.subject.as_ref().is_none_or(is_about)
            && self.until.is_none_or(|until| event.at < until)
            && self.cursor.as_ref().is_none_or(|cursor| event.id < *cursor)
    }
}
