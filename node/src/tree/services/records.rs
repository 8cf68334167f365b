//! The actors that follow what administrators store, and those that record what happens.

use std::sync::Arc;

use futures::future::{BoxFuture, FutureExt};
use troupe_cluster::{ClusterHandle, ServiceError};
use troupe_config::{Config, ConfigError};
use troupe_identity::access::{self, AccessHandle};
use troupe_limits::LimitsHandle;
use troupe_monitoring::history::HistoryHandle;
use troupe_policy::audit::{self, AuditHandle, AuditSettings};
use troupe_policy::call_records::{self, CallRecordsHandle, HashKey};
use troupe_policy::guards::{self, GuardsHandle};
use troupe_policy::stored_results;
use troupe_protocol::cluster::ClusterFormat;
use troupe_registry::SharingFacts;
use troupe_registry::{RegistryHandle, VirtualServersHandle, virtual_servers};
use troupe_runtime::ChildSpec;
use troupe_secrets::secret_sources::SecretSources;
use troupe_secrets::vault::{self, VaultHandle, VaultKey};
use troupe_store::{Store, TreeFeed};

use super::{Children, ServiceDependencies};
use crate::tree::{StartError, key_peers, sealer::VaultSealer, settings};

#[derive(Clone)]
pub struct RecordHandles {
    pub access: AccessHandle,
    pub audit_log: AuditHandle,
    pub call_records: Option<CallRecordsHandle>,
    pub history: HistoryHandle,
    pub vault: VaultHandle,
    pub secret_sources: SecretSources,
    pub sealer: Arc<VaultSealer>,
    pub registry: RegistryHandle,
    pub virtual_servers: VirtualServersHandle,
    pub limits: LimitsHandle,
    pub guards: GuardsHandle,
}

pub(super) async fn build(
    config: &Config,
    ground: &ServiceDependencies<'_>,
    children: &mut Children,
) -> Result<RecordHandles, StartError> {
    let ServiceDependencies {
        system,
        top,
        store,
        cluster,
        ..
    } = ground;
    let capacity = config.capacity.limits();
    let (access, access_child) = access::actor(system, top.child("access"), store, capacity)?;
    let keys = access.clone();
    cluster.before_removal(Arc::new(move |node| {
        let keys = keys.clone();
        Box::pin(async move {
            let revoked = keys.revoke_keys_of_node(node).await;
            revoked.map(drop).map_err(|error| ServiceError::from(&error))
        })
    }));
    let audit_settings = AuditSettings {
        events_max: config.audit.entries_max.get(),
        age_max: config.audit.age_ms_max.millis(),
    };
    let (audit_log, audit_child) =
        audit::actor(system, top.child("audit"), store, cluster.clone(), audit_settings)?;
    audit_log.follow(access.policy().clone());
    store.set_hook(Arc::new(audit_log.clone()));
    let key_source = settings::vault_key(config, ground.cluster_key.as_bytes())?;
    let vault_key = key_peers::share(VaultKey::open(store, key_source).await?, cluster);
    let (vault, vault_child) =
        vault::actor(system, top.child("vault"), store, vault_key, capacity.secrets_max)?;
    let secret_sources = SecretSources::new(config.secret_sources()).map_err(ConfigError::Conflict)?;
    let vault = vault.with_sources(secret_sources.clone());
    let sealer = Arc::new(VaultSealer { vault: vault.clone() });
    let (registry_child, registry) =
        troupe_registry::child(system, store, sealer.clone(), capacity, cluster.node_id())?;
    let members = cluster.clone();
    registry.set_sharing_facts(SharingFacts {
        recipes: || &troupe_catalog::PACKAGE_RECIPES,
        has_older_nodes: Box::new(move || members.membership().format() < ClusterFormat::V7),
    });
    let (virtual_servers_child, virtual_servers) =
        virtual_servers::child(system, top.child("virtual_servers"), store);
    let (limits, limits_child) = troupe_limits::actor(system, top.child("limits"), store, cluster.clone())?;
    let kept_parts = stored_results::ResultsDependencies {
        store: ground.store.clone(),
        blobs: ground.blobs.clone(),
        cluster: cluster.clone(),
        vault: vault.clone(),
        policy: access.policy().clone(),
        settings: settings::kept(config),
    };
    let (kept, results_child) = stored_results::actor(system, top.child("kept_results"), kept_parts)?;
    kept.renames().follow(registry.clone());
    let (guards, guards_child) = guards::actor(system, top.child("guards"), store, vault.clone(), kept)?;
    let (call_records, call_records_child) = build_call_records(config, ground)?.unzip();
    let history = HistoryHandle::new(
        store,
        cluster.clone(),
        call_records.clone(),
        config.console.error_messages,
    );
    children.in_order.extend([
        audit_child,
        access_child,
        history.child(system, top.child("history"), access.clone()),
        vault_child,
        registry_child,
        virtual_servers_child,
        limits_child,
        results_child,
        guards_child,
    ]);
    children.last.extend(call_records_child);
    let records = RecordHandles {
        access,
        audit_log,
        call_records,
        history,
        vault,
        secret_sources,
        sealer,
        registry,
        virtual_servers,
        limits,
        guards,
    };
    register_views(cluster, store, &records);
    Ok(records)
}

/// `None` if calls are not recorded.
fn build_call_records(
    config: &Config,
    ground: &ServiceDependencies<'_>,
) -> Result<Option<(CallRecordsHandle, ChildSpec)>, StartError> {
    let Some(settings) = config.call_records.settings() else {
        return Ok(None);
    };
    let built = call_records::actor(
        ground.system,
        ground.top.child("call_records"),
        ground.store.folder(),
        settings,
        HashKey::derive(ground.cluster_key.as_bytes()),
        ground.cluster.clone(),
        ground.generation,
    )?;
    Ok(Some(built))
}

/// A change counts as visible here once these views contain it.
fn register_views(cluster: &ClusterHandle, store: &Store, records: &RecordHandles) {
    let records = Arc::new(records.clone());
    let register = |feed: TreeFeed, refresh: fn(&RecordHandles) -> BoxFuture<'_, bool>| {
        let records = Arc::clone(&records);
        let refresh = move || {
            let records = Arc::clone(&records);
            async move { refresh(&records).await }.boxed()
        };
        cluster.refresh_with(feed, Arc::new(refresh));
    };
    register(records.access.follow_records(), |views| {
        views.access.refresh().boxed()
    });
    register(records.limits.follow_records(), |views| {
        views.limits.refresh().boxed()
    });
    register(records.guards.follow_records(), |views| {
        views.guards.refresh().boxed()
    });
    register(store.follow(vault::TREES), |views| views.vault.refresh().boxed());
    register(store.follow(virtual_servers::TREES), |views| {
        views.virtual_servers.refresh().boxed()
    });
    register(store.follow(troupe_registry::TREES), |views| {
        async { views.registry.refresh().await.is_ok() }.boxed()
    });
}
