//! The node's part in the sync of a folder: the limits before it, its reports, and the syncs that have failed.

use std::collections::HashMap;

use troupe_protocol::access::Principal;
use troupe_protocol::cluster::ClusterFormat;
use troupe_protocol::document::{
    CollectionName, DocumentId, PictureModels, StaleDocument, StaleReason, SyncReport, SyncState, SyncTarget,
};
use troupe_runtime::clock;
use troupe_store::BlobId;

use super::DocumentsHandle;
use crate::error::{DocumentError, SYNC_REPORT_BYTES_MAX};
use crate::record::{CollectionRecord, CollectionRight, SyncRecord};

/// Length of the ID of a failed sync, in hexadecimal digits.
const FAILURE_ID_CHARS: usize = 12;

/// A collection whose last sync has failed, and whose warning is not dismissed.
#[derive(Debug, Clone)]
pub struct FailedSync {
    /// The same on all nodes.
    pub id: String,
    /// Nothing if the principal may not know of the collection.
    pub collection: Option<CollectionName>,
    /// Without paths and errors.
    pub state: SyncState,
}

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
        picture_models: PictureModels,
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
        let mut record = match &known {
            Some(known) => self.record_for(known, principal)?,
            None => None,
        };
        let mut pictures_without_text = Vec::new();
        // Other models may find something in these pictures.
        if let Some(record) = &mut record
            && picture_models == PictureModels::Text
        {
            pictures_without_text.append(&mut record.pictures_without_text);
        }
        let mut personal_source = None;
        if name.is_personal() {
            personal_source = self.documents.shared.tools.trees.personal_source(principal)?;
        }
        let left_in_cluster = capacity.documents_max.saturating_sub(view.present().count());
        Ok(SyncTarget {
            is_new: known.is_none() && !name.is_personal(),
            takes_reports: !name.is_personal(),
            report: record.map(|record| record.report),
            personal_source,
            file_bytes_max,
            documents_left: capacity
                .documents_per_user_max
                .saturating_sub(documents)
                .min(left_in_cluster),
            bytes_left: capacity.document_bytes_per_user_max.saturating_sub(bytes),
            picture_models: Some(picture_models),
            pictures_without_text,
        })
    }

    /// Checks that the principal's reports would be taken. Reads local state.
    ///
    /// # Errors
    /// When the principal may not write to the collection, or the store cannot be read.
    pub fn check_writer(self, name: &CollectionName, principal: &Principal) -> Result<(), DocumentError> {
        if name.is_personal() {
            return Ok(());
        }
        let known = self.documents.shared.tools.trees.collection(name)?;
        self.admit_report(name, known, principal).map(drop)
    }

    /// Stores the report of a sync, and marks the documents that it names. It creates a new collection, so that what is left out is
    /// known before the first upload. The personal collection takes only the marks and the folder.
    ///
    /// # Errors
    /// When the principal may not write to the collection, the report is too large, or the write fails.
    pub async fn report(
        self,
        name: &CollectionName,
        mut report: SyncReport,
        principal: &Principal,
    ) -> Result<(), DocumentError> {
        let stale_documents = report.stale_documents.take();
        if name.is_personal() {
            let stale = stale_documents.ok_or_else(|| DocumentError::NoCollection(name.to_string()))?;
            let shared = &self.documents.shared;
            // A node of format 6 would not erase the folder with its person.
            if !report.is_unfinished && shared.cluster.membership().format() >= ClusterFormat::V7 {
                if report.source.len() > SYNC_REPORT_BYTES_MAX {
                    return Err(DocumentError::ReportTooLarge(report.source.len()));
                }
                shared
                    .tools
                    .trees
                    .put_personal_source(report.source, principal)
                    .await?;
            }
            return self
                .mark_documents(name, &stale, report.is_unfinished, principal)
                .await;
        }
        let pictures = report.pictures_without_text.take();
        let bytes = serde_json::json!(report).to_string().len();
        if bytes > SYNC_REPORT_BYTES_MAX {
            return Err(DocumentError::ReportTooLarge(bytes));
        }
        report.pictures_without_text = pictures;
        let now = clock::now();
        let next = |earlier: Option<SyncRecord>| match earlier {
            Some(earlier) => earlier.after_report(report.clone(), principal.identity(), now),
            None => SyncRecord::first(report.clone(), principal.identity(), now),
        };
        let trees = &self.documents.shared.tools.trees;
        trees
            .put_sync(name, next, |known| self.admit_report(name, known, principal))
            .await?;
        self.documents.shared.refresh_view()?;
        if stale_documents.is_some() || report.is_complete() {
            let stale = stale_documents.unwrap_or_default();
            self.mark_documents(name, &stale, report.is_unfinished, principal)
                .await?;
        }
        Ok(())
    }

    /// Marks these documents of a collection that the principal may write to, and no others.
    async fn mark_documents(
        self,
        name: &CollectionName,
        stale: &[StaleDocument],
        is_unfinished: bool,
        principal: &Principal,
    ) -> Result<(), DocumentError> {
        let reasons: HashMap<DocumentId, StaleReason> =
            stale.iter().map(|stale| (stale.id, stale.reason)).collect();
        let mut changes = Vec::new();
        for entry in self.documents.view().present() {
            let record = &entry.record;
            let is_mirrored = record.collection == *name
                && record.path().is_some()
                && (!name.is_personal() || record.giver.is(principal));
            let reason = reasons.get(&record.id).copied();
            // An unfinished sync repeats what it knew at its start, and an upload may have failed since.
            let stays =
                is_unfinished && reason.is_none() && record.stale == Some(StaleReason::EarlierVersion);
            if is_mirrored && record.stale != reason && !stays {
                changes.push((record.id, reason));
            }
        }
        self.documents.shared.tools.trees.mark_stale(&changes).await?;
        Ok(self.documents.shared.refresh_view()?)
    }

    fn admit_report(
        self,
        name: &CollectionName,
        known: Option<CollectionRecord>,
        principal: &Principal,
    ) -> Result<Option<CollectionRecord>, DocumentError> {
        let view = self.documents.view();
        let Some(known) = known else {
            return self.documents.new_collection(name, principal).map(Some);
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

    /// The syncs that need a warning.
    pub fn failures(self, principal: &Principal) -> Vec<FailedSync> {
        let view = self.documents.view();
        let policy = view.policy.load_full();
        let mut failures = Vec::new();
        for known in view.collections.values() {
            if let Some((id, state)) = self.failure_of(known) {
                failures.push(FailedSync {
                    id,
                    collection: known.shows_to(principal, &policy).then(|| known.name.clone()),
                    state,
                });
            }
        }
        failures
    }

    /// Ends the warning about a failed sync. Results still say how old the collection is.
    ///
    /// # Errors
    /// When the write fails.
    pub async fn dismiss(self, id: &str) -> Result<(), DocumentError> {
        let view = self.documents.view();
        let mut collections = view.collections.values();
        let found = collections.find(|known| self.failure_of(known).is_some_and(|(own, _)| own == id));
        if let Some(known) = found {
            let dismiss = |record: &mut SyncRecord| record.is_dismissed = record.is_stale(clock::now());
            let trees = &self.documents.shared.tools.trees;
            trees.change_sync(&known.name, dismiss).await?;
        }
        Ok(())
    }

    /// The ID and the state of a sync that needs a warning.
    fn failure_of(self, collection: &CollectionRecord) -> Option<(String, SyncState)> {
        // The status names unreadable records by itself.
        let Ok(Some(mut record)) = self.documents.shared.tools.trees.sync(&collection.name) else {
            return None;
        };
        let now = clock::now();
        if record.is_dismissed || !record.is_stale(now) {
            return None;
        }
        // The name alone would let an operator confirm a guess of a private collection.
        let identity = format!("{}\n{}", collection.name, record.report.source);
        record.forget_paths();
        record.report.exclude.clear();
        let mut id = BlobId::of(identity.as_bytes()).to_string();
        id.truncate(FAILURE_ID_CHARS);
        Some((id, record.into_state(now)))
    }

    pub(crate) fn state(
        self,
        collection: &CollectionRecord,
        principal: &Principal,
    ) -> Result<Option<SyncState>, DocumentError> {
        let record = self.record_for(collection, principal)?;
        Ok(record.map(|record| record.into_state(clock::now())))
    }

    /// The record, without paths and errors unless the principal may read the collection.
    fn record_for(
        self,
        collection: &CollectionRecord,
        principal: &Principal,
    ) -> Result<Option<SyncRecord>, DocumentError> {
        let Some(mut record) = self.documents.shared.tools.trees.sync(&collection.name)? else {
            return Ok(None);
        };
        if collection.right_of(principal, &self.documents.view().policy.load()) < CollectionRight::Read {
            record.forget_paths();
            record.report.exclude.clear();
        }
        Ok(Some(record))
    }
}
