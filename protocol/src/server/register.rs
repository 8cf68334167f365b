//! What a user sends to register, change or import servers.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::ToSchema;

use super::catalog::Origin;
use super::grpc::GrpcSource;
use super::manifest::{ServerJson, TransportKind};
use super::name::ServerName;
use super::operation::{Accounts, McpGeneration, Sharing};
use super::sandbox::SandboxChange;
pub use crate::access::ClearText;
use crate::access::SecretName;
use crate::time::Timestamp;

/// Request to register a server. Set `url`, `command`, `openapi`, `grpc` or `manifest`. With only a manifest, Troupe
/// uses its remotes and packages.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewServer {
    /// Name of the server on this cluster. Default: derived from the manifest.
    pub name: Option<String>,
    /// Title of the server.
    pub title: Option<String>,
    /// Description of the server.
    pub description: Option<String>,
    /// URL, for a server with an HTTP transport.
    pub url: Option<String>,
    /// Transport for `url`: `streamable-http` or `sse`. Default: `streamable-http`, then `sse` if the server rejects
    /// it.
    pub transport: Option<TransportKind>,
    /// OpenAPI document of an HTTP service whose operations become tools.
    pub openapi: Option<OpenApiSource>,
    /// gRPC service whose methods become tools.
    pub grpc: Option<GrpcSource>,
    /// HTTP headers to send.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub headers: BTreeMap<String, ClearText>,
    /// Names of the client's HTTP headers to pass on to an MCP server with a URL, at most 16. Credentials are refused.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub pass_headers: Vec<String>,
    /// Program, for a server that runs as a process. `mcpb` starts an MCP bundle, whose URL is the first argument.
    pub command: Option<String>,
    /// Arguments of the program.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub args: Vec<String>,
    /// Working directory of the program.
    pub cwd: Option<String>,
    /// Additional environment variables.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub env: BTreeMap<String, ClearText>,
    /// Official manifest (`server.json`).
    pub manifest: Option<Box<ServerJson>>,
    /// Whether to enable the server. Default: enabled, unless the transport or a required value is missing.
    pub enabled: Option<bool>,
    /// Labels that group servers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub labels: Vec<String>,
    /// Call timeout in milliseconds. Default: ten minutes, unless the node's `upstream.call_timeout_ms` is changed.
    pub call_timeout_ms: Option<u64>,
    /// Start timeout in milliseconds: from the start of the process or the first request to the first response. Default:
    /// the node's, and additional time while `npx`, `uvx`, `docker` or another package tool installs the server.
    pub start_timeout_ms: Option<u64>,
    /// Callers that share one connection or process. Default: each person has their own process of a command, unless it
    /// is stateless or names its data; each user and each window of `troupe connect` has a separate session at a URL that
    /// issues session IDs.
    pub sharing: Option<Sharing>,
    /// Accounts at the server that calls use. Default: `personal` if a value refers to `${secret:mine/NAME}`, otherwise
    /// `shared`.
    pub accounts: Option<Accounts>,
    /// Audience of tokens for the server, to exchange the access tokens of callers (RFC 8693).
    pub token_audience: Option<String>,
    /// Call timeouts of single tools in milliseconds, by name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub tool_timeouts_ms: BTreeMap<String, u32>,
    /// Time in milliseconds after which an MCP client gets the answer that its tool call is still running. The call
    /// then continues without its caller. Default: a call ends when its caller leaves.
    pub answer_within_ms: Option<u32>,
    /// `answer_within_ms` of single tools, by name. Other tools have that of the server.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub tool_answer_within_ms: BTreeMap<String, u32>,
    /// Maximum number of concurrent calls per connection.
    pub calls_max: Option<u32>,
    /// Whether a command runs once more for each set of client capabilities. Default: all clients use the same process.
    pub process_per_capabilities: Option<bool>,
    /// Whether the processes of further people run the command as it is: without what its recipe changes for them, and in the
    /// node's home folder unless they have a sandbox. Applies only with a `sharing` or `accounts` that separates callers.
    pub as_is: Option<bool>,
    /// Generation of MCP in which the server is called, if it has both. Default: `auto`.
    pub generation: Option<McpGeneration>,
    /// Certificates in PEM format that are trusted for this server: of its authority, or its own.
    pub ca_certificate: Option<String>,
    /// Sandbox for a command, with its permissions. Default: no sandbox.
    pub sandbox: Option<SandboxChange>,
    /// Time as of which the libraries of a sandboxed package are resolved, such as `"2026-12-01T00:00:00Z"`. Default: the
    /// installation chooses it.
    pub libraries_as_of: Option<Timestamp>,
    /// Time without calls after which a command stops, in milliseconds. Default: the process keeps running.
    pub idle_stop_ms: Option<u64>,
    /// Name or label of the nodes that may run a command. Default: all nodes.
    pub on: Option<String>,
    /// Whether a command keeps nothing that later calls need. It may then move at any time, and run on several nodes.
    pub stateless: Option<bool>,
    /// Whether the files that a command keeps outside its private home folders are only caches or logs, or on a disk that all nodes
    /// share. They then do not bind it to its node.
    pub only_caches: Option<bool>,
    /// Whether the owners of a deployed server may deploy it. Their code can read the server's secrets and data.
    pub owners_deploy: Option<bool>,
    /// Number of processes of a stateless command, each on another node: 1 to 64. Default: 1.
    pub replicas: Option<u32>,
    /// Memory in bytes above which a process of a command is restarted: at least 10000000. Default: only the node has a limit.
    pub memory_bytes_max: Option<u64>,
    /// Entry of a catalogue from which the server was installed, as in an export. Requires that version's `manifest`.
    pub origin: Option<Box<Origin>>,
}

