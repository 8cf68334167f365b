//! ractor_cluster's own remote call between two of its nodes.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Duration;

use futures::future::BoxFuture;
use ractor::rpc::CallResult;
use ractor::{Actor, ActorCell, ActorId, ActorProcessingErr, ActorRef, RpcReplyPort};
use ractor_cluster::node::NodeConnectionMode;
use ractor_cluster::{NodeServer, NodeServerMessage, RactorClusterMessage};
use troupe_testbed::address::free_address;

use super::REQUEST_TIMEOUT;
use troupe_runtime::ActorError;

#[derive(RactorClusterMessage)]
enum EchoMessage {
    #[rpc]
    Echo(Vec<u8>, RpcReplyPort<Vec<u8>>),
}

struct Echo;

impl Actor for Echo {
    type Msg = EchoMessage;
    type State = ();
    type Arguments = ();

    async fn pre_start(&self, _: ActorRef<EchoMessage>, (): ()) -> Result<(), ActorProcessingErr> {
        Ok(())
    }

    async fn handle(
        &self,
        _: ActorRef<EchoMessage>,
        EchoMessage::Echo(request, reply): EchoMessage,
        (): &mut (),
    ) -> Result<(), ActorProcessingErr> {
        let _ = reply.send(request);
        Ok(())
    }
}

/// Two nodes with a session, and an actor that returns each request.
pub struct RactorNodes {
    echo: ActorRef<EchoMessage>,
    actors: Vec<ActorCell>,
}

fn failed(error: impl std::fmt::Display) -> ActorError {
    ActorError::new(error.to_string())
}

async fn node(name: &str, port: u16) -> Result<ActorRef<NodeServerMessage>, ActorError> {
    let name = name.to_owned();
    let host = "127.0.0.1".to_owned();
    let mode = Some(NodeConnectionMode::Isolated);
    let server = NodeServer::new(port, "cookie".to_owned(), name, host, None, mode)
        .with_listen_addr(IpAddr::V4(Ipv4Addr::LOCALHOST));
    Ok(Actor::spawn(None, server, ()).await.map_err(failed)?.0)
}

impl RactorNodes {
    pub async fn start() -> Result<Self, ActorError> {
        let (echo, _) = Actor::spawn(None, Echo, ()).await.map_err(failed)?;
        let port_one = free_address()?.port();
        let port_two = free_address()?.port();
        let one = node("one", port_one).await?;
        let two = node("two", port_two).await?;
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, port_two));
        ractor_cluster::client_connect(&one, address)
            .await
            .map_err(failed)?;
        let remote = tokio::time::timeout(REQUEST_TIMEOUT, mirror_of(&one, echo.get_id())).await?;
        Ok(Self {
            echo: remote.into(),
            actors: vec![one.get_cell(), two.get_cell(), echo.get_cell()],
        })
    }

    pub fn asker(
        &self,
        request: Vec<u8>,
    ) -> impl Fn() -> BoxFuture<'static, Result<usize, ActorError>> + Clone + Send + 'static {
        let echo = self.echo.clone();
        move || {
            let echo = echo.clone();
            let request = request.clone();
            Box::pin(async move {
                let ask = |reply| EchoMessage::Echo(request, reply);
                match echo.call(ask, Some(REQUEST_TIMEOUT)).await? {
                    CallResult::Success(answer) => Ok(answer.len()),
                    _ => Err(ActorError::new("ractor_cluster did not answer")),
                }
            })
        }
    }

    pub fn stop(&self) {
        for actor in &self.actors {
            actor.stop(None);
        }
    }
}

/// Waits until a session of this node mirrors an actor of the other node.
async fn mirror_of(node: &ActorRef<NodeServerMessage>, actor: ActorId) -> ActorCell {
    loop {
        let sessions = node
            .call(NodeServerMessage::GetSessions, Some(REQUEST_TIMEOUT))
            .await;
        if let Ok(CallResult::Success(sessions)) = sessions {
            let mut mirrors = sessions
                .values()
                .flat_map(|session| session.actor.get_cell().get_children());
            let found = mirrors
                .find(|mirror| matches!(mirror.get_id(), ActorId::Remote { pid, .. } if pid == actor.pid()));
            if let Some(mirror) = found {
                return mirror;
            }
        }
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
}
