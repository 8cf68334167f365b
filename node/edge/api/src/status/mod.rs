//! The status of the node.

pub(crate) mod cluster;
mod confinement;
pub(crate) mod descendant_keys;
pub(crate) mod findings;
pub(crate) mod offers;
mod settings;
pub(crate) mod setup;
pub(crate) mod sharing;
pub(crate) mod sponsored_keys;
mod syncs;
mod upgrade_steps;
pub(crate) mod warnings;
pub(crate) mod withdrawal;

use std::time::Duration;

use axum::{Json, extract::State};
use troupe_edge::{Caller, certificates::CertificateStore};
use troupe_multimodal::speech::language::LanguageHint;
use troupe_protocol::access::Principal;
use troupe_protocol::health::HealthStatus;
use troupe_protocol::{
    api::{ActorCounts, NodeStatus, Remedy, Warning, WarningCode, WarningScope},
    cluster::ClusterStatus,
    console::Attention,
    observe::{ActorReport, ActorStatus},
    server::{Audience, Operation, StatusCounts, name::BUILTIN_SERVER},
};
use troupe_runtime::warnings::of_offline_servers;
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::state::ApiState;
use cluster::counts_of;
use warnings::shared_warnings;

pub use offers::offer_to_history;
pub use settings::serve_settings;
pub use warnings::{own_warnings, unencrypted_warning};
pub use withdrawal::serve_withdrawals;

/// The built-in server is available whenever the node is.
pub const BUILTIN_STATUS: HealthStatus = HealthStatus::Online;
/// Maximum number of unreadable records in the status.
const UNREADABLE_SHOWN_MAX: usize = 100;

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .routes(routes!(show_status))
        .routes(routes!(settings::show_settings))
        .routes(routes!(upgrade_steps::list_upgrade_steps))
}

/// Returns the node's status and warnings.
#[utoipa::path(
    get, path = "/api/v1/status", tag = "node",
    params(("node" = Option<String>, Query, description = "name or ID of a member; default: this node")),
    responses((status = 200, body = NodeStatus))
)]
async fn show_status(State(state): State<ApiState>, caller: Caller) -> Json<NodeStatus> {
    let mut status = status_of(&state).await;
    let findings = warnings_for(&state, &caller.principal).await;
    status
        .warnings
        .extend(findings.into_iter().map(|found| found.warning));
    status.warnings.sort_by_key(Warning::harm_order);
    Json(status)
}

/// The warnings that only a person who asks gets: they depend on what the principal may know, or need all nodes.
pub(crate) async fn warnings_for(state: &ApiState, principal: &Principal) -> Vec<Attention> {
    let mut warnings = findings::warnings(state, principal).await;
    warnings.extend(descendant_keys::warnings(state, principal).await);
    let (settings, balance, memory, takeovers) = tokio::join!(
        settings::warning(state),
        state.placement.balance_note(),
        state.placement.memory_warnings(),
        state.placement.takeover_warnings()
    );
    warnings.extend(memory);
    warnings.extend(takeovers);
    warnings.extend(settings);
    warnings.extend(balance);
    warnings.extend(confinement::warnings(state).await);
    let mut found = syncs::warnings(state, principal);
    found.extend(warnings.into_iter().map(Attention::from));
    found
}

/// A new node first copies the cluster's data.
const JOINED_TIMEOUT: Duration = Duration::from_secs(600);
const JOINED_POLL: Duration = Duration::from_millis(250);

/// What an operator should know when this node has joined. Waits until it has said which servers it can run.
pub async fn notes_on_join(state: &ApiState) -> Vec<Warning> {
    let is_up = || {
        state
            .cluster
            .membership()
            .eligible()
            .any(|member| member.id == state.node_id)
    };
    let patience = troupe_runtime::Deadline::within(JOINED_TIMEOUT);
    while !is_up() && !patience.is_over() {
        tokio::time::sleep(JOINED_POLL).await;
    }
    let mut notes = Vec::from_iter(cluster::two_nodes_note(&state.cluster.membership()));
    if state.placement.plan_rebalance(true, &[]).await.is_ok() {
        notes.extend(state.placement.balance_note().await);
    }
    notes
}

