//! Whether a server works: connection tests, health checks, restarts, and the history.

use std::time::Duration;

use axum::{Json, extract::State};
use troupe_cluster::propagation::{IndexChange, note_index_change};
use troupe_edge::extract::DocumentJson;
use troupe_edge::{ApiPath, ApiResult, Caller};
use troupe_outbound::{ConnectOptions, EraPolicy};
use troupe_protocol::{
    health::{HealthHistory, HealthReport, TestReport},
    server::{Audience, Libraries, McpGeneration, NewServer, Operation, ServerName, Sharing},
};
use troupe_registry::{RegistryError, changed_sandbox, transport_to_test};
use troupe_runtime::Deadline;

use super::changes::entered_in;
use super::descriptions::prepare;
use super::details::detail_of;
use super::names::{named, resolve_server_name, shown};
use crate::state::ApiState;

/// Tests the connection to a server without registering it. If the connection fails, the request still succeeds, and
/// the report contains the error.
#[utoipa::path(
    post, path = "/api/v1/servers/test", tag = "servers", request_body = NewServer,
    responses((status = 200, body = TestReport))
)]
pub(super) async fn test_server(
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
    let outcome = match report.unmasked_failure.take() {
        Some(failure) => Err(failure
            .for_audience(Audience::Others, Some(&transport))
            .to_string()),
        None if report.ok => Ok(()),
        None => Err("the server did not respond".to_owned()),
    };
    audited.ended(&outcome);
    Ok(Json(report))
}

/// Runs a health check of a registered server immediately.
#[utoipa::path(
    post, path = "/api/v1/servers/{name}/probe", tag = "servers", params(("name" = ServerName, Path)),
    responses((status = 200, body = HealthReport))
)]
pub(super) async fn probe_server(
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
pub(super) async fn restart_server(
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
pub(super) async fn show_history(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
) -> ApiResult<Json<HealthHistory>> {
    Ok(Json(state.health.history(&shown(&state, &caller, &name).await?)))
}
