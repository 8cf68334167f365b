//! Reading what is written in a picture: by the models of this node, or by a Glazyr runtime, where one is configured.

use std::sync::Arc;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use reqwest::header::{HeaderName, HeaderValue};
use secrecy::{ExposeSecret, SecretString};
use serde_json::{Value, json};
use troupe_multimodal::vision::{Priority, Vision};
use troupe_outbound::http_client::{self, describe};
use troupe_protocol::screen::ScreenRect;
use url::Url;

use super::context::truncate;
use super::observation::{Observation, ObservedPart, Picture, RecognitionError};

/// The runtime's own header for its key.
const KEY: HeaderName = HeaderName::from_static("x-glazyr-api-key");
/// Largest answer of a runtime, in bytes.
const ANSWER_BYTES_MAX: usize = 4 * 1024 * 1024;
/// Longest error text of a runtime that is repeated, in characters.
const REASON_CHARS_MAX: usize = 200;

/// Reads pictures. Cheap to clone.
#[derive(Clone)]
pub struct PictureReader {
    vision: Vision,
    runtime: Option<Arc<GlazyrRuntime>>,
}

/// Where a Glazyr runtime is.
pub struct RuntimeSettings {
    pub base_url: Url,
    pub api_key: Option<SecretString>,
    /// How long it may take.
    pub timeout: Duration,
}

/// A Glazyr runtime: it sees no screen itself, but reads pictures.
struct GlazyrRuntime {
    settings: RuntimeSettings,
    client: reqwest::Client,
}

impl PictureReader {
    /// With the models of this node; a runtime goes before them.
    ///
    /// # Errors
    /// When no HTTP client can be made for the runtime.
    pub fn new(vision: Vision, runtime: Option<RuntimeSettings>) -> Result<Self, String> {
        let runtime = runtime.map(|settings| {
            let client = http_client::for_address(&settings.base_url)?;
            Ok::<_, String>(Arc::new(GlazyrRuntime { settings, client }))
        });
        Ok(Self {
            vision,
            runtime: runtime.transpose()?,
        })
    }

    /// Adds the recognised text of the picture to the observation, or the reason why recognition failed.
    pub async fn read(&self, seen: &mut Observation) {
        let Some(picture) = seen.picture.clone() else {
            return;
        };
        let mut failed = None;
        if let Some(runtime) = &self.runtime {
            match runtime.read(&picture).await {
                Ok(text) => {
                    seen.ocr = Some(text);
                    return;
                }
                Err(error) => {
                    tracing::warn!(%error, "falling back to the node's own models for reading an image");
                    failed = Some(error);
                }
            }
        }
        let read = match self.vision.read(Priority::Live, picture.bytes).await {
            Ok(read) => read,
            Err(error) => {
                seen.unread = Some(Box::new(RecognitionError {
                    runtime: failed,
                    models: error,
                }));
                return;
            }
        };
        seen.ocr = Some(read.text());
        if seen.parts.is_empty() {
            seen.viewport = Some((read.width as i32, read.height as i32));
            seen.parts = read
                .lines
                .into_iter()
                .map(|line| part(line.text, line.corners))
                .collect();
        }
    }
}

fn part(text: String, corners: [(f32, f32); 4]) -> ObservedPart {
    let range = |of: fn(&(f32, f32)) -> f32| {
        let all = || corners.iter().map(of);
        (
            all().fold(f32::INFINITY, f32::min),
            all().fold(f32::NEG_INFINITY, f32::max),
        )
    };
    let (left, right) = range(|corner| corner.0);
    let (top, bottom) = range(|corner| corner.1);
    ObservedPart {
        role: "text".to_owned(),
        name: text,
        value: None,
        rect: Some(ScreenRect {
            x: left.round() as i32,
            y: top.round() as i32,
            width: (right - left).round() as i32,
            height: (bottom - top).round() as i32,
        }),
    }
}

impl GlazyrRuntime {
    async fn read(&self, picture: &Picture) -> Result<String, String> {
        let base = self.settings.base_url.as_str().trim_end_matches('/');
        let data = format!(
            "data:{};base64,{}",
            picture.media_type,
            STANDARD.encode(&picture.bytes)
        );
        let mut request = self
            .client
            .post(format!("{base}/runtime/vision/ocr"))
            .timeout(self.settings.timeout)
            .json(&json!({ "imageDataUrl": data }));
        if let Some(key) = &self.settings.api_key {
            let key = HeaderValue::from_str(key.expose_secret());
            let mut key = key.map_err(|_| {
                "the API key of the Glazyr runtime (glazyr.runtime_key_file) contains invalid characters"
                    .to_owned()
            })?;
            key.set_sensitive(true);
            request = request.header(KEY, key);
        }
        let failed = |error: reqwest::Error| {
            format!("the request to the Glazyr runtime failed ({})", describe(&error))
        };
        let mut answer = request.send().await.map_err(failed)?;
        let status = answer.status();
        let mut body = Vec::new();
        while let Some(chunk) = answer.chunk().await.map_err(failed)? {
            body.extend_from_slice(&chunk);
            if body.len() > ANSWER_BYTES_MAX {
                return Err(format!(
                    "the response of the Glazyr runtime exceeds {ANSWER_BYTES_MAX} bytes"
                ));
            }
        }
        let answer: Result<Value, _> = serde_json::from_slice(&body);
        if !status.is_success() {
            // It says why in a member `error`.
            let reason = answer.as_ref().ok().and_then(|answer| answer["error"].as_str());
            let reason = truncate(reason.unwrap_or("no reason given"), REASON_CHARS_MAX);
            return Err(format!("the Glazyr runtime returned HTTP {status} ({reason})"));
        }
        let answer = answer.map_err(|error| format!("the Glazyr runtime sent invalid JSON ({error})"))?;
        let text = answer["text"].as_str();
        text.map(str::to_owned)
            .ok_or_else(|| "the Glazyr runtime returned no text".to_owned())
    }
}
