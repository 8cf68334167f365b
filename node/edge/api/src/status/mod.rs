//! The status of the node.

pub(crate) mod cluster;
pub(crate) mod findings;
pub(crate) mod setup;
pub(crate) mod sharing;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use axum::{Json, extract::State};
use troupe_backup::LastBackup;
use troupe_edge::{Caller, certificates::CertificateStore};
use troupe_models::speech::language::Spoken;
use troupe_monitoring::history::{Offer, Offers};
use troupe_protocol::health::HealthStatus;
use troupe_protocol::{
    api::{ActorCounts, NodeStatus, Severity, Warning},
    cluster::{ClusterStatus, LinkState},
    console::Attention,
    error::Code,
    observe::{ActorReport, ActorStatus},
    record::UnreadableRecord,
    server::{Audience, Operation, ServerName, StatusCounts, name::BUILTIN_SERVER},
};
use troupe_runtime::warnings::{of_offline_servers, warnings};
use troupe_secrets::vault::VaultError;
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::capacity::{self, Usage};
use crate::disk::DiskSpace;
use crate::state::ApiState;
use cluster::{counts_of, warnings_of};

/// Warning for a node that serves plain HTTP on a network.
pub const UNENCRYPTED: &str = "clients send keys and receive answers without encryption; set \
                               edge.tls.certificate_file, or use a proxy with TLS and add its host to \
                               edge.hosts_allowed";
/// The built-in server is available whenever the node is.
pub const BUILTIN_STATUS: HealthStatus = HealthStatus::Online;
/// Maximum number of unreadable records in the status.
const UNREADABLE_SHOWN_MAX: usize = 100;
/// Maximum number of servers that a warning names.
const SERVERS_SHOWN_MAX: usize = 5;

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new().routes(routes!(show_status))
}

/// Returns the node's status and warnings.
#[utoipa::path(
    get, path = "/api/v1/status", tag = "node",
    params(("node" = Option<String>, Query, description = "name or ID of a member; default: this node")),
    responses((status = 200, body = NodeStatus))
)]
async fn show_status(State(state): State<ApiState>, caller: Caller) -> Json<NodeStatus> {
    let mut status = status_of(&state).await;
    status
        .warnings
        .extend(findings::warnings(&state, &caller.principal).await);
    status.warnings.sort_by_key(|warning| Reverse(warning.severity));
    Json(status)
}

/// Combines the published states of the node's parts.
pub async fn status_of(state: &ApiState) -> NodeStatus {
    let mut status = status_within(state, &state.cluster.status().await);
    status
        .warnings
        .extend(call_warnings(state).await.into_iter().map(|found| found.warning));
    status.warnings.sort_by_key(|warning| Reverse(warning.severity));
    let failing = state.history.failing_servers().await;
    let (registry, health) = (state.registry.view(), state.health.view());
    for name in failing {
        let server = registry.summary(&name, &health, Audience::Others);
        match server.map(|server| server.status) {
            None if name == BUILTIN_SERVER => status.servers_failing.add(BUILTIN_STATUS),
            None | Some(HealthStatus::Offline | HealthStatus::Disabled) => {}
            Some(checked) => status.servers_failing.add(checked),
        }
    }
    status
}

/// Tells the judge of calls which servers and tools exist.
pub fn offer_to_history(state: &ApiState) {
    let weak = state.downgrade();
    let offers = move || weak.upgrade().as_ref().map(offers_of).unwrap_or_default();
    state.history.follow_offers(Box::new(offers));
}

fn offers_of(state: &ApiState) -> Offers {
    let mut tools: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for tool in state.router.all_tools() {
        tools
            .entry(tool.server.to_string())
            .or_default()
            .insert(tool.name.clone());
    }
    let mut offers = Offers::from([(BUILTIN_SERVER.to_owned(), Offer::default())]);
    for entry in state.registry.view().enabled() {
        // Each personal account has its own list.
        let has_one_list = !state.upstreams.has_personal_accounts(&entry.name);
        let offer = Offer {
            has_long_calls: entry.operation.has_long_calls(),
            since_us: entry.created_at.as_jiff().as_microsecond(),
            tools: tools
                .remove(entry.name.as_str())
                .filter(|_| has_one_list)
                .unwrap_or_default(),
        };
        offers.insert(entry.name.to_string(), offer);
    }
    offers
}

