//! How nodes that share a join secret discover each other (`troupe-meet/1`).
//!
//! One exchange over TLS: a node without a cluster proves that it knows the secret and asks; the other side
//! proves the same and answers. A node without a cluster says for which node it votes as the founder of a new
//! one (see [`formation`](crate::formation)); a member can create an invitation, with which the new node then
//! enrols as with any other. Each message is JSON with a length prefix of 4 bytes (big-endian).

use std::fmt::{self, Display};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use rustls::ServerConfig;
use serde::{Deserialize, Serialize};
use tokio::io::AsyncReadExt;
use tokio::net::TcpStream;
use tokio_rustls::{TlsConnector, TlsStream};
use troupe_protocol::cluster::NodeName;
use troupe_protocol::error::Code;
use troupe_protocol::id::NodeId;
use troupe_runtime::clock;
use zeroize::Zeroize;

use super::IdentityError;
use super::authority::{self, CertificateAuthority};
use super::enrol::{EnrolDesk, JoinRefusal, receive, send};
use super::join::JoinString;
use super::join_secret::{self, ConnectionSide, JoinSecrets};
use super::tls::{self, PortProtocol};

/// The timeout of the exchange, on both sides. A member may have to remove the former node of the same name.
const MEET_TIMEOUT: Duration = Duration::from_secs(15);
/// How long a connection may take to open.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
const NO_RESPONSE: &str = "no response in time";

/// A node that belongs to no cluster yet. Ordered by name: the first one creates the cluster.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct NewNode {
    pub name: NodeName,
    pub node: NodeId,
}

impl Display for NewNode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.name.fmt(f)
    }
}

/// The request of a node without a cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum MeetingRequest {
    /// Asks for the other node's [`FormationStatus`].
    Introduce,
    /// Asks for a vote for the sender as the founder of a cluster.
    Vote,
    /// Asks a member for an invitation.
    Invite,
}

/// Whether a node belongs to a cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FormationStatus {
    /// It belongs to a cluster.
    Member,
    /// It belongs to none.
    New {
        own: NewNode,
        /// The node for which it votes as the founder.
        vote: Option<NewNode>,
    },
}

/// The answer to a [`MeetingRequest`].
pub enum MeetingReply {
    Standing(FormationStatus),
    Invitation(JoinString),
    Refused(JoinRefusal),
}

/// Why another node gave no usable answer.
#[derive(Debug, thiserror::Error)]
pub enum MeetingError {
    #[error("{0}")]
    Failed(String),
    #[error(
        "the nodes have different join secrets; set the same join secret on both nodes \
         (cluster.join_secret_file)"
    )]
    OtherSecret,
    #[error("{}", .0.detail)]
    Refused(JoinRefusal),
}

fn failed(error: impl Display) -> MeetingError {
    MeetingError::Failed(error.to_string())
}

