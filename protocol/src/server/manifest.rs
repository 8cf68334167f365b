//! The official `server.json`, schema 2025-12-11.
//!
//! Source: the schema in the repository `modelcontextprotocol/registry`, `docs/reference/server-json/`. Every field
//! of the schema is typed; what it does not know is kept in `extra` and written out again. What a field may hold
//! is checked in [`super::validate`], so that a wrong value can be read and then be named.

use std::collections::BTreeMap;

use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Map, Value};
use utoipa::ToSchema;

use super::validate::FieldError;
pub use crate::raw_json::RawJson;

/// The schema of manifests that Troupe creates.
pub const SCHEMA_URL: &str = "https://static.modelcontextprotocol.io/schemas/2025-12-11/server.schema.json";

/// The key in the `_meta` of a manifest for tools that a catalogue lists.
pub const META_ADVERTISED_TOOLS: &str = "troupe.registry/advertised-tools";

/// The key in the `_meta` of a manifest for changes during an import. Servers from a client's configuration file always
/// have it.
pub const META_IMPORTED: &str = "troupe.registry/imported";
/// Key in `_meta` with the names of the variables and headers that the last import has set. Only administrators see it.
pub const META_IMPORTED_VALUES: &str = "troupe.registry/imported-values";
/// Key in `_meta` with a digest of the path or URL of the imported file. Only administrators see it.
pub const META_IMPORTED_FILE: &str = "troupe.registry/imported-file";
/// Key in `_meta` with the package as an imported file names it, once an upgrade has replaced it. Only administrators see it.
pub const META_IMPORTED_PACKAGE: &str = "troupe.registry/imported-package";

/// Describes an MCP server, and how to install, start or reach it.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ServerJson {
    /// URL of the JSON schema that the manifest follows.
    #[serde(rename = "$schema")]
    pub schema: Option<String>,
    /// Name in reverse-DNS form with one slash (`io.github.user/weather`); 3 to 200 characters.
    pub name: String,
    /// Title, at most 100 characters.
    pub title: Option<String>,
    /// Description, 1 to 100 characters.
    pub description: String,
    /// Version, at most 255 characters. Ranges are not allowed.
    pub version: String,
    /// Website of the server.
    pub website_url: Option<String>,
    /// Source code repository.
    pub repository: Option<Repository>,
    /// Icons for user interfaces.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub icons: Vec<Icon>,
    /// Packages from which the server can be installed and started.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub packages: Vec<Package>,
    /// URLs at which the server is already running.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub remotes: Vec<Remote>,
    /// Extensions by reverse-DNS name.
    #[serde(rename = "_meta", default, skip_serializing_if = "BTreeMap::is_empty")]
    pub meta: BTreeMap<String, RawJson>,
    /// Fields that are not part of the schema.
    #[serde(flatten)]
    #[schema(ignore)]
    pub extra: Map<String, Value>,
}

impl ServerJson {
    /// Parses a manifest.
    ///
    /// # Errors
    /// [`FieldError`] with the first field that is missing or has the wrong type. [`ServerJson::validate`] checks the
    /// content of the fields.
    pub fn from_value(value: Value) -> Result<Self, FieldError> {
        serde_path_to_error::deserialize(value).map_err(FieldError::unreadable)
    }

    /// The tools that a catalogue lists for the server.
    pub fn advertised_tools(&self) -> Vec<AdvertisedTool> {
        let advertised = self.meta.get(META_ADVERTISED_TOOLS);
        advertised
            .and_then(|raw| serde_json::from_str(raw.as_str()).ok())
            .unwrap_or_default()
    }

    /// The names of the tools that a catalogue lists for the server. Much faster than parsing the tools themselves.
    pub fn advertised_tool_names(&self) -> Vec<String> {
        #[derive(Deserialize)]
        struct Named {
            name: String,
        }
        let advertised = self.meta.get(META_ADVERTISED_TOOLS);
        let named = advertised.and_then(|raw| serde_json::from_str::<Vec<Named>>(raw.as_str()).ok());
        named
            .unwrap_or_default()
            .into_iter()
            .map(|tool| tool.name)
            .collect()
    }

    /// The part of the name after the slash.
    pub fn short_name(&self) -> &str {
        self.name.rsplit('/').next().unwrap_or(&self.name)
    }
}

/// A tool in a catalogue. Troupe has not connected to the server to verify it.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct AdvertisedTool {
    /// Name of the tool.
    pub name: String,
    /// Description of the tool.
    pub description: Option<String>,
    /// JSON Schema of the arguments.
    pub input_schema: Option<RawJson>,
}

/// The source code repository of a server.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, ToSchema)]
pub struct Repository {
    /// URL for browsers and git.
    pub url: String,
    /// Hosting service, such as `github`.
    pub source: String,
    /// ID of the repository at the hosting service.
    pub id: Option<String>,
    /// Folder of the server in the repository.
    pub subfolder: Option<String>,
    /// Fields that are not part of the schema.
    #[serde(flatten)]
    #[schema(ignore)]
    pub extra: Map<String, Value>,
}

/// An icon of a server.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Icon {
    /// URL of the image: https, at most 255 characters.
    pub src: String,
    /// Media type of the image.
    pub mime_type: Option<String>,
    /// Sizes of the image, such as `48x48` or `any`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub sizes: Vec<String>,
    /// Theme for which the icon is made: `light` or `dark`.
    pub theme: Option<String>,
    /// Fields that are not part of the schema.
    #[serde(flatten)]
    #[schema(ignore)]
    pub extra: Map<String, Value>,
}

