//! Notices in the structured content of a tool's result, because some clients show their model nothing else. Pure.
//!
//! A result with notices [lists](NOTICES_KEY) them in its `_meta`, so that programs can tell them from data. That list is the first
//! member of the result, so that no result is searched for it.
//!
//! A closed output schema has no room for a notice: clients reject a success whose structured content is absent or has a further member,
//! and a model repeats a call that reads as failed. So the lists that Troupe composes [declare](with_declared_notice) the member.

use serde_json::value::RawValue;
use serde_json::{Map, Value, json};
use troupe_protocol::jsonrpc::edit::{self, ObjectEdits, json_string};

/// The member of a result's `_meta` with the texts of the content blocks that Troupe has added.
const NOTICES_KEY: &str = "troupe/notices";
/// How a result with notices begins, after the type that a client of 2026-07-28 needs.
const NOTICES_BEGIN: &str = r#""_meta":{"troupe/notices":"#;
const RESULT_TYPE: &str = r#""resultType":"complete","#;
/// The member of the structured content with the notices: the first name that the server has not used.
const NOTICE_MEMBERS: [&str; 3] = ["troupe/notice", "troupe/notice2", "troupe/notice3"];
/// The keywords of a schema that say nothing about a further member of an object. So do those that begin with `x-`.
const NEUTRAL_KEYWORDS: [&str; 12] = [
    "$comment",
    "$defs",
    "$id",
    "$schema",
    "default",
    "definitions",
    "deprecated",
    "description",
    "examples",
    "required",
    "title",
    "type",
];

/// Whether Troupe has added a notice to this result. Reads only the beginning.
pub fn has_notice(result: &str) -> bool {
    let members = result.strip_prefix('{').unwrap_or_default();
    let members = members.strip_prefix(RESULT_TYPE).unwrap_or(members);
    members.starts_with(NOTICES_BEGIN)
}

/// The result with this text among its listed notices.
pub(super) fn with_listed_notice(result: &RawValue, text: &str) -> Option<Box<RawValue>> {
    let mut notices = listed_notices(result);
    notices.push(text.to_owned());
    let meta = edit::member(result, "_meta").filter(|meta| meta.get().starts_with('{'));
    let meta = with_first_member(
        meta.or(edit::known("{}"))?,
        NOTICES_KEY,
        &json!(notices).to_string(),
    )?;
    with_first_member(result, "_meta", meta.get())
}

pub(super) fn listed_notices(result: &RawValue) -> Vec<String> {
    let listed = edit::member(result, "_meta").and_then(|meta| edit::member(meta, NOTICES_KEY));
    let notices = listed.and_then(|listed| serde_json::from_str(listed.get()).ok());
    notices.unwrap_or_default()
}

/// The result with its notices in its structured content, too. `None` if it has no such object, or if a client that checks the
/// tool's `output_schema` might then reject it.
pub fn with_structured_notice(result: &RawValue, output_schema: Option<&RawValue>) -> Option<Box<RawValue>> {
    let structured = edit::member(result, "structuredContent")?;
    let text = listed_notices(result).join("\n");
    if text.is_empty() {
        return None;
    }
    for name in NOTICE_MEMBERS {
        if edit::string_member(structured, name).is_some_and(|present| present == text) {
            return None;
        }
        if edit::member(structured, name).is_some() {
            continue;
        }
        if output_schema.is_some_and(|schema| !allows_member(schema, name)) {
            return None;
        }
        // First, because clients cut the end of a long result.
        let structured = with_first_member(structured, name, &json_string(&text))?;
        let edits = ObjectEdits {
            set: vec![("structuredContent", structured.get().into())],
            remove: Vec::new(),
        };
        return RawValue::from_string(edit::with_members(result, &edits)?).ok();
    }
    None
}

/// Whether an object that fits the schema certainly still fits with this further member. A map of texts would, but a program
/// would take the notice for one of its entries.
fn allows_member(schema: &RawValue, name: &str) -> bool {
    let Ok(schema) = serde_json::from_str::<Map<String, Value>>(schema.get()) else {
        return false;
    };
    schema.iter().all(|(keyword, value)| match keyword.as_str() {
        "properties" => value.get(name).is_none(),
        "additionalProperties" => *value == true || value.as_object().is_some_and(Map::is_empty),
        keyword => NEUTRAL_KEYWORDS.contains(&keyword) || keyword.starts_with("x-"),
    })
}

