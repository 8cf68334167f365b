//! The port for people and clients: translates HTTP and WebSocket requests into messages to actors. It decides only about access
//! and limits.
//!
//! # Layout
//! - `actor`, `listener`, `head_limit`, `stall`, `alarm`: connections and their limits; `tls`: encryption;
//! - `address`, `lan`: the addresses at which people and clients reach the node; `client_address`: the addresses of clients;
//! - `origin`, `cors`, `auth`, `rules`, `audited`: access checks and the audit log; `resource`: OAuth metadata;
//! - `withdrawals`: nodes that have not confirmed a change, and nodes that are out of date;
//! - `viewer`: what a caller may see of events, logs, lists and names;
//! - `trace`, `headers`, `problem`, `body`, `extract`: common parts of all requests and responses;
//! - `pages`: the router, built on first use;
//! - `api`: `/api/v1`, with its OpenAPI document; `live`: its WebSocket; `everywhere`: merged responses of all nodes; `owners`: users of
//!   documents;
//! - `mcp`: the MCP endpoints; `official`: `/v0.1`, the official registry API; `openai`: `/v1`, the OpenAI API;
//! - `peer`: HTTP between nodes;
//! - `assets`, `errors_page`, `html`, `probes`, `metrics`: the web UI, the error reference, short pages, health and metrics;
//! - `disk`: free disk space, for the status and the metrics.
//!
//! Order of the layers, from the outside in: correlation ID and security headers, panic handler, host and origin check, caller
//! and role, then compression and timeout (neither for MCP), handler.

#![forbid(unsafe_code)]
// The future of a call contains the futures that connect and log in to its server.
#![recursion_limit = "256"]

pub mod actor;
pub mod address;
mod alarm;
pub mod api;
mod assets;
mod audited;
mod auth;
mod body;
mod capacity;
mod client_address;
mod cors;
mod delegation;
mod disk;
mod errors_page;
mod everywhere;
mod extract;
mod head_limit;
mod headers;
mod html;
mod lan;
pub mod listener;
pub mod live;
mod mcp;
pub mod metrics;
mod official;
mod openai;
mod origin;
mod owners;
mod pages;
pub mod peer;
mod probes;
mod problem;
mod resource;
pub mod rules;
mod stall;
pub mod state;
pub mod tls;
pub mod trace;
mod viewer;
mod vouching;
mod withdrawals;

use std::{net::SocketAddr, pin::Pin};

use axum::{
    Router,
    extract::{ConnectInfo, MatchedPath, Request, State},
    middleware::{self, Next},
    response::{IntoResponse, Response},
    routing::get,
};
use http::{Method, Uri};
use tower::ServiceExt;
use tower_http::compression::{CompressionLayer, DefaultPredicate, Predicate, predicate::SizeAbove};
use troupe_protocol::error::Code;

pub use auth::{Caller, Proof};
use client_address::client_address;
pub use extract::{ApiJson, ApiPath, ApiQuery};
pub use pages::Pages;
pub use problem::{ApiError, ApiResult};
pub use state::EdgeState;

/// Smaller responses are not compressed.
const COMPRESSED_BYTES_MIN: u64 = 8 * 1024;

/// All routes of the port.
pub fn router(state: EdgeState) -> Router {
    let timed = Router::new()
        .merge(api::routes())
        .merge(official::routes())
        .route_layer(middleware::from_fn(withdrawals::name_unconfirmed))
        .route_layer(middleware::from_fn_with_state(state.clone(), everywhere::direct))
        .route_layer(middleware::from_fn_with_state(state.clone(), limit_time));
    let compressed = Router::new()
        .merge(timed)
        .route("/healthz", get(probes::healthz))
        .route("/readyz", get(probes::readyz))
        .route("/metrics", get(metrics::metrics))
        .route("/errors", get(errors_page::error_reference))
        .route("/errors/{code}", get(errors_page::error_page))
        .merge(resource::routes())
        .fallback(assets::serve)
        .layer(CompressionLayer::new().compress_when(worth_compressing()));
    compressed
        .merge(mcp::routes())
        .merge(openai::routes())
        .method_not_allowed_fallback(method_not_allowed)
        .layer(middleware::from_fn_with_state(state.clone(), trace::correlate))
        .with_state(state)
}

/// Marks a request whose path ended with a slash: its client resolves relative addresses one level deeper.
#[derive(Debug, Clone, Copy)]
pub struct FinalSlash;

/// Handles requests. Cheap to clone.
///
/// Messages of MCP clients, which are frequent, bypass the router, because it would take nearly a tenth of the time of a call.
/// [`mcp::Post`] finds their handler, after the same checks as for all other requests.
#[derive(Clone)]
pub struct Port {
    state: EdgeState,
    pages: Pages,
}

impl Port {
    /// The port with this router.
    pub fn new(state: EdgeState, pages: Pages) -> Self {
        Self { state, pages }
    }

    /// Responds to a request of the client at this address.
    pub fn answer(&self, peer: SocketAddr, mut request: Request) -> Answered {
        if let Some(uri) = self.state.address.without_path(request.uri()) {
            if request.uri().path().ends_with('/') {
                request.extensions_mut().insert(FinalSlash);
            }
            *request.uri_mut() = uri;
        }
        if let Some(post) = mcp::Post::of(&request) {
            return Box::pin(post.answer(self.state.clone(), request));
        }
        let client = client_address(peer, request.headers(), &self.state.config.edge.trusted_proxies);
        request.extensions_mut().insert(ConnectInfo(client));
        let answered = self.pages.router().oneshot(request);
        Box::pin(async move {
            match answered.await {
                Ok(response) => response,
                Err(never) => match never {},
            }
        })
    }
}

/// A pending response. Boxed, so that an idle connection reserves no memory for it.
type Answered = Pin<Box<dyn Future<Output = Response> + Send>>;

/// Compressing a small response, such as that of most calls, costs more than sending it.
fn worth_compressing() -> impl Predicate {
    DefaultPredicate::new().and(SizeAbove::new(COMPRESSED_BYTES_MIN))
}

async fn method_not_allowed(method: Method, uri: Uri) -> ApiError {
    ApiError::new(
        Code::MethodNotAllowed,
        format!("{} does not support {method}; see the Allow header", uri.path()),
    )
}

async fn limit_time(State(state): State<EdgeState>, request: Request, next: Next) -> Response {
    let route = request.extensions().get::<MatchedPath>();
    // These requests have timeouts of their own.
    let unbounded = [api::backup::RESTORE_PATH, api::documents::UPLOAD_PATH];
    let is_unbounded = |route: &str| {
        unbounded.contains(&route)
            || api::offers::CALL_PATHS.contains(&route)
            || api::catalogs::SLOW_PATHS.contains(&route)
            || route == api::setup::PATH
            || route.starts_with(api::cluster::MEMBERS_PATH)
    };
    if route.is_some_and(|route| is_unbounded(route.as_str())) {
        return next.run(request).await;
    }
    let limit = state.config.edge.request_timeout_ms.millis();
    match tokio::time::timeout(limit, next.run(request)).await {
        Ok(response) => response,
        Err(_) => {
            let detail = format!(
                "the node did not respond within {} ms (edge.request_timeout_ms)",
                limit.as_millis()
            );
            ApiError::new(Code::DeadlineExceeded, detail).into_response()
        }
    }
}
