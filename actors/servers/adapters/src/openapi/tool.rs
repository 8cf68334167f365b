//! The operations of a document as tools. Pure.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use reqwest::Method;
use serde_json::value::to_raw_value;
use serde_json::{Map, Value, json};
use troupe_protocol::mcp::ToolDescriptor;

use super::body::OperationBody;
use super::document::{Document, DocumentError, headers_of_responses};
use super::names::{free_argument, free_name};
use super::schema::{SCHEMA_BYTES_MAX, Schemas};
use super::security::SecurityRequirements;
use super::selection::OperationSelection;
use super::style::{ParameterLocation, ParameterStyle};

/// Tools of one document.
pub(crate) const TOOLS_MAX: usize = 2_000;
/// Approximate bytes of the schemas of all tools.
pub(crate) const SCHEMAS_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Parameters of one operation.
const PARAMETERS_MAX: usize = 500;
pub(crate) const DESCRIPTION_BYTES_MAX: usize = 4 * 1024;
/// Unresolved references that are named.
const UNRESOLVED_MAX: usize = 100;
/// Headers that are no parameters (OpenAPI 3.1, Parameter Object).
const NOT_PARAMETERS: [&str; 3] = ["accept", "content-type", "authorization"];
/// Members of a path item that are operations. `query` is new in 3.2.
pub(super) const METHODS: [&str; 9] = [
    "get", "put", "post", "delete", "options", "head", "patch", "trace", "query",
];

/// An operation that is a tool.
#[derive(Debug)]
pub(super) struct Operation {
    pub descriptor: ToolDescriptor,
    pub method: Method,
    pub path: String,
    /// The servers of the operation or its path, when it has its own.
    pub servers: Option<Value>,
    pub parameters: Vec<Parameter>,
    pub body: Option<OperationBody>,
    pub demands: SecurityRequirements,
    /// The headers that its responses declare, in lower case.
    pub response_headers: Vec<String>,
}

/// A parameter of an operation.
#[derive(Debug)]
pub(super) struct Parameter {
    /// Its name among the tool's arguments.
    pub argument: String,
    /// Its name in the request.
    pub name: String,
    pub place: ParameterLocation,
    pub style: ParameterStyle,
    pub required: bool,
    /// The value of a required parameter that is not given.
    pub default: Option<Value>,
}

/// The arguments of a tool, as its input schema describes them.
#[derive(Debug, Default)]
pub(super) struct Arguments {
    pub properties: Map<String, Value>,
    pub required: Vec<String>,
    /// The schema of further arguments, which become members of the body.
    pub others: Option<Value>,
}

impl Arguments {
    /// Adds an argument. Returns the default of a required one, which then need not be given.
    pub fn add(&mut self, name: &str, schema: Value, is_required: bool) -> Option<Value> {
        let default = schema
            .get("default")
            .filter(|default| !default.is_null())
            .cloned();
        if is_required && default.is_none() {
            self.required.push(name.to_owned());
        }
        self.properties.insert(name.to_owned(), schema);
        if is_required { default } else { None }
    }
}

/// The tools of a document, and notes about its parts that were left out.
#[derive(Debug)]
pub(super) struct OperationTools {
    pub operations: Vec<Operation>,
    pub notes: Vec<String>,
}

impl OperationTools {
    /// # Errors
    /// When the document has no operations, or not the selected ones.
    pub fn of(document: &Document, selected: &[String]) -> Result<Self, DocumentError> {
        let mut reader = OperationReader {
            document,
            names: HashSet::new(),
            bytes_left: SCHEMAS_BYTES_MAX,
            operations: Vec::new(),
            notes: Vec::new(),
            unresolved: BTreeMap::new(),
            needs_authorization: false,
            has_callbacks: false,
        };
        let mut selection = OperationSelection::new(selected);
        reader.read(&mut selection);
        selection.check()?;
        if reader.operations.is_empty() {
            return Err(DocumentError::NoOperations);
        }
        let notes = reader.all_notes();
        Ok(Self {
            operations: reader.operations,
            notes,
        })
    }
}

struct OperationReader<'a> {
    document: &'a Document,
    /// Taken names of tools.
    names: HashSet<String>,
    bytes_left: usize,
    operations: Vec<Operation>,
    notes: Vec<String>,
    /// References that cannot be followed, each with the first operation that has it.
    unresolved: BTreeMap<String, String>,
    /// Whether `Authorization` is declared as a parameter.
    needs_authorization: bool,
    has_callbacks: bool,
}

