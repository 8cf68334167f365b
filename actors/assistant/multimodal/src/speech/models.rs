//! The speech models of the cluster. Long recordings are transcribed in parts, so that live speech does not wait for a file.

use std::sync::Arc;

use futures::future::BoxFuture;
use troupe_protocol::routing::{ModelState, ModelStatus};

use super::activity::{DetectorState, FRAME_SAMPLES, VoiceDetector};
use super::hibari::Hibari;
use super::kokoro::{Kokoro, Voice};
use super::language::Language;
use super::moonshine::Moonshine;
use super::sound::HEARD_HZ;
use super::sound::samples::PackedSamples;
use super::whisper::{DecodedSpeech, Whisper};
use super::{Priority, SaidPart, Speak, SpeechError, SpeechRecording, Transcribe, Transcript, pauses};
use crate::files::{HIBARI, KOKORO, MOONSHINE, ModelRequirement, SILERO, WHISPER};
use crate::pool::{JobRunner, Model, ModelPool, PooledModel};
use crate::worker::WorkError;

/// Samples in which speech is looked for at a time: 16 s.
const LOOKED_AT_SAMPLES: usize = 512 * FRAME_SAMPLES;
/// The detected language is used for the rest of a recording if the part was at least this long; for single words it may be wrong.
const GUESSED_SAMPLES_MIN: usize = 5 * HEARD_HZ as usize;
/// Full scale is 1, which the peaks of a voice can exceed a little.
const AMPLITUDE_MAX: f32 = 4.0;

impl Model for VoiceDetector {
    type Input = (DetectorState, PackedSamples);
    type Output = (Vec<f32>, DetectorState);
    const IS_URGENT: bool = false;

    async fn answer(
        runner: &JobRunner<'_, Self>,
        (mut memory, PackedSamples(samples)): Self::Input,
    ) -> Result<Self::Output, WorkError> {
        runner
            .run(move |model, _| Ok((model.look(&mut memory, &samples)?, memory)))
            .await
    }
}

impl Model for Moonshine {
    type Input = PackedSamples;
    type Output = String;

    async fn answer(runner: &JobRunner<'_, Self>, samples: Self::Input) -> Result<String, WorkError> {
        runner.run(move |model, _| model.write_down(&samples.0)).await
    }
}

impl Model for Whisper {
    type Input = (PackedSamples, Option<Language>);
    type Output = DecodedSpeech;

    async fn answer(
        runner: &JobRunner<'_, Self>,
        (PackedSamples(samples), language): Self::Input,
    ) -> Result<DecodedSpeech, WorkError> {
        runner
            .run(move |model, is_wanted| model.write_down(&samples, language.as_ref(), is_wanted))
            .await
    }
}

impl Model for Hibari {
    /// A sentence, and the speed.
    type Input = (String, f32);
    type Output = PackedSamples;

    async fn answer(
        runner: &JobRunner<'_, Self>,
        (sentence, speed): Self::Input,
    ) -> Result<PackedSamples, WorkError> {
        let said = runner.run(move |model, _| model.say(&sentence, speed));
        Ok(PackedSamples(said.await?.into()))
    }
}

impl Model for Kokoro {
    type Input = (String, Voice, f32);
    type Output = PackedSamples;

    async fn answer(
        runner: &JobRunner<'_, Self>,
        (sentence, voice, speed): Self::Input,
    ) -> Result<PackedSamples, WorkError> {
        let said = runner.run(move |model, _| model.say(&sentence, voice, speed));
        Ok(PackedSamples(said.await?.into()))
    }
}

pub(super) struct SpeechModels {
    activity: PooledModel<VoiceDetector>,
    moonshine: PooledModel<Moonshine>,
    whisper: PooledModel<Whisper>,
    hibari: PooledModel<Hibari>,
    kokoro: PooledModel<Kokoro>,
    /// The default voice, once Kokoro is installed; hibari until then.
    usual: Option<Voice>,
}

impl SpeechModels {
    /// With this default voice: hibari, unless it is stated.
    pub fn new(pool: &ModelPool, usual: Option<Voice>) -> Self {
        Self {
            activity: PooledModel::new(pool, "voice detection", SILERO, VoiceDetector::load),
            moonshine: PooledModel::new(pool, "speech to text", MOONSHINE, Moonshine::load),
            whisper: PooledModel::new(pool, "speech to text", WHISPER, Whisper::load),
            hibari: PooledModel::new(pool, "text to speech", HIBARI, Hibari::load),
            kokoro: PooledModel::new(pool, "text to speech", KOKORO, Kokoro::load),
            usual,
        }
    }

    /// Whether all files for listening to this language are there; to any, where none is stated.
    pub fn hears(&self, language: Option<&Language>) -> ModelStatus {
        let activity = self.activity.status();
        match activity.state {
            ModelState::Ready if self.listener(language) == WHISPER => self.whisper.status(),
            ModelState::Ready => self.moonshine.status(),
            _ => activity,
        }
    }

    /// The model for this language. English is for Moonshine, which is fast; whatever else may be said is for Whisper, if it is
    /// there.
    pub fn listener(&self, language: Option<&Language>) -> ModelRequirement {
        match language {
            Some(language) if !language.is_english() => WHISPER,
            Some(_) if !self.moonshine.is_there() && self.whisper.is_there() => WHISPER,
            None if self.whisper.is_there() => WHISPER,
            _ => MOONSHINE,
        }
    }

    /// Whether other languages than English are understood.
    pub fn has_languages(&self) -> ModelStatus {
        self.whisper.status()
    }

    /// # Errors
    /// Says what is missing where only English is understood.
    pub fn require_languages(&self) -> Result<(), SpeechError> {
        Ok(self.whisper.require()?)
    }

