//! The actors that do a node's work, from access to the edge. Each one gets the handles of the actors that it uses.

use std::{net::TcpListener as StdListener, sync::Arc};

use tokio::sync::{Mutex, mpsc};
use troupe_actors::{
    access::{self, AccessHandle, issuer::Issuers},
    acme::{self, AcmeParts, Challenges},
    approvals::ApprovalsHandle,
    audit::{self, AuditSettings},
    backup::{self, Backups},
    call_records::{self, HashKey},
    catalog::{CatalogParts, Catalogs},
    cluster::{ClusterHandle, ServiceError, identity::ClusterKey, link::HttpStream},
    conversation::{ConversationServices, ConversationsHandle},
    documents::Carrier,
    events::{EventSources, EventsHandle},
    guards::{self, GuardsHandle},
    health,
    history::HistoryHandle,
    language_model::{self, LanguageModelParts},
    limits::{self, LimitsHandle},
    openapi::Documents,
    policy::CallSource,
    registry::{self, RegistryHandle, VirtualServersHandle, virtual_servers},
    router::outcomes::Outcomes,
    runtime::{ActorPath, ChildSpec, Mailbox, System},
    secret_sources::{self, SecretSources, SecretsInUse},
    session::{
        self, Gateway, GatewayLimits,
        suspended::{self, ParkingLimits, StateKey},
    },
    setup::{SetupParts, Setups},
    store::Store,
    upstream::UpstreamsHandle,
    vault::{self, VaultHandle, VaultKey},
};
use troupe_protocol::cluster::{Generation, NodeName};

use super::{
    StartError, builtin, documents, introductions, media, routing, screen,
    sealer::VaultSealer,
    settings,
    sources::{KeptSecrets, RegisteredServers},
    telemetry,
};
use troupe_config::{Config, ConfigError};
use troupe_edge::{
    EdgeState, Pages,
    actor::Edge,
    api::status::{UNENCRYPTED, own_warnings},
    listener::ConnectionLimits,
    live, peer,
    peer::blobs::PeerCarrier,
    state::Handles,
    tls::{self, CertificateFiles, CertificateStore},
};

const EDGE_MAILBOX_MESSAGES_MAX: u32 = 16;

/// The dependencies of the services.
pub struct ServiceDependencies<'a> {
    pub system: &'a System,
    /// Their path in the supervision tree.
    pub top: &'a ActorPath,
    pub store: &'a Store,
    pub cluster: ClusterHandle,
    /// With which the vault's key is sealed.
    pub cluster_key: &'a ClusterKey,
    /// Streams for HTTP requests of other nodes.
    pub peer_streams: mpsc::Receiver<HttpStream>,
    /// The name of this node.
    pub node_name: NodeName,
    /// The number of this start of the node.
    pub generation: Generation,
    /// The bound port for people and clients.
    pub listener: Arc<StdListener>,
}

