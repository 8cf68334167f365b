//! Arguments of a tool call as they are typed on the command line, in the types of the tool's input schema. Pure.

use std::collections::BTreeSet;

use serde_json::{Map, Value, json};
use troupe_protocol::mcp::arguments::collect_types;

use crate::error::CliError;

/// Whether the arguments are one JSON object, which has its own types.
pub fn are_json(words: &[String]) -> bool {
    matches!(words, [only] if only.trim_start().starts_with('{'))
}

/// Reads one JSON object, or `NAME=VALUE` pairs. An array takes its elements from a JSON array or from repeated pairs.
///
/// # Errors
/// [`CliError::Usage`] for anything else.
pub fn read(words: &[String], input_schema: &Value) -> Result<Value, CliError> {
    if are_json(words) {
        let text = words.first().map_or("{}", String::as_str);
        return serde_json::from_str(text)
            .map_err(|error| CliError::Usage(format!("the arguments are not valid JSON: {error}")));
    }
    let mut arguments = Map::new();
    for word in words {
        let Some((name, text)) = word.split_once('=') else {
            return Err(CliError::Usage(format!(
                "invalid argument {word:?}; use NAME=VALUE, or one JSON object with all arguments"
            )));
        };
        let value = converted(text, &input_schema["properties"][name], input_schema);
        if let (Some(Value::Array(earlier)), Value::Array(more)) = (arguments.get_mut(name), &value) {
            earlier.extend(more.iter().cloned());
            continue;
        }
        arguments.insert(name.to_owned(), value);
    }
    Ok(Value::Object(arguments))
}

/// The value that a text stands for. Where the schema allows a string, the text arrives as it was typed.
fn converted(text: &str, schema: &Value, root: &Value) -> Value {
    let mut types = BTreeSet::new();
    collect_types(schema, root, 0, &mut types);
    let as_text = || Value::String(text.to_owned());
    let parsed = serde_json::from_str::<Value>(text).ok();
    if types.is_empty() {
        return parsed.unwrap_or_else(as_text);
    }
    let allows = |value: &Value| match value {
        Value::Null => types.contains("null"),
        Value::Bool(_) => types.contains("boolean"),
        Value::Number(_) => types.contains("integer") || types.contains("number"),
        Value::String(_) => false,
        Value::Array(_) => types.contains("array"),
        Value::Object(_) => types.contains("object"),
    };
    let parsed = parsed.filter(allows);
    if types.contains("string") {
        let is_structure = |value: &Value| !value.is_number() && !value.is_boolean();
        return parsed.filter(is_structure).unwrap_or_else(as_text);
    }
    match (parsed, text.to_ascii_lowercase().as_str()) {
        (Some(value), _) => value,
        (None, "true") if types.contains("boolean") => json!(true),
        (None, "false") if types.contains("boolean") => json!(false),
        (None, _) if types.contains("array") => json!([converted(text, &schema["items"], root)]),
        // The server explains what is wrong with the value.
        (None, _) => as_text(),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn with(schema: &Value, words: &[&str]) -> Value {
        let words: Vec<String> = words.iter().map(|word| (*word).to_owned()).collect();
        read(&words, schema).unwrap()
    }

    #[test]
    fn without_a_schema_a_value_is_json_or_text() {
        let none = Value::Null;
        assert_eq!(with(&none, &["{\"a\": 1}"]), json!({ "a": 1 }));
        assert_eq!(
            with(&none, &["a=1", "zone=Asia/Tokyo", "on=true"]),
            json!({ "a": 1, "zone": "Asia/Tokyo", "on": true })
        );
        assert_eq!(with(&none, &[]), json!({}));
        assert!(read(&["a".to_owned()], &none).is_err());
    }

    #[test]
    fn a_string_arrives_as_it_was_typed() {
        let text = json!({ "type": "string" });
        let schemas = [
            text.clone(),
            json!({ "type": ["string", "null"] }),
            json!({ "anyOf": [text, { "type": "integer" }] }),
            json!({ "$ref": "#/$defs/Id" }),
            json!({ "enum": ["10472", "007", "true", "1e3", "\"a\""] }),
        ];
        for schema in schemas {
            let schema = json!({ "properties": { "id": schema }, "$defs": { "Id": { "type": "string" } } });
            for typed in ["10472", "007", "true", "1e3", "\"a\""] {
                let given = with(&schema, &[&format!("id={typed}")]);
                assert_eq!(given, json!({ "id": typed }), "{schema}");
            }
        }
    }

    #[test]
    fn other_types_follow_the_schema() {
        let schema = json!({ "properties": {
            "count": { "type": "integer" },
            "on": { "type": "boolean" },
            "tags": { "type": "array", "items": { "type": "string" } },
            "filter": { "anyOf": [{ "type": "string" }, { "type": "object" }] },
            "note": { "type": ["string", "null"] },
        } });
        assert_eq!(
            with(
                &schema,
                &[
                    "count=3",
                    "on=True",
                    "tags=1",
                    "tags=2",
                    "filter={\"a\":1}",
                    "note=null"
                ]
            ),
            json!({ "count": 3, "on": true, "tags": ["1", "2"], "filter": { "a": 1 }, "note": null })
        );
        assert_eq!(with(&schema, &["tags=[\"a\"]"]), json!({ "tags": ["a"] }));
        assert_eq!(with(&schema, &["count=many"]), json!({ "count": "many" }));
    }
}
