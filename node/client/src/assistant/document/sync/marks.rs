//! The documents that still answer although their files are gone or have changed. The node marks them in all results. Pure.

use std::collections::BTreeMap;

use troupe_protocol::document::{Document, DocumentId, StaleDocument, StaleReason};

use crate::assistant::document::comparison::FileFailures;
use crate::assistant::document::folder::{LocalFolder, SkipReason};
use crate::assistant::document::plan::{SyncPlan, UnreadReason};

/// The documents that differ from their files before a sync changes anything, and those that answer again during it.
pub(super) struct DifferingDocuments(Vec<DifferingDocument>);

struct DifferingDocument {
    path: String,
    id: DocumentId,
    reason: StaleReason,
}

impl DifferingDocuments {
    pub fn new(plan: &SyncPlan, folder: &LocalFolder, documents: &BTreeMap<String, Document>) -> Self {
        let mut differing = Vec::new();
        let mut add = |path: &String, reason: StaleReason| {
            differing.push(DifferingDocument {
                path: path.clone(),
                id: documents[path].id,
                reason,
            });
        };
        for path in plan.remove.iter().filter(|path| !folder.excludes(path)) {
            add(path, StaleReason::FileMissing);
        }
        for path in &plan.replace {
            add(path, StaleReason::EarlierVersion);
        }
        for (path, reason) in &plan.kept {
            match reason {
                UnreadReason::Skipped(SkipReason::EmptyFolder) => add(path, StaleReason::FileMissing),
                UnreadReason::Skipped(SkipReason::EmptyFile) => add(path, StaleReason::EarlierVersion),
                _ => {}
            }
        }
        Self(differing)
    }

    /// Adds the version that answers in place of the unreadable file at this path.
    pub fn add_earlier_version(&mut self, path: &str, id: DocumentId) {
        self.0.push(DifferingDocument {
            path: path.to_owned(),
            id,
            reason: StaleReason::EarlierVersion,
        });
    }

    /// Takes out a document whose file has returned during the sync.
    pub fn remove_returned(&mut self, path: &str) {
        self.0.retain(|document| document.path != path);
    }

    /// Removals come last, so an unfinished sync names every missing file: it may be killed before them.
    pub fn stale(&self, failures: &FileFailures, is_unfinished: bool) -> Vec<StaleDocument> {
        let mut stale = Vec::new();
        for document in &self.0 {
            let is_missing = document.reason == StaleReason::FileMissing;
            if failures.contains_key(&document.path) || (is_missing && is_unfinished) {
                stale.push(StaleDocument {
                    id: document.id,
                    reason: document.reason,
                });
            }
        }
        stale
    }
}
