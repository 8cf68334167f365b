//! Kept results: those of long calls, which outlive their callers, and those that a guard replaces with a link.
//!
//! One replicated record is a long call's task, its entry in the list of calls, and its result. Every change is a guarded write, and
//! only the node that has changed the record to [`LongCallStage::Running`] sends the call. So a call is sent once. Only the caller can read a
//! result; the reader of this module checks that the caller may still call the tool.
//!
//! # Layout
//! - here: [`ResultsHandle`], which reads, lists and cancels; `record`: the record and its states, pure
//! - `callers`: beginning and joining a call; `run`: the changes of its runner; `outcome`: the file with its result
//! - `changes`: later changes of the caller, which make a result out of date; `questions`: those of the server, for a later caller
//! - `presence`: the callers and runners on each node; `copies`: the second copy of each file
//! - `renames`: the present name of a record's server
//! - `actor`: the actor, which handles deliveries, lost runners and expired records
//!
//! State: replicated (tree `stored_results`, which a restore leaves as it is). Files are on two nodes. Callers, progress and questions are
//! cached.

mod actor;
mod callers;
mod changes;
mod copies;
mod error;
mod outcome;
mod presence;
mod questions;
mod record;
mod renames;
mod run;
#[cfg(test)]
mod tests;

use std::collections::HashMap;
use std::fmt;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::Mutex;
use renames::ServerRenames;
use tokio::sync::Notify;
use troupe_blobs::{BlobService, RecordedBlobs};
use troupe_cluster::ClusterHandle;
use troupe_outbound::UpstreamError;
use troupe_protocol::access::Principal;
use troupe_protocol::error::Coded;
use troupe_protocol::long_call::{CallProgress, LongCallId, LongCallState};
use troupe_protocol::time::Timestamp;
use troupe_runtime::clock;
use troupe_runtime::{ActorPath, ChildSpec, Deadline, System, boxed_future};
use troupe_secrets::vault::VaultHandle;
use troupe_store::life_cycle::{Audit, LifeCycle, PersonalData, Restore};
use troupe_store::replicated::{Index, WRITE_TIMEOUT};
use troupe_store::{
    RecordBatch, ReplicatedTree, Store, StoreError, Versioned, WriteError, retry_on_conflict,
};

pub use callers::Waiter;
pub use error::ResultsError;
pub use outcome::LongCallOutcome;
pub use presence::OpenQuestion;
pub use record::{LongCallRecord, LongCallStage, OutdatedReason, StoredResult};
pub use run::CallClaim;

