//! A replicated tree of records of one type.

use std::ops::Bound;
use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;
use troupe_protocol::record::TreeScope;
use troupe_runtime::Deadline;

use super::batch::{RecordBatch, RecordBytes, RecordChange, RecordGuard, RecordVersion, WriteError};
use super::feed::TreeFeed;
use super::index::{Index, IndexKeys};
use crate::codec::Codec;
use crate::tree::{Change, end_of_prefix};
use crate::{Store, StoreError, UNREADABLE_RECORDS_MAX};

/// Default timeout of a write: long enough for the election of a leader.
pub const WRITE_TIMEOUT: Duration = Duration::from_secs(8);

/// A value and the version of the record that holds it, to guard a write with.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Versioned<V> {
    pub value: V,
    pub version: RecordVersion,
}

/// Records of type `V` by key, in the order of keys, the same on all nodes. Cheap to clone.
///
/// Reads are local and synchronous, as those of [`TypedTree`](crate::TypedTree), and show what this node has applied.
/// Writes go through the log: when one returns, a majority has it on the disk and this node has applied it.
pub struct ReplicatedTree<V> {
    store: Store,
    codec: Codec<V>,
    is_strict: bool,
}

impl<V> Clone for ReplicatedTree<V> {
    fn clone(&self) -> Self {
        Self {
            store: self.store.clone(),
            codec: self.codec.clone(),
            is_strict: self.is_strict,
        }
    }
}

