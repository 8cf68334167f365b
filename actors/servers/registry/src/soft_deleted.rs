//! What removals and changes of origin have taken. It is kept for seven days, sealed as before, where nothing uses or lists it.
//!
//! State: replicated (tree `soft_deleted`).

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use troupe_protocol::access::User;
use troupe_protocol::server::{ServerName, Transport};
use troupe_protocol::time::Timestamp;
use troupe_store::life_cycle::{Audit, LifeCycle, PersonalData, Restore};
use troupe_store::replicated::{Conflict, RawRecord, RecordVersion};
use troupe_store::{RecordBatch, ReplicatedTree, Store, StoreError, WriteError};

use crate::accounts::origin::account_origin;
use crate::record::{self, StoredRecord, server_key};

pub(crate) const TREE: &str = "set_aside";
/// Each new account changes this record, so that a change that has not seen the account fails.
const CONNECTED_KEY: &str = "connected";
const HOUR_MS: i64 = 3_600_000;
const RETENTION_MS: i64 = 7 * 24 * HOUR_MS;
/// Longer, because the clock of the node that restores may be behind.
const FOLDER_RETENTION_MS: i64 = RETENTION_MS + HOUR_MS;
/// Longer still, so that each node sees that the folder is due.
const SUMMARY_RETENTION_MS: i64 = RETENTION_MS + 24 * HOUR_MS;

/// The folders that the records describe are in no backup.
const LIFE_CYCLE: LifeCycle = LifeCycle::new(Restore::Keep, PersonalData::ErasedByOwner, Audit::None);

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DeletionReason {
    ServerRemoved,
    UserRemoved,
    /// The accounts return with their origin.
    OriginChanged,
    /// Something else was restored under the name.
    Superseded,
}

/// The summary of what one change has taken from a server or a user.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SoftDeleted {
    pub(crate) id: String,
    pub reason: DeletionReason,
    pub name: String,
    pub at: Timestamp,
    pub accounts: usize,
    pub has_login: bool,
    /// Values of headers and variables.
    pub secrets: usize,
    /// The server's folder, which stays on the nodes that have it.
    pub folder: Option<String>,
    pub registered_at: Option<Timestamp>,
    /// That of the server, which gets its migration when it returns without it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_agent_defaults: bool,
    /// Likewise.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_personal_default: bool,
    /// For each server, the origin for which the accounts were given.
    pub(crate) origins: BTreeMap<String, String>,
    pub user: Option<User>,
}

impl SoftDeleted {
    pub(crate) fn new(reason: DeletionReason, name: &str) -> Self {
        let at = troupe_runtime::clock::now();
        Self {
            id: format!("{}-{:016x}", at.unix_ms(), fastrand::u64(..)),
            reason,
            name: name.to_owned(),
            at,
            accounts: 0,
            has_login: false,
            secrets: 0,
            folder: None,
            registered_at: None,
            has_agent_defaults: false,
            has_personal_default: false,
            origins: BTreeMap::new(),
            user: None,
        }
    }

    fn age_ms(&self) -> i64 {
        troupe_runtime::clock::unix_ms() - self.at.unix_ms()
    }

    pub(crate) fn can_return(&self) -> bool {
        self.age_ms() < RETENTION_MS
    }