/// Combines the published states of the node's parts.
pub async fn status_of(state: &ApiState) -> NodeStatus {
    let mut status = status_within(state, &state.cluster.status().await).await;
    status
        .warnings
        .extend(call_warnings(state).await.into_iter().map(|found| found.warning));
    status.warnings.sort_by_key(Warning::harm_order);
    let failing = state.history.failing_servers().await;
    let registry = state.registry.view();
    let health = state.health.view();
    for name in failing {
        let server = registry.summary(&name, &health, Audience::Others);
        match server.map(|server| server.status) {
            None if name == BUILTIN_SERVER => status.servers_failing.add(BUILTIN_STATUS),
            Some(checked) if checked.is_shown_as_failing(true) => status.servers_failing.add(checked),
            _ => {}
        }
    }
    status
}

/// The warnings about the calls of the whole cluster.
pub(super) async fn call_warnings(state: &ApiState) -> Vec<Attention> {
    match state.history.warnings().await {
        Ok(warnings) => warnings,
        Err(error) => {
            let warning = Warning::new(
                WarningCode::HistoryUnavailable,
                WarningScope::Node,
                "Failed calls raise no warning",
                error.to_string(),
            );
            let remedy = Remedy::manual(
                "Repair the disk",
                "make sure that the node can write to its data folder",
            );
            vec![warning.with_remedy(remedy).into()]
        }
    }
}

/// As [`status_of`], with a known status of the cluster, and without warnings about calls.
pub async fn status_within(state: &ApiState, cluster: &ClusterStatus) -> NodeStatus {
    let mut warnings = shared_warnings(state, cluster).await;
    let reports = state.system.directory().reports();
    let index = state.router.status();
    let registry = state.registry.view();
    let health = state.health.view();
    let mut servers = registry.status_counts(&health);
    servers.add(BUILTIN_STATUS);
    warnings.extend(own_warnings(state, &reports));
    warnings.extend(of_offline_servers(&registry.offline(&health)));
    let is_exposed = |operation: &Operation| operation.is_process() && operation.sandbox.is_none();
    let mut unreadable = state.store.inspector().unreadable_records().unwrap_or_default();
    let unreadable_total = u32::try_from(unreadable.len()).unwrap_or(u32::MAX);
    unreadable.truncate(UNREADABLE_SHOWN_MAX);
    warnings.sort_by_key(Warning::harm_order);
    NodeStatus {
        node_id: state.node_id,
        node_name: state.node_name.to_string(),
        cluster: counts_of(cluster),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        uptime_ms: state.started.elapsed().as_millis() as u64,
        ready: state.is_ready(),
        warnings,
        model: index.model,
        hearing: state.speech.hears(LanguageHint::Usual),
        speaking: state.speech.speaks(),
        reading: state.vision.reads(),
        planner: index.planner,
        index: index.progress,
        servers,
        servers_failing: StatusCounts::default(),
        servers_without_sandbox: registry
            .enabled()
            .filter(|entry| is_exposed(&entry.operation))
            .count() as u32,
        actors: count(&reports),
        calls_in_flight: state.upstreams.calls_in_flight() as u64,
        dead_letters: state.system.dead_letters().total(),
        certificate: state.certificates.as_ref().map(CertificateStore::status),
        unreadable_records: unreadable,
        unreadable_records_total: unreadable_total,
    }
}

fn count(reports: &[ActorReport]) -> ActorCounts {
    let mut counts = ActorCounts::default();
    for report in reports
        .iter()
        .filter(|report| report.status != ActorStatus::Stopped)
    {
        counts.total += 1;
        counts.restarts += report.restarts;
        counts.messages_waiting += report.mailbox_depth;
        match report.status {
            ActorStatus::Busy => counts.busy += 1,
            ActorStatus::Suspended => counts.suspended += 1,
            ActorStatus::Restarting => counts.restarting += 1,
            _ => {}
        }
    }
    counts
}
