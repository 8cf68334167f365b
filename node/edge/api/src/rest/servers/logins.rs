//! OAuth logins at servers.

use axum::{
    Extension, Json,
    body::Body,
    extract::{Request, State},
    response::{Html, IntoResponse, Response},
};
use http::{HeaderMap, HeaderValue, Uri, header};
use serde::Deserialize;
use troupe_edge::peer::{self, FromNode};
use troupe_edge::{ApiError, ApiJson, ApiPath, ApiQuery, ApiResult, Caller};
use troupe_logins::CompletedLogin;
use troupe_logins::client_document;
use troupe_logins::client_document::CALLBACK_PATH;
use troupe_protocol::{
    access::Principal,
    error::Code,
    id::NodeId,
    server::ServerName,
    upstream::{ServerLogin, ServerLoginStarted, ServerLoginState},
};
use url::{Url, form_urlencoded};
use utoipa::IntoParams;
use utoipa_axum::{router::OpenApiRouter, routes};

use super::resolve_server_name;
use super::server_accounts::{first_use, started_by};
use crate::html;
use crate::state::ApiState;

/// Limits the length of messages from authorization servers.
const REASON_CHARS_MAX: usize = 300;
/// Between nodes: the parameter with the secret of the browser that started a login.
const BROWSER: &str = "browser";

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .routes(routes!(show_login))
        .routes(routes!(start_login))
        .routes(routes!(complete_login))
        .routes(routes!(describe_client))
}

/// Returns the state of the OAuth login at a server.
#[utoipa::path(
    get, path = "/api/v1/servers/{name}/oauth", tag = "servers", params(("name" = ServerName, Path)),
    responses((status = 200, body = ServerLoginState))
)]
async fn show_login(
    State(state): State<ApiState>,
    ApiPath(name): ApiPath<String>,
) -> ApiResult<Json<ServerLoginState>> {
    let name = resolve_server_name(&state, &name).await?;
    Ok(Json(state.upstreams.logins().state(&name).await?))
}

/// Starts an OAuth login and returns the URL at which the user logs in. With client credentials, the login is already
/// complete.
#[utoipa::path(
    post, path = "/api/v1/servers/{name}/oauth/start", tag = "servers", params(("name" = ServerName, Path)),
    request_body = ServerLogin, responses((status = 200, body = ServerLoginStarted))
)]
async fn start_login(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
    ApiJson(request): ApiJson<ServerLogin>,
) -> ApiResult<Json<ServerLoginStarted>> {
    let name = resolve_server_name(&state, &name).await?;
    let redirect_uri = redirect_uri(&state, &request.origin)?;
    let audited = state.auditing(&caller, "server.login", name.as_str());
    let started = state
        .upstreams
        .logins()
        .start(&name, request, redirect_uri.as_str())
        .await;
    audited.ended(&started);
    let url = started?.url.map(|url| with_node(&url, state.node_id));
    Ok(Json(ServerLoginStarted { url }))
}

/// The login URL with the ID of this node in `state`: behind a load balancer, the browser may return to another node. The browser in
/// which an administrator logs in need not be signed in to Troupe, so a cookie could not name the node.
fn with_node(url: &str, node: NodeId) -> String {
    let Some((address, query)) = url.split_once('?') else {
        return url.to_owned();
    };
    let pairs = query.split('&').map(|pair| {
        if pair.starts_with("state=") {
            format!("{pair}.{node}")
        } else {
            pair.to_owned()
        }
    });
    format!("{address}?{}", pairs.collect::<Vec<_>>().join("&"))
}

/// The `state` of a login without the ID of its node, and that node.
fn node_in(state: &str) -> Option<(&str, NodeId)> {
    let (state, node) = state.rsplit_once('.')?;
    Some((state, node.parse().ok()?))
}

/// The redirect URI for a browser that reaches the node at this URL.
pub(super) fn redirect_uri(state: &ApiState, origin: &str) -> ApiResult<Url> {
    // Authorization servers may know only the public address.
    let mut redirect_uri = match state.config.edge.public_url.get() {
        Some(public_url) => public_url,
        None => Url::parse(origin).map_err(|_| {
            let detail = "`origin` must be the URL of the node in the browser, such as http://127.0.0.1:7500";
            ApiError::new(Code::InvalidField, detail)
        })?,
    };
    let path = redirect_uri.path().trim_end_matches('/');
    let path = format!("{path}{CALLBACK_PATH}");
    redirect_uri.set_path(&path);
    redirect_uri.set_query(None);
    redirect_uri.set_fragment(None);
    Ok(redirect_uri)
}

