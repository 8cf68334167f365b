//! The actor that keeps this node a member: it announces each start in the log, and gives the links the list
//! of members. Also the filter that refuses connections of non-members.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use serde_json::json;
use tokio::sync::watch;
use troupe_protocol::cluster::{Member, Membership};
use troupe_protocol::error::Code;
use troupe_protocol::id::{ActorPath, NodeId};

use super::addresses::{self, FoundAddresses, MemberSearch};
use super::context::ClusterContext;
use super::handle::ClusterHandle;
use super::link::{LinksHandle, Peer, PeerFilter, ServiceError};
use super::log::{LogHandle, MemberCommand};
use super::trust::TrustRenewer;
use troupe_protocol::cluster::{ClusterFormat, NodeLabels};
use troupe_runtime::{Actor, ActorError, ChildSpec, Context, Deadline, Mailbox, System};

/// The timeout of one attempt to announce this node's start.
const ANNOUNCE_TIMEOUT: Duration = Duration::from_secs(5);
/// The pause after an attempt that failed.
const ANNOUNCE_AGAIN: Duration = Duration::from_millis(200);

const MAILBOX_MESSAGES_MAX: u32 = 16;

/// Messages to the entrance's actor.
#[derive(Debug, strum::IntoStaticStr)]
pub(super) enum EntranceMessage {
    /// The membership has changed.
    Applied(Arc<Membership>),
    /// The log has recorded this start of the node.
    Announced,
    /// These members listen at addresses that the log may lack.
    Found(FoundAddresses),
}

/// The dependencies of the entrance's actor.
#[derive(Clone)]
pub(super) struct EntranceDependencies {
    pub cluster: ClusterHandle,
    pub log: LogHandle,
    pub links: LinksHandle,
    pub trust: TrustRenewer,
    /// This node as it is now.
    pub own: Member,
    pub labels: NodeLabels,
    /// Whether this node has founded the cluster.
    pub is_founder: bool,
    /// The members named in the answer to the join request, until the log has arrived.
    pub first_peers: BTreeMap<NodeId, String>,
    pub search: MemberSearch,
}

pub(super) struct Entrance {
    parts: EntranceDependencies,
    peers: usize,
    is_announced: bool,
    found: FoundAddresses,
}

impl Entrance {
    fn connect_to_members(&mut self, membership: &Membership) {
        let peers = peers_of(&self.parts, membership, &self.found);
        self.peers = peers.len();
        self.parts.links.connect_to(peers);
    }

    fn search_members(&self, ctx: &Context<Self>) {
        if self.parts.search.discovery.is_empty() {
            return;
        }
        let parts = self.parts.clone();
        ctx.spawn_to_self("look for members", async move {
            EntranceMessage::Found(parts.search.next(&parts.cluster, &parts.links).await)
        });
    }
}

/// Accepts connections of members only. A certificate is not enough: a removed node still has a valid one,
/// and can create more with the key of the authority.
pub(super) struct MembersOnly {
    pub own: NodeId,
    pub memberships: watch::Receiver<Arc<Membership>>,
    /// Weak, to avoid a cycle: the context holds the links, which own this filter.
    pub shared: Weak<ClusterContext>,
}

impl PeerFilter for MembersOnly {
    fn let_in(&self, node: NodeId) -> Result<(), ServiceError> {
        let membership = Arc::clone(&self.memberships.borrow());
        let knows_all = self.shared.upgrade().is_some_and(|shared| shared.lease.is_held());
        may_come_in(&membership, node, knows_all)
    }

    fn check_release(&self, node: NodeId, version: &str) -> Result<(), ServiceError> {
        check_release(&self.memberships.borrow(), self.own, node, version)
    }
}

/// Refuses a node of the previous release while the cluster has not finished the upgrade to that release.
fn check_release(
    membership: &Membership,
    own: NodeId,
    node: NodeId,
    version: &str,
) -> Result<(), ServiceError> {
    let is_previous = ClusterFormat::of_release(version) < ClusterFormat::CURRENT;
    match membership.obsolete_member([own, node]) {
        Some(obsolete) if is_previous => {
            let detail = format!(
                "node {node} has release {version}, which cannot work beside release {} while the member {} has release \
                 {}. Upgrade all nodes to {} first, or stop all nodes and upgrade them together",
                env!("CARGO_PKG_VERSION"),
                obsolete.name,
                obsolete.version,
                ClusterFormat::OLDEST_PEER.first_release()
            );
            Err(ServiceError::new(Code::WireVersionUnsupported, detail))
        }
        _ => Ok(()),
    }
}

