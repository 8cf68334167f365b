//! Logins at hosted servers: a firewall, an authorization server that wants `localhost`, and refresh tokens only on request.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU16, AtomicUsize, Ordering};

use axum::Router;
use axum::extract::{Query, State};
use axum::http::{HeaderMap, StatusCode, Uri};
use axum::response::{IntoResponse, Json, Redirect, Response};
use reqwest::Url;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::sync::oneshot;
use tokio::task::JoinSet;
use troupe_tests::api::{Answer, http_client};
use troupe_tests::{Node, cli};

const START: &str = "/api/v1/servers/mail/oauth/start";
const STATE: &str = "/api/v1/servers/mail/oauth";

/// An MCP server and its authorization server, at two origins.
#[derive(Default)]
struct Hosted {
    server: String,
    issuer: String,
    authorization_endpoint: String,
    /// If not 0, the status of the server for all metadata.
    metadata_status: AtomicU16,
    /// Whether the server has `/authorize` itself.
    has_default_endpoint: AtomicBool,
    /// The number of the only valid access token.
    token: AtomicUsize,
}

/// Starts both, and a node that has the server. Without an endpoint, the authorization server names its own.
async fn hosted(authorization_endpoint: Option<&str>, options: &[&str]) -> (Node, Arc<Hosted>, JoinSet<()>) {
    let server = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let authority = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let issuer = format!("http://localhost:{}", authority.local_addr().unwrap().port());
    let hosted = Arc::new(Hosted {
        server: format!("http://{}", server.local_addr().unwrap()),
        authorization_endpoint: authorization_endpoint
            .map_or(format!("{issuer}/id/authorize"), str::to_owned),
        issuer,
        ..Hosted::default()
    });
    let mut serving = JoinSet::new();
    for (listener, app) in [
        (server, Router::new().fallback(at_server)),
        (authority, Router::new().fallback(at_authority)),
    ] {
        let app = app.with_state(Arc::clone(&hosted));
        serving.spawn(async move { axum::serve(listener, app).await.unwrap() });
    }
    let node = Node::start().await;
    let url = format!("{}/mcp", hosted.server);
    let add = [
        "server",
        "add",
        "mail",
        "--url",
        url.as_str(),
        "--header",
        "X-Gate: hush",
    ];
    // The server is registered, whether or not the command counts a missing login as a failure.
    node.cli(&[&add[..], options].concat()).await;
    node.api.get(STATE).await.ok();
    (node, hosted, serving)
}

async fn at_server(
    State(hosted): State<Arc<Hosted>>,
    uri: Uri,
    headers: HeaderMap,
    body: String,
) -> Response {
    if !headers.contains_key("user-agent") || !headers.contains_key("x-gate") {
        return StatusCode::FORBIDDEN.into_response();
    }
    if uri.path() == "/authorize" && hosted.has_default_endpoint.load(Ordering::SeqCst) {
        return StatusCode::BAD_REQUEST.into_response();
    }
    if uri.path() != "/mcp" {
        return match hosted.metadata_status.load(Ordering::SeqCst) {
            0 => {
                let resource = format!("{}/mcp", hosted.server);
                Json(json!({ "resource": resource, "authorization_servers": [hosted.issuer] }))
                    .into_response()
            }
            status => StatusCode::from_u16(status).unwrap().into_response(),
        };
    }
    let valid = format!("Bearer token{}", hosted.token.load(Ordering::SeqCst));
    if headers
        .get("authorization")
        .is_none_or(|given| given != valid.as_str())
    {
        return (
            StatusCode::UNAUTHORIZED,
            [("www-authenticate", "Bearer realm=\"mail\"")],
        )
            .into_response();
    }
    let message: Value = serde_json::from_str(&body).unwrap_or_default();
    let result = match message["method"].as_str().unwrap_or_default() {
        "server/discover" => json!({
            "resultType": "complete", "supportedVersions": ["2026-07-28"], "capabilities": { "tools": {} },
        }),
        "tools/list" => json!({
            "resultType": "complete", "tools": [{ "name": "inbox", "inputSchema": { "type": "object" } }],
        }),
        _ => json!({ "resultType": "complete", "content": [] }),
    };
    Json(json!({ "jsonrpc": "2.0", "id": message["id"], "result": result })).into_response()
}

