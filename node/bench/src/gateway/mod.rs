//! `troupe bench gateway`: the cost of Troupe between a client and a server.
//!
//! The same call is made directly, through nginx and HAProxy, and through a node, in turn within one run, so that
//! other load on the machine affects all routes alike. Callers, gateway and server are separate processes with separate CPU
//! times. Limits apply to ratios, which depend less on the machine.
//!
//! # Layout
//! - here: the parts and the report
//! - [`calls`]: CPU time, latency and throughput of calls; [`call_statistics`]: of one route
//! - [`access`]: what call records, rules and limits add; [`meter`]: the share of the call metrics
//! - [`token`]: an access token in place of a key
//! - [`memory`]: memory of sessions; [`large_result`]: memory for one result
//! - [`start`]: from the start of the process to its first answer
//! - [`restart`]: clients of a server that is killed and started again
//! - [`first_token`]: what a node adds before the first token of a language model

mod access;
mod call_statistics;
mod calls;
mod first_token;
mod large_result;
mod memory;
mod meter;
mod restart;
mod start;
mod token;

use std::path::PathBuf;

use clap::{Args, ValueEnum};
use serde::Serialize;

use crate::{
    BenchError, Progress, failed,
    report::{Limit, Report, Section, limits_table},
};

/// The arguments of `troupe bench gateway`.
#[derive(Debug, Args)]
pub struct GatewayArgs {
    /// Parts of the benchmark to run, comma-separated [default: all, which takes about five minutes].
    #[arg(long, value_delimiter = ',', value_name = "PART")]
    only: Vec<Part>,
    /// Measuring time, such as 3s or 1m, for each case and each route to the server (direct, through the node, through a proxy).
    #[arg(long, default_value_t = 2.0, value_name = "DURATION", value_parser = crate::seconds)]
    seconds: f64,
    /// Number of rounds into which the measuring time is divided. Each round measures every route once.
    #[arg(long, default_value_t = 4, value_name = "NUMBER")]
    turns: u32,
    /// Measure only cases whose name contains this text. The cases are http-modern, http-legacy, stdio-modern,
    /// stdio-legacy, and, with a fast HTTP server, fast-modern and fast-legacy.
    #[arg(long, default_value = "", value_name = "TEXT")]
    cases: String,
    /// Numbers of concurrent callers to measure, comma-separated.
    #[arg(long, value_delimiter = ',', default_values_t = [1, 16, 32], value_name = "NUMBER")]
    callers: Vec<usize>,
    /// For the part calls: the troupe program that runs as the node [default: this program].
    #[arg(long, value_name = "FILE")]
    program: Option<PathBuf>,
    /// For the part memory: numbers of open sessions to measure, comma-separated.
    #[arg(long, value_delimiter = ',', default_values_t = [64, 10_000], value_name = "NUMBER")]
    sessions: Vec<usize>,
    /// For the parts start and restart: number of repetitions.
    #[arg(long, default_value_t = 5, value_name = "NUMBER")]
    repeats: usize,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Part {
    Calls,
    Access,
    Token,
    Meter,
    Memory,
    LargeResult,
    Start,
    Restart,
    FirstToken,
}

/// All figures. Parts that were not measured are absent.
#[derive(Debug, Default, Serialize)]
struct Figures {
    debug_build: bool,
    calls: Option<calls::CallReport>,
    access: Option<Vec<access::AccessRow>>,
    token: Option<token::TokenReport>,
    meter: Option<meter::MeterReport>,
    memory: Option<Vec<memory::MemoryRow>>,
    large_result: Option<Vec<large_result::LargeResultRow>>,
    start: Option<start::StartReport>,
    restart: Option<Vec<restart::RestartRow>>,
    first_token: Option<first_token::FirstTokenReport>,
    /// Limits of the measured parts.
    #[serde(rename = "bars")]
    limits: Vec<Limit>,
}

/// Runs the benchmark.
///
/// # Errors
/// When an argument is out of range, or a process or call fails.
pub async fn run(args: &GatewayArgs, progress: Progress<'_>) -> Result<Report, BenchError> {
    args.check()?;
    let folder = tempfile::tempdir().map_err(failed("temporary folder"))?;
    let mut figures = Figures {
        debug_build: cfg!(debug_assertions),
        ..Figures::default()
    };
    if args.wants(Part::Calls) {
        let measured = calls::measure(args, folder.path(), progress).await?;
        figures.limits.extend(measured.limits());
        figures.calls = Some(measured);
    }
    if args.wants(Part::Access) {
        let rows = access::measure(args, folder.path(), progress).await?;
        figures.limits.extend(access::limits(&rows));
        figures.access = Some(rows);
    }
    if args.wants(Part::Token) {
        let measured = token::measure(args, folder.path(), progress).await?;
        figures.limits.push(measured.limit());
        figures.token = Some(measured);
    }
    if args.wants(Part::Meter) {
        let measured = meter::measure(args, folder.path(), figures.access.as_deref(), progress).await?;
        figures.limits.extend(measured.limits());
        figures.meter = Some(measured);
    }
    if args.wants(Part::Memory) {
        let rows = memory::measure(args, folder.path(), progress).await?;
        figures.limits.extend(memory::limits(&rows));
        figures.memory = Some(rows);
    }
    if args.wants(Part::LargeResult) {
        let rows = large_result::measure(folder.path(), progress).await?;
        figures.limits.extend(large_result::limits(&rows));
        figures.large_result = Some(rows);
    }
    if args.wants(Part::Start) {
        let measured = start::measure(args.repeats, folder.path(), progress).await?;
        figures.limits.extend(measured.limits());
        figures.start = Some(measured);
    }
    if args.wants(Part::Restart) {
        let rows = restart::measure(args.repeats, folder.path(), progress).await?;
        figures.limits.extend(restart::limits(&rows));
        figures.restart = Some(rows);
    }
    if args.wants(Part::FirstToken) {
        let measured = first_token::measure(folder.path(), progress).await?;
        figures.limits.extend(measured.limits());
        figures.first_token = Some(measured);
    }
    Report::new(&figures, figures.text())
}

impl GatewayArgs {
    fn wants(&self, part: Part) -> bool {
        self.only.is_empty() || self.only.contains(&part)
    }

