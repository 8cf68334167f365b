//! Makes a package writable for one process: prepares its [layer](crate::layer) for an overlay, or fills it with copies.
//!
//! The program controls what is in the layer. So the node changes it only while no process uses it, and follows no link in it.

use std::fs::{self, File, Metadata};
use std::io;
use std::os::unix::fs::{FileTypeExt, MetadataExt, symlink};
use std::path::{Path, PathBuf};
use std::time::Duration;

use rustix::fs::{AtFlags, CWD, Timespec, Timestamps, lremovexattr, utimensat};
use serde::{Deserialize, Serialize};

use super::{ErrorContext, private_folder};
use crate::LaunchRequest;
use crate::layer::{self, entries, is_copy, is_written, mark};

/// Time for a replaced process to answer its last calls.
const FREE_TIMEOUT: Duration = Duration::from_secs(20);
const LOCK_AGAIN_AFTER: Duration = Duration::from_millis(50);
/// Maximum size of a script in which the package's path is replaced.
const SCRIPT_BYTES_MAX: u64 = 64 * 1024;
const NO_OVERLAY: &str = "the server has written files into its package, and this node cannot mount them for this account; \
    move the server to a node with user namespaces and overlayfs";

/// The folders of an overlay, without links.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Overlay {
    pub package: PathBuf,
    pub layer: PathBuf,
    pub work: PathBuf,
}

/// The layer of one process, which is locked as long as this lives.
pub(super) struct PackageLayer {
    package: PathBuf,
    folder: PathBuf,
    /// A link whose target names the installation that the layer has copies of. Archives leave out its folder.
    record: PathBuf,
    installation: PathBuf,
    has_overlay: bool,
    lock: File,
    is_alone: bool,
    pub warning: Option<String>,
}

impl PackageLayer {
    /// Waits until the layer can be used. `None` for a request without a package.
    pub async fn lock(request: &LaunchRequest, has_overlay: bool) -> Result<Option<Self>, String> {
        let Some(package) = &request.package else {
            return Ok(None);
        };
        let folder = private_folder(&request.private, layer::FOLDER)?;
        let installed = fs::metadata(package).doing("read the package")?;
        let mut layer = Self {
            package: package.clone(),
            lock: File::open(&folder).doing("open the layer over the package")?,
            folder,
            record: private_folder(&request.private, "tmp")?.join("copied-package"),
            installation: package.join(installed.mtime().to_string()),
            has_overlay,
            is_alone: false,
            warning: None,
        };
        let locked = tokio::time::timeout(FREE_TIMEOUT, async {
            loop {
                layer.is_alone = layer.lock.try_lock().is_ok();
                if layer.is_alone || (layer.can_be_shared(request) && layer.lock.try_lock_shared().is_ok()) {
                    return;
                }
                tokio::time::sleep(LOCK_AGAIN_AFTER).await;
            }
        });
        match locked.await {
            Ok(()) => Ok(Some(layer)),
            Err(_) => Err("its previous process still uses the files in its package; retry later".to_owned()),
        }
    }

    /// One overlay does not see what another one changes, and copies are of one version.
    fn can_be_shared(&self, request: &LaunchRequest) -> bool {
        if self.has_overlay {
            fs::read_dir(&self.folder).is_ok_and(|mut entries| entries.next().is_none())
        } else {
            !request.may_copy_package || self.is_filled()
        }
    }

    fn is_filled(&self) -> bool {
        fs::read_link(&self.record).is_ok_and(|copied| copied == self.installation)
    }

    /// Returns the overlay to mount, or leads the request to the copy. Blocks.
    pub fn prepare(&mut self, request: &mut LaunchRequest) -> io::Result<Option<Overlay>> {
        // Compiled files would be taken for the server's data.
        request
            .env
            .entry("PYTHONDONTWRITEBYTECODE".to_owned())
            .or_insert_with(|| "1".to_owned());
        if self.is_alone {
            if let Some(python_folder) = &request.python_folder {
                self.follow_python(python_folder)?;
            }
            let found = entries(&self.folder)?;
            self.warning = self.hidden_files(&found);
            if self.has_overlay || !self.is_filled() || self.lacks_files()? {
                self.keep_only_written(&found)?;
            }
            if !self.has_overlay && request.may_copy_package && !self.is_filled() {
                self.fill(&request.scratch.join("copy"))?;
            }
            self.lock.lock_shared()?;
        }
        if self.has_overlay {
            return Ok(Some(Overlay {
                package: self.package.canonicalize()?,
                layer: self.folder.canonicalize()?,
                work: request.scratch.canonicalize()?.join("work"),
            }));
        }
        if self.is_filled() {
            request.program = self.in_copy(&request.program);
            request.cwd = request.cwd.as_deref().map(|cwd| self.in_copy(cwd));
            for text in request.args.iter_mut().chain(request.env.values_mut()) {
                *text = self.with_paths_in_copy(text);
            }
        } else if layer::has_files(&self.folder)? {
            return Err(io::Error::other(NO_OVERLAY));
        }
        Ok(None)
    }

