//! On which node a server runs: what it needs, what an administrator asks for, and files that bind it.

use std::path::Path;

use serde_json::{Value, json};
use troupe_tests::cluster::notes;
use troupe_tests::cluster::servers::{first_answer, try_call};
use troupe_tests::{Api, Cluster, ClusterOptions, parts};

/// The `PATH` of a node that also has the programs in this folder.
pub fn path_with(folder: &Path) -> String {
    format!("{}:{}", folder.display(), std::env::var("PATH").unwrap())
}

/// Registers a server through the first node, and waits until it is online. Returns its node.
async fn add(cluster: &Cluster, server: Value) -> usize {
    let first = &cluster.nodes[0];
    let name = server["name"].as_str().unwrap();
    first.api.post("/api/v1/servers", &server).await.ok();
    first.wait_online(name).await;
    cluster.node_of(name).await
}

async fn wait_bound(cluster: &Cluster, server: &str) -> Value {
    let is_bound = |placement: &Value| placement["bound_by"].is_string();
    cluster.wait_placement(server, "bound", is_bound).await
}

async fn assert_drain_is_refused(api: &Api, node: usize, server: &str) {
    let name = Cluster::name(node);
    let path = format!("/api/v1/cluster/members/{name}/drain");
    let answer = api.post(&path, &json!({ "confirm": name })).await;
    let problem = answer.problem(409, "T8015");
    assert!(problem["detail"].to_string().contains(server), "{problem}");
}

#[tokio::test]
async fn servers_run_where_their_program_and_their_label_are_and_joins_break_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let usual_path = std::env::var("PATH").unwrap();
    notes::install(folder.path(), "rare-tool");
    let options = ClusterOptions::default().environment("PATH", &path_with(folder.path()));
    let mut cluster = options.start(1).await;
    cluster
        .explained(async |cluster: &mut Cluster| {
            let mut processes = Vec::new();
            // A stateless server moves for balance, but only to a node that can run it.
            for (name, stateless) in [
                ("rare-0", false),
                ("rare-1", false),
                ("rare-2", true),
                ("rare-3", true),
            ] {
                add(
                    cluster,
                    json!({ "name": name, "command": "rare-tool", "stateless": stateless }),
                )
                .await;
                processes.push((name, notes::call(&cluster.nodes[0].api, name, "work").await));
            }
            cluster
                .join_with(|node| node.environment("PATH", &usual_path))
                .await;
            cluster
                .join_with(|node| {
                    node.environment("PATH", &usual_path)
                        .arguments(&["--label", "gpu"])
                })
                .await;
            cluster.wait_stable().await;

            let rare = add(cluster, json!({ "name": "rare-4", "command": "rare-tool" })).await;
            assert_eq!(
                rare, 0,
                "the only node with the program, although it has the most servers"
            );
            for name in ["labelled-0", "labelled-1"] {
                cluster.nodes[0]
                    .add_server_with(name, &["--on", "gpu"], &notes::command(name))
                    .await;
                assert_eq!((cluster.node_of(name).await, cluster.owner(name).await), (2, 2));
            }
            let free = add(cluster, json!({ "name": "free", "command": notes::PROGRAM })).await;
            assert_eq!(free, 1, "the node with the fewest servers");

            let api = cluster.nodes[0].api.clone();
            let event_before = cluster.latest_event().await;
            api.patch("/api/v1/servers/free", &json!({ "on": "node-2" }))
                .await
                .ok();
            cluster.wait_placed_on("free", 2).await;
            cluster.wait_server_event("free", &event_before, "moved").await;
            notes::call(&api, "free", "work").await;
            let shown = cluster.nodes[0].cli(&["server", "show", "free"]).await.ok();
            assert!(shown.contains("node-2"), "{shown}");

            cluster.nodes[0]
                .cli(&["server", "move", "rare-0", "node-1"])
                .await
                .failed();
            assert_eq!(cluster.node_of("rare-0").await, 0);
            notes::call(&api, "rare-0", "work").await;
            for (name, process) in &processes[1..] {
                for node in &cluster.nodes {
                    assert_eq!(
                        &notes::call(&node.api, name, "work").await,
                        process,
                        "the process of {name}"
                    );
                }
            }
        })
        .await;
}

