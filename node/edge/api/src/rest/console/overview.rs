//! The nodes, servers and warnings of the whole cluster.

use std::cmp::Reverse;

use axum::{Json, extract::State};
use troupe_edge::Caller;
use troupe_protocol::{
    api::{Severity, Warning},
    cluster::{ClusterStatus, ClusterWarning, MemberState},
    console::{Attention, NodeFigures, NodeOverview, Overview, ServerPlace},
    health::HealthStatus,
    server::Audience,
    text::shortened,
};

use crate::disk::DiskSpace;
use crate::everywhere::{Scope, as_it_is};
use crate::metrics::process;
use crate::state::ApiState;
use crate::status;
use crate::status::cluster::warnings_of;

const WARNINGS_MAX: usize = 100;
const REASON_CHARS_MAX: usize = 300;

/// Returns the nodes with their resources, the node of each server, and the warnings of the whole cluster. For one
/// node, only the figures and warnings of that node.
#[utoipa::path(
    get, path = "/api/v1/overview", tag = "observation",
    params(("node" = Option<String>, Query, description = "name or ID of a member, or all (default)")),
    responses((status = 200, body = Overview))
)]
pub(super) async fn show_overview(
    State(state): State<ApiState>,
    caller: Caller,
    scope: Scope,
) -> Json<Overview> {
    let others = scope.ask_others::<Overview>(&state, &caller, as_it_is).await;
    let (mut overview, mut figures) = (Overview::default(), vec![(state.node_id, figures(&state))]);
    let own = status::own_warnings(&state, &state.system.directory().reports());
    let mut of_nodes: Vec<Attention> = own.into_iter().take(WARNINGS_MAX).map(Attention::from).collect();
    of_nodes
        .iter_mut()
        .for_each(|found| found.node = Some(state.node_id));
    for (node, other) in others.answers {
        figures.extend(
            other
                .nodes
                .into_iter()
                .find_map(|member| Some((node, member.figures?))),
        );
        of_nodes.extend(other.warnings);
    }
    let (membership, lost) = (state.cluster.membership(), state.cluster.lost_members());
    let leader = state.cluster.log().and_then(|log| log.status().leader);
    overview.nodes.extend(membership.members.values().map(|member| {
        NodeOverview {
            id: member.id,
            name: member.name.to_string(),
            state: if lost.contains(&member.id) {
                MemberState::Down
            } else {
                member.state
            },
            is_leader: leader == Some(member.id) && !lost.contains(&member.id),
            is_self: member.id == state.node_id,
            url: member.url(state.certificates.is_some()),
            figures: figures
                .iter()
                .find(|(node, _)| *node == member.id)
                .map(|(_, figures)| figures.clone()),
        }
    }));
    overview.nodes.sort_by(|a, b| a.name.cmp(&b.name));
    if matches!(scope, Scope::Everywhere { .. }) {
        overview.warnings = of_cluster(&state, state.cluster.status().await);
        overview.warnings.extend(status::call_warnings(&state).await);
        let findings = status::findings::warnings(&state, &caller.principal).await;
        overview
            .warnings
            .extend(findings.into_iter().map(Attention::from));
        add_servers(&state, Audience::of(&caller.principal), &mut overview);
    }
    of_nodes.sort_by_key(|found| found.node);
    overview
        .warnings
        .extend(without_repetitions(&of_nodes, figures.len()));
    overview
        .warnings
        .sort_by_key(|found| Reverse(found.warning.severity));
    overview.warnings.truncate(WARNINGS_MAX);
    Json(overview)
}

fn figures(state: &ApiState) -> NodeFigures {
    NodeFigures {
        uptime_ms: state.started.elapsed().as_millis() as u64,
        cpu_seconds: process::cpu_seconds(),
        memory_bytes: process::memory_bytes("VmRSS:"),
        disk_free_bytes: DiskSpace::of(state.store.folder()).map(|disk| disk.free_bytes),
        sessions: state.sessions.open_count() as u32,
        conversations: state.conversations.active_count() as u32,
        actors: state.system.directory().len() as u32,
        last_backup_at: state.backups.last().written_at,
    }
}

/// A warning that each of several nodes has is one warning of the cluster, unless it is about an actor.
fn without_repetitions(all: &[Attention], nodes: usize) -> Vec<Attention> {
    let merged = all.iter().filter_map(|found| {
        let mut same = all.iter().filter(|other| other.warning == found.warning);
        match nodes > 1 && !found.warning.subject.contains('/') && same.clone().count() == nodes {
            true => (same.next()?.node == found.node).then(|| found.warning.clone().into()),
            false => Some(found.clone()),
        }
    });
    merged.collect()
}

fn of_cluster(state: &ApiState, mut cluster: ClusterStatus) -> Vec<Attention> {
    // A missing node is one problem.
    if cluster
        .warnings
        .iter()
        .any(|warning| matches!(warning, ClusterWarning::MemberDown { .. }))
    {
        cluster
            .warnings
            .retain(|warning| !matches!(warning, ClusterWarning::UnderReplicated { .. }));
    }
    let warnings = status::link_warnings(state, &cluster).chain(warnings_of(&cluster));
    let warnings = warnings.chain(status::held_tools_warning(&state.guards.held()));
    warnings
        .chain(status::sharing::advice(state))
        .chain(state.catalogs.warnings())
        .chain(state.placement.warnings())
        .chain(status::setup::warnings(state))
        .map(Attention::from)
        .collect()
}

fn add_servers(state: &ApiState, audience: Audience, overview: &mut Overview) {
    let (registry, health, membership) = (
        state.registry.view(),
        state.health.view(),
        state.cluster.membership(),
    );
    for entry in registry.enabled() {
        let (name, report) = (entry.name.to_string(), health.get(&entry.name));
        let is_failing = overview
            .warnings
            .iter()
            .any(|found| found.warning.code == Warning::CALLS_FAILING && found.warning.subject == name);
        if let Some(report) = report.filter(|report| report.status == HealthStatus::Offline) {
            let reason = report.last_error.as_deref().unwrap_or("no response");
            let reason = audience.message(reason, entry.operation.transport.as_ref());
            // Its calls fail for the same reason.
            overview.warnings.retain(|found| found.warning.subject != name);
            overview.warnings.push(Attention::from(Warning {
                code: "servers_offline".to_owned(),
                severity: Severity::Warning,
                text: format!("{name} is offline: {}", shortened(&reason, REASON_CHARS_MAX)),
                subject: name.clone(),
            }));
        }
        overview.servers.push(ServerPlace {
            is_failing,
            name,
            status: report.map(|report| report.status).unwrap_or_default(),
            node: state.upstreams.node_of(&entry.name, &membership),
        });
    }
}
