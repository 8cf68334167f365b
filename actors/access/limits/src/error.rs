//! What can go wrong when limits are changed.

use thiserror::Error;
use troupe_protocol::error::{Code, Coded};
use troupe_runtime::AskError;
use troupe_store::{StoreError, WriteError};

use crate::LIMITS_MAX;

/// Why a limit cannot be set or removed.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum LimitError {
    /// There is none of this name.
    #[error("limit {0:?} does not exist; list the limits with `troupe limit list`")]
    NotFound(String),
    /// A part of the definition is wrong.
    #[error("{field} {reason}")]
    Invalid {
        /// The field in backticks, or several fields.
        field: String,
        /// What is wrong, and what would be right.
        reason: String,
    },
    /// No room for another.
    #[error(
        "the maximum of {LIMITS_MAX} limits is reached; first remove a limit with `troupe limit remove NAME`"
    )]
    Full,
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The write was not taken.
    #[error(transparent)]
    Write(#[from] WriteError),
    /// The actor did not answer.
    #[error(transparent)]
    Ask(#[from] AskError),
}

impl LimitError {
    pub(super) fn invalid(field: impl Into<String>, reason: impl Into<String>) -> Self {
        let field: String = field.into();
        Self::Invalid {
            field: format!("`{field}`"),
            reason: reason.into(),
        }
    }
}

impl Coded for LimitError {
    fn code(&self) -> Code {
        match self {
            Self::NotFound(_) => Code::LimitNotFound,
            Self::Invalid { .. } => Code::InvalidLimit,
            Self::Full => Code::TooManyLimits,
            Self::Store(error) => error.code(),
            Self::Write(error) => error.code(),
            Self::Ask(error) => error.code(),
        }
    }
}
