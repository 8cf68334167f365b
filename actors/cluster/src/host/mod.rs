//! Hosts: each runs the placed actors of one kind on a node.
//!
//! # Layout
//! - here: [`EntityHost`], which answers an [`EntityRequest`]; the context of a request
//! - `by_kind`: the hosts of this node

mod by_kind;

use std::sync::Arc;

use bytes::Bytes;
use futures::future::BoxFuture;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::sync::mpsc;
use troupe_protocol::cluster::Epoch;
use troupe_protocol::error::Code;
use troupe_protocol::id::NodeId;
use troupe_protocol::trace::TraceContext;
use troupe_protocol::wire;

use crate::link::{PartSender, ServiceError};
use troupe_runtime::Deadline;

pub(crate) use by_kind::EntityHosts;

/// What becomes of new work while a node finishes its running work.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NewWork {
    /// It waits for the next owner, because the node is about to stop.
    Waits,
    /// The node stays, so it can finish that work later.
    Runs,
}
pub use by_kind::PlacedCounts;

/// A request to a placed actor. Its encoding and that of its response are released, and must not change.
pub trait EntityRequest: Serialize + DeserializeOwned {
    type Response: Serialize + DeserializeOwned + 'static;
    /// A partial result, which may arrive before the response.
    type Partial: DeserializeOwned;
}

/// Runs the placed actors of one kind on this node. There is one for each [`EntityKind`](troupe_protocol::cluster::EntityKind).
pub trait EntityHost: Send + Sync + 'static {
    type Request: EntityRequest;

    /// Answers a request to the actor with this key, which this node owns; starts the actor if need be.
    fn ask(
        &self,
        key: String,
        request: Self::Request,
        context: EntityContext,
    ) -> BoxFuture<'static, Result<<Self::Request as EntityRequest>::Response, ServiceError>>;

    /// Called when the membership or the lease has changed. Stops all actors that are not `owned` (drained
    /// and stored, if that is possible in a short time), and begins to start owned actors that run without a
    /// request. Ends once all actors that are not owned have stopped, and does not wait for starts. After
    /// another change, the future is dropped and another call follows. After a lease has expired, all actors
    /// must stop within 150 ms.
    fn settle(&self, epoch: Epoch, owned: OwnershipCheck) -> BoxFuture<'static, ()>;

    /// Called when this node hands over all its actors. Completes when the running work is done, or at the deadline.
    /// [`settle`](Self::settle) stops the remaining work.
    fn finish_work(&self, _new_work: NewWork, _deadline: Deadline) -> BoxFuture<'static, ()> {
        Box::pin(async {})
    }

    /// How many actors of the kind run here.
    fn count(&self) -> usize;
}

/// Returns whether this node may run the actor with a key.
pub type OwnershipCheck = Arc<dyn Fn(&str) -> bool + Send + Sync>;

/// The context of a request.
#[derive(Debug)]
pub struct EntityContext {
    /// The node that sent the request.
    pub from: NodeId,
    /// When the caller stops waiting.
    pub deadline: Deadline,
    /// The caller's span. The task that answers already runs in it.
    pub trace: Option<TraceContext>,
    /// Sends partial results before the response.
    pub parts: PartialSender,
}

/// The receiver of an answer's parts is gone.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the caller no longer reads partial results")]
pub struct NobodyListens;

/// Sends partial results before the response is complete. A plain ask discards them.
#[derive(Debug)]
pub struct PartialSender(PartsRoute);

#[derive(Debug)]
enum PartsRoute {
    Nowhere,
    Here(mpsc::Sender<Bytes>),
    Link(PartSender),
}

/// How many parts may wait for a listener on the same node.
pub(crate) const PARTS_WAITING_MAX: usize = 64;

impl PartialSender {
    /// Discards all parts.
    pub fn ignored() -> Self {
        Self(PartsRoute::Nowhere)
    }

    /// Parts for a listener in this process.
    pub fn channel() -> (Self, mpsc::Receiver<Bytes>) {
        let (sender, receiver) = mpsc::channel(PARTS_WAITING_MAX);
        (Self(PartsRoute::Here(sender)), receiver)
    }

    pub(crate) fn here(parts: mpsc::Sender<Bytes>) -> Self {
        Self(PartsRoute::Here(parts))
    }

    pub(crate) fn over_link(parts: PartSender) -> Self {
        Self(PartsRoute::Link(parts))
    }

    /// Sends a part; waits while too many are in flight.
    pub async fn send_bytes(&self, part: Bytes) -> Result<(), NobodyListens> {
        match &self.0 {
            PartsRoute::Nowhere => Ok(()),
            PartsRoute::Here(sender) => sender.send(part).await.map_err(|_| NobodyListens),
            PartsRoute::Link(sender) => sender.send(part).await.map_err(|_| NobodyListens),
        }
    }

    /// Encodes and sends a part; waits while too many are in flight. A part that is too large is dropped.
    pub async fn send<P: Serialize + Sync>(&self, part: &P) -> Result<(), NobodyListens> {
        match wire::encode(part) {
            Ok(part) => self.send_bytes(part.into()).await,
            Err(error) => {
                tracing::warn!(%error, "cannot encode a partial result; the result is dropped");
                Ok(())
            }
        }
    }
}

/// Decodes a request to a host.
pub fn decode<Q: DeserializeOwned>(question: &[u8]) -> Result<Q, ServiceError> {
    wire::decode(question).map_err(|error| {
        ServiceError::new(
            Code::Internal,
            format!(
                "cannot decode a request from another node ({error}). If the nodes run different releases, upgrade the older node"
            ),
        )
    })
}

/// Encodes a response.
pub fn encode<A: Serialize>(answer: &A) -> Result<Bytes, ServiceError> {
    let encoded = wire::encode(answer);
    encoded.map(Bytes::from).map_err(|error| {
        ServiceError::new(
            Code::Internal,
            format!("cannot encode the response to another node: {error}"),
        )
    })
}
