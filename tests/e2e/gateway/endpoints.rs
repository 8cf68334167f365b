//! The MCP endpoints as HTTP clients see them: sessions, streams, notifications, cancellation, and the status of each
//! rejection.

use std::time::Duration;

use reqwest::header::HeaderMap;
use reqwest::{Method, RequestBuilder};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use troupe_tests::stage::Stage;
use troupe_tests::{Answer, Api, Events, Node, NodeOptions, eventually, parts, process};

const BOTH: &str = "application/json, text/event-stream";
const MIB: u64 = 1024 * 1024;
/// Number of clients that initialise and never return: they fill the table of sessions a dozen times.
const VANISHING_CLIENTS: usize = 12_800;
const SESSIONS_MAX: &str = "1000";

fn request(id: u64, method: &str, params: Value) -> Value {
    json!({ "jsonrpc": "2.0", "id": id, "method": method, "params": params })
}

/// A modern request with matching body and headers. Tests change one thing each.
fn modern(api: &Api, path: &str, method: &str, mut params: Value) -> RequestBuilder {
    let name = params["name"]
        .as_str()
        .or(params["uri"].as_str())
        .map(str::to_owned);
    let mut meta = params["_meta"].take();
    if meta.is_null() {
        meta = json!({});
    }
    meta["io.modelcontextprotocol/protocolVersion"] = json!("2026-07-28");
    meta["io.modelcontextprotocol/clientCapabilities"] = json!({});
    params["_meta"] = meta;
    let mut sent = api.request(Method::POST, path).json(&request(1, method, params));
    sent = sent
        .header("accept", BOTH)
        .header("mcp-protocol-version", "2026-07-28")
        .header("mcp-method", method);
    if let Some(name) = name {
        sent = sent.header("mcp-name", name);
    }
    sent
}

/// A session of a legacy client, with handwritten messages.
struct Session<'a> {
    api: &'a Api,
    path: &'a str,
    id: String,
}

impl<'a> Session<'a> {
    async fn open(api: &'a Api, path: &'a str) -> Self {
        Self::open_as(api, path, json!({})).await
    }

    /// The session of a client with these capabilities.
    async fn open_as(api: &'a Api, path: &'a str, capabilities: Value) -> Self {
        let answer = Answer::of(Self::initialize_as(api, path, "2025-11-25", capabilities)).await;
        let id = answer.headers["mcp-session-id"].to_str().unwrap().to_owned();
        let session = Self { api, path, id };
        let initialized = json!({ "jsonrpc": "2.0", "method": "notifications/initialized" });
        assert_eq!(Answer::of(session.post(&initialized)).await.status, 202);
        session
    }

    fn initialize(api: &Api, path: &str, version: &str) -> RequestBuilder {
        Self::initialize_as(api, path, version, json!({}))
    }

    fn initialize_as(api: &Api, path: &str, version: &str, capabilities: Value) -> RequestBuilder {
        let client = json!({ "name": "test", "version": "1" });
        let params =
            json!({ "protocolVersion": version, "capabilities": capabilities, "clientInfo": client });
        let sent = api
            .request(Method::POST, path)
            .json(&request(1, "initialize", params));
        sent.header("accept", BOTH)
    }

    fn with(&self, method: Method) -> RequestBuilder {
        let sent = self
            .api
            .request(method, self.path)
            .header("mcp-session-id", &self.id);
        sent.header("mcp-protocol-version", "2025-11-25")
    }

    fn post(&self, message: &Value) -> RequestBuilder {
        self.with(Method::POST).header("accept", BOTH).json(message)
    }

    async fn ask(&self, id: u64, method: &str, params: Value) -> Value {
        Answer::of(self.post(&request(id, method, params))).await.ok()
    }

    async fn listen(&self) -> Events {
        let sent = self.with(Method::GET).header("accept", "text/event-stream");
        Events::of(sent.send().await.unwrap())
    }
}

fn code(answer: &Answer) -> i64 {
    answer.json()["error"]["code"]
        .as_i64()
        .unwrap_or_else(|| panic!("an error code in {answer:?}"))
}

