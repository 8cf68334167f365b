//! A request over one connection, and its reply.
//!
//! - `request_for_client` removes invalid tools from lists, and merges the log levels of all clients.
//! - `request` is a step of the caller's trace, and tells the caller of lost state. A lost call branches off into `repeat`.
//! - `attempt` rejects the call while the circuit is open, and ends it when it is cancelled or times out.
//! - `sending` waits for a connection, and passes the call to its transport.

mod sending;

use std::collections::HashMap;
use std::pin::pin;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use serde_json::value::RawValue;
use troupe_outbound::UpstreamError;
use troupe_policy::{CALLS, is_server_error};
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::mcp::{ClientCapabilities, Era, ListKind, method};
use troupe_runtime::{Deadline, boxed, trace};

use super::circuit::{CallOutcome, CircuitTransition};
use super::messages::UpstreamMessage;
use super::session_use::CallInSession;
use super::trace_step::traced;
use super::{PooledServer, as_login, busy, lists, log_level, millis, user_roots};
use crate::upstream::failure::TransportFailure;
use crate::upstream::in_flight::options::CallOptions;
use crate::upstream::in_flight::questions::QuestionsTo;
use crate::upstream::in_flight::{CallerId, NewCall, ProgressTo};
use crate::upstream::params::Envelope;
use crate::upstream::retry;
use crate::upstream::retry::RETRIES_MAX;
use crate::upstream::stored_lists::record::ListKey;
use crate::upstream::transport::connection::Connection;
use crate::upstream::transport::dormant::is_recorded;
use crate::upstream::transport::http;
use crate::upstream::transport::http::{MirroredArgument, ParamHeaders};
use troupe_protocol::mcp::frame;

impl PooledServer {
    /// Makes a request for a client. Removes invalid tools from lists. The server logs at the lowest level that any
    /// of its clients has set.
    pub async fn request_for_client(
        self: &Arc<Self>,
        method: &str,
        envelope: Envelope<'_>,
        options: CallOptions,
    ) -> Result<RawReply, UpstreamError> {
        if method == method::LOGGING_SET_LEVEL {
            return boxed(|| log_level::set_log_level(self, envelope.params, options)).await;
        }
        if options.principal.is_none() && matches!(method, method::PING | method::DISCOVER) {
            return boxed(|| busy::probe(self, method, envelope.params, options)).await;
        }
        let reply = self.request(method, envelope, options).await?;
        match &reply {
            RawReply::Result(page) if method == method::TOOLS_LIST && lists::has_annotations(page) => {
                let is_strict = self
                    .connection()
                    .is_some_and(|connection| connection.mirrors_arguments());
                let right = is_strict.then(|| lists::without_wrong_tools(page)).flatten();
                Ok(right.map_or(reply, RawReply::Result))
            }
            _ => Ok(reply),
        }
    }

