//! What can go wrong when limits are changed.

use thiserror::Error;
use troupe_protocol::error::{Code, Coded};

/// Why a limit cannot be set.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum LimitError {
    /// A part of the definition is wrong.
    #[error("{field} {reason}")]
    Invalid {
        /// The field in backticks, or several fields.
        field: String,
        /// What is wrong, and what would be right.
        reason: String,
    },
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
        Code::InvalidLimit
    }
}
