//! What can go wrong when guards are changed, and why a guard refuses.

use thiserror::Error;
use troupe_protocol::access::SecretName;
use troupe_protocol::error::{Code, Coded};
use troupe_runtime::AskError;
use troupe_store::{StoreError, WriteError};

use super::GUARDS_MAX;

/// Why guards or accepted tools cannot be changed.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum GuardError {
    /// There is none of this name.
    #[error("guard {0:?} does not exist; list the guards with `troupe guard list`")]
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
        "the maximum of {GUARDS_MAX} guards is reached; first remove a guard with `troupe guard remove NAME`"
    )]
    Full,
    /// The tool has no changed definition, or has changed again.
    #[error(
        "the change of the tool {tool} at server {server} is no longer current; list the current changes with \
         `troupe guard changes`"
    )]
    NoSuchChange { server: String, tool: String },
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The write was not taken.
    #[error(transparent)]
    Write(#[from] WriteError),
    /// The actor did not answer.
    #[error(transparent)]
    Ask(#[from] AskError),
}

impl GuardError {
    /// The webhook's requests cannot be signed.
    pub(super) fn unknown_secret(secret: &SecretName) -> Self {
        let reason = match secret.source_reference() {
            Some(_) => format!(
                "refers to the secret {secret}, but cluster.toml does not define the source of this secret; \
                 see `troupe secret list`"
            ),
            None => {
                format!(
                    "refers to the secret {secret}, which does not exist; first set the secret with `troupe \
                     secret set {secret}`"
                )
            }
        };
        Self::Invalid {
            field: "`webhook.secret`".to_owned(),
            reason,
        }
    }
}

impl Coded for GuardError {
    fn code(&self) -> Code {
        match self {
            Self::NotFound(_) => Code::GuardNotFound,
            Self::Invalid { .. } => Code::InvalidGuard,
            Self::Full => Code::TooManyGuards,
            Self::NoSuchChange { .. } => Code::ToolChangeNotFound,
            Self::Store(error) => error.code(),
            Self::Write(error) => error.code(),
            Self::Ask(error) => error.code(),
        }
    }
}

/// Why a guard refuses a call or withholds its result.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GuardRefusal {
    pub code: Code,
    /// For the caller.
    pub reason: String,
    /// For the record of calls.
    pub notes: Vec<String>,
}
