//! A real `llama-server` with a small model.

use std::process::Stdio;
use std::time::Duration;

use serde_json::{Value, json};
use tokio::process::Command;
use troupe_tests::conversation::last_turn;
use troupe_tests::node::free_address;
use troupe_tests::{Api, Node, NodeOptions, eventually, parts};

use super::{open, send, shop};

/// Generous: the model runs on the processor, beside other work.
const WITHIN: Duration = Duration::from_secs(9 * 60);

async fn say(node: &Node, conversation: &str, text: &str) -> Value {
    send(node, conversation, text).await;
    eventually("the model answers", WITHIN, async || {
        Some(last_turn(&node.api, conversation).await).filter(|turn| turn["duration_ms"].is_u64())
    })
    .await
}

#[tokio::test]
#[ignore = "needs a language model: make test-planner"]
async fn a_model_calls_a_tool_and_the_server_reuses_the_earlier_request() {
    let address = free_address();
    let Some(line) = parts::llama_server(address.port()) else {
        return;
    };
    let mut server = Command::new(&line[0]);
    server.args(&line[1..]).stderr(Stdio::null()).kill_on_drop(true);
    let _server = server.spawn().unwrap();
    let health = Api::new(format!("http://{address}"), None);
    eventually("the model is loaded", WITHIN, async || {
        health.try_get("/health").await
    })
    .await;

    let node = NodeOptions::default()
        .environment("TROUPE_ROUTER_PLANNER_TIMEOUT_MS", "600000")
        .environment("TROUPE_CONVERSATION_TURN_TIMEOUT_MS", "600000")
        // One call and the answer: so small a model would go on calling.
        .environment("TROUPE_CONVERSATION_REPLIES_MAX", "2")
        .start()
        .await;
    shop::add_to(&node).await;
    // With a temperature of 0 the model does the same in each run.
    let wanted =
        json!({ "url": format!("http://{address}"), "extra": { "temperature": 0, "max_tokens": 48 } });
    node.api.put("/api/v1/language-model", &wanted).await.ok();
    let connected = eventually("the trial ends", WITHIN, async || {
        let status = node.api.get("/api/v1/language-model").await.ok();
        assert!(status["trial"]["problem"].is_null(), "{status:#}");
        Some(status["connected"].clone())
            .filter(|connected| connected.is_object() && status["trial"].is_null())
    })
    .await;
    assert_eq!(connected["context_tokens"], 16_384, "{connected:#}");

    let conversation = open(&node).await;
    let first = say(&node, &conversation, "Call shop__stock for the item lamp.").await;
    let call = &first["calls"][0];
    assert!(call.to_string().contains("17 pieces"), "{first:#}");
    let second = say(&node, &conversation, "Thank you.").await;
    let usage = |turn: &Value, name: &str| turn["usage"][name].as_u64().unwrap_or_else(|| panic!("{turn:#}"));
    for turn in [&first, &second] {
        println!("{}", turn["usage"]);
    }
    // The server computes the tools and instructions once, which are most of each request.
    let computed = |turn: &Value| usage(turn, "input_tokens") - usage(turn, "cached_input_tokens");
    assert!(
        usage(&first, "cached_input_tokens") * 3 > usage(&first, "input_tokens"),
        "{first:#}"
    );
    assert!(computed(&second) * 4 < computed(&first), "{first:#}\n{second:#}");
}
