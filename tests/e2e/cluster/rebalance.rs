//! `troupe node rebalance`, and the paths that keep a server where it was added.

use std::collections::BTreeMap;
use std::path::Path;

use futures::future::join_all;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::sync::watch;
use troupe_tests::cluster::servers::{first_answer, try_call};
use troupe_tests::cluster::{SETTLED_WITHIN, notes};
use troupe_tests::{Api, Cluster, ClusterOptions, cli, eventually, parts};

/// One node whose `HOME` is on a disk, where Troupe sees writes.
async fn first_node() -> (Cluster, TempDir) {
    let homes = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    (
        ClusterOptions::default().start_with_homes(1, homes.path()).await,
        homes,
    )
}

/// Adds servers `plain-N`, and servers `boxed-N` that have their name as a note in their private home folder. Returns all names.
async fn add_servers(cluster: &Cluster, plain: usize, boxed: usize) -> Vec<String> {
    let node = &cluster.nodes[0];
    let mut names = Vec::new();
    for name in (0..plain).map(|number| format!("plain-{number}")) {
        node.add_server(&name, &notes::command(&name)).await;
        names.push(name);
    }
    for name in (0..boxed).map(|number| format!("boxed-{number}")) {
        node.add_server_with(&name, &["--sandbox"], &notes::command(&name))
            .await;
        notes::write(&node.api, &name, &name).await;
        names.push(name);
    }
    names
}

async fn grow(cluster: &mut Cluster, homes: &Path, nodes: usize) {
    while cluster.nodes.len() < nodes {
        cluster.join_with_home(homes).await;
    }
    cluster.wait_stable().await;
}

async fn assert_notes_are_kept(api: &Api, servers: &[String]) {
    for name in servers.iter().filter(|name| name.starts_with("boxed")) {
        assert_eq!(first_answer(api, name, "read", &json!({})).await, *name);
    }
}

/// As the placements have them, and not as the command reports them.
async fn counts_of_servers(cluster: &Cluster) -> Vec<usize> {
    let status = cluster.status(cluster.any_live()).await;
    let members = status["members"].as_array().unwrap().iter();
    members
        .map(|member| member["servers"].as_array().map_or(0, Vec::len))
        .collect()
}

async fn rebalance(cluster: &Cluster, options: &[&str]) -> Value {
    let command = [&["node", "rebalance", "--json"], options].concat();
    cluster.nodes[cluster.any_live()].cli(&command).await.json()
}

fn causes_of_staying(result: &Value) -> BTreeMap<&str, &str> {
    let staying = result["staying"].as_array().unwrap().iter();
    staying
        .map(|server| {
            (
                server["server"].as_str().unwrap(),
                server["cause"].as_str().unwrap(),
            )
        })
        .collect()
}

#[tokio::test]
async fn idle_servers_move_on_request_and_the_others_are_listed() {
    if parts::sandbox().is_none() {
        return;
    }
    let (mut cluster, homes) = first_node().await;
    let servers = add_servers(&cluster, 1, 2).await;
    let first = &cluster.nodes[0];
    let shop = homes.path().to_str().unwrap();
    first.add_server("named", &notes::command(shop)).await;
    // The word stands for a container, whose writes Troupe cannot see.
    first.add_server("unseen", &notes::command("docker")).await;
    first
        .add_server_with(
            "pinned",
            &["--sandbox", "--on", "node-0"],
            &notes::command("pinned"),
        )
        .await;
    grow(&mut cluster, homes.path(), 2).await;

    let is_printed = async || {
        cluster.nodes[1]
            .log()
            .contains("`troupe node rebalance`")
            .then_some(())
    };
    eventually("the note after the join", SETTLED_WITHIN, is_printed).await;
    let note = cluster.wait_warning(0, "servers_unbalanced", "").await;
    assert!(
        note.starts_with("node-0 runs 6 servers, and node-1 runs 0"),
        "{note}"
    );
    let planned = cluster.nodes[0]
        .cli(&["node", "rebalance", "--dry-run"])
        .await
        .ok();
    for words in [
        "would move plain-0 from node-0 to node-1",
        "--include-used",
        "troupe server move",
    ] {
        assert!(planned.contains(words), "{planned}");
    }
    assert_eq!(counts_of_servers(&cluster).await, [6, 0]);

    let careful = rebalance(&cluster, &[]).await;
    let expected = [
        ("boxed-0", "used"),
        ("boxed-1", "used"),
        ("named", "local_files"),
        ("pinned", "no_other_node"),
        ("unseen", "unseen_writes"),
    ];
    assert_eq!(causes_of_staying(&careful), expected.into());
    assert_eq!(counts_of_servers(&cluster).await, [5, 1]);
    let note = cluster.wait_warning(1, "servers_unbalanced", "").await;
    assert!(note.contains("--include-used"), "{note}");

    let api = &cluster.nodes[1].api;
    let whole = api
        .post("/api/v1/cluster/rebalance", &json!({ "include_used": true }))
        .await
        .ok();
    assert_eq!(causes_of_staying(&whole), [expected[2], expected[4]].into());
    assert_eq!(counts_of_servers(&cluster).await, [3, 3]);
    assert_notes_are_kept(api, &servers).await;
    assert_eq!(rebalance(&cluster, &["--include-used"]).await["moved"], json!([]));
    assert!(
        !api.get("/api/v1/status")
            .await
            .text
            .contains("servers_unbalanced")
    );
}

