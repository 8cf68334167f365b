//! Catalogues of servers: browsing, requesting, installing and upgrading.

use std::time::Duration;

use axum::{
    Json,
    body::Body,
    extract::{Extension, Request, State},
    response::{IntoResponse, Response},
};
use http::{StatusCode, header};
use serde::Deserialize;
use troupe_catalog::InstalledServer;
use troupe_cluster::propagation::{IndexChange, note_dry_run, note_index_change};
use troupe_edge::extract::{DocumentJson, OptionalJson};
use troupe_edge::peer::{self, FromNode};
use troupe_edge::{ApiError, ApiPath, ApiQuery, ApiResult, Caller};
use troupe_protocol::access::Principal;
use troupe_protocol::id::NodeId;
use troupe_protocol::{
    api::{Page, PageQuery},
    error::Code,
    server::{
        Audience, Restriction, ServerDetail, ServerName,
        catalog::{
            Catalog, CatalogEntry, CatalogEntryDetail, CatalogEntryQuery, Install, InstallRequest,
            NewCatalog, NewInstallRequest, OutdatedServer, Upgrade, UpgradeReport, VersionCheck,
        },
    },
};
use troupe_registry::proposal::EnteredValues;
use troupe_runtime::Deadline;
use troupe_setup::kinds::{CatalogKind, ObjectError};
use utoipa::IntoParams;
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::rest::access::granting::{NewServerSharing, grant_requested};
use crate::rest::servers;
use crate::state::ApiState;
use crate::status::findings::ChangeWarnings;

/// Routes that read a registry or install packages, with timeouts of their own.
pub const SLOW_PATHS: [&str; 6] = [
    "/api/v1/catalog-upgrades",
    "/api/v1/catalogs/{name}",
    "/api/v1/catalogs/{name}/refresh",
    "/api/v1/catalog-entries/{name}/install",
    "/api/v1/servers/{name}/upgrade",
    "/api/v1/servers/{name}/deploy",
];
const UPGRADE_TIMEOUT: Duration = Duration::from_secs(30 * 60);

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .routes(routes!(list_catalogs))
        .routes(routes!(show_catalog, add_catalog, remove_catalog))
        .routes(routes!(refresh_catalog))
        .routes(routes!(search_entries))
        .routes(routes!(show_entry))
        .routes(routes!(install_entry))
        .routes(routes!(request_entry, reject_requests))
        .routes(routes!(list_install_requests))
        .routes(routes!(list_outdated, check_versions))
        .routes(routes!(upgrade_server))
        .routes(routes!(show_sandbox))
}

/// Lists the catalogues. Only administrators see their URLs and errors.
#[utoipa::path(get, path = "/api/v1/catalogs", tag = "catalogs", responses((status = 200, body = Vec<Catalog>)))]
async fn list_catalogs(State(state): State<ApiState>, caller: Caller) -> Json<Vec<Catalog>> {
    let mut catalogs = state.catalogs.list();
    if Audience::of(&caller.principal) == Audience::Others {
        for catalog in &mut catalogs {
            catalog.url = None;
            catalog.error = None;
            catalog.skipped_reason = None;
        }
    }
    Json(catalogs)
}

/// Returns a catalogue.
#[utoipa::path(
    get, path = "/api/v1/catalogs/{name}", tag = "catalogs", params(("name" = String, Path)), responses((status = 200, body = Catalog))
)]
async fn show_catalog(
    State(state): State<ApiState>,
    ApiPath(name): ApiPath<String>,
) -> ApiResult<Json<Catalog>> {
    let catalog = state
        .catalogs
        .list()
        .into_iter()
        .find(|catalog| catalog.name.as_str() == name);
    Ok(Json(catalog.ok_or_else(|| {
        troupe_setup::kinds::ObjectError::not_found::<CatalogKind>(&name)
    })?))
}

/// Reads a catalogue and adds it, or replaces the one of this name. The cluster reads the rest of a large registry in the background.
#[utoipa::path(
    put, path = "/api/v1/catalogs/{name}", tag = "catalogs", params(("name" = ServerName, Path)),
    request_body = NewCatalog, responses((status = 200, body = Catalog))
)]
async fn add_catalog(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<ServerName>,
    DocumentJson(new): DocumentJson<NewCatalog>,
) -> ApiResult<Json<Catalog>> {
    let audited = state.auditing(&caller, "catalog.add", name.as_str());
    let added = match state.setups.objects().check_room::<CatalogKind>(name.as_str()) {
        Ok(()) => state.catalogs.add(&name, new).await.map_err(ObjectError::of),
        Err(full) => Err(full),
    };
    audited.ended(&added);
    note_index_change(IndexChange::Catalogs);
    Ok(Json(added?))
}

