//! Nodes as the replicated log knows them.

use core::net::IpAddr;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use utoipa::ToSchema;

use super::format::ClusterFormat;
use super::placement::{NodeLabels, Placement, Placements};
use super::unit::Share;
use crate::id::{InvalidId, NodeId, travels_as_string};
use crate::time::Timestamp;

/// Declares a counter that only increases.
macro_rules! counter {
    ($(#[$doc:meta])* $name:ident) => {
        $(#[$doc])*
        #[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, ToSchema)]
        #[serde(transparent)]
        pub struct $name(pub u64);

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.0.fmt(f)
            }
        }
    };
}

counter!(
    /// Number of changes to the members and their states. Each committed change increases it, so that outdated requests
    /// are detected.
    Epoch
);
counter!(
    /// Number of starts of a node with its data folder, from 1. It distinguishes a restarted node from its earlier
    /// process.
    Generation
);

/// The name of a node, unique in its cluster: `a`–`z`, `0`–`9` and `-`, 1 to 40 characters.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct NodeName(String);

/// Maximum length of a name in bytes.
pub const NODE_NAME_BYTES_MAX: usize = 40;

impl NodeName {
    /// The name as text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for NodeName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl FromStr for NodeName {
    type Err = InvalidId;
    fn from_str(text: &str) -> Result<Self, InvalidId> {
        let allowed = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
        let is_well_formed = !text.is_empty()
            && text.len() <= NODE_NAME_BYTES_MAX
            && !text.starts_with('-')
            && text.bytes().all(allowed);
        if is_well_formed {
            Ok(Self(text.to_owned()))
        } else {
            Err(InvalidId::new(
                "node name",
                text,
                "1 to 40 characters of a-z, 0-9 and -, beginning with a letter or digit",
            ))
        }
    }
}

travels_as_string!(NodeName);

/// Role of a member in the replicated log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = MemberRole)]
pub enum Role {
    /// The member votes. Each write needs a majority of the voters.
    Voter,
    /// The member replicates all entries and does not vote.
    Learner,
}

/// State of a member in the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize, ToSchema, strum::Display)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum MemberState {
    /// The member is up and runs its share of the placed actors.
    Up,
    /// The member is up and hands over its placed actors, because it is about to stop or to be removed.
    Draining,
    /// The member is unreachable.
    Down,
}

/// A node of the cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Member {
    /// ID of the node.
    pub id: NodeId,
    /// Name of the node.
    pub name: NodeName,
    /// Number of the node's latest start.
    pub generation: Generation,
    /// Role of the node in the replicated log.
    pub role: Role,
    /// State of the node in the cluster.
    pub state: MemberState,
    /// Address for other nodes, as `host:port`.
    pub cluster_address: String,
    /// Address for people and clients, as `host:port`, as reported by the node.
    pub edge_address: String,
    /// Version of the node's program.
    pub version: String,
    /// Time at which the node joined.
    pub joined_at: Timestamp,
}

impl Member {
    /// Where clients on this machine reach a member; `None` if the member accepts only clients on its own machine, which is another one.
    pub fn url(&self, has_tls: bool) -> Option<String> {
        let (host, port) = self.edge_address.rsplit_once(':')?;
        // Only nodes on one machine reach each other there.
        let is_here = is_local_only(&self.cluster_address);
        let host = match matches!(host, "0.0.0.0" | "[::]") {
            true if is_here && host.starts_with('[') => "[::1]",
            true if is_here => "127.0.0.1",
            true => self.cluster_address.rsplit_once(':')?.0,
            false if is_local_only(&self.edge_address) && !is_here => return None,
            false => host,
        };
        // A machine's own programs may use plain HTTP.
        let scheme = if has_tls && !is_here { "https" } else { "http" };
        Some(format!("{scheme}://{host}:{port}"))
    }

    /// The newest format that the node's program supports.
    pub fn format(&self) -> ClusterFormat {
        ClusterFormat::of_release(&self.version)
    }
}

