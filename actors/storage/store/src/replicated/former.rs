//! Trees that were of one node before they were replicated: their records move, once.

use std::ops::Bound;
use std::sync::Arc;

use troupe_protocol::record::TreeScope;
use troupe_runtime::Deadline;

use super::batch::{RECORD_BATCH_BYTES_MAX, RecordBatch, RecordBytes, RecordChange, WriteError};
use super::tree::WRITE_TIMEOUT;
use crate::engine::{RawChange, Tree};
use crate::envelope::{self, RecordAddress};
use crate::{Store, StoreError};

/// So many bytes of records are moved at once.
const BATCH_BYTES: usize = RECORD_BATCH_BYTES_MAX / 2;
const BATCH_RECORDS_MAX: usize = 1_024;

/// The local trees of earlier releases that are replicated now.
#[derive(Clone, Copy)]
pub struct FormerTrees<'a> {
    pub(crate) store: &'a Store,
}

impl FormerTrees<'_> {
    /// Moves the records of these trees of this node into the replicated trees of the same names. A tree that has none
    /// costs one look. Gives how many were moved. A damaged record stays where it is and is registered as unreadable.
    ///
    /// To be called where a cluster is made, after [`set_replication`](Store::set_replication) and before anything else
    /// writes: when it is cut off, the next call writes the last records again.
    ///
    /// # Errors
    /// When the log does not take the records, or the disk fails; nothing is lost then.
    pub async fn adopt(self, names: &[&'static str]) -> Result<u64, WriteError> {
        let mut moved = 0;
        for name in names {
            let raw = self.store.inner.engine.tree(name);
            let raw = raw.map_err(|error| StoreError::engine(self.store.folder(), &error))?;
            let records = self.move_former(name, &raw).await?;
            if records > 0 {
                tracing::info!(tree = name, records, "records moved into the replicated state");
            }
            moved += records;
        }
        Ok(moved)
    }

    async fn move_former(self, name: &'static str, raw: &Arc<dyn Tree>) -> Result<u64, WriteError> {
        let mut moved = 0;
        let mut last: Bound<Vec<u8>> = Bound::Unbounded;
        loop {
            let mut batch = RecordBatch::default();
            let mut removals = Vec::new();
            let mut bytes = 0;
            let mut is_end = true;
            for record in raw.range(last.clone(), Bound::Unbounded) {
                let (key, record) =
                    record.map_err(|error| StoreError::engine(self.store.folder(), &error))?;
                if let Some(change) = self.former_change(name, &key, record)? {
                    bytes += change.bytes();
                    batch.changes.push(change);
                    removals.push(RawChange::Remove { key: key.clone() });
                }
                last = Bound::Excluded(key);
                if bytes >= BATCH_BYTES || removals.len() >= BATCH_RECORDS_MAX {
                    is_end = false;
                    break;
                }
            }
            if !removals.is_empty() {
                moved += removals.len() as u64;
                self.store
                    .write_records(batch, Deadline::within(WRITE_TIMEOUT))
                    .await?;
                self.store.committer().write(Arc::clone(raw), removals).await?;
            }
            if is_end {
                return Ok(moved);
            }
        }
    }

    /// The envelope covers the names of tree and key, and both stay: the record moves as it is.
    fn former_change(
        self,
        name: &'static str,
        key: &[u8],
        record: Vec<u8>,
    ) -> Result<Option<RecordChange>, StoreError> {
        let text = String::from_utf8_lossy(key).into_owned();
        let opened = envelope::open(RecordAddress { tree: name, key }, &record).map(drop);
        let opened = opened.map_err(|error| StoreError::Corrupt {
            folder: self.store.folder().to_owned(),
            tree: name.to_owned(),
            key: text.clone(),
            reason: error.to_string(),
        });
        let readable = self
            .store
            .records()
            .readable(TreeScope::Local, name, key, opened)?;
        Ok(readable.map(|()| RecordChange {
            tree: name.to_owned(),
            key: text,
            record: Some(RecordBytes(record)),
        }))
    }
}
