//! Bounded mailboxes, and requests with a deadline.
//!
//! ractor's own mailboxes are unbounded and cannot be inspected, so messages are queued here and ractor only
//! carries a wake-up signal: at most one at a time, sent when an idle actor has work.

use std::collections::VecDeque;
use std::future::Future;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use arc_swap::ArcSwapOption;
use parking_lot::Mutex;
use tokio::sync::oneshot;
use tokio::time::Instant;
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::id::ActorPath;
use troupe_protocol::observe::{DeadLetterReason, ExitReason, WaitingMessage};
use troupe_protocol::trace::TraceContext;

use super::Message;
use super::directory::AnyActor;
use super::record::ActorRecord;
use super::system::System;
use crate::acting::{self, ActingPrincipal};
use crate::deadline::Deadline;
use crate::opaque::OpaqueArc;
use crate::trace;

/// The default capacity of a mailbox, in messages.
pub const MESSAGES_MAX: u32 = 1_024;
/// The pause before a message is sent again to a full mailbox.
const TELL_AGAIN: Duration = Duration::from_millis(20);

/// An actor's address. It is cheap to clone, is created before the actor starts, and stays valid across
/// restarts.
pub struct Mailbox<M: Message> {
    channel: OpaqueArc<MailboxChannel<M>>,
}

impl<M: Message> Clone for Mailbox<M> {
    fn clone(&self) -> Self {
        Self {
            channel: self.channel.clone(),
        }
    }
}

impl<M: Message> std::fmt::Debug for Mailbox<M> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Mailbox({})", self.path())
    }
}

/// Why a message was not accepted.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SendError {
    /// The mailbox is full.
    #[error("component {actor} is overloaded ({messages_max} messages are waiting); retry later")]
    Overloaded {
        actor: ActorPath,
        /// The mailbox's capacity.
        messages_max: u32,
    },
    /// The actor has ended, or is draining.
    #[error("component {actor} of this node has stopped; retry later")]
    Stopped { actor: ActorPath },
}

