//! Messages to the registry, and the handle for reading and changing it.

mod sharing;

use std::fmt;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use arc_swap::{ArcSwap, Guard};
use tokio::sync::broadcast;
use troupe_protocol::access::Principal;
use troupe_protocol::error::Coded;
use troupe_protocol::id::NodeId;
use troupe_protocol::server::{
    ImportReport, ImportSource, InstalledPackage, NewServer, ServerEntry, ServerJson, ServerName, ServerPatch,
};
use troupe_runtime::{AskError, Deadline, Mailbox, Reply};
use troupe_store::Store;

pub use self::sharing::SharingFacts;
use crate::data_path::{CommandFiles, DataPaths};
use crate::error::RegistryError;
use crate::import::ImportContext;
use crate::secrets::SecretSealer;
use crate::soft_deleted::{SoftDeleted, SoftDeletedTree};
use crate::state::Installation;
use crate::state::accompanying::AccompanyingRecords;
use crate::state::migration::UseSoFar;
use crate::state::way_back::{FormerServer, TakenBack, WayBack};
use crate::view::RegistryView;

/// How many changes wait in the mailbox at most.
pub(super) const MAILBOX_MESSAGES_MAX: u32 = 256;
/// How many events a slow subscriber may be behind before it has to read the view again.
const EVENTS_MAX: usize = 1_024;
/// How long one change may take, waiting included.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(10);
/// How long an import may take, waiting included.
const IMPORT_TIMEOUT: Duration = Duration::from_secs(60);

/// Something has changed. What it is now is read from the view; who missed events reads the view as a whole.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RegistryEvent {
    /// A server is new.
    Registered { name: ServerName },
    /// A server has changed: its manifest, or how it is operated.
    Updated { name: ServerName },
    /// A server is gone.
    Removed { name: ServerName },
    /// Many servers are new or changed at once: they were imported, or read when the registry started.
    Imported { count: u32 },
}

type RegistryReply<T> = Reply<Result<T, RegistryError>>;

/// Messages to the registry.
#[derive(Debug, strum::IntoStaticStr)]
pub enum RegistryMessage {
    Register {
        new: Box<NewServer>,
        owner: String,
        accompanying: AccompanyingRecords,
        /// Where the entry goes.
        reply: RegistryReply<Arc<ServerEntry>>,
    },
    Update {
        name: ServerName,
        patch: Box<ServerPatch>,
        /// Where the entry goes.
        reply: RegistryReply<Arc<ServerEntry>>,
    },
    CheckUpdate {
        name: ServerName,
        patch: Box<ServerPatch>,
        reply: RegistryReply<()>,
    },
    Install {
        installation: Box<Installation>,
        reply: RegistryReply<Arc<ServerEntry>>,
    },
    /// Give a server its former command or URL.
    TakeBack {
        way_back: Box<WayBack>,
        reply: RegistryReply<TakenBack>,
    },
    /// Request a restart of a server.
    Restart {
        name: ServerName,
        /// Where the entry goes.
        reply: RegistryReply<Arc<ServerEntry>>,
    },
    /// Give a server today's defaults.
    Migrate {
        name: ServerName,
        home: NodeId,
        use_so_far: UseSoFar,
        reply: RegistryReply<Arc<ServerEntry>>,
    },
    /// Publish a version of a server.
    Publish {
        name: ServerName,
        manifest: Box<ServerJson>,
        /// Where the entry goes.
        reply: RegistryReply<Arc<ServerEntry>>,
    },
    /// Remove a server and its own secrets.
    Remove {
        name: ServerName,
        /// Where the answer goes.
        reply: RegistryReply<()>,
    },
    /// Take what has changed at other nodes.
    CatchUp,
    /// As `CatchUp`, and say when it is done.
    Refresh {
        /// Where the answer goes.
        reply: RegistryReply<()>,
    },
    Import {
        source: Box<ImportSource>,
        context: ImportContext,
        owner: String,
        /// Where the report goes.
        reply: RegistryReply<ImportReport>,
    },
}

/// Reads and changes the registry. Cheap to clone.
///
/// Reading takes no message: [`RegistryHandle::view`] is what the actor last published. A change is durable
/// when its method returns, and this node's view shows it.
#[derive(Clone)]
pub struct RegistryHandle {
    mailbox: Mailbox<RegistryMessage>,
    shared: Arc<RegistryContext>,
    aside: SoftDeletedTree,
    store: Store,
    sealer: Arc<dyn SecretSealer>,
    node: NodeId,
}

/// What the actor publishes.
pub(super) struct RegistryContext {
    pub view: ArcSwap<RegistryView>,
    pub events: broadcast::Sender<RegistryEvent>,
    /// Absent in tests of the registry alone.
    pub sharing_facts: OnceLock<SharingFacts>,
}

impl fmt::Debug for RegistryHandle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RegistryHandle").finish_non_exhaustive()
    }
}

