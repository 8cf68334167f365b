//! No control of the console, and no answer to an operator, misleads.

use std::collections::BTreeMap;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::time::Duration;

use axum::extract::Query;
use reqwest::Method;
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::process::Command;
use troupe_tests::mcp::{self, Era};
use troupe_tests::{Node, binary, cli, eventually};

const WITHIN: Duration = Duration::from_secs(60);
/// An account without rights.
const OTHER_USER: u32 = 65_534;

async fn node_with_server() -> Node {
    let node = Node::start().await;
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/servers/plain.mjs");
    node.add_server("plain", &["node".to_owned(), script.to_owned()])
        .await;
    node
}

/// The path of one actor of each kind.
async fn actors_by_kind(node: &Node) -> BTreeMap<String, String> {
    let actors = node.api.get("/api/v1/actors").await.ok();
    let running = actors["items"]
        .as_array()
        .unwrap()
        .iter()
        .filter(|actor| actor["status"] != "stopped");
    let text = |actor: &Value, name: &str| actor[name].as_str().unwrap().to_owned();
    let mut paths = Vec::from_iter(running.map(|actor| (text(actor, "kind"), text(actor, "path"))));
    // The root has no supervisor but the service manager. The last supervisor is that of the servers.
    paths.retain(|(_, path)| path != "node");
    paths.sort();
    paths.into_iter().collect()
}

/// Presses a control, and waits until the actor is in the expected state.
async fn press(node: &Node, path: &str, control: &str) {
    let address = format!("/api/v1/actors/{}", path.replace('/', "%2F"));
    let report = async || Some(node.api.try_get(&address).await?["report"].take());
    let before = eventually(path, WITHIN, report).await;
    let request = node.api.request(Method::POST, &format!("{address}/{control}"));
    // The actor of the port takes the response with it.
    let _ = request.json(&json!({ "confirm": path })).send().await;
    eventually(&format!("{path} after {control}"), WITHIN, async || {
        let now = report().await?;
        let is_running = now["status"] == "idle" || now["status"] == "busy";
        let is_expected = match control {
            "suspend" => now["status"] == "suspended",
            "resume" => is_running,
            _ => is_running && now["restarts"].as_u64() > before["restarts"].as_u64(),
        };
        is_expected.then_some(())
    })
    .await;
}

/// A change, a call, and a question in this chat.
async fn use_node(node: &Node, chat: &Value, name: &str) {
    let succeeds = async |path: &str, body: Value| {
        eventually(&format!("{path} after {name}"), WITHIN, async || {
            let response = node
                .api
                .request(Method::POST, path)
                .json(&body)
                .send()
                .await
                .ok()?;
            response.status().is_success().then_some(())
        })
        .await;
    };
    succeeds("/api/v1/users", json!({ "name": name.replace('_', "-") })).await;
    succeeds("/api/v1/servers/plain/tools/count/call", json!({})).await;
    succeeds(
        "/api/v1/ask",
        json!({ "text": "what is 2 + 3", "conversation_id": chat }),
    )
    .await;
    let client = node.mcp("/mcp", Era::Legacy).await;
    mcp::call(&client, "plain__count", json!({})).await.unwrap();
}

#[tokio::test]
async fn the_node_serves_after_each_control_of_each_kind_of_actor() {
    let mut node = node_with_server().await;
    let chat = node.ask("what is 1 + 1").await["conversation_id"].take();
    let actors = actors_by_kind(&node).await;
    assert!(
        ["upstream", "prober", "conversation", "supervisor"]
            .iter()
            .all(|kind| actors.contains_key(*kind)),
        "{actors:?}"
    );
    for (number, (kind, path)) in actors.iter().enumerate() {
        // More kills in a row end the node, as they should.
        if number % 4 == 3 {
            node.stop(WITHIN).await;
            node.start_again().await;
            use_node(&node, &chat, &format!("start-{number}")).await;
        }
        for control in ["suspend", "resume", "restart", "drain", "kill"] {
            press(&node, path, control).await;
        }
        use_node(&node, &chat, kind).await;
    }
}

#[tokio::test]
async fn a_check_without_a_host_learns_only_whether_the_node_is_ready() {
    let node = Node::start().await;
    for (path, status) in [
        ("/readyz", " 200 "),
        ("/healthz", " 200 "),
        ("/api/v1/status", " 403 "),
    ] {
        let mut stream = TcpStream::connect(node.url("").trim_start_matches("http://"))
            .await
            .unwrap();
        stream
            .write_all(format!("GET {path} HTTP/1.0\r\n\r\n").as_bytes())
            .await
            .unwrap();
        let mut answer = String::new();
        stream.read_to_string(&mut answer).await.unwrap();
        assert!(
            answer.lines().next().unwrap().contains(status),
            "{path}: {answer}"
        );
    }
}