/// Whether the graph of the server `memory` has the entity, in its first answer.
async fn remembers(api: &Api) -> bool {
    let graph = first_answer(api, "memory", "read_graph", &json!({})).await;
    graph.contains("anchor")
}

#[tokio::test]
async fn a_server_that_wrote_to_its_disk_stays_until_it_is_moved_without_its_files() {
    let Some(memory) = parts::memory_in_home() else {
        return;
    };
    // Writes to a folder in memory are no evidence.
    let homes = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    // A command that names the file would bind the server before any write.
    let memory = parts::as_script(&homes.path().join("memory.sh"), &memory);
    let mut cluster = ClusterOptions::default().start_with_homes(3, homes.path()).await;
    cluster
        .explained(async |cluster: &mut Cluster| {
            cluster.nodes[0].add_server("memory", &memory).await;
            let owner = cluster.node_of("memory").await;
            let witness = (owner + 1) % 3;
            let name = Cluster::name(owner);
            let target = Cluster::name(witness);
            let api = cluster.nodes[witness].api.clone();
            let placement = cluster.wait_placed_on("memory", owner).await;
            assert!(placement["bound_by"].is_null(), "{placement}");
            let entities =
                json!({ "entities": [{ "name": "anchor", "entityType": "thing", "observations": [] }] });
            try_call(&api, "memory", "create_entities", &entities)
                .await
                .unwrap();
            wait_bound(cluster, "memory").await;

            let moved = api
                .post("/api/v1/servers/memory/move", &json!({ "node": target }))
                .await;
            moved.problem(409, "T8015");
            assert_drain_is_refused(&api, owner, "memory").await;
            cluster.wait_state(owner, "draining").await;
            assert!(remembers(&api).await, "on the draining node");
            let refusal = cluster.nodes[witness]
                .cli(&["node", "remove", &name, "--yes"])
                .await
                .failed();
            assert!(refusal.contains("memory"), "{refusal}");
            cluster.nodes[witness].cli(&["node", "undrain", &name]).await.ok();
            cluster.wait_stable().await;

            cluster.kill(owner).await;
            cluster.wait_settled().await;
            let path = "/api/v1/servers/memory/tools/read_graph/call";
            let problem = api.post(path, &json!({ "arguments": {} })).await.json();
            let failure = &problem["failure"];
            assert_eq!(failure["cause"], "node_away", "{problem:#}");
            assert_eq!(failure["remedy"]["action"], "open_server", "{problem:#}");
            assert!(failure["message"].to_string().contains(&name), "{problem:#}");
            cluster.nodes[owner].start_again().await;
            cluster.wait_stable().await;
            assert!(remembers(&api).await, "after the return of its node");

            cluster.kill(owner).await;
            cluster.wait_settled().await;
            let event_before = cluster.latest_event().await;
            let command = ["server", "move", "memory", target.as_str(), "--leave-files"];
            cluster.nodes[witness].cli(&command).await.ok();
            assert_eq!(cluster.node_of("memory").await, witness);
            assert!(!remembers(&api).await, "without its files");
            cluster.wait_server_event("memory", &event_before, "moved").await;
            assert!(
                homes.path().join(&name).join("memory.jsonl").exists(),
                "the files stay behind"
            );
        })
        .await;
}