/// Reads the whole list of a catalogue now, and removes the entries that it no longer has.
#[utoipa::path(
    post, path = "/api/v1/catalogs/{name}/refresh", tag = "catalogs", params(("name" = ServerName, Path)),
    responses((status = 200, body = Catalog))
)]
async fn refresh_catalog(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<ServerName>,
) -> ApiResult<Json<Catalog>> {
    let audited = state.auditing(&caller, "catalog.refresh", name.as_str());
    let refreshed = state.catalogs.refresh(&name).await;
    audited.ended(&refreshed);
    note_index_change(IndexChange::Catalogs);
    Ok(Json(refreshed?))
}

/// Removes a catalogue. The servers that were installed from it stay.
#[utoipa::path(
    delete, path = "/api/v1/catalogs/{name}", tag = "catalogs", params(("name" = ServerName, Path)),
    responses((status = 204, description = "deleted"))
)]
async fn remove_catalog(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<ServerName>,
) -> ApiResult<StatusCode> {
    let audited = state.auditing(&caller, "catalog.remove", name.as_str());
    let removed = state.setups.objects().remove::<CatalogKind>(name.as_str()).await;
    audited.ended(&removed);
    removed?;
    Ok(StatusCode::NO_CONTENT)
}

/// Searches the entries of all catalogues, best first. An entry needs to have only one of the words.
#[utoipa::path(
    get, path = "/api/v1/catalog-entries", tag = "catalogs", params(PageQuery),
    responses((status = 200, body = Page<CatalogEntry>))
)]
async fn search_entries(
    State(state): State<ApiState>,
    caller: Caller,
    ApiQuery(query): ApiQuery<PageQuery>,
) -> ApiResult<Json<Page<CatalogEntry>>> {
    let mut page = state.catalogs.search(&query)?;
    page.items
        .iter_mut()
        .for_each(|entry| hide_servers(&state, &caller, entry));
    Ok(Json(page))
}

fn hide_servers(state: &ApiState, caller: &Caller, entry: &mut CatalogEntry) {
    entry
        .installed_as
        .retain(|server| state.shows_server(&caller.principal, server.as_str()));
}

/// Returns an entry with the inputs that its installation asks for. Write the slash in its name as `%2F`.
#[utoipa::path(
    get, path = "/api/v1/catalog-entries/{name}", tag = "catalogs", params(("name" = String, Path), CatalogEntryQuery),
    responses((status = 200, body = CatalogEntryDetail))
)]
async fn show_entry(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
    ApiQuery(query): ApiQuery<CatalogEntryQuery>,
) -> ApiResult<Json<CatalogEntryDetail>> {
    let mut detail = state
        .catalogs
        .entry(&name, &query, Audience::of(&caller.principal))?;
    hide_servers(&state, &caller, &mut detail.entry);
    Ok(Json(detail))
}

#[derive(Debug, Default, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct InstallQuery {
    /// Name of the catalogue. Default: the only one that has the entry.
    catalog: Option<String>,
    /// Version of the entry. Default: the latest.
    version: Option<String>,
    /// Distribution of the server: `remote`, or a package type such as `npm`. Default: the first that can be installed.
    via: Option<String>,
    /// Callers that may use the server too, comma-separated, such as `user:ada,group:sales`. It is saved together
    /// with an allow rule for them.
    share: String,
}

