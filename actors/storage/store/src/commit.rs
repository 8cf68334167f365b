//! One thread applies all writes, and syncs once for all that wait: group commit.
//!
//! While a sync runs, further writes queue up; the next sync is theirs together. So one writer pays one sync a write, and
//! sixteen pay about one among them. The thread also keeps the engine's blocking calls off the async threads.
//!
//! After a failed sync the kernel may have dropped the dirty pages and report the next sync as good (the "fsyncgate" of
//! PostgreSQL, 2018). So after the first failure every write is refused until the store is opened again and recovers.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Instant;

use parking_lot::Mutex;
use serde::Serialize;
use tokio::sync::{mpsc, oneshot, watch};

use super::StoreError;
use super::engine::{BULK_STEP_BYTES, Engine, EngineError, RawChange, Tree, apply_in_steps};
use super::identity::CommitCounter;
use super::sled_engine::panic_text;

/// Writes that wait for the thread; further writers wait for a place.
const QUEUE_WRITES_MAX: usize = 1024;
/// Writes that share one sync.
const GROUP_WRITES_MAX: usize = 512;

/// What the store did so far.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct StoreStatus {
    /// Syncs since the database was made.
    pub commits: u64,
    /// Writes since the node started; `writes / commits` shows how many share a sync.
    pub writes: u64,
    /// Syncs since the node started.
    pub syncs: u64,
    /// How long the last commit took, apply and sync, in microseconds.
    pub last_commit_us: u64,
    /// What the database takes on the disk, in bytes; looked up when a group is committed, every 1,024 groups.
    pub bytes_on_disk: u64,
    /// Why all writes are refused, if they are.
    pub failed: Option<String>,
}

/// What a write does to the database, on the commit thread.
type CommitWork = Box<dyn FnOnce() -> Result<(), EngineError> + Send>;

struct QueuedWrite {
    work: CommitWork,
    /// What it writes, if that is known before.
    bytes: usize,
    reply: oneshot::Sender<Result<(), StoreError>>,
}

/// The way to the commit thread; ends it when dropped, after all that is queued.
pub(super) struct Committer {
    queue: Option<mpsc::Sender<QueuedWrite>>,
    thread: Option<JoinHandle<()>>,
    status: Arc<Mutex<StoreStatus>>,
    failure: WriteFailure,
    folder: PathBuf,
}

/// The first failed write or sync, if there was one.
type WriteFailure = watch::Sender<Option<StoreError>>;

fn fail(failure: &WriteFailure, error: &StoreError) {
    failure.send_if_modified(|first| {
        let is_first = first.is_none();
        if is_first {
            tracing::error!(%error, "a write to the disk failed; the node refuses further writes until it restarts");
            *first = Some(error.clone());
        }
        is_first
    });
}

impl Committer {
    pub(super) fn start(
        folder: &Path,
        engine: Arc<dyn Engine>,
        counter: CommitCounter,
    ) -> Result<Self, StoreError> {
        let (queue, writes) = mpsc::channel(QUEUE_WRITES_MAX);
        let status = Arc::new(Mutex::new(StoreStatus {
            commits: counter.commits(),
            bytes_on_disk: engine.bytes_on_disk(),
            ..StoreStatus::default()
        }));
        let failure = WriteFailure::new(None);
        let worker = CommitWorker {
            engine,
            counter,
            folder: folder.to_owned(),
            status: Arc::clone(&status),
            failure: failure.clone(),
        };
        let thread = std::thread::Builder::new()
            .name("store-commit".to_owned())
            .spawn(move || worker.run(writes));
        let thread = thread.map_err(|error| StoreError::file("start writing to", folder, &error))?;
        Ok(Self {
            queue: Some(queue),
            thread: Some(thread),
            status,
            failure,
            folder: folder.to_owned(),
        })
    }

    /// Returns once the changes are on the disk. When the caller gives up waiting, they may still be written. Changes of more
    /// than [`BULK_STEP_BYTES`] are not atomic: see [`apply_in_steps`].
    pub(super) async fn write(&self, tree: Arc<dyn Tree>, changes: Vec<RawChange>) -> Result<(), StoreError> {
        let bytes = changes.iter().map(RawChange::bytes).sum();
        self.run_sized(bytes, move || apply_in_steps(tree.as_ref(), changes))
            .await
    }

    /// Returns once all earlier writes of all callers are on the disk.
    pub(super) async fn sync(&self) -> Result<(), StoreError> {
        self.run(|| Ok(())).await
    }

