//! The arguments of a call as the tool's own schema has them. Pure.
//!
//! Models see rewritten schemas, and many are careless about types: they send numbers as text, and `null` for what they have no
//! value for.

use serde_json::{Map, Value};

use super::reading::{SchemaMembers, SchemaReader, SchemaType, merge, merge_alternatives};
use super::{names, whole};
use crate::Arguments;

const DEPTH_MAX: usize = 32;

/// The arguments with the tool's own names and types, and without those that have no value.
pub(crate) fn restored(arguments: Arguments, schema: &Value) -> Arguments {
    let reader = SchemaReader { root: schema };
    object(arguments, &whole(reader), reader, 0)
}

fn object(given: Arguments, members: &SchemaMembers, reader: SchemaReader<'_>, depth: usize) -> Arguments {
    let Some(properties) = members.get("properties").and_then(Value::as_object) else {
        return given;
    };
    let required = members.get("required").and_then(Value::as_array);
    let is_required = |name: &str| required.is_some_and(|names| names.iter().any(|other| other == name));
    let names = names::of_properties(members);
    let mut restored = Map::with_capacity(given.len());
    for (name, given) in given {
        let own = if properties.contains_key(&name) {
            Some(name.as_str())
        } else {
            names
                .iter()
                .find(|(accepted, _)| *accepted == name)
                .map(|(_, own)| *own)
        };
        let Some(own) = own else {
            restored.insert(name, given);
            continue;
        };
        let schema = &properties[own];
        let given = value(given, schema, reader, depth);
        if !given.is_null() || is_required(own) || reader.accepts_null(schema) {
            restored.insert(own.to_owned(), given);
        }
    }
    restored
}

fn value(given: Value, schema: &Value, reader: SchemaReader<'_>, depth: usize) -> Value {
    let mut members = reader.members(schema, &mut Vec::new());
    let alternatives = reader.take_alternatives(&mut members);
    let mut alternatives: Vec<SchemaMembers> = alternatives.into_iter().map(|one| one.members).collect();
    if alternatives.is_empty() {
        alternatives.push(members);
    } else {
        for alternative in &mut alternatives {
            merge(alternative, members.clone());
        }
    }
    let Some(kinds) = alternatives
        .iter()
        .map(SchemaType::of)
        .collect::<Option<Vec<SchemaType>>>()
    else {
        return given;
    };
    let given = match given {
        Value::String(text) if !kinds.contains(&SchemaType::Text) => read(text, &kinds),
        Value::Number(number)
            if kinds.contains(&SchemaType::Integer) && !kinds.contains(&SchemaType::Number) =>
        {
            let whole = number
                .as_f64()
                .filter(|value| value.fract() == 0.0 && value.abs() < 9e15);
            match whole {
                Some(whole) if number.is_f64() => Value::from(whole as i64),
                _ => Value::Number(number),
            }
        }
        given => given,
    };
    if depth >= DEPTH_MAX {
        return given;
    }
    let of_kind = |kind: SchemaType| {
        alternatives
            .iter()
            .filter(move |members| SchemaType::of(members) == Some(kind))
            .cloned()
    };
    match given {
        Value::Object(given) => {
            let mut members = SchemaMembers::new();
            merge_alternatives(&mut members, of_kind(SchemaType::Object).collect());
            Value::Object(object(given, &members, reader, depth + 1))
        }
        Value::Array(given) => {
            let items = of_kind(SchemaType::Array)
                .find_map(|members| members.get("items").filter(|items| items.is_object()).cloned());
            match items {
                Some(items) => given
                    .into_iter()
                    .map(|one| value(one, &items, reader, depth + 1))
                    .collect(),
                None => Value::Array(given),
            }
        }
        given => given,
    }
}

/// The value that a text stands for where no text is accepted; the text itself if it stands for none.
fn read(text: String, kinds: &[SchemaType]) -> Value {
    let trimmed = text.trim();
    if trimmed.is_empty() {
        return Value::Null;
    }
    let read = serde_json::from_str(trimmed).or_else(|_| serde_json::from_str(&trimmed.to_lowercase()));
    let fits = |value: &Value| match SchemaType::of_value(value) {
        Some(SchemaType::Integer) => {
            kinds.contains(&SchemaType::Integer) || kinds.contains(&SchemaType::Number)
        }
        Some(kind) => kinds.contains(&kind),
        None => true,
    };
    match read {
        Ok(value) if fits(&value) => value,
        _ => Value::String(text),
    }
}
