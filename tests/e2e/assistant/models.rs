//! Several language models: the list, the choice, the fallback, and tokens and cost with their limits.

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use troupe_tests::api::{Answer, Api};
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::stage::Stage;
use troupe_tests::{ClusterOptions, Node, cli, eventually};

/// Takes two requests to the model: one for the call, one for the answer.
const QUESTION: &str = "show order 7";
/// Names of models often have a slash.
const LARGE: &str = "acme/large";

/// The default model `small` is free; a request to [`LARGE`] costs 0.01.
struct Models {
    small: Stage,
    large: Stage,
}

impl Models {
    async fn connect(node: &Node) -> Self {
        let small = Stage::start(&[]).await;
        let large = Stage::start(&[]).await;
        node.add_url_server("shop", &small.tools_url).await;
        let first = json!({ "url": small.model_url, "name": "small", "api_key": "key-of-small" });
        node.api.put("/api/v1/language-model", &first).await.ok();
        let key_file = node.scratch().join("key");
        std::fs::write(&key_file, "key-of-large").unwrap();
        let add = format!(
            "llm add {} --name {LARGE} --key-file {} --input-price 2 --cached-input-price 0.5 --output-price 25 --context 64000",
            large.model_url,
            key_file.display()
        );
        run(node, &add).await;
        small.report(json!({ "prompt_tokens": 5_000, "completion_tokens": 10 }));
        let cached = json!({ "cached_tokens": 3_000 });
        large.report(
            json!({ "prompt_tokens": 7_000, "completion_tokens": 20, "prompt_tokens_details": cached }),
        );
        Self { small, large }
    }
}

async fn run(node: &Node, command: &str) -> String {
    node.cli(&command.split(' ').collect::<Vec<_>>()).await.ok()
}

/// Adds a user, and returns the user's key.
async fn user(node: &Node, name: &str, groups: &[&str]) -> String {
    let user = json!({ "name": name, "groups": groups });
    node.api.post("/api/v1/users", &user).await.ok();
    let key = json!({ "name": format!("{name}-key"), "role": "user", "user": name });
    let made = node.api.post("/api/v1/keys", &key).await.ok();
    made["key"].as_str().unwrap().to_owned()
}

async fn ask(api: &Api, model: &str) -> Value {
    let question = json!({ "text": QUESTION, "model": model });
    api.post("/api/v1/ask", &question).await.ok()
}

fn assert_answered(turn: &Value, model: &str) {
    assert_eq!(turn["answer"], "Order 7 is done.", "{turn:#}");
    assert_eq!(turn["usage"]["model"], model, "{turn:#}");
}

fn assert_refused(turn: &Value, limit: &str) {
    assert_eq!(turn["problem"]["code"], "T4013", "{turn:#}");
    let detail = turn["problem"]["detail"].as_str().unwrap();
    assert!(
        detail.contains(&format!("{limit} is reached; retry in")),
        "{detail}"
    );
}

async fn used(api: &Api) -> Value {
    api.get("/api/v1/me/limits").await.ok()["items"][0]["used"].clone()
}

