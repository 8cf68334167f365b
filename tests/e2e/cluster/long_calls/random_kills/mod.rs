//! Changing calls with and without the option, to a process and to a URL, while nodes and clients are killed.
//!
//! `CALLS_COUNT` sets the number of calls, and `CALLS_SEED` repeats the choices of a run, but not its timing.
//!
//! # Layout
//! - here: the calls and the kills of nodes
//! - [`client`]: one call, and the kills of its client
//! - [`account`]: what must hold, according to the server's files

mod account;
mod client;

use std::cell::Cell;
use std::time::Duration;

use fastrand::Rng;
use futures::future::join_all;
use serde_json::Value;
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::node::free_address;
use troupe_tests::{Cluster, ServerProcess, eventually};

use super::{ANSWER_WITHIN, Office};
use client::{Call, Client};

const CALLS_DEFAULT: u64 = 500;
const CLIENTS: usize = 8;
const CALM_MS_MAX: u64 = 3_000;

#[derive(Debug)]
struct Kill {
    node: usize,
    /// The previous kill was over.
    calm_ms: i64,
    /// The process ended between these two times.
    before_ms: i64,
    after_ms: i64,
    /// The node was back, and its report complete.
    over_ms: i64,
    /// A node that returns before it is declared down may have none.
    reports: Vec<Value>,
}

fn now_ms() -> i64 {
    jiff::Timestamp::now().as_millisecond()
}

fn number_in(variable: &str) -> Option<u64> {
    let value = std::env::var(variable).ok()?;
    Some(value.parse().expect("a number in the variable"))
}

/// The events of all failovers, newest first, once their figures are final.
async fn reports(office: &Office) -> Vec<Value> {
    eventually("complete reports of failovers", SETTLED_WITHIN, async || {
        let page = office
            .admin()
            .try_get("/api/v1/events?kind=failover&limit=500")
            .await?;
        let events = page["items"].as_array()?;
        let are_complete = events
            .iter()
            .all(|event| event["failover"]["is_complete"] == true);
        are_complete.then(|| events.clone())
    })
    .await
}

async fn kill_and_restart(office: &mut Office, random: &mut Rng) -> Kill {
    let calm_ms = now_ms();
    tokio::time::sleep(Duration::from_millis(random.u64(..CALM_MS_MAX))).await;
    let earlier = reports(office).await.len();
    let mut node = random.usize(..3);
    if random.u8(..4) == 0 {
        node = office.cluster.node_of("ledger").await;
    }
    let before_ms = now_ms();
    office.cluster.kill(node).await;
    let after_ms = now_ms();
    if random.bool() {
        office.cluster.wait_state(node, "down").await;
    }
    office.restart(node).await;
    let mut reports = reports(office).await;
    reports.truncate(reports.len() - earlier);
    reports.retain(|event| event["subject"] == Cluster::name(node));
    Kill {
        node,
        calm_ms,
        before_ms,
        after_ms,
        over_ms: now_ms(),
        reports,
    }
}

#[tokio::test]
#[ignore = "takes minutes; `make faults` runs it"]
async fn no_call_is_made_twice_and_each_has_a_record() {
    let seed = number_in("CALLS_SEED").unwrap_or_else(|| fastrand::u64(..));
    let count = number_in("CALLS_COUNT").unwrap_or(CALLS_DEFAULT);
    eprintln!("CALLS_SEED={seed} CALLS_COUNT={count}");
    let Some(mut office) = Office::start().await else {
        return;
    };
    let address = free_address();
    let mut command = office.ledger.command.clone();
    command.push(address.port().to_string());
    let _remote = ServerProcess::start(&command, &[]).await;
    let url = format!("http://{address}/mcp");
    let add = [
        &["server", "add", "remote", "--url", &url][..],
        &ANSWER_WITHIN[..],
    ]
    .concat();
    office.cluster.nodes[0].cli(&add).await.ok();
    for node in &office.cluster.nodes {
        node.assert_has_tools("remote").await;
    }
    let mut clients = Vec::new();
    for number in 0..CLIENTS {
        let key = office.person(&format!("client-{number}")).await.key;
        let nodes = office.cluster.nodes.iter().map(|node| node.listen).collect();
        clients.push(Client { nodes, key });
    }

    let begun = &Cell::new(0_u64);
    let calling = join_all(clients.iter().map(|client| async move {
        let mut calls = Vec::new();
        while begun.get() < count {
            let number = begun.replace(begun.get() + 1);
            let random = Rng::with_seed(seed.wrapping_add(number + 1));
            calls.push(client.call(number, random).await);
        }
        calls
    }));
    let killing = async {
        let mut random = Rng::with_seed(seed);
        let mut kills = Vec::new();
        while begun.get() < count {
            kills.push(kill_and_restart(&mut office, &mut random).await);
        }
        kills
    };
    let (calls, kills) = tokio::join!(calling, killing);
    let calls: Vec<Call> = calls.into_iter().flatten().collect();
    account::check(&office, &calls, &kills).await;
}
