//! An established connection to a server.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use serde_json::value::RawValue;
use serde_json::value::to_raw_value;
use tokio_util::task::AbortOnDropHandle;
use troupe_outbound::caller_name::CallerHeaders;
use troupe_outbound::{BuiltinServer, LocalCall};
use troupe_policy::CALLS;
use troupe_processes::confined::SecretExposure;
use troupe_protocol::failure::Failure;
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::mcp::{ClientCapabilities, Era, method};
use troupe_protocol::trace::TraceParent;
use troupe_protocol::upstream::UpstreamInfo;
use troupe_runtime::{Deadline, boxed};
use troupe_sandbox::Refusals;

use super::connection_context::ConnectionContext;
use super::dormant::RecordedHandshake;
use super::http::{HttpLink, MirroredArgument, SseLink};
use super::stdio::StdioLink;
use super::stdio::sandboxed::InstallConfirmation;
use super::{builtin, credentials, http};
use crate::upstream::failure::TransportFailure;
use crate::upstream::in_flight::{CallTable, NewCall, next_call_id};
use troupe_protocol::mcp::frame;
use troupe_protocol::mcp::frame::Dialect;

/// Timeout for the acknowledgement of subscriptions by a modern server.
const ACKNOWLEDGE_TIMEOUT: Duration = Duration::from_secs(5);

/// The transport of a connection.
pub(in crate::upstream) enum TransportLink {
    Stdio(StdioLink),
    Http(HttpLink),
    Sse(SseLink),
    /// The node implements the server itself.
    Local(Arc<dyn BuiltinServer>),
    /// The process is stopped until the next call.
    Dormant(Box<RecordedHandshake>),
}

/// An established connection. Closing or dropping it ends its process or streams.
pub(in crate::upstream) struct Connection {
    pub connection_context: Arc<ConnectionContext>,
    pub info: Arc<UpstreamInfo>,
    /// Whether a header contains the caller's name.
    pub has_caller_placeholder: bool,
    /// Whether the server is a deployed project, whose requests name their caller.
    pub is_deployed: bool,
    /// The names of the client's headers that the server gets.
    pub pass_headers: Vec<String>,
    /// Whether credentials are also masked in successful results: a service's link to its next page repeats the query.
    pub masks_results: bool,
    link: TransportLink,
    dialect: Dialect,
    /// The `subscriptions/listen` request for resources at a modern server over stdio.
    resources: Mutex<Option<u64>>,
    calls_in_flight: AtomicUsize,
    /// Whether the server has answered a ping after the handshake, and so has asked for the roots if it wants them.
    pub has_handled_handshake: bool,
}

/// Timeout for the server and the client. After that, calls continue without the roots.
pub(super) const ROOTS_TIMEOUT: Duration = Duration::from_secs(5);

/// Counts a call while it is in flight.
struct InFlight<'a>(&'a AtomicUsize);

impl<'a> InFlight<'a> {
    fn new(calls: &'a AtomicUsize) -> Self {
        calls.fetch_add(1, Ordering::Relaxed);
        Self(calls)
    }
}

impl Drop for InFlight<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

/// The previous subscription to resources at a modern server.
enum FormerSubscription {
    /// A request over the shared channel.
    Request(Option<u64>),
    Stream(Option<AbortOnDropHandle<()>>),
}

/// A request to send over a connection.
pub(in crate::upstream) struct TransportCall<'a> {
    pub id: u64,
    pub method: &'a str,
    pub name: Option<&'a str>,
    pub params: Option<&'a RawValue>,
    pub client: &'a ClientCapabilities,
    pub wants_progress: bool,
    /// Arguments that a modern HTTP server also requires as headers.
    pub mirrors: Option<&'a [MirroredArgument]>,
    /// Timeout without a response or progress.
    pub timeout: Option<Duration>,
    /// The time at which the call ends, regardless of progress.
    pub deadline: Deadline,
    /// The span of the request, if traces are exported.
    pub trace: Option<TraceParent>,
    /// What the server's headers say about the caller, if anything.
    pub caller: Option<&'a CallerHeaders>,
}

impl Connection {
    /// Creates a connection after the handshake.
    pub fn new(
        link: TransportLink,
        dialect: Dialect,
        info: UpstreamInfo,
        connection_context: Arc<ConnectionContext>,
    ) -> Self {
        // Set only here.
        let _ = connection_context.era.set(dialect.era());
        let connection = Self {
            connection_context,
            info: Arc::new(info),
            has_caller_placeholder: false,
            is_deployed: false,
            pass_headers: Vec::new(),
            masks_results: false,
            link,
            dialect,
            resources: Mutex::default(),
            calls_in_flight: AtomicUsize::new(0),
            has_handled_handshake: false,
        };
        connection.listen();
        connection
    }

