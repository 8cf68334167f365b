//! The tools that a person has allowed for all of their conversations.

use axum::{Json, extract::State};
use http::StatusCode;
use serde::Deserialize;
use troupe_edge::{ApiJson, ApiQuery, ApiResult, Caller};
use troupe_protocol::api::{AllowedTool, Page};
use utoipa::IntoParams;
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::state::ApiState;

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new().routes(routes!(list_allowed_tools, allow_tool, revoke_tool))
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
#[serde(deny_unknown_fields)]
struct AllowedToolQuery {
    /// The server.
    server: String,
    /// The tool.
    tool: String,
}

/// Lists the tools that the caller has allowed for good.
#[utoipa::path(
    get, path = "/api/v1/allowed-tools", tag = "conversations", responses((status = 200, body = Page<AllowedTool>))
)]
async fn list_allowed_tools(
    State(state): State<ApiState>,
    caller: Caller,
) -> ApiResult<Json<Page<AllowedTool>>> {
    let allowed = state
        .conversations
        .preferences()
        .allowed_for_good(&caller.principal)?;
    Ok(Json(Page::whole(allowed)))
}

/// Allows a tool without annotations in all conversations of the caller. Its calls need an approval again if its definition changes.
/// Rules that ask, and the check of URLs, still apply.
#[utoipa::path(
    put, path = "/api/v1/allowed-tools", tag = "conversations", request_body = AllowedTool,
    responses((status = 200, body = AllowedTool))
)]
async fn allow_tool(
    State(state): State<ApiState>,
    caller: Caller,
    ApiJson(tool): ApiJson<AllowedTool>,
) -> ApiResult<Json<AllowedTool>> {
    let audited = state.auditing(
        &caller,
        "allowed_tool.add",
        &format!("{}/{}", tool.server, tool.tool),
    );
    let allowed = state
        .conversations
        .preferences()
        .allow_for_good(&tool, &caller.principal)
        .await;
    audited.ended(&allowed);
    allowed?;
    Ok(Json(tool))
}

/// Has the caller's conversations ask again before they call a tool.
#[utoipa::path(
    delete, path = "/api/v1/allowed-tools", tag = "conversations", params(AllowedToolQuery), responses((status = 204))
)]
async fn revoke_tool(
    State(state): State<ApiState>,
    caller: Caller,
    ApiQuery(AllowedToolQuery { server, tool }): ApiQuery<AllowedToolQuery>,
) -> ApiResult<StatusCode> {
    let audited = state.auditing(&caller, "allowed_tool.remove", &format!("{server}/{tool}"));
    let revoked = state
        .conversations
        .preferences()
        .revoke_for_good(&server, &tool, &caller.principal)
        .await;
    audited.ended(&revoked);
    revoked?;
    Ok(StatusCode::NO_CONTENT)
}
