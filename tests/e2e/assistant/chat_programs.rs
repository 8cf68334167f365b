//! What chat programs send beside questions: housekeeping requests, retrieved passages, long texts; and responses that continue each
//! other at several nodes.
//!
//! The prompts have the structure of those of Open WebUI 0.12, LibreChat, Lobe Chat and n8n, in other words.

use reqwest::Method;
use serde_json::{Value, json};
use troupe_tests::api::Answer;
use troupe_tests::stage::Stage;
use troupe_tests::{ClusterOptions, Node, parts};

const QUESTION: &str = "what time is it in Tokyo?";

async fn node_with_time() -> Option<Node> {
    let time = parts::time()?;
    let node = Node::start().await;
    node.add_server("time", &time).await;
    Some(node)
}

async fn complete(node: &Node, messages: Value, members: Value) -> Value {
    let mut request = json!({"model": "troupe", "messages": messages});
    for (name, value) in members.as_object().unwrap() {
        request[name] = value.clone();
    }
    node.api.post("/v1/chat/completions", &request).await.ok()
}

/// A prompt as Open WebUI sends it after the first answer.
fn open_webui(task: &str, form: &str) -> Value {
    let chat = format!("USER: {QUESTION}\nASSISTANT: It is 21:30 in Tokyo.");
    let prompt = format!(
        "### Task:\n{task}\n### Guidelines:\n- Be accurate.\n### Output:\nJSON format: {form}\n### Chat History:\n<chat_history>\n{chat}\n</chat_history>"
    );
    json!([{"role": "user", "content": prompt}])
}