/// A package from which a server can be installed and started.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Package {
    /// Type of the package registry: `npm`, `pypi`, `oci`, `nuget`, `mcpb`, or another.
    pub registry_type: String,
    /// URL of the package registry, if it is not the default one.
    pub registry_base_url: Option<String>,
    /// Name of the package, image reference, or download URL.
    pub identifier: String,
    /// Version of the package. Ranges and `latest` are not allowed.
    pub version: Option<String>,
    /// SHA-256 of the file, 64 lower-case hexadecimal digits; required for `mcpb`.
    #[serde(rename = "fileSha256")]
    pub file_sha256: Option<String>,
    /// Program that starts the package: `npx`, `uvx`, `docker` or `dnx`.
    pub runtime_hint: Option<String>,
    /// Transport of the started server.
    pub transport: PackageTransport,
    /// Arguments of the program that starts the package.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub runtime_arguments: Vec<Argument>,
    /// Arguments of the server.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub package_arguments: Vec<Argument>,
    /// Environment variables of the server.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub environment_variables: Vec<KeyValueInput>,
    /// Fields that are not part of the schema.
    #[serde(flatten)]
    #[schema(ignore)]
    pub extra: Map<String, Value>,
}

/// Transports of the official schema.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema, strum::IntoStaticStr,
)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum TransportKind {
    /// Standard input and output of a process.
    #[default]
    Stdio,
    /// Streamable HTTP.
    StreamableHttp,
    /// HTTP with server-sent events (MCP 2024-11-05, deprecated).
    Sse,
}

/// The transport of a server that is started from a package.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, ToSchema)]
pub struct PackageTransport {
    /// The transport.
    #[serde(rename = "type")]
    pub kind: TransportKind,
    /// URL at which the server listens; required except for `stdio`. `{name}` stands for an argument or variable of the
    /// package.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
    /// HTTP headers to send.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub headers: Vec<KeyValueInput>,
    /// Fields that are not part of the schema.
    #[serde(flatten)]
    #[schema(ignore)]
    pub extra: Map<String, Value>,
}

/// A URL at which a server is already running.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, ToSchema)]
pub struct Remote {
    /// The transport: `streamable-http` or `sse`.
    #[serde(rename = "type")]
    pub kind: TransportKind,
    /// URL of the server; `{name}` stands for one of `variables`.
    pub url: String,
    /// HTTP headers to send.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub headers: Vec<KeyValueInput>,
    /// Variables for the placeholders in `url`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub variables: BTreeMap<String, Input>,
    /// Fields that are not part of the schema.
    #[serde(flatten)]
    #[schema(ignore)]
    pub extra: Map<String, Value>,
}

/// A value in a manifest: given by the author, or entered by the user.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(no_recursion)]
pub struct Input {
    /// Description of the value.
    pub description: Option<String>,
    /// Whether a value is required. Default: false.
    pub is_required: Option<bool>,
    /// Type of the value: `string` (default), `number`, `boolean` or `filepath`.
    pub format: Option<String>,
    /// Fixed value that the user cannot change; `{name}` stands for one of `variables`.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "scalar_as_text"
    )]
    pub value: Option<String>,
    /// Whether the value is a secret. Default: false.
    pub is_secret: Option<bool>,
    /// Default value.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "scalar_as_text"
    )]
    pub default: Option<String>,
    /// Example for the user.
    pub placeholder: Option<String>,
    /// Allowed values.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub choices: Vec<String>,
    /// Variables for the placeholders in `value`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub variables: BTreeMap<String, Input>,
    /// Fields that are not part of the schema.
    #[serde(flatten)]
    #[schema(ignore)]
    pub extra: Map<String, Value>,
}

/// A header or environment variable.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, ToSchema)]
pub struct KeyValueInput {
    /// Name of the header or variable.
    pub name: String,
    /// Value of the header or variable.
    #[serde(flatten)]
    pub input: Input,
}

/// Type of a command-line argument.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ArgumentKind {
    /// A positional argument.
    #[default]
    Positional,
    /// A flag with a value.
    Named,
}

/// A command-line argument.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Argument {
    /// Type of the argument.
    #[serde(rename = "type")]
    pub kind: ArgumentKind,
    /// Flag with its dashes; required for named arguments.
    pub name: Option<String>,
    /// Label for the value. Positional arguments need this label or `value`.
    pub value_hint: Option<String>,
    /// Whether the argument may occur several times. Default: false.
    pub is_repeated: Option<bool>,
    /// Value of the argument.
    #[serde(flatten)]
    pub input: Input,
}

/// Deserializes a string. Numbers and booleans, which authors write although the schema requires a string, are
/// converted.
fn scalar_as_text<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<String>, D::Error> {
    match Option::<Value>::deserialize(deserializer)? {
        None | Some(Value::Null) => Ok(None),
        Some(Value::String(text)) => Ok(Some(text)),
        Some(scalar @ (Value::Bool(_) | Value::Number(_))) => Ok(Some(scalar.to_string())),
        Some(_) => Err(serde::de::Error::custom(
            "expected a string, a number, true or false",
        )),
    }
}
