//! The subscriptions that clients want at one server. Pure.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use troupe_protocol::id::NodeId;

use super::RESOURCES_MAX;

#[derive(Debug, Default)]
pub(in crate::upstream) struct WantedResources {
    /// Those of this node's clients, with their number.
    pub here: BTreeMap<String, usize>,
    /// Those of nodes that do not run the server, if this node does.
    pub of_nodes: HashMap<NodeId, BTreeSet<String>>,
}

impl WantedResources {
    /// Adds a subscriber; false if there are too many subscriptions.
    pub fn add(&mut self, uri: &str) -> bool {
        if self.here.len() >= RESOURCES_MAX && !self.here.contains_key(uri) {
            return false;
        }
        *self.here.entry(uri.to_owned()).or_default() += 1;
        true
    }

    /// Removes a subscriber; true if it was the last.
    pub fn release(&mut self, uri: &str) -> bool {
        let Some(count) = self.here.get_mut(uri) else {
            return false;
        };
        *count -= 1;
        let was_last = *count == 0;
        if was_last {
            self.here.remove(uri);
        }
        was_last
    }

    /// Replaces the subscriptions of a node.
    pub fn set_of_node(&mut self, node: NodeId, uris: BTreeSet<String>) {
        if uris.is_empty() {
            self.of_nodes.remove(&node);
        } else {
            self.of_nodes.insert(node, uris);
        }
    }

    pub fn of_this_node(&self) -> BTreeSet<String> {
        self.here.keys().cloned().collect()
    }

    pub fn of_all(&self) -> BTreeSet<String> {
        let of_nodes = self.of_nodes.values().flatten().cloned();
        self.here.keys().cloned().chain(of_nodes).collect()
    }
}
