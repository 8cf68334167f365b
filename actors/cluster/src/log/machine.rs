//! The Raft state machine: applies the log's entries to the replicated state.
//!
//! The same entries produce the same state on every node: every input is in the entries or in the state
//! itself. Beside the records of other components, the state holds the log's own trees: the membership with
//! its labels and placements, the Raft configuration (the voters), the requests of the last entries, and the
//! running digest.

mod apply;
mod storage;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use parking_lot::Mutex;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::sync::watch;
use troupe_protocol::cluster::{ClusterFormat, Membership, NodeLabels, Placement};
use troupe_protocol::id::NodeId;
use troupe_protocol::wire;
use troupe_runtime::blocking;
use troupe_store::life_cycle::{Audit, LifeCycle, PersonalData, Restore};
use troupe_store::replicated::{LogIndex, ReplicatedSnapshot};
use troupe_store::{RecordBatch, ReplicatedState, ReplicatedTree, Store, StoreError};

use super::digest::{DigestComparison, LogDigest, RecentDigests};
use super::entries::{EntriesError, LogEntries};
use super::image::for_each_chunk;
use super::raft::{LogId, SnapshotMeta, StoredMembership};
use super::requests::{RecentRequests, RequestRecord};
use super::snapshot::{SnapshotError, SnapshotFile, Snapshots};

/// Replicated trees that are the log's own: no part of a backup.
pub const OWN_TREES: [&str; 6] = [
    MEMBERSHIP_TREE,
    LABELS_TREE,
    PLACEMENTS_TREE,
    CONFIGURATION_TREE,
    REQUESTS_TREE,
    DIGEST_TREE,
];
const MEMBERSHIP_TREE: &str = "log.membership";
const LABELS_TREE: &str = "log.labels";
const PLACEMENTS_TREE: &str = "log.placements";
const CONFIGURATION_TREE: &str = "log.configuration";
const REQUESTS_TREE: &str = "log.requests";
const DIGEST_TREE: &str = "log.digest";
/// The key of the only record of a tree.
const ONLY_KEY: &str = "now";
const SCHEMA: u16 = 1;

const LIFE_CYCLE: LifeCycle = LifeCycle::new(Restore::Keep, PersonalData::None, Audit::None);

/// The state machine. Cheap to clone.
#[derive(Clone)]
pub(super) struct StateMachine {
    inner: Arc<Mutex<MachineState>>,
    state: ReplicatedState,
    snapshots: Snapshots,
    shared: Arc<Mutex<AppliedPosition>>,
    /// The instance of openraft that uses this clone.
    user: u64,
}

/// The applied position. Its lock is held only briefly, even while the disk is slow.
#[derive(Default)]
struct AppliedPosition {
    applied: Option<LogId>,
    digests: RecentDigests,
    /// The last entry of the last snapshot that was installed since the start.
    installed: Option<LogId>,
}

/// The state that other parts read.
pub(super) struct MachineViews {
    /// How many entries are applied.
    pub(super) applied: watch::Receiver<u64>,
    pub(super) membership: watch::Receiver<Arc<Membership>>,
    /// The voters in the log's own configuration; in both configurations during a change.
    pub(super) voters: watch::Receiver<BTreeSet<NodeId>>,
}

struct MachineState {
    state: ReplicatedState,
    trees: LogTrees,
    applied: Option<LogId>,
    membership: Arc<Membership>,
    /// The cluster format that the membership allows.
    format: ClusterFormat,
    configuration: StoredMembership,
    requests: RecentRequests,
    /// Whether the state holds a digest.
    has_digest: bool,
    shared: Arc<Mutex<AppliedPosition>>,
    /// The only openraft that may apply entries.
    user: u64,
    applied_view: watch::Sender<u64>,
    membership_view: watch::Sender<Arc<Membership>>,
    voters_view: watch::Sender<BTreeSet<NodeId>>,
}

/// The log's own trees.
pub(super) struct LogTrees {
    membership: ReplicatedTree<Membership>,
    /// By the ID of the member.
    labels: ReplicatedTree<NodeLabels>,
    /// By the name of the server.
    placements: ReplicatedTree<Arc<Placement>>,
    configuration: ReplicatedTree<StoredMembership>,
    requests: ReplicatedTree<RequestRecord>,
    digest: ReplicatedTree<LogDigest>,
}

impl LogTrees {
    pub(super) fn open(store: &Store) -> Self {
        Self {
            membership: store.replicated(MEMBERSHIP_TREE, SCHEMA, LIFE_CYCLE).strict(),
            labels: store.replicated(LABELS_TREE, SCHEMA, LIFE_CYCLE).strict(),
            placements: store.replicated(PLACEMENTS_TREE, SCHEMA, LIFE_CYCLE).strict(),
            configuration: store.replicated(CONFIGURATION_TREE, SCHEMA, LIFE_CYCLE).strict(),
            requests: store.replicated(REQUESTS_TREE, SCHEMA, LIFE_CYCLE).strict(),
            digest: store.replicated(DIGEST_TREE, SCHEMA, LIFE_CYCLE).strict(),
        }
    }

