//! Rewritten schemas for self-hosted models. Pure.
//!
//! A chat template shows the model an argument's own `type` and `description`, and some fail without a type. llama.cpp makes its grammar
//! of `anyOf` where there is one, and ignores the `type` beside it. So a value of several forms has both: its first form at the top, and
//! all forms in `anyOf`. The description names the others.

use serde_json::{Value, json};

use super::reading::SchemaReader;
use super::{names, whole};

/// Completes the rewritten form of this schema.
pub(crate) fn adapt_to_templates(rewritten: &mut Value, schema: &Value) {
    declare_null(rewritten, schema);
    add_types(rewritten);
}

/// Adds `null` to the arguments for which it means something else than no value. A grammar allows only what is declared.
fn declare_null(rewritten: &mut Value, schema: &Value) {
    let reader = SchemaReader { root: schema };
    let members = whole(reader);
    for (accepted, own) in names::of_properties(&members) {
        let original = &members["properties"][own];
        if !reader.accepts_null(original) || original.get("default") == Some(&Value::Null) {
            continue;
        }
        let Some(property) = rewritten["properties"].get_mut(&accepted) else {
            continue;
        };
        let null_type = json!({ "type": "null" });
        match property.get_mut("anyOf").and_then(Value::as_array_mut) {
            Some(alternatives) => alternatives.push(null_type),
            None => *property = json!({ "anyOf": [property.take(), null_type] }),
        }
    }
}

/// Gives a type to this schema and all within it.
fn add_types(schema: &mut Value) {
    if let Some(properties) = schema.get_mut("properties").and_then(Value::as_object_mut) {
        properties.values_mut().for_each(add_types);
    }
    if let Some(items) = schema.get_mut("items") {
        add_types(items);
    }
    let Some(alternatives) = schema.get_mut("anyOf").and_then(Value::as_array_mut) else {
        return;
    };
    alternatives.iter_mut().for_each(add_types);
    let mut alternatives = std::mem::take(alternatives);
    let description = describe_forms(&alternatives);
    let Some(Value::Object(first)) = alternatives.first_mut() else {
        return;
    };
    first.shift_remove("description");
    *schema = without_alternatives(&alternatives[0]);
    schema["description"] = description.into();
    schema["anyOf"] = alternatives.into();
}

/// A copy for templates, which read no `anyOf`. With them, nested unions would double in size at each level.
fn without_alternatives(schema: &Value) -> Value {
    let mut copy = schema.clone();
    let mut open = vec![&mut copy];
    while let Some(next) = open.pop() {
        let Value::Object(members) = next else {
            continue;
        };
        members.shift_remove("anyOf");
        for (keyword, member) in members {
            match (keyword.as_str(), member) {
                ("properties", Value::Object(properties)) => open.extend(properties.values_mut()),
                ("items", items) => open.push(items),
                _ => {}
            }
        }
    }
    copy
}

/// The description of the first form, and the other forms in words.
fn describe_forms(alternatives: &[Value]) -> String {
    let Some((first, others)) = alternatives.split_first() else {
        return String::new();
    };
    let description = first["description"].as_str().unwrap_or_default();
    let forms: Vec<String> = others.iter().map(describe_form).collect();
    format!("{description} (or {})", forms.join(", or "))
        .trim_start()
        .to_owned()
}

fn describe_form(schema: &Value) -> String {
    let mut form = schema["type"].as_str().unwrap_or_default().to_owned();
    if let Some(values) = schema.get("enum") {
        form += &format!(" among {values}");
    }
    if let Some(items) = schema.get("items") {
        form += &format!(" of {}", describe_form(items));
    }
    if let Some(properties) = schema["properties"].as_object()
        && !properties.is_empty()
    {
        let names: Vec<&str> = properties.keys().map(String::as_str).collect();
        form += &format!(" with {}", names.join(", "));
    }
    if let Some(description) = schema["description"].as_str() {
        form += &format!(": {description}");
    }
    form
}