/// An OpenAPI document (Swagger 2.0, OpenAPI 3.0 to 3.2), with the URL and credentials of the service that it describes.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct OpenApiSource {
    /// Text of the document in JSON or YAML, at most 32 MiB. A JSON document may also be included as an object.
    #[serde(
        default,
        deserialize_with = "optional_text_or_json",
        skip_serializing_if = "Option::is_none"
    )]
    #[schema(value_type = Option<Object>)]
    pub document: Option<String>,
    /// URL from which the document is fetched once.
    pub url: Option<String>,
    /// The base URL of the service. Default: the URL in the document.
    pub base_url: Option<String>,
    /// Tags, beginnings of paths and IDs of the operations that become tools; empty for all.
    pub operations: Option<Vec<String>>,
    /// Credentials for the security schemes of the document, by the names of the schemes: a key, a token, or
    /// `USER:PASSWORD`. `null` removes a credential.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schema(value_type = BTreeMap<String, Option<String>>)]
    pub security: BTreeMap<String, Option<ClearText>>,
    /// Parts of the document that were left out. Only within the node.
    #[serde(skip)]
    #[schema(ignore)]
    pub notes: Vec<String>,
    /// Security schemes that operations require and for which `security` has no credential. Only within the node.
    #[serde(skip)]
    #[schema(ignore)]
    pub missing_credentials: Vec<String>,
}

impl fmt::Debug for OpenApiSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let bytes = self.document.as_ref().map(String::len);
        write!(f, "OpenApiSource({bytes:?} bytes, {:?})", self.base_url)
    }
}

