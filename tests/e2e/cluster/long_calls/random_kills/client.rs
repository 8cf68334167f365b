//! Clients that are killed at random moments. A killed client closes its half of the connection and reads what the node
//! had sent already. A result that the node has handed over therefore always counts as received, and is never asked for again.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use fastrand::Rng;
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use troupe_tests::cluster::SETTLED_WITHIN;

use super::super::caller::{MODERN, is_unknown, modern_request, text};
use super::now_ms;

/// Longer than the second for which a call may have no record.
const TOOL_MS_MAX: u64 = 2_500;
const REPEAT_AFTER: Duration = Duration::from_millis(100);
/// The code of a call that has taken effect, and whose result no node has.
const RESULT_LOST: &str = "T3024";

/// A call with its own entry, as its client saw it.
#[derive(Debug)]
pub struct Call {
    pub entry: String,
    pub has_option: bool,
    /// Only calls with the option have several.
    pub attempts: Vec<Attempt>,
}

#[derive(Debug)]
pub struct Attempt {
    pub node: usize,
    pub sent_ms: i64,
    pub ended_ms: i64,
    pub is_client_killed: bool,
    /// Null if none arrived.
    pub response: Value,
}

impl Call {
    pub fn last(&self) -> &Attempt {
        self.attempts.last().unwrap()
    }

    pub fn has_result(&self) -> bool {
        text(&self.last().response) == format!("booked {}", self.entry)
    }

    pub fn is_unknown(&self) -> bool {
        is_unknown(&self.last().response)
    }
}

pub struct Client {
    pub nodes: Vec<SocketAddr>,
    pub key: String,
}

impl Client {
    /// Makes a call. With the option, repeats it until it has a result or an unknown outcome.
    pub async fn call(&self, number: u64, mut random: Rng) -> Call {
        let server = ["ledger", "remote"][random.usize(..2)];
        let tool = ["book", "book_patiently", "book_plainly", "book_plainly"][random.usize(..4)];
        let tool = format!("{server}__{tool}");
        let mut call = Call {
            entry: format!("{number}-{tool}"),
            has_option: !tool.ends_with("plainly"),
            attempts: Vec::new(),
        };
        let arguments = json!({ "entry": call.entry, "ms": random.u64(..TOOL_MS_MAX) });
        let request = self.request(&tool, &arguments);
        let began = Instant::now();
        loop {
            call.attempts.push(self.attempt(&request, &mut random).await);
            if !call.has_option || call.has_result() || call.is_unknown() {
                return call;
            }
            let is_lost = call.last().response.to_string().contains(RESULT_LOST);
            assert!(
                !is_lost && began.elapsed() < SETTLED_WITHIN,
                "no outcome: {call:#?}"
            );
            tokio::time::sleep(REPEAT_AFTER).await;
        }
    }

    /// In HTTP/1.0, a response has no chunks and ends with its connection.
    fn request(&self, tool: &str, arguments: &Value) -> String {
        let params = json!({ "name": tool, "arguments": arguments });
        let body = modern_request("tools/call", params, &json!({})).to_string();
        format!(
            "POST /mcp HTTP/1.0\r\nhost: 127.0.0.1\r\nauthorization: Bearer {}\r\ncontent-type: application/json\r\n\
             accept: application/json, text/event-stream\r\nmcp-protocol-version: {MODERN}\r\nmcp-method: tools/call\r\n\
             mcp-name: {tool}\r\ncontent-length: {}\r\n\r\n{body}",
            self.key,
            body.len()
        )
    }

    async fn attempt(&self, request: &str, random: &mut Rng) -> Attempt {
        let mut node = random.usize(..self.nodes.len());
        let mut patience = SETTLED_WITHIN;
        if random.u8(..4) == 0 {
            patience = Duration::from_millis(random.u64(..TOOL_MS_MAX));
        }
        // Only one node is down at a time.
        let mut connected = TcpStream::connect(self.nodes[node]).await;
        if connected.is_err() {
            node = (node + 1) % self.nodes.len();
            connected = TcpStream::connect(self.nodes[node]).await;
        }
        let mut stream = connected.expect("the next node listens");
        let sent_ms = now_ms();
        let mut bytes = Vec::new();
        // Errors mean that the node was killed. The bytes that arrived before still count.
        let _ = stream.write_all(request.as_bytes()).await;
        let read = tokio::time::timeout(patience, drain(&mut stream, &mut bytes));
        let is_client_killed = read.await.is_err();
        if is_client_killed {
            assert!(
                patience < SETTLED_WITHIN,
                "node-{node} does not respond to {request}"
            );
            let _ = stream.shutdown().await;
            let rest = tokio::time::timeout(SETTLED_WITHIN, drain(&mut stream, &mut bytes));
            rest.await.expect("the node closes the connection");
        }
        let response = response_in(&String::from_utf8_lossy(&bytes));
        Attempt {
            node,
            sent_ms,
            ended_ms: now_ms(),
            is_client_killed,
            response,
        }
    }
}

async fn drain(stream: &mut TcpStream, bytes: &mut Vec<u8>) {
    while stream.read_buf(bytes).await.is_ok_and(|count| count > 0) {}
}

/// The body as JSON, or the last event of the stream.
fn response_in(received: &str) -> Value {
    let mut lines = received
        .lines()
        .rev()
        .map(|line| line.trim_start_matches("data: "));
    let message = lines.find(|line| line.starts_with('{')).unwrap_or_default();
    serde_json::from_str(message).unwrap_or_default()
}