/// The members at an epoch.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Membership {
    /// Number of this state of the membership.
    pub epoch: Epoch,
    /// The members by ID.
    pub members: BTreeMap<NodeId, Member>,
    /// Removed members, with the epoch of the removal. Other nodes reject their connections.
    #[serde(default)]
    pub removed: BTreeMap<NodeId, Epoch>,
    /// Members that went down while draining. They continue to drain when they return.
    #[serde(default)]
    pub drain_when_back: BTreeSet<NodeId>,
    /// Server processes that stay where they run, although another member may be responsible for them. Only nodes of
    /// format 6 and earlier write it.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[serde(rename = "kept")]
    pub pinned: PinnedProcesses,
    /// The labels of the members that have any. Stored in records of their own, as are the placements.
    #[serde(skip)]
    pub labels: BTreeMap<NodeId, NodeLabels>,
    /// The nodes of the servers that are processes.
    #[serde(skip)]
    pub placements: Placements,
}

/// For each member, the keys of the addresses of the server processes that it keeps.
pub type PinnedProcesses = BTreeMap<NodeId, BTreeSet<String>>;

impl Membership {
    /// The members to which placed actors are distributed.
    pub fn eligible(&self) -> impl Iterator<Item = &Member> {
        self.members
            .values()
            .filter(|member| member.state == MemberState::Up)
    }

    /// Whether this node is a member that is not down. One that drains still runs the servers that cannot leave it.
    pub fn is_alive(&self, node: NodeId) -> bool {
        let member = self.members.get(&node);
        member.is_some_and(|member| member.state != MemberState::Down)
    }

    /// The zone of a member, if it has one.
    pub fn zone_of(&self, node: NodeId) -> Option<&str> {
        self.labels.get(&node)?.zone.as_deref()
    }

    /// Whether a member has this name or label.
    pub fn matches(&self, member: &Member, name_or_label: &str) -> bool {
        let labels = self.labels.get(&member.id);
        member.name.as_str() == name_or_label || labels.is_some_and(|own| own.labels.contains(name_or_label))
    }

    /// The names of the servers that have a process or its files on this member.
    pub fn servers_on(&self, node: NodeId) -> Vec<String> {
        let mut servers = BTreeSet::new();
        for (unit, placement) in self.placements.iter() {
            if placement.nodes.contains(&node) {
                servers.insert(super::server_in(unit).to_owned());
            }
        }
        servers.into_iter().collect()
    }

    /// The placements of a server's first process and of the shares of its people.
    pub fn placements_of(&self, server: &str) -> impl Iterator<Item = (Option<Share>, &Placement)> {
        let first = self.placements.get(server).map(|placement| (None, &**placement));
        // The digit 0 follows the slash.
        let shares = self.placements.range(format!("{server}/")..format!("{server}0"));
        let shares = shares.filter_map(|(key, placement)| {
            let (_, share) = key.split_once('/')?;
            Some((Some(share.parse().ok()?), &**placement))
        });
        first.into_iter().chain(shares)
    }

    /// The newest format that every member supports. Members that are down count, too, because they read the data when
    /// they return. The first format while no member is known.
    pub fn format(&self) -> ClusterFormat {
        let formats = self.members.values().map(Member::format);
        formats.min().unwrap_or(ClusterFormat::V1)
    }

    /// A member, other than these two, whose release is too old for a link. While there is one, even a stopped one, the two
    /// need the same release: a node of the previous release would act on that member's format.
    pub fn obsolete_member(&self, linked: [NodeId; 2]) -> Option<&Member> {
        let mut others = self
            .members
            .values()
            .filter(|member| !linked.contains(&member.id));
        others.find(|member| member.format() < ClusterFormat::OLDEST_PEER)
    }
}

/// Whether an address (`host:port`) can only be reached from the same machine: a loopback address, or none.
pub fn is_local_only(address: &str) -> bool {
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
    let host = host.trim_start_matches('[').trim_end_matches(']');
    let is_local = |ip: IpAddr| ip.to_canonical().is_loopback() || ip.is_unspecified();
    host.parse().map_or(host == "localhost", is_local)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn local_only_addresses_are_recognised() {
        for local in [
            "127.0.0.1:7501",
            "127.9.9.9:1",
            "[::1]:7501",
            "0.0.0.0:7501",
            "[::]:1",
            "localhost:7501",
        ] {
            assert!(is_local_only(local), "{local}");
        }
        for reached in [
            "192.0.2.7:7501",
            "[2001:db8::1]:7501",
            "node-a.example:7501",
            "10.0.0.1:1",
        ] {
            assert!(!is_local_only(reached), "{reached}");
        }
    }
}
