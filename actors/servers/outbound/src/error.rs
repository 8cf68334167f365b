//! Errors between a caller and a server.

use std::mem::{replace, take};

use serde::{Deserialize, Serialize};
use troupe_protocol::call_approval::ApprovalId;
use troupe_protocol::error::Prerequisite;
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::failure::{Failure, FailureDetails, sentence};
use troupe_protocol::long_call::{LongCall, LongCallId};
use troupe_protocol::server::{Audience, ServerName, Transport};
use troupe_protocol::time::Timestamp;

mod words;

pub use words::{command_not_found, retry_in};

/// Placeholder for a PATH that only administrators may see.
const HIDDEN_SEARCH_PATH: &str = "…";

/// A long call that goes on after its caller was answered.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StillRunning {
    pub id: LongCallId,
    pub server: ServerName,
    pub tool: String,
    pub began_at: Timestamp,
    /// The approval that the call waits for.
    pub approval: Option<ApprovalId>,
    /// The last progress in words, such as `3 of 10: copying`.
    pub progress: Option<String>,
}

impl From<LongCall> for StillRunning {
    fn from(call: LongCall) -> Self {
        Self {
            id: call.id,
            server: call.server,
            tool: call.tool,
            began_at: call.began_at,
            approval: call.approval,
            progress: call.progress.as_ref().map(ToString::to_string),
        }
    }
}

/// A long call that an equal call has joined, although its result is out of date.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EarlierCall {
    pub id: LongCallId,
    pub server: ServerName,
    pub tool: String,
    pub began_at: Timestamp,
    /// `None` while the call runs.
    pub ended_at: Option<Timestamp>,
    pub has_failed: bool,
    /// Whether the caller has made a change at the server since the call began.
    pub precedes_change: bool,
    /// The last progress in words.
    pub progress: Option<String>,
}

impl EarlierCall {
    /// What an equal call does now.
    pub fn describe_next_call(&self) -> &'static str {
        match self.ended_at {
            Some(_) => "The next equal call is a new one, and runs the tool again",
            None => "An equal call runs the tool again only after Troupe has reported the end of that call",
        }
    }
}

impl std::fmt::Display for EarlierCall {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(
            f,
            "your earlier call with the same arguments began at {}",
            self.began_at
        )?;
        if self.precedes_change {
            f.write_str(", before another call of yours or a replacement of files that may have changed something at this server,")?;
        }
        match self.ended_at {
            None => f.write_str(" and is still running"),
            Some(at) if self.has_failed => write!(f, " and failed at {at}"),
            Some(at) => write!(f, " and succeeded at {at}"),
        }
    }
}

