//! Deploys of a team's project as a server.

use std::sync::Arc;

use axum::Json;
use axum::extract::{FromRequest, Request, State};
use axum::response::{IntoResponse, Response};
use troupe_cluster::propagation::{IndexChange, note_index_change};
use troupe_edge::extract::DocumentJson;
use troupe_edge::peer::FromNode;
use troupe_edge::{ApiError, ApiPath, ApiResult, Caller};
use troupe_outbound::runner::PackageRunner;
use troupe_protocol::access::{Principal, Role};
use troupe_protocol::error::Code;
use troupe_protocol::server::catalog::UpgradeReport;
use troupe_protocol::server::{DeployRequest, ServerEntry, ServerName};

use super::catalogs::{other_node_of, send_to_owner};
use super::forget_former;
use crate::state::ApiState;

/// The server with this name, if it runs deployed code.
pub(crate) fn deployed_server(state: &ApiState, name: &str) -> ApiResult<Arc<ServerEntry>> {
    let Some(server) = state.registry.view().get(name) else {
        let detail = format!(
            "server {name} is not registered; an administrator's first `troupe server deploy` creates it"
        );
        return Err(ApiError::new(Code::ServerNotFound, detail));
    };
    if PackageRunner::project_of(server.operation.transport.as_ref()).is_none() {
        let detail = format!(
            "server {name} exists, and runs no deployed code; deploy under another name, or remove that server"
        );
        return Err(ApiError::new(Code::ServerExists, detail));
    }
    Ok(server)
}

/// The server that the principal may deploy; `None` if an administrator creates it.
fn server_to_deploy(
    state: &ApiState,
    principal: &Principal,
    name: &ServerName,
) -> ApiResult<Option<Arc<ServerEntry>>> {
    let server = state.registry.view().get(name.as_str());
    match server {
        None if principal.may(Role::Admin) => Ok(None),
        Some(server) if state.may_deploy(principal, &server) => {
            deployed_server(state, name.as_str()).map(Some)
        }
        _ => Err(state.refuse_deploy(principal, name)),
    }
}

/// Deploys a Python or Node.js project. An administrator's first deploy creates the server. A later one is tested like an upgrade
/// before it takes calls, and `POST /api/v1/servers/{name}/upgrade` with `undo` takes it back. In the report, `from` is empty for a
/// new server. Owners need the server's setting `owners_deploy`.
#[utoipa::path(
    post, path = "/api/v1/servers/{name}/deploy", tag = "servers", params(("name" = ServerName, Path)),
    request_body = DeployRequest, responses((status = 200, body = UpgradeReport))
)]
pub(super) async fn deploy_server(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<ServerName>,
    request: Request,
) -> ApiResult<Response> {
    let principal = &caller.principal;
    let is_forwarded = request.extensions().get::<FromNode>().is_some();
    // Before the body, which is large.
    server_to_deploy(&state, principal, &name)?;
    let DocumentJson(request) = DocumentJson::<DeployRequest>::from_request(request, &state).await?;
    if !is_forwarded && let Some(owner) = other_node_of(&state, &name) {
        return send_to_owner(&state, owner, &format!("{name}/deploy"), &request, principal).await;
    }
    let server = server_to_deploy(&state, principal, &name)?;
    let is_new = server.is_none();
    if is_new {
        state.access.finish_removals().await?;
    }
    let by = state.upstreams.gate().caller_name(principal);
    let audited = state.auditing(&caller, "server.deploy", name.as_str());
    let deployed = Box::pin(state.installer.deploy(&name, server, request, &by)).await;
    audited.ended(&deployed);
    let report = deployed?;
    if is_new {
        forget_former(&state, &name).await?;
    }
    note_index_change(IndexChange::ServerTools(name));
    Ok(Json(report).into_response())
}
