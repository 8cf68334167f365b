//! Options of a request.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc;
use tokio::time::Instant;
use troupe_outbound::ResultUse;
use troupe_policy::CallSource;
use troupe_protocol::access::Principal;
use troupe_protocol::jsonrpc::RawMessage;
use troupe_protocol::long_call::LongCallId;
use troupe_protocol::mcp::{ClientCapabilities, LogLevel, method};
use troupe_runtime::Deadline;

use super::CallerId;
use super::questions::QuestionsTo;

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
    pub(in crate::upstream) fn caller(&self) -> Option<CallerId> {
        let principal = || self.principal.as_deref().map(CallerId::of_principal);
        self.caller.or_else(principal)
    }

    /// Whether the request has a caller, who may get the server's questions and notifications.
    pub(in crate::upstream) fn is_of_caller(&self) -> bool {
        has_caller(self.caller(), self.progress.as_ref(), self.questions.as_ref())
    }

    /// Whether Troupe requests progress although the caller may not: progress restarts the timeout.
    pub(in crate::upstream) fn needs_progress(&self, requested: &str) -> bool {
        self.timeout.is_some() && requested == method::TOOLS_CALL
    }

    /// Deadline for getting a connection. An open connection restarts the timeout.
    pub(in crate::upstream) fn connect_deadline(&self) -> Deadline {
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

/// The timeouts of a call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CallTimeout {
    /// Without a response or progress.
    pub idle: Duration,
    /// In total, whatever progress the server reports.
    pub total: Duration,
}
