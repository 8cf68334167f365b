//! Collects the warnings of the node's parts.

use std::collections::BTreeMap;
use std::path::PathBuf;

use troupe_backup::LastBackup;
use troupe_config::BackupConfig;
use troupe_monitoring::history::review_tool_changes;
use troupe_multimodal::{files::ModelRequirement, pool::LostModels};
use troupe_protocol::cluster::MemberState;
use troupe_protocol::{
    api::{Remedy, RemedyAction, Severity, Warning, WarningCode, WarningScope},
    cluster::{ClusterStatus, LinkState},
    error::Code,
    observe::ActorReport,
    record::UnreadableRecord,
    server::ServerName,
};
use troupe_runtime::clock;
use troupe_runtime::warnings::warnings;

use super::cluster::{
    address_warning, address_warnings_of_peers, drilled_warning, two_nodes_note, warnings_of,
};
use super::{setup, sharing, withdrawal};
use crate::capacity::{self, CapacityUsage};
use crate::disk::DiskSpace;
use crate::state::ApiState;

/// Maximum number of servers that a warning names.
const SERVERS_SHOWN_MAX: usize = 5;

/// The warnings that other nodes may not have, most harmful first.
pub fn own_warnings(state: &ApiState, reports: &[ActorReport]) -> Vec<Warning> {
    let node = (state.cluster.membership().members.len() > 1).then_some(state.node_name.as_str());
    let mut warnings = warnings(reports, &state.router.status().model, node);
    warnings.extend(troupe_edge::withdrawals::warning(state));
    warnings.extend(withdrawal::own_warning(state));
    warnings.extend(address_warning(&state.cluster));
    warnings.extend(state.placement.set_aside_warning());
    warnings.extend(backup_warning(&state.backups.last()));
    warnings.extend(unencrypted_backups_warning(&state.config.backup));
    warnings.extend(state.compaction.warning());
    warnings.extend(state.blobs.replicas().warning());
    warnings.extend(DiskSpace::of(state.store.folder()).and_then(DiskSpace::warning));
    warnings.extend(
        capacity::usage(state)
            .into_iter()
            .filter_map(CapacityUsage::warning),
    );
    warnings.extend(state.vault.sources().outages().filter_map(secret_source_warning));
    warnings.extend(state.vault.lacks_key().then(absent_key_warning));
    warnings.extend(state.scim_reports.warning());
    warnings.extend(setup::other_files_warning(state));
    warnings.extend(state.language_model.warnings());
    warnings.extend(broken_model_warnings(state));
    warnings.extend(state.events.webhook_warning());
    warnings.extend(state.events.audit_sender().delivery_warnings());
    match &state.certificates {
        Some(certificates) => warnings.extend(certificates.warnings(clock::precise())),
        None => warnings.extend(state.config.edge.is_unencrypted().then(unencrypted_warning)),
    }
    warnings.extend(unreadable_warning(
        &state.store.inspector().unreadable_records().unwrap_or_default(),
    ));
    warnings.sort_by_key(Warning::harm_order);
    warnings
}

/// The warnings that any node can give, apart from those about calls and health checks.
pub(crate) async fn shared_warnings(state: &ApiState, cluster: &ClusterStatus) -> Vec<Warning> {
    let mut causes = withdrawal::of_members(state, cluster).await;
    for member in cluster.members.iter().map(|known| &known.member) {
        if member.state == MemberState::Down && state.events.drills().has_ended(member) {
            causes.insert(member.id, drilled_warning(member.name.as_str()));
        }
    }
    let mut warnings = warnings_of(cluster, &causes);
    warnings.extend(address_warnings_of_peers(&state.cluster));
    warnings.extend(two_nodes_note(&state.cluster.membership()));
    warnings.extend(timings_warning(cluster));
    warnings.extend(distance_warning(state, cluster));
    warnings.extend(held_tools_warning(&state.guards.held()));
    warnings.extend(
        state
            .model_pool
            .lost_models()
            .into_iter()
            .map(lost_models_warning),
    );
    warnings.extend(sharing::advice(state));
    warnings.extend(state.catalogs.warnings());
    warnings.extend(state.placement.warnings());
    warnings.extend(setup::warnings(state));
    warnings
}

/// Other nodes do their work, so nothing else shows the fault.
fn broken_model_warnings(state: &ApiState) -> Vec<Warning> {
    let embedder = state.router.embedder();
    let mut broken = state.model_pool.broken_models();
    // That has a warning already.
    broken.retain(|(model, _)| embedder.is_ready() || embedder.local_model() != Some(*model));
    let node = &state.node_name;
    let describe = |(model, folder): (ModelRequirement, PathBuf)| {
        let reason = format!("node {node} cannot load its model for {}", model.job);
        let advice = format!(
            "delete {} on {node}, and run `troupe model fetch {}` there",
            folder.display(),
            model.folder
        );
        Warning::new(
            WarningCode::ModelAbsent,
            WarningScope::Node,
            "A local model is damaged",
            reason,
        )
        .with_subject(model.folder)
        .with_remedy(Remedy::manual("Install the model again", advice))
    };
    broken.into_iter().map(describe).collect()
}

fn lost_models_warning(LostModels { node, jobs }: LostModels) -> Warning {
    let reason = format!(
        "only node {node}, which is down, has the models for {}",
        jobs.join(", ")
    );
    let advice = format!("start {node}, or run `troupe model install --on NODE` for another node");
    Warning::new(
        WarningCode::ModelsUnreachable,
        WarningScope::Cluster,
        "Local models are unreachable",
        reason,
    )
    .with_subject(&node)
    .with_remedy(Remedy::manual("Bring the models back", advice))
}

