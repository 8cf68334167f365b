//! How well a small real model answers from 90 tools: through Troupe, through the last release, and bare with the router's five best.

use std::process::Stdio;
use std::time::Duration;

use serde_json::{Value, json};
use tokio::process::{Child, Command};
use troupe_tests::conversation::last_turn;
use troupe_tests::node::free_address;
use troupe_tests::{Api, Node, NodeOptions, eventually, parts, report};

use super::chat::Chat;
use super::office;

const ANSWER_TIMEOUT: Duration = Duration::from_secs(30 * 60);
const CONTEXTS_TOKENS: [u32; 2] = [4_096, 32_768];
const REPLIES_MAX: usize = 4;
const ANSWER_TOKENS_MAX: u32 = 96;
const BARE_INSTRUCTIONS: &str =
    "You are an assistant with tools.\nCall a tool to get the facts, and then answer the question.";

/// Chats of two questions on different subjects, each with a text that a tool's result and the answer must both have.
#[rustfmt::skip]
const CHATS: [[(&str, &str); 2]; 10] = [
    [("What does the file door.txt on the file server say?", "4711"), ("Where is the parcel of the order K-1008?", "delayed")],
    [("Which files are in the folder reports on the file server?", "autumn"), ("What is 412 * 37?", "15244")],
    [("How many bytes has the file reports/autumn.txt on the file server?", "357"), ("List the open orders of the depot Hamburg.", "H-1001")],
    [("Which tables does the SQLite database have?", "forklifts"), ("Read the file wifi.txt on the file server.", "harbour")],
    [("Which columns has the table forklifts in the SQLite database?", "payload"), ("Search the knowledge graph for Canteen.", "Husum")],
    [("How many rows has the table forklifts in the SQLite database?", "43"), ("Convert 09:00 from UTC to Asia/Kolkata.", "14:30")],
    [("What does the knowledge graph say about Warehouse?", "Flensburg"), ("Describe the table cranes in the database.", "reach")],
    [("Convert 12:00 from Asia/Tokyo to Asia/Kathmandu.", "8:45"), ("List the directory letters on the file server.", "customs")],
    [("List the orders of the depot Kiel.", "K-1001"), ("What is the sum of the numbers 1234 and 4321?", "5555")],
    [("Calculate 37 * 23.", "851"), ("Which pickups are booked?", "77")],
];

async fn start_model(options: &[&str]) -> (Child, String) {
    let address = free_address();
    let line = parts::granite_server(address.port()).unwrap();
    let server = Command::new(&line[0])
        .args(&line[1..])
        .args(options)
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

async fn start_node(options: NodeOptions) -> Node {
    let timeout_ms = ANSWER_TIMEOUT.as_millis().to_string();
    let node = options
        .models(parts::models().unwrap())
        .environment("TROUPE_ROUTER_PLANNER_TIMEOUT_MS", "600000")
        .environment("TROUPE_CONVERSATION_TURN_TIMEOUT_MS", &timeout_ms)
        .environment("TROUPE_CONVERSATION_REPLIES_MAX", &REPLIES_MAX.to_string())
        .environment("TROUPE_CONVERSATION_APPROVAL", "auto")
        .start()
        .await;
    node.wait_embedding_model().await;
    let files = office::add_servers(&node).await.unwrap();
    node.add_server_with("studio", &[], &parts::script("studio").unwrap())
        .await;
    node.add_server_with("everything", &[], &parts::everything().unwrap())
        .await;
    for (path, text) in [
        ("door.txt", "The code is 4711.".to_owned()),
        ("wifi.txt", "The network is called harbour.".to_owned()),
        ("reports/autumn.txt", "Rain.  ".repeat(51)),
        ("letters/customs.txt", "Declared.".to_owned()),
    ] {
        let path = files.join(path);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, text).unwrap();
    }
    office::add_table(&node, "forklifts", "n AS payload", 43).await;
    office::add_table(&node, "cranes", "n AS reach", 2).await;
    let entities = json!([
        { "name": "Warehouse", "entityType": "place", "observations": ["is in Flensburg"] },
        { "name": "Canteen", "entityType": "place", "observations": ["is in Husum"] },
    ]);
    node.call_tool("memory", "create_entities", json!({ "entities": entities }))
        .await;
    node.call_tool(
        "shipping",
        "book_pickup",
        json!({ "depot": "Kiel", "parcels": 77 }),
    )
    .await;
    node
}

