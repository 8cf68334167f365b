//! Servers at which each user has an account: two users see their own issues, also after the node with their connections has failed, and
//! no file, log or response contains their tokens.

use std::path::Path;

use reqwest::Client;
use reqwest::redirect::Policy;
use serde_json::{Value, json};
use troupe_tests::api::{Answer, Api, http_client};
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::issue_tracker::IssueTracker;
use troupe_tests::mcp::{self, Era};
use troupe_tests::{Cluster, Node, eventually};

const PEOPLE: [&str; 2] = ["ada", "ben"];
const CALL: &str = "/api/v1/servers/tracker/tools/list_my_issues/call";
const LINK: &str = "/#/accounts?connect=tracker";

/// Creates a user with a key.
async fn key_of(node: &Node, person: &str) -> String {
    let user = json!({ "name": person });
    node.api.post("/api/v1/users", &user).await.ok();
    let key = json!({ "name": format!("{person}'s laptop"), "role": "user", "user": person });
    let made = node.api.post("/api/v1/keys", &key).await.ok();
    made["key"].as_str().unwrap().to_owned()
}

/// A browser that follows no redirect.
fn browser() -> Client {
    let _ = http_client(); // installs the provider of TLS
    let browser = Client::builder().redirect(Policy::none()).no_proxy();
    browser.build().unwrap()
}

/// Connects a user's account in the browser. The browser returns to the second node, as it may behind a load balancer.
async fn connect(cluster: &Cluster, key: &str, person: &str) {
    let [first, second] = [0, 1].map(|node| &cluster.nodes[node].api);
    let api = first.with_key(Some(key));
    let origin = json!({ "origin": first.base });
    let started = api.post("/api/v1/accounts/tracker/login", &origin).await;
    let cookie = started.headers["set-cookie"].to_str().unwrap();
    let cookie = cookie.split(';').next().unwrap().to_owned();
    let page = started.ok()["url"].as_str().unwrap().to_owned();

    let browser = browser();
    let agreed = browser
        .get(format!("{page}&login={person}"))
        .send()
        .await
        .unwrap();
    let back = agreed.headers()["location"].to_str().unwrap();
    assert!(back.starts_with(&first.base), "{back}");
    let back = back.replace(&first.base, &second.base);
    // Another person's browser cannot complete the login.
    Answer::of(browser.get(&back)).await.problem(422, "T3015");
    let with_cookie = browser.get(&back).header("cookie", &cookie);
    let completed = Answer::of(with_cookie).await;
    assert_eq!(completed.status, 200, "{completed:?}");
    // The address works for one login.
    let again = browser.get(&back).header("cookie", &cookie);
    Answer::of(again).await.problem(422, "T3015");
}

/// The answers that a user gets over every interface.
async fn issues(node: &Node, key: &str) -> Vec<(&'static str, String)> {
    let api = node.api.with_key(Some(key));
    let called = api.post(CALL, &json!({ "arguments": {} })).await.ok();
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let mut answers = vec![("API", text(&called["result"]["content"][0]["text"]))];
    for era in Era::BOTH {
        for (path, tool) in [
            ("/mcp", "tracker__list_my_issues"),
            ("/mcp/servers/tracker", "list_my_issues"),
            ("/mcp/virtual/desk", "list_my_issues"),
        ] {
            let client = mcp::connect(&node.url(path), Some(key), era).await;
            let result = mcp::call(&client, tool, json!({})).await.unwrap();
            answers.push((path, mcp::text(&result)));
        }
    }
    let question = json!({ "text": "list my open issues" });
    let answer = api.post("/api/v1/ask", &question).await.ok();
    answers.push(("chat", text(&answer["answer"])));
    answers
}

async fn assert_own_issues(node: &Node, keys: &[String; 2]) {
    for (person, key) in PEOPLE.iter().zip(keys) {
        for (way, answer) in issues(node, key).await {
            assert!(
                answer.contains(&format!("assigned to {person}")),
                "{person} by {way}: {answer:?}"
            );
        }
    }
}

/// The node that has the connection of one person. No person has a second connection on another node.
async fn owner(cluster: &Cluster) -> usize {
    let actors = cluster.nodes[0].api.get("/api/v1/actors").await.ok();
    let list = actors["items"].as_array().or(actors.as_array()).unwrap();
    let is_own = |actor: &&Value| {
        let path = actor["path"].as_str().unwrap_or_default();
        path.contains("tracker@principal")
    };
    let own: Vec<&Value> = list.iter().filter(is_own).collect();
    assert!(own.len() >= PEOPLE.len(), "{actors:#}");
    for actor in &own {
        let same = own.iter().filter(|other| other["path"] == actor["path"]);
        assert_eq!(same.count(), 1, "{own:?}");
    }
    let status = cluster.status(0).await;
    let members = status["members"].as_array().unwrap();
    let owner = members.iter().find(|member| member["id"] == own[0]["node"]);
    let name = owner.unwrap()["name"].as_str().unwrap().to_owned();
    (0..cluster.nodes.len())
        .find(|node| Cluster::name(*node) == name)
        .unwrap()
}

