//! What nodes send each other. Offers are JSON, so that they can gain fields; requests are binary, because most are sound.

use std::collections::BTreeMap;

use bytes::Bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::onnx::ModelError;
use crate::worker::WorkError;

/// Bounds what a damaged length can allocate.
const DECODED_BYTES_MAX: usize = 1024 * 1024 * 1024;

/// The installed models of a node, by name.
pub type Offers = BTreeMap<String, Offer>;

/// The state of an installed model.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Offer {
    /// Running and waiting requests of each priority.
    pub live_requests: u32,
    pub batch_requests: u32,
    /// About how long a job takes.
    pub job_ms: u32,
    pub is_loaded: bool,
    /// Whether the last attempt to load it has failed.
    pub is_broken: bool,
}

/// Why a node has no result.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Refusal {
    Overloaded,
    /// Another node may do better.
    Unavailable(String),
    /// The model has failed on this input, as it would on every node.
    Failed(String),
}

impl From<&WorkError> for Refusal {
    fn from(error: &WorkError) -> Self {
        match error {
            WorkError::Overloaded(_) => Self::Overloaded,
            WorkError::Model(ModelError::Job { reason, .. } | ModelError::Run(reason)) => {
                Self::Failed(reason.clone())
            }
            other => Self::Unavailable(other.to_string()),
        }
    }
}

pub(super) fn encode(message: &impl Serialize) -> Option<Bytes> {
    bincode::serde::encode_to_vec(message, bincode::config::standard())
        .ok()
        .map(Bytes::from)
}

pub(super) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Option<T> {
    let configuration = bincode::config::standard().with_limit::<DECODED_BYTES_MAX>();
    Some(bincode::serde::decode_from_slice(bytes, configuration).ok()?.0)
}
