//! The models of a node: their status and downloads.
//!
//! # Layout
//! - here: [`Models`], the handle for all callers
//! - [`catalog`]: which there are, from where, and what their files must be
//! - [`fetch`]: downloads with resumption; [`unpack`]: a file out of an archive; `lock`: one download of a file at a time

pub mod catalog;
pub mod fetch;
mod lock;
pub mod unpack;

use std::collections::HashSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use parking_lot::Mutex;
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::model::{FetchStep, ModelShelf};
use url::Url;

use catalog::{CatalogModel, ModelCatalog};
use fetch::ModelDownloader;

/// Errors of fetching a model.
#[derive(Debug, thiserror::Error)]
pub enum FetchError {
    /// There is no such model.
    #[error("unknown model {0:?}; available: {1}")]
    Unknown(String, String),
    /// The model is already being fetched.
    #[error("model {0} is already being downloaded")]
    Busy(String),
    /// Another download of this file neither continues nor ends.
    #[error("another download of {0} into this model folder has stalled; end that process, then retry")]
    Stalled(String),
    /// A list of models is not well written.
    #[error("cannot read the list of models {0}")]
    Catalog(String),
    /// The file has no known source.
    #[error("the list of models has no download address for {0} on this system. Copy the file into {1}")]
    NoAddress(String, String),
    /// The server does not provide the file.
    #[error(
        "cannot download {url}: {reason}. On a machine without internet access, models.mirror_url must name a mirror \
         that has this file"
    )]
    Refused { url: String, reason: String },
    /// The digest of the downloaded file does not match.
    #[error(
        "{url} returned unexpected content: its SHA-256 is {found}, not {wanted}. The download was discarded; retry"
    )]
    Changed {
        url: String,
        /// The digest of what came.
        found: String,
        /// What it should have been.
        wanted: String,
    },
    /// It cannot be written or unpacked.
    #[error("cannot use {}: {reason}", .path.display())]
    File { path: PathBuf, reason: String },
}

impl FetchError {
    fn file(path: &Path, reason: impl std::fmt::Display) -> Self {
        Self::File {
            path: path.to_path_buf(),
            reason: reason.to_string(),
        }
    }
}

impl Coded for FetchError {
    fn code(&self) -> Code {
        match self {
            Self::Unknown(..) => Code::ModelUnknown,
            Self::Busy(_) | Self::Stalled(_) => Code::ModelBusy,
            Self::Catalog(_) | Self::NoAddress(..) | Self::Refused { .. } | Self::Changed { .. } => {
                Code::ModelUnavailable
            }
            Self::File { .. } => Code::Internal,
        }
    }
}

/// What an operator may say about models.
#[derive(Debug, Clone, Default)]
pub struct ModelSettings {
    /// Folders in which models are looked for.
    pub folders: Vec<PathBuf>,
    /// The folder into which they are fetched.
    pub target: PathBuf,
    /// Where all files are instead of at their publishers.
    pub mirror: Option<Url>,
    /// A list of further models.
    pub list: Option<PathBuf>,
}

/// The handle to all of it; cheap to clone.
#[derive(Clone)]
pub struct Models(Arc<ModelsState>);

struct ModelsState {
    settings: ModelSettings,
    /// Names of the models that are being fetched.
    busy: Mutex<HashSet<String>>,
}

impl Models {
    /// Creates the handle. Nothing is read before the first call.
    pub fn new(settings: ModelSettings) -> Self {
        Self(Arc::new(ModelsState {
            settings,
            busy: Mutex::default(),
        }))
    }

    /// All models, and what is there of them.
    ///
    /// # Errors
    /// When the operator's list cannot be read.
    pub fn list(&self) -> Result<ModelShelf, FetchError> {
        let settings = &self.0.settings;
        let mirror = settings.mirror.as_ref();
        let info = |model: &CatalogModel| model.info(&settings.folders, mirror);
        Ok(ModelShelf {
            folder: settings.target.display().to_string(),
            models: self.catalog()?.models.iter().map(info).collect(),
        })
    }

    /// Whether there is a model of this name.
    ///
    /// # Errors
    /// When there is none, or the operator's list cannot be read.
    pub fn check(&self, name: &str) -> Result<(), FetchError> {
        self.catalog()?.model(name).map(drop)
    }

    /// Fetches the missing files of a model and reports the progress. Dropping the future stops the download and keeps partial files.
    ///
    /// # Errors
    /// When there is no such model, or a file does not come, or is not what it should be.
    pub async fn fetch(
        &self,
        name: &str,
        tell: &mut (dyn FnMut(FetchStep) + Send),
    ) -> Result<(), FetchError> {
        if self.catalog()?.model(name)?.is_present(&self.0.settings.folders) {
            return Ok(());
        }
        let _busy = DownloadGuard::begin(&self.0, name)?;
        self.fetch_or_wait(name, tell).await
    }

    /// As [`Self::fetch`], but waits for a download of this model that has already begun, and reports its progress.
    ///
    /// # Errors
    /// As there.
    pub async fn fetch_or_wait(
        &self,
        name: &str,
        tell: &mut (dyn FnMut(FetchStep) + Send),
    ) -> Result<(), FetchError> {
        let settings = &self.0.settings;
        let catalog = self.catalog()?;
        let model = catalog.model(name)?;
        if model.is_present(&settings.folders) {
            return Ok(());
        }
        if model.files().next().is_none() {
            let folder = settings.target.display().to_string();
            return Err(FetchError::NoAddress(name.to_owned(), folder));
        }
        let fetcher = ModelDownloader::new()?;
        for file in model.files() {
            fetcher
                .fetch(file, settings.mirror.as_ref(), &settings.target, tell)
                .await?;
        }
        Ok(())
    }

    fn catalog(&self) -> Result<ModelCatalog, FetchError> {
        let catalog = ModelCatalog::built_in()?;
        match &self.0.settings.list {
            None => Ok(catalog),
            Some(path) => catalog.with_file(path),
        }
    }
}

/// Marks a model as being fetched, so that a second request for it is refused.
struct DownloadGuard<'a>(&'a ModelsState, &'a str);

impl<'a> DownloadGuard<'a> {
    fn begin(shared: &'a ModelsState, name: &'a str) -> Result<Self, FetchError> {
        if shared.busy.lock().insert(name.to_owned()) {
            Ok(Self(shared, name))
        } else {
            Err(FetchError::Busy(name.to_owned()))
        }
    }
}

impl Drop for DownloadGuard<'_> {
    fn drop(&mut self) {
        self.0.busy.lock().remove(self.1);
    }
}

#[cfg(test)]
mod tests;