impl<V> ReplicatedTree<V>
where
    V: Serialize + DeserializeOwned + Send + 'static,
{
    pub(crate) fn new(store: Store, name: &'static str, schema_version: u16) -> Self {
        let codec = Codec::new(store.folder(), name, schema_version);
        store
            .records()
            .formats
            .register(TreeScope::Replicated, codec.clone());
        Self {
            store,
            codec,
            is_strict: false,
        }
    }

    /// Fails where others skip: reading an unreadable record is an error. For records without which a node must not run.
    pub fn strict(self) -> Self {
        self.store.records().formats.register_strict(self.name());
        Self {
            is_strict: true,
            ..self
        }
    }

    /// The tree's index on this node; a tree has at most one. Blocks while it builds an index that is missing or out of date, so open it
    /// before the log is applied.
    ///
    /// # Errors
    /// When the engine cannot read or write.
    pub fn indexed(&self, keys: IndexKeys<V>) -> Result<Index<V>, StoreError> {
        Index::open(self.store.clone(), self.codec.clone(), keys)
    }

    /// The tree's changes from now on.
    pub fn follow(&self) -> TreeFeed {
        self.store.follow(&[self.name()])
    }

    pub fn name(&self) -> &'static str {
        self.codec.tree()
    }

    /// The record at a key. An unreadable one counts as absent, but cannot be overwritten.
    ///
    /// # Errors
    /// When the engine cannot read.
    pub fn get(&self, key: &str) -> Result<Option<V>, StoreError> {
        match self.store.core().get(self.name(), key)? {
            Some(record) => self.readable(key.as_bytes(), self.codec.decode(key, &record)),
            None => Ok(None),
        }
    }

    /// Whether there is a record at a key, readable or not.
    ///
    /// # Errors
    /// When the engine cannot read.
    pub fn contains(&self, key: &str) -> Result<bool, StoreError> {
        Ok(self.store.core().get(self.name(), key)?.is_some())
    }

    /// Whether a write may put a record at a key: there is none, or a readable one.
    ///
    /// # Errors
    /// When the engine cannot read.
    pub fn is_writable(&self, key: &str) -> Result<bool, StoreError> {
        match self.refuse_overwrite(key) {
            Ok(()) => Ok(true),
            Err(StoreError::Protected { .. }) => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// The record at a key, with its version.
    ///
    /// # Errors
    /// As [`get`](Self::get).
    pub fn get_versioned(&self, key: &str) -> Result<Option<Versioned<V>>, StoreError> {
        match self.store.core().get(self.name(), key)? {
            Some(record) => self.readable(key.as_bytes(), self.versioned(key, &record)),
            None => Ok(None),
        }
    }

    /// Whether all records can be read, as far as they were met.
    ///
    /// # Errors
    /// When the engine cannot read.
    pub fn is_readable(&self) -> Result<bool, StoreError> {
        let unreadable = self.store.inspector().unreadable_records()?;
        // Of a full list it is not known what is missing.
        let is_complete = unreadable.len() < UNREADABLE_RECORDS_MAX;
        Ok(is_complete && unreadable.iter().all(|record| record.tree != self.name()))
    }

    /// Waits until reads show everything that was acknowledged at any node before this was called.
    ///
    /// # Errors
    /// When no majority can be reached.
    pub async fn linearize(&self, deadline: Deadline) -> Result<(), WriteError> {
        self.store.linearize(deadline).await
    }

    /// See [`Store::show_everywhere`].
    pub async fn show_everywhere(&self) {
        self.store.show_everywhere().await;
    }

    /// Writes a record.
    ///
    /// # Errors
    /// When it is too large, or the log does not take it.
    pub async fn put(&self, key: &str, value: &V) -> Result<(), WriteError> {
        let mut batch = RecordBatch::default();
        self.put_into(&mut batch, key, value)?;
        self.store
            .write_records(batch, Deadline::within(WRITE_TIMEOUT))
            .await
    }

    /// Removes a record, if there.
    ///
    /// # Errors
    /// When the log does not take it.
    pub async fn remove(&self, key: &str) -> Result<(), WriteError> {
        let mut batch = RecordBatch::default();
        self.remove_into(&mut batch, key);
        self.store
            .write_records(batch, Deadline::within(WRITE_TIMEOUT))
            .await
    }

    /// Applies changes in order, all or none.
    ///
    /// # Errors
    /// When a record or the batch is too large, or the log does not take it.
    pub async fn batch(&self, changes: Vec<Change<V>>) -> Result<(), WriteError> {
        let mut batch = RecordBatch::default();
        for change in &changes {
            match change {
                Change::Put(key, value) => self.put_into(&mut batch, key, value)?,
                Change::Remove(key) => self.remove_into(&mut batch, key),
            }
        }
        self.store
            .write_records(batch, Deadline::within(WRITE_TIMEOUT))
            .await
    }

    /// Makes a put part of a batch, to be written with [`Store::write_records`].
    ///
    /// # Errors
    /// When the record is too large, or would replace an unreadable one.
    pub fn put_into(&self, batch: &mut RecordBatch, key: &str, value: &V) -> Result<(), StoreError> {
        self.refuse_overwrite(key)?;
        let record = self.codec.encode(key, value)?;
        batch.changes.push(RecordChange {
            tree: self.name().to_owned(),
            key: key.to_owned(),
            record: Some(RecordBytes(record)),
        });
        Ok(())
    }

    /// Makes a removal part of a batch.
    pub fn remove_into(&self, batch: &mut RecordBatch, key: &str) {
        batch.changes.push(RecordChange {
            tree: self.name().to_owned(),
            key: key.to_owned(),
            record: None,
        });
    }

    /// Lets a batch be applied only if the record at `key` still has this version, or there is still none.
    pub fn guard_into(&self, batch: &mut RecordBatch, key: &str, expected: Option<RecordVersion>) {
        batch.guards.push(RecordGuard {
            tree: self.name().to_owned(),
            key: key.to_owned(),
            expected,
        });
    }

    /// The version that the record of this value has; nothing when it cannot be one.
    pub fn version_of(&self, key: &str, value: &V) -> Option<RecordVersion> {
        let record = self.codec.encode(key, value).ok()?;
        Some(RecordVersion::of(&record))
    }

    /// The records whose keys begin with `prefix` (all with `""`), in the order of keys; `rev()` walks from the end.
    pub fn scan_prefix(
        &self,
        prefix: &str,
    ) -> impl DoubleEndedIterator<Item = Result<(String, V), StoreError>> + use<V> {
        self.decoded(Bound::Included(prefix.as_bytes().to_vec()), end_of_prefix(prefix))
    }

    /// The records between two keys, in the order of keys.
    pub fn scan_range(
        &self,
        from: Bound<String>,
        to: Bound<String>,
    ) -> impl DoubleEndedIterator<Item = Result<(String, V), StoreError>> + use<V> {
        self.decoded(from.map(String::into_bytes), to.map(String::into_bytes))
    }

    fn decoded(
        &self,
        from: Bound<Vec<u8>>,
        to: Bound<Vec<u8>>,
    ) -> impl DoubleEndedIterator<Item = Result<(String, V), StoreError>> + use<V> {
        let tree = self.clone();
        self.between(from, to).filter_map(move |record| {
            let decode = |(key, record): (String, Vec<u8>)| {
                let value = tree.readable(key.as_bytes(), tree.codec.decode(&key, &record))?;
                Ok(value.map(|value| (key, value)))
            };
            record.and_then(decode).transpose()
        })
    }

    /// Makes the batch fail if one of the present records changes.
    ///
    /// # Errors
    /// When the engine cannot read.
    pub fn guard_all_into(&self, batch: &mut RecordBatch) -> Result<(), StoreError> {
        for record in self.scan_versioned("") {
            let (key, known) = record?;
            self.guard_into(batch, &key, Some(known.version));
        }
        Ok(())
    }

    /// As [`scan_prefix`](Self::scan_prefix), with the records' versions.
    pub fn scan_versioned(
        &self,
        prefix: &str,
    ) -> impl DoubleEndedIterator<Item = Result<(String, Versioned<V>), StoreError>> + use<V> {
        let tree = self.clone();
        self.range(prefix).filter_map(move |record| {
            let decode = |(key, record): (String, Vec<u8>)| {
                let value = tree.readable(key.as_bytes(), tree.versioned(&key, &record))?;
                Ok(value.map(|value| (key, value)))
            };
            record.and_then(decode).transpose()
        })
    }

    /// The keys, in order, also those of unreadable records.
    pub fn keys(&self) -> impl DoubleEndedIterator<Item = Result<String, StoreError>> + use<V> {
        self.keys_with_prefix("")
    }

    /// The keys that begin with `prefix`, in order, also those of unreadable records.
    pub fn keys_with_prefix(
        &self,
        prefix: &str,
    ) -> impl DoubleEndedIterator<Item = Result<String, StoreError>> + use<V> {
        self.range(prefix).map(|record| record.map(|(key, _)| key))
    }

    /// How many records there are. Walks over them all.
    ///
    /// # Errors
    /// When the engine cannot read.
    pub fn len(&self) -> Result<usize, StoreError> {
        self.keys().try_fold(0, |count, key| key.map(|_| count + 1))
    }

    /// Whether there is no record.
    ///
    /// # Errors
    /// When the engine cannot read.
    pub fn is_empty(&self) -> Result<bool, StoreError> {
        self.keys().next().transpose().map(|first| first.is_none())
    }

    fn range(
        &self,
        prefix: &str,
    ) -> impl DoubleEndedIterator<Item = Result<(String, Vec<u8>), StoreError>> + use<V> {
        self.between(Bound::Included(prefix.as_bytes().to_vec()), end_of_prefix(prefix))
    }

    fn between(
        &self,
        from: Bound<Vec<u8>>,
        to: Bound<Vec<u8>>,
    ) -> impl DoubleEndedIterator<Item = Result<(String, Vec<u8>), StoreError>> + use<V> {
        let tree = self.clone();
        let records = self.store.core().range(self.name(), from, to);
        records.filter_map(move |record| {
            let read = |(key, record): (Vec<u8>, Vec<u8>)| {
                let text = tree.codec.key_text(&key);
                let text = tree.readable(&key, text)?;
                Ok(text.map(|text| (text, record)))
            };
            let record = record.map_err(|error| tree.codec.failed(&error));
            record.and_then(read).transpose()
        })
    }

    /// The value, unless it cannot be read: that is registered, or an error in a strict tree.
    fn readable<T>(&self, key: &[u8], decoded: Result<T, StoreError>) -> Result<Option<T>, StoreError> {
        if self.is_strict {
            return decoded.map(Some);
        }
        let records = self.store.records();
        records.readable(TreeScope::Replicated, self.name(), key, decoded)
    }

    fn refuse_overwrite(&self, key: &str) -> Result<(), StoreError> {
        let records = self.store.records();
        if self.is_strict || records.is_known_readable(TreeScope::Replicated, self.name(), key) {
            return Ok(());
        }
        match self.store.core().get(self.name(), key)? {
            Some(record) => self.codec.refuse_overwrite(key, &record),
            None => Ok(()),
        }
    }

    fn versioned(&self, key: &str, record: &[u8]) -> Result<Versioned<V>, StoreError> {
        Ok(Versioned {
            value: self.codec.decode(key, record)?,
            version: RecordVersion::of(record),
        })
    }
}
