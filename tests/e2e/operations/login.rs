//! `troupe login` remembers a node and a key.

use std::os::unix::fs::PermissionsExt;

use tokio::process::Command;
use troupe_tests::{Node, binary};

#[tokio::test]
async fn commands_use_the_login_until_the_logout() {
    let node = Node::start().await;
    let home = tempfile::tempdir().unwrap();
    let url = format!("http://{}", node.listen);
    let succeeds = async |line: &str| {
        Command::new(binary::path())
            .args(line.split(' '))
            .env_clear()
            .env("HOME", home.path())
            .output()
            .await
            .unwrap()
            .status
            .success()
    };
    let file = home.path().join(".config/troupe/login.json");
    assert!(!succeeds(&format!("login {url} --key trp_wrong")).await);
    assert!(!file.exists());
    assert!(succeeds(&format!("login {url} --key {}", node.key)).await);
    assert_eq!(file.metadata().unwrap().permissions().mode() & 0o777, 0o600);
    assert!(succeeds("user add ada").await);
    node.api.get("/api/v1/users/ada").await.ok();

    // Neither a node that a command names nor a client gets the key.
    assert!(!succeeds(&format!("user list --node {url}")).await);
    assert!(!succeeds("client add cursor").await);
    let own_key = node.cli(&["key", "add", "cursor", "--json"]).await.json()["key"].take();
    assert!(succeeds(&format!("client add cursor --key {}", own_key.as_str().unwrap())).await);
    let entry = std::fs::read_to_string(home.path().join(".cursor/mcp.json")).unwrap();
    assert!(entry.contains(&url) && !entry.contains(&node.key), "{entry}");
    assert!(succeeds("logout").await);
    assert!(!file.exists());
}
