//! Access rules on two nodes, for every way to call a tool. The server's journal shows which calls arrived.

use std::time::Duration;

use serde_json::{Value, json};
use tokio::task::JoinSet;
use troupe_tests::api::Api;
use troupe_tests::journal::Journal;
use troupe_tests::mcp::{self, Era};
use troupe_tests::upstream::HttpUpstream;
use troupe_tests::{Cluster, Node, eventually};

const JOURNAL_SERVER: &str = env!("CARGO_BIN_EXE_journal-server");

/// The ways to call the tool `note` of the server `ledger`.
const WAYS: [&str; 10] = [
    "legacy /mcp",
    "modern /mcp",
    "legacy /mcp/servers/ledger",
    "modern /mcp/servers/ledger",
    "legacy /mcp/virtual/desk",
    "modern /mcp/virtual/desk",
    "call_tool",
    "REST",
    "chat",
    "/v1",
];

/// The lists and searches that contain the tool or its server.
const LISTS: [&str; 9] = [
    "/api/v1/servers",
    "/api/v1/servers/ledger/tools",
    "/api/v1/tools",
    "/api/v1/tools/search?q=write+a+note",
    "/api/v1/virtual",
    "/v0.1/servers",
    "/mcp",
    "/mcp/servers/ledger",
    "/mcp/virtual/desk",
];

struct Bed {
    cluster: Cluster,
    journal: Journal,
}

impl Bed {
    async fn start() -> Self {
        let cluster = Cluster::start(2).await;
        let first = &cluster.nodes[0];
        let journal = Journal::new(&first.scratch(), "ledger");
        first
            .add_server("ledger", &journal.command(JOURNAL_SERVER, "ledger"))
            .await;
        cluster.nodes[1].assert_has_tools("ledger").await;
        let desk = json!({ "items": [{ "server": "ledger", "name": "note" }] });
        first.api.put("/api/v1/virtual/desk", &desk).await.ok();
        Self { cluster, journal }
    }

    /// A key for a user, used at the second node.
    async fn key(&self, new: Value) -> (String, Api) {
        let made = self.cluster.nodes[0].api.post("/api/v1/keys", &new).await.ok();
        let key = made["key"].as_str().unwrap().to_owned();
        let api = self.cluster.nodes[1].api.with_key(Some(&key));
        (key, api)
    }

    /// Calls the tool with a text; returns whether the call reached the server.
    async fn notes(&self, way: &str, key: &str, text: &str) -> bool {
        let node = &self.cluster.nodes[1];
        let api = node.api.with_key(Some(key));
        let arguments = json!({ "text": text });
        match way {
            "REST" => {
                let body = json!({ "arguments": arguments });
                api.post("/api/v1/servers/ledger/tools/note/call", &body).await;
            }
            "chat" => {
                api.post(
                    "/api/v1/ask",
                    &json!({ "text": format!("write the note {text}") }),
                )
                .await;
            }
            "/v1" => {
                let message = json!({ "role": "user", "content": format!("write the note {text}") });
                let body = json!({ "model": "troupe", "messages": [message] });
                api.post("/v1/chat/completions", &body).await;
            }
            _ => {
                let (era, path) = match way.split_once(' ') {
                    Some(("legacy", path)) => (Era::Legacy, path),
                    Some((_, path)) => (Era::Modern, path),
                    None => (Era::Modern, "/mcp"),
                };
                let (tool, arguments) = match (way, path) {
                    ("call_tool", _) => (
                        "call_tool",
                        json!({ "server": "ledger", "tool": "note", "arguments": arguments }),
                    ),
                    (_, "/mcp") => ("ledger__note", arguments),
                    _ => ("note", arguments),
                };
                if let Ok(client) = mcp::try_connect(&node.url(path), Some(key), era).await {
                    let _ = mcp::call(&client, tool, arguments).await;
                }
            }
        }
        self.journal.notes().contains_key(text)
    }

    async fn add_rule(&self, rule: Value) -> String {
        let added = self.cluster.nodes[0]
            .api
            .post("/api/v1/access/rules", &rule)
            .await
            .ok();
        added["id"].as_str().unwrap().to_owned()
    }
}

