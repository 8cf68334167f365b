//! The replicated record about the language model. Its API key is in the vault.

use serde::{Deserialize, Serialize};

use crate::store::{ReplicatedTree, Store};

pub(super) const TREES: &[&str] = &[TREE];
const TREE: &str = "language_model";
const SCHEMA: u16 = 1;
/// The only record.
pub(super) const KEY: &str = "model";

/// Opens the tree of this family, for [`crate::trees`].
pub(crate) fn open_trees(store: &Store) {
    tree(store);
}

pub(super) fn tree(store: &Store) -> ReplicatedTree<LanguageModelRecord> {
    store.replicated(TREE, SCHEMA)
}

/// The model that all nodes use.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LanguageModelRecord {
    /// Base URL of the endpoint.
    pub url: String,
    pub model: String,
    pub has_key: bool,
    /// Increases with each change, so that a replaced key is noticed.
    #[serde(default)]
    pub revision: u64,
    /// Time until the first answer, which may include loading the model.
    #[serde(default, skip_serializing_if = "is_unknown")]
    pub load_ms: u64,
    /// Time of an answer of the loaded model.
    #[serde(default, skip_serializing_if = "is_unknown")]
    pub reply_ms: u64,
    /// The context length in tokens, as the endpoint reported it when the model was connected.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub context_tokens: Option<u32>,
    /// Nothing: the API that the provider at `url` recommends.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub api: Option<troupe_protocol::language_model::ModelApi>,
    /// Members that are added to each request.
    #[serde(default, skip_serializing_if = "serde_json::Map::is_empty")]
    pub extra: serde_json::Map<String, serde_json::Value>,
}

fn is_unknown(ms: &u64) -> bool {
    *ms == 0
}
