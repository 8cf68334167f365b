//! The dispatcher: routes a request to its placed actor, on any node.
//!
//! # Layout
//! - `stream`: [`EntityStream`], a streamed response
//! - `ask`: finds the owner, and retries while an address moves; `service`: serves other nodes; `wire`: the
//!   encoding of requests
//!
//! A request that certainly had no effect is retried for a while. A request whose node was lost during the
//! work is not retried: it may have had effects, and the caller gets an error that says so.

mod ask;
mod service;
mod stream;
mod wire;

pub(crate) use ask::call_node;
pub(crate) use service::{EntityService, ObserveService, RequestHandler};

pub use crate::host::{
    EntityContext, EntityHost, NobodyListens, OwnershipCheck, PartialSender, decode, encode,
};
pub(crate) use stream::decoded;
pub use stream::{EntityStream, StreamItem};
