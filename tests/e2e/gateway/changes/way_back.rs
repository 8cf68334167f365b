//! `troupe server revert`.

use serde_json::{Value, json};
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
    assert_has(&refused.stderr, &["the present value -> the former value"]);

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

#[tokio::test]
async fn a_deleted_secret_returns_together_with_its_server_or_not_at_all() {
    let node = Node::start().await;
    let secret = "/api/v1/secrets/token";
    node.api.put(secret, &json!({ "value": "first" })).await.ok();
    add_shop(&node).await;
    printed(
        &node,
        &format!("server set shop -- python3 {REACHING} --token ${{secret:token}}"),
    )
    .await;
    printed(&node, "server set shop --wait 0 -- python3 -m no_such_module").await;
    printed(&node, "secret remove token").await;

    let mut patch = former(&node).await["patch"].take();
    patch["missing_secrets"] = json!({ "token": "second" });
    let mut invalid = patch.clone();
    invalid["replicas"] = json!(1_000);
    let refused = node.api.patch("/api/v1/servers/shop", &invalid).await;
    assert_has(&refused.text, &["replicas"]);
    assert_eq!(node.api.get(secret).await.status, 404);

    assert_has(
        &printed(&node, "server revert shop --set token=second").await,
        &["online"],
    );
    node.api.get(secret).await.ok();
    let replacing = node.api.patch("/api/v1/servers/shop", &patch).await;
    assert_has(&replacing.text, &["does not lack"]);
}

#[tokio::test]
async fn a_forbidden_call_at_a_broken_server_names_the_rule() {
    let node = Node::start().await;
    let ada = add_user(&node, "ada", "user").await;
    printed(
        &node,
        "server add shop --wait 0 --share ada -- python3 -m no_such_module",
    )
    .await;
    printed(&node, "access deny user:ada shop --tool write").await;
    let call = async |tool: &str| {
        let path = format!("/api/v1/servers/shop/tools/{tool}/call");
        ada.post(&path, &json!({ "arguments": {} })).await.status
    };
    assert_eq!(call("write").await, 403);
    assert!(call("read").await >= 500);
}
