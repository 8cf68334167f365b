//! An HTTP server whose faults each test selects.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use axum::Router;
use axum::body::{Body, Bytes};
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use axum::routing::any;
use futures::StreamExt;
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::task::JoinHandle;
use troupe_protocol::mcp::Era;

/// The settings and state of a fake server.
pub struct Fake {
    pub era: Era,
    /// Counts sessions; only the current one is known.
    pub session: AtomicUsize,
    pub seen: Mutex<Vec<String>>,
    pub dropped: Arc<AtomicUsize>,
    /// The id of the request whose stream was ended early.
    pub interrupted: AtomicU64,
    /// Number of requests for a stream while the server was starting.
    pub refused: AtomicUsize,
    /// How a legacy server rejects an unknown session.
    pub rejection: Mutex<(u16, &'static str)>,
    /// The header for an argument of a tool, as in the list.
    pub mirrored_into: Mutex<&'static str>,
    /// Whether `server/discover` gets no answer before `initialize` was refused.
    pub is_starting: AtomicBool,
}

impl Fake {
    pub fn seen(&self, wanted: &str) -> usize {
        self.seen
            .lock()
            .iter()
            .filter(|line| line.contains(wanted))
            .count()
    }
}

/// A server that is running on a port of this machine.
pub struct Running {
    pub fake: Arc<Fake>,
    pub port: u16,
    pub task: JoinHandle<()>,
}

impl Drop for Running {
    fn drop(&mut self) {
        self.task.abort();
    }
}

pub async fn serve(era: Era, port: u16) -> Running {
    let fake = Fake {
        era,
        session: AtomicUsize::new(0),
        seen: Mutex::default(),
        dropped: Arc::default(),
        interrupted: AtomicU64::new(0),
        refused: AtomicUsize::new(0),
        rejection: Mutex::new((404, "")),
        mirrored_into: Mutex::new("Region"),
        is_starting: AtomicBool::new(false),
    };
    let fake = Arc::new(fake);
    let listener = TcpListener::bind(("127.0.0.1", port)).await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let app = Router::new()
        .route("/mcp", any(answer))
        .with_state(Arc::clone(&fake));
    let task = tokio::spawn(async move { axum::serve(listener, app).await.unwrap() });
    Running { fake, port, task }
}

impl Running {
    pub fn url(&self) -> String {
        format!("http://127.0.0.1:{}/mcp", self.port)
    }
}

fn json_answer(status: StatusCode, body: Value) -> Response {
    (status, [("content-type", "application/json")], body.to_string()).into_response()
}

/// A stream that breaks after this event.
fn broken_after(fake: &Fake, id: &Value, event: &'static str) -> Response {
    fake.interrupted.store(id.as_u64().unwrap(), Ordering::SeqCst);
    let event = futures::stream::once(async move { Ok(Bytes::from(event)) });
    let end = futures::stream::once(async {
        tokio::task::yield_now().await; // sends the earlier events
        Err(std::io::Error::other("the server is killed"))
    });
    (
        [("content-type", "text/event-stream")],
        Body::from_stream(event.chain(end)),
    )
        .into_response()
}

/// Counts when the stream it is part of is dropped.
struct CountDrop(Arc<AtomicUsize>);

impl Drop for CountDrop {
    fn drop(&mut self) {
        self.0.fetch_add(1, Ordering::Relaxed);
    }
}

async fn answer(
    State(fake): State<Arc<Fake>>,
    http: axum::http::Method,
    headers: HeaderMap,
    body: Bytes,
) -> Response {
    let header = |name: &str| header_in(&headers, name);
    let message: Value = serde_json::from_slice(&body).unwrap_or_default();
    let id = message["id"].clone();
    let method = message["method"].as_str().unwrap_or("").to_owned();
    fake.seen.lock().push(format!(
        "{http} {method} version={} session={} mcp-method={} mcp-name={} auth={} region={} {}",
        header("mcp-protocol-version"),
        header("mcp-session-id"),
        header("mcp-method"),
        header("mcp-name"),
        header("authorization"),
        header("mcp-param-region"),
        String::from_utf8_lossy(&body),
    ));
    if fake.era == Era::Legacy {
        if let Some(response) = answer_about_session(&fake, &http, &headers, &method, &id) {
            return response;
        }
    } else if method == "server/discover" {
        if fake.is_starting.load(Ordering::SeqCst) {
            return std::future::pending().await;
        }
        let body = json!({"resultType": "complete", "supportedVersions": ["2026-07-28"], "capabilities": {"tools": {}}});
        return json_answer(StatusCode::OK, response_to(&id, body));
    } else if header("mcp-method") != method {
        fake.is_starting.store(false, Ordering::SeqCst);
        let error = json!({"code": -32020, "message": "Header mismatch"});
        return json_answer(
            StatusCode::BAD_REQUEST,
            json!({"jsonrpc": "2.0", "id": id, "error": error}),
        );
    }
    if method == "tools/list" {
        let region = json!({"type": "string", "x-mcp-header": *fake.mirrored_into.lock()});
        let good =
            json!({"name": "regional", "inputSchema": {"type": "object", "properties": {"region": region}}});
        let wrong = json!({"name": "wrong", "inputSchema": {"anyOf": [{"x-mcp-header": "A"}]}});
        let body = json!({"resultType": "complete", "tools": [good, wrong], "ttlMs": 60000});
        return json_answer(StatusCode::OK, response_to(&id, body));
    }
    answer_call(&fake, &headers, &message).await
}

fn header_in(headers: &HeaderMap, name: &str) -> String {
    let value = headers.get(name).and_then(|value| value.to_str().ok());
    value.unwrap_or("-").to_owned()
}

fn response_to(id: &Value, result: Value) -> Value {
    json!({"jsonrpc": "2.0", "id": id, "result": result})
}

/// The handshake, the streams and the end of a legacy session; `None` for other requests within it.
fn answer_about_session(
    fake: &Fake,
    http: &axum::http::Method,
    headers: &HeaderMap,
    method: &str,
    id: &Value,
) -> Option<Response> {
    let header = |name: &str| header_in(headers, name);
    let current = format!("s{}", fake.session.load(Ordering::SeqCst));
    match (http.as_str(), method, header("mcp-session-id")) {
        ("POST", "server/discover", _) => {
            let error = json!({"code": -32000, "message": "Bad Request: Server not initialized"});
            Some(json_answer(
                StatusCode::BAD_REQUEST,
                json!({"jsonrpc": "2.0", "id": null, "error": error}),
            ))
        }
        ("POST", "initialize", _) => {
            let session = fake.session.fetch_add(1, Ordering::SeqCst) + 1;
            let info = json!({"name": "fake", "version": "1"});
            let body = response_to(
                id,
                json!({"protocolVersion": "2025-11-25", "capabilities": {"tools": {}}, "serverInfo": info}),
            );
            let mut response = json_answer(StatusCode::OK, body);
            response
                .headers_mut()
                .insert("mcp-session-id", format!("s{session}").parse().unwrap());
            Some(response)
        }
        (_, _, session) if session != current => {
            let (status, body) = *fake.rejection.lock();
            let status = StatusCode::from_u16(status).unwrap();
            let body = body.replace("$ID", &id.to_string());
            Some((status, [("content-type", "application/json")], body).into_response())
        }
        ("GET", ..)
            if header("last-event-id") == "busy" && fake.refused.fetch_add(1, Ordering::SeqCst) == 0 =>
        {
            Some(StatusCode::SERVICE_UNAVAILABLE.into_response())
        }
        ("GET", ..) if ["e1", "away", "busy"].contains(&header("last-event-id").as_str()) => {
            let id = fake.interrupted.load(Ordering::SeqCst);
            let content = json!({"content": [{"type": "text", "text": "resumed"}]});
            let response = json!({"jsonrpc": "2.0", "id": id, "result": content});
            Some(
                (
                    [("content-type", "text/event-stream")],
                    format!("data: {response}\n\n"),
                )
                    .into_response(),
            )
        }
        ("GET", ..) => Some(StatusCode::METHOD_NOT_ALLOWED.into_response()),
        ("DELETE", ..) => Some(StatusCode::OK.into_response()),
        (_, method, _) if method.starts_with("notifications/") => Some(StatusCode::ACCEPTED.into_response()),
        _ => None,
    }
}

async fn answer_call(fake: &Arc<Fake>, headers: &HeaderMap, message: &Value) -> Response {
    let id = &message["id"];
    match message["params"]["name"].as_str().unwrap_or("") {
        "stream" => {
            let token = message["params"]["_meta"]["progressToken"].clone();
            let progress = json!({"progressToken": token, "progress": 1});
            let progress = json!({"jsonrpc": "2.0", "method": "notifications/progress", "params": progress});
            let content = json!({"content": [{"type": "text", "text": "streamed"}]});
            let events = format!(
                ": hello\n\nevent: ping\ndata: 1\n\ndata: alive\n\nevent: message\ndata: {progress}\n\ndata: {}\n\n",
                response_to(id, content)
            );
            ([("content-type", "text/event-stream")], events).into_response()
        }
        "batch" => {
            let content = json!({"content": [{"type": "text", "text": "streamed"}]});
            let log =
                json!({"jsonrpc": "2.0", "method": "notifications/message", "params": {"data": "hello"}});
            let batch = json!([log, response_to(id, content)]);
            let event = format!("data: {batch}\n\n");
            ([("content-type", "text/event-stream")], event).into_response()
        }
        "interrupted" => {
            fake.interrupted.store(id.as_u64().unwrap(), Ordering::SeqCst);
            (
                [("content-type", "text/event-stream")],
                "id: e1\nretry: 10\ndata: \n\n",
            )
                .into_response()
        }
        "broken away" => broken_after(fake, id, "id: away\nretry: 60000\ndata: \n\n"),
        "broken busy" => broken_after(fake, id, "id: busy\nretry: 200\ndata: \n\n"),
        "broken forgotten" => {
            fake.session.fetch_add(1, Ordering::SeqCst);
            broken_after(fake, id, "id: forgotten\nretry: 60000\ndata: \n\n")
        }
        "hang" => {
            let dropped = CountDrop(Arc::clone(&fake.dropped));
            let never = futures::stream::once(async { Ok::<_, std::io::Error>(Bytes::from(": wait\n\n")) })
                .chain(futures::stream::pending().map(move |_: ()| {
                    let _ = &dropped;
                    Ok(Bytes::new())
                }));
            ([("content-type", "text/event-stream")], Body::from_stream(never)).into_response()
        }
        "page" => (StatusCode::BAD_GATEWAY, "<html>bad gateway</html>").into_response(),
        "late" => {
            tokio::time::sleep(Duration::from_millis(300)).await;
            json_answer(
                StatusCode::OK,
                response_to(id, json!({"content": [{"type": "text", "text": "late"}]})),
            )
        }
        "regional" if !headers.contains_key(format!("mcp-param-{}", fake.mirrored_into.lock())) => {
            let error = json!({"code": -32020, "message": "Header mismatch"});
            json_answer(
                StatusCode::BAD_REQUEST,
                json!({"jsonrpc": "2.0", "id": id, "error": error}),
            )
        }
        "asking" => {
            let question = json!({"jsonrpc": "2.0", "id": "q", "method": "elicitation/create", "params": {}});
            let event = Bytes::from(format!("data: {question}\n\n"));
            let never = futures::stream::once(async { Ok::<_, std::io::Error>(event) })
                .chain(futures::stream::pending());
            ([("content-type", "text/event-stream")], Body::from_stream(never)).into_response()
        }
        "unknown" => {
            let error = json!({"code": -32602, "message": "Unknown tool: unknown"});
            json_answer(
                StatusCode::NOT_FOUND,
                json!({"jsonrpc": "2.0", "id": id, "error": error}),
            )
        }
        _ => json_answer(
            StatusCode::OK,
            response_to(id, json!({"content": [{"type": "text", "text": "hello"}]})),
        ),
    }
}
