//! The newest picture of each page, as the browser sends them: a newer one takes the place of the one before.

use std::collections::HashMap;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use parking_lot::Mutex;
use serde_json::Value;
use tokio::time::Instant;

use super::super::observation::Picture;

/// The newest picture of each page, by session.
#[derive(Default)]
pub struct PageFrames(Mutex<HashMap<String, Frame>>);

struct Frame {
    /// In Base64, because most pictures are never decoded.
    data: String,
    at: Instant,
}

impl PageFrames {
    /// Stores the picture of a `Page.screencastFrame` event or of the answer to `Page.captureScreenshot`.
    pub fn put(&self, session: &str, mut params: Value) {
        if let Value::String(data) = params["data"].take() {
            let at = Instant::now();
            self.0.lock().insert(session.to_owned(), Frame { data, at });
        }
    }

    /// The newest picture of a page, if it is not older than this.
    pub fn newest(&self, session: &str, age_max: Duration) -> Option<Picture> {
        let frames = self.0.lock();
        let frame = frames
            .get(session)
            .filter(|frame| frame.at.elapsed() <= age_max)?;
        Picture::of(STANDARD.decode(&frame.data).ok()?.into())
    }

    /// Whether there is any of this page.
    pub fn has(&self, session: &str) -> bool {
        self.0.lock().contains_key(session)
    }

    pub fn forget(&self, session: &str) {
        self.0.lock().remove(session);
    }
}
