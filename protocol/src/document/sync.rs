//! What a collection knows of the folder that it mirrors.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::StaleDocument;
use crate::time::Timestamp;

/// A sync that watches its folder reports at least so often.
pub const SYNC_REPORT_INTERVAL: Duration = Duration::from_secs(120);
/// The hexadecimal digits of a picture's SHA-256 hash by which a collection remembers that it has no text.
pub const PICTURE_DIGEST_CHARS: usize = 16;

/// What a sync says about itself, before and after its changes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SyncReport {
    /// Path of the folder, on the machine of the sync.
    pub source: String,
    /// Patterns of what the sync leaves out, in the syntax of `.gitignore`.
    pub exclude: Vec<String>,
    /// Whether the sync leaves out recycle bins and package folders.
    pub has_default_excludes: bool,
    /// Whether the sync keeps following the folder.
    pub is_watching: bool,
    /// Whether the sync has begun changes, and not finished them.
    pub is_unfinished: bool,
    /// Why the sync could not run, or not finish.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// Number of files that differ between the folder and the collection.
    pub failed: usize,
    /// How many of them are only files that Troupe cannot read, so that no former content answers in their place.
    pub unreadable: usize,
    /// The first of the files that differ.
    pub failures: Vec<SyncFailure>,
    /// Whether a removal of most documents waits for a confirmation.
    pub awaits_confirmation: bool,
    /// All documents that differ from their files, which results then mark. If absent, the marks stay until a sync is
    /// complete. Responses leave it out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stale_documents: Option<Vec<StaleDocument>>,
    /// The first 16 digits of the SHA-256 hash of each picture that has no text. If absent, the known ones stay.
    /// Responses leave it out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pictures_without_text: Option<Vec<String>>,
}

impl SyncReport {
    /// The files that differ, without those that Troupe cannot read: no sync would mend these.
    pub fn stuck_files(&self) -> usize {
        self.failed.saturating_sub(self.unreadable)
    }

    /// Whether the sync could not run, or has left a difference that matters.
    pub fn has_failed(&self) -> bool {
        self.error.is_some() || self.stuck_files() > 0
    }

    /// Whether the collection equals the folder, apart from files that Troupe cannot read.
    pub fn is_complete(&self) -> bool {
        !self.is_unfinished && !self.has_failed()
    }
}

/// A file that a sync could not mirror.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SyncFailure {
    /// Path in the folder.
    pub file: String,
    /// What is wrong.
    pub error: String,
}

/// How fresh a collection is.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SyncState {
    /// The last report. It has no paths for callers who cannot read the collection.
    pub report: SyncReport,
    /// Time of the last report.
    pub reported_at: Timestamp,
    /// When the collection last equalled the folder, apart from files that Troupe cannot read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub completed_at: Option<Timestamp>,
    /// Whether a sync that watched the folder no longer reports.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_silent: bool,
    /// Whether the last sync has failed or has stopped reporting, so that the collection may be out of date.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_stale: bool,
}

/// What the models of a node can do with a picture.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum PictureModels {
    /// No model reads pictures.
    Missing,
    /// A model reads text, so a picture without text makes no document.
    Text,
    /// A further model describes or compares photos.
    TextAndPhotos,
}

/// What a sync must know before it reads files.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SyncTarget {
    /// Whether the collection does not exist yet.
    pub is_new: bool,
    /// Whether the collection takes reports. The personal one does not.
    pub takes_reports: bool,
    /// The last report.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub report: Option<SyncReport>,
    /// The folder of the caller's last sync, if this is the personal collection.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub personal_source: Option<String>,
    /// Maximum size of a file.
    pub file_bytes_max: u64,
    /// Documents that the caller can still add.
    pub documents_left: usize,
    /// Bytes that the caller can still add.
    pub bytes_left: u64,
    /// What the responding node can do with a picture.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub picture_models: Option<PictureModels>,
    /// The pictures in which earlier syncs have found no text, as their reports named them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub pictures_without_text: Vec<String>,
}
