//! Faulty servers, and clients that stop reading: their cost for the node is limited, callers get clear errors, and
//! calls to other servers continue.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use reqwest::header::HeaderMap;
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpSocket, TcpStream};
use tokio::process::{Child, Command};
use tokio::task::JoinHandle;
use troupe_tests::node::lasting_address;
use troupe_tests::process::AcceptedSocket;
use troupe_tests::report::figure;
use troupe_tests::{Answer, Api, Node, NodeOptions, eventually, process, wire};

const MISBEHAVING: &str = env!("CARGO_BIN_EXE_misbehaving-server");
const MIB: u64 = 1024 * 1024;
const PATIENCE: Duration = Duration::from_secs(60);
const CALLERS: usize = 16;
/// Duration of calls that the test needs in flight at the same time.
const HANGING_MS: u64 = 10_000;
/// Number of clients that do not read, and the size of their answers, which exceeds the system's buffers.
const DEAF: usize = 12;
const DEAF_BYTES: u64 = 12 * MIB;
/// A message is limited to 16 MiB. The rest is for several messages that are too large at once, for the allocator and
/// for the debug build.
const GROWTH_MAX: u64 = 300 * MIB;

async fn call(api: &Api, server: &str, tool: &str, arguments: Value) -> Answer {
    let path = format!("/api/v1/servers/{server}/tools/{tool}/call");
    api.post(&path, &json!({ "arguments": arguments })).await
}

/// Asserts that the server answers again after a fault.
async fn recovers(node: &Node, server: &str) {
    eventually(&format!("{server} answers again"), PATIENCE, async || {
        let answer = call(&node.api, server, "echo", json!({ "text": "again" })).await;
        (answer.status == 200 && answer.text.contains("again")).then_some(())
    })
    .await;
}

/// A faulty server over HTTP, which can be restarted at its address.
struct HttpServer {
    port: u16,
    child: Child,
}

impl HttpServer {
    fn start() -> Self {
        Self::start_at(lasting_address().port())
    }

    fn start_at(port: u16) -> Self {
        let child = Command::new(MISBEHAVING)
            .arg(port.to_string())
            .kill_on_drop(true)
            .spawn();
        Self {
            port,
            child: child.expect("the server starts"),
        }
    }

    async fn restart(&mut self) {
        self.child.kill().await.expect("the server is killed");
        *self = Self::start_at(self.port);
    }
}

/// A working server that is called during the test: the faults of others must not disturb it.
struct Bystander {
    is_over: Arc<AtomicBool>,
    calling: JoinHandle<u64>,
}

