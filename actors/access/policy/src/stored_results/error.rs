//! Why a long call cannot be begun, found or changed.

use thiserror::Error;
use troupe_outbound::UpstreamError;
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::long_call::LongCallId;
use troupe_secrets::vault::VaultError;
use troupe_store::{StoreError, WriteError};

/// See the module.
#[derive(Debug, Error)]
pub enum ResultsError {
    #[error(
        "call {0} does not exist, has expired or belongs to another caller; see `troupe call list --running`"
    )]
    NotFound(LongCallId),
    /// The call was cancelled, or has another runner.
    #[error("call {0} was cancelled, or continues on another node")]
    Taken(LongCallId),
    #[error(
        "you have {0} unfinished long calls, which is the limit (upstream.long_calls_per_caller_max). Wait until \
         one has ended, or list them with `troupe call list --running` and cancel one with `troupe call cancel ID`"
    )]
    TooManyOfCaller(usize),
    #[error(
        "your unread results of long calls have reached the limit of {0} {1}. List them with `troupe call list \
         --running`, read them with `troupe call show ID` and discard them with `troupe call cancel ID`, or wait \
         until they expire"
    )]
    TooManyUnread(u64, &'static str),
    #[error(
        "the cluster has reached its limit of {0} {1}. Retry later; an operator can list the calls with `troupe \
         call list` and cancel one with `troupe call cancel ID`"
    )]
    TooMany(u64, &'static str),
    #[error(
        "call {0} has ended, but no node with its result is reachable. Read the result again when the nodes are \
         back"
    )]
    ResultUnreachable(LongCallId),
    #[error("the stored parameters of call {0} cannot be read")]
    Unsealed(LongCallId),
    #[error(transparent)]
    Vault(#[from] VaultError),
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Write(#[from] WriteError),
}

impl Coded for ResultsError {
    fn code(&self) -> Code {
        match self {
            Self::NotFound(_) => Code::LongCallNotFound,
            Self::Taken(_) => Code::WriteConflict,
            Self::TooManyOfCaller(_) | Self::TooManyUnread(..) | Self::TooMany(..) => Code::TooManyLongCalls,
            Self::ResultUnreachable(_) => Code::CallResultLost,
            Self::Unsealed(_) => Code::Internal,
            Self::Vault(error) => error.code(),
            Self::Store(error) => error.code(),
            Self::Write(error) => error.code(),
        }
    }
}

impl From<ResultsError> for UpstreamError {
    fn from(error: ResultsError) -> Self {
        Self::LongCall {
            code: error.code(),
            reason: error.to_string(),
        }
    }
}
