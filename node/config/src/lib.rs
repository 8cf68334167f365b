//! The node's settings: what they are, their defaults, and how they are read.
//!
//! # Layout
//! - this file: the settings themselves, one struct per section of `cluster.toml`;
//! - `address`: the public address;
//! - `cluster`, `documents`, `store`, `backup`, `call_records`, `console`: the sections of these names;
//! - `bounded`: numbers with limits; `text`, `labels`: texts with a fixed form; `network`: addresses and address ranges;
//! - `load`: precedence (flags, environment, file, default) and where the file is; `paths`: relative paths in the file;
//! - `oauth`: authorization servers; `glazyr`: screens; `media`: speech, vision and embeddings;
//! - `tls`: the certificate of the port for people and clients; `telemetry`: export of traces, metrics and logs;
//! - `error`, `wording`: messages about a wrong setting: its place, its value, and what is valid.
//!
//! An empty text means "not set". `cluster.toml` at the top of the repository documents every setting; a test compares both.

mod address;
mod backup;
mod bounded;
mod call_records;
mod capacity;
mod cluster;
mod console;
mod documents;
mod error;
mod glazyr;
mod labels;
mod load;
mod media;
mod network;
mod oauth;
mod paths;
mod secrets;
mod shared;
mod store;
mod telemetry;
#[cfg(test)]
mod tests;
mod text;
mod tls;
mod wording;

use std::{collections::BTreeMap, net::SocketAddr};

use serde::{Deserialize, Serialize};
use troupe_monitoring::events::Webhook;
use troupe_protocol::approval::{Approval, ApprovalRule};
use troupe_protocol::cluster::NodeLabels;

pub use address::is_plain_path;
pub use backup::BackupConfig;
pub use bounded::{Bounded, BoundedOrZero, Price};
pub use call_records::CallRecordsConfig;
pub use capacity::CapacityConfig;
pub use cluster::{CLUSTER_LISTEN_DEFAULT, ClusterConfig, ListenChoice};
pub use console::ConsoleConfig;
pub use documents::DocumentsConfig;
pub use error::ConfigError;
pub use glazyr::{GlazyrConfig, ScreenSource};
pub use labels::{Label, ZoneChoice};
pub use load::{
    Flags, environment, load, read_key_file, read_passphrase_file, read_secret_file, settings_file,
};
pub use media::{EmbeddingConfig, SpeechConfig, VisionConfig};
pub use network::{Network, socket_address};
pub use oauth::{AutoSwitch, OauthConfig, ProviderChoice};
pub use secrets::{SecretSourceConfig, VaultLoginMethod};
pub use shared::without_secret;
pub use store::StoreConfig;
pub use telemetry::{Ratio, TelemetryConfig};
pub use text::{ApiChoice, HttpUrl, JsonObject, LogFilter, NameChoice, SpokenLanguage};
pub use tls::{AcmeConfig, TlsConfig};

const KIB: u64 = 1024;
const MIB: u64 = 1024 * KIB;
const SECOND_MS: u64 = 1_000;
const MINUTE_MS: u64 = 60 * SECOND_MS;
const HOUR_MS: u64 = 60 * MINUTE_MS;