#[tokio::test]
async fn every_way_in_decides_alike() {
    let bed = Bed::start().await;
    let (ada, _) = bed.key(json!({ "name": "ada", "role": "user" })).await;
    let (bob, _) = bed.key(json!({ "name": "bob", "role": "user" })).await;
    let scope = json!({ "tools": ["whoami"] });
    let (narrow, _) = bed
        .key(json!({ "name": "narrow", "role": "user", "scope": scope }))
        .await;
    // A chat chooses the tool itself and asks before it writes, so only refusals are certain there.
    let is_certain = |way: &&&str| !["chat", "/v1"].contains(*way);
    for way in WAYS.iter().filter(is_certain) {
        assert!(
            bed.notes(way, &ada, &format!("open {way}")).await,
            "{way} without rules"
        );
    }
    let scope = json!({ "virtual_servers": ["desk"] });
    let agent = json!({ "name": "agent", "role": "user", "scope": scope });
    let (agent, api) = bed.key(agent).await;
    for way in WAYS {
        let is_permitted = way.ends_with("/mcp/virtual/desk");
        let has_noted = bed.notes(way, &agent, &format!("agent {way}")).await;
        assert_eq!(has_noted, is_permitted, "{way} with a key for a virtual server");
    }
    api.get("/api/v1/servers").await.problem(403, "T4012");
    let rule = json!({ "effect": "allow", "callers": ["key:ada"], "servers": ["ledger"] });
    let allowed = bed.add_rule(rule).await;
    for way in WAYS {
        if is_certain(&&way) {
            assert!(
                bed.notes(way, &ada, &format!("allowed {way}")).await,
                "{way} allowed"
            );
        }
        assert!(
            !bed.notes(way, &bob, &format!("denied {way}")).await,
            "{way} denied"
        );
        assert!(
            !bed.notes(way, &narrow, &format!("narrow {way}")).await,
            "{way} out of scope"
        );
    }
    bed.cluster.nodes[0]
        .api
        .delete(&format!("/api/v1/access/rules/{allowed}"))
        .await
        .ok();
    bed.add_rule(json!({ "effect": "allow", "callers": ["everyone"], "servers": ["ledger"] }))
        .await;
    bed.add_rule(json!({ "effect": "deny", "callers": ["key:ada"], "servers": ["ledger"] }))
        .await;
    for way in WAYS {
        assert!(
            !bed.notes(way, &ada, &format!("withdrawn {way}")).await,
            "{way} withdrawn"
        );
    }
    let expiring = |name: &str, after_s: u64| {
        let end = (jiff::Timestamp::now() + Duration::from_secs(after_s)).to_string();
        json!({ "name": name, "role": "user", "expires_at": end })
    };
    let (long, _) = bed.key(expiring("long", 3_600)).await;
    assert!(bed.notes("REST", &long, "before the end").await);
    let (short, api) = bed.key(expiring("short", 5)).await;
    eventually("the key's end", Duration::from_secs(60), async || {
        (api.get("/api/v1/me").await.status == 401).then_some(())
    })
    .await;
    for way in WAYS {
        assert!(
            !bed.notes(way, &short, &format!("expired {way}")).await,
            "{way} expired"
        );
    }
}

