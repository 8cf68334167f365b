//! The import of servers from the files of other programs.

use std::time::Duration;

use axum::{Extension, Json, extract::State};
use http::HeaderMap;
use serde::Deserialize;
use troupe_catalog::PACKAGE_RECIPES;
use troupe_cluster::propagation::{IndexChange, note_dry_run, note_index_change};
use troupe_edge::{ApiJson, ApiQuery, ApiResult, Caller};
use troupe_protocol::server::{ImportReport, ImportSource};
use troupe_registry::ImportContext;
use utoipa::IntoParams;

use super::former::WorkingServers;
use crate::rest::access::granting::NewServerSharing;
use crate::state::ApiState;
use crate::status::findings::ChangeWarnings;

#[derive(Debug, Default, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(super) struct ImportQuery {
    /// Time in milliseconds to wait for the start of a working server that gets another command or URL, not counting the
    /// installation of packages. If it does not start, it gets its former command or URL, with its secrets, and its entry is
    /// rejected. Default: 0, which saves without a check.
    wait_ms: u64,
    /// Callers that may use the imported servers too, comma-separated, such as `user:ada,group:sales`. Each new server is saved together
    /// with an allow rule for them.
    share: String,
}

/// Imports servers from the configuration file of an MCP client, or from entries of an MCP registry. The report names the
/// entries that were not imported, and the secrets that the servers still need.
#[utoipa::path(
    post, path = "/api/v1/servers/import", tag = "servers", params(ImportQuery), request_body = ImportSource,
    responses((status = 200, body = ImportReport))
)]
pub(super) async fn import_servers(
    State(state): State<ApiState>,
    caller: Caller,
    headers: HeaderMap,
    ApiQuery(query): ApiQuery<ImportQuery>,
    ApiJson(source): ApiJson<ImportSource>,
) -> ApiResult<(Extension<ChangeWarnings>, Json<ImportReport>)> {
    let shared = NewServerSharing::of(&state, &caller, &query.share)?;
    let mut context = import_context(&state, &headers);
    context.accompanying = shared.rules.clone();
    if source.sandbox {
        context.sandbox_limits = state.installer.sandbox_limits().await;
    }
    if source.dry_run {
        note_dry_run();
        let report = state.registry.import(source, context, &caller.principal).await;
        return Ok((Extension(ChangeWarnings(Vec::new())), Json(report?)));
    }
    let format = source.format.map_or("detected", <&'static str>::from);
    state.access.finish_removals().await?;
    let audited = state.auditing(&caller, "server.import", format);
    let by = &caller.principal;
    let working = WorkingServers::before_change(&state, None);
    let report = if query.wait_ms > 0 {
        let wait = Duration::from_millis(query.wait_ms);
        state
            .installer
            .import_checked(source, context, by, wait, &state.health)
            .await
    } else {
        state
            .registry
            .import(source, context, by)
            .await
            .map_err(Into::into)
    };
    audited.ended(&report);
    working.remember(&state).await;
    note_index_change(IndexChange::Servers);
    let report = report?;
    let existing = [&report.updated_names[..], &report.skipped_names].concat();
    shared.add_existing(&state, &caller, &existing).await?;
    let all = [&report.names[..], &report.skipped_names].concat();
    let warnings = shared.warnings(&state, &caller, &all).await;
    Ok((Extension(ChangeWarnings(warnings)), Json(report)))
}

/// Variables that placeholders in imported files may take from the node. None of them is a secret.
const SHARED_VARIABLES: [&str; 9] = [
    "APPDATA",
    "HOME",
    "LANG",
    "LOCALAPPDATA",
    "LOGNAME",
    "PATH",
    "SHELL",
    "USER",
    "USERPROFILE",
];

fn import_context(state: &ApiState, headers: &HeaderMap) -> ImportContext {
    let address = &state.address;
    let variables = SHARED_VARIABLES.iter();
    let variables = variables.filter_map(|name| Some(((*name).to_owned(), std::env::var(name).ok()?)));
    ImportContext {
        node_urls: vec![address.url(), address.local_url(), address.url_for(headers)],
        variables: variables.collect(),
        recipes: &PACKAGE_RECIPES,
        ..ImportContext::default()
    }
}
