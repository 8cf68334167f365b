//! A result that precedes a change of its caller is never a plain success. Each step goes to another node, as behind a load balancer.

use serde_json::{Value, json};
use troupe_tests::Answer;
use troupe_tests::wire::Session;

use super::caller::{Caller, OWN_CALLS, assert_booked, assert_refused, earlier_id, held, running_id, text};
use super::{BOOK, Office};

/// Read-only, and answered early after half a second.
const LOOK: &str = "ledger__look";

#[tokio::test]
async fn a_result_that_precedes_a_change_is_no_plain_success() {
    let Some(mut office) = Office::start().await else {
        return;
    };
    let ada = office.person("ada").await;
    reads_and_changes_of_others_leave_a_result_current(&office, &ada).await;
    a_read_only_call_runs_anew(&office, &ada).await;
    another_call_runs_once_and_refers_to_its_result(&office, &ada).await;
    every_way_in_gets_the_error(&office, &ada).await;
    read_result_says_when_the_call_began(&office, &ada).await;
    a_change_counts_after_the_loss_of_its_node(&mut office, &ada).await;
}

/// An ordinary call of a tool that is not read-only.
async fn change(caller: &Caller, node: usize) {
    let arguments = json!({ "entry": "change" });
    assert_booked(
        &caller.call(node, "ledger__book_plainly", &arguments).await,
        "change",
    );
}

/// A call that has succeeded after its early answer. Returns its ID.
async fn unread(office: &Office, caller: &Caller, tool: &str, entry: &str) -> String {
    let id = caller.begin(office.entry, tool, &held(entry)).await;
    office.ledger.release(entry);
    caller.wait_state(office.entry, &id, "succeeded").await;
    id
}

async fn began_at(caller: &Caller, node: usize, id: &str) -> String {
    let detail = caller.apis[node].get(&format!("{OWN_CALLS}/{id}")).await.ok();
    detail["call"]["began_at"].as_str().unwrap().to_owned()
}

async fn reads_and_changes_of_others_leave_a_result_current(office: &Office, ada: &Caller) {
    let ben = office.person("ben").await;
    for (tool, entry) in [(LOOK, "current-look"), (BOOK, "current-book")] {
        let id = unread(office, ada, tool, entry).await;
        change(&ben, office.third).await;
        let read = json!({ "entry": "read" });
        assert_booked(
            &ada.call(office.third, "ledger__look_plainly", &read).await,
            "read",
        );
        let joined = ada.finish(office.runner, tool, &held(entry)).await;
        assert_booked(&joined, entry);
        let notice = format!("began at {}", began_at(ada, office.entry, &id).await);
        assert!(joined.to_string().contains(&notice), "{joined}");
        assert_eq!(office.ledger.booked(entry), 1);
    }
}

async fn a_read_only_call_runs_anew(office: &Office, ada: &Caller) {
    let ended = unread(office, ada, LOOK, "ended").await;
    change(ada, office.third).await;
    assert_booked(&ada.finish(office.runner, LOOK, &held("ended")).await, "ended");
    assert_eq!(office.ledger.booked("ended"), 2);
    assert_booked(&ada.read(office.third, &ended).await, "ended");

    let arguments = held("running");
    let first = ada.begin(office.entry, LOOK, &arguments).await;
    office.ledger.wait("booked", "running", 1).await;
    // A long call is a change, too.
    let long = json!({ "entry": "long change" });
    assert_booked(&ada.finish(office.third, BOOK, &long).await, "long change");
    let second = ada.begin(office.runner, LOOK, &arguments).await;
    assert_ne!(first, second);
    assert_eq!(ada.begin(office.third, LOOK, &arguments).await, second);
    office.ledger.release("running");
    assert_booked(&ada.finish(office.entry, LOOK, &arguments).await, "running");
    assert_eq!(office.ledger.booked("running"), 2);
}

