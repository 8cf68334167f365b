//! Long calls follow their server to its new name, so no repeat runs a second time without a word.

use serde_json::json;
use troupe_tests::ledger::Ledger;
use troupe_tests::{Cluster, Node};

use super::approvals::approval_of;
use super::caller::{Caller, assert_booked, assert_refused, earlier_id, held, is_unknown, text};
use super::{BOOK, Office};

/// Applies a file with the ledger under this name, and returns what the command prints.
async fn apply(node: &Node, ledger: &Ledger, name: &str, former: Option<&str>) -> String {
    let command = json!(ledger.command[0]);
    let args = json!(ledger.command[1..]);
    let mut setup = format!(
        "[servers.{name}]\ncommand = {command}\nargs = {args}\nstateless = true\n\
         tool_answer_within_ms = {{ book = 500, book_structured = 500, book_with_receipt = 500 }}\n"
    );
    if let Some(former) = former {
        setup += &format!("[former.servers]\n{name} = '{former}'\n");
    }
    let file = node.scratch().join("company.toml");
    std::fs::write(&file, setup).unwrap();
    node.cli(&["apply", file.to_str().unwrap(), "--source", "company"])
        .await
        .ok()
}

async fn unread(office: &Office, caller: &Caller, tool: &str, entry: &str) -> String {
    let id = caller.begin(0, tool, &held(entry)).await;
    office.ledger.release(entry);
    caller.wait_state(0, &id, "succeeded").await;
    id
}

#[tokio::test]
async fn a_repeat_under_the_new_name_gets_the_first_outcome() {
    let Some(ledger) = Ledger::new() else {
        return;
    };
    let cluster = Cluster::start(2).await;
    apply(&cluster.nodes[0], &ledger, "ledger", None).await;
    cluster.nodes[1].wait_tools("ledger").await;
    let office = Office {
        cluster,
        ledger,
        runner: 0,
        entry: 0,
        third: 1,
    };
    let node = &office.cluster.nodes[0];
    // Each call is a change for the earlier ones of its caller, so each case has its own.
    let ada = office.person("ada").await;
    let ben = office.person("ben").await;
    let eve = office.person("eve").await;
    let joe = office.person("joe").await;
    for rule in [
        json!({ "effect": "allow", "callers": ["everyone"], "servers": ["ledger", "troupe"] }),
        json!({ "effect": "ask", "callers": ["user:joe"], "servers": ["ledger"] }),
    ] {
        node.api.post("/api/v1/access/rules", &rule).await.ok();
    }
    let ended = unread(&office, &ada, BOOK, "ended").await;
    let changed = unread(&office, &eve, BOOK, "changed").await;
    let running = ben.begin(1, BOOK, &held("running")).await;
    office.ledger.wait("booked", "running", 1).await;
    let waiting = joe.begin(0, BOOK, &held("waiting")).await;
    approval_of(&office, "waiting").await;

    let printed = apply(node, &office.ledger, "books", Some("ledger")).await;
    assert!(
        printed.contains("interrupts the server's running long calls"),
        "{printed}"
    );
    office.cluster.nodes[1].wait_tools("books").await;

    let repeated = ben.finish(0, "books__book", &held("running")).await;
    assert!(is_unknown(&repeated), "{repeated}");
    assert_eq!(ben.state(1, &running).await, "unknown");
    joe.wait_state(1, &waiting, "failed").await;
    assert_refused(&joe.read(1, &waiting).await, "renamed while the call waited");

    eve.call(1, "books__book_plainly", &json!({ "entry": "change" }))
        .await;
    let repeated = eve.finish(0, "books__book", &held("changed")).await;
    assert_eq!(earlier_id(&repeated), Some(changed.as_str()), "{repeated}");

    // A new server with the former name inherits nothing.
    let namesake = Ledger::new().unwrap();
    node.add_server_with("ledger", &["--answer-within=book=500ms"], &namesake.command)
        .await;
    office.cluster.nodes[1].assert_has_tools("ledger").await;
    namesake.release("ended");
    assert_booked(&ada.finish(1, BOOK, &held("ended")).await, "ended");
    assert_eq!(namesake.booked("ended"), 1);

    assert_booked(&ada.finish(1, "books__book", &held("ended")).await, "ended");
    assert_booked(&ada.read(0, &ended).await, "ended");
    for (entry, times) in [("ended", 1), ("changed", 1), ("running", 1), ("waiting", 0)] {
        assert_eq!(office.ledger.booked(entry), times, "{entry}");
    }

    // A result that a guard has replaced with a link follows, too.
    let guard = ["guard", "set", "short", "--keep-results-over", "1024"];
    node.cli(&guard).await.ok();
    let long = "x".repeat(5_000);
    let shortened = ada
        .call(0, "books__book_plainly", &json!({ "entry": long }))
        .await;
    let blocks = shortened["result"]["content"].as_array().unwrap();
    let link = blocks.iter().find_map(|block| block["uri"].as_str()).unwrap();
    apply(node, &office.ledger, "accounts", Some("books")).await;
    office.cluster.nodes[1].wait_tools("accounts").await;
    let read = ada.call(1, "read_result", &json!({ "result": link })).await;
    assert!(text(&read).contains("booked xxx"), "{read}");
}
