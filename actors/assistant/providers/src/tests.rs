#![allow(clippy::unwrap_used)]

mod endings;
mod own_apis;
mod refusals;

use std::collections::VecDeque;

use axum::body::Body;
use axum::extract::State;
use axum::response::Response;
use axum::routing::post;
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio_util::task::AbortOnDropHandle;

use super::*;

/// What the scripted endpoint answers to one request.
pub(crate) struct Answer {
    status: u16,
    headers: Vec<(&'static str, String)>,
    body: String,
}

impl Answer {
    pub fn json(body: Value) -> Self {
        Self {
            status: 200,
            headers: vec![("content-type", "application/json".to_owned())],
            body: body.to_string(),
        }
    }

    /// A stream of these pieces, as they are.
    fn events(pieces: &[&str]) -> Self {
        Self {
            status: 200,
            headers: vec![("content-type", "text/event-stream; charset=utf-8".to_owned())],
            body: pieces.iter().map(|piece| format!("data: {piece}\n\n")).collect(),
        }
    }

    pub fn status(mut self, status: u16) -> Self {
        self.status = status;
        self
    }

    fn header(mut self, name: &'static str, value: &str) -> Self {
        self.headers.push((name, value.to_owned()));
        self
    }
}

struct Scene {
    answers: Mutex<VecDeque<Answer>>,
    seen: Mutex<Vec<Value>>,
}

/// An endpoint that answers each request with the next answer and keeps what it was sent.
pub(crate) struct Script {
    url: Url,
    scene: Arc<Scene>,
    _server: AbortOnDropHandle<()>,
}

impl Script {
    #[expect(clippy::disallowed_methods, reason = "the endpoint ends with the script")]
    pub async fn start(answers: Vec<Answer>) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = Url::parse(&format!("http://{}/v1", listener.local_addr().unwrap())).unwrap();
        let scene = Arc::new(Scene {
            answers: Mutex::new(answers.into()),
            seen: Mutex::default(),
        });
        let app = axum::Router::new()
            .fallback(post(answer))
            .with_state(Arc::clone(&scene));
        let server = tokio::spawn(async move { axum::serve(listener, app).await.unwrap() });
        Self {
            url,
            scene,
            _server: AbortOnDropHandle::new(server),
        }
    }

    /// The requests so far.
    pub fn seen(&self) -> Vec<Value> {
        self.scene.seen.lock().clone()
    }
}

async fn answer(State(scene): State<Arc<Scene>>, request: axum::Json<Value>) -> Response {
    scene.seen.lock().push(request.0);
    let answer = scene.answers.lock().pop_front().expect("a request too many");
    let mut response = Response::builder().status(answer.status);
    for (name, value) in answer.headers {
        response = response.header(name, value);
    }
    response.body(Body::from(answer.body)).unwrap()
}

fn settings(script: &Script) -> EndpointSettings {
    EndpointSettings {
        prices: Prices {
            input: 2.0,
            cached_input: None,
            output: 10.0,
        },
        ..EndpointSettings::new(script.url.clone(), "m", Duration::from_secs(60))
    }
}

pub(crate) fn client(script: &Script) -> Arc<ChatClient> {
    ChatClient::new(settings(script)).unwrap()
}

fn request(messages: Vec<ChatMessage>) -> ChatRequest {
    let now = FunctionTool {
        name: "time__now".to_owned(),
        description: String::new(),
        parameters: json!({ "type": "object" }),
    };
    ChatRequest {
        messages,
        tools: vec![now],
        ..ChatRequest::default()
    }
}

fn user(text: &str) -> ChatMessage {
    ChatMessage::User(text.to_owned())
}

/// A reply that no model wrote, with a call for each ID.
fn calling(ids: &[&str]) -> ChatMessage {
    let call = |id: &&str| FunctionCall {
        id: (*id).to_owned(),
        name: "time__now".to_owned(),
        arguments: Map::new(),
    };
    ChatMessage::Assistant {
        text: String::new(),
        calls: ids.iter().map(call).collect(),
        native: None,
    }
}

fn replied(reply: ChatReply) -> ChatMessage {
    let ChatReply {
        text, calls, native, ..
    } = reply;
    ChatMessage::Assistant { text, calls, native }
}

fn result(id: &str, text: &str) -> ChatMessage {
    ChatMessage::Tool {
        call_id: id.to_owned(),
        text: text.to_owned(),
        is_error: false,
    }
}

fn refusal(status: u16, message: &str) -> Answer {
    Answer::json(json!({"error": {"message": message}})).status(status)
}

async fn ask(client: &ChatClient, request: &ChatRequest) -> Result<ChatReply, EndpointError> {
    let deadline = Deadline::within(Duration::from_secs(60));
    client
        .complete(request, &mut |_| (), &mut TokenUsage::default(), deadline)
        .await
}

