//! Red is for facts: faults that pass every health check are named within a minute, and harmless days raise nothing.

use std::time::{Duration, Instant};

use futures::future::join_all;
use serde_json::{Value, json};
use troupe_tests::upstream::HttpUpstream;
use troupe_tests::{Answer, Api, Cluster, Node, eventually, parts};

use super::cases::rest;
use super::{WITHIN, history, items, with_new_key};

const NAMED_WITHIN: Duration = Duration::from_secs(60);

async fn call(api: &Api, server: &str, tool: &str, arguments: Value) -> Answer {
    Answer::of(rest(api, server, tool, arguments)).await
}

/// Those about servers, tools and clients, with mere notes.
async fn warnings(node: &Node) -> Vec<Value> {
    let overview = node.api.get("/api/v1/overview").await.ok();
    let is_about_calls =
        |warning: &&Value| ["server", "tool", "client"].contains(&warning["scope"].as_str().unwrap());
    let all = items(&overview["warnings"]).filter(is_about_calls);
    all.filter(|warning| warning["code"] != "model_absent")
        .cloned()
        .collect()
}

async fn only_warning_of(node: &Node, server: &str, code: &str) -> Value {
    eventually(&format!("{code} of {server}"), WITHIN, async || {
        let mut found = warnings(node).await;
        found.retain(|warning| warning["subject"] == server);
        matches!(found.as_slice(), [only] if only["code"] == code).then(|| found.remove(0))
    })
    .await
}

/// As [`only_warning_of`], for a fault that began at this moment.
async fn timely_warning_of(node: &Node, server: &str, code: &str, began: Instant) -> Value {
    let warning = only_warning_of(node, server, code).await;
    let taken = began.elapsed();
    eprintln!("named after {:.1} s: {}", taken.as_secs_f64(), warning["title"]);
    assert!(taken <= NAMED_WITHIN, "{code} of {server} took {taken:?}");
    warning
}

async fn is_failing(node: &Node, server: &str) -> bool {
    node.api.get(&format!("/api/v1/servers/{server}")).await.ok()["is_failing"] == true
}

#[tokio::test]
async fn errors_of_a_whole_server_and_a_used_up_quota_are_yellow() {
    let Some(command) = parts::python_server("troubled.py") else {
        return;
    };
    let node = Node::start().await;
    node.add_server_with("billing", &["--sharing", "shared"], &command)
        .await;
    let upstream = HttpUpstream::start().await;
    node.add_url_server("search", &upstream.url).await;
    let clients = [
        with_new_key(&node, "laptop").await,
        with_new_key(&node, "desktop").await,
    ];
    let errors_began = Instant::now();
    for api in clients.iter().cycle().take(21) {
        for tool in ["look_up", "list_invoices"] {
            call(api, "billing", tool, json!({ "all": true })).await.ok();
        }
    }
    let quota_ended = Instant::now();
    for tool in ["echo", "wait", "echo", "wait", "echo"] {
        call(
            &clients[0],
            "search",
            tool,
            json!({ "status": "429 Too Many Requests" }),
        )
        .await;
    }
    let (of_errors, of_quota) = tokio::join!(
        timely_warning_of(&node, "billing", "calls_failing", errors_began),
        timely_warning_of(&node, "search", "calls_failing", quota_ended),
    );
    for (server, warning, message, remedy) in [
        ("billing", of_errors, "too many connections", "Review calls"),
        ("search", of_quota, "Try again next month", "Check the quota"),
    ] {
        assert_eq!(warning["severity"], "warning", "{warning:#}");
        assert_eq!(warning["remedy"]["label"], remedy, "{warning:#}");
        assert!(
            warning["reason"].as_str().unwrap().contains(message),
            "{warning:#}"
        );
        assert!(!is_failing(&node, server).await);
    }
}

