//! Logins at a real authorization server: discovery, registration, PKCE, refresh with rotating tokens.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use axum::extract::{Form, Query, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::{get, post};
use axum::{Json, Router};
use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use parking_lot::Mutex;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use tokio::net::TcpListener;
use tokio::task::JoinHandle;
use troupe_outbound::http_client;
use troupe_protocol::error::Code;
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::server::Transport;
use troupe_protocol::upstream::{LoginGrant, ServerLogin};
use troupe_runtime::testkit;

use super::bed::*;
use troupe_logins::LoginError;

mod clients;

const REDIRECT_URI: &str = "http://127.0.0.1:7500/api/v1/oauth/callback";

/// An MCP server that requires tokens, and its authorization server.
struct Guarded {
    origin: String,
    /// The lifetime of tokens, in seconds.
    lifetime_s: u64,
    numbers: AtomicUsize,
    /// The token that the server accepts.
    admitted: Mutex<String>,
    refresh: Mutex<String>,
    /// The scopes of that token, if a client got it with client credentials.
    scopes: Mutex<String>,
    /// The challenge and client of each code.
    codes: Mutex<HashMap<String, (String, String)>>,
    refreshed: AtomicUsize,
    registered: AtomicUsize,
    /// The type of application of the last client, and whether clients register at all.
    application_type: Mutex<Option<String>>,
    has_registration: AtomicBool,
    /// Whether it rejects the parameter `resource`.
    rejects_resource: AtomicBool,
    /// Whether its token endpoint answers 503.
    has_outage: AtomicBool,
    /// Whether its token endpoint answers 201 in place of 200.
    answers_created: AtomicBool,
    /// Whether its 401 has no challenge.
    omits_challenge: AtomicBool,
    /// Whether it names another token endpoint, and the number of requests to that.
    has_moved: AtomicBool,
    /// Number of requests for its metadata after that.
    metadata_requests: AtomicUsize,
    requests_elsewhere: AtomicUsize,
    /// Whether its metadata announces PKCE, and client ID metadata documents.
    announces_pkce: AtomicBool,
    reads_documents: AtomicBool,
    /// Whether it publishes metadata at all.
    has_metadata: AtomicBool,
    /// Whether its login page has another origin, and it does not announce `iss`.
    has_page_elsewhere: AtomicBool,
}

impl Guarded {
    fn publish(&self, metadata: Value) -> Result<Json<Value>, StatusCode> {
        let has_metadata = self.has_metadata.load(Ordering::SeqCst);
        has_metadata
            .then_some(Json(metadata))
            .ok_or(StatusCode::NOT_FOUND)
    }

    fn is_right_resource(&self, resource: Option<&String>) -> bool {
        if self.rejects_resource.load(Ordering::SeqCst) {
            resource.is_none()
        } else {
            resource.is_some_and(|resource| *resource == format!("{}/mcp", self.origin))
        }
    }
}

struct Running {
    guarded: Arc<Guarded>,
    url: String,
    task: JoinHandle<()>,
}

impl Drop for Running {
    fn drop(&mut self) {
        self.task.abort();
    }
}

type Fields = BTreeMap<String, String>;

async fn serve(lifetime_s: u64) -> Running {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let origin = format!("http://{}", listener.local_addr().unwrap());
    let guarded = Arc::new(Guarded {
        origin: origin.clone(),
        lifetime_s,
        numbers: AtomicUsize::new(1),
        admitted: Mutex::new("nobody".to_owned()),
        refresh: Mutex::default(),
        scopes: Mutex::default(),
        codes: Mutex::default(),
        refreshed: AtomicUsize::new(0),
        registered: AtomicUsize::new(0),
        application_type: Mutex::default(),
        has_registration: AtomicBool::new(true),
        rejects_resource: AtomicBool::new(false),
        has_outage: AtomicBool::new(false),
        answers_created: AtomicBool::new(false),
        omits_challenge: AtomicBool::new(false),
        has_moved: AtomicBool::new(false),
        metadata_requests: AtomicUsize::new(0),
        requests_elsewhere: AtomicUsize::new(0),
        announces_pkce: AtomicBool::new(true),
        reads_documents: AtomicBool::new(false),
        has_metadata: AtomicBool::new(true),
        has_page_elsewhere: AtomicBool::new(false),
    });
    let app = Router::new()
        .route("/mcp", post(answer))
        .route("/.well-known/oauth-protected-resource/mcp", get(resource))
        .route("/.well-known/oauth-authorization-server", get(metadata))
        .route("/register", post(register))
        .route("/authorize", get(authorize))
        .route("/token", post(token))
        .route("/elsewhere", post(elsewhere))
        .with_state(Arc::clone(&guarded));
    let task = tokio::spawn(async move { axum::serve(listener, app).await.unwrap() });
    let url = format!("{origin}/mcp");
    Running { guarded, url, task }
}

