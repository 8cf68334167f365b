//! `/scim/v2`: an identity provider creates, changes and deactivates users and groups (RFC 7643 and 7644).
//!
//! The edge gives errors the form of SCIM, in `troupe_edge::scim_problem`.
//!
//! # Layout
//! - `resources`: the handlers for users and groups; `discovery`: what the server says about itself
//! - `schema`: the attributes that Troupe keeps; `filter`, `patch`, `response`: pure functions on resources as JSON

mod discovery;
mod filter;
mod patch;
mod resources;
mod response;
mod schema;

use axum::{
    Router,
    extract::{Request, State},
    middleware::{self, Next},
    response::Response,
    routing::{get, post},
};
use http::{Method, StatusCode};
use troupe_protocol::error::Problem;

use crate::state::ApiState;

pub fn routes(state: &ApiState) -> Router<ApiState> {
    let one = get(resources::show)
        .put(resources::replace)
        .patch(resources::change)
        .delete(resources::remove);
    Router::new()
        .route("/scim/v2/ServiceProviderConfig", get(discovery::features))
        .route("/scim/v2/ResourceTypes", get(discovery::resource_types))
        .route("/scim/v2/ResourceTypes/{id}", get(discovery::resource_type))
        .route("/scim/v2/Schemas", get(discovery::schemas))
        .route("/scim/v2/Schemas/{id}", get(discovery::schema))
        .route("/scim/v2/.search", post(resources::search_all))
        .route(
            "/scim/v2/{resources}",
            get(resources::list).post(resources::create),
        )
        .route("/scim/v2/{resources}/.search", post(resources::search))
        .route("/scim/v2/{resources}/{id}", one)
        .route_layer(middleware::from_fn_with_state(state.clone(), report_refusal))
}

async fn report_refusal(State(state): State<ApiState>, request: Request, next: Next) -> Response {
    let method = request.method().clone();
    let uri = request.uri().clone();
    let response = next.run(request).await;
    let is_harmless = match response.status() {
        // Providers ask whether something exists, and repeat deletions.
        StatusCode::NOT_FOUND => method == Method::GET || method == Method::DELETE,
        // They repeat the request.
        status => status == StatusCode::TOO_MANY_REQUESTS || status.is_server_error(),
    };
    if !is_harmless && let Some(problem) = response.extensions().get::<Box<Problem>>() {
        state.scim_reports.add(&format!(
            "{method} {} was refused: {}",
            uri.path(),
            problem.detail
        ));
    }
    response
}
