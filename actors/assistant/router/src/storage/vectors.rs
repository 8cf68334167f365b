//! The vectors of texts by their hash: what one node has computed, no other computes again.
//!
//! A vector is kept as it is searched, with eight bits a number, so that all nodes rank the same.

use std::collections::HashSet;
use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use serde::{Deserialize, Serialize};
use troupe_runtime::Deadline;
use troupe_runtime::blocking;
use troupe_store::life_cycle::{Audit, LifeCycle, PersonalData, Restore};
use troupe_store::replicated::{RECORD_BATCH_BYTES_MAX, WRITE_TIMEOUT};
use troupe_store::{RecordBatch, ReplicatedTree, Store, StoreError, TreeFeed, WriteError};

use crate::index::dense::QuantizedVector;
use troupe_tools::document::ContentHash;

const TREE: &str = "router_vectors";
const SCHEMA_VERSION: u16 = 1;
/// Vectors that are removed with one write.
const REMOVED_TOGETHER_MAX: usize = 1_000;

const LIFE_CYCLE: LifeCycle = LifeCycle::new(Restore::Replace, PersonalData::None, Audit::None);

/// A vector, as it is kept.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct StoredVector {
    /// Of which kind it is: only those of one kind can be compared.
    #[serde(rename = "model")]
    kind: String,
    /// Its numbers in base64.
    values: String,
}

impl StoredVector {
    /// As this vector of this kind is kept.
    pub fn of(vector: &QuantizedVector, kind: &str) -> Self {
        let bytes: Vec<u8> = vector.numbers().iter().map(|number| *number as u8).collect();
        Self {
            kind: kind.to_owned(),
            values: BASE64.encode(bytes),
        }
    }

    /// The vector; nothing if it is not of this kind, or cannot be read.
    pub fn vector(&self, kind: &str) -> Option<QuantizedVector> {
        let bytes = (self.kind == kind).then(|| BASE64.decode(&self.values).ok())??;
        QuantizedVector::from_numbers(bytes.iter().map(|byte| *byte as i8).collect())
    }
}

/// The vectors. Cheap to clone.
#[derive(Clone)]
pub struct VectorStore {
    store: Store,
    tree: ReplicatedTree<StoredVector>,
    kind: Arc<str>,
}

impl VectorStore {
    /// The vectors of this kind in this store; others are computed again.
    pub fn new(store: &Store, kind: Arc<str>) -> Self {
        Self {
            store: store.clone(),
            tree: store.replicated(TREE, SCHEMA_VERSION, LIFE_CYCLE),
            kind,
        }
    }

    /// What changes from now on, here or at other nodes.
    pub fn follow(&self) -> TreeFeed {
        self.store.follow(&[TREE])
    }

    /// The vector of the text with this hash. One that cannot be read is computed again. Reads the disk.
    pub fn get(&self, hash: &ContentHash) -> Option<QuantizedVector> {
        self.tree.get(&key(hash)).ok().flatten()?.vector(&self.kind)
    }

    /// Keeps vectors.
    ///
    /// # Errors
    /// [`WriteError`] when a majority cannot be reached in time, or the disk fails.
    pub async fn put(&self, vectors: &[(ContentHash, QuantizedVector)]) -> Result<(), WriteError> {
        let mut batch = RecordBatch::default();
        for (hash, vector) in vectors {
            if batch.bytes() > RECORD_BATCH_BYTES_MAX / 2 {
                self.write(std::mem::take(&mut batch)).await?;
            }
            let key = key(hash);
            let vector = StoredVector::of(vector, &self.kind);
            if self.tree.is_writable(&key)? {
                self.tree.put_into(&mut batch, &key, &vector)?;
            }
        }
        self.write(batch).await
    }

    /// When there are more than `vectors_max`, forgets those that are not `wanted`.
    ///
    /// # Errors
    /// As [`put`](Self::put).
    pub async fn forget_others(
        &self,
        wanted: HashSet<ContentHash>,
        vectors_max: usize,
    ) -> Result<(), WriteError> {
        let storage = self.clone();
        let others = blocking(move || storage.too_many(&wanted, vectors_max)).await;
        let others = others.unwrap_or_else(|_| Ok(Vec::new()))?;
        for together in others.chunks(REMOVED_TOGETHER_MAX) {
            let mut batch = RecordBatch::default();
            together
                .iter()
                .for_each(|key| self.tree.remove_into(&mut batch, key));
            self.write(batch).await?;
        }
        Ok(())
    }

    /// The keys of vectors that are not wanted, if there are too many.
    fn too_many(&self, wanted: &HashSet<ContentHash>, vectors_max: usize) -> Result<Vec<String>, StoreError> {
        let mut keys: Vec<String> = self.tree.keys().collect::<Result<_, _>>()?;
        if keys.len() <= vectors_max {
            return Ok(Vec::new());
        }
        let wanted: HashSet<String> = wanted.iter().map(key).collect();
        keys.retain(|key| !wanted.contains(key));
        Ok(keys)
    }

    async fn write(&self, batch: RecordBatch) -> Result<(), WriteError> {
        let deadline = Deadline::within(WRITE_TIMEOUT);
        self.store.write_records(batch, deadline).await
    }
}

fn key(hash: &ContentHash) -> String {
    hex::encode(&hash.0[..16])
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_vector_is_what_was_kept_unless_another_model_made_it() {
        let vector = QuantizedVector::of(&[0.3, -0.4, 0.0]);
        let storage = StoredVector::of(&vector, "one");
        assert_eq!(storage.vector("one"), Some(vector));
        assert_eq!(storage.vector("other"), None);
        let nowhere = QuantizedVector::of(&[0.0; 4]);
        assert_eq!(StoredVector::of(&nowhere, "one").vector("one"), None);
    }
}
