//! The memory of servers is seen from every node, and a leak ends only its own process.

use std::time::Duration;

use serde_json::{Value, json};
use troupe_tests::mcp::{self, Era};
use troupe_tests::{Cluster, Node, eventually};

const LEAKING: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/servers/leaking.py");
const PATIENCE: Duration = Duration::from_secs(60);
const MB: u64 = 1_000_000;

/// Returns the ID of the process.
async fn call(node: &Node, server: &str, tool: &str, mb: u64) -> Value {
    node.call_tool(server, tool, json!({ "mb": mb })).await["content"][0]["text"].clone()
}

async fn usage_from(node: &Node, server: &str, mb: u64) -> Value {
    eventually("the measurement", PATIENCE, async || {
        let detail = node.api.get(&format!("/api/v1/servers/{server}")).await.ok();
        let bytes = detail["usage"]["memory_bytes"].as_u64()?;
        (bytes >= mb * MB).then(|| detail["usage"].clone())
    })
    .await
}

/// The servers that the status names for their memory.
async fn named(node: &Node) -> Vec<Value> {
    let status = node.api.get("/api/v1/status").await.ok();
    let warnings = status["warnings"].as_array().unwrap().iter();
    let of_memory = warnings.filter(|warning| warning["code"] == "server_memory");
    of_memory.map(|warning| warning["subject"].clone()).collect()
}

#[tokio::test]
async fn a_server_that_leaks_is_named_and_restarted_and_the_others_go_on() {
    let cluster = Cluster::start(2).await;
    let host = &cluster.nodes[0];
    let other = &cluster.nodes[1];
    let command = ["python3", LEAKING, env!("CARGO_TARGET_TMPDIR")].map(str::to_owned);
    let host_name = Cluster::name(0);
    for server in ["leaky", "reader"] {
        let options = ["--on", host_name.as_str(), "--memory", "150MB"];
        host.add_server_with(server, &options, &command).await;
    }
    let client = other.mcp("/mcp/servers/leaky", Era::Legacy).await;
    let first = mcp::text(&mcp::call(&client, "work", json!({})).await.unwrap());
    // Cached files are no leak.
    let reader = call(other, "reader", "read", 200).await;

    call(other, "leaky", "leak", 60).await;
    let usage = usage_from(other, "leaky", 60).await;
    assert!(usage["cpu_ms"].is_u64(), "{usage}");
    assert_eq!(usage["processes"], 1, "{usage}");
    let metric = host.metric(r#"troupe_server_memory_bytes{server="leaky"}"#).await;
    assert!(metric.is_some_and(|bytes| bytes >= 60e6), "{metric:?}");
    let map = other.api.get("/api/v1/cluster/map").await.ok();
    let on_map = &map["nodes"][0]["report"]["usage"]["leaky"]["memory_bytes"];
    assert!(on_map.as_u64() >= Some(60 * MB), "{map:#}");
    let shown = other.cli(&["server", "show", "leaky"]).await.ok();
    assert!(shown.contains("CPU time") && shown.contains("150 MB"), "{shown}");
    assert!(named(other).await.is_empty());

    let event_before = cluster.latest_event().await;
    // The process may end before it answers.
    let _ = mcp::call(&client, "leak", json!({ "mb": 120 })).await;
    cluster.wait_server_event("leaky", &event_before, "memory").await;
    let is_named = async || Some(named(other).await).filter(|servers| !servers.is_empty());
    assert_eq!(
        eventually("the warning", PATIENCE, is_named).await,
        [json!("leaky")]
    );

    let result = mcp::call(&client, "work", json!({})).await.unwrap();
    let result = serde_json::to_string(&result).unwrap();
    assert!(!result.contains(&format!("\"{first}\"")), "{result}");
    assert!(
        result.contains("The earlier process of this server has ended"),
        "{result}"
    );
    assert_eq!(call(other, "reader", "work", 0).await, reader);
}
