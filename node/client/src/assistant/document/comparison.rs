//! Compares a folder with the documents of a collection, for `add` and `sync`. It reads no file that a limit would refuse.

use std::collections::{BTreeMap, HashSet};

use troupe_protocol::document::{Document, SyncTarget};
use troupe_protocol::error::Code;

use super::folder::{LocalFile, LocalFolder, SkipReason};
use super::plan::{Checksums, SyncPlan, UnreadReason};
use super::progress::ProgressNotes;

/// Reasons, by path.
pub(super) type FileFailures = BTreeMap<String, String>;

/// Checksums, with the size and time that each file had.
#[derive(Default)]
pub(super) struct ChecksumCache(BTreeMap<String, (LocalFile, String)>);

impl ChecksumCache {
    pub fn get(&mut self, path: &str, file: &LocalFile) -> std::io::Result<String> {
        if let Some((known, checksum)) = self.0.get(path)
            && known == file
        {
            return Ok(checksum.clone());
        }
        let checksum = file.checksum()?;
        self.0.insert(path.to_owned(), (file.clone(), checksum.clone()));
        Ok(checksum)
    }

    pub fn forget(&mut self, path: &str) {
        self.0.remove(path);
    }

    /// Returns the plan, and the files that cannot be read. `failed_versions`: the uploads in whose place documents answer, by path.
    pub fn compare(
        &mut self,
        folder: &LocalFolder,
        documents: &BTreeMap<String, Document>,
        failed_versions: &BTreeMap<String, Document>,
        progress: &mut ProgressNotes,
    ) -> (SyncPlan, FileFailures) {
        self.0.retain(|path, _| folder.files.contains_key(path));
        let versions = documents.values().chain(failed_versions.values());
        let sizes: HashSet<u64> = versions.map(|document| document.size_bytes).collect();
        let mut failures = folder.failures.clone();
        let mut checksums = Checksums::new();
        for (done, (path, file)) in folder.files.iter().enumerate() {
            progress.note("compared", done, folder.files.len());
            // A file of another size equals no document, and neither does an empty checksum.
            let checksum = if sizes.contains(&file.size_bytes) {
                self.get(path, file)
            } else {
                Ok(String::new())
            };
            match checksum {
                Ok(checksum) => checksums.insert(path.clone(), checksum),
                Err(error) => failures.insert(path.clone(), error.to_string()),
            };
        }
        let mut unread = BTreeMap::new();
        for (path, error) in &failures {
            unread.insert(path.clone(), UnreadReason::Failed(error.clone()));
        }
        for (path, reason) in &folder.skipped {
            if *reason != SkipReason::Excluded {
                unread.insert(path.clone(), UnreadReason::Skipped(*reason));
            }
        }
        let mut plan = SyncPlan::new(&checksums, &unread, &checksums_of(documents));
        plan.find_moves(&checksums, &checksums_of(failed_versions));
        (plan, failures)
    }
}

fn checksums_of(documents: &BTreeMap<String, Document>) -> Checksums {
    documents
        .iter()
        .map(|(path, document)| (path.clone(), document.sha256.clone()))
        .collect()
}

/// The documents that have a path.
pub(super) fn by_path(documents: &[Document]) -> BTreeMap<String, Document> {
    documents
        .iter()
        .filter_map(|document| Some((document.path.clone()?, document.clone())))
        .collect()
}

/// The uploads that the node would refuse. Changed files come first, because their earlier versions give wrong answers.
pub(super) fn beyond_limits(plan: &SyncPlan, folder: &LocalFolder, target: &SyncTarget) -> FileFailures {
    let mut documents_left = target.documents_left;
    let mut bytes_left = target.bytes_left;
    let mut refused = FileFailures::new();
    for (paths, new_documents) in [(&plan.replace, 0), (&plan.add, 1)] {
        for path in paths {
            let bytes = folder.files[path].size_bytes;
            let reason = if bytes > target.file_bytes_max {
                format!(
                    "{}: the file has {bytes} bytes; the limit is {} (documents.file_bytes_max)",
                    Code::BodyTooLarge,
                    target.file_bytes_max
                )
            } else if new_documents > documents_left {
                format!(
                    "{}: the quota of documents is used up (capacity.documents_per_user_max, capacity.documents_max)",
                    Code::TooManyDocuments
                )
            } else if bytes > bytes_left {
                format!(
                    "{}: the quota of bytes is used up (capacity.document_bytes_per_user_max)",
                    Code::TooManyDocuments
                )
            } else {
                documents_left -= new_documents;
                bytes_left -= bytes;
                continue;
            };
            refused.insert(path.clone(), reason);
        }
    }
    refused
}
