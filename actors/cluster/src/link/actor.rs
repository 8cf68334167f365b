//! The actor that maintains the links: accepts, dials and reconnects.
//!
//! Its state is cached: a restart opens all links again. Requests and responses do not pass through its
//! mailbox.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use serde_json::json;
use tokio::time::Instant;
use troupe_protocol::cluster::frame::Hello;
use troupe_protocol::error::Code;
use troupe_protocol::id::NodeId;
use troupe_runtime::Tick;
use troupe_runtime::clock;

use super::connection::PeerConnection;
use super::error::ServiceError;
use super::handshake;
use super::messages::{LinkEvent, Peer};
use super::port::{self, NodePort};
use super::pulse;
use super::session::RunningDispatcher;
use super::shared::{LinkManagerState, PeerState, SessionParent};
use super::state::{LinkEffect, LinksState};
use troupe_runtime::{Actor, ActorError, Context, Reply};

/// How often ended connections are removed and the certificate is checked.
const TICK: Duration = Duration::from_secs(1);
/// The shortest time between two lines in the log about the same unreachable node.
const UNREACHABLE_LOG_INTERVAL: Duration = Duration::from_secs(60);

/// Messages to the actor.
#[derive(strum::IntoStaticStr)]
pub(super) enum LinksMessage {
    /// There is a new list of peers.
    ConnectTo,
    /// A peer has sent its hello; the reply accepts or refuses the link.
    Admit {
        hello: Box<Hello>,
        reply: Reply<Result<(), ServiceError>>,
    },
    /// A connection is open.
    Opened(Arc<PeerConnection>),
    /// A connection has ended.
    Ended(Arc<PeerConnection>),
    /// It is time to dial.
    DialDue { peer: Peer, attempt: u64 },
    /// An attempt to dial failed.
    DialFailed {
        node: NodeId,
        attempt: u64,
        error: String,
        /// The code of a refusal.
        code: Option<Code>,
    },
    /// A node is known to be gone.
    Cut { node: NodeId, reason: String },
    /// The dispatcher has ended.
    DispatcherEnded,
    /// The periodic tick.
    Tick(Tick),
}

/// The actor.
pub(super) struct LinksActor {
    shared: Arc<LinkManagerState>,
    port: NodePort,
    state: LinksState,
    dispatcher: Option<RunningDispatcher>,
    /// The last log entry about each unreachable node, and its time.
    unreachable: HashMap<NodeId, (String, Instant)>,
}

impl LinksActor {
    /// `peers` are the peers known before a restart of the actor.
    pub(super) fn new(shared: Arc<LinkManagerState>, port: NodePort) -> Self {
        Self {
            state: LinksState::new(shared.own.node, shared.settings.redial_ms_max),
            shared,
            port,
            dispatcher: None,
            unreachable: HashMap::new(),
        }
    }

    /// Logs once that a node is unreachable, and again if the reason changes, at most once per
    /// [`UNREACHABLE_LOG_INTERVAL`].
    fn log_unreachable(&mut self, node: NodeId, reason: &str) {
        let is_known = self
            .unreachable
            .get(&node)
            .is_some_and(|(logged, at)| logged == reason || at.elapsed() < UNREACHABLE_LOG_INTERVAL);
        if !is_known {
            tracing::warn!(%node, reason, "node unreachable");
            self.unreachable.insert(node, (reason.to_owned(), Instant::now()));
        }
    }

    fn carry_out(&mut self, effects: impl IntoIterator<Item = LinkEffect>, ctx: &Context<Self>) {
        for effect in effects {
            match effect {
                LinkEffect::Close { node, reason } => self.cut(node, reason),
                LinkEffect::Dial { peer, attempt, after } if after.is_zero() => self.dial(peer, attempt, ctx),
                LinkEffect::Dial { peer, attempt, after } => {
                    self.standing(peer.id, |standing| standing.is_connecting = true);
                    ctx.send_after(after, LinksMessage::DialDue { peer, attempt });
                }
            }
        }
    }