/// Creates all services, and the actors in their start order.
pub async fn build(
    config: Config,
    ground: ServiceDependencies<'_>,
) -> Result<(EdgeState, Vec<ChildSpec>), StartError> {
    let ServiceDependencies {
        system,
        top,
        store,
        cluster,
        ..
    } = ground;
    let named = (cluster.node_id(), &ground.node_name);
    let (exporter, telemetry_child) = telemetry::child(system, top, &config.telemetry, named)?.unzip();
    let capacity = config.capacity.limits();
    let (access, access_child) = access::actor(system, top.child("access"), store, capacity)?;
    let (issuers, issuer_children) = issuers(system, top, &config)?;
    let keys = access.clone();
    cluster.before_removal(Arc::new(move |node| {
        let keys = keys.clone();
        Box::pin(async move {
            let revoked = keys.revoke_keys_of_node(node).await;
            revoked.map(drop).map_err(|error| ServiceError::from(&error))
        })
    }));
    let events_max = config.audit.entries_max.get();
    let (audit_log, audit_child) =
        audit::actor(system, top.child("audit"), store, AuditSettings { events_max })?;
    audit_log.follow(access.policy().clone());
    let key_source = settings::vault_key(&config, ground.cluster_key.as_bytes())?;
    let vault_key = VaultKey::open(store, key_source).await?;
    let (vault, vault_child) =
        vault::actor(system, top.child("vault"), store, vault_key, capacity.secrets_max)?;
    let secret_sources = SecretSources::new(config.secret_sources()).map_err(ConfigError::Conflict)?;
    let vault = vault.with_sources(secret_sources.clone());
    let sealer = Arc::new(VaultSealer { vault: vault.clone() });
    let (registry_child, registry) = registry::child(system, store, sealer.clone(), capacity)?;
    let (virtual_servers_child, virtual_servers) =
        virtual_servers::child(system, top.child("virtual_servers"), store);
    let (limits, limits_child) = limits::actor(system, top.child("limits"), store, cluster.clone())?;
    let (guards, guards_child) = guards::actor(
        system,
        top.child("guards"),
        store,
        cluster.clone(),
        vault.clone(),
        access.policy().clone(),
    )?;
    refresh_views(
        &cluster,
        Views {
            access: access.clone(),
            vault: vault.clone(),
            registry: registry.clone(),
            virtual_servers: virtual_servers.clone(),
            limits: limits.clone(),
            guards: guards.clone(),
        },
    );
    let (upstreams, upstreams_child) = UpstreamsHandle::build(
        system,
        top.child("upstreams"),
        settings::upstreams(&config, store.folder()),
        Arc::new(RegisteredServers(registry.clone())),
        Arc::new(KeptSecrets {
            vault: vault.clone(),
            documents: Documents::new(store),
        }),
        cluster.clone(),
    );
    let catalogs = Catalogs::new(CatalogParts {
        store: store.clone(),
        cluster: cluster.clone(),
        vault: vault.clone(),
        registry: registry.clone(),
        upstreams: upstreams.clone(),
    });
    let secret_sources_child = (!secret_sources.is_empty()).then(|| {
        let in_use = secrets_in_use(registry.clone(), guards.clone(), Arc::clone(&catalogs));
        secret_sources::child(system, top.child("secret_sources"), secret_sources, in_use)
    });
    upstreams.gate().follow(access.policy().clone());
    if let Some(exchange) = settings::token_exchange(&config)? {
        upstreams.exchange_tokens(exchange);
    }
    let (health_child, health) = health::child(
        system,
        top.child("health"),
        settings::health(&config),
        store,
        registry.clone(),
        upstreams.clone(),
        cluster.clone(),
    );
    let (call_records, call_records_child) = match config.call_records.settings() {
        None => (None, None),
        Some(settings) => {
            let hash_key = HashKey::derive(ground.cluster_key.as_bytes());
            let path = top.child("call_records");
            let data = store.folder();
            call_records::actor(system, path, data, settings, hash_key, cluster.clone())
                .map(|(records, child)| (Some(records), Some(child)))?
        }
    };
    upstreams.gate().limit_by(Arc::new(limits.clone()));
    let approvals = ApprovalsHandle::new(
        store,
        cluster.clone(),
        access.policy().clone(),
        audit_log.clone(),
        guards.clone(),
    );
    upstreams.gate().approve_with(approvals.clone());
    upstreams.gate().guard_with(guards.clone());
    guards.tag_uris_with(ground.cluster_key.as_bytes());
    let (offered, registered) = (upstreams.downgrade(), registry.clone());
    guards.on_offers(Box::new(move |server| match (offered.upgrade(), server) {
        (Some(upstreams), Some(server)) => upstreams.tools_changed(server),
        (Some(upstreams), None) => registered
            .view()
            .enabled()
            .for_each(|entry| upstreams.tools_changed(&entry.name)),
        (None, _) => {}
    }));
    let history = HistoryHandle::new(
        store,
        cluster.clone(),
        call_records.clone(),
        config.console.error_messages,
    );
    upstreams.gate().record_to(Arc::new(history.clone()));
    let events = EventsHandle::new(store, cluster.clone(), config.console.webhook()?);
    let outcomes = Outcomes::new(store, cluster.node_id());
    let planner = routing::planner(&media::model_folders(&config, store.folder()));
    let connected = troupe_actors::chat::connected::ConnectedModels::new(planner.kind());
    let parts = LanguageModelParts {
        store: store.clone(),
        vault: vault.clone(),
        cluster: cluster.clone(),
        limits: limits.clone(),
        policy: access.policy().clone(),
        connected: Arc::clone(&connected),
        from_file: routing::model_from_file(&config.router)?,
        timeout: config.router.planner_timeout_ms.millis(),
    };
    let (language_model, language_model_child) =
        language_model::actor(system, top.child("language_model"), parts);
    let sources = routing::Sources {
        language_models: connected,
        registry: &registry,
        upstreams: &upstreams,
        health: &health,
        cluster: &cluster,
        outcomes: &outcomes,
        policy: access.policy(),
    };
    let (router, router_child) = routing::build(system, top.child("router"), &config, store, &sources)?;
    let (sessions_child, sessions) = session::sessions(
        system,
        top.child("sessions"),
        settings::sessions(&config),
        store,
        cluster.clone(),
    );
    let (parking_child, parking) = suspended::parking(
        system,
        top.child("parking"),
        cluster.node_id(),
        StateKey::derive(ground.cluster_key.as_bytes()),
        ParkingLimits::default(),
    );
    let gateway = Gateway::new(
        upstreams.clone(),
        registry.clone(),
        virtual_servers.clone(),
        sessions.clone(),
        parking,
        GatewayLimits::default(),
    );
    let vision = media::vision(&config, store)?;
    let (glazyr_child, glazyr) = screen::build(
        system,
        top.child("glazyr"),
        &config,
        screen::ScreenDependencies {
            store,
            router: &router,
            caller: Arc::new(upstreams.clone()),
            vision: vision.clone(),
            node: cluster.node_id(),
        },
    )?;
    let (documents, documents_child) = documents::build(
        system,
        top.child("documents"),
        &config,
        store,
        &router,
        &vision,
        &cluster,
    )?;
    let calculator = builtin::calculator();
    let services = ConversationServices {
        store: store.clone(),
        router: router.clone(),
        caller: Arc::new(upstreams.through(CallSource::Chat)),
        eyes: Arc::new(glazyr.clone()),
        settings: settings::conversations(&config, access.policy().clone()),
        virtual_servers: virtual_servers.clone(),
        cluster: cluster.clone(),
        phrasebook: Arc::new(troupe_phrasebook::Phrasebook::new(planner)),
        for_tools: builtin::for_tools(&documents, &calculator),
        for_model: troupe_actors::conversation::model_services::ModelServices {
            attachments: Some(Arc::new(documents.clone())),

            meter: Some(Arc::new(language_model.clone())),

            introduction: Some(introductions::lookup(registry.clone(), &upstreams, store)),
        },
    };
    let (conversations, conversations_child) =
        ConversationsHandle::build(system, top.child("conversations"), services)?;
    let fares = health.clone();
    let looked_at = builtin::LookedAt {
        registry: &registry,
        router: &router,
        upstreams: &upstreams,
        documents: &documents,
        conversations: &conversations,
        screens: &glazyr,
        calculator: &calculator,
        policy: access.policy(),
    };
    builtin::register(system, looked_at, move || fares.view())?;
    let no_cluster = || StartError::Tree("this node does not belong to a cluster".to_owned());
    let parts_backed_up = Backups {
        store: store.clone(),
        log: cluster.log().cloned().ok_or_else(no_cluster)?,
        authority: cluster.authority().map_err(|_| no_cluster())?,
        documents: documents.clone(),
        vault: vault.clone(),
        access: access.clone(),
    };
    let (backups, backups_child) = backup::actor(
        system,
        top.child("backups"),
        parts_backed_up,
        settings::scheduled_backups(&config)?,
        ground.node_name.as_str(),
    );
    let speech = media::speech(&config, store)?;
    let models = media::models(&config, store.folder());
    let steps = conversations.clone();
    let outcomes_child = outcomes.child(system, top.child("outcomes"), move || steps.flow());
    let certificate_files = CertificateFiles::new(&config.edge.tls);
    let mut certificates = certificate_files
        .as_ref()
        .map(CertificateFiles::load)
        .transpose()?;
    let acme_child = config.edge.acme.settings()?.map(|settings| {
        let issued = CertificateStore::with_authority(settings.hosts.clone(), Challenges::new(store));
        certificates = Some(issued.clone());
        let parts = AcmeParts {
            settings,
            store: store.clone(),
            vault: vault.clone(),
            cluster: cluster.clone(),
            target: Arc::new(issued),
        };
        acme::child(system, top.child("acme"), parts)
    });
    if config.edge.is_unencrypted() && certificates.is_none() {
        tracing::warn!(listen = %config.edge.listen, "{UNENCRYPTED}");
    }
    let setups = Setups::new(SetupParts {
        store: store.clone(),
        sealer,
        capacity,
        access: access.clone(),
        catalogs: Arc::clone(&catalogs),
        guards: guards.clone(),
        language_model: language_model.clone(),
        limits: limits.clone(),
        registry: registry.clone(),
        virtual_servers: virtual_servers.clone(),
    });
    let handles = Handles {
        setups,
        node_id: cluster.node_id(),
        node_name: ground.node_name,
        cluster,
        store: store.clone(),
        system: system.clone(),
        access,
        issuers,
        audit_log,
        limits,
        approvals,
        guards,
        call_records,
        history,
        events,
        backups,
        vault,
        registry,
        virtual_servers,
        catalogs,
        upstreams,
        sessions,
        gateway,
        glazyr,
        health,
        router,
        conversations,
        language_model,
        documents,
        speech,
        vision,
        models,
        outcomes,
        certificates: certificates.clone(),
        store_failure: store.failure(),
    };
    let limits = ConnectionLimits::new(&config.edge);
    let state = EdgeState::new(config, handles, top.child("edge"));
    if let Some(exporter) = &exporter {
        telemetry::read_metrics(exporter, &state);
    }
    let pages = Pages::new(state.clone());
    state
        .documents
        .set_carrier(Arc::new(PeerCarrier(state.downgrade())));
    state
        .catalogs
        .set_carrier(Arc::new(PeerCarrier(state.downgrade())));
    let carrier = PeerCarrier(state.downgrade());
    state.guards.fetch_with(Arc::new(move |node, file, deadline| {
        carrier.fetch(node, file, deadline)
    }));
    let peer_streams = Arc::new(Mutex::new(ground.peer_streams));
    let peers = peer::child(&state, top.child("peers"), pages.clone(), peer_streams);
    let mut children = vec![
        audit_child,
        access_child,
        state
            .history
            .child(system, top.child("history"), state.access.clone()),
        vault_child,
        registry_child,
        virtual_servers_child,
        limits_child,
        guards_child,
        upstreams_child,
        glazyr_child,
        health_child,
        router_child,
        language_model_child,
        documents_child,
        conversations_child,
        state.catalogs.child(system, top.child("catalogs")),
        backups_child,
        outcomes_child,
        sessions_child,
        parking_child,
        events_child(&state, top.child("events"), ground.generation),
        live::child(&state, top.child("live")),
        peers,
        edge_child(&state, pages, limits, ground.listener),
    ];
    // First, so that it stops last and exports the data of the others.
    drop(children.splice(0..0, telemetry_child));
    children.extend(troupe_edge::api::setup::folder_child(
        &state,
        top.child("setup_folder"),
    ));
    children.extend(secret_sources_child);
    children.extend(call_records_child);
    children.extend(issuer_children);
    children.extend(acme_child);
    if let (Some(files), Some(certificates)) = (certificate_files, certificates) {
        children.push(tls::child(system, top.child("certificate"), files, certificates));
    }
    Ok((state, children))
}

