//! Latency statistics.

use std::time::Duration;

use serde::Serialize;
use troupe_testbed::statistics::percentile;

/// Percentiles of latencies, in milliseconds.
#[derive(Debug, Clone, Copy, Serialize)]
pub struct LatencyStatistics {
    pub count: usize,
    pub p50_ms: f64,
    pub p99_ms: f64,
    pub max_ms: f64,
}

impl LatencyStatistics {
    /// All fields are 0 without latencies.
    pub fn of(mut latencies: Vec<Duration>) -> Self {
        let mut at = |per_mille: usize| {
            let latency = percentile(&mut latencies, per_mille);
            latency.unwrap_or_default().as_secs_f64() * 1e3
        };
        let p50_ms = at(500);
        let p99_ms = at(990);
        let max_ms = at(1_000);
        Self {
            count: latencies.len(),
            p50_ms,
            p99_ms,
            max_ms,
        }
    }
}
