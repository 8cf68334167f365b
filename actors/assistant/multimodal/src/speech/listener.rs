//! Live sound → utterances. Pure; the caller runs the model.
//!
//! Sound is buffered while it may belong to an utterance: during speech and the moment before.

use super::SpeechRecording;
use super::activity::FRAME_SAMPLES;
use super::sound::HEARD_HZ;

/// Below the threshold by so much, speech is over.
const HYSTERESIS: f32 = 0.15;
/// So many frames in a row are speech, fewer a noise.
const FRAMES_MIN: u32 = 2;

/// What is taken for speech.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct DetectionSettings {
    /// From which probability on a frame is speech, 0 to 1.
    pub threshold: f32,
    /// How much before speech belongs to it.
    pub before_ms: u32,
    /// How long a silence ends it.
    pub silence_ms: u32,
}

/// Something that was heard.
#[derive(Debug, Clone, PartialEq)]
pub enum SpeechEvent {
    /// Speech begins.
    Started {
        /// When, from the beginning of all sound.
        at_ms: u64,
    },
    Stopped {
        /// When, from the beginning of all sound.
        at_ms: u64,
        /// The sound, with what belongs to it.
        sound: SpeechRecording,
    },
}

/// Listens to one microphone.
#[derive(Debug, Default)]
pub struct UtteranceDetector {
    /// Sound of which nothing is known yet: less than a frame.
    rest: Vec<f32>,
    /// What may belong to speech.
    buffer: Vec<f32>,
    /// How likely each of its last frames is speech.
    probabilities: Vec<f32>,
    /// Samples that have gone by before it.
    gone: u64,
    /// Frames in a row that sound like speech, before it counts as such.
    likely: u32,
    /// Frames of silence in speech.
    silent: u32,
    speaks: bool,
}

impl UtteranceDetector {
    /// Takes sound in; answers the frames that the model is to look at.
    pub fn push(&mut self, samples: &[f32]) -> Vec<f32> {
        self.rest.extend_from_slice(samples);
        let whole = self.rest.len() / FRAME_SAMPLES * FRAME_SAMPLES;
        let later = self.rest.split_off(whole);
        std::mem::replace(&mut self.rest, later)
    }

    /// Takes sound in that is kept whatever it is, until it is taken.
    pub fn keep(&mut self, samples: &[f32]) {
        self.buffer.extend_from_slice(samples);
        self.probabilities.clear();
    }

    /// What follows from what the model says of these frames.
    pub fn heard(
        &mut self,
        frames: &[f32],
        probabilities: &[f32],
        hearing: &DetectionSettings,
    ) -> Vec<SpeechEvent> {
        let mut heard = Vec::new();
        for (frame, probability) in frames.chunks(FRAME_SAMPLES).zip(probabilities) {
            self.buffer.extend_from_slice(frame);
            self.probabilities.push(*probability);
            if self.speaks {
                let is_silent = *probability < hearing.threshold - HYSTERESIS;
                self.silent = if is_silent { self.silent + 1 } else { 0 };
                if self.silent >= frames_of(hearing.silence_ms) {
                    heard.push(self.stop());
                }
            } else {
                let is_likely = *probability >= hearing.threshold;
                self.likely = if is_likely { self.likely + 1 } else { 0 };
                self.forget(samples_of(hearing.before_ms) + self.likely as usize * FRAME_SAMPLES);
                if self.likely >= FRAMES_MIN {
                    self.speaks = true;
                    self.silent = 0;
                    heard.push(SpeechEvent::Started { at_ms: self.now_ms() });
                }
            }
        }
        heard
    }

    pub const fn speaks(&self) -> bool {
        self.speaks
    }

    /// How long the sound is that is kept.
    pub fn buffered_seconds(&self) -> u32 {
        (self.buffered_samples() / HEARD_HZ as usize) as u32
    }

    /// How many samples are kept.
    pub fn buffered_samples(&self) -> usize {
        self.buffer.len() + self.rest.len()
    }

    /// All sound that is kept, and forgets it.
    pub fn take(&mut self) -> Vec<f32> {
        let rest = std::mem::take(&mut self.rest);
        self.buffer.extend(rest);
        self.gone += self.buffer.len() as u64;
        self.likely = 0;
        self.silent = 0;
        self.speaks = false;
        self.probabilities.clear();
        std::mem::take(&mut self.buffer)
    }