/// The warnings about the calls of the whole cluster.
pub(super) async fn call_warnings(state: &ApiState) -> Vec<Attention> {
    match state.history.warnings().await {
        Ok(warnings) => warnings,
        Err(error) => vec![Attention::from(Warning {
            code: "history_unavailable".to_owned(),
            severity: Severity::Warning,
            text: error.to_string(),
            subject: String::new(),
        })],
    }
}

/// The warnings that other nodes may not have, most severe first.
pub fn own_warnings(state: &ApiState, reports: &[ActorReport]) -> Vec<Warning> {
    let mut warnings = warnings(reports, &state.router.status().model);
    warnings.extend(troupe_edge::withdrawals::warning(state));
    warnings.extend(cut_warning(state));
    warnings.extend(backup_warning(&state.backups.last()));
    warnings.extend(state.compaction.warning());
    warnings.extend(DiskSpace::of(state.store.folder()).and_then(DiskSpace::warning));
    warnings.extend(capacity::usage(state).into_iter().filter_map(Usage::warning));
    warnings.extend(state.vault.sources().outages().filter_map(secret_source_warning));
    warnings.extend(state.vault.lacks_key().then(absent_key_warning));
    warnings.extend(state.lasting_keys_warning());
    warnings.extend(setup::other_files_warning(state));
    warnings.extend(state.language_model.warnings());
    warnings.extend(state.events.webhook_warning());
    warnings.extend(state.events.delivery_warnings());
    match &state.certificates {
        Some(certificates) => warnings.extend(certificates.warnings(jiff::Timestamp::now())),
        None => warnings.extend(state.config.edge.is_unencrypted().then(unencrypted_warning)),
    }
    warnings.extend(unreadable_warning(
        &state.store.unreadable_records().unwrap_or_default(),
    ));
    warnings.sort_by_key(|warning| Reverse(warning.severity));
    warnings
}

pub(super) fn link_warnings(state: &ApiState, cluster: &ClusterStatus) -> impl Iterator<Item = Warning> {
    timings_warning(cluster)
        .into_iter()
        .chain(distance_warning(state, cluster))
}

