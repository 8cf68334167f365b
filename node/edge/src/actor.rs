//! The edge as an actor: it owns the listening socket and every connection.

use std::{io, net::TcpListener as StdListener, sync::Arc, time::Duration};

use serde_json::json;
use tokio::{net::TcpListener, time::timeout};
use troupe_actors::runtime::{Actor, ActorError, Context, Message};

use super::{
    Pages, Port,
    listener::{ConnectionLimits, serve},
    state::EdgeState,
    tls,
};

/// Interval at which the owners of MCP sessions are checked, besides each change of keys and users: keys also expire.
const OWNER_CHECK_INTERVAL: Duration = Duration::from_secs(30);

/// Messages of the edge.
#[derive(Debug, strum::IntoStaticStr)]
pub enum EdgeMessage {
    /// The listener has ended.
    ListenerEnded,
}

impl Message for EdgeMessage {
    fn name(&self) -> &'static str {
        self.into()
    }
}

/// Owns the listening socket and every connection.
pub struct Edge {
    state: EdgeState,
    pages: Pages,
    limits: ConnectionLimits,
    /// Bound once: a restarted actor listens on the same socket, so no client is refused during a restart.
    listener: Arc<StdListener>,
}

impl Edge {
    /// The edge on a bound socket.
    pub fn new(state: EdgeState, pages: Pages, limits: ConnectionLimits, listener: Arc<StdListener>) -> Self {
        Self {
            state,
            pages,
            limits,
            listener,
        }
    }

    fn listen(&self) -> io::Result<TcpListener> {
        TcpListener::from_std(self.listener.try_clone()?)
    }
}

/// Ends the MCP sessions, with their running calls, of owners who were deactivated or whose key is no longer valid.
async fn end_sessions(state: EdgeState) {
    let mut changes = state.access.policy().changes();
    while !matches!(timeout(OWNER_CHECK_INTERVAL, changes.changed()).await, Ok(Err(_))) {
        let policy = state.access.policy().load_full();
        state
            .sessions
            .end_unless(|owner| policy.knows_identity(owner))
            .await;
    }
}

impl Actor for Edge {
    type Message = EdgeMessage;
    const KIND: &'static str = "edge";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        let certificates = self.state.certificates.as_ref();
        let serving = serve(
            self.listen()?,
            Port::new(self.state.clone(), self.pages.clone()),
            certificates.map(tls::acceptor).transpose()?,
            self.limits.clone(),
            self.state.connections.clone(),
            self.state.stopping.clone(),
        );
        ctx.spawn_to_self("serve", async move {
            serving.await;
            EdgeMessage::ListenerEnded
        });
        ctx.spawn("end sessions without an owner", end_sessions(self.state.clone()));
        let streams = super::withdrawals::end_streams(self.state.clone());
        ctx.spawn("end streams when out of date", streams);
        Ok(())
    }

    async fn handle(&mut self, message: EdgeMessage, _: &Context<Self>) -> Result<(), ActorError> {
        match message {
            EdgeMessage::ListenerEnded if self.state.stopping.is_cancelled() => Ok(()),
            EdgeMessage::ListenerEnded => Err(ActorError::new(
                "the node stopped accepting connections unexpectedly",
            )),
        }
    }

    fn snapshot(&self) -> serde_json::Value {
        json!({
            "listen": self.state.config.edge.listen.to_string(),
            "connections": self.state.connections.open(),
            "connections_max": self.limits.connections_max,
            "connections_refused": self.state.connections.refused(),
        })
    }
}
