//! What survives: typed trees of small records, and a folder of content-addressed blobs.
//!
//! A write is acknowledged only once it is on the disk: the records are applied, the database is flushed, its file is
//! synced, and only then does `put` return. Writers that arrive together share one sync (`commit`). Reads go straight to
//! the engine's cache and may see a write a moment before it is acknowledged.
//!
//! Each record is JSON in an envelope with schema version and checksum (`envelope`), so that what comes back is what was
//! written, or a clear error. The database engine sits behind two small traits (`engine`), so that another can take its
//! place. Here is no knowledge of what the records mean: that is with the actors which own the trees.
//!
//! # Layout of the data folder
//! | file | what |
//! |---|---|
//! | `lock` | held while a node uses the folder; says which process |
//! | `store/` | the database |
//! | `store.compacting/` | during a compaction, the new database; at its end, the former one |
//! | `store.replaced/` | the database, while a compaction puts the new one in its place (`compaction`) |
//! | `store.json` | which database belongs here, so that an empty one is never taken for it |
//! | `commits` | number of the last acknowledged commit, so that a database which lost some is noticed |
//! | `blobs/` | large bytes by their SHA-256 |
//!
//! The vault and the access actor keep `vault.key`, `vault.keys` and `admin.key` beside these.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use parking_lot::{Mutex, RwLock};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::sync::watch;
use troupe_protocol::record::TreeScope;

pub mod apply_changes;
mod blobs;
mod bounds;
mod codec;
mod commit;
mod compaction;
mod engine;
mod envelope;
mod error;
pub mod files;
mod formats;
mod identity;
pub mod life_cycle;
mod lock;
mod pieces;
mod raw_log;
mod record_check;
pub mod replicated;
mod sled_disk;
mod sled_engine;
mod sled_watchdog;
mod tree;
mod unreadable;
mod verify;

#[cfg(any(test, feature = "testkit"))]
pub mod pinned;

pub use blobs::{BLOB_BYTES_MAX, BlobId, BlobWriter, Blobs};
pub use bounds::{BATCH_BYTES_MAX, BATCH_CHANGES_MAX, KEY_BYTES_MAX, RECORD_BYTES_MAX};
pub use commit::StoreStatus;
pub use compaction::CompactionReport;
pub use engine::{Engine, EngineError, RawChange, RawRange, Tree};
pub use error::StoreError;
pub use raw_log::{LOG_ENTRY_BYTES_MAX, PendingSync, RawLog};
pub use record_check::UNREADABLE_RECORDS_MAX;
pub use replicated::{
    RecordBatch, RecordChange, ReplicatedState, ReplicatedTree, ReplicatedWrites, TreeChange, TreeFeed,
    Versioned, WriteError,
};
pub use tree::{Change, TypedTree};
pub use unreadable::UnreadableRecordError;
pub use verify::{VerifyProblem, VerifyReport};

use commit::Committer;
use compaction::LiveEngine;
use life_cycle::{LifeCycle, LifeCycles, PersonalData};
use lock::FolderLock;
use record_check::RecordCheck;
use replicated::{ReplicatedCore, WriteHook};
use sled_engine::SledEngine;
use troupe_runtime::{Deadline, OpaqueArc, boxed_future};
use unreadable::Inspection;

use crate::replicated::former::FormerTrees;
use crate::unreadable::RecordInspector;

/// A data folder that is this process's alone, before its store is opened.
pub struct DataFolder {
    path: PathBuf,
    lock: FolderLock,
}

impl DataFolder {
    /// Takes the folder, making it when there is none.
    ///
    /// # Errors
    /// When another process uses it.
    pub fn take(path: &Path) -> Result<Self, StoreError> {
        files::create_private_folder(path)?;
        Ok(Self {
            path: path.to_owned(),
            lock: FolderLock::take(path)?,
        })
    }
}

/// The store of one node. Cheap to clone; the folder is released when the last clone (and tree) is gone.
#[derive(Clone)]
pub struct Store {
    inner: OpaqueArc<StoreInner>,
}

/// Who orders writes to replicated trees.
enum Replication {
    Alone,
    Through(Arc<dyn ReplicatedWrites>),
    /// The log did, until it ended.
    Ended,
}

/// Fields are dropped in this order: the commit thread ends and releases the engine before the folder is unlocked.
struct StoreInner {
    committer: Committer,
    core: Arc<ReplicatedCore>,
    replication: RwLock<Replication>,
    hook: RwLock<Option<Arc<dyn WriteHook>>>,
    /// Held during a write with an addition.
    turn: tokio::sync::Mutex<()>,
    records: Arc<RecordCheck>,
    life_cycles: LifeCycles,
    inspection: Arc<Inspection>,
    engine: Arc<dyn Engine>,
    /// The same engine, for compactions.
    live: LiveEngine,
    /// Held during a compaction.
    compacting: Mutex<()>,
    blobs: Blobs,
    folder: PathBuf,
    _lock: FolderLock,
}

