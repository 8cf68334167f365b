//! The nodes, servers and warnings of the whole cluster.

use axum::{Json, extract::State};
use troupe_edge::Caller;
use troupe_monitoring::history::outage_warning;
use troupe_protocol::{
    cluster::MemberState,
    console::{Attention, NodeFigures, NodeOverview, Overview, ServerPlace},
    error::Code,
    server::Audience,
};

use super::root_causes::without_effects;
use crate::disk::DiskSpace;
use crate::everywhere::{RequestScope, as_it_is};
use crate::metrics::process;
use crate::state::ApiState;
use crate::status;
use crate::status::offers::{offer_without_tools, with_unenforceable_hosts};
use crate::status::warnings::shared_warnings;

const WARNINGS_MAX: usize = 100;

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
    scope: RequestScope,
) -> Json<Overview> {
    let others = scope.ask_others::<Overview>(&state, &caller, as_it_is).await;
    let mut overview = Overview::default();
    let mut figures = vec![(state.node_id, figures(&state))];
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
    let membership = state.cluster.membership();
    let lost = state.cluster.lost_members();
    let leader = state.cluster.log().and_then(|log| log.status().leader);
    let mut drained = Vec::new();
    // Only the status knows, and it asks all nodes.
    if membership
        .members
        .values()
        .any(|member| member.state == MemberState::Draining)
    {
        let members = state.cluster.status().await.members.into_iter();
        drained.extend(
            members
                .filter(|status| status.is_drained)
                .map(|status| status.member.id),
        );
    }
    overview.nodes.extend(membership.members.values().map(|member| {
        NodeOverview {
            id: member.id,
            name: member.name.to_string(),
            state: if lost.contains(&member.id) {
                MemberState::Down
            } else {
                member.state
            },
            is_drained: drained.contains(&member.id),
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
    if matches!(scope, RequestScope::Everywhere { .. }) {
        let shared = shared_warnings(&state, &state.cluster.status().await).await;
        overview.warnings.extend(shared.into_iter().map(Attention::from));
        overview.warnings.extend(status::call_warnings(&state).await);
        let findings = status::warnings_for(&state, &caller.principal).await;
        overview.warnings.extend(findings);
        add_servers(&state, &caller, &mut overview).await;
    }
    of_nodes.sort_by_key(|found| found.node);
    overview
        .warnings
        .extend(without_repetitions(&of_nodes, figures.len()));
    overview.warnings = without_effects(&overview.warnings, state.node_id);
    // A warning with an ID is about some calls, and an outage about all.
    overview
        .warnings
        .sort_by_key(|found| (found.warning.harm_order(), found.id.is_some()));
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
        conversations: state.conversations.local_actors().active_count() as u32,
        actors: state.system.directory().len() as u32,
        last_backup_at: state.backups.last().written_at,
    }
}

/// A warning that each of several nodes has is one warning of the cluster, unless it is about an actor.
fn without_repetitions(all: &[Attention], nodes: usize) -> Vec<Attention> {
    let merged = all.iter().filter_map(|found| {
        let mut same = all.iter().filter(|other| other.warning == found.warning);
        if nodes > 1 && !found.warning.subject.contains('/') && same.clone().count() == nodes {
            (same.next()?.node == found.node).then(|| found.warning.clone().into())
        } else {
            Some(found.clone())
        }
    });
    merged.collect()
}

async fn add_servers(state: &ApiState, caller: &Caller, overview: &mut Overview) {
    let audience = Audience::of(&caller.principal);
    let without_hosts = with_unenforceable_hosts(state, caller).await;
    let failing = state.history.failing_servers().await;
    let health = state.health.view();
    let membership = state.cluster.membership();
    for entry in state.registry.view().enabled() {
        let name = entry.name.as_str();
        let report = health.get(&entry.name);
        if let Some(report) = report.filter(|report| report.has_outage()) {
            let transport = entry.operation.transport.as_ref();
            let failure = report
                .last_failure()
                .map(|failure| failure.for_audience(audience, transport));
            let mut offer = offer_without_tools(state, entry);
            offer.cannot_allow_hosts = without_hosts.contains(&entry.name);
            let outage = outage_warning(name, &offer, report, failure);
            // Failed calls open the circuit. Any other outage is the reason why they fail.
            if !failing.contains(name) || outage.cause != Some(Code::CircuitOpen.to_string()) {
                overview.warnings.retain(|found| found.warning.subject != name);
                overview.warnings.push(outage);
            }
        }
        overview.servers.push(ServerPlace {
            name: name.to_owned(),
            is_failing: failing.contains(name),
            status: report.map(|report| report.status).unwrap_or_default(),
            node: state.upstreams.node_of(&entry.name, &membership),
        });
    }
}