/// Returns Troupe's OAuth client ID metadata document, for authorization servers that support such documents. The
/// public URL of this document is the client ID.
#[utoipa::path(
    get, path = "/api/v1/oauth/client", tag = "servers", security(()),
    responses((status = 200, description = "the client ID metadata document"))
)]
async fn describe_client(State(state): State<ApiState>, headers: HeaderMap) -> Json<serde_json::Value> {
    let address = state.address.url_for(&headers);
    // Authorization servers read the document over HTTPS only.
    let host = address.split_once("://").map_or("", |(_scheme, host)| host);
    Json(client_document::of(host))
}

/// The parameters with which an authorization server redirects back.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct LoginCallback {
    /// The `state` of the login.
    #[serde(default)]
    pub state: String,
    /// The authorization code.
    #[serde(default)]
    pub code: String,
    /// Issuer URL of the authorization server.
    pub iss: Option<String>,
    /// The error code, if there is no authorization code.
    error: Option<String>,
    /// A description of the error.
    error_description: Option<String>,
}

impl LoginCallback {
    /// The error in short form, if there is one.
    pub fn refusal(&self) -> Option<String> {
        let error = self.error.as_deref()?;
        let words = self
            .error_description
            .as_deref()
            .map(|words| format!(": {words}"));
        let said = error.chars().chain(words.iter().flat_map(|words| words.chars()));
        Some(said.take(REASON_CHARS_MAX).collect())
    }

    /// The same for a page. It contains no text of the query, which any link to the page could set.
    fn refusal_for_page(&self) -> &'static str {
        match self.error.as_deref() {
            Some("access_denied") => "the user declined the login at the authorization server",
            Some("invalid_scope") => "the authorization server does not grant the requested scopes",
            Some("server_error" | "temporarily_unavailable") => {
                "the authorization server is temporarily unavailable"
            }
            Some("invalid_request") => {
                "the authorization server rejected the request as invalid (`invalid_request`)"
            }
            Some("unauthorized_client") => {
                "the authorization server does not accept the OAuth client (`unauthorized_client`)"
            }
            _ => "the authorization server rejected the login",
        }
    }
}

/// Completes an OAuth login. The authorization server redirects the browser here.
#[utoipa::path(
    get, path = "/api/v1/oauth/callback", tag = "servers", params(LoginCallback), security(()),
    responses((status = 200, description = "an HTML page for the user"))
)]
async fn complete_login(
    State(state): State<ApiState>,
    from_node: Option<Extension<FromNode>>,
    uri: Uri,
    headers: HeaderMap,
    ApiQuery(callback): ApiQuery<LoginCallback>,
) -> Response {
    let is_forwarded = from_node.is_some();
    let shared = node_in(&callback.state);
    // Only logins with personal accounts are tied to a browser, whose cookie names the node.
    let started_by = if !is_forwarded && shared.is_none() {
        started_by(&headers)
    } else {
        None
    };
    let browser = if is_forwarded {
        browser_in(&uri)
    } else {
        started_by.map(|(_, secret)| secret.to_owned())
    };
    let path = state.address.path_for(&headers);
    let failed = |error: ApiError, reason: &str| {
        let retry = retry_advice(path, browser.is_some());
        login_failed(&headers, error, reason, &retry)
    };
    if let Some(error) = callback.refusal() {
        let detail = format!("the authorization server rejected the login ({error})");
        return failed(
            ApiError::new(Code::LoginFailed, detail),
            callback.refusal_for_page(),
        );
    }
    let begun_at = match shared {
        Some((_, node)) => Some(node),
        None => started_by.and_then(|(node, _)| node.parse().ok()),
    };
    if let Some(node) = begun_at.filter(|node| !is_forwarded && *node != state.node_id)
        && state.cluster.membership().members.contains_key(&node)
    {
        let answered = hand_over(&state, node, &uri, &headers, browser.as_deref()).await;
        return answered.unwrap_or_else(|error| {
            let reason = html::escaped(&error.problem().detail);
            failed(error, &reason)
        });
    }
    let completed = state
        .upstreams
        .logins()
        .complete_in(
            browser.as_deref(),
            shared.map_or(callback.state.as_str(), |(login, _)| login),
            &callback.code,
            callback.iss.as_deref(),
        )
        .await;
    let CompletedLogin { server: name, owner } = match completed {
        Ok(completed) => completed,
        Err(error) => {
            let reason = html::escaped(&error.to_string());
            return failed(error.into(), &reason);
        }
    };
    if let Some(owner) = owner {
        // The account may be used on another node.
        state.store.show_everywhere().await;
        first_use(&state, &owner, &name).await;
        let page = format!(
            "<!doctype html><html lang=\"en\"><meta charset=\"utf-8\"><meta http-equiv=\"refresh\" content=\"0; \
             url={path}/#/accounts\"><title>Account connected</title><p>Your account at {name} is connected. Go to \
             <a href=\"{path}/#/accounts\">My accounts</a>.</p>"
        );
        return Html(page).into_response();
    }
    // Neither a server's name nor a public path has characters that need escaping.
    let page = format!(
        "<!doctype html><html lang=\"en\"><meta charset=\"utf-8\"><title>Logged in</title><p>Troupe is \
         logged in to <a href=\"{path}/#/registry/servers/{name}\">{name}</a>. You can close this page.</p>"
    );
    Html(page).into_response()
}

