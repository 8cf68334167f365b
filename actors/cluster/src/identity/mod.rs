//! A node's identity, and how the node proves that it belongs to its cluster.
//!
//! # Layout
//! - [`ClusterIdentity`] (this file): the node's certificate, the cluster's authority and key, kept in one private file
//! - [`NodeRecord`]: a node's ID, name and generation (start count)
//! - [`JoinString`]: the invitation that an operator copies from a member to a new node
//! - `enrol`: how a newcomer exchanges the join string for an identity, both sides
//! - [`JoinSecrets`]: replace the join string for nodes that join by themselves; `meeting`: how such nodes
//!   discover others
//! - `authority`: the certificates themselves; `tls`: their use by rustls
//!
//! Every node holds the authority's key, so that any of them can enrol others and renew its own certificate:
//! no node is a single point of failure. Access to a node's data folder therefore gives control of the
//! cluster, and only the owner of the files may read them.
//!
//! Certificates are short-lived and renewed when a third of their time is left. Links that are open stay open; new
//! handshakes use the new certificate.

mod authority;
mod enrol;
mod error;
mod join;
mod join_secret;
mod meeting;
mod node_record;
mod tls;

#[cfg(test)]
mod tests;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use parking_lot::Mutex;
use rcgen::KeyPair;
use rustls::pki_types::CertificateDer;
use rustls::{ClientConfig, ServerConfig};
use serde::{Deserialize, Serialize};
use troupe_protocol::id::NodeId;
use troupe_runtime::clock;
use zeroize::Zeroizing;

use troupe_store::files;

pub use enrol::{
    ENROL_TIMEOUT, EnrolDesk, EnrolGrant, JoinRefusal, JoiningNode, KeyFingerprint, answer_applicant,
};
pub use error::{EnrolError, IdentityError};
pub use join::{INVITATION_VALID_FOR, JoinString, JoinStringError, TokenHash};
pub use join_secret::{JoinSecretError, JoinSecretSource, JoinSecrets};
pub use meeting::{
    FormationStatus, MeetingError, MeetingReply, MeetingRequest, NewNode, answer_meeting,
    answer_meeting_as_member, meet, new_node_configuration,
};
pub use node_record::NodeRecord;
pub use tls::{PortProtocol, any_server_name, node_of, server_name};

use authority::{CertificateAuthority, NodeCertificate};
use tls::TlsConfigurations;

/// The folder within the data folder.
const FOLDER: &str = "cluster";
const IDENTITY_FILE: &str = "identity.json";
/// The key of a newcomer that has asked for a certificate and has none yet.
const APPLICANT_KEY_FILE: &str = "applicant.key";
const KEY_BYTES: usize = 32;

/// A secret that only the nodes of the cluster know.
#[derive(Clone)]
pub struct ClusterKey(Zeroizing<[u8; KEY_BYTES]>);

impl ClusterKey {
    fn random() -> Result<Self, IdentityError> {
        Ok(Self(Zeroizing::new(random()?)))
    }

    fn to_text(&self) -> Zeroizing<String> {
        Zeroizing::new(URL_SAFE_NO_PAD.encode(self.0.as_slice()))
    }

    fn from_text(text: &str) -> Option<Self> {
        let bytes = Zeroizing::new(URL_SAFE_NO_PAD.decode(text).ok()?);
        Some(Self(Zeroizing::new(bytes.as_slice().try_into().ok()?)))
    }

    /// Its bytes.
    pub fn as_bytes(&self) -> &[u8; KEY_BYTES] {
        &self.0
    }
}

fn random<const N: usize>() -> Result<[u8; N], IdentityError> {
    let mut bytes = [0; N];
    getrandom::fill(&mut bytes).map_err(|error| IdentityError::Random(error.to_string()))?;
    Ok(bytes)
}

/// `cluster/identity.json`: one file, so that it is written atomically.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(Debug))]
struct IdentityFile {
    node: NodeId,
    authority_certificate: String,
    authority_key: String,
    cluster_key: String,
    certificate: String,
    key: String,
}

/// The credentials that prove that this node belongs to its cluster, and let it enrol others.
pub struct ClusterIdentity {
    node: NodeId,
    file: PathBuf,
    authority: CertificateAuthority,
    cluster_key: ClusterKey,
    /// When the current certificate expires, in seconds since 1970. The lock also serialises renewals.
    valid_until_s: Mutex<i64>,
    configurations: ArcSwap<TlsConfigurations>,
}

