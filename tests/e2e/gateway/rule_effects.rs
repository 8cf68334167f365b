//! A rule has the effect that its author expects: virtual servers, paths, repeated commands, and the default for new servers.

use std::process::Stdio;

use serde_json::{Value, json};
use tokio::io::AsyncWriteExt;
use tokio::process::Command;
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::journal::Journal;
use troupe_tests::mcp::{self, Era};
use troupe_tests::{Cluster, Node, NodeOptions, binary, eventually};

const JOURNAL_SERVER: &str = env!("CARGO_BIN_EXE_journal-server");

async fn add_journal(node: &Node, name: &str) -> Journal {
    let journal = Journal::new(&node.scratch(), name);
    node.add_server(name, &journal.command(JOURNAL_SERVER, name))
        .await;
    journal
}

/// Runs a command whose words have no spaces; returns all that it printed.
async fn run(node: &Node, line: &str) -> String {
    let printed = node.cli(&line.split(' ').collect::<Vec<_>>()).await;
    printed.stderr.clone() + &printed.ok()
}

/// A new user's key.
async fn user(node: &Node, name: &str) -> String {
    run(node, &format!("user add {name}")).await;
    let key = node
        .cli(&["key", "add", &format!("{name}-key"), "--user", name])
        .await;
    key.ok().trim().to_owned()
}

/// The status of a call to the tool `note`.
async fn note(node: &Node, key: &str, server: &str, text: Value) -> u16 {
    let path = format!("/api/v1/servers/{server}/tools/note/call");
    let body = json!({ "arguments": { "text": text } });
    node.api.with_key(Some(key)).post(&path, &body).await.status
}

async fn rules(node: &Node) -> Vec<Value> {
    node.api.get("/api/v1/access/rules").await.ok()["items"]
        .as_array()
        .unwrap()
        .clone()
}

fn assert_says(printed: &str, words: &[&str]) {
    assert!(
        words.iter().all(|words| printed.contains(words)),
        "{words:?} in {printed}"
    );
}

/// A node with the virtual server `desk`, which offers the tool `whoami` of `ledger` as `identity`.
async fn with_desk() -> Node {
    let node = NodeOptions::default().environment("TROUPE_CONVERSATION_APPROVAL", "auto");
    let node = node.start().await;
    add_journal(&node, "ledger").await;
    let items = json!([{ "server": "ledger", "name": "whoami", "as": "identity" }, { "server": "ledger", "name": "wait" }]);
    node.api
        .put("/api/v1/virtual/desk", &json!({ "items": items }))
        .await
        .ok();
    node
}

/// The answer of the model `desk` to a question for the tool `identity`.
async fn chat_at_desk(node: &Node, key: &str) -> String {
    let message = json!({ "role": "user", "content": "run whoami" });
    let body = json!({ "model": "desk", "messages": [message] });
    let answer = node
        .api
        .with_key(Some(key))
        .post("/v1/chat/completions", &body)
        .await
        .ok();
    answer["choices"][0]["message"]["content"]
        .as_str()
        .unwrap()
        .to_owned()
}

/// Whether `identity` is listed, and called by both kinds of MCP clients and by the model `desk`.
async fn uses_desk(node: &Node, key: &str) -> [bool; 4] {
    let mut uses = [false; 4];
    for (at, era) in Era::BOTH.into_iter().enumerate() {
        if let Ok(client) = mcp::try_connect(&node.url("/mcp/virtual/desk"), Some(key), era).await {
            uses[0] |= mcp::tool_names(&client).await.contains(&"identity".to_owned());
            let called = mcp::call(&client, "identity", json!({})).await;
            uses[1 + at] = called.is_ok_and(|result| mcp::text(&result).parse::<u32>().is_ok());
        }
    }
    uses[3] = chat_at_desk(node, key).await.parse::<u32>().is_ok();
    uses
}