/// Why a request got no reply from a server. A JSON-RPC error of the server is a reply.
///
/// It is encoded as release 0.6 reads it, with each failure as a sentence. [`StructuredError`] keeps the fields.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum UpstreamError {
    /// Nothing is registered under this name.
    NotFound(ServerName),
    /// The server is registered and disabled.
    Disabled(ServerName),
    /// The server's entry has neither a command nor a URL.
    NoTransport(ServerName),
    /// The command of a stdio server does not exist here.
    CommandNotFound {
        /// The command as registered.
        command: String,
        /// The PATH that was searched; empty for a command with a folder.
        path: String,
    },
    /// The server could not be started or reached, or the handshake failed.
    Unreachable {
        server: ServerName,
        #[serde(with = "sentence")]
        reason: Box<Failure>,
    },
    /// A secret that the server needs is not available.
    Secret {
        server: ServerName,
        #[serde(with = "sentence")]
        reason: Box<Failure>,
        code: Code,
    },
    /// The connection ended while the request was in flight, or a proxy lost it.
    Died {
        server: ServerName,
        /// The method of the request.
        method: String,
        #[serde(with = "sentence")]
        reason: Box<Failure>,
        /// Whether a second execution of the request is harmless.
        retryable: bool,
    },
    /// The server sent neither a response nor progress in time. The request was cancelled.
    DeadlineExceeded {
        server: ServerName,
        /// The method of the request.
        method: String,
        /// Time since the request or its last progress, in milliseconds.
        waited_ms: u64,
    },
    /// Too many requests are in flight, or too many bytes wait to be written.
    Overloaded {
        server: ServerName,
        /// The limit that was reached.
        reason: String,
    },
    /// The request was cancelled.
    Cancelled {
        server: ServerName,
        /// The method of the request.
        method: String,
    },
    /// A message exceeds the size limit.
    TooLarge { server: ServerName, bytes_max: usize },
    /// The server sent something that is not MCP.
    Protocol {
        server: ServerName,
        #[serde(with = "sentence")]
        reason: Box<Failure>,
    },
    /// The built-in server has no such tool or list.
    ToolNotFound { server: ServerName, tool: String },
    /// The node that runs the server is unreachable, or no node runs it.
    NoOwner {
        server: ServerName,
        #[serde(with = "sentence")]
        reason: Box<Failure>,
        code: Code,
    },
    /// The server was stopped while the request waited, or the node is stopping.
    Stopped(ServerName),
    /// The server requires an OAuth login.
    NeedsLogin(ServerName),
    /// No call with this id is in flight.
    CallNotFound(troupe_protocol::upstream::CallId),
    /// All recent calls to the server failed, so the circuit breaker rejects calls for a while.
    CircuitOpen {
        server: ServerName,
        /// Time until the next attempt, in milliseconds.
        retry_in_ms: u64,
    },
    /// The maximum number of separate connections for principals or sessions is in use.
    ConnectionsFull {
        server: ServerName,
        connections_max: usize,
    },
    /// The login at the server lacks scopes for the request.
    NeedsScopes {
        server: ServerName,
        /// The scopes that the server requires.
        scopes: String,
    },
    /// The server has not finished its start.
    Starting {
        server: ServerName,
        /// The last lines of its output.
        output: String,
    },
    /// An access rule denies the request.
    Denied {
        server: ServerName,
        /// The tool, resource or prompt.
        what: String,
        reason: String,
    },
    /// The caller has reached a limit. Nothing was sent.
    LimitReached {
        server: ServerName,
        /// Which limit.
        reason: String,
        /// `u64::MAX` if waiting does not help.
        retry_in_ms: u64,
    },
    /// The caller lost the right to the request while it ran.
    Withdrawn {
        server: ServerName,
        /// The tool, resource or prompt.
        what: String,
        reason: String,
    },
    /// The server requires personal accounts, and the caller has none, or its login has expired.
    NeedsAccount {
        server: ServerName,
        /// The page on which the caller connects it.
        url: String,
    },
    /// The call needs the approval of a person, a guard or an administrator, or was rejected by one. Nothing was
    /// sent.
    Held {
        server: ServerName,
        /// The tool, resource or prompt.
        what: String,
        reason: String,
        code: Code,
        /// The approval that the call waits for. It stays on the node that has asked for it.
        #[serde(skip)]
        approval: Option<ApprovalId>,
    },
    /// A guard, or Troupe itself, withholds the result.
    Withheld {
        server: ServerName,
        /// The tool, resource or prompt.
        what: String,
        reason: String,
        code: Code,
    },
    /// The server rejected a request with an HTTP error, or a request for a list with a JSON-RPC error.
    Rejected {
        server: ServerName,
        /// The method of the request.
        method: String,
        #[serde(with = "sentence")]
        reason: Box<Failure>,
        /// `UpstreamUnreachable` for an HTTP error, otherwise `UpstreamProtocol`.
        code: Code,
    },
    /// A node cannot decode a message of another node about the server.
    InvalidNodeMessage { server: ServerName, reason: String },
    /// The server rejected a request with HTTP 429 or 503, and requested a pause.
    Throttled {
        server: ServerName,
        /// The method of the request.
        method: String,
        #[serde(with = "sentence")]
        reason: Box<Failure>,
        retry_in_ms: u64,
    },
    /// As `CommandNotFound`, in a cluster of several nodes.
    CommandNotFoundOn {
        node: String,
        command: String,
        path: String,
    },
    /// A long call goes on without its caller.
    StillRunning(Box<StillRunning>),
    /// A long call was sent, and its server's response is missing.
    OutcomeUnknown {
        server: ServerName,
        tool: String,
        #[serde(with = "sentence")]
        reason: Box<Failure>,
    },
    /// The record of a long call is missing, or cannot be read or written.
    LongCall { reason: String, code: Code },
    /// The call has joined one whose result is out of date. Arises on the caller's node, and is never sent to another.
    EarlierCall(Box<EarlierCall>),
}

