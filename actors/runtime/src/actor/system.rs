//! What the actors of one node share: the directory, the traces, the dead letters.

use std::fmt::Display;
use std::future::Future;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio::task::JoinHandle;
use troupe_protocol::id::{ActorId, ActorPath, CorrelationId};
use troupe_protocol::observe::ExitReason;
use troupe_protocol::trace::Outcome;

use super::ActorError;
use super::directory::{ActorDirectory, AnyActor};
use super::mailbox::{ControlMessage, Mailbox};
use super::supervisor::{SupervisorMessage, SupervisorSpec};
use crate::dead_letters::DeadLetterBox;
use crate::opaque::OpaqueArc;
use crate::trace::{self, TraceStep, TraceStore};

/// How the runtime of a node behaves.
#[derive(Debug, Clone, Default)]
pub struct SystemConfig {}

/// What the actors of one node share. Cheap to clone; there may be several in one process, as in tests.
#[derive(Clone)]
pub struct System {
    shared: OpaqueArc<SystemState>,
}

struct SystemState {
    directory: ActorDirectory,
    traces: TraceStore,
    dead_letters: DeadLetterBox,
    last_actor_id: AtomicU64,
}

impl std::fmt::Debug for System {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "System({} actors)", self.shared.directory.len())
    }
}

impl System {
    /// A system without actors.
    pub fn new(_: SystemConfig) -> Self {
        Self {
            shared: OpaqueArc::new(SystemState {
                directory: ActorDirectory::default(),
                traces: TraceStore::default(),
                dead_letters: DeadLetterBox::default(),
                last_actor_id: AtomicU64::new(0),
            }),
        }
    }

    /// Every actor of the node.
    pub fn directory(&self) -> &ActorDirectory {
        &self.shared.directory
    }

    pub fn traces(&self) -> &TraceStore {
        &self.shared.traces
    }

    /// The messages that could not be delivered.
    pub fn dead_letters(&self) -> &DeadLetterBox {
        &self.shared.dead_letters
    }

    pub(super) fn next_actor_id(&self) -> ActorId {
        ActorId(self.shared.last_actor_id.fetch_add(1, Ordering::Relaxed) + 1)
    }

    /// Runs a future as the first span of a request: all work that it causes is traced under the correlation
    /// id.
    ///
    /// `kind` is the entry point (`http`, `websocket`), and `title` names the request (`POST /api/v1/ask`).
    /// `outcome_of` derives the span's outcome from the future's output.
    pub async fn trace<F: Future>(
        &self,
        actor: &ActorPath,
        kind: &'static str,
        title: impl Display + Sync,
        correlation_id: CorrelationId,
        future: F,
        outcome_of: impl FnOnce(&F::Output) -> Outcome,
    ) -> F::Output {
        let step = TraceStep {
            actor,
            kind,
            message: &title,
            waited: Duration::ZERO,
        };
        let cause = trace::current().filter(|context| context.correlation_id == correlation_id);
        let span = self
            .traces()
            .begin(correlation_id, cause.map(|context| context.span), step);
        span.run(future, outcome_of).await
    }

    /// Starts the supervision tree.
    pub async fn start(&self, spec: SupervisorSpec) -> Result<Root, ActorError> {
        let mailbox = spec.mailbox();
        let ended = spec.spawn_as_root().await?;
        Ok(Root { mailbox, ended })
    }
}

/// The running supervision tree of a node.
#[derive(Debug)]
pub struct Root {
    mailbox: Mailbox<SupervisorMessage>,
    ended: JoinHandle<()>,
}

impl Root {
    /// Waits until the root supervisor has exited, and returns the reason.
    pub async fn ended(&mut self) -> ExitReason {
        // The task itself never panics: ractor and the cell catch the actors' panics.
        let _ = (&mut self.ended).await;
        let channel = self.mailbox.channel();
        let reason = channel.record.exited();
        channel.close();
        reason
    }

    /// Stops all actors in the reverse order of their start, and waits for their end.
    pub async fn shutdown(mut self) -> ExitReason {
        self.mailbox
            .channel()
            .control(ControlMessage::Stop(ExitReason::Shutdown));
        self.ended().await
    }
}