    /// Whether the nodes still keep its folder.
    pub fn keeps_folder(&self) -> bool {
        self.age_ms() < FOLDER_RETENTION_MS
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum DeletedRecord {
    /// Under `summary/ID`.
    Summary(Box<SoftDeleted>),
    /// Under `item/ID/NUMBER`.
    Item(RawRecord),
    Connected(u64),
}

/// Cheap to clone.
#[derive(Clone)]
pub struct SoftDeletedTree {
    pub(crate) store: Store,
    tree: ReplicatedTree<DeletedRecord>,
    servers: ReplicatedTree<StoredRecord>,
}

impl SoftDeletedTree {
    pub fn new(store: &Store) -> Self {
        Self {
            store: store.clone(),
            tree: store.replicated(TREE, 1, LIFE_CYCLE),
            servers: store.replicated(record::TREE, record::SCHEMA_VERSION, record::LIFE_CYCLE),
        }
    }

    /// All summaries, expired ones included.
    ///
    /// # Errors
    /// When the store cannot read.
    pub fn all(&self) -> Result<Vec<SoftDeleted>, StoreError> {
        let mut all = Vec::new();
        for record in self.tree.scan_prefix("summary/") {
            if let (_, DeletedRecord::Summary(summary)) = record? {
                all.push(*summary);
            }
        }
        Ok(all)
    }

    pub(crate) fn folders(&self) -> Result<impl Iterator<Item = String> + use<>, StoreError> {
        Ok(self.all()?.into_iter().filter_map(|summary| summary.folder))
    }

    /// What can still return under a name.
    pub(crate) fn under(&self, reason: DeletionReason, name: &str) -> Result<Vec<SoftDeleted>, StoreError> {
        let mut found = self.all()?;
        found.retain(|summary| summary.reason == reason && summary.name == name && summary.can_return());
        Ok(found)
    }

    pub(crate) fn put(
        &self,
        batch: &mut RecordBatch,
        summary: &SoftDeleted,
        items: Vec<RawRecord>,
    ) -> Result<(), StoreError> {
        for (number, item) in items.into_iter().enumerate() {
            self.tree.put_into(
                batch,
                &format!("item/{}/{number}", summary.id),
                &DeletedRecord::Item(item),
            )?;
        }
        let record = DeletedRecord::Summary(Box::new(summary.clone()));
        self.tree
            .put_into(batch, &format!("summary/{}", summary.id), &record)
    }

    /// Removes a summary, and returns its records.
    pub(crate) fn take(
        &self,
        batch: &mut RecordBatch,
        summary: &SoftDeleted,
    ) -> Result<Vec<RawRecord>, StoreError> {
        self.tree.remove_into(batch, &format!("summary/{}", summary.id));
        self.take_items(batch, summary)
    }

    fn take_items(
        &self,
        batch: &mut RecordBatch,
        summary: &SoftDeleted,
    ) -> Result<Vec<RawRecord>, StoreError> {
        let mut items = Vec::new();
        for record in self.tree.scan_prefix(&format!("item/{}/", summary.id)) {
            if let (key, DeletedRecord::Item(item)) = record? {
                self.tree.remove_into(batch, &key);
                items.push(item);
            }
        }
        Ok(items)
    }

    /// Removes some records of any summary.
    pub(crate) fn remove_items(
        &self,
        batch: &mut RecordBatch,
        mut is_removed: impl FnMut(&RawRecord) -> bool,
    ) -> Result<(), StoreError> {
        for record in self.tree.scan_prefix("item/") {
            if let (key, DeletedRecord::Item(item)) = record?
                && is_removed(&item)
            {
                self.tree.remove_into(batch, &key);
            }
        }
        Ok(())
    }

    /// Deletes what is older than seven days.
    ///
    /// # Errors
    /// When a write fails.
    pub async fn delete_expired(&self) -> Result<(), WriteError> {
        for summary in self.all()? {
            let mut batch = RecordBatch::default();
            if summary.age_ms() >= RETENTION_MS
                && (summary.folder.is_none() || summary.age_ms() >= SUMMARY_RETENTION_MS)
            {
                self.take(&mut batch, &summary)?;
            } else if summary.age_ms() >= RETENTION_MS {
                self.take_items(&mut batch, &summary)?;
            }
            if !batch.is_empty() {
                self.store.write_whole(batch).await?;
            }
        }
        Ok(())
    }

    /// When the account that owns these secrets was disconnected because its server got another origin, within the last seven days.
    ///
    /// # Errors
    /// When the store cannot read.
    pub fn disconnected_at(
        &self,
        server: &ServerName,
        is_own: impl Fn(&str) -> bool,
    ) -> Result<Option<Timestamp>, StoreError> {
        for summary in self.under(DeletionReason::OriginChanged, server.as_str())? {
            let items = self.take(&mut RecordBatch::default(), &summary)?;
            if items
                .iter()
                .filter_map(|item| item.key.strip_prefix(troupe_secrets::vault::SECRET_PREFIX))
                .any(&is_own)
            {
                return Ok(Some(summary.at));
            }
        }
        Ok(None)
    }

    /// The version of a server's record, if it has the origin of this transport. Reads the store: a view may lag behind the vault.
    pub fn version_at_origin(
        &self,
        server: &ServerName,
        transport: Option<&Transport>,
    ) -> Option<RecordVersion> {
        let stored = self.servers.get_versioned(&server_key(server)).ok()??;
        let StoredRecord::Server(head) = stored.value else {
            return None;
        };
        (account_origin(head.operation.transport.as_ref()) == account_origin(transport))
            .then_some(stored.version)
    }

    /// The start of a batch that stores an account that was given for this transport.
    ///
    /// # Errors
    /// A conflict if the server has another origin by now.
    pub fn connecting(
        &self,
        server: &ServerName,
        transport: Option<&Transport>,
    ) -> Result<RecordBatch, WriteError> {
        let mut batch = RecordBatch::default();
        let key = server_key(server);
        let Some(version) = self.version_at_origin(server, transport) else {
            let tree = record::TREE.to_owned();
            return Err(Conflict { tree, key }.into());
        };
        self.servers.guard_into(&mut batch, &key, Some(version));
        self.tree.put_into(
            &mut batch,
            CONNECTED_KEY,
            &DeletedRecord::Connected(fastrand::u64(..)),
        )?;
        Ok(batch)
    }

    /// A batch that fails if an account is connected from now on.
    pub(crate) fn unless_connected(&self) -> Result<RecordBatch, StoreError> {
        let mut batch = RecordBatch::default();
        let version = self
            .tree
            .get_versioned(CONNECTED_KEY)?
            .map(|stored| stored.version);
        self.tree.guard_into(&mut batch, CONNECTED_KEY, version);
        Ok(batch)
    }
}
