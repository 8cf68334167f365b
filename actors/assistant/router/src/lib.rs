//! From a question to the tools that match it: the index, the ranking, and the actor that keeps the index following the
//! registry.
//!
//! State is **cached**: the index is built from what live servers say, the vectors from their texts; both are kept for all
//! nodes and the next start, can be lost, and are built again. The actor owns them; searching reads what it last published
//! and waits for no actor.
//!
//! # Layout
//! - [`index`]: what is known of the tools, and the signals of each for a question. Pure
//! - [`selection`]: fusion, confidence, decision. Pure
//! - [`guesses`]: the tools that follow a declined request. Pure
//! - [`state`]: what happens when servers come, go and change. Pure
//! - [`sources`]: where servers and tools are learned from; [`node_servers`]: the node's own
//! - [`storage`]: the replicated tools and vectors; `embedding`: computes missing vectors
//! - `messages::accounts`: the private index of each person with accounts at servers
//! - [`outcomes`]: what came of calls; [`tool_prior`]: that, and how servers fare
//! - [`messages`]: the actor's messages, and the handle; `propagation`: requests that wait for the index
//! - [`bench`]: `troupe bench routing`
//! - `actor`: reads tools, stores them and builds the index; here: what it needs, and its start

mod actor;
pub mod bench;
mod embedding;
pub mod guesses;
pub mod index;
pub mod messages;
pub mod node_servers;
pub mod outcomes;
mod propagation;
pub mod responder;
pub mod selection;
pub mod sources;
pub mod state;
pub mod storage;
pub mod tool_prior;

use std::sync::Arc;
use std::sync::atomic::AtomicU32;

use arc_swap::ArcSwap;
use tokio::sync::watch;
use troupe_multimodal::embedding::Embedder;
use troupe_protocol::id::ActorPath;
use troupe_providers::connected::ConnectedModels;
use troupe_runtime::{ChildSpec, Mailbox, System};
use troupe_store::Store;

pub use messages::{RouterHandle, RouterMessage, ToolLens, ToolPolicy, ToolPriorFn};
pub use node_servers::NodeServers;
pub use sources::ToolSource;
pub use storage::{RouterStorage, ToolStore, WorkShare};

use actor::RouterActor;
use messages::RouterContext;
use state::RouterState;

/// Opens the trees of this family, for the list of all trees.
pub fn open_trees(store: &Store) {
    storage::ToolStore::new(store);
    storage::VectorStore::new(store, Arc::from(""));
    outcomes::open_tree(store);
}

/// Messages that wait for the router.
const MAILBOX_MESSAGES_MAX: u32 = 1_024;

/// What the router needs.
#[derive(Clone)]
pub struct RouterServices {
    /// Where servers and tools are learned from.
    pub servers: Arc<dyn ToolSource>,
    pub embedder: Embedder,
    /// What all nodes remember; without it tools are read and vectors computed again after each start.
    pub storage: Option<RouterStorage>,
    pub language_models: Arc<ConnectedModels>,
    /// Who may use what.
    pub policy: ToolPolicy,
    /// What speaks for a tool besides the question.
    pub tool_prior: ToolPriorFn,
}

impl RouterHandle {
    /// The router at `path`, and its handle, before the start.
    pub fn build(system: &System, path: ActorPath, services: RouterServices) -> (Self, ChildSpec) {
        let mailbox = Mailbox::new(system, path, MAILBOX_MESSAGES_MAX);
        let state = RouterState::new([troupe_tools::builtin::document()], services.servers.capacity());
        let shared = Arc::new(RouterContext {
            index: ArcSwap::from_pointee(state.build()),
            publications: watch::Sender::new(()),
            embedder: services.embedder.clone(),
            language_models: Arc::clone(&services.language_models),
            policy: Arc::clone(&services.policy),
            tool_prior: Arc::clone(&services.tool_prior),
            servers: Arc::clone(&services.servers),
            servers_unread: AtomicU32::new(0),
            is_loaded: watch::Sender::new(false),
            personal: messages::accounts::PersonalIndexes::default(),
            mailbox: mailbox.clone(),
        });
        let of_actor = Arc::clone(&shared);
        let spec = ChildSpec::actor(mailbox, move || {
            RouterActor::new(services.clone(), Arc::clone(&of_actor))
        });
        let handle = Self {
            shared,
            personal: None,
            lens: None,
        };
        (handle, spec)
    }
}

#[cfg(test)]
mod tests;