    fn dial(&mut self, peer: Peer, attempt: u64, ctx: &Context<Self>) {
        if !self.state.is_due(peer.id, attempt) {
            return;
        }
        self.standing(peer.id, |standing| standing.is_connecting = true);
        let shared = Arc::clone(&self.shared);
        let mailbox = ctx.mailbox().clone();
        ctx.spawn("dial", async move {
            let dialled = handshake::dial(&shared, &peer).await;
            if let Err(error) = dialled {
                let code = match &error {
                    handshake::HandshakeError::Refused(refusal) => Some(refusal.code),
                    _ => None,
                };
                let error = format!("{}: {error}", peer.address);
                let failed = || LinksMessage::DialFailed {
                    node: peer.id,
                    attempt,
                    error: error.clone(),
                    code,
                };
                // Without this message, no further attempt follows.
                mailbox.tell_surely(failed).await;
            }
        });
    }

    fn cut(&mut self, node: NodeId, reason: &str) {
        let connection = self.shared.live.load().get(&node).cloned();
        if let Some(connection) = connection {
            connection.end(reason);
        }
    }

    fn opened(&mut self, connection: Arc<PeerConnection>, ctx: &Context<Self>) {
        let node = connection.peer();
        let start = connection.agreement().peer;
        let before = self.shared.live.load().get(&node).cloned();
        if let Some(before) = before {
            before.end("the other node opened a new connection");
            self.forget(&before);
        }
        self.state.opened(start, connection.agreement().own_key);
        self.change_live(|live| {
            live.insert(node, Arc::clone(&connection));
        });
        self.standing(node, |standing| {
            standing.is_connecting = false;
            standing.opened += 1;
        });
        match self.unreachable.remove(&node) {
            Some(_) => tracing::info!(%node, "node reachable again"),
            None => tracing::info!(%node, generation = %start.generation, "connected to a node"),
        }
        let _ = self.shared.events.send(LinkEvent::Up {
            node,
            generation: start.generation,
        });
        let settings = self.shared.settings.clone();
        let mailbox = ctx.mailbox().clone();
        ctx.spawn("watch", async move {
            tokio::select! {
                () = pulse::watch(Arc::clone(&connection), settings) => {}
                () = pulse::measure(&connection) => {}
            }
            // An overloaded actor finds out at its next tick.
            let _ = mailbox.tell(LinksMessage::Ended(connection));
        });
    }

    fn ended(&mut self, connection: &Arc<PeerConnection>, ctx: &Context<Self>) {
        let node = connection.peer();
        let key = connection.agreement().own_key;
        let (was_current, effect) = self.state.ended(node, key, connection.opened_at().elapsed());
        if was_current {
            self.forget(connection);
            self.carry_out(effect, ctx);
        }
    }

    fn forget(&mut self, connection: &Arc<PeerConnection>) {
        let node = connection.peer();
        self.change_live(|live| {
            live.remove(&node);
        });
        let reason = connection.end_reason().to_owned();
        // If the node is down, the next dial logs a warning.
        tracing::debug!(%node, reason, "link closed");
        self.note_error(node, reason, None);
        if let Some(standing) = self.shared.board.lock().get_mut(&node) {
            standing.down_since = Instant::now();
            standing.silent_since = Some(connection.heard_at());
        }
        self.shared.sweep();
        let _ = self.shared.events.send(LinkEvent::Down { node });
    }

    fn change_live(&self, change: impl FnOnce(&mut HashMap<NodeId, Arc<PeerConnection>>)) {
        let mut live = HashMap::clone(&self.shared.live.load());
        change(&mut live);
        self.shared.live.store(Arc::new(live));
    }

    fn standing(&self, node: NodeId, change: impl FnOnce(&mut PeerState)) {
        change(self.shared.board.lock().entry(node).or_default());
    }

    /// Records why a link is down; nothing is recorded for nodes that are not peers.
    fn note_error(&self, node: NodeId, error: String, code: Option<Code>) {
        if let Some(standing) = self.shared.board.lock().get_mut(&node) {
            standing.last_error = Some(error);
            standing.last_error_code = code;
        }
    }

    fn take_next_peers(&mut self, ctx: &Context<Self>) {
        let next = self.shared.next_peers.lock().take();
        if let Some(peers) = next {
            self.connect_to(peers, ctx);
        }
    }

