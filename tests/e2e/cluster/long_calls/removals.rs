//! The calls of a removed user or server do not pass to a new one with the same name.

use serde_json::json;
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::eventually;

use super::approvals::approval_of;
use super::caller::{assert_booked, assert_refused, held};
use super::{ANSWER_WITHIN, BOOK, Office};

#[tokio::test]
async fn calls_end_with_their_user_or_server() {
    let Some(office) = Office::start().await else {
        return;
    };
    let ada = office.person("ada").await;
    let node = &office.cluster.nodes[office.entry];
    let ended = ada.begin(office.entry, BOOK, &held("ended")).await;
    office.ledger.release("ended");
    ada.wait_state(office.entry, &ended, "succeeded").await;
    let running = ada.begin(office.entry, BOOK, &held("running")).await;
    office.ledger.wait("booked", "running", 1).await;

    let asked = "ledger__book_structured";
    let rule =
        json!({ "effect": "ask", "callers": ["everyone"], "servers": ["*"], "tools": ["book_structured"] });
    office.admin().post("/api/v1/access/rules", &rule).await.ok();
    let ben = office.person("ben").await;
    let of_removed = ben.begin(office.entry, asked, &held("of-removed")).await;
    let approval = approval_of(&office, "of-removed").await;
    node.api.delete("/api/v1/users/ben").await.ok();
    office.person("ben").await;
    node.api.post(&approval, &json!({ "approved": true })).await;
    eventually("the end of the removed user's call", SETTLED_WITHIN, async || {
        let running = node.api.try_get("/api/v1/calls").await?;
        (!running.to_string().contains(&of_removed)).then_some(())
    })
    .await;

    let waiting = ada.begin(office.entry, asked, &held("waiting")).await;
    let approval = approval_of(&office, "waiting").await;
    node.api.delete("/api/v1/servers/ledger").await.ok();
    ada.wait_state(office.entry, &waiting, "failed").await;
    ada.wait_state(office.entry, &running, "unknown").await;
    node.add_server_with("ledger", &ANSWER_WITHIN, &office.ledger.command)
        .await;

    assert_booked(&ada.finish(office.entry, BOOK, &held("ended")).await, "ended");
    assert_eq!(office.ledger.booked("ended"), 2);
    assert_refused(&ada.read(office.entry, &ended).await, "removed after the call");
    assert_refused(
        &ada.read(office.entry, &waiting).await,
        "removed while the call waited",
    );
    let approved = node.api.post(&approval, &json!({ "approved": true })).await;
    assert_eq!(approved.status, 404);
    for (entry, times) in [("of-removed", 0), ("waiting", 0), ("running", 1)] {
        assert_eq!(office.ledger.booked(entry), times, "{entry}");
    }
}
