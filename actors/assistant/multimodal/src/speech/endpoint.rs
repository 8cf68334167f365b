//! An OpenAI-compatible endpoint listens and speaks. Source: OpenAI API reference, "Create transcription", "Create speech".

use futures::future::BoxFuture;
use reqwest::multipart::{Form, Part};
use serde::Deserialize;
use serde_json::json;
use troupe_runtime::blocking;

use super::kokoro::Voice;
use super::language::Language;
use super::sound::decode::decode_at;
use super::sound::{HEARD_HZ, SPOKEN_HZ, pcm};
use super::{Priority, SECONDS_MAX, Speak, SpeechError, SpeechRecording, Transcribe, Transcript};
use crate::endpoint::usage::EndpointTotals;
use crate::endpoint::{EndpointAddress, EndpointClient, EndpointError};

const TEXT_BYTES_MAX: usize = 1024 * 1024;
/// Longest sentence as sound: two minutes, one at 48 kHz.
const SOUND_BYTES_MAX: usize = 120 * SPOKEN_HZ as usize * 2;

/// Where the endpoint is and how to use it.
#[derive(Clone)]
pub struct EndpointSettings {
    /// Where it is; `/audio/…` is added.
    pub address: EndpointAddress,
    /// What listens; empty: the node's own model.
    pub transcription_model: String,
    /// What speaks; empty: the node's own model.
    pub speech_model: String,
    pub voice: String,
    /// What a minute of sound costs that is written down.
    pub transcription_price: f64,
    /// What a million characters cost that are spoken.
    pub speech_price: f64,
}

pub struct SpeechEndpoint {
    settings: EndpointSettings,
    caller: EndpointClient,
}

#[derive(Deserialize)]
struct TranscriptionResponse {
    text: String,
    #[serde(default)]
    language: Option<String>,
}

impl SpeechEndpoint {
    /// The endpoint with these settings.
    ///
    /// # Errors
    /// When no HTTP client can be made.
    pub fn new(settings: EndpointSettings) -> Result<Self, SpeechError> {
        let caller = EndpointClient::new(settings.address.clone())?;
        Ok(Self { settings, caller })
    }

    /// What was asked since the start.
    pub fn totals(&self) -> EndpointTotals {
        self.caller.totals()
    }

    /// What listens, if anything does.
    pub fn transcription_model(&self) -> Option<&str> {
        Some(self.settings.transcription_model.as_str()).filter(|model| !model.is_empty())
    }

    /// What speaks, if anything does.
    pub fn speech_model(&self) -> Option<&str> {
        Some(self.settings.speech_model.as_str()).filter(|model| !model.is_empty())
    }
}

impl Transcribe for SpeechEndpoint {
    fn transcribe(
        &self,
        SpeechRecording { samples: sound, .. }: SpeechRecording,
        language: Option<Language>,
        _: Priority,
    ) -> BoxFuture<'_, Result<Transcript, SpeechError>> {
        Box::pin(async move {
            let file = bytes::Bytes::from(pcm::wav(HEARD_HZ, &sound));
            let request = || {
                let length = file.len() as u64;
                let part = Part::stream_with_length(file.clone(), length).file_name("speech.wav");
                let mut form = Form::new()
                    .text("model", self.settings.transcription_model.clone())
                    .text("response_format", "json");
                if let Some(language) = &language {
                    form = form.text("language", language.to_string());
                }
                let form = form.part("file", part);
                self.caller.post("/audio/transcriptions").multipart(form)
            };
            let answer = self.caller.ask(request, TEXT_BYTES_MAX).await?;
            let written: TranscriptionResponse = serde_json::from_slice(&answer)
                .map_err(|error| EndpointError::Failed(format!("no transcript in the response ({error})")))?;
            let seconds = sound.len() as f32 / HEARD_HZ as f32;
            self.caller
                .pay(f64::from(seconds) / 60.0 * self.settings.transcription_price);
            Ok(Transcript {
                text: written.text.trim().to_owned(),
                parts: Vec::new(),
                seconds,
                language: written.language,
            })
        })
    }
}

impl Speak for SpeechEndpoint {
    fn say(
        &self,
        sentence: String,
        _: Option<Voice>, // those are the node's own; here speaks who is configured
        speed: f32,
        _: Priority,
    ) -> BoxFuture<'_, Result<Vec<f32>, SpeechError>> {
        Box::pin(async move {
            let body = json!({
                "model": self.settings.speech_model,
                "voice": self.settings.voice,
                "input": &sentence,
                "speed": speed,
                "response_format": "wav", // says its rate, which differs among servers
            });
            let answer = self
                .caller
                .ask(|| self.caller.post("/audio/speech").json(&body), SOUND_BYTES_MAX)
                .await?;
            let characters = sentence.chars().count() as f64;
            self.caller.pay(characters / 1e6 * self.settings.speech_price);
            if !answer.starts_with(b"RIFF") {
                return Ok(pcm::decode(&answer)); // 24 kHz, as OpenAI has it
            }
            let decoding = move || decode_at(SPOKEN_HZ, answer.into(), SECONDS_MAX);
            let decoded = blocking(decoding).await;
            decoded
                .map_err(|_| SpeechError::Unreadable("the speech endpoint sent damaged audio".to_owned()))?
        })
    }
}
