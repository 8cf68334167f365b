//! An MCP server that requires tokens, with its authorization server.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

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

/// An MCP server that requires tokens, and its authorization server.
pub(super) struct Guarded {
    pub origin: String,
    /// The lifetime of tokens, in seconds.
    pub lifetime_s: u64,
    pub numbers: AtomicUsize,
    /// The token that the server accepts.
    pub admitted: Mutex<String>,
    pub refresh: Mutex<String>,
    /// The scopes of that token, if a client got it with client credentials.
    pub scopes: Mutex<String>,
    /// The challenge and client of each code.
    pub codes: Mutex<HashMap<String, (String, String)>>,
    pub refreshed: AtomicUsize,
    pub registered: AtomicUsize,
    /// The type of application of the last client, and whether clients register at all.
    pub application_type: Mutex<Option<String>>,
    pub has_registration: AtomicBool,
    /// Whether it rejects the parameter `resource`.
    pub rejects_resource: AtomicBool,
    /// Whether its token endpoint answers 503.
    pub has_outage: AtomicBool,
    /// Whether its token endpoint answers 201 in place of 200.
    pub answers_created: AtomicBool,
    /// Whether its 401 has no challenge.
    pub omits_challenge: AtomicBool,
    /// Whether it names another token endpoint, and the number of requests to that.
    pub has_moved: AtomicBool,
    /// Number of requests for its metadata after that.
    pub metadata_requests: AtomicUsize,
    pub requests_elsewhere: AtomicUsize,
    /// Whether its metadata announces PKCE, and client ID metadata documents.
    pub announces_pkce: AtomicBool,
    pub reads_documents: AtomicBool,
    /// Whether it publishes metadata at all.
    pub has_metadata: AtomicBool,
    /// Whether its login page has another origin, and it does not announce `iss`.
    pub has_page_elsewhere: AtomicBool,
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

pub(super) struct Running {
    pub guarded: Arc<Guarded>,
    pub url: String,
    task: JoinHandle<()>,
}

impl Drop for Running {
    fn drop(&mut self) {
        self.task.abort();
    }
}

pub(super) type Fields = BTreeMap<String, String>;

pub(super) async fn serve(lifetime_s: u64) -> Running {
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
