//! The body of an operation, and the arguments that make it. Pure.
//!
//! Each member of an object is an argument, because callers do not know what "the body" is. The whole body is also accepted
//! as one argument.
//!
//! A member with the name of a parameter gets the suffix `_body`. Files are given as Base64, or as a data URL with a
//! name. A PATCH with several media types has the argument `content_type`; without it, a list is sent as JSON Patch.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};
use troupe_protocol::media_type::essence;

use super::document::Document;
use super::names::free_argument;
use super::schema::{Schemas, is_bytes};
use super::style::{ParameterLocation, ParameterStyle};
use super::tool::{Arguments, describe, is_text};

/// Fields of a form.
const FIELDS_MAX: usize = 500;
const JSON_PATCH: &str = "application/json-patch+json";
const FILE_HINT: &str =
    "Base64, or a data URL, whose name parameter is the file name (data:image/png;name=a.png;base64,…)";

/// The body of an operation.
#[derive(Debug)]
pub(super) struct OperationBody {
    /// The argument that is the whole body.
    pub argument: String,
    media_type: String,
    /// The argument that chooses the kind of a patch, and the media types that it takes.
    patch_types: Option<(String, Vec<String>)>,
    /// In a patch, null removes a value; elsewhere it may mean "not given".
    is_patch: bool,
    pub format: BodyFormat,
    pub required: bool,
    /// Arguments that are members of the body. Without any, the body is one argument.
    pub members: Vec<BodyMember>,
    /// Whether further arguments are members too.
    pub takes_others: bool,
    /// How the fields of a form are written; others in the default way.
    pub fields: BTreeMap<String, FormField>,
}

/// How a body is written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum BodyFormat {
    Json,
    /// `application/x-www-form-urlencoded`
    Form,
    /// `multipart/form-data`
    Multipart,
    /// Given as Base64.
    Bytes,
    Text,
}

/// An argument that is a member of the body.
#[derive(Debug)]
pub(super) struct BodyMember {
    pub argument: String,
    pub name: String,
    pub required: bool,
    /// The value of a required member that is not given.
    pub default: Option<Value>,
    pub admits_null: bool,
}

/// How a field of a form is written.
#[derive(Debug, Default)]
pub(super) struct FormField {
    pub is_bytes: bool,
    pub style: Option<ParameterStyle>,
    pub media_type: Option<String>,
}