/// Names the farthest node, if the timings do not suit it.
fn distance_warning(state: &ApiState, cluster: &ClusterStatus) -> Option<Warning> {
    let members = cluster.members.iter().map(|known| &known.member);
    let distances = members.filter_map(|member| Some((state.cluster.distance(member.id)?, &member.name)));
    let (distance, name) = distances.max()?;
    let round_trip_ms = distance.as_millis() as u64;
    let timing = state.config.cluster.timing();
    let round_trip_ms_max = timing.round_trip_ms_max();
    let advised = timing.for_round_trip(round_trip_ms);
    (round_trip_ms > round_trip_ms_max).then(|| {
        let reason = format!(
            "a round trip to node {name} takes {round_trip_ms} ms, but the timings of the cluster allow \
             {round_trip_ms_max} ms, so elections and leases may fail"
        );
        let advice = format!(
            "stop all nodes, and set cluster.election_timeout_ms to {} and cluster.stall_tolerance_ms to {} on each",
            advised.election_timeout_ms, advised.stall_tolerance_ms
        );
        Warning::new(
            WarningCode::DistantNode,
            WarningScope::Node,
            format!("{name} is too far away"),
            reason,
        )
        .with_remedy(Remedy::manual("Change the timings", advice))
    })
}

/// Nodes with different timings refuse their link, which otherwise looks like a fault of the network.
fn timings_warning(cluster: &ClusterStatus) -> Option<Warning> {
    cluster.members.iter().find_map(|known| {
        let link = known.link.as_ref().filter(|link| {
            link.state != LinkState::Up && link.was_refused_with(Code::ClusterSettingsDiffer)
        })?;
        let reason = link.last_error.as_ref()?;
        let reason = format!(
            "node {} has other timings than this node: {reason}",
            known.member.name
        );
        let warning = Warning::new(
            WarningCode::TimingsDiffer,
            WarningScope::Cluster,
            "Nodes refuse their link",
            reason,
        );
        let remedy = Remedy::manual(
            "Change the timings",
            "give all nodes the same timings in [cluster]",
        );
        Some(warning.with_severity(Severity::Error).with_remedy(remedy))
    })
}

fn unreadable_warning(records: &[UnreadableRecord]) -> Option<Warning> {
    let subject = match records.len() {
        0 => return None,
        1 => "1 stored record was".to_owned(),
        count => format!("{count} stored records were"),
    };
    let warning = Warning::new(
        WarningCode::UnreadableRecords,
        WarningScope::Node,
        "Unreadable records",
        format!("{subject} skipped as unreadable"),
    );
    let advice = "upgrade this node, or export and remove unreadable records with `troupe record`";
    Some(warning.with_remedy(Remedy::new(RemedyAction::OpenNode, "Review records", advice)))
}

fn held_tools_warning(held: &BTreeMap<ServerName, u32>) -> Option<Warning> {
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
    let reason = format!(
        "{tools} hidden because their definitions have changed (servers: {}{more})",
        servers.join(", ")
    );
    Some(
        Warning::new(
            WarningCode::ToolsHeld,
            WarningScope::Tool,
            "Changed tools wait for review",
            reason,
        )
        .with_remedy(review_tool_changes()),
    )
}

/// For a node that serves plain HTTP on a network.
pub fn unencrypted_warning() -> Warning {
    let reason = "clients send keys and receive answers without encryption";
    let advice =
        "set edge.tls.certificate_file, or use a proxy with TLS and add its host to edge.hosts_allowed";
    Warning::new(WarningCode::Unencrypted, WarningScope::Setup, "No TLS", reason)
        .with_remedy(Remedy::manual("Turn on TLS", advice))
}

fn backup_warning(last: &LastBackup) -> Option<Warning> {
    let failure = last.failure.as_ref()?;
    let reason = format!("the scheduled backup failed ({failure})");
    let remedy = Remedy::manual(
        "Repair the backup",
        "check the settings in [backup], and the space in their folder",
    );
    Some(
        Warning::new(
            WarningCode::BackupFailed,
            WarningScope::Node,
            "No current backup",
            reason,
        )
        .with_remedy(remedy),
    )
}

/// Such a schedule goes on, because no backup would be worse.
fn unencrypted_backups_warning(schedule: &BackupConfig) -> Option<Warning> {
    (!schedule.folder.is_empty() && schedule.passphrase_file.is_empty()).then(|| {
        let reason = format!(
            "the scheduled backups in {} have no passphrase: anyone who gets one can read it, and a new cluster cannot \
             restore its secrets",
            schedule.folder
        );
        let advice = "set backup.passphrase_file, restart the node, and keep the passphrase on another machine too";
        Warning::new(
            WarningCode::BackupUnencrypted,
            WarningScope::Node,
            "Backups have no passphrase",
            reason,
        )
        .with_severity(Severity::Error)
        .with_remedy(Remedy::manual("Set a passphrase", advice))
    })
}

fn absent_key_warning() -> Warning {
    let advice = "start a node that has the key, copy vault.keys from its data folder and restart this node, or \
                  restore a later backup with its passphrase";
    let remedy = Remedy::manual("Provide the key", advice);
    Warning::new(
        WarningCode::SecretsKeyAbsent,
        WarningScope::Node,
        "Secrets cannot be read",
        "this node has not received the current key of the secrets",
    )
    .with_remedy(remedy)
}

fn secret_source_warning((name, outage): (&str, Option<String>)) -> Option<Warning> {
    let reason = format!("the secret source {name} is not available: {}", outage?);
    let remedy = Remedy::manual(
        "Check the secret source",
        "repair it; `troupe secret list` checks it again",
    );
    Some(
        Warning::new(
            WarningCode::SecretSourceUnavailable,
            WarningScope::Node,
            "Secrets cannot be read",
            reason,
        )
        .with_remedy(remedy),
    )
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
