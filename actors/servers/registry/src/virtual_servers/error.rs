//! What can go wrong with virtual servers.

use thiserror::Error;
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::server::ServerName;
use troupe_protocol::virtual_server::VirtualItem;
use troupe_runtime::AskError;
use troupe_store::{StoreError, WriteError};

use super::VIRTUAL_SERVERS_MAX;

/// Why a virtual server cannot be kept, or is not there.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum VirtualServerError {
    /// There is none of this name.
    #[error("virtual server {0} does not exist; see `troupe virtual list`")]
    NotFound(ServerName),
    /// A part of the definition is wrong.
    #[error("{field} {reason}")]
    Invalid {
        field: String,
        /// What is wrong, and what would be right.
        reason: String,
    },
    /// A tool or prompt could not be called.
    #[error(
        "{field} hides the argument {argument:?}, which server {server} requires; set a fixed value, or \
         show the argument"
    )]
    HiddenRequired {
        field: String,
        argument: String,
        server: ServerName,
    },
    /// No room for another.
    #[error(
        "the limit of {VIRTUAL_SERVERS_MAX} virtual servers is reached; remove an unused virtual server \
         with `troupe virtual remove NAME`"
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

impl VirtualServerError {
    /// The thing at this place hides an argument that is required.
    pub fn hidden_required(index: usize, item: &VirtualItem, argument: String) -> Self {
        Self::HiddenRequired {
            field: super::check::place(index, item),
            argument,
            server: item.server.clone(),
        }
    }

    pub(super) fn invalid(field: impl Into<String>, reason: impl Into<String>) -> Self {
        Self::Invalid {
            field: field.into(),
            reason: reason.into(),
        }
    }
}

impl Coded for VirtualServerError {
    fn code(&self) -> Code {
        match self {
            Self::NotFound(_) => Code::VirtualServerNotFound,
            Self::Invalid { .. } => Code::InvalidVirtualServer,
            Self::HiddenRequired { .. } => Code::HiddenArgumentRequired,
            Self::Full => Code::TooManyVirtualServers,
            Self::Store(error) => error.code(),
            Self::Write(error) => error.code(),
            Self::Ask(error) => error.code(),
        }
    }
}
