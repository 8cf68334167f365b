//! What the files of the benchmark hold: tools, one or a server's on a line, and questions with known answers.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use serde::{Deserialize, Deserializer};
use serde_json::Value;

use super::BenchError;
use troupe_tools::document::{ServerDocument, ToolDocument, ToolHints};

/// A line of a catalog file: a tool, a server as a whole, or a server with its tools.
#[derive(Debug, Clone, Deserialize)]
pub struct CatalogLine {
    pub server: String,
    /// The tool. Where a line has neither a tool nor tools, the server itself is what is found, under its own name.
    #[serde(default)]
    pub tool: Option<String>,
    /// The tools of the server, where the line is a whole server's.
    #[serde(default)]
    pub tools: Option<Vec<ToolLine>>,
    #[serde(default)]
    pub title: Option<String>,
    /// What the tool does; what the server is for, where the line is a server's.
    #[serde(default)]
    pub description: Option<String>,
    /// The schema of the tool's arguments.
    #[serde(default, rename = "inputSchema", alias = "input_schema")]
    pub input_schema: Option<Value>,
    /// What the server is for.
    #[serde(default)]
    pub server_description: Option<String>,
}

/// A tool on its server's line.
#[derive(Debug, Clone, Deserialize)]
pub struct ToolLine {
    name: String,
    #[serde(default)]
    title: Option<String>,
    #[serde(default)]
    description: Option<String>,
    #[serde(default, rename = "inputSchema", alias = "input_schema")]
    input_schema: Option<Value>,
}

/// A line of a query file: a question and its right answer.
#[derive(Debug, Clone, Deserialize)]
#[serde(try_from = "QueryFields")]
pub struct QueryLine {
    pub id: String,
    pub query: String,
    /// The servers that are right, any of them; empty when any server is.
    pub servers: Vec<String>,
    /// The tool that is right; absent when any tool of the right servers is.
    pub tool: Option<String>,
}

#[derive(Deserialize)]
struct QueryFields {
    #[serde(deserialize_with = "text_or_number")]
    id: String,
    query: String,
    #[serde(default)]
    server: Option<String>,
    #[serde(default)]
    servers: Option<Vec<String>>,
    #[serde(default)]
    tool: Option<String>,
}

impl TryFrom<QueryFields> for QueryLine {
    type Error = String;

    fn try_from(fields: QueryFields) -> Result<Self, String> {
        let mut servers = fields.servers.unwrap_or_default();
        if let Some(server) = fields.server
            && !servers.contains(&server)
        {
            servers.push(server);
        }
        if servers.is_empty() && fields.tool.is_none() {
            return Err(format!(
                "query {} has no expected answer; set server, servers, tool, or server and tool",
                fields.id
            ));
        }
        if fields.query.trim().is_empty() {
            return Err(format!("the text of query {} is empty", fields.id));
        }
        Ok(Self {
            id: fields.id,
            query: fields.query,
            servers,
            tool: fields.tool,
        })
    }
}

/// An id. Ids are texts; many collections have numbers.
pub fn text_or_number<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    match Value::deserialize(deserializer)? {
        Value::String(text) => Ok(text),
        Value::Number(number) => Ok(number.to_string()),
        other => Err(serde::de::Error::custom(format!(
            "an id must be a text or a number, not {other}"
        ))),
    }
}

/// Reads a JSONL file's text.
///
/// # Errors
/// When a line cannot be read; says which and why.
pub fn parse_lines<Line: for<'de> Deserialize<'de>>(text: &str) -> Result<Vec<Line>, BenchError> {
    text.lines()
        .enumerate()
        .filter(|(_, line)| !line.trim().is_empty())
        .map(|(number, line)| {
            serde_json::from_str(line).map_err(|reason| BenchError::Line {
                line: number + 1,
                reason,
            })
        })
        .collect()
}

/// The servers that the lines speak of, as the index takes them. A tool that comes twice is there once, as it came first.
pub(super) fn servers_of(lines: Vec<CatalogLine>) -> Vec<ServerDocument> {
    let mut servers: BTreeMap<String, ServerDocument> = BTreeMap::new();
    let mut known: HashSet<(Arc<str>, String)> = HashSet::new();
    for line in lines {
        let name: Arc<str> = line.server.as_str().into();
        let (tools, server_description) = tools_of(line);
        let server = servers.entry(name.to_string()).or_insert_with(|| ServerDocument {
            name: Arc::clone(&name),
            description: String::new(),
            prior: 0.0,
            tools: Vec::new(),
        });
        if server.description.is_empty() {
            server.description = server_description.unwrap_or_default();
        }
        for tool in tools {
            if known.insert((Arc::clone(&name), tool.name.clone())) {
                server.tools.push(Arc::new(ToolDocument {
                    server: Arc::clone(&name),
                    name: tool.name,
                    title: tool.title,
                    description: tool.description.unwrap_or_default(),
                    input_schema: tool.input_schema.unwrap_or_default().into(),
                    hints: ToolHints::default(),
                }));
            }
        }
    }
    servers.into_values().collect()
}

/// A line's tools, and what its server is for.
fn tools_of(line: CatalogLine) -> (Vec<ToolLine>, Option<String>) {
    if let Some(tools) = line.tools.filter(|tools| !tools.is_empty()) {
        return (tools, line.server_description.or(line.description));
    }
    let stands_for_the_server = line.tool.is_none();
    let description = if stands_for_the_server {
        line.description.or_else(|| line.server_description.clone())
    } else {
        line.description
    };
    let tool = ToolLine {
        name: line.tool.unwrap_or(line.server),
        title: line.title,
        description,
        input_schema: line.input_schema,
    };
    (vec![tool], line.server_description)
}
