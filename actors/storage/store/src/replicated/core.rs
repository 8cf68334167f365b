//! The one raw tree that holds all replicated trees, and what is applied to it.
//!
//! The key of a record is the tree's name, a zero byte and the record's key; the position up to which the log was applied
//! is under an empty tree name. So one batch of the engine writes records and position together, and after a kill they
//! agree. `redo` divides changes that are too large for one batch. There are two such raw trees, one of them in use: a
//! snapshot is installed into the other, and only when it is whole and on the disk does one write change which is which.

use std::collections::HashMap;
use std::ops::Bound;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::{Mutex, RwLock};
use tokio::sync::broadcast;
use troupe_protocol::record::TreeScope;

use super::batch::{Conflict, LogIndex, RecordBatch, RecordChange, RecordGuard, RecordVersion};
use super::feed::{AppliedChanges, FEED_BATCHES_MAX, RecordKey};
use super::index::Indexer;
use super::redo;
use super::snapshot::SnapshotReader;
use crate::StoreError;
use crate::engine::{BULK_STEP_BYTES, BulkSync, Engine, EngineError, RawChange, RawRange, Tree};
use crate::envelope::{self, RecordAddress};
use crate::record_check::RecordCheck;

pub(crate) const RAW_TREES: [&str; 2] = ["replicated", "replicated.other"];
/// Says which raw tree is in use.
pub(crate) const CHOICE_TREE: &str = "replicated.choice";
const CHOICE_KEY: &[u8] = b"in_use";
/// The name that stands for the store's own records among the replicated trees.
pub(crate) const OWN_TREE: &str = "";
pub(super) const POSITION_KEY: &str = "applied";
pub(super) const OWN_SCHEMA: u16 = 1;

/// A key of the raw tree.
pub(crate) fn raw_key(tree: &str, key: impl AsRef<[u8]>) -> Vec<u8> {
    let key = key.as_ref();
    let mut raw = Vec::with_capacity(tree.len() + 1 + key.len());
    raw.extend_from_slice(tree.as_bytes());
    raw.push(0);
    raw.extend_from_slice(key);
    raw
}

/// Tree and key of a key of the raw tree.
pub(crate) fn split_raw_key(raw: &[u8]) -> Option<(&str, &[u8])> {
    let end = raw.iter().position(|byte| *byte == 0)?;
    let tree = std::str::from_utf8(raw.get(..end)?).ok()?;
    Some((tree, raw.get(end + 1..)?))
}

/// What all replicated trees of a store share.
pub(crate) struct ReplicatedCore {
    folder: PathBuf,
    raw: [Arc<dyn Tree>; 2],
    choice: Arc<dyn Tree>,
    in_use: RwLock<usize>,
    /// Each installation of a snapshot holds a clone. Locked while the spare raw tree is emptied.
    spare_claim: Mutex<Arc<()>>,
    /// Held while something is applied or a part of a snapshot is read.
    applying: Mutex<AppliedState>,
    feed: broadcast::Sender<Arc<AppliedChanges>>,
    direct_writes: AtomicU64,
    records: Arc<RecordCheck>,
}

#[derive(Default)]
pub(super) struct AppliedState {
    /// Snapshots that are being read.
    pub(super) reader: Vec<std::sync::Weak<Mutex<SnapshotReader>>>,
    /// By the names of their trees.
    pub(super) indexers: HashMap<&'static str, Arc<Indexer>>,
}

