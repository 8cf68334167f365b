//! Finds out whether a process keeps state on a disk, from `/proc/PID/io`. Linux only; file systems in memory do not count.
//!
//! A process is watched from its first call on, except during a call that only reads. Each other call is checked before its answer.
//!
//! # Layout
//! - here: when the counters are read; `cause`: whether their rise is state; `bytecode`: the caches that Python has written;
//!   `home`: the changes of a personal home; `common`: those beside the program; `stray`: those at a place that no call has
//!   named; `end`: the writes of a process that is stopped; `write_back`: what makes Linux count every write

mod bytecode;
mod cause;
mod common;
mod end;
mod home;
mod stray;
mod write_back;

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use tokio::time::Instant;

use super::process_tree::with_descendants;
pub(in crate::upstream) use cause::WriteCause;
pub(in crate::upstream) use end::EndingProcess;
use home::FileSizes;
pub(in crate::upstream) use stray::{NamedPaths, WritePlace};
use troupe_processes::single_process::SingleProcess;
pub(in crate::upstream) use write_back::PageWriteBack;

/// A server may save after its answer, so a call that only reads excuses no write so soon after another call.
const SAVES_WITHIN: Duration = Duration::from_secs(5);
/// How long a list of descendants is used. One that ends meanwhile adds its bytes to those of its parent.
const TREE_AGE_MAX: Duration = Duration::from_secs(1);
/// The times of files come from a clock that advances in ticks.
const FILE_TIMES_LAG: Duration = Duration::from_millis(20);

/// What a process and its descendants have written so far.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct WriteCounters {
    /// The pages that they have changed for a disk. Without a journal, an access time changes one too.
    disk_bytes: u64,
    /// What they have passed to `write`, apart from their output to Troupe. Only differences have a meaning.
    passed_bytes: u64,
    /// The changed pages of files that they have deleted or truncated.
    cancelled_bytes: u64,
}

impl WriteCounters {
    fn since(self, earlier: Self) -> Self {
        Self {
            disk_bytes: self.disk_bytes.wrapping_sub(earlier.disk_bytes),
            passed_bytes: self.passed_bytes.wrapping_sub(earlier.passed_bytes),
            cancelled_bytes: self.cancelled_bytes.wrapping_sub(earlier.cancelled_bytes),
        }
    }
}

/// The counters of a process and its descendants. They stay open, because each call reads them.
#[derive(Debug, Default)]
struct CounterFiles(Vec<File>);

impl CounterFiles {
    fn of(tree: &[u32]) -> Self {
        let files = tree
            .iter()
            .map(|process| File::open(format!("/proc/{process}/io")));
        Self(files.flatten().collect())
    }

    fn read(&self, output: &SingleProcess) -> WriteCounters {
        let mut counters = self.read_with_output();
        counters.passed_bytes = counters.passed_bytes.wrapping_sub(output.output_bytes());
        counters
    }

    fn read_with_output(&self) -> WriteCounters {
        let mut counters = WriteCounters::default();
        let mut buffer = [0; 256];
        for file in &self.0 {
            // A process that has ended has none.
            let bytes = file.read_at(&mut buffer, 0).unwrap_or(0);
            let text = str::from_utf8(&buffer[..bytes]).unwrap_or_default();
            for line in text.lines() {
                if let Some(value) = line.strip_prefix("write_bytes: ") {
                    counters.disk_bytes += value.parse().unwrap_or(0);
                } else if let Some(value) = line.strip_prefix("wchar: ") {
                    counters.passed_bytes += value.parse().unwrap_or(0);
                } else if let Some(value) = line.strip_prefix("cancelled_write_bytes: ") {
                    counters.cancelled_bytes += value.parse().unwrap_or(0);
                }
            }
        }
        counters
    }
}

/// A moment before which nothing has to be explained.
#[derive(Debug, Clone)]
pub(in crate::upstream) struct WriteBaseline {
    process: u32,
    counters: WriteCounters,
    /// Files that were changed later belong to the writes since then.
    files_after: SystemTime,
    /// The same for files outside a personal home. It is later if nothing has reached a disk since.
    quiet_until: SystemTime,
    /// The files of a personal home at that moment.
    home_sizes: Option<Arc<FileSizes>>,
}

