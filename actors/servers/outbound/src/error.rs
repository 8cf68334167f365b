//! Errors between a caller and a server.

use serde::{Deserialize, Serialize};
use troupe_protocol::call_approval::ApprovalId;
use troupe_protocol::error::Prerequisite;
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::long_call::{LongCall, LongCallId};
use troupe_protocol::server::{Audience, ServerName, Transport};
use troupe_protocol::time::Timestamp;

use crate::http_error::HttpError;
use crate::programs::install_hint;

mod words;

pub use words::retry_in;
use words::{after_loss, after_timeout, in_parentheses};

/// Placeholder for a PATH that only administrators may see.
const HIDDEN_SEARCH_PATH: &str = "…";

/// Where a command was searched, and how to install it.
pub fn on_path(command: &str, path: &str) -> String {
    let place = match path {
        "" => return String::new(),
        HIDDEN_SEARCH_PATH => " on PATH".to_owned(),
        path => format!(" on PATH ({path})"),
    };
    match install_hint(command) {
        Some(hint) => format!("{place}; {hint}"),
        None => format!("{place}; install the program, or set its full path"),
    }
}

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
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
pub enum UpstreamError {
    /// Nothing is registered under this name.
    #[error("server {0} is not registered; see `troupe server list`")]
    NotFound(ServerName),
    /// The server is registered and disabled.
    #[error("server {0} is disabled; an administrator can enable the server with `troupe server enable {0}`")]
    Disabled(ServerName),
    /// The server's entry has neither a command nor a URL.
    #[error(
        "server {0} has neither a command nor a URL; an administrator can set one with `troupe server set \
         {0}`"
    )]
    NoTransport(ServerName),
    /// The command of a stdio server does not exist here.
    #[error("command {command:?} was not found{}", on_path(command, path))]
    CommandNotFound {
        /// The command as registered.
        command: String,
        /// The PATH that was searched; empty for a command with a folder.
        path: String,
    },
    /// The server could not be started or reached, or the handshake failed.
    #[error("cannot connect to server {server}: {reason}")]
    Unreachable { server: ServerName, reason: String },
    /// A secret that the server needs is not available.
    #[error("cannot connect to server {server}: {reason}")]
    Secret {
        server: ServerName,
        reason: String,
        code: Code,
    },
    /// The connection ended while the request was in flight, or a proxy lost it.
    #[error("server {server} did not complete {method}: {reason}; {}", after_loss(method, *retryable))]
    Died {
        server: ServerName,
        /// The method of the request.
        method: String,
        reason: String,
        /// Whether a second execution of the request is harmless.
        retryable: bool,
    },
    /// The server sent neither a response nor progress in time. The request was cancelled.
    #[error(
        "server {server} did not respond to {method} within {waited_ms} ms{}",
        after_timeout(method)
    )]
    DeadlineExceeded {
        server: ServerName,
        /// The method of the request.
        method: String,
        /// Time since the request or its last progress, in milliseconds.
        waited_ms: u64,
    },
    /// Too many requests are in flight, or too many bytes wait to be written.
    #[error("server {server} is overloaded: {reason}")]
    Overloaded {
        server: ServerName,
        /// The limit that was reached.
        reason: String,
    },
    /// The request was cancelled.
    #[error("the request {method} to server {server} was cancelled")]
    Cancelled {
        server: ServerName,
        /// The method of the request.
        method: String,
    },
    /// A message exceeds the size limit.
    #[error(
        "a message to or from server {server} exceeds {bytes_max} bytes. Request less data, or raise \
         upstream.message_bytes_max in cluster.toml"
    )]
    TooLarge { server: ServerName, bytes_max: usize },
    /// The server sent something that is not MCP.
    #[error("server {server} violated the protocol: {reason}")]
    Protocol { server: ServerName, reason: String },
    /// The built-in server has no such tool or list.
    #[error("server {server} has no tool {tool:?}; see `troupe tool list --server {server}`")]
    ToolNotFound { server: ServerName, tool: String },
    /// The node that runs the server is unreachable, or no node runs it.
    #[error("server {server} is unavailable: {reason}")]
    NoOwner {
        server: ServerName,
        reason: String,
        code: Code,
    },
    /// The server was stopped while the request waited, or the node is stopping.
    #[error("server {0} stopped before the request arrived; retry when the server is online")]
    Stopped(ServerName),
    /// The server requires an OAuth login.
    #[error(
        "server {0} requires a login. Log in on the server's page, /#/registry/servers/{0}, or with `troupe \
         server login {0}`"
    )]
    NeedsLogin(ServerName),
    /// No call with this id is in flight.
    #[error("call {0} is not running; the call may have ended already")]
    CallNotFound(troupe_protocol::upstream::CallId),
    /// All recent calls to the server failed, so the circuit breaker rejects calls for a while.
    #[error("server {server} is temporarily unavailable (circuit open); retry in {retry_in_ms} ms")]
    CircuitOpen {
        server: ServerName,
        /// Time until the next attempt, in milliseconds.
        retry_in_ms: u64,
    },
    /// The maximum number of separate connections for principals or sessions is in use.
    #[error(
        "server {server} has reached its limit of {connections_max} separate connections \
         (upstream.connections_per_server_max); retry later"
    )]
    ConnectionsFull {
        server: ServerName,
        connections_max: usize,
    },
    /// The login at the server lacks scopes for the request.
    #[error(
        "the login at server {server} lacks permissions ({scopes}). Log in again on the server's page, \
         /#/registry/servers/{server}, or with `troupe server login {server}`"
    )]
    NeedsScopes {
        server: ServerName,
        /// The scopes that the server requires.
        scopes: String,
    },
    /// The server has not finished its start.
    #[error(
        "server {server} is still starting{}; retry in a few seconds",
        in_parentheses(output)
    )]
    Starting {
        server: ServerName,
        /// The last lines of its output.
        output: String,
    },
    /// An access rule denies the request.
    #[error("access to {what} at server {server} denied: {reason}")]
    Denied {
        server: ServerName,
        /// The tool, resource or prompt.
        what: String,
        reason: String,
    },
    /// The caller has reached a limit. Nothing was sent.
    #[error("{reason}{}", retry_in(*retry_in_ms))]
    LimitReached {
        server: ServerName,
        /// Which limit.
        reason: String,
        /// `u64::MAX` if waiting does not help.
        retry_in_ms: u64,
    },
    /// The caller lost the right to the request while it ran.
    #[error(
        "Troupe cancelled the request for {what} at server {server}: {reason}. Check whether the request \
         took effect"
    )]
    Withdrawn {
        server: ServerName,
        /// The tool, resource or prompt.
        what: String,
        reason: String,
    },
    /// The server requires personal accounts, and the caller has none, or its login has expired.
    #[error(
        "server {server} requires your own account. Connect your account at {url}, then repeat the request"
    )]
    NeedsAccount {
        server: ServerName,
        /// The page on which the caller connects it.
        url: String,
    },
    /// The call needs the approval of a person, a guard or an administrator, or was rejected by one. Nothing was
    /// sent.
    #[error("{what} at server {server} was not called: {reason}")]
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
    /// A guard withholds the result.
    #[error("{what} at server {server} was called, but the result is withheld: {reason}")]
    Withheld {
        server: ServerName,
        /// The tool, resource or prompt.
        what: String,
        reason: String,
        code: Code,
    },
    /// The server rejected a request with an HTTP error, or a request for a list with a JSON-RPC error.
    #[error("server {server} rejected {method}: {reason}")]
    Rejected {
        server: ServerName,
        /// The method of the request.
        method: String,
        reason: String,
        /// `UpstreamUnreachable` for an HTTP error, otherwise `UpstreamProtocol`.
        code: Code,
    },
    /// A node cannot decode a message of another node about the server.
    #[error(
        "another node sent invalid data about server {server} ({reason}). Check that all nodes run the same \
         release"
    )]
    InvalidNodeMessage { server: ServerName, reason: String },
    /// The server rejected a request with HTTP 429 or 503, and requested a pause.
    #[error("server {server} rejected {method}: {reason}{}", retry_in(*retry_in_ms))]
    Throttled {
        server: ServerName,
        /// The method of the request.
        method: String,
        reason: String,
        retry_in_ms: u64,
    },
    /// As `CommandNotFound`, in a cluster of several nodes.
    #[error("on node {node}, {}", Self::CommandNotFound { command: command.clone(), path: path.clone() })]
    CommandNotFoundOn {
        node: String,
        command: String,
        path: String,
    },
    /// A long call goes on without its caller.
    #[error(
        "{} at server {} has not ended, and continues as call {}; see `troupe call show {}`",
        .0.tool, .0.server, .0.id, .0.id
    )]
    StillRunning(Box<StillRunning>),
    /// A long call was sent, and its server's response is missing.
    #[error(
        "{tool} at server {server} was called, but the outcome is unknown: {reason}. Before you repeat the call, \
         check whether the call took effect"
    )]
    OutcomeUnknown {
        server: ServerName,
        tool: String,
        reason: String,
    },
    /// The record of a long call is missing, or cannot be read or written.
    #[error("{reason}")]
    LongCall { reason: String, code: Code },
    /// The call has joined one whose result is out of date. Arises on the caller's node, and is never sent to another.
    #[error(
        "{} at server {} was not run again: {}. Its result may be out of date; get it with `troupe call show {}` or \
         the tool read_result. {}",
        .0.tool, .0.server, .0, .0.id, .0.describe_next_call()
    )]
    EarlierCall(Box<EarlierCall>),
}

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
        self.with_text(|text| audience.message(&text, transport))
    }

    /// The error with its free text changed, which can quote the server.
    pub fn with_text(mut self, change: impl FnOnce(String) -> String) -> Self {
        if let Self::Unreachable { reason, .. }
        | Self::Secret { reason, .. }
        | Self::Died { reason, .. }
        | Self::Overloaded { reason, .. }
        | Self::Protocol { reason, .. }
        | Self::NoOwner { reason, .. }
        | Self::Starting { output: reason, .. }
        | Self::Rejected { reason, .. }
        | Self::Throttled { reason, .. }
        | Self::OutcomeUnknown { reason, .. }
        | Self::InvalidNodeMessage { reason, .. } = &mut self
        {
            *reason = change(std::mem::take(reason));
        }
        self
    }

    /// What the server or its connection gave as the cause, if the error says more than its code.
    pub fn server_reason(&self) -> Option<&str> {
        match self {
            Self::Unreachable { reason, .. }
            | Self::Died { reason, .. }
            | Self::Protocol { reason, .. }
            | Self::Rejected { reason, .. }
            | Self::Throttled { reason, .. } => Some(reason),
            _ => None,
        }
    }

    /// Whether the server has answered with HTTP 429.
    pub fn is_too_many_requests(&self) -> bool {
        let (Self::Throttled { reason, .. } | Self::Rejected { reason, .. }) = self else {
            return false;
        };
        HttpError::find_in(reason).is_some_and(|error| error.status == 429)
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

    use super::*;

    #[test]
    fn a_lost_handshake_has_no_effect_to_check() {
        let died = |method: &str| UpstreamError::Died {
            server: ServerName::new("shop").unwrap(),
            method: method.to_owned(),
            reason: "node b disconnected".to_owned(),
            retryable: false,
        };
        assert!(died(method::INITIALIZE).to_string().ends_with("; retry"));
        assert!(died(method::TOOLS_CALL).to_string().contains("took effect"));
    }
}
