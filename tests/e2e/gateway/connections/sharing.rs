//! One caller leaves room for the others.

use std::time::Duration;

use futures::future::join_all;
use serde_json::json;
use troupe_tests::mcp::Era;
use troupe_tests::window::Window;
use troupe_tests::{Answer, Node, eventually, wire};

use super::{api_of, plain_command, plain_server};

const WITHIN: Duration = Duration::from_secs(60);

#[tokio::test]
async fn the_last_calls_at_a_server_are_kept_for_other_people() {
    let node = Node::start().await;
    let (_server, address) = plain_server(&[]).await;
    let url = format!("http://{address}/mcp");
    node.cli(&["server", "add", "plain", "--calls-max", "22", "--url", &url])
        .await
        .ok();
    node.wait_tools("plain").await;
    let ada = api_of(&node, "ada").await;
    let bob = api_of(&node, "bob").await;
    let path = "/api/v1/servers/plain/tools";
    let hang = format!("{path}/hang/call");
    let count = format!("{path}/count/call");
    let none = json!({});
    let hanging = join_all((0..20).map(|_| ada.post(&hang, &none)));
    let others = async {
        eventually("the calls", WITHIN, async || {
            (node.api.get("/api/v1/status").await.ok()["calls_in_flight"] == 20).then_some(())
        })
        .await;
        let refused = ada.post(&count, &none).await;
        assert!(
            refused.text.contains("kept for callers with fewer calls"),
            "{refused:?}"
        );
        bob.post(&count, &none).await.ok();
    };
    tokio::select! {
        ended = hanging => panic!("the calls have ended: {ended:?}"),
        () = others => {}
    }
}

#[tokio::test]
async fn no_error_repeats_a_large_input() {
    let node = Node::start().await;
    node.add_server("plain", &plain_command()).await;
    let large = "x".repeat(500_000);
    let unknown_member = json!({ large.as_str(): 1 });
    let mut answers = Vec::new();
    for path in ["/api/v1/servers", "/api/v1/users", "/api/v1/ask"] {
        answers.push(node.api.post(path, &unknown_member).await);
    }
    answers.push(node.api.post("/api/v1/users", &json!({ "name": large })).await);
    let session = wire::Session::open(&node.api, "/mcp").await.unwrap();
    for (method, params) in [
        (large.as_str(), json!({})),
        ("tools/call", json!({ "name": large })),
        ("tools/call", json!({ "name": format!("plain__{large}") })),
        ("prompts/get", json!({ "name": large })),
        ("resources/read", json!({ "uri": large })),
    ] {
        let message = json!({ "jsonrpc": "2.0", "id": 1, "method": method, "params": params });
        answers.push(Answer::of(session.post(&node.api, &message)).await);
    }
    let lengths = Vec::from_iter(answers.iter().map(|answer| answer.text.len()));
    assert!(
        lengths.iter().all(|length| (1..40_000).contains(length)),
        "{lengths:?}"
    );
}

#[tokio::test]
async fn a_server_that_asks_for_roots_once_gets_those_of_each_window() {
    let node = Node::start().await;
    node.add_server_with("plain", &["--sharing", "per_session"], &plain_command())
        .await;
    for _ in 0..3 {
        let mut window = Window::open(&node, Era::Legacy).await;
        let root = window.call("plain__root", json!({})).await;
        assert!(root.ends_with(node.scratch().to_str().unwrap()), "{root}");
        window.close().await;
    }
}
