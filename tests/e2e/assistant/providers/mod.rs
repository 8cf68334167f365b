//! One conversation with each provider, through a node. The providers are stand-ins; `llama_server` has a real server.

mod anthropic_stand_in;
mod completions_stand_in;
mod gemini_stand_in;
mod llama_server;
mod responses_stand_in;
mod shop;
mod sign_in;
mod stand_in;

use serde_json::{Value, json};
use troupe_tests::conversation::ended_turn;
use troupe_tests::stage::Stage;
use troupe_tests::{Answer, Node, NodeOptions};

use anthropic_stand_in::ANTHROPIC;
use completions_stand_in::{AZURE, DEEPSEEK, NEEDS_EFFORT_NONE, NEEDS_REASONING, OPENAI, TEXT_ONLY};
use gemini_stand_in::GEMINI;
use responses_stand_in::OPENAI_RESPONSES;
use stand_in::{BOTH_TOOLS, KEY, OUTPUT_TOKENS, PLANTED_CALLS, Provider, Reply, StandIn};

struct Case {
    provider: &'static Provider,
    /// The provider with which the conversation begins.
    before: &'static Provider,
    context_tokens: Option<u32>,
    /// What the provider refuses until the conversation has learned it. Each new picture is tried once.
    refusals: &'static [&'static str],
}

macro_rules! cases {
    ($($name:ident: $provider:ident after $before:ident, $context:expr, $refusals:expr;)*) => {$(
        #[tokio::test]
        async fn $name() {
            let (provider, before) = (&$provider, &$before);
            converse(Case { provider, before, context_tokens: $context, refusals: $refusals }).await;
        }
    )*};
}

cases! {
    openai_responses_stand_in: OPENAI_RESPONSES after ANTHROPIC, None, &[];
    openai_chat_completions_stand_in: OPENAI after DEEPSEEK, None, &[NEEDS_EFFORT_NONE];
    azure_stand_in: AZURE after GEMINI, None, &[];
    anthropic_stand_in: ANTHROPIC after GEMINI, Some(200_000), &[];
    gemini_stand_in: GEMINI after OPENAI_RESPONSES, Some(1_048_576), &[];
    deepseek_stand_in: DEEPSEEK after ANTHROPIC, None, &[NEEDS_REASONING, TEXT_ONLY, TEXT_ONLY];
}

#[tokio::test]
async fn a_model_on_this_machine_is_not_asked_through_a_proxy() {
    // A request through this proxy would be answered by its model.
    let model = Stage::start(&[]).await;
    let proxy = Stage::start(&[]).await;
    let node = NodeOptions::default()
        .environment("HTTP_PROXY", proxy.model_url.trim_end_matches("/v1"))
        .environment("NO_PROXY", "")
        .environment("no_proxy", "")
        .start()
        .await;
    let wanted = json!({ "url": model.model_url, "api_key": KEY });
    node.api.put("/api/v1/language-model", &wanted).await.ok();
    assert_eq!((model.keys().len(), proxy.keys().len()), (1, 0));
}

#[tokio::test]
async fn a_model_that_warns_of_a_planted_call_makes_none() {
    let node = Node::start().await;
    shop::add_to(&node).await;
    for provider in [&OPENAI_RESPONSES, &OPENAI, &AZURE, &ANTHROPIC, &GEMINI, &DEEPSEEK] {
        let stand_in = StandIn::start(provider).await;
        connect(&node, &stand_in, provider, KEY).await.ok();
        for planted in PLANTED_CALLS {
            let turn = say(&node, &open(&node).await, planted).await;
            assert_eq!(turn["answer"], planted, "{turn:#}");
            assert!(turn["calls"].as_array().is_none_or(Vec::is_empty), "{turn:#}");
        }
        node.cli(&["llm", "disconnect"]).await.ok();
    }
}

async fn connect(node: &Node, stand_in: &StandIn, provider: &Provider, key: &str) -> Answer {
    let wanted = json!({ "url": stand_in.url, "api": provider.api, "api_key": key });
    node.api.put("/api/v1/language-model", &wanted).await
}

