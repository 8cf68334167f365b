//! A tool's JSON Schema as the planner sees it, and the validation of arguments.

use std::collections::HashMap;
use std::sync::{Arc, LazyLock};

use jsonschema::Validator;
use jsonschema::error::ValidationErrorKind;
use parking_lot::Mutex;
use serde_json::{Map, Value};

use super::Arguments;
use crate::document::ContentHash;
use troupe_words::analysis;

/// Most parameters that are looked at.
const PARAMETERS_MAX: usize = 200;
/// Cached validators, of a few kilobytes each. At the limit, the cache is emptied.
const VALIDATORS_MAX: usize = 256;

/// Compiled schemas by the hash of their text; nothing for one that is broken.
static VALIDATORS: LazyLock<Mutex<HashMap<ContentHash, Option<Arc<Validator>>>>> =
    LazyLock::new(Mutex::default);

/// One argument a tool takes.
#[derive(Debug, Clone)]
pub struct Parameter<'a> {
    pub name: &'a str,
    /// What it is, in its author's words.
    pub description: &'a str,
    /// The type of its value.
    pub kind: ValueKind,
    /// Its `format`.
    pub format: Option<&'a str>,
    /// The values it may have, if they are listed.
    pub choices: Vec<&'a Value>,
    /// The value it has when it is left out.
    pub default: Option<&'a Value>,
    /// The schema of the items, for arrays.
    pub items: Option<&'a Value>,
    /// Whether the tool cannot do without.
    pub required: bool,
}

/// The type of a value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ValueKind {
    Text,
    Integer,
    Number,
    /// True or false.
    Boolean,
    Array,
    /// An object, or anything that is not said.
    Other,
}

/// The parameters of a tool: the required ones first, else in the schema's order.
pub fn parameters(input_schema: &Value) -> Vec<Parameter<'_>> {
    let Some(properties) = input_schema.get("properties").and_then(Value::as_object) else {
        return Vec::new();
    };
    let required: Vec<&str> = input_schema
        .get("required")
        .and_then(Value::as_array)
        .map(|names| names.iter().filter_map(Value::as_str).collect())
        .unwrap_or_default();
    let mut found: Vec<Parameter<'_>> = properties
        .iter()
        .take(PARAMETERS_MAX)
        .map(|(name, schema)| parameter(name, schema, required.contains(&name.as_str())))
        .collect();
    found.sort_by_key(|parameter| !parameter.required);
    found
}

/// Why arguments are not what the tool's schema wants, one line for each fault; empty when they are.
pub fn faults(input_schema: &Value, arguments: &Arguments) -> Vec<String> {
    worded_faults(input_schema, arguments, |error| with_place(error, error))
}

/// As [`faults`], for the values of a form: a fault of the form as a whole has no place.
pub fn form_faults(form_schema: &Value, values: &Arguments) -> Vec<String> {
    worded_faults(form_schema, values, |error| {
        match error.instance_path().as_str() {
            "" => error.to_string(),
            _ => with_place(error, error),
        }
    })
}

/// As [`faults`], but quotes no argument.
pub fn faults_without_values(input_schema: &Value, arguments: &Arguments) -> Vec<String> {
    worded_faults(input_schema, arguments, |error| with_place(error, error.masked()))
}

