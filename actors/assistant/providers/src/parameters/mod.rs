//! JSON Schemas of functions in the form that every endpoint accepts, and the arguments that come back. Pure.
//!
//! An endpoint refuses the whole request when it does not accept one schema, and each accepts other keywords:
//!
//! - OpenAI and Azure want an object with `properties` and no combination at the top, `items` for every array, patterns that
//!   Python compiles, and valid JSON Schema 2020-12.
//! - Anthropic accepts names of arguments like `^[a-zA-Z0-9_.-]{1,64}$`.
//! - Gemini knows no `$ref`, `const`, `allOf`, `oneOf`, lists of types, exclusive bounds or objects without properties; enums are
//!   texts, and `anyOf` stands alone.
//! - llama.cpp and what builds on it make a grammar of each schema, for which every value needs a type.
//!
//! Where a tool's own schema does not work, it is rewritten with `type`, `description`, `properties`, `required`, `items`, `enum` and
//! `anyOf` alone. Restrictions become words of the description. Arguments are validated against the tool's own schema afterwards.
//!
//! # Layout
//! - here: the rewriting; `reading`: what a schema says; `names`: names that are accepted; `hints`: restrictions in words
//! - `templates`: what self-hosted models need in addition
//! - `arguments`: the arguments of a call as the tool's own schema has them

mod arguments;
mod hints;
mod names;
mod reading;
mod templates;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

pub(super) use arguments::restored;
pub(crate) use names::accepted_name;
pub(super) use templates::adapt_to_templates;

use reading::{Alternative, SchemaMembers, SchemaReader, SchemaType, merge, merge_alternatives};

/// Deepest nesting that is described; deeper objects and lists accept everything.
const DEPTH_MAX: usize = 8;
/// Most schemas that are described for one function.
const SCHEMAS_MAX: usize = 400;
/// Most alternatives that are described for one value.
const ALTERNATIVES_MAX: usize = 64;

/// How objects with any properties are described.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum FreeObjects {
    /// By `additionalProperties`.
    #[default]
    Described,
    /// As text with JSON: the endpoint accepts no objects without properties. A function without arguments then has no
    /// parameters either.
    AsText,
}

/// Whether a schema has the top level that OpenAI and Anthropic require.
pub(super) fn is_plain_object(schema: &Value) -> bool {
    let refused = ["oneOf", "anyOf", "allOf", "enum", "not", "$ref"];
    schema["type"] == "object"
        && schema["properties"].is_object()
        && refused.iter().all(|keyword| schema.get(*keyword).is_none())
}

/// The parameters of a function whose arguments follow this schema.
pub(super) fn accepted_everywhere(schema: &Value, free_objects: FreeObjects) -> Option<Value> {
    let mut writer = SchemaWriter {
        reader: SchemaReader { root: schema },
        free_objects,
        followed: Vec::new(),
        schemas_left: SCHEMAS_MAX,
    };
    let members = whole(writer.reader);
    let is_object = matches!(SchemaType::of(&members), None | Some(SchemaType::Object));
    let properties = if is_object {
        writer.properties(&members, 0)
    } else {
        None
    };
    match (properties, free_objects) {
        (Some((properties, required)), _) => Some(object(properties, &required)),
        (None, FreeObjects::Described) if accepts_further(&members) => Some(free_object()),
        (None, FreeObjects::Described) => Some(json!({ "type": "object", "properties": {} })),
        (None, FreeObjects::AsText) => None,
    }
}

/// The members of a tool's whole schema, which describes one object.
fn whole(reader: SchemaReader<'_>) -> SchemaMembers {
    let mut members = reader.members(reader.root, &mut Vec::new());
    let alternatives = reader.take_alternatives(&mut members);
    let alternatives = alternatives.into_iter().map(|alternative| alternative.members);
    merge_alternatives(&mut members, alternatives.collect());
    members
}

fn accepts_further(members: &SchemaMembers) -> bool {
    let further = members.get("additionalProperties");
    further.is_some_and(|further| *further == true || further.is_object())
}

fn object(properties: SchemaMembers, required: &[String]) -> Value {
    let mut object = json!({ "type": "object", "properties": properties });
    if !required.is_empty() {
        object["required"] = json!(required);
    }
    object
}

fn free_object() -> Value {
    json!({ "type": "object", "properties": {}, "additionalProperties": true })
}

