//! Configuration files of other programs: read completely, replaced atomically.

use std::{
    fs::{self, File, OpenOptions},
    io::{self, ErrorKind, Read, Write},
    os::unix::fs::{MetadataExt, OpenOptionsExt, PermissionsExt, fchown},
    path::{Path, PathBuf},
};

use troupe_protocol::text::{BYTE_ORDER_MARK, without_byte_order_mark};

use super::error::CliError;

const BYTES_MAX: u64 = 32 * 1024 * 1024;
/// Permissions that remain for a file with a secret: those of its owner.
const OWNER_MASK: u32 = 0o700;

/// A file as it was when it was read.
#[derive(Debug)]
pub struct TextFile {
    path: PathBuf,
    /// `None` if the file does not exist.
    content: Option<String>,
}

/// Who may read a file.
#[derive(Debug, Clone, Copy)]
pub enum FileAccess {
    /// Keep the mode of an existing file; a new file gets this mode.
    Keep { new: u32 },
    /// Only the owner.
    Owner,
}

impl TextFile {
    /// Reads a file, following symbolic links. The file may be missing.
    pub fn read(path: &Path) -> Result<Self, CliError> {
        let refused = |reason: String| CliError::Failed(format!("cannot read {}: {reason}", path.display()));
        let target = match path.canonicalize() {
            Ok(target) => target,
            Err(error) if error.kind() == ErrorKind::NotFound && !path.is_symlink() => {
                return Ok(Self {
                    path: path.to_owned(),
                    content: None,
                });
            }
            Err(error) => return Err(refused(error.to_string())),
        };
        let metadata = fs::metadata(&target).map_err(|error| refused(error.to_string()))?;
        if !metadata.is_file() {
            return Err(refused("the path is not a regular file".to_owned()));
        }
        if metadata.len() > BYTES_MAX {
            return Err(refused(format!("the file is larger than {BYTES_MAX} bytes")));
        }
        let mut bytes = Vec::new();
        File::open(&target)
            .and_then(|file| file.take(BYTES_MAX).read_to_end(&mut bytes))
            .map_err(|error| refused(error.to_string()))?;
        let content = String::from_utf8(bytes).map_err(|error| {
            refused(format!(
                "the file is not UTF-8 text (first invalid byte: {})",
                error.utf8_error().valid_up_to()
            ))
        })?;
        Ok(Self {
            path: target,
            content: Some(content),
        })
    }

    /// The text without a byte order mark; empty if the file does not exist.
    pub fn text(&self) -> &str {
        without_byte_order_mark(self.content.as_deref().unwrap_or_default())
    }

    pub fn exists(&self) -> bool {
        self.content.is_some()
    }

    /// Replaces the file atomically, creating its folder if necessary. Owner and byte order mark stay. Refused if the file has
    /// changed since it was read.
    pub fn replace(&self, text: &str, access: FileAccess) -> Result<(), CliError> {
        let failed =
            |error: io::Error| CliError::Failed(format!("cannot write {}: {error}", self.path.display()));
        let folder = self.path.parent().unwrap_or(Path::new("/"));
        fs::create_dir_all(folder).map_err(failed)?;
        let mut name = self.path.file_name().unwrap_or_default().to_owned();
        name.push(format!(".{:016x}.tmp", fastrand::u64(..)));
        let temporary = folder.join(name);
        let written = self
            .write_new(&temporary, text, access)
            .and_then(|()| self.check_unchanged())
            .and_then(|()| fs::rename(&temporary, &self.path));
        written.map_err(|error| {
            let _ = fs::remove_file(&temporary); // best effort: the first error matters
            failed(error)
        })
    }

