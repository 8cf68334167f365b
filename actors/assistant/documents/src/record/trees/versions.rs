//! Which version of a path is the present one: the latest upload, or the version before it if that upload cannot be read.

use troupe_protocol::document::{DocumentId, StaleReason};
use troupe_protocol::error::ProblemReason;
use troupe_reading::Kind;
use troupe_store::{BlobId, RecordBatch, StoreError, WriteError};

use super::DocumentTrees;
use crate::record::{DerivedFiles, DocumentRecord, PathVersion, ProcessingStage};

/// Versions of a document, with the present one. A further version removes the oldest.
const VERSIONS_MAX: usize = 100;

/// What a new document replaces.
#[derive(Debug, Default)]
pub struct VersionReplacement {
    /// Whether the person has asked for it.
    pub is_confirmed: bool,
    /// The documents of its name that have no versions, oldest first.
    pub unversioned: Vec<DocumentId>,
}

impl DocumentTrees {
    /// Makes `new`, which has this file, the present one of these versions. Returns its number.
    pub(super) fn replace(
        &self,
        batch: &mut RecordBatch,
        ids: &mut Vec<DocumentId>,
        new: DocumentId,
        file: &BlobId,
    ) -> Result<u32, StoreError> {
        // Each sync tries a damaged file again, and these attempts must not displace the versions that answers cite.
        if let Some(present) = ids.last()
            && let Some(present) = self.documents.get(&present.to_string())?
            && let Some(failed) = present.failed_version
            && let Some(attempt) = self.documents.get(&failed.to_string())?
            && attempt.file == *file
        {
            ids.retain(|id| *id != failed);
            self.documents.remove_into(batch, &failed.to_string());
        }
        // A failed version has a higher number than the one that answers in its place.
        let mut highest = 0;
        for key in ids.iter().map(ToString::to_string) {
            if let Some(version) = self.documents.get(&key)?.and_then(|known| known.version) {
                highest = highest.max(version.number);
            }
        }
        let surplus = (ids.len() + 1).saturating_sub(VERSIONS_MAX);
        for id in ids.drain(..surplus) {
            self.documents.remove_into(batch, &id.to_string());
        }
        self.mark_replaced(batch, ids, new)?;
        ids.push(new);
        Ok(highest + 1)
    }

    /// Makes documents without versions the predecessors of `new`, which is the last of `ids`, as far as there is room.
    pub(super) fn adopt(
        &self,
        batch: &mut RecordBatch,
        ids: &mut Vec<DocumentId>,
        new: &mut PathVersion,
        unversioned: &[DocumentId],
    ) -> Result<(), StoreError> {
        for id in unversioned.iter().take(VERSIONS_MAX.saturating_sub(ids.len())) {
            let key = id.to_string();
            if let Some(mut known) = self.documents.get_versioned(&key)?
                && known.value.version.is_none()
            {
                known.value.version = Some(PathVersion {
                    replaced_by: ids.last().copied(),
                    ..new.clone()
                });
                new.number += 1;
                ids.insert(ids.len().saturating_sub(1), *id);
                self.documents.guard_into(batch, &key, Some(known.version));
                self.documents.put_into(batch, &key, &known.value)?;
            }
        }
        Ok(())
    }

    /// Sets the stage of a document, unless its encoding has changed since `read`. Returns whether the document still exists.
    ///
    /// # Errors
    /// When the write fails.
    pub async fn advance(&self, read: &DocumentRecord, stage: ProcessingStage) -> Result<bool, WriteError> {
        let key = read.id.to_string();
        let write = |batch: &mut RecordBatch| -> Result<bool, WriteError> {
            let Some(mut known) = self.documents.get_versioned(&key)? else {
                return Ok(false);
            };
            if known.value.media_type == read.media_type {
                known.value.stage = stage.clone();
            }
            if has_failed(&known.value) && !is_blank(&known.value) {
                self.restore_earlier_version(batch, &mut known.value)?;
            }
            self.documents.guard_into(batch, &key, Some(known.version));
            self.documents.put_into(batch, &key, &known.value)?;
            Ok(true)
        };
        self.write_decided(write).await
    }

    /// Gives documents another text and index in one write, unless theirs have changed since these records were read.
    ///
    /// # Errors
    /// When the write fails.
    pub async fn replace_derived(
        &self,
        changes: &[(&DocumentRecord, DerivedFiles)],
    ) -> Result<(), WriteError> {
        let write = |batch: &mut RecordBatch| -> Result<(), WriteError> {
            for (read, derived) in changes {
                let key = read.id.to_string();
                if let Some(mut known) = self.documents.get_versioned(&key)?
                    && known.value.stage == read.stage
                {
                    known.value.stage = ProcessingStage::Ready(derived.clone());
                    self.documents.guard_into(batch, &key, Some(known.version));
                    self.documents.put_into(batch, &key, &known.value)?;
                }
            }
            Ok(())
        };
        self.write_decided(write).await
    }

    /// Has the latest version that has not failed replace a present one that has. The failed version stays, because its uploader
    /// asks for its problem.
    fn restore_earlier_version(
        &self,
        batch: &mut RecordBatch,
        failed: &mut DocumentRecord,
    ) -> Result<(), StoreError> {
        let Some(version) = &mut failed.version else {
            return Ok(());
        };
        let mut others = self.guarded_versions(batch, &version.key)?;
        if others.pop() != Some(failed.id) {
            return Ok(());
        }
        let mut earlier = None;
        for id in &others {
            let Some(known) = self.documents.get_versioned(&id.to_string())? else {
                continue;
            };
            if is_blank(&known.value) {
                earlier = None;
            } else if !has_failed(&known.value) {
                earlier = Some(known);
            }
        }
        let Some(mut earlier) = earlier else {
            return Ok(());
        };
        let earlier_id = earlier.value.id;
        others.retain(|id| *id != earlier_id);
        self.mark_replaced(batch, &others, earlier_id)?;
        version.replaced_by = Some(earlier_id);
        others.extend([failed.id, earlier_id]);
        self.paths.put_into(batch, &version.key, &others)?;

        if let Some(restored) = &mut earlier.value.version {
            restored.replaced_by = None;
            restored.path.clone_from(&version.path);
        }
        earlier.value.stale = Some(StaleReason::EarlierVersion);
        earlier.value.failed_version = Some(failed.id);
        let key = earlier_id.to_string();
        self.documents.guard_into(batch, &key, Some(earlier.version));
        self.documents.put_into(batch, &key, &earlier.value)
    }

    fn mark_replaced(
        &self,
        batch: &mut RecordBatch,
        ids: &[DocumentId],
        present: DocumentId,
    ) -> Result<(), StoreError> {
        for key in ids.iter().map(ToString::to_string) {
            if let Some(mut known) = self.documents.get_versioned(&key)?
                && let Some(version) = &mut known.value.version
            {
                version.replaced_by = Some(present);
                known.value.stale = None;
                known.value.failed_version = None;
                self.documents.guard_into(batch, &key, Some(known.version));
                self.documents.put_into(batch, &key, &known.value)?;
            }
        }
        Ok(())
    }
}

fn has_failed(record: &DocumentRecord) -> bool {
    matches!(record.stage, ProcessingStage::Failed { .. })
}

/// Whether a version has failed only because it has no text. Its file is not damaged, and the text before it must not answer.
fn is_blank(record: &DocumentRecord) -> bool {
    let problem = record.stage.problem();
    problem.is_some_and(|problem| record.kind() == Kind::Picture || problem.has_reason(ProblemReason::NoText))
}
