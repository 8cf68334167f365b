//! What the providers' documentation, and their refusals, say about functions.

use std::collections::HashSet;

use serde_json::Value;

/// The rules that a function of a request breaks: `{"name", "description", "parameters"}`.
pub fn broken_by(function: &Value) -> Vec<String> {
    let mut broken = Vec::new();
    let name = function["name"].as_str().unwrap_or_default();
    if !is_name(name) || name.starts_with(|c: char| c.is_ascii_digit() || c == '-') {
        broken.push(format!("name {name:?}"));
    }
    let description = function["description"].as_str().unwrap_or_default();
    if !(1..=1_024).contains(&description.chars().count()) {
        broken.push(format!(
            "description of {} characters",
            description.chars().count()
        ));
    }
    let Some(parameters) = function.get("parameters") else {
        return broken;
    };
    if parameters["type"] != "object" || !parameters["properties"].is_object() {
        broken.push("object schema missing properties".to_owned());
    }
    if !jsonschema::meta::is_valid(parameters) {
        broken.push("invalid JSON Schema".to_owned());
    }
    check(parameters, "parameters", &mut broken);
    broken
}

fn is_name(name: &str) -> bool {
    let is_accepted = |c: char| c.is_ascii_alphanumeric() || matches!(c, '_' | '-');
    (1..=64).contains(&name.len()) && name.chars().all(is_accepted)
}

fn check(schema: &Value, place: &str, broken: &mut Vec<String>) {
    let Some(members) = schema.as_object() else {
        broken.push(format!("{place}: not an object"));
        return;
    };
    let mut complain = |what: &str| broken.push(format!("{place}: {what}"));
    if let Some(alternatives) = members.get("anyOf") {
        if members.len() > 1 {
            complain("other fields alongside any_of");
        }
        let alternatives = alternatives.as_array().cloned().unwrap_or_default();
        if alternatives.len() < 2 {
            complain("too few alternatives");
        }
        for alternative in &alternatives {
            check(alternative, &format!("{place}.anyOf"), broken);
        }
        return;
    }
    let allowed: &[&str] = match schema["type"].as_str() {
        Some("string") => &["enum"],
        Some("integer" | "number" | "boolean") => &[],
        Some("array") => &["items"],
        Some("object") => &["properties", "required", "additionalProperties"],
        _ => {
            complain("no schema type field");
            return;
        }
    };
    for keyword in members.keys() {
        if !["type", "description"].contains(&keyword.as_str()) && !allowed.contains(&keyword.as_str()) {
            complain(&format!("unknown name {keyword:?}"));
        }
    }
    if let Some(values) = members.get("enum") {
        let values = values.as_array().cloned().unwrap_or_default();
        let texts: HashSet<&str> = values
            .iter()
            .filter_map(Value::as_str)
            .filter(|text| !text.is_empty())
            .collect();
        if texts.is_empty() || texts.len() != values.len() {
            complain("enum with other values than different texts");
        }
    }
    match schema["type"].as_str() {
        Some("array") => check(&schema["items"], &format!("{place}.items"), broken),
        Some("object") => {
            let Some(properties) = schema["properties"].as_object() else {
                complain("no properties");
                return;
            };
            let required = schema["required"].as_array().cloned().unwrap_or_default();
            let is_known = |name: &Value| name.as_str().is_some_and(|name| properties.contains_key(name));
            if !required.iter().all(is_known) {
                complain("required names a property that is not defined");
            }
            if !properties.is_empty() && members.contains_key("additionalProperties") {
                complain("additionalProperties beside properties");
            }
            for (name, property) in properties {
                if !is_name(name) {
                    broken.push(format!("{place}: property {name:?}"));
                }
                check(property, &format!("{place}.{name}"), broken);
            }
        }
        _ => {}
    }
}

/// Whether an object without properties is anywhere in a schema.
pub fn has_free_object(schema: &Value) -> bool {
    let is_free =
        schema["type"] == "object" && schema["properties"].as_object().is_none_or(|all| all.is_empty());
    let mut parts = match schema {
        Value::Object(members) => members.values().collect::<Vec<_>>(),
        Value::Array(parts) => parts.iter().collect(),
        _ => Vec::new(),
    }
    .into_iter();
    is_free || parts.any(has_free_object)
}
