//! What syncs store: the last report of each collection, and the marks of documents that differ from their files.

use troupe_protocol::access::Principal;
use troupe_protocol::document::{CollectionName, DocumentId, StaleReason, SyncReport};
use troupe_runtime::clock;
use troupe_store::{RecordBatch, StoreError, WriteError};

use super::DocumentTrees;
use crate::error::DocumentError;
use crate::record::{CollectionRecord, SyncRecord};

/// Documents whose marks change in one write.
const MARKED_AT_ONCE_MAX: usize = 100;
/// Begins the keys of personal collections, and no name of a collection.
const PERSONAL_PREFIX: &str = "/";

fn personal_key(principal: &Principal) -> String {
    match principal.confined_key() {
        Some(key) => format!("{PERSONAL_PREFIX}{key}"),
        None => format!("{PERSONAL_PREFIX}{}", principal.identity()),
    }
}

impl DocumentTrees {
    /// # Errors
    /// When the record cannot be read.
    pub fn sync(&self, name: &CollectionName) -> Result<Option<SyncRecord>, StoreError> {
        self.syncs.get(name.as_str())
    }

    /// The folder that the principal's personal collection mirrors. Nothing else of its reports is kept.
    ///
    /// # Errors
    /// When the record cannot be read.
    pub fn personal_source(&self, principal: &Principal) -> Result<Option<String>, StoreError> {
        let record = self.syncs.get(&personal_key(principal))?;
        Ok(record.map(|record| record.report.source))
    }

    /// # Errors
    /// When the write fails.
    pub async fn put_personal_source(&self, source: String, principal: &Principal) -> Result<(), WriteError> {
        if self.personal_source(principal)?.as_ref() == Some(&source) {
            return Ok(());
        }
        let report = SyncReport {
            source,
            ..SyncReport::default()
        };
        let record = SyncRecord::first(report, principal.identity(), clock::now());
        let mut batch = RecordBatch::default();
        self.syncs
            .put_into(&mut batch, &personal_key(principal), &record)?;
        self.write(batch).await
    }

    /// # Errors
    /// When the write fails.
    pub async fn erase_personal_sources(&self, identities: &[String]) -> Result<(), WriteError> {
        let mut batch = RecordBatch::default();
        for stored in self.syncs.scan_prefix(PERSONAL_PREFIX) {
            let (key, record) = stored?;
            if identities.contains(&record.reporter) {
                self.syncs.remove_into(&mut batch, &key);
            }
        }
        if batch.changes.is_empty() {
            return Ok(());
        }
        self.write(batch).await
    }

    /// Stores the record that `next` makes of the earlier one. `admit` decides on the collection as it is at the write, and returns
    /// one that is to be created.
    ///
    /// # Errors
    /// When `admit` refuses, or the write fails.
    pub async fn put_sync(
        &self,
        name: &CollectionName,
        next: impl Fn(Option<SyncRecord>) -> SyncRecord,
        admit: impl Fn(Option<CollectionRecord>) -> Result<Option<CollectionRecord>, DocumentError>,
    ) -> Result<(), DocumentError> {
        let write = |batch: &mut RecordBatch| -> Result<(), DocumentError> {
            if let Some(new) = admit(self.guarded_collection(batch, name)?)? {
                self.collections.put_into(batch, name.as_str(), &new)?;
            }
            let record = next(self.guarded_sync(batch, name)?);
            Ok(self.syncs.put_into(batch, name.as_str(), &record)?)
        };
        self.write_decided(write).await
    }

    /// Changes the record of a sync, if there is one.
    ///
    /// # Errors
    /// When the write fails.
    pub async fn change_sync(
        &self,
        name: &CollectionName,
        change: impl Fn(&mut SyncRecord),
    ) -> Result<(), WriteError> {
        let write = |batch: &mut RecordBatch| -> Result<(), WriteError> {
            if let Some(mut record) = self.guarded_sync(batch, name)? {
                change(&mut record);
                self.syncs.put_into(batch, name.as_str(), &record)?;
            }
            Ok(())
        };
        self.write_decided(write).await
    }

    /// Sets or removes the marks of these documents, unless they have been replaced or removed.
    ///
    /// # Errors
    /// When a write fails.
    pub async fn mark_stale(&self, marks: &[(DocumentId, Option<StaleReason>)]) -> Result<(), WriteError> {
        for marks in marks.chunks(MARKED_AT_ONCE_MAX) {
            let write = |batch: &mut RecordBatch| -> Result<(), WriteError> {
                for (id, reason) in marks {
                    let key = id.to_string();
                    if let Some(mut known) = self.documents.get_versioned(&key)?
                        && known.value.is_present()
                    {
                        known.value.stale = *reason;
                        self.documents.guard_into(batch, &key, Some(known.version));
                        self.documents.put_into(batch, &key, &known.value)?;
                    }
                }
                Ok(())
            };
            self.write_decided(write).await?;
        }
        Ok(())
    }

    /// The record of a sync, which must not change before the batch is applied.
    fn guarded_sync(
        &self,
        batch: &mut RecordBatch,
        name: &CollectionName,
    ) -> Result<Option<SyncRecord>, StoreError> {
        let known = self.syncs.get_versioned(name.as_str())?;
        let version = known.as_ref().map(|known| known.version);
        self.syncs.guard_into(batch, name.as_str(), version);
        Ok(known.map(|known| known.value))
    }
}
