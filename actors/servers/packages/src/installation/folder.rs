//! The folder of one installation on this node, and what lies beside it, out of the reach of install scripts.
//!
//! - `NAME.lock` names the program once the folder is complete. An installation holds its lock alone; running processes share it.
//! - `NAME.json` has the [`InstallationRecord`]. Release 0.4 wrote none.
//! - `NAME.scripts/home` has what install scripts wrote to their home.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use troupe_protocol::time::Timestamp;

use crate::installation::{Interpreter, VersionResolution};
use crate::package_locks::INSTALLATIONS_MAX;
use troupe_processes::server_files::remove_folder;

/// How an installation was made.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub struct InstallationRecord {
    pub interpreter: Option<Interpreter>,
    pub resolution: VersionResolution,
    /// When it was made, until the server has answered with it.
    pub unconfirmed_since: Option<Timestamp>,
}

#[derive(Clone)]
pub struct InstallationFolder(pub PathBuf);

impl InstallationFolder {
    pub fn named_after(packages: &Path, key: &str) -> Self {
        Self(packages.join(hex::encode(&Sha256::digest(key)[..8])))
    }

    /// Another folder for the same command line.
    pub fn variant(&self, key: &str) -> Self {
        // As release 0.4 named the folders for the versions of other nodes.
        Self::named_after(self.packages(), &format!("{:?}", (self.0.file_name(), Some(key))))
    }

    fn packages(&self) -> &Path {
        self.0.parent().unwrap_or(&self.0)
    }

    pub fn of_scripts(&self) -> PathBuf {
        self.0.with_extension("scripts")
    }

    pub fn open_lock(&self) -> io::Result<File> {
        fs::create_dir_all(self.packages())?;
        File::options()
            .create(true)
            .append(true)
            .open(self.0.with_extension("lock"))
    }

    /// The program within the folder; `None` while that is incomplete.
    pub fn program(&self) -> Option<PathBuf> {
        let program = fs::read_to_string(self.0.with_extension("lock")).ok()?;
        (!program.is_empty() && self.0.is_dir()).then(|| program.into())
    }

    pub fn record(&self) -> InstallationRecord {
        let json = fs::read(self.0.with_extension("json")).unwrap_or_default();
        serde_json::from_slice(&json).unwrap_or_default()
    }

    pub fn write_record(&self, record: &InstallationRecord) -> io::Result<()> {
        let file = tempfile::NamedTempFile::new_in(self.packages())?;
        fs::write(file.path(), serde_json::to_vec(record)?)?;
        file.persist(self.0.with_extension("json"))?;
        Ok(())
    }

    pub fn is_confirmed(&self) -> bool {
        self.program().is_some() && self.record().unconfirmed_since.is_none()
    }

    /// Empties this folder, and removes the oldest installations that no process uses. Blocks.
    pub fn make_room(&self) -> io::Result<()> {
        let files = fs::read_dir(self.packages())?.flatten().map(|entry| entry.path());
        let mut locks: Vec<PathBuf> = files
            .filter(|file| file.extension().is_some_and(|end| end == "lock"))
            .collect();
        locks.sort_by_cached_key(|lock| lock.metadata().and_then(|lock| lock.modified()).ok());
        let folders = locks.iter().rev().map(|lock| Self(lock.with_extension("")));
        // They are counted apart, or failed upgrades would displace the installation of an idle server.
        let (confirmed, others): (Vec<Self>, Vec<Self>) = folders.partition(Self::is_confirmed);
        for old in [confirmed, others]
            .iter()
            .flat_map(|folders| folders.iter().skip(INSTALLATIONS_MAX - 1))
        {
            let lock = old.open_lock()?;
            if lock.try_lock().is_ok() {
                fs::remove_file(old.0.with_extension("lock"))?;
                old.remove();
            }
        }
        self.remove();
        fs::create_dir(&self.0)
    }

    fn remove(&self) {
        // It may not exist.
        let _ = fs::remove_file(self.0.with_extension("json"));
        remove_folder(&self.of_scripts());
        remove_folder(&self.0);
    }
}
