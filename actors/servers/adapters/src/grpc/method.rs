//! The methods of services as tools. Pure.
//!
//! If two packages have a service of the same name, the tools of the second contain the package. Methods with
//! `NO_SIDE_EFFECTS`, `IDEMPOTENT` or an HTTP `get` in `google.api.http` may be repeated after a lost connection.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use http::uri::PathAndQuery;
use prost_reflect::prost_types::method_options::IdempotencyLevel;
use prost_reflect::{DescriptorPool, DynamicMessage, MessageDescriptor, MethodDescriptor, ServiceDescriptor};
use serde_json::value::to_raw_value;
use serde_json::{Map, Value, json};
use troupe_protocol::mcp::ToolDescriptor;

use super::comments::Comments;
use super::error::DescriptorsError;
use super::schema::{document_of, is_object};
use crate::openapi::{
    DESCRIPTION_BYTES_MAX, Document, SCHEMA_BYTES_MAX, SCHEMAS_BYTES_MAX, Schemas, TOOLS_MAX, cut, free_name,
};

/// The argument for a request whose JSON is no object, such as a timestamp.
const WRAPPED: &str = "value";

/// A method that is a tool.
#[derive(Debug)]
pub(super) struct Method {
    pub path: PathAndQuery,
    pub output: MessageDescriptor,
    pub is_stream: bool,
    input: MessageDescriptor,
    is_wrapped: bool,
}

impl Method {
    /// The request with these arguments. `Err` names the wrong field.
    pub fn request(&self, mut arguments: Value) -> Result<DynamicMessage, String> {
        if self.is_wrapped {
            let value = arguments
                .as_object_mut()
                .and_then(|members| members.remove(WRAPPED));
            arguments = value.ok_or_else(|| format!("the argument `{WRAPPED}` is missing"))?;
        }
        let mut track = serde_path_to_error::Track::new();
        let deserializer = serde_path_to_error::Deserializer::new(arguments, &mut track);
        let read = DynamicMessage::deserialize(self.input.clone(), deserializer);
        read.map_err(|error| match track.path().to_string().as_str() {
            "." => error.to_string(),
            path => format!("`{path}`: {error}"),
        })
    }
}

/// The tools of a service.
#[derive(Debug)]
pub(super) struct Methods {
    pub by_tool: HashMap<String, Method>,
    pub tools: Arc<Vec<ToolDescriptor>>,
    /// Methods that were left out.
    pub notes: Vec<String>,
    /// The names of the services.
    pub services: Vec<String>,
    /// The comments on the services.
    pub about: Option<String>,
    pub pool: DescriptorPool,
}

/// Packages of services that serve other programs, not people.
const INFRASTRUCTURE: [&str; 4] = [
    "grpc.admin.",
    "grpc.channelz.",
    "grpc.health.",
    "grpc.reflection.",
];

/// Whether a service is one for reflection, health or statistics.
pub(super) fn is_infrastructure(service: &str) -> bool {
    INFRASTRUCTURE.iter().any(|package| service.starts_with(package))
}

impl Methods {
    /// The tools of all services. Takes a while for large ones: not for threads that others wait for.
    ///
    /// # Errors
    /// [`DescriptorsError::NoMethods`].
    pub fn of(pool: DescriptorPool, notes: Vec<String>) -> Result<Self, DescriptorsError> {
        let comments = Comments::of(&pool);
        let document = document_of(&pool, &comments);
        let mut services: Vec<ServiceDescriptor> = pool.services().collect();
        services.retain(|service| !is_infrastructure(service.full_name()));
        // Names of tools depend on the order.
        services.sort_by(|one, other| one.full_name().cmp(other.full_name()));
        let mut reader = MethodReader {
            comments: &comments,
            document: &document,
            names: HashSet::new(),
            bytes_left: SCHEMAS_BYTES_MAX,
            by_tool: HashMap::new(),
            tools: Vec::new(),
            notes,
        };
        for method in services.iter().flat_map(ServiceDescriptor::methods) {
            if reader.tools.len() == TOOLS_MAX {
                reader.notes.push(format!(
                    "only the first {TOOLS_MAX} methods are available as tools"
                ));
                break;
            }
            reader.read(&method);
        }
        let MethodReader {
            by_tool,
            tools,
            notes,
            ..
        } = reader;
        if tools.is_empty() {
            return Err(DescriptorsError::NoMethods);
        }
        let about = services
            .iter()
            .filter_map(|service| comments.get(&service.parent_file(), service.path()));
        let about: Vec<&str> = about.collect();
        Ok(Self {
            by_tool,
            tools: Arc::new(tools),
            notes,
            services: services
                .iter()
                .map(|service| service.full_name().to_owned())
                .collect(),
            about: (!about.is_empty()).then(|| about.join("\n\n")),
            pool,
        })
    }
}

struct MethodReader<'a> {
    comments: &'a Comments,
    document: &'a Document,
    names: HashSet<String>,
    bytes_left: usize,
    by_tool: HashMap<String, Method>,
    tools: Vec<ToolDescriptor>,
    notes: Vec<String>,
}

