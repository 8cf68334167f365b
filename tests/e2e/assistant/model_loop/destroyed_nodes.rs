//! Two of five nodes are destroyed at once, while people ask and add documents. `make faults` runs this.

use std::cell::RefCell;

use futures::future::join_all;
use reqwest::Method;
use serde_json::{Value, json};
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::{Api, Cluster, eventually};

use super::script::{Script, Step, calls, rows};

/// Confirmed turns and documents before the loss, and as many after it.
const ROUNDS: usize = 20;

/// Lists as many samples as the question says.
fn list_and_answer(request: &Value) -> Step {
    let messages = request["messages"].as_array().unwrap();
    if messages.last().unwrap()["role"] == "tool" {
        return Step::Says("Listed.");
    }
    let text = request["messages"].to_string();
    let (_, rest) = text.rsplit_once("samples up to ").unwrap();
    let count: u64 = rest[..3].parse().unwrap();
    calls("lab__list_samples", json!({ "n": count }))
}

fn file_of(number: u64) -> String {
    format!("The harbour has berth{number}. ").repeat(500)
}

/// What was confirmed: the path of a conversation or document, and the number in it.
#[derive(Default)]
struct Confirmed {
    turns: Vec<(String, u64)>,
    documents: Vec<(String, u64)>,
    attempts: u64,
}

async fn post(api: &Api, path: &str, body: String, content_type: &str) -> Option<Value> {
    let request = api
        .request(Method::POST, path)
        .header("content-type", content_type);
    let response = request.body(body).send().await.ok()?;
    response.error_for_status().ok()?.json().await.ok()
}

/// Ends when the node is gone.
async fn work_at(api: &Api, confirmed: &RefCell<Confirmed>) {
    while confirmed.borrow().turns.len() < 2 * ROUNDS && api.try_get("/api/v1/me").await.is_some() {
        confirmed.borrow_mut().attempts += 1;
        let number = 100 + confirmed.borrow().attempts % 150;
        let question = json!({ "text": format!("list the samples up to {number}") }).to_string();
        let answer = post(api, "/api/v1/ask", question, "application/json").await;
        if let Some(answer) = answer.filter(|answer| answer["answer"] == "Listed.") {
            let path = format!(
                "/api/v1/conversations/{}",
                answer["conversation_id"].as_str().unwrap()
            );
            confirmed.borrow_mut().turns.push((path, number));
        }
        let path = format!("/api/v1/documents?name={number}.txt");
        if let Some(document) = post(api, &path, file_of(number), "text/plain").await {
            let path = format!("/api/v1/documents/{}", document["id"].as_str().unwrap());
            confirmed.borrow_mut().documents.push((path, number));
        }
    }
}

async fn destroy(lost: [usize; 2]) {
    let script = Script::start(200_000, 0).await;
    let mut cluster = Cluster::start(5).await;
    script.connect(&cluster.nodes[0]).await;
    for node in &cluster.nodes {
        node.wait_tools("lab").await;
    }
    script.restart((0..2_000).map(|_| Step::Reads(list_and_answer)));
    let apis = cluster.apis();
    let confirmed = RefCell::default();
    let traffic = join_all(apis.iter().map(|api| work_at(api, &confirmed)));
    let loss = async {
        let has_enough = async || (confirmed.borrow().turns.len() >= ROUNDS).then_some(());
        eventually("the first turns", 4 * SETTLED_WITHIN, has_enough).await;
        // Paused first, so that neither outlives the other.
        lost.into_iter().for_each(|node| cluster.nodes[node].pause());
        for node in lost {
            cluster.kill(node).await;
            cluster.nodes[node].wipe();
        }
    };
    tokio::join!(traffic, loss);

    let api = &apis[cluster.any_live()];
    let Confirmed { turns, documents, .. } = confirmed.into_inner();
    assert!(turns.len() >= ROUNDS && documents.len() >= ROUNDS / 2);
    for (path, number) in turns {
        let chat = eventually(&path, SETTLED_WITHIN, async || api.try_get(&path).await).await;
        let turn = &chat["history"][0];
        assert_eq!(turn["answer"], "Listed.");
        assert_eq!(turn["calls"][0]["result"]["content"][0]["text"], rows(number));
    }
    for (path, number) in documents {
        assert_eq!(api.get(&format!("{path}/file")).await.text, file_of(number));
        eventually(&path, 4 * SETTLED_WITHIN, async || {
            let found = api
                .try_get(&format!("/api/v1/documents/search?q=berth{number}"))
                .await?;
            (found["passages"][0]["name"] == format!("{number}.txt")).then_some(())
        })
        .await;
    }
}

#[tokio::test]
#[ignore = "ten clusters of five nodes"]
async fn every_answered_turn_and_document_survives_the_loss_of_any_two_nodes() {
    for second in 1..5 {
        for first in 0..second {
            destroy([first, second]).await;
        }
    }
}
