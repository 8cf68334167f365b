//! A model on a thread of its own: loaded with the first job, unloaded after an idle time.
//!
//! Live jobs, for which a person waits, run before batch jobs. A job whose caller is gone does not start. Long work is split
//! into several jobs, so that no live job waits for long.
//!
//! The model's actor (`crate::pool`) supervises the thread.

use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::{Condvar, Mutex};
use serde::{Deserialize, Serialize};
use tokio::sync::oneshot;
use troupe_protocol::error::Code;
use troupe_runtime::Mailbox;

use super::onnx::ModelError;

/// Jobs that may wait in each of the two queues.
pub const JOBS_WAITING_MAX: usize = 64;
/// How long a model stays loaded without a job.
pub const IDLE_MAX: Duration = Duration::from_secs(300);

/// How urgent a job is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, strum::IntoStaticStr)]
pub enum Priority {
    /// A person speaks or listens.
    Live,
    Batch,
}

/// Why a job was not done.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum WorkError {
    /// Too many jobs wait.
    #[error("the model for {0} is busy ({JOBS_WAITING_MAX} requests are waiting); retry later")]
    Overloaded(&'static str),
    /// The last node that was asked could not do it.
    #[error("the model for {job} is on node {node}, which cannot run it ({reason}); retry later")]
    Unavailable {
        job: &'static str,
        node: String,
        reason: String,
    },
    /// The model could not be loaded, or failed.
    #[error(transparent)]
    Model(#[from] ModelError),
}

impl WorkError {
    pub fn code(&self) -> Code {
        match self {
            Self::Overloaded(_) => Code::TooManyRequests,
            Self::Unavailable { .. } => Code::NodeUnreachable,
            Self::Model(ModelError::Missing(_)) => Code::ModelMissing,
            Self::Model(_) => Code::Internal,
        }
    }
}

/// What a model's thread tells its actor.
#[derive(Debug, strum::IntoStaticStr)]
pub enum ModelMessage {
    Panicked,
}

/// What a worker knows of its model.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct WorkerStatus {
    pub is_loaded: bool,
    /// Whether the last attempt to load it has failed.
    pub is_broken: bool,
    pub jobs_waiting: usize,
    /// A moving average.
    pub job_time: Duration,
}

/// Whether the caller still waits for the result.
pub type IsWanted<'a> = &'a dyn Fn() -> bool;

type ModelJob<M> = Box<dyn FnOnce(Result<&mut M, ModelError>) + Send>;
type Load<M> = Box<dyn Fn() -> Result<M, ModelError> + Send + Sync>;

/// The handle to the model; cheap to clone.
pub struct ModelWorker<M>(Arc<WorkerState<M>>);

impl<M> Clone for ModelWorker<M> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

struct WorkerState<M> {
    name: &'static str,
    load: Load<M>,
    idle_max: Duration,
    queue: Mutex<JobQueue<M>>,
    arrived: Condvar,
}

struct JobQueue<M> {
    live: VecDeque<QueuedJob<M>>,
    batch: VecDeque<QueuedJob<M>>,
    has_thread: bool,
    /// The number of restarts. A thread from before the last one takes no further job.
    generation: u64,
    memory: ModelMemory,
    job_time: Duration,
    actor: Option<Mailbox<ModelMessage>>,
}

struct QueuedJob<M> {
    job: ModelJob<M>,
    priority: Priority,
    since: Instant,
}

impl<M> JobQueue<M> {
    fn len(&self) -> usize {
        self.live.len() + self.batch.len()
    }

    fn show_length(&self) {
        if let Some(actor) = &self.actor {
            actor.set_jobs_waiting(self.len() as u32);
        }
    }
}

/// Whether the model is in memory.
#[derive(Debug, Clone, Copy)]
enum ModelMemory {
    Unloaded,
    Loading { since: Instant },
    Loaded,
    Broken,
}

