//! The record of calls: who called which tool, when, and how it ended.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;
use ulid::Ulid;
use utoipa::{IntoParams, ToSchema};

use crate::id::{CorrelationId, InvalidId, NodeId, travels_as_string, ulid_id};
use crate::pattern::matches;
use crate::time::Timestamp;

ulid_id!(
    /// The ID of a call record. IDs have the order in which calls ended, to within seconds, and serve as cursors of
    /// lists.
    CallRecordId,
    "call record ID"
);

/// Outcome of a recorded call.
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    Hash,
    Serialize,
    Deserialize,
    ToSchema,
    strum::Display,
    strum::EnumString,
    strum::IntoStaticStr,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum CallRecordOutcome {
    /// The server returned a result.
    Answered,
    /// The server returned an error.
    ToolError,
    /// An access rule, a restriction of the key, an approver, a limit or a guard refused the call.
    Refused,
    /// The caller cancelled the call or disconnected. If the record has an error code, the caller lost access during
    /// the call.
    Cancelled,
    /// No MCP response arrived: the server failed, was unreachable, took too long or returned an HTTP error. With the code
    /// T3021, the node that received the call failed, and the outcome is unknown.
    Lost,
}

impl CallRecordOutcome {
    /// Whether the call got an error or no response. Refusals and cancellations are no failures.
    pub fn is_failure(self) -> bool {
        matches!(self, Self::ToolError | Self::Lost)
    }
}

/// One call of a tool, prompt or resource.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct CallRecord {
    /// ID of the record, ordered by time.
    pub id: CallRecordId,
    /// Start time of the call.
    pub at: Timestamp,
    /// Duration of the call in microseconds; 0 if the outcome is unknown.
    pub duration_us: u64,
    /// Node that received the call.
    pub node: NodeId,
    /// Name of the principal: an API key, an account, or `anonymous`.
    pub principal: String,
    /// User behind the principal, if known.
    pub user: Option<String>,
    /// Interface through which the call came: `mcp`, `server` (`/mcp/servers/…`), `virtual/NAME`, `rest`, `chat` (also
    /// questions over the OpenAI-compatible API), or `troupe`.
    pub via: Option<String>,
    /// The server.
    pub server: String,
    /// MCP method, such as `tools/call`.
    pub method: String,
    /// Name of the tool, prompt or resource at the server.
    pub name: Option<String>,
    /// Outcome of the call.
    pub outcome: CallRecordOutcome,
    /// Error code, if Troupe refused the call or the call was lost.
    pub code: Option<String>,
    /// ID of the access rule that allowed or denied the call, if any.
    pub rule: Option<String>,
    /// ID of the call's trace.
    pub correlation_id: Option<CorrelationId>,
    /// Arguments with secrets masked. Only with `call_records.arguments = "full"`.
    pub arguments: Option<Value>,
    /// Keyed hash of the arguments: equal arguments have equal hashes in one cluster. Only with `call_records.arguments
    /// = "hashed"`, or if the arguments are too long to be recorded.
    pub arguments_hash: Option<String>,
    /// User, key or webhook that approved the call, if an access rule required approval.
    pub approved_by: Option<String>,
    /// Findings and actions of guards, such as `GUARD: masked 2 email`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub guards: Vec<String>,
    /// Start of the server's error message or of the reason for a lost call, with sensitive data and the call's arguments masked.
    pub error: Option<String>,
    /// The node that failed or left during the call. Unless the outcome is `lost`, the call was repeated.
    pub interrupted_by: Option<NodeId>,
    /// What refused the call, or ended it while it ran.
    pub decided_by: Option<Decider>,
    /// HTTP status with which the server rejected the call.
    pub http_status: Option<u16>,
}

/// The kind of object that decided a call.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema, strum::Display)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum DeciderKind {
    /// An access rule.
    Rule,
    /// The default for servers without allow rules.
    Default,
    /// The caller's API key.
    Key,
    /// The caller's user.
    User,
    /// A limit.
    Limit,
    /// A guard.
    Guard,
    /// The user, key or webhook that rejected the call.
    Approver,
    /// The node, which could not check the call.
    Node,
}

/// What decided a call, as it was at the time of the call.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Decider {
    /// Kind of the object.
    pub kind: DeciderKind,
    /// Name of the object, or the ID of a rule without a name. Empty for `default` and `node`.
    pub name: String,
    /// ID of the access rule; for an approver, of the rule that required the approval.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rule: Option<String>,
    /// The cause as a clause, such as `limit "daily" (60 calls per day) was reached`.
    pub reason: String,
}

