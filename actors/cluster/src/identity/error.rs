//! Errors of identities and invitations.

use std::path::PathBuf;

use troupe_protocol::error::{Code, Coded};
use troupe_store::StoreError;

use super::join::JoinStringError;

/// Why an identity cannot be created, stored or used.
#[derive(Debug, thiserror::Error)]
pub enum IdentityError {
    /// A file cannot be read or written.
    #[error(transparent)]
    File(#[from] StoreError),
    /// The file exists but its content is invalid.
    #[error("{} is damaged: {reason}. Restore the file from a backup, or join the node again with an empty \
        data folder", file.display())]
    Damaged {
        file: PathBuf,
        /// The reason.
        reason: String,
    },
    /// A certificate cannot be made or read.
    #[error("cluster certificate error: {0}")]
    Certificate(String),
    /// The system gives no random bytes.
    #[error("cannot get random bytes: {0}")]
    Random(String),
    /// The join string cannot be encoded.
    #[error(transparent)]
    Join(#[from] JoinStringError),
}

impl From<rcgen::Error> for IdentityError {
    fn from(error: rcgen::Error) -> Self {
        Self::Certificate(error.to_string())
    }
}

impl From<rustls::Error> for IdentityError {
    fn from(error: rustls::Error) -> Self {
        Self::Certificate(error.to_string())
    }
}

impl Coded for IdentityError {
    fn code(&self) -> Code {
        match self {
            Self::File(error) => error.code(),
            Self::Damaged { .. } => Code::StoreCorrupt,
            Self::Certificate(_) | Self::Random(_) => Code::Internal,
            Self::Join(error) => error.code(),
        }
    }
}

/// Why a new node was not admitted.
#[derive(Debug, thiserror::Error)]
pub enum EnrolError {
    /// The join string cannot be used.
    #[error(transparent)]
    Join(#[from] JoinStringError),
    /// No member in the join string was reachable and able to decide.
    #[error(
        "no cluster member accepted this node: {0}. Check that a member of the cluster is running and reachable at one \
         of these addresses"
    )]
    Unreachable(String),
    #[error("the cluster rejected this node: {detail}")]
    Refused {
        /// The code of the member's error.
        code: Code,
        detail: String,
    },
    /// The other side violated the protocol.
    #[error("communication with {0} failed: {1}")]
    Protocol(String, String),
    /// The identity cannot be created or stored.
    #[error(transparent)]
    Identity(#[from] IdentityError),
}

impl Coded for EnrolError {
    fn code(&self) -> Code {
        match self {
            Self::Join(error) => error.code(),
            Self::Unreachable(_) => Code::NodeUnreachable,
            Self::Refused { code, .. } => *code,
            Self::Protocol(..) => Code::JoinRefused,
            Self::Identity(error) => error.code(),
        }
    }
}
