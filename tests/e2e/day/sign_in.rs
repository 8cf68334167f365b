//! Agents whose IDs are documents at their makers' sites sign in and renew their tokens where only loopback exists.

use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use reqwest::Method;
use reqwest::header::{COOKIE, ORIGIN, SET_COOKIE};
use serde_json::json;
use tokio::process::{Child, Command};
use troupe_tests::api::http_client;
use troupe_tests::machine::Machines;
use troupe_tests::network::isolated;
use troupe_tests::upstream::HttpUpstream;
use troupe_tests::{Answer, Node, NodeOptions, eventually};

use crate::agent::{Agent, Client, text};

const WITHIN: Duration = Duration::from_secs(120);
/// Longer than an access token lasts.
const PAUSE_S: i64 = 2 * 3_600;
/// Claude Code signs in only at a terminal.
const AT_TERMINAL: &str = "import os, pty, sys; sys.exit(os.waitstatus_to_exitcode(pty.spawn(sys.argv[1:])))";

/// Gives the agents nothing but the URL.
fn configure(home: &Path, url: &str) {
    let entries = json!({ "mcpServers": { "troupe": { "type": "http", "url": url } } });
    std::fs::write(home.join(".claude.json"), entries.to_string()).unwrap();
    std::fs::create_dir(home.join(".codex")).unwrap();
    std::fs::write(
        home.join(".codex/config.toml"),
        format!("[mcp_servers.troupe]\nurl = '{url}'"),
    )
    .unwrap();
}

/// Returns the waiting process, and the query of its authorization request.
async fn begin_login(program: &[String], home: &Path) -> (Child, String) {
    let screen = home.join("login.log");
    let login = Command::new("python3")
        .args(["-c", AT_TERMINAL])
        .args(program)
        .args(["mcp", "login", "troupe"])
        .current_dir(home)
        .env_clear()
        .env("HOME", home)
        .env("PATH", std::env::var_os("PATH").unwrap())
        .env("BROWSER", "true")
        .stdin(Stdio::piped())
        .stdout(std::fs::File::create(&screen).unwrap())
        .kill_on_drop(true)
        .spawn()
        .unwrap();
    let query = eventually("the address of the consent", WITHIN, async || {
        let printed = std::fs::read_to_string(&screen).ok()?;
        let (_, rest) = printed.split_once("/oauth/authorize?")?;
        Some(rest.split_once(char::is_control)?.0.to_owned())
    })
    .await;
    (login, query)
}

async fn consent(node: &Node, query: &str) {
    node.cli(&["user", "add", "ada"]).await.ok();
    let key = node.cli(&["key", "add", "browser", "--user", "ada"]).await.ok();
    let browser = node.api.with_key(None);
    let session = browser.post("/api/v1/login", &json!({ "key": key.trim() })).await;
    let (cookie, _) = session.headers[SET_COOKIE]
        .to_str()
        .unwrap()
        .split_once(';')
        .unwrap();
    let request = browser
        .request(Method::POST, "/api/v1/consent")
        .header(COOKIE, cookie)
        .header(ORIGIN, &browser.base);
    let answer = Answer::of(request.json(&json!({ "query": query, "is_approved": true })))
        .await
        .ok();
    http_client()
        .get(answer["redirect_url"].as_str().unwrap())
        .send()
        .await
        .unwrap();
}

async fn sign_in_and_renew(client: Client) {
    let Some(program) = client.program() else {
        return;
    };
    let machines = Machines::new();
    let node = machines.put(0, NodeOptions::default()).start().await;
    let shop = HttpUpstream::start().await;
    node.api
        .post("/api/v1/servers", &json!({ "name": "shop", "url": shop.url }))
        .await
        .ok();
    node.wait_online("shop").await;
    let folder = tempfile::tempdir().unwrap();
    let home = folder.path();
    configure(home, &node.url("/mcp"));

    let (mut login, query) = begin_login(&program, home).await;
    assert!(query.contains("client_id=https"), "{query}");
    let _keyboard = login.stdin.take();
    consent(&node, &query).await;
    let ended = tokio::time::timeout(WITHIN, login.wait()).await;
    assert!(
        matches!(ended, Ok(Ok(status)) if status.success()),
        "{:?}",
        std::fs::read_to_string(home.join("login.log"))
    );

    for ahead_s in [0, PAUSE_S] {
        machines.set_clock(0, ahead_s);
        let mut agent = Agent::start(client, home, home, &json!({})).await;
        let result = agent
            .call("troupe", "shop__echo", &json!({ "text": "hello" }))
            .await;
        assert!(text(&result).contains("hello"), "after {ahead_s} s: {result}");
        agent.finish().await;
    }
    assert_eq!(shop.calls(), 2);
}

#[test]
fn claude_code_signs_in_and_renews() {
    isolated(
        "sign_in::claude_code_signs_in_and_renews",
        sign_in_and_renew(Client::ClaudeCode),
    );
}

#[test]
#[ignore = "make test-day"]
fn codex_signs_in_and_renews() {
    isolated(
        "sign_in::codex_signs_in_and_renews",
        sign_in_and_renew(Client::Codex),
    );
}
