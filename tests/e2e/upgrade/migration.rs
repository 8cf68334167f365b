//! Servers that the last release still treats by their first format get today's defaults with the last node, and keep their data.

use std::path::Path;

use serde_json::{Value, json};
use troupe_protocol::cluster::{Address, EntityKind};
use troupe_protocol::id::NodeId;
use troupe_tests::api::Api;
use troupe_tests::cluster::notes;
use troupe_tests::cluster::servers::first_answer;
use troupe_tests::mcp::Era;
use troupe_tests::{Cluster, ClusterOptions, NodeOptions, binary, parts};

use super::windows::{add_item, open_window, start_basket};
use super::{released, replace_program, wait_released};

/// Enough that each node runs some of them.
const PEOPLE: usize = 12;

/// A cluster of the last release with the records of an earlier one, which a backup carries unchanged.
async fn released_cluster_on(archive: &str, folder: &Path) -> Cluster {
    let archive = format!("{}/data_folders/{archive}.tar.gz", env!("CARGO_MANIFEST_DIR"));
    let mut tar = std::process::Command::new("tar");
    let unpacked = tar.args(["-xzpf", &archive, "-C"]).arg(folder).status();
    assert!(unpacked.expect("tar runs").success());
    let old = NodeOptions::default()
        .program(released())
        .data(folder.join("data"));
    let backup = folder.join("old.backup");
    let backup = backup.to_str().expect("UTF-8");
    super::run_released(&old.start().await, &["backup", backup]).await;
    // Servers return to their homes only when the migration binds them there.
    let options = ClusterOptions::default().environment("TROUPE_UPSTREAM_MOVE_BACK_AFTER_MS", "86400000");
    let cluster = options.program(released()).start(3).await;
    super::run_released(&cluster.nodes[0], &["restore", backup, "--replace-everything"]).await;
    // This guard would hold the tools of the new commands.
    cluster.nodes[0]
        .api
        .delete("/api/v1/guards/definitions")
        .await
        .ok();
    cluster
}

async fn set_server(cluster: &Cluster, name: &str, options: &[&str]) {
    let command = [&["server", "set", name], options].concat();
    cluster.nodes[0].cli(&command).await.ok();
}

async fn operation(api: &Api, server: &str) -> Value {
    api.get(&format!("/api/v1/servers/{server}")).await.ok()["operation"].take()
}

/// Leaves each person's home where format 3 has it: on the node of the person's hash. The first node keeps an outdated one of
/// every second person, as after a failover.
async fn scatter_homes(cluster: &Cluster, server: &str) {
    let api = &cluster.nodes[0].api;
    let anywhere = json!({ "on": "" });
    api.patch(&format!("/api/v1/servers/{server}"), &anywhere)
        .await
        .ok();
    let mut members: Vec<NodeId> = Vec::new();
    for node in 0..3 {
        let id = cluster.status(node).await["node_id"].take();
        members.push(serde_json::from_value(id).expect("the ID of the node"));
    }
    let homes_on = |node: usize| cluster.nodes[node].data().join(format!("servers/{server}/homes"));
    let homes: Vec<_> = std::fs::read_dir(homes_on(0)).expect("homes").flatten().collect();
    let mut moved = 0;
    for home in homes {
        let name = home.file_name().into_string().expect("UTF-8");
        let (_, person) = name.split_once('-').expect("the name of a home");
        let owner = Address::new(EntityKind::Upstream, format!("{server}/{person}")).owner_among(&members);
        let node = members.iter().position(|member| Some(*member) == owner);
        let Some(node) = node.filter(|node| *node != 0 && person != "shared") else {
            continue;
        };
        std::fs::create_dir_all(homes_on(node)).expect("a folder");
        std::fs::rename(home.path(), homes_on(node).join(&name)).expect("the home moves");
        if moved % 2 == 0 {
            std::fs::create_dir_all(home.path().join("home")).expect("a folder");
            std::fs::write(home.path().join("home/note"), "outdated").expect("a note");
        }
        moved += 1;
    }
    assert!(moved > 0);
}

