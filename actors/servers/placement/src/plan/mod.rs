//! Where a server belongs. Pure.
//!
//! A plan takes one step. The server of a node that is down is given to another node at once. Any other change of nodes is a
//! [`PlannedMove`], which its target carries out; the plan waits for its end.
//!
//! Memory decides where a server goes, but never that it moves. Its own memory moves with it, and would drive it on again.
//!
//! # Layout
//! - here: the first placement, the second node, and how nodes are chosen
//! - `single`: a server with state, which has one process; `stateless`: replicas, and their balance; `share`: people, and theirs

mod share;
mod single;
mod stateless;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use troupe_protocol::cluster::{Address, EntityKind, MemberState, Membership, Placement, PlannedMove};
use troupe_protocol::id::NodeId;
use troupe_protocol::time::Timestamp;

use crate::memory::MemoryPressure;
use crate::needs::ServerRequirements;
pub(crate) use share::PeopleLoads;

/// How long no planned move goes to a node at which one has failed.
pub(crate) const FAILURE_COUNTS_MS: i64 = 10 * 60 * 1_000;

/// What a node says about a server.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct NodeReport {
    pub cannot_run: Option<String>,
    pub is_started: bool,
    /// For a share: whether none of its people has a process.
    pub is_idle: bool,
    pub has_home_folder: bool,
    /// Of the whole node.
    pub memory: MemoryPressure,
}

/// The number of enabled servers on each node, after the moves that are under way.
#[derive(Debug, Default)]
pub(crate) struct NodeLoads(BTreeMap<NodeId, usize>);

impl NodeLoads {
    pub fn add(&mut self, placement: &Placement) {
        self.add_weight(placement, 1);
    }

    pub fn remove(&mut self, placement: &Placement) {
        self.remove_weight(placement, 1);
    }

    fn add_weight(&mut self, placement: &Placement, weight: usize) {
        for node in future_nodes(placement) {
            *self.0.entry(node).or_default() += weight;
        }
    }

    fn remove_weight(&mut self, placement: &Placement, weight: usize) {
        for node in future_nodes(placement) {
            self.0
                .entry(node)
                .and_modify(|load| *load = load.saturating_sub(weight));
        }
    }

    pub fn of(&self, node: NodeId) -> usize {
        self.0.get(&node).copied().unwrap_or(0)
    }
}

fn future_nodes(placement: &Placement) -> BTreeSet<NodeId> {
    match &placement.moving {
        Some(moving) => nodes_after(placement, moving).into_iter().collect(),
        None => placement.nodes.iter().copied().collect(),
    }
}

/// The nodes after a move. Of several replicas on one node, the last one moves.
pub(crate) fn nodes_after(placement: &Placement, moving: &PlannedMove) -> Vec<NodeId> {
    let mut nodes = placement.nodes.clone();
    if let Some(replica) = nodes.iter().rposition(|node| *node == moving.from) {
        nodes[replica] = moving.to;
    }
    nodes
}

/// Ends a move that has failed: the server is where it was.
pub(crate) fn give_up(placement: &mut Placement, reason: String, now: Timestamp) {
    let Some(moving) = placement.moving.take() else {
        return;
    };
    placement.failed.insert(moving.to, now);
    placement.forced_to = None;
    if placement.nodes.contains(&moving.to) {
        placement.relocate(vec![moving.from], reason, now);
    } else {
        placement.reason = reason;
    }
}

/// What is known for the plan of one unit.
pub(crate) struct PlanInput<'a> {
    pub needs: &'a ServerRequirements,
    pub membership: &'a Membership,
    /// Of the nodes that have answered.
    pub reports: &'a BTreeMap<NodeId, NodeReport>,
    /// Without this server.
    pub loads: &'a NodeLoads,
    /// Without this share.
    pub people: &'a PeopleLoads,
    /// The nodes that have been up for long enough that their servers return.
    pub long_up: &'a BTreeSet<NodeId>,
    pub now: Timestamp,
}

