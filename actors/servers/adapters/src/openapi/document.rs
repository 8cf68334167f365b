//! An OpenAPI document, parsed. Pure.

use percent_encoding::percent_decode_str;
use serde_json::{Map, Value, json};
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::text::without_byte_order_mark;
use url::Url;

use super::parse::parse;
use super::swagger;

/// Bytes of a document.
pub const DOCUMENT_BYTES_MAX: usize = 32 * 1024 * 1024;
/// References that are followed one after another to reach a value.
pub(super) const REFERENCES_MAX: usize = 16;

/// Why a document cannot be used.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum DocumentError {
    #[error("the OpenAPI document has {0} bytes; the limit is {DOCUMENT_BYTES_MAX}")]
    TooLarge(usize),
    #[error("cannot read the OpenAPI document as JSON or YAML: {0}")]
    Unreadable(String),
    #[error("invalid OpenAPI document: {0}")]
    Other(String),
    #[error("the OpenAPI document has no operation that Troupe supports")]
    NoOperations,
    #[error(
        "{wanted:?} in `operations` is no tag, path or operation ID of the OpenAPI document. Its first tags: {tags}"
    )]
    Selection { wanted: String, tags: String },
    /// It does not say where its service is.
    #[error(
        "the OpenAPI document names no server with an absolute http or https URL; set base_url (--base-url \
         URL)"
    )]
    NoBaseUrl,
    #[error("base_url is {0:?}, but must be an absolute http or https URL without a query")]
    BaseUrl(String),
    /// A credential is given for a scheme that the document does not have.
    #[error(
        "the OpenAPI document has no security scheme `{name}` that takes a credential. Security schemes of \
         the document: {known}"
    )]
    Scheme { name: String, known: String },
    #[error(
        "cannot fetch the OpenAPI document from {url}: {reason}. If the document requires a login, add \
         --header NAME=VALUE. Otherwise check the URL, or upload the document"
    )]
    Unreachable { url: String, reason: String },
    /// Its registration is not complete at this node.
    #[error(
        "this node's copy of the OpenAPI document is incomplete ({0}). Retry, or upload the document again"
    )]
    Missing(String),
    /// The HTTP client, or a header for the service, cannot be used.
    #[error("{0}")]
    Client(String),
    /// The work failed, not the document.
    #[error("an internal error occurred while the OpenAPI document was read; report this error")]
    Internal,
}

impl Coded for DocumentError {
    fn code(&self) -> Code {
        match self {
            Self::Unreachable { .. } => Code::OpenApiUnreachable,
            Self::Missing(_) => Code::StoreUnavailable,
            Self::Internal => Code::Internal,
            _ => Code::OpenApiInvalid,
        }
    }
}

/// A document of OpenAPI 3, or of Swagger 2.0 converted to it.
#[derive(Debug)]
pub struct Document {
    root: Value,
}

impl Document {
    /// Parses a document, JSON or YAML.
    ///
    /// # Errors
    /// [`DocumentError`] when it is too large, cannot be parsed, or is no OpenAPI document.
    pub fn read(text: &str) -> Result<Self, DocumentError> {
        Self::new(value_of(text)?)
    }

    /// # Errors
    /// [`DocumentError::Other`] when the value is no OpenAPI document of a supported version.
    pub(super) fn new(root: Value) -> Result<Self, DocumentError> {
        let version = SpecVersion::of(&root)?;
        if !root["paths"].is_object() && !root["webhooks"].is_object() {
            return Err(DocumentError::Other("the field `paths` is missing".to_owned()));
        }
        let root = match version {
            SpecVersion::Swagger2 => swagger::converted(root),
            SpecVersion::OpenApi3 | SpecVersion::OpenApi32 => root,
        };
        Ok(Self { root })
    }

    /// A document that has only schemas, which refer to each other as `#/components/schemas/NAME`.
    pub(crate) fn of_schemas(schemas: Map<String, Value>) -> Self {
        Self {
            root: json!({ "components": { "schemas": schemas } }),
        }
    }

    /// The schema of this name.
    pub(crate) fn schema(&self, name: &str) -> Option<&Value> {
        self.root["components"]["schemas"].get(name)
    }

    pub(super) fn root(&self) -> &Value {
        &self.root
    }

