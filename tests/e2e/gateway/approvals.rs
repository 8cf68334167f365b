//! Tool calls that a person must approve: in the form of the caller's own client, on the command line and over HTTP.

use std::time::Duration;

use reqwest::Method;
use serde_json::{Value, json};
use troupe_tests::api::Api;
use troupe_tests::journal::Journal;
use troupe_tests::mcp::{self, Era, Person};
use troupe_tests::upstream::HttpUpstream;
use troupe_tests::{Cluster, Node, eventually};

const JOURNAL_SERVER: &str = env!("CARGO_BIN_EXE_journal-server");
const CALL: &str = "/api/v1/servers/ledger/tools/note/call";
/// An approval must appear, and a held call must end, within this time.
const WITHIN: Duration = Duration::from_secs(60);

/// Requires approval for the tool `note`; returns the key of a user.
async fn ask_for_notes(node: &Node, approvers: Value) -> String {
    let new = json!({ "name": "ada", "role": "user" });
    let key = node.api.post("/api/v1/keys", &new).await.ok();
    let rule = json!({
        "effect": "ask", "callers": ["key:ada"], "servers": ["ledger", "shop"], "tools": ["note", "echo"],
        "approvers": approvers,
    });
    node.api.post("/api/v1/access/rules", &rule).await.ok();
    key["key"].as_str().expect("a key").to_owned()
}

async fn pending(api: &Api) -> Vec<Value> {
    let approvals = api.get("/api/v1/approvals").await.ok();
    let approvals = approvals["items"].as_array().expect("a list").clone();
    let is_pending = |approval: &Value| approval["state"] == "pending";
    approvals.into_iter().filter(is_pending).collect()
}

/// Calls the tool; returns the HTTP status, or `None` if the connection is lost.
async fn note(api: Api, text: &'static str) -> Option<u16> {
    let body = json!({ "arguments": { "text": text } });
    let answer = api.request(Method::POST, CALL).json(&body).send().await;
    answer.ok().map(|answer| answer.status().as_u16())
}

#[tokio::test]
async fn an_approval_outlives_its_node_and_makes_exactly_one_call() {
    let mut cluster = Cluster::start(3).await;
    let journal = Journal::new(&cluster.nodes[1].scratch(), "ledger");
    cluster.nodes[0]
        .add_server("ledger", &journal.command(JOURNAL_SERVER, "ledger"))
        .await;
    for node in &cluster.nodes {
        node.wait_tools("ledger").await;
    }
    cluster.wait_voters(3).await; // before, losing one may lose the majority
    let key = ask_for_notes(&cluster.nodes[0], json!([])).await;
    let ada = |node: usize| cluster.nodes[node].api.with_key(Some(&key));
    let (first, second, third) = (ada(0), ada(1), ada(2));
    let held = tokio::spawn(note(first, "pay"));
    let admin = cluster.nodes[1].api.clone();
    let approval = eventually("the approval", WITHIN, async || pending(&admin).await.pop()).await;
    assert_eq!(approval["arguments"], json!({ "text": "pay" }), "{approval}");
    cluster.kill(0).await;
    assert_eq!(
        held.await.expect("no panic"),
        None,
        "the call waits for its approval"
    );
    cluster.wait_settled().await;

    let id = approval["id"].as_str().expect("an id");
    let approve = json!({ "approved": true });
    let path = format!("/api/v1/approvals/{id}");
    let own = second.post(&path, &approve).await;
    own.problem(403, "T4012");
    cluster.nodes[1].cli(&["approval", "approve", id]).await.ok();
    assert_eq!(
        journal.notes().get("pay"),
        None,
        "the call is made when it is repeated"
    );

    let calls = [
        tokio::spawn(note(second, "pay")),
        tokio::spawn(note(third, "pay")),
    ];
    eventually("the end of both calls", WITHIN, async || {
        // The approval is for one call: the other one may ask again.
        for approval in pending(&admin).await {
            let path = format!("/api/v1/approvals/{}", approval["id"].as_str().expect("an id"));
            let reject = json!({ "approved": false, "reason": "Once is enough." });
            admin.post(&path, &reject).await;
        }
        calls.iter().all(|call| call.is_finished()).then_some(())
    })
    .await;
    let mut statuses = Vec::new();
    for call in calls {
        statuses.push(call.await.expect("no panic").expect("an answer"));
    }
    statuses.sort_unstable();
    assert!(matches!(statuses[..], [200, 403 | 409]), "{statuses:?}");
    assert_eq!(journal.notes().get("pay"), Some(&1));
    // A page lacks the records of a node that does not respond in time.
    let records = eventually("the record of the call", WITHIN, async || {
        let records = admin
            .get("/api/v1/call-records?outcome=answered&server=ledger")
            .await
            .ok();
        records["items"][0].is_object().then_some(records)
    })
    .await;
    let approved_by = &records["items"][0]["approved_by"];
    assert!(approved_by.is_string(), "{records:#}");
}