/// Changes to a server. Absent fields keep their values.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ServerPatch {
    /// Title. Publishes a new version of a `local/` manifest; other manifests cannot be changed this way.
    pub title: Option<String>,
    /// Description, with the same rule as for `title`.
    pub description: Option<String>,
    /// New version of the manifest, with the same name.
    pub manifest: Option<Box<ServerJson>>,
    /// Whether the server is enabled.
    pub enabled: Option<bool>,
    /// URL of the server. A server that ran as a process is then reached at this URL.
    pub url: Option<String>,
    /// Transport for the URL: `streamable-http` or `sse`.
    pub transport: Option<TransportKind>,
    /// New OpenAPI document, base URL or credentials.
    pub openapi: Option<OpenApiSource>,
    /// New URL or descriptors of a gRPC service.
    pub grpc: Option<GrpcSource>,
    /// HTTP headers to set; `null` removes a header.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schema(value_type = BTreeMap<String, Option<String>>)]
    pub headers: BTreeMap<String, Option<ClearText>>,
    /// Names of the client's HTTP headers to pass on to an MCP server with a URL. Replaces all names.
    pub pass_headers: Option<Vec<String>>,
    /// Program. A server that had a URL then runs as a process.
    pub command: Option<String>,
    /// Arguments of the program. Replaces all arguments.
    pub args: Option<Vec<String>>,
    /// Working directory of the program; empty for the node's.
    pub cwd: Option<String>,
    /// Environment variables to set; `null` removes a variable.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schema(value_type = BTreeMap<String, Option<String>>)]
    pub env: BTreeMap<String, Option<ClearText>>,
    /// Values of secrets that the changed server refers to and that are not set. They are stored together with the change.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schema(value_type = BTreeMap<String, String>)]
    pub missing_secrets: BTreeMap<crate::access::SecretName, ClearText>,
    /// Labels of the server. Replaces all labels.
    pub labels: Option<Vec<String>>,
    /// Owner of the server.
    pub owner: Option<String>,
    /// Call timeout in milliseconds; 0 for the node's default.
    pub call_timeout_ms: Option<u64>,
    /// Start timeout in milliseconds; 0 for the node's default.
    pub start_timeout_ms: Option<u64>,
    /// Callers that share one connection or process.
    pub sharing: Option<Sharing>,
    /// Accounts at the server that calls use.
    pub accounts: Option<Accounts>,
    /// Audience of tokens for the server, to exchange the access tokens of callers (RFC 8693); empty for no exchange.
    pub token_audience: Option<String>,
    /// Call timeouts of single tools in milliseconds, by name; 0 for the timeout of the server. Other tools keep their
    /// timeouts.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub tool_timeouts_ms: BTreeMap<String, u32>,
    /// Time in milliseconds after which an MCP client gets the answer that its tool call is still running; 0 turns this
    /// off.
    pub answer_within_ms: Option<u32>,
    /// `answer_within_ms` of single tools, by name; 0 for that of the server. Other tools keep their times.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub tool_answer_within_ms: BTreeMap<String, u32>,
    /// Maximum number of concurrent calls per connection; 0 for the node's default.
    pub calls_max: Option<u32>,
    /// Whether a command runs once more for each set of client capabilities.
    pub process_per_capabilities: Option<bool>,
    /// Whether the processes of further people run the command as it is: without what its recipe changes for them, and in the
    /// node's home folder unless they have a sandbox. Applies only with a `sharing` or `accounts` that separates callers.
    pub as_is: Option<bool>,
    /// Generation of MCP in which the server is called, if it has both.
    pub generation: Option<McpGeneration>,
    /// Certificates in PEM format that are trusted for this server: of its authority, or its own; empty for none.
    pub ca_certificate: Option<String>,
    /// Changes of the sandbox of a command.
    pub sandbox: Option<SandboxChange>,
    /// Time without calls after which a command stops, in milliseconds; 0 keeps the process running.
    pub idle_stop_ms: Option<u64>,
    /// Name or label of the nodes that may run a command; empty for all nodes.
    pub on: Option<String>,
    /// Whether a command keeps nothing that later calls need. It may then move at any time, and run on several nodes.
    pub stateless: Option<bool>,
    /// Whether the files that a command keeps outside its private home folders are only caches or logs, or on a disk that all nodes
    /// share. They then do not bind it to its node.
    pub only_caches: Option<bool>,
    /// Whether the owners of a deployed server may deploy it. Their code can read the server's secrets and data.
    pub owners_deploy: Option<bool>,
    /// Number of processes of a stateless command, each on another node: 1 to 64.
    pub replicas: Option<u32>,
    /// Memory in bytes above which a process of a command is restarted: at least 10000000, or 0 for no limit of its own.
    pub memory_bytes_max: Option<u64>,
}

impl ServerPatch {
    /// Whether the patch sets the command, its arguments, or the URL of the server or service.
    pub fn names_command_or_url(&self) -> bool {
        let base_url = self.openapi.as_ref().and_then(|source| source.base_url.as_ref());
        let grpc_url = self.grpc.as_ref().and_then(|source| source.url.as_ref());
        let has_url = self.url.is_some() || base_url.is_some() || grpc_url.is_some();
        has_url || self.command.is_some() || self.args.is_some()
    }
}