impl OperationBody {
    /// Reads an operation's `requestBody` and adds its arguments.
    ///
    /// # Errors
    /// What cannot be used.
    pub fn read<'a>(
        document: &'a Document,
        body: &'a Value,
        is_patch: bool,
        schemas: &mut Schemas<'a>,
        arguments: &mut Arguments,
    ) -> Result<Option<Self>, String> {
        let Some(resolved) = document.resolved(body) else {
            let reference = body["$ref"].as_str().unwrap_or_default();
            return Err(format!(
                "the reference {reference} of the request body cannot be resolved"
            ));
        };
        let content = resolved["content"].as_object().and_then(preferred);
        let Some((media_type, content)) = content else {
            return Ok(None);
        };
        let content = document.resolved(content).unwrap_or(&Value::Null);
        let schema = &content["schema"];
        let format = format_of(document, media_type, schema);
        let fields = if matches!(format, BodyFormat::Form | BodyFormat::Multipart) {
            fields_of(document, content)
        } else {
            BTreeMap::new()
        };
        let mut inlined = schemas.inlined(schema);
        let mut body = Self {
            argument: free_argument("body", "request", &arguments.properties),
            media_type: sent_media_type(media_type, format),
            patch_types: None,
            is_patch,
            format,
            required: resolved["required"] == Value::Bool(true),
            members: Vec::new(),
            takes_others: false,
            fields,
        };
        let is_spread = !matches!(format, BodyFormat::Bytes | BodyFormat::Text);
        if let Some(mut object) = is_spread.then(|| ObjectSchema::of(&inlined)).flatten() {
            if schemas.bytes_left() == 0 {
                // A shortened schema lacks members.
                object.others = Some(Value::Bool(true));
            }
            body.spread(object, arguments);
            body.offer_patch_types(&resolved["content"], arguments);
            return Ok(Some(body));
        }
        match format {
            BodyFormat::Bytes => inlined = json!({ "type": "string", "contentEncoding": "base64" }),
            BodyFormat::Text if inlined["type"] != "string" => {
                inlined = json!({ "type": "string", "description": format!("The body as {media_type}") });
            }
            _ => {}
        }
        describe(&mut inlined, resolved["description"].as_str());
        let argument = body.argument.clone();
        let default = arguments.add(&argument, inlined, body.required);
        if default.is_some() {
            arguments.required.push(argument);
        }
        body.offer_patch_types(&resolved["content"], arguments);
        Ok(Some(body))
    }

    /// Adds the argument for the media type of a patch that has several, each of which gives the body another meaning.
    fn offer_patch_types(&mut self, content: &Value, arguments: &mut Arguments) {
        // JSON is also YAML.
        let is_json = |name: &&String| {
            !name.contains('*') && ["json", "yaml"].iter().any(|end| essence(name).ends_with(end))
        };
        let types: Vec<String> = content
            .as_object()
            .into_iter()
            .flat_map(Map::keys)
            .filter(is_json)
            .cloned()
            .collect();
        if !self.is_patch || self.format != BodyFormat::Json || types.len() < 2 {
            return;
        }
        let mut description = format!("Media type of the body. Default: {}", self.media_type);
        if types.iter().any(|name| essence(name) == JSON_PATCH) {
            description.push_str(&format!("; for a list {JSON_PATCH}"));
            let list = json!({ "type": "array", "items": { "type": "object" }, "description": "Operations of a JSON Patch" });
            let schema = arguments.properties.entry(&self.argument).or_insert(list.clone());
            if !admits(schema, "array") && self.members.is_empty() {
                *schema = json!({ "anyOf": [schema, list] });
            }
        }
        let argument = free_argument("content_type", "request", &arguments.properties);
        arguments.add(
            &argument,
            json!({ "type": "string", "enum": types, "description": description }),
            false,
        );
        self.patch_types = Some((argument, types));
    }

    /// The media type for this value. `Err` describes the invalid argument.
    pub fn media_type(&self, arguments: &Map<String, Value>, value: &Value) -> Result<&str, String> {
        let Some((argument, types)) = &self.patch_types else {
            return Ok(&self.media_type);
        };
        let Some(chosen) = arguments.get(argument).filter(|chosen| !chosen.is_null()) else {
            let of_list = types
                .iter()
                .find(|name| value.is_array() && essence(name) == JSON_PATCH);
            return Ok(of_list.unwrap_or(&self.media_type));
        };
        let found = types.iter().find(|name| chosen == *name).map(String::as_str);
        found.ok_or_else(|| format!("the argument `{argument}` must be one of {}", types.join(", ")))
    }

    pub fn chooses_media_type(&self, argument: &str) -> bool {
        self.patch_types
            .as_ref()
            .is_some_and(|(name, _)| name == argument)
    }

    /// Makes the members of the body arguments.
    fn spread(&mut self, object: ObjectSchema, arguments: &mut Arguments) {
        for (name, mut schema) in object.properties {
            let is_file = self.fields.get(&name).is_some_and(|field| field.is_bytes);
            if is_file {
                let said = schema["description"].as_str().map(|said| format!("{said}\n"));
                let description = format!("{}{FILE_HINT}", said.unwrap_or_default());
                describe(&mut schema, Some(&description));
            }
            let mut argument = free_argument(&name, "body", &arguments.properties);
            // An object under this name is the whole body.
            if argument == self.argument && admits(&schema, "object") {
                argument = free_argument(&format!("{argument}_member"), "body", &arguments.properties);
            }
            let required = object.required.contains(&name);
            let admits_null = admits(&schema, "null");
            let default = arguments.add(&argument, schema, required);
            self.members.push(BodyMember {
                argument,
                name,
                required,
                default,
                admits_null,
            });
        }
        self.takes_others = object.others.is_some();
        arguments.others = object.others;
    }

    /// Whether an argument is part of the body.
    pub fn takes(&self, argument: &str) -> bool {
        self.takes_others
            || self.argument == argument
            || self.members.iter().any(|member| member.argument == argument)
    }

    /// The body's value from a tool's arguments; nothing when none is given. `is_parameter` tells which arguments belong
    /// elsewhere.
    ///
    /// # Errors
    /// The argument that is missing, or that cannot be sent.
    pub fn value(
        &self,
        arguments: &Map<String, Value>,
        is_parameter: impl Fn(&str) -> bool,
    ) -> Result<Option<Value>, String> {
        let missing = |argument: &str| Err(format!("the argument `{argument}` is missing"));
        let whole = arguments.get(&self.argument).filter(|whole| !whole.is_null());
        let is_member = self.members.iter().any(|member| member.argument == self.argument);
        let whole = whole.filter(|whole| !is_member || whole.is_object());
        if self.members.is_empty() || whole.is_some_and(|whole| !whole.is_object()) {
            let is_given = |member: &&BodyMember| {
                arguments
                    .get(&member.argument)
                    .is_some_and(|given| !given.is_null())
            };
            if let Some(member) = self.members.iter().find(is_given) {
                return Err(format!(
                    "the argument `{}` cannot be combined with `{}`, which is the whole body",
                    member.argument, self.argument
                ));
            }
            return match whole {
                None if self.required => missing(&self.argument),
                whole => Ok(whole.cloned()),
            };
        }
        let mut value = whole.and_then(Value::as_object).cloned().unwrap_or_default();
        // RFC 7396 lets null remove any member.
        let is_merged = self.media_type(arguments, &Value::Null)?.contains("merge-patch");
        for member in &self.members {
            let given = arguments.get(&member.argument);
            let sends_null = self.format == BodyFormat::Json && (member.admits_null || is_merged);
            if self.is_patch && !sends_null && given.is_some_and(Value::is_null) {
                return Err(format!(
                    "the argument `{}` must not be null; to keep its value, leave the argument out",
                    member.argument
                ));
            }
            let given = given.filter(|given| member.admits_null || sends_null || !given.is_null());
            let given = if whole.is_none() || member.argument != self.argument {
                given
            } else {
                None
            };
            if let Some(given) = given {
                value.insert(member.name.clone(), given.clone());
            }
        }
        if self.takes_others {
            let others = arguments.iter().filter(|(name, _)| {
                **name != self.argument
                    && !is_parameter(name)
                    && !self.members.iter().any(|member| member.argument == **name)
            });
            value.extend(others.map(|(name, value)| (name.clone(), value.clone())));
        }
        if value.is_empty() && whole.is_none() && !self.required {
            return Ok(None);
        }
        // The service judges a body that is given whole.
        for member in self
            .members
            .iter()
            .filter(|member| member.required && whole.is_none())
        {
            if value.contains_key(&member.name) {
                continue;
            }
            let Some(default) = &member.default else {
                return missing(&member.argument);
            };
            value.insert(member.name.clone(), default.clone());
        }
        Ok(Some(Value::Object(value)))
    }
}