/// Commas may group the digits of a number.
fn is_right(results: &str, answer: &str, expected: &str) -> bool {
    [results, answer]
        .iter()
        .all(|text| text.replace(',', "").contains(expected))
}

/// Without a temperature, the model gets the request that users get.
async fn connect_model(node: &Node, model_url: &str, context_tokens: u32, temperature: Option<f64>) {
    let mut extra = json!({ "max_tokens": ANSWER_TOKENS_MAX });
    if let Some(temperature) = temperature {
        extra["temperature"] = json!(temperature);
    }
    let model = json!({ "url": model_url, "context_override": context_tokens, "extra": extra });
    node.api.put("/api/v1/language-model", &model).await.ok();
    eventually("the model is connected", ANSWER_TIMEOUT, async || {
        let status = node.api.get("/api/v1/language-model").await.ok();
        assert!(status["trial"]["problem"].is_null(), "{status:#}");
        (status["connected"].is_object() && status["trial"].is_null()).then_some(())
    })
    .await;
}

async fn count_right_answers(node: &Node) -> usize {
    let mut right = 0;
    for questions in CHATS {
        let chat = Chat::open(&node.api).await;
        for (question, expected) in questions {
            let path = format!("/api/v1/conversations/{}/messages", chat.id);
            node.api.post(&path, &json!({ "text": question })).await.ok();
            let turn = eventually("the model answers", ANSWER_TIMEOUT, async || {
                tokio::time::sleep(Duration::from_secs(1)).await;
                Some(last_turn(&node.api, &chat.id).await).filter(|turn| turn["duration_ms"].is_u64())
            })
            .await;
            let calls = turn["calls"].as_array().unwrap();
            let succeeded = calls.iter().filter(|call| call["failed"] == false);
            let results: String = succeeded.map(|call| call["result"].to_string()).collect();
            let answer = turn["answer"].as_str().unwrap();
            let is_of_model = turn["usage"].is_object() && !answer.contains("the phrasebook answered");
            let counts = is_of_model && is_right(&results, answer, expected);
            right += usize::from(counts);
            let tools: Vec<_> = calls.iter().filter_map(|call| call["tool"].as_str()).collect();
            let tokens = &turn["usage"]["input_tokens"];
            println!("{counts}: {question} {tools:?} {answer:?} ({tokens} input tokens)");
        }
    }
    right
}

/// The router's five best tools as functions.
async fn best_functions(node: &Node, question: &str) -> Vec<Value> {
    let mut url = reqwest::Url::parse(&node.url("/api/v1/tools/search?limit=5")).unwrap();
    url.query_pairs_mut().append_pair("q", question);
    let path = format!("{}?{}", url.path(), url.query().unwrap());
    let found = node.api.get(&path).await.ok();
    let mut functions = Vec::new();
    for tool in found["items"].as_array().unwrap() {
        let name = format!(
            "{}__{}",
            tool["server"].as_str().unwrap(),
            tool["tool"].as_str().unwrap()
        );
        let function =
            json!({ "name": name, "description": tool["description"], "parameters": tool["input_schema"] });
        functions.push(json!({ "type": "function", "function": function }));
    }
    functions
}

/// The text of a call's result, and whether the call has succeeded.
async fn make_call(node: &Node, function: &Value) -> (String, bool) {
    let (server, tool) = function["name"].as_str().unwrap().split_once("__").unwrap();
    let arguments: Value = serde_json::from_str(function["arguments"].as_str().unwrap()).unwrap_or_default();
    let path = format!("/api/v1/servers/{server}/tools/{tool}/call");
    let called = node.api.post(&path, &json!({ "arguments": arguments })).await;
    let result = &called.json()["result"];
    match result["content"][0]["text"].as_str() {
        Some(text) => (text.to_owned(), result["isError"] != true),
        None => (called.text, false),
    }
}

