//! Sign-in to the web UI with an account of an authorization server.

use std::net::SocketAddr;

use axum::{
    Extension, Json,
    extract::{ConnectInfo, State},
    response::{AppendHeaders, IntoResponse, Redirect, Response},
};
use http::{HeaderMap, HeaderValue, header};
use secrecy::SecretString;
use serde::Deserialize;
use troupe_edge::address::CookieScope;
use troupe_edge::auth::{SESSION_COOKIE, cookie, set_cookie};
use troupe_edge::{ApiError, ApiQuery, ApiResult};
use troupe_identity::access::SESSION_AGE_MAX;
use troupe_identity::issuer::{ComingBack, SignIn};
use troupe_protocol::{
    access::Principal,
    api::{AccountSignIn, LoginOptions},
    error::{Code, Coded},
};
use url::form_urlencoded;
use utoipa::IntoParams;
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::rest::servers::logins::LoginCallback;
use crate::state::ApiState;

/// Paths at which a sign-in begins and ends. Authorization servers must know the latter.
const BEGIN_PATH: &str = "/api/v1/login/account";
pub const CALLBACK_PATH: &str = "/api/v1/login/account/callback";
/// Maximum duration of a sign-in at the authorization server.
const BEGUN_AGE_S: u64 = 600;

/// The cookies of a sign-in at the public address.
struct SignInCookies {
    /// Name of the cookie for a sign-in in progress. Its prefix keeps other hosts from setting it (RFC 6265bis, section 4.1.3).
    begun: &'static str,
    scope: CookieScope,
}

/// Browsers send the first cookie when they return from another site.
const BEGUN_SAME_SITE: &str = "SameSite=Lax";
const SESSION_SAME_SITE: &str = "SameSite=Strict";

impl SignInCookies {
    fn of(state: &ApiState) -> Self {
        let scope = state.address.public_cookie_scope();
        let begun = match (scope.is_secure, scope.path.as_str()) {
            (true, "/") => "__Host-troupe_sign_in",
            (true, _) => "__Secure-troupe_sign_in",
            (false, _) => "troupe_sign_in",
        };
        Self { begun, scope }
    }

    fn set_begun(&self, value: &SecretString, age_s: u64) -> HeaderValue {
        set_cookie(self.begun, value, age_s, BEGUN_SAME_SITE, &self.scope)
    }

    fn set_session(&self, token: &SecretString) -> HeaderValue {
        let age_s = SESSION_AGE_MAX.as_secs();
        set_cookie(SESSION_COOKIE, token, age_s, SESSION_SAME_SITE, &self.scope)
    }
}

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .routes(routes!(login_options))
        .routes(routes!(begin_sign_in))
        .routes(routes!(complete_sign_in))
}

/// Returns the ways to sign in besides an API key.
#[utoipa::path(get, path = "/api/v1/login", tag = "session", security(()), responses((status = 200, body = LoginOptions)))]
async fn login_options(State(state): State<ApiState>) -> Json<LoginOptions> {
    let begin_url = format!("{}{BEGIN_PATH}", state.address.public_url().unwrap_or_default());
    let options = state.issuers.sign_in_options().into_iter();
    let accounts: Vec<AccountSignIn> = options
        .map(|option| {
            let mut query = form_urlencoded::Serializer::new(String::new());
            let query = query.append_pair("issuer", &option.issuer).finish();
            AccountSignIn {
                url: format!("{begin_url}?{query}"),
                at: option.host,
            }
        })
        .collect();
    let first = accounts.first();
    Json(LoginOptions {
        account_url: first.map(|_| begin_url),
        account_at: first.map(|account| account.at.clone()),
        accounts,
    })
}

/// How to start a sign-in.
#[derive(Debug, Default, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
#[serde(deny_unknown_fields)]
struct SignInQuery {
    /// `true`: the person chooses an account, even if the browser is already signed in at the authorization server.
    #[serde(default)]
    anew: bool,
    /// Issuer URL of the authorization server, as in the setting `oauth.issuer`. Default: the first authorization
    /// server in the settings.
    issuer: Option<String>,
}