#[tokio::test]
async fn the_callers_client_asks_in_its_own_form() {
    let node = Node::start().await;
    let journal = Journal::new(&node.scratch(), "ledger");
    node.add_server("ledger", &journal.command(JOURNAL_SERVER, "ledger"))
        .await;
    let shop = HttpUpstream::start().await;
    node.api
        .post("/api/v1/servers", &json!({ "name": "shop", "url": shop.url }))
        .await
        .ok();
    node.wait_online("shop").await;
    let key = ask_for_notes(&node, json!(["caller"])).await;
    for era in Era::BOTH {
        for (server, tool) in [("ledger", "note"), ("shop", "echo")] {
            let person = Person::default();
            let url = node.url(&format!("/mcp/servers/{server}"));
            let client = mcp::connect_as(person.clone(), &url, Some(&key), era).await;
            let client = client.expect("a connection");
            let text = format!("{era:?} {server}");
            let result = mcp::call(&client, tool, json!({ "text": text })).await;
            let result = result.unwrap_or_else(|error| panic!("{text}: {error}"));
            assert_ne!(result.is_error, Some(true), "{text}: {result:?}");
            let asked = person.asked.lock().expect("no panic").clone();
            assert_eq!(asked.len(), 1, "{text}: {asked:?}");
            assert!(
                asked[0].contains(&format!("call to the tool {tool} at server {server}")),
                "{asked:?}"
            );
        }
    }
    assert!(pending(&node.api).await.is_empty());
}

#[tokio::test]
async fn a_model_reads_that_its_call_was_rejected() {
    let node = Node::start().await;
    let journal = Journal::new(&node.scratch(), "ledger");
    node.add_server("ledger", &journal.command(JOURNAL_SERVER, "ledger"))
        .await;
    let key = ask_for_notes(&node, json!(["role:admin"])).await;
    let client = mcp::connect(&node.url("/mcp"), Some(&key), Era::Modern).await;
    let calling =
        tokio::spawn(async move { mcp::call(&client, "ledger__note", json!({ "text": "x" })).await });
    let approval = eventually("the approval", WITHIN, async || pending(&node.api).await.pop()).await;
    let id = approval["id"].as_str().expect("an id");
    let listed = node.cli(&["approval", "list"]).await.ok();
    assert!(
        listed.contains(id) && listed.contains("needs your decision"),
        "{listed}"
    );
    node.cli(&["approval", "reject", id, "--reason", "Not today."])
        .await
        .ok();
    let result = calling
        .await
        .expect("no panic")
        .expect("a result that a model can read");
    let text = mcp::text(&result);
    assert!(
        result.is_error == Some(true) && text.contains("rejected the call (reason: Not today.)"),
        "{text}"
    );
    assert!(journal.notes().is_empty());
    let audit = node
        .api
        .get("/api/v1/audit?action=approval")
        .await
        .ok()
        .to_string();
    assert!(
        audit.contains("approval.ask") && audit.contains("approval.reject"),
        "{audit}"
    );
}
