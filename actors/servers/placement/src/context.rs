//! What the parts of this crate use on one node.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Semaphore;
use tokio::time::Instant;
use troupe_blobs::BlobService;
use troupe_cluster::{ActorLocation, ClusterHandle};
use troupe_connections::upstream::UpstreamsHandle;
use troupe_identity::access::AccessHandle;
use troupe_monitoring::events::EventsHandle;
use troupe_protocol::api::{Severity, Warning};
use troupe_protocol::cluster::{Address, EntityKind, Epoch, Placement, PlacementChange};
use troupe_protocol::id::NodeId;
use troupe_protocol::server::{ServerEntry, ServerName, Transport};
use troupe_protocol::time::Timestamp;
use troupe_registry::RegistryHandle;
use troupe_runtime::Deadline;
use troupe_store::replicated::{Conflict, WRITE_TIMEOUT};
use troupe_store::{RecordBatch, ReplicatedTree, Store, retry_on_conflict};

use crate::copies::state::CopyState;
use crate::error::PlacementError;
use crate::memory::UsageLedger;
use crate::needs::{HomesInUse, ServerRequirements};
use crate::record::{FilesRecord, open_trees};

/// How many servers a node installs in the background at the same time.
const INSTALLATIONS_MAX: usize = 4;
/// How many homes it copies at the same time.
const COPIES_MAX: usize = 16;

/// What the placement of servers works with.
pub struct PlacementDependencies {
    pub store: Store,
    pub blobs: BlobService,
    pub cluster: ClusterHandle,
    pub access: AccessHandle,
    /// Whether the node serves callers without a key.
    pub is_open: bool,
    pub registry: RegistryHandle,
    pub upstreams: UpstreamsHandle,
    pub events: EventsHandle,
    /// How long a node must be up before its servers return.
    pub move_back_after: Duration,
    /// The largest private home folder that is copied.
    pub home_bytes_max: u64,
    /// Whether a built-in recipe knows that a command keeps no files.
    pub keeps_no_files: fn(&Transport) -> bool,
}

pub(crate) struct PlacementContext {
    parts: PlacementDependencies,
    pub own: NodeId,
    pub files: ReplicatedTree<FilesRecord>,
    local: Mutex<HashMap<ServerName, Arc<LocalServer>>>,
    pub copying: Semaphore,
    pub installing: Semaphore,
    pub balance_note: Mutex<Option<BalanceNote>>,
    pub usage: Mutex<UsageLedger>,
}

/// The last note on the balance. Cached, because it takes a request to each node.
pub(crate) struct BalanceNote {
    pub epoch: Epoch,
    pub made_at: Instant,
    pub note: Option<Warning>,
}

impl std::ops::Deref for PlacementContext {
    type Target = PlacementDependencies;

    fn deref(&self) -> &PlacementDependencies {
        &self.parts
    }
}

/// What this node remembers of a server. Cached.
#[derive(Default)]
pub(crate) struct LocalServer {
    /// Shared while homes are read, and exclusive while they are replaced or removed.
    pub folders: tokio::sync::RwLock<()>,
    pub copy_state: Mutex<Arc<CopyState>>,
    /// The [`Placement::since`] for which this node has claimed the files, and the homes among them.
    pub claimed: Mutex<Option<(Timestamp, Option<HomesInUse>)>>,
    pub installed: Mutex<Option<InstalledAhead>>,
}

/// The last installation of a server's packages before they were needed.
#[derive(Clone, Copy)]
pub(crate) struct InstalledAhead {
    /// The revision of the server's entry.
    pub revision: u64,
    /// Whether the server had answered. Until then, the cluster may still agree on other versions.
    pub had_lock: bool,
    /// When to try again, if it has failed.
    pub again_at: Option<Instant>,
}

impl PlacementContext {
    pub fn new(parts: PlacementDependencies) -> Self {
        Self {
            own: parts.cluster.node_id(),
            files: open_trees(&parts.store),
            local: Mutex::default(),
            copying: Semaphore::new(COPIES_MAX),
            installing: Semaphore::new(INSTALLATIONS_MAX),
            balance_note: Mutex::default(),
            usage: Mutex::default(),
            parts,
        }
    }

    pub fn local(&self, name: &ServerName) -> Arc<LocalServer> {
        Arc::clone(self.local.lock().entry(name.clone()).or_default())
    }

    /// The state for the claim with this number.
    pub fn copy_state(&self, name: &ServerName, claims: u64) -> Arc<CopyState> {
        let local = self.local(name);
        let mut state = local.copy_state.lock();
        if state.claims != claims {
            *state = Arc::new(CopyState::of_claim(claims));
        }
        Arc::clone(&state)
    }

    pub fn local_servers(&self) -> Vec<Arc<LocalServer>> {
        self.local.lock().values().cloned().collect()
    }

    pub fn forget_removed_servers(&self) {
        let registry = self.registry.view();
        let mut local = self.local.lock();
        let count_before = local.len();
        local.retain(|name, _| registry.entry(name.as_str()).is_some());
        // Their folders may be gone, which have named their copies.
        if local.len() < count_before {
            self.blobs.sweep_soon();
        }
    }

    /// A record that cannot be read counts as absent here. Claims read it again, and fail.
    pub fn needs_of(&self, entry: &ServerEntry) -> Option<ServerRequirements> {
        ServerRequirements::of(entry, |key| self.files.get(key).ok().flatten())
    }

