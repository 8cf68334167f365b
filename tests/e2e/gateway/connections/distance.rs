//! The round trips of calls to a distant HTTPS server. `make bench-distance` runs the benchmark.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use futures::future::join_all;
use serde_json::json;
use tokio::net::TcpListener;
use tokio::time::sleep;
use troupe_tests::forward::Forward;
use troupe_tests::mcp::Era;
use troupe_tests::nginx::Nginx;
use troupe_tests::window::Window;
use troupe_tests::{Api, Node, ServerProcess};

use super::{certificate_files, plain_server};

const ROUND_TRIP: Duration = Duration::from_millis(250);
/// In this time, a node has seen how long a server keeps its connections.
const LEARNED_WITHIN: Duration = Duration::from_secs(75);

struct DistantServer {
    name: String,
    address: SocketAddr,
    line: Forward,
    _process: ServerProcess,
}

impl DistantServer {
    async fn add(node: &Node, files: &[String; 2], name: String, is_http2: bool, idle_ms: u64) -> Self {
        let idle_ms = idle_ms.to_string();
        let mut variables = vec![("CERT", &*files[0]), ("KEY", &*files[1]), ("IDLE_MS", &*idle_ms)];
        variables.extend(is_http2.then_some(("HTTP2", "1")));
        let (process, behind) = plain_server(&variables).await;
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let line = Forward::distant(listener, &behind.to_string(), ROUND_TRIP);
        let url = format!("https://{address}/mcp");
        node.cli(&["server", "add", &name, "--ca-file", &files[0], "--url", &url])
            .await
            .ok();
        Self {
            name,
            address,
            line,
            _process: process,
        }
    }

    /// The number of the call at the server.
    async fn count(&self, window: &mut Window) -> usize {
        let tool = format!("{}__count", self.name);
        window.call(&tool, json!({})).await.parse().unwrap()
    }
}

async fn round_trips<T>(work: impl Future<Output = T>) -> String {
    let began = Instant::now();
    work.await;
    format!("{:.1}", began.elapsed().div_duration_f64(ROUND_TRIP))
}

#[tokio::test]
async fn a_call_after_a_pause_uses_the_same_http2_connection() {
    let node = Node::start().await;
    let server = DistantServer::add(&node, &certificate_files(&node), "far".to_owned(), true, 75_000).await;
    let mut window = Window::open(&node, Era::Legacy).await;
    server.count(&mut window).await;
    let connections = server.line.connections();
    // The pause is what is tested.
    sleep(Duration::from_secs(4)).await;
    assert_eq!(server.count(&mut window).await, 2);
    assert_eq!(server.line.connections(), connections);
}

async fn measure(node: &Node, server: &DistantServer) {
    let mut window = Window::open(node, Era::Legacy).await;
    let first = round_trips(server.count(&mut window)).await;
    let mut later = Vec::new();
    for pause_s in [1, 10, 45] {
        sleep(Duration::from_secs(pause_s)).await;
        later.push(round_trips(server.count(&mut window)).await);
    }
    println!(
        "{}: a window's first call {first}; after 1, 10 and 45 s: {}",
        server.name,
        later.join(", ")
    );
}

async fn measure_nginx(server: &DistantServer) {
    let port = Nginx::free_port();
    let _nginx = Nginx::start_before_https(port, server.address).await.unwrap();
    let api = Api::new(format!("http://127.0.0.1:{port}"), None);
    let call = json!({ "jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": { "name": "root" } });
    api.post("/mcp", &call).await.ok();
    let mut later = Vec::new();
    for pause_s in [1, 10, 45] {
        sleep(Duration::from_secs(pause_s)).await;
        later.push(round_trips(api.post("/mcp", &call)).await);
    }
    println!("nginx, HTTP/1.1: after 1, 10 and 45 s: {}", later.join(", "));
}

/// Calls arrive shortly before, during and after the moment at which the server closes.
async fn call_around_limit(node: &Node, server: &DistantServer, idle_ms: u64) {
    let mut window = Window::open(node, Era::Legacy).await;
    assert_eq!(server.count(&mut window).await, 1);
    let step_ms = if idle_ms > 10_000 { 125 } else { 25 };
    let mut calls = 1;
    for pause_ms in (idle_ms - 375..=idle_ms).step_by(step_ms) {
        sleep(Duration::from_millis(pause_ms)).await;
        calls += 1;
        assert_eq!(
            server.count(&mut window).await,
            calls,
            "{} after {pause_ms} ms",
            server.name
        );
    }
    println!("{}: {calls} calls, none lost or repeated", server.name);
}

#[tokio::test]
#[ignore = "a benchmark"]
async fn round_trips_after_pauses_beside_nginx() {
    let node = Node::start().await;
    let files = certificate_files(&node);
    let mut patient = Vec::new();
    let mut closing = Vec::new();
    for (protocol, is_http2) in [("http1", false), ("http2", true)] {
        patient.push(DistantServer::add(&node, &files, protocol.to_owned(), is_http2, 75_000).await);
        for idle_ms in [2_000, 5_000, 30_000] {
            let name = format!("{protocol}-closes-{idle_ms}");
            closing.push((
                DistantServer::add(&node, &files, name, is_http2, idle_ms).await,
                idle_ms,
            ));
        }
    }
    sleep(LEARNED_WITHIN).await;
    let pauses = async {
        sleep(Duration::from_secs(10)).await;
        tokio::join!(
            join_all(patient.iter().map(|server| measure(&node, server))),
            measure_nginx(&patient[0])
        );
    };
    let limits = closing
        .iter()
        .map(|(server, idle_ms)| call_around_limit(&node, server, *idle_ms));
    tokio::join!(pauses, join_all(limits));
}