/// Writes a request to a connection of its own, and reads nothing.
async fn written(node: &Node, request: RequestBuilder) -> TcpStream {
    let request = request.build().unwrap();
    let body = request.body().and_then(reqwest::Body::as_bytes).unwrap();
    let method = request.method();
    let path = request.url().path();
    let host = node.listen;
    let mut head = format!(
        "{method} {path} HTTP/1.1\r\nhost: {host}\r\ncontent-length: {}\r\n",
        body.len()
    );
    for (name, value) in request.headers() {
        head += &format!("{name}: {}\r\n", value.to_str().unwrap());
    }
    let mut connection = TcpStream::connect(node.listen).await.unwrap();
    connection
        .write_all(&[head.as_bytes(), b"\r\n", body].concat())
        .await
        .unwrap();
    connection
}

/// Counts only tool calls: the list also has the node's own health checks and requests for lists.
async fn calls_in_flight(node: &Node) -> u64 {
    let listed = node.api.get("/api/v1/calls").await.ok();
    let calls = listed["items"].as_array().unwrap().iter();
    calls.filter(|call| call["method"] == "tools/call").count() as u64
}

async fn until_calls_are(node: &Node, wanted: u64) {
    eventually(
        &format!("{wanted} calls in flight"),
        Duration::from_secs(60),
        async || (calls_in_flight(node).await == wanted).then_some(()),
    )
    .await;
}

#[tokio::test]
async fn a_session_lasts_from_initialize_to_delete_and_only_its_owner_can_use_it() {
    let node = Node::start().await;
    let session = Session::open(&node.api, "/mcp").await;
    let listed = session.ask(2, "tools/list", json!({})).await;
    assert!(listed["result"]["tools"].is_array(), "{listed}");
    assert_eq!(session.ask(3, "ping", json!({})).await["result"], json!({}));

    let key = node
        .api
        .post("/api/v1/keys", &json!({ "name": "other", "role": "user" }))
        .await
        .ok();
    let stranger = node.api.with_key(key["key"].as_str());
    let stolen = Session {
        api: &stranger,
        path: "/mcp",
        id: session.id.clone(),
    };
    let list = request(4, "tools/list", json!({}));
    assert_eq!(
        Answer::of(stolen.post(&list)).await.status,
        404,
        "another key's session"
    );
    let elsewhere = Session {
        path: "/mcp/servers/troupe",
        id: session.id.clone(),
        ..stolen
    };
    assert_eq!(
        Answer::of(elsewhere.post(&list)).await.status,
        404,
        "another endpoint's session"
    );

    let unknown_version = session.post(&list).header("mcp-protocol-version", "1900-01-01");
    assert_eq!(Answer::of(unknown_version).await.status, 400);
    assert_eq!(Answer::of(session.with(Method::DELETE)).await.status, 204);
    assert_eq!(
        Answer::of(session.post(&list)).await.status,
        404,
        "the session is over"
    );
}

#[tokio::test]
async fn the_clients_revision_is_accepted_or_the_latest_is_offered() {
    let node = Node::start().await;
    for (wanted, agreed) in [
        ("2024-11-05", "2024-11-05"),
        ("2025-03-26", "2025-03-26"),
        ("2025-06-18", "2025-06-18"),
        ("2025-11-25", "2025-11-25"),
        ("1900-01-01", "2025-11-25"),
    ] {
        let answer = Answer::of(Session::initialize(&node.api, "/mcp", wanted))
            .await
            .ok();
        assert_eq!(answer["result"]["protocolVersion"], agreed, "{answer}");
    }
    let discovered = Answer::of(modern(&node.api, "/mcp", "server/discover", json!({})))
        .await
        .ok();
    assert_eq!(discovered["result"]["supportedVersions"][0], "2026-07-28");
    assert_eq!(discovered["result"]["resultType"], "complete");
}

