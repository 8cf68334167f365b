//! Calling a tool on behalf of a person. A trait, so that tests of conversations need no server.

mod forms;
pub mod long;
mod progress;

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use serde_json::value::to_raw_value;
use serde_json::{Value, json};
use tokio::sync::mpsc;
use tokio::time::Instant;
use troupe_outbound::ResultUse;
use troupe_protocol::access::Principal;
use troupe_protocol::error::{Code, Problem};
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::long_call::LongCallId;
use troupe_protocol::mcp::meta::PROGRESS_TOKEN;
use troupe_protocol::mcp::{Profile, method, wants_input};
use troupe_protocol::server::{Audience, ServerName};
use ulid::Ulid;

use forms::CallWithForms;
pub use forms::FORM_BYTES_MAX;
pub use forms::FormAsker;
pub use progress::ProgressReport;
use progress::{NOTIFICATIONS_MAX, reporting};
use troupe_connections::upstream::{CallOptions, OnBehalfOf, UpstreamsHandle};
use troupe_outbound::{ScriptHost, UpstreamError};
use troupe_policy::{CallContext, CallSource};
use troupe_runtime::Deadline;
use troupe_tools::Arguments;

/// A call that brought no result.
#[derive(Debug, Clone, PartialEq)]
pub struct CallFailure {
    pub problem: Problem,
    /// Whether the tool may have run nevertheless.
    pub may_have_had_effects: bool,
    /// Whether the same call may succeed when it is made again.
    pub is_retryable: bool,
}

impl CallFailure {
    /// A failure before the tool ran, which would happen again.
    pub fn not_done(code: Code, detail: impl Into<String>) -> Self {
        Self {
            problem: Problem::new(code, detail),
            may_have_had_effects: false,
            is_retryable: false,
        }
    }

    /// The outcome was lost with the node that waited for it.
    pub fn interrupted() -> Self {
        Self {
            may_have_had_effects: true,
            ..Self::not_done(Code::UpstreamDied, "the node stopped during the call")
        }
    }
}

/// What a call has beside its arguments.
#[derive(Clone, Default)]
pub struct CallExtras {
    /// Receives the progress that the server reports.
    pub report: Option<ProgressReport>,
    /// Makes the calls of a script.
    pub script: Option<Arc<dyn ScriptHost>>,
    pub result_use: ResultUse,
    /// Whether the call continues work that has counted for limits. Limits that name neither a server nor a tool do not count it.
    pub is_further: bool,
    /// Shows the server's forms. Without it, the server cannot ask the user.
    pub forms: Option<FormAsker>,
    /// Replaces the server's timeout.
    pub timeout: Option<Duration>,
    /// The ID of the call, if it is a long call. With an ID, the wait for a long call goes beyond the deadline.
    pub long_call: Option<LongCallId>,
}

pub trait ToolCaller: Send + Sync + 'static {
    /// The tool's result (a `CallToolResult`). Dropping the future cancels the call, at the server too, unless it is a
    /// long call.
    fn call<'a>(
        &'a self,
        server: &'a str,
        tool: &'a str,
        arguments: Arguments,
        principal: &'a Principal,
        deadline: Deadline,
    ) -> BoxFuture<'a, Result<Value, CallFailure>>;

    /// As [`call`](Self::call), with extras.
    fn call_with<'a>(
        &'a self,
        server: &'a str,
        tool: &'a str,
        arguments: Arguments,
        principal: &'a Principal,
        deadline: Deadline,
        _extras: CallExtras,
    ) -> BoxFuture<'a, Result<Value, CallFailure>> {
        self.call(server, tool, arguments, principal, deadline)
    }

    /// Whether this call, which was interrupted, still waited for an approver. Then it was certainly not made.
    fn waits_for_approval(
        &self,
        _server: &str,
        _tool: &str,
        _arguments: Arguments,
        _principal: &Principal,
    ) -> bool {
        false
    }

    /// The servers, which have the records of long calls.
    fn upstreams(&self) -> Option<&UpstreamsHandle> {
        None
    }

    /// Whether a call of this tool is a long call.
    fn is_long(&self, server: &str, tool: &str) -> bool {
        let found = self.upstreams().zip(ServerName::new(server).ok());
        found.is_some_and(|(upstreams, server)| upstreams.answer_within(&server, tool).is_some())
    }
}

impl ToolCaller for UpstreamsHandle {
    fn upstreams(&self) -> Option<&UpstreamsHandle> {
        Some(self)
    }

