//! The requests that the models for pictures answer. A page is read some lines at a time, so that who waits for a picture need not
//! wait for a book.

use std::sync::Arc;

use bytes::Bytes;
use image::RgbImage;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use tokio::sync::{Semaphore, SemaphorePermit};
use troupe_runtime::blocking;

use super::classifier::{Classification, Classifier};
use super::ppocr::PpOcr;
use super::{Line, PICTURES_AT_ONCE_MAX, Priority, decode, order};
use crate::onnx::ModelError;
use crate::pool::{JobRunner, Model};
use crate::worker::WorkError;

/// Lines that are read at a time.
const LINES_AT_ONCE: usize = 8;
/// How sure the letters of a line are at least; below that it is no text.
const CONFIDENCE_MIN: f32 = 0.5;

/// For the pictures of other nodes. With the turns of its own pictures, two nodes could wait for each other.
static LIVE_TURNS: Semaphore = Semaphore::const_new(PICTURES_AT_ONCE_MAX);
static BATCH_TURNS: Semaphore = Semaphore::const_new(PICTURES_AT_ONCE_MAX);

/// A picture that this node or another has decoded. Only the file travels, because it is much smaller.
#[derive(Clone)]
pub(crate) struct Picture {
    file: Bytes,
    pixels: Option<Arc<RgbImage>>,
}

impl Serialize for Picture {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(&self.file)
    }
}

impl<'de> Deserialize<'de> for Picture {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let file = Bytes::deserialize(deserializer)?;
        Ok(Self { file, pixels: None })
    }
}

impl Picture {
    pub(super) fn new(file: &Bytes, pixels: &Arc<RgbImage>) -> Self {
        Self {
            file: file.clone(),
            pixels: Some(Arc::clone(pixels)),
        }
    }

    /// The pixels, and the right to have those of another node's picture in memory.
    async fn open(
        self,
        priority: Priority,
    ) -> Result<(Arc<RgbImage>, Option<SemaphorePermit<'static>>), ModelError> {
        if let Some(pixels) = self.pixels {
            return Ok((pixels, None));
        }
        let turns = match priority {
            Priority::Live => &LIVE_TURNS,
            Priority::Batch => &BATCH_TURNS,
        };
        let turn = turns.acquire().await.ok();
        let decoding = blocking(move || (decode::decode(&self.file), turn));
        let (pixels, turn) = decoding
            .await
            .map_err(|panic| ModelError::Run(panic.to_string()))?;
        Ok((
            Arc::new(pixels.map_err(|error| ModelError::Run(error.to_string()))?),
            turn,
        ))
    }
}

impl Model for PpOcr {
    type Input = Picture;
    /// In reading order.
    type Output = Vec<Line>;

    async fn answer(runner: &JobRunner<'_, Self>, picture: Picture) -> Result<Vec<Line>, WorkError> {
        let (picture, _turn) = picture.open(runner.priority).await?;
        let own = Arc::clone(&picture);
        let places = runner.run(move |model, _| model.find(&own)).await?;
        let mut lines = Vec::with_capacity(places.len());
        for some in places.chunks(LINES_AT_ONCE) {
            let own = Arc::clone(&picture);
            let some = some.to_vec();
            let reading = runner.run(move |model, _| -> Result<Vec<Line>, ModelError> {
                let line = |corners| {
                    let (corners, (text, confidence)) = model.read(&own, corners)?;
                    Ok(Line {
                        text,
                        confidence,
                        corners,
                    })
                };
                some.iter().map(line).collect()
            });
            lines.extend(reading.await?);
        }
        lines.retain(|line| line.confidence >= CONFIDENCE_MIN && !line.text.is_empty());
        Ok(order::reading(lines))
    }
}

impl Model for Classifier {
    type Input = Picture;
    type Output = Classification;

    async fn answer(runner: &JobRunner<'_, Self>, picture: Picture) -> Result<Classification, WorkError> {
        let (picture, _turn) = picture.open(runner.priority).await?;
        runner.run(move |model, _| model.guess(&picture)).await
    }
}
