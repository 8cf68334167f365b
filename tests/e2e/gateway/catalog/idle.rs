//! Servers that stop while they are idle.

use std::time::Duration;

use troupe_tests::mcp::Era;
use troupe_tests::{Node, NodeOptions, eventually, process};

use super::{PATIENCE, assert_has, call, reaching, run};

pub(super) fn runs(node: &Node) -> bool {
    let is_server = |id: u32| process::command_line(id).contains("reaching.py");
    process::descendants(node.pid()).into_iter().any(is_server)
}

async fn wait_stopped(node: &Node) {
    eventually("the end of the process", PATIENCE, async || {
        (!runs(node)).then_some(())
    })
    .await;
}

#[tokio::test]
async fn a_stopped_server_keeps_its_tools_and_only_a_call_starts_it() {
    let mut node = NodeOptions::default()
        .environment("TROUPE_HEALTH_PROBE_INTERVAL_MS", "200")
        .start()
        .await;
    node.add_server_with("own", &["--idle-stop", "1s"], &reaching())
        .await;
    let first = call(&node, "own", "own", "process").await.unwrap();
    wait_stopped(&node).await;

    for is_restarted in [false, true] {
        if is_restarted {
            node.kill().await;
            node.start_again().await;
        }
        node.wait_online("own").await;
        node.wait_tools("own").await;
        let client = node.mcp("/mcp/servers/own", Era::Legacy).await;
        assert_eq!(client.list_all_tools().await.unwrap().len(), 9);
        node.api
            .post("/api/v1/servers/own/probe", &serde_json::json!({}))
            .await
            .ok();
        for _ in 0..10 {
            assert!(!runs(&node), "restarted: {is_restarted}");
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        assert_has(&run(&node, "server list").await.ok(), &["idle"]);
    }

    let (one, other) = tokio::join!(
        call(&node, "own", "own", "process"),
        call(&node, "own", "own", "process")
    );
    assert_eq!(one, other);
    assert_ne!(one.unwrap(), first);
}

#[tokio::test]
async fn a_running_call_keeps_the_process_and_a_call_during_the_stop_is_answered() {
    let node = Node::start().await;
    let serial = [
        "python3",
        concat!(env!("CARGO_MANIFEST_DIR"), "/servers/serial.py"),
    ]
    .map(str::to_owned);
    node.add_server_with("slow", &["--idle-stop", "100ms"], &serial)
        .await;
    node.call_tool("slow", "work", serde_json::json!({ "seconds": 2 }))
        .await;
    for pause_ms in (60..200).step_by(10) {
        tokio::time::sleep(Duration::from_millis(pause_ms)).await;
        node.call_tool("slow", "work", serde_json::json!({})).await;
    }
}
