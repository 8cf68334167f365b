//! The files of a folder and its subfolders, by their paths: relative, with `/`, in NFC.

use std::{
    collections::BTreeMap,
    fs::{self, DirEntry, Metadata},
    io::{self, Read},
    path::{Path, PathBuf},
    time::SystemTime,
};

use sha2::{Digest, Sha256};
use troupe_protocol::document::has_document_extension;
use unicode_normalization::UnicodeNormalization;

use super::filter::FileFilter;
use crate::error::CliError;

pub(super) const CHANGED: &str = "the file changed while it was read";

/// Why a file or subfolder is left out on purpose.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(super) enum SkipReason {
    #[error("hidden")]
    Hidden,
    #[error("lock file")]
    LockFile,
    #[error("excluded")]
    Excluded,
    #[error("symbolic link")]
    SymbolicLink,
    #[error("unsupported format")]
    Unsupported,
    #[error("empty folder")]
    EmptyFolder,
    #[error("empty file")]
    EmptyFile,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct LocalFile {
    pub location: PathBuf,
    pub size_bytes: u64,
    modified: Option<SystemTime>,
}

impl LocalFile {
    pub fn new(location: PathBuf, metadata: &Metadata) -> Self {
        Self {
            location,
            size_bytes: metadata.len(),
            modified: metadata.modified().ok(),
        }
    }