    /// Does some work on the commit thread, and returns what it gave once what it applied is on the disk. An error of the
    /// work is one of the database: it fails the store.
    pub(super) async fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> Result<T, EngineError> + Send + 'static,
    ) -> Result<T, StoreError> {
        self.run_sized(0, work).await
    }

    async fn run_sized<T: Send + 'static>(
        &self,
        bytes: usize,
        work: impl FnOnce() -> Result<T, EngineError> + Send + 'static,
    ) -> Result<T, StoreError> {
        let (given, taken) = oneshot::channel();
        let work = move || {
            let _ = given.send(work()?); // the writer may have given up waiting
            Ok(())
        };
        let (reply, outcome) = oneshot::channel();
        let Some(queue) = &self.queue else {
            return Err(self.ended());
        };
        let write = QueuedWrite {
            work: Box::new(work),
            bytes,
            reply,
        };
        queue.send(write).await.map_err(|_| self.ended())?;
        outcome.await.map_err(|_| self.ended())??;
        taken.await.map_err(|_| self.ended())
    }

    /// Returns the first failure, after which all writes are refused.
    pub(super) fn refuse_failed(&self) -> Result<(), StoreError> {
        self.failure.borrow().clone().map_or(Ok(()), Err)
    }

    /// Refuses all writes from now on, after one outside the commit thread has failed.
    pub(super) fn fail(&self, error: &StoreError) {
        fail(&self.failure, error);
    }

    /// The first failure, once there is one.
    pub(super) fn failure(&self) -> watch::Receiver<Option<StoreError>> {
        self.failure.subscribe()
    }

    pub(super) fn status(&self) -> StoreStatus {
        let mut status = self.status.lock().clone();
        status.failed = self.failure.borrow().as_ref().map(ToString::to_string);
        status
    }

    pub(super) fn set_bytes_on_disk(&self, bytes: u64) {
        self.status.lock().bytes_on_disk = bytes;
    }

    fn ended(&self) -> StoreError {
        StoreError::Failed {
            folder: self.folder.clone(),
            reason: "the database no longer accepts writes".to_owned(),
        }
    }
}

impl Drop for Committer {
    fn drop(&mut self) {
        self.queue = None;
        if let Some(thread) = self.thread.take() {
            let _ = thread.join(); // its panics were reported to the writers
        }
    }
}

/// How many of the first writes share a sync: at least one, and no more than a step of a bulk write takes.
fn sharing_a_sync(group: &[QueuedWrite]) -> usize {
    let mut bytes = 0;
    let sharing = group.iter().take_while(|write| {
        bytes += write.bytes;
        bytes <= BULK_STEP_BYTES
    });
    sharing.count().max(1)
}

struct CommitWorker {
    engine: Arc<dyn Engine>,
    counter: CommitCounter,
    folder: PathBuf,
    status: Arc<Mutex<StoreStatus>>,
    failure: WriteFailure,
}

impl CommitWorker {
    fn run(mut self, mut writes: mpsc::Receiver<QueuedWrite>) {
        let mut group = Vec::new();
        while writes.blocking_recv_many(&mut group, GROUP_WRITES_MAX) > 0 {
            while !group.is_empty() {
                let rest = group.split_off(sharing_a_sync(&group));
                self.commit(std::mem::replace(&mut group, rest));
            }
        }
    }

    fn commit(&mut self, group: Vec<QueuedWrite>) {
        let started = Instant::now();
        let writes = group.len() as u64;
        let (works, replies): (Vec<_>, Vec<_>) =
            group.into_iter().map(|write| (write.work, write.reply)).unzip();
        let former = self.failure.borrow().clone();
        let outcome = former.map_or_else(|| self.apply_and_sync(works), Err);
        match &outcome {
            Ok(()) => self.note(writes, started),
            Err(error) => fail(&self.failure, error),
        }
        for reply in replies {
            let _ = reply.send(outcome.clone()); // the writer may have given up waiting
        }
    }

    /// Any failure fails the whole group and the store: what reached the disk is then unknown.
    fn apply_and_sync(&mut self, works: Vec<CommitWork>) -> Result<(), StoreError> {
        let folder = self.folder.clone();
        let attempt = catch_unwind(AssertUnwindSafe(|| {
            let failed = |error| StoreError::engine(&folder, &error);
            for work in works {
                work().map_err(failed)?;
            }
            self.counter.advance(&folder)?;
            self.engine.sync().map_err(failed)?;
            self.counter.acknowledge()
        }));
        attempt.unwrap_or_else(|panic| {
            let reason = panic_text(panic.as_ref());
            Err(StoreError::failed(&self.folder, reason))
        })
    }

    fn note(&self, writes: u64, started: Instant) {
        const LOOK_UP_SIZE_EVERY_SYNCS: u64 = 1024;
        let mut status = self.status.lock();
        status.commits = self.counter.commits();
        status.writes += writes;
        status.syncs += 1;
        status.last_commit_us = u64::try_from(started.elapsed().as_micros()).unwrap_or(u64::MAX);
        if status.syncs.is_multiple_of(LOOK_UP_SIZE_EVERY_SYNCS) {
            status.bytes_on_disk = self.engine.bytes_on_disk();
        }
    }
}
