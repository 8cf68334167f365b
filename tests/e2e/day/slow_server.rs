//! Codex begins without an entry that answers late, so one slow server must not delay Troupe's entry.

use std::fs;
use std::time::Duration;

use serde_json::json;
use tokio::time::timeout;
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::network::isolated;
use troupe_tests::{Node, binary, parts};

use crate::agent::{Agent, Client, text};
use crate::day::{ENTRY, add_client};
use crate::servers::Paths;

/// Codex must begin within this time, while the slow server is still starting.
const SLOW_START: Duration = Duration::from_secs(25);

/// `None` if a part is not set up.
async fn begin_beside_a_slow_server() -> Option<()> {
    Client::Codex.program()?;
    let folder = tempfile::tempdir().expect("a temporary folder");
    let paths = Paths::create_in(folder.path());
    let mut node = Node::start().await;
    node.add_server("browser", &parts::python_server("day/browser.py")?)
        .await;
    node.add_server("project", &paths.project_command()?).await;
    node.cli(&["user", "add", "ada"]).await.ok();
    let key = node.cli(&["key", "add", "laptop", "--user", "ada"]).await.ok();
    add_client(
        binary::path(),
        Client::Codex,
        folder.path(),
        &node.url(""),
        key.trim(),
    )
    .await;

    node.stop(SETTLED_WITHIN).await;
    fs::write(&paths.hold_start, "").expect("the file is written");
    node.start_again().await;
    node.wait_online("browser").await;

    let starting = Agent::start_codex_with_default_waits(folder.path(), &paths.work);
    let mut codex = timeout(SLOW_START, starting)
        .await
        .expect("Codex does not wait for the slow server");
    let tools = &codex.latest.tools;
    assert!(
        tools.contains_key("mcp__troupe__browser__visit"),
        "{:?}",
        tools.keys()
    );
    let visited = codex
        .call(ENTRY, "browser__visit", &json!({ "name": "shop" }))
        .await;
    assert!(text(&visited).contains("left nothing"), "{visited}");

    // Codex lists the tools only once, so it knows these from the stored list.
    fs::remove_file(&paths.hold_start).expect("the file is removed");
    let edited = codex
        .call(ENTRY, "project__edit", &json!({ "text": "monday" }))
        .await;
    assert!(text(&edited).contains("saved"), "{edited}");
    codex.finish().await;
    Some(())
}

#[test]
#[ignore = "make test-day"]
fn codex_has_its_tools_while_a_server_starts() {
    isolated("slow_server::codex_has_its_tools_while_a_server_starts", async {
        begin_beside_a_slow_server().await;
    });
}
