//! The tools that people have allowed for good: one record for each owner and tool. From format 7 on.

use troupe_protocol::access::Principal;
use troupe_protocol::api::AllowedTool;
use troupe_store::life_cycle::{Audit, LifeCycle, PersonalData, Restore};
use troupe_store::{ReplicatedTree, Store, StoreError, WriteError};

use super::record::ConversationOwner;

const TREE: &str = "conversation.allowed_tools";
/// A restore must not bring back what a person has taken back.
const LIFE_CYCLE: LifeCycle = LifeCycle::new(Restore::Keep, PersonalData::ErasedByOwner, Audit::None);

#[derive(Clone)]
pub(crate) struct AllowedToolStore(ReplicatedTree<AllowedTool>);

impl AllowedToolStore {
    pub fn open(store: &Store) -> Self {
        Self(store.replicated(TREE, 1, LIFE_CYCLE))
    }

    /// A principal's own, and those of the users that were linked to it, with their keys.
    fn records_of(&self, principal: &Principal) -> Result<Vec<(String, AllowedTool)>, StoreError> {
        let owners = ConversationOwner::all_of(principal).into_iter();
        owners
            .flat_map(|owner| self.0.scan_prefix(&owner.key()))
            .collect()
    }

    pub fn of(&self, principal: &Principal) -> Result<Vec<AllowedTool>, StoreError> {
        let records = self.records_of(principal)?;
        Ok(records.into_iter().map(|(_, allowed)| allowed).collect())
    }

    /// Replaces an earlier definition of the tool.
    pub async fn put(&self, principal: &Principal, allowed: &AllowedTool) -> Result<(), WriteError> {
        let owner = ConversationOwner::of(principal).key();
        let key = format!("{owner}/{}/{}", allowed.server, allowed.tool);
        self.0.put(&key, allowed).await
    }

    /// Returns whether there was any such tool.
    pub async fn remove(
        &self,
        principal: &Principal,
        is_meant: impl Fn(&AllowedTool) -> bool,
    ) -> Result<bool, WriteError> {
        let mut records = self.records_of(principal)?;
        records.retain(|(_, allowed)| is_meant(allowed));
        for (key, _) in &records {
            self.0.remove(key).await?;
        }
        Ok(!records.is_empty())
    }
}
