//! The configuration of rustls: TLS 1.3 only, certificates of the cluster's authority on both sides.

use std::sync::Arc;

use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::CryptoProvider;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::{NoServerSessionStorage, WebPkiClientVerifier};
use rustls::{
    CertificateError, ClientConfig, DigitallySignedStruct, RootCertStore, ServerConfig, SignatureScheme,
};
use troupe_protocol::id::NodeId;

use super::authority::{NodeCertificate, fingerprint};
use super::{Certificate, IdentityError};

/// The protocol on a connection to the node port, agreed on during the TLS handshake (ALPN).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PortProtocol {
    /// A link: requests, one-way messages and streams. Certificates on both sides.
    Link,
    /// HTTP between nodes. Certificates on both sides.
    Http,
    /// A newcomer exchanges a join string for an identity. It has no certificate yet.
    Enrol,
    /// Nodes that share a join secret find out about each other. Certificates are not checked; both sides prove the secret.
    Meet,
}

impl PortProtocol {
    /// Its name in the handshake.
    pub fn name(self) -> &'static [u8] {
        match self {
            Self::Link => b"troupe-link/1",
            Self::Http => b"troupe-http/1",
            Self::Enrol => b"troupe-enrol/1",
            Self::Meet => b"troupe-meet/1",
        }
    }

    /// The first known protocol among those that a client offers.
    pub fn of_offer<'a>(mut names: impl Iterator<Item = &'a [u8]>) -> Option<Self> {
        let known = [Self::Link, Self::Http, Self::Enrol, Self::Meet];
        names.find_map(|name| known.into_iter().find(|protocol| protocol.name() == name))
    }
}

const NODE_SUFFIX: &str = ".node.troupe.internal";
/// The name under which a newcomer dials any member: it does not know their ids.
const ANY_NODE: &str = "any.node.troupe.internal";

/// The names in the certificate of a node.
pub(super) fn names_of(node: NodeId) -> Vec<String> {
    vec![name_of(node), ANY_NODE.to_owned()]
}

fn name_of(node: NodeId) -> String {
    format!("{}{NODE_SUFFIX}", node.to_string().to_ascii_lowercase())
}

/// The name by which a node is dialled: the handshake fails if its certificate is another node's.
///
/// # Errors
/// None in practice: ids are well-formed names.
pub fn server_name(node: NodeId) -> Result<ServerName<'static>, IdentityError> {
    ServerName::try_from(name_of(node)).map_err(|error| IdentityError::Certificate(error.to_string()))
}

/// The name by which a member is dialled whose ID is not known.
///
/// # Errors
/// None in practice: the name is well-formed.
pub fn any_server_name() -> Result<ServerName<'static>, IdentityError> {
    ServerName::try_from(ANY_NODE).map_err(|error| IdentityError::Certificate(error.to_string()))
}

/// The node that a certificate names. The handshake has checked that the authority issued it.
pub fn node_of(certificate: &CertificateDer<'_>) -> Result<NodeId, IdentityError> {
    let refuse = |reason: String| IdentityError::Certificate(reason);
    let (_, parsed) =
        x509_parser::parse_x509_certificate(certificate).map_err(|error| refuse(error.to_string()))?;
    let names = parsed
        .subject_alternative_name()
        .map_err(|error| refuse(error.to_string()))?;
    let names = names.map(|names| names.value.general_names.as_slice());
    let ids = names.unwrap_or_default().iter().filter_map(|name| match name {
        x509_parser::extensions::GeneralName::DNSName(name) => name.strip_suffix(NODE_SUFFIX),
        _ => None,
    });
    let node = ids
        .into_iter()
        .find_map(|id| id.to_ascii_uppercase().parse().ok());
    node.ok_or_else(|| refuse("the certificate names no node".to_owned()))
}

/// The configurations for one certificate of this node.
pub(super) struct TlsConfigurations {
    link_server: Arc<ServerConfig>,
    http_server: Arc<ServerConfig>,
    enrol_server: Arc<ServerConfig>,
    meet_server: Arc<ServerConfig>,
    link_client: Arc<ClientConfig>,
    http_client: Arc<ClientConfig>,
}

impl TlsConfigurations {
    pub(super) fn new(authority: &Certificate, node: &NodeCertificate) -> Result<Self, IdentityError> {
        Ok(Self {
            link_server: mutual_server(authority, node, PortProtocol::Link)?,
            http_server: mutual_server(authority, node, PortProtocol::Http)?,
            enrol_server: open_server(authority, node, PortProtocol::Enrol)?,
            meet_server: open_server(authority, node, PortProtocol::Meet)?,
            link_client: client(authority, node, PortProtocol::Link)?,
            http_client: client(authority, node, PortProtocol::Http)?,
        })
    }

    pub(super) fn server(&self, protocol: PortProtocol) -> Arc<ServerConfig> {
        Arc::clone(match protocol {
            PortProtocol::Link => &self.link_server,
            PortProtocol::Http => &self.http_server,
            PortProtocol::Enrol => &self.enrol_server,
            PortProtocol::Meet => &self.meet_server,
        })
    }

    /// A member has no reason to enrol; it dials as for a link.
    pub(super) fn client(&self, protocol: PortProtocol) -> Arc<ClientConfig> {
        Arc::clone(match protocol {
            PortProtocol::Link | PortProtocol::Enrol | PortProtocol::Meet => &self.link_client,
            PortProtocol::Http => &self.http_client,
        })
    }
}

