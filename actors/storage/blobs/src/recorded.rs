//! The blobs that the records of a replicated tree name. Sweeps can follow each other within seconds, so only changed records are
//! read again.

use std::collections::HashMap;

use parking_lot::Mutex;
use serde::Serialize;
use serde::de::DeserializeOwned;
use troupe_store::{ReplicatedTree, StoreError, TreeChange, TreeFeed};

use crate::BlobError;

/// For each record of a tree, a summary of type `S` with the blobs that it needs.
pub struct RecordedBlobs<V, S> {
    tree: ReplicatedTree<V>,
    summarize: fn(V) -> S,
    known: Mutex<KnownReferences<S>>,
}

struct KnownReferences<S> {
    feed: TreeFeed,
    /// `None` before the first reading, and after one that has failed.
    by_key: Option<HashMap<String, S>>,
}

impl<V: Serialize + DeserializeOwned + Send + 'static, S> RecordedBlobs<V, S> {
    pub fn new(tree: ReplicatedTree<V>, summarize: fn(V) -> S) -> Self {
        let known = KnownReferences {
            feed: tree.follow(),
            by_key: None,
        };
        Self {
            tree,
            summarize,
            known: Mutex::new(known),
        }
    }

    /// Calls `reader` with the summaries of all current records, by key. Blocks.
    ///
    /// # Errors
    /// When the store or one of the records cannot be read.
    pub fn read<T>(&self, reader: impl FnOnce(&HashMap<String, S>) -> T) -> Result<T, BlobError> {
        let mut known = self.known.lock();
        let before = known.by_key.take();
        let by_key = self.update(before, &mut known.feed)?;
        // A snapshot may have replaced the tree during that reading.
        let by_key = self.update(Some(by_key), &mut known.feed)?;
        // The readings above skip such a record.
        if !self.tree.is_readable()? {
            let tree = self.tree.name();
            return Err(BlobError::UnreadableRecord { tree });
        }
        Ok(reader(known.by_key.insert(by_key)))
    }

    fn update(
        &self,
        before: Option<HashMap<String, S>>,
        feed: &mut TreeFeed,
    ) -> Result<HashMap<String, S>, StoreError> {
        match (before, feed.drain()) {
            (Some(by_key), None) => Ok(by_key),
            (Some(mut by_key), Some(TreeChange::Keys(keys))) => {
                for changed in keys {
                    match self.tree.get(&changed.key)? {
                        Some(record) => by_key.insert(changed.key, (self.summarize)(record)),
                        None => by_key.remove(&changed.key),
                    };
                }
                Ok(by_key)
            }
            (None, _) | (_, Some(TreeChange::Everything)) => self.read_all(),
        }
    }

    fn read_all(&self) -> Result<HashMap<String, S>, StoreError> {
        let mut by_key = HashMap::new();
        for entry in self.tree.scan_prefix("") {
            let (key, record) = entry?;
            by_key.insert(key, (self.summarize)(record));
        }
        Ok(by_key)
    }
}