    /// Waits until the server's stream for requests is open: some servers drop requests that they send earlier. In HTTP/1.1 that takes
    /// a further connection, so the ping for the roots goes meanwhile.
    pub async fn await_questions(&mut self, calls: &Arc<CallTable>) {
        let (TransportLink::Http(link), Era::Legacy) = (&self.link, self.dialect.era()) else {
            return;
        };
        let ping = async { calls.roots.is_some() && self.has_handled_messages(calls).await };
        let ((), has_handled) = tokio::join!(link.has_listened(), ping);
        self.has_handled_handshake = has_handled;
    }

    /// Sends a ping. Even an error shows that the server has handled all earlier messages.
    pub async fn has_handled_messages(&self, calls: &Arc<CallTable>) -> bool {
        let ping = self.own_request(calls, method::PING, None, Deadline::within(ROOTS_TIMEOUT));
        ping.await.is_ok()
    }

    /// Makes a request. Dropping the future does not notify the server; [`Connection::abandon`] does.
    pub async fn call(&self, call: &TransportCall<'_>) -> Result<RawReply, TransportFailure> {
        let _in_flight = InFlight::new(&self.calls_in_flight);
        if let TransportLink::Local(server) = &self.link {
            let answered = boxed(|| self.call_local(&**server, call)).await;
            return self.masked(call.method, answered);
        }
        if self.is_process() && CALLS.contains(&call.method) {
            self.connection_context
                .has_had_calls
                .store(true, Ordering::Relaxed);
        }
        let line = self.dialect.request_in_trace(
            call.id,
            call.method,
            call.params,
            call.client,
            call.wants_progress,
            call.trace,
        );
        let answered = match &self.link {
            TransportLink::Stdio(link) => link.call(call.id, line).await,
            TransportLink::Sse(link) => boxed(|| link.call(call.id, call.caller, line)).await,
            TransportLink::Local(_) => Err(TransportFailure::NotSent("the server has no connection".into())),
            TransportLink::Dormant(recording) => recording.reply(call.method, call.params),
            TransportLink::Http(link) => {
                let mirrored = call
                    .mirrors
                    .zip(call.params)
                    .map(|(mirrors, params)| http::headers_for(mirrors, params));
                let TransportCall {
                    id,
                    method,
                    name,
                    trace,
                    ..
                } = *call;
                link.call(http::EncodedRequest {
                    id,
                    method,
                    name,
                    mirrored: mirrored.as_ref(),
                    trace,
                    caller: call.caller,
                    line: line.into(),
                })
                .await
            }
        };
        self.masked(call.method, answered)
    }

    /// The outcome of a request without the server's credentials.
    fn masked(
        &self,
        method: &str,
        answered: Result<RawReply, TransportFailure>,
    ) -> Result<RawReply, TransportFailure> {
        let log = &self.connection_context.log;
        match answered {
            Ok(reply) => Ok(credentials::masked_reply(log, method, reply, self.masks_results)),
            Err(failure) => Err(failure.redacted(log)),
        }
    }

    /// Makes a request of Troupe itself, past the retries and the circuit breaker.
    pub async fn own_request(
        &self,
        calls: &Arc<CallTable>,
        method: &str,
        params: Option<&RawValue>,
        deadline: Deadline,
    ) -> Result<RawReply, TransportFailure> {
        let open = calls.begin(NewCall::own(method))?;
        let call = TransportCall {
            id: open.id,
            method,
            name: None,
            params,
            client: &ClientCapabilities::default(),
            wants_progress: false,
            mirrors: None,
            timeout: None,
            deadline,
            trace: None,
            caller: None,
        };
        let reply = tokio::time::timeout_at(deadline.instant(), self.call(&call)).await;
        reply.unwrap_or_else(|_| {
            Err(TransportFailure::Lost(
                Failure::described(format!("the server did not answer {method} in time")).into(),
            ))
        })
    }

    /// Handles a call that Troupe implements itself. If the service behind the server is disconnected, the connection
    /// ends, so that the call can wait for a new one.
    async fn call_local(
        &self,
        server: &dyn BuiltinServer,
        call: &TransportCall<'_>,
    ) -> Result<RawReply, TransportFailure> {
        let local = LocalCall::of(
            self.connection_context.calls.clone(),
            call.id,
            call.deadline,
            call.timeout,
            call.caller,
        );
        let answered = async {
            match call.method {
                // Health checks test the service behind the server.
                method::PING | method::DISCOVER => server
                    .reach()
                    .await
                    .map_err(|reason| TransportFailure::NotSent(Failure::quoted(reason).into()))?,
                method::TOOLS_LIST => server.refresh().await,
                _ => {}
            }
            builtin::answer(server, call.method, call.params, None, &local).await
        };
        let answered = answered.await;
        if let Err(failure) = &answered
            && server.is_disconnected()
        {
            self.connection_context.lost(failure.reason());
        }
        answered
    }

