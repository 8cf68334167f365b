//! Running calls: those of all callers for operators, and each caller's own long calls.

use std::time::Duration;

use axum::{Json, extract::State};
use http::StatusCode;
use serde::Serialize;
use troupe_edge::{ApiError, ApiPath, ApiResult, Caller};
use troupe_protocol::{
    api::{LongCallDetail, Page},
    error::Code,
    jsonrpc::RawReply,
    long_call::{LongCall, LongCallId, LongCallState},
    mcp::method,
    server::Audience,
    upstream::{CallId, CallInFlight},
};
use troupe_runtime::Deadline;
use troupe_runtime::clock;
use utoipa::ToSchema;
use utoipa_axum::{router::OpenApiRouter, routes};

use super::offers::error_of_server;
use crate::everywhere::{self, RequestScope, as_it_is, located};
use crate::state::ApiState;

/// How long a request for a long call waits for its end.
const END_TIMEOUT: Duration = Duration::from_secs(1);

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .routes(routes!(list_calls))
        .routes(routes!(cancel_call))
        .routes(routes!(list_own_calls))
        .routes(routes!(show_own_call, cancel_own_call))
}

/// Lists the running calls of all nodes.
///
/// The list of all nodes also has the state and progress of long calls, and those that wait for approval.
#[utoipa::path(
    get, path = "/api/v1/calls", tag = "observation",
    params(("node" = Option<String>, Query, description = "name or ID of a member, or all (default)")),
    responses((status = 200, body = Page<CallInFlight>))
)]
async fn list_calls(
    State(state): State<ApiState>,
    caller: Caller,
    scope: RequestScope,
) -> ApiResult<Json<Page<CallInFlight>>> {
    let here = located(state.upstreams.calls(), state.node_id);
    let others = scope.ask_others(&state, &caller, as_it_is).await;
    let mut page = everywhere::calls(here, others);
    let viewer = state.viewer(&caller.principal);
    if matches!(scope, RequestScope::Everywhere { .. }) {
        add_long_calls(&mut page.items, state.upstreams.long_calls(None).await?);
        page.total = page.items.len() as u64;
    }
    page.items = page.items.into_iter().map(|call| viewer.call(call)).collect();
    Ok(Json(page))
}

/// Lists each long call that has not ended once, whether or not a connection has it.
fn add_long_calls(calls: &mut Vec<CallInFlight>, long_calls: Vec<LongCall>) {
    for long_call in long_calls.into_iter().filter(|call| !call.state.has_ended()) {
        match calls.iter_mut().find(|call| call.long_call == Some(long_call.id)) {
            Some(call) => (call.state, call.progress) = (Some(long_call.state), long_call.progress),
            None => calls.push(listed(long_call)),
        }
    }
    calls.sort_by_key(|call| call.since);
}

fn listed(call: LongCall) -> CallInFlight {
    let until = call.ended_at.unwrap_or_else(clock::now);
    CallInFlight {
        id: CallId(0),
        node: Some(call.node),
        server: call.server,
        method: method::TOOLS_CALL.to_owned(),
        state: Some(call.state),
        progress: call.progress,
        name: Some(call.tool),
        principal: Some(call.caller),
        since: call.began_at,
        age_ms: u64::try_from(until.unix_ms() - call.began_at.unix_ms()).unwrap_or_default(),
        correlation_id: None,
        long_call: Some(call.id),
    }
}

/// The `id` of a running call, or its `long_call`, which is valid at every node.
#[derive(Serialize, ToSchema)]
#[serde(untagged)]
enum AnyCallId {
    OfNode(CallId),
    Long(LongCallId),
}

