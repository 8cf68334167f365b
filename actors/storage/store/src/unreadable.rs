//! Records that this program cannot read: damaged ones, and those that a later version wrote.
//!
//! Trees skip such a record and register it here; it stays on the disk as it is. The list checks each record again when it
//! is read, so that it never names one that was repaired, replaced or removed meanwhile.
//!
//! Trees are read when they are needed. [`RecordInspector::inspect_in_background`] reads all of them once after the start, and
//! whatever the log applies or a snapshot brings is checked as it comes.

use std::ops::Bound;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use parking_lot::Mutex;
use thiserror::Error;
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::record::{ExportedRecord, TreeScope, UnreadableRecord};
use troupe_runtime::Deadline;

use crate::engine::{EngineError, RawChange, RawRange};
use crate::record_check::RecordLocation;
use crate::replicated::{RecordBatch, RecordChange, WRITE_TIMEOUT, raw_key};
use crate::{Store, StoreError, WriteError, envelope};

/// Records that are inspected without a pause.
const INSPECTED_AT_ONCE: usize = 256;
/// The pause in between, which leaves the processor to the start of the node.
const INSPECTION_PAUSE: Duration = Duration::from_millis(1);

/// Why an unreadable record cannot be exported or removed.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum UnreadableRecordError {
    /// No unreadable record is there.
    #[error("record {key:?} of tree `{tree}` is readable or does not exist; see `troupe record list`")]
    NotFound { tree: String, key: String },
    /// The store failed, or the log did not take the removal.
    #[error(transparent)]
    Write(#[from] WriteError),
}

impl From<StoreError> for UnreadableRecordError {
    fn from(error: StoreError) -> Self {
        Self::Write(error.into())
    }
}

impl Coded for UnreadableRecordError {
    fn code(&self) -> Code {
        match self {
            Self::NotFound { .. } => Code::RecordNotFound,
            Self::Write(error) => error.code(),
        }
    }
}

/// Finds, exports and removes the records that cannot be read.
#[derive(Clone, Copy)]
pub struct RecordInspector<'a> {
    pub(crate) store: &'a Store,
}

