//! The lines of a node's own log, as the API returns them.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::time::Timestamp;

/// Severity of a line of the node's log.
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    ToSchema,
    strum::Display,
    strum::EnumString,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum NodeLogLevel {
    /// Normal operation.
    Info,
    /// A problem that the node works around.
    Warn,
    /// A problem that needs an operator.
    Error,
}

/// A line of the node's log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NodeLogLine {
    /// Time of the event.
    pub at: Timestamp,
    /// Severity of the event.
    pub level: NodeLogLevel,
    /// Module that wrote the line.
    pub target: String,
    /// What happened.
    pub message: String,
    /// Values that belong to the message, such as `server`.
    pub fields: BTreeMap<String, String>,
}

/// Lines of the node's log.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct NodeLog {
    /// The lines, oldest first.
    pub items: Vec<NodeLogLine>,
    /// Value of `after` that returns only later lines.
    pub cursor: u64,
    /// Whether the node has already dropped lines after the requested cursor.
    pub has_gap: bool,
}
