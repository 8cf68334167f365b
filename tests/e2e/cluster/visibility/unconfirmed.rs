//! A change names the nodes that are away. A node with a busy tool index is not one of them.

use std::time::Instant;

use reqwest::Method;
use serde_json::{Map, json};
use troupe_tests::cluster::{SETTLED_WITHIN, STALL_TOLERANCE};
use troupe_tests::upstream::HttpUpstream;
use troupe_tests::{Answer, Api, Cluster, eventually};

use super::{CHANGING_SERVER, text};

const IMPORTED_SERVERS: usize = 8;
const TOOLS_PER_SERVER: usize = 250;

/// The nodes that a successful answer names as unconfirmed.
#[track_caller]
fn unconfirmed_nodes(answer: &Answer) -> Option<&str> {
    assert!(answer.status < 300, "{answer:?}");
    let header = answer.headers.get("troupe-unconfirmed-nodes")?;
    Some(header.to_str().unwrap())
}

/// Creates a chat and a document at the same time. Both answers must name the node.
async fn assert_changes_name(api: &Api, absent: usize, content: &str) {
    let upload = api.request(Method::POST, "/api/v1/documents?name=note.txt&replace=true");
    let new_chat = json!({});
    let (chat, document) = tokio::join!(
        api.post("/api/v1/conversations", &new_chat),
        Answer::of(upload.body(content.to_owned()))
    );
    let name = Cluster::name(absent);
    assert_eq!(unconfirmed_nodes(&chat), Some(name.as_str()), "a chat");
    assert_eq!(unconfirmed_nodes(&document), Some(name.as_str()), "a document");
}

/// Makes requests at the leader, just after another node has become silent.
async fn assert_only_changes_name(cluster: &Cluster, leader: usize, absent: usize) {
    let node = &cluster.nodes[leader];
    assert_changes_name(&node.api, absent, "The node is silent.").await;

    cluster.wait_state(absent, "down").await;
    let began = Instant::now();
    assert_changes_name(&node.api, absent, "The node is down.").await;
    // A wait for the node would outlast the stall tolerance.
    let took = began.elapsed();
    assert!(took < STALL_TOLERANCE, "the changes took {took:?}");

    let upstream = HttpUpstream::start().await;
    node.add_url_server("shop", &upstream.url).await;
    let call = json!({ "arguments": { "text": "hello" } });
    for answer in [
        node.api.post("/api/v1/servers/shop/tools/echo/call", &call).await,
        node.api.get("/api/v1/tools/search?q=echo").await,
        node.api.get("/api/v1/documents/search?q=note").await,
        node.api.post("/scim/v2/Users/.search", &json!({})).await,
    ] {
        assert_eq!(unconfirmed_nodes(&answer), None, "{answer:?}");
    }
}

#[tokio::test]
async fn a_killed_node_is_named_and_delays_no_change_once_it_is_down() {
    let mut cluster = Cluster::start(3).await;
    let leader = cluster.leader().await;
    let absent = (leader + 1) % 3;
    cluster.kill(absent).await;
    assert_only_changes_name(&cluster, leader, absent).await;
}

#[tokio::test]
async fn a_paused_node_is_named_and_delays_no_change_once_it_is_down() {
    let mut cluster = Cluster::start(3).await;
    let leader = cluster.leader().await;
    let absent = (leader + 1) % 3;
    cluster.pause(absent);
    assert_only_changes_name(&cluster, leader, absent).await;
}

async fn assert_revocation_is_confirmed(cluster: &Cluster) {
    let api = &cluster.nodes[0].api;
    let key = api
        .post("/api/v1/keys", &json!({ "name": "laptop", "role": "user" }))
        .await
        .ok();
    let revoked = api.delete(&format!("/api/v1/keys/{}", text(&key["id"]))).await;
    assert_eq!(unconfirmed_nodes(&revoked), None);
    for node in &cluster.nodes {
        let holder = node.api.with_key(Some(text(&key["key"])));
        assert_eq!(holder.get("/api/v1/me").await.status, 401);
    }
}

#[tokio::test]
async fn a_revocation_names_no_node_while_an_import_keeps_the_tool_index_busy() {
    let cluster = Cluster::start(3).await;
    let tools = cluster.nodes[0].scratch().join("tools");
    let lines = (0..TOOLS_PER_SERVER).map(|number| format!("shelf_{number}: Lists aisle {number}.\n"));
    std::fs::write(&tools, String::from_iter(lines)).unwrap();
    let hold = tools.with_extension("hold");
    std::fs::write(&hold, "").unwrap();
    let mut servers = Map::new();
    for number in 0..IMPORTED_SERVERS {
        let server = json!({ "command": CHANGING_SERVER, "args": [tools, number.to_string()] });
        servers.insert(format!("depot-{number}"), server);
    }
    let import = json!({ "content": json!({ "mcpServers": servers }).to_string() });
    let report = cluster.nodes[0]
        .api
        .post("/api/v1/servers/import", &import)
        .await
        .ok();
    assert_eq!(report["imported"], IMPORTED_SERVERS, "{report}");

    // First the index lacks the lists of servers that do not answer, then it gets all of them at once.
    assert_revocation_is_confirmed(&cluster).await;
    std::fs::remove_file(&hold).unwrap();
    for node in &cluster.nodes {
        eventually("all imported tools", SETTLED_WITHIN, async || {
            assert_revocation_is_confirmed(&cluster).await;
            let listed = node.api.get("/api/v1/tools?search=aisle&limit=1").await.ok();
            (listed["total"] == IMPORTED_SERVERS * TOOLS_PER_SERVER).then_some(())
        })
        .await;
    }
}