#[tokio::test]
async fn two_users_see_their_own_issues_and_their_tokens_stay_secret() {
    let tracker = IssueTracker::start().await;
    let mut cluster = Cluster::start(3).await;
    let first = &cluster.nodes[0];
    let add = [
        "server",
        "add",
        "tracker",
        "--url",
        &tracker.url,
        "--accounts",
        "personal",
    ];
    first.cli(&add).await.ok();
    let keys = [key_of(first, PEOPLE[0]).await, key_of(first, PEOPLE[1]).await];

    let ada = first.api.with_key(Some(&keys[0]));
    let problem = ada.post(CALL, &json!({ "arguments": {} })).await;
    let problem = problem.problem(409, "T3018");
    assert!(problem["detail"].as_str().unwrap().contains(LINK), "{problem}");
    let listed = ada.get("/api/v1/accounts").await.ok();
    assert_eq!(listed["items"][0]["server"], "tracker", "{listed}");
    assert_eq!(listed["items"][0]["is_connected"], false, "{listed}");

    connect(&cluster, &keys[0], PEOPLE[0]).await;
    for node in &cluster.nodes {
        node.wait_tools("tracker").await;
    }
    // Ben has no account, so a call returns the link to connect an account.
    let client = mcp::connect(&cluster.nodes[1].url("/mcp"), Some(&keys[1]), Era::Legacy).await;
    let refused = mcp::call(&client, "tracker__list_my_issues", json!({})).await;
    let refused = mcp::text(&refused.unwrap());
    assert!(refused.contains(LINK), "{refused}");

    connect(&cluster, &keys[1], PEOPLE[1]).await;
    let desk = json!({ "items": [{ "server": "tracker", "name": "list_my_issues" }] });
    cluster.nodes[0].api.put("/api/v1/virtual/desk", &desk).await.ok();
    for node in &cluster.nodes {
        node.api.get("/api/v1/virtual/desk").await.ok();
        assert_own_issues(node, &keys).await;
    }

    let owner = owner(&cluster).await;
    cluster.kill(owner).await;
    cluster.wait_settled().await;
    for node in cluster.live() {
        cluster.nodes[node].wait_tools("tracker").await;
        assert_own_issues(&cluster.nodes[node], &keys).await;
    }

    let issued = tracker.issued();
    assert!(issued.len() >= 6, "a code and two tokens for each: {issued:?}");
    for node in &cluster.nodes {
        assert_clean("the node's output", node.log().as_bytes(), &issued);
        assert_folder_clean(&node.data(), &issued);
    }
    for node in cluster.live() {
        search_answers(&cluster.nodes[node].api, &issued).await;
    }
}

/// The login is for all callers, so the browser needs no cookie of Troupe.
#[tokio::test]
async fn a_shared_login_is_completed_at_another_node() {
    let tracker = IssueTracker::start().await;
    let cluster = Cluster::start(2).await;
    let [first, second] = [0, 1].map(|node| &cluster.nodes[node].api);
    let server = json!({ "name": "tracker", "url": tracker.url });
    first.post("/api/v1/servers", &server).await.ok();
    let login = "/api/v1/servers/tracker/oauth";
    let origin = json!({ "origin": first.base });
    let started = first.post(&format!("{login}/start"), &origin).await.ok();
    let page = format!("{}&login=ada", started["url"].as_str().unwrap());

    let browser = browser();
    let agreed = browser.get(page).send().await.unwrap();
    let back = agreed.headers()["location"].to_str().unwrap();
    let completed = Answer::of(browser.get(back.replace(&first.base, &second.base))).await;
    assert_eq!(completed.status, 200, "{completed:?}");
    let state = first.get(login).await.ok();
    assert!(state["received_at_s"].is_number(), "{state}");
}

