//! People and administrators limit what a client reaches.

use serde_json::{Value, json};
use troupe_tests::{Answer, Api, NodeOptions, wire};

use super::{Browser, CONSENT, Client, REDIRECT_URI, approval, may_call, parameter, shop, text};

async fn call(api: &Api, address: &str, tool: &str, arguments: Value) -> Value {
    Answer::of(wire::modern_call(api, address, tool, &arguments))
        .await
        .json()
}

#[tokio::test]
async fn a_consent_names_the_reachable_servers_and_can_choose_among_them() {
    let (node, upstream) = shop(NodeOptions::default()).await;
    for name in ["depot", "payroll"] {
        node.api
            .post("/api/v1/servers", &json!({ "name": name, "url": upstream.url }))
            .await
            .ok();
        node.wait_online(name).await;
    }
    node.cli(&["access", "deny", "client:*.example.org", "payroll"])
        .await
        .ok();
    let ada = Browser::of_new_user(&node, "ada", "user").await;
    let client = Client::register(&node, REDIRECT_URI).await;
    let query = client.query(&[("resource", &node.url("/mcp"))]);
    for (query, servers) in [
        (&query, json!(["depot", "shop", "troupe"])),
        (&client.query(&[]), json!(["shop"])),
    ] {
        assert_eq!(
            ada.post("/api/v1/consent/check", &approval(query)).await.ok()["servers"],
            servers
        );
    }

    ada.post(
        CONSENT,
        &json!({ "query": query, "is_approved": true, "servers": [] }),
    )
    .await
    .problem(422, "T1002");
    node.cli(&["access", "deny", "user:ada", "troupe"]).await.ok();
    let without_documents = ada.post("/api/v1/consent/check", &approval(&query)).await.ok();
    assert_eq!(without_documents["servers"], json!(["depot", "shop"]));

    let choice =
        json!({ "query": query, "is_approved": true, "read_only": true, "servers": ["shop", "payroll"] });
    let answer = ada.post(CONSENT, &choice).await.ok();
    let code = parameter(&text(&answer["redirect_url"]).parse().unwrap(), "code").unwrap();
    let api = client.bearer(&client.exchange(&code, &[]).await.ok());
    for (tool, calls) in [
        ("shop__read", 1),
        ("shop__wait", 0),
        ("depot__read", 0),
        ("payroll__read", 0),
    ] {
        let before = upstream.calls();
        let answer = call(&api, "/mcp", tool, json!({ "ms": 0 })).await;
        assert_eq!(upstream.calls() - before, calls, "{tool}: {answer}");
    }
}

#[tokio::test]
async fn a_client_gains_nothing_by_a_site_that_it_only_claims() {
    let (node, _upstream) = shop(NodeOptions::default()).await;
    let ada = Browser::of_new_user(&node, "ada", "user").await;
    let client = Client::register(&node, REDIRECT_URI).await;
    let api = client.bearer(&client.connect(&ada).await);
    assert!(may_call(&api).await);
    node.cli(&["access", "allow", "client:app.example.org", "shop"])
        .await
        .ok();
    assert!(!may_call(&api).await);
}

#[tokio::test]
async fn users_can_have_approved_clients_without_keys_of_their_own() {
    let options = NodeOptions::default()
        .environment("TROUPE_EDGE_USER_KEYS", "false")
        .environment("TROUPE_EDGE_USER_CLIENTS", "on")
        .environment("TROUPE_OAUTH_CLIENTS_ALLOWED", "app.example.org");
    let (node, _upstream) = shop(options).await;
    let ada = Browser::of_new_user(&node, "ada", "user").await;
    let client = Client::register(&node, REDIRECT_URI).await;
    client.assert_works(&client.connect(&ada).await).await;
    let refused = ada
        .post("/api/v1/keys", &json!({ "name": "own", "role": "user" }))
        .await;
    assert_eq!(refused.status, 403, "{refused:?}");
}

#[tokio::test]
async fn a_token_for_one_server_reads_no_long_call_of_another() {
    let (node, upstream) = shop(NodeOptions::default()).await;
    node.api
        .post(
            "/api/v1/servers",
            &json!({ "name": "depot", "url": upstream.url }),
        )
        .await
        .ok();
    node.cli(&["server", "set", "depot", "--answer-within", "1s"])
        .await
        .ok();
    node.wait_online("depot").await;
    let ada = Browser::of_new_user(&node, "ada", "user").await;
    let key = node.cli(&["key", "add", "laptop", "--user", "ada"]).await.ok();
    let laptop = node.api.with_key(Some(key.trim()));
    let early = call(&laptop, "/mcp", "depot__wait", json!({ "ms": 30_000 })).await;
    let calls = laptop.get("/api/v1/me/calls").await.ok();
    let id = calls["items"][0]["long_call"]
        .as_str()
        .unwrap_or_else(|| panic!("{early}"));

    let client = Client::register(&node, REDIRECT_URI).await;
    let connected = client.bearer(&client.connect(&ada).await);
    let request = json!({ "jsonrpc": "2.0", "id": 1, "method": "tasks/get", "params": { "taskId": id } });
    for (api, address, is_shown) in [(&laptop, "/mcp", true), (&connected, super::SHOP, false)] {
        let session = wire::Session::open(api, address).await.unwrap().json_only();
        let answer = Answer::of(session.post(api, &request)).await;
        assert_eq!(answer.json()["result"]["taskId"] == id, is_shown, "{answer:?}");
    }
}
