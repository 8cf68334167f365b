//! `troupe log`

use std::process::Stdio;
use std::time::Duration;

use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, BufReader};
use troupe_testbed::node::clean_command;
use troupe_tests::{Cluster, Node, NodeOptions, binary, eventually};

const LOGGED_WITHIN: Duration = Duration::from_secs(120);

/// Makes the node log one warning with the code T5006: it has no model that speaks.
async fn fail_to_speak(node: &Node) {
    let speech = json!({ "model": "tts-1", "voice": "alloy", "input": "Hello" });
    assert_eq!(node.api.post("/v1/audio/speech", &speech).await.status, 503);
}

#[tokio::test]
async fn administrators_read_the_latest_lines_by_level() {
    let node = Node::start().await;
    fail_to_speak(&node).await;
    fail_to_speak(&node).await;
    let text = node.cli(&["logs", "--level", "warn"]).await.ok();
    assert_eq!(
        text.matches(" WARN troupe_edge::problem: request failed code=T5006\n")
            .count(),
        2,
        "{text}"
    );
    let all = node.cli(&["log", "--json"]).await.json();
    let last = node.cli(&["log", "--json", "-n", "1"]).await.json();
    let [last] = &last["items"].as_array().unwrap()[..] else {
        panic!("{last}")
    };
    let mut earlier = all["items"].as_array().unwrap().iter();
    assert!(
        earlier.all(|line| line["at"].as_str() <= last["at"].as_str()),
        "{last} after {all}"
    );
    assert!(
        !node
            .cli(&["log", "--level", "error"])
            .await
            .ok()
            .contains("T5006")
    );
    assert_eq!(node.cli(&["log", "--level", "loud"]).await.code, Some(2));

    let operator = node
        .cli(&["key", "add", "otto", "--role", "operator", "--json"])
        .await
        .json();
    let refused = node
        .cli(&["log", "--key", operator["key"].as_str().unwrap()])
        .await;
    assert_eq!(refused.code, Some(4), "{refused:?}");
}

#[tokio::test]
async fn secrets_debug_lines_and_error_messages_are_left_out() {
    const TOKEN: &str = "ghp_0123456789abcdefghijklmnopqrstuvwxyzAB";
    let node = NodeOptions::default()
        .arguments(&["--log", "debug"])
        .start()
        .await;
    fail_to_speak(&node).await;
    let server = json!({ "name": "broken", "command": format!("/missing/{TOKEN}"), "enabled": true });
    node.api.post("/api/v1/servers", &server).await.ok();
    let text = eventually("the failure of the server", LOGGED_WITHIN, async || {
        let text = node.cli(&["log", "--lines", "2000"]).await.ok();
        text.contains("not connected").then_some(text)
    })
    .await;
    assert!(text.contains("[secret]") && !text.contains(TOKEN), "{text}");
    let complete = node.log();
    let debug = complete
        .lines()
        .find_map(|line| line.split_once(" DEBUG "))
        .unwrap()
        .1;
    for left_out in ["detail=", debug] {
        assert!(
            complete.contains(left_out) && !text.contains(left_out),
            "{left_out} in {text}"
        );
    }
}

#[tokio::test]
async fn follow_prints_each_line_of_another_node_once() {
    let cluster = Cluster::start(2).await;
    let asked = &cluster.nodes[0];
    let other = &cluster.nodes[1];
    let name = other.api.get("/api/v1/me").await.ok()["node_name"].clone();
    fail_to_speak(other).await;
    let mut follow = clean_command(binary::path());
    follow.args([
        "log",
        "--follow",
        "--json",
        "--on",
        name.as_str().unwrap(),
        "--data",
    ]);
    let mut follow = follow.arg(asked.data()).stdout(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(follow.stdout.take().unwrap()).lines();
    let mut next_failure = async || loop {
        let line = tokio::time::timeout(LOGGED_WITHIN, lines.next_line()).await;
        let line: Value = serde_json::from_str(&line.unwrap().unwrap().unwrap()).unwrap();
        if line["message"] == "request failed" {
            break line;
        }
    };
    let first = next_failure().await;
    assert_eq!(first["fields"]["code"], "T5006");
    fail_to_speak(other).await;
    assert!(next_failure().await["at"].as_str() > first["at"].as_str());
}
