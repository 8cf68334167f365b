//! The services at the other end of a link, and the trait that they implement.

use bytes::Bytes;
use futures::future::BoxFuture;
use troupe_protocol::id::NodeId;
use troupe_protocol::trace::TraceContext;

use super::error::ServiceError;
use super::stream::PartSender;
use troupe_runtime::Deadline;

/// The service that a message is for. The numbers are part of the wire format and never change.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[repr(u8)]
pub enum Service {
    /// The replicated log.
    Log = 1,
    /// Leases of the right to own placed actors.
    Lease = 2,
    Entity = 3,
    /// Methods that are called on a node, not on a placed actor.
    Observe = 4,
    /// The benchmark of links.
    Bench = 5,
}

/// One more than the largest number of a service.
pub(super) const SERVICES_MAX: usize = 6;

/// The context of a request.
#[derive(Debug)]
pub struct LinkContext {
    /// When the caller stops waiting. The handler's future is dropped then.
    pub deadline: Deadline,
    /// The caller's trace context. Messages that the handler sends inherit it.
    pub trace: Option<TraceContext>,
    /// Sends partial results before the response.
    pub parts: PartSender,
}

/// A service that handles the requests and messages of other nodes.
///
/// The future of a request is dropped when its response is no longer awaited: the caller cancelled, the
/// deadline passed or the connection ended. A service that must finish its work hands it to an actor.
pub trait LinkService: Send + Sync + 'static {
    /// Answers a request of another node. Must not block; long work belongs in the future.
    fn ask(
        &self,
        from: NodeId,
        request: Bytes,
        context: LinkContext,
    ) -> BoxFuture<'static, Result<Bytes, ServiceError>>;

    /// Handles a one-way message of another node. Must not block: the link waits for it.
    fn tell(&self, from: NodeId, message: Bytes);
}