impl std::fmt::Debug for ClusterIdentity {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "ClusterIdentity({})", self.node)
    }
}

impl ClusterIdentity {
    /// The identity kept in a data folder; nothing when the node has none yet.
    ///
    /// # Errors
    /// When the file cannot be read, is damaged, or belongs to another node.
    pub fn load(data: &Path, node: NodeId) -> Result<Option<Arc<Self>>, IdentityError> {
        let file = identity_file(data);
        let Some(text) = files::read_private(&file)?.map(Zeroizing::new) else {
            return Ok(None);
        };
        let damaged = |reason: String| IdentityError::Damaged {
            file: file.clone(),
            reason,
        };
        let stored: IdentityFile = serde_json::from_str(&text).map_err(|error| damaged(error.to_string()))?;
        if stored.node != node {
            return Err(damaged(format!(
                "the file belongs to node {}, but this is node {node}",
                stored.node
            )));
        }
        let authority = CertificateAuthority::from_pem(&stored.authority_certificate, &stored.authority_key)
            .map_err(|error| damaged(error.to_string()))?;
        let certificate = NodeCertificate::from_pem(&stored.certificate, &stored.key)
            .map_err(|error| damaged(error.to_string()))?;
        let cluster_key = ClusterKey::from_text(&stored.cluster_key)
            .ok_or_else(|| damaged("the cluster key is not 32 bytes".to_owned()))?;
        Self::new(node, file, authority, cluster_key, certificate).map(Some)
    }

    /// Founds a cluster: makes its authority and key, and this node's certificate.
    pub fn create(data: &Path, node: NodeId) -> Result<Arc<Self>, IdentityError> {
        let authority = CertificateAuthority::create()?;
        let cluster_key = ClusterKey::random()?;
        let key = authority::new_key()?;
        Self::adopt(data, node, authority, cluster_key, &key)
    }

    /// Joins a cluster: exchanges a join string for an identity.
    pub async fn enrol(
        data: &Path,
        applicant: &JoiningNode,
        join: &JoinString,
    ) -> Result<(Arc<Self>, EnrolGrant), EnrolError> {
        let key_file = data.join(FOLDER).join(APPLICANT_KEY_FILE);
        let key_pem = applicant_key(data, &key_file)?;
        let accepted = enrol::apply(applicant, join, &key_pem).await?;
        let certificate = accepted.certificate;
        let file = identity_file(data);
        write(
            data,
            &file,
            applicant.node,
            &accepted.authority,
            &accepted.cluster_key,
            &certificate,
        )?;
        files::remove(&key_file).map_err(IdentityError::File)?;
        let identity = Self::new(
            applicant.node,
            file,
            accepted.authority,
            accepted.cluster_key,
            certificate,
        )?;
        Ok((identity, accepted.grant))
    }

    fn adopt(
        data: &Path,
        node: NodeId,
        authority: CertificateAuthority,
        cluster_key: ClusterKey,
        key: &KeyPair,
    ) -> Result<Arc<Self>, IdentityError> {
        let certificate = authority.issue(node, key, clock::precise())?;
        let file = identity_file(data);
        write(data, &file, node, &authority, &cluster_key, &certificate)?;
        Self::new(node, file, authority, cluster_key, certificate)
    }

    fn new(
        node: NodeId,
        file: PathBuf,
        authority: CertificateAuthority,
        cluster_key: ClusterKey,
        certificate: NodeCertificate,
    ) -> Result<Arc<Self>, IdentityError> {
        let configurations = TlsConfigurations::new(authority.certificate(), &certificate)?;
        Ok(Arc::new(Self {
            node,
            file,
            authority,
            cluster_key,
            valid_until_s: Mutex::new(certificate.valid_until_s()?),
            configurations: ArcSwap::from_pointee(configurations),
        }))
    }

    /// The node that has this identity.
    pub fn node(&self) -> NodeId {
        self.node
    }

    /// The secret that all nodes of the cluster share.
    pub fn cluster_key(&self) -> &ClusterKey {
        &self.cluster_key
    }

