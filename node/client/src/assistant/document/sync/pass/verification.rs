//! The last step of a pass: whether each document can be searched, and equals its file.

use std::collections::BTreeMap;

use troupe_protocol::document::DocumentStatus;

use super::{STAYS, SyncPass};
use crate::assistant::document::folder::CHANGED;
use crate::assistant::document::sync::FolderMirror;
use crate::assistant::document::upload::{self, fails_for_all};
use crate::assistant::offer::{self, ModelWork};
use crate::error::CliError;

impl SyncPass<'_> {
    /// Waits until the documents are read, and reports each that cannot be searched or differs from its file.
    pub(super) async fn verify(&mut self) -> Result<(), CliError> {
        let FolderMirror {
            client,
            output,
            args,
            is_first,
            ..
        } = *self.mirror;
        let plan = &self.outcome.plan;
        let mut paths = plan.unchanged.clone();
        let unchanged_count = paths.len();
        if !args.dry_run {
            paths.extend(
                plan.add
                    .iter()
                    .chain(&plan.replace)
                    .chain(plan.moves.keys())
                    .cloned(),
            );
        }
        let mut has_unread_images = self.outcome.pictures.need_model();
        for (done, path) in paths.iter().enumerate() {
            let mut document = self.documents[path].clone();
            if !document.status.is_final() && !args.dry_run {
                self.progress.note("read", done, paths.len());
                document = match upload::read(client, document.id, output).await {
                    Ok(document) => document,
                    Err(error) if fails_for_all(&error) => return Err(error),
                    Err(error) => {
                        self.outcome.failures.insert(path.clone(), error.to_string());
                        continue;
                    }
                };
                upload::print_notes(&document, output);
                // The node loads the index of an earlier version that answers again.
                if let Some(earlier) = document.replaced_by
                    && document.problem.is_some()
                    && let Err(error) = upload::read(client, earlier, output).await
                    && fails_for_all(&error)
                {
                    return Err(error);
                }
            } else if done >= unchanged_count {
                upload::print_notes(&document, output);
            }
            if let Some(earlier) = document.replaced_by
                && document.problem.is_some()
            {
                self.outcome.differing.add_earlier_version(path, earlier);
            }
            has_unread_images |= upload::has_unread_images(&document);
            let checksum = self.memory.checksums.get(path, &self.folder.files[path]);
            let failure = match document.problem {
                _ if !checksum.is_ok_and(|checksum| checksum == document.sha256) => {
                    // Its size and time may be the same.
                    self.memory.checksums.forget(path);
                    CHANGED.to_owned()
                }
                Some(problem) if document.replaced_by.is_some() => {
                    format!("{}: {}; {STAYS}", problem.code, problem.detail)
                }
                _ if document.replaced_by.is_some() => "another upload has replaced the document".to_owned(),
                Some(problem) if document.media_type.starts_with("image/") => {
                    self.outcome.pictures.remember(&document.sha256, &problem);
                    self.skip_picture(path, problem.detail).await?;
                    continue;
                }
                Some(problem) => {
                    self.outcome.unreadable.insert(path.clone());
                    format!("{}: {}", problem.code, problem.detail)
                }
                None if document.status == DocumentStatus::Ready => continue,
                None => "the document is still being read".to_owned(),
            };
            self.outcome.failures.insert(path.clone(), failure);
        }
        if has_unread_images && is_first {
            offer::note(client, ModelWork::Images, output).await;
        }
        Ok(())
    }

    async fn skip_picture(&mut self, path: &str, reason: String) -> Result<(), CliError> {
        // Only what this sync has added goes: answers may cite an earlier document.
        if self.outcome.plan.add.iter().any(|added| added == path) {
            self.remove_document(path).await?;
        }
        self.memory
            .skipped_pictures
            .insert(path.to_owned(), (self.folder.files[path].clone(), reason.clone()));
        self.outcome
            .plan
            .drop_steps(&BTreeMap::from([(path.to_owned(), reason.clone())]));
        self.outcome.skipped.insert(path.to_owned(), reason);
        Ok(())
    }
}