    fn call<'a>(
        &'a self,
        server: &'a str,
        tool: &'a str,
        arguments: Arguments,
        principal: &'a Principal,
        deadline: Deadline,
    ) -> BoxFuture<'a, Result<Value, CallFailure>> {
        self.call_with(
            server,
            tool,
            arguments,
            principal,
            deadline,
            CallExtras::default(),
        )
    }

    fn call_with<'a>(
        &'a self,
        server: &'a str,
        tool: &'a str,
        arguments: Arguments,
        principal: &'a Principal,
        deadline: Deadline,
        extras: CallExtras,
    ) -> BoxFuture<'a, Result<Value, CallFailure>> {
        Box::pin(async move {
            let name: ServerName = server.parse().map_err(|_| {
                CallFailure::not_done(Code::InvalidServerName, format!("invalid server name {server:?}"))
            })?;
            // Operators see the events of conversations, so errors never show what only administrators may see.
            let failure = |error| failure(&self.diagnostics().error_for(Audience::Others, error));
            let meta = json!({ PROGRESS_TOKEN: 1 });
            let params = to_raw_value(&json!({ "name": tool, "arguments": arguments, "_meta": meta }))
                .map_err(|error| CallFailure::not_done(Code::Internal, error.to_string()))?;
            let source = if extras.is_further {
                CallSource::ChatSearch
            } else {
                self.source()
            };
            // A server is not started for callers without access to it.
            let request = CallContext::new(&source, principal, &name, method::TOOLS_CALL, Some(&params));
            self.gate().check_server(&request).map_err(failure)?;
            let timeout = match extras.timeout {
                Some(_) => self.call_timeout_of(extras.timeout),
                None => self.request_timeout(&name, method::TOOLS_CALL, Some(&params)),
            };
            let ready_by = deadline.earlier(Deadline::within(timeout.idle));
            let began = Instant::now();
            let mut on_behalf_of = OnBehalfOf::principal(principal);
            let client = extras
                .forms
                .as_ref()
                .map(|_| forms::capabilities())
                .unwrap_or_default();
            // A second process for clients with forms would not have the state of the first.
            if !self.is_shared_process(&name) {
                on_behalf_of.profile = Profile::of(&client);
            }
            let connected = self.get_for_call(&request, &on_behalf_of, began, ready_by).await;
            let upstream = connected.map_err(failure)?;
            let (progress, notifications) = mpsc::channel(NOTIFICATIONS_MAX);
            let mut options = CallOptions::on_behalf_of(principal.clone(), deadline).with_timeout(timeout);
            options.progress = Some(progress);
            options.source = source;
            options.began = Some(began);
            options.precedes_move = true;
            options.script = extras.script;
            options.result_use = extras.result_use;
            options.client = client;
            // With an ID of its own, a call never joins an equal call of a turn that was stopped.
            let new_id = || LongCallId::from_ulid(Ulid::generate());
            options.long_call = Some(extras.long_call.unwrap_or_else(new_id));
            if extras.long_call.is_some() && self.is_long(server, tool) {
                options.deadline = Deadline::within(long::WAIT_TIME_MAX);
                options.precedes_move = false;
            }
            let report = extras.report.unwrap_or_else(|| Arc::new(|_| ()));
            let reply = match extras.forms {
                Some(asker) => {
                    let call = CallWithForms {
                        upstreams: self,
                        upstream: upstream.clone(),
                        options,
                        asker,
                    };
                    let reply = reporting(call.run(params), notifications, report).await;
                    reply.map_err(|failed| *failed)?
                }
                None => {
                    let request = upstream.request(method::TOOLS_CALL, Some(params), options);
                    reporting(request, notifications, report).await.map_err(failure)?
                }
            };
            if let RawReply::Error(error) = &reply
                && let Some(problem) = upstream.own_problem(error)
            {
                return Err(CallFailure::not_done(problem.code, problem.detail));
            }
            result_of(server, reply).map_err(|failed| *failed)
        })
    }

    fn waits_for_approval(
        &self,
        server: &str,
        tool: &str,
        arguments: Arguments,
        principal: &Principal,
    ) -> bool {
        let params = to_raw_value(&json!({ "name": tool, "arguments": arguments }));
        let Ok(server) = ServerName::new(server) else {
            return false;
        };
        let Ok(params) = params else {
            return false;
        };
        let source = self.source();
        let call = CallContext::new(&source, principal, &server, method::TOOLS_CALL, Some(&params));
        self.gate().waits_for_approval(&call)
    }
}

fn result_of(server: &str, reply: RawReply) -> Result<Value, Box<CallFailure>> {
    match reply {
        RawReply::Result(result) if wants_input(&result) => Err(Box::new(needs_form(server))),
        RawReply::Result(result) => {
            serde_json::from_str(result.get()).map_err(|error| Box::new(broken(server, &error)))
        }
        RawReply::Error(error) => Err(Box::new(refused(error.get()))),
    }
}

fn failure(error: &UpstreamError) -> CallFailure {
    CallFailure {
        problem: Problem {
            detail: cause(error),
            ..Problem::from(error)
        },
        may_have_had_effects: !error.is_certainly_not_executed(),
        // The call would be repeated at once, while the limit is still reached.
        is_retryable: error.is_retryable() && error.code() != Code::LimitReached,
    }
}

/// The text of an error without advice on repeating the call: [`CallFailure::may_have_had_effects`] decides on that.
fn cause(error: &UpstreamError) -> String {
    match error {
        UpstreamError::Died { server, reason, .. } => {
            format!("server {server} did not complete the call ({reason})")
        }
        UpstreamError::DeadlineExceeded {
            server, waited_ms, ..
        } => {
            format!("server {server} did not respond within {waited_ms} ms")
        }
        UpstreamError::OutcomeUnknown { reason, .. } => format!("the outcome is unknown ({reason})"),
        error => error.to_string(),
    }
}

/// With a JSON-RPC error, the server answers that it did not run the tool.
fn refused(error: &str) -> CallFailure {
    let message = serde_json::from_str::<Value>(error)
        .ok()
        .and_then(|e| Some(e.get("message")?.as_str()?.to_owned()));
    let detail = message.unwrap_or_else(|| error.chars().take(500).collect());
    CallFailure::not_done(Code::UpstreamError, detail)
}

fn needs_form(server: &str) -> CallFailure {
    let detail =
        format!("server {server} requests user input, but this client shows no forms; ask in the web UI");
    CallFailure::not_done(Code::UpstreamProtocol, detail)
}

fn broken(server: &str, error: &serde_json::Error) -> CallFailure {
    let detail = format!("server {server} returned an invalid result: {error}");
    CallFailure {
        problem: Problem::new(Code::UpstreamProtocol, detail),
        may_have_had_effects: true,
        is_retryable: false,
    }
}