#[tokio::test]
async fn a_server_that_fails_at_its_target_stays_and_the_others_move() {
    let (mut cluster, homes) = first_node().await;
    add_servers(&cluster, 3, 0).await;
    let script = homes.path().join("local.sh");
    let text = format!(r#"test "${{HOME##*/}}" = node-0 && exec {}"#, notes::PROGRAM);
    std::fs::write(&script, text).unwrap();
    let command = ["sh".to_owned(), script.display().to_string()];
    cluster.nodes[0].add_server("local", &command).await;
    grow(&mut cluster, homes.path(), 2).await;

    let printed = cluster.nodes[0].cli(&["node", "rebalance"]).await;
    assert_eq!(printed.code, Some(1), "{printed:?}");
    assert!(
        printed.stdout.contains("local did not move") && printed.stdout.contains("moved 2 servers"),
        "{printed:?}"
    );
    assert_eq!(cluster.node_of("local").await, 0);
    notes::call(&cluster.nodes[1].api, "local", "work").await;
}

#[tokio::test]
async fn a_sandboxed_server_starts_and_stays_beside_the_path_that_it_names() {
    if parts::sandbox().is_none() {
        return;
    }
    let (mut cluster, homes) = first_node().await;
    grow(&mut cluster, homes.path(), 2).await;
    let second = &cluster.nodes[1];
    second
        .add_server_with("ballast", &["--on", "node-1"], &notes::command("ballast"))
        .await;
    let shop = tempfile::tempdir().unwrap();
    let shop = shop.path().to_str().unwrap();
    for (name, option) in [("reader", "--allow-read"), ("writer", "--allow-write")] {
        let added = second
            .cli(&["server", "add", name, option, shop, "--", notes::PROGRAM])
            .await;
        let printed = format!("{}{}", added.stdout, added.stderr);
        assert!(printed.contains("runs on node-1. It stays there"), "{printed}");
    }
    second
        .add_server_with("free", &["--allow-read", "/proc"], &notes::command("free"))
        .await;
    assert_eq!(cluster.node_of("free").await, 0);

    notes::write(&second.api, "reader", "kept").await;
    let refusal = second.cli(&["server", "move", "reader", "node-0"]).await.failed();
    assert!(refusal.contains("its option --allow-read names"), "{refusal}");
    second
        .cli(&["server", "move", "reader", "node-0", "--leave-files"])
        .await
        .ok();
    assert_eq!(notes::call(&second.api, "reader", "read").await, "kept");
    assert_eq!(cluster.node_of("reader").await, 0);
}

/// Calls the servers in turn until the receiver is told to stop. Returns the number of calls, and their errors.
async fn call_steadily(api: Api, servers: &[String], stop: watch::Receiver<bool>) -> (usize, Vec<String>) {
    let mut errors = Vec::new();
    let mut calls = 0;
    for server in servers.iter().cycle().take_while(|_| !*stop.borrow()) {
        calls += 1;
        errors.extend(try_call(&api, server, "work", &json!({})).await.err());
    }
    (calls, errors)
}

#[tokio::test]
async fn thirty_servers_spread_over_five_nodes_under_steady_calls() {
    if parts::sandbox().is_none() {
        return;
    }
    let (mut cluster, homes) = first_node().await;
    let servers = add_servers(&cluster, 20, 10).await;
    let (stop, stopped) = watch::channel(false);
    let api = cluster.nodes[0].api.clone();
    let callers = servers
        .chunks(6)
        .map(|servers| call_steadily(api.clone(), servers, stopped.clone()));
    let operate = async {
        grow(&mut cluster, homes.path(), 5).await;
        assert_eq!(rebalance(&cluster, &[]).await["moved"], json!([]));
        let result = rebalance(&cluster, &["--include-used"]).await;
        assert_eq!(result["moved"].as_array().unwrap().len(), 24, "{result:#}");
        stop.send_replace(true);
    };
    for (calls, errors) in tokio::join!(join_all(callers), operate).0 {
        assert!(calls > 6 && errors.is_empty(), "of {calls} calls: {errors:#?}");
    }
    assert_eq!(counts_of_servers(&cluster).await, [6; 5]);
    assert_notes_are_kept(&api, &servers).await;
    assert_eq!(rebalance(&cluster, &["--include-used"]).await["moved"], json!([]));
}

#[tokio::test]
async fn a_node_that_is_killed_during_a_rebalance_loses_no_file() {
    if parts::sandbox().is_none() {
        return;
    }
    // The node that gives the servers, and one that takes some.
    for victim in [0, 2] {
        let (mut cluster, homes) = first_node().await;
        let servers = add_servers(&cluster, 0, 9).await;
        grow(&mut cluster, homes.path(), 3).await;
        for server in &servers {
            cluster
                .wait_placement(server, "copied", |placement| placement["copied_at"].is_string())
                .await;
        }
        let pid = cluster.nodes[victim].pid();
        let kill_in_the_middle = |note: &str| {
            if note.starts_with("[1/") {
                troupe_tests::process::signal(pid, "KILL");
            }
        };
        let command = ["node", "rebalance", "--include-used"];
        cli::run_watched(&cluster.nodes[1].data(), &command, kill_in_the_middle).await;
        cluster.kill(victim).await;
        cluster.wait_settled().await;
        assert_notes_are_kept(&cluster.nodes[1].api, &servers).await;

        cluster.nodes[victim].start_again().await;
        cluster.wait_stable().await;
        rebalance(&cluster, &["--include-used"]).await;
        assert_eq!(counts_of_servers(&cluster).await, [3; 3]);
        assert_notes_are_kept(&cluster.nodes[1].api, &servers).await;
    }
}
