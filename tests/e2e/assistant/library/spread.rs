//! Documents are on three nodes, and their indexes stay within a budget of memory.

use std::fs;
use std::time::Instant;

use reqwest::Method;
use serde_json::Value;
use troupe_tests::api::Answer;
use troupe_tests::process::resident_bytes;
use troupe_tests::{Api, Cluster, ClusterOptions, Node, eventually};

use super::{WITHIN, search};
use crate::model_loop::contents::files_of;

const BUDGET: &str = "TROUPE_DOCUMENTS_INDEX_BYTES_MAX";
const QUESTIONS: [&str; 4] = [
    "how do I remove a node",
    "backup passphrase",
    "who may call a server in the sandbox",
    "timeout of a call",
];

/// The pages of the manual, with their names.
fn manual() -> Vec<(String, String)> {
    let pages = fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../docs")).unwrap();
    let page = |entry: fs::DirEntry| {
        Some((
            entry.file_name().into_string().ok()?,
            fs::read_to_string(entry.path()).ok()?,
        ))
    };
    let mut pages = Vec::from_iter(pages.flatten().filter_map(page));
    pages.sort();
    pages
}

/// Returns their IDs, once all can be searched.
async fn add_all(api: &Api, files: &[(String, String)]) -> Vec<String> {
    let mut ids = Vec::new();
    for (name, text) in files {
        let request = api.request(Method::POST, &format!("/api/v1/documents?name={name}"));
        let added = Answer::of(request.body(text.clone())).await.json();
        ids.push(added["id"].as_str().unwrap().to_owned());
    }
    wait_ready(api, &ids).await;
    ids
}

async fn wait_ready(api: &Api, ids: &[String]) {
    for id in ids {
        eventually("a document", WITHIN, async || {
            let document = api.try_get(&format!("/api/v1/documents/{id}")).await?;
            (document["status"] == "ready").then_some(())
        })
        .await;
    }
}

async fn index_bytes(node: &Node) -> u64 {
    let actors = node.api.get("/api/v1/actors").await.ok();
    let mut actors = actors["items"].as_array().or(actors.as_array()).unwrap().iter();
    let id = &actors.find(|actor| actor["path"] == "node/documents").unwrap()["id"];
    let id = id.as_str().map_or_else(|| id.to_string(), str::to_owned);
    let detail: Value = node.api.get(&format!("/api/v1/actors/{id}")).await.ok();
    detail["snapshot"]["state"]["index_bytes"]
        .as_u64()
        .unwrap_or_else(|| panic!("{detail}"))
}

#[tokio::test]
async fn nodes_with_a_part_of_the_files_and_little_memory_find_the_same() {
    const BUDGET_BYTES: u64 = 30_000;
    let options = ClusterOptions::default().environment(BUDGET, &BUDGET_BYTES.to_string());
    let mut cluster = options.start(4).await;
    let large = cluster.join_with(|node| node.environment(BUDGET, "0")).await;
    cluster.wait_voters(5).await;
    let files = &manual()[..30];
    let ids = add_all(&cluster.nodes[0].api, files).await;
    for node in &cluster.nodes {
        wait_ready(&node.api, &ids).await;
        // A file, a text and an index for each, where the text of a page is its file.
        assert!(files_of(node).len() < 2 * files.len());
    }

    let mut expected = Vec::new();
    for question in QUESTIONS {
        let found = search(&cluster.nodes[large].api, question).await;
        assert!(found.contains("document_id"), "{question}");
        for node in &cluster.nodes[..large] {
            assert_eq!(search(&node.api, question).await, found);
        }
        expected.push(found);
    }
    assert!(index_bytes(&cluster.nodes[large]).await > 2 * BUDGET_BYTES);
    for node in &cluster.nodes[..large] {
        assert!(index_bytes(node).await <= BUDGET_BYTES);
    }

    for node in [3, 4] {
        cluster.kill(node).await;
    }
    let unconfirmed = cluster.nodes[3].cli(&["node", "recover"]).await;
    assert!(unconfirmed.stderr.contains("lacks files of"), "{unconfirmed:?}");
    let api = &cluster.nodes[1].api;
    for (question, expected) in QUESTIONS.into_iter().zip(expected) {
        assert_eq!(search(api, question).await, expected);
    }
    for (id, (_, text)) in ids.iter().zip(files) {
        assert_eq!(api.get(&format!("/api/v1/documents/{id}/file")).await.text, *text);
    }
}

#[tokio::test]
async fn an_index_that_no_node_has_is_an_error_until_its_document_is_removed() {
    let mut node = Node::start().await;
    let ids = add_all(
        &node.api,
        &[("harbour.txt".into(), "The harbour is deep.".into())],
    )
    .await;
    node.stop(WITHIN).await;
    files_of(&node)
        .into_iter()
        .for_each(|file| fs::remove_file(file).unwrap());
    node.start_again().await;
    add_all(&node.api, &[("pier.txt".into(), "The pier is long.".into())]).await;
    let refused = node.api.get("/api/v1/documents/search?q=pier").await;
    assert!(
        refused.status >= 500 && refused.text.contains("harbour.txt"),
        "{refused:?}"
    );
    node.api
        .delete(&format!("/api/v1/documents/{}", ids[0]))
        .await
        .ok();
    assert!(search(&node.api, "pier").await.contains("is long"));
}

async fn measure_searches(name: &str, cluster: &Cluster, files: &[(String, String)]) {
    let node = &cluster.nodes[0];
    let ids = add_all(&node.api, files).await;
    let before = resident_bytes(node.pid());
    let timed = async |query: &str| {
        let began = Instant::now();
        assert!(search(&node.api, query).await.contains("document_id"));
        began.elapsed()
    };
    let of_one = format!("{}&document={}", QUESTIONS[0], ids[ids.len() - 1]);
    let one = [timed(&of_one).await, timed(&of_one).await];
    let all = [timed(QUESTIONS[0]).await, timed(QUESTIONS[0]).await];
    println!(
        "{name}: a first and a repeated search take {one:.0?} in one document, and {all:.0?} in all; {} MB of indexes in memory, and \
         the searches add {} MB to the node",
        index_bytes(node).await / 1_000_000,
        resident_bytes(node.pid()).saturating_sub(before) / 1_000_000
    );
}

#[tokio::test]
#[ignore = "a benchmark"]
async fn searches_in_ten_times_the_documents_that_fit_the_budget() {
    let text: String = manual().into_iter().map(|(_, text)| text).collect();
    let files =
        Vec::from_iter((0..60).map(|number| (format!("{number}.md"), format!("Edition {number}\n\n{text}"))));
    let unlimited = Cluster::start(1).await;
    measure_searches("all in memory", &unlimited, &files).await;
    let budget = (index_bytes(&unlimited.nodes[0]).await / 10).to_string();
    drop(unlimited);
    for nodes in [1, 5] {
        let cluster = ClusterOptions::default()
            .environment(BUDGET, &budget)
            .start(nodes)
            .await;
        measure_searches(&format!("a tenth in memory, {nodes} nodes"), &cluster, &files).await;
    }
}