#[tokio::test]
async fn compiled_modules_and_read_only_tools_bind_no_server_but_a_late_or_small_write_does() {
    let Some(scribe) = parts::python_server("scribe.py") else {
        return;
    };
    let folder = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let modules = folder.path().join("modules");
    std::fs::create_dir(&modules).unwrap();
    for module in ["first", "second", "third"] {
        std::fs::write(modules.join(format!("{module}.py")), "VALUE = 1\n").unwrap();
    }
    let search_path = format!("PYTHONPATH={}", modules.display());
    let mut cluster = ClusterOptions::default().start_with_homes(1, folder.path()).await;
    cluster
        .explained(async |cluster: &mut Cluster| {
            let node = &cluster.nodes[0];
            let api = &cluster.nodes[0].api;
            let call = async |server: &str, tool: &str, arguments: Value| {
                try_call(api, server, tool, &arguments).await.unwrap();
                api.get(&format!("/api/v1/servers/{server}")).await.ok()["placement"]["bound_by"].take()
            };
            for server in ["small", "late"] {
                node.add_server_with(server, &["--env", &search_path], &scribe)
                    .await;
            }
            assert_eq!(call("small", "look", json!({})).await, Value::Null);
            for module in ["first", "second"] {
                assert_eq!(
                    call("small", "load", json!({ "module": module })).await,
                    Value::Null
                );
            }
            assert_eq!(std::fs::read_dir(modules.join("__pycache__")).unwrap().count(), 2);
            let bound_by = call("small", "load", json!({ "module": "third", "save": true })).await;
            assert!(bound_by.is_string(), "before the answer");

            call("late", "save_later", json!({ "seconds": 8 })).await;
            wait_bound(cluster, "late").await;

            // The sandbox hides what it has written.
            if parts::sandbox().is_some() {
                let event_before = cluster.latest_event().await;
                node.cli(&["server", "set", "small", "--sandbox"]).await.ok();
                let words = "may answer without the files that it had on node-0";
                let event = cluster.wait_server_event("small", &event_before, words).await;
                assert_eq!(event["severity"], "warning", "{event:#}");
            }
        })
        .await;
}

#[tokio::test]
async fn a_named_path_keeps_a_server_at_the_node_that_was_given_it() {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = Cluster::start(2).await;
    cluster
        .explained(async |cluster: &mut Cluster| {
            let first = &cluster.nodes[0];
            let second = &cluster.nodes[1];
            let line = [
                "server",
                "add",
                "sealed",
                "--env",
                "STORE=/tmp/absent",
                "--",
                notes::PROGRAM,
            ];
            let said = second.cli(&line).await.stderr;
            assert!(said.contains("runs on node-1. It stays there"), "{said}");

            let entry = json!({ "command": notes::PROGRAM, "args": ["--db=/tmp/absent"] });
            let file = folder.path().join("servers.json");
            std::fs::write(&file, json!({ "mcpServers": { "imported": entry } }).to_string()).unwrap();
            second
                .cli(&["server", "import", file.to_str().unwrap()])
                .await
                .ok();
            assert_eq!(cluster.node_of("imported").await, 1);

            let file = folder.path().join("setup.toml");
            let table = format!(
                "[servers.applied]\ncommand = {:?}\nargs = [\"/tmp/absent\"]\n",
                notes::PROGRAM
            );
            std::fs::write(&file, table).unwrap();
            second.cli(&["apply", file.to_str().unwrap()]).await.ok();
            assert_eq!(cluster.node_of("applied").await, 1);

            let free = json!({ "name": "free", "command": notes::PROGRAM });
            assert_eq!(add(cluster, free).await, 0);
            let set = ["server", "set", "free", "--", notes::PROGRAM, "/tmp/absent"];
            second.cli(&set).await.ok();
            cluster.wait_placed_on("free", 1).await;

            // Changes at another node leave them with their files.
            first
                .cli(&["server", "set", "sealed", "--env", "LEVEL=debug"])
                .await
                .ok();
            let exported = first.cli(&["export"]).await.ok();
            std::fs::write(&file, exported).unwrap();
            first.cli(&["apply", file.to_str().unwrap()]).await.ok();
            for server in ["sealed", "imported", "applied", "free"] {
                notes::call(&first.api, server, "work").await;
                assert_eq!(wait_bound(cluster, server).await["nodes"], json!(["node-1"]));
            }

            first.cli(&["server", "move", "applied", "node-0"]).await.failed();
            first
                .cli(&["server", "move", "applied", "node-0", "--leave-files"])
                .await
                .ok();
            let printed = first.cli(&["server", "set", "free", "--on", "node-0"]).await;
            assert!(printed.stderr.contains("--on moves no files"), "{printed:?}");
            printed.ok();
            let said = first.cli(&["server", "set", "sealed", "--sandbox"]).await.stderr;
            assert!(said.contains("sealed has files on node-1"), "{said}");
            for server in ["applied", "free"] {
                cluster.wait_placed_on(server, 0).await;
                notes::call(&first.api, server, "work").await;
            }
        })
        .await;
}

