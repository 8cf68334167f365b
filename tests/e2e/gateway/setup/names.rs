//! Names are checked against the state after a change; commands and files write objects in one way.

use serde_json::json;
use troupe_tests::Node;

use super::{apply, assert_has, export};

const CRM: &str = "[servers.crm]\nurl = 'http://127.0.0.1:1/mcp'\nenabled = false\n";
const RULE: &str = "[rules.admins]\neffect = 'allow'\ncallers = ['role:admin']\nservers = ['crm']\n";

#[tokio::test]
async fn a_renamed_server_cannot_leave_its_rules_behind_but_a_removed_one_can() {
    let node = Node::start().await;
    apply(&node, &format!("{CRM}{RULE}"), &[]).await.ok();
    let renamed = format!("{}{RULE}", CRM.replace("crm", "sales"));
    assert_has(
        &apply(&node, &renamed, &["--prune"]).await.failed(),
        &["company.toml:7: rules.admins.servers", "no server matches `crm`"],
    );

    let limit = json!({ "calls": 5, "per": "day", "server": "crm" });
    node.api.put("/api/v1/limits/few", &limit).await.ok();
    assert_has(
        &apply(&node, &renamed.replace("crm", "sales"), &["--prune"])
            .await
            .failed(),
        &["limits.few.server", "not in the files"],
    );

    assert_has(
        &apply(&node, RULE, &["--prune"]).await.ok(),
        &["- servers crm", "rules.admins.servers", "limits.few.server"],
    );
    assert_has(
        &apply(&node, &export(&node).await, &["--dry-run"]).await.ok(),
        &["no changes", "no server matches `crm`"],
    );
}

#[tokio::test]
async fn commands_and_files_check_the_same() {
    let node = Node::start().await;
    let typo = json!({ "calls": 5, "per": "day", "user": "key:typo" });
    node.api
        .put("/api/v1/limits/few", &typo)
        .await
        .problem(404, "T4014");
    let file = "[limits.few]\ncalls = 5\nper = 'day'\nuser = 'key:typo'";
    assert_has(
        &apply(&node, file, &["--dry-run"]).await.ok(),
        &["the key typo does not exist"],
    );

    let objects = [
        ("limits/few", json!({ "calls": 5, "per": "day" })),
        (
            "guards/held",
            json!({ "hold_changed_tools": true, "servers": ["desk"] }),
        ),
        (
            "virtual/desk",
            json!({ "items": [{ "server": "later", "name": "now" }] }),
        ),
    ];
    for (path, definition) in &objects {
        let path = format!("/api/v1/{path}");
        node.api.put(&path, definition).await.ok();
    }

    let held = json!({ "hold_changed_tools": true, "servers": ["desk", "troupe"] });
    let refused = node
        .api
        .put("/api/v1/guards/held", &held)
        .await
        .problem(422, "T4214");
    let file = "[guards.held]\nhold_changed_tools = true\nservers = ['desk', 'troupe']";
    assert_has(
        &apply(&node, file, &[]).await.failed(),
        &[refused["detail"].as_str().unwrap()],
    );
}
