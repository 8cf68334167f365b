//! Registered servers.

mod builtin;
pub(super) mod calls;
pub mod catalogs;
pub(super) mod descriptions;
mod import;
pub(super) mod logins;
pub mod offers;
pub mod placement;
pub(super) mod server_accounts;
pub(crate) mod tools;
pub(crate) mod virtual_servers;

use std::time::Duration;

use axum::{
    Json,
    extract::{Extension, MatchedPath, Request, State},
    response::{IntoResponse, Response},
};
use http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use serde::Deserialize;
use troupe_cluster::propagation::{IndexChange, note_index_change};
use troupe_edge::extract::DocumentJson;
use troupe_edge::state::MissingReason;
use troupe_edge::{ApiError, ApiPath, ApiQuery, ApiResult, Caller};
use troupe_outbound::{ConnectOptions, EraPolicy};
use troupe_protocol::{
    access::Role,
    error::Code,
    health::{HealthHistory, HealthReport, HealthStatus, TestReport},
    server::{
        Audience, Libraries, McpGeneration, NewServer, Operation, ServerDetail, ServerName, ServerPage,
        ServerPatch, ServerQuery, ServerSummary, Sharing,
    },
};
use troupe_registry::package_change::note_on_change;
use troupe_registry::proposal::EnteredValues;
use troupe_registry::{RegistryError, account_origin, changed_sandbox, transport_to_test};
use troupe_runtime::Deadline;
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::{router::OpenApiRouter, routes};

use self::descriptions::{prepare, prepare_change};
use crate::delegation;
use crate::state::ApiState;
use crate::status::findings::ChangeWarnings;
use crate::status::sharing;

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .routes(routes!(list_servers, register_server))
        .routes(routes!(import::import_servers))
        .routes(routes!(test_server))
        .routes(routes!(probe_server))
        .routes(routes!(restart_server))
        .routes(routes!(show_history))
        .routes(routes!(show_server, change_server, remove_server))
}

/// Lists the registered servers with their status. Only administrators see the arguments and working directory of a
/// command, and complete URLs.
#[utoipa::path(
    get, path = "/api/v1/servers", tag = "servers", params(ServerQuery),
    responses((status = 200, body = ServerPage))
)]
async fn list_servers(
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

/// Registers a server. The vault encrypts the values of headers and environment variables.
#[utoipa::path(
    post, path = "/api/v1/servers", tag = "servers", request_body = NewServer,
    responses((status = 201, body = ServerDetail))
)]
async fn register_server(
    State(state): State<ApiState>,
    caller: Caller,
    headers: HeaderMap,
    DocumentJson(mut new): DocumentJson<NewServer>,
) -> ApiResult<Response> {
    prepare(&state, &mut new).await?;
    let subject = new.name.clone().unwrap_or_default();
    let entered = entered_in(&new);
    let audited = state.auditing(&caller, "server.register", &subject);
    let registered = state.registry.register(new, &caller.principal).await;
    audited.ended(&registered);
    let registered = registered?;
    let name = registered.name.clone();
    forget_former(&state, &name).await?;
    let location = format!("{}/api/v1/servers/{name}", state.address.path_for(&headers));
    let location = HeaderValue::from_str(&location).unwrap_or(HeaderValue::from_static("/"));
    let mut detail = detail_of(&state, &name, &caller).await?;
    let warnings = state
        .installer
        .sandbox_warnings(&registered, entered.clone())
        .await;
    detail.proposed_permissions = state
        .installer
        .proposal(entered, detail.operation.sandbox.as_ref())
        .await;
    let warnings = Extension(ChangeWarnings(warnings));
    Ok((
        StatusCode::CREATED,
        [(header::LOCATION, location)],
        warnings,
        Json(detail),
    )
        .into_response())
}

fn entered_in(new: &NewServer) -> EnteredValues {
    let command = new.command.as_deref().unwrap_or_default();
    EnteredValues::of_command(command, &new.args, new.cwd.as_deref(), new.env.clone())
}

