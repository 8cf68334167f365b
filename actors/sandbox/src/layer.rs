//! The layer over a package: a folder beside the home with what a program has written into its package.
//!
//! It is the upper folder of an overlay. Without overlays, it is filled with copies of the package's files. The fraction of a second
//! in the time of a copy stands for its path, so a file that the program writes or moves no longer counts as a copy.

use std::fs::{self, Metadata};
use std::io;
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

/// The name of the layer in a private folder.
pub const FOLDER: &str = "layer";
const ENTRIES_MAX: usize = 1_000_000;

/// The nanoseconds in the time of a copy at this path within the layer. Never 0, as after an archive.
pub fn mark(path: &Path) -> u32 {
    let bytes = path.as_os_str().as_encoded_bytes().iter();
    let hash = bytes.fold(0u32, |hash, byte| {
        hash.wrapping_mul(31).wrapping_add((*byte).into())
    });
    1 + hash % 999_999_999
}

/// Whether the entry at this path within a layer is an unchanged copy from the package.
pub fn is_copy(path: &Path, metadata: &Metadata) -> bool {
    let time = metadata
        .modified()
        .ok()
        .and_then(|time| time.duration_since(UNIX_EPOCH).ok());
    time.is_some_and(|time| time.subsec_nanos() == mark(path))
}

/// Whether a program has written files into this layer.
pub fn has_files(layer: &Path) -> io::Result<bool> {
    Ok(entries(layer)?
        .iter()
        .any(|(path, metadata)| is_written(path, metadata)))
}

pub(crate) fn is_written(path: &Path, metadata: &Metadata) -> bool {
    (metadata.is_file() || metadata.is_symlink()) && !is_copy(path, metadata)
}

/// All paths within a folder, each folder before its content. Links are not followed.
pub(crate) fn entries(root: &Path) -> io::Result<Vec<(PathBuf, Metadata)>> {
    let mut entries = Vec::new();
    let mut folders = vec![PathBuf::new()];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(root.join(&folder))? {
            let entry = entry?;
            let path = folder.join(entry.file_name());
            let metadata = entry.metadata()?;
            if entries.len() == ENTRIES_MAX {
                return Err(io::Error::other(format!("it has more than {ENTRIES_MAX} files")));
            }
            if metadata.is_dir() {
                folders.push(path.clone());
            }
            entries.push((path, metadata));
        }
    }
    Ok(entries)
}