/// How to repeat a login, in HTML.
fn retry_advice(path: &str, is_personal: bool) -> String {
    if is_personal {
        format!("To try again, connect the account under <a href=\"{path}/#/accounts\">My accounts</a>.")
    } else {
        format!(
            "To try again, open the server in the <a href=\"{path}/#/registry\">registry</a> and log in, or run \
             <code>troupe server login</code> again."
        )
    }
}

/// The response to a login that failed: a page for browsers, the error for other clients. `reason` and `retry` are HTML.
fn login_failed(headers: &HeaderMap, error: ApiError, reason: &str, retry: &str) -> Response {
    let mut response = error.into_response();
    if html::is_accepted(headers) {
        let body = format!("<p>Reason: {reason}.</p><p>{retry}</p>");
        *response.body_mut() = Body::from(html::page("Login not completed", &body));
        let media_type = HeaderValue::from_static("text/html; charset=utf-8");
        response.headers_mut().insert(header::CONTENT_TYPE, media_type);
    }
    response
}

/// The secret of the browser, from the node that received the redirect.
fn browser_in(uri: &Uri) -> Option<String> {
    let mut pairs = form_urlencoded::parse(uri.query().unwrap_or_default().as_bytes());
    let browser = pairs.find(|(name, _)| name == BROWSER);
    browser.map(|(_, secret)| secret.into_owned())
}

/// Forwards the redirect to the node that knows the login: behind a load balancer, a browser may return to another node.
async fn hand_over(
    state: &ApiState,
    node: NodeId,
    uri: &Uri,
    headers: &HeaderMap,
    browser: Option<&str>,
) -> ApiResult<Response> {
    let query = uri.query().unwrap_or_default();
    // A value that the browser itself sends under this name is ignored.
    let pairs = form_urlencoded::parse(query.as_bytes()).filter(|(name, _)| name != BROWSER);
    let query = form_urlencoded::Serializer::new(String::new())
        .extend_pairs(pairs)
        .extend_pairs(browser.map(|secret| (BROWSER, secret)))
        .finish();
    let mut request = Request::new(Body::empty());
    *request.uri_mut() = format!("{CALLBACK_PATH}?{query}").parse().map_err(|_| {
        ApiError::new(
            Code::InvalidField,
            "the query of this URL is invalid; start the login again",
        )
    })?;
    if let Some(accept) = headers.get(header::ACCEPT) {
        request.headers_mut().insert(header::ACCEPT, accept.clone());
    }
    peer::send(
        &state.peers,
        node,
        request,
        &Principal::node(),
        state.work_deadline(),
    )
    .await
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn the_state_of_a_shared_login_names_its_node() {
        let node: NodeId = "01KD2M5QW8N3T7VYB4XZC9RFHE".parse().unwrap();
        let url = with_node(
            "https://login.example/a?state=x-Y_1&scope=a+b%20c&my_state=z",
            node,
        );
        let expected = format!("https://login.example/a?state=x-Y_1.{node}&scope=a+b%20c&my_state=z");
        assert_eq!(url, expected);
        assert_eq!(node_in(&format!("x-Y_1.{node}")), Some(("x-Y_1", node)));
        for personal in ["x-Y_1", "x.y", ""] {
            assert_eq!(node_in(personal), None, "{personal}");
        }
    }
}
