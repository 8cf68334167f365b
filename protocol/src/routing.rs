//! Tools found, chosen and explained.
//!
//! What the router says about its choices: to the conversation that acts on them, and to the people who ask why.

use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::ToSchema;

use crate::time::Timestamp;

/// A tool that matches a question, with its scores.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ToolMatch {
    /// Server that offers the tool.
    pub server: String,
    /// Name of the tool at the server.
    pub tool: String,
    /// Title of the tool, if any.
    pub title: Option<String>,
    /// Description of the tool.
    pub description: String,
    /// JSON Schema of the arguments.
    pub input_schema: Value,
    /// Combined score that ranks the matches. Compare only scores of the same search.
    pub score: f32,
    /// Lexical score, relative to the best lexical score of this search, from 0 to 1.
    pub lexical_score: f32,
    /// Semantic similarity (cosine), from 0 to 1; absent while no embedding model is ready.
    pub dense_score: Option<f32>,
    /// Other servers that offer an identical tool, which is not listed again.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub same_at: Vec<String>,
}

/// A tool that the router considered.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Candidate {
    /// The server.
    pub server: String,
    /// The tool.
    pub tool: String,
    /// Combined score.
    pub score: f32,
    /// Lexical score, from 0 to 1.
    pub lexical_score: f32,
    /// Semantic similarity (cosine), if an embedding model is ready.
    pub dense_score: Option<f32>,
    /// Probability that the tool matches the question, from 0 to 1.
    pub confidence: f32,
}

/// Decision of the router.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize, ToSchema, strum::Display)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum Decision {
    /// Call the first tool, which matches the question.
    Call,
    /// Ask which tool is meant: several match about equally well, and the first may change something.
    Ask,
    /// Offer the closest tools, because no tool matches well enough.
    OfferNearest,
    /// No tool matches the question.
    Nothing,
}

/// Component that filled in the arguments.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, Hash, Default, Serialize, Deserialize, ToSchema, strum::Display,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum PlannerKind {
    /// The phrasebook, which follows the tool's input schema.
    #[default]
    Rules,
    /// The configured OpenAI-compatible endpoint.
    Endpoint,
    /// A language model in the node. Only in conversations that a release before 0.7 stored.
    Embedded,
}

/// Source of an argument's value.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ArgumentSource {
    /// Name of the argument.
    pub argument: String,
    /// Description of the source, such as `place "Tokyo" → Asia/Tokyo`.
    pub found: String,
}

/// The chosen server and tool, with arguments and reasons.
///
/// If the router does not call a tool, this is the closest tool, without arguments.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Route {
    /// The chosen server.
    pub server: String,
    /// The chosen tool.
    pub tool: String,
    /// The arguments of the call.
    pub arguments: Value,
    /// Probability that the tool matches the question, from 0 to 1. After a search, probability that the answer does.
    pub confidence: f32,
    /// Decision of the router.
    pub decision: Decision,
    /// Considered tools, best first.
    pub candidates: Vec<Candidate>,
    /// Component that filled in the arguments.
    pub planner: PlannerKind,
    /// Source of each argument.
    pub sources: Vec<ArgumentSource>,
    /// Reasons for the choice, in one or two sentences.
    pub why: String,
    /// Whether a search in files, notes, tasks or tables found the answer, instead of a tool that was chosen for the question. The
    /// route then names the first call that read the answer.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub by_search: bool,
}

impl Route {
    /// A call that rules chose with certainty, without other candidates.
    pub fn call(server: &str, tool: &str, arguments: Value, why: String) -> Self {
        Self {
            server: server.to_owned(),
            tool: tool.to_owned(),
            arguments,
            confidence: 1.0,
            decision: Decision::Call,
            candidates: Vec::new(),
            planner: PlannerKind::Rules,
            sources: Vec::new(),
            why,
            by_search: false,
        }
    }
}

/// State of a model.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize, ToSchema, strum::Display)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum ModelState {
    /// The model is being loaded. Until then, only keyword search finds tools.
    Loading,
    /// The model is loaded.
    Ready,
    /// A file of the model is missing. Only keyword search finds tools.
    Missing,
    /// The model could not be loaded. Only keyword search finds tools.
    Failed,
}

/// State of a model, with advice if it is not ready.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ModelStatus {
    /// State of the model.
    pub state: ModelState,
    /// Name and source of the model, or the missing file and its folder.
    pub detail: String,
    /// The commands that download the missing files on a node's machine.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub fetch_commands: Vec<String>,
}

impl ModelStatus {
    /// The status of a model that lacks no files.
    pub fn new(state: ModelState, detail: String) -> Self {
        Self {
            state,
            detail,
            fetch_commands: Vec::new(),
        }
    }
}

/// Success rate of a tool that the router chose, over all nodes. Counts halve every two weeks.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ToolOutcomes {
    /// The server.
    pub server: String,
    /// The tool.
    pub tool: String,
    /// Number of successful calls.
    pub succeeded: f64,
    /// Number of calls that failed or returned an error.
    pub failed: f64,
    /// Number of calls after which the user asked for something else.
    pub corrected: f64,
    /// Resulting score, from -1 to 1. If tools of several servers match about equally well, the router chooses the tool
    /// with the highest score.
    pub standing: f32,
    /// Time of the last call.
    pub last_at: Timestamp,
}

/// The progress of the tool index.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct IndexProgress {
    /// Number of servers whose tools are indexed.
    pub servers: u32,
    /// Number of servers whose tools are not indexed yet.
    pub servers_unread: u32,
    /// Number of indexed tools.
    pub tools: u32,
    /// Number of these tools for which semantic search works, because their embeddings are computed.
    pub tools_embedded: u32,
}

/// The state of the tool index.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct IndexStatus {
    /// Progress of the index.
    #[serde(flatten)]
    pub progress: IndexProgress,
    /// State of the embedding model.
    pub model: ModelStatus,
    /// Component that first tries to fill in arguments.
    pub planner: PlannerKind,
}
