//! The routes for administration and observation, and the UI.
//!
//! # Layout
//! - [`rest`]: `/api/v1`, with its OpenAPI document; [`live`], `live_channels`: its WebSocket; `official`: `/v0.1`, the official
//!   registry API
//! - `oauth`: the authorization server for MCP clients
//! - [`status`]: the status and the warnings of the node; `capacity`, `disk`: what it has left; [`metrics`], `probes`: monitoring
//! - `conditional`: the `ETag` of each named object, and `If-Match`
//! - `everywhere`: merged responses of all nodes
//! - `viewer`: what a caller may see of events, logs, lists and names; `delegation`: what owners may change; `owners`: users of
//!   documents
//! - `scim`: `/scim/v2`, for identity providers
//! - `assets`, `errors_page`, `html`: the web UI with the manual, the error reference, short pages
//! - `state`: the handles of the handlers

#![recursion_limit = "256"]

mod assets;
mod capacity;
mod conditional;
mod delegation;
mod disk;
mod errors_page;
mod everywhere;
mod html;
pub mod live;
mod live_channels;
pub mod metrics;
mod oauth;
mod official;
mod owners;
mod probes;
pub mod rest;
mod scim;
mod state;
pub mod status;
mod viewer;

use axum::{
    Router,
    extract::{MatchedPath, Request, State},
    middleware::{self, Next},
    response::{IntoResponse, Response},
    routing::get,
};
use tower_http::compression::{CompressionLayer, DefaultPredicate, Predicate, predicate::SizeAbove};
use troupe_edge::{ApiError, consistency, resource, rules::MEMBERS_PATH};
use troupe_protocol::error::Code;

pub use live_channels::LiveChannels;
pub use state::{ApiContext, ApiState};

/// Smaller responses are not compressed.
const COMPRESSED_BYTES_MIN: u64 = 8 * 1024;

/// The routes of the API and the UI. The UI answers all paths that no route has.
pub fn routes(state: ApiState) -> Router {
    let timed = Router::new()
        .merge(scim::routes(&state))
        .merge(rest::routes())
        .merge(official::routes())
        .merge(oauth::routes(&state))
        .route_layer(middleware::from_fn_with_state(state.clone(), conditional::apply))
        .route_layer(middleware::from_fn_with_state(state.clone(), everywhere::direct))
        .route_layer(middleware::from_fn_with_state(state.clone(), limit_time))
        // Outside the timeout, which must not turn a change that was made into an error.
        .route_layer(middleware::from_fn_with_state(state.edge.clone(), consistency::wait_until_visible))
        .route_layer(middleware::from_fn_with_state(state.clone(), status::findings::name_new));
    Router::new()
        .merge(timed)
        .route("/healthz", get(probes::healthz))
        .route("/readyz", get(probes::readyz))
        .route("/metrics", get(metrics::metrics))
        .route("/errors", get(errors_page::error_reference))
        .route("/errors/{code}", get(errors_page::error_page))
        .merge(resource::routes().with_state(state.edge.clone()))
        .fallback(assets::serve)
        .layer(CompressionLayer::new().compress_when(worth_compressing()))
        .with_state(state)
}

/// Compressing a small response, such as that of most calls, costs more than sending it.
fn worth_compressing() -> impl Predicate {
    DefaultPredicate::new().and(SizeAbove::new(COMPRESSED_BYTES_MIN))
}

async fn limit_time(State(state): State<ApiState>, request: Request, next: Next) -> Response {
    let route = request.extensions().get::<MatchedPath>();
    // These requests have timeouts of their own.
    let unbounded = [
        rest::backup::RESTORE_PATH,
        rest::documents::UPLOAD_PATH,
        rest::cluster::COMPACTIONS_PATH,
        rest::rebalance::PATH,
    ];
    let is_unbounded = |route: &str| {
        unbounded.contains(&route)
            || rest::servers::offers::CALL_PATHS.contains(&route)
            || rest::servers::catalogs::SLOW_PATHS.contains(&route)
            || rest::servers::placement::SLOW_PATHS.contains(&route)
            || route == rest::setup::PATH
            || route == rest::personal_data::ERASURE_PATH
            || route.starts_with(MEMBERS_PATH)
    };
    if route.is_some_and(|route| is_unbounded(route.as_str())) || rest::servers::may_wait_for_start(&request)
    {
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
