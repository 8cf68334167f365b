//! Text → phonemes: by a dictionary that knows parts of speech (misaki), and for words it does not have by a small model.
//! Both voices were taught the same alphabet, that of Kokoro.

use std::collections::HashMap;

use misaki_rs::fallback::FallbackError;
use misaki_rs::{Fallback, G2P, Language};
use ort::inputs;
use ort::session::Session;
use ort::value::Tensor;
use parking_lot::Mutex;
use serde::Deserialize;

use crate::files::InstalledModel;
use crate::onnx::{ModelError, guarded, read, session};

/// The number of the phoneme that is none.
const SILENCE: i64 = 0;

/// Reads text aloud, silently.
pub struct Phonemizer {
    dictionary: G2P,
    /// The voices' number of each phoneme.
    numbers: HashMap<char, i64>,
}

impl Phonemizer {
    /// Loads dictionary and model: some 0.2 s.
    pub fn load(found: &InstalledModel, accent: Language) -> Result<Self, ModelError> {
        let alphabet = found.file("vocab.json");
        let numbers = serde_json::from_slice(&read(&alphabet)?).map_err(|error| ModelError::File {
            path: alphabet,
            reason: error.to_string(),
        })?;
        let unknown = UnknownWords::load(found)?;
        let mut dictionary = G2P::with_fallback(accent, Some(Box::new(unknown)));
        dictionary.unk = String::new();
        Ok(Self { dictionary, numbers })
    }

    /// The phonemes of a sentence, as numbers.
    pub fn of(&self, sentence: &str) -> Result<Vec<i64>, ModelError> {
        // `[word](/phonemes/)` has a meaning there that it does not have in an answer.
        let plain = sentence.replace(['[', ']'], " ");
        let (phonemes, _) = guarded(|| self.dictionary.g2p(&plain)).map_err(ModelError::Run)?;
        Ok(phonemes
            .chars()
            .filter_map(|phoneme| self.number(phoneme))
            .collect())
    }

    /// The number of a phoneme, if the voices know it.
    pub fn number(&self, phoneme: char) -> Option<i64> {
        self.numbers.get(&phoneme).copied()
    }
}

/// With the silence that a voice wants at both ends.
pub fn between_silence(phonemes: &[i64]) -> Vec<i64> {
    let mut numbers = Vec::with_capacity(phonemes.len() + 2);
    numbers.push(SILENCE);
    numbers.extend(phonemes);
    numbers.push(SILENCE);
    numbers
}

/// Words that are in no dictionary, letter by letter.
struct UnknownWords {
    session: Mutex<Session>,
    letters: HashMap<char, i64>,
    phonemes: Vec<char>,
    letters_max: usize,
}

#[derive(Deserialize)]
struct Alphabets {
    #[serde(rename = "in")]
    letters: Vec<char>,
    #[serde(rename = "out")]
    phonemes: Vec<char>,
    #[serde(rename = "maxlen")]
    letters_max: usize,
}

impl UnknownWords {
    fn load(found: &InstalledModel) -> Result<Self, ModelError> {
        let path = found.file("oov.json");
        let alphabets: Alphabets =
            serde_json::from_slice(&read(&path)?).map_err(|error| ModelError::File {
                path,
                reason: error.to_string(),
            })?;
        Ok(Self {
            session: Mutex::new(session(&found.runtime, &found.file("oov.onnx"))?),
            letters: alphabets.letters.into_iter().zip(1..).collect(),
            phonemes: alphabets.phonemes,
            letters_max: alphabets.letters_max,
        })
    }

    fn read(&self, word: &str) -> Result<String, ort::Error> {
        let letters = word
            .chars()
            .filter_map(|letter| self.letters.get(&letter).copied());
        let letters: Vec<i64> = letters.take(self.letters_max).collect();
        if letters.is_empty() {
            return Ok(String::new());
        }
        let mut session = self.session.lock();
        let outputs =
            session.run(inputs!["chars" => Tensor::from_array(([1_usize, letters.len()], letters))?])?;
        let (_, found) = outputs[0].try_extract_tensor::<i64>()?;
        // What is repeated is one, and 0 stands between two of the same.
        let mut phonemes = String::new();
        let mut before = 0;
        for number in found {
            if *number != before && *number > 0 {
                phonemes.extend(self.phonemes.get(*number as usize - 1));
            }
            before = *number;
        }
        Ok(phonemes)
    }
}

impl Fallback for UnknownWords {
    fn phonemize(&self, word: &str) -> Result<String, FallbackError> {
        let unread = |_| FallbackError::NoPhonemes {
            word: word.to_owned(),
        };
        self.read(word).map_err(unread)
    }
}
