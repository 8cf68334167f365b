//! What the router decides when servers come, go and change. Pure: reading tools, keeping them, embedding and publishing
//! are effects.
//!
//! What this node reads of a server it is connected to counts. Of the others it knows what any node last read.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::sync::Arc;

use troupe_protocol::access::ToolAnnotations;
use troupe_protocol::capacity::Capacity;
use troupe_protocol::jsonrpc::edit;
use troupe_protocol::mcp::ToolDescriptor;
use troupe_protocol::server::ServerName;

use super::index::dense::QuantizedVector;
use super::index::{TextVectors, ToolCatalog, ToolIndex};
use super::sources::LiveServer;
use troupe_tools::document::{ContentHash, ServerDocument, ToolDocument, ToolHints};

/// Servers whose kept tools are wanted, with their descriptions.
pub type StoredToolsRequest = BTreeMap<ServerName, String>;

/// What is to be done.
#[derive(Debug, Clone, PartialEq)]
pub enum RouterEffect {
    /// Read a server's tools, after a pause if the last attempts have failed.
    ReadTools { server: ServerName, failures: u32 },
    /// Look up what is kept of the tools of these.
    Recall(StoredToolsRequest),
    /// Keep a server's tools, which this node has read.
    Keep(ServerName, Vec<Arc<ToolDocument>>),
    /// Rebuild the index and publish it.
    Publish,
    /// Publish the index with the vectors that there are now: its words stay as they are.
    PublishVectors,
    /// Compute the vectors that are missing.
    Embed,
}

#[derive(Debug, Default)]
struct TrackedServer {
    description: String,
    is_connected: bool,
    /// Whether what is known of its tools was read by this node.
    was_read: bool,
    is_being_read: bool,
    changed_meanwhile: bool,
    failures: u32,
    last_error: Option<String>,
}

/// The catalog and how far it is read.
#[derive(Debug, Default)]
pub struct RouterState {
    catalog: ToolCatalog,
    /// Shared with the tasks that build an index.
    vectors: Arc<TextVectors>,
    servers: BTreeMap<ServerName, TrackedServer>,
    /// Servers that have changed since kept tools were last looked up.
    changed_since_recall: BTreeSet<ServerName>,
    model_is_ready: bool,
}

impl RouterState {
    /// A state that knows these documents from the beginning.
    pub fn new(built_in: impl IntoIterator<Item = ServerDocument>, capacity: Capacity) -> Self {
        let mut state = Self {
            catalog: ToolCatalog::new(capacity),
            ..Self::default()
        };
        for document in built_in {
            // A handful of built-in tools never fills the catalog.
            let _ = state.catalog.upsert(document);
        }
        state
    }

    pub fn build(&self) -> ToolIndex {
        self.catalog.build(&self.vectors)
    }

    /// What the index is built from, to build it elsewhere. Shares what is large.
    pub fn sources(&self) -> (ToolCatalog, Arc<TextVectors>) {
        (self.catalog.clone(), Arc::clone(&self.vectors))
    }

    /// Servers whose tools could not be read, with the reason.
    pub fn unreadable(&self) -> impl Iterator<Item = (&ServerName, &str)> {
        self.servers
            .iter()
            .filter_map(|(name, followed)| Some((name, followed.last_error.as_deref()?)))
    }

    /// How many servers are followed.
    pub fn servers_count(&self) -> usize {
        self.servers.len()
    }

    /// How many servers have tools that are not read yet.
    pub fn unread_count(&self) -> usize {
        let is_unread = |name: &&ServerName| self.catalog.server(name.as_str()).is_none();
        self.servers.keys().filter(is_unread).count()
    }

    /// How many tools are indexed.
    pub fn tools_count(&self) -> usize {
        self.catalog.tools_count()
    }

    /// How many vectors are held.
    pub fn vectors_count(&self) -> usize {
        self.vectors.len()
    }

