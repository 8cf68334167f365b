//! The history of one object in the audit log.

use serde_json::{Value, json};
use troupe_tests::Node;

use super::{add_shop, add_user, printed};

async fn actions(node: &Node, query: &str) -> Vec<Value> {
    let page = node.api.get(&format!("/api/v1/audit?{query}")).await.ok();
    let events = page["items"].as_array().unwrap().iter().rev();
    events.map(|event| event["action"].clone()).collect()
}

#[tokio::test]
async fn each_object_has_its_own_history() {
    let node = Node::start().await;
    add_shop(&node).await;
    for line in [
        "server add shop2 --disabled --url http://127.0.0.1:1/mcp",
        "server disable shop",
        "user add ada",
        "user add adam",
        "group add team",
        "group add team2",
        "group join team ada",
        "group join team2 ada",
        "access deny user:ada shop --name few",
        "access deny user:ada shop --name few --note why",
        "access deny user:adam shop",
    ] {
        printed(&node, line).await;
    }
    let rule = node.api.get("/api/v1/access/rules/few").await.ok();
    let id = rule["id"].as_str().unwrap();
    printed(&node, "access remove few").await;
    for query in [format!("object=rules/{id}"), format!("subject={id}")] {
        assert_eq!(
            actions(&node, &query).await,
            ["access.add", "access.change", "access.remove"]
        );
    }
    assert_eq!(
        actions(&node, "object=servers/shop").await,
        ["server.register", "server.disable"]
    );
    assert_eq!(
        actions(&node, "object=users/ada").await,
        ["user.create", "user.change", "user.change"]
    );
    assert_eq!(
        actions(&node, "object=groups/team").await,
        ["group.put", "user.change"]
    );
}

#[tokio::test]
async fn a_rejection_is_found_by_its_user_and_tool_and_has_its_reason() {
    let node = Node::start().await;
    add_shop(&node).await;
    let ada = add_user(&node, "ada", "user").await;
    printed(&node, "access allow user:ada shop").await;
    printed(&node, "access ask user:ada shop").await;
    let arguments = json!({ "arguments": { "target": "user" } });
    let rejecting = async {
        let id = troupe_tests::eventually("a request", std::time::Duration::from_secs(20), async || {
            let pending = node.api.get("/api/v1/approvals").await.ok();
            pending["items"][0]["id"].as_str().map(str::to_owned)
        });
        let decision = json!({ "approved": false, "reason": "not on Fridays" });
        node.api
            .post(&format!("/api/v1/approvals/{}", id.await), &decision)
            .await
            .ok();
    };
    tokio::join!(
        ada.post("/api/v1/servers/shop/tools/own/call", &arguments),
        rejecting
    );
    let events = node
        .wait_audited("person=ada&subject=own", "approval.reject")
        .await;
    assert!(json!(events).to_string().contains("not on Fridays"), "{events:?}");
}
