//! The way of a call from its caller to a connection.
//!
//! # Layout
//! - `handle`: how the rest of the node reaches servers; a call passes the gate here
//! - `other_era`: servers of both protocol generations; `not_connected`: calls that find no connection
//! - `call_timeout`: how long calls may take

pub(super) mod call_timeout;
pub(super) mod handle;
pub(super) mod not_connected;
pub(super) mod other_era;
