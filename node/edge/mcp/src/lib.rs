//! The MCP endpoints: `/mcp` (all servers combined), `/mcp/servers/{name}` (one server) and `/mcp/virtual/{name}` (selected items
//! of several servers), for clients of both eras.
//!
//! # Layout
//! - this module: routes, and the checks of every message: format, size, era
//! - [`state`]: the handles of the handlers; [`streams`]: the open streams of 2024-11-05
//! - [`negotiation`], [`era`]: headers
//! - [`legacy`], [`modern`]: messages of the two eras; [`batch`]: several messages in one body
//! - [`client_trace`]: traces that clients name in messages
//! - [`forward`]: requests whose session or suspended call is on another node
//! - [`http_sse_2024_11_05`]: clients that know only the transport of 2024-11-05
//! - [`resumption`]: streams that clients resume
//! - [`reply`], [`event_stream`]: responses in JSON or as streams; [`fault`]: error responses
//!
//! Which server answers and how, sessions and notices: `troupe_calls`. Host, origin and caller are checked
//! before a handler here runs.
//!
//! A call takes these steps: `McpPost::answer` (trace and caller), `handle_post` (headers and body), `dispatch_by_era`, the `receive` of its
//! era (session), and that era's `call`, which passes it to the gateway and writes the response.
//!
//! A `POST` to one of these paths skips the HTTP router, because the router would take a tenth of a call's
//! instructions. Everything before a handler (trace, host and origin, caller and role) is one function for both ways,
//! and a test compares their answers.

// The future of a call contains the futures that connect and log in to its server.
#![recursion_limit = "256"]

mod batch;
mod client_trace;
mod era;
mod event_stream;
mod fault;
mod forward;
mod http_sse_2024_11_05;
mod legacy;
mod modern;
mod negotiation;
mod reply;
mod resumption;
mod state;
mod streams;

use std::borrow::Cow;
use std::ops::ControlFlow;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use axum::Router;
use axum::extract::{FromRequestParts, MatchedPath, Path, Request, State};
use axum::response::{IntoResponse, Response};
use axum::routing::post;
use futures::future::BoxFuture;
use http::request::Parts;
use http::{HeaderMap, HeaderValue, Method};
use troupe_calls::{GatewayRefusal, McpEndpoint, Notice};
use troupe_edge::body::{BodyLimits, WholeBody, read_body_of};
use troupe_edge::caller::unauthenticated;
use troupe_edge::port::{McpEndpoints, ResponseFuture};
use troupe_edge::problem::ApiError;
use troupe_edge::rules::{RouteAccess, access_of};
use troupe_edge::state::MissingReason;
use troupe_edge::trace::{self, OnRoute};
use troupe_edge::{Caller, Proof, endings};
use troupe_protocol::access::Principal;
use troupe_protocol::jsonrpc::{Message, ParseError};
use troupe_protocol::mcp::Era;
use troupe_protocol::server::ServerName;
use troupe_runtime::boxed;

use self::era::McpHeaders;
use self::fault::RequestFault;
use self::negotiation::AcceptedFormats;

pub use state::McpState;

/// Interval at which the owners of MCP sessions are checked, besides each change of keys and users: keys also expire.
const OWNER_CHECK_INTERVAL: Duration = Duration::from_secs(30);
/// Interval at which the owner of an open stream is checked, besides each change of keys, users and rules.
const CALLER_CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// Paths of the endpoints: all servers combined, single servers, virtual servers.
const AGGREGATE_PATH: &str = "/mcp";
const SERVER_PATH: &str = "/mcp/servers/{name}";
const VIRTUAL_PATH: &str = "/mcp/virtual/{name}";

/// The routes of the MCP endpoints. Their callers are known (see [`troupe_edge::caller::Caller`]) when a handler runs.
pub fn routes(state: McpState) -> Router {
    let methods = || post(receive).get(open).delete(end);
    Router::new()
        .route(AGGREGATE_PATH, methods())
        .route(SERVER_PATH, methods())
        .route(VIRTUAL_PATH, methods())
        .merge(http_sse_2024_11_05::routes())
        .with_state(state)
}

