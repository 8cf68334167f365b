//! A stand-in for a server of HashiCorp Vault or OpenBao: AppRole and Kubernetes logins, leases, and both versions of the KV engine.
//!
//! Paths, status codes and texts are those of OpenBao 2.7. An end-to-end test runs against a real server
//! (`tests/e2e/operations/secret_sources.rs`); this one can also fail on demand.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Json, Router};
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::task::JoinHandle;
use url::Url;

pub const SECRET_ID: &str = "planted-secret-id";
pub const SERVICE_ACCOUNT: &str = "planted-service-account";

/// What the server has, and what it was asked.
#[derive(Default)]
pub struct Served {
    /// Fields by path, below the mounts `secret` (version 2) and `old` (version 1).
    pub secrets: Mutex<BTreeMap<String, Value>>,
    /// The token of the last login; empty when it has ended.
    pub token: Mutex<String>,
    /// The lease of further logins and renewals, in seconds.
    pub lease_s: AtomicUsize,
    pub is_sealed: AtomicBool,
    /// Status codes with which the next reads are refused.
    pub refusals: Mutex<VecDeque<u16>>,
    /// Credentials of all logins.
    pub logins: Mutex<Vec<Value>>,
    pub renewals: AtomicUsize,
    pub reads: AtomicUsize,
    /// The namespace of the last request.
    pub namespace: Mutex<String>,
}

impl Served {
    pub fn put(&self, path: &str, fields: Value) {
        self.secrets.lock().insert(path.to_owned(), fields);
    }

    /// The answer to requests that the server refuses, whatever they ask.
    fn refusal(&self, headers: &HeaderMap) -> Option<Response> {
        let header = |name: &str| {
            let value = headers.get(name).and_then(|value| value.to_str().ok());
            value.unwrap_or_default().to_owned()
        };
        *self.namespace.lock() = header("x-vault-namespace");
        if self.is_sealed.load(Ordering::SeqCst) {
            return Some(failed(503, "Vault is sealed"));
        }
        let token = self.token.lock();
        let is_valid = !token.is_empty() && header("x-vault-token") == *token;
        (!is_valid).then(|| failed(403, "permission denied"))
    }

    fn auth(&self) -> Response {
        let lease_s = self.lease_s.load(Ordering::SeqCst);
        let token = self.token.lock().clone();
        let auth = json!({ "client_token": token, "lease_duration": lease_s, "renewable": true });
        Json(json!({ "auth": auth })).into_response()
    }
}

/// A running stand-in.
pub struct VaultStandIn {
    pub served: Arc<Served>,
    pub url: Url,
    task: JoinHandle<()>,
}

impl Drop for VaultStandIn {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl VaultStandIn {
    pub async fn start() -> Self {
        let served = Arc::new(Served::default());
        served.lease_s.store(3_600, Ordering::SeqCst);
        let app = Router::new()
            .route("/v1/auth/{mount}/login", post(log_in))
            .route("/v1/auth/token/renew-self", post(renew))
            .route("/v1/auth/token/lookup-self", get(look_up))
            .route("/v1/secret/data/{*path}", get(read))
            .route("/v1/old/{*path}", get(read_version_1))
            .route("/v1/sys/internal/ui/mounts/{mount}", get(describe_mount))
            .with_state(Arc::clone(&served));
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let task = tokio::spawn(async move { axum::serve(listener, app).await.unwrap() });
        Self {
            served,
            url: url.parse().unwrap(),
            task,
        }
    }
}

fn failed(status: u16, error: &str) -> Response {
    let status = StatusCode::from_u16(status).unwrap();
    (status, Json(json!({ "errors": [error] }))).into_response()
}

async fn log_in(
    State(served): State<Arc<Served>>,
    Path(mount): Path<String>,
    Json(credentials): Json<Value>,
) -> Response {
    if served.is_sealed.load(Ordering::SeqCst) {
        return failed(503, "Vault is sealed");
    }
    let is_known = match mount.as_str() {
        "approle" => credentials == json!({ "role_id": "troupe", "secret_id": SECRET_ID }),
        "kubernetes" => credentials == json!({ "role": "troupe", "jwt": SERVICE_ACCOUNT }),
        _ => false,
    };
    if !is_known {
        return failed(400, "invalid role or secret ID");
    }
    let number = {
        let mut logins = served.logins.lock();
        logins.push(credentials);
        logins.len()
    };
    *served.token.lock() = format!("planted-token-{number}");
    served.auth()
}

async fn renew(State(served): State<Arc<Served>>, headers: HeaderMap) -> Response {
    if let Some(refusal) = served.refusal(&headers) {
        return refusal;
    }
    served.renewals.fetch_add(1, Ordering::SeqCst);
    served.auth()
}

async fn look_up(State(served): State<Arc<Served>>, headers: HeaderMap) -> Response {
    let found = || Json(json!({ "data": { "ttl": 3_600, "renewable": true } })).into_response();
    served.refusal(&headers).unwrap_or_else(found)
}

async fn read(State(served): State<Arc<Served>>, Path(path): Path<String>, headers: HeaderMap) -> Response {
    served.reads.fetch_add(1, Ordering::SeqCst);
    if let Some(status) = served.refusals.lock().pop_front() {
        return failed(status, "not now");
    }
    if let Some(refusal) = served.refusal(&headers) {
        return refusal;
    }
    if path.starts_with("denied/") {
        return failed(403, "1 error occurred:\n\t* permission denied\n\n");
    }
    match served.secrets.lock().get(&path) {
        Some(fields) => {
            Json(json!({ "data": { "data": fields, "metadata": { "version": 1 } } })).into_response()
        }
        None => (StatusCode::NOT_FOUND, Json(json!({ "errors": [] }))).into_response(),
    }
}

async fn read_version_1(
    State(served): State<Arc<Served>>,
    Path(path): Path<String>,
    headers: HeaderMap,
) -> Response {
    if let Some(refusal) = served.refusal(&headers) {
        return refusal;
    }
    match served.secrets.lock().get(&path) {
        Some(fields) => Json(json!({ "data": fields })).into_response(),
        None => (StatusCode::NOT_FOUND, Json(json!({ "errors": [] }))).into_response(),
    }
}

async fn describe_mount(
    State(served): State<Arc<Served>>,
    Path(mount): Path<String>,
    headers: HeaderMap,
) -> Response {
    let version = if mount == "old" { "1" } else { "2" };
    let described = || Json(json!({ "data": { "type": "kv", "options": { "version": version } } }));
    served
        .refusal(&headers)
        .unwrap_or_else(|| described().into_response())
}
