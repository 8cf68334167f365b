//! The endpoint for clients of the first revision (2024-11-05, basic/transports, "HTTP with SSE"), which later ones replaced.
//!
//! GET opens a stream, whose first event names the address to which the client sends its messages. Each message is answered
//! with 202. Results and errors come on the stream, the only place where clients of this transport look for them. Stream and
//! session are one: the end of the connection ends the session and its calls. Only the node with the connection knows the
//! session; other nodes forward its messages.

use std::convert::Infallible;
use std::pin::Pin;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::extract::{Extension, Request, State};
use axum::response::Response;
use axum::routing::{get, post};
use bytes::Bytes;
use futures::stream;
use http::{HeaderMap, Method, header};
use serde_json::value::RawValue;
use tokio::sync::mpsc;
use tokio::time::{Instant, Sleep, sleep};
use tokio_util::sync::CancellationToken;
use troupe_calls::{CallInSession, GatewayResponse, Notice, Notices, Session, SessionId, StreamInSession};
use troupe_edge::port::FinalSlash;
use troupe_edge::sse::{KEEP_ALIVE, frame, keep_alive};
use troupe_edge::{Caller, sse};
use troupe_protocol::jsonrpc::{Kind, Message, RawMessage};
use troupe_protocol::mcp::{Era, method};
use troupe_runtime::Ticker;
use troupe_runtime::trace;

use crate::context::MessageContext;
use crate::endpoint::PathEndpoint;
use crate::era::McpHeaders;
use crate::fault::RequestFault;
use crate::legacy::{self, NOTIFICATIONS_MAX};
use crate::negotiation::{self, AcceptedFormats};
use crate::post::{read_message, with_request_id};
use crate::reply::accepted;
use crate::state::McpState;
use crate::streams::{StreamItem, ToClient};
use crate::{forward, resumption};

/// Queue length for a slow client; senders wait when the queue is full.
const WAITING_MAX: usize = 64;
/// Timeout for `initialize` after the stream was opened.
const INITIALIZE_TIMEOUT: Duration = Duration::from_secs(60);

/// The routes of this transport, besides those of the streamable HTTP endpoints.
pub(super) fn routes() -> Router<McpState> {
    Router::new()
        .route("/mcp/sse", get(open))
        .route("/mcp/messages", post(receive))
        .route("/mcp/servers/{name}/sse", get(open))
        .route("/mcp/servers/{name}/messages", post(receive))
}

/// GET: a client opens its stream.
async fn open(
    State(state): State<McpState>,
    caller: Caller,
    PathEndpoint(endpoint): PathEndpoint,
    final_slash: Option<Extension<FinalSlash>>,
    all_headers: HeaderMap,
) -> Result<Response, RequestFault> {
    let context = MessageContext::of_stream(&state, endpoint, caller, &all_headers)?;
    // An ID that belongs to this node, so that every node forwards the messages here.
    let id = state.sessions.draw_id();
    let id = id.map_err(|error| RequestFault::unavailable(error.to_string()))?;
    if state.sessions.is_elsewhere(id.as_str()) {
        return Err(RequestFault::unavailable(
            "this node cannot open a stream at the moment; retry".to_owned(),
        ));
    }
    let (sender, said) = mpsc::channel(WAITING_MAX);
    let to_client = Arc::new(ToClient {
        owner: legacy::owner_of(&context.principal),
        opened_at: Instant::now(),
        ended: CancellationToken::new(),
        endpoint: context.endpoint.clone(),
        sender,
        session: OnceLock::new(),
    });
    state
        .http_sse_2024_11_05
        .insert(id.clone(), Arc::clone(&to_client))?;
    let prefix = state.address.path_for(&all_headers);
    let directory = match (prefix, resolves_against_stream(&all_headers)) {
        ("", true) if final_slash.is_some() => "../".to_owned(),
        ("", true) => String::new(),
        _ => format!("{prefix}{}/", context.endpoint),
    };
    let opening = format!(
        "event: endpoint\ndata: {directory}messages?sessionId={}\n\n",
        id.as_str()
    );
    let stream = OpenStream {
        opening: Some(opening.into()),
        said,
        session: None,
        end: Box::pin(context.no_longer_served()),
        may_hear: Box::new(context.may_hear()),
        must_end: Box::pin(std::future::pending()),
        too_late: Box::pin(sleep(INITIALIZE_TIMEOUT)),
        keep_alive: keep_alive(),
        registered: StreamRegistration {
            state: state.clone(),
            id,
            to_client,
        },
    };
    let events = stream::unfold(stream, next_event);
    Ok(sse::response(Body::from_stream(events)))
}

