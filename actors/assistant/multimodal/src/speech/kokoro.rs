//! Kokoro: text → speech, English, with natural voices. Generating takes once or twice the length of the speech, so it
//! is used only on request. Blocking.
//!
//! A voice is a table of styles: a row for each number of phonemes, as people speak long sentences otherwise than short
//! ones.
//!
//! Source: `hexgrad/Kokoro-82M`, converted by the ONNX Community.

use misaki_rs::Language;
use ort::inputs;
use ort::session::Session;
use ort::value::Tensor;
use serde::{Deserialize, Serialize};
use strum::{Display, EnumIter, EnumString, VariantNames};

use super::phonemes::{Phonemizer, between_silence};
use crate::files::{InstalledModel, KOKORO};
use crate::onnx::{ModelError, read, session};

/// Phonemes that are spoken at once. The model could take 510, but needs memory for each: 650 MB with these.
const PHONEMES_MAX: usize = 300;
/// Numbers of a style.
const STYLE: usize = 256;
const NUMBER_BYTES: usize = size_of::<f32>();
/// What stands between words.
const SPACE: char = ' ';

/// Who speaks, by the names that Kokoro's publisher gives.
#[derive(
    Debug,
    Clone,
    Copy,
    Default,
    PartialEq,
    Eq,
    Display,
    EnumIter,
    EnumString,
    VariantNames,
    Serialize,
    Deserialize,
)]
#[strum(serialize_all = "snake_case")]
pub enum Voice {
    /// A woman from America.
    #[default]
    AfHeart,
    AfBella,
    /// A man from America.
    AmMichael,
    /// A woman from Britain.
    BfEmma,
    /// A man from Britain.
    BmGeorge,
}

impl Voice {
    fn accent(self) -> Language {
        match self {
            Self::AfHeart | Self::AfBella | Self::AmMichael => Language::EnglishUS,
            Self::BfEmma | Self::BmGeorge => Language::EnglishGB,
        }
    }

    /// Where its styles are, in the model's folder.
    fn file(self) -> String {
        format!("voices/{self}.bin")
    }
}

/// The loaded model: 92 MB of files.
pub struct Kokoro {
    session: Session,
    found: InstalledModel,
    american: Option<Phonemizer>,
    british: Option<Phonemizer>,
}

impl Kokoro {
    /// Loads the model. Dictionaries and voices are read when they are first used.
    pub fn load(found: &InstalledModel) -> Result<Self, ModelError> {
        Ok(Self {
            session: session(&found.runtime, &found.file(KOKORO.files[0]))?,
            found: found.clone(),
            american: None,
            british: None,
        })
    }

    /// A sentence as samples at [`SPOKEN_HZ`](super::sound::SPOKEN_HZ). `speed` 1 is normal.
    pub fn say(&mut self, sentence: &str, voice: Voice, speed: f32) -> Result<Vec<f32>, ModelError> {
        let reader = self.reader(voice.accent())?;
        let phonemes = reader.of(sentence)?;
        let space = reader.number(SPACE);
        let path = self.found.file(&voice.file());
        let styles = read(&path)?;
        let mut samples = Vec::new();
        for some in pieces(&phonemes, space, PHONEMES_MAX) {
            let style = style(&styles, some.len()).ok_or_else(|| ModelError::File {
                path: path.clone(),
                reason: "the file is incomplete".to_owned(),
            })?;
            let said = self.run(some, style, speed);
            samples.extend(said.map_err(|error| ModelError::Run(error.to_string()))?);
        }
        Ok(samples)
    }

    fn reader(&mut self, accent: Language) -> Result<&Phonemizer, ModelError> {
        let reader = match accent {
            Language::EnglishUS => &mut self.american,
            Language::EnglishGB => &mut self.british,
        };
        match reader {
            Some(reader) => Ok(reader),
            none => Ok(none.insert(Phonemizer::load(&self.found, accent)?)),
        }
    }

    fn run(&mut self, phonemes: &[i64], style: Vec<f32>, speed: f32) -> Result<Vec<f32>, ort::Error> {
        let numbers = between_silence(phonemes);
        let outputs = self.session.run(inputs![
            "input_ids" => Tensor::from_array(([1_usize, numbers.len()], numbers))?,
            "style" => Tensor::from_array(([1_usize, STYLE], style))?,
            "speed" => Tensor::from_array(([1_usize], vec![speed]))?,
        ])?;
        let sound = outputs
            .get("waveform")
            .ok_or_else(|| ort::Error::new("the output `waveform` is missing"))?;
        Ok(sound.try_extract_tensor::<f32>()?.1.to_vec())
    }
}

/// The style for so many phonemes, or for the most there is one for; nothing when the file is cut off.
fn style(styles: &[u8], phonemes: usize) -> Option<Vec<f32>> {
    let row = STYLE * NUMBER_BYTES;
    let last = (styles.len() / row).checked_sub(1)?;
    let (numbers, _) = styles[phonemes.min(last) * row..][..row].as_chunks::<NUMBER_BYTES>();
    Some(numbers.iter().map(|number| f32::from_le_bytes(*number)).collect())
}

/// Parts of at most so many phonemes, between words where that is possible.
fn pieces(phonemes: &[i64], space: Option<i64>, phonemes_max: usize) -> Vec<&[i64]> {
    let mut pieces = Vec::new();
    let mut rest = phonemes;
    while rest.len() > phonemes_max {
        let last_space = rest[..phonemes_max]
            .iter()
            .rposition(|phoneme| Some(*phoneme) == space);
        let (piece, after) = rest.split_at(last_space.map_or(phonemes_max, |space| space + 1));
        pieces.push(piece);
        rest = after;
    }
    pieces.extend(Some(rest).filter(|rest| !rest.is_empty()));
    pieces
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use strum::IntoEnumIterator;

    use super::*;

    #[test]
    fn long_texts_are_said_word_by_word_and_nothing_is_left_out() {
        let words = [1, 2, 0, 3, 4, 5, 0, 6, 7];
        assert_eq!(
            pieces(&words, Some(0), 4),
            [&words[..3], &words[3..7], &words[7..]]
        );
        assert_eq!(pieces(&words, None, 4), [&words[..4], &words[4..8], &words[8..]]);
        assert_eq!(pieces(&words, Some(0), 9), [&words[..]]);
        assert!(pieces(&[], Some(0), 4).is_empty());
    }

    #[test]
    fn a_style_is_that_of_the_number_of_phonemes() {
        let row = |number: f32| [number; STYLE].map(f32::to_le_bytes).concat();
        let styles = [row(0.5), row(1.5)].concat();
        for (phonemes, right) in [(0, 0.5), (1, 1.5), (9, 1.5)] {
            assert_eq!(style(&styles, phonemes).unwrap(), [right; STYLE]);
        }
        assert_eq!(style(&styles[..9], 0), None);
    }

    #[test]
    fn every_voice_has_its_file() {
        for voice in Voice::iter() {
            assert!(KOKORO.files.contains(&voice.file().as_str()), "{voice}");
            assert_eq!(voice.to_string().parse(), Ok(voice));
        }
    }
}