#[tokio::test]
async fn people_without_an_account_see_the_tools_of_the_administrators_login() {
    let tracker = IssueTracker::start().await;
    let node = Node::start().await;
    let add = [
        "server",
        "add",
        "tracker",
        "--url",
        &tracker.url,
        "--accounts",
        "personal",
    ];
    node.cli(&add).await.ok();
    let ben = node.api.with_key(Some(&key_of(&node, "ben").await));
    let wait_listed = async |tool: &str| {
        eventually(tool, SETTLED_WITHIN, async || {
            let listed = ben.get("/api/v1/tools?server=tracker").await.ok();
            (listed["total"] == 1 && listed["items"][0]["tool"] == tool).then_some(())
        })
        .await;
    };
    wait_listed("connect_account").await;
    let question = json!({ "text": "connect my tracker account" });
    let answer = ben.post("/api/v1/ask", &question).await.text;
    assert!(answer.contains(LINK), "{answer}");

    let origin = json!({ "origin": node.api.base });
    let started = node
        .api
        .post("/api/v1/servers/tracker/oauth/start", &origin)
        .await;
    let page = format!("{}&login=service", started.ok()["url"].as_str().unwrap());
    let agreed = browser().get(page).send().await.unwrap();
    let completed = Answer::of(browser().get(agreed.headers()["location"].to_str().unwrap())).await;
    assert_eq!(completed.status, 200, "{completed:?}");
    wait_listed("list_my_issues").await;
    let called = ben.post(CALL, &json!({ "arguments": {} })).await;
    called.problem(409, "T3018");
}

#[tokio::test]
async fn the_warning_about_a_missing_login_ends_with_the_login() {
    let tracker = IssueTracker::start().await;
    let node = Node::start().await;
    node.cli(&["server", "add", "tracker", "--url", &tracker.url])
        .await
        .ok();
    let wait_remedy = async |label: Option<&str>| {
        eventually("the remedy", SETTLED_WITHIN, async || {
            let overview = node.api.get("/api/v1/overview").await.ok();
            let mut warnings = overview["warnings"].as_array()?.iter();
            let warning = warnings.find(|warning| warning["scope"] == "server");
            (warning.and_then(|warning| warning["remedy"]["label"].as_str()) == label).then_some(())
        })
        .await;
    };
    wait_remedy(Some("Log in")).await;

    let origin = json!({ "origin": node.api.base });
    let started = node
        .api
        .post("/api/v1/servers/tracker/oauth/start", &origin)
        .await;
    let page = format!("{}&login=service", started.ok()["url"].as_str().unwrap());
    let agreed = browser().get(page).send().await.unwrap();
    Answer::of(browser().get(agreed.headers()["location"].to_str().unwrap())).await;

    wait_remedy(None).await;
}

/// Waits until ada's calls use the token that she has just entered.
async fn wait_used(ada: &Api) {
    eventually("the new token is used", SETTLED_WITHIN, async || {
        let called = ada.post(CALL, &json!({ "arguments": {} })).await;
        called.text.contains("assigned to ada").then_some(())
    })
    .await;
}

#[tokio::test]
async fn a_person_enters_a_token_and_disconnects_the_account() {
    let tracker = IssueTracker::start().await;
    let node = Node::start().await;
    let header = "Authorization: Bearer ${secret:mine/token}";
    let add = [
        "server",
        "add",
        "tracker",
        "--url",
        &tracker.url,
        "--header",
        header,
    ];
    node.cli(&add).await.ok();
    let key = key_of(&node, "ada").await;
    let ada = node.api.with_key(Some(&key));
    let account = "/api/v1/accounts/tracker";
    let token = |token: &str| json!({ "values": { "token": token } });

    let rejected = ada.put(account, &token("guessed")).await.ok();
    assert!(rejected["problem"].is_string(), "{rejected}");
    let listed = ada.get("/api/v1/accounts").await.ok();
    assert_eq!(listed["items"][0]["is_connected"], false, "{listed}");
    let created = tracker.create_token("ada");
    let accepted = ada.put(account, &token(&created)).await.ok();
    assert!(accepted["problem"].is_null(), "{accepted}");
    assert_eq!(accepted["is_connected"], true, "{accepted}");
    wait_used(&ada).await;

    let mistyped = ada.put(account, &token("mistyped")).await.ok();
    assert_eq!(mistyped["is_rejected"], true, "{mistyped}");
    let called = ada.post(CALL, &json!({ "arguments": {} })).await;
    assert!(called.text.contains("assigned to ada"), "{called:?}");

    // An administrator enters the token of a program.
    let program = json!({ "name": "report", "kind": "program" });
    node.api.post("/api/v1/users", &program).await.ok();
    let of_program = format!("{account}?user=report");
    ada.put(&of_program, &token("guessed"))
        .await
        .problem(403, "T4002");
    let of_report = token(&tracker.create_token("report"));
    let entered = node.api.put(&of_program, &of_report).await.ok();
    assert_eq!(entered["is_connected"], true);
    let key = json!({ "name": "nightly", "role": "user", "user": "report" });
    let made = node.api.post("/api/v1/keys", &key).await.ok();
    let report = node.api.with_key(made["key"].as_str());
    let called = report.post(CALL, &json!({ "arguments": {} })).await.ok();
    assert!(called.to_string().contains("assigned to report"), "{called}");
    let listed = node.cli(&["account", "list", "--user", "report"]).await.ok();
    assert!(
        listed.contains("tracker") && !listed.contains("not connected"),
        "{listed}"
    );

    // A call with a revoked token returns the same link as a call without an account.
    tracker.revoke(&created);
    let called = ada.post(CALL, &json!({ "arguments": {} })).await;
    called.problem(409, "T3018");
    let listed = ada.get("/api/v1/accounts").await.ok();
    assert!(listed["items"][0]["problem"].is_string(), "{listed}");
    let renewed = token(&tracker.create_token("ada"));
    ada.put(account, &renewed).await.ok();
    wait_used(&ada).await;
    let listed = ada.get("/api/v1/accounts").await.ok();
    assert!(listed["items"][0]["problem"].is_null(), "{listed}");
    ada.delete(account).await.ok();
    ada.post(CALL, &json!({ "arguments": {} }))
        .await
        .problem(409, "T3018");
    // The credentials of a removed user are removed.
    node.api.delete("/api/v1/users/report").await.ok();
    node.api.post("/api/v1/users", &program).await.ok();
    let accounts = node.api.get("/api/v1/accounts?user=report").await.ok();
    assert_eq!(accounts["items"][0]["is_connected"], false, "{accounts}");
    assert_folder_clean(&node.data(), &tracker.issued());
    assert_clean("the node's output", node.log().as_bytes(), &tracker.issued());
}