/// Whether the client resolves the address for its messages against the address of the stream. A relative address then works
/// behind every proxy, even behind one that removes a path without naming it in a header.
///
/// The SDKs for Java and Kotlin resolve the address against the root of the server, and need its whole path. So did the first
/// SDK for Rust, which sends no `User-Agent`.
fn resolves_against_stream(headers: &HeaderMap) -> bool {
    const AGAINST_ROOT: [&str; 5] = ["Java", "ReactorNetty", "Apache-HttpClient", "okhttp", "ktor"];
    let agent = headers
        .get(header::USER_AGENT)
        .and_then(|agent| agent.to_str().ok());
    agent.is_some_and(|agent| !AGAINST_ROOT.iter().any(|prefix| agent.starts_with(prefix)))
}

/// The registration of an open stream. Dropping it ends the session.
struct StreamRegistration {
    state: McpState,
    id: SessionId,
    to_client: Arc<ToClient>,
}

impl StreamRegistration {
    fn is_elsewhere(&self) -> bool {
        self.state.sessions.is_elsewhere(self.id.as_str())
    }
}

impl Drop for StreamRegistration {
    fn drop(&mut self) {
        self.state.http_sse_2024_11_05.remove(&self.id);
        if let Some(session) = self.to_client.session.get().cloned() {
            let gateway = self.state.gateway.clone();
            self.state.sessions.finish(Box::pin(async move {
                // The remaining state ends after the idle timeout.
                let _ = gateway.end_session(&session).await;
            }));
        }
    }
}

type StreamEnding = Pin<Box<dyn Future<Output = ()> + Send>>;

struct OpenStream {
    opening: Option<Bytes>,
    said: mpsc::Receiver<StreamItem>,
    session: Option<InitializedStream>,
    end: StreamEnding,
    /// Whether the client may still read the resource of a notice.
    may_hear: Box<dyn Fn(&Notice) -> bool + Send + Sync>,
    must_end: StreamEnding,
    too_late: Pin<Box<Sleep>>,
    keep_alive: Ticker,
    registered: StreamRegistration,
}

/// The state of a stream after `initialize`.
struct InitializedStream {
    session: Arc<Session>,
    notices: Notices,
    _in_session: StreamInSession,
}

async fn next_event(mut stream: OpenStream) -> Option<(Result<Bytes, Infallible>, OpenStream)> {
    if let Some(opening) = stream.opening.take() {
        return Some((Ok(opening), stream));
    }
    let event = loop {
        let is_waited_for = stream.session.is_none();
        let ended = stream.registered.to_client.ended.clone();
        tokio::select! {
            biased;
            () = &mut stream.end => return None,
            () = &mut stream.must_end => return None,
            () = ended.cancelled() => return None,
            said = stream.said.recv() => match said? {
                StreamItem::Message(message) => break message,
                StreamItem::Initialized(session) => stream.initialized(session),
            },
            notices = notices_of(&mut stream.session) => {
                let frames = stream.rendered(&notices);
                if !frames.is_empty() {
                    break frames.into();
                }
            }
            () = &mut stream.too_late, if is_waited_for => return None,
            // If the ID moves to another node, the first message of its client would not arrive here.
            _ = stream.keep_alive.tick() => {
                if is_waited_for && stream.registered.is_elsewhere() {
                    return None;
                }
                break Bytes::from_static(KEEP_ALIVE.as_bytes());
            }
        }
    };
    Some((Ok(event), stream))
}

async fn notices_of(initialized: &mut Option<InitializedStream>) -> Vec<Notice> {
    match initialized {
        Some(initialized) => initialized.notices.next().await,
        None => std::future::pending().await,
    }
}

impl OpenStream {
    fn initialized(&mut self, session: Arc<Session>) {
        let in_session = session.open_stream();
        self.must_end = Box::pin(in_session.must_end());
        let gateway = &self.registered.state.gateway;
        self.session = Some(InitializedStream {
            notices: gateway.subscriptions().notices(&session.settled.endpoint),
            session,
            _in_session: in_session,
        });
    }

