//! Number, outcomes and durations of calls.

use std::time::Duration;

use axum::{Json, extract::State};
use troupe_edge::Caller;
use troupe_policy::CallFigures;
use troupe_protocol::{
    api::Page,
    call_statistics::{CallCount, CallDurationHistogram, CallStatistics},
    id::NodeId,
    metric::Distribution,
    observe::HistogramBar,
};
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::everywhere::{RequestScope, as_it_is, joined};
use crate::state::ApiState;

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new().routes(routes!(list_call_statistics))
}

/// Returns the number, outcomes and durations of calls through each node since its start.
#[utoipa::path(
    get, path = "/api/v1/call-statistics", tag = "observation",
    params(("node" = Option<String>, Query, description = "name or ID of a member, or all (default)")),
    responses((status = 200, body = Page<CallStatistics>))
)]
async fn list_call_statistics(
    State(state): State<ApiState>,
    caller: Caller,
    scope: RequestScope,
) -> Json<Page<CallStatistics>> {
    let here = statistics(state.node_id, &state.upstreams.gate().meter().figures());
    let others = scope.ask_others(&state, &caller, as_it_is).await;
    Json(joined(vec![here], others))
}

fn statistics(node: NodeId, figures: &CallFigures) -> CallStatistics {
    let counts = figures.tools.iter().flat_map(|tool| {
        let counted = tool.outcomes.into_iter().filter(|(_, calls)| *calls > 0);
        counted.map(move |(outcome, calls)| CallCount {
            server: tool.server.to_string(),
            tool: tool.tool.to_string(),
            outcome,
            calls,
        })
    });
    let durations = figures.durations.iter().map(|of_server| CallDurationHistogram {
        server: of_server.server.to_string(),
        method: of_server.method.to_owned(),
        calls: of_server.durations.count(),
        bars: bars(&of_server.durations),
    });
    CallStatistics {
        node,
        counts: counts.collect(),
        durations: durations.collect(),
    }
}

fn bars(durations: &Distribution) -> Vec<HistogramBar> {
    let bars = durations.bounds.iter().zip(&durations.counts);
    let bars = bars.map(|(bound_s, count)| HistogramBar {
        up_to_us: u64::try_from(Duration::from_secs_f64(*bound_s).as_micros()).unwrap_or(u64::MAX),
        count: *count,
    });
    bars.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bars_are_in_microseconds() {
        let durations = Distribution {
            sum: 700.0,
            bounds: vec![0.001, 0.005, 300.0],
            counts: vec![1, 0, 2, 3],
        };
        let bars = bars(&durations).into_iter().map(|bar| (bar.up_to_us, bar.count));
        assert_eq!(
            bars.collect::<Vec<_>>(),
            [(1_000, 1), (5_000, 0), (300_000_000, 2)]
        );
    }
}
