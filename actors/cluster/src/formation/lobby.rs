//! The listener of a node without a cluster, on its port for other nodes.

use std::sync::Arc;
use std::time::Duration;

use rustls::ServerConfig;
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio_rustls::TlsAcceptor;
use troupe_protocol::error::Coded;
use troupe_protocol::id::NodeId;

use super::ballot::FormationBallot;
use crate::identity::{
    IdentityError, JoinRefusal, JoinSecretSource, MeetingError, MeetingReply, MeetingRequest, NewNode,
    answer_meeting, new_node_configuration,
};
use crate::link::NodePort;

/// Connections at the same time; further ones wait.
const CONNECTIONS_MAX: usize = 256;
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(2);
/// The pause after the system refused to accept a connection.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// Answers other nodes until it is dropped.
pub(super) struct FormationListener {
    port: NodePort,
    configuration: Arc<ServerConfig>,
    ballot: Arc<FormationBallot>,
    secrets: JoinSecretSource,
}

impl FormationListener {
    pub(super) fn new(
        port: NodePort,
        node: NodeId,
        ballot: Arc<FormationBallot>,
        secrets: JoinSecretSource,
    ) -> Result<Self, IdentityError> {
        Ok(Self {
            port,
            configuration: new_node_configuration(node)?,
            ballot,
            secrets,
        })
    }

    /// Never ends by itself.
    pub(super) async fn serve(self) {
        let mut conversations = JoinSet::new();
        loop {
            tokio::select! {
                accepted = self.port.accept(), if conversations.len() < CONNECTIONS_MAX => match accepted {
                    Ok((tcp, from)) => {
                        let acceptor = TlsAcceptor::from(Arc::clone(&self.configuration));
                        let ballot = Arc::clone(&self.ballot);
                    let secrets = self.secrets.clone();
                        conversations.spawn(async move {
                            if let Err(error) = answer(acceptor, tcp, &ballot, &secrets).await {
                                tracing::debug!(%from, %error, "connection from another node failed");
                            }
                        });
                    }
                    Err(error) => {
                        tracing::warn!(%error, "cannot accept a connection from another node");
                        tokio::time::sleep(ACCEPT_PAUSE).await;
                    }
                },
                Some(_) = conversations.join_next() => {}
            }
        }
    }
}

async fn answer(
    acceptor: TlsAcceptor,
    tcp: TcpStream,
    ballot: &FormationBallot,
    secrets: &JoinSecretSource,
) -> Result<(), MeetingError> {
    let failed = MeetingError::Failed;
    let accepted = tokio::time::timeout(HANDSHAKE_TIMEOUT, acceptor.accept(tcp)).await;
    let accepted = accepted.map_err(|_| failed("timeout".to_owned()))?;
    let stream = accepted.map_err(|error| failed(error.to_string()))?;
    let secrets = secrets.read().map_err(failed)?;
    let reply = |from: NewNode, request: MeetingRequest| async move {
        let answered = ballot.decide(|formation| {
            if request == MeetingRequest::Vote {
                formation.vote_requested(&from);
            }
            formation.standing()
        });
        match answered {
            Ok(standing) => MeetingReply::Standing(standing),
            Err(error) => MeetingReply::Refused(JoinRefusal {
                code: error.code(),
                detail: error.to_string(),
            }),
        }
    };
    answer_meeting(&secrets, || (), stream.into(), reply).await
}
