//! One model, wherever it runs.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures::future::BoxFuture;
use serde::Serialize;
use serde::de::DeserializeOwned;
use troupe_protocol::id::NodeId;
use troupe_protocol::routing::{ModelState, ModelStatus};
use troupe_protocol::trace::Outcome;
use troupe_runtime::{Mailbox, trace};

use super::choice::{self, CandidateNode};
use super::wire::{self, Refusal};
use super::{ModelOffer, ModelPool};
use crate::files::{InstalledModel, MissingFiles, ModelRequirement};
use crate::onnx::ModelError;
use crate::worker::{IDLE_MAX, ModelMessage, ModelWorker, Priority, WorkError, WorkerStatus};

/// How long a node that did not respond is asked last.
const SILENCE_PENALTY: Duration = Duration::from_secs(5);
/// How long a background job yields to requests for which people wait. It then runs, so that it ends on a busy node too.
const YIELD_MAX: Duration = Duration::from_secs(2);

/// A loaded model, and the request that it answers.
pub(crate) trait Model: Sized + 'static {
    /// Its encoding is released, as is that of the output. Cheap to clone.
    type Input: Serialize + DeserializeOwned + Clone + Send + Sync + 'static;
    type Output: Serialize + DeserializeOwned + Send + 'static;

    /// How long it stays in memory without a job.
    const IDLE_MAX: Duration = IDLE_MAX;
    /// Whether background jobs yield to its live requests. A stream of tiny ones would stop them for no gain.
    const IS_URGENT: bool = true;
    /// Whether its batch jobs yield to the live requests of all models.
    const IS_BACKGROUND: bool = false;

    fn answer(
        runner: &JobRunner<'_, Self>,
        input: Self::Input,
    ) -> impl Future<Output = Result<Self::Output, WorkError>> + Send;
}

/// Runs the jobs of one request on this node.
pub(crate) struct JobRunner<'a, M> {
    worker: &'a ModelWorker<M>,
    pool: &'a ModelPool,
    pub priority: Priority,
}

impl<M: Model> JobRunner<'_, M> {
    /// The job can check whether the caller still waits, and end early.
    pub async fn run<T: Send + 'static>(
        &self,
        job: impl FnOnce(&mut M, &dyn Fn() -> bool) -> Result<T, ModelError> + Send + 'static,
    ) -> Result<T, WorkError> {
        if M::IS_BACKGROUND && self.priority == Priority::Batch {
            let mut urgent = self.pool.0.urgent_requests.subscribe();
            let _ = tokio::time::timeout(YIELD_MAX, urgent.wait_for(|requests| *requests == 0)).await;
        }
        self.worker.run_while_wanted(self.priority, job).await
    }
}

/// A model of this node, whatever its type.
pub(super) trait AnyModel: Send + Sync {
    fn requirement(&self) -> ModelRequirement;
    fn status(&self) -> WorkerStatus;
    fn offer(&self) -> ModelOffer;
    fn report_to(&self, actor: Mailbox<ModelMessage>);
    fn restart(&self);
    fn load(&self, within: Duration) -> BoxFuture<'_, Result<(), WorkError>>;
    fn serve<'a>(&'a self, pool: &'a ModelPool, request: Bytes) -> BoxFuture<'a, Option<Bytes>>;
}

struct LocalModel<M> {
    wanted: ModelRequirement,
    worker: ModelWorker<M>,
    live_requests: AtomicU32,
    batch_requests: AtomicU32,
    /// Whether its next actor is to load it at once.
    was_resident: AtomicBool,
}

/// Runs its closure when it is dropped, so that a cancelled request is counted out.
struct AtEnd<F: FnMut()>(F);

impl<F: FnMut()> Drop for AtEnd<F> {
    fn drop(&mut self) {
        (self.0)();
    }
}

impl<M: Model> LocalModel<M> {
    async fn answer(
        &self,
        pool: &ModelPool,
        input: M::Input,
        priority: Priority,
    ) -> Result<M::Output, WorkError> {
        let (requests, urgent) = match priority {
            Priority::Live => (&self.live_requests, u32::from(M::IS_URGENT)),
            Priority::Batch => (&self.batch_requests, 0),
        };
        requests.fetch_add(1, Ordering::Relaxed);
        pool.0.urgent_requests.send_modify(|requests| *requests += urgent);
        pool.0.load.send_replace(());
        let _counted = AtEnd(|| {
            requests.fetch_sub(1, Ordering::Relaxed);
            pool.0.urgent_requests.send_modify(|requests| *requests -= urgent);
            pool.0.load.send_replace(());
        });
        let runner = JobRunner {
            worker: &self.worker,
            pool,
            priority,
        };
        let answering = M::answer(&runner, input);
        let Some((node, cause)) = pool.0.node.get().zip(trace::current()) else {
            return answering.await;
        };
        let outcome_of = |answer: &Result<M::Output, WorkError>| match answer {
            Ok(_) => Outcome::Done,
            Err(error) => Outcome::Failed {
                error: error.code().to_string(),
            },
        };
        let actor = node.path.child(self.wanted.folder);
        node.system
            .trace(
                &actor,
                "model",
                self.worker.name(),
                cause.correlation_id,
                answering,
                outcome_of,
            )
            .await
    }
}