impl<'a> OperationReader<'a> {
    fn read(&mut self, selection: &mut OperationSelection<'a>) {
        let mut left_out = 0;
        let document = self.document;
        for (path, item) in document.paths().filter(|(path, _)| !path.starts_with("x-")) {
            let Some(resolved) = document.resolved(item) else {
                self.note_unresolved(item, path);
                continue;
            };
            let methods = METHODS.map(|method| (method, resolved.get(method)));
            let others = resolved["additionalOperations"].as_object().into_iter().flatten();
            let others = others.map(|(method, operation)| (method.as_str(), Some(operation)));
            for (method, operation) in methods.into_iter().chain(others) {
                let Some(operation) = operation.filter(|operation| operation.is_object()) else {
                    continue;
                };
                if !selection.takes(path, document.resolved(operation).unwrap_or(operation)) {
                    continue;
                }
                if self.operations.len() == TOOLS_MAX {
                    left_out += 1;
                    continue;
                }
                let label = format!("{} {path}", method.to_uppercase());
                match document.resolved(operation) {
                    Some(operation) => self.operation(path, resolved, method, operation, &label),
                    None => self.note_unresolved(operation, &label),
                }
            }
        }
        if left_out > 0 {
            self.notes.insert(
                0,
                format!("only the first {TOOLS_MAX} operations are available as tools, and {left_out} are left out; choose by tag or path with --operations"),
            );
        }
    }

    fn operation(&mut self, path: &str, item: &'a Value, method: &str, operation: &'a Value, label: &str) {
        let mut schemas = Schemas::new(self.document, SCHEMA_BYTES_MAX.min(self.bytes_left));
        let bytes_max = schemas.bytes_left();
        let read = self.tool(path, item, method, operation, &mut schemas);
        self.bytes_left -= bytes_max - schemas.bytes_left();
        if schemas.bytes_left() == 0 {
            self.notes.push(format!(
                "the input schema of {label} exceeds {bytes_max} bytes and was shortened"
            ));
        }
        for reference in schemas.unresolved() {
            self.note_reference(reference, label);
        }
        self.has_callbacks |= operation["callbacks"].is_object();
        match read {
            Ok(operation) => self.operations.push(operation),
            Err(why) => self
                .notes
                .push(format!("{label} is not available as a tool: {why}")),
        }
    }

    fn note_unresolved(&mut self, value: &Value, label: &str) {
        let reference = value["$ref"].as_str().unwrap_or_default();
        self.note_reference(reference, label);
    }

    fn note_reference(&mut self, reference: &str, label: &str) {
        if self.unresolved.len() < UNRESOLVED_MAX && !self.unresolved.contains_key(reference) {
            self.unresolved.insert(reference.to_owned(), label.to_owned());
        }
    }

    fn all_notes(&mut self) -> Vec<String> {
        let mut notes = std::mem::take(&mut self.notes);
        let unresolved = self.unresolved.iter();
        notes
            .extend(unresolved.map(|(reference, label)| {
                format!("the reference {reference} in {label} cannot be resolved")
            }));
        if self.needs_authorization && self.document.security_schemes().next().is_none() {
            let note = "the header Authorization is not an argument of tools; set the header for the server \
                        with --header";
            notes.push(note.to_owned());
        }
        let has_webhooks = self.document.root()["webhooks"].is_object();
        for (_, what) in [(has_webhooks, "webhooks"), (self.has_callbacks, "callbacks")]
            .into_iter()
            .filter(|(is_there, _)| *is_there)
        {
            notes.push(format!(
                "{what} are left out, because Troupe does not receive requests from the service"
            ));
        }
        for (name, scheme) in self.document.security_schemes() {
            if scheme["type"] == "mutualTLS" {
                notes.push(format!(
                    "the security scheme `{name}` has no effect, because client certificates (mutualTLS) are not supported"
                ));
            }
        }
        notes
    }