#[tokio::test]
async fn a_process_that_keeps_crashing_is_red_at_every_node_until_it_is_changed() {
    let Some(command) = parts::python_server("troubled.py") else {
        return;
    };
    let cluster = Cluster::start(2).await;
    let first = &cluster.nodes[0];
    // The prober of a name is on one node, and so for one of these on another node than the process.
    for node in ["node-0", "node-1"] {
        let event_before = cluster.latest_event().await;
        first
            .add_server_with("leaky", &["--on", node, "--env", "CRASH_AFTER_S=4"], &command)
            .await;
        let started = Instant::now();
        for node in &cluster.nodes {
            let warning = timely_warning_of(node, "leaky", "server_crashing", started).await;
            assert_eq!(warning["severity"], "error", "{warning:#}");
            // Only the cause, because it is connected again by now.
            let reason = warning["reason"].as_str().unwrap();
            assert!(
                reason.ends_with("did not stop it (the process ended with status 137)"),
                "{warning:#}"
            );
        }
        assert!(is_failing(first, "leaky").await);
        let health = first.api.get("/api/v1/servers/leaky").await.ok()["health"].clone();
        assert!(health["uptime_24h"].as_f64().unwrap() < 1.0, "{health:#}");
        for words in ["had not stopped it", "keeps crashing"] {
            cluster.wait_server_event("leaky", &event_before, words).await;
        }
        first
            .cli(&["server", "set", "leaky", "--env", "CRASH_AFTER_S=3600"])
            .await
            .ok();
        let has_ended = async || (!is_failing(first, "leaky").await).then_some(());
        eventually("the end of the warning", WITHIN, has_ended).await;
        first.cli(&["server", "remove", "leaky"]).await.ok();
    }
}

#[tokio::test]
async fn a_server_that_has_lost_its_tools_or_its_secret_gets_a_warning() {
    let Some(command) = parts::python_server("troubled.py") else {
        return;
    };
    let node = Node::start().await;
    let set_token = async |value: &str| {
        node.api
            .put("/api/v1/secrets/token", &json!({ "value": value }))
            .await
            .ok()
    };
    set_token("valid-token").await;
    node.add_server_with("crm", &["--env", "TOKEN=${secret:token}"], &command)
        .await;

    set_token("expired").await;
    assert_eq!(
        only_warning_of(&node, "crm", "tools_lost").await["severity"],
        "warning"
    );
    set_token("renewed-token").await;
    let has_none = async || warnings(&node).await.is_empty().then_some(());
    eventually("the return of the tools", WITHIN, has_none).await;

    node.api.delete("/api/v1/secrets/token").await.ok();
    let warning = only_warning_of(&node, "crm", "secret_missing").await;
    assert_eq!(warning["remedy"]["target"], "token", "{warning:#}");
    node.call_tool("crm", "look_up", json!({})).await;
}

#[tokio::test]
async fn typos_a_new_slow_tool_and_denied_arguments_raise_nothing() {
    let Some(command) = parts::python_server("troubled.py") else {
        return;
    };
    let node = Node::start().await;
    node.add_server("files", &command).await;
    let rule = json!({ "effect": "deny", "callers": ["everyone"], "servers": ["files"], "condition": "has(arguments.path) && arguments.path.endsWith('.env')" });
    node.api.post("/api/v1/access/rules", &rule).await.ok();
    let mut clients = Vec::new();
    for name in ["claude", "codex", "gemini"] {
        clients.push(with_new_key(&node, name).await);
    }
    for (number, api) in clients.iter().cycle().take(8).enumerate() {
        call(api, "files", "look_up", json!({ "all": number >= 3 }))
            .await
            .ok();
    }
    join_all(
        clients
            .iter()
            .map(|api| call(api, "files", "quarterly_report", json!({}))),
    )
    .await;
    let curious = with_new_key(&node, "curious").await;
    for _ in 0..5 {
        call(&curious, "files", "look_up", json!({ "path": "shop/.env" }))
            .await
            .problem(403, "T4012");
    }

    // A later fault waits for the same ten seconds without a success, so its warning shows that the calls above were judged.
    let upstream = HttpUpstream::start().await;
    node.add_url_server("witness", &upstream.url).await;
    node.call_tool("witness", "echo", json!({ "text": "hi" })).await;
    for _ in 0..5 {
        call(
            &node.api,
            "witness",
            "echo",
            json!({ "status": "429 Too Many Requests" }),
        )
        .await;
    }
    let witness = only_warning_of(&node, "witness", "calls_failing").await;
    assert_eq!(history(&node, "server=files").await["total"]["calls"], 16);
    assert_eq!(warnings(&node).await, [witness]);
}
