//! A list never silently lacks a server: its stored list answers while it is late, and a tool names it if it has none.

mod client_setup;
mod redeployed;

use std::time::{Duration, Instant};

use reqwest::{Method, RequestBuilder};
use serde_json::{Value, json};
use troupe_protocol::access::UserId;
use troupe_tests::files::files_containing;
use troupe_tests::{Answer, Api, Cluster, ClusterOptions, Events, Node, eventually};

const WITHIN: Duration = Duration::from_secs(60);
/// How long a list waits for a server.
const LIST_WAIT: Duration = Duration::from_secs(2);
const UNAVAILABLE: &str = "troupe_unavailable_servers";
const CHANGED: &str = "notifications/tools/list_changed";

/// The folder through which a test controls `hesitant.py`.
struct Hesitant(tempfile::TempDir);

impl Hesitant {
    fn new() -> Self {
        Self(tempfile::tempdir().unwrap())
    }

    fn command(&self, tools: &[&str]) -> Vec<String> {
        let script = concat!(env!("CARGO_MANIFEST_DIR"), "/servers/hesitant.py");
        let words = [&["python3", script, self.0.path().to_str().unwrap()], tools].concat();
        words.into_iter().map(str::to_owned).collect()
    }

    fn write(&self, file: &str, text: &str) {
        std::fs::write(self.0.path().join(file), text).unwrap();
    }

    fn remove(&self, file: &str) {
        std::fs::remove_file(self.0.path().join(file)).unwrap();
    }
}

/// Runs a command of Troupe that ends with a server's command line.
async fn cli_with(node: &Node, arguments: &[&str], command: &[String]) {
    let mut words = [arguments, &["--"]].concat();
    words.extend(command.iter().map(String::as_str));
    node.cli(&words).await.ok();
}

fn request(api: &Api, path: &str, method: &str, mut params: Value) -> RequestBuilder {
    params["_meta"] = json!({
        "io.modelcontextprotocol/protocolVersion": "2026-07-28",
        "io.modelcontextprotocol/clientCapabilities": {},
    });
    let mut sent = api
        .request(Method::POST, path)
        .json(&json!({ "jsonrpc": "2.0", "id": 1, "method": method, "params": params }))
        .header("accept", "application/json, text/event-stream")
        .header("mcp-protocol-version", "2026-07-28")
        .header("mcp-method", method);
    if let Some(name) = params["name"].as_str().or(params["uri"].as_str()) {
        sent = sent.header("mcp-name", name);
    }
    sent
}

async fn tools(api: &Api, path: &str) -> Vec<Value> {
    let listed = Answer::of(request(api, path, "tools/list", json!({}))).await.ok();
    listed["result"]["tools"].as_array().unwrap().clone()
}

/// The tools of servers at `/mcp`, and the one that names the missing servers.
async fn names(api: &Api) -> Vec<String> {
    let tools = tools(api, "/mcp").await;
    let names = tools.iter().map(|tool| tool["name"].as_str().unwrap().to_owned());
    names
        .filter(|name| name.contains("__") || name == UNAVAILABLE)
        .collect()
}

/// The whole answer to a call.
async fn call(api: &Api, path: &str, tool: &str) -> String {
    let params = json!({ "name": tool, "arguments": {} });
    Answer::of(request(api, path, "tools/call", params)).await.text
}

async fn listen(api: &Api) -> Events {
    let wanted = json!({ "notifications": { "toolsListChanged": true } });
    let listening = request(api, "/mcp", "subscriptions/listen", wanted);
    let mut events = Events::of(listening.send().await.unwrap());
    events.next().await.expect("an acknowledgement");
    events
}

/// Waits until a record with this beginning is on the node's disk. Lists are written in the background.
async fn wait_stored(node: &Node, beginning: &str) {
    eventually("the stored list", WITHIN, async || {
        files_containing(&node.data(), beginning).pop()
    })
    .await;
}

