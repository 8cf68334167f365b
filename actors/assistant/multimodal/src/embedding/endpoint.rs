//! An OpenAI-compatible endpoint makes the vectors. Source: OpenAI API reference, "Create embeddings".
//!
//! Tools and documents are embedded by the thousand, so an endpoint that fails is not asked by them again and again: it counts as
//! away, and only [`EmbeddingEndpoint::look_after`] asks it until it answers.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures::future::BoxFuture;
use serde::Deserialize;
use serde_json::json;
use tokio::sync::{Notify, Semaphore};
use troupe_protocol::retry::Backoff;
use troupe_protocol::routing::ModelState;

use super::centre::{self, MeanVector};
use super::{EmbedError, EmbeddingBackend, EmbeddingPurpose, StatusPublisher};
use crate::embedding::vector::{Vector, normalised};
use crate::endpoint::usage::EndpointTotals;
use crate::endpoint::{EndpointAddress, EndpointClient, EndpointError};

/// Texts of one request: what the strictest servers take.
const TEXTS_TOGETHER_MAX: usize = 32;
/// How much of a text is compared: about what the node's own model reads, and what models take that read 512 tokens …
const TEXT_BYTES_MAX: usize = 1_500;
/// … and of one that is refused, down to this.
const TEXT_BYTES_MIN: usize = 300;
/// Largest answer: 32 vectors of 8,192 numbers, written out.
const ANSWER_BYTES_MAX: usize = 8 * 1024 * 1024;
/// Concurrent requests; others wait.
const REQUESTS_AT_ONCE_MAX: usize = 8;
/// The pauses before an endpoint that is away is asked again.
const BACKOFF: Backoff = Backoff {
    first: Duration::from_secs(1),
    max: Duration::from_secs(60),
};

/// Where the endpoint is.
#[derive(Clone)]
pub struct EndpointSettings {
    /// The base URL; `/embeddings` is added.
    pub address: EndpointAddress,
    /// The model that makes the vectors.
    pub model: String,
    /// What the model needs before questions, such as `search_query: `.
    pub query_prefix: String,
    /// What the model needs before documents, such as `search_document: `.
    pub document_prefix: String,
}

impl EndpointSettings {
    /// Stored with the vectors: only vectors of one kind can be compared.
    pub(super) fn kind(&self) -> String {
        match self.document_prefix.as_str() {
            "" => format!("{} of an endpoint", self.model),
            prefix => format!("{} of an endpoint after {prefix:?}", self.model),
        }
    }
}

pub(super) struct EmbeddingEndpoint {
    model: String,
    query_prefix: String,
    document_prefix: String,
    caller: EndpointClient,
    turns: Semaphore,
    centre: OnceLock<MeanVector>,
    publisher: StatusPublisher,
    doubt: Notify,
}

#[derive(Deserialize)]
struct EmbeddingResponse {
    data: Vec<Embedding>,
}

#[derive(Deserialize)]
struct Embedding {
    /// Some leave out the first.
    #[serde(default)]
    index: usize,
    embedding: Vec<f32>,
}

impl EmbeddingEndpoint {
    /// Creates the endpoint. It becomes available once [`look_after`](Self::look_after) runs.
    ///
    /// # Errors
    /// When no HTTP client can be made.
    pub fn new(settings: EndpointSettings, publisher: StatusPublisher) -> Result<Self, EndpointError> {
        Ok(Self {
            caller: EndpointClient::new(settings.address)?,
            model: settings.model,
            query_prefix: settings.query_prefix,
            document_prefix: settings.document_prefix,
            turns: Semaphore::new(REQUESTS_AT_ONCE_MAX),
            centre: OnceLock::new(),
            publisher,
            doubt: Notify::new(),
        })
    }

