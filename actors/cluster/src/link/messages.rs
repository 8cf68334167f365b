//! The links' interface for the rest of the node.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use tokio::sync::{broadcast, watch};
use tokio::time::Instant;
use troupe_protocol::cluster::{Generation, LinkStatus};
use troupe_protocol::error::Code;
use troupe_protocol::id::NodeId;
use troupe_protocol::wire::MESSAGE_BYTES_MAX;

use super::actor::LinksMessage;
use super::connection::PeerConnection;
use super::error::{LinkError, ServiceError};
use super::handshake;
use super::service::{LinkContext, LinkService, Service};
use super::settings::REDIAL_MS_MIN;
use super::shared::LinkManagerState;
use super::stream::{LinkStream, PartSender, remote_error};
use crate::identity::{EnrolDesk, PortProtocol};
use troupe_runtime::{Deadline, trace};

/// Another node of the cluster and where it listens.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Peer {
    pub id: NodeId,
    /// Where, as `host:port`.
    pub address: String,
}

/// A link went up or down.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LinkEvent {
    Up {
        node: NodeId,
        /// The other node's start count.
        generation: Generation,
    },
    /// The link is closed; a reconnect follows.
    Down { node: NodeId },
}

/// A stream of bytes to or from another node, whose certificate has been checked.
pub type NodeStream = tokio_rustls::TlsStream<tokio::net::TcpStream>;

/// A stream on which another node speaks HTTP to this one.
#[derive(Debug)]
pub struct HttpStream {
    /// The sender, as its certificate names it.
    pub from: NodeId,
    pub stream: NodeStream,
}

/// Decides which other nodes may have connections to this one.
pub trait PeerFilter: Send + Sync + 'static {
    /// Accepts or refuses a node that has a valid certificate.
    ///
    /// # Errors
    /// The reason for the refusal, which the other node receives.
    fn let_in(&self, node: NodeId) -> Result<(), ServiceError>;

    /// Checks that the cluster can have a link to a node of this release.
    ///
    /// # Errors
    /// The reason for the refusal, which the other node receives.
    fn check_release(&self, _node: NodeId, _version: &str) -> Result<(), ServiceError> {
        Ok(())
    }
}

/// This node's links to all others. Cheap to clone.
///
/// A node may also ask itself: its services answer directly.
#[derive(Debug, Clone)]
pub struct LinksHandle {
    pub(super) shared: Arc<LinkManagerState>,
}

impl LinksHandle {
    /// Sends a request to a service of another node. Always completes: with the response, at the deadline, or
    /// when the connection ends.
    pub async fn ask(
        &self,
        to: NodeId,
        service: Service,
        request: Bytes,
        deadline: Deadline,
    ) -> Result<Bytes, LinkError> {
        if to == self.shared.own.node {
            return self.ask_self(service, request, deadline).await;
        }
        self.connection(to)?.ask(service, request, deadline).await
    }

    /// Asks as [`ask`](Self::ask), with parts (progress, pieces of a long answer, events) before the answer.
    ///
    /// # Errors
    /// See [`LinkError`]; later errors arrive as the stream's end.
    pub async fn stream(
        &self,
        to: NodeId,
        service: Service,
        request: Bytes,
        deadline: Deadline,
    ) -> Result<LinkStream, LinkError> {
        if to == self.shared.own.node {
            let handler = self.own_service(service)?;
            let begin = |parts| handler.ask(to, request, context(deadline, parts));
            return Ok(LinkStream::local(to, deadline, begin));
        }
        let connection = self.connection(to)?;
        let (question, items) = connection.open_stream(service, request, deadline).await?;
        Ok(LinkStream::remote(to, deadline, question, items))
    }