/// All settings of a node.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    /// The node process.
    pub node: NodeConfig,
    /// Connections to other nodes.
    pub cluster: ClusterConfig,
    /// Limits on what the cluster stores.
    pub capacity: CapacityConfig,
    /// Level and format of the log.
    pub log: LogConfig,
    /// The port for people and clients.
    pub edge: EdgeConfig,
    /// Authorization servers whose accounts are accepted.
    pub oauth: OauthConfig,
    /// MCP endpoints (`/mcp…`).
    pub mcp: McpConfig,
    /// Restarts of failed actors.
    pub runtime: RuntimeConfig,
    /// Encryption of the secrets that Troupe stores.
    pub vault: VaultConfig,
    /// Sources of secrets outside of Troupe, by name.
    pub secrets: BTreeMap<String, SecretSourceConfig>,
    /// Connections to MCP servers.
    pub upstream: UpstreamConfig,
    /// Health checks of MCP servers.
    pub health: HealthConfig,
    /// Selection of server and tool for a question.
    pub router: RouterConfig,
    /// Speech recognition and output.
    pub speech: SpeechConfig,
    /// Image description.
    pub vision: VisionConfig,
    /// Embeddings.
    pub embedding: EmbeddingConfig,
    /// Model downloads.
    pub models: ModelsConfig,
    /// Conversations.
    pub conversation: ConversationConfig,
    /// Documents.
    pub documents: DocumentsConfig,
    /// The data folder.
    pub store: StoreConfig,
    /// Scheduled backups.
    pub backup: BackupConfig,
    /// The audit log.
    pub audit: AuditConfig,
    /// Call records.
    pub call_records: CallRecordsConfig,
    /// The history of calls, and events.
    pub console: ConsoleConfig,
    /// Export of traces, metrics and logs.
    pub telemetry: TelemetryConfig,
    /// Screen reading.
    pub glazyr: GlazyrConfig,
}

/// `[node]`
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct NodeConfig {
    /// Data folder; empty: the default of the platform.
    pub data: String,
    /// Name of the node; empty: derived from the host name at the first start, then kept.
    pub name: NameChoice,
    /// Labels of the node. A server can require one.
    pub labels: Vec<Label>,
    /// Zone of the node; empty: none.
    pub zone: ZoneChoice,
    /// Shutdown timeout, after which the node exits anyway.
    pub shutdown_timeout_ms: Bounded<100, { 10 * MINUTE_MS }>,
    /// Folder with setup files that the cluster applies; empty: none.
    pub setup_folder: String,
    /// Whether objects that leave the setup folder are removed.
    pub setup_prune: bool,
    /// Whether a change of the setup folder with a risk is refused.
    pub setup_strict: bool,
}

impl NodeConfig {
    /// The labels and the zone, as the cluster stores them.
    pub fn node_labels(&self) -> NodeLabels {
        NodeLabels {
            labels: self
                .labels
                .iter()
                .map(|label| label.as_str().to_owned())
                .collect(),
            zone: self.zone.get().map(str::to_owned),
        }
    }
}

impl Default for NodeConfig {
    fn default() -> Self {
        Self {
            data: String::new(),
            name: NameChoice::default(),
            labels: Vec::new(),
            zone: ZoneChoice::default(),
            shutdown_timeout_ms: const { Bounded::new(10 * SECOND_MS) },
            setup_folder: String::new(),
            setup_prune: false,
            setup_strict: false,
        }
    }
}

/// `[log]`
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct LogConfig {
    /// Log levels, optionally per module.
    pub filter: LogFilter,
    /// Format of log lines.
    pub format: LogFormat,
}

/// A format of log lines.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "snake_case")]
pub enum LogFormat {
    /// Aligned text, coloured on a terminal.
    #[default]
    Human,
    /// One JSON object per line.
    Json,
}

