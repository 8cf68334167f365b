//! Where placed actors belong.

use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Serialize};

use super::format::ClusterFormat;
use super::member::{KeptProcesses, Membership};
use crate::id::NodeId;

/// The types of actors of which the cluster runs one per key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum EntityKind {
    /// The process of a stdio server, or the connection of one person or session to a server.
    Upstream,
    /// The health checks of a server.
    Prober,
    /// A conversation.
    Conversation,
    /// The session of a legacy MCP client.
    Session,
    /// The processing of a document.
    Document,
    /// The renewal of a certificate. Its address only determines the responsible node; the address is never sent.
    Certificate,
    /// The counter of a limit on calls.
    Limit,
}

impl EntityKind {
    /// The name in addresses.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Upstream => "upstream",
            Self::Prober => "prober",
            Self::Conversation => "conversation",
            Self::Session => "session",
            Self::Document => "document",
            Self::Certificate => "certificate",
            Self::Limit => "limit",
        }
    }
}

/// The address of a placed actor in the cluster, such as `upstream/everything`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Address {
    /// Type of the actor.
    pub kind: EntityKind,
    /// Key of the actor, unique within its type.
    pub key: String,
}

impl Address {
    /// The address of the actor with this type and key.
    pub fn new(kind: EntityKind, key: impl Into<String>) -> Self {
        Self {
            kind,
            key: key.into(),
        }
    }

    /// The member that is responsible for this address: the one with the highest weight (rendezvous hashing, Thaler and
    /// Ravishankar 1998). A member that joins or leaves therefore moves only its own share. `None` if no member is up.
    pub fn owner(&self, membership: &Membership) -> Option<NodeId> {
        let up: Vec<NodeId> = membership.eligible().map(|member| member.id).collect();
        self.owner_in(&up, &membership.kept, membership.format())
    }

    /// Like [`owner`](Self::owner), from the parts of a membership. A member that keeps a process stays its owner.
    pub fn owner_in(&self, up: &[NodeId], kept: &KeptProcesses, format: ClusterFormat) -> Option<NodeId> {
        let keeps = |keys: &BTreeSet<String>| self.kind == EntityKind::Upstream && keys.contains(&self.key);
        let keeper = kept.iter().find(|(_, keys)| keeps(keys)).map(|(node, _)| *node);
        keeper.or_else(|| self.highest(self.key_in(format), up))
    }

    /// The member with the highest weight among these.
    pub fn owner_among(&self, members: &[NodeId]) -> Option<NodeId> {
        self.highest(&self.key, members)
    }

    /// The key as a cluster of this format knows it. Before format 3, a person's connection, `SERVER/PERSON`, is placed with its server.
    pub fn key_in(&self, format: ClusterFormat) -> &str {
        match self.key.split_once('/') {
            Some((server, _)) if self.kind == EntityKind::Upstream && format < ClusterFormat::V3 => server,
            _ => &self.key,
        }
    }

    fn highest(&self, key: &str, up: &[NodeId]) -> Option<NodeId> {
        let address = self.hash(key);
        up.iter().copied().max_by_key(|id| (weight(address, *id), *id))
    }

    /// The number of members that are up and precede this node in the order of responsibility for this address: 0 for
    /// the owner. The order is the same on all nodes.
    pub fn turn_of(&self, node: NodeId, membership: &Membership) -> usize {
        let address = self.hash(self.key_in(membership.format()));
        let own = (weight(address, node), node);
        let others = membership.eligible().map(|member| member.id);
        others.filter(|id| (weight(address, *id), *id) > own).count()
    }

    /// FNV-1a over the address as text.
    fn hash(&self, key: &str) -> u64 {
        let bytes = self.kind.as_str().bytes().chain([b'/']).chain(key.bytes());
        fnv(0xcbf2_9ce4_8422_2325, bytes)
    }
}

