//! Limits on calls and the record of calls, at one node: over HTTP, over MCP and on the command line.

use std::time::Duration;

use rmcp::model::CallToolRequestParams;
use serde_json::{Value, json};
use troupe_tests::api::Api;
use troupe_tests::cli;
use troupe_tests::mcp::Era;
use troupe_tests::upstream::HttpUpstream;
use troupe_tests::{Node, eventually};

const CALL: &str = "/api/v1/servers/shop/tools/echo/call";

async fn shop() -> (Node, HttpUpstream) {
    let node = Node::start().await;
    let upstream = HttpUpstream::start().await;
    node.add_url_server("shop", &upstream.url).await;
    node.wait_online("shop").await;
    (node, upstream)
}

#[tokio::test]
async fn a_limit_answers_programs_with_429_and_models_in_words() {
    let (node, upstream) = shop().await;
    let hello = json!({ "arguments": { "text": "hello" } });
    node.api.post(CALL, &hello).await.ok();
    let set = ["limit", "set", "few", "--calls", "2/day", "--server", "shop"];
    let said = node.cli(&set).await.ok();
    assert!(said.contains("2 calls per day"), "{said}");
    let before = upstream.calls();
    node.api.post(CALL, &hello).await.ok();
    node.api.post(CALL, &hello).await.ok();
    let refused = node.api.post(CALL, &hello).await;
    let retry_after: u64 = refused.headers["retry-after"].to_str().unwrap().parse().unwrap();
    assert!((80_000..=90_000).contains(&retry_after), "{refused:?}");
    refused.problem(429, "T4013");
    for era in Era::BOTH {
        let client = node.mcp("/mcp", era).await;
        let call = CallToolRequestParams::new("shop__echo");
        let result = client
            .call_tool(call)
            .await
            .expect("a result that a model can read");
        let result = serde_json::to_value(result).unwrap();
        assert_eq!(result["isError"], true, "{result}");
        let text = result["content"][0]["text"].as_str().unwrap();
        assert!(
            text.contains("limit \"few\" (2 calls per day) is reached; retry in"),
            "{text}"
        );
    }
    assert_eq!(
        upstream.calls(),
        before + 2,
        "what is refused does not reach the server"
    );
    let listed = node.cli(&["limit", "list"]).await.ok();
    assert!(
        listed.contains("few") && listed.contains("server shop"),
        "{listed}"
    );
    node.cli(&["limit", "remove", "few"]).await.ok();
    node.api.post(CALL, &hello).await.ok();
    let wrong = json!({ "calls": 5 });
    node.api
        .put("/api/v1/limits/few", &wrong)
        .await
        .problem(422, "T4102");
    node.api.delete("/api/v1/limits/few").await.problem(404, "T4101");
}

#[tokio::test]
async fn every_way_in_leaves_a_record() {
    let (node, _upstream) = shop().await;
    node.api
        .post(CALL, &json!({ "arguments": { "text": "secret plans" } }))
        .await
        .ok();
    for path in ["/mcp", "/mcp/servers/shop"] {
        let client = node.mcp(path, Era::Modern).await;
        let name = if path == "/mcp" { "shop__echo" } else { "echo" };
        let called = client.call_tool(CallToolRequestParams::new(name)).await;
        assert_ne!(called.unwrap().is_error, Some(true));
    }
    node.cli(&["limit", "set", "none", "--calls", "1/hour", "--tool", "wait"])
        .await
        .ok();
    let wait = "/api/v1/servers/shop/tools/wait/call";
    node.api
        .post(wait, &json!({ "arguments": { "ms": 1 } }))
        .await
        .ok();
    node.api
        .post(wait, &json!({ "arguments": { "ms": 1 } }))
        .await
        .problem(429, "T4013");

    let page = node.api.get("/api/v1/call-records?server=shop").await.ok();
    let text = page.to_string();
    assert!(
        !text.contains("secret plans"),
        "arguments are not recorded by default"
    );
    let seen = |record: &Value| {
        ["via", "name", "outcome"].map(|field| record[field].as_str().unwrap_or_default().to_owned())
    };
    let seen: Vec<_> = page["items"].as_array().unwrap().iter().map(seen).collect();
    let expected = [
        ["rest", "wait", "refused"],
        ["rest", "wait", "answered"],
        ["server", "echo", "answered"],
        ["mcp", "echo", "answered"],
        ["rest", "echo", "answered"],
    ];
    assert_eq!(seen, expected, "{page:#}");
    let listed = node
        .cli(&["call", "list", "--tool", "wait", "--outcome", "refused"])
        .await
        .ok();
    assert!(
        listed.contains("shop__wait") && listed.contains("T4013"),
        "{listed}"
    );
    let exported = node.api.get("/api/v1/call-records/export?tool=shop__echo").await;
    assert_eq!(exported.text.lines().count(), 3, "{exported:?}");
    let record: Value = serde_json::from_str(exported.text.lines().next().unwrap()).unwrap();
    assert_eq!(record["server"], "shop");
    let lines = node.cli(&["call", "export", "--since", "1h"]).await.ok();
    assert_eq!(lines.lines().count(), 5, "{lines}");
    let audit = node
        .wait_audited("action=calls", "calls.export")
        .await
        .to_string();
    assert!(
        audit.contains("calls.read") && audit.contains("calls.export"),
        "{audit}"
    );
}

