//! What call records, an access rule and a limit add to the CPU time of a proxied call.

use std::{path::Path, time::Duration};

use reqwest::Method;
use serde::Serialize;
use serde_json::json;
use troupe_protocol::mcp::Era;

use super::{GatewayArgs, call_statistics::CallStatistics};
use crate::{
    BenchError, Progress,
    fixture::HttpFixture,
    load::{self, LoadResult, MeasuredProcesses},
    node::{BenchNode, NodeSetup},
    report::{Limit, Section, Table},
    target::{HttpTarget, Target},
};

pub const SERVER: &str = "fixture";
const CALLERS: usize = 64;
const RESULT_BYTES: usize = 100;
const WARM_UP: Duration = Duration::from_millis(200);
/// CPU time of a call with all checks, relative to a call without any.
const CPU_BY_UNCHECKED_MAX: f64 = 1.15;

/// What a node does with each call.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Checks {
    None,
    /// The default of a node.
    Records,
    RecordsRuleAndLimit,
}

impl Checks {
    fn as_str(self) -> &'static str {
        match self {
            Self::None => "none",
            Self::Records => "call records",
            Self::RecordsRuleAndLimit => "call records, an access rule, a limit",
        }
    }
}

#[derive(Debug, Serialize)]
pub struct AccessRow {
    checks: Checks,
    #[serde(rename = "figures")]
    statistics: CallStatistics,
}

pub async fn measure(
    args: &GatewayArgs,
    folder: &Path,
    progress: Progress<'_>,
) -> Result<Vec<AccessRow>, BenchError> {
    progress("access: call records, an access rule, a limit");
    let all = [Checks::None, Checks::Records, Checks::RecordsRuleAndLimit];
    measure_calls(args, folder, &all).await
}

/// Measures calls with each of these checks, in turn. Each has a node of its own.
pub async fn measure_calls(
    args: &GatewayArgs,
    folder: &Path,
    checks: &[Checks],
) -> Result<Vec<AccessRow>, BenchError> {
    let fixture = HttpFixture::start(Era::Modern).await?;
    let mut nodes = Vec::new();
    let mut targets = Vec::new();
    for &checks in checks {
        let node = start(checks, folder, &fixture).await?;
        targets.push(target(&node, &node.key).await?);
        nodes.push(node);
    }
    let statistics = measure_in_turn(args, &targets).await?;
    for node in nodes {
        node.stop().await;
    }
    let rows = checks.iter().zip(statistics);
    Ok(rows
        .map(|(&checks, statistics)| AccessRow { checks, statistics })
        .collect())
}

/// Measures each target once in every round, so that other load on the machine affects all alike.
pub async fn measure_in_turn(
    args: &GatewayArgs,
    targets: &[(Target, MeasuredProcesses)],
) -> Result<Vec<CallStatistics>, BenchError> {
    let turn = Duration::from_secs_f64(args.seconds / f64::from(args.turns));
    let mut results = vec![LoadResult::default(); targets.len()];
    for (target, processes) in targets {
        target.set_result_bytes(RESULT_BYTES);
        load::run(target, CALLERS, WARM_UP, processes).await?;
    }
    for _ in 0..args.turns {
        for ((target, processes), result) in targets.iter().zip(&mut results) {
            result.add(load::run(target, CALLERS, turn, processes).await?);
        }
    }
    Ok(results.iter_mut().map(CallStatistics::of).collect())
}

async fn start(checks: Checks, folder: &Path, fixture: &HttpFixture) -> Result<BenchNode, BenchError> {
    let name = match checks {
        Checks::None => "unchecked",
        Checks::Records => "recorded",
        Checks::RecordsRuleAndLimit => "checked",
    };
    let mut setup = NodeSetup::new(folder, name)?;
    let is_recorded = (checks != Checks::None).to_string();
    let variable = ("TROUPE_CALL_RECORDS_ON".to_owned(), is_recorded);
    setup.command.environment.push(variable);
    let node = BenchNode::start(setup).await?;
    node.register(&json!({ "name": SERVER, "url": fixture.url }))
        .await?;
    if checks == Checks::RecordsRuleAndLimit {
        add_rule_and_limit(&node, SERVER).await?;
    }
    Ok(node)
}

/// The fixture behind a node, called with this key or token.
pub async fn target(node: &BenchNode, key: &str) -> Result<(Target, MeasuredProcesses), BenchError> {
    let url = format!("{}/mcp/servers/{SERVER}", node.url);
    let target = Target::http(HttpTarget::new(&url, Some(key), Era::Modern)?);
    let processes = MeasuredProcesses {
        client: std::process::id(),
        gateway: vec![node.pid],
        server: target.caller().await?.pid_of_server().await?,
    };
    Ok((target, processes))
}

/// Adds an access rule and a limit that all calls to a server pass.
pub async fn add_rule_and_limit(node: &BenchNode, server: &str) -> Result<(), BenchError> {
    let rule = json!({ "effect": "allow", "callers": ["everyone"], "servers": [server] });
    node.send(Method::POST, "/api/v1/access/rules", Some(&rule))
        .await?;
    let limit = json!({ "calls": 1_000_000_000, "per": "minute", "server": server });
    node.send(Method::PUT, &format!("/api/v1/limits/{server}"), Some(&limit))
        .await
        .map(drop)
}

/// CPU time of a call in the node with these checks; NaN if not measured.
pub fn cpu_us(rows: &[AccessRow], checks: Checks) -> f64 {
    let row = rows.iter().find(|row| row.checks == checks);
    row.map_or(f64::NAN, |row| row.statistics.cpu_gateway_us)
}

pub fn limits(rows: &[AccessRow]) -> Vec<Limit> {
    vec![Limit::at_most(
        "CPU time of a call with call records, an access rule and a limit, relative to a call without them",
        cpu_us(rows, Checks::RecordsRuleAndLimit) / cpu_us(rows, Checks::None),
        CPU_BY_UNCHECKED_MAX,
        "x",
    )]
}

pub fn text(rows: &[AccessRow]) -> Vec<Section> {
    let headings = vec!["checks of each call", "calls/s", "p99 µs", "node µs"];
    let row = |row: &AccessRow| {
        vec![
            row.checks.as_str().to_owned(),
            format!("{:.0}", row.statistics.calls_per_s),
            row.statistics.latency_p99_us.to_string(),
            format!("{:.1}", row.statistics.cpu_gateway_us),
        ]
    };
    let rows = rows.iter().map(row).collect();
    vec![
        "\naccess; the last column is CPU time per call\n".into(),
        Table { headings, rows }.into(),
    ]
}
