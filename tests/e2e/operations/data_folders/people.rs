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
use troupe_tests::{Api, Node, eventually, parts};

use super::{SOON, texts};

pub async fn are_as_expected(node: &Node, expected: &Value, model_got: &Mutex<String>) {
    let api = |entry: &Value| api_for(node, expected, entry);
    let entries = |name: &str| expected[name].as_array().expect("a list");
    for read in entries("reads") {
        let found = api(read).get(text(read, "path")).await.ok();
        assert!(has(&found, &read["expect"]), "{read:#}\nfound: {found:#}");
    }
    for key in entries("refused_keys") {
        assert_eq!(api(key).get("/api/v1/me").await.status, 401, "{key}");
    }
    for request in expected["requests"].as_array().into_iter().flatten() {
        check_request(node, expected, request).await;
    }
    for session in entries("browser_sessions") {
        let request = node.api.with_key(None).request(Method::GET, "/api/v1/me");
        Answer::of(request.header("cookie", text(session, "cookie")))
            .await
            .ok();
    }
    for call in entries("calls") {
        check_call(node, expected, call).await;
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

/// The API with the key that the entry names, or else with the administrator's.
fn api_for(node: &Node, expected: &Value, entry: &Value) -> Api {
    match entry["as"].as_str() {
        Some(name) => node.api.with_key(Some(text(&expected["other_keys"], name))),
        None => node.api.clone(),
    }
}

async fn check_request(node: &Node, expected: &Value, entry: &Value) {
    let api = if entry["as"].is_string() {
        api_for(node, expected, entry)
    } else {
        node.api.with_key(None)
    };
    let method: Method = text(entry, "method").parse().expect("a method");
    eventually(&format!("the answer to {entry}"), SOON, async || {
        let mut request = api.request(method.clone(), text(entry, "path"));
        for (name, value) in entry["headers"].as_object().into_iter().flatten() {
            request = request.header(name, value.as_str().expect("a value"));
        }
        if let Some(body) = entry["body"].as_str() {
            request = request.body(body.to_owned());
        }
        let answer = Answer::of(request).await;
        assert_eq!(entry["status"], answer.status, "{entry}\n{answer:?}");
        for words in texts(&entry["never_says"]) {
            assert!(!answer.text.contains(&words), "{entry}\n{answer:?}");
        }
        // Documents are indexed in the background, so a search may have to be repeated. A change must not be.
        if method != Method::GET {
            assert_says(entry, &answer.text);
        }
        says(entry, &answer.text).then_some(())
    })
    .await;
}

pub async fn check_call(node: &Node, expected: &Value, call: &Value) {
    let server = text(call, "server");
    let operation = &expected["servers"][server]["operation"];
    if operation["sandbox"].is_object() && parts::sandbox().is_none() {
        return;
    }
    // A server with personal accounts starts at the call.
    if operation["accounts"] != "personal" {
        node.wait_online(server).await;
    }
    let path = format!("/api/v1/servers/{server}/tools/{}/call", text(call, "tool"));
    let body = json!({ "arguments": call["arguments"] });
    assert_says(call, &api_for(node, expected, call).post(&path, &body).await.text);
}

async fn disconnect_model(api: &Api) {
    const PATH: &str = "/api/v1/language-model";
    api.delete(PATH).await.ok();
    let is_gone = async || api.get(PATH).await.ok()["connected"].is_null().then_some(());
    eventually("the model is disconnected", SOON, is_gone).await;
}

pub fn text<'a>(entry: &'a Value, field: &str) -> &'a str {
    entry[field].as_str().expect(field)
}

fn says(entry: &Value, said: &str) -> bool {
    texts(&entry["says"]).iter().all(|words| said.contains(words))
}

fn assert_says(entry: &Value, said: &str) {
    assert!(says(entry, said), "{entry}\nsaid: {said}");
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
pub async fn serve_stand_ins(port: u64) -> Arc<Mutex<String>> {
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
