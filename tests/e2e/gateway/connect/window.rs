//! What `troupe connect` tells nodes about its window, as a mock of a node sees it.

use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::http::{HeaderMap, Method, StatusCode};
use axum::response::{IntoResponse, Response};
use axum::{Json, Router, extract::State};
use serde_json::{Value, json};
use tokio::io::AsyncWriteExt;
use tokio::process::{Child, Command};
use troupe_protocol::mcp::{header, method};
use troupe_tests::{binary, eventually, process};

use super::{Bare, modern};

/// Shorter than the default time between heartbeats, and than the wait for running requests.
const PROMPTLY: Duration = Duration::from_secs(30);

/// The MCP or HTTP method of each request, and its headers.
type Requests = Arc<Mutex<Vec<(String, HeaderMap)>>>;

struct MockNode {
    url: String,
    requests: Requests,
}

impl MockNode {
    async fn start() -> Self {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let requests = Requests::default();
        let router: Router = Router::new().fallback(answer).with_state(Arc::clone(&requests));
        tokio::spawn(async move { axum::serve(listener, router).await });
        Self { url, requests }
    }

    /// Starts `troupe connect` with these options of `env`.
    fn connect(&self, options: &[&str]) -> Bare {
        let mut command = Command::new("env");
        command.args(options).arg(binary::path()).kill_on_drop(true);
        command
            .args(["connect", "--key", "test", "--node"])
            .arg(&self.url);
        Bare::start(command)
    }

    fn received(&self, method: &str) -> Vec<HeaderMap> {
        let requests = self.requests.lock().unwrap();
        let matching = requests.iter().filter(|(name, _)| name == method);
        matching.map(|(_, headers)| headers.clone()).collect()
    }

    async fn wait_received(&self, method: &str, count: usize) {
        eventually(method, PROMPTLY, async || {
            (self.received(method).len() >= count).then_some(())
        })
        .await;
    }

    async fn assert_end_reported(&self, child: &mut Child) -> ExitStatus {
        let status = tokio::time::timeout(PROMPTLY, child.wait()).await;
        assert_eq!(self.received(method::NOTIFICATION_WINDOW_CLOSED).len(), 1);
        status.expect("the command ends").unwrap()
    }
}

async fn answer(
    State(requests): State<Requests>,
    verb: Method,
    headers: HeaderMap,
    body: String,
) -> Response {
    let message: Value = serde_json::from_str(&body).unwrap_or_default();
    let name = message["method"].as_str().unwrap_or(verb.as_str());
    requests.lock().unwrap().push((name.to_owned(), headers));
    if name == "GET" || name == method::SUBSCRIPTIONS_LISTEN {
        return std::future::pending().await;
    }
    if message["id"].is_null() {
        return (StatusCode::ACCEPTED, [(header::WINDOW_HEARTBEAT_MS, "50")]).into_response();
    }
    let result = json!({ "jsonrpc": "2.0", "id": message["id"], "result": {} });
    ([(header::SESSION_ID, "session")], Json(result)).into_response()
}

fn request_line(method: &str) -> String {
    json!({ "jsonrpc": "2.0", "id": 9, "method": method, "params": modern(json!({})) }).to_string()
}

#[tokio::test]
async fn each_request_names_the_window_and_heartbeats_are_outside_the_session() {
    let node = MockNode::start().await;
    let mut client = node.connect(&[]);
    client.ask(1, "initialize", json!({})).await;
    client
        .write(r#"{"jsonrpc":"2.0","method":"notifications/initialized"}"#)
        .await;
    node.wait_received("GET", 1).await;
    node.wait_received(method::NOTIFICATION_WINDOW_OPEN, 3).await;
    client.input = None;
    assert!(node.assert_end_reported(&mut client.child).await.success());

    let window = node.received("DELETE")[0][header::WINDOW].clone();
    for (name, headers) in node.requests.lock().unwrap().iter() {
        assert_eq!(headers[header::WINDOW], window, "{name}");
        if name.starts_with("notifications/troupe/") {
            assert!(!headers.contains_key(header::SESSION_ID), "{name}");
        }
    }
    node.connect(&[]).ask(1, "tools/list", modern(json!({}))).await;
    assert_ne!(node.received("tools/list")[0][header::WINDOW], window);
}

#[tokio::test]
async fn changed_roots_are_forwarded_without_a_session() {
    let node = MockNode::start().await;
    let mut client = node.connect(&[]);
    client
        .write(r#"{"jsonrpc":"2.0","method":"notifications/roots/list_changed"}"#)
        .await;
    client.ask(1, "tools/list", modern(json!({}))).await;
    let forwarded = node.received(method::NOTIFICATION_ROOTS_CHANGED);
    assert_eq!(forwarded[0][header::PROTOCOL_VERSION], "2026-07-28");
}

#[tokio::test]
async fn an_open_subscription_does_not_delay_the_end() {
    let node = MockNode::start().await;
    let mut client = node.connect(&[]);
    client.write(&request_line(method::SUBSCRIPTIONS_LISTEN)).await;
    node.wait_received(method::SUBSCRIPTIONS_LISTEN, 1).await;
    client.input = None;
    assert!(node.assert_end_reported(&mut client.child).await.success());
}

#[tokio::test]
async fn closed_output_ends_the_window_while_the_input_is_open() {
    let node = MockNode::start().await;
    let mut client = node.connect(&[]);
    drop(client.output);
    let line = format!("{}\n", request_line("tools/list"));
    client
        .input
        .as_mut()
        .unwrap()
        .write_all(line.as_bytes())
        .await
        .unwrap();
    assert!(node.assert_end_reported(&mut client.child).await.success());
}

#[tokio::test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs GNU env and /proc")]
async fn a_signal_ends_the_window_unless_it_is_ignored() {
    for (option, signals, ended_by) in [
        ("--default-signal", vec!["HUP"], vec![1]),
        ("--default-signal", vec!["INT"], vec![2]),
        ("--default-signal", vec!["INT", "TERM"], vec![2, 15]),
        ("--default-signal", vec!["TERM"], vec![15]),
        ("--ignore-signal=HUP,INT", vec!["HUP", "INT", "TERM"], vec![15]),
    ] {
        let node = MockNode::start().await;
        let mut client = node.connect(&[option]);
        client.ask(1, "tools/list", modern(json!({}))).await;
        for signal in &signals {
            process::signal(client.child.id().unwrap(), signal);
        }
        let status = node.assert_end_reported(&mut client.child).await;
        let signal = status.signal().expect("an end by a signal");
        assert!(ended_by.contains(&signal), "{signals:?}: {status}");
    }
}

#[tokio::test]
async fn another_member_gets_the_heartbeats_and_the_end_while_the_node_is_down() {
    let mut node = troupe_tests::Node::start().await;
    let mut client = Bare::start(super::connect(&node, &[]));
    client.ask(1, "tools/list", modern(json!({}))).await;
    node.kill().await;
    let member = MockNode::start().await;
    let members = json!({ "urls": [member.url] });
    std::fs::write(node.data().join("members.json"), members.to_string()).unwrap();
    client.input = None;
    assert!(member.assert_end_reported(&mut client.child).await.success());

    let mut client = Bare::start(super::connect(&node, &[]));
    client.ask(1, "tools/list", modern(json!({}))).await;
    member.wait_received(method::NOTIFICATION_WINDOW_OPEN, 3).await;
}
