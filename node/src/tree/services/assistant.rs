//! The actors that take a question to its answer, and the health checks by which the router judges servers.

use std::sync::Arc;

use troupe_config::Config;
use troupe_connections::health::{self, HealthHandle};
use troupe_connections::upstream::UpstreamsHandle;
use troupe_conversation::model_services::ModelServices;
use troupe_conversation::{ConversationServices, ConversationsHandle};
use troupe_documents::DocumentsHandle;
use troupe_documents::ProducedFiles;
use troupe_edge_api::rest::models::peers::ClusterPeers;
use troupe_glazyr::GlazyrHandle;
use troupe_multimodal::{pool::ModelPool, speech::Speech, vision::Vision};
use troupe_policy::CallSource;
use troupe_provider_registry::{LanguageModelDependencies, LanguageModelHandle};
use troupe_providers::connected::ConnectedModels;
use troupe_router::RouterHandle;
use troupe_router::outcomes::Outcomes;
use troupe_runtime::ChildSpec;

use super::{Children, ServiceDependencies, records::RecordHandles};
use crate::tree::{StartError, builtin, documents, introductions, media, routing, screen, settings};

pub struct AssistantHandles {
    pub health: HealthHandle,
    pub outcomes: Outcomes,
    pub router: RouterHandle,
    pub language_model: LanguageModelHandle,
    pub model_pool: ModelPool,
    pub speech: Speech,
    pub vision: Vision,
    pub glazyr: GlazyrHandle,
    pub documents: DocumentsHandle,
    pub conversations: ConversationsHandle,
}

pub(super) fn build(
    config: &Config,
    ground: &ServiceDependencies<'_>,
    records: &RecordHandles,
    upstreams: &UpstreamsHandle,
    children: &mut Children,
) -> Result<AssistantHandles, StartError> {
    let ServiceDependencies {
        system, top, store, ..
    } = *ground;
    let ServiceDependencies { cluster, blobs, .. } = ground;
    let RecordHandles { access, registry, .. } = records;
    let (health_child, health) = health::child(
        system,
        top.child("health"),
        settings::health(config),
        store,
        registry.clone(),
        upstreams.clone(),
        cluster.clone(),
    );
    let outcomes = Outcomes::new(store, cluster.node_id());
    let connected = Arc::new(ConnectedModels::default());
    let (language_model, language_model_child) = language_model(config, ground, records, &connected)?;
    let model_pool = model_pool(config, ground, children);
    let sources = routing::RouterSources {
        model_pool: &model_pool,
        language_models: connected,
        registry,
        upstreams,
        health: &health,
        cluster,
        outcomes: &outcomes,
        policy: access.policy(),
    };
    let (router, router_child) = routing::build(system, top.child("router"), config, store, &sources)?;
    let vision = media::vision(config, &model_pool)?;
    let (glazyr_child, glazyr) = screen::build(
        system,
        top.child("glazyr"),
        config,
        screen::ScreenDependencies {
            store,
            blobs,
            router: &router,
            caller: Arc::new(upstreams.clone()),
            vision: vision.clone(),
            node: cluster.node_id(),
        },
    )?;
    let (documents, documents_child) =
        documents::build(config, ground, &router, &vision, &model_pool, access.policy())?;
    let calculator = builtin::calculator();
    let services = ConversationServices {
        store: store.clone(),
        blobs: blobs.clone(),
        router: router.clone(),
        caller: Arc::new(upstreams.through(CallSource::Chat)),
        screen_reader: Arc::new(glazyr.clone()),
        settings: settings::conversations(config, access.policy().clone()),
        virtual_servers: records.virtual_servers.clone(),
        cluster: cluster.clone(),
        phrasebook: Arc::new(troupe_phrasebook::Phrasebook),
        files: Some(Arc::new(ProducedFiles {
            documents: documents.clone(),
            file_bytes_max: config.documents.file_bytes_max.count(),
        })),
        for_tools: builtin::for_tools(&documents, &calculator),
        for_model: for_model(ground, records, upstreams, &health, &documents, &language_model),
    };
    let (conversations, chats) = ConversationsHandle::build(system, top.child("conversations"), services)?;
    let server_health = health.clone();
    let dependencies = builtin::BuiltinDependencies {
        registry,
        virtual_servers: &records.virtual_servers,
        router: &router,
        upstreams,
        documents: &documents,
        conversations: &conversations,
        screens: &glazyr,
        vision: &vision,
        calculator: &calculator,
        history: &records.history,
        policy: access.policy(),
        cluster,
    };
    builtin::register(system, dependencies, move || server_health.view())?;
    children.in_order.extend([
        glazyr_child,
        health_child,
        router_child,
        language_model_child,
        documents_child,
        chats,
    ]);
    Ok(AssistantHandles {
        health,
        outcomes,
        router,
        language_model,
        speech: media::speech(config, &model_pool)?,
        model_pool,
        vision,
        glazyr,
        documents,
        conversations,
    })
}

fn model_pool(config: &Config, ground: &ServiceDependencies<'_>, children: &mut Children) -> ModelPool {
    let pool = ModelPool::new(media::model_folders(config, ground.store.folder()));
    let peers = Arc::new(ClusterPeers::new(ground.cluster.clone()));
    children
        .in_order
        .push(pool.child(ground.system, ground.top.child("models"), peers));
    pool
}

fn for_model(
    ground: &ServiceDependencies<'_>,
    records: &RecordHandles,
    upstreams: &UpstreamsHandle,
    health: &HealthHandle,
    documents: &DocumentsHandle,
    models: &LanguageModelHandle,
) -> ModelServices {
    let introduction = introductions::lookup(records.registry.clone(), upstreams, ground.store);
    let offline_servers = introductions::offline_servers(health.clone(), records.access.policy().clone());
    ModelServices {
        attachments: Some(Arc::new(documents.clone())),
        meter: Some(Arc::new(models.clone())),
        introduction: Some(introduction),
        offline_servers: Some(offline_servers),
        refresh: Some(models.refresher()),
    }
}

fn language_model(
    config: &Config,
    ground: &ServiceDependencies<'_>,
    records: &RecordHandles,
    connected: &Arc<ConnectedModels>,
) -> Result<(LanguageModelHandle, ChildSpec), StartError> {
    let parts = LanguageModelDependencies {
        store: ground.store.clone(),
        vault: records.vault.clone(),
        cluster: ground.cluster.clone(),
        limits: records.limits.clone(),
        policy: records.access.policy().clone(),
        connected: Arc::clone(connected),
        from_file: routing::model_from_file(&config.router)?,
        timeout: config.router.planner_timeout_ms.millis(),
    };
    Ok(troupe_provider_registry::actor(
        ground.system,
        ground.top.child("language_model"),
        parts,
    ))
}
