//! Speech → text and text → speech: by the models of the cluster, or by a configured endpoint.
//!
//! # Layout
//! - here: [`Speech`], the handle for all callers, and the traits of its backends
//! - `models`: which model does what:
//!   [`activity`] (voice activity), [`moonshine`] (transcription of English), [`whisper`] (of any [`language`]), [`hibari`] (fast
//!   voice), [`kokoro`] (natural voices); [`phonemes`]: pronunciation, for both voices
//! - [`endpoint`]: an OpenAI-compatible endpoint
//! - [`listener`]: live sound, as it comes → what was said, when it is over
//! - [`sound`]: files, rates, samples; [`pauses`], [`sentences`]: where sound and text are cut; [`reading`]: how text is
//!   read aloud; all pure

pub mod activity;
pub mod endpoint;
pub mod error;
pub mod hibari;
pub mod kokoro;
pub mod language;
pub mod listener;
mod models;
pub mod moonshine;
pub mod pauses;
pub mod phonemes;
pub mod reading;
pub mod sentences;
pub mod sound;
pub mod whisper;

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use futures::future::BoxFuture;
use tokio::sync::Semaphore;
use troupe_protocol::routing::{ModelState, ModelStatus};
use troupe_runtime::blocking;

use super::endpoint::usage::EndpointTotals;
use super::files::{ModelRequirement, SILERO};
use super::pool::ModelPool;
pub use super::worker::Priority;
use activity::DetectorState;
use endpoint::{EndpointSettings, SpeechEndpoint};
pub use error::SpeechError;
use kokoro::Voice;
use language::{Language, LanguageHint};
use models::SpeechModels;

/// Longest sound that is listened to at once.
pub const SECONDS_MAX: u32 = 1_200;
/// Files that are listened to at the same time; others wait. Each may take 77 MB.
const FILES_AT_ONCE_MAX: usize = 2;

#[derive(Debug, Clone, Default, PartialEq)]
pub struct Transcript {
    pub text: String,
    /// The parts with their times; none if the backend does not return them.
    pub parts: Vec<SaidPart>,
    /// How long the sound is.
    pub seconds: f32,
    /// In which language, as `en`, if that is known.
    pub language: Option<String>,
}

/// A part of what was said.
#[derive(Debug, Clone, PartialEq)]
pub struct SaidPart {
    /// When, in seconds.
    pub seconds: Range<f32>,
    pub text: String,
}

/// Sound that is to be written down.
#[derive(Debug, Clone, PartialEq)]
pub struct SpeechRecording {
    /// Of one channel, at [`HEARD_HZ`](sound::HEARD_HZ).
    pub samples: Arc<[f32]>,
    /// How likely each frame is speech, if voice detection has judged all of them.
    speech_probabilities: Option<Vec<f32>>,
}

impl From<Vec<f32>> for SpeechRecording {
    fn from(samples: Vec<f32>) -> Self {
        Self {
            samples: samples.into(),
            speech_probabilities: None,
        }
    }
}

/// Writes down what is said.
pub trait Transcribe: Send + Sync {
    /// What is said in this sound, in this language; in any, where none is stated.
    fn transcribe(
        &self,
        recording: SpeechRecording,
        language: Option<Language>,
        priority: Priority,
    ) -> BoxFuture<'_, Result<Transcript, SpeechError>>;
}

/// Says things. Sound is samples of one channel at [`SPOKEN_HZ`](sound::SPOKEN_HZ).
pub trait Speak: Send + Sync {
    /// A sentence, in this voice or the usual one, at this speed: 1 is normal.
    fn say(
        &self,
        sentence: String,
        voice: Option<Voice>,
        speed: f32,
        priority: Priority,
    ) -> BoxFuture<'_, Result<Vec<f32>, SpeechError>>;
}

/// The handle to all of it; cheap to clone.
#[derive(Clone)]
pub struct Speech {
    models: Arc<SpeechModels>,
    endpoint: Option<Arc<SpeechEndpoint>>,
    /// What people here usually speak; it may be any, where none is stated.
    language: Option<Language>,
    files: Arc<Semaphore>,
}

impl Speech {
    /// With the models of this pool; an endpoint, where there is one, goes before them for what it has a model for.
    /// `usual` speaks, once its files are there, where no voice is asked for; people speak `language`, or any.
    ///
    /// # Errors
    /// When no HTTP client can be made for the endpoint.
    pub fn new(
        pool: &ModelPool,
        endpoint: Option<EndpointSettings>,
        usual: Option<Voice>,
        language: Option<Language>,
    ) -> Result<Self, SpeechError> {
        Ok(Self {
            models: Arc::new(SpeechModels::new(pool, usual)),
            endpoint: endpoint.map(SpeechEndpoint::new).transpose()?.map(Arc::new),
            language,
            files: Arc::new(Semaphore::new(FILES_AT_ONCE_MAX)),
        })
    }

    fn language_of(&self, spoken: LanguageHint) -> Option<Language> {
        match spoken {
            LanguageHint::Usual => self.language.clone(),
            LanguageHint::Any => None,
            LanguageHint::In(language) => Some(language),
        }
    }

