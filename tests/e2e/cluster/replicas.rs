//! A stateless server with a process on each of three nodes.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use futures::future::join_all;
use serde_json::{Value, json};
use troupe_tests::cluster::servers::try_call;
use troupe_tests::cluster::{SETTLED_WITHIN, notes};
use troupe_tests::load::{Attempt, Load, PAUSE};
use troupe_tests::report::figure;
use troupe_tests::wire::{self, Session};
use troupe_tests::{Api, Cluster, eventually, process};

const CLIENTS: usize = 12;
const MEASURED_FOR: Duration = Duration::from_secs(15);
/// The calls of three replicas, as a multiple of those of one.
const GAIN_MIN: f64 = 2.7;

/// Registers a stateless server, and waits until each replica has another node and all nodes know its tools.
async fn add(cluster: &Cluster, name: &str, replicas: usize, sharing: &str) {
    let server = json!({
        "name": name, "command": notes::PROGRAM, "stateless": true, "replicas": replicas, "sharing": sharing,
    });
    cluster.nodes[0].api.post("/api/v1/servers", &server).await.ok();
    let is_spread = |placement: &Value| {
        let nodes = placement["nodes"].as_array().unwrap();
        BTreeSet::from_iter(nodes.iter().map(Value::as_str)).len() == replicas
    };
    cluster
        .wait_placement(name, "on a node for each replica", is_spread)
        .await;
    for node in &cluster.nodes {
        node.wait_online(name).await;
        node.wait_tools(name).await;
    }
}

/// Calls through one node with many clients at once, until so many processes have answered. Returns their IDs.
async fn wait_processes(api: &Api, server: &str, count: usize) -> BTreeSet<u32> {
    let mut processes: BTreeSet<u32> = BTreeSet::new();
    eventually(
        &format!("answers of {count} processes"),
        SETTLED_WITHIN,
        async || {
            let answers = join_all((0..CLIENTS).map(|_| notes::call(api, server, "work"))).await;
            processes.extend(answers.iter().map(|answer| answer.parse::<u32>().unwrap()));
            (processes.len() >= count).then_some(())
        },
    )
    .await;
    processes
}

/// Clients that call a tool that only reads, without a retry, at these nodes.
fn readers(apis: &[Api], server: &'static str) -> Load<Vec<Attempt>> {
    Load::start(6, PAUSE, |client, pace| {
        let node = client % apis.len();
        let api = apis[node].clone();
        async move {
            let mut attempts = Vec::new();
            let arguments = json!({});
            while pace.beat().await.is_some() {
                let call = async { try_call(&api, server, "work", &arguments).await.map(drop) };
                attempts.push(pace.attempt(node, call).await);
            }
            attempts
        }
    })
}

/// Each session has its own process, which answers whichever node takes the call.
async fn assert_sessions_keep_their_processes(apis: &[Api], server: &str) {
    let path = format!("/mcp/servers/{server}");
    let arguments = json!({});
    let mut of_sessions = BTreeSet::new();
    for first in apis {
        let session = Session::open(first, &path).await.unwrap();
        let calls = apis.iter().chain(apis);
        let calls = calls.map(|api| session.call(api, "work", &arguments, SETTLED_WITHIN));
        let answers = join_all(calls).await.into_iter();
        let processes: BTreeSet<String> = answers.map(|answer| wire::text(&answer.unwrap())).collect();
        assert_eq!(processes.len(), 1, "the processes of one session: {processes:?}");
        of_sessions.extend(processes);
    }
    assert_eq!(of_sessions.len(), apis.len(), "{of_sessions:?}");
}

#[tokio::test]
async fn three_replicas_share_the_calls_and_no_read_fails_when_a_node_is_killed() {
    let mut cluster = Cluster::start(3).await;
    cluster
        .explained(async |cluster: &mut Cluster| {
            let apis = cluster.apis();
            add(cluster, "worker", 3, "shared").await;
            let processes = wait_processes(&apis[0], "worker", 3).await;
            for node in &cluster.nodes {
                let family = process::descendants(node.pid());
                let own = processes.iter().filter(|pid| family.contains(*pid));
                assert_eq!(own.count(), 1, "one of {processes:?} is among {family:?}");
            }
            add(cluster, "personal", 3, "per_session").await;
            assert_sessions_keep_their_processes(&apis, "personal").await;

            let began = Instant::now();
            let load = readers(&apis[..2], "worker");
            load.wait_success("a call before the kill").await;
            cluster.kill(2).await;
            cluster.wait_settled().await;
            load.wait_success("a call after the kill").await;
            load.account()
                .await
                .assert_all_succeeded("calls that only read", began);
        })
        .await;
}

/// The calls per second of clients at all nodes, each of which calls again as soon as it has an answer.
async fn calls_per_second(apis: &[Api], server: &str) -> f64 {
    let end = Instant::now() + MEASURED_FOR;
    let clients = apis.iter().cycle().take(CLIENTS).map(|api| async move {
        let mut answered = 0_u32;
        loop {
            notes::call(api, server, "work").await;
            if Instant::now() > end {
                return answered;
            }
            answered += 1;
        }
    });
    let answered: u32 = join_all(clients).await.into_iter().sum();
    f64::from(answered) / MEASURED_FOR.as_secs_f64()
}

#[tokio::test]
#[ignore = "benchmark: make bench-replicas"]
async fn three_replicas_make_almost_three_times_the_calls_of_one() {
    let cluster = Cluster::start(3).await;
    let apis = cluster.apis();
    let mut rates = Vec::new();
    for (server, replicas) in [("single", 1), ("triple", 3)] {
        add(&cluster, server, replicas, "shared").await;
        wait_processes(&apis[0], server, replicas).await;
        rates.push(calls_per_second(&apis, server).await);
    }
    let one = rates[0];
    let three = rates[1];
    let gain = three / one;
    figure(
        "calls of three replicas of a server with one thread, beside one",
        format!("{gain:.2} times ({three:.1} and {one:.1} calls/s)"),
        format!("at least {GAIN_MIN}"),
    );
    assert!(gain >= GAIN_MIN, "{gain:.2} times");
}
