//! A restore leaves long calls and their approvals as they are, so it sends no call again. Restored files make results out of date.

use serde_json::json;
use troupe_tests::{Node, parts};

use super::approvals::approval_of;
use super::caller::{Caller, earlier_id, held};
use super::{BOOK, Office};

#[tokio::test]
async fn a_restore_sends_no_call_again() {
    let Some(office) = Office::start().await else {
        return;
    };
    let asked = "ledger__book_structured";
    let at = office.entry;
    let rule =
        json!({ "effect": "ask", "callers": ["everyone"], "servers": ["*"], "tools": ["book_structured"] });
    office.admin().post("/api/v1/access/rules", &rule).await.ok();
    let ada = office.person("ada").await;
    let node = &office.cluster.nodes[at];
    let running = ada.begin(at, BOOK, &held("running")).await;
    let approved = ada.begin(at, asked, &held("approved")).await;
    let waiting = ada.begin(at, asked, &held("waiting")).await;
    office.ledger.wait("booked", "running", 1).await;
    let used = approval_of(&office, "approved").await;
    let pending = approval_of(&office, "waiting").await;
    for id in [&approved, &waiting] {
        ada.wait_state(at, id, "waiting_for_approval").await;
    }
    let folder = tempfile::tempdir().unwrap();
    let backup = folder.path().join("backup").display().to_string();
    node.back_up(&backup).await;

    let entries = ["running", "approved", "waiting"];
    let approve = json!({ "approved": true });
    node.api.post(&used, &approve).await.ok();
    for entry in entries {
        office.ledger.release(entry);
    }
    for id in [&running, &approved] {
        ada.wait_state(at, id, "succeeded").await;
    }
    node.cli(&["restore", &backup, "--replace-everything"]).await.ok();

    assert_eq!(node.api.post(&used, &approve).await.status, 404);
    node.api.post(&pending, &approve).await.ok();
    for id in [&running, &approved, &waiting] {
        ada.wait_state(at, id, "succeeded").await;
    }
    for entry in entries {
        assert_eq!(office.ledger.booked(entry), 1, "{entry}");
    }
}

#[tokio::test]
async fn a_write_that_a_restore_has_undone_is_no_plain_success() {
    let Some(_) = parts::sandbox() else {
        return;
    };
    let Some(mut command) = parts::python_server("notebook.py") else {
        return;
    };
    command.push("lines".to_owned());
    let node = Node::start().await;
    let flags = ["--sandbox", "--answer-within=add_slowly=500ms"];
    node.add_server_with("notes", &flags, &command).await;
    let backup = node.scratch().join("backup").display().to_string();
    node.back_up(&backup).await;

    let caller = Caller::new(std::slice::from_ref(&node.api), &node.key);
    let arguments = json!({ "note": "undone", "seconds": 3 });
    let id = caller.begin(0, "notes__add_slowly", &arguments).await;
    caller.wait_state(0, &id, "succeeded").await;
    node.cli(&["restore", &backup, "--replace-everything"]).await.ok();
    let repeated = caller.finish(0, "notes__add_slowly", &arguments).await;
    assert_eq!(earlier_id(&repeated), Some(id.as_str()), "{repeated}");
}
