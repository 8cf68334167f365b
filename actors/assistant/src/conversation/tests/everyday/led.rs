//! The everyday questions with a language model that leads each turn.

use std::sync::Arc;

use axum::extract::State;
use axum::routing::post;
use axum::{Json, Router};
use parking_lot::Mutex;
use serde_json::json;
use tokio::net::TcpListener;
use tokio_util::task::AbortOnDropHandle;
use url::Url;

use super::*;
use crate::router::planner::chat::{ChatClient, EndpointSettings, rules};
use crate::router::planner::endpoint::EndpointPlanner;

/// A model without ideas of its own: it calls the last tool, then tells the result. It keeps what no provider would accept.
#[derive(Default)]
struct PlainModel {
    broken: Mutex<Vec<String>>,
    /// Whether each reply ends at a token limit.
    is_cut_off: bool,
}

impl PlainModel {
    #[expect(clippy::disallowed_methods, reason = "the server ends with its handle")]
    async fn start(self: &Arc<Self>) -> (Arc<ChatClient>, AbortOnDropHandle<()>) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let base_url = Url::parse(&format!("http://{}/v1", listener.local_addr().unwrap())).unwrap();
        let app = Router::new()
            .route("/v1/chat/completions", post(complete))
            .with_state(Arc::clone(self));
        let server = tokio::spawn(async move { axum::serve(listener, app).await.unwrap() });
        let settings = EndpointSettings::new(base_url, "plain", PATIENCE);
        (ChatClient::new(settings).unwrap(), AbortOnDropHandle::new(server))
    }
}

async fn complete(State(model): State<Arc<PlainModel>>, Json(request): Json<Value>) -> Json<Value> {
    let messages = request["messages"].as_array().unwrap();
    let tools = request["tools"].as_array().cloned().unwrap_or_default();
    for tool in &tools {
        model.broken.lock().extend(rules::broken_by(&tool["function"]));
    }
    let roles: Vec<&str> = messages
        .iter()
        .filter_map(|message| message["role"].as_str())
        .collect();
    if roles
        .windows(2)
        .any(|pair| pair[0] == pair[1] && pair[0] != "tool")
    {
        model.broken.lock().push(format!("roles {roles:?}"));
    }
    let last = messages.last().unwrap();
    let text = last["content"].as_str().unwrap_or_default();
    let tool = tools
        .iter()
        .rfind(|tool| tool["function"]["name"] != "find_tools");
    let said = match tool.filter(|_| request["tool_choice"] == "auto" && last["role"] == "user") {
        Some(tool) => called(&tool["function"], text),
        None => json!({ "role": "assistant", "content": format!("The result: {text}") }),
    };
    let finish_reason = if model.is_cut_off { "length" } else { "stop" };
    Json(json!({ "choices": [{ "message": said, "finish_reason": finish_reason }] }))
}

/// A call with a value for each required argument.
fn called(function: &Value, text: &str) -> Value {
    let parameters = &function["parameters"];
    let names = parameters["required"].as_array().cloned().unwrap_or_default();
    let arguments: Arguments = names
        .iter()
        .map(|name| {
            let name = name.as_str().unwrap();
            (name.to_owned(), value(&parameters["properties"][name], text))
        })
        .collect();
    let function = json!({ "name": function["name"], "arguments": Value::Object(arguments).to_string() });
    json!({ "role": "assistant", "tool_calls": [{ "id": "1", "type": "function", "function": function }] })
}

fn value(schema: &Value, text: &str) -> Value {
    match schema["type"].as_str() {
        Some("string") => schema["enum"].get(0).cloned().unwrap_or_else(|| json!(text)),
        Some("integer" | "number") => json!(1),
        Some("boolean") => json!(true),
        Some("array") => json!([value(&schema["items"], text)]),
        Some("object") => {
            let names = schema["required"].as_array().cloned().unwrap_or_default();
            let names = names.iter().filter_map(Value::as_str);
            names
                .map(|name| (name.to_owned(), value(&schema["properties"][name], text)))
                .collect()
        }
        _ => value(&schema["anyOf"][0], text),
    }
}