    pub(super) fn into_root(self) -> Value {
        self.root
    }

    /// The name of the service.
    pub fn title(&self) -> Option<&str> {
        self.info("title")
    }

    pub fn description(&self) -> Option<&str> {
        self.info("summary").or_else(|| self.info("description"))
    }

    /// The version of the service.
    pub fn version(&self) -> &str {
        self.info("version").unwrap_or("0")
    }

    fn info(&self, member: &str) -> Option<&str> {
        let text = self.root["info"][member].as_str()?.trim();
        (!text.is_empty()).then_some(text)
    }

    /// The URL of the service: the first of the document's servers with an absolute URL, or with one relative to where the
    /// document was fetched.
    ///
    /// # Errors
    /// [`DocumentError::NoBaseUrl`].
    pub fn base_url(&self, fetched_from: Option<&Url>) -> Result<Url, DocumentError> {
        // Without servers, the service is where the document is.
        let servers = Some(&self.root["servers"]).filter(|servers| has_items(servers));
        let url = match servers {
            Some(servers) => first_url(servers, fetched_from),
            None => fetched_from.and_then(|from| checked_base(from.join("/").ok()?).ok()),
        };
        url.ok_or(DocumentError::NoBaseUrl)
    }

    /// The object under `paths`.
    pub(super) fn paths(&self) -> impl Iterator<Item = (&str, &Value)> {
        members(self.resolved(&self.root["paths"]).unwrap_or(&Value::Null))
    }

    pub(super) fn security_schemes(&self) -> impl Iterator<Item = (&str, &Value)> {
        members(&self.root["components"]["securitySchemes"])
            .filter_map(|(name, scheme)| Some((name, self.resolved(scheme)?)))
    }

    /// The security requirements of operations that have none of their own.
    pub(super) fn security(&self) -> Option<&Value> {
        self.root.get("security")
    }

    /// The part that a reference within the document names.
    pub(super) fn find(&self, reference: &str) -> Option<&Value> {
        find(&self.root, reference)
    }

    /// The value, or what it refers to.
    pub(super) fn resolved<'a>(&'a self, value: &'a Value) -> Option<&'a Value> {
        resolved(&self.root, value)
    }
}

/// The value in a document's text.
///
/// # Errors
/// [`DocumentError`] when the text is too large or cannot be parsed.
pub(super) fn value_of(text: &str) -> Result<Value, DocumentError> {
    if text.len() > DOCUMENT_BYTES_MAX {
        return Err(DocumentError::TooLarge(text.len()));
    }
    let text = without_byte_order_mark(text).trim_start();
    let is_html = text.get(..9).is_some_and(|start| {
        start.eq_ignore_ascii_case("<!doctype") || start.to_ascii_lowercase().starts_with("<html")
    });
    if is_html {
        let detail = "the file is an HTML page; use the JSON or YAML document to which the page links";
        return Err(DocumentError::Other(detail.to_owned()));
    }
    parse(text).map_err(DocumentError::Unreadable)
}

/// What a document is written in.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum SpecVersion {
    Swagger2,
    /// 3.0 or 3.1.
    OpenApi3,
    OpenApi32,
}

impl SpecVersion {
    /// # Errors
    /// [`DocumentError::Other`] when there is none, or another one.
    pub fn of(root: &Value) -> Result<Self, DocumentError> {
        let text = |member: &str| match &root[member] {
            Value::String(version) => Some(version.trim().to_owned()),
            // Unquoted in YAML.
            Value::Number(version) => Some(version.to_string()),
            _ => None,
        };
        let named = text("openapi").or_else(|| text("swagger"));
        let Some(version) = named.or_else(|| text("swaggerVersion")) else {
            return Err(DocumentError::Other("the field `openapi` is missing".to_owned()));
        };
        let begins_with = |known: &str| version == known || version.starts_with(&format!("{known}."));
        match version.as_str() {
            "2" => Ok(Self::Swagger2),
            "3" => Ok(Self::OpenApi3),
            _ if begins_with("2.0") => Ok(Self::Swagger2),
            _ if begins_with("3.0") || begins_with("3.1") => Ok(Self::OpenApi3),
            _ if begins_with("3.2") => Ok(Self::OpenApi32),
            _ => Err(DocumentError::Other(format!(
                "version {version} is not supported; use Swagger 2.0 or OpenAPI 3.0 to 3.2"
            ))),
        }
    }
}

