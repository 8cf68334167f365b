//! Calls whose node fails while they run: their records, and the report of the failover.

use serde_json::{Value, json};
use tempfile::TempDir;
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::journal::{Journal, folder_in_memory};
use troupe_tests::upstream::HttpUpstream;
use troupe_tests::{Cluster, Node, eventually};

const JOURNAL_SERVER: &str = env!("CARGO_BIN_EXE_journal-server");
const SERVER: &str = "shop";
const OUTCOME_UNKNOWN: &str = "T3021";

/// Adds a server whose tools are not safe to repeat. The result is the folder of its journal.
async fn add_server(node: &Node) -> TempDir {
    let folder = folder_in_memory();
    let command = Journal::new(folder.path(), SERVER).command(JOURNAL_SERVER, SERVER);
    node.add_server(SERVER, &command).await;
    node.wait_online(SERVER).await;
    folder
}

/// Begins calls that outlast the test.
fn begin_calls(node: &Node, calls: usize) {
    for _ in 0..calls {
        let path = format!("/api/v1/servers/{SERVER}/tools/wait/call");
        let request = node.api.request(reqwest::Method::POST, &path);
        let request = request.json(&json!({ "arguments": { "ms": 600_000 } }));
        tokio::spawn(request.send());
    }
}

/// The notes of running calls on the disk of a node.
fn notes_on(node: &Node) -> usize {
    let files = std::fs::read_dir(node.data().join("call_records/running"));
    let files = files.into_iter().flatten().flatten().map(|file| file.path());
    let sheets = files.filter(|path| path.extension().is_some());
    let texts = sheets.filter_map(|path| std::fs::read_to_string(path).ok());
    texts.map(|text| text.matches(OUTCOME_UNKNOWN).count()).sum()
}

async fn records(node: &Node, filter: &str) -> Vec<Value> {
    let path = format!("/api/v1/call-records?server={SERVER}{filter}");
    let page = node.api.get(&path).await.ok();
    page["items"].as_array().unwrap().clone()
}

async fn assert_unknown(node: &Node, calls: usize) {
    let found = records(node, "").await;
    assert_eq!(found.len(), calls, "{found:#?}");
    for record in &found {
        assert_eq!(record["outcome"], "lost", "{record}");
        assert_eq!(record["code"], OUTCOME_UNKNOWN, "{record}");
        assert_eq!(record["name"], "wait", "{record}");
    }
    assert_eq!(records(node, "&outcome=lost").await, found);
    assert!(records(node, "&outcome=answered").await.is_empty());
    let exported = node.cli(&["call", "export"]).await.ok();
    assert_eq!(exported.matches(OUTCOME_UNKNOWN).count(), calls);
}

async fn final_report(node: &Node) -> Value {
    eventually("the report of the failover", SETTLED_WITHIN, async || {
        let events = node.api.try_get("/api/v1/events?kind=failover").await?;
        let event = &events["items"][0];
        (event["failover"]["is_complete"] == true).then(|| event.clone())
    })
    .await
}

#[tokio::test]
async fn calls_through_a_killed_node_have_one_record_each_and_are_reported() {
    let mut cluster = Cluster::start(3).await;
    let _journal = add_server(&cluster.nodes[0]).await;
    let alpha = cluster.node_of(SERVER).await;
    let beta = (alpha + 1) % 3;
    let gamma = (alpha + 2) % 3;
    cluster.nodes[gamma].wait_online(SERVER).await;
    begin_calls(&cluster.nodes[gamma], 4);
    eventually("the notes on a second node", SETTLED_WITHIN, async || {
        let has_all = |node: &usize| notes_on(&cluster.nodes[*node]) == 4;
        [alpha, beta].into_iter().find(has_all)
    })
    .await;
    assert!(records(&cluster.nodes[beta], "").await.is_empty());

    cluster.kill(gamma).await;
    let event = final_report(&cluster.nodes[alpha]).await;
    assert_eq!(event["failover"]["calls_unknown"], 4, "{event}");
    assert_eq!(event["severity"], "error", "{event}");
    let name = Cluster::name(gamma);
    let sentences = format!(
        ". 4 calls with an unknown outcome. Calls that {name} received in its last second may be missing."
    );
    assert!(event["text"].as_str().unwrap().ends_with(&sentences), "{event}");
    cluster.wait_state(gamma, "down").await;
    for node in [alpha, beta] {
        assert_unknown(&cluster.nodes[node], 4).await;
    }

    cluster.nodes[gamma].start_again().await;
    cluster.wait_settled().await;
    for node in &cluster.nodes {
        assert_unknown(node, 4).await;
        eventually("the calls in the history, once", SETTLED_WITHIN, async || {
            let history = node
                .api
                .try_get("/api/v1/call-history?tool=wait&outcome=lost")
                .await?;
            (history["total"]["calls"] == 4).then_some(())
        })
        .await;
    }
}

#[tokio::test]
async fn a_single_node_records_the_call_during_which_it_was_killed() {
    let mut node = Node::start().await;
    let _journal = add_server(&node).await;
    // Only a node whose start was announced can be reported as failed.
    eventually("the first event of the node", SETTLED_WITHIN, async || {
        let events = node.api.try_get("/api/v1/events?kind=node").await?;
        events["items"].to_string().contains("joined").then_some(())
    })
    .await;
    begin_calls(&node, 1);
    eventually("the note", SETTLED_WITHIN, async || {
        (notes_on(&node) == 1).then_some(())
    })
    .await;
    node.kill().await;
    node.start_again().await;
    assert_unknown(&node, 1).await;
    let event = final_report(&node).await;
    assert_eq!(event["failover"]["calls_unknown"], 1, "{event}");
}

#[tokio::test]
async fn the_true_record_replaces_the_unknown_one_when_a_stalled_node_continues() {
    let mut cluster = Cluster::start(3).await;
    let shop = HttpUpstream::start().await;
    let stalled = cluster.follower().await;
    let others = [(stalled + 1) % 3, (stalled + 2) % 3];
    let node = &cluster.nodes[stalled];
    node.cli(&["server", "add", SERVER, "--url", &shop.url])
        .await
        .ok();
    node.wait_online(SERVER).await;
    let path = format!("/api/v1/servers/{SERVER}/tools/wait/call");
    let request = node.api.request(reqwest::Method::POST, &path);
    tokio::spawn(request.json(&json!({ "arguments": { "held": true } })).send());
    eventually("the note on a second node", SETTLED_WITHIN, async || {
        let has_note = |node: &usize| notes_on(&cluster.nodes[*node]) == 1;
        others.into_iter().find(has_note)
    })
    .await;

    cluster.pause(stalled);
    cluster.wait_state(stalled, "down").await;
    assert_unknown(&cluster.nodes[others[0]], 1).await;

    shop.release();
    cluster.resume(stalled);
    cluster.wait_settled().await;
    for node in &cluster.nodes {
        eventually("the true record alone", SETTLED_WITHIN, async || {
            let found = records(node, "").await;
            (found.len() == 1 && found[0]["outcome"] == "answered").then_some(())
        })
        .await;
    }
    assert_eq!(shop.calls(), 1);

    // The replaced note does not return when the node fails later.
    cluster.kill(stalled).await;
    cluster.wait_state(stalled, "down").await;
    for node in others {
        assert!(records(&cluster.nodes[node], "&outcome=lost").await.is_empty());
    }
}
