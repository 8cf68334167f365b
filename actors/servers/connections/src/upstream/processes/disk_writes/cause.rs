//! Tells state that stays on the node from caches, access times and a personal home. Every byte of a write must be accounted for.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use super::common::CommonFolders;
use super::home::HomeFile;
use super::stray::{NamedPaths, OwnPlaces, WritePlace};
use super::{CounterFiles, WriteBaseline, WriteCounters, bytecode, home};
use crate::upstream::processes::process_tree::with_descendants;
use troupe_processes::single_process::SingleProcess;
use troupe_runtime::blocking;

const PAGE_BYTES: u64 = 4_096;
/// The counters do not add up while a file is being written, or output is on its way.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
const LOOKS_MAX: usize = 20;
/// Each doubles the sums that are tried.
const APPENDED_FILES_MAX: usize = 6;

/// Why a process has written to a disk.
#[derive(Debug)]
pub(in crate::upstream) enum WriteCause {
    /// Caches of an interpreter, access times, or files in a personal home, up to this moment.
    NoState(WriteBaseline),
    /// It has changed this file, which the processes of all the server's people can read.
    CommonFile(PathBuf),
    /// It has changed a file, perhaps this one, at a place that is neither its own nor named by a call.
    Stray(Option<PathBuf>),
    /// It has changed this file.
    File(PathBuf),
    /// It has changed a file outside its home.
    Unknown,
    /// It has changed its home, which does not account for all that it has written.
    Unclear,
}

impl WriteBaseline {
    /// Adds the sizes that the files of the personal home have now.
    pub async fn with_home_sizes(mut self, output: &SingleProcess) -> Self {
        let Some(home) = output.personal_home.lock().clone() else {
            return self;
        };
        let measuring = blocking(move || home::sizes_of(&home::files_of(&home)));
        self.home_sizes = measuring.await.ok().map(Arc::new);
        self
    }

