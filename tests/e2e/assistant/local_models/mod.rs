//! The local models of a cluster.

mod costs;
mod installation;
mod sharing;

use std::path::Path;

use base64::{Engine, engine::general_purpose::STANDARD};
use reqwest::Method;
use serde_json::{Value, json};
use tokio::time::{Duration, Instant};
use troupe_tests::api::Answer;
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::{Api, Cluster, ClusterOptions, Node, eventually, files};

use crate::realtime_session::RealtimeSession;

/// 20 ms of the Realtime API's sound, as a microphone sends it.
const CHUNK_BYTES: usize = 960;
const CHUNK_TIME: Duration = Duration::from_millis(20);

/// Three nodes, of which the last ones have the models.
async fn cluster_with(options: ClusterOptions, models: &Path, nodes_with_models: usize) -> Cluster {
    let mut cluster = options.start(3 - nodes_with_models).await;
    for _ in 0..nodes_with_models {
        cluster.join_with(|node| node.models(models.to_owned())).await;
    }
    cluster.wait_voters(3).await;
    for node in &cluster.nodes {
        node.wait_embedding_model().await;
    }
    cluster
}

async fn speak(api: &Api, text: &str) -> Result<Vec<u8>, String> {
    let body = json!({ "model": "hibari", "voice": "heart", "input": text, "response_format": "pcm" });
    let response = api
        .request(Method::POST, "/v1/audio/speech")
        .json(&body)
        .send()
        .await
        .unwrap();
    match response.status().is_success() {
        true => Ok(response.bytes().await.unwrap().to_vec()),
        false => Err(format!(
            "{}: {}",
            response.status(),
            response.text().await.unwrap()
        )),
    }
}

/// A spoken question and its answer.
struct SpokenTurn {
    transcript: String,
    /// From the start of the question until the node has noticed its end, and until the first sound of the answer.
    until_stop: Duration,
    until_sound: Duration,
}

/// Plays a question hands-free and in real time, and then silence.
async fn ask_aloud(node: &Node, question: &[u8]) -> SpokenTurn {
    let mut session = RealtimeSession::open(node).await;
    let mut chunks = question.chunks(CHUNK_BYTES);
    let mut ticks = tokio::time::interval(CHUNK_TIME);
    let began = Instant::now();
    let mut play_until = async |kind| loop {
        assert!(began.elapsed() < 2 * SETTLED_WITHIN, "no {kind}");
        tokio::select! {
            event = session.wait_for(kind) => return (event, began.elapsed()),
            _ = ticks.tick() => {}
        }
        let audio = STANDARD.encode(chunks.next().unwrap_or(&[0; CHUNK_BYTES]));
        session
            .send(json!({ "type": "input_audio_buffer.append", "audio": audio }))
            .await;
    };
    let (_, until_stop) = play_until("input_audio_buffer.speech_stopped").await;
    let (heard, _) = play_until("conversation.item.input_audio_transcription.completed").await;
    let (_, until_sound) = play_until("response.output_audio.delta").await;
    let transcript = heard["transcript"].as_str().unwrap().to_lowercase();
    SpokenTurn {
        transcript,
        until_stop,
        until_sound,
    }
}

/// Adds a document, and waits until it is ready.
async fn add_document(api: &Api, name: &str, content: Vec<u8>) -> Value {
    let request = api.request(Method::POST, &format!("/api/v1/documents?name={name}"));
    let added = Answer::of(request.body(content)).await.json();
    let path = format!("/api/v1/documents/{}", added["id"].as_str().unwrap());
    let began = Instant::now();
    loop {
        let document = api.get(&path).await.ok();
        if document["status"] == "ready" {
            return document;
        }
        assert!(
            document["status"] != "failed" && began.elapsed() < 4 * SETTLED_WITHIN,
            "{document}"
        );
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
}

/// A PDF whose pages all differ. Only the last one is about the sea.
fn long_pdf(pages: usize, seed: u64) -> Vec<u8> {
    const WORDS: [&str; 8] = [
        "invoice", "ledger", "audit", "payroll", "budget", "tax", "quarter", "the",
    ];
    let mut rng = fastrand::Rng::with_seed(seed);
    let mut line = || Vec::from_iter((0..12).map(|_| WORDS[rng.usize(..WORDS.len())])).join(" ") + ".\n";
    let mut pages = Vec::from_iter((1..pages).map(|_| String::from_iter((0..30).map(|_| line()))));
    pages.push("A vessel departs from a quay two hours before high tide.".to_owned());
    files::pdf(&pages)
}

/// The result of a search, once all vectors are there.
async fn complete_search(api: &Api, question: &str) -> Value {
    eventually("all vectors", 4 * SETTLED_WITHIN, async || {
        let found = api
            .get(&format!("/api/v1/documents/search?q={question}"))
            .await
            .ok();
        found["is_incomplete"].is_null().then_some(found)
    })
    .await
}