/// The secrets to which servers, guards and catalogues refer.
fn secrets_in_use(registry: RegistryHandle, guards: GuardsHandle, catalogs: Arc<Catalogs>) -> SecretsInUse {
    Arc::new(move || {
        let of_servers = registry.view().servers_by_secret().into_keys();
        let guards = guards.list().into_iter();
        let of_guards = guards.filter_map(|guard| guard.definition.webhook?.secret);
        of_servers.chain(of_guards).chain(catalogs.secrets()).collect()
    })
}

/// The authorization servers in the settings, and the actors that fetch their keys.
fn issuers(
    system: &System,
    top: &ActorPath,
    config: &Config,
) -> Result<(Issuers, Vec<ChildSpec>), ConfigError> {
    let settings = settings::issuers(config)?.into_iter().enumerate();
    let actors = settings.map(|(index, settings)| {
        let name = match index {
            0 => "issuer".to_owned(),
            _ => format!("issuer_{}", index + 1),
        };
        access::issuer::actor(system, top.child(&name), settings)
    });
    let (issuers, children): (Vec<_>, Vec<_>) = actors.unzip();
    Ok((issuers.into_iter().collect(), children))
}

fn events_child(state: &EdgeState, path: ActorPath, generation: Generation) -> ChildSpec {
    let node = state.clone();
    let sources = EventSources {
        registry: state.registry.clone(),
        health: state.health.clone(),
        upstreams: state.upstreams.clone(),
        history: state.history.clone(),
        audit: state.audit_log.clone(),
        generation,
        own_warnings: Arc::new(move || own_warnings(&node, &node.system.directory().reports())),
    };
    state
        .events
        .child(&state.system, path, sources, state.vault.clone())
}