use crate::PolicyHandle;
use crate::call::CallContext;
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

    /// Whether this node has the record of a call.
    pub fn contains(&self, id: LongCallId) -> bool {
        self.context.records.contains(&id.to_string()).unwrap_or(false)
    }

    /// The number of results that guards keep.
    pub(crate) fn large_results(&self) -> usize {
        self.context.large_results.load(Relaxed)
    }

    /// A record as this node has it, unless it has expired or belongs to another caller. `None` stands for an operator.
    pub(crate) fn read(&self, key: &str, of: Option<&Principal>) -> Result<Option<StoredResult>, StoreError> {
        let record = self.context.records.get(key)?;
        let record = record.filter(|record| self.context.is_visible(record, of));
        Ok(record.map(|record| self.context.renames.with_present_name(record)))
    }

    /// A long call of this principal, or with `None` of any caller.
    ///
    /// # Errors
    /// [`ResultsError::NotFound`], also for the call of another caller.
    #[boxed_future]
    pub async fn get(&self, id: LongCallId, of: Option<&Principal>) -> Result<LongCallRecord, ResultsError> {
        let key = id.to_string();
        if !self.context.records.contains(&key)? {
            self.context.linearize().await?;
        }
        let call = self.read(&key, of)?.and_then(|record| record.call);
        call.ok_or(ResultsError::NotFound(id))
    }

    /// Waits until a call meets a condition, such as [`LongCallRecord::has_ended`]. The caller sets the deadline. Cancel safe.
    ///
    /// # Errors
    /// [`ResultsError::NotFound`] when the record is removed.
    pub async fn wait(
        &self,
        id: LongCallId,
        until: impl Fn(&LongCallRecord) -> bool,
    ) -> Result<LongCallRecord, ResultsError> {
        let mut changes = self.context.records.follow();
        loop {
            let call = self.get(id, None).await?;
            if until(&call) {
                return Ok(call);
            }
            changes.next().await.ok_or(ResultsError::NotFound(id))?;
            changes.drain();
        }
    }

    /// The calls that are unfinished or whose outcome is not delivered, oldest first. `None` stands for an operator.
    ///
    /// # Errors
    /// When the store cannot read them.
    pub fn list(&self, of: Option<&Principal>) -> Result<Vec<LongCallRecord>, ResultsError> {
        let mut calls = self.context.calls_at("undelivered/", of)?;
        calls.sort_by_key(|call| call.began_at);
        Ok(calls)
    }

    /// The last progress that the runners of these calls have. The reader of this module checks who may see it.
    pub async fn progress(&self, calls: &[LongCallRecord]) -> HashMap<LongCallId, CallProgress> {
        let mut claimed = Vec::new();
        for call in calls {
            claimed.extend(call.is_claimed().then_some(call.id));
        }
        let mut all = HashMap::new();
        for (id, presence) in self.context.presences(&claimed).await {
            if let Some((progress, total, message)) = presence.progress {
                all.insert(
                    id,
                    CallProgress {
                        progress,
                        total,
                        message,
                    },
                );
            }
        }
        all
    }

    /// Cancels a call, unless it has ended. After the caller's own cancellation, an equal call is a new one; after an operator's
    /// (`None`), the caller first receives the cancellation.
    ///
    /// # Errors
    /// When there is no such call, or the write is not taken.
    pub async fn cancel(
        &self,
        id: LongCallId,
        of: Option<&Principal>,
    ) -> Result<LongCallRecord, ResultsError> {
        self.get(id, of).await?;
        let cancel = |call: &mut LongCallRecord| {
            if call.has_ended() {
                return false;
            }
            call.end(
                LongCallState::Cancelled,
                clock::now(),
                self.context.settings.retention,
            );
            if of.is_some() {
                call.deliver(clock::now());
            }
            true
        };
        self.context.change(id, None, cancel).await?;
        self.context.store.show_everywhere().await;
        self.get(id, of).await
    }

    /// Joins an equal call, or writes a pending one. With `id`, joins or writes exactly that call. The caller starts a call that
    /// [needs a runner](LongCallRecord::needs_runner), also one that it has joined, and checks the principal's rights. A tool counts as
    /// read-only if the annotations of the request say so.
    ///
    /// # Errors
    /// At a limit or without a majority. This request has sent nothing, but without a majority an equal one may have.
    pub async fn begin(
        &self,
        request: &CallContext<'_>,
        server_registered_at: Option<Timestamp>,
        id: Option<LongCallId>,
    ) -> Result<Waiter, UpstreamError> {
        let begun = self
            .context
            .admission()
            .begin(request, server_registered_at, id)
            .await;
        begun.map_err(|error| {
            let server = request.server.clone();
            let what = request.subject();
            let code = error.code();
            let reason = match &error {
                ResultsError::Write(WriteError::OutcomeUnknown) => {
                    "the cluster did not store the call in time; retry later".to_owned()
                }
                other => other.to_string(),
            };
            if !matches!(error, ResultsError::Write(_) | ResultsError::Store(_)) {
                return UpstreamError::Held { server, what, reason, code, approval: None };
            }
            let reason = format!(
                "this request for {what} was not sent to server {server}: {reason}. An earlier call with the same \
                 arguments may still be running, or may have taken effect"
            );
            UpstreamError::LongCall { reason, code }
        })
    }

    /// Cancels a call that its caller could not give to a runner, so that an equal call is a new one. Returns `false`, and changes
    /// nothing, if the call has got a runner meanwhile.
    ///
    /// # Errors
    /// When the write is not taken.
    pub async fn withdraw(&self, id: LongCallId) -> Result<bool, ResultsError> {
        let withdraw = |call: &mut LongCallRecord| {
            let applies = call.needs_runner() && call.approval().is_none();
            if applies {
                call.end(
                    LongCallState::Cancelled,
                    clock::now(),
                    self.context.settings.retention,
                );
                call.deliver(clock::now());
            }
            applies
        };
        Ok(self.context.change(id, None, withdraw).await?.is_some())
    }

    /// Notes that a caller receives the outcome of an ended call, so that an equal call is a new one. Call it with no `await` before
    /// the outcome is returned, and before the [`Waiter`] is dropped.
    pub fn deliver(&self, id: LongCallId) {
        self.context.admission().deliver(id);
    }

    /// Lets an ended call expire now, because no caller will read it again.
    pub async fn discard(&self, id: LongCallId) {
        self.context.expire(id).await;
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
    fn is_visible(&self, record: &StoredResult, of: Option<&Principal>) -> bool {
        let is_own = |principal: &Principal| {
            let identity = self.policy.load().caller(principal).identity();
            record.belongs_to(&identity, principal.confined_key())
        };
        !record.is_expired(clock::now()) && of.is_none_or(is_own)
    }

    /// The visible calls whose keys in the index begin with `prefix`.
    fn calls_at(&self, prefix: &str, of: Option<&Principal>) -> Result<Vec<LongCallRecord>, StoreError> {
        let mut calls = Vec::new();
        for record in self.index.scan(prefix) {
            let record = record?;
            if self.is_visible(&record, of) {
                calls.extend(self.renames.with_present_name(record).call);
            }
        }
        Ok(calls)
    }

    /// Applies a transition to the latest record of a call. Returns the changed call, or `None` if the transition does not apply.
    async fn change(
        &self,
        id: LongCallId,
        file: Option<&outcome::OutcomeFile>,
        transition: impl Fn(&mut LongCallRecord) -> bool,
    ) -> Result<Option<LongCallRecord>, WriteError> {
        let key = id.to_string();
        let mut is_linearized = false;
        retry_on_conflict!({
            if let Some(Versioned { mut value, version }) = self.records.get_versioned(&key)?
                && let Some(call) = &mut value.call
                && transition(call)
            {
                value.expires_at = call.expires_at;
                if let Some(file) = file {
                    value.node = file.node;
                    value.copy = file.copy;
                    value.blob = file.blob.to_string();
                    value.bytes = Some(file.bytes);
                }
                let mut batch = RecordBatch::default();
                self.records.guard_into(&mut batch, &key, Some(version));
                let written = self.put(batch, &key, &value).await;
                written.map(|()| value.call)
            } else if is_linearized {
                Ok(None)
            } else {
                self.linearize().await?;
                is_linearized = true;
                continue;
            }
        })
    }

    /// Writes a record under the guards in `batch`.
    async fn put(&self, mut batch: RecordBatch, key: &str, record: &StoredResult) -> Result<(), WriteError> {
        self.records.put_into(&mut batch, key, record)?;
        let written = self.write(batch).await;
        // A write is often applied although its leader failed before it answered.
        if matches!(written, Err(WriteError::OutcomeUnknown))
            && self.linearize().await.is_ok()
            && self.records.get(key)?.as_ref() == Some(record)
        {
            return Ok(());
        }
        written
    }

    async fn write(&self, batch: RecordBatch) -> Result<(), WriteError> {
        let deadline = Deadline::within(WRITE_TIMEOUT);
        self.store.write_records(batch, deadline).await
    }

    async fn linearize(&self) -> Result<(), WriteError> {
        self.store.linearize(Deadline::within(WRITE_TIMEOUT)).await
    }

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
