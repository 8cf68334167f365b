//! What can be seen of live connections to servers.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::access::ClearText;
use crate::crash_series::CrashSeries;
use crate::failure::{Failure, sentence};
use crate::id::{CorrelationId, InvalidId, NodeId};
use crate::mcp::{Era, ListKind};
use crate::sandbox::SandboxSupport;
use crate::server_name::ServerName;
use crate::time::Timestamp;

/// The ID of a running call to a server, unique on its node until the node restarts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, ToSchema)]
#[serde(transparent)]
pub struct CallId(pub u64);

impl fmt::Display for CallId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl FromStr for CallId {
    type Err = InvalidId;
    fn from_str(text: &str) -> Result<Self, InvalidId> {
        text.parse()
            .map(Self)
            .map_err(|_| InvalidId::new("call ID", text, "a whole number"))
    }
}

/// A running call to a server.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct CallInFlight {
    /// ID of the call. Use it to cancel the call. It can be 0 for a long call; use `long_call` then.
    pub id: CallId,
    /// The node on which the call is running. Set when calls of several nodes are combined.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<NodeId>,
    /// Name of the server.
    pub server: ServerName,
    /// MCP method, such as `tools/call`.
    pub method: String,
    /// State of a long call.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub state: Option<crate::long_call::LongCallState>,
    /// Latest progress of a long call. Only the list of the caller's own calls has the message.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub progress: Option<crate::long_call::CallProgress>,
    /// Name of the tool or prompt, if the call has one.
    pub name: Option<String>,
    /// Caller; absent for calls of Troupe itself.
    pub principal: Option<String>,
    /// Start time of the call.
    pub since: Timestamp,
    /// Time since the start of the call, in milliseconds.
    pub age_ms: u64,
    /// ID of the call's trace.
    pub correlation_id: Option<CorrelationId>,
    /// ID of a long call, which is valid at every node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub long_call: Option<crate::long_call::LongCallId>,
}

/// Source of a line in a server's log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum LogSource {
    /// Standard error output of the server.
    Stderr,
    /// Log messages over MCP (`notifications/message`).
    Message,
    /// Troupe itself, such as starts, exits and invalid messages.
    Troupe,
}

/// A line of a server's log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LogLine {
    /// Time at which the line was received.
    pub at: Timestamp,
    /// Source of the line.
    pub source: LogSource,
    /// Severity, if the source gives one (`debug` … `emergency`).
    pub level: Option<String>,
    /// Text of the line. Very long lines are shortened.
    pub text: String,
}

/// Name and version of a server, as reported by the server.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct ServerInfo {
    /// Name of the server for programs.
    pub name: String,
    /// Title of the server for people.
    pub title: Option<String>,
    /// The server's version.
    pub version: String,
    /// Description of the server.
    #[serde(
        skip_serializing_if = "Option::is_none",
        deserialize_with = "crate::mcp::lenient"
    )]
    pub description: Option<String>,
    /// Website of the server.
    #[serde(
        rename = "websiteUrl",
        skip_serializing_if = "Option::is_none",
        deserialize_with = "crate::mcp::lenient"
    )]
    pub website_url: Option<String>,
    /// Icons as the server describes them (MCP's `Icon`).
    #[serde(skip_serializing_if = "Vec::is_empty", deserialize_with = "icons")]
    #[schema(value_type = Vec<Object>)]
    pub icons: Vec<serde_json::Value>,
}

/// Maximum size of the icons in bytes of JSON. Icons often contain the image itself, and every node stores them, so
/// larger icons are dropped.
const ICONS_BYTES_MAX: usize = 32 * 1024;

/// Invalid members count as absent: invalid icons do not prevent a connection.
fn icons<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Vec<serde_json::Value>, D::Error> {
    let value = serde_json::Value::deserialize(deserializer)?;
    let serde_json::Value::Array(mut icons) = value else {
        return Ok(Vec::new());
    };
    let mut room = ICONS_BYTES_MAX;
    icons.retain(|icon| {
        let bytes = icon.to_string().len();
        let is_kept = icon["src"].is_string() && bytes <= room;
        room -= if is_kept { bytes } else { 0 };
        is_kept
    });
    Ok(icons)
}

/// Information that a server reported when the connection was opened.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct UpstreamInfo {
    /// Generation of MCP that the server uses.
    pub era: Era,
    /// Negotiated protocol revision.
    pub protocol_version: String,
    /// Name and version of the server.
    pub server_info: ServerInfo,
    /// Capabilities of the server, exactly as reported.
    pub capabilities: serde_json::Value,
    /// Instructions of the server for models.
    pub instructions: Option<String>,
    /// What the node that runs the server knows of its process. Only for other nodes.
    #[serde(default, skip_serializing_if = "ProcessInfo::is_plain")]
    #[schema(ignore)]
    pub process: ProcessInfo,
}

/// The state of a server's process or connection.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ProcessInfo {
    /// Whether the process is stopped until the next call.
    pub is_idle: bool,
    /// The means of its sandbox, if it has one.
    pub sandbox: Option<SandboxSupport>,
    /// Whether the server keeps an MCP session for the connection.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_session_id: bool,
    /// Whether the server has asked for roots that no client could give it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub asks_for_roots: bool,
    /// Whether a call has failed because the process uses the legacy generation.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub needs_modern_era: bool,
    /// The crashes of the processes before this one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub crashes: Option<CrashSeries>,
    /// When Troupe last ended a process before this one for its silence.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hung_at: Option<Timestamp>,
}

impl ProcessInfo {
    fn is_plain(&self) -> bool {
        *self == Self::default()
    }
}