impl PlanInput<'_> {
    /// The next placement; `None` while the server can have none.
    pub fn next(&self, current: Option<&Placement>) -> Option<Placement> {
        let mut placement = match current {
            Some(current) => current.clone(),
            None => self.first()?,
        };
        if let Some(moving) = placement.moving.clone() {
            self.watch_move(&mut placement, &moving);
            if placement.moving.is_some() {
                return Some(placement);
            }
        }
        let now_ms = self.now.unix_ms();
        placement
            .failed
            .retain(|_, at| now_ms - at.unix_ms() < FAILURE_COUNTS_MS);
        placement.spreads_people = self.needs.spreads_people();
        placement.stays = None;
        if self.needs.is_stateless {
            self.place_replicas(&mut placement);
        } else if self.needs.is_share() {
            self.place_share(&mut placement);
        } else {
            self.place_single(&mut placement);
        }
        placement.second = self.second(&placement);
        Some(placement)
    }

    fn first(&self) -> Option<Placement> {
        if let Some((_, former)) = self.needs.former_placement(self.membership) {
            return Some(former.clone());
        }
        let (node, reason) = self.first_node()?;
        let placement = Placement::new(self.needs.registered_at, vec![node], reason.to_owned(), self.now);
        Some(placement)
    }

    fn first_node(&self) -> Option<(NodeId, &'static str)> {
        let needs = self.needs;
        let membership = self.membership;
        if let Some(node) = needs.bound_to()
            && !needs.uses_common_files
        {
            return Some((node, "its files are there"));
        }
        if let Some(files) = needs.files.as_ref()
            && needs.is_carried()
        {
            let cannot_leave = needs.home_out_of_reach(membership).is_some();
            if cannot_leave || membership.members.contains_key(&files.holder) {
                return Some((files.holder, "its files are there"));
            }
        }
        if needs.is_share() {
            return self.first_node_of_share();
        }
        let members: Vec<NodeId> = membership.members.keys().copied().collect();
        let hashed = Address::new(EntityKind::Upstream, needs.folder.as_str()).owner_among(&members)?;
        let report = self.reports.get(&hashed);
        // In a cluster of format 3, each server ran there.
        if needs.follows_hash() || report.is_some_and(|report| report.is_started || report.has_home_folder) {
            return Some((hashed, "it has run there before"));
        }
        if let Some(node) = self.best(&[], |_| true) {
            let is_fuller =
                |other: &NodeId| self.is_fit(*other) && self.memory_of(*other) > self.memory_of(node);
            if self.reports.keys().any(is_fuller) {
                return Some((
                    node,
                    "that node had the fewest servers of those with the most memory to spare",
                ));
            }
            return Some((node, "that node had the fewest servers of those that can run it"));
        }
        if !self.have_all_answered() {
            return None;
        }
        // Its start fails there, and says why.
        let allowed = members.into_iter().filter(|node| self.is_allowed(*node));
        let node = allowed.min_by_key(|node| (!self.is_up(*node), self.loads.of(*node)))?;
        Some((node, "no node could run it"))
    }

    /// Ends a move that its target cannot finish.
    fn watch_move(&self, placement: &mut Placement, moving: &PlannedMove) {
        let has_taken_over = placement.nodes.contains(&moving.to);
        if !self.membership.is_alive(moving.to) {
            let reason = format!("{} went down during a move", self.name_of(moving.to));
            give_up(placement, reason, self.now);
            // It is not at fault once it is back.
            placement.failed.remove(&moving.to);
        } else if !has_taken_over && !self.membership.is_alive(moving.from) {
            placement.moving = None;
            placement.forced_to = None;
        }
    }

    fn begin_move(&self, placement: &mut Placement, from: NodeId, to: NodeId, reason: String) {
        let is_started = self.reports.get(&from).is_none_or(|report| report.is_started);
        placement.moving = Some(PlannedMove {
            from,
            to,
            starts_first: self.needs.is_stateless,
            must_start: self.needs.is_enabled && is_started,
            // A server leaves a node that is up for good.
            sets_home: self.is_up(from),
            reason,
        });
    }

    /// Why a process should leave a node that is not down.
    fn reason_to_leave(&self, node: NodeId) -> Option<String> {
        let name = self.name_of(node);
        if !self.is_up(node) {
            return Some(format!("{name} was drained or stopped"));
        }
        if let Some(on) = self.needs.on.as_ref()
            && !self.is_allowed(node)
        {
            return Some(format!("{name} does not match --on {on}"));
        }
        // A running process stays, even if its program has been deleted.
        let report = self.reports.get(&node).filter(|report| !report.is_started)?;
        Some(format!("{name} cannot run it ({})", report.cannot_run.as_ref()?))
    }

    /// Why no node takes the server; `None` while one that has not answered may.
    fn why_no_node_fits(&self, placement: &Placement) -> Option<String> {
        if !self.have_all_answered() {
            return None;
        }
        let failed: Vec<String> = placement.failed.keys().map(|node| self.name_of(*node)).collect();
        Some(match &self.needs.on {
            _ if !failed.is_empty() => format!("its move to {} has failed", failed.join(" and ")),
            Some(on) => format!("no other node that matches --on {on} can run it; change --on first"),
            None => "no other node can run it".to_owned(),
        })
    }

    /// The node for the copy and the packages. One that is as good as any other stays.
    fn second(&self, placement: &Placement) -> Option<NodeId> {
        if !(self.needs.is_sandboxed || self.needs.is_share()) || placement.spreads_people {
            return None;
        }
        let others = self.membership.eligible().map(|member| member.id);
        let others = others.filter(|node| !placement.nodes.contains(node));
        let best = others.min_by_key(|node| {
            let is_current = placement.second == Some(*node);
            let may_be_fit = self.is_fit(*node) || (is_current && !self.reports.contains_key(node));
            (
                !self.is_allowed(*node),
                self.shares_zone(*node, &placement.nodes),
                !may_be_fit,
                *node != placement.home,
                !is_current,
                // So that the servers of a failed node spread over the others.
                Address::new(EntityKind::Upstream, self.needs.name.key()).turn_of(*node, self.membership),
            )
        });
        best.or(placement
            .second
            .filter(|node| self.membership.members.contains_key(node)))
    }

    /// The best further node for a process, beside those of the other replicas.
    fn best(&self, replicas: &[NodeId], accepts: impl Fn(NodeId) -> bool) -> Option<NodeId> {
        let nodes = self.reports.keys().copied();
        let fit = nodes.filter(|node| self.is_fit(*node) && !replicas.contains(node) && accepts(*node));
        fit.min_by_key(|node| {
            (
                self.is_short_of_memory(*node),
                self.shares_zone(*node, replicas),
                self.memory_of(*node),
                self.load_of(*node),
            )
        })
    }

    fn memory_of(&self, node: NodeId) -> MemoryPressure {
        let report = self.reports.get(&node);
        report.map(|report| report.memory).unwrap_or_default()
    }

    fn is_short_of_memory(&self, node: NodeId) -> bool {
        self.memory_of(node) == MemoryPressure::Short
    }

    fn is_fit(&self, node: NodeId) -> bool {
        let can_run = self
            .reports
            .get(&node)
            .is_some_and(|report| report.cannot_run.is_none());
        can_run && self.is_up(node) && self.is_allowed(node)
    }

    fn is_allowed(&self, node: NodeId) -> bool {
        let member = self.membership.members.get(&node);
        member.is_some_and(|member| self.needs.allows(member, self.membership))
    }

    fn is_up(&self, node: NodeId) -> bool {
        let member = self.membership.members.get(&node);
        member.is_some_and(|member| member.state == MemberState::Up)
    }

    fn is_idle(&self, node: NodeId) -> bool {
        self.reports.get(&node).is_some_and(|report| report.is_idle)
    }

    fn have_all_answered(&self) -> bool {
        self.membership
            .eligible()
            .all(|member| self.reports.contains_key(&member.id))
    }

    fn shares_zone(&self, node: NodeId, others: &[NodeId]) -> bool {
        let zone = self.membership.zone_of(node);
        zone.is_some() && others.iter().any(|other| self.membership.zone_of(*other) == zone)
    }

    fn name_of(&self, node: NodeId) -> String {
        let member = self.membership.members.get(&node);
        member.map_or_else(|| "a removed node".to_owned(), |member| member.name.to_string())
    }

    fn why_gone(&self, node: NodeId) -> String {
        match self.membership.members.get(&node) {
            Some(member) => format!("{} went down", member.name),
            None => "its node left the cluster".to_owned(),
        }
    }
}