/// `[edge]`
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct EdgeConfig {
    /// Address and port to listen on.
    #[serde(deserialize_with = "network::deserialize_socket_address")]
    pub listen: SocketAddr,
    /// Public address of the cluster, for example that of a reverse proxy.
    pub public_url: HttpUrl,
    /// Whether callers without a key get the role user on `/mcp…` and `/v0.1…`. Loopback only.
    pub open: bool,
    /// Whether callers without a key may read the registry (`GET /v0.1/…`), from every web origin. VS Code and GitHub Copilot need
    /// this: enter the cluster's address as the MCP registry URL in your Copilot policies. The servers do not become public.
    pub registry_public: bool,
    /// Whether users may create and use API keys of their own.
    pub user_keys: bool,
    /// Whether users may connect and use clients that sign in with OAuth; `auto` follows `user_keys`.
    pub user_clients: AutoSwitch,
    /// Additional `Host` names, besides the listening address and loopback names.
    pub hosts_allowed: Vec<String>,
    /// Additional web origins whose pages may call the node.
    pub origins_allowed: Vec<String>,
    /// Reverse proxies whose `X-Forwarded-For` names the client.
    pub trusted_proxies: Vec<Network>,
    /// Maximum size of a request body of the API.
    pub body_bytes_max: Bounded<KIB, { 256 * MIB }>,
    /// Timeout for receiving a request body.
    pub body_timeout_ms: Bounded<100, HOUR_MS>,
    /// Timeout for receiving the headers of a request, and idle timeout of connections.
    pub header_timeout_ms: Bounded<100, HOUR_MS>,
    /// Maximum size of the first line and the headers of a request.
    pub header_bytes_max: Bounded<{ 8 * KIB }, MIB>,
    /// A client that reads nothing of its response for this time is disconnected.
    pub write_stall_timeout_ms: Bounded<100, HOUR_MS>,
    /// Timeout of an API request.
    pub request_timeout_ms: Bounded<100, HOUR_MS>,
    /// Maximum number of connections; further ones get 503.
    pub connections_max: Bounded<1, 1_000_000>,
    /// Maximum number of WebSockets on `/api/v1/live`.
    pub live_clients_max: Bounded<1, 100_000>,
    /// Maximum number of events that queue for a slow live client, which is then notified of the gap.
    pub live_queue_events_max: Bounded<8, 65_536>,
    /// Interval at which live clients receive the state of all actors.
    pub live_actors_interval_ms: Bounded<500, MINUTE_MS>,
    /// The TLS certificate; none: plain HTTP.
    pub tls: TlsConfig,
    /// The authority that issues the certificate.
    pub acme: AcmeConfig,
}

impl EdgeConfig {
    /// The setting that keeps users from connecting clients, if one does.
    pub fn setting_against_user_clients(&self) -> Option<&'static str> {
        match self.user_clients {
            AutoSwitch::Auto if !self.user_keys => Some("edge.user_keys"),
            AutoSwitch::Off => Some("edge.user_clients"),
            AutoSwitch::Auto | AutoSwitch::On => None,
        }
    }

    /// Whether unencrypted requests can cross a network: other machines reach the port, and neither TLS nor a proxy is
    /// configured.
    pub fn is_unencrypted(&self) -> bool {
        let is_https = |url: url::Url| url.scheme() == "https";
        let has_proxy = !self.hosts_allowed.is_empty() || self.public_url.get().is_some_and(is_https);
        !self.listen.ip().is_loopback() && !self.tls.is_on() && !has_proxy
    }
}

impl Default for EdgeConfig {
    fn default() -> Self {
        Self {
            listen: SocketAddr::from(([127, 0, 0, 1], 7500)),
            public_url: HttpUrl::default(),
            open: false,
            registry_public: false,
            user_keys: true,
            user_clients: AutoSwitch::Auto,
            hosts_allowed: Vec::new(),
            origins_allowed: Vec::new(),
            trusted_proxies: Vec::new(),
            body_bytes_max: const { Bounded::new(16 * MIB) },
            body_timeout_ms: const { Bounded::new(30 * SECOND_MS) },
            header_timeout_ms: const { Bounded::new(30 * SECOND_MS) },
            header_bytes_max: const { Bounded::new(64 * KIB) },
            write_stall_timeout_ms: const { Bounded::new(30 * SECOND_MS) },
            request_timeout_ms: const { Bounded::new(2 * MINUTE_MS) },
            connections_max: const { Bounded::new(12_288) },
            live_clients_max: const { Bounded::new(1_024) },
            live_queue_events_max: const { Bounded::new(512) },
            live_actors_interval_ms: const { Bounded::new(500) },
            tls: TlsConfig::default(),
            acme: AcmeConfig::default(),
        }
    }
}

/// `[mcp]`
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct McpConfig {
    /// Maximum size of a message from a client.
    pub body_bytes_max: Bounded<KIB, { 256 * MIB }>,
    /// Maximum number of legacy sessions.
    pub sessions_max: Bounded<1, 1_000_000>,
    /// Idle timeout of a legacy session.
    pub session_idle_timeout_ms: Bounded<SECOND_MS, { 24 * HOUR_MS }>,
    /// Whether to accept clients that accept only JSON, for responses that need no stream.
    pub accept_json_only: bool,
    /// For how long a read counts for rules with `after`.
    pub read_mark_ms: Bounded<SECOND_MS, { 30 * 24 * HOUR_MS }>,
}

