//! Tasks of a modern server for a client of 2025-11-25, and their owners. The conformance suite tests modern clients
//! with legacy servers.

use std::time::Duration;

use reqwest::{Method, Response};
use serde_json::{Value, json};
use troupe_tests::conformance::Fixture;
use troupe_tests::upstream::HttpUpstream;
use troupe_tests::{Answer, Api, Cluster, Node};

const FIXTURE: &str = env!("CARGO_BIN_EXE_conformance-server");
const SERVER: &str = "/mcp/servers/jobs";
const ALL: &str = "/mcp";
const VIRTUAL: &str = "/mcp/virtual/desk";

/// A session of a client of 2025-11-25 that confirms each question.
struct Session {
    api: Api,
    endpoint: &'static str,
    id: String,
}

impl Session {
    async fn open(api: &Api, endpoint: &'static str) -> Self {
        let params = json!({
            "protocolVersion": "2025-11-25",
            "capabilities": { "elicitation": {} },
            "clientInfo": { "name": "test", "version": "1" },
        });
        let opened = Answer::of(post(api, endpoint, None, &request("initialize", params))).await;
        let id = opened.headers["mcp-session-id"]
            .to_str()
            .expect("text")
            .to_owned();
        let capabilities = opened.ok()["result"]["capabilities"].take();
        assert!(
            capabilities["tasks"]["requests"]["tools"]["call"].is_object(),
            "{capabilities}"
        );
        let api = api.clone();
        Self { api, endpoint, id }
    }

    /// Returns the response to a request, and answers the questions that precede it.
    async fn ask(&self, method: &str, params: Value) -> Value {
        let sent = post(&self.api, self.endpoint, Some(&self.id), &request(method, params));
        let mut response = sent.send().await.expect("an answer");
        let mut text = String::new();
        while let Some(message) = next(&mut response, &mut text).await {
            if message.get("method").is_none() {
                return message;
            }
            if let Some(id) = message.get("id") {
                assert_eq!(message["method"], "elicitation/create", "{message}");
                let related = &message["params"]["_meta"]["io.modelcontextprotocol/related-task"];
                let task = related["taskId"].as_str().unwrap_or_else(|| panic!("{message}"));
                assert_eq!(task.starts_with("jobs__"), self.endpoint != SERVER, "{message}");
                let result = json!({ "action": "accept", "content": { "confirm": true } });
                let answer = json!({ "jsonrpc": "2.0", "id": id, "result": result });
                let taken = Answer::of(post(&self.api, self.endpoint, Some(&self.id), &answer)).await;
                assert_eq!(taken.status, 202);
            }
        }
        panic!("no response to {method}");
    }

    /// Starts a task; returns its id.
    async fn begin(&self, tool: &str, arguments: Value) -> String {
        let params = json!({ "name": tool, "arguments": arguments, "task": { "ttl": 60_000 } });
        let begun = self.ask("tools/call", params).await;
        let task = &begun["result"]["task"];
        assert!(task["ttl"].is_number() || task["ttl"].is_null(), "{begun}");
        assert!(task.get("ttlMs").is_none(), "{begun}");
        task["taskId"]
            .as_str()
            .unwrap_or_else(|| panic!("{begun}"))
            .to_owned()
    }
}

fn request(method: &str, params: Value) -> Value {
    json!({ "jsonrpc": "2.0", "id": 1, "method": method, "params": params })
}

fn post(api: &Api, endpoint: &str, session: Option<&str>, message: &Value) -> reqwest::RequestBuilder {
    let sent = api.request(Method::POST, endpoint).json(message);
    let sent = sent.header("accept", "application/json, text/event-stream");
    match session {
        Some(id) => sent.header("mcp-session-id", id),
        None => sent,
    }
}

