//! The ractor shell that runs an actor: takes messages from the mailbox, times and traces their handling,
//! catches errors and panics, and records the exit reason for the supervisor.

use std::panic::AssertUnwindSafe;
use std::sync::Arc;

use futures::FutureExt;
use futures::future::BoxFuture;
use ractor::{ActorProcessingErr, ActorRef, SupervisionEvent};
use tokio::time::Instant;
use troupe_protocol::observe::{DeadLetterReason, ExitReason};
use troupe_protocol::trace::Outcome;

use super::context::{Context, panic_text};
use super::mailbox::{ControlMessage, Envelope, Mailbox, NextAction, WakeSignal};
use super::record::ActorPhase;
use super::{Actor, ActorError, ChildEnded, Message};
use crate::acting;
use crate::trace::TraceStep;

/// Messages handled before control returns to ractor, so that a kill or a child's exit is not delayed.
const MESSAGES_PER_WAKE_MAX: usize = 32;

/// The actor that ractor runs. It is not generic, because ractor's loop is large and would be compiled again
/// for each kind of actor.
#[derive(Clone)]
pub(super) struct ActorAdapter {
    begin_life: Arc<dyn Fn(ActorRef<WakeSignal>) -> Box<dyn AnyLife> + Send + Sync>,
}

impl ActorAdapter {
    /// The factory creates the actor at each start.
    pub(super) fn new<A: Actor>(
        mailbox: Mailbox<A::Message>,
        factory: impl Fn() -> A + Send + Sync + 'static,
    ) -> Self {
        let begin_life = move |myself: ActorRef<WakeSignal>| -> Box<dyn AnyLife> {
            let channel = mailbox.channel();
            channel.record.set_phase(ActorPhase::Starting);
            channel.attach(myself.clone());
            Box::new(Incarnation {
                actor: factory(),
                ctx: Context::new(mailbox.clone(), myself.get_cell()),
            })
        };
        Self {
            begin_life: Arc::new(begin_life),
        }
    }
}

impl ractor::Actor for ActorAdapter {
    type Msg = WakeSignal;
    type State = Box<dyn AnyLife>;
    type Arguments = ();

    async fn pre_start(
        &self,
        myself: ActorRef<WakeSignal>,
        (): (),
    ) -> Result<Self::State, ActorProcessingErr> {
        Ok((self.begin_life)(myself))
    }

    async fn post_start(&self, _: ActorRef<WakeSignal>, life: &mut Self::State) -> HandlerResult {
        life.start().await
    }

    async fn handle(
        &self,
        myself: ActorRef<WakeSignal>,
        _: WakeSignal,
        life: &mut Self::State,
    ) -> HandlerResult {
        life.wake(myself).await
    }

    async fn handle_supervisor_evt(
        &self,
        myself: ActorRef<WakeSignal>,
        event: SupervisionEvent,
        life: &mut Self::State,
    ) -> HandlerResult {
        let (SupervisionEvent::ActorTerminated(child, ..) | SupervisionEvent::ActorFailed(child, _)) = event
        else {
            return Ok(());
        };
        life.child_ended(myself, ChildEnded { life: child.get_id() })
            .await
    }

    async fn post_stop(&self, _: ActorRef<WakeSignal>, life: &mut Self::State) -> HandlerResult {
        life.stop().await;
        Ok(())
    }
}

/// An error terminates the actor.
type HandlerResult = Result<(), ActorProcessingErr>;

/// An [`Incarnation`] of any kind of actor.
pub(super) trait AnyLife: Send {
    fn start(&mut self) -> BoxFuture<'_, HandlerResult>;
    fn wake(&mut self, myself: ActorRef<WakeSignal>) -> BoxFuture<'_, HandlerResult>;
    fn child_ended(
        &mut self,
        myself: ActorRef<WakeSignal>,
        child: ChildEnded,
    ) -> BoxFuture<'_, HandlerResult>;
    fn stop(&mut self) -> BoxFuture<'_, ()>;
}

/// One run of the actor, from a start or restart to its exit.
struct Incarnation<A: Actor> {
    actor: A,
    ctx: Context<A>,
}

