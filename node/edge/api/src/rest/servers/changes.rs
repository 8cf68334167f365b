//! Registers, changes and removes servers.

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
use troupe_edge::{ApiPath, ApiQuery, ApiResult, Caller};
use troupe_protocol::server::{NewServer, ServerDetail, ServerName, ServerPatch};
use troupe_registry::account_origin;
use troupe_registry::package_change::note_on_change;
use troupe_registry::proposal::EnteredValues;
use utoipa::IntoParams;

use super::descriptions::{prepare, prepare_change};
use super::details::detail_of;
use super::former::WorkingServers;
use super::names::named;
use super::server_accounts;
use crate::delegation;
use crate::rest::access::granting::NewServerSharing;
use crate::state::ApiState;
use crate::status::findings::ChangeWarnings;
use crate::status::sharing;

#[derive(Debug, Default, Deserialize, IntoParams)]
#[serde(default)]
#[into_params(parameter_in = Query)]
pub(super) struct RegistrationQuery {
    /// Callers that may use the server too, comma-separated, such as `user:ada,group:sales`. It is saved together
    /// with an allow rule for them.
    share: String,
}

/// Registers a server. The vault encrypts the values of headers and environment variables.
#[utoipa::path(
    post, path = "/api/v1/servers", tag = "servers", params(RegistrationQuery), request_body = NewServer,
    responses((status = 201, body = ServerDetail))
)]
pub(super) async fn register_server(
    State(state): State<ApiState>,
    caller: Caller,
    headers: HeaderMap,
    ApiQuery(query): ApiQuery<RegistrationQuery>,
    DocumentJson(mut new): DocumentJson<NewServer>,
) -> ApiResult<Response> {
    let shared = NewServerSharing::of(&state, &caller, &query.share)?;
    prepare(&state, &mut new).await?;
    let subject = new.name.clone().unwrap_or_default();
    let entered = entered_in(&new);
    state.access.finish_removals().await?;
    let audited = state.auditing(&caller, "server.register", &subject);
    let registered = state
        .registry
        .register_with(new, shared.rules.clone(), &caller.principal)
        .await;
    audited.ended(&registered);
    let registered = registered?;
    let name = registered.name.clone();
    forget_former(&state, &name).await?;
    let location = format!("{}/api/v1/servers/{name}", state.address.path_for(&headers));
    let location = HeaderValue::from_str(&location).unwrap_or(HeaderValue::from_static("/"));
    let mut detail = detail_of(&state, &name, &caller).await?;
    let mut warnings = state
        .installer
        .sandbox_warnings(&registered, entered.clone())
        .await;
    warnings.extend(shared.warnings(&state, &caller, &[name]).await);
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

pub(super) fn entered_in(new: &NewServer) -> EnteredValues {
    let command = new.command.as_deref().unwrap_or_default();
    EnteredValues::of_command(command, &new.args, new.cwd.as_deref(), new.env.clone())
}

/// Removes the owners of a former server of this name, if its removal was interrupted.
pub(super) async fn forget_former(state: &ApiState, name: &ServerName) -> ApiResult<()> {
    state.access.forget_server(name.as_str()).await?;
    Ok(())
}

/// The check of a change.
#[derive(Debug, Default, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(super) struct ChangeQuery {
    /// Time in milliseconds to wait for the start of a working server that gets another command or URL, not counting the
    /// installation of packages. If it does not start, it gets its former command or URL, with its secrets, and the change
    /// fails. Default: 0, which saves without a check.
    wait_ms: u64,
}

/// Whether a request may wait for the start of a server, which has its own timeout.
pub fn may_wait_for_start(request: &Request) -> bool {
    let route = request.extensions().get::<MatchedPath>().map(MatchedPath::as_str);
    let is_change = route == Some("/api/v1/servers/{name}") && request.method() == Method::PATCH;
    (is_change || route == Some("/api/v1/servers/import")) && request.uri().query().is_some()
}

/// Changes a server. Absent fields keep their values.
#[utoipa::path(
    patch, path = "/api/v1/servers/{name}", tag = "servers", params(("name" = ServerName, Path), ChangeQuery),
    request_body = ServerPatch, responses((status = 200, body = ServerDetail))
)]
pub(super) async fn change_server(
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
    let shared_data = sharing::warning_on_shared_data(&state, name.as_str());
    let working = WorkingServers::before_change(&state, Some(&name));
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
    working.remember(&state).await;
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
    if shared_data.is_none() && state.upstreams.gate().is_shared(&name) {
        warnings.extend(sharing::warning_on_shared_data(&state, name.as_str()));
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
pub(super) async fn remove_server(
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
