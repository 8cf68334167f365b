//! Virtual servers: selected tools, resources and prompts of registered servers, combined at `/mcp/virtual/{name}`.

use axum::{Extension, Json, extract::State};
use http::StatusCode;
use troupe_edge::{ApiJson, ApiPath, ApiQuery, ApiResult, Caller};
use troupe_protocol::{
    api::{Page, PageQuery},
    known_fields::KnownFields,
    server::ServerName,
    virtual_server::{VirtualDefinition, VirtualDetail, VirtualSummary},
};
use troupe_registry::{VirtualServer, VirtualServerError};
use troupe_setup::kinds::{ObjectError, VirtualServers};
use troupe_setup::{ApplyPlan, SetupError};
use troupe_store::RecordBatch;
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::state::ApiState;
use crate::status::findings::ChangeWarnings;

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .routes(routes!(list_virtual_servers))
        .routes(routes!(
            show_virtual_server,
            put_virtual_server,
            remove_virtual_server
        ))
}

/// Lists the virtual servers without their definitions.
#[utoipa::path(
    get, path = "/api/v1/virtual", tag = "virtual", params(PageQuery),
    responses((status = 200, body = Page<VirtualSummary>))
)]
async fn list_virtual_servers(
    State(state): State<ApiState>,
    caller: Caller,
    ApiQuery(query): ApiQuery<PageQuery>,
) -> Json<Page<VirtualSummary>> {
    let view = state.virtual_servers.view();
    let viewer = state.viewer(&caller.principal);
    let shown = view
        .values()
        .filter_map(|server| viewer.virtual_server(summary_of(&state, server)));
    let shown: Vec<VirtualSummary> = shown.collect();
    Json(Page::found(shown, &query, |server, search| {
        let has = |text: &str| text.to_lowercase().contains(&search.to_lowercase());
        let texts = [server.title.as_deref(), server.description.as_deref()];
        has(server.name.as_str()) || texts.into_iter().flatten().any(has)
    }))
}

/// The items of a missing server do not count.
fn summary_of(state: &ApiState, server: &VirtualServer) -> VirtualSummary {
    let registry = state.registry.view();
    let mut offered = server.clone();
    let items = &mut offered.definition.items;
    items.retain(|item| item.server.is_builtin() || registry.entry(item.server.as_str()).is_some());
    VirtualSummary {
        servers: server.summary().servers,
        ..offered.summary()
    }
}

/// Returns a virtual server with its definition, and warnings about parts that do not match the current tools of its
/// servers.
#[utoipa::path(
    get, path = "/api/v1/virtual/{name}", tag = "virtual", params(("name" = ServerName, Path)),
    responses((status = 200, body = VirtualDetail))
)]
async fn show_virtual_server(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
) -> ApiResult<Json<VirtualDetail>> {
    let name = ServerName::new(&name)?;
    let detail = state
        .gateway
        .virtual_endpoints()
        .describe_virtual(name.as_str())
        .await;
    let found = detail.zip(state.virtual_servers.get(name.as_str()));
    let (mut detail, server) = found.ok_or(VirtualServerError::NotFound(name))?;
    detail.summary = summary_of(&state, &server);
    Ok(Json(state.viewer(&caller.principal).virtual_detail(detail)))
}

/// Creates or replaces a virtual server. The response contains `warnings` about parts that do not match the current
/// tools of its servers.
#[utoipa::path(
    put, path = "/api/v1/virtual/{name}", tag = "virtual", params(("name" = ServerName, Path)),
    request_body = VirtualDefinition, responses((status = 200, body = VirtualDetail))
)]
async fn put_virtual_server(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
    ApiJson(KnownFields(definition)): ApiJson<KnownFields<VirtualDefinition>>,
) -> ApiResult<(Extension<ChangeWarnings>, Json<VirtualDetail>)> {
    let name = ServerName::new(&name)?;
    let warnings = ChangeWarnings(Vec::from_iter(name_clash(&state, name.as_str())));
    state.access.finish_removals().await?;
    let audited = state.auditing(&caller, "virtual.put", name.as_str());
    let put = set_usable(&state, name.as_str(), &definition, &caller.principal.name).await;
    audited.ended(&put);
    let server = put?;
    let detail = state.gateway.virtual_endpoints().detail_of(&server).await;
    Ok((Extension(warnings), Json(detail)))
}

/// What follows if a new virtual server takes the name of a server.
pub(crate) fn name_clash(state: &ApiState, name: &str) -> Option<String> {
    let is_clash = state.virtual_servers.get(name).is_none() && state.registry.view().entry(name).is_some();
    is_clash.then(|| {
        format!("a server is named {name} too, so a rule, limit or key with that name can mean either")
    })
}

/// Sets a virtual server, unless the tools of its servers show that an item could never be used.
async fn set_usable(
    state: &ApiState,
    name: &str,
    definition: &VirtualDefinition,
    by: &str,
) -> Result<VirtualServer, ObjectError> {
    let prepared = state
        .setups
        .objects()
        .prepare::<VirtualServers>(name, definition, by)
        .await?;
    state
        .gateway
        .virtual_endpoints()
        .check_virtual(&prepared.record)
        .await
        .map_err(ObjectError::of)?;
    state.setups.objects().store(prepared).await
}

/// Checks the virtual servers that a plan changes, as [`set_usable`] does. The tools of servers that also change are not known yet.
pub(crate) async fn check_planned(state: &ApiState, plan: &ApplyPlan) -> Result<(), SetupError> {
    let before = &plan.before;
    let after = &plan.after;
    let stays =
        |server: &ServerName| before.servers.get(server.as_str()) == after.servers.get(server.as_str());
    for (name, definition) in &after.virtual_servers {
        if before.virtual_servers.get(name) != Some(definition)
            && let Ok(name) = ServerName::new(name)
            && let Ok(server) = VirtualServer::checked(name, definition.clone(), "")
            && server.servers().iter().all(stays)
            && let Err(error) = state.gateway.virtual_endpoints().check_virtual(&server).await
        {
            return Err(SetupError::Invalid(format!(
                "virtual_servers.{}: {error}",
                server.name
            )));
        }
    }
    Ok(())
}

/// Deletes a virtual server. Its underlying servers stay unchanged.
#[utoipa::path(
    delete, path = "/api/v1/virtual/{name}", tag = "virtual", params(("name" = ServerName, Path)),
    responses((status = 204, description = "deleted"))
)]
async fn remove_virtual_server(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
) -> ApiResult<StatusCode> {
    let name = ServerName::new(&name)?;
    // A server of the same name keeps its rules, and its place in the lists of the only servers.
    let of_access = match state.registry.view().entry(name.as_str()) {
        Some(_) => RecordBatch::default(),
        None => state.access.changes_for_removal(name.as_str())?,
    };
    let audited = state.auditing(&caller, "virtual.remove", name.as_str());
    let removed = state
        .setups
        .objects()
        .remove_with::<VirtualServers>(name.as_str(), of_access)
        .await;
    audited.ended(&removed);
    removed?;
    state.access.refresh().await;
    Ok(StatusCode::NO_CONTENT)
}