/// The members of an object that a schema describes.
#[derive(Debug, Default)]
struct ObjectSchema {
    properties: Map<String, Value>,
    required: Vec<String>,
    /// The schema of further members, where the schema invites them.
    others: Option<Value>,
}

impl ObjectSchema {
    /// Nothing when the schema admits other values, or objects whose members depend on each other.
    fn of(schema: &Value) -> Option<Self> {
        let object = Self::read(schema)?;
        (!object.properties.is_empty()).then_some(object)
    }

    fn read(schema: &Value) -> Option<Self> {
        let has_members = |schema: &Value| {
            ["properties", "allOf", "anyOf", "oneOf", "$ref"]
                .iter()
                .any(|keyword| schema.get(keyword).is_some())
        };
        let alternatives = ["anyOf", "oneOf"]
            .iter()
            .filter_map(|keyword| schema[*keyword].as_array());
        let is_object = schema.get("type").is_none() || admits(schema, "object");
        if !is_object || schema.get("$ref").is_some() || alternatives.flatten().any(has_members) {
            return None;
        }
        let mut object = Self {
            properties: schema["properties"].as_object().cloned().unwrap_or_default(),
            required: Vec::new(),
            others: schema
                .get("additionalProperties")
                .filter(|others| **others != Value::Bool(false))
                .cloned(),
        };
        let required = schema["required"].as_array().into_iter().flatten();
        object
            .required
            .extend(required.filter_map(|name| name.as_str().map(str::to_owned)));
        for part in schema["allOf"].as_array().into_iter().flatten() {
            let part = Self::read(part)?;
            for (name, schema) in part.properties {
                match object.properties.get_mut(&name) {
                    Some(known) if *known != schema => *known = json!({ "allOf": [known, schema] }),
                    Some(_) => {}
                    None => {
                        object.properties.insert(name, schema);
                    }
                }
            }
            object.required.extend(part.required);
            object.others = object.others.or(part.others);
        }
        Some(object)
    }
}

