//! Everything that people and programs rely on stays: commands, flags, exit codes, routes and their fields, settings,
//! metrics with their labels, built-in tools, error codes and warning codes.
//!
//! `tests/surface/` has the surface and the settings of the last release, which never change, and
//! `current.json`, which shows in a diff what a change adds. `INSTA_UPDATE=always` writes `current.json`.

mod commands;
mod compare;
mod docs;
mod examples;
mod kubernetes;
mod monitoring;
mod routes;
mod tools;
mod warnings;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde_json::json;
use troupe_tests::{Node, NodeOptions};

use compare::{SEPARATOR, broken, differences};

/// By section; each entry has a name and a kind, such as a type.
pub type Surface = BTreeMap<String, Section>;
pub type Section = BTreeMap<String, String>;

/// The last release, which names its files in `tests/surface/`.
const RELEASE: &str = "0.6";

/// Flags of that release that are gone on purpose. CHANGELOG.md must name each.
const REMOVED_FLAGS: [(&str, &str); 7] = [
    ("troupe catalog install", "--require-online"),
    ("troupe server add", "--require-online"),
    ("troupe server enable", "--require-online"),
    ("troupe server set", "--require-online"),
    ("troupe server test", "--require-online"),
    ("troupe bench arguments", "--embedded"),
    ("troupe bench arguments", "--models"),
];

/// Routes outside of the OpenAPI document that answer a plain GET.
const PLAIN_ROUTES: [&str; 6] = [
    "/healthz",
    "/readyz",
    "/metrics",
    "/errors",
    "/v0.1/servers",
    "/v1/models",
];

fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("surface")
}

fn read(path: &Path) -> Surface {
    let text = std::fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    serde_json::from_str(&text).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// The surface of the last release, without [`REMOVED_FLAGS`].
fn promised() -> Surface {
    let mut surface = read(&folder().join(format!("{RELEASE}.json")));
    let commands = surface.get_mut("commands").expect("released commands");
    for (command, flag) in REMOVED_FLAGS {
        let entry = format!("{command}{SEPARATOR}{flag}");
        assert!(commands.remove(&entry).is_some(), "{RELEASE} has no {entry}");
    }
    surface
}

async fn gather(node: &Node) -> Surface {
    let mut surface = Surface::new();
    let mut insert = |name: &str, section: Section| surface.insert(name.to_owned(), section);
    insert("commands", commands::gather().await);
    insert("exit codes", commands::exit_codes(node).await);
    let mut routes = routes::gather(&node.api.get("/api/openapi.json").await.ok());
    for path in PLAIN_ROUTES {
        let answer = node.api.get(path).await;
        assert_ne!(answer.status, 404, "{path}: {answer:?}");
        routes.insert(format!("GET {path}"), "route".to_owned());
    }
    insert("routes", routes);
    insert("settings", settings());
    insert("tools", tools::gather(node).await);
    // The metrics of calls have labels from the first call on.
    node.call_tool("troupe", "current_time", json!({})).await;
    let exposed = node.api.get("/metrics").await.text;
    insert("metrics", metrics(&exposed));
    insert("metric labels", metric_labels(&exposed));
    insert("error codes", error_codes(&node.api.get("/errors").await.text));
    insert("warning codes", warnings::gather());
    surface
}

/// The settings of `cluster.toml`; a test of the node holds that file to what the node knows.
fn settings() -> Section {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("../cluster.toml");
    let text = std::fs::read_to_string(file).expect("cluster.toml");
    let sections: toml::Table = text.parse().expect("TOML");
    let mut settings = Section::new();
    insert_settings(&mut settings, "", &sections);
    settings
}

fn insert_settings(settings: &mut Section, prefix: &str, table: &toml::Table) {
    for (name, value) in table {
        match value {
            toml::Value::Table(section) => insert_settings(settings, &format!("{prefix}{name}."), section),
            _ => {
                settings.insert(format!("{prefix}{name}"), value.type_str().to_owned());
            }
        }
    }
}

/// `# TYPE name kind`
fn metrics(text: &str) -> Section {
    let types = text.lines().filter_map(|line| line.strip_prefix("# TYPE "));
    let types = types.filter_map(|line| line.split_once(' '));
    types
        .map(|(name, kind)| (name.to_owned(), kind.to_owned()))
        .collect()
}

/// `name{label="value",other="value"} 1`
fn metric_labels(text: &str) -> Section {
    let samples = text.lines().filter(|line| !line.starts_with('#'));
    let labels = samples
        .filter_map(|line| line.split_once('{'))
        .flat_map(|(name, rest)| {
            let labels = rest.split("\",").filter_map(|pair| pair.split_once('='));
            labels.map(move |(label, _)| (format!("{name}{SEPARATOR}{label}"), "label".to_owned()))
        });
    labels.collect()
}

/// `### T1001 malformed JSON (HTTP 400)`
fn error_codes(text: &str) -> Section {
    let headings = text.lines().filter_map(|line| line.strip_prefix("### "));
    let codes = headings.filter_map(|heading| {
        let (code, rest) = heading.split_once(' ')?;
        let (_, status) = rest.rsplit_once('(')?;
        Some((code.to_owned(), status.trim_end_matches(')').to_owned()))
    });
    codes.collect()
}

#[test]
fn the_changelog_names_the_removed_flags() {
    let changelog = std::fs::read_to_string(docs::root().join("CHANGELOG.md")).expect("CHANGELOG.md");
    let (since_release, _) = changelog
        .split_once(&format!("\n## {RELEASE}\n"))
        .expect("a section for the last release");
    for (command, flag) in REMOVED_FLAGS {
        let named = format!("`{command} {flag}`");
        assert!(since_release.contains(&named), "CHANGELOG.md lacks {named}");
    }
}

#[tokio::test]
async fn the_released_surface_stays() {
    // The settings of the release, each with its default of then, must start a node, too.
    let settings = folder().join(format!("{RELEASE}.toml"));
    let node = NodeOptions::default()
        .arguments(&["--config", settings.to_str().expect("a path in UTF-8")])
        .start()
        .await;
    node.api.get("/api/v1/status").await.ok();
    let surface = gather(&node).await;
    for (section, entries) in &surface {
        assert!(!entries.is_empty(), "no {section} were found");
    }
    record(&surface);
    let broken = broken(&promised(), &surface);
    assert!(
        broken.is_empty(),
        "{}\nPrograms and scripts rely on these. Keep them working, and add the new form beside them.",
        broken.join("\n")
    );
}

/// Holds `current.json` to the present surface, or writes it.
fn record(surface: &Surface) {
    let current = folder().join("current.json");
    if std::env::var("INSTA_UPDATE").is_ok_and(|update| update == "always") {
        let text = serde_json::to_string_pretty(surface).expect("JSON") + "\n";
        return std::fs::write(current, text).expect("the file is written");
    }
    let differences = differences(&read(&current), surface);
    assert!(
        differences.is_empty(),
        "the surface has changed: {differences:#?}\nRecord it in tests/surface/current.json: INSTA_UPDATE=always"
    );
}
