//! The order in which nodes store a blob. Pure.

use std::cmp::Reverse;
use std::collections::HashMap;

use troupe_protocol::cluster::{MemberState, Membership, Role, rendezvous_weight};
use troupe_protocol::id::NodeId;
use troupe_store::BlobId;

/// The copies of a blob, unless a majority of the voters is more.
const COPIES: usize = 3;

/// What the places of blobs depend on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct ReplicaLayout {
    pub nodes: Vec<ReplicaNode>,
    /// The copies before a blob may be referenced: as many as the log has of an entry.
    pub required: usize,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct ReplicaNode {
    pub id: NodeId,
    pub state: MemberState,
    /// Nodes of one zone have the same number. A node without a zone has its own.
    pub zone: usize,
}

impl ReplicaLayout {
    pub fn of(membership: &Membership) -> Self {
        let mut zones = HashMap::new();
        let mut nodes = Vec::new();
        for (number, member) in membership.members.values().enumerate() {
            let zone = membership.zone_of(member.id);
            nodes.push(ReplicaNode {
                id: member.id,
                state: member.state,
                zone: zone.map_or(number, |zone| *zones.entry(zone).or_insert(number)),
            });
        }
        let members = membership.members.values();
        let voters = members.filter(|member| member.role == Role::Voter).count();
        Self {
            nodes,
            required: voters / 2 + 1,
        }
    }

    /// The copies that a blob should have.
    pub fn wanted(&self) -> usize {
        COPIES.max(self.required).min(self.nodes.len())
    }

    /// All nodes, one of each zone before the second of any. Their states do not count, so that all nodes agree on the order.
    pub fn ranked(&self, blob: &BlobId) -> Vec<ReplicaNode> {
        let key = u64::from_str_radix(&blob.as_str()[..16], 16).unwrap_or_default();
        let mut nodes = self.nodes.clone();
        nodes.sort_by_key(|node| Reverse((rendezvous_weight(key, node.id), node.id)));
        let mut earlier_in_zone = vec![0; nodes.len()];
        let mut with_round = Vec::new();
        for node in nodes {
            with_round.push((earlier_in_zone[node.zone], node));
            earlier_in_zone[node.zone] += 1;
        }
        with_round.sort_by_key(|(round, _)| *round);
        with_round.into_iter().map(|(_, node)| node).collect()
    }

    /// As [`ranked`](Self::ranked), with the nodes that drain after the others, and those that are down last.
    pub fn by_availability(&self, blob: &BlobId) -> Vec<ReplicaNode> {
        let mut nodes = self.ranked(blob);
        nodes.sort_by_key(|node| (node.state == MemberState::Down, node.state != MemberState::Up));
        nodes
    }
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;

    use ulid::Ulid;

    use super::*;

    fn layout(zones: &[usize]) -> ReplicaLayout {
        let node = |(number, zone): (u128, &usize)| ReplicaNode {
            id: NodeId::from_ulid(Ulid(number)),
            state: MemberState::Up,
            zone: *zone,
        };
        ReplicaLayout {
            nodes: (0..).zip(zones).map(node).collect(),
            required: 3,
        }
    }

    fn blobs() -> impl Iterator<Item = BlobId> {
        (0..2_000_u32).map(|number| BlobId::of(&number.to_le_bytes()))
    }

    #[test]
    fn the_copies_are_in_different_zones() {
        let layout = layout(&[0, 0, 0, 0, 4, 4, 6]);
        for blob in blobs() {
            let zones: HashSet<usize> = layout.ranked(&blob)[..3].iter().map(|node| node.zone).collect();
            assert_eq!(zones.len(), 3);
        }
    }

    #[test]
    fn a_new_node_takes_its_share_and_nothing_else_moves() {
        let six = layout(&[0, 1, 2, 3, 4, 5]);
        let seven = layout(&[0, 1, 2, 3, 4, 5, 6]);
        let mut moved = 0;
        for blob in blobs() {
            let mut after = seven.ranked(&blob)[..3].to_vec();
            after.retain(|node| *node != seven.nodes[6]);
            assert!(six.ranked(&blob).starts_with(&after));
            moved += 3 - after.len();
        }
        assert!((770..950).contains(&moved), "{moved} of 2,000 are not 3 in 7");
    }
}
