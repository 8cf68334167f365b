//! For tests: probe actors that pass their messages to the test, and crash injection.
//!
//! Time is paused with tokio's own means: `#[tokio::test(start_paused = true)]`.

use std::time::Duration;

use tokio::sync::mpsc;
use troupe_protocol::id::{ActorId, ActorPath};

use super::actor::{Actor, ActorError, Message};
use super::context::Context;
use super::deadline::Deadline;
use super::directory::CommandError;
use super::mailbox::{MESSAGES_MAX, Mailbox};
use super::supervisor::{ChildSpec, SupervisorSpec};
use super::system::{Root, System};

/// How an actor is made to crash.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Crash {
    Panic,
    /// A handler returns an error.
    Error,
}

impl Crash {
    pub(super) const NAME: &'static str = "InjectedCrash";

    #[allow(clippy::panic)]
    pub(super) fn happen(self) -> Result<(), ActorError> {
        match self {
            Self::Panic => panic!("injected panic"),
            Self::Error => Err(ActorError::new("injected error")),
        }
    }
}

/// Injects a crash, as if the actor's next handler had failed.
pub fn crash(system: &System, id: ActorId, crash: Crash) -> Result<(), CommandError> {
    system.directory().crash(id, crash)
}

/// An actor that passes its messages on to the test.
#[derive(Debug)]
pub struct Probe<M>(mpsc::Sender<M>);

impl<M: Message + Sync> Actor for Probe<M> {
    type Message = M;
    const KIND: &'static str = "probe";

    async fn handle(&mut self, message: M, _: &Context<Self>) -> Result<(), ActorError> {
        self.0
            .try_send(message)
            .map_err(|_| ActorError::new("the test does not listen"))
    }

    fn snapshot(&self) -> serde_json::Value {
        serde_json::Value::Null
    }
}

/// A probe's mailbox, its child spec, and its messages.
pub fn probe<M: Message + Sync>(
    system: &System,
    path: ActorPath,
) -> (Mailbox<M>, ChildSpec, mpsc::Receiver<M>) {
    let (sender, receiver) = mpsc::channel(MESSAGES_MAX as usize);
    let mailbox = Mailbox::new(system, path, MESSAGES_MAX);
    let spec = ChildSpec::actor(mailbox.clone(), move || Probe(sender.clone()));
    (mailbox, spec, receiver)
}

/// Starts children under a supervisor of their own at `node`.
pub async fn start(system: &System, children: Vec<ChildSpec>) -> Result<Root, ActorError> {
    let spec = SupervisorSpec::new(system, ActorPath::new("node"));
    system
        .start(children.into_iter().fold(spec, SupervisorSpec::child))
        .await
}

/// As [`start`], and waits until all actors have started.
pub async fn start_and_wait(system: &System, children: Vec<ChildSpec>) -> Result<Root, ActorError> {
    let root = start(system, children).await?;
    eventually(PATIENCE, || system.directory().all_started()).await?;
    Ok(root)
}

/// The timeout for events that a test expects. It is long, so that a busy or slow machine fails no test, and
/// costs nothing when the event comes. Benchmarks measure speed.
pub const PATIENCE: Duration = Duration::from_secs(60);

/// The deadline of requests in tests.
pub fn soon() -> Deadline {
    Deadline::within(PATIENCE)
}

/// Polls a condition every few milliseconds until it holds, or fails after `within`.
pub async fn eventually(within: Duration, mut condition: impl FnMut() -> bool) -> Result<(), ActorError> {
    let look = async {
        while !condition() {
            tokio::time::sleep(Duration::from_millis(2)).await;
        }
    };
    tokio::time::timeout(within, look)
        .await
        .map_err(|_| ActorError::new("the condition did not come true in time"))
}