    fn read_membership(&self) -> Result<Membership, StoreError> {
        let mut membership = self.membership.get(ONLY_KEY)?.unwrap_or_default();
        for id in membership.members.keys() {
            if let Some(labels) = self.labels.get(&id.to_string())? {
                membership.labels.insert(*id, labels);
            }
        }
        let placements: Result<_, _> = self.placements.scan_prefix("").collect();
        membership.placements = Arc::new(placements?);
        Ok(membership)
    }

    /// Labels and placements have a record each, because together they exceed the size of one.
    fn write_membership(
        &self,
        batch: &mut RecordBatch,
        before: &Membership,
        next: &Membership,
    ) -> Result<(), StoreError> {
        self.membership.put_into(batch, ONLY_KEY, next)?;
        write_difference(&self.labels, batch, &before.labels, &next.labels)?;
        write_difference(&self.placements, batch, &before.placements, &next.placements)
    }
}

fn write_difference<K, V>(
    tree: &ReplicatedTree<V>,
    batch: &mut RecordBatch,
    before: &BTreeMap<K, V>,
    next: &BTreeMap<K, V>,
) -> Result<(), StoreError>
where
    K: Ord + ToString,
    V: PartialEq + Serialize + DeserializeOwned + Send + 'static,
{
    for key in before.keys().filter(|key| !next.contains_key(key)) {
        tree.remove_into(batch, &key.to_string());
    }
    for (key, value) in next {
        if before.get(key) != Some(value) {
            tree.put_into(batch, &key.to_string(), value)?;
        }
    }
    Ok(())
}

