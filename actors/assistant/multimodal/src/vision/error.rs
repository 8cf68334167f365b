//! Why a picture was not read.

use troupe_protocol::error::{Code, Coded, ProblemReason};

use crate::endpoint::EndpointError;
use crate::files::MissingFiles;
use crate::onnx::ModelError;
use crate::worker::WorkError;

/// Why a picture was not read.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum VisionError {
    /// Files of a model are not there. People who chat read this message, so only the status names files and commands.
    #[error("the model that reads text in images is {}", absence(.0))]
    Missing(#[from] MissingFiles),
    /// The file is no picture that can be read.
    #[error("cannot read the image: {0}")]
    Unreadable(String),
    /// It is larger than what is looked at.
    #[error("the image is too large ({0}); reduce its size")]
    TooLarge(String),
    /// The configured endpoint did not do it.
    #[error("the vision endpoint (vision.url) failed: {0}")]
    Endpoint(#[from] EndpointError),
    /// The model did not do it.
    #[error(transparent)]
    Work(WorkError),
}

fn absence(files: &MissingFiles) -> &'static str {
    match files.lost_node {
        Some(_) => "on a node that is down",
        None => "not installed; an administrator can install it",
    }
}

impl VisionError {
    /// Whether the same picture may be read in a moment.
    pub fn is_temporary(&self) -> bool {
        matches!(
            self,
            Self::Work(WorkError::Overloaded(_) | WorkError::Unavailable { .. })
        )
    }
}

impl From<WorkError> for VisionError {
    fn from(error: WorkError) -> Self {
        match error {
            WorkError::Model(ModelError::Missing(files)) => Self::Missing(files),
            error => Self::Work(error),
        }
    }
}

impl From<ModelError> for VisionError {
    fn from(error: ModelError) -> Self {
        Self::Work(error.into())
    }
}

impl Coded for VisionError {
    fn code(&self) -> Code {
        match self {
            Self::Missing(_) => Code::ModelMissing,
            Self::Unreadable(_) => Code::PictureUnreadable,
            Self::TooLarge(_) => Code::PictureTooLarge,
            Self::Endpoint(_) => Code::VisionEndpointFailed,
            Self::Work(error) => error.code(),
        }
    }

    fn problem_reason(&self) -> Option<ProblemReason> {
        matches!(self, Self::Missing(_)).then_some(ProblemReason::ImageModelMissing)
    }
}
