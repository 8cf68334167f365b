//! What a sandbox has refused to a running program.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Instant;

use parking_lot::Mutex;

use super::network::NetworkFilter;
use super::paths::{PathAccess, SandboxPaths};
use super::temporary;
use crate::Refusal;

/// The refusals of a program's sandbox, also after its end.
pub struct Refusals {
    pub(super) paths: SandboxPaths,
    pub(super) gate: Arc<NetworkFilter>,
    /// The program's home folder, if that is its working directory.
    pub(super) working_home: Option<PathBuf>,
    /// The project folders of the program's client that the program cannot write; `None` until the client names a folder.
    pub(super) refused_projects: Mutex<Option<Vec<PathBuf>>>,
}

impl Refusals {
    /// Reports a path that a call names, if the sandbox hides it. With `may_lack_write`, also one that the program can only read.
    pub fn report(&self, path: &Path, may_lack_write: bool) {
        if let Some(refusal) = self.paths.refusal_of(path, may_lack_write) {
            self.gate.report(refusal);
        }
    }

    /// Whether a path exists, and the program cannot read it.
    pub fn hides(&self, path: &Path) -> bool {
        self.paths.unreadable(path).is_some()
    }

    /// The permissions that a path may lack, whether or not it exists.
    pub fn presumed(&self, path: &Path, may_lack_write: bool) -> Vec<Refusal> {
        let projects = self.refused_projects.lock();
        self.paths
            .presumed_refusals(path, may_lack_write, projects.as_deref().unwrap_or_default())
    }

    /// Notes the project folders of the program's client. Writes to one that is not allowed then fail, also if its path lies in the
    /// program's own `/tmp`.
    ///
    /// # Errors
    /// If that temporary folder cannot be changed.
    pub fn set_projects(&self, mut folders: Vec<PathBuf>) -> io::Result<()> {
        let has_projects = !folders.is_empty();
        folders.retain(|folder| {
            let real = folder.canonicalize().unwrap_or_else(|_| folder.clone());
            self.paths.access(&real) < Some(PathAccess::Write)
        });
        *self.refused_projects.lock() = has_projects.then(|| folders.clone());
        folders
            .iter()
            .try_for_each(|folder| temporary::block(&self.paths, folder))
    }

    /// The first project folder that the program cannot write.
    pub fn refused_project(&self) -> Option<PathBuf> {
        self.refused_projects.lock().as_ref()?.first().cloned()
    }

    /// Whether the program's client has named a project folder.
    pub fn knows_projects(&self) -> bool {
        self.refused_projects.lock().is_some()
    }

    /// Whether a relative path of the program leads to a file in its home folder.
    pub fn is_file_in_home(&self, relative: &Path) -> bool {
        let Some(home) = &self.working_home else {
            return false;
        };
        // The program may have made a link to any other place.
        let real = home.join(relative).canonicalize();
        real.is_ok_and(|real| real.starts_with(home) && real.is_file())
    }

    /// The permission for writing to a folder, if an administrator could sensibly give it.
    pub fn write_refusal(&self, folder: &Path) -> Option<Refusal> {
        self.paths.write_refusal(folder)
    }

    /// The file or folder in the program's own temporary folder that is or holds this path.
    pub fn temporary_entry(&self, path: &Path) -> Option<PathBuf> {
        temporary::entry_of(&self.paths, path)
    }

    /// The hosts and paths that were reported since this time, the latest first.
    pub fn since(&self, since: Instant) -> Vec<Refusal> {
        self.gate.refused_since(since)
    }
}
