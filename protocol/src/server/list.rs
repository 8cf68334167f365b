//! The console's list of servers, and the detail of one.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use utoipa::{IntoParams, ToSchema};

use super::manifest::ServerJson;
use super::name::ServerName;
use super::official::OfficialMeta;
use super::operation::Operation;
use super::placement::ServerPlacement;
use super::sandbox::Restriction;
use crate::health::{HealthHistory, HealthReport, HealthStatus};
use crate::id::{InvalidId, travels_as_string};
use crate::mcp::Era;
use crate::sandbox::SandboxRefusal;
use crate::time::Timestamp;
use crate::upstream::StartProgress;

/// Default number of servers on a page.
pub const LIST_SERVERS_DEFAULT: usize = 50;
/// Maximum number of servers on a page.
pub const LIST_SERVERS_MAX: usize = 500;
/// Maximum length of a search in characters.
pub const SEARCH_CHARS_MAX: usize = 200;

/// A server in a list.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ServerSummary {
    /// Name of the server.
    pub name: ServerName,
    /// Title of the server.
    pub title: String,
    /// Description of the server.
    pub description: String,
    /// Version of the manifest.
    pub version: String,
    /// Transport, such as `stdio` or `streamable_http`; absent for an entry without a command or URL.
    pub transport: Option<String>,
    /// Command line or address.
    pub endpoint: Option<String>,
    /// Generation of MCP that the server uses, `legacy` or `modern`; absent before the first connection.
    pub era: Option<Era>,
    /// Capabilities of the server: `tools`, `resources`, `prompts`, …
    pub capabilities: Vec<String>,
    /// Number of tools that the server lists, or that its catalogue entry contains if the server has not listed any
    /// yet.
    pub tools_count: Option<u32>,
    /// Whether the server is enabled.
    pub enabled: bool,
    /// Status of the server.
    pub status: HealthStatus,
    /// Whether the server has the warning `calls_failing` or `server_crashing` with the severity `error`.
    #[serde(default)]
    pub is_failing: bool,
    /// Round-trip time of the last health check in milliseconds.
    pub latency_ms: Option<f64>,
    /// Uptime as a part of the observed time in the last 24 hours, from 0 to 1.
    pub uptime_24h: Option<f64>,
    /// Time of the last response.
    pub last_active: Option<Timestamp>,
    /// Reason why the server is unavailable; `null` when the server responds again. `health.last_error` keeps the last
    /// error with its time.
    pub last_error: Option<String>,
    /// Progress of the server's start; absent after the start.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub starting: Option<StartProgress>,
    /// Whether the server's process is stopped until the next call; absent while it runs.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub idle: bool,
    /// Labels that group servers.
    pub labels: Vec<String>,
    /// User who registered the server.
    pub owner: String,
}

/// All details of a server.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ServerDetail {
    /// The server as in the list.
    #[serde(flatten)]
    pub summary: ServerSummary,
    /// Latest version of the manifest.
    #[schema(value_type = ServerJson)]
    pub manifest: Arc<ServerJson>,
    /// Settings of the server. Headers and variables contain references to secrets, never their values.
    pub operation: Operation,
    /// Restrictions of the sandbox on the node that runs the server; absent before its first start in a sandbox.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub restrictions: Vec<Restriction>,
    /// The latest paths and hosts that the sandbox has refused and still does not allow. Only administrators see them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub refusals: Vec<SandboxRefusal>,
    /// The package of a sandboxed server, once the server has answered. Only administrators see it.
    pub package: Option<super::InstalledPackage>,
    /// Whether the command names a package without a version, and no sandbox locks it. A failover can then change its version.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_unpinned: bool,
    /// Whether the sandbox of the answering node cannot allow hosts, so that the server would not start with one. Only
    /// operators and administrators see it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub cannot_allow_hosts: bool,
    /// In the response to a registration or installation: permissions for its paths and URLs, and those of its package's built-in
    /// recipe, that the sandbox lacks.
    pub proposed_permissions: Option<super::Sandbox>,
    /// Nodes of a server that is a process; absent until it has one. Only operators and administrators see them.
    pub placement: Option<ServerPlacement>,
    /// What the processes of a command use on all nodes; absent in the response to a change. Only operators and administrators
    /// see it.
    pub usage: Option<super::ServerUsage>,
    /// What callers share, and the option that changes it; absent once someone has set `sharing`.
    pub sharing_note: Option<String>,
    /// Whom the server serves, besides those whom its allow rules name.
    pub access: Option<crate::access::ServerAccess>,
    /// `sharing_note` without the option.
    pub sharing_effect: Option<String>,
    /// In the response to a change: the number of personal accounts that were given for the former origin or program.
    pub accounts_disconnected: Option<u32>,
    /// For administrators: the command line or URL, with credentials masked.
    pub masked_target: Option<String>,
    /// Registry metadata of the latest version.
    pub official: OfficialMeta,
    /// All published versions, newest first.
    pub versions: Vec<String>,
    /// Number of changes of the entry.
    pub revision: u64,
    /// Time of the registration.
    pub created_at: Timestamp,
    /// Time of the last change.
    pub updated_at: Timestamp,
    /// Current health.
    pub health: HealthReport,
    /// Health in the last 24 hours.
    pub history: HealthHistory,
}