/// The API as a new user with the role `user` and the key `NAME-key`, and that key.
async fn user(node: &Node, name: &str) -> (Api, String) {
    node.api
        .post("/api/v1/users", &json!({ "name": name }))
        .await
        .ok();
    let new = json!({ "name": format!("{name}-key"), "role": "user", "user": name });
    let made = node.api.post("/api/v1/keys", &new).await.ok();
    let key = made["key"].as_str().unwrap();
    (node.api.with_key(Some(key)), key.to_owned())
}

#[tokio::test]
async fn people_see_their_own_limits_and_administrators_those_of_a_person() {
    let (node, upstream) = shop().await;
    let payroll = json!({ "name": "payroll", "url": upstream.url });
    node.api.post("/api/v1/servers", &payroll).await.ok();
    let (ada, _) = user(&node, "ada").await;
    let (bob, bobs_key) = user(&node, "bob").await;
    node.cli(&["access", "deny", "user:bob", "payroll"]).await.ok();
    for limit in [
        "adas --calls 9/day --user ada",
        "daily --calls 1000/day --each user",
        "keys --at-once 2 --each key",
        "money --cost 2/month --each user --price shop__echo=0.25 --price payroll__*=1",
        "salaries --calls 5/day --each user --server payroll",
        "store --calls 10/hour --server shop",
    ] {
        let line: Vec<&str> = ["limit", "set"].into_iter().chain(limit.split(' ')).collect();
        node.cli(&line).await.ok();
    }
    for api in [&ada, &ada, &ada, &bob] {
        api.post(CALL, &json!({ "arguments": { "text": "hello" } }))
            .await
            .ok();
    }
    // The same number again keeps the count and the other settings.
    node.cli(&["limit", "set", "daily", "--calls", "1000/day"])
        .await
        .ok();

    let seen = |page: &Value| -> Value {
        let items = page["items"].as_array().unwrap().iter();
        let seen = |item: &Value| {
            json!([
                item["name"],
                item["used"],
                item["left"],
                item["shared"],
                item["key"]
            ])
        };
        items.map(seen).collect()
    };
    let own = bob.get("/api/v1/me/limits").await.ok();
    let expected = json!([
        ["daily", 1.0, 999.0, false, null],
        ["keys", 0.0, 2.0, false, "bob-key"],
        ["money", 0.25, 1.75, false, null],
        ["store", 4.0, 6.0, true, null],
    ]);
    assert_eq!(seen(&own), expected);
    let text = own.to_string();
    assert!(!text.contains("ada") && !text.contains("payroll"), "{text}");
    let renews_at: jiff::Timestamp = own["items"][0]["renews_at"].as_str().unwrap().parse().unwrap();
    let minutes = renews_at.duration_since(jiff::Timestamp::now()).as_mins();
    assert!((23 * 60..25 * 60).contains(&minutes), "{own}");

    let elsewhere = node.scratch().join("elsewhere");
    let usage = ["limit", "usage", "--node", &node.url("")];
    let table = cli::run_with_key(&elsewhere, Some(&bobs_key), &usage).await.ok();
    let daily = table.lines().find(|line| line.starts_with("daily")).unwrap();
    let words: Vec<&str> = daily.split_whitespace().collect();
    assert_eq!(words[5..8], ["1", "999", "in"], "{table}");

    for path in ["/api/v1/users/ada/limits", "/api/v1/limits"] {
        assert_eq!(bob.get(path).await.status, 403, "{path}");
    }
    let adas = node
        .cli(&["limit", "usage", "--user", "ada", "--json"])
        .await
        .json();
    assert_eq!(seen(&adas)[0], json!(["adas", 3.0, 6.0, false, null]));
    assert_eq!(seen(&adas)[1], json!(["daily", 3.0, 997.0, false, null]));
    assert_eq!(node.api.get("/api/v1/users/eve/limits").await.status, 404);
}

