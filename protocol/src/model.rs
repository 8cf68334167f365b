//! The models that a node uses: which there are, what is there of them, and how their fetching goes.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::cluster::NodeName;
use crate::id::NodeId;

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

/// What local models are installed for: `speech` is recognition and output, `search` finds tools by meaning,
/// `documents` also finds the best passage, `images` reads and describes images, and `chat` is `speech` with `documents`.
#[derive(
    Debug,
    Clone,
    Copy,
    Default,
    PartialEq,
    Eq,
    Serialize,
    Deserialize,
    ToSchema,
    strum::Display,
    strum::EnumString,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum ModelFeature {
    /// Speech recognition and speech output.
    Speech,
    /// Search by meaning.
    Search,
    /// Search by meaning, and the choice of the passage that answers a question.
    Documents,
    /// Text in images, and descriptions of photos.
    Images,
    /// `speech` and `documents` together.
    #[default]
    Chat,
}

/// The models of a feature on the nodes of the cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ClusterModels {
    /// The members, by name.
    pub nodes: Vec<NodeModels>,
}

/// The models of a feature on one node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NodeModels {
    /// ID of the node.
    pub id: NodeId,
    /// Name of the node.
    pub name: NodeName,
    /// Whether the node has the models.
    pub status: FeatureStatus,
}

/// Whether a node has the models of a feature. A model that an endpoint replaces does not count.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct FeatureStatus {
    /// State of the feature.
    pub state: FeatureState,
    /// Names of the models that the node lacks; empty if the node did not report.
    pub missing: Vec<String>,
    /// Total size of their downloads in bytes, as far as known.
    pub size_bytes: u64,
    /// Number of these bytes that the installation has received.
    pub received_bytes: u64,
    /// Reason and advice, in the states `failed`, `unreachable` and `outdated`.
    pub detail: Option<String>,
    /// Whether the node can use the feature, with its own models or those of other nodes.
    #[serde(default)]
    pub is_available: bool,
}

impl FeatureStatus {
    /// A status without missing models and without a detail.
    pub fn new(state: FeatureState) -> Self {
        Self {
            state,
            missing: Vec::new(),
            size_bytes: 0,
            received_bytes: 0,
            detail: None,
            is_available: state == FeatureState::Ready,
        }
    }

    /// A status without missing models.
    pub fn with_detail(state: FeatureState, detail: String) -> Self {
        Self {
            detail: Some(detail),
            ..Self::new(state)
        }
    }
}

/// State of a feature's models on a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum FeatureState {
    /// The node has all models.
    Ready,
    /// The node lacks models.
    Missing,
    /// The node is downloading models.
    Downloading,
    /// The node has all files, and is loading the models.
    Loading,
    /// A model could not be downloaded or loaded.
    Failed,
    /// The node is down, or did not respond.
    Unreachable,
}

impl FeatureState {
    /// Whether an installation reports another state after this one.
    pub fn is_in_progress(self) -> bool {
        matches!(self, Self::Downloading | Self::Loading)
    }
}
