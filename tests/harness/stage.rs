//! A shop's language model and its tools, in the test's own process: they outlive nodes, count what is asked of them, and
//! stand still where a test wants to look at a turn, or kill its node.
//!
//! The model calls a tool for the order that the question names, and then says what came of it. It passes the trial of
//! `troupe llm connect`.

use std::collections::{HashMap, HashSet};
use std::convert::Infallible;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use axum::Json;
use axum::body::{Body, Bytes};
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::task::JoinHandle;

use crate::wait::eventually;

/// Generous: a debug build on a machine with other work.
const REACHED_WITHIN: Duration = Duration::from_secs(60);

/// What model and tools share.
#[derive(Default)]
struct Scene {
    held: watch::Sender<HashSet<String>>,
    reached: Mutex<HashMap<String, Instant>>,
    calls: Mutex<HashMap<String, u32>>,
    keys: Mutex<HashSet<String>>,
    system_texts: Mutex<HashSet<String>>,
    usage: Mutex<Value>,
    refusal: Mutex<Option<StatusCode>>,
}

impl Scene {
    /// Says that it has come here, and waits while it is held.
    async fn pass(&self, point: String) {
        self.reached
            .lock()
            .expect("no panic")
            .insert(point.clone(), Instant::now());
        let mut held = self.held.subscribe();
        let _ = held.wait_for(|held| !held.contains(&point)).await;
    }
}

/// The shop; it ends when dropped.
pub struct Stage {
    /// The base URL of the language model.
    pub model_url: String,
    /// The MCP server's address.
    pub tools_url: String,
    scene: Arc<Scene>,
    serving: JoinHandle<()>,
}

impl Stage {
    /// Starts on a free port; stands still at these points: `choose N`, `call N`, `answer N`, `tell N`, for an order's number,
    /// and `load` before the model's trial.
    pub async fn start(held: &[&str]) -> Self {
        let scene = Arc::new(Scene::default());
        scene
            .held
            .send_replace(held.iter().map(|point| (*point).to_owned()).collect());
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let address = listener.local_addr().expect("its address");
        let app = axum::Router::new()
            .route("/v1/chat/completions", post(complete))
            .route(
                "/v1/models",
                get(async || Json(json!({ "data": [{ "id": "scripted", "context_length": 32_000 }] }))),
            )
            .route("/mcp", post(answer))
            .with_state(Arc::clone(&scene));
        let serving = tokio::spawn(async move { axum::serve(listener, app).await.expect("it serves") });
        Self {
            model_url: format!("http://{address}/v1"),
            tools_url: format!("http://{address}/mcp"),
            scene,
            serving,
        }
    }

    /// Waits until a reply has reached this point; returns when that was last.
    pub async fn reached(&self, point: &str) -> Instant {
        eventually(point, REACHED_WITHIN, async || {
            self.scene.reached.lock().expect("no panic").get(point).copied()
        })
        .await
    }

    /// Lets everybody go on.
    pub fn release(&self) {
        self.scene.held.send_replace(HashSet::new());
    }

    /// The model reports this `usage` with each further reply.
    pub fn report(&self, usage: Value) {
        *self.scene.usage.lock().expect("no panic") = usage;
    }

    /// The model refuses all further requests with this status, or none.
    pub fn refuse(&self, status: Option<StatusCode>) {
        *self.scene.refusal.lock().expect("no panic") = status;
    }

    /// The API keys that the model was sent.
    pub fn keys(&self) -> HashSet<String> {
        self.scene.keys.lock().expect("no panic").clone()
    }

    /// The system messages that the model was sent.
    pub fn system_texts(&self) -> HashSet<String> {
        self.scene.system_texts.lock().expect("no panic").clone()
    }

    /// How often a tool was called for an order.
    pub fn calls(&self, tool: &str, order: u64) -> u32 {
        let calls = self.scene.calls.lock().expect("no panic");
        calls.get(&format!("{tool} {order}")).copied().unwrap_or_default()
    }
}

impl Drop for Stage {
    fn drop(&mut self) {
        self.serving.abort();
    }
}

fn order_in(text: &str) -> Option<u64> {
    let digits = text.split(|c: char| !c.is_ascii_digit());
    digits.filter_map(|digits| digits.parse().ok()).next()
}

