//! How well a small real model finds its tool among 80, beside the last release.

use std::process::Stdio;
use std::time::Duration;

use serde_json::json;
use tokio::process::{Child, Command};
use troupe_tests::conversation::last_turn;
use troupe_tests::node::free_address;
use troupe_tests::{Api, NodeOptions, eventually, parts, report};

use super::chat::Chat;
use super::office;

const ANSWER_TIMEOUT: Duration = Duration::from_secs(30 * 60);
/// Large enough for the list of all tools.
const LARGE_CONTEXT_TOKENS: u32 = 128_000;
/// Too small for the list of all tools.
const SMALL_CONTEXT_TOKENS: u32 = 4_096;
/// Each question, with a text that a tool's result and the answer must both have.
const QUESTIONS: [(&str, &str); 10] = [
    ("What does the file door.txt on the file server say?", "4711"),
    (
        "Which files are in the folder reports on the file server?",
        "autumn",
    ),
    (
        "How many bytes has the file reports/autumn.txt on the file server?",
        "357",
    ),
    ("Which tables does the SQLite database have?", "forklifts"),
    (
        "Which columns has the table forklifts in the SQLite database?",
        "payload",
    ),
    (
        "How many rows has the table forklifts in the SQLite database?",
        "43",
    ),
    ("What does the knowledge graph say about Warehouse?", "Flensburg"),
    ("Convert 12:00 from Asia/Tokyo to Asia/Kathmandu.", "8:45"),
    ("List the orders of the depot Kiel.", "K-1001"),
    ("Calculate 37 * 23.", "851"),
];

async fn start_model() -> (Child, String) {
    let address = free_address();
    let line = parts::granite_server(address.port()).unwrap();
    let server = Command::new(&line[0])
        .args(&line[1..])
        .stderr(Stdio::null())
        .kill_on_drop(true)
        .spawn()
        .unwrap();
    let url = format!("http://{address}");
    let health = Api::new(url.clone(), None);
    eventually("the model is loaded", ANSWER_TIMEOUT, async || {
        health.try_get("/health").await
    })
    .await;

    (server, url)
}

async fn right_answers(options: NodeOptions, context_tokens: u32) -> usize {
    let (_server, model_url) = start_model().await;
    let timeout_ms = ANSWER_TIMEOUT.as_millis().to_string();
    let node = options
        .environment("TROUPE_ROUTER_PLANNER_TIMEOUT_MS", "600000")
        .environment("TROUPE_CONVERSATION_TURN_TIMEOUT_MS", &timeout_ms)
        .environment("TROUPE_CONVERSATION_REPLIES_MAX", "4")
        .environment("TROUPE_CONVERSATION_APPROVAL", "auto")
        .start()
        .await;
    let files = office::add_servers(&node).await.unwrap();
    node.add_server_with("studio", &[], &parts::script("studio").unwrap())
        .await;
    node.add_server_with("everything", &[], &parts::everything().unwrap())
        .await;
    std::fs::write(files.join("door.txt"), "The code is 4711.").unwrap();
    std::fs::create_dir(files.join("reports")).unwrap();
    std::fs::write(files.join("reports/autumn.txt"), "Rain.  ".repeat(51)).unwrap();
    office::add_table(&node, "forklifts", "n AS payload", 43).await;
    let entity = json!({ "name": "Warehouse", "entityType": "place", "observations": ["is in Flensburg"] });
    node.call_tool("memory", "create_entities", json!({ "entities": [entity] }))
        .await;

    let model = json!({ "url": model_url, "context_override": context_tokens, "extra": { "temperature": 0, "max_tokens": 96 } });
    node.api.put("/api/v1/language-model", &model).await.ok();
    eventually("the model is connected", ANSWER_TIMEOUT, async || {
        let status = node.api.get("/api/v1/language-model").await.ok();
        assert!(status["trial"]["problem"].is_null(), "{status:#}");
        (status["connected"].is_object() && status["trial"].is_null()).then_some(())
    })
    .await;

    let mut right = 0;
    for (question, expected) in QUESTIONS {
        let chat = Chat::open(&node.api).await;
        node.api
            .post(
                &format!("/api/v1/conversations/{}/messages", chat.id),
                &json!({ "text": question }),
            )
            .await
            .ok();
        let turn = eventually("the model answers", ANSWER_TIMEOUT, async || {
            tokio::time::sleep(Duration::from_secs(1)).await;
            Some(last_turn(&node.api, &chat.id).await).filter(|turn| turn["duration_ms"].is_u64())
        })
        .await;
        let calls = turn["calls"].as_array().unwrap();
        let has_result = calls
            .iter()
            .any(|call| call["failed"] == false && call["result"].to_string().contains(expected));
        let answer = turn["answer"].as_str().unwrap();
        assert!(
            turn["usage"].is_object() && !answer.contains("the phrasebook answered"),
            "the phrasebook has answered: {turn:#}"
        );
        let is_right = has_result && answer.contains(expected);
        right += usize::from(is_right);
        let tools: Vec<_> = calls.iter().filter_map(|call| call["tool"].as_str()).collect();
        println!(
            "{is_right}: {question} {tools:?} {answer:?} ({} input tokens)",
            turn["usage"]["input_tokens"]
        );
    }
    right
}

#[tokio::test]
#[ignore = "needs a language model: make bench-model"]
async fn with_descriptions_on_demand() {
    report::figure(
        "right answers of 10, on demand",
        right_answers(NodeOptions::default(), LARGE_CONTEXT_TOKENS).await,
        "none",
    );
}

#[tokio::test]
#[ignore = "needs a language model: make bench-model"]
async fn with_the_best_matches_of_the_last_release() {
    let released = std::env::var_os("TROUPE_RELEASED").expect("TROUPE_RELEASED names the released program");
    let right = right_answers(
        NodeOptions::default().program(released.into()),
        SMALL_CONTEXT_TOKENS,
    )
    .await;
    report::figure(
        "right answers of 10, with the best matches, released",
        right,
        "none",
    );
    assert!(right > 0, "the model answered from no tool");
}

#[tokio::test]
#[ignore = "needs a language model: make bench-model"]
async fn with_the_best_matches() {
    let right = right_answers(NodeOptions::default(), SMALL_CONTEXT_TOKENS).await;
    report::figure("right answers of 10, with the best matches", right, "none");
    assert!(right > 0, "the model answered from no tool");
}
