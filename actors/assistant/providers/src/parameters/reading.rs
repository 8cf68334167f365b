//! What a JSON Schema says, whichever draft it follows: references resolved, `allOf` merged, alternatives listed. Pure.

use serde_json::{Map, Value, json};

/// Most references and `allOf` that are followed from one schema.
const HOPS_MAX: usize = 16;

/// The members of a schema.
pub(super) type SchemaMembers = Map<String, Value>;

/// The type of a value. `null` is none: arguments without a value are left out.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum SchemaType {
    Text,
    Integer,
    Number,
    Boolean,
    Array,
    Object,
}

impl SchemaType {
    /// The type of this name, also as other languages and older generators write it.
    fn named(name: &str) -> Option<Self> {
        Some(match name.to_ascii_lowercase().as_str() {
            "string" | "str" | "text" => Self::Text,
            "integer" | "int" | "int32" | "int64" | "long" => Self::Integer,
            "number" | "float" | "double" | "decimal" => Self::Number,
            "boolean" | "bool" => Self::Boolean,
            "array" | "list" => Self::Array,
            "object" | "dict" | "map" => Self::Object,
            _ => return None,
        })
    }

    /// The type of a value; none for `null`.
    pub fn of_value(value: &Value) -> Option<Self> {
        Some(match value {
            Value::Null => return None,
            Value::Bool(_) => Self::Boolean,
            Value::Number(number) if number.is_f64() => Self::Number,
            Value::Number(_) => Self::Integer,
            Value::String(_) => Self::Text,
            Value::Array(_) => Self::Array,
            Value::Object(_) => Self::Object,
        })
    }

    /// The type that a schema without alternatives asks for, by its name or by its other keywords.
    pub fn of(members: &SchemaMembers) -> Option<Self> {
        if let Some(name) = members.get("type").and_then(Value::as_str) {
            return Self::named(name);
        }
        let has = |keywords: &[&str]| keywords.iter().any(|keyword| members.contains_key(*keyword));
        let first = members.get("const").or_else(|| {
            members
                .get("enum")?
                .as_array()?
                .iter()
                .find(|value| !value.is_null())
        });
        if let Some(first) = first {
            Self::of_value(first)
        } else if has(&["properties", "additionalProperties", "patternProperties"]) {
            Some(Self::Object)
        } else if has(&["items", "prefixItems", "minItems", "maxItems"]) {
            Some(Self::Array)
        } else if has(&["format", "pattern", "minLength", "maxLength"]) {
            Some(Self::Text)
        } else if has(&["minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum"]) {
            Some(Self::Number)
        } else {
            members.get("default").and_then(Self::of_value)
        }
    }
}

/// One of several schemas, of which one has to hold.
#[derive(Debug, Clone)]
pub(super) struct Alternative {
    pub members: SchemaMembers,
    /// The references that lead there.
    pub followed: Vec<String>,
}

/// Reads the parts of one schema document.
#[derive(Debug, Clone, Copy)]
pub(super) struct SchemaReader<'a> {
    pub root: &'a Value,
}