    /// Checks the endpoint until it answers, and again after each failure.
    pub async fn look_after(&self) {
        let mut retries = 0;
        loop {
            match self.probe().await {
                Ok(()) => {
                    retries = 0;
                    if self.publisher.state() != ModelState::Ready {
                        let detail = format!("{} of the configured endpoint", self.model);
                        self.publisher.publish(ModelState::Ready, detail);
                    }
                    self.doubt.notified().await;
                }
                Err(error) => {
                    self.tell_away(&error);
                    let requested = self.caller.requested_pause();
                    tokio::time::sleep(BACKOFF.pause_at_least(requested, retries, fastrand::f64())).await;
                    retries = retries.saturating_add(1);
                }
            }
        }
    }

    /// Reports a timeout, which starts a check of the endpoint.
    pub fn doubt(&self) {
        self.doubt.notify_one();
    }

    /// What was asked since the start, and what it cost.
    pub fn totals(&self) -> EndpointTotals {
        self.caller.totals()
    }

    /// Whether it answers; the first time also what its vectors have in common.
    async fn probe(&self) -> Result<(), EndpointError> {
        let texts = match self.centre.get() {
            Some(_) => &centre::TEXTS[..1],
            None => &centre::TEXTS,
        };
        let vectors = self.vectors(texts, EmbeddingPurpose::Document).await?;
        let centre = self.centre.get_or_init(|| MeanVector::of(&vectors));
        let before = centre.dimensions();
        let now = vectors.first().map_or(0, |vector| vector.len());
        if before != now {
            let reason = format!(
                "the dimension of the vectors changed from {before} to {now}. If the endpoint uses another \
                 model now, change embedding.model"
            );
            return Err(EndpointError::Failed(reason));
        }
        Ok(())
    }

    /// One vector for each text.
    async fn vectors(&self, texts: &[&str], purpose: EmbeddingPurpose) -> Result<Vec<Vector>, EndpointError> {
        let prefix = match purpose {
            EmbeddingPurpose::Question => self.query_prefix.as_str(),
            EmbeddingPurpose::Document => self.document_prefix.as_str(),
            EmbeddingPurpose::Client => "",
        };
        let mut vectors = Vec::with_capacity(texts.len());
        for together in texts.chunks(TEXTS_TOGETHER_MAX) {
            // The semaphore is never closed.
            let _turn = self.turns.acquire().await;
            let input: Vec<String> = together.iter().map(|text| format!("{prefix}{text}")).collect();
            let body = json!({"model": self.model, "input": input, "encoding_format": "float"});
            let request = || self.caller.post("/embeddings").json(&body);
            let answer = match purpose {
                // A person waits; the search continues with words only.
                EmbeddingPurpose::Question => self.caller.ask_once(request, ANSWER_BYTES_MAX).await?,
                EmbeddingPurpose::Document | EmbeddingPurpose::Client => {
                    self.caller.ask(request, ANSWER_BYTES_MAX).await?
                }
            };
            vectors.extend(read(&answer, together.len())?);
        }
        Ok(vectors)
    }

    /// One vector for each text, without what they all have in common.
    async fn compared(
        &self,
        texts: &[&str],
        purpose: EmbeddingPurpose,
    ) -> Result<Vec<Vector>, EndpointError> {
        let vectors = self.vectors(texts, purpose).await?;
        let apart = |vector: &Vector| match self.centre.get() {
            Some(centre) => centre.without(vector),
            None => Arc::clone(vector),
        };
        Ok(vectors.iter().map(apart).collect())
    }