    /// Ends what is being said, as a silence would.
    pub fn stop(&mut self) -> SpeechEvent {
        let at_ms = self.now_ms();
        self.gone += self.buffer.len() as u64;
        self.likely = 0;
        self.silent = 0;
        self.speaks = false;
        let probabilities = std::mem::take(&mut self.probabilities);
        let is_judged = probabilities.len() == self.frames_buffered();
        let sound = SpeechRecording {
            samples: std::mem::take(&mut self.buffer).into(),
            speech_probabilities: is_judged.then_some(probabilities),
        };
        SpeechEvent::Stopped { at_ms, sound }
    }

    fn forget(&mut self, samples: usize) {
        let old = self.buffer.len().saturating_sub(samples);
        self.buffer.drain(..old);
        self.gone += old as u64;
        let old = self.probabilities.len().saturating_sub(self.frames_buffered());
        self.probabilities.drain(..old);
    }

    fn frames_buffered(&self) -> usize {
        self.buffer.len().div_ceil(FRAME_SAMPLES)
    }

    fn now_ms(&self) -> u64 {
        (self.gone + self.buffer.len() as u64) * 1_000 / u64::from(HEARD_HZ)
    }
}

const fn samples_of(ms: u32) -> usize {
    ms as usize * HEARD_HZ as usize / 1_000
}

const fn frames_of(ms: u32) -> u32 {
    (samples_of(ms) / FRAME_SAMPLES) as u32
}

#[cfg(test)]
mod tests {
    use super::*;

    const HEARING: DetectionSettings = DetectionSettings {
        threshold: 0.5,
        before_ms: 320,
        silence_ms: 512,
    };

    #[test]
    fn speech_is_returned_with_its_margins_and_silence_is_dropped() {
        let mut listener = UtteranceDetector::default();
        let mut hear = |probability: f32, frames: usize| {
            let sound = listener.push(&vec![probability; frames * FRAME_SAMPLES]);
            listener.heard(&sound, &vec![probability; frames], &HEARING)
        };
        assert_eq!(hear(0.1, 1_000), []);
        assert_eq!(hear(0.9, 1), [], "a click");
        assert_eq!(hear(0.1, 100), []);
        let started = hear(0.9, 40);
        assert_eq!(started, [SpeechEvent::Started { at_ms: 1_103 * 32 }]);
        assert_eq!(hear(0.1, 15), [], "a pause");
        assert_eq!(hear(0.9, 1), []);
        let stopped = hear(0.1, 30);
        let [SpeechEvent::Stopped { at_ms, sound }] = stopped.as_slice() else {
            panic!("{stopped:?}")
        };
        assert_eq!(*at_ms, (1_101 + 40 + 16 + 16) * 32);
        assert_eq!(sound.samples.len() / FRAME_SAMPLES, 10 + 40 + 16 + 16);
        let of_frames = sound.samples.iter().step_by(FRAME_SAMPLES).copied();
        assert_eq!(sound.speech_probabilities, Some(of_frames.collect()));
        assert!(listener.buffered_seconds() < 1);
    }

    #[test]
    fn sound_that_was_kept_unjudged_has_no_probabilities() {
        let mut listener = UtteranceDetector::default();
        listener.heard(&[0.0; 4 * FRAME_SAMPLES], &[0.9; 4], &HEARING);
        listener.keep(&[0.0; FRAME_SAMPLES]);
        let sound = vec![0.0; 5 * FRAME_SAMPLES].into();
        assert_eq!(listener.stop(), SpeechEvent::Stopped { at_ms: 160, sound });
    }

    #[test]
    fn sound_comes_in_pieces_of_any_size() {
        let mut listener = UtteranceDetector::default();
        let looked_at: usize = (0..100).map(|_| listener.push(&[0.0; 333]).len()).sum();
        assert_eq!(looked_at, 33_300 / FRAME_SAMPLES * FRAME_SAMPLES);
        assert_eq!(listener.take().len(), 33_300 % FRAME_SAMPLES);
    }
}
