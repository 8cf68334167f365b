//! Where the processes of servers run, and the labels by which servers choose nodes. Both are part of the membership,
//! so that a process changes hands under the same rules as any placed actor.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::id::NodeId;
use crate::time::Timestamp;

/// Maximum number of labels of one node.
pub const NODE_LABELS_MAX: usize = 32;
/// Maximum length of a label or zone in bytes.
pub const LABEL_BYTES_MAX: usize = 63;

/// What an operator says about a node.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct NodeLabels {
    /// Labels of the node. A server can require one.
    pub labels: BTreeSet<String>,
    /// Zone of the node. Voters and copies of files are spread over zones.
    pub zone: Option<String>,
}

/// The placements by the [keys](super::PlacementUnit::key) of their units. Shared, because each epoch has a copy.
pub type Placements = Arc<BTreeMap<String, Arc<Placement>>>;

/// The nodes of a server that is a process, or of a share of its people.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Placement {
    /// Tells the server from an earlier one of the same name.
    pub registered_at: Timestamp,
    /// The epoch of the last change. A change names the revision on which it was decided.
    pub revision: u64,
    /// The node of each replica. With too few nodes, one appears several times and still runs one process.
    pub nodes: Vec<NodeId>,
    /// When the nodes last changed.
    pub since: Timestamp,
    /// Why the server is on these nodes.
    pub reason: String,
    /// The node to which the server returns.
    pub home: NodeId,
    /// The node that keeps a copy of the server's files, has its packages, and takes over first.
    pub second: Option<NodeId>,
    /// The planned move that is under way.
    pub moving: Option<PlannedMove>,
    /// Nodes to which a move has failed, and when.
    pub failed: BTreeMap<NodeId, Timestamp>,
    /// Why the server cannot leave a node that drains or is down.
    pub stays: Option<String>,
    /// The node at which an administrator has allowed a start without the files of the former node.
    pub forced_to: Option<NodeId>,
    /// Whether the processes of single people and sessions are spread over all members. Only for a server of format 3
    /// that awaits its migration.
    pub spreads_people: bool,
}

/// A move that the target carries out: it prepares, takes over, and gives the server back if it cannot start it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlannedMove {
    /// The node that the server leaves.
    pub from: NodeId,
    /// The target.
    pub to: NodeId,
    /// Whether the target starts its process while the former one still runs.
    pub starts_first: bool,
    /// Whether the move fails if the server does not start. A server that ran nowhere must not block a drain.
    pub must_start: bool,
    /// Whether the target becomes the server's home.
    pub sets_home: bool,
    /// The placement's reason after the move.
    pub reason: String,
}

impl Placement {
    /// The first placement of a server, at home on the first of these nodes.
    ///
    /// # Panics
    /// Without a node.
    pub fn new(registered_at: Timestamp, nodes: Vec<NodeId>, reason: String, now: Timestamp) -> Self {
        Self {
            registered_at,
            revision: 0,
            home: nodes[0],
            nodes,
            since: now,
            reason,
            second: None,
            moving: None,
            failed: BTreeMap::new(),
            stays: None,
            forced_to: None,
            spreads_people: false,
        }
    }

    /// Gives the server to these nodes.
    pub fn relocate(&mut self, nodes: Vec<NodeId>, reason: String, now: Timestamp) {
        self.forced_to = self.forced_to.filter(|node| nodes.contains(node));
        self.second = self.second.filter(|node| !nodes.contains(node));
        self.nodes = nodes;
        self.reason = reason;
        self.since = now;
        self.stays = None;
    }

    /// Whether this node may run a process of the server.
    pub fn runs_on(&self, node: NodeId) -> bool {
        let starts_here = |moving: &PlannedMove| moving.starts_first && moving.to == node;
        self.nodes.contains(&node) || self.moving.as_ref().is_some_and(starts_here)
    }

    /// The nodes of the replicas, each once.
    pub fn distinct_nodes(&self) -> Vec<NodeId> {
        let mut distinct = Vec::new();
        for node in &self.nodes {
            if !distinct.contains(node) {
                distinct.push(*node);
            }
        }
        distinct
    }

    /// Whether the server has yet to leave this node, and will.
    pub fn is_leaving(&self, node: NodeId) -> bool {
        match &self.moving {
            Some(moving) => moving.from == node || moving.to == node || self.nodes.contains(&node),
            None => self.nodes.contains(&node) && self.stays.is_none(),
        }
    }
}

/// A change of one placement. It has no effect unless the placement still has the revision on which it was decided.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlacementChange {
    /// The key of the placement.
    pub server: String,
    /// 0 if the server had no placement.
    pub decided_on: u64,
    /// `None` removes the placement.
    pub placement: Option<Placement>,
}
