//! Which models there are, and where their files come from: `catalog.json`, and what an operator adds in the same form.
//!
//! The catalogue credits each model's author and converter, and names its licence; `troupe model list` prints them. `minilm-l6-v2`,
//! `pp-ocrv6-small` and `kokoro` are downloaded from the third parties that converted them to ONNX. Maureese Williams distilled `hibari`
//! from Kokoro, and both voices need files from that one repository, `MMWilliams/hibari`.

use std::path::{Component, Path, PathBuf};

use serde::Deserialize;
use troupe_protocol::model::{ModelFileInfo, ModelInfo};
use troupe_protocol::text::decode_unicode;
use url::Url;

use super::FetchError;
use crate::files::runtime_in;

/// What everything else runs on; any version that is there will do.
pub(crate) const RUNTIME: &str = "onnxruntime";
/// Largest list of an operator.
const LIST_BYTES_MAX: u64 = 1024 * 1024;

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ModelCatalog {
    /// In the order in which they are listed and fetched.
    pub models: Vec<CatalogModel>,
}

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CatalogModel {
    /// Short and without spaces.
    pub name: String,
    pub purpose: String,
    pub licence: String,
    pub publisher: String,
    /// It is fetched only by its name: large, and of use to few.
    #[serde(default)]
    pub on_request: bool,
    /// Its files, those for other systems included.
    pub files: Vec<ModelFile>,
}

/// A file of a model.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ModelFile {
    /// Where it goes, within a model folder.
    pub path: String,
    /// Where its publisher has it.
    #[serde(default)]
    pub url: Option<Url>,
    /// The SHA-256 of what is fetched, in lower-case hex.
    pub sha256: String,
    #[serde(default)]
    pub size_bytes: Option<u64>,
    /// What is fetched is a `.tgz` archive or a wheel, and this is the file in it.
    #[serde(default)]
    pub member: Option<String>,
    /// Only for this system, as `linux-x86_64`.
    #[serde(default)]
    pub system: Option<String>,
}

impl ModelCatalog {
    /// The models that Troupe knows.
    ///
    /// # Errors
    /// When they are not well written, which a test rules out.
    pub fn built_in() -> Result<Self, FetchError> {
        Self::read(include_str!("catalog.json"), "catalog.json")
    }

    /// With the models of this file, in the same form; they replace those of the same name.
    ///
    /// # Errors
    /// When it cannot be read.
    pub fn with_file(mut self, path: &Path) -> Result<Self, FetchError> {
        let shown = path.display().to_string();
        let refused = |reason: String| FetchError::Catalog(format!("{shown}: {reason}"));
        let size = std::fs::metadata(path)
            .map_err(|error| refused(error.to_string()))?
            .len();
        if size > LIST_BYTES_MAX {
            return Err(refused(format!(
                "the file has {size} bytes; the limit is {LIST_BYTES_MAX}"
            )));
        }
        let bytes = std::fs::read(path).map_err(|error| refused(error.to_string()))?;
        let text = decode_unicode(&bytes).map_err(|error| refused(error.to_string()))?;
        for model in Self::read(&text, &shown)?.models {
            match self.models.iter_mut().find(|known| known.name == model.name) {
                Some(known) => *known = model,
                None => self.models.push(model),
            }
        }
        Ok(self)
    }

    fn read(text: &str, from: &str) -> Result<Self, FetchError> {
        let refused = |reason: String| FetchError::Catalog(format!("{from}: {reason}"));
        let catalog: Self = serde_json::from_str(text).map_err(|error| refused(error.to_string()))?;
        for file in catalog.models.iter().flat_map(|model| &model.files) {
            if !is_within(&file.path) {
                return Err(refused(format!(
                    "the path {:?} leads outside of the model folder",
                    file.path
                )));
            }
            let is_digest =
                file.sha256.len() == 64 && file.sha256.bytes().all(|byte| byte.is_ascii_hexdigit());
            if !is_digest || file.sha256.bytes().any(|byte| byte.is_ascii_uppercase()) {
                return Err(refused(format!(
                    "`sha256` of {} must be 64 lower-case hex digits",
                    file.path
                )));
            }
        }
        Ok(catalog)
    }

    /// The model of this name.
    ///
    /// # Errors
    /// When there is none; says which there are.
    pub fn model(&self, name: &str) -> Result<&CatalogModel, FetchError> {
        let found = self.models.iter().find(|model| model.name == name);
        found.ok_or_else(|| {
            let names: Vec<&str> = self.models.iter().map(|model| model.name.as_str()).collect();
            FetchError::Unknown(name.to_owned(), names.join(", "))
        })
    }
}

fn is_within(path: &str) -> bool {
    !path.is_empty()
        && Path::new(path)
            .components()
            .all(|part| matches!(part, Component::Normal(_)))
}

impl CatalogModel {
    /// Its files on this system.
    pub fn files(&self) -> impl Iterator<Item = &ModelFile> {
        let system = format!("{}-{}", std::env::consts::OS, std::env::consts::ARCH);
        let is_for_here =
            move |file: &&ModelFile| file.system.as_ref().is_none_or(|wanted| *wanted == system);
        self.files.iter().filter(is_for_here)
    }

