//! Schemas of a document as self-contained JSON Schema 2020-12: referenced schemas are inlined. Recursive schemas, and those
//! that would make the result too large, are kept once under `$defs`. Pure.

use std::collections::{BTreeSet, HashMap};

use serde_json::{Map, Value, json};

use super::document::Document;
use super::keywords::{drop_invalid, lift};

/// References within references that are inlined; deeper ones are kept under `$defs`.
const INLINED_DEPTH_MAX: usize = 6;
/// Schemas that one tool's schema is made of before further references are kept under `$defs`.
const INLINED_MAX: usize = 400;
/// Schemas that one tool's schema may be made of at all; further ones admit any value.
const SCHEMAS_MAX: usize = 5_000;
/// Approximate bytes of one tool's schema; the rest is left out. Many references to one text make many copies.
pub(crate) const SCHEMA_BYTES_MAX: usize = 256 * 1024;
/// Approximate bytes of a value beside its text.
const VALUE_BYTES: usize = 32;

/// Keywords whose value is a schema.
const SCHEMA: [&str; 10] = [
    "items",
    "additionalProperties",
    "not",
    "if",
    "then",
    "else",
    "contains",
    "propertyNames",
    "unevaluatedItems",
    "unevaluatedProperties",
];
/// Keywords whose value is a list of schemas.
const LIST: [&str; 4] = ["allOf", "anyOf", "oneOf", "prefixItems"];
/// Keywords whose value holds schemas by name.
const BY_NAME: [&str; 3] = ["properties", "patternProperties", "dependentSchemas"];
/// Keywords that mean nothing to clients. Nested identifiers would change what `#/$defs/…` refers to.
const DROPPED: [&str; 12] = [
    "discriminator",
    "xml",
    "externalDocs",
    "$comment",
    "$id",
    "$schema",
    "$anchor",
    "$dynamicAnchor",
    "$vocabulary",
    "$defs",
    "definitions",
    "id",
];
/// Keywords beside a reference that are kept.
const BESIDE_REFERENCE: [&str; 6] = [
    "title",
    "description",
    "default",
    "example",
    "examples",
    "nullable",
];

/// Keywords that can reject more values when the schema is incomplete.
const REFUSING_IN_PART: [&str; 7] = [
    "additionalProperties",
    "unevaluatedProperties",
    "unevaluatedItems",
    "not",
    "if",
    "anyOf",
    "oneOf",
];

/// The schemas of one tool.
pub(crate) struct Schemas<'a> {
    document: &'a Document,
    count: usize,
    /// Bytes that may still be copied.
    bytes_left: usize,
    /// What each reference that is kept is called under `$defs`.
    names: HashMap<&'a str, String>,
    /// Kept references whose schemas are still to be read.
    waiting: Vec<&'a str>,
    /// References to schemas that the document does not have.
    unresolved: BTreeSet<&'a str>,
}

impl<'a> Schemas<'a> {
    /// Of at most so many bytes, about.
    pub fn new(document: &'a Document, bytes_max: usize) -> Self {
        Self {
            document,
            count: 0,
            bytes_left: bytes_max,
            names: HashMap::new(),
            waiting: Vec::new(),
            unresolved: BTreeSet::new(),
        }
    }

    /// The schema with the schemas to which it refers.
    pub fn inlined(&mut self, schema: &'a Value) -> Value {
        self.at(schema, &mut Vec::new())
    }

    /// Bytes that were not needed; 0 when parts had to be left out.
    pub fn bytes_left(&self) -> usize {
        self.bytes_left
    }

