//! What can go wrong with virtual servers.

use thiserror::Error;
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::server::ServerName;
use troupe_protocol::virtual_server::VirtualItem;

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
        }
    }
}