/// As [`status_of`], with a known status of the cluster, and without warnings about calls.
pub fn status_within(state: &ApiState, cluster: &ClusterStatus) -> NodeStatus {
    let reports = state.system.directory().reports();
    let index = state.router.status();
    let (registry, health) = (state.registry.view(), state.health.view());
    let mut servers = registry.status_counts(&health);
    servers.add(BUILTIN_STATUS);
    let mut warnings = own_warnings(state, &reports);
    warnings.extend(link_warnings(state, cluster).chain(warnings_of(cluster)));
    warnings.extend(of_offline_servers(&registry.offline(&health)));
    warnings.extend(held_tools_warning(&state.guards.held()));
    warnings.extend(sharing::advice(state));
    warnings.extend(state.catalogs.warnings());
    warnings.extend(state.placement.warnings());
    warnings.extend(setup::warnings(state));
    let is_exposed = |operation: &Operation| operation.is_process() && operation.sandbox.is_none();
    let mut unreadable = state.store.unreadable_records().unwrap_or_default();
    let unreadable_total = u32::try_from(unreadable.len()).unwrap_or(u32::MAX);
    unreadable.truncate(UNREADABLE_SHOWN_MAX);
    warnings.sort_by_key(|warning| Reverse(warning.severity));
    NodeStatus {
        node_id: state.node_id,
        node_name: state.node_name.to_string(),
        cluster: counts_of(cluster),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        uptime_ms: state.started.elapsed().as_millis() as u64,
        ready: state.is_ready(),
        warnings,
        model: index.model,
        hearing: state.speech.hears(Spoken::Usual),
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

/// Not a `ClusterWarning`, because clients of 0.3 cannot read a new kind of those.
fn cut_warning(state: &ApiState) -> Option<Warning> {
    let peer = state.cluster.name_of(state.cluster.cut()?.peer);
    Some(Warning {
        code: "link_down".to_owned(),
        severity: Severity::Error,
        text: format!(
            "node {} has no connection to node {peer}, so it is not ready and other nodes take over its work; check \
             the network between the two",
            state.node_name
        ),
        subject: String::new(),
    })
}

/// Names the farthest node, if the timings do not suit it.
fn distance_warning(state: &ApiState, cluster: &ClusterStatus) -> Option<Warning> {
    let members = cluster.members.iter().map(|known| &known.member);
    let distances = members.filter_map(|member| Some((state.cluster.distance(member.id)?, &member.name)));
    let (distance, name) = distances.max()?;
    let round_trip_ms = distance.as_millis() as u64;
    let timing = state.config.cluster.timing();
    let (round_trip_ms_max, advised) = (timing.round_trip_ms_max(), timing.for_round_trip(round_trip_ms));
    (round_trip_ms > round_trip_ms_max).then(|| Warning {
        code: Warning::DISTANT_NODE.to_owned(),
        severity: Severity::Warning,
        text: format!(
            "a round trip to node {name} takes {round_trip_ms} ms, but the timings of the cluster allow \
             {round_trip_ms_max} ms, so elections and leases may fail. Stop all nodes, and set \
             cluster.election_timeout_ms to {} and cluster.stall_tolerance_ms to {} on each",
            advised.election_timeout_ms, advised.stall_tolerance_ms
        ),
        subject: String::new(),
    })
}

/// Nodes with different timings refuse their link, which otherwise looks like a fault of the network.
fn timings_warning(cluster: &ClusterStatus) -> Option<Warning> {
    let code = Code::ClusterSettingsDiffer.to_string();
    cluster.members.iter().find_map(|known| {
        let link = known.link.as_ref().filter(|link| link.state != LinkState::Up)?;
        let reason = link.last_error.as_ref().filter(|error| error.contains(&code))?;
        Some(Warning {
            code: Warning::TIMINGS_DIFFER.to_owned(),
            severity: Severity::Error,
            text: format!(
                "node {} has other timings than this node: {reason}",
                known.member.name
            ),
            subject: String::new(),
        })
    })
}

fn unreadable_warning(records: &[UnreadableRecord]) -> Option<Warning> {
    let subject = match records.len() {
        0 => return None,
        1 => "1 stored record was".to_owned(),
        count => format!("{count} stored records were"),
    };
    Some(Warning {
        code: "unreadable_records".to_owned(),
        severity: Severity::Warning,
        text: format!(
            "{subject} skipped as unreadable. Upgrade this node, or export and remove unreadable records with `troupe \
             record`"
        ),
        subject: String::new(),
    })
}

pub(super) fn held_tools_warning(held: &BTreeMap<ServerName, u32>) -> Option<Warning> {
    let tools = match held.values().sum::<u32>() {
        0 => return None,
        1 => "1 tool is".to_owned(),
        count => format!("{count} tools are"),
    };
    let servers: Vec<&str> = held
        .keys()
        .take(SERVERS_SHOWN_MAX)
        .map(ServerName::as_str)
        .collect();
    let more = match held.len().saturating_sub(SERVERS_SHOWN_MAX) {
        0 => String::new(),
        more => format!(" and {more} more"),
    };
    Some(Warning {
        code: "tools_held".to_owned(),
        severity: Severity::Warning,
        text: format!(
            "{tools} hidden because their definitions have changed (servers: {}{more}). Compare the definitions with `troupe \
             guard changes`, and accept them with `troupe guard accept`",
            servers.join(", ")
        ),
        subject: String::new(),
    })
}

fn unencrypted_warning() -> Warning {
    Warning {
        code: "unencrypted".to_owned(),
        severity: Severity::Warning,
        text: UNENCRYPTED.to_owned(),
        subject: String::new(),
    }
}

fn backup_warning(last: &LastBackup) -> Option<Warning> {
    let failure = last.failure.as_ref()?;
    Some(Warning {
        code: "backup_failed".to_owned(),
        severity: Severity::Warning,
        text: format!("the scheduled backup failed ({failure})"),
        subject: String::new(),
    })
}

fn absent_key_warning() -> Warning {
    Warning {
        code: "secrets_key_absent".to_owned(),
        severity: Severity::Warning,
        text: VaultError::KeyAbsent.to_string(),
        subject: String::new(),
    }
}

fn secret_source_warning((name, outage): (&str, Option<String>)) -> Option<Warning> {
    Some(Warning {
        code: "secret_source_unavailable".to_owned(),
        severity: Severity::Warning,
        text: format!(
            "the secret source {name} is not available: {}; `troupe secret list` checks it again",
            outage?
        ),
        subject: String::new(),
    })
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

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn held_tools_are_a_warning_with_the_command_that_shows_them() {
        assert_eq!(held_tools_warning(&BTreeMap::new()), None);
        let held = BTreeMap::from([(ServerName::new("crm").unwrap(), 2)]);
        let text = held_tools_warning(&held).unwrap().text;
        assert!(
            text.starts_with("2 tools are hidden") && text.contains("crm"),
            "{text}"
        );
        assert!(text.contains("`troupe guard changes`"), "{text}");
    }
}
