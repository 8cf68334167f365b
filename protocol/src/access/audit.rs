//! Audit events: who did what to which subject, when, and how it ended.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use ulid::Ulid;
use utoipa::{IntoParams, ToSchema};

use super::{Role, UserId};
use crate::difference::FieldChange;
use crate::id::{CorrelationId, InvalidId, NodeId, travels_as_string, ulid_id};
use crate::time::Timestamp;

ulid_id!(
    /// The ID of an audit event. IDs have the order of the events, and serve as cursors of lists.
    AuditId,
    "audit event ID"
);

/// Outcome of an audited action.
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
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum AuditOutcome {
    /// The action succeeded.
    Succeeded,
    /// The principal does not have permission for the action.
    Refused,
    /// The action failed.
    Failed,
    /// The outcome is unknown, because the client disconnected or the time limit was reached.
    Unknown,
}

/// One audited action: principal, action, subject, time and outcome. Contains no keys, secrets or tool arguments.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AuditEvent {
    /// ID of the event, ordered by time.
    pub id: AuditId,
    /// Time of the action.
    pub at: Timestamp,
    /// The node on which the action took place. Set when events of several nodes are combined.
    pub node: Option<NodeId>,
    /// The name of the principal.
    pub principal: String,
    /// Name of the user behind the key or account, if known.
    pub user: Option<String>,
    /// ID of that user.
    pub user_id: Option<UserId>,
    /// Role of the principal at that time.
    pub role: Role,
    /// Action as noun and verb, such as `server.register`, `key.revoke`, `secret.put`, `actor.restart`.
    pub action: String,
    /// Subject of the action: the name of a server, key or secret, or the path of an actor.
    pub subject: String,
    /// Outcome of the action.
    pub outcome: AuditOutcome,
    /// ID of the trace of the action.
    pub correlation_id: Option<CorrelationId>,
    /// Details, such as the error.
    pub detail: Option<String>,
    /// The user whose rights, keys or accounts the action affects.
    pub person: Option<AuditPerson>,
    /// The changed fields with their former and new values, without credentials.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<FieldChange>,
    /// Digest of the record of the chain that contains the event. Absent for an event in the local log of a node.
    pub digest: Option<String>,
}

/// A user whom an action affects.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AuditPerson {
    /// ID of the user.
    pub id: UserId,
    /// Name of the user at that time.
    pub name: String,
}

/// The result of a check of the chain of replicated audit events.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AuditVerification {
    /// Number of events in the chain.
    pub entries: u64,
    /// Number of events that an erasure has changed. The chain no longer protects their names and values.
    #[serde(default)]
    pub erased_entries: u64,
    /// Digest of the newest record; `null` for an empty chain.
    pub head: Option<String>,
    /// The newest altered or missing record, in words; `null` if the chain is intact.
    pub fault: Option<String>,
}

/// Filter for audit events. An event must match all given conditions. The newest events come first.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct AuditQuery {
    /// Only events of the user, key or account with exactly this name. For a user, also those of its keys and accounts.
    pub principal: Option<String>,
    /// Only this action, or all actions that start with this text: `server` matches `server.register`.
    pub action: Option<String>,
    /// Only subjects that contain this text. The ID of a rule and the tool of an approval count too.
    pub subject: Option<String>,
    /// Only the history of one object: `servers/NAME`, `rules/ID`, `users/NAME` or `groups/NAME`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub object: Option<String>,
    /// Only events that affect the user with this name or ID.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub person: Option<String>,
    /// Only this outcome.
    pub outcome: Option<AuditOutcome>,
    /// Only events at or after this time.
    pub since: Option<Timestamp>,
    /// Only events before this time.
    pub until: Option<Timestamp>,
    /// Maximum number of events: 1 to 500. Default: 50.
    pub limit: Option<u32>,
    /// `next_cursor` of the previous page.
    pub cursor: Option<AuditId>,
}

/// A page of audit events, newest first.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AuditPage {
    /// The events. The page can have fewer events than the limit, or none, while `next_cursor` shows that there are
    /// more.
    pub items: Vec<AuditEvent>,
    /// Cursor of the next page; absent on the last page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<AuditId>,
    /// The total number of stored events, whatever the query.
    pub total: u64,
    /// How many of these events are replicated.
    #[serde(default)]
    pub replicated: u64,
    /// Nodes that did not respond. Their events are missing.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unanswered: Vec<NodeId>,
}
