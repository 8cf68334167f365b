//! The moves, uploads and removals of a pass.

use futures::{StreamExt, stream};
use troupe_protocol::document::{DocumentPatch, DocumentStatus};
use troupe_protocol::error::Code;

use super::SyncPass;
use crate::assistant::document::folder::{CHANGED, LocalFolder};
use crate::assistant::document::upload;
use crate::error::CliError;

/// So many files of the default maximum size fit into the node's memory for requests.
const UPLOADS_AT_ONCE: usize = 3;

impl SyncPass<'_> {
    pub(super) async fn move_documents(&mut self) -> Result<(), CliError> {
        let moves = self.outcome.plan.moves.clone();
        for (done, (path, former)) in moves.iter().enumerate() {
            self.progress.note("moved", done, moves.len());
            let id = self.documents[former].id.to_string();
            match self
                .mirror
                .client
                .patch(&["documents", &id], &DocumentPatch { path: path.clone() })
                .await
            {
                Ok(moved) => {
                    let moved = upload::document_of(moved)?;
                    let document = self.failed_version_like(path, former).unwrap_or(moved);
                    self.documents.insert(path.clone(), document);
                }
                Err(error) => {
                    self.fail(path.clone(), error)?;
                    self.fail(
                        former.clone(),
                        CliError::Failed(format!("it cannot move to {path}")),
                    )?;
                }
            }
        }
        Ok(())
    }

    pub(super) async fn upload(&mut self) -> Result<(), CliError> {
        let mirror = self.mirror;
        let plan = &self.outcome.plan;
        // A file whose reading has failed may be readable now, for example with the local models.
        let is_retried =
            |path: &&String| mirror.is_first && self.documents[*path].status == DocumentStatus::Failed;
        let mut uploads = Vec::new();
        for path in plan
            .add
            .iter()
            .chain(&plan.replace)
            .chain(plan.unchanged.iter().filter(is_retried))
        {
            let file = &self.folder.files[path];
            let path = path.clone();
            let options = [
                ("collection", mirror.args.collection.clone()),
                ("path", path.clone()),
            ];
            uploads.push(async move { (path, upload::add(mirror.client, &file.location, &options).await) });
        }
        let total = uploads.len();
        let mut running = stream::iter(uploads)
            .buffer_unordered(UPLOADS_AT_ONCE)
            .enumerate();
        while let Some((done, (path, uploaded))) = running.next().await {
            self.progress.note("uploaded", done + 1, total);
            match uploaded {
                Ok(document) => {
                    self.documents.insert(path, document);
                }
                Err(error) => self.fail(path, error)?,
            }
        }
        Ok(())
    }

    pub(super) async fn remove(&mut self) -> Result<(), CliError> {
        let paths = self.outcome.plan.remove.clone();
        if paths.is_empty() {
            return Ok(());
        }
        // The uploads may have taken long.
        let now = LocalFolder::read(&self.mirror.args.folder, &self.mirror.filter)?;
        for (done, path) in paths.iter().enumerate() {
            self.progress.note("removed", done, paths.len());
            if now.files.contains_key(path) {
                self.outcome.failures.insert(path.clone(), CHANGED.to_owned());
                self.outcome.differing.remove_returned(path);
            } else {
                self.remove_document(path).await?;
            }
        }
        Ok(())
    }

    pub(super) async fn remove_document(&mut self, path: &str) -> Result<(), CliError> {
        match self
            .mirror
            .client
            .delete(&["documents", &self.documents[path].id.to_string()])
            .await
        {
            Err(error) if !error.has_code(Code::DocumentNotFound) => self.fail(path.to_owned(), error),
            _ => Ok(()),
        }
    }
}
