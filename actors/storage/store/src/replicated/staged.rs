//! Batches that are too large for one entry of the log, and still happen whole or not at all.
//!
//! The batch is written in pieces to a tree of its own, which changes nothing. A last entry has guards on the pieces. Each node then
//! joins them, and applies the batch as part of that entry.

use std::collections::BTreeSet;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use troupe_runtime::{Deadline, boxed_future};

use super::batch::{RecordBatch, RecordBytes, RecordChange, RecordGuard, RecordVersion, WriteError};
use super::core::ApplyTransaction;
use super::tree::{ReplicatedTree, WRITE_TIMEOUT};
use crate::engine::EngineError;
use crate::envelope::{self, RecordAddress};
use crate::life_cycle::{Audit, LifeCycle, PersonalData, Restore};
use crate::{Change, Store, StoreError};

const TREE: &str = "staged_batch";
/// Two pieces fit into an entry.
const PIECE_BYTES_MAX: usize = 90 * 1024;
/// How long a batch of any size waits for its turn, and is repeated after conflicts of its addition.
const REPEAT_WINDOW: Duration = Duration::from_secs(60);

const LIFE_CYCLE: LifeCycle = LifeCycle::new(Restore::Replace, PersonalData::None, Audit::None);

/// A batch as JSON, with its records in Base64.
type EncodedBatch = (Vec<RecordGuard>, Vec<(String, String, Option<String>)>);

/// The tree of the pieces, for the list of all trees.
pub fn staged_tree(store: &Store) -> ReplicatedTree<String> {
    store.replicated(TREE, 1, LIFE_CYCLE)
}

impl Store {
    /// Makes a batch fail if any record that it changes is changed from now on. Followers have heard of all earlier changes when this
    /// returns.
    ///
    /// # Errors
    /// When the engine cannot read.
    pub fn guard_changes(&self, batch: &mut RecordBatch) -> Result<(), StoreError> {
        let _applying = self.core().lock();
        let changed: BTreeSet<_> = batch
            .changes
            .iter()
            .map(|change| (&change.tree, &change.key))
            .collect();
        batch
            .guards
            .retain(|guard| !changed.contains(&(&guard.tree, &guard.key)));
        for (tree, key) in changed {
            batch.guards.push(RecordGuard {
                expected: self.core().get(tree, key)?.as_deref().map(RecordVersion::of),
                tree: tree.clone(),
                key: key.clone(),
            });
        }
        Ok(())
    }

    /// Writes a batch of any size, all or nothing. A batch whose pieces another one overwrites has a
    /// conflict.
    ///
    /// # Errors
    /// As [`write_records`](Self::write_records).
    pub async fn write_whole(&self, batch: RecordBatch) -> Result<(), WriteError> {
        let Some(hook) = self.hook_for(&batch) else {
            return self.write_any_size(batch, Deadline::within(WRITE_TIMEOUT)).await;
        };
        self.write_hooked(hook, batch, Deadline::within(REPEAT_WINDOW))
            .await
    }

    /// Removes the pieces of an interrupted batch, which otherwise stay until the next large one. If there are pieces, this waits to see
    /// whether their writer goes on.
    ///
    /// # Errors
    /// As [`write_records`](Self::write_records).
    pub async fn remove_abandoned_pieces(&self) -> Result<(), WriteError> {
        let tree = staged_tree(self);
        let pieces = || tree.scan_prefix("").collect::<Result<Vec<_>, _>>();
        let before = pieces()?;
        if before.is_empty() {
            return Ok(());
        }
        tokio::time::sleep(WRITE_TIMEOUT).await;
        if pieces()? != before {
            return Ok(());
        }
        // Without guards, which would apply the batch. A writer that still goes on gets a conflict.
        let removals: Vec<_> = before.into_iter().map(|(key, _)| Change::Remove(key)).collect();
        tree.batch(removals).await
    }

    /// The deadline is that of a batch that fits into one entry. Pieces have their own.
    #[boxed_future]
    pub(super) async fn write_any_size(
        &self,
        batch: RecordBatch,
        deadline: Deadline,
    ) -> Result<(), WriteError> {
        if batch.check().is_ok() {
            return self.write_entry(batch, deadline).await;
        }
        let write = |batch| self.write_entry(batch, Deadline::within(WRITE_TIMEOUT));
        let tree = staged_tree(self);
        let mut last = RecordBatch::default();
        let changes = batch.changes.into_iter();
        let changes = changes.map(|change| {
            (
                change.tree,
                change.key,
                change.record.map(|record| STANDARD.encode(record.0)),
            )
        });
        let packed: EncodedBatch = (batch.guards, changes.collect());
        // As Base64, a piece can end anywhere, and its record is no longer than its text.
        let text = STANDARD.encode(serde_json::to_vec(&packed).unwrap_or_default());
        let pieces: Vec<_> = text.as_bytes().chunks(PIECE_BYTES_MAX).enumerate().collect();
        for pieces in pieces.chunks(2) {
            let mut entry = RecordBatch::default();
            for (number, piece) in pieces {
                let key = number.to_string();
                let piece = String::from_utf8_lossy(piece).into_owned();
                tree.put_into(&mut entry, &key, &piece)?;
                tree.guard_into(&mut last, &key, tree.version_of(&key, &piece));
            }
            write(entry).await?;
        }
        // Also the pieces of an interrupted write.
        for key in tree.keys() {
            tree.remove_into(&mut last, &key?);
        }
        write(last).await
    }
}

impl ApplyTransaction<'_> {
    /// The batch whose pieces these guards name; an empty one for all other guards.
    pub(super) fn staged(&self, guards: &[RecordGuard]) -> Result<RecordBatch, EngineError> {
        let damaged = || EngineError("a staged batch cannot be read".to_owned());
        let mut text = String::new();
        for RecordGuard { key, .. } in guards
            .iter()
            .filter(|guard| guard.tree == TREE && guard.expected.is_some())
        {
            let record = self.record(TREE, key)?.ok_or_else(damaged)?;
            let place = RecordAddress {
                tree: TREE,
                key: key.as_bytes(),
            };
            let opened = envelope::open(place, &record).map_err(|_| damaged())?;
            text.push_str(serde_json::from_slice(opened.payload).map_err(|_| damaged())?);
        }
        if text.is_empty() {
            return Ok(RecordBatch::default());
        }
        let json = STANDARD.decode(text).map_err(|_| damaged())?;
        let (guards, changes): EncodedBatch = serde_json::from_slice(&json).map_err(|_| damaged())?;
        let changes = changes.into_iter().map(|(tree, key, record)| {
            let record = record.map(|record| STANDARD.decode(record)).transpose();
            Ok(RecordChange {
                tree,
                key,
                record: record.map_err(|_| damaged())?.map(RecordBytes),
            })
        });
        Ok(RecordBatch {
            guards,
            changes: changes.collect::<Result<_, EngineError>>()?,
        })
    }
}