/// Removes the owners of a former server of this name, if its removal was interrupted.
pub(super) async fn forget_former(state: &ApiState, name: &ServerName) -> ApiResult<()> {
    state.access.forget_server(name.as_str()).await?;
    Ok(())
}

/// The required consistency.
#[derive(Debug, Default, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct ConsistencyQuery {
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
async fn show_server(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
    ApiQuery(reading): ApiQuery<ConsistencyQuery>,
) -> ApiResult<Json<ServerDetail>> {
    if reading.consistency == Consistency::Linearizable {
        state.registry.linearized_view(state.work_deadline()).await?;
    }
    let name = shown(&state, &caller, &name).await?;
    Ok(Json(detail_of(&state, &name, &caller).await?))
}

/// The check of a change.
#[derive(Debug, Default, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct ChangeQuery {
    /// Time in milliseconds to wait for the start of a working server that gets another command or URL, not counting the
    /// installation of packages. If it does not start, the request fails, and the server gets its former command or URL, with its
    /// secrets. Default: 0, which saves without a check.
    wait_ms: u64,
}

/// Whether a request may wait for the start of a server, which has its own timeout.
pub fn may_wait_for_start(request: &Request) -> bool {
    let route = request.extensions().get::<MatchedPath>().map(MatchedPath::as_str);
    route == Some("/api/v1/servers/{name}")
        && request.method() == Method::PATCH
        && request.uri().query().is_some()
}

/// Changes a server. Absent fields keep their values.
#[utoipa::path(
    patch, path = "/api/v1/servers/{name}", tag = "servers", params(("name" = ServerName, Path), ChangeQuery),
    request_body = ServerPatch, responses((status = 200, body = ServerDetail))
)]
async fn change_server(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
    ApiQuery(check): ApiQuery<ChangeQuery>,
    DocumentJson(mut patch): DocumentJson<ServerPatch>,
) -> ApiResult<(Extension<ChangeWarnings>, Json<ServerDetail>)> {
    let name = named(&name)?;
    delegation::check_settings(&caller.principal, &patch)?;
    prepare_change(&state, &name, &mut patch).await?;
    let before = state.registry.view().get(name.as_str());
    let action = match patch.enabled {
        Some(true) => "server.enable",
        Some(false) => "server.disable",
        None => "server.change",
    };
    let audited = state.auditing(&caller, action, name.as_str());
    let accounts = server_accounts::count_at(&state, &name);
    let changes_sandbox = patch.sandbox.is_some();
    let changed = if check.wait_ms > 0 && patch.names_command_or_url() {
        let wait = Duration::from_millis(check.wait_ms);
        state
            .installer
            .change_checked(&name, patch, wait, &state.health)
            .await
    } else {
        state.registry.update(&name, patch).await.map_err(Into::into)
    };
    audited.ended(&changed);
    let changed = changed?;
    let is_indexed_alike = before.as_ref().is_some_and(|before| {
        before.operation.enabled == changed.operation.enabled
            && before.manifest.description == changed.manifest.description
    });
    if !is_indexed_alike {
        note_index_change(IndexChange::Servers);
    }
    let mut warnings = Vec::new();
    if let Some(before) = &before {
        warnings.extend(note_on_change(&name, &before.operation, &changed.operation));
    }
    if changes_sandbox {
        warnings.extend(
            state
                .installer
                .sandbox_warnings(&changed, EnteredValues::default())
                .await,
        );
    }
    let origin = account_origin(changed.operation.transport.as_ref());
    let has_other_origin =
        before.is_some_and(|before| account_origin(before.operation.transport.as_ref()) != origin);
    state.vault.refresh().await;
    let mut detail = detail_of(&state, &name, &caller).await?;
    detail.accounts_disconnected = (has_other_origin && accounts > 0).then_some(accounts);
    Ok((Extension(ChangeWarnings(warnings)), Json(detail)))
}

