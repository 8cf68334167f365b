//! Every node uses the models of any node.

use futures::future::join_all;
use serde_json::Value;
use tokio::time::Duration;
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::{Api, ClusterOptions, eventually, parts};

use super::{add_document, ask_aloud, cluster_with, complete_search, long_pdf, speak};

const QUESTION: &str = "What time is it in Tokyo?";
const SCREEN: &[u8] = include_bytes!("../../../../actors/assistant/multimodal/src/vision/pages/screen.png");
const LETTER: &[u8] = include_bytes!("../../../../actors/assistant/multimodal/src/vision/pages/letter.png");

async fn actor_of(api: &Api, node: &str, model: &str) -> Value {
    let actors = api.get(&format!("/api/v1/actors?node={node}")).await.ok();
    let mut actors = actors["items"].as_array().or(actors.as_array()).unwrap().iter();
    actors
        .find(|actor| actor["path"] == format!("node/models/{model}"))
        .unwrap()
        .clone()
}

fn steps_of_models<'a>(spans: &'a Value, nodes: &mut Vec<&'a Value>) {
    for span in spans.as_array().unwrap() {
        assert_ne!(
            span["message"], "shown",
            "a model's answer has waited for all nodes"
        );
        nodes.extend((span["actor"] == "node/models/moonshine-tiny-en").then_some(&span["node"]));
        steps_of_models(&span["children"], nodes);
    }
}

#[tokio::test]
async fn distant_nodes_hear_speak_read_and_search_with_the_models_of_one() {
    let (Some(models), Some(_)) = (parts::speech_models(), parts::photographs()) else {
        return;
    };
    let options = ClusterOptions::default().round_trip(Duration::from_millis(40));
    let mut cluster = cluster_with(options, &models, 1).await;
    let apis = cluster.apis();

    // One round trip for each chunk would leave voice detection seconds behind at the end of this question.
    let question = speak(
        &apis[0],
        &format!("I would like to know something about the far east, so {QUESTION}"),
    )
    .await
    .unwrap();
    let turn = ask_aloud(&cluster.nodes[1], &question).await;
    assert!(turn.transcript.contains("far east"), "{}", turn.transcript);
    let detections = actor_of(&apis[0], "node-2", "silero-vad").await["handled"]
        .as_u64()
        .unwrap();
    // A frame has 32 ms, so a node that keeps up has judged several at once.
    let frames = turn.until_sound.as_millis() as u64 / 32;
    assert!(
        (1..frames).contains(&detections),
        "{detections} requests for {frames} frames"
    );
    let checks = cluster.nodes[1].cli(&["doctor"]).await.stdout;
    let line = checks
        .lines()
        .find(|line| line.contains("speech to text"))
        .unwrap();
    assert!(line.contains("another node has the model"), "{checks}");
    let traces = apis[1].get("/api/v1/traces").await.ok();
    let heard = traces["items"]
        .as_array()
        .unwrap()
        .iter()
        .find(|trace| trace["title"] == "transcribe")
        .unwrap();
    let trace = apis[1]
        .get(&format!(
            "/api/v1/traces/{}",
            heard["correlation_id"].as_str().unwrap()
        ))
        .await
        .ok();
    let mut nodes = Vec::new();
    steps_of_models(&trace["roots"], &mut nodes);
    assert_eq!(
        nodes.first().copied(),
        Some(&apis[2].get("/api/v1/status").await.ok()["node_id"]),
        "{trace:#}"
    );

    add_document(&apis[0], "screen.png", SCREEN.to_vec()).await;
    add_document(&apis[0], "books.pdf", long_pdf(30, 1)).await;
    let early = apis[0].get("/api/v1/documents/search?q=vessel").await.ok();
    assert_eq!(early["passages"][0]["page"], 30, "{early}");
    for api in &apis[..2] {
        let found = complete_search(api, "sailors+on+the+ocean").await;
        assert_eq!(found["passages"][0]["page"], 30, "{found}");
    }

    let removal = serde_json::json!({ "method": "DELETE", "path": "/api/v1/cluster/members/node-2" });
    let preview = apis[0].post("/api/v1/previews", &removal).await.ok();
    assert!(
        preview.to_string().contains("only node-2 has the models for"),
        "{preview}"
    );

    cluster.kill(2).await;
    eventually("the status names the node", SETTLED_WITHIN, async || {
        let status = cluster.nodes[0].cli(&["status"]).await.stdout;
        status
            .contains("only node node-2, which is down, has the models")
            .then_some(())
    })
    .await;
    let refusal = speak(&apis[0], QUESTION).await.unwrap_err();
    assert!(
        refusal.starts_with("503") && refusal.contains("node-2"),
        "{refusal}"
    );
    assert_eq!(
        complete_search(&apis[0], "vessel").await["passages"][0]["page"],
        30
    );

    // An image that is added meanwhile is read when the node returns.
    let upload = apis[0].request(reqwest::Method::POST, "/api/v1/documents?name=letter.png");
    let added = troupe_tests::api::Answer::of(upload.body(LETTER)).await.json();
    let path = format!("/api/v1/documents/{}", added["id"].as_str().unwrap());
    let wait_for = async |status: &str| {
        eventually(status, 3 * SETTLED_WITHIN, async || {
            let document = apis[0].get(&path).await.ok();
            (document["status"] == status).then_some(document)
        })
        .await
    };
    let failed = wait_for("failed").await;
    assert!(
        failed["problem"].to_string().contains("on a node that is down"),
        "{failed}"
    );
    cluster.nodes[2].start_again().await;
    assert!(wait_for("ready").await["passages"].as_u64() > Some(0));
    let drained = cluster.nodes[0].cli(&["node", "drain", "node-2"]).await;
    assert!(drained.stderr.contains("do not switch it off yet"), "{drained:?}");
}