/// Installs an entry: tests its server, saves it, and approves the requests for the entry, whose users may then call it.
#[utoipa::path(
    post, path = "/api/v1/catalog-entries/{name}/install", tag = "catalogs", params(("name" = String, Path), InstallQuery),
    request_body = Install, responses((status = 201, body = ServerDetail))
)]
async fn install_entry(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(entry): ApiPath<String>,
    ApiQuery(query): ApiQuery<InstallQuery>,
    OptionalJson(request): OptionalJson<Install>,
) -> ApiResult<(StatusCode, Extension<ChangeWarnings>, Json<ServerDetail>)> {
    let shared = NewServerSharing::of(&state, &caller, &query.share)?;
    let query = CatalogEntryQuery {
        catalog: query.catalog,
        version: query.version,
        via: query.via,
    };
    state.access.finish_removals().await?;
    let mut audited = state.auditing(&caller, "server.install", &entry);
    let installed =
        Box::pin(
            state
                .installer
                .install(&entry, &query, &request, shared.rules.clone(), &caller.principal),
        )
        .await;
    if let Ok(installed) = &installed {
        audited.set_subject(&installed.name);
    }
    audited.ended(&installed);
    let InstalledServer {
        name,
        data_folder,
        requesters,
    } = installed?;
    servers::forget_former(&state, &name).await?;
    let not_granted = grant_requested(&state, &caller, name.as_str(), &requesters).await;
    let mut detail = servers::detail_of(&state, &name, &caller).await?;
    let entered = EnteredValues::new(&request.values, &request.env, &request.args);
    let mut warnings = Vec::from_iter(data_folder.map(|folder| {
        format!(
            "{name} keeps its data in {} on {}. Without the sandbox, Troupe neither moves that folder nor backs it up",
            folder.display(),
            state.cluster.name_of(state.node_id)
        )
    }));
    warnings.extend(not_granted);
    warnings.extend(
        shared
            .warnings(&state, &caller, std::slice::from_ref(&name))
            .await,
    );
    if let Some(server) = state.registry.view().get(name.as_str()) {
        warnings.extend(state.installer.sandbox_warnings(&server, entered.clone()).await);
    }
    detail.proposed_permissions = state
        .installer
        .proposal(entered, detail.operation.sandbox.as_ref())
        .await;
    Ok((
        StatusCode::CREATED,
        Extension(ChangeWarnings(warnings)),
        Json(detail),
    ))
}

/// Asks the administrators to install an entry.
#[utoipa::path(
    post, path = "/api/v1/catalog-entries/{name}/requests", tag = "catalogs", params(("name" = String, Path), CatalogEntryQuery),
    request_body = NewInstallRequest, responses((status = 201, body = InstallRequest))
)]
async fn request_entry(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
    ApiQuery(query): ApiQuery<CatalogEntryQuery>,
    OptionalJson(new): OptionalJson<NewInstallRequest>,
) -> ApiResult<(StatusCode, Json<InstallRequest>)> {
    let entry = state.catalogs.entry(&name, &query, Audience::Others)?.entry;
    let audited = state.auditing(&caller, "catalog.request", &entry.name);
    let user = crate::owners::user_of(&state, Some(caller.principal.identity()));
    let requester = user.unwrap_or_else(|| caller.principal.name.clone());
    let requested = state
        .catalogs
        .requests
        .add(&entry, new.reason, &caller.principal, requester)
        .await;
    audited.ended(&requested);
    Ok((StatusCode::CREATED, Json(requested?)))
}

/// Rejects the pending requests for an entry.
#[utoipa::path(
    delete, path = "/api/v1/catalog-entries/{name}/requests", tag = "catalogs", params(("name" = String, Path), CatalogEntryQuery),
    responses((status = 204, description = "rejected"))
)]
async fn reject_requests(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
    ApiQuery(query): ApiQuery<CatalogEntryQuery>,
) -> ApiResult<StatusCode> {
    let audited = state.auditing(&caller, "catalog.reject", &name);
    let rejected = state.catalogs.reject(&name, query.catalog.as_deref()).await;
    audited.ended(&rejected);
    rejected?;
    Ok(StatusCode::NO_CONTENT)
}

/// Lists the caller's requests to install entries; for administrators, those of all users. Pending ones come first.
#[utoipa::path(
    get, path = "/api/v1/catalog-requests", tag = "catalogs", params(PageQuery),
    responses((status = 200, body = Page<InstallRequest>))
)]
async fn list_install_requests(
    State(state): State<ApiState>,
    caller: Caller,
    ApiQuery(query): ApiQuery<PageQuery>,
) -> Json<Page<InstallRequest>> {
    let mut requests = state.catalogs.requests.list(&caller.principal);
    requests.retain(|request| {
        query
            .search
            .iter()
            .flat_map(|words| words.split_whitespace())
            .all(|word| request.entry.contains(word))
    });
    Json(Page::slice(
        requests.into_iter(),
        query.cursor.as_deref(),
        query.limit,
    ))
}

