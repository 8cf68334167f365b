//! What a sandbox has refused to a running program.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Instant;

use super::network::NetworkFilter;
use super::paths::SandboxPaths;
use super::temporary;
use crate::Refusal;

/// The refusals of a program's sandbox, also after its end.
pub struct Refusals {
    pub(super) paths: SandboxPaths,
    pub(super) gate: Arc<NetworkFilter>,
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

    /// The refusal of a path, whether or not it exists.
    pub fn presumed(&self, path: &Path, may_lack_write: bool) -> Option<Refusal> {
        self.paths.presumed_refusal(path, may_lack_write)
    }

    /// Refuses writes to a client's folder that is not allowed, also if its path lies in the program's own `/tmp`.
    ///
    /// # Errors
    /// If that temporary folder cannot be changed.
    pub fn refuse_writes(&self, folder: &Path) -> io::Result<()> {
        temporary::block(&self.paths, folder)
    }

    /// The hosts and paths that were reported since this time, the latest first.
    pub fn since(&self, since: Instant) -> Vec<Refusal> {
        self.gate.refused_since(since)
    }
}