/// A closed output schema with the notice as an optional property; `None` for any other schema, or if the notice might still not fit.
pub fn with_declared_notice(schema: &RawValue) -> Option<String> {
    let [name, ..] = NOTICE_MEMBERS;
    let [further, properties] = edit::find(schema, ["additionalProperties", "properties"]);
    if further?.get() != "false" {
        return None;
    }
    let opening = ObjectEdits {
        set: Vec::new(),
        remove: vec!["additionalProperties"],
    };
    if !allows_member(edit::known(&edit::with_members(schema, &opening)?)?, name) {
        return None;
    }
    let declaration = ObjectEdits {
        set: vec![(name, r#"{"type":"string"}"#.into())],
        remove: Vec::new(),
    };
    let properties = edit::with_members(properties.or(edit::known("{}"))?, &declaration)?;
    let edits = ObjectEdits {
        set: vec![("properties", properties.into())],
        remove: Vec::new(),
    };
    edit::with_members(schema, &edits)
}

/// The notices of a tool's result.
pub fn notices_of(result: &Value) -> Vec<&str> {
    let listed = result["_meta"][NOTICES_KEY].as_array();
    listed.into_iter().flatten().filter_map(Value::as_str).collect()
}

/// A tool's result with nothing but its data; `None` if it has no notices.
pub fn without_notices(result: &Value) -> Option<Value> {
    let notices = notices_of(result);
    if notices.is_empty() {
        return None;
    }
    let mut data = result.clone();
    data.get_mut("_meta")?.as_object_mut()?.shift_remove(NOTICES_KEY);
    if let Some(blocks) = data.get_mut("content").and_then(Value::as_array_mut) {
        for notice in notices.iter().rev() {
            blocks.pop_if(|block| block["text"] == *notice);
        }
    }
    if let Some(members) = data.get_mut("structuredContent").and_then(Value::as_object_mut) {
        let text = notices.join("\n");
        members.retain(|name, value| !NOTICE_MEMBERS.contains(&name.as_str()) || *value != text);
    }
    Some(data)
}

/// `None` if the value is no object.
fn with_first_member(object: &RawValue, name: &str, value: &str) -> Option<Box<RawValue>> {
    let edits = ObjectEdits {
        set: Vec::new(),
        remove: vec![name],
    };
    let others = edit::with_members(object, &edits)?;
    let others = others.strip_prefix('{')?.trim_start();
    let comma = if others.starts_with('}') { "" } else { "," };
    RawValue::from_string(format!("{{{}:{value}{comma}{others}", json_string(name))).ok()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::value::to_raw_value;
    use troupe_protocol::jsonrpc::RawReply;

    use super::*;
    use crate::guards::with_notice;

    /// The result with two notices, as an MCP client gets it.
    fn told(result: &Value, schema: Option<Value>) -> Value {
        let mut reply = RawReply::Result(to_raw_value(result).unwrap());
        for text in ["One.", "Two."] {
            reply = with_notice(reply, text.to_owned());
        }
        let (RawReply::Result(told) | RawReply::Error(told)) = reply;
        assert!(has_notice(told.get()) && !has_notice(&result.to_string()));
        let schema = schema.map(|schema| to_raw_value(&schema).unwrap());
        let told = with_structured_notice(&told, schema.as_deref()).unwrap_or(told);
        assert!(with_structured_notice(&told, schema.as_deref()).is_none());
        serde_json::from_str(told.get()).unwrap()
    }

    #[test]
    fn a_notice_joins_the_structured_content_only_where_the_schema_allows() {
        let result = json!({ "content": [], "structuredContent": { "a": 1 } });
        for (schema, is_allowed) in [
            (None, true),
            (
                Some(json!({ "type": "object", "properties": { "a": {} }, "x-wrap": true })),
                true,
            ),
            (Some(json!({ "additionalProperties": true })), true),
            (Some(json!({ "additionalProperties": {} })), true),
            (Some(json!({ "additionalProperties": false })), false),
            (
                Some(json!({ "additionalProperties": { "type": "string" } })),
                false,
            ),
            (
                Some(json!({ "properties": { "troupe/notice": { "type": "number" } } })),
                false,
            ),
            (Some(json!({ "$ref": "#/$defs/a" })), false),
            (Some(json!({ "maxProperties": 1 })), false),
            (Some(json!(false)), false),
        ] {
            let told = told(&result, schema.clone());
            let expected = is_allowed.then_some("One.\nTwo.");
            assert_eq!(
                told["structuredContent"]["troupe/notice"].as_str(),
                expected,
                "{schema:?}"
            );
            assert_eq!(told["content"][1]["text"], "Two.");
        }
    }

    #[test]
    fn only_a_closed_schema_declares_the_notice() {
        let declared = |schema: Value| {
            let text = with_declared_notice(&to_raw_value(&schema).unwrap())?;
            Some(serde_json::from_str::<Value>(&text).unwrap())
        };
        let properties = json!({ "a": {}, "troupe/notice": { "type": "string" } });
        let expected = json!({ "properties": properties, "required": ["a"], "additionalProperties": false });
        let closed = json!({ "properties": { "a": {} }, "required": ["a"], "additionalProperties": false });
        assert_eq!(declared(closed), Some(expected.clone()));
        for unchanged in [
            expected,
            json!({ "properties": { "a": {} } }),
            json!({ "additionalProperties": { "type": "number" } }),
            json!({ "additionalProperties": false, "maxProperties": 1 }),
            json!({ "additionalProperties": false, "properties": 7 }),
            json!(null),
        ] {
            assert_eq!(declared(unchanged.clone()), None, "{unchanged}");
        }
    }

    #[test]
    fn the_data_of_the_server_stays_as_it_is() {
        for structured in [
            json!({ "troupe/notice": "mine" }),
            json!({}),
            json!([1]),
            json!(null),
        ] {
            let content = json!([{ "type": "text", "text": "Two." }]);
            let result = json!({ "content": content, "structuredContent": structured, "_meta": { "a": 1 } });
            let told = told(&result, None);
            assert_eq!(notices_of(&told), ["One.", "Two."]);
            assert_eq!(told["structuredContent"] != structured, structured.is_object());
            assert_eq!(without_notices(&told), Some(result));
        }
    }
}