fn provider() -> Arc<CryptoProvider> {
    Arc::new(rustls::crypto::aws_lc_rs::default_provider())
}

fn roots(authority: &CertificateDer<'_>) -> Result<Arc<RootCertStore>, rustls::Error> {
    let mut roots = RootCertStore::empty();
    roots.add(authority.clone().into_owned())?;
    Ok(Arc::new(roots))
}

fn chain(authority: &Certificate, node: &NodeCertificate) -> Vec<Certificate> {
    vec![node.certificate().clone(), authority.clone()]
}

fn mutual_server(
    authority: &Certificate,
    node: &NodeCertificate,
    protocol: PortProtocol,
) -> Result<Arc<ServerConfig>, IdentityError> {
    let verifier = WebPkiClientVerifier::builder_with_provider(roots(authority)?, provider())
        .build()
        .map_err(|error| IdentityError::Certificate(error.to_string()))?;
    let builder = ServerConfig::builder_with_provider(provider())
        .with_protocol_versions(&[&rustls::version::TLS13])?
        .with_client_cert_verifier(verifier);
    let configuration = builder.with_single_cert(chain(authority, node), node.key_der())?;
    Ok(finished(configuration, protocol))
}

/// For clients without a certificate.
pub(super) fn open_server(
    authority: &Certificate,
    node: &NodeCertificate,
    protocol: PortProtocol,
) -> Result<Arc<ServerConfig>, IdentityError> {
    let builder = ServerConfig::builder_with_provider(provider())
        .with_protocol_versions(&[&rustls::version::TLS13])?
        .with_no_client_auth();
    let configuration = builder.with_single_cert(chain(authority, node), node.key_der())?;
    Ok(finished(configuration, protocol))
}

/// Without resumption: each handshake looks at the certificates as they are now.
fn finished(mut configuration: ServerConfig, protocol: PortProtocol) -> Arc<ServerConfig> {
    configuration.alpn_protocols = vec![protocol.name().to_vec()];
    configuration.session_storage = Arc::new(NoServerSessionStorage {});
    configuration.send_tls13_tickets = 0;
    Arc::new(configuration)
}

fn client(
    authority: &Certificate,
    node: &NodeCertificate,
    protocol: PortProtocol,
) -> Result<Arc<ClientConfig>, IdentityError> {
    let mut configuration = ClientConfig::builder_with_provider(provider())
        .with_protocol_versions(&[&rustls::version::TLS13])?
        .with_root_certificates(roots(authority)?)
        .with_client_auth_cert(chain(authority, node), node.key_der())?;
    configuration.alpn_protocols = vec![protocol.name().to_vec()];
    configuration.resumption = rustls::client::Resumption::disabled();
    Ok(Arc::new(configuration))
}

/// The TLS configuration and server name with which a new node dials a member. The new node knows only the
/// authority's fingerprint.
pub(super) fn newcomer(
    fingerprint: [u8; 32],
) -> Result<(Arc<ClientConfig>, ServerName<'static>), IdentityError> {
    without_certificate(Some(fingerprint), PortProtocol::Enrol)
}

/// The TLS configuration and server name for dialling an unknown node. The two nodes authenticate with a join
/// secret instead of certificates.
pub(super) fn unknown_node() -> Result<(Arc<ClientConfig>, ServerName<'static>), IdentityError> {
    without_certificate(None, PortProtocol::Meet)
}

fn without_certificate(
    fingerprint: Option<[u8; 32]>,
    protocol: PortProtocol,
) -> Result<(Arc<ClientConfig>, ServerName<'static>), IdentityError> {
    let verifier = ByFingerprint {
        fingerprint,
        provider: provider(),
    };
    let mut configuration = ClientConfig::builder_with_provider(provider())
        .with_protocol_versions(&[&rustls::version::TLS13])?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier))
        .with_no_client_auth();
    configuration.alpn_protocols = vec![protocol.name().to_vec()];
    configuration.resumption = rustls::client::Resumption::disabled();
    Ok((Arc::new(configuration), any_server_name()?))
}

/// Trusts the authority whose certificate has this SHA-256, which members send along, and checks the rest as always. Without a
/// fingerprint, accepts any certificate.
#[derive(Debug)]
struct ByFingerprint {
    fingerprint: Option<[u8; 32]>,
    provider: Arc<CryptoProvider>,
}

impl ServerCertVerifier for ByFingerprint {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        server_name: &ServerName<'_>,
        ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let Some(expected) = self.fingerprint else {
            return Ok(ServerCertVerified::assertion());
        };
        let authority = intermediates
            .iter()
            .find(|certificate| fingerprint(certificate) == expected)
            .ok_or(rustls::Error::InvalidCertificate(CertificateError::UnknownIssuer))?;
        let verifier =
            WebPkiServerVerifier::builder_with_provider(roots(authority)?, Arc::clone(&self.provider))
                .build()
                .map_err(|error| rustls::Error::General(error.to_string()))?;
        verifier.verify_server_cert(end_entity, intermediates, server_name, ocsp_response, now)
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Err(rustls::Error::General("only TLS 1.3 is supported".to_owned()))
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        let algorithms = &self.provider.signature_verification_algorithms;
        rustls::crypto::verify_tls13_signature(message, cert, dss, algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.provider
            .signature_verification_algorithms
            .supported_schemes()
    }
}
