//! Kept results: those of long calls, which outlive their callers, and those that a guard replaces with a link.
//!
//! One replicated record is a long call's task, its entry in the list of calls, and its result. Every change is a guarded write, and
//! only the node that has changed the record to [`LongCallStage::Running`] sends the call. So a call is sent once. Only the caller can read a
//! result; the reader of this module checks that the caller may still call the tool.
//!
//! # Layout
//! - here: [`ResultsHandle`] and its parts; `record`: the record and its states, pure
//! - `reading`: the records that a caller sees; `requests`: what callers do with a call; `writing`: guarded writes
//! - `callers`: beginning and joining a call; `run`: the changes of its runner; `outcome`: the file with its result
//! - `changes`: later changes of the caller, which make a result out of date; `questions`: those of the server, for a later caller
//! - `presence`: the callers and runners on each node; `copies`: the nodes with each file
//! - `renames`: the present name of a record's server
//! - `actor`: the actor, which handles deliveries, lost runners and expired records
//!
//! State: replicated (tree `stored_results`, which a restore leaves as it is). Files are on three nodes. Callers, progress and questions are
//! cached.

mod actor;
mod callers;
mod changes;
mod copies;
mod error;
mod outcome;
mod presence;
mod questions;
mod reading;
mod record;
mod renames;
mod requests;
mod run;
#[cfg(test)]
mod tests;
mod writing;

use std::fmt;
use std::sync::atomic::{AtomicU64, AtomicUsize};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::Mutex;
use renames::ServerRenames;
use tokio::sync::Notify;
use troupe_blobs::{BlobService, RecordedBlobs};
use troupe_cluster::ClusterHandle;
use troupe_runtime::{ActorPath, ChildSpec, System};
use troupe_secrets::vault::VaultHandle;
use troupe_store::life_cycle::{Audit, LifeCycle, PersonalData, Restore};
use troupe_store::replicated::Index;
use troupe_store::{ReplicatedTree, Store, StoreError};

pub use callers::Waiter;
pub use error::ResultsError;
pub use outcome::LongCallOutcome;
pub use presence::OpenQuestion;
pub use record::{LongCallRecord, LongCallStage, OutdatedReason, StoredResult};
pub use run::CallClaim;

use crate::PolicyHandle;
use crate::stored_results::callers::CallAdmission;
use crate::stored_results::changes::CallerChanges;
use crate::stored_results::copies::ResultCopies;
use crate::stored_results::questions::CallQuestions;

const TREE: &str = "kept_results";
const SCHEMA_VERSION: u16 = 1;
/// The most long calls in the cluster, including those that have ended, and the size of their results. Delivered calls expire early to
/// make room, so only the others can cause a refusal.
const CALLS_MAX: u64 = 50_000;
const RESULT_BYTES_MAX: u64 = 4 * 1024 * 1024 * 1024;

/// A pending call that has run since must not come back, and running calls must stay.
const LIFE_CYCLE: LifeCycle = LifeCycle::new(Restore::Keep, PersonalData::ErasedByOwner, Audit::None);

/// Callback for a long call. Must not wait.
pub type OnCall = dyn Fn(&LongCallRecord) + Send + Sync;

/// Settings of long calls.
#[derive(Debug, Clone, Copy)]
pub struct ResultsSettings {
    /// The most unfinished calls of one caller.
    pub calls_per_caller_max: usize,
    /// How long a result is kept that was not delivered.
    pub retention: Duration,
}

/// What stored results work with.
pub struct ResultsDependencies {
    pub store: Store,
    pub blobs: BlobService,
    pub cluster: ClusterHandle,
    pub vault: VaultHandle,
    pub policy: PolicyHandle,
    pub settings: ResultsSettings,
}

/// The stored results and long calls of the cluster. Cheap to clone.
#[derive(Clone)]
pub struct ResultsHandle {
    context: Arc<ResultsContext>,
}