/// Removes a server. Its secrets, accounts and home folder are set aside for seven days.
#[utoipa::path(
    delete, path = "/api/v1/servers/{name}", tag = "servers", params(("name" = ServerName, Path)),
    responses((status = 204, description = "deleted"))
)]
async fn remove_server(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
) -> ApiResult<StatusCode> {
    let name = named(&name)?;
    let audited = state.auditing(&caller, "server.remove", name.as_str());
    let removed = state.registry.remove(&name).await;
    audited.ended(&removed);
    removed?;
    note_index_change(IndexChange::Servers);
    state.access.forget_removed_server(name.as_str()).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Checks the form of a name. Whether the server exists is decided by the change itself, not by the state of this node.
fn named(name: &str) -> ApiResult<ServerName> {
    let not_found = |_| RegistryError::NotFound {
        name: name.to_owned(),
    };
    Ok(ServerName::new(name).map_err(not_found)?)
}

/// The name of a registered server or of the built-in server.
pub async fn resolve_server_name(state: &ApiState, name: &str) -> ApiResult<ServerName> {
    let not_found = || RegistryError::NotFound {
        name: name.to_owned(),
    };
    let slug = ServerName::new(name).map_err(|_| not_found())?;
    let is_known = || slug.is_builtin() || state.registry.view().get(slug.as_str()).is_some();
    match state.find(|| is_known().then_some(())).await {
        Ok(()) => Ok(slug),
        Err(MissingReason::Unknown) => Err(not_found().into()),
        Err(MissingReason::NotReadYet) => {
            let detail = "this node has just started and has not read all servers yet; retry";
            Err(ApiError::new(Code::PlacedElsewhere, detail))
        }
    }
}

/// As [`reachable`], but servers that the caller may not use count as unknown.
pub async fn shown(state: &ApiState, caller: &Caller, name: &str) -> ApiResult<ServerName> {
    let found = resolve_server_name(state, name).await?;
    if state.shows_server(&caller.principal, found.as_str()) {
        return Ok(found);
    }
    let name = name.to_owned();
    Err(RegistryError::NotFound { name }.into())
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
            detail.package = entry
                .as_ref()
                .and_then(|entry| state.registry.installed_package(entry));
        }
        if let Some(note) = sharing::note(state, name, &detail.operation) {
            detail.sharing_note = Some(format!("{}; {}", note.effect, note.advice));
            detail.sharing_effect = Some(note.effect.to_owned());
        }
        // As in the console, nodes are shown to operators.
        if caller.principal.may(Role::Operator) {
            detail.placement = state.placement.describe(name);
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

/// Tests the connection to a server without registering it. If the connection fails, the request still succeeds, and
/// the report contains the error.
#[utoipa::path(
    post, path = "/api/v1/servers/test", tag = "servers", request_body = NewServer,
    responses((status = 200, body = TestReport))
)]
async fn test_server(
    State(state): State<ApiState>,
    caller: Caller,
    DocumentJson(mut new): DocumentJson<NewServer>,
) -> ApiResult<Json<TestReport>> {
    prepare(&state, &mut new).await?;
    let subject = new.name.clone().unwrap_or_default();
    let start_timeout = new
        .start_timeout_ms
        .filter(|ms| *ms > 0)
        .map(Duration::from_millis);
    let era_policy = match new.command {
        Some(_) => EraPolicy::of_command(&Operation {
            generation: new.generation.or(Some(McpGeneration::Auto)),
            stateless: new.stateless.unwrap_or_default(),
            sharing: new.sharing.unwrap_or_default(),
            process_per_capabilities: new.process_per_capabilities.unwrap_or_default(),
            ..Default::default()
        }),
        None => EraPolicy::of_url(new.generation),
    };
    let options = ConnectOptions {
        era_policy,
        has_one_process: new.command.is_some()
            && new.process_per_capabilities != Some(true)
            && new.sharing != Some(Sharing::PerSession),
        declares_roots: new.sharing.is_none(),
        ca_certificate: new.ca_certificate.clone().filter(|pem| !pem.is_empty()),
        sandbox: new
            .sandbox
            .as_ref()
            .map(|change| changed_sandbox(Default::default(), change))
            .transpose()?
            .flatten(),
        libraries: Libraries {
            as_of: new.libraries_as_of,
            revision: None,
        },
        ..ConnectOptions::default()
    };
    let proposal = state
        .installer
        .proposal(entered_in(&new), options.sandbox.as_ref())
        .await;
    let transport = transport_to_test(new)?;
    let audited = state.auditing(&caller, "server.test", &subject);
    let mut report = state.health.test(&transport, options, start_timeout).await;
    report.proposed_permissions = proposal;
    // The audit log has no credentials, which errors can quote.
    let error = report.error.as_deref().unwrap_or("the server did not respond");
    let outcome = if report.ok {
        Ok(())
    } else {
        Err(Audience::Others.message(error, Some(&transport)))
    };
    audited.ended(&outcome);
    Ok(Json(report))
}

