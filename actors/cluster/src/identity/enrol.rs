//! Enrolment: a new node exchanges a join string for an identity (`troupe-enrol/1`).
//!
//! One exchange over TLS, in which only the member has a certificate. The new node sends the token and a
//! signing request. The member has the cluster check and consume the token, and answers with a certificate,
//! the authority, the cluster key and the list of members. Each message is JSON with a length prefix of 4
//! bytes (big-endian).

use std::net::IpAddr;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use futures::future::BoxFuture;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;
use troupe_protocol::cluster::frame::ClusterTiming;
use troupe_protocol::cluster::{Generation, Member, NodeName, is_local_only};
use troupe_protocol::error::Code;
use troupe_protocol::id::NodeId;
use troupe_runtime::clock;
use zeroize::{Zeroize, Zeroizing};

use super::authority::{self, CertificateAuthority, NodeCertificate};
use super::join::{JoinString, TokenHash};
use super::join_secret::JoinSecrets;
use super::meeting::NewNode;
use super::{ClusterIdentity, ClusterKey, EnrolError, IdentityError, tls};

/// The timeout of the exchange, on both sides.
pub const ENROL_TIMEOUT: Duration = Duration::from_secs(10);
/// The largest message of the exchange.
const MESSAGE_BYTES_MAX: u32 = 64 * 1024;

/// A node that wants to join.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct JoiningNode {
    /// Its ID, which it generated itself.
    pub node: NodeId,
    /// The name that it requests.
    pub name: NodeName,
    /// Its start count.
    pub generation: Generation,
    /// The version of its program.
    pub version: String,
    /// The oldest and the newest version of the wire protocol that it supports.
    pub wire_versions: (u16, u16),
    /// Where other nodes will reach it, as `host:port`.
    pub cluster_address: String,
    /// Where people and clients will reach it, as `host:port`.
    pub edge_address: String,
    /// The timing settings on which its leases depend, if it reports them.
    #[serde(default)]
    pub timing: Option<ClusterTiming>,
}

/// The cluster's response to an admitted node.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EnrolGrant {
    /// The current members, including the new node if it has been added already.
    pub members: Vec<Member>,
}

/// Why the cluster refuses a new node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct JoinRefusal {
    pub code: Code,
    /// The message for the new node.
    pub detail: String,
}

/// The SHA-256 of a newcomer's public key, in hex: once used, an invitation works for this key alone.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct KeyFingerprint(pub(super) String);

/// Admits new nodes: checks a token, consumes it for the whole cluster, and returns the members.
pub trait EnrolDesk: Send + Sync + 'static {
    /// Admits or refuses a node that presents this token and has proven possession of this key.
    fn admit(
        &self,
        token: TokenHash,
        key: KeyFingerprint,
        applicant: JoiningNode,
    ) -> BoxFuture<'static, Result<EnrolGrant, JoinRefusal>>;

    /// Whether this node knows of an unused invitation with this token, as far as it can tell without asking others.
    fn knows(&self, token: TokenHash) -> bool;

    /// The join secrets, or why they cannot be read; `None` if joining with a secret is disabled.
    fn join_secrets(&self) -> Option<Result<JoinSecrets, String>> {
        None
    }

    /// Invites a node that has proven that it knows a join secret.
    fn invite(&self, newcomer: NewNode) -> BoxFuture<'static, Result<JoinString, JoinRefusal>> {
        let detail = format!(
            "the cluster member has no join secret, so `{newcomer}` cannot join. Set \
             cluster.join_secret_file on all members"
        );
        Box::pin(async move {
            Err(JoinRefusal {
                code: Code::JoinRefused,
                detail,
            })
        })
    }
}

#[derive(Serialize, Deserialize)]
struct JoinRequest {
    token: String,
    request: String,
    applicant: JoiningNode,
}

