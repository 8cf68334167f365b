//! The conformance suite of the protocol's authors, against the fixture itself and through a node.
//!
//! The lists of scenarios that fail through a node show the gaps of the gateway. They may only become shorter: a
//! scenario that fails and is not listed fails the test, and so does a listed one that passes.
//!
//! This file has the crossings of eras and the node as a client. [`matrix`] has every way in, [`differential`] real servers,
//! and [`sharing`] what differs because callers share a server.

mod differential;
mod matrix;
mod sharing;

use std::collections::BTreeSet;

use serde_json::json;
use troupe_tests::conformance::{self, Fixture, Report};
use troupe_tests::parts::CommandLine;
use troupe_tests::report::figure;
use troupe_tests::{Node, NodeOptions, parts};

const FIXTURE: &str = env!("CARGO_BIN_EXE_conformance-server");
const CLIENT: &str = env!("CARGO_BIN_EXE_conformance-client");

/// A revision and its number of scenarios, scored and unscored.
struct Revision {
    name: &'static str,
    scenarios: usize,
}

const LEGACY: Revision = Revision {
    name: "2025-11-25",
    scenarios: 33,
};
const MODERN: Revision = Revision {
    name: "2026-07-28",
    scenarios: 50,
};

/// A client of this revision, through a node, to a server of these eras.
struct Crossing {
    revision: Revision,
    eras: &'static str,
    failing: &'static [&'static str],
}

/// Runs the suite, and asserts that all scenarios ran.
async fn run(suite: &CommandLine, revision: &Revision, url: &str) -> Report {
    let report = conformance::run(suite, revision.name, url).await;
    let ran = report.scenarios.len();
    assert_eq!(
        ran, revision.scenarios,
        "scenarios of {}: {report:#?}",
        revision.name
    );
    let checked: usize = report.scenarios.values().map(|scenario| scenario.passed).sum();
    assert!(
        checked > ran,
        "{}: only {checked} checks passed in all",
        revision.name
    );
    report
}

async fn open_node_with(fixture: &Fixture) -> Node {
    let node = NodeOptions::default().arguments(&["--open"]).start().await;
    let server = json!({ "name": "fixture", "url": fixture.url });
    node.api.post("/api/v1/servers", &server).await.ok();
    node.wait_online("fixture").await;
    node
}

/// Asserts that exactly the known scenarios fail.
fn assert_failures(what: &str, report: &Report, failing: &[&str]) {
    let ran = report.scenarios.len();
    figure(
        what,
        format_args!("{}/{ran}", ran - report.failing().len()),
        format_args!("{}/{ran}", ran - failing.len()),
    );
    let known: BTreeSet<&str> = failing.iter().copied().collect();
    assert_eq!(
        report.failing(),
        known,
        "left: failing now, right: known to fail\n{}",
        report.explained()
    );
}

async fn cross(crossing: Crossing) {
    let Some(suite) = parts::conformance() else { return };
    let Crossing {
        revision,
        eras,
        failing,
    } = crossing;
    let fixture = Fixture::start(FIXTURE, eras).await;
    let node = open_node_with(&fixture).await;
    let report = run(&suite, &revision, &node.url("/mcp/servers/fixture")).await;
    let what = format!("conformance {} through a node, server: {eras}", revision.name);
    assert_failures(&what, &report, failing);
}

#[tokio::test]
async fn the_fixture_itself_passes_everything() {
    let Some(suite) = parts::conformance() else { return };
    let fixture = Fixture::start(FIXTURE, "both").await;
    for revision in [LEGACY, MODERN] {
        let report = run(&suite, &revision, &fixture.url).await;
        assert_eq!(report.failing(), BTreeSet::new(), "{}", report.explained());
    }
}

#[tokio::test]
async fn a_legacy_client_reaches_a_legacy_server() {
    let crossing = Crossing {
        revision: LEGACY,
        eras: "legacy",
        failing: &[],
    };
    cross(crossing).await;
}

#[tokio::test]
async fn a_modern_client_reaches_a_modern_server() {
    let crossing = Crossing {
        revision: MODERN,
        eras: "modern",
        failing: &[],
    };
    cross(crossing).await;
}

#[tokio::test]
async fn a_legacy_client_reaches_a_modern_server() {
    let crossing = Crossing {
        revision: LEGACY,
        eras: "modern",
        failing: &[],
    };
    cross(crossing).await;
}

#[tokio::test]
async fn a_modern_client_reaches_a_legacy_server() {
    let crossing = Crossing {
        revision: MODERN,
        eras: "legacy",
        failing: &[
            // Requires a key that only a modern server sets.
            "input-required-result-basic-elicitation",
            // This server has no tasks for legacy clients.
            "tasks-capability-negotiation",
            "tasks-dispatch-and-envelope",
            "tasks-lifecycle",
            "tasks-mrtr-composition",
            "tasks-mrtr-input",
            "tasks-request-headers",
            "tasks-request-state-removal",
            "tasks-wire-fields",
        ],
    };
    cross(crossing).await;
}

#[tokio::test]
async fn a_modern_client_reaches_a_legacy_server_with_named_questions_and_tasks() {
    let crossing = Crossing {
        revision: MODERN,
        eras: "raw",
        failing: &[
            // The fixture calls itself without the headers for arguments.
            "http-custom-header-server-validation",
        ],
    };
    cross(crossing).await;
}

/// The node as a client: each scenario's server is registered and used through it.
async fn as_client(revision: Revision, failing: &[&str]) {
    let Some(suite) = parts::conformance() else { return };
    // One process serves all scenarios at once. If it is late with `server/discover`, the node tries `initialize`.
    let options = NodeOptions::default().environment("TROUPE_UPSTREAM_PROBE_TIMEOUT_MS", "60000");
    let node = options.start().await;
    let environment = [
        ("TROUPE_TEST_NODE", node.api.base.as_str()),
        ("TROUPE_TEST_KEY", node.key.as_str()),
    ];
    let report = conformance::run_clients(&suite, revision.name, CLIENT, &environment).await;
    let ran = report.scenarios.len();
    assert_eq!(ran, revision.scenarios, "client scenarios: {report:#?}");
    let what = format!("conformance {}, the node as the client", revision.name);
    assert_failures(&what, &report, failing);
}

/// Unsupported kinds of login: identity providers, proofs of possession, workload tokens. The client of rmcp, the
/// protocol authors' own library, does not support them either.
const NOT_AS_CLIENT: [&str; 4] = [
    "auth/dpop",
    "auth/dpop-nonce",
    "auth/enterprise-managed-authorization",
    "auth/wif-jwt-bearer",
];

#[tokio::test]
async fn the_node_is_a_legacy_client() {
    let revision = Revision {
        name: LEGACY.name,
        scenarios: 25,
    };
    as_client(revision, &NOT_AS_CLIENT).await;
}

#[tokio::test]
async fn the_node_is_a_modern_client() {
    let revision = Revision {
        name: MODERN.name,
        scenarios: 39,
    };
    as_client(revision, &NOT_AS_CLIENT).await;
}
