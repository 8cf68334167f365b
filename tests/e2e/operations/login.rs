//! `troupe login` remembers a node and a key.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Output;

use tokio::process::Command;
use troupe_tests::{Node, binary};

async fn run(home: &Path, line: &str) -> Output {
    let mut command = Command::new(binary::path());
    command.args(line.split(' ')).env_clear().env("HOME", home);
    command.output().await.unwrap()
}

#[tokio::test]
async fn commands_use_the_login_until_the_logout() {
    let node = Node::start().await;
    let home = tempfile::tempdir().unwrap();
    let url = format!("http://{}", node.listen);
    let succeeds = async |line: &str| run(home.path(), line).await.status.success();
    let file = home.path().join(".config/troupe/login.json");
    assert!(!succeeds(&format!("login {url} --key trp_wrong")).await);
    assert!(!file.exists());
    assert!(succeeds(&format!("login {url} --key {}", node.key)).await);
    assert_eq!(file.metadata().unwrap().permissions().mode() & 0o777, 0o600);
    assert!(succeeds("user add ada").await);
    node.api.get("/api/v1/users/ada").await.ok();

    // Neither a node that a command names nor a client gets the key.
    assert!(!succeeds(&format!("user list --node {url}")).await);
    assert!(succeeds("client add cursor").await);
    let entry = std::fs::read_to_string(home.path().join(".cursor/mcp.json")).unwrap();
    assert!(
        entry.contains(&url) && entry.contains("--client-key") && !entry.contains("trp_"),
        "{entry}"
    );
    let has_key = async || node.cli(&["key", "list"]).await.ok().contains("cursor");
    assert!(has_key().await);
    assert!(succeeds("client remove cursor").await);
    assert!(!has_key().await);
    let own_key = node.cli(&["key", "add", "cursor", "--json"]).await.json()["key"].take();
    assert!(succeeds(&format!("client add cursor --key {}", own_key.as_str().unwrap())).await);
    let entry = std::fs::read_to_string(home.path().join(".cursor/mcp.json")).unwrap();
    assert!(entry.contains(&url) && !entry.contains(&node.key), "{entry}");
    assert!(succeeds("logout").await);
    assert!(!file.exists());
    let repeated = run(home.path(), "logout").await;
    assert!(repeated.stdout.starts_with(b"You were not logged in."));
}

#[tokio::test]
async fn a_client_gets_neither_an_administrators_key_nor_an_unchecked_one() {
    let mut node = Node::start().await;
    let home = tempfile::tempdir().unwrap();
    let url = format!("http://{}", node.listen);
    let refusal = async |options: &str, code: i32| {
        let printed = run(home.path(), format!("client add cursor {options}").trim()).await;
        assert_eq!(printed.status.code(), Some(code), "{printed:?}");
        assert!(!home.path().join(".cursor/mcp.json").exists());
        String::from_utf8(printed.stderr).unwrap()
    };
    let second = node.cli(&["key", "add", "second", "--role", "admin"]).await.ok();
    let with_key = format!("--key {}", second.trim());
    let data = node.data().display().to_string();
    for place in [format!("--node {url}"), format!("--data {data}")] {
        let said = refusal(&format!("{place} {with_key}"), 2).await;
        assert!(said.contains("--mine") && !said.contains("logout"), "{said}");
    }
    let login = run(home.path(), &format!("login {url} --key {}", node.key)).await;
    assert!(login.status.success(), "{login:?}");
    assert!(refusal(&with_key, 2).await.contains("leave it out"));
    node.kill().await;
    refusal(&with_key, 3).await;
}

#[tokio::test]
async fn an_address_that_declares_plain_http_works_for_commands_and_clients() {
    let node = Node::start().await;
    let home = tempfile::tempdir().unwrap();
    let url = format!("http+insecure://{}", node.listen);
    let key = node.cli(&["key", "add", "cursor", "--mine"]).await.ok();
    for line in [
        format!("login {url} --key {}", node.key),
        "user add ada".to_owned(),
        format!("client add cursor --key {}", key.trim()),
    ] {
        let printed = run(home.path(), &line).await;
        assert!(printed.status.success(), "{printed:?}");
    }
    let entry = std::fs::read_to_string(home.path().join(".cursor/mcp.json")).unwrap();
    assert!(entry.contains(&url), "{entry}");
}

#[tokio::test]
async fn a_failed_login_says_what_to_correct() {
    let node = Node::start().await;
    let home = tempfile::tempdir().unwrap();
    let url = format!("http://{}", node.listen);
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let other_service = listener.local_addr().unwrap();
    tokio::spawn(axum::serve(listener, axum::Router::new().fallback(async || "{}")).into_future());
    for (arguments, advice) in [
        (
            format!("http://{other_service} --key trp_any"),
            "is not a Troupe node",
        ),
        (format!("{url} --key trp_wrong"), "does not accept this key"),
        (
            format!("{url}/mcp --key {}", node.key),
            &format!("such as {url} "),
        ),
        (format!("{url}/v1 --key {}", node.key), &format!("such as {url} ")),
        ("localhost:7500".to_owned(), "use a URL"),
    ] {
        let failed = run(home.path(), &format!("login {arguments}")).await;
        assert!(!failed.status.success());
        assert!(
            String::from_utf8_lossy(&failed.stderr).contains(advice),
            "{failed:?}"
        );
    }
}