impl<M: 'static> ModelWorker<M> {
    /// A worker whose model is loaded like this. The thread is called by its name.
    pub fn new(
        name: &'static str,
        idle_max: Duration,
        load: impl Fn() -> Result<M, ModelError> + Send + Sync + 'static,
    ) -> Self {
        let queue = JobQueue {
            live: VecDeque::new(),
            batch: VecDeque::new(),
            has_thread: false,
            generation: 0,
            memory: ModelMemory::Unloaded,
            job_time: Duration::ZERO,
            actor: None,
        };
        Self(Arc::new(WorkerState {
            name,
            load: Box::new(load),
            idle_max,
            queue: Mutex::new(queue),
            arrived: Condvar::new(),
        }))
    }

    /// What the model does, as errors say it.
    pub fn name(&self) -> &'static str {
        self.0.name
    }

    pub fn status(&self) -> WorkerStatus {
        let queue = self.0.queue.lock();
        WorkerStatus {
            is_loaded: matches!(queue.memory, ModelMemory::Loaded),
            is_broken: matches!(queue.memory, ModelMemory::Broken),
            jobs_waiting: queue.len(),
            job_time: queue.job_time,
        }
    }

    /// Has this actor show the jobs, and learn of a panic.
    pub fn report_to(&self, actor: Mailbox<ModelMessage>) {
        self.0.queue.lock().actor = Some(actor);
    }

    /// Gives up the thread with its model, also if that hangs. A new one does the jobs that wait.
    pub fn restart(&self) {
        let mut queue = self.0.queue.lock();
        queue.generation += 1;
        queue.has_thread = false;
        queue.memory = ModelMemory::Unloaded;
        self.0.arrived.notify_all();
        if queue.len() > 0 {
            // Without a thread, the jobs are dropped, which their callers notice.
            let _ = self.start_thread(&mut queue);
        }
    }

    /// Whether the model is in memory, or about to be.
    pub fn is_awake(&self) -> bool {
        self.0.queue.lock().has_thread
    }

    /// Begins to load the model in the background, or keeps a loaded model in memory for another [`IDLE_MAX`].
    pub fn start_loading(&self) {
        // The next job reports a full queue or a model that cannot be loaded.
        let _ = self.submit(Priority::Batch, Box::new(|_| ()));
    }

    /// Waits until the model is in memory. The timeout starts when loading starts: later callers do not prolong it.
    ///
    /// # Errors
    /// When the model cannot be loaded, is not loaded in time, or too many jobs wait.
    pub async fn loaded(&self, within: Duration) -> Result<(), WorkError> {
        let memory = self.0.queue.lock().memory;
        let remaining = match memory {
            ModelMemory::Loaded => return Ok(()),
            ModelMemory::Loading { since } => within.saturating_sub(since.elapsed()),
            ModelMemory::Unloaded | ModelMemory::Broken => within,
        };
        let loaded = self.run(Priority::Live, |_| Ok(()));
        let late = |_| ModelError::Job {
            job: self.0.name,
            reason: format!("loading timed out after {within:?}"),
        };
        tokio::time::timeout(remaining, loaded).await.map_err(late)?
    }

    /// Does this with the model, when it is its turn. Dropped before, it is not begun.
    ///
    /// # Errors
    /// When too many jobs wait, or the model cannot be loaded or fails.
    pub async fn run<T: Send + 'static>(
        &self,
        priority: Priority,
        work: impl FnOnce(&mut M) -> Result<T, ModelError> + Send + 'static,
    ) -> Result<T, WorkError> {
        self.run_while_wanted(priority, |model, _| work(model)).await
    }

    /// As [`Self::run`], for long jobs: the job can check whether the caller still waits, and end early.
    ///
    /// # Errors
    /// As there.
    pub async fn run_while_wanted<T: Send + 'static>(
        &self,
        priority: Priority,
        work: impl FnOnce(&mut M, IsWanted<'_>) -> Result<T, ModelError> + Send + 'static,
    ) -> Result<T, WorkError> {
        let (reply, answer) = oneshot::channel();
        let job: ModelJob<M> = Box::new(move |model| {
            if !reply.is_closed() {
                let done = model.and_then(|model| work(model, &|| !reply.is_closed()));
                // The caller may have given up.
                let _ = reply.send(done);
            }
        });
        self.submit(priority, job)?;
        let result = answer
            .await
            .map_err(|_| ModelError::Run("internal error".to_owned()))
            .and_then(|result| result);
        Ok(result.map_err(|error| error.of_job(self.0.name))?)
    }

    fn submit(&self, priority: Priority, job: ModelJob<M>) -> Result<(), WorkError> {
        let shared = &self.0;
        let mut queue = shared.queue.lock();
        let jobs = match priority {
            Priority::Live => &mut queue.live,
            Priority::Batch => &mut queue.batch,
        };
        if jobs.len() >= JOBS_WAITING_MAX {
            return Err(WorkError::Overloaded(shared.name));
        }
        let since = Instant::now();
        jobs.push_back(QueuedJob { job, priority, since });
        if !queue.has_thread {
            self.start_thread(&mut queue)?;
        }
        queue.show_length();
        shared.arrived.notify_all();
        Ok(())
    }

    fn start_thread(&self, queue: &mut JobQueue<M>) -> Result<(), ModelError> {
        let own = Arc::clone(&self.0);
        let generation = queue.generation;
        let thread = std::thread::Builder::new().name(own.name.to_owned());
        if let Err(error) = thread.spawn(move || own.work(generation)) {
            queue.live.clear();
            queue.batch.clear();
            return Err(ModelError::Run(format!("cannot start a thread: {error}")).of_job(self.0.name));
        }
        queue.has_thread = true;
        Ok(())
    }
}

