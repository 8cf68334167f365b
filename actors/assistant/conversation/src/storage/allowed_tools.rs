//! The tools that people have allowed for good: one record for each owner and tool. From format 7 on.

use serde::{Deserialize, Serialize};
use troupe_protocol::access::Principal;
use troupe_protocol::api::AllowedTool;
use troupe_protocol::time::Timestamp;
use troupe_store::life_cycle::{Audit, LifeCycle, PersonalData, Restore};
use troupe_store::{ReplicatedTree, Store, StoreError, WriteError};

use super::record::ConversationOwner;

const TREE: &str = "conversation.allowed_tools";
/// A restore must not bring back what a person has taken back.
const LIFE_CYCLE: LifeCycle = LifeCycle::new(Restore::Keep, PersonalData::ErasedByOwner, Audit::None);

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct AllowedToolRecord {
    pub allowed: AllowedTool,
    /// A later server of the same name is not allowed.
    pub server_registered_at: Option<Timestamp>,
}

#[derive(Clone)]
pub(crate) struct AllowedToolStore(ReplicatedTree<AllowedToolRecord>);

impl AllowedToolStore {
    pub fn open(store: &Store) -> Self {
        Self(store.replicated(TREE, 1, LIFE_CYCLE))
    }

    /// A principal's own, and those of the users that were linked to it, with their keys.
    pub fn of(&self, principal: &Principal) -> Result<Vec<(String, AllowedToolRecord)>, StoreError> {
        let owners = ConversationOwner::all_of(principal).into_iter();
        owners
            .flat_map(|owner| self.0.scan_prefix(&owner.key()))
            .collect()
    }

    /// Replaces an earlier definition of the tool.
    pub async fn put(&self, principal: &Principal, record: &AllowedToolRecord) -> Result<(), WriteError> {
        let owner = ConversationOwner::of(principal).key();
        let key = format!("{owner}/{}/{}", record.allowed.server, record.allowed.tool);
        self.0.put(&key, record).await
    }

    /// Returns whether there was any such tool.
    pub async fn remove(
        &self,
        principal: &Principal,
        is_meant: impl Fn(&AllowedToolRecord) -> bool,
    ) -> Result<bool, WriteError> {
        let mut records = self.of(principal)?;
        records.retain(|(_, record)| is_meant(record));
        for (key, _) in &records {
            self.0.remove(key).await?;
        }
        Ok(!records.is_empty())
    }
}
