//! Long calls: tool calls that continue without their caller, because the tool has `answer_within`.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use ulid::Ulid;
use utoipa::ToSchema;

use crate::call_approval::ApprovalId;
use crate::id::{InvalidId, NodeId, travels_as_string, ulid_id};
use crate::server_name::ServerName;
use crate::time::Timestamp;

ulid_id!(
    /// The ID of a long call.
    LongCallId,
    "call ID"
);

/// State of a long call.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize, ToSchema, strum::Display)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum LongCallState {
    /// The call is made when it is approved.
    WaitingForApproval,
    /// The call is starting, or the server is working on it.
    Running,
    /// The server returned a result.
    Succeeded,
    /// The call was refused, or ended with an error.
    Failed,
    /// The caller or an operator cancelled the call.
    Cancelled,
    /// The node that ran the call failed. The call may or may not have taken effect.
    Unknown,
}

impl LongCallState {
    /// Whether the call is over.
    pub fn has_ended(self) -> bool {
        !matches!(self, Self::WaitingForApproval | Self::Running)
    }
}

/// Progress of a running call, as reported by its server.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct CallProgress {
    /// Completed amount, in a unit of the server.
    pub progress: f64,
    /// Total amount, if the server knows it.
    pub total: Option<f64>,
    /// Current activity of the server.
    pub message: Option<String>,
}

impl fmt::Display for CallProgress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.progress)?;
        if let Some(total) = self.total {
            write!(f, " of {total}")?;
        }
        if let Some(message) = &self.message {
            write!(f, ": {message}")?;
        }
        Ok(())
    }
}

/// A tool call that continues without its caller.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct LongCall {
    /// ID of the call.
    pub id: LongCallId,
    /// The server.
    pub server: ServerName,
    /// Name of the tool at the server.
    pub tool: String,
    /// Name of the user or key that made the call.
    pub caller: String,
    /// The node that runs the call, or that has its result.
    pub node: NodeId,
    /// State of the call.
    pub state: LongCallState,
    /// Time at which the call began.
    pub began_at: Timestamp,
    /// Time at which the call ended.
    pub ended_at: Option<Timestamp>,
    /// Time at which the result of an ended call is deleted.
    pub expires_at: Option<Timestamp>,
    /// The approval for which the call waits.
    pub approval: Option<ApprovalId>,
    /// The latest progress of a running call.
    pub progress: Option<CallProgress>,
    /// Whether the caller has received the outcome.
    pub is_delivered: bool,
}
