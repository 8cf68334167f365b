//! The local models: on this machine, or on another node of the running node's cluster.

use std::collections::BTreeSet;
use std::path::Path;

use troupe_client::Target;
use troupe_client::client::Client;
use troupe_config::Config;
use troupe_multimodal::files::{HIBARI, KOKORO, MOONSHINE, ModelRequirement, PP_OCR, RERANKER, SILERO, VIT};
use troupe_protocol::model::{ClusterModels, ModelFeature};
use troupe_protocol::routing::ModelState;

use super::{Check, CheckVerdict, MODEL_FILES};
use crate::tree::model_folders;

pub(super) async fn check(node: Option<&Target>, config: &Config, data: &Path) -> Vec<Check> {
    let elsewhere = models_of_other_nodes(node).await;
    let mut checks = vec![embedding_model(config, data, &elsewhere)];
    checks.extend(other_models(config, data, &elsewhere));
    checks
}

/// The models that a node lacks, and yet can use.
async fn models_of_other_nodes(node: Option<&Target>) -> BTreeSet<String> {
    let Some(client) = node.and_then(|node| Client::find(node).ok()) else {
        return BTreeSet::new();
    };
    let ask = async |feature: ModelFeature| {
        let query = [("feature", feature.to_string())];
        let answer = client.get(&["cluster", "models"], &query).await.ok()?;
        serde_json::from_value::<ClusterModels>(answer).ok()
    };
    let features = [
        ModelFeature::Speech,
        ModelFeature::Search,
        ModelFeature::Documents,
        ModelFeature::Images,
    ];
    let answers = futures::future::join_all(features.map(ask)).await;
    let nodes = answers.into_iter().flatten().flat_map(|cluster| cluster.nodes);
    let served = nodes.filter(|node| node.status.is_available);
    served.flat_map(|node| node.status.missing).collect()
}

fn on_another_node(check: &str) -> Check {
    Check::new(check, CheckVerdict::Ok, "another node has the model")
}

/// Searches the same folders as the node.
fn embedding_model(config: &Config, data: &Path, elsewhere: &BTreeSet<String>) -> Check {
    if config.embedding.url.get().is_some() {
        let detail = format!(
            "not needed: the configured endpoint creates embeddings with {}",
            config.embedding.model
        );
        return Check::new(MODEL_FILES, CheckVerdict::Ok, detail);
    }
    let model = match config.embedding.own_model() {
        Ok(model) => model,
        Err(reason) => return Check::new(MODEL_FILES, CheckVerdict::Error, reason),
    };
    match model.wanted().find(&model_folders(config, data)) {
        Ok(found) => Check::new(
            MODEL_FILES,
            CheckVerdict::Ok,
            format!("{}, {}", found.folder.display(), found.runtime.display()),
        ),
        Err(_) if elsewhere.contains(model.wanted().folder) => on_another_node(MODEL_FILES),
        Err(missing) => {
            let detail = format!("{missing}. Until the model is installed, only keyword search finds tools");
            // A model that the settings name is not optional.
            let check = if config.embedding.model.is_empty() {
                Check::note(MODEL_FILES, detail)
            } else {
                Check::new(MODEL_FILES, CheckVerdict::Warning, detail)
            };
            check.with_fetch_commands(missing.fetch_commands)
        }
    }
}

fn other_models(config: &Config, data: &Path, elsewhere: &BTreeSet<String>) -> Vec<Check> {
    let folders = model_folders(config, data);
    let check = |wanted: ModelRequirement| {
        let status = wanted.status(&folders);
        match status.state {
            ModelState::Ready => Check::new(wanted.job, CheckVerdict::Ok, status.detail),
            _ if elsewhere.contains(wanted.folder) => on_another_node(wanted.job),
            _ => Check::note(wanted.job, status.detail).with_fetch_commands(status.fetch_commands),
        }
    };
    [RERANKER, SILERO, MOONSHINE, HIBARI, KOKORO, PP_OCR, VIT]
        .map(check)
        .into()
}
