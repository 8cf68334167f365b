//! Setups that need many entries of the log.

use std::fmt::Write;
use std::time::{Duration, Instant};

use troupe_tests::report::figure;
use troupe_tests::{Cluster, Node, eventually};

use super::{PATIENCE, apply, assert_has, export, last_entry};

/// A tenth of the rules are for single users.
fn large(servers: usize, users: usize, rules: usize) -> String {
    let mut text = String::new();
    let groups = users / 100;
    for number in 0..servers {
        writeln!(text, "[servers.s{number}]\nurl = 'http://127.0.0.1:1/{number}'").unwrap();
    }
    for number in 0..groups {
        writeln!(text, "[groups.g{number}]").unwrap();
    }
    for number in 0..users {
        writeln!(text, "[users.u{number}]\ngroups = ['g{}']", number % groups).unwrap();
    }
    for number in 0..rules {
        let (effect, caller) = match number % 10 {
            0 => (
                "deny'\ntools = ['delete_*']\nnote = 'Ask first",
                format!("user:u{number}"),
            ),
            _ => ("allow", format!("group:g{}", number / 7 % groups)),
        };
        writeln!(
            text,
            "[rules.r{number}]\neffect = '{effect}'\ncallers = ['{caller}']\nservers = ['s{}']",
            number % servers
        )
        .unwrap();
    }
    text
}

#[tokio::test]
async fn a_kill_during_apply_leaves_all_changes_or_none() {
    let mut node = Node::start().await;
    let text = large(3, 1_500, 100);
    // The write takes about eight entries.
    for entries in [1, 3, 6] {
        let first = last_entry(&node).await.as_u64().unwrap();
        let has_begun = async { while last_entry(&node).await.as_u64().unwrap() < first + entries {} };
        tokio::select! {
            _ = apply(&node, &text, &[]) => {}
            () = has_begun => {}
        }
        node.kill().await;
        node.start_again().await;
        let exported = export(&node).await;
        let counts = ["[servers.", "[users.", "[rules."].map(|table| exported.matches(table).count());
        assert!(counts == [0; 3] || counts == [3, 1_500, 100], "{counts:?}");
        apply(&node, "# nothing", &["--prune"]).await.ok();
    }
}

#[tokio::test]
async fn a_large_setup_reaches_every_node() {
    let cluster = Cluster::start(2).await;
    assert_has(
        &apply(&cluster.nodes[1], &large(3, 1_500, 100), &[]).await.ok(),
        &["1618 added"],
    );
    for node in &cluster.nodes {
        // On a busy machine, a node can take longer for so many records than the request waits.
        let has_all =
            async || (node.api.get("/api/v1/users?limit=1").await.ok()["total"] == 1_500).then_some(());
        eventually("all users", PATIENCE, has_all).await;
    }
}

#[tokio::test]
#[ignore = "a benchmark: make bench-setup"]
async fn the_time_of_a_large_setup() {
    let node = Node::start().await;
    let text = large(500, 5_000, 2_000);
    let timed = async |text: &str, options: &[&str]| -> Duration {
        let started = Instant::now();
        apply(&node, text, options).await.ok();
        started.elapsed()
    };
    let empty = timed("", &["--dry-run"]).await;
    for (what, options, limit) in [
        ("dry run", &["--dry-run"][..], "2 s"),
        ("first apply", &[], "10 s"),
        ("second apply", &[], "none"),
    ] {
        figure(
            what,
            format!("{:.2?}; an empty file {empty:.2?}", timed(&text, options).await),
            limit,
        );
    }
}