#[tokio::test]
async fn a_move_whose_start_fails_goes_back_with_the_files() {
    if parts::sandbox().is_none() {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let sound = folder.path().join("sound");
    let broken = folder.path().join("broken");
    notes::install(&sound, "picky-tool");
    notes::install(&broken, "picky-tool");
    std::fs::write(broken.join("picky-tool"), "#!/bin/sh\nexit 1\n").unwrap();
    let options = ClusterOptions::default().environment("PATH", &path_with(&sound));
    let mut cluster = options.start(1).await;
    cluster
        .explained(async |cluster: &mut Cluster| {
            let api = cluster.nodes[0].api.clone();
            cluster.nodes[0]
                .add_server_with("picky", &["--sandbox"], &["picky-tool".to_owned()])
                .await;
            cluster
                .join_with(|node| node.environment("PATH", &path_with(&broken)))
                .await;
            cluster.wait_stable().await;
            notes::write(&api, "picky", "first").await;

            let command = ["server", "move", "picky", "node-1"];
            cluster.nodes[0].cli(&command).await.failed();
            assert_eq!(cluster.node_of("picky").await, 0);
            assert_eq!(notes::call(&api, "picky", "read").await, "first");

            // What the failed move has left at the target is outdated at the next one.
            notes::write(&api, "picky", "second").await;
            notes::install(&broken, "picky-tool");
            cluster.nodes[0].cli(&command).await.ok();
            assert_eq!(cluster.node_of("picky").await, 1);
            assert_eq!(notes::call(&api, "picky", "read").await, "second");
        })
        .await;
}

#[tokio::test]
async fn a_home_above_the_size_and_a_writable_path_bind_their_servers() {
    if parts::sandbox().is_none() {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let options = ClusterOptions::default().environment("TROUPE_UPSTREAM_HOME_BYTES_MAX", "100000");
    let mut cluster = options.start(2).await;
    cluster
        .explained(async |cluster: &mut Cluster| {
            let first = &cluster.nodes[0];
            let api = &cluster.nodes[0].api;
            first
                .add_server_with("hoarder", &["--sandbox"], &notes::command("hoarder"))
                .await;
            let owner = cluster.node_of("hoarder").await;
            notes::write(api, "hoarder", "kept").await;
            let is_copied = |placement: &Value| placement["copied_at"].is_string();
            let placement = cluster.wait_placement("hoarder", "copied", is_copied).await;
            assert!(placement["bound_by"].is_null(), "{placement}");

            assert_eq!(notes::call(api, "hoarder", "fill").await, "written");
            wait_bound(cluster, "hoarder").await;
            cluster.wait_warning(owner, "server_bound", "hoarder").await;

            let writable = ["--allow-write", folder.path().to_str().unwrap()];
            first
                .add_server_with("writer", &writable, &notes::command("writer"))
                .await;
            wait_bound(cluster, "writer").await;
            let other = Cluster::name(1 - cluster.node_of("writer").await);
            let moved = api
                .post("/api/v1/servers/writer/move", &json!({ "node": other }))
                .await;
            moved.problem(409, "T8015");

            assert_drain_is_refused(api, owner, "hoarder").await;
            assert_eq!(cluster.node_of("hoarder").await, owner);
            assert_eq!(notes::call(api, "hoarder", "read").await, "kept");
        })
        .await;
}

#[tokio::test]
async fn a_server_that_is_no_longer_stateless_keeps_the_files_that_it_uses() {
    if parts::sandbox().is_none() {
        return;
    }
    let mut cluster = Cluster::start(3).await;
    cluster
        .explained(async |cluster: &mut Cluster| {
            let options = ["--sandbox", "--on", "node-0"];
            cluster.nodes[0]
                .add_server_with("notes", &options, &notes::command("notes"))
                .await;
            let api = cluster.nodes[2].api.clone();
            let event_before = cluster.latest_event().await;
            notes::write(&api, "notes", "old").await;
            let command = ["server", "set", "notes", "--stateless", "--on", "node-1"];
            cluster.nodes[0].cli(&command).await.ok();
            cluster.wait_placed_on("notes", 1).await;
            cluster
                .wait_server_event("notes", &event_before, "without the files")
                .await;
            notes::write(&api, "notes", "new").await;

            cluster.nodes[0]
                .cli(&["server", "set", "notes", "--no-stateless"])
                .await
                .ok();
            cluster
                .wait_server_event("notes", &event_before, "set aside")
                .await;
            assert_eq!(notes::call(&api, "notes", "read").await, "new");
        })
        .await;
}
