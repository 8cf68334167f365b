//! `make bench-catalog`: what a search, a large registry, the sandbox and idle servers cost.

use std::time::{Duration, Instant};

use serde_json::json;
use troupe_tests::registries::Registries;
use troupe_tests::report::{figure, percentile};
use troupe_tests::{Cluster, Node, catalog_file, eventually, parts, process};

use super::following::{ListServer, wait_whole};
use super::idle::runs;
use super::{PATIENCE, REACHING, add_catalog, call, entry, run};

const PYTHON: &str = "/usr/bin/python3";
const SEARCHES: [&str; 8] = [
    "",
    "ser",
    "mcp+server",
    "postgres",
    "weather+forecast",
    "send+messages+to+slack",
    "github+pull+requ",
    "search+the+web+and+read+pages+for+ai+agents",
];

async fn timed(work: impl Future) -> Duration {
    let started = Instant::now();
    work.await;
    started.elapsed()
}

#[tokio::test]
#[ignore = "a benchmark"]
async fn a_search() {
    let file = catalog_file::path();
    let Some(registries) = Registries::start().await else {
        return;
    };
    let node = Node::start().await;
    for count in [catalog_file::text().lines().count(), 30_000] {
        registries
            .api
            .post("/publish", &json!({ "file": file, "count": count }))
            .await
            .ok();
        let reading = timed(add_catalog(&node, &registries)).await;
        wait_whole(&node, 10 * PATIENCE).await;
        let mut searches = Vec::new();
        let mut plain = Vec::new();
        for words in SEARCHES.iter().cycle().take(800) {
            let path = format!("/api/v1/catalog-entries?limit=20&search={words}");
            searches.push(timed(async { assert_ne!(node.api.get(&path).await.ok()["total"], 0) }).await);
            plain.push(timed(node.api.get("/healthz")).await);
        }
        let median = percentile(&mut searches, 50);
        let high = percentile(&mut searches, 99);
        let plain = percentile(&mut plain, 50);
        let memory_mb = process::resident_bytes(node.pid()) / 1_000_000;
        let measured = format!(
            "{median:.1?}, p99 {high:.1?}; a plain request {plain:.2?}; read in {reading:.1?}; node {memory_mb} MB"
        );
        figure(&format!("a search of {count} entries"), measured, "20 ms");
    }
}

/// A version of about 900 bytes, with words that only this server has.
fn version_of(server: usize, version: usize) -> String {
    let variable = |name| json!({ "name": name, "description": "A value that the server needs. ".repeat(4) });
    let variables = json!(["API_KEY", "API_URL", "REGION"].map(variable));
    let mut entry = entry(
        "npm",
        &format!("tool{server}-mcp"),
        &format!("1.{version}.0"),
        variables,
    );
    entry["name"] = format!("io.github.maker{server}/tool{server}-mcp").into();
    entry["description"] = format!(
        "Search, read and manage the records of service{} for AI agents",
        server % 5_000
    )
    .into();
    entry.to_string()
}

#[tokio::test]
#[ignore = "a benchmark"]
async fn a_large_registry() {
    let registry = ListServer::start(100).await;
    for server in 0..24_000 {
        let count = if server < 8_000 { 4 } else { 3 };
        let versions = (1..=count).map(|version| (version_of(server, version), version == count));
        registry.list().versions.extend(versions);
    }
    let cluster = Cluster::start(2).await;
    let leader = cluster.leader().await;
    let nodes = [&cluster.nodes[leader], &cluster.nodes[1 - leader]];
    let before = nodes.map(|node| process::resident_bytes(node.pid()));
    let report = |what: &str| {
        let [reader, other] = [0, 1].map(|at| {
            let peak = process::peak_resident_bytes(nodes[at].pid()).unwrap();
            peak.saturating_sub(before[at]) / 1_000_000
        });
        let measured = format!("at most {reader} MB more on the node that reads, {other} MB on the other");
        figure(
            &format!("80,000 versions of 24,000 servers, {what}"),
            measured,
            "50 MB",
        );
    };
    run(nodes[0], &format!("catalog add company {}", registry.url))
        .await
        .ok();
    for node in nodes {
        assert_eq!(wait_whole(node, 20 * PATIENCE).await["entries"], 24_000);
    }
    report("after the first reading");
    registry.list().versions.push((version_of(24_000, 1), true));
    run(nodes[0], "catalog refresh company").await.ok();
    let path = "/api/v1/catalog-entries/tool24000-mcp";
    let has_arrived = async || (nodes[1].api.get(path).await.status == 200).then_some(());
    eventually("the new copy", 5 * PATIENCE, has_arrived).await;
    report("after a refresh");
}

#[tokio::test]
#[ignore = "a benchmark"]
async fn the_sandbox() {
    let Some(_) = parts::sandbox() else { return };
    let node = Node::start().await;
    let command = [PYTHON, REACHING].map(str::to_owned);
    let servers = [
        ("plain", "--no-sandbox"),
        ("confined", "--allow-host=example.com"),
    ];
    let mut starts = [Vec::new(), Vec::new()];
    let mut calls = [Vec::new(), Vec::new()];
    for (name, option) in servers {
        node.add_server_with(name, &[option, "--idle-stop=100ms"], &command)
            .await;
    }
    let timed_call = async |name| timed(async { call(&node, name, "own", "user").await.unwrap() }).await;
    for _ in 0..40 {
        for (index, (name, _)) in servers.into_iter().enumerate() {
            eventually("no process", PATIENCE, async || (!runs(&node)).then_some(())).await;
            starts[index].push(timed_call(name).await);
            for _ in 0..200 {
                calls[index].push(timed_call(name).await);
            }
        }
    }
    for (what, times, limit) in [
        ("a call with a start", starts, "20 ms more"),
        ("a call", calls, "the same"),
    ] {
        let [plain, confined] = times.map(|mut times| percentile(&mut times, 50));
        figure(
            what,
            format!("{confined:.3?} in the sandbox, {plain:.3?} without"),
            limit,
        );
    }
}

#[tokio::test]
#[ignore = "a benchmark"]
async fn idle_servers() {
    let Some(_) = parts::sandbox() else { return };
    let node = Node::start().await;
    let with_servers = async |numbers: std::ops::Range<u32>| {
        for name in numbers.map(|number| format!("server{number}")) {
            let server = json!({ "name": name, "command": PYTHON, "args": [REACHING], "sandbox": {}, "idle_stop_ms": 100 });
            node.api.post("/api/v1/servers", &server).await.ok();
            call(&node, &name, "own", "user").await.unwrap();
            node.wait_tools(&name).await;
        }
        eventually("no process", PATIENCE, async || (!runs(&node)).then_some(())).await;
        // The allocator returns free memory late.
        tokio::time::sleep(Duration::from_secs(20)).await;
        process::resident_bytes(node.pid()) as f64 / 1e6
    };
    // The first server loads code that all of them use.
    let before = with_servers(0..1).await;
    let after = with_servers(1..201).await;
    figure(
        "200 idle servers",
        format!("{:.1} MB more than the {before:.1} MB with one", after - before),
        "20 MB",
    );
}