struct SchemaWriter<'a> {
    reader: SchemaReader<'a>,
    free_objects: FreeObjects,
    /// The references that lead to the schema in hand: one that leads back to itself is followed once.
    followed: Vec<String>,
    schemas_left: usize,
}

impl SchemaWriter<'_> {
    /// The properties of an object and the names of the required ones; nothing if it names none.
    fn properties(&mut self, members: &SchemaMembers, depth: usize) -> Option<(SchemaMembers, Vec<String>)> {
        let properties = members.get("properties")?.as_object()?;
        let listed = members.get("required").and_then(Value::as_array);
        let is_required = |name: &str, property: &Value| {
            // In draft 3 each property said itself whether it is required.
            let says_so = property.get("required") == Some(&Value::Bool(true));
            says_so || listed.is_some_and(|names| names.iter().any(|other| other == name))
        };
        let mut written = SchemaMembers::new();
        let mut required = Vec::new();
        for (accepted, own) in names::of_properties(members) {
            let property = &properties[own];
            if *property == false {
                continue;
            }
            if is_required(own, property) {
                required.push(accepted.clone());
            }
            written.insert(accepted, self.schema(property, depth + 1));
        }
        (!written.is_empty()).then_some((written, required))
    }

    fn schema(&mut self, schema: &Value, depth: usize) -> Value {
        let mut followed = Vec::new();
        let members = self.reader.members(schema, &mut followed);
        self.followed_by(followed, |writer, is_repeated| {
            if is_repeated {
                writer.value(&without_parts(members), depth)
            } else {
                writer.one_of(members, depth)
            }
        })
    }

    /// Writes what these references lead to.
    fn followed_by(
        &mut self,
        references: Vec<String>,
        write: impl FnOnce(&mut Self, bool) -> Value,
    ) -> Value {
        let is_repeated = references
            .iter()
            .any(|reference| self.followed.contains(reference));
        let known = self.followed.len();
        self.followed.extend(references);
        let written = write(self, is_repeated);
        self.followed.truncate(known);
        written
    }

    /// A value that follows one of several schemas, or the only one.
    fn one_of(&mut self, mut members: SchemaMembers, depth: usize) -> Value {
        let mut alternatives = self.reader.take_alternatives(&mut members);
        if let Some(texts) = texts_of(&alternatives) {
            members.insert("type".to_owned(), json!("string"));
            members.insert("enum".to_owned(), json!(texts));
            alternatives.clear();
        }
        match alternatives.len() {
            0 => self.value(&members, depth),
            1 => {
                let only = alternatives.remove(0);
                merge(&mut members, only.members);
                self.alternative(members, only.followed, depth)
            }
            _ => self.any_of(members, alternatives, depth),
        }
    }

    /// A value that follows this schema, which may have alternatives of its own.
    fn alternative(&mut self, members: SchemaMembers, followed: Vec<String>, depth: usize) -> Value {
        self.followed_by(followed, |writer, is_repeated| {
            let has_alternatives = ["anyOf", "oneOf"]
                .iter()
                .any(|keyword| members.contains_key(*keyword));
            if is_repeated || depth >= DEPTH_MAX || writer.schemas_left == 0 {
                writer.value(&without_parts(members), depth)
            } else if has_alternatives || members.get("type").is_some_and(Value::is_array) {
                writer.one_of(members, depth + 1)
            } else {
                writer.value(&members, depth)
            }
        })
    }

    fn any_of(&mut self, members: SchemaMembers, alternatives: Vec<Alternative>, depth: usize) -> Value {
        let mut description = hints::description(&members, None);
        if alternatives.len() > ALTERNATIVES_MAX {
            description.push_str(" (The tool accepts further forms, which are not listed.)");
        }
        let mut shared = members;
        for keyword in ["description", "default"] {
            shared.remove(keyword);
        }
        let mut written: Vec<Value> = Vec::new();
        for mut alternative in alternatives.into_iter().take(ALTERNATIVES_MAX) {
            merge(&mut alternative.members, shared.clone());
            let mut one = self.alternative(alternative.members, alternative.followed, depth);
            let further = match one.get_mut("anyOf").map(Value::take) {
                Some(Value::Array(further)) => further,
                _ => vec![one],
            };
            for one in further {
                if !written.contains(&one) {
                    written.push(one);
                }
            }
        }
        written.truncate(ALTERNATIVES_MAX);
        described(written, &description)
    }

    /// A value of one type.
    fn value(&mut self, members: &SchemaMembers, depth: usize) -> Value {
        let kind = SchemaType::of(members);
        let mut description = hints::description(members, kind);
        let is_deep = depth >= DEPTH_MAX || self.schemas_left == 0;
        self.schemas_left = self.schemas_left.saturating_sub(1);
        let mut written = match kind {
            None => return described(self.anything(), &description),
            Some(SchemaType::Text) => {
                let texts = texts(members);
                if texts.is_empty() {
                    json!({ "type": "string" })
                } else {
                    json!({ "type": "string", "enum": texts })
                }
            }
            Some(SchemaType::Integer) => json!({ "type": "integer" }),
            Some(SchemaType::Number) => json!({ "type": "number" }),
            Some(SchemaType::Boolean) => json!({ "type": "boolean" }),
            Some(SchemaType::Array) => {
                json!({ "type": "array", "items": self.items(members, depth, is_deep) })
            }
            Some(SchemaType::Object) => {
                let properties = if is_deep {
                    None
                } else {
                    self.properties(members, depth)
                };
                match (properties, self.free_objects) {
                    (Some((properties, required)), _) => object(properties, &required),
                    (None, FreeObjects::Described) => free_object(),
                    (None, FreeObjects::AsText) => {
                        description = format!("{description} JSON object as text").trim().to_owned();
                        json!({ "type": "string" })
                    }
                }
            }
        };
        if !description.is_empty() {
            written["description"] = json!(description);
        }
        written
    }

    fn items(&mut self, members: &SchemaMembers, depth: usize, is_deep: bool) -> Value {
        // Before draft 2020-12 a list in `items` gave each position its own schema.
        let positions = members
            .get("prefixItems")
            .or_else(|| members.get("items"))
            .and_then(Value::as_array);
        match (positions, members.get("items")) {
            _ if is_deep => json!({ "type": "string" }),
            (Some(positions), _) if !positions.is_empty() => {
                self.schema(&json!({ "anyOf": positions }), depth + 1)
            }
            (_, Some(items @ Value::Object(_))) => self.schema(items, depth + 1),
            _ => described(self.anything(), ""),
        }
    }

    fn anything(&self) -> Vec<Value> {
        let mut all: Vec<Value> = ["string", "number", "boolean"]
            .map(|name| json!({ "type": name }))
            .into();
        if self.free_objects == FreeObjects::Described {
            all.push(free_object());
            all.push(json!({ "type": "array", "items": { "type": "string" } }));
        }
        all
    }
}