    /// Makes a request as a step of the caller's trace. Returns the reply as the server wrote it, apart from a notice of lost state.
    pub(in crate::upstream) async fn request(
        self: &Arc<Self>,
        method: &str,
        envelope: Envelope<'_>,
        options: CallOptions,
    ) -> Result<RawReply, UpstreamError> {
        self.activity.touch();
        let name = envelope.subject(method);
        let token = envelope.progress_token().map(RawValue::to_owned);
        let in_session = self.begin_call_in_session(method, envelope, &options);
        let outgoing = OutgoingRequest {
            answered_over: in_session.as_ref().map(|_| OnceLock::new()),
            method,
            name: name.as_deref(),
            params: envelope.params,
            client: &options.client,
            wants_progress: token.is_some() || options.needs_progress(method),
            caller: options.caller(),
            timeout: options.timeout,
            deadline: options.deadline,
            precedes_move: options.precedes_move,
            withholds_roots: self.withholds_roots_of(options.principal.as_deref()),
        };
        // The key of a session's connection does not name the principal.
        if self.connection_key.identity.is_one_client()
            && let Some(principal) = &options.principal
        {
            self.log.set_owner(|| principal.identity());
        }
        let call = NewCall {
            method: method.into(),
            name: name.clone(),
            principal: options.principal,
            correlation_id: trace::current().map(|context| context.correlation_id),
            progress: options.progress.map(|sender| ProgressTo {
                token,
                sender,
                log_level: log_level::log_level_for(self, options.log_level),
            }),
            questions: self.questions_for(&outgoing, options.questions),
            long_call: options.long_call,
        };
        if let Some(caller) = outgoing.caller
            && (!self.connection_key.is_shared() || self.config.is_process())
        {
            if let Some(window) = call.principal.as_ref().and_then(|principal| principal.window) {
                self.open_windows.touch(window);
            }
            self.activity.note_caller(caller);
        }
        // Pinned and borrowed: a future passed by value is stored in both async frames.
        let work = pin!(async {
            self.retries.earn();
            // A health check must notice each loss.
            let is_probe = matches!(method, method::PING | method::DISCOVER);
            let again = (!is_probe && self.knows_repeatable(&outgoing) != Some(false)).then(|| call.clone());
            match (self.attempt(call, &outgoing).await, again) {
                ((CallOutcome::Fails, lost), Some(again)) => {
                    boxed(|| self.repeat(again, &outgoing, lost)).await
                }
                ((_, reply), _) => reply,
            }
        });
        let reply = traced(
            &self.system,
            self.mailbox.path(),
            "upstream",
            method,
            name.as_deref(),
            work,
        )
        .await;
        self.activity.touch();
        if !is_recorded(method) {
            self.activity.note_call();
        }
        if CALLS.contains(&method) {
            self.mailbox
                .count_call(reply.as_ref().map_or(true, is_server_error));
        }
        if let Some(call) = in_session
            && let Some(connection) = outgoing.answered_over.as_ref().and_then(OnceLock::get)
        {
            return Ok(self.session.after_call_in_session(connection, call, reply?).await);
        }
        match outgoing.caller {
            Some(caller) if method == method::TOOLS_CALL && self.is_stateful_process() => {
                Ok(self.session.after_unnamed_call(caller, reply?))
            }
            _ => reply,
        }
    }

    /// A process of several clients gets the roots of none anyway.
    fn questions_for(&self, outgoing: &OutgoingRequest<'_>, to: Option<QuestionsTo>) -> Option<QuestionsTo> {
        if outgoing.withholds_roots && self.calls.roots.is_some() {
            return to.map(QuestionsTo::without_roots);
        }
        to
    }

    fn is_stateful_process(&self) -> bool {
        self.config.is_process() && !self.config.options.lock().is_stateless()
    }

    /// `None` if the server keeps nothing of this request that its caller could lose.
    fn begin_call_in_session(
        &self,
        method: &str,
        envelope: Envelope<'_>,
        options: &CallOptions,
    ) -> Option<CallInSession> {
        if method != method::TOOLS_CALL {
            return None;
        }
        let is_process = self.config.is_process();
        let may_keep_state = if is_process {
            !self.config.options.lock().is_stateless()
        } else {
            // A dedicated connection may be opened by this call.
            self.has_session() || self.handshake.info.load().is_none()
        };
        if !may_keep_state {
            return None;
        }
        self.session.begin_call_in_session(envelope, options, is_process)
    }

    /// Repeats a lost call if a second execution is harmless. `reply` is the outcome of the first one.
    async fn repeat(
        self: &Arc<Self>,
        call: NewCall,
        outgoing: &OutgoingRequest<'_>,
        mut reply: Result<RawReply, UpstreamError>,
    ) -> Result<RawReply, UpstreamError> {
        for retries in 0..RETRIES_MAX {
            if !self.is_repeatable(outgoing).await {
                break;
            }
            let pause = retry::BACKOFF.pause(retries, fastrand::f64());
            if outgoing.deadline.remaining() <= pause || !self.retries.take() {
                break;
            }
            tokio::time::sleep(pause).await;
            let (outcome, next) = self.attempt(call.clone(), outgoing).await;
            reply = next;
            if outcome != CallOutcome::Fails {
                break;
            }
        }
        reply
    }