/// Whether a schema admits a value of this type.
pub(super) fn admits(schema: &Value, kind: &str) -> bool {
    let is_one = |list: &Value| {
        list.as_array()
            .is_some_and(|kinds| kinds.iter().any(|one| one == kind))
    };
    let alternatives = ["anyOf", "oneOf"]
        .iter()
        .find_map(|keyword| schema[*keyword].as_array());
    match (schema.get("type"), alternatives) {
        (Some(known), _) => known == kind || is_one(known),
        (None, Some(alternatives)) => alternatives.iter().any(|schema| admits(schema, kind)),
        (None, None) => {
            schema.get("enum").is_none()
                || (kind == "null"
                    && schema["enum"]
                        .as_array()
                        .is_some_and(|values| values.contains(&Value::Null)))
        }
    }
}

/// The media type that is easiest to give: JSON before forms before all others.
fn preferred(content: &Map<String, Value>) -> Option<(&str, &Value)> {
    let rank = |media_type: &str| match essence(media_type).as_str() {
        "application/json" => 0,
        "application/merge-patch+json" => 1,
        "application/json-patch+json" => 3,
        json if json.ends_with("+json") => 2,
        "application/x-www-form-urlencoded" => 4,
        "multipart/form-data" => 5,
        text if text.starts_with("text/") => 7,
        any if any.contains('*') => 6,
        _ => 8,
    };
    let named = content
        .iter()
        .map(|(media_type, content)| (media_type.as_str(), content));
    named.min_by_key(|(media_type, _)| rank(media_type))
}

fn format_of(document: &Document, media_type: &str, schema: &Value) -> BodyFormat {
    let resolved = document.resolved(schema).and_then(Value::as_object);
    let is_structured = resolved.is_some_and(|schema| {
        matches!(
            schema.get("type").and_then(Value::as_str),
            Some("object" | "array")
        ) || ["properties", "allOf", "anyOf", "oneOf"]
            .iter()
            .any(|keyword| schema.contains_key(*keyword))
    });
    let essence = essence(media_type);
    let is_opaque = essence == "application/octet-stream"
        || ["image/", "audio/", "video/"]
            .iter()
            .any(|kind| essence.starts_with(kind));
    match essence.as_str() {
        json if json == "application/json" || json.ends_with("+json") => BodyFormat::Json,
        "application/x-www-form-urlencoded" => BodyFormat::Form,
        "multipart/form-data" => BodyFormat::Multipart,
        _ if is_opaque || resolved.is_some_and(is_bytes) => BodyFormat::Bytes,
        range if range.contains('*') && is_structured => BodyFormat::Json,
        _ if is_text(&essence) || resolved.is_some_and(|schema| schema.contains_key("type")) => {
            BodyFormat::Text
        }
        _ => BodyFormat::Bytes,
    }
}

/// A range is no type that can be sent.
fn sent_media_type(media_type: &str, format: BodyFormat) -> String {
    match format {
        _ if !media_type.contains('*') => media_type,
        BodyFormat::Json => "application/json",
        BodyFormat::Text => "text/plain; charset=utf-8",
        _ => "application/octet-stream",
    }
    .to_owned()
}

/// The fields of a form that are not written in the default way.
fn fields_of(document: &Document, content: &Value) -> BTreeMap<String, FormField> {
    let mut fields: BTreeMap<String, FormField> = BTreeMap::new();
    let object = |schema| document.resolved(schema).and_then(Value::as_object);
    let stands_for_bytes = |schema| {
        let items = object(schema).and_then(|schema| schema.get("items"));
        object(schema).is_some_and(is_bytes) || items.and_then(object).is_some_and(is_bytes)
    };
    let properties = object(&content["schema"]).and_then(|schema| schema.get("properties")?.as_object());
    for (name, schema) in properties.into_iter().flatten().take(FIELDS_MAX) {
        if stands_for_bytes(schema) {
            fields.entry(name.clone()).or_default().is_bytes = true;
        }
    }
    let encoding = content["encoding"].as_object().into_iter().flatten();
    for (name, encoding) in encoding.take(FIELDS_MAX) {
        let field = fields.entry(name.clone()).or_default();
        let has_style = ["style", "explode", "allowReserved"]
            .iter()
            .any(|member| encoding.get(member).is_some());
        field.style = has_style.then(|| ParameterStyle::read(encoding, ParameterLocation::Query, None));
        let media_types = encoding["contentType"].as_str();
        let media_type = media_types
            .and_then(|media_types| media_types.split(',').next())
            .map(str::trim);
        field.media_type = media_type
            .filter(|media_type| !media_type.contains('*'))
            .map(str::to_owned);
    }
    fields
}