    /// References to schemas that the document does not have.
    pub fn unresolved(&self) -> &BTreeSet<&'a str> {
        &self.unresolved
    }

    /// Whether so many more bytes may be copied. Once they may not, nothing may.
    fn takes(&mut self, bytes: usize) -> bool {
        self.bytes_left = self.bytes_left.saturating_sub(bytes + VALUE_BYTES);
        self.bytes_left > 0
    }

    /// A copy, if there is room for it.
    fn copied(&mut self, value: &Value) -> Option<Value> {
        self.has_room_for(value).then(|| value.clone())
    }

    fn has_room_for(&mut self, value: &Value) -> bool {
        match value {
            Value::String(text) => self.takes(text.len()),
            Value::Array(list) => self.takes(0) && list.iter().all(|item| self.has_room_for(item)),
            Value::Object(members) => {
                let mut members = members.iter();
                self.takes(0)
                    && members.all(|(name, value)| self.takes(name.len()) && self.has_room_for(value))
            }
            Value::Null | Value::Bool(_) | Value::Number(_) => self.takes(0),
        }
    }

    /// What the schemas so far refer to under `$defs`.
    pub fn definitions(&mut self) -> Map<String, Value> {
        let mut definitions = Map::new();
        while let Some(reference) = self.waiting.pop() {
            let schema = self.document.find(reference);
            let inlined = schema.map_or(json!({}), |schema| self.at(schema, &mut vec![reference]));
            definitions.insert(self.names[reference].clone(), inlined);
        }
        definitions
    }

    fn at(&mut self, schema: &'a Value, within: &mut Vec<&'a str>) -> Value {
        let Value::Object(members) = schema else {
            // `true` and `false` are schemas of 3.1.
            return if schema.is_boolean() {
                schema.clone()
            } else {
                json!({})
            };
        };
        self.count += 1;
        if self.count > SCHEMAS_MAX || !self.takes(0) {
            return json!({});
        }
        let Some(reference) = members.get("$ref").and_then(Value::as_str) else {
            return Value::Object(self.object(members, within));
        };
        let Some(target) = self.document.find(reference) else {
            self.unresolved.insert(reference);
            return json!({ "description": format!("described elsewhere: {reference}") });
        };
        let is_too_much = within.len() >= INLINED_DEPTH_MAX || self.count > INLINED_MAX;
        if is_too_much || within.contains(&reference) {
            return json!({ "$ref": format!("#/$defs/{}", self.kept(reference)) });
        }
        within.push(reference);
        let mut inlined = self.at(target, within);
        within.pop();
        if let Value::Object(inlined) = &mut inlined {
            for member in BESIDE_REFERENCE {
                if let Some(value) = members.get(member).and_then(|value| self.copied(value)) {
                    inlined.insert(member.to_owned(), value);
                }
            }
            lift(inlined);
            drop_invalid(inlined);
        }
        inlined
    }

    fn object(&mut self, members: &'a Map<String, Value>, within: &mut Vec<&'a str>) -> Map<String, Value> {
        let mut object = Map::with_capacity(members.len());
        for (keyword, value) in members {
            let keyword = keyword.as_str();
            if DROPPED.contains(&keyword) || (keyword.starts_with("x-") && keyword != "x-nullable") {
                continue;
            }
            if !self.takes(keyword.len()) {
                break;
            }
            let read = match value {
                Value::Object(_) if SCHEMA.contains(&keyword) => self.at(value, within),
                Value::Array(list) if LIST.contains(&keyword) => {
                    let mut read = Vec::new();
                    for schema in list {
                        if self.bytes_left == 0 {
                            break;
                        }
                        read.push(self.at(schema, within));
                    }
                    Value::Array(read)
                }
                Value::Object(named) if BY_NAME.contains(&keyword) => {
                    let mut read = Map::new();
                    for (name, schema) in named {
                        if is_read_only(self.document, schema) {
                            continue;
                        }
                        if !self.takes(name.len()) {
                            break;
                        }
                        read.insert(name.clone(), self.at(schema, within));
                    }
                    Value::Object(read)
                }
                value => match self.copied(value) {
                    Some(value) => value,
                    None => break,
                },
            };
            object.insert(keyword.to_owned(), read);
        }
        if self.bytes_left == 0 {
            // An incomplete schema must not reject values that the complete one accepts.
            object.retain(|keyword, _| !REFUSING_IN_PART.contains(&keyword.as_str()));
        }
        self.without_read_only(members, &mut object);
        lift(&mut object);
        drop_invalid(&mut object);
        describe_bytes(&mut object);
        object
    }

    /// A caller cannot be asked for read-only members.
    fn without_read_only(&self, members: &Map<String, Value>, object: &mut Map<String, Value>) {
        let Some(properties) = members.get("properties").and_then(Value::as_object) else {
            return;
        };
        let Some(Value::Array(required)) = object.get_mut("required") else {
            return;
        };
        required.retain(|name| {
            let property = name.as_str().and_then(|name| properties.get(name));
            !property.is_some_and(|schema| is_read_only(self.document, schema))
        });
        if required.is_empty() {
            object.remove("required");
        }
    }

    /// The name of the referenced schema under `$defs`.
    fn kept(&mut self, reference: &'a str) -> String {
        if let Some(name) = self.names.get(reference) {
            return name.clone();
        }
        let last = reference.rsplit('/').next().unwrap_or_default();
        let base: String = last
            .chars()
            .map(|c| if c.is_ascii_alphanumeric() { c } else { '_' })
            .take(60)
            .collect();
        let is_taken = |name: &String| self.names.values().any(|taken| taken == name);
        let numbered = (2..).map(|number| format!("{base}_{number}"));
        let name = std::iter::once(base.clone())
            .chain(numbered)
            .find(|name| !is_taken(name));
        let name = name.unwrap_or(base);
        self.names.insert(reference, name.clone());
        self.waiting.push(reference);
        name
    }
}

fn is_read_only(document: &Document, schema: &Value) -> bool {
    let says_so = |schema: &Value| schema["readOnly"] == Value::Bool(true);
    says_so(schema) || document.resolved(schema).is_some_and(says_so)
}

/// Bytes travel as base64 in a tool's arguments.
fn describe_bytes(schema: &mut Map<String, Value>) {
    if is_bytes(schema) {
        schema.remove("format");
        schema.insert("contentEncoding".to_owned(), json!("base64"));
    }
}

/// Whether the schema stands for raw bytes: `format: binary` (3.0), a media type without an encoding (3.1), `type: file` (2.0).
pub(super) fn is_bytes(schema: &Map<String, Value>) -> bool {
    let text = |keyword: &str| schema.get(keyword).and_then(Value::as_str);
    let is_of_media_type =
        text("contentMediaType").is_some_and(|kind| !kind.starts_with("text/") && !kind.contains("json"));
    text("format") == Some("binary")
        || text("type") == Some("file")
        || (is_of_media_type && !schema.contains_key("contentEncoding"))
}