impl Default for McpConfig {
    fn default() -> Self {
        Self {
            body_bytes_max: const { Bounded::new(8 * MIB) },
            sessions_max: const { Bounded::new(10_000) },
            session_idle_timeout_ms: const { Bounded::new(30 * MINUTE_MS) },
            accept_json_only: true,
            read_mark_ms: const { Bounded::new(HOUR_MS) },
        }
    }
}

/// `[runtime]`
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct RuntimeConfig {
    /// Maximum number of restarts per supervisor within `restart_window_ms`.
    pub restarts_max: Bounded<0, 1_000>,
    /// Time window in which restarts are counted.
    pub restart_window_ms: Bounded<100, HOUR_MS>,
}

impl Default for RuntimeConfig {
    fn default() -> Self {
        Self {
            restarts_max: const { Bounded::new(5) },
            restart_window_ms: const { Bounded::new(30 * SECOND_MS) },
        }
    }
}

/// `[vault]`
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct VaultConfig {
    /// File with the passphrase from which the vault's key is derived; empty: `vault.key` in the data folder.
    pub passphrase_file: String,
}

/// `[upstream]`
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct UpstreamConfig {
    /// Start timeout of a server, up to its first response.
    pub start_timeout_ms: Bounded<100, { 10 * MINUTE_MS }>,
    /// Default timeout of a call. Progress notifications restart the timeout.
    pub call_timeout_ms: Bounded<100, HOUR_MS>,
    /// Maximum duration of a call that keeps reporting progress or waits for its client.
    pub call_duration_ms_max: Bounded<100, { 24 * HOUR_MS }>,
    /// Maximum number of concurrent calls per server.
    pub calls_in_flight_max: Bounded<1, 65_536>,
    /// Maximum size of a message from or to a server.
    pub message_bytes_max: Bounded<{ 64 * KIB }, { 256 * MIB }>,
    /// How long a new stdio server may take to answer `server/discover` before it counts as legacy.
    pub probe_timeout_ms: Bounded<10, { 10 * MINUTE_MS }>,
    /// Time for a server process to exit before it is killed.
    pub stop_timeout_ms: Bounded<10, { 10 * MINUTE_MS }>,
    /// How long calls wait for a server that is restarting.
    pub restart_wait_ms_max: Bounded<0, HOUR_MS>,
    /// Maximum pause between attempts to connect.
    pub backoff_ms_max: Bounded<100, HOUR_MS>,
    /// Cache time for lists of servers that do not announce changes.
    pub list_age_ms_max: Bounded<0, { 24 * HOUR_MS }>,
    /// Maximum number of connections or processes per server and node that belong to single principals or sessions; 0: by the transport.
    pub connections_per_server_max: BoundedOrZero<1, 65_536>,
    /// Maximum number of unfinished long calls of one caller.
    pub long_calls_per_caller_max: Bounded<1, 2_000>,
    /// How long the result of a long call is kept if its caller has not received it.
    pub long_call_result_age_ms_max: Bounded<SECOND_MS, { 30 * 24 * HOUR_MS }>,
    /// Time for which a node must be up before its servers return to it, and before sleeping people move to it.
    pub move_back_after_ms: Bounded<0, { 24 * HOUR_MS }>,
    /// Maximum size of one private home folder that is copied to a second node and into backups.
    pub home_bytes_max: Bounded<KIB, { 64 * 1024 * MIB }>,
    /// Time without any response after which a process is replaced; 0 for never.
    pub hang_timeout_ms: Bounded<0, { 24 * HOUR_MS }>,
    /// Idle timeout of these connections, and of those for clients with special capabilities.
    pub connection_idle_ms_max: Bounded<100, { 24 * HOUR_MS }>,
    /// Whether an HTTP proxy may enforce the allowed hosts of a sandbox where the system has no namespaces.
    pub sandbox_proxy: bool,
    /// Minimum age of the packages and libraries that a new installation in the sandbox gets.
    pub library_age_days_min: Bounded<0, 365>,
    /// Limit for the address space of a server process; 0: the limit of the node.
    pub process_address_space_bytes_max: Bounded<0, { 1024 * 1024 * MIB }>,
    /// Limit for the open files of a server process; 0: the limit of the node.
    pub process_open_files_max: Bounded<0, 1_048_576>,
}