#[tokio::test]
async fn a_person_chooses_a_model_by_name_and_the_conversation_keeps_it() {
    let mut node = Node::start().await;
    let models = Models::connect(&node).await;
    let key = user(&node, "ada", &[]).await;
    node.kill().await;
    node.start_again().await;
    node.wait_tools("shop").await;
    let ada = node.api.with_key(Some(&key));
    let listed = ada.get("/api/v1/language-models").await.ok();
    let names = json!([{ "name": "small", "is_default": true }, { "name": LARGE, "is_default": false }]);
    assert_eq!(listed["items"], names);
    assert_eq!(ada.get("/api/v1/language-model").await.status, 403);

    assert_answered(&node.ask(QUESTION).await, "small");
    let first = ask(&ada, LARGE).await;
    let usage = json!({
        "model": LARGE, "input_tokens": 14_000, "cached_input_tokens": 6_000, "output_tokens": 40, "cost": 0.02, "estimated": false
    });
    assert_eq!(first["usage"], usage, "{first:#}");
    let again = json!({ "text": QUESTION, "conversation_id": first["conversation_id"] });
    assert_answered(&ada.post("/api/v1/ask", &again).await.ok(), LARGE);
    assert_eq!(Vec::from_iter(models.small.keys()), ["key-of-small"]);
    assert_eq!(Vec::from_iter(models.large.keys()), ["key-of-large"]);

    let asked = ["ask", "--model", LARGE, QUESTION];
    let printed = cli::run_with_key(&node.data(), Some(&key), &asked).await.ok();
    let details = "acme/large: 14000 input tokens (6000 cached), 40 output tokens, cost 0.02";
    assert!(printed.contains(details), "{printed}");
    let refused = node.cli(&["ask", "--model", "huge", QUESTION]).await.failed();
    assert!(
        refused.contains("connected models: small, acme/large"),
        "{refused}"
    );

    let shown = run(&node, "llm show").await;
    assert!(
        shown.contains("context 64000 tokens") && !shown.contains("key-of"),
        "{shown}"
    );
    run(&node, "llm set --default acme/large").await;
    assert_eq!(run(&node, "llm list").await.trim(), "acme/large (default)\nsmall");
    run(&node, "llm remove acme/large").await;
    assert_answered(&ada.post("/api/v1/ask", &again).await.ok(), "small");
    let secrets = run(&node, "secret list").await;
    assert_eq!(secrets.matches("language-model/").count(), 1, "{secrets}");
    node.wait_audited("action=language_model", "language_model.remove")
        .await;
    let audit = run(&node, "audit").await;
    for action in ["connect", "add", "change", "remove"] {
        assert!(audit.contains(&format!("language_model.{action}")), "{audit}");
    }
}

#[tokio::test]
async fn the_fallback_answers_with_the_instructions_and_the_status_names_the_cause() {
    let node = Node::start().await;
    let models = Models::connect(&node).await;
    let instructions = "State prices in euros.";
    let set = [
        "llm",
        "set",
        "--fallback",
        "small",
        "--instructions",
        instructions,
    ];
    node.cli(&set).await.ok();
    models.large.refuse(Some(StatusCode::PAYMENT_REQUIRED));
    assert_answered(&ask(&node.api, LARGE).await, "small");
    let texts = models.small.system_texts();
    assert!(texts.iter().any(|text| text.contains(instructions)), "{texts:?}");
    // A check that only lists the endpoint's models does not end the warning.
    for command in ["llm show", "status"] {
        let printed = run(&node, command).await;
        assert!(printed.contains("The credit is used up"), "{printed}");
        assert_eq!(printed.matches("unavailable").count(), 1, "{printed}");
    }
    models.large.refuse(None);
    eventually("the chosen model answers again", SETTLED_WITHIN, async || {
        (ask(&node.api, LARGE).await["usage"]["model"] == LARGE).then_some(())
    })
    .await;
    let status = run(&node, "status").await;
    assert!(!status.contains("unavailable"), "{status}");
}

