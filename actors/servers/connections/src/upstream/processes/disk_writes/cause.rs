//! Tells state that stays on the node from caches, access times and a personal home. Every byte of a write must be accounted for.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use super::{WriteBaseline, WriteCounters, bytecode, home};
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
    /// Caches of an interpreter, access times, or files in a personal home, up to this moment.
    NoState(WriteBaseline),
    /// It has changed this file.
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
        let home = output.personal_home.lock().clone();
        let open = tree
            .iter()
            .flat_map(|process| changed_open_files(*process, self.files_after));
        let (open_in_home, mut open_elsewhere): (Vec<_>, Vec<_>) =
            open.partition(|file| home.as_ref().is_some_and(|home| file.starts_with(home)));
        if let Some(file) = open_elsewhere.pop() {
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
        let cause = home.map_or(WriteCause::Unknown, |home| {
            until.cause_beside_home(&home, &tree, written, sizes, !open_in_home.is_empty())
        });
        (counters, cause)
    }

    /// `sizes` are those of new caches. A file that stays open may be changed in place, any number of times. Blocks.
    fn cause_beside_home(
        mut self,
        home: &Path,
        tree: &[u32],
        written: WriteCounters,
        mut sizes: Vec<u64>,
        has_open_file: bool,
    ) -> WriteCause {
        if let Some(file) = home::changed_beside_programs(tree, home, self.files_after) {
            return WriteCause::File(file);
        }
        let changed = home::changed_in(home, usize::MAX, self.files_after);
        sizes.extend(changed.iter().map(|file| file.bytes));
        let is_explained =
            has_open_file || fits_into(written, &sizes) || changed.iter().any(home::ChangedFile::is_database);
        match changed.iter().map(|file| file.written_at).max() {
            Some(newest) if is_explained => {
                self.files_after = newest;
                WriteCause::NoState(self)
            }
            _ => WriteCause::Unknown,
        }
    }
}

/// Whether files of these sizes can hold all that was written, by either counter.
fn fits_into(written: WriteCounters, sizes: &[u64]) -> bool {
    let pages = sizes.iter().map(|bytes| bytes.next_multiple_of(PAGE_BYTES));
    written.passed_bytes <= sizes.iter().sum::<u64>() || written.disk_bytes <= pages.sum::<u64>()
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
fn changed_open_files(process: u32, after: SystemTime) -> Vec<PathBuf> {
    let mut changed = Vec::new();
    for descriptor in fs::read_dir(format!("/proc/{process}/fd"))
        .into_iter()
        .flatten()
        .flatten()
    {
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
            changed.push(path);
        }
    }
    changed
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
        assert!(fits_into(written(4_096, 108), &[100]), "with a pipe");
        assert!(!fits_into(written(8_192, 105), &[100]));
    }
}