#[tokio::test]
async fn housekeeping_of_chat_programs_is_answered_from_its_text() {
    let Some(node) = node_with_time().await else {
        return;
    };
    let lobe = json!([
        {"role": "system", "content": "You summarize conversations. Generate a concise title.\n- Maximum 10 words"},
        {"role": "user", "content": format!("user: {QUESTION}\nassistant: It is 21:30.")}]);
    let libre = format!(
        "Provide a concise, 5-word-or-less title for the conversation.\n\nConversation:\nUser: {QUESTION}\nAI: 21:30."
    );
    let schema = json!({"type": "object", "properties": {"title": {"type": "string"}}});
    let format =
        json!({"response_format": {"type": "json_schema", "json_schema": {"name": "t", "schema": schema}}});
    let cases = [
        (
            open_webui("Create a title.", "{ \"title\": \"the title\" }"),
            json!({}),
            r#"{"title":"Time in Tokyo"}"#,
        ),
        (
            open_webui("Create tags.", "{ \"tags\": [\"a\", \"b\"] }"),
            json!({}),
            r#"{"tags":["General"]}"#,
        ),
        (
            open_webui("Suggest questions.", "{ \"follow_ups\": [\"A?\"] }"),
            json!({}),
            r#"{"follow_ups":["What time is it in London?","What time is it in New York?"]}"#,
        ),
        (
            open_webui("Create search queries.", "{ \"queries\": [\"a\"] }"),
            json!({}),
            r#"{"queries":["what time is it in Tokyo?"]}"#,
        ),
        (
            json!([{"role": "user", "content": libre}]),
            json!({}),
            "Time in Tokyo",
        ),
        (lobe.clone(), json!({}), "Time in Tokyo"),
        (lobe, format, r#"{"title":"Time in Tokyo"}"#),
    ];
    for (messages, members, expected) in cases {
        let answer = complete(&node, messages, members).await;
        assert_eq!(answer["choices"][0]["message"]["content"], expected, "{answer:#}");
        assert_eq!(answer["troupe"], Value::Null, "no turn: {answer:#}");
    }
    let title = open_webui("Create a title.", "{ \"title\": \"the title\" }");
    let request = json!({"model": "troupe", "stream": true, "messages": title});
    let streamed = Answer::of(
        node.api
            .request(Method::POST, "/v1/chat/completions")
            .json(&request),
    )
    .await;
    assert!(
        streamed.text.contains(r#"{\"title\":\"Time in Tokyo\"}"#)
            && streamed.text.ends_with("data: [DONE]\n\n"),
        "{streamed:?}"
    );
    let request = json!({"model": "troupe", "input": title});
    let response = node.api.post("/v1/responses", &request).await.ok();
    let text = &response["output"][0]["content"][0]["text"];
    assert_eq!(text, r#"{"title":"Time in Tokyo"}"#, "{response:#}");
}

/// A question behind passages, as Open WebUI sends it with documents or web search.
fn with_passages(passages: &str, question: &str) -> Value {
    let prompt = format!(
        "### Task:\nRespond to the user query using the provided context.\n\n<context>\n<source id=\"1\" name=\"office.md\">{passages}</source>\n</context>\n\n{question}"
    );
    json!([{"role": "user", "content": prompt}])
}

#[tokio::test]
async fn retrieved_passages_are_not_taken_for_the_question() {
    let Some(node) = node_with_time().await else {
        return;
    };
    let passage = "The travel budget of the Lisbon office is 4,000 euros. ";
    for passages in [passage.to_owned(), passage.repeat(2_000)] {
        let answer = complete(&node, with_passages(&passages, QUESTION), json!({})).await;
        assert_eq!(
            answer["troupe"]["calls"][0]["tool"], "get_current_time",
            "{answer:#}"
        );
    }
    let asked = with_passages(passage, "How large is the travel budget of the Lisbon office?");
    let answer = complete(&node, asked, json!({})).await;
    let text = answer["choices"][0]["message"]["content"].as_str().unwrap();
    assert!(text.contains("4,000 euros"), "{answer:#}");
    let pasted = format!(
        "{QUESTION}\n\n{}",
        "Some words that a person pasted. ".repeat(2_000)
    );
    let answer = complete(&node, json!([{"role": "user", "content": pasted}]), json!({})).await;
    assert_eq!(
        answer["troupe"]["calls"][0]["tool"], "get_current_time",
        "{answer:#}"
    );
}

async fn respond(node: &Node, request: Value) -> Value {
    node.api.post("/v1/responses", &request).await.ok()
}

#[tokio::test]
async fn instructions_reach_the_language_model() {
    let stage = Stage::start(&[]).await;
    let node = Node::start().await;
    node.add_url_server("shop", &stage.tools_url).await;
    node.cli(&["llm", "connect", &stage.model_url]).await.ok();
    let question = "show order 7";
    let messages =
        json!([{"role": "system", "content": "Answer in French."}, {"role": "user", "content": question}]);
    let request = json!({"model": "troupe", "input": question, "instructions": "Answer in Spanish."});
    complete(&node, messages, json!({})).await;
    respond(&node, request).await;
    let texts = stage.system_texts();
    for instructions in ["Answer in French.", "Answer in Spanish."] {
        assert!(
            texts.iter().any(|text| text.ends_with(instructions)),
            "{texts:#?}"
        );
    }
}

#[tokio::test]
async fn a_response_can_be_continued_at_every_node() {
    let Some(time) = parts::time() else {
        return;
    };
    let cluster = ClusterOptions::default().start(3).await;
    let [one, two, three] = &cluster.nodes[..] else {
        panic!("three nodes");
    };
    one.add_server("time", &time).await;
    for node in [one, two, three] {
        node.assert_has_tools("time").await;
    }
    let first = respond(one, json!({"model": "troupe", "input": QUESTION})).await;
    let id = first["id"].as_str().unwrap();
    for (node, place) in [(two, "Paris"), (three, "London")] {
        let request =
            json!({"model": "troupe", "input": format!("and in {place}?"), "previous_response_id": id});
        let next = respond(node, request).await;
        let text = next["output"][1]["content"][0]["text"].as_str().unwrap();
        assert!(text.contains(place), "{next:#}");
        let path = format!("/v1/responses/{}", next["id"].as_str().unwrap());
        let found = one.api.get(&path).await.ok();
        assert_eq!(found["output"], next["output"], "{found:#}");
        one.api.delete(&path).await.ok();
        assert_eq!(node.api.get(&path).await.status, 404);
    }
    let request = json!({"model": "troupe", "input": QUESTION, "store": false});
    let unstored = respond(two, request).await;
    let path = format!("/v1/responses/{}", unstored["id"].as_str().unwrap());
    assert_eq!(two.api.get(&path).await.status, 404);
}