    /// Creates a join string with these addresses of members (`host:port`), and the hash under which its
    /// token is stored.
    ///
    /// # Errors
    /// When the system gives no random bytes, or there are too many addresses.
    pub fn invite(
        &self,
        addresses: Vec<String>,
        now: jiff::Timestamp,
        valid_for: Duration,
    ) -> Result<(JoinString, TokenHash), IdentityError> {
        let fingerprint = authority::fingerprint(self.authority.certificate());
        let join = JoinString::new(addresses, fingerprint, random()?, now, valid_for)?;
        let hash = join.token_hash();
        Ok((join, hash))
    }

    /// The cluster's permanent identifier: the SHA-256 of its authority's certificate, in hex.
    pub fn fingerprint(&self) -> String {
        hex::encode(authority::fingerprint(self.authority.certificate()))
    }

    /// Whether an invitation leads to the cluster that this identity belongs to.
    pub fn is_invited_by(&self, join: &JoinString) -> bool {
        authority::fingerprint(self.authority.certificate()) == *join.fingerprint()
    }

    /// Renews the certificate when a third of its time is left, or when it was made while the clock was ahead. True when it
    /// did.
    ///
    /// # Errors
    /// When the new one cannot be made or kept; the old one stays in use.
    pub fn renew_if_due(&self, now: jiff::Timestamp) -> Result<bool, IdentityError> {
        let mut valid_until_s = self.valid_until_s.lock();
        if !authority::is_renewal_due(*valid_until_s, now) {
            return Ok(false);
        }
        let certificate = self.authority.issue(self.node, &authority::new_key()?, now)?;
        let configurations = TlsConfigurations::new(self.authority.certificate(), &certificate)?;
        let data = self.file.parent().and_then(Path::parent);
        write(
            data.unwrap_or(Path::new(".")),
            &self.file,
            self.node,
            &self.authority,
            &self.cluster_key,
            &certificate,
        )?;
        *valid_until_s = certificate.valid_until_s()?;
        self.configurations.store(Arc::new(configurations));
        Ok(true)
    }

    /// The TLS configuration for accepting a connection with this protocol.
    pub fn server_configuration(&self, protocol: PortProtocol) -> Arc<ServerConfig> {
        self.configurations.load().server(protocol)
    }

    /// The TLS configuration for dialling another node with this protocol.
    pub fn client_configuration(&self, protocol: PortProtocol) -> Arc<ClientConfig> {
        self.configurations.load().client(protocol)
    }

    /// Another node's identity in the same cluster, without enrolment.
    #[cfg(test)]
    pub(crate) fn sibling(&self, data: &Path, node: NodeId) -> Result<Arc<Self>, IdentityError> {
        let certificate = authority::to_pem(self.authority.certificate());
        let authority = CertificateAuthority::from_pem(&certificate, &self.authority.key_pem())?;
        let key = authority::new_key()?;
        Self::adopt(data, node, authority, self.cluster_key.clone(), &key)
    }

    fn authority(&self) -> &CertificateAuthority {
        &self.authority
    }
}

fn identity_file(data: &Path) -> PathBuf {
    data.join(FOLDER).join(IDENTITY_FILE)
}

/// The key of this new node, stored before its first request: once used, the invitation works for this key only, and the answer
/// may be lost.
fn applicant_key(data: &Path, file: &Path) -> Result<Zeroizing<String>, IdentityError> {
    if let Some(kept) = files::read_private(file)? {
        return Ok(Zeroizing::new(kept));
    }
    let pem = Zeroizing::new(authority::new_key()?.serialize_pem());
    files::create_private_folder(&data.join(FOLDER))?;
    files::write_private(file, pem.as_bytes())?;
    Ok(pem)
}

fn write(
    data: &Path,
    file: &Path,
    node: NodeId,
    authority: &CertificateAuthority,
    cluster_key: &ClusterKey,
    certificate: &NodeCertificate,
) -> Result<(), IdentityError> {
    let stored = IdentityFile {
        node,
        authority_certificate: authority::to_pem(authority.certificate()),
        authority_key: authority.key_pem(),
        cluster_key: cluster_key.to_text().to_string(),
        certificate: authority::to_pem(certificate.certificate()),
        key: certificate.key_pem(),
    };
    let text = serde_json::to_vec_pretty(&stored).map(Zeroizing::new);
    let text = text.map_err(|error| IdentityError::Damaged {
        file: file.to_owned(),
        reason: error.to_string(),
    })?;
    files::create_private_folder(&data.join(FOLDER))?;
    Ok(files::write_private(file, &text)?)
}

/// A certificate in DER.
type Certificate = CertificateDer<'static>;
