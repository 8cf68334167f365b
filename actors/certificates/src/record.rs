//! The replicated record about the certificate.

use serde::{Deserialize, Serialize};
use troupe_protocol::time::Timestamp;
use troupe_store::life_cycle::{Audit, LifeCycle, PersonalData, Restore};
use troupe_store::{ReplicatedTree, Store};

/// The replicated trees of this family.
pub(super) const TREES: &[&str] = &[TREE];
const TREE: &str = "acme";
const SCHEMA: u16 = 1;
/// The only record.
pub(super) const KEY: &str = "port";

const LIFE_CYCLE: LifeCycle = LifeCycle::new(Restore::Replace, PersonalData::None, Audit::None);

/// Opens the tree of this family, for [`troupe::stored_trees`].
pub fn open_trees(store: &Store) {
    tree(store);
}

pub(super) fn tree(store: &Store) -> ReplicatedTree<AcmeRecord> {
    store.replicated(TREE, SCHEMA, LIFE_CYCLE)
}

/// Certificate, order and failures.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct AcmeRecord {
    /// The certificate in use.
    pub certificate: Option<IssuedCertificate>,
    /// The order in progress.
    pub order: Option<PendingOrder>,
    /// Failed attempts since the last certificate.
    #[serde(default)]
    pub failures: u32,
    /// Hosts of the last attempt.
    #[serde(default)]
    pub attempted: Vec<String>,
    /// No new order for these hosts before this time.
    pub retry_at: Option<Timestamp>,
    /// Why the last attempt failed.
    pub error: Option<String>,
}

/// A certificate that the authority has issued. Its key is in the vault.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct IssuedCertificate {
    /// Hosts that were ordered.
    pub hosts: Vec<String>,
    /// Directory of the authority.
    pub directory_url: String,
    /// Certificate and intermediate certificates in PEM format.
    pub chain: String,
    pub valid_from: Timestamp,
    pub expires_at: Timestamp,
}

/// An order that the authority has accepted.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct PendingOrder {
    /// Its address at the authority.
    pub url: String,
    /// Hosts that were ordered.
    pub hosts: Vec<String>,
    /// Directory of the authority.
    pub directory_url: String,
    /// How often a node has continued the order of a failed one.
    pub resumed: u32,
    /// Expected answers to the authority's challenges.
    pub challenges: Vec<ChallengeRecord>,
}

/// The answer to a challenge.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChallengeRecord {
    /// The host that the authority verifies.
    pub host: String,
    pub token: String,
    pub key_authorization: String,
}