impl Decider {
    /// A decider without a rule. Boxed, because calls that succeed should not carry its size.
    pub fn boxed(kind: DeciderKind, name: &str, reason: impl Into<String>) -> Box<Self> {
        Box::new(Self {
            kind,
            name: name.to_owned(),
            rule: None,
            reason: reason.into(),
        })
    }
}

/// A recorded call, and why it ended as it did.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct CallExplanation {
    /// The record. Operators get it without users, arguments, rules and addresses of resources.
    pub record: CallRecord,
    /// What decided the call, in words.
    pub sentence: String,
    /// The object that decided, unless it has been removed. Only for administrators and auditors.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub decider: Option<Decider>,
    /// Name of the node that received the call, or its ID if it has left the cluster.
    pub node_name: String,
}

/// Filter for call records. A record must match all given conditions. The newest records come first.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct CallRecordQuery {
    /// Only calls of this user, API key or account; `*` stands for any characters. `user:NAME` finds only a user, and
    /// `key:NAME` only a key or account.
    pub caller: Option<String>,
    /// Only calls to this server; `*` stands for any characters.
    pub server: Option<String>,
    /// Only calls of this tool, prompt or resource, with the server (`shop__delete_order`) or without; `*` stands for any
    /// characters.
    pub tool: Option<String>,
    /// Only this outcome.
    pub outcome: Option<CallRecordOutcome>,
    /// With `true`, only the outcomes `tool_error` and `lost`; with `false`, only the others.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failed: Option<bool>,
    /// Only this MCP method, such as `tools/call`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub method: Option<String>,
    /// Only calls that the node with this ID received.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub node: Option<NodeId>,
    /// Only the calls of this trace.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub correlation_id: Option<CorrelationId>,
    /// Only calls that ended at or after this time.
    pub since: Option<Timestamp>,
    /// Only calls that ended before this time.
    pub until: Option<Timestamp>,
    /// Maximum number of records: 1 to 500. Default: 50.
    pub limit: Option<u32>,
    /// `next_cursor` of the previous page.
    pub cursor: Option<CallRecordId>,
}

/// A page of call records, newest first.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct CallRecordPage {
    /// The records. The page can have fewer records than the limit, or none, while `next_cursor` shows that there are
    /// more.
    pub items: Vec<CallRecord>,
    /// Cursor of the next page; absent on the last page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<CallRecordId>,
    /// Nodes that did not respond. Records that only these nodes store are missing.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unanswered: Vec<NodeId>,
}

impl CallRecordQuery {
    /// Whether a record matches the filter. The cursor is not considered.
    pub fn matches(&self, record: &CallRecord) -> bool {
        let caller = |wanted: &String| {
            let is_user = |name: &str| record.user.as_ref().is_some_and(|user| matches(name, user));
            match wanted.split_once(':') {
                Some(("user", name)) => is_user(name),
                Some(("key", name)) => matches(name, &record.principal),
                _ => is_user(wanted) || matches(wanted, &record.principal),
            }
        };
        let tool = |wanted: &String| {
            let Some(name) = &record.name else { return false };
            matches(wanted, name) || matches(wanted, &format!("{}__{name}", record.server))
        };
        let ended_ms = ended_ms(record.id);
        self.caller.as_ref().is_none_or(caller)
            && self
                .server
                .as_ref()
                .is_none_or(|wanted| matches(wanted, &record.server))
            && self.tool.as_ref().is_none_or(tool)
            && self.outcome.is_none_or(|outcome| record.outcome == outcome)
            && self
                .failed
                .is_none_or(|failed| record.outcome.is_failure() == failed)
            && self.method.as_ref().is_none_or(|method| record.method == *method)
            && self.node.is_none_or(|node| record.node == node)
            && self
                .correlation_id
                .is_none_or(|id| record.correlation_id == Some(id))
            && self.since.is_none_or(|since| ended_ms >= since.unix_ms())
            && self.until.is_none_or(|until| ended_ms < until.unix_ms())
    }
}

/// The filter of a caller without `user:` or `key:`.
pub fn plain_name(caller: &str) -> &str {
    match caller.split_once(':') {
        Some(("user" | "key", name)) => name,
        _ => caller,
    }
}

/// The end time of the call in milliseconds since 1970, accurate to seconds.
pub fn ended_ms(id: CallRecordId) -> i64 {
    i64::try_from(id.as_ulid().timestamp_ms()).unwrap_or(i64::MAX)
}
