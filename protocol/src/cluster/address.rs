//! Where placed actors belong.

use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Serialize};

use super::member::{Membership, PinnedProcesses};
use super::placement::{Placement, Placements};
use crate::id::NodeId;

/// Begins the second part of a key that names the replica of a server on one node: `SERVER/@NODE`.
const REPLICA: char = '@';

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

    /// The address of a server's shared process on one of its nodes. Another replica answers once that node has none.
    pub fn of_replica(server: &str, node: NodeId) -> Self {
        Self::new(EntityKind::Upstream, format!("{server}/{REPLICA}{node}"))
    }

    /// The placement that decides on this address, if it is that of a process which has one.
    pub fn placement_in<'a>(&self, placements: &'a Placements) -> Option<&'a Placement> {
        if self.kind != EntityKind::Upstream {
            return None;
        }
        // The key of a person's process begins with that of its placement.
        match self.key.rsplit_once('/') {
            None => placements.get(&self.key).map(|placement| &**placement),
            Some((unit, _)) => {
                let placement = placements.get(unit)?;
                (!placement.spreads_people).then_some(&**placement)
            }
        }
    }

    /// The owner by a placement. Each replica owns the server's shared address, so the answer depends on who asks. The process of a
    /// person or session belongs to one replica.
    pub fn owner_by(
        &self,
        placement: &Placement,
        asker: Option<NodeId>,
        is_alive: impl Fn(NodeId) -> bool,
    ) -> Option<NodeId> {
        let mut wanted = asker;
        if let Some((_, part)) = self.key.split_once('/') {
            let Some(node) = part.strip_prefix(REPLICA) else {
                let replica = self.hash().checked_rem(placement.nodes.len() as u64)?;
                return Some(placement.nodes[replica as usize]).filter(|node| is_alive(*node));
            };
            wanted = node.parse().ok();
        }
        let wanted = wanted.filter(|node| placement.runs_on(*node) && is_alive(*node));
        wanted.or_else(|| placement.nodes.iter().copied().find(|node| is_alive(*node)))
    }

    /// The member that is responsible for this address; `None` if no such member is up. Without a placement, it is the one with the
    /// highest weight (rendezvous hashing, Thaler and Ravishankar 1998), so a member that joins or leaves moves only its own share.
    pub fn owner(&self, membership: &Membership) -> Option<NodeId> {
        if let Some(placement) = self.placement_in(&membership.placements) {
            return self.owner_by(placement, None, |node| membership.is_alive(node));
        }
        let up: Vec<NodeId> = membership.eligible().map(|member| member.id).collect();
        self.owner_in(&up, &membership.pinned)
    }

    /// The owner of an address without a placement, from the parts of a membership. A member that keeps a process stays its owner.
    pub fn owner_in(&self, up: &[NodeId], pinned: &PinnedProcesses) -> Option<NodeId> {
        let keeps = |keys: &BTreeSet<String>| self.kind == EntityKind::Upstream && keys.contains(&self.key);
        let keeper = pinned.iter().find(|(_, keys)| keeps(keys)).map(|(node, _)| *node);
        keeper.or_else(|| self.owner_among(up))
    }

    /// The member with the highest weight among these.
    pub fn owner_among(&self, members: &[NodeId]) -> Option<NodeId> {
        let address = self.hash();
        members
            .iter()
            .copied()
            .max_by_key(|id| (rendezvous_weight(address, *id), *id))
    }

    /// The number of members that are up and precede this node in the order of responsibility for this address: 0 for
    /// the owner. The order is the same on all nodes.
    pub fn turn_of(&self, node: NodeId, membership: &Membership) -> usize {
        let address = self.hash();
        let own = (rendezvous_weight(address, node), node);
        let others = membership.eligible().map(|member| member.id);
        others
            .filter(|id| (rendezvous_weight(address, *id), *id) > own)
            .count()
    }

    /// FNV-1a over the address as text.
    fn hash(&self) -> u64 {
        fnv(self.kind.as_str().bytes().chain(*b"/").chain(self.key.bytes()))
    }
}

/// FNV-1a over address and node, followed by a finalizer (`splitmix64`). Without the finalizer, similar keys would
/// accumulate on one node. All nodes of a cluster must compute the same weights.
pub fn rendezvous_weight(address: u64, node: NodeId) -> u64 {
    let hash = continue_fnv(address, node.as_ulid().0.to_be_bytes().into_iter());
    let hash = (hash ^ (hash >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let hash = (hash ^ (hash >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    hash ^ (hash >> 31)
}

pub(super) fn fnv(bytes: impl Iterator<Item = u8>) -> u64 {
    continue_fnv(0xcbf2_9ce4_8422_2325, bytes)
}

fn continue_fnv(start: u64, bytes: impl Iterator<Item = u8>) -> u64 {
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
        let three = membership(3);
        let four = membership(4);
        let newcomer = NodeId::from_ulid(ulid::Ulid(4));
        for number in 0..1_000 {
            let address = Address::new(EntityKind::Conversation, number.to_string());
            let before = address.owner(&three);
            let after = address.owner(&four);
            assert!(
                before == after || after == Some(newcomer),
                "{address} moved between old members"
            );
        }
    }

    #[test]
    fn a_placement_decides_on_all_processes_of_its_server() {
        let mut membership = membership(4);
        let [a, b, c, d] = [1, 2, 3, 4].map(|number| NodeId::from_ulid(ulid::Ulid(number)));
        let at = Timestamp::from_unix_ms(0);
        let mut placement = Placement::new(at, vec![b, c], String::new(), at);
        let address = |key: &str| Address::new(EntityKind::Upstream, key);
        let owner = |address: Address, asker| address.owner_by(&placement, Some(asker), |_| true);
        assert_eq!(owner(address("s"), a), Some(b));
        assert_eq!(owner(address("s"), c), Some(c), "each replica owns it");
        assert_eq!(owner(Address::of_replica("s", c), b), Some(c));
        assert_eq!(owner(Address::of_replica("s", d), a), Some(b));

        let sessions: Vec<Address> = (0..40).map(|number| address(&format!("s/{number}"))).collect();
        let owners = |placement: &Placement| -> Vec<NodeId> {
            let owner = |session: &Address| session.owner_by(placement, None, |_| true).unwrap();
            sessions.iter().map(owner).collect()
        };
        let before = owners(&placement);
        assert!(before.contains(&b) && before.contains(&c));
        placement.nodes[0] = d;
        for (before, after) in before.into_iter().zip(owners(&placement)) {
            assert_eq!(
                after,
                if before == b { d } else { c },
                "only one replica's sessions move"
            );
        }

        placement.nodes = vec![d];
        membership.placements = BTreeMap::from([("s".to_owned(), placement.into())]).into();
        for (state, owner) in [(MemberState::Draining, Some(d)), (MemberState::Down, None)] {
            membership.members.get_mut(&d).unwrap().state = state;
            assert_eq!(address("s").owner(&membership), owner);
        }
    }

    #[test]
    fn a_share_has_a_placement_of_its_own() {
        let mut membership = membership(3);
        let [a, b] = [1, 2].map(|number| NodeId::from_ulid(ulid::Ulid(number)));
        let at = Timestamp::from_unix_ms(0);
        let on = |key: &str, node| {
            (
                key.to_owned(),
                Placement::new(at, vec![node], String::new(), at).into(),
            )
        };
        membership.placements = BTreeMap::from([on("s", a), on("s/7", b)]).into();
        for (key, node) in [("s", a), ("s/ada", a), ("s/7/bob", b)] {
            assert_eq!(
                Address::new(EntityKind::Upstream, key).owner(&membership),
                Some(node)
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
}