impl<M> WorkerState<M> {
    fn work(&self, generation: u64) {
        let mut loaded = None;
        while let Some(QueuedJob { job, priority, since }) = self.next(generation) {
            let work = || {
                let model = match &mut loaded {
                    Some(model) => Ok(model),
                    empty => self.load_model(generation).map(|model| empty.insert(model)),
                };
                let began = Instant::now();
                job(model);
                began
            };
            match catch_unwind(AssertUnwindSafe(work)) {
                Ok(began) => self.count_job(priority, began.elapsed(), began - since),
                // The model may be in any state. The thread goes on, because the actor may be stopped.
                Err(_) => {
                    loaded = None;
                    self.set_memory(generation, ModelMemory::Unloaded);
                    if let Some(actor) = &self.queue.lock().actor {
                        let _ = actor.tell(ModelMessage::Panicked);
                    }
                }
            }
        }
    }

    fn count_job(&self, priority: Priority, took: Duration, waited: Duration) {
        let mut queue = self.queue.lock();
        queue.job_time = (queue.job_time * 3 + took) / 4;
        if let Some(actor) = &queue.actor {
            actor.count_job(priority.into(), took, waited);
        }
    }

    fn set_memory(&self, generation: u64, memory: ModelMemory) {
        let mut queue = self.queue.lock();
        if queue.generation == generation {
            queue.memory = memory;
        }
    }

    fn load_model(&self, generation: u64) -> Result<M, ModelError> {
        let since = Instant::now();
        self.set_memory(generation, ModelMemory::Loading { since });
        let model = (self.load)();
        let memory = if model.is_ok() {
            ModelMemory::Loaded
        } else {
            ModelMemory::Broken
        };
        self.set_memory(generation, memory);
        model
    }

