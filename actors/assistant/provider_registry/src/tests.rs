//! Trials of language models at a scripted endpoint.
#![allow(clippy::unwrap_used)]

use std::sync::Arc;
use std::time::Duration;

use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Json, Router};
use secrecy::SecretString;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio_util::task::AbortOnDropHandle;
use troupe_multimodal::endpoint::usage::Prices;
use troupe_providers::{ChatClient, EndpointSettings, ProviderService};
use url::Url;

use crate::{LanguageModelError, servers, trial};

const KEY: &str = "right";

/// An endpoint with one model, `good`, that calls tools; `chatty` only talks and `slow` says nothing.
struct Endpoint {
    url: Url,
    _server: AbortOnDropHandle<()>,
}

impl Endpoint {
    #[expect(clippy::disallowed_methods, reason = "the endpoint ends with its handle")]
    async fn start() -> Self {
        // A node has one from its start.
        let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = Url::parse(&format!("http://{}/v1", listener.local_addr().unwrap())).unwrap();
        let models = json!({ "data": [{ "id": "good", "context_length": 8192 }, { "id": "embed-small" }] });
        let app = Router::new()
            .route("/v1/chat/completions", post(complete))
            .route("/v1/models", get(move || async move { Json(models) }))
            .route(
                "/loading/models",
                get(|| async { StatusCode::SERVICE_UNAVAILABLE }),
            );
        let server = tokio::spawn(async move { axum::serve(listener, app).await.unwrap() });
        Self {
            url,
            _server: AbortOnDropHandle::new(server),
        }
    }

    async fn try_model(&self, model: &str, key: Option<&str>) -> Result<(), LanguageModelError> {
        try_at(self.url.clone(), model, key).await
    }
}

async fn try_at(base_url: Url, model: &str, key: Option<&str>) -> Result<(), LanguageModelError> {
    trial::run(&client_of(base_url, model, key)).await.map(|_| ())
}

fn client_of(base_url: Url, model: &str, key: Option<&str>) -> Arc<ChatClient> {
    let settings = EndpointSettings {
        name: "m".to_owned(),
        api: None,
        extra: serde_json::Map::new(),
        base_url,
        model: model.to_owned(),
        api_key: key.map(SecretString::from),
        timeout: Duration::from_secs(60),
        prices: Prices::default(),
        sign_in: None,
        credentials: None,
    };
    ChatClient::new(settings).unwrap()
}

async fn complete(headers: HeaderMap, Json(request): Json<Value>) -> Response {
    let refuse = |status, message: &str| {
        let error = json!({ "error": { "message": message } });
        (StatusCode::from_u16(status).unwrap(), Json(error)).into_response()
    };
    let say = |message: Value| {
        Json(json!({ "choices": [{ "message": message, "finish_reason": "stop" }] })).into_response()
    };
    if headers
        .get("authorization")
        .is_none_or(|key| key != format!("Bearer {KEY}").as_str())
    {
        return refuse(401, "Incorrect API key provided");
    }
    match request["model"].as_str().unwrap() {
        "good" => say(json!({ "tool_calls": [{ "id": "1", "type": "function",
            "function": { "name": "get_weather", "arguments": "{\"city\":\"Paris\"}" } }] })),
        "careless" => say(json!({ "tool_calls": [{ "id": "1", "type": "function",
            "function": { "name": "get_weather", "arguments": "{\"city\":\"Rome\"}" } }] })),
        "chatty" => say(json!({ "content": "It is sunny." })),
        "plain" => refuse(400, "registry/plain does not support tools"),
        "broke" => refuse(402, "Insufficient credits"),
        "slow" => {
            // The trial waits for minutes.
            tokio::time::pause();
            std::future::pending().await
        }
        _ => refuse(404, "The model does not exist"),
    }
}

#[tokio::test]
async fn each_failure_is_explained_with_the_next_step() {
    let endpoint = Endpoint::start().await;
    endpoint.try_model("good", Some(KEY)).await.unwrap();
    for (model, key, explained) in [
        ("good", None, "requires an API key"),
        ("good", Some("wrong"), "Check the key"),
        (
            "god",
            Some(KEY),
            "no model \"god\"; choose one of its models (good)",
        ),
        ("chatty", Some(KEY), "Choose a model that supports tool calls"),
        ("careless", Some(KEY), "not as asked"),
        ("plain", Some(KEY), "does not support tools). Choose a model"),
        ("broke", Some(KEY), "Check the credit"),
    ] {
        let error = endpoint.try_model(model, key).await.unwrap_err().to_string();
        assert!(error.contains(explained), "{model}: {error}");
        assert!(!error.contains("wrong") && !error.contains(KEY), "{error}");
    }
    let mut elsewhere = endpoint.url.clone();
    elsewhere.set_path("/api");
    let error = try_at(elsewhere, "good", Some(KEY))
        .await
        .unwrap_err()
        .to_string();
    assert!(error.contains("end in /v1"), "{error}");
}

#[tokio::test]
async fn a_model_that_does_not_answer_in_time_is_called_too_large() {
    let endpoint = Endpoint::start().await;
    let error = endpoint
        .try_model("slow", Some(KEY))
        .await
        .unwrap_err()
        .to_string();
    assert!(
        error.contains("choose a smaller model") && !error.contains(KEY),
        "{error}"
    );
}

#[tokio::test]
async fn a_server_that_does_not_run_is_named() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = Url::parse(&format!("http://{}/v1", listener.local_addr().unwrap())).unwrap();
    drop(listener);
    let error = try_at(url.clone(), "good", None).await.unwrap_err().to_string();
    assert!(
        error.contains(url.as_str()) && error.contains("Start the model server"),
        "{error}"
    );
}

#[tokio::test]
async fn a_connected_server_that_does_not_respond_is_a_problem() {
    let endpoint = Endpoint::start().await;
    let problem_of = async |url: &Url| {
        let client = client_of(url.clone(), "good", None);
        let problem = servers::problem_of(&client).await;
        assert_eq!(problem.is_some(), client.outage().is_some());
        problem.map(|problem| problem.to_string()).unwrap_or_default()
    };
    assert_eq!(problem_of(&endpoint.url).await, "");
    let mut elsewhere = endpoint.url.clone();
    elsewhere.set_path("/without-a-list");
    assert_eq!(problem_of(&elsewhere).await, "");
    elsewhere.set_path("/loading");
    let loading = problem_of(&elsewhere).await;
    assert!(
        loading.contains("HTTP 503") && loading.contains("wait"),
        "{loading}"
    );

    // It accepts connections and never responds.
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = Url::parse(&format!("http://{}/v1", listener.local_addr().unwrap())).unwrap();
    let silent = tokio::time::timeout(Duration::from_secs(30), problem_of(&url)).await;
    assert!(silent.unwrap().contains("cannot reach"));
    drop(listener);
    let down = problem_of(&url).await;
    assert!(
        down.contains(url.as_str()) && down.contains("Start the model server"),
        "{down}"
    );
}

#[tokio::test]
async fn programs_are_found_at_their_ports() {
    let endpoint = Endpoint::start().await;
    let found = servers::find_at(&[("Ollama", endpoint.url.port().unwrap())]).await;
    assert_eq!(found.len(), 1);
    assert_eq!(
        (found[0].program.as_str(), found[0].models.as_slice()),
        ("Ollama", &["good".to_owned()][..])
    );
    assert_eq!(
        servers::only_model(ProviderService::new(&endpoint.url, None, None))
            .await
            .unwrap(),
        "good"
    );
}
