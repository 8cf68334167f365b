//! Authentication and access checks: a key, token or browser session becomes a principal; the rules are in [`super::rules`].

use std::pin::pin;
use std::sync::Arc;

use axum::{
    extract::{MatchedPath, Request},
    response::{IntoResponse, Response},
};
use http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use secrecy::{ExposeSecret, SecretString};
use troupe_identity::access::is_access_token;
use troupe_policy::early;
use troupe_protocol::{
    access::{Principal, Role},
    call_fault::UNKNOWN_CLIENT,
    error::Code,
};
use troupe_runtime::boxed;

use crate::address::CookieScope;
use crate::audited::route_of;
use crate::caller::{Caller, Proof, unauthenticated};
use crate::headers::API_KEY;
use crate::peer::{FromNode, asserted_principal};
use crate::problem::{ApiError, ApiResult};
use crate::resource::CredentialKind;
use crate::rules::{MEMBERS_PATH, RestrictedKeyAccess, RouteAccess, restricted_at};
use crate::state::EdgeState;
use crate::{cors, endings, resource, withdrawals};

/// The cookie that holds a browser's session.
pub const SESSION_COOKIE: &str = "troupe_session";

/// The addresses of virtual servers begin with this.
const VIRTUAL_SERVERS: &str = "/mcp/virtual/";

/// How browsers, which cannot set headers of a WebSocket, give the key to the Realtime API: as one of its subprotocols.
const KEY_PROTOCOL: &str = "openai-insecure-api-key.";

/// How API keys begin.
const KEY_PREFIX: &str = "trp_";

/// The principal of an access token, or why the token is rejected; `None` without a token.
type TokenVerdict = Option<ApiResult<Arc<Principal>>>;

/// Admits a request with its [`Caller`] if the caller has the `access` that the route requires.
pub async fn authorize<A: Future<Output = Response>>(
    state: &EdgeState,
    access: RouteAccess,
    request: Request,
    handler: impl FnOnce(Option<Caller>, Request) -> A,
) -> Response {
    if let Some(answer) = cors::preflight(&state.neighbourhood, access, &request) {
        return answer;
    }
    let path = request.uri().path();
    let token = token_in(access, &request);
    // The futures are boxed: few requests need them, and the others should not reserve memory for them.
    let vouched: TokenVerdict = match token {
        Some(token) if is_access_token(token) => match state.authenticate_grant(token, path) {
            Some(principal) => Some(Ok(principal)),
            None => Some(boxed(|| state.recheck_grant(token, path)).await),
        },
        Some(token) if state.issuers.checks(token) => {
            Some(boxed(|| check_token(state, token, path)).await.map(Arc::new))
        }
        _ => None,
    };
    let has_token = vouched.is_some();
    let of_token = vouched
        .as_ref()
        .and_then(|vouched| vouched.as_ref().ok())
        .cloned();
    let refusal = match admit(state, access, &request, vouched) {
        Ok(caller) => {
            let principal = caller.as_ref().map(|caller| Arc::clone(&caller.principal));
            let uri = request.uri().clone();
            // Borrowed, so that the large future is neither moved nor stored twice.
            let handling = pin!(handler(caller, request));
            let handled = async move {
                let response = handling.await;
                if let Some(principal) = principal {
                    endings::count_response(state, &principal, uri.path(), &response);
                }
                response
            };
            return early::as_one_request(handled).await;
        }
        Err(refusal) => refusal,
    };
    let code = refusal.problem().code.parse().unwrap_or(Code::Internal);
    // Clients renew a token by themselves.
    let is_renewed = code == Code::Unauthenticated && has_token && of_token.is_none();
    let cause = if is_renewed { Code::SignInNeeded } else { code };
    count_refusal(state, path, request.headers(), of_token.as_deref(), cause);
    audit_refusal(state, access, &request, of_token, &refusal);
    let credentials = match presented(request.headers()) {
        Some(_) if has_token => CredentialKind::Token,
        Some(_) => CredentialKind::Key,
        None => CredentialKind::Nothing,
    };
    let challenge = resource::challenge(state, request.headers(), path, access, code, credentials);
    match challenge {
        Some(challenge) => refusal.challenging(challenge).into_response(),
        None => refusal.into_response(),
    }
}