    /// Whether speech in this language can be transcribed, and if not, why.
    pub fn hears(&self, spoken: LanguageHint) -> ModelStatus {
        match self
            .endpoint
            .as_ref()
            .and_then(|endpoint| endpoint.transcription_model())
        {
            Some(model) => by_endpoint(model),
            None => self.models.hears(self.language_of(spoken).as_ref()),
        }
    }

    /// Whether speech can be generated, and if not, why.
    pub fn speaks(&self) -> ModelStatus {
        match self
            .endpoint
            .as_ref()
            .and_then(|endpoint| endpoint.speech_model())
        {
            Some(model) => by_endpoint(model),
            None => self.models.speaks(),
        }
    }

    /// The models that this node needs for the usual language and voice, without those that the endpoint replaces.
    pub fn local_models(&self) -> Vec<ModelRequirement> {
        let endpoint = self.endpoint.as_deref();
        let mut models = Vec::new();
        if endpoint.and_then(SpeechEndpoint::transcription_model).is_none() {
            models.extend([SILERO, self.models.listener(self.language.as_ref())]);
        }
        if endpoint.and_then(SpeechEndpoint::speech_model).is_none() {
            models.push(self.models.speaker());
        }
        models
    }

    /// The usage of the endpoint, if there is one.
    pub fn endpoint_totals(&self) -> Option<EndpointTotals> {
        self.endpoint.as_ref().map(|endpoint| endpoint.totals())
    }

    /// Whether other languages than English are understood without an endpoint.
    pub fn has_languages(&self) -> ModelStatus {
        self.models.has_languages()
    }

    /// Whether the better voices are there.
    pub fn has_voices(&self) -> ModelStatus {
        self.models.has_voices()
    }

    /// How likely each frame of live sound is speech; the memory is that of all sound before it.
    ///
    /// # Errors
    /// When the model is missing or busy.
    pub async fn detect_voice(
        &self,
        memory: DetectorState,
        samples: Arc<[f32]>,
    ) -> Result<(Vec<f32>, DetectorState), SpeechError> {
        self.models.look(memory, samples, Priority::Live).await
    }

    /// What is said in a file.
    ///
    /// # Errors
    /// When the file is not a sound file or too long, or no model is available.
    pub async fn transcribe_file(
        &self,
        file: Bytes,
        spoken: LanguageHint,
    ) -> Result<Transcript, SpeechError> {
        let turn = Arc::clone(&self.files).acquire_owned().await;
        // Decoding continues after the caller is gone, so the permit is held until it ends.
        let decoding = blocking(move || (sound::decode::decode(file, SECONDS_MAX), turn));
        let (decoded, _turn) = decoding
            .await
            .map_err(|_| SpeechError::Unreadable("the file is damaged".to_owned()))?;
        self.transcribe(decoded?.into(), spoken, Priority::Batch).await
    }

    /// What is said in this sound.
    ///
    /// # Errors
    /// When no model is available.
    pub async fn transcribe(
        &self,
        recording: SpeechRecording,
        spoken: LanguageHint,
        priority: Priority,
    ) -> Result<Transcript, SpeechError> {
        let is_any = spoken == LanguageHint::Any;
        let language = self.language_of(spoken);
        let endpoint = self
            .endpoint
            .as_ref()
            .filter(|endpoint| endpoint.transcription_model().is_some());
        let Some(endpoint) = endpoint else {
            if is_any {
                self.models.require_languages()?;
            }
            return self.models.transcribe(recording, language, priority).await;
        };
        let asked = endpoint
            .transcribe(recording.clone(), language.clone(), priority)
            .await;
        match asked {
            Err(error) if self.models.hears(language.as_ref()).state == ModelState::Ready => {
                tracing::warn!(%error, "falling back to the node's own speech recognition");
                self.models.transcribe(recording, language, priority).await
            }
            answer => answer,
        }
    }

    /// A sentence as sound, at this speed: 1 is normal. Markdown is read as people read it. A voice is one of this node's
    /// own; without one the endpoint speaks, or the usual voice.
    ///
    /// # Errors
    /// When no model is available.
    pub async fn say(
        &self,
        sentence: String,
        voice: Option<Voice>,
        speed: f32,
        priority: Priority,
    ) -> Result<Vec<f32>, SpeechError> {
        let sentence = reading::aloud(&sentence);
        if sentence.is_empty() {
            return Ok(Vec::new());
        }
        let endpoint = self
            .endpoint
            .as_ref()
            .filter(|endpoint| voice.is_none() && endpoint.speech_model().is_some());
        let Some(endpoint) = endpoint else {
            return self.models.say(sentence, voice, speed, priority).await;
        };
        match endpoint.say(sentence.clone(), voice, speed, priority).await {
            Err(error) if self.models.speaks().state == ModelState::Ready => {
                tracing::warn!(%error, "falling back to the node's own speech synthesis");
                self.models.say(sentence, voice, speed, priority).await
            }
            answer => answer,
        }
    }
}

fn by_endpoint(model: &str) -> ModelStatus {
    ModelStatus::new(ModelState::Ready, format!("{model} of the configured endpoint"))
}

#[cfg(test)]
mod tests;