impl<M: Model> AnyModel for LocalModel<M> {
    fn requirement(&self) -> ModelRequirement {
        self.wanted
    }

    fn status(&self) -> WorkerStatus {
        self.worker.status()
    }

    fn offer(&self) -> ModelOffer {
        let status = self.worker.status();
        ModelOffer {
            live_requests: self.live_requests.load(Ordering::Relaxed),
            batch_requests: self.batch_requests.load(Ordering::Relaxed),
            // Rounded, so that not every job changes the offer.
            job_ms: u32::from(u16::try_from(status.job_time.as_millis()).unwrap_or(u16::MAX))
                .next_power_of_two(),
            is_loaded: status.is_loaded,
            is_broken: status.is_broken,
        }
    }

    fn report_to(&self, actor: Mailbox<ModelMessage>) {
        self.worker.report_to(actor);
        if self.was_resident.swap(false, Ordering::Relaxed) {
            self.worker.start_loading();
        }
    }

    fn restart(&self) {
        let is_resident = M::IDLE_MAX == Duration::MAX && self.worker.status().is_loaded;
        self.was_resident.fetch_or(is_resident, Ordering::Relaxed);
        self.worker.restart();
    }

    fn load(&self, within: Duration) -> BoxFuture<'_, Result<(), WorkError>> {
        Box::pin(self.worker.loaded(within))
    }

    fn serve<'a>(&'a self, pool: &'a ModelPool, request: Bytes) -> BoxFuture<'a, Option<Bytes>> {
        Box::pin(async move {
            let (priority, input): (Priority, M::Input) = wire::decode(&request)?;
            drop(request);
            let answer = self.answer(pool, input, priority).await;
            wire::encode(&answer.map_err(|error| Refusal::from(&error)))
        })
    }
}

/// The handle to a model; cheap to clone.
pub(crate) struct PooledModel<M> {
    pool: ModelPool,
    local: Arc<LocalModel<M>>,
}

impl<M> Clone for PooledModel<M> {
    fn clone(&self) -> Self {
        Self {
            pool: self.pool.clone(),
            local: Arc::clone(&self.local),
        }
    }
}

impl<M: Model> PooledModel<M> {
    /// Adds a model to the pool. `job` is what errors call its work.
    pub fn new(
        pool: &ModelPool,
        job: &'static str,
        wanted: ModelRequirement,
        load: impl Fn(&InstalledModel) -> Result<M, ModelError> + Send + Sync + 'static,
    ) -> Self {
        let folders = pool.folders().to_vec();
        let local = Arc::new(LocalModel {
            wanted,
            worker: ModelWorker::new(job, M::IDLE_MAX, move || load(&wanted.find(&folders)?)),
            live_requests: AtomicU32::new(0),
            batch_requests: AtomicU32::new(0),
            was_resident: AtomicBool::new(false),
        });
        pool.0
            .models
            .lock()
            .insert(wanted.folder, Arc::clone(&local) as Arc<dyn AnyModel>);
        Self {
            pool: pool.clone(),
            local,
        }
    }

    pub fn pool(&self) -> &ModelPool {
        &self.pool
    }

    /// The thread of this node, which may lack the files.
    pub fn worker(&self) -> &ModelWorker<M> {
        &self.local.worker
    }

    /// # Errors
    /// When this node lacks the files.
    pub fn find_here(&self) -> Result<InstalledModel, MissingFiles> {
        self.local.wanted.find(self.pool.folders())
    }

    /// The names of the other running nodes that have it.
    pub fn other_nodes(&self) -> Vec<String> {
        self.pool.nodes_with(self.local.wanted, false)
    }

    /// Whether any running node has it.
    pub fn is_there(&self) -> bool {
        self.pool.has(self.local.wanted)
    }

