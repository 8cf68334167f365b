//! The setup as files: `troupe export` and `troupe apply`; who may use what.

mod access;
mod apply;
mod belongings;
mod checks;
mod former;
mod large;
mod names;
mod owner_rules;
mod owners;
mod properties;
mod provisioned;
mod round_trip;
mod strict;
mod withdrawals;

use std::time::Duration;

use serde_json::Value;
use troupe_tests::Node;
use troupe_tests::cli::Printed;

const PATIENCE: Duration = Duration::from_secs(60);

/// The export of a new cluster, whose default the harness has opened.
const NEW_CLUSTER: &str = "[access]\nclosed = false\n\n[catalogs.builtin]\nbuiltin = true";

/// A server, and a group with a member who alone may use it.
fn company() -> String {
    format!(
        r#"[servers.crm]
command = "python3"
args = ["{}/servers/serial.py"]
env = {{ TZ = "UTC" }}

[groups.sales]

[users.ada]
groups = ["sales"]

[users.bob]

[rules.sales-crm]
effect = "allow"
callers = ["group:sales"]
servers = ["crm"]
"#,
        env!("CARGO_MANIFEST_DIR")
    )
}

/// Applies the text as the file `company.toml`.
async fn apply(node: &Node, text: &str, options: &[&str]) -> Printed {
    let file = node.scratch().join("company.toml");
    std::fs::write(&file, text).unwrap();
    node.cli(&[&["apply", file.to_str().unwrap()], options].concat())
        .await
}

async fn export(node: &Node) -> String {
    node.cli(&["export"]).await.ok()
}

/// The position of the log, which each write moves.
async fn last_entry(node: &Node) -> Value {
    let entry = node.api.get("/api/v1/cluster").await.ok()["log"]["last"].take();
    assert!(entry.is_number());
    entry
}

#[track_caller]
fn assert_has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "{part:?} is not in:\n{text}");
    }
}
