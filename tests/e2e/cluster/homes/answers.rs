//! What a call gets when the copy of its writes cannot be made, and what its server answers after a failure.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use jiff::Timestamp;
use serde_json::{Value, json};
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::cluster::servers::try_call;
use troupe_tests::{Cluster, ClusterOptions, eventually};

use super::notebook::{self, Notebook, wait_copy};

const SERVER: &str = "notes";

/// Three nodes, and a server on the first one whose copy has the note `first`.
async fn start(options: ClusterOptions) -> Option<(Cluster, Notebook)> {
    let command = notebook::command(&["lines"])?;
    let cluster = options.start(3).await;
    cluster.nodes[0]
        .add_server_with(SERVER, &["--sandbox"], &command)
        .await;
    cluster.nodes[0]
        .cli(&["server", "move", SERVER, "node-0"])
        .await
        .ok();
    let since = Timestamp::now();
    let notebook = Notebook::at(&cluster.nodes[1].api, SERVER);
    notebook.add("first").await;
    wait_copy(&cluster.nodes[1].api, SERVER, since, SETTLED_WITHIN).await;
    Some((cluster, notebook))
}

async fn wait_behind(cluster: &Cluster, is_behind: bool) -> Value {
    let is_wanted = |placement: &Value| (placement["is_copy_behind"] == true) == is_behind;
    cluster
        .wait_placement(SERVER, &format!("behind: {is_behind}"), is_wanted)
        .await
}

/// Puts a file where the other nodes keep the newest versions. Returns these files.
fn break_other_disks(cluster: &Cluster) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for node in &cluster.nodes[1..] {
        let folder = node.data().join("servers").join(SERVER);
        std::fs::create_dir_all(folder.join("newest")).unwrap();
        std::fs::remove_dir_all(folder.join("newest")).unwrap();
        std::fs::write(folder.join("newest"), "").unwrap();
        files.push(folder.join("newest"));
    }
    files
}

fn remove_all(files: &[PathBuf]) {
    for file in files {
        std::fs::remove_file(file).unwrap();
    }
}

#[tokio::test]
async fn a_server_whose_copy_is_behind_waits_for_its_node_until_one_command_allows_the_older_copy() {
    let Some((mut cluster, notebook)) = start(ClusterOptions::default()).await else {
        return;
    };
    let steps = async |cluster: &mut Cluster| {
        let api = cluster.nodes[1].api.clone();
        let obstacles = break_other_disks(cluster);
        notebook.add("uncopied").await;
        let placement = wait_behind(cluster, true).await;
        assert!(
            placement["on_failure"].to_string().contains("calls fail"),
            "{placement}"
        );
        cluster.kill(0).await;
        cluster.wait_settled().await;
        assert!(try_call(&api, SERVER, "read", &json!({})).await.is_err());
        cluster.nodes[0].start_again().await;
        notebook.assert_has(&["first", "uncopied"], &[]).await;

        remove_all(&obstacles);
        cluster.wait_stable().await;
        wait_behind(cluster, false).await;
        let obstacles = break_other_disks(cluster);
        notebook.add("given up").await;
        cluster.kill(0).await;
        remove_all(&obstacles);
        let warning = cluster.wait_warning(1, "server_stays", SERVER).await;
        assert!(try_call(&api, SERVER, "read", &json!({})).await.is_err());
        let command = warning.split('`').nth(1).unwrap_or_else(|| panic!("{warning}"));
        let event_before = cluster.latest_event().await;
        cluster.nodes[1]
            .cli(&Vec::from_iter(command.split(' ').skip(1)))
            .await
            .ok();
        notebook.assert_has(&["first", "uncopied"], &[]).await;
        cluster
            .wait_server_event(SERVER, &event_before, "since, and those changes are missing")
            .await;

        cluster.nodes[0].start_again().await;
        cluster
            .wait_warning(0, "files_set_aside", "servers/.set-aside/")
            .await;
    };
    cluster.explained(steps).await;
}

#[tokio::test]
async fn calls_make_no_log_entries_and_one_whose_writes_no_other_node_learns_of_fails() {
    const CALLS: u64 = 40;
    let Some((mut cluster, notebook)) = start(ClusterOptions::default()).await else {
        return;
    };
    let steps = async |cluster: &mut Cluster| {
        let applied = async || cluster.status(0).await["log"]["applied"].as_u64().unwrap();
        let applied_before = applied().await;
        let began = Instant::now();
        for number in 0..CALLS {
            notebook.add(&number.to_string()).await;
        }
        let entries = applied().await - applied_before;
        assert!(entries < CALLS / 4 + began.elapsed().as_secs(), "{entries}");
        // Changes that fill a message between nodes, and exceed it.
        for bytes in [240_000, 262_000, 1_000_000] {
            notebook.fill(1, bytes).await;
            let detail = cluster.nodes[0].api.get("/api/v1/servers/notes").await.ok();
            assert!(detail["placement"]["is_copy_behind"].is_null(), "{bytes}");
        }

        let api = cluster.nodes[0].api.clone();
        let slow = Notebook::at(&api, SERVER)
            .add_slowly("slow", Some(Duration::from_secs(1)))
            .await;
        cluster.pause(1);
        cluster.pause(2);
        slow.fails().await;
        cluster.resume(1);
        cluster.resume(2);
        assert_eq!(
            notebook
                .read()
                .await
                .notes
                .iter()
                .filter(|note| *note != "slow")
                .count(),
            41
        );
    };
    cluster.explained(steps).await;
}

#[tokio::test]
async fn a_home_that_is_too_large_gets_its_answers_and_fails_over_only_once_it_is_copied() {
    let options = ClusterOptions::default().environment("TROUPE_UPSTREAM_HOME_BYTES_MAX", "100000");
    let Some((mut cluster, notebook)) = start(options).await else {
        return;
    };
    let steps = async |cluster: &mut Cluster| {
        notebook.fill(2, 400_000).await;
        notebook.add("large").await;
        cluster.kill(0).await;
        cluster.wait_settled().await;
        assert!(
            try_call(&cluster.nodes[1].api, SERVER, "read", &json!({}))
                .await
                .is_err()
        );

        cluster.nodes[0].set_environment("TROUPE_UPSTREAM_HOME_BYTES_MAX", "1000000");
        cluster.nodes[0].start_again().await;
        cluster.wait_stable().await;
        eventually("a free server", SETTLED_WITHIN, async || {
            wait_behind(cluster, false).await["bound_by"]
                .is_null()
                .then_some(())
        })
        .await;
        cluster.kill(0).await;
        notebook.assert_has(&["first", "large"], &[]).await;
    };
    cluster.explained(steps).await;
}