#[tokio::test]
async fn a_user_is_shown_with_limits_keys_rights_and_only_her_own_calls() {
    let (node, _upstream) = shop().await;
    let (ada, _) = user(&node, "ada").await;
    for line in [
        "limit set few --calls 5/day --user ada",
        "access deny user:ada shop --tool hurry",
        "key add old --user ada",
        "key revoke old",
    ] {
        node.cli(&Vec::from_iter(line.split(' '))).await.ok();
    }
    // A key that has Ada's name, and is not hers.
    let namesake = node.cli(&["key", "add", "ada"]).await.ok();
    let namesake = node.api.with_key(Some(namesake.trim()));
    for api in [&ada, &ada, &namesake] {
        let hello = json!({ "arguments": { "text": "hello" } });
        api.post(CALL, &hello).await.ok();
    }
    eventually("the calls in the history", Duration::from_secs(60), async || {
        let history = node.api.get("/api/v1/call-history?server=shop").await.ok();
        (history["total"]["calls"] == 3).then_some(())
    })
    .await;

    let shown = node.cli(&["user", "show", "old"]).await.ok();
    let rules = node.api.get("/api/v1/access/rules").await.ok();
    for part in [
        "ada: An active person with the role user.",
        "key:ada has or had one of this client's names",
        "The key old was revoked",
        "ada-key",
        "except hurry",
        rules["items"][0]["id"].as_str().unwrap(),
        "2 calls in the last 24 hours",
    ] {
        assert!(shown.contains(part), "{part}: {shown}");
    }
    assert_eq!(shown.matches("shop__echo").count(), 2, "{shown}");
    let few = shown.lines().find(|line| line.starts_with("few")).unwrap();
    assert_eq!(
        Vec::from_iter(few.split_whitespace())[5..7],
        ["2", "3"],
        "{shown}"
    );
    let other = node.cli(&["user", "show", "key:ada", "--json"]).await.json();
    assert_eq!(other["calls"]["total"]["calls"], 1, "{other}");
    assert_eq!(other["revoked_keys"], json!([]));
    for (caller, calls) in [("user:ada", 2), ("key:ada", 1), ("key:ada-key", 2), ("ada", 3)] {
        let path = format!("/api/v1/call-records?server=shop&caller={caller}");
        let records = node.api.get(&path).await.ok();
        assert_eq!(records["items"].as_array().unwrap().len(), calls, "{caller}");
    }
    assert_eq!(node.cli(&["user", "show", "eve"]).await.code, Some(1));

    let operator = node.cli(&["key", "add", "ops", "--role", "operator"]).await.ok();
    let operator = node.api.with_key(Some(operator.trim()));
    let seen = operator.get("/api/v1/users/ada-key/summary").await.ok();
    assert_eq!(
        json!([seen["name"], seen["user"], seen["keys"]]),
        json!(["ada-key", null, []])
    );
    for filter in ["call-history?client", "call-history/calls?caller"] {
        let of_user = operator.get(&format!("/api/v1/{filter}=user:ada")).await;
        of_user.problem(403, "T4002");
    }
    for (caller, calls) in [("ada", 1), ("*da", 1), ("ada-key", 2), ("key:ada-key", 2)] {
        let path = format!("/api/v1/call-history/calls?server=shop&caller={caller}");
        let records = operator.get(&path).await.ok();
        assert_eq!(records["items"].as_array().unwrap().len(), calls, "{caller}");
    }
    for (api, text) in [
        (&operator, "admin set a limit."),
        (&node.api, "admin set a limit: few."),
    ] {
        let events = api.get("/api/v1/events?kind=change").await.ok().to_string();
        assert!(events.contains(text), "{events}");
        assert_eq!(events.contains("few"), text.contains("few"), "{events}");
    }
}

