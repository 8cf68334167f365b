//! Which equal calls are one call, who can read a result, and the ways to a tool.

use serde_json::json;
use troupe_tests::mcp::{self, Era, Person};

use super::caller::{Caller, OWN_CALLS, assert_booked, assert_refused, held, text};
use super::{BOOK, BOOK_PATIENTLY, Office};

#[tokio::test]
async fn an_equal_call_joins_only_a_call_whose_caller_lacks_the_result() {
    let Some(office) = Office::start().await else {
        return;
    };
    let ada = office.person("ada").await;
    calls_that_both_wait_stay_two(&office, &ada).await;
    a_call_after_a_delivered_result_runs_again(&office, &ada).await;
    looking_delivers_nothing_and_cancelling_discards(&office, &ada).await;
    a_call_belongs_to_its_caller(&office, &ada).await;
    call_tool_and_virtual_servers_lead_to_long_calls(&office, &ada).await;
    a_question_reaches_the_waiting_caller(&office, &ada).await;
    a_guard_masks_the_kept_result(&office, &ada).await;
    a_revoked_right_ends_reading(&office, &ada).await;
}

async fn calls_that_both_wait_stay_two(office: &Office, ada: &Caller) {
    for (entry, second_node) in [("twins", office.entry), ("distant-twins", office.third)] {
        let arguments = held(entry);
        let second = async {
            office.ledger.wait("booked", entry, 1).await;
            ada.call(second_node, BOOK_PATIENTLY, &arguments).await
        };
        let release = async {
            office.ledger.wait("booked", entry, 2).await;
            office.ledger.release(entry);
        };
        let first = ada.call(office.entry, BOOK_PATIENTLY, &arguments);
        let (first, second, ()) = tokio::join!(first, second, release);
        assert_booked(&first, entry);
        assert_booked(&second, entry);
        assert_eq!(office.ledger.booked(entry), 2);
    }
}

async fn a_call_after_a_delivered_result_runs_again(office: &Office, ada: &Caller) {
    let nodes = [
        office.entry,
        office.entry,
        office.third,
        office.runner,
        office.entry,
    ];
    for (before, node) in nodes.into_iter().enumerate() {
        let response = ada.call(node, BOOK_PATIENTLY, &json!({ "entry": "again" })).await;
        assert_booked(&response, "again");
        assert_eq!(office.ledger.booked("again"), before + 1);
    }

    // The same holds for a result that an equal call or `read_result` has fetched.
    let arguments = held("fetched");
    ada.begin(office.entry, BOOK, &arguments).await;
    office.ledger.release("fetched");
    for times in [1, 2] {
        let node = [office.third, office.entry][times - 1];
        assert_booked(&ada.finish(node, BOOK, &arguments).await, "fetched");
        assert_eq!(office.ledger.booked("fetched"), times);
    }
    let arguments = held("read");
    let id = ada.begin(office.entry, BOOK, &arguments).await;
    office.ledger.release("read");
    assert_booked(&ada.read(office.third, &id).await, "read");
    assert_booked(&ada.finish(office.entry, BOOK, &arguments).await, "read");
    assert_booked(&ada.read(office.runner, &id).await, "read");
    assert_eq!(office.ledger.booked("read"), 2);
}

async fn looking_delivers_nothing_and_cancelling_discards(office: &Office, ada: &Caller) {
    let node = &office.cluster.nodes[office.third];
    for (command, words, times) in [
        ("show", "booked show", 1),
        ("cancel", "already ended (succeeded)", 2),
    ] {
        let arguments = held(command);
        let id = ada.begin(office.entry, BOOK, &arguments).await;
        office.ledger.release(command);
        ada.wait_state(office.third, &id, "succeeded").await;
        let printed = node.cli(&["call", command, &id, "--key", &ada.key]).await.ok();
        assert!(printed.contains(words), "{printed}");
        assert_booked(&ada.finish(office.entry, BOOK, &arguments).await, command);
        assert_eq!(office.ledger.booked(command), times);
    }
}

