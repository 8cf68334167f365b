//! Copies, backups and moves of homes while a slow call runs, and copies without free space.

use std::path::{Path, PathBuf};
use std::time::Duration;

use jiff::Timestamp;
use serde_json::{Value, json};
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::files::files_containing;
use troupe_tests::network::{isolated, mount_disk};
use troupe_tests::{Api, Cluster, ClusterOptions, Node, eventually};

use super::notebook::{self, FROM_A_COPY, Notebook, wait_copy};
use super::run::DRAIN_TIMEOUT_MS;

const SERVER: &str = "notes";
const PERSONAL: [&str; 3] = ["--sandbox", "--sharing", "per_principal"];
const REVERT: [&str; 4] = ["server", "revert-files", SERVER, "--yes"];
const MIB: u64 = 1024 * 1024;

/// Adds a note, and waits until a copy has it.
async fn add_copied(notebook: &Notebook, admin: &Api, note: &str) {
    notebook.add(note).await;
    let since = Timestamp::now();
    // A change that is no note.
    notebook.fill(1, 2).await;
    wait_copy(admin, SERVER, since, SETTLED_WITHIN).await;
}

/// Each home is copied by itself, so the time of the newest copy says nothing about a certain one.
async fn wait_at_second_node(cluster: &Cluster, words: &[&str]) {
    for word in words {
        let has_word = |node: &&Node| !files_containing(&node.data().join("blobs"), word).is_empty();
        let is_sent = async || (cluster.nodes.iter().filter(has_word).count() >= 2).then_some(());
        eventually(&format!("{word} on two nodes"), SETTLED_WITHIN, is_sent).await;
    }
}

/// A new user's notebook.
async fn person(node: &Node, name: &str) -> Notebook {
    let user = json!({ "name": name });
    node.api.post("/api/v1/users", &user).await.ok();
    let key = json!({ "name": name, "role": "user", "user": name });
    let made = node.api.post("/api/v1/keys", &key).await.ok();
    Notebook::at(&node.api.with_key(made["key"].as_str()), SERVER)
}

/// Kills the server's node, and returns the text of the failover's event. That is a warning if its copy was made during a call.
async fn fail_over(cluster: &mut Cluster, holder: usize, notebook: &Notebook) -> String {
    let event_before = cluster.latest_event().await;
    cluster.kill(holder).await;
    notebook.read().await;
    let event = cluster
        .wait_server_event(SERVER, &event_before, FROM_A_COPY)
        .await;
    let text = event["text"].to_string();
    assert_eq!(
        event["severity"] == "warning",
        text.contains("during a call"),
        "{event}"
    );
    text
}

fn files_of_all_nodes(cluster: &Cluster, folder: &str, word: &str) -> Vec<PathBuf> {
    let of_node = |node: &Node| files_containing(&node.data().join(folder), word);
    cluster.nodes.iter().flat_map(of_node).collect()
}

