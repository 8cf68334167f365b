//! `run_script` and `wait`, as an MCP client uses them.

use std::time::Duration;

use serde_json::{Value, json};
use troupe_tests::mcp::{self, Client, Era};
use troupe_tests::upstream::HttpUpstream;
use troupe_tests::{Node, eventually};

/// A node with the server `shop`. Its tool `read` is read-only; `echo` and `wait` may change something.
async fn shop() -> (Node, HttpUpstream) {
    let node = Node::start().await;
    let shop = HttpUpstream::start().await;
    node.cli(&["server", "add", "shop", "--url", &shop.url])
        .await
        .ok();
    node.wait_online("shop").await;
    (node, shop)
}

/// Whether the script failed, and its text.
async fn run(client: &Client, code: &str) -> (bool, String) {
    let result = mcp::call(client, "run_script", json!({ "code": code }))
        .await
        .unwrap();
    (result.is_error == Some(true), mcp::text(&result))
}

async fn assert_returns(client: &Client, code: &str, expected: &str) {
    assert_eq!(run(client, code).await, (false, expected.to_owned()), "{code}");
}

async fn assert_fails(client: &Client, code: &str, parts: &[&str]) -> String {
    let (is_error, text) = run(client, code).await;
    assert!(
        is_error && parts.iter().all(|part| text.contains(part)),
        "{code}: {text}"
    );
    text
}

#[tokio::test]
async fn a_script_calls_tools_by_every_way_in() {
    let (node, shop) = shop().await;
    let code = "const all = await Promise.all([1, 2, 3].map(n => call('shop__read', {text: `[${n}]`})));
        return all.flat()";
    for era in Era::BOTH {
        for path in ["/mcp", "/mcp/servers/troupe"] {
            assert_returns(&node.mcp(path, era).await, code, "[1,2,3]").await;
        }
    }
    let client = node.mcp("/mcp", Era::Modern).await;
    let arguments = json!({ "code": code });
    let wrapped = json!({ "server": "troupe", "tool": "run_script", "arguments": arguments });
    let called = mcp::call(&client, "call_tool", wrapped).await.unwrap();
    assert_eq!(mcp::text(&called), "[1,2,3]");
    let printed = node
        .cli(&["tool", "call", "troupe", "run_script", &arguments.to_string()])
        .await
        .ok();
    assert!(printed.contains("[1,2,3]"), "{printed}");
    assert_eq!(shop.calls(), 18);
    eventually("a record of each call", Duration::from_secs(20), async || {
        let records = node.api.get("/api/v1/call-records?server=shop").await.ok();
        (records["items"].as_array()?.len() == 18).then_some(())
    })
    .await;

    let code = "await call('troupe__wait', {seconds: 1}); file('a b.csv', 'n'); file('c.png', 'AAAA', {base64: true})";
    let result = mcp::call(&client, "run_script", json!({ "code": code }))
        .await
        .unwrap();
    let result: Value = serde_json::to_value(result).unwrap();
    assert_eq!(result["content"][1]["resource"]["uri"], "file:///a%20b.csv");
    assert_eq!(result["content"][2]["resource"]["mimeType"], "image/png");

    node.cli(&["guard", "set", "links", "--keep-results-over", "10000"])
        .await
        .ok();
    let code = "return (await call('shop__read', {text: 'x'.repeat(50000)})).length";
    assert_returns(&client, code, "50000").await;
}

#[tokio::test]
async fn a_script_that_asks_for_too_much_ends_with_the_reason() {
    let (node, shop) = shop().await;
    let client = node.mcp("/mcp", Era::Legacy).await;
    let fetch = format!("await fetch('{}')", shop.url);
    for (code, reason) in [
        (
            "print('begun'); try { for (;;) {} } catch {}",
            "5 s of processor time\nbegun",
        ),
        (
            "const all = []; for (;;) all.push(new ArrayBuffer(1 << 24))",
            "256 MiB of memory",
        ),
        ("require('fs').readFileSync('notes.txt')", "no files, network"),
        (fetch.as_str(), "no files, network"),
        ("await call('run_script', {code: '1'})", "cannot run a script"),
        (
            "await call('call_tool', {name: 'run_script', arguments: {code: '1'}})",
            "cannot run a script",
        ),
    ] {
        assert_fails(&client, code, &[reason]).await;
    }
}

#[tokio::test]
async fn a_script_has_the_rights_of_its_caller_and_reports_its_changes() {
    let (node, shop) = shop().await;
    let rule = json!({ "effect": "deny", "callers": ["everyone"], "servers": ["shop"], "tools": ["wait"] });
    node.api.post("/api/v1/access/rules", &rule).await.ok();
    // A script is not destructive by itself.
    let rule = json!({ "effect": "deny", "callers": ["everyone"], "servers": ["troupe"], "annotations": ["destructive"] });
    node.api.post("/api/v1/access/rules", &rule).await.ok();
    let key = node.cli(&["key", "add", "small"]).await.ok();
    let client = mcp::connect(&node.url("/mcp"), Some(key.trim()), Era::Modern).await;
    let code =
        "await call('shop__read'); await call('shop__echo', {text: 'paid'});\nawait call('shop__wait')";
    let changes = "(1):\n- shop__echo {\"text\":\"paid\"}: done";
    let report = assert_fails(&client, code, &["line 2: Error: shop__wait", changes]).await;
    assert!(!report.contains("shop__read"), "{report}");
    assert_eq!(shop.calls(), 2);
    let (is_error, text) = run(
        &client,
        "await call('shop__echo', {text: 'fail'}).catch(() => {})",
    )
    .await;
    assert!(
        !is_error && text.contains("it may have changed something"),
        "{text}"
    );

    let items = json!({ "items": [
        { "server": "troupe", "name": "run_script", "timeout_ms": 3000 },
        { "server": "shop", "name": "echo", "as": "greet", "fixed": { "text": "hello" } },
        { "server": "shop", "name": "read" },
    ] });
    node.api.put("/api/v1/virtual/desk", &items).await.ok();
    let client = mcp::connect(&node.url("/mcp/virtual/desk"), Some(key.trim()), Era::Legacy).await;
    assert_returns(&client, "return call('greet')", "hello").await;
    assert_fails(&client, "await call('greet', {text: 'other'})", &["text"]).await;
    assert_fails(&client, "await call('shop__echo')", &["desk has no tool"]).await;
    let late = "await call('greet'); await call('read', {ms: 30000})";
    assert_fails(&client, late, &["time limit", "greet {}: done", "interrupted"]).await;
}
