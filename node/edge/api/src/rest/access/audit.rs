//! The audit log.

use std::time::Duration;

use axum::{Json, extract::State};
use serde::Deserialize;
use troupe_edge::{ApiQuery, ApiResult, Caller};
use troupe_protocol::{
    access::{AuditPage, AuditQuery, AuditVerification},
    api::PAGE_ITEMS_DEFAULT,
};
use troupe_runtime::Deadline;
use utoipa::IntoParams;
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::everywhere::{self, RequestScope, as_it_is, located};
use crate::state::ApiState;

/// Longest wait for entries that are being written. Shorter than the time that other nodes wait for the response.
const WRITE_TIMEOUT: Duration = Duration::from_millis(500);

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .routes(routes!(list_audit))
        .routes(routes!(verify_audit))
}

/// Returns the audit log of all nodes, newest entries first.
#[utoipa::path(
    get, path = "/api/v1/audit", tag = "keys",
    params(
        AuditQuery,
        ("node" = Option<String>, Query, description = "name or ID of a member, or all (default)"),
    ),
    responses((status = 200, body = AuditPage))
)]
async fn list_audit(
    State(state): State<ApiState>,
    caller: Caller,
    scope: RequestScope,
    ApiQuery(query): ApiQuery<AuditQuery>,
) -> ApiResult<Json<AuditPage>> {
    let limit = query.limit.unwrap_or(PAGE_ITEMS_DEFAULT) as usize;
    // The log stays readable while it cannot be written.
    let _ = state.audit_log.flush(Deadline::within(WRITE_TIMEOUT)).await;
    let mut here = state.audit_log.list(query).await?;
    here.items = located(here.items, state.node_id);
    let others = scope.ask_others(&state, &caller, as_it_is).await;
    Ok(Json(everywhere::audit(here, others, limit)))
}

/// Options of a check of the audit log.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct VerifyQuery {
    /// The `head` of an earlier check, which must still be in the chain.
    contains: Option<String>,
}

/// Checks that no replicated audit entry was altered or removed, in the copy of the node that responds.
#[utoipa::path(
    get, path = "/api/v1/audit/verify", tag = "keys", params(VerifyQuery),
    responses((status = 200, body = AuditVerification))
)]
async fn verify_audit(
    State(state): State<ApiState>,
    ApiQuery(query): ApiQuery<VerifyQuery>,
) -> ApiResult<Json<AuditVerification>> {
    // A node without a majority checks the entries that it has.
    let _ = state.store.linearize(Deadline::within(WRITE_TIMEOUT)).await;
    Ok(Json(state.audit_log.verify(query.contains).await?))
}