async fn complete(client: &ChatClient) -> (Result<ChatReply, EndpointError>, Vec<String>) {
    let request = request(vec![user("hello")]);
    let mut streamed = Vec::new();
    let deadline = Deadline::within(Duration::from_secs(60));
    let reply = client
        .complete(
            &request,
            &mut |text| streamed.push(text.to_owned()),
            &mut TokenUsage::default(),
            deadline,
        )
        .await;
    (reply, streamed)
}

const HEL: &str = r#"{"choices":[{"delta":{"role":"assistant","content":"Hel"}}]}"#;
const LO: &str = r#"{"choices":[{"delta":{"content":"lo"},"finish_reason":"stop"}]}"#;
const STOP: &str = r#"{"choices":[{"delta":{},"finish_reason":"stop"}]}"#;
const COUNTED: &str = r#"{"choices":[],"usage":{"prompt_tokens":1000,"completion_tokens":50}}"#;

#[tokio::test]
async fn text_is_handed_on_as_it_comes_and_tokens_are_counted() {
    let script = Script::start(vec![Answer::events(&[HEL, LO, COUNTED, "[DONE]"])]).await;
    let client = client(&script);
    let (reply, streamed) = complete(&client).await;
    let reply = reply.unwrap();
    assert_eq!(
        (reply.text.as_str(), streamed),
        ("Hello", vec!["Hel".to_owned(), "lo".to_owned()])
    );
    assert_eq!((reply.usage.input_tokens, reply.usage.is_estimate), (1000, false));
    let totals = client.totals();
    assert_eq!((totals.answered, totals.output_tokens), (1, 50));
    assert!((totals.cost - 0.0025).abs() < 1e-9, "{}", totals.cost);
}

#[tokio::test]
async fn a_server_that_does_not_stream_is_understood_and_its_tokens_estimated() {
    let whole =
        json!({"choices": [{"message": {"role": "assistant", "content": "Hello"}, "finish_reason": "stop"}]});
    let script = Script::start(vec![Answer::json(whole)]).await;
    let (reply, streamed) = complete(&client(&script)).await;
    let reply = reply.unwrap();
    assert_eq!(
        (reply.text.as_str(), streamed.concat().as_str()),
        ("Hello", "Hello")
    );
    assert!(
        reply.usage.is_estimate && reply.usage.output_tokens == 2,
        "{reply:?}"
    );
}

#[tokio::test]
async fn a_self_hosted_model_gets_a_low_temperature() {
    let script = Script::start(vec![Answer::events(&[HEL, LO])]).await;
    let deadline = Deadline::within(Duration::from_secs(60));
    let request = request(vec![user("hello")]);
    let mut spent = TokenUsage::default();
    let client = client(&script);
    client
        .complete(&request, &mut |_| (), &mut spent, deadline)
        .await
        .unwrap();
    assert_eq!(script.seen()[0]["temperature"], 0.2);
}

#[tokio::test]
async fn overload_passes_and_a_member_that_is_refused_is_left_out() {
    let refused = json!({"error": {"message": "Unsupported value: 'temperature' does not support 0"}});
    let script = Script::start(vec![
        Answer::json(json!({"error": "busy"}))
            .status(429)
            .header("retry-after", "0"),
        Answer::json(refused).status(400),
        Answer::events(&[HEL, LO]),
    ])
    .await;
    let client = client(&script);
    let deadline = Deadline::within(Duration::from_secs(60));
    let reply = client
        .complete_exactly(&request(vec![user("hello")]), deadline)
        .await;
    assert_eq!(reply.unwrap().text, "Hello");
    assert_eq!((client.totals().retries, client.totals().failed), (1, 0));
    let seen = script.seen();
    assert!(seen[1].get("temperature").is_some() && seen[2].get("temperature").is_none());
    assert!(seen[2].get("stream_options").is_some());
}

#[tokio::test]
async fn a_failure_is_known_until_a_request_succeeds() {
    let starting = || Answer::json(json!({"error": "starting"})).status(503);
    let refused = Answer::json(json!({"error": "no credit"})).status(402);
    let mut answers: Vec<Answer> = (0..3).map(|_| starting()).collect();
    answers.extend([Answer::events(&[HEL, LO]), refused]);
    let script = Script::start(answers).await;
    let client = client(&script);
    assert_eq!(client.outage(), None);
    assert!(complete(&client).await.0.is_err());
    assert_eq!(client.outage(), Some(Outage::Status(503)));
    assert!(complete(&client).await.0.is_ok());
    assert_eq!(client.outage(), None);
    assert!(complete(&client).await.0.is_err());
    client.checked(None);
    let status = 402;
    let detail = "no credit".to_owned();
    assert_eq!(client.outage(), Some(Outage::Refused { status, detail }));
}