    fn tool(
        &mut self,
        path: &str,
        item: &'a Value,
        method: &str,
        operation: &'a Value,
        schemas: &mut Schemas<'a>,
    ) -> Result<Operation, String> {
        let mut arguments = Arguments::default();
        let mut parameters = Vec::new();
        for parameter in self.parameters(item, operation)? {
            let read = self.parameter(parameter, schemas, &mut arguments)?;
            parameters.extend(read);
        }
        let body = match operation.get("requestBody") {
            Some(body) => {
                OperationBody::read(self.document, body, method == "patch", schemas, &mut arguments)?
            }
            None => None,
        };
        let verb = Method::from_bytes(method.to_uppercase().as_bytes())
            .map_err(|_| format!("`{method}` is not an HTTP method"))?;
        let name = free_name(operation["operationId"].as_str(), method, path, &mut self.names);
        let input = input_schema(arguments, schemas.definitions());
        let descriptor = descriptor(&name, &verb, path, item, operation, input)?;
        let servers = [operation, item].into_iter().find_map(|part| {
            let servers = part.get("servers")?;
            servers
                .as_array()
                .is_some_and(|servers| !servers.is_empty())
                .then(|| servers.clone())
        });
        let headers = headers_of_responses(self.document.root(), &operation["responses"]).unwrap_or_default();
        Ok(Operation {
            descriptor,
            method: verb,
            path: with_plain_placeholders(path, &mut parameters),
            response_headers: headers["default"]["headers"]
                .as_object()
                .into_iter()
                .flat_map(Map::keys)
                .cloned()
                .collect(),
            servers,
            parameters,
            body,
            demands: SecurityRequirements::read(
                operation.get("security").or_else(|| self.document.security()),
            ),
        })
    }

    /// The operation's parameters, and those of its path that it does not replace.
    fn parameters(&self, item: &'a Value, operation: &'a Value) -> Result<Vec<&'a Value>, String> {
        let lists = [&operation["parameters"], &item["parameters"]];
        let mut parameters: Vec<&Value> = Vec::new();
        for parameter in lists.into_iter().filter_map(Value::as_array).flatten() {
            let resolved = self.document.resolved(parameter).ok_or_else(|| {
                let reference = parameter["$ref"].as_str().unwrap_or_default();
                format!("the reference {reference} of a parameter cannot be resolved")
            })?;
            let is_same = |other: &&Value| other["name"] == resolved["name"] && other["in"] == resolved["in"];
            if !parameters.iter().any(is_same) {
                parameters.push(resolved);
            }
            if parameters.len() > PARAMETERS_MAX {
                return Err(format!("the operation has more than {PARAMETERS_MAX} parameters"));
            }
        }
        Ok(parameters)
    }

    /// A parameter and its argument; nothing for one that callers do not set.
    fn parameter(
        &mut self,
        parameter: &'a Value,
        schemas: &mut Schemas<'a>,
        arguments: &mut Arguments,
    ) -> Result<Option<Parameter>, String> {
        let name = parameter["name"].as_str().ok_or("a parameter has no name")?;
        let place = parameter["in"].as_str().unwrap_or_default();
        // The whole query (3.2): the members of an object, as for an exploded parameter.
        let is_whole_query = place == "querystring";
        let place = if is_whole_query { "query" } else { place };
        let place: ParameterLocation = place
            .parse()
            .map_err(|_| format!("the location (`in`) of the parameter `{name}` is missing or unknown"))?;
        if place == ParameterLocation::Header && NOT_PARAMETERS.contains(&name.to_ascii_lowercase().as_str())
        {
            self.needs_authorization |= name.eq_ignore_ascii_case("authorization");
            return Ok(None);
        }
        let content = parameter["content"]
            .as_object()
            .and_then(|content| content.iter().next());
        let content = content
            .and_then(|(media_type, content)| Some((media_type.as_str(), self.document.resolved(content)?)));
        let mut schema =
            schemas.inlined(content.map_or(&parameter["schema"], |(_, content)| &content["schema"]));
        describe(&mut schema, parameter["description"].as_str());
        if let (Some(example), Value::Object(schema)) = (parameter.get("example"), &mut schema) {
            schema.entry("examples").or_insert_with(|| json!([example]));
        }
        let argument = free_argument(name, place.into(), &arguments.properties);
        let required = place == ParameterLocation::Path || parameter["required"] == Value::Bool(true);
        let default = arguments.add(&argument, schema, required);
        Ok(Some(Parameter {
            argument,
            name: name.to_owned(),
            place,
            style: if is_whole_query {
                ParameterStyle::FORM
            } else {
                ParameterStyle::read(parameter, place, content.map(|(media_type, _)| media_type))
            },
            required,
            default,
        }))
    }
}

