//! One person puts a marked word into a chat, a document, a token and an account. A user, an operator and an administrator
//! then read every route and topic of every node, and find it nowhere. Nor does a restricted key of that person.

mod failures;
mod live;
mod own_calls;
mod restricted;
mod routes;
mod server_credentials;
mod sharing_advice;

use reqwest::Method;
use serde_json::{Value, json};
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::conversation::ended_turn;
use troupe_tests::mcp::{self, Era};
use troupe_tests::{Answer, Api, Cluster, Node, eventually};

use live::Listener;

/// Part of all that belongs to Ada.
const MARK: &str = "zanzibar";
/// The name of Ada's account, which the server repeats.
const ACCOUNT: &str = "zanzibaraccount";
const PASSWORD: &str = "zanzibarpassword";
const ARGUMENT: &str = "zanzibarargument";
const READ: &str = "/api/v1/servers/mail/resources/read";
/// A resource that Ada reads.
const RESOURCE: &str = "mail://zanzibarresource";

/// The places in which the mark was found.
#[derive(Default)]
struct Leaks(Vec<String>);

impl Leaks {
    fn search(&mut self, place: &str, text: &str) {
        if let Some(at) = text.find(MARK) {
            let around = text.floor_char_boundary(at.saturating_sub(100))..at + MARK.len();
            self.0.push(format!("{place}: …{}", &text[around]));
        }
    }
}

/// The IDs of Ada's things.
struct Things {
    conversation: String,
    document: String,
    response: String,
    traces: Vec<String>,
}

fn text(value: &Value) -> String {
    let text = value.as_str();
    text.unwrap_or_else(|| panic!("{value} is no text")).to_owned()
}

/// Creates a user with a key that all nodes know.
async fn key_of(cluster: &Cluster, name: &str, role: &str) -> String {
    let api = &cluster.nodes[0].api;
    api.post("/api/v1/users", &json!({ "name": name, "role": role }))
        .await
        .ok();
    let key = json!({ "name": format!("{name}-laptop"), "role": role, "user": name });
    let key = text(&api.post("/api/v1/keys", &key).await.ok()["key"]);
    for node in &cluster.nodes {
        let api = node.api.with_key(Some(&key));
        api.get("/api/v1/me").await.ok();
    }
    key
}

/// A key of each role, and a restricted key of Ada.
async fn keys_of_others(cluster: &Cluster) -> Vec<(&'static str, String)> {
    let scope = json!({ "servers": ["wiki"], "read_only": true });
    let key = json!({ "name": "ada-wiki", "role": "operator", "user": "ada", "scope": scope });
    let restricted = text(&cluster.nodes[0].api.post("/api/v1/keys", &key).await.ok()["key"]);
    let mut others = Vec::new();
    for role in ["user", "operator", "admin"] {
        others.push((role, key_of(cluster, &format!("the-{role}"), role).await));
    }
    others.push(("restricted", restricted));
    others
}

async fn add_mailbox(node: &Node, options: &[&str]) {
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/servers/personal_mail.py");
    let add = [&["server", "add", "mail"], options, &["--", "python3", script]];
    node.cli(&add.concat()).await.ok();
    node.wait_online("mail").await;
}

async fn connect_account(api: &Api, token: &str) {
    let values = json!({ "values": { "token": token } });
    let account = api.put("/api/v1/accounts/mail", &values).await.ok();
    assert!(account["problem"].is_null(), "{account}");
}

async fn call(api: &Api, tool: &str) -> Answer {
    let arguments = json!({ "arguments": { "text": ARGUMENT } });
    api.post(&format!("/api/v1/servers/mail/tools/{tool}/call"), &arguments)
        .await
}

/// Waits until a route shows a word.
async fn wait_shown(api: &Api, path: &str, word: &str) -> String {
    eventually(&format!("{word} in {path}"), SETTLED_WITHIN, async || {
        let text = api.get(path).await.text;
        text.contains(word).then_some(text)
    })
    .await
}

/// Ada uploads a document and chats.
async fn chat(ada: &Api) -> Things {
    let upload = ada.request(Method::POST, &format!("/api/v1/documents?name={MARK}.txt"));
    let uploaded = Answer::of(upload.body(format!("The rent in {MARK} is 900 euros a month."))).await;
    let document = text(&uploaded.ok()["id"]);
    wait_shown(ada, "/api/v1/documents/search?q=rent", MARK).await;

    let conversation = text(&ada.post("/api/v1/conversations", &json!({})).await.ok()["id"]);
    let path = format!("/api/v1/conversations/{conversation}");
    for question in [
        format!("search my mail for \"{MARK}\""),
        format!("mail/reject {{\"text\": \"{MARK}\"}}"),
        format!("what do my documents say about the rent in {MARK}?"),
    ] {
        ada.post(&format!("{path}/messages"), &json!({ "text": question }))
            .await
            .ok();
        ended_turn(ada, &conversation).await;
    }
    let chat = ada.patch(&path, &json!({ "title": MARK })).await.ok();
    let history = &ada.get(&path).await.ok()["history"];
    assert!(
        text(&history[0]["answer"]).contains(ACCOUNT),
        "{chat} {history:#}"
    );
    assert_eq!(history[1]["calls"][0]["failed"], true, "{history:#}");

    let question = json!({ "model": "troupe", "input": format!("who is {MARK}?") });
    let response = text(&ada.post("/v1/responses", &question).await.ok()["id"]);
    Things {
        conversation,
        document,
        response,
        traces: Vec::new(),
    }
}