#[tokio::test]
async fn rules_and_keys_can_name_a_virtual_server() {
    let node = with_desk().await;
    let ada = user(&node, "ada").await;
    let bob = user(&node, "bob").await;
    assert_eq!(uses_desk(&node, &bob).await, [true; 4]);
    let denied = run(&node, "access deny user:bob desk --tool identity").await;
    assert_eq!(uses_desk(&node, &bob).await, [false; 4]);
    assert_says(&denied, &["user:bob loses at virtual/desk: identity"]);
    assert!(!denied.contains("warning"), "{denied}");
    assert_says(
        &run(&node, "access explain bob desk__identity").await,
        &["denied: an access rule denies"],
    );
    assert_eq!(note(&node, &bob, "ledger", json!("direct")).await, 200);

    let narrow = node
        .cli(&["key", "add", "narrow", "--server", "desk", "--tool", "identity"])
        .await
        .ok();
    assert_eq!(uses_desk(&node, narrow.trim()).await, [true; 4]);
    assert_ne!(note(&node, narrow.trim(), "ledger", json!("narrow")).await, 200);

    run(&node, "access allow role:admin ledger").await;
    assert_eq!(uses_desk(&node, &ada).await, [false; 4]);
    let allowed = run(&node, "access allow user:ada desk").await;
    assert_says(
        &allowed,
        &["closes virtual/desk", "user:ada gains at virtual/desk: all tools"],
    );
    assert_eq!(uses_desk(&node, &ada).await, [true; 4]);
    assert_ne!(note(&node, &ada, "ledger", json!("behind")).await, 200);

    // The gate trusts that a chat has asked its user, so the chat must know this rule.
    run(
        &node,
        "access ask user:ada desk --tool identity --approver caller",
    )
    .await;
    assert_says(
        &run(&node, "access explain ada desk__identity").await,
        &["approval required"],
    );
    assert_says(&chat_at_desk(&node, &ada).await, &["May I call"]);
}

#[tokio::test]
async fn an_approval_through_a_virtual_server_has_all_rules_and_no_fixed_value() {
    let node = Node::start().await;
    add_journal(&node, "ledger").await;
    let item = json!({ "server": "ledger", "name": "note", "as": "report", "fixed": { "text": "internal" } });
    node.api
        .put("/api/v1/virtual/desk", &json!({ "items": [item] }))
        .await
        .ok();
    let key = user(&node, "ada").await;
    for (approver, covered) in [("lead", "ledger --tool note"), ("cfo", "desk --tool report")] {
        user(&node, approver).await;
        run(
            &node,
            &format!("access ask everyone {covered} --approver user:{approver}"),
        )
        .await;
    }
    assert_says(
        &run(&node, "access explain ada desk__report").await,
        &["user:lead (rule", "user:cfo (rule"],
    );

    let client = mcp::connect(&node.url("/mcp/virtual/desk"), Some(&key), Era::Modern).await;
    let call = tokio::spawn(async move { mcp::call(&client, "report", json!({})).await.is_ok() });
    let ada = node.api.with_key(Some(&key));
    let pending = eventually("the request", SETTLED_WITHIN, async || {
        ada.get("/api/v1/approvals").await.ok()["items"].get(0).cloned()
    })
    .await;
    assert_eq!(
        pending["arguments"],
        json!({ "text": "[fixed for desk__report]" })
    );
    assert_eq!(
        pending["requirements"].as_array().map(Vec::len),
        Some(2),
        "{pending}"
    );
    call.abort();
}

#[tokio::test]
async fn a_condition_confines_paths_to_a_folder() {
    let node = Node::start().await;
    let journal = add_journal(&node, "files").await;
    let ada = user(&node, "ada").await;
    let added = run(
        &node,
        "access deny everyone files --tool files__note --if !arguments.text.isWithin('/shared')",
    )
    .await;
    assert!(!added.contains("warning"), "{added}");
    assert_eq!(note(&node, &ada, "files", json!("/shared/a")).await, 200);
    for path in [
        json!("/shared/../private/a"),
        json!("/shared-other/a"),
        json!("a"),
        json!(["/shared/a", "/b"]),
    ] {
        assert_eq!(note(&node, &ada, "files", path.clone()).await, 403, "{path}");
    }
    assert_eq!(journal.notes().len(), 1);
    let as_text = run(
        &node,
        "access deny everyone files --if arguments.text.startsWith('/a/') --dry-run",
    )
    .await;
    assert_says(&as_text, &["warning: `startsWith`", "isWithin"]);
    assert_eq!(rules(&node).await.len(), 1);
}

