//! A long call outlives the time limit of its turn and the node of its conversation, but not a stop of the turn.

use std::path::PathBuf;

use serde_json::{Value, json};
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::conversation::{ended_turn, last_turn, open_at};
use troupe_tests::wire::modern_call;
use troupe_tests::{Answer, Api, Cluster, ClusterOptions, Node, eventually};

use crate::model_loop::script::{Script, Step, calls};

const STEPPING: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/servers/stepping.py");
const TURN_TIMEOUT_MS: u128 = 5_000;

/// Waits until the turn shows this progress of its call. A second call of `walk` would count from 1 again.
async fn wait_progress(api: &Api, id: &str, steps: f64) {
    eventually("the turn shows the progress", SETTLED_WITHIN, async || {
        let turn = last_turn(api, id).await;
        assert!(
            turn["status"] == "routing" || turn["status"] == "calling",
            "{turn:#}"
        );
        (turn["calls"][0]["progress"]["progress"].as_f64() == Some(steps)).then_some(())
    })
    .await;
}

async fn take_step(node: &Node) {
    node.call_tool("stepping", "step", json!({})).await;
}

/// The calls of `walk` that the server has received.
fn walks(input: &str) -> usize {
    let messages = input
        .lines()
        .filter_map(|line| serde_json::from_str::<Value>(line).ok());
    messages
        .filter(|message| message["params"]["name"] == "walk")
        .count()
}

/// A cluster with this model and the server `stepping`, and the file with the server's input.
async fn start(script: &Script, nodes: usize) -> (Cluster, PathBuf) {
    let options = ClusterOptions::default()
        .environment("TROUPE_ROUTER_PLANNER_URL", &script.model_url())
        .environment("TROUPE_ROUTER_PLANNER_MODEL", "scripted")
        .environment("TROUPE_CONVERSATION_APPROVAL", "auto")
        .environment(
            "TROUPE_CONVERSATION_TURN_TIMEOUT_MS",
            &TURN_TIMEOUT_MS.to_string(),
        );
    let cluster = options.start(nodes).await;
    let input = cluster.nodes[0].scratch().join("input.jsonl");
    let command = [
        "sh",
        "-c",
        r#"tee -a "$0" | python3 "$1""#,
        input.to_str().unwrap(),
        STEPPING,
    ];
    cluster.nodes[0]
        .add_server_with(
            "stepping",
            &["--answer-within", "walk=1s"],
            &command.map(str::to_owned),
        )
        .await;
    (cluster, input)
}

#[tokio::test]
async fn the_answer_after_a_long_call_is_there_although_its_node_was_killed() {
    let script = Script::start(200_000, 0).await;
    let (mut cluster, input) = start(&script, 3).await;
    let runner = cluster.node_of("stepping").await;
    let victim = (runner + 1) % 3;
    cluster.nodes[victim].assert_has_tools("stepping").await;
    let id = open_at(&cluster, victim).await;
    let api = cluster.nodes[runner].api.clone();

    script.restart([
        calls("stepping__walk", json!({ "steps": 3 })),
        Step::Says("The walk is over."),
    ]);
    let path = format!("/api/v1/conversations/{id}/messages");
    api.post(&path, &json!({ "text": "Walk three steps." }))
        .await
        .ok();
    let asked = std::time::Instant::now();
    wait_progress(&api, &id, 1.0).await;
    eventually("the time limit has passed", SETTLED_WITHIN, async || {
        (asked.elapsed().as_millis() > TURN_TIMEOUT_MS).then_some(())
    })
    .await;
    wait_progress(&api, &id, 1.0).await;

    cluster.kill(victim).await;
    cluster.wait_settled().await;
    take_step(&cluster.nodes[runner]).await;
    wait_progress(&api, &id, 2.0).await;
    take_step(&cluster.nodes[runner]).await;

    let turn = ended_turn(&api, &id).await;
    assert_eq!(turn["answer"], "The walk is over.", "{turn:#}");
    let call = &turn["calls"][0];
    assert!(
        call["may_change"] == true && call["result"].is_object(),
        "{turn:#}"
    );
    assert_eq!(script.requests().len(), 2);
    let input = std::fs::read_to_string(input).unwrap();
    assert_eq!(walks(&input), 1, "{input}");
}

#[tokio::test]
async fn after_a_stopped_turn_an_equal_call_of_the_person_runs_again() {
    let script = Script::start(200_000, 0).await;
    let (cluster, input) = start(&script, 1).await;
    let api = &cluster.nodes[0].api;
    let opened = api.post("/api/v1/conversations", &json!({})).await.ok();
    let id = opened["id"].as_str().unwrap();
    let arguments = json!({ "steps": 3 });
    script.restart([
        calls("stepping__walk", arguments.clone()),
        Step::Says("The walk is over."),
    ]);
    let path = format!("/api/v1/conversations/{id}");
    let question = json!({ "text": "Walk three steps." });
    api.post(&format!("{path}/messages"), &question).await.ok();
    wait_progress(api, id, 1.0).await;

    api.post(&format!("{path}/cancel"), &json!({})).await.ok();
    eventually("no outcome waits for the person", SETTLED_WITHIN, async || {
        let own = api.try_get("/api/v1/me/calls").await?;
        own["items"].as_array()?.is_empty().then_some(())
    })
    .await;
    let again = modern_call(api, "/mcp", "stepping__walk", &arguments);
    let again = Answer::of(again).await.json();
    assert!(again.to_string().contains("still running"), "{again}");
    eventually("a second call at the server", SETTLED_WITHIN, async || {
        (walks(&std::fs::read_to_string(&input).ok()?) == 2).then_some(())
    })
    .await;
}
