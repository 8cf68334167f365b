//! The embedding model of the cluster. Each batch of texts is a job of its own, so a question waits for at most one.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use futures::{StreamExt, TryStreamExt, stream};

use super::model::{BATCH_TEXTS_MAX, EmbeddingModel, OwnModel};
use super::vector::Vector;
use super::{EmbedError, EmbeddingBackend, EmbeddingPurpose};
use crate::pool::{JobRunner, Model, PooledModel};
use crate::worker::{Priority, WorkError};

/// How many numbers a vector has.
const DIMENSIONS: usize = 384;

impl Model for EmbeddingModel {
    type Input = Arc<[String]>;
    type Output = Vec<Vector>;
    /// A question cannot wait for the model to be loaded.
    const IDLE_MAX: Duration = Duration::MAX;
    const IS_BACKGROUND: bool = true;

    async fn answer(runner: &JobRunner<'_, Self>, texts: Self::Input) -> Result<Vec<Vector>, WorkError> {
        let mut vectors = Vec::with_capacity(texts.len());
        while vectors.len() < texts.len() {
            let texts = Arc::clone(&texts);
            let done = vectors.len();
            vectors.extend(
                runner
                    .run(move |model, _| model.embed_first(&texts[done..]))
                    .await?,
            );
        }
        Ok(vectors)
    }
}

pub(super) struct PooledEmbedder {
    pub own: OwnModel,
    pub model: PooledModel<EmbeddingModel>,
}

impl EmbeddingBackend for PooledEmbedder {
    fn model(&self) -> &str {
        self.own.name()
    }

    fn dimensions(&self) -> Option<usize> {
        Some(DIMENSIONS)
    }

    /// Many texts are shared among the nodes with the model.
    fn embed(
        &self,
        texts: Vec<String>,
        purpose: EmbeddingPurpose,
    ) -> BoxFuture<'_, Result<Vec<Vector>, EmbedError>> {
        let priority = match purpose {
            EmbeddingPurpose::Question => Priority::Live,
            // A program waits for a few texts as a person does.
            EmbeddingPurpose::Client if texts.len() <= BATCH_TEXTS_MAX => Priority::Live,
            EmbeddingPurpose::Client | EmbeddingPurpose::Document => Priority::Batch,
        };
        let requests = Vec::from_iter(
            texts
                .chunks(BATCH_TEXTS_MAX)
                .map(|some| self.model.run(some.into(), priority)),
        );
        let answers = stream::iter(requests).buffered(1 + self.model.other_nodes().len());
        Box::pin(async move { Ok(answers.try_concat().await?) })
    }
}