#[tokio::test]
#[ignore = "needs the released program: make test-upgrade"]
async fn servers_of_0_3_change_with_the_last_node_and_keep_their_files() {
    if parts::sandbox().is_none() {
        return;
    }
    let folder = tempfile::tempdir().expect("a temporary folder");
    let mut cluster = released_cluster_on("0.3.0", folder.path()).await;
    let shared = folder.path().join("shared");
    std::fs::create_dir(&shared).expect("a folder");
    cluster
        .explained(async |cluster: &mut Cluster| {
            let api = cluster.nodes[0].api.clone();
            let separate = [
                "--sandbox",
                "--sharing",
                "per_principal",
                "--on",
                "node-0",
                "--",
                notes::PROGRAM,
                "of-each",
            ];
            set_server(cluster, "napper", &separate).await;
            let writing = [
                "--allow-write",
                shared.to_str().expect("UTF-8"),
                "--",
                notes::PROGRAM,
                "of-all",
            ];
            set_server(cluster, "ledger", &writing).await;
            let mut people = Vec::new();
            for number in 0..PEOPLE {
                let name = format!("person-{number}");
                let key = api
                    .post("/api/v1/keys", &json!({ "name": name, "role": "admin" }))
                    .await;
                let person = api.with_key(key.ok()["key"].as_str());
                first_answer(&person, "napper", "write", &json!({ "text": name })).await;
                people.push((person, name));
            }
            scatter_homes(cluster, "napper").await;
            first_answer(&api, "ledger", "write", &json!({ "text": "of all" })).await;
            let home = cluster.node_of("ledger").await;
            let before = operation(&api, "ledger").await;

            for node in 0..2 {
                replace_program(cluster, node, None).await;
            }
            wait_released(cluster, 0, &["node-2"]).await;
            assert_eq!(operation(&api, "ledger").await, before);
            let findings = cluster.nodes[0].cli(&["doctor"]).await.stdout;
            assert!(
                findings.contains("tides: all users share one session"),
                "{findings}"
            );

            replace_program(cluster, 2, None).await;
            cluster.nodes[0].wait_migrated().await;
            let placement = cluster.wait_placed_on("ledger", home).await;
            assert!(placement["bound_by"].is_string(), "{placement}");
            assert_eq!(first_answer(&api, "ledger", "read", &json!({})).await, "of all");
            assert_eq!(operation(&api, "tides").await["sharing_chosen"], false);
            // The homes are with their shares now, whichever node has the first process.
            for _ in 0..2 {
                for (person, note) in &people {
                    assert_eq!(&first_answer(person, "napper", "read", &json!({})).await, note);
                }
                let next = (cluster.node_of("napper").await + 1) % 3;
                let command = ["server", "move", "napper", &Cluster::name(next)];
                cluster.nodes[0].cli(&command).await.ok();
            }
        })
        .await;
}

#[tokio::test]
#[ignore = "needs the released program: make test-upgrade"]
async fn a_command_stays_shared_only_if_users_may_have_files_there() {
    if parts::sandbox().is_none() {
        return;
    }
    let mut cluster = ClusterOptions::default().program(released()).start(3).await;
    let api = cluster.nodes[0].api.clone();
    let add = async |cluster: &Cluster, name: &str| {
        let new = json!({ "name": name, "command": notes::PROGRAM, "args": [name], "sandbox": { "enabled": true } });
        cluster.nodes[0].api.post("/api/v1/servers", &new).await.ok();
    };
    add(&cluster, "team").await;
    add(&cluster, "private").await;
    super::run_released(&cluster.nodes[0], &["access", "allow", "role:admin", "private"]).await;
    let key = json!({ "name": "ada", "role": "user" });
    let ada = api.with_key(api.post("/api/v1/keys", &key).await.ok()["key"].as_str());
    first_answer(&ada, "team", "write", &json!({ "text": "of the team" })).await;
    first_answer(
        &api,
        "private",
        "write",
        &json!({ "text": "of the administrator" }),
    )
    .await;

    replace_program(&mut cluster, 0, None).await;
    // The nodes of the last release would give ada the shared process.
    add(&cluster, "later").await;
    cluster.nodes[0]
        .cli(&["access", "allow", "key:ada", "later"])
        .await
        .ok();
    first_answer(&ada, "later", "write", &json!({ "text": "during the upgrade" })).await;
    let findings = cluster.nodes[0].cli(&["doctor"]).await.stdout;
    assert!(
        findings.contains("later, team: these commands may have kept files"),
        "{findings}"
    );

    for node in 1..3 {
        replace_program(&mut cluster, node, None).await;
    }
    cluster.nodes[0].wait_migrated().await;
    cluster.nodes[0]
        .cli(&["access", "allow", "key:ada", "private"])
        .await
        .ok();
    first_answer(&ada, "private", "write", &json!({ "text": "of ada" })).await;
    for (caller, server, note) in [
        (&ada, "team", "of the team"),
        (&ada, "later", "during the upgrade"),
        (&ada, "private", "of ada"),
        (&api, "private", "of the administrator"),
    ] {
        assert_eq!(first_answer(caller, server, "read", &json!({})).await, note);
    }
}

