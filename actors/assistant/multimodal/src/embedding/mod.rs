//! Texts → vectors: by the model of any node, or by a configured endpoint.
//!
//! [`Embedder`] exists from the start of the node. While the model is being loaded, or a file is missing, or the endpoint is down,
//! its calls fail, [`Embedder::status`] gives the reason, and callers continue with words only. There is no fallback from an
//! endpoint to the node's model: the vectors of two models cannot be compared, so each text would need both.
//!
//! # Layout
//! - here: [`Embedder`], the handle for all callers, and the trait of its backends
//! - `pooled`: the requests to the [`model`] of the cluster; questions go before documents
//! - `loading`: the wait for its files, which may be installed while the node runs
//! - [`vector`]: what they give
//! - [`endpoint`]: an OpenAI-compatible endpoint; `centre`: how its vectors come to be like those of the node's model
//!
//! Only vectors of the same model are compared: tools and documents store the model's name with their vectors. After
//! a change of the model, search uses words until the vectors are recomputed.

mod centre;
pub mod endpoint;
mod loading;
pub mod model;
mod pooled;
pub mod vector;

use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use futures::StreamExt;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use tokio::sync::watch;
use tokio_util::task::AbortOnDropHandle;
use troupe_protocol::error::Code;
use troupe_protocol::routing::{ModelState, ModelStatus};

use crate::endpoint::EndpointError;
use crate::endpoint::usage::EndpointTotals;
use crate::files::ModelRequirement;
use crate::onnx::ModelError;
use crate::pool::{ModelPool, PooledModel};
use crate::worker::WorkError;
use endpoint::{EmbeddingEndpoint, EndpointSettings};
pub use model::OwnModel;
pub use vector::{Embed, Vector};

/// The pause before a retry when the queue of the model is full.
const BUSY_PAUSE: Duration = Duration::from_millis(200);
/// How long documents at work wait for an endpoint or a node that is away.
const AWAY_PATIENCE: Duration = Duration::from_secs(20);

/// Errors of computing vectors.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum EmbedError {
    /// The model is not ready (yet).
    #[error("embeddings are not available: {0}")]
    NotReady(String),
    /// It took too long.
    #[error("the embedding model did not respond in time; retry later")]
    DeadlineExceeded,
    #[error(transparent)]
    Work(WorkError),
    /// The endpoint is away.
    #[error("{0}")]
    Away(String),
    /// The endpoint failed.
    #[error("the embedding endpoint (embedding.url) failed: {0}")]
    Endpoint(#[from] EndpointError),
}

impl From<WorkError> for EmbedError {
    fn from(error: WorkError) -> Self {
        match error {
            WorkError::Model(ModelError::Missing(files)) => Self::NotReady(files.to_string()),
            error => Self::Work(error),
        }
    }
}

impl EmbedError {
    pub fn code(&self) -> Code {
        match self {
            Self::NotReady(_) => Code::ModelMissing,
            Self::DeadlineExceeded => Code::DeadlineExceeded,
            Self::Work(error) => error.code(),
            Self::Away(_) | Self::Endpoint(_) => Code::EmbeddingEndpointFailed,
        }
    }
}

/// The purpose of vectors.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum EmbeddingPurpose {
    /// To find something: a person waits.
    Question,
    Document,
    /// To leave the node, as the model gives them.
    Client,
}

/// A backend that computes vectors of length 1 and equal dimension.
trait EmbeddingBackend: Send + Sync {
    /// What makes them, as its users call it.
    fn model(&self) -> &str;

    /// How many numbers each has, once that is known.
    fn dimensions(&self) -> Option<usize>;

    /// One for each text.
    fn embed(
        &self,
        texts: Vec<String>,
        purpose: EmbeddingPurpose,
    ) -> BoxFuture<'_, Result<Vec<Vector>, EmbedError>>;
}

