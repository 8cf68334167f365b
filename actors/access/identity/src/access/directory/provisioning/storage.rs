//! The replicated records of provisioned users and groups. They are read from the store, because no call depends on them.

use std::collections::HashSet;

use sha2::{Digest, Sha256};
use troupe_protocol::access::{User, UserId};
use troupe_protocol::time::Timestamp;
use troupe_store::life_cycle::{Audit, LifeCycle, PersonalData, Restore};
use troupe_store::{RecordBatch, RecordChange, ReplicatedTree, Store, StoreError};

use super::record::{EXTERNAL_ID, ProvisionedRecord};
use super::{ProvisionRequest, ProvisionedKind, ids_of};
use crate::access::AccessError;

/// By `user/ID`, `group/ID` and `deleted/ID`. The last are users whom the provider has deleted, and who are still users of Troupe.
const RECORDS_TREE: &str = "provisioned";
/// Begins the key of an inactive user whom a restore has removed. Only restores read that record.
const ABSENT: &str = "absent/";
/// The record that has a unique value, so that two nodes cannot give the value to two records.
const VALUES_TREE: &str = "provisioned_values";
/// Stands for the name of a group in Troupe among the unique values.
const GROUP_NAME: &str = "name";
const SCHEMA: u16 = 1;

const RECORDS_LIFE_CYCLE: LifeCycle =
    LifeCycle::new(Restore::Replace, PersonalData::ErasedByOwner, Audit::None);
const VALUES_LIFE_CYCLE: LifeCycle =
    LifeCycle::new(Restore::Replace, PersonalData::ErasedByOwner, Audit::None);

#[derive(Clone)]
pub(in crate::access) struct ProvisionedTrees {
    records: ReplicatedTree<ProvisionedRecord>,
    values: ReplicatedTree<UserId>,
}

impl ProvisionedTrees {
    pub fn open(store: &Store) -> Self {
        Self {
            records: store.replicated(RECORDS_TREE, SCHEMA, RECORDS_LIFE_CYCLE),
            values: store.replicated(VALUES_TREE, SCHEMA, VALUES_LIFE_CYCLE),
        }
    }

    pub(super) fn get(
        &self,
        kind: ProvisionedKind,
        id: &str,
    ) -> Result<Option<ProvisionedRecord>, StoreError> {
        self.records.get(&format!("{kind}/{id}"))
    }

    pub(super) fn all(
        &self,
        kind: ProvisionedKind,
    ) -> impl Iterator<Item = Result<ProvisionedRecord, StoreError>> + use<> {
        let records = self.records.scan_prefix(&format!("{kind}/"));
        records.map(|record| record.map(|(_, record)| record))
    }

    pub(super) fn named(
        &self,
        kind: ProvisionedKind,
        name: &str,
    ) -> Result<Option<ProvisionedRecord>, StoreError> {
        self.holder(kind, kind.name_attribute(), &name.to_lowercase())
    }

    pub(super) fn with_external_id(&self, id: &str) -> Result<Option<ProvisionedRecord>, StoreError> {
        self.holder(ProvisionedKind::User, EXTERNAL_ID, id)
    }

    pub(super) fn deleted_with_external_id(&self, id: &str) -> Result<Option<ProvisionedRecord>, StoreError> {
        for record in self.records.scan_prefix("deleted/") {
            let (_, record) = record?;
            if record.external_id() == Some(id) {
                return Ok(Some(record));
            }
        }
        Ok(None)
    }

    fn holder(
        &self,
        kind: ProvisionedKind,
        attribute: &str,
        value: &str,
    ) -> Result<Option<ProvisionedRecord>, StoreError> {
        match self.values.get(&value_key(kind, attribute, value))? {
            Some(id) => self.get(kind, &id.to_string()),
            None => Ok(None),
        }
    }

    pub(super) fn user_ids(&self) -> Result<HashSet<UserId>, StoreError> {
        let mut ids = HashSet::new();
        for key in self.records.keys_with_prefix("user/") {
            ids.extend(key?.trim_start_matches("user/").parse::<UserId>().ok());
        }
        Ok(ids)
    }

    /// The names of the provisioned groups in Troupe.
    pub fn group_names(&self) -> Result<HashSet<String>, StoreError> {
        let groups = self.all(ProvisionedKind::Group);
        groups.map(|group| group.map(|group| group.group)).collect()
    }

    pub(super) fn of_user(&self, user: &User) -> Result<Option<ProvisionedRecord>, StoreError> {
        for id in ids_of(user) {
            if let Some(record) = self.get(ProvisionedKind::User, &id.to_string())? {
                return Ok(Some(record));
            }
        }
        Ok(None)
    }