impl ReplicatedCore {
    pub(crate) fn open(
        folder: &Path,
        engine: &dyn Engine,
        records: Arc<RecordCheck>,
    ) -> Result<Self, StoreError> {
        let tree = |name| {
            engine
                .tree(name)
                .map_err(|error| StoreError::engine(folder, &error))
        };
        let [first, second] = RAW_TREES;
        let core = Self {
            folder: folder.to_owned(),
            raw: [tree(first)?, tree(second)?],
            choice: tree(CHOICE_TREE)?,
            in_use: RwLock::new(0),
            spare_claim: Mutex::default(),
            applying: Mutex::default(),
            feed: broadcast::Sender::new(FEED_BATCHES_MAX),
            direct_writes: AtomicU64::new(0),
            records,
        };
        let choice = core.choice.get(CHOICE_KEY).map_err(|error| core.failed(&error))?;
        if let Some(record) = choice {
            let place = RecordAddress {
                tree: CHOICE_TREE,
                key: CHOICE_KEY,
            };
            let opened =
                envelope::open(place, &record).map_err(|error| core.corrupt("in_use", error.to_string()))?;
            *core.in_use.write() = usize::from(opened.payload == b"1");
        }
        redo::complete(&core)?;
        core.clear_spare(engine)?; // an interrupted snapshot, or the state before an installed one
        Ok(core)
    }

    /// The raw tree in use.
    pub(crate) fn raw(&self) -> Arc<dyn Tree> {
        Arc::clone(&self.raw[*self.in_use.read()])
    }

    pub(super) fn spare(&self) -> Arc<dyn Tree> {
        Arc::clone(&self.raw[1 - *self.in_use.read()])
    }

    pub(crate) fn get(&self, tree: &str, key: &str) -> Result<Option<Vec<u8>>, StoreError> {
        self.raw()
            .get(&raw_key(tree, key))
            .map_err(|error| self.failed(&error))
    }

    /// The records of a tree between two keys; the keys that come are without the tree's name.
    pub(crate) fn range(&self, tree: &'static str, from: Bound<Vec<u8>>, to: Bound<Vec<u8>>) -> RawRange {
        let prefix_bytes = tree.len() + 1;
        let from = match from.map(|key| raw_key(tree, key)) {
            Bound::Unbounded => Bound::Included(raw_key(tree, "")),
            from => from,
        };
        let to = match to.map(|key| raw_key(tree, key)) {
            Bound::Unbounded => Bound::Excluded([tree.as_bytes(), &[1]].concat()),
            to => to,
        };
        Box::new(self.raw().range(from, to).map(move |record| {
            let (mut key, record) = record?;
            key.drain(..prefix_bytes);
            Ok((key, record))
        }))
    }

    pub(crate) fn feed(&self) -> broadcast::Receiver<Arc<AppliedChanges>> {
        self.feed.subscribe()
    }

    /// Up to where the log was applied; nothing when none was.
    pub(crate) fn applied(&self) -> Result<Option<Vec<u8>>, StoreError> {
        let Some(record) = self.get(OWN_TREE, POSITION_KEY)? else {
            return Ok(None);
        };
        let opened = envelope::open(own_place(), &record)
            .map_err(|error| self.corrupt(POSITION_KEY, error.to_string()))?;
        Ok(Some(opened.payload.to_vec()))
    }

    /// Keeps the index of a tree up to date from now on, with this indexer unless the tree has one.
    pub(super) fn index(&self, tree: &'static str, indexer: Indexer) -> Result<Arc<Indexer>, StoreError> {
        let mut applied = self.applying.lock();
        if let Some(known) = applied.indexers.get(tree) {
            return Ok(Arc::clone(known));
        }
        indexer.build(self)?;
        Ok(Arc::clone(
            applied.indexers.entry(tree).or_insert(Arc::new(indexer)),
        ))
    }

    /// Applies a write without a log, on the commit thread.
    pub(crate) fn write_direct(&self, batch: RecordBatch) -> Result<Result<LogIndex, Conflict>, EngineError> {
        let mut applied = self.applying.lock();
        let index = LogIndex(self.direct_writes.fetch_add(1, Ordering::Relaxed) + 1);
        let raw = self.raw();
        let mut applying = ApplyTransaction::new(raw.as_ref());
        if let Err(conflict) = applying.take(index, batch)? {
            return Ok(Err(conflict));
        }
        self.carry_out(&mut applied, raw.as_ref(), applying, None)?;
        Ok(Ok(index))
    }