fn edge_child(
    state: &EdgeState,
    pages: Pages,
    limits: ConnectionLimits,
    listener: Arc<StdListener>,
) -> ChildSpec {
    let mailbox = Mailbox::new(&state.system, state.edge_path.clone(), EDGE_MAILBOX_MESSAGES_MAX);
    let state = state.clone();
    ChildSpec::actor(mailbox, move || {
        Edge::new(
            state.clone(),
            pages.clone(),
            limits.clone(),
            Arc::clone(&listener),
        )
    })
}

/// A change at another node counts as visible here once these views contain it.
#[derive(Clone)]
struct Views {
    access: AccessHandle,
    vault: VaultHandle,
    registry: RegistryHandle,
    virtual_servers: VirtualServersHandle,
    limits: LimitsHandle,
    guards: GuardsHandle,
}

fn refresh_views(cluster: &ClusterHandle, views: Views) {
    cluster.refresh_with(Arc::new(move || {
        let views = views.clone();
        Box::pin(async move {
            // The registry itself reports that it cannot be read.
            let _ = tokio::join!(
                views.access.refresh(),
                views.vault.refresh(),
                views.registry.refresh(),
                views.virtual_servers.refresh(),
                views.limits.refresh(),
                views.guards.refresh()
            );
        })
    }));
}
