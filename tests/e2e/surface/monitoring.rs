//! The alert rules, the dashboard and the table of metrics name metrics that exist.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use serde_json::Value;

/// Endings that Prometheus adds to the names of counters and histograms.
const ENDINGS: [&str; 4] = ["_total", "_bucket", "_sum", "_count"];

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

fn read(path: &str) -> String {
    std::fs::read_to_string(root().join(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

/// The names of metrics in a text, without their endings.
fn metrics_in(text: &str) -> BTreeSet<String> {
    let words = text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
    let names = words.filter(|word| word.starts_with("troupe_") || word.starts_with("process_"));
    let bare = |name: &str| {
        let ending = ENDINGS.iter().find_map(|ending| name.strip_suffix(ending));
        ending.unwrap_or(name).to_owned()
    };
    names.map(bare).collect()
}

/// The names in the sources, also of metrics that only some nodes have.
fn known_metrics() -> BTreeSet<String> {
    let folder = "node/edge/api/src/metrics";
    let files = std::fs::read_dir(root().join(folder))
        .expect("the sources")
        .flatten();
    let texts = files.map(|file| {
        let name = file.file_name().into_string().expect("a name in UTF-8");
        read(&format!("{folder}/{name}"))
    });
    let code = texts.map(|text| text.split("#[cfg(test)]").next().unwrap_or_default().to_owned());
    let code: String = code.collect();
    let literals = code.split('"').skip(1).step_by(2);
    let names = literals.filter(|literal| !literal.contains(' '));
    metrics_in(&names.collect::<Vec<_>>().join(" "))
}

#[test]
fn the_table_lists_exactly_the_metrics() {
    let known = known_metrics();
    let listed = metrics_in(&read("docs/reference/metrics.md"));
    assert!(known.len() > 40, "{known:?}: the test would hold nothing");
    assert_eq!(known, listed);
}

#[test]
fn alert_rules_and_dashboard_use_metrics_that_exist() {
    let known = known_metrics();
    let dashboard: Value = serde_json::from_str(&read("deploy/monitoring/dashboard.json")).expect("JSON");
    let panels = dashboard["panels"].as_array().expect("panels");
    for panel in panels {
        let targets = panel["targets"].as_array().expect("targets");
        for target in targets {
            let expression = target["expr"].as_str().expect("an expression");
            let used = metrics_in(expression);
            assert!(!used.is_empty(), "{}: {expression}", panel["title"]);
            let unknown: Vec<_> = used.difference(&known).collect();
            assert!(unknown.is_empty(), "{}: {unknown:?}", panel["title"]);
        }
    }
    let rules = read("deploy/monitoring/alerts.yaml");
    let used = metrics_in(&rules);
    assert!(panels.len() > 10 && used.len() > 7, "{used:?}");
    let unknown: Vec<_> = used.difference(&known).collect();
    assert!(unknown.is_empty(), "{unknown:?}");
}
