//! Pictures → the text in them, and what is on them: by the models of the cluster, or by a configured endpoint.
//!
//! # Layout
//! - here: [`Vision`], the handle for all callers, and its results
//! - `models`: their requests; [`ppocr`] reads,
//!   [`classifier`] guesses what else there is, with the network [`vit`]
//! - [`endpoint`]: an OpenAI-compatible endpoint whose model sees
//! - [`decode`]: files → pixels; [`crop`]: pixels → what models take; [`regions`]: what they give → where lines are;
//!   [`order`]: how people read these; all pure
//!
//! A picture is refused by the number of pixels in its header, before it is decoded, and few pictures are decoded at
//! a time, so that a large one cannot exhaust the memory.

pub mod classifier;
pub mod crop;
pub mod decode;
pub mod endpoint;
pub mod error;
mod models;
pub mod order;
pub mod ppocr;
pub mod regions;
pub mod vit;

use std::sync::Arc;

use bytes::Bytes;
use image::RgbImage;
use serde::{Deserialize, Serialize};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use troupe_protocol::routing::{ModelState, ModelStatus};
use troupe_runtime::blocking;

use super::endpoint::EndpointError;
use super::endpoint::usage::EndpointTotals;
use super::files::{ModelRequirement, PP_OCR, VIT};
use super::pool::{ModelPool, PooledModel};
pub use super::worker::Priority;
use classifier::Classifier;
use endpoint::{EndpointSettings, VisionEndpoint};
pub use error::VisionError;
use models::Picture;
use ppocr::PpOcr;

/// Pictures of each priority that are in memory at the same time; others wait. Each may take 700 MB for a moment.
const PICTURES_AT_ONCE_MAX: usize = 1;

/// A picture with so many letters is a page: what else it shows is not looked for.
const PAGE_LETTERS_MIN: usize = 150;

/// What was found in a picture. Places are in pixels of the picture as people see it, from its top left.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct PictureAnalysis {
    pub width: u32,
    pub height: u32,
    /// Its text, in reading order.
    pub lines: Vec<Line>,
    /// What it may show, the likeliest first, as the node's own model guesses; none where it does not know.
    pub labels: Vec<Label>,
    /// What it looks like, for the node's own model: the smaller the angle between two of these, the more the pictures are alike.
    /// None of a page, or without that model.
    pub look: Option<Vec<f32>>,
    /// What it shows, in a few sentences of the configured endpoint.
    pub description: Option<String>,
}

/// A line of text.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Line {
    pub text: String,
    /// How sure its letters are, 0 to 1.
    pub confidence: f32,
    /// Top left, top right, bottom right, bottom left, as the text is read.
    pub corners: [(f32, f32); 4],
}

/// A thing that the picture may show.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Label {
    pub name: String,
    /// How likely, 0 to 1.
    pub probability: f32,
}

impl PictureAnalysis {
    /// All its text in reading order: a row is a line, and what stands far apart in it, as in a table, is parted by a tab.
    pub fn text(&self) -> String {
        order::text(&self.lines)
    }

    /// The description or labels of the picture, and its text.
    pub fn describe(&self) -> String {
        let names: Vec<&str> = self.labels.iter().map(|label| label.name.as_str()).collect();
        let shown = match &self.description {
            Some(description) => format!("This image, as a model describes it: {description}"),
            None if names.is_empty() => return self.text(),
            None => format!(
                "This image may show: {} (the guess of a small model).",
                names.join(", ")
            ),
        };
        format!("{shown}\n\n{}", self.text()).trim_end().to_owned()
    }

    fn is_page(&self) -> bool {
        let letters = self.lines.iter().flat_map(|line| line.text.chars());
        letters.filter(|letter| letter.is_alphanumeric()).count() >= PAGE_LETTERS_MIN
    }
}

/// The handle to all of it; cheap to clone.
#[derive(Clone)]
pub struct Vision {
    ppocr: PooledModel<PpOcr>,
    classifier: PooledModel<Classifier>,
    endpoint: Option<Arc<VisionEndpoint>>,
    live: Arc<Semaphore>,
    batch: Arc<Semaphore>,
}

impl Vision {
    /// With the models of this pool.
    pub fn new(pool: &ModelPool) -> Self {
        Self {
            ppocr: PooledModel::new(pool, "text recognition", PP_OCR, PpOcr::load),
            classifier: PooledModel::new(pool, "image recognition", VIT, Classifier::load),
            endpoint: None,
            live: Arc::new(Semaphore::new(PICTURES_AT_ONCE_MAX)),
            batch: Arc::new(Semaphore::new(PICTURES_AT_ONCE_MAX)),
        }
    }

    /// With this endpoint as well: it describes pictures, and reads them if it is to or no node has the model.
    ///
    /// # Errors
    /// When no HTTP client can be made for it.
    pub fn with_endpoint(mut self, endpoint: EndpointSettings) -> Result<Self, EndpointError> {
        self.endpoint = Some(Arc::new(VisionEndpoint::new(endpoint)?));
        Ok(self)
    }

    /// What was asked of the endpoint, where there is one.
    pub fn endpoint_totals(&self) -> Option<EndpointTotals> {
        self.endpoint.as_ref().map(|endpoint| endpoint.totals())
    }

    /// The models that this node needs; none with an endpoint, which can read and describe.
    pub fn local_models(&self) -> Vec<ModelRequirement> {
        match self.endpoint {
            Some(_) => Vec::new(),
            None => vec![PP_OCR, VIT],
        }
    }

