//! `.proto` files as a descriptor set in Base64.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use protox::file::{ChainFileResolver, File, FileResolver, GoogleFileResolver};
use protox::{Compiler, Error};

use super::error::DescriptorsError;

/// The texts of `.proto` files by name.
struct ProtoTexts(BTreeMap<String, String>);

impl FileResolver for ProtoTexts {
    fn open_file(&self, name: &str) -> Result<File, Error> {
        match self.0.get(name) {
            Some(text) => File::from_source(name, text),
            None => Err(Error::file_not_found(name)),
        }
    }
}

/// Compiles `.proto` files. Imports are searched in the folders `import_paths`, in one of which each file is. Reads the disk.
///
/// # Errors
/// [`DescriptorsError::Source`] names the file, its line and the fault.
pub fn compile_files(files: &[PathBuf], import_paths: &[PathBuf]) -> Result<String, DescriptorsError> {
    let compiler = Compiler::new(import_paths).map_err(|error| in_source(&error))?;
    compiled(compiler, files)
}

/// Compiles the texts of `.proto` files, which import each other by their names.
pub(super) fn compile_texts(texts: BTreeMap<String, String>) -> Result<String, DescriptorsError> {
    let names: Vec<String> = texts.keys().cloned().collect();
    let mut resolver = ChainFileResolver::new();
    resolver.add(ProtoTexts(texts));
    resolver.add(GoogleFileResolver::new());
    compiled(Compiler::with_file_resolver(resolver), &names)
}

/// A descriptor set as the registry takes it.
pub(super) fn in_base64(descriptor_set: &[u8]) -> String {
    STANDARD.encode(descriptor_set)
}

fn compiled(mut compiler: Compiler, files: &[impl AsRef<Path>]) -> Result<String, DescriptorsError> {
    compiler.include_imports(true).include_source_info(true);
    compiler.open_files(files).map_err(|error| in_source(&error))?;
    Ok(in_base64(&compiler.encode_file_descriptor_set()))
}

/// `Debug` of this error has the place, `Display` has not.
fn in_source(error: &Error) -> DescriptorsError {
    DescriptorsError::Source(format!("{error:?}"))
}
