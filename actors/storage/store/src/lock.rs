//! One node per data folder: an advisory lock, which the kernel releases when the process ends.

use std::fs::{File, OpenOptions, TryLockError};
use std::io::{Read, Seek, Write};
use std::path::Path;
use std::time::Duration;

use super::StoreError;

/// How often a lock in the name of this process is tried. A node that restarts itself keeps its process ID and may not have
/// unlocked; then a child process holds the lock between fork and exec.
const LOOKS_MAX: u32 = 100;
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// Holds the folder until dropped.
pub(super) struct FolderLock {
    file: File,
}

impl FolderLock {
    /// Takes the folder for this process and writes down which one it is.
    pub(super) fn take(folder: &Path) -> Result<Self, StoreError> {
        Self::take_with(folder, pause)
    }

    fn take_with(folder: &Path, mut pause: impl FnMut()) -> Result<Self, StoreError> {
        let path = folder.join("lock");
        let failed = |error: &std::io::Error| StoreError::file("lock", &path, error);
        let mut file = OpenOptions::new()
            .read(true)
            .write(true)
            .create(true)
            .truncate(false) // the holder's process id is in it
            .open(&path)
            .map_err(|error| failed(&error))?;
        for look in 1.. {
            match file.try_lock() {
                Ok(()) => break,
                Err(TryLockError::Error(error)) => return Err(failed(&error)),
                Err(TryLockError::WouldBlock) => {}
            }
            let holder = holder(&mut file);
            if holder != Some(std::process::id()) || look == LOOKS_MAX {
                let folder = folder.to_owned();
                return Err(StoreError::InUse { folder, holder });
            }
            pause();
        }
        let written = file
            .set_len(0)
            .and_then(|()| file.rewind())
            .and_then(|()| writeln!(file, "{}", std::process::id()));
        written.map_err(|error| failed(&error))?;
        Ok(Self { file })
    }
}

impl Drop for FolderLock {
    /// Closing the file is not enough: a child process shares the lock between fork and exec.
    fn drop(&mut self) {
        let _ = self.file.unlock();
    }
}

#[expect(
    clippy::disallowed_methods,
    reason = "a store is opened where blocking is allowed"
)]
fn pause() {
    std::thread::sleep(POLL_INTERVAL);
}

fn holder(file: &mut File) -> Option<u32> {
    let mut text = String::new();
    file.rewind().ok()?;
    file.read_to_string(&mut text).ok()?;
    text.trim().parse().ok()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_lock_is_released_although_a_child_process_has_inherited_its_file() {
        let folder = tempfile::tempdir().unwrap();
        let held = FolderLock::take(folder.path()).unwrap();
        let _inherited = held.file.try_clone().unwrap();
        drop(held);
        FolderLock::take(folder.path()).unwrap();
    }

    #[test]
    fn a_lock_of_this_process_is_waited_for_a_limited_time() {
        let folder = tempfile::tempdir().unwrap();
        let mut held = Some(FolderLock::take(folder.path()).unwrap());
        assert!(matches!(
            FolderLock::take_with(folder.path(), || ()),
            Err(StoreError::InUse { holder: Some(holder), .. }) if holder == std::process::id()
        ));
        FolderLock::take_with(folder.path(), || drop(held.take())).unwrap();
    }
}
