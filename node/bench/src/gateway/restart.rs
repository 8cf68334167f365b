//! Clients of a server over HTTP that is killed under load and starts again at the same address.

use std::{
    net::SocketAddr,
    path::Path,
    time::{Duration, Instant},
};

use futures::future::join_all;
use serde::Serialize;
use serde_json::json;
use troupe_protocol::mcp::Era;
use troupe_testbed::{address::lasting_address, statistics::median};

use crate::{
    BenchError, Progress,
    fixture::HttpFixture,
    node::{BenchNode, NodeSetup},
    report::{Limit, Section, Table},
    target::{Caller, HttpTarget, Target},
};

const CALLERS: usize = 16;
/// Time with calls before the kill, time without the server, and time with calls after its return.
const BEFORE: Duration = Duration::from_millis(300);
const DOWN: Duration = Duration::from_millis(400);
const AFTER: Duration = Duration::from_millis(800);
/// After a failed call.
const RETRY_INTERVAL: Duration = Duration::from_millis(5);
/// From the moment at which the server listens again to the first success of each client.
const RECOVERY_MS_MAX: f64 = 100.0;

/// Figures over all kills.
#[derive(Debug, Serialize)]
pub struct RestartRow {
    era: Era,
    kills: usize,
    calls: usize,
    /// Calls in flight at the kill, and calls that timed out while the server was down.
    failed: usize,
    /// Clients without a success after the server's return.
    lost_clients: usize,
    /// From the server's return to the first success of the last client.
    #[serde(rename = "back_median_ms")]
    recovery_median_ms: f64,
    #[serde(rename = "back_worst_ms")]
    recovery_worst_ms: f64,
}

/// The calls of one client.
struct ClientCalls {
    calls: usize,
    failed: usize,
    successes: Vec<Instant>,
}

/// Measures clients of both eras.
pub async fn measure(
    repeats: usize,
    folder: &Path,
    progress: Progress<'_>,
) -> Result<Vec<RestartRow>, BenchError> {
    let node = BenchNode::start(NodeSetup::new(folder, "restart")?).await?;
    let mut rows = Vec::new();
    for era in [Era::Modern, Era::Legacy] {
        progress(&format!("restart: {era} server, {repeats} kills"));
        rows.push(measure_era(era, repeats, &node).await);
    }
    node.stop().await;
    rows.into_iter().collect()
}

async fn measure_era(era: Era, repeats: usize, node: &BenchNode) -> Result<RestartRow, BenchError> {
    let address = lasting_address()?;
    let mut fixture = HttpFixture::start_at(era, address).await?;
    let name = format!("returning-{era}");
    node.register(&json!({ "name": name, "url": fixture.url }))
        .await?;
    let url = format!("{}/mcp/servers/{name}", node.url);
    let target = Target::http(HttpTarget::new(&url, Some(&node.key), era)?);
    let mut calls = 0;
    let mut failed = 0;
    let mut lost_clients = 0;
    let mut recoveries_ms = Vec::new();
    for _ in 0..repeats {
        let mut callers = Vec::new();
        for _ in 0..CALLERS {
            callers.push(target.caller().await?);
        }
        let until = Instant::now() + BEFORE + DOWN + AFTER;
        let calling = join_all(callers.into_iter().map(|caller| call_until(caller, until)));
        let (clients, restarted) = tokio::join!(calling, kill_and_restart(fixture, era, address));
        let restarted_at;
        (fixture, restarted_at) = restarted?;
        let mut recovery = Duration::ZERO;
        for client in clients {
            calls += client.calls;
            failed += client.failed;
            match client.successes.iter().find(|success| **success > restarted_at) {
                Some(first) => recovery = recovery.max(*first - restarted_at),
                None => lost_clients += 1,
            }
        }
        recoveries_ms.push(recovery.as_secs_f64() * 1e3);
    }
    Ok(RestartRow {
        era,
        kills: repeats,
        calls,
        failed,
        lost_clients,
        recovery_worst_ms: recoveries_ms.iter().copied().fold(f64::NAN, f64::max),
        recovery_median_ms: median(recoveries_ms),
    })
}

async fn kill_and_restart(
    fixture: HttpFixture,
    era: Era,
    address: SocketAddr,
) -> Result<(HttpFixture, Instant), BenchError> {
    tokio::time::sleep(BEFORE).await;
    fixture.kill().await;
    tokio::time::sleep(DOWN).await;
    let fixture = HttpFixture::start_at(era, address).await?;
    Ok((fixture, Instant::now()))
}

async fn call_until(mut caller: Caller<'_>, until: Instant) -> ClientCalls {
    let mut client = ClientCalls {
        calls: 0,
        failed: 0,
        successes: Vec::new(),
    };
    while Instant::now() < until {
        client.calls += 1;
        if caller.call().await.is_ok() {
            client.successes.push(Instant::now());
        } else {
            client.failed += 1;
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
    }
    client
}

/// Limits of recovery and of lost clients.
pub fn limits(rows: &[RestartRow]) -> Vec<Limit> {
    let limits = |row: &RestartRow| {
        let era = row.era;
        let recovery = format!(
            "time from the return of a killed server to the next answer of each client ({era}), median"
        );
        let lost = format!("clients that could not continue after the return of the server ({era})");
        [
            Limit::at_most(recovery, row.recovery_median_ms, RECOVERY_MS_MAX, "ms"),
            Limit::at_most(lost, row.lost_clients as f64, 0.0, "clients"),
        ]
    };
    rows.iter().flat_map(limits).collect()
}

/// The report for people.
pub fn text(rows: &[RestartRow]) -> [Section; 2] {
    let headings = vec![
        "era",
        "kills",
        "calls",
        "failed",
        "lost clients",
        "back ms, median",
        "worst",
    ];
    let row = |row: &RestartRow| {
        vec![
            row.era.to_string(),
            row.kills.to_string(),
            row.calls.to_string(),
            row.failed.to_string(),
            row.lost_clients.to_string(),
            format!("{:.1}", row.recovery_median_ms),
            format!("{:.1}", row.recovery_worst_ms),
        ]
    };
    let rows = rows.iter().map(row).collect();
    let title = format!(
        "\na server killed under load, {CALLERS} clients; from its return to the first answer of the last client\n"
    );
    [title.into(), Table { headings, rows }.into()]
}