impl RegistryHandle {
    pub(super) fn new(
        mailbox: Mailbox<RegistryMessage>,
        store: Store,
        sealer: Arc<dyn SecretSealer>,
        node: NodeId,
    ) -> (Self, Arc<RegistryContext>) {
        let (events, _) = broadcast::channel(EVENTS_MAX);
        let shared = Arc::new(RegistryContext {
            view: ArcSwap::from_pointee(RegistryView::default()),
            events,
            sharing_facts: OnceLock::new(),
        });
        (
            Self {
                mailbox,
                shared: Arc::clone(&shared),
                aside: SoftDeletedTree::new(&store),
                store,
                sealer,
                node,
            },
            shared,
        )
    }

    /// The node at which the paths in new commands are meant.
    pub fn node(&self) -> NodeId {
        self.node
    }

    /// What a server's command says about its files. Blocks, because it looks at this node's disk.
    pub fn command_files(&self, server: &ServerEntry) -> CommandFiles {
        let paths = DataPaths {
            node: self.node,
            sealer: &*self.sealer,
            new_secrets: &[],
        };
        paths.files_of(&server.operation)
    }

    /// The package with which a sandboxed server has answered under its present settings.
    pub fn installed_package(&self, server: &ServerEntry) -> Option<InstalledPackage> {
        crate::package_locks::current(&self.store, server)?.package
    }

    /// Whether the present package of a sandboxed server is the last one with which it has answered.
    pub fn has_answered(&self, server: &ServerEntry) -> bool {
        crate::package_locks::has_answered(&self.store, server)
    }

    /// The command that takes back the last change of a sandboxed package, if the server has not answered since.
    pub fn undo_of_unanswered_change(&self, server: &ServerEntry) -> Option<String> {
        crate::package_change::undo_of_unanswered_change(&self.store, server)
    }

    /// What removals and changes of origin have taken.
    pub fn soft_deleted(&self) -> &SoftDeletedTree {
        &self.aside
    }

    /// Whether a folder belongs to a server, or to one that can be restored. In doubt it does.
    pub fn keeps_folder(&self, folder: &str) -> bool {
        let view = self.view();
        if view
            .entries()
            .any(|entry| entry.operation.folder_of(&entry.name) == folder)
        {
            return true;
        }
        let keeps =
            |summary: &SoftDeleted| summary.folder.as_deref() == Some(folder) && summary.keeps_folder();
        match self.aside.all() {
            Ok(all) => all.iter().any(keeps),
            Err(_) => true,
        }
    }

    /// The registered servers as this node knows them.
    pub fn view(&self) -> Arc<RegistryView> {
        self.shared.view.load_full()
    }

    /// As [`Self::view`], for a moment. Each call reads several settings of its server, and this changes no reference count, which
    /// all threads would share.
    pub fn load(&self) -> Guard<Arc<RegistryView>> {
        self.shared.view.load()
    }

    /// What is registered, with everything that was acknowledged at any node before this was called.
    ///
    /// # Errors
    /// When no majority of the cluster can be reached.
    pub async fn linearized_view(&self, deadline: Deadline) -> Result<Arc<RegistryView>, RegistryError> {
        let linearized = self.store.linearize(deadline).await;
        linearized.map_err(|error| RegistryError::store(&error))?;
        self.refresh().await?;
        Ok(self.view())
    }

    /// Has the view show all records that this node has applied.
    ///
    /// # Errors
    /// When they cannot be read.
    pub async fn refresh(&self) -> Result<(), RegistryError> {
        self.ask(|reply| RegistryMessage::Refresh { reply }, CHANGE_TIMEOUT)
            .await
    }

    /// Hears of every change from now on.
    pub fn subscribe(&self) -> broadcast::Receiver<RegistryEvent> {
        self.shared.events.subscribe()
    }

    /// Registers a server; its secrets are sealed first.
    ///
    /// # Errors
    /// When the name is taken or no slug, a field is wrong, or the entry or its secrets cannot be stored.
    pub async fn register(&self, new: NewServer, by: &Principal) -> Result<Arc<ServerEntry>, RegistryError> {
        self.register_with(new, AccompanyingRecords::default(), by).await
    }

    /// As [`Self::register`], in one write with further records.
    ///
    /// # Errors
    /// As there, and those of `accompanying`.
    pub async fn register_with(
        &self,
        new: NewServer,
        accompanying: AccompanyingRecords,
        by: &Principal,
    ) -> Result<Arc<ServerEntry>, RegistryError> {
        let new = Box::new(new);
        let owner = by.name.clone();
        self.ask(
            |reply| RegistryMessage::Register {
                new,
                owner,
                accompanying,
                reply,
            },
            CHANGE_TIMEOUT,
        )
        .await
    }

    /// Saves a server from a catalogue, or another version of it.
    ///
    /// # Errors
    /// When the name is taken, the server has changed since the installation was planned, or the change cannot be stored.
    pub async fn install(&self, installation: Installation) -> Result<Arc<ServerEntry>, RegistryError> {
        let installation = Box::new(installation);
        self.ask(
            |reply| RegistryMessage::Install { installation, reply },
            CHANGE_TIMEOUT,
        )
        .await
    }

