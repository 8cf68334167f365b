//! What speaks for a tool besides the question: how its server fares, and what came of that one's calls. It decides between tools
//! that fit about equally well, and never more (`selection::break_ties`).

use troupe_connections::health::HealthHandle;
use troupe_protocol::health::{HealthReport, HealthStatus};
use troupe_protocol::server::ServerName;

use super::outcomes::Outcomes;
use troupe_tools::document::ToolDocument;

/// From this latency on a server is slow, in milliseconds; there it loses half of what a degraded one does.
const SLOW_MS: f64 = 1_000.0;
/// What a server loses that answers slowly or not always.
const DEGRADED: f32 = -0.5;

/// Knows how tools stand. Cheap to clone.
#[derive(Debug, Clone)]
pub struct ToolPrior {
    pub health: HealthHandle,
    /// What came of calls.
    pub outcomes: Outcomes,
}

impl ToolPrior {
    /// From -1 to 1; 0 where nothing is known.
    pub fn of(&self, tool: &ToolDocument) -> f32 {
        let server: Option<ServerName> = tool.server.parse().ok();
        let report = server.and_then(|server| self.health.report(&server));
        let health = report.map_or(0.0, |report| of_health(&report));
        (health + self.outcomes.tool_prior(&tool.server)).clamp(-1.0, 1.0)
    }
}

fn of_health(report: &HealthReport) -> f32 {
    match report.status {
        HealthStatus::Offline | HealthStatus::Disabled => -1.0,
        HealthStatus::Degraded => DEGRADED,
        HealthStatus::Testing => 0.0,
        HealthStatus::Online => {
            let slowness = report.latency_ms.unwrap_or_default() / SLOW_MS;
            DEGRADED / 2.0 * slowness.min(1.0) as f32
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_better_a_server_fares_the_higher_it_stands() {
        let tool_prior = |status, latency_ms| {
            of_health(&HealthReport {
                status,
                latency_ms: Some(latency_ms),
                ..HealthReport::default()
            })
        };
        let falling = [
            tool_prior(HealthStatus::Online, 1.0),
            tool_prior(HealthStatus::Online, 300.0),
            tool_prior(HealthStatus::Online, 5_000.0),
            tool_prior(HealthStatus::Degraded, 300.0),
            tool_prior(HealthStatus::Offline, 1.0),
        ];
        assert!(falling.is_sorted_by(|a, b| a > b), "{falling:?}");
    }
}
