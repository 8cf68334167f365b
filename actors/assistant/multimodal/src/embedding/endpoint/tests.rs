#![allow(clippy::unwrap_used)]

use std::sync::atomic::{AtomicBool, Ordering};

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use axum::routing::post;
use futures::StreamExt;
use parking_lot::Mutex;
use serde_json::Value;
use tokio::net::TcpListener;
use tokio_util::task::AbortOnDropHandle;

use super::super::Embedder;
use super::*;
use crate::endpoint::usage::Prices;

/// Ends a test that hangs.
const PATIENCE: Duration = Duration::from_secs(60);

/// A model of two numbers: the second says whether a text asks something. All its vectors point the same way, roughly.
#[derive(Default)]
struct Model {
    is_away: AtomicBool,
    asked: Mutex<Vec<Vec<String>>>,
}

async fn embeddings(
    State(model): State<Arc<Model>>,
    Json(body): Json<Value>,
) -> Result<Json<Value>, StatusCode> {
    if model.is_away.load(Ordering::Relaxed) {
        return Err(StatusCode::UNAUTHORIZED); // not tried again
    }
    assert_eq!(body["model"], "two-numbers");
    let texts: Vec<String> = serde_json::from_value(body["input"].clone()).unwrap();
    if texts.iter().any(|text| text == "forbidden") {
        return Err(StatusCode::BAD_REQUEST);
    }
    let embedding = |(index, text): (usize, &String)| {
        let asks = if text.ends_with('?') { 1.0 } else { -1.0 };
        json!({"object": "embedding", "index": index, "embedding": [10.0, asks]})
    };
    // Not in their order: that is what the index is for.
    let data: Vec<Value> = texts.iter().enumerate().map(embedding).rev().collect();
    model.asked.lock().push(texts);
    Ok(Json(
        json!({"data": data, "usage": {"prompt_tokens": 500_000, "total_tokens": 500_000}}),
    ))
}

async fn serve(model: &Arc<Model>) -> (Embedder, AbortOnDropHandle<()>) {
    serve_with(model, "", "").await
}

#[expect(clippy::disallowed_methods, reason = "a peer of the test, which ends with it")]
async fn serve_with(
    model: &Arc<Model>,
    query_prefix: &str,
    document_prefix: &str,
) -> (Embedder, AbortOnDropHandle<()>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let base_url = format!("http://{}/v1", listener.local_addr().unwrap());
    let router = axum::Router::new().route("/v1/embeddings", post(embeddings));
    let router = router.with_state(Arc::clone(model));
    let server = tokio::spawn(async move { axum::serve(listener, router).await.unwrap() });
    let settings = EndpointSettings {
        address: EndpointAddress {
            base_url: base_url.parse().unwrap(),
            api_key: None,
            timeout: Duration::from_secs(10),
            prices: Prices {
                input: 2.0,
                cached_input: None,
                output: 0.0,
            },
        },
        model: "two-numbers".to_owned(),
        query_prefix: query_prefix.to_owned(),
        document_prefix: document_prefix.to_owned(),
    };
    (
        Embedder::at_endpoint(settings).unwrap(),
        AbortOnDropHandle::new(server),
    )
}

#[tokio::test]
async fn texts_are_sent_some_at_a_time_and_compared_by_what_sets_them_apart() {
    let model = Arc::new(Model::default());
    let (embedder, _server) = serve(&model).await;
    assert!(embedder.ready().next().await.is_some());
    let long = "ä".repeat(TEXT_BYTES_MAX);
    let mut texts = vec!["text".to_owned(); 100];
    texts.extend(["who?".to_owned(), long.clone()]);
    let vectors = embedder.embed_patiently(&texts).await.unwrap();
    let cosine =
        |a: usize, b: usize| -> f32 { vectors[a].iter().zip(vectors[b].iter()).map(|(a, b)| a * b).sum() };
    assert!(
        cosine(0, 101) > 0.9 && cosine(0, 100) < 0.1,
        "{} {}",
        cosine(0, 101),
        cosine(0, 100)
    );
    let sizes: Vec<usize> = model.asked.lock().iter().map(Vec::len).collect();
    assert_eq!(sizes, [centre::TEXTS.len(), 32, 32, 32, 6]);
    assert_eq!(model.asked.lock()[4][5].len(), TEXT_BYTES_MAX);

    // Others are given what the model gives, of the whole text.
    let raw = embedder
        .embed_for_client(vec!["who?".to_owned(), long.clone()])
        .await
        .unwrap();
    assert!(raw[0][0] > 0.99 && raw[1][0] > 0.99);
    assert_eq!(model.asked.lock()[5][1], long);
    assert_eq!(
        (embedder.model(), embedder.dimensions()),
        ("two-numbers", Some(2))
    );
    let totals = embedder.endpoint_totals().unwrap();
    assert_eq!(
        (totals.answered, totals.input_tokens, totals.cost),
        (6, 3_000_000, 6.0)
    );
}

#[tokio::test]
async fn questions_and_documents_are_sent_with_their_prefixes() {
    let model = Arc::new(Model::default());
    let (embedder, _server) = serve_with(&model, "search_query: ", "search_document: ").await;
    assert!(embedder.ready().next().await.is_some());
    let text = ["text".to_owned()];
    embedder.embed_patiently(&text).await.unwrap();
    let question = embedder.embed_question(&text, PATIENCE);
    question.await.unwrap();
    embedder.embed_for_client(text.to_vec()).await.unwrap();
    let sent: Vec<String> = model.asked.lock()[1..].concat();
    assert_eq!(sent, ["search_document: text", "search_query: text", "text"]);
    assert_ne!(**embedder.kind(), *"two-numbers of an endpoint");
}

#[tokio::test]
async fn rejected_text_does_not_affect_the_others() {
    let model = Arc::new(Model::default());
    let (embedder, _server) = serve(&model).await;
    assert!(embedder.ready().next().await.is_some());
    let texts = ["who?", "forbidden", "text"].map(str::to_owned);
    let vectors = embedder.embed_patiently(&texts).await.unwrap();
    assert!(vectors[0][1] > 0.5 && vectors[2][1] < -0.5, "{vectors:?}");
    assert_eq!(*vectors[1], [0.0, 0.0]);
    let question = embedder.embed_question(&texts[1..2], PATIENCE).await;
    assert!(matches!(question, Err(EmbedError::Endpoint(_))) && embedder.is_ready());
}

#[tokio::test]
async fn recovered_endpoint_is_used_again() {
    let model = Arc::new(Model::default());
    let (embedder, _server) = serve(&model).await;
    let mut ready = embedder.ready();
    assert!(ready.next().await.is_some());
    model.is_away.store(true, Ordering::Relaxed);
    let text = ["text".to_owned()];

    // What a client sends may be refused for its own sake.
    let refused = embedder.embed_for_client(text.to_vec()).await.unwrap_err();
    assert!(
        matches!(refused, EmbedError::Endpoint(_)) && embedder.is_ready(),
        "{refused}"
    );

    embedder
        .embed(text.to_vec(), EmbeddingPurpose::Document)
        .await
        .unwrap_err();
    let away = embedder.embed_question(&text, PATIENCE).await.unwrap_err();
    assert!(matches!(away, EmbedError::Away(_)), "{away}");
    assert!(
        away.to_string().contains("Until two-numbers is available again"),
        "{away}"
    );

    model.is_away.store(false, Ordering::Relaxed);
    assert!(ready.next().await.is_some());
    embedder.embed_patiently(&text).await.unwrap();
}
