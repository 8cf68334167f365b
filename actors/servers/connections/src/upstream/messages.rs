//! Messages of the upstream actors, events for the rest of the node, and options of requests.

use std::sync::Arc;
use std::time::Duration;

use strum::IntoStaticStr;
use tokio::sync::mpsc;
use tokio::time::Instant;
use troupe_outbound::ResultUse;
use troupe_outbound::UpstreamError;
use troupe_policy::CallSource;
use troupe_protocol::access::Principal;
use troupe_protocol::jsonrpc::RawMessage;
use troupe_protocol::long_call::LongCallId;
use troupe_protocol::mcp::{ClientCapabilities, Era, ListKind, LogLevel, method};
use troupe_protocol::server::{ServerName, Transport};
use troupe_runtime::{Deadline, Reply};

use super::call::call_timeout::CallTimeout;
use super::call::calls::CallerId;
use super::call::circuit::CircuitTransition;
use super::call::connection_key::{ConnectionIdentity, ConnectionKey};
use super::call::pooled_server::PooledServer;
use super::failure::TransportFailure;
use super::lifecycle::connect::ConnectFailure;
use super::to_client::questions::QuestionsTo;
use super::transport::connection::Connection;
use super::transport::connection_context::ConnectionNotice;
use super::transport::dormant::RecordedHandshake;
use troupe_outbound::sources::SecretChange;

/// Options of a request.
#[derive(Debug, Clone)]
pub struct CallOptions {
    /// The request is cancelled at this time, regardless of progress.
    pub deadline: Deadline,
    /// Timeout that each progress notification restarts; `None` if only the deadline applies. It is paused while the
    /// client answers the server.
    pub timeout: Option<Duration>,
    /// The caller; `None` for Troupe itself.
    pub principal: Option<Arc<Principal>>,
    /// The tool whose call became the task that the request is about.
    pub task_tool: Option<Arc<str>>,
    /// The endpoint that the call came from, for the call record.
    pub source: CallSource,
    /// Receiver of progress and other notifications. Notifications that do not fit into the channel are dropped.
    /// Progress has the caller's own token.
    pub progress: Option<mpsc::Sender<RawMessage>>,
    /// The client capabilities that a modern server receives. Legacy servers receive those of the connection.
    pub client: ClientCapabilities,
    /// Receiver of a legacy server's questions; `None` to reject them.
    pub questions: Option<QuestionsTo>,
    /// The minimum level of a legacy server's log messages; `None` if the caller has set none.
    pub log_level: Option<LogLevel>,
    /// When the caller sent the request, for the call record: before the server was started for it. `None` is now.
    pub began: Option<Instant>,
    /// The caller's id, if the principal alone does not identify the caller.
    pub caller: Option<CallerId>,
    /// Whether the caller is a placed actor of this node. Such an actor ends its work before its node hands over, so its calls do not
    /// wait for the server's next node.
    pub precedes_move: bool,
    /// Makes the calls of the script, in a call of the built-in tool `run_script`.
    pub script: Option<Arc<dyn troupe_outbound::ScriptHost>>,
    pub result_use: ResultUse,
    /// Whether a long call returns [`UpstreamError::StillRunning`] after its tool's `answer_within`. Otherwise it does so at the
    /// deadline.
    pub answers_early: bool,
    /// Whether a long call returns [`UpstreamError::StillRunning`] as soon as it is sent or waits for approval, also if it has ended.
    pub answers_at_once: bool,
    /// Whether the client's list of tools [declares the notice](troupe_policy::guards::with_declared_notice) in closed output schemas.
    pub is_notice_declared: bool,
    /// The ID of the call, if it is a long call. A request with the ID of an existing call joins that call.
    pub long_call: Option<LongCallId>,
}

/// Troupe's own requests have none of the three.
pub(super) fn has_caller<P, Q>(
    caller: Option<CallerId>,
    progress: Option<&P>,
    questions: Option<&Q>,
) -> bool {
    caller.is_some() || progress.is_some() || questions.is_some()
}

impl CallOptions {
    /// A request of Troupe itself.
    pub fn own(deadline: Deadline) -> Self {
        Self {
            deadline,
            timeout: None,
            principal: None,
            task_tool: None,
            source: CallSource::default(),
            progress: None,
            client: ClientCapabilities::default(),
            questions: None,
            log_level: None,
            began: None,
            caller: None,
            precedes_move: false,
            script: None,
            result_use: ResultUse::Reading,
            answers_early: false,
            answers_at_once: false,
            is_notice_declared: false,
            long_call: None,
        }
    }

    /// A request on behalf of a principal.
    pub fn on_behalf_of(principal: impl Into<Arc<Principal>>, deadline: Deadline) -> Self {
        Self {
            principal: Some(principal.into()),
            ..Self::own(deadline)
        }
    }