/// Counts a request for servers that is not admitted. Anyone can send these, so they get no record and name no server.
pub(crate) fn count_refusal(
    state: &EdgeState,
    path: &str,
    headers: &HeaderMap,
    of_token: Option<&Principal>,
    code: Code,
) {
    if endings::Address::of(path).is_none() {
        return;
    }
    let key = presented(headers);
    let session = session_token(headers);
    let cause = match (code, key) {
        (Code::Unauthenticated, None) if path.starts_with("/mcp") => Code::SignInNeeded,
        // The session of the web UI has expired.
        (Code::Unauthenticated, None) if session.is_some() || headers.contains_key("sec-fetch-site") => {
            return;
        }
        _ => code,
    };
    let client = match (of_token, key) {
        (Some(principal), _) => Some(principal.name.clone()),
        (None, Some(key)) => key.and_then(|key| state.access.withdrawals().key_name(key)),
        (None, None) => session
            .and_then(|token| state.authenticate_session(token))
            .map(|principal| principal.name),
    };
    let gate = state.upstreams.gate();
    let client = client.as_deref().unwrap_or(UNKNOWN_CLIENT);
    gate.note_unserved(client, cause);
    gate.count_early(client, "", cause);
}

/// Records a request that lacks a permission or has wrong credentials.
fn audit_refusal(
    state: &EdgeState,
    access: RouteAccess,
    request: &Request,
    of_token: Option<Arc<Principal>>,
    refusal: &ApiError,
) {
    let problem = refusal.problem();
    let is_wrong = problem.status == StatusCode::UNAUTHORIZED && presented(request.headers()).is_some();
    if !is_wrong && problem.status != StatusCode::FORBIDDEN {
        return;
    }
    let caller = identify(state, request.headers(), access).ok();
    let key = presented(request.headers()).flatten();
    let holder = key.and_then(|key| state.access.withdrawals().refused_holder(key));
    let holder = holder.unwrap_or_else(Principal::anonymous);
    // Only for a key that is or was valid, so that strangers cause no warning.
    if is_wrong
        && request.uri().path().starts_with("/scim/")
        && let Some(name) = key.and_then(|key| state.access.withdrawals().key_name(key))
    {
        state.scim_reports.add(&format!(
            "The key {name} was refused: it is revoked, replaced or expired"
        ));
    }
    let principal = of_token
        .as_deref()
        .or(refusal.holder())
        .or(caller.as_ref().map(|caller| &*caller.principal));
    let reason = format!("{}: {}", problem.code, problem.title);
    state
        .audit_log
        .record_refusal(principal.unwrap_or(&holder), &route_of(request), &reason);
}

/// The principal of an access token, for a request to this path.
async fn check_token(state: &EdgeState, token: &str, path: &str) -> ApiResult<Principal> {
    let checked = state.issuers.authenticate(token, path).await;
    let principal = state.recognise(checked, false).await?;
    let account = principal.account.as_ref();
    if let Some(issuer) = account.and_then(|account| state.issuers.issuer_of(account)) {
        // The token may be exchanged for tokens of servers.
        state.upstreams.note_access_token(&principal, issuer, token).await;
    }
    Ok(principal)
}

fn admit(
    state: &EdgeState,
    access: RouteAccess,
    request: &Request,
    vouched: TokenVerdict,
) -> ApiResult<Option<Caller>> {
    let headers = request.headers();
    if request.extensions().get::<FromNode>().is_some() {
        return admit_from_node(state, access, request).map(Some);
    }
    // HAProxy's check has no Host. A browser always sends one, so no foreign page gets here.
    if matches!(request.uri().path(), "/readyz" | "/healthz") && !headers.contains_key(http::header::HOST) {
        return Ok(None);
    }
    match access {
        RouteAccess::Registry => drop(state.neighbourhood.check_host(headers, request.uri())?),
        _ => state.neighbourhood.check(headers, request.uri())?,
    }
    if access == RouteAccess::Public {
        return Ok(None);
    }
    check_node(state, request, vouched.is_some())?;
    let caller = match vouched {
        Some(vouched) => Caller {
            principal: vouched?,
            proof: Proof::Token,
        },
        None => identify(state, headers, access)?,
    };
    if caller.proof == Proof::Session {
        refuse_forgery(request.method(), headers)?;
    }
    state.check_vouched(&caller.principal)?;
    state.confine_key(&caller.principal, request.uri().path())?;
    check_address(state, request.uri().path(), &caller.principal)?;
    check_role(state, access, request, caller).map(Some)
}