    /// # Errors
    /// When no running node has it.
    pub fn require(&self) -> Result<(), MissingFiles> {
        match self.find_here() {
            Err(mut missing) if self.other_nodes().is_empty() => {
                missing.lost_node = self.pool.nodes_with(self.local.wanted, true).pop();
                Err(missing)
            }
            _ => Ok(()),
        }
    }

    /// Where it is, or what is missing.
    pub fn status(&self) -> ModelStatus {
        let wanted = self.local.wanted;
        match (self.find_here(), self.require()) {
            (Ok(_), _) => wanted.status(self.pool.folders()),
            (_, Err(missing)) => missing.into(),
            _ => ModelStatus::new(
                ModelState::Ready,
                format!(
                    "{}: {} on {}",
                    wanted.job,
                    wanted.folder,
                    self.other_nodes().join(", ")
                ),
            ),
        }
    }

    /// Has the node that will be soonest answer a request.
    ///
    /// # Errors
    /// When the model fails on this input; otherwise the failure of the last node.
    pub async fn run(&self, input: M::Input, priority: Priority) -> Result<M::Output, WorkError> {
        let mut failure = None;
        for CandidateNode { node, .. } in self.candidates(priority) {
            let answer = match node {
                None => self.local.answer(&self.pool, input.clone(), priority).await,
                Some(node) => self.run_at(node, &input, priority).await,
            };
            match answer {
                Err(error) if !matches!(Refusal::from(&error), Refusal::Failed(_)) => failure = Some(error),
                answer => return answer,
            }
        }
        self.require().map_err(ModelError::from)?;
        // Without a failure, a node has only just got the model.
        Err(failure.unwrap_or(WorkError::Overloaded(self.worker().name())))
    }

    fn candidates(&self, priority: Priority) -> Vec<CandidateNode> {
        let name = self.local.wanted.folder;
        let mut candidates = Vec::new();
        if self.worker().status().is_loaded || self.find_here().is_ok() {
            candidates.push(CandidateNode {
                node: None,
                offer: self.local.offer(),
                round_trip: Duration::ZERO,
                is_silent: false,
            });
        }
        let Some(parts) = self.pool.0.node.get() else {
            return candidates;
        };
        for (node, other) in self
            .pool
            .0
            .others
            .lock()
            .iter()
            .filter(|(_, other)| !other.is_down)
        {
            let Some(mut offer) = other.offers.get(name).copied() else {
                continue;
            };
            let sent = other.requests.get(name).copied().unwrap_or_default();
            let unreported = sent.saturating_sub(offer.live_requests + offer.batch_requests);
            match priority {
                Priority::Live => offer.live_requests += unreported,
                Priority::Batch => offer.batch_requests += unreported,
            }
            candidates.push(CandidateNode {
                node: Some(*node),
                offer,
                round_trip: parts.peers.round_trip_to(*node),
                is_silent: other.failed_at.is_some_and(|at| at.elapsed() < SILENCE_PENALTY),
            });
        }
        fastrand::shuffle(&mut candidates);
        choice::sort(&mut candidates, priority);
        candidates
    }

    async fn run_at(
        &self,
        node: NodeId,
        input: &M::Input,
        priority: Priority,
    ) -> Result<M::Output, WorkError> {
        let name = self.local.wanted.folder;
        let job = self.worker().name();
        let unavailable = |reason: String| WorkError::Unavailable {
            job,
            node: self.pool.name_of(node).unwrap_or_else(|| node.to_string()),
            reason,
        };
        let (Some(parts), Some(request)) = (self.pool.0.node.get(), wire::encode(&(priority, input))) else {
            return Err(unavailable("the request cannot be sent".to_owned()));
        };
        let count = |change: i32| {
            if let Some(other) = self.pool.0.others.lock().get_mut(&node) {
                let requests = other.requests.entry(name).or_default();
                *requests = requests.saturating_add_signed(change);
            }
        };
        count(1);
        let _counted = AtEnd(|| count(-1));
        let response = parts.peers.send(node, name, request).await;
        if let Some(other) = self.pool.0.others.lock().get_mut(&node) {
            other.failed_at = response.is_err().then(Instant::now);
        }
        match wire::decode(&response.map_err(unavailable)?) {
            Some(Ok(output)) => Ok(output),
            Some(Err(Refusal::Overloaded)) => Err(WorkError::Overloaded(job)),
            Some(Err(Refusal::Failed(reason))) => Err(ModelError::Job { job, reason }.into()),
            Some(Err(Refusal::Unavailable(reason))) => Err(unavailable(reason)),
            None => Err(unavailable("its response cannot be read".to_owned())),
        }
    }
}