    /// Whether it can read, and why not.
    pub fn reads(&self) -> ModelStatus {
        let of_nodes = self.ppocr.status();
        match &self.endpoint {
            Some(endpoint) if endpoint.reads() || of_nodes.state != ModelState::Ready => {
                let detail = format!("{} of the configured endpoint", endpoint.model());
                ModelStatus::new(ModelState::Ready, detail)
            }
            _ => of_nodes,
        }
    }

    /// Whether pictures get a look, by which similar ones are found.
    pub fn compares(&self) -> bool {
        self.check().is_ok() && self.classifier.is_there()
    }

    /// The text in this picture: a png, jpeg, webp, gif, bmp or tiff file.
    ///
    /// # Errors
    /// When the file is not a picture or too large, or no model is available.
    pub async fn read(&self, priority: Priority, file: Bytes) -> Result<PictureAnalysis, VisionError> {
        let (picture, _turn) = self.open(priority, file.clone()).await?;
        self.text_in(priority, &file, &picture).await
    }

    /// The text in this picture, and what it shows besides, unless it is a page.
    ///
    /// # Errors
    /// As [`Vision::read`]. A missing model for photographs is not an error.
    pub async fn look(&self, priority: Priority, file: Bytes) -> Result<PictureAnalysis, VisionError> {
        let (picture, _turn) = self.open(priority, file.clone()).await?;
        let mut seen = self.text_in(priority, &file, &picture).await?;
        if seen.is_page() {
            return Ok(seen);
        }
        match self.classifier.run(Picture::new(&file, &picture), priority).await {
            Ok(guess) => (seen.labels, seen.look) = (guess.labels, Some(guess.look)),
            Err(error) => tracing::info!(%error, "no model describes photos"),
        }
        if let Some(endpoint) = &self.endpoint {
            match describe_by(endpoint, &picture).await {
                Ok(description) => seen.description = Some(description).filter(|said| !said.is_empty()),
                Err(error) => {
                    tracing::warn!(%error, "falling back to the node's own model for describing photos")
                }
            }
        }
        Ok(seen)
    }

    /// The endpoint, if it is the one that reads.
    fn reader(&self) -> Option<&VisionEndpoint> {
        let endpoint = self.endpoint.as_deref();
        endpoint.filter(|endpoint| endpoint.reads() || !self.ppocr.is_there())
    }

    /// Checks that a model is available before the picture is decoded.
    fn check(&self) -> Result<(), VisionError> {
        match self.reader() {
            Some(_) => Ok(()),
            None => Ok(self.ppocr.require()?),
        }
    }

    async fn text_in(
        &self,
        priority: Priority,
        file: &Bytes,
        picture: &Arc<RgbImage>,
    ) -> Result<PictureAnalysis, VisionError> {
        let lines = match self.reader() {
            None => self.ppocr.run(Picture::new(file, picture), priority).await?,
            Some(endpoint) => match read_by(endpoint, picture).await {
                Err(error) if self.ppocr.is_there() => {
                    tracing::warn!(%error, "falling back to the node's own model for reading text in images");
                    self.ppocr.run(Picture::new(file, picture), priority).await?
                }
                lines => lines?,
            },
        };
        Ok(PictureAnalysis {
            width: picture.width(),
            height: picture.height(),
            lines,
            ..PictureAnalysis::default()
        })
    }

    /// The pixels, and the right to have them in memory.
    async fn open(
        &self,
        priority: Priority,
        file: Bytes,
    ) -> Result<(Arc<RgbImage>, Option<OwnedSemaphorePermit>), VisionError> {
        self.ppocr.pool().wait_for_offers().await;
        self.check()?;
        let turns = match priority {
            Priority::Live => &self.live,
            Priority::Batch => &self.batch,
        };
        // Never closed, so there is always a turn.
        let turn = Arc::clone(turns).acquire_owned().await.ok();
        // The permit moves into the task: the caller may give up, but the pixels stay in memory until the task ends.
        let decoded = blocking(move || (decode::decode(&file), turn)).await;
        let (picture, turn) =
            decoded.map_err(|_| VisionError::Unreadable("the file is damaged".to_owned()))?;
        Ok((Arc::new(picture?), turn))
    }
}

async fn jpeg(picture: &Arc<RgbImage>) -> Result<Vec<u8>, VisionError> {
    let picture = Arc::clone(picture);
    let encoded = blocking(move || endpoint::jpeg(&picture)).await;
    let encoded = encoded.map_err(|_| VisionError::Unreadable("the file is damaged".to_owned()))?;
    Ok(encoded?)
}

async fn describe_by(endpoint: &VisionEndpoint, picture: &Arc<RgbImage>) -> Result<String, VisionError> {
    Ok(endpoint.describe(&jpeg(picture).await?).await?)
}

/// What an endpoint reads. It does not say where, so its lines are spread over the picture.
async fn read_by(endpoint: &VisionEndpoint, picture: &Arc<RgbImage>) -> Result<Vec<Line>, VisionError> {
    let text = endpoint.read(&jpeg(picture).await?).await?;
    let lines: Vec<&str> = text.lines().filter(|line| !line.trim().is_empty()).collect();
    let right = picture.width() as f32;
    let height = picture.height() as f32 / lines.len().max(1) as f32;
    let line = |(number, text): (usize, &&str)| {
        let top = height * number as f32;
        let bottom = height * (number + 1) as f32;
        Line {
            text: (*text).to_owned(),
            confidence: 1.0,
            corners: [(0.0, top), (right, top), (right, bottom), (0.0, bottom)],
        }
    };
    Ok(lines.iter().enumerate().map(line).collect())
}

#[cfg(test)]
mod tests;
