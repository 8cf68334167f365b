//! What a server needs from a client, or sends to it unasked.
//!
//! # Layout
//! - `questions`: requests of a server during a call; `watch`: subscriptions to resources, shared by all clients
//! - `roots`: the roots of a client with its own connection; `of_session`: events of the session for such connections

pub(super) mod of_session;
pub(super) mod questions;
pub(super) mod roots;
pub(super) mod watch;