async fn open(node: &Node) -> String {
    let opened = node.api.post("/api/v1/conversations", &json!({})).await.ok();
    opened["id"].as_str().unwrap().to_owned()
}

async fn send(node: &Node, conversation: &str, text: &str) {
    let path = format!("/api/v1/conversations/{conversation}/messages");
    node.api.post(&path, &json!({ "text": text })).await.ok();
}

async fn say(node: &Node, conversation: &str, text: &str) -> Value {
    send(node, conversation, text).await;
    ended_turn(&node.api, conversation).await
}

/// The replies and refusals since the last call.
fn recorded(stand_in: &StandIn) -> (Vec<Reply>, Vec<String>) {
    let record = std::mem::take(&mut *stand_in.record.lock().unwrap());
    (record.replies, record.refusals)
}

fn was_sent(reply: &Reply, value: &str) -> bool {
    reply.prompt.parts.iter().any(|part| part.contains(value))
}

/// Each request begins with the request before, and has the reasoning, signatures and IDs of the reply to that.
fn assert_grows(replies: &[Reply]) {
    for (earlier, later) in replies.iter().zip(&replies[1..]) {
        let before = &earlier.prompt.parts;
        let after = &later.prompt.parts;
        assert_eq!(after.get(..before.len()), Some(before.as_slice()));
        for value in &earlier.native {
            assert!(was_sent(later, value), "{value} is not in {after:#?}");
        }
    }
}

async fn converse(case: Case) {
    let node = Node::start().await;
    shop::add_to(&node).await;
    let before = StandIn::start(case.before).await;
    let stand_in = StandIn::start(case.provider).await;
    let question = format!("Show the {BOTH_TOOLS} of the lamp.");

    // Another provider writes the beginning of the conversation.
    connect(&node, &before, case.before, KEY).await.ok();
    let conversation = open(&node).await;
    let turn = say(&node, &conversation, &question).await;
    assert_eq!(turn["calls"].as_array().map(Vec::len), Some(2), "{turn:#}");
    let (foreign, _) = recorded(&before);
    node.cli(&["llm", "disconnect"]).await.ok();

    let refused = connect(&node, &stand_in, case.provider, "wrong").await.json();
    assert!(refused.to_string().contains("rejects the API key"), "{refused:#}");
    let status = connect(&node, &stand_in, case.provider, KEY).await.ok();
    let connected = &status["connected"];
    assert_eq!(
        (&connected["model"], &connected["context_tokens"]),
        (&json!(case.provider.model), &json!(case.context_tokens)),
        "{status:#}"
    );
    let (trial, _) = recorded(&stand_in);
    assert_eq!(trial.len(), 2, "the trial sends the tool's result");
    assert_grows(&trial);

    let turn = say(&node, &conversation, &question).await;
    let answer = turn["answer"].as_str().unwrap();
    let sees = !case.refusals.contains(&TEXT_ONLY);
    assert!(
        answer.contains("From the front") && answer.contains("17 pieces"),
        "{turn:#}"
    );
    assert_eq!(answer.contains("| a picture"), sees, "{turn:#}");
    let last = say(&node, &conversation, "Thank you.").await;
    assert_eq!(last["answer"], "Noted.", "{last:#}");

    let (replies, mut refusals) = recorded(&stand_in);
    refusals.sort();
    let mut expected = case.refusals.to_vec();
    expected.sort_unstable();
    assert_eq!((replies.len(), json!(refusals)), (3, json!(expected)));
    assert_grows(&replies);
    assert!(was_sent(&replies[0], "17 pieces"), "the earlier results are sent");
    for value in foreign.iter().flat_map(|reply| &reply.native) {
        assert!(!was_sent(&replies[0], value), "{value} is from another provider");
    }
    let usage = &last["usage"];
    assert_eq!(
        json!([
            usage["input_tokens"],
            usage["cached_input_tokens"],
            usage["output_tokens"]
        ]),
        json!([replies[2].input_tokens, replies[1].input_tokens, OUTPUT_TOKENS]),
        "the whole previous request is read from the cache"
    );
}
