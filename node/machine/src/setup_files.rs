//! The files of a setup, for `troupe apply` and for `node.setup_folder`.

use std::path::Path;
use std::{fs, io};

use troupe_protocol::setup::SetupFile;

const FILES_MAX: usize = 10_000;
const FILE_BYTES_MAX: u64 = 64 * 1024 * 1024;
const FOLDER_DEPTH_MAX: usize = 8;

/// Reads a file, or the `.toml` files in a folder and its subfolders, by name. Hidden ones are left out. Blocks.
///
/// # Errors
/// When a file cannot be read, or there is none.
pub fn read_setup_files(path: &Path) -> io::Result<Vec<SetupFile>> {
    let mut files = Vec::new();
    collect(path, 0, &mut files)?;
    if files.is_empty() {
        Err(io::Error::other(format!("{} has no .toml files", path.display())))
    } else {
        Ok(files)
    }
}

fn collect(path: &Path, depth: usize, files: &mut Vec<SetupFile>) -> io::Result<()> {
    let failed = |reason: String| io::Error::other(format!("cannot read {}: {reason}", path.display()));
    let metadata = fs::metadata(path).map_err(|error| failed(error.to_string()))?;
    if depth > FOLDER_DEPTH_MAX || files.len() >= FILES_MAX || metadata.len() > FILE_BYTES_MAX {
        return Err(failed(format!(
            "a setup can have {FILES_MAX} files of {FILE_BYTES_MAX} bytes in {FOLDER_DEPTH_MAX} levels of folders"
        )));
    }
    if metadata.is_dir() {
        let entries = fs::read_dir(path).and_then(Iterator::collect::<io::Result<Vec<_>>>);
        let mut entries = entries.map_err(|error| failed(error.to_string()))?;
        entries.retain(|entry| !entry.file_name().as_encoded_bytes().starts_with(b"."));
        entries.sort_by_key(fs::DirEntry::file_name);
        for path in entries.iter().map(fs::DirEntry::path) {
            if path.is_dir()
                || path
                    .extension()
                    .is_some_and(|extension| extension.eq_ignore_ascii_case("toml"))
            {
                collect(&path, depth + 1, files)?;
            }
        }
        return Ok(());
    }
    let text = crate::read_text(path).map_err(|error| failed(error.to_string()))?;
    files.push(SetupFile {
        name: path.display().to_string(),
        text,
    });
    Ok(())
}