impl Default for UpstreamConfig {
    fn default() -> Self {
        Self {
            start_timeout_ms: const { Bounded::new(60 * SECOND_MS) },
            call_timeout_ms: const { Bounded::new(10 * MINUTE_MS) },
            call_duration_ms_max: const { Bounded::new(HOUR_MS) },
            calls_in_flight_max: const { Bounded::new(1_024) },
            message_bytes_max: const { Bounded::new(16 * MIB) },
            probe_timeout_ms: const { Bounded::new(3 * SECOND_MS) },
            stop_timeout_ms: const { Bounded::new(2 * SECOND_MS) },
            restart_wait_ms_max: const { Bounded::new(15 * SECOND_MS) },
            backoff_ms_max: const { Bounded::new(30 * SECOND_MS) },
            list_age_ms_max: const { Bounded::new(5 * MINUTE_MS) },
            connections_per_server_max: BoundedOrZero::default(),
            long_calls_per_caller_max: const { Bounded::new(20) },
            long_call_result_age_ms_max: const { Bounded::new(24 * HOUR_MS) },
            move_back_after_ms: const { Bounded::new(5 * MINUTE_MS) },
            home_bytes_max: const { Bounded::new(1024 * MIB) },
            hang_timeout_ms: const { Bounded::new(30_000) },
            connection_idle_ms_max: const { Bounded::new(10 * MINUTE_MS) },
            sandbox_proxy: false,
            library_age_days_min: const { Bounded::new(7) },
            process_address_space_bytes_max: const { Bounded::new(0) },
            process_open_files_max: const { Bounded::new(0) },
        }
    }
}

/// `[health]`
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct HealthConfig {
    /// Interval of health checks per server, varied by 10 %.
    pub probe_interval_ms: Bounded<{ SECOND_MS / 10 }, { 24 * HOUR_MS }>,
    /// Timeout of a health check.
    pub probe_timeout_ms: Bounded<100, { 10 * MINUTE_MS }>,
    /// Response time from which a server counts as degraded.
    pub slow_from_ms: Bounded<1, { 10 * MINUTE_MS }>,
}

impl Default for HealthConfig {
    fn default() -> Self {
        Self {
            probe_interval_ms: const { Bounded::new(30 * SECOND_MS) },
            probe_timeout_ms: const { Bounded::new(10 * SECOND_MS) },
            slow_from_ms: const { Bounded::new(2 * SECOND_MS) },
        }
    }
}

/// `[router]`
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct RouterConfig {
    /// Folder with all models and ONNX Runtime; searched first.
    pub model_dir: String,
    /// Base URL of an OpenAI-compatible language model; empty: the phrasebook.
    pub planner_url: HttpUrl,
    /// Name of the language model.
    pub planner_model: String,
    /// File with the endpoint's API key; empty: none.
    pub planner_key_file: String,
    /// API of the endpoint; empty: that of the provider.
    pub planner_api: ApiChoice,
    /// Members that are added to each request.
    pub planner_extra: JsonObject,
    /// Timeout of a request to the endpoint.
    pub planner_timeout_ms: Bounded<100, { 10 * MINUTE_MS }>,
    /// Price of a million input tokens.
    pub planner_input_price: Price,
    /// Price of a million output tokens.
    pub planner_output_price: Price,
}

