//! Messages to the keeper of virtual servers, and the handle for reading them.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use arc_swap::ArcSwap;
use serde::{Deserialize, Serialize};
use tokio::sync::broadcast;
use troupe_protocol::server::ServerName;
use troupe_protocol::time::Timestamp;
use troupe_protocol::virtual_server::{VirtualDefinition, VirtualItem, VirtualKind, VirtualSummary};
use troupe_runtime::clock;
use troupe_runtime::{Mailbox, Reply};
use troupe_store::apply_changes::apply_here;
use troupe_store::{ReplicatedTree, Store};

use super::{VirtualServerError, view};

/// How many changes a slow subscriber may be behind before it has to look at everything again.
const CHANGES_MAX: usize = 256;

/// A virtual server as it is kept.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct VirtualServer {
    pub name: ServerName,
    pub definition: VirtualDefinition,
    /// When it was last changed.
    pub updated_at: Timestamp,
    pub updated_by: String,
}

impl VirtualServer {
    /// # Errors
    /// When the definition says something that is not allowed.
    pub fn checked(
        name: ServerName,
        definition: VirtualDefinition,
        by: &str,
    ) -> Result<Self, VirtualServerError> {
        super::check(&name, &definition)?;
        Ok(Self {
            definition: VirtualDefinition {
                name: Some(name.clone()),
                ..definition
            },
            name,
            updated_at: clock::now(),
            updated_by: by.to_owned(),
        })
    }

    /// Whether something of this server is offered.
    pub fn has_part(&self, server: &str) -> bool {
        self.definition
            .items
            .iter()
            .any(|item| item.server.as_str() == server)
    }

    /// The items that offer something of this kind.
    pub fn items_of(&self, kind: VirtualKind) -> impl Iterator<Item = &VirtualItem> {
        self.definition.items.iter().filter(move |item| item.is_of(kind))
    }

    /// The `*` items of this kind.
    pub fn wholes(&self, kind: VirtualKind) -> impl Iterator<Item = &VirtualItem> {
        self.items_of(kind).filter(|item| item.is_whole())
    }

    /// Whether an item names this thing of a server. The thing is then offered only as that item says, not by a `*`.
    pub fn names(&self, server: &ServerName, kind: VirtualKind, own: &str) -> bool {
        let mut items = self.items_of(kind);
        items.any(|item| item.server == *server && item.name == own)
    }

    /// The item that offers something under this name, or else the first `*` that may.
    pub fn find(&self, kind: VirtualKind, name: &str) -> Option<&VirtualItem> {
        let named = self.items_of(kind).find(|item| item.exposed_name() == name);
        named.or_else(|| {
            self.wholes(kind)
                .find(|item| !self.names(&item.server, kind, name))
        })
    }

    /// What it offers at this address: a resource that was chosen, one of a template that was, or else as [`Self::find`].
    pub fn find_resource(&self, uri: &str) -> Option<&VirtualItem> {
        let found = self.find(VirtualKind::Resource, uri);
        let mut templates = self.items_of(VirtualKind::ResourceTemplate);
        let named = found.filter(|item| !item.is_whole());
        let named = named.or_else(|| templates.find(|item| view::is_made_from(&item.name, uri)));
        named.or(found)
    }

    /// What this server's resource is called here; nothing if it was not chosen.
    pub fn exposed_uri(&self, server: &ServerName, uri: &str) -> Option<String> {
        let mut resources = self.items_of(VirtualKind::Resource);
        if let Some(item) = resources.find(|item| item.server == *server && item.name == uri) {
            return Some(item.exposed_name().to_owned());
        }
        let mut templates = self.items_of(VirtualKind::ResourceTemplate);
        let makes_it = |item: &VirtualItem| item.is_whole() || view::is_made_from(&item.name, uri);
        let is_offered = templates.any(|item| item.server == *server && makes_it(item));
        is_offered.then(|| uri.to_owned())
    }

    /// The servers behind it, each once, by name.
    pub fn servers(&self) -> Vec<ServerName> {
        let items = self.definition.items.iter();
        let mut servers: Vec<ServerName> = items.map(|item| item.server.clone()).collect();
        servers.sort();
        servers.dedup();
        servers
    }

    /// It as lists show it.
    pub fn summary(&self) -> VirtualSummary {
        let count = |kinds: &[VirtualKind]| {
            let items = self.definition.items.iter();
            let items = items.filter(|item| kinds.iter().any(|kind| item.is_of(*kind)));
            u32::try_from(items.count()).unwrap_or(u32::MAX)
        };
        VirtualSummary {
            name: self.name.clone(),
            title: self.definition.title.clone(),
            description: self.definition.description.clone(),
            path: format!("/mcp/virtual/{}", self.name),
            tools_count: count(&[VirtualKind::Tool]),
            resources_count: count(&[VirtualKind::Resource, VirtualKind::ResourceTemplate]),
            prompts_count: count(&[VirtualKind::Prompt]),
            servers: self.servers(),
            updated_at: self.updated_at,
        }
    }
}

/// All virtual servers at one moment, by name.
pub type VirtualServers = BTreeMap<ServerName, Arc<VirtualServer>>;

/// Messages to the keeper of virtual servers.
#[derive(strum::IntoStaticStr)]
pub enum VirtualServersMessage {
    /// Take what has changed at other nodes.
    CatchUp,
    /// As `CatchUp`, and say when it is done.
    Refresh { reply: Reply<()> },
}

/// Reads virtual servers. Cheap to clone. Reads local state.
#[derive(Clone)]
pub struct VirtualServersHandle {
    mailbox: Mailbox<VirtualServersMessage>,
    shared: Arc<VirtualServersContext>,
    store: Store,
}

/// What the actor publishes.
pub(super) struct VirtualServersContext {
    pub view: ArcSwap<VirtualServers>,
    pub changes: broadcast::Sender<ServerName>,
}

impl fmt::Debug for VirtualServersHandle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("VirtualServersHandle").finish_non_exhaustive()
    }
}

impl VirtualServersHandle {
    pub(super) fn new(
        mailbox: Mailbox<VirtualServersMessage>,
        store: Store,
    ) -> (Self, Arc<VirtualServersContext>) {
        let shared = Arc::new(VirtualServersContext {
            view: ArcSwap::default(),
            changes: broadcast::Sender::new(CHANGES_MAX),
        });
        let handle = Self {
            mailbox,
            shared: Arc::clone(&shared),
            store,
        };
        (handle, shared)
    }

    pub fn view(&self) -> Arc<VirtualServers> {
        self.shared.view.load_full()
    }

    /// The one of this name.
    pub fn get(&self, name: &str) -> Option<Arc<VirtualServer>> {
        self.shared.view.load().get(name).map(Arc::clone)
    }

    /// The names of servers that are put or removed from now on. A receiver that lags behind should read all servers again.
    pub fn subscribe(&self) -> broadcast::Receiver<ServerName> {
        self.shared.changes.subscribe()
    }

    /// The stored records, which `troupe_setup` writes.
    pub fn tree(&self) -> ReplicatedTree<VirtualServer> {
        super::tree(&self.store)
    }

    /// Has the view show all records that this node has applied. Returns whether the actor answered.
    pub async fn refresh(&self) -> bool {
        apply_here(&self.mailbox, |reply| VirtualServersMessage::Refresh { reply })
            .await
            .is_ok()
    }
}
