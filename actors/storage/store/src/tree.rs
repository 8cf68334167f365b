//! A tree of records of one type.

use std::ops::Bound;
use std::sync::Arc;

use serde::Serialize;
use serde::de::DeserializeOwned;
use troupe_protocol::record::TreeScope;

use crate::bounds::{BATCH_BYTES_MAX, BATCH_CHANGES_MAX};
use crate::codec::Codec;
use crate::engine::{RawChange, Tree};
use crate::{Store, StoreError};

/// One change of a batch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Change<V> {
    /// Insert or replace.
    Put(String, V),
    /// Remove, if there.
    Remove(String),
}

/// Records of type `V` by key, in the order of keys. Cheap to clone.
///
/// Reads are synchronous: they come from the engine's cache, or from one short read of the file. Writes return once they
/// are on the disk.
pub struct TypedTree<V> {
    store: Store,
    raw: Arc<dyn Tree>,
    codec: Codec<V>,
    is_strict: bool,
}

impl<V> Clone for TypedTree<V> {
    fn clone(&self) -> Self {
        Self {
            store: self.store.clone(),
            raw: Arc::clone(&self.raw),
            codec: self.codec.clone(),
            is_strict: self.is_strict,
        }
    }
}

impl<V> TypedTree<V>
where
    V: Serialize + DeserializeOwned + Send + 'static,
{
    pub(super) fn new(store: Store, raw: Arc<dyn Tree>, name: &'static str, schema_version: u16) -> Self {
        let codec = Codec::new(store.folder(), name, schema_version);
        store.records().formats.register(TreeScope::Local, codec.clone());
        Self {
            store,
            raw,
            codec,
            is_strict: false,
        }
    }

    /// Fails where others skip: reading an unreadable record is an error. For records without which a node must not run.
    pub fn strict(self) -> Self {
        Self {
            is_strict: true,
            ..self
        }
    }

    /// The record at a key. An unreadable one counts as absent, but cannot be overwritten.
    ///
    /// # Errors
    /// When the engine cannot read.
    pub fn get(&self, key: &str) -> Result<Option<V>, StoreError> {
        match self.record(key)? {
            Some(record) => self.readable(key.as_bytes(), self.codec.decode(key, &record)),
            None => Ok(None),
        }
    }

    /// Whether there is a record at a key, readable or not.
    ///
    /// # Errors
    /// When the engine cannot read.
    pub fn contains(&self, key: &str) -> Result<bool, StoreError> {
        Ok(self.record(key)?.is_some())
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

    fn record(&self, key: &str) -> Result<Option<Vec<u8>>, StoreError> {
        let record = self.raw.get(key.as_bytes());
        record.map_err(|error| self.codec.failed(&error))
    }

    /// The value, unless it cannot be read: that is registered, or an error in a strict tree.
    fn readable<T>(&self, key: &[u8], decoded: Result<T, StoreError>) -> Result<Option<T>, StoreError> {
        if self.is_strict {
            return decoded.map(Some);
        }
        let records = self.store.records();
        records.readable(TreeScope::Local, self.codec.tree(), key, decoded)
    }

    fn refuse_overwrite(&self, key: &str) -> Result<(), StoreError> {
        let records = self.store.records();
        if self.is_strict || records.is_known_readable(TreeScope::Local, self.codec.tree(), key) {
            return Ok(());
        }
        match self.record(key)? {
            Some(record) => self.codec.refuse_overwrite(key, &record),
            None => Ok(()),
        }
    }

    /// Writes a record. It is on the disk when this returns.
    ///
    /// # Errors
    /// When it is above [`RECORD_BYTES_MAX`] or would replace an unreadable record, or the disk fails.
    pub async fn put(&self, key: &str, value: &V) -> Result<(), StoreError> {
        self.refuse_overwrite(key)?;
        let value = self.codec.encode(key, value)?;
        self.write(vec![RawChange::Put {
            key: key.as_bytes().to_vec(),
            value,
        }])
        .await
    }

    /// Removes a record, if there. It is gone from the disk when this returns.
    ///
    /// # Errors
    /// When the disk fails.
    pub async fn remove(&self, key: &str) -> Result<(), StoreError> {
        self.write(vec![RawChange::Remove {
            key: key.as_bytes().to_vec(),
        }])
        .await
    }

    /// Applies changes in order. Durable when this returns. If the node is killed meanwhile, all or none of the changes are
    /// there. Of changes that write, replace or remove more than 2 MiB together, only the first may be there.
    ///
    /// # Errors
    /// When a record is above [`RECORD_BYTES_MAX`] or would replace an unreadable one, the batch is above
    /// [`BATCH_CHANGES_MAX`] or [`BATCH_BYTES_MAX`] (then nothing is written), or the disk fails.
    pub async fn batch(&self, changes: Vec<Change<V>>) -> Result<(), StoreError> {
        if changes.is_empty() {
            return Ok(());
        }
        if changes.len() > BATCH_CHANGES_MAX {
            return Err(StoreError::TooManyChanges {
                changes: changes.len(),
                changes_max: BATCH_CHANGES_MAX,
            });
        }
        let mut raw_changes = Vec::with_capacity(changes.len());
        let mut bytes = 0;
        for change in changes {
            let raw_change = match change {
                Change::Put(key, value) => {
                    self.refuse_overwrite(&key)?;
                    RawChange::Put {
                        value: self.codec.encode(&key, &value)?,
                        key: key.into_bytes(),
                    }
                }
                Change::Remove(key) => RawChange::Remove {
                    key: key.into_bytes(),
                },
            };
            bytes += raw_change.bytes();
            raw_changes.push(raw_change);
        }
        self.codec
            .refuse_above("the change", "", bytes, BATCH_BYTES_MAX)?;
        self.write(raw_changes).await
    }

    /// The records whose keys begin with `prefix` (all with `""`), in the order of keys; `rev()` walks from the end.
    pub fn scan_prefix(
        &self,
        prefix: &str,
    ) -> impl DoubleEndedIterator<Item = Result<(String, V), StoreError>> + use<V> {
        self.scan(Bound::Included(prefix.as_bytes().to_vec()), end_of_prefix(prefix))
    }

    /// The records whose keys come before `key`, in the order of keys; `rev()` walks back from it.
    pub fn scan_before(
        &self,
        key: &str,
    ) -> impl DoubleEndedIterator<Item = Result<(String, V), StoreError>> + use<V> {
        self.scan(Bound::Unbounded, Bound::Excluded(key.as_bytes().to_vec()))
    }

    /// The records whose keys come after `key`, in the order of keys.
    pub fn scan_after(
        &self,
        key: &str,
    ) -> impl DoubleEndedIterator<Item = Result<(String, V), StoreError>> + use<V> {
        self.scan(Bound::Excluded(key.as_bytes().to_vec()), Bound::Unbounded)
    }

    /// The keys, in order, also those of unreadable records.
    pub fn keys(&self) -> impl DoubleEndedIterator<Item = Result<String, StoreError>> + use<V> {
        self.range(Bound::Unbounded, Bound::Unbounded)
            .map(|record| record.map(|(key, _)| key))
    }

    /// How many records there are. Walks over them all: keep a count where it is needed often.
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

    fn scan(
        &self,
        from: Bound<Vec<u8>>,
        to: Bound<Vec<u8>>,
    ) -> impl DoubleEndedIterator<Item = Result<(String, V), StoreError>> + use<V> {
        let tree = self.clone();
        self.range(from, to).filter_map(move |record| {
            let decode = |(key, record): (String, Vec<u8>)| {
                let value = tree.readable(key.as_bytes(), tree.codec.decode(&key, &record))?;
                Ok(value.map(|value| (key, value)))
            };
            record.and_then(decode).transpose()
        })
    }

    fn range(
        &self,
        from: Bound<Vec<u8>>,
        to: Bound<Vec<u8>>,
    ) -> impl DoubleEndedIterator<Item = Result<(String, Vec<u8>), StoreError>> + use<V> {
        let tree = self.clone();
        self.raw.range(from, to).filter_map(move |record| {
            let read = |(key, record): (Vec<u8>, Vec<u8>)| {
                let text = tree.readable(&key, tree.codec.key_text(&key))?;
                Ok(text.map(|text| (text, record)))
            };
            let record = record.map_err(|error| tree.codec.failed(&error));
            record.and_then(read).transpose()
        })
    }

    async fn write(&self, changes: Vec<RawChange>) -> Result<(), StoreError> {
        self.store.committer().write(Arc::clone(&self.raw), changes).await
    }
}

impl RawChange {
    pub(super) fn bytes(&self) -> usize {
        match self {
            Self::Put { key, value } => key.len() + value.len(),
            Self::Remove { key } => key.len(),
        }
    }
}

/// The first key after all that begin with `prefix`. In UTF-8 no byte is 0xff, so one such byte comes after all of them.
pub(super) fn end_of_prefix(prefix: &str) -> Bound<Vec<u8>> {
    if prefix.is_empty() {
        return Bound::Unbounded;
    }
    let mut end = prefix.as_bytes().to_vec();
    end.push(0xff);
    Bound::Excluded(end)
}