struct ResultsContext {
    store: Store,
    blobs: BlobService,
    recorded: RecordedBlobs<StoredResult, Option<copies::NeededFile>>,
    records: ReplicatedTree<StoredResult>,
    index: Index<StoredResult>,
    cluster: ClusterHandle,
    vault: VaultHandle,
    policy: PolicyHandle,
    settings: ResultsSettings,
    here: Arc<Mutex<presence::LocalCalls>>,
    open: changes::OpenCalls,
    /// The number of results that guards keep.
    large_results: AtomicUsize,
    /// The number of undelivered long calls, and the size of their results, at the last search for expired ones.
    calls: AtomicU64,
    result_bytes: AtomicU64,
    delivered: Notify,
    run_dropped: Notify,
    on_orphan: OnceLock<Box<OnCall>>,
    renames: ServerRenames,
}

impl fmt::Debug for ResultsHandle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("KeptHandle").finish_non_exhaustive()
    }
}

fn tree(store: &Store) -> ReplicatedTree<StoredResult> {
    store.replicated(TREE, SCHEMA_VERSION, LIFE_CYCLE)
}

/// Opens the trees of this family, for the list of all trees.
///
/// # Errors
/// When the index cannot be built.
pub fn open_trees(store: &Store) -> Result<(), StoreError> {
    tree(store).indexed(StoredResult::keys).map(drop)
}

/// The actor under this path, and the handle to it.
///
/// # Errors
/// When the store cannot read the records.
pub fn actor(
    system: &System,
    path: ActorPath,
    parts: ResultsDependencies,
) -> Result<(ResultsHandle, ChildSpec), StoreError> {
    let ResultsDependencies {
        store,
        blobs,
        cluster,
        vault,
        policy,
        settings,
    } = parts;
    let records = tree(&store);
    let index = records.indexed(StoredResult::keys)?;
    let context = Arc::new(ResultsContext {
        store,
        blobs,
        recorded: RecordedBlobs::new(records.clone(), copies::NeededFile::of),
        large_results: AtomicUsize::new(index.count("large/")?),
        open: changes::OpenCalls::new(records.follow()),
        records,
        index,
        here: presence::shared(&cluster),
        cluster,
        vault,
        policy,
        settings,
        calls: AtomicU64::new(0),
        result_bytes: AtomicU64::new(0),
        delivered: Notify::new(),
        run_dropped: Notify::new(),
        on_orphan: OnceLock::new(),
        renames: ServerRenames::default(),
    });
    context.changes().load_open_calls()?;
    changes::serve(&context);
    context.blobs.register(Arc::<ResultsContext>::downgrade(&context));
    questions::serve(&context);
    let child = actor::child(system, path, Arc::clone(&context));
    Ok((ResultsHandle { context }, child))
}

impl ResultsHandle {
    /// Sets the callback for a call that waits for approval and has no runner. The leader repeats it every few seconds, until a node
    /// claims the call. Only the first callback counts.
    pub fn on_orphan(&self, on_orphan: Box<OnCall>) {
        let _ = self.context.on_orphan.set(on_orphan);
    }

    pub fn renames(&self) -> &ServerRenames {
        &self.context.renames
    }

    pub fn changes(&self) -> CallerChanges<'_> {
        self.context.changes()
    }

    pub fn copies(&self) -> ResultCopies<'_> {
        self.context.copies()
    }

    pub fn questions(&self) -> CallQuestions<'_> {
        self.context.questions()
    }
}

impl ResultsContext {
    pub(crate) fn admission(&self) -> CallAdmission<'_> {
        CallAdmission { context: self }
    }

    pub fn changes(&self) -> CallerChanges<'_> {
        CallerChanges { context: self }
    }

    pub fn copies(&self) -> ResultCopies<'_> {
        ResultCopies { context: self }
    }

    pub fn questions(&self) -> CallQuestions<'_> {
        CallQuestions { context: self }
    }
}
