//! The tool index: it knows what servers said before, follows what they say, and learns from what came of calls.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use troupe_tests::cluster::Cluster;
use troupe_tests::report::{figure, percentile};
use troupe_tests::{Node, NodeOptions, api::Api, catalog_file, eventually, parts, process};

const CHANGING: &str = env!("CARGO_BIN_EXE_changing-server");
const PATIENCE: Duration = Duration::from_secs(60);

/// A server whose tools stand in this file.
async fn add_server(node: &Node, name: &str, tools: &str) -> PathBuf {
    let file = node.scratch().join(name);
    std::fs::write(&file, tools).unwrap();
    node.add_server(name, &[CHANGING.to_owned(), file.display().to_string()])
        .await;
    file
}

/// The first tool that fits.
async fn first(api: &Api, question: &str) -> Option<String> {
    let found = api.get(&format!("/api/v1/tools/search?q={question}")).await.ok();
    let first = &found["items"][0];
    Some(format!(
        "{}/{}",
        first["server"].as_str()?,
        first["tool"].as_str()?
    ))
}

async fn assert_first(api: &Api, question: &str, wanted: &str) {
    assert_eq!(first(api, question).await.as_deref(), Some(wanted));
}

async fn wait_first(api: &Api, question: &str, wanted: &str) {
    eventually(wanted, PATIENCE, async || {
        (first(api, question).await.as_deref() == Some(wanted)).then_some(())
    })
    .await;
}

fn hold(file: &Path) {
    std::fs::write(file.with_extension("hold"), "").unwrap();
}

#[tokio::test]
async fn a_tool_that_a_server_tells_of_is_found() {
    let node = Node::start().await;
    let file = add_server(&node, "kitchen", "bake_bread: Bakes bread\n").await;
    assert_first(&node.api, "bake%20bread", "kitchen/bake_bread").await;
    std::fs::write(&file, "brew_coffee: Brews coffee\n").unwrap();
    wait_first(&node.api, "brew%20coffee", "kitchen/brew_coffee").await;
    assert_ne!(
        first(&node.api, "bake%20bread").await.as_deref(),
        Some("kitchen/bake_bread"),
        "what the server no longer has is gone"
    );
}

#[tokio::test]
async fn tools_of_a_server_that_has_not_come_up_yet_are_found_after_a_restart() {
    let mut node = Node::start().await;
    let file = add_server(&node, "kitchen", "bake_bread: Bakes bread\n").await;
    assert_first(&node.api, "bake%20bread", "kitchen/bake_bread").await;
    wait_kept(&node.api).await;
    hold(&file);
    node.kill().await;
    node.start_again().await;
    wait_first(&node.api, "bake%20bread", "kitchen/bake_bread").await;
    let server = node.api.get("/api/v1/servers/kitchen").await.ok();
    assert_ne!(server["status"], "online", "{server:#}");

    node.api.delete("/api/v1/servers/kitchen").await.ok();
    assert_ne!(
        first(&node.api, "bake%20bread").await.as_deref(),
        Some("kitchen/bake_bread")
    );
}

#[tokio::test]
async fn tools_read_by_one_node_are_found_on_all_nodes() {
    let cluster = Cluster::start(3).await;
    let nodes: Vec<&Node> = cluster.nodes.iter().collect();
    add_server(nodes[0], "kitchen", "bake_bread: Bakes bread\n").await;
    for node in nodes {
        assert_first(&node.api, "bake%20bread", "kitchen/bake_bread").await;
    }
}

#[tokio::test]
async fn call_outcomes_are_listed_and_can_be_reset() {
    let node = Node::start().await;
    add_server(&node, "kitchen", "bake_bread: Bakes bread\n").await;
    assert_first(&node.api, "bake%20bread", "kitchen/bake_bread").await;
    let answer = node.ask("bake bread").await;
    assert_eq!(answer["status"], "answered", "{answer:#}");
    let outcomes = async || node.api.get("/api/v1/tools/outcomes").await.ok()["items"].clone();
    let known = eventually("an outcome", PATIENCE, async || outcomes().await.get(0).cloned()).await;
    assert_eq!(
        (&known["server"], &known["tool"]),
        (&json!("kitchen"), &json!("bake_bread"))
    );
    assert!(
        known["succeeded"].as_f64() > Some(0.9) && known["standing"].as_f64() > Some(0.0),
        "{known:#}"
    );
    let shown = node.cli(&["tool", "outcomes"]).await;
    assert!(shown.stdout.contains("bake_bread"), "{shown:?}");

    node.cli(&["tool", "forget", "kitchen", "bake_bread"]).await;
    assert_eq!(outcomes().await, json!([]));
    let audit = node.wait_audited("action=outcomes", "outcomes.reset").await;
    let reset = audit["items"]
        .as_array()
        .unwrap()
        .iter()
        .find(|event| event["action"] == "outcomes.reset");
    assert_eq!(
        reset.map(|event| &event["subject"]),
        Some(&Value::from("kitchen/bake_bread"))
    );
}