    /// What remains of a user whom the provider has deleted.
    pub(super) fn deleted(&self, user: &User) -> Result<Option<ProvisionedRecord>, StoreError> {
        for id in ids_of(user) {
            if let Some(record) = self.records.get(&deleted_key(id))? {
                return Ok(Some(record));
            }
        }
        Ok(None)
    }

    /// Whether the provider has deactivated or deleted the user; `None` for a user whom it never managed.
    pub fn is_inactive(&self, user: &User) -> Result<Option<bool>, StoreError> {
        match self.of_user(user)? {
            Some(record) => Ok(Some(record.is_inactive)),
            None => Ok(self.deleted(user)?.map(|_| true)),
        }
    }

    /// When the provider last changed a user whom it has deactivated or deleted.
    pub fn inactive_since(&self, user: &User) -> Result<Option<Timestamp>, StoreError> {
        let record = match self.of_user(user)? {
            Some(record) => Some(record),
            None => self.deleted(user)?,
        };
        Ok(record
            .filter(|record| record.is_inactive)
            .map(|record| record.updated_at))
    }

    /// A record, if there is one. The batch fails if that changes meanwhile.
    pub(super) fn require(
        &self,
        batch: &mut RecordBatch,
        kind: ProvisionedKind,
        id: &str,
    ) -> Result<Option<ProvisionedRecord>, StoreError> {
        let key = format!("{kind}/{id}");
        let known = self.records.get_versioned(&key)?;
        self.records
            .guard_into(batch, &key, known.as_ref().map(|known| known.version));
        Ok(known.map(|known| known.value))
    }

    /// The record that a change replaces.
    pub(super) fn former(
        &self,
        batch: &mut RecordBatch,
        change: &ProvisionRequest,
    ) -> Result<Option<ProvisionedRecord>, AccessError> {
        let Some((id, version)) = &change.former else {
            return Ok(None);
        };
        match self.require(batch, change.kind, id)? {
            Some(record) if record.version == *version => Ok(Some(record)),
            _ => Err(AccessError::Outdated),
        }
    }

    /// Stores a record, unless another record has one of its unique values.
    pub(super) fn put(
        &self,
        batch: &mut RecordBatch,
        kind: ProvisionedKind,
        former: Option<&ProvisionedRecord>,
        record: &ProvisionedRecord,
    ) -> Result<(), AccessError> {
        let before = former
            .map(|former| unique_values(kind, former))
            .unwrap_or_default();
        let after = unique_values(kind, record);
        for (_, key) in before.iter().filter(|value| !after.contains(value)) {
            self.values.remove_into(batch, key);
        }
        for (attribute, key) in after.iter().filter(|value| !before.contains(value)) {
            if let Some(holder) = self.values.get(key)? {
                return Err(AccessError::Taken(format!(
                    "the provisioned {kind} {holder} has the same `{attribute}`; change that {kind}, or use another value"
                )));
            }
            self.values.guard_into(batch, key, None);
            self.values.put_into(batch, key, &record.id)?;
        }
        let key = format!("{kind}/{}", record.id);
        if former.is_none() {
            self.records.guard_into(batch, &key, None);
        }
        Ok(self.records.put_into(batch, &key, record)?)
    }

    pub(super) fn remove(&self, batch: &mut RecordBatch, kind: ProvisionedKind, record: &ProvisionedRecord) {
        self.records.remove_into(batch, &format!("{kind}/{}", record.id));
        for (_, key) in unique_values(kind, record) {
            self.values.remove_into(batch, &key);
        }
    }

    /// Keeps only what tells the same person from another one with the same name.
    pub(super) fn put_deleted(
        &self,
        batch: &mut RecordBatch,
        mut record: ProvisionedRecord,
    ) -> Result<(), StoreError> {
        record.attributes.retain(|attribute, _| attribute == EXTERNAL_ID);
        self.records.put_into(batch, &deleted_key(record.id), &record)
    }

    pub fn guard_withdrawals(&self, batch: &mut RecordBatch) -> Result<(), StoreError> {
        for record in self.records.scan_versioned("user/") {
            let (key, known) = record?;
            self.records.guard_into(batch, &key, Some(known.version));
            let deletion = deleted_key(known.value.id);
            if !self.records.contains(&deletion)? {
                self.records.guard_into(batch, &deletion, None);
            }
        }
        Ok(())
    }

    /// A record of a backup, with the provider's later deactivation of its user, which the provider can then lift. `None` after a deletion.
    pub fn restored(&self, change: RecordChange) -> Result<Option<RecordChange>, String> {
        let present = |key: &str| self.records.get(key).map_err(|error| error.to_string());
        if change.tree == VALUES_TREE
            && let Some(holder) = change.value::<UserId>()?
        {
            return Ok(present(&deleted_key(holder))?.is_none().then_some(change));
        }
        if change.tree == RECORDS_TREE
            && let Some(mut record) = change.value::<ProvisionedRecord>()?
        {
            if change.key.starts_with(ABSENT) {
                return Ok(None);
            }
            if present(&deleted_key(record.id))?.is_some() {
                return Ok((change.key == deleted_key(record.id)).then_some(change));
            }
            let later =
                present(&format!("user/{}", record.id))?.or(present(&format!("{ABSENT}{}", record.id))?);
            if let Some(later) = later.filter(|later| later.is_inactive) {
                record.is_inactive = true;
                record.suspended = later.suspended;
                record.attributes.insert("active".to_owned(), false.into());
                return change.with_value(&record).map(Some);
            }
        }
        Ok(Some(change))
    }

