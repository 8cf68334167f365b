//! Statistics of many calls.

use std::time::Duration;

use serde::Serialize;
use troupe_testbed::statistics::percentile;

use crate::load::LoadResult;

/// Rate, latency and CPU time of calls.
#[derive(Debug, Clone, Serialize)]
pub struct CallStatistics {
    pub calls: usize,
    pub calls_per_s: f64,
    pub latency_p50_us: u64,
    pub latency_p99_us: u64,
    pub latency_p999_us: u64,
    /// CPU time per call.
    pub cpu_client_us: f64,
    pub cpu_gateway_us: f64,
    pub cpu_server_us: f64,
}

impl CallStatistics {
    pub fn of(load: &mut LoadResult) -> Self {
        let mut at = |per_mille: usize| {
            let latency = percentile(&mut load.latencies, per_mille).unwrap_or_default();
            u64::try_from(latency.as_micros()).unwrap_or(u64::MAX)
        };
        let latency_p50_us = at(500);
        let latency_p99_us = at(990);
        let latency_p999_us = at(999);
        let calls = load.latencies.len();
        let per_call = |time: Duration| time.as_secs_f64() * 1e6 / calls.max(1) as f64;
        Self {
            calls,
            calls_per_s: calls as f64 / load.elapsed.as_secs_f64(),
            latency_p50_us,
            latency_p99_us,
            latency_p999_us,
            cpu_client_us: per_call(load.client),
            cpu_gateway_us: per_call(load.gateway),
            cpu_server_us: per_call(load.server),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cpu_time_and_rate_are_per_call() {
        let ms = Duration::from_millis;
        let mut load = LoadResult {
            elapsed: ms(500),
            client: ms(50),
            gateway: ms(100),
            server: ms(10),
            latencies: (1..=2_000).rev().map(Duration::from_micros).collect(),
        };
        let statistics = CallStatistics::of(&mut load);
        assert_eq!(
            (statistics.latency_p50_us, statistics.latency_p999_us),
            (1_001, 1_999)
        );
        assert!((statistics.cpu_gateway_us - 50.0).abs() < 0.01, "{statistics:?}");
        assert!((statistics.calls_per_s - 4_000.0).abs() < 0.01, "{statistics:?}");
    }
}