impl Default for RouterConfig {
    fn default() -> Self {
        Self {
            model_dir: String::new(),
            planner_url: HttpUrl::default(),
            planner_model: String::new(),
            planner_key_file: String::new(),
            planner_api: ApiChoice::default(),
            planner_extra: JsonObject::default(),
            planner_timeout_ms: const { Bounded::new(90 * SECOND_MS) },
            planner_input_price: Price::default(),
            planner_output_price: Price::default(),
        }
    }
}

/// `[models]`
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ModelsConfig {
    /// Base URL of a mirror for model downloads; empty: the publishers' addresses.
    pub mirror_url: HttpUrl,
    /// File with additional models; empty: none.
    pub list_file: String,
}

/// `[conversation]`
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ConversationConfig {
    /// Timeout of a turn, from question to answer.
    pub turn_timeout_ms: Bounded<SECOND_MS, HOUR_MS>,
    /// Maximum number of tool calls per turn.
    pub calls_max: Bounded<1, 256>,
    /// Maximum number of replies of the language model per turn; the last one must be the answer.
    pub replies_max: Bounded<1, 64>,
    /// Token budget of the language model per turn; when it is used up, the model must answer.
    pub tokens_max: Bounded<1_000, 100_000_000>,
    /// Maximum size of a request to the model, in estimated tokens.
    pub context_tokens_max: Bounded<1_000, 10_000_000>,
    /// Maximum number of conversations that this node answers at the same time.
    pub active_max: Bounded<1, 1_000_000>,
    /// Maximum number of saved conversations per user.
    pub saved_max: Bounded<1, 100_000>,
    /// Retention of conversations after their last turn; 0: for ever.
    pub age_ms_max: BoundedOrZero<HOUR_MS, { 100 * 365 * 24 * HOUR_MS }>,
    /// Approval of calls to tools that may change something.
    pub approval: Approval,
    /// Approval for single servers and tools.
    pub approval_rules: Vec<ApprovalRule>,
    /// Whether a URL that the person did not type requires an approval.
    pub confirm_urls: AutoSwitch,
    /// How long a request for approval stays open.
    pub approval_timeout_ms: Bounded<SECOND_MS, { 24 * HOUR_MS }>,
}

impl Default for ConversationConfig {
    fn default() -> Self {
        Self {
            turn_timeout_ms: const { Bounded::new(5 * MINUTE_MS) },
            calls_max: const { Bounded::new(64) },
            replies_max: const { Bounded::new(32) },
            tokens_max: const { Bounded::new(2_000_000) },
            context_tokens_max: const { Bounded::new(200_000) },
            active_max: const { Bounded::new(2_048) },
            saved_max: const { Bounded::new(10_000) },
            age_ms_max: BoundedOrZero::default(),
            approval: Approval::Ask,
            approval_rules: Vec::new(),
            confirm_urls: AutoSwitch::Auto,
            approval_timeout_ms: const { Bounded::new(10 * MINUTE_MS) },
        }
    }
}

/// `[audit]`
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct AuditConfig {
    /// Maximum number of local entries; the oldest are deleted first.
    pub entries_max: Bounded<1_000, 10_000_000>,
    /// How long replicated entries are kept.
    pub age_ms_max: Bounded<{ 24 * HOUR_MS }, { 100 * 365 * 24 * HOUR_MS }>,
    /// Where replicated entries are sent.
    pub webhook_url: HttpUrl,
    /// Name of the secret that signs these requests.
    pub webhook_secret: String,
    /// Whether replicated entries are sent to the collector of `[telemetry]`.
    pub otlp: bool,
}

impl AuditConfig {
    /// The webhook, if there is one.
    ///
    /// # Errors
    /// When the name of its secret is invalid.
    pub fn webhook(&self) -> Result<Option<Webhook>, ConfigError> {
        console::webhook("audit", &self.webhook_url, &self.webhook_secret)
    }
}

impl Default for AuditConfig {
    fn default() -> Self {
        Self {
            entries_max: const { Bounded::new(100_000) },
            age_ms_max: const { Bounded::new(400 * 24 * HOUR_MS) },
            webhook_url: HttpUrl::default(),
            webhook_secret: String::new(),
            otlp: false,
        }
    }
}
