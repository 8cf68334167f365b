//! How a server is operated here: is it enabled, how is it reached, which secrets does it use.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::catalog::Origin;
use super::deployment::Deployment;
use super::grpc::GrpcDescriptors;
use super::hidden_args;
use super::libraries::{LastUpgrade, Libraries};
use super::placement::DataPath;
use super::sandbox::Sandbox;
use crate::access::{SecretName, SecretTemplate};
use crate::time::Timestamp;

/// The settings of a server.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, ToSchema)]
pub struct Operation {
    /// Whether the server is enabled. Troupe connects only to enabled servers, checks their health and offers their
    /// tools.
    pub enabled: bool,
    /// Transport; absent for an entry without a command or URL.
    pub transport: Option<Transport>,
    /// Labels that group servers.
    #[serde(default)]
    pub labels: Vec<String>,
    /// User who registered the server.
    #[serde(default)]
    pub owner: String,
    /// Call timeout in milliseconds. Default: the node's, which is ten minutes.
    pub call_timeout_ms: Option<u64>,
    /// Start timeout in milliseconds. Default: the node's, with additional time to install packages.
    pub start_timeout_ms: Option<u64>,
    /// Callers that share one connection or process.
    #[serde(default, skip_serializing_if = "Sharing::is_shared")]
    pub sharing: Sharing,
    /// Whether someone has set `sharing`. If false, each user has a separate process of most commands, and a separate session at
    /// a URL that issues session IDs.
    pub sharing_chosen: Option<bool>,
    /// Always true, except for a server from format 5 or earlier until all nodes have format 7. Troupe then migrates it to
    /// the defaults of a new server.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_agent_defaults: bool,
    /// Whether further people get their own home folders, and by default their own processes. True for every command once all
    /// nodes have format 7.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_personal_default: bool,
    /// Names of the client's HTTP headers that the server gets, in lower case.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub pass_headers: Vec<String>,
    /// Whose account at the server is used for calls.
    #[serde(default, skip_serializing_if = "Accounts::are_shared")]
    pub accounts: Accounts,
    /// Audience of tokens for the server. Troupe then exchanges the access token of a caller for a token with this
    /// audience (RFC 8693), and uses it as the value `token` of the caller's account.
    pub token_audience: Option<String>,
    /// Call timeouts of single tools in milliseconds, by name. Other tools have the call timeout of the server.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub tool_timeouts_ms: BTreeMap<String, u32>,
    /// Time in milliseconds after which an MCP client gets the answer that its tool call is still running. The call
    /// then continues without its caller. Default: a call ends when its caller leaves.
    pub answer_within_ms: Option<u32>,
    /// `answer_within_ms` of single tools, by name. Other tools have that of the server.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub tool_answer_within_ms: BTreeMap<String, u32>,
    /// Maximum number of concurrent calls per connection. Default: the node's.
    pub calls_max: Option<u32>,
    /// Whether a command runs once more for each set of client capabilities. Default: all clients use the same process.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub process_per_capabilities: bool,
    /// Whether the processes of further people run the command as it is: without what its recipe changes for them, and in the
    /// node's home folder unless they have a sandbox. Applies only with a `sharing` or `accounts` that separates callers.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub as_is: bool,
    /// Generation of MCP in which the server is called. Absent for a URL without a choice.
    pub generation: Option<McpGeneration>,
    /// Certificates in PEM format that are trusted for this server: of its authority, or its own.
    pub ca_certificate: Option<String>,
    /// Permissions of a process in its sandbox; absent without a sandbox.
    pub sandbox: Option<Sandbox>,
    /// Whether an administrator has consented that a process without a sandbox can read the node's secrets, also for other callers.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unconfined: bool,
    /// How the libraries of a sandboxed package are resolved.
    #[serde(default, skip_serializing_if = "Libraries::is_default")]
    pub libraries: Libraries,
    /// The last upgrade of a process, which can be undone.
    pub last_upgrade: Option<LastUpgrade>,
    /// The last deploys of the server, the latest first. After an undo, the command names an earlier one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub deployments: Vec<Deployment>,
    /// Whether the owners of a deployed server may deploy it. Their code can read the server's secrets and data.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub owners_deploy: bool,
    /// Time without calls after which a process stops, in milliseconds. Default: the process keeps running.
    pub idle_stop_ms: Option<u64>,
    /// Name or label of the nodes that may run a process. Default: all nodes.
    pub on: Option<String>,
    /// Whether a process keeps nothing that later calls need. It may then move at any time, and run on several nodes.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub stateless: bool,
    /// Whether the files that a command keeps outside its private home folders are only caches or logs, or on a disk that all nodes
    /// share. They then do not bind it to its node.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub only_caches: bool,
    /// Number of processes of a stateless server, each on another node. Default: 1.
    pub replicas: Option<u32>,
    /// Memory in bytes above which a process is restarted. Default: only the node has a limit.
    pub memory_bytes_max: Option<u64>,
    /// Whether files that Troupe cannot carry bind the server to its node. True for every command that has `has_agent_defaults`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub stays_with_files: bool,
    /// The data file or folder that the options, arguments or variables of a command name. Absent if they name none.
    pub data_path: Option<DataPath>,
    /// Name of the server's folder in `servers/` on each node. A rename keeps it. Default: the server's name.
    pub folder: Option<String>,
    /// Names that the server had before, the latest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub former_names: Vec<String>,
    /// Entry of a catalogue from which the server was installed. Only administrators see it.
    pub origin: Option<Box<Origin>>,
    /// Time of the last request to restart the server. Every node then replaces its connections to the server.
    pub restarted_at: Option<Timestamp>,
}

