//! Actors, and what runs them. The parts are one module because each needs the others: an actor works through its
//! context, which holds its mailbox; a mailbox belongs to the system, whose directory commands each actor through its mailbox or
//! its supervisor; and a supervisor is an actor itself.
//!
//! # Layout
//! - here: [`Actor`], what an actor implements
//! - [`mailbox`]: bounded mailboxes, requests with a deadline
//! - [`context`]: an actor's access to the runtime: tasks, timers, stopping
//! - `cell`: the ractor shell that runs an actor; `record`: an actor's status and metrics, across restarts
//! - [`supervisor`]: strategies, restart intensity, back-off, escalation
//! - [`directory`]: every actor of the node: reports, snapshots, commands
//! - [`system`]: the state that all actors of a node share

mod cell;
pub mod context;
pub mod directory;
pub mod mailbox;
mod record;
pub mod supervisor;
pub mod system;

use std::future::Future;

use troupe_protocol::observe::ExitReason;

use self::context::Context;

/// A message to an actor. Every enum that derives [`strum::IntoStaticStr`] is one.
pub trait Message: Send + 'static {
    /// The message's name as the console shows it, as `UserQueryReceived`.
    fn name(&self) -> &'static str;
}

impl<M: Send + 'static> Message for M
where
    for<'a> &'a M: Into<&'static str>,
{
    fn name(&self) -> &'static str {
        self.into()
    }
}

/// The messages of an actor that only runs tasks.
#[derive(Debug)]
pub enum NoMessage {}

impl Message for NoMessage {
    fn name(&self) -> &'static str {
        match *self {}
    }
}

/// An actor: state that only its own handlers touch, one message after the other.
///
/// The value itself is the state. Each start creates another one with the factory in its
/// [`ChildSpec`](super::ChildSpec); what must survive a crash is read back in [`started`](Actor::started).
///
/// Handlers should be short: long work belongs in [`Context::spawn_to_self`], whose result comes back as a
/// message.
pub trait Actor: Sized + Send + 'static {
    /// The messages that it handles.
    type Message: Message;

    /// Its kind in one lower-case word, as `registry`.
    const KIND: &'static str;

    /// Whether the actor is a supervisor. Only the runtime's own supervisor sets this.
    const SUPERVISES: bool = false;

    /// Rebuilds the state before the first message. An error counts as a crash.
    fn started(&mut self, ctx: &Context<Self>) -> impl Future<Output = Result<(), ActorError>> + Send {
        let _ = ctx;
        async { Ok(()) }
    }

    /// Handles one message. An error or a panic terminates the actor; the supervisor decides on a restart.
    fn handle(
        &mut self,
        message: Self::Message,
        ctx: &Context<Self>,
    ) -> impl Future<Output = Result<(), ActorError>> + Send;

    /// Called when a child has exited. Only supervisors have children.
    fn child_ended(
        &mut self,
        child: ChildEnded,
        ctx: &Context<Self>,
    ) -> impl Future<Output = Result<(), ActorError>> + Send {
        let _ = (child, ctx);
        async { Ok(()) }
    }

    /// Cleans up after an orderly stop; not called after a kill.
    fn stopped(&mut self, reason: &ExitReason) -> impl Future<Output = ()> + Send {
        let _ = reason;
        async {}
    }

    /// The state as the console shows it: small, and without secrets.
    fn snapshot(&self) -> serde_json::Value;
}

/// A child has exited.
#[derive(Debug, Clone, Copy)]
pub struct ChildEnded {
    life: ractor::ActorId,
}

/// Why a handler failed.
#[derive(Debug)]
pub struct ActorError(Box<dyn std::error::Error + Send + Sync>);

impl ActorError {
    /// An error with this text.
    pub fn new(text: impl Into<String>) -> Self {
        Self(text.into().into())
    }
}

impl std::fmt::Display for ActorError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}", self.0)?;
        let mut source = self.0.source();
        while let Some(cause) = source {
            write!(f, ": {cause}")?;
            source = cause.source();
        }
        Ok(())
    }
}

impl<E: std::error::Error + Send + Sync + 'static> From<E> for ActorError {
    fn from(error: E) -> Self {
        Self(Box::new(error))
    }
}
