//! Why a source did not give a secret. No message contains a value.

use thiserror::Error;
use tokio::task::JoinError;
use troupe_protocol::access::SecretName;
use troupe_protocol::error::{Code, Coded};

/// Why a reference to a source has no value.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum SourceError {
    /// `cluster.toml` has no such source.
    #[error(
        "secret source `{name}` is not defined. Add [secrets.{name}] to cluster.toml on this node{}",
        defined_sources(defined)
    )]
    Undefined {
        name: String,
        /// The sources that are.
        defined: Vec<String>,
    },
    /// The path is not in the list of the source.
    #[error(
        "secret source `{name}` does not allow the path `{path}`. Add the path to `paths` of \
         [secrets.{name}] in cluster.toml"
    )]
    NotAllowed { name: String, path: String },
    /// The source did not give a value.
    #[error("cannot read secret `{name}`, because {failure}")]
    Failed {
        /// The whole reference, which names source and path.
        name: SecretName,
        failure: SourceFailure,
    },
}

/// What a source answered instead of a value.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum SourceFailure {
    /// There is no such secret, or no such field, or its value is not text.
    #[error("{0}")]
    Missing(String),
    /// This node may not read the secret.
    #[error("{0}")]
    Denied(String),
    /// The source does not answer, or rejects the login of this node.
    #[error("{0}")]
    Unavailable(String),
}

impl From<JoinError> for SourceFailure {
    fn from(_: JoinError) -> Self {
        Self::Unavailable("an internal error occurred while the file was read; report this error".to_owned())
    }
}

impl Coded for SourceError {
    fn code(&self) -> Code {
        match self {
            Self::Undefined { .. } | Self::NotAllowed { .. } => Code::SecretReferenceDenied,
            Self::Failed { failure, .. } => match failure {
                SourceFailure::Missing(_) => Code::SecretNotFound,
                SourceFailure::Denied(_) => Code::SecretReferenceDenied,
                SourceFailure::Unavailable(_) => Code::SecretSourceUnavailable,
            },
        }
    }
}

fn defined_sources(defined: &[String]) -> String {
    if defined.is_empty() {
        String::new()
    } else {
        format!(". Defined sources: {}", defined.join(", "))
    }
}