    /// The cause of the writes since this moment.
    pub async fn cause_of_writes(self, output: &Arc<SingleProcess>) -> WriteCause {
        let mut earlier = None;
        let mut cause = WriteCause::Unknown;
        for _ in 0..LOOKS_MAX {
            let output = Arc::clone(output);
            let baseline = self.clone();
            let Ok((counters, found)) = blocking(move || baseline.look(&output)).await else {
                break;
            };
            cause = found;
            if !matches!(cause, WriteCause::Unknown | WriteCause::Unclear) || earlier == Some(counters) {
                break;
            }
            earlier = Some(counters);
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        cause
    }

    /// The cause of the writes since this moment, if that is a common file.
    pub async fn common_cause(&self, output: &Arc<SingleProcess>) -> Option<WriteCause> {
        let baseline = self.clone();
        let output = Arc::clone(output);
        let finding = blocking(move || {
            CommonFolders::of(&with_descendants(baseline.process), &output).changed_file(baseline.quiet_until)
        });
        finding.await.ok()?.map(WriteCause::CommonFile)
    }

    /// Where the process has written since this moment.
    pub async fn place_of_writes(&self, output: &Arc<SingleProcess>, named: NamedPaths) -> WritePlace {
        let baseline = self.clone();
        let output = Arc::clone(output);
        let finding = blocking(move || {
            let tree = with_descendants(baseline.process);
            let counters = CounterFiles::of(&tree).read(&output);
            OwnPlaces::of(&tree, &output, named).place_of_writes(&baseline, counters)
        });
        finding.await.unwrap_or(WritePlace::Harmless)
    }

    /// Blocks.
    fn look(self, output: &SingleProcess) -> (WriteCounters, WriteCause) {
        let tree = with_descendants(self.process);
        let counters = CounterFiles::of(&tree).read(output);
        (counters, self.explain(counters, &tree, output))
    }

    /// Why the counters of these processes have risen to these values. Blocks.
    pub(super) fn explain(
        mut self,
        counters: WriteCounters,
        tree: &[u32],
        output: &SingleProcess,
    ) -> WriteCause {
        let home = output.personal_home.lock().clone();
        let is_in_home = |file: &PathBuf| home.as_ref().is_some_and(|home| file.starts_with(home));
        let mut open = tree
            .iter()
            .flat_map(|process| changed_open_files(*process, self.quiet_until));
        if let Some(file) = open.find(|file| !is_in_home(file)) {
            return WriteCause::File(file);
        }
        let written = counters.since(self.counters);
        self.counters = counters;
        if written.passed_bytes == 0 {
            return WriteCause::NoState(self);
        }
        let caches = bytecode::written_after(tree, self.files_after);
        let sizes: Vec<u64> = caches.iter().map(|cache| cache.bytes).collect();
        if let Some(newest) = caches.first()
            && are_only_caches(written, &sizes)
        {
            self.files_after = newest.written_at;
            return WriteCause::NoState(self);
        }
        match home {
            Some(home) => self.cause_beside_home(&home, written, &sizes),
            None => WriteCause::Unknown,
        }
    }

    /// Blocks.
    fn cause_beside_home(mut self, home: &Path, written: WriteCounters, caches: &[u64]) -> WriteCause {
        let files = home::files_of(home);
        let former_bytes = |file: &HomeFile| self.home_sizes.as_ref()?.get(&file.path).copied();
        let is_changed = |file: &&HomeFile| {
            file.written_at > self.files_after || former_bytes(file).is_some_and(|bytes| bytes != file.bytes)
        };
        let changed: Vec<&HomeFile> = files.iter().filter(is_changed).collect();
        let Some(newest) = changed.iter().map(|file| file.written_at).max() else {
            return WriteCause::Unknown;
        };
        let in_home = changed
            .iter()
            .map(|file| (former_bytes(file).unwrap_or(0), file.bytes));
        let sizes: Vec<(u64, u64)> = in_home.chain(caches.iter().map(|bytes| (0, *bytes))).collect();
        if !account_for(written, &sizes) {
            return WriteCause::Unclear;
        }
        self.files_after = newest;
        self.home_sizes = Some(Arc::new(home::sizes_of(&files)));
        WriteCause::NoState(self)
    }
}

/// Whether files with these former and present sizes make up all that was written, if each was either replaced or appended to. A
/// database is changed in place, so it leaves open whether another file was written too.
fn account_for(written: WriteCounters, sizes: &[(u64, u64)]) -> bool {
    let whole_bytes: u64 = sizes.iter().map(|(_, bytes)| bytes).sum();
    let page_bytes: u64 = sizes
        .iter()
        .map(|(_, bytes)| bytes.next_multiple_of(PAGE_BYTES))
        .sum();
    // Pipes and some sockets add to what is passed, but no page.
    if written.passed_bytes >= whole_bytes && written.disk_bytes <= page_bytes {
        return true;
    }
    let grown = sizes
        .iter()
        .filter(|(former, bytes)| (1..=*bytes).contains(former));
    let mut possible = vec![whole_bytes];
    for (former, _) in grown.take(APPENDED_FILES_MAX) {
        possible.extend(possible.clone().into_iter().map(|bytes| bytes - former));
    }
    possible.contains(&written.passed_bytes)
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
pub(super) fn changed_open_files(process: u32, after: SystemTime) -> Vec<PathBuf> {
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
            cancelled_bytes: 0,
        };
        let caches = [5_000, 100, 70];
        assert!(are_only_caches(written(12_288, 9_999), &caches), "with a pipe");
        assert!(are_only_caches(written(40_960, 5_100), &caches), "with metadata");
        assert!(!are_only_caches(written(20_480, 5_171), &caches));
        assert!(!are_only_caches(written(4_096, 1), &[]));
    }

    #[test]
    fn a_small_file_beside_a_home_is_not_overlooked() {
        for (disk_bytes, passed_bytes, sizes, is_accounted, case) in [
            (4_096, 108, &[(90, 100)][..], true, "replaced, with a pipe"),
            (8_192, 105, &[(90, 100)], false, "replaced, and another file"),
            (4_096, 10, &[(1_000_000, 1_000_010)], true, "appended"),
            (
                8_192,
                15,
                &[(1_000_000, 1_000_010)],
                false,
                "appended, and another file",
            ),
            (
                8_192,
                110,
                &[(5_000, 5_010), (90, 100)],
                true,
                "appended, and replaced",
            ),
            (16_384, 12_800, &[(81_920, 81_920)], false, "a database"),
        ] {
            let written = WriteCounters {
                disk_bytes,
                passed_bytes,
                cancelled_bytes: 0,
            };
            assert_eq!(account_for(written, sizes), is_accounted, "{case}");
        }
    }
}