/// Without a lease this node may lag behind: an unknown node may have joined since, and may be the one that
/// brings this node up to date.
fn may_come_in(membership: &Membership, node: NodeId, knows_all: bool) -> Result<(), ServiceError> {
    if membership.members.contains_key(&node) {
        return Ok(());
    }
    if membership.removed.contains_key(&node) {
        let detail = format!(
            "node {node} was removed from the cluster. To join again, start the node with an empty data folder"
        );
        return Err(ServiceError::new(Code::JoinRefused, detail));
    }
    if !knows_all {
        return Ok(());
    }
    let detail = format!("node {node} is not a member of the cluster");
    Err(ServiceError::new(Code::NodeNotFound, detail))
}

/// The entrance's actor, for the cluster's supervisor.
pub(super) fn child(system: &System, path: ActorPath, parts: EntranceDependencies) -> ChildSpec {
    let mailbox = Mailbox::new(system, path, MAILBOX_MESSAGES_MAX);
    ChildSpec::actor(mailbox, move || Entrance {
        parts: parts.clone(),
        peers: 0,
        is_announced: false,
        found: FoundAddresses::new(),
    })
}

impl Actor for Entrance {
    type Message = EntranceMessage;
    const KIND: &'static str = "entrance";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        let mut memberships = self.parts.log.membership();
        let own = ctx.mailbox().clone();
        ctx.spawn("follow the membership", async move {
            memberships.mark_changed();
            while memberships.changed().await.is_ok() {
                memberships.mark_unchanged();
                // The latest membership must arrive: no later message would replace it.
                let applied = || EntranceMessage::Applied(Arc::clone(&memberships.borrow()));
                own.tell_surely(applied).await;
            }
        });
        ctx.spawn_untraced("catch up with the majority", self.parts.trust.clone().renew());
        let parts = self.parts.clone();
        ctx.spawn("announce labels", announce_labels(parts.clone()));
        ctx.spawn_untraced(
            "check this node's address",
            addresses::check_own_address(parts.cluster.clone(), parts.links.clone()),
        );
        self.search_members(ctx);
        ctx.spawn_to_self("announce", async move {
            announce(&parts).await;
            EntranceMessage::Announced
        });
        Ok(())
    }

    async fn handle(&mut self, message: EntranceMessage, ctx: &Context<Self>) -> Result<(), ActorError> {
        match message {
            EntranceMessage::Applied(membership) => self.connect_to_members(&membership),
            EntranceMessage::Found(found) => {
                self.found.extend(found);
                let membership = Arc::clone(&self.parts.log.membership().borrow());
                self.connect_to_members(&membership);
                self.search_members(ctx);
            }
            EntranceMessage::Announced => self.is_announced = true,
        }
        Ok(())
    }

    fn snapshot(&self) -> serde_json::Value {
        json!({ "peers": self.peers, "is_announced": self.is_announced, "is_founder": self.parts.is_founder })
    }
}

fn peers_of(parts: &EntranceDependencies, membership: &Membership, found: &FoundAddresses) -> Vec<Peer> {
    let mut addresses = parts.first_peers.clone();
    if membership.members.contains_key(&parts.own.id) {
        let others = membership
            .members
            .values()
            .filter(|member| member.id != parts.own.id);
        addresses = others
            .map(|member| (member.id, addresses::address_of(member, found)))
            .collect();
    }
    addresses
        .into_iter()
        .map(|(id, address)| Peer { id, address })
        .collect()
}