/// The path with `{name}` for placeholders that stand for several segments, such as `{+name}`, `{name+}` and `{name=shelves/*}`. Their
/// parameters then keep slashes.
fn with_plain_placeholders(path: &str, parameters: &mut [Parameter]) -> String {
    let placeholders = path.split('{').skip(1).filter_map(|rest| rest.split('}').next());
    let mut plain = path.to_owned();
    for placeholder in placeholders.filter(|placeholder| placeholder.contains(['+', '*'])) {
        let name = placeholder
            .split('=')
            .next()
            .unwrap_or_default()
            .trim_matches(['+', '*']);
        let is_meant = |parameter: &&mut Parameter| {
            parameter.place == ParameterLocation::Path
                && [name, placeholder].contains(&parameter.name.as_str())
        };
        if let Some(parameter) = parameters.iter_mut().find(is_meant) {
            parameter.style.allows_reserved |= !placeholder.ends_with("=*");
            plain = plain.replace(&format!("{{{placeholder}}}"), &format!("{{{}}}", parameter.name));
        }
    }
    plain
}

fn input_schema(arguments: Arguments, definitions: Map<String, Value>) -> Map<String, Value> {
    let mut input = Map::new();
    input.insert("type".to_owned(), json!("object"));
    input.insert("properties".to_owned(), Value::Object(arguments.properties));
    if !arguments.required.is_empty() {
        input.insert("required".to_owned(), json!(arguments.required));
    }
    let others = arguments.others.unwrap_or(Value::Bool(false));
    input.insert("additionalProperties".to_owned(), others);
    if !definitions.is_empty() {
        input.insert("$defs".to_owned(), Value::Object(definitions));
    }
    input
}

fn descriptor(
    name: &str,
    method: &Method,
    path: &str,
    item: &Value,
    operation: &Value,
    input: Map<String, Value>,
) -> Result<ToolDescriptor, String> {
    let text = |member: &str| {
        let said = [operation, item]
            .into_iter()
            .find_map(|part| part[member].as_str());
        said.map(str::trim).filter(|text| !text.is_empty())
    };
    let summary = text("summary");
    let details = text("description");
    let mut description = match (summary, details) {
        (Some(summary), Some(details)) if details.starts_with(summary) => details.to_owned(),
        (Some(summary), Some(details)) => format!("{summary}\n\n{details}"),
        (Some(only), None) | (None, Some(only)) => only.to_owned(),
        (None, None) => format!("{method} {path}"),
    };
    cut(&mut description, DESCRIPTION_BYTES_MAX);
    if operation["deprecated"] == Value::Bool(true) {
        description.insert_str(0, "Deprecated. ");
    }
    let is_safe = method.is_safe() || method.as_str() == "QUERY";
    let mut tool = json!({
        "name": name,
        "description": description,
        "inputSchema": input,
        "annotations": {
            "readOnlyHint": is_safe,
            "destructiveHint": *method == Method::DELETE,
            "idempotentHint": is_safe || matches!(*method, Method::PUT | Method::DELETE),
            "openWorldHint": true,
        },
    });
    if let (Some(summary), Value::Object(tool)) = (summary, &mut tool) {
        let title = summary.chars().take(100).collect();
        tool.insert("title".to_owned(), Value::String(title));
    }
    let raw = to_raw_value(&tool).map_err(|error| error.to_string())?;
    Ok(ToolDescriptor {
        name: name.to_owned(),
        raw: Arc::from(raw),
    })
}

/// Whether a media type without parameters is one of texts.
pub(super) fn is_text(media_type: &str) -> bool {
    let subtype = media_type.rsplit(['/', '+']).next().unwrap_or_default();
    let subtype = subtype.trim_start_matches("x-");
    media_type.starts_with("text/")
        || [
            "json",
            "ndjson",
            "xml",
            "yaml",
            "javascript",
            "csv",
            "graphql",
            "www-form-urlencoded",
        ]
        .contains(&subtype)
}

/// Puts a description into a schema, in place of the schema's own.
pub(crate) fn describe(schema: &mut Value, description: Option<&str>) {
    let Some(description) = description.filter(|description| !description.trim().is_empty()) else {
        return;
    };
    if schema.is_boolean() {
        *schema = json!({});
    }
    let mut description = description.trim().to_owned();
    cut(&mut description, DESCRIPTION_BYTES_MAX);
    schema["description"] = Value::String(description);
}

pub(crate) fn cut(text: &mut String, bytes_max: usize) {
    if text.len() > bytes_max {
        let is_end = |at: &usize| text.is_char_boundary(*at);
        let end = (0..=bytes_max).rev().find(is_end).unwrap_or_default();
        text.truncate(end);
        text.push('…');
    }
}
