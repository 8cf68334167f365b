//! What can go wrong when guards are changed, and why a guard refuses.

use thiserror::Error;
use troupe_protocol::access::SecretName;
use troupe_protocol::call_record::Decider;
use troupe_protocol::error::{Code, Coded};
use troupe_runtime::AskError;
use troupe_store::{StoreError, WriteError};

/// Why guards or accepted tools cannot be changed.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum GuardError {
    /// A part of the definition is wrong.
    #[error("{field} {reason}")]
    Invalid {
        /// The field in backticks, or several fields.
        field: String,
        /// What is wrong, and what would be right.
        reason: String,
    },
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
            Self::Invalid { .. } => Code::InvalidGuard,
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
    pub decider: Box<Decider>,
}