    fn check(&self) -> Result<(), BenchError> {
        if self.program.is_some() && self.only != [Part::Calls] {
            return Err(BenchError::Usage("--program needs --only calls".to_owned()));
        }
        let time_fits = (0.1..=600.0).contains(&self.seconds) && (1..=100).contains(&self.turns);
        let callers_fit = self.callers.iter().all(|callers| (1..=1_024).contains(callers));
        let sessions_fit = self
            .sessions
            .iter()
            .all(|sessions| (1..=100_000).contains(sessions));
        if time_fits && callers_fit && sessions_fit && (1..=100).contains(&self.repeats) {
            return Ok(());
        }
        Err(BenchError::Usage(
            "allowed: --seconds from 0.1 to 600, --turns and --repeats from 1 to 100, --callers from 1 to 1024, \
             --sessions from 1 to 100000"
                .to_owned(),
        ))
    }
}

impl Figures {
    fn text(&self) -> Vec<Section> {
        let mut text = Vec::new();
        if let Some(measured) = &self.calls {
            text.extend(measured.text());
        }
        if let Some(rows) = &self.access {
            text.extend(access::text(rows));
        }
        if let Some(measured) = &self.meter {
            text.extend(measured.text());
        }
        if let Some(rows) = &self.memory {
            text.extend(memory::text(rows));
        }
        if let Some(measured) = &self.start {
            text.extend(measured.text());
        }
        if let Some(rows) = &self.restart {
            text.extend(restart::text(rows));
        }
        if let Some(measured) = &self.first_token {
            text.extend(measured.text());
        }
        if !self.limits.is_empty() {
            text.extend(["\n".into(), limits_table(&self.limits).into()]);
        }
        text
    }
}
