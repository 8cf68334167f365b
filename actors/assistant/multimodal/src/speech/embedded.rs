//! The speech models of this node. Long recordings are transcribed in parts, so that live speech does not wait for a file.

use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use troupe_protocol::routing::{ModelState, ModelStatus};

use super::activity::{DetectorState, FRAME_SAMPLES, VoiceDetector};
use super::hibari::Hibari;
use super::kokoro::{Kokoro, Voice};
use super::language::Language;
use super::moonshine::Moonshine;
use super::sound::HEARD_HZ;
use super::whisper::{DecodedSpeech, Whisper};
use super::{Priority, SaidPart, Speak, SpeechError, Transcribe, Transcript, pauses};
use crate::files::{HIBARI, KOKORO, MOONSHINE, ModelRequirement, SILERO, WHISPER};
use crate::worker::{IsWanted, ModelWorker, WorkError};

/// Samples in which speech is looked for at a time: 16 s.
const LOOKED_AT_SAMPLES: usize = 512 * FRAME_SAMPLES;
/// The detected language is used for the rest of a recording if the part was at least this long; for single words it may be wrong.
const GUESSED_SAMPLES_MIN: usize = 5 * HEARD_HZ as usize;
/// Full scale is 1, which the peaks of a voice can exceed a little.
const AMPLITUDE_MAX: f32 = 4.0;

pub struct LocalSpeech {
    folders: Vec<PathBuf>,
    activity: ModelWorker<VoiceDetector>,
    moonshine: ModelWorker<Moonshine>,
    whisper: ModelWorker<Whisper>,
    hibari: ModelWorker<Hibari>,
    kokoro: ModelWorker<Kokoro>,
    /// The default voice, once Kokoro is installed; hibari until then.
    usual: Option<Voice>,
}

impl LocalSpeech {
    /// The models in these folders, of which the first with a model wins, and the default voice: hibari, unless it
    /// is stated. Nothing is loaded until it is needed.
    pub fn new(folders: Vec<PathBuf>, usual: Option<Voice>) -> Self {
        Self {
            activity: ModelWorker::of("voice detection", SILERO, &folders, VoiceDetector::load),
            moonshine: ModelWorker::of("speech to text", MOONSHINE, &folders, Moonshine::load),
            whisper: ModelWorker::of("speech to text", WHISPER, &folders, Whisper::load),
            hibari: ModelWorker::of("text to speech", HIBARI, &folders, Hibari::load),
            kokoro: ModelWorker::of("text to speech", KOKORO, &folders, Kokoro::load),
            folders,
            usual,
        }
    }

    /// Whether all files for listening to this language are there; to any, where none is stated.
    pub fn hears(&self, language: Option<&Language>) -> ModelStatus {
        let activity = SILERO.status(&self.folders);
        match activity.state {
            ModelState::Ready => self.listener(language).status(&self.folders),
            _ => activity,
        }
    }

    /// The model for this language. English is for Moonshine, which is fast; whatever else may be said is for Whisper, if it is
    /// there.
    pub(super) fn listener(&self, language: Option<&Language>) -> ModelRequirement {
        let is_there = |model: ModelRequirement| model.find(&self.folders).is_ok();
        match language {
            Some(language) if !language.is_english() => WHISPER,
            Some(_) if !is_there(MOONSHINE) && is_there(WHISPER) => WHISPER,
            None if is_there(WHISPER) => WHISPER,
            _ => MOONSHINE,
        }
    }

    /// Whether other languages than English are understood.
    pub fn has_languages(&self) -> ModelStatus {
        WHISPER.status(&self.folders)
    }

    /// # Errors
    /// Says what is missing where only English is understood.
    pub fn require_languages(&self) -> Result<(), SpeechError> {
        WHISPER.find(&self.folders)?;
        Ok(())
    }

    /// Whether all files for speaking are there.
    pub fn speaks(&self) -> ModelStatus {
        self.speaker().status(&self.folders)
    }

    /// The model of the usual voice.
    pub(super) fn speaker(&self) -> ModelRequirement {
        match self.usual_voice() {
            Some(_) => KOKORO,
            None => HIBARI,
        }
    }