    /// Remembers who has deactivated a user whom a restore removes, for a later restore that brings the user back.
    pub fn put_absent(&self, batch: &mut RecordBatch, user: &User) -> Result<(), StoreError> {
        if let Some(mut record) = self.of_user(user)? {
            record.attributes.clear();
            self.records
                .put_into(batch, &format!("{ABSENT}{}", record.id), &record)?;
        }
        Ok(())
    }

    /// The records of [`Self::put_absent`] whose users are not among these, by tree and key.
    pub fn absent_records(&self, users: &HashSet<UserId>) -> Result<Vec<(String, String)>, StoreError> {
        let mut absent = Vec::new();
        for record in self.records.scan_prefix(ABSENT) {
            let (key, record) = record?;
            if !users.contains(&record.id) {
                absent.push((RECORDS_TREE.to_owned(), key));
            }
        }
        Ok(absent)
    }

    /// Takes a backup's user whom the provider has deleted out of the provider's groups. Returns the tree and key of the deletion.
    pub fn repeat_deletion(&self, user: &mut User) -> Result<Option<(String, String)>, StoreError> {
        let Some(record) = self.deleted(user)? else {
            return Ok(None);
        };
        let provisioned = self.group_names()?;
        user.groups.retain(|group| !provisioned.contains(group));
        Ok(Some((RECORDS_TREE.to_owned(), deleted_key(record.id))))
    }

    /// Notes an administrator's deactivation, which the provider cannot lift.
    pub fn hold(&self, batch: &mut RecordBatch, user: &User) -> Result<(), StoreError> {
        for key in ids_of(user).flat_map(|id| [format!("user/{id}"), deleted_key(id)]) {
            if let Some(mut known) = self.records.get_versioned(&key)? {
                known.value.suspended.retain(|id| *id != user.id);
                self.records.guard_into(batch, &key, Some(known.version));
                self.records.put_into(batch, &key, &known.value)?;
            }
        }
        Ok(())
    }

    /// Removes all records of a user.
    pub fn forget_user(&self, batch: &mut RecordBatch, user: &User) -> Result<(), StoreError> {
        if let Some(record) = self.of_user(user)? {
            self.require(batch, ProvisionedKind::User, &record.id.to_string())?;
            self.remove(batch, ProvisionedKind::User, &record);
        }
        for key in ids_of(user).flat_map(|id| [deleted_key(id), format!("{ABSENT}{id}")]) {
            if self.records.contains(&key)? {
                self.records.remove_into(batch, &key);
            }
        }
        Ok(())
    }

    /// Lets the record of a group, if it has one, follow the group's rename, or with `None` its removal.
    pub fn follow_group(
        &self,
        batch: &mut RecordBatch,
        old: &str,
        new: Option<&str>,
    ) -> Result<(), AccessError> {
        let kind = ProvisionedKind::Group;
        let Some(former) = self.holder(kind, GROUP_NAME, old)? else {
            return Ok(());
        };
        self.require(batch, kind, &former.id.to_string())?;
        let Some(new) = new else {
            self.remove(batch, kind, &former);
            return Ok(());
        };
        let renamed = ProvisionedRecord {
            group: new.to_owned(),
            ..former.clone()
        };
        self.put(batch, kind, Some(&former), &renamed)
    }
}

/// The attributes of a record that must be unique, each with its key.
fn unique_values(kind: ProvisionedKind, record: &ProvisionedRecord) -> Vec<(&'static str, String)> {
    let name = record.name(kind).to_lowercase();
    let values = [
        (kind.name_attribute(), name.as_str()),
        (EXTERNAL_ID, record.external_id().unwrap_or_default()),
        (GROUP_NAME, record.group.as_str()),
    ];
    let given = values.into_iter().filter(|(_, value)| !value.is_empty());
    given
        .map(|(attribute, value)| (attribute, value_key(kind, attribute, value)))
        .collect()
}

/// With a digest, because values can be longer than keys.
fn value_key(kind: ProvisionedKind, attribute: &str, value: &str) -> String {
    format!(
        "{kind}/{attribute}/{}",
        hex::encode(Sha256::digest(value.as_bytes()))
    )
}

fn deleted_key(id: UserId) -> String {
    format!("deleted/{id}")
}