async fn resource(State(guarded): State<Arc<Guarded>>) -> Result<Json<Value>, StatusCode> {
    let origin = &guarded.origin;
    guarded.publish(
        json!({ "resource": format!("{origin}/mcp"), "authorization_servers": [origin], "scopes_supported": ["tools"] }),
    )
}

async fn elsewhere(State(guarded): State<Arc<Guarded>>) -> StatusCode {
    guarded.requests_elsewhere.fetch_add(1, Ordering::SeqCst);
    StatusCode::BAD_REQUEST
}

async fn metadata(State(guarded): State<Arc<Guarded>>) -> Result<Json<Value>, StatusCode> {
    let at = |path: &str| format!("{}{path}", guarded.origin);
    let token_endpoint = if guarded.has_moved.load(Ordering::SeqCst) {
        guarded.metadata_requests.fetch_add(1, Ordering::SeqCst);
        at("/elsewhere")
    } else {
        at("/token")
    };
    let registration = guarded
        .has_registration
        .load(Ordering::SeqCst)
        .then(|| at("/register"));
    let has_page_elsewhere = guarded.has_page_elsewhere.load(Ordering::SeqCst);
    let mut page = at("/authorize");
    if has_page_elsewhere {
        page = page.replace("127.0.0.1", "localhost");
    }
    guarded.publish(json!({
        "issuer": guarded.origin, "authorization_endpoint": page, "token_endpoint": token_endpoint,
        "registration_endpoint": registration, "response_types_supported": ["code"],
        "code_challenge_methods_supported": guarded.announces_pkce.load(Ordering::SeqCst).then_some(["S256"]),
        "client_id_metadata_document_supported": guarded.reads_documents.load(Ordering::SeqCst),
        "authorization_response_iss_parameter_supported": !has_page_elsewhere,
        "token_endpoint_auth_methods_supported": ["client_secret_post", "none"],
    }))
}

async fn register(State(guarded): State<Arc<Guarded>>, Json(wanted): Json<Value>) -> Response {
    guarded.registered.fetch_add(1, Ordering::SeqCst);
    *guarded.application_type.lock() = wanted["application_type"].as_str().map(str::to_owned);
    let client = json!({ "client_id": "registered", "redirect_uris": wanted["redirect_uris"], "client_name": wanted["client_name"] });
    (StatusCode::CREATED, Json(client)).into_response()
}

/// The user accepts the login at once.
async fn authorize(State(guarded): State<Arc<Guarded>>, Query(query): Query<Fields>) -> Response {
    assert_eq!(query["code_challenge_method"], "S256");
    assert!(guarded.is_right_resource(query.get("resource")), "{query:?}");
    assert_eq!(query["scope"], "tools");
    let code = format!("code{}", guarded.numbers.fetch_add(1, Ordering::SeqCst));
    let kept = (query["code_challenge"].clone(), query["client_id"].clone());
    guarded.codes.lock().insert(code.clone(), kept);
    let back = &query["redirect_uri"];
    let state = &query["state"];
    let issuer = &guarded.origin;
    Redirect::to(&format!("{back}?code={code}&state={state}&iss={issuer}")).into_response()
}

