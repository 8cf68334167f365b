//! The model's file. What was measured is what runs: another file is refused.

use std::path::PathBuf;

pub const MODEL: &str = "Qwen2.5-Coder-0.5B-Instruct";
/// Its file, named as its publisher does.
pub const FILE: &str = "qwen2.5-coder-0.5b-instruct-q4_k_m.gguf";
/// The SHA-256 of that file.
pub const SHA256: &str = "1d9614638d18024d0fbb36575a15f1302a3adf044df10345688ec4f6e1c4ff32";

/// The file in the first of these folders that has it.
pub fn find(folders: &[PathBuf]) -> Option<PathBuf> {
    folders
        .iter()
        .map(|folder| folder.join(FILE))
        .find(|path| path.is_file())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use troupe_multimodal::models::catalog::ModelCatalog;

    use super::*;

    #[test]
    fn the_catalogue_has_this_file() {
        let catalog = ModelCatalog::built_in().unwrap();
        let file = &catalog.model("qwen2.5-coder-0.5b").unwrap().files[0];
        assert_eq!((file.path.as_str(), file.sha256.as_str()), (FILE, SHA256));
    }
}
