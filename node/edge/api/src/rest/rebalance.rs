//! Spreads the servers evenly over the nodes.

use axum::{Json, extract::State};
use troupe_edge::extract::OptionalJson;
use troupe_edge::{ApiResult, Caller};
use troupe_placement::{BalancingMove, PlacementError};
use troupe_protocol::cluster::{FailedMove, RebalanceMove, RebalanceReport, RebalanceRequest};
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::state::ApiState;

/// Each move has a timeout of its own.
pub const PATH: &str = "/api/v1/cluster/rebalance";

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new().routes(routes!(rebalance))
}

/// Moves servers with a command, one after another, until the nodes' numbers of servers differ by at most one, and then
/// the shares of each server's people. Calls in flight finish first. A server stays if it has files that Troupe cannot carry or see, and without `include_used`, if
/// callers have lately used it. A failed move is listed in `failed`, and the others go on. To show progress, repeat the
/// request with `moves_max` until `planned` is empty.
#[utoipa::path(
    post, path = "/api/v1/cluster/rebalance", tag = "cluster", request_body = RebalanceRequest,
    responses((status = 200, body = RebalanceReport))
)]
async fn rebalance(
    State(state): State<ApiState>,
    caller: Caller,
    OptionalJson(request): OptionalJson<RebalanceRequest>,
) -> ApiResult<Json<RebalanceReport>> {
    let named = |planned: &BalancingMove| RebalanceMove {
        server: planned.unit.server.clone(),
        share: planned.unit.share,
        from: state.cluster.name_of(planned.from),
        to: state.cluster.name_of(planned.to),
    };
    let moves_max = if request.dry_run {
        0
    } else {
        request.moves_max.unwrap_or(u32::MAX)
    };
    let mut result = RebalanceReport::default();
    // No server is tried twice, which bounds the request.
    let mut tried = Vec::new();
    loop {
        let plan = state
            .placement
            .plan_rebalance(request.include_used, &tried)
            .await?;
        if tried.is_empty() {
            result.staying.clone_from(&plan.staying);
        }
        if plan.moves.is_empty() || tried.len() >= moves_max as usize {
            result.planned = plan.moves.iter().map(named).collect();
            result.nodes = plan.nodes;
            result.update_staying(plan.staying);
            return Ok(Json(result));
        }
        let next = &plan.moves[0];
        tried.push(next.unit.clone());
        let audited = state.auditing(&caller, "server.move", next.unit.server.as_str());
        let moved = state.placement.move_for_balance(next).await;
        audited.ended(&moved);
        match moved {
            Ok(()) => result.moved.push(named(next)),
            Err(PlacementError::MoveFailed { reason, .. }) => result.failed.push(FailedMove {
                attempt: named(next),
                error: reason,
            }),
            Err(error) => return Err(error.into()),
        }
    }
}
