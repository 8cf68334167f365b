//! Health: how the registered servers fare.
//!
//! A prober for each enabled server, one in the whole cluster (placed state, rebuilt by probing), makes a cheap real exchange every now and then:
//! `ping` in the legacy era, `server/discover` in the modern one. A stdio server is started by that and kept warm.
//! Events of connections (up, down) change the status at once.
//!
//! # Layout
//! - `state`: when a server is online, degraded or offline, pure
//! - `history`: uptime and latency over 24 hours, pure and bounded
//! - `prober`: the actor of one server; `reconciler`: the actor that starts and stops them as the registry says
//! - `placed`: which node probes what, and what nodes tell each other
//! - `board`: what they write and everyone reads; `messages`: [`HealthHandle`]
//! - `reach`: how a server is reached; the connections themselves are the business of [`crate::upstream`]
//!
//! Uptime covers the time since the node started.

mod board;
mod history;
mod messages;
mod placed;
mod prober;
mod reach;
mod reconciler;
mod state;

#[cfg(test)]
mod tests;

pub use messages::{HealthError, HealthHandle, HealthSettings};
pub use reach::{ProbeFailure, ProbeSuccess, ProbeTransport};
pub use reconciler::child;

pub use troupe_registry::HealthByServer;
