//! The microphone of a session: turns incoming audio into recordings.
//!
//! Voice detection may run on another node. The sound that arrives meanwhile is judged in one request, so a session keeps up at any
//! distance.

use std::sync::Arc;

use base64::{Engine, engine::general_purpose::STANDARD};
use futures::future::BoxFuture;
use troupe_multimodal::speech::activity::DetectorState;
use troupe_multimodal::speech::listener::{DetectionSettings, SpeechEvent, UtteranceDetector};
use troupe_multimodal::speech::sound::resample::Resampler;
use troupe_multimodal::speech::sound::{HEARD_HZ, pcm};
use troupe_multimodal::speech::{Speech, SpeechError};
use troupe_protocol::{
    error::Code,
    openai::realtime::session::{SAMPLE_RATE_HZ, TurnDetection},
};
use troupe_runtime::fair_share::BudgetShare;

use crate::error::{HandlerResult, OpenAiRefusal};

/// Maximum length of uncommitted audio; longer audio ends as after a pause of the speaker.
const KEPT_SECONDS_MAX: u32 = 120;
/// Minimum length of committed audio.
const SAMPLES_MIN: usize = HEARD_HZ as usize / 10;

/// A client that has sent more than this ahead of voice detection waits for it.
const UNJUDGED_SAMPLES_MAX: usize = 2 * HEARD_HZ as usize;

/// A request for voice detection.
struct Judgement {
    frames: Arc<[f32]>,
    probabilities: BoxFuture<'static, Result<(Vec<f32>, DetectorState), SpeechError>>,
}

/// The audio input of a session.
pub struct AudioInput {
    speech: Speech,
    listener: UtteranceDetector,
    memory: DetectorState,
    judgement: Option<Judgement>,
    /// The frames that wait for the end of `judgement`.
    unjudged: Vec<f32>,
    resampler: Resampler,
    /// This client's part of the budget for audio.
    held: BudgetShare,
}

impl AudioInput {
    /// An input without audio.
    pub fn new(speech: Speech, held: BudgetShare) -> HandlerResult<Self> {
        Ok(Self {
            speech,
            listener: UtteranceDetector::default(),
            memory: DetectorState::default(),
            judgement: None,
            unjudged: Vec::new(),
            resampler: resampler()?,
            held,
        })
    }

    /// Adds audio. If the node detects speech, [`Self::next_events`] has what it finds.
    pub fn hear(&mut self, audio: &str, detects_speech: bool) -> HandlerResult<()> {
        let mut samples = Vec::new();
        let resampled = self.resampler.push(&samples_of("audio", audio)?, &mut samples);
        resampled.map_err(|reason| OpenAiRefusal::new(Code::Internal, reason))?;
        let samples_kept = self.samples_kept() + samples.len();
        hold(&mut self.held, samples_kept)?;
        if !detects_speech {
            if self.listener.buffered_seconds() >= KEPT_SECONDS_MAX {
                let detail =
                    format!("the audio buffer is full ({KEPT_SECONDS_MAX} s); commit or clear the buffer");
                return Err(OpenAiRefusal::new(Code::SoundTooLong, detail));
            }
            self.listener.keep(&samples);
            return Ok(());
        }
        self.unjudged.extend(self.listener.push(&samples));
        self.begin_judgement();
        Ok(())
    }

    fn begin_judgement(&mut self) {
        if self.judgement.is_some() || self.unjudged.is_empty() {
            return;
        }
        let frames: Arc<[f32]> = std::mem::take(&mut self.unjudged).into();
        let speech = self.speech.clone();
        let memory = self.memory.clone();
        let samples = Arc::clone(&frames);
        let probabilities = Box::pin(async move { speech.detect_voice(memory, samples).await });
        self.judgement = Some(Judgement {
            frames,
            probabilities,
        });
    }

    /// Whether some audio has not been judged yet.
    pub fn is_judging(&self) -> bool {
        self.judgement.is_some()
    }

    /// Whether no further audio should be read before [`Self::next_events`].
    pub fn is_far_behind(&self) -> bool {
        self.unjudged.len() > UNJUDGED_SAMPLES_MAX
    }

    /// Whether speech has started or ended in the next part of the audio. Waits for audio, and may be cancelled.
    pub async fn next_events(&mut self, detection: &TurnDetection) -> HandlerResult<Vec<SpeechEvent>> {
        let Some(judgement) = &mut self.judgement else {
            return std::future::pending().await;
        };
        let judged = judgement.probabilities.as_mut().await;
        let frames = Arc::clone(&judgement.frames);
        self.judgement = None;
        let probabilities = judged.map(|(probabilities, memory)| {
            self.memory = memory;
            probabilities
        });
        self.begin_judgement();
        let probabilities = probabilities?;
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
        self.held.shrink_to(self.samples_kept() * size_of::<f32>());
    }

    fn samples_kept(&self) -> usize {
        let in_judgement = self
            .judgement
            .as_ref()
            .map_or(0, |judgement| judgement.frames.len());
        self.listener.buffered_samples() + in_judgement + self.unjudged.len()
    }
}

/// Reserves memory for this much audio in the budget of all clients.
pub fn hold(held: &mut BudgetShare, samples: usize) -> HandlerResult<()> {
    if held.try_grow_to(samples * size_of::<f32>()) {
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
