//! JSON with comments, edited in place.

use std::fmt;

use jsonc_parser::{
    ParseOptions,
    cst::{CstInputValue, CstObject, CstObjectProp, CstRootNode},
};
use serde_json::Value;

use super::document::ConfigDocument;

/// Comments and trailing commas are common in settings of editors. Anything else that is not JSON is an error.
const OPTIONS: ParseOptions = ParseOptions {
    allow_comments: true,
    allow_trailing_commas: true,
    allow_loose_object_property_names: false,
    allow_missing_commas: false,
    allow_single_quoted_strings: false,
    allow_hexadecimal_numbers: false,
    allow_unary_plus_numbers: false,
    allow_bare_decimal_point_numbers: false,
    allow_non_finite_numbers: false,
    allow_extended_string_escapes: false,
};

pub struct JsonDocument(CstRootNode);

impl JsonDocument {
    pub fn parse(text: &str) -> Result<Self, String> {
        let root = CstRootNode::parse(text, &OPTIONS);
        root.map(Self).map_err(|error| error.to_string())
    }
}

impl ConfigDocument for JsonDocument {
    fn get(&self, path: &[&str]) -> Result<Option<Value>, String> {
        let Some(mut found) = self.0.value() else {
            return Ok(None);
        };
        for (depth, name) in path.iter().enumerate() {
            let object = found.as_object().ok_or_else(|| no_object(&path[..depth]))?;
            match property(&object, name)?.and_then(|property| property.value()) {
                Some(value) => found = value,
                None => return Ok(None),
            }
        }
        Ok(found.to_serde_value())
    }

    fn set(&mut self, path: &[&str], value: &Value) -> Result<(), String> {
        let Some((last, parents)) = path.split_last() else {
            return Ok(());
        };
        let mut object = self.0.object_value_or_create().ok_or_else(|| no_object(&[]))?;
        for (depth, name) in parents.iter().enumerate() {
            property(&object, name)?;
            object = object
                .object_value_or_create(name)
                .ok_or_else(|| no_object(&path[..=depth]))?;
        }
        match property(&object, last)? {
            Some(property) => property.set_value(input(value)),
            None => {
                object.append(last, input(value));
            }
        }
        Ok(())
    }

    fn remove(&mut self, path: &[&str]) -> Result<(), String> {
        let Some((last, parents)) = path.split_last() else {
            return Ok(());
        };
        let mut object = self.0.object_value();
        for name in parents {
            object = object.and_then(|object| object.object_value(name));
        }
        if let Some(object) = object
            && let Some(property) = property(&object, last)?
        {
            property.remove();
        }
        Ok(())
    }
}

impl fmt::Display for JsonDocument {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.0)
    }
}

/// A property by name. Parsers differ in which of two properties with one name they use, so duplicates are refused.
fn property(object: &CstObject, name: &str) -> Result<Option<CstObjectProp>, String> {
    let mut found = object
        .properties()
        .into_iter()
        .filter(|property| property.decoded_name().as_deref() == Some(name));
    let first = found.next();
    match found.next() {
        Some(_) => Err(format!("{name:?} occurs twice in one object")),
        None => Ok(first),
    }
}

fn no_object(path: &[&str]) -> String {
    match path {
        [] => "the file must contain one JSON object".to_owned(),
        path => format!("{:?} must be an object", path.join(".")),
    }
}

fn input(value: &Value) -> CstInputValue {
    match value {
        Value::Null => CstInputValue::Null,
        Value::Bool(value) => CstInputValue::Bool(*value),
        Value::Number(value) => CstInputValue::Number(value.to_string()),
        Value::String(value) => CstInputValue::String(value.clone()),
        Value::Array(values) => CstInputValue::Array(values.iter().map(input).collect()),
        Value::Object(members) => CstInputValue::Object(
            members
                .iter()
                .map(|(name, value)| (name.clone(), input(value)))
                .collect(),
        ),
    }
}
