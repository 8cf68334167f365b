//! What a turn with 40 kB of results costs each node, beside the last release. `make bench-chats` runs this.
//! CHAT_TURNS sets the number of turns, and CHAT_NODES the sizes of the clusters, such as `1,5,7`.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use futures::future::join_all;
use serde_json::{Value, json};
use troupe_tests::process::cpu_ms;
use troupe_tests::{Cluster, ClusterOptions, Node, eventually};

use super::contents::files_of;
use super::script::{Script, Step, calls, texts};

const TURNS: usize = 1_000;
const TURNS_AT_ONCE: usize = 10;
const REPLY_TIME: Duration = Duration::from_millis(300);
const IDLE_TIME: Duration = Duration::from_secs(10);
const RESULT_BYTES: usize = 20_000;

/// The manual, as text that compresses like real text.
fn prose() -> String {
    let pages = fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../docs")).unwrap();
    let mut paths = Vec::from_iter(pages.flatten().map(|page| page.path()));
    paths.sort();
    let mut text: String = paths.iter().flat_map(fs::read_to_string).collect();
    text.retain(|letter| letter.is_ascii());
    text
}

fn bytes_in(path: &Path) -> u64 {
    match fs::read_dir(path) {
        Ok(entries) => entries.flatten().map(|entry| bytes_in(&entry.path())).sum(),
        Err(_) => fs::metadata(path).map_or(0, |file| file.len()),
    }
}

/// Milliseconds of processor time, and the bytes of the database and of blobs.
fn usage(node: &Node) -> [u64; 3] {
    let blobs = files_of(node).iter().map(|file| bytes_in(file)).sum();
    [cpu_ms(node.pid()), bytes_in(&node.data().join("store")), blobs]
}

fn next_step(request: &Value) -> Step {
    match texts(request, "tool").len() {
        2 => Step::Says("Done."),
        n => calls("lab__weigh_sample", json!({ "n": n })),
    }
}

async fn take_turns(script: &Script, cluster: &Cluster, turns: usize) {
    let prose = prose();
    let result = |number: usize| {
        let start = number * 1_009 % (prose.len() - RESULT_BYTES);
        format!("{number}{}", &prose[start..start + RESULT_BYTES])
    };
    for first in (0..turns).step_by(TURNS_AT_ONCE) {
        script.next_results((2 * first..2 * (first + TURNS_AT_ONCE)).map(result));
        script.restart((0..3 * TURNS_AT_ONCE).map(|_| Step::Reads(next_step)));
        let ask = |turn: usize| cluster.nodes[turn % cluster.nodes.len()].ask("weigh two samples");
        for answer in join_all((first..first + TURNS_AT_ONCE).map(ask)).await {
            assert_eq!(answer["answer"], "Done.", "{answer}");
        }
    }
}

/// The state of the actor that sweeps and repairs, once it has done both.
async fn upkeep(node: &Node) -> Option<Value> {
    let actor = node.api.try_get("/api/v1/actors/node%2Fblobs").await?;
    let state = &actor["snapshot"]["state"];
    (state["last_repair"].is_object() && state["last_sweep_ms"].is_u64()).then(|| state.clone())
}

async fn measure(name: &str, options: ClusterOptions, nodes: usize, turns: usize) -> Cluster {
    let script = Script::start(200_000, 0).await;
    let mut cluster = options.start(nodes).await;
    script.connect(&cluster.nodes[0]).await;
    script.take_for_each_reply(REPLY_TIME);
    for node in &cluster.nodes {
        node.wait_tools("lab").await;
    }
    let before = Vec::from_iter(cluster.nodes.iter().map(usage));
    let began = Instant::now();
    take_turns(&script, &cluster, turns).await;
    let rate = turns as f64 / began.elapsed().as_secs_f64();
    let mut most = [0; 3];
    for (node, before) in cluster.nodes.iter().zip(before) {
        for ((most, after), before) in most.iter_mut().zip(usage(node)).zip(before) {
            *most = (after.saturating_sub(before) / turns as u64).max(*most);
        }
    }
    let [processor_ms, database, blobs] = most;
    println!(
        "{name}, {nodes} nodes: {rate:.1} turns a second; a turn takes at most {processor_ms} ms of a node's processor, {} kB of its \
         database and {} kB of its blobs",
        database / 1_000,
        blobs / 1_000
    );

    let idle = cpu_ms(cluster.nodes[0].pid());
    tokio::time::sleep(IDLE_TIME).await;
    let idle_ms = (cpu_ms(cluster.nodes[0].pid()) - idle) / IDLE_TIME.as_secs();
    let last = &mut cluster.nodes[nodes - 1];
    last.stop(Duration::from_secs(60)).await;
    last.start_again().await;
    let restart_ms = cpu_ms(last.pid());
    let joined = cluster.join().await;
    cluster.wait_settled().await;
    let join_ms = cpu_ms(cluster.nodes[joined].pid());
    println!(
        "  processor time after {turns} turns: {idle_ms} ms an idle second, {restart_ms} ms a restart, {join_ms} ms a join"
    );
    cluster
}

#[tokio::test]
#[ignore = "a benchmark"]
async fn a_turn_with_two_results_beside_the_last_release() {
    let released = PathBuf::from(std::env::var_os("TROUPE_RELEASED").expect("the released program"));
    let turns = std::env::var("CHAT_TURNS").map_or(TURNS, |turns| turns.parse().unwrap());
    let sizes = std::env::var("CHAT_NODES").unwrap_or_else(|_| "1,5,7".to_owned());
    for nodes in sizes.split(',').map(|size| size.parse().unwrap()) {
        let former = ClusterOptions::default().program(released.clone());
        drop(measure("the last release", former, nodes, turns).await);
        let cluster = measure("this build", ClusterOptions::default(), nodes, turns).await;
        let within = Duration::from_secs(600);
        let state = eventually("a sweep and a repair", within, async || {
            upkeep(&cluster.nodes[nodes - 1]).await
        })
        .await;
        println!(
            "  a sweep took {} ms, and the repair was {}",
            state["last_sweep_ms"], state["last_repair"]
        );
    }
}