impl Store {
    /// Opens the store in a node's data folder, making both when there is nothing yet. Blocks while it recovers.
    ///
    /// # Errors
    /// When another process uses the folder, when the database does not open, when it is not the one that belongs here,
    /// or when it has lost acknowledged writes. It never starts empty where something had been.
    pub fn open(data_folder: &Path) -> Result<Self, StoreError> {
        Self::open_in(DataFolder::take(data_folder)?)
    }

    /// As [`open`](Self::open), in a folder that is taken already.
    ///
    /// # Errors
    /// As those of [`open`](Self::open).
    pub fn open_in(folder: DataFolder) -> Result<Self, StoreError> {
        let data_folder = folder.path.as_path();
        compaction::clean_up(data_folder)?;
        identity::refuse_missing_database(data_folder)?;
        let is_new = !identity::is_adopted(data_folder);
        let live = LiveEngine::new(SledEngine::open(data_folder)?);
        let engine: Arc<dyn Engine> = Arc::new(live.clone());
        let blobs = Blobs::open(data_folder)?;
        if is_new {
            // Syncs are most of what a start takes, so this is done once: no folder is adopted before it.
            SledEngine::settle(data_folder)?;
            files::sync_folder(data_folder)?;
        }
        let meta = identity::adopt(data_folder, engine.as_ref())?;
        let committer = Committer::start(data_folder, Arc::clone(&engine), meta)?;
        let records = Arc::<RecordCheck>::default();
        let core = ReplicatedCore::open(data_folder, engine.as_ref(), Arc::clone(&records))?;
        Ok(Self {
            inner: OpaqueArc::new(StoreInner {
                committer,
                core: Arc::new(core),
                replication: RwLock::new(Replication::Alone),
                hook: RwLock::new(None),
                turn: tokio::sync::Mutex::new(()),
                records,
                life_cycles: LifeCycles::default(),
                inspection: Arc::default(),
                engine,
                live,
                compacting: Mutex::new(()),
                blobs,
                folder: folder.path,
                _lock: folder.lock,
            }),
        })
    }

    /// The tree with this name, made when there is none. `schema_version` is that of `V` as this program knows it.
    ///
    /// # Errors
    /// When the engine cannot open it.
    pub fn tree<V>(
        &self,
        name: &'static str,
        schema_version: u16,
        personal_data: PersonalData,
    ) -> Result<TypedTree<V>, StoreError>
    where
        V: Serialize + DeserializeOwned + Send + 'static,
    {
        debug_assert!(
            !matches!(
                personal_data,
                PersonalData::OfIdentity(_) | PersonalData::OfUserName(_)
            ),
            "only its owner can erase the local tree `{name}`"
        );
        let raw = self
            .inner
            .engine
            .tree(name)
            .map_err(|error| StoreError::engine(&self.inner.folder, &error))?;
        Ok(TypedTree::new(self.clone(), raw, name, schema_version))
    }

    /// The replicated tree with this name, without a zero byte and not empty. `schema_version` is that of `V` as this
    /// program knows it.
    pub fn replicated<V>(
        &self,
        name: &'static str,
        schema_version: u16,
        life_cycle: LifeCycle,
    ) -> ReplicatedTree<V>
    where
        V: Serialize + DeserializeOwned + Send + 'static,
    {
        self.inner.life_cycles.declare(name, life_cycle);
        ReplicatedTree::new(self.clone(), name, schema_version)
    }

    pub fn life_cycles(&self) -> &LifeCycles {
        &self.inner.life_cycles
    }

    /// From now on writes to replicated trees go through this.
    pub fn set_replication(&self, writes: Arc<dyn ReplicatedWrites>) {
        *self.inner.replication.write() = Replication::Through(writes);
    }

    /// From now on writes to replicated trees are refused. Lets go of what [`set_replication`](Self::set_replication) was
    /// given, which may hold this store in turn.
    pub fn end_replication(&self) {
        *self.inner.replication.write() = Replication::Ended;
        *self.inner.hook.write() = None;
        self.inner.inspection.end();
    }

    /// Writes a batch to replicated trees: all of it or, when a guard does not hold, nothing. Once it returns, reads on this
    /// node show it, and it is durable.
    ///
    /// # Errors
    /// When a guard does not hold, the batch is too large, or the log (or disk) does not take it.
    #[boxed_future]
    pub async fn write_records(&self, batch: RecordBatch, deadline: Deadline) -> Result<(), WriteError> {
        let Some(hook) = self.hook_for(&batch) else {
            return self.write_entry(batch, deadline).await;
        };
        batch.check()?;
        self.write_hooked(hook, batch, deadline).await
    }

    /// Writes a batch as it is, as one entry of the log.
    #[boxed_future]
    async fn write_entry(&self, batch: RecordBatch, deadline: Deadline) -> Result<(), WriteError> {
        if batch.is_empty() {
            return Ok(());
        }
        self.committer().refuse_failed()?;
        let Some(log) = self.log()? else {
            return self.write_alone(batch).await;
        };
        batch.check()?;
        log.write(batch, deadline).await?;
        Ok(())
    }

