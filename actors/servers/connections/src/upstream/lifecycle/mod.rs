//! Starts, restarts and ends connections.
//!
//! # Layout
//! - `starter`: the actor that starts and stops the others, on demand and as the registry changes
//! - `displacement`: which connection makes room at the limit
//! - `actor`: the actor of one server, which connects and reconnects; `state` decides when; `attempt`: one attempt
//! - `connect`, `era`, `greeting`: connecting, protocol detection and handshake; `trial`: a test before a server is registered
//! - `without_account`: what stands in for a server that needs an account
//! - `hang`: replaces a process that no longer responds; `crashes`: counts the ends of a process

pub(super) mod actor;
mod attempt;
pub(super) mod connect;
mod crashes;
mod displacement;
pub(super) mod era;
pub(super) mod greeting;
pub(super) mod hang;
pub(super) mod starter;
pub(super) mod state;
pub(super) mod trial;
pub(super) mod without_account;
