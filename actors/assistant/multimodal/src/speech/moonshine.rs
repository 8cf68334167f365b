//! Moonshine: speech → text, English. Blocking.
//!
//! The encoder listens to all of a sound, the decoder writes a token at a time. What it has computed of the sound and of
//! the tokens before is given back to it (the KV cache): of the sound once, of the tokens with each step.
//!
//! Source: Jeffries et al., "Moonshine: Speech Recognition for Live Transcription and Voice Commands" (2024), and
//! `useful-moonshine-onnx`.

use std::borrow::Cow;

use ort::inputs;
use ort::session::{Session, SessionInputValue};
use ort::value::{DynValue, Tensor};

use super::sound::HEARD_HZ;
use crate::files::{InstalledModel, MOONSHINE};
use crate::onnx::{ModelError, read, session};

const LAYERS: usize = 6;
const HEADS: usize = 8;
const HEAD_NUMBERS: usize = 36;
const START: i64 = 1;
const END: i64 = 2;
/// What people say in a second has fewer tokens than this; a model that writes more repeats itself.
const TOKENS_PER_SECOND_MAX: f32 = 6.5;
/// Shorter sounds are none that anything can be said in, and break the model's filters.
const SAMPLES_MIN: usize = HEARD_HZ as usize / 10;

/// The loaded model: 43 MB of files, some 150 MB of memory.
pub struct Moonshine {
    encoder: Session,
    decoder: Session,
    /// Of each layer: keys and values of what was written, then those of what was heard.
    cache_names: Vec<(String, String)>,
    tokens: Tokens,
}

impl Moonshine {
    pub fn load(found: &InstalledModel) -> Result<Self, ModelError> {
        let [encoder, decoder, tokens] = [0, 1, 2].map(|file| found.file(MOONSHINE.files[file]));
        let of_layer = |layer: usize| {
            let parts = ["decoder.key", "decoder.value", "encoder.key", "encoder.value"];
            parts.map(|part| {
                (
                    format!("past_key_values.{layer}.{part}"),
                    format!("present.{layer}.{part}"),
                )
            })
        };
        Ok(Self {
            encoder: session(&found.runtime, &encoder)?,
            decoder: session(&found.runtime, &decoder)?,
            cache_names: (0..LAYERS).flat_map(of_layer).collect(),
            tokens: Tokens::of(&read(&tokens)?).ok_or_else(|| ModelError::File {
                path: tokens,
                reason: "the file is incomplete".to_owned(),
            })?,
        })
    }

    /// What is said in up to 30 s of sound.
    pub fn write_down(&mut self, samples: &[f32]) -> Result<String, ModelError> {
        if samples.len() < SAMPLES_MIN {
            return Ok(String::new());
        }
        let tokens = self
            .tokens_of(samples)
            .map_err(|error| ModelError::Run(error.to_string()))?;
        Ok(self.tokens.text(&tokens))
    }

    fn tokens_of(&mut self, samples: &[f32]) -> Result<Vec<i64>, ort::Error> {
        let length = samples.len();
        let mask = Tensor::from_array(([1, length], vec![1_i64; length]))?;
        let sound = Tensor::from_array(([1, length], samples.to_vec()))?;
        let mut heard = self
            .encoder
            .run(inputs!["input_values" => sound, "attention_mask" => &mask])?;
        let Some(heard) = heard.remove("last_hidden_state") else {
            return Err(ort::Error::new(
                "the output `last_hidden_state` of the encoder is missing",
            ));
        };
        let tokens_max = (length as f32 / HEARD_HZ as f32 * TOKENS_PER_SECOND_MAX).ceil() as usize + 4;
        let mut cache = (0..self.cache_names.len())
            .map(|_| nothing())
            .collect::<Result<Vec<_>, _>>()?;
        let mut tokens = Vec::new();
        let mut last = START;
        while tokens.len() < tokens_max {
            let is_first = tokens.is_empty();
            let mut given: Vec<(Cow<'_, str>, SessionInputValue<'_>)> = inputs![
                "input_ids" => Tensor::from_array(([1_usize, 1], vec![last]))?,
                "encoder_hidden_states" => &heard,
                "encoder_attention_mask" => &mask,
                "use_cache_branch" => Tensor::from_array(([1_usize], vec![!is_first]))?,
            ];
            let cached = self.cache_names.iter().zip(&cache);
            given.extend(cached.map(|((past, _), value)| (past.as_str().into(), value.into())));
            let mut written = self.decoder.run(given)?;
            last = most_likely(written["logits"].try_extract_tensor::<f32>()?.1);
            if last == END {
                break;
            }
            tokens.push(last);
            for (place, (past, present)) in self.cache_names.iter().enumerate() {
                if (is_first || past.contains(".decoder."))
                    && let Some(value) = written.remove(present)
                {
                    cache[place] = value;
                }
            }
        }
        Ok(tokens)
    }
}

/// The cache of one layer before anything was written.
fn nothing() -> Result<DynValue, ort::Error> {
    let empty = Tensor::from_array(([0_usize, HEADS, 1, HEAD_NUMBERS], Vec::<f32>::new()))?;
    Ok(empty.into_dyn())
}

fn most_likely(logits: &[f32]) -> i64 {
    let best = logits.iter().enumerate().max_by(|a, b| a.1.total_cmp(b.1));
    best.map_or(END, |(token, _)| token as i64)
}

/// What each token stands for.
struct Tokens(Vec<Vec<u8>>);

impl Tokens {
    /// Reads `tokenizer.bin`: each token's length, in one byte, or in two (seven bits, then the rest) from 128 on, and its
    /// bytes.
    fn of(file: &[u8]) -> Option<Self> {
        let mut tokens = Vec::new();
        let mut rest = file;
        while let Some((first, after)) = rest.split_first() {
            let (length, after) = match usize::from(*first) {
                short @ ..128 => (short, after),
                low => {
                    let (high, after) = after.split_first()?;
                    (usize::from(*high) * 128 + low - 128, after)
                }
            };
            let (token, after) = after.split_at_checked(length)?;
            tokens.push(token.to_vec());
            rest = after;
        }
        Some(Self(tokens))
    }

    fn text(&self, tokens: &[i64]) -> String {
        let known = tokens
            .iter()
            .filter_map(|token| self.0.get(usize::try_from(*token).ok()?));
        // Others are signs of the model, such as `<s>` and `<<ST_7>>`.
        let said =
            known.filter(|token| !(token.len() > 2 && token.starts_with(b"<") && token.ends_with(b">")));
        let bytes: Vec<u8> = said.flatten().copied().collect();
        String::from_utf8_lossy(&bytes)
            .replace('\u{2581}', " ")
            .trim()
            .to_owned()
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn tokens_are_read_and_put_together() {
        let mut file = Vec::new();
        let long = "x".repeat(200);
        for token in [
            "<unk>",
            "<s>",
            "</s>",
            "\u{2581}It",
            "'",
            "s",
            "\u{2581}noon",
            &long,
        ] {
            if token.len() >= 128 {
                file.push((token.len() % 128 + 128) as u8);
                file.push((token.len() / 128) as u8);
            } else {
                file.push(token.len() as u8);
            }
            file.extend(token.as_bytes());
        }
        let tokens = Tokens::of(&file).unwrap();
        assert_eq!(tokens.text(&[1, 3, 4, 5, 6, 2, 99, -1]), "It's noon");
        assert_eq!(tokens.text(&[7]), long);
        assert!(Tokens::of(&file[..file.len() - 1]).is_none());
    }
}