    /// The next job; nothing when there was none for long or the worker has restarted, and the thread ends.
    fn next(&self, generation: u64) -> Option<QueuedJob<M>> {
        let mut queue = self.queue.lock();
        let mut is_idle = false;
        while queue.generation == generation {
            if let Some(job) = queue.live.pop_front().or_else(|| queue.batch.pop_front()) {
                queue.show_length();
                return Some(job);
            }
            if is_idle {
                queue.has_thread = false;
                queue.memory = ModelMemory::Unloaded;
                break;
            }
            is_idle = self.arrived.wait_for(&mut queue, self.idle_max).timed_out();
        }
        None
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::sync::atomic::{AtomicU32, Ordering};

    use super::*;

    /// A worker whose model is the number of earlier loads.
    fn counting(idle_max: Duration) -> ModelWorker<u32> {
        let loads = AtomicU32::new(0);
        ModelWorker::new("test", idle_max, move || Ok(loads.fetch_add(1, Ordering::SeqCst)))
    }

    async fn which(worker: &ModelWorker<u32>) -> u32 {
        worker.run(Priority::Live, |model| Ok(*model)).await.unwrap()
    }

    #[tokio::test]
    async fn model_is_loaded_for_the_first_job_and_after_idle_time() {
        let worker = counting(Duration::from_millis(20));
        assert!(!worker.is_awake());
        assert_eq!(which(&worker).await, 0);
        while worker.is_awake() {
            tokio::task::yield_now().await;
        }
        assert_eq!(which(&worker).await, 1);
    }

    #[tokio::test]
    async fn model_is_loaded_again_after_a_panic() {
        let worker = counting(IDLE_MAX);
        assert_eq!(which(&worker).await, 0);
        let panicked = worker.run(Priority::Live, |_| -> Result<(), ModelError> {
            panic!("as asked")
        });
        assert!(matches!(
            panicked.await,
            Err(WorkError::Model(ModelError::Job { job: "test", .. }))
        ));
        assert_eq!(which(&worker).await, 1);
    }

    #[tokio::test]
    async fn a_restart_leaves_a_hung_model_behind_and_keeps_the_waiting_jobs() {
        let worker = counting(IDLE_MAX);
        let (_go, wait) = std::sync::mpsc::sync_channel::<()>(1);
        let (begin, begun) = oneshot::channel();
        let mut hung = std::pin::pin!(worker.run(Priority::Live, move |_| {
            begin.send(()).unwrap();
            Ok(wait.recv())
        }));
        assert!(futures::poll!(&mut hung).is_pending());
        begun.await.unwrap();
        let mut waiting = std::pin::pin!(which(&worker));
        assert!(futures::poll!(&mut waiting).is_pending());
        worker.restart();
        assert_eq!(waiting.await, 1);
    }

    #[tokio::test]
    async fn callers_wait_for_a_model_that_is_loading() {
        let (go, wait) = std::sync::mpsc::sync_channel::<()>(1);
        let wait = Mutex::new(wait);
        let worker = ModelWorker::new("test", IDLE_MAX, move || {
            wait.lock().recv().unwrap();
            Ok(())
        });
        worker.start_loading();
        let late = worker.loaded(Duration::from_millis(20)).await;
        assert!(matches!(
            late,
            Err(WorkError::Model(ModelError::Job { job: "test", .. }))
        ));
        let mut loaded = std::pin::pin!(worker.loaded(Duration::from_secs(60)));
        assert!(futures::poll!(&mut loaded).is_pending());
        go.send(()).unwrap();
        loaded.await.unwrap();
        // A loaded model answers at once.
        worker.loaded(Duration::ZERO).await.unwrap();
    }

    #[tokio::test]
    async fn cancelled_job_makes_room() {
        let worker = ModelWorker::new("test", IDLE_MAX, || Ok(()));
        let (begin, begun) = oneshot::channel();
        let long = worker.run_while_wanted(Priority::Batch, |(), is_wanted| {
            let _ = begin.send(());
            while is_wanted() {
                std::thread::yield_now();
            }
            Ok(())
        });
        tokio::select! {
            done = long => panic!("{done:?} although the caller waits"),
            begun = begun => begun.unwrap(),
        }
        let next = worker.run(Priority::Live, |()| Ok(()));
        tokio::time::timeout(Duration::from_secs(60), next)
            .await
            .unwrap()
            .unwrap();
    }

    #[tokio::test]
    async fn panic_during_loading_is_followed_by_a_retry() {
        let loads = AtomicU32::new(0);
        let worker = ModelWorker::new("test", IDLE_MAX, move || {
            let load = loads.fetch_add(1, Ordering::SeqCst);
            assert!(load > 0, "as asked");
            Ok(load)
        });
        let which = async || worker.run(Priority::Live, |load| Ok(*load)).await;
        assert!(which().await.is_err());
        assert_eq!(which().await.unwrap(), 1);
    }

    #[tokio::test]
    async fn live_jobs_go_first_and_a_full_queue_refuses() {
        let worker = ModelWorker::new("test", IDLE_MAX, || Ok(Vec::new()));
        let (go, wait) = std::sync::mpsc::sync_channel::<()>(1);
        let (begin, begun) = std::sync::mpsc::sync_channel::<()>(1);
        let blocked = worker.run(Priority::Batch, move |_| {
            begin.send(()).unwrap();
            wait.recv().unwrap();
            Ok(())
        });
        let mut blocked = std::pin::pin!(blocked);
        assert!(futures::poll!(&mut blocked).is_pending());
        begun.recv().unwrap();
        let note = |priority, name: &'static str| {
            worker.run(priority, move |done: &mut Vec<&str>| {
                done.push(name);
                Ok(done.clone())
            })
        };
        let mut late = std::pin::pin!(note(Priority::Batch, "file"));
        assert!(futures::poll!(&mut late).is_pending());
        let mut live = std::pin::pin!(note(Priority::Live, "speech"));
        assert!(futures::poll!(&mut live).is_pending());
        let mut waiting = Vec::new();
        for _ in 1..JOBS_WAITING_MAX {
            let mut job = Box::pin(note(Priority::Live, "more"));
            assert!(futures::poll!(&mut job).is_pending());
            waiting.push(job);
        }
        let refused = note(Priority::Live, "too many").await.unwrap_err();
        assert_eq!(refused, WorkError::Overloaded("test"));
        drop(waiting); // cancelled jobs do not run
        go.send(()).unwrap();
        assert_eq!(late.await.unwrap(), ["speech", "file"]);
        blocked.await.unwrap();
    }
}
