//! The pictures that a sync need not upload, because it is known that they make no document.

use std::collections::{BTreeMap, BTreeSet};

use troupe_protocol::document::{
    Document, DocumentStatus, PICTURE_DIGEST_CHARS, PictureModels, SyncTarget, has_picture_extension,
};
use troupe_protocol::error::{Problem, ProblemReason};

use crate::assistant::document::comparison::ChecksumCache;
use crate::assistant::document::folder::LocalFolder;
use crate::assistant::document::plan::SyncPlan;

const NO_MODEL: &str = "the model that reads text in images is not installed";
const NO_TEXT: &str = "the file contains no text";

pub(super) struct PicturesWithoutText {
    /// The reason for each picture that is not uploaded, by path.
    pub skipped: BTreeMap<String, String>,
    models: Option<PictureModels>,
    /// What the collection is to remember.
    digests: BTreeSet<String>,
}

impl PicturesWithoutText {
    /// A picture that replaces a document is uploaded in any case, so that the former text stops answering.
    pub fn find(
        plan: &SyncPlan,
        folder: &LocalFolder,
        documents: &BTreeMap<String, Document>,
        target: &SyncTarget,
        checksums: &mut ChecksumCache,
    ) -> Self {
        let known: BTreeSet<&str> = target.pictures_without_text.iter().map(String::as_str).collect();
        let mut pictures = Self {
            skipped: BTreeMap::new(),
            models: target.picture_models,
            digests: BTreeSet::new(),
        };
        let has_failed = |path: &&String| documents[*path].status == DocumentStatus::Failed;
        for path in plan.add.iter().chain(plan.unchanged.iter().filter(has_failed)) {
            let file = &folder.files[path];
            if !has_picture_extension(path) || file.size_bytes > target.file_bytes_max {
                continue;
            }
            if target.picture_models == Some(PictureModels::Missing) {
                pictures.skipped.insert(path.clone(), NO_MODEL.to_owned());
            } else if !known.is_empty()
                && let Ok(checksum) = checksums.get(path, file)
                && known.contains(digest(&checksum))
            {
                pictures.skipped.insert(path.clone(), NO_TEXT.to_owned());
                pictures.digests.insert(digest(&checksum).to_owned());
            }
        }
        pictures
    }

    /// Whether a picture is skipped that the model would read.
    pub fn need_model(&self) -> bool {
        self.models == Some(PictureModels::Missing) && !self.skipped.is_empty()
    }

    /// Remembers a picture that has made no document, unless a fault was the cause: the next sync may succeed.
    pub fn remember(&mut self, checksum: &str, problem: &Problem) {
        if problem.has_reason(ProblemReason::NoText) {
            self.digests.insert(digest(checksum).to_owned());
        }
    }

    /// The digests for the report. They hold only for a node that reads nothing but text in pictures.
    pub fn to_report(&self) -> Option<Vec<String>> {
        (self.models == Some(PictureModels::Text)).then(|| self.digests.iter().cloned().collect())
    }
}

fn digest(checksum: &str) -> &str {
    checksum.get(..PICTURE_DIGEST_CHARS).unwrap_or(checksum)
}

#[cfg(test)]
mod tests {
    use troupe_protocol::error::Code;

    use super::*;
    use crate::assistant::document::filter::FileFilter;

    #[test]
    fn only_a_picture_that_was_read_without_a_fault_is_remembered() {
        let root = tempfile::tempdir().unwrap();
        for name in ["blank.png", "faulty.png"] {
            std::fs::write(root.path().join(name), name).unwrap();
        }
        let folder = LocalFolder::read(root.path(), &FileFilter::default()).unwrap();
        let plan = SyncPlan {
            add: folder.files.keys().cloned().collect(),
            ..SyncPlan::default()
        };
        let find = |models: PictureModels, pictures_without_text: Vec<String>| {
            let target = SyncTarget {
                personal_source: None,
                is_new: false,
                takes_reports: true,
                report: None,
                file_bytes_max: 100,
                documents_left: 100,
                bytes_left: 100,
                picture_models: Some(models),
                pictures_without_text,
            };
            let documents = BTreeMap::new();
            PicturesWithoutText::find(&plan, &folder, &documents, &target, &mut ChecksumCache::default())
        };
        let checksum = |path: &str| folder.files[path].checksum().unwrap();

        let mut first = find(PictureModels::Text, Vec::new());
        assert!(first.skipped.is_empty());
        let faulty = Problem::new(Code::DocumentUnreadable, "");
        let blank = Problem {
            reason: Some(Box::new(ProblemReason::NoText)),
            ..faulty.clone()
        };
        first.remember(&checksum("blank.png"), &blank);
        first.remember(&checksum("faulty.png"), &faulty);
        let second = find(PictureModels::Text, first.to_report().unwrap());
        assert_eq!(Vec::from_iter(second.skipped.keys()), ["blank.png"]);
        assert_eq!(second.to_report(), first.to_report());

        let without_model = find(PictureModels::Missing, Vec::new());
        assert!(without_model.skipped.len() == 2 && without_model.need_model());
    }
}
