//! How registered servers fare.
//!
//! Probing and judging them lives in `troupe_connections::health`.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::crash_series::CrashSeries;
use crate::error::Code;
use crate::failure::{Failure, FailureDetails, sentence};
use crate::mcp::Era;
use crate::server_name::ServerName;
use crate::time::Timestamp;
use crate::upstream::{StartProgress, StartStep};

/// Status of a server, worst first.
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Default,
    Serialize,
    Deserialize,
    ToSchema,
    strum::IntoStaticStr,
    strum::EnumString,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum HealthStatus {
    /// The server does not respond.
    Offline,
    /// The server responds slowly, or some health checks fail.
    Degraded,
    /// The server is enabled, and its status is not known yet.
    #[default]
    Testing,
    /// The server responds.
    Online,
    /// The server is disabled.
    Disabled,
}

impl HealthStatus {
    /// Whether a server with this status is shown as "failing" instead. Offline and disabled say more than that its calls fail.
    pub fn is_shown_as_failing(self, has_failing_calls: bool) -> bool {
        has_failing_calls && !matches!(self, Self::Offline | Self::Disabled)
    }
}

/// Failed health checks in a row after which a server is of no use.
pub const FAILURES_TO_OFFLINE: u32 = 3;

/// The oldest call of a silent shared process, behind which other people's calls wait. It has neither arguments nor a caller.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BlockingCall {
    /// Absent for other requests, whose names are private.
    pub tool: Option<String>,
    /// When the call began.
    pub since: Timestamp,
    /// The calls of other people that wait.
    pub waiting_calls: usize,
}

/// The health of a server.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, ToSchema)]
pub struct HealthReport {
    /// Status of the server.
    pub status: HealthStatus,
    /// Time of the last change of the status.
    pub since: Option<Timestamp>,
    /// Round-trip time of the last successful health check, in milliseconds.
    pub latency_ms: Option<f64>,
    /// Uptime as a part of the observed time in the last 24 hours, from 0 to 1.
    pub uptime_24h: Option<f64>,
    /// Time of the last health check.
    pub last_probe: Option<Timestamp>,
    /// Time of the last response.
    pub last_active: Option<Timestamp>,
    /// Last error.
    pub last_error: Option<String>,
    /// The last error in parts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<FailureDetails>,
    /// The last error before it is masked and worded. Only for other nodes; release 0.6 sends `last_error` alone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(ignore)]
    pub unmasked_failure: Option<Box<Failure>>,
    /// Stable code of the last error.
    pub last_error_code: Option<String>,
    /// Time of the last error.
    pub last_error_at: Option<Timestamp>,
    /// PATH in which a missing command was searched. Only for other nodes; administrators see it as a part of
    /// `last_error`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(ignore)]
    pub search_path: Option<String>,
    /// Detected transport, if it differs from the registered one. Only for other nodes; people see it as the
    /// `transport` of the server.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(ignore)]
    pub transport: Option<String>,
    /// Progress of the server's start; absent after the start.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub starting: Option<StartProgress>,
    /// Number of consecutive failed health checks.
    pub failures_in_a_row: u32,
    /// The generation of MCP that the server uses: `legacy` or `modern`.
    pub era: Option<Era>,
    /// Negotiated protocol version.
    pub protocol_version: Option<String>,
    /// Name and version that the server reports, such as `everything 1.0.0`.
    pub implementation: Option<String>,
    /// Capabilities of the server: `tools`, `resources`, `prompts`, …
    pub capabilities: Vec<String>,
    /// Number of tools.
    pub tools_count: Option<u32>,
    /// Since when a server that had tools has listed none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tools_lost_at: Option<Timestamp>,
    /// The latest crashes of its shared process, since the server was last changed or restarted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub crashes: Option<CrashSeries>,
    /// When Troupe last ended its shared process for its silence. Only for other nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(ignore)]
    pub hung_at: Option<Timestamp>,
    /// Only for other nodes; people see it as the warning `calls_blocked`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(ignore)]
    pub blocking_call: Option<BlockingCall>,
    /// Names of the tools in lower case, separated by line breaks, for searches.
    #[serde(skip)]
    #[schema(ignore)]
    pub tool_names: std::sync::Arc<str>,
    /// When this node saw the end of the last [outage](Self::has_outage).
    #[serde(skip)]
    #[schema(ignore)]
    pub outage_ended_at: Option<Timestamp>,
}