    pub fn needs(&self, name: &ServerName) -> Option<ServerRequirements> {
        self.needs_of(&*self.registry.view().get(name.as_str())?)
    }

    /// Whether a write to a disk would still tell something about the server's files.
    pub fn watches_writes(&self, needs: &ServerRequirements) -> bool {
        let entry = self.registry.view().get(needs.name.as_str());
        let transport = entry
            .as_ref()
            .and_then(|entry| entry.operation.transport.as_ref());
        needs.is_watched() && !transport.is_some_and(self.keeps_no_files)
    }

    pub fn placement_of(&self, needs: &ServerRequirements) -> Option<Arc<Placement>> {
        let placement = self.cluster.placement_of(needs.name.as_str());
        placement.filter(|placement| placement.registered_at == needs.registered_at)
    }

    /// A server that has a placement.
    pub fn placed(&self, name: &ServerName) -> Result<(ServerRequirements, Arc<Placement>), PlacementError> {
        let not_placed = || PlacementError::NotPlaced(name.clone());
        let needs = self.needs(name).ok_or_else(not_placed)?;
        let placement = self.placement_of(&needs).ok_or_else(not_placed)?;
        Ok((needs, placement))
    }

    /// Whether this node still has a process that the server started under a former name.
    pub fn runs_under_former_name(&self, needs: &ServerRequirements) -> bool {
        let registry = self.registry.view();
        let unused = needs
            .former_names
            .iter()
            .filter(|name| registry.entry(name).is_none());
        let mut names = unused.filter_map(|name| ServerName::new(name.as_str()).ok());
        names.any(|name| {
            self.upstreams.local_servers().is_started_here(&name)
                || self.upstreams.local_servers().processes(&name).are_running()
        })
    }

    /// Whether this node may run the server now.
    pub fn is_here(&self, name: &ServerName) -> bool {
        let address = Address::new(EntityKind::Upstream, name.as_str());
        matches!(self.cluster.locate(&address), ActorLocation::Here(_))
    }

    /// Waits until this holds. It is checked whenever the owner of an address may have changed.
    pub async fn wait_for(
        &self,
        name: &ServerName,
        holds: impl Fn(&Placement) -> bool,
    ) -> Result<(), PlacementError> {
        let mut epochs = self.cluster.epochs();
        while !holds(&self.placed(name)?.1) {
            epochs.changed().await.map_err(|_| PlacementError::NotHere)?;
        }
        Ok(())
    }

    /// The names of nodes, as in a sentence.
    pub fn names_of(&self, nodes: &[NodeId]) -> String {
        let names: Vec<String> = nodes.iter().map(|node| self.cluster.name_of(*node)).collect();
        names.join(", ")
    }

    /// Changes a server's placement, and decides again if another change comes first.
    pub async fn change_placement(
        &self,
        name: &ServerName,
        change: impl Fn(&mut Placement) -> Result<(), PlacementError>,
    ) -> Result<(), PlacementError> {
        retry_on_conflict!({
            let (_, before) = self.placed(name)?;
            let mut placement = Placement::clone(&before);
            change(&mut placement)?;
            let change = PlacementChange {
                server: name.to_string(),
                decided_on: before.revision,
                placement: Some(placement),
            };
            self.cluster
                .operations()
                .place(vec![change.clone()], Deadline::within(WRITE_TIMEOUT))
                .await?;
            if self.took_effect(&change) {
                Ok(())
            } else {
                Err(Conflict::at("placements", name.as_str()).into())
            }
        })?;
        Ok(())
    }

    /// Whether a change that was just written is in force. The next step of a move may have followed already.
    pub fn took_effect(&self, change: &PlacementChange) -> bool {
        match (&change.placement, self.cluster.placement_of(&change.server)) {
            (Some(wanted), Some(current)) if wanted.moving.is_some() => {
                current.moving == wanted.moving && current.since >= wanted.since
            }
            (Some(wanted), Some(current)) => {
                (wanted.since, wanted.home, &wanted.reason) == (current.since, current.home, &current.reason)
            }
            _ => false,
        }
    }

    /// Replaces the record of a server's files, unless it is no longer `before`. The event is written with it or not at all.
    pub async fn write_files(
        &self,
        key: &str,
        before: Option<&FilesRecord>,
        after: &FilesRecord,
        event: Option<(&ServerName, Severity, String)>,
    ) -> Result<(), PlacementError> {
        let stored = self.files.get_versioned(key)?;
        if stored.as_ref().map(|stored| &stored.value) != before {
            return Err(PlacementError::Overtaken);
        }
        let mut batch = RecordBatch::default();
        self.files
            .guard_into(&mut batch, key, stored.map(|stored| stored.version));
        self.files.put_into(&mut batch, key, after)?;
        if let Some((server, severity, text)) = event {
            self.events.of_server_into(&mut batch, server, severity, text)?;
        }
        Ok(self
            .store
            .write_records(batch, Deadline::within(WRITE_TIMEOUT))
            .await?)
    }

    /// Adds an event about a server. The node's log has it in any case.
    pub async fn announce(&self, server: &ServerName, severity: Severity, text: String) {
        tracing::info!(%server, "{text}");
        let mut batch = RecordBatch::default();
        let writing = async {
            self.events.of_server_into(&mut batch, server, severity, text)?;
            self.store
                .write_records(batch, Deadline::within(WRITE_TIMEOUT))
                .await
        };
        if let Err(error) = writing.await {
            tracing::warn!(%server, %error, "an event is missing");
        }
    }
}
