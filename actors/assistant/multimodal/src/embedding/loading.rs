//! Loads the embedding model as soon as this node has its files, and says whether any node can embed.

use std::path::PathBuf;
use std::time::{Duration, SystemTime};

use troupe_protocol::routing::{ModelState, ModelStatus};

use super::StatusPublisher;
use super::model::{EmbeddingModel, OwnModel};
use crate::files::InstalledModel;
use crate::pool::PooledModel;

/// How often the folders are searched until the model is loaded.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Only ends a hang.
const LOAD_TIMEOUT: Duration = Duration::from_secs(600);

/// The size of a file and the time of its last change; nothing if they cannot be read.
type FileVersion = Option<(u64, SystemTime)>;

pub(super) struct ModelLoader {
    own: OwnModel,
    model: PooledModel<EmbeddingModel>,
    publisher: StatusPublisher,
    /// The files at the previous attempt.
    previous: Vec<FileVersion>,
    /// The files that could not be loaded, and why.
    failed: Option<(Vec<FileVersion>, String)>,
}

impl ModelLoader {
    pub fn new(own: OwnModel, model: PooledModel<EmbeddingModel>, publisher: StatusPublisher) -> Self {
        Self {
            // Files that are there at the start are loaded without a pause.
            previous: model
                .find_here()
                .map_or_else(|_| Vec::new(), |found| file_versions(own, &found)),
            own,
            model,
            publisher,
            failed: None,
        }
    }

    /// Ends when this node has loaded the model.
    pub async fn run(mut self) {
        let mut supply = self.model.pool().supply();
        if self.previous.is_empty() {
            self.model.pool().wait_for_offers().await;
        }
        while !self.try_load().await {
            let _ = tokio::time::timeout(POLL_INTERVAL, supply.changed()).await;
        }
    }

    /// Loads the model if its files are complete, and publishes the status.
    async fn try_load(&mut self) -> bool {
        let name = self.own.name();
        let Ok(found) = self.model.find_here() else {
            self.previous.clear();
            self.failed = None;
            let mut status = self.model.status();
            status.detail = describe_problem(&status.detail);
            if status.state == ModelState::Ready {
                status = ModelStatus::new(ModelState::Loading, format!("loading {name}"));
            }
            self.publish_unless_elsewhere(status);
            return false;
        };
        let versions = file_versions(self.own, &found);
        if self.failed.as_ref().is_none_or(|(failed, _)| *failed != versions) {
            let source = format!("{name} from {}", found.folder.display());
            self.publish_unless_elsewhere(ModelStatus::new(ModelState::Loading, format!("loading {source}")));
            // A file that has changed may still be written, and loading half of a library can end the process.
            if versions != self.previous {
                self.previous = versions;
                tokio::time::sleep(POLL_INTERVAL).await;
                return Box::pin(self.try_load()).await;
            }
            match self.model.worker().loaded(LOAD_TIMEOUT).await {
                Ok(()) => {
                    self.publisher.publish(ModelState::Ready, source);
                    return true;
                }
                Err(error) => self.failed = Some((versions, describe_problem(&error))),
            }
        }
        if let Some((_, reason)) = &self.failed {
            self.publish_unless_elsewhere(ModelStatus::new(ModelState::Failed, reason.clone()));
        }
        false
    }

    fn publish_unless_elsewhere(&self, mut status: ModelStatus) {
        let nodes = self.model.other_nodes();
        if !nodes.is_empty() {
            status = ModelStatus::new(
                ModelState::Ready,
                format!("{} on {}", self.own.name(), nodes.join(", ")),
            );
        }
        if **self.publisher.status.load() != status {
            self.publisher.publish_status(status);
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
