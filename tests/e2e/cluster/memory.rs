//! A node's memory levels off under mixed traffic, in which objects are made and removed all the time.

use std::time::Duration;

use futures::future::join_all;
use reqwest::Method;
use serde_json::json;
use troupe_testbed::process::anonymous_bytes;
use troupe_tests::ledger::Ledger;
use troupe_tests::report::{figure, percentile};
use troupe_tests::upstream::HttpUpstream;
use troupe_tests::wire::{self, Session};
use troupe_tests::{Answer, Api, Cluster};

const ROUNDS_DEFAULT: usize = 6_000;
const ROUNDS_AT_ONCE: usize = 6;
const CALLS_PER_ROUND: usize = 10;
/// The heap is read so often. Each part's level is the median of its readings, because the allocator returns memory in steps.
const READINGS: usize = 120;
const READINGS_PER_LEVEL: usize = 9;
/// The share of the first third's growth that the last third may have.
const GROWTH_SHARE_MAX: f64 = 0.25;
const CALL_TIMEOUT: Duration = Duration::from_secs(60);

/// A new key calls a new server, with and without a session, makes a long call and asks the chat. Then all of it is removed.
async fn round(api: &Api, url: &str, number: usize) {
    let name = format!("passing-{number}");
    let server = json!({ "name": name, "url": url });
    api.post("/api/v1/servers", &server).await.ok();
    let key = json!({ "name": name, "role": "admin" });
    let key = api.post("/api/v1/keys", &key).await.ok();
    let caller = api.with_key(key["key"].as_str());

    let path = format!("/mcp/servers/{name}");
    let text = json!({ "text": name });
    let session = Session::open(&caller, &path).await.unwrap();
    for _ in 0..CALLS_PER_ROUND / 2 {
        session.call(&caller, "echo", &text, CALL_TIMEOUT).await.unwrap();
        wire::call_modern(&caller, &path, "echo", &text, CALL_TIMEOUT)
            .await
            .unwrap();
    }
    let ending = caller
        .request(Method::DELETE, &path)
        .header("mcp-session-id", &session.id);
    assert!(Answer::of(ending).await.status < 300);
    let entry = json!({ "entry": name });
    wire::call_modern(&caller, "/mcp", "ledger__book", &entry, CALL_TIMEOUT)
        .await
        .unwrap();

    let question = json!({ "text": format!("what is {number} + 1?") });
    let turn = caller.post("/api/v1/ask", &question).await.ok();
    assert_eq!(turn["status"], "answered", "{turn}");
    let chat = turn["conversation_id"].as_str().unwrap();
    caller.delete(&format!("/api/v1/conversations/{chat}")).await.ok();

    api.delete(&format!("/api/v1/keys/{}", key["id"].as_str().unwrap()))
        .await
        .ok();
    api.delete(&format!("/api/v1/servers/{name}")).await.ok();
}

/// The heap in MB around one reading.
fn level(readings: &[u64], at: usize) -> f64 {
    let end = (at + READINGS_PER_LEVEL / 2 + 1).min(readings.len());
    let mut near = readings[end.saturating_sub(READINGS_PER_LEVEL)..end].to_vec();
    percentile(&mut near, 50) as f64 / 1e6
}

#[tokio::test]
#[ignore = "takes minutes: make faults"]
async fn the_heap_levels_off_while_objects_come_and_go() {
    let Some(ledger) = Ledger::new() else { return };
    let rounds = std::env::var("MEMORY_ROUNDS").map_or(ROUNDS_DEFAULT, |text| text.parse().unwrap());
    let upstream = HttpUpstream::start().await;
    let cluster = Cluster::start(3).await;
    let options = ["--stateless", "--answer-within=book=10m"];
    cluster.nodes[0]
        .add_server_with("ledger", &options, &ledger.command)
        .await;

    let mut readings = vec![Vec::new(); cluster.nodes.len()];
    let mut done = 0;
    for reading in 0..=READINGS {
        while done < rounds * reading / READINGS {
            let numbers = done..done + ROUNDS_AT_ONCE;
            join_all(numbers.map(|number| round(&cluster.nodes[number % 3].api, &upstream.url, number)))
                .await;
            done += ROUNDS_AT_ONCE;
        }
        for (node, readings) in cluster.nodes.iter().zip(&mut readings) {
            readings.push(anonymous_bytes(node.pid()).unwrap());
        }
    }

    let mut growing = Vec::new();
    for (node, readings) in readings.iter().enumerate() {
        let start = readings[0] as f64 / 1e6;
        let [first, second, last] = [1, 2, 3].map(|third| level(readings, READINGS * third / 3));
        let growth_max = (first - start) * GROWTH_SHARE_MAX;
        figure(
            &format!("heap of node-{node} at the start and after each third of {done} rounds"),
            format_args!("{start:.0}, {first:.0}, {second:.0} and {last:.0} MB"),
            format_args!("{:.0} MB", second + growth_max),
        );
        if last - second > growth_max {
            growing.push(node);
        }
    }
    assert!(
        growing.is_empty(),
        "the heap of the nodes {growing:?} goes on growing"
    );
}
