//! Real servers give the same results through a cluster as directly, apart from names. The requests, and the rules for what
//! may vary, are in tests/clients/differential.

use std::path::Path;
use std::time::Duration;

use futures::future::join_all;
use serde_json::{Map, Value, json};
use tokio::process::Command;
use troupe_tests::Cluster;
use troupe_tests::parts::{self, CommandLine};

/// The whole script, on a machine with other work.
const SCRIPT_WITHIN: Duration = Duration::from_secs(240);

/// One copy of each server by name, with its files in this new folder: `command`, `args` and `env`.
async fn servers_in(folder: &Path) -> Option<Map<String, Value>> {
    let files = folder.join("files");
    let repository = folder.join("repository");
    std::fs::create_dir_all(&files).unwrap();
    let mut git = Command::new("git");
    git.args(["init", "--quiet"]).arg(&repository);
    assert!(git.status().await.unwrap().success());
    let server = |line: CommandLine| json!({ "command": line[0], "args": &line[1..] });
    let mut servers = json!({
        "everything": server(parts::everything()?),
        "filesystem": server(parts::filesystem(&files)?),
        "memory": server(parts::memory()?),
        "time": server(parts::time()?),
        "git": server(parts::git(&repository)?),
        "sqlite": server(parts::sqlite(&folder.join("parts.db"))?),
        "orders": server(parts::orders()?),
    });
    servers["memory"]["env"] = json!({ "MEMORY_FILE_PATH": folder.join("memory.jsonl") });
    servers.as_object().cloned()
}

/// Registers a server without options, and a virtual server of the same name that takes all of it.
async fn register(cluster: &Cluster, name: &str, mut server: Value) {
    let api = &cluster.nodes[0].api;
    server["name"] = json!(name);
    api.post("/api/v1/servers", &server).await.ok();
    cluster.nodes[0].wait_online(name).await;
    let whole = json!({ "items": [{ "server": name, "name": "*" }] });
    let path = format!("/api/v1/virtual/{name}");
    api.put(&path, &whole).await.ok();
    for node in &cluster.nodes {
        node.wait_online(name).await;
        node.api.get(&path).await.ok();
    }
}

#[tokio::test]
async fn real_servers_answer_through_three_nodes_as_they_do_directly() {
    let Some(client) = parts::differential() else {
        return;
    };
    let scratch = tempfile::tempdir().unwrap();
    let folder = scratch.path().canonicalize().unwrap();
    let direct = folder.join("direct");
    let behind = folder.join("cluster");
    let (Some(copies), Some(servers)) = (servers_in(&direct).await, servers_in(&behind).await) else {
        return;
    };
    let cluster = Cluster::start(3).await;
    let registering = servers
        .iter()
        .map(|(name, server)| register(&cluster, name, server.clone()));
    join_all(registering).await;

    let nodes: Vec<String> = cluster.nodes.iter().map(|node| node.url("/")).collect();
    let setup = json!({
        "nodes": nodes,
        "key": cluster.nodes[0].key,
        "folders": { "direct": direct, "cluster": behind },
        "servers": copies,
    });
    let mut command = Command::new(&client[0]);
    command
        .args(&client[1..])
        .arg(setup.to_string())
        .kill_on_drop(true);
    let output = tokio::time::timeout(SCRIPT_WITHIN, command.output()).await;
    let output = output.expect("the script ends in time").unwrap();
    assert!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );

    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert!(report["differences"] == json!([]), "{report:#}");
    // The script did compare, and the servers did ask and report progress.
    assert!(report["compared"].as_u64().unwrap() > 400, "{report}");
    assert!(report["asked"] == 3 && report["progress"] == 6, "{report}");
}
