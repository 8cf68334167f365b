//! The general tools, for language models and MCP clients. Pure.
//!
//! They are not in the tool index: no schema says how to write their arguments, and their words would change the ranking of
//! all other tools. The router returns them by name only. Their descriptions are part of every request to a model, so they are short.

use std::sync::{Arc, LazyLock};

use serde_json::{Value, json};
pub use troupe_protocol::mcp::names::{RUN_SCRIPT, WAIT};

use super::tool_document;
use crate::document::ToolDocument;

/// Characters that are read when no length is named.
pub const READ_CHARS_DEFAULT: usize = 20_000;
const READ_CHARS_MAX: usize = 100_000;
/// Turns that are found when no limit is named.
pub const TURNS_DEFAULT: usize = 5;

pub const CREATE_FILE: &str = "create_file";
/// Longest wait of one call.
pub const WAIT_SECONDS_MAX: u64 = 600;

static TOOLS: LazyLock<Vec<Arc<ToolDocument>>> =
    LazyLock::new(|| descriptions().iter().map(tool_document).collect());

/// The general tools, always in the same order.
pub fn tools<'a>() -> &'a [Arc<ToolDocument>] {
    &TOOLS
}

/// The general tool with these names.
pub fn tool<'a>(server: &str, name: &str) -> Option<&'a Arc<ToolDocument>> {
    tools()
        .iter()
        .find(|tool| &*tool.server == server && tool.name == name)
}

/// Whether this is the tool that runs a script. In a conversation, the script itself changes nothing: each change is a call of its own.
pub fn is_script(server: &str, tool: &str) -> bool {
    server == crate::SERVER_NAME && tool == RUN_SCRIPT
}

pub fn is_wait(server: &str, tool: &str) -> bool {
    server == crate::SERVER_NAME && tool == WAIT
}

pub(crate) fn descriptions() -> Vec<Value> {
    [for_reading(), for_jobs()].concat()
}

/// A tool that only reads.
fn tool_of(name: &str, title: &str, description: &str, properties: Value, required: &[&str]) -> Value {
    let mut schema = json!({ "type": "object", "properties": properties, "additionalProperties": false });
    if !required.is_empty() {
        schema["required"] = json!(required);
    }
    let annotations = json!({
        "readOnlyHint": true, "destructiveHint": false, "idempotentHint": true, "openWorldHint": false
    });
    json!({ "name": name, "title": title, "description": description, "inputSchema": schema, "annotations": annotations })
}

fn for_reading() -> Vec<Value> {
    let document = json!({"type": "string", "minLength": 1, "maxLength": 1100, "description": "COLLECTION/PATH, file name or ID"});
    let offset = json!({"type": "integer", "minimum": 0, "description": "Characters to skip"});
    let length =
        json!({"type": "integer", "minimum": 1, "maximum": READ_CHARS_MAX, "default": READ_CHARS_DEFAULT});
    vec![
        tool_of(
            "calculate",
            "Calculate",
            "Calculate exactly, with units. Examples: 1299.50 * 1.19; 15% of 80; 80 * (1 - 15%); 2/3 to 2 dp; 5 ft + 3 inches to cm; \
             @2026-03-01 + 45 days. % only means /100. No currencies.",
            json!({ "expression": {"type": "string", "minLength": 1, "maxLength": 4000} }),
            &["expression"],
        ),
        tool_of(
            "query_tables",
            "Query tables",
            "Run one SQLite SELECT over all rows of the tables in the user's documents (CSV, sheets, others) and in results (FROM r_…): sums, counts, \
             filters, joins. Omit sql to list the tables and their columns. _row is the row number. \
             Multiply by 1.0 before you divide integers.",
            json!({
                "sql": {"type": "string", "maxLength": 20000},
                "documents": {"type": "array", "items": document, "maxItems": 64, "description": "Only these documents"},
            }),
            &[],
        ),
        tool_of(
            "read_document",
            "Read a document",
            "Read the text of an uploaded or attached document in order, part by part.",
            json!({
                "document": document, "offset": offset, "length": length,
                "page": {"type": "integer", "minimum": 1, "description": "Page to begin at, instead of offset"},
            }),
            &["document"],
        ),
        tool_of(
            "read_result",
            "Read a large result",
            "Read more of a tool result that was shortened, or wait for the result of a call that is still running.",
            json!({
                "result": {"type": "string", "minLength": 1, "maxLength": 500, "description": "Name or link of the result, or ID of the call"},
                "offset": offset, "length": length,
            }),
            &["result"],
        ),
        tool_of(
            "look_at_picture",
            "Look at an image",
            "See an uploaded or attached image and the text in it, or a page of a PDF.",
            json!({ "document": document, "page": {"type": "integer", "minimum": 1} }),
            &["document"],
        ),
        tool_of(
            "look_at_screen",
            "Look at the screen",
            "See what is on the user's screen now: the open page or window, or the screenshot that the user shared.",
            json!({}),
            &[],
        ),
        tool_of(
            "search_chats",
            "Search chats",
            "Search the user's earlier chats by keywords. Returns questions and answers with their dates.",
            json!({
                "query": {"type": "string", "minLength": 1, "maxLength": 500},
                "limit": {"type": "integer", "minimum": 1, "maximum": 20, "default": TURNS_DEFAULT},
            }),
            &["query"],
        ),
    ]
}

fn for_jobs() -> Vec<Value> {
    let mut script = tool_of(
        RUN_SCRIPT,
        "Run a script",
        "Run JavaScript that calls tools. Use it for many calls, or to filter or pass on large data; make a few calls directly. \
         You get only what it returns or prints. await call(\"SERVER__TOOL\", args) gives the result's JSON or text, or throws; \
         with images, a list of blocks that have data. await result(\"r_…\") gives an earlier result. \
         file(name, text) or file(name, data, {base64: true}) gives the user a file. Calls in one Promise.all need one approval. \
         formatDate(date, \"%F %R\", zone) and parseDate(\"2026-03-01 09:00\", zone) know time zones. \
         No Intl, network, imports or timers.",
        json!({ "code": {"type": "string", "minLength": 1, "maxLength": 50000, "description": "Body of an async function"} }),
        &["code"],
    );
    // A client must expect of a script what it expects of any tool.
    script["annotations"] = json!({
        "readOnlyHint": false, "destructiveHint": true, "idempotentHint": false, "openWorldHint": true
    });
    vec![
        script,
        tool_of(
            WAIT,
            "Wait",
            "Wait before you check again on something that is still running.",
            json!({ "seconds": {"type": "integer", "minimum": 1, "maximum": WAIT_SECONDS_MAX} }),
            &["seconds"],
        ),
        tool_of(
            CREATE_FILE,
            "Create a file",
            "Give the user a text file to download, such as CSV, Markdown or SVG.",
            json!({
                "name": {"type": "string", "minLength": 1, "maxLength": 255, "description": "With extension"},
                "text": {"type": "string"},
            }),
            &["name", "text"],
        ),
        tool_of(
            "read_resource",
            "Read a resource",
            "Read a resource of a server, such as one that a result links to.",
            json!({
                "server": {"type": "string", "minLength": 1, "maxLength": 255},
                "uri": {"type": "string", "minLength": 1, "maxLength": 8192},
            }),
            &["server", "uri"],
        ),
    ]
}
