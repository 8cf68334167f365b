//! Planned stops of a node or a server during a long call.

use std::time::Duration;

use serde_json::json;
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::{Cluster, eventually};

use super::caller::{assert_booked, held, is_unknown};
use super::{BOOK, Office};

#[tokio::test]
async fn a_drain_names_running_calls_and_a_stop_makes_them_unknown() {
    let Some(mut office) = Office::start().await else {
        return;
    };
    let ada = office.person("ada").await;
    let ended = ada.begin(office.entry, BOOK, &held("ended")).await;
    let cut = ada.begin(office.entry, BOOK, &held("cut")).await;
    for entry in ["ended", "cut"] {
        office.ledger.wait("booked", entry, 1).await;
    }

    let node = &office.cluster.nodes[office.entry];
    let name = Cluster::name(office.runner);
    let listed = node.cli(&["call", "list"]).await.stdout;
    assert!(listed.contains(&cut) && !listed.contains("no calls"), "{listed}");
    let drained = node.cli(&["node", "drain", &name]).await;
    let note = &drained.stderr;
    assert_eq!(drained.code, Some(0), "{note}");
    assert!(note.contains(&cut) && !note.contains("switched off"), "{note}");
    let removed = node.cli(&["node", "remove", &name, "--yes"]).await;
    assert_ne!(removed.code, Some(0));
    assert!(removed.stderr.contains("2 long calls"), "{}", removed.stderr);
    assert!(removed.stderr.contains("T8016"), "{}", removed.stderr);

    office.ledger.release("ended");
    ada.wait_state(office.runner, &ended, "succeeded").await;
    let stopping = office.cluster.nodes[office.runner].cli(&["stop"]).await;
    let note = &stopping.stderr;
    assert_eq!(stopping.code, Some(0), "{note}");
    assert!(note.contains(&cut) && !note.contains(&ended), "{note}");
    let stopped = office.cluster.nodes[office.runner]
        .wait_exit(SETTLED_WITHIN)
        .await;
    assert_eq!(stopped, Some(0));
    for node in [office.entry, office.third] {
        let read = ada.read(node, &cut).await;
        assert!(is_unknown(&read), "{read}");
        assert_booked(&ada.read(node, &ended).await, "ended");
    }
    assert_eq!(office.ledger.booked("cut"), 1);
}

#[tokio::test]
async fn a_stop_can_wait_for_the_long_calls_of_its_node() {
    let Some(mut office) = Office::start().await else {
        return;
    };
    let ada = office.person("ada").await;
    let id = ada.begin(office.entry, BOOK, &held("awaited")).await;
    office.ledger.wait("booked", "awaited", 1).await;
    let runner = &office.cluster.nodes[office.runner];
    let error = runner.cli(&["stop", "--wait-for-long-calls", "0"]).await.failed();
    assert!(
        error.contains("was not stopped") && error.contains(&id),
        "{error}"
    );
    assert_eq!(ada.state(office.runner, &id).await, "running");

    // The call came through this node, but does not need it.
    let entry = &mut office.cluster.nodes[office.entry];
    entry.cli(&["stop", "--wait-for-long-calls", "0"]).await.ok();
    assert_eq!(entry.wait_exit(SETTLED_WITHIN).await, Some(0));
    entry.start_again().await;
    office.cluster.wait_settled().await;

    let runner = &office.cluster.nodes[office.runner];
    let release = async {
        tokio::time::sleep(Duration::from_secs(2)).await;
        office.ledger.release("awaited");
    };
    let (stopped, ()) = tokio::join!(runner.cli(&["stop", "--wait-for-long-calls"]), release);
    assert!(stopped.stderr.contains(&id), "{stopped:?}");
    stopped.ok();
    assert_booked(&ada.read(office.third, &id).await, "awaited");
}

#[tokio::test]
async fn the_call_of_a_disabled_server_is_unknown() {
    let Some(office) = Office::start().await else {
        return;
    };
    let ada = office.person("ada").await;
    let cut = ada.begin(office.entry, BOOK, &held("cut")).await;
    office.ledger.wait("booked", "cut", 1).await;
    let node = &office.cluster.nodes[office.entry];
    node.cli(&["server", "disable", "ledger"]).await.ok();
    ada.wait_state(office.third, &cut, "unknown").await;
}

#[tokio::test]
async fn a_drain_that_waits_for_a_call_holds_up_no_other_server() {
    let cluster = Cluster::start(2).await;
    let plain = concat!(env!("CARGO_MANIFEST_DIR"), "/servers/plain.mjs");
    let mut servers_of = [Vec::new(), Vec::new()];
    for server in ["one", "two", "three"] {
        cluster.nodes[0]
            .add_server_with(server, &["--stateless"], &["node".to_owned(), plain.to_owned()])
            .await;
        servers_of[cluster.node_of(server).await].push(server);
    }
    // One of the two nodes has at least two of the three servers.
    let crowded = usize::from(servers_of[1].len() > servers_of[0].len());
    let busy = servers_of[crowded][0];
    let idle = servers_of[crowded][1];
    let name = Cluster::name(crowded);
    let runner = &cluster.nodes[crowded];
    let node = &cluster.nodes[1 - crowded];
    let call = async |server: &str, tool: &str| {
        let path = format!("/api/v1/servers/{server}/tools/{tool}/call");
        node.api.post(&path, &json!({})).await.ok()
    };
    let drain = async {
        eventually("the hanging call", SETTLED_WITHIN, async || {
            let calls = runner.api.get("/api/v1/calls").await.ok();
            calls.to_string().contains("hang").then_some(())
        })
        .await;
        let other = async {
            eventually("the drain's wait", SETTLED_WITHIN, async || {
                runner
                    .log()
                    .contains("waiting for the running calls")
                    .then_some(())
            })
            .await;
            call(idle, "root").await;
            let status = cluster.status(0).await.to_string();
            assert!(
                !status.contains("draining"),
                "the call has waited for the hand-over: {status}"
            );
        };
        let command = ["node", "drain", &name];
        let (drained, ()) = tokio::join!(node.cli(&command), other);
        drained.ok();
        call(idle, "root").await;
    };
    tokio::select! {
        answer = call(busy, "hang") => panic!("the drain has ended the call: {answer}"),
        () = drain => {}
    }
}
