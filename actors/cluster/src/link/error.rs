//! Why a request, a one-way message or a link failed.

use tokio::task::JoinError;
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::id::NodeId;
use troupe_protocol::wire::MESSAGE_BYTES_MAX;

/// Why a message did not reach another node, or got no response.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum LinkError {
    /// There is no link to the node now; nothing was sent.
    #[error("this node has no connection to node {node}; retry later")]
    Unreachable { node: NodeId },
    /// The link ended before the answer arrived: the other node may have carried out the request.
    #[error("the connection to node {node} was lost during the request")]
    Lost { node: NodeId },
    #[error("node {node} did not respond in time")]
    DeadlineExceeded { node: NodeId },
    /// The send window is full; nothing was sent.
    #[error("too much data is waiting to be sent to node {node}; retry later")]
    Overloaded { node: NodeId },
    /// The message is larger than a link carries; nothing was sent.
    #[error(
        "a message between nodes has {bytes} bytes, but the limit is {MESSAGE_BYTES_MAX}; request less data"
    )]
    TooLarge { bytes: usize },
    /// The other node answered with an error.
    #[error("{detail}")]
    Remote {
        /// The code of the other node's error.
        code: Code,
        detail: String,
    },
}

impl Coded for LinkError {
    fn code(&self) -> Code {
        match self {
            Self::Unreachable { .. } | Self::Lost { .. } => Code::NodeUnreachable,
            Self::DeadlineExceeded { .. } => Code::DeadlineExceeded,
            Self::Overloaded { .. } => Code::PeerOverloaded,
            Self::TooLarge { .. } => Code::BodyTooLarge,
            Self::Remote { code, .. } => *code,
        }
    }
}

/// The error with which a service answers a request; it is sent to the caller.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{detail}")]
pub struct ServiceError {
    pub code: Code,
    pub detail: String,
}

impl From<JoinError> for ServiceError {
    fn from(_: JoinError) -> Self {
        Self::stopping()
    }
}

impl ServiceError {
    /// An error with this code and text.
    pub fn new(code: Code, detail: impl Into<String>) -> Self {
        Self {
            code,
            detail: detail.into(),
        }
    }
}

impl ServiceError {
    /// The node is stopping, and the service has stopped already.
    pub fn stopping() -> Self {
        Self::new(Code::ShuttingDown, "the node is stopping; retry later")
    }
}

impl<E: Coded + std::error::Error> From<&E> for ServiceError {
    fn from(error: &E) -> Self {
        Self::new(error.code(), error.to_string())
    }
}

impl Coded for ServiceError {
    fn code(&self) -> Code {
        self.code
    }
}
