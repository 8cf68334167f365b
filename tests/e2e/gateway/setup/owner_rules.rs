//! The reach of the rules that owners write, and what auditors review.

use serde_json::json;
use troupe_tests::Node;

use super::owners::{TEAMS, api_of};
use super::{apply, assert_has, company};

const RULES: &str = "/api/v1/access/rules";

async fn may_use_crm(node: &Node, caller: &str) -> bool {
    let question = json!({ "caller": caller, "server": "crm" });
    node.api.post("/api/v1/access/explain", &question).await.ok()["allowed"] == true
}

#[tokio::test]
async fn the_rules_of_an_owner_stop_neither_new_keys_nor_removals() {
    let node = Node::start().await;
    apply(&node, &(company() + TEAMS), &[]).await.ok();
    let olga = api_of(&node, "olga").await;
    let ada = api_of(&node, "ada").await;
    let by_key = json!({ "effect": "deny", "callers": ["everyone"], "servers": ["crm"], "condition": "caller.key == 'old'" });
    olga.post(RULES, &by_key).await.ok();
    ada.post("/api/v1/keys", &json!({ "name": "new", "role": "user" }))
        .await
        .ok();
    assert!(may_use_crm(&node, "ada").await && !may_use_crm(&node, "key:new").await);

    let only_bob =
        json!({ "name": "sales-crm", "effect": "allow", "callers": ["user:bob"], "servers": ["crm"] });
    olga.post(RULES, &only_bob).await.ok();
    node.api.delete("/api/v1/users/bob").await.ok();
    node.cli(&["user", "add", "bob"]).await.ok();
    assert!(!may_use_crm(&node, "bob").await && !may_use_crm(&node, "ada").await);

    for (effect, caller) in [("allow", "everyone"), ("deny", "group:sales")] {
        olga.post(
            RULES,
            &json!({ "effect": effect, "callers": [caller], "servers": ["crm"] }),
        )
        .await
        .ok();
    }
    node.api.delete("/api/v1/groups/sales").await.ok();
    assert!(may_use_crm(&node, "bob").await && !may_use_crm(&node, "ada").await);
}

#[tokio::test]
async fn auditors_review_all_access_and_owners_see_virtual_servers() {
    let node = Node::start().await;
    apply(&node, &(company() + TEAMS), &[]).await.ok();
    let olga = api_of(&node, "olga").await;
    let ian = api_of(&node, "ian").await;
    let desk =
        json!({ "items": [{ "server": "crm", "name": "work", "fixed": { "token": "confidential" } }] });
    node.api.put("/api/v1/virtual/desk", &desk).await.ok();
    let guard =
        json!({ "servers": ["payroll"], "webhook": { "url": "https://checks.invalid/confidential" } });
    node.api.put("/api/v1/guards/check", &guard).await.ok();
    let mut seen = String::new();
    for path in [
        "users",
        "groups",
        "keys",
        "limits",
        "guards",
        "virtual/desk",
        "access/default",
    ] {
        seen += &ian.get(&format!("/api/v1/{path}")).await.ok().to_string();
    }
    assert_has(&seen, &["olga 2", "checks.invalid", "token"]);
    assert!(!seen.contains("confidential"), "{seen}");
    ian.post(
        "/api/v1/access/explain",
        &json!({ "caller": "ada", "server": "crm" }),
    )
    .await
    .ok();
    let matrix = olga.get("/api/v1/access/matrix").await.ok();
    assert_eq!(matrix["servers"], json!(["crm", "virtual/desk"]));

    node.cli(&["user", "deactivate", "olga"]).await.ok();
    assert_has(
        &node.cli(&["key", "list"]).await.ok(),
        &["olga (deactivated)", "CREATED BY"],
    );
}
