//! Answers to an authority's challenges, on every node: it may connect to any of them.

use rcgen::{CertificateParams, CustomExtension, KeyPair};
use sha2::{Digest, Sha256};
use troupe_store::{ReplicatedTree, Store};

use crate::record::{AcmeRecord, ChallengeRecord, KEY, tree};

/// Reads the expected answers. Cheap to clone.
#[derive(Clone)]
pub struct Challenges(ReplicatedTree<AcmeRecord>);

impl Challenges {
    /// The challenges of this cluster.
    pub fn new(store: &Store) -> Self {
        Self(tree(store))
    }

    /// The body of the answer to an HTTP request with this token.
    pub fn http_answer(&self, token: &str) -> Option<String> {
        let challenge = self.find(|challenge| challenge.token == token)?;
        Some(challenge.key_authorization)
    }

    /// Certificate and private key in PEM format that answer a TLS connection to this host (RFC 8737).
    pub fn tls_answer(&self, host: &str) -> Option<(String, String)> {
        let challenge = self.find(|challenge| challenge.host.eq_ignore_ascii_case(host))?;
        certificate_for(&challenge).ok()
    }

    fn find(&self, is_wanted: impl Fn(&ChallengeRecord) -> bool) -> Option<ChallengeRecord> {
        let record = self.0.get(KEY).ok()??;
        record.order?.challenges.into_iter().find(is_wanted)
    }
}

fn certificate_for(challenge: &ChallengeRecord) -> Result<(String, String), rcgen::Error> {
    let digest: [u8; 32] = Sha256::digest(&challenge.key_authorization).into();
    let mut certificate = CertificateParams::new(vec![challenge.host.clone()])?;
    certificate.custom_extensions = vec![CustomExtension::new_acme_identifier(&digest)];
    let key = KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)?;
    Ok((certificate.self_signed(&key)?.pem(), key.serialize_pem()))
}