/// An operation's `responses` with only the names of their headers; nothing if they declare none.
pub(super) fn headers_of_responses(root: &Value, responses: &Value) -> Option<Value> {
    let responses = members(responses).filter_map(|(_, response)| resolved(root, response));
    let names = responses.flat_map(|response| members(&response["headers"]));
    let headers: Map<String, Value> = names
        .map(|(name, _)| (name.to_ascii_lowercase(), json!({})))
        .collect();
    (!headers.is_empty()).then(|| json!({ "default": { "headers": headers } }))
}

fn members(value: &Value) -> impl Iterator<Item = (&str, &Value)> {
    let members = value.as_object().into_iter().flatten();
    members.map(|(name, value)| (name.as_str(), value))
}

fn has_items(value: &Value) -> bool {
    value.as_array().is_some_and(|items| !items.is_empty())
}

/// The first usable URL in a list of servers.
pub(super) fn first_url(servers: &Value, base: Option<&Url>) -> Option<Url> {
    let servers = servers.as_array()?.iter();
    servers.filter_map(|server| url_of(server, base)).next()
}

fn url_of(server: &Value, base: Option<&Url>) -> Option<Url> {
    let filled = with_defaults(server["url"].as_str()?.trim(), &server["variables"]);
    let url = match (Url::parse(&filled), base) {
        (Ok(url), _) => url,
        (Err(_), Some(base)) => base.join(&filled).ok()?,
        (Err(_), None) => return None,
    };
    checked_base(url).ok()
}

/// A URL at which a service can be.
///
/// # Errors
/// [`DocumentError::BaseUrl`].
pub(super) fn checked_base(mut url: Url) -> Result<Url, DocumentError> {
    let is_usable = matches!(url.scheme(), "http" | "https") && url.has_host() && url.query().is_none();
    if !is_usable {
        return Err(DocumentError::BaseUrl(url.into()));
    }
    url.set_fragment(None);
    Ok(url)
}

/// A URL with the defaults of its variables.
fn with_defaults(url: &str, variables: &Value) -> String {
    let mut filled = url.to_owned();
    for (name, variable) in members(variables) {
        let default = match &variable["default"] {
            Value::String(default) => default.clone(),
            Value::Null => continue,
            other => other.to_string(),
        };
        filled = filled.replace(&format!("{{{name}}}"), &default);
    }
    filled
}

/// The JSON pointer in a reference's fragment; nothing for other fragments.
pub(super) fn pointer_of(fragment: &str) -> Option<String> {
    let pointer = percent_decode_str(fragment).decode_utf8().ok()?;
    (pointer.is_empty() || pointer.starts_with('/')).then(|| pointer.into_owned())
}

/// The reference to follow when a pointer leads through another reference, as when all schemas are in another file.
pub(super) fn continued(root: &Value, pointer: &str) -> Option<String> {
    let mut value = root;
    let mut rest = pointer;
    while let Some(steps) = rest.strip_prefix('/') {
        let step_bytes = steps.find('/').unwrap_or(steps.len());
        let (step, after) = steps.split_at(step_bytes);
        let Some(next) = value.pointer(&format!("/{step}")) else {
            let reference = value.get("$ref")?.as_str()?;
            let separator = if reference.contains('#') { "" } else { "#" };
            return Some(format!("{reference}{separator}{rest}"));
        };
        value = next;
        rest = after;
    }
    None
}

fn find<'a>(root: &'a Value, reference: &str) -> Option<&'a Value> {
    let mut pointer = pointer_of(reference.strip_prefix('#')?)?;
    for _ in 0..REFERENCES_MAX {
        if let Some(value) = root.pointer(&pointer) {
            return Some(value);
        }
        pointer = pointer_of(continued(root, &pointer)?.strip_prefix('#')?)?;
    }
    None
}

pub(super) fn resolved<'a>(root: &'a Value, value: &'a Value) -> Option<&'a Value> {
    let mut resolved = value;
    for _ in 0..REFERENCES_MAX {
        match resolved.get("$ref").and_then(Value::as_str) {
            None => return Some(resolved),
            Some(reference) => resolved = find(root, reference)?,
        }
    }
    None
}