#[tokio::test]
async fn lists_and_searches_show_only_what_may_be_called() {
    let bed = Bed::start().await;
    let (key, api) = bed.key(json!({ "name": "ada", "role": "user" })).await;
    let shown = async |list: &str| {
        if list.starts_with("/mcp") {
            match mcp::try_connect(&bed.cluster.nodes[1].url(list), Some(&key), Era::Modern).await {
                Ok(client) => mcp::tool_names(&client)
                    .await
                    .iter()
                    .any(|name| name.ends_with("note")),
                Err(_) => false,
            }
        } else {
            let answer = api.get(list).await;
            let words = ["ledger", "desk", r#""name":"note""#];
            answer.status == 200 && words.iter().any(|word| answer.text.contains(word))
        }
    };
    for list in LISTS {
        assert!(shown(list).await, "{list} without rules");
    }
    let one = json!({
        "effect": "deny", "callers": ["key:ada"], "servers": ["ledger"], "tools": ["note"], "note": "ask Grace",
    });
    let one = bed.add_rule(one).await;
    let client = mcp::connect(&bed.cluster.nodes[1].url("/mcp"), Some(&key), Era::Legacy).await;
    let names = mcp::tool_names(&client).await;
    assert!(names.contains(&"ledger__whoami".to_owned()), "{names:?}");
    assert!(!names.contains(&"ledger__note".to_owned()), "{names:?}");
    let servers = mcp::call(&client, "list_servers", json!({})).await.unwrap();
    let servers: Value = serde_json::from_str(&mcp::text(&servers)).unwrap();
    let permitted = names.iter().filter(|name| name.starts_with("ledger__"));
    assert_eq!(servers[0]["tools"], permitted.count(), "{servers}");
    let call = json!({ "server": "ledger", "tool": "note", "arguments": { "text": "x" } });
    let refused = mcp::call(&client, "call_tool", call).await.unwrap();
    assert!(mcp::text(&refused).contains("ask Grace"), "{refused:?}");
    bed.cluster.nodes[0]
        .api
        .delete(&format!("/api/v1/access/rules/{one}"))
        .await
        .ok();
    bed.add_rule(json!({ "effect": "deny", "callers": ["key:ada"], "servers": ["ledger"] }))
        .await;
    for list in LISTS {
        assert!(!shown(list).await, "{list} denied");
    }
    let found = mcp::call(&client, "find_tools", json!({ "query": "write a note" }))
        .await
        .unwrap();
    assert!(!mcp::text(&found).contains("ledger"), "{found:?}");
    let servers = mcp::call(&client, "list_servers", json!({})).await.unwrap();
    assert!(!mcp::text(&servers).contains("ledger"), "{servers:?}");
}

#[tokio::test]
async fn a_withdrawn_right_ends_open_streams_at_other_nodes() {
    let bed = Bed::start().await;
    for (name, withdraw) in [
        ("revoked", "DELETE /api/v1/keys/"),
        ("denied", "POST /api/v1/access/rules"),
    ] {
        let made = bed.cluster.nodes[0]
            .api
            .post("/api/v1/keys", &json!({ "name": name, "role": "user" }))
            .await
            .ok();
        let api = bed.cluster.nodes[1].api.with_key(made["key"].as_str());
        let path = "/mcp/servers/ledger";
        let initialize = json!({ "jsonrpc": "2.0", "id": 1, "method": "initialize", "params": {
            "protocolVersion": "2025-11-25", "capabilities": {}, "clientInfo": { "name": "test", "version": "1" } } });
        let accept = "application/json, text/event-stream";
        let request = api
            .request(reqwest::Method::POST, path)
            .header("accept", accept)
            .json(&initialize);
        let opened = request.send().await.unwrap();
        let session = opened.headers()["mcp-session-id"].clone();
        let stream = api
            .request(reqwest::Method::GET, path)
            .header("accept", "text/event-stream");
        let stream = stream.header("mcp-session-id", session).send().await.unwrap();
        assert_eq!(stream.status(), 200);
        let first = &bed.cluster.nodes[0].api;
        match withdraw.split_once(' ') {
            Some(("DELETE", path)) => {
                first
                    .delete(&format!("{path}{}", made["id"].as_str().unwrap()))
                    .await
                    .ok();
            }
            _ => {
                let subject = format!("key:{name}");
                bed.add_rule(json!({ "effect": "deny", "callers": [subject], "servers": ["ledger"] }))
                    .await;
            }
        }
        let _ = tokio::time::timeout(Duration::from_secs(60), stream.bytes())
            .await
            .expect("the stream ends");
    }
}

#[tokio::test]
async fn a_new_rule_ends_running_calls_at_other_nodes() {
    let cluster = Cluster::start(2).await;
    let upstream = HttpUpstream::start().await;
    let first = &cluster.nodes[0];
    let second = &cluster.nodes[1];
    let body = json!({ "name": "shop", "url": upstream.url });
    first.api.post("/api/v1/servers", &body).await.ok();
    second.wait_online("shop").await;
    let key = json!({ "name": "ada", "role": "user" });
    let key = first.api.post("/api/v1/keys", &key).await.ok();
    let key = key["key"].as_str().unwrap();
    let long = json!({ "ms": 60_000 });

    let mut calls = JoinSet::new();
    let api = second.api.with_key(Some(key));
    let body = json!({ "arguments": long });
    calls.spawn(async move { api.post("/api/v1/servers/shop/tools/wait/call", &body).await.text });
    for era in Era::BOTH {
        let client = mcp::connect(&second.url("/mcp"), Some(key), era).await;
        let long = long.clone();
        calls.spawn(async move { format!("{:?}", mcp::call(&client, "shop__wait", long).await) });
    }
    eventually("the calls", Duration::from_secs(30), async || {
        (upstream.calls() == 3).then_some(())
    })
    .await;
    let rule = json!({ "effect": "deny", "callers": ["key:ada"], "servers": ["shop"], "tools": ["wait"] });
    first.api.post("/api/v1/access/rules", &rule).await.ok();
    while let Some(ended) = calls.join_next().await {
        let ended = ended.unwrap();
        assert!(ended.contains("cancelled") && ended.contains("T4012"), "{ended}");
    }
    // A page lacks the records of a node that does not respond in time.
    let records = eventually("the records of the calls", Duration::from_secs(60), async || {
        let records = first.api.get("/api/v1/call-records?outcome=cancelled").await.ok();
        (records["items"].as_array().unwrap().len() >= 3).then_some(records)
    })
    .await;
    assert_eq!(records["items"].as_array().unwrap().len(), 3, "{records}");
}

#[tokio::test]
async fn the_command_line_manages_access_and_explains_decisions() {
    let bed = Bed::start().await;
    let node = &bed.cluster.nodes[0];
    for command in [
        "group add sales",
        "user add ada --group sales",
        "key add laptop --user ada --server ledger --expires 90d",
        "access allow group:sales ledger --tool note --note sales-only",
        "access deny everyone ledger --tool note --if arguments.text=='secret'",
    ] {
        let words: Vec<&str> = command.split(' ').collect();
        node.cli(&words).await.ok();
    }
    let explained = node.cli(&["access", "explain", "ada", "ledger__note"]).await.ok();
    assert!(
        explained.starts_with("depends on the arguments: an access rule denies")
            && explained.contains("arguments.text"),
        "{explained}"
    );
    let text = r#"{"text":"public"}"#;
    let explained = node
        .cli(&["access", "explain", "ada", "ledger__note", "--arguments", text])
        .await
        .ok();
    assert!(
        explained.starts_with("allowed") && explained.contains("sales-only"),
        "{explained}"
    );
    let explain = [
        "access",
        "explain",
        "ada",
        "ledger__note",
        "--arguments",
        r#"{"text":"secret"}"#,
    ];
    let explained = node.cli(&explain).await.ok();
    assert!(
        explained.starts_with("denied") && explained.contains("arguments.text"),
        "{explained}"
    );
    let explained = node
        .cli(&["access", "explain", "laptop", "ledger__whoami"])
        .await
        .ok();
    assert!(
        explained.starts_with("denied: no access rule allows the call"),
        "{explained}"
    );
    node.cli(&["user", "add", "bob"]).await.ok();
    let own = node.cli(&["key", "add", "desktop", "--user", "bob"]).await.ok();
    let own = own.trim();
    node.cli(&["key", "add", "phone", "--key", own]).await.ok();
    let listed = node.cli(&["key", "list", "--key", own]).await.ok();
    assert!(
        listed.contains("desktop") && listed.contains("phone") && !listed.contains("laptop"),
        "{listed}"
    );
    node.cli(&["key", "revoke", "phone", "--key", own]).await.ok();
    let listed = node.cli(&["group", "list"]).await.ok();
    assert!(listed.contains("sales") && listed.contains("ada"), "{listed}");
    node.cli(&["user", "deactivate", "ada"]).await.ok();
    let explained = node.cli(&["access", "explain", "ada", "ledger__note"]).await.ok();
    assert!(
        explained.starts_with("denied: the user is deactivated"),
        "{explained}"
    );
}

#[tokio::test]
async fn a_group_stays_while_rules_and_limits_name_it() {
    let node = Node::start().await;
    node.cli(&["group", "add", "sales"]).await.ok();
    let rule = json!({ "effect": "deny", "callers": ["group:sales"], "servers": ["shop"] });
    let rule = node.api.post("/api/v1/access/rules", &rule).await.ok();
    let limit = ["limit", "set", "few", "--calls", "5/day", "--group", "sales"];
    node.cli(&limit).await.ok();
    let refused = node
        .api
        .delete("/api/v1/groups/sales")
        .await
        .problem(409, "T4018");
    let id = rule["id"].as_str().unwrap();
    let detail = refused["detail"].as_str().unwrap();
    assert!(detail.contains(id) && detail.contains("limit few"), "{detail}");
    node.cli(&["limit", "remove", "few"]).await.ok();
    node.api
        .delete("/api/v1/groups/sales")
        .await
        .problem(409, "T4018");
    node.cli(&["access", "remove", id]).await.ok();
    node.cli(&["group", "remove", "sales"]).await.ok();
    let unknown = json!({ "calls": 5, "per": "day", "group": "sales" });
    let refused = node.api.put("/api/v1/limits/few", &unknown).await;
    refused.problem(404, "T4016");
}
