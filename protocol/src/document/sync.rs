//! What a collection knows of the folder that it mirrors.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::time::Timestamp;

/// A sync that watches its folder reports at least so often.
pub const SYNC_REPORT_INTERVAL: Duration = Duration::from_secs(120);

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
}

impl SyncReport {
    /// Whether the collection equals the folder.
    pub fn is_complete(&self) -> bool {
        !self.is_unfinished && self.error.is_none() && self.failed == 0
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
    /// When the collection last equalled the folder.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub completed_at: Option<Timestamp>,
    /// Whether a sync that watched the folder no longer reports.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_silent: bool,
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
    /// Maximum size of a file.
    pub file_bytes_max: u64,
    /// Documents that the caller can still add.
    pub documents_left: usize,
    /// Bytes that the caller can still add.
    pub bytes_left: u64,
}