/// Format of an import.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema, strum::IntoStaticStr)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum ImportFormat {
    /// `mcpServers` (or `servers`), the configuration of MCP clients.
    McpServers,
    /// A `server.json`, a list of them, or a page of the official registry API.
    ServerJson,
    /// A list in the format of the official registry of May 2025.
    Seed,
    /// A catalogue as JSON lines: server, name, author, description, repository, label, tools.
    Catalog,
}

/// Request to import servers.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ImportSource {
    /// Format of the content. Default: detected.
    pub format: Option<ImportFormat>,
    /// Text of the file. A JSON document may also be included as an object.
    #[serde(deserialize_with = "text_or_json")]
    #[schema(value_type = Object)]
    pub content: String,
    /// Return the report without changing anything.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub dry_run: bool,
    /// Absolute path or URL of the file, or another name that stands for it alone. A later import with the same value
    /// updates the servers of this one. Default: the import changes only the servers in `replace`.
    pub file: Option<String>,
    /// Names of servers that entries of the file may replace, although they were added manually or imported from another
    /// file. Without this, such an entry is rejected.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub replace: Vec<ServerName>,
    /// Absolute path of the project's folder on the node's machine, to which relative paths in the file refer.
    pub folder: Option<String>,
    /// Run the commands in the sandbox, where they can read the paths and reach the URLs in their entries. A new server whose package
    /// has a built-in recipe also gets that recipe's named hosts, readable paths, sharing and arguments for the sandbox.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub sandbox: bool,
}

fn optional_text_or_json<'de, D: serde::Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<String>, D::Error> {
    Ok(match Value::deserialize(deserializer)? {
        Value::Null => None,
        Value::String(text) => Some(text),
        json => Some(json.to_string()),
    })
}

fn text_or_json<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    Ok(match Value::deserialize(deserializer)? {
        Value::String(text) => text,
        json => json.to_string(),
    })
}

impl fmt::Debug for ImportSource {
    // The content of desktop clients' files holds secrets.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "ImportSource({}, {} bytes)",
            self.format.map_or("format not given", <&str>::from),
            self.content.len()
        )
    }
}

/// Result of an import.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct ImportReport {
    /// Number of servers that were added or changed.
    pub imported: u32,
    /// Number of entries without effect: the server already has the same content, or the entry connects a client to
    /// Troupe itself.
    pub skipped: u32,
    /// Names of the skipped servers on this cluster.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub skipped_names: Vec<ServerName>,
    /// Entries that could not be imported.
    pub rejected: Vec<RejectedImport>,
    /// Notes on changed or omitted parts of imported entries.
    pub notes: Vec<ImportNote>,
    /// Names of the imported servers on this cluster.
    pub names: Vec<ServerName>,
    /// Names of imported servers that were registered before and have changed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub updated_names: Vec<ServerName>,
    /// Names of imported servers that are disabled.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub disabled_names: Vec<ServerName>,
    /// Secrets that the servers need and that must be set.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub missing_secrets: Vec<MissingSecret>,
}

/// A secret that imported servers need and that must be set.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct MissingSecret {
    /// Name of the secret.
    pub name: SecretName,
    /// Names of the servers that need the secret.
    pub servers: Vec<ServerName>,
    /// Description of the value.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub description: Option<String>,
}

/// An entry that could not be imported.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RejectedImport {
    /// Position of the entry in the import, from 0.
    pub index: u32,
    /// Name in the entry; may be empty.
    pub name: String,
    /// Reason for the rejection.
    pub reason: String,
    /// The server that the entry would replace. To allow that, name it in `replace`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub would_replace: Option<ServerName>,
}

/// A note on a changed or omitted part of an imported entry.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ImportNote {
    /// Position of the entry in the import, from 0.
    pub index: u32,
    /// Name of the server on this cluster.
    pub name: ServerName,
    /// Text of the note.
    pub note: String,
}