async fn at_authority(
    State(hosted): State<Arc<Hosted>>,
    Query(query): Query<HashMap<String, String>>,
    uri: Uri,
    headers: HeaderMap,
    body: String,
) -> Response {
    let is_browser = uri.path() == "/id/authorize";
    if headers.contains_key("x-gate") || !(is_browser || headers.contains_key("user-agent")) {
        return StatusCode::FORBIDDEN.into_response();
    }
    let has = |name: &str, value: &str| query.get(name).is_some_and(|given| given == value);
    match uri.path() {
        "/.well-known/oauth-authorization-server" => Json(json!({
            "issuer": hosted.issuer, "authorization_endpoint": hosted.authorization_endpoint,
            "token_endpoint": format!("{}/id/token", hosted.issuer),
            "registration_endpoint": format!("{}/id/register", hosted.issuer),
            "response_types_supported": ["code"], "code_challenge_methods_supported": ["S256"],
        }))
        .into_response(),
        "/id/register" => Json(json!({ "client_id": "app", "redirect_uris": [] })).into_response(),
        "/id/authorize" if query["redirect_uri"].starts_with("http://localhost:") => {
            // The person has agreed before, so only a new consent gives a refresh token.
            let is_offline = has("access_type", "offline") && has("prompt", "consent");
            let code = if is_offline { "offline" } else { "online" };
            let back = format!("{}?code={code}&state={}", query["redirect_uri"], query["state"]);
            Redirect::to(&back).into_response()
        }
        "/id/token" => {
            let number = hosted.token.fetch_add(1, Ordering::SeqCst) + 1;
            let mut answer = json!({ "access_token": format!("token{number}"), "token_type": "Bearer", "expires_in": 3600 });
            if body.contains("code=offline") {
                answer["refresh_token"] = json!("again");
            }
            Json(answer).into_response()
        }
        _ => StatusCode::BAD_REQUEST.into_response(),
    }
}

/// Agrees at the stand-in, whatever host the login URL has, and returns to the node.
async fn agree(hosted: &Hosted, login_url: &str, cookie: &str) {
    let _ = http_client(); // installs the provider of TLS
    let browser = reqwest::Client::builder().redirect(reqwest::redirect::Policy::none());
    let browser = browser.no_proxy().build().unwrap();
    let (_, query) = login_url.split_once('?').unwrap();
    let agreed = Answer::of(browser.get(format!("{}/id/authorize?{query}", hosted.issuer))).await;
    let back = agreed.headers["location"].to_str().unwrap();
    let completed = Answer::of(browser.get(back).header("cookie", cookie)).await;
    assert_eq!(completed.status, 200, "{completed:?}");
}

/// Logs in with the command, and returns its output.
async fn log_in(node: &Node, hosted: &Hosted, options: &[&str]) -> String {
    let (sender, printed) = oneshot::channel();
    let mut sender = Some(sender);
    let watch = move |line: &str| {
        if let Some(sender) = sender.take_if(|_| line.contains("code_challenge=")) {
            sender.send(line.trim().to_owned()).unwrap();
        }
    };
    let arguments = [&["server", "login", "mail", "--localhost"][..], options].concat();
    let data = node.data();
    let agreeing = async {
        if let Ok(login_url) = printed.await {
            agree(hosted, &login_url, "theme=dark").await;
        }
    };
    let (ended, ()) = tokio::join!(cli::run_watched(&data, &arguments, watch), agreeing);
    assert!(
        ended.stderr.contains("redirect URI: http://localhost:"),
        "{ended:?}"
    );
    ended.ok()
}

#[tokio::test]
async fn a_login_says_when_it_ends_and_parameters_make_it_renewable() {
    let (node, hosted, _serving) = hosted(None, &[]).await;
    let said = log_in(&node, &hosted, &[]).await;
    assert!(
        said.contains("cannot be renewed") && said.contains("It ends at 2"),
        "{said}"
    );
    let state = node.api.get(STATE).await.ok();
    let ends_at: jiff::Timestamp = state["ends_at"].as_str().unwrap().parse().unwrap();
    assert_eq!(json!(ends_at.as_second() - 3_600), state["received_at_s"]);

    let offline = [
        "--parameter",
        "access_type=offline",
        "--parameter",
        "prompt=consent",
    ];
    assert_eq!(log_in(&node, &hosted, &offline).await.trim(), "mail: logged in");

    for parameters in [
        json!({ "state": "x" }),
        json!({ "a b": "x" }),
        json!({ "a": "x".repeat(1_025) }),
    ] {
        let login = json!({ "origin": node.api.base, "parameters": parameters });
        let refused = node.api.post(START, &login).await;
        assert!(
            refused.status >= 400 && refused.text.contains("`parameters`"),
            "{refused:?}"
        );
    }
}

