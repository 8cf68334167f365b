//! Additions to batches: records that must be written together with a change, such as its audit entries.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures::future::BoxFuture;
use troupe_runtime::Deadline;

use super::batch::{RecordBatch, RecordBytes, RecordChange, RecordGuard, RecordVersion, WriteError};
use super::tree::WRITE_TIMEOUT;
use crate::Store;

/// Adds to each batch that changes certain records.
pub trait WriteHook: Send + Sync {
    fn watches(&self, change: &RecordChange) -> bool;

    /// The addition for these changes, each with the former state of its record. Is called again after a conflict.
    ///
    /// # Errors
    /// When the batch must not be written.
    fn prepare(&self, replacements: &[Replacement]) -> Result<HookAddition, WriteError>;
}

/// A record before and after a batch.
pub struct Replacement {
    pub former: RecordChange,
    pub new: RecordChange,
}

/// What is written together with a batch.
#[derive(Default)]
pub struct HookAddition {
    pub batch: RecordBatch,
    /// Runs once the batch is written.
    pub written: Option<Box<dyn FnOnce() + Send>>,
}

impl Store {
    /// Passes writes to this hook, until [`end_replication`](Self::end_replication).
    pub fn set_hook(&self, hook: Arc<dyn WriteHook>) {
        *self.inner.hook.write() = Some(hook);
    }

    /// The hook, if it watches a change of the batch.
    pub(crate) fn hook_for(&self, batch: &RecordBatch) -> Option<Arc<dyn WriteHook>> {
        let hook = self.inner.hook.read();
        let hook = hook.as_ref()?;
        let is_watched = batch.changes.iter().any(|change| hook.watches(change));
        is_watched.then(|| Arc::clone(hook))
    }

    pub(crate) fn write_hooked(
        &self,
        hook: Arc<dyn WriteHook>,
        batch: RecordBatch,
        deadline: Deadline,
    ) -> BoxFuture<'_, Result<(), WriteError>> {
        self.write_in_turn(batch, deadline, move |batch| self.addition(hook.as_ref(), batch))
    }

    /// Writes a batch with what `prepare` adds, whatever their size. After a conflict of the addition, prepares and writes again until
    /// the deadline. Such writes of one node take turns, because their additions would conflict with each other.
    pub fn write_in_turn<'a>(
        &'a self,
        batch: RecordBatch,
        deadline: Deadline,
        prepare: impl Fn(&RecordBatch) -> Result<HookAddition, WriteError> + Send + 'a,
    ) -> BoxFuture<'a, Result<(), WriteError>> {
        Box::pin(async move {
            let turn = tokio::time::timeout_at(deadline.instant(), self.inner.turn.lock()).await;
            let _turn = turn.map_err(|_| WriteError::NoQuorum {
                reason: "earlier changes are still being written".to_owned(),
            })?;
            loop {
                let addition = prepare(&batch)?;
                let mut whole = batch.clone();
                whole.append(addition.batch);
                let within = deadline.earlier(Deadline::within(WRITE_TIMEOUT));
                let conflict = match self.write_any_size(whole, within).await {
                    Ok(()) => {
                        if let Some(written) = addition.written {
                            written();
                        }
                        return Ok(());
                    }
                    Err(WriteError::Conflict(conflict)) => conflict,
                    Err(error) => return Err(error),
                };
                let mut guards = batch.guards.iter();
                let is_of_writer =
                    guards.any(|guard| guard.tree == conflict.tree && guard.key == conflict.key);
                if is_of_writer || deadline.is_over() {
                    return Err(conflict.into());
                }
            }
        })
    }

    /// The hook's addition, with guards on the former records that the hook has seen.
    fn addition(&self, hook: &dyn WriteHook, batch: &RecordBatch) -> Result<HookAddition, WriteError> {
        let guarded: BTreeSet<_> = batch
            .guards
            .iter()
            .map(|guard| (&guard.tree, &guard.key))
            .collect();
        // The last change of a record counts.
        let mut watched = BTreeMap::new();
        for change in batch.changes.iter().filter(|change| hook.watches(change)) {
            watched.insert((&change.tree, &change.key), change);
        }
        let mut guards = Vec::new();
        let mut replacements = Vec::new();
        for ((tree, key), new) in watched {
            let record = self.core().get(tree, key)?;
            if !guarded.contains(&(tree, key)) {
                guards.push(RecordGuard {
                    tree: tree.clone(),
                    key: key.clone(),
                    expected: record.as_deref().map(RecordVersion::of),
                });
            }
            let former = RecordChange {
                tree: tree.clone(),
                key: key.clone(),
                record: record.map(RecordBytes),
            };
            replacements.push(Replacement {
                former,
                new: new.clone(),
            });
        }
        let mut addition = hook.prepare(&replacements)?;
        addition.batch.guards.extend(guards);
        Ok(addition)
    }
}
