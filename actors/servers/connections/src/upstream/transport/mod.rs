//! Messages to and from a connected server.
//!
//! # Layout
//! - `connection` sends requests over `stdio` or `http`; `endpoint`: where to; `connection_context`: what its readers share
//! - `incoming` interprets messages, `answer_id` finds the call of an unreadable response
//! - `flood`: the rate limit for notifications; `forbidden`: requests that modern servers must not send
//! - `dependencies`: what opening a connection needs; `resolution`: secrets and tokens in place of their references
//! - `credentials`: keeps a server's credentials out of its errors and notifications
//! - `startup`: progress and timeout of a start; `web_server`: detects programs that are web servers instead of MCP servers
//! - `start_queue`: starts of processes take turns
//! - `roots`: gives a server its client's roots
//! - `builtin`: servers that are part of the node
//! - `dormant`: stands in for an idle process; `suspension`: for how long a process was suspended

pub(super) mod answer_id;
pub(super) mod builtin;
pub(super) mod connection;
pub(super) mod connection_context;
mod credentials;
pub(super) mod dependencies;
pub(super) mod dormant;
pub(super) mod endpoint;
pub(super) mod flood;
pub(super) mod forbidden;
pub(super) mod http;
pub(super) mod incoming;
pub(super) mod resolution;
pub(super) mod roots;
pub(super) mod start_queue;
pub(super) mod startup;
pub(super) mod stdio;
pub(super) mod suspension;
mod web_server;

/// A message of unknown length that has grown to this size gets room for the largest message at once. Pages count only when they
/// are written, whereas each step of growth would leave a copy behind.
const LARGE_MESSAGE_BYTES: usize = 1024 * 1024;