#[tokio::test]
async fn google_gets_its_parameters_and_the_renewal_passes_the_firewall() {
    let (node, hosted, _serving) = hosted(Some("https://accounts.google.com/o/oauth2/v2/auth"), &[]).await;
    assert_eq!(log_in(&node, &hosted, &[]).await.trim(), "mail: logged in");
    // The server rejects the token from now on. A new connection waits for the renewal.
    hosted.token.fetch_add(1, Ordering::SeqCst);
    node.cli(&["server", "restart", "mail"]).await;
    node.call_tool("mail", "inbox", json!({})).await;
    assert!(hosted.token.load(Ordering::SeqCst) >= 3);
}

#[tokio::test]
async fn a_refused_discovery_is_reported_and_absent_metadata_is_not() {
    let (node, hosted, _serving) = hosted(None, &[]).await;
    let login = json!({ "origin": node.api.base, "client_id": "app" });
    for status in [403, 503] {
        hosted.metadata_status.store(status, Ordering::SeqCst);
        let refused = node.api.post(START, &login).await.problem(422, "T3015");
        let detail = refused["detail"].as_str().unwrap();
        assert!(detail.contains(&format!(" {status} ")), "{detail}");
        assert!(
            detail.contains(&format!("{}/.well-known/", hosted.server)),
            "{detail}"
        );
    }
    hosted.metadata_status.store(404, Ordering::SeqCst);
    let started = node.api.post(START, &login).await.ok();
    let assumed = format!("{}/authorize?", hosted.server);
    assert!(
        started["url"].as_str().unwrap().starts_with(&assumed),
        "{started}"
    );
}

#[tokio::test]
async fn default_endpoints_work_behind_a_gateway_that_refuses_unknown_paths() {
    let (node, hosted, _serving) = hosted(None, &[]).await;
    hosted.metadata_status.store(403, Ordering::SeqCst);
    hosted.has_default_endpoint.store(true, Ordering::SeqCst);
    let login = json!({ "origin": node.api.base, "client_id": "app" });
    let started = node.api.post(START, &login).await.ok();
    let assumed = format!("{}/authorize?", hosted.server);
    assert!(
        started["url"].as_str().unwrap().starts_with(&assumed),
        "{started}"
    );
}

#[tokio::test]
async fn a_personal_login_has_the_administrators_parameters_and_shows_its_end() {
    let (node, hosted, _serving) = hosted(None, &["--accounts", "personal"]).await;
    log_in(
        &node,
        &hosted,
        &["--parameter", "audience=mail", "--parameter", "login_hint=root"],
    )
    .await;
    let origin = node.api.base.replace("127.0.0.1", "localhost");
    let login = json!({ "origin": origin, "parameters": { "team": "a&b" } });
    let started = node.api.post("/api/v1/accounts/mail/login", &login).await;
    let cookie = started.headers["set-cookie"].to_str().unwrap();
    let cookie = cookie.split(';').next().unwrap().to_owned();
    let url = Url::parse(started.ok()["url"].as_str().unwrap()).unwrap();
    let query: HashMap<String, String> = url.query_pairs().into_owned().collect();
    assert_eq!(
        (query["audience"].as_str(), query["team"].as_str()),
        ("mail", "a&b")
    );
    assert!(!query.contains_key("login_hint"), "{url}");

    agree(&hosted, url.as_str(), &cookie).await;
    let listed = node.cli(&["account", "list"]).await.ok();
    assert!(
        listed.contains("connected until 2") && listed.contains("cannot be renewed"),
        "{listed}"
    );
}

#[tokio::test]
async fn a_server_without_metadata_needs_a_login_only_if_it_has_the_default_endpoint() {
    let (node, hosted, _serving) = hosted(None, &[]).await;
    let url = format!("{}/mcp", hosted.server);
    for (name, status_elsewhere, has_oauth) in
        [("oauth", 404, true), ("key", 404, false), ("site", 200, false)]
    {
        hosted.metadata_status.store(status_elsewhere, Ordering::SeqCst);
        hosted.has_default_endpoint.store(has_oauth, Ordering::SeqCst);
        let add = [
            "server",
            "add",
            name,
            "--url",
            url.as_str(),
            "--header",
            "X-Gate: hush",
        ];
        let printed = node.cli(&add).await;
        let text = printed.stdout + &printed.stderr;
        assert_eq!(text.contains("troupe server login"), has_oauth, "{text}");
        assert_eq!(text.contains("add the header"), !has_oauth, "{text}");
    }
}