/// Runs a health check of a registered server immediately.
#[utoipa::path(
    post, path = "/api/v1/servers/{name}/probe", tag = "servers", params(("name" = ServerName, Path)),
    responses((status = 200, body = HealthReport))
)]
async fn probe_server(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
) -> ApiResult<Json<HealthReport>> {
    let name = resolve_server_name(&state, &name).await?;
    if name.is_builtin() {
        return Ok(Json(detail_of(&state, &name, &caller).await?.health));
    }
    state.upstreams.lists().renew(&name).await;
    Ok(Json(probe(&state, &name, &caller).await?))
}

async fn probe(state: &ApiState, name: &ServerName, caller: &Caller) -> ApiResult<HealthReport> {
    let settings = &state.config;
    let within = settings.health.probe_timeout_ms.millis() + settings.upstream.start_timeout_ms.millis();
    let report = state.health.probe(name, Deadline::within(within)).await?;
    // Commands wait for this report, and the next command may be a question.
    if report.failures_in_a_row == 0 && report.tools_count.is_some() {
        note_index_change(IndexChange::ServerTools(name.clone()));
    }
    let view = state.registry.view();
    let audience = Audience::of(&caller.principal);
    Ok(view.report(name.as_str(), &report, audience))
}

/// Restarts a server on the node that runs it, or reconnects every node to its URL. Calls in flight finish first. The
/// response says whether the server is running again.
#[utoipa::path(
    post, path = "/api/v1/servers/{name}/restart", tag = "servers", params(("name" = ServerName, Path)),
    responses((status = 200, body = HealthReport))
)]
async fn restart_server(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
) -> ApiResult<Json<HealthReport>> {
    let name = named(&name)?;
    let audited = state.auditing(&caller, "server.restart", name.as_str());
    let restarted = restart(&state, &name).await;
    audited.ended(&restarted);
    restarted?;
    Ok(Json(probe(&state, &name, &caller).await?))
}

async fn restart(state: &ApiState, name: &ServerName) -> Result<(), RegistryError> {
    let entry = state.registry.restart(name).await?;
    // The check that follows may run on another node.
    state.store.show_everywhere().await;
    state
        .upstreams
        .local_servers()
        .restart(name, entry.operation.restarted_at)
        .await;
    Ok(())
}

/// Returns the health of a server in the last 24 hours.
#[utoipa::path(
    get, path = "/api/v1/servers/{name}/health", tag = "servers", params(("name" = ServerName, Path)),
    responses((status = 200, body = HealthHistory))
)]
async fn show_history(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
) -> ApiResult<Json<HealthHistory>> {
    Ok(Json(state.health.history(&shown(&state, &caller, &name).await?)))
}
