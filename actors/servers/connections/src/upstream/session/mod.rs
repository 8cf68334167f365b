//! The MCP session of a person or a window at a server with a URL, in which the server may keep state, such as a cart or a browser.
//!
//! All nodes send the person's requests to one node, which has the connection. The session is stored with its first tool call, so
//! the next connection resumes it: on another node after a move, or after an idle time. If a client's tool call ran in another session
//! than its call before, the result says so. A node without a majority connects by itself. With the sharing `shared`, all of this holds
//! for the session of all callers, which is not the one that each node has for health checks.
//!
//! A process keeps state, too. It cannot be resumed, but the windows and MCP sessions that have called it are told of its end.
//!
//! # Layout
//! - `last_use`: whether a client's session was replaced
//! - `store`: the replicated records
//! - `open_windows`: which windows are open

pub(super) mod last_use;
pub(super) mod open_windows;
pub(super) mod store;

pub(super) use last_use::NamedClient;
pub(super) use store::ResumableSession;
pub use store::StoredSessions;