#[tokio::test]
async fn a_failover_has_the_writes_made_during_a_slow_call_and_one_command_reverts_its_half_written_file() {
    let Some(command) = notebook::command(&["wal"]) else {
        return;
    };
    let mut cluster = Cluster::start(3).await;
    cluster
        .explained(async |cluster: &mut Cluster| {
            cluster.nodes[0]
                .add_server_with(SERVER, &["--sandbox"], &command)
                .await;
            let holder = cluster.node_of(SERVER).await;
            let witness = (holder + 1) % 3;
            let api = cluster.nodes[witness].api.clone();
            let notebook = Notebook::at(&api, SERVER);
            add_copied(&notebook, &api, "before").await;

            let slow = notebook.add_slowly("halved", None).await;
            for note in ["first", "second"] {
                add_copied(&notebook, &api, note).await;
            }
            assert!(slow.is_running());
            let text = fail_over(cluster, holder, &notebook).await;
            assert!(text.contains("troupe server revert-files notes"), "{text}");
            slow.fails().await;
            notebook
                .assert_has(&["before", "first", "second"], &["halved"])
                .await;

            // The operator reads the event later, when the new node has made copies of its own.
            add_copied(&notebook, &api, "later").await;
            let node = &cluster.nodes[witness];
            let refusal = node.cli(&REVERT[..3]).await.failed();
            assert!(refusal.contains("--yes"), "{refusal}");
            assert!(notebook.read().await.notes.contains("later"));
            node.cli(&REVERT).await.ok();
            notebook.assert_has(&["before"], &[]).await;
            assert!(!files_of_all_nodes(cluster, "servers/.set-aside", "later").is_empty());
            assert!(
                !node
                    .api
                    .get("/api/v1/status")
                    .await
                    .text
                    .contains("files_set_aside")
            );

            // Neither the returning node nor the next failover brings the replaced files back.
            cluster.nodes[holder].start_again().await;
            cluster.wait_stable().await;
            if cluster.node_of(SERVER).await != holder {
                let command = ["server", "move", SERVER, &Cluster::name(holder)];
                cluster.nodes[witness].cli(&command).await.ok();
            }
            add_copied(&notebook, &api, "after").await;
            // After a move, the server waits for its node until the log says that its copy is complete.
            let is_complete = |placement: &Value| placement["is_copy_behind"].is_null();
            cluster
                .wait_placement(SERVER, "with a complete copy", is_complete)
                .await;
            let text = fail_over(cluster, holder, &notebook).await;
            assert!(!text.contains("revert-files"), "{text}");
            notebook.assert_has(&["before", "after"], &[]).await;
        })
        .await;
}

#[tokio::test]
async fn one_persons_slow_call_leaves_other_homes_alone_and_an_erasure_finds_all_copies() {
    let Some(command) = notebook::command(&["lines"]) else {
        return;
    };
    let mut cluster = Cluster::start(3).await;
    cluster
        .explained(async |cluster: &mut Cluster| {
            cluster.nodes[0]
                .add_server_with(SERVER, &[&PERSONAL[..], &["--on", "node-0"]].concat(), &command)
                .await;
            let holder = cluster.node_of(SERVER).await;
            let witness = (holder + 1) % 3;
            let api = cluster.nodes[witness].api.clone();
            let ada = person(&cluster.nodes[witness], "ada").await;
            let ben = person(&cluster.nodes[witness], "ben").await;
            let eve = person(&cluster.nodes[witness], "eve").await;
            eve.add("zanzibar-before").await;
            ada.add("ada-before").await;
            // All three have their homes on the node that is going to fail.
            ben.read().await;
            cluster.nodes[0]
                .cli(&["server", "set", SERVER, "--on", ""])
                .await
                .ok();
            wait_at_second_node(cluster, &["zanzibar-before", "ada-before"]).await;

            let slow = ada.add_slowly("ada-halved", None).await;
            let erased_slow = eve.add_slowly("zanzibar-halved", None).await;
            eve.add("zanzibar-during").await;
            ada.add("ada-during").await;
            wait_at_second_node(cluster, &["zanzibar-during", "ada-during"]).await;
            add_copied(&ben, &api, "timbuktu").await;
            assert!(slow.is_running() && erased_slow.is_running());
            // Only the files that the killed node sets aside have this one for certain.
            eve.add("zanzibar-last").await;
            fail_over(cluster, holder, &ada).await;
            ada.assert_has(&["ada-before", "ada-during"], &["ada-halved"])
                .await;
            ben.assert_has(&["timbuktu"], &[]).await;
            cluster.nodes[holder].start_again().await;
            cluster.wait_stable().await;

            for word in ["zanzibar-before", "zanzibar-halved", "zanzibar-during"] {
                assert!(!files_of_all_nodes(cluster, "blobs", word).is_empty(), "{word}");
            }
            let node = &cluster.nodes[witness];
            node.cli(&["user", "erase", "eve", "--yes"]).await.ok();
            node.cli(&["node", "compact"]).await.ok();
            assert_eq!(files_of_all_nodes(cluster, "", "zanzibar"), Vec::<PathBuf>::new());
            assert!(!files_of_all_nodes(cluster, "blobs", "timbuktu").is_empty());

            node.cli(&REVERT).await.ok();
            ada.assert_has(&["ada-before"], &[]).await;
            ben.assert_has(&["timbuktu"], &[]).await;
            assert_eq!(files_of_all_nodes(cluster, "", "zanzibar"), Vec::<PathBuf>::new());
        })
        .await;
}