    /// These servers are live, and no others.
    pub fn live(&mut self, live: Vec<LiveServer>) -> Vec<RouterEffect> {
        let mut effects = Vec::new();
        let names: HashSet<&ServerName> = live.iter().map(|server| &server.name).collect();
        let is_gone = |name: &&ServerName| !names.contains(name);
        let gone: Vec<ServerName> = self.servers.keys().filter(is_gone).cloned().collect();
        for name in gone {
            self.servers.remove(&name);
            if self.catalog.remove(name.as_str()) {
                effects = vec![RouterEffect::Publish];
            }
            self.changed_since_recall.insert(name);
        }
        let mut recall = StoredToolsRequest::new();
        for server in live {
            let is_new = !self.servers.contains_key(&server.name);
            let followed = self.servers.entry(server.name.clone()).or_default();
            let is_described_anew = followed.description != server.description;
            let is_connected_anew = server.is_connected && !followed.is_connected;
            followed.is_connected = server.is_connected;
            if is_new || (is_described_anew && !server.is_connected) {
                recall.insert(server.name.clone(), server.description.clone());
            }
            followed.description.clone_from(&server.description);
            if is_connected_anew {
                effects.extend(self.read(&server.name));
            }
            if is_described_anew {
                effects.extend(self.update_description(&server.name, server.description));
            }
        }
        effects.extend((!recall.is_empty()).then_some(RouterEffect::Recall(recall)));
        effects
    }

    /// A server's tools may be different.
    pub fn tools_changed(&mut self, server: &ServerName) -> Vec<RouterEffect> {
        let is_connected = self.servers.get(server).is_some_and(|known| known.is_connected);
        // One that is not connected is read when it is.
        let read = is_connected.then(|| self.read(server)).flatten();
        read.into_iter().collect()
    }

    /// A server's tools were read, or not. Its recipe names those in `read_only`.
    pub fn tools_read(
        &mut self,
        server: &ServerName,
        outcome: Result<&[ToolDescriptor], String>,
        read_only: &[String],
    ) -> Vec<RouterEffect> {
        let Some(followed) = self.servers.get_mut(server) else {
            return Vec::new();
        };
        followed.is_being_read = false;
        let tools = match outcome {
            Ok(tools) => tools,
            Err(reason) => {
                followed.failures += 1;
                followed.last_error = Some(reason);
                followed.is_being_read = true;
                return vec![RouterEffect::ReadTools {
                    server: server.clone(),
                    failures: followed.failures,
                }];
            }
        };
        followed.failures = 0;
        followed.last_error = None;
        followed.was_read = true;
        let must_read_again = std::mem::take(&mut followed.changed_meanwhile);
        let document = document(server, &followed.description, tools).with_read_only(read_only);
        let tools = document.tools.clone();
        let mut effects = Vec::new();
        match self.catalog.upsert(document) {
            Ok(true) => {
                self.changed_since_recall.insert(server.clone());
                effects.extend([RouterEffect::Publish, RouterEffect::Keep(server.clone(), tools)]);
                effects.extend(self.embed());
            }
            Ok(false) => {}
            Err(full) => {
                tracing::warn!(%full, "the tools of a server are missing in the search index");
                if let Some(followed) = self.servers.get_mut(server) {
                    followed.last_error = Some(full.to_string());
                }
            }
        }
        if must_read_again {
            effects.extend(self.read(server));
        }
        effects
    }

    /// Other tools are kept of these servers: another node has read them.
    pub fn stored_tools_changed(&self, servers: impl IntoIterator<Item = ServerName>) -> Vec<RouterEffect> {
        let described = |name: ServerName| {
            let description = self.servers.get(&name)?.description.clone();
            Some((name, description))
        };
        let mut recall: StoredToolsRequest = servers.into_iter().filter_map(described).collect();
        recall.retain(|name, _| self.needs_stored_tools(name));
        let effect = (!recall.is_empty()).then_some(RouterEffect::Recall(recall));
        effect.into_iter().collect()
    }

    /// The kept tools of these servers are about to be put into a copy of the catalog, elsewhere. Leaves out those of which
    /// more is known by now.
    pub fn begin_recall(&mut self, recall: &mut StoredToolsRequest) -> ToolCatalog {
        recall.retain(|name, _| self.needs_stored_tools(name));
        self.changed_since_recall.clear();
        self.catalog.clone()
    }

    fn needs_stored_tools(&self, server: &ServerName) -> bool {
        let known = self.servers.get(server);
        known.is_some_and(|known| !(known.is_connected && known.was_read))
    }