    /// Whether the server is a child process of this node.
    pub fn is_process(&self) -> bool {
        matches!(self.link, TransportLink::Stdio(_))
    }

    /// What the sandbox of the process refuses, if it has one.
    pub fn refusals(&self) -> Option<&Refusals> {
        match &self.link {
            TransportLink::Stdio(link) => link.refusals.as_deref(),
            TransportLink::Http(_)
            | TransportLink::Sse(_)
            | TransportLink::Local(_)
            | TransportLink::Dormant(_) => None,
        }
    }

    /// Why the process can read the node's secrets, unless an administrator has consented.
    pub fn exposure(&self) -> Option<&SecretExposure> {
        match &self.link {
            TransportLink::Stdio(link) => link.exposure.as_ref(),
            TransportLink::Http(_)
            | TransportLink::Sse(_)
            | TransportLink::Local(_)
            | TransportLink::Dormant(_) => None,
        }
    }

    /// What to record when a process from an installation in the sandbox has answered.
    pub fn confirmation(&self) -> Option<&InstallConfirmation> {
        match &self.link {
            TransportLink::Stdio(link) => link.confirmation.as_deref(),
            TransportLink::Http(_)
            | TransportLink::Sse(_)
            | TransportLink::Local(_)
            | TransportLink::Dormant(_) => None,
        }
    }

    /// Whether the process is stopped until the next call.
    pub fn is_dormant(&self) -> bool {
        matches!(self.link, TransportLink::Dormant(_))
    }

    /// Whether the server is reached over HTTP with server-sent events, the transport of 2024-11-05.
    pub fn is_sse(&self) -> bool {
        matches!(self.link, TransportLink::Sse(_))
    }

    /// The link to a server with Streamable HTTP.
    pub fn http_link(&self) -> Option<&HttpLink> {
        match &self.link {
            TransportLink::Http(link) => Some(link),
            _ => None,
        }
    }

    /// Allows the server's next process to start while this one still runs.
    pub fn allow_next_process(&self) {
        if let TransportLink::Stdio(link) = &self.link {
            link.allow_next_process();
        }
    }

    /// Number of calls in flight over this connection.
    pub fn calls_in_flight(&self) -> usize {
        self.calls_in_flight.load(Ordering::Relaxed)
    }

    /// Whether arguments have to be mirrored into headers, as modern servers over HTTP require.
    pub fn mirrors_arguments(&self) -> bool {
        matches!(self.link, TransportLink::Http(_)) && self.dialect.era() == Era::Modern
    }

    /// Sends two requests to a process, because some servers ignore one of them.
    pub fn ask_for_any_response(&self) {
        let TransportLink::Stdio(link) = &self.link else {
            return;
        };
        for method in [method::PING, method::TOOLS_LIST] {
            let line = self.dialect.request(
                next_call_id(),
                method,
                None,
                &ClientCapabilities::default(),
                false,
            );
            // This fails if the server is gone or does not read.
            let _ = link.send(line, None);
        }
    }

    /// Notifies the server that the call was cancelled.
    pub fn abandon(&self, id: u64, reason: &str) {
        match &self.link {
            TransportLink::Stdio(link) => {
                // This fails if the server is gone or does not read.
                let _ = link.send(self.dialect.cancelled(id, reason), None);
                self.connection_context.abandoned.notify_one();
            }
            TransportLink::Http(link) => link.cancelled(id, reason),
            TransportLink::Sse(link) => link.send_in_background(self.dialect.cancelled(id, reason)),
            // The work ended with the caller's future.
            TransportLink::Local(_) | TransportLink::Dormant(_) => {}
        }
    }

