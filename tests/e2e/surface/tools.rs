//! The tools of the built-in server, with their arguments.

use serde_json::{Value, json};
use troupe_tests::Node;
use troupe_tests::mcp::Era;

use super::Section;
use super::compare::{REQUIRED, SEPARATOR};

pub async fn gather(node: &Node) -> Section {
    let client = node.mcp("/mcp/servers/troupe", Era::Modern).await;
    let mut found = Section::new();
    for tool in client.list_all_tools().await.expect("tools") {
        let name = tool.name.to_string();
        let mut insert = |entry: &str, kind: String| found.insert(format!("{name}{SEPARATOR}{entry}"), kind);
        let tool = json!(tool);
        if tool["annotations"]["readOnlyHint"] == true {
            insert("read-only", "hint".to_owned());
        }
        let schema = &tool["inputSchema"];
        for (argument, property) in schema["properties"].as_object().into_iter().flatten() {
            let is_required = texts(&schema["required"]).contains(&argument.as_str());
            let required = if is_required { REQUIRED } else { "" };
            insert(argument, texts(&property["type"]).join("|") + required);
            for value in texts(&property["enum"]) {
                insert(&format!("{argument} = {value}"), "value".to_owned());
            }
        }
        found.insert(name, "tool".to_owned());
    }
    found
}

/// A text, or those of a list.
fn texts(value: &Value) -> Vec<&str> {
    let values = value
        .as_array()
        .map_or(std::slice::from_ref(value), Vec::as_slice);
    values.iter().filter_map(Value::as_str).collect()
}