/// The handle to the backend, which ends with the last handle. Cheap to clone.
#[derive(Clone)]
pub struct Embedder {
    provider: Arc<dyn EmbeddingBackend>,
    endpoint: Option<Arc<EmbeddingEndpoint>>,
    /// Checks an endpoint while it is unavailable, or loads the model.
    _task: Arc<AbortOnDropHandle<()>>,
    /// Nothing with an endpoint.
    own_model: Option<OwnModel>,
    kind: Arc<str>,
    status: Arc<ArcSwap<ModelStatus>>,
    state: watch::Receiver<ModelState>,
}

#[expect(
    clippy::disallowed_methods,
    reason = "it is the handles', and ends with the last one"
)]
fn task_of_handles(task: impl Future<Output = ()> + Send + 'static) -> Arc<AbortOnDropHandle<()>> {
    Arc::new(AbortOnDropHandle::new(tokio::spawn(task)))
}

impl Embedder {
    /// With this model of the pool. Begins to load it once this node has it; returns at once. Within a Tokio runtime.
    pub fn start(own: OwnModel, pool: &ModelPool) -> Self {
        let (publisher, status, state) = StatusPublisher::new("looking for the embedding model");
        let model = PooledModel::new(pool, "embeddings", own.wanted(), move |found| {
            model::EmbeddingModel::load(own, found)
        });
        Self {
            _task: task_of_handles(loading::ModelLoader::new(own, model.clone(), publisher).run()),
            provider: Arc::new(pooled::PooledEmbedder { own, model }),
            endpoint: None,
            own_model: Some(own),
            kind: own.name().into(),
            status,
            state,
        }
    }

    /// An endpoint makes the vectors. It need not be there yet: it is asked until it is, again whenever it was away. Within a
    /// Tokio runtime.
    ///
    /// # Errors
    /// When no HTTP client can be made.
    pub fn at_endpoint(settings: EndpointSettings) -> Result<Self, EndpointError> {
        let (publisher, status, state) =
            StatusPublisher::new("the embedding endpoint (embedding.url) has not responded yet");
        let kind = settings.kind().into();
        let endpoint = Arc::new(EmbeddingEndpoint::new(settings, publisher)?);
        let of_task = Arc::clone(&endpoint);
        Ok(Self {
            provider: Arc::clone(&endpoint) as Arc<dyn EmbeddingBackend>,
            endpoint: Some(endpoint),
            _task: task_of_handles(async move { of_task.look_after().await }),
            own_model: None,
            kind,
            status,
            state,
        })
    }

    /// The status of the model.
    pub fn status(&self) -> Arc<ModelStatus> {
        self.status.load_full()
    }

    /// Whether texts can be embedded.
    pub fn is_ready(&self) -> bool {
        *self.state.borrow() == ModelState::Ready
    }

    /// The status of the model, once loading has ended.
    pub async fn settled(&self) -> Arc<ModelStatus> {
        let mut state = self.state.clone();
        // The sender is gone, so the status is final.
        let _ = state.wait_for(|state| *state != ModelState::Loading).await;
        self.status()
    }

    /// The status, once the model is loaded or has failed, or after this time. Also waits while files are missing.
    pub async fn wait_until_loaded(&self, within: Duration) -> Arc<ModelStatus> {
        let mut state = self.state.clone();
        let ended = state.wait_for(|state| matches!(state, ModelState::Ready | ModelState::Failed));
        // The status says how far loading has come.
        let _ = tokio::time::timeout(within, ended).await;
        self.status()
    }

    /// The model that this node needs; nothing with an endpoint.
    pub fn local_model(&self) -> Option<ModelRequirement> {
        self.own_model.map(OwnModel::wanted)
    }