/// Records this node's start in the log, and retries until that succeeds.
async fn announce(parts: &EntranceDependencies) {
    let mut memberships = parts.log.membership();
    loop {
        let membership = Arc::clone(&memberships.borrow_and_update());
        let command = match membership.members.get(&parts.own.id) {
            Some(known) if is_as_known(&parts.own, known) => return,
            Some(_) => started(&parts.own),
            None if parts.is_founder && membership.members.is_empty() => {
                MemberCommand::Add(parts.own.clone())
            }
            // A new node that has not received the log yet, or a removed member.
            None => match memberships.changed().await {
                Ok(()) => continue,
                Err(_) => return,
            },
        };
        match parts
            .log
            .change(command, Deadline::within(ANNOUNCE_TIMEOUT))
            .await
        {
            Ok(_) => {}
            Err(error) => {
                tracing::debug!(%error, "cannot report the start of this node to the cluster yet; retrying");
                tokio::time::sleep(ANNOUNCE_AGAIN).await;
            }
        }
    }
}

/// Keeps this node's labels in the log current.
async fn announce_labels(parts: EntranceDependencies) {
    let mut memberships = parts.log.membership();
    let id = parts.own.id;
    loop {
        let membership = Arc::clone(&memberships.borrow_and_update());
        let known = membership.labels.get(&id).cloned().unwrap_or_default();
        if membership.members.contains_key(&id) && known != parts.labels {
            let labels = parts.labels.clone();
            let command = MemberCommand::SetLabels { id, labels };
            if parts
                .log
                .change(command, Deadline::within(ANNOUNCE_TIMEOUT))
                .await
                .is_err()
            {
                tokio::time::sleep(ANNOUNCE_AGAIN).await;
            }
        } else if memberships.changed().await.is_err() {
            return;
        }
    }
}

fn is_as_known(own: &Member, known: &Member) -> bool {
    known.generation >= own.generation
        && known.cluster_address == own.cluster_address
        && known.edge_address == own.edge_address
        && known.version == own.version
}

fn started(own: &Member) -> MemberCommand {
    MemberCommand::Started {
        id: own.id,
        generation: own.generation,
        cluster_address: own.cluster_address.clone(),
        edge_address: own.edge_address.clone(),
        version: own.version.clone(),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use troupe_protocol::cluster::{Epoch, Generation, MemberState, Role};
    use ulid::Ulid;

    use super::*;

    fn node(number: u128) -> NodeId {
        NodeId::from_ulid(Ulid(number))
    }

    fn member(number: u128, version: &str) -> (NodeId, Member) {
        let member = Member {
            id: node(number),
            name: format!("node-{number}").parse().unwrap(),
            generation: Generation(1),
            role: Role::Voter,
            state: MemberState::Up,
            cluster_address: String::new(),
            edge_address: String::new(),
            version: version.to_owned(),
            joined_at: jiff::Timestamp::UNIX_EPOCH.into(),
        };
        (member.id, member)
    }

    #[test]
    fn the_previous_release_gets_no_link_while_a_third_member_is_older() {
        let check = |versions: [&str; 3], peer: &str| {
            let members = (1..)
                .zip(versions)
                .map(|(number, version)| member(number, version));
            let membership = Membership {
                members: members.collect(),
                ..Membership::default()
            };
            check_release(&membership, node(1), node(2), peer)
        };
        check(["0.6.0"; 3], "0.6.0").unwrap();
        // The two have just been upgraded, and have not announced it yet.
        check(["0.5.0", "0.5.0", "0.6.0"], "0.6.0").unwrap();
        check(["0.3.0"; 3], env!("CARGO_PKG_VERSION")).unwrap();
        let refused = check(["0.6.0", "0.6.0", "0.5.0"], "0.6.0").unwrap_err();
        assert_eq!(refused.code, Code::WireVersionUnsupported);
    }

    #[test]
    fn unknown_nodes_are_accepted_only_by_a_node_that_may_lag_behind() {
        let membership = Membership {
            members: BTreeMap::from([member(1, "")]),
            removed: BTreeMap::from([(node(2), Epoch(3))]),
            ..Membership::default()
        };
        for knows_all in [true, false] {
            may_come_in(&membership, node(1), knows_all).unwrap();
            let removed = may_come_in(&membership, node(2), knows_all).unwrap_err();
            assert_eq!(removed.code, Code::JoinRefused);
        }
        let stranger = may_come_in(&membership, node(3), true).unwrap_err();
        assert_eq!(stranger.code, Code::NodeNotFound);
        may_come_in(&membership, node(3), false).unwrap();
    }
}