    /// Gives a server that [awaits it](troupe_protocol::server::Operation::awaits_migration) today's defaults. The paths
    /// that it names then bind it to `home`.
    ///
    /// # Errors
    /// When there is no such server, or the change cannot be stored.
    pub async fn migrate(
        &self,
        name: &ServerName,
        home: NodeId,
        use_so_far: UseSoFar,
    ) -> Result<Arc<ServerEntry>, RegistryError> {
        let name = name.clone();
        let message = |reply| RegistryMessage::Migrate {
            name,
            home,
            use_so_far,
            reply,
        };
        self.ask(message, CHANGE_TIMEOUT).await
    }

    /// Changes a server.
    ///
    /// # Errors
    /// When there is no such server, a field is wrong, or the change cannot be stored.
    pub async fn update(
        &self,
        name: &ServerName,
        patch: ServerPatch,
    ) -> Result<Arc<ServerEntry>, RegistryError> {
        let name = name.clone();
        let patch = Box::new(patch);
        self.ask(
            |reply| RegistryMessage::Update { name, patch, reply },
            CHANGE_TIMEOUT,
        )
        .await
    }

    /// Changes nothing.
    ///
    /// # Errors
    /// The refusal that [`Self::update`] would give.
    pub async fn check_update(&self, name: ServerName, patch: ServerPatch) -> Result<(), RegistryError> {
        let patch = Box::new(patch);
        self.ask(
            |reply| RegistryMessage::CheckUpdate { name, patch, reply },
            CHANGE_TIMEOUT,
        )
        .await
    }

    /// A server with the secrets and the document that a change may delete. Blocks, because it reads the store.
    ///
    /// # Errors
    /// When it was removed, or its document cannot be read.
    pub fn former_server(&self, entry: Arc<ServerEntry>) -> Result<FormerServer, RegistryError> {
        let view = self.view();
        let listed = view
            .servers
            .get(&entry.name)
            .ok_or_else(|| RegistryError::NotFound {
                name: entry.name.to_string(),
            })?;
        let versions = listed.record.versions.clone();
        FormerServer::read(entry, versions, &self.store, &*self.sealer)
    }

    /// Gives a server the command or URL that it had before a change.
    ///
    /// # Errors
    /// When the server was changed again, or the change cannot be stored.
    pub async fn take_back(&self, way_back: WayBack) -> Result<TakenBack, RegistryError> {
        let way_back = Box::new(way_back);
        self.ask(
            |reply| RegistryMessage::TakeBack { way_back, reply },
            CHANGE_TIMEOUT,
        )
        .await
    }

    /// Requests a restart: every node replaces its connections to the server, and its process is restarted.
    ///
    /// # Errors
    /// When there is no such server, it is disabled, or the request cannot be stored.
    pub async fn restart(&self, name: &ServerName) -> Result<Arc<ServerEntry>, RegistryError> {
        let name = name.clone();
        self.ask(|reply| RegistryMessage::Restart { name, reply }, CHANGE_TIMEOUT)
            .await
    }

    /// Publishes a version of a server's manifest. The same version with the same content is no change.
    ///
    /// # Errors
    /// When there is no such server, the manifest is wrong or of another server, or the version exists with other
    /// content.
    pub async fn publish(
        &self,
        name: &ServerName,
        manifest: ServerJson,
    ) -> Result<Arc<ServerEntry>, RegistryError> {
        let name = name.clone();
        let manifest = Box::new(manifest);
        self.ask(
            |reply| RegistryMessage::Publish {
                name,
                manifest,
                reply,
            },
            CHANGE_TIMEOUT,
        )
        .await
    }

    /// Removes a server and the secrets that were sealed for it.
    ///
    /// # Errors
    /// When there is no such server, or the removal cannot be stored.
    pub async fn remove(&self, name: &ServerName) -> Result<(), RegistryError> {
        let name = name.clone();
        self.ask(|reply| RegistryMessage::Remove { name, reply }, CHANGE_TIMEOUT)
            .await
    }

    /// Imports servers: as many as can be; the report names the others.
    ///
    /// # Errors
    /// When the content cannot be read at all, or nothing can be stored.
    pub async fn import(
        &self,
        source: ImportSource,
        context: ImportContext,
        by: &Principal,
    ) -> Result<ImportReport, RegistryError> {
        let owner = by.name.clone();
        self.ask(
            |reply| RegistryMessage::Import {
                source: Box::new(source),
                context,
                owner,
                reply,
            },
            IMPORT_TIMEOUT,
        )
        .await
    }

    async fn ask<T: Send + 'static>(
        &self,
        question: impl FnOnce(RegistryReply<T>) -> RegistryMessage,
        within: Duration,
    ) -> Result<T, RegistryError> {
        self.mailbox
            .ask(question, Deadline::within(within))
            .await
            .unwrap_or_else(|error| Err(error.into()))
    }
}

impl From<AskError> for RegistryError {
    fn from(error: AskError) -> Self {
        Self::Unavailable {
            code: error.code(),
            detail: error.to_string(),
        }
    }
}