    /// Loads those of these models that are for speech, each within this time.
    pub(super) async fn load(&self, models: &[ModelRequirement], within: Duration) -> Result<(), WorkError> {
        if models.contains(&SILERO) {
            self.activity.loaded(within).await?;
        }
        if models.contains(&MOONSHINE) {
            self.moonshine.loaded(within).await?;
        }
        if models.contains(&WHISPER) {
            self.whisper.loaded(within).await?;
        }
        if models.contains(&HIBARI) {
            self.hibari.loaded(within).await?;
        }
        if models.contains(&KOKORO) {
            self.kokoro.loaded(within).await?;
        }
        Ok(())
    }

    /// Whether the better voices are there.
    pub fn has_voices(&self) -> ModelStatus {
        KOKORO.status(&self.folders)
    }

    fn usual_voice(&self) -> Option<Voice> {
        if KOKORO.find(&self.folders).is_ok() {
            self.usual
        } else {
            None
        }
    }

    /// How likely each frame of this sound is speech; the memory is that of all sound before it.
    ///
    /// # Errors
    /// When the model is missing or busy.
    pub async fn look(
        &self,
        mut memory: DetectorState,
        samples: Vec<f32>,
        priority: Priority,
    ) -> Result<(Vec<f32>, DetectorState), SpeechError> {
        SILERO.find(&self.folders)?;
        let look = move |model: &mut VoiceDetector| Ok((model.look(&mut memory, &samples)?, memory));
        Ok(self.activity.run(priority, look).await?)
    }

    async fn listen(
        &self,
        sound: Arc<[f32]>,
        stated: Option<Language>,
        priority: Priority,
    ) -> Result<Transcript, SpeechError> {
        let listener = self.listener(stated.as_ref());
        listener.find(&self.folders)?;
        let mut parts = Vec::new();
        let mut spoken = stated.clone();
        let mut guessed = None;
        for part in self.parts(&sound, priority).await? {
            let seconds = part.start as f32 / HEARD_HZ as f32..part.end as f32 / HEARD_HZ as f32;
            let is_long = part.len() >= GUESSED_SAMPLES_MIN;
            let known = stated.clone().or_else(|| guessed.clone());
            let own = Arc::clone(&sound);
            let written = self.write_down(listener, own, part, known, priority).await?;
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

    /// The parts with speech, split at pauses.
    async fn parts(&self, sound: &[f32], priority: Priority) -> Result<Vec<Range<usize>>, SpeechError> {
        let mut memory = DetectorState::default();
        let mut probabilities = Vec::new();
        for block in sound.chunks(LOOKED_AT_SAMPLES) {
            let (found, after) = self.look(memory, block.to_vec(), priority).await?;
            probabilities.extend(found);
            memory = after;
        }
        Ok(pauses::parts(&probabilities, sound.len()))
    }

    async fn write_down(
        &self,
        listener: ModelRequirement,
        sound: Arc<[f32]>,
        part: Range<usize>,
        language: Option<Language>,
        priority: Priority,
    ) -> Result<DecodedSpeech, SpeechError> {
        if listener == WHISPER {
            let write_down = move |model: &mut Whisper, is_wanted: IsWanted<'_>| {
                model.write_down(&sound[part], language.as_ref(), is_wanted)
            };
            return Ok(self.whisper.run_while_wanted(priority, write_down).await?);
        }
        let write_down = move |model: &mut Moonshine| model.write_down(&sound[part]);
        let text = self.moonshine.run(priority, write_down).await?;
        let language = Some(Language::english());
        Ok(DecodedSpeech { text, language })
    }
}

impl Transcribe for LocalSpeech {
    fn transcribe(
        &self,
        sound: Arc<[f32]>,
        language: Option<Language>,
        priority: Priority,
    ) -> BoxFuture<'_, Result<Transcript, SpeechError>> {
        Box::pin(self.listen(sound, language, priority))
    }
}

impl Speak for LocalSpeech {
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
            if let Some(voice) = voice.or_else(|| self.usual_voice()) {
                KOKORO.find(&self.folders)?;
                let say = move |model: &mut Kokoro| model.say(&sentence, voice, speed);
                return checked(self.kokoro.run(priority, say).await?);
            }
            HIBARI.find(&self.folders)?;
            let say = move |model: &mut Hibari| model.say(&sentence, speed);
            checked(self.hibari.run(priority, say).await?)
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
