//! The models that a node uses: which there are, what is there of them, and how their fetching goes.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The name of the model that judges which sentences and rows answer a question.
pub const RERANKER_NAME: &str = "ms-marco-minilm-l6-v2";

/// All models that a node uses, and their folder.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ModelShelf {
    /// Folder for downloaded models.
    pub folder: String,
    /// Models, the most important first.
    pub models: Vec<ModelInfo>,
}

/// A model that a node uses.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ModelInfo {
    /// Name without spaces, such as `pp-ocrv6-small`.
    pub name: String,
    /// Purpose of the model.
    pub purpose: String,
    /// SPDX identifier of the licence.
    pub licence: String,
    /// Publisher of the model.
    pub publisher: String,
    /// Whether all files of the model are installed.
    pub is_present: bool,
    /// Whether the model is downloaded only by name, because it is large and few users need it.
    pub on_request: bool,
    /// Total size of the downloads in bytes, as far as known.
    pub size_bytes: u64,
    /// Files for this system; empty if the model does not support it.
    pub files: Vec<ModelFileInfo>,
}

/// A file of a model.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ModelFileInfo {
    /// Path in the model folder.
    pub path: String,
    /// Download URL, if known.
    pub url: Option<String>,
    /// SHA-256 of the download.
    pub sha256: String,
    /// Size in bytes, if known.
    pub size_bytes: Option<u64>,
}

/// Progress of a model's download, one line for each step. The last step is `present` or `failed`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(tag = "state", rename_all = "snake_case")]
pub enum FetchStep {
    /// A file is being downloaded.
    Fetching {
        /// Path of the file, as in [`ModelFileInfo::path`].
        path: String,
        /// Number of received bytes.
        bytes: u64,
        /// Size of the file in bytes, if known.
        size_bytes: Option<u64>,
    },
    /// All files are installed and have the expected content.
    Present,
    /// The download failed. The next attempt continues with the received data.
    Failed {
        /// Reason for the failure.
        detail: String,
    },
}
