//! An MCP server over HTTP (modern era) within the test's own process: it lives as long as the test wants, whatever
//! becomes of the nodes. Its tools: `echo` (`text`; "fail" is an error), `wait` (`ms`), and `read` (`ms`), which says that it changes nothing.
//! A call with `"held": true` waits for [`HttpUpstream::release`], and one with `"status": "503 Down"` gets that HTTP status.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Notify;
use tokio::task::JoinHandle;

/// A running server; it ends when dropped.
pub struct HttpUpstream {
    /// Where it is reached, as a server's address is given to a node.
    pub url: String,
    seen: Arc<Seen>,
    serving: JoinHandle<()>,
}

/// What has arrived.
#[derive(Default)]
struct Seen {
    calls: AtomicU64,
    traceparents: Mutex<Vec<Traceparents>>,
    released: Notify,
}

/// The `traceparent` of a tool call: that of the HTTP request, and that in `_meta`.
pub type Traceparents = [Option<String>; 2];

/// A request as it is read from a connection.
struct Request {
    is_post: bool,
    traceparent: Option<String>,
    body: Vec<u8>,
}

impl HttpUpstream {
    /// Starts on a free port of the loopback address.
    pub async fn start() -> Self {
        Self::start_at(IpAddr::V4(Ipv4Addr::LOCALHOST)).await
    }

    /// Starts on a free port of this address.
    pub async fn start_at(address: IpAddr) -> Self {
        Self::start_on(SocketAddr::new(address, 0)).await
    }

    /// Starts on this address and port, such as those of a server that ended.
    pub async fn start_on(address: SocketAddr) -> Self {
        let listener = TcpListener::bind(address).await;
        let listener = listener.expect("a free port");
        let url = format!("http://{}/mcp", listener.local_addr().expect("its address"));
        let seen = Arc::<Seen>::default();
        let noted = Arc::clone(&seen);
        let serving = tokio::spawn(async move {
            let mut connections = tokio::task::JoinSet::new();
            while let Ok((stream, _)) = listener.accept().await {
                connections.spawn(serve(stream, Arc::clone(&noted)));
            }
        });
        Self { url, seen, serving }
    }

    /// How many tool calls arrived.
    pub fn calls(&self) -> u64 {
        self.seen.calls.load(Ordering::Relaxed)
    }

    /// Lets one held call end.
    pub fn release(&self) {
        self.seen.released.notify_one();
    }

    /// What the tool calls said of their traces.
    pub fn traceparents(&self) -> Vec<Traceparents> {
        self.seen.traceparents.lock().expect("no panic").clone()
    }
}

impl Drop for HttpUpstream {
    fn drop(&mut self) {
        self.serving.abort();
    }
}

/// Requests of one connection, one after the other.
async fn serve(stream: TcpStream, seen: Arc<Seen>) {
    let _ = stream.set_nodelay(true);
    let mut stream = BufReader::new(stream);
    while let Some(request) = request(&mut stream).await {
        let message: Value = serde_json::from_slice(&request.body).unwrap_or_default();
        if message["method"] == "tools/call" {
            let of_message = message["params"]["_meta"]["traceparent"].as_str();
            let traceparents = [request.traceparent, of_message.map(str::to_owned)];
            seen.traceparents.lock().expect("no panic").push(traceparents);
        }
        if message["params"]["arguments"]["held"] == true {
            seen.released.notified().await;
        }
        let (status, answer) = match message["params"]["arguments"]["status"].as_str() {
            Some(status) => (status, "Try again next month".to_owned()),
            None if !request.is_post => ("405 Method Not Allowed", String::new()),
            None if message["id"].is_null() => ("202 Accepted", String::new()),
            None => ("200 OK", answer(&message, &seen.calls).await.to_string()),
        };
        let whole = format!(
            "HTTP/1.1 {status}\r\ncontent-type: application/json\r\ncontent-length: {}\r\n\r\n{answer}",
            answer.len()
        );
        let sent = stream.get_mut().write_all(whole.as_bytes());
        if sent.await.is_err() {
            return;
        }
    }
}

/// The next request. Nothing when the connection ended.
async fn request(stream: &mut BufReader<TcpStream>) -> Option<Request> {
    let mut line = String::new();
    let mut traceparent = None;
    let mut first = String::new();
    let mut length = 0;
    loop {
        line.clear();
        if stream.read_line(&mut line).await.ok()? == 0 {
            return None;
        }
        let header = line.trim_end().to_ascii_lowercase();
        if header.is_empty() {
            break;
        }
        if first.is_empty() {
            first.clone_from(&header);
        }
        if let Some(value) = header.strip_prefix("content-length:") {
            length = value.trim().parse().ok()?;
        }
        if let Some(value) = header.strip_prefix("traceparent:") {
            traceparent = Some(value.trim().to_owned());
        }
    }
    let mut body = vec![0; length];
    stream.read_exact(&mut body).await.ok()?;
    Some(Request {
        is_post: first.starts_with("post"),
        traceparent,
        body,
    })
}

async fn answer(message: &Value, calls: &AtomicU64) -> Value {
    let params = &message["params"];
    let result = match message["method"].as_str().unwrap_or_default() {
        "server/discover" => json!({
            "resultType": "complete",
            "supportedVersions": ["2026-07-28"],
            "capabilities": { "tools": {} },
        }),
        "tools/list" => json!({ "resultType": "complete", "tools": [
            { "name": "echo", "description": "Answers the text", "inputSchema": { "type": "object",
                "properties": { "text": { "type": "string" } } } },
            { "name": "wait", "description": "Answers after a while", "inputSchema": { "type": "object",
                "properties": { "ms": { "type": "integer" } } } },
            { "name": "read", "description": "Answers after a while and changes nothing",
                "inputSchema": { "type": "object", "properties": { "ms": { "type": "integer" } } },
                "annotations": { "readOnlyHint": true } },
        ] }),
        "tools/call" => {
            calls.fetch_add(1, Ordering::Relaxed);
            let arguments = &params["arguments"];
            if let Some(ms) = arguments["ms"].as_u64() {
                tokio::time::sleep(Duration::from_millis(ms)).await;
            }
            let text = arguments["text"].as_str().unwrap_or("done");
            let mut result =
                json!({ "resultType": "complete", "content": [{ "type": "text", "text": text }] });
            if text == "fail" {
                result["isError"] = true.into();
            }
            result
        }
        _ => {
            let error = json!({ "code": -32601, "message": "method not found" });
            return json!({ "jsonrpc": "2.0", "id": message["id"], "error": error });
        }
    };
    json!({ "jsonrpc": "2.0", "id": message["id"], "result": result })
}
