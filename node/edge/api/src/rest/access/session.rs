//! Sign-in, sign-out, and the current caller.

use std::net::SocketAddr;

use axum::{
    Extension, Json,
    extract::{ConnectInfo, State},
    response::{AppendHeaders, IntoResponse, Response},
};
use http::{HeaderMap, StatusCode, header};
use secrecy::{ExposeSecret, SecretString};
use troupe_edge::address::login_url;
use troupe_edge::auth::{SESSION_COOKIE, session_token, set_cookie};
use troupe_edge::port::tls::OverTls;
use troupe_edge::{ApiError, ApiJson, ApiResult, Caller, Proof};
use troupe_identity::access::{LOGIN_CODE_TTL, SESSION_AGE_MAX};
use troupe_protocol::{
    access::Principal,
    api::{LoginLink, LoginRequest, Me},
    error::Code,
};
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::state::ApiState;

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .routes(routes!(login))
        .routes(routes!(logout))
        .routes(routes!(me))
        .routes(routes!(login_link))
}

/// Signs a browser in with a login code or an API key, and sets the session cookie.
#[utoipa::path(
    post, path = "/api/v1/login", tag = "session", request_body = LoginRequest, security(()),
    responses((status = 200, body = Me))
)]
async fn login(
    State(state): State<ApiState>,
    from: Option<Extension<ConnectInfo<SocketAddr>>>,
    over_tls: Option<Extension<OverTls>>,
    headers: HeaderMap,
    ApiJson(request): ApiJson<LoginRequest>,
) -> ApiResult<Response> {
    let signed_in = sign_in(&state, request).await;
    if let Err(refused) = &signed_in
        && refused.problem().status == StatusCode::UNAUTHORIZED
    {
        let from = from.map(|Extension(ConnectInfo(from))| from);
        state.audit_failed_sign_in(from, None, &refused.problem().detail);
    }
    let (principal, token) = signed_in?;
    state.record(&principal, "session.open", &principal.name);
    let age_s = SESSION_AGE_MAX.as_secs();
    let mut scope = state.address.cookie_scope(&headers);
    scope.is_secure |= over_tls.is_some();
    let cookie = set_cookie(SESSION_COOKIE, &token, age_s, "SameSite=Strict", &scope);
    Ok((
        AppendHeaders([(header::SET_COOKIE, cookie)]),
        Json(who(&state, &principal)),
    )
        .into_response())
}

async fn sign_in(state: &ApiState, request: LoginRequest) -> ApiResult<(Principal, SecretString)> {
    match (request.code, request.key) {
        (Some(code), None) => {
            let (principal, token) = state.access.redeem(code.trim()).await?;
            state.check_vouched(&principal)?;
            Ok((principal, token))
        }
        (None, Some(key)) => {
            let principal = state.access.authenticate(key.trim()).ok_or_else(|| {
                ApiError::new(
                    Code::Unauthenticated,
                    "the API key is unknown or revoked, or the key or its user's access has ended. Create an API key with `troupe key add`",
                )
            })?;
            state.check_vouched(&principal)?;
            state.confine_key(&principal, "/api/v1/login")?;
            let token = state.access.open_session(&principal).await?;
            Ok((Principal::clone(&principal), token))
        }
        _ => {
            let detail = "set either the field `code` (from a login link) or the field `key`";
            Err(ApiError::new(Code::InvalidField, detail))
        }
    }
}

/// Signs the browser out.
#[utoipa::path(
    post, path = "/api/v1/logout", tag = "session", security(()),
    responses((status = 204, description = "signed out"))
)]
async fn logout(State(state): State<ApiState>, headers: HeaderMap) -> ApiResult<Response> {
    if let Some(token) = session_token(&headers) {
        state.access.close_session(token).await?;
    }
    let scope = state.address.cookie_scope(&headers);
    let cookie = set_cookie(
        SESSION_COOKIE,
        &SecretString::default(),
        0,
        "SameSite=Strict",
        &scope,
    );
    Ok((
        StatusCode::NO_CONTENT,
        AppendHeaders([(header::SET_COOKIE, cookie)]),
    )
        .into_response())
}

/// Returns the caller's name and role.
#[utoipa::path(get, path = "/api/v1/me", tag = "session", responses((status = 200, body = Me)))]
async fn me(State(state): State<ApiState>, caller: Caller) -> Json<Me> {
    Json(who(&state, &caller.principal))
}

fn who(state: &ApiState, principal: &Principal) -> Me {
    Me {
        user: crate::owners::user_of(state, Some(principal.identity())),
        name: principal.name.clone(),
        role: principal.role,
        delegation: state.delegation(principal),
        node_id: state.node_id,
        node_name: state.node_name.to_string(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        public_url: state.address.public_url().map(str::to_owned),
        issues_tokens: state.issues_tokens(),
        is_restricted: principal.is_restricted,
    }
}

/// Creates a login link, which signs one browser in as the caller.
#[utoipa::path(post, path = "/api/v1/login-link", tag = "session", responses((status = 200, body = LoginLink)))]
async fn login_link(
    State(state): State<ApiState>,
    caller: Caller,
    headers: HeaderMap,
) -> ApiResult<Json<LoginLink>> {
    if caller.proof != Proof::Key {
        let detail = "creating a login link requires an API key, not a browser session or a token";
        return Err(ApiError::new(Code::Forbidden, detail));
    }
    let audited = state.auditing(&caller, "session.link", &caller.principal.name);
    let code = state.access.mint_login_code(&caller.principal).await;
    audited.ended(&code);
    let url = login_url(&state.address.url_for(&headers), code?.expose_secret());
    Ok(Json(LoginLink {
        url,
        expires_in_ms: LOGIN_CODE_TTL.as_millis() as u64,
    }))
}
