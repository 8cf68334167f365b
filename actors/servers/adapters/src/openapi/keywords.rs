//! Keywords of OpenAPI 3.0, and invalid ones, as JSON Schema 2020-12 wants them: one invalid keyword makes many clients and
//! models refuse all tools. Pure.

use serde_json::{Map, Value, json};

use super::body::admits;

/// Turns the keywords of OpenAPI 3.0 into those of JSON Schema. Documents of 3.1 often have them too.
pub(super) fn lift(schema: &mut Map<String, Value>) {
    for (exclusive, bound) in [("exclusiveMinimum", "minimum"), ("exclusiveMaximum", "maximum")] {
        match schema.get(exclusive) {
            Some(Value::Bool(true)) => {
                let value = schema.remove(bound).unwrap_or(Value::Null);
                schema.remove(exclusive);
                if value.is_number() {
                    schema.insert(exclusive.to_owned(), value);
                }
            }
            Some(Value::Bool(false)) => {
                schema.remove(exclusive);
            }
            _ => {}
        }
    }
    if let Some(example) = schema.remove("example") {
        schema.insert("examples".to_owned(), json!([example]));
    }
    let is_nullable = [schema.remove("nullable"), schema.remove("x-nullable")].contains(&Some(json!(true)));
    if !is_nullable {
        return;
    }
    match schema.get_mut("type") {
        Some(kind @ Value::String(_)) => *kind = json!([kind, "null"]),
        Some(Value::Array(kinds)) if !kinds.contains(&json!("null")) => kinds.push(json!("null")),
        _ => {}
    }
    for keyword in ["anyOf", "oneOf"] {
        if let Some(Value::Array(alternatives)) = schema.get_mut(keyword)
            && !alternatives.iter().any(|schema| admits(schema, "null"))
        {
            alternatives.push(json!({ "type": "null" }));
        }
    }
    if let Some(Value::Array(values)) = schema.get_mut("enum")
        && !values.contains(&Value::Null)
    {
        values.push(Value::Null);
    }
}

/// Drops keywords whose values JSON Schema does not allow, and corrects common wrong types.
pub(super) fn drop_invalid(schema: &mut Map<String, Value>) {
    if let Some(kind) = schema.get_mut("type") {
        if kind == "file" {
            schema.insert("format".to_owned(), json!("binary"));
            schema.insert("type".to_owned(), json!("string"));
        } else {
            *kind = valid_type(kind);
        }
    }
    schema.retain(|keyword, value| is_valid(keyword, value));
}

/// The type, or null when there is no such type.
fn valid_type(kind: &Value) -> Value {
    match kind {
        Value::String(name) => match name.to_ascii_lowercase().as_str() {
            known @ ("array" | "boolean" | "integer" | "null" | "number" | "object" | "string") => {
                known.into()
            }
            "int" | "int32" | "int64" | "long" => "integer".into(),
            "float" | "double" | "decimal" => "number".into(),
            "bool" => "boolean".into(),
            "date" | "datetime" | "date-time" | "text" | "uuid" | "enum" => "string".into(),
            _ => Value::Null,
        },
        Value::Array(kinds) => {
            let mut valid: Vec<Value> = Vec::new();
            for kind in kinds.iter().map(valid_type) {
                if kind.is_null() {
                    return Value::Null;
                }
                if !valid.contains(&kind) {
                    valid.push(kind);
                }
            }
            valid.into()
        }
        _ => Value::Null,
    }
}

fn is_valid(keyword: &str, value: &Value) -> bool {
    let is_list = |value: &Value| value.as_array().is_some_and(|items| !items.is_empty());
    match keyword {
        "type" => value.is_string() || is_list(value),
        "required" => value
            .as_array()
            .is_some_and(|names| names.iter().all(Value::is_string)),
        "enum" | "allOf" | "anyOf" | "oneOf" | "prefixItems" => is_list(value),
        "examples" => value.is_array(),
        "minimum" | "maximum" | "exclusiveMinimum" | "exclusiveMaximum" => value.is_number(),
        "multipleOf" => value.as_f64().is_some_and(|step| step > 0.0),
        "minLength" | "maxLength" | "minItems" | "maxItems" | "minProperties" | "maxProperties"
        | "minContains" | "maxContains" => value.is_u64(),
        "uniqueItems" | "readOnly" | "writeOnly" | "deprecated" => value.is_boolean(),
        "title" | "description" | "format" | "pattern" | "contentEncoding" | "contentMediaType" | "$ref" => {
            value.is_string()
        }
        "properties" | "patternProperties" | "dependentSchemas" | "dependentRequired" => value.is_object(),
        "items"
        | "additionalProperties"
        | "not"
        | "if"
        | "then"
        | "else"
        | "contains"
        | "propertyNames"
        | "unevaluatedItems"
        | "unevaluatedProperties" => value.is_object() || value.is_boolean(),
        _ => true,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cleaned(mut schema: Value) -> Value {
        if let Value::Object(schema) = &mut schema {
            lift(schema);
            drop_invalid(schema);
        }
        schema
    }

    #[test]
    fn schemas_become_valid() {
        for (given, valid) in [
            (
                json!({"type": "String", "required": true}),
                json!({"type": "string"}),
            ),
            (json!({"type": "any", "enum": []}), json!({})),
            (
                json!({"type": "file"}),
                json!({"type": "string", "format": "binary"}),
            ),
            (
                json!({"type": ["string", "null"], "nullable": true}),
                json!({"type": ["string", "null"]}),
            ),
            (
                json!({"type": "int", "minimum": "0", "maxLength": -1}),
                json!({"type": "integer"}),
            ),
            (
                json!({"items": [{"type": "string"}], "description": null}),
                json!({}),
            ),
            (
                json!({"type": "string", "x-nullable": true}),
                json!({"type": ["string", "null"]}),
            ),
        ] {
            let cleaned = cleaned(given.clone());
            assert_eq!(cleaned, valid, "{given}");
            assert!(jsonschema::validator_for(&cleaned).is_ok());
        }
    }
}