impl Drop for JoinRequest {
    fn drop(&mut self) {
        self.token.zeroize();
    }
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum JoinResponse {
    Accepted(Box<IssuedCredentials>),
    Refused { code: String, detail: String },
}

#[derive(Serialize, Deserialize)]
struct IssuedCredentials {
    certificate: String,
    authority_certificate: String,
    authority_key: String,
    cluster_key: String,
    grant: EnrolGrant,
}

impl Drop for IssuedCredentials {
    fn drop(&mut self) {
        self.authority_key.zeroize();
        self.cluster_key.zeroize();
    }
}

/// The credentials that an admitted node has received.
pub(super) struct AcceptedJoin {
    pub authority: CertificateAuthority,
    pub cluster_key: ClusterKey,
    pub certificate: NodeCertificate,
    pub grant: EnrolGrant,
}

/// The newcomer's side: tries one address after the other until a member decides. The caller keeps the key: when the answer
/// was lost and the request is repeated, members recognize the node by it.
pub(super) async fn apply(
    applicant: &JoiningNode,
    join: &JoinString,
    key_pem: &str,
) -> Result<AcceptedJoin, EnrolError> {
    join.check_time(clock::precise())?;
    let mut failures = Vec::new();
    for address in join.addresses() {
        match tokio::time::timeout(ENROL_TIMEOUT, apply_at(address, applicant, join, key_pem)).await {
            Err(_) => failures.push(format!(
                "{address} (no response within {} s)",
                ENROL_TIMEOUT.as_secs()
            )),
            Ok(Err(EnrolError::Unreachable(reason))) => failures.push(reason),
            Ok(Err(EnrolError::Protocol(_, reason))) => failures.push(format!("{address} ({reason})")),
            Ok(Err(EnrolError::Refused { code, detail })) if is_of_this_member(code) => {
                failures.push(format!("{address} ({detail})"));
            }
            Ok(decided) => return decided,
        }
    }
    Err(EnrolError::Unreachable(failures.join(", ")))
}

/// Whether another member may accept the request: this one is starting, stopping, or without a majority. Asking again is
/// safe, also when the first request was accepted and only its answer was lost.
fn is_of_this_member(refusal: Code) -> bool {
    matches!(
        refusal,
        Code::NoQuorum
            | Code::WriteOutcomeUnknown
            | Code::NodeUnreachable
            | Code::PeerOverloaded
            | Code::DeadlineExceeded
            | Code::ShuttingDown
    )
}

async fn apply_at(
    address: &str,
    applicant: &JoiningNode,
    join: &JoinString,
    key_pem: &str,
) -> Result<AcceptedJoin, EnrolError> {
    let unreachable = |error: std::io::Error| EnrolError::Unreachable(format!("{address} ({error})"));
    let broken = |error: std::io::Error| EnrolError::Protocol(address.to_owned(), error.to_string());
    let (configuration, name) = tls::newcomer(*join.fingerprint())?;
    let tcp = TcpStream::connect(address).await.map_err(unreachable)?;
    let connector = tokio_rustls::TlsConnector::from(configuration);
    // A node that fails authentication may belong to another cluster: the next address may be right.
    let mut stream = connector.connect(name, tcp).await.map_err(unreachable)?;
    let key = authority::key_from_pem(key_pem)?;
    let application = JoinRequest {
        token: STANDARD.encode(join.token()),
        request: STANDARD.encode(authority::request(&key)?),
        applicant: applicant.clone(),
    };
    send(&mut stream, &application).await.map_err(broken)?;
    match receive(&mut stream).await.map_err(broken)? {
        JoinResponse::Refused { code, detail } => Err(EnrolError::Refused {
            code: code.parse().unwrap_or(Code::JoinRefused),
            detail,
        }),
        JoinResponse::Accepted(papers) => {
            let papers_broken = |what: &str| EnrolError::Protocol(address.to_owned(), what.to_owned());
            let cluster_key = ClusterKey::from_text(&papers.cluster_key)
                .ok_or_else(|| papers_broken("the cluster key is not 32 bytes"))?;
            let certificate = authority::certificate_from_pem(&papers.certificate)?;
            if tls::node_of(&certificate)? != applicant.node {
                return Err(papers_broken("the certificate is for another node"));
            }
            Ok(AcceptedJoin {
                authority: CertificateAuthority::from_pem(
                    &papers.authority_certificate,
                    &papers.authority_key,
                )?,
                cluster_key,
                certificate: NodeCertificate::new(certificate, key),
                grant: papers.grant.clone(),
            })
        }
    }
}

/// The member's side: serves one new node from this address, on a stream whose TLS handshake is done. Returns
/// the ID of the admitted node. `known` is called when the node presents a known token.
///
/// # Errors
/// When the new node violates the protocol or is refused.
pub async fn answer_applicant<S: AsyncRead + AsyncWrite + Unpin>(
    identity: &ClusterIdentity,
    desk: &dyn EnrolDesk,
    from: IpAddr,
    known: impl FnOnce(),
    mut stream: S,
) -> Result<NodeId, EnrolError> {
    let exchange = async {
        let broken =
            |error: std::io::Error| EnrolError::Protocol("the new node".to_owned(), error.to_string());
        let application: JoinRequest = receive(&mut stream).await.map_err(broken)?;
        let node = application.applicant.node;
        if token_of(&application).is_ok_and(|token| desk.knows(TokenHash::of(&token))) {
            known();
        }
        let decided = decide(identity, desk, from, &application).await;
        let (decision, outcome) = match decided {
            Ok(papers) => (JoinResponse::Accepted(Box::new(papers)), Ok(node)),
            Err(JoinRefusal { code, detail }) => {
                let code_text = code.to_string();
                let text = detail.clone();
                let decision = JoinResponse::Refused {
                    code: code_text,
                    detail: text,
                };
                (decision, Err(EnrolError::Refused { code, detail }))
            }
        };
        send(&mut stream, &decision).await.map_err(broken)?;
        // The newcomer closes first, so that the answer is not lost with the connection.
        let _ = stream.read(&mut [0; 1]).await;
        outcome
    };
    let timed_out = || EnrolError::Protocol("the new node".to_owned(), "no response in time".to_owned());
    tokio::time::timeout(ENROL_TIMEOUT, exchange)
        .await
        .unwrap_or_else(|_| Err(timed_out()))
}

fn token_of(application: &JoinRequest) -> Result<Zeroizing<Vec<u8>>, base64::DecodeError> {
    STANDARD.decode(&application.token).map(Zeroizing::new)
}

async fn decide(
    identity: &ClusterIdentity,
    desk: &dyn EnrolDesk,
    from: IpAddr,
    application: &JoinRequest,
) -> Result<IssuedCredentials, JoinRefusal> {
    let refuse = |detail: &str| JoinRefusal {
        code: Code::JoinRefused,
        detail: detail.to_owned(),
    };
    let address = &application.applicant.cluster_address;
    if is_local_only(address) && !from.to_canonical().is_loopback() {
        return Err(refuse(&format!(
            "other nodes cannot reach the new node at the local address {address}. Start the new node again \
             with --cluster-listen {from}:7501 and the same join string"
        )));
    }
    let token = token_of(application).map_err(|_| refuse("the token in the request is not base64"))?;
    let request = STANDARD
        .decode(&application.request)
        .map_err(|_| refuse("the certificate request is not base64"))?;
    // Sign before the token is consumed: a request that cannot be signed must not use up the invitation.
    let node = application.applicant.node;
    let failed = |error: IdentityError| refuse(&format!("cannot sign the certificate request ({error})"));
    let certificate = identity
        .authority()
        .sign_request(node, &request, clock::precise())
        .map_err(failed)?;
    let key = authority::key_fingerprint(&certificate).map_err(failed)?;
    let grant = desk
        .admit(
            TokenHash::of(&token),
            KeyFingerprint(key),
            application.applicant.clone(),
        )
        .await?;
    Ok(IssuedCredentials {
        certificate: authority::to_pem(&certificate),
        authority_certificate: authority::to_pem(identity.authority().certificate()),
        authority_key: identity.authority().key_pem(),
        cluster_key: identity.cluster_key().to_text().to_string(),
        grant,
    })
}

pub(super) async fn send<T: Serialize>(
    stream: &mut (impl AsyncWrite + Unpin),
    message: &T,
) -> std::io::Result<()> {
    let body = Zeroizing::new(serde_json::to_vec(message)?);
    let length = u32::try_from(body.len())
        .ok()
        .filter(|length| *length <= MESSAGE_BYTES_MAX);
    let too_large = || std::io::Error::other(format!("the message has more than {MESSAGE_BYTES_MAX} bytes"));
    let length = length.ok_or_else(too_large)?;
    stream.write_u32(length).await?;
    stream.write_all(&body).await?;
    stream.flush().await
}

pub(super) async fn receive<T: DeserializeOwned>(
    stream: &mut (impl AsyncRead + Unpin),
) -> std::io::Result<T> {
    let length = stream.read_u32().await?;
    if length > MESSAGE_BYTES_MAX {
        return Err(std::io::Error::other(format!(
            "the message has {length} bytes; the limit is {MESSAGE_BYTES_MAX}"
        )));
    }
    let mut body = Zeroizing::new(vec![0; length as usize]);
    stream.read_exact(&mut body).await?;
    Ok(serde_json::from_slice(&body)?)
}
