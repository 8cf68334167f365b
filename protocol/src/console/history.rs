//! The history of calls.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use crate::call_record::CallRecordOutcome;
use crate::id::NodeId;
use crate::time::Timestamp;

/// A period, and the conditions that a call must meet. Names must match exactly.
#[derive(Debug, Clone, Default, PartialEq, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct CallHistoryQuery {
    /// Length of the period in seconds: 1 to 604,800. Default: 900.
    pub period_s: Option<u32>,
    /// End of the period. Default: now.
    pub until: Option<Timestamp>,
    /// Name of the server.
    pub server: Option<String>,
    /// Name of the tool at its server.
    pub tool: Option<String>,
    /// Name of the API key or account. For administrators and auditors, `user:NAME` stands for all those of a user.
    pub client: Option<String>,
    /// If there are any: the names of which the client must have one. Set by the node.
    #[serde(skip)]
    pub clients: Vec<String>,
    /// ID of the node that received the calls.
    pub node: Option<NodeId>,
    /// Outcome of the calls.
    pub outcome: Option<CallRecordOutcome>,
    /// With `true`, only the outcomes `tool_error` and `lost`; with `false`, only the others.
    pub failed: Option<bool>,
}

/// The calls of all nodes in a period. Groups with the most calls without a result come first, then the slowest.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct CallHistory {
    /// Start of the first step.
    pub since: Timestamp,
    /// End of the last step, or the current time.
    pub until: Timestamp,
    /// Start of the oldest step of the whole history; absent before the first call.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_call_at: Option<Timestamp>,
    /// Length of a step in seconds.
    pub step_s: u32,
    /// All calls.
    pub total: CallTotals,
    /// The steps that have calls, oldest first.
    pub steps: Vec<CallStep>,
    /// The calls by server; at most 1,000 groups.
    pub servers: Vec<CallGroup>,
    /// The calls by tool; at most 50 groups.
    pub tools: Vec<CallGroup>,
    /// The calls by API key or account; at most 50 groups.
    pub clients: Vec<CallGroup>,
    /// The calls by error message; at most 50 groups.
    pub errors: Vec<CallGroup>,
}

/// The number and duration of calls. Durations leave out refused calls, and are accurate to 5 %.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct CallTotals {
    /// Number of calls.
    pub calls: u64,
    /// Number of calls with the outcome `tool_error` or `lost`.
    pub failed: u64,
    /// Number of calls with the outcome `refused`.
    pub refused: u64,
    /// Number of calls with the outcome `cancelled`.
    #[serde(default)]
    pub cancelled: u64,
    /// Median duration in milliseconds.
    pub p50_ms: Option<f64>,
    /// 95th percentile of the duration in milliseconds.
    pub p95_ms: Option<f64>,
}

/// The calls that ended in one step.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct CallStep {
    /// Start of the step.
    pub at: Timestamp,
    /// The calls.
    #[serde(flatten)]
    pub totals: CallTotals,
}

/// The calls of one server, tool, client or error message.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct CallGroup {
    /// The server of a tool or error message; otherwise empty.
    pub server: String,
    /// The name or message; `_other` for those that had no room. Resources and prompts count as a tool without a name.
    pub name: String,
    /// The calls.
    #[serde(flatten)]
    pub totals: CallTotals,
    /// Number of calls in equal parts of the period.
    pub trend: Vec<u64>,
}

/// How long the calls of a tool usually take.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ExpectedDuration {
    /// The duration in milliseconds; 0 lets the tool's history decide again.
    pub duration_ms: u32,
}
