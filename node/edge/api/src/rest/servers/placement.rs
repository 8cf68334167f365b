//! Moves of servers between nodes, and the return to an earlier copy of their files.

use axum::{Json, extract::State, http::StatusCode};
use troupe_edge::{ApiJson, ApiPath, ApiResult, Caller};
use troupe_protocol::server::{ServerMove, ServerName, ServerPlacement};
use utoipa_axum::{router::OpenApiRouter, routes};

use super::resolve_server_name;
use crate::state::ApiState;

/// These copy files and start the server, so they have timeouts of their own.
pub const SLOW_PATHS: [&str; 2] = [
    "/api/v1/servers/{name}/move",
    "/api/v1/servers/{name}/revert-files",
];

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .routes(routes!(move_server))
        .routes(routes!(revert_server_files))
}

/// Moves a server with a command to another node, which becomes its home. Calls in flight finish first. The response
/// arrives when the move has ended, within five minutes.
#[utoipa::path(
    post, path = "/api/v1/servers/{name}/move", tag = "servers", params(("name" = ServerName, Path)),
    request_body = ServerMove, responses((status = 200, body = ServerPlacement))
)]
async fn move_server(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
    ApiJson(request): ApiJson<ServerMove>,
) -> ApiResult<Json<ServerPlacement>> {
    let name: ServerName = resolve_server_name(&state, &name).await?;
    let audited = state.auditing(&caller, "server.move", name.as_str());
    let moved = state.placement.move_server(&name, &request).await;
    audited.ended(&moved);
    Ok(Json(moved?))
}

/// Replaces the private home folder of a sandboxed server with the last copy that was made between calls. A copy made during a
/// call can hold a half-written file. This is possible for seven days after a failover from such a copy, while the server's
/// placement has `revertible_to`. The replaced files are set aside.
#[utoipa::path(
    post, path = "/api/v1/servers/{name}/revert-files", tag = "servers", params(("name" = ServerName, Path)),
    responses((status = 204, description = "The server has the files of that copy"))
)]
async fn revert_server_files(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
) -> ApiResult<StatusCode> {
    let name: ServerName = resolve_server_name(&state, &name).await?;
    let audited = state.auditing(&caller, "server.revert_files", name.as_str());
    let reverted = state.placement.revert_files(&name).await;
    audited.ended(&reverted);
    reverted?;
    Ok(StatusCode::NO_CONTENT)
}
