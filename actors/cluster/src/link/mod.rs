//! Links: the connections between the nodes of a cluster.
//!
//! A link joins two nodes for as long as both are members. It has one connection at a time, and reconnects
//! whenever that is lost. Nodes send requests with deadlines to each other's services, and every request
//! completes: with its response, at its deadline, or at once when the connection ends.
//!
//! # Layout
//! - `messages`: [`LinksHandle`], with which the rest of the node sends requests and one-way messages, and
//!   opens streams
//! - `service`: [`LinkService`], which serves requests; `stream`: partial results before the response
//! - `actor`: the actor that maintains the links; `state` decides which links exist, which end dials, and
//!   which peers are accepted
//! - `port`: accepts; `handshake`: TLS, hellos, session, on both sides
//! - `connection`: one connection and its outgoing requests; `serving`: the peer's requests; `incoming`:
//!   received batches
//! - `waiting`: pending requests; `window`: flow control
//! - `outbox`: the send queue, with small frames ahead of large ones and a limit on bytes in flight;
//!   `assembly`: reassembles large frames
//! - `pulse`: round-trip times, clock skew and failure detection
//! - `session`: ractor_cluster, which carries batches as casts to the peer's dispatcher; `transport`: its stream
//!
//! State here is cached.

mod actor;
mod assembly;
mod connection;
mod error;
mod handshake;
mod incoming;
mod messages;
mod outbox;
mod port;
mod pulse;
mod service;
mod serving;
mod session;
mod settings;
mod shared;
mod state;
mod stream;
mod transport;
mod waiting;
mod window;

#[cfg(test)]
mod tests;

use std::sync::Arc;

use tokio::sync::{broadcast, mpsc};
use troupe_protocol::cluster::Generation;
use troupe_protocol::id::ActorPath;

use crate::identity::ClusterIdentity;
use troupe_runtime::{ChildSpec, Mailbox, System, mailbox};

pub use error::{LinkError, ServiceError};
pub use messages::{HttpStream, LinkEvent, LinksHandle, NodeStream, Peer, PeerFilter};
pub use port::NodePort;
pub use service::{LinkContext, LinkService, Service};
pub use settings::LinkSettings;
pub use stream::{LinkStream, PartSender, StreamItem};

use actor::LinksActor;
use connection::PeerStart;
use settings::HTTP_STREAMS_MAX;
use shared::LinkManagerState;

/// Events that may wait for one slow subscriber.
const EVENTS_MAX: usize = 256;

/// The links of a node, before they start.
#[derive(Debug)]
pub struct NodeLinks {
    /// For requests to other nodes. Usable at once, but no node is reachable before the actor runs.
    pub handle: LinksHandle,
    pub child: ChildSpec,
    /// Streams with HTTP requests from other nodes; the receiver serves them.
    pub http: mpsc::Receiver<HttpStream>,
}

/// Creates the links of a node from its identity and its bound port.
pub fn links(
    system: &System,
    path: ActorPath,
    identity: Arc<ClusterIdentity>,
    generation: Generation,
    port: NodePort,
    settings: LinkSettings,
) -> NodeLinks {
    let mailbox = Mailbox::new(system, path, mailbox::MESSAGES_MAX);
    let (http, http_accepted) = mpsc::channel(HTTP_STREAMS_MAX);
    let own = PeerStart {
        node: identity.node(),
        generation,
        instance: fastrand::u64(..),
    };
    let events = broadcast::Sender::new(EVENTS_MAX);
    let shared = LinkManagerState::new(own, identity, settings, mailbox.clone(), events, http);
    let handle = LinksHandle {
        shared: Arc::clone(&shared),
    };
    let child = ChildSpec::actor(mailbox, move || {
        LinksActor::new(Arc::clone(&shared), port.clone())
    });
    NodeLinks {
        handle,
        child,
        http: http_accepted,
    }
}
