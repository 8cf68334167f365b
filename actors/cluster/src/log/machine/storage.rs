//! The state machine as openraft uses it, and the snapshots that it takes.

use std::sync::Arc;
use std::time::Duration;

use openraft::storage::RaftStateMachine;
use openraft::{OptionalSend, RaftSnapshotBuilder};
use troupe_runtime::blocking;
use troupe_store::StoreError;
use troupe_store::replicated::ReplicatedSnapshot;

use super::{MachineError, StateMachine};
use crate::log::raft::{
    LogId, Outcomes, RaftEntry, Snapshot, SnapshotMeta, StorageError, StorageIOError, StoredMembership, Types,
};
use crate::log::snapshot::{SnapshotError, SnapshotFile};

impl RaftStateMachine<Types> for StateMachine {
    type SnapshotBuilder = SnapshotBuilder;

    async fn applied_state(&mut self) -> Result<(Option<LogId>, StoredMembership), StorageError> {
        let inner = self.inner.lock();
        Ok((inner.applied, inner.configuration.clone()))
    }

    async fn apply<I>(&mut self, entries: I) -> Result<Vec<Outcomes>, StorageError>
    where
        I: IntoIterator<Item = RaftEntry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let entries: Vec<RaftEntry> = entries.into_iter().collect();
        let inner = Arc::clone(&self.inner);
        let user = self.user;
        let applied = blocking(move || {
            let mut inner = inner.lock();
            if inner.user != user {
                return Err(MachineError::Replaced);
            }
            inner.apply(entries)
        });
        let applied = applied.await;
        let applied = applied.map_err(MachineError::from).and_then(|applied| applied);
        applied.map_err(|error| StorageIOError::write_state_machine(&error).into())
    }

    async fn get_snapshot_builder(&mut self) -> SnapshotBuilder {
        let (meta, state) = self.begin_snapshot();
        SnapshotBuilder {
            machine: self.clone(),
            meta,
            state: Some(state),
        }
    }

    async fn begin_receiving_snapshot(&mut self) -> Result<Box<SnapshotFile>, StorageError> {
        let begun = self.snapshots.begin();
        begun
            .map(Box::new)
            .map_err(|error| StorageIOError::write_snapshot(None, &error).into())
    }

    async fn install_snapshot(
        &mut self,
        meta: &SnapshotMeta,
        snapshot: Box<SnapshotFile>,
    ) -> Result<(), StorageError> {
        let installed = self.install(meta, *snapshot).await;
        installed.map_err(|error| StorageIOError::write_snapshot(Some(meta.signature()), &error).into())
    }

    async fn get_current_snapshot(&mut self) -> Result<Option<Snapshot>, StorageError> {
        let current = self.snapshots.current();
        let last = current.as_ref().and_then(|current| current.meta.last_log_id);
        if last >= self.shared.lock().installed {
            return Ok(current);
        }
        // The installed snapshot could not be stored, and openraft stops the log of a leader that has none to
        // send.
        let built = self.get_snapshot_builder().await.build_snapshot().await;
        built.map(Some)
    }
}

/// Builds a snapshot of the state as of this builder's creation, while further entries are applied. If so
/// much changes meanwhile that this state is no longer available, it uses a later state.
pub(in crate::log) struct SnapshotBuilder {
    machine: StateMachine,
    meta: SnapshotMeta,
    state: Option<Result<ReplicatedSnapshot, StoreError>>,
}

/// The pause before another attempt to create a snapshot that too many changes have interrupted.
const BUILD_AGAIN_AFTER: Duration = Duration::from_secs(2);

impl SnapshotBuilder {
    async fn build(&mut self) -> Result<Snapshot, MachineError> {
        loop {
            let begun = self.state.take();
            let (meta, state) = match begun {
                Some(state) => (self.meta.clone(), state),
                None => self.machine.begin_snapshot(),
            };
            self.meta = meta.clone();
            let machine = self.machine.clone();
            let build = move || machine.snapshots.build(meta, state?);
            match blocking(build).await? {
                Err(SnapshotError::Store(StoreError::Overtaken { reason })) => {
                    tracing::warn!(reason, "recreating the log's snapshot");
                    tokio::time::sleep(BUILD_AGAIN_AFTER).await;
                }
                built => return Ok(built?),
            }
        }
    }
}

impl RaftSnapshotBuilder<Types> for SnapshotBuilder {
    async fn build_snapshot(&mut self) -> Result<Snapshot, StorageError> {
        let built = self.build().await;
        built.map_err(|error| StorageIOError::write_snapshot(Some(self.meta.signature()), &error).into())
    }
}
