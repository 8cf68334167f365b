//! The tools of the built-in server, as they are described to clients and to the index. Pure.

pub mod general;

use std::sync::Arc;

use serde_json::value::to_raw_value;
use serde_json::{Value, json};
use troupe_protocol::mcp::{Descriptor, ListKind, ToolDescriptor};

use crate::document::{ServerDocument, ToolDocument, ToolHints};

/// The name under which the built-in server is reached.
pub const SERVER_NAME: &str = "troupe";

/// What the built-in server is for.
pub const DESCRIPTION: &str =
    "Troupe itself: its registered servers, their tools, documents, the state of this node, and the clock.";

/// Every tool of a registered server wins against a built-in one that fits as well.
const PRIOR: f32 = -0.3;

/// Tools that are for programs: a question is routed to the tool itself instead.
const NOT_ROUTED: &[&str] = &["call_tool"];

/// The tools, each an MCP tool description.
pub fn descriptions() -> Vec<Value> {
    [indexed(), general::descriptions()].concat()
}

/// The tools that need no language model.
fn indexed() -> Vec<Value> {
    let read_only = json!({
        "readOnlyHint": true, "destructiveHint": false, "idempotentHint": true, "openWorldHint": false
    });
    vec![
        json!({
            "name": "list_servers",
            "title": "List servers",
            "description": "List the registered MCP servers with their status and number of tools.",
            "inputSchema": {"type": "object", "properties": {
                "search": {"type": "string", "description": "Only servers whose name or description contains these words"},
                "status": {"type": "string", "enum": ["online", "degraded", "offline", "testing", "disabled"], "description": "Only servers with this status"},
            }, "additionalProperties": false},
            "annotations": read_only,
        }),
        json!({
            "name": "find_tools",
            "title": "Find tools",
            "description": "Find the tools that fit a task, among the tools of all registered servers. To call a tool, use call_tool.",
            "inputSchema": {"type": "object", "properties": {
                "query": {"type": "string", "minLength": 1, "maxLength": 2000, "description": "What the tool should do, in plain words"},
                "limit": {"type": "integer", "minimum": 1, "maximum": 50, "default": 5, "description": "How many tools to return at most"},
            }, "required": ["query"], "additionalProperties": false},
            "annotations": read_only,
        }),
        json!({
            "name": "call_tool",
            "title": "Call a tool",
            "description": "Call a tool of a registered server, found with find_tools. Returns the result of that tool.",
            "inputSchema": {"type": "object", "properties": {
                "server": {"type": "string", "description": "Name of the server, as find_tools returns it"},
                "tool": {"type": "string", "description": "Name of the tool, as find_tools returns it"},
                "arguments": {"type": "object", "description": "Arguments of the tool, as its input schema describes them"},
            }, "required": ["server", "tool"], "additionalProperties": false},
            "annotations": {"readOnlyHint": false, "destructiveHint": true, "idempotentHint": false, "openWorldHint": true},
        }),
        json!({
            "name": "search_documents",
            "title": "Search documents",
            "description": "Search the uploaded documents (contracts, reports, manuals, mails, notes, scans) for what they say about something. Answers with the passages that fit, each with its document and page.",
            "inputSchema": {"type": "object", "properties": {
                "query": {"type": "string", "minLength": 1, "maxLength": 2000, "description": "The question, or what to look for, in plain words"},
                "documents": {"type": "array", "items": {"type": "string", "maxLength": 1100, "description": "ID, COLLECTION/PATH or file name"}, "maxItems": 16, "description": "Only in these documents"},
                "collection": {"type": "string", "description": "Only in this collection"},
                "folder": {"type": "string", "description": "Only below COLLECTION/FOLDER"},
                "limit": {"type": "integer", "minimum": 1, "maximum": 50, "default": 5, "description": "How many passages to return at most"},
            }, "required": ["query"], "additionalProperties": false},
            "annotations": read_only,
        }),
        json!({
            "name": "list_documents",
            "title": "List documents",
            "description": "List the uploaded documents with their IDs, collections and pages.",
            "inputSchema": {"type": "object", "properties": {
                "collection": {"type": "string", "description": "Only documents of this collection"},
                "folder": {"type": "string", "description": "Only below COLLECTION/FOLDER"},
                "offset": {"type": "integer", "minimum": 0, "description": "Documents to skip"},
            }, "additionalProperties": false},
            "annotations": read_only,
        }),
        json!({
            "name": "find_similar_pictures",
            "title": "Find similar images",
            "description": "Find the images among the uploaded documents that look like a given image: the same image, another photo of the same thing, or a similar one.",
            "inputSchema": {"type": "object", "properties": {
                "picture": {"type": "string", "minLength": 1, "maxLength": 1100, "description": "ID, COLLECTION/PATH or file name of the image"},
            }, "required": ["picture"], "additionalProperties": false},
            "annotations": read_only,
        }),
        json!({
            "name": "cluster_status",
            "title": "Cluster status",
            "description": "The status of this Troupe node and its cluster: version, uptime, actors, servers, warnings.",
            "inputSchema": {"type": "object", "properties": {}, "additionalProperties": false},
            "annotations": read_only,
        }),
        json!({
            "name": "current_time",
            "title": "Current time",
            "description": "The current date and time by this node's clock, in UTC or in a given time zone.",
            "inputSchema": {"type": "object", "properties": {
                "timezone": {"type": "string", "description": "IANA timezone name, such as Asia/Tokyo. Default: UTC"},
            }, "additionalProperties": false},
            "annotations": {"readOnlyHint": true, "destructiveHint": false, "idempotentHint": false, "openWorldHint": false},
        }),
    ]
}

/// The tools as they are listed to clients.
pub fn descriptors() -> Vec<ToolDescriptor> {
    let descriptor = |tool: Value| Descriptor::read(ListKind::Tools, &to_raw_value(&tool).ok()?);
    descriptions().into_iter().filter_map(descriptor).collect()
}

/// The built-in server as the index knows it.
pub fn document() -> ServerDocument {
    let is_routed = |tool: &&Value| !NOT_ROUTED.iter().any(|hidden| tool["name"] == *hidden);
    ServerDocument {
        name: SERVER_NAME.into(),
        description: DESCRIPTION.to_owned(),
        prior: PRIOR,
        tools: indexed().iter().filter(is_routed).map(tool_document).collect(),
    }
}

pub(super) fn tool_document(tool: &Value) -> Arc<ToolDocument> {
    let text = |field: &str| tool[field].as_str().map(str::to_owned);
    Arc::new(ToolDocument {
        server: SERVER_NAME.into(),
        name: text("name").unwrap_or_default(),
        title: text("title"),
        description: text("description").unwrap_or_default(),
        input_schema: tool["inputSchema"].clone().into(),
        hints: ToolHints::from_annotations(tool.get("annotations")),
    })
}