#[tokio::test]
async fn a_backup_during_a_slow_call_has_the_earlier_files_of_that_home_and_says_so() {
    let Some(command) = notebook::command(&["lines"]) else {
        return;
    };
    let mut cluster = Cluster::start(2).await;
    cluster
        .explained(async |cluster: &mut Cluster| {
            cluster.nodes[0]
                .add_server_with(SERVER, &PERSONAL, &command)
                .await;
            let node = &cluster.nodes[1 - cluster.node_of(SERVER).await];
            let during = node.scratch().join("during.backup").display().to_string();
            let after = node.scratch().join("after.backup").display().to_string();
            let ada = person(node, "ada").await;
            let ben = person(node, "ben").await;
            add_copied(&ada, &node.api, "before").await;
            // The next regular copy is not due yet, so only this backup sees the note between calls.
            ada.add("backed-up").await;
            node.back_up(&during).await;

            let slow = ada.add_slowly("slow", None).await;
            add_copied(&ada, &node.api, "during").await;
            ben.add("latest").await;
            let made = node
                .cli_with_passphrase(&["backup", &during, "--json"])
                .await
                .json();
            assert_eq!(made["contents"]["homes_incomplete"], 1, "{made}");
            let verified = node.cli_with_passphrase(&["backup", "verify", &during]).await;
            assert!(verified.stderr.contains("outdated: notes"), "{verified:?}");
            ada.release().await;
            slow.succeeds().await;
            let made = node
                .cli_with_passphrase(&["backup", &after, "--json"])
                .await
                .json();
            assert_eq!(made["contents"]["homes_incomplete"], 0, "{made}");

            for (backup, notes) in [
                (&during, &["before", "backed-up"][..]),
                (&after, &["before", "backed-up", "during", "slow"]),
            ] {
                let said = node.cli(&["restore", backup, "--replace-everything"]).await.ok();
                assert!(said.contains("home folders of the backup: notes"), "{said}");
                assert_eq!(said.contains("outdated: notes"), *backup == during, "{said}");
                ada.assert_has(notes, &[]).await;
                ben.assert_has(&["latest"], &[]).await;
            }
        })
        .await;
}

#[tokio::test]
async fn a_restore_right_after_a_move_sets_the_newer_files_aside() {
    let Some(command) = notebook::command(&["lines"]) else {
        return;
    };
    let cluster = Cluster::start(2).await;
    cluster.nodes[0]
        .add_server_with(SERVER, &[&PERSONAL[..], &["--on", "node-0"]].concat(), &command)
        .await;
    let node = &cluster.nodes[1];
    let backup = node.scratch().join("before.backup").display().to_string();
    let ada = person(node, "ada").await;
    ada.add("older").await;
    node.back_up(&backup).await;
    ada.add("newer").await;
    node.cli(&["server", "set", SERVER, "--on", "node-1"]).await.ok();
    let has_moved = |placement: &Value| placement["people"] == json!({ "node-1": 1 });
    cluster
        .wait_placement(SERVER, "with its person on node-1", has_moved)
        .await;

    node.cli(&["restore", &backup, "--replace-everything"]).await.ok();

    ada.assert_has(&["older"], &[]).await;
    let set_aside = std::fs::read_dir(node.data().join("servers/.set-aside")).unwrap();
    assert_eq!(set_aside.count(), 1);
    assert!(
        !node
            .api
            .get("/api/v1/status")
            .await
            .text
            .contains("files_set_aside")
    );
}