#[tokio::test]
async fn a_question_that_a_limit_refuses_leaves_one_record() {
    let (node, _upstream) = shop().await;
    node.cli(&["limit", "set", "one", "--calls", "1/day"]).await.ok();
    let hello = json!({ "arguments": { "text": "hello" } });
    node.api.post(CALL, &hello).await.ok();
    let question = json!({ "text": "echo the text \"hello\"" });
    let asked = node.api.post("/api/v1/ask", &question).await.ok();
    let approval = json!({ "text": "yes", "conversation_id": asked["conversation_id"] });
    let answer = node.api.post("/api/v1/ask", &approval).await;
    assert!(answer.text.contains("T4013"), "{answer:?}");
    let refused = node.api.get("/api/v1/call-records?outcome=refused").await.ok();
    assert_eq!(refused["items"].as_array().unwrap().len(), 1, "{refused:#}");
}

#[tokio::test]
async fn a_restart_keeps_what_is_left_of_a_limit() {
    let (mut node, _upstream) = shop().await;
    node.cli(&["limit", "set", "daily", "--calls", "1000/day"])
        .await
        .ok();
    let hello = json!({ "arguments": { "text": "hello" } });
    node.api.post(CALL, &hello).await.ok();
    assert_eq!(node.stop(std::time::Duration::from_secs(30)).await, Some(0));
    node.start_again().await;
    let listed = node.api.get("/api/v1/limits").await.ok();
    assert_eq!(listed["items"][0]["usage"]["amount"], 1.0, "{listed}");
}

#[tokio::test]
async fn a_limit_on_a_virtual_server_counts_the_calls_through_it() {
    let (node, upstream) = shop().await;
    let desk = json!({ "items": [{ "server": "shop", "name": "echo", "as": "say" }] });
    node.api.put("/api/v1/virtual/desk", &desk).await.ok();
    for limit in [
        "a-desk --calls 2/day --server desk",
        "b-renamed --calls 9/day --server desk --tool say",
        "c-money --cost 9/day --price desk__say=2 --price shop__*=1",
        "d-shop --calls 9/day --server shop",
    ] {
        let line: Vec<&str> = ["limit", "set"].into_iter().chain(limit.split(' ')).collect();
        node.cli(&line).await.ok();
    }
    let before = upstream.calls();
    for era in Era::BOTH.into_iter().chain(Era::BOTH) {
        let client = node.mcp("/mcp/virtual/desk", era).await;
        client.call_tool(CallToolRequestParams::new("say")).await.unwrap();
    }
    assert_eq!(upstream.calls(), before + 2);
    let hello = json!({ "arguments": { "text": "hello" } });
    node.api.post(CALL, &hello).await.ok();
    let listed = node.api.get("/api/v1/limits").await.ok();
    let items = listed["items"].as_array().unwrap().iter();
    let used: Value = items.map(|item| item["usage"]["amount"].clone()).collect();
    assert_eq!(used, json!([2.0, 2.0, 5.0, 3.0]));
}

async fn key_of(node: &Node, name: &str, role: &str, scope: Value) -> Api {
    let new = json!({ "name": name, "role": role, "scope": scope });
    let made = node.api.post("/api/v1/keys", &new).await.ok();
    node.api.with_key(made["key"].as_str())
}

/// Calls `echo`, and returns the path of the call's record.
async fn recorded(node: &Node, caller: &Api, text: &str) -> String {
    caller.post(CALL, &json!({ "arguments": { "text": text } })).await;
    let page = node
        .api
        .get("/api/v1/call-records?server=shop&limit=1")
        .await
        .ok();
    format!(
        "/api/v1/call-records/{}",
        page["items"][0]["id"].as_str().unwrap()
    )
}

async fn assert_explained(api: &Api, path: &str, kind: Option<&str>, words: &str) {
    let explained = api.get(path).await.ok();
    assert_eq!(explained["decider"]["kind"].as_str(), kind, "{explained:#}");
    let sentence = explained["sentence"].as_str().unwrap();
    assert!(sentence.contains(words), "{sentence}");
}