    /// Whether a second execution of the request is harmless; `None` if this connection has not read the tools.
    fn knows_repeatable(&self, outgoing: &OutgoingRequest<'_>) -> Option<bool> {
        match outgoing.tool() {
            Some(tool) => self.lists.knows_repeatable(tool),
            None => Some(retry::is_idempotent(outgoing.method)),
        }
    }

    /// A window's own process is never asked for its tools, and a restart forgets them, so the stored list decides then.
    async fn is_repeatable(&self, outgoing: &OutgoingRequest<'_>) -> bool {
        if let Some(is_repeatable) = self.knows_repeatable(outgoing) {
            return is_repeatable;
        }
        let Some(stored) = &self.settings.stored_lists else {
            return false;
        };
        let Some(list) = stored.get(&ListKey::shared(&self.name, ListKind::Tools)).await else {
            return false;
        };
        let mut tools = list.items.iter();
        tools.any(|listed| Some(listed.name.as_str()) == outgoing.tool() && retry::is_repeatable(listed))
    }

    /// Makes a call once, unless the circuit is open. Ends the call when it is cancelled or times out.
    async fn attempt(
        self: &Arc<Self>,
        call: NewCall,
        outgoing: &OutgoingRequest<'_>,
    ) -> (CallOutcome, Result<RawReply, UpstreamError>) {
        let server = &self.name;
        let method = outgoing.method;
        let not_made = |error| (CallOutcome::Nothing, Err(error));
        let permit = match self.circuit.enter(self.activity.age()) {
            Ok(permit) => permit,
            Err(wait) => {
                return not_made(UpstreamError::CircuitOpen {
                    server: server.clone(),
                    retry_in_ms: millis(wait),
                });
            }
        };
        let mut open = match self.calls.begin_for(outgoing.caller, call) {
            Ok(open) => open,
            Err(failure) => return not_made(failure.into_error(server, method)),
        };
        // A handover first marks the server and then reads the table: either it waits for this call, or this call
        // sees the mark and goes to the new owner.
        let waits = method == method::TOOLS_CALL && !outgoing.precedes_move;
        if self.phase.is_moving() || (waits && self.is_leaving()) {
            return not_made(UpstreamError::Stopped(server.clone()));
        }
        if (is_work(method) || method == method::RESOURCES_LIST)
            && let Some(error) = self.refusal_for_common_files(outgoing.name.unwrap_or(method))
        {
            return not_made(error);
        }
        let id = open.id;
        let (outcome, reply) = tokio::select! {
            biased;
            answered = self.send_on_live_connection(id, outgoing) => answered,
            Ok(()) = &mut open.cancelled => not_made(UpstreamError::Cancelled {
                server: server.clone(),
                method: method.to_owned(),
            }),
            waited = self.calls.timed_out(id, outgoing.timeout, outgoing.deadline) => {
                not_made(self.timeout_error(method, waited))
            }
        };
        if let Ok(reply) = &reply {
            self.calls.note_reply(id, reply);
        }
        if let Some(transition) = permit.record(outcome, self.activity.age()) {
            self.circuit_changed(transition);
        }
        (outcome, reply)
    }

    /// Reports in the log and to the health actor that calls to the server are paused, or allowed again.
    fn circuit_changed(&self, turn: CircuitTransition) {
        self.log.note(match turn {
            CircuitTransition::Opened => {
                "circuit opened: all recent calls failed; the next call is tried in a moment"
            }
            CircuitTransition::Closed => "circuit closed: calls succeed again",
        });
        // An actor with a full mailbox learns of it by its next probe.
        let _ = self.mailbox.tell(UpstreamMessage::Turned(turn));
    }

