//! The layer over ractor that every actor goes through.
//!
//! ractor provides linked tasks, signals that overtake messages, and caught panics. It has no bounded
//! mailboxes, introspection, restart strategies or tracing; this crate adds those for every actor:
//!
//! | module | what |
//! |---|---|
//! | [`actor`] | actors and what runs them: [`mailbox`], [`context`], [`supervisor`], [`directory`], [`system`] |
//! | [`metrics`] | an actor's counters and histograms |
//! | [`trace`] | tracing a request through the actors, and exporting its spans |
//! | [`acting`] | on whose behalf a task works |
//! | [`dead_letters`] | messages that could not be delivered |
//! | [`fair_share`] | bounds that all callers share; [`result_memory`] is that for the results of servers |
//! | [`timers`] | timeouts that requests rarely reach |
//! | [`clock`], `periodic`, `blocking` | the time of day, periodic work, and work that blocks its thread |
//! | [`warnings`] | warnings for operators, derived from the actors' reports |
//! | `testkit` | probe actors and crash injection for tests |
//!
//! A mailbox is created before its actor and survives the actor's restarts: senders need not know about
//! restarts, and messages that were queued during a restart are handled after it. A crash loses only the
//! current message, whose sender gets an error at once.
//!
//! State snapshots are answered ahead of queued messages, so that an actor with a long queue can be inspected; a busy
//! one answers `Timeout` with its last known state. An operator's restart or drain does not count towards the
//! restart limit, and no command of an operator leaves an actor down.

pub mod acting;
pub mod actor;
mod blocking;
mod boxed;
pub mod clock;
pub mod dead_letters;
pub mod deadline;
pub mod fair_share;
pub mod metrics;
mod opaque;
mod periodic;
pub mod result_memory;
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
