//! JSON and YAML as a bounded value: aliases let some kilobytes of YAML stand for gigabytes. Pure.

use std::fmt;

use serde::de::{DeserializeSeed, Deserializer, Error, MapAccess, SeqAccess, Visitor};
use serde_json::{Map, Number, Value};

/// Values of a document, with each alias expanded.
const VALUES_MAX: usize = 1_000_000;
/// Bytes of its texts, with each alias expanded.
const TEXT_BYTES_MAX: usize = 32 * 1024 * 1024;
/// The YAML key that merges other mappings into this one.
const MERGE: &str = "<<";

/// What may still be read.
struct ParseBounds {
    values: usize,
    text_bytes: usize,
}

impl ParseBounds {
    const MOST: Self = Self {
        values: VALUES_MAX,
        text_bytes: TEXT_BYTES_MAX,
    };

    fn text<E: Error>(&mut self, text: &str) -> Result<(), E> {
        let left = self.text_bytes.checked_sub(text.len());
        self.text_bytes = left.ok_or_else(|| {
            E::custom(format_args!(
                "the document has more than {TEXT_BYTES_MAX} bytes of text (including expanded YAML aliases)"
            ))
        })?;
        Ok(())
    }
}

/// Parses JSON or YAML. Flow mappings of YAML look like JSON.
///
/// # Errors
/// The parser's message.
pub(super) fn parse(text: &str) -> Result<Value, String> {
    if !text.trim_start().starts_with(['{', '[']) {
        return value_of_yaml(text);
    }
    let mut reader = serde_json::Deserializer::from_str(text);
    let mut bounds = ParseBounds::MOST;
    let read = BoundedSeed(&mut bounds).deserialize(&mut reader);
    let read = read.and_then(|value| reader.end().map(|()| value));
    read.or_else(|error| value_of_yaml(text).map_err(|_| error.to_string()))
}

/// Parses YAML.
///
/// # Errors
/// The parser's message.
pub fn value_of_yaml(text: &str) -> Result<Value, String> {
    let reader = yaml_serde::Deserializer::from_str(text);
    let mut bounds = ParseBounds::MOST;
    let read = BoundedSeed(&mut bounds).deserialize(reader);
    read.map_err(|error| error.to_string())
}

struct BoundedSeed<'b>(&'b mut ParseBounds);

impl<'de> DeserializeSeed<'de> for BoundedSeed<'_> {
    type Value = Value;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Value, D::Error> {
        let left = self.0.values.checked_sub(1);
        self.0.values = left.ok_or_else(|| {
            D::Error::custom(format_args!(
                "the document has more than {VALUES_MAX} values (including expanded YAML aliases)"
            ))
        })?;
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for BoundedSeed<'_> {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON value")
    }

    fn visit_bool<E: Error>(self, value: bool) -> Result<Value, E> {
        Ok(Value::Bool(value))
    }

    fn visit_i64<E: Error>(self, value: i64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_u64<E: Error>(self, value: u64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_i128<E: Error>(self, value: i128) -> Result<Value, E> {
        self.visit_f64(value as f64)
    }

    fn visit_u128<E: Error>(self, value: u128) -> Result<Value, E> {
        self.visit_f64(value as f64)
    }

    fn visit_f64<E: Error>(self, value: f64) -> Result<Value, E> {
        Ok(Number::from_f64(value).map_or(Value::Null, Value::Number))
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<Value, E> {
        self.0.text(text)?;
        Ok(Value::String(text.to_owned()))
    }

    fn visit_unit<E: Error>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_none<E: Error>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_some<D: Deserializer<'de>>(self, deserializer: D) -> Result<Value, D::Error> {
        deserializer.deserialize_any(self)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Value, A::Error> {
        let mut list = Vec::new();
        while let Some(item) = items.next_element_seed(BoundedSeed(self.0))? {
            list.push(item);
        }
        Ok(Value::Array(list))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut members: A) -> Result<Value, A::Error> {
        let mut map = Map::new();
        while let Some(name) = members.next_key::<String>()? {
            self.0.text(&name)?;
            map.insert(name, members.next_value_seed(BoundedSeed(self.0))?);
        }
        if let Some(merged) = map.get(MERGE).map(mappings).filter(|merged| !merged.is_empty()) {
            map.remove(MERGE);
            for (name, value) in merged.into_iter().flatten() {
                map.entry(name).or_insert(value);
            }
        }
        Ok(Value::Object(map))
    }
}

/// The mappings that a merge key names: one, or a list of them.
fn mappings(merged: &Value) -> Vec<Map<String, Value>> {
    match merged {
        Value::Object(map) => vec![map.clone()],
        Value::Array(list) => list.iter().flat_map(mappings).collect(),
        _ => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use serde_json::json;

    #[test]
    fn json_and_yaml_give_the_same_value() {
        let value = json!({"a": [1, 2.5, null, true], "b": {"404": "x"}});
        for text in [
            r#"{"a": [1, 2.5, null, true], "b": {"404": "x"}}"#,
            r#"{"a": [1, 2.5, null, true,], "b": {"404": "x",},}"#,
            "a: [1, 2.5, ~, true]\nb: {404: x}",
            "---\na: [1, 2.5, null, true]\nb:\n  404: x\n",
        ] {
            assert_eq!(parse(text).unwrap(), value, "{text}");
        }
        assert!(parse("{\"a\": ").unwrap_err().contains("line 1 column"));
    }

    #[test]
    fn yaml_merge_keys_are_applied() {
        let text = "x: &x {a: 1, b: 2}\ny: {<<: *x, b: 3}\nz: {<<: [*x, {c: 4}]}";
        let value = parse(text).unwrap();
        assert_eq!(value["y"], json!({"a": 1, "b": 3}));
        assert_eq!(value["z"], json!({"a": 1, "b": 2, "c": 4}));
    }

    #[test]
    fn large_numbers_become_floating_point_numbers() {
        assert!(parse("a: 18446744073709551616").unwrap()["a"].is_number());
    }
}