async fn complete(
    State(scene): State<Arc<Scene>>,
    headers: HeaderMap,
    Json(request): Json<Value>,
) -> Response {
    let key = headers
        .get("authorization")
        .and_then(|key| key.to_str().ok()?.strip_prefix("Bearer "));
    scene
        .keys
        .lock()
        .expect("no panic")
        .extend(key.map(str::to_owned));
    if let Some(status) = *scene.refusal.lock().expect("no panic") {
        return (
            status,
            Json(json!({ "error": { "message": "The credit is used up" } })),
        )
            .into_response();
    }
    if request["tools"][0]["function"]["name"] == "get_weather" {
        scene.pass("load".to_owned()).await;
        let function = json!({ "name": "get_weather", "arguments": json!({ "city": "Paris" }).to_string() });
        let call = json!({ "id": "1", "type": "function", "function": function });
        let message = json!({ "role": "assistant", "tool_calls": [call] });
        return Json(json!({ "choices": [{ "message": message, "finish_reason": "tool_calls" }] }))
            .into_response();
    }
    let messages = request["messages"].as_array().cloned().unwrap_or_default();
    let text = |message: &Value| message["content"].as_str().unwrap_or_default().to_owned();
    let of_system = messages.iter().filter(|message| message["role"] == "system");
    scene
        .system_texts
        .lock()
        .expect("no panic")
        .extend(of_system.map(text));
    let asked = messages
        .iter()
        .rposition(|message| message["role"] == "user")
        .unwrap_or(0);
    let result = messages[asked..]
        .iter()
        .rfind(|message| message["role"] == "tool")
        .map(text);
    let question = text(&messages[asked]);
    let order = result
        .as_deref()
        .and_then(order_in)
        .or(order_in(&question))
        .unwrap_or(0);
    let has_result = result.is_some();
    let pieces = events(scene, order, has_result, question);
    ([("content-type", "text/event-stream")], Body::from_stream(pieces)).into_response()
}

/// The events of one reply.
fn events(
    scene: Arc<Scene>,
    order: u64,
    has_result: bool,
    question: String,
) -> impl futures::Stream<Item = Result<Bytes, Infallible>> {
    let event = |choice: Value| {
        Ok(Bytes::from(format!(
            "data: {}\n\n",
            json!({ "choices": [choice] })
        )))
    };
    let says = move |text: String| event(json!({ "index": 0, "delta": { "content": text } }));
    let ends = move |reason: &str| event(json!({ "index": 0, "delta": {}, "finish_reason": reason }));
    futures::stream::unfold(0, move |step| {
        let scene = Arc::clone(&scene);
        let question = question.clone();
        async move {
            let piece = match (has_result, step) {
                (false, 0) => {
                    scene.pass(format!("choose {order}")).await;
                    let verb = question.split_whitespace().next().unwrap_or_default();
                    let tool = format!("shop__{verb}_order");
                    let function =
                        json!({ "name": tool, "arguments": json!({ "order": order }).to_string() });
                    let call = json!({ "index": 0, "id": "1", "type": "function", "function": function });
                    event(json!({ "index": 0, "delta": { "tool_calls": [call] } }))
                }
                (false, 1) => ends("tool_calls"),
                (true, 0) => {
                    scene.pass(format!("answer {order}")).await;
                    says(format!("Order {order} "))
                }
                (true, 1) => {
                    scene.pass(format!("tell {order}")).await;
                    says("is done.".to_owned())
                }
                (true, 2) => ends("stop"),
                (false, 2) | (true, 3) => {
                    let last = json!({ "choices": [], "usage": *scene.usage.lock().expect("no panic") });
                    Ok(Bytes::from(format!("data: {last}\n\ndata: [DONE]\n\n")))
                }
                _ => return None,
            };
            Some((piece, step + 1))
        }
    })
}

async fn answer(State(scene): State<Arc<Scene>>, Json(message): Json<Value>) -> Response {
    let tool = |name: &str, description: &str, is_read_only: bool| {
        json!({ "name": name, "description": description, "annotations": { "readOnlyHint": is_read_only },
            "inputSchema": { "type": "object", "properties": { "order": { "type": "integer" } }, "required": ["order"] } })
    };
    let result = match message["method"].as_str().unwrap_or_default() {
        "server/discover" => json!({ "resultType": "complete", "supportedVersions": ["2026-07-28"],
            "capabilities": { "tools": {} } }),
        "tools/list" => json!({ "resultType": "complete", "tools": [
            tool("show_order", "Show an order of the shop", true),
            tool("cancel_order", "Cancel an order of the shop", false),
            tool("pay_order", "Pay an order of the shop", false),
        ] }),
        "tools/call" => {
            let params = &message["params"];
            let tool = params["name"].as_str().unwrap_or_default();
            let order = &params["arguments"]["order"];
            *scene
                .calls
                .lock()
                .expect("no panic")
                .entry(format!("{tool} {order}"))
                .or_default() += 1;
            scene.pass(format!("call {order}")).await;
            json!({ "resultType": "complete", "content": [{ "type": "text", "text": format!("{tool} {order}: done") }] })
        }
        _ if message["id"].is_null() => return StatusCode::ACCEPTED.into_response(),
        _ => {
            let error = json!({ "code": -32601, "message": "method not found" });
            return Json(json!({ "jsonrpc": "2.0", "id": message["id"], "error": error })).into_response();
        }
    };
    Json(json!({ "jsonrpc": "2.0", "id": message["id"], "result": result })).into_response()
}
