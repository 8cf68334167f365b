//! What data folders hold since release 0.2: users, rules, limits, guards, accounts, approvals and the language model.

use std::sync::{Arc, Mutex};

use axum::extract::{Path, State};
use axum::http::HeaderMap;
use axum::routing::{get, post};
use axum::{Json, Router};
use reqwest::Method;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use troupe_tests::api::Answer;
use troupe_tests::{Api, Node, eventually};

use super::{SOON, texts};

pub async fn are_as_expected(node: &Node, expected: &Value) {
    let model_got = serve_stand_ins(expected["stand_in_port"].as_u64().expect("a port")).await;
    let api = |entry: &Value| match entry["as"].as_str() {
        Some(name) => node.api.with_key(expected["other_keys"][name].as_str()),
        None => node.api.clone(),
    };
    let entries = |name: &str| expected[name].as_array().expect("a list");
    for read in entries("reads") {
        let found = api(read).get(text(read, "path")).await.ok();
        assert!(has(&found, &read["expect"]), "{read:#}\nfound: {found:#}");
    }
    for key in entries("refused_keys") {
        assert_eq!(api(key).get("/api/v1/me").await.status, 401, "{key}");
    }
    for session in entries("browser_sessions") {
        let request = node.api.with_key(None).request(Method::GET, "/api/v1/me");
        Answer::of(request.header("cookie", text(session, "cookie")))
            .await
            .ok();
    }
    for call in entries("calls") {
        let (server, tool) = (text(call, "server"), text(call, "tool"));
        // A server with personal accounts starts at the call.
        if server != "mailbox" {
            node.wait_online(server).await;
        }
        let path = format!("/api/v1/servers/{server}/tools/{tool}/call");
        let body = json!({ "arguments": call["arguments"] });
        assert_says(call, &api(call).post(&path, &body).await.text);
    }
    for turn in expected["continued"].as_array().into_iter().flatten() {
        model_got.lock().expect("no panic").clear();
        let body = json!({ "text": turn["text"], "conversation_id": turn["conversation_id"] });
        assert_says(turn, &api(turn).post("/api/v1/ask", &body).await.text);
        let got = model_got.lock().expect("no panic");
        for words in texts(&turn["model_gets"]) {
            assert!(got.contains(&words), "{turn}\nthe model got: {got}");
        }
    }
    for question in entries("questions") {
        if question["without_language_model"] == true {
            disconnect_model(&node.api).await;
        }
        assert_says(
            question,
            &node.ask(text(question, "text")).await["answer"].to_string(),
        );
    }
}

async fn disconnect_model(api: &Api) {
    const PATH: &str = "/api/v1/language-model";
    api.delete(PATH).await.ok();
    let is_gone = async || api.get(PATH).await.ok()["connected"].is_null().then_some(());
    eventually("the model is disconnected", SOON, is_gone).await;
}

fn text<'a>(entry: &'a Value, field: &str) -> &'a str {
    entry[field].as_str().expect(field)
}

fn assert_says(entry: &Value, said: &str) {
    for words in texts(&entry["says"]) {
        assert!(said.contains(&words), "{entry}\nsaid: {said}");
    }
}

/// Whether a value has at least the expected fields and items.
fn has(found: &Value, expected: &Value) -> bool {
    match (found, expected) {
        (_, Value::Object(fields)) => fields.iter().all(|(name, value)| has(&found[name], value)),
        (Value::Array(found), Value::Array(items)) => items
            .iter()
            .all(|item| found.iter().any(|found| has(found, item))),
        _ => found == expected,
    }
}

/// The language model and the OpenAPI service, at the port that the data folder names. Returns the requests to the model.
async fn serve_stand_ins(port: u64) -> Arc<Mutex<String>> {
    let requests = Arc::new(Mutex::new(String::new()));
    let order = async |Path(id): Path<String>| Json(json!({ "id": id }));
    let chat = async |State(requests): State<Arc<Mutex<String>>>, headers: HeaderMap, body: String| {
        requests.lock().expect("no panic").push_str(&body);
        let key = headers["authorization"].to_str().expect("a key");
        let choice = json!({ "index": 0, "delta": { "content": key }, "finish_reason": "stop" });
        let events = format!("data: {}\n\ndata: [DONE]\n\n", json!({ "choices": [choice] }));
        ([("content-type", "text/event-stream")], events)
    };
    let app = Router::new()
        .route("/", get(async || ()))
        .route("/orders/{id}", get(order))
        .route("/v1/chat/completions", post(chat))
        .with_state(Arc::clone(&requests));
    let listener = TcpListener::bind(format!("127.0.0.1:{port}")).await;
    tokio::spawn(axum::serve(listener.expect("the port is free"), app).into_future());
    requests
}