    /// Applies entries of the log, and notes the position with them.
    pub(super) fn apply<T>(
        &self,
        position: &[u8],
        decide: impl FnOnce(&mut ApplyTransaction<'_>) -> Result<T, EngineError>,
    ) -> Result<T, EngineError> {
        let mut applied = self.applying.lock();
        let raw = self.raw();
        let mut applying = ApplyTransaction::new(raw.as_ref());
        let answer = decide(&mut applying)?;
        self.carry_out(&mut applied, raw.as_ref(), applying, Some(position))?;
        Ok(answer)
    }

    fn carry_out(
        &self,
        applied: &mut AppliedState,
        raw: &dyn Tree,
        applying: ApplyTransaction<'_>,
        position: Option<&[u8]>,
    ) -> Result<(), EngineError> {
        let ApplyTransaction {
            changed, announced, ..
        } = applying;
        applied.remember_before(raw, changed.keys())?;
        for (key, record) in &changed {
            if let Some(record) = record {
                self.inspect(key, record);
            }
        }
        let mut changes = Vec::new();
        for indexer in applied.indexers.values() {
            changes.extend(indexer.changes(raw, &changed)?);
        }
        changes.extend(changed.into_iter().map(|(key, record)| match record {
            Some(value) => RawChange::Put { key, value },
            None => RawChange::Remove { key },
        }));
        changes.extend(position.into_iter().flat_map(|position| applied.at(position)));
        redo::apply(raw, changes)?;
        for changes in announced {
            let _ = self.feed.send(Arc::new(changes)); // there may be no follower
        }
        Ok(())
    }

    /// Whether this program can read a record, or has no such tree.
    pub(super) fn is_readable(&self, raw_key: &[u8], record: &[u8]) -> bool {
        split_raw_key(raw_key).is_none_or(|(tree, key)| {
            let checked = self.records.check(TreeScope::Replicated, tree, key, record);
            matches!(checked, Ok(()) | Err(StoreError::UnknownTree { .. }))
        })
    }

    /// Registers a record that this program cannot read. Strict trees need no such check, which would cost time with each
    /// write: the log's own are among them.
    pub(super) fn inspect(&self, raw_key: &[u8], record: &[u8]) {
        if let Some((tree, key)) = split_raw_key(raw_key)
            && tree != OWN_TREE
            && !self.records.formats.is_strict(tree)
        {
            self.records.inspect(TreeScope::Replicated, tree, key, record);
        }
    }

    pub(super) fn lock(&self) -> parking_lot::MutexGuard<'_, AppliedState> {
        self.applying.lock()
    }

    /// Makes the spare raw tree the one in use. It must be on the disk.
    pub(super) fn swap(&self, index: LogIndex, position: &[u8]) -> Result<(), EngineError> {
        let mut applied = self.applying.lock();
        applied.void_snapshots();
        let next = 1 - *self.in_use.read();
        self.raw[next].apply(applied.at(position))?;
        let place = RecordAddress {
            tree: CHOICE_TREE,
            key: CHOICE_KEY,
        };
        self.choice.apply(vec![RawChange::Put {
            key: CHOICE_KEY.to_vec(),
            value: envelope::seal(place, OWN_SCHEMA, next.to_string().as_bytes()),
        }])?;
        *self.in_use.write() = next;
        let _ = self.feed.send(Arc::new(AppliedChanges { index, keys: None }));
        Ok(())
    }

    /// Empties the spare raw tree for a snapshot. Compactions leave that tree alone while the claim exists.
    pub(super) fn claim_spare(&self, engine: &dyn Engine) -> Result<Arc<()>, StoreError> {
        let claim = self.spare_claim.lock();
        self.clear_spare(engine)?;
        Ok(Arc::clone(&claim))
    }

    /// Removes the state before an installed snapshot, or the rest of an abandoned one.
    pub(crate) fn clear_unused_spare(&self, engine: &dyn Engine) -> Result<(), StoreError> {
        let claim = self.spare_claim.lock();
        if Arc::strong_count(&claim) > 1 {
            return Ok(());
        }
        self.clear_spare(engine)
    }

