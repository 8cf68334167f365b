//! Stand-ins for a language model and for an MCP server `lab`, in the test's own process.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::Json;
use axum::extract::{DefaultBodyLimit, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::task::JoinHandle;
use troupe_tests::{Node, NodeOptions};

use super::responses_api;

pub const INSTRUCTIONS: &str = "Samples are weighed in grams.";
pub const SUMMARY: &str = "They spoke about seat 14C.";
/// A PNG file of one pixel.
pub const PIXEL: &str =
    "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==";

pub enum Step {
    Says(&'static str),
    Calls(Vec<(&'static str, Value)>),
    /// Makes the call with which the last result says to read on.
    ReadsOn,
    /// Chooses the reply. The function captures nothing, so it knows only what the request contains.
    Reads(fn(&Value) -> Step),
    Writes(String),
    Refuses(u16, &'static str),
    Hangs,
}

/// A reply with one call.
pub fn calls(name: &'static str, arguments: Value) -> Step {
    Step::Calls(vec![(name, arguments)])
}

#[derive(Default)]
struct Shared {
    steps: Mutex<VecDeque<Step>>,
    requests: Mutex<Vec<Value>>,
    /// Each tool with its argument `n`.
    tool_calls: Mutex<Vec<(String, Value)>>,
    /// What the next calls return.
    results: Mutex<VecDeque<String>>,
    reply_time: Mutex<Duration>,
    context_tokens: u32,
    further_tools: usize,
}

pub struct Script {
    url: String,
    shared: Arc<Shared>,
    serving: JoinHandle<()>,
}

impl Script {
    /// The server has its own tools, and so many others.
    pub async fn start(context_tokens: u32, further_tools: usize) -> Self {
        let shared = Arc::new(Shared {
            context_tokens,
            further_tools,
            ..Shared::default()
        });
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let models = json!({ "data": [{ "id": "scripted", "context_length": context_tokens }] });
        let app = axum::Router::new()
            .route("/v1/chat/completions", post(complete))
            .route("/v1/responses", post(respond))
            .route("/v1/models", get(async move || Json(models)))
            .route("/mcp", post(serve_tools))
            .layer(DefaultBodyLimit::disable())
            .with_state(Arc::clone(&shared));
        let serving = tokio::spawn(async move { axum::serve(listener, app).await.unwrap() });
        Self { url, shared, serving }
    }

    pub async fn node(&self) -> Node {
        self.node_with(NodeOptions::default()).await
    }

    pub async fn node_with(&self, options: NodeOptions) -> Node {
        let node = options.start().await;
        self.connect(&node).await;
        node
    }

    pub async fn connect(&self, node: &Node) {
        self.add_lab(node).await;
        self.connect_model(node).await;
    }

    pub async fn add_lab(&self, node: &Node) {
        node.add_url_server("lab", &format!("{}/mcp", self.url)).await;
    }

    pub async fn connect_model(&self, node: &Node) {
        node.cli(&["llm", "connect", &self.model_url()]).await.ok();
    }

    /// Connects the model by OpenAI's Responses API, so that it counts as hosted.
    pub async fn connect_hosted_model(&self, node: &Node) {
        let url = self.model_url();
        node.cli(&["llm", "connect", &url, "--api", "responses"])
            .await
            .ok();
    }

    pub fn model_url(&self) -> String {
        format!("{}/v1", self.url)
    }

    /// Begins the next scenario: forgets all requests, calls and remaining steps.
    pub fn restart(&self, steps: impl IntoIterator<Item = Step>) {
        self.shared.requests.lock().unwrap().clear();
        self.shared.tool_calls.lock().unwrap().clear();
        *self.shared.steps.lock().unwrap() = steps.into_iter().collect();
    }

    pub fn then(&self, steps: impl IntoIterator<Item = Step>) {
        self.shared.steps.lock().unwrap().extend(steps);
    }

    pub fn take_for_each_reply(&self, time: Duration) {
        *self.shared.reply_time.lock().unwrap() = time;
    }

    pub fn next_results(&self, texts: impl IntoIterator<Item = String>) {
        self.shared.results.lock().unwrap().extend(texts);
    }

    pub fn requests(&self) -> Vec<Value> {
        self.shared.requests.lock().unwrap().clone()
    }

    pub fn last_request(&self) -> Value {
        self.requests().pop().expect("a request")
    }

    /// The tools that were called, in order.
    pub fn tool_calls(&self) -> Vec<String> {
        let calls = self.shared.tool_calls.lock().unwrap();
        calls.iter().map(|(tool, _)| tool.clone()).collect()
    }

    /// The same with their arguments, such as `mail_report 1`.
    pub fn made(&self) -> Vec<String> {
        let calls = self.shared.tool_calls.lock().unwrap();
        calls.iter().map(|(tool, n)| format!("{tool} {n}")).collect()
    }
}

impl Drop for Script {
    fn drop(&mut self) {
        self.serving.abort();
    }
}

/// Continues the conversation of an answer.
pub async fn follow_up(node: &Node, answer: &Value, text: &str) -> Value {
    let body = json!({ "text": text, "conversation_id": answer["conversation_id"] });
    node.api.post("/api/v1/ask", &body).await.ok()
}

/// The texts of the messages with this role.
pub fn texts(request: &Value, role: &str) -> Vec<String> {
    let messages = request["messages"].as_array().unwrap().iter();
    let text = |message: &Value| match &message["content"] {
        Value::Array(parts) => parts.iter().filter_map(|part| part["text"].as_str()).collect(),
        content => content.as_str().unwrap_or_default().to_owned(),
    };
    messages
        .filter(|message| message["role"] == role)
        .map(text)
        .collect()
}

pub fn tool_names(request: &Value) -> Vec<&str> {
    let tools = request["tools"].as_array().unwrap().iter();
    tools
        .map(|tool| tool["function"]["name"].as_str().unwrap())
        .collect()
}

pub fn is_declared(request: &Value, name: &str) -> bool {
    request["tools"].is_array() && tool_names(request).contains(&name)
}

/// Whether the request has the schema of this tool: as a function, or in a message or result.
pub fn has_schema(request: &Value, name: &str) -> bool {
    let mut read = ["user", "tool"].into_iter().flat_map(|role| texts(request, role));
    is_declared(request, name) || read.any(|text| text.contains(&format!("## {name}\n")))
}

/// Each request begins with the bytes of the tools and messages of the one before it.
#[track_caller]
pub fn assert_grow(requests: &[Value]) {
    for (number, pair) in requests.windows(2).enumerate() {
        for list in ["tools", "messages"] {
            let before = pair[0][list].to_string();
            let after = pair[1][list].to_string();
            assert!(
                after.starts_with(before.trim_end_matches(']')),
                "{list} after request {number}:\n{before}\n{after}"
            );
        }
    }
}

async fn complete(State(shared): State<Arc<Shared>>, Json(request): Json<Value>) -> Response {
    let messages = request["messages"].as_array().unwrap();
    let last = messages.last().unwrap();
    let said = last["content"].as_str().unwrap_or_default();
    if request["tools"][0]["function"]["name"] == "get_weather" {
        return if last["role"] == "tool" {
            reply(Step::Says("It is sunny in Paris."), &request)
        } else {
            reply(calls("get_weather", json!({ "city": "Paris" })), &request)
        };
    }
    shared.requests.lock().unwrap().push(request.clone());
    // OpenAI's rule: the results of all calls follow at once.
    let mut open = 0;
    for message in messages {
        if (message["role"] == "tool") != (open > 0) {
            return reply(
                Step::Refuses(400, "each tool call must be followed by its result"),
                &request,
            );
        }
        open = message["tool_calls"].as_array().map_or(open.max(1) - 1, Vec::len);
    }
    if tokens(&request) > shared.context_tokens as usize {
        return reply(
            Step::Refuses(400, "This request exceeds the context length"),
            &request,
        );
    }
    if said.contains("Summarise the conversation so far") {
        return reply(Step::Says(SUMMARY), &request);
    }
    let step = shared.steps.lock().unwrap().pop_front();
    let reply_time = *shared.reply_time.lock().unwrap();
    tokio::time::sleep(reply_time).await;
    match step.unwrap_or(Step::Refuses(400, "the script has ended")) {
        Step::Hangs => std::future::pending().await,
        Step::ReadsOn => {
            let arguments = said
                .rsplit_once("troupe__read_result ")
                .unwrap()
                .1
                .trim_end_matches(".]");
            reply(
                calls("troupe__read_result", serde_json::from_str(arguments).unwrap()),
                &request,
            )
        }
        Step::Reads(choose) => reply(choose(&request), &request),
        step => reply(step, &request),
    }
}

async fn respond(shared: State<Arc<Shared>>, Json(request): Json<Value>) -> Response {
    let completed = complete(shared, Json(responses_api::to_chat_request(&request))).await;
    responses_api::to_event_stream(completed).await
}

fn tokens(request: &Value) -> usize {
    request.to_string().len() / 4
}

fn reply(step: Step, request: &Value) -> Response {
    let message = match step {
        Step::Says(text) => json!({ "role": "assistant", "content": text }),
        Step::Writes(text) => json!({ "role": "assistant", "content": text }),
        Step::Calls(calls) => {
            let place = request["messages"].as_array().unwrap().len();
            let call = |(number, (name, arguments)): (usize, (&str, Value))| {
                let mut function = json!({ "name": name, "arguments": arguments.to_string() });
                // As the system text of a hosted model says.
                if is_declared(request, "call_tool") && !is_declared(request, name) {
                    let wrapped = json!({ "name": name, "arguments": arguments });
                    function = json!({ "name": "call_tool", "arguments": wrapped.to_string() });
                }
                json!({ "id": format!("call_{place}_{number}"), "type": "function", "function": function })
            };
            json!({ "role": "assistant", "tool_calls": calls.into_iter().enumerate().map(call).collect::<Vec<_>>() })
        }
        Step::Refuses(status, text) => {
            return (
                StatusCode::from_u16(status).unwrap(),
                Json(json!({ "error": { "message": text } })),
            )
                .into_response();
        }
        Step::ReadsOn | Step::Reads(_) | Step::Hangs => unreachable!(),
    };
    let usage = json!({ "prompt_tokens": tokens(request), "completion_tokens": 10 });
    Json(json!({ "choices": [{ "message": message, "finish_reason": "stop" }], "usage": usage }))
        .into_response()
}

/// The text of `list_samples`.
pub fn rows(count: u64) -> String {
    let row = |number| json!({ "sample": number, "note": "Größe geprüft. ".repeat(number as usize % 21) });
    Value::Array((0..count).map(row).collect()).to_string()
}

async fn serve_tools(State(shared): State<Arc<Shared>>, Json(message): Json<Value>) -> Response {
    let tool = |name: &str, description: &str, is_read_only: bool| {
        json!({ "name": name, "description": description, "annotations": { "readOnlyHint": is_read_only },
            "inputSchema": { "type": "object", "properties": { "n": { "type": "integer" } }, "required": ["n"] } })
    };
    let mut result = match message["method"].as_str().unwrap_or_default() {
        "server/discover" => {
            json!({ "supportedVersions": ["2026-07-28"], "capabilities": { "tools": {} }, "instructions": INSTRUCTIONS })
        }
        "tools/list" => {
            let mut tools = vec![
                tool("weigh_sample", "Weigh a sample", true),
                tool("list_samples", "List so many samples", true),
                tool("photograph_sample", "Take a photograph of a sample", true),
                tool("discard_sample", "Discard a sample", false),
                tool("mail_report", "Send the report by mail", false),
            ];
            tools.extend(
                (0..shared.further_tools)
                    .map(|number| tool(&format!("gauge_{number}"), "Read a gauge", true)),
            );
            json!({ "tools": tools })
        }
        "tools/call" => {
            let name = message["params"]["name"].as_str().unwrap();
            let n = &message["params"]["arguments"]["n"];
            shared
                .tool_calls
                .lock()
                .unwrap()
                .push((name.to_owned(), n.clone()));
            let scripted = shared.results.lock().unwrap().pop_front();
            let block = match name {
                _ if scripted.is_some() => json!({ "type": "text", "text": scripted }),
                "list_samples" => json!({ "type": "text", "text": rows(n.as_u64().unwrap()) }),
                "photograph_sample" => json!({ "type": "image", "mimeType": "image/png", "data": PIXEL }),
                _ => json!({ "type": "text", "text": format!("{name} {n}: done") }),
            };
            json!({ "content": [block] })
        }
        _ if message["id"].is_null() => return StatusCode::ACCEPTED.into_response(),
        _ => {
            let error = json!({ "code": -32601, "message": "method not found" });
            return Json(json!({ "jsonrpc": "2.0", "id": message["id"], "error": error })).into_response();
        }
    };
    result["resultType"] = json!("complete");
    Json(json!({ "jsonrpc": "2.0", "id": message["id"], "result": result })).into_response()
}
