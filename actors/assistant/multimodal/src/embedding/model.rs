//! The node's own models in ONNX Runtime: texts in, vectors of length 1 out. Blocking.
//!
//! fastembed runs both: a text's vector is the mean of what its tokens mean. The model for English comes as an ONNX file, the one
//! for many languages as weights.

use fastembed::{InitOptionsUserDefined, Pooling, TextEmbedding, TokenizerFiles, UserDefinedEmbeddingModel};
use ort::ep::CPU;
use troupe_protocol::openai::chat::tokens_of;

use crate::embedding::vector::{Embed, Vector};
use crate::files::{InstalledModel, MINILM, MULTILINGUAL_MINILM, ModelRequirement};
use crate::network::ANY;
use crate::network::bert::BertConfig;
use crate::network::published::PublishedModel;
use crate::onnx::{ModelError, guarded, load, read};

/// Most texts that go through the model together.
pub(super) const BATCH_TEXTS_MAX: usize = 16;
/// Most tokens that do, about: those of two passages of a document. More is not faster, takes more memory, and makes a question
/// wait longer.
const BATCH_TOKENS_MAX: u64 = 320;
/// Tokens of a text that are read.
const TOKENS_MAX: usize = 256;

/// Which models of its own a node has for this.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum OwnModel {
    /// MiniLM-L6-v2.
    #[default]
    English,
    /// MiniLM-L12-v2 for fifty languages, of which each finds the others (Reimers and Gurevych, "Making Monolingual Sentence
    /// Embeddings Multilingual", 2020). It takes twice as long, and 400 MB more of memory: half of that for its 250,000 words.
    Multilingual,
}

impl OwnModel {
    pub const ALL: [Self; 2] = [Self::English, Self::Multilingual];

    pub const fn wanted(self) -> ModelRequirement {
        match self {
            Self::English => MINILM,
            Self::Multilingual => MULTILINGUAL_MINILM,
        }
    }

    /// What settings and clients call it.
    pub const fn name(self) -> &'static str {
        self.wanted().folder
    }
}

pub struct EmbeddingModel {
    own: OwnModel,
    model: TextEmbedding,
}

impl EmbeddingModel {
    /// Loads the runtime (once in a process) and the model: some 0.2 s and 80 MB for English.
    pub fn load(own: OwnModel, found: &InstalledModel) -> Result<Self, ModelError> {
        let definition = match own {
            OwnModel::English => english(found)?,
            OwnModel::Multilingual => multilingual(found)?,
        };
        let model = load(&found.runtime, &found.folder, |environment| {
            let options = InitOptionsUserDefined::new()
                .with_environment(environment)
                // Without an arena, which would keep for ever what the longest texts once took: 250 MB.
                .with_execution_providers(vec![CPU::default().build()])
                .with_max_length(TOKENS_MAX);
            TextEmbedding::try_new_from_user_defined(definition.with_pooling(Pooling::Mean), options)
        })?;
        Ok(Self { own, model })
    }

    /// The vectors of the first of these texts: as many as go through the model together.
    pub fn embed_first(&mut self, texts: &[String]) -> Result<Vec<Vector>, ModelError> {
        let batch = &texts[..batch_size(texts)];
        let vectors = guarded(|| self.model.embed(batch, Some(BATCH_TEXTS_MAX))).map_err(ModelError::Run)?;
        if vectors.len() != batch.len() {
            let reason = format!(
                "the model returned {} vectors for {} texts",
                vectors.len(),
                batch.len()
            );
            return Err(ModelError::Run(reason));
        }
        Ok(vectors.into_iter().map(Vector::from).collect())
    }

    /// The vectors of these texts, in their order.
    pub fn embed(&mut self, texts: &[String]) -> Result<Vec<Vector>, ModelError> {
        let mut vectors = Vec::with_capacity(texts.len());
        while vectors.len() < texts.len() {
            vectors.extend(self.embed_first(&texts[vectors.len()..])?);
        }
        Ok(vectors)
    }
}

fn english(found: &InstalledModel) -> Result<UserDefinedEmbeddingModel, ModelError> {
    let tokenizer_files = TokenizerFiles {
        tokenizer_file: read(&found.file("tokenizer.json"))?,
        config_file: read(&found.file("config.json"))?,
        special_tokens_map_file: read(&found.file("special_tokens_map.json"))?,
        tokenizer_config_file: read(&found.file("tokenizer_config.json"))?,
    };
    let file = read(&found.file("model.onnx"))?;
    Ok(UserDefinedEmbeddingModel::new(file, tokenizer_files))
}

fn multilingual(found: &InstalledModel) -> Result<UserDefinedEmbeddingModel, ModelError> {
    let published = PublishedModel::<BertConfig>::read(found)?;
    let file = published.onnx_file(|network| {
        let tokens = network.bert(published.config)?;
        network.output("last_hidden_state", &tokens, &[ANY, ANY, ANY]);
        Ok(())
    })?;
    Ok(UserDefinedEmbeddingModel::new(file, published.tokenizer_files()?))
}

/// How many of these texts go through the model together; one at least. It fills all of a batch up to the longest.
fn batch_size(texts: &[String]) -> usize {
    let mut longest = 0;
    let fits = |(before, text): &(usize, &String)| {
        longest = longest.max(tokens_of(text.len() as u64).min(TOKENS_MAX as u64));
        (*before as u64 + 1) * longest <= BATCH_TOKENS_MAX
    };
    let first = texts.iter().take(BATCH_TEXTS_MAX).enumerate();
    first.take_while(fits).count()
}

impl Embed for EmbeddingModel {
    fn embed(&mut self, texts: &[String]) -> Result<Vec<Vector>, String> {
        EmbeddingModel::embed(self, texts).map_err(|error| error.to_string())
    }

    fn knows_languages(&self) -> bool {
        self.own == OwnModel::Multilingual
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_texts_are_fewer_at_a_time() {
        let size = |lengths: &[usize]| {
            let texts: Vec<String> = lengths.iter().map(|length| "x".repeat(*length)).collect();
            batch_size(&texts)
        };
        assert_eq!(size(&[]), 0);
        assert_eq!(size(&[40; 20]), 16);
        assert_eq!(size(&[100_000; 3]), 1);
        assert_eq!(size(&[40, 40, 40, 600, 600]), 3);
        assert_eq!(size(&[600, 600, 40]), 2);
    }
}