    /// The arguments that are also sent as headers. They are known once the tools of a modern HTTP server have been
    /// read.
    async fn mirrors(
        self: &Arc<Self>,
        connection: &Connection,
        method: &str,
        deadline: Deadline,
    ) -> Option<Arc<HashMap<String, Vec<MirroredArgument>>>> {
        if method != method::TOOLS_CALL || self.lists.mirrors_nothing() || !connection.mirrors_arguments() {
            return None;
        }
        if self.lists.mirrors().is_none() {
            // If they cannot be read, the server reports the missing headers.
            let _ = boxed(|| self.list(ListKind::Tools, deadline)).await;
        }
        self.lists.mirrors()
    }

    /// Checks that the headers of a client's call match its arguments. Unknown tools are not checked: a client reads
    /// the tools before it calls one that needs headers.
    pub async fn check_params(
        self: &Arc<Self>,
        params: Option<&RawValue>,
        given: &ParamHeaders,
        deadline: Deadline,
    ) -> Result<(), String> {
        // Most servers have no such tools: then the parameters are not parsed.
        if self.lists.mirrors_nothing() {
            return Ok(());
        }
        let of_tools = match (self.lists.mirrors(), self.connection()) {
            (None, Some(connection)) => self.mirrors(&connection, method::TOOLS_CALL, deadline).await,
            (known, _) => known,
        };
        let Some(of_tools) = of_tools else {
            return Ok(());
        };
        let tool = frame::name_of(method::TOOLS_CALL, params);
        let mirrors = tool.and_then(|tool| of_tools.get(tool.as_str()));
        mirrors.map_or(Ok(()), |mirrors| http::check(mirrors, params, given))
    }

    /// Sends a notification over the current connection.
    pub async fn notify(
        &self,
        method: &str,
        params: Option<&RawValue>,
        deadline: Deadline,
    ) -> Result<(), UpstreamError> {
        let connection = self.ready(deadline).await?;
        let sent = tokio::time::timeout_at(deadline.instant(), connection.notify(method, params)).await;
        let in_time = sent.unwrap_or_else(|_| {
            Err(TransportFailure::NotSent(
                "the server did not accept the notification in time".into(),
            ))
        });
        in_time.map_err(|failure| match failure {
            TransportFailure::NotSent(_) if self.phase.is_moving() => {
                UpstreamError::Stopped(self.name.clone())
            }
            failure => {
                self.masked(as_login(self, failure.redacted(&self.log)).into_error(&self.name, method))
            }
        })
    }
}

/// Whether a request is a call, or about the task of one.
fn is_work(method: &str) -> bool {
    CALLS.contains(&method) || method.starts_with("tasks/")
}

/// A request before it has an id.
struct OutgoingRequest<'a> {
    method: &'a str,
    name: Option<&'a str>,
    params: Option<&'a RawValue>,
    client: &'a ClientCapabilities,
    /// Progress restarts the timeout, so Troupe asks for it even if the caller does not.
    wants_progress: bool,
    caller: Option<CallerId>,
    timeout: Option<Duration>,
    deadline: Deadline,
    /// See [`CallOptions::precedes_move`].
    precedes_move: bool,
    /// See [`user_roots`].
    withholds_roots: bool,
    /// Gets the connection that has answered, which may have ended since.
    answered_over: Option<OnceLock<Arc<Connection>>>,
}

impl OutgoingRequest<'_> {
    /// `None` if the parameters are sent as they are.
    fn params_without_roots(&self, era: Era) -> Option<Box<RawValue>> {
        if !self.withholds_roots || era != Era::Modern {
            return None;
        }
        user_roots::without_roots_in_input(self.params?)
    }

    fn tool(&self) -> Option<&str> {
        if self.method == method::TOOLS_CALL {
            self.name
        } else {
            None
        }
    }
}
