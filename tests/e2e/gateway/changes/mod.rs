//! A change says what it will do, overwrites no other one, and can be taken back.

mod consequences;
mod history;
mod overlaps;
mod way_back;

use serde_json::json;
use troupe_tests::{Api, Node};

const REACHING: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/servers/reaching.py");

/// All that a successful command prints. Its arguments have no spaces.
async fn printed(node: &Node, line: &str) -> String {
    let printed = node.cli(&line.split(' ').collect::<Vec<_>>()).await;
    printed.stderr.clone() + &printed.ok()
}

async fn add_shop(node: &Node) {
    node.add_server("shop", &["python3", REACHING].map(str::to_owned))
        .await;
}

/// Adds a user with the key `of-NAME`.
async fn add_user(node: &Node, name: &str, role: &str) -> Api {
    printed(node, &format!("user add {name} --role {role}")).await;
    let key = json!({ "name": format!("of-{name}"), "role": role, "user": name });
    let made = node.api.post("/api/v1/keys", &key).await.ok();
    node.api.with_key(made["key"].as_str())
}

#[track_caller]
fn assert_has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "{part:?} is missing in:\n{text}");
    }
}
