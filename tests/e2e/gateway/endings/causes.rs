//! The cause of a failure reaches those who may see it, whatever kind of server reports it.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use axum::http::{HeaderMap, StatusCode};
use axum::routing::post;
use axum::{Json, Router};
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use troupe_tests::{Answer, Node, eventually, parts};

use super::cases::rest;
use super::{TIMES, WITHIN, items, with_new_key};

const TOKEN: &str = "token-of-the-shop";

async fn serve(app: Router) -> (String, JoinSet<()>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let mut serving = JoinSet::new();
    serving.spawn(async move { axum::serve(listener, app).await.unwrap() });
    (url, serving)
}

/// An MCP server that returns HTTP 401 with this body while the flag is set.
fn lockable(body: Value) -> (Router, Arc<AtomicBool>) {
    let is_locked = Arc::new(AtomicBool::new(false));
    let flag = Arc::clone(&is_locked);
    let answer = move |Json(request): Json<Value>| async move {
        if is_locked.load(Ordering::Relaxed) {
            return (StatusCode::UNAUTHORIZED, Json(body));
        }
        let result =
            json!({ "resultType": "complete", "supportedVersions": ["2026-07-28"], "capabilities": {} });
        (
            StatusCode::OK,
            Json(json!({ "jsonrpc": "2.0", "id": request["id"], "result": result })),
        )
    };
    (Router::new().route("/", post(answer)), flag)
}

async fn node_with_shop(mut server: Value) -> Node {
    let node = Node::start().await;
    node.api
        .put("/api/v1/secrets/shop-token", &json!({ "value": TOKEN }))
        .await
        .ok();
    server["name"] = "shop".into();
    node.api.post("/api/v1/servers", &server).await.ok();
    node.wait_online("shop").await;
    node
}

async fn assert_asks_for_secret(node: &Node, code: &str) {
    let warning = eventually(code, WITHIN, async || {
        let overview = node.api.get("/api/v1/overview").await.ok();
        items(&overview["warnings"])
            .find(|warning| warning["code"] == code)
            .cloned()
    })
    .await;
    assert!(
        warning["reason"].as_str().unwrap().contains("HTTP 401"),
        "{warning:#}"
    );
    assert_eq!(warning["remedy"]["target"], "shop-token", "{warning:#}");
    assert!(!warning.to_string().contains(TOKEN), "{warning:#}");
}

#[tokio::test]
async fn an_http_error_keeps_its_status_although_its_body_is_a_json_rpc_error() {
    let error = json!({ "code": -32001, "message": format!("{TOKEN} has expired") });
    let (app, is_locked) = lockable(json!({ "jsonrpc": "2.0", "id": null, "error": error }));
    let (url, _serving) = serve(app).await;
    let headers = json!({ "Authorization": "Bearer ${secret:shop-token}" });
    let node = node_with_shop(json!({ "url": url, "headers": headers })).await;
    is_locked.store(true, Ordering::Relaxed);
    let answer = Answer::of(rest(&node.api, "shop", "order", json!({}))).await;
    assert!(answer.text.contains("[secret] has expired"), "{answer:?}");
    assert_eq!(
        node.api.get("/api/v1/call-records").await.ok()["items"][0]["http_status"],
        401
    );
    node.api.post("/api/v1/servers/shop/probe", &json!({})).await.ok();
    assert_asks_for_secret(&node, "health_checks_rejected").await;
}

#[tokio::test]
async fn an_openapi_service_that_rejects_its_key_is_accused_and_reveals_nothing() {
    let reject = async |headers: HeaderMap| {
        (
            StatusCode::UNAUTHORIZED,
            format!("bad key {:?}", headers.get("x-key")),
        )
    };
    let (url, _serving) = serve(Router::new().fallback(reject)).await;
    let document = json!({
        "openapi": "3.0.3", "info": { "title": "Shop", "version": "1" }, "security": [{ "key": [] }],
        "components": { "securitySchemes": { "key": { "type": "apiKey", "in": "header", "name": "x-key" } } },
        "paths": { "/orders": { "get": { "operationId": "orders", "responses": { "200": { "description": "all" } } } } },
    });
    let openapi = json!({ "document": document.to_string(), "base_url": url, "security": { "key": "${secret:shop-token}" } });
    let node = node_with_shop(json!({ "openapi": openapi })).await;
    for _ in 0..TIMES {
        let answer = Answer::of(rest(&node.api, "shop", "orders", json!({}))).await;
        assert!(
            answer.text.contains("[secret]") && !answer.text.contains(TOKEN),
            "{answer:?}"
        );
    }
    assert_asks_for_secret(&node, "calls_failing").await;
}

#[tokio::test]
async fn a_server_that_begins_to_require_personal_accounts_stays_online() {
    let (app, is_locked) = lockable(json!("log in"));
    let (url, _serving) = serve(app).await;
    let headers = json!({ "Authorization": "Bearer ${secret:mine/token}" });
    let node = node_with_shop(json!({ "url": url, "headers": headers })).await;
    is_locked.store(true, Ordering::Relaxed);
    node.api.post("/api/v1/servers/shop/probe", &json!({})).await.ok();
    node.wait_online("shop").await;
}

#[tokio::test]
async fn users_do_not_read_what_a_shared_process_printed_before_its_crash() {
    let Some(command) = parts::python_server("troubled.py") else {
        return;
    };
    let node =
        node_with_shop(json!({ "command": command[0], "args": command[1..], "sharing": "shared" })).await;
    let user = with_new_key(&node, "bot").await;
    let answer = Answer::of(rest(&user, "shop", "log_in", json!({ "last_words": "Zanzibar" }))).await;
    assert!(
        answer.text.contains("status 3") && !answer.text.contains("Zanzibar"),
        "{answer:?}"
    );
    eventually("the output for administrators", WITHIN, async || {
        node.api
            .get("/api/v1/servers/shop")
            .await
            .text
            .contains("Zanzibar")
            .then_some(())
    })
    .await;
    assert!(
        !user
            .get("/api/v1/servers/shop")
            .await
            .ok()
            .to_string()
            .contains("Zanzibar")
    );
}