#[tokio::test]
async fn two_nodes_share_the_requests_and_neither_a_restart_nor_a_kill_costs_one() {
    let Some(models) = parts::speech_models() else {
        return;
    };
    let mut cluster = cluster_with(ClusterOptions::default(), &models, 2).await;
    let api = cluster.apis().remove(0);
    let load = async |rounds| {
        let caller = async || {
            for _ in 0..rounds {
                assert!(!speak(&api, QUESTION).await.unwrap().is_empty());
            }
        };
        join_all((0..6).map(|_| caller())).await;
    };
    load(8).await;
    for node in ["node-1", "node-2"] {
        let actor = actor_of(&api, node, "hibari").await;
        assert!(actor["handled"].as_u64() >= Some(48 / 3), "{actor:#}");
    }

    let disturbances = async {
        cluster.nodes[0]
            .cli(&["actor", "kill", "node/models/hibari", "--on", "node-1"])
            .await
            .ok();
        cluster.kill(2).await;
    };
    tokio::join!(load(8), disturbances);
    assert_eq!(actor_of(&api, "node-1", "hibari").await["restarts"], 1);
    assert_eq!(actor_of(&api, "node-1", "minilm-l6-v2").await["restarts"], 0);
}

#[tokio::test]
async fn a_document_is_found_by_its_words_before_it_has_vectors() {
    let Some(models) = parts::models() else {
        return;
    };
    let node = troupe_tests::NodeOptions::default().models(models).start().await;
    node.wait_embedding_model().await;
    for seed in 0..2 {
        add_document(&node.api, &format!("books-{seed}.pdf"), long_pdf(200, seed)).await;
    }
    // It waits behind neither of them.
    add_document(&node.api, "note.txt", b"The zeppelin is moored.".to_vec()).await;
    let found = node.cli(&["document", "search", "zeppelin"]).await.stdout;
    assert!(
        found.contains("note.txt") && found.contains("The search by meaning is incomplete"),
        "{found}"
    );
}

#[tokio::test]
async fn a_damaged_model_is_reported_and_another_node_does_its_work() {
    let Some(models) = parts::speech_models() else {
        return;
    };
    let damaged = super::installation::folder_with_runtime(&models);
    let voice = damaged.path().join("hibari");
    std::fs::create_dir(&voice).unwrap();
    for file in std::fs::read_dir(models.join("hibari")).unwrap() {
        std::fs::write(voice.join(file.unwrap().file_name()), "cut off").unwrap();
    }
    let mut cluster = ClusterOptions::default().models(models).start(1).await;
    cluster
        .join_with(|node| node.models(damaged.path().to_owned()))
        .await;
    let node = &cluster.nodes[1];
    node.wait_embedding_model().await;
    speak(&node.api, QUESTION).await.unwrap();
    let status = node.cli(&["status"]).await.stdout;
    assert!(
        status.contains("node node-1 cannot load its model for text to speech"),
        "{status}"
    );
}