/// An error with the fields of its failure, as nodes send and store it from format 7 on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StructuredError {
    error: UpstreamError,
    failure: Option<Failure>,
}

impl From<UpstreamError> for StructuredError {
    fn from(mut error: UpstreamError) -> Self {
        let failure = error
            .reason_mut()
            .map(|reason| replace(reason, Failure::quoted("")));
        Self { error, failure }
    }
}

impl From<StructuredError> for UpstreamError {
    fn from(StructuredError { mut error, failure }: StructuredError) -> Self {
        if let Some((reason, failure)) = error.reason_mut().zip(failure) {
            *reason = failure;
        }
        error
    }
}

impl std::error::Error for UpstreamError {}

impl UpstreamError {
    /// The PATH that was searched for a missing command. Only administrators may see it.
    pub fn search_path(&self) -> Option<&str> {
        match self {
            Self::CommandNotFound { path, .. } | Self::CommandNotFoundOn { path, .. } if !path.is_empty() => {
                Some(path)
            }
            _ => None,
        }
    }

    /// The error without the PATH that was searched for a missing command.
    #[must_use]
    pub fn without_search_path(mut self) -> Self {
        if let Self::CommandNotFound { path, .. } | Self::CommandNotFoundOn { path, .. } = &mut self
            && !path.is_empty()
        {
            HIDDEN_SEARCH_PATH.clone_into(path);
        }
        self
    }
}

impl Coded for UpstreamError {
    fn code(&self) -> Code {
        match self {
            Self::NotFound(_) => Code::ServerNotFound,
            Self::Disabled(_) => Code::ServerDisabled,
            Self::NoTransport(_) => Code::NoTransport,
            Self::CommandNotFound { .. } | Self::CommandNotFoundOn { .. } => Code::CommandNotFound,
            Self::Unreachable { .. } | Self::Starting { .. } | Self::Throttled { .. } => {
                Code::UpstreamUnreachable
            }
            Self::Secret { code, .. } => *code,
            Self::Died { .. } => Code::UpstreamDied,
            Self::DeadlineExceeded { .. } => Code::UpstreamTimeout,
            Self::Overloaded { .. } => Code::UpstreamOverloaded,
            Self::Cancelled { .. } => Code::CallCancelled,
            Self::TooLarge { .. } => Code::MessageTooLarge,
            Self::Protocol { .. } | Self::InvalidNodeMessage { .. } => Code::UpstreamProtocol,
            Self::ToolNotFound { .. } => Code::ToolNotFound,
            Self::NoOwner { code, .. } | Self::LongCall { code, .. } => *code,
            Self::StillRunning(_) => Code::StillRunning,
            Self::EarlierCall(call) if call.ended_at.is_none() => Code::StillRunning,
            Self::EarlierCall(_) => Code::CallResultOutdated,
            Self::OutcomeUnknown { .. } => Code::CallOutcomeUnknown,
            Self::Stopped(_) => Code::ShuttingDown,
            Self::NeedsLogin(_) | Self::NeedsScopes { .. } => Code::UpstreamNeedsLogin,
            Self::CircuitOpen { .. } => Code::CircuitOpen,
            Self::ConnectionsFull { .. } => Code::ConnectionsFull,
            Self::CallNotFound(_) => Code::CallNotFound,
            Self::Denied { .. } | Self::Withdrawn { .. } => Code::AccessDenied,
            Self::LimitReached { .. } => Code::LimitReached,
            Self::NeedsAccount { .. } => Code::AccountNeeded,
            Self::Held { code, .. } | Self::Withheld { code, .. } | Self::Rejected { code, .. } => *code,
        }
    }

