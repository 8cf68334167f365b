//! The replicated records about language models. Their API keys are in the vault.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use troupe_protocol::access::{SecretName, SecretTemplate};
use troupe_protocol::language_model::{ModelApi, ModelPrices};
use troupe_store::life_cycle::{Audit, AuditedKind, LifeCycle, PersonalData, Restore};
use troupe_store::{ReplicatedTree, Store};

pub(super) const TREES: &[&str] = &[TREE, SETTINGS_TREE];
const TREE: &str = "language_model";
const SETTINGS_TREE: &str = "language_model_settings";
const SCHEMA: u16 = 1;
/// The key of the first model, under which release 0.2 stored its only one.
pub(super) const FIRST_KEY: &str = "model";
/// The only record of its tree.
pub(super) const SETTINGS_KEY: &str = "settings";

const LIFE_CYCLE: LifeCycle = LifeCycle::new(
    Restore::Replace,
    PersonalData::None,
    Audit::Changes(&[AuditedKind {
        prefix: "",
        fields: Some(""),
        actions: [
            "language_model.add",
            "language_model.add",
            "language_model.remove",
        ],
    }]),
);
const SETTINGS_LIFE_CYCLE: LifeCycle = LifeCycle::new(
    Restore::Replace,
    PersonalData::None,
    Audit::Changes(&[AuditedKind {
        prefix: "",
        fields: Some(""),
        actions: [
            "language_model.change",
            "language_model.change",
            "language_model.change",
        ],
    }]),
);

/// Opens the trees of this family, for [`troupe::stored_trees`].
pub fn open_trees(store: &Store) {
    tree(store);
    settings_tree(store);
}

pub(super) fn tree(store: &Store) -> ReplicatedTree<LanguageModelRecord> {
    store.replicated(TREE, SCHEMA, LIFE_CYCLE)
}

pub(super) fn settings_tree(store: &Store) -> ReplicatedTree<ModelSettings> {
    store.replicated(SETTINGS_TREE, SCHEMA, SETTINGS_LIFE_CYCLE)
}

/// The secret with the API key of the model under this key.
pub(super) fn secret_of(key: &str) -> String {
    match key {
        FIRST_KEY => "language-model/key".to_owned(),
        key => format!("language-model/{key}/key"),
    }
}

/// Whether [`secret_of`] gives such a name. That secret passes to the next model under the same key.
pub(super) fn is_stored_key(secret: &str) -> bool {
    secret.starts_with("language-model/")
}

/// What holds for all models.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ModelSettings {
    /// The name of the default model. Nothing: the first model.
    pub default: Option<String>,
    pub fallback: Option<String>,
    pub instructions: Option<String>,
}

/// A model that all nodes can use.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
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
    /// Whether its server read a call from the model's text when the model was connected.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub makes_structured_calls: bool,
    /// The context length in tokens, as the endpoint reported it when the model was connected.
    pub context_tokens: Option<u32>,
    /// Nothing: the API that the provider at `url` recommends.
    pub api: Option<ModelApi>,
    /// Members that are added to each request.
    #[serde(default, skip_serializing_if = "serde_json::Map::is_empty")]
    pub extra: serde_json::Map<String, serde_json::Value>,
    /// The name by which people choose the model, if it differs from `model`.
    pub name: Option<String>,
    pub prices: Option<ModelPrices>,
    /// The context length in tokens that holds whatever the endpoint reports.
    pub context_override: Option<u32>,
    /// The secret with the API key, if an administrator names one.
    pub key_secret: Option<String>,
    /// Further headers of each request.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub headers: BTreeMap<String, SecretTemplate>,
}

impl LanguageModelRecord {
    pub fn name(&self) -> &str {
        self.name.as_deref().unwrap_or(&self.model)
    }

    /// The secret with the API key, unless the key is stored with a model. It is read for each request.
    pub fn key_reference(&self) -> Option<SecretName> {
        let name = self.key_secret.as_deref().filter(|name| !is_stored_key(name))?;
        SecretName::new(name).ok()
    }

    /// The secret with the API key of this model, which is stored under this key.
    pub fn secret(&self, key: &str) -> String {
        self.key_secret.clone().unwrap_or_else(|| secret_of(key))
    }
}

fn is_unknown(ms: &u64) -> bool {
    *ms == 0
}
