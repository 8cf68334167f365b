//! Samples → how loud each of some frequency bands is, a hundred times a second, as Whisper was trained to hear. Pure.
//!
//! Source: `WhisperFeatureExtractor` of Transformers; the bands are Slaney's ("Auditory Toolbox", 1998): even up to 1 kHz, in even
//! ratios beyond.

use std::sync::Arc;

use realfft::{RealFftPlanner, RealToComplex};

use crate::speech::sound::{HEARD_HZ, window};

/// Samples of a frame.
const FRAME: usize = 400;
/// Samples from one frame to the next.
const HOP: usize = 160;
/// Frequencies of a frame.
const BINS: usize = FRAME / 2 + 1;
/// The model never heard less than 30 s. It is given silence after shorter sounds, but not so much: this many seconds at least …
const SECONDS_MIN: usize = 10;
/// … with these after the sound …
const SILENCE_SECONDS: usize = 2;
/// … and no more than this.
const SECONDS_MAX: usize = 30;
/// What is quieter than the loudest by this, in powers of ten, is silence.
const RANGE: f32 = 8.0;
const SILENCE: f32 = 1e-10;

pub struct Mel {
    to_spectrum: Arc<dyn RealToComplex<f32>>,
    window: Vec<f32>,
    /// Of each band: the first of its frequencies, and what each counts.
    bands: Vec<(usize, Vec<f32>)>,
}

impl Mel {
    /// With so many bands.
    pub fn new(bands: usize) -> Self {
        Self {
            to_spectrum: RealFftPlanner::new().plan_fft_forward(FRAME),
            window: window(FRAME),
            bands: (0..bands).map(|band| filter(band, bands)).collect(),
        }
    }

    /// `[bands, frames]`, and how many frames there are. More than 30 s are cut off.
    pub fn of(&self, samples: &[f32]) -> (Vec<f32>, usize) {
        let second = HEARD_HZ as usize;
        let seconds = (samples.len().div_ceil(second) + SILENCE_SECONDS).clamp(SECONDS_MIN, SECONDS_MAX);
        let frames = seconds * second / HOP;
        let mut heard = vec![SILENCE.log10(); self.bands.len() * frames];
        let mut frame = self.to_spectrum.make_input_vec();
        let mut spectrum = self.to_spectrum.make_output_vec();
        // Frames that lie in the silence after the sound need not be looked at.
        let with_sound = samples.len().div_ceil(HOP) + FRAME / HOP;
        for number in 0..frames.min(with_sound) {
            for (at, (place, weight)) in frame.iter_mut().zip(&self.window).enumerate() {
                // A frame's middle is at its time; before the beginning the sound is mirrored.
                let sample = (number * HOP + at).abs_diff(FRAME / 2);
                *place = samples.get(sample).copied().unwrap_or_default() * weight;
            }
            // It fails on other lengths only.
            if self.to_spectrum.process(&mut frame, &mut spectrum).is_err() {
                break;
            }
            let power: Vec<f32> = spectrum.iter().map(|value| value.norm_sqr()).collect();
            for (band, (first, weights)) in self.bands.iter().enumerate() {
                let loudness = power
                    .iter()
                    .skip(*first)
                    .zip(weights)
                    .map(|(power, weight)| power * weight);
                heard[band * frames + number] = loudness.sum::<f32>().max(SILENCE).log10();
            }
        }
        let loudest = heard.iter().copied().fold(f32::MIN, f32::max);
        for value in &mut heard {
            *value = (value.max(loudest - RANGE) + 4.0) / 4.0;
        }
        (heard, frames)
    }
}

/// A triangle over the frequencies between the bands before and after, of the same area for all.
fn filter(band: usize, bands: usize) -> (usize, Vec<f32>) {
    let highest = mel(HEARD_HZ as f32 / 2.0);
    let edge = |number: usize| hertz(highest * number as f32 / (bands + 1) as f32);
    let [from, middle, to] = [edge(band), edge(band + 1), edge(band + 2)];
    let weight = |bin: usize| {
        let frequency = bin as f32 * HEARD_HZ as f32 / FRAME as f32;
        let rises = (frequency - from) / (middle - from);
        let falls = (to - frequency) / (to - middle);
        rises.min(falls).max(0.0) * 2.0 / (to - from)
    };
    let weights: Vec<f32> = (0..BINS).map(weight).collect();
    let first = weights
        .iter()
        .position(|weight| *weight > 0.0)
        .unwrap_or_default();
    let last = weights
        .iter()
        .rposition(|weight| *weight > 0.0)
        .unwrap_or_default();
    (first, weights[first..=last].to_vec())
}

/// From where on bands are in even ratios, in Hz and as a place.
const EVEN_TO: (f32, f32) = (1_000.0, 15.0);
/// How many places it takes from there to 6.4 times the frequency.
const PLACES: f32 = 27.0;

fn mel(frequency: f32) -> f32 {
    let (hertz, place) = EVEN_TO;
    if frequency < hertz {
        return frequency / hertz * place;
    }
    place + (frequency / hertz).ln() / 6.4_f32.ln() * PLACES
}

fn hertz(mel: f32) -> f32 {
    let (hertz, place) = EVEN_TO;
    if mel < place {
        return mel / place * hertz;
    }
    hertz * ((mel - place) / PLACES * 6.4_f32.ln()).exp()
}

#[cfg(test)]
mod tests {
    use std::f32::consts::TAU;

    use super::*;

    #[test]
    fn a_tone_is_heard_in_its_band_alone_and_silence_after_it() {
        let tone: Vec<f32> = (0..HEARD_HZ)
            .map(|at| (TAU * 1_000.0 * at as f32 / HEARD_HZ as f32).sin())
            .collect();
        let (heard, frames) = Mel::new(80).of(&tone);
        assert_eq!((heard.len(), frames), (80 * 1_000, 1_000));
        let at = |frame: usize| -> Vec<f32> { (0..80).map(|band| heard[band * frames + frame]).collect() };
        let loud = at(50);
        let best = (0..80).max_by(|a, b| loud[*a].total_cmp(&loud[*b]));
        // 1 kHz is the 15th of the 45.2 places up to 8 kHz, over which 80 bands are spread.
        assert_eq!(best, Some(26));
        assert!(loud[26] - loud[50] > 1.0, "{loud:?}");
        assert!(at(500).iter().all(|value| *value <= loud[26] - 1.9));
    }

    #[test]
    fn long_sounds_have_thirty_seconds() {
        assert_eq!(Mel::new(80).of(&vec![0.1; 16_000 * 40]).1, 3_000);
        assert_eq!(Mel::new(80).of(&vec![0.1; 16_000 * 12]).1, 1_400);
    }
}
