//! An actor's access to the runtime: its mailbox, tasks and timers.

use std::future::Future;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::FutureExt;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use tokio::sync::oneshot;
use tokio::task::{AbortHandle, JoinSet};
use troupe_protocol::observe::ExitReason;
use troupe_protocol::trace::{Outcome, TraceContext};

use super::Actor;
use super::directory::AnyActor;
use super::mailbox::Mailbox;
use super::record::ActorRecord;
use super::system::System;
use crate::acting::{self, ActingPrincipal};
use crate::periodic::{Tick, Ticker};
use crate::trace::{self, TraceStep};

/// The runtime's services for one incarnation of an actor, which lasts from a start to its exit.
pub struct Context<A: Actor> {
    mailbox: Mailbox<A::Message>,
    pub(super) life: ractor::ActorCell,
    tasks: OwnedTasks,
}

/// A message that will be sent later.
#[derive(Debug)]
pub struct TimerHandle(AbortHandle);

impl TimerHandle {
    /// Cancels the timer, unless its message has already been sent.
    pub fn cancel(&self) {
        self.0.abort();
    }
}

impl<A: Actor> Context<A> {
    pub(super) fn new(mailbox: Mailbox<A::Message>, life: ractor::ActorCell) -> Self {
        let tasks = OwnedTasks {
            owner: mailbox.channel().to_arc(),
            system: mailbox.channel().system.clone(),
            running: Mutex::new(JoinSet::new()),
        };
        Self { mailbox, life, tasks }
    }

    /// The actor's own mailbox.
    pub fn mailbox(&self) -> &Mailbox<A::Message> {
        &self.mailbox
    }

    /// The node's actors, traces and dead letters.
    pub fn system(&self) -> &System {
        &self.mailbox.channel().system
    }

    /// Spawns a task that is aborted when the actor exits. The task appears in the current message's trace as
    /// a span named `name`. A panic in the task counts as an error of the actor, but does not terminate the
    /// actor.
    pub fn spawn(
        &self,
        name: &'static str,
        future: impl Future<Output = ()> + Send + 'static,
    ) -> AbortHandle {
        self.tasks
            .spawn(trace::current(), acting::current(), name, Box::pin(future))
    }

    /// As [`spawn`](Self::spawn), for work that outlasts the request that started it. The task has no trace
    /// and no acting principal.
    pub fn spawn_untraced(
        &self,
        name: &'static str,
        future: impl Future<Output = ()> + Send + 'static,
    ) -> AbortHandle {
        self.tasks.spawn(None, None, name, Box::pin(future))
    }

    /// Spawns a task and sends its output to the actor, even if the mailbox is full.
    pub fn spawn_to_self(
        &self,
        name: &'static str,
        future: impl Future<Output = A::Message> + Send + 'static,
    ) -> AbortHandle {
        let mailbox = self.mailbox.clone();
        self.spawn(name, async move {
            mailbox.tell_own(future.await);
        })
    }

    /// Sends a message to the actor itself after a delay, even if its mailbox is full. The message carries no
    /// trace context.
    pub fn send_after(&self, delay: Duration, message: A::Message) -> TimerHandle {
        let mailbox = self.mailbox.clone();
        let send = Box::new(move || mailbox.tell_own(message));
        TimerHandle(self.tasks.run_after(delay, send))
    }

    /// Sends a message to the actor itself once per period, until the actor stops. At most one such message
    /// is queued.
    pub fn every(&self, period: Duration, message: fn(Tick) -> A::Message) {
        let mailbox = self.mailbox.clone();
        self.tasks
            .run_every(period, Box::new(move |tick| mailbox.tell_own(message(tick))));
    }

    /// Stops the actor normally after the current message.
    pub fn stop(&self) {
        self.stop_with(ExitReason::Normal);
    }

    pub(super) fn stop_with(&self, reason: ExitReason) {
        self.mailbox.channel().record.will_exit(reason);
    }
}

/// The tasks of one incarnation. They are aborted when the actor exits, so that no task outlives its owner.
///
/// Their futures are boxed, because tokio's code for a task would otherwise be compiled again for each of them.
struct OwnedTasks {
    owner: Arc<dyn AnyActor>,
    system: System,
    running: Mutex<JoinSet<()>>,
}

impl OwnedTasks {
    fn spawn(
        &self,
        cause: Option<TraceContext>,
        acting: Option<ActingPrincipal>,
        name: &'static str,
        future: BoxFuture<'static, ()>,
    ) -> AbortHandle {
        let counted = CountedTask::new(&self.owner);
        let system = self.system.clone();
        let owned = async move {
            let record = counted.owner_record();
            let guarded = AssertUnwindSafe(future).catch_unwind();
            let result = match cause {
                None => guarded.await,
                Some(cause) => {
                    let step = TraceStep {
                        actor: &record.path,
                        kind: "task",
                        message: &name,
                        waited: Duration::ZERO,
                    };
                    let span = system
                        .traces()
                        .begin(cause.correlation_id, Some(cause.span), step);
                    span.run(guarded, |result| match result {
                        Ok(()) => Outcome::Done,
                        Err(panic) => Outcome::Panicked {
                            error: panic_text(panic.as_ref()),
                        },
                    })
                    .await
                }
            };
            if let Err(panic) = result {
                record.failed(name, format!("internal error: {}", panic_text(panic.as_ref())));
            }
        };
        self.add(acting::within(acting, owned))
    }

    fn run_after(&self, delay: Duration, action: Box<dyn FnOnce() + Send>) -> AbortHandle {
        self.add(async move {
            tokio::time::sleep(delay).await;
            action();
        })
    }

    fn run_every(&self, period: Duration, action: Box<dyn Fn(Tick) + Send>) {
        self.add(async move {
            let mut ticker = Ticker::new(period);
            loop {
                ticker.tick().await;
                let (round, ended) = oneshot::channel();
                action(Tick { _round: round });
                let _ = ended.await;
            }
        });
    }

    fn add(&self, task: impl Future<Output = ()> + Send + 'static) -> AbortHandle {
        let mut running = self.running.lock();
        while running.try_join_next().is_some() {}
        running.spawn(task)
    }
}

/// Counts a task for as long as it exists, however it ends.
struct CountedTask(Arc<dyn AnyActor>);

impl CountedTask {
    fn new(owner: &Arc<dyn AnyActor>) -> Self {
        owner.record().tasks.fetch_add(1, Ordering::Relaxed);
        Self(Arc::clone(owner))
    }

    fn owner_record(&self) -> &ActorRecord {
        self.0.record()
    }
}

impl Drop for CountedTask {
    fn drop(&mut self) {
        self.owner_record().tasks.fetch_sub(1, Ordering::Relaxed);
    }
}

/// The message of a panic.
pub(super) fn panic_text(panic: &(dyn std::any::Any + Send)) -> String {
    let text = panic.downcast_ref::<&str>().map(|text| (*text).to_owned());
    text.or_else(|| panic.downcast_ref::<String>().cloned())
        .unwrap_or_else(|| "panic without a message".to_owned())
}
