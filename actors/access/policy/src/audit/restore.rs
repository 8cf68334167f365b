//! The entries of a restore. It replaces records in many writes that pass no hook, so they are compared before and after it.

use std::collections::{BTreeMap, BTreeSet};

use troupe_protocol::access::Principal;
use troupe_protocol::time::Timestamp;
use troupe_runtime::Deadline;
use troupe_store::life_cycle::Audit;
use troupe_store::replicated::Replacement;
use troupe_store::{RecordBatch, RecordChange, Store, StoreError, WriteError};

use super::act::AuditedAction;
use super::kinds::entries_of;
use super::record::ChainHead;
use super::{AuditHandle, NewAuditEvent};

/// Begins the detail of the entries that a restore has caused.
pub const BY_RESTORE: &str = "by a restore";

/// All audited records at one moment, by tree and key.
pub struct AuditedRecords(BTreeMap<(String, String), RecordChange>);

impl AuditedRecords {
    /// Blocks.
    ///
    /// # Errors
    /// When the store cannot read them.
    pub fn read(store: &Store) -> Result<Self, StoreError> {
        let mut all = RecordBatch::default();
        for tree in store.life_cycles().trees_with(|tree| tree.audit != Audit::None) {
            for record in store.raw_records(tree, "")? {
                record.put_into(&mut all);
            }
        }
        let by_key = |change: RecordChange| ((change.tree.clone(), change.key.clone()), change);
        Ok(Self(all.changes.into_iter().map(by_key).collect()))
    }

    /// The records that differ in a later state.
    pub fn replaced_in(&self, later: &Self) -> Vec<Replacement> {
        let places: BTreeSet<_> = self.0.keys().chain(later.0.keys()).collect();
        let replacements = places.into_iter().map(|place| Replacement {
            former: self.at(place),
            new: later.at(place),
        });
        replacements
            .filter(|record| record.former != record.new)
            .collect()
    }

    fn at(&self, place: &(String, String)) -> RecordChange {
        self.0.get(place).cloned().unwrap_or_else(|| RecordChange {
            tree: place.0.clone(),
            key: place.1.clone(),
            record: None,
        })
    }
}

impl AuditHandle {
    /// Records a restore, and each of its changes. `joined` is the head of the backup's chain, whose records it has added.
    ///
    /// # Errors
    /// When the cluster does not take the entries.
    pub async fn record_restore(
        &self,
        by: &Principal,
        made_at: Timestamp,
        joined: Option<ChainHead>,
        replaced: &[Replacement],
        deadline: Deadline,
    ) -> Result<(), WriteError> {
        let chain = self.chain();
        let restore = NewAuditEvent::new(by, "cluster.restore", "");
        let mut event = self.completed(restore.detail(format!("{BY_RESTORE} of the backup of {made_at}")));
        chain.append(&event, joined, deadline).await?;
        if let Some(act) = AuditedAction::current() {
            act.note(&event.action);
        }
        event.action.clear();
        let entries = entries_of(chain.store.life_cycles(), replaced, |id| self.name_of(id));
        chain.append_entries(&event, entries, deadline).await
    }
}
