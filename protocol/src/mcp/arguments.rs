//! The arguments of a tool call, read by the types in the tool's input schema.

use std::collections::BTreeSet;

use serde_json::Value;

/// What the refusal of an unknown argument advises.
pub const DROP_ADVICE: &str =
    "to ignore an argument that a client adds, use `troupe key add … --drop-argument NAME`";

/// Deepest nesting of references and combinations that is followed.
const DEPTH_MAX: usize = 8;

/// Replaces each text that has exactly one reading: `schema` allows no text there, and the text is the JSON of an allowed type.
/// `root` is the whole input schema.
pub fn read_texts(value: &mut Value, schema: &Value, root: &Value) {
    if let Value::String(text) = value
        && let Ok(read) = serde_json::from_str::<Value>(text)
    {
        let mut types = BTreeSet::new();
        collect_types(schema, root, 0, &mut types);
        let is_allowed = match &read {
            Value::Null => types.contains("null"),
            Value::Bool(_) => types.contains("boolean"),
            // The number must keep all its digits.
            Value::Number(number) => {
                let written = number.to_string();
                written == *text
                    && (types.contains("number") || (types.contains("integer") && !number.is_f64()))
            }
            Value::String(_) => false,
            Value::Array(_) => types.contains("array"),
            Value::Object(_) => types.contains("object"),
        };
        if is_allowed && !types.contains("string") {
            *value = read;
        }
    }
    let schema = referenced(schema, root).unwrap_or(schema);
    match value {
        Value::Array(items) => {
            for item in items {
                read_texts(item, &schema["items"], root);
            }
        }
        Value::Object(members) => {
            for (name, member) in members {
                read_texts(member, &schema["properties"][name.as_str()], root);
            }
        }
        _ => {}
    }
}

fn referenced<'a>(schema: &Value, root: &'a Value) -> Option<&'a Value> {
    root.pointer(schema["$ref"].as_str()?.strip_prefix('#')?)
}

/// Adds the names of all types that a schema allows; none if the schema does not say.
pub fn collect_types(schema: &Value, root: &Value, depth: usize, types: &mut BTreeSet<String>) {
    if depth > DEPTH_MAX {
        return;
    }
    match &schema["type"] {
        Value::String(name) => drop(types.insert(name.clone())),
        Value::Array(names) => types.extend(names.iter().filter_map(Value::as_str).map(str::to_owned)),
        _ => {}
    }
    let fixed = schema["enum"].as_array().into_iter().flatten();
    if types.is_empty() && fixed.chain(schema.get("const")).any(Value::is_string) {
        types.insert("string".to_owned());
    }
    let branches = ["anyOf", "oneOf", "allOf"]
        .into_iter()
        .filter_map(|keyword| schema[keyword].as_array())
        .flatten();
    for schema in branches.chain(referenced(schema, root)) {
        collect_types(schema, root, depth + 1, types);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_text_with_one_reading_is_read() {
        let integer = json!({ "type": "integer" });
        for (schema, given, expected) in [
            (integer.clone(), "3", json!(3)),
            (json!({ "type": "number" }), "2.5", json!(2.5)),
            (json!({ "type": ["boolean", "null"] }), "true", json!(true)),
            (
                json!({ "type": "array", "items": integer }),
                r#"["1",2]"#,
                json!([1, 2]),
            ),
            (
                json!({ "$ref": "#/$defs/Page" }),
                r#"{"size":"7"}"#,
                json!({ "size": 7 }),
            ),
            (integer.clone(), "2.5", json!("2.5")),
            (integer.clone(), "007", json!("007")),
            (
                json!({ "type": "number" }),
                "12345678901234567890123",
                json!("12345678901234567890123"),
            ),
            (json!({ "type": ["integer", "string"] }), "3", json!("3")),
            (json!({}), "3", json!("3")),
        ] {
            let page = json!({ "type": "object", "properties": { "size": integer } });
            let root = json!({ "properties": { "a": schema }, "$defs": { "Page": page } });
            let mut arguments = json!({ "a": given });
            read_texts(&mut arguments, &root, &root);
            assert_eq!(arguments["a"], expected, "{schema}");
        }
    }
}
