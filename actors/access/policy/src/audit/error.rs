//! What can go wrong when audit events are read.

use thiserror::Error;
use tokio::task::JoinError;
use troupe_protocol::error::{Code, Coded};
use troupe_runtime::AskError;
use troupe_store::StoreError;

/// Why audit events cannot be listed.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum AuditError {
    /// The limit is out of range.
    #[error("`limit` is {limit}; allowed: 1 to {limit_max}")]
    Limit {
        limit: u32,
        /// The most.
        limit_max: u32,
    },
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The actor did not answer.
    #[error(transparent)]
    Ask(#[from] AskError),
    /// The search panicked, or the node is stopping.
    #[error("cannot read audit events: {reason}")]
    LookUp { reason: String },
    /// The cluster did not take the entries with a pseudonym.
    #[error("cannot write audit entries: {reason}")]
    Write { code: Code, reason: String },
}

impl From<JoinError> for AuditError {
    fn from(error: JoinError) -> Self {
        Self::LookUp {
            reason: error.to_string(),
        }
    }
}

impl Coded for AuditError {
    fn code(&self) -> Code {
        match self {
            Self::Limit { .. } => Code::InvalidField,
            Self::Store(error) => error.code(),
            Self::Ask(error) => error.code(),
            Self::Write { code, .. } => *code,
            Self::LookUp { .. } => Code::Internal,
        }
    }
}