/// Why a request got no reply.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum AskError {
    /// The mailbox is full.
    #[error("component {actor} is overloaded ({messages_max} messages are waiting); retry later")]
    Overloaded {
        actor: ActorPath,
        /// The mailbox's capacity.
        messages_max: u32,
    },
    /// The actor has ended, or is draining.
    #[error("component {actor} of this node has stopped; retry later")]
    Stopped { actor: ActorPath },
    #[error("component {actor} did not respond in time (message: {message}); retry later")]
    DeadlineExceeded { actor: ActorPath, message: &'static str },
    /// The actor crashed, or dropped the request.
    #[error("component {actor} failed during the request (message: {message}); retry later")]
    NoReply { actor: ActorPath, message: &'static str },
}

impl From<SendError> for AskError {
    fn from(error: SendError) -> Self {
        match error {
            SendError::Overloaded { actor, messages_max } => Self::Overloaded { actor, messages_max },
            SendError::Stopped { actor } => Self::Stopped { actor },
        }
    }
}

impl Coded for SendError {
    fn code(&self) -> Code {
        match self {
            Self::Overloaded { .. } => Code::ActorOverloaded,
            Self::Stopped { .. } => Code::ActorStopped,
        }
    }
}

impl Coded for AskError {
    fn code(&self) -> Code {
        match self {
            Self::Overloaded { .. } => Code::ActorOverloaded,
            Self::Stopped { .. } => Code::ActorStopped,
            Self::DeadlineExceeded { .. } => Code::DeadlineExceeded,
            Self::NoReply { .. } => Code::ActorFailed,
        }
    }
}

/// The reply channel of a request. Dropping it tells the caller that no reply will come.
#[derive(Debug)]
pub struct Reply<T>(oneshot::Sender<T>);

impl<T> Reply<T> {
    /// A reply channel and its receiver; for tests and for replies outside of [`Mailbox::ask`].
    pub fn channel() -> (Self, oneshot::Receiver<T>) {
        let (sender, receiver) = oneshot::channel();
        (Self(sender), receiver)
    }

    /// Sends the reply. It is discarded if the caller no longer waits.
    pub fn send(self, answer: T) {
        let _ = self.0.send(answer);
    }

    /// Whether the caller no longer waits for the answer.
    pub fn is_abandoned(&self) -> bool {
        self.0.is_closed()
    }

    /// Completes when the caller no longer waits for the answer.
    pub async fn abandoned(&mut self) {
        self.0.closed().await;
    }
}

impl<M: Message> Mailbox<M> {
    /// A mailbox for the actor at `path`, for at most `messages_max` waiting messages.
    pub fn new(system: &System, path: ActorPath, messages_max: u32) -> Self {
        let channel = Arc::new(MailboxChannel {
            record: ActorRecord::new(system.next_actor_id(), path, messages_max),
            system: system.clone(),
            queue: Mutex::new(MessageQueue {
                messages: VecDeque::new(),
                controls: VecDeque::new(),
                gate: MailboxState::Open,
            }),
            scheduled: AtomicBool::new(false),
            life: ArcSwapOption::empty(),
        });
        system
            .directory()
            .enter(Arc::clone(&channel) as Arc<dyn AnyActor>);
        Self {
            channel: channel.into(),
        }
    }

    /// The actor's path in the supervision tree.
    pub fn path(&self) -> &ActorPath {
        &self.channel.record.path
    }

    /// Puts a message into the mailbox.
    ///
    /// # Errors
    /// Fails at once: [`SendError::Overloaded`] if the mailbox is full, [`SendError::Stopped`] if the actor
    /// has stopped or is draining.
    pub fn tell(&self, message: M) -> Result<(), SendError> {
        self.channel
            .push(Envelope::new(message, None), CapacityCheck::Bounded)
    }

    /// As [`tell`](Self::tell), but waits while the mailbox is full: for messages that no later one replaces.
    pub async fn tell_surely(&self, message: impl Fn() -> M) {
        while let Err(SendError::Overloaded { .. }) = self.tell(message()) {
            tokio::time::sleep(TELL_AGAIN).await;
        }
    }

    /// Queues a message from the actor's own task or timer, even if the mailbox is full: the actor would wait
    /// for ever for a rejected one. Their number is bounded by the tasks and timers that the actor has
    /// started.
    pub(super) fn tell_own(&self, message: M) {
        // This fails only for an actor that has stopped or is draining; the message is then a dead letter.
        let _ = self
            .channel
            .push(Envelope::new(message, None), CapacityCheck::Always);
    }

    /// Sends a request and waits for the reply, until the deadline at most.
    pub fn ask<T: Send>(
        &self,
        question: impl FnOnce(Reply<T>) -> M,
        deadline: Deadline,
    ) -> impl Future<Output = Result<T, AskError>> + Send {
        let (reply, answer) = Reply::channel();
        let message = question(reply);
        let name = message.name();
        let sent = self
            .channel
            .push(Envelope::new(message, Some(deadline)), CapacityCheck::Bounded);
        let actor = self.path().clone();
        async move {
            sent?;
            match tokio::time::timeout_at(deadline.instant(), answer).await {
                Ok(Ok(answer)) => Ok(answer),
                Ok(Err(_)) => Err(AskError::NoReply { actor, message: name }),
                Err(_) => Err(AskError::DeadlineExceeded { actor, message: name }),
            }
        }
    }

    /// Counts a call that used the actor's connection without a message.
    pub fn count_call(&self, has_failed: bool) {
        let metrics = &self.channel.record.metrics;
        metrics.calls.fetch_add(1, Ordering::Relaxed);
        if has_failed {
            metrics.calls_failed.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// For an actor with a thread of its own: the console shows the jobs that wait for that thread as waiting messages.
    pub fn set_jobs_waiting(&self, jobs: u32) {
        self.channel
            .record
            .metrics
            .jobs_waiting
            .store(jobs, Ordering::Relaxed);
    }

    /// Counts a job of that thread, which has just ended, as a handled message.
    pub fn count_job(&self, name: &'static str, took: Duration, waited: Duration) {
        self.channel
            .record
            .end_message(name, Instant::now() - took, waited, None);
    }

    pub(super) fn channel(&self) -> &OpaqueArc<MailboxChannel<M>> {
        &self.channel
    }
}

/// A queued message with its metadata.
pub(super) struct Envelope<M> {
    pub message: M,
    pub trace: Option<TraceContext>,
    pub acting: Option<ActingPrincipal>,
    pub queued_at: Instant,
    pub deadline: Option<Deadline>,
}

impl<M> Envelope<M> {
    fn new(message: M, deadline: Option<Deadline>) -> Self {
        Self {
            message,
            trace: trace::current(),
            acting: acting::current(),
            queued_at: Instant::now(),
            deadline,
        }
    }
}

/// A message from the runtime itself, which is handled before all queued messages.
pub(super) enum ControlMessage {
    Snapshot(oneshot::Sender<serde_json::Value>),
    Stop(ExitReason),
    /// Handle the oldest message, also while suspended.
    Step,
    #[cfg(any(test, feature = "testkit"))]
    Crash(crate::testkit::Crash),
}

/// Whether a mailbox accepts messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum MailboxState {
    Open,
    /// New messages are rejected; queued ones are still handled.
    Draining,
    Closed,
}

/// Whether the mailbox's capacity applies to a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum CapacityCheck {
    /// The message is rejected if the mailbox is full.
    Bounded,
    Always,
}

struct MessageQueue<M> {
    messages: VecDeque<Envelope<M>>,
    controls: VecDeque<ControlMessage>,
    gate: MailboxState,
}

/// The only message that ractor carries: the actor has work.
#[derive(Debug)]
pub(super) struct WakeSignal;
impl ractor::Message for WakeSignal {}

/// What an actor is to do next.
pub(super) enum NextAction<M> {
    Control(ControlMessage),
    Message(Envelope<M>),
    /// The mailbox is draining, and is now empty.
    Drained,
    /// Wait for the next wake-up.
    Nothing,
}

/// The mailbox itself, shared by its senders, the actor and the directory.
pub(super) struct MailboxChannel<M: Message> {
    pub record: ActorRecord,
    pub system: System,
    queue: Mutex<MessageQueue<M>>,
    /// Whether a wake-up is pending or the actor is running. No further wake-up is needed then.
    scheduled: AtomicBool,
    life: ArcSwapOption<ractor::ActorRef<WakeSignal>>,
}

impl<M: Message> MailboxChannel<M> {
    fn push(&self, envelope: Envelope<M>, room: CapacityCheck) -> Result<(), SendError> {
        let name = envelope.message.name();
        let refused = {
            let mut queue = self.queue.lock();
            if queue.gate != MailboxState::Open {
                Some(DeadLetterReason::Stopped)
            } else if room == CapacityCheck::Bounded
                && queue.messages.len() >= self.record.messages_max as usize
            {
                Some(DeadLetterReason::Overloaded)
            } else {
                queue.messages.push_back(envelope);
                None
            }
        };
        let Some(reason) = refused else {
            self.wake();
            return Ok(());
        };
        self.system.dead_letters().put(&self.record.path, name, reason);
        let actor = self.record.path.clone();
        if reason == DeadLetterReason::Stopped {
            return Err(SendError::Stopped { actor });
        }
        self.record.metrics.overloaded.fetch_add(1, Ordering::Relaxed);
        Err(SendError::Overloaded {
            actor,
            messages_max: self.record.messages_max,
        })
    }

    pub(super) fn wake(&self) {
        if self.scheduled.swap(true, Ordering::AcqRel) {
            return;
        }
        if let Some(life) = self.life.load().as_ref() {
            let _ = life.send_message(WakeSignal);
        }
    }

    /// The actor's next action. After [`NextAction::Nothing`] the actor may go idle: any later message wakes
    /// it.
    pub(super) fn next(&self) -> NextAction<M> {
        loop {
            let next = self.take();
            if !matches!(next, NextAction::Nothing) {
                return next;
            }
            // Clear the flag, then check again: a sender in between saw the flag set, and sent no wake-up.
            self.scheduled.store(false, Ordering::Release);
            if !self.has_work() || self.scheduled.swap(true, Ordering::AcqRel) {
                return NextAction::Nothing;
            }
        }
    }

    fn take(&self) -> NextAction<M> {
        let mut queue = self.queue.lock();
        if let Some(control) = queue.controls.pop_front() {
            let stepped = matches!(control, ControlMessage::Step).then(|| queue.messages.pop_front());
            return stepped
                .flatten()
                .map_or(NextAction::Control(control), NextAction::Message);
        }
        if self.record.is_suspended() {
            return NextAction::Nothing;
        }
        match queue.messages.pop_front() {
            Some(envelope) => NextAction::Message(envelope),
            None if queue.gate == MailboxState::Draining => NextAction::Drained,
            None => NextAction::Nothing,
        }
    }

    fn has_work(&self) -> bool {
        let queue = self.queue.lock();
        let message_due = !queue.messages.is_empty() || queue.gate == MailboxState::Draining;
        !queue.controls.is_empty() || (message_due && !self.record.is_suspended())
    }

    /// Opens the mailbox for a new incarnation, which gets all wake-ups from now on.
    pub(super) fn attach(&self, life: ractor::ActorRef<WakeSignal>) {
        self.queue.lock().gate = MailboxState::Open;
        self.life.store(Some(Arc::new(life)));
    }

    /// Lets an incarnation that has rebuilt its state begin with the queued messages.
    pub(super) fn begin(&self) {
        self.scheduled.store(false, Ordering::Release);
        self.wake();
    }
}

impl<M: Message> AnyActor for MailboxChannel<M> {
    fn record(&self) -> &ActorRecord {
        &self.record
    }

    fn depth(&self) -> (u32, Option<Instant>) {
        let queue = self.queue.lock();
        (
            queue.messages.len() as u32,
            queue.messages.front().map(|envelope| envelope.queued_at),
        )
    }

    fn waiting(&self, messages_max: usize) -> Vec<WaitingMessage> {
        let shown = |envelope: &Envelope<M>| WaitingMessage {
            message: envelope.message.name().to_owned(),
            waited_ms: envelope.queued_at.elapsed().as_millis() as u64,
            correlation_id: envelope.trace.map(|trace| trace.correlation_id),
        };
        self.queue
            .lock()
            .messages
            .iter()
            .take(messages_max)
            .map(shown)
            .collect()
    }

    fn gate(&self) -> MailboxState {
        self.queue.lock().gate
    }

    fn control(&self, control: ControlMessage) {
        self.queue.lock().controls.push_back(control);
        self.wake();
    }

    fn set_suspended(&self, suspended: bool) {
        self.record.set_suspended(suspended);
        self.wake();
    }

    fn drain(&self) {
        let mut queue = self.queue.lock();
        if queue.gate == MailboxState::Open {
            queue.gate = MailboxState::Draining;
        }
        drop(queue);
        self.wake();
    }

    fn kill(&self) {
        if let Some(life) = self.life.load().as_ref() {
            life.kill();
        }
    }

    fn close(&self) {
        self.life.store(None);
        let unhandled = {
            let mut queue = self.queue.lock();
            queue.gate = MailboxState::Closed;
            queue.controls.clear();
            std::mem::take(&mut queue.messages)
        };
        for envelope in unhandled {
            let name = envelope.message.name();
            self.system
                .dead_letters()
                .put(&self.record.path, name, DeadLetterReason::Unhandled);
        }
    }

    fn pause_for_restart(&self) {
        self.life.store(None);
        self.queue.lock().controls.clear();
    }
}
