//! Where a server that is a process runs, as people see and change it.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::id::NodeId;
use crate::time::Timestamp;

/// The nodes of a server that is a process, and the state of its files.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ServerPlacement {
    /// Names of the nodes that run the server's first process, or its replicas.
    pub nodes: Vec<String>,
    /// Number of people whose home folders each node has, by the node's name. Their processes run there.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub people: BTreeMap<String, u32>,
    /// Why the server is on these nodes.
    pub reason: String,
    /// Name of the node to which the server returns; absent for a stateless server.
    pub home: Option<String>,
    /// Name of the node that has the server's packages and a copy of its private home folder, and takes over first.
    pub second: Option<String>,
    /// Time of the latest copy of the whole private home folder. The copy is renewed only when the folder changes. The second node also
    /// has the changes of all calls that were answered since, unless `is_copy_behind` is true.
    pub copied_at: Option<Timestamp>,
    /// Whether a private home folder may have answered changes that no other node has. It then waits for its node after a failure.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_copy_behind: bool,
    /// Time of the last copy that was made between calls, after a failover from a copy that was made during a call. For seven days,
    /// `troupe server revert-files` brings it back. Absent otherwise.
    pub revertible_to: Option<Timestamp>,
    /// Why the server's files bind it to its node; absent if they do not.
    pub bound_by: Option<String>,
    /// Name of the node to which the server is moving.
    pub moving_to: Option<String>,
    /// What happens to the server when its node fails, as a sentence.
    pub on_failure: Option<String>,
}

/// The data file or folder that a server's settings name by a path. It binds the server to its node.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DataPath {
    /// What names the path, such as `argument --db-path`; `null` while a secret that may name one is not set.
    pub named_by: Option<String>,
    /// ID of the node at which the path was given; `null` once other settings have chosen the server's node.
    pub node: Option<NodeId>,
    /// Whether the path binds the server although it has a sandbox. False for a path in the private home folder.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub binds_in_sandbox: bool,
}

impl DataPath {
    /// What names the working folder of a command. Unlike other paths, it says nothing about who can share a process.
    pub const WORKING_FOLDER: &str = "option --cwd";
}

/// Request to make another node the home of a server, and to move its first process there. The shares of its people that wait
/// for a node move too; if only they wait, the first process stays.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ServerMove {
    /// Name or ID of the node.
    pub node: String,
    /// Whether to move the server although some of its files stay behind. The server then answers without them.
    #[serde(default)]
    pub leave_files: bool,
}