#[derive(Serialize, Deserialize)]
struct MeetingEnvelope {
    proofs: Vec<String>,
    from: NewNode,
    request: MeetingRequest,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum MeetingResponse {
    /// The proofs belong to no secret that is valid here.
    OtherSecret,
    Proven {
        proof: String,
        reply: WireReply,
    },
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum WireReply {
    Standing(FormationStatus),
    Invitation(WireInvitation),
    Refused { code: String, detail: String },
}

#[derive(Serialize, Deserialize)]
struct WireInvitation {
    join: String,
}

impl Drop for WireInvitation {
    fn drop(&mut self) {
        self.join.zeroize();
    }
}

impl From<MeetingReply> for WireReply {
    fn from(reply: MeetingReply) -> Self {
        match reply {
            MeetingReply::Standing(standing) => Self::Standing(standing),
            MeetingReply::Invitation(join) => Self::Invitation(WireInvitation {
                join: join.to_string(),
            }),
            MeetingReply::Refused(JoinRefusal { code, detail }) => Self::Refused {
                code: code.to_string(),
                detail,
            },
        }
    }
}

/// Asks the node at an address.
///
/// # Errors
/// [`MeetingError`], also for a refusal.
pub async fn meet(
    address: SocketAddr,
    own: &NewNode,
    request: MeetingRequest,
    secrets: &JoinSecrets,
) -> Result<MeetingReply, MeetingError> {
    let exchange = async {
        let connecting = tokio::time::timeout(CONNECT_TIMEOUT, TcpStream::connect(address));
        let tcp = connecting
            .await
            .map_err(|_| failed(NO_RESPONSE))?
            .map_err(failed)?;
        let (configuration, name) = tls::unknown_node().map_err(failed)?;
        let connector = TlsConnector::from(configuration);
        let mut stream = TlsStream::from(connector.connect(name, tcp).await.map_err(failed)?);
        let question = MeetingEnvelope {
            proofs: secrets.proofs(&stream, ConnectionSide::Asking).map_err(failed)?,
            from: own.clone(),
            request,
        };
        send(&mut stream, &question).await.map_err(failed)?;
        let (proof, reply) = match receive(&mut stream).await.map_err(failed)? {
            MeetingResponse::OtherSecret => return Err(MeetingError::OtherSecret),
            MeetingResponse::Proven { proof, reply } => (proof, reply),
        };
        let proven = secrets.proven_by(&[proof], &stream, ConnectionSide::Answering);
        if proven.map_err(failed)?.is_none() {
            return Err(MeetingError::OtherSecret);
        }
        match reply {
            WireReply::Standing(standing) => Ok(MeetingReply::Standing(standing)),
            WireReply::Invitation(invitation) => {
                let join = invitation.join.parse::<JoinString>().map_err(failed)?;
                Ok(MeetingReply::Invitation(join))
            }
            WireReply::Refused { code, detail } => Err(MeetingError::Refused(JoinRefusal {
                code: code.parse().unwrap_or(Code::JoinRefused),
                detail,
            })),
        }
    };
    tokio::time::timeout(MEET_TIMEOUT, exchange)
        .await
        .unwrap_or_else(|_| Err(failed(NO_RESPONSE)))
}

/// Answers one node on a stream whose TLS handshake is done. `known` is called once the node has proven that it knows a secret.
pub async fn answer_meeting<Replying: Future<Output = MeetingReply>>(
    secrets: &JoinSecrets,
    known: impl FnOnce(),
    mut stream: TlsStream<TcpStream>,
    reply: impl FnOnce(NewNode, MeetingRequest) -> Replying,
) -> Result<(), MeetingError> {
    let exchange = async {
        let question: MeetingEnvelope = receive(&mut stream).await.map_err(failed)?;
        let proven = secrets.proven_by(&question.proofs, &stream, ConnectionSide::Asking);
        let answer = match proven.map_err(failed)? {
            Some(secret) => {
                known();
                MeetingResponse::Proven {
                    proof: join_secret::proof(secret, &stream, ConnectionSide::Answering).map_err(failed)?,
                    reply: reply(question.from, question.request).await.into(),
                }
            }
            None => MeetingResponse::OtherSecret,
        };
        send(&mut stream, &answer).await.map_err(failed)?;
        // The other side closes first, so that the answer is not lost with the connection.
        let _ = stream.read(&mut [0; 1]).await;
        match answer {
            MeetingResponse::Proven { .. } => Ok(()),
            MeetingResponse::OtherSecret => Err(MeetingError::OtherSecret),
        }
    };
    tokio::time::timeout(MEET_TIMEOUT, exchange)
        .await
        .unwrap_or_else(|_| Err(failed(NO_RESPONSE)))
}

/// As [`answer_meeting`], on a member of a cluster.
///
/// # Errors
/// [`MeetingError`], also when this node has no join secret.
pub async fn answer_meeting_as_member(
    desk: &dyn EnrolDesk,
    known: impl FnOnce(),
    stream: TlsStream<TcpStream>,
) -> Result<(), MeetingError> {
    let off = || failed("cluster.join_secret_file is not set");
    let secrets = desk.join_secrets().ok_or_else(off)?.map_err(failed)?;
    let reply = |from: NewNode, request: MeetingRequest| async move {
        match request {
            MeetingRequest::Introduce | MeetingRequest::Vote => {
                MeetingReply::Standing(FormationStatus::Member)
            }
            MeetingRequest::Invite => match desk.invite(from).await {
                Ok(join) => MeetingReply::Invitation(join),
                Err(refusal) => MeetingReply::Refused(refusal),
            },
        }
    };
    answer_meeting(&secrets, known, stream, reply).await
}

/// The TLS configuration of a node that belongs to no cluster: with a certificate of its own, which others do not check.
pub fn new_node_configuration(node: NodeId) -> Result<Arc<ServerConfig>, IdentityError> {
    let authority = CertificateAuthority::create()?;
    let certificate = authority.issue(node, &authority::new_key()?, clock::precise())?;
    tls::open_server(authority.certificate(), &certificate, PortProtocol::Meet)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use tokio::net::TcpListener;
    use tokio_rustls::TlsAcceptor;
    use ulid::Ulid;

    use super::*;

    fn node(name: &str, id: u128) -> NewNode {
        NewNode {
            name: name.parse().unwrap(),
            node: NodeId::from_ulid(Ulid(id)),
        }
    }

    /// One secret per letter.
    fn secrets(letters: &[&str]) -> JoinSecrets {
        let lines: Vec<String> = letters.iter().map(|letter| letter.repeat(32)).collect();
        lines.join("\n").parse().unwrap()
    }

    async fn listen() -> (TcpListener, SocketAddr) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        (listener, address)
    }

    async fn accept(listener: &TcpListener) -> TlsStream<TcpStream> {
        let configuration = new_node_configuration(node("any", 9).node).unwrap();
        let (tcp, _) = listener.accept().await.unwrap();
        let stream = TlsAcceptor::from(configuration).accept(tcp).await.unwrap();
        stream.into()
    }

    /// Answers one question as a member.
    async fn answer(listener: &TcpListener, secrets: &JoinSecrets) -> Result<(), MeetingError> {
        let reply = |_: NewNode, _: MeetingRequest| async { MeetingReply::Standing(FormationStatus::Member) };
        answer_meeting(secrets, || (), accept(listener).await, reply).await
    }

    async fn introduce(address: SocketAddr, secrets: &JoinSecrets) -> Result<MeetingReply, MeetingError> {
        meet(address, &node("alpha", 1), MeetingRequest::Introduce, secrets).await
    }

    #[tokio::test]
    async fn nodes_with_a_common_secret_answer_each_other() {
        let (listener, address) = listen().await;
        let cases: [(&[&str], &[&str]); 3] = [(&["a"], &["a"]), (&["b", "a"], &["a"]), (&["b"], &["b", "a"])];
        for (member, new) in cases {
            let member = secrets(member);
            let new = secrets(new);
            let (answered, reply) = tokio::join!(answer(&listener, &member), introduce(address, &new));
            answered.unwrap();
            assert!(matches!(
                reply,
                Ok(MeetingReply::Standing(FormationStatus::Member))
            ));
        }
        let member = secrets(&["b"]);
        let new = secrets(&["a"]);
        let (answered, reply) = tokio::join!(answer(&listener, &member), introduce(address, &new));
        assert!(matches!(answered, Err(MeetingError::OtherSecret)));
        assert!(matches!(reply, Err(MeetingError::OtherSecret)));
    }

    #[tokio::test]
    async fn a_program_between_two_nodes_cannot_forward_their_proofs() {
        let (member, member_address) = listen().await;
        let (relay, relay_address) = listen().await;
        let forwarding = async {
            let mut new_node = accept(&relay).await;
            let (configuration, name) = tls::unknown_node().unwrap();
            let tcp = TcpStream::connect(member_address).await.unwrap();
            let connector = TlsConnector::from(configuration);
            let mut member = connector.connect(name, tcp).await.unwrap();
            let _ = tokio::io::copy_bidirectional(&mut new_node, &mut member).await;
        };
        let secret = secrets(&["a"]);
        let (answered, reply, ()) = tokio::join!(
            answer(&member, &secret),
            introduce(relay_address, &secret),
            forwarding
        );
        assert!(matches!(answered, Err(MeetingError::OtherSecret)));
        assert!(matches!(reply, Err(MeetingError::OtherSecret)));
    }
}