    /// Whether one of these folders has all its files.
    pub fn is_present(&self, folders: &[PathBuf]) -> bool {
        if self.name == RUNTIME {
            return folders.iter().any(|folder| runtime_in(folder).is_some());
        }
        let is_whole = |folder: &PathBuf| self.files().all(|file| folder.join(&file.path).is_file());
        self.files().next().is_some() && folders.iter().any(is_whole)
    }

    /// As the API tells it.
    pub fn info(&self, folders: &[PathBuf], mirror: Option<&Url>) -> ModelInfo {
        let file_info = |file: &ModelFile| ModelFileInfo {
            path: file.path.clone(),
            url: file.source(mirror).map(|url| url.to_string()),
            sha256: file.sha256.clone(),
            size_bytes: file.size_bytes,
        };
        ModelInfo {
            name: self.name.clone(),
            purpose: self.purpose.clone(),
            licence: self.licence.clone(),
            publisher: self.publisher.clone(),
            is_present: self.is_present(folders),
            on_request: self.on_request,
            size_bytes: self.files().filter_map(|file| file.size_bytes).sum(),
            files: self.files().map(file_info).collect(),
        }
    }
}

impl ModelFile {
    /// From where it is fetched: the mirror if there is one, which has files where a model folder has them, and archives
    /// beside these by their own names.
    pub fn source(&self, mirror: Option<&Url>) -> Option<Url> {
        let Some(mirror) = mirror else {
            return self.url.clone();
        };
        let name = match &self.member {
            None => self.path.as_str(),
            Some(_) => self.url.as_ref()?.path_segments()?.next_back()?,
        };
        let base = mirror.as_str().trim_end_matches('/');
        Url::parse(&format!("{base}/{name}")).ok()
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::files::{
        HIBARI, KOKORO, MINILM, MOONSHINE, MULTILINGUAL_MINILM, PP_OCR, RERANKER, SILERO, VIT, WHISPER,
    };

    #[test]
    fn the_catalogue_has_every_file_that_the_models_need() {
        let catalog = ModelCatalog::built_in().unwrap();
        for wanted in [
            HIBARI,
            KOKORO,
            MINILM,
            MOONSHINE,
            MULTILINGUAL_MINILM,
            PP_OCR,
            RERANKER,
            SILERO,
            VIT,
            WHISPER,
        ] {
            let model = catalog.model(wanted.folder).unwrap();
            assert_eq!(model.on_request, wanted.on_request, "{}", model.name);
            for file in wanted.files {
                let path = format!("{}/{file}", wanted.folder);
                assert!(model.files().any(|file| file.path == path), "{path}");
            }
        }
        assert!(
            catalog
                .models
                .iter()
                .flat_map(|model| &model.files)
                .all(|file| { file.url.as_ref().is_some_and(|url| url.scheme() == "https") })
        );
        assert!(
            matches!(catalog.model("gpt"), Err(FetchError::Unknown(_, known)) if known.contains("hibari"))
        );
    }

    #[test]
    fn mirror_has_the_paths_of_a_model_folder() {
        let catalog = ModelCatalog::built_in().unwrap();
        let mirror = Url::parse("http://mirror.example/models/").unwrap();
        let source = |model: &str| {
            catalog.model(model).unwrap().files[0]
                .source(Some(&mirror))
                .unwrap()
        };
        let det = "http://mirror.example/models/pp-ocrv6-small/det.onnx";
        assert_eq!(source("pp-ocrv6-small").as_str(), det);
        let archive = "http://mirror.example/models/onnxruntime-1.32.0-cp312-cp312-manylinux_2_28_x86_64.whl";
        assert_eq!(source("onnxruntime").as_str(), archive);
    }

    #[test]
    fn an_operators_list_adds_and_replaces_but_does_not_lead_out_of_the_folder() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("models.json");
        let list = |name: &str, file: &str| {
            let digest = "0".repeat(64);
            format!(
                r#"{{"models": [{{"name": "{name}", "purpose": "", "licence": "MIT", "publisher": "us",
                    "files": [{{"path": "{file}", "sha256": "{digest}"}}]}}]}}"#
            )
        };
        let known = ModelCatalog::built_in().unwrap();
        for (name, more) in [("ours", 1), ("hibari", 0)] {
            std::fs::write(&path, list(name, "ours/model.onnx")).unwrap();
            let catalog = known.clone().with_file(&path).unwrap();
            assert_eq!(catalog.models.len(), known.models.len() + more);
            assert_eq!(catalog.model(name).unwrap().files.len(), 1);
        }
        for path_out in ["../out", "/out", "", "a/../../b"] {
            std::fs::write(&path, list("ours", path_out)).unwrap();
            assert!(
                matches!(known.clone().with_file(&path), Err(FetchError::Catalog(_))),
                "{path_out}"
            );
        }
    }
}
