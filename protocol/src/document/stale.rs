//! What results say about documents and collections that may be out of date. None of it names a path on the machine of a sync, or an
//! error.
//!
//! The built-in tools put each sentence into the notices of their result, which also reach its structured content.

use std::fmt;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{CollectionName, DocumentId};
use crate::time::Timestamp;

/// Why a document no longer equals its file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum StaleReason {
    /// The file is no longer in the synced folder, and the removal of its document is not yet confirmed or done.
    FileMissing,
    /// The file has changed, and Troupe could not read its new content.
    EarlierVersion,
}

impl StaleReason {
    /// The mark behind the name of a document.
    pub fn label(self) -> &'static str {
        match self {
            Self::FileMissing => "file missing",
            Self::EarlierVersion => "earlier version",
        }
    }

    /// The sentence about the document with this name.
    pub fn describe(self, name: &str) -> String {
        match self {
            Self::FileMissing => {
                format!("The file {name} is no longer in its folder, and may have been deleted.")
            }
            Self::EarlierVersion => {
                format!("This is an earlier version of {name}, because the latest one could not be read.")
            }
        }
    }
}

/// A document that a sync could not make equal to its file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct StaleDocument {
    /// ID of the document.
    pub id: DocumentId,
    /// How the document differs from its file.
    pub reason: StaleReason,
}

/// A collection whose last sync has failed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct StaleCollection {
    /// Name of the collection.
    pub name: CollectionName,
    /// Time of the last complete sync; absent if there was none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub completed_at: Option<Timestamp>,
}

impl fmt::Display for StaleCollection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "The collection {} may be out of date: ", self.name)?;
        match self.completed_at {
            Some(time) => write!(
                f,
                "its last complete sync was on {}.",
                time.as_jiff().strftime("%Y-%m-%d at %H:%M UTC")
            ),
            None => f.write_str("it has had no complete sync."),
        }
    }
}