/// A node with ten servers whose turns are led by the planner's model.
async fn node_led_by(planner: Arc<EndpointPlanner>, store: &Store) -> Node {
    let system = System::new(SystemConfig::default());
    let servers = Arc::new(TenServers::new());
    let servers_count = servers.live().len() as u32 + 1;
    let services = RouterServices {
        servers,
        embedder: Embedder::start(OwnModel::English, Vec::new()),
        kept: None,
        planner,
        policy: Arc::new(|_, _| true),
        tool_prior: Arc::new(|_| 0.0),
    };
    let (virtual_spec, virtual_servers) =
        virtual_servers::child(&system, ActorPath::new("node/virtual_servers"), store);
    let (router, router_spec) = RouterHandle::build(&system, ActorPath::new("node/router"), services);
    let services = ConversationServices {
        for_model: Default::default(),
        store: store.clone(),
        router: router.clone(),
        caller: Arc::new(Willing),
        eyes: Arc::new(crate::screen::Blind),
        settings: ConversationSettings::default(),
        virtual_servers,
        cluster: alone(),
        documents: Arc::new(|_, _| false),
        reranker: Reranker::new(Vec::new()),
    };
    let path = ActorPath::new("node/conversations");
    let (conversations, spec) = ConversationsHandle::build(&system, path, services).unwrap();
    let root = testkit::start(&system, vec![virtual_spec, router_spec, spec])
        .await
        .unwrap();
    let has_read = || router.status().progress.servers == servers_count;
    eventually(PATIENCE, has_read).await.unwrap();
    Node {
        conversations,
        system,
        root,
    }
}

#[tokio::test]
async fn every_question_ends_in_an_answer() {
    let (_folder, store) = store();
    let model = Arc::new(PlainModel::default());
    let (client, _server) = model.start().await;
    let planner = EndpointPlanner::new(client, Arc::new(RulesPlanner));
    let node = node_led_by(planner, &store).await;
    let questions = [
        include_str!("../../../../../../tests/questions/tuning.jsonl"),
        include_str!("../../../../../../tests/questions/kept.jsonl"),
    ];
    let mut bad = Vec::new();
    for line in questions.into_iter().flat_map(str::lines) {
        let question: Value = serde_json::from_str(line).unwrap();
        let mut id = None;
        for message in question["say"].as_array().unwrap() {
            let message = message.as_str().unwrap();
            let answer = node.conversations.ask(message, id, &ada(), soon()).await.unwrap();
            id = Some(answer.conversation_id);
            let turn = answer.turn;
            let is_good = matches!(
                turn.status,
                TurnStatus::Answered | TurnStatus::ApprovalNeeded | TurnStatus::ArgumentNeeded
            );
            if !is_good || turn.answer.trim().is_empty() || turn.answer.contains("endpoint") {
                bad.push(format!("{message}\n    {} {}", turn.status, turn.answer));
            }
        }
    }
    assert!(
        bad.is_empty(),
        "{} questions without an answer:\n{}",
        bad.len(),
        bad.join("\n")
    );
    let broken = model.broken.lock().clone();
    assert!(broken.is_empty(), "{broken:#?}");
}

#[tokio::test]
async fn an_answer_at_the_token_limit_says_so() {
    let (_folder, store) = store();
    let model = Arc::new(PlainModel {
        is_cut_off: true,
        ..PlainModel::default()
    });
    let (client, _server) = model.start().await;
    let planner = EndpointPlanner::new(client, Arc::new(RulesPlanner));
    let node = node_led_by(planner, &store).await;
    let question = "what time is it in Tokyo?";
    let asked = node.conversations.ask(question, None, &ada(), soon()).await;
    let answer = asked.unwrap().turn.answer;
    assert!(
        answer.starts_with("The result: ")
            && answer.ends_with("(The answer is incomplete: the language model reached its token limit.)"),
        "{answer}"
    );
}
