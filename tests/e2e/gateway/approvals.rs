//! Tool calls that a person must approve: in the form of the caller's own client, on the command line and over HTTP.

use std::time::Duration;

use reqwest::Method;
use serde_json::{Value, json};
use troupe_tests::api::{Answer, Api};
use troupe_tests::conversation::ended_turn;
use troupe_tests::journal::{Journal, folder_in_memory};
use troupe_tests::mcp::{self, Era, Person};
use troupe_tests::stage::Stage;
use troupe_tests::upstream::HttpUpstream;
use troupe_tests::{Cluster, Node, NodeOptions, cli, eventually};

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
    let folder = folder_in_memory();
    let journal = Journal::new(folder.path(), "ledger");
    cluster.nodes[0]
        .add_server("ledger", &journal.command(JOURNAL_SERVER, "ledger"))
        .await;
    for node in &cluster.nodes {
        node.assert_has_tools("ledger").await;
    }
    cluster.wait_voters(3).await; // before, losing one may lose the majority
    let key = ask_for_notes(&cluster.nodes[0], json!([])).await;
    let ada = |node: usize| cluster.nodes[node].api.with_key(Some(&key));
    let first = ada(0);
    let second = ada(1);
    let third = ada(2);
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
        .wait_audited("action=approval", "approval.reject")
        .await
        .to_string();
    assert!(
        audit.contains("approval.ask") && audit.contains("approval.reject"),
        "{audit}"
    );
}

/// Adds a user; returns the user's key.
async fn add_user(node: &Node, name: &str) -> String {
    node.cli(&["user", "add", name]).await.ok();
    let new = json!({ "name": format!("{name}-laptop"), "role": "user", "user": name });
    let key = node.api.post("/api/v1/keys", &new).await.ok();
    key["key"].as_str().expect("a key").to_owned()
}

/// Adds a rule that requires approval of payments at the shop.
async fn ask_for_payments(node: &Node, options: &[&str]) -> cli::Printed {
    let rule = ["access", "ask", "everyone", "shop", "--tool", "pay_order"];
    node.cli(&[&rule, options].concat()).await
}

/// A node with the shop, whose chats the shop's language model leads.
async fn node_with_chat(stage: &Stage) -> Node {
    let options = NodeOptions::default()
        .environment("TROUPE_ROUTER_PLANNER_URL", &stage.model_url)
        .environment("TROUPE_ROUTER_PLANNER_MODEL", "scripted");
    let node = options.start().await;
    node.add_url_server("shop", &stage.tools_url).await;
    node
}

async fn pay(api: Api, order: u64) -> Answer {
    let body = json!({ "arguments": { "order": order } });
    api.post("/api/v1/servers/shop/tools/pay_order/call", &body).await
}

/// Asks a chat for a payment and says yes; returns the ID of the conversation.
async fn pay_in_chat(api: &Api, order: u64) -> String {
    let question = json!({ "text": format!("pay order {order}") });
    let asked = api.post("/api/v1/ask", &question).await.ok();
    let id = asked["conversation_id"].as_str().expect("an id");
    let yes = json!({ "turn_id": asked["id"], "approved": true });
    api.post(&format!("/api/v1/conversations/{id}/approval"), &yes)
        .await
        .ok();
    id.to_owned()
}

/// Waits for the one pending request to have so many rules without an approval; returns its path.
async fn waiting_for(api: &Api, open: usize) -> String {
    eventually(&format!("a request with {open} open rules"), WITHIN, async || {
        let approval = pending(api).await.pop()?;
        let required = approval["requirements"]
            .as_array()
            .expect("the rules of the request");
        let is_open = |required: &&Value| required["approved_by"].is_null();
        let path = format!("/api/v1/approvals/{}", approval["id"].as_str()?);
        (required.iter().filter(is_open).count() == open).then_some(path)
    })
    .await
}

fn yes() -> Value {
    json!({ "approved": true })
}

/// Signs a browser in, and approves a call there.
async fn approve_in_browser(node: &Node, login: Value, path: &str) -> Answer {
    let browser = node.api.with_key(None);
    let signed_in = browser.post("/api/v1/login", &login).await;
    let cookie = signed_in.headers["set-cookie"].to_str().expect("a cookie");
    let session = cookie.split(';').next().expect("a session");
    let request = browser.request(Method::POST, path).json(&yes());
    Answer::of(request.header("cookie", session).header("origin", &browser.base)).await
}

