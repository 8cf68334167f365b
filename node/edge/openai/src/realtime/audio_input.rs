//! The microphone of a session: turns incoming audio into recordings.

use base64::{Engine, engine::general_purpose::STANDARD};
use troupe_edge::body::{BodyBudget, BodyPermit};
use troupe_multimodal::speech::activity::DetectorState;
use troupe_multimodal::speech::listener::{DetectionSettings, SpeechEvent, UtteranceDetector};
use troupe_multimodal::speech::sound::resample::Resampler;
use troupe_multimodal::speech::sound::{HEARD_HZ, pcm};
use troupe_multimodal::speech::{Priority, Speech};
use troupe_protocol::{
    error::Code,
    openai::realtime::session::{SAMPLE_RATE_HZ, TurnDetection},
};

use crate::error::{HandlerResult, OpenAiRefusal};

/// Maximum length of uncommitted audio; longer audio ends as after a pause of the speaker.
const KEPT_SECONDS_MAX: u32 = 120;
/// Minimum length of committed audio.
const SAMPLES_MIN: usize = HEARD_HZ as usize / 10;

/// The audio input of a session.
pub struct AudioInput {
    speech: Speech,
    listener: UtteranceDetector,
    memory: DetectorState,
    resampler: Resampler,
    /// The audio budget of all clients, and the part that this client uses.
    budget: BodyBudget,
    held: BodyPermit,
}

impl AudioInput {
    /// An input without audio.
    pub fn new(speech: Speech, budget: BodyBudget) -> HandlerResult<Self> {
        Ok(Self {
            speech,
            listener: UtteranceDetector::default(),
            memory: DetectorState::default(),
            resampler: resampler()?,
            budget,
            held: BodyPermit::default(),
        })
    }

    /// Adds audio; returns whether speech has started or ended, if the node detects that.
    pub async fn hear(
        &mut self,
        audio: &str,
        detection: Option<&TurnDetection>,
    ) -> HandlerResult<Vec<SpeechEvent>> {
        let mut samples = Vec::new();
        let resampled = self.resampler.push(&samples_of("audio", audio)?, &mut samples);
        resampled.map_err(|reason| OpenAiRefusal::new(Code::Internal, reason))?;
        let samples_kept = self.listener.buffered_samples() + samples.len();
        hold(&mut self.held, samples_kept, &self.budget)?;
        let Some(detection) = detection else {
            if self.listener.buffered_seconds() >= KEPT_SECONDS_MAX {
                let detail =
                    format!("the audio buffer is full ({KEPT_SECONDS_MAX} s); commit or clear the buffer");
                return Err(OpenAiRefusal::new(Code::SoundTooLong, detail));
            }
            self.listener.keep(&samples);
            return Ok(Vec::new());
        };
        let frames = self.listener.push(&samples);
        if frames.is_empty() {
            return Ok(Vec::new());
        }
        let memory = std::mem::take(&mut self.memory);
        let looked = self
            .speech
            .embedded()
            .look(memory, frames.clone(), Priority::Live)
            .await;
        let (probabilities, memory) = looked?;
        self.memory = memory;
        let hearing = DetectionSettings {
            threshold: detection.threshold,
            before_ms: detection.prefix_padding_ms,
            silence_ms: detection.silence_duration_ms,
        };
        let mut heard = self.listener.heard(&frames, &probabilities, &hearing);
        if self.listener.buffered_seconds() >= KEPT_SECONDS_MAX {
            heard.push(self.listener.stop());
        }
        self.give_back();
        Ok(heard)
    }

    /// All uncommitted audio.
    pub fn take(&mut self) -> HandlerResult<Vec<f32>> {
        let mut rest = Vec::new();
        let finished = self.resampler.finish(&mut rest);
        finished.map_err(|reason| OpenAiRefusal::new(Code::Internal, reason))?;
        let mut samples = self.listener.take();
        self.give_back();
        samples.extend(rest);
        if samples.len() < SAMPLES_MIN {
            let reason = "has less than 100 ms of audio; append more audio";
            return Err(OpenAiRefusal::at("input_audio_buffer", reason));
        }
        Ok(samples)
    }

    /// Discards all uncommitted audio.
    pub fn clear(&mut self) {
        self.listener.take();
        self.give_back();
    }

    fn give_back(&mut self) {
        self.held
            .shrink_to(self.listener.buffered_samples() * size_of::<f32>());
    }
}

/// Reserves memory for this much audio in the budget of all clients.
pub fn hold(held: &mut BodyPermit, samples: usize, budget: &BodyBudget) -> HandlerResult<()> {
    if held.has_room_for(samples * size_of::<f32>(), budget) {
        Ok(())
    } else {
        let detail = "the node has reached its memory limit for audio; retry later";
        Err(OpenAiRefusal::new(Code::TooManyRequests, detail))
    }
}

/// The audio of an item that contains all of it.
pub fn whole(param: &str, audio: &str) -> HandlerResult<Vec<f32>> {
    let mut samples = Vec::new();
    let mut resampler = resampler()?;
    let given = samples_of(param, audio)?;
    let resampled = resampler
        .push(&given, &mut samples)
        .and_then(|()| resampler.finish(&mut samples));
    resampled.map_err(|reason| OpenAiRefusal::new(Code::Internal, reason))?;
    Ok(samples)
}

fn resampler() -> HandlerResult<Resampler> {
    Resampler::new(SAMPLE_RATE_HZ, HEARD_HZ).map_err(|reason| OpenAiRefusal::new(Code::Internal, reason))
}

fn samples_of(param: &str, audio: &str) -> HandlerResult<Vec<f32>> {
    let bytes = STANDARD
        .decode(audio)
        .map_err(|error| OpenAiRefusal::at(param, format!("is not valid Base64 ({error})")))?;
    match bytes.len() % 2 {
        0 => Ok(pcm::decode(&bytes)),
        _ => Err(OpenAiRefusal::at(
            param,
            "ends in the middle of a sample; each sample has two bytes",
        )),
    }
}
