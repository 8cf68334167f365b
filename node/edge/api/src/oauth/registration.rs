//! Dynamic client registration (RFC 7591).

use std::{net::SocketAddr, time::Instant};

use axum::{
    Json,
    extract::{ConnectInfo, Request, State},
};
use http::StatusCode;
use secrecy::ExposeSecret;
use serde_json::{Value, json};
use troupe_identity::client::{ClientMetadata, site_of};
use troupe_runtime::clock;
use url::Url;

use super::error::{OAuthErrorKind, OauthError};
use crate::state::ApiState;

pub async fn register(
    State(state): State<ApiState>,
    request: Request,
) -> Result<(StatusCode, Json<Value>), OauthError> {
    let from = request.extensions().get::<ConnectInfo<SocketAddr>>();
    let from = from.map(|ConnectInfo(from)| from.ip());
    let metadata = ClientMetadata::parse(&super::body_of(&state, request).await?)?;
    let mut client = json!(metadata);
    check_sites(&state, &client["redirect_uris"])?;
    if !state.registrations.admits(from, Instant::now()) {
        return Err(
            OAuthErrorKind::TooManyRequests.because("too many clients have registered; retry in a minute")
        );
    }
    let (id, secret) = state.access.grants().register_client(metadata).await?;
    client["client_id"] = json!(id);
    client["client_id_issued_at"] = json!(clock::unix_s());
    client["grant_types"] = json!(["authorization_code", "refresh_token"]);
    client["response_types"] = json!(["code"]);
    if let Some(secret) = secret {
        client["client_secret"] = json!(secret.expose_secret());
        client["client_secret_expires_at"] = json!(0);
    }
    Ok((StatusCode::CREATED, Json(client)))
}

/// One allowed site is enough, because clients also list URIs that they use elsewhere. The consent checks the URI in use.
fn check_sites(state: &ApiState, redirect_uris: &Value) -> Result<(), OauthError> {
    let uris = redirect_uris.as_array().into_iter().flatten();
    let mut refusal = String::new();
    for url in uris.filter_map(|uri| Url::parse(uri.as_str()?).ok()) {
        match state.site_refusal(&site_of("", &url)) {
            Some(reason) => refusal = reason,
            None => return Ok(()),
        }
    }
    Err(OAuthErrorKind::InvalidRedirectUri.because(refusal))
}
