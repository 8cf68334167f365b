//! Servers that run on one node of the cluster: child processes, and servers that each person uses with a separate
//! [account](crate::upstream::credentials::account).
//!
//! All clients share one process. If the server's entry says so, each principal or session has a process, or each set of
//! capabilities ([`Profile`](troupe_protocol::mcp::Profile)).
//!
//! Each server has an owner, the node that its address `upstream/NAME` belongs to. The connection of one principal or session has
//! an address of its own, `upstream/NAME/DIGEST`. A process has its owners from the server's placement; each replica of a stateless
//! server is an owner. Every other node forwards calls to an owner, byte for byte.
//! Each node has its own connections to other HTTP servers, but calls in a person's [session](super::session) take the same way.
//!
//! # Layout
//! - `server`: [`PlacedServer`], a server on any node: finds its owner, and follows it when it moves
//! - `remote`: requests to a server on another node, and the state that the caller's node keeps
//! - `replicas`: which replica gets a call
//! - `host`: the owner's side: answers other nodes, and hands over servers that it no longer owns
//! - `pinning`: a process stays on this node when its former node returns
//! - `attempts`: how often a request is repeated while the owner changes, and after its loss
//! - `leaving`: running calls finish before the node gives its servers away; `finishing`: calls that take longer
//! - `wire`: the messages between the two
//! - `interim_messages`: notifications and questions that precede a reply
//! - `news`: what each node publishes about the servers it runs
//!
//! Only its owners execute new calls of a server: a process starts only while the cluster locates the address on this node
//! ([`ClusterHandle::locate`](troupe_cluster::ClusterHandle::locate)). The cluster does so only after the previous
//! owner's host has finished or its lease has ended. A planned move cuts no call: a former process with running calls
//! stays until they have ended. Unless the server is stateless, its next process [waits](super::HomeManager) for that.

mod attempts;
mod finishing;
mod host;
mod interim_messages;
mod leaving;
mod news;
mod pinning;
mod remote;
mod replicas;
mod server;
mod wire;

use troupe_cluster::ClusterHandle;
use troupe_protocol::cluster::{Address, EntityKind};
use troupe_protocol::id::NodeId;
use troupe_protocol::server::{ServerName, Transport};

use crate::upstream::call::connection_key::ConnectionIdentity;

pub(super) use finishing::FinishingServers;
pub(super) use host::UpstreamsHost;
pub(super) use leaving::DrainState;
pub(super) use news::{RemoteStatuses, UpstreamNews, read_others, share_logs};
pub(super) use pinning::keep_processes;
pub(super) use remote::RemoteServer;
pub(super) use server::{PlacedServer, run_at_owner, runs_here, watch_remotely};

/// The address of the connections to a server that have this identity.
pub(super) fn address_of(name: &ServerName, identity: &ConnectionIdentity) -> Address {
    match identity.digest() {
        None => Address::new(EntityKind::Upstream, name.as_str()),
        Some(digest) => Address::new(EntityKind::Upstream, format!("{name}/{digest}")),
    }
}

/// The address to which a request goes: that of the chosen replica, if any. A replica that is still starting gets none of its own
/// node's requests.
fn route(
    cluster: &ClusterHandle,
    name: &ServerName,
    identity: &ConnectionIdentity,
    replica: Option<NodeId>,
) -> Address {
    let former_replica = || {
        let placement = cluster.placement_of(name.as_str())?;
        let moving = placement.moving.as_ref()?;
        (moving.starts_first && moving.to == cluster.node_id()).then_some(moving.from)
    };
    match replica.or_else(former_replica) {
        Some(node) if identity.is_shared() => Address::of_replica(name.as_str(), node),
        _ => address_of(name, identity),
    }
}

/// Whether a server with this transport is a process, of which the cluster runs one.
pub(super) fn is_process(transport: &Transport) -> bool {
    matches!(transport, Transport::Stdio { .. })
}

/// Why no node runs a server whose node is away, and what to do.
fn why_away(cluster: &ClusterHandle, name: &ServerName) -> Option<String> {
    let placement = cluster.placement_of(name.as_str())?;
    let node = *placement.nodes.first()?;
    let stays = placement.stays.as_ref()?;
    if cluster.membership().is_alive(node) {
        return None;
    }
    let remedy = format!("`troupe server move {name} NODE --leave-files`");
    Some(match cluster.membership().members.get(&node) {
        Some(member) => format!(
            "its node {} is away, and {stays}. Start that node, or run {remedy}",
            member.name
        ),
        None => format!("its node is not a member of this cluster, and {stays}. Run {remedy}"),
    })
}