#[tokio::test]
async fn planned_events_wait_for_a_slow_call_and_for_a_write_after_the_answer() {
    // Longer than a server's next node waits for calls.
    const SLOW_CALL_TAKES: Duration = Duration::from_secs(5);
    let Some(command) = notebook::command(&["late"]) else {
        return;
    };
    let options = ClusterOptions::default().environment("TROUPE_CLUSTER_DRAIN_TIMEOUT_MS", DRAIN_TIMEOUT_MS);
    let mut cluster = options.start(3).await;
    cluster
        .explained(async |cluster: &mut Cluster| {
            cluster.nodes[0]
                .add_server_with(SERVER, &["--sandbox"], &command)
                .await;
            let first = cluster.node_of(SERVER).await;
            let second = (first + 1) % 3;
            let witness = &cluster.nodes[(first + 2) % 3];
            let notebook = Notebook::at(&witness.api, SERVER);
            let move_to = async |node: usize| {
                let command = ["server", "move", SERVER, &Cluster::name(node)];
                witness.cli(&command).await.ok();
            };

            notebook.add("moved").await;
            move_to(second).await;
            notebook.assert_has(&["moved"], &[]).await;

            let slow = notebook.add_slowly("slow", Some(SLOW_CALL_TAKES)).await;
            move_to(first).await;
            slow.succeeds().await;
            notebook.assert_has(&["moved", "slow"], &[]).await;

            notebook.add("restarted").await;
            witness.cli(&["server", "restart", SERVER]).await.ok();
            notebook.assert_has(&["moved", "slow", "restarted"], &[]).await;

            notebook.add("stopped").await;
            assert_eq!(cluster.nodes[first].stop(SETTLED_WITHIN).await, Some(0));
            notebook
                .assert_has(&["moved", "slow", "restarted", "stopped"], &[])
                .await;
        })
        .await;
}

/// Takes all but so much of the free space of its disk.
fn fill_disk(filler: &Path, left_bytes: u64) {
    let file = std::fs::File::create(filler).unwrap();
    let disk = rustix::fs::statvfs(filler).unwrap();
    let bytes = disk.f_bavail * disk.f_frsize - left_bytes;
    rustix::fs::fallocate(&file, rustix::fs::FallocateFlags::empty(), 0, bytes).unwrap();
}

#[test]
fn a_copy_without_free_space_is_a_warning_and_its_node_stays_up() {
    const DISK_BYTES: u64 = 256 * MIB;
    const FREE_BYTES: u64 = 24 * MIB;
    /// It fits on the disk once, but not twice.
    const HOME_BYTES: u64 = 16 * MIB;
    const OUTDATED: &str = "server_copy_outdated";
    let Some(command) = notebook::command(&["lines"]) else {
        return;
    };
    let test = "homes::copies::a_copy_without_free_space_is_a_warning_and_its_node_stays_up";
    isolated(test, async {
        let folder = tempfile::tempdir().unwrap();
        mount_disk(folder.path(), DISK_BYTES / 1024);
        let options = ClusterOptions::default().founder_data(folder.path().join("data"));
        let cluster = options.start(2).await;
        let small = &cluster.nodes[0];
        // The small disk has the home of one server, and the copy of the other.
        let servers = ["first", "second"];
        for (node, server) in servers.into_iter().enumerate() {
            small.add_server_with(server, &["--sandbox"], &command).await;
            if cluster.node_of(server).await != node {
                small
                    .cli(&["server", "move", server, &Cluster::name(node)])
                    .await
                    .ok();
            }
        }

        let filler = folder.path().join("filler");
        fill_disk(&filler, FREE_BYTES);
        for server in servers {
            Notebook::at(&small.api, server).fill(4, HOME_BYTES).await;
        }
        let since = Timestamp::now();
        for server in servers {
            Notebook::at(&small.api, server).add("crowded").await;
        }
        for server in servers {
            let warning = cluster.wait_warning(0, OUTDATED, server).await;
            assert!(warning.contains("space"), "{warning}");
            Notebook::at(&small.api, server).add("warned").await;
        }
        assert_eq!(cluster.register(0, "written").await.0, 201);
        assert_eq!(small.api.get("/readyz").await.status, 200);

        std::fs::remove_file(&filler).unwrap();
        for server in servers {
            wait_copy(&small.api, server, since, SETTLED_WITHIN).await;
            Notebook::at(&small.api, server)
                .assert_has(&["crowded", "warned"], &[])
                .await;
        }
        eventually("the end of the warnings", SETTLED_WITHIN, async || {
            let status = small.cli(&["status", "--json"]).await.json();
            (!status.to_string().contains(OUTDATED)).then_some(())
        })
        .await;
        assert!(
            !small.log().contains("No space left"),
            "a write has met the full disk"
        );
    });
}
