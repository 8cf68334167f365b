//! What the tools need of the node.

use crate::calculator::Calculator;
use crate::launcher::ScriptLauncher;
use futures::future::BoxFuture;
use serde_json::Value;
use std::collections::BTreeSet;
use std::sync::Arc;
use troupe_calls::translation::instructions::ServerInstructions;
use troupe_connections::upstream::UpstreamsHandle;
use troupe_conversation::ConversationsHandle;
use troupe_documents::DocumentsHandle;
use troupe_glazyr::GlazyrHandle;
use troupe_multimodal::vision::Vision;
use troupe_protocol::access::Principal;
use troupe_protocol::server::ServerName;
use troupe_registry::{HealthByServer, RegistryHandle, VirtualServersHandle};
use troupe_router::RouterHandle;

/// Whether a caller has some access to a server.
pub type ServerFilter = Arc<dyn Fn(&Principal, &ServerName) -> bool + Send + Sync>;

/// Returns a service that itself holds the built-in server; nothing once the node is stopping. A handle would keep both alive.
pub type WeakService<T> = Arc<dyn Fn() -> Option<T> + Send + Sync>;

/// What the built-in server's tools look at.
#[derive(Clone)]
pub struct BuiltinServices {
    pub registry: RegistryHandle,
    pub virtual_servers: VirtualServersHandle,
    /// Which servers a caller may see.
    pub is_shown: ServerFilter,
    /// Of which servers a caller may see all tools.
    pub shows_all_tools: ServerFilter,
    /// Their current health.
    pub health: Arc<dyn Fn() -> Arc<HealthByServer> + Send + Sync>,
    /// The servers whose calls fail.
    pub failing: Arc<dyn Fn() -> BoxFuture<'static, BTreeSet<String>> + Send + Sync>,
    /// Finds tools, and knows who may use which.
    pub router: RouterHandle,
    /// Uploaded documents.
    pub documents: DocumentsHandle,
    pub vision: Vision,
    /// Reads the results that guards keep.
    pub upstreams: WeakService<UpstreamsHandle>,
    pub conversations: WeakService<ConversationsHandle>,
    pub screens: WeakService<GlazyrHandle>,
    pub calculator: Calculator,
    pub scripts: ScriptLauncher,
    /// The node's status as the API shows it.
    pub status: Arc<dyn Fn() -> Value + Send + Sync>,
    /// The instructions of servers that clients have not read in full.
    pub instructions: Arc<dyn Fn() -> Vec<ServerInstructions> + Send + Sync>,
}