    /// Sends a one-way message to a service of another node, with at-most-once delivery. Messages of up to 4
    /// KiB overtake larger ones.
    ///
    /// # Errors
    /// [`LinkError::Unreachable`], [`LinkError::Overloaded`], [`LinkError::TooLarge`].
    pub fn tell(&self, to: NodeId, service: Service, message: Bytes) -> Result<(), LinkError> {
        if to == self.shared.own.node {
            self.own_service(service)?.tell(to, message);
            return Ok(());
        }
        self.connection(to)?.tell(service, &message)
    }

    /// Registers the handler of a service on this node.
    pub fn serve(&self, service: Service, handler: Arc<dyn LinkService>) {
        self.shared.services.set(service, &handler);
    }

    /// Sets the handler that admits new nodes. Without one, no node is admitted.
    pub fn enrol_with(&self, desk: Arc<dyn EnrolDesk>) {
        *self.shared.desk.write() = Some(desk);
    }

    /// Replaces the list of all other nodes. Of two nodes the one with the lower ID dials first. Links to nodes that are no
    /// longer in the list are closed and not accepted again.
    pub fn connect_to(&self, peers: Vec<Peer>) {
        *self.shared.next_peers.lock() = Some(peers);
        // If the mailbox is full, the actor takes the list at its next tick.
        let _ = self.shared.mailbox.tell(LinksMessage::ConnectTo);
    }

    /// Sets the filter of peers. Without one, every node with a certificate of the cluster may connect.
    pub fn guard_with(&self, gate: Arc<dyn PeerFilter>) {
        *self.shared.gate.write() = Some(gate);
    }

    /// The message of a peer that refused this node because it was removed from the cluster; `None` if no
    /// peer has.
    pub fn dismissed(&self) -> watch::Receiver<Option<String>> {
        self.shared.dismissed.subscribe()
    }

    /// Why a running peer is refused because of its release, if there is such a peer. Waits until each peer has been dialled.
    pub async fn incompatible_peer(&self, deadline: Deadline) -> Option<String> {
        loop {
            let mut closed = self.status();
            closed.retain(|link| !self.is_up(link.node));
            let refused = closed
                .iter()
                .find(|link| link.was_refused_with(Code::WireVersionUnsupported));
            if refused.is_some() || closed.iter().all(|link| link.last_error.is_some()) || deadline.is_over()
            {
                return refused?.last_error.clone();
            }
            tokio::time::sleep(Duration::from_millis(REDIAL_MS_MIN)).await;
        }
    }

    /// Ends the connection to a node that is known to be gone, so that open requests fail at once. A new connection is tried.
    pub fn cut(&self, node: NodeId, reason: &str) {
        let reason = reason.to_owned();
        let _ = self.shared.mailbox.tell(LinksMessage::Cut { node, reason });
    }

    /// Whether there is an open link to a node.
    pub fn is_up(&self, node: NodeId) -> bool {
        self.shared.connection(node).is_some()
    }

    /// How long the link to a peer has been down; `None` if it is up.
    pub fn down_for(&self, node: NodeId) -> Option<Duration> {
        let down_since = self.shared.board.lock().get(&node)?.down_since;
        (!self.is_up(node)).then(|| down_since.elapsed())
    }

    /// The time since a peer fell silent: on its present connection, if that has lasted longer than `pause_max`, or else on the
    /// last one that ended.
    pub fn since_silence(&self, node: NodeId, pause_max: Duration) -> Option<Duration> {
        let present = self.shared.live.load().get(&node).cloned();
        let present = present.filter(|link| link.has_ended() || link.heard_at().elapsed() > pause_max);
        let silent_since = match present {
            Some(connection) => connection.heard_at(),
            None => self.shared.board.lock().get(&node)?.silent_since?,
        };
        Some(silent_since.elapsed())
    }

    /// Since when the link to a node has been open, if it is.
    pub fn open_since(&self, node: NodeId) -> Option<Instant> {
        self.shared
            .connection(node)
            .map(|connection| connection.opened_at())
    }

    /// The status of each link.
    pub fn status(&self) -> Vec<LinkStatus> {
        self.shared.status()
    }

