//! The end date of a user, and the lists of members.

use std::time::Duration;

use serde_json::json;
use troupe_tests::api::Answer;
use troupe_tests::{eventually, wire};

use super::office::Office;
use super::run;
use crate::grants::SHOP;

const WITHIN: Duration = Duration::from_secs(60);

#[tokio::test]
async fn an_end_date_acts_as_a_deactivation_and_only_its_command_lifts_it() {
    let Some(office) = Office::start().await else {
        return;
    };
    let node = &office.company.node;
    let kim = office.hire("kim", "Staff", "legal").await;
    let backup = node.scratch().join("cluster.backup").display().to_string();
    node.back_up(&backup).await;
    let printed = run(node, "group leave sales kim").await;
    assert!(
        printed.contains("kim stays in sales") && !printed.contains("left"),
        "{printed}"
    );

    run(node, "user until kim 1h").await;
    assert_eq!(kim.calls().await, [true; 3]);
    let key = &kim.credentials[2].api;
    let running = tokio::spawn(Answer::of(wire::modern_call(
        key,
        SHOP,
        "wait",
        &json!({ "ms": 100_000 }),
    )));
    eventually("the running call", WITHIN, async || {
        (node.api.get("/api/v1/status").await.ok()["calls_in_flight"] == 1).then_some(())
    })
    .await;
    run(node, "user until kim 2s").await;
    // No further change follows, so only the date can end the call.
    let ended = tokio::time::timeout(WITHIN, running).await.unwrap().unwrap();
    assert!(
        ended.text.contains("end date") || ended.status == 401,
        "{ended:?}"
    );
    assert_eq!(kim.calls().await, [false; 3]);
    let refusal = key.get("/api/v1/documents").await;
    assert!(
        refusal.status == 401 && refusal.text.contains("has ended"),
        "{refusal:?}"
    );
    assert_eq!(office.company.sign_in("kim").await, None);

    let scim_path = format!("/Users/{}", kim.scim_id);
    office.scim.set_active(&scim_path, false).await;
    office.scim.set_active(&scim_path, true).await;
    office
        .company
        .apply("[users.kim]\naccount = { subject = 'kim' }\nis_deactivated = false")
        .await;
    let refused = node.cli(&["user", "activate", "kim"]).await.failed();
    assert!(refused.contains("troupe user until"), "{refused}");
    office.change_membership(&kim, "add").await;
    office.change_membership(&kim, "remove").await;
    let restored = run(node, &format!("restore {backup} --replace-everything")).await;
    assert!(restored.contains("keep their end dates: kim"), "{restored}");
    assert_eq!(kim.calls().await, [false; 3]);
    assert!(run(node, "export").await.contains("expires_at"));

    run(node, "user until kim never").await;
    assert_eq!(kim.calls().await, [true; 3]);

    // The provider does not repeat what a restore has undone.
    run(node, "user role kim operator").await;
    office.change_membership(&kim, "add").await;
    node.back_up(&backup).await;
    run(node, "user role kim user").await;
    run(node, "access only kim shop").await;
    office.change_membership(&kim, "remove").await;
    assert!(!run(node, "user list").await.contains("sales"));
    let restored = run(node, &format!("restore {backup} --replace-everything")).await;
    for line in ["these users stay demoted: kim", "(deny user:kim: * except shop)"] {
        assert!(restored.contains(line), "{restored}");
    }
    assert!(!run(node, "user list").await.contains("sales"));
    let restored = run(
        node,
        &format!("restore {backup} --replace-everything --undo-withdrawals"),
    )
    .await;
    assert!(
        restored.contains("kim gets back the role operator, the group sales, the servers"),
        "{restored}"
    );

    // A user with an end date is not the last administrator.
    run(node, "user add temp --role admin --until 1h").await;
    run(node, "key add temp-key --user temp --role admin").await;
    let refused = node.cli(&["key", "revoke", "admin"]).await.failed();
    assert!(refused.contains("last administrator key"), "{refused}");
    run(node, "user until temp never").await;
    let temp = node
        .cli(&["key", "add", "second", "--user", "temp", "--role", "admin"])
        .await
        .ok();
    run(node, "key revoke admin").await;
    let refused = node
        .cli(&["user", "until", "temp", "1h", "--key", temp.trim()])
        .await
        .failed();
    assert!(refused.contains("last administrator key"), "{refused}");
}
