//! `metrics.md`, from a node that has all metrics. `tests/e2e/surface/monitoring.rs` checks that the code has no others.

use std::{fmt::Write as _, path::Path, time::Duration};

use http::StatusCode;
use serde_json::json;
use troupe_config::Config;
use troupe_edge_api::metrics::gather;
use troupe_protocol::metric::{MetricFamily, MetricKind};
use troupe_runtime::Deadline;
use troupe_runtime::Ticker;

use super::{cell, code_list, compare_or_write};
use crate::tests::{Bed, tls::write_pair};

const SOON: Duration = Duration::from_secs(60);

const INTRODUCTION: &str = "\
# Metrics

Each node serves these metrics at `/metrics`, and can export them with OpenTelemetry; see [monitoring](../monitoring.md).
Metrics of certificates, scheduled backups, secret sources, model endpoints and language models exist only on nodes that have these.
A metric that says whether something is true has the value 1 or 0.
";

/// Adds a node with a certificate, scheduled backups, a secret source and a language model to the cluster of `first`.
async fn node_with_all_parts(first: &Bed, folder: &Path) -> Bed {
    write_pair(folder);
    let folder = folder.display();
    let host = &first.host;
    let parts: Config = toml::from_str(&format!(
        "edge.tls = {{ certificate_file = '{folder}/cert.pem', key_file = '{folder}/key.pem' }}
         backup.folder = '{folder}'
         secrets.files = {{ folder = '{folder}', paths = ['token'] }}
         router = {{ planner_url = 'http://{host}/v1', planner_model = 'troupe' }}"
    ))
    .unwrap();
    let change = |config: &mut Config| {
        config.edge.tls = parts.edge.tls;
        config.backup = parts.backup;
        config.secrets = parts.secrets;
        config.router = parts.router;
    };
    let invited = first
        .node
        .state
        .cluster
        .operations()
        .invite(Deadline::within(SOON))
        .await
        .unwrap();
    Bed::start(change, Some(invited.join)).await
}

/// The metrics, once each has a series, which shows its labels.
async fn with_series(bed: &Bed) -> Vec<MetricFamily> {
    let started = tokio::time::Instant::now();
    let mut scrapes = Ticker::immediate(Duration::from_millis(20));
    loop {
        scrapes.tick().await;
        let families = gather(&bed.node.state).await;
        let Some(empty) = families.iter().find(|family| family.samples.is_empty()) else {
            return families;
        };
        assert!(started.elapsed() < SOON, "{} has no series", empty.name);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_page_has_every_metric() {
    let folder = tempfile::tempdir().unwrap();
    let first = Bed::new().await;
    // An offline server has a series, too.
    let server = json!({ "name": "offline", "url": format!("http://{}/healthz", first.host) });
    let added = first.post("/api/v1/servers", server.to_string()).await;
    assert_eq!(added.status, StatusCode::CREATED, "{}", added.text);
    // So has a command without a process.
    let command = json!({ "name": "absent", "command": "no-such-program" });
    let added = first.post("/api/v1/servers", command.to_string()).await;
    assert_eq!(added.status, StatusCode::CREATED, "{}", added.text);
    let second = node_with_all_parts(&first, folder.path()).await;
    let called = second
        .post("/api/v1/servers/troupe/tools/current_time/call", "{}")
        .await;
    assert_eq!(called.status, StatusCode::OK, "{}", called.text);
    let refused = second.post("/api/v1/servers/nowhere/tools/echo/call", "{}").await;
    assert_eq!(refused.status, StatusCode::NOT_FOUND, "{}", refused.text);

    let mut families = with_series(&second).await;
    families.sort_by_key(|family| family.name);
    let mut page = INTRODUCTION.to_owned();
    for (title, is_deprecated) in [("Current metrics", false), ("Deprecated metrics", true)] {
        let _ = write!(
            page,
            "\n## {title}\n\n| Metric | Type | Labels | Meaning |\n|---|---|---|---|\n"
        );
        for family in &families {
            if family.help.starts_with("Deprecated") == is_deprecated {
                let kind: &str = family.kind.into();
                let ending = if family.kind == MetricKind::Counter {
                    "_total"
                } else {
                    ""
                };
                let labels = code_list(family.samples[0].labels.iter().map(|(name, _)| *name));
                let name = family.name;
                let help = cell(family.help);
                let _ = writeln!(page, "| `{name}{ending}` | {kind} | {labels} | {help} |");
            }
        }
    }
    compare_or_write("metrics.md", "node/edge/api/src/metrics", &page);
}
