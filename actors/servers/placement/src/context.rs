//! What the parts of this crate use on one node.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{Notify, Semaphore};
use tokio::time::Instant;
use troupe_blobs::BlobService;
use troupe_cluster::{ActorLocation, ClusterHandle};
use troupe_connections::upstream::UpstreamsHandle;
use troupe_identity::access::AccessHandle;
use troupe_monitoring::events::EventsHandle;
use troupe_protocol::api::{Severity, Warning};
use troupe_protocol::cluster::PlacementUnit;
use troupe_protocol::cluster::{Address, EntityKind, Epoch, Placement, PlacementChange, Share};
use troupe_protocol::id::NodeId;
use troupe_protocol::server::{ServerEntry, ServerName, Transport};
use troupe_protocol::time::Timestamp;
use troupe_registry::RegistryHandle;
use troupe_runtime::Deadline;
use troupe_store::replicated::{Conflict, WRITE_TIMEOUT};
use troupe_store::{RecordBatch, ReplicatedTree, Store, retry_on_conflict};

use crate::copies::state::{AnswerRecord, CopyState, VersionCounter};
use crate::copies::watch::FolderWatcher;
use crate::error::PlacementError;
use crate::memory::UsageLedger;
use crate::needs::{HomesInUse, ServerRequirements};
use crate::record::{FilesRecord, open_trees};

/// How many servers a node installs in the background at the same time.
const INSTALLATIONS_MAX: usize = 4;
/// How many homes it copies at the same time.
const COPIES_MAX: usize = 16;
/// How many shares it takes over at the same time.
const SHARE_MOVES_MAX: usize = 16;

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
    /// Whether a command is known to keep no files.
    pub keeps_no_files: fn(&Transport) -> bool,
}

pub(crate) struct PlacementContext {
    parts: PlacementDependencies,
    pub own: NodeId,
    pub files: ReplicatedTree<FilesRecord>,
    local: Mutex<HashMap<PlacementUnit, Arc<LocalServer>>>,
    pub copying: Semaphore,
    pub installing: Semaphore,
    pub moving_shares: Semaphore,
    /// On the leader: the shares without a placement whose first person waits.
    pub wanted_shares: Mutex<BTreeSet<PlacementUnit>>,
    pub share_wanted: Notify,
    pub balance_note: Mutex<Option<BalanceNote>>,
    pub takeover_notes: Mutex<Option<TakeoverNotes>>,
    pub usage: Mutex<UsageLedger>,
    pub watcher: Arc<FolderWatcher>,
}

/// The last note on the balance. Cached, because it takes a request to each node.
pub(crate) struct BalanceNote {
    pub epoch: Epoch,
    pub made_at: Instant,
    pub note: Option<Warning>,
}

/// The last warnings about servers that no other node can run. Cached for the same reason.
pub(crate) struct TakeoverNotes {
    /// The servers that were asked about.
    pub servers: Vec<(ServerName, u64)>,
    pub epoch: Epoch,
    pub made_at: Instant,
    pub warnings: Vec<Warning>,
}

impl std::ops::Deref for PlacementContext {
    type Target = PlacementDependencies;

    fn deref(&self) -> &PlacementDependencies {
        &self.parts
    }
}