    /// Yields each time the model becomes available; at once if it is available now.
    pub fn ready(&self) -> BoxStream<'static, ()> {
        let mut state = self.state.clone();
        state.mark_changed();
        let next = |mut state: watch::Receiver<ModelState>| async move {
            loop {
                state.changed().await.ok()?;
                if *state.borrow_and_update() == ModelState::Ready {
                    return Some(((), state));
                }
            }
        };
        futures::stream::unfold(state, next).boxed()
    }

    /// What makes the vectors, as its users call it.
    pub fn model(&self) -> &str {
        self.provider.model()
    }

    /// What is kept with vectors: only those of one kind can be compared.
    pub fn kind(&self) -> &Arc<str> {
        &self.kind
    }

    /// Whether translations have similar vectors. Unknown for the model of an endpoint.
    pub fn knows_languages(&self) -> bool {
        self.own_model == Some(OwnModel::Multilingual)
    }

    /// How many numbers a vector has, once that is known.
    pub fn dimensions(&self) -> Option<usize> {
        self.provider.dimensions()
    }

    /// The usage of the endpoint, if there is one.
    pub fn endpoint_totals(&self) -> Option<EndpointTotals> {
        self.endpoint.as_ref().map(|endpoint| endpoint.totals())
    }

    /// The vectors of the few texts that stand for a question, within this time.
    pub async fn embed_question(
        &self,
        texts: &[String],
        within: Duration,
    ) -> Result<Vec<Vector>, EmbedError> {
        let asked = tokio::time::timeout(within, self.embed(texts.to_vec(), EmbeddingPurpose::Question));
        let answer = asked.await.unwrap_or(Err(EmbedError::DeadlineExceeded));
        if let (Err(_), Some(endpoint)) = (&answer, &self.endpoint) {
            endpoint.doubt();
        }
        answer
    }

    /// The vectors of texts as the model gives them: for others than the node.
    pub async fn embed_for_client(&self, texts: Vec<String>) -> Result<Vec<Vector>, EmbedError> {
        self.embed(texts, EmbeddingPurpose::Client).await
    }

    /// The vectors of documents. Callers send a few, and more when these are back; it waits while too many others do, and for an
    /// endpoint or node that is away for a moment.
    pub async fn embed_patiently(&self, texts: &[String]) -> Result<Vec<Vector>, EmbedError> {
        let began = std::time::Instant::now();
        loop {
            match self.embed(texts.to_vec(), EmbeddingPurpose::Document).await {
                Err(EmbedError::Work(WorkError::Overloaded(_))) => tokio::time::sleep(BUSY_PAUSE).await,
                Err(EmbedError::Work(WorkError::Unavailable { .. })) if began.elapsed() < AWAY_PATIENCE => {
                    tokio::time::sleep(BUSY_PAUSE).await
                }
                Err(_) if self.is_back_in_time().await => {}
                answer => return answer,
            }
        }
    }

    async fn is_back_in_time(&self) -> bool {
        let mut state = self.state.clone();
        let back = state.wait_for(|state| *state == ModelState::Ready);
        self.endpoint.is_some()
            && tokio::time::timeout(AWAY_PATIENCE, back)
                .await
                .is_ok_and(|back| back.is_ok())
    }

    async fn embed(&self, texts: Vec<String>, purpose: EmbeddingPurpose) -> Result<Vec<Vector>, EmbedError> {
        if !self.is_ready() {
            let detail = self.status().detail.clone();
            return Err(match self.endpoint {
                Some(_) => EmbedError::Away(detail),
                None => EmbedError::NotReady(detail),
            });
        }
        self.provider.embed(texts, purpose).await
    }
}

/// Publishes the status of the model to all handles.
struct StatusPublisher {
    status: Arc<ArcSwap<ModelStatus>>,
    state: watch::Sender<ModelState>,
}

impl StatusPublisher {
    /// One that has said this, and what handles read.
    fn new(detail: &str) -> (Self, Arc<ArcSwap<ModelStatus>>, watch::Receiver<ModelState>) {
        let (sender, state) = watch::channel(ModelState::Loading);
        let status = Arc::new(ArcSwap::from_pointee(ModelStatus::new(
            ModelState::Loading,
            detail.to_owned(),
        )));
        let publisher = Self {
            status: Arc::clone(&status),
            state: sender,
        };
        (publisher, status, state)
    }

    fn state(&self) -> ModelState {
        *self.state.borrow()
    }

    fn publish(&self, state: ModelState, detail: String) {
        self.publish_status(ModelStatus::new(state, detail));
    }

    fn publish_status(&self, status: ModelStatus) {
        let state = status.state;
        self.status.store(Arc::new(status));
        self.state.send_replace(state);
    }
}

#[cfg(test)]
mod tests;
