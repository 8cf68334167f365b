//! The way of a call from its caller to a connection.
//!
//! # Layout
//! - `handle`: how the rest of the node reaches servers; a call passes the gate here
//! - `connection_pool` finds the connection; `connection_key`: who shares one; `other_era`: servers of both protocol generations
//! - `pooled_server`: one connection as its callers see it; `calls`: its calls in flight; `lists`: its cached and stored lists
//! - `processes`: all processes of a server, for the care of its files; `disk_writes`: evidence of such files
//! - `process_tree`: what the system tells about a process; `running_calls`: the moments between calls, for copies of files
//! - `call_timeout`: how long calls may take; `circuit`: the circuit breaker; `retry`: which lost calls are repeated;
//!   `not_connected`: calls that find no connection

pub(super) mod call_timeout;
pub(super) mod calls;
pub(super) mod circuit;
pub(super) mod connection_key;
pub(super) mod connection_pool;
mod disk_writes;
pub(super) mod handle;
pub(super) mod lists;
pub(super) mod not_connected;
pub(super) mod other_era;
pub(super) mod pooled_server;
pub(super) mod process_tree;
pub(super) mod processes;
pub(super) mod retry;
pub(super) mod running_calls;
