//! `troupe server revert`.

use serde_json::Value;
use troupe_tests::Node;

use super::{REACHING, add_shop, add_user, assert_has, printed};

async fn former(node: &Node) -> Value {
    node.api.get("/api/v1/servers/shop/former").await.ok()
}

#[tokio::test]
async fn a_server_goes_back_past_all_definitions_that_never_worked() {
    let node = Node::start().await;
    add_shop(&node).await;
    assert_eq!(former(&node).await, Value::Null);
    printed(&node, "server set shop --env MODE=first --env KEPT=kept").await;
    printed(&node, "server set shop --label retail").await;
    printed(
        &node,
        "server set shop --wait 0 --env MODE=second -- python3 -m no_such_module",
    )
    .await;
    printed(
        &node,
        "server set shop --wait 0 --env ADDED=added -- python3 -m nor_this_one",
    )
    .await;

    let planned = printed(&node, "server revert shop --dry-run").await;
    assert_has(
        &planned,
        &["nor_this_one", REACHING, "must be entered again: MODE"],
    );
    let refused = node.cli(&["server", "revert", "shop"]).await;
    assert_has(&refused.stderr, &["nothing was changed", "--set MODE=VALUE"]);

    assert_has(
        &printed(&node, "server revert shop --set MODE=first").await,
        &["online"],
    );
    let operation = node.api.get("/api/v1/servers/shop").await.ok()["operation"].take();
    let variables = Vec::from_iter(operation["transport"]["env"].as_object().unwrap().keys());
    assert_eq!(variables, ["KEPT", "MODE"]);
    assert_eq!(operation["labels"][0], "retail");
}

#[tokio::test]
async fn former_definitions_are_for_administrators_and_go_with_the_server() {
    let node = Node::start().await;
    add_shop(&node).await;
    printed(
        &node,
        &format!("server set shop -- python3 {REACHING} --token s3cret-0f-the-sh0p"),
    )
    .await;
    let detail = node.api.get("/api/v1/servers/shop").await.ok();
    assert!(
        !detail["masked_target"].as_str().unwrap().contains("s3cret"),
        "{detail}"
    );
    let changes = former(&node).await["changes"].to_string();
    assert!(
        changes.contains("--token") && !changes.contains("s3cret"),
        "{changes}"
    );
    let operator = add_user(&node, "otto", "operator").await;
    assert_eq!(operator.get("/api/v1/servers/shop/former").await.status, 403);

    printed(&node, "server rename shop store").await;
    assert!(
        node.api
            .get("/api/v1/servers/store/former")
            .await
            .ok()
            .is_object()
    );
    printed(&node, "server rename store shop").await;
    printed(&node, "server remove shop").await;
    node.add_server("shop", &["python3", REACHING, "--notes"].map(str::to_owned))
        .await;
    assert_eq!(former(&node).await, Value::Null);
}
