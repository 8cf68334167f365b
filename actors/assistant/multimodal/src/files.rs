//! The files of the models. They are searched for on each use, so a model that is put into its folder
//! is used without a restart.

use std::path::{Path, PathBuf};

use troupe_protocol::routing::{ModelState, ModelStatus};

const FETCH: &str = "troupe model fetch";

pub(crate) const WEIGHTS: &str = "model.safetensors";
pub(crate) const CONFIG: &str = "config.json";
pub(crate) const TOKENIZER: &str = "tokenizer.json";
/// The files of a model as its publisher has it.
const PUBLISHED: [&str; 2] = [WEIGHTS, CONFIG];
/// The files of one that knows texts.
const PUBLISHED_FOR_TEXTS: [&str; 3] = [WEIGHTS, CONFIG, TOKENIZER];

/// A model as a folder within a model folder.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ModelRequirement {
    /// What it does, as the status says it.
    pub job: &'static str,
    pub folder: &'static str,
    pub files: &'static [&'static str],
    /// `troupe model fetch` gets it only by its name, which is that of the folder.
    pub on_request: bool,
}

/// How the library of ONNX Runtime begins on each system.
const RUNTIME_PREFIXES: [&str; 3] = ["libonnxruntime.so", "libonnxruntime.dylib", "onnxruntime.dll"];
/// The extension of a file while it is downloaded.
pub(crate) const PART_EXTENSION: &str = "part";
/// The extension of a file while it is taken out of its archive.
pub(crate) const UNPACKED_EXTENSION: &str = "unpacked";

/// What texts mean, English: MiniLM-L6-v2, as sentence-transformers names the files.
pub const MINILM: ModelRequirement = ModelRequirement {
    job: "semantic search",
    folder: "minilm-l6-v2",
    files: &[
        "model.onnx",
        "tokenizer.json",
        "config.json",
        "special_tokens_map.json",
        "tokenizer_config.json",
    ],
    on_request: false,
};
/// What texts mean, fifty languages: MiniLM-L12-v2.
pub const MULTILINGUAL_MINILM: ModelRequirement = ModelRequirement {
    job: "semantic search in many languages",
    folder: "multilingual-minilm-l12-v2",
    files: &PUBLISHED_FOR_TEXTS,
    on_request: true,
};
/// Speech to text, English: Moonshine tiny, as its publisher names the files.
pub const MOONSHINE: ModelRequirement = ModelRequirement {
    job: "speech to text",
    folder: "moonshine-tiny-en",
    files: &["encoder_model.ort", "decoder_model_merged.ort", "tokenizer.bin"],
    on_request: false,
};
/// Speech to text, in many languages: Whisper, of any size, as its publisher has it.
pub const WHISPER: ModelRequirement = ModelRequirement {
    job: "speech to text in languages other than English",
    folder: "whisper-base",
    files: &PUBLISHED_FOR_TEXTS,
    on_request: true,
};
/// What is speech in a sound: Silero.
pub const SILERO: ModelRequirement = ModelRequirement {
    job: "voice activity detection",
    folder: "silero-vad",
    files: &["silero_vad_16k_sequence.onnx"],
    on_request: false,
};
/// Text to speech, English, fast: hibari.
pub const HIBARI: ModelRequirement = ModelRequirement {
    job: "text to speech",
    folder: "hibari",
    files: &["hibari.onnx", "vocab.json", "oov.onnx", "oov.json"],
    on_request: false,
};
/// Text to speech, English, with better voices: Kokoro, the voices, and the dictionary that is hibari's too.
pub const KOKORO: ModelRequirement = ModelRequirement {
    job: "text to speech with better voices",
    folder: "kokoro",
    files: &[
        "model_quantized.onnx",
        "voices/af_heart.bin",
        "voices/af_bella.bin",
        "voices/am_michael.bin",
        "voices/bf_emma.bin",
        "voices/bm_george.bin",
        "vocab.json",
        "oov.onnx",
        "oov.json",
    ],
    on_request: true,
};

/// Reading what is in pictures: PP-OCRv6 small, the text's places and its letters.
pub const PP_OCR: ModelRequirement = ModelRequirement {
    job: "reading text in images",
    folder: "pp-ocrv6-small",
    files: &["det.onnx", "rec.onnx"],
    on_request: false,
};
/// What photographs show: Google's vision transformer for ImageNet.
pub const VIT: ModelRequirement = ModelRequirement {
    job: "describing photos",
    folder: "vit-base",
    files: &PUBLISHED,
    on_request: false,
};

