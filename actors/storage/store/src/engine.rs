//! What a database engine must give. `sled_engine` is the one in use; another takes its place by implementing these two.

use std::ops::Bound;
use std::sync::Arc;

use thiserror::Error;

use crate::bounds::RECORD_BYTES_MAX;

/// What the engine said when it failed.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error("{0}")]
pub struct EngineError(pub String);

/// One change to one tree.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RawChange {
    /// Insert or replace.
    Put { key: Vec<u8>, value: Vec<u8> },
    /// Remove, if there.
    Remove { key: Vec<u8> },
}

/// A walk over a tree in the order of keys, from either end.
pub type RawRange = Box<dyn DoubleEndedIterator<Item = Result<(Vec<u8>, Vec<u8>), EngineError>> + Send>;

/// An ordered map from bytes to bytes.
pub trait Tree: Send + Sync {
    /// The record at a key.
    ///
    /// # Errors
    /// When the engine cannot read.
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, EngineError>;

    /// Applies the changes: all or none, also after a crash. Visible at once, durable after [`Engine::sync`].
    ///
    /// # Errors
    /// When the engine cannot write.
    fn apply(&self, changes: Vec<RawChange>) -> Result<(), EngineError>;

    /// The records between two keys.
    fn range(&self, from: Bound<Vec<u8>>, to: Bound<Vec<u8>>) -> RawRange;
}

/// A set of named trees in one folder.
pub trait Engine: Send + Sync {
    /// The tree with this name, made when there is none.
    ///
    /// # Errors
    /// When it cannot be opened.
    fn tree(&self, name: &str) -> Result<Arc<dyn Tree>, EngineError>;

    /// The names of all trees.
    fn tree_names(&self) -> Vec<String>;

    /// Returns once everything applied so far, to whichever tree, would survive a power cut.
    ///
    /// # Errors
    /// When the disk refuses; what it holds is then unknown.
    fn sync(&self) -> Result<(), EngineError>;

    /// What the database takes on the disk, in bytes.
    fn bytes_on_disk(&self) -> u64;
}

/// What a step of a bulk write takes before it is synced: a few of the engine's segments (see `sled_engine`).
pub(super) const BULK_STEP_BYTES: usize = 2 * 1024 * 1024;

/// Applies changes in order, in [`steps`]. Changes of up to [`BULK_STEP_BYTES`] are one step: all or none of them happen. Of more
/// changes, a crash may leave the first steps.
pub(super) fn apply_in_steps(tree: &dyn Tree, changes: Vec<RawChange>) -> Result<(), EngineError> {
    let mut steps = steps(tree, changes)?.into_iter();
    steps.try_for_each(|step| tree.apply(step))
}

/// Divides changes, in order, into steps of at most [`BULK_STEP_BYTES`], each a batch for the engine. A larger change has a step of
/// its own. A record that is replaced or removed counts with its size, because the engine writes the rest of its page again.
pub(super) fn steps(tree: &dyn Tree, changes: Vec<RawChange>) -> Result<Vec<Vec<RawChange>>, EngineError> {
    // Most batches are so small that the stored records need not be read.
    let bytes_max: usize = changes
        .iter()
        .map(|change| change.bytes() + RECORD_BYTES_MAX)
        .sum();
    if changes.len() < 2 || bytes_max <= BULK_STEP_BYTES {
        return Ok(vec![changes]);
    }
    let mut steps = Vec::new();
    let mut step = Vec::new();
    let mut step_bytes = 0;
    for change in changes {
        let (RawChange::Put { key, .. } | RawChange::Remove { key }) = &change;
        let former_bytes = tree.get(key)?.map_or(0, |record| record.len());
        let bytes = change.bytes().max(key.len() + former_bytes);
        if !step.is_empty() && step_bytes + bytes > BULK_STEP_BYTES {
            steps.push(std::mem::take(&mut step));
            step_bytes = 0;
        }
        step_bytes += bytes;
        step.push(change);
    }
    steps.push(step);
    Ok(steps)
}

/// Syncs during a bulk write, whose single batches are not synced. This limits what a power cut can damage where the
/// database's file is not synchronous (`sled_engine`); otherwise it costs next to nothing.
#[derive(Debug, Default)]
pub(super) struct BulkSync {
    unsynced_bytes: usize,
}

impl BulkSync {
    /// What may be written between two syncs.
    const UNSYNCED_BYTES_MAX: usize = 128 * 1024;

    /// To be called after each batch, with its size; syncs now and then.
    pub(super) fn wrote(&mut self, engine: &dyn Engine, bytes: usize) -> Result<(), EngineError> {
        self.unsynced_bytes += bytes;
        if self.unsynced_bytes < Self::UNSYNCED_BYTES_MAX {
            return Ok(());
        }
        self.unsynced_bytes = 0;
        engine.sync()
    }
}