/// A schema without what is below it.
fn without_parts(mut members: SchemaMembers) -> SchemaMembers {
    for keyword in ["properties", "items", "prefixItems", "anyOf", "oneOf"] {
        members.remove(keyword);
    }
    members
}

/// Alternatives with a description, which some endpoints accept nowhere but in an alternative.
fn described(mut alternatives: Vec<Value>, description: &str) -> Value {
    if let Some(first) = alternatives.first_mut()
        && !description.is_empty()
    {
        first["description"] = match first.get("description").and_then(Value::as_str) {
            Some(own) => json!(format!("{description}: {own}")),
            None => json!(description),
        };
    }
    match alternatives.len() {
        1 => alternatives.remove(0),
        _ => json!({ "anyOf": alternatives }),
    }
}

/// The texts that a schema lists.
fn texts(members: &SchemaMembers) -> Vec<String> {
    let listed = members.get("enum").and_then(Value::as_array);
    let only = members.get("const").and_then(Value::as_str);
    let listed = listed.into_iter().flatten().filter_map(Value::as_str);
    let mut texts: Vec<String> = Vec::new();
    for text in listed.chain(only).filter(|text| !text.is_empty()) {
        if !texts.iter().any(|known| known == text) {
            texts.push(text.to_owned());
        }
    }
    texts
}

/// The texts of all alternatives, if each of them lists some.
fn texts_of(alternatives: &[Alternative]) -> Option<Vec<String>> {
    let all: Vec<Vec<String>> = alternatives.iter().map(|one| texts(&one.members)).collect();
    let are_listed = !all.is_empty() && all.iter().all(|texts| !texts.is_empty());
    are_listed.then(|| all.concat())
}

#[cfg(test)]
pub(crate) mod tests;