    fn rendered(&self, notices: &[Notice]) -> String {
        let Some(initialized) = &self.session else {
            return String::new();
        };
        let rendered = notices
            .iter()
            .filter(|notice| (self.may_hear)(notice))
            .filter_map(|notice| legacy::render(&initialized.session, notice));
        rendered.map(|message| frame(&message)).collect()
    }
}

/// POST: a message of a client comes in.
async fn receive(
    State(state): State<McpState>,
    caller: Caller,
    at: Result<PathEndpoint, RequestFault>,
    request: Request,
) -> Result<Response, RequestFault> {
    let checked = at.and_then(|at| {
        if negotiation::is_json(request.headers()) {
            Ok(at)
        } else {
            Err(RequestFault::not_json())
        }
    });
    let PathEndpoint(endpoint) = match checked {
        Ok(at) => at,
        Err(fault) => return Err(with_request_id(&state, request, fault).await),
    };
    let (parts, body) = request.into_parts();
    let body = read_message(&state, &parts, body, Some(&caller.principal)).await?;
    let message = Message::parse(&body).map_err(|error| RequestFault::not_a_message(&error))?;
    let mut headers = McpHeaders::read(&parts.headers).map_err(|fault| fault.of(&message))?;
    headers.session_id = parts.uri.query().and_then(session_in);
    let accepts = AcceptedFormats {
        json: true,
        event_stream: true,
    };
    let context = MessageContext::new(&state, endpoint, caller, headers, accepts);
    let mut context = context.map_err(|fault| fault.of(&message))?;
    context.body = Some(body.clone());
    context.keep_client_headers(&parts.headers);
    context.path = parts.uri.path_and_query().cloned();
    let taken = take(&context, &message, &parts.headers).await;
    taken.map_err(|fault| fault.of(&message))
}

/// The name in the query, as the event `endpoint` had it.
fn session_in(query: &str) -> Option<&str> {
    query.split('&').find_map(|part| part.strip_prefix("sessionId="))
}

async fn take(
    context: &MessageContext<'_>,
    message: &Message<'_>,
    headers: &HeaderMap,
) -> Result<Response, RequestFault> {
    let id = context.headers.session_id.ok_or_else(|| {
        RequestFault::invalid_request("the URL must contain the sessionId from the event `endpoint`")
    })?;
    let owner = legacy::owner_of(&context.principal);
    let Some(to_client) = context
        .state
        .http_sse_2024_11_05
        .find(id, &owner, &context.endpoint)
    else {
        // The stream may be open on another node.
        let answer = forward::to_node_of_session(context, Method::POST, headers, None).await?;
        return answer.ok_or_else(RequestFault::unknown_stream);
    };
    let session = to_client.session.get();
    let refused = match (message.kind, session) {
        (Kind::Request, _) if message.method() == method::INITIALIZE => {
            initialize(context, message, id, &to_client).await.err()
        }
        (Kind::Request, Some(session)) => {
            call(context, message, session, &to_client).await;
            None
        }
        (Kind::Request, None) => Some(before_initialize(message)),
        (Kind::Notification, Some(session)) => {
            legacy::take_notification(context, session, message);
            None
        }
        (Kind::Response, Some(session)) => {
            legacy::take_response(session, message);
            None
        }
        // Notifications and responses have no response.
        (Kind::Notification | Kind::Response, None) => None,
    };
    if let Some(fault) = refused.map(|fault| fault.of(message)) {
        if !to_client.send(&fault.to_json()).await {
            return Err(fault);
        }
        context.count(fault);
    }
    Ok(accepted())
}

/// Current SDKs first try `server/discover`, and send `initialize` after an error.
fn before_initialize(message: &Message<'_>) -> RequestFault {
    match message.method() {
        method::DISCOVER => RequestFault::method_not_found(method::DISCOVER),
        _ => RequestFault::invalid_request("the session is not initialized; first send `initialize`"),
    }
}