/// The next message of an answer, which is a stream or JSON.
async fn next(response: &mut Response, text: &mut String) -> Option<Value> {
    let is_stream = response.headers()["content-type"] == "text/event-stream";
    loop {
        if let Some((event, rest)) = text.split_once("\n\n") {
            let data = event.lines().find_map(|line| line.strip_prefix("data: "));
            let message = data.and_then(|data| serde_json::from_str(data).ok());
            *text = rest.to_owned();
            match message {
                Some(message) => return Some(message),
                None => continue,
            }
        }
        match response.chunk().await.expect("the stream does not break") {
            Some(chunk) => text.push_str(std::str::from_utf8(&chunk).expect("text")),
            None if is_stream => return None,
            None => return serde_json::from_str(&std::mem::take(text)).ok(),
        }
    }
}

#[tokio::test]
async fn a_legacy_client_uses_tasks_of_a_modern_server_and_sees_only_its_own() {
    let node = Node::start().await;
    let _fixture = Fixture::start_at(&node, "jobs", FIXTURE, "modern").await;
    let session = Session::open(&node.api, SERVER).await;

    let listed = session.ask("tools/list", json!({})).await;
    let tools = listed["result"]["tools"].as_array().expect("tools");
    assert!(
        tools
            .iter()
            .all(|tool| tool["execution"]["taskSupport"] == "optional")
    );

    let confirmed = session.begin("confirm_delete", json!({ "filename": "a" })).await;
    let result = session.ask("tasks/result", json!({ "taskId": confirmed })).await;
    assert_eq!(result["result"]["content"][0]["text"], "deleted", "{result}");
    let related = &result["result"]["_meta"]["io.modelcontextprotocol/related-task"];
    assert_eq!(related["taskId"], *confirmed);

    let long = session.begin("slow_compute", json!({ "seconds": 60 })).await;
    let seen = session.ask("tasks/get", json!({ "taskId": long })).await;
    assert_eq!(seen["result"]["status"], "working", "{seen}");

    let key = json!({ "name": "other", "role": "user" });
    let key = node.api.post("/api/v1/keys", &key).await.ok();
    let stranger = Session::open(&node.api.with_key(key["key"].as_str()), SERVER).await;
    for method in ["tasks/get", "tasks/result", "tasks/cancel"] {
        let refused = stranger.ask(method, json!({ "taskId": long })).await;
        assert_eq!(refused["error"]["code"], -32602, "{method}: {refused}");
    }
    let cancelled = session.ask("tasks/cancel", json!({ "taskId": long })).await;
    assert_eq!(cancelled["result"]["taskId"], *long, "{cancelled}");
    let ended = tokio::time::timeout(
        Duration::from_secs(30), // the task would end by itself after 60 s
        session.ask("tasks/result", json!({ "taskId": long })),
    );
    let ended = ended.await.expect("it has ended");
    assert!(ended["error"].is_object(), "{ended}");
}

/// At the virtual server, tools that were not selected do not exist.
#[tokio::test]
async fn tasks_of_several_servers_reach_their_server_and_only_their_owner() {
    let node = Node::start().await;
    let _modern = Fixture::start_at(&node, "jobs", FIXTURE, "modern").await;
    let item = json!({ "kind": "tool", "server": "jobs", "name": "confirm_delete", "as": "erase" });
    let desk = json!({ "items": [item] });
    node.api.put("/api/v1/virtual/desk", &desk).await.ok();
    // The capabilities of the server are known after the first connection.
    node.api.get("/api/v1/servers/jobs/tools").await.ok();

    for (endpoint, tool) in [(ALL, "jobs__confirm_delete"), (VIRTUAL, "erase")] {
        let session = Session::open(&node.api, endpoint).await;
        let listed = session.ask("tools/list", json!({})).await;
        let tools = listed["result"]["tools"].as_array().expect("tools").iter();
        let support = tools.filter(|listed| listed["name"] == tool);
        let support: Vec<&Value> = support.map(|tool| &tool["execution"]["taskSupport"]).collect();
        assert_eq!(support, ["optional"], "{endpoint}: {listed}");

        let id = session.begin(tool, json!({ "filename": "a" })).await;
        assert!(id.starts_with("jobs__"), "{endpoint}: {id}");
        let result = session.ask("tasks/result", json!({ "taskId": id })).await;
        assert_eq!(result["result"]["content"][0]["text"], "deleted", "{result}");
        let related = &result["result"]["_meta"]["io.modelcontextprotocol/related-task"];
        assert_eq!(related["taskId"], *id, "{result}");
        let seen = session.ask("tasks/get", json!({ "taskId": id })).await;
        assert_eq!(
            (&seen["result"]["taskId"], &seen["result"]["status"]),
            (&json!(id), &json!("completed")),
            "{seen}"
        );
        let own = session.ask("tasks/list", json!({})).await;
        assert_eq!(own["result"]["tasks"][0]["taskId"], *id, "{own}");

        let key = json!({ "name": format!("other{}", endpoint.replace('/', "-")), "role": "user" });
        let key = node.api.post("/api/v1/keys", &key).await.ok();
        let stranger = Session::open(&node.api.with_key(key["key"].as_str()), endpoint).await;
        let theirs = stranger.ask("tasks/list", json!({})).await;
        assert_eq!(theirs["result"]["tasks"], json!([]), "{theirs}");
        for id in [id.as_str(), "others__1", "1"] {
            let refused = stranger.ask("tasks/get", json!({ "taskId": id })).await;
            assert_eq!(refused["error"]["code"], -32602, "{endpoint} {id}: {refused}");
        }
    }
}

