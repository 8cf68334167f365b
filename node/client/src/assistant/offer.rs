//! The note that says how to install a model, below a result that its absence has limited.

use serde_json::Value;
use troupe_protocol::model::RERANKER_NAME;
use troupe_protocol::{
    api::NodeStatus,
    model::{ModelFeature, ModelShelf},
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
        if blames_image_model(&turn.to_string()) {
            Some(Self::Images)
        } else if has_called("search_documents") {
            Some(Self::DocumentSearch)
        } else {
            (turn["status"] == "nothing_fits" || has_called("find_tools")).then_some(Self::ToolSearch)
        }
    }
}

/// Whether a text gives the missing model for images as a reason. Errors of documents and screens have no code for this reason.
pub fn blames_image_model(text: &str) -> bool {
    text.contains("the model that reads text in images is not installed")
}

/// The commands that install a missing model, which its detail quotes. Some models are downloaded only by name.
pub fn commands_in(detail: &str) -> impl Iterator<Item = &str> {
    let quoted = detail.split('`').skip(1).step_by(2);
    quoted.filter(|text| text.starts_with(FETCH))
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
    let install = |model: &ModelStatus| {
        let commands: Vec<String> = commands_in(&model.detail)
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
    let shelf: ModelShelf = serde_json::from_value(client.get(&["models"], &[]).await.ok()?).ok()?;
    let reranker = shelf.models.iter().find(|model| model.name == RERANKER_NAME)?;
    (!reranker.is_present).then(|| {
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
    format!("`troupe model install {feature}` for all nodes, or {fetch} on each node's machine")
}