async fn initialize(
    context: &MessageContext<'_>,
    message: &Message<'_>,
    name: &str,
    to_client: &Arc<ToClient>,
) -> Result<(), RequestFault> {
    let settled = legacy::settle(context, message)?;
    let version = settled.protocol_version;
    let id = message.id.map_or("null", RawValue::get);
    let gateway = &context.state.gateway;
    let answer = match gateway
        .introducer()
        .introduce(&context.endpoint, Era::Legacy, &context.principal)
        .await
    {
        Err(refusal) => refusal.into_answer(Era::Legacy),
        Ok(introduction) => {
            let sessions = &context.state.sessions;
            // Stream and session have the same ID, so they are on one node and end together.
            let session = sessions.open_bound(name, settled).await;
            let session = session.map_err(|error| RequestFault::unavailable(error.to_string()))?;
            if to_client.session.set(Arc::clone(&session)).is_err() {
                return Err(RequestFault::invalid_request(
                    "the session is already initialized",
                ));
            }
            let initialized = to_client
                .sender
                .send(StreamItem::Initialized(Arc::clone(&session)))
                .await;
            if initialized.is_err() || sessions.is_elsewhere(name) {
                // The stream has ended in the meantime, or must end.
                to_client.ended.cancel();
                let _ = sessions.close(name, &session.settled.owner).await;
                return Err(RequestFault::unknown_stream());
            }
            GatewayResponse::Result(legacy::initialize_result(version, &introduction).into())
        }
    };
    to_client.send(&answer.to_response(id)).await;
    Ok(())
}

/// Starts a call. Its notifications and its response are sent on the stream.
async fn call(
    context: &MessageContext<'_>,
    message: &Message<'_>,
    session: &Arc<Session>,
    to_client: &Arc<ToClient>,
) {
    let reply_to = legacy::reply_to(context, message);
    let Some(in_session) = session.begin_call(&reply_to.id) else {
        let refused = context.too_many_calls().into_answer(Era::Legacy);
        to_client.send(&refused.to_response(&reply_to.id)).await;
        return;
    };
    let (sender, notifications) = mpsc::channel(NOTIFICATIONS_MAX);
    let request = legacy::client_request(context, message, session, Some(sender));
    let gateway = context.state.gateway.clone();
    let body = context.body.clone();
    let answering = async move {
        let _counted = body;
        gateway.answer(request).await
    };
    let answering = trace::within(trace::current(), answering);
    let call = deliver(
        Arc::clone(to_client),
        reply_to.id.into(),
        in_session,
        answering,
        notifications,
    );
    context.state.sessions.finish(Box::pin(call));
}

/// Sends the notifications and the response of a call. Ends when the client disconnects.
async fn deliver(
    to_client: Arc<ToClient>,
    request_id: Box<str>,
    in_session: CallInSession,
    answering: impl Future<Output = GatewayResponse> + Send,
    notifications: mpsc::Receiver<RawMessage>,
) {
    let mut answering = Box::pin(legacy::answer_unless_cancelled(in_session, answering));
    let mut notifications = Some(notifications);
    let answer = loop {
        tokio::select! {
            biased;
            () = to_client.sender.closed() => return,
            notification = resumption::receive(&mut notifications) => match notification {
                Some(notification) => drop(to_client.send(notification.as_str()).await),
                None => notifications = None,
            },
            answer = &mut answering => break answer,
        }
    };
    while let Some(Ok(notification)) = notifications.as_mut().map(mpsc::Receiver::try_recv) {
        to_client.send(notification.as_str()).await;
    }
    to_client.send(&answer.to_response(&request_id)).await;
}

#[cfg(test)]
mod tests {
    #![allow(clippy::expect_used)]
    use super::*;

    #[test]
    fn clients_that_resolve_against_the_root_get_the_whole_path() {
        for (agent, is_relative) in [
            (Some("python-httpx/0.28.1"), true),
            (Some("node"), true),
            (Some("Java-http-client/21.0.4"), false),
            (Some("ReactorNetty/1.2.3"), false),
            (None, false),
        ] {
            let agent = agent.map(|agent| (header::USER_AGENT, http::HeaderValue::from_static(agent)));
            let headers: HeaderMap = agent.into_iter().collect();
            assert_eq!(resolves_against_stream(&headers), is_relative, "{headers:?}");
        }
    }

    #[test]
    fn the_session_is_read_from_the_query() {
        assert_eq!(session_in("sessionId=a-b_1"), Some("a-b_1"));
        assert_eq!(session_in("x=1&sessionId=a"), Some("a"));
        assert_eq!(session_in("session=a"), None);
    }
}
