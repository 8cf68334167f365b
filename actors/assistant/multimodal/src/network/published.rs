//! A model as its publisher has it: weights, what they are, and how texts become tokens.

use std::io;

use fastembed::TokenizerFiles;
use ort::session::Session;
use serde::de::DeserializeOwned;
use tokenizers::Tokenizer;

use super::GraphBuilder;
use super::weights::Weights;
use crate::files::{CONFIG, InstalledModel, TOKENIZER, WEIGHTS};
use crate::onnx::{ModelError, guarded, load, read};

/// What was read of its files.
pub struct PublishedModel<Config> {
    found: InstalledModel,
    /// What the weights are.
    pub config: Config,
}

impl<Config: DeserializeOwned> PublishedModel<Config> {
    /// Reads its configuration.
    pub fn read(found: &InstalledModel) -> Result<Self, ModelError> {
        let config = serde_json::from_slice(&read(&found.file(CONFIG))?);
        Ok(Self {
            config: config.map_err(|error| unusable(found, CONFIG, &error.to_string()))?,
            found: found.clone(),
        })
    }

    /// How texts become tokens, and tokens texts.
    pub fn tokenizer(&self) -> Result<Tokenizer, ModelError> {
        let tokens = read(&self.found.file(TOKENIZER))?;
        let tokenizer = guarded(|| Tokenizer::from_bytes(&tokens));
        tokenizer.map_err(|reason| self.wrong_tokens(&reason))
    }

    /// The tokenizer for fastembed, which takes the rest of its configuration from `config.json` and the caller's options.
    pub fn tokenizer_files(&self) -> Result<TokenizerFiles, ModelError> {
        Ok(TokenizerFiles {
            tokenizer_file: read(&self.found.file(TOKENIZER))?,
            config_file: read(&self.found.file(CONFIG))?,
            special_tokens_map_file: b"{}".to_vec(),
            // The name is only a label: `config.json` has the id of the token.
            tokenizer_config_file: br#"{"model_max_length": 512, "pad_token": "[PAD]"}"#.to_vec(),
        })
    }

    /// The ONNX file of the network that is put together like this.
    pub fn onnx_file(
        &self,
        put_together: impl FnOnce(&mut GraphBuilder<'_>) -> io::Result<()>,
    ) -> Result<Vec<u8>, ModelError> {
        let file = guarded(|| {
            let weights = Weights::open(&self.found.file(WEIGHTS))?;
            let mut network = GraphBuilder::new(&weights);
            put_together(&mut network).map(|()| network.into_file())
        });
        file.map_err(|reason| unusable(&self.found, WEIGHTS, &reason))
    }

    /// The same network, ready to run.
    pub fn network(
        &self,
        put_together: impl FnOnce(&mut GraphBuilder<'_>) -> io::Result<()>,
    ) -> Result<Session, ModelError> {
        let file = self.onnx_file(put_together)?;
        load(&self.found.runtime, &self.found.file(WEIGHTS), |environment| {
            Session::builder(&environment)?.commit_from_memory(&file)
        })
    }

    /// That its tokens are not those that are needed.
    pub fn wrong_tokens(&self, reason: &str) -> ModelError {
        unusable(&self.found, TOKENIZER, reason)
    }
}

fn unusable(found: &InstalledModel, file: &str, reason: &str) -> ModelError {
    ModelError::File {
        path: found.file(file),
        reason: reason.to_owned(),
    }
}