/// The same without Troupe's loop: two lines of instructions, and the router's five best tools for each message.
async fn count_bare_right_answers(node: &Node, model_url: &str) -> usize {
    let client = reqwest::Client::builder().no_proxy().build().unwrap();
    let mut right = 0;
    for questions in CHATS {
        let mut messages = vec![json!({ "role": "system", "content": BARE_INSTRUCTIONS })];
        for (question, expected) in questions {
            messages.push(json!({ "role": "user", "content": question }));
            let tools = best_functions(node, question).await;
            let mut results = String::new();
            let mut answer = String::new();
            for number in 1..=REPLIES_MAX {
                let tool_choice = if number < REPLIES_MAX { "auto" } else { "none" };
                let request = json!({ "messages": messages, "tools": tools, "tool_choice": tool_choice, "temperature": 0,
                    "max_tokens": ANSWER_TOKENS_MAX });
                let sent = client
                    .post(format!("{model_url}/v1/chat/completions"))
                    .json(&request)
                    .send()
                    .await;
                let completion: Value = sent.unwrap().json().await.unwrap();
                let reply = &completion["choices"][0]["message"];
                // The server refuses a call that the limit of tokens has cut off.
                if reply.is_null() {
                    break;
                }
                messages.push(reply.clone());
                let Some(calls) = reply["tool_calls"].as_array() else {
                    answer = reply["content"].as_str().unwrap_or_default().to_owned();
                    break;
                };
                for call in calls {
                    let (text, has_succeeded) = make_call(node, &call["function"]).await;
                    if has_succeeded {
                        results += &text;
                    }
                    messages.push(json!({ "role": "tool", "tool_call_id": call["id"], "content": text }));
                }
            }
            let counts = is_right(&results, &answer, expected);
            right += usize::from(counts);
            println!("{counts}: {question} {answer:?}");
        }
    }
    right
}

#[tokio::test]
#[ignore = "needs a language model: make bench-model"]
async fn through_troupe_it_answers_at_most_two_fewer_than_bare() {
    let (_server, model_url) = start_model(&[]).await;
    let node = start_node(NodeOptions::default()).await;
    let bare = count_bare_right_answers(&node, &model_url).await;
    report::figure("right answers of 20, bare", bare, "none");
    let mut through_troupe = Vec::new();
    for context_tokens in CONTEXTS_TOKENS {
        connect_model(&node, &model_url, context_tokens, None).await;
        let right = count_right_answers(&node).await;
        report::figure(
            &format!("right answers of 20, context {context_tokens}"),
            right,
            "bare - 2",
        );
        through_troupe.push(right);
    }
    assert!(bare > 0 && through_troupe.iter().all(|right| right + 2 >= bare));
}

#[tokio::test]
#[ignore = "needs a language model: make bench-model"]
async fn through_the_last_release() {
    let released = std::env::var_os("TROUPE_RELEASED").expect("TROUPE_RELEASED names the released program");
    let (_server, model_url) = start_model(&[]).await;
    let node = start_node(NodeOptions::default().program(released.into())).await;
    let mut all_right = 0;
    for context_tokens in CONTEXTS_TOKENS {
        connect_model(&node, &model_url, context_tokens, None).await;
        let right = count_right_answers(&node).await;
        report::figure(
            &format!("right answers of 20, context {context_tokens}, released"),
            right,
            "none",
        );
        all_right += right;
    }
    assert!(all_right > 0, "the model answered from no tool");
}

#[tokio::test]
#[ignore = "needs a language model: make bench-model"]
async fn at_the_default_temperature_of_ollama() {
    let (_server, model_url) = start_model(&[]).await;
    let node = start_node(NodeOptions::default()).await;
    connect_model(&node, &model_url, CONTEXTS_TOKENS[0], Some(1.0)).await;
    let right = count_right_answers(&node).await;
    report::figure("right answers of 20, temperature 1", right, "none");
    assert!(right > 0, "the model answered from no tool");
}

#[tokio::test]
#[ignore = "needs a language model: make bench-model"]
async fn a_server_without_its_parser_still_calls_tools() {
    let (_server, model_url) = start_model(&["--skip-chat-parsing"]).await;
    let node = NodeOptions::default().start().await;
    node.add_server("time", &parts::time().unwrap()).await;
    connect_model(&node, &model_url, CONTEXTS_TOKENS[0], Some(0.0)).await;
    let turn = Chat::open(&node.api)
        .await
        .say("Convert 09:00 from UTC to Asia/Kolkata.")
        .await;
    assert!(
        turn["usage"].is_object() && !turn["answer"].to_string().contains("phrasebook"),
        "{turn:#}"
    );
    assert_eq!(turn["calls"][0]["server"], "time", "{turn:#}");
}