impl Bystander {
    /// Starts the server over stdio, as a separate process.
    async fn start(node: &Node) -> Self {
        node.add_server("good", &[MISBEHAVING.to_owned(), "stdio".to_owned()])
            .await;
        let is_over = Arc::new(AtomicBool::new(false));
        let api = node.api.clone();
        let over = Arc::clone(&is_over);
        let calling = tokio::spawn(async move {
            let mut answered = 0;
            while !over.load(Ordering::Relaxed) || answered == 0 {
                let text = format!("call {answered}");
                let answer = call(&api, "good", "echo", json!({ "text": text })).await;
                assert!(
                    answer.status == 200 && answer.text.contains(&text),
                    "the other server: {answer:?}"
                );
                answered += 1;
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
            answered
        });
        Self { is_over, calling }
    }

    async fn assert_undisturbed(self) {
        self.is_over.store(true, Ordering::Relaxed);
        let answered = self.calling.await.expect("no call of the other server failed");
        assert!(answered > 0);
    }
}

/// Measures the growth of a node's memory.
struct Memory {
    before: u64,
    most: Arc<AtomicU64>,
    watching: JoinHandle<()>,
}

impl Memory {
    fn of(node: &Node) -> Self {
        let pid = node.pid();
        let before = process::resident_bytes(pid);
        let most = Arc::new(AtomicU64::new(before));
        let seen = Arc::clone(&most);
        let watching = tokio::spawn(async move {
            loop {
                seen.fetch_max(process::resident_bytes(pid), Ordering::Relaxed);
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
        });
        Self {
            before,
            most,
            watching,
        }
    }

    fn grew_less_than(self, bytes: u64, what: &str) {
        self.watching.abort();
        let grown = self.most.load(Ordering::Relaxed) - self.before;
        let said = format!("{} MiB", grown / MIB);
        figure(&format!("memory, {what}"), said, format!("{} MiB", bytes / MIB));
        assert!(grown < bytes, "{what}: {} MiB", grown / MIB);
    }
}

async fn add_stdio(node: &Node) {
    node.add_server("bad", &[MISBEHAVING.to_owned(), "stdio".to_owned()])
        .await;
}

async fn add_http(node: &Node) -> HttpServer {
    let server = HttpServer::start();
    let url = format!("http://127.0.0.1:{}/mcp", server.port);
    eventually("the server listens", PATIENCE, async || {
        TcpStream::connect(("127.0.0.1", server.port)).await.ok()
    })
    .await;
    node.cli(&["server", "add", "bad", "--url", &url]).await.ok();
    node.wait_online("bad").await;
    node.assert_has_tools("bad").await;
    server
}

fn seconds(headers: &HeaderMap) -> u64 {
    let after = headers.get("retry-after").and_then(|after| after.to_str().ok());
    after.and_then(|after| after.parse().ok()).unwrap_or_default()
}

/// Calls a tool of the faulty server as an MCP client until the answer has this status. Returns the seconds after
/// which the client may repeat the call, and Troupe's code in the error.
async fn mcp_refusal(node: &Node, tool: &str, status: u16) -> (u64, String) {
    eventually("a refusal of a client", PATIENCE, async || {
        let request = wire::modern_call(&node.api, "/mcp/servers/bad", tool, &json!({ "text": "x" }));
        let answer = request.send().await.expect("an answer");
        if answer.status().as_u16() != status {
            return None;
        }
        let after_s = seconds(answer.headers());
        let body: Value = answer.json().await.expect("JSON");
        assert_eq!(
            (&body["jsonrpc"], &body["id"]),
            (&json!("2.0"), &json!(1)),
            "{body}"
        );
        let code = body["error"]["data"]["code"].as_str().unwrap_or_default();
        Some((after_s, code.to_owned()))
    })
    .await
}

/// Callers that continue after errors, as long as these have one of the expected codes.
fn load(node: &Node, over: &Arc<AtomicBool>) -> Vec<JoinHandle<u64>> {
    let caller = |_| {
        let api = node.api.clone();
        let over = Arc::clone(over);
        tokio::spawn(async move {
            let mut answered = 0;
            while !over.load(Ordering::Relaxed) {
                let answer = call(&api, "bad", "echo", json!({ "text": "loaded" })).await;
                if answer.status == 200 {
                    answered += 1;
                } else {
                    let problem = answer.json();
                    let code = problem["code"].as_str().unwrap_or_default().to_owned();
                    assert!(["T3001", "T3002", "T3014"].contains(&code.as_str()), "{problem}");
                    assert!(problem["detail"].to_string().contains("bad"), "{problem}");
                }
            }
            answered
        })
    };
    (0..CALLERS).map(caller).collect()
}

async fn stop_load(load: Vec<JoinHandle<u64>>, over: &AtomicBool) {
    over.store(true, Ordering::Relaxed);
    for caller in load {
        caller.await.expect("no caller got another error");
    }
}

async fn whoami(node: &Node) -> Option<u32> {
    let answer = call(&node.api, "bad", "whoami", json!({})).await;
    if answer.status != 200 {
        return None;
    }
    let answer = answer.json();
    let text = &answer["result"]["content"][0]["text"];
    let process = text.as_str().and_then(|text| text.parse().ok());
    Some(process.unwrap_or_else(|| panic!("no process id: {answer}")))
}

#[tokio::test]
async fn repeatedly_killing_a_process_under_load() {
    let node = Node::start().await;
    let bystander = Bystander::start(&node).await;
    add_stdio(&node).await;
    let over = Arc::new(AtomicBool::new(false));
    let load = load(&node, &over);
    let mut killed = Vec::new();
    for _ in 0..3 {
        let process = eventually("another process serves", PATIENCE, async || {
            whoami(&node).await.filter(|process| !killed.contains(process))
        });
        let process = process.await;
        process::signal(process, "KILL");
        killed.push(process);
    }
    recovers(&node, "bad").await;
    stop_load(load, &over).await;
    bystander.assert_undisturbed().await;
}

#[tokio::test]
async fn repeatedly_killing_an_http_server_under_load() {
    let node = Node::start().await;
    let bystander = Bystander::start(&node).await;
    let mut server = add_http(&node).await;
    let over = Arc::new(AtomicBool::new(false));
    let load = load(&node, &over);
    for _ in 0..3 {
        server.restart().await;
        let process = server.child.id();
        eventually("the new process serves", PATIENCE, async || {
            (whoami(&node).await == process).then_some(())
        })
        .await;
    }
    stop_load(load, &over).await;
    bystander.assert_undisturbed().await;
}

/// A tool, its arguments, and the status and code of the error if its call fails.
type Fault<'a> = (&'a str, Value, Result<(), (u16, &'a str)>);

/// Asserts the result of each fault, and that the server answers after it.
async fn faults(node: &Node, expected: &[Fault<'_>]) {
    for (tool, arguments, outcome) in expected {
        let answer = call(&node.api, "bad", tool, arguments.clone()).await;
        match outcome {
            Ok(()) => assert!(answer.status == 200 && answer.text.contains("done"), "{answer:?}"),
            Err((status, code)) => {
                let problem = answer.problem(*status, code);
                assert!(problem["detail"].to_string().contains("bad"), "{tool}: {problem}");
            }
        }
        recovers(node, "bad").await;
    }
}

const LARGE: u64 = 100 * MIB;

#[tokio::test]
async fn each_fault_of_a_process_has_its_error() {
    let node = Node::start().await;
    let bystander = Bystander::start(&node).await;
    add_stdio(&node).await;
    let memory = Memory::of(&node);
    faults(
        &node,
        &[
            ("garbage", json!({}), Ok(())),
            ("half", json!({}), Err((502, "T3002"))),
            ("vanish", json!({}), Err((502, "T3002"))),
            ("large", json!({ "bytes": LARGE }), Err((502, "T3011"))),
            ("flood", json!({ "count": 100_000 }), Ok(())),
        ],
    )
    .await;
    let logs = node.api.get("/api/v1/servers/bad/log").await.ok().to_string();
    assert!(logs.contains("notifications per second"), "{logs}");
    memory.grew_less_than(GROWTH_MAX, "a process's faults");
    bystander.assert_undisturbed().await;
}

#[tokio::test]
async fn each_fault_of_an_http_server_has_its_error() {
    let node = Node::start().await;
    let bystander = Bystander::start(&node).await;
    let mut server = add_http(&node).await;
    let memory = Memory::of(&node);
    faults(
        &node,
        &[
            ("garbage", json!({}), Err((502, "T3005"))),
            ("half", json!({}), Err((502, "T3002"))),
            ("cut", json!({}), Err((502, "T3002"))),
            ("large", json!({ "bytes": LARGE }), Err((502, "T3011"))),
            ("chunked", json!({ "bytes": LARGE }), Err((502, "T3011"))),
            ("endless", json!({}), Err((502, "T3011"))),
            ("flood", json!({ "count": 50_000 }), Ok(())),
        ],
    )
    .await;
    let large = (0..4).map(|_| {
        let api = node.api.clone();
        tokio::spawn(async move {
            let answer = call(&api, "bad", "chunked", json!({ "bytes": LARGE })).await;
            answer.problem(502, "T3011");
        })
    });
    for one in large.collect::<Vec<_>>() {
        one.await.expect("each caller gets the error");
    }
    call(&node.api, "bad", "vanish", json!({}))
        .await
        .problem(502, "T3002");
    server.restart().await;
    recovers(&node, "bad").await;
    memory.grew_less_than(GROWTH_MAX, "an HTTP server's faults");
    bystander.assert_undisturbed().await;
}

#[tokio::test]
async fn calls_to_hanging_servers_end_at_the_servers_timeout() {
    let node = Node::start().await;
    let bystander = Bystander::start(&node).await;
    add_stdio(&node).await;
    let limit = json!({ "tool_timeouts_ms": { "hang": 1_000 }, "calls_max": 4 });
    node.api.patch("/api/v1/servers/bad", &limit).await.ok();
    let problem = call(&node.api, "bad", "hang", json!({}))
        .await
        .problem(504, "T3003");
    assert!(
        problem["detail"].to_string().contains("tool_timeouts_ms"),
        "{problem}"
    );
    let hung = wire::call_modern(&node.api, "/mcp/servers/bad", "hang", &json!({}), PATIENCE).await;
    assert!(
        hung.as_ref().is_err_and(|error| error.contains("T3003")),
        "{hung:?}"
    );
    recovers(&node, "bad").await;

    bystander.assert_undisturbed().await;
}

#[tokio::test]
async fn progress_restarts_the_timeout_at_each_entrance() {
    let limited = NodeOptions::default().environment("TROUPE_UPSTREAM_CALL_DURATION_MS_MAX", "20000");
    let node = limited.start().await;
    add_stdio(&node).await;
    let limit = json!({ "tool_timeouts_ms": { "work": 5_000 } });
    node.api.patch("/api/v1/servers/bad", &limit).await.ok();
    let api = &node.api;
    let work = json!({ "steps": 12, "step_ms": 500 });
    let session = wire::Session::open(api, "/mcp").await.expect("a session");
    let (rest, aggregate, own, in_session, endless) = tokio::join!(
        call(api, "bad", "work", work.clone()),
        wire::call_modern(api, "/mcp", "bad__work", &work, PATIENCE),
        wire::call_modern(api, "/mcp/servers/bad", "work", &work, PATIENCE),
        session.call(api, "bad__work", &work, PATIENCE),
        call(api, "bad", "work", json!({ "steps": 1_000, "step_ms": 250 })),
    );
    assert_eq!(rest.status, 200, "{rest:?}");
    for (way, answer) in [
        ("/mcp", aggregate),
        ("a server's own address", own),
        ("a session", in_session),
    ] {
        assert!(answer.is_ok(), "{way}: {answer:?}");
    }
    endless.problem(504, "T3003");
}

#[tokio::test]
async fn calls_beyond_a_servers_limit_are_rejected() {
    let node = Node::start().await;
    let bystander = Bystander::start(&node).await;
    add_stdio(&node).await;
    let limit = json!({ "tool_timeouts_ms": { "hang": HANGING_MS }, "calls_max": 4 });
    node.api.patch("/api/v1/servers/bad", &limit).await.ok();
    let over = Arc::new(AtomicBool::new(false));
    let hangs = |_| {
        let api = node.api.clone();
        let over = Arc::clone(&over);
        tokio::spawn(async move {
            loop {
                let answer = call(&api, "bad", "hang", json!({})).await;
                // Other calls and health checks may use up the limit.
                if answer.status == 429 {
                    continue;
                }
                answer.problem(504, "T3003");
                // The limit stays used up until the test has seen both refusals.
                if over.load(Ordering::Relaxed) {
                    break;
                }
            }
        })
    };
    let hanging: Vec<_> = (0..4).map(hangs).collect();
    eventually("one call too many", PATIENCE, async || {
        let answer = call(&node.api, "bad", "echo", json!({ "text": "one more" })).await;
        if answer.status == 200 {
            return None;
        }
        assert!(
            answer.text.contains("the limit of 4 concurrent calls is reached"),
            "{answer:?}"
        );
        assert_eq!(answer.headers["retry-after"], "1");
        answer.problem(429, "T3004");
        Some(())
    })
    .await;
    let refused = mcp_refusal(&node, "echo", 429).await;
    assert_eq!(refused, (1, "T3004".to_owned()));
    eventually("the record of the refusal", PATIENCE, async || {
        let records = node.api.get("/api/v1/call-records?outcome=refused").await.ok();
        (records["items"][0]["code"] == "T3004").then_some(())
    })
    .await;
    over.store(true, Ordering::Relaxed);
    for one in hanging {
        one.await.expect("its calls timed out");
    }
    recovers(&node, "bad").await;
    bystander.assert_undisturbed().await;
}

#[tokio::test]
async fn a_server_whose_calls_all_fail_is_paused_and_tested_again() {
    let node = Node::start().await;
    let bystander = Bystander::start(&node).await;
    let _server = add_http(&node).await;
    let answer = eventually("calls to the server are paused", PATIENCE, async || {
        let answer = call(&node.api, "bad", "cut", json!({})).await;
        (answer.json()["code"] == "T3014").then_some(answer)
    })
    .await;
    assert_eq!(answer.status, 503);
    assert!((1..=30).contains(&seconds(&answer.headers)), "{answer:?}");
    let (after_s, code) = mcp_refusal(&node, "cut", 503).await;
    assert!((1..=30).contains(&after_s) && code == "T3014", "{after_s} {code}");
    recovers(&node, "bad").await;
    let logs = node.api.get("/api/v1/servers/bad/log").await.ok().to_string();
    assert!(logs.contains("circuit opened"), "{logs}");
    node.wait_online("bad").await;
    bystander.assert_undisturbed().await;
}

#[tokio::test]
async fn clients_that_stop_reading_are_disconnected_and_occupy_no_memory() {
    let quick = NodeOptions::default().environment("TROUPE_EDGE_WRITE_STALL_TIMEOUT_MS", "2000");
    let node = quick.start().await;
    let bystander = Bystander::start(&node).await;
    add_stdio(&node).await;
    let memory = Memory::of(&node);
    let mut deaf = Vec::new();
    for _ in 0..DEAF {
        let socket = TcpSocket::new_v4().expect("a socket");
        socket.set_recv_buffer_size(64 * 1024).expect("a small buffer");
        let stream = socket.connect(node.listen).await.expect("the node listens");
        let client = stream.local_addr().expect("its address");
        let accepted = async || AcceptedSocket::of(node.pid(), node.listen, client);
        deaf.push((
            stream,
            eventually("the connection accepted", PATIENCE, accepted).await,
        ));
    }
    for (stream, _) in &mut deaf {
        let body = json!({ "arguments": { "bytes": DEAF_BYTES } }).to_string();
        let head = format!(
            "POST /api/v1/servers/bad/tools/large/call HTTP/1.1\r\nhost: {}\r\nauthorization: Bearer {}\r\ncontent-type: application/json\r\ncontent-length: {}\r\n\r\n{body}",
            node.listen,
            node.key,
            body.len(),
        );
        stream
            .write_all(head.as_bytes())
            .await
            .expect("the request is taken");
    }
    for (mut stream, at_the_node) in deaf {
        // A client reads nothing until the node has closed its connection.
        let is_closed = async || (!at_the_node.is_open()).then_some(());
        eventually("the connection closed", PATIENCE, is_closed).await;
        let mut answer = Vec::new();
        // An error also shows that the connection was closed.
        let _ = stream.read_to_end(&mut answer).await;
        let start = String::from_utf8_lossy(&answer[..answer.len().min(500)]);
        assert!(start.starts_with("HTTP/1.1 200"), "{start}");
        assert!((answer.len() as u64) < DEAF_BYTES, "the answer is whole");
    }
    recovers(&node, "bad").await;
    memory.grew_less_than(
        GROWTH_MAX + 2 * DEAF as u64 * DEAF_BYTES,
        "clients that stop reading",
    );
    bystander.assert_undisturbed().await;
}

/// A node's processes of the server in the next test.
fn stubborn(node: &Node) -> Vec<u32> {
    let mut processes = process::descendants(node.pid());
    processes.retain(|pid| process::command_line(*pid).contains("trap '' TERM"));
    processes
}

#[tokio::test]
async fn a_killed_node_leaves_no_server_process() {
    let mut node = Node::start().await;
    // Continues when its input ends, and ignores SIGTERM.
    let script = format!("trap '' TERM; {MISBEHAVING} stdio; while :; do sleep 1; done");
    node.add_server("stubborn", &["sh".to_owned(), "-c".to_owned(), script])
        .await;
    for is_watched in [true, false] {
        let old = stubborn(&node);
        assert_eq!(old.len(), 1, "{old:?}");
        if !is_watched {
            let all = process::descendants(node.pid());
            let waiting = all
                .into_iter()
                .find(|pid| process::command_line(*pid).contains("end-orphans"));
            process::signal(waiting.expect("a shell waits for the node's end"), "KILL");
        }
        node.kill().await;
        if is_watched {
            eventually("its server ended", PATIENCE, async || {
                (!process::is_running(old[0])).then_some(())
            })
            .await;
        }
        node.start_again().await;
        assert!(!process::is_running(old[0]), "ended before its successor starts");
        recovers(&node, "stubborn").await;
    }
    let last = stubborn(&node);
    assert_eq!(last.len(), 1);
    // The end of the test would remove the data folder, in which the node's watcher looks for the process.
    node.stop(PATIENCE).await;
    eventually("the last server ended", PATIENCE, async || {
        (!process::is_running(last[0])).then_some(())
    })
    .await;
}
