//! The share of the call metrics in the CPU time of a proxied call.
//!
//! A node always counts its calls, so there is no node without metrics to compare with. Instead, the benchmark runs the node's
//! own [`CallMeter`] in a loop: counters by server, tool and outcome, counters by client, and the histogram of durations. The
//! number of running calls needs no counter of its own: `/metrics` reads it from the table of calls.

use std::{hint::black_box, path::Path, time::Duration};

use serde::Serialize;
use troupe_policy::{CallMeter, CallOutcome, CallSource, FinishedCall};
use troupe_protocol::{mcp::method, server::ServerName, time::Timestamp};
use troupe_testbed::process::thread_cpu_time;

use super::{
    GatewayArgs,
    access::{self, AccessRow, Checks},
};
use crate::{
    BenchError, Progress, failed,
    report::{Limit, Section, Table},
};

const SERVERS: u64 = 20;
const TOOLS_PER_SERVER: u64 = 10;
const CLIENTS: u64 = 8;
/// How often each tool is counted: 400,000 calls in total.
const ROUNDS: u32 = 2_000;
/// CPU time of the metrics, relative to a proxied call: about 1 µs.
const SHARE_MAX_PERCENT: f64 = 3.0;

#[derive(Debug, Serialize)]
pub struct MeterReport {
    /// CPU time of the metrics per call.
    cpu_metrics_ns: f64,
    /// CPU time of a proxied call in a node, metrics included.
    cpu_call_us: f64,
    share_percent: f64,
}

/// Measures the metrics, and a proxied call unless `measured` has one.
pub async fn measure(
    args: &GatewayArgs,
    folder: &Path,
    measured: Option<&[AccessRow]>,
    progress: Progress<'_>,
) -> Result<MeterReport, BenchError> {
    progress("meter: call metrics");
    let cpu_call_us = match measured {
        Some(rows) => access::cpu_us(rows, Checks::Records),
        None => {
            let rows = access::measure_calls(args, folder, &[Checks::Records]).await?;
            access::cpu_us(&rows, Checks::Records)
        }
    };
    let cpu_metrics_ns = cpu_metrics_ns(&sample_calls()?, ROUNDS);
    Ok(MeterReport::new(cpu_metrics_ns, cpu_call_us))
}

/// One call of each tool.
fn sample_calls() -> Result<Vec<FinishedCall>, BenchError> {
    let mut calls = Vec::new();
    for server in 0..SERVERS {
        let name = ServerName::new(&format!("server-{server}")).map_err(failed("server name"))?;
        for tool in 0..TOOLS_PER_SERVER {
            calls.push(FinishedCall {
                source: CallSource::Mcp,
                principal: format!("client-{}", (server + tool) % CLIENTS).into(),
                user: None,
                server: name.clone(),
                method: method::TOOLS_CALL,
                name: Some(format!("read_document_{tool}").into()),
                params: None,
                rule: None,
                decided_by: None,
                approved_by: None,
                guards: Vec::new(),
                cause: troupe_policy::CallCause::default(),
                interrupted_by: None,
                correlation_id: None,
                began_at: Timestamp::default(),
                duration: Duration::from_millis(1 + server * tool),
                outcome: match tool {
                    0 => CallOutcome::ServerError,
                    _ => CallOutcome::Succeeded,
                },
            });
        }
    }
    Ok(calls)
}

/// Counts all calls in each round and returns the CPU time per call.
fn cpu_metrics_ns(calls: &[FinishedCall], rounds: u32) -> f64 {
    let meter = CallMeter::default();
    // The first call of a tool adds its counters; later calls only find them.
    for call in calls {
        meter.count(call);
    }
    let before = thread_cpu_time();
    for _ in 0..rounds {
        for call in calls {
            meter.count(black_box(call));
        }
    }
    let cpu = thread_cpu_time().saturating_sub(before);
    cpu.as_secs_f64() * 1e9 / (f64::from(rounds) * calls.len() as f64)
}

impl MeterReport {
    fn new(cpu_metrics_ns: f64, cpu_call_us: f64) -> Self {
        Self {
            cpu_metrics_ns,
            cpu_call_us,
            share_percent: cpu_metrics_ns / (cpu_call_us * 1e3) * 100.0,
        }
    }

    pub fn limits(&self) -> Vec<Limit> {
        vec![Limit::at_most(
            "CPU time of the call metrics, relative to a proxied call",
            self.share_percent,
            SHARE_MAX_PERCENT,
            "%",
        )]
    }

    pub fn text(&self) -> Vec<Section> {
        let headings = vec!["metrics ns", "node µs", "share"];
        let row = vec![
            format!("{:.0}", self.cpu_metrics_ns),
            format!("{:.1}", self.cpu_call_us),
            format!("{:.2} %", self.share_percent),
        ];
        vec![
            "\nmeter; CPU time per call: of the call metrics, and of a node in total\n".into(),
            Table {
                headings,
                rows: vec![row],
            }
            .into(),
        ]
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn the_limit_applies_to_the_share_of_a_call() {
        let holds = |metrics_ns| MeterReport::new(metrics_ns, 40.0).limits()[0].holds;
        assert!(holds(1_100.0));
        assert!(!holds(1_300.0));
    }

    #[test]
    fn counting_takes_cpu_time() {
        let calls = sample_calls().unwrap();
        assert_eq!(calls.len() as u64, SERVERS * TOOLS_PER_SERVER);
        assert!(cpu_metrics_ns(&calls, 10) > 0.0);
    }
}
