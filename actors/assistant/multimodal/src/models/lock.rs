//! One download of a file at a time, also by several processes that share a model folder.

use std::fs::{self, File, OpenOptions, TryLockError};
use std::io;
use std::path::Path;

use sha2::{Digest, Sha256};

/// The folder of the lock files, within a model folder. They are never deleted, because another process may have opened one.
const LOCKS_FOLDER: &str = ".locks";

/// The right to download one file. It ends when the lock is dropped, or with the process.
pub struct DownloadLock {
    _file: Option<File>,
}

impl DownloadLock {
    /// Locks the file with this path in the model folder. Returns nothing while another download has the lock.
    pub fn try_acquire(folder: &Path, path: &str) -> Option<Self> {
        match lock_file(folder, path) {
            Ok(file) => Some(Self { _file: Some(file) }),
            Err(TryLockError::WouldBlock) => None,
            Err(TryLockError::Error(error)) => {
                // Some network file systems have no locks. The digest is checked all the same.
                tracing::info!(%error, path, "cannot lock a model file; downloading without a lock");
                Some(Self { _file: None })
            }
        }
    }
}

fn lock_file(folder: &Path, path: &str) -> Result<File, TryLockError> {
    let file = open(folder, path).map_err(TryLockError::Error)?;
    file.try_lock()?;
    Ok(file)
}

fn open(folder: &Path, path: &str) -> io::Result<File> {
    let locks = folder.join(LOCKS_FOLDER);
    fs::create_dir_all(&locks)?;
    let name = hex::encode(Sha256::digest(path.as_bytes()));
    let mut options = OpenOptions::new();
    options.create(true).append(true).open(locks.join(name))
}
