//! Documents in backups: the files that they need, and what happens to a document whose files are missing.

use troupe_protocol::document::DocumentId;
use troupe_protocol::error::Problem;
use troupe_store::BlobId;
use troupe_store::replicated::RecordChange;
use troupe_store::{Store, StoreError};

use super::error::DocumentError;
use super::record::{DOCUMENTS_TREE, DocumentRecord, ProcessingStage};

/// A document in a backup.
pub struct BackedUp(DocumentRecord);

impl BackedUp {
    /// The document in this record, if it is one.
    ///
    /// # Errors
    /// The reason why the record cannot be read.
    pub fn of(change: &RecordChange) -> Result<Option<Self>, String> {
        if change.tree != DOCUMENTS_TREE {
            return Ok(None);
        }
        Ok(change.value()?.map(Self))
    }

    /// The files that it needs.
    pub fn files(&self) -> impl Iterator<Item = &BlobId> {
        self.0.blobs()
    }

    /// The record to restore where only some files are available, or nothing when it stays as it is. Without its index, a
    /// document is read again; without its file too, it has failed.
    pub fn restored(self, is_available: impl Fn(&BlobId) -> bool) -> Option<DocumentRecord> {
        let mut record = self.0;
        let is_indexed = record
            .derived()
            .is_some_and(|derived| is_available(&derived.text) && is_available(&derived.segment));
        let is_unread = record.stage == ProcessingStage::Unread && is_available(&record.file);
        if is_indexed || is_unread || matches!(record.stage, ProcessingStage::Failed { .. }) {
            return None;
        }
        record.stage = if is_available(&record.file) {
            ProcessingStage::Reading { progress: 0.0 }
        } else {
            ProcessingStage::failed(Problem::from(&DocumentError::FileMissing))
        };
        Some(record)
    }
}

/// Whether a restored document cannot be read.
pub fn has_failed(record: &DocumentRecord) -> bool {
    matches!(record.stage, ProcessingStage::Failed { .. })
}

/// The documents that these identities have given, including attachments and the files of chats, which no list has.
///
/// # Errors
/// When the store cannot read.
pub fn given_by(store: &Store, identities: &[String]) -> Result<Vec<DocumentId>, StoreError> {
    let records = store.records_with(DOCUMENTS_TREE, "/giver/identity", identities)?;
    Ok(records
        .iter()
        .filter_map(|record| record.key.parse().ok())
        .collect())
}

/// The number of documents of which this data folder lacks a file. Blocks.
///
/// # Errors
/// When the store cannot be read.
pub fn incomplete_documents(store: &Store) -> Result<u64, StoreError> {
    let files = store.blobs().list()?;
    let (records, _) = crate::DocumentTrees::open(store).read()?;
    let is_incomplete =
        |record: &&DocumentRecord| !has_failed(record) && !record.blobs().all(|id| files.contains(id));
    Ok(records.iter().filter(is_incomplete).count() as u64)
}
