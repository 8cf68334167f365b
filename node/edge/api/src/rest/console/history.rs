//! The history of calls, and the events of the cluster.

use axum::{Json, extract::State};
use http::StatusCode;
use troupe_edge::{ApiError, ApiJson, ApiPath, ApiQuery, ApiResult, Caller};
use troupe_policy::call_records::CallRecordError;
use troupe_protocol::{
    access::RuleCaller,
    api::WarningCode,
    call_record::{CallRecordPage, CallRecordQuery, plain_name},
    console::{CallHistory, CallHistoryQuery, ClusterEventPage, ClusterEventQuery, ExpectedDuration},
    error::Code,
    mcp::method,
    time::Timestamp,
};
use troupe_runtime::blocking;
use troupe_runtime::clock;
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::rest::access::client_summary::counted_as;
use crate::rest::call_records::CALLS_AGE_MS_MAX;
use crate::state::ApiState;

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .routes(routes!(show_call_history))
        .routes(routes!(list_recent_calls))
        .routes(routes!(expect_duration))
        .routes(routes!(dismiss_warning))
        .routes(routes!(list_events))
}

/// Returns the number, outcomes and durations of the calls of all nodes, for up to seven days.
#[utoipa::path(
    get, path = "/api/v1/call-history", tag = "observation", params(CallHistoryQuery),
    responses((status = 200, body = CallHistory))
)]
async fn show_call_history(
    State(state): State<ApiState>,
    caller: Caller,
    ApiQuery(mut query): ApiQuery<CallHistoryQuery>,
) -> ApiResult<Json<CallHistory>> {
    check_client_filter(&state, &caller, query.client.as_deref())?;
    let client = query.client.as_deref().unwrap_or_default();
    match client.parse::<RuleCaller>() {
        Ok(RuleCaller::Key(name)) => query.client = Some(name),
        Ok(user @ RuleCaller::User(_)) => query.clients = counted_as(&state, &user),
        _ => {}
    }
    if !query.clients.is_empty() {
        query.client = None;
    }
    Ok(Json(state.history.report(query, caller.principal.role).await?))
}

/// Operators do not learn which keys and accounts a user has.
fn check_client_filter(state: &ApiState, caller: &Caller, client: Option<&str>) -> ApiResult<()> {
    if client.is_some_and(|client| client.starts_with("user:")) && !state.reads_records(&caller.principal) {
        let detail = "only administrators and auditors filter by user; give the name of a key or account";
        return Err(ApiError::new(Code::Forbidden, detail));
    }
    Ok(())
}

/// Returns the call records of the last seven days without users, arguments, rules and addresses of resources. `tool`
/// finds tools only. For operators, `caller` finds keys and accounts only.
#[utoipa::path(
    get, path = "/api/v1/call-history/calls", tag = "observation", params(CallRecordQuery),
    responses((status = 200, body = CallRecordPage))
)]
async fn list_recent_calls(
    State(state): State<ApiState>,
    caller: Caller,
    ApiQuery(mut query): ApiQuery<CallRecordQuery>,
) -> ApiResult<Json<CallRecordPage>> {
    check_client_filter(&state, &caller, query.caller.as_deref())?;
    if !state.reads_records(&caller.principal) {
        // A plain name or a pattern would also find the keys of a user.
        query.caller = query.caller.map(|name| format!("key:{}", plain_name(&name)));
    }
    let oldest = Timestamp::from_unix_ms(clock::unix_ms() - CALLS_AGE_MS_MAX);
    query.since = query.since.max(Some(oldest));
    if query.tool.is_some() {
        // Otherwise patterns would reveal the addresses of resources.
        query.method = Some(method::TOOLS_CALL.to_owned());
    }
    let mut page = state
        .call_records
        .as_ref()
        .ok_or(CallRecordError::Off)?
        .find(&query)
        .await?;
    let viewer = state.viewer(&caller.principal);
    page.items = page
        .items
        .into_iter()
        .map(|record| viewer.call_record(record))
        .collect();
    Ok(Json(page))
}

/// Sets how long a tool usually takes. The tool then counts as slow when it takes three times as long.
#[utoipa::path(
    put, path = "/api/v1/servers/{name}/tools/{tool}/expected-duration", tag = "observation",
    params(("name" = String, Path), ("tool" = String, Path)), request_body = ExpectedDuration,
    responses((status = 204, description = "set"))
)]
async fn expect_duration(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath((server, tool)): ApiPath<(String, String)>,
    ApiJson(expected): ApiJson<ExpectedDuration>,
) -> ApiResult<StatusCode> {
    if !state.is_in_service(&server) {
        let detail = format!("server {server:?} is not registered, or is disabled; see `troupe server list`");
        return Err(ApiError::new(Code::ServerNotFound, detail));
    }
    let audited = state.auditing(&caller, "tool.expect", &format!("{server}/{tool}"));
    let set = state.history.expect(&server, &tool, expected.duration_ms).await;
    audited.ended(&set);
    set?;
    Ok(StatusCode::NO_CONTENT)
}

/// Ends a warning about calls or a sync. It returns if further calls fail, are slow or are refused, or a further sync fails.
#[utoipa::path(
    delete, path = "/api/v1/warnings/{id}", tag = "observation", params(("id" = String, Path)),
    responses((status = 204, description = "dismissed"))
)]
async fn dismiss_warning(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(id): ApiPath<String>,
) -> ApiResult<StatusCode> {
    let syncs = state.documents.syncs();
    if syncs
        .failures(&caller.principal)
        .iter()
        .any(|failure| failure.id == id)
    {
        // The name of a collection may be private.
        let subject = format!("a collection ({})", WarningCode::SyncStuck);
        let audited = state.auditing(&caller, "warning.dismiss", &subject);
        let dismissed = syncs.dismiss(&id).await;
        audited.ended(&dismissed);
        dismissed?;
        return Ok(StatusCode::NO_CONTENT);
    }
    let found = state.history.warning(&id).await?;
    let subject = match &found.tool {
        Some(tool) => format!("{}/{tool} ({})", found.warning.subject, found.warning.code),
        None => format!("{} ({})", found.warning.subject, found.warning.code),
    };
    let audited = state.auditing(&caller, "warning.dismiss", &subject);
    let dismissed = state.history.dismiss(&id).await;
    audited.ended(&dismissed);
    dismissed?;
    Ok(StatusCode::NO_CONTENT)
}

/// Lists what happened in the cluster, newest first. The cluster keeps the last 10,000 events.
#[utoipa::path(
    get, path = "/api/v1/events", tag = "observation", params(ClusterEventQuery),
    responses((status = 200, body = ClusterEventPage))
)]
async fn list_events(
    State(state): State<ApiState>,
    caller: Caller,
    ApiQuery(query): ApiQuery<ClusterEventQuery>,
) -> ApiResult<Json<ClusterEventPage>> {
    let names_all = state.reads_records(&caller.principal);
    let listed = blocking(move || state.events.list(&query, names_all)).await;
    Ok(Json(listed.map_err(|error| {
        ApiError::new(Code::Internal, error.to_string())
    })??))
}
