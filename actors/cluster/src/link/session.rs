//! The sessions of ractor_cluster; the only module that uses that library.
//!
//! Each connection has a `NodeSession` in Isolated mode, supervised by a host of ours. The host stands in for
//! the library's `NodeServer`, which would open a listener of its own, choose among connections by rules that
//! let a dead one win over its successor, and know nothing of generations. `state` has decided before which
//! peers may connect.
//!
//! A node exposes one actor to its peers, the dispatcher. It has no name, because the library unregisters a
//! local actor when a peer's actor of the same name dies. A peer finds it among the session's own children,
//! by the number in the hello, because all nodes in one process share the process groups, which would let one
//! node impersonate another.

use std::sync::{Arc, Weak};

use bytes::Bytes;
use ractor::message::{BoxedDowncastErr, SerializedMessage};
use ractor::{Actor, ActorCell, ActorId, ActorProcessingErr, ActorRef, SupervisionEvent};
use ractor_cluster::node::{NodeConnectionMode, NodeServerSessionInformation, SessionCheckReply};
use ractor_cluster::{NetworkStream, NodeServerMessage, NodeSession, NodeSessionMessage};
use tokio::sync::oneshot;

use super::connection::PeerConnection;
use super::messages::NodeStream;
use super::shared::LinkManagerState;
use super::transport::MeteredStream;

/// The size limit of a message between sessions. It is never reached, since small frames are bounded by the
/// window.
const MESSAGE_BYTES_MAX: u64 = 4 * 1024 * 1024;

/// A batch on its way to a dispatcher.
struct FrameBatch(Vec<u8>);

impl ractor::Message for FrameBatch {
    fn serializable() -> bool {
        true
    }

    fn serialize(self) -> Result<SerializedMessage, BoxedDowncastErr> {
        Ok(SerializedMessage::Cast {
            variant: String::new(),
            args: self.0,
            metadata: None,
        })
    }

    fn deserialize(message: SerializedMessage) -> Result<Self, BoxedDowncastErr> {
        match message {
            SerializedMessage::Cast { args, .. } => Ok(Self(args)),
            _ => Err(BoxedDowncastErr),
        }
    }
}

/// The only actor of this node that its peers see; receives their batches.
struct Dispatcher(Arc<LinkManagerState>);

impl Actor for Dispatcher {
    type Msg = FrameBatch;
    type State = ();
    type Arguments = ();

    async fn pre_start(&self, _: ActorRef<FrameBatch>, (): ()) -> Result<(), ActorProcessingErr> {
        Ok(())
    }

    async fn handle(
        &self,
        _: ActorRef<FrameBatch>,
        batch: FrameBatch,
        (): &mut (),
    ) -> Result<(), ActorProcessingErr> {
        let batch = Bytes::from(batch.0);
        let key = batch.first_chunk().map(|key| u64::from_le_bytes(*key));
        if let Some(connection) = key.and_then(|key| self.0.by_key(key)) {
            connection.receive(&batch);
        }
        Ok(())
    }

    async fn handle_supervisor_evt(
        &self,
        _: ActorRef<FrameBatch>,
        _: SupervisionEvent,
        (): &mut (),
    ) -> Result<(), ActorProcessingErr> {
        Ok(()) // hosts come and go with their connections
    }
}

/// The running dispatcher. It ends when this is dropped, and all sessions with it.
#[derive(Debug)]
pub(super) struct RunningDispatcher(ActorCell);

impl RunningDispatcher {
    /// Starts the dispatcher; the receiver is notified when it stops.
    pub(super) async fn start(
        shared: Arc<LinkManagerState>,
    ) -> Result<(Self, oneshot::Receiver<()>), String> {
        let (dispatcher, ended) = Actor::spawn(None, Dispatcher(shared), ())
            .await
            .map_err(|error| error.to_string())?;
        let (sender, receiver) = oneshot::channel();
        #[expect(
            clippy::disallowed_methods,
            reason = "ends with the dispatcher, which this value ends"
        )]
        tokio::spawn(async move {
            let _ = ended.await;
            let _ = sender.send(());
        });
        Ok((Self(dispatcher.get_cell()), receiver))
    }

    /// Its number, by which peers find it.
    pub(super) fn number(&self) -> u64 {
        self.0.get_id().pid()
    }

    pub(super) fn supervisor(&self) -> SessionSupervisor {
        SessionSupervisor(self.0.clone())
    }
}

impl Drop for RunningDispatcher {
    fn drop(&mut self) {
        self.0.kill();
    }
}

/// The parent of all sessions.
#[derive(Debug, Clone)]
pub(super) struct SessionSupervisor(ActorCell);

/// The arguments of a new session.
pub(super) struct SessionStart {
    pub stream: NodeStream,
    /// Whether the peer dialled.
    pub is_server: bool,
    /// This node's session name; `peer_name` is the one that the peer must use. Both are `id#generation`.
    pub own_name: String,
    pub peer_name: String,
    /// Known to members only. The certificates provide the security; the library requires a cookie.
    pub cookie: String,
    /// The number of the peer's dispatcher.
    pub peer_dispatcher: u64,
    /// The session's ID, which must be unique in this process.
    pub session: u64,
}

