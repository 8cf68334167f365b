//! Spectra → samples: pulses at the pitch are shaped by the spectrum of the voice, noise and a free part are added, and the
//! frames are laid over each other.
//!
//! For frame and frequency: `exp(harmonic)·e^(iπ·tanh(turn))·pulses + exp(noise)·z + exp(rest)·e^(i·rest_phase)`, with z
//! normally distributed. Source: `hibari-tts` 0.2.1, `dsp.py`.

use std::f32::consts::{PI, TAU};
use std::sync::Arc;

use realfft::num_complex::Complex32;
use realfft::{ComplexToReal, RealFftPlanner, RealToComplex};

use crate::speech::sound::{SPOKEN_HZ, window};

/// Samples of a frame.
const FRAME: usize = 1_200;
/// Samples from one frame to the next.
const HOP: usize = 300;
/// Frequencies of a frame.
const BINS: usize = FRAME / 2 + 1;
/// Below this pitch there is no voice.
const PITCH_HZ_MIN: f32 = 40.0;
/// The highest of a pulse's harmonics.
const HARMONICS_HZ_MAX: f32 = 11_000.0;
/// Where the sum of the harmonics is too near to a division by zero.
const NEAR_ZERO: f32 = 2e-3;
/// Loudness is bounded, in natural logarithms.
const LOUDNESS_MAX: f32 = 7.0;

/// What the model gives: `[BINS, frames]` numbers each, and the pitch of each frame.
pub struct Spectra<'o> {
    pub harmonic: &'o [f32],
    pub turn: &'o [f32],
    pub noise: &'o [f32],
    pub rest: &'o [f32],
    pub rest_phase: &'o [f32],
    pub pitch_hz: &'o [f32],
}

pub struct Vocoder {
    to_spectrum: Arc<dyn RealToComplex<f32>>,
    to_samples: Arc<dyn ComplexToReal<f32>>,
    window: Vec<f32>,
    random: fastrand::Rng,
}

impl Vocoder {
    pub fn new() -> Self {
        let mut planner = RealFftPlanner::new();
        Self {
            to_spectrum: planner.plan_fft_forward(FRAME),
            to_samples: planner.plan_fft_inverse(FRAME),
            window: window(FRAME),
            // The same text sounds the same each time.
            random: fastrand::Rng::with_seed(0),
        }
    }

    pub fn samples(&mut self, spectra: &Spectra<'_>) -> Vec<f32> {
        let frames = spectra.pitch_hz.len();
        let pulses = pulses(spectra.pitch_hz);
        if pulses.len() <= FRAME / 2 {
            return Vec::new();
        }
        let mut laid = vec![0.0; frames * HOP + FRAME];
        let mut weights = vec![0.0; laid.len()];
        let mut frame = vec![0.0; FRAME];
        let mut spectrum = vec![Complex32::default(); BINS];
        for number in 0..frames {
            for (at, sample) in frame.iter_mut().enumerate() {
                let pulse = pulses[mirrored(number * HOP + at, pulses.len())];
                // A pure tone of amplitude 1 has magnitude 1.
                *sample = pulse * self.window[at] / (FRAME / 4) as f32;
            }
            // Lengths are those that it was planned for: it cannot fail.
            let _ = self.to_spectrum.process(&mut frame, &mut spectrum);
            for (bin, value) in spectrum.iter_mut().enumerate() {
                let at = bin * frames + number;
                let turned = polar(spectra.harmonic[at], PI * spectra.turn[at].tanh());
                let rest = polar(spectra.rest[at], spectra.rest_phase[at]);
                *value = *value * turned + self.noise(spectra.noise[at]) + rest;
            }
            (spectrum[0].im, spectrum[BINS - 1].im) = (0.0, 0.0); // as they are in what is real
            let _ = self.to_samples.process(&mut spectrum, &mut frame);
            let from = number * HOP;
            for (at, sample) in frame.iter().enumerate() {
                let weight = self.window[at];
                laid[from + at] += sample * weight / FRAME as f32;
                weights[from + at] += weight * weight;
            }
        }
        let inner = FRAME / 2..FRAME / 2 + frames * HOP;
        inner.map(|at| laid[at] / weights[at].max(1e-11)).collect()
    }

