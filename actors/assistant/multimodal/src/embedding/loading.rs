//! Waits for the files of the node's model, and loads it. Blocking.
//!
//! The folders are polled, because the files may come from another process: a command, a node that shares the folder, or a copy by hand.

use std::path::PathBuf;
use std::time::{Duration, SystemTime};

use troupe_protocol::routing::{ModelState, ModelStatus};

use super::StatusPublisher;
use super::model::{EmbeddingModel, OwnModel};
use crate::files::InstalledModel;

/// How often the folders are searched until the model is loaded.
pub(super) const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The size of a file and the time of its last change; nothing if they cannot be read.
type FileVersion = Option<(u64, SystemTime)>;

pub(super) struct ModelLoader<'a> {
    model: OwnModel,
    folders: &'a [PathBuf],
    publisher: &'a StatusPublisher,
    /// The files at the previous attempt.
    previous: Vec<FileVersion>,
    /// The files that could not be loaded.
    failed: Vec<FileVersion>,
}

impl<'a> ModelLoader<'a> {
    pub fn new(model: OwnModel, folders: &'a [PathBuf], publisher: &'a StatusPublisher) -> Self {
        let found = model.wanted().find(folders);
        Self {
            model,
            folders,
            publisher,
            // Files that are there at the start are loaded without a pause.
            previous: found.map_or_else(|_| Vec::new(), |found| file_versions(model, &found)),
            failed: Vec::new(),
        }
    }

    /// Loads the model if its files are complete, and publishes the status.
    pub fn try_load(&mut self) -> Option<EmbeddingModel> {
        let found = match self.model.wanted().find(self.folders) {
            Ok(found) => found,
            Err(missing) => {
                self.previous.clear();
                self.failed.clear();
                self.publisher.publish_status(ModelStatus {
                    state: ModelState::Missing,
                    detail: describe_problem(&missing),
                    fetch_commands: missing.fetch_commands,
                });
                return None;
            }
        };
        let versions = file_versions(self.model, &found);
        if versions == self.failed {
            return None;
        }
        // A file that has changed may still be written, and loading half of a library can end the process.
        if versions != self.previous {
            self.previous = versions;
            let detail = format!("loading {} from {}", self.model.name(), found.folder.display());
            self.publisher.publish(ModelState::Loading, detail);
            return None;
        }
        match EmbeddingModel::load(self.model, &found) {
            Ok(loaded) => {
                let detail = format!("{} from {}", self.model.name(), found.folder.display());
                self.publisher.publish(ModelState::Ready, detail);
                Some(loaded)
            }
            Err(error) => {
                self.failed = versions;
                self.publisher
                    .publish(ModelState::Failed, describe_problem(&error));
                None
            }
        }
    }
}

fn describe_problem(reason: &dyn std::fmt::Display) -> String {
    format!("{reason}. Until the model is available, only keyword search works")
}

fn file_versions(model: OwnModel, found: &InstalledModel) -> Vec<FileVersion> {
    let files = model.wanted().files.iter().map(|name| found.file(name));
    let version = |path: PathBuf| -> FileVersion {
        let metadata = path.metadata().ok()?;
        Some((metadata.len(), metadata.modified().ok()?))
    };
    files.chain([found.runtime.clone()]).map(version).collect()
}