/// The writes of one connection's process.
#[derive(Debug, Default)]
pub(in crate::upstream) struct DiskWrites {
    counter_files: CounterFiles,
    listed_at: Option<Instant>,
    /// Present from the first call on.
    baseline: Option<WriteBaseline>,
    /// The latest time of a file that has explained a write already.
    explained_until: Option<SystemTime>,
    reading_calls: u32,
    changing_calls: u32,
    changed_at: Option<Instant>,
    /// Whether all writes since the baseline are those of calls that only read.
    is_excused: bool,
}

impl DiskWrites {
    /// Returns the baseline if it lacks the sizes of a personal home, and the call may change them.
    pub fn call_begins(
        &mut self,
        process: u32,
        output: &SingleProcess,
        may_change: bool,
    ) -> Option<WriteBaseline> {
        if self
            .baseline
            .as_ref()
            .is_none_or(|baseline| baseline.process != process)
        {
            *self = Self::default();
            self.baseline = Some(self.read(process, output));
        }
        if !may_change {
            let may_save =
                self.changing_calls > 0 || self.changed_at.is_some_and(|at| at.elapsed() < SAVES_WITHIN);
            self.is_excused = self.is_excused || (!may_save && self.check(output).is_none());
            self.reading_calls += 1;
            return None;
        }
        self.end_excuse(output);
        self.changing_calls += 1;
        let lacks_sizes = self.baseline.as_ref()?.home_sizes.is_none() && has_personal_home(output);
        if lacks_sizes && self.changing_calls == 1 && self.check(output).is_none() {
            self.baseline = Some(self.read(process, output));
            return self.baseline.clone();
        }
        None
    }

    pub fn call_ends(&mut self, output: &SingleProcess, may_change: bool) {
        if may_change {
            self.changing_calls = self.changing_calls.saturating_sub(1);
            self.changed_at = Some(Instant::now());
        } else {
            self.reading_calls = self.reading_calls.saturating_sub(1);
            if self.reading_calls == 0 {
                self.end_excuse(output);
            }
        }
    }

    fn end_excuse(&mut self, output: &SingleProcess) {
        if std::mem::take(&mut self.is_excused)
            && let Some(before) = self.check(output)
        {
            self.baseline = Some(self.read(before.process, output));
        }
    }

    /// The moment since which the process has written, if it has. That stays so until [`explained`](Self::explained), because the
    /// report of a write may fail.
    pub fn check(&mut self, output: &SingleProcess) -> Option<WriteBaseline> {
        if self.is_excused {
            return None;
        }
        let now = self.read(self.baseline.as_ref()?.process, output);
        let before = self.baseline.as_mut()?;
        if now.counters.disk_bytes > before.counters.disk_bytes {
            return Some(before.clone());
        }
        if self.changing_calls > 0 {
            return None;
        }
        if before.home_sizes.is_some() {
            // A file grows without a new page for the disk, and its bytes must still add up.
            before.quiet_until = now.quiet_until;
        } else {
            *before = now;
        }
        None
    }

    /// As [`check`](Self::check), but the next check begins now.
    pub fn take(&mut self, output: &SingleProcess) -> Option<WriteBaseline> {
        let before = self.check(output)?;
        self.baseline = Some(self.read(before.process, output));
        Some(before)
    }

    pub fn baseline(&self) -> Option<WriteBaseline> {
        self.baseline.clone()
    }

    /// Only writes after this moment count from now on.
    pub fn explained(&mut self, until: WriteBaseline) {
        if self
            .baseline
            .as_ref()
            .is_some_and(|baseline| baseline.process == until.process)
        {
            self.explained_until = Some(until.files_after);
            self.baseline = Some(until);
        }
    }

    fn read(&mut self, process: u32, output: &SingleProcess) -> WriteBaseline {
        if self.listed_at.is_none_or(|at| at.elapsed() > TREE_AGE_MAX) {
            self.counter_files = CounterFiles::of(&with_descendants(process));
            self.listed_at = Some(Instant::now());
        }
        let lagging = SystemTime::now() - FILE_TIMES_LAG;
        let files_after = lagging.max(self.explained_until.unwrap_or(lagging));
        WriteBaseline {
            process,
            counters: self.counter_files.read(output),
            files_after,
            quiet_until: files_after,
            home_sizes: None,
        }
    }
}

fn has_personal_home(output: &SingleProcess) -> bool {
    output.personal_home.lock().is_some()
}