/// Redirects a browser to the authorization server.
#[utoipa::path(
    get, path = "/api/v1/login/account", tag = "session", params(SignInQuery), security(()),
    responses((status = 303, description = "redirects to the authorization server, or to the UI if account sign-in is unavailable"))
)]
async fn begin_sign_in(
    State(state): State<ApiState>,
    from: Option<Extension<ConnectInfo<SocketAddr>>>,
    ApiQuery(beginning): ApiQuery<SignInQuery>,
) -> ApiResult<Response> {
    if state.issuers.is_empty() {
        return Err(no_accounts());
    }
    let begun = state
        .issuers
        .begin_sign_in(beginning.issuer.as_deref(), beginning.anew);
    Ok(match begun.await {
        Ok(SignIn { url, kept }) => {
            let cookies = SignInCookies::of(&state);
            let kept = cookies.set_begun(&kept, BEGUN_AGE_S);
            let to = Redirect::to(url.as_str());
            (AppendHeaders([(header::SET_COOKIE, kept)]), to).into_response()
        }
        Err(error) => {
            tracing::warn!(%error, "account sign-in is unavailable");
            state.audit_failed_sign_in(from.map(|Extension(ConnectInfo(from))| from), None, &error);
            back_refused(&state, &error.code().to_string()).into_response()
        }
    })
}

/// Redirects to the sign-in page, which explains the code. The address contains no other text, because anyone can create such a
/// link.
fn back_refused(state: &ApiState, code: &str) -> Redirect {
    let path = state.address.public_path();
    Redirect::to(&format!("{path}/#/login?refused={code}"))
}

/// Completes a sign-in through the authorization server and sets the session cookie.
#[utoipa::path(
    get, path = "/api/v1/login/account/callback", tag = "session", params(LoginCallback), security(()),
    responses((status = 303, description = "redirects to the UI, signed in or with an error code"))
)]
async fn complete_sign_in(
    State(state): State<ApiState>,
    from: Option<Extension<ConnectInfo<SocketAddr>>>,
    headers: HeaderMap,
    ApiQuery(callback): ApiQuery<LoginCallback>,
) -> Response {
    let cookies = SignInCookies::of(&state);
    let Some(kept) = cookie(&headers, cookies.begun) else {
        // Any link can lead a browser here, so this does not count as a failed sign-in.
        return back_refused(&state, &Code::LoginFailed.to_string()).into_response();
    };
    let forget = cookies.set_begun(&SecretString::default(), 0);
    match signed_in(&state, kept, callback).await {
        Ok((principal, session)) => {
            state.record(&principal, "session.open", &principal.name);
            let headers = [forget, cookies.set_session(&session)].map(|cookie| (header::SET_COOKIE, cookie));
            let ui = format!("{}/", state.address.public_path());
            (AppendHeaders(headers), Redirect::to(&ui)).into_response()
        }
        Err(refused) => {
            let problem = refused.problem();
            let from = from.map(|Extension(ConnectInfo(from))| from);
            // The detail names the account, which must not return to the log after an erasure.
            let reason = match refused.holder() {
                Some(holder) if state.access.policy().load().caller(holder).user().is_some() => {
                    "the user is deactivated"
                }
                Some(_) => "the user was removed",
                None => &problem.detail,
            };
            state.audit_failed_sign_in(from, refused.holder(), &reason);
            (
                AppendHeaders([(header::SET_COOKIE, forget)]),
                back_refused(&state, &problem.code),
            )
                .into_response()
        }
    }
}

async fn signed_in(
    state: &ApiState,
    kept: &str,
    callback: LoginCallback,
) -> ApiResult<(Principal, SecretString)> {
    if state.issuers.is_empty() {
        return Err(no_accounts());
    }
    let back = ComingBack {
        error: callback.refusal(),
        state: callback.state,
        code: callback.code,
        issuer: callback.iss,
    };
    let checked = state.issuers.complete_sign_in(kept, back).await;
    let principal = state.recognise(checked, true).await?;
    let session = state.access.open_session(&principal).await?;
    Ok((principal, session))
}

fn no_accounts() -> ApiError {
    ApiError::new(
        Code::NotFound,
        "account sign-in is off; to turn on account sign-in, set oauth.issuer in cluster.toml",
    )
}
