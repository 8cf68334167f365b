//! `[speech]`, `[vision]` and `[embedding]`: endpoints that replace the node's own models.

use serde::{Deserialize, Serialize};
use troupe_multimodal::embedding::OwnModel;

use crate::{Bounded, HttpUrl, MINUTE_MS, Price, SECOND_MS, SpokenLanguage};

/// `[speech]`
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct SpeechConfig {
    /// Base URL of an OpenAI-compatible endpoint for speech; empty: the node's own models.
    pub url: HttpUrl,
    /// Model for speech recognition; empty: the node's own.
    pub transcription_model: String,
    /// Model for speech output; empty: the node's own.
    pub speech_model: String,
    /// Voice of the endpoint; without an endpoint, one of Kokoro's voices.
    pub voice: String,
    /// Language that people speak; empty: detected.
    pub language: SpokenLanguage,
    /// File with the endpoint's API key; empty: none.
    pub key_file: String,
    /// Timeout of a request to the endpoint.
    pub timeout_ms: Bounded<100, { 10 * MINUTE_MS }>,
    /// Price of a minute of transcribed sound.
    pub transcription_price: Price,
    /// Price of a million spoken characters.
    pub speech_price: Price,
}

impl Default for SpeechConfig {
    fn default() -> Self {
        Self {
            url: HttpUrl::default(),
            transcription_model: String::new(),
            speech_model: String::new(),
            voice: "alloy".to_owned(),
            language: SpokenLanguage::default(),
            key_file: String::new(),
            timeout_ms: const { Bounded::new(30 * SECOND_MS) },
            transcription_price: Price::default(),
            speech_price: Price::default(),
        }
    }
}

/// `[vision]`
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct VisionConfig {
    /// Base URL of an OpenAI-compatible vision model; empty: the node's own models.
    pub url: HttpUrl,
    /// Name of the model.
    pub model: String,
    /// Whether the model also reads text, in place of the node's own model.
    pub reads: bool,
    /// File with the endpoint's API key; empty: none.
    pub key_file: String,
    /// Timeout of a request to the endpoint.
    pub timeout_ms: Bounded<100, { 10 * MINUTE_MS }>,
    /// Price of a million input tokens.
    pub input_price: Price,
    /// Price of a million output tokens.
    pub output_price: Price,
}

impl Default for VisionConfig {
    fn default() -> Self {
        Self {
            url: HttpUrl::default(),
            model: String::new(),
            reads: false,
            key_file: String::new(),
            timeout_ms: const { Bounded::new(MINUTE_MS) },
            input_price: Price::default(),
            output_price: Price::default(),
        }
    }
}

/// `[embedding]`
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct EmbeddingConfig {
    /// Base URL of an OpenAI-compatible endpoint for embeddings; empty: the node's own model.
    pub url: HttpUrl,
    /// Embedding model; without an endpoint, one of the node's own models.
    pub model: String,
    /// Text that the endpoint's model needs before questions.
    pub query_prefix: String,
    /// Text that the endpoint's model needs before documents.
    pub document_prefix: String,
    /// File with the endpoint's API key; empty: none.
    pub key_file: String,
    /// Timeout of a request to the endpoint.
    pub timeout_ms: Bounded<100, { 10 * MINUTE_MS }>,
    /// Price of a million tokens.
    pub price: Price,
}

impl EmbeddingConfig {
    /// The node's own embedding model, for use without an endpoint.
    ///
    /// # Errors
    /// When there is no such model; the message lists the valid ones.
    pub fn own_model(&self) -> Result<OwnModel, String> {
        if self.model.is_empty() {
            return Ok(OwnModel::default());
        }
        let of_this_name = OwnModel::ALL.into_iter().find(|model| model.name() == self.model);
        of_this_name.ok_or_else(|| {
            let models = OwnModel::ALL.map(OwnModel::name).join(", ");
            format!(
                "embedding.model is {:?}, but must be one of: {models}. To use the model of an endpoint, also set \
                 embedding.url",
                self.model
            )
        })
    }
}

impl Default for EmbeddingConfig {
    fn default() -> Self {
        Self {
            url: HttpUrl::default(),
            model: String::new(),
            query_prefix: String::new(),
            document_prefix: String::new(),
            key_file: String::new(),
            timeout_ms: const { Bounded::new(30 * SECOND_MS) },
            price: Price::default(),
        }
    }
}
