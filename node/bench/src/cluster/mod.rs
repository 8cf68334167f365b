//! `troupe bench cluster`: the cost of several nodes, and the time to recover from a loss. Real nodes on loopback; the network
//! between machines is not included.
//!
//! Cases that are compared are measured in turn, several times, and reported by their median, so that other load on the machine
//! affects all of them alike.
//!
//! # Layout
//! - here: the parts and the report
//! - [`bench_cluster`]: the clusters
//! - [`links`]: a request from one node to another, compared with simpler protocols
//! - [`writes`]: changes of the registry through the log; [`failover`]: from a kill to the next answer
//! - [`proxied`]: CPU time per proxied call as nodes are added
//! - [`idle`]: memory, CPU time and traffic of idle nodes; [`socket_traffic`]: traffic of each node
//! - [`latency`]: percentiles of recovery and write times

pub(crate) mod bench_cluster;
mod failover;
mod idle;
mod latency;
mod links;
mod proxied;
mod socket_traffic;
mod writes;

use clap::{Args, ValueEnum};
use serde::Serialize;

use crate::{
    BenchError, Progress, failed,
    report::{Limit, Report, Section, limits_table},
};

const NODES_MAX: usize = 30;

/// The arguments of `troupe bench cluster`.
#[derive(Debug, Args)]
pub struct ClusterArgs {
    /// Parts of the benchmark to run, comma-separated [default: all, which takes about ten minutes].
    #[arg(long, value_delimiter = ',', value_name = "PART")]
    only: Vec<Part>,
    /// For the part failover: number of times that the leader is killed.
    #[arg(long, default_value_t = 50, value_name = "NUMBER")]
    kills: u32,
    /// For the parts links, writes and proxied: measuring time of each case, such as 3s or 1m.
    #[arg(long, default_value_t = 3.0, value_name = "DURATION", value_parser = crate::seconds)]
    seconds: f64,
    /// Number of rounds into which the measuring time is divided. Each round measures every case once.
    #[arg(long, default_value_t = 5, value_name = "NUMBER")]
    turns: u32,
    /// For the part idle: measuring time, such as 3s or 1m.
    #[arg(long, default_value_t = 20.0, value_name = "DURATION", value_parser = crate::seconds)]
    idle_seconds: f64,
    /// For the part writes: cluster sizes to measure, in nodes, comma-separated.
    #[arg(long, value_delimiter = ',', default_values_t = [1, 3, 5], value_name = "NODES")]
    write_nodes: Vec<usize>,
    /// For the part proxied: cluster sizes to measure, in nodes, comma-separated.
    #[arg(long, value_delimiter = ',', default_values_t = [1, 2, 4, 8], value_name = "NODES")]
    proxied_nodes: Vec<usize>,
    /// For the part idle: cluster sizes to measure, in nodes, comma-separated.
    #[arg(long, value_delimiter = ',', default_values_t = [3, 10, 30], value_name = "NODES")]
    idle_nodes: Vec<usize>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Part {
    Links,
    Writes,
    Failover,
    Proxied,
    Idle,
}

/// All figures. Parts that were not measured are absent.
#[derive(Debug, Default, Serialize)]
struct Figures {
    debug_build: bool,
    links: Option<Vec<links::LinkRow>>,
    writes: Option<Vec<writes::WriteRow>>,
    failover: Option<failover::FailoverReport>,
    proxied: Option<Vec<proxied::ProxiedRow>>,
    idle: Option<Vec<idle::IdleRow>>,
    /// Limits of the measured parts.
    #[serde(rename = "bars")]
    limits: Vec<Limit>,
}

/// Runs the benchmark.
///
/// # Errors
/// When an argument is out of range, or a process or call fails.
pub async fn run(args: &ClusterArgs, progress: Progress<'_>) -> Result<Report, BenchError> {
    args.check()?;
    let folder = tempfile::tempdir().map_err(failed("temporary folder"))?;
    let mut figures = Figures {
        debug_build: cfg!(debug_assertions),
        ..Figures::default()
    };
    if args.wants(Part::Links) {
        let rows = links::measure(args, folder.path(), progress).await?;
        figures.limits.extend(links::limits(&rows));
        figures.links = Some(rows);
    }
    if args.wants(Part::Writes) {
        figures.writes = Some(writes::measure(args, folder.path(), progress).await?);
    }
    if args.wants(Part::Failover) {
        let failover = failover::measure(args, folder.path(), progress).await?;
        figures.limits.extend(failover.limits());
        figures.failover = Some(failover);
    }
    if args.wants(Part::Proxied) {
        let rows = proxied::measure(args, folder.path(), progress).await?;
        figures.limits.extend(proxied::limits(&rows));
        figures.proxied = Some(rows);
    }
    if args.wants(Part::Idle) {
        let rows = idle::measure(args, folder.path(), progress).await?;
        figures.limits.extend(idle::limits(&rows));
        figures.idle = Some(rows);
    }
    Report::new(&figures, figures.text())
}

impl ClusterArgs {
    fn wants(&self, part: Part) -> bool {
        self.only.is_empty() || self.only.contains(&part)
    }

    /// Length of one round of a case.
    fn turn_seconds(&self) -> f64 {
        self.seconds / f64::from(self.turns)
    }

    fn check(&self) -> Result<(), BenchError> {
        let sizes = [&self.write_nodes, &self.proxied_nodes, &self.idle_nodes];
        let sizes_fit = sizes
            .into_iter()
            .flatten()
            .all(|nodes| (1..=NODES_MAX).contains(nodes));
        let times_fit = [self.seconds, self.idle_seconds]
            .iter()
            .all(|seconds| (0.1..=600.0).contains(seconds));
        let counts_fit = (1..=1_000).contains(&self.kills) && (1..=100).contains(&self.turns);
        if sizes_fit && times_fit && counts_fit {
            return Ok(());
        }
        Err(BenchError::Usage(format!(
            "allowed: --seconds and --idle-seconds from 0.1 to 600, --turns from 1 to 100, --kills from 1 to 1000, clusters of 1 to {NODES_MAX} nodes"
        )))
    }
}

impl Figures {
    fn text(&self) -> Vec<Section> {
        let mut text = Vec::new();
        if let Some(rows) = &self.links {
            text.push(links::table(rows).into());
        }
        if let Some(rows) = &self.writes {
            text.push(writes::text(rows).into());
        }
        if let Some(failover) = &self.failover {
            text.push(failover.text().into());
        }
        if let Some(rows) = &self.proxied {
            text.push(proxied::text(rows).into());
        }
        if let Some(rows) = &self.idle {
            text.extend(idle::text(rows));
        }
        if !self.limits.is_empty() {
            text.extend(["\n".into(), limits_table(&self.limits).into()]);
        }
        text
    }
}
