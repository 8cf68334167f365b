//! An OpenAI-compatible endpoint whose model sees: it describes pictures, and reads them if it is to. Source: OpenAI API
//! reference, "Create chat completion", content parts of the type `image_url`.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use image::RgbImage;
use image::codecs::jpeg::JpegEncoder;
use image::imageops::thumbnail;
use serde::Deserialize;
use serde_json::json;

use crate::endpoint::usage::EndpointTotals;
use crate::endpoint::{EndpointAddress, EndpointClient, EndpointError};

/// Longest side of what is sent, in pixels: most models look at no more.
const SENT_SIDE_PIXELS_MAX: u32 = 2_048;
/// Quality of the jpeg that is sent.
const SENT_QUALITY: u8 = 85;
const ANSWER_BYTES_MAX: usize = 1024 * 1024;
const DESCRIBE: &str = "Describe this picture in two or three plain sentences: what it shows, what matters in it. \
    No introduction.";
const READ: &str = "Write down all text in this picture, line by line, in reading order, exactly as it is written. \
    Nothing else. If there is no text, answer with nothing.";

/// Where the endpoint is and what it does.
#[derive(Clone)]
pub struct EndpointSettings {
    /// Where it is; `/chat/completions` is added.
    pub address: EndpointAddress,
    /// The model that sees.
    pub model: String,
    /// Whether it also reads text, in place of the node's own model.
    pub reads: bool,
}

pub struct VisionEndpoint {
    settings: EndpointSettings,
    caller: EndpointClient,
}

#[derive(Deserialize)]
struct Completion {
    choices: Vec<Choice>,
}

#[derive(Deserialize)]
struct Choice {
    message: Message,
}

#[derive(Deserialize)]
struct Message {
    content: Option<String>,
}

impl VisionEndpoint {
    /// The endpoint with these settings.
    ///
    /// # Errors
    /// When no HTTP client can be made.
    pub fn new(settings: EndpointSettings) -> Result<Self, EndpointError> {
        let caller = EndpointClient::new(settings.address.clone())?;
        Ok(Self { settings, caller })
    }

    /// What was asked since the start, and what it cost.
    pub fn totals(&self) -> EndpointTotals {
        self.caller.totals()
    }

    pub fn model(&self) -> &str {
        &self.settings.model
    }

    /// Whether it also reads.
    pub fn reads(&self) -> bool {
        self.settings.reads
    }

    /// What this jpeg shows, in a few sentences.
    ///
    /// # Errors
    /// When the endpoint does not say.
    pub async fn describe(&self, jpeg: &[u8]) -> Result<String, EndpointError> {
        self.ask(DESCRIBE, jpeg).await
    }

    /// The text in this jpeg.
    ///
    /// # Errors
    /// When the endpoint does not say.
    pub async fn read(&self, jpeg: &[u8]) -> Result<String, EndpointError> {
        self.ask(READ, jpeg).await
    }

    async fn ask(&self, what: &str, jpeg: &[u8]) -> Result<String, EndpointError> {
        let url = format!("data:image/jpeg;base64,{}", STANDARD.encode(jpeg));
        let body = json!({
            "model": self.settings.model,
            "messages": [{"role": "user", "content": [
                {"type": "text", "text": what},
                {"type": "image_url", "image_url": {"url": url}},
            ]}],
        });
        let body = bytes::Bytes::from(body.to_string());
        let request = || {
            let post = self.caller.post("/chat/completions");
            post.header("content-type", "application/json").body(body.clone())
        };
        let answer = self.caller.ask(request, ANSWER_BYTES_MAX).await?;
        let completion: Completion = serde_json::from_slice(&answer)
            .map_err(|error| EndpointError::Failed(format!("no completion in the response ({error})")))?;
        let said = completion.choices.into_iter().next();
        let text = said.and_then(|choice| choice.message.content).unwrap_or_default();
        Ok(text.trim().to_owned())
    }
}

/// A picture as it is sent: not larger than models look at.
///
/// # Errors
/// When it cannot be encoded.
pub fn jpeg(picture: &RgbImage) -> Result<Vec<u8>, EndpointError> {
    let longest = picture.width().max(picture.height());
    let scale = SENT_SIDE_PIXELS_MAX as f32 / longest as f32;
    let side = |pixels: u32| ((pixels as f32 * scale) as u32).max(1);
    let smaller = (scale < 1.0).then(|| thumbnail(picture, side(picture.width()), side(picture.height())));
    let mut file = Vec::new();
    JpegEncoder::new_with_quality(&mut file, SENT_QUALITY)
        .encode_image(smaller.as_ref().unwrap_or(picture))
        .map_err(|error| EndpointError::Failed(format!("the image cannot be encoded ({error})")))?;
    Ok(file)
}
