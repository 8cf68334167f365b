//! What a turn with 40 kB of results costs each node, beside the last release. `make bench-chats` runs this.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Instant;

use serde_json::json;
use troupe_tests::process::cpu_ms;
use troupe_tests::{ClusterOptions, Node};

use super::contents::files_of;
use super::script::{Script, Step, calls};

const TURNS: usize = 100;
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

async fn measure(name: &str, options: ClusterOptions, nodes: usize) {
    let script = Script::start(200_000, 0).await;
    let cluster = options.start(nodes).await;
    script.connect(&cluster.nodes[0]).await;
    for node in &cluster.nodes {
        node.wait_tools("lab").await;
    }
    let prose = prose();
    let before = Vec::from_iter(cluster.nodes.iter().map(usage));
    let began = Instant::now();
    for turn in 0..TURNS {
        let starts = [2 * turn, 2 * turn + 1].map(|number| number * 1_009);
        script.next_results(starts.map(|start| prose[start..start + RESULT_BYTES].to_owned()));
        script.restart([1, 2].map(|n| calls("lab__weigh_sample", json!({ "n": n }))));
        script.then([Step::Says("Done.")]);
        let answer = cluster.nodes[turn % nodes].ask("weigh two samples").await;
        assert_eq!(answer["answer"], "Done.");
    }
    let turn_time = began.elapsed() / TURNS as u32;
    let mut most = [0; 3];
    for (node, before) in cluster.nodes.iter().zip(before) {
        for ((most, after), before) in most.iter_mut().zip(usage(node)).zip(before) {
            *most = (after.saturating_sub(before) / TURNS as u64).max(*most);
        }
    }
    let [processor_ms, database, blobs] = most;
    println!(
        "{name}, {nodes} nodes: a turn takes {turn_time:.0?}; at most {processor_ms} ms of a node's processor, {} kB of its database \
         and {} kB of its blobs",
        database / 1_000,
        blobs / 1_000
    );
}

#[tokio::test]
#[ignore = "a benchmark"]
async fn a_turn_with_two_results_beside_the_last_release() {
    let released = PathBuf::from(std::env::var_os("TROUPE_RELEASED").expect("the released program"));
    for nodes in [1, 5, 7] {
        measure(
            "the last release",
            ClusterOptions::default().program(released.clone()),
            nodes,
        )
        .await;
        measure("this build", ClusterOptions::default(), nodes).await;
    }
}
