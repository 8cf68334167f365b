//! Members whose address is not the one in the log. State is cached.
//!
//! - A member announces its address at each start, which needs a majority. If a majority has returned with
//!   new addresses, no member can announce. A node without a lease therefore asks the addresses in
//!   `cluster.discovery` which member listens there.
//! - A node whose address vanishes while it runs still has links, because it dials the others. File transfers
//!   need new connections to the node, so it asks each peer to dial back.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use futures::future::join_all;
use tokio::time::Instant;
use troupe_protocol::cluster::{Generation, Member};
use troupe_protocol::id::NodeId;
use troupe_runtime::{Deadline, Ticker};

use crate::formation::discovery;
use crate::handle::ClusterHandle;
use crate::link::LinksHandle;
use crate::rpc::Rpc;

/// Answered with whether the node could open a connection to the asking node.
const DIAL_BACK: Rpc<(), bool> = Rpc::new("dial_back");
const DIAL_TIMEOUT: Duration = Duration::from_secs(3);
const CHECK_INTERVAL: Duration = Duration::from_secs(2);
/// A peer may lack this node's new address for a moment, or either node may have stalled.
const FAILED_DIALS_MIN: u32 = 3;

/// Where a member was found.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct FoundAddress {
    address: SocketAddr,
    /// The member's generation in the log at that time. The announcement of its next start replaces this
    /// address.
    generation: Generation,
}

pub(crate) type FoundAddresses = BTreeMap<NodeId, FoundAddress>;

/// The address at which a member is dialled.
pub(crate) fn address_of(member: &Member, found: &FoundAddresses) -> String {
    match found.get(&member.id) {
        Some(found) if found.generation == member.generation => found.address.to_string(),
        _ => member.cluster_address.clone(),
    }
}

/// The settings with which a node looks for members.
#[derive(Debug, Clone)]
pub(crate) struct MemberSearch {
    /// As `host:port`.
    pub discovery: Vec<String>,
    /// The address on which this node listens.
    pub own: SocketAddr,
}

impl MemberSearch {
    /// Waits until this node has no lease, and finds members to which it has no link.
    pub async fn next(&self, cluster: &ClusterHandle, links: &LinksHandle) -> FoundAddresses {
        loop {
            tokio::time::sleep(CHECK_INTERVAL).await;
            let membership = cluster.membership();
            let is_missing = |node: &NodeId| *node != cluster.node_id() && !links.is_up(*node);
            if cluster.holds_lease() || !membership.members.keys().any(is_missing) {
                continue;
            }
            let mut questions = Vec::new();
            for address in discovery::resolve(&self.discovery, self.own).await.addresses {
                let deadline = Deadline::within(DIAL_TIMEOUT);
                questions.push(async move { Some((links.node_at(address, deadline).await?, address)) });
            }
            let mut found = FoundAddresses::new();
            for (node, address) in join_all(questions).await.into_iter().flatten() {
                if let Some(member) = membership.members.get(&node)
                    && is_missing(&node)
                {
                    let generation = member.generation;
                    found.insert(node, FoundAddress { address, generation });
                }
            }
            if !found.is_empty() {
                return found;
            }
        }
    }
}

/// The attempts of one peer to dial this node, since their link was opened.
struct DialBacks {
    link_opened_at: Instant,
    failures: u32,
    has_succeeded: bool,
}

/// Keeps [`ClusterHandle::peers_that_cannot_dial`] current. Sends nothing for a link whose peer has dialled once. Never returns.
pub(crate) async fn check_own_address(cluster: ClusterHandle, links: LinksHandle) {
    let mut peers: BTreeMap<NodeId, DialBacks> = BTreeMap::new();
    let mut ticker = Ticker::new(CHECK_INTERVAL);
    loop {
        ticker.tick().await;
        peers.retain(|node, peer| links.open_since(*node) == Some(peer.link_opened_at));
        for node in cluster.membership().members.keys() {
            if let Some(link_opened_at) = links.open_since(*node) {
                peers.entry(*node).or_insert(DialBacks {
                    link_opened_at,
                    failures: 0,
                    has_succeeded: false,
                });
            }
        }
        // Without a majority, the peers cannot learn this node's address.
        if cluster.holds_lease() {
            let unproven = peers.iter_mut().filter(|(_, peer)| !peer.has_succeeded);
            join_all(unproven.map(|(node, peer)| ask_to_dial(&cluster, *node, peer))).await;
        }
        let failing = peers.iter().filter(|(_, peer)| peer.failures >= FAILED_DIALS_MIN);
        *cluster.shared.peers_that_cannot_dial.write() = failing.map(|(node, _)| *node).collect();
    }
}

async fn ask_to_dial(cluster: &ClusterHandle, node: NodeId, peer: &mut DialBacks) {
    let deadline = Deadline::within(DIAL_TIMEOUT * 2);
    match cluster.ask_node(node, DIAL_BACK, &(), deadline).await {
        Ok(true) => {
            peer.has_succeeded = true;
            peer.failures = 0;
        }
        Ok(false) => peer.failures = peer.failures.saturating_add(1),
        // The peer did not answer, which says nothing about this node's address.
        Err(error) => tracing::debug!(%node, %error, "cannot check this node's address yet"),
    }
}

/// Dials back when a peer asks.
pub(crate) fn serve(cluster: &ClusterHandle) {
    cluster.serve_with(
        DIAL_BACK,
        &cluster.shared.to_arc(),
        |shared, (), context| async move {
            let Some(reach) = shared.reach.get() else {
                return Ok(false);
            };
            let dialled = reach
                .links
                .connect_http(context.from, Deadline::within(DIAL_TIMEOUT));
            let has_succeeded = dialled.await.is_ok();
            let mut failed_dials = shared.failed_dials.write();
            if has_succeeded {
                failed_dials.remove(&context.from);
            } else {
                let failures = failed_dials.entry(context.from).or_default();
                *failures = failures.saturating_add(1);
            }
            Ok(has_succeeded)
        },
    );
}

impl ClusterHandle {
    /// The members that have a link to this node, but cannot open a connection to its address.
    pub fn peers_that_cannot_dial(&self) -> BTreeSet<NodeId> {
        self.shared.peers_that_cannot_dial.read().clone()
    }

    /// The members that have a link to this node, but to whose address it cannot open a connection.
    pub fn undialable_peers(&self) -> BTreeSet<NodeId> {
        let mut failed_dials = self.shared.failed_dials.read().clone();
        failed_dials.retain(|node, failures| {
            *failures >= FAILED_DIALS_MIN && self.links().is_some_and(|links| links.is_up(*node))
        });
        failed_dials.into_keys().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testkit::lone_member;

    #[test]
    fn a_found_address_holds_until_the_member_announces_its_next_start() {
        let mut member = lone_member(NodeId::from_ulid(ulid::Ulid(1)));
        member.cluster_address = "beta.example.org:7501".to_owned();
        let at = FoundAddress {
            address: SocketAddr::from(([192, 0, 2, 8], 7501)),
            generation: member.generation,
        };
        let found = FoundAddresses::from([(member.id, at)]);
        assert_eq!(address_of(&member, &found), "192.0.2.8:7501");
        member.generation = Generation(member.generation.0 + 1);
        assert_eq!(address_of(&member, &found), "beta.example.org:7501");
    }
}