/// Lists the servers from catalogues that have a newer version, or whose version is deprecated or deleted.
#[utoipa::path(get, path = "/api/v1/catalog-upgrades", tag = "catalogs", responses((status = 200, body = Vec<OutdatedServer>)))]
async fn list_outdated(State(state): State<ApiState>) -> Json<Vec<OutdatedServer>> {
    Json(state.catalogs.outdated())
}

/// Compares all servers with their catalogues, asks the registry of each other sandboxed package for its latest version, and names the
/// servers that were not compared.
#[utoipa::path(post, path = "/api/v1/catalog-upgrades", tag = "catalogs", responses((status = 200, body = VersionCheck)))]
async fn check_versions(State(state): State<ApiState>) -> Json<VersionCheck> {
    Json(Box::pin(state.catalogs.check_versions()).await)
}

/// Changes the version or the libraries of a server, and reports what changes. The installed version runs until the new one has passed
/// its test. If the new one then does not start, the upgrade fails and is taken back. Owners who may deploy a server can undo its last deploy.
#[utoipa::path(
    post, path = "/api/v1/servers/{name}/upgrade", tag = "catalogs", params(("name" = ServerName, Path)),
    request_body = Upgrade, responses((status = 200, body = UpgradeReport))
)]
async fn upgrade_server(
    State(state): State<ApiState>,
    caller: Caller,
    forwarded: Option<Extension<FromNode>>,
    ApiPath(name): ApiPath<ServerName>,
    OptionalJson(request): OptionalJson<Upgrade>,
) -> ApiResult<Response> {
    if request.dry_run {
        note_dry_run();
    }
    state.check_upgrade(&caller.principal, &name, &request)?;
    if forwarded.is_none()
        && let Some(owner) = other_node_of(&state, &name)
    {
        return send_to_owner(
            &state,
            owner,
            &format!("{name}/upgrade"),
            &request,
            &caller.principal,
        )
        .await;
    }
    // A dry run starts a stranger's program, too.
    let action = if request.dry_run {
        "server.test"
    } else {
        "server.upgrade"
    };
    let managed = state.setups.managed()?;
    let mut managed = managed.iter();
    let in_setup = managed.find(|object| object.table == "servers" && object.name == name.as_str());
    let source = in_setup.map(|object| object.source.as_str());
    let audited = state.auditing(&caller, action, name.as_str());
    let upgraded = Box::pin(state.installer.upgrade(&name, &request, source)).await;
    audited.ended(&upgraded);
    let upgraded = upgraded?;
    note_index_change(IndexChange::ServerTools(name));
    Ok(Json(upgraded).into_response())
}

/// The node that runs the server, unless it is this one. It needs the packages, and has the homes and the allowed paths.
pub(super) fn other_node_of(state: &ApiState, name: &ServerName) -> Option<NodeId> {
    let owner = state.upstreams.local_servers().node_of_shared_process(name);
    owner.filter(|owner| *owner != state.node_id)
}

/// `path` lies below that of the servers.
pub(super) async fn send_to_owner(
    state: &ApiState,
    owner: NodeId,
    path: &str,
    body: &(impl serde::Serialize + Sync),
    principal: &Principal,
) -> ApiResult<Response> {
    let unsendable = |error: String| ApiError::new(Code::Internal, error);
    let body = serde_json::to_vec(body).map_err(|error| unsendable(error.to_string()))?;
    let request =
        Request::post(format!("/api/v1/servers/{path}")).header(header::CONTENT_TYPE, "application/json");
    let request = request
        .body(Body::from(body))
        .map_err(|error| unsendable(error.to_string()))?;
    peer::send(
        &state.peers,
        owner,
        request,
        principal,
        Deadline::within(UPGRADE_TIMEOUT),
    )
    .await
}

/// Returns the restrictions that a sandbox with allowed hosts has on this node, and that of commands without one.
#[utoipa::path(get, path = "/api/v1/sandbox", tag = "servers", responses((status = 200, body = Vec<Restriction>)))]
async fn show_sandbox(State(state): State<ApiState>) -> Json<Vec<Restriction>> {
    let sandboxes = state.upstreams.sandboxes();
    let mut all = Restriction::all(
        sandboxes.support().await,
        state.config.upstream.sandbox_proxy,
        sandboxes.namespace_remedies().await.as_deref(),
    );
    all.extend(sandboxes.confinement().await);
    Json(all)
}
