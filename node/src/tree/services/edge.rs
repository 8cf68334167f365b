//! The states of the routes, and the actors of the port for people and clients.

use std::sync::Arc;

use tokio::sync::{Mutex, mpsc};
use troupe_backup::BackupsHandle;
use troupe_calls::suspended::{self, ParkingLimits, StateKey};
use troupe_calls::{Gateway, GatewayLimits, SessionsHandle};
use troupe_catalog::CatalogInstaller;
use troupe_certificates::{AcmeDependencies, Challenges};
use troupe_cluster::link::HttpStream;
use troupe_compaction::CompactionHandle;
use troupe_config::{Config, ConfigError};
use troupe_connections::upstream::UpstreamsHandle;
use troupe_edge::certificates::{self, CertificateFiles, CertificateStore};
use troupe_edge::port::{LazyRouter, Port, actor::ListenerActor, listener::ConnectionLimits, peers};
use troupe_edge::{EdgeState, audited::LoggedReads, state::EdgeHandles};
use troupe_edge_api::rest::{access, setup};
use troupe_edge_api::status::{
    offer_to_history, own_warnings, serve_settings, serve_withdrawals, unencrypted_warning,
};
use troupe_edge_api::{ApiContext, ApiState, LiveChannels, live};
use troupe_edge_mcp::McpState;
use troupe_edge_openai::{OpenAiContext, OpenAiState, SharedBudgets};
use troupe_identity::issuer::{self, Issuers};
use troupe_monitoring::events::EventSources;
use troupe_protocol::cluster::Generation;
use troupe_runtime::{ActorPath, ChildSpec, Mailbox, System};
use troupe_secrets::vault::VaultHandle;
use troupe_setup::{SetupDependencies, Setups};

use super::{
    Children, ServiceDependencies, assistant::AssistantHandles, records::RecordHandles,
    servers::ServerHandles,
};
use crate::tree::{StartError, media, settings};

const EDGE_MAILBOX_MESSAGES_MAX: u32 = 16;

/// The state of the API, which has the handles of all services.
pub(super) fn state(
    config: Config,
    ground: &ServiceDependencies<'_>,
    records: RecordHandles,
    servers: ServerHandles,
    assistant: AssistantHandles,
    (backups, compaction): (BackupsHandle, CompactionHandle),
    children: &mut Children,
) -> Result<ApiState, StartError> {
    let ServiceDependencies {
        system, top, store, ..
    } = *ground;
    let (gateway, sessions) = gateway(&config, ground, &records, &servers.upstreams, children);
    let (issuers, issuer_children) = issuers(system, top, &config)?;
    children.last.extend(issuer_children);
    let setups = Setups::new(SetupDependencies {
        store: store.clone(),
        sealer: records.sealer,
        capacity: config.capacity.limits(),
        access: records.access.clone(),
        catalogs: Arc::clone(&servers.catalogs),
        guards: records.guards.clone(),
        issuers: issuers.clone(),
        language_model: assistant.language_model.clone(),
        limits: records.limits.clone(),
        registry: records.registry.clone(),
        virtual_servers: records.virtual_servers.clone(),
    });
    let handles = EdgeHandles {
        node_id: ground.cluster.node_id(),
        node_name: ground.node_name.clone(),
        cluster: ground.cluster.clone(),
        system: system.clone(),
        access: records.access,
        issuers,
        audit_log: records.audit_log,
        registry: records.registry,
        upstreams: servers.upstreams,
        certificates: certificates(&config, ground, &records.vault, children)?,
        store_failure: store.failure(),
    };
    Ok(ApiState::new(ApiContext {
        store: store.clone(),
        blobs: ground.blobs.clone(),
        limits: records.limits,
        approvals: servers.approvals,
        guards: records.guards,
        call_records: records.call_records,
        logged_reads: LoggedReads::default(),
        history: records.history,
        events: servers.events,
        placement: servers.placement,
        installer: CatalogInstaller::new(Arc::clone(&servers.catalogs)),
        catalogs: servers.catalogs,
        setups,
        removals: Arc::clone(&backups.removals),
        backups,
        compaction,
        vault: records.vault,
        virtual_servers: records.virtual_servers,
        sessions,
        gateway,
        glazyr: assistant.glazyr,
        health: assistant.health,
        router: assistant.router,
        outcomes: assistant.outcomes,
        conversations: assistant.conversations,
        language_model: assistant.language_model,
        documents: assistant.documents,
        speech: assistant.speech,
        model_pool: assistant.model_pool,
        vision: assistant.vision,
        models: media::models(&config, store.folder()),
        live: LiveChannels::new(config.edge.live_queue_events_max.count()),
        edge: EdgeState::new(config, handles, top.child("edge")),
    }))
}

