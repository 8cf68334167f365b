//! What a cluster holds, and what another node adds.

use std::time::Duration;

use futures::future::join_all;
use reqwest::Method;
use serde_json::{Value, json};
use troupe_tests::wire::Session;
use troupe_tests::{Answer, Api, Node, NodeOptions, binary, eventually};

#[tokio::test]
async fn the_connections_of_personal_accounts_spread_over_the_nodes() {
    let arguments =
        "bench company --json --people 90 --at-once 90 --servers 2 --conversations 900 --nodes 1,3";
    let mut command = troupe_testbed::node::clean_command(binary::path());
    let printed = command.args(arguments.split(' ')).output().await.unwrap();
    assert!(
        printed.status.success(),
        "{}",
        String::from_utf8_lossy(&printed.stderr)
    );
    let report: Value = serde_json::from_slice(&printed.stdout).unwrap();
    let figures = |name: &str| [0, 1].map(|size| report["sizes"][size][name].as_u64().unwrap());
    assert_eq!(figures("failed_calls"), [0, 0], "{report}");
    let [of_one, of_three] = figures("placed_actors");
    assert!(of_one > 90 && of_three < 70, "{report}");
}

#[tokio::test]
async fn the_benchmark_of_questions_measures_each_stage() {
    let mut command = troupe_testbed::node::clean_command(binary::path());
    let arguments = ["bench", "questions", "--json", "--questions", "20"];
    let printed = command.args(arguments).output().await.unwrap();
    assert!(
        printed.status.success(),
        "{}",
        String::from_utf8_lossy(&printed.stderr)
    );
    let report: Value = serde_json::from_slice(&printed.stdout).unwrap();
    for figure in ["question_kb", "heap_mb"] {
        let is_measured = |stage: usize| report["stages"][stage][figure].as_f64() > Some(0.0);
        assert!((0..4).all(is_measured), "{report}");
    }
}

async fn add_user(node: &Node, name: &str) -> Api {
    node.api
        .post("/api/v1/users", &json!({ "name": name }))
        .await
        .ok();
    let key = json!({ "name": name, "role": "user", "user": name });
    let made = node.api.post("/api/v1/keys", &key).await.ok();
    node.api.with_key(made["key"].as_str())
}

