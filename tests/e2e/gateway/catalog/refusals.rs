//! A refusal of the sandbox reaches the caller and the administrator.

use std::fs;

use serde_json::{Value, json};
use tokio::net::TcpListener;
use troupe_tests::api::Api;
use troupe_tests::mcp::{self, Era};
use troupe_tests::{Cluster, Node, eventually, parts};

use super::{PATIENCE, assert_has, call, printed, reaching, run};

/// The text that follows the server's own in a failed call; empty without one.
async fn notice(api: &Api, tool: &str, target: &str) -> String {
    let path = format!("/api/v1/servers/own/tools/{tool}/call");
    let answer = api
        .post(&path, &json!({ "arguments": { "target": target } }))
        .await
        .ok();
    assert_eq!(answer["result"]["isError"], true, "{answer}");
    let text = answer["result"]["content"][1]["text"].as_str();
    text.unwrap_or_default().to_owned()
}

async fn listed(api: &Api) -> Value {
    api.get("/api/v1/servers/own").await.ok()["refusals"].clone()
}

#[tokio::test]
async fn each_failed_call_names_the_refused_host_on_every_node() {
    let Some(_) = parts::sandbox() else { return };
    let cluster = Cluster::start(2).await;
    let first = &cluster.nodes[0];
    first.add_server_with("own", &["--sandbox"], &reaching()).await;
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port().to_string();
    let remedy = format!("troupe server set own --allow-host 127.0.0.1:{port}");
    for node in &cluster.nodes {
        node.wait_online("own").await;
        for _ in 0..10 {
            assert_has(&notice(&node.api, "tcp", &port).await, &[&remedy]);
        }
        for era in [Era::Legacy, Era::Modern] {
            let client = node.mcp("/mcp/servers/own", era).await;
            let result = mcp::call(&client, "tcp", json!({ "target": port }))
                .await
                .unwrap();
            assert_has(&mcp::text(&result), &["Connection refused", &remedy]);
        }
        let is_listed = async || (listed(&node.api).await[0]["remedy"] == remedy).then_some(());
        eventually("the refusal", PATIENCE, is_listed).await;
    }
    assert_has(&run(first, "server show own").await.ok(), &[&remedy]);
    // No permission opens a port without a listener.
    assert_eq!(notice(&first.api, "tcp", "1").await, "");

    run(first, remedy.strip_prefix("troupe ").unwrap()).await.ok();
    assert_eq!(listed(&first.api).await, Value::Null);
}

#[tokio::test]
async fn a_refused_path_has_its_remedy_and_users_do_not_learn_what_exists() {
    let Some(_) = parts::sandbox() else { return };
    let node = Node::start().await;
    let folder = node.scratch().join("notes");
    fs::create_dir(&folder).unwrap();
    let [file, absent] = ["a.txt", "b.txt"].map(|name| folder.join(name).display().to_string());
    fs::write(&file, "content").unwrap();
    node.add_server_with("own", &["--sandbox"], &reaching()).await;

    let key = json!({ "name": "laptop", "role": "user" });
    let key = node.api.post("/api/v1/keys", &key).await.ok();
    let user = node.api.with_key(key["key"].as_str());
    let of_file = notice(&user, "read", &file).await;
    assert_has(&of_file, &[&format!("--allow-read {file}`")]);
    assert_eq!(
        notice(&user, "read", &absent).await,
        of_file.replace(&file, &absent)
    );
    assert_eq!(listed(&user).await, Value::Null);

    let remedy = format!("server set own --allow-write {}", folder.display());
    assert_has(
        &notice(&node.api, "write", &absent).await,
        &[&format!("{remedy}`")],
    );
    run(&node, &remedy).await.ok();
    assert_eq!(listed(&node.api).await, Value::Null);
    call(&node, "own", "write", &absent).await.unwrap();
}

#[tokio::test]
async fn a_hidden_path_is_recorded_although_the_call_succeeds() {
    let Some(_) = parts::sandbox() else { return };
    let node = Node::start().await;
    let folder = node.scratch();
    node.add_server_with("own", &["--sandbox"], &reaching()).await;
    let plain = node.call_tool("own", "own", json!({ "target": "user" })).await;
    assert_eq!(listed(&node.api).await, Value::Null);
    let result = node
        .call_tool("own", "own", json!({ "target": "user", "folder": folder }))
        .await;
    assert_eq!(result, plain);
    let remedy = format!("troupe server set own --allow-read {}", folder.display());
    assert_has(&printed(&node, "server show own").await, &[&remedy]);
}

#[tokio::test]
async fn adding_a_server_only_proposes_permissions() {
    let Some(_) = parts::sandbox() else { return };
    let node = Node::start().await;
    let files = tempfile::tempdir_in("/tmp").unwrap();
    let folder = files.path().display();
    let values =
        format!("--env DATABASE=postgres://app:password-5f1c@127.0.0.1/shop -- npx -y absent {folder}");
    let output = printed(&node, &format!("server add own --sandbox --disabled {values}")).await;
    let proposal = format!("troupe server set own --allow-read {folder} --allow-host 127.0.0.1:5432");
    assert_has(&output, &[&proposal, "sees no folder", "without a network"]);
    assert!(
        !output.contains("password") && !output.contains("failover can change"),
        "{output}"
    );
    assert!(!node.data().join("servers/own/packages").exists());

    let output = printed(&node, &format!("server add free --disabled {values}")).await;
    assert_has(&output, &["a failover can change the version"]);
}

#[tokio::test]
async fn an_import_into_the_sandbox_grants_the_paths_of_its_entries() {
    let Some(_) = parts::sandbox() else { return };
    let node = Node::start().await;
    // Troupe proposes no path in /dev, where the tests have their temporary folders.
    let files = tempfile::tempdir_in("/tmp").unwrap();
    let [named, other, file] =
        ["a.txt", "b.txt", "mcp.json"].map(|name| files.path().join(name).display().to_string());
    let entry = json!({ "command": "python3", "args": [super::REACHING], "env": { "NOTES": named } });
    for path in [&named, &other, &file] {
        fs::write(
            path,
            json!({ "mcpServers": { "one": entry, "two": entry } }).to_string(),
        )
        .unwrap();
    }
    printed(&node, &format!("server import {file}")).await;
    call(&node, "one", "read", &other).await.unwrap();

    let import = format!("server import --sandbox {file}");
    assert_has(
        &printed(&node, &import).await,
        &["changed: sandbox", &format!("--allow-read {named}")],
    );
    call(&node, "one", "read", &named).await.unwrap();
    call(&node, "one", "read", &other).await.unwrap_err();
    assert_has(&printed(&node, &import).await, &["0 imported"]);
}
