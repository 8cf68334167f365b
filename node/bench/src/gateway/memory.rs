//! Memory of a node with many idle sessions of legacy clients, and the cost of a call among them.

use std::{path::Path, time::Duration};

use futures::future::try_join_all;
use serde::Serialize;
use serde_json::json;
use troupe_protocol::mcp::Era;
use troupe_testbed::process::{anonymous_bytes, resident_bytes};

use super::{GatewayArgs, call_statistics::CallStatistics};
use crate::{
    BenchError, Progress,
    fixture::HttpFixture,
    load::{self, LoadResult, MeasuredProcesses},
    node::{BenchNode, NodeSetup},
    report::{Limit, Section, Table},
    target::{HttpConnection, HttpTarget, Target},
};

/// Connections. Further sessions share them.
const CLIENTS: usize = 64;
/// By then the node has released temporary memory.
const SETTLE: Duration = Duration::from_secs(2);
/// Limits of the resident memory: number of sessions, MB.
const LIMITS_MB: [(usize, f64); 3] = [(64, 30.0), (10_000, 60.0), (100_000, 400.0)];
/// Concurrent callers among the idle sessions.
const CALLERS: usize = 32;

/// Memory with this number of sessions.
#[derive(Debug, Serialize)]
pub struct MemoryRow {
    sessions: usize,
    resident_bytes: u64,
    /// The part that is not read from files.
    #[serde(rename = "own_bytes")]
    anonymous_bytes: u64,
    /// CPU time of a call, relative to a node without idle sessions. Measured with the most sessions only, because calls use memory.
    call_cpu_by_empty: Option<f64>,
}

/// Measures with each number of sessions, the fewest first.
pub async fn measure(
    args: &GatewayArgs,
    folder: &Path,
    progress: Progress<'_>,
) -> Result<Vec<MemoryRow>, BenchError> {
    let fixture = HttpFixture::start(Era::Legacy).await?;
    let mut setup = NodeSetup::new(folder, "memory")?;
    let sessions_max = ("TROUPE_MCP_SESSIONS_MAX".into(), "1000000".into());
    setup.command.environment.push(sessions_max);
    let node = BenchNode::start(setup).await?;
    let empty = BenchNode::start(NodeSetup::new(folder, "empty")?).await?;
    let measured = async {
        let target = target_at(&node, &fixture).await?;
        let of_empty = target_at(&empty, &fixture).await?;
        let mut rows = measure_node(&args.sessions, &node, &target, progress).await?;
        let ratio = compare_calls(args, [(&node, target), (&empty, of_empty)]).await?;
        if let Some(last) = rows.last_mut() {
            last.call_cpu_by_empty = Some(ratio);
        }
        Ok(rows)
    };
    let measured = measured.await;
    node.stop().await;
    empty.stop().await;
    measured
}

async fn target_at(node: &BenchNode, fixture: &HttpFixture) -> Result<HttpTarget, BenchError> {
    node.register(&json!({ "name": "outside", "url": fixture.url }))
        .await?;
    let url = format!("{}/mcp/servers/outside", node.url);
    HttpTarget::new(&url, Some(&node.key), Era::Legacy)
}

/// CPU time of a call in the first node, relative to the second. They take turns.
async fn compare_calls(args: &GatewayArgs, nodes: [(&BenchNode, HttpTarget); 2]) -> Result<f64, BenchError> {
    let turn = Duration::from_secs_f64(args.seconds / f64::from(args.turns));
    let mut routes = nodes.map(|(node, target)| (node.pid, Target::http(target), LoadResult::default()));
    for _ in 0..args.turns {
        for (pid, target, result) in &mut routes {
            let processes = MeasuredProcesses {
                client: std::process::id(),
                gateway: vec![*pid],
                server: target.caller().await?.pid_of_server().await?,
            };
            result.add(load::run(target, CALLERS, turn, &processes).await?);
        }
    }
    let [first, second] = routes.map(|(.., mut result)| CallStatistics::of(&mut result).cpu_gateway_us);
    Ok(first / second)
}

async fn measure_node(
    numbers: &[usize],
    node: &BenchNode,
    target: &HttpTarget,
    progress: Progress<'_>,
) -> Result<Vec<MemoryRow>, BenchError> {
    let mut numbers = numbers.to_vec();
    numbers.sort_unstable();
    let mut rows = vec![memory_of(node, 0).await?];
    let mut connections = Vec::new();
    let mut open = 0;
    for sessions in numbers {
        progress(&format!("memory: {sessions} sessions"));
        while connections.len() < CLIENTS.min(sessions) {
            connections.push(target.connect().await?);
            open += 1;
        }
        let missing = sessions.saturating_sub(open);
        let per_connection = missing.div_ceil(connections.len().max(1));
        try_join_all(connections.iter_mut().enumerate().map(|(number, connection)| {
            let own = missing
                .saturating_sub(number * per_connection)
                .min(per_connection);
            start_sessions(connection, own)
        }))
        .await?;
        open += missing;
        rows.push(memory_of(node, open).await?);
    }
    Ok(rows)
}

async fn start_sessions(connection: &mut HttpConnection, number: usize) -> Result<(), BenchError> {
    for _ in 0..number {
        connection.start_session().await?;
    }
    connection.call(100).await?;
    Ok(())
}

async fn memory_of(node: &BenchNode, sessions: usize) -> Result<MemoryRow, BenchError> {
    tokio::time::sleep(SETTLE).await;
    Ok(MemoryRow {
        sessions,
        resident_bytes: resident_bytes(node.pid)?,
        anonymous_bytes: anonymous_bytes(node.pid)?,
        call_cpu_by_empty: None,
    })
}

/// Limits of the resident memory.
pub fn limits(rows: &[MemoryRow]) -> Vec<Limit> {
    let limit = |(sessions, limit_mb): (usize, f64)| {
        let row = rows.iter().find(|row| row.sessions == sessions)?;
        let quantity = format!("resident memory with {sessions} sessions");
        Some(Limit::at_most(
            quantity,
            row.resident_bytes as f64 / 1e6,
            limit_mb,
            "MB",
        ))
    };
    LIMITS_MB.into_iter().filter_map(limit).collect()
}

/// The report for people.
pub fn text(rows: &[MemoryRow]) -> [Section; 2] {
    let mb = |bytes: u64| format!("{:.1}", bytes as f64 / 1e6);
    let row = |row: &MemoryRow| {
        vec![
            row.sessions.to_string(),
            mb(row.resident_bytes),
            mb(row.anonymous_bytes),
            row.call_cpu_by_empty
                .map(|ratio| format!("{ratio:.2}"))
                .unwrap_or_default(),
        ]
    };
    let table = Table {
        headings: vec!["sessions", "resident MB", "own MB", "call CPU, x empty node"],
        rows: rows.iter().map(row).collect(),
    };
    [
        format!("\nmemory, {CLIENTS} clients connected\n").into(),
        table.into(),
    ]
}