/// Filter and order of a list of servers.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema, IntoParams)]
#[into_params(parameter_in = Query)]
#[serde(deny_unknown_fields)]
pub struct ServerQuery {
    /// Only servers whose name, title, description, labels or tool names contain all of these words. At most 200
    /// characters.
    pub search: Option<String>,
    /// Only servers with this status.
    pub status: Option<HealthStatus>,
    /// Only servers that are not offline and have `is_failing`; with `false`, only the others.
    pub failing: Option<bool>,
    /// Order: `name`, `title`, `status`, `latency`, `uptime`, `last_active` or `updated`; a leading `-` reverses the
    /// order. Default: by name, or by relevance for a search.
    #[param(value_type = Option<String>)]
    pub sort: Option<ServerSort>,
    /// Maximum number of servers: 1 to 500. Default: 50.
    pub limit: Option<u32>,
    /// `next_cursor` of the previous page.
    pub cursor: Option<String>,
}

/// A page of a list of servers.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ServerPage {
    /// The servers.
    pub items: Vec<ServerSummary>,
    /// Cursor of the next page; absent on the last page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
    /// Number of matching servers on all pages.
    pub total: u32,
}

/// Number of servers by status.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct StatusCounts {
    /// All registered servers.
    pub total: u32,
    /// Servers that respond.
    pub online: u32,
    /// Servers that respond slowly or not always.
    pub degraded: u32,
    /// Servers that do not respond.
    pub offline: u32,
    /// Servers whose status is not known yet.
    pub testing: u32,
    /// Disabled servers.
    pub disabled: u32,
}

impl StatusCounts {
    /// Counts a server.
    pub fn add(&mut self, status: HealthStatus) {
        self.total += 1;
        *match status {
            HealthStatus::Online => &mut self.online,
            HealthStatus::Degraded => &mut self.degraded,
            HealthStatus::Offline => &mut self.offline,
            HealthStatus::Testing => &mut self.testing,
            HealthStatus::Disabled => &mut self.disabled,
        } += 1;
    }
}

/// Value by which a list is sorted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::EnumString, strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum SortKey {
    /// Name of the server.
    Name,
    /// Title of the server.
    Title,
    /// Status, worst first.
    Status,
    /// Round-trip time. Servers without a value come last.
    Latency,
    /// Uptime. Servers without a value come last.
    Uptime,
    /// Time of the last response. Servers that never responded come last.
    LastActive,
    /// Time of the last change.
    Updated,
}

/// Order of a list, written as `latency` or `-latency`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ServerSort {
    /// Value by which the list is sorted.
    pub key: SortKey,
    /// Whether the highest value comes first.
    pub descending: bool,
}

impl FromStr for ServerSort {
    type Err = InvalidId;
    fn from_str(text: &str) -> Result<Self, InvalidId> {
        let (key, descending) = text.strip_prefix('-').map_or((text, false), |key| (key, true));
        let key = key.parse().map_err(|_| InvalidId {
            kind: "sort order",
            text: text.chars().take(80).collect(),
            expected: "name, title, status, latency, uptime, last_active or updated; a leading minus sign reverses \
                       the order",
        })?;
        Ok(Self { key, descending })
    }
}

impl fmt::Display for ServerSort {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let sign = if self.descending { "-" } else { "" };
        write!(f, "{sign}{}", <&str>::from(self.key))
    }
}

travels_as_string!(ServerSort);
