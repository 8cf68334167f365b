//! The whole replicated state at one position, in chunks, while writes continue; and its installation.
//!
//! The engine has no snapshots of its own. So one is read page by page, and whatever is about to change behind the
//! reader's back is first remembered as it was (`SnapshotReader`). When that becomes too much, the snapshot is given up, and
//! its reader starts again.
//!
//! A chunk is a row of records, then the CRC-32 of all that:
//! ```text
//! u32 key length | u32 record length | key | record   …   | u32 CRC-32, all little end
//! ```

use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::{Arc, Weak};

use parking_lot::Mutex;

use super::batch::{LogIndex, RecordBytes, RecordChange};
use super::core::{AppliedState, OWN_TREE, ReplicatedCore, split_raw_key};
use crate::engine::{BulkSync, EngineError, RawChange, Tree};
use crate::envelope::{self, RecordAddress};
use crate::{Store, StoreError, UNREADABLE_RECORDS_MAX};

/// A chunk is closed once it has so many bytes; the last record may take it above, but never to
/// [`SNAPSHOT_CHUNK_BYTES_MAX`].
const CHUNK_BYTES: usize = 96 * 1024;
/// No chunk is larger.
pub const SNAPSHOT_CHUNK_BYTES_MAX: usize = 224 * 1024;

/// What is remembered of records that were changed before they were read, in bytes; at more the snapshot is given up.
const REMEMBERED_BYTES_MAX: usize = 64 * 1024 * 1024;

/// A snapshot that is being read.
pub(super) struct SnapshotReader {
    /// The last key that was read.
    read: Option<Vec<u8>>,
    /// Records that were changed before they were read, as they had been at the snapshot's position.
    before: BTreeMap<Vec<u8>, Option<Vec<u8>>>,
    before_bytes: usize,
    bytes_max: usize,
    /// Why it can be read no further.
    void: Option<&'static str>,
}

impl SnapshotReader {
    fn remember(&mut self, key: &[u8], record: Option<&[u8]>) {
        let is_read = self.read.as_deref().is_some_and(|read| read >= key);
        if self.void.is_some() || is_read || self.before.contains_key(key) {
            return;
        }
        self.before_bytes += bytes_of(key, record);
        self.before.insert(key.to_vec(), record.map(<[u8]>::to_vec));
        if self.before_bytes > self.bytes_max {
            self.give_up("too many records changed");
        }
    }

    /// The first of the records that are remembered; it is not any more.
    fn take_first(&mut self) -> Option<(Vec<u8>, Option<Vec<u8>>)> {
        let (key, record) = self.before.pop_first()?;
        self.before_bytes -= bytes_of(&key, record.as_deref());
        Some((key, record))
    }

    fn give_up(&mut self, reason: &'static str) {
        self.void = Some(reason);
        self.before = BTreeMap::new();
        self.before_bytes = 0;
    }
}

fn bytes_of(key: &[u8], record: Option<&[u8]>) -> usize {
    key.len() + record.map_or(0, <[u8]>::len)
}

impl AppliedState {
    /// Ends the snapshots that are being read: the raw tree that they read is about to be emptied.
    pub(super) fn void_snapshots(&mut self) {
        for snapshot in self.reader.drain(..).filter_map(|snapshot| snapshot.upgrade()) {
            snapshot
                .lock()
                .give_up("a snapshot from another node was installed");
        }
    }

    /// Remembers, for the snapshots that are being read, what is about to be changed.
    pub(super) fn remember_before<'a>(
        &mut self,
        raw: &dyn Tree,
        keys: impl Iterator<Item = &'a Vec<u8>>,
    ) -> Result<(), EngineError> {
        self.reader.retain(|snapshot| snapshot.strong_count() > 0);
        if self.reader.is_empty() {
            return Ok(());
        }
        for key in keys {
            let before = raw.get(key)?;
            for snapshot in self.reader.iter().filter_map(Weak::upgrade) {
                snapshot.lock().remember(key, before.as_deref());
            }
        }
        Ok(())
    }
}

/// The replicated state as it was at one position. Read it in time: what changes meanwhile is kept in memory, and there is a
/// bound to that.
pub struct ReplicatedSnapshot {
    core: Arc<ReplicatedCore>,
    raw: Arc<dyn Tree>,
    position: Option<Vec<u8>>,
    reader: Arc<Mutex<SnapshotReader>>,
    is_over: bool,
}

impl ReplicatedSnapshot {
    pub(super) fn of(core: &Arc<ReplicatedCore>) -> Result<Self, StoreError> {
        let mut applied = core.lock();
        let reader = Arc::new(Mutex::new(SnapshotReader {
            read: None,
            before: BTreeMap::new(),
            before_bytes: 0,
            bytes_max: REMEMBERED_BYTES_MAX,
            void: None,
        }));
        applied.reader.push(Arc::downgrade(&reader));
        Ok(Self {
            core: Arc::clone(core),
            raw: core.raw(),
            position: core.applied()?,
            reader,
            is_over: false,
        })
    }

