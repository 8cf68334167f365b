//! What the index knows of a server and its tools, before anything is weighed.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use serde_json::value::{RawValue, to_raw_value};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use troupe_protocol::access::ToolAnnotations;

use super::statements;
use troupe_words::analysis;

/// Longest description that goes into a vector, in characters: the model reads 256 tokens, and the beginning of a
/// description says what the tool is for.
const EMBEDDED_DESCRIPTION_CHARS_MAX: usize = 400;

/// A server with its tools, as it is put into the index.
#[derive(Debug, Clone, PartialEq)]
pub struct ServerDocument {
    pub name: Arc<str>,
    /// What the server is for.
    pub description: String,
    /// Added to the score of each of its tools: 0 for most; below 0 for a server that others should win against.
    pub prior: f32,
    pub tools: Vec<Arc<ToolDocument>>,
}

/// A tool, as it is put into the index and given to the planner.
#[derive(Debug, Clone, PartialEq)]
pub struct ToolDocument {
    /// The server that offers it.
    pub server: Arc<str>,
    /// Its name on that server.
    pub name: String,
    pub title: Option<String>,
    pub description: String,
    /// What arguments it takes.
    pub input_schema: InputSchema,
    /// What it says of its effects.
    pub hints: ToolHints,
}

/// The JSON Schema of a tool's arguments. Held as text: read, it takes some twenty times the memory, and of thousands of
/// tools few are ever called.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(transparent)]
pub struct InputSchema(Box<RawValue>);

impl InputSchema {
    /// The schema, to look into.
    pub fn read(&self) -> Value {
        serde_json::from_str(self.0.get()).unwrap_or_default()
    }

    /// The length of its text.
    pub fn bytes(&self) -> usize {
        self.0.get().len()
    }
}

impl PartialEq for InputSchema {
    fn eq(&self, other: &Self) -> bool {
        self.0.get() == other.0.get()
    }
}

impl From<Value> for InputSchema {
    fn from(schema: Value) -> Self {
        Self(to_raw_value(&schema).unwrap_or_default())
    }
}

/// A tool's annotations, as far as they matter here. Absent means unknown, which is treated as the worse case.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct ToolHints {
    /// By its annotation, or by its server's recipe.
    pub read_only: bool,
    /// Calling it twice does no more than calling it once.
    pub idempotent: bool,
    /// It says outright that it is not read-only.
    pub says_it_changes: bool,
    /// All annotations, for access rules.
    #[serde(default, skip_serializing_if = "ToolAnnotations::is_unknown")]
    pub annotations: ToolAnnotations,
    /// Only the server's interface (MCP Apps) calls it, so no search offers it to a model.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_hidden_from_models: bool,
}

impl ToolHints {
    /// Whether a call whose outcome is unknown may be made again without asking.
    pub fn is_safe_to_repeat(self) -> bool {
        self.read_only || self.idempotent
    }

    /// Reads `annotations` of a tool (MCP, `ToolAnnotations`).
    pub fn from_annotations(annotations: Option<&Value>) -> Self {
        let flag = |name: &str| annotations.and_then(|a| a.get(name)).and_then(Value::as_bool);
        Self {
            read_only: flag("readOnlyHint") == Some(true),
            idempotent: flag("idempotentHint") == Some(true),
            says_it_changes: flag("readOnlyHint") == Some(false),
            annotations: ToolAnnotations::of_hints(ToolAnnotations::HINTS.map(flag)),
            is_hidden_from_models: false,
        }
    }
}

/// The hash under which a text's vector is kept.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct ContentHash(pub [u8; 32]);

impl ContentHash {
    /// The hash of this text.
    pub fn of(text: &str) -> Self {
        Self(Sha256::digest(text.as_bytes()).into())
    }
}

impl ServerDocument {
    /// Marks the tools that a recipe knows to be read-only, unless they say otherwise.
    #[must_use]
    pub fn with_read_only(mut self, names: &[String]) -> Self {
        for tool in &mut self.tools {
            if names.contains(&tool.name) && !tool.hints.says_it_changes {
                Arc::make_mut(tool).hints.read_only = true;
            }
        }
        self
    }

    /// The text whose vector stands for the server as a whole.
    pub fn text_to_embed(&self) -> String {
        let first_tool = self
            .tools
            .first()
            .map(|tool| tool.description.as_str())
            .unwrap_or_default();
        let description = if self.description.is_empty() {
            first_tool
        } else {
            &self.description
        };
        format!(
            "{}. {}",
            analysis::spaced(&self.name),
            truncated(&statements::affirmative(description))
        )
    }
}

impl ToolDocument {
    /// Changes with all that the tool says of itself.
    pub fn digest(&self) -> ContentHash {
        let said = json!([
            self.name,
            self.title,
            self.description,
            self.input_schema,
            self.hints.annotations
        ]);
        ContentHash::of(&said.to_string())
    }

    /// The text whose vector stands for the tool.
    pub fn text_to_embed(&self) -> String {
        format!(
            "{}: {}. {}",
            analysis::spaced(&self.server),
            analysis::spaced(&self.name),
            truncated(&statements::affirmative(&self.description))
        )
    }

    /// Names and descriptions of the arguments, joined.
    pub fn parameters_text(&self) -> String {
        let schema = self.input_schema.read();
        let Some(properties) = schema.get("properties").and_then(Value::as_object) else {
            return String::new();
        };
        let mut text = String::new();
        for (name, schema) in properties {
            text.push_str(name);
            text.push(' ');
            text.push_str(
                schema
                    .get("description")
                    .and_then(Value::as_str)
                    .unwrap_or_default(),
            );
            text.push('\n');
        }
        text
    }
}

fn truncated(text: &str) -> &str {
    match text.char_indices().nth(EMBEDDED_DESCRIPTION_CHARS_MAX) {
        Some((end, _)) => &text[..end],
        None => text,
    }
}