    /// The shortest round trip of the open connection to a node.
    pub fn distance(&self, node: NodeId) -> Option<Duration> {
        self.shared.connection(node)?.pulse().distance()
    }

    /// Events of links that go up or down. A subscriber that lags must read [`status`](Self::status) again.
    pub fn subscribe(&self) -> broadcast::Receiver<LinkEvent> {
        self.shared.events.subscribe()
    }

    /// Completes when the link to a node goes down after this was called. A link detects a silent peer; other
    /// connections to that peer do not.
    pub fn lost(&self, node: NodeId) -> impl Future<Output = ()> + Send + use<> {
        let mut events = self.subscribe();
        let links = self.clone();
        async move {
            loop {
                match events.recv().await {
                    Ok(LinkEvent::Down { node: lost }) if lost == node => return,
                    Ok(_) => {}
                    Err(broadcast::error::RecvError::Lagged(_)) if links.is_up(node) => {}
                    Err(_) => return,
                }
            }
        }
    }

    /// Opens a stream to the HTTP service of another node (`troupe-http/1`).
    ///
    /// # Errors
    /// [`LinkError::Unreachable`], [`LinkError::DeadlineExceeded`].
    pub async fn connect_http(&self, to: NodeId, deadline: Deadline) -> Result<NodeStream, LinkError> {
        let address = self
            .shared
            .board
            .lock()
            .get(&to)
            .and_then(|standing| standing.address.clone());
        let unreachable = LinkError::Unreachable { node: to };
        let Some(address) = address else {
            return Err(unreachable);
        };
        let peer = Peer { id: to, address };
        let dialling = handshake::dial_tls(&self.shared, &peer, PortProtocol::Http);
        match tokio::time::timeout_at(deadline.instant(), dialling).await {
            Ok(Ok(stream)) => Ok(stream),
            Ok(Err(error)) => {
                tracing::debug!(node = %to, %error, "no HTTP stream to the node");
                Err(unreachable)
            }
            Err(_) => Err(LinkError::DeadlineExceeded { node: to }),
        }
    }

    /// The node of this cluster that listens at an address, if one does.
    pub async fn node_at(&self, address: SocketAddr, deadline: Deadline) -> Option<NodeId> {
        let identified = handshake::identify(&self.shared, address);
        tokio::time::timeout_at(deadline.instant(), identified)
            .await
            .ok()?
            .ok()
    }

    /// Ignores earlier reports that this node was removed: a majority says that it is a member.
    pub fn forget_dismissal(&self) {
        self.shared.dismissed.send_replace(None);
    }

    fn connection(&self, to: NodeId) -> Result<Arc<PeerConnection>, LinkError> {
        let connection = self.shared.connection(to);
        connection.ok_or(LinkError::Unreachable { node: to })
    }

    fn own_service(&self, service: Service) -> Result<Arc<dyn LinkService>, LinkError> {
        let node = self.shared.own.node;
        let handler = self.shared.services.get(service as u8);
        handler.ok_or(LinkError::Unreachable { node })
    }

    async fn ask_self(
        &self,
        service: Service,
        request: Bytes,
        deadline: Deadline,
    ) -> Result<Bytes, LinkError> {
        let node = self.shared.own.node;
        if request.len() > MESSAGE_BYTES_MAX {
            let bytes = request.len();
            return Err(LinkError::TooLarge { bytes });
        }
        let handler = self.own_service(service)?;
        let answering = handler.ask(node, request, context(deadline, PartSender::unwanted()));
        match tokio::time::timeout_at(deadline.instant(), answering).await {
            Ok(answered) => answered.map_err(remote_error),
            Err(_) => Err(LinkError::DeadlineExceeded { node }),
        }
    }
}

fn context(deadline: Deadline, parts: PartSender) -> LinkContext {
    LinkContext {
        deadline,
        trace: trace::current(),
        parts,
    }
}
