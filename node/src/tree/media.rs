//! Speech, vision and embeddings, and the download of their models.

use std::path::{Path, PathBuf};

use troupe_config::{Config, read_key_file};
use troupe_multimodal::embedding::{self, Embedder};
use troupe_multimodal::endpoint::EndpointAddress;
use troupe_multimodal::endpoint::usage::Prices;
use troupe_multimodal::files::{folder_to_fill, folders_to_search};
use troupe_multimodal::models::{ModelSettings, Models};
use troupe_multimodal::pool::ModelPool;
use troupe_multimodal::speech::{self, Speech};
use troupe_multimodal::vision::{self, Vision};

use super::StartError;

/// Speech recognition and output: the local models, and the endpoint if one is configured.
pub fn speech(config: &Config, pool: &ModelPool) -> Result<Speech, StartError> {
    let speech = &config.speech;
    let endpoint = match speech.url.get() {
        None => None,
        Some(base_url) => Some(speech::endpoint::EndpointSettings {
            address: EndpointAddress {
                base_url,
                api_key: read_key_file("speech.key_file", &speech.key_file)?,
                timeout: speech.timeout_ms.millis(),
                prices: Prices::default(), // sound has prices of its own
            },
            transcription_model: speech.transcription_model.clone(),
            speech_model: speech.speech_model.clone(),
            voice: speech.voice.clone(),
            transcription_price: speech.transcription_price.get(),
            speech_price: speech.speech_price.get(),
        }),
    };
    // Other names are those of an endpoint.
    let usual = speech.voice.parse().ok();
    let language = speech.language.get();
    Speech::new(pool, endpoint, usual, language).map_err(|error| StartError::Tree(error.to_string()))
}

pub fn vision(config: &Config, pool: &ModelPool) -> Result<Vision, StartError> {
    let screen_reader = Vision::new(pool);
    let vision = &config.vision;
    let Some(base_url) = vision.url.get() else {
        return Ok(screen_reader);
    };
    let endpoint = vision::endpoint::EndpointSettings {
        address: EndpointAddress {
            base_url,
            api_key: read_key_file("vision.key_file", &vision.key_file)?,
            timeout: vision.timeout_ms.millis(),
            prices: Prices {
                input: vision.input_price.get(),
                cached_input: None,
                output: vision.output_price.get(),
            },
        },
        model: vision.model.clone(),
        reads: vision.reads,
    };
    screen_reader
        .with_endpoint(endpoint)
        .map_err(|error| StartError::Tree(error.to_string()))
}

/// Embeddings: the endpoint if one is configured, else the local model.
pub fn embedder(config: &Config, pool: &ModelPool) -> Result<Embedder, StartError> {
    let settings = &config.embedding;
    let Some(base_url) = settings.url.get() else {
        let model = settings.own_model().map_err(StartError::Tree)?;
        return Ok(Embedder::start(model, pool));
    };
    let endpoint = embedding::endpoint::EndpointSettings {
        address: EndpointAddress {
            base_url,
            api_key: read_key_file("embedding.key_file", &settings.key_file)?,
            timeout: settings.timeout_ms.millis(),
            prices: Prices {
                input: settings.price.get(),
                cached_input: None,
                output: 0.0,
            },
        },
        model: settings.model.clone(),
        query_prefix: settings.query_prefix.clone(),
        document_prefix: settings.document_prefix.clone(),
    };
    Embedder::at_endpoint(endpoint).map_err(|error| StartError::Tree(error.to_string()))
}

/// The models for all of these purposes, on a machine with this data folder.
pub fn models(config: &Config, data: &Path) -> Models {
    let setting = model_folder(config);
    let list = Some(config.models.list_file.as_str()).filter(|file| !file.is_empty());
    Models::new(ModelSettings {
        folders: model_folders(config, data),
        target: folder_to_fill(setting, data),
        mirror: config.models.mirror_url.get(),
        list: list.map(PathBuf::from),
    })
}

/// The folders that are searched for models, on a machine with this data folder.
pub fn model_folders(config: &Config, data: &Path) -> Vec<PathBuf> {
    folders_to_search(model_folder(config), data)
}

fn model_folder(config: &Config) -> Option<&Path> {
    let folder = Some(config.router.model_dir.as_str()).filter(|folder| !folder.is_empty());
    folder.map(Path::new)
}