#[tokio::test]
async fn a_check_of_the_server_says_nothing_about_a_silent_model() {
    let client = client(&Script::start(Vec::new()).await);
    client.checked(Some(Outage::Status(502)));
    client.checked(None);
    assert_eq!(client.outage(), None);
    client.checked(Some(Outage::Late));
    client.checked(None);
    assert_eq!(client.outage(), Some(Outage::Late));
}

#[tokio::test]
async fn calls_in_the_text_are_made_and_not_shown() {
    let piece = |text: &str| json!({"choices": [{"delta": {"content": text}}]}).to_string();
    let pieces = [
        "I look.\n<tool",
        "_call>{\"name\": ",
        "\"time__now\"}</tool_call>",
    ]
    .map(piece);
    let pieces: Vec<&str> = pieces
        .iter()
        .map(String::as_str)
        .chain([STOP, "[DONE]"])
        .collect();
    let script = Script::start(vec![Answer::events(&pieces)]).await;
    let (reply, streamed) = complete(&client(&script)).await;
    let reply = reply.unwrap();
    assert_eq!(
        (reply.text.as_str(), streamed.concat().as_str()),
        ("I look.\n", "I look.\n")
    );
    assert_eq!(
        (reply.calls.len(), reply.calls[0].name.as_str()),
        (1, "time__now")
    );
}

#[tokio::test]
async fn no_text_is_a_call_once_the_server_has_read_one_itself() {
    let written = r#"<tool_call>{"name": "time__now"}</tool_call>"#;
    let call = json!({"index": 0, "id": "a", "function": {"name": "time__now", "arguments": "{}"}});
    let [both, text] = [
        json!({"content": written, "tool_calls": [call]}),
        json!({"content": written}),
    ]
    .map(|delta| json!({"choices": [{"delta": delta}]}).to_string());
    let answers = [&both, &text, &both].map(|piece| Answer::events(&[piece, STOP, "[DONE]"]));
    let script = Script::start(answers.into()).await;
    let client = client(&script);
    for expected in [("", 1), (written, 0), ("", 1)] {
        let reply = complete(&client).await.0.unwrap();
        assert_eq!((reply.text.as_str(), reply.calls.len()), expected);
    }
}

#[tokio::test]
async fn thoughts_without_an_opening_tag_are_handed_on_only_the_first_time() {
    let piece = |text: &str| json!({"choices": [{"delta": {"content": text}}]}).to_string();
    let pieces = ["They greet", " me.\n</thi", "nk>\n\nHel", "lo"].map(piece);
    let thinking: Vec<&str> = pieces
        .iter()
        .map(String::as_str)
        .chain([STOP, "[DONE]"])
        .collect();
    let plain = [HEL, LO, "[DONE]"];
    let script = Script::start(vec![
        Answer::events(&thinking),
        Answer::events(&thinking),
        Answer::events(&plain),
        Answer::events(&plain),
    ])
    .await;
    let client = client(&script);
    for (expected, began_with_thoughts) in [
        (vec!["They greet", " me.\n</thi", "Hel", "lo"], true),
        (vec!["Hel", "lo"], true),
        // The model does not think any more: the text is withheld once.
        (vec!["Hello"], false),
        (vec!["Hel", "lo"], false),
    ] {
        let (reply, streamed) = complete(&client).await;
        let reply = reply.unwrap();
        assert_eq!(streamed, expected);
        assert_eq!(
            (reply.text.as_str(), reply.began_with_thoughts),
            ("Hello", began_with_thoughts)
        );
    }
}

#[tokio::test]
async fn a_model_that_repeats_itself_is_stopped() {
    let noon = json!({"choices": [{"delta": {"content": "It is noon. "}}]}).to_string();
    // Without an end, which the client therefore does not wait for.
    let script = Script::start(vec![Answer::events(&vec![noon.as_str(); 3_000])]).await;
    let reply = complete(&client(&script)).await.0.unwrap();
    assert_eq!(
        (reply.text.as_str(), reply.ending),
        ("It is noon.", FinishReason::Repetition)
    );
}

#[tokio::test]
async fn interrupted_answers_are_requested_again_only_before_their_first_text() {
    let silent = r#"{"choices":[{"delta":{"role":"assistant"}}]}"#;
    let script = Script::start(vec![Answer::events(&[silent]), Answer::events(&[HEL])]).await;
    let client = client(&script);
    let (reply, streamed) = complete(&client).await;
    assert_eq!(reply.unwrap_err().to_string(), "interrupted its response");
    assert_eq!(streamed, ["Hel"]);
    assert_eq!((script.seen().len(), client.totals().failed), (2, 1));
}
