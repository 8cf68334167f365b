//! The database of `sled_engine` and its file: syncs, and how much is written between two of them.

use std::fs::File;
use std::io;
use std::sync::atomic::{AtomicUsize, Ordering};

use super::engine::{BULK_STEP_BYTES, EngineError};
use super::sled_watchdog::SledWatchdog;

pub(super) struct Disk {
    pub(super) database: sled::Db,
    file: File,
    /// Whether a write to the file is durable when it returns.
    is_synchronous: bool,
    /// Written since the last sync.
    unsynced_bytes: AtomicUsize,
    _watchdog: SledWatchdog,
}

impl Disk {
    pub(super) fn new(database: sled::Db, file: File, is_synchronous: bool) -> io::Result<Self> {
        Ok(Self {
            _watchdog: SledWatchdog::start(database.clone())?,
            database,
            file,
            is_synchronous,
            unsynced_bytes: AtomicUsize::new(0),
        })
    }

    /// Returns once everything written so far would survive a power cut.
    pub(super) fn sync(&self) -> Result<(), EngineError> {
        // What is written during the sync counts for the next one.
        self.unsynced_bytes.store(0, Ordering::Relaxed);
        let flushed = self.database.flush().map_err(EngineError::from);
        let synced = flushed.and_then(|_| {
            if self.is_synchronous {
                Ok(())
            } else {
                self.file
                    .sync_data()
                    .map_err(|error| EngineError(format!("fdatasync: {error}")))
            }
        });
        if synced.is_err() {
            self.drop_cached_pages();
        }
        synced
    }

    /// Syncs before a write of this size if too much would be unsynced after it.
    pub(super) fn make_room(&self, bytes: usize) -> Result<(), EngineError> {
        let unsynced_bytes = self.unsynced_bytes.load(Ordering::Relaxed);
        if unsynced_bytes > 0 && unsynced_bytes + bytes > BULK_STEP_BYTES {
            self.sync()?;
        }
        self.unsynced_bytes.fetch_add(bytes, Ordering::Relaxed);
        Ok(())
    }

    /// After a failed sync the kernel may keep pages that never reached the disk, and report them as written. Without them
    /// in its cache, the next start recovers what the disk really holds.
    fn drop_cached_pages(&self) {
        #[cfg(target_os = "linux")]
        if let Err(error) = rustix::fs::fadvise(&self.file, 0, None, rustix::fs::Advice::DontNeed) {
            tracing::warn!(%error, "cannot remove the database from the page cache");
        }
    }

    #[cfg(test)]
    pub(super) fn unsynced_bytes(&self) -> usize {
        self.unsynced_bytes.load(Ordering::Relaxed)
    }
}