#[tokio::test]
async fn an_account_says_that_it_is_untested_or_why_it_was_disconnected() {
    let tracker = IssueTracker::start().await;
    let node = Node::start().await;
    let headers = json!({ "Authorization": "Bearer ${secret:mine/token}" });
    let server = json!({ "name": "tracker", "url": tracker.url, "headers": headers });
    let tested = node.api.post("/api/v1/servers/test", &server).await.ok();
    assert_eq!(tested["ok"], true, "{tested}");
    node.api.post("/api/v1/servers", &server).await.ok();
    let ada = node.api.with_key(Some(&key_of(&node, "ada").await));
    let token = json!({ "values": { "token": tracker.create_token("ada") } });
    ada.put("/api/v1/accounts/tracker", &token).await.ok();
    let account = async || ada.get("/api/v1/accounts").await.ok()["items"][0].take();
    assert!(account().await["is_untested"].is_null());

    // The server answers this one with 403, and not with 401.
    let blocked = json!({ "values": { "token": "blocked" } });
    let refused = ada.put("/api/v1/accounts/tracker", &blocked).await.ok();
    assert_eq!(refused["is_rejected"], true, "{refused}");
    let issues = ada.post(CALL, &json!({ "arguments": {} })).await.ok();
    assert!(issues.to_string().contains("assigned to ada"), "{issues}");

    // Nothing listens there.
    let moving = [
        "server",
        "set",
        "tracker",
        "--wait",
        "0",
        "--url",
        "http://127.0.0.1:1/mcp",
    ];
    let moved = node.cli(&moving).await;
    assert!(
        moved
            .stderr
            .contains("personal accounts at tracker are disconnected: 1"),
        "{}",
        moved.stderr
    );
    let problem = account().await["problem"].to_string();
    assert!(problem.contains("got another address"), "{problem}");
    let stored = ada.put("/api/v1/accounts/tracker", &token).await.ok();
    assert_eq!(stored["is_untested"], true, "{stored}");
    assert_eq!(account().await["is_untested"], true);
}

fn assert_clean(place: &str, content: &[u8], issued: &[String]) {
    for token in issued.iter().filter(|issued| !issued.starts_with("code")) {
        let mut windows = content.windows(token.len());
        assert!(
            !windows.any(|window| window == token.as_bytes()),
            "{place} holds {token}"
        );
    }
}

fn assert_folder_clean(folder: &Path, issued: &[String]) {
    for entry in std::fs::read_dir(folder).into_iter().flatten().flatten() {
        let path = entry.path();
        if path.is_dir() {
            assert_folder_clean(&path, issued);
        } else if let Ok(content) = std::fs::read(&path) {
            // A running node may have removed a file meanwhile.
            assert_clean(&path.display().to_string(), &content, issued);
        }
    }
}

async fn search_answers(api: &Api, issued: &[String]) {
    for path in [
        "accounts?user=ada",
        "servers/tracker",
        "servers/tracker/log",
        "servers/tracker/health",
        "tools",
        "actors",
        "traces",
        "dead-letters",
        "calls",
        "call-records",
        "secrets",
        "audit",
        "conversations",
    ] {
        let answer = api.get(&format!("/api/v1/{path}")).await;
        assert_eq!(answer.status, 200, "{path}: {answer:?}");
        assert_clean(path, answer.text.as_bytes(), issued);
    }
}