/// Refuses callers of a node that is out of date or about to be removed. Operators can still inspect the node with a key.
fn check_node(state: &EdgeState, request: &Request, has_token: bool) -> ApiResult<()> {
    if state.cluster.is_out_of_date() {
        let has_key = !has_token && presented(request.headers()).is_some();
        if !has_key || !withdrawals::is_diagnostic(request) {
            return Err(withdrawals::refusal(state));
        }
    }
    if state.is_closed()
        && !withdrawals::is_diagnostic(request)
        && !request.uri().path().starts_with(MEMBERS_PATH)
    {
        let detail = "the node is being removed from its cluster; use another node";
        return Err(ApiError::new(Code::ShuttingDown, detail));
    }
    Ok(())
}

/// Refuses a key that is restricted to virtual servers at all other addresses.
fn check_address(state: &EdgeState, path: &str, principal: &Principal) -> ApiResult<()> {
    let rest = path.strip_prefix(VIRTUAL_SERVERS);
    let virtual_server = rest.and_then(|rest| rest.split('/').next());
    if state.access.policy().admits_at(principal, virtual_server) {
        return Ok(());
    }
    let detail = "the API key works only for certain virtual servers; connect to /mcp/virtual/NAME";
    Err(ApiError::new(Code::AccessDenied, detail))
}

/// Another node has authenticated the caller; this node still checks the permissions.
fn admit_from_node(state: &EdgeState, access: RouteAccess, request: &Request) -> ApiResult<Caller> {
    let principal = asserted_principal(request.headers()).ok_or_else(unauthenticated)?;
    let caller = Caller {
        principal: principal.into(),
        proof: Proof::Node,
    };
    check_role(state, access, request, caller)
}

fn check_role(
    state: &EdgeState,
    access: RouteAccess,
    request: &Request,
    caller: Caller,
) -> ApiResult<Caller> {
    let principal = &caller.principal;
    match access {
        RouteAccess::Role(required) if !principal.may(required) => Err(forbidden(principal, required)),
        RouteAccess::Delegated(required, delegates)
            if !principal.may(required) && !state.is_delegate(principal, delegates, request.uri().path()) =>
        {
            Err(forbidden(principal, required))
        }
        _ => check_restrictions(state, request, principal).map(|()| caller),
    }
}

/// Refuses a restricted key at the routes whose rules do not admit it.
fn check_restrictions(state: &EdgeState, request: &Request, principal: &Principal) -> ApiResult<()> {
    if !principal.is_restricted {
        return Ok(());
    }
    let Some(route) = request.extensions().get::<MatchedPath>() else {
        return Ok(()); // an unknown path, or a call to an MCP address, which the gate decides
    };
    let is_admitted = match restricted_at(request.method(), route.as_str()) {
        RestrictedKeyAccess::Refused => false,
        RestrictedKeyAccess::Admitted => true,
        RestrictedKeyAccess::WithWholeServer => {
            let mut segments = route.as_str().split('/').zip(request.uri().path().split('/'));
            let server = segments.find(|(pattern, _)| pattern.starts_with('{'));
            let policy = state.access.policy().load();
            let key = policy.caller(principal).key();
            key.zip(server)
                .is_some_and(|(key, (_, server))| key.scope.includes_all_of(server))
        }
    };
    if is_admitted {
        return Ok(());
    }
    let detail = format!(
        "the restrictions of the {} do not include this request; use an API key without restrictions",
        principal.describe()
    );
    Err(ApiError::new(Code::Forbidden, detail))
}

/// The caller: by key, else by session, else anonymous if the route is open.
fn identify(state: &EdgeState, headers: &HeaderMap, access: RouteAccess) -> ApiResult<Caller> {
    if let Some(key) = presented(headers) {
        let principal = key
            .and_then(|key| state.authenticate_key(key))
            .ok_or_else(unauthenticated)?;
        return Ok(Caller {
            principal,
            proof: Proof::Key,
        });
    }
    if let Some(principal) = session_token(headers).and_then(|token| state.authenticate_session(token)) {
        return Ok(Caller {
            principal: principal.into(),
            proof: Proof::Session,
        });
    }
    let is_open = match access {
        RouteAccess::Open => state.config.edge.open,
        RouteAccess::Registry => state.config.edge.open || state.config.edge.registry_public,
        RouteAccess::Public | RouteAccess::Role(_) | RouteAccess::Delegated(..) => false,
    };
    if is_open {
        return Ok(Caller {
            principal: Principal::anonymous().into(),
            proof: Proof::None,
        });
    }
    Err(unauthenticated())
}

