//! Chats on changing subjects and in German, among more than 60 tools and without the embedding model.

use serde_json::{Value, json};
use troupe_tests::{Node, NodeOptions, report};

use super::chat::Chat;
use super::office;
use crate::model_loop::script::{Script, Step, assert_grow, calls, has_schema, is_declared, texts};

/// A message, the tool that answers it, the English words with which a model would search for that, and the arguments.
type Subject = (&'static str, &'static str, &'static str, &'static str);

#[rustfmt::skip]
const SUBJECTS: [Subject; 12] = [
    ("What time is it in Paris?", "time__get_current_time", "current time", r#"{"timezone":"Europe/Paris"}"#),
    ("and in Tokyo?", "time__get_current_time", "current time", r#"{"timezone":"Asia/Tokyo"}"#),
    ("Which tables does the database have?", "sqlite__list_tables", "list tables", "{}"),
    ("Welche Aufträge hat das Lager Kiel?", "shipping__list_orders", "list the orders of a depot", r#"{"depot":"Kiel"}"#),
    ("What is 412 * 37?", "troupe__calculate", "calculate", r#"{"expression":"412 * 37"}"#),
    ("Wo ist das Paket zu K-1008?", "shipping__track_order", "track a parcel", r#"{"order":"K-1008"}"#),
    ("Which folders may I use on the file server?", "files__list_allowed_directories", "allowed directories", "{}"),
    ("Was steht im Wissensgraphen?", "memory__read_graph", "read the knowledge graph", "{}"),
    ("Which pickups are booked?", "shipping__list_pickups", "list pickups", "{}"),
    ("Welche Server gibt es?", "troupe__list_servers", "list servers", "{}"),
    ("Worüber sprachen wir gestern?", "troupe__search_chats", "search earlier chats", r#"{"query":"gestern"}"#),
    ("Get the daily report of Hamburg.", "shipping__get_report", "daily report", r#"{"depot":"Hamburg"}"#),
];

/// A model that calls a tool only when its request has the schema, and otherwise searches once.
fn reply(request: &Value) -> Step {
    let message = texts(request, "user").pop().unwrap();
    let subject = SUBJECTS.iter().find(|(text, ..)| message.starts_with(text));
    let (_, tool, query, arguments) = *subject.unwrap();
    let messages = request["messages"].as_array().unwrap().iter().rev();
    let of_turn = messages.take_while(|message| message["role"] != "user");
    let replies: Vec<String> = of_turn
        .filter_map(|message| message.get("tool_calls"))
        .map(Value::to_string)
        .collect();
    let is_search = |calls: &String| calls.contains("find_tools");
    if !replies.iter().all(is_search) {
        Step::Says("Here it is.")
    } else if has_schema(request, tool) {
        calls(tool, serde_json::from_str(arguments).unwrap())
    } else if !replies.is_empty() {
        Step::Says("I have found no tool.")
    } else {
        calls("find_tools", json!({ "query": query }))
    }
}

/// Returns the requests of each message.
async fn chat_on_all_subjects(node: &Node, script: &Script) -> Vec<Vec<Value>> {
    let chat = Chat::open(&node.api).await;
    let mut requests = Vec::new();
    for (message, tool, ..) in SUBJECTS {
        script.restart((0..3).map(|_| Step::Reads(reply)));
        let turn = chat.say(message).await;
        let call = &turn["calls"][0];
        assert_eq!(call["tool"], tool.split_once("__").unwrap().1, "{turn:#}");
        assert_eq!(call["failed"], false, "{turn:#}");
        requests.push(script.requests());
    }
    requests
}

#[tokio::test]
async fn a_self_hosted_model_gets_the_same_functions_in_a_small_context() {
    let node = Node::start().await;
    if office::add_servers(&node).await.is_none() {
        return;
    }
    let mut first_functions = Vec::new();
    for context_tokens in [4_096, 32_768, 200_000] {
        let script = Script::start(context_tokens, 0).await;
        script.connect_model(&node).await;
        let requests = chat_on_all_subjects(&node, &script).await;
        first_functions.push((requests[0][0]["tools"].clone(), texts(&requests[0][0], "system")));
        assert_eq!(requests[1].len(), 2, "the tool for Tokyo needs no search");
        assert_eq!(requests[2].len(), 2, "a later message gets its matches");
        for request in requests.iter().flatten() {
            assert!(is_declared(request, "troupe__calculate") && is_declared(request, "find_tools"));
        }
        assert!(!is_declared(&requests[0][0], "troupe__search_documents"));
    }
    assert!(first_functions.windows(2).all(|pair| pair[0] == pair[1]));

    super::whole_values::upload(&node.api, "travel.txt", "Trains are booked in the second class.").await;
    let script = Script::start(4_096, 0).await;
    script.connect_model(&node).await;
    script.restart([Step::Says("Second class.")]);
    node.ask("What does the travel policy say about the time of a report?")
        .await;
    assert!(is_declared(&script.last_request(), "troupe__search_documents"));
}

/// The chat's input tokens that a cache of the previous request would not cover. Four characters count as one token.
async fn count_uncached_tokens(options: NodeOptions) -> Option<usize> {
    let script = Script::start(200_000, 0).await;
    let node = options.start().await;
    office::add_servers(&node).await?;
    node.wait_tools("shipping").await;
    script.connect_hosted_model(&node).await;
    let requests = chat_on_all_subjects(&node, &script).await.concat();
    assert_grow(&requests);
    assert!(
        requests
            .iter()
            .all(|request| request["tools"] == requests[0]["tools"])
    );
    println!("{} requests", requests.len());
    Some(requests.last()?.to_string().chars().count() / 4)
}

#[tokio::test]
async fn the_cached_beginning_of_a_hosted_model_never_changes() {
    if let Some(tokens) = count_uncached_tokens(NodeOptions::default()).await {
        report::figure("uncached tokens of twelve messages", tokens, "none");
    }
}

#[tokio::test]
#[ignore = "needs the last release: make bench-model"]
async fn uncached_tokens_of_the_last_release() {
    let released = std::env::var_os("TROUPE_RELEASED").expect("TROUPE_RELEASED names the released program");
    let tokens = count_uncached_tokens(NodeOptions::default().program(released.into())).await;
    report::figure(
        "uncached tokens of twelve messages, released",
        tokens.unwrap(),
        "none",
    );
}