impl McpEndpoints for McpState {
    fn answer_message(&self, request: Request) -> ControlFlow<ResponseFuture, Request> {
        match McpPost::of(&request) {
            Some(post) => ControlFlow::Break(boxed(|| post.answer(self.clone(), request))),
            None => ControlFlow::Continue(request),
        }
    }

    fn end_sessions_without_owner(&self) -> BoxFuture<'static, ()> {
        Box::pin(end_sessions(self.clone()))
    }
}

async fn end_sessions(state: McpState) {
    let mut changes = state.access.policy().changes();
    while !matches!(
        tokio::time::timeout(OWNER_CHECK_INTERVAL, changes.changed()).await,
        Ok(Err(_))
    ) {
        let policy = state.access.policy().load_full();
        state
            .sessions
            .end_unless(|owner| policy.knows_identity(owner))
            .await;
    }
}

/// A POST to an MCP endpoint whose path contains no escapes.
///
/// Its route is known without the router: the title of its trace, and the required access.
#[derive(Clone, Copy)]
enum McpPost {
    Aggregate,
    Server,
    Virtual,
}

/// The access that the routes require, from the rules.
static ASKED_OF_SENDERS: LazyLock<[RouteAccess; 3]> =
    LazyLock::new(|| [AGGREGATE_PATH, SERVER_PATH, VIRTUAL_PATH].map(|path| access_of(&Method::POST, path)));

impl McpPost {
    /// Recognises such a message. All other requests go to the router.
    pub fn of(request: &Request) -> Option<Self> {
        if request.method() != Method::POST {
            return None;
        }
        let path = request.uri().path();
        if path == AGGREGATE_PATH {
            return Some(Self::Aggregate);
        }
        [Self::Server, Self::Virtual]
            .into_iter()
            .find(|post| post.name_in(path).is_some())
    }

    /// The name in the path. The router reads names with escapes or several segments.
    fn name_in(self, path: &str) -> Option<&str> {
        let name = match self {
            Self::Aggregate => None,
            Self::Server => path.strip_prefix("/mcp/servers/"),
            Self::Virtual => path.strip_prefix("/mcp/virtual/"),
        };
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_' | b'.');
        name.filter(|name| !name.is_empty() && name.bytes().all(is_plain))
    }

    fn on_route(self) -> OnRoute {
        let [aggregate, server, of_virtual] = *ASKED_OF_SENDERS;
        let (title, access) = match self {
            Self::Aggregate => ("POST /mcp", aggregate),
            Self::Server => ("POST /mcp/servers/{name}", server),
            Self::Virtual => ("POST /mcp/virtual/{name}", of_virtual),
        };
        OnRoute {
            title: Some(Cow::Borrowed(title)),
            access,
            has_message: true,
        }
    }

    async fn endpoint(
        self,
        state: &McpState,
        caller: &Caller,
        path: &str,
    ) -> Result<McpEndpoint, RequestFault> {
        match self {
            Self::Aggregate => Ok(aggregate(state).await),
            Self::Server | Self::Virtual => {
                let name = self.name_in(path).unwrap_or_default();
                endpoint_of(state, Some(caller), name, matches!(self, Self::Virtual)).await
            }
        }
    }

    /// Handles the message, after the checks that apply to all requests.
    pub async fn answer(self, state: McpState, request: Request) -> Response {
        let handler = async |caller: Option<Caller>, request: Request| {
            let Some(caller) = caller else {
                return unauthenticated().into_response();
            };
            let endpoint = self.endpoint(&state, &caller, request.uri().path()).await;
            let received = handle_post(&state, caller, endpoint, request).await;
            received.unwrap_or_else(RequestFault::into_response)
        };
        trace::answer(&state, self.on_route(), request, handler).await
    }
}

