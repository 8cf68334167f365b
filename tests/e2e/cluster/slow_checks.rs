//! A server whose sandbox or files are slow delays the placement of no other.

use serde_json::{Value, json};
use troupe_tests::cluster::{SETTLED_WITHIN, notes};
use troupe_tests::machine::{Machines, NETWORK_SHARE, SHARE_LOOKUP};
use troupe_tests::{Node, NodeOptions, eventually, parts};

const LATE: &str = "still checking whether it can run these servers";

async fn start(machines: &Machines) -> Node {
    machines.put(0, NodeOptions::default()).start().await
}

async fn register(node: &Node, server: Value) {
    node.api.post("/api/v1/servers", &server).await.ok();
}

/// Registers a server whose working directory is a network share.
async fn register_in_share(node: &Node, name: &str) {
    let share = node.scratch().join(NETWORK_SHARE);
    std::fs::create_dir(&share).unwrap();
    let server = json!({ "name": name, "command": notes::PROGRAM, "cwd": share });
    register(node, server).await;
}

async fn add_quick(node: &Node, name: &str) {
    register(node, json!({ "name": name, "command": notes::PROGRAM })).await;
    node.wait_online(name).await;
}

#[tokio::test]
async fn a_trial_of_the_sandbox_may_take_longer_than_a_report() {
    if parts::sandbox().is_none() {
        return;
    }
    let machines = Machines::new();
    let node = start(&machines).await;
    machines.set_sandbox_start(0, 4);
    let confined = json!({ "name": "confined", "command": notes::PROGRAM, "sandbox": {} });
    register(&node, confined).await;
    add_quick(&node, "quick").await;
    node.wait_online("confined").await;
    assert_eq!(node.log().matches(LATE).count(), 1);
}

#[tokio::test]
async fn a_file_system_that_hangs_delays_only_its_server() {
    let machines = Machines::new();
    let node = start(&machines).await;
    machines.set_share_hangs(0, true);
    register_in_share(&node, "stuck").await;
    let line = eventually("a line about the late check", SETTLED_WITHIN, async || {
        let log = node.log();
        log.lines().find(|line| line.contains(LATE)).map(str::to_owned)
    })
    .await;
    assert!(line.contains("stuck"), "{line}");
    add_quick(&node, "quick").await;
    let log = node.log();
    assert_eq!(log.matches(LATE).count(), 1);
    assert_eq!(
        log.matches(SHARE_LOOKUP).count(),
        2,
        "the check and the start wait, with one thread each"
    );

    machines.set_share_hangs(0, false);
    node.wait_online("stuck").await;
}

#[tokio::test]
async fn a_new_server_does_not_make_the_nodes_check_the_others() {
    const NEW_SERVERS: usize = 6;
    let machines = Machines::new();
    let node = start(&machines).await;
    register_in_share(&node, "resting").await;
    node.wait_online("resting").await;
    let lookups = || node.log().matches(SHARE_LOOKUP).count();
    let before = lookups();
    assert!(before > 0);
    for number in 0..NEW_SERVERS {
        add_quick(&node, &format!("new-{number}")).await;
    }
    // All servers are checked now and then.
    let further = lookups() - before;
    assert!(further < NEW_SERVERS, "{further} lookups");
}
