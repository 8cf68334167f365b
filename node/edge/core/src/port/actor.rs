//! The edge as an actor: it owns the listening socket and every connection.

use std::{io, net::TcpListener as StdListener, sync::Arc};

use serde_json::json;
use tokio::net::TcpListener;
use troupe_runtime::{Actor, ActorError, Context};

use super::listener::{ConnectionLimits, serve};
use super::{Port, tls};

/// Messages of the edge.
#[derive(Debug, strum::IntoStaticStr)]
pub enum EdgeMessage {
    /// The listener has ended.
    ListenerEnded,
}

/// Owns the listening socket and every connection.
pub struct ListenerActor {
    port: Port,
    limits: ConnectionLimits,
    /// Bound once: a restarted actor listens on the same socket, so no client is refused during a restart.
    listener: Arc<StdListener>,
}

impl ListenerActor {
    /// The edge on a bound socket.
    pub fn new(port: Port, limits: ConnectionLimits, listener: Arc<StdListener>) -> Self {
        Self {
            port,
            limits,
            listener,
        }
    }

    fn listen(&self) -> io::Result<TcpListener> {
        TcpListener::from_std(self.listener.try_clone()?)
    }
}

impl Actor for ListenerActor {
    type Message = EdgeMessage;
    const KIND: &'static str = "edge";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        let certificates = self.port.state.certificates.as_ref();
        let serving = serve(
            self.listen()?,
            self.port.clone(),
            certificates.map(tls::acceptor).transpose()?,
            self.limits.clone(),
            self.port.state.connections.clone(),
            self.port.state.stopping.clone(),
        );
        ctx.spawn_to_self("serve", async move {
            serving.await;
            EdgeMessage::ListenerEnded
        });
        ctx.spawn(
            "end sessions without an owner",
            self.port.mcp.end_sessions_without_owner(),
        );
        let streams = crate::withdrawals::end_streams(self.port.state.clone());
        ctx.spawn("end streams when out of date", streams);
        Ok(())
    }

    async fn handle(&mut self, message: EdgeMessage, _: &Context<Self>) -> Result<(), ActorError> {
        match message {
            EdgeMessage::ListenerEnded if self.port.state.stopping.is_cancelled() => Ok(()),
            EdgeMessage::ListenerEnded => Err(ActorError::new(
                "the node stopped accepting connections unexpectedly",
            )),
        }
    }

    fn snapshot(&self) -> serde_json::Value {
        json!({
            "listen": self.port.state.config.edge.listen.to_string(),
            "connections": self.port.state.connections.open(),
            "connections_max": self.limits.connections_max,
            "connections_refused": self.port.state.connections.refused(),
        })
    }
}