    fn failure_details(&self) -> Option<FailureDetails> {
        Some(self.to_failure().details())
    }

    fn prerequisite(&self) -> Option<Prerequisite> {
        match self {
            Self::NeedsAccount { server, .. } => Some(Prerequisite::Account {
                server: server.to_string(),
            }),
            Self::Held {
                approval: Some(id), ..
            } => Some(Prerequisite::Approval { id: id.to_string() }),
            _ => None,
        }
    }

    fn retry_after_s(&self) -> Option<u64> {
        match self {
            Self::LimitReached {
                retry_in_ms: u64::MAX,
                ..
            } => None,
            Self::CircuitOpen { retry_in_ms, .. }
            | Self::Throttled { retry_in_ms, .. }
            | Self::LimitReached { retry_in_ms, .. } => Some(retry_in_ms.div_ceil(1_000).max(1)),
            other => other.code().is_for_load().then_some(1),
        }
    }
}

impl UpstreamError {
    pub fn code(&self) -> Code {
        Coded::code(self)
    }

    /// Whether the same request may succeed when it is repeated, and repeating it is harmless.
    pub fn is_retryable(&self) -> bool {
        match self {
            Self::Died { retryable, .. } => *retryable,
            Self::Rejected { code, .. } => *code == Code::UpstreamUnreachable,
            Self::Overloaded { .. }
            | Self::Unreachable { .. }
            | Self::Starting { .. }
            | Self::NoOwner { .. }
            | Self::CircuitOpen { .. }
            | Self::Throttled { .. }
            | Self::ConnectionsFull { .. } => true,
            Self::LimitReached { retry_in_ms, .. } => *retry_in_ms < u64::MAX,
            _ => false,
        }
    }

    /// The server that the error is about, if it names one.
    pub fn server(&self) -> Option<&ServerName> {
        match self {
            Self::NotFound(server)
            | Self::Disabled(server)
            | Self::NoTransport(server)
            | Self::Stopped(server)
            | Self::NeedsLogin(server)
            | Self::Unreachable { server, .. }
            | Self::Secret { server, .. }
            | Self::Died { server, .. }
            | Self::DeadlineExceeded { server, .. }
            | Self::Overloaded { server, .. }
            | Self::Cancelled { server, .. }
            | Self::TooLarge { server, .. }
            | Self::Protocol { server, .. }
            | Self::ToolNotFound { server, .. }
            | Self::NoOwner { server, .. }
            | Self::CircuitOpen { server, .. }
            | Self::ConnectionsFull { server, .. }
            | Self::NeedsScopes { server, .. }
            | Self::Starting { server, .. }
            | Self::Denied { server, .. }
            | Self::LimitReached { server, .. }
            | Self::Withdrawn { server, .. }
            | Self::NeedsAccount { server, .. }
            | Self::Held { server, .. }
            | Self::Withheld { server, .. }
            | Self::Rejected { server, .. }
            | Self::Throttled { server, .. }
            | Self::OutcomeUnknown { server, .. }
            | Self::InvalidNodeMessage { server, .. } => Some(server),
            Self::StillRunning(call) => Some(&call.server),
            Self::EarlierCall(call) => Some(&call.server),
            Self::CommandNotFound { .. }
            | Self::CommandNotFoundOn { .. }
            | Self::CallNotFound(_)
            | Self::LongCall { .. } => None,
        }
    }

    /// The error as this audience may read it.
    pub fn for_audience(mut self, audience: Audience, transport: Option<&Transport>) -> Self {
        if let Self::CommandNotFound { command, .. } | Self::CommandNotFoundOn { command, .. } = &mut self
            && audience == Audience::Others
        {
            *command = Audience::program(command).to_owned();
            return self.without_search_path();
        }
        match self.reason_mut() {
            Some(reason) => *reason = reason.clone().for_audience(audience, transport),
            None => {
                let mask = audience.text_mask(transport);
                return self.map_server_text(|text| mask.apply(&text));
            }
        }
        self
    }

