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
    /// The project folders of the program's client that the program cannot write.
    pub(super) refused_projects: Mutex<Vec<PathBuf>>,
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
        self.paths
            .presumed_refusals(path, may_lack_write, &self.refused_projects.lock())
    }

    /// Notes the project folders of the program's client. Writes to one that is not allowed then fail, also if its path lies in the
    /// program's own `/tmp`.
    ///
    /// # Errors
    /// If that temporary folder cannot be changed.
    pub fn set_projects(&self, mut folders: Vec<PathBuf>) -> io::Result<()> {
        folders.retain(|folder| {
            let real = folder.canonicalize().unwrap_or_else(|_| folder.clone());
            self.paths.access(&real) < Some(PathAccess::Write)
        });
        self.refused_projects.lock().clone_from(&folders);
        folders
            .iter()
            .try_for_each(|folder| temporary::block(&self.paths, folder))
    }

    /// The first project folder that the program cannot write.
    pub fn refused_project(&self) -> Option<PathBuf> {
        self.refused_projects.lock().first().cloned()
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