impl Operation {
    /// The name of the folder of the server with this name.
    pub fn folder_of<'a>(&'a self, name: &'a super::ServerName) -> &'a str {
        self.folder.as_deref().unwrap_or(name.as_str())
    }

    /// Whether the server is a process of a node.
    pub fn is_process(&self) -> bool {
        matches!(self.transport, Some(Transport::Stdio { .. }))
    }

    /// Whether the server still lacks today's defaults. Until its migration, it keeps its sharing and its nodes, on which all
    /// nodes of a rolling upgrade must agree.
    pub fn awaits_migration(&self) -> bool {
        !self.has_agent_defaults
    }

    /// Whether the server is a command that still lacks the default of a process for each person.
    pub fn awaits_personal_default(&self) -> bool {
        self.is_process() && !self.has_personal_default
    }

    /// Whether the processes with personal homes are placed in shares of the people.
    pub fn has_shares(&self) -> bool {
        self.has_personal_default && !self.stateless
    }

    /// Whether an option gives people their own connections or processes.
    pub fn separates_callers(&self) -> bool {
        !self.sharing.is_shared() || !self.accounts.are_shared()
    }

    /// Whether the server is a command, and none of its options says who shares its process.
    pub fn leaves_sharing_open(&self) -> bool {
        self.is_process() && self.sharing_chosen != Some(true) && !self.separates_callers() && !self.stateless
    }

    /// Whether the server is an MCP server at a URL.
    pub fn has_url(&self) -> bool {
        matches!(
            self.transport,
            Some(Transport::StreamableHttp { .. } | Transport::Sse { .. })
        )
    }

    /// Whether all users share a session at the URL although that was never chosen, as before format 4.
    pub fn has_unchosen_shared_session(&self) -> bool {
        let is_shared = self.sharing.is_shared() && self.accounts.are_shared();
        self.has_url() && is_shared && self.sharing_chosen.is_none()
    }

    /// Whether clients use the same process, whatever their capabilities are.
    pub fn has_one_process(&self) -> bool {
        self.is_process() && !self.process_per_capabilities && self.sharing != Sharing::PerSession
    }

    /// Whether a principal's clients without a window or session use the same process, whatever their capabilities are.
    pub fn has_one_process_per_principal(&self) -> bool {
        let is_per_session = self.sharing == Sharing::PerSession && self.accounts.are_shared();
        !self.awaits_migration() && self.is_process() && is_per_session && !self.process_per_capabilities
    }

    /// Whether each window gets its own session if the server issues session IDs, although nobody has chosen a sharing.
    pub fn has_session_per_window(&self) -> bool {
        let has_default_sharing = self.sharing.is_shared() && self.sharing_chosen == Some(false);
        !self.awaits_migration() && self.has_url() && has_default_sharing
    }

    /// The call timeout in this entry, if any: that of the tool, or that of the server.
    pub fn call_time_max(&self, tool: Option<&str>) -> Option<Duration> {
        let of_tool = tool.and_then(|tool| self.tool_timeouts_ms.get(tool));
        let of_tool = of_tool.map(|ms| Duration::from_millis(u64::from(*ms)));
        of_tool.or_else(|| self.call_timeout_ms.map(Duration::from_millis))
    }

    /// Whether calls of any tool are answered early.
    pub fn has_long_calls(&self) -> bool {
        self.answer_within_ms.is_some() || !self.tool_answer_within_ms.is_empty()
    }