/// Which sentences and rows answer a question: a cross-encoder, as its publisher has it.
pub const RERANKER: ModelRequirement = ModelRequirement {
    job: "answering questions about documents",
    folder: troupe_protocol::model::RERANKER_NAME,
    files: &PUBLISHED_FOR_TEXTS,
    on_request: false,
};

/// Missing files of a model, with the folder where they belong.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub struct MissingFiles {
    job: &'static str,
    /// The library and the files that are missing, in words.
    parts: Vec<String>,
    /// The commands that download them. The one for the model itself is the last.
    pub fetch_commands: Vec<String>,
    /// The name of a node that has the model, but is down.
    pub(crate) lost_node: Option<String>,
}

impl std::fmt::Display for MissingFiles {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let job = self.job;
        match &self.lost_node {
            Some(node) => write!(formatter, "the model for {job} is on node {node}, which is down"),
            None => write!(
                formatter,
                "{job} requires {}. Run `{}`, or set TROUPE_MODELS to the folder with these files",
                self.parts.join(" and "),
                self.fetch_commands.join("` and `")
            ),
        }
    }
}

impl From<MissingFiles> for ModelStatus {
    fn from(missing: MissingFiles) -> Self {
        Self {
            state: ModelState::Missing,
            detail: missing.to_string(),
            fetch_commands: missing.fetch_commands,
        }
    }
}

/// A model that is there.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InstalledModel {
    /// The shared library of ONNX Runtime.
    pub runtime: PathBuf,
    /// The folder with its files.
    pub folder: PathBuf,
}

impl InstalledModel {
    /// One of its files.
    pub fn file(&self, name: &str) -> PathBuf {
        self.folder.join(name)
    }
}

impl ModelRequirement {
    /// Looks in these folders, first come first served.
    ///
    /// # Errors
    /// Says which files are missing and where they go.
    pub fn find(&self, folders: &[PathBuf]) -> Result<InstalledModel, MissingFiles> {
        let runtime = folders.iter().find_map(|folder| runtime_in(folder));
        let is_complete = |folder: &PathBuf| self.files.iter().all(|name| folder.join(name).is_file());
        let folder = folders
            .iter()
            .map(|folder| folder.join(self.folder))
            .find(is_complete);
        match (runtime, folder) {
            (Some(runtime), Some(folder)) => Ok(InstalledModel { runtime, folder }),
            (runtime, folder) => {
                let library = runtime
                    .is_none()
                    .then_some("the ONNX Runtime library (libonnxruntime.so, 1.24 or newer)");
                let files = folder
                    .is_none()
                    .then(|| format!("{}/{{{}}}", self.folder, self.files.join(",")));
                let by_name = format!("{FETCH} {}", self.folder);
                let fetch_commands = match (self.on_request && files.is_some(), library) {
                    (false, _) => vec![FETCH.to_owned()],
                    (true, None) => vec![by_name],
                    (true, Some(_)) => vec![FETCH.to_owned(), by_name],
                };
                Err(MissingFiles {
                    job: self.job,
                    parts: library.map(str::to_owned).into_iter().chain(files).collect(),
                    fetch_commands,
                    lost_node: None,
                })
            }
        }
    }

    /// Whether it is there.
    pub fn status(&self, folders: &[PathBuf]) -> ModelStatus {
        match self.find(folders) {
            Ok(found) => ModelStatus::new(
                ModelState::Ready,
                format!("{}: {}", self.job, found.folder.display()),
            ),
            Err(missing) => missing.into(),
        }
    }
}

/// The folder into which models are fetched: the setting, the environment's `TROUPE_MODELS`, the data folder.
pub fn folder_to_fill(setting: Option<&Path>, data_folder: &Path) -> PathBuf {
    let chosen = setting.map(Path::to_path_buf).or_else(from_environment);
    chosen.unwrap_or_else(|| data_folder.join("models"))
}

fn from_environment() -> Option<PathBuf> {
    std::env::var_os("TROUPE_MODELS")
        .filter(|value| !value.is_empty())
        .map(PathBuf::from)
}