async fn another_call_runs_once_and_refers_to_its_result(office: &Office, ada: &Caller) {
    let arguments = held("mail");
    let id = ada.begin(office.entry, BOOK, &arguments).await;
    office.ledger.wait("booked", "mail", 1).await;
    let began_at = began_at(ada, office.entry, &id).await;
    let assert_refers = |response: &Value| {
        for words in [began_at.as_str(), "was not run again", "read_result", &id] {
            assert_refused(response, words);
        }
    };
    change(ada, office.third).await;
    // While the call runs, a repeat is how clients wait. A task would end as a plain success.
    for (node, caller) in [(office.runner, ada.clone()), (office.third, ada.with_tasks())] {
        let repeated = caller.call(node, BOOK, &arguments).await;
        assert_eq!(running_id(&repeated), id);
        assert_refers(&repeated);
    }

    office.ledger.release("mail");
    let repeated = ada.finish(office.runner, BOOK, &arguments).await;
    assert_refers(&repeated);
    assert_eq!(earlier_id(&repeated), Some(id.as_str()));
    assert_booked(&ada.read(office.third, &id).await, "mail");
    assert_eq!(office.ledger.booked("mail"), 1);
    assert_booked(&ada.finish(office.entry, BOOK, &arguments).await, "mail");
    assert_eq!(office.ledger.booked("mail"), 2);
}

async fn every_way_in_gets_the_error(office: &Office, ada: &Caller) {
    let entries = ["wrapped", "own-address", "typed", "task"];
    let mut ids = Vec::new();
    for entry in entries {
        ids.push(unread(office, ada, BOOK, entry).await);
    }
    change(ada, office.third).await;

    let wrapped = json!({ "server": "ledger", "tool": "book", "arguments": held("wrapped") });
    let response = ada.call(office.runner, "call_tool", &wrapped).await;
    assert_refused(&response, "read_result");
    assert_eq!(earlier_id(&response), Some(ids[0].as_str()));

    // This address has no `read_result`, so the error quotes the result.
    let own = ada.at("/mcp/servers/ledger");
    let response = own.call(office.runner, "book", &held("own-address")).await;
    assert_eq!(response["result"]["isError"], true, "{response}");
    let words = text(&response);
    assert!(words.ends_with("EARLIER result:\nbooked own-address"), "{words}");
    assert!(!words.contains("read_result"), "{words}");

    let arguments = held("typed").to_string();
    let command = ["tool", "call", "ledger", "book", &arguments, "--key", &ada.key];
    let error = office.cluster.nodes[office.runner].cli(&command).await.failed();
    assert!(error.contains(&format!("troupe call show {}", ids[2])), "{error}");

    let api = &ada.apis[office.runner];
    let session = Session::open(api, "/mcp").await.unwrap();
    let params = json!({ "name": BOOK, "arguments": held("task"), "task": {} });
    let message = json!({ "jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params });
    let response = Answer::of(session.post(api, &message)).await.json();
    assert_eq!(response["error"]["data"]["code"], "T3025", "{response}");

    for entry in entries {
        assert_eq!(office.ledger.booked(entry), 1, "{entry}");
    }
}

/// Some clients show their model only the structured content.
async fn read_result_says_when_the_call_began(office: &Office, ada: &Caller) {
    let current = unread(office, ada, "ledger__book_structured", "fresh").await;
    let read = ada.read(office.third, &current).await;
    assert_eq!(read["result"]["structuredContent"], json!({ "booked": "fresh" }));

    let id = unread(office, ada, "ledger__book_structured", "stale").await;
    let began_at = began_at(ada, office.entry, &id).await;
    change(ada, office.third).await;
    let whole = ada.read(office.runner, &id).await;
    assert_booked(&whole, "stale");
    assert_eq!(whole["result"]["structuredContent"]["booked"], "stale");
    let part = ada
        .call(
            office.runner,
            "read_result",
            &json!({ "result": id, "length": 6 }),
        )
        .await;
    for read in [whole, part] {
        let notice = read["result"]["structuredContent"]["troupe/notice"].as_str();
        assert!(notice.is_some_and(|notice| notice.contains(&began_at)), "{read}");
    }

    let code = format!("return [await call('read_result', {{ result: '{id}' }})]");
    let report = ada
        .call(office.runner, "run_script", &json!({ "code": code }))
        .await;
    assert!(text(&report).contains(&began_at), "{report}");
    assert_eq!(report["result"]["content"][1]["text"], r#"[{"booked":"stale"}]"#);
}

async fn a_change_counts_after_the_loss_of_its_node(office: &mut Office, ada: &Caller) {
    let id = unread(office, ada, BOOK, "lost").await;
    change(ada, office.third).await;
    office.cluster.kill(office.third).await;
    office.cluster.wait_settled().await;
    let repeated = ada.finish(office.entry, BOOK, &held("lost")).await;
    assert_eq!(earlier_id(&repeated), Some(id.as_str()), "{repeated}");
}
