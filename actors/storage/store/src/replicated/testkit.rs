//! A log for tests: applies batches to all nodes in one order, at once or on request.
#![allow(clippy::unwrap_used)]

use std::sync::Arc;

use futures::future::BoxFuture;
use parking_lot::Mutex;
use troupe_runtime::Deadline;

use super::{LogIndex, RecordBatch, ReplicatedState, ReplicatedWrites, WriteError};
use crate::Store;

/// The log of some stores.
pub struct TestLog {
    states: Vec<ReplicatedState>,
    written: Mutex<u64>,
    refusal: Mutex<Option<fn() -> WriteError>>,
}

/// Lets stores replicate to each other. They keep each other open: call [`part`] before their folders are used again.
pub fn join(stores: &[Store]) -> Arc<TestLog> {
    let log = Arc::new(TestLog {
        states: stores.iter().map(Store::replicated_state).collect(),
        written: Mutex::new(0),
        refusal: Mutex::new(None),
    });
    for store in stores {
        store.set_replication(Arc::clone(&log) as Arc<dyn ReplicatedWrites>);
    }
    log
}

/// Ends what [`join`] began.
pub fn part(stores: &[Store]) {
    stores.iter().for_each(Store::end_replication);
}

impl TestLog {
    /// From now on nothing is written, and this is why; or it is written again.
    pub fn refuse(&self, refusal: Option<fn() -> WriteError>) {
        *self.refusal.lock() = refusal;
    }
}

impl ReplicatedWrites for TestLog {
    fn write(&self, batch: RecordBatch, _: Deadline) -> BoxFuture<'_, Result<LogIndex, WriteError>> {
        Box::pin(async move {
            tokio::task::yield_now().await; // as a real one, let others in between
            if let Some(refusal) = *self.refusal.lock() {
                return Err(refusal());
            }
            let mut written = self.written.lock();
            *written += 1;
            let index = LogIndex(*written);
            let bytes = troupe_protocol::wire::encode(&batch).unwrap(); // as it travels
            let apply = |state: &ReplicatedState| {
                let batch = troupe_protocol::wire::decode(&bytes).unwrap();
                let position = index.0.to_be_bytes();
                state.apply(&position, vec![(index, batch)]).unwrap().remove(0)
            };
            let outcomes: Vec<_> = self.states.iter().map(apply).collect();
            assert!(outcomes.windows(2).all(|pair| pair[0] == pair[1]), "{outcomes:?}");
            outcomes.into_iter().next().unwrap()?;
            Ok(index)
        })
    }

    fn linearize(&self, _: Deadline) -> BoxFuture<'_, Result<(), WriteError>> {
        Box::pin(async { Ok(()) }) // what is written is applied everywhere at once
    }
}
