//! A person joins, works at three nodes and leaves.

use std::time::Duration;

use futures::{StreamExt, future::join_all};
use reqwest::Method;
use serde_json::json;
use tokio::time::timeout;
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use troupe_tests::upstream::HttpUpstream;
use troupe_tests::wire::Session;
use troupe_tests::{Answer, Cluster, Events, Node};

use super::{Provider, add_key};

const ENDS_WITHIN: Duration = Duration::from_secs(10);

async fn call(node: &Node, key: &str) -> u16 {
    let call = json!({ "arguments": { "text": "hello" } });
    let api = node.api.with_key(Some(key));
    api.post("/api/v1/servers/shop/tools/echo/call", &call)
        .await
        .status
}

async fn sign_in(node: &Node, key: &str) -> Answer {
    node.api
        .with_key(None)
        .post("/api/v1/login", &json!({ "key": key }))
        .await
}

/// Adds the person to the group while other requests at all nodes add others.
async fn join_at_once(providers: &[Provider], group: &str, person: String) {
    let mut ids = vec![person];
    for number in 0..5 {
        let colleague = json!({ "userName": format!("colleague{number}") });
        ids.push(providers[0].create("/Users", colleague).await.0);
    }
    let additions = ids.iter().zip(providers.iter().cycle()).map(|(id, provider)| {
        provider.patch(
            group,
            json!([{ "op": "add", "path": "members", "value": [{ "value": id }] }]),
        )
    });
    for answer in join_all(additions).await {
        answer.ok();
    }
    ids.sort();
    assert_eq!(providers[1].members(group).await, ids);
}

#[tokio::test]
async fn a_deactivation_ends_keys_sessions_and_streams_at_all_nodes() {
    let mut cluster = Cluster::start(3).await;
    let upstream = HttpUpstream::start().await;
    let nodes = &cluster.nodes;
    nodes[0].cli(&["access", "default", "closed", "--yes"]).await.ok();
    nodes[0]
        .api
        .post("/api/v1/servers", &json!({ "name": "shop", "url": upstream.url }))
        .await
        .ok();
    let scim_key = add_key(&nodes[0]).await;
    let mut providers = Vec::new();
    for node in nodes {
        node.wait_online("shop").await;
        providers.push(Provider(node.api.with_key(Some(&scim_key))));
    }
    let (id, ada) = providers[0]
        .create("/Users", json!({ "userName": "ada", "active": true }))
        .await;
    let (_, sales) = providers[0]
        .create("/Groups", json!({ "displayName": "sales" }))
        .await;
    nodes[0]
        .cli(&["access", "allow", "group:sales", "shop"])
        .await
        .ok();
    let key = nodes[0]
        .cli(&["key", "add", "laptop", "--user", "ada"])
        .await
        .ok();
    let key = key.trim();
    assert_ne!(call(&nodes[0], key).await, 200, "before she is in the group");
    join_at_once(&providers, &sales, id).await;
    for node in nodes {
        assert_eq!(call(node, key).await, 200, "the rule applies");
    }

    let signed_in = sign_in(&nodes[1], key).await;
    let cookie = signed_in.headers["set-cookie"].to_str().unwrap();
    let cookie = cookie.split(';').next().unwrap();
    let browse = async || {
        let me = nodes[1].api.with_key(None).request(Method::GET, "/api/v1/me");
        Answer::of(me.header("cookie", cookie)).await.status
    };
    assert_eq!(browse().await, 200);
    let api = nodes[1].api.with_key(Some(key));
    let session = Session::open(&api, "/mcp").await.unwrap();
    let mut stream = Events::of(session.listen(&api, None).send().await.unwrap());
    let url = nodes[2].url("/api/v1/live").replacen("http", "ws", 1);
    let mut request = url.into_client_request().unwrap();
    request
        .headers_mut()
        .insert("authorization", format!("Bearer {key}").parse().unwrap());
    let (mut socket, _) = tokio_tungstenite::connect_async(request).await.unwrap();

    let deactivation = json!([{ "op": "Replace", "path": "active", "value": "False" }]);
    providers[0].patch(&ada, deactivation).await.ok();
    let ended = async {
        stream.rest().await;
        while let Some(Ok(message)) = socket.next().await {
            if message.is_close() {
                break;
            }
        }
    };
    timeout(ENDS_WITHIN, ended).await.expect("both streams end");
    assert_eq!(browse().await, 401);
    for node in nodes {
        assert_eq!(call(node, key).await, 401);
    }
    nodes[0].wait_audited("action=user.deactivate", "provider").await;

    // As with `troupe user deactivate`, a silent node does not fail the request, and the response names it.
    let (_, bob) = providers[0].create("/Users", json!({ "userName": "bob" })).await;
    cluster.pause(2);
    cluster.wait_state(2, "down").await;
    let deleted = providers[0].send(Method::DELETE, &bob, "").await;
    assert_eq!(deleted.status, 204, "{deleted:?}");
    assert_eq!(deleted.headers["troupe-unconfirmed-nodes"], "node-2");
}

#[tokio::test]
async fn a_key_for_scim_can_do_nothing_else() {
    let node = Node::start().await;
    let key = add_key(&node).await;
    let api = node.api.with_key(Some(&key));
    for path in [
        "/api/v1/me",
        "/api/v1/users",
        "/api/v1/tools",
        "/v1/models",
        "/v0.1/servers",
        "/metrics",
    ] {
        assert_eq!(api.get(path).await.status, 403, "{path}");
    }
    for path in ["/mcp", "/mcp/servers/troupe", "/api/v1/keys"] {
        assert_eq!(
            api.post(path, &json!({ "name": "other" })).await.status,
            403,
            "{path}"
        );
    }
    if let Some(cookie) = sign_in(&node, &key).await.headers.get("set-cookie") {
        let cookie = cookie.to_str().unwrap().split(';').next().unwrap();
        let me = node.api.with_key(None).request(Method::GET, "/api/v1/me");
        assert_eq!(Answer::of(me.header("cookie", cookie)).await.status, 403);
    }
    let with_role = json!({ "userName": "ada", "roles": [{ "value": "admin" }] });
    Provider(api).create("/Users", with_role).await;
    assert_eq!(node.api.get("/api/v1/users/ada").await.ok()["role"], "user");
}
