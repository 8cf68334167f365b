//! From one rate to another, as the sound comes.

use rubato::audioadapter_buffers::direct::InterleavedSlice;
use rubato::{Fft, FixedSync, Indexing, Resampler as _};

/// Samples that are taken in at a time.
const CHUNK_SAMPLES: usize = 1_024;

/// Changes the rate of one channel.
pub struct Resampler {
    /// Nothing where the rates are the same.
    fft: Option<Fft<f32>>,
    waiting: Vec<f32>,
    /// What the filter gives before the sound begins.
    lead: usize,
    taken: usize,
    given: usize,
}

impl Resampler {
    /// From one rate to the other, in samples of a second.
    ///
    /// # Errors
    /// When the rates are such that no filter can be made.
    pub fn new(from_hz: u32, to_hz: u32) -> Result<Self, String> {
        let fft = (from_hz != to_hz).then(|| {
            Fft::new(
                from_hz as usize,
                to_hz as usize,
                CHUNK_SAMPLES,
                1,
                FixedSync::Input,
            )
            .map_err(|error| error.to_string())
        });
        let fft = fft.transpose()?;
        Ok(Self {
            lead: fft.as_ref().map_or(0, |fft| fft.output_delay()),
            fft,
            waiting: Vec::new(),
            taken: 0,
            given: 0,
        })
    }

    /// Takes samples in and adds what comes of them. Up to some 60 ms stay behind for the next.
    ///
    /// # Errors
    /// When the filter fails, which it does not.
    pub fn push(&mut self, samples: &[f32], out: &mut Vec<f32>) -> Result<(), String> {
        if self.fft.is_none() {
            out.extend_from_slice(samples);
            return Ok(());
        }
        self.taken += samples.len();
        self.waiting.extend_from_slice(samples);
        let mut done = 0;
        while self.waiting.len() - done >= self.next_samples() {
            done += self.step(done, None, out)?;
        }
        self.waiting.drain(..done);
        Ok(())
    }

    /// Adds the remaining samples and resets the filter.
    ///
    /// # Errors
    /// As [`Self::push`].
    pub fn finish(&mut self, out: &mut Vec<f32>) -> Result<(), String> {
        let Some(ratio) = self.fft.as_ref().map(|fft| fft.resample_ratio()) else {
            return Ok(());
        };
        let wanted = (self.taken as f64 * ratio).ceil() as usize;
        let mut rest = self.waiting.len();
        while self.given < wanted {
            self.step(0, Some(rest), out)?;
            rest = 0;
        }
        out.truncate(out.len() - (self.given - wanted));
        self.waiting.clear();
        self.taken = 0;
        self.given = 0;
        if let Some(fft) = &mut self.fft {
            fft.reset();
            self.lead = fft.output_delay();
        }
        Ok(())
    }

    fn next_samples(&self) -> usize {
        self.fft
            .as_ref()
            .map_or(usize::MAX, |fft| fft.input_frames_next())
    }

    fn step(&mut self, from: usize, partial: Option<usize>, out: &mut Vec<f32>) -> Result<usize, String> {
        let Some(fft) = &mut self.fft else { return Ok(0) };
        let taken = fft.input_frames_next();
        let waiting = &self.waiting[from..];
        let input = InterleavedSlice::new(waiting, 1, waiting.len()).map_err(|error| error.to_string())?;
        let indexing = partial.map(|samples| Indexing::new().partial_len(samples));
        let made = fft
            .process(&input, indexing.as_ref())
            .map_err(|error| error.to_string())?;
        let made = made.take_data();
        let skipped = self.lead.min(made.len());
        self.lead -= skipped;
        self.given += made.len() - skipped;
        out.extend_from_slice(&made[skipped..]);
        Ok(taken)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_tone_stays_the_same_tone_however_it_comes() {
        let tone = |rate: u32, samples: usize| -> Vec<f32> {
            let at = |n: usize| (n as f32 * 440.0 * std::f32::consts::TAU / rate as f32).sin();
            (0..samples).map(at).collect()
        };
        for (from, to) in [
            (48_000, 16_000),
            (24_000, 16_000),
            (44_100, 16_000),
            (8_000, 16_000),
            (16_000, 16_000),
        ] {
            let mut resampler = Resampler::new(from, to).unwrap();
            let given = tone(from, from as usize / 2);
            for _ in 0..2 {
                let mut out = Vec::new();
                for piece in given.chunks(777) {
                    resampler.push(piece, &mut out).unwrap();
                }
                resampler.finish(&mut out).unwrap();
                let wanted = tone(to, to as usize / 2);
                assert_eq!(out.len(), wanted.len());
                let middle = 1_000..out.len() - 1_000;
                let error = middle.map(|at| (out[at] - wanted[at]).abs()).fold(0.0, f32::max);
                assert!(error < 0.05, "{from} to {to}: {error}");
            }
        }
    }
}