    fn connect_to(&mut self, peers: Vec<Peer>, ctx: &Context<Self>) {
        let effects = self.state.connect_to(peers);
        {
            let mut board = self.shared.board.lock();
            let known: HashMap<NodeId, &str> = self.state.peers().collect();
            board.retain(|node, _| known.contains_key(node));
            self.unreachable.retain(|node, _| known.contains_key(node));
            for (node, address) in known {
                board.entry(node).or_default().address = Some(address.to_owned());
            }
        }
        self.carry_out(effects, ctx);
    }

    fn tick(&mut self, ctx: &Context<Self>) {
        self.take_next_peers(ctx);
        let live = self.shared.live.load_full();
        for connection in live.values().filter(|connection| connection.has_ended()) {
            self.ended(connection, ctx);
        }
        // Close the links of nodes that the filter accepted under an older membership, and now refuses.
        for node in live.keys() {
            if let Err(refusal) = self.shared.let_in(*node) {
                self.cut(*node, &handshake::HandshakeError::Refused(refusal).to_string());
            }
        }
        self.shared.sweep();
        match self.shared.identity.renew_if_due(clock::precise()) {
            Ok(true) => tracing::info!("this node's certificate was renewed"),
            Ok(false) => {}
            Err(error) => tracing::error!(%error, "cannot renew this node's certificate"),
        }
    }
}

impl Actor for LinksActor {
    type Message = LinksMessage;
    const KIND: &'static str = "links";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        self.shared
            .end_all("this node is restarting its connections to other nodes");
        let (dispatcher, ended) = RunningDispatcher::start(Arc::clone(&self.shared))
            .await
            .map_err(ActorError::new)?;
        *self.shared.ground.write() = Some(SessionParent {
            dispatcher: dispatcher.number(),
            supervisor: dispatcher.supervisor(),
        });
        self.dispatcher = Some(dispatcher);
        ctx.spawn_to_self("dispatcher", async move {
            let _ = ended.await;
            LinksMessage::DispatcherEnded
        });
        ctx.spawn("accept", port::serve(Arc::clone(&self.shared), self.port.clone()));
        let known = self.shared.board.lock().clone().into_iter();
        let known = known.filter_map(|(id, standing)| standing.address.map(|address| Peer { id, address }));
        self.connect_to(known.collect(), ctx);
        ctx.every(TICK, LinksMessage::Tick);
        Ok(())
    }

    async fn handle(&mut self, message: LinksMessage, ctx: &Context<Self>) -> Result<(), ActorError> {
        match message {
            LinksMessage::ConnectTo => self.take_next_peers(ctx),
            LinksMessage::Admit { hello, reply } => {
                let admitted = self
                    .state
                    .admit(&hello)
                    .map(|replaced| self.carry_out(replaced, ctx));
                if let Err(refusal) = &admitted {
                    tracing::warn!(node = %hello.node, reason = %refusal, "connection from a node refused");
                    let reason = format!("this node refused the connection: {refusal}");
                    self.note_error(hello.node, reason, Some(refusal.code));
                }
                reply.send(admitted);
            }
            LinksMessage::Opened(connection) => self.opened(connection, ctx),
            LinksMessage::Ended(connection) => self.ended(&connection, ctx),
            LinksMessage::DialDue { peer, attempt } => self.dial(peer, attempt, ctx),
            LinksMessage::DialFailed {
                node,
                attempt,
                error,
                code,
            } => {
                self.log_unreachable(node, &error);
                self.note_error(node, error, code);
                let effect = self.state.dial_failed(node, attempt);
                self.carry_out(effect, ctx);
            }
            LinksMessage::Cut { node, reason } => self.cut(node, &reason),
            LinksMessage::DispatcherEnded => {
                return Err(ActorError::new(
                    "the receiver of messages from other nodes has stopped",
                ));
            }
            LinksMessage::Tick(_tick) => self.tick(ctx),
        }
        Ok(())
    }

    async fn stopped(&mut self, _: &troupe_protocol::observe::ExitReason) {
        *self.shared.ground.write() = None;
        self.shared.end_all("this node is closing its connections");
    }

    fn snapshot(&self) -> serde_json::Value {
        let live = self.shared.live.load();
        json!({
            "node": self.shared.own.node,
            "generation": self.shared.own.generation,
            "listens": self.port.address().to_string(),
            "wanted": self.state.peers().count(),
            "open": live.len(),
        })
    }
}
