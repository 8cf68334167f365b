//! Catalogues, and how their servers run: in a sandbox, and only on demand.

mod confinement;
mod costs;
mod deploy;
mod following;
mod idle;
mod inside;
mod install;
mod libraries;
mod pasted;
mod people;
mod recipes;
mod refusals;
mod sandbox;
mod sources;
mod tools;
mod upgrades;

use std::time::Duration;

use serde_json::{Value, json};
use troupe_tests::Node;
use troupe_tests::registries::Registries;

const REACHING: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/servers/reaching.py");
const PATIENCE: Duration = Duration::from_secs(60);

fn reaching() -> Vec<String> {
    vec!["python3".to_owned(), REACHING.to_owned()]
}

/// Runs a command whose arguments have no spaces.
async fn run(node: &Node, line: &str) -> troupe_tests::cli::Printed {
    node.cli(&line.split(' ').collect::<Vec<_>>()).await
}

/// All that a successful command prints.
async fn printed(node: &Node, line: &str) -> String {
    let printed = run(node, line).await;
    printed.stderr.clone() + &printed.ok()
}

/// Adds a catalogue with these versions of a package.
async fn add_versions(node: &Node, kind: &str, package: &str, versions: &[&str]) {
    let mut entries = Vec::new();
    for version in versions {
        let mut entry = entry(kind, package, version, json!([]));
        entry["name"] = json!("com.example/notes");
        entries.push(entry);
    }
    let file = node.scratch().join("catalogue.json");
    std::fs::write(&file, json!(entries).to_string()).unwrap();
    printed(node, &format!("catalog add company {}", file.display())).await;
}

/// The text of a tool's result, or of its error.
async fn call(node: &Node, server: &str, tool: &str, target: &str) -> Result<String, String> {
    let path = format!("/api/v1/servers/{server}/tools/{tool}/call");
    let answer = node
        .api
        .post(&path, &json!({ "arguments": { "target": target } }))
        .await
        .ok();
    outcome(&answer["result"])
}

fn outcome(result: &Value) -> Result<String, String> {
    let text = result["content"][0]["text"].as_str().unwrap().to_owned();
    if result["isError"] == true {
        Err(text)
    } else {
        Ok(text)
    }
}

#[track_caller]
fn assert_has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "{part:?} is not in:\n{text}");
    }
}

/// An entry for a package of [`Registries`].
fn entry(kind: &str, package: &str, version: &str, variables: Value) -> Value {
    json!({
        "name": format!("com.example/{package}"),
        "description": "Sends friendly greetings",
        "version": version,
        "packages": [{
            "registryType": kind,
            "identifier": package,
            "version": version,
            "transport": { "type": "stdio" },
            "environmentVariables": variables,
        }],
    })
}

fn greeter(version: &str) -> Value {
    entry("npm", "greeter", version, json!([]))
}

async fn add_catalog(node: &Node, registries: &Registries) -> String {
    node.cli(&["catalog", "add", "company", &registries.api.base])
        .await
        .ok()
}