/// The port with all routes.
pub fn port(api: &ApiState) -> Port {
    let state = api.edge.clone();
    let mcp = McpState::new(
        state.clone(),
        api.gateway.clone(),
        api.sessions.clone(),
        api.router.clone(),
    );
    let openai = OpenAiState::new(OpenAiContext {
        edge: state.clone(),
        conversations: api.conversations.clone(),
        documents: api.documents.clone(),
        router: api.router.clone(),
        speech: api.speech.clone(),
        virtual_servers: api.virtual_servers.clone(),
        gateway: api.gateway.clone(),
        meter: Arc::new(api.language_model.clone()),
        budgets: SharedBudgets::default(),
    });
    let api = api.clone();
    let routed_mcp = mcp.clone();
    let pages = LazyRouter::new(move || {
        let routes = troupe_edge_api::routes(api.clone())
            .merge(troupe_edge_mcp::routes(routed_mcp))
            .merge(troupe_edge_openai::routes(openai));
        troupe_edge_openai::with_own_errors(troupe_edge::checked(routes, api.edge.clone()))
    });
    Port {
        state,
        pages,
        mcp: Arc::new(mcp),
    }
}

/// The actors that need the state, in their start order.
pub(super) fn children(
    state: &ApiState,
    ground: &ServiceDependencies<'_>,
    peer_streams: mpsc::Receiver<HttpStream>,
) -> Vec<ChildSpec> {
    let top = ground.top;
    let port = port(state);
    let peer_streams = Arc::new(Mutex::new(peer_streams));
    let peers = peers::child(state, top.child("peers"), port.pages.clone(), peer_streams);
    let limits = ConnectionLimits::new(&state.config.edge);
    let listener = Arc::clone(&ground.listener);
    let mailbox = Mailbox::new(&state.system, state.edge_path.clone(), EDGE_MAILBOX_MESSAGES_MAX);
    let edge = ChildSpec::actor(mailbox, move || {
        ListenerActor::new(port.clone(), limits.clone(), Arc::clone(&listener))
    });
    let mut children = vec![
        events_child(state, top.child("events"), ground.generation),
        live::child(state, top.child("live")),
        peers,
        edge,
    ];
    children.push(access::upgrade_child(state, top.child("access_upgrade")));
    children.extend(setup::folder_child(state, top.child("setup_folder")));
    children
}

/// The way of MCP clients to servers, and their sessions.
fn gateway(
    config: &Config,
    ground: &ServiceDependencies<'_>,
    records: &RecordHandles,
    upstreams: &UpstreamsHandle,
    children: &mut Children,
) -> (Gateway, SessionsHandle) {
    let ServiceDependencies {
        system,
        top,
        store,
        cluster,
        ..
    } = ground;
    let (sessions_child, sessions) = troupe_calls::sessions::sessions(
        system,
        top.child("sessions"),
        settings::sessions(config),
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
        records.registry.clone(),
        records.virtual_servers.clone(),
        sessions.clone(),
        parking,
        GatewayLimits::default(),
    );
    children.in_order.extend([sessions_child, parking_child]);
    (gateway, sessions)
}

/// The certificate of the port, from files or from an authority; `None` for plain HTTP.
fn certificates(
    config: &Config,
    ground: &ServiceDependencies<'_>,
    vault: &VaultHandle,
    children: &mut Children,
) -> Result<Option<CertificateStore>, StartError> {
    let ServiceDependencies {
        system, top, store, ..
    } = *ground;
    let files = CertificateFiles::new(&config.edge.tls);
    let mut in_use = files.as_ref().map(CertificateFiles::load).transpose()?;
    if let Some(settings) = config.edge.acme.settings()? {
        let issued = CertificateStore::with_authority(settings.hosts.clone(), Challenges::new(store));
        in_use = Some(issued.clone());
        let parts = AcmeDependencies {
            settings,
            store: store.clone(),
            vault: vault.clone(),
            cluster: ground.cluster.clone(),
            target: Arc::new(issued),
        };
        children
            .last
            .push(troupe_certificates::child(system, top.child("acme"), parts));
    }
    if let (Some(files), Some(in_use)) = (files, in_use.clone()) {
        children.last.push(certificates::child(
            system,
            top.child("certificate"),
            files,
            in_use,
        ));
    }
    if config.edge.is_unencrypted() && in_use.is_none() {
        tracing::warn!(listen = %config.edge.listen, "{}", unencrypted_warning().text);
    }
    Ok(in_use)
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
        issuer::actor(system, top.child(&name), settings)
    });
    let (issuers, children): (Vec<_>, Vec<_>) = actors.unzip();
    Ok((issuers.into_iter().collect(), children))
}

fn events_child(state: &ApiState, path: ActorPath, generation: Generation) -> ChildSpec {
    offer_to_history(state);
    serve_withdrawals(state);
    serve_settings(state);
    let node = state.clone();
    let sources = EventSources {
        registry: state.registry.clone(),
        health: state.health.clone(),
        upstreams: state.upstreams.clone(),
        history: state.history.clone(),
        generation,
        own_warnings: Arc::new(move || own_warnings(&node, &node.system.directory().reports())),
    };
    state
        .events
        .child(&state.system, path, sources, state.vault.clone())
}