async fn token(
    State(guarded): State<Arc<Guarded>>,
    headers: HeaderMap,
    Form(form): Form<Fields>,
) -> Response {
    let refused = || (StatusCode::BAD_REQUEST, Json(json!({ "error": "invalid_grant" }))).into_response();
    if guarded.has_outage.load(Ordering::SeqCst) {
        return StatusCode::SERVICE_UNAVAILABLE.into_response();
    }
    if !guarded.is_right_resource(form.get("resource")) {
        return refused();
    }
    match form["grant_type"].as_str() {
        "authorization_code" => {
            let Some((challenge, client)) = guarded.codes.lock().remove(&form["code"]) else {
                return refused();
            };
            let verifier: [u8; 32] = Sha256::digest(&form["code_verifier"]).into();
            if URL_SAFE_NO_PAD.encode(verifier) != challenge || form.get("client_id") != Some(&client) {
                return refused();
            }
        }
        "refresh_token" => {
            // Entra requires the scopes again.
            if form["refresh_token"] != *guarded.refresh.lock() || !form.contains_key("scope") {
                return refused();
            }
            guarded.refreshed.fetch_add(1, Ordering::SeqCst);
        }
        "client_credentials" => {
            let basic = format!("Basic {}", STANDARD.encode("robot:hush"));
            let by_header = headers
                .get("authorization")
                .is_some_and(|value| value.as_bytes() == basic.as_bytes());
            let by_body = form.get("client_id").map(String::as_str) == Some("robot")
                && form.get("client_secret").map(String::as_str) == Some("hush");
            let scopes = form.get("scope").cloned().unwrap_or_default();
            if !by_header && !by_body || scopes.contains("forbidden") {
                return refused();
            }
            *guarded.scopes.lock() = scopes;
        }
        _ => return refused(),
    }
    let number = guarded.numbers.fetch_add(1, Ordering::SeqCst);
    *guarded.admitted.lock() = format!("token{number}");
    *guarded.refresh.lock() = format!("refresh{number}");
    let status = if guarded.answers_created.load(Ordering::SeqCst) {
        StatusCode::CREATED
    } else {
        StatusCode::OK
    };
    let tokens = json!({
        "access_token": format!("token{number}"), "refresh_token": format!("refresh{number}"),
        "token_type": "bearer", "expires_in": guarded.lifetime_s,
    });
    (status, Json(tokens)).into_response()
}

