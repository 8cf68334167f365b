//! The built-in server `troupe`, over the actors of this node.

use std::{sync::Arc, time::Instant};

use serde_json::{Value, json};
use troupe_builtin::calculator::Calculator;
use troupe_builtin::launcher::ScriptLauncher;
use troupe_builtin::{BuiltinServices, BuiltinTools, SERVER_NAME, document};
use troupe_calls::translation::instructions::{ServerInstructions, longer_than_share};
use troupe_cluster::ClusterHandle;
use troupe_connections::health::HealthByServer;
use troupe_connections::upstream::UpstreamsHandle;
use troupe_conversation::{ConversationsHandle, ToolboxServices};
use troupe_documents::DocumentsHandle;
use troupe_glazyr::GlazyrHandle;
use troupe_monitoring::history::HistoryHandle;
use troupe_multimodal::vision::Vision;
use troupe_policy::{Action, CallSource, PolicyHandle};
use troupe_protocol::error::{Coded, Problem};
use troupe_protocol::server::ServerName;
use troupe_registry::{RegistryHandle, VirtualServersHandle};
use troupe_router::RouterHandle;
use troupe_runtime::System;

use super::StartError;

/// The services that the tools of the built-in server use.
pub struct BuiltinDependencies<'a> {
    pub registry: &'a RegistryHandle,
    pub virtual_servers: &'a VirtualServersHandle,
    pub router: &'a RouterHandle,
    pub upstreams: &'a UpstreamsHandle,
    pub documents: &'a DocumentsHandle,
    pub conversations: &'a ConversationsHandle,
    pub screens: &'a GlazyrHandle,
    pub vision: &'a Vision,
    pub calculator: &'a Calculator,
    pub policy: &'a PolicyHandle,
    pub history: &'a HistoryHandle,
    pub cluster: &'a ClusterHandle,
}

pub fn calculator() -> Calculator {
    Calculator::new(std::env::current_exe().unwrap_or_default())
}

/// What the phrasebook uses of the built-in server without a call.
pub fn for_tools(documents: &DocumentsHandle, calculator: &Calculator) -> ToolboxServices {
    let documents = documents.clone();
    let calculator = calculator.clone();
    let tables = documents.clone();
    let names = documents.clone();
    let library = documents.clone();
    ToolboxServices {
        text_query: Arc::new(move |name, csv, sql| {
            let tables = tables.clone();
            Box::pin(async move {
                let content = tables.tables().query_text(name, csv, sql).await;
                content.map_err(|error| Problem::new(error.code(), error.to_string()))
            })
        }),
        reranker: documents.reranker().clone(),
        documents: Arc::new(move |principal, name| documents.has(principal, name)),
        document_matcher: Arc::new(move |principal, name| names.match_file_name(name, principal)),
        closest_documents: Arc::new(move |principal, name| library.closest_names(name, principal)),
        calculation: Arc::new(move |expression| {
            let calculator = calculator.clone();
            Box::pin(async move { calculator.calculate(&expression).await })
        }),
    }
}

/// Registers the built-in server like any other.
pub fn register(
    system: &System,
    dependencies: BuiltinDependencies<'_>,
    health: impl Fn() -> Arc<HealthByServer> + Send + Sync + 'static,
) -> Result<(), StartError> {
    let BuiltinDependencies {
        registry,
        virtual_servers,
        router,
        upstreams,
        documents,
        conversations,
        screens,
        vision,
        calculator,
        policy,
        history,
        cluster,
    } = dependencies;
    let history = history.clone();
    let policy_of_tools = policy.clone();
    let policy = policy.clone();
    let weak = upstreams.downgrade();
    let caller = move || Some(weak.upgrade()?.through(CallSource::Mcp));
    let services = BuiltinServices {
        registry: registry.clone(),
        virtual_servers: virtual_servers.clone(),
        is_shown: Arc::new(move |principal, server| {
            let policy = policy.load();
            let caller = policy.caller(principal);
            policy.decide(&caller, server.as_str(), &Action::Anything).allowed
        }),
        shows_all_tools: Arc::new(move |principal, server| {
            policy_of_tools.shows_all_tools(principal, server.as_str())
        }),
        health: Arc::new(health),
        failing: Arc::new(move || {
            let history = history.clone();
            Box::pin(async move { history.failing_servers().await })
        }),
        router: router.clone(),
        documents: documents.clone(),
        vision: vision.clone(),
        upstreams: Arc::new(caller),
        conversations: Arc::new(conversations.downgrade()),
        screens: Arc::new(screens.downgrade()),
        calculator: calculator.clone(),
        scripts: ScriptLauncher::new(std::env::current_exe().unwrap_or_default()),
        status: status(
            system.clone(),
            cluster.clone(),
            registry.clone(),
            router.clone(),
            upstreams,
        ),
        instructions: instructions(registry.clone(), upstreams),
    };
    let name = ServerName::new(SERVER_NAME).map_err(|error| StartError::Tree(error.to_string()))?;
    upstreams.register_builtin(name, Arc::new(BuiltinTools::new(services)));
    Ok(())
}

/// The instructions of servers that are too long for the introduction at `/mcp`.
fn instructions(
    registry: RegistryHandle,
    upstreams: &UpstreamsHandle,
) -> Arc<dyn Fn() -> Vec<ServerInstructions> + Send + Sync> {
    let weak = upstreams.downgrade();
    Arc::new(move || {
        let Some(upstreams) = weak.upgrade() else {
            return Vec::new();
        };
        let view = registry.view();
        let introduced = view.enabled().filter_map(|entry| {
            let shown = upstreams.lists().instructions(&entry.name);
            ServerInstructions::of(entry.name.as_str(), shown.as_deref())
        });
        longer_than_share(introduced.collect())
    })
}

fn status(
    system: System,
    cluster: ClusterHandle,
    registry: RegistryHandle,
    router: RouterHandle,
    upstreams: &UpstreamsHandle,
) -> Arc<dyn Fn() -> Value + Send + Sync> {
    let started = Instant::now();
    let weak = upstreams.downgrade();
    // The index has the built-in server, too, which is not registered.
    let own_tools = document().tools.len() as u32;
    Arc::new(move || {
        let index = router.status();
        let membership = cluster.membership();
        let nodes_down = membership.members.keys().filter(|id| !membership.is_alive(**id));
        json!({
            "nodes": membership.members.len(),
            "nodes_down": nodes_down.count(),
            "version": env!("CARGO_PKG_VERSION"),
            "uptime_ms": started.elapsed().as_millis() as u64,
            "servers_registered": registry.view().len(),
            "servers_with_tools": index.progress.servers.saturating_sub(1),
            "tools": index.progress.tools.saturating_sub(own_tools),
            "model": index.model.state,
            "planner": index.planner,
            "actors": system.directory().reports().len(),
            "calls_in_flight": weak.upgrade().map_or(0, |upstreams| upstreams.calls_in_flight()),
        })
    })
}