fn worded_faults(
    input_schema: &Value,
    arguments: &Arguments,
    word: fn(&jsonschema::ValidationError<'_>) -> String,
) -> Vec<String> {
    const FAULTS_MAX: usize = 5;
    // A schema that is itself broken can hold nothing against the arguments: the server decides.
    let Some(validator) = validator(input_schema) else {
        return Vec::new();
    };
    let instance = Value::Object(arguments.clone());
    validator
        .iter_errors(&instance)
        .take(FAULTS_MAX)
        .map(|error| word(&error))
        .collect()
}

/// The arguments that the tool's schema does not accept, by name; those that are only missing are not among them.
pub fn faulty_arguments(input_schema: &Value, arguments: &Arguments) -> Vec<String> {
    let Some(validator) = validator(input_schema) else {
        return Vec::new();
    };
    let instance = Value::Object(arguments.clone());
    let mut names = Vec::new();
    for error in validator.iter_errors(&instance).take(PARAMETERS_MAX) {
        match error.kind() {
            ValidationErrorKind::AdditionalProperties { unexpected }
            | ValidationErrorKind::UnevaluatedProperties { unexpected }
                if error.instance_path().as_str().is_empty() =>
            {
                names.extend(unexpected.iter().cloned());
            }
            _ => {
                let path = error.instance_path().to_string();
                let first = path.trim_start_matches('/').split('/').next().unwrap_or_default();
                names.push(first.replace("~1", "/").replace("~0", "~"));
            }
        }
    }
    names.retain(|name| arguments.contains_key(name));
    names.dedup();
    names
}

/// The validator of a schema, nothing if the schema is broken. Kept, as compiling one costs far more than using it, and a
/// question tries several tools.
fn validator(input_schema: &Value) -> Option<Arc<Validator>> {
    let key = ContentHash::of(&input_schema.to_string());
    if let Some(known) = VALIDATORS.lock().get(&key) {
        return known.clone();
    }
    let compiled = jsonschema::validator_for(&without_meta_schema(input_schema))
        .ok()
        .map(Arc::new);
    let mut validators = VALIDATORS.lock();
    if validators.len() >= VALIDATORS_MAX {
        validators.clear();
    }
    validators.insert(key, compiled.clone());
    compiled
}

fn with_place(error: &jsonschema::ValidationError<'_>, fault: impl std::fmt::Display) -> String {
    format!("{}: {fault}", place(error.instance_path().as_str()))
}

fn place(path: &str) -> String {
    if path.is_empty() {
        "arguments".to_owned()
    } else {
        path.trim_start_matches('/').replace('/', ".")
    }
}

/// Without `$schema`: an unknown dialect is read as the newest instead of refused.
fn without_meta_schema(schema: &Value) -> Value {
    let Value::Object(object) = schema else {
        return Value::Object(Map::new());
    };
    let mut object = object.clone();
    object.remove("$schema");
    Value::Object(object)
}

fn parameter<'a>(name: &'a str, schema: &'a Value, required: bool) -> Parameter<'a> {
    let meant = meant_schema(schema);
    let text = |field: &str| {
        meant
            .get(field)
            .or_else(|| schema.get(field))
            .and_then(Value::as_str)
    };
    Parameter {
        name,
        description: text("description").unwrap_or_default(),
        kind: match kind(meant) {
            ValueKind::Other if is_untyped(schema) => kind_by_name(name),
            kind => kind,
        },
        format: text("format"),
        choices: choices(meant),
        default: schema.get("default").filter(|value| !value.is_null()),
        items: meant.get("items"),
        required,
    }
}

/// The alternative that is meant where a schema offers several: the first that is not `null`.
fn meant_schema(schema: &Value) -> &Value {
    ["anyOf", "oneOf"]
        .iter()
        .find_map(|field| schema.get(field)?.as_array())
        .and_then(|alternatives| {
            alternatives
                .iter()
                .find(|a| a.get("type").and_then(Value::as_str) != Some("null"))
        })
        .unwrap_or(schema)
}

fn kind(schema: &Value) -> ValueKind {
    let name = match schema.get("type") {
        Some(Value::String(name)) => name.as_str(),
        Some(Value::Array(names)) => names
            .iter()
            .filter_map(Value::as_str)
            .find(|n| *n != "null")
            .unwrap_or(""),
        _ if schema.get("enum").is_some() => "string",
        _ => "",
    };
    match name {
        "string" => ValueKind::Text,
        "integer" => ValueKind::Integer,
        "number" => ValueKind::Number,
        "boolean" => ValueKind::Boolean,
        "array" => ValueKind::Array,
        _ => ValueKind::Other,
    }
}

/// Whether a schema accepts any value: some servers name their arguments and say no more.
fn is_untyped(schema: &Value) -> bool {
    const NOTES: [&str; 4] = ["default", "description", "examples", "title"];
    let members = schema.as_object();
    members.is_some_and(|members| members.keys().all(|name| NOTES.contains(&name.as_str())))
}

/// What an argument with this name takes most likely.
fn kind_by_name(name: &str) -> ValueKind {
    const NUMBERS: [&str; 7] = ["amount", "cost", "count", "limit", "price", "quantity", "total"];
    let name = analysis::spaced(name).to_lowercase();
    if name.split(' ').any(|word| NUMBERS.contains(&word)) {
        ValueKind::Number
    } else {
        ValueKind::Text
    }
}

fn choices(schema: &Value) -> Vec<&Value> {
    if let Some(value) = schema.get("const") {
        return vec![value];
    }
    schema
        .get("enum")
        .and_then(Value::as_array)
        .map(|values| values.iter().collect())
        .unwrap_or_default()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use serde_json::json;

    #[test]
    fn reads_what_generators_write() {
        let schema = json!({
            "type": "object",
            "properties": {
                "limit": {"anyOf": [{"type": "integer"}, {"type": "null"}], "default": null, "description": "how many"},
                "path": {"type": ["string", "null"]},
                "mode": {"enum": ["fast", "slow"]},
            },
            "required": ["mode"],
        });
        let found = parameters(&schema);
        assert_eq!(found[0].name, "mode");
        assert_eq!(found[0].choices.len(), 2);
        let limit = found.iter().find(|p| p.name == "limit").unwrap();
        assert_eq!(
            (limit.kind, limit.description, limit.default),
            (ValueKind::Integer, "how many", None)
        );
        assert_eq!(
            found.iter().find(|p| p.name == "path").unwrap().kind,
            ValueKind::Text
        );
    }

    #[test]
    fn an_argument_without_a_type_is_read_by_its_name() {
        let schema = json!({"properties": {
            "amount": {}, "category": {"title": "Category"}, "options": {"$ref": "#/$defs/Options"}}});
        let kinds: Vec<ValueKind> = parameters(&schema)
            .iter()
            .map(|parameter| parameter.kind)
            .collect();
        assert_eq!(kinds, [ValueKind::Number, ValueKind::Text, ValueKind::Other]);
    }

    #[test]
    fn faults_name_the_argument() {
        let schema = json!({"type": "object", "properties": {"n": {"type": "integer"}}, "required": ["n"]});
        let arguments = json!({"n": "five"});
        let faults = faults(&schema, arguments.as_object().unwrap());
        assert!(faults[0].starts_with("n: "), "{faults:?}");
        assert!(!super::faults(&schema, &Map::new()).is_empty());
    }

    #[test]
    fn a_schema_is_compiled_once_and_a_broken_one_holds_nothing_against_anybody() {
        let schema = json!({"type": "object", "required": ["n"], "title": "compiled once"});
        let first = validator(&schema).unwrap();
        let second = validator(&schema).unwrap();
        assert!(Arc::ptr_eq(&first, &second));
        let broken = json!({"type": "no such type"});
        assert!(faults(&broken, &Map::new()).is_empty() && validator(&broken).is_none());
    }
}
