//! What can be wrong with a request about catalogues.

use std::fmt;

use troupe_blobs::BlobError;
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::sandbox::SandboxRefusal;
use troupe_protocol::server::ServerName;
use troupe_registry::{RegistryError, TakenBack};
use troupe_store::{StoreError, WriteError};

#[derive(Debug, thiserror::Error)]
pub enum CatalogError {
    #[error("catalogue {0} does not exist; see `troupe catalog list`")]
    NotFound(String),
    #[error("cannot read the catalogue: {0}")]
    Unreadable(String),
    #[error("{0}")]
    EntryNotFound(String),
    /// A name may stand for several entries.
    #[error("{0}")]
    Ambiguous(String),
    #[error("{0}")]
    Invalid(String),
    #[error("server {0} is being installed or upgraded; retry later")]
    Busy(ServerName),
    #[error("server {server} did not start, so {outcome}. The failure was: {reason}")]
    TakenBack {
        server: ServerName,
        outcome: TakeBackOutcome,
        reason: String,
    },
    #[error(
        "server {server} did not start, and the change could not be taken back: {cause}. The failure was: {reason}"
    )]
    NotTakenBack {
        server: ServerName,
        cause: Box<RegistryError>,
        reason: String,
    },
    /// A test has failed after the sandbox refused something.
    #[error("{error}")]
    Refused {
        error: Box<Self>,
        refusal: SandboxRefusal,
    },
    #[error(transparent)]
    Registry(#[from] RegistryError),
    #[error(transparent)]
    Blob(#[from] BlobError),
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Write(#[from] WriteError),
}

impl CatalogError {
    pub(crate) fn with_refusal(self, refusal: Option<SandboxRefusal>) -> Self {
        match refusal {
            Some(refusal) => Self::Refused {
                error: Box::new(self),
                refusal,
            },
            None => self,
        }
    }
}

impl Coded for CatalogError {
    fn sandbox_refusal(&self) -> Option<&SandboxRefusal> {
        match self {
            Self::Refused { refusal, .. } => Some(refusal),
            _ => None,
        }
    }

    fn code(&self) -> Code {
        match self {
            Self::NotFound(_) => Code::CatalogNotFound,
            Self::Unreadable(_) => Code::CatalogUnreadable,
            Self::EntryNotFound(_) | Self::Ambiguous(_) => Code::CatalogEntryNotFound,
            Self::Invalid(_) => Code::InvalidField,
            Self::Busy(_) => Code::WriteConflict,
            Self::TakenBack { .. } => Code::ChangeTakenBack,
            Self::NotTakenBack { cause, .. } => cause.code(),
            Self::Refused { error, .. } => error.code(),
            Self::Registry(error) => error.code(),
            Self::Blob(error) => error.code(),
            Self::Store(error) => error.code(),
            Self::Write(error) => error.code(),
        }
    }
}

/// The state of a server after its change was taken back.
#[derive(Debug)]
pub struct TakeBackOutcome {
    pub(crate) taken_back: TakenBack,
    pub(crate) is_working: bool,
    /// The server's name, if its home folder may have been changed by the failed start.
    pub(crate) unrestored: Option<ServerName>,
}

impl fmt::Display for TakeBackOutcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self.taken_back {
            TakenBack::Transport => {
                "it has its former command or URL again, with its variables or headers; other options of the change stay"
            }
            TakenBack::Everything => "the whole change was taken back",
        })?;
        if !self.is_working {
            f.write_str(". It does not start with its former command or URL either")?;
        }
        if let Some(name) = &self.unrestored {
            write!(
                f,
                ". Its home folder is as the failed start has left it; `troupe catalog upgrade {name} --undo --restore-files` \
                 brings back the earlier one"
            )?;
        }
        Ok(())
    }
}
