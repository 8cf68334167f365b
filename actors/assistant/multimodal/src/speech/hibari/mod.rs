//! hibari: text → speech, English, much faster than it is spoken. Blocking.
//!
//! # Layout
//! - here: the model: phonemes → a spectrum for each 12.5 ms
//! - [`vocoder`]: spectra → samples
//!
//! Source: `hibari-tts` 0.2.1.

mod vocoder;

use misaki_rs::Language;
use ort::inputs;
use ort::session::{Session, SessionOutputs};
use ort::value::Tensor;

use super::phonemes::{Phonemizer, between_silence};
use crate::files::InstalledModel;
use crate::onnx::{ModelError, session};
use vocoder::{Spectra, Vocoder};

/// Phonemes that are spoken at once.
const PHONEMES_MAX: usize = 400;

pub struct Hibari {
    session: Session,
    phonemes: Phonemizer,
    vocoder: Vocoder,
}

impl Hibari {
    /// Loads it, with the dictionary.
    pub fn load(found: &InstalledModel) -> Result<Self, ModelError> {
        Ok(Self {
            session: session(&found.runtime, &found.file("hibari.onnx"))?,
            phonemes: Phonemizer::load(found, Language::EnglishUS)?,
            vocoder: Vocoder::new(),
        })
    }

    /// A sentence as samples at [`SPOKEN_HZ`](super::sound::SPOKEN_HZ). `speed` 1 is normal.
    pub fn say(&mut self, sentence: &str, speed: f32) -> Result<Vec<f32>, ModelError> {
        let phonemes = self.phonemes.of(sentence)?;
        let mut samples = Vec::new();
        for some in phonemes.chunks(PHONEMES_MAX) {
            let said = self
                .run(some, speed)
                .map_err(|error| ModelError::Run(error.to_string()))?;
            samples.extend(said);
        }
        Ok(samples)
    }

    fn run(&mut self, phonemes: &[i64], speed: f32) -> Result<Vec<f32>, ort::Error> {
        let numbers = between_silence(phonemes);
        let outputs = self.session.run(inputs![
            "ids" => Tensor::from_array(([1_usize, numbers.len()], numbers))?,
            "speed" => Tensor::from_array(([1_usize], vec![speed]))?,
        ])?;
        let spectra = Spectra {
            harmonic: numbers_of(&outputs, "lh")?,
            turn: numbers_of(&outputs, "theta")?,
            noise: numbers_of(&outputs, "ln")?,
            rest: numbers_of(&outputs, "lr")?,
            rest_phase: numbers_of(&outputs, "phi")?,
            pitch_hz: numbers_of(&outputs, "f0")?,
        };
        Ok(self.vocoder.samples(&spectra))
    }
}

fn numbers_of<'o>(outputs: &'o SessionOutputs<'_>, name: &str) -> Result<&'o [f32], ort::Error> {
    let output = outputs
        .get(name)
        .ok_or_else(|| ort::Error::new(format!("the output `{name}` is missing")))?;
    Ok(output.try_extract_tensor::<f32>()?.1)
}
