//! The reserve of the disk. A node whose database cannot write refuses all changes, so copies in the background leave it room.
//!
//! Single blobs that a request stores, such as documents and results, may use the reserve.

use troupe_store::Store;
use troupe_store::StoreError;

use crate::BlobError;

/// Twice the largest batch of the store, which is written to the log and to the database.
const RESERVE_BYTES_MIN: u64 = 2 * troupe_store::BATCH_BYTES_MAX as u64;
const RESERVE_BYTES_MAX: u64 = 512 * 1024 * 1024;

/// A twentieth of the disk within the bounds, and never more than a quarter.
pub(crate) fn reserve_bytes(disk_bytes: u64) -> u64 {
    let bounded = (disk_bytes / 20).clamp(RESERVE_BYTES_MIN, RESERVE_BYTES_MAX);
    bounded.min(disk_bytes / 4)
}

struct DiskSpace {
    free_bytes: u64,
    reserve_bytes: u64,
}

/// The free space that copies must leave.
#[derive(Clone, Copy)]
pub struct DiskReserve<'a> {
    pub(crate) store: &'a Store,
}

impl DiskReserve<'_> {
    /// `None` for a file system that does not report its size.
    fn disk(self) -> Option<DiskSpace> {
        let found = rustix::fs::statvfs(self.store.folder()).ok()?;
        (found.f_blocks > 0).then(|| DiskSpace {
            free_bytes: found.f_bavail.saturating_mul(found.f_frsize),
            reserve_bytes: reserve_bytes(found.f_blocks.saturating_mul(found.f_frsize)),
        })
    }

    /// Checks that the reserve remains after so many further bytes.
    ///
    /// # Errors
    /// [`BlobError::NoSpace`].
    pub fn check_space(self, bytes: u64) -> Result<(), BlobError> {
        match self.disk() {
            Some(disk) if disk.free_bytes < bytes.saturating_add(disk.reserve_bytes) => {
                Err(BlobError::NoSpace {
                    reserve_bytes: disk.reserve_bytes,
                })
            }
            _ => Ok(()),
        }
    }

    /// Reports a disk that has filled up since the check, or a quota, in the same way as the check.
    pub(crate) fn as_lack_of_space(self, error: BlobError) -> BlobError {
        match error {
            BlobError::Store(StoreError::DiskFull { .. }) => BlobError::NoSpace {
                reserve_bytes: self.disk().map_or(RESERVE_BYTES_MIN, |disk| disk.reserve_bytes),
            },
            other => other,
        }
    }
}