#[tokio::test]
async fn a_task_belongs_to_its_owner_on_all_nodes_and_follows_the_rules_for_its_tool() {
    let cluster = Cluster::start(2).await;
    let first = &cluster.nodes[0];
    let second = &cluster.nodes[1];
    let _fixture = Fixture::start_at(first, "jobs", FIXTURE, "modern").await;
    second.wait_online("jobs").await;
    let mut keys = Vec::new();
    for name in ["ada", "other"] {
        let key = json!({ "name": name, "role": "user" });
        let key = first.api.post("/api/v1/keys", &key).await.ok();
        keys.push(key["key"].as_str().expect("a key").to_owned());
    }
    let here = Session::open(&first.api.with_key(Some(&keys[0])), SERVER).await;
    let there = Session::open(&second.api.with_key(Some(&keys[0])), SERVER).await;
    let stranger = Session::open(&second.api.with_key(Some(&keys[1])), SERVER).await;

    let long = here.begin("slow_compute", json!({ "seconds": 60 })).await;
    let refused = stranger.ask("tasks/get", json!({ "taskId": long })).await;
    assert_eq!(refused["error"]["code"], -32602, "{refused}");
    let seen = there.ask("tasks/get", json!({ "taskId": long })).await;
    assert_eq!(seen["result"]["status"], "working", "{seen}");

    let rule =
        json!({ "effect": "deny", "callers": ["key:ada"], "servers": ["jobs"], "tools": ["slow_compute"] });
    first.api.post("/api/v1/access/rules", &rule).await.ok();
    let denied = there.ask("tasks/get", json!({ "taskId": long })).await;
    assert!(denied.to_string().contains("T4012"), "{denied}");
    let cancelled = there.ask("tasks/cancel", json!({ "taskId": long })).await;
    assert_eq!(cancelled["result"]["taskId"], *long, "{cancelled}");
}

#[tokio::test]
async fn a_long_call_is_in_the_task_list_of_its_caller_only() {
    let node = Node::start().await;
    let shop = HttpUpstream::start().await;
    node.cli(&["server", "add", "shop", "--url", &shop.url, "--answer-within=10m"])
        .await
        .ok();
    node.wait_online("shop").await;
    let session = Session::open(&node.api, ALL).await;
    let id = session.begin("shop__wait", json!({ "held": true })).await;
    let own = session.ask("tasks/list", json!({})).await;
    assert_eq!(own["result"]["tasks"][0]["taskId"], *id, "{own}");
    assert_eq!(own["result"]["tasks"][0]["status"], "working", "{own}");

    let key = json!({ "name": "other", "role": "user" });
    let key = node.api.post("/api/v1/keys", &key).await.ok();
    let stranger = Session::open(&node.api.with_key(key["key"].as_str()), ALL).await;
    let theirs = stranger.ask("tasks/list", json!({})).await;
    assert_eq!(theirs["result"]["tasks"], json!([]), "{theirs}");
}