/// The folders to look in: first that into which models are fetched, then the environment's `TROUPE_MODELS`, beside the binary, the
/// data folder.
pub fn folders_to_search(setting: Option<&Path>, data_folder: &Path) -> Vec<PathBuf> {
    let beside_binary = std::env::current_exe()
        .ok()
        .and_then(|path| Some(path.parent()?.join("models")));
    let mut folders: Vec<PathBuf> = Vec::new();
    let candidates = [
        Some(folder_to_fill(setting, data_folder)),
        from_environment(),
        beside_binary,
        Some(data_folder.join("models")),
    ];
    for folder in candidates.into_iter().flatten() {
        if !folders.contains(&folder) {
            folders.push(folder);
        }
    }
    folders
}

/// The newest library of ONNX Runtime in this folder.
pub fn runtime_in(folder: &Path) -> Option<PathBuf> {
    let mut libraries: Vec<PathBuf> = std::fs::read_dir(folder)
        .ok()?
        .filter_map(|entry| Some(entry.ok()?.path()))
        .filter(|path| {
            let name = path
                .file_name()
                .and_then(|name| name.to_str())
                .unwrap_or_default();
            let is_library = RUNTIME_PREFIXES.iter().any(|prefix| name.starts_with(prefix));
            let is_unfinished = name.ends_with(PART_EXTENSION) || name.ends_with(UNPACKED_EXTENSION);
            is_library && !is_unfinished && path.is_file()
        })
        .collect();
    libraries.sort_by_cached_key(|path| (version_of(path), path.clone()));
    libraries.pop()
}

/// The numbers in the name of a library: 1.24 is newer than 1.9. A name without any is a link to the library that is used.
fn version_of(library: &Path) -> Vec<u32> {
    let name = library.file_name().and_then(|name| name.to_str());
    let numbers = name.unwrap_or_default().split(|c: char| !c.is_ascii_digit());
    numbers.filter_map(|number| number.parse().ok()).collect()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn missing_files_are_named_and_found_after_installation() {
        let folder = tempfile::tempdir().unwrap();
        let folders = [folder.path().to_path_buf()];
        let missing = SILERO.status(&folders);
        assert_eq!(missing.state, ModelState::Missing);
        for part in [
            "libonnxruntime.so",
            "silero-vad/{silero_vad_16k_sequence.onnx}",
            "Run `troupe model fetch`, or set TROUPE_MODELS",
        ] {
            assert!(missing.detail.contains(part), "{}", missing.detail);
        }
        assert_eq!(missing.fetch_commands, [FETCH]);
        assert_eq!(
            KOKORO.status(&folders).fetch_commands,
            [FETCH, "troupe model fetch kokoro"]
        );
        std::fs::create_dir(folder.path().join(SILERO.folder)).unwrap();
        std::fs::write(folder.path().join("libonnxruntime.so"), b"").unwrap();
        std::fs::write(folder.path().join(SILERO.folder).join(SILERO.files[0]), b"").unwrap();
        assert_eq!(SILERO.status(&folders).state, ModelState::Ready);
    }

    #[test]
    fn of_several_libraries_the_newest_is_taken() {
        let folder = tempfile::tempdir().unwrap();
        for version in ["1.9.0", "1.24.4", "1.3.1"] {
            std::fs::write(folder.path().join(format!("libonnxruntime.so.{version}")), b"").unwrap();
        }
        let newest = runtime_in(folder.path()).unwrap();
        assert!(
            newest.ends_with("libonnxruntime.so.1.24.4"),
            "{}",
            newest.display()
        );
    }

    #[test]
    fn an_unfinished_download_is_no_library() {
        let folder = tempfile::tempdir().unwrap();
        for extension in [PART_EXTENSION, UNPACKED_EXTENSION] {
            let name = format!("libonnxruntime.so.1.25.1.{extension}");
            std::fs::write(folder.path().join(name), b"").unwrap();
        }
        assert_eq!(runtime_in(folder.path()), None);
    }

    #[test]
    fn finds_library_and_model_in_different_folders() {
        let first = tempfile::tempdir().unwrap();
        let second = tempfile::tempdir().unwrap();
        std::fs::write(first.path().join("libonnxruntime.so.1.31.1"), b"").unwrap();
        let model_folder = second.path().join(MINILM.folder);
        std::fs::create_dir(&model_folder).unwrap();
        for name in MINILM.files {
            std::fs::write(model_folder.join(name), b"").unwrap();
        }
        let folders = [first.path().to_path_buf(), second.path().to_path_buf()];
        let found = MINILM.find(&folders).unwrap();
        assert_eq!(found.folder, model_folder);
        assert!(found.runtime.ends_with("libonnxruntime.so.1.31.1"));
    }
}
