//! A result as the value that a model expects from its text. Pure; large results take time.

use serde_json::{Value, json};
use troupe_policy::guards;
use troupe_protocol::mcp::names;

use super::{only_value, python};

/// A longer number would lose digits, and is probably an ID.
const NUMBER_BYTES_MAX: usize = 15;
/// A text of this size in JSON is prose or source code.
const PROSE_BYTES_MIN: usize = 500;
/// Levels of a structure, and keys of each object in it.
const DEPTH_MAX: usize = 5;
const KEYS_MAX: usize = 30;

/// The value of a `CallToolResult`: its structured content, or its text, parsed if it is JSON or a Python literal. An image or a
/// file is an object with `mimeType` and Base64 `data`. Several blocks that are not all text are a list. Troupe's notices are no part of it.
pub fn value_of(result: &Value) -> Value {
    let data = guards::without_notices(result);
    let result = data.as_ref().unwrap_or(result);
    let blocks = blocks(result);
    let structured = match wrapped(result) {
        Some(Value::String(text)) => return parsed(text),
        Some(inner) => inner,
        None => &result["structuredContent"],
    };
    if !structured.is_null() && !has_files(result) {
        return structured.clone();
    }
    if let [only] = blocks {
        let text = only["text"].as_str().or(only["resource"]["text"].as_str());
        return text.map_or_else(|| of_block(only), parsed);
    }
    let texts: Option<Vec<&str>> = blocks.iter().map(|block| block["text"].as_str()).collect();
    match texts {
        Some(texts) => only_value(result).unwrap_or_else(|| texts.join("\n").into()),
        None => blocks.iter().map(of_block).collect(),
    }
}

pub fn blocks(result: &Value) -> &[Value] {
    result["content"].as_array().map_or(&[], Vec::as_slice)
}

/// The link to the whole result, if a guard has shortened this one.
pub fn link_of_guard(result: &Value) -> Option<String> {
    let mut links = blocks(result).iter().filter_map(|block| block["uri"].as_str());
    let is_exposed = |uri: &str| names::split_uri(uri).is_some_and(|(_, own)| guards::is_result_uri(&own));
    let link = links.find(|uri| guards::is_result_uri(uri) || is_exposed(uri))?;
    Some(link.to_owned())
}

pub(super) fn has_files(result: &Value) -> bool {
    let is_file = |block: &Value| block["data"].is_string() || block["resource"]["blob"].is_string();
    blocks(result).iter().any(is_file)
}

/// The only member of the structured content, if the blocks show just this member. MCP allows only objects there, so servers wrap
/// texts and lists.
pub fn wrapped(result: &Value) -> Option<&Value> {
    let members = result["structuredContent"].as_object()?;
    let (name, inner) = members.iter().next()?;
    if members.len() != 1 {
        return None;
    }
    let shows = |(block, value): (&Value, &Value)| match block["text"].as_str() {
        Some(text) => value.as_str() == Some(text) || parsed(text) == *value,
        None => block == value,
    };
    let is_wrapped = match (blocks(result), inner) {
        // An empty list has no blocks.
        ([], _) => name == "result",
        ([only], _) if shows((only, inner)) => true,
        (blocks, Value::Array(items)) => blocks.len() == items.len() && blocks.iter().zip(items).all(shows),
        _ => false,
    };
    is_wrapped.then_some(inner)
}

fn parsed(text: &str) -> Value {
    match serde_json::from_str::<Value>(text) {
        Ok(Value::Number(_)) if text.len() > NUMBER_BYTES_MAX => text.into(),
        Ok(value) => value,
        Err(_) => python::literal_of_any_size(text).unwrap_or_else(|| text.into()),
    }
}

fn of_block(block: &Value) -> Value {
    let resource = &block["resource"];
    if let Some(text) = block["text"].as_str() {
        parsed(text)
    } else if resource["blob"].is_string() {
        json!({ "uri": resource["uri"], "mimeType": resource["mimeType"], "data": resource["blob"] })
    } else if resource.is_object() {
        resource.clone()
    } else {
        block.clone()
    }
}

/// The size of the texts in a value that a model has to read rather than compute with.
pub fn prose_bytes(value: &Value) -> usize {
    match value {
        Value::String(text) if text.len() >= PROSE_BYTES_MIN => text.len(),
        Value::Array(items) => items.iter().map(prose_bytes).sum(),
        Value::Object(members) => members.values().map(prose_bytes).sum(),
        _ => 0,
    }
}

/// The keys and types of a value, such as `{orders: [40 × {id: number}]}`. The first item stands for its list.
pub fn structure(value: &Value, depth: usize) -> String {
    match value {
        Value::Null => "null".to_owned(),
        Value::Bool(_) => "boolean".to_owned(),
        Value::Number(_) => "number".to_owned(),
        Value::String(_) => "string".to_owned(),
        _ if depth >= DEPTH_MAX => "…".to_owned(),
        Value::Array(items) => match items.first() {
            Some(first) => format!("[{} × {}]", items.len(), structure(first, depth + 1)),
            None => "[]".to_owned(),
        },
        Value::Object(members) => {
            let mut parts = Vec::new();
            for (name, member) in members.iter().take(KEYS_MAX) {
                parts.push(format!("{name}: {}", structure(member, depth + 1)));
            }
            if members.len() > KEYS_MAX {
                parts.push(format!("… {} keys in all", members.len()));
            }
            format!("{{{}}}", parts.join(", "))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn value(texts: &[&str], structured: Value) -> Value {
        let content: Vec<Value> = texts
            .iter()
            .map(|text| json!({ "type": "text", "text": text }))
            .collect();
        value_of(&json!({ "content": content, "structuredContent": structured }))
    }

    #[test]
    fn wrappers_are_removed_and_other_structured_content_stays() {
        assert_eq!(value(&["a,b"], json!({ "content": "a,b" })), json!("a,b"));
        assert_eq!(value(&["[1]"], json!({ "content": "[1]" })), json!([1]));
        assert_eq!(
            value(&["a", "b"], json!({ "result": ["a", "b"] })),
            json!(["a", "b"])
        );
        assert_eq!(
            value(&[r#"{"n":1}"#], json!({ "result": [{ "n": 1 }] })),
            json!([{ "n": 1 }])
        );
        assert_eq!(value(&[], json!({ "result": [] })), json!([]));
        assert_eq!(
            value(&[r#"{"ids":[1]}"#], json!({ "ids": [1] })),
            json!({ "ids": [1] })
        );
        assert_eq!(value(&["Done."], json!({ "id": 7 })), json!({ "id": 7 }));
    }

    #[test]
    fn literals_of_any_size_are_parsed_and_long_numbers_keep_their_digits() {
        let rows = format!("[{}]", "{'paid': None}, ".repeat(20_000));
        assert_eq!(
            structure(&value(&[&rows], Value::Null), 0),
            "[20000 × {paid: null}]"
        );
        assert_eq!(
            value(&["00340434161094042557"], Value::Null),
            json!("00340434161094042557")
        );
        assert_eq!(
            value(&["9007199254740993"], Value::Null),
            json!("9007199254740993")
        );
        assert_eq!(value(&["one", "two"], Value::Null), json!("one\ntwo"));
    }

    #[test]
    fn files_keep_their_data() {
        let file = json!({ "uri": "a:b", "mimeType": "application/pdf", "blob": "AAAA" });
        let content = json!([{ "type": "text", "text": "Here." }, { "type": "resource", "resource": file }]);
        assert_eq!(
            value_of(&json!({ "content": content })),
            json!(["Here.", { "uri": "a:b", "mimeType": "application/pdf", "data": "AAAA" }])
        );
    }
}
