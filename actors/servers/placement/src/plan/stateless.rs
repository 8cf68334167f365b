//! The plan of a stateless server: its replicas are on different nodes, and move for balance.
//!
//! A replica keeps its position in the list of nodes, because the processes of single people and sessions belong to a position.

use troupe_protocol::cluster::Placement;
use troupe_protocol::id::NodeId;

use super::PlanInput;

impl PlanInput<'_> {
    pub(super) fn place_replicas(&self, placement: &mut Placement) {
        self.resize(placement);
        for replica in 0..placement.nodes.len() {
            let node = placement.nodes[replica];
            if !self.membership.is_alive(node) {
                self.replace(placement, replica);
            }
        }
        placement.home = placement.nodes[0];
        // The last first, as a move takes the last replica of a node.
        for replica in (0..placement.nodes.len()).rev() {
            if placement.moving.is_none() && self.membership.is_alive(placement.nodes[replica]) {
                self.improve(placement, replica);
            }
        }
    }

    fn resize(&self, placement: &mut Placement) {
        let replicas = self.needs.replicas;
        if placement.nodes.len() == replicas {
            return;
        }
        let mut nodes = placement.nodes.clone();
        nodes.truncate(replicas);
        while nodes.len() < replicas {
            nodes.push(self.best(&nodes, |_| true).unwrap_or(nodes[0]));
        }
        placement.relocate(nodes, format!("its number of replicas is {replicas}"), self.now);
    }

    /// Gives the replica of a node that is down to a further node, or else to one that has a replica.
    fn replace(&self, placement: &mut Placement, replica: usize) {
        let mut nodes = placement.nodes.clone();
        let from = placement.nodes[replica];
        let alive: Vec<NodeId> = nodes
            .iter()
            .copied()
            .filter(|node| self.membership.is_alive(*node))
            .collect();
        let second = placement
            .second
            .filter(|node| self.is_fit(*node) && !self.is_short_of_memory(*node));
        match second
            .or_else(|| self.best(&alive, |_| true))
            .or(alive.first().copied())
        {
            Some(to) => {
                nodes[replica] = to;
                placement.relocate(nodes, self.why_gone(from), self.now);
            }
            None => placement.stays = self.why_no_node_fits(placement),
        }
    }

    fn improve(&self, placement: &mut Placement, replica: usize) {
        let from = placement.nodes[replica];
        let mut others = placement.nodes.clone();
        others.remove(replica);
        let further = self.best(&others, |node| {
            node != from && !placement.failed.contains_key(&node)
        });
        if let Some(reason) = self.reason_to_leave(from) {
            let fellow = others
                .iter()
                .copied()
                .find(|node| *node != from && self.is_fit(*node));
            if let Some(to) = further {
                self.begin_move(placement, from, to, reason);
            } else if let Some(fellow) = fellow {
                let mut nodes = placement.nodes.clone();
                nodes[replica] = fellow;
                placement.relocate(nodes, reason, self.now);
            } else if !self.is_up(from) {
                placement.stays = self.why_no_node_fits(placement);
            }
            return;
        }
        // An MCP session stays with its own process.
        let may_move = self.needs.is_enabled && (self.needs.is_shared || self.is_idle(from));
        if !may_move {
            return;
        }
        let Some(to) = further.filter(|node| !self.is_short_of_memory(*node)) else {
            return;
        };
        let rank = |node: NodeId| (self.shares_zone(node, &others), self.loads.of(node));
        if others.contains(&from) {
            self.begin_move(
                placement,
                from,
                to,
                "each replica gets a node of its own".to_owned(),
            );
        } else if rank(to) < rank(from) && self.memory_of(to) <= self.memory_of(from) {
            let reason = format!("the servers are spread more evenly with {}", self.name_of(to));
            self.begin_move(placement, from, to, reason);
        }
    }
}
