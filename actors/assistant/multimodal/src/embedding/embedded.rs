//! The model of this node, on a thread of its own behind a bounded channel. The thread ends with the last handle.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, TrySendError, sync_channel};

use futures::future::BoxFuture;
use tokio::sync::oneshot;
use troupe_protocol::routing::ModelState;

use super::loading::{ModelLoader, POLL_INTERVAL};
use super::model::OwnModel;
use super::turns::{self, EmbeddingJob};
use super::{EmbedError, EmbeddingBackend, EmbeddingPurpose, JOBS_WAITING_MAX, StatusPublisher};
use crate::embedding::vector::Vector;

/// How many numbers a vector has.
const DIMENSIONS: usize = 384;

/// The way to the thread.
pub(super) struct LocalEmbedder {
    model: OwnModel,
    jobs: SyncSender<EmbeddingJob>,
}

impl LocalEmbedder {
    /// Begins to load the model from the first of these folders that has it, now or later; returns at once.
    pub fn start(model: OwnModel, folders: Vec<PathBuf>, publisher: StatusPublisher) -> Self {
        let (jobs, waiting) = sync_channel::<EmbeddingJob>(JOBS_WAITING_MAX);
        let publisher = Arc::new(publisher);
        let of_thread = Arc::clone(&publisher);
        let thread = std::thread::Builder::new().name("embedding".to_owned());
        if let Err(error) = thread.spawn(move || work(model, &folders, &waiting, &of_thread)) {
            let detail = format!("cannot start the embedding model ({error})");
            publisher.publish(ModelState::Failed, detail);
        }
        Self { model, jobs }
    }
}

impl EmbeddingBackend for LocalEmbedder {
    fn model(&self) -> &str {
        self.model.name()
    }

    fn dimensions(&self) -> Option<usize> {
        Some(DIMENSIONS)
    }

    fn embed(
        &self,
        texts: Vec<String>,
        purpose: EmbeddingPurpose,
    ) -> BoxFuture<'_, Result<Vec<Vector>, EmbedError>> {
        Box::pin(async move {
            let ended = || EmbedError::NotReady("the model has stopped; restart the node".to_owned());
            let (reply, answer) = oneshot::channel();
            let job = EmbeddingJob {
                texts,
                is_question: purpose == EmbeddingPurpose::Question,
                reply,
            };
            self.jobs.try_send(job).map_err(|error| match error {
                TrySendError::Full(_) => EmbedError::Overloaded,
                TrySendError::Disconnected(_) => ended(),
            })?;
            let vectors = answer.await.map_err(|_| ended())?;
            Ok(vectors.map_err(|error| error.of_job("embeddings"))?)
        })
    }
}

fn work(model: OwnModel, folders: &[PathBuf], waiting: &Receiver<EmbeddingJob>, publisher: &StatusPublisher) {
    let mut loader = ModelLoader::new(model, folders, publisher);
    let mut loaded = loop {
        if let Some(loaded) = loader.try_load() {
            break loaded;
        }
        // Handles send no job before the model is ready.
        if let Err(RecvTimeoutError::Disconnected) = waiting.recv_timeout(POLL_INTERVAL) {
            return;
        }
    };
    turns::serve(waiting, |texts| loaded.embed_first(texts));
}
