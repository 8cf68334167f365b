//! Errors of reading a screen or accepting a picture of one.

use troupe_protocol::error::{Code, Coded, ProblemReason};
use troupe_runtime::AskError;
use troupe_store::{StoreError, WriteError};

use super::source::SourceError;

/// Errors of reading a screen or accepting a picture of one.
///
/// Clonable, because one look may answer several callers.
#[derive(Debug, Clone, thiserror::Error)]
pub enum GlazyrError {
    /// Screen reading is switched off; the text says where, and how to turn it on.
    #[error("screen reading is off {0}")]
    SwitchedOff(&'static str),
    /// No source can read the principal's screen.
    #[error(
        "Troupe cannot see your screen: no browser is connected, or its server is offline. Send a screenshot, or ask an \
         administrator to check the browser's server (`troupe status`) or to connect one ([glazyr] in cluster.toml)"
    )]
    NoSource,
    /// The source failed.
    #[error("cannot read your screen, because {error}")]
    Source { source_name: String, error: SourceError },
    /// The source did not answer in time.
    #[error("cannot read your screen, because the source {0:?} (glazyr.sources) did not respond in time")]
    Late(String),
    /// The previous reading of the same screen took too long.
    #[error("cannot read your screen, because the previous capture is still running; retry later")]
    Waiting,
    /// Too many screens are being read at once.
    #[error("cannot read your screen, because Troupe is reading too many other screens; retry later")]
    Overloaded,
    /// The caller no longer waits for the result.
    #[error("the request to read the screen was cancelled")]
    Cancelled,
    /// The file is not a supported picture.
    #[error("the screenshot has an unsupported format; send a JPEG or PNG file")]
    NoPicture,
    /// There is no context of this principal yet.
    #[error("no screen capture found; send a screenshot, or request a new capture with `max_age_ms=0`")]
    NothingYet,
    /// The connector did not answer.
    #[error(transparent)]
    Ask(#[from] AskError),
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The store failed.
    #[error(transparent)]
    Write(#[from] WriteError),
}

impl Coded for GlazyrError {
    fn code(&self) -> Code {
        match self {
            Self::SwitchedOff(_)
            | Self::Source {
                error: SourceError::DomainRefused(_),
                ..
            } => Code::ScreenForbidden,
            Self::NoSource
            | Self::Source { .. }
            | Self::Late(_)
            | Self::Waiting
            | Self::Overloaded
            | Self::Cancelled => Code::ContextUnavailable,
            Self::NoPicture => Code::UnsupportedMediaType,
            Self::NothingYet => Code::ScreenNotFound,
            Self::Ask(error) => error.code(),
            Self::Store(error) => error.code(),
            Self::Write(error) => error.code(),
        }
    }

    fn problem_reason(&self) -> Option<ProblemReason> {
        match self {
            Self::Source {
                error: SourceError::Unread(error),
                ..
            } => error.models.problem_reason(),
            _ => None,
        }
    }
}
