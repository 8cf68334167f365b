//! What answers for the placed actors of a kind on a node.
//!
//! # Layout
//! - here: [`EntityHost`], which answers an [`EntityRequest`]; what a request comes with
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
pub use by_kind::PlacedCounts;

/// A request to a placed actor. Its encoding and that of its response are released, and must not change.
pub trait EntityRequest: Serialize + DeserializeOwned {
    type Response: Serialize + DeserializeOwned + 'static;
    /// What may arrive before the response.
    type Partial: DeserializeOwned;
}

/// Runs the placed actors of one kind on this node. There is one for each [`EntityKind`](troupe_protocol::cluster::EntityKind).
pub trait EntityHost: Send + Sync + 'static {
    type Request: EntityRequest;

    /// Answers a question to the actor with this key, which this node may act for; starts the actor if need be.
    fn ask(
        &self,
        key: String,
        request: Self::Request,
        context: EntityContext,
    ) -> BoxFuture<'static, Result<<Self::Request as EntityRequest>::Response, ServiceError>>;

    /// Membership or lease have changed. Stops all actors that are not `owned` (drained and stored, if that is possible in a short
    /// time), and begins to start owned actors that run without a request. Ends once all actors that are not owned have stopped,
    /// and does not wait for starts. After another change, the future is dropped and another call follows. After the end of a
    /// lease, all actors must stop within 150 ms.
    fn settle(&self, epoch: Epoch, owned: OwnershipCheck) -> BoxFuture<'static, ()>;

    /// This node is about to give all its actors away. New work waits for their next node; ends when the running work is done, or at
    /// the deadline. [`settle`](Self::settle) follows, and ends what is left.
    fn finish_work(&self, _deadline: Deadline) -> BoxFuture<'static, ()> {
        Box::pin(async {})
    }

    /// How many actors of the kind run here.
    fn count(&self) -> usize;
}

/// Returns whether this node may act for a key.
pub type OwnershipCheck = Arc<dyn Fn(&str) -> bool + Send + Sync>;

/// What a question comes with.
#[derive(Debug)]
pub struct EntityContext {
    /// The node where it was asked.
    pub from: NodeId,
    /// Until when the answer is of use.
    pub deadline: Deadline,
    /// The step that asked. The task that answers is within it already.
    pub trace: Option<TraceContext>,
    /// Takes the parts that come before the answer.
    pub parts: PartialSender,
}

/// The receiver of an answer's parts is gone.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the caller no longer reads partial results")]
pub struct NobodyListens;

/// Takes the parts of an answer before the answer is complete. A plain ask ignores them.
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

    /// Sends a part; waits while too many are on their way.
    ///
    /// # Errors
    /// When the receiver is gone.
    pub async fn send_bytes(&self, part: Bytes) -> Result<(), NobodyListens> {
        match &self.0 {
            PartsRoute::Nowhere => Ok(()),
            PartsRoute::Here(sender) => sender.send(part).await.map_err(|_| NobodyListens),
            PartsRoute::Link(sender) => sender.send(part).await.map_err(|_| NobodyListens),
        }
    }

    /// Encodes and sends a part; waits while too many are on their way. A part that is too large is left out.
    ///
    /// # Errors
    /// When the receiver is gone.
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

/// Reads a question as its host expects it.
///
/// # Errors
/// A [`ServiceError`] when the bytes are no such question.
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

/// The bytes of an answer.
///
/// # Errors
/// A [`ServiceError`] when the answer cannot travel.
pub fn encode<A: Serialize>(answer: &A) -> Result<Bytes, ServiceError> {
    let encoded = wire::encode(answer);
    encoded.map(Bytes::from).map_err(|error| {
        ServiceError::new(
            Code::Internal,
            format!("cannot encode the response to another node: {error}"),
        )
    })
}
