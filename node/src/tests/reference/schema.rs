//! The fields of a JSON schema as a list, for the arguments of tools and the tables of a setup file.

use std::fmt::Write as _;

use serde_json::Value;

use super::{code_list, sentence};

/// The schema of an optional field without its alternative `null`.
fn present(schema: &Value) -> &Value {
    let mut alternatives = schema["oneOf"].as_array().into_iter().flatten();
    alternatives.find(|one| one["type"] != "null").unwrap_or(schema)
}

/// The definition to which a schema refers, or the schema itself.
pub fn resolved<'a>(schema: &'a Value, root: &'a Value) -> &'a Value {
    match present(schema)["$ref"].as_str() {
        Some(reference) => root.pointer(reference.trim_start_matches('#')).unwrap(),
        None => present(schema),
    }
}

pub fn description(schema: &Value) -> String {
    let text = schema["description"]
        .as_str()
        .or(present(schema)["description"].as_str());
    sentence(text.unwrap_or_default())
}

fn describe_type(schema: &Value, root: &Value) -> String {
    let schema = resolved(schema, root);
    if let Some(values) = schema["enum"].as_array() {
        return format!("one of {}", code_list(values.iter().filter_map(Value::as_str)));
    }
    let mut names: Vec<&str> = match &schema["type"] {
        Value::Array(names) => names.iter().filter_map(Value::as_str).collect(),
        name => vec![name.as_str().unwrap_or("any value")],
    };
    names.retain(|name| *name != "null");
    let name = names.join(" or ");
    for inner in [&schema["items"], &schema["additionalProperties"]] {
        if inner.is_object() {
            return format!("{name}, each value {}", describe_type(inner, root));
        }
    }
    name
}

/// The type of a field, its bounds and its default.
fn facts(field: &Value, is_required: bool, root: &Value) -> String {
    let mut facts = vec![describe_type(field, root)];
    if is_required {
        facts.push("required".to_owned());
    }
    if let (Some(minimum), Some(maximum)) = (field.get("minimum"), field.get("maximum")) {
        facts.push(format!("{minimum} to {maximum}"));
    }
    for (keyword, unit) in [("maxLength", "characters"), ("maxItems", "values")] {
        if let Some(maximum) = field.get(keyword) {
            facts.push(format!("at most {maximum} {unit}"));
        }
    }
    if field["default"].is_number() {
        facts.push(format!("default {}", field["default"]));
    }
    facts.join("; ")
}

/// One item for each field of an object; the fields of nested objects are indented.
pub fn fields(object: &Value, root: &Value) -> String {
    let mut list = String::new();
    for (name, field) in object["properties"].as_object().into_iter().flatten() {
        let mut required = object["required"].as_array().into_iter().flatten();
        let is_required = required.any(|required| required == name.as_str());
        let _ = write!(list, "- `{name}` ({})", facts(field, is_required, root));
        let description = description(field);
        if !description.is_empty() {
            let _ = write!(list, ": {description}");
        }
        list.push('\n');
        let field = resolved(field, root);
        let nested = resolved(field.get("items").unwrap_or(field), root);
        for line in fields(nested, root).lines() {
            let _ = writeln!(list, "  {line}");
        }
    }
    list
}
