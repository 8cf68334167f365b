//! The engine that the store uses. It passes everything on to the current database, which a compaction replaces.

use std::collections::BTreeSet;
use std::ops::Bound;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use parking_lot::{Mutex, RwLock, RwLockWriteGuard};

use crate::engine::{Engine, EngineError, RawChange, RawRange, Tree};
use crate::sled_engine::SledEngine;

/// The memory for noted keys. A compaction that needs more fails.
const NOTED_BYTES_MAX: usize = 128 * 1024 * 1024;
/// What a noted key takes besides its own bytes.
const NOTE_BYTES: usize = 96;

/// Keys, each after the name of its tree.
type TreeKeys = BTreeSet<(Arc<str>, Vec<u8>)>;

#[derive(Clone)]
pub(crate) struct LiveEngine(Arc<LiveContext>);

struct LiveContext {
    /// Shared by writes and syncs, and held alone by a [`WritePause`]. An error refuses all of them.
    gate: RwLock<Result<(), EngineError>>,
    current: RwLock<CurrentDatabase>,
    /// The keys that were written, while a compaction runs.
    noted: Mutex<Option<ChangedKeys>>,
    /// Writes that are under way or have failed.
    unfinished_writes: AtomicUsize,
}

struct CurrentDatabase {
    engine: SledEngine,
    /// How many databases came before.
    generation: u64,
}

#[derive(Default)]
struct ChangedKeys {
    keys: TreeKeys,
    bytes: usize,
}

impl LiveEngine {
    pub(crate) fn new(engine: SledEngine) -> Self {
        Self(Arc::new(LiveContext {
            gate: RwLock::new(Ok(())),
            current: RwLock::new(CurrentDatabase {
                engine,
                generation: 0,
            }),
            noted: Mutex::new(None),
            unfinished_writes: AtomicUsize::new(0),
        }))
    }

    /// Begins or ends the noting of written keys.
    pub(super) fn set_noting(&self, is_noting: bool) {
        *self.0.noted.lock() = is_noting.then(ChangedKeys::default);
    }

    /// The keys that were written since the last call.
    pub(super) fn take_noted(&self) -> Result<TreeKeys, EngineError> {
        match self.0.noted.lock().as_mut() {
            Some(noted) => Ok(std::mem::take(noted).keys),
            None => Err(EngineError(
                "too many records changed meanwhile; retry when the node is less busy".to_owned(),
            )),
        }
    }

    /// Waits for the writes that are under way, and holds further ones back. Reads go on.
    pub(super) fn pause(&self) -> Result<WritePause<'_>, EngineError> {
        let gate = self.0.gate.write();
        (*gate).clone()?;
        // A failed batch may be visible in part, and a copy would make that part durable.
        if self.0.unfinished_writes.load(Ordering::SeqCst) > 0 {
            return Err(EngineError("a write has failed; restart the node".to_owned()));
        }
        Ok(WritePause {
            shared: &self.0,
            gate,
        })
    }
}

/// Writes wait while this exists.
pub(super) struct WritePause<'a> {
    shared: &'a LiveContext,
    gate: RwLockWriteGuard<'a, Result<(), EngineError>>,
}

impl WritePause<'_> {
    /// Ends the pause with another database, and returns the former one.
    pub(super) fn switch_to(self, engine: SledEngine) -> SledEngine {
        let mut current = self.shared.current.write();
        current.generation += 1;
        std::mem::replace(&mut current.engine, engine)
    }

    /// Ends the pause, and refuses all writes from now on.
    pub(super) fn refuse_writes(mut self, reason: String) {
        *self.gate = Err(EngineError(reason));
    }
}

impl Engine for LiveEngine {
    fn tree(&self, name: &str) -> Result<Arc<dyn Tree>, EngineError> {
        self.0.current.read().engine.tree(name)?;
        Ok(Arc::new(LiveTree {
            shared: Arc::clone(&self.0),
            name: name.into(),
        }))
    }

    fn tree_names(&self) -> Vec<String> {
        self.0.current.read().engine.tree_names()
    }

    fn sync(&self) -> Result<(), EngineError> {
        let gate = self.0.gate.read();
        (*gate).clone()?;
        self.0.current.read().engine.sync()
    }

    fn bytes_on_disk(&self) -> u64 {
        self.0.current.read().engine.bytes_on_disk()
    }
}

#[derive(Clone)]
struct LiveTree {
    shared: Arc<LiveContext>,
    name: Arc<str>,
}

impl LiveTree {
    /// Comes after the write, so that the reader of the note finds the new record.
    fn note(&self, keys: Vec<Vec<u8>>) {
        let mut noting = self.shared.noted.lock();
        let Some(noted) = noting.as_mut() else { return };
        for key in keys {
            let bytes = key.len() + NOTE_BYTES;
            if noted.keys.insert((Arc::clone(&self.name), key)) {
                noted.bytes += bytes;
            }
        }
        if noted.bytes > NOTED_BYTES_MAX {
            *noting = None;
        }
    }
}

impl Tree for LiveTree {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, EngineError> {
        let current = self.shared.current.read();
        current.engine.tree(&self.name)?.get(key)
    }

    fn apply(&self, changes: Vec<RawChange>) -> Result<(), EngineError> {
        let gate = self.shared.gate.read();
        (*gate).clone()?;
        let keys = changes
            .iter()
            .map(|(RawChange::Put { key, .. } | RawChange::Remove { key })| key.clone());
        let keys: Vec<Vec<u8>> = keys.collect();
        let tree = self.shared.current.read().engine.tree(&self.name)?;
        self.shared.unfinished_writes.fetch_add(1, Ordering::SeqCst);
        tree.apply(changes)?;
        self.note(keys);
        self.shared.unfinished_writes.fetch_sub(1, Ordering::SeqCst);
        Ok(())
    }

    fn range(&self, from: Bound<Vec<u8>>, to: Bound<Vec<u8>>) -> RawRange {
        Box::new(ResumableScan {
            tree: self.clone(),
            from,
            to,
            records: Box::new(std::iter::empty()),
            generation: None,
        })
    }
}

/// A walk that goes on in the next database where it was in the former one.
struct ResumableScan {
    tree: LiveTree,
    /// With `to`, the keys that are left.
    from: Bound<Vec<u8>>,
    to: Bound<Vec<u8>>,
    records: RawRange,
    /// Of the database that `records` reads.
    generation: Option<u64>,
}

impl ResumableScan {
    fn step(&mut self, from_end: bool) -> Option<<Self as Iterator>::Item> {
        let current = self.tree.shared.current.read();
        if self.generation != Some(current.generation) {
            match current.engine.tree(&self.tree.name) {
                Ok(tree) => self.records = tree.range(self.from.clone(), self.to.clone()),
                Err(error) => return Some(Err(error)),
            }
            self.generation = Some(current.generation);
        }
        let (record, bound) = if from_end {
            (self.records.next_back()?, &mut self.to)
        } else {
            (self.records.next()?, &mut self.from)
        };
        if let Ok((key, _)) = &record {
            *bound = Bound::Excluded(key.clone());
        }
        Some(record)
    }
}

impl Iterator for ResumableScan {
    type Item = Result<(Vec<u8>, Vec<u8>), EngineError>;

    fn next(&mut self) -> Option<Self::Item> {
        self.step(false)
    }
}

impl DoubleEndedIterator for ResumableScan {
    fn next_back(&mut self) -> Option<Self::Item> {
        self.step(true)
    }
}