#[tokio::test]
async fn a_command_asks_the_proxy_for_another_machine_and_names_it() {
    let proxy = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = proxy.local_addr().unwrap();
    let mut command = Command::new(binary::path());
    command.args([
        "status",
        "--node",
        "https://troupe.example.test",
        "--key",
        "trp_none",
    ]);
    command
        .env("HTTPS_PROXY", format!("http://ada:hidden@{address}"))
        .env_remove("NO_PROXY")
        .env_remove("no_proxy");
    let refusing = async {
        let (mut stream, _) = proxy.accept().await.unwrap();
        let mut request = [0; 1024];
        let length = stream.read(&mut request).await.unwrap();
        stream.write_all(b"HTTP/1.1 403 Forbidden\r\n\r\n").await.unwrap();
        String::from_utf8_lossy(&request[..length]).to_lowercase()
    };
    let (output, request) = tokio::join!(command.output(), refusing);
    assert!(
        request.starts_with("connect troupe.example.test:443") && request.contains("proxy-authorization"),
        "{request}"
    );
    let said = String::from_utf8(output.unwrap().stderr).unwrap();
    assert!(
        said.contains(&format!("the proxy http://{address}")) && !said.contains("hidden"),
        "{said}"
    );
}

#[tokio::test]
async fn the_filter_for_failed_calls_has_no_answered_one() {
    let node = node_with_server().await;
    node.call_tool("plain", "count", json!({})).await;
    node.api
        .post("/api/v1/servers/plain/tools/broken/call", &json!({}))
        .await;
    let failed = eventually("the record", WITHIN, async || {
        let page = node
            .cli(&["call", "list", "--outcome", "failed", "--json"])
            .await
            .json();
        page["items"]
            .as_array()
            .filter(|items| !items.is_empty())
            .cloned()
    })
    .await;
    assert_eq!(
        Vec::from_iter(failed.iter().map(|call| &call["name"])),
        ["broken"]
    );
}

#[tokio::test]
async fn a_search_goes_on_after_a_page_without_a_match() {
    // A real node ends a page early only after 128 MiB of records.
    let page = async |Query(query): Query<BTreeMap<String, String>>| {
        axum::Json(match query.get("cursor").map(String::as_str) {
            None => json!({ "items": [], "next_cursor": "older" }),
            Some("older") => json!({ "items": [], "next_cursor": "oldest" }),
            Some(_) => json!({ "items": [{ "name": query["tool"] }] }),
        })
    };
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let routes = axum::Router::new().route("/api/v1/call-records", axum::routing::get(page));
    tokio::spawn(axum::serve(listener, routes).into_future());
    let output = Command::new(binary::path())
        .args(["call", "list", "--tool", "rare", "--json"])
        .args(["--node", &url, "--key", "trp_none"])
        .output()
        .await
        .unwrap();
    let found: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(found["items"], json!([{ "name": "rare" }]), "{output:?}");
}

#[tokio::test]
async fn a_warning_does_not_begin_again_when_its_server_is_enabled() {
    let node = node_with_server().await;
    for _ in 0..25 {
        node.api
            .post("/api/v1/servers/plain/tools/broken/call", &json!({}))
            .await;
    }
    let count = async |words: &str| node.api.get("/api/v1/events").await.text.matches(words).count();
    let wait_for = async |words: &str| {
        eventually(words, WITHIN, async || (count(words).await > 0).then_some(())).await;
    };
    wait_for("began to fail").await;
    for change in ["disable", "enable"] {
        node.cli(&["server", change, "plain"]).await.ok();
        // No event marks the looks at the warnings.
        tokio::time::sleep(Duration::from_secs(6)).await;
    }
    assert_eq!(count("began to fail").await, 1);
}

#[tokio::test]
async fn root_diagnoses_a_folder_as_its_owner_and_calls_no_refused_permission_damage() {
    if !rustix::process::geteuid().is_root() {
        return;
    }
    let mut node = Node::start().await;
    node.stop(WITHIN).await;
    // The folders of the tests are closed to other accounts.
    let parent = tempfile::tempdir_in("/tmp").unwrap();
    let data = parent.path().join("data");
    let copied = Command::new("cp").arg("-a").args([&node.data(), &data]).status();
    assert!(copied.await.unwrap().success());
    let doctor = async |mode| {
        std::fs::set_permissions(&parent, std::fs::Permissions::from_mode(mode)).unwrap();
        cli::run(&data, &["doctor"]).await
    };
    let owner = format!("{OTHER_USER}:{OTHER_USER}");
    assert!(
        Command::new("chown")
            .args(["-R", &owner])
            .arg(&data)
            .status()
            .await
            .unwrap()
            .success()
    );
    let printed = doctor(0o700).await;
    assert!(
        printed.stdout.contains("Permission denied") && !printed.stdout.contains("will be created"),
        "{printed:?}"
    );
    let printed = doctor(0o755).await;
    assert!(printed.stdout.contains("records are intact"), "{printed:?}");
    let files = Vec::from_iter(std::fs::read_dir(data.join("store")).unwrap().flatten());
    assert!(
        files
            .iter()
            .all(|file| file.metadata().unwrap().uid() == OTHER_USER)
    );

    for file in files
        .iter()
        .filter(|file| file.file_name().to_string_lossy().starts_with("snap."))
    {
        std::os::unix::fs::chown(file.path(), Some(0), Some(0)).unwrap();
        std::fs::set_permissions(file.path(), std::fs::Permissions::from_mode(0o600)).unwrap();
    }
    let printed = doctor(0o755).await;
    assert!(
        printed.stdout.contains("chown -R") && !printed.stdout.contains("empty data folder"),
        "{printed:?}"
    );
}
