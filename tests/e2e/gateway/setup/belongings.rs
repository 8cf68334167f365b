//! Personal accounts reach only the origin for which they were given, and no later server or user of the same name.

use std::sync::Arc;

use axum::Router;
use axum::http::{HeaderMap, StatusCode};
use serde_json::json;
use tokio::net::TcpListener;
use tokio::sync::watch;
use troupe_tests::api::Api;
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::issue_tracker::IssueTracker;
use troupe_tests::{Node, eventually};

const CALL: &str = "/api/v1/servers/tracker/tools/list_my_issues/call";

async fn add_tracker(node: &Node, url: &str) {
    let headers = json!({ "Authorization": "Bearer ${secret:mine/token}" });
    let server = json!({ "name": "tracker", "url": url, "headers": headers });
    node.api.post("/api/v1/servers", &server).await.ok();
}

/// Adds the user ada, with an account at the tracker.
async fn add_ada(node: &Node, tracker: &IssueTracker) -> Api {
    node.api
        .post("/api/v1/users", &json!({ "name": "ada" }))
        .await
        .ok();
    let key = json!({ "name": "laptop", "role": "user", "user": "ada" });
    let made = node.api.post("/api/v1/keys", &key).await.ok();
    let ada = node.api.with_key(made["key"].as_str());
    let values = json!({ "values": { "token": tracker.create_token("ada") } });
    ada.put("/api/v1/accounts/tracker", &values).await.ok();
    wait_connected(&ada).await;
    ada
}

async fn wait_connected(ada: &Api) {
    eventually("the account is used", SETTLED_WITHIN, async || {
        let called = ada.post(CALL, &json!({ "arguments": {} })).await;
        called.text.contains("assigned to ada").then_some(())
    })
    .await;
}

async fn assert_no_account_is_listed(node: &Node) {
    let secrets = node.api.get("/api/v1/secrets").await.text;
    assert!(!secrets.contains("mine/of/"), "{secrets}");
}

#[tokio::test]
async fn an_account_stays_with_its_origin() {
    let tracker = IssueTracker::start().await;
    let node = Node::start().await;
    add_tracker(&node, &tracker.url).await;
    let ada = add_ada(&node, &tracker).await;

    let (record, received) = watch::channel(String::new());
    let record = Arc::new(record);
    let recorder = Router::new().fallback(move |headers: HeaderMap| {
        let token = headers.get("authorization").and_then(|value| value.to_str().ok());
        record.send_modify(|tokens| tokens.push_str(token.unwrap_or_default()));
        std::future::ready(StatusCode::UNAUTHORIZED)
    });
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let other = format!("http://{}/mcp", listener.local_addr().unwrap());
    let changes = async {
        let changed = node.cli(&["server", "set", "tracker", "--url", &other]).await;
        assert!(
            changed.stderr.contains("disconnected personal accounts: 1"),
            "{}",
            changed.stderr
        );
        ada.post(CALL, &json!({ "arguments": {} }))
            .await
            .problem(409, "T3018");
        assert_no_account_is_listed(&node).await;

        let back = json!({ "url": tracker.url });
        node.api.patch("/api/v1/servers/tracker", &back).await.ok();
        wait_connected(&ada).await;
    };
    tokio::select! {
        () = changes => {}
        served = axum::serve(listener, recorder).into_future() => served.unwrap(),
    }
    assert_eq!(*received.borrow(), "");
}

#[tokio::test]
async fn a_removal_leaves_no_account_in_use() {
    let tracker = IssueTracker::start().await;
    let node = Node::start().await;
    add_tracker(&node, &tracker.url).await;
    add_ada(&node, &tracker).await;
    node.cli(&["user", "remove", "ada"]).await.ok();
    assert_no_account_is_listed(&node).await;

    let ada = add_ada(&node, &tracker).await;
    node.cli(&["server", "remove", "tracker"]).await.ok();
    assert_no_account_is_listed(&node).await;
    add_tracker(&node, &tracker.url).await;
    ada.post(CALL, &json!({ "arguments": {} }))
        .await
        .problem(409, "T3018");
}
