//! Clients that were not written for Troupe: the MCP Inspector, and the official SDKs for Python and TypeScript.

use std::process::Stdio;
use std::time::Duration;

use futures::future::join_all;
use serde_json::{Value, json};
use tokio::process::Command;
use troupe_tests::conformance::Fixture;
use troupe_tests::mcp::{self, Era};
use troupe_tests::{Node, binary, eventually, parts};

const FIXTURE: &str = env!("CARGO_BIN_EXE_conformance-server");
/// Timeout of a client in another language.
const CLIENT_WITHIN: Duration = Duration::from_secs(240);
/// Timeout for events that need no request, on a busy machine.
const PATIENCE: Duration = Duration::from_secs(60);

/// The command line of the inspector for a server, given by its address or command, and a request such as `tools/call
/// --tool-name NAME`.
fn inspecting(inspector: &[String], node: &Node, server: &[String], request: &str) -> Command {
    let mut command = Command::new(&inspector[0]);
    command.args(&inspector[1..]).args(server);
    command.args(["--format", "json", "--method"]);
    // A separate home folder, so that it uses no other files.
    command.args(request.split(' ')).env("HOME", node.scratch());
    command.kill_on_drop(true);
    command
}

#[tokio::test]
async fn the_inspector_uses_every_endpoint() {
    let Some(inspector) = parts::inspector() else {
        return;
    };
    let node = Node::start().await;
    let _fixture = Fixture::start_at(&node, "fixture", FIXTURE, "both").await;
    let key = format!("Authorization: Bearer {}", node.key);
    let http = |path: &str, transport: &str, era: &str| {
        let server = format!("--server-url {} --transport {transport}", node.url(path));
        let options = format!("{server} --protocol-era {era} --header");
        let mut arguments: Vec<String> = options.split(' ').map(str::to_owned).collect();
        arguments.push(key.clone());
        arguments
    };
    let connect = format!(
        "{} connect fixture --data {}",
        binary::path().display(),
        node.data().display()
    );
    let connect = connect.split(' ').map(str::to_owned).collect();
    let call = "tools/call --tool-name test_simple_text";
    let text = "This is a simple text response";
    let mut requests = vec![
        (connect, call, text),
        (http("/mcp/servers/fixture/sse", "sse", "legacy"), call, text),
    ];
    for era in ["legacy", "modern"] {
        let all = || http("/mcp", "http", era);
        let one = || http("/mcp/servers/fixture", "http", era);
        requests.extend([
            (all(), "tools/list", "fixture__test_simple_text"),
            (all(), "tools/call --tool-name fixture__test_simple_text", text),
            (one(), call, text),
            (
                one(),
                "resources/read --uri test://static-text",
                "the static text resource",
            ),
            (
                one(),
                "prompts/get --prompt-name test_simple_prompt",
                "simple prompt for testing",
            ),
        ]);
    }
    let checks = requests.iter().map(|(server, request, expected)| {
        let mut command = inspecting(&inspector, &node, server, request);
        async move {
            let output = command.output().await.expect("the inspector runs");
            let printed = String::from_utf8_lossy(&output.stdout);
            assert!(printed.contains(expected), "{server:?} {request}: {output:?}");
        }
    });
    join_all(checks).await;

    // The inspector can only cancel by exiting, which cancels the call of a modern client.
    let waits = async || {
        let counts = node.call_tool("fixture", "test_waits", json!({})).await;
        counts["content"][0]["text"].as_str().unwrap().to_owned()
    };
    let server = http("/mcp/servers/fixture", "http", "modern");
    let wait = "tools/call --tool-name test_wait_until_cancelled";
    let mut caller = inspecting(&inspector, &node, &server, wait)
        .stdout(Stdio::null())
        .spawn()
        .expect("the inspector runs");
    let begun = async || waits().await.contains(r#""waiting":1"#).then_some(());
    eventually("the inspector's call", PATIENCE, begun).await;
    caller.kill().await.unwrap();
    let ended = async || waits().await.contains(r#""cancelled":1"#).then_some(());
    eventually("the call cancelled at the server", PATIENCE, ended).await;
}

#[tokio::test]
async fn a_client_finds_and_calls_tools_without_listing_thousands() {
    let Some(time) = parts::time() else { return };
    let node = Node::start().await;
    node.add_server("time", &time).await;
    let client = node.mcp("/mcp", Era::Modern).await;
    let found = mcp::call(
        &client,
        "find_tools",
        json!({ "query": "current time in a city" }),
    )
    .await
    .unwrap();
    assert!(format!("{found:?}").contains("get_current_time"), "{found:?}");
    let call =
        json!({ "server": "time", "tool": "get_current_time", "arguments": { "timezone": "Asia/Tokyo" } });
    let result = mcp::call(&client, "call_tool", call).await.unwrap();
    assert!(format!("{result:?}").contains("+09:00"), "{result:?}");
    let call = json!({ "name": "time__get_current_time", "arguments": { "timezone": "Asia/Tokyo" } });
    let result = mcp::call(&client, "call_tool", call).await.unwrap();
    assert!(format!("{result:?}").contains("+09:00"), "{result:?}");
    client.cancel().await.unwrap();
}

#[tokio::test]
async fn an_unknown_tool_or_server_is_named_in_the_error() {
    let Some(time) = parts::time() else { return };
    let node = Node::start().await;
    node.add_server("time", &time).await;
    for era in Era::BOTH {
        let client = node.mcp("/mcp", era).await;
        let error = mcp::call(&client, "time__no_such_tool", json!({})).await;
        assert!(
            format!("{error:?}").contains("no_such_tool"),
            "{era:?}: {error:?}"
        );
        let refused = mcp::try_connect(&node.url("/mcp/servers/nobody"), Some(&node.key), era).await;
        assert!(refused.is_err(), "{era:?}: a server that is not registered");
    }
}

#[tokio::test]
async fn many_clients_share_one_server_at_once() {
    const CLIENTS: usize = 16;
    const CALLS: usize = 8;
    let Some(everything) = parts::everything() else {
        return;
    };
    let node = Node::start().await;
    node.add_server("everything", &everything).await;
    let url = node.url("/mcp/servers/everything");
    let work = (0..CLIENTS).map(|client_number| {
        let url = url.clone();
        let key = node.key.clone();
        async move {
            let era = Era::BOTH[client_number % 2];
            let client = mcp::connect(&url, Some(&key), era).await;
            for call_number in 0..CALLS {
                let message = format!("client {client_number} call {call_number}");
                let result = mcp::call(&client, "echo", json!({ "message": message }))
                    .await
                    .unwrap();
                assert!(
                    mcp::text(&result).contains(&message),
                    "answers were mixed up: {result:?}"
                );
            }
            client.cancel().await.unwrap();
        }
    });
    futures::future::join_all(work).await;
}

/// Runs a client in another language with the fixture through a node; returns its report.
pub async fn run_client(client: &[String], arguments: &[&str], node: &Node) -> Value {
    let mut command = Command::new(&client[0]);
    command.args(&client[1..]).args(arguments);
    command.env("HOME", node.scratch()).kill_on_drop(true);
    let output = tokio::time::timeout(CLIENT_WITHIN, command.output()).await;
    let output = output.expect("the client ends").expect("the client runs");
    let printed = String::from_utf8_lossy(&output.stdout);
    assert!(
        output.status.success(),
        "{client:?} {arguments:?}: {printed}\n{}\n{}",
        String::from_utf8_lossy(&output.stderr),
        node.log()
    );
    serde_json::from_str(&printed).unwrap_or_else(|error| panic!("{error} in {printed}"))
}

/// Asserts that a client has listed, called, received progress, read, subscribed, answered a question and cancelled.
fn assert_everything_was_seen(what: &str, seen: &Value) {
    let tools = seen["tools"].as_array().unwrap();
    assert!(tools.contains(&json!("test_simple_text")), "{what}: {seen}");
    assert_eq!(
        seen["text"], "This is a simple text response for testing.",
        "{what}"
    );
    let progress = seen["progress"].as_array().unwrap();
    assert!(progress.len() >= 2, "{what}: {seen}");
    assert!(
        seen["read"].as_str().is_some_and(|text| !text.is_empty()),
        "{what}: {seen}"
    );
    assert_eq!(seen["updated"], true, "{what}");
    assert_eq!(seen["asked"], json!(["who are you?"]), "{what}");
    assert!(
        seen["elicited"].as_str().is_some_and(|text| text.contains("ada")),
        "{what}: {seen}"
    );
    assert_eq!(
        seen["waited"], true,
        "{what}: a call that waits is with the server"
    );
    assert_eq!(seen["call"], "ended", "{what}: its client is not kept waiting");
    assert_eq!(
        seen["cancelled"], true,
        "{what}: the server heard that it was cancelled"
    );
}

/// Each SDK uses a server of the other era, so it reads messages that the node has translated.
#[tokio::test]
async fn the_python_and_typescript_sdks_use_servers_of_the_other_era() {
    let clients = [
        (parts::python_1(), "streamable", "modern", ""),
        (parts::python_1(), "sse", "modern", "/sse"),
        (parts::python_2(), "legacy", "modern", ""),
        (parts::python_2(), "modern", "legacy", ""),
        (parts::typescript(), "legacy", "modern", ""),
        (parts::typescript(), "modern", "legacy", ""),
    ];
    let node = Node::start().await;
    let _legacy = Fixture::start_at(&node, "legacy", FIXTURE, "legacy").await;
    let _modern = Fixture::start_at(&node, "modern", FIXTURE, "modern").await;
    // One client at a time uses a fixture, which counts the cancelled calls of all.
    let use_server = async |other: &str| {
        for (client, era, server, path) in &clients {
            let Some(client) = client else { continue };
            if *server == other {
                let url = node.url(&format!("/mcp/servers/{server}{path}"));
                let seen = run_client(client, &[era, &url, &node.key], &node).await;
                assert_everything_was_seen(&format!("{client:?} {era}, server {server}"), &seen);
            }
        }
    };
    tokio::join!(use_server("legacy"), use_server("modern"));
}
