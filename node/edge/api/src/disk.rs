//! Free space on the disk of the data folder.

use std::path::Path;

use troupe_protocol::api::{Remedy, Warning, WarningCode, WarningScope};

/// More free space is never a reason for a warning. The alert `TroupeDiskAlmostFull` has the same limits.
const LOW_BYTES_MAX: u64 = 2_000_000_000;

/// The space of a file system.
#[derive(Debug, Clone, Copy)]
pub struct DiskSpace {
    /// Without the blocks that are reserved for root.
    pub free_bytes: u64,
    pub size_bytes: u64,
}

impl DiskSpace {
    /// The space of the file system that has this folder, if the system tells.
    pub fn of(folder: &Path) -> Option<Self> {
        let found = rustix::fs::statvfs(folder).ok()?;
        Some(Self {
            free_bytes: found.f_bavail.saturating_mul(found.f_frsize),
            size_bytes: found.f_blocks.saturating_mul(found.f_frsize),
        })
    }

    pub fn warning(self) -> Option<Warning> {
        let [free_mb, size_mb] = [self.free_bytes, self.size_bytes].map(|bytes| bytes / 1_000_000);
        if self.free_bytes >= LOW_BYTES_MAX.min(self.size_bytes / 10) {
            return None;
        }
        let reason = format!(
            "the disk of the data folder has only {free_mb} MB of {size_mb} MB free, and the node refuses changes \
             when the disk is full"
        );
        let remedy = Remedy::manual(
            "Free disk space",
            "remove other files from the disk, or enlarge it",
        );
        let warning = Warning::new(
            WarningCode::DiskAlmostFull,
            WarningScope::Node,
            "The disk is almost full",
            reason,
        );
        Some(warning.with_remedy(remedy))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_warning_needs_little_space_both_in_bytes_and_in_share() {
        let warns = |free_mb: u64, size_mb: u64| {
            let free_bytes = free_mb * 1_000_000;
            let size_bytes = size_mb * 1_000_000;
            DiskSpace {
                free_bytes,
                size_bytes,
            }
            .warning()
            .is_some()
        };
        assert!(warns(900, 10_000) && warns(1_900, 4_000_000));
        assert!(!warns(1_100, 10_000) && !warns(50_000, 4_000_000));
        assert!(!warns(0, 0), "some file systems report no size");
    }
}
