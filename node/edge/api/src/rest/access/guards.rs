//! Guards, and tools whose definitions have changed.

use std::collections::BTreeMap;
use std::time::Duration;

use axum::{Json, extract::State};
use futures::{StreamExt, stream};
use http::StatusCode;
use troupe_cluster::propagation::{IndexChange, note_index_change};
use troupe_edge::{ApiJson, ApiPath, ApiQuery, ApiResult, Caller};
use troupe_policy::guards::GuardError;
use troupe_protocol::{
    api::{Page, PageQuery},
    guard::{Guard, GuardDefinition, ToolAcceptance, ToolChange},
    health::HealthStatus,
    known_fields::KnownFields,
    mcp::ListKind,
    server::ServerName,
};
use troupe_runtime::Deadline;
use troupe_setup::kinds::{GuardKind, ObjectError};
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::state::ApiState;

/// Timeout for the tool lists of servers when a guard is set.
const LIST_TIMEOUT: Duration = Duration::from_secs(15);
/// Maximum number of concurrent requests to servers.
const LISTED_AT_ONCE_MAX: usize = 16;

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .routes(routes!(list_guards))
        .routes(routes!(show_guard, set_guard, remove_guard))
        .routes(routes!(list_tool_changes))
        .routes(routes!(accept_tool))
}

/// Lists the guards, by name.
#[utoipa::path(
    get, path = "/api/v1/guards", tag = "guards", params(PageQuery), responses((status = 200, body = Page<Guard>))
)]
async fn list_guards(
    State(state): State<ApiState>,
    caller: Caller,
    ApiQuery(query): ApiQuery<PageQuery>,
) -> Json<Page<Guard>> {
    let viewer = state.viewer(&caller.principal);
    let guards = state.guards.list().into_iter().map(|guard| viewer.guard(guard));
    Json(Page::found(guards.collect(), &query, |guard, search| {
        guard.name.contains(search)
    }))
}

/// Returns a guard.
#[utoipa::path(
    get, path = "/api/v1/guards/{name}", tag = "guards", params(("name" = String, Path)), responses((status = 200, body = Guard))
)]
async fn show_guard(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
) -> ApiResult<Json<Guard>> {
    let guard = state.guards.list().into_iter().find(|guard| guard.name == name);
    let guard = guard.ok_or_else(|| ObjectError::not_found::<GuardKind>(&name))?;
    Ok(Json(state.viewer(&caller.principal).guard(guard)))
}

/// Creates or replaces a guard. All nodes apply the guard when the response arrives.
#[utoipa::path(
    put, path = "/api/v1/guards/{name}", tag = "guards", params(("name" = String, Path)),
    request_body = GuardDefinition, responses((status = 200, body = Guard))
)]
async fn set_guard(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
    ApiJson(KnownFields(definition)): ApiJson<KnownFields<GuardDefinition>>,
) -> ApiResult<Json<Guard>> {
    let audited = state.auditing(&caller, "guard.set", &name);
    let held = state.guards.held();
    let set = set_with_baseline(&state, &name, &definition, &caller.principal.name).await;
    audited.ended(&set);
    note_released_tools(&state, held);
    Ok(Json(set?))
}

/// Has the request wait until searches find the tools that a change of the guards has released.
pub(crate) fn note_released_tools(state: &ApiState, held_before: BTreeMap<ServerName, u32>) {
    let held = state.guards.held();
    for (server, count) in held_before {
        if held.get(&server) != Some(&count) {
            note_index_change(IndexChange::ServerTools(server));
        }
    }
}

/// Sets a guard. If the guard holds changed tools, the definitions that servers list now count as accepted.
async fn set_with_baseline(
    state: &ApiState,
    name: &str,
    definition: &GuardDefinition,
    by: &str,
) -> Result<Guard, ObjectError> {
    let prepared = state
        .setups
        .objects()
        .prepare::<GuardKind>(name, definition, by)
        .await?;
    state
        .guards
        .check_secret(definition)
        .await
        .map_err(ObjectError::of)?;
    accept_current_tools(state, definition)
        .await
        .map_err(ObjectError::of)?;
    state.setups.objects().store(prepared).await
}

