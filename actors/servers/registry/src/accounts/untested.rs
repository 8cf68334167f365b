//! The personal accounts whose values were stored while their server could not be asked. Replicated, from format 7 on.

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use troupe_protocol::server::ServerName;
use troupe_protocol::time::Timestamp;
use troupe_store::life_cycle::{Audit, LifeCycle, PersonalData, Restore, ServerRemoval};
use troupe_store::{ReplicatedTree, Store};

const LIFE_CYCLE: LifeCycle =
    LifeCycle::new(Restore::Replace, PersonalData::OfIdentity("/owner"), Audit::None)
        .by_server(ServerRemoval::Delete);

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct UntestedAccount {
    /// The identity by which an erasure finds the record.
    pub owner: String,
    pub stored_at: Timestamp,
}

pub fn tree(store: &Store) -> ReplicatedTree<UntestedAccount> {
    store.replicated("untested_accounts", 1, LIFE_CYCLE)
}

pub fn key_of(server: &ServerName, owner: &str) -> String {
    format!("{server}/{}", hex::encode(&Sha256::digest(owner)[..16]))
}
