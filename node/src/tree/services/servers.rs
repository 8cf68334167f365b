//! Connections to servers, and the gate that calls pass on their way.

use std::sync::Arc;

use troupe_adapters::openapi::DescriptionStore;
use troupe_catalog::{CatalogDependencies, Catalogs};
use troupe_config::Config;
use troupe_connections::upstream::{StoredLists, StoredSessions, UpstreamsHandle};
use troupe_monitoring::events::{AuditReceiver, EventsHandle};
use troupe_outbound::sources::ServerSource;
use troupe_packages::package_locks::PackageLocks;
use troupe_packages::project::ProjectStore;
use troupe_placement::{PlacementDependencies, PlacementHandle};
use troupe_policy::{approvals::ApprovalsHandle, guards::GuardsHandle, read_marks::ReadMarks};
use troupe_protocol::server::ServerName;
use troupe_registry::RegistryHandle;
use troupe_router::ToolStore;
use troupe_runtime::ChildSpec;
use troupe_secrets::secret_sources::{self, SecretsInUse};

use super::{Children, ServiceDependencies, command_home, records::RecordHandles};
use crate::tree::sources::{RegisteredServers, StoredSecrets};
use crate::tree::{StartError, settings};

pub struct ServerHandles {
    pub upstreams: UpstreamsHandle,
    pub catalogs: Arc<Catalogs>,
    pub approvals: ApprovalsHandle,
    pub placement: PlacementHandle,
    pub events: EventsHandle,
}

pub(super) fn build(
    config: &Config,
    ground: &ServiceDependencies<'_>,
    records: &RecordHandles,
    audit_receivers: Vec<AuditReceiver>,
    children: &mut Children,
) -> Result<ServerHandles, StartError> {
    let ServiceDependencies {
        system,
        top,
        store,
        cluster,
        ..
    } = ground;
    let RecordHandles {
        access,
        audit_log,
        vault,
        registry,
        guards,
        ..
    } = records;
    let (upstreams, upstreams_child) = upstreams(config, ground, records);
    let events = EventsHandle::new(
        store,
        cluster.clone(),
        config.console.webhook()?,
        records.audit_log.clone(),
        audit_receivers,
    );
    let placement = PlacementHandle::new(PlacementDependencies {
        store: ground.store.clone(),
        blobs: ground.blobs.clone(),
        cluster: cluster.clone(),
        access: records.access.clone(),
        is_open: config.edge.open,
        registry: registry.clone(),
        upstreams: upstreams.clone(),
        events: events.clone(),
        move_back_after: config.upstream.move_back_after_ms.millis(),
        home_bytes_max: config.upstream.home_bytes_max.get(),
        keeps_no_files: troupe_catalog::keeps_no_files,
    });
    let catalogs = Catalogs::new(CatalogDependencies {
        store: ground.store.clone(),
        blobs: ground.blobs.clone(),
        cluster: cluster.clone(),
        vault: vault.clone(),
        registry: registry.clone(),
        upstreams: upstreams.clone(),
        placement: placement.clone(),
    });
    let placement_child = placement.child(system, top.child("server_placement"));
    children.in_order.extend([upstreams_child, placement_child]);
    let home_child = command_home::move_or_child(config, ground, &upstreams);
    children.last.extend(home_child);
    if !records.secret_sources.is_empty() {
        let in_use = secrets_in_use(
            registry.clone(),
            guards.clone(),
            Arc::clone(&catalogs),
            ground.store.clone(),
        );
        let path = top.child("secret_sources");
        let sources = records.secret_sources.clone();
        children
            .last
            .push(secret_sources::child(system, path, sources, in_use));
    }
    upstreams.gate().follow(access.policy().clone());
    if let Some(exchange) = settings::token_exchange(config)? {
        upstreams.exchange_tokens(exchange);
    }
    upstreams.gate().limit_by(Arc::new(records.limits.clone()));
    let weak = upstreams.downgrade();
    let policy = access.policy().clone();
    let is_personal =
        move |server: &ServerName| weak.upgrade().is_none_or(|up| up.has_personal_accounts(server));
    let approvals = ApprovalsHandle::new(store, policy, audit_log.clone(), guards.clone(), is_personal);
    upstreams.gate().approve_with(approvals.clone());
    upstreams.gate().guard_with(guards.clone());
    let registered = registry.clone();
    let is_registered = move |server: &ServerName| registered.view().get(server.as_str()).is_some();
    upstreams.gate().mark_with(ReadMarks::new(
        store,
        config.mcp.read_mark_ms.millis(),
        is_registered,
    ));
    guards.tag_uris_with(ground.cluster_key.as_bytes());
    let offered = upstreams.downgrade();
    let registered = registry.clone();
    guards.on_offers(Box::new(move |server| match (offered.upgrade(), server) {
        (Some(upstreams), Some(server)) => upstreams.tools_changed(server),
        (Some(upstreams), None) => registered
            .view()
            .enabled()
            .for_each(|entry| upstreams.tools_changed(&entry.name)),
        (None, _) => {}
    }));
    upstreams.gate().record_to(Arc::new(records.history.clone()));
    Ok(ServerHandles {
        upstreams,
        catalogs,
        approvals,
        placement,
        events,
    })
}

/// The secrets to which servers, guards, catalogues and language models refer.
fn secrets_in_use(
    registry: RegistryHandle,
    guards: GuardsHandle,
    catalogs: Arc<Catalogs>,
    store: troupe_store::Store,
) -> SecretsInUse {
    Arc::new(move || {
        let of_servers = registry.view().servers_by_secret().into_keys();
        let guards = guards.list().into_iter();
        let of_guards = guards.filter_map(|guard| guard.definition.webhook?.secret);
        let of_models = troupe_provider_registry::secrets_in_use(&store);
        of_servers
            .chain(of_guards)
            .chain(catalogs.secrets().into_iter().map(|(_, secret)| secret))
            .chain(of_models)
            .collect()
    })
}

/// The connections to servers, with what they store.
fn upstreams(
    config: &Config,
    ground: &ServiceDependencies<'_>,
    records: &RecordHandles,
) -> (UpstreamsHandle, ChildSpec) {
    let ServiceDependencies {
        system,
        top,
        store,
        cluster,
        ..
    } = ground;
    let RecordHandles { vault, registry, .. } = records;
    let servers: Arc<dyn ServerSource> = Arc::new(RegisteredServers(registry.clone()));
    let package_locks = PackageLocks::new(store, Arc::clone(&servers));
    let sessions = StoredSessions::new(store, cluster.clone(), vault.clone(), Arc::clone(&servers));
    let lists = StoredLists::new(store, Arc::clone(&servers), vault.clone());
    let settings = settings::upstreams(
        config,
        store.folder(),
        package_locks,
        ProjectStore::new(store, &ground.blobs),
        lists,
        sessions,
        Arc::clone(&servers),
    );
    let secrets = Arc::new(StoredSecrets {
        vault: vault.clone(),
        documents: DescriptionStore::new(store),
        registry: registry.clone(),
    });
    let path = top.child("upstreams");
    let (upstreams, child) =
        UpstreamsHandle::build(system, path, settings, servers, secrets, cluster.clone());
    let indexed = ToolStore::new(store);
    upstreams
        .lists()
        .read_instructions_with(move |server| indexed.instructions(server));
    (upstreams, child)
}