    /// This is the catalog with the kept tools. What has changed since counts more.
    pub fn recalled(&mut self, recalled: ToolCatalog) -> Vec<RouterEffect> {
        let own = std::mem::replace(&mut self.catalog, recalled);
        for name in std::mem::take(&mut self.changed_since_recall) {
            match own.server(name.as_str()) {
                // There was room for it in a catalog that lacks nothing but what was recalled; if not, it is read again.
                Some(document) => drop(self.catalog.upsert(document.clone())),
                None => drop(self.catalog.remove(name.as_str())),
            }
        }
        let mut effects = vec![RouterEffect::Publish];
        effects.extend(self.embed());
        effects
    }

    /// The model is ready: everything that has no vector gets one.
    pub fn model_ready(&mut self) -> Vec<RouterEffect> {
        self.model_is_ready = true;
        self.embed().into_iter().collect()
    }

    pub fn embedded(&mut self, vectors: Vec<(ContentHash, QuantizedVector)>) -> Vec<RouterEffect> {
        if vectors.is_empty() {
            return Vec::new();
        }
        if self.vectors.len() + vectors.len() > self.catalog.vectors_max() {
            let wanted: HashSet<&ContentHash> = self.catalog.hashes().collect();
            Arc::make_mut(&mut self.vectors).retain(|hash, _| wanted.contains(hash));
        }
        Arc::make_mut(&mut self.vectors).extend(vectors);
        vec![RouterEffect::PublishVectors]
    }

    fn update_description(&mut self, server: &ServerName, description: String) -> Vec<RouterEffect> {
        let Some(known) = self.catalog.server(server.as_str()) else {
            return Vec::new();
        };
        let document = ServerDocument {
            description,
            ..known.clone()
        };
        // The tools stay the same, so they fit.
        let _ = self.catalog.upsert(document);
        self.changed_since_recall.insert(server.clone());
        let mut effects = vec![RouterEffect::Publish];
        effects.extend(self.embed());
        effects
    }

    fn read(&mut self, server: &ServerName) -> Option<RouterEffect> {
        let followed = self.servers.get_mut(server)?;
        if followed.is_being_read {
            followed.changed_meanwhile = true;
            return None;
        }
        followed.is_being_read = true;
        Some(RouterEffect::ReadTools {
            server: server.clone(),
            failures: 0,
        })
    }

    fn embed(&self) -> Option<RouterEffect> {
        let lacks_vectors = || self.catalog.hashes().any(|hash| !self.vectors.contains_key(hash));
        (self.model_is_ready && lacks_vectors()).then_some(RouterEffect::Embed)
    }
}

/// A server with the tools that it lists.
pub(super) fn document(server: &ServerName, description: &str, tools: &[ToolDescriptor]) -> ServerDocument {
    let name: Arc<str> = server.as_str().into();
    let tools = tools
        .iter()
        .map(|descriptor| {
            let fields = descriptor.tool();
            let hints = fields.annotations.clone().unwrap_or_default();
            Arc::new(ToolDocument {
                server: Arc::clone(&name),
                name: descriptor.name.clone(),
                title: fields.title.or(hints.title),
                description: fields.description.unwrap_or_default(),
                input_schema: fields.input_schema.into(),
                hints: ToolHints {
                    read_only: hints.read_only_hint == Some(true),
                    idempotent: hints.idempotent_hint == Some(true),
                    says_it_changes: hints.read_only_hint == Some(false),
                    annotations: ToolAnnotations::of_tool(&descriptor.raw),
                    is_hidden_from_models: is_hidden_from_models(descriptor),
                },
            })
        })
        .collect();
    ServerDocument {
        name,
        description: description.to_owned(),
        prior: 0.0,
        tools,
    }
}

/// Whether the tool has a `_meta.ui.visibility` without "model".
fn is_hidden_from_models(tool: &ToolDescriptor) -> bool {
    let visibility = ["_meta", "ui", "visibility"]
        .into_iter()
        .try_fold(&*tool.raw, edit::member);
    let visibility = visibility.and_then(|list| serde_json::from_str::<Vec<String>>(list.get()).ok());
    visibility.is_some_and(|list| !list.iter().any(|viewer| viewer == "model"))
}

#[cfg(test)]
mod tests;