    /// Empties the raw tree that is not in use.
    fn clear_spare(&self, engine: &dyn Engine) -> Result<(), StoreError> {
        const REMOVED_AT_ONCE: usize = 1_024;
        let spare = self.spare();
        let mut bulk = BulkSync::default();
        loop {
            let mut removals = Vec::new();
            let mut bytes = 0;
            for record in spare.range(Bound::Unbounded, Bound::Unbounded) {
                let (key, record) = record.map_err(|error| self.failed(&error))?;
                bytes += key.len() + record.len();
                removals.push(RawChange::Remove { key });
                if removals.len() >= REMOVED_AT_ONCE || bytes >= BULK_STEP_BYTES {
                    break;
                }
            }
            if removals.is_empty() {
                return Ok(());
            }
            let removed = spare.apply(removals).and_then(|()| bulk.wrote(engine, bytes));
            removed.map_err(|error| self.failed(&error))?;
        }
    }

    pub fn failed(&self, error: &EngineError) -> StoreError {
        StoreError::engine(&self.folder, error)
    }

    pub(super) fn corrupt(&self, key: &str, reason: String) -> StoreError {
        StoreError::Corrupt {
            folder: self.folder.clone(),
            tree: RAW_TREES[0].to_owned(),
            key: key.to_owned(),
            reason,
        }
    }
}

fn own_place() -> RecordAddress<'static> {
    RecordAddress {
        tree: OWN_TREE,
        key: POSITION_KEY.as_bytes(),
    }
}

impl AppliedState {
    /// The changes that store a position: the markers of the indexes, then the position itself.
    fn at(&self, position: &[u8]) -> Vec<RawChange> {
        let markers = self
            .indexers
            .values()
            .filter_map(|indexer| indexer.marker(position));
        let own = RawChange::Put {
            key: raw_key(OWN_TREE, POSITION_KEY),
            value: envelope::seal(own_place(), OWN_SCHEMA, position),
        };
        markers.chain([own]).collect()
    }
}

/// Entries that are being applied: reads see what the entries before have changed.
pub struct ApplyTransaction<'a> {
    raw: &'a dyn Tree,
    changed: HashMap<Vec<u8>, Option<Vec<u8>>>,
    announced: Vec<AppliedChanges>,
}

impl<'a> ApplyTransaction<'a> {
    fn new(raw: &'a dyn Tree) -> Self {
        Self {
            raw,
            changed: HashMap::new(),
            announced: Vec::new(),
        }
    }

    pub(super) fn record(&self, tree: &str, key: &str) -> Result<Option<Vec<u8>>, EngineError> {
        let key = raw_key(tree, key);
        match self.changed.get(&key) {
            Some(changed) => Ok(changed.clone()),
            None => self.raw.get(&key),
        }
    }

    /// Takes the batch of an entry, if all its guards hold.
    pub(super) fn take(
        &mut self,
        index: LogIndex,
        batch: RecordBatch,
    ) -> Result<Result<(), Conflict>, EngineError> {
        if let Some(conflict) = self.conflict(&batch.guards)? {
            return Ok(Err(conflict));
        }
        let staged = self.staged(&batch.guards)?;
        if let Some(conflict) = self.conflict(&staged.guards)? {
            return Ok(Err(conflict));
        }
        let mut keys = Vec::with_capacity(batch.changes.len());
        for RecordChange { tree, key, record } in staged.changes.into_iter().chain(batch.changes) {
            self.changed
                .insert(raw_key(&tree, &key), record.map(|record| record.0));
            keys.push(RecordKey { tree, key });
        }
        self.announced.push(AppliedChanges {
            index,
            keys: Some(keys),
        });
        Ok(Ok(()))
    }

    /// The first guard that does not hold.
    fn conflict(&self, guards: &[RecordGuard]) -> Result<Option<Conflict>, EngineError> {
        for RecordGuard { tree, key, expected } in guards {
            if self.record(tree, key)?.as_deref().map(RecordVersion::of) != *expected {
                let tree = tree.clone();
                let key = key.clone();
                return Ok(Some(Conflict { tree, key }));
            }
        }
        Ok(None)
    }
}
