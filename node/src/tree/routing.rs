//! The router with its models, and its sources of servers.

use std::sync::Arc;

use troupe_cluster::ClusterHandle;
use troupe_config::{Config, RouterConfig, read_key_file};
use troupe_connections::health::HealthHandle;
use troupe_connections::upstream::UpstreamsHandle;
use troupe_multimodal::endpoint::usage::Prices;
use troupe_multimodal::pool::ModelPool;
use troupe_policy::PolicyHandle;
use troupe_protocol::{access::ToolAnnotations, cluster::MemberState, id::NodeId};
use troupe_providers::connected::ConnectedModels;
use troupe_providers::{ChatClient, EndpointSettings};
use troupe_registry::RegistryHandle;
use troupe_router::outcomes::Outcomes;
use troupe_router::tool_prior::ToolPrior;
use troupe_router::{NodeServers, RouterHandle, RouterServices, RouterStorage, ToolStore, WorkShare};
use troupe_runtime::{ActorPath, ChildSpec, System};
use troupe_store::Store;

use super::{StartError, media};

/// The source of servers for the router.
pub struct RouterSources<'a> {
    pub registry: &'a RegistryHandle,
    pub upstreams: &'a UpstreamsHandle,
    pub health: &'a HealthHandle,
    pub cluster: &'a ClusterHandle,
    pub outcomes: &'a Outcomes,
    /// The permissions of callers for tools.
    pub policy: &'a PolicyHandle,
    pub model_pool: &'a ModelPool,
    pub language_models: Arc<ConnectedModels>,
}

pub fn build(
    system: &System,
    path: ActorPath,
    config: &Config,
    store: &Store,
    sources: &RouterSources<'_>,
) -> Result<(RouterHandle, ChildSpec), StartError> {
    let embedder = media::embedder(config, sources.model_pool)?;
    let tool_prior = ToolPrior {
        health: sources.health.clone(),
        outcomes: sources.outcomes.clone(),
    };
    let policy = sources.policy.clone();
    let servers = Arc::new(NodeServers {
        registry: sources.registry.clone(),
        upstreams: sources.upstreams.clone(),
        health: sources.health.clone(),
        storage: ToolStore::new(store),
        capacity: config.capacity.limits(),
        cluster: sources.cluster.clone(),
    });
    servers.serve();
    let services = RouterServices {
        servers,
        storage: Some(RouterStorage::new(
            store,
            embedder.kind(),
            share_of(sources.cluster.clone()),
        )),
        embedder,
        language_models: Arc::clone(&sources.language_models),
        policy: Arc::new(move |principal, tool| {
            // Tools that an earlier release stored have only the hint.
            let annotations = match tool.hints {
                hints if hints.annotations.is_unknown() && hints.read_only => ToolAnnotations::READ,
                hints => hints.annotations,
            };
            policy.shows_tool(principal, &tool.server, &tool.name, annotations)
        }),
        tool_prior: Arc::new(move |tool| tool_prior.of(tool)),
    };
    let (router, child) = RouterHandle::build(system, path, services);
    router.serve(sources.cluster);
    Ok((router, child))
}

/// All running nodes share the work of computing embeddings.
fn share_of(cluster: ClusterHandle) -> Arc<dyn Fn() -> WorkShare + Send + Sync> {
    Arc::new(move || {
        let membership = cluster.membership();
        let up = membership
            .members
            .values()
            .filter(|member| member.state == MemberState::Up);
        let up: Vec<NodeId> = up.map(|member| member.id).collect();
        let own = up.iter().position(|node| *node == cluster.node_id());
        own.map_or(WorkShare::WHOLE, |place| WorkShare { place, of: up.len() })
    })
}

/// The language model of the configuration file.
pub fn model_from_file(config: &RouterConfig) -> Result<Option<Arc<ChatClient>>, StartError> {
    let Some(base_url) = config.planner_url.get() else {
        return Ok(None);
    };
    let settings = EndpointSettings {
        api_key: read_key_file("router.planner_key_file", &config.planner_key_file)?,
        api: config.planner_api.get(),
        extra: config.planner_extra.get().unwrap_or_default(),
        prices: Prices {
            input: config.planner_input_price.get(),
            cached_input: None,
            output: config.planner_output_price.get(),
        },
        ..EndpointSettings::new(
            base_url,
            &config.planner_model,
            config.planner_timeout_ms.millis(),
        )
    };
    let client = ChatClient::new(settings).map_err(|error| StartError::Tree(error.to_string()))?;
    Ok(Some(client))
}
