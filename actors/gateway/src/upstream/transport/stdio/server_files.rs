//! The files of server processes in the data folder. Local; only the home folders cannot be made again.
//!
//! `servers/NAME/` has `homes/`, with a private folder for each user of a sandbox; `packages/`, which a sandbox can only read; and the
//! lists of a server that is stopped while idle.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use tempfile::TempDir;
use troupe_protocol::server::ServerName;
use troupe_sandbox::Launcher;

const FOLDER: &str = "servers";
/// No server can have this name.
const TEMPORARY: &str = ".temporary";

/// The files of all servers on this node, and their sandboxes.
#[derive(Debug)]
pub struct ServerFiles {
    root: PathBuf,
    pub launcher: Launcher,
}

impl ServerFiles {
    /// For a node with this data folder. Called before any server starts.
    pub fn new(data: &Path, launcher: Launcher) -> Self {
        let root = std::path::absolute(data)
            .unwrap_or_else(|_| data.to_owned())
            .join(FOLDER);
        remove_folder(&root.join(TEMPORARY));
        Self { root, launcher }
    }

    pub(in crate::upstream) fn of(&self, server: &ServerName) -> PathBuf {
        self.root.join(server.as_str())
    }

    pub(super) fn temporary(&self) -> io::Result<Temporary> {
        let folder = self.root.join(TEMPORARY);
        fs::create_dir_all(&folder)?;
        Ok(Temporary(tempfile::tempdir_in(folder).map(TempDir::keep)?))
    }

    /// Removes all files of a server. Its name is free at once.
    pub(in crate::upstream) fn remove(&self, server: &ServerName) {
        let folder = self.of(server);
        if folder.exists()
            && let Err(error) = self
                .temporary()
                .and_then(|bin| fs::rename(&folder, bin.0.join("removed")))
        {
            tracing::warn!(%server, %error, "cannot remove the files of a removed server");
        }
    }
}

/// A folder that is removed in the background when this is dropped, or at the node's next start.
pub(super) struct Temporary(pub PathBuf);

impl Drop for Temporary {
    fn drop(&mut self) {
        let folder = std::mem::take(&mut self.0);
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            runtime.spawn_blocking(move || remove_folder(&folder));
        }
    }
}

pub(super) fn remove_folder(folder: &Path) {
    if let Some(error) = fs::remove_dir_all(folder)
        .err()
        .filter(|error| error.kind() != io::ErrorKind::NotFound)
    {
        tracing::debug!(%error, folder = %folder.display(), "cannot remove a folder");
    }
}
