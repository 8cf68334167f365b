//! What follows a request that the phrasebook declines: guesses, which run only when the person chooses one.

use serde_json::{Value, json};
use troupe_tests::{Api, Node, NodeOptions};

use crate::newcomer::{items, node_with_demo_servers, tool_name};

/// It has a keyword of the helpdesk's tools, and is not understood.
const UNCLEAR: &str = "Are there any unanswered support requests?";
const SEARCH_WIKI: &str = "wiki/search_wiki";

async fn ask(api: &Api, body: Value) -> Value {
    api.post("/api/v1/ask", &body).await.ok()
}

async fn reply(node: &Node, turn: &Value, text: &str) -> Value {
    let body = json!({ "text": text, "conversation_id": turn["conversation_id"] });
    ask(&node.api, body).await
}

fn answer(turn: &Value) -> &str {
    turn["answer"].as_str().unwrap()
}

/// The guessed tools of a turn, which must have been declined without a call.
fn guesses(turn: &Value) -> Vec<String> {
    assert_eq!(turn["status"], "nothing_fits", "{turn:#}");
    assert_eq!(turn["calls"], json!([]), "{turn:#}");
    items(&turn["offers"]).iter().map(tool_name).collect()
}

async fn api_of_new_key(node: &Node, name: &str, options: &[&str]) -> Api {
    let command = [&["key", "add", name, "--json"][..], options].concat();
    let key = node.cli(&command).await.json();
    node.api.with_key(key["key"].as_str())
}

async fn a_guessed_change_is_empty_and_yes_does_not_choose_it(node: &Node) {
    let turn = node.ask("Cancel ticket 312").await;
    assert_eq!(guesses(&turn)[0], "shop/cancel_order", "{turn:#}");
    assert_eq!(turn["offers"][0]["arguments"], json!({}), "{turn:#}");
    assert_eq!(turn["route"]["arguments"], json!({}), "{turn:#}");
    for (text, question) in [
        ("yes", "Which tool"),
        ("yes", "Which tool"),
        ("1", "order number"),
    ] {
        let asked = reply(node, &turn, text).await;
        assert_eq!(asked["status"], "argument_needed", "{asked:#}");
        assert_eq!(asked["calls"], json!([]), "{asked:#}");
        assert!(answer(&asked).contains(question), "{asked:#}");
    }
}

async fn only_tools_that_the_person_may_call_are_guessed(node: &Node) {
    let eve = api_of_new_key(node, "eve", &[]).await;
    node.cli(&["access", "deny", "key:eve", "helpdesk"]).await.ok();
    let turn = ask(&eve, json!({ "text": UNCLEAR })).await;
    assert_eq!(guesses(&turn), [SEARCH_WIKI], "{turn:#}");
    assert!(!turn.to_string().contains("helpdesk"), "{turn:#}");
    assert!(!answer(&turn).contains("troupe llm"), "{turn:#}");

    let restricted = api_of_new_key(node, "bot", &["--server", "helpdesk"]).await;
    let turn = ask(&restricted, json!({ "text": UNCLEAR })).await;
    assert_eq!(guesses(&turn).len(), 2, "{turn:#}");
    assert!(!turn.to_string().contains("wiki"), "{turn:#}");

    // The node's settings deny this tool in chats.
    let turn = node.ask("Where has the parcel gone astray?").await;
    assert!(!guesses(&turn).is_empty(), "{turn:#}");
    assert!(!answer(&turn).contains("track_parcel"), "{turn:#}");
}

