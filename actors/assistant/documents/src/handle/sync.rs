//! The node's part in the sync of a folder: the limits before it, and its reports.

use troupe_protocol::access::Principal;
use troupe_protocol::document::{CollectionName, SyncReport, SyncState, SyncTarget};
use troupe_runtime::clock;

use super::DocumentsHandle;
use crate::error::{DocumentError, SYNC_REPORT_BYTES_MAX};
use crate::record::{CollectionRecord, CollectionRight, SyncRecord, Uploader};

/// What collections know about the folders that they mirror.
#[derive(Clone, Copy)]
pub struct FolderSyncs<'a> {
    pub(crate) documents: &'a DocumentsHandle,
}

impl FolderSyncs<'_> {
    /// What a sync must know before it reads files.
    ///
    /// # Errors
    /// When the store cannot be read.
    pub async fn target(
        self,
        name: &CollectionName,
        file_bytes_max: u64,
        principal: &Principal,
    ) -> Result<SyncTarget, DocumentError> {
        self.documents.catch_up().await;
        let view = self.documents.view();
        let policy = view.policy.load_full();
        let capacity = &self.documents.shared.capacity;
        let mut documents = 0;
        let mut bytes = 0;
        for entry in view.documents.values() {
            if principal.has_identity(entry.record.giver.identity()) {
                documents += usize::from(entry.record.is_present());
                bytes += entry.record.size_bytes;
            }
        }
        let known = self
            .documents
            .shared
            .tools
            .trees
            .collection(name)?
            .filter(|known| known.shows_to(principal, &policy));
        let state = match &known {
            Some(known) => self.state(known, principal)?,
            None => None,
        };
        let left_in_cluster = capacity.documents_max.saturating_sub(view.present().count());
        Ok(SyncTarget {
            is_new: known.is_none() && !name.is_personal(),
            takes_reports: !name.is_personal(),
            report: state.map(|state| state.report),
            file_bytes_max,
            documents_left: capacity
                .documents_per_user_max
                .saturating_sub(documents)
                .min(left_in_cluster),
            bytes_left: capacity.document_bytes_per_user_max.saturating_sub(bytes),
        })
    }

    /// Stores the report of a sync. It creates a new collection, so that what is left out is known before the first upload.
    ///
    /// # Errors
    /// When the principal may not write to the collection, the report is too large, or the write fails.
    pub async fn report(
        self,
        name: &CollectionName,
        report: SyncReport,
        principal: &Principal,
    ) -> Result<(), DocumentError> {
        if name.is_personal() {
            return Err(DocumentError::NoCollection(name.to_string()));
        }
        let bytes = serde_json::json!(report).to_string().len();
        if bytes > SYNC_REPORT_BYTES_MAX {
            return Err(DocumentError::ReportTooLarge(bytes));
        }
        let trees = &self.documents.shared.tools.trees;
        let now = clock::now();
        let completed_at = if report.is_complete() {
            Some(now)
        } else {
            trees.sync(name)?.and_then(|earlier| earlier.completed_at)
        };
        let record = SyncRecord {
            report,
            reporter: principal.identity(),
            reported_at: now,
            completed_at,
        };
        trees
            .put_sync(name, &record, |known| self.admit_report(name, known, principal))
            .await?;
        self.documents.shared.refresh_view()?;
        Ok(())
    }

    fn admit_report(
        self,
        name: &CollectionName,
        known: Option<CollectionRecord>,
        principal: &Principal,
    ) -> Result<Option<CollectionRecord>, DocumentError> {
        let view = self.documents.view();
        let Some(known) = known else {
            // Uploads could make no more collections than documents either.
            let quota = self.documents.shared.capacity.documents_per_user_max;
            if view
                .collections
                .values()
                .filter(|known| principal.has_identity(known.owner.identity()))
                .count()
                >= quota
            {
                return Err(DocumentError::CountQuota(quota));
            }
            return Ok(Some(CollectionRecord::private(
                name.clone(),
                Uploader::of(principal),
            )));
        };
        if known.right_of(principal, &view.policy.load()) < CollectionRight::Write
            || (principal.is_restricted && !known.owner.is(principal))
        {
            return Err(DocumentError::ForeignCollection(known.name));
        }
        if known.is_closed {
            return Err(DocumentError::Closed(known.name));
        }
        Ok(None)
    }

    /// The states of all watched folders, each with its collection if the principal may know of that.
    pub fn watched_folders(self, principal: &Principal) -> Vec<(Option<CollectionName>, SyncState)> {
        let view = self.documents.view();
        let mut watched = Vec::new();
        for known in view.collections.values() {
            // The status names unreadable records by itself.
            if let Ok(Some(state)) = self.state(known, principal)
                && state.report.is_watching
            {
                watched.push((
                    known
                        .shows_to(principal, &view.policy.load())
                        .then(|| known.name.clone()),
                    state,
                ));
            }
        }
        watched
    }

    pub(crate) fn state(
        self,
        collection: &CollectionRecord,
        principal: &Principal,
    ) -> Result<Option<SyncState>, DocumentError> {
        let Some(mut record) = self.documents.shared.tools.trees.sync(&collection.name)? else {
            return Ok(None);
        };
        if collection.right_of(principal, &self.documents.view().policy.load()) < CollectionRight::Read {
            record.forget_paths();
            record.report.exclude.clear();
        }
        Ok(Some(record.into_state(clock::now())))
    }
}