    /// Subscribes to exactly these resources at a modern server. Returns the resources that the server accepts, or
    /// `None` without a timely acknowledgement.
    ///
    /// The previous stream ends after the new one has started, so that no change is missed.
    pub async fn listen_to_resources(
        &self,
        uris: &BTreeSet<String>,
        deadline: Deadline,
    ) -> Option<BTreeSet<String>> {
        let id = next_call_id();
        let acknowledged = self.connection_context.acknowledgement(id);
        let line = if !uris.is_empty() {
            listen_params(uris).map(|params| {
                let client = ClientCapabilities::default();
                self.dialect
                    .request(id, method::SUBSCRIPTIONS_LISTEN, Some(&params), &client, false)
            })
        } else {
            None
        };
        let is_asked = line.is_some();
        let former = match &self.link {
            TransportLink::Stdio(link) => {
                let former = std::mem::replace(&mut *self.resources.lock(), is_asked.then_some(id));
                if let Some(line) = line {
                    // This fails if the server is gone or does not read.
                    let _ = link.send(line, None);
                }
                FormerSubscription::Request(former)
            }
            TransportLink::Http(link) => {
                let outgoing =
                    line.map(|line| http::EncodedRequest::plain(id, method::SUBSCRIPTIONS_LISTEN, line));
                FormerSubscription::Stream(link.listen_to_resources(outgoing))
            }
            // Servers over SSE are legacy and have no such request; local servers have no resources.
            TransportLink::Sse(_) | TransportLink::Local(_) | TransportLink::Dormant(_) => {
                return Some(BTreeSet::new());
            }
        };
        let within = deadline.remaining().min(ACKNOWLEDGE_TIMEOUT);
        let agreed = if is_asked {
            tokio::time::timeout(within, acknowledged).await
        } else {
            Ok(Ok(Vec::new()))
        };
        match former {
            FormerSubscription::Request(Some(former)) => {
                self.abandon(former, "replaced by a new subscription")
            }
            FormerSubscription::Request(None) => {}
            FormerSubscription::Stream(stream) => drop(stream),
        }
        match agreed {
            Ok(Ok(agreed)) => Some(agreed.into_iter().collect()),
            _ => None,
        }
    }

    pub async fn notify(&self, method: &str, params: Option<&RawValue>) -> Result<(), TransportFailure> {
        let line = self.dialect.notification(method, params);
        let sent = match &self.link {
            TransportLink::Stdio(link) => link.send(line, None),
            TransportLink::Http(link) => link.send(method, line).await,
            TransportLink::Sse(link) => link.send(line).await,
            TransportLink::Local(_) | TransportLink::Dormant(_) => Ok(()),
        };
        sent.map_err(|failure| failure.redacted(&self.connection_context.log))
    }

    /// Closes the connection, with its process or session.
    pub async fn close(&self) {
        self.connection_context.closing();
        match &self.link {
            TransportLink::Stdio(link) => link.close().await,
            TransportLink::Http(link) => link.close().await,
            TransportLink::Sse(link) => link.close().await,
            TransportLink::Local(_) | TransportLink::Dormant(_) => {
                self.connection_context.lost("the connection was closed")
            }
        }
    }

    /// Suspends or resumes the server's process. Returns whether that was possible.
    pub fn suspend(&self, is_suspended: bool) -> bool {
        match &self.link {
            // A process outlives its connection, and must run again to save its files before it ends.
            TransportLink::Stdio(link) if !is_suspended => link.suspend(false),
            TransportLink::Stdio(link) => !self.connection_context.is_gone() && link.suspend(true),
            TransportLink::Http(_)
            | TransportLink::Sse(_)
            | TransportLink::Local(_)
            | TransportLink::Dormant(_) => false,
        }
    }

    /// Closes the connection immediately. A process is killed.
    pub async fn kill(&self) {
        self.connection_context.closing();
        match &self.link {
            TransportLink::Stdio(link) => link.kill().await,
            TransportLink::Http(link) => link.close().await,
            TransportLink::Sse(link) => link.close().await,
            TransportLink::Local(_) | TransportLink::Dormant(_) => {
                self.connection_context.lost("the connection was closed")
            }
        }
    }

    /// Opens the stream for notifications of the server, where the transport needs one.
    fn listen(&self) {
        match (&self.link, self.dialect.era()) {
            // These transports need no separate stream.
            (TransportLink::Stdio(_), Era::Legacy)
            | (TransportLink::Sse(_) | TransportLink::Local(_) | TransportLink::Dormant(_), _) => {}
            (TransportLink::Http(link), Era::Legacy) => link.listen(None),
            (link, Era::Modern) => {
                let id = next_call_id();
                let Some(line) = frame::listen(id, &self.info.capabilities) else {
                    return;
                };
                match link {
                    TransportLink::Stdio(link) => {
                        let _ = link.send(line, None);
                    }
                    TransportLink::Sse(_) | TransportLink::Local(_) | TransportLink::Dormant(_) => {}
                    TransportLink::Http(link) => {
                        link.listen(Some(http::EncodedRequest::plain(
                            id,
                            method::SUBSCRIPTIONS_LISTEN,
                            line,
                        )));
                    }
                }
            }
        }
    }
}

/// The parameters with which a modern server is asked for changes of these resources.
pub(in crate::upstream) fn listen_params(uris: &BTreeSet<String>) -> Option<Box<RawValue>> {
    let wanted = serde_json::json!({ "notifications": { "resourceSubscriptions": uris } });
    to_raw_value(&wanted).ok()
}