async fn other_programs_and_listeners_get_sentences(node: &Node) {
    node.cli(&["virtual", "add", "desk", "--server", "helpdesk"])
        .await
        .ok();
    let mut messages = vec![json!({ "role": "user", "content": UNCLEAR })];
    let complete = async |messages: &[Value]| {
        let request = json!({ "model": "desk", "messages": messages });
        let completion = node.api.post("/v1/chat/completions", &request).await.ok();
        completion["choices"][0]["message"]["content"].clone()
    };
    let content = complete(messages.as_slice()).await;
    let text = content.as_str().unwrap();
    assert!(text.contains("1. List the support tickets"), "{text}");
    assert!(text.contains("guess") && !text.contains("wiki"), "{text}");
    messages.push(json!({ "role": "assistant", "content": content }));
    messages.push(json!({ "role": "user", "content": "1" }));
    let listed = complete(messages.as_slice()).await.to_string();
    assert!(listed.contains("broken pole"), "{listed}");

    let spoken = json!({ "text": UNCLEAR, "client": { "is_spoken": true } });
    let turn = ask(&node.api, spoken).await;
    assert_eq!(
        answer(&turn),
        "I did not understand this sentence.\n\nMy best guess is: List the support tickets. For that, say yes. \
         To search for your question, say number 3."
    );
    let searched = reply(node, &turn, "Number three.").await;
    assert_eq!(
        searched["calls"][0]["arguments"]["query"], UNCLEAR,
        "{searched:#}"
    );
}

async fn the_command_prints_a_line_that_runs_a_guess(node: &Node) {
    let form = r#"wiki/search_wiki {"query":"Refunds"}"#;
    let asked = node.cli(&["ask", "Refunds"]).await;
    assert_eq!(asked.code, Some(0), "{asked:?}");
    let is_command = |line: &str| line.starts_with("troupe ask ") && line.ends_with(&format!("'{form}'"));
    assert!(asked.stderr.lines().any(is_command), "{asked:?}");
    let answered = node.cli(&["ask", "--continue", form]).await.ok();
    assert!(answered.contains("five days"), "{answered}");
}

async fn searches_follow_only_where_they_may_answer(node: &Node) {
    let turn = node.ask("What does the wiki say about returns?").await;
    let offers = items(&turn["offers"]);
    assert!(
        offers.iter().any(|offer| tool_name(offer) == SEARCH_WIKI),
        "{turn:#}"
    );

    let file = node.scratch().join("rent.txt");
    std::fs::write(&file, "The rent is 900 euros a month.").unwrap();
    node.cli(&["document", "add", file.to_str().unwrap()]).await.ok();
    let turn = node.ask("Refunds").await;
    assert_eq!(
        guesses(&turn),
        ["troupe/search_documents", SEARCH_WIKI],
        "{turn:#}"
    );
    for refused in [
        "what is 5 divided by 0?",
        "What is the notice period in fenwick.pdf?",
    ] {
        let turn = node.ask(refused).await;
        assert!(turn["offers"].is_null(), "{turn:#}");
    }
}

#[tokio::test]
async fn a_declined_request_leads_to_guesses() {
    let denied = "shipping/track_parcel=deny";
    let options = NodeOptions::default().environment("TROUPE_CONVERSATION_APPROVAL_RULES", denied);
    let mut node = node_with_demo_servers(options).await;
    let turn = node.ask(UNCLEAR).await;
    let expected = ["helpdesk/list_tickets", "helpdesk/get_ticket", SEARCH_WIKI];
    assert_eq!(guesses(&turn), expected, "{turn:#}");
    assert_eq!(turn["offers"][2]["arguments"], json!({ "query": UNCLEAR }));
    assert!(answer(&turn).contains("`troupe llm connect`"), "{turn:#}");

    a_guessed_change_is_empty_and_yes_does_not_choose_it(&node).await;
    only_tools_that_the_person_may_call_are_guessed(&node).await;
    other_programs_and_listeners_get_sentences(&node).await;
    the_command_prints_a_line_that_runs_a_guess(&node).await;
    searches_follow_only_where_they_may_answer(&node).await;

    // Another actor reads the guesses from the stored steps, as it does after a failover.
    node.kill().await;
    node.start_again().await;
    node.wait_online("helpdesk").await;
    node.wait_tools("helpdesk").await;
    let listed = reply(&node, &turn, "yes").await;
    assert!(answer(&listed).contains("broken pole"), "{listed:#}");
}
