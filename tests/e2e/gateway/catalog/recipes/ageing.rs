//! Older versions of real servers, and newer tools.

use serde_json::json;
use tokio::process::Command;
use troupe_tests::{Node, NodeOptions, parts};

use super::super::libraries::{assert_install_scripts_work, assert_survives_change_to_python_in};
use super::super::{add_versions, assert_has, printed};
use super::{Fixtures, case_of, cases, take_step};

async fn node() -> Option<(Node, Fixtures)> {
    let fixtures = Fixtures::start(case_of("memory")).await?;
    let mut options = NodeOptions::default();
    for (name, value) in fixtures.environment() {
        options = options.environment(name, value);
    }
    Some((options.start().await, fixtures))
}

#[tokio::test]
#[ignore = "make test-catalog"]
async fn python_servers_from_before_version_2_of_the_sdk_answer_without_an_option() {
    let Some((node, _fixtures)) = node().await else {
        return;
    };
    for (name, package, tool, arguments, expected) in [
        (
            "time",
            "mcp-server-time@2025.9.25",
            "get_current_time",
            json!({ "timezone": "Asia/Tokyo" }),
            "+09:00",
        ),
        (
            "sqlite",
            "mcp-server-sqlite",
            "read_query",
            json!({ "query": "SELECT 6 * 7" }),
            "42",
        ),
        (
            "slides",
            "office-powerpoint-mcp-server==2.0.7",
            "create_presentation",
            json!({}),
            "presentation_1",
        ),
    ] {
        let add = format!("server add {name} --sandbox --wait-ms 300000 -- uvx {package}");
        assert_has(&printed(&node, &add).await, &["crashed with newer ones"]);
        assert_has(
            &node.call_tool(name, tool, arguments).await.to_string(),
            &[expected],
        );
    }
}

#[tokio::test]
#[ignore = "make test-catalog"]
async fn the_memory_server_is_upgraded_and_undone_with_its_graph() {
    let Some((node, fixtures)) = node().await else {
        return;
    };
    add_versions(
        &node,
        "npm",
        "@modelcontextprotocol/server-memory",
        &["2025.4.25", "2026.8.31"],
    )
    .await;
    printed(&node, "catalog install com.example/notes --version 2025.4.25").await;
    take_step(&node, "notes", &cases::STORE_ENTITY, &fixtures).await;
    // The newer version renames the file of the graph.
    for (options, has_graph) in [
        ("--dry-run", true),
        ("--yes", true),
        ("--undo --restore-files", true),
        ("--yes", true),
        ("--undo", false),
        ("--restore-files", true),
    ] {
        let output = printed(&node, &format!("catalog upgrade notes {options}")).await;
        let graph = node.call_tool("notes", "read_graph", json!({})).await.to_string();
        assert_eq!(
            graph.contains("Open on Mondays."),
            has_graph,
            "{options}: {graph}"
        );
        assert_eq!(output.contains("notes --restore-files"), !has_graph, "{output}");
    }
}

#[tokio::test]
#[ignore = "make test-catalog"]
async fn a_layer_stays_visible_with_a_newer_python() {
    let Some(programs) = parts::catalog() else { return };
    assert_survives_change_to_python_in(&programs).await;
}

#[tokio::test]
#[ignore = "make test-catalog"]
async fn npm_12_runs_the_scripts_that_a_command_allows() {
    let folder = tempfile::tempdir().unwrap();
    let mut npm = Command::new("npm");
    npm.args(["install", "--ignore-scripts", "npm@12.2.3", "--prefix"])
        .arg(folder.path());
    assert!(npm.status().await.unwrap().success());
    assert_install_scripts_work(folder.path().join("node_modules/.bin/npx").to_str().unwrap()).await;
}
