//! Calls that a person has to approve.

use axum::{Json, extract::State};
use troupe_edge::{ApiJson, ApiPath, ApiQuery, ApiResult, Caller, Proof};
use troupe_policy::approvals::Approver;
use troupe_protocol::{
    api::{Page, PageQuery},
    call_approval::{ApprovalId, CallApproval, CallApprovalDecision},
};
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::state::ApiState;

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .routes(routes!(list_approvals))
        .routes(routes!(decide_approval))
}

fn approver(caller: &Caller) -> Approver<'_> {
    Approver {
        principal: &caller.principal,
        in_browser: caller.proof == Proof::Session,
    }
}

/// Lists tool calls that require approval, oldest first. Users see their own calls and the calls that they can approve;
/// administrators see all calls. A call leaves the list when it is made.
#[utoipa::path(
    get, path = "/api/v1/approvals", tag = "approvals", params(PageQuery),
    responses((status = 200, body = Page<CallApproval>))
)]
async fn list_approvals(
    State(state): State<ApiState>,
    caller: Caller,
    ApiQuery(query): ApiQuery<PageQuery>,
) -> ApiResult<Json<Page<CallApproval>>> {
    let mut approvals = state.approvals.list(approver(&caller))?;
    if let Some(search) = &query.search {
        let has = |text: &str| text.contains(search.as_str());
        approvals
            .retain(|approval| has(&approval.tool) || has(approval.server.as_str()) || has(&approval.caller));
    }
    Ok(Json(Page::slice(
        approvals.into_iter(),
        query.cursor.as_deref(),
        query.limit,
    )))
}

/// Approves or rejects a tool call. The caller must be an approver of an access rule that requires the approval;
/// callers approve their own calls only if the rule allows it. The call stays pending until all its rules are satisfied,
/// and one rejection ends the request. An approved call can be made once, within an hour.
#[utoipa::path(
    post, path = "/api/v1/approvals/{id}", tag = "approvals", params(("id" = String, Path)),
    request_body = CallApprovalDecision, responses((status = 200, body = CallApproval))
)]
async fn decide_approval(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(id): ApiPath<ApprovalId>,
    ApiJson(decision): ApiJson<CallApprovalDecision>,
) -> ApiResult<Json<CallApproval>> {
    // The handle audits it, as it does decisions that come from elsewhere.
    let decided = state.approvals.decide(id, &decision, approver(&caller)).await;
    Ok(Json(decided?))
}