/// The MCP server, legacy and without sessions.
async fn answer(
    State(guarded): State<Arc<Guarded>>,
    headers: HeaderMap,
    Json(message): Json<Value>,
) -> Response {
    let wanted = format!("Bearer {}", guarded.admitted.lock());
    if headers.get("authorization").map(|value| value.as_bytes()) != Some(wanted.as_bytes()) {
        if guarded.omits_challenge.load(Ordering::SeqCst) {
            return StatusCode::UNAUTHORIZED.into_response();
        }
        let challenge = format!(
            r#"Bearer error="invalid_token", resource_metadata="{}/.well-known/oauth-protected-resource/mcp""#,
            guarded.origin
        );
        return (StatusCode::UNAUTHORIZED, [("www-authenticate", challenge)]).into_response();
    }
    let tool = message["params"]["name"].as_str().unwrap_or_default();
    if matches!(tool, "write" | "forbidden") && !guarded.scopes.lock().contains(tool) {
        let challenge = format!(r#"Bearer error="insufficient_scope", scope="{tool}""#);
        return (StatusCode::FORBIDDEN, [("www-authenticate", challenge)]).into_response();
    }
    let result = match message["method"].as_str().unwrap_or_default() {
        "initialize" => json!({
            "protocolVersion": "2025-11-25", "capabilities": {"tools": {}}, "serverInfo": {"name": "guarded", "version": "1"},
        }),
        "tools/call" => json!({ "content": [{ "type": "text", "text": "in" }] }),
        "server/discover" => {
            let error = json!({ "code": -32601, "message": "no" });
            return Json(json!({ "jsonrpc": "2.0", "id": message["id"], "error": error })).into_response();
        }
        _ if message["id"].is_null() => return StatusCode::ACCEPTED.into_response(),
        _ => json!({}),
    };
    Json(json!({ "jsonrpc": "2.0", "id": message["id"], "result": result })).into_response()
}

fn register_at(bed: &Bed, server: &Running) {
    let transport = Transport::StreamableHttp {
        url: server.url.clone(),
        headers: BTreeMap::new(),
    };
    bed.register("guarded", transport);
}

/// Opens the login page like a browser, and returns the callback of the authorization server.
async fn agree(url: &str) -> Fields {
    let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
    let browser = http_client::builder()
        .redirect(reqwest::redirect::Policy::none())
        .no_proxy()
        .build()
        .unwrap();
    let answer = browser.get(url).send().await.unwrap();
    let back = answer.headers()["location"].to_str().unwrap().to_owned();
    assert!(back.starts_with(REDIRECT_URI), "{back}");
    let back = url::Url::parse(&back).unwrap();
    back.query_pairs().into_owned().collect()
}

async fn log_in(bed: &Bed) {
    log_in_with(bed, ServerLogin::default()).await;
}

async fn log_in_with(bed: &Bed, login: ServerLogin) {
    let started = bed
        .upstreams
        .logins()
        .start(&name("guarded"), login, REDIRECT_URI)
        .await;
    let back = agree(&started.unwrap().url.unwrap()).await;
    let completed = bed
        .upstreams
        .logins()
        .complete(&back["state"], &back["code"], Some(&back["iss"]))
        .await;
    assert_eq!(completed.unwrap(), name("guarded"));
}

#[tokio::test]
async fn calls_are_accepted_after_a_login() {
    let bed = Bed::new().await;
    let server = serve(3_600).await;
    register_at(&bed, &server);
    let error = bed.call("guarded", "x").await.unwrap_err();
    assert_eq!(error.code(), Code::UpstreamNeedsLogin, "{error}");
    assert!(
        error.to_string().contains("troupe server login guarded"),
        "{error}"
    );
    assert_eq!(
        bed.upstreams
            .logins()
            .state(&name("guarded"))
            .await
            .unwrap()
            .received_at_s,
        None
    );

    log_in(&bed).await;
    assert_eq!(text(&bed.call("guarded", "x").await.unwrap()), "in");
    assert_eq!(server.guarded.registered.load(Ordering::SeqCst), 1);
    assert!(
        bed.upstreams
            .logins()
            .state(&name("guarded"))
            .await
            .unwrap()
            .received_at_s
            .is_some()
    );

    // A revoked token is renewed, and later calls are accepted.
    *server.guarded.admitted.lock() = "another".to_owned();
    let error = bed.call("guarded", "x").await.unwrap_err();
    assert_eq!(error.code(), Code::UpstreamNeedsLogin, "{error}");
    let refreshed = || server.guarded.refreshed.load(Ordering::SeqCst) == 1;
    testkit::eventually(testkit::PATIENCE, refreshed).await.unwrap();
    assert_eq!(text(&admitted(&bed).await), "in");
}

/// The answer to the first accepted call: Troupe uses the server's new token after a short delay.
async fn admitted(bed: &Bed) -> RawReply {
    let calling = async {
        loop {
            if let Ok(reply) = bed.call("guarded", "x").await {
                return reply;
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(testkit::PATIENCE, calling).await.unwrap()
}

#[tokio::test]
async fn a_token_is_renewed_before_it_expires() {
    // After three quarters of the lifetime, but at least ten seconds.
    let bed = Bed::new().await;
    let server = serve(8).await;
    register_at(&bed, &server);
    log_in(&bed).await;
    bed.call("guarded", "x").await.unwrap();
    let refreshed = || server.guarded.refreshed.load(Ordering::SeqCst) >= 2;
    testkit::eventually(testkit::PATIENCE, refreshed).await.unwrap();
    assert_eq!(text(&admitted(&bed).await), "in", "the refresh token rotates");
}

#[tokio::test]
async fn a_login_needs_iss_only_where_it_is_announced() {
    for (has_metadata, has_page_elsewhere, needs_iss) in
        [(true, false, true), (true, true, false), (false, false, false)]
    {
        let bed = Bed::new().await;
        let server = serve(3_600).await;
        let guarded = &server.guarded;
        guarded.has_metadata.store(has_metadata, Ordering::SeqCst);
        guarded.omits_challenge.store(!has_metadata, Ordering::SeqCst);
        guarded
            .has_page_elsewhere
            .store(has_page_elsewhere, Ordering::SeqCst);
        register_at(&bed, &server);
        let login = ServerLogin {
            scopes: vec!["tools".to_owned()],
            ..ServerLogin::default()
        };
        let logins = bed.upstreams.logins();
        let started = logins.start(&name("guarded"), login, REDIRECT_URI).await;
        let back = agree(&started.unwrap().url.unwrap()).await;
        let completed = logins.complete(&back["state"], &back["code"], None).await;
        assert_eq!(completed.is_err(), needs_iss, "{completed:?}");
        if needs_iss {
            continue;
        }
        assert_eq!(text(&admitted(&bed).await), "in");
        // Also a login without an issuer is renewed.
        *guarded.admitted.lock() = "another".to_owned();
        assert_eq!(text(&admitted(&bed).await), "in");
        assert_eq!(guarded.refreshed.load(Ordering::SeqCst), 1);
    }
}

#[tokio::test]
async fn tokens_that_come_with_status_201_are_accepted() {
    let bed = Bed::new().await;
    let server = serve(3_600).await;
    server.guarded.answers_created.store(true, Ordering::SeqCst);
    register_at(&bed, &server);
    log_in(&bed).await;
    *server.guarded.admitted.lock() = "another".to_owned();
    assert_eq!(text(&bed.call("guarded", "x").await.unwrap()), "in");
    assert_eq!(server.guarded.refreshed.load(Ordering::SeqCst), 1);
}

#[tokio::test]
async fn a_token_rejected_while_connecting_is_renewed() {
    let bed = Bed::new().await;
    let server = serve(3_600).await;
    register_at(&bed, &server);
    log_in(&bed).await;
    // There is no connection yet, and the token is valid for an hour.
    *server.guarded.admitted.lock() = "another".to_owned();
    assert_eq!(text(&bed.call("guarded", "x").await.unwrap()), "in");
    assert_eq!(server.guarded.refreshed.load(Ordering::SeqCst), 1);
}

#[tokio::test]
async fn credentials_are_not_sent_to_another_authorization_server() {
    let bed = Bed::new().await;
    let server = serve(3_600).await;
    register_at(&bed, &server);
    log_in(&bed).await;
    bed.call("guarded", "x").await.unwrap();
    server.guarded.has_moved.store(true, Ordering::SeqCst);
    *server.guarded.admitted.lock() = "another".to_owned();
    bed.call("guarded", "x").await.unwrap_err();
    let renewing = || server.guarded.metadata_requests.load(Ordering::SeqCst) >= 1;
    testkit::eventually(testkit::PATIENCE, renewing).await.unwrap();
    // A test of the server waits for the renewal in progress, and is then rejected with its token.
    let transport = Transport::StreamableHttp {
        url: server.url.clone(),
        headers: BTreeMap::new(),
    };
    let trial = bed
        .upstreams
        .tester()
        .try_out(
            &name("guarded"),
            &transport,
            troupe_outbound::ConnectOptions::default(),
            None,
        )
        .await;
    assert_eq!(trial.outcome.unwrap_err().code(), Code::UpstreamNeedsLogin);
    assert_eq!(server.guarded.refreshed.load(Ordering::SeqCst), 0);
    assert_eq!(server.guarded.requests_elsewhere.load(Ordering::SeqCst), 0);
}

#[tokio::test]
async fn a_client_logs_in_with_client_credentials() {
    let bed = Bed::new().await;
    let server = serve(3_600).await;
    register_at(&bed, &server);
    let with_secret = |secret: &str| ServerLogin {
        grant: LoginGrant::ClientCredentials,
        client_id: Some("robot".to_owned()),
        client_secret: Some(secret.into()),
        ..ServerLogin::default()
    };
    let wrong = bed
        .upstreams
        .logins()
        .start(&name("guarded"), with_secret("guess"), REDIRECT_URI)
        .await;
    assert!(matches!(wrong, Err(LoginError::Refused { .. })), "{wrong:?}");
    let started = bed
        .upstreams
        .logins()
        .start(&name("guarded"), with_secret("hush"), REDIRECT_URI)
        .await;
    assert_eq!(started.unwrap().url, None);
    assert_eq!(text(&bed.call("guarded", "x").await.unwrap()), "in");
}

#[tokio::test]
async fn client_credentials_obtain_additional_scopes() {
    let bed = Bed::new().await;
    let server = serve(3_600).await;
    register_at(&bed, &server);
    let robot = ServerLogin {
        grant: LoginGrant::ClientCredentials,
        client_id: Some("robot".to_owned()),
        client_secret: Some("hush".into()),
        ..ServerLogin::default()
    };
    let started = bed
        .upstreams
        .logins()
        .start(&name("guarded"), robot, REDIRECT_URI)
        .await;
    assert_eq!(started.unwrap().url, None);
    for tool in ["x", "write", "write"] {
        assert_eq!(text(&bed.call("guarded", tool).await.unwrap()), "in");
    }
    assert_eq!(*server.guarded.scopes.lock(), "write");
    assert_eq!(server.guarded.numbers.load(Ordering::SeqCst), 3, "two tokens");
    // If it does not get the scopes, it gets an error and keeps its token.
    let refused = bed.call("guarded", "forbidden").await.unwrap_err();
    assert_eq!(refused.code(), Code::UpstreamNeedsLogin, "{refused}");
    assert!(refused.to_string().contains("(forbidden)"), "{refused}");
    assert_eq!(text(&bed.call("guarded", "write").await.unwrap()), "in");
}

#[tokio::test]
async fn a_login_is_completed_once_and_only_by_its_own_authorization_server() {
    let bed = Bed::new().await;
    let server = serve(3_600).await;
    register_at(&bed, &server);
    let complete = |state: String, code: String, issuer: String| {
        let upstreams = bed.upstreams.clone();
        async move { upstreams.logins().complete(&state, &code, Some(&issuer)).await }
    };
    let started = bed
        .upstreams
        .logins()
        .start(&name("guarded"), ServerLogin::default(), REDIRECT_URI)
        .await;
    let back = agree(&started.unwrap().url.unwrap()).await;
    let state = back["state"].clone();
    let code = back["code"].clone();
    let issuer = back["iss"].clone();
    let forged = complete(
        state.clone(),
        code.clone(),
        "https://elsewhere.example".to_owned(),
    )
    .await;
    assert!(matches!(forged, Err(LoginError::Refused { .. })), "{forged:?}");
    let unknown = complete("unknown".to_owned(), code.clone(), issuer.clone()).await;
    assert_eq!(unknown, Err(LoginError::NotBegun));
    let completed = complete(state.clone(), code.clone(), issuer.clone()).await;
    assert_eq!(
        completed,
        Ok(name("guarded")),
        "the forged answer did not end the login"
    );
    assert_eq!(complete(state, code, issuer).await, Err(LoginError::NotBegun));
}

#[tokio::test]
async fn an_authorization_server_may_reject_resource() {
    let bed = Bed::new().await;
    let server = serve(3_600).await;
    register_at(&bed, &server);
    server.guarded.rejects_resource.store(true, Ordering::SeqCst);
    let login = ServerLogin {
        omit_resource: true,
        ..ServerLogin::default()
    };
    log_in_with(&bed, login).await;
    assert_eq!(text(&bed.call("guarded", "x").await.unwrap()), "in");
    // Tokens are renewed in the same way.
    *server.guarded.admitted.lock() = "another".to_owned();
    bed.call("guarded", "x").await.unwrap_err();
    assert_eq!(text(&admitted(&bed).await), "in");
}

#[tokio::test]
async fn the_type_of_application_follows_from_the_redirect_uri() {
    let bed = Bed::new().await;
    let server = serve(3_600).await;
    register_at(&bed, &server);
    for (redirect_uri, application_type) in [
        (REDIRECT_URI, "native"),
        ("https://troupe.example/api/v1/oauth/callback", "web"),
    ] {
        let started = bed
            .upstreams
            .logins()
            .start(&name("guarded"), ServerLogin::default(), redirect_uri)
            .await;
        assert!(started.unwrap().url.is_some());
        assert_eq!(
            server.guarded.application_type.lock().as_deref(),
            Some(application_type)
        );
    }
}

#[tokio::test]
async fn without_registration_the_error_names_the_client_id() {
    let bed = Bed::new().await;
    let server = serve(3_600).await;
    register_at(&bed, &server);
    server.guarded.has_registration.store(false, Ordering::SeqCst);
    let refused = bed
        .upstreams
        .logins()
        .start(&name("guarded"), ServerLogin::default(), REDIRECT_URI)
        .await;
    let error = refused.unwrap_err().to_string();
    assert!(
        error.contains("troupe server login guarded --client-id ID"),
        "{error}"
    );
    assert!(error.contains(REDIRECT_URI), "{error}");
}

#[tokio::test]
async fn a_401_without_a_challenge_asks_for_a_login_too() {
    let bed = Bed::new().await;
    let server = serve(3_600).await;
    server.guarded.omits_challenge.store(true, Ordering::SeqCst);
    register_at(&bed, &server);
    let error = bed.call("guarded", "x").await.unwrap_err();
    assert_eq!(error.code(), Code::UpstreamNeedsLogin, "{error}");
    log_in(&bed).await;
    assert_eq!(text(&bed.call("guarded", "x").await.unwrap()), "in");
    // A rejected token is renewed.
    *server.guarded.admitted.lock() = "another".to_owned();
    bed.call("guarded", "x").await.unwrap_err();
    assert_eq!(text(&admitted(&bed).await), "in");
}

#[tokio::test]
async fn nobody_is_told_to_log_in_during_an_outage_of_the_token_endpoint() {
    let bed = Bed::new().await;
    let server = serve(3_600).await;
    register_at(&bed, &server);
    log_in(&bed).await;
    bed.call("guarded", "x").await.unwrap();
    server.guarded.has_outage.store(true, Ordering::SeqCst);
    *server.guarded.admitted.lock() = "another".to_owned();
    for _ in 0..2 {
        let error = bed.call("guarded", "x").await.unwrap_err();
        assert_eq!(error.code(), Code::UpstreamUnreachable, "{error}");
        assert!(
            error.to_string().contains("authorization server is unavailable"),
            "{error}"
        );
    }
}