    /// The position up to which the log is part of it; nothing when the log was never applied.
    pub fn position(&self) -> Option<&[u8]> {
        self.position.as_deref()
    }

    /// As when so many bytes of what changes are too much.
    #[cfg(test)]
    pub(super) fn remembering_at_most(self, bytes_max: usize) -> Self {
        self.reader.lock().bytes_max = bytes_max;
        self
    }

    /// The next chunk, at most [`SNAPSHOT_CHUNK_BYTES_MAX`] bytes; nothing after the last. Reads the disk.
    ///
    /// # Errors
    /// When the engine cannot read; [`StoreError::Overtaken`] when another state was installed, or too much was changed,
    /// meanwhile.
    pub fn next_chunk(&mut self) -> Result<Option<Vec<u8>>, StoreError> {
        if self.is_over {
            return Ok(None);
        }
        let _applied = self.core.lock(); // nothing changes while this page is read
        let mut reader = self.reader.lock();
        if let Some(reason) = reader.void {
            return Err(StoreError::Overtaken { reason });
        }
        let mut chunk = SnapshotChunk::default();
        let from = match &reader.read {
            Some(read) => Bound::Excluded(read.clone()),
            // The keys of the store's own records begin with a zero byte.
            None => Bound::Included(vec![1]),
        };
        let mut stored = self.raw.range(from, Bound::Unbounded).peekable();
        loop {
            let in_tree = match stored.peek() {
                Some(Ok((key, _))) => Some(key.clone()),
                Some(Err(error)) => return Err(self.core.failed(error)),
                None => None,
            };
            let changed = reader.before.first_key_value().map(|(key, _)| key.clone());
            // Of a record that was changed, what it was counts, whether it is still there or not.
            let (key, record) = match (in_tree, changed) {
                (None, None) => {
                    self.is_over = true;
                    break;
                }
                (Some(in_tree), changed) if changed.as_ref().is_none_or(|changed| in_tree < *changed) => {
                    let record = stored
                        .next()
                        .transpose()
                        .map_err(|error| self.core.failed(&error))?;
                    (in_tree, record.map(|(_, record)| record))
                }
                (in_tree, _) => {
                    let Some((key, before)) = reader.take_first() else {
                        break;
                    };
                    if in_tree.as_ref() == Some(&key) {
                        stored.next();
                    }
                    (key, before)
                }
            };
            let is_own = split_raw_key(&key).is_none_or(|(tree, _)| tree == OWN_TREE);
            if !is_own && let Some(record) = record {
                chunk.push(&key, &record);
            }
            reader.read = Some(key);
            if chunk.0.len() >= CHUNK_BYTES {
                break;
            }
        }
        Ok(chunk.close())
    }
}

/// A chunk that is being filled.
#[derive(Default)]
pub(super) struct SnapshotChunk(Vec<u8>);

impl SnapshotChunk {
    pub(super) fn push(&mut self, key: &[u8], record: &[u8]) {
        for part in [key, record] {
            let bytes = u32::try_from(part.len()).unwrap_or(u32::MAX); // both are bounded far below
            self.0.extend_from_slice(&bytes.to_le_bytes());
        }
        self.0.extend_from_slice(key);
        self.0.extend_from_slice(record);
    }

    pub(super) fn close(mut self) -> Option<Vec<u8>> {
        if self.0.is_empty() {
            return None;
        }
        let checksum = crc32fast::hash(&self.0);
        self.0.extend_from_slice(&checksum.to_le_bytes());
        Some(self.0)
    }
}

/// The records of a chunk, as the changes that put them where they were; in the order of trees and keys. A record that was
/// damaged before the chunk was made is left out, so that it does not keep the others from a backup or a restore.
///
/// # Errors
/// What is wrong with the chunk.
pub fn records_of_chunk(chunk: &[u8]) -> Result<Vec<RecordChange>, String> {
    changes_of_chunk(chunk).map_err(|reason| format!("the data is damaged ({reason})"))
}

fn changes_of_chunk(chunk: &[u8]) -> Result<Vec<RecordChange>, String> {
    let to_change = |record| match record {
        RawChange::Put { key, value } => {
            let (tree, key) = split_raw_key(&key).ok_or("a record has no tree name")?;
            if let Err(error) = envelope::open(RecordAddress { tree, key }, &value) {
                let key = String::from_utf8_lossy(key);
                tracing::warn!(tree, %key, %error, "skipping a damaged record");
                return Ok(None);
            }
            let key = std::str::from_utf8(key)
                .map_err(|error| format!("the key of a record is not UTF-8: {error}"))?;
            Ok(Some(RecordChange {
                tree: tree.to_owned(),
                key: key.to_owned(),
                record: Some(RecordBytes(value)),
            }))
        }
        RawChange::Remove { .. } => Ok(None),
    };
    read_chunk(chunk)?
        .into_iter()
        .map(to_change)
        .filter_map(Result::transpose)
        .collect()
}