    /// The time after which a call of this tool is answered early: that of the tool, or that of the server. `None` if
    /// calls of the tool end with their caller.
    pub fn answer_within(&self, tool: &str) -> Option<Duration> {
        let of_tool = self.tool_answer_within_ms.get(tool).copied();
        let ms = of_tool.or(self.answer_within_ms)?;
        Some(Duration::from_millis(u64::from(ms)))
    }
}

/// Callers that share one connection or process of a server. If callers do not share, Troupe uses a separate connection
/// for health checks and for the lists of `/mcp`.
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    Default,
    Serialize,
    Deserialize,
    ToSchema,
    strum::IntoStaticStr,
    strum::EnumString,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum Sharing {
    /// All callers share one connection.
    #[default]
    Shared,
    /// Each principal has a separate connection. For servers that keep private data between calls.
    PerPrincipal,
    /// Each window of `troupe connect` and each MCP session has a separate connection or process. Clients with neither,
    /// such as the chat and the API, share that of their principal.
    PerSession,
}

impl Sharing {
    /// Whether all callers share one connection.
    pub fn is_shared(&self) -> bool {
        *self == Self::Shared
    }
}

/// Generation of MCP in which a server is called, if it has both.
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    Serialize,
    Deserialize,
    ToSchema,
    strum::IntoStaticStr,
    strum::EnumString,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum McpGeneration {
    /// That of each client, if the server has a URL, is stateless or has a process for each session. Otherwise `legacy`.
    Auto,
    /// Up to 2025-11-25, where a tool asks its questions during the call.
    Legacy,
    /// From 2026-07-28, where a tool returns its questions as `input_required`.
    Modern,
}

/// Accounts at a server that calls use.
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    Default,
    Serialize,
    Deserialize,
    ToSchema,
    strum::IntoStaticStr,
    strum::EnumString,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum Accounts {
    /// All callers use the credentials in the server's entry.
    #[default]
    Shared,
    /// Each person and program uses their own account, which they connect once. Each account has a separate connection
    /// or process.
    Personal,
}

impl Accounts {
    /// Whether all callers use one account.
    pub fn are_shared(&self) -> bool {
        *self == Self::Shared
    }
}

/// Transport of a server.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Transport {
    /// A process that communicates over standard input and output.
    Stdio {
        /// Program: a path, or a name that is searched on PATH. No shell is used.
        command: String,
        /// Arguments of the program.
        #[serde(default)]
        args: Vec<String>,
        /// Working directory. Default: the node's.
        cwd: Option<String>,
        /// Additional environment variables.
        #[serde(default)]
        env: BTreeMap<String, SecretTemplate>,
    },
    /// A server with the transport streamable HTTP.
    StreamableHttp {
        /// URL of the server, `http` or `https`.
        url: String,
        /// HTTP headers that are sent with each request.
        #[serde(default)]
        headers: BTreeMap<String, SecretTemplate>,
    },
    /// A server with the transport HTTP with server-sent events (MCP 2024-11-05).
    Sse {
        /// URL of the event stream, `http` or `https`.
        url: String,
        /// HTTP headers that are sent with each request.
        #[serde(default)]
        headers: BTreeMap<String, SecretTemplate>,
    },
    /// An HTTP service whose operations become tools, as described by an OpenAPI document.
    #[serde(rename = "openapi")]
    OpenApi {
        /// The document.
        document: OpenApiDocument,
        /// Base URL of the service, `http` or `https`.
        base_url: String,
        /// HTTP headers that are sent with each request.
        #[serde(default)]
        headers: BTreeMap<String, SecretTemplate>,
        /// Credentials for the security schemes of the document, by the names of the schemes.
        #[serde(default)]
        security: BTreeMap<String, SecretTemplate>,
    },
    /// A gRPC service whose methods become tools.
    Grpc {
        /// The URL of the service: `https` for TLS, `http` for a connection without TLS.
        url: String,
        /// Metadata that is sent with each call.
        #[serde(default)]
        headers: BTreeMap<String, SecretTemplate>,
        /// Descriptors of the service. Default: server reflection.
        descriptors: Option<GrpcDescriptors>,
    },
}

/// The OpenAPI document of a server. The text itself is stored separately, because entries must be small.
#[derive(Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct OpenApiDocument {
    /// First hexadecimal digits of the text's SHA-256.
    pub digest: String,
    /// Size of the text in bytes.
    pub bytes: u64,
    /// URL from which the document was fetched.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
    /// Tags, beginnings of paths and IDs of the operations that become tools. Default: all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub operations: Vec<String>,
    /// Notes on missing credentials, and the first 20 on parts of the document that were left out or changed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
    /// Text of the document. Only until it is stored.
    #[serde(skip)]
    #[schema(ignore)]
    pub text: Option<Arc<str>>,
}

