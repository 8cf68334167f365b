//! The MCP endpoints: `/mcp` (all servers combined), `/mcp/servers/{name}` (one server) and `/mcp/virtual/{name}` (selected items
//! of several servers), for clients of both eras.
//!
//! # Layout
//! - this module: routes, and the requests without a message
//! - [`post`]: the steps of a message; [`endpoint`]: what its path names; [`context`]: what its handlers know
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

// The future of a call contains the futures that connect and log in to its server.
#![recursion_limit = "256"]

mod batch;
mod client_trace;
mod context;
mod endpoint;
mod era;
mod event_stream;
mod fault;
mod forward;
mod http_sse_2024_11_05;
mod legacy;
mod modern;
mod negotiation;
mod post;
mod reply;
mod resumption;
mod state;
mod streams;

use std::ops::ControlFlow;
use std::time::Duration;

use axum::Router;
use axum::extract::{Request, State};
use axum::response::Response;
use futures::future::BoxFuture;
use http::{HeaderMap, Method};
use troupe_edge::Caller;
use troupe_edge::port::{McpEndpoints, ResponseFuture};
use troupe_runtime::boxed;

use self::context::MessageContext;
use self::endpoint::{AGGREGATE_PATH, PathEndpoint, SERVER_PATH, VIRTUAL_PATH};
use self::fault::RequestFault;
use self::post::McpPost;

pub use state::McpState;

/// Interval at which the owners of MCP sessions are checked, besides each change of keys and users: keys also expire.
const OWNER_CHECK_INTERVAL: Duration = Duration::from_secs(30);

/// The routes of the MCP endpoints. Their callers are known (see [`troupe_edge::caller::Caller`]) when a handler runs.
pub fn routes(state: McpState) -> Router {
    let methods = || axum::routing::post(post::receive).get(open).delete(end);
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