#[tokio::test]
async fn batches_are_accepted_only_in_the_revision_that_has_them() {
    let node = Node::start().await;
    let list = request(2, "tools/list", json!({}));
    let odd = json!({ "jsonrpc": "2.0", "method": 7 });
    let notification =
        json!({ "jsonrpc": "2.0", "method": "notifications/cancelled", "params": { "requestId": 9 } });
    let batch = json!([list, request(3, "ping", json!({})), notification, odd]);
    for (version, status) in [("2025-03-26", 200), ("2025-11-25", 400)] {
        let opened = Answer::of(Session::initialize(&node.api, "/mcp", version)).await;
        let id = opened.headers["mcp-session-id"].to_str().unwrap();
        let sent = node.api.request(Method::POST, "/mcp").json(&batch);
        let answer = Answer::of(sent.header("accept", BOTH).header("mcp-session-id", id)).await;
        assert_eq!(answer.status, status, "{answer:?}");
        if status == 200 {
            let answers = answer.json();
            assert!(answers[0]["result"]["tools"].is_array(), "{answers}");
            assert_eq!(answers[1], json!({ "jsonrpc": "2.0", "id": 3, "result": {} }));
            assert_eq!(answers[2]["error"]["code"], -32600);
            assert!(answers[2].get("id").is_none(), "{answers}");
            assert_eq!(answers.as_array().unwrap().len(), 3);
        }
    }
}

const PING: &str = r#"{"jsonrpc":"2.0","id":1,"method":"ping"}"#;

fn post_json(api: &Api, path: &str, body: &'static str) -> RequestBuilder {
    let sent = api
        .request(Method::POST, path)
        .header("content-type", "application/json");
    sent.header("accept", BOTH).body(body)
}

