//! Errors of the cluster.

use troupe_protocol::cluster::Address;
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::id::NodeId;

use super::link::ServiceError;

/// Why a request to the cluster failed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ClusterError {
    /// This node owns the address, but holds no lease: it cannot reach a majority.
    #[error("this node cannot reach a majority of the cluster; retry later")]
    NoQuorum { address: Address },
    /// The address has no reachable owner, and got none in time.
    #[error("{address} is unavailable at the moment ({detail}); retry later")]
    Elsewhere { address: Address, detail: String },
    #[error("no cluster member has the name or ID {0:?}; see `troupe node list`")]
    NodeNotFound(String),
    /// There is no link to the node: the request was not sent.
    #[error("node {node} is unreachable; retry later")]
    Unreachable { node: NodeId },
    /// The link ended before the answer arrived: the request may have been carried out.
    #[error(
        "node {node} disconnected during the request; before you repeat the request, check whether it took effect"
    )]
    Lost { node: NodeId },
    /// The send window of the link to the node is full.
    #[error("too much data is waiting to be sent to node {node}; retry later")]
    Overloaded { node: NodeId },
    /// The answer did not come in time.
    #[error("the responsible node did not respond in time; retry later")]
    DeadlineExceeded,
    /// The request or the response cannot be encoded or decoded, or is too large.
    #[error("communication between nodes failed: {0}")]
    Wire(String),
    /// The actor answered with an error of its own.
    #[error("{}", .0.detail)]
    Refused(ServiceError),
}

impl ClusterError {
    pub fn code(&self) -> Code {
        match self {
            Self::NoQuorum { .. } => Code::NoQuorum,
            Self::Elsewhere { .. } => Code::PlacedElsewhere,
            Self::NodeNotFound(_) => Code::NodeNotFound,
            Self::Unreachable { .. } | Self::Lost { .. } => Code::NodeUnreachable,
            Self::Overloaded { .. } => Code::PeerOverloaded,
            Self::DeadlineExceeded => Code::DeadlineExceeded,
            Self::Wire(_) => Code::Internal,
            Self::Refused(error) => error.code,
        }
    }

    /// Whether the request certainly had no effect, so that a retry is safe.
    pub fn is_harmless_to_repeat(&self) -> bool {
        matches!(
            self,
            Self::NoQuorum { .. }
                | Self::Elsewhere { .. }
                | Self::NodeNotFound(_)
                | Self::Unreachable { .. }
                | Self::Overloaded { .. }
        )
    }
}

impl Coded for ClusterError {
    fn code(&self) -> Code {
        Self::code(self)
    }
}