/// The context of a message for its handlers.
struct MessageContext<'a> {
    state: &'a McpState,
    endpoint: McpEndpoint,
    principal: Arc<Principal>,
    headers: McpHeaders<'a>,
    accepts: AcceptedFormats,
    /// Whether another node forwarded the request.
    is_forwarded: bool,
    /// The body, if there is one. Tasks that handle the message share it, so that it uses the memory budget until they are done,
    /// even if the client disconnects earlier.
    body: Option<WholeBody>,
    /// The path of the request, if it differs from that of the endpoint.
    path: Option<http::uri::PathAndQuery>,
}

impl<'a> MessageContext<'a> {
    fn new(
        state: &'a McpState,
        endpoint: McpEndpoint,
        mut caller: Caller,
        headers: McpHeaders<'a>,
        accepts: AcceptedFormats,
    ) -> Result<Self, RequestFault> {
        let admitted = state.gateway.directory().admit(&caller.principal, &endpoint);
        admitted.map_err(|refusal| RequestFault::refused(&refusal))?;
        if let Some(name) = headers.window {
            let window = state
                .gateway
                .upstreams()
                .window_named(&caller.principal, name.as_bytes());
            Arc::make_mut(&mut caller.principal).window = window;
        }
        Ok(Self {
            state,
            endpoint,
            is_forwarded: caller.proof == Proof::Node,
            principal: caller.principal,
            headers,
            accepts,
            body: None,
            path: None,
        })
    }

    /// Lets the principal carry the headers that servers ask for. Each server gets only those that its entry names.
    fn keep_client_headers(&mut self, headers: &HeaderMap) {
        for name in &self.state.registry.load().pass_headers {
            let values: Vec<&[u8]> = headers.get_all(name).iter().map(HeaderValue::as_bytes).collect();
            if !values.is_empty() {
                let kept = &mut Arc::make_mut(&mut self.principal).client_headers;
                kept.insert(name.clone(), values.join(&b", "[..]));
            }
        }
    }

    /// Counts an error that is not the HTTP response: it is sent on a stream, or in the response to a batch.
    fn count(&self, fault: RequestFault) {
        let path = self.endpoint.to_string();
        endings::count(self.state, &self.principal, &path, &fault.into_failure());
    }

    /// The refusal of a request for which its session has no room.
    fn too_many_calls(&self) -> GatewayRefusal {
        self.state
            .gateway
            .counter()
            .too_many_calls(&self.endpoint, &self.principal)
    }

    /// Whether the caller may still read the resource of a notice.
    fn may_hear(&self) -> impl Fn(&Notice) -> bool + Send + Sync + use<> {
        let gateway = &self.state.gateway;
        let is_readable = gateway
            .subscriptions()
            .readable(self.principal.clone(), self.endpoint.clone());
        move |notice: &Notice| match notice {
            Notice::ResourceUpdated(uri) => is_readable(uri),
            _ => true,
        }
    }

    /// The context of a request without a body, which only a legacy session has.
    fn of_session(
        state: &'a McpState,
        endpoint: McpEndpoint,
        caller: Caller,
        all_headers: &'a HeaderMap,
    ) -> Result<Self, RequestFault> {
        let headers = McpHeaders::read(all_headers)?;
        if headers.is_modern() {
            return Err(RequestFault::modern_is_post_only());
        }
        Self::new(
            state,
            endpoint,
            caller,
            headers,
            AcceptedFormats::read(all_headers),
        )
    }

    /// The context of a request for the stream of a legacy session.
    fn of_stream(
        state: &'a McpState,
        endpoint: McpEndpoint,
        caller: Caller,
        all_headers: &'a HeaderMap,
    ) -> Result<Self, RequestFault> {
        let context = Self::of_session(state, endpoint, caller, all_headers)?;
        context.check_takes_events()?;
        Ok(context)
    }

    /// The client must accept an event stream.
    fn check_takes_events(&self) -> Result<(), RequestFault> {
        if self.accepts.event_stream {
            Ok(())
        } else {
            Err(RequestFault::not_acceptable("text/event-stream"))
        }
    }