#[tokio::test]
async fn a_call_names_the_rule_key_or_approver_that_decided_it() {
    let (node, _upstream) = shop().await;
    let admin = &node.api;
    let ada = key_of(&node, "ada", "user", json!({})).await;
    let operator = key_of(&node, "olga", "operator", json!({})).await;
    let set_rule = async |effect: &str, tool: &str| {
        let rule = json!({ "name": "house-rule", "effect": effect, "callers": ["key:ada"], "servers": ["shop"], "tools": [tool] });
        admin.post("/api/v1/access/rules", &rule).await.ok()
    };
    let answered = recorded(&node, &ada, "hello").await;
    assert_explained(admin, &answered, None, "The server answered the call.").await;

    set_rule("deny", "echo").await;
    let denied = recorded(&node, &ada, "hello").await;
    set_rule("allow", "wait").await;
    let closed = recorded(&node, &ada, "hello").await;
    assert_explained(admin, &closed, Some("rule"), "\"house-rule\" closed the server").await;
    // The rule has another effect now.
    assert_explained(admin, &denied, Some("rule"), "\"house-rule\" denied it").await;
    assert_explained(&operator, &denied, None, "the caller had no right to it").await;
    assert!(!operator.get(&denied).await.text.contains("house-rule"));
    ada.get(&denied).await.problem(403, "T4002");

    let id = denied.rsplit('/').next().unwrap();
    let listed = node.cli(&["call", "list"]).await.ok();
    assert!(
        listed.contains(id) && listed.contains("rule house-rule"),
        "{listed}"
    );
    let shown = node.cli(&["call", "show", id]).await.ok();
    assert!(
        shown.starts_with("Troupe refused the call, because access rule"),
        "{shown}"
    );
    node.wait_audited("action=calls", id).await;

    let rule = set_rule("ask", "echo").await;
    node.cli(&["access", "allow", "everyone", "shop"]).await.ok();
    let reject = async {
        let pending = async || {
            let approvals = admin.get("/api/v1/approvals").await.ok();
            approvals["items"][0]["id"].as_str().map(str::to_owned)
        };
        let id = eventually("the approval", Duration::from_secs(60), pending).await;
        node.cli(&["approval", "reject", &id]).await.ok();
    };
    let (rejected, ()) = tokio::join!(recorded(&node, &ada, "hello"), reject);
    assert_explained(admin, &rejected, Some("approver"), "admin rejected it").await;

    let rule = format!("/api/v1/access/rules/{}", rule["id"].as_str().unwrap());
    admin.delete(&rule).await.ok();
    assert_explained(
        admin,
        &denied,
        None,
        "denied it. The rule has been removed since.",
    )
    .await;

    let waiter = key_of(&node, "waiter", "user", json!({ "tools": ["wait"] })).await;
    let restricted = recorded(&node, &waiter, "hello").await;
    assert_explained(admin, &restricted, Some("key"), "\"waiter\" was restricted").await;
    admin
        .get("/api/v1/call-records/01KB3Z5V9G8M4N2P6Q7R8S9T0W")
        .await
        .problem(404, "T1003");
}

#[tokio::test]
async fn a_call_names_the_guard_or_limit_that_decided_it() {
    let (node, _upstream) = shop().await;
    let admin = &node.api;
    let operator = key_of(&node, "olga", "operator", json!({})).await;
    for (place, words) in [
        ("arguments", "in the arguments."),
        ("results", "after the server had run the call"),
    ] {
        let guard = [
            "guard", "set", "privacy", "--find", "email", "--action", "refuse", "--place", place,
        ];
        node.cli(&guard).await.ok();
        let refused = recorded(&node, admin, "write to ada@example.org").await;
        assert_explained(admin, &refused, Some("guard"), words).await;
        assert!(!operator.get(&refused).await.text.contains("privacy"));
        node.cli(&["guard", "remove", "privacy"]).await.ok();
        assert_explained(admin, &refused, None, "The guard has been removed since.").await;
    }

    node.cli(&["limit", "set", "few", "--calls", "1/day"]).await.ok();
    recorded(&node, admin, "hello").await;
    let limited = recorded(&node, admin, "hello").await;
    assert_explained(&operator, &limited, None, "a limit did not admit it").await;
    node.cli(&["limit", "set", "few", "--calls", "5/day"]).await.ok();
    let words = "\"few\" (1 call per day) was reached.";
    assert_explained(admin, &limited, Some("limit"), words).await;
}

#[tokio::test]
async fn a_call_names_the_default_that_closed_its_server() {
    let node = Node::start().await;
    let upstream = HttpUpstream::start().await;
    node.cli(&["access", "default", "closed", "--yes"]).await.ok();
    let server = json!({ "name": "shop", "url": upstream.url });
    node.api.post("/api/v1/servers", &server).await.ok();
    node.wait_online("shop").await;
    let operator = key_of(&node, "olga", "operator", json!({})).await;
    let closed = recorded(&node, &operator, "hello").await;
    assert_explained(&node.api, &closed, Some("default"), "closed by default").await;
}
