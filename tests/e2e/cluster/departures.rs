//! Nodes that leave together: their call records, audit entries and kept results end up on two nodes that stay.

use std::collections::BTreeSet;
use std::path::Path;

use futures::future::join_all;
use reqwest::Method;
use serde_json::{Value, json};
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::upstream::HttpUpstream;
use troupe_tests::{Cluster, Node, eventually};

const CALLS: usize = 20;
const STAYING: usize = 3;
const LEAVING: [usize; 2] = [3, 4];
/// The node for a copy is chosen at random: with this many results, some are on both leaving nodes alone.
const RESULTS: usize = 6;

/// Five nodes with a history.
struct History {
    cluster: Cluster,
    /// The address and the text of each kept result.
    results: Vec<(String, String)>,
    _upstream: HttpUpstream,
}

impl History {
    async fn make() -> Self {
        let cluster = Cluster::start(5).await;
        let upstream = HttpUpstream::start().await;
        let first = &cluster.nodes[0];
        let shop = json!({ "name": "shop", "url": upstream.url });
        first.api.post("/api/v1/servers", &shop).await.ok();
        let guard = ["guard", "set", "links", "--keep-results-over", "2000"];
        first.cli(&guard).await.ok();
        let mut results = Vec::new();
        for (number, node) in cluster.nodes.iter().enumerate() {
            node.wait_online("shop").await;
            let key = json!({ "name": format!("made-at-{number}"), "role": "user" });
            node.api.post("/api/v1/keys", &key).await.ok();
            for call in 0..CALLS {
                let is_large = LEAVING.contains(&number) && call < RESULTS;
                let text = format!("{number}-{call} ").repeat(if is_large { 1_000 } else { 1 });
                let result = node.call_tool("shop", "echo", json!({ "text": text })).await;
                if is_large {
                    let link = result["content"][1]["uri"].as_str().expect("a link");
                    results.push((link.to_owned(), text));
                }
            }
        }
        Self {
            cluster,
            results,
            _upstream: upstream,
        }
    }

    /// Waits until the leaving nodes have stopped, and checks what the others have.
    async fn assert_is_kept(&mut self, calls: usize) {
        for node in LEAVING {
            self.cluster.nodes[node].wait_exit(SETTLED_WITHIN).await;
        }
        self.cluster.wait_settled().await;
        let staying = &self.cluster.nodes[..STAYING];
        let on_two_nodes = |folder: &str, text: &str| {
            let nodes = staying
                .iter()
                .filter(|node| holds(&node.data().join(folder), text));
            nodes.count() >= 2
        };

        let exported = staying[0].cli(&["call", "export"]).await.ok();
        let records = exported.lines().map(|line| serde_json::from_str(line).unwrap());
        let records: Vec<Value> = records
            .filter(|record: &Value| record["outcome"] == "answered")
            .collect();
        assert_eq!(records.len(), calls);
        for record in &records {
            assert!(
                on_two_nodes("call_records", record["id"].as_str().unwrap()),
                "{record}"
            );
        }

        let mut audited = Vec::new();
        for (number, node) in staying.iter().enumerate() {
            let path = format!("/api/v1/audit?limit=500&node={}", Cluster::name(number));
            let page = node.api.get(&path).await.ok();
            let events = page["items"].as_array().unwrap().iter();
            audited.push(BTreeSet::from_iter(events.map(|event| {
                let [action, subject] = ["action", "subject"].map(|field| event[field].as_str().unwrap());
                format!("{action} {subject}")
            })));
        }
        let nodes_with = |event: String| audited.iter().filter(|events| events.contains(&event)).count();
        for node in LEAVING {
            assert!(
                nodes_with(format!("key.create made-at-{node} (user)")) >= 2,
                "{audited:?}"
            );
            assert!(nodes_with(format!("node.remove node-{node}")) >= 1, "{audited:?}");
        }

        for (number, (uri, text)) in self.results.iter().enumerate() {
            assert!(on_two_nodes("blobs", text), "{uri}");
            let api = &staying[number % STAYING].api;
            let read = json!({ "uri": uri });
            let answer = api.post("/api/v1/servers/shop/resources/read", &read).await;
            assert!(answer.ok().to_string().contains(text), "{uri}");
        }
    }
}

/// Whether a file below this path contains the text.
fn holds(path: &Path, text: &str) -> bool {
    match std::fs::read_dir(path) {
        Ok(entries) => entries.flatten().any(|entry| holds(&entry.path(), text)),
        Err(_) => std::fs::read_to_string(path).is_ok_and(|content| content.contains(text)),
    }
}

/// Calls through a node until it serves no more, and returns the number of results.
async fn call_until_gone(node: &Node) -> usize {
    let mut answered = 0;
    let call = json!({ "arguments": { "text": "late" } });
    eventually("a leaving node serves no more", SETTLED_WITHIN, async || {
        let request = node
            .api
            .request(Method::POST, "/api/v1/servers/shop/tools/echo/call");
        let answer = request.json(&call).send().await;
        let is_answered = answer.is_ok_and(|answer| answer.status().is_success());
        answered += usize::from(is_answered);
        (!is_answered).then_some(())
    })
    .await;
    answered
}

#[tokio::test]
async fn nodes_that_are_removed_side_by_side_lose_nothing() {
    let mut history = History::make().await;
    let first = &history.cluster.nodes[0];
    let removals = LEAVING.map(async |node| {
        first
            .cli(&["node", "remove", &Cluster::name(node), "--yes"])
            .await
            .ok()
    });
    join_all(removals).await;
    history.assert_is_kept(5 * CALLS).await;
}

/// The requests are those of `troupe node leave`, which itself runs only in a pod.
#[tokio::test]
async fn nodes_that_remove_themselves_under_load_lose_nothing() {
    let mut history = History::make().await;
    let nodes = &history.cluster.nodes;
    let removals = LEAVING.map(async |node| {
        let path = format!("/api/v1/cluster/members/{0}?confirm={0}", Cluster::name(node));
        let answer = nodes[node].api.delete(&path).await;
        assert_eq!(answer.status, 204, "{answer:?}");
    });
    let callers = LEAVING.map(|node| call_until_gone(&nodes[node]));
    let (_, late) = tokio::join!(join_all(removals), join_all(callers));
    history
        .assert_is_kept(5 * CALLS + late.iter().sum::<usize>())
        .await;
}
