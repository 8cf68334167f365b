//! Private homes pass between the releases: in moves, failovers and backups.

use jiff::Timestamp;
use serde_json::{Value, json};
use troupe_tests::cluster::notes;
use troupe_tests::cluster::servers::first_answer;
use troupe_tests::{Cluster, ClusterOptions, parts};

use super::{released, replace_program, wait_released};

const SERVER: &str = "notes";

/// Moves the server to this node, unless it is there.
async fn move_to(cluster: &Cluster, node: usize) {
    if cluster.node_of(SERVER).await != node {
        let command = ["server", "move", SERVER, &Cluster::name(node)];
        cluster.nodes[node].cli(&command).await.ok();
    }
    cluster.wait_placed_on(SERVER, node).await;
}

async fn assert_note(cluster: &Cluster, note: &str) {
    let api = &cluster.nodes[cluster.any_live()].api;
    assert_eq!(first_answer(api, SERVER, "read", &json!({})).await, note);
}

/// Writes the note, and waits until a copy has it.
async fn write_copied(cluster: &Cluster, note: &str) {
    let api = &cluster.nodes[cluster.any_live()].api;
    notes::write(api, SERVER, note).await;
    let since = Timestamp::now();
    // A change that leaves the note alone.
    notes::call(api, SERVER, "fill").await;
    let is_copied = |placement: &Value| {
        let copied_at = placement["copied_at"].as_str();
        let copied_at = copied_at.map(|at| at.parse::<Timestamp>().expect("a time"));
        copied_at.is_some_and(|at| at.as_millisecond() >= since.as_millisecond())
    };
    cluster.wait_placement(SERVER, "copied", is_copied).await;
}

/// Kills the server's node, finds the note on another one, and starts the killed one again.
async fn fail_over(cluster: &mut Cluster, note: &str) {
    let holder = cluster.node_of(SERVER).await;
    let event_before = cluster.latest_event().await;
    cluster.kill(holder).await;
    assert_note(cluster, note).await;
    cluster
        .wait_server_event(SERVER, &event_before, "from a copy of its files that")
        .await;
    cluster.nodes[holder].start_again().await;
    cluster.wait_stable().await;
}

async fn released_cluster(nodes: usize) -> Cluster {
    // Servers move only when the test says so.
    let options = ClusterOptions::default().environment("TROUPE_UPSTREAM_MOVE_BACK_AFTER_MS", "86400000");
    let cluster = options.program(released()).start(nodes).await;
    cluster.nodes[0]
        .add_server_with(SERVER, &["--sandbox"], &notes::command("upgraded-home"))
        .await;
    cluster
}

#[tokio::test]
#[ignore = "needs the released program: make test-upgrade"]
async fn a_home_moves_and_fails_over_between_the_releases() {
    if parts::sandbox().is_none() {
        return;
    }
    let mut cluster = released_cluster(3).await;
    cluster
        .explained(async |cluster: &mut Cluster| {
            replace_program(cluster, 0, None).await;
            move_to(cluster, 1).await;
            for (target, note) in [(0, "to the upgraded node"), (1, "to a released node")] {
                notes::write(&cluster.nodes[2].api, SERVER, note).await;
                move_to(cluster, target).await;
                assert_note(cluster, note).await;
            }

            // Both other nodes have the other release, in both failovers.
            move_to(cluster, 0).await;
            write_copied(cluster, "copied by the upgraded node").await;
            fail_over(cluster, "copied by the upgraded node").await;
            replace_program(cluster, 1, None).await;
            move_to(cluster, 2).await;
            write_copied(cluster, "copied by the released node").await;
            fail_over(cluster, "copied by the released node").await;

            // The home does not change after the released node has packed it.
            move_to(cluster, 2).await;
            write_copied(cluster, "from before the upgrade").await;
            replace_program(cluster, 2, None).await;
            for node in 0..3 {
                wait_released(cluster, node, &[]).await;
            }
            // From format 7 on, a server waits for its node until its copy is known to be complete.
            cluster.nodes[0].wait_migrated().await;
            let is_complete = |placement: &Value| placement["is_copy_behind"].is_null();
            cluster
                .wait_placement(SERVER, "with a complete copy", is_complete)
                .await;
            fail_over(cluster, "from before the upgrade").await;
            write_copied(cluster, "after the upgrade").await;
            fail_over(cluster, "after the upgrade").await;
        })
        .await;
}

#[tokio::test]
#[ignore = "needs the released program: make test-upgrade"]
async fn a_released_backup_restores_a_home_that_is_then_copied() {
    if parts::sandbox().is_none() {
        return;
    }
    let old = released_cluster(1).await;
    let backup = old.nodes[0].scratch().join("released.backup");
    let backup = backup.to_str().expect("UTF-8");
    notes::write(&old.nodes[0].api, SERVER, "in the backup").await;
    super::run_released(&old.nodes[0], &["backup", backup]).await;

    let mut cluster = Cluster::start(3).await;
    cluster
        .explained(async |cluster: &mut Cluster| {
            let restore = ["restore", backup, "--replace-everything", "--without-secrets"];
            cluster.nodes[0].cli(&restore).await.ok();
            assert_note(cluster, "in the backup").await;
            write_copied(cluster, "after the restore").await;
            fail_over(cluster, "after the restore").await;
        })
        .await;
}
