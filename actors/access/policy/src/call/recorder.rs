//! The interface to the call record, and the data of a recorded call.

use std::fmt;
use std::time::Duration;

use compact_str::CompactString;
use futures::future::BoxFuture;
use serde_json::value::RawValue;
use troupe_protocol::access::RuleId;
use troupe_protocol::call_fault::{Fault, fault};
use troupe_protocol::call_record::{CallRecordOutcome, Decider};
use troupe_protocol::error::Code;
use troupe_protocol::id::{CorrelationId, NodeId};
use troupe_protocol::server::ServerName;
use troupe_protocol::time::Timestamp;

/// Keeps the record of calls.
pub trait CallRecorder: Send + Sync + 'static {
    /// Takes a call that has ended, or was refused. Must not wait.
    fn record(&self, call: FinishedCall);

    /// Counts an ending without recording it. Must not wait.
    fn count_ending(&self, _ending: &CallEnd<'_>) {}

    /// Records a call whose ending is [counted](Self::count_ending) separately. Must not wait.
    fn record_counted(&self, _call: FinishedCall) {}

    /// Takes a call that is about to be sent, so that it has a record if this node fails. Must not wait.
    fn begin(&self, _call: &FinishedCall) -> Option<RunningId> {
        None
    }

    /// As [`record`](Self::record), for a call that has [begun](Self::begin).
    fn end(&self, _id: RunningId, call: FinishedCall) {
        self.record(call);
    }

    /// See [`CallPermit::note_long_call`](crate::CallPermit::note_long_call).
    fn note_long_call(&self, _id: RunningId) -> BoxFuture<'_, ()> {
        Box::pin(async {})
    }

    /// What the record keeps of a call's parameters.
    fn keep_params(&self, _params: &RawValue) -> Option<Box<str>> {
        None
    }
}

/// Identifies a running call within one run of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RunningId(pub(crate) usize);

/// The way in of a call.
#[derive(Debug, Clone, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CallSource {
    /// Troupe itself, on behalf of a caller.
    #[default]
    Troupe,
    /// All servers at one address.
    Mcp,
    /// The address of one server.
    Server,
    Virtual(ServerName),
    Rest,
    /// A question, also one of the OpenAI-compatible API.
    Chat,
    /// A further search that Troupe makes to answer the same question.
    ChatSearch,
}

impl CallSource {
    /// Whether the call is part of the answer to a question.
    pub fn is_chat(&self) -> bool {
        matches!(self, Self::Chat | Self::ChatSearch)
    }
}

impl fmt::Display for CallSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Troupe => f.write_str("troupe"),
            Self::Mcp => f.write_str("mcp"),
            Self::Server => f.write_str("server"),
            Self::Virtual(name) => write!(f, "virtual/{name}"),
            Self::Rest => f.write_str("rest"),
            Self::Chat | Self::ChatSearch => f.write_str("chat"),
        }
    }
}

/// A call for the record.
#[derive(Debug, Clone)]
pub struct FinishedCall {
    pub source: CallSource,
    /// Name of the principal.
    pub principal: CompactString,
    /// Name of the person or program behind the principal.
    pub user: Option<CompactString>,
    pub server: ServerName,
    pub method: &'static str,
    /// The tool, prompt or resource.
    pub name: Option<CompactString>,
    /// See [`CallRecorder::keep_params`].
    pub params: Option<Box<str>>,
    /// The rule that permitted or denied the call, if one did.
    pub rule: Option<RuleId>,
    /// What refused the call, or ended it while it ran.
    pub decided_by: Option<Box<Decider>>,
    /// Who approved the call, if a rule asked.
    pub approved_by: Option<String>,
    /// What guards did or found.
    pub guards: Vec<String>,
    pub cause: CallCause,
    /// The node that failed during the call.
    pub interrupted_by: Option<NodeId>,
    pub correlation_id: Option<CorrelationId>,
    pub began_at: Timestamp,
    pub duration: Duration,
    pub outcome: CallOutcome,
}

/// Why a call has no result, beyond its error code.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct CallCause {
    /// The start of the server's error message, masked.
    pub message: Option<String>,
    /// The status with which the server has rejected the call.
    pub http_status: Option<u16>,
    /// Whether a limit has refused the call, and admits calls again soon.
    pub is_throttled: bool,
    /// Whether the rules deny only these arguments, and let the caller use the tool with others.
    pub is_denied_for_arguments: bool,
}

/// The end of a request of which the gate has no open record. Callers choose none of its names.
#[derive(Debug, Clone, Copy)]
pub struct CallEnd<'a> {
    pub client: &'a str,
    /// Empty unless the server is registered.
    pub server: &'a str,
    /// May be empty.
    pub tool: &'a str,
    pub outcome: CallOutcome,
}

/// How a call ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CallOutcome {
    /// The server returned a result.
    Succeeded,
    /// The server returned an error, or a result that says so.
    ServerError,
    /// The call failed on its way.
    Failed(Code),
    /// An access rule, scope, limit, approver or guard refused the call, or a guard withheld its result.
    Refused(Code),
    /// The caller lost the right to the call while it ran.
    Withdrawn,
    /// The caller did not wait for the end.
    Abandoned,
}

impl CallOutcome {
    /// The outcome of a request that ended with this code before it entered the gate.
    pub fn early(code: Code) -> Self {
        match fault(CallRecordOutcome::Refused, Some(code)) {
            Some(Fault::Server | Fault::Troupe) => Self::Failed(code),
            Some(Fault::Caller) | None => Self::Refused(code),
        }
    }

    /// The outcome as records, metrics and people have it, with the code where there is one.
    pub fn in_record(self) -> (CallRecordOutcome, Option<Code>) {
        match self {
            Self::Succeeded => (CallRecordOutcome::Answered, None),
            Self::ServerError => (CallRecordOutcome::ToolError, None),
            Self::Failed(Code::CallCancelled) | Self::Abandoned => (CallRecordOutcome::Cancelled, None),
            Self::Withdrawn => (CallRecordOutcome::Cancelled, Some(Code::AccessDenied)),
            // Such a call was never sent.
            Self::Failed(code @ Code::UpstreamOverloaded) | Self::Refused(code) => {
                (CallRecordOutcome::Refused, Some(code))
            }
            Self::Failed(code) => (CallRecordOutcome::Lost, Some(code)),
        }
    }
}