#[tokio::test]
async fn quotas_limit_each_user_and_the_status_warns_before_the_cluster_is_full() {
    let node = NodeOptions::default()
        .environment("TROUPE_CAPACITY_DOCUMENTS_MAX", "5")
        .environment("TROUPE_CAPACITY_DOCUMENTS_PER_USER_MAX", "3")
        .environment("TROUPE_CAPACITY_DOCUMENT_BYTES_PER_USER_MAX", "2000")
        .start()
        .await;
    let ada = add_user(&node, "ada").await;
    let bob = add_user(&node, "bob").await;
    let add = async |api: &Api, text: String| {
        let name: String = text.chars().filter(|c| *c != ' ').take(8).collect();
        let upload = api.request(Method::POST, &format!("/api/v1/documents?name={name}.txt"));
        Answer::of(upload.body(text)).await
    };
    let refusal = |answer: Answer| answer.problem(409, "T6104")["detail"].to_string();
    let status = async || node.cli(&["status"]).await.stdout;
    let at_once = join_all((0..8).map(|number| add(&ada, format!("note {number}")))).await;
    let accepted = at_once
        .into_iter()
        .filter(|answer| !answer.text.contains("T6104"));
    let documents: Vec<Value> = accepted.map(|answer| answer.ok()).collect();
    assert_eq!(documents.len(), 3);
    assert!(refusal(add(&ada, "one more".to_owned()).await).contains("quota of 3 documents"));
    assert!(!status().await.contains("capacity."));
    add(&bob, "word ".repeat(300)).await.ok();
    assert!(refusal(add(&bob, "more ".repeat(300)).await).contains("would have 3000 bytes"));
    assert!(status().await.contains("4 of at most 5 documents"));
    assert_eq!(
        node.metric(r#"troupe_capacity_used{resource="documents"}"#).await,
        Some(4.0)
    );
    add(&bob, "short".to_owned()).await.ok();
    assert!(refusal(add(&bob, "last".to_owned()).await).contains("capacity.documents_max"));
}

#[tokio::test]
async fn servers_rules_and_keys_have_limits_that_name_their_remedies() {
    let node = NodeOptions::default()
        .environment("TROUPE_CAPACITY_SERVERS_MAX", "1")
        .environment("TROUPE_CAPACITY_ACCESS_RULES_MAX", "1")
        .environment("TROUPE_CAPACITY_KEYS_MAX", "1")
        .environment("TROUPE_CAPACITY_TOOLS_MAX", "500")
        .start()
        .await;
    let run = async |line: &str| node.cli(&line.split(' ').collect::<Vec<_>>()).await;
    run("server add one --wait-ms 0 -- true").await.ok();
    run("access deny everyone one").await.ok();
    for (line, command, resource) in [
        ("server add two --wait-ms 0 -- true", "server remove", "servers"),
        ("access deny everyone troupe", "access remove", "access_rules"),
        ("key add second", "key revoke", "keys"),
    ] {
        let refusal = run(line).await.failed();
        let setting = format!("capacity.{resource}_max");
        assert!(
            refusal.contains(command) && refusal.contains(&setting),
            "{refusal}"
        );
        assert!(run("status").await.stdout.contains(&setting), "{setting}");
    }
    let limit = node.metric(r#"troupe_capacity_limit{resource="tools"}"#).await;
    assert_eq!(limit, Some(500.0));
}

#[tokio::test]
async fn the_operator_sees_which_server_runs_out_of_connections() {
    let options = NodeOptions::default().environment("TROUPE_UPSTREAM_CONNECTIONS_PER_SERVER_MAX", "1");
    let node = options.start().await;
    let server = json!({
        "name": "own", "sharing": "per_principal", "command": binary::path(),
        "args": ["bench", "fixture", "--wire", "stdio", "--era", "legacy"],
    });
    node.api.post("/api/v1/servers", &server).await.ok();
    let call = json!({ "arguments": {} });
    node.api
        .post("/api/v1/servers/own/tools/fast/call", &call)
        .await
        .ok();
    let status = node.cli(&["status"]).await.stdout;
    assert!(
        status.contains("1 of at most 1 connections to server own"),
        "{status}"
    );
    let used = node.metric(r#"troupe_capacity_used{resource="server_connections"}"#);
    assert_eq!(used.await, Some(1.0));
}

#[tokio::test]
async fn a_session_that_ends_to_make_room_is_reported_to_its_client_and_the_operator() {
    let options = NodeOptions::default().environment("TROUPE_MCP_SESSIONS_MAX", "1");
    let node = options.start().await;
    let first = Session::open(&node.api, "/mcp").await.unwrap();
    let status = node.cli(&["status"]).await.stdout;
    assert!(status.contains("1 of at most 1 MCP sessions"), "{status}");
    Session::open(&node.api, "/mcp").await.unwrap();
    let ping = json!({ "jsonrpc": "2.0", "id": 1, "method": "ping" });
    let answer = Answer::of(first.post(&node.api, &ping)).await;
    assert!(
        answer.status == 404 && answer.text.contains("limit of sessions"),
        "{}",
        answer.text
    );
    assert_eq!(node.metric("troupe_sessions_evicted_total").await, Some(1.0));
    eventually("the warning in the log", Duration::from_secs(120), async || {
        node.log().contains("ended to make room").then_some(())
    })
    .await;
}

#[tokio::test]
async fn a_list_of_tools_says_that_it_is_cut() {
    let node = Node::start().await;
    let notes = async |limit| node.cli(&["tool", "list", "--limit", limit]).await.stderr;
    assert!(notes("1").await.contains("raise --limit"));
    assert!(!notes("200").await.contains("raise --limit"));
}