async fn a_call_belongs_to_its_caller(office: &Office, ada: &Caller) {
    let ben = office.person("ben").await;
    let arguments = held("own");
    let id = ada.begin(office.entry, BOOK, &arguments).await;
    let bens = ben.begin(office.entry, BOOK, &arguments).await;
    assert_ne!(id, bens);
    office.ledger.wait("booked", "own", 2).await;

    let api = &ben.apis[office.third];
    let listed = api.get(OWN_CALLS).await.ok().to_string();
    assert!(!listed.contains(&id), "{listed}");
    let path = format!("{OWN_CALLS}/{id}");
    api.get(&path).await.problem(404, "T3023");
    api.delete(&path).await.problem(404, "T3023");
    office.ledger.release("own");
    ada.wait_state(office.third, &id, "succeeded").await;
    let read = ben
        .call(office.third, "read_result", &json!({ "result": id }))
        .await;
    assert_refused(&read, "");
    assert_booked(&ada.finish(office.third, BOOK, &arguments).await, "own");
    assert_eq!(office.ledger.booked("own"), 2);
}

async fn call_tool_and_virtual_servers_lead_to_long_calls(office: &Office, ada: &Caller) {
    let wrapped = json!({ "server": "ledger", "tool": "book", "arguments": held("wrapped") });
    let id = ada.begin(office.entry, "call_tool", &wrapped).await;
    assert_eq!(ada.begin(office.third, BOOK, &held("wrapped")).await, id);
    office.ledger.release("wrapped");
    assert_booked(&ada.finish(office.runner, "call_tool", &wrapped).await, "wrapped");
    assert_eq!(office.ledger.booked("wrapped"), 1);

    let item = json!({ "kind": "tool", "server": "ledger", "name": "book", "as": "enter", "fixed": { "held": true } });
    let api = &office.cluster.nodes[office.entry].api;
    api.put("/api/v1/virtual/desk", &json!({ "items": [item] }))
        .await
        .ok();
    let desk = ada.at("/mcp/virtual/desk");
    let arguments = json!({ "entry": "virtual" });
    let id = desk.begin(office.entry, "enter", &arguments).await;
    assert_eq!(desk.begin(office.third, "enter", &arguments).await, id);
    office.ledger.release("virtual");
    assert_booked(&desk.finish(office.third, "enter", &arguments).await, "virtual");
    assert_eq!(office.ledger.booked("virtual"), 1);
}

async fn a_question_reaches_the_waiting_caller(office: &Office, ada: &Caller) {
    let url = office.cluster.nodes[office.entry].url("/mcp/servers/ledger");
    for era in Era::BOTH {
        let person = Person::default();
        let entry = format!("signed-{era:?}");
        let client = mcp::connect_as(person.clone(), &url, Some(&ada.key), era)
            .await
            .unwrap();
        let result = mcp::call(&client, "book_signed", json!({ "entry": entry })).await;
        assert_eq!(mcp::text(&result.unwrap()), format!("booked {entry}, ada"));
        assert_eq!(*person.asked.lock().unwrap(), ["Who signs?"]);
        assert_eq!(office.ledger.booked(&entry), 1);
    }
}

async fn a_guard_masks_the_kept_result(office: &Office, ada: &Caller) {
    let guard = ["guard", "set", "privacy", "--find", "email", "--place", "results"];
    office.cluster.nodes[office.runner].cli(&guard).await.ok();
    let tool = "ledger__book_with_receipt";
    let arguments = held("receipt");
    let id = ada.begin(office.entry, tool, &arguments).await;
    office.ledger.release("receipt");
    let joined = ada.finish(office.third, tool, &arguments).await;
    for response in [joined, ada.read(office.entry, &id).await] {
        assert_eq!(text(&response), "booked receipt, receipt to [masked email]");
        assert!(!response.to_string().contains("ana@"), "{response}");
    }
}

async fn a_revoked_right_ends_reading(office: &Office, ada: &Caller) {
    let arguments = held("revoked");
    let id = ada.begin(office.entry, BOOK, &arguments).await;
    office.ledger.release("revoked");
    ada.wait_state(office.third, &id, "succeeded").await;
    let rule = json!({ "effect": "deny", "callers": ["user:ada"], "servers": ["ledger"], "tools": ["book"] });
    office.admin().post("/api/v1/access/rules", &rule).await.ok();
    for node in 0..3 {
        assert_refused(&ada.call(node, "read_result", &json!({ "result": id })).await, "");
        assert_refused(&ada.call(node, BOOK, &arguments).await, "");
    }
    let show = ["call", "show", &id, "--key", &ada.key];
    let refusal = office.cluster.nodes[office.third].cli(&show).await.failed();
    assert!(
        refusal.contains("was called, but the result is withheld"),
        "{refusal}"
    );
    assert_eq!(office.ledger.booked("revoked"), 1);
}
