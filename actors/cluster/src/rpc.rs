//! Requests between nodes, as types that are tied to their responses. The cluster encodes and decodes them.

use std::marker::PhantomData;
use std::sync::Arc;

use bytes::Bytes;
use futures::future::BoxFuture;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::host::{EntityContext, PlacedCounts, decode, encode};
use crate::link::ServiceError;

pub(crate) const PLACED_COUNTS: Rpc<(), PlacedCounts> = Rpc::new("placed");
/// Responds once the placed actors of the node have finished their running work, while new work waits. It precedes a removal.
pub(crate) const FINISH_WORK: Rpc<(), bool> = Rpc::new("finish_work");
/// The same while new work runs, before and after a drain.
pub(crate) const AWAIT_WORK: Rpc<(), bool> = Rpc::new("await_work");
/// Responds with `true` once the node has answered all requests that other nodes forwarded, which precedes a removal.
pub const FINISH_REQUESTS: Rpc<(), bool> = Rpc::new("finish_requests");
/// Responds once the node has applied this number of log entries.
pub(crate) const WAIT_FOR_APPLIED: Rpc<u64, ()> = Rpc::new("shown");

/// A method that a node serves. Its name and the encoding of both types are released, and must not change.
pub struct Rpc<Request, Response> {
    method: &'static str,
    types: PhantomData<fn(Request) -> Response>,
}

impl<Request, Response> Rpc<Request, Response> {
    pub const fn new(method: &'static str) -> Self {
        Self {
            method,
            types: PhantomData,
        }
    }

    pub const fn method(self) -> &'static str {
        self.method
    }
}

// Not derived, because that would require it of both types.
impl<Request, Response> Clone for Rpc<Request, Response> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<Request, Response> Copy for Rpc<Request, Response> {}

/// Serves a method with encoded messages.
pub type RawHandler =
    Arc<dyn Fn(Bytes, EntityContext) -> BoxFuture<'static, Result<Bytes, ServiceError>> + Send + Sync>;

pub(crate) fn raw_handler<Request, Response, Responding>(
    handler: impl Fn(Request, EntityContext) -> Responding + Send + Sync + 'static,
) -> RawHandler
where
    Request: DeserializeOwned,
    Response: Serialize,
    Responding: Future<Output = Result<Response, ServiceError>> + Send + 'static,
{
    Arc::new(move |request, context| {
        let responding = decode(&request).map(|request| handler(request, context));
        Box::pin(async move { encode(&responding?.await?) })
    })
}
