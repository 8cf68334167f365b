//! What a collector learns of a question that a model answers.

use serde_json::json;
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::{CollectorStandIn, NodeOptions, eventually};

use super::script::{Script, Step, calls};

#[tokio::test]
async fn spans_have_the_attributes_that_the_conventions_require() {
    let script = Script::start(200_000, 0).await;
    let collector = CollectorStandIn::start().await;
    let options = NodeOptions::default().environment("TROUPE_TELEMETRY_ENDPOINT", &collector.url);
    let node = script.node_with(options).await;
    script.then([
        calls("lab__weigh_sample", json!({ "n": 1 })),
        Step::Says("Weighed."),
    ]);
    let answer = node.api.post("/api/v1/ask", &json!({ "text": "weigh it" })).await;
    let trace = answer.headers["x-correlation-id"].to_str().unwrap();
    let attributes_of = async |name: &str| {
        let span = async || collector.trace(trace).into_iter().find(|span| span.name == name);
        eventually(name, SETTLED_WITHIN, span).await.attributes
    };
    let request = attributes_of("POST /api/v1/ask").await;
    assert_eq!(request["url.scheme"], "http");
    assert_eq!(request["url.path"], "/api/v1/ask");
    assert_eq!(request["http.response.status_code"], "200");
    let chat = attributes_of("chat scripted").await;
    assert_eq!(chat["gen_ai.provider.name"], "openai");
    assert_eq!(chat["gen_ai.request.model"], "scripted");
    assert_eq!(chat["gen_ai.usage.output_tokens"], "10");
    assert_eq!(chat["gen_ai.conversation.id"], answer.json()["conversation_id"]);
    let call = attributes_of("tools/call weigh_sample").await;
    assert!(call["jsonrpc.request.id"].parse::<u64>().is_ok(), "{call:?}");
}