    /// Resolves when a stream to the caller must end: the node stops, the credentials of the caller are no longer valid, or the
    /// caller may no longer use the endpoint.
    fn no_longer_served(&self) -> impl Future<Output = ()> + Send + use<> {
        let state = self.state.clone();
        let endpoint = self.endpoint.clone();
        let principal = self.principal.clone();
        async move {
            let mut changes = state.access.policy().changes();
            let stranger = async {
                while state.still_knows(&principal)
                    && state.gateway.directory().admit(&principal, &endpoint).is_ok()
                {
                    // Tokens expire.
                    let _ = tokio::time::timeout(CALLER_CHECK_INTERVAL, changes.changed()).await;
                }
            };
            tokio::select! {
                () = state.stopping.cancelled() => {}
                () = stranger => {}
            }
        }
    }
}

/// The endpoint of a path: all servers combined, one server, or a virtual server.
struct PathEndpoint(McpEndpoint);

impl FromRequestParts<McpState> for PathEndpoint {
    type Rejection = RequestFault;

    async fn from_request_parts(parts: &mut Parts, state: &McpState) -> Result<Self, RequestFault> {
        match Option::<Path<String>>::from_request_parts(parts, state).await {
            Ok(None) => Ok(Self(aggregate(state).await)),
            Ok(Some(Path(name))) => {
                let route = parts.extensions.get::<MatchedPath>();
                let is_virtual = route.is_some_and(|route| route.as_str() == VIRTUAL_PATH);
                let caller = parts.extensions.get::<Caller>().cloned();
                endpoint_of(state, caller.as_ref(), &name, is_virtual)
                    .await
                    .map(Self)
            }
            Err(_not_text) => Err(RequestFault::unknown_server(parts.uri.path())),
        }
    }
}

/// All servers combined, once this node has read them.
async fn aggregate(state: &McpState) -> McpEndpoint {
    state.started().await;
    McpEndpoint::Aggregate
}

async fn endpoint_of(
    state: &McpState,
    caller: Option<&Caller>,
    name: &str,
    is_virtual: bool,
) -> Result<McpEndpoint, RequestFault> {
    let find = || {
        if is_virtual {
            if state.gateway.directory().knows_virtual(name) {
                ServerName::new(name).ok().map(McpEndpoint::Virtual)
            } else {
                None
            }
        } else {
            state
                .gateway
                .directory()
                .known_name(name)
                .map(McpEndpoint::Server)
        }
    };
    let is_shown = || caller.is_some_and(|caller| state.shows_server(&caller.principal, name));
    let is_disabled = || state.registry.view().get(name).is_some();
    state.find(find).await.map_err(|missing| match missing {
        MissingReason::Unknown if is_virtual => RequestFault::unknown_virtual_server(name),
        MissingReason::Unknown if is_disabled() && is_shown() => RequestFault::disabled_server(name),
        MissingReason::Unknown => RequestFault::unknown_server(name),
        MissingReason::NotReadYet => {
            RequestFault::no_node("this node has just started and has not read all servers yet")
        }
    })
}

/// POST: receives a message.
async fn receive(
    State(state): State<McpState>,
    caller: Caller,
    at: Result<PathEndpoint, RequestFault>,
    request: Request,
) -> Result<Response, RequestFault> {
    handle_post(&state, caller, at.map(|PathEndpoint(endpoint)| endpoint), request).await
}

