//! The models of this node. A page is read some lines at a time, so that who waits for a picture need not wait for a book.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use image::RgbImage;
use troupe_protocol::routing::ModelStatus;

use super::classifier::{Classification, Classifier};
use super::ppocr::PpOcr;
use super::{Line, Priority, VisionError, order};
use crate::files::{PP_OCR, VIT};
use crate::onnx::ModelError;
use crate::worker::{ModelWorker, WorkError};

/// Lines that are read at a time.
const LINES_AT_ONCE: usize = 8;
/// How sure the letters of a line are at least; below that it is no text.
const CONFIDENCE_MIN: f32 = 0.5;

pub struct LocalVision {
    folders: Vec<PathBuf>,
    ppocr: ModelWorker<PpOcr>,
    classifier: ModelWorker<Classifier>,
}

impl LocalVision {
    /// The models in these folders, first come first served. Nothing is loaded until it is needed.
    pub fn new(folders: Vec<PathBuf>) -> Self {
        Self {
            ppocr: ModelWorker::of("text recognition", PP_OCR, &folders, PpOcr::load),
            classifier: ModelWorker::of("image recognition", VIT, &folders, Classifier::load),
            folders,
        }
    }

    /// Loads both models, each within this time.
    pub(super) async fn load(&self, within: Duration) -> Result<(), WorkError> {
        self.ppocr.loaded(within).await?;
        self.classifier.loaded(within).await
    }

    /// Whether all files for reading are there.
    pub fn reads(&self) -> ModelStatus {
        PP_OCR.status(&self.folders)
    }

    /// Whether all files for guessing are there.
    pub fn guesses(&self) -> bool {
        VIT.find(&self.folders).is_ok()
    }

    /// Whether it can read, as an error that says what is missing.
    ///
    /// # Errors
    /// When files are missing.
    pub fn check(&self) -> Result<(), VisionError> {
        PP_OCR.find(&self.folders)?;
        Ok(())
    }

    /// The text of this picture, in reading order.
    ///
    /// # Errors
    /// When the model is missing or busy.
    pub async fn read(&self, priority: Priority, picture: &Arc<RgbImage>) -> Result<Vec<Line>, VisionError> {
        self.check()?;
        let own = Arc::clone(picture);
        let find = move |model: &mut PpOcr| model.find(&own);
        let places = self.ppocr.run(priority, find).await?;
        let mut lines = Vec::with_capacity(places.len());
        for some in places.chunks(LINES_AT_ONCE) {
            let own = Arc::clone(picture);
            let some = some.to_vec();
            let read = move |model: &mut PpOcr| -> Result<Vec<Line>, ModelError> {
                let line = |corners| {
                    let (corners, (text, confidence)) = model.read(&own, corners)?;
                    Ok(Line {
                        text,
                        confidence,
                        corners,
                    })
                };
                some.iter().map(line).collect()
            };
            lines.extend(self.ppocr.run(priority, read).await?);
        }
        lines.retain(|line| line.confidence >= CONFIDENCE_MIN && !line.text.is_empty());
        Ok(order::reading(lines))
    }

    /// What this picture may show besides text, and what it looks like.
    ///
    /// # Errors
    /// When the model is missing or busy.
    pub async fn guess(
        &self,
        priority: Priority,
        picture: &Arc<RgbImage>,
    ) -> Result<Classification, VisionError> {
        VIT.find(&self.folders)?;
        let own = Arc::clone(picture);
        let guess = move |model: &mut Classifier| model.guess(&own);
        Ok(self.classifier.run(priority, guess).await?)
    }
}