#[tokio::test]
#[ignore = "needs the released program: make test-upgrade"]
async fn a_window_continues_its_users_session_at_a_url_of_0_5() {
    let Some((_basket, url)) = start_basket().await else {
        return;
    };
    let folder = tempfile::tempdir().expect("a temporary folder");
    let mut cluster = released_cluster_on("0.5.0", folder.path()).await;
    set_server(&cluster, "gauge", &["--url", &url]).await;
    cluster.nodes[0].wait_tools("gauge").await;
    let window = open_window(binary::path(), &cluster.nodes[0], Era::Legacy).await;
    let mut items = vec!["tea".to_owned()];
    assert_eq!(add_item(&window, "gauge", "tea").await, "tea");

    for node in 0..3 {
        replace_program(&mut cluster, node, None).await;
        if node == 2 {
            cluster.nodes[0].wait_migrated().await;
        }
        let item = format!("item-{node}");
        items.push(item.clone());
        assert_eq!(add_item(&window, "gauge", &item).await, items.join(" "));
    }
    let api = &cluster.nodes[0].api;
    assert_eq!(operation(api, "gauge").await["sharing"], "per_principal");
    // No session of this one has data.
    assert_eq!(operation(api, "tides").await["sharing_chosen"], false);
}

#[tokio::test]
#[ignore = "needs the released program: make test-upgrade"]
async fn the_homes_of_people_spread_after_the_upgrade_and_again_after_the_restore_of_an_earlier_backup() {
    if parts::sandbox().is_none() {
        return;
    }
    let options = ClusterOptions::default().environment("TROUPE_UPSTREAM_MOVE_BACK_AFTER_MS", "0");
    let mut cluster = options.program(released()).start(3).await;
    cluster
        .explained(async |cluster: &mut Cluster| {
            let api = cluster.nodes[0].api.clone();
            let new = json!({ "name": "notes", "command": notes::PROGRAM, "sandbox": {}, "sharing": "per_principal" });
            api.post("/api/v1/servers", &new).await.ok();
            let mut people = Vec::new();
            for number in 0..PEOPLE {
                let name = format!("person-{number}");
                let key = api.post("/api/v1/keys", &json!({ "name": name, "role": "user" })).await;
                let person = api.with_key(key.ok()["key"].as_str());
                first_answer(&person, "notes", "write", &json!({ "text": name })).await;
                people.push((person, name));
            }
            let backup = cluster.nodes[0].scratch().join("old.backup").display().to_string();
            super::run_released(&cluster.nodes[0], &["backup", &backup]).await;

            for node in 0..3 {
                replace_program(cluster, node, None).await;
            }
            cluster.nodes[0].wait_migrated().await;
            let is_spread = |placement: &Value| placement["people"].as_object().is_some_and(|nodes| nodes.len() == 3);
            cluster.wait_placement("notes", "with people on all nodes", is_spread).await;
            for (person, note) in &people {
                assert_eq!(&first_answer(person, "notes", "read", &json!({})).await, note);
                notes::write(person, "notes", "after the backup").await;
            }

            cluster.nodes[0].cli(&["restore", &backup, "--replace-everything"]).await.ok();
            for (person, note) in &people {
                assert_eq!(&first_answer(person, "notes", "read", &json!({})).await, note);
            }
        })
        .await;
}