/// Everything that an MCP client learns without calling a server's tool.
async fn over_mcp(node: &Node, key: &str) -> String {
    let mut seen = String::new();
    for era in Era::BOTH {
        for path in ["/mcp", "/mcp/servers/mail", "/mcp/virtual/desk"] {
            let client = mcp::connect(&node.url(path), Some(key), era).await;
            let tools = client.list_all_tools().await.unwrap();
            let resources = client.list_all_resources().await;
            let prompts = client.list_all_prompts().await;
            seen += &format!("{:?} {tools:?} {resources:?} {prompts:?}", client.peer_info());
        }
    }
    let client = mcp::connect(&node.url("/mcp"), Some(key), Era::Modern).await;
    for (tool, arguments) in [
        ("find_tools", json!({ "query": "search mail" })),
        ("search_documents", json!({ "query": "rent" })),
        ("list_documents", json!({})),
        ("query_tables", json!({})),
        ("search_chats", json!({ "query": "mail rent" })),
        ("look_at_screen", json!({})),
        ("list_servers", json!({})),
        ("cluster_status", json!({})),
    ] {
        seen += &format!("{:?}", mcp::call(&client, tool, arguments).await.unwrap());
    }
    seen
}

/// Each person reads their own data at every node.
async fn assert_own_data_is_shown(cluster: &Cluster, ada_key: &str, ben_key: &str) {
    for node in &cluster.nodes {
        let [ada, ben] = [ada_key, ben_key].map(|key| node.api.with_key(Some(key)));
        for path in ["/api/v1/accounts/mail/log", "/api/v1/servers/mail/log"] {
            let log = wait_shown(&ada, path, "with [secret]").await;
            assert!(log.contains(ACCOUNT) && !log.contains(PASSWORD), "{log}");
        }
        for path in ["tools?server=mail", "tools/search?q=mail", "servers/mail/tools"] {
            let path = format!("/api/v1/{path}");
            for (api, shown) in [
                (&ada, ACCOUNT),
                (&ben, "bensaccount"),
                (&node.api, "connect_account"),
            ] {
                let listed = api.get(&path).await.text;
                assert!(listed.contains(shown), "{shown} in {path}: {listed}");
            }
        }
        assert!(over_mcp(node, ada_key).await.contains(ACCOUNT));
        call(&node.api, "connect_account").await.problem(409, "T3018");
    }
}