/// FNV-1a over address and node, followed by a finalizer (`splitmix64`). Without the finalizer, similar keys would
/// accumulate on one node. All nodes of a cluster must compute the same weights.
fn weight(address: u64, node: NodeId) -> u64 {
    let hash = fnv(address, node.as_ulid().0.to_be_bytes().into_iter());
    let hash = (hash ^ (hash >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let hash = (hash ^ (hash >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    hash ^ (hash >> 31)
}

fn fnv(start: u64, bytes: impl Iterator<Item = u8>) -> u64 {
    bytes.fold(start, |hash, byte| {
        (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3)
    })
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.kind.as_str(), self.key)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::collections::BTreeMap;

    use super::super::member::{Epoch, Generation, Member, MemberState, Role};
    use super::*;
    use crate::time::Timestamp;

    fn membership(nodes: u128) -> Membership {
        let member = |number: u128| {
            let id = NodeId::from_ulid(ulid::Ulid(number));
            let member = Member {
                id,
                name: format!("node-{number}").parse().unwrap(),
                generation: Generation(1),
                role: Role::Voter,
                state: MemberState::Up,
                cluster_address: String::new(),
                edge_address: String::new(),
                version: String::new(),
                joined_at: Timestamp::from(jiff::Timestamp::UNIX_EPOCH),
            };
            (id, member)
        };
        Membership {
            epoch: Epoch(1),
            members: (1..=nodes).map(member).collect(),
            ..Membership::default()
        }
    }

    #[test]
    fn each_member_has_a_turn_of_its_own_and_the_owner_the_first() {
        let membership = membership(5);
        let mut first_of_some = std::collections::BTreeSet::new();
        for number in 0..100 {
            let address = Address::new(EntityKind::Upstream, format!("server-{number}"));
            let nodes = membership.members.keys();
            let mut turns: Vec<_> = nodes
                .map(|node| (address.turn_of(*node, &membership), *node))
                .collect();
            turns.sort_unstable();
            assert!(turns.iter().map(|(turn, _)| *turn).eq(0..5), "{turns:?}");
            assert_eq!(address.owner(&membership), Some(turns[0].1));
            first_of_some.insert(turns[0].1);
        }
        assert_eq!(first_of_some.len(), 5, "all come first somewhere");
    }

    fn shares(membership: &Membership) -> BTreeMap<NodeId, usize> {
        let mut shares = BTreeMap::new();
        for number in 0..3_000 {
            let address = Address::new(EntityKind::Upstream, format!("server-{number}"));
            *shares.entry(address.owner(membership).unwrap()).or_default() += 1;
        }
        shares
    }

    #[test]
    fn each_member_has_about_its_share() {
        for (node, share) in shares(&membership(5)) {
            assert!((500..=700).contains(&share), "{node} has {share} of 3000");
        }
    }

    #[test]
    fn a_member_that_comes_moves_only_what_it_gets() {
        let (three, four) = (membership(3), membership(4));
        let newcomer = NodeId::from_ulid(ulid::Ulid(4));
        for number in 0..1_000 {
            let address = Address::new(EntityKind::Conversation, number.to_string());
            let (before, after) = (address.owner(&three), address.owner(&four));
            assert!(
                before == after || after == Some(newcomer),
                "{address} moved between old members"
            );
        }
    }

    #[test]
    fn without_live_nodes_there_are_no_owners() {
        let mut membership = membership(1);
        for member in membership.members.values_mut() {
            member.state = MemberState::Draining;
        }
        assert_eq!(Address::new(EntityKind::Session, "a").owner(&membership), None);
    }

    #[test]
    fn people_of_one_server_spread_over_the_members_from_format_3_on() {
        let up: Vec<NodeId> = membership(3).members.into_keys().collect();
        let owners = |format| {
            let people = (0..50).map(|person| Address::new(EntityKind::Upstream, format!("mail/{person}")));
            let owners = people.filter_map(|address| address.owner_in(&up, &KeptProcesses::new(), format));
            owners.collect::<BTreeSet<NodeId>>()
        };
        let of_server = Address::new(EntityKind::Upstream, "mail").owner_among(&up);
        assert_eq!(owners(ClusterFormat::V2), BTreeSet::from_iter(of_server));
        assert_eq!(owners(ClusterFormat::V3).len(), 3);
    }
}