#[tokio::test]
async fn every_rule_that_covers_a_call_is_satisfied() {
    let cluster = Cluster::start(2).await;
    let stage = Stage::start(&[]).await;
    let [first, second] = [&cluster.nodes[0], &cluster.nodes[1]];
    first.add_url_server("shop", &stage.tools_url).await;
    let ada = first.api.with_key(Some(&add_user(first, "ada").await));
    let lead = first.api.with_key(Some(&add_user(first, "lead").await));
    let cfo = second.api.with_key(Some(&add_user(first, "cfo").await));
    for (condition, approver) in [
        ("arguments.order > 100", "user:lead"),
        ("arguments.order > 10000", "user:cfo"),
    ] {
        ask_for_payments(first, &["--if", condition, "--approver", approver])
            .await
            .ok();
    }
    for (order, approvers) in [(50_000, [&lead, &cfo]), (60_000, [&cfo, &lead])] {
        let call = tokio::spawn(pay(ada.clone(), order));
        let request = eventually("the request", WITHIN, async || pending(&ada).await.pop()).await;
        let path = format!("/api/v1/approvals/{}", request["id"].as_str().expect("an id"));
        let half = approvers[0].post(&path, &yes()).await.ok();
        assert_eq!(half["state"], "pending", "{half:#}");
        assert_eq!(stage.calls("pay_order", order), 0);
        let whole = approvers[1].post(&path, &yes()).await.ok();
        assert_eq!(whole["decided_by"], "lead, cfo", "{whole:#}");
        call.await.expect("no panic").ok();
        assert_eq!(stage.calls("pay_order", order), 1);
    }

    // A rule is added while the call waits, and then one approver rejects the call.
    let call = tokio::spawn(pay(ada.clone(), 500));
    let path = waiting_for(&ada, 1).await;
    ask_for_payments(second, &["--approver", "user:cfo"]).await.ok();
    assert_eq!(waiting_for(&ada, 2).await, path);
    lead.post(&path, &yes()).await.ok();
    let listed = first.cli(&["approval", "list"]).await.ok();
    let words: Vec<&str> = listed.split_whitespace().collect();
    assert!(words.ends_with(&["lead", "user:cfo"]), "{listed}");
    cfo.post(&path, &json!({ "approved": false })).await.ok();
    call.await.expect("no panic").problem(403, "T4202");
    assert_eq!(stage.calls("pay_order", 500), 0);
    eventually("five approvals in the audit log", WITHIN, async || {
        let audit = first.api.get("/api/v1/audit?action=approval.approve").await.ok();
        (audit["items"].as_array()?.len() == 5).then_some(())
    })
    .await;
}

#[tokio::test]
async fn the_caller_confirms_and_an_approver_decides() {
    let stage = Stage::start(&[]).await;
    let node = node_with_chat(&stage).await;
    let key = add_user(&node, "ada").await;
    let ada = node.api.with_key(Some(&key));
    ask_for_payments(&node, &["--approver", "caller"]).await.ok();
    ask_for_payments(&node, &[]).await.ok();
    let approve_the_rest = async || {
        let path = waiting_for(&ada, 1).await;
        let approved = node.api.post(&path, &yes()).await.ok();
        assert_eq!(approved["requirements"][0]["approved_by"], "ada", "{approved:#}");
    };
    for (order, era) in (1..).zip(Era::BOTH) {
        let person = Person::default();
        let client = mcp::connect_as(person.clone(), &node.url("/mcp"), Some(&key), era).await;
        let client = client.expect("a connection");
        let call = mcp::call(&client, "shop__pay_order", json!({ "order": order }));
        let (result, ()) = tokio::join!(call, approve_the_rest());
        assert_eq!(stage.calls("pay_order", order), 1, "{era:?}: {result:?}");
        assert_eq!(person.asked.lock().expect("no panic").len(), 1, "{era:?}");
    }
    let conversation = pay_in_chat(&ada, 3).await;
    approve_the_rest().await;
    let turn = ended_turn(&ada, &conversation).await;
    assert_eq!(turn["answer"], "Order 3 is done.", "{turn:#}");
}

#[tokio::test]
async fn administrators_decide_for_an_empty_group() {
    let node = Node::start().await;
    let stage = Stage::start(&[]).await;
    node.add_url_server("shop", &stage.tools_url).await;
    let ada = node.api.with_key(Some(&add_user(&node, "ada").await));
    node.cli(&["group", "add", "managers"]).await.ok();
    let added = ask_for_payments(&node, &["--approver", "group:managers"]).await;
    assert!(
        added.stderr.contains("for group:managers; administrators decide"),
        "{}",
        added.stderr
    );
    let call = tokio::spawn(pay(ada.clone(), 1));
    let path = waiting_for(&ada, 1).await;
    node.api.post(&path, &yes()).await.ok();
    call.await.expect("no panic").ok();
}

#[tokio::test]
async fn a_key_cannot_approve_its_call_if_the_rule_demands_a_person() {
    let stage = Stage::start(&[]).await;
    let node = node_with_chat(&stage).await;
    let key = add_user(&node, "ada").await;
    let agent = node.api.with_key(Some(&key));
    ask_for_payments(&node, &["--approver", "caller", "--in-person"])
        .await
        .ok();
    let other = json!({ "name": "other", "role": "user" });
    let other = agent.post("/api/v1/keys", &other).await.ok();

    let conversation = pay_in_chat(&agent, 1).await;
    let path = waiting_for(&agent, 1).await;
    for key in [key.as_str(), other["key"].as_str().expect("a key")] {
        agent
            .with_key(Some(key))
            .post(&path, &yes())
            .await
            .problem(403, "T4012");
        let in_browser = approve_in_browser(&node, json!({ "key": key }), &path).await;
        in_browser.problem(403, "T4012");
    }
    assert_eq!(stage.calls("pay_order", 1), 0);
    let invitation = node
        .api
        .post("/api/v1/users/ada/invitation", &json!({}))
        .await
        .ok();
    let link = invitation["url"].as_str().expect("a link");
    let code = link.rsplit('=').next().expect("a code");
    approve_in_browser(&node, json!({ "code": code }), &path)
        .await
        .ok();
    let turn = ended_turn(&agent, &conversation).await;
    assert_eq!(turn["answer"], "Order 1 is done.", "{turn:#}");

    let client = mcp::connect_as(Person::default(), &node.url("/mcp"), Some(&key), Era::Modern).await;
    let result = mcp::call(
        &client.expect("a connection"),
        "shop__pay_order",
        json!({ "order": 2 }),
    )
    .await;
    assert_eq!(stage.calls("pay_order", 2), 1, "the form approves: {result:?}");
}