/// What this node remembers of a unit. Cached.
#[derive(Default)]
pub(crate) struct LocalServer {
    /// Shared while homes are read, and exclusive while they are replaced or removed.
    pub folders: tokio::sync::RwLock<()>,
    pub copy_state: Mutex<Arc<CopyState>>,
    pub versions: Arc<VersionCounter>,
    /// Held while the completeness in its record is read for an answer, or changed.
    pub answer_record: tokio::sync::Mutex<AnswerRecord>,
    /// Since when answers have not waited for copies. Its record says that the copy is behind.
    pub gave_up_at: Mutex<Option<Instant>>,
    /// On the second node: held while the newest versions are changed.
    pub keeping: Arc<tokio::sync::Mutex<()>>,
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
            moving_shares: Semaphore::new(SHARE_MOVES_MAX),
            wanted_shares: Mutex::default(),
            share_wanted: Notify::new(),
            balance_note: Mutex::default(),
            takeover_notes: Mutex::default(),
            usage: Mutex::default(),
            watcher: Arc::default(),
            parts,
        }
    }

    pub fn local(&self, name: &PlacementUnit) -> Arc<LocalServer> {
        Arc::clone(self.local.lock().entry(name.clone()).or_default())
    }

    /// The state for the claim with this number.
    pub fn copy_state(&self, name: &PlacementUnit, claims: u64) -> Arc<CopyState> {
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
        local.retain(|name, _| registry.entry(name.server.as_str()).is_some());
        // Their folders may be gone, which have named their copies.
        if local.len() < count_before {
            self.blobs.sweep_soon();
        }
    }

    /// A record that cannot be read counts as absent here. Claims read it again, and fail.
    pub fn needs_of(&self, entry: &ServerEntry) -> Option<ServerRequirements> {
        ServerRequirements::of(entry, |key| self.files.get(key).ok().flatten())
    }

    fn needs_of_share(
        &self,
        entry: &ServerEntry,
        first: &ServerRequirements,
        share: Share,
    ) -> ServerRequirements {
        let personal = self.registry.personal_process(&entry.name);
        let first_node = self.placement_of(first).map(|placement| placement.nodes[0]);
        first.of_share(share, entry, personal.as_deref(), first_node, |key| {
            self.files.get(key).ok().flatten()
        })
    }

    pub fn needs(&self, name: &PlacementUnit) -> Option<ServerRequirements> {
        let entry = self.registry.view().get(name.server.as_str())?;
        let first = self.needs_of(&entry)?;
        match name.share {
            Some(share) => entry
                .operation
                .has_personal_default
                .then(|| self.needs_of_share(&entry, &first, share)),
            None => Some(first),
        }
    }

    /// The shares of a server that have a placement or a record. The others are empty. A stateless server keeps them for
    /// the time after, although no process uses them.
    pub fn shares_of(&self, server: &ServerName) -> Vec<ServerRequirements> {
        let entry = self.registry.view().get(server.as_str());
        let entry = entry.filter(|entry| entry.operation.has_personal_default);
        let Some((first, entry)) = entry.and_then(|entry| Some((self.needs_of(&entry)?, entry))) else {
            return Vec::new();
        };
        let membership = self.cluster.membership();
        let mut shares: BTreeSet<Share> = membership
            .placements_of(server.as_str())
            .filter_map(|(share, _)| share)
            .collect();
        for key in self
            .files
            .keys_with_prefix(&format!("{}/", first.key()))
            .flatten()
        {
            shares.extend(
                key.rsplit('/')
                    .next()
                    .and_then(|share| share.parse::<Share>().ok()),
            );
        }
        let needs = shares
            .into_iter()
            .map(|share| self.needs_of_share(&entry, &first, share));
        needs.collect()
    }

    /// The first process of a server, and its shares that are not empty.
    pub fn units_of(&self, entry: &ServerEntry) -> Vec<ServerRequirements> {
        self.needs_of(entry)
            .into_iter()
            .chain(self.shares_of(&entry.name))
            .collect()
    }

    /// Those of all servers.
    pub fn all_units(&self) -> Vec<ServerRequirements> {
        self.registry
            .view()
            .entries()
            .flat_map(|entry| self.units_of(entry))
            .collect()
    }

    /// Whether a write to a disk would still tell something about the unit's files.
    pub fn watches_writes(&self, needs: &ServerRequirements) -> bool {
        let server = &needs.name.server;
        let entry = self.registry.view().get(server.as_str());
        let transport = entry
            .as_ref()
            .and_then(|entry| entry.operation.transport.as_ref());
        let has_data_in_home = || {
            self.registry
                .personal_process(server)
                .is_some_and(|personal| !personal.data_places.is_empty())
        };
        let is_bound_with_first = || {
            let first = self.needs(&PlacementUnit::first(server));
            first.is_some_and(|first| first.written_on.is_some())
        };
        needs.is_watched()
            && !(needs.uses_common_files && is_bound_with_first())
            && !transport.is_some_and(self.keeps_no_files)
            && !(needs.is_share() && has_data_in_home())
    }

    pub fn placement_of(&self, needs: &ServerRequirements) -> Option<Arc<Placement>> {
        let placement = self.cluster.placement_of(&needs.name.key());
        placement.filter(|placement| placement.registered_at == needs.registered_at)
    }

    /// A unit that has a placement.
    pub fn placed(
        &self,
        name: &PlacementUnit,
    ) -> Result<(ServerRequirements, Arc<Placement>), PlacementError> {
        let not_placed = || PlacementError::NotPlaced(name.server.clone());
        let needs = self.needs(name).ok_or_else(not_placed)?;
        let placement = self.placement_of(&needs).ok_or_else(not_placed)?;
        Ok((needs, placement))
    }

    /// Whether a unit's shared connection is open on this node, or any connection of a share.
    pub fn is_started_here(&self, name: &PlacementUnit) -> bool {
        let local = self.upstreams.local_servers();
        match name.share {
            Some(_) => local.is_awake_here(name),
            None => local.is_started_here(&name.server),
        }
    }

    /// Whether this node still has a process that the unit started under a former name of its server.
    pub fn runs_under_former_name(&self, needs: &ServerRequirements) -> bool {
        let registry = self.registry.view();
        let unused = needs
            .former_names
            .iter()
            .filter(|name| registry.entry(name).is_none());
        let names = unused.filter_map(|name| ServerName::new(name.as_str()).ok());
        let mut units = names.map(|name| PlacementUnit::new(&name, needs.name.share));
        units.any(|unit| {
            self.is_started_here(&unit) || self.upstreams.local_servers().processes(&unit).are_running()
        })
    }

    /// Whether this node may run the unit now.
    pub fn is_here(&self, name: &PlacementUnit) -> bool {
        // All people of a share have the same owner.
        let key = match name.share {
            Some(_) => format!("{}/", name.key()),
            None => name.key(),
        };
        matches!(
            self.cluster.locate(&Address::new(EntityKind::Upstream, key)),
            ActorLocation::Here(_)
        )
    }

    /// Waits until this holds. It is checked whenever the owner of an address may have changed.
    pub async fn wait_for(
        &self,
        name: &PlacementUnit,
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
        name: &PlacementUnit,
        change: impl Fn(&mut Placement) -> Result<(), PlacementError>,
    ) -> Result<(), PlacementError> {
        retry_on_conflict!({
            let (_, before) = self.placed(name)?;
            let mut placement = Placement::clone(&before);
            change(&mut placement)?;
            let change = PlacementChange {
                server: name.key(),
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
                Err(Conflict::at("placements", &name.key()).into())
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

    /// Changes the record of a server's files, or a new one, and decides again if another change comes first.
    pub async fn change_files(
        &self,
        key: &str,
        change: impl Fn(&mut FilesRecord) -> Result<(), PlacementError>,
    ) -> Result<(), PlacementError> {
        retry_on_conflict!({
            let stored = self.files.get_versioned(key)?;
            let before = stored
                .as_ref()
                .map_or_else(|| FilesRecord::new(self.own), |stored| stored.value.clone());
            let mut after = before.clone();
            change(&mut after)?;
            if after == before {
                return Ok(());
            }
            let mut batch = RecordBatch::default();
            self.files
                .guard_into(&mut batch, key, stored.map(|stored| stored.version));
            self.files.put_into(&mut batch, key, &after)?;
            self.store
                .write_records(batch, Deadline::within(WRITE_TIMEOUT))
                .await
        })?;
        Ok(())
    }

    /// Replaces the record of a server's files, unless it is no longer `before`. The event is written with it or not at all.
    pub async fn write_files(
        &self,
        key: &str,
        before: Option<&FilesRecord>,
        after: &FilesRecord,
        event: Option<(&PlacementUnit, Severity, String)>,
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
            self.events
                .of_server_into(&mut batch, &server.server, severity, text)?;
        }
        Ok(self
            .store
            .write_records(batch, Deadline::within(WRITE_TIMEOUT))
            .await?)
    }

    /// Adds an event about a server. The node's log has it in any case.
    pub async fn announce(&self, server: &PlacementUnit, severity: Severity, text: String) {
        tracing::info!(%server, "{text}");
        let mut batch = RecordBatch::default();
        let writing = async {
            self.events
                .of_server_into(&mut batch, &server.server, severity, text)?;
            self.store
                .write_records(batch, Deadline::within(WRITE_TIMEOUT))
                .await
        };
        if let Err(error) = writing.await {
            tracing::warn!(%server, %error, "an event is missing");
        }
    }
}