    /// Whether all files for speaking are there.
    pub fn speaks(&self) -> ModelStatus {
        match self.usual_voice() {
            Some(_) => self.kokoro.status(),
            None => self.hibari.status(),
        }
    }

    /// The model of the usual voice.
    pub fn speaker(&self) -> ModelRequirement {
        match self.usual_voice() {
            Some(_) => KOKORO,
            None => HIBARI,
        }
    }

    /// Whether the better voices are there.
    pub fn has_voices(&self) -> ModelStatus {
        self.kokoro.status()
    }

    fn usual_voice(&self) -> Option<Voice> {
        if self.kokoro.is_there() { self.usual } else { None }
    }

    pub async fn look(
        &self,
        memory: DetectorState,
        samples: Arc<[f32]>,
        priority: Priority,
    ) -> Result<(Vec<f32>, DetectorState), SpeechError> {
        Ok(self
            .activity
            .run((memory, PackedSamples(samples)), priority)
            .await?)
    }

    async fn listen(
        &self,
        recording: SpeechRecording,
        stated: Option<Language>,
        priority: Priority,
    ) -> Result<Transcript, SpeechError> {
        self.activity.pool().wait_for_offers().await;
        let listener = self.listener(stated.as_ref());
        if listener == WHISPER {
            self.whisper.require()?;
        } else {
            self.moonshine.require()?;
        }
        let mut parts = Vec::new();
        let mut spoken = stated.clone();
        let mut guessed = None;
        let sound = recording.samples;
        let probabilities = match recording.speech_probabilities {
            Some(known) => known,
            None => self.speech_probabilities(&sound, priority).await?,
        };
        for part in pauses::parts(&probabilities, sound.len()) {
            let seconds = part.start as f32 / HEARD_HZ as f32..part.end as f32 / HEARD_HZ as f32;
            let is_long = part.len() >= GUESSED_SAMPLES_MIN;
            let known = stated.clone().or_else(|| guessed.clone());
            let written = self
                .write_down(listener, PackedSamples(sound[part].into()), known, priority)
                .await?;
            if written.text.is_empty() {
                continue;
            }
            spoken = written.language.or(spoken);
            if is_long {
                guessed = spoken.clone();
            }
            parts.push(SaidPart {
                seconds,
                text: written.text,
            });
        }
        let texts: Vec<&str> = parts.iter().map(|part| part.text.as_str()).collect();
        Ok(Transcript {
            text: texts.join(" "),
            seconds: sound.len() as f32 / HEARD_HZ as f32,
            language: spoken.map(|language| language.to_string()),
            parts,
        })
    }

    async fn speech_probabilities(&self, sound: &[f32], priority: Priority) -> Result<Vec<f32>, SpeechError> {
        let mut memory = DetectorState::default();
        let mut probabilities = Vec::new();
        for block in sound.chunks(LOOKED_AT_SAMPLES) {
            let (found, after) = self.look(memory, block.into(), priority).await?;
            probabilities.extend(found);
            memory = after;
        }
        Ok(probabilities)
    }

    async fn write_down(
        &self,
        listener: ModelRequirement,
        sound: PackedSamples,
        language: Option<Language>,
        priority: Priority,
    ) -> Result<DecodedSpeech, SpeechError> {
        if listener == WHISPER {
            return Ok(self.whisper.run((sound, language), priority).await?);
        }
        let text = self.moonshine.run(sound, priority).await?;
        let language = Some(Language::english());
        Ok(DecodedSpeech { text, language })
    }
}

impl Transcribe for SpeechModels {
    fn transcribe(
        &self,
        recording: SpeechRecording,
        language: Option<Language>,
        priority: Priority,
    ) -> BoxFuture<'_, Result<Transcript, SpeechError>> {
        Box::pin(self.listen(recording, language, priority))
    }
}

impl Speak for SpeechModels {
    fn say(
        &self,
        sentence: String,
        voice: Option<Voice>,
        speed: f32,
        priority: Priority,
    ) -> BoxFuture<'_, Result<Vec<f32>, SpeechError>> {
        Box::pin(async move {
            if !is_mostly_latin(&sentence) {
                return Err(SpeechError::UnsupportedScript);
            }
            self.hibari.pool().wait_for_offers().await;
            let PackedSamples(samples) = match voice.or_else(|| self.usual_voice()) {
                Some(voice) => self.kokoro.run((sentence, voice, speed), priority).await?,
                None => self.hibari.run((sentence, speed), priority).await?,
            };
            checked(samples.to_vec())
        })
    }
}

/// Refuses the result of a faulty computation, which the encoders would turn into noise or silence.
fn checked(samples: Vec<f32>) -> Result<Vec<f32>, SpeechError> {
    let valid = -AMPLITUDE_MAX..=AMPLITUDE_MAX;
    if samples.iter().all(|sample| valid.contains(sample)) {
        Ok(samples)
    } else {
        Err(SpeechError::InvalidSound)
    }
}

/// The voices have no phonemes for the letters of other scripts, and would skip them in silence.
fn is_mostly_latin(sentence: &str) -> bool {
    let letters = || sentence.chars().filter(|letter| letter.is_alphabetic());
    let latin = letters().filter(|letter| matches!(letter, 'A'..='\u{24f}' | '\u{1e00}'..='\u{1eff}'));
    2 * latin.count() >= letters().count()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn samples_that_are_not_finite_or_far_too_loud_are_an_error() {
        for wrong in [f32::NAN, f32::INFINITY, f32::NEG_INFINITY, 4.5e9, -20.0] {
            assert_eq!(checked(vec![0.1, wrong]), Err(SpeechError::InvalidSound));
        }
        let loud = vec![0.0, -1.2, 1.2];
        assert_eq!(checked(loud.clone()), Ok(loud));
    }
}
