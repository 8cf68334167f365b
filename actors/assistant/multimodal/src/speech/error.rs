//! Errors of recognising and generating speech.

use troupe_protocol::error::{Code, Coded};

use crate::endpoint::EndpointError;
use crate::files::MissingFiles;
use crate::onnx::ModelError;
use crate::worker::WorkError;

/// Errors of recognising and generating speech.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SpeechError {
    /// Files of a model are not there.
    #[error(transparent)]
    Missing(#[from] MissingFiles),
    /// The file cannot be read as sound.
    #[error("cannot read the audio: {0}")]
    Unreadable(String),
    /// The sound is too long.
    #[error("the audio is longer than {seconds_max} s, the limit of a request; split the recording")]
    TooLong { seconds_max: u32 },
    /// A voice gave numbers that are no sound. The known cause is <https://github.com/microsoft/onnxruntime/pull/27671>.
    #[error(
        "the model for text to speech gave invalid sound. ONNX Runtime before 1.25 causes this on Intel processors with AMX; \
         an administrator can delete libonnxruntime in the model folder, restart the node, and install the models for speech again"
    )]
    InvalidSound,
    #[error(
        "the local voices speak only English; for other languages, set speech.url to an endpoint with a multilingual voice"
    )]
    UnsupportedScript,
    /// The configured endpoint failed.
    #[error("the speech endpoint (speech.url) failed: {0}")]
    Endpoint(#[from] EndpointError),
    /// The model failed.
    #[error(transparent)]
    Work(WorkError),
}

impl From<WorkError> for SpeechError {
    fn from(error: WorkError) -> Self {
        match error {
            WorkError::Model(ModelError::Missing(files)) => Self::Missing(files),
            error => Self::Work(error),
        }
    }
}

impl From<ModelError> for SpeechError {
    fn from(error: ModelError) -> Self {
        Self::Work(error.into())
    }
}

impl Coded for SpeechError {
    fn code(&self) -> Code {
        match self {
            Self::Missing(_) | Self::UnsupportedScript => Code::ModelMissing,
            Self::Unreadable(_) => Code::SoundUnreadable,
            Self::TooLong { .. } => Code::SoundTooLong,
            Self::Endpoint(_) => Code::SpeechEndpointFailed,
            Self::Work(error) => error.code(),
            Self::InvalidSound => Code::Internal,
        }
    }
}
