//! What a supervisor starts.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::future::BoxFuture;
use parking_lot::Mutex;
use tokio::task::JoinHandle;
use troupe_protocol::id::ActorPath;
use troupe_protocol::retry::Backoff;

use super::state::{RESTART_BACKOFF, RestartIntensity, RestartPolicy, RestartStrategy};
use super::{Supervisor, SupervisorHandle, SupervisorMessage};
use crate::actor::cell::ActorAdapter;
use crate::actor::directory::AnyActor;
use crate::actor::mailbox::{MESSAGES_MAX, Mailbox};
use crate::actor::record::ActorRecord;
use crate::actor::system::System;
use crate::actor::{Actor, ActorError};

/// Default time for a child to finish its current message when it is stopped.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);

/// A spawned incarnation of an actor.
pub(crate) struct SpawnedActor {
    pub life: ractor::ActorCell,
    pub ended: JoinHandle<()>,
}

/// How to start and restart a child.
#[derive(Clone)]
pub struct ChildSpec {
    pub(super) port: Arc<dyn AnyActor>,
    pub(super) system: System,
    pub(super) restart: RestartPolicy,
    pub(super) stop_within: Duration,
    /// The actor's kind, and whether it supervises.
    kind: (&'static str, bool),
    cell: ActorAdapter,
}

impl std::fmt::Debug for ChildSpec {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "ChildSpec({}, {:?})", self.path(), self.restart)
    }
}

impl ChildSpec {
    /// An actor with this mailbox. The factory creates it at each start. The default restart policy is
    /// [`RestartPolicy::Permanent`].
    pub fn actor<A: Actor>(
        mailbox: Mailbox<A::Message>,
        factory: impl Fn() -> A + Send + Sync + 'static,
    ) -> Self {
        let channel = mailbox.channel().to_arc();
        let system = channel.system.clone();
        Self {
            port: channel,
            system,
            restart: RestartPolicy::Permanent,
            stop_within: STOP_TIMEOUT,
            kind: (A::KIND, A::SUPERVISES),
            cell: ActorAdapter::new(mailbox, factory),
        }
    }

    /// A supervisor with its own children.
    pub fn supervisor(spec: SupervisorSpec) -> Self {
        let SupervisorSpec { mailbox, shared } = spec;
        // A supervisor may have many children to stop, one after the other.
        Self::actor(mailbox, move || Supervisor::new(Arc::clone(&shared))).stop_within(STOP_TIMEOUT * 6)
    }

    /// Sets when the child is restarted.
    #[must_use]
    pub fn restart(mut self, restart: RestartPolicy) -> Self {
        self.restart = restart;
        self
    }

    /// Time to finish the current message when the child is stopped; then it is killed.
    #[must_use]
    pub fn stop_within(mut self, time: Duration) -> Self {
        self.stop_within = time;
        self
    }

    /// The child's path in the supervision tree.
    pub fn path(&self) -> &ActorPath {
        &self.record().path
    }

    pub(super) fn record(&self) -> &ActorRecord {
        self.port.record()
    }

    pub(super) async fn spawn(
        &self,
        supervisor: Option<ractor::ActorCell>,
    ) -> Result<SpawnedActor, ActorError> {
        self.system.directory().revive(&self.port);
        if !self.record().exits().is_empty() {
            self.record().metrics.restarts.fetch_add(1, Ordering::Relaxed);
        }
        self.record().kind.get_or_init(|| self.kind);
        spawn_cell(self.cell.clone(), supervisor).await
    }
}

/// Boxed, so that ractor's loop is compiled in this crate alone.
fn spawn_cell(
    cell: ActorAdapter,
    supervisor: Option<ractor::ActorCell>,
) -> BoxFuture<'static, Result<SpawnedActor, ActorError>> {
    Box::pin(async move {
        let spawned = match supervisor {
            Some(supervisor) => ractor::Actor::spawn_linked(None, cell, (), supervisor).await,
            None => ractor::Actor::spawn(None, cell, ()).await,
        };
        let (life, ended) = spawned?;
        Ok(SpawnedActor {
            life: life.get_cell(),
            ended,
        })
    })
}

/// The state that survives a supervisor's restart, including the children that were added while it ran.
pub(super) struct SupervisorContext {
    pub strategy: RestartStrategy,
    pub intensity: RestartIntensity,
    pub backoff: Backoff,
    pub stops_together: bool,
    pub children: Mutex<Vec<ChildSpec>>,
}

/// A supervisor and its children, before the start.
pub struct SupervisorSpec {
    mailbox: Mailbox<SupervisorMessage>,
    shared: Arc<SupervisorContext>,
}

impl std::fmt::Debug for SupervisorSpec {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "SupervisorSpec({})", self.mailbox.path())
    }
}

impl SupervisorSpec {
    /// A supervisor at this path: one-for-one, with the default intensity and back-off, without children.
    pub fn new(system: &System, path: ActorPath) -> Self {
        let shared = SupervisorContext {
            strategy: RestartStrategy::OneForOne,
            intensity: RestartIntensity::default(),
            backoff: RESTART_BACKOFF,
            stops_together: false,
            children: Mutex::new(Vec::new()),
        };
        Self {
            mailbox: Mailbox::new(system, path, MESSAGES_MAX),
            shared: Arc::new(shared),
        }
    }

    /// Sets which children are restarted together.
    #[must_use]
    pub fn strategy(self, strategy: RestartStrategy) -> Self {
        self.with(|shared| shared.strategy = strategy)
    }

    /// Sets the limit on restarts.
    #[must_use]
    pub fn intensity(self, intensity: RestartIntensity) -> Self {
        self.with(|shared| shared.intensity = intensity)
    }

    /// Sets the delay before a restart.
    #[must_use]
    pub fn backoff(self, backoff: Backoff) -> Self {
        self.with(|shared| shared.backoff = backoff)
    }

    /// Makes the supervisor stop all children concurrently when it stops. For children that are independent,
    /// and may each be slow to stop.
    #[must_use]
    pub fn stops_together(self) -> Self {
        self.with(|shared| shared.stops_together = true)
    }

    /// Adds a child. Children start in the order in which they were added, and stop in reverse order.
    #[must_use]
    pub fn child(self, child: ChildSpec) -> Self {
        self.shared.children.lock().push(child);
        self
    }

    /// A handle that starts and stops children while the supervisor runs.
    pub fn handle(&self) -> SupervisorHandle {
        SupervisorHandle {
            mailbox: self.mailbox.clone(),
        }
    }

    fn with(mut self, change: impl FnOnce(&mut SupervisorContext)) -> Self {
        if let Some(shared) = Arc::get_mut(&mut self.shared) {
            change(shared);
        }
        self
    }

    pub(crate) fn mailbox(&self) -> Mailbox<SupervisorMessage> {
        self.mailbox.clone()
    }

    pub(crate) async fn spawn_as_root(self) -> Result<JoinHandle<()>, ActorError> {
        let root = ChildSpec::supervisor(self);
        Ok(root.spawn(None).await?.ended)
    }
}