impl fmt::Debug for OpenApiDocument {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "OpenApiDocument({}, {} bytes)", self.digest, self.bytes)
    }
}

impl Transport {
    /// The name of the transport, as it is written in JSON.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Stdio { .. } => "stdio",
            Self::StreamableHttp { .. } => "streamable_http",
            Self::Sse { .. } => "sse",
            Self::OpenApi { .. } => "openapi",
            Self::Grpc { .. } => "grpc",
        }
    }

    /// Whether Troupe implements the MCP server, based on a description of a service.
    pub fn is_described(&self) -> bool {
        matches!(self, Self::OpenApi { .. } | Self::Grpc { .. })
    }

    /// The command line or address in lists for administrators. Values whose names mark them as credentials are hidden.
    /// For other users, see [`super::Audience::endpoint`].
    pub(super) fn endpoint(&self) -> String {
        match self.without_named_credentials() {
            Self::Stdio { command, args, .. } => [vec![command], args].concat().join(" "),
            Self::StreamableHttp { url, .. } | Self::Sse { url, .. } | Self::Grpc { url, .. } => url,
            Self::OpenApi { base_url, .. } => base_url,
        }
    }

    /// Whether a part of the URL or of the command line looks like a credential, and is no reference to a secret.
    pub fn has_clear_credentials(&self) -> bool {
        if let Self::StreamableHttp { url, .. } | Self::Sse { url, .. } = self
            && let Ok(parsed) = url::Url::parse(url)
        {
            let is_clear = |value: &str| !value.is_empty() && !SecretTemplate::is_meant_by(value);
            return (parsed.password().is_some() && is_clear(url))
                || parsed
                    .query_pairs()
                    .any(|(name, value)| hidden_args::names_credential(&name) && is_clear(&value));
        }
        let Self::Stdio { args, .. } = self else {
            return false;
        };
        let Self::Stdio { args: shown, .. } = self.without_named_credentials() else {
            return false;
        };
        // Addresses are shown in their normal form, which alone hides nothing.
        let is_hidden =
            |(arg, shown): &(&String, String)| shown.len() < arg.len() || shown.contains(hidden_args::HIDDEN);
        args.iter()
            .zip(shown)
            .filter(is_hidden)
            .any(|(arg, _)| !arg.contains("${"))
    }

    /// The transport with addresses without user, query and fragment, and without arguments whose names mark them as
    /// credentials.
    fn without_named_credentials(&self) -> Self {
        let mut shown = self.clone();
        match &mut shown {
            Self::Stdio { args, .. } => hidden_args::hide(args),
            Self::StreamableHttp { url, .. } | Self::Sse { url, .. } | Self::Grpc { url, .. } => {
                *url = address_for_people(url);
            }
            Self::OpenApi {
                base_url, document, ..
            } => {
                *base_url = address_for_people(base_url);
                document.url = document.url.as_deref().map(address_for_people);
            }
        }
        shown
    }

    /// The secrets to which the transport refers: in headers, variables, credentials, the URL or the command line.
    pub fn secrets(&self) -> Vec<SecretName> {
        let texts: Vec<&String> = match self {
            Self::Stdio {
                command, args, cwd, ..
            } => [command].into_iter().chain(args).chain(cwd).collect(),
            Self::StreamableHttp { url, .. } | Self::Sse { url, .. } => vec![url],
            Self::OpenApi { .. } | Self::Grpc { .. } => Vec::new(),
        };
        let in_texts = texts
            .into_iter()
            .filter(|text| SecretTemplate::is_meant_by(text))
            .filter_map(|text| SecretTemplate::new(text.as_str()).ok());
        let in_values = self.templates().map(|(_, template)| template.clone());
        in_values
            .chain(in_texts)
            .flat_map(|template| template.secrets())
            .collect()
    }

    /// The names of the values that each person enters for the server: `token` where the transport refers to
    /// `${secret:mine/token}`. Sorted, without repetitions.
    pub fn account_values(&self) -> Vec<String> {
        let secrets = self.secrets();
        let values = secrets.iter().filter_map(SecretName::account_value);
        let values: BTreeSet<&str> = values.collect();
        values.into_iter().map(str::to_owned).collect()
    }

    /// The transport without the headers, variables and credentials that differ between accounts.
    #[must_use]
    pub fn without_account_values(&self) -> Self {
        let mut shared = self.clone();
        let is_shared = |template: &SecretTemplate| {
            let secrets = template.secrets();
            !secrets.iter().any(|secret| secret.account_value().is_some())
        };
        match &mut shared {
            Self::Stdio { env: values, .. }
            | Self::StreamableHttp { headers: values, .. }
            | Self::Sse { headers: values, .. }
            | Self::Grpc { headers: values, .. } => values.retain(|_, template| is_shared(template)),
            Self::OpenApi {
                headers, security, ..
            } => {
                headers.retain(|_, template| is_shared(template));
                security.retain(|_, template| is_shared(template));
            }
        }
        shared
    }

    /// The values of headers, variables and credentials, with their names.
    pub fn templates(&self) -> impl Iterator<Item = (&str, &SecretTemplate)> {
        let (values, more) = match self {
            Self::Stdio { env, .. } => (env, None),
            Self::StreamableHttp { headers, .. } | Self::Sse { headers, .. } | Self::Grpc { headers, .. } => {
                (headers, None)
            }
            Self::OpenApi {
                headers, security, ..
            } => (headers, Some(security)),
        };
        values
            .iter()
            .chain(more.into_iter().flatten())
            .map(|(name, template)| (name.as_str(), template))
    }
}