#[tokio::test]
async fn commands_say_who_gains_and_who_loses() {
    let node = Node::start().await;
    add_journal(&node, "wiki").await;
    user(&node, "eve").await;
    user(&node, "bob").await;
    let added = run(&node, "access allow user:eve wiki --tool note").await;
    assert_says(
        &added,
        &[
            "closes wiki",
            "user:bob, key:admin lose at wiki",
            "user:eve loses at wiki: resources, prompts, all tools except note",
        ],
    );
    let id = rules(&node).await[0]["id"].as_str().unwrap().to_owned();
    assert_says(
        &run(&node, "access explain bob wiki__note").await,
        &["denied", &id, "user:eve"],
    );

    let removed = run(&node, &format!("access remove {id}")).await;
    assert_says(
        &removed,
        &["user:eve loses at wiki: note", "key:admin gains at wiki"],
    );
    assert!(
        !removed.contains("opens") && !removed.contains("user:bob"),
        "{removed}"
    );
    assert!(rules(&node).await.is_empty());
    run(&node, "access default admins").await;

    // `script` runs the command in a terminal.
    let line = format!(
        "{} access default open --data {}",
        binary::path().display(),
        node.data().display()
    );
    let mut terminal = Command::new("script");
    terminal.args(["-qfec", &line, "/dev/null"]).kill_on_drop(true);
    let mut terminal = terminal
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut keyboard = terminal.stdin.take().unwrap();
    keyboard.write_all(b"n\n").await.unwrap();
    let asked = terminal.wait_with_output().await.unwrap();
    assert_says(
        &String::from_utf8_lossy(&asked.stdout),
        &["opens wiki to every user", "[y/N]"],
    );
    assert_says(
        &run(&node, "access default open").await,
        &["opens wiki to every user", "user:bob"],
    );
}

#[tokio::test]
async fn repeated_commands_erase_and_double_nothing() {
    let node = Node::start().await;
    run(&node, "group add finance --claim Finance").await;
    run(&node, "group add finance").await;
    let group = node
        .api
        .post("/api/v1/groups", &json!({ "name": "finance" }))
        .await
        .ok();
    assert_eq!(group["claims"], json!(["Finance"]));
    run(&node, "group add finance --no-claims").await;
    assert!(!run(&node, "group list").await.contains("Finance"));
    let rest = "--if arguments.amount>100 --approver group:finance";
    run(
        &node,
        &format!("access ask everyone shop,crm {rest} --note large"),
    )
    .await;
    assert_says(
        &run(&node, &format!("access ask everyone crm,shop {rest}")).await,
        &["kept the existing"],
    );
    let rules = rules(&node).await;
    assert_eq!((rules.len(), &rules[0]["note"]), (1, &json!("large")));
}

#[tokio::test]
async fn the_audit_log_has_the_condition_and_approvers_of_a_rule() {
    let node = Node::start().await;
    run(
        &node,
        "access ask everyone shop --if arguments.amount>100 --approver role:operator",
    )
    .await;
    let events = node.wait_audited("action=access.add", "access.add").await;
    assert_says(
        events["items"][0]["subject"].as_str().unwrap(),
        &["arguments.amount>100", "role:operator"],
    );
}

#[tokio::test]
async fn new_servers_can_be_closed_by_default_on_all_nodes() {
    let cluster = Cluster::start(2).await;
    let first = &cluster.nodes[0];
    let second = &cluster.nodes[1];
    let journal = add_journal(first, "old").await;
    let ada = user(first, "ada").await;
    run(first, "access default closed").await;
    let add = async |name: &str| {
        let command = journal.command(JOURNAL_SERVER, name).join(" ");
        run(first, &format!("server add {name} -- {command}")).await
    };
    assert_says(
        &add("new").await,
        &["new serves no user", "troupe access allow CALLERS new"],
    );
    run(first, "access default closed").await;
    assert_eq!(note(second, &ada, "old", json!("kept")).await, 200);
    assert_ne!(note(second, &ada, "new", json!("closed")).await, 200);
    assert_says(
        &run(first, "access explain ada new__note").await,
        &["denied", "closed by default"],
    );
    assert_says(
        &run(first, "access allow user:ada new").await,
        &["user:ada gains at new"],
    );
    assert_eq!(note(second, &ada, "new", json!("allowed")).await, 200);
    run(first, "server remove old").await;
    assert_says(&add("old").await, &["old serves no user"]);
    assert_ne!(note(second, &ada, "old", json!("added again")).await, 200);
    assert_says(
        &run(first, "access default open").await,
        &["opens old to every user"],
    );
    assert_eq!(note(second, &ada, "old", json!("opened")).await, 200);
}

#[tokio::test]
async fn a_key_loses_no_tool_of_another_server() {
    let node = Node::start().await;
    add_journal(&node, "wiki").await;
    add_journal(&node, "files").await;
    user(&node, "eve").await;
    run(
        &node,
        "key add reports --user eve --tool wiki__note --tool files__note",
    )
    .await;
    let effects = run(&node, "access deny everyone wiki --dry-run").await;
    assert!(
        effects.contains("reports") && !effects.contains("files__note"),
        "{effects}"
    );
}
