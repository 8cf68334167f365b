//! A restore keeps later demotions, and undoes the losses that were none.

use serde_json::{Value, json};
use troupe_tests::Node;

use super::run;

async fn run_all(node: &Node, commands: &[&str]) {
    for command in commands {
        run(node, command).await;
    }
}

async fn listed(node: &Node, kind: &str, name: &str) -> Value {
    let page = node.api.get(&format!("/api/v1/{kind}")).await.ok();
    let mut items = page["items"].as_array().unwrap().iter();
    items.find(|item| item["name"] == name).unwrap().clone()
}

async fn rights(node: &Node, name: &str) -> Value {
    let user = listed(node, "users", name).await;
    json!([user["role"], user["groups"]])
}

#[tokio::test]
async fn a_restore_keeps_later_demotions_unless_it_is_told_otherwise() {
    let node = Node::start().await;
    run_all(
        &node,
        &["group add sales --audits", "group add gone", "user add promoted"],
    )
    .await;
    for name in ["demoted", "removed", "steady"] {
        run(&node, &format!("user add {name} --role admin")).await;
        run(&node, &format!("group join sales {name}")).await;
    }
    run(&node, "group join gone steady").await;
    let steady = rights(&node, "steady").await;
    let key = ["key", "add", "laptop", "--user", "demoted", "--role", "admin"];
    let key = node.api.with_key(Some(node.cli(&key).await.ok().trim()));
    let file = node.scratch().join("cluster.backup").display().to_string();
    node.back_up(&file).await;
    for name in ["demoted", "removed"] {
        run(&node, &format!("user role {name} user")).await;
        run(&node, &format!("group leave sales {name}")).await;
    }
    let changes = [
        "user remove removed",
        "user role promoted admin",
        "group remove gone",
        "group add sales --no-audits",
    ];
    run_all(&node, &changes).await;

    let restore = format!("restore {file} --replace-everything");
    for _ in 0..2 {
        let printed = run(&node, &restore).await;
        for line in ["stay demoted: demoted, removed", "that they lost: sales"] {
            assert!(printed.contains(line), "{printed}");
        }
        for name in ["demoted", "removed", "promoted"] {
            assert_eq!(rights(&node, name).await, json!(["user", []]), "{name}");
        }
        assert_eq!(rights(&node, "steady").await, steady);
        assert_ne!(listed(&node, "groups", "sales").await["audits"], true);
        assert_eq!(key.get("/api/v1/secrets").await.status, 403);
    }
    run(&node, &format!("{restore} --undo-withdrawals")).await;
    assert_eq!(rights(&node, "demoted").await, json!(["admin", ["sales"]]));
    assert_eq!(listed(&node, "groups", "sales").await["audits"], true);
    assert_eq!(key.get("/api/v1/secrets").await.status, 200);
}

#[tokio::test]
async fn the_restore_of_an_older_backup_demotes_nobody() {
    let node = Node::start().await;
    let [older, newer] = ["older", "newer"].map(|name| node.scratch().join(name).display().to_string());
    run_all(&node, &["group add sales", "user add ada"]).await;
    node.back_up(&older).await;
    run_all(&node, &["user role ada admin", "group join sales ada"]).await;
    node.back_up(&newer).await;
    for file in [older, newer] {
        run(&node, &format!("restore {file} --replace-everything")).await;
    }
    assert_eq!(rights(&node, "ada").await, json!(["admin", ["sales"]]));
}
