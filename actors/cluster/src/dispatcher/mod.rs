//! The dispatcher: a question finds the placed actor it is for, on whatever node.
//!
//! # Layout
//! - `stream`: [`EntityStream`], an answer in parts
//! - `ask`: finds the owner and goes on looking while an address moves; `service`: answers other nodes; `wire`: how
//!   questions travel
//!
//! A question that certainly had no effect is asked again, for a while. One whose node was lost during the work is not: it
//! may have had effects, and the caller gets an error that says so.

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
