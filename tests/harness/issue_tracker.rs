//! A stand-in for a service such as GitHub: an MCP server that lists the issues of the person whose token a request carries, and the
//! authorization server that issues the tokens. Its tool is `list_my_issues`.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};

use axum::extract::{Form, Query, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::{get, post};
use axum::{Json, Router};
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::task::JoinHandle;

/// Long and odd, so that a match is no coincidence.
const MARK: &str = "Zr8kQ2vXw7TnB4yL";
const LIFETIME_S: u64 = 3_600;

/// A running service; it ends when dropped.
pub struct IssueTracker {
    /// The address of the MCP server.
    pub url: String,
    service: Arc<Service>,
    serving: JoinHandle<()>,
}

struct Service {
    origin: String,
    /// The person of each authorization code and each token.
    people: Mutex<HashMap<String, String>>,
}

type Fields = HashMap<String, String>;

impl IssueTracker {
    /// Starts on a free port of the loopback address.
    pub async fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let origin = format!("http://{}", listener.local_addr().expect("its address"));
        let url = format!("{origin}/mcp");
        let people = Mutex::default();
        let service = Arc::new(Service { origin, people });
        let app = Router::new()
            .route("/mcp", post(answer))
            .route("/.well-known/oauth-protected-resource/mcp", get(resource))
            .route("/.well-known/oauth-authorization-server", get(metadata))
            .route("/register", post(register))
            .route("/authorize", get(authorize))
            .route("/token", post(token))
            .with_state(Arc::clone(&service));
        let serving = tokio::spawn(async move { axum::serve(listener, app).await.expect("it serves") });
        Self {
            url,
            service,
            serving,
        }
    }

    /// A token that a person creates on the pages of the service.
    pub fn create_token(&self, person: &str) -> String {
        self.service.issue("personal", person)
    }

    /// Withdraws a token.
    pub fn revoke(&self, token: &str) {
        let mut people = self.service.people();
        if let Some(person) = people.get_mut(token) {
            person.clear();
        }
    }

    /// All codes and tokens that were issued.
    pub fn issued(&self) -> Vec<String> {
        self.service.people().keys().cloned().collect()
    }
}

impl Drop for IssueTracker {
    fn drop(&mut self) {
        self.serving.abort();
    }
}

impl Service {
    fn people(&self) -> std::sync::MutexGuard<'_, HashMap<String, String>> {
        self.people.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn issue(&self, kind: &str, person: &str) -> String {
        let mut people = self.people();
        let issued = format!("{kind}-{}-{MARK}", people.len());
        people.insert(issued.clone(), person.to_owned());
        issued
    }

    /// The person who received this code or token.
    fn person(&self, kinds: &[&str], issued: &str) -> Option<String> {
        let is_of_kind = kinds.iter().any(|kind| issued.starts_with(kind));
        let person = self.people().get(issued).cloned();
        person.filter(|person| is_of_kind && !person.is_empty())
    }
}

async fn resource(State(service): State<Arc<Service>>) -> Json<Value> {
    let origin = &service.origin;
    Json(json!({ "resource": format!("{origin}/mcp"), "authorization_servers": [origin] }))
}

async fn metadata(State(service): State<Arc<Service>>) -> Json<Value> {
    let at = |path: &str| format!("{}{path}", service.origin);
    Json(json!({
        "issuer": service.origin, "authorization_endpoint": at("/authorize"), "token_endpoint": at("/token"),
        "registration_endpoint": at("/register"), "response_types_supported": ["code"],
        "code_challenge_methods_supported": ["S256"], "authorization_response_iss_parameter_supported": true,
        "token_endpoint_auth_methods_supported": ["none"],
    }))
}

async fn register(Json(wanted): Json<Value>) -> Response {
    let client = json!({
        "client_id": "registered", "redirect_uris": wanted["redirect_uris"], "client_name": wanted["client_name"],
    });
    (StatusCode::CREATED, Json(client)).into_response()
}

/// The person in the parameter `login` agrees at once.
async fn authorize(State(service): State<Arc<Service>>, Query(query): Query<Fields>) -> Response {
    let [back, state, person] = ["redirect_uri", "state", "login"].map(|name| query.get(name));
    let Some(back) = back else {
        return StatusCode::BAD_REQUEST.into_response();
    };
    let Some(state) = state else {
        return StatusCode::BAD_REQUEST.into_response();
    };
    let Some(person) = person else {
        return StatusCode::BAD_REQUEST.into_response();
    };
    let code = service.issue("code", person);
    let issuer = &service.origin;
    Redirect::to(&format!("{back}?code={code}&state={state}&iss={issuer}")).into_response()
}

async fn token(State(service): State<Arc<Service>>, Form(form): Form<Fields>) -> Response {
    let given = form.get("code").or(form.get("refresh_token"));
    let person = given.and_then(|given| service.person(&["code", "refresh"], given));
    let Some(person) = person else {
        let refused = Json(json!({ "error": "invalid_grant" }));
        return (StatusCode::BAD_REQUEST, refused).into_response();
    };
    Json(json!({
        "access_token": service.issue("access", &person), "refresh_token": service.issue("refresh", &person),
        "token_type": "bearer", "expires_in": LIFETIME_S,
    }))
    .into_response()
}

/// The MCP server, of the modern era.
async fn answer(
    State(service): State<Arc<Service>>,
    headers: HeaderMap,
    Json(message): Json<Value>,
) -> Response {
    let authorization = headers.get("authorization").and_then(|value| value.to_str().ok());
    let token = authorization.and_then(|value| value.strip_prefix("Bearer "));
    if token == Some("blocked") {
        return StatusCode::FORBIDDEN.into_response();
    }
    let person = token.and_then(|token| service.person(&["access", "personal"], token));
    let Some(person) = person else {
        let metadata = format!("{}/.well-known/oauth-protected-resource/mcp", service.origin);
        let challenge = format!("Bearer resource_metadata=\"{metadata}\"");
        return (StatusCode::UNAUTHORIZED, [("www-authenticate", challenge)]).into_response();
    };
    if message["id"].is_null() {
        return StatusCode::ACCEPTED.into_response();
    }
    let result = match message["method"].as_str().unwrap_or_default() {
        "server/discover" => json!({
            "resultType": "complete", "supportedVersions": ["2026-07-28"], "capabilities": { "tools": {} },
        }),
        "tools/list" => json!({ "resultType": "complete", "tools": [{
            "name": "list_my_issues", "description": "Lists my open issues",
            "inputSchema": { "type": "object", "properties": {} }, "annotations": { "readOnlyHint": true },
        }] }),
        "tools/call" => {
            let text = format!("#1 Order paper (assigned to {person})");
            json!({ "resultType": "complete", "content": [{ "type": "text", "text": text }] })
        }
        _ => {
            let error = json!({ "code": -32601, "message": "method not found" });
            return Json(json!({ "jsonrpc": "2.0", "id": message["id"], "error": error })).into_response();
        }
    };
    Json(json!({ "jsonrpc": "2.0", "id": message["id"], "result": result })).into_response()
}