/// An address without user, query and fragment; other texts stay unchanged.
pub(super) fn address_for_people(text: &str) -> String {
    if SecretTemplate::is_meant_by(text) {
        return template_for_people(text);
    }
    let Ok(mut url) = url::Url::parse(text) else {
        return text.to_owned();
    };
    if !url.has_host() {
        return text.to_owned();
    }
    url.set_query(None);
    url.set_fragment(None);
    // Both fail only for addresses that cannot have a user, which then have none to hide.
    let _ = url.set_username("");
    let _ = url.set_password(None);
    url.into()
}

/// Like [`address_for_people`], for an address that refers to secrets and is therefore not a valid URL.
fn template_for_people(text: &str) -> String {
    // References may contain a # of their own.
    let mut is_reference = false;
    let ends_address = |c: char| {
        is_reference = c == '{' || (is_reference && c != '}');
        !is_reference && matches!(c, '?' | '#')
    };
    let address = text.split(ends_address).next().unwrap_or_default();
    let Some((scheme, rest)) = address.split_once("://") else {
        return address.to_owned();
    };
    format!(
        "{scheme}://{}",
        rest.rsplit_once('@').map_or(rest, |(_, rest)| rest)
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_endpoint_shows_no_credentials() {
        let transport = Transport::StreamableHttp {
            url: "https://user:pass@host.example/mcp?key=abc#x".into(),
            headers: BTreeMap::new(),
        };
        assert_eq!(transport.endpoint(), "https://host.example/mcp");
        let referring = Transport::StreamableHttp {
            url: "https://host.example/${secret:corp:apps#team}/mcp?key=${secret:key}".into(),
            headers: BTreeMap::new(),
        };
        assert_eq!(
            referring.endpoint(),
            "https://host.example/${secret:corp:apps#team}/mcp"
        );
    }

    #[test]
    fn values_of_accounts_are_named_once_and_left_out_of_the_shared_connection() {
        let template = |text: &str| SecretTemplate::new(text).unwrap_or(SecretTemplate::literal(""));
        let transport = Transport::StreamableHttp {
            url: "https://host.example/${secret:mine/team}".into(),
            headers: BTreeMap::from([
                (
                    "Authorization".to_owned(),
                    template("Bearer ${secret:mine/token}"),
                ),
                ("X-Again".to_owned(), template("${secret:mine/token}")),
                ("X-Shared".to_owned(), template("${secret:key}")),
            ]),
        };
        assert_eq!(transport.account_values(), ["team", "token"]);
        let shared = transport.without_account_values();
        let names: Vec<&str> = shared.templates().map(|(name, _)| name).collect();
        assert_eq!(names, ["X-Shared"]);
    }

    #[test]
    fn secrets_in_urls_and_arguments_are_found() {
        let http = Transport::StreamableHttp {
            url: "https://user@${secret:host}/mcp?key=${secret:key}".into(),
            headers: BTreeMap::from([("X".to_owned(), SecretTemplate::literal("$1"))]),
        };
        let names = |transport: &Transport| -> Vec<String> {
            let secrets = transport.secrets().into_iter();
            secrets.map(|name| name.to_string()).collect()
        };
        assert_eq!(names(&http), ["host", "key"]);
        assert_eq!(http.endpoint(), "https://${secret:host}/mcp");
        let stdio = Transport::Stdio {
            command: "x".into(),
            args: vec!["--price=$5".into(), "--key=${secret:key}".into()],
            cwd: Some("/${secret:folder}".into()),
            env: BTreeMap::new(),
        };
        assert_eq!(names(&stdio), ["key", "folder"]);
    }
}
