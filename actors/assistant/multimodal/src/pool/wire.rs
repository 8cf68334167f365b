//! What nodes send each other. Offers are JSON, so that they can gain fields; requests are binary, because most are sound.

use std::collections::BTreeMap;

use bytes::Bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use troupe_protocol::wire::{decode_body, encode_body};

use crate::onnx::ModelError;
use crate::worker::WorkError;

/// The installed models of a node, by name.
pub type ModelOffers = BTreeMap<String, ModelOffer>;

/// The state of an installed model.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ModelOffer {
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
    encode_body(message).ok().map(Bytes::from)
}

pub(super) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Option<T> {
    decode_body(bytes).ok()
}
