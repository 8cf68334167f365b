//! The transport between the logs of different nodes.

use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use thiserror::Error;
use tokio::time::Instant;
use troupe_protocol::id::NodeId;

use troupe_runtime::Deadline;

/// Why a request failed.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum TransportError {
    /// The request was not sent: there is no connection to the node, or its send window is full.
    #[error("{0}")]
    NotSent(String),
    /// The request was sent, but no response came: the node may have executed it.
    #[error("{0}")]
    NoAnswer(String),
    /// The node answered with an error.
    #[error("{0}")]
    Refused(String),
}

/// Sends requests to the log of another node: over the links, or in tests over an in-memory network with
/// faults.
pub trait RaftTransport: Send + Sync + 'static {
    /// Delivers the request to [`LogHandle::answer`](super::LogHandle::answer) of the other node, and returns
    /// its response.
    fn ask(
        &self,
        to: NodeId,
        request: Bytes,
        deadline: Deadline,
    ) -> BoxFuture<'static, Result<Bytes, TransportError>>;

    /// Whether the connection to a node has been open without interruption since then, so that the same
    /// process answers.
    fn is_open_since(&self, to: NodeId, then: Instant) -> bool {
        let _ = to;
        then.elapsed() < UNKNOWN_WAY_TRUSTED_FOR
    }
}

/// For how long a transport that does not track connections assumes that one has stayed open.
const UNKNOWN_WAY_TRUSTED_FOR: Duration = Duration::from_secs(1);

/// Reaches no node: for a cluster of one.
#[derive(Debug, Clone, Copy, Default)]
pub struct NoTransport;

impl RaftTransport for NoTransport {
    fn ask(
        &self,
        to: NodeId,
        _request: Bytes,
        _deadline: Deadline,
    ) -> BoxFuture<'static, Result<Bytes, TransportError>> {
        Box::pin(async move {
            Err(TransportError::NotSent(format!(
                "this node has no connection to node {to}"
            )))
        })
    }
}