/// Requests that an endpoint rejects: what is wrong, the request, its HTTP status and its JSON-RPC code.
fn rejections(api: &Api, path: &str) -> Vec<(&'static str, RequestBuilder, u16, i64)> {
    let post = |body| post_json(api, path, body);
    let mut cases = vec![
        ("no session", post(PING), 400, -32600),
        (
            "unknown session",
            post(PING).header("mcp-session-id", "x"),
            404,
            -32600,
        ),
        (
            "initialize without a version",
            post(r#"{"jsonrpc":"2.0","id":1,"method":"initialize"}"#),
            400,
            -32602,
        ),
        (
            "GET without a stream",
            api.request(Method::GET, path)
                .header("accept", "application/json"),
            406,
            -32600,
        ),
        (
            "GET without a session",
            api.request(Method::GET, path)
                .header("accept", "text/event-stream"),
            400,
            -32600,
        ),
        (
            "DELETE without a session",
            api.request(Method::DELETE, path),
            400,
            -32600,
        ),
        (
            "an unknown method",
            modern(api, path, "no/such", json!({})),
            404,
            -32601,
        ),
        (
            "a method that is gone",
            modern(api, path, "ping", json!({})),
            404,
            -32601,
        ),
    ];
    let malformed = [
        ("id null", r#"{"jsonrpc":"2.0","id":null,"method":"ping"}"#),
        ("id object", r#"{"jsonrpc":"2.0","id":{},"method":"ping"}"#),
        ("id fraction", r#"{"jsonrpc":"2.0","id":1.5,"method":"ping"}"#),
        ("method number", r#"{"jsonrpc":"2.0","id":1,"method":7}"#),
        (
            "params array",
            r#"{"jsonrpc":"2.0","id":1,"method":"ping","params":[1]}"#,
        ),
        ("no version of JSON-RPC", r#"{"id":1,"method":"ping"}"#),
    ];
    for (what, body) in malformed {
        cases.push((what, post(body), 400, -32600));
    }
    for method in [Method::GET, Method::DELETE] {
        let sent = api.request(method, path).header("accept", "text/event-stream");
        cases.push((
            "modern and not POST",
            sent.header("mcp-protocol-version", "2026-07-28"),
            405,
            -32600,
        ));
    }
    let mut unlike_json = HeaderMap::new();
    unlike_json.insert("content-type", "text/plain".parse().unwrap());
    cases.push((
        "not JSON by its type",
        post(PING).headers(unlike_json),
        415,
        -32600,
    ));
    let mut html_only = HeaderMap::new();
    html_only.insert("accept", "text/html".parse().unwrap());
    cases.push(("HTML wanted", post(PING).headers(html_only), 406, -32600));
    cases
}

#[tokio::test]
async fn each_rejection_has_its_status() {
    let node = Node::start().await;
    let api = &node.api;
    for path in ["/mcp", "/mcp/servers/troupe"] {
        for (what, sent, status, expected) in rejections(api, path) {
            let answer = Answer::of(sent).await;
            assert_eq!(
                (answer.status, code(&answer)),
                (status, expected),
                "{path}, {what}: {answer:?}"
            );
        }
        for foreign in [("origin", "http://evil.example"), ("host", "evil.example")] {
            let answer = Answer::of(post_json(api, path, PING).header(foreign.0, foreign.1)).await;
            assert_eq!(answer.status, 403, "{path}, foreign {}: {answer:?}", foreign.0);
        }
        let mut json_only = HeaderMap::new();
        json_only.insert("accept", "application/json".parse().unwrap());
        let answer = Answer::of(modern(api, path, "tools/list", json!({})).headers(json_only)).await;
        assert_eq!(
            (answer.status, &answer.headers["content-type"]),
            (200, &"application/json".parse().unwrap())
        );
        let mut stream_only = HeaderMap::new();
        stream_only.insert("accept", "text/event-stream".parse().unwrap());
        let sent = modern(api, path, "tools/list", json!({})).headers(stream_only);
        let mut events = Events::of(sent.send().await.unwrap());
        assert!(events.next().await.unwrap()["result"]["tools"].is_array());
        assert_eq!(events.next().await, None, "the answer ends the stream");
    }
    let unknown = Answer::of(Session::initialize(api, "/mcp/servers/nobody", "2025-11-25")).await;
    assert_eq!(unknown.status, 404);
    assert!(
        unknown.text.contains("nobody") && unknown.text.contains("T2003"),
        "{unknown:?}"
    );
}

#[tokio::test]
async fn progress_is_streamed_before_the_answer_in_both_eras() {
    let Some(everything) = parts::everything() else {
        return;
    };
    let node = Node::start().await;
    // By default the server is told of roots, asks for them, and logs the answer to whoever calls at that moment.
    node.add_server_with("everything", &["--sharing", "shared"], &everything)
        .await;
    for (path, tool) in [
        ("/mcp", "everything__trigger-long-running-operation"),
        ("/mcp/servers/everything", "trigger-long-running-operation"),
    ] {
        let params = json!({ "name": tool, "arguments": { "duration": 1, "steps": 3 }, "_meta": { "progressToken": "p" } });
        let session = Session::open(&node.api, path).await;
        let legacy = session.post(&request(7, "tools/call", params.clone()));
        for sent in [legacy, modern(&node.api, path, "tools/call", params)] {
            let mut events = Events::of(sent.send().await.unwrap());
            for step in 1..=3 {
                let progress = events.next().await.unwrap();
                assert_eq!(progress["params"]["progressToken"], "p", "{progress}");
                assert_eq!(progress["params"]["progress"], step, "{progress}");
            }
            assert!(events.next().await.unwrap()["result"]["content"].is_array());
            assert_eq!(events.next().await, None);
        }
    }
}

#[tokio::test]
async fn tools_that_need_client_capabilities_are_listed_only_for_such_clients() {
    let Some(everything) = parts::everything() else {
        return;
    };
    let node = Node::start().await;
    node.add_server_with("everything", &["--process-per-capabilities"], &everything)
        .await;
    let names = async |capabilities: Value| {
        let session = Session::open_as(&node.api, "/mcp", capabilities).await;
        session.ask(2, "tools/list", json!({})).await["result"]["tools"].to_string()
    };
    let asks = "everything__trigger-sampling-request";
    eventually(
        "a tool that asks the client",
        Duration::from_secs(60),
        async || {
            let listed = names(json!({ "sampling": {}, "elicitation": {} })).await;
            listed.contains(asks).then_some(())
        },
    )
    .await;
    let listed = names(json!({})).await;
    assert!(
        listed.contains("everything__echo") && !listed.contains(asks),
        "{listed}"
    );
}

#[tokio::test]
async fn tools_that_a_call_adds_are_listed_for_clients_with_their_own_process() {
    let node = Node::start().await;
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/servers/growing.py");
    node.add_server_with(
        "growing",
        &["--process-per-capabilities"],
        &["python3".to_owned(), script.to_owned()],
    )
    .await;
    let session = Session::open_as(&node.api, "/mcp", json!({ "elicitation": {} })).await;
    let tools = async || session.ask(2, "tools/list", json!({})).await["result"]["tools"].to_string();
    assert!(!tools().await.contains("growing__extra"));
    session
        .ask(3, "tools/call", json!({ "name": "growing__grow" }))
        .await;
    eventually("the added tool", Duration::from_secs(30), async || {
        tools().await.contains("growing__extra").then_some(())
    })
    .await;
}

#[tokio::test]
async fn calls_end_only_when_their_client_cancels_or_a_modern_one_disconnects() {
    let Some(everything) = parts::everything() else {
        return;
    };
    let node = Node::start().await;
    node.add_server("everything", &everything).await;
    let path = "/mcp/servers/everything";
    let params = |seconds: u64| json!({ "name": "trigger-long-running-operation", "arguments": { "duration": seconds, "steps": 1 } });
    let session = Session::open(&node.api, path).await;

    let call = request(11, "tools/call", params(30));
    let cancelled = async {
        until_calls_are(&node, 1).await;
        let params = json!({ "requestId": 11, "reason": "enough" });
        let message = json!({ "jsonrpc": "2.0", "method": "notifications/cancelled", "params": params });
        assert_eq!(Answer::of(session.post(&message)).await.status, 202);
    };
    let (answer, ()) = tokio::join!(Answer::of(session.post(&call)), cancelled);
    assert!(answer.text.contains("T3008"), "{answer:?}");
    until_calls_are(&node, 0).await;

    let hangs_up = tokio::spawn(modern(&node.api, path, "tools/call", params(30)).send());
    until_calls_are(&node, 1).await;
    hangs_up.abort();
    until_calls_are(&node, 0).await;

    let stage = Stage::start(&["call 1"]).await;
    let shop = json!({ "name": "shop", "url": stage.tools_url });
    node.api.post("/api/v1/servers", &shop).await.ok();
    node.wait_online("shop").await;
    let session = Session::open(&node.api, "/mcp/servers/shop").await;
    let held = json!({ "name": "show_order", "arguments": { "order": 1 } });
    let mut connection = written(&node, session.post(&request(12, "tools/call", held))).await;
    stage.reached("call 1").await;
    until_calls_are(&node, 1).await;
    connection.shutdown().await.unwrap();
    // The node closes its side when it notices that the client is gone.
    let mut rest = Vec::new();
    let closed = tokio::time::timeout(Duration::from_secs(60), connection.read_to_end(&mut rest));
    closed.await.expect("the node closes the connection").unwrap();
    assert_eq!(
        calls_in_flight(&node).await,
        1,
        "a legacy client that is gone has not cancelled"
    );
    stage.release();
    until_calls_are(&node, 0).await;
    let record = eventually("the record of the call", Duration::from_secs(60), async || {
        let records = node.api.get("/api/v1/call-records?server=shop").await.ok();
        records["items"].get(0).cloned()
    })
    .await;
    assert_eq!(record["outcome"], "answered", "{record}");
    eventually("the call without a result", Duration::from_secs(60), async || {
        let history = node.api.get("/api/v1/call-history?server=shop").await.ok();
        (history["total"]["cancelled"] == 1).then_some(())
    })
    .await;
}

#[tokio::test]
async fn listening_clients_are_notified_of_changes() {
    let node = Node::start().await;
    let session = Session::open(&node.api, "/mcp").await;
    let mut stream = session.listen().await;
    let wanted = json!({ "notifications": { "toolsListChanged": true, "resourceSubscriptions": ["a://b"] } });
    let subscription = modern(&node.api, "/mcp", "subscriptions/listen", wanted);
    let mut subscribed = Events::of(subscription.send().await.unwrap());
    let acknowledged = subscribed.next().await.unwrap();
    assert_eq!(acknowledged["method"], "notifications/subscriptions/acknowledged");
    assert_eq!(
        acknowledged["params"]["notifications"],
        json!({ "toolsListChanged": true })
    );

    let new = json!({ "name": "silent", "command": "sleep", "args": ["600"] });
    node.api.post("/api/v1/servers", &new).await.ok();
    stream.expect("notifications/tools/list_changed").await;
    let changed = subscribed.expect("notifications/tools/list_changed").await;
    assert_eq!(
        changed["params"]["_meta"]["io.modelcontextprotocol/subscriptionId"],
        1
    );

    let mut second = session.listen().await;
    let ended = async { while stream.next().await.is_some() {} };
    tokio::time::timeout(Duration::from_secs(60), ended)
        .await
        .expect("a second stream takes the first one's place");
    assert_eq!(Answer::of(session.with(Method::DELETE)).await.status, 204);
    let ended = async { while second.next().await.is_some() {} };
    tokio::time::timeout(Duration::from_secs(60), ended)
        .await
        .expect("the stream ends with its session");
}

#[tokio::test]
async fn subscribers_are_notified_of_changes_of_their_resource() {
    let Some(everything) = parts::everything() else {
        return;
    };
    let node = Node::start().await;
    node.add_server("everything", &everything).await;
    let session = Session::open(&node.api, "/mcp/servers/everything").await;
    let other = Session::open(&node.api, "/mcp/servers/everything").await;
    let mut stream = session.listen().await;
    let mut others_stream = other.listen().await;
    let uri = "demo://resource/dynamic/text/1";
    let subscribed = session.ask(2, "resources/subscribe", json!({ "uri": uri })).await;
    assert_eq!(subscribed["result"], json!({}), "{subscribed}");
    session
        .ask(
            3,
            "tools/call",
            json!({ "name": "toggle-subscriber-updates", "arguments": {} }),
        )
        .await;
    let updated = stream.expect("notifications/resources/updated").await;
    assert_eq!(updated["params"]["uri"], uri);
    let unasked = tokio::time::timeout(
        Duration::from_millis(500),
        others_stream.expect("notifications/resources/updated"),
    );
    assert!(
        unasked.await.is_err(),
        "a client without a subscription was notified"
    );
}

#[tokio::test]
async fn a_dead_and_a_slow_server_do_not_empty_the_list_of_all() {
    let node = Node::start().await;
    for (name, command, arguments) in [("dead", "false", json!([])), ("slow", "sleep", json!(["600"]))] {
        let new = json!({ "name": name, "command": command, "args": arguments });
        node.api.post("/api/v1/servers", &new).await.ok();
    }
    for _ in 0..2 {
        let listed = Answer::of(modern(&node.api, "/mcp", "tools/list", json!({})))
            .await
            .ok();
        let names: Vec<&str> = listed["result"]["tools"]
            .as_array()
            .unwrap()
            .iter()
            .filter_map(|tool| tool["name"].as_str())
            .collect();
        assert!(
            names.contains(&"find_tools") && names.contains(&"call_tool"),
            "{names:?}"
        );
        let missing = &listed["result"]["_meta"]["troupe/unavailable"];
        assert!(
            missing.to_string().contains("server slow is still starting"),
            "the answer names what is missing: {listed}"
        );
        assert_eq!(listed["result"]["ttlMs"], 0, "an incomplete list is not kept");
    }
}

#[tokio::test]
async fn abandoned_sessions_do_not_fill_the_memory() {
    let options = NodeOptions::default().arguments(&["--open"]);
    let node = options
        .environment("TROUPE_MCP_SESSIONS_MAX", SESSIONS_MAX)
        .start()
        .await;
    let anybody = node.api.with_key(None);
    let vanish = async |count: usize| {
        let workers = (0..8).map(|_| async {
            for _ in 0..count / 8 {
                assert_eq!(
                    Answer::of(Session::initialize(&anybody, "/mcp", "2025-11-25"))
                        .await
                        .status,
                    200
                );
            }
        });
        futures::future::join_all(workers).await;
    };
    // The table is full after this: later sessions must replace earlier ones.
    vanish(VANISHING_CLIENTS / 4).await;
    let before = process::resident_bytes(node.pid());
    vanish(VANISHING_CLIENTS).await;
    let grown = process::resident_bytes(node.pid()).saturating_sub(before);
    assert!(grown < 2 * MIB, "{VANISHING_CLIENTS} clients left {grown} bytes");
    let mine = Session::open(&anybody, "/mcp").await;
    assert_eq!(mine.ask(2, "ping", json!({})).await["result"], json!({}));
}
