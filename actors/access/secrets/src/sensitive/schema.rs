//! Changes a JSON Schema so that it admits masked values: clients check structured results against the tool's output schema.

use serde_json::{Value, json};
use troupe_protocol::guard::SensitiveData;

use super::Masker;
use super::named::NameHint;

/// Constraints that a masked string, or several equal masks, can violate.
const VIOLATED: [&str; 7] = [
    "format",
    "pattern",
    "minLength",
    "maxLength",
    "propertyNames",
    "uniqueItems",
    "maxContains",
];
/// Keywords that can reject more when their subschemas admit more, or that depend on names that may be masked.
const CONDITIONAL: [&str; 5] = ["not", "if", "then", "else", "patternProperties"];
/// Keywords with schemas for the same value or its items.
const OF_SAME_NAME: [&str; 7] = [
    "allOf",
    "anyOf",
    "items",
    "prefixItems",
    "additionalItems",
    "unevaluatedItems",
    "contains",
];
const CARD_NUMBER_MIN: f64 = 1e12;

/// Removes the constraints of a schema that values masked by `masker` can violate.
pub fn admit_masks(schema: &mut Value, masker: &Masker<'_>) {
    admit(schema, None, masker);
}

/// `name` is the name of the member that the schema describes; `None` if it can be any.
fn admit(schema: &mut Value, name: Option<&str>, masker: &Masker<'_>) {
    let schema = match schema {
        Value::Object(schema) => schema,
        Value::Array(schemas) => return schemas.iter_mut().for_each(|schema| admit(schema, name, masker)),
        _ => return,
    };
    if schema.contains_key("patternProperties") {
        schema.shift_remove("additionalProperties");
    }
    let is_masked = |values: &Value| {
        let member = json!({ name.unwrap_or("token"): values });
        masker.json(&member.to_string()).masked.is_some()
    };
    schema.retain(|keyword, value| match keyword.as_str() {
        "enum" | "const" => !is_masked(value),
        "unevaluatedProperties" => false,
        keyword => !VIOLATED.contains(&keyword) && !CONDITIONAL.contains(&keyword),
    });
    // Alternatives that excluded each other may now overlap.
    if let Some(alternatives) = schema.shift_remove("oneOf") {
        schema.entry("anyOf").or_insert(alternatives);
    }
    let maximum = schema.get("maximum").and_then(Value::as_f64);
    let may_be_card =
        masker.wanted.contains(&SensitiveData::Card) && maximum.is_none_or(|max| max >= CARD_NUMBER_MIN);
    let may_be_pin = masker.name(name.unwrap_or("pin")) >= Some(NameHint::Password);
    for (keyword, value) in schema {
        match (keyword.as_str(), value) {
            ("type", types) if may_be_card || may_be_pin => {
                let mut all = types.as_array().cloned().unwrap_or_else(|| vec![types.clone()]);
                let has = |wanted: &str| all.iter().any(|known| known == wanted);
                if (has("integer") || has("number")) && !has("string") {
                    all.push("string".into());
                    *types = all.into();
                }
            }
            ("$ref", Value::String(target)) => *target = target.replace("/oneOf/", "/anyOf/"),
            ("properties", Value::Object(members)) => {
                members
                    .iter_mut()
                    .for_each(|(name, schema)| admit(schema, Some(name), masker));
            }
            ("$defs" | "definitions" | "dependentSchemas" | "dependencies", Value::Object(schemas)) => {
                schemas
                    .values_mut()
                    .for_each(|schema| admit(schema, None, masker));
            }
            ("additionalProperties", schema) => admit(schema, None, masker),
            (keyword, schemas) if OF_SAME_NAME.contains(&keyword) => admit(schemas, name, masker),
            _ => {}
        }
    }
}
