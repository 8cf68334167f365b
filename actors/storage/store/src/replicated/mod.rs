//! Trees that are the same on all nodes.
//!
//! Reads are local. Writes are [`RecordBatch`]es: changes of records, with guards that say what they were decided on. The
//! log ([`ReplicatedWrites`]) orders the batches of all nodes; each node applies them in that order to its
//! [`ReplicatedState`], and since a guard compares records and nothing else, all of them apply the same batches. Who keeps
//! in memory what such a tree says follows the feed ([`TreeFeed`]) and reads again what has changed.
//!
//! After a conflict, `retry_on_conflict!` has the writer decide again. Conflicts that are answers, the steps of conversations and the
//! quota's loop stay with their features.
//!
//! A store without a log ([`Store::set_replication`](super::Store::set_replication)) applies writes by itself, durably, as
//! the trees of one node do. Once a log was applied to a store, it takes no other writes.
//!
//! # Layout
//! - `batch`: what is written, what stands in its way
//! - `tree`: the typed view; `index`: its records by other keys; `feed`: which records have changed
//! - `core`: the raw tree; `state`, `snapshot`: the log's view of it; `redo`: changes that are larger than a batch of the engine
//! - `hook`: what is added to batches; `precondition`: what a caller has seen; `retry`: repeating a write after a conflict
//! - `value`: records outside a store
//! - `former`: records from before there were replicated trees
//!
//! Batches are ordered elsewhere (`cluster::log`).

mod batch;
mod core;
mod feed;
pub(crate) mod former;
mod hook;
mod index;
mod precondition;
mod raw_record;
mod redo;
mod retry;
mod snapshot;
mod staged;
mod state;
mod tree;
mod value;

pub use batch::{
    Conflict, LogIndex, RECORD_BATCH_BYTES_MAX, RECORD_BATCH_CHANGES_MAX, RecordBatch, RecordBytes,
    RecordChange, RecordGuard, RecordVersion, ReplicatedWrites, WriteError,
};
pub(super) use core::{RAW_TREES, ReplicatedCore, raw_key, split_raw_key};
pub use feed::{AppliedChanges, RecordKey, TreeChange, TreeFeed, nudge};
pub use hook::{HookAddition, Replacement, WriteHook};
pub use index::{Index, IndexKeys};
pub use precondition::Precondition;
pub use raw_record::RawRecord;
pub use retry::WriteAttempts;
pub use snapshot::{Installation, ReplicatedSnapshot, SNAPSHOT_CHUNK_BYTES_MAX, records_of_chunk};
pub use staged::staged_tree;
pub use state::{Entries, ReplicatedState};
pub use tree::{ReplicatedTree, Versioned, WRITE_TIMEOUT};
pub use value::chunk_of_records;

#[cfg(any(test, feature = "testkit"))]
pub mod testkit;
#[cfg(test)]
mod tests;