    /// Waits until replicated trees show everything that was acknowledged anywhere before this was called. Needed
    /// before a refusal that depends on this node's view.
    ///
    /// # Errors
    /// When no majority can be reached.
    pub async fn linearize(&self, deadline: Deadline) -> Result<(), WriteError> {
        match self.log()? {
            Some(log) => log.linearize(deadline).await,
            None => Ok(()),
        }
    }

    /// Waits for a limited time until the other nodes show what this node has applied. The edge does this at the
    /// end of each request that changes state. Call it only outside such a request, or before a step that
    /// runs on another node.
    pub async fn show_everywhere(&self) {
        if let Ok(Some(log)) = self.log() {
            log.show_everywhere().await;
        }
    }

    /// What writes go through; nothing in a store that is alone.
    fn log(&self) -> Result<Option<Arc<dyn ReplicatedWrites>>, WriteError> {
        match &*self.inner.replication.read() {
            Replication::Alone => Ok(None),
            Replication::Through(log) => Ok(Some(Arc::clone(log))),
            Replication::Ended => Err(WriteError::NoQuorum {
                reason: "this node is stopping".to_owned(),
            }),
        }
    }

    async fn write_alone(&self, batch: RecordBatch) -> Result<(), WriteError> {
        if self.core().applied()?.is_some() {
            let reason = "the replicated log of this node is not running".to_owned();
            return Err(WriteError::NoQuorum { reason });
        }
        let core = Arc::clone(self.core());
        let written = self.committer().run(move || core.write_direct(batch)).await?;
        written?;
        Ok(())
    }

    /// What changes in these replicated trees from now on.
    pub fn follow(&self, trees: &[&'static str]) -> TreeFeed {
        TreeFeed::new(trees, self.core().feed())
    }

    /// Where the log applies its entries.
    pub fn replicated_state(&self) -> ReplicatedState {
        ReplicatedState::new(self.clone(), Arc::clone(self.core()))
    }

    /// A log of this name: entries by number, for the replicated log.
    ///
    /// # Errors
    /// When the engine cannot open it.
    pub fn raw_log(&self, name: &'static str) -> Result<RawLog, StoreError> {
        RawLog::open(self.clone(), name)
    }

    /// The blobs of this node.
    pub fn blobs(&self) -> &Blobs {
        &self.inner.blobs
    }

    pub fn folder(&self) -> &Path {
        &self.inner.folder
    }

    /// Counters and state of the store.
    pub fn status(&self) -> StoreStatus {
        self.inner.committer.status()
    }

    /// The first failed write to the disk, once there is one. From then on the store refuses all writes; opened again, it
    /// recovers everything that was acknowledged.
    pub fn failure(&self) -> watch::Receiver<Option<StoreError>> {
        self.inner.committer.failure()
    }

    /// Reads every record and checks its checksum. Blocks; for `troupe doctor`.
    ///
    /// # Errors
    /// When the engine cannot list or read its trees at all; a bad record is a line in the report instead.
    pub fn verify(&self) -> Result<VerifyReport, StoreError> {
        verify::verify(self.inner.engine.as_ref(), &self.inner.folder)
    }

    fn committer(&self) -> &Committer {
        &self.inner.committer
    }

    fn core(&self) -> &Arc<ReplicatedCore> {
        &self.inner.core
    }

    fn records(&self) -> &RecordCheck {
        &self.inner.records
    }

    pub fn inspector(&self) -> RecordInspector<'_> {
        RecordInspector { store: self }
    }

    pub fn former_trees(&self) -> FormerTrees<'_> {
        FormerTrees { store: self }
    }

    /// Says that every tree of this program has been opened once.
    pub fn close_declarations(&self) {
        self.records().formats.close();
    }

    /// Reads a record that was written with this schema version and content. Gives the schema version and the content with
    /// which this program writes it.
    #[cfg(any(test, feature = "testkit"))]
    pub fn rewrite_record(
        &self,
        scope: TreeScope,
        tree: &str,
        key: &str,
        schema: u16,
        content: &str,
    ) -> Result<(u16, String), StoreError> {
        let place = envelope::RecordAddress {
            tree,
            key: key.as_bytes(),
        };
        let format = self.records().formats.of(scope, tree)?;
        let record = format.rewrite(key, &envelope::seal(place, schema, content.as_bytes()))?;
        let opened = envelope::open(place, &record).map_err(|error| StoreError::Shape {
            tree: tree.to_owned(),
            key: key.to_owned(),
            schema,
            reason: error.to_string(),
        })?;
        Ok((
            opened.schema,
            String::from_utf8_lossy(opened.payload).into_owned(),
        ))
    }

    /// The trees that this program knows.
    pub fn known_trees(&self) -> Vec<(TreeScope, &'static str)> {
        self.records().formats.trees()
    }
}

#[cfg(all(any(test, feature = "testkit"), target_os = "linux"))]
pub mod power_cut;
#[cfg(test)]
mod tests;