impl HealthReport {
    /// The last error, with all that administrators see. Only nodes have it.
    pub fn last_failure(&self) -> Option<Failure> {
        let failure = self.unmasked_failure.as_deref().cloned();
        failure.or_else(|| self.last_error.as_deref().map(sentence::read))
    }

    /// Replaces the last error.
    pub fn set_last_failure(&mut self, failure: Failure, code: Option<Code>, at: Option<Timestamp>) {
        self.last_error = Some(failure.to_string());
        self.unmasked_failure = Some(Box::new(failure));
        self.search_path = None;
        self.last_error_code = code.map(|code| code.to_string());
        self.last_error_at = at;
    }

    /// Whether the server is offline, or is reached but rejects one health check after the other.
    pub fn has_outage(&self) -> bool {
        let keeps_rejecting =
            self.status == HealthStatus::Degraded && self.failures_in_a_row >= FAILURES_TO_OFFLINE;
        self.status == HealthStatus::Offline || keeps_rejecting
    }

    /// Whether the last health check has failed. A server that asks for a login or an account has not failed.
    pub fn has_failed(&self) -> bool {
        let is_failure = self.status == HealthStatus::Offline
            || (self.status == HealthStatus::Degraded && self.failures_in_a_row > 0);
        let logins = [Code::UpstreamNeedsLogin, Code::AccountNeeded];
        let is_error = |code: &Code| self.last_error_code == Some(code.to_string());
        is_failure && !logins.iter().any(is_error)
    }

    /// Whether the server's packages are being installed, or wait for that.
    pub fn is_installing(&self) -> bool {
        let step = self.starting.as_ref().map(|progress| progress.step);
        step.is_some_and(|step| step != StartStep::Starting)
    }
}

/// The health of a server in the last 24 hours.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, ToSchema)]
pub struct HealthHistory {
    /// Latest health checks, oldest first; at most 360.
    pub latency: Vec<LatencyPoint>,
    /// Periods of five minutes, oldest first; at most 288. Periods without observations are left out.
    pub slots: Vec<UptimeSlot>,
}

/// The latency of one health check.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct LatencyPoint {
    /// Time of the health check.
    pub at: Timestamp,
    /// Round-trip time in milliseconds; absent if the health check failed.
    pub latency_ms: Option<f64>,
}

/// The health of a server in a period of five minutes.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct UptimeSlot {
    /// Start of the period.
    pub at: Timestamp,
    /// Uptime as a part of the observed time, from 0 to 1.
    pub uptime: f64,
    /// Average round-trip time in milliseconds; absent if no health check succeeded.
    pub latency_avg_ms: Option<f64>,
    /// 95th percentile of the round-trip time in milliseconds.
    pub latency_p95_ms: Option<f64>,
    /// Number of successful health checks.
    pub probes_ok: u32,
    /// Number of failed health checks.
    pub probes_failed: u32,
}

/// A change in the health of a server.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct HealthEvent {
    /// Name of the server.
    pub name: ServerName,
    /// Previous status.
    pub before: HealthStatus,
    /// Current health; `None` if the server is no longer registered.
    pub now: Option<HealthReport>,
}

/// Result of a connection test.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, ToSchema)]
pub struct TestReport {
    /// Whether the connection succeeded and the server responded.
    pub ok: bool,
    /// The generation of MCP that the server uses: `legacy` or `modern`.
    pub era: Option<Era>,
    /// Negotiated protocol version.
    pub protocol_version: Option<String>,
    /// Name and version that the server reports, such as `everything 1.0.0`.
    pub server_info: Option<String>,
    /// Number of tools.
    pub tools_count: Option<u32>,
    /// Time from the start to the first response, in milliseconds.
    pub latency_ms: Option<f64>,
    /// Error, if the test failed.
    pub error: Option<String>,
    /// The error in parts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<FailureDetails>,
    /// The error before it is worded. It stays on the node.
    #[serde(skip)]
    #[schema(ignore)]
    pub unmasked_failure: Option<Box<Failure>>,
    /// Stable code of the error.
    pub error_code: Option<String>,
    /// Last lines of the server's standard error output.
    pub log_tail: Vec<String>,
    /// Permissions for the paths and URLs of a command that its sandbox lacks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub proposed_permissions: Option<crate::sandbox::Sandbox>,
}

impl TestReport {
    /// The report of a test that has failed.
    #[must_use]
    pub fn with_failure(self, failure: Failure, code: Code) -> Self {
        Self {
            error: Some(failure.to_string()),
            failure: Some(failure.details()),
            unmasked_failure: Some(Box::new(failure)),
            error_code: Some(code.to_string()),
            ..self
        }
    }
}