    /// The caller's id; `None` for Troupe itself.
    pub(super) fn caller(&self) -> Option<CallerId> {
        let principal = || self.principal.as_deref().map(CallerId::of_principal);
        self.caller.or_else(principal)
    }

    /// Whether the request has a caller, who may get the server's questions and notifications.
    pub(super) fn is_of_caller(&self) -> bool {
        has_caller(self.caller(), self.progress.as_ref(), self.questions.as_ref())
    }

    /// Whether Troupe requests progress although the caller may not: progress restarts the timeout.
    pub(super) fn needs_progress(&self, requested: &str) -> bool {
        self.timeout.is_some() && requested == method::TOOLS_CALL
    }

    /// Deadline for getting a connection. An open connection restarts the timeout.
    pub(super) fn connect_deadline(&self) -> Deadline {
        let timeout = self.timeout.map(Deadline::within);
        timeout.map_or(self.deadline, |timeout| self.deadline.earlier(timeout))
    }

    /// The same options with a timeout that progress restarts.
    #[must_use]
    pub fn with_timeout(self, timeout: CallTimeout) -> Self {
        Self {
            deadline: self.deadline.earlier(Deadline::within(timeout.total)),
            timeout: Some(timeout.idle),
            ..self
        }
    }
}

/// An event of a connection.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum UpstreamEvent {
    /// The server is connected.
    Up {
        server: ServerName,
        /// The protocol generation of the connection.
        era: Era,
    },
    /// The connection was lost or closed, or connecting failed.
    Down { server: ServerName, reason: String },
    /// A list of the server has changed.
    ListChanged { server: ServerName, kind: ListKind },
    /// A subscribed resource has changed.
    ResourceUpdated { server: ServerName, uri: String },
}

/// Messages of the actor of one connection.
#[derive(IntoStaticStr)]
pub(super) enum UpstreamMessage {
    /// A caller waits for a connection.
    Demanded,
    /// An attempt to connect has ended.
    Connected {
        attempt: u64,
        outcome: Result<Box<Connection>, UpstreamError>,
    },
    /// A notice of the server or its transport.
    Noticed(ConnectionNotice),
    /// This dedicated connection reported a changed list at this time. The change is announced unless another
    /// connection has done so since.
    ListStillToTell(ListKind, Instant),
    /// Questions of the server may have reached their maximum waiting time.
    HeldQuestionsDue,
    /// The delay before the next attempt is over.
    RetryDue(u64),
    /// Reconnect, because the registered transport has changed or a restart was requested.
    Reconfigured(Transport),
    /// Restart the process in the newer era. Replies when the old connection is no longer used.
    NewerEraNeeded { restarts: bool, reply: Reply<()> },
    /// Secrets that the transport refers to have changed.
    SecretsChanged,
    /// Fingerprint of the current secrets; `None` if one is missing.
    SecretsRead { fingerprint: Option<u64> },
    /// The process of the connection with this ID may be idle.
    IdleCheck(u64),
    /// The lists of this idle process, if they could be read.
    Recorded(u64, Option<Box<RecordedHandshake>>),
    /// The circuit breaker has opened or closed.
    Turned(CircuitTransition),
    /// Replies when all earlier messages have been handled.
    Settled(Reply<()>),
}

/// Messages of the starter.
#[derive(IntoStaticStr)]
pub(super) enum StarterMessage {
    /// Returns the connection with this key. Starts its actor if necessary.
    Ensure(
        ServerName,
        ConnectionKey,
        Reply<Result<Arc<PooledServer>, UpstreamError>>,
    ),
    /// A server's entry was changed or deleted.
    ServerChanged(ServerName),
    /// Any entry may have changed.
    ServersChanged,
    SecretsChanged(SecretChange),
    /// Dedicated connections may have become idle.
    EndIdle,
    /// A session with its own connections has ended.
    SessionEnded(ConnectionIdentity),
    /// Servers may have moved to this node. Those that were in use are started.
    TakeOver,
    /// Replies when all earlier messages have been handled.
    Settled(Reply<()>),
}

/// The failed attempt to connect as an error for callers.
pub(super) fn connect_error(server: &ServerName, failure: ConnectFailure) -> UpstreamError {
    match failure {
        ConnectFailure::CommandNotFound { command, path } => UpstreamError::CommandNotFound { command, path },
        ConnectFailure::Other(TransportFailure::NeedsLogin) => UpstreamError::NeedsLogin(server.clone()),
        ConnectFailure::Other(failure) => UpstreamError::Unreachable {
            server: server.clone(),
            reason: failure.reason(),
        },
    }
}