#[tokio::test]
async fn no_role_reads_the_data_of_another_person() {
    let cluster = Cluster::start(2).await;
    let first = &cluster.nodes[0];
    routes::assert_covered(first).await;
    add_mailbox(first, &["--env", "TOKEN=${secret:mine/token}"]).await;
    let desk = json!({ "items": [{ "server": "mail", "name": "search_mail" }] });
    first.api.put("/api/v1/virtual/desk", &desk).await.ok();
    // Ada is an operator, to see the steps of her own turns. Of the others, only the user has an account.
    let ada_key = key_of(&cluster, "ada", "operator").await;
    let ada = first.api.with_key(Some(&ada_key));
    let others = keys_of_others(&cluster).await;
    let ask = json!({
        "effect": "ask", "callers": ["user:ada"], "servers": ["mail"], "tools": ["forward"], "approvers": ["user:lead"],
    });
    key_of(&cluster, "lead", "user").await;
    first.api.post("/api/v1/access/rules", &ask).await.ok();

    let mut listeners = Vec::new();
    let mut own_listeners = Vec::new();
    for node in &cluster.nodes {
        for (role, key) in &others {
            listeners.push((*role, Listener::start(node, key, cluster.nodes.len()).await));
        }
        own_listeners.push(Listener::start(node, &ada_key, cluster.nodes.len()).await);
    }
    connect_account(&ada, &format!("{ACCOUNT}:{PASSWORD}")).await;
    connect_account(
        &first.api.with_key(Some(&others[0].1)),
        "bensaccount:benspassword",
    )
    .await;
    let mut things = chat(&ada).await;
    call(&ada, "crash").await.problem(502, "T3002");
    for node in &cluster.nodes {
        let ada = node.api.with_key(Some(&ada_key));
        wait_shown(&ada, "/api/v1/servers/mail/tools", "search_mail").await;
        for tool in ["search_mail", "reject"] {
            let answer = call(&ada, tool).await;
            assert!(answer.text.contains(ACCOUNT), "{answer:?}");
        }
        ada.post(READ, &json!({ "uri": RESOURCE })).await.ok();
    }
    // One call waits for an approval, and one for the server.
    let waiting = ada.clone();
    let reading = ada.clone();
    let resource = json!({ "uri": format!("mail://{MARK}/slow") });
    let running = [
        tokio::spawn(async move { call(&waiting, "forward").await }),
        tokio::spawn(async move { reading.post(READ, &resource).await }),
    ];
    wait_shown(&ada, "/api/v1/approvals", MARK).await;
    wait_shown(&first.api, "/api/v1/calls", "resources/read").await;

    wait_shown(&first.api, "/api/v1/call-records", RESOURCE).await;
    wait_shown(&first.api, "/api/v1/audit", "approval.ask").await;
    let traces = first.api.get("/api/v1/traces?limit=500").await.ok();
    let traces = traces["items"].as_array().unwrap().iter();
    things.traces = traces.map(|trace| text(&trace["correlation_id"])).collect();

    let mut leaks = Leaks::default();
    for listener in own_listeners {
        let (_, may_subscribe) = listener
            .finish("what do my documents", &things.conversation)
            .await;
        assert!(may_subscribe);
    }
    for (role, listener) in listeners {
        // Operators still see that the turns of all nodes ran.
        let awaited = if role == "user" { "" } else { "McpCallFailed" };
        let (heard, may_subscribe) = listener.finish(awaited, &things.conversation).await;
        assert!(!may_subscribe, "{role}");
        leaks.search(&format!("{role}, live"), &heard);
    }
    for (number, node) in cluster.nodes.iter().enumerate() {
        for (role, key) in &others {
            let who = format!("{role} at node {number}");
            routes::read_all(node, key, &things, &who, &mut leaks).await;
            match *role {
                "restricted" => restricted::try_the_rest(node, key, &things, &mut leaks).await,
                _ => leaks.search(&format!("{who}, MCP"), &over_mcp(node, key).await),
            }
        }
        leaks.search("the node's log", &node.log());
    }
    assert!(leaks.0.is_empty(), "{}", leaks.0.join("\n"));

    assert_own_data_is_shown(&cluster, &ada_key, &others[0].1).await;
    // The command line prefers the key in the data folder.
    std::fs::remove_file(first.data().join("admin.key")).unwrap();
    let printed =
        troupe_tests::cli::run_with_key(&first.data(), Some(&ada_key), &["account", "log", "mail"]).await;
    assert!(printed.ok().contains(ACCOUNT));
    running.iter().for_each(tokio::task::JoinHandle::abort);
}

#[tokio::test]
async fn the_process_of_a_user_or_session_has_a_private_log() {
    for sharing in ["per_principal", "per_session"] {
        let cluster = Cluster::start(1).await;
        let node = &cluster.nodes[0];
        add_mailbox(node, &["--env", "TOKEN=team:password", "--sharing", sharing]).await;
        let key = key_of(&cluster, "ada", "user").await;
        let client = mcp::connect(&node.url("/mcp/servers/mail"), Some(&key), Era::Legacy).await;
        mcp::call(&client, "search_mail", json!({ "text": MARK }))
            .await
            .unwrap();
        wait_shown(&node.api.with_key(Some(&key)), "/api/v1/accounts/mail/log", MARK).await;
        let shared = node.api.get("/api/v1/servers/mail/log").await.text;
        assert!(shared.contains("connected") && !shared.contains(MARK), "{shared}");
    }
}

#[tokio::test]
async fn a_virtual_server_does_not_name_denied_servers() {
    let cluster = Cluster::start(1).await;
    let api = &cluster.nodes[0].api;
    let key = key_of(&cluster, "ada", "user").await;
    for name in ["open", MARK] {
        let server = json!({ "name": name, "command": "false", "enabled": false });
        api.post("/api/v1/servers", &server).await.ok();
    }
    let desk = json!({ "items": [{ "server": "open", "name": "a" }, { "server": MARK, "name": "b" }] });
    api.put("/api/v1/virtual/desk", &desk).await.ok();
    let deny = json!({ "effect": "deny", "callers": ["user:ada"], "servers": [MARK] });
    api.post("/api/v1/access/rules", &deny).await.ok();
    let listed = api.with_key(Some(&key)).get("/api/v1/virtual").await.ok();
    assert_eq!(listed["items"][0]["servers"], json!(["open"]), "{listed}");
}