/// The credentials of a request, other than a cookie; the inner value is `None` if they cannot be read.
fn presented(headers: &HeaderMap) -> Option<Option<&str>> {
    let authorization = headers.get(header::AUTHORIZATION).map(bearer_key);
    let other = || key_in_own_header(headers).or_else(|| key_among_protocols(headers));
    authorization.or_else(|| other().map(Some))
}

/// Other values than Troupe's keys are ignored, because API gateways in front of Troupe use this header, too.
fn key_in_own_header(headers: &HeaderMap) -> Option<&str> {
    let key = headers.get(API_KEY)?.to_str().ok()?.trim();
    key.starts_with(KEY_PREFIX).then_some(key)
}

/// The key or token of a request that requires one.
fn token_in(access: RouteAccess, request: &Request) -> Option<&str> {
    if access == RouteAccess::Public || request.extensions().get::<FromNode>().is_some() {
        return None;
    }
    presented(request.headers()).flatten()
}

fn bearer_key(authorization: &HeaderValue) -> Option<&str> {
    let (scheme, key) = authorization.to_str().ok()?.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then_some(key.trim())
}

fn key_among_protocols(headers: &HeaderMap) -> Option<&str> {
    let protocols = headers.get(header::SEC_WEBSOCKET_PROTOCOL)?.to_str().ok()?;
    protocols
        .split(',')
        .find_map(|protocol| protocol.trim().strip_prefix(KEY_PROTOCOL))
}

/// The token in the session cookie.
pub fn session_token(headers: &HeaderMap) -> Option<&str> {
    cookie(headers, SESSION_COOKIE)
}

/// The header that sets a cookie; `same_site` is that attribute, such as `SameSite=Strict`.
pub fn set_cookie(
    name: &str,
    value: &SecretString,
    age_s: u64,
    same_site: &str,
    scope: &CookieScope,
) -> HeaderValue {
    let value = value.expose_secret();
    let path = &scope.path;
    let secure = if scope.is_secure { "; Secure" } else { "" };
    let text = format!("{name}={value}; Path={path}; Max-Age={age_s}; HttpOnly; {same_site}{secure}");
    let mut cookie = HeaderValue::from_str(&text).unwrap_or(HeaderValue::from_static(""));
    cookie.set_sensitive(true);
    cookie
}

/// The value of a cookie.
pub fn cookie<'h>(headers: &'h HeaderMap, wanted: &str) -> Option<&'h str> {
    let cookies = headers
        .get_all(header::COOKIE)
        .iter()
        .filter_map(|value| value.to_str().ok());
    cookies.flat_map(|line| line.split(';')).find_map(|cookie| {
        let (name, value) = cookie.trim().split_once('=')?;
        (name == wanted).then_some(value)
    })
}

/// Browsers send the cookie with requests of any page, so a change requires evidence that the page belongs to the node: `Origin`,
/// which was checked earlier, or `Sec-Fetch-Site` from browsers that send no `Origin`.
fn refuse_forgery(method: &Method, headers: &HeaderMap) -> ApiResult<()> {
    let changes_nothing = matches!(*method, Method::GET | Method::HEAD | Method::OPTIONS);
    let upgrades = headers.contains_key(header::UPGRADE);
    let is_same_origin = headers
        .get("sec-fetch-site")
        .is_some_and(|site| site == "same-origin");
    if (changes_nothing && !upgrades) || headers.contains_key(header::ORIGIN) || is_same_origin {
        return Ok(());
    }
    let detail =
        "requests with a session cookie need an Origin header; outside a browser, use an API key instead";
    Err(ApiError::new(Code::ForeignOrigin, detail))
}

fn forbidden(principal: &Principal, required: Role) -> ApiError {
    let detail = format!(
        "this request requires the role `{required}`, but the {} has the role `{}`",
        principal.describe(),
        principal.role
    );
    ApiError::new(Code::Forbidden, detail)
}