#[tokio::test]
async fn a_model_from_the_file_has_the_fallback_and_the_instructions() {
    let own = Stage::start(&[]).await;
    let other = Stage::start(&[]).await;
    let options = troupe_tests::NodeOptions::default()
        .environment("TROUPE_ROUTER_PLANNER_URL", &own.model_url)
        .environment("TROUPE_ROUTER_PLANNER_MODEL", "own")
        .environment("TROUPE_ROUTER_PLANNER_EXTRA", r#"{"seed": 7}"#);
    let node = options.start().await;
    node.add_url_server("shop", &own.tools_url).await;
    run(&node, &format!("llm add {}", other.model_url)).await;
    let shown = run(&node, "llm set --fallback scripted --instructions Whisper.").await;
    assert!(
        shown.contains(r#"extra {"seed":7}"#) && shown.contains("default: own"),
        "{shown}"
    );
    assert_answered(&node.ask(QUESTION).await, "own");
    assert!(own.system_texts().iter().any(|text| text.contains("Whisper.")));
    own.refuse(Some(StatusCode::PAYMENT_REQUIRED));
    assert_answered(&node.ask(QUESTION).await, "scripted");
}

#[tokio::test]
async fn invalid_settings_are_refused_with_the_field() {
    let node = Node::start().await;
    let models = Models::connect(&node).await;
    for (field, value) in [
        ("name", json!("..")),
        ("prices", json!({ "input": -1, "output": 1 })),
        ("context_override", json!(0)),
        ("extra", json!({ "stop": "x".repeat(20_000) })),
    ] {
        let wrong = json!({ "url": models.small.model_url, field: value });
        let refused = node.api.post("/api/v1/language-models", &wrong).await;
        assert!(
            refused.status == 422 && refused.text.contains(&format!("`{field}")),
            "{refused:?}"
        );
    }
    for wrong in [
        json!({ "default": "huge" }),
        json!({ "fallback": "huge" }),
        json!({ "instructions": "x".repeat(40_000) }),
    ] {
        assert_eq!(node.api.patch("/api/v1/language-model", &wrong).await.status, 422);
    }
    run(&node, "llm disconnect").await;
    assert_eq!(node.api.get("/api/v1/language-models").await.ok()["total"], 0);
}

#[tokio::test]
async fn the_openai_api_and_the_metrics_have_the_models_and_their_tokens() {
    let node = Node::start().await;
    let _models = Models::connect(&node).await;
    let listed = node.api.get("/v1/models").await.ok();
    let ids: Vec<&Value> = listed["data"]
        .as_array()
        .unwrap()
        .iter()
        .map(|model| &model["id"])
        .collect();
    assert_eq!(ids[..3], ["troupe", "small", LARGE]);

    let chat = |model: &str| json!({ "model": model, "messages": [{ "role": "user", "content": QUESTION }] });
    let usage = json!({
        "prompt_tokens": 14_000, "completion_tokens": 40, "total_tokens": 14_040, "prompt_tokens_details": { "cached_tokens": 6_000 }
    });
    let whole = node.api.post("/v1/chat/completions", &chat(LARGE)).await.ok();
    assert_eq!(whole["usage"], usage, "{whole:#}");
    let mut streamed = chat("troupe/acme/large");
    streamed["stream"] = json!(true);
    streamed["stream_options"] = json!({ "include_usage": true });
    let streamed = node.api.post("/v1/chat/completions", &streamed).await.text;
    let last = streamed.lines().rfind(|line| line.starts_with("data: {"));
    let last: Value = serde_json::from_str(&last.unwrap()["data: ".len()..]).unwrap();
    assert_eq!(last["usage"], usage, "{streamed}");
    let by_default = node.api.post("/v1/chat/completions", &chat("troupe")).await.ok();
    assert_eq!(by_default["usage"]["total_tokens"], 10_020);
    let unknown = node.api.post("/v1/chat/completions", &chat("huge")).await;
    assert!(
        unknown.status == 404 && unknown.text.contains("troupe, small, acme/large"),
        "{unknown:?}"
    );

    let asked = json!({ "model": LARGE, "input": QUESTION });
    let response = node.api.post("/v1/responses", &asked).await.ok();
    let path = format!("/v1/responses/{}", response["id"].as_str().unwrap());
    for response in [response, node.api.get(&path).await.ok()] {
        assert_eq!(response["model"], LARGE);
        assert_eq!(response["usage"]["total_tokens"], 14_040);
        assert_eq!(response["usage"]["input_tokens_details"]["cached_tokens"], 6_000);
    }

    let all_input = r#"troupe_endpoint_input_tokens_total{endpoint="planner"} 52000"#;
    let metrics = node.api.get("/metrics").await.text;
    for line in [
        r#"troupe_model_input_tokens_total{model="acme/large"} 42000"#,
        r#"troupe_model_cached_input_tokens_total{model="acme/large"} 18000"#,
        r#"troupe_model_cost_total{model="acme/large"} 0.06"#,
        r#"troupe_model_output_tokens_total{model="small"} 20"#,
        all_input,
    ] {
        assert!(metrics.lines().any(|found| found == line), "{line} is missing");
    }
    run(&node, "llm remove acme/large").await;
    assert!(
        node.api.get("/metrics").await.text.contains(all_input),
        "a counter does not fall"
    );
}

#[tokio::test]
async fn a_token_limit_stops_one_person_after_the_request_that_exceeds_it() {
    let node = Node::start().await;
    let models = Models::connect(&node).await;
    let ada = node.api.with_key(Some(&user(&node, "ada", &[]).await));
    let bob = node.api.with_key(Some(&user(&node, "bob", &[]).await));
    run(&node, "limit set ada --tokens 11000/day --user ada").await;
    // A limit on calls counts no request to a model.
    run(&node, "limit set calls --calls 1/day --user bob").await;
    let title = format!(
        "Provide a concise, 5-word-or-less title for the conversation.\n\nConversation:\nUser: {QUESTION}"
    );
    let titled = json!({ "model": "troupe", "messages": [{ "role": "user", "content": title }] });
    ada.post("/v1/chat/completions", &titled).await.ok();
    assert_eq!(used(&ada).await, 5_010.0);
    assert_answered(&ask(&ada, "small").await, "small");
    assert_eq!(used(&ada).await, 15_030.0);

    let requests = async || {
        let metrics = node.api.get("/metrics").await.text;
        let mut lines = metrics.lines();
        let line = lines.find(|line| line.starts_with("troupe_endpoint_requests_answered_total"));
        line.unwrap().to_owned()
    };
    let before = requests().await;
    for model in ["small", LARGE] {
        assert_refused(&ask(&ada, model).await, "limit \"ada\" (11000 tokens per day)");
    }
    ada.post("/v1/chat/completions", &titled).await.ok();
    assert_eq!(requests().await, before);
    assert_eq!(models.small.calls("show_order", 7), 1);
    assert_answered(&ask(&bob, "small").await, "small");
    run(&node, "limit set ada --tokens 30000/day").await;
    assert_answered(&ask(&ada, "small").await, "small");
}

#[tokio::test]
async fn a_group_shares_a_budget_on_all_nodes_also_after_the_loss_of_one() {
    let mut cluster = ClusterOptions::default().start(3).await;
    let first = &cluster.nodes[0];
    let _models = Models::connect(first).await;
    run(first, "group add sales").await;
    let keys = [
        user(first, "ada", &["sales"]).await,
        user(first, "bob", &["sales"]).await,
    ];
    run(first, "limit set sales --model-cost 0.06/month --group sales").await;
    for (node, key) in cluster.nodes.iter().zip(keys.iter().cycle()) {
        node.assert_has_tools("shop").await;
        assert_answered(&ask(&node.api.with_key(Some(key)), LARGE).await, LARGE);
    }
    cluster.kill(0).await;
    cluster.wait_settled().await;
    for (node, key) in cluster.nodes[1..].iter().zip(&keys) {
        let api = node.api.with_key(Some(key));
        assert_refused(
            &ask(&api, LARGE).await,
            "limit \"sales\" (a model cost of 0.06 per month)",
        );
        assert_eq!(used(&api).await, 0.06);
        assert_answered(&ask(&api, "small").await, "small");
        assert_answered(&ask(&node.api, LARGE).await, LARGE);
    }
}

#[tokio::test]
async fn an_edit_of_a_model_undoes_no_other_one() {
    let node = Node::start().await;
    let models = Models::connect(&node).await;
    let edit = async |seen: &Answer, context: u32| {
        let request = node.api.request(Method::POST, "/api/v1/language-models");
        let body = json!({ "url": models.small.model_url, "name": "small", "context_override": context });
        Answer::of(request.header("if-match", &seen.headers["etag"]).json(&body)).await
    };
    let stale = node.api.get("/api/v1/language-models/small").await;
    edit(&stale, 8_000).await.ok();
    edit(&stale, 9_000).await.problem(412, "T1021");
    let present = node.api.get("/api/v1/language-models/small").await;
    assert_eq!(present.json()["context_override"], 8_000);
    edit(&present, 9_000).await.ok();
    assert_eq!(node.api.get("/api/v1/language-models/none").await.status, 404);
}