/// Cancels a running call. The caller receives an error, and the server is notified.
#[utoipa::path(
    delete, path = "/api/v1/calls/{id}", tag = "observation",
    params(
        ("id" = inline(AnyCallId), Path),
        ("node" = Option<String>, Query, description = "name or ID of a member; default: this node"),
    ),
    responses((status = 204, description = "cancelled"))
)]
async fn cancel_call(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(id): ApiPath<String>,
) -> ApiResult<StatusCode> {
    let call = id.parse().map(AnyCallId::OfNode);
    let call = call.or_else(|_| id.parse().map(AnyCallId::Long)).map_err(|_| {
        ApiError::new(
            Code::CallNotFound,
            format!("call {id:?} does not exist; GET /api/v1/calls lists the running calls"),
        )
    })?;
    let cancelled = match call {
        AnyCallId::OfNode(call) => state.upstreams.cancel(call).map_err(ApiError::from),
        AnyCallId::Long(call) => cancel_long_call(&state, call).await,
    };
    let outcome = cancelled.as_ref().map_err(|error| &error.problem().detail);
    state.audit(&caller, "call.cancel", &id, &outcome);
    cancelled?;
    Ok(StatusCode::NO_CONTENT)
}

/// Fails for a call that has ended in another way, because that call may have taken effect.
async fn cancel_long_call(state: &ApiState, id: LongCallId) -> ApiResult<()> {
    let call = state.upstreams.cancel_long_call(id, None).await?;
    if call.state.has_ended() && call.state != LongCallState::Cancelled {
        let detail = format!("call {id} has already ended, with the state `{}`", call.state);
        return Err(ApiError::new(Code::CallNotFound, detail));
    }
    Ok(())
}

/// Lists the caller's long calls that have not ended, or whose outcome the caller has not received.
#[utoipa::path(
    get, path = "/api/v1/me/calls", tag = "servers", responses((status = 200, body = Page<CallInFlight>))
)]
async fn list_own_calls(
    State(state): State<ApiState>,
    caller: Caller,
) -> ApiResult<Json<Page<CallInFlight>>> {
    let mut calls = state.upstreams.long_calls(Some(&caller.principal)).await?;
    calls.retain(|call| !call.is_delivered);
    calls.sort_by_key(|call| call.began_at);
    Ok(Json(Page::whole(calls.into_iter().map(listed).collect())))
}

/// Returns a long call of the caller, with its outcome if it has ended.
///
/// The outcome does not count as delivered: an equal call still receives it, and does not run again.
#[utoipa::path(
    get, path = "/api/v1/me/calls/{id}", tag = "servers", params(("id" = LongCallId, Path)),
    responses((status = 200, body = LongCallDetail))
)]
async fn show_own_call(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(id): ApiPath<String>,
) -> ApiResult<Json<LongCallDetail>> {
    let id = long_call_id(&id)?;
    let principal = &caller.principal;
    let for_caller = |error| {
        ApiError::from(
            state
                .upstreams
                .diagnostics()
                .error_for(Audience::of(principal), error),
        )
    };
    let found = state
        .upstreams
        .look_at_long_call(id, principal, Deadline::within(END_TIMEOUT));
    let (call, outcome) = found.await.map_err(for_caller)?;
    let (result, error) = match outcome.map(|outcome| outcome.reply) {
        None => (None, None),
        Some(Ok(RawReply::Result(result))) => (Some(result), None),
        Some(Ok(RawReply::Error(error))) => (None, Some(error_of_server(&call.server, &error))),
        Some(Err(error)) => (None, Some(for_caller(error))),
    };
    let error = error.map(|error| error.problem().clone());
    Ok(Json(LongCallDetail { call, result, error }))
}

/// Cancels a long call of the caller, or discards its outcome if it has ended.
///
/// The state in the response says how the call ended. Afterwards, an equal call runs again.
#[utoipa::path(
    delete, path = "/api/v1/me/calls/{id}", tag = "servers", params(("id" = LongCallId, Path)),
    responses((status = 200, body = LongCall))
)]
async fn cancel_own_call(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(id): ApiPath<String>,
) -> ApiResult<Json<LongCall>> {
    let id = long_call_id(&id)?;
    let principal = &*caller.principal;
    let mut call = state.upstreams.cancel_long_call(id, Some(principal)).await?;
    state.upstreams.deliver_long_call(id);
    call.is_delivered = true;
    Ok(Json(call))
}

fn long_call_id(id: &str) -> ApiResult<LongCallId> {
    id.parse().map_err(|_| {
        let detail = format!("long call {id:?} does not exist; see `troupe call list --running`");
        ApiError::new(Code::LongCallNotFound, detail)
    })
}
