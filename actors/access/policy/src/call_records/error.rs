//! What can go wrong when call records are read.

use std::io;

use thiserror::Error;
use troupe_protocol::error::{Code, Coded};

/// Why call records cannot be read.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum CallRecordError {
    /// The limit is out of range.
    #[error("`limit` is {limit}; allowed: 1 to {limit_max}")]
    Limit { limit: u32, limit_max: u32 },
    /// Nothing is recorded.
    #[error("call records are off; set `on = true` under [call_records] in cluster.toml")]
    Off,
    /// The files cannot be read or written.
    #[error("cannot access the call record files: {reason}")]
    Files { reason: String },
    /// Another node does not return its records.
    #[error(
        "cannot copy the call records of node {node}, because the node does not respond; check the node with `troupe status`"
    )]
    Unanswered { node: String },
}

impl From<io::Error> for CallRecordError {
    fn from(error: io::Error) -> Self {
        Self::Files {
            reason: error.to_string(),
        }
    }
}

impl Coded for CallRecordError {
    fn code(&self) -> Code {
        match self {
            Self::Limit { .. } => Code::InvalidField,
            Self::Off => Code::InvalidSetting,
            Self::Files { .. } => Code::StoreUnavailable,
            Self::Unanswered { .. } => Code::NodeUnreachable,
        }
    }
}