impl<A: Actor> AnyLife for Incarnation<A> {
    fn start(&mut self) -> BoxFuture<'_, HandlerResult> {
        Box::pin(async move {
            let channel = self.ctx.mailbox().channel();
            let started = caught(Box::pin(self.actor.started(&self.ctx))).await;
            if let Err(error) = started {
                let error = error.into_text();
                channel.record.failed("started", error.clone());
                return Err(self.fail(ExitReason::StartFailed { error }));
            }
            channel.record.set_phase(ActorPhase::Running);
            channel.begin();
            Ok(())
        })
    }

    fn wake(&mut self, myself: ActorRef<WakeSignal>) -> BoxFuture<'_, HandlerResult> {
        Box::pin(async move {
            let channel = self.ctx.mailbox().channel().clone();
            for _ in 0..MESSAGES_PER_WAKE_MAX {
                match channel.next() {
                    NextAction::Nothing => return Ok(()),
                    NextAction::Drained => channel.record.will_exit(ExitReason::Drained),
                    NextAction::Control(ControlMessage::Stop(reason)) => channel.record.will_exit(reason),
                    NextAction::Control(ControlMessage::Step) => {} // the mailbox is empty
                    NextAction::Control(ControlMessage::Snapshot(reply)) => {
                        let snapshot = self.actor.snapshot();
                        channel.record.keep_snapshot(snapshot.clone());
                        let _ = reply.send(snapshot);
                    }
                    #[cfg(any(test, feature = "testkit"))]
                    NextAction::Control(ControlMessage::Crash(crash)) => {
                        let crashed = caught(Box::pin(async { crash.happen() })).await;
                        self.account_for(crate::testkit::Crash::NAME, crashed)?;
                    }
                    NextAction::Message(envelope) => self.handle_message(envelope).await?,
                }
                if channel.record.pending_exit().is_some() {
                    myself.stop(None);
                    return Ok(());
                }
            }
            let _ = myself.send_message(WakeSignal);
            Ok(())
        })
    }

    fn child_ended(
        &mut self,
        myself: ActorRef<WakeSignal>,
        child: ChildEnded,
    ) -> BoxFuture<'_, HandlerResult> {
        Box::pin(async move {
            let heard = caught(Box::pin(self.actor.child_ended(child, &self.ctx))).await;
            self.account_for("child_ended", heard)?;
            if self.ctx.mailbox().channel().record.pending_exit().is_some() {
                myself.stop(None);
            }
            Ok(())
        })
    }

    fn stop(&mut self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let record = &self.ctx.mailbox().channel().record;
            let reason = record.pending_exit().unwrap_or(ExitReason::Shutdown);
            record.keep_snapshot(self.actor.snapshot());
            self.actor.stopped(&reason).await;
            record.will_exit(reason);
        })
    }
}

impl<A: Actor> Incarnation<A> {
    async fn handle_message(&mut self, envelope: Envelope<A::Message>) -> HandlerResult {
        let channel = self.ctx.mailbox().channel();
        let Envelope {
            message,
            trace,
            acting,
            queued_at,
            deadline,
        } = envelope;
        let name = message.name();
        if deadline.is_some_and(crate::Deadline::is_over) {
            channel
                .system
                .dead_letters()
                .put(&channel.record.path, name, DeadLetterReason::Expired);
            return Ok(());
        }
        let began = Instant::now();
        let waited = began - queued_at;
        channel.record.begin_message(name, began);
        let handler: RunningHandler<'_> = Box::pin(self.actor.handle(message, &self.ctx));
        let handling = acting::within(acting, caught(handler));
        let handled = match trace {
            None => handling.await,
            Some(cause) => {
                let step = TraceStep {
                    actor: &channel.record.path,
                    kind: A::KIND,
                    message: &name,
                    waited,
                };
                let span = channel
                    .system
                    .traces()
                    .begin(cause.correlation_id, Some(cause.span), step);
                span.run(handling, outcome_of).await
            }
        };
        channel
            .record
            .end_message(name, began, waited, trace.map(|trace| trace.correlation_id));
        self.account_for(name, handled)
    }

    /// Records a handler's failure, and returns the error that terminates the actor.
    fn account_for(&self, message: &'static str, handled: Result<(), HandlerFailure>) -> HandlerResult {
        let Err(failure) = handled else { return Ok(()) };
        let reason = failure.into_exit();
        let record = &self.ctx.mailbox().channel().record;
        record.failed(message, reason.to_string());
        Err(self.fail(reason))
    }

    fn fail(&self, reason: ExitReason) -> ActorProcessingErr {
        let record = &self.ctx.mailbox().channel().record;
        // The state may be broken after a panic, but its snapshot still helps to find the cause.
        if let Ok(snapshot) = std::panic::catch_unwind(AssertUnwindSafe(|| self.actor.snapshot())) {
            record.keep_snapshot(snapshot);
        }
        let text = reason.to_string();
        record.will_exit(reason);
        text.into()
    }
}

/// How a handler failed.
enum HandlerFailure {
    Error(ActorError),
    Panic(String),
}

impl HandlerFailure {
    fn into_text(self) -> String {
        match self {
            Self::Error(error) => error.to_string(),
            Self::Panic(text) => text,
        }
    }

    fn into_exit(self) -> ExitReason {
        match self {
            Self::Error(error) => ExitReason::Failed {
                error: error.to_string(),
            },
            Self::Panic(error) => ExitReason::Panicked { error },
        }
    }
}

fn outcome_of(handled: &Result<(), HandlerFailure>) -> Outcome {
    match handled {
        Ok(()) => Outcome::Done,
        Err(HandlerFailure::Error(error)) => Outcome::Failed {
            error: error.to_string(),
        },
        Err(HandlerFailure::Panic(text)) => Outcome::Panicked { error: text.clone() },
    }
}

/// A running method of an actor.
type RunningHandler<'a> = BoxFuture<'a, Result<(), ActorError>>;

async fn caught(handler: RunningHandler<'_>) -> Result<(), HandlerFailure> {
    match AssertUnwindSafe(handler).catch_unwind().await {
        Ok(result) => result.map_err(HandlerFailure::Error),
        Err(panic) => Err(HandlerFailure::Panic(panic_text(panic.as_ref()))),
    }
}
