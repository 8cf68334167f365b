//! The list of servers, and the details of one, as the caller may see them.

use axum::{Json, extract::State};
use serde::Deserialize;
use troupe_edge::{ApiPath, ApiQuery, ApiResult, Caller};
use troupe_outbound::runner::PackageRunner;
use troupe_protocol::{
    access::Role,
    health::HealthStatus,
    server::{
        Audience, InstalledPackage, ServerDetail, ServerName, ServerPage, ServerQuery, ServerSummary,
        Transport,
    },
    text::quoted,
};
use troupe_registry::RegistryError;
use troupe_secrets::sensitive::without_credentials;
use utoipa::{IntoParams, ToSchema};

use super::names::shown;
use super::{builtin, server_accounts, tools};
use crate::state::ApiState;
use crate::status::sharing;

/// Lists the registered servers with their status. Only administrators see the arguments and working directory of a
/// command, and complete URLs.
#[utoipa::path(
    get, path = "/api/v1/servers", tag = "servers", params(ServerQuery),
    responses((status = 200, body = ServerPage))
)]
pub(super) async fn list_servers(
    State(state): State<ApiState>,
    caller: Caller,
    ApiQuery(query): ApiQuery<ServerQuery>,
) -> ApiResult<Json<ServerPage>> {
    let view = state.registry.view();
    let audience = Audience::of(&caller.principal);
    let is_shown = |server: &ServerName| state.shows_server(&caller.principal, server.as_str());
    let shows_all_tools = |server: &ServerName| {
        let policy = state.access.policy();
        caller.principal.may(Role::Admin) || policy.shows_all_tools(&caller.principal, server.as_str())
    };
    let failing = state.history.failing_servers().await;
    let health = state.health.view();
    let mut page = view.list_shown(&query, &health, &failing, audience, is_shown, shows_all_tools)?;
    mark_idle(&state, &mut page.items);
    builtin::add_to(&mut page, &query, &state).await;
    tools::count_permitted(&state, &caller, &mut page.items);
    server_accounts::count_tools(&state, &caller, &mut page.items).await;
    Ok(Json(page))
}

fn mark_idle(state: &ApiState, servers: &mut [ServerSummary]) {
    for server in servers
        .iter_mut()
        .filter(|server| server.status == HealthStatus::Online)
    {
        server.idle = state
            .upstreams
            .info(&server.name)
            .is_some_and(|info| info.process.is_idle);
    }
}

/// The required consistency.
#[derive(Debug, Default, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(super) struct ConsistencyQuery {
    /// `local` (default): return the state that this node knows. `linearizable`: first wait until this node has all
    /// changes that any node acknowledged before the request.
    #[param(inline)]
    consistency: Consistency,
}

/// Consistency of a read.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
enum Consistency {
    #[default]
    Local,
    Linearizable,
}

/// Returns the details of one server. Only administrators see the server's arguments, environment, headers and complete
/// URL.
#[utoipa::path(
    get, path = "/api/v1/servers/{name}", tag = "servers", params(("name" = ServerName, Path), ConsistencyQuery),
    responses((status = 200, body = ServerDetail))
)]
pub(super) async fn show_server(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
    ApiQuery(reading): ApiQuery<ConsistencyQuery>,
) -> ApiResult<Json<ServerDetail>> {
    if reading.consistency == Consistency::Linearizable {
        state.registry.linearized_view(state.work_deadline()).await?;
    }
    let name = shown(&state, &caller, &name).await?;
    let mut detail = detail_of(&state, &name, &caller).await?;
    if caller.principal.may(Role::Operator) {
        detail.usage = state.placement.usage(&name).await;
    }
    Ok(Json(detail))
}

pub(super) async fn detail_of(
    state: &ApiState,
    name: &ServerName,
    caller: &Caller,
) -> ApiResult<ServerDetail> {
    let mut detail = if name.is_builtin() {
        builtin::detail(state).await
    } else {
        let view = state.registry.view();
        let health = state.health.view();
        let audience = Audience::of(&caller.principal);
        view.detail(name.as_str(), &health, state.health.history(name), audience)
    };
    if let Some(detail) = &mut detail {
        let entry = state.registry.view().get(name.as_str());
        let sandbox = entry.as_ref().and_then(|entry| entry.operation.sandbox.as_ref());
        if let Some((sandbox, support)) =
            sandbox.zip(state.upstreams.info(name).and_then(|info| info.process.sandbox))
        {
            detail.restrictions = support.restrictions(!sandbox.allow_hosts.is_empty());
        }
        if let Some(sandbox) = sandbox {
            detail.refusals = state.viewer(&caller.principal).refusals(name, sandbox);
        }
        if Audience::of(&caller.principal) == Audience::Administrators {
            detail.masked_target = detail.operation.transport.as_ref().map(masked_target);
            detail.package = entry
                .as_ref()
                .and_then(|entry| state.registry.installed_package(entry));
        }
        // Those who cannot see the command must know which deploy is in use.
        let transport = entry
            .as_ref()
            .and_then(|entry| entry.operation.transport.as_ref());
        if let Some(code) = PackageRunner::project_of(transport) {
            detail
                .package
                .get_or_insert_with(|| InstalledPackage::of_deployed(&code));
        }
        if let Some(note) = sharing::note(state, name, &detail.operation) {
            detail.sharing_note = Some(format!("{}; {}", note.effect, note.advice));
            detail.sharing_effect = Some(note.effect);
        }
        // As in the console, nodes are shown to operators.
        if caller.principal.may(Role::Operator) {
            detail.placement = state.placement.describe(name).await;
            detail.cannot_allow_hosts =
                sandbox.is_some() && !state.upstreams.sandboxes().can_allow_hosts().await;
        }
        detail.access = Some(state.access.policy().load().server_access(name.as_str()));
        detail.summary.is_failing = state.history.failing_servers().await.contains(name.as_str());
        let summary = std::slice::from_mut(&mut detail.summary);
        mark_idle(state, summary);
        tools::count_permitted(state, caller, summary);
        server_accounts::count_tools(state, caller, summary).await;
    }
    Ok(detail.ok_or_else(|| RegistryError::NotFound {
        name: name.to_string(),
    })?)
}

/// The command line or URL as the audit log has it.
fn masked_target(transport: &Transport) -> String {
    let words = match transport {
        Transport::Stdio { command, args, .. } => [std::slice::from_ref(command), args].concat(),
        Transport::StreamableHttp { url, .. }
        | Transport::Sse { url, .. }
        | Transport::Grpc { url, .. }
        | Transport::OpenApi { base_url: url, .. } => vec![url.clone()],
    };
    let masked = without_credentials("args", &words.into());
    let masked = masked
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(|word| word.as_str());
    if matches!(transport, Transport::Stdio { .. }) {
        Vec::from_iter(masked.map(quoted)).join(" ")
    } else {
        masked.collect()
    }
}