impl MethodReader<'_> {
    fn read(&mut self, method: &MethodDescriptor) {
        let label = method.full_name().to_owned();
        if method.is_client_streaming() {
            self.notes.push(format!(
                "{label} is left out, because client-streaming methods are not supported"
            ));
            return;
        }
        let service = method.parent_service();
        let path = format!("/{}/{}", service.full_name(), method.name()).parse::<PathAndQuery>();
        let Ok(path) = path else {
            self.notes.push(format!(
                "{label} is left out, because its name is not valid in a URL"
            ));
            return;
        };
        let input = method.input();
        let is_wrapped = !is_object(&method.input());
        let schema = self.input_schema(&input, is_wrapped, &label);
        let name = self.name(service, method);
        let tool = json!({
            "name": name,
            "description": self.description(service, method),
            "inputSchema": schema,
            "annotations": annotations(method),
        });
        let Ok(raw) = to_raw_value(&tool) else { return };
        self.tools.push(ToolDescriptor {
            name: name.clone(),
            raw: Arc::from(raw),
        });
        let method = Method {
            path,
            output: method.output(),
            is_stream: method.is_server_streaming(),
            input,
            is_wrapped,
        };
        self.by_tool.insert(name, method);
    }

    /// `Service_Method`; with the package if another service has this name already.
    fn name(&mut self, service: &ServiceDescriptor, method: &MethodDescriptor) -> String {
        let short = format!("{}_{}", service.name(), method.name());
        let name = if self.names.contains(&short) {
            format!("{}_{}", service.full_name(), method.name())
        } else {
            short
        };
        free_name(Some(&name), "", "", &mut self.names)
    }

    fn description(&self, service: &ServiceDescriptor, method: &MethodDescriptor) -> String {
        let comment = |path: &[i32]| self.comments.get(&service.parent_file(), path);
        let mut description = match (comment(method.path()), comment(service.path())) {
            (Some(own), _) => own.to_owned(),
            (None, Some(about)) => format!("{} of {}: {about}", method.name(), service.full_name()),
            (None, None) => format!("{} of the gRPC service {}", method.name(), service.full_name()),
        };
        cut(&mut description, DESCRIPTION_BYTES_MAX);
        if method.is_server_streaming() {
            description.push_str("\n\nReturns the messages of a stream as a list.");
        }
        let options = method.method_descriptor_proto().options.as_ref();
        if options.is_some_and(|options| options.deprecated()) {
            description.insert_str(0, "Deprecated. ");
        }
        description
    }

    fn input_schema(
        &mut self,
        input: &MessageDescriptor,
        is_wrapped: bool,
        label: &str,
    ) -> Map<String, Value> {
        let mut schemas = Schemas::new(self.document, SCHEMA_BYTES_MAX.min(self.bytes_left));
        let bytes_max = schemas.bytes_left();
        let message = self.document.schema(input.full_name());
        let message = message.map_or_else(|| json!({}), |schema| schemas.inlined(schema));
        let mut schema = match message {
            Value::Object(schema) if !is_wrapped => schema,
            value => Map::from_iter([
                ("type".to_owned(), json!("object")),
                ("properties".to_owned(), json!({ WRAPPED: value })),
                ("required".to_owned(), json!([WRAPPED])),
            ]),
        };
        schema.entry("type").or_insert_with(|| json!("object"));
        schema.entry("properties").or_insert_with(|| json!({}));
        schema.remove("description");
        let definitions = schemas.definitions();
        if !definitions.is_empty() {
            schema.insert("$defs".to_owned(), Value::Object(definitions));
        }
        self.bytes_left -= bytes_max - schemas.bytes_left();
        if schemas.bytes_left() == 0 {
            self.notes.push(format!(
                "the input schema of {label} exceeds {bytes_max} bytes and was shortened"
            ));
        }
        schema
    }
}

fn annotations(method: &MethodDescriptor) -> Value {
    let options = method.method_descriptor_proto().options.as_ref();
    let level = options.map(|options| options.idempotency_level());
    let is_read_only = level == Some(IdempotencyLevel::NoSideEffects) || has_http_get(method);
    let is_idempotent = is_read_only || level == Some(IdempotencyLevel::Idempotent);
    let mut annotations = json!({
        "readOnlyHint": is_read_only,
        "idempotentHint": is_idempotent,
        "openWorldHint": true,
    });
    if is_read_only {
        annotations["destructiveHint"] = Value::Bool(false);
    }
    annotations
}

/// Whether the method is also available as an HTTP GET (`google.api.http`), which changes nothing.
fn has_http_get(method: &MethodDescriptor) -> bool {
    let Some(http) = method.parent_pool().get_extension_by_name("google.api.http") else {
        return false;
    };
    let options = method.options();
    let rule = options.get_extension(&http);
    rule.as_message()
        .is_some_and(|rule| rule.has_field_by_name("get"))
}