impl UpstreamInfo {
    /// Whether the server declares the extension for tasks, which works only in the modern era.
    pub fn has_task_extension(&self) -> bool {
        crate::mcp::extensions::has_tasks(&self.capabilities)
    }

    /// Whether the server declared the capability that this list requires.
    pub fn offers(&self, kind: ListKind) -> bool {
        self.capabilities
            .get(kind.capability())
            .is_some_and(|capability| !capability.is_null())
    }
}

/// Way in which Troupe gets a token for a server (OAuth grant).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum LoginGrant {
    /// A person logs in with a browser.
    #[default]
    AuthorizationCode,
    /// Troupe logs in with the credentials of its OAuth client, without a browser.
    ClientCredentials,
}

/// Request for an OAuth login at a server.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ServerLogin {
    /// Way to get the token.
    #[serde(default)]
    pub grant: LoginGrant,
    /// Address of the node as seen by the browser, to which the authorization server redirects:
    /// `http://127.0.0.1:7500`.
    #[serde(default)]
    pub origin: String,
    /// Client ID at the authorization server, or the URL of a client ID metadata document. Default: Troupe registers
    /// itself.
    pub client_id: Option<String>,
    /// Secret of the OAuth client. For client credentials, this can also be a private key: a PKCS #8 key in PEM format
    /// (P-256, P-384 or RSA). Stored encrypted.
    pub client_secret: Option<ClearText>,
    /// Leave out the parameter `resource` (RFC 8707), which some authorization servers reject.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub omit_resource: bool,
    /// Log in although the metadata of the authorization server does not announce PKCE. Later logins at the same
    /// authorization server keep this choice.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub assume_pkce: bool,
    /// Register a client dynamically although the authorization server reads client ID metadata documents, because it
    /// cannot reach Troupe's document.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub register: bool,
    /// Scopes to request. Default: the scopes that the server names.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub scopes: Vec<String>,
    /// Further parameters of the authorization request, such as `audience`: at most 16, and none of OAuth's own.
    /// Personal accounts that use the client of this login get them too, except `login_hint` and `id_token_hint`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub parameters: BTreeMap<String, String>,
}

/// An OAuth login that was started.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ServerLoginStarted {
    /// URL at which the person logs in; absent if the login is complete.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
}

/// State of the OAuth login at a server.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct ServerLoginState {
    /// Time at which the stored token was received, in seconds since 1970; absent without a login.
    pub received_at_s: Option<u64>,
    /// Whether the login cannot be renewed, because the authorization server issued no refresh token.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub cannot_renew: bool,
    /// Time at which a login that cannot be renewed ends; absent if the authorization server named none.
    pub ends_at: Option<Timestamp>,
}

/// A step of a server's start.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum StartStep {
    /// The installation is waiting for other installations on the node.
    WaitingToInstall,
    /// A package tool, such as `npx`, `uvx` or `docker`, is installing the server.
    InstallingPackages,
    /// The server is starting.
    Starting,
}

impl fmt::Display for StartStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::WaitingToInstall => "waiting for other installations",
            Self::InstallingPackages => "installing packages",
            Self::Starting => "starting",
        })
    }
}

/// Progress of a server's start.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct StartProgress {
    /// The current step.
    pub step: StartStep,
    /// Start time of the step.
    pub since: Timestamp,
    /// Description of the step with its duration, such as `installing packages, 40 s`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub text: Option<String>,
}

impl StartProgress {
    /// The progress of a step that begins now.
    pub fn new(step: StartStep, since: Timestamp) -> Self {
        Self {
            step,
            since,
            text: None,
        }
    }

    /// The progress with its description at this time.
    #[must_use]
    pub fn at(mut self, now: Timestamp) -> Self {
        let elapsed_s = now.unix_ms().saturating_sub(self.since.unix_ms()).max(0) / 1_000;
        self.text = Some(format!("{}, {elapsed_s} s", self.step));
        self
    }
}

/// State of a connection to a server.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(tag = "state", rename_all = "snake_case")]
pub enum UpstreamState {
    /// No connection is open, because none was needed yet.
    Idle,
    /// The process is starting, or Troupe is determining the protocol generation.
    Connecting {
        /// Progress of the start of a process.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        progress: Option<StartProgress>,
    },
    /// The server accepts calls.
    Ready,
    /// The connection was lost or could not be opened. Troupe tries again after a pause.
    Waiting {
        /// Reason for the failure.
        reason: String,
        /// The failure before it is masked and worded. Only for other nodes; release 0.6 sends `reason` alone.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schema(ignore)]
        unmasked_failure: Option<Box<Failure>>,
        /// Number of consecutive failed attempts.
        attempts: u32,
        /// Time until the next attempt, in milliseconds.
        retry_in_ms: u64,
    },
    /// The server was disabled or removed.
    Stopped,
}

impl UpstreamState {
    /// Why the connection waits, with all that administrators see.
    pub fn failure(&self) -> Option<Failure> {
        let Self::Waiting {
            reason,
            unmasked_failure,
            ..
        } = self
        else {
            return None;
        };
        Some(
            unmasked_failure
                .as_deref()
                .cloned()
                .unwrap_or_else(|| sentence::read(reason)),
        )
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn start_progress_has_a_text() {
        let progress = StartProgress::new(StartStep::InstallingPackages, Timestamp::from_unix_ms(1_000));
        let text = progress.at(Timestamp::from_unix_ms(41_900)).text;
        assert_eq!(text.as_deref(), Some("installing packages, 40 s"));
    }
}