impl SchemaReader<'_> {
    /// The members of a schema, with those of the schemas that hold as well. Empty if the schema accepts everything.
    /// `followed` gets the references that lead there.
    pub fn members(&self, schema: &Value, followed: &mut Vec<String>) -> SchemaMembers {
        let mut hops = HOPS_MAX;
        self.members_within(schema, followed, &mut hops)
    }

    fn members_within(&self, schema: &Value, followed: &mut Vec<String>, hops: &mut usize) -> SchemaMembers {
        let mut members = schema.as_object().cloned().unwrap_or_default();
        let reference = members.remove("$ref");
        let parts = members.remove("allOf");
        let target = reference.as_ref().and_then(Value::as_str).and_then(|reference| {
            let target = self.root.pointer(reference.strip_prefix('#')?)?;
            followed.push(reference.to_owned());
            Some(target)
        });
        let parts = parts.as_ref().and_then(Value::as_array).into_iter().flatten();
        for part in target.into_iter().chain(parts) {
            if *hops == 0 {
                break;
            }
            *hops -= 1;
            let further = self.members_within(part, followed, hops);
            merge(&mut members, further);
        }
        members
    }

    /// Takes the alternatives out of a schema, of which one has to hold. `null` is none of them, and neither is what only
    /// restricts a type that is known already.
    pub fn take_alternatives(&self, members: &mut SchemaMembers) -> Vec<Alternative> {
        const OWN_TYPE: [&str; 6] = ["type", "properties", "enum", "const", "anyOf", "oneOf"];
        let has_type = members.contains_key("type") || members.contains_key("properties");
        let mut alternatives: Vec<Alternative> = Vec::new();
        for keyword in ["anyOf", "oneOf"] {
            let Some(Value::Array(branches)) = members.remove(keyword) else {
                continue;
            };
            if !alternatives.is_empty() {
                continue;
            }
            for branch in &branches {
                let mut followed = Vec::new();
                let members = self.members(branch, &mut followed);
                let says_more = OWN_TYPE.iter().any(|keyword| members.contains_key(*keyword));
                if !is_null(&members) && (says_more || !has_type) {
                    alternatives.push(Alternative { members, followed });
                }
            }
        }
        let Some(Value::Array(names)) = members.get("type") else {
            return alternatives;
        };
        let mut names: Vec<Value> = names.iter().filter(|name| *name != "null").cloned().collect();
        names.dedup();
        members.remove("type");
        if names.len() == 1 {
            members.insert("type".to_owned(), names.remove(0));
        } else if alternatives.is_empty() && !members.contains_key("enum") {
            let of_type = |name| Alternative {
                members: SchemaMembers::from_iter([("type".to_owned(), name)]),
                followed: Vec::new(),
            };
            alternatives.extend(names.into_iter().map(of_type));
        }
        alternatives
    }

    /// Whether a schema accepts `null`.
    pub fn accepts_null(&self, schema: &Value) -> bool {
        let members = self.members(schema, &mut Vec::new());
        let is_listed = |keyword: &str, value: &Value| {
            let values = members.get(keyword).and_then(Value::as_array);
            values.is_some_and(|values| values.contains(value))
        };
        let mut branches = ["anyOf", "oneOf"]
            .iter()
            .filter_map(|keyword| members.get(*keyword)?.as_array());
        let has_null = branches.any(|branches| {
            let mut branches = branches
                .iter()
                .map(|branch| self.members(branch, &mut Vec::new()));
            branches.any(|branch| is_null(&branch))
        });
        let is_open = !["type", "enum", "const", "anyOf", "oneOf"]
            .iter()
            .any(|keyword| members.contains_key(*keyword));
        has_null
            || is_open
            || is_null(&members)
            || is_listed("type", &json!("null"))
            || is_listed("enum", &Value::Null)
    }
}

fn is_null(members: &SchemaMembers) -> bool {
    members.get("type").is_some_and(|name| name == "null") || members.get("const").is_some_and(Value::is_null)
}

/// Adds the members of a schema that holds as well. What the first says takes precedence.
pub(super) fn merge(members: &mut SchemaMembers, further: SchemaMembers) {
    for (keyword, value) in further {
        match (members.get_mut(&keyword), value) {
            (Some(Value::Object(known)), Value::Object(value)) if keyword == "properties" => {
                for (name, property) in value {
                    known.entry(name).or_insert(property);
                }
            }
            (Some(Value::Array(known)), Value::Array(value)) if keyword == "required" => {
                let new: Vec<Value> = value.into_iter().filter(|name| !known.contains(name)).collect();
                known.extend(new);
            }
            (Some(_), _) => {}
            (None, value) => drop(members.insert(keyword, value)),
        }
    }
}

/// Adds the properties of all alternatives for an object. Only what each of them requires is required.
pub(super) fn merge_alternatives(members: &mut SchemaMembers, alternatives: Vec<SchemaMembers>) {
    if alternatives.is_empty() {
        return;
    }
    let names_of = |alternative: &SchemaMembers| {
        let names = alternative.get("required").and_then(Value::as_array);
        names.cloned().unwrap_or_default()
    };
    let mut required = alternatives.first().map(names_of).unwrap_or_default();
    required.retain(|name| {
        alternatives
            .iter()
            .all(|alternative| names_of(alternative).contains(name))
    });
    for mut alternative in alternatives {
        alternative.remove("required");
        alternative.remove("description");
        merge(members, alternative);
    }
    merge(
        members,
        SchemaMembers::from_iter([("required".to_owned(), Value::Array(required))]),
    );
}