const SHARED_RECORD: &str = r#"{"server":"slow","origin""#;

/// How many commands of the server have a list in the node's files. The log keeps replaced records.
fn stored_origins(node: &Node) -> usize {
    let mut origins = std::collections::BTreeSet::new();
    for file in files_containing(&node.data(), SHARED_RECORD) {
        let bytes = std::fs::read(file).unwrap_or_default();
        for rest in String::from_utf8_lossy(&bytes).split(SHARED_RECORD).skip(1) {
            origins.extend(rest.split_once(',').map(|(origin, _)| origin.to_owned()));
        }
    }
    origins.len()
}

async fn user(node: &Node, name: &str) -> Api {
    node.api
        .post("/api/v1/users", &json!({ "name": name }))
        .await
        .ok();
    let key = json!({ "name": name, "role": "user", "user": name });
    let made = node.api.post("/api/v1/keys", &key).await.ok();
    node.api.with_key(made["key"].as_str())
}

#[tokio::test]
async fn after_a_restart_of_all_nodes_each_lists_a_starting_server_and_a_call_waits() {
    let mut cluster = Cluster::start(3).await;
    let server = Hesitant::new();
    cluster.nodes[0]
        .add_server("slow", &server.command(&["work"]))
        .await;
    let desk = ["virtual", "add", "desk", "--server", "slow"];
    cluster.nodes[0].cli(&desk).await.ok();
    for node in &cluster.nodes {
        wait_stored(node, SHARED_RECORD).await;
    }
    server.write("hold-start", "");
    for node in &mut cluster.nodes {
        node.kill().await;
    }
    cluster.nodes.iter_mut().for_each(Node::launch);
    for node in &mut cluster.nodes {
        node.wait_ready().await;
    }
    cluster.wait_settled().await;

    let lists = cluster.nodes.iter().map(|node| async {
        assert_eq!(names(&node.api).await, ["slow__work"]);
        let of_desk = tools(&node.api, "/mcp/virtual/desk").await;
        assert_eq!((of_desk.len(), &of_desk[0]["name"]), (1, &json!("work")));
    });
    futures::future::join_all(lists).await;
    let starting = async {
        tokio::time::sleep(Duration::from_millis(300)).await;
        server.remove("hold-start");
    };
    let (answer, ()) = tokio::join!(call(&cluster.nodes[1].api, "/mcp", "slow__work"), starting);
    assert!(answer.contains(r#""work""#), "{answer}");
}

#[tokio::test]
async fn with_a_stored_list_neither_the_greeting_nor_the_list_waits_for_a_starting_server() {
    let mut node = Node::start().await;
    let server = Hesitant::new();
    node.add_server("slow", &server.command(&["work"])).await;
    wait_stored(&node, SHARED_RECORD).await;
    server.write("hold-start", "");
    node.kill().await;
    server.write("tools", "rest");
    node.start_again().await;

    let began = Instant::now();
    Answer::of(request(&node.api, "/mcp", "server/discover", json!({})))
        .await
        .ok();
    assert_eq!(names(&node.api).await, ["slow__work"]);
    assert!(began.elapsed() < LIST_WAIT, "{:?}", began.elapsed());

    let mut events = listen(&node.api).await;
    server.remove("hold-start");
    follow_changes(&node.api, &mut events, &["slow__work", "slow__rest"]).await;
}

/// Lists after each notification, as a client does, until it has these tools.
async fn follow_changes(api: &Api, events: &mut Events, expected: &[&str]) {
    loop {
        events.expect(CHANGED).await;
        if names(api).await == expected {
            return;
        }
    }
}

#[tokio::test]
async fn a_list_waits_for_a_connected_server_although_it_has_a_stored_list() {
    let options = ClusterOptions::default().environment("TROUPE_UPSTREAM_LIST_AGE_MS_MAX", "0");
    let mut cluster = options.start(1).await;
    let node = &mut cluster.nodes[0];
    let server = Hesitant::new();
    node.add_server("slow", &server.command(&["work"])).await;
    wait_stored(node, SHARED_RECORD).await;
    // After the restart, the registration is no recent change.
    node.kill().await;
    node.start_again().await;
    node.check_server("slow").await;

    server.write("hold-list", "");
    let began = Instant::now();
    assert_eq!(names(&node.api).await, ["slow__work"]);
    assert!(began.elapsed() >= LIST_WAIT, "{:?}", began.elapsed());
}

#[tokio::test]
async fn a_late_list_that_differs_is_announced_at_every_node() {
    let options = ClusterOptions::default().environment("TROUPE_UPSTREAM_LIST_AGE_MS_MAX", "0");
    let cluster = options.start(2).await;
    let server = Hesitant::new();
    let first = &cluster.nodes[0];
    first.add_server("slow", &server.command(&["work"])).await;
    cluster.nodes[1].assert_has_tools("slow").await;
    assert_eq!(names(&first.api).await, ["slow__work"]);

    server.write("hold-list", "");
    server.write("tools", "rest");
    assert_eq!(names(&first.api).await, ["slow__work"]);
    let mut at_other_node = listen(&cluster.nodes[1].api).await;
    server.remove("hold-list");
    at_other_node.expect(CHANGED).await;
    assert_eq!(names(&first.api).await, ["slow__work", "slow__rest"]);
}

#[tokio::test]
async fn rules_and_guards_filter_a_stored_list_and_a_disabled_server_has_none() {
    let mut node = Node::start().await;
    let server = Hesitant::new();
    node.add_server("slow", &server.command(&["work", "pay"])).await;
    let ada = user(&node, "ada").await;
    let desk = ["virtual", "add", "desk", "--server", "slow"];
    node.cli(&desk).await.ok();
    wait_stored(&node, SHARED_RECORD).await;
    server.write("hold-start", "");
    node.kill().await;
    node.start_again().await;
    assert_eq!(names(&ada).await, ["slow__work", "slow__pay"]);

    let rule = json!({ "effect": "deny", "callers": ["user:ada"], "servers": ["slow"], "tools": ["pay"] });
    node.api.post("/api/v1/access/rules", &rule).await.ok();
    assert_eq!(names(&ada).await, ["slow__work"]);
    let listed = async || json!(tools(&ada, "/mcp/virtual/desk").await).to_string();
    assert!(listed().await.contains("ada@example.com"));
    let guard = ["guard", "set", "privacy", "--find", "email", "--place", "results"];
    node.cli(&guard).await.ok();
    let masked = listed().await;
    assert!(masked.contains("work") && !masked.contains("ada@"), "{masked}");

    node.cli(&["server", "disable", "slow"]).await.ok();
    assert_eq!(names(&ada).await, [""; 0]);
    assert_eq!(listed().await, "[]");
}

#[tokio::test]
async fn a_new_command_discards_the_list_and_a_tool_names_the_missing_server() {
    let node = Node::start().await;
    let server = Hesitant::new();
    node.add_server("slow", &server.command(&["old"])).await;
    let desk = ["virtual", "add", "desk", "--server", "slow"];
    node.cli(&desk).await.ok();
    let ben = user(&node, "ben").await;
    let rule = json!({ "effect": "deny", "callers": ["user:ben"], "servers": ["slow"] });
    node.api.post("/api/v1/access/rules", &rule).await.ok();
    wait_stored(&node, SHARED_RECORD).await;

    server.write("hold-start", "");
    let command = server.command(&["new"]);
    let change = json!({ "command": command[0], "args": command[1..] });
    node.api.patch("/api/v1/servers/slow", &change).await.ok();
    node.wait_status("slow", "testing").await;
    assert_eq!(names(&node.api).await, [UNAVAILABLE]);
    let of_desk = tools(&node.api, "/mcp/virtual/desk").await;
    assert_eq!((of_desk.len(), &of_desk[0]["name"]), (1, &json!(UNAVAILABLE)));
    assert!(of_desk[0]["description"].as_str().unwrap().contains(": slow."));
    assert_eq!(names(&ben).await, [""; 0], "ben may not use the server");

    let starting = async {
        tokio::time::sleep(Duration::from_millis(300)).await;
        server.remove("hold-start");
    };
    let (at_all, at_desk, ()) = tokio::join!(
        call(&node.api, "/mcp", UNAVAILABLE),
        call(&node.api, "/mcp/virtual/desk", UNAVAILABLE),
        starting
    );
    for answer in [at_all, at_desk] {
        assert!(answer.contains("all servers are listed now"), "{answer}");
    }
    assert_eq!(names(&node.api).await, ["slow__new"]);

    let broken = json!({ "name": "broken", "command": "no-such-command" });
    node.api.post("/api/v1/servers", &broken).await.ok();
    node.wait_status("broken", "offline").await;
    assert_eq!(names(&node.api).await, [UNAVAILABLE, "slow__new"]);
    let answer = call(&node.api, "/mcp", UNAVAILABLE).await;
    assert!(answer.contains("Server broken is unavailable"), "{answer}");
}

#[tokio::test]
async fn the_lists_of_accounts_stay_apart_and_go_with_the_account_and_the_person() {
    const OWN_RECORD: &str = r#"{"server":"slow","owner":""#;
    let mut node = Node::start().await;
    let server = Hesitant::new();
    let add = ["server", "add", "slow", "--env", "TOKEN=${secret:mine/token}"];
    cli_with(&node, &add, &server.command(&["work"])).await;
    let connect = async |api: &Api, token: &str| {
        let values = json!({ "values": { "token": token } });
        api.put("/api/v1/accounts/slow", &values).await.ok();
    };
    let ada = user(&node, "ada").await;
    let ben = user(&node, "ben").await;
    let eve = user(&node, "eve").await;
    let assert_own_lists = async || {
        let lists = tokio::join!(names(&ada), names(&ben), names(&eve));
        assert_eq!(lists.0, ["slow__work", "slow__of_ada"]);
        assert_eq!(lists.1, ["slow__work", "slow__of_ben"]);
        assert_eq!(lists.2, ["slow__work"], "eve has no account");
    };
    for (api, name) in [(&ada, "ada"), (&ben, "ben")] {
        connect(api, name).await;
        eventually("the account's tools", WITHIN, async || {
            (names(api).await.len() == 2).then_some(())
        })
        .await;
        let id = node.api.get(&format!("/api/v1/users/{name}")).await.ok()["id"].take();
        let id: UserId = serde_json::from_value(id).unwrap();
        wait_stored(&node, &format!("{OWN_RECORD}{}", id.identity())).await;
    }
    assert_own_lists().await;
    wait_stored(&node, SHARED_RECORD).await;

    server.write("hold-start", "");
    node.kill().await;
    node.start_again().await;
    assert_own_lists().await;
    ben.delete("/api/v1/accounts/slow").await.ok();
    assert_eq!(names(&ben).await, ["slow__work"]);

    for name in ["ada", "ben"] {
        node.cli(&["user", "erase", name, "--yes"]).await.ok();
    }
    node.cli(&["node", "compact"]).await.ok();
    let left = files_containing(&node.data(), OWN_RECORD);
    assert!(left.is_empty(), "{left:?}");
}

#[tokio::test]
async fn a_list_follows_a_rename_and_not_to_a_namesake() {
    let node = Node::start().await;
    let server = Hesitant::new();
    let command = server.command(&["work"]);
    let apply = async |name: &str, rest: &str| {
        let file = node.scratch().join("company.toml");
        let args = json!(command[1..]);
        let text = format!("[servers.{name}]\ncommand = 'python3'\nargs = {args}\n{rest}");
        std::fs::write(&file, text).unwrap();
        node.cli(&["apply", file.to_str().unwrap()]).await.ok();
    };
    apply("slow", "").await;
    wait_stored(&node, SHARED_RECORD).await;
    server.write("hold-start", "");
    apply("renamed", "[former.servers]\nrenamed = 'slow'\n").await;
    assert_eq!(names(&node.api).await, ["renamed__work"]);

    node.api.delete("/api/v1/servers/renamed").await.ok();
    let new = json!({ "name": "renamed", "command": command[0], "args": command[1..] });
    node.api.post("/api/v1/servers", &new).await.ok();
    assert_eq!(names(&node.api).await, [UNAVAILABLE]);
}

#[tokio::test]
async fn a_test_of_a_server_renews_its_list_at_every_node() {
    let cluster = Cluster::start(2).await;
    let server = Hesitant::new();
    let first = &cluster.nodes[0];
    first.add_server("slow", &server.command(&["work"])).await;
    cluster.nodes[1].assert_has_tools("slow").await;
    server.write("tools", "rest");
    for node in &cluster.nodes {
        assert_eq!(names(&node.api).await, ["slow__work"], "the list is cached");
    }
    let mut events = listen(&cluster.nodes[1].api).await;
    first.cli(&["server", "test", "slow"]).await.ok();
    for node in &cluster.nodes {
        assert_eq!(names(&node.api).await, ["slow__work", "slow__rest"]);
    }
    events.expect(CHANGED).await;
}

#[tokio::test]
async fn an_interface_calls_its_tool_at_a_node_where_nobody_has_listed() {
    let node = Node::start().await;
    let server = Hesitant::new();
    node.add_server("slow", &server.command(&["app_view", "refresh"]))
        .await;
    let answer = call(&node.api, "/mcp", "refresh").await;
    assert!(
        answer.contains(r#""refresh""#) && !answer.contains("rror"),
        "{answer}"
    );
}

#[tokio::test]
async fn a_server_that_dies_is_listed_until_its_restart_fails_and_then_named_in_each_list() {
    const RESOURCE: &str = "troupe://unavailable-servers";
    let node = Node::start().await;
    let server = Hesitant::new();
    node.add_server("slow", &server.command(&["work"])).await;
    let desk = ["virtual", "add", "desk", "--server", "slow"];
    node.cli(&desk).await.ok();
    wait_stored(&node, SHARED_RECORD).await;
    let ask = async |path: &str, method: &str, params: Value| {
        let mut answer = Answer::of(request(&node.api, path, method, params)).await.ok();
        answer["result"].take()
    };
    assert_eq!(
        ask("/mcp", "resources/list", json!({})).await["resources"],
        json!([])
    );

    // During the restart the list is true, because a call would wait for the server.
    server.write("hold-start", "");
    server.write("die", "");
    let answer = call(&node.api, "/mcp", "slow__work").await;
    assert!(answer.contains("rror"), "{answer}");
    eventually("the restart", WITHIN, async || {
        (names(&node.api).await == ["slow__work"]).then_some(())
    })
    .await;
    server.remove("hold-start");
    eventually("the failed restart", WITHIN, async || {
        (names(&node.api).await == [UNAVAILABLE]).then_some(())
    })
    .await;

    let broken = json!({ "name": "broken", "command": "no-such-command" });
    node.api.post("/api/v1/servers", &broken).await.ok();
    node.wait_status("broken", "offline").await;
    let whole = ["virtual", "add", "whole", "--server", "broken"];
    node.cli(&whole).await.ok();
    for path in ["/mcp", "/mcp/virtual/whole"] {
        let resource = ask(path, "resources/list", json!({})).await["resources"][0].take();
        assert_eq!(resource["uri"], RESOURCE, "{path}");
        assert!(resource["description"].as_str().unwrap().contains("broken"));
        let templates = ask(path, "resources/templates/list", json!({})).await;
        assert_eq!(templates["resourceTemplates"][0]["uriTemplate"], RESOURCE);
        let read = ask(path, "resources/read", json!({ "uri": RESOURCE })).await;
        assert!(
            read.to_string().contains("Server broken is unavailable"),
            "{read}"
        );
    }
}

#[tokio::test]
async fn a_stored_list_answers_without_a_majority() {
    let mut cluster = Cluster::start(3).await;
    let server = Hesitant::new();
    cluster.nodes[0]
        .add_server("slow", &server.command(&["work"]))
        .await;
    // This node has never listed the server, and has only the record.
    let survivor = (cluster.node_of("slow").await + 1) % 3;
    wait_stored(&cluster.nodes[survivor], SHARED_RECORD).await;
    for offset in [1, 2] {
        cluster.kill((survivor + offset) % 3).await;
    }
    cluster.wait_without_quorum(survivor).await;
    assert_eq!(names(&cluster.nodes[survivor].api).await, ["slow__work"]);
}

#[tokio::test]
async fn a_list_that_is_too_large_to_be_stored_is_named_as_missing() {
    let mut node = Node::start().await;
    let server = Hesitant::new();
    node.add_server("slow", &server.command(&["work"])).await;
    wait_stored(&node, SHARED_RECORD).await;
    // More than 2 MiB.
    let large = (0..30).map(|number| format!("{}{number}", "x".repeat(80_000)));
    server.write("tools", &Vec::from_iter(large).join(" "));
    node.cli(&["server", "test", "slow"]).await.ok();
    eventually("the note in the server's log", WITHIN, async || {
        let log = node.api.try_get("/api/v1/servers/slow/log").await?;
        log.to_string().contains("too large to be stored").then_some(())
    })
    .await;
    server.write("hold-start", "");
    node.stop(WITHIN).await;
    node.start_again().await;
    assert_eq!(
        names(&node.api).await,
        [UNAVAILABLE],
        "the earlier list is out of date"
    );
}

#[tokio::test]
async fn after_a_restore_no_list_of_another_command_answers() {
    let node = Node::start().await;
    let server = Hesitant::new();
    node.add_server("slow", &server.command(&["old"])).await;
    wait_stored(&node, SHARED_RECORD).await;
    let backup = node.scratch().join("backup").display().to_string();
    node.back_up(&backup).await;
    let command = server.command(&["new"]);
    let change = json!({ "command": command[0], "args": command[1..] });
    node.api.patch("/api/v1/servers/slow", &change).await.ok();
    eventually("the new list", WITHIN, async || {
        (names(&node.api).await == ["slow__new"] && stored_origins(&node) == 2).then_some(())
    })
    .await;

    server.write("hold-start", "");
    node.cli(&["restore", &backup, "--replace-everything"]).await.ok();
    node.wait_status("slow", "testing").await;
    assert_eq!(names(&node.api).await, [UNAVAILABLE]);
    server.remove("hold-start");
    node.wait_tools("slow").await;
    eventually("the list of the restored command", WITHIN, async || {
        (names(&node.api).await == ["slow__old"]).then_some(())
    })
    .await;
}

#[tokio::test]
async fn a_list_waits_for_a_changed_server_although_it_has_a_stored_list() {
    let mut node = Node::start().await;
    let server = Hesitant::new();
    node.add_server("slow", &server.command(&["work"])).await;
    wait_stored(&node, SHARED_RECORD).await;
    server.write("hold-start", "");
    node.kill().await;
    node.start_again().await;
    let change = json!({ "call_timeout_ms": 30_000 });
    node.api.patch("/api/v1/servers/slow", &change).await.ok();

    let began = Instant::now();
    assert_eq!(names(&node.api).await, ["slow__work"]);
    assert!(began.elapsed() >= LIST_WAIT, "{:?}", began.elapsed());
}
