//! The benchmark of sleeping people: what they cost idle nodes, and how long one of them waits for a process.

use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use serde_json::json;
use troupe_tests::cluster::notes;
use troupe_tests::cluster::servers::try_call;
use troupe_tests::process::cpu_ms;
use troupe_tests::report::figure;
use troupe_tests::{Cluster, parts};

use super::shares::{add_people, wait_spread, with_short_idle_time, write_names};

const PEOPLE: usize = 5_000;
const WAKES: usize = 15;
/// Until the shares rest, and the work after the last changes has ended.
const SETTLING: Duration = Duration::from_secs(100);
/// Two rounds of the planner.
const MEASURED: Duration = Duration::from_secs(60);
const AIM: &str = "1.2 times";

/// The processor time of each cluster's nodes during the same minute.
async fn idle_costs(clusters: [&Cluster; 2]) -> [u64; 2] {
    let used = || clusters.map(|cluster| cluster.nodes.iter().map(|node| cpu_ms(node.pid())).sum::<u64>());
    tokio::time::sleep(SETTLING).await;
    let before = used();
    tokio::time::sleep(MEASURED).await;
    let after = used();
    [after[0] - before[0], after[1] - before[1]]
}

/// From the start of the package until its answer to a first call.
fn start_directly(program: &str, folder: &Path) -> Duration {
    let began = Instant::now();
    let mut process = Command::new(program)
        .env("MEMORY_FILE_PATH", folder.join("memory.jsonl"))
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let mut input = process.stdin.take().unwrap();
    let mut answers = BufReader::new(process.stdout.take().unwrap()).lines();
    let client = json!({ "protocolVersion": "2025-11-25", "capabilities": {}, "clientInfo": { "name": "test", "version": "1" } });
    for (method, params) in [
        ("initialize", client),
        ("tools/call", json!({ "name": "read_graph", "arguments": {} })),
    ] {
        writeln!(
            input,
            "{}",
            json!({ "jsonrpc": "2.0", "id": 1, "method": method, "params": params })
        )
        .unwrap();
        assert!(answers.next().unwrap().unwrap().contains("\"result\""));
    }
    let took = began.elapsed();
    drop(input);
    process.wait().unwrap();
    took
}

fn median(mut times: Vec<Duration>) -> Duration {
    times.sort();
    times[times.len() / 2]
}

#[tokio::test]
#[ignore = "benchmark: make bench-people"]
async fn sleeping_people_cost_idle_nodes_nothing_and_wake_as_fast_as_their_package_starts() {
    let memory = parts::memory().expect("the memory server");
    let modules = Path::new(&memory[0])
        .ancestors()
        .nth(2)
        .unwrap()
        .to_str()
        .unwrap();
    // The homes are made by a server that starts at once, and keep their names when it gets the real package.
    let start = async |callers: usize| {
        let cluster = with_short_idle_time().start(3).await;
        let node = &cluster.nodes[0];
        node.add_server_with("notes", &["--sandbox"], &notes::command("notes"))
            .await;
        let people = add_people(node, PEOPLE).await;
        write_names(node, &people[..callers]).await;
        node.cli(&[
            "server",
            "set",
            "notes",
            "--allow-read",
            modules,
            "--",
            &memory[0],
        ])
        .await
        .ok();
        (cluster, people)
    };
    let (without, _) = start(0).await;
    let (with, people) = start(PEOPLE).await;
    wait_spread(&with.nodes[0], PEOPLE, PEOPLE / 2).await;
    let [with_ms, without_ms] = idle_costs([&with, &without]).await;
    figure(
        &format!("an idle minute of three nodes with {PEOPLE} sleeping people"),
        format!(
            "{:.2} times: {with_ms} ms; without them: {without_ms} ms",
            with_ms as f64 / without_ms as f64
        ),
        AIM.to_owned(),
    );
    drop(without);

    let folder = tempfile::tempdir().unwrap();
    let mut wakes = Vec::new();
    let mut starts = Vec::new();
    for person in &people[..WAKES] {
        let began = Instant::now();
        try_call(&person.at(&with.nodes[0]), "notes", "read_graph", &json!({}))
            .await
            .unwrap();
        wakes.push(began.elapsed());
        starts.push(start_directly(&memory[0], folder.path()));
    }
    let [wake, start] = [wakes, starts].map(median);
    figure(
        "the first call of a sleeping person",
        format!(
            "{:.2} times: {wake:.0?}; directly: {start:.0?}",
            wake.div_duration_f64(start)
        ),
        AIM.to_owned(),
    );
}