/// Checks the headers, reads the message, and passes it on.
async fn handle_post(
    state: &McpState,
    caller: Caller,
    endpoint: Result<McpEndpoint, RequestFault>,
    request: Request,
) -> Result<Response, RequestFault> {
    let checked = endpoint.and_then(|endpoint| Ok((endpoint, accepted_forms(state, request.headers())?)));
    let (endpoint, accepts) = match checked {
        Ok(checked) => checked,
        // Boxed, like everything rare: otherwise every call would reserve memory for it.
        Err(fault) => return Err(boxed(|| with_request_id(state, request, fault)).await),
    };
    let (parts, body) = request.into_parts();
    let body = read_message(state, &parts, body).await?;
    let headers = McpHeaders::read(&parts.headers).map_err(|fault| fault.of_body(&body))?;
    let context = MessageContext::new(state, endpoint, caller, headers, accepts);
    let mut context = context.map_err(|fault| fault.of_body(&body))?;
    context.body = Some(body.clone());
    context.keep_client_headers(&parts.headers);
    let message = match Message::parse(&body) {
        Ok(message) => message,
        // Boxed, because it is rare.
        Err(ParseError::Batch) => return boxed(|| batch::receive(&context, &body, &parts.headers)).await,
        Err(error) => return Err(RequestFault::not_a_message(&error)),
    };
    let received = match client_trace::parent_of(state, &message) {
        None => dispatch_by_era(&context, &message, &parts.headers).await,
        // Boxed, because it is rare.
        Some(parent) => {
            let answered = || dispatch_by_era(&context, &message, &parts.headers);
            boxed(|| client_trace::within(state, parent, &message, answered())).await
        }
    };
    received.map_err(|fault| fault.of(&message))
}

/// Adds the ID of the request to an error that was found before the body was read: SDKs find the waiting caller by the ID.
async fn with_request_id(state: &McpState, request: Request, fault: RequestFault) -> RequestFault {
    let (parts, body) = request.into_parts();
    match read_message(state, &parts, body).await {
        Ok(body) => fault.of_body(&body),
        Err(_) => fault.closing(),
    }
}

async fn dispatch_by_era(
    context: &MessageContext<'_>,
    message: &Message<'_>,
    headers: &HeaderMap,
) -> Result<Response, RequestFault> {
    let meta = era::meta_of(message);
    match era::era_of(&context.headers, message, &meta) {
        Era::Legacy => legacy::receive(context, message, headers).await,
        Era::Modern => modern::receive(context, message, &meta, headers).await,
    }
}

/// The complete body, within the limits.
async fn read_message(
    state: &McpState,
    parts: &Parts,
    body: axum::body::Body,
) -> Result<WholeBody, RequestFault> {
    let limits = BodyLimits {
        bytes_max: state.config.mcp.body_bytes_max.count(),
        timeout: state.config.edge.body_timeout_ms.millis(),
        timeout_setting: "edge.body_timeout_ms",
        because: "mcp.body_bytes_max",
        budget: &state.bodies,
    };
    read_body_of(&parts.headers, body, &limits)
        .await
        .map_err(|error: ApiError| RequestFault::of_problem(error.problem()))
}

/// The formats that the client accepts. Its message must be JSON.
fn accepted_forms(state: &McpState, headers: &HeaderMap) -> Result<AcceptedFormats, RequestFault> {
    let accepts = AcceptedFormats::read(headers);
    let suffices = match (accepts.json, accepts.event_stream) {
        (true, true) | (false, true) => true,
        (true, false) => state.config.mcp.accept_json_only,
        (false, false) => false,
    };
    if !suffices {
        return Err(RequestFault::not_acceptable(
            "application/json and text/event-stream",
        ));
    }
    if negotiation::is_json(headers) {
        Ok(accepts)
    } else {
        Err(RequestFault::not_json())
    }
}

/// GET: a legacy client opens the stream of its session.
async fn open(
    State(state): State<McpState>,
    caller: Caller,
    PathEndpoint(endpoint): PathEndpoint,
    all_headers: HeaderMap,
) -> Result<Response, RequestFault> {
    let context = MessageContext::of_stream(&state, endpoint, caller, &all_headers)?;
    match forward::to_node_of_session(&context, Method::GET, &all_headers, None).await? {
        Some(answer) => Ok(answer),
        None => legacy::open_stream(&context, &all_headers).await,
    }
}

/// DELETE: a legacy client ends its session.
async fn end(
    State(state): State<McpState>,
    caller: Caller,
    PathEndpoint(endpoint): PathEndpoint,
    all_headers: HeaderMap,
) -> Result<Response, RequestFault> {
    let context = MessageContext::of_session(&state, endpoint, caller, &all_headers)?;
    match forward::to_node_of_session(&context, Method::DELETE, &all_headers, None).await? {
        Some(answer) => Ok(answer),
        None => legacy::end_session(&context).await,
    }
}