    fn write_new(&self, path: &Path, text: &str, access: FileAccess) -> io::Result<()> {
        let folder = self.path.parent().unwrap_or(Path::new("/"));
        let model = fs::metadata(if self.exists() {
            self.path.as_path()
        } else {
            folder
        })?;
        let mode = match access {
            FileAccess::Keep { .. } if self.exists() => model.permissions().mode(),
            FileAccess::Keep { new } => new,
            FileAccess::Owner if self.exists() => model.permissions().mode() & OWNER_MASK,
            FileAccess::Owner => 0o600,
        };
        let mut file = OpenOptions::new()
            .write(true)
            .create_new(true)
            .mode(0o600)
            .open(path)?;
        let has_mark = self
            .content
            .as_ref()
            .is_some_and(|content| content.starts_with(BYTE_ORDER_MARK));
        if has_mark {
            write!(file, "{BYTE_ORDER_MARK}")?;
        }
        file.write_all(text.as_bytes())?;
        // Matters only for root, who may edit files of other users; others are refused and own the file already.
        let _ = fchown(&file, Some(model.uid()), Some(model.gid()));
        file.set_permissions(fs::Permissions::from_mode(mode & 0o777))?;
        file.sync_all()
    }

    fn check_unchanged(&self) -> io::Result<()> {
        let present = match fs::read(&self.path) {
            Ok(bytes) => Some(bytes),
            Err(error) if error.kind() == ErrorKind::NotFound => None,
            Err(error) => return Err(error),
        };
        if present.as_deref() == self.content.as_deref().map(str::as_bytes) {
            return Ok(());
        }
        Err(io::Error::other(
            "another program has changed the file; run the command again",
        ))
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::os::unix::fs::symlink;

    use super::*;

    fn mode(path: &Path) -> u32 {
        fs::metadata(path).unwrap().permissions().mode() & 0o777
    }

    #[test]
    fn replacing_keeps_links_mode_and_byte_order_mark() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("settings");
        let link = folder.path().join("link");
        fs::write(&file, "\u{feff}old").unwrap();
        fs::set_permissions(&file, fs::Permissions::from_mode(0o640)).unwrap();
        symlink(&file, &link).unwrap();
        let read = TextFile::read(&link).unwrap();
        assert_eq!(read.text(), "old");
        read.replace("new", FileAccess::Keep { new: 0o600 }).unwrap();
        assert!(link.is_symlink());
        assert_eq!(fs::read_to_string(&file).unwrap(), "\u{feff}new");
        assert_eq!(mode(&file), 0o640);
        let read = TextFile::read(&file).unwrap();
        read.replace("secret", FileAccess::Owner).unwrap();
        assert_eq!(mode(&file), 0o600);
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 2);
    }

    #[test]
    fn a_missing_file_is_created_with_its_folder() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("a/b/settings");
        let file = TextFile::read(&path).unwrap();
        assert!(!file.exists() && file.text().is_empty());
        file.replace("new", FileAccess::Keep { new: 0o644 }).unwrap();
        assert_eq!(mode(&path), 0o644);
    }

    #[test]
    fn changes_by_others_are_not_overwritten() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("settings");
        for before in [None, Some("old")] {
            if let Some(before) = before {
                fs::write(&path, before).unwrap();
            }
            let file = TextFile::read(&path).unwrap();
            fs::write(&path, "theirs").unwrap();
            let refused = file.replace("ours", FileAccess::Owner).unwrap_err().to_string();
            assert!(refused.contains("has changed the file"), "{refused}");
            assert_eq!(fs::read_to_string(&path).unwrap(), "theirs");
        }
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
    }

    #[test]
    fn unreadable_files_are_refused() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("settings");
        fs::write(&path, b"a\xff\xfe").unwrap();
        let refused = TextFile::read(&path).unwrap_err().to_string();
        assert!(refused.ends_with("(first invalid byte: 1)"), "{refused}");
        assert!(TextFile::read(folder.path()).is_err(), "a folder");
        let dangling = folder.path().join("dangling");
        symlink(folder.path().join("missing"), &dangling).unwrap();
        assert!(TextFile::read(&dangling).is_err(), "a link to nothing");
    }
}