/// The records of a chunk whose checksum is right.
pub(super) fn read_chunk(chunk: &[u8]) -> Result<Vec<RawChange>, String> {
    let (mut rest, checksum) = chunk.split_last_chunk::<4>().ok_or("a chunk has no checksum")?;
    if crc32fast::hash(rest) != u32::from_le_bytes(*checksum) {
        return Err("the checksum of a chunk is wrong".to_owned());
    }
    let mut records = Vec::new();
    while !rest.is_empty() {
        let (key, value);
        let (key_bytes, after) = rest
            .split_first_chunk::<4>()
            .ok_or("a chunk ends within a length field")?;
        let (value_bytes, after) = after
            .split_first_chunk::<4>()
            .ok_or("a chunk ends within a length field")?;
        (key, rest) = cut(after, *key_bytes)?;
        (value, rest) = cut(rest, *value_bytes)?;
        split_raw_key(key).ok_or("a record has no tree name")?;
        records.push(RawChange::Put {
            key: key.to_vec(),
            value: value.to_vec(),
        });
    }
    Ok(records)
}

fn cut(bytes: &[u8], length: [u8; 4]) -> Result<(&[u8], &[u8]), String> {
    usize::try_from(u32::from_le_bytes(length))
        .ok()
        .and_then(|length| bytes.split_at_checked(length))
        .ok_or_else(|| "a chunk ends within a record".to_owned())
}

/// A snapshot that is being installed. Until [`finish`](Self::finish) the former state is in use, and stays so when this is
/// dropped.
pub struct Installation {
    store: Store,
    core: Arc<ReplicatedCore>,
    claim: Arc<()>,
    bulk: BulkSync,
    /// Records that this program cannot read, by their raw keys: registered once the snapshot is in use.
    unreadable: Vec<(Vec<u8>, Vec<u8>)>,
}

impl Installation {
    pub(super) fn begin(store: Store, core: Arc<ReplicatedCore>) -> Result<Self, StoreError> {
        let claim = core.claim_spare(store.inner.engine.as_ref())?;
        let bulk = BulkSync::default();
        Ok(Self {
            store,
            core,
            claim,
            bulk,
            unreadable: Vec::new(),
        })
    }

    /// Writes the next chunk. Syncs from time to time; only [`finish`](Self::finish) makes the snapshot durable. A record
    /// that was damaged before the snapshot was made is installed as it is, and registered as unreadable.
    ///
    /// # Errors
    /// When the chunk is damaged, or the engine cannot write.
    pub fn take(&mut self, chunk: &[u8]) -> Result<(), StoreError> {
        let records = read_chunk(chunk).map_err(|reason| self.core.corrupt("chunk of a snapshot", reason))?;
        for record in &records {
            if let RawChange::Put { key, value } = record
                && self.unreadable.len() < UNREADABLE_RECORDS_MAX
                && !self.core.is_readable(key, value)
            {
                self.unreadable.push((key.clone(), value.clone()));
            }
        }
        let mut entries = Vec::new();
        for indexer in self.core.lock().indexers.values() {
            for record in &records {
                if let RawChange::Put { key, value } = record {
                    entries.extend(indexer.entries(key, value));
                }
            }
        }
        entries.extend(records);
        let engine = self.store.inner.engine.as_ref();
        let written = self.core.spare().apply(entries);
        let written = written.and_then(|()| self.bulk.wrote(engine, chunk.len()));
        written.map_err(|error| {
            let error = self.core.failed(&error);
            self.store.committer().fail(&error);
            error
        })
    }

    /// Puts the snapshot in the place of the state, with the position of its last entry. It is on the disk when this
    /// returns; followers read everything again.
    ///
    /// # Errors
    /// When the disk fails.
    pub async fn finish(self, index: LogIndex, position: Vec<u8>) -> Result<(), StoreError> {
        let Self {
            store,
            core,
            claim,
            unreadable,
            ..
        } = self;
        let swapped = Arc::clone(&core);
        let swap = move || {
            let _claim = claim; // until the swap, also if the caller gives up waiting
            core.swap(index, &position)
        };
        // Its records come before the swap in the engine's one log, so that after a crash the swap is not there without them.
        store.committer().run(swap).await?;
        for (key, record) in unreadable {
            swapped.inspect(&key, &record);
        }
        Ok(())
    }
}
