//! The replicated audit log.

use futures::future::join_all;
use serde_json::{Value, json};
use troupe_tests::{Cluster, Node};

#[tokio::test]
async fn concurrent_changes_form_one_chain_that_outlives_a_node() {
    let mut cluster = Cluster::start(3).await;
    cluster.wait_voters(3).await;
    let apis = cluster.apis();
    let creations = (0..15).map(|number| {
        let api = &apis[number % 3];
        let user = json!({ "name": format!("user-{number}") });
        async move { api.post("/api/v1/users", &user).await.ok() }
    });
    join_all(creations).await;

    let mut listed = Vec::new();
    let mut cursor = String::new();
    loop {
        let path = format!("/api/v1/audit?action=user.create&limit=4{cursor}");
        let page = apis[0].get(&path).await.ok();
        listed.extend(page["items"].as_array().unwrap().clone());
        let Some(next) = page["next_cursor"].as_str() else {
            break;
        };
        cursor = format!("&cursor={next}");
    }
    assert_eq!(listed.len(), 15, "{listed:?}");

    let entry = cluster.follower().await;
    cluster.nodes[entry]
        .cli(&["user", "role", "user-1", "admin"])
        .await
        .ok();
    cluster.kill(entry).await;
    let leader = cluster.leader().await;
    let node = &cluster.nodes[leader];
    let page = node.wait_audited("person=user-1", "user.change").await;
    assert_eq!(page["items"][0]["role"], "admin");
    assert_ne!(page["items"][0]["principal"], "node");
    let shown = node.cli(&["audit", "--person", "user-1", "--since", "1h"]).await;
    assert!(shown.stdout.contains(r#"role: "user" -> "admin""#), "{shown:?}");
    assert!(shown.stderr.contains("no response from"), "{shown:?}");
    assert!(node.cli(&["audit", "verify"]).await.ok().contains("intact"));
}

#[tokio::test]
async fn a_restore_records_what_it_gives_back_and_a_rename_keeps_the_history() {
    let node = Node::start().await;
    let path = |name: &str| node.scratch().join(name).display().to_string();
    node.cli(&["user", "add", "ada"]).await.ok();
    node.cli(&["key", "add", "laptop", "--user", "ada"]).await.ok();
    node.back_up(&path("backup")).await;
    node.cli(&["key", "revoke", "laptop"]).await.ok();
    node.cli(&["user", "deactivate", "ada"]).await.ok();
    node.cli(&[
        "restore",
        &path("backup"),
        "--replace-everything",
        "--undo-withdrawals",
    ])
    .await
    .ok();
    std::fs::write(path("users.toml"), "[users.grace]\n[former.users]\ngrace = 'ada'").unwrap();
    node.cli(&["apply", &path("users.toml")]).await.ok();

    let page = node.api.get("/api/v1/audit?person=grace").await.ok();
    let entries = page["items"].as_array().unwrap();
    let is_restored = |entry: &&Value| entry["detail"].to_string().contains("by a restore");
    let restored: Vec<_> = entries
        .iter()
        .filter(is_restored)
        .map(|entry| &entry["action"])
        .collect();
    assert_eq!(restored, ["user.activate", "key.create"], "{page}");
    assert_eq!(entries.last().unwrap()["action"], "user.create", "{page}");
    node.cli(&["audit", "verify"]).await.ok();
}
