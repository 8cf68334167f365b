//! Troupe as an OAuth authorization server for MCP clients. The person's consent is a route of the API.
//!
//! # Layout
//! - here: the routes, the metadata and the way to the consent page
//! - [`authorization`]: a client's request for a code, and the redirect that answers it
//! - `tokens`: codes and refresh tokens become tokens; `registration`: new clients
//! - `parameters`, `error`: the forms of requests and errors

pub mod authorization;
mod error;
mod parameters;
mod registration;
mod tokens;

use axum::{
    Json, Router,
    extract::{RawQuery, Request, State},
    middleware::{self, Next},
    response::{Redirect, Response},
    routing::{get, post},
};
use http::HeaderMap;
use serde_json::{Value, json};
use troupe_edge::body::{BodyLimits, WholeBody, read_body};
use troupe_edge::{ApiError, ApiResult};
use troupe_identity::client::METADATA_BYTES_MAX;
use troupe_protocol::error::Code;
use url::form_urlencoded;

use crate::state::ApiState;

const TOKEN_PATH: &str = "/oauth/token";
const REVOCATION_PATH: &str = "/oauth/revoke";
const AUTH_METHODS: [&str; 4] = [
    "none",
    "client_secret_basic",
    "client_secret_post",
    "private_key_jwt",
];
const ALGORITHMS: [&str; 9] = [
    "RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "EdDSA",
];

pub fn routes(state: &ApiState) -> Router<ApiState> {
    Router::new()
        .route("/.well-known/oauth-authorization-server", get(metadata))
        .route("/oauth/authorize", get(authorize))
        .route(TOKEN_PATH, post(tokens::issue))
        .route(REVOCATION_PATH, post(tokens::revoke))
        .route("/oauth/register", post(registration::register))
        .route_layer(middleware::from_fn_with_state(state.clone(), while_on))
}

async fn while_on(State(state): State<ApiState>, request: Request, next: Next) -> ApiResult<Response> {
    check_on(&state)?;
    Ok(next.run(request).await)
}

fn check_on(state: &ApiState) -> ApiResult<()> {
    if state.issues_tokens() {
        return Ok(());
    }
    let detail = "Troupe issues no access tokens; an administrator can set oauth.own_server to \"on\"";
    Err(ApiError::new(Code::NotFound, detail))
}

/// RFC 8414.
async fn metadata(State(state): State<ApiState>, headers: HeaderMap) -> Json<Value> {
    let issuer = state.address.issuer_for(&headers);
    Json(json!({
        "issuer": issuer,
        "authorization_endpoint": format!("{issuer}/oauth/authorize"),
        "token_endpoint": format!("{issuer}{TOKEN_PATH}"),
        "registration_endpoint": format!("{issuer}/oauth/register"),
        "revocation_endpoint": format!("{issuer}{REVOCATION_PATH}"),
        "response_types_supported": ["code"],
        "response_modes_supported": ["query"],
        "grant_types_supported": ["authorization_code", "refresh_token"],
        "code_challenge_methods_supported": ["S256"],
        "token_endpoint_auth_methods_supported": AUTH_METHODS,
        "token_endpoint_auth_signing_alg_values_supported": ALGORITHMS,
        "revocation_endpoint_auth_methods_supported": AUTH_METHODS,
        "revocation_endpoint_auth_signing_alg_values_supported": ALGORITHMS,
        "authorization_response_iss_parameter_supported": true,
        "client_id_metadata_document_supported": true,
    }))
}

/// Leads to the consent page. The request is checked after the sign-in, so that strangers cause no fetch and no redirect.
async fn authorize(State(state): State<ApiState>, headers: HeaderMap, RawQuery(query): RawQuery) -> Redirect {
    let issuer = state.address.issuer_for(&headers);
    let query = query.unwrap_or_default();
    let encoded: String = form_urlencoded::byte_serialize(query.as_bytes()).collect();
    Redirect::to(&format!("{issuer}/#/consent?query={encoded}"))
}

async fn body_of(state: &ApiState, request: Request) -> ApiResult<WholeBody> {
    let limits = BodyLimits {
        bytes_max: METADATA_BYTES_MAX,
        timeout: state.config.edge.body_timeout_ms.millis(),
        timeout_setting: "edge.body_timeout_ms",
        because: "for OAuth requests",
        budget: &state.oauth_bodies,
    };
    read_body(request, &limits).await
}
