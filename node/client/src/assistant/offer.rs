//! The note that says how to install a model, below a result that its absence has limited.

use serde_json::{Value, json};
use troupe_protocol::api::{Warning, WarningCode};
use troupe_protocol::model::RERANKER_NAME;
use troupe_protocol::{
    api::NodeStatus,
    error::ProblemReason,
    model::{ClusterModels, ModelFeature},
    routing::{ModelState, ModelStatus},
    server::name::BUILTIN_SERVER,
};

use crate::client::Client;
use crate::output::Output;

pub const FETCH: &str = "troupe model fetch";

/// Work that needs a model.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ModelWork {
    ToolSearch,
    DocumentSearch,
    Images,
}

impl ModelWork {
    /// The work on which the answer to a question depends.
    pub fn of_answer(turn: &Value) -> Option<Self> {
        let list = |name: &str| turn[name].as_array().into_iter().flatten();
        let has_called =
            |tool: &str| list("calls").any(|call| call["server"] == BUILTIN_SERVER && call["tool"] == tool);
        let lacks_model = turn["problem"]["reason"] == json!(ProblemReason::ImageModelMissing);
        if lacks_model || turn["screen"]["unread"].is_string() {
            Some(Self::Images)
        } else if has_called("search_documents") {
            Some(Self::DocumentSearch)
        } else {
            (turn["status"] == "nothing_fits" || has_called("find_tools")).then_some(Self::ToolSearch)
        }
    }
}

/// The commands that install a missing model. A node of release 0.6 names none.
pub fn fetch_commands(model: &ModelStatus) -> Vec<&str> {
    match model.fetch_commands.as_slice() {
        [] => vec![FETCH],
        commands => commands.iter().map(String::as_str).collect(),
    }
}

/// Prints the note if the node lacks a model for this work. The role `user` may not read the status, and gets no note.
pub async fn note(client: &Client, work: ModelWork, output: Output) {
    if !output.json
        && let Some(text) = describe(client, work).await
    {
        output.note(&format!("note: {text}"));
    }
}

async fn describe(client: &Client, work: ModelWork) -> Option<String> {
    let status: NodeStatus = serde_json::from_value(client.get(&["status"], &[]).await.ok()?).ok()?;
    let is_outage = |warning: &&Warning| warning.code == WarningCode::ModelsUnreachable;
    if let Some(outage) = status.warnings.iter().find(is_outage) {
        return Some(outage.text.clone());
    }
    let install = |model: &ModelStatus| {
        let commands: Vec<String> = fetch_commands(model)
            .into_iter()
            .map(|line| format!("`{line}`"))
            .collect();
        (model.state == ModelState::Missing).then(|| install_commands(work, &commands.join(" and ")))
    };
    if work == ModelWork::Images {
        return Some(format!(
            "to read images, run {}. Then repeat this command",
            install(&status.reading)?
        ));
    }
    if let Some(commands) = install(&status.model) {
        return Some(format!(
            "search matches only keywords, because the model for semantic search is not installed. Run {commands}"
        ));
    }
    if work == ModelWork::ToolSearch {
        return None;
    }
    let query = [
        ("feature", ModelFeature::Documents.to_string()),
        ("node", status.node_id.to_string()),
    ];
    let models: ClusterModels =
        serde_json::from_value(client.get(&["cluster", "models"], &query).await.ok()?).ok()?;
    let own = &models.nodes.first()?.status;
    (!own.is_available && own.missing.iter().any(|model| model == RERANKER_NAME)).then(|| {
        let commands = install_commands(work, &format!("`{FETCH}`"));
        format!("the model that finds the best passage is not installed. Run {commands}")
    })
}

/// The command for all nodes, and then `fetch`, which fills only the folder of the machine on which it runs.
fn install_commands(work: ModelWork, fetch: &str) -> String {
    let feature = match work {
        ModelWork::ToolSearch => ModelFeature::Search,
        ModelWork::DocumentSearch => ModelFeature::Documents,
        ModelWork::Images => ModelFeature::Images,
    };
    format!("`troupe model install {feature}` for all nodes, or {fetch} on the machine of one node")
}