    /// SHA-256 in hexadecimal. Fails if the file has changed since it was listed.
    pub fn checksum(&self) -> io::Result<String> {
        let mut source = fs::File::open(&self.location)?;
        let mut hash = Sha256::new();
        let mut buffer = vec![0; 64 * 1024];
        loop {
            match source.read(&mut buffer)? {
                0 => break,
                bytes => hash.update(&buffer[..bytes]),
            }
        }
        if Self::new(self.location.clone(), &source.metadata()?) != *self {
            return Err(io::Error::other(CHANGED));
        }
        Ok(hex::encode(hash.finalize()))
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct LocalFolder {
    pub files: BTreeMap<String, LocalFile>,
    /// Files and subfolders that are left out on purpose, with the reason.
    pub skipped: BTreeMap<String, SkipReason>,
    /// Files and subfolders that cannot be read, with the reason.
    pub failures: BTreeMap<String, String>,
}

enum FolderEntry {
    File(LocalFile),
    Folder,
    Skipped(SkipReason),
}

impl LocalFolder {
    /// Lists a folder. One without files is an error, because a disk that is not mounted looks the same.
    pub fn read(root: &Path, filter: &FileFilter) -> Result<Self, CliError> {
        let failed = |reason: String| CliError::Failed(format!("the folder {} {reason}", root.display()));
        let mut folder = Self::default();
        let listed = folder.list(root, "", filter);
        let mut pending = listed.map_err(|error| failed(format!("cannot be read: {error}")))?;
        while let Some((location, path)) = pending.pop() {
            match folder.list(&location, &path, filter) {
                Ok(subfolders) => pending.extend(subfolders),
                Err(error) => {
                    folder.failures.insert(path, error.to_string());
                }
            }
        }
        folder.files.retain(|path, _| !folder.failures.contains_key(path));
        if folder.files.is_empty() && folder.failures.is_empty() {
            let mut reason = "has no files in a supported format".to_owned();
            if folder
                .skipped
                .values()
                .any(|reason| *reason == SkipReason::Excluded)
            {
                reason += ", apart from what is excluded";
            }
            return Err(failed(reason));
        }
        Ok(folder)
    }

    /// Whether a pattern leaves out this file, or one of its folders.
    pub fn excludes(&self, path: &str) -> bool {
        let folders = path.match_indices('/').map(|(end, _)| &path[..end]);
        folders
            .chain([path])
            .any(|part| self.skipped.get(part) == Some(&SkipReason::Excluded))
    }

    /// Takes the entries of one folder, and returns its subfolders.
    fn list(
        &mut self,
        location: &Path,
        parent: &str,
        filter: &FileFilter,
    ) -> io::Result<Vec<(PathBuf, String)>> {
        let mut subfolders = Vec::new();
        let mut is_empty = true;
        for entry in fs::read_dir(location)? {
            let entry = entry?;
            let name = composed(&entry.file_name().to_string_lossy());
            is_empty &= name.starts_with('.');

            let path = if parent.is_empty() {
                name
            } else {
                format!("{parent}/{name}")
            };
            match examine(&entry, &path, filter) {
                Ok(FolderEntry::Folder) => subfolders.push((entry.path(), path)),
                Ok(FolderEntry::File(_)) if self.files.contains_key(&path) => {
                    let reason = "two files have this name in different Unicode forms; rename one";
                    self.failures.insert(path, reason.to_owned());
                }
                Ok(FolderEntry::File(file)) => {
                    self.files.insert(path, file);
                }
                Ok(FolderEntry::Skipped(reason)) => {
                    self.skipped.insert(path, reason);
                }
                Err(error) => {
                    self.failures.insert(path, error.to_string());
                }
            }
        }
        if is_empty {
            self.skipped.insert(parent.to_owned(), SkipReason::EmptyFolder);
        }
        Ok(subfolders)
    }
}

fn examine(entry: &DirEntry, path: &str, filter: &FileFilter) -> io::Result<FolderEntry> {
    let name = path.rsplit('/').next().unwrap_or(path);
    if name.starts_with('.') {
        return Ok(FolderEntry::Skipped(SkipReason::Hidden));
    }
    if name.starts_with("~$") {
        return Ok(FolderEntry::Skipped(SkipReason::LockFile));
    }
    let kind = entry.file_type()?;
    if filter.excludes(path, kind.is_dir()) {
        return Ok(FolderEntry::Skipped(SkipReason::Excluded));
    }
    if kind.is_symlink() {
        return Ok(FolderEntry::Skipped(SkipReason::SymbolicLink));
    }
    // The node reads any text, but the keys, programs and videos in a folder must not be sent to it on trial.
    let is_supported = kind.is_file() && (has_document_extension(name) || filter.includes(path));
    if !is_supported && !kind.is_dir() {
        return Ok(FolderEntry::Skipped(SkipReason::Unsupported));
    }
    if entry.file_name().to_str().is_none() {
        return Err(io::Error::other("the name is not valid UTF-8; rename it"));
    }
    if kind.is_dir() {
        return Ok(FolderEntry::Folder);
    }
    let file = LocalFile::new(entry.path(), &entry.metadata()?);
    Ok(match file.size_bytes {
        0 => FolderEntry::Skipped(SkipReason::EmptyFile),
        _ => FolderEntry::File(file),
    })
}

/// A name in NFC, so that macOS and other systems give a file the same path.
pub(super) fn composed(name: &str) -> String {
    name.nfc().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn folder_with(files: &[(&str, &str)]) -> tempfile::TempDir {
        let root = tempfile::tempdir().unwrap();
        for (path, text) in files {
            let file = root.path().join(path);
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            fs::write(file, text).unwrap();
        }
        root
    }

    #[test]
    fn files_are_taken_or_skipped_with_a_reason() {
        let root = folder_with(&[
            ("A.PDF", "a"),
            ("Bu\u{308}ro/b.txt", "b"),
            (".git/c.txt", "c"),
            ("~$d.docx", "d"),
            ("film.mp4", "e"),
            ("new.txt", ""),
            ("share/.DS_Store", "f"),
        ]);
        let folder = LocalFolder::read(root.path(), &FileFilter::default()).unwrap();
        assert_eq!(Vec::from_iter(folder.files.keys()), ["A.PDF", "B\u{fc}ro/b.txt"]);
        let skipped = folder
            .skipped
            .iter()
            .map(|(path, reason)| (path.as_str(), *reason));
        let wanted = [
            (".git", SkipReason::Hidden),
            ("film.mp4", SkipReason::Unsupported),
            ("new.txt", SkipReason::EmptyFile),
            ("share", SkipReason::EmptyFolder),
            ("share/.DS_Store", SkipReason::Hidden),
            ("~$d.docx", SkipReason::LockFile),
        ];
        assert_eq!(Vec::from_iter(skipped), wanted);
        assert!(folder.failures.is_empty());
        for without_files in ["share", "missing", "A.PDF"] {
            assert!(LocalFolder::read(&root.path().join(without_files), &FileFilter::default()).is_err());
        }
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn links_are_not_followed_and_unclear_names_fail() {
        use std::os::unix::{ffi::OsStrExt, fs::symlink};

        let outside = folder_with(&[("secret.txt", "s")]);
        let root = folder_with(&[("a.txt", "a"), ("\u{e9}.txt", "b"), ("e\u{301}.txt", "c")]);
        symlink(outside.path().join("secret.txt"), root.path().join("out.txt")).unwrap();
        symlink(root.path(), root.path().join("circle")).unwrap();
        fs::write(root.path().join(std::ffi::OsStr::from_bytes(b"\xff.txt")), "d").unwrap();
        let folder = LocalFolder::read(root.path(), &FileFilter::default()).unwrap();
        assert_eq!(Vec::from_iter(folder.files.keys()), ["a.txt"]);
        assert_eq!(Vec::from_iter(folder.skipped.keys()), ["circle", "out.txt"]);
        assert_eq!(
            Vec::from_iter(folder.failures.keys()),
            ["\u{e9}.txt", "\u{fffd}.txt"]
        );
    }

    #[test]
    fn a_file_that_has_changed_has_no_checksum() {
        let root = folder_with(&[("a.txt", "abc")]);
        let folder = LocalFolder::read(root.path(), &FileFilter::default()).unwrap();
        let file = &folder.files["a.txt"];
        assert!(file.checksum().unwrap().starts_with("ba7816bf8f01cfea"));
        fs::write(&file.location, "abcd").unwrap();
        assert_eq!(file.checksum().unwrap_err().to_string(), CHANGED);
    }
}