/// Why the state cannot be read, written or replaced.
#[derive(Debug, thiserror::Error)]
pub(super) enum MachineError {
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error("the position of the last applied log entry is unreadable: {0}")]
    Position(#[from] wire::WireError),
    #[error(transparent)]
    Snapshot(#[from] SnapshotError),
    #[error(transparent)]
    Entries(#[from] EntriesError),
    #[error("internal error while reading or writing the state: {0}")]
    Ended(#[from] tokio::task::JoinError),
    #[error("the state was replaced")]
    Replaced,
}

/// The number of an entry: they count from 1, openraft's indexes from 0.
pub(super) fn number(log_id: Option<&LogId>) -> u64 {
    log_id.map_or(0, |log_id| log_id.index + 1)
}

impl StateMachine {
    pub(super) fn open(store: &Store) -> Result<(Self, MachineViews), MachineError> {
        let state = store.replicated_state();
        let trees = LogTrees::open(store);
        let shared: Arc<Mutex<AppliedPosition>> = Arc::default();
        let (applied_view, applied) = watch::channel(0);
        let (membership_view, membership) = watch::channel(Arc::default());
        let (voters_view, voters) = watch::channel(BTreeSet::new());
        let mut inner = MachineState {
            state: state.clone(),
            trees,
            applied: None,
            membership: Arc::default(),
            format: ClusterFormat::V1,
            configuration: StoredMembership::default(),
            requests: RecentRequests::default(),
            has_digest: false,
            shared: Arc::clone(&shared),
            user: 0,
            applied_view,
            membership_view,
            voters_view,
        };
        inner.load()?;
        let snapshots = Snapshots::open(store.folder(), inner.applied)?;
        let machine = Self {
            inner: Arc::new(Mutex::new(inner)),
            state,
            snapshots,
            shared,
            user: 0,
        };
        let views = MachineViews {
            applied,
            membership,
            voters,
        };
        Ok((machine, views))
    }

    pub(super) fn snapshots(&self) -> &Snapshots {
        &self.snapshots
    }

    /// A clone for a new instance of openraft. Earlier instances can no longer apply entries.
    pub(super) fn in_use(&self) -> Self {
        let mut inner = self.inner.lock();
        inner.user += 1;
        Self {
            user: inner.user,
            ..self.clone()
        }
    }

    /// The last applied entry.
    pub(super) fn applied(&self) -> Option<LogId> {
        self.shared.lock().applied
    }

    /// The digest up to the last applied entry.
    pub(super) fn digest(&self) -> Option<LogDigest> {
        self.shared.lock().digests.latest()
    }

    /// Compares the digest of another node.
    pub(super) fn compare(&self, theirs: LogDigest) -> DigestComparison {
        self.shared.lock().digests.compare(theirs)
    }

    /// The current state in a temporary file, which does not become this node's snapshot: the caller discards
    /// it.
    pub(super) async fn copy(&self) -> Result<(SnapshotMeta, SnapshotFile), MachineError> {
        let machine = self.clone();
        let copied = blocking(move || {
            let (meta, state) = machine.begin_snapshot();
            let file = machine.snapshots.copy(&meta, state?)?;
            Ok((meta, file))
        });
        copied.await?
    }

    /// Replaces the whole state and the log with the snapshot that a repair has received, if there is one. If
    /// this is interrupted at any point, it is repeated at the next start; until then the former state and
    /// log remain. Must be called while no openraft runs.
    pub(super) async fn finish_replacing(&self, entries: &LogEntries) -> Result<(), MachineError> {
        let Some(last) = entries.to_restart_at()? else {
            return Ok(());
        };
        self.inner.lock().user += 1;
        let snapshots = self.snapshots.clone();
        let received = blocking(move || snapshots.to_install()).await?;
        if let Some((meta, file)) = received.filter(|(meta, _)| meta.last_log_id == Some(last)) {
            self.snapshots.forget_current();
            self.install(&meta, file).await?;
        }
        if self.applied() == Some(last) {
            entries.restart_at(last).await?;
        } else {
            tracing::error!(%last, "cannot read the leader's state; this node keeps its own state");
        }
        Ok(entries.forget_restart().await?)
    }

    /// The state at this moment, and its metadata; [`StoreError::Overtaken`] while another state is being installed.
    pub(super) fn begin_snapshot(&self) -> (SnapshotMeta, Result<ReplicatedSnapshot, StoreError>) {
        let inner = self.inner.lock();
        let meta = SnapshotMeta {
            last_log_id: inner.applied,
            last_membership: inner.configuration.clone(),
            snapshot_id: format!("{}-{:08x}", number(inner.applied.as_ref()), fastrand::u32(..)),
        };
        let state = self.state.snapshot().and_then(|state| {
            let position = state.position().map(wire::decode::<Option<LogId>>);
            // The two positions differ while another state is in the store but not yet loaded here.
            match position.transpose() {
                Ok(position) if position.flatten() == inner.applied => Ok(state),
                _ => Err(StoreError::Overtaken {
                    reason: "another state is being installed",
                }),
            }
        });
        (meta, state)
    }

    /// Completes an interrupted installation of a snapshot, if there is one: the entries before it may be
    /// purged already. Must be called before openraft reads the state.
    pub(super) async fn finish_installing(&self, entries: &LogEntries) -> Result<(), MachineError> {
        let snapshots = self.snapshots.clone();
        let Some((meta, file)) = blocking(move || snapshots.to_install()).await? else {
            return Ok(());
        };
        let applied = self.inner.lock().applied;
        let Some(last) = meta.last_log_id.filter(|last| Some(*last) > applied) else {
            self.snapshots.forget_to_install();
            return Ok(());
        };
        tracing::info!(%last, "completing an interrupted installation of a snapshot");
        entries.forget_others_than(last).await?;
        self.install(&meta, file).await
    }

    async fn install(&self, meta: &SnapshotMeta, mut file: SnapshotFile) -> Result<(), MachineError> {
        let position = wire::encode(&meta.last_log_id)?;
        let state = self.state.clone();
        let read = blocking(move || {
            let mut installation = state.install()?;
            let mut reader = file.chunks()?;
            file.state_bytes = for_each_chunk::<MachineError>(
                || Ok(reader.next_chunk().map_err(|error| file.at(error))?),
                |chunk| Ok(installation.take(chunk)?),
            )?;
            Ok::<_, MachineError>((installation, file))
        });
        let (installation, file) = read.await??;
        let index = LogIndex(number(meta.last_log_id.as_ref()));
        installation.finish(index, position).await?;
        let machine = self.clone();
        let meta = meta.clone();
        let adopted = blocking(move || {
            machine.inner.lock().load()?;
            machine.shared.lock().installed = meta.last_log_id;
            if let Err(error) = machine.snapshots.adopt(meta, file) {
                tracing::warn!(%error, "cannot store the installed snapshot; the node creates another snapshot when a member needs one");
            }
            Ok::<_, MachineError>(())
        });
        adopted.await?
    }
}

impl MachineState {
    /// Reads the stored state.
    fn load(&mut self) -> Result<(), MachineError> {
        self.applied = match self.state.applied()? {
            Some(position) => wire::decode(&position)?,
            None => None,
        };
        self.membership = Arc::new(self.trees.read_membership()?);
        self.configuration = self.trees.configuration.get(ONLY_KEY)?.unwrap_or_default();
        let records: Result<Vec<_>, StoreError> = self.trees.requests.scan_prefix("").collect();
        let records = records?.into_iter().map(|(_, record)| record);
        let applied = number(self.applied.as_ref());
        self.requests = RecentRequests::load(records, applied);
        self.format = self.membership.format();
        let digest = self.trees.digest.get(ONLY_KEY)?;
        self.has_digest = digest.is_some();
        self.shared.lock().digests = RecentDigests::load(digest, applied, self.format);
        self.publish();
        Ok(())
    }

    fn publish(&self) {
        self.shared.lock().applied = self.applied;
        // The membership is visible before the entry counts as applied.
        self.membership_view.send_if_modified(|seen| {
            let is_new = *seen != self.membership;
            if is_new {
                *seen = Arc::clone(&self.membership);
            }
            is_new
        });
        self.voters_view.send_if_modified(|seen| {
            let voters = self.configuration.voter_ids().map(|voter| voter.0).collect();
            let is_new = *seen != voters;
            *seen = voters;
            is_new
        });
        self.applied_view.send_replace(number(self.applied.as_ref()));
    }
}
