//! A long call that waits for approval needs neither its caller nor its node.

use serde_json::json;
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::eventually;

use super::caller::{assert_booked, held};
use super::{BOOK, Office};

/// Waits until the call with this entry has asked for approval. Returns the path of its request.
pub async fn approval_of(office: &Office, entry: &str) -> String {
    eventually("the request for approval", SETTLED_WITHIN, async || {
        let page = office.admin().try_get("/api/v1/approvals").await?;
        let mut approvals = page["items"].as_array()?.iter();
        let approval = approvals.find(|approval| approval["arguments"]["entry"] == entry)?;
        Some(format!("/api/v1/approvals/{}", approval["id"].as_str()?))
    })
    .await
}

#[tokio::test]
async fn a_call_runs_once_when_it_is_approved_after_the_loss_of_its_runner() {
    let Some(mut office) = Office::start().await else {
        return;
    };
    let ada = office.person("ada").await;
    let ben = office.person("ben").await;
    let rule = json!({ "effect": "ask", "callers": ["user:ada", "user:ben"], "servers": ["ledger"], "tools": ["book"] });
    office.admin().post("/api/v1/access/rules", &rule).await.ok();
    let wanted = ada.begin(office.entry, BOOK, &held("wanted")).await;
    let cancelled = ada.begin(office.entry, BOOK, &held("cancelled")).await;
    let of_leaver = ben.begin(office.entry, BOOK, &held("of-leaver")).await;
    let mut approvals = Vec::new();
    for entry in ["cancelled", "of-leaver", "wanted"] {
        approvals.push(approval_of(&office, entry).await);
    }
    ada.wait_state(office.third, &wanted, "waiting_for_approval")
        .await;

    office.cluster.kill(office.runner).await;
    office.cluster.wait_settled().await;
    assert_eq!(ada.begin(office.third, BOOK, &held("wanted")).await, wanted);
    let node = &office.cluster.nodes[office.third];
    node.cli(&["call", "cancel", &cancelled]).await.ok();
    node.cli(&["user", "deactivate", "ben"]).await.ok();
    assert!(office.ledger.lines("booked").is_empty());

    // The requests of the other two calls may have been withdrawn.
    let approve = json!({ "approved": true });
    node.api.post(&approvals[0], &approve).await;
    node.api.post(&approvals[1], &approve).await;
    node.api.post(&approvals[2], &approve).await.ok();
    office.ledger.release("wanted");
    ada.wait_state(office.third, &wanted, "succeeded").await;
    assert_eq!(ada.state(office.third, &cancelled).await, "cancelled");
    eventually("the end of the leaver's call", SETTLED_WITHIN, async || {
        let running = node.api.try_get("/api/v1/calls").await?;
        (!running.to_string().contains(&of_leaver)).then_some(())
    })
    .await;

    office.restart(office.runner).await;
    assert_booked(&ada.finish(office.runner, BOOK, &held("wanted")).await, "wanted");
    let record = office.only_record("wanted").await;
    assert!(record["approved_by"].is_string(), "{record}");
    let booked = office.ledger.lines("booked");
    assert_eq!(booked.len(), 1, "{booked:?}");
}
