//! The forms of the recipes' READMEs work without a sandbox, while they are kept from the node's secrets. The home is empty, and
//! has the data folder. These servers ask no outside host.

use std::fs;

use serde_json::json;
use tempfile::TempDir;
use troupe_tests::{Node, NodeOptions};

use super::super::confinement::{share, with_landlock_alone, with_namespaces};
use super::super::printed;
use super::cases::Case;
use super::fixtures::Fixtures;
use super::pasted::readme_entry;
use super::{case_of, node_for, take_step};

/// The settings of npm and uv, which may name a mirror.
const TOOL_SETTINGS: [&str; 2] = [".npmrc", ".config/uv/uv.toml"];

/// A node whose home is empty but for its data folder. `None` if this machine lacks a part.
pub(super) async fn node_in_empty_home(
    case: &Case,
    runner: Vec<String>,
) -> Option<(Node, Fixtures, TempDir)> {
    let home = tempfile::tempdir().unwrap();
    for file in TOOL_SETTINGS {
        if let Ok(text) = fs::read(std::env::home_dir().unwrap().join(file)) {
            fs::create_dir_all(home.path().join(file).parent().unwrap()).unwrap();
            fs::write(home.path().join(file), text).unwrap();
        }
    }
    let in_home = ["sh", "-c", r#"cd && exec "$0" "$@""#].map(str::to_owned);
    let options = NodeOptions::default()
        .real_access_default()
        .runner([runner, in_home.into()].concat())
        .environment("HOME", home.path().to_str().unwrap())
        .data(home.path().join(".local/share/troupe"));
    let (node, fixtures) = node_for(case, options).await?;
    Some((node, fixtures, home))
}

/// Imports the form of a recipe's README.
pub(super) async fn paste(node: &Node, name: &str, options: &str, fixtures: &Fixtures) {
    let mut entry = readme_entry(name, fixtures);
    if name == "playwright" {
        // The machine has no display, and no Chrome at its usual place.
        let options = fixtures.fill("--headless --no-sandbox --executable-path {chromium}");
        let args = entry["args"].as_array_mut().unwrap();
        args.extend(options.split(' ').map(|word| json!(word)));
        // As in the other READMEs, because npm's settings can require this consent.
        args.insert(0, json!("-y"));
    }
    let file = node.scratch().join("mcp.json");
    fs::write(&file, json!({ "mcpServers": { name: entry } }).to_string()).unwrap();
    printed(
        node,
        format!("server import {} {options}", file.display()).trim_end(),
    )
    .await;
}

async fn assert_works(name: &str, runner: Vec<String>) {
    let case = case_of(name);
    let Some((node, fixtures, _home)) = node_in_empty_home(case, runner).await else {
        return;
    };
    paste(&node, case.name, "", &fixtures).await;
    share(&node, case.name).await;
    printed(&node, &format!("server enable {} --wait 5m", case.name)).await;
    for step in case.steps {
        take_step(&node, case.name, step, &fixtures).await;
    }
}

#[tokio::test]
async fn uvx_works_in_an_empty_home() {
    for runner in [with_namespaces(), with_landlock_alone()] {
        assert_works("time", runner).await;
    }
}

#[tokio::test]
#[ignore = "make test-catalog"]
async fn a_browser_works() {
    for runner in [with_namespaces(), with_landlock_alone()] {
        assert_works("playwright", runner).await;
    }
}

#[tokio::test]
#[ignore = "make test-catalog"]
async fn servers_with_files_work() {
    for name in ["memory", "filesystem", "git", "sqlite"] {
        for runner in [with_namespaces(), with_landlock_alone()] {
            assert_works(name, runner).await;
        }
    }
}
