//! The actors that do a node's work, in the order of their start. Each one gets the handles of the actors that it uses.
//!
//! # Layout
//! - `records`: the actors that follow what administrators store: users, secrets, servers, limits, guards
//! - `servers`: connections to servers, and the gate before them; `command_home`: moves the files of commands, once
//! - `assistant`: from a question to its answer
//! - `edge`: the routes, and the port for people and clients

mod assistant;
mod command_home;
pub mod edge;
mod records;
mod servers;

use std::{net::TcpListener as StdListener, sync::Arc};

use tokio::sync::mpsc;
use troupe_backup::{Backups, BackupsHandle};
use troupe_blobs::BlobService;
use troupe_cluster::{ClusterHandle, identity::ClusterKey, link::HttpStream};
use troupe_compaction::{CompactionDependencies, CompactionHandle};
use troupe_config::Config;
use troupe_edge_api::ApiState;
use troupe_policy::data_owner::{DataOwner, DataOwners, FormerCallRecords};
use troupe_protocol::cluster::{Generation, NodeName};
use troupe_removal::Removals;
use troupe_runtime::{ActorPath, ChildSpec, System};
use troupe_store::Store;

use super::{StartError, settings, telemetry};
use assistant::AssistantHandles;
use records::RecordHandles;
use servers::ServerHandles;

/// The dependencies of the services.
pub struct ServiceDependencies<'a> {
    pub system: &'a System,
    /// Their path in the supervision tree.
    pub top: &'a ActorPath,
    pub store: &'a Store,
    pub blobs: BlobService,
    pub cluster: ClusterHandle,
    /// With which the vault's key is sealed.
    pub cluster_key: &'a ClusterKey,
    /// The name of this node.
    pub node_name: NodeName,
    /// The number of this start of the node.
    pub generation: Generation,
    /// The bound port for people and clients.
    pub listener: Arc<StdListener>,
}

/// The actors in their start order.
#[derive(Default)]
struct Children {
    in_order: Vec<ChildSpec>,
    /// Those that start after the port has opened.
    last: Vec<ChildSpec>,
}

/// Creates all services, and the actors in their start order. `peer_streams` carry the HTTP requests of other nodes.
pub async fn build(
    config: Config,
    ground: &ServiceDependencies<'_>,
    peer_streams: mpsc::Receiver<HttpStream>,
) -> Result<(ApiState, Vec<ChildSpec>), StartError> {
    let ServiceDependencies { system, top, .. } = *ground;
    let mut children = Children::default();
    let named = (ground.cluster.node_id(), &ground.node_name);
    let (exporter, telemetry_child) = telemetry::child(system, top, &config.telemetry, named)?.unzip();
    // First, so that it stops last and exports the data of the others.
    children.in_order.extend(telemetry_child);
    let records = records::build(&config, ground, &mut children).await?;
    let receivers = telemetry::audit_receivers(&config.audit, exporter.as_ref())?;
    let servers = servers::build(&config, ground, &records, receivers, &mut children)?;
    let assistant = assistant::build(&config, ground, &records, &servers.upstreams, &mut children)?;
    let catalogs_child = servers.catalogs.child(system, top.child("catalogs"));
    let removals = removals(ground, &records, &servers, &assistant);
    children.last.push(removals.child(system, top.child("erasures")));
    let (backups, backups_child) = backups(&config, ground, &records, &servers, &assistant, &removals)?;
    let compaction = compaction(&config, ground, &removals.owners)?;
    // After all owners of blobs, and before the compaction, which sweeps.
    children.last.push(ground.blobs.child(system, top.child("blobs")));
    children
        .last
        .push(compaction.child(system, top.child("compaction")));
    let steps = assistant.conversations.clone();
    let outcomes_child = assistant
        .outcomes
        .child(system, top.child("outcomes"), move || steps.flow());
    children
        .in_order
        .extend([catalogs_child, backups_child, outcomes_child]);
    let state = edge::state(
        config,
        ground,
        records,
        servers,
        assistant,
        (backups, compaction),
        &mut children,
    )?;
    if let Some(exporter) = &exporter {
        telemetry::read_metrics(exporter, &state);
    }
    children
        .in_order
        .extend(edge::children(&state, ground, peer_streams));
    children.in_order.append(&mut children.last);
    Ok((state, children.in_order))
}

fn backups(
    config: &Config,
    ground: &ServiceDependencies<'_>,
    records: &RecordHandles,
    servers: &ServerHandles,
    assistant: &AssistantHandles,
    removals: &Arc<Removals>,
) -> Result<(BackupsHandle, ChildSpec), StartError> {
    let parts = Backups {
        removals: Arc::clone(removals),
        store: ground.store.clone(),
        blobs: ground.blobs.clone(),
        log: ground.cluster.log().cloned().ok_or_else(no_cluster)?,
        authority: ground
            .cluster
            .operations()
            .authority()
            .map_err(|_| no_cluster())?,
        documents: assistant.documents.clone(),
        placement: servers.placement.clone(),
        vault: records.vault.clone(),
        access: records.access.clone(),
        audit_log: records.audit_log.clone(),
    };
    Ok(troupe_backup::actor(
        ground.system,
        ground.top.child("backups"),
        parts,
        settings::scheduled_backups(config)?,
        ground.node_name.as_str(),
    ))
}

fn removals(
    ground: &ServiceDependencies<'_>,
    records: &RecordHandles,
    servers: &ServerHandles,
    assistant: &AssistantHandles,
) -> Arc<Removals> {
    let call_records: Box<dyn DataOwner> = match &records.call_records {
        Some(call_records) => Box::new(call_records.clone()),
        None => Box::new(FormerCallRecords(ground.store.folder().to_owned())),
    };
    let owners: Vec<Box<dyn DataOwner>> = vec![
        // First, because an erasure may wait for it, and repeats the earlier owners meanwhile.
        Box::new(servers.placement.clone()),
        Box::new(assistant.conversations.clone()),
        Box::new(assistant.documents.clone()),
        Box::new(assistant.glazyr.clone()),
        call_records,
        Box::new(records.guards.stored_results().clone()),
        Box::new(ground.blobs.clone()),
        Box::new(records.history.clone()),
        Box::new(records.access.clone()),
        // Last, because the others add entries.
        Box::new(records.audit_log.clone()),
    ];
    Arc::new(Removals {
        store: ground.store.clone(),
        cluster: ground.cluster.clone(),
        access: records.access.clone(),
        audit_log: records.audit_log.clone(),
        registry: records.registry.clone(),
        vault: records.vault.clone(),
        owners: owners.into(),
    })
}

fn compaction(
    config: &Config,
    ground: &ServiceDependencies<'_>,
    owners: &DataOwners,
) -> Result<CompactionHandle, StartError> {
    Ok(CompactionHandle::new(CompactionDependencies {
        store: ground.store.clone(),
        blobs: ground.blobs.clone(),
        cluster: ground.cluster.clone(),
        log: ground.cluster.log().cloned().ok_or_else(no_cluster)?,
        owners: Arc::clone(owners),
        erase_within: config.store.erase_within_ms.millis(),
    }))
}

fn no_cluster() -> StartError {
    StartError::Tree("this node does not belong to a cluster".to_owned())
}
