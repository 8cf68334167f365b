//! An endpoint makes the vectors of texts: what is found by these, what becomes of it when the endpoint dies, and when another
//! model takes its place.

use std::path::PathBuf;
use std::time::Duration;

use reqwest::Method;
use serde_json::{Value, json};
use troupe_tests::api::Answer;
use troupe_tests::{Api, Node, NodeOptions, ServerProcess, eventually, parts};

/// Generous: a debug build on a machine with other work.
const SOON: Duration = Duration::from_secs(60);
const KEY: &str = "embedding-key";
/// No word of the question is in the text that answers it.
const QUESTION: &str = "sailors+on+the+ocean";

async fn give(api: &Api, name: &str, text: &str) {
    let request = api.request(Method::POST, &format!("/api/v1/documents?name={name}"));
    let given = Answer::of(request.body(text.to_owned())).await;
    assert_eq!(given.status, 202, "{given:?}");
}

async fn finds(api: &Api, question: &str, name: &str) {
    eventually(&format!("{name} is found"), SOON, async || {
        let found = api
            .get(&format!("/api/v1/documents/search?q={question}"))
            .await
            .ok();
        (found["passages"][0]["name"] == name).then_some(())
    })
    .await;
}

async fn model(api: &Api, state: &str) -> String {
    eventually(&format!("the model is {state}"), SOON, async || {
        let status = api.get("/api/v1/status").await.ok();
        let model = &status["model"];
        (model["state"] == state).then(|| model["detail"].as_str().unwrap().to_owned())
    })
    .await
}

async fn vector(api: &Api, model: &str) -> Answer {
    let body = json!({"model": model, "input": "a boat"});
    api.post("/v1/embeddings", &body).await
}

#[tokio::test]
async fn an_endpoint_makes_vectors_and_words_are_left_while_it_is_away() {
    let port = troupe_tests::node::free_address().port();
    let Some(line) = parts::embeddings(port, KEY) else {
        return;
    };
    let Some(models) = parts::models() else {
        return;
    };
    let key = tempfile::NamedTempFile::new().unwrap(); // for its owner alone, else it is refused
    std::fs::write(key.path(), KEY).unwrap();
    let folder = tempfile::tempdir().unwrap();
    let data = folder.path().join("data");
    let mut endpoint = ServerProcess::start(&line, &[]).await;
    let mut node = NodeOptions::default()
        .data(data.clone())
        .environment("TROUPE_EMBEDDING_URL", &format!("http://127.0.0.1:{port}/v1"))
        .environment("TROUPE_EMBEDDING_MODEL", "wordllama")
        .environment("TROUPE_EMBEDDING_KEY_FILE", &key.path().display().to_string())
        .environment("TROUPE_EMBEDDING_PRICE", "20")
// Nothing listens there, and an endpoint on this machine is not asked through a proxy.
.environment("HTTP_PROXY", &format!("http://{}", troupe_tests::node::free_address()))
.environment("NO_PROXY", "").environment("no_proxy", "")
        .start()
        .await;
    let api = &node.api;
    assert!(model(api, "ready").await.contains("wordllama"));
    let local = api.get("/api/v1/cluster/models?feature=search").await.ok();
    assert_eq!(local["nodes"][0]["status"]["missing"], json!([]));
    give(
        api,
        "tide.txt",
        "A vessel departs from the quay two hours before high tide.",
    )
    .await;
    give(api, "bread.txt", "The bakery sells rye bread and rolls.").await;
    finds(api, QUESTION, "tide.txt").await;
    // A search uses only words if the vector of its question takes more than half a second.
    eventually("a tool is found by its vector", SOON, async || {
        let tools = api
            .get("/api/v1/tools/search?q=what+do+I+have+to+read")
            .await
            .ok();
        tools["items"][0]["dense_score"].is_number().then_some(())
    })
    .await;

    // Clients get the same vectors, under the model's name.
    let made = vector(api, "wordllama").await.ok();
    assert_eq!(made["data"][0]["embedding"].as_array().unwrap().len(), 256);
    assert_eq!(vector(api, "minilm-l6-v2").await.status, 404);
    let listed = api.get("/v1/models").await.ok();
    let names = listed["data"]
        .as_array()
        .unwrap()
        .iter()
        .map(|model| &model["id"]);
    assert!(names.into_iter().any(|name| name == "wordllama"), "{listed:#}");
    let figures = api.get("/metrics").await.text;
    let cost = figures
        .lines()
        .find(|line| line.starts_with("troupe_endpoint_cost_total{endpoint=\"embedding\"}"));
    let cost: f64 = cost.unwrap().rsplit(' ').next().unwrap().parse().unwrap();
    assert!(cost > 0.0, "{figures}");

    endpoint.kill().await;
    let found = api
        .get(&format!("/api/v1/documents/search?q={QUESTION}"))
        .await
        .ok();
    assert_eq!(found["passages"], Value::Array(Vec::new()), "{found:#}");
    assert!(
        model(api, "failed")
            .await
            .contains("Until wordllama is available again")
    );
    finds(api, "rye", "bread.txt").await;
    give(api, "bills.txt", "Invoices are paid within a month.").await;
    finds(api, "invoices", "bills.txt").await;

    // What was given meanwhile is compared as well once it is back.
    let _endpoint = ServerProcess::start(&line, &[]).await;
    finds(api, "money+owed", "bills.txt").await;
    finds(api, QUESTION, "tide.txt").await;

    node.stop(SOON).await;
    another_model(data, models).await;
}

/// The vectors of two models cannot be compared, so all are computed again.
async fn another_model(data: PathBuf, models: PathBuf) {
    let node: Node = NodeOptions::default().data(data).models(models).start().await;
    assert!(model(&node.api, "ready").await.contains("minilm-l6-v2"));
    finds(&node.api, QUESTION, "tide.txt").await;
    let made = vector(&node.api, "minilm-l6-v2").await.ok();
    assert_eq!(made["data"][0]["embedding"].as_array().unwrap().len(), 384);
}
