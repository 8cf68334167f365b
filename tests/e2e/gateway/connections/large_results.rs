//! One person's large results under a real limit of memory. `make faults` runs this, as root.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use futures::future::join_all;
use serde_json::json;
use troupe_tests::{Api, Node, NodeOptions, eventually, wire};

use super::{api_of, certificate_files, plain_command, plain_server};

const LIMIT_BYTES: u64 = 1 << 30;
const CALLS: usize = 1_000;
const RESULT_BYTES: usize = 5_000_000;
const WITHIN: Duration = Duration::from_secs(120);
/// Longer than a client may stall.
const UNREAD_FOR: Duration = Duration::from_secs(35);

/// A control group with a limit on memory.
struct MemoryLimit {
    folder: PathBuf,
    peak_file: &'static str,
}

impl MemoryLimit {
    fn create() -> Self {
        let name = format!("troupe-test-{}", std::process::id());
        let groups = fs::read_to_string("/proc/self/cgroup").unwrap();
        let (folder, limit_file, peak_file) =
            match groups.lines().find_map(|line| line.split_once(":memory:/")) {
                Some((_, own)) => (
                    Path::new("/sys/fs/cgroup/memory").join(own).join(name),
                    "memory.limit_in_bytes",
                    "memory.max_usage_in_bytes",
                ),
                None => (
                    Path::new("/sys/fs/cgroup").join(name),
                    "memory.max",
                    "memory.peak",
                ),
            };
        fs::create_dir(&folder).expect("root can create a control group");
        fs::write(folder.join(limit_file), LIMIT_BYTES.to_string()).unwrap();
        Self { folder, peak_file }
    }

    fn runner(&self) -> Vec<String> {
        let script = format!("echo $$ >{}/cgroup.procs && exec \"$@\"", self.folder.display());
        ["sh", "-c", &script, "sh"].map(str::to_owned).to_vec()
    }

    fn peak_mb(&self) -> u64 {
        let peak = fs::read_to_string(self.folder.join(self.peak_file)).unwrap();
        peak.trim().parse::<u64>().unwrap() / 1_000_000
    }
}

impl Drop for MemoryLimit {
    fn drop(&mut self) {
        let _ = fs::remove_dir(&self.folder);
    }
}

/// Makes the calls, and returns how many brought their result.
async fn flood(api: &Api, tool: &str, is_read: bool) -> usize {
    let call = async |_| {
        let request = wire::modern_call(api, "/mcp", tool, &json!({})).timeout(WITHIN);
        let mut response = request.send().await.ok()?;
        if !is_read {
            return std::future::pending().await;
        }
        let mut bytes = 0;
        while let Some(chunk) = response.chunk().await.ok()? {
            bytes += chunk.len();
        }
        (bytes > RESULT_BYTES).then_some(())
    };
    let within = if is_read { 2 * WITHIN } else { UNREAD_FOR };
    let results = tokio::time::timeout(within, join_all((0..CALLS).map(call))).await;
    results.map_or(0, |results| results.into_iter().flatten().count())
}

/// Another person's small and large calls, and chats. Never ends.
async fn work(api: &Api, server: &str, rounds: &mut u32) {
    loop {
        for (tool, bytes_min) in [("count", 1), ("large", RESULT_BYTES)] {
            let result =
                wire::call_modern(api, "/mcp", &format!("{server}__{tool}"), &json!({}), WITHIN).await;
            assert!(wire::text(&result.unwrap()).len() >= bytes_min);
        }
        let answer = api
            .post("/api/v1/ask", &json!({ "text": "what is 2 + 3" }))
            .await
            .ok();
        assert_eq!(answer["status"], "answered", "{answer}");
        *rounds += 1;
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
}

#[tokio::test]
#[ignore = "needs root, and takes minutes"]
async fn a_thousand_large_results_of_one_person_cost_the_others_nothing() {
    let limit = MemoryLimit::create();
    let mut node: Node = NodeOptions::default().runner(limit.runner()).start().await;
    let [certificate, key] = certificate_files(&node);
    let mut servers = Vec::new();
    for (name, scheme, variables) in [
        ("json", "http", vec![]),
        ("events", "http", vec![("EVENTS", "1")]),
        (
            "http2",
            "https",
            vec![("HTTP2", "1"), ("CERT", &certificate), ("KEY", &key)],
        ),
    ] {
        let (server, address) = plain_server(&variables).await;
        let url = format!("{scheme}://{address}/mcp");
        node.cli(&["server", "add", name, "--ca-file", &certificate, "--url", &url])
            .await
            .ok();
        servers.push(server);
    }
    node.add_server_with("command", &["--sharing", "shared"], &plain_command())
        .await;
    let ada = api_of(&node, "ada").await;
    let bob = api_of(&node, "bob").await;
    for server in ["json", "events", "http2", "command"] {
        for is_read in [false, true] {
            let began = Instant::now();
            let mut rounds = 0;
            let tool = format!("{server}__large");
            let results = tokio::select! {
                results = flood(&ada, &tool, is_read) => results,
                () = work(&bob, server, &mut rounds) => unreachable!(),
            };
            println!(
                "{server}, read: {is_read}: {results} results in {:.0?}, beside {rounds} rounds of another person; peak {} MB with the page cache",
                began.elapsed(),
                limit.peak_mb()
            );
            eventually("the recovery", WITHIN, async || {
                wire::call_modern(&ada, "/mcp", &tool, &json!({}), WITHIN)
                    .await
                    .ok()
            })
            .await;
        }
    }
    node.stop(WITHIN).await;
}