    /// Changes each text that comes from the server, and leaves Troupe's own words alone.
    #[must_use]
    pub fn map_server_text(mut self, mut change: impl FnMut(String) -> String) -> Self {
        if let Self::Starting { output: text, .. } | Self::InvalidNodeMessage { reason: text, .. } = &mut self
        {
            *text = change(take(text));
        } else if let Some(reason) = self.reason_mut() {
            *reason = reason.clone().map_server_text(change);
        }
        self
    }

    fn reason_mut(&mut self) -> Option<&mut Failure> {
        match self {
            Self::Unreachable { reason, .. }
            | Self::Secret { reason, .. }
            | Self::Died { reason, .. }
            | Self::Protocol { reason, .. }
            | Self::NoOwner { reason, .. }
            | Self::Rejected { reason, .. }
            | Self::Throttled { reason, .. }
            | Self::OutcomeUnknown { reason, .. } => Some(reason),
            _ => None,
        }
    }

    /// The failure of the server or its connection, if the error says more than its code.
    pub fn server_failure(&self) -> Option<&Failure> {
        match self {
            Self::Unreachable { reason, .. }
            | Self::Died { reason, .. }
            | Self::Protocol { reason, .. }
            | Self::Rejected { reason, .. }
            | Self::Throttled { reason, .. } => Some(reason),
            _ => None,
        }
    }

    /// Whether the server has answered a request with HTTP 429.
    pub fn is_too_many_requests(&self) -> bool {
        matches!(self, Self::Throttled { reason, .. } | Self::Rejected { reason, .. } if reason.http_status() == Some(429))
    }

    /// Whether the request was certainly not executed: the server never received it, or rejected it unread.
    pub fn is_certainly_not_executed(&self) -> bool {
        matches!(
            self,
            Self::NotFound(_)
                | Self::Disabled(_)
                | Self::NoTransport(_)
                | Self::CommandNotFound { .. }
                | Self::CommandNotFoundOn { .. }
                | Self::Unreachable { .. }
                | Self::Starting { .. }
                | Self::Secret { .. }
                | Self::NeedsLogin(_)
                | Self::NeedsScopes { .. }
                | Self::Overloaded { .. }
                | Self::CircuitOpen { .. }
                | Self::ConnectionsFull { .. }
                | Self::ToolNotFound { .. }
                | Self::Denied { .. }
                | Self::LimitReached { .. }
                | Self::NeedsAccount { .. }
                | Self::Held { .. }
                | Self::Throttled { .. }
                | Self::Rejected {
                    code: Code::UpstreamUnreachable,
                    ..
                }
        )
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use troupe_protocol::mcp::method;
    use troupe_protocol::wire::{self, AsJson};

    use super::*;

    #[test]
    fn the_fields_of_a_failure_reach_another_node_only_in_a_structured_error() {
        let reason = Failure::described("the response is invalid").with_server_text("no JSON");
        let protocol = |reason: Failure| UpstreamError::Protocol {
            server: ServerName::new("shop").unwrap(),
            reason: reason.into(),
        };
        let error = protocol(reason);
        let sent = wire::encode(&AsJson(StructuredError::from(error.clone()))).unwrap();
        let AsJson::<StructuredError>(received) = wire::decode(&sent).unwrap();
        assert_eq!(UpstreamError::from(received), error);

        let received: UpstreamError = wire::decode(&wire::encode(&error).unwrap()).unwrap();
        assert_eq!(
            received,
            protocol(Failure::quoted("the response is invalid (no JSON)"))
        );
    }

    #[test]
    fn a_lost_handshake_has_no_effect_to_check() {
        let died = |method: &str| UpstreamError::Died {
            server: ServerName::new("shop").unwrap(),
            method: method.to_owned(),
            reason: "node b disconnected".into(),
            retryable: false,
        };
        assert!(died(method::INITIALIZE).to_string().ends_with("; retry"));
        assert!(died(method::TOOLS_CALL).to_string().contains("took effect"));
    }
}
