//! Whisper: speech → text, in 99 languages. Blocking.
//!
//! The encoder listens to a sound once; the decoder writes a token at a time, and is given back what it has computed of those
//! before. Its first tokens say what is wanted of it: the language, which it guesses itself where none is known.
//!
//! Source: Radford et al., "Robust Speech Recognition via Large-Scale Weak Supervision" (2022). Any size will do that OpenAI
//! publishes for Transformers with weights of 32 bits: all up to `medium`.
//!
//! # Layout
//! - [`mel`]: samples → what the encoder hears; `network`: encoder and decoder

pub mod mel;
mod network;

use std::borrow::Cow;

use ort::inputs;
use ort::session::{Session, SessionInputValue};
use ort::value::{DynValue, Tensor};
use serde::{Deserialize, Serialize};
use tokenizers::Tokenizer;

use super::language::Language;
use super::sound::HEARD_HZ;
use crate::files::InstalledModel;
use crate::network::published::PublishedModel;
use crate::onnx::ModelError;
use crate::worker::IsWanted;
use mel::Mel;
use network::{Config, KeyValueCache};

/// What people say in a second has fewer tokens than this, also in Georgian, where a letter may take three; a model that writes more
/// repeats itself.
const TOKENS_PER_SECOND_MAX: f32 = 50.0;
/// The decoder has 448 places, of which the first say what is wanted.
const TOKENS_MAX: usize = 444;

/// Beginnings of remarks that are not speech.
const REMARKS: [char; 4] = ['(', '[', '{', '*'];

/// The loaded model: for `whisper-base` 290 MB of files, some 150 MB of memory.
pub struct Whisper {
    encoder: Session,
    decoder: Session,
    config: Config,
    mel: Mel,
    tokenizer: Tokenizer,
    signs: SpecialTokens,
    /// Whether each token may be part of speech. Tokens that begin a remark, such as "(music)", may not.
    is_said: Vec<bool>,
}

/// What was said, and in which language.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DecodedSpeech {
    pub text: String,
    pub language: Option<Language>,
}

impl Whisper {
    pub fn load(found: &InstalledModel) -> Result<Self, ModelError> {
        let published = PublishedModel::<Config>::read(found)?;
        let config = published.config;
        let tokenizer = published.tokenizer()?;
        let signs = SpecialTokens::of(&tokenizer)
            .ok_or_else(|| published.wrong_tokens("the tokenizer lacks Whisper's special tokens"))?;
        let is_said = |token: u32| {
            let text = tokenizer.id_to_token(token).unwrap_or_default();
            !text.contains(REMARKS)
        };
        Ok(Self {
            encoder: published.network(|network| network::encoder(network, config))?,
            decoder: published.network(|network| network::decoder(network, config))?,
            config,
            mel: Mel::new(config.num_mel_bins),
            signs,
            is_said: (0..signs.end).map(is_said).collect(),
            tokenizer,
        })
    }

    /// What is said in up to 30 s of sound. Without a language, or with one that it does not know, the model guesses it.
    pub fn write_down(
        &mut self,
        samples: &[f32],
        language: Option<&Language>,
        is_wanted: IsWanted<'_>,
    ) -> Result<DecodedSpeech, ModelError> {
        let failed = |error: ort::Error| ModelError::Run(error.to_string());
        let written = self.tokens_of(samples, language, is_wanted);
        let (tokens, language) = written.map_err(failed)?;
        let text = self.tokenizer.decode(&tokens, true);
        let text = text.map_err(|error| ModelError::Run(error.to_string()))?;
        let language = self.tokenizer.id_to_token(language);
        Ok(DecodedSpeech {
            text: text.trim().to_owned(),
            language: language.and_then(|sign| sign.trim_matches(['<', '|', '>']).parse().ok()),
        })
    }

