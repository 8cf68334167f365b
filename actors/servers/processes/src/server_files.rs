//! The files of server processes in the data folder. Local. The home folders cannot be made again, so the placement
//! of servers copies and moves them.
//!
//! A server's folder keeps its name through a rename, and stays in place while the server can be restored. So no kill and no absent
//! node can leave a move half done.
//!
//! `servers/NAME/` has `homes/`, with the private folder of a sandbox; `shares/NUMBER/homes/`, with one for each person of that share;
//! `packages/`, which a sandbox changes only in its layer; and the lists of a server that is stopped while idle.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fmt, fs, io};

use tempfile::TempDir;
use troupe_protocol::cluster::Share;
use troupe_protocol::server::ServerName;
use troupe_runtime::clock;
use troupe_sandbox::{Launcher, layer};
use troupe_store::files::remove_foreign_folder;

use troupe_outbound::sources::ServerSource;

use crate::command_home::CommandHome;

const FOLDER: &str = "servers";
const SHARES: &str = "shares";
/// No server can have these names.
const TEMPORARY: &str = ".temporary";
const REMOVED: &str = ".removed";
/// How long the home folder of a removed server is kept: the server may have stored its only data there.
const HOME_RETENTION_S: u64 = 7 * 24 * 3_600;

/// The files of all servers on this node, and their sandboxes.
pub struct ServerFiles {
    root: PathBuf,
    pub launcher: Launcher,
    pub home: CommandHome,
    servers: Arc<dyn ServerSource>,
}

impl fmt::Debug for ServerFiles {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ServerFiles")
    }
}

impl ServerFiles {
    /// For a node with this data folder. Called before any server starts.
    pub fn new(data: &Path, launcher: Launcher, servers: Arc<dyn ServerSource>) -> Self {
        let root = std::path::absolute(data)
            .unwrap_or_else(|_| data.to_owned())
            .join(FOLDER);
        remove_folder(&root.join(TEMPORARY));
        let files = Self {
            root,
            launcher,
            home: CommandHome::new(data),
            servers,
        };
        files.outdated_homes().for_each(|home| remove_folder(&home));
        files
    }

    pub(crate) fn data_folder(&self) -> Option<&Path> {
        self.root.parent()
    }

    fn outdated_homes(&self) -> impl Iterator<Item = PathBuf> {
        let homes = fs::read_dir(self.root.join(REMOVED))
            .into_iter()
            .flatten()
            .flatten()
            .map(|home| home.path());
        let removed_at = |home: &PathBuf| home.extension()?.to_str()?.parse::<u64>().ok();
        homes.filter(move |home| removed_at(home).is_some_and(|at| at + HOME_RETENTION_S < now_s()))
    }

    pub fn remove_outdated_homes(&self) {
        self.outdated_homes().map(TemporaryFolder).for_each(drop);
    }

    /// Moves the home folder that all callers share to `.removed/NAME.TIME`, and its layer to `.removed/NAME.layer.TIME`, unless they
    /// are empty. Those of personal accounts go.
    fn keep_home(&self, server: &ServerName) -> io::Result<()> {
        let homes = fs::read_dir(self.of(server).join("homes"))
            .into_iter()
            .flatten()
            .flatten();
        let shared = homes.filter(|home| home.file_name().as_encoded_bytes().ends_with(b"-shared"));
        let Some(private) = shared.map(|home| home.path()).max() else {
            return Ok(());
        };
        let keep = |folder: &Path, name: String| {
            fs::create_dir_all(self.root.join(REMOVED))?;
            fs::rename(
                folder,
                self.root.join(REMOVED).join(format!("{name}.{}", now_s())),
            )
        };
        let home = private.join("home");
        let layer = private.join(layer::FOLDER);
        if layer.exists() && layer::has_files(&layer).unwrap_or(true) {
            keep(&layer, format!("{server}.{}", layer::FOLDER))?;
        }
        if home.exists() && fs::remove_dir(&home).is_err() {
            keep(&home, server.to_string())?;
        }
        Ok(())
    }

    pub fn of(&self, server: &ServerName) -> PathBuf {
        self.named(&self.servers.folder(server))
    }

    pub fn named(&self, folder: &str) -> PathBuf {
        self.root.join(folder)
    }

    /// Whether a path without links is among the files that servers and their packages write.
    pub fn contains(&self, real: &Path) -> bool {
        self.root.canonicalize().is_ok_and(|root| real.starts_with(root))
    }

    pub fn temporary_folder(&self) -> io::Result<TempDir> {
        let folder = self.root.join(TEMPORARY);
        fs::create_dir_all(&folder)?;
        tempfile::tempdir_in(folder)
    }

    pub fn temporary(&self) -> io::Result<TemporaryFolder> {
        Ok(TemporaryFolder(self.temporary_folder()?.keep()))
    }

    /// The same for a folder that its user creates when it needs one.
    pub fn unused_temporary(&self) -> TemporaryFolder {
        TemporaryFolder(
            self.root
                .join(TEMPORARY)
                .join(format!("{:016x}", fastrand::u64(..))),
        )
    }

    /// Removes the files under the name of an unregistered server, unless they belong to a renamed or restorable one.
    pub fn remove(&self, server: &ServerName) {
        let folder = self.of(server);
        self.remove_outdated_homes();
        if folder.exists()
            && !self.servers.keeps_folder(server.as_str())
            && let Err(error) = self
                .keep_home(server)
                .and_then(|()| self.temporary())
                .and_then(|bin| fs::rename(&folder, bin.0.join("removed")))
        {
            tracing::warn!(%server, %error, "cannot remove the files of a removed server");
        }
    }
}

/// The folder with the `homes/` of a share, or of the first process, in a server's folder.
pub fn folder_of_share(server_folder: &Path, share: Option<Share>) -> PathBuf {
    match share {
        Some(share) => server_folder.join(SHARES).join(share.to_string()),
        None => server_folder.to_owned(),
    }
}

fn now_s() -> u64 {
    clock::unix_s().unsigned_abs()
}

/// A folder that is removed in the background when this is dropped, or at the node's next start.
pub struct TemporaryFolder(pub PathBuf);

impl Drop for TemporaryFolder {
    fn drop(&mut self) {
        let folder = std::mem::take(&mut self.0);
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            runtime.spawn_blocking(move || remove_folder(&folder));
        }
    }
}

pub fn remove_folder(folder: &Path) {
    if let Some(error) = remove_foreign_folder(folder)
        .err()
        .filter(|error| error.kind() != io::ErrorKind::NotFound)
    {
        tracing::debug!(%error, folder = %folder.display(), "cannot remove a folder");
    }
}
