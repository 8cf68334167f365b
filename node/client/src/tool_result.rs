//! The result of a tool as text and exit code.

use std::process::ExitCode;

use serde_json::Value;

/// Says when [`describe`] leaves out a file, which a tool may report as created.
pub fn note_on_files(result: &Value) -> Option<&'static str> {
    let has_files = result["content"]
        .as_array()?
        .iter()
        .any(|part| !part["text"].is_string());
    has_files.then_some("note: the parts in brackets are not shown or saved; --json prints the whole result")
}

/// The texts of a `CallToolResult`, else its data. Other content is named by its type.
pub fn describe(result: &Value) -> String {
    let content = result["content"].as_array().map_or(&[][..], Vec::as_slice);
    let parts = content.iter().map(|part| match part["text"].as_str() {
        Some(text) => text.to_owned(),
        None => format!("[{}]", part["type"].as_str().unwrap_or("unknown")),
    });
    let text = parts.collect::<Vec<_>>().join("\n");
    match result.get("structuredContent") {
        Some(data) if text.trim().is_empty() => format!("{data:#}"),
        None if content.is_empty() => format!("{result:#}"),
        _ => text,
    }
}

pub fn exit_code(result: &Value) -> ExitCode {
    if result["isError"] == true {
        ExitCode::FAILURE
    } else {
        ExitCode::SUCCESS
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_result_without_text_shows_its_data() {
        let data = json!({ "total": 3 });
        let both = json!({ "content": [{ "type": "text", "text": "three" }], "structuredContent": data });
        assert_eq!(describe(&both), "three");
        for content in [json!([]), Value::Null, json!([{ "type": "text", "text": "" }])] {
            let result = json!({ "content": content, "structuredContent": data });
            assert_eq!(describe(&result), format!("{data:#}"));
        }
        let picture = json!({ "content": [{ "type": "image", "data": "" }] });
        assert_eq!(describe(&picture), "[image]");
        assert!(note_on_files(&picture).is_some());
        assert_eq!(note_on_files(&json!({ "content": [{ "text": "ok" }] })), None);
    }
}
