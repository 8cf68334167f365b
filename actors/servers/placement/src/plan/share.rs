//! The plan of a share of a server's people. It fails over and leaves a node as a server does, but has no home node: while none of its
//! people has a process, a move loses nothing, so it goes wherever the fewest people are.

use std::collections::BTreeMap;

use troupe_protocol::cluster::{Address, EntityKind, Placement};
use troupe_protocol::id::NodeId;
use troupe_protocol::server::ServerName;

use super::{NodeLoads, PlanInput};
use crate::needs::ServerRequirements;

const WITH_FIRST_PROCESS: &str = "its people use files of the node that runs the server's first process";

/// The number of people on each node, after the moves that are under way.
#[derive(Debug, Default)]
pub(crate) struct PeopleLoads {
    by_server: BTreeMap<ServerName, NodeLoads>,
    of_all_servers: NodeLoads,
}

impl PeopleLoads {
    pub fn add(&mut self, share: &ServerRequirements, placement: &Placement) {
        let of_server = self.by_server.entry(share.name.server.clone()).or_default();
        of_server.add_weight(placement, share.weight());
        self.of_all_servers.add_weight(placement, share.weight());
    }

    pub fn remove(&mut self, share: &ServerRequirements, placement: &Placement) {
        let of_server = self.by_server.entry(share.name.server.clone()).or_default();
        of_server.remove_weight(placement, share.weight());
        self.of_all_servers.remove_weight(placement, share.weight());
    }

    /// Those of one server come first, so that each server is spread by itself.
    pub fn of(&self, server: &ServerName, node: NodeId) -> (usize, usize) {
        let of_server = self.by_server.get(server).map_or(0, |loads| loads.of(node));
        (of_server, self.of_all_servers.of(node))
    }
}

impl PlanInput<'_> {
    pub(super) fn first_node_of_share(&self) -> Option<(NodeId, &'static str)> {
        if self.needs.uses_common_files {
            return Some((self.needs.first_node?, WITH_FIRST_PROCESS));
        }
        if let Some(node) = self.best(&[], |_| true) {
            return Some((node, "that node had the fewest people of those that can run it"));
        }
        // Its start fails there, and says why.
        let node = self.needs.first_node?;
        self.have_all_answered().then_some((node, "no node could run it"))
    }

    pub(super) fn place_share(&self, placement: &mut Placement) {
        let node = placement.nodes[0];
        placement.home = node;
        if self.needs.uses_common_files {
            self.follow_first_process(placement);
        } else {
            self.place_single(placement);
            if placement.stays.is_some()
                && let Some(reason) = self.needs.binding().and_then(|files| files.of_person())
            {
                placement.stays = Some(reason.to_owned());
            }
            let may_leave = self.needs.is_enabled && self.is_idle(node) && self.needs.binding().is_none();
            if may_leave
                && placement.moving.is_none()
                && placement.nodes == [node]
                && let Some(to) = self.emptier_node(placement)
            {
                let reason = format!("the people are spread more evenly with {}", self.name_of(to));
                self.begin_move(placement, node, to, reason);
            }
        }
        placement.home = placement.nodes[0];
    }

    fn follow_first_process(&self, placement: &mut Placement) {
        let node = placement.nodes[0];
        let Some(first) = self.membership.placements.get(self.needs.name.server.as_str()) else {
            return;
        };
        let to = first.nodes[0];
        if to == node || !self.membership.is_alive(to) {
            placement.stays = if self.is_up(node) {
                None
            } else {
                first.stays.clone()
            };
        } else if self.membership.is_alive(node) {
            if placement.failed.contains_key(&to) {
                placement.stays = Some(format!("its move to {} has failed", self.name_of(to)));
            } else if first.moving.is_none() {
                self.begin_move(placement, node, to, WITH_FIRST_PROCESS.to_owned());
            }
        } else if let Some(reason) = self.needs.home_out_of_reach(self.membership) {
            placement.stays = Some(reason.to_owned());
        } else {
            placement.relocate(vec![to], self.why_gone(node), self.now);
        }
    }

    /// A node with fewer people than the share's own has beside it. Each such move brings the numbers closer, so they end.
    pub(crate) fn emptier_node(&self, placement: &Placement) -> Option<NodeId> {
        let from = placement.nodes[0];
        let load = |node| self.people.of(&self.needs.name.server, node);
        self.best(&[], |to| {
            self.long_up.contains(&to)
                && load(to) < load(from)
                && !placement.failed.contains_key(&to)
                && !self.is_short_of_memory(to)
                && self.memory_of(to) <= self.memory_of(from)
        })
    }

    /// What decides between nodes with equal room.
    pub(super) fn load_of(&self, node: NodeId) -> (usize, usize, usize) {
        let unit = &self.needs.name;
        if unit.share.is_none() {
            return (self.loads.of(node), 0, 0);
        }
        let (of_server, of_all) = self.people.of(&unit.server, node);
        let turn = Address::new(EntityKind::Upstream, unit.key()).turn_of(node, self.membership);
        // That node has the packages already.
        let order = if self.needs.first_node == Some(node) {
            0
        } else {
            turn + 1
        };
        (of_server, of_all, order)
    }
}