/// Accepts the current tools of the servers whose changes a new guard will hold.
pub(crate) async fn accept_current_tools(
    state: &ApiState,
    guard: &GuardDefinition,
) -> Result<(), GuardError> {
    let deadline = state.work_deadline().earlier(Deadline::within(LIST_TIMEOUT));
    let servers = newly_held(state, guard).into_iter();
    let accepting: Vec<_> = servers
        .map(|server| {
            let state = state.clone();
            async move { accept_listed(&state, &server, deadline).await }
        })
        .collect();
    let mut accepting = stream::iter(accepting).buffer_unordered(LISTED_AT_ONCE_MAX);
    while let Some(accepted) = accepting.next().await {
        accepted?;
    }
    Ok(())
}

/// Online servers whose changed tools no other guard holds.
fn newly_held(state: &ApiState, definition: &GuardDefinition) -> Vec<ServerName> {
    let is_online = |server: &ServerName| {
        let report = state.health.report(server);
        report.is_some_and(|report| matches!(report.status, HealthStatus::Online | HealthStatus::Degraded))
    };
    let view = state.registry.view();
    let names = view.enabled().map(|entry| entry.name.clone());
    names
        .filter(|server| state.guards.begins_to_hold(definition, server) && is_online(server))
        .collect()
}

/// Accepts the definitions that a server lists. For a server that does not respond, the next list counts as accepted.
async fn accept_listed(state: &ApiState, server: &ServerName, deadline: Deadline) -> Result<(), GuardError> {
    let listed = async {
        state
            .upstreams
            .get(server, deadline)
            .await?
            .list_as_given(ListKind::Tools, deadline)
            .await
    };
    match listed.await {
        Ok(tools) => state.guards.accept_listed(server, &tools).await,
        Err(error) => {
            tracing::debug!(%server, %error, "cannot list the tools of a server; the next tool definitions from this server are accepted without a review");
            Ok(())
        }
    }
}

/// Removes a guard.
#[utoipa::path(
    delete, path = "/api/v1/guards/{name}", tag = "guards", params(("name" = String, Path)),
    responses((status = 204, description = "removed"))
)]
async fn remove_guard(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
) -> ApiResult<StatusCode> {
    let audited = state.auditing(&caller, "guard.remove", &name);
    let held = state.guards.held();
    let removed = state.setups.objects().remove::<GuardKind>(&name).await;
    audited.ended(&removed);
    removed?;
    note_released_tools(&state, held);
    Ok(StatusCode::NO_CONTENT)
}

/// Lists the blocked tools whose changed definition no administrator has accepted yet. Only a guard with
/// `hold_changed_tools` blocks changed tools.
#[utoipa::path(
    get, path = "/api/v1/tools/changes", tag = "guards", params(PageQuery),
    responses((status = 200, body = Page<ToolChange>))
)]
async fn list_tool_changes(
    State(state): State<ApiState>,
    ApiQuery(query): ApiQuery<PageQuery>,
) -> ApiResult<Json<Page<ToolChange>>> {
    let page = Page::found(state.guards.tool_changes()?, &query, |change, search| {
        change.server.as_str().contains(search) || change.tool.contains(search)
    });
    Ok(Json(page))
}

/// Accepts the changed definition of a tool. All nodes offer the tool again when the response arrives.
#[utoipa::path(
    post, path = "/api/v1/servers/{name}/tools/{tool}/accept", tag = "guards",
    params(("name" = String, Path), ("tool" = String, Path)), request_body = ToolAcceptance,
    responses((status = 200, body = ToolChange))
)]
async fn accept_tool(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath((name, tool)): ApiPath<(ServerName, String)>,
    ApiJson(acceptance): ApiJson<ToolAcceptance>,
) -> ApiResult<Json<ToolChange>> {
    let audited = state.auditing(&caller, "tool.accept", &format!("{name}/{tool}"));
    let accepted = state.guards.accept_tool(&name, &tool, &acceptance.digest).await;
    audited.ended(&accepted);
    note_index_change(IndexChange::ServerTools(name));
    Ok(Json(accepted?))
}
