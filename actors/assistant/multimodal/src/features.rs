//! The models that a feature needs on this node, and their installation.
//!
//! Each user of a model says which one it needs, because the settings decide that: an endpoint replaces a model, and another
//! language needs another one.

use std::collections::HashMap;
use std::time::Duration;

use troupe_protocol::model::{FeatureState, FeatureStatus, FetchStep, ModelFeature, ModelInfo};
use troupe_protocol::routing::ModelState;

use crate::embedding::Embedder;
use crate::files::{ModelRequirement, RERANKER};
use crate::models::catalog::RUNTIME;
use crate::models::{FetchError, Models};
use crate::pool::ModelPool;
use crate::speech::Speech;
use crate::vision::Vision;
use crate::worker::WorkError;

/// Timeout for loading one model. It only ends a hang: a busy machine may be slow.
const LOAD_TIMEOUT: Duration = Duration::from_secs(120);

/// Why a feature cannot be used after its installation.
#[derive(Debug, thiserror::Error)]
pub enum InstallError {
    #[error(transparent)]
    Fetch(#[from] FetchError),
    #[error(transparent)]
    Load(#[from] WorkError),
    /// With the detail of the model's status.
    #[error("the embedding model is not ready: {0}")]
    Embedding(String),
}

/// The model folder of a node, and all users of models.
pub struct FeatureInstaller<'a> {
    pub models: &'a Models,
    pub embedder: &'a Embedder,
    pub pool: &'a ModelPool,
    pub speech: &'a Speech,
    pub vision: &'a Vision,
}

/// A user of models.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ModelUser {
    Embedder,
    Reranker,
    Speech,
    Vision,
}

/// The embedder is first, so that it computes vectors while the other models load.
fn model_users(feature: ModelFeature) -> &'static [ModelUser] {
    match feature {
        ModelFeature::Speech => &[ModelUser::Speech],
        ModelFeature::Search => &[ModelUser::Embedder],
        ModelFeature::Documents => &[ModelUser::Embedder, ModelUser::Reranker],
        ModelFeature::Images => &[ModelUser::Vision],
        ModelFeature::Chat => &[ModelUser::Embedder, ModelUser::Reranker, ModelUser::Speech],
    }
}

impl FeatureInstaller<'_> {
    /// Whether this node has the models of the feature. Downloads and loads nothing.
    pub fn status(&self, feature: ModelFeature) -> FeatureStatus {
        let mut requirements = model_users(feature)
            .iter()
            .flat_map(|user| self.requirements(*user));
        FeatureStatus {
            is_available: requirements.all(|model| self.pool.has(model)),
            ..self.own_status(feature)
        }
    }

    fn own_status(&self, feature: ModelFeature) -> FeatureStatus {
        let missing = match self.missing_models(feature) {
            Ok(missing) => missing,
            Err(error) => return FeatureStatus::with_detail(FeatureState::Failed, error.to_string()),
        };
        if !missing.is_empty() {
            return status_with_missing(FeatureState::Missing, &missing);
        }
        if !self.uses_local_embeddings(feature) {
            return FeatureStatus::new(FeatureState::Ready);
        }
        let embedder = self.embedder.status();
        match embedder.state {
            ModelState::Ready => FeatureStatus::new(FeatureState::Ready),
            // The embedder finds the files at its next search of the folders.
            ModelState::Loading | ModelState::Missing => FeatureStatus::new(FeatureState::Loading),
            ModelState::Failed => FeatureStatus::with_detail(FeatureState::Failed, embedder.detail.clone()),
        }
    }

    /// Whether the feature needs the embedding model of this node.
    pub fn uses_local_embeddings(&self, feature: ModelFeature) -> bool {
        model_users(feature).contains(&ModelUser::Embedder) && self.embedder.local_model().is_some()
    }

    /// Downloads the missing models of the feature, and loads all of its models. Dropping the future stops the download and
    /// keeps partial files.
    ///
    /// # Errors
    /// At the first failure, because without internet access every further download would time out as well.
    pub async fn install(
        &self,
        feature: ModelFeature,
        report: &mut (dyn FnMut(FeatureStatus) + Send),
    ) -> Result<(), InstallError> {
        let missing = self.missing_models(feature)?;
        if !missing.is_empty() {
            self.download(&missing, report).await?;
        }
        report(FeatureStatus::new(FeatureState::Loading));
        for user in model_users(feature) {
            self.load(*user).await?;
        }
        self.pool.offer_installed().await;
        Ok(())
    }

    fn requirements(&self, user: ModelUser) -> Vec<ModelRequirement> {
        match user {
            ModelUser::Embedder => Vec::from_iter(self.embedder.local_model()),
            ModelUser::Reranker => vec![RERANKER],
            ModelUser::Speech => self.speech.local_models(),
            ModelUser::Vision => self.vision.local_models(),
        }
    }

    fn missing_models(&self, feature: ModelFeature) -> Result<Vec<ModelInfo>, FetchError> {
        let users = model_users(feature).iter();
        let requirements = users.flat_map(|user| self.requirements(*user));
        let mut names: Vec<&str> = requirements.map(|model| model.folder).collect();
        if !names.is_empty() {
            names.push(RUNTIME);
        }
        let mut models = self.models.list()?.models;
        models.retain(|model| !model.is_present && names.contains(&model.name.as_str()));
        Ok(models)
    }

    async fn download(
        &self,
        missing: &[ModelInfo],
        report: &mut (dyn FnMut(FeatureStatus) + Send),
    ) -> Result<(), FetchError> {
        let mut status = status_with_missing(FeatureState::Downloading, missing);
        for model in missing {
            report(status.clone());
            let mut bytes_by_file = HashMap::new();
            let mut tell = |step: FetchStep| {
                if let FetchStep::Fetching { path, bytes, .. } = step {
                    bytes_by_file.insert(path, bytes);
                    let model_bytes: u64 = bytes_by_file.values().sum();
                    report(FeatureStatus {
                        received_bytes: status.received_bytes + model_bytes.min(model.size_bytes),
                        ..status.clone()
                    });
                }
            };
            self.models.fetch_or_wait(&model.name, &mut tell).await?;
            status.received_bytes += model.size_bytes;
        }
        Ok(())
    }

    async fn load(&self, user: ModelUser) -> Result<(), InstallError> {
        // The embedder loads its model by itself, and then has the router and the documents compute their vectors.
        if user == ModelUser::Embedder && self.embedder.local_model().is_some() {
            let status = self.embedder.wait_until_loaded(LOAD_TIMEOUT).await;
            if status.state != ModelState::Ready {
                return Err(InstallError::Embedding(status.detail.clone()));
            }
        }
        for model in self.requirements(user) {
            self.pool.load_here(model, LOAD_TIMEOUT).await?;
        }
        Ok(())
    }
}

fn status_with_missing(state: FeatureState, missing: &[ModelInfo]) -> FeatureStatus {
    FeatureStatus {
        missing: missing.iter().map(|model| model.name.clone()).collect(),
        size_bytes: missing.iter().map(|model| model.size_bytes).sum(),
        ..FeatureStatus::new(state)
    }
}
