//! Expectations, the matrix, and rules with names and ends.

use serde_json::json;
use troupe_tests::mcp::{self, Era};
use troupe_tests::{Node, eventually};

use super::{NEW_CLUSTER, PATIENCE, apply, assert_has, company, export};

const DESK: &str = r#"
[virtual_servers.desk]
items = [{ server = "crm", name = "work" }]

[groups.support]

[rules.support-desk]
effect = "allow"
callers = ["group:support"]
servers = ["desk"]
"#;

#[tokio::test]
async fn expectations_are_checked_before_anything_changes() {
    let node = Node::start().await;
    for (expectation, failure) in [
        ("caller = 'group:sales', allowed = true", None),
        ("caller = 'user:bob', allowed = false", None),
        ("caller = 'group:support', tool = 'hurry', allowed = false", None),
        (
            "caller = 'group:sales', tool = 'hurry', allowed = false",
            Some("user:ada may call it"),
        ),
        (
            "caller = 'group:support', allowed = false",
            Some("may call it through desk"),
        ),
        (
            "caller = 'everyone', allowed = true",
            Some("user:bob may not call it"),
        ),
    ] {
        let text = format!(
            "expectations.own = {{ server = 'crm', {expectation} }}\n{}{DESK}",
            company()
        );
        let printed = apply(&node, &text, &["--dry-run"]).await;
        assert_eq!(printed.code, Some(failure.is_some().into()), "{printed:?}");
        if let Some(failure) = failure {
            assert_has(&printed.stdout, &["company.toml:1: expectations.own", failure]);
            assert_has(&apply(&node, &text, &[]).await.failed(), &["T2022", failure]);
        }
    }
    assert_eq!(export(&node).await.trim(), NEW_CLUSTER);
}

#[tokio::test]
async fn the_matrix_shows_what_the_rules_add_up_to() {
    let node = Node::start().await;
    apply(&node, &(company() + DESK), &[]).await.ok();
    node.cli(&["access", "deny", "user:ada", "crm", "--tool", "hurry"])
        .await
        .ok();
    let matrix = node.api.get("/api/v1/access/matrix").await.ok();
    assert_eq!(matrix["servers"], json!(["crm", "troupe", "virtual/desk"]));
    let rows = json!([
        { "caller": "everyone", "calls": ["", "all", ""] },
        { "caller": "group:sales", "calls": ["all", "all", ""] },
        { "caller": "group:support", "calls": ["", "all", "all"] },
    ]);
    assert_eq!(matrix["rows"], rows);
    assert_has(
        &node.cli(&["access", "matrix"]).await.ok(),
        &["GROUP:SALES", "virtual/desk"],
    );
    assert_has(
        &node.cli(&["access", "matrix", "ada"]).await.ok(),
        &["all tools except hurry"],
    );
}

#[tokio::test]
async fn a_rule_is_edited_by_its_name_and_an_ended_allow_rule_opens_nothing() {
    let node = Node::start().await;
    apply(&node, &company(), &[]).await.ok();
    let key = node
        .api
        .post(
            "/api/v1/keys",
            &json!({ "name": "laptop", "role": "user", "user": "bob" }),
        )
        .await
        .ok();
    let bob = mcp::connect(&node.url("/mcp"), key["key"].as_str(), Era::Legacy).await;
    let may_call = async || {
        mcp::call(&bob, "crm__work", json!({}))
            .await
            .is_ok_and(|result| result.is_error != Some(true))
    };
    let edit = async |until: &str| {
        node.cli(&[
            "access",
            "allow",
            "user:bob",
            "crm",
            "--name",
            "sales-crm",
            "--until",
            until,
        ])
        .await
    };
    assert_has(&edit("2001-01-01").await.stderr, &["has passed"]);
    assert_has(&edit("2999-01-01").await.ok(), &["replaced"]);
    assert_eq!(node.api.get("/api/v1/access/rules").await.ok()["total"], 1);
    assert!(may_call().await);

    let soon = jiff::Timestamp::now() + jiff::SignedDuration::from_secs(2);
    let rule = json!({ "name": "sales-crm", "effect": "allow", "callers": ["user:bob"], "servers": ["crm"], "expires_at": soon.to_string() });
    node.api.post("/api/v1/access/rules", &rule).await.ok();
    eventually("the end of the rule", PATIENCE, async || {
        (!may_call().await).then_some(())
    })
    .await;
    node.cli(&["access", "remove", "sales-crm", "--yes"]).await.ok();
    assert!(!may_call().await, "the server stays closed without its rule");
}

#[tokio::test]
async fn a_rule_that_has_ended_gets_a_note() {
    let node = Node::start().await;
    let applied = apply(&node, &(company() + "expires_at = 2001-01-31"), &[]).await;
    assert_has(
        &applied.ok(),
        &["company.toml:17: rules.sales-crm.expires_at: the rule ended at 2001-01-31"],
    );
}