    /// Moves what the program has written under other versions of Python to the folder of this one.
    fn follow_python(&self, current: &Path) -> io::Result<()> {
        let found = entries(&self.folder)?;
        let mut former = Vec::new();
        for (path, metadata) in &found {
            if path == current && !metadata.is_dir() {
                return Ok(());
            }
            // `python3.11` and `python3.12` differ in their extensions.
            if metadata.is_dir() && path != current && path.with_extension("") == current.with_extension("") {
                former.push(self.folder.join(path));
            }
        }
        if former.is_empty() {
            return Ok(());
        }
        // A moved copy would count as a written file.
        self.keep_only_written(&found)?;
        for folder in former.iter().filter(|folder| folder.exists()) {
            fs::create_dir_all(self.folder.join(current))?;
            move_missing(folder, &self.folder.join(current))?;
            // It stays if both versions have a file of the same name.
            let _ = fs::remove_dir(folder);
        }
        Ok(())
    }

    /// The folder that stands in for the package, if any.
    pub fn copy(&self) -> Option<&Path> {
        self.is_filled().then_some(&self.folder)
    }

    /// Deleted files of the package return at each start, as with an overlay.
    fn lacks_files(&self) -> io::Result<bool> {
        let is_missing = |path: &Path| self.folder.join(path).symlink_metadata().is_err();
        Ok(entries(&self.package)?.iter().any(|(path, _)| is_missing(path)))
    }

    fn hidden_files(&self, found: &[(PathBuf, Metadata)]) -> Option<String> {
        let mut hiding = found.iter().filter(|(path, metadata)| {
            let original = || self.package.join(path).symlink_metadata();
            if metadata.is_dir() {
                original().is_ok_and(|original| !original.is_dir())
            } else {
                is_written(path, metadata) && original().is_ok()
            }
        });
        let (first, _) = hiding.next()?;
        Some(format!(
            "the server has changed {} of its package's files, and its versions hide the installed ones, also after an upgrade; \
             to use an installed file, delete the changed one, such as {:?}",
            1 + hiding.count(),
            self.folder.join(first)
        ))
    }

    /// Removes copies, and an overlay's records of deletions, which no archive has and which would hide files of a later version.
    fn keep_only_written(&self, found: &[(PathBuf, Metadata)]) -> io::Result<()> {
        if self.record.is_symlink() {
            fs::remove_file(&self.record)?;
        }
        for (path, metadata) in found.iter().rev() {
            let is_copy = is_copy(path, metadata);
            let path = self.folder.join(path);
            if metadata.is_dir() {
                // Most folders lack the attribute, and a folder with written files stays.
                let _ = lremovexattr(&path, "user.overlay.opaque");
                let _ = is_copy.then(|| fs::remove_dir(&path));
            } else if is_copy || metadata.file_type().is_char_device() {
                fs::remove_file(&path)?;
            }
        }
        Ok(())
    }

    /// Copies are made in another folder, so that the layer never has one without its mark.
    fn fill(&self, staged: &Path) -> io::Result<()> {
        fs::create_dir(staged)?;
        let mut originals = entries(&self.package)?;
        originals.retain(|(_, metadata)| metadata.is_dir() || metadata.is_file() || metadata.is_symlink());
        for (path, metadata) in &originals {
            self.copy_entry(&self.package.join(path), metadata, &staged.join(path))?;
        }
        for (path, metadata) in &originals {
            // Python's compiled files stay valid, because they have only the seconds of their source.
            let time = Timespec {
                tv_sec: metadata.mtime().max(0),
                tv_nsec: mark(path).into(),
            };
            let times = Timestamps {
                last_access: time,
                last_modification: time,
            };
            utimensat(CWD, staged.join(path), &times, AtFlags::SYMLINK_NOFOLLOW)?;
            if !is_copy(path, &staged.join(path).symlink_metadata()?) {
                // The times of this file system are too coarse, so the package stays read-only.
                return Ok(());
            }
        }
        move_missing(staged, &self.folder)?;
        symlink(&self.installation, &self.record)
    }

    /// The links and scripts of a virtual environment name it by its absolute path.
    fn copy_entry(&self, original: &Path, metadata: &Metadata, copy: &Path) -> io::Result<()> {
        if metadata.is_dir() {
            return fs::create_dir(copy);
        }
        if metadata.is_symlink() {
            return symlink(self.in_copy(&fs::read_link(original)?), copy);
        }
        let may_be_script = metadata.mode() & 0o100 != 0 && metadata.len() <= SCRIPT_BYTES_MAX;
        match may_be_script.then(|| fs::read_to_string(original)) {
            Some(Ok(text)) if text.starts_with("#!") => {
                fs::write(copy, self.with_paths_in_copy(&text))?;
                fs::set_permissions(copy, metadata.permissions())
            }
            _ => fs::copy(original, copy).map(drop),
        }
    }

    fn in_copy(&self, path: &Path) -> PathBuf {
        path.strip_prefix(&self.package)
            .map_or(path.to_owned(), |within| self.folder.join(within))
    }

    fn with_paths_in_copy(&self, text: &str) -> String {
        text.replace(&*self.package.to_string_lossy(), &self.folder.to_string_lossy())
    }
}

/// Moves the entries of a folder that the layer lacks.
fn move_missing(from: &Path, layer: &Path) -> io::Result<()> {
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let target = layer.join(entry.file_name());
        match target.symlink_metadata() {
            Ok(own) if own.is_dir() && entry.file_type()?.is_dir() => move_missing(&entry.path(), &target)?,
            Ok(_) => {}
            Err(error) if error.kind() == io::ErrorKind::NotFound => fs::rename(entry.path(), target)?,
            Err(error) => return Err(error),
        }
    }
    Ok(())
}
