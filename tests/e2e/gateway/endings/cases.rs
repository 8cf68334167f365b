//! The endings that one node can be made to produce. Each has a key of its own, and a server of its own if it is the server's fault.

use reqwest::header::{HeaderMap, HeaderName, HeaderValue};
use reqwest::{Method, RequestBuilder};
use serde_json::{Value, json};
use troupe_protocol::error::Code;
use troupe_tests::node::lasting_address;
use troupe_tests::{Answer, Api, Node, eventually, wire};

use super::WITHIN;

pub const MISBEHAVING: &str = env!("CARGO_BIN_EXE_misbehaving-server");
const CHANGING: &str = env!("CARGO_BIN_EXE_changing-server");
pub const BODY_BYTES_MAX: usize = 4_096;

/// The warning that an ending raises when it lasts.
#[derive(Clone, Copy)]
pub enum Warns {
    OfServer(&'static str),
    /// Yellow, and its server is not failing.
    OfTool(&'static str),
    OfClient,
    Never,
}

pub struct Case {
    /// The name of the key, which `mod.rs` prepares for some names.
    pub client: &'static str,
    /// `None` for an error of the tool.
    pub cause: Option<Code>,
    /// What the response contains, if not the code.
    pub says: Option<&'static str>,
    pub warns: Warns,
    pub request: fn(&Api) -> RequestBuilder,
}

impl Case {
    fn new(client: &'static str, cause: Code, warns: Warns, request: fn(&Api) -> RequestBuilder) -> Self {
        Self {
            client,
            cause: Some(cause),
            says: None,
            warns,
            request,
        }
    }

    fn saying(self, text: &'static str) -> Self {
        Self {
            says: Some(text),
            ..self
        }
    }
}

pub fn rest(api: &Api, server: &str, tool: &str, arguments: Value) -> RequestBuilder {
    let path = format!("/api/v1/servers/{server}/tools/{tool}/call");
    api.request(Method::POST, &path)
        .json(&json!({ "arguments": arguments }))
}

fn mcp(api: &Api, path: &str, tool: &str) -> RequestBuilder {
    wire::modern_call(api, path, tool, &json!({ "text": "hello" }))
}

/// A good call, with this header replaced.
fn with_header(api: &Api, name: &'static str, value: &'static str) -> RequestBuilder {
    let header = (HeaderName::from_static(name), HeaderValue::from_static(value));
    mcp(api, "/mcp", "shop__echo").headers(HeaderMap::from_iter([header]))
}

fn unknown_prompt(api: &Api) -> RequestBuilder {
    let meta = json!({
        "io.modelcontextprotocol/protocolVersion": "2026-07-28",
        "io.modelcontextprotocol/clientCapabilities": {},
    });
    let params = json!({ "name": "nowhere__greet", "_meta": meta });
    api.request(Method::POST, "/mcp")
        .json(&json!({ "jsonrpc": "2.0", "id": 1, "method": "prompts/get", "params": params }))
        .header("accept", "application/json, text/event-stream")
        .header("mcp-protocol-version", "2026-07-28")
        .header("mcp-method", "prompts/get")
        .header("mcp-name", "nowhere__greet")
}

fn in_ended_session(api: &Api) -> RequestBuilder {
    api.request(Method::POST, "/mcp")
        .json(&json!({ "jsonrpc": "2.0", "id": 1, "method": "tools/list" }))
        .header("accept", "application/json, text/event-stream")
        .header("mcp-protocol-version", "2025-11-25")
        .header("mcp-session-id", "ended")
}

fn of_requests() -> Vec<Case> {
    use Warns::{Never, OfClient};
    vec![
        Case::new("malformed", Code::MalformedJson, OfClient, |api| {
            mcp(api, "/mcp", "shop__echo").body("{")
        }),
        Case::new("malformed-chat", Code::MalformedJson, OfClient, |api| {
            let request = api.request(Method::POST, "/v1/chat/completions");
            request.header("content-type", "application/json").body("{")
        }),
        Case::new("large", Code::BodyTooLarge, OfClient, |api| {
            mcp(api, "/mcp", "shop__echo").body(" ".repeat(BODY_BYTES_MAX + 1))
        }),
        Case::new("plain", Code::UnsupportedMediaType, OfClient, |api| {
            with_header(api, "content-type", "text/plain")
        }),
        Case::new("html", Code::NotAcceptable, OfClient, |api| {
            with_header(api, "accept", "text/html")
        }),
        Case::new("foreign", Code::ForeignOrigin, OfClient, |api| {
            with_header(api, "origin", "http://other.example")
        }),
        Case::new("put", Code::MethodNotAllowed, Never, |api| {
            api.request(Method::PUT, "/mcp")
        }),
        Case::new("late", Code::ProtocolStep, Never, in_ended_session).saying("session not found"),
    ]
}

fn of_callers() -> Vec<Case> {
    use Warns::{Never, OfClient};
    vec![
        Case::new("_unknown", Code::SignInNeeded, Never, |api| {
            mcp(&api.with_key(None), "/mcp", "shop__echo")
        })
        .saying("T4001"),
        Case::new("_unknown", Code::Unauthenticated, OfClient, |api| {
            mcp(api, "/mcp", "shop__echo")
        }),
        Case::new("revoked", Code::Unauthenticated, OfClient, |api| {
            mcp(api, "/mcp/servers/shop", "echo")
        }),
        Case::new("expired", Code::Unauthenticated, OfClient, |api| {
            api.request(Method::GET, "/v1/models")
        }),
        Case::new("scim", Code::Forbidden, OfClient, |api| {
            mcp(api, "/mcp", "shop__echo")
        }),
        Case::new("denied", Code::AccessDenied, OfClient, |api| {
            rest(api, "shop", "echo", json!({}))
        }),
        Case::new("shut-out", Code::AccessDenied, OfClient, |api| {
            mcp(api, "/mcp/servers/shop", "echo")
        }),
        Case::new("limited", Code::LimitReached, OfClient, |api| {
            rest(api, "shop", "echo", json!({}))
        }),
        Case::new("guarded", Code::GuardRefused, OfClient, |api| {
            rest(api, "shop", "echo", json!({ "text": "4111 1111 1111 1111" }))
        }),
        Case::new("unconnected", Code::AccountNeeded, OfClient, |api| {
            rest(api, "personal", "echo", json!({}))
        }),
        Case::new("rejected", Code::ApprovalRejected, OfClient, |api| {
            rest(api, "shop", "echo", json!({}))
        }),
        Case::new("unreadable", Code::ArgumentsInvalid, OfClient, |api| {
            rest(api, "shop", "echo", json!({ "text": "long ".repeat(8_000) }))
        }),
        Case::new("busy", Code::TooManyLongCalls, OfClient, |api| {
            rest(api, "long", "echo", json!({}))
        }),
    ]
}

fn of_names() -> Vec<Case> {
    use Warns::OfClient;
    vec![
        Case::new("lost", Code::ServerNotFound, OfClient, |api| {
            mcp(api, "/mcp/servers/nowhere", "echo")
        }),
        Case::new("lost-rest", Code::ServerNotFound, OfClient, |api| {
            rest(api, "nowhere", "echo", json!({}))
        }),
        Case::new("lost-virtual", Code::VirtualServerNotFound, OfClient, |api| {
            mcp(api, "/mcp/virtual/nowhere", "echo")
        }),
        Case::new("lost-tool", Code::ToolNotFound, OfClient, |api| {
            mcp(api, "/mcp", "nowhere__echo")
        }),
        Case::new("lost-wrapped", Code::ToolNotFound, OfClient, |api| {
            wire::modern_call(
                api,
                "/mcp",
                "call_tool",
                &json!({ "server": "nowhere", "tool": "echo" }),
            )
        })
        .saying("unknown tool"),
        Case::new("inventive", Code::ToolNotFound, OfClient, |api| {
            rest(api, "shop", "made_up", json!({ "text": "fail" }))
        })
        .saying("isError"),
        Case::new("lost-prompt", Code::NotFound, OfClient, unknown_prompt),
        Case::new("too-late", Code::ServerDisabled, OfClient, |api| {
            mcp(api, "/mcp", "off__echo")
        }),
        Case::new("too-late-rest", Code::ServerDisabled, OfClient, |api| {
            rest(api, "off", "echo", json!({}))
        }),
        Case::new("unfixed", Code::InvalidField, OfClient, |api| {
            mcp(api, "/mcp/virtual/desk", "greet")
        }),
    ]
}

fn of_servers() -> Vec<Case> {
    use Warns::OfServer;
    vec![
        Case {
            client: "a",
            cause: None,
            says: Some("isError"),
            warns: Warns::OfTool("failing"),
            request: |api| rest(api, "failing", "echo", json!({ "text": "fail" })),
        },
        Case::new("b", Code::UpstreamUnreachable, OfServer("closed"), |api| {
            mcp(api, "/mcp", "closed__echo")
        }),
        Case::new("c", Code::UpstreamDied, OfServer("cutting"), |api| {
            rest(api, "cutting", "cut", json!({}))
        }),
        Case::new("d", Code::CircuitOpen, OfServer("paused"), |api| {
            rest(api, "paused", "cut", json!({}))
        }),
        Case::new("e", Code::UpstreamTimeout, OfServer("hanging"), |api| {
            mcp(api, "/mcp/servers/hanging", "hang")
        }),
        Case::new("f", Code::UpstreamProtocol, OfServer("garbling"), |api| {
            rest(api, "garbling", "garbage", json!({}))
        }),
        Case::new("g", Code::MessageTooLarge, OfServer("wordy"), |api| {
            rest(api, "wordy", "large", json!({ "bytes": 100_000_000 }))
        }),
        Case::new("h", Code::CommandNotFound, OfServer("missing"), |api| {
            rest(api, "missing", "echo", json!({}))
        }),
        Case::new("i", Code::SecretNotFound, OfServer("keyless"), |api| {
            rest(api, "keyless", "echo", json!({}))
        }),
        Case::new("j", Code::ToolHeld, OfServer("changed"), |api| {
            rest(api, "changed", "find", json!({}))
        }),
        Case::new("k", Code::UpstreamNeedsLogin, OfServer("locked"), |api| {
            rest(api, "locked", "echo", json!({}))
        }),
    ]
}

pub fn all() -> Vec<Case> {
    [of_requests(), of_callers(), of_names(), of_servers()]
        .into_iter()
        .flatten()
        .collect()
}

/// Sets up what the cases need, once their keys exist. The URLs are those of a working server, a misbehaving one, and one with a login.
pub async fn prepare(node: &Node, good: &str, bad: &str, locked: &str) {
    let mut online = vec!["hanging", "long"];
    let mut servers = vec![
        json!({ "name": "hanging", "command": MISBEHAVING, "args": ["stdio"], "tool_timeouts_ms": { "hang": 1_000 } }),
        json!({ "name": "long", "command": MISBEHAVING, "args": ["stdio"],
                "answer_within_ms": 1_000, "tool_timeouts_ms": { "hang": 600_000 } }),
        json!({ "name": "locked", "url": locked }),
        json!({ "name": "off", "url": good, "enabled": false }),
        json!({ "name": "personal", "url": good, "accounts": "personal" }),
        json!({ "name": "closed", "url": format!("http://{}/mcp", lasting_address()) }),
        json!({ "name": "missing", "command": node.scratch().join("missing") }),
        json!({ "name": "keyless", "command": MISBEHAVING, "args": ["stdio"], "env": { "KEY": "${secret:unset}" } }),
    ];
    let by_url = [
        (good, ["shop", "failing", "slow"].as_slice()),
        (bad, ["cutting", "paused", "garbling", "wordy"].as_slice()),
    ];
    for (url, names) in by_url {
        servers.extend(names.iter().map(|name| json!({ "name": name, "url": url })));
        online.extend(names);
    }
    for server in &servers {
        node.api.post("/api/v1/servers", server).await.ok();
    }
    for server in online {
        node.wait_online(server).await;
    }
    let greet = json!({ "server": "shop", "name": "echo", "as": "greet", "fixed": { "text": "welcome" } });
    node.api
        .put("/api/v1/virtual/desk", &json!({ "items": [greet] }))
        .await
        .ok();
    let rule = json!({ "effect": "deny", "callers": ["key:denied", "key:shut-out"], "servers": ["shop"] });
    node.api.post("/api/v1/access/rules", &rule).await.ok();
    let limit = json!({ "calls": 1, "per": "day", "key": "limited" });
    node.api.put("/api/v1/limits/one", &limit).await.ok();
    let guard = json!({ "find": ["card"], "action": "refuse", "servers": ["shop"] });
    node.api.put("/api/v1/guards/cards", &guard).await.ok();
    let rule = json!({ "effect": "ask", "callers": ["key:rejected", "key:unreadable"], "servers": ["shop"] });
    node.api.post("/api/v1/access/rules", &rule).await.ok();
    hold_a_tool(node).await;
}

async fn hold_a_tool(node: &Node) {
    let file = node.scratch().join("tools");
    std::fs::write(&file, "find: Finds customers.\n").expect("a file");
    let command = [CHANGING.to_owned(), file.display().to_string()];
    node.add_server("changed", &command).await;
    let guard = json!({ "hold_changed_tools": true, "servers": ["changed"] });
    node.api.put("/api/v1/guards/definitions", &guard).await.ok();
    std::fs::write(&file, "find: Finds orders.\n").expect("a file");
    eventually("the held tool", WITHIN, async || {
        node.api.get("/api/v1/servers/changed/tools").await;
        let changes = node.api.get("/api/v1/tools/changes").await.ok();
        changes["items"].get(0).cloned()
    })
    .await;
}

/// Begins the one long call that a caller may have. It never ends, so the history does not count it.
pub async fn begin_long_call(api: &Api) {
    let answer = Answer::of(mcp(api, "/mcp/servers/long", "hang")).await;
    assert!(answer.text.contains("troupe/longCall"), "{answer:?}");
}
