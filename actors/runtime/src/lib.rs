//! The layer over ractor that every actor goes through.
//!
//! ractor gives tasks with links, signals before messages, and panics caught. It gives no bound on a mailbox, no look
//! inside, no restart strategy and no way to follow a request; those are here, once, so that every actor has them:
//!
//! | module | what |
//! |---|---|
//! | [`actor`] | actors and what runs them: [`mailbox`], [`context`], [`supervisor`], [`directory`], [`system`] |
//! | [`metrics`] | what is counted of an actor |
//! | [`trace`] | following one request through the actors, and what an exporter gets of it |
//! | [`acting`] | on whose behalf a task works |
//! | [`dead_letters`] | what could not be delivered |
//! | [`timers`] | timeouts that requests rarely reach |
//! | [`clock`], `periodic`, `blocking` | the time of day, periodic work, and work that blocks its thread |
//! | [`warnings`] | what a person should look at |
//! | `testkit` | probe actors and crash injection for tests |
//!
//! A mailbox is made before its actor and outlives each of the actor's lives: senders need not know about
//! restarts, and messages that waited during a restart are handled after it. Only the message in hand is lost with a
//! crash; its sender gets an error at once.
//!
//! State snapshots are answered ahead of queued messages, so that an actor with a long queue can be inspected; a busy
//! one answers `Timeout` with its last known state. A restart by an operator does not count towards the restart
//! limit, and a drained actor stays down until it is started.

pub mod acting;
pub mod actor;
mod blocking;
mod boxed;
pub mod clock;
pub mod dead_letters;
pub mod deadline;
pub mod metrics;
mod opaque;
mod periodic;
#[cfg(any(test, feature = "testkit"))]
pub mod testkit;
pub mod timers;
pub mod trace;
pub mod warnings;

pub use actor::context::{Context, TimerHandle};
pub use actor::directory::ActorDirectory;
pub use actor::mailbox::{AskError, Mailbox, Reply, SendError};
pub use actor::supervisor::{
    ChildSpec, RestartIntensity, RestartPolicy, RestartStrategy, StartChildError, SupervisorHandle,
    SupervisorSpec,
};
pub use actor::system::{Root, System, SystemConfig};
pub use actor::{Actor, ActorError, Message, NoMessage, context, directory, mailbox, supervisor, system};
/// Makes an `async fn` return a boxed future.
///
/// Each crate that awaits a plain `async fn` compiles it again, with all that it awaits. Put this on a large function that other crates
/// call: it is then compiled once, with the optimisation of its own crate, and each call costs one allocation.
pub use async_recursion::async_recursion as boxed_future;
pub use blocking::{blocking, try_blocking};
pub use boxed::boxed;
pub use deadline::Deadline;
pub use opaque::OpaqueArc;
pub use periodic::{Tick, Ticker};
pub use timers::Timers;
pub use troupe_protocol::id::ActorPath;
pub use troupe_protocol::observe::ExitReason;
pub use troupe_protocol::trace::TraceContext;

/// A hash map for look-ups that every call makes. Its hash is not cryptographic, so bound the number of keys that clients choose.
pub type FastMap<K, V> = std::collections::HashMap<K, V, foldhash::fast::RandomState>;