    /// The tokens of what is said, and that of its language.
    fn tokens_of(
        &mut self,
        samples: &[f32],
        language: Option<&Language>,
        is_wanted: IsWanted<'_>,
    ) -> ort::Result<(Vec<u32>, u32)> {
        let mut writing = DecoderRun::of(self.listen(samples)?, self.config)?;
        let signs = self.signs;
        let heard = writing.next(&mut self.decoder, signs.start)?;
        let known = language.and_then(|language| self.tokenizer.token_to_id(&format!("<|{language}|>")));
        let language = known.unwrap_or_else(|| most_likely(&heard, |token| signs.is_language(token)));
        writing.next(&mut self.decoder, language)?;
        writing.next(&mut self.decoder, signs.transcribe)?;
        let seconds = samples.len() as f32 / HEARD_HZ as f32;
        let tokens_max = TOKENS_MAX.min((seconds * TOKENS_PER_SECOND_MAX).ceil() as usize);
        let mut tokens = Vec::new();
        let mut last = signs.no_timestamps;
        while tokens.len() < tokens_max {
            // Who speaks has another sentence read before this one is done.
            if !is_wanted() {
                return Err(ort::Error::new("cancelled"));
            }
            let scores = writing.next(&mut self.decoder, last)?;
            // The sound has speech, so the text may not be empty.
            let is_first = tokens.is_empty();
            last = most_likely(&scores, |token| match self.is_said.get(token as usize) {
                Some(is_said) => *is_said,
                None => token == signs.end && !is_first,
            });
            if last == signs.end {
                break;
            }
            tokens.push(last);
        }
        Ok((tokens, language))
    }

    /// What the decoder is to know of a sound, for each of its layers.
    fn listen(&mut self, samples: &[f32]) -> ort::Result<Vec<DynValue>> {
        let (heard, frames) = self.mel.of(samples);
        let sound = Tensor::from_array(([1, self.config.num_mel_bins, frames], heard))?;
        let mut outputs = self.encoder.run(inputs!["sound" => sound])?;
        let names = self.config.cache(KeyValueCache::Heard);
        let values = names.map(|name| outputs.remove(name));
        values
            .collect::<Option<Vec<_>>>()
            .ok_or_else(|| ort::Error::new("the output of the encoder has an unexpected format"))
    }
}

/// The decoder at work on one sound.
struct DecoderRun {
    heard: Vec<(String, DynValue)>,
    written: Vec<(String, String, DynValue)>,
    tokens: i64,
}

impl DecoderRun {
    fn of(heard: Vec<DynValue>, config: Config) -> ort::Result<Self> {
        let heads = config.decoder_heads();
        let nothing = || -> ort::Result<DynValue> {
            let empty = Tensor::from_array(([1, heads.count, 0, heads.numbers], Vec::<f32>::new()))?;
            Ok(empty.into_dyn())
        };
        let names = config
            .cache(KeyValueCache::Before)
            .zip(config.cache(KeyValueCache::After));
        Ok(Self {
            heard: config.cache(KeyValueCache::Heard).zip(heard).collect(),
            written: names
                .map(|(before, after)| Ok((before, after, nothing()?)))
                .collect::<ort::Result<_>>()?,
            tokens: 0,
        })
    }

    /// How likely each token comes after this one.
    fn next(&mut self, decoder: &mut Session, token: u32) -> ort::Result<Vec<f32>> {
        let mut given: Vec<(Cow<'_, str>, SessionInputValue<'_>)> = inputs![
            "token" => Tensor::from_array(([1_usize, 1], vec![i64::from(token)]))?,
            "place" => Tensor::from_array(([1_usize, 1], vec![self.tokens]))?,
        ];
        given.extend(
            self.heard
                .iter()
                .map(|(name, value)| (name.as_str().into(), value.into())),
        );
        let written = self.written.iter();
        given.extend(written.map(|(before, _, value)| (before.as_str().into(), value.into())));
        let mut outputs = decoder.run(given)?;
        let scores = outputs["scores"].try_extract_tensor::<f32>()?.1.to_vec();
        for (_, after, value) in &mut self.written {
            if let Some(new) = outputs.remove(&*after) {
                *value = new;
            }
        }
        self.tokens += 1;
        Ok(scores)
    }
}

fn most_likely(scores: &[f32], may: impl Fn(u32) -> bool) -> u32 {
    let allowed = (0..).zip(scores).filter(|(token, _)| may(*token));
    let best = allowed.max_by(|a, b| a.1.total_cmp(b.1));
    best.map_or(0, |(token, _)| token)
}

/// Tokens that are no text.
#[derive(Debug, Clone, Copy)]
struct SpecialTokens {
    end: u32,
    start: u32,
    translate: u32,
    transcribe: u32,
    no_timestamps: u32,
}

impl SpecialTokens {
    fn of(tokenizer: &Tokenizer) -> Option<Self> {
        let sign = |name: &str| tokenizer.token_to_id(&format!("<|{name}|>"));
        Some(Self {
            end: sign("endoftext")?,
            start: sign("startoftranscript")?,
            translate: sign("translate")?,
            transcribe: sign("transcribe")?,
            no_timestamps: sign("notimestamps")?,
        })
    }

    /// The languages lie between the start and what is to be done.
    fn is_language(self, token: u32) -> bool {
        (self.start + 1..self.translate).contains(&token)
    }
}