impl RecordInspector<'_> {
    /// The records that this program cannot read, as far as they were met; at most [`UNREADABLE_RECORDS_MAX`]. Reads each
    /// again.
    ///
    /// # Errors
    /// When the engine cannot read.
    pub fn unreadable_records(self) -> Result<Vec<UnreadableRecord>, StoreError> {
        let places: Vec<RecordLocation> = self.store.records().unreadable.lock().iter().cloned().collect();
        let mut records = Vec::new();
        for place in places {
            match self.examine(&place)? {
                Some((record, _)) => records.push(record),
                None => {
                    self.store.records().unreadable.lock().remove(&place);
                }
            }
        }
        Ok(records)
    }

    /// An unreadable record with its content.
    ///
    /// # Errors
    /// When there is none, or the engine cannot read.
    pub fn export_unreadable(self, tree: &str, key: &str) -> Result<ExportedRecord, UnreadableRecordError> {
        let (place, record, bytes) = self.find_unreadable(tree, key)?;
        let at = envelope::RecordAddress {
            tree,
            key: &place.key,
        };
        let opened = envelope::open(at, &bytes).ok();
        Ok(ExportedRecord {
            record,
            schema_version: opened.map(|opened| opened.schema),
            value: opened.and_then(|opened| serde_json::from_slice(opened.payload).ok()),
            bytes_base64: BASE64.encode(bytes),
        })
    }

    /// Removes an unreadable record: from all nodes when its tree is replicated.
    ///
    /// # Errors
    /// When there is none, or the removal is not written.
    pub async fn remove_unreadable(self, tree: &str, key: &str) -> Result<(), UnreadableRecordError> {
        let (place, ..) = self.find_unreadable(tree, key)?;
        match place.scope {
            TreeScope::Replicated => {
                let removal = RecordChange {
                    tree: place.tree,
                    key: key.to_owned(),
                    record: None,
                };
                let batch = RecordBatch {
                    guards: Vec::new(),
                    changes: vec![removal],
                };
                self.store
                    .write_records(batch, Deadline::within(WRITE_TIMEOUT))
                    .await?;
            }
            TreeScope::Local => {
                let raw = self.store.inner.engine.tree(&place.tree);
                let raw = raw.map_err(|error| StoreError::engine(self.store.folder(), &error))?;
                let removal = RawChange::Remove { key: place.key };
                self.store.committer().write(raw, vec![removal]).await?;
            }
        }
        Ok(())
    }

    /// Reads every record once, on a thread of its own, and registers those that are unreadable. The thread ends with the
    /// store, or with [`end_replication`](Store::end_replication).
    pub fn inspect_in_background(self) {
        let inspection = Arc::clone(&self.store.inner.inspection);
        let store = self.store.inner.downgrade();
        let mut trees = self.store.known_trees();
        let mut last = Bound::Unbounded;
        let mut is_complete = true;
        let inspect = move || {
            while let Some((scope, tree)) = trees.last().copied() {
                let part = inspection.part.lock();
                let Some(inner) = store.upgrade() else {
                    return;
                };
                if inspection.is_ended() {
                    return;
                }
                match (Store { inner: inner.into() }).inspector().inspect_part(
                    scope,
                    tree,
                    std::mem::replace(&mut last, Bound::Unbounded),
                ) {
                    Ok(Some(key)) => last = Bound::Excluded(key),
                    Ok(None) => {
                        trees.pop();
                    }
                    Err(error) => {
                        tracing::warn!(%error, tree, "cannot inspect the records");
                        trees.pop();
                        is_complete = false;
                    }
                }
                drop(part);
                pause();
            }
            let _part = inspection.part.lock();
            if let Some(inner) = store.upgrade()
                && is_complete
                && !inspection.is_ended()
            {
                inner.records.is_complete.store(true, Ordering::Release);
            }
        };
        let thread = std::thread::Builder::new().name("store-inspect".to_owned());
        if let Err(error) = thread.spawn(inspect) {
            tracing::warn!(%error, "cannot inspect the records");
        }
    }

    /// Inspects some records of a tree after `from`; gives the key of the last, or nothing at the end of the tree.
    fn inspect_part(
        self,
        scope: TreeScope,
        tree: &'static str,
        from: Bound<Vec<u8>>,
    ) -> Result<Option<Vec<u8>>, StoreError> {
        let failed = |error: EngineError| StoreError::engine(self.store.folder(), &error);
        let records: RawRange = match scope {
            TreeScope::Local => {
                let raw = self.store.inner.engine.tree(tree).map_err(failed)?;
                raw.range(from, Bound::Unbounded)
            }
            TreeScope::Replicated => self.store.core().range(tree, from, Bound::Unbounded),
        };
        let mut count = 0;
        let mut last = None;
        for record in records.take(INSPECTED_AT_ONCE) {
            let (key, record) = record.map_err(failed)?;
            self.store.records().inspect(scope, tree, &key, &record);
            count += 1;
            last = Some(key);
        }
        Ok(if count == INSPECTED_AT_ONCE { last } else { None })
    }

    /// The unreadable record at a place, with its bytes; nothing when there is none any more.
    fn examine(self, place: &RecordLocation) -> Result<Option<(UnreadableRecord, Vec<u8>)>, StoreError> {
        let record = match place.scope {
            TreeScope::Local => {
                let raw = self.store.inner.engine.tree(&place.tree);
                raw.and_then(|raw| raw.get(&place.key))
            }
            TreeScope::Replicated => self.store.core().raw().get(&raw_key(&place.tree, &place.key)),
        };
        let record = record.map_err(|error| StoreError::engine(self.store.folder(), &error))?;
        let Some(bytes) = record else { return Ok(None) };
        let checked = self
            .store
            .records()
            .check(place.scope, &place.tree, &place.key, &bytes);
        let Err(error) = checked else { return Ok(None) };
        let reason = error.record_problem().unwrap_or_else(|| error.to_string());
        let record = UnreadableRecord {
            scope: place.scope,
            tree: place.tree.clone(),
            key: place.key_text(),
            reason,
        };
        Ok(Some((record, bytes)))
    }

    fn find_unreadable(
        self,
        tree: &str,
        key: &str,
    ) -> Result<(RecordLocation, UnreadableRecord, Vec<u8>), UnreadableRecordError> {
        let places: Vec<RecordLocation> = {
            let unreadable = self.store.records().unreadable.lock();
            let meant = unreadable
                .iter()
                .filter(|place| place.tree == tree && place.key_text() == key);
            meant.cloned().collect()
        };
        for place in places {
            if let Some((record, bytes)) = self.examine(&place)? {
                return Ok((place, record, bytes));
            }
        }
        Err(UnreadableRecordError::NotFound {
            tree: tree.to_owned(),
            key: key.to_owned(),
        })
    }

    /// Decodes the record of a change with the type that this program has for its tree. A removal is always right.
    ///
    /// # Errors
    /// [`StoreError::UnknownTree`] and [`StoreError::SchemaTooNew`] for what a later version wrote; else what is wrong with
    /// the record.
    pub fn check_record(self, change: &RecordChange) -> Result<(), StoreError> {
        let Some(record) = &change.record else {
            return Ok(());
        };
        let format = self
            .store
            .records()
            .formats
            .of(TreeScope::Replicated, &change.tree)?;
        format.check(&change.key, &record.0)
    }
}

/// Lets a store be closed while its records are inspected.
#[derive(Default)]
pub(super) struct Inspection {
    ended: AtomicBool,
    /// Held while a part is inspected, and with it the store.
    part: Mutex<()>,
}

impl Inspection {
    fn is_ended(&self) -> bool {
        self.ended.load(Ordering::Relaxed)
    }

    /// Ends the inspection; it holds the store no longer when this returns.
    pub(super) fn end(&self) {
        self.ended.store(true, Ordering::Relaxed);
        drop(self.part.lock());
    }
}

#[expect(clippy::disallowed_methods, reason = "on a thread of its own")]
fn pause() {
    std::thread::sleep(INSPECTION_PAUSE);
}