/// Opens a session and waits until the peer's dispatcher is there.
pub(super) async fn open(
    supervisor: SessionSupervisor,
    connection: &Arc<PeerConnection>,
    start: SessionStart,
) -> Result<(), String> {
    let (ready, is_ready) = oneshot::channel();
    let peer_dispatcher = start.peer_dispatcher;
    let host = SessionHost {
        connection: Arc::downgrade(connection),
        peer_name: start.peer_name.clone(),
    };
    let (host, _) = Actor::spawn_linked(None, host, (start, ready), supervisor.0)
        .await
        .map_err(|error| error.to_string())?;
    let session = is_ready.await;
    let found = session.ok().and_then(|session| {
        let mut actors = session.get_children().into_iter();
        actors.find(|actor| matches!(actor.get_id(), ActorId::Remote { pid, .. } if pid == peer_dispatcher))
    });
    match found {
        Some(dispatcher) => {
            let sending = send_batches(Arc::clone(connection), dispatcher.into());
            connection.serving.lock().own(sending);
            Ok(())
        }
        None => {
            host.stop(None);
            let reason = connection.end_reason();
            Err(if reason.is_empty() {
                "the connection closed before it was ready".to_owned()
            } else {
                reason.to_owned()
            })
        }
    }
}

/// Casts one batch for each write to the socket. The library's mailboxes have neither a bound nor priorities, so frames wait in the
/// outbox instead, where they share batches and small ones overtake large ones.
async fn send_batches(connection: Arc<PeerConnection>, dispatcher: ActorRef<FrameBatch>) {
    while dispatcher.cast(FrameBatch(connection.next_batch().await)).is_ok() {
        connection.flushed.notified().await;
    }
    connection.end("the other node closed the connection");
}

/// Supervises the session of one connection.
struct SessionHost {
    connection: Weak<PeerConnection>,
    peer_name: String,
}

struct HostState {
    session: ActorRef<NodeSessionMessage>,
    ready: Option<oneshot::Sender<ActorCell>>,
}

impl SessionHost {
    fn end(&self, myself: &ActorRef<NodeServerMessage>, reason: &str) {
        if let Some(connection) = self.connection.upgrade() {
            connection.end(reason);
        }
        myself.stop(None);
    }
}

impl Actor for SessionHost {
    type Msg = NodeServerMessage;
    type State = HostState;
    type Arguments = (SessionStart, oneshot::Sender<ActorCell>);

    async fn pre_start(
        &self,
        myself: ActorRef<NodeServerMessage>,
        (start, ready): Self::Arguments,
    ) -> Result<HostState, ActorProcessingErr> {
        // The library does not export this field's type, so the type is inferred.
        let mut name = default_of(|information: NodeServerSessionInformation| information.peer_name);
        name.name.clone_from(&start.own_name);
        name.connection_string = start.own_name;
        let session = NodeSession::new(
            start.session,
            start.is_server,
            start.cookie,
            myself.clone(),
            name,
            NodeConnectionMode::Isolated,
        );
        let connection = self.connection.upgrade().ok_or("the connection has ended")?;
        let (reader, writer) = tokio::io::split(start.stream);
        let stream = NetworkStream::External {
            peer_label: Some(start.peer_name),
            local_label: None,
            reader: Box::new(MeteredStream::new(reader, &connection)),
            writer: Box::new(MeteredStream::new(writer, &connection)),
        };
        let session = session.with_max_inbound_frame_size(MESSAGE_BYTES_MAX);
        let (session, _) = Actor::spawn_linked(None, session, stream, myself.get_cell()).await?;
        Ok(HostState {
            session,
            ready: Some(ready),
        })
    }

    async fn handle(
        &self,
        myself: ActorRef<NodeServerMessage>,
        message: NodeServerMessage,
        state: &mut HostState,
    ) -> Result<(), ActorProcessingErr> {
        match message {
            NodeServerMessage::UpdateSession { name, .. } if name.name != self.peer_name => {
                self.end(
                    &myself,
                    "the other node introduced itself with two different names",
                );
            }
            NodeServerMessage::CheckSession { reply, .. } => {
                let _ = reply.send(SessionCheckReply::NoOtherConnection);
            }
            NodeServerMessage::ConnectionReady(_) => {
                if let Some(ready) = state.ready.take() {
                    let _ = ready.send(state.session.get_cell());
                }
            }
            _ => {}
        }
        Ok(())
    }

    async fn handle_supervisor_evt(
        &self,
        myself: ActorRef<NodeServerMessage>,
        event: SupervisionEvent,
        _: &mut HostState,
    ) -> Result<(), ActorProcessingErr> {
        match event {
            SupervisionEvent::ActorTerminated(_, _, reason) => {
                let reason = reason.map_or_else(
                    || "the connection closed".to_owned(),
                    |reason| format!("the connection closed: {reason}"),
                );
                self.end(&myself, &reason);
            }
            SupervisionEvent::ActorFailed(_, error) => {
                self.end(&myself, &format!("the connection failed: {error}"));
            }
            _ => {}
        }
        Ok(())
    }

    async fn post_stop(
        &self,
        myself: ActorRef<NodeServerMessage>,
        _: &mut HostState,
    ) -> Result<(), ActorProcessingErr> {
        self.end(&myself, "this node closed the connection");
        Ok(())
    }
}

/// The default of a type that a field has, for types that cannot be named.
fn default_of<S, T: Default>(_: impl Fn(S) -> Option<T>) -> T {
    T::default()
}