    /// The same for texts that may be refused: of one that is, only the beginning counts; if that is refused too, its vector is like
    /// no other. So the rest have theirs, and nothing is sent again and again.
    async fn compared_each(&self, texts: &[&str]) -> Result<Vec<Vector>, EndpointError> {
        let refused = match self.compared(texts, EmbeddingPurpose::Document).await {
            Err(EndpointError::Refused(reason)) => reason,
            answer => return answer,
        };
        // Is it these texts, or does it refuse everything by now?
        let probed = self.probe().await;
        probed.map_err(|error| EndpointError::Failed(error.to_string()))?;
        match texts {
            [text] if text.len() > TEXT_BYTES_MIN => {
                Box::pin(self.compared_each(&[truncated(text, text.len() / 2)])).await
            }
            [_] => {
                tracing::warn!(%refused, "the embedding endpoint rejects a text; only keyword search finds this text");
                Ok(vec![vec![0.0; self.dimensions().unwrap_or_default()].into()])
            }
            _ => {
                let (first, second) = texts.split_at(texts.len() / 2);
                let mut vectors = Box::pin(self.compared_each(first)).await?;
                vectors.extend(Box::pin(self.compared_each(second)).await?);
                Ok(vectors)
            }
        }
    }

    async fn documents(&self, texts: &[&str]) -> Result<Vec<Vector>, EndpointError> {
        let mut vectors = Vec::with_capacity(texts.len());
        for together in texts.chunks(TEXTS_TOGETHER_MAX) {
            vectors.extend(self.compared_each(together).await.inspect_err(|error| {
                self.tell_away(error);
                self.doubt();
            })?);
        }
        Ok(vectors)
    }

    fn tell_away(&self, error: &EndpointError) {
        if self.publisher.state() != ModelState::Failed {
            tracing::warn!(model = self.model, %error, "the embedding endpoint is unavailable; until it responds again, only keyword search works");
        }
        let detail = format!(
            "the embedding endpoint (embedding.url) failed: {error}. Until {} is available again, only keyword search \
             works",
            self.model
        );
        self.publisher.publish(ModelState::Failed, detail);
    }
}

/// The vectors of an answer, in the order of their texts.
fn read(answer: &[u8], count: usize) -> Result<Vec<Vector>, EndpointError> {
    let unusable =
        |reason: String| EndpointError::Refused(format!("invalid vectors in the response ({reason})"));
    let mut answer: EmbeddingResponse =
        serde_json::from_slice(answer).map_err(|error| unusable(error.to_string()))?;
    answer.data.sort_by_key(|embedding| embedding.index);
    let vectors: Vec<Vector> = answer
        .data
        .into_iter()
        .map(|embedding| normalised(embedding.embedding))
        .collect();
    let dimensions = vectors.first().map_or(0, |vector| vector.len());
    if vectors.len() != count || dimensions == 0 || vectors.iter().any(|vector| vector.len() != dimensions) {
        let reason = format!(
            "{} vectors instead of {count}; dimensions of the first vector: {dimensions}",
            vectors.len()
        );
        return Err(unusable(reason));
    }
    Ok(vectors)
}

impl EmbeddingBackend for EmbeddingEndpoint {
    fn model(&self) -> &str {
        &self.model
    }

    fn dimensions(&self) -> Option<usize> {
        self.centre.get().map(MeanVector::dimensions)
    }

    fn embed(
        &self,
        texts: Vec<String>,
        purpose: EmbeddingPurpose,
    ) -> BoxFuture<'_, Result<Vec<Vector>, EmbedError>> {
        Box::pin(async move {
            let bytes_max = match purpose {
                EmbeddingPurpose::Client => usize::MAX,
                EmbeddingPurpose::Question | EmbeddingPurpose::Document => TEXT_BYTES_MAX,
            };
            let texts: Vec<&str> = texts.iter().map(|text| truncated(text, bytes_max)).collect();
            Ok(match purpose {
                EmbeddingPurpose::Client => self.vectors(&texts, purpose).await?,
                EmbeddingPurpose::Question => self.compared(&texts, purpose).await?,
                EmbeddingPurpose::Document => self.documents(&texts).await?,
            })
        })
    }
}

fn truncated(text: &str, bytes: usize) -> &str {
    &text[..text.floor_char_boundary(bytes)]
}

#[cfg(test)]
mod tests;