/// Servers that share the tools of the catalogue.
const CATALOGUE_SERVERS: usize = 20;
/// Their vectors take a minute of CPU, and more where others work.
const CATALOGUE_WITHIN: Duration = Duration::from_secs(3_600);

#[tokio::test]
#[ignore = "a benchmark: make bench-index"]
async fn the_tools_of_a_catalogue_take_little_and_are_there_again_after_a_restart() {
    let tools = tools_of(&catalog_file::text());
    let Some(models) = parts::models() else { return };
    let mut node = NodeOptions::default().models(models).start().await;
    let began = Instant::now();
    let mut files = Vec::new();
    for (number, part) in tools.chunks(tools.len().div_ceil(CATALOGUE_SERVERS)).enumerate() {
        files.push(add_server(&node, &format!("part{number}"), &part.join("\n")).await);
    }
    let mut largest = 0;
    eventually("all tools found by meaning", CATALOGUE_WITHIN, async || {
        largest = largest.max(process::resident_bytes(node.pid()));
        has_all(&node.api, tools.len()).await
    })
    .await;
    figure(
        &format!("vectors of {} tools", tools.len()),
        format_args!(
            "{:.0?}, {} ms of CPU",
            began.elapsed(),
            process::cpu_ms(node.pid())
        ),
        "-",
    );
    figure(
        "resident memory, most while they are made",
        format_args!("{} MB", largest / 1_000_000),
        "400 MB",
    );

    let words = [
        "weather%20in%20Oslo",
        "open%20an%20issue",
        "convert%20a%20pdf",
        "play%20music",
    ];
    let mut samples = Vec::new();
    let mut baseline = Vec::new();
    for word in words.iter().cycle().take(400) {
        let asked = Instant::now();
        node.api.get(&format!("/api/v1/tools/search?q={word}")).await.ok();
        samples.push(asked.elapsed());
        let asked = Instant::now();
        node.api.get("/api/v1/me").await.ok();
        baseline.push(asked.elapsed());
    }
    figure(
        "search among them, over HTTP",
        format_args!(
            "p50 {:.1?}, p99 {:.1?}; p50 of `GET /api/v1/me` {:.1?}",
            percentile(&mut samples, 50),
            percentile(&mut samples, 99),
            percentile(&mut baseline, 50)
        ),
        "p99 20 ms",
    );

    wait_kept(&node.api).await;
    node.stop(PATIENCE).await;
    // They come up when they have been found: what a node knows by itself is measured, not how fast servers start.
    files.iter().for_each(|file| hold(file));
    let started = Instant::now();
    node.start_again().await;
    eventually("all tools are there again", PATIENCE, async || {
        has_all(&node.api, tools.len()).await
    })
    .await;
    figure(
        "restart until all are found by meaning, before their servers are up",
        format_args!("{:.2?}", started.elapsed()),
        "2 s",
    );
}

/// The tools of the catalogue, a line of JSON for each. Names are made unique: several servers share them.
fn tools_of(catalogue: &str) -> Vec<String> {
    let servers = catalogue
        .lines()
        .map(|line| serde_json::from_str::<Value>(line).unwrap());
    let tools = servers.flat_map(|mut server| match server["tools"].take() {
        Value::Array(tools) => tools,
        _ => Vec::new(),
    });
    tools
        .enumerate()
        .map(|(number, mut tool)| {
            tool["name"] = json!(format!("{}_{number}", tool["name"].as_str().unwrap()));
            tool.to_string()
        })
        .collect()
}

/// Beside these, the node has a few tools of its own.
async fn has_all(api: &Api, tools: usize) -> Option<()> {
    let index = api.get("/api/v1/status").await.ok()["index"].clone();
    let is_whole = index["tools"].as_u64() >= Some(tools as u64);
    (is_whole && index["tools_embedded"] == index["tools"]).then_some(())
}

/// Waits until the tools that the router knows are written down.
async fn wait_kept(api: &Api) {
    eventually("tools that are kept", PATIENCE, async || {
        let actor = api.get("/api/v1/actors/node%2Frouter").await.ok();
        (actor["snapshot"]["state"]["writes_waiting"] == 0).then_some(())
    })
    .await;
}