    /// A normally distributed number in both directions, this loud (Box and Muller).
    fn noise(&mut self, loudness: f32) -> Complex32 {
        let length = (-2.0 * (1.0 - self.random.f32()).ln()).sqrt();
        Complex32::from_polar(length * loudness.min(LOUDNESS_MAX).exp(), TAU * self.random.f32())
    }
}

fn polar(loudness: f32, phase: f32) -> Complex32 {
    Complex32::from_polar(loudness.min(LOUDNESS_MAX).exp(), phase)
}

/// A place in sound that is mirrored half a frame before its beginning and at its end.
fn mirrored(at: usize, length: usize) -> usize {
    let margin = FRAME / 2;
    let last = length - 1;
    match at.checked_sub(margin) {
        None => margin - at,
        Some(inside) if inside <= last => inside,
        Some(after) => (2 * last).saturating_sub(after),
    }
}

/// A train of pulses at this pitch: all harmonics up to a limit, equally loud. Silence where there is no voice.
fn pulses(pitch_hz: &[f32]) -> Vec<f32> {
    let mut phase = 0.0_f64;
    let mut pulses = Vec::with_capacity(pitch_hz.len() * HOP);
    for frame in 0..pitch_hz.len() {
        let before = pitch_hz[frame.saturating_sub(1)];
        let here = pitch_hz[frame];
        let after = pitch_hz[(frame + 1).min(pitch_hz.len() - 1)];
        for sample in 0..HOP {
            let way = (sample as f32 + 0.5) / HOP as f32 - 0.5;
            let pitch = if way < 0.0 {
                before * -way + here * (1.0 + way)
            } else {
                here * (1.0 - way) + after * way
            };
            let voiced = pitch.max(PITCH_HZ_MIN);
            phase = (phase + f64::from(voiced) / f64::from(SPOKEN_HZ)).fract();
            pulses.push(if pitch > PITCH_HZ_MIN {
                pulse(phase as f32 * TAU, (HARMONICS_HZ_MAX / voiced).floor() + 0.5)
            } else {
                0.0
            });
        }
    }
    pulses
}

/// The sum of `cos(h·phase)` for all harmonics h below `harmonics`.
fn pulse(phase: f32, harmonics: f32) -> f32 {
    let below = 2.0 * (phase * 0.5).sin();
    let sum = if below.abs() <= NEAR_ZERO {
        harmonics
    } else {
        (harmonics * phase).sin() / below
    };
    sum - 0.5
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pulses_come_at_the_pitch_and_only_where_there_is_voice() {
        let train = pulses(&[0.0, 0.0, 0.0, 200.0, 200.0, 200.0, 200.0, 200.0]);
        assert!(train[..2 * HOP].iter().all(|sample| *sample == 0.0));
        let loud = (4 * HOP..7 * HOP)
            .filter(|at| train[*at] > 40.0 && train[*at] > train[at - 1] && train[*at] >= train[at + 1]);
        let places: Vec<usize> = loud.collect();
        assert!(
            places.windows(2).all(|pair| pair[1] - pair[0] == 120),
            "{places:?}"
        );
        assert!(places.len() >= 7, "{places:?}");
    }

    #[test]
    fn a_flat_spectrum_gives_the_pulses_back() {
        let frames = 20;
        let silent = vec![-40.0; BINS * frames];
        let even = vec![0.0; BINS * frames];
        let pitch_hz = vec![150.0; frames];
        let spectra = Spectra {
            harmonic: &even,
            turn: &even,
            noise: &silent,
            rest: &silent,
            rest_phase: &even,
            pitch_hz: &pitch_hz,
        };
        let samples = Vocoder::new().samples(&spectra);
        assert_eq!(samples.len(), frames * HOP);
        let expected = pulses(&pitch_hz);
        let quarter = (FRAME / 4) as f32;
        let inner = FRAME..samples.len() - FRAME;
        let error = inner
            .map(|at| (samples[at] - expected[at] / quarter).abs())
            .fold(0.0, f32::max);
        assert!(error < 1e-3, "{error}");
    }
}
