//! CPU time per proxied call as nodes are added. One node serves a call alone, so the time must stay constant.
//!
//! Each round calls another node and counts the CPU time of all nodes of its cluster. One node is called at a time, because
//! nodes on one machine would compete for its cores and caches. The CPU time of idle nodes is measured before, subtracted and
//! reported separately. All clusters run all the time and are called in turn.

use std::{path::Path, time::Duration};

use serde::Serialize;
use serde_json::json;
use troupe_protocol::mcp::Era;
use troupe_testbed::statistics::median;

use super::{
    ClusterArgs,
    bench_cluster::{BenchCluster, end_clusters, start_clusters},
};
use crate::{
    BenchError, Progress,
    fixture::HttpFixture,
    load::{self, MeasuredProcesses},
    report::Limit,
    target::{HttpTarget, Target},
};

/// Callers at one node, the same for each size of cluster: the cost of a call depends on the number of concurrent calls.
const CALLERS: usize = 16;
const WARM_UP: Duration = Duration::from_millis(500);
/// Measuring time of idle nodes.
const IDLE_TIME: Duration = Duration::from_secs(5);
/// Largest ratio between the CPU times of a call in two clusters.
const SPREAD_MAX: f64 = 1.10;

/// One size of cluster.
#[derive(Debug, Serialize)]
pub struct ProxiedRow {
    nodes: usize,
    calls: usize,
    /// The median of the rounds.
    calls_per_s: f64,
    /// CPU time of all nodes per call, without that of idle nodes; the median of the rounds.
    cpu_us_per_call: f64,
    /// CPU time of one idle node, in per cent of a core.
    idle_cpu_percent: f64,
}

/// A cluster, a target for each of its nodes (the same server behind all of them), and the measurements so far.
struct MeasuredCluster<'a> {
    cluster: &'a BenchCluster,
    targets: Vec<(Target, MeasuredProcesses)>,
    /// CPU seconds per second of all nodes together, without calls.
    idle_cpu: f64,
    calls: usize,
    rates: Vec<f64>,
    costs_us: Vec<f64>,
}

pub async fn measure(
    args: &ClusterArgs,
    folder: &Path,
    progress: Progress<'_>,
) -> Result<Vec<ProxiedRow>, BenchError> {
    progress(&format!("proxied calls: {:?} nodes", args.proxied_nodes));
    let fixture = HttpFixture::start(Era::Modern).await?;
    let clusters = start_clusters(folder, &args.proxied_nodes).await?;
    let measured = measure_clusters(&clusters, &fixture.url, args).await;
    end_clusters(clusters).await;
    measured
}

async fn measure_clusters(
    clusters: &[BenchCluster],
    upstream: &str,
    args: &ClusterArgs,
) -> Result<Vec<ProxiedRow>, BenchError> {
    let mut measured = Vec::new();
    for cluster in clusters {
        measured.push(MeasuredCluster::new(cluster, upstream).await?);
    }
    measure_idle(&mut measured).await?;
    for _ in 0..args.turns {
        for cluster in &mut measured {
            cluster.turn(Duration::from_secs_f64(args.turn_seconds())).await?;
        }
    }
    let sizes = args.proxied_nodes.iter();
    let rows = measured.iter().zip(sizes).map(|(cluster, &nodes)| ProxiedRow {
        nodes,
        calls: cluster.calls,
        calls_per_s: median(cluster.rates.iter().copied()),
        cpu_us_per_call: median(cluster.costs_us.iter().copied()),
        idle_cpu_percent: cluster.idle_cpu * 100.0 / nodes as f64,
    });
    Ok(rows.collect())
}

async fn measure_idle(clusters: &mut [MeasuredCluster<'_>]) -> Result<(), BenchError> {
    let cpu_times = |clusters: &[MeasuredCluster<'_>]| -> Result<Vec<Duration>, BenchError> {
        clusters
            .iter()
            .map(|measured| measured.cluster.cpu_time())
            .collect()
    };
    let before = cpu_times(clusters)?;
    tokio::time::sleep(IDLE_TIME).await;
    let after = cpu_times(clusters)?;
    for ((cluster, before), after) in clusters.iter_mut().zip(before).zip(after) {
        cluster.idle_cpu = after.saturating_sub(before).as_secs_f64() / IDLE_TIME.as_secs_f64();
    }
    Ok(())
}

impl<'a> MeasuredCluster<'a> {
    async fn new(cluster: &'a BenchCluster, upstream: &str) -> Result<Self, BenchError> {
        let server = json!({ "name": "outside", "url": upstream });
        cluster.first()?.register(&server).await?;
        cluster.settle().await?;
        let mut targets = Vec::new();
        for (_, node) in cluster.live() {
            let url = format!("{}/mcp/servers/outside", node.url);
            let target = Target::http(HttpTarget::new(&url, Some(&node.key), Era::Modern)?);
            // Only the sum over all nodes counts; it is measured here.
            let processes = MeasuredProcesses {
                client: node.pid,
                gateway: Vec::new(),
                server: node.pid,
            };
            load::run(&target, CALLERS, WARM_UP, &processes).await?;
            targets.push((target, processes));
        }
        Ok(Self {
            cluster,
            targets,
            idle_cpu: 0.0,
            calls: 0,
            rates: Vec::new(),
            costs_us: Vec::new(),
        })
    }

    async fn turn(&mut self, time: Duration) -> Result<(), BenchError> {
        let before = self.cluster.cpu_time()?;
        let (target, processes) = &self.targets[self.rates.len() % self.targets.len()];
        let load = load::run(target, CALLERS, time, processes).await?;
        let cpu = self.cluster.cpu_time()?.saturating_sub(before);
        let calls = load.latencies.len();
        let elapsed_s = load.elapsed.as_secs_f64();
        let cpu_of_calls_s = cpu.as_secs_f64() - self.idle_cpu * elapsed_s;
        self.calls += calls;
        self.rates.push(calls as f64 / elapsed_s);
        self.costs_us.push(cpu_of_calls_s * 1e6 / calls.max(1) as f64);
        Ok(())
    }
}

/// The report for people.
pub fn text(rows: &[ProxiedRow]) -> String {
    let mut text = format!(
        "\nproxied calls, {CALLERS} callers at one node in each turn\n{:>6}{:>10}{:>14}{:>12}{:>18}\n",
        "nodes", "calls/s", "CPU µs/call", "of 1 node", "idle node, % core"
    );
    let alone = rows.first().map_or(0.0, |row| row.cpu_us_per_call);
    for row in rows {
        text.push_str(&format!(
            "{:>6}{:>10.0}{:>14.1}{:>11.0}%{:>18.2}\n",
            row.nodes,
            row.calls_per_s,
            row.cpu_us_per_call,
            row.cpu_us_per_call * 100.0 / alone,
            row.idle_cpu_percent
        ));
    }
    text
}

/// Limit of the spread between clusters.
pub fn limits(rows: &[ProxiedRow]) -> Vec<Limit> {
    let costs = || rows.iter().map(|row| row.cpu_us_per_call);
    let spread = costs().fold(f64::NAN, f64::max) / costs().fold(f64::NAN, f64::min);
    let sizes: Vec<String> = rows.iter().map(|row| row.nodes.to_string()).collect();
    let what = format!(
        "CPU time per proxied call at {} nodes: highest relative to lowest",
        sizes.join(", ")
    );
    vec![Limit::at_most(what, spread, SPREAD_MAX, "x")]
}
