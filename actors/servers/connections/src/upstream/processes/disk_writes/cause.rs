//! Tells state from caches and access times. A write is no state only if every byte of it is accounted for.

use std::fs;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use super::{WriteBaseline, WriteCounters, bytecode};
use crate::upstream::processes::process_tree::with_descendants;
use troupe_processes::single_process::SingleProcess;
use troupe_runtime::blocking;

const PAGE_BYTES: u64 = 4_096;
/// The counters do not add up while a file is being written, or output is on its way.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
const LOOKS_MAX: usize = 20;

/// Why a process has written to a disk.
#[derive(Debug)]
pub(in crate::upstream) enum WriteCause {
    /// Caches of an interpreter, or access times, up to this moment.
    NoState(WriteBaseline),
    /// It has changed this file, and still has it open.
    File(PathBuf),
    Unknown,
}

impl WriteBaseline {
    /// The cause of the writes since this moment.
    pub async fn cause_of_writes(self, output: &Arc<SingleProcess>) -> WriteCause {
        let mut earlier = None;
        for _ in 0..LOOKS_MAX {
            let output = Arc::clone(output);
            let Ok((counters, cause)) = blocking(move || self.look(&output)).await else {
                break;
            };
            if !matches!(cause, WriteCause::Unknown) || earlier == Some(counters) {
                return cause;
            }
            earlier = Some(counters);
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        WriteCause::Unknown
    }

    /// Blocks.
    fn look(&self, output: &SingleProcess) -> (WriteCounters, WriteCause) {
        let tree = with_descendants(self.process);
        let counters = WriteCounters::of(&tree, output);
        if let Some(file) = tree
            .iter()
            .find_map(|process| changed_open_file(*process, self.files_after))
        {
            return (counters, WriteCause::File(file));
        }
        let written = WriteCounters {
            disk_bytes: counters.disk_bytes.wrapping_sub(self.counters.disk_bytes),
            passed_bytes: counters.passed_bytes.wrapping_sub(self.counters.passed_bytes),
        };
        let mut until = Self { counters, ..*self };
        if written.passed_bytes == 0 {
            return (counters, WriteCause::NoState(until));
        }
        let caches = bytecode::written_after(&tree, self.files_after);
        let sizes: Vec<u64> = caches.iter().map(|cache| cache.bytes).collect();
        if let Some(newest) = caches.first()
            && are_only_caches(written, &sizes)
        {
            until.files_after = newest.written_at;
            return (counters, WriteCause::NoState(until));
        }
        (counters, WriteCause::Unknown)
    }
}

/// Whether the newest of these files make up all that was written; the older ones may precede the baseline. Either counter proves
/// it: the first also grows with pipes and some sockets, the second with the metadata of a file system that has no journal.
fn are_only_caches(written: WriteCounters, newest_first: &[u64]) -> bool {
    let mut explained = WriteCounters::default();
    for bytes in newest_first {
        explained.passed_bytes += bytes;
        explained.disk_bytes += bytes.next_multiple_of(PAGE_BYTES);
        if explained.passed_bytes == written.passed_bytes || explained.disk_bytes == written.disk_bytes {
            return true;
        }
    }
    false
}

/// This also finds a database that is changed through memory, without `write`.
fn changed_open_file(process: u32, after: SystemTime) -> Option<PathBuf> {
    let descriptors = fs::read_dir(format!("/proc/{process}/fd")).ok()?;
    for descriptor in descriptors.flatten() {
        // The permissions of the link are the mode in which the file is open.
        let is_writable = descriptor
            .metadata()
            .is_ok_and(|link| !link.permissions().readonly());
        let Ok(path) = fs::read_link(descriptor.path()) else {
            continue;
        };
        // A pipe, a socket or a deleted file is not at its path.
        let is_changed = |file: fs::Metadata| file.is_file() && file.modified().is_ok_and(|at| at > after);
        if is_writable && !bytecode::is_cache(&path) && path.metadata().is_ok_and(is_changed) {
            return Some(path);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_small_file_beside_caches_is_not_overlooked() {
        let written = |disk_bytes, passed_bytes| WriteCounters {
            disk_bytes,
            passed_bytes,
        };
        let caches = [5_000, 100, 70];
        assert!(are_only_caches(written(12_288, 9_999), &caches), "with a pipe");
        assert!(are_only_caches(written(40_960, 5_100), &caches), "with metadata");
        assert!(!are_only_caches(written(20_480, 5_171), &caches));
        assert!(!are_only_caches(written(4_096, 1), &[]));
    }
}
