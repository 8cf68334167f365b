//! Finds out whether a process keeps state on a disk, from `/proc/PID/io`. Linux only; file systems in memory do not count.
//!
//! Only the time during and shortly after calls of tools that are not read-only is watched. The first calls of a process are checked
//! before they are answered. After that, one check covers all calls since the last one, so that a busy server pays next to nothing.
//!
//! # Layout
//! - here: when the counters are read; `cause`: whether their rise is state; `bytecode`: the caches that Python has written;
//!   `home`: the changes of a personal home

mod bytecode;
mod cause;
mod home;

use std::fs;
use std::time::{Duration, SystemTime};

use tokio::time::Instant;

use super::process_tree::with_descendants;
pub(in crate::upstream) use cause::WriteCause;
use troupe_processes::single_process::SingleProcess;

/// Number of calls of a process that are each checked.
const CALLS_CHECKED_EACH: u32 = 100;
const CHECK_INTERVAL: Duration = Duration::from_millis(50);
/// A server may save after its answer.
const WATCHED_AFTER_CALL: Duration = Duration::from_secs(5);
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
}

impl WriteCounters {
    fn of(tree: &[u32], output: &SingleProcess) -> Self {
        let mut counters = Self::default();
        for process in tree {
            // A process that has ended has none.
            let text = fs::read_to_string(format!("/proc/{process}/io")).unwrap_or_default();
            for (name, value) in text.lines().filter_map(|line| line.split_once(": ")) {
                match name {
                    "write_bytes" => counters.disk_bytes += value.parse().unwrap_or(0),
                    "wchar" => counters.passed_bytes += value.parse().unwrap_or(0),
                    _ => {}
                }
            }
        }
        counters.passed_bytes = counters.passed_bytes.wrapping_sub(output.output_bytes());
        counters
    }
}

/// A moment before which nothing has to be explained.
#[derive(Debug, Clone, Copy)]
pub(in crate::upstream) struct WriteBaseline {
    process: u32,
    counters: WriteCounters,
    /// Files that were changed later belong to the writes since then.
    files_after: SystemTime,
}

/// The writes of one connection's process.
#[derive(Debug, Default)]
pub(in crate::upstream) struct DiskWrites {
    /// The process and its descendants, and when they were listed.
    tree: Vec<u32>,
    listed_at: Option<Instant>,
    /// Present while writes are watched.
    baseline: Option<WriteBaseline>,
    /// The latest time of a file that has explained a write already.
    explained_until: Option<SystemTime>,
    calls_running: u32,
    call_ended_at: Option<Instant>,
    checks: u32,
    checked_at: Option<Instant>,
}

impl DiskWrites {
    pub fn call_begins(&mut self, process: u32, output: &SingleProcess) {
        if self.tree.first() != Some(&process) {
            *self = Self {
                tree: vec![process],
                ..Self::default()
            };
        }
        self.calls_running += 1;
        if self.baseline.is_none() {
            self.baseline = Some(self.read(process, output));
        }
    }

    /// Returns whether the process has written, if a check is due.
    pub fn call_ends(&mut self, output: &SingleProcess) -> bool {
        self.calls_running = self.calls_running.saturating_sub(1);
        self.call_ended_at = Some(Instant::now());
        let is_recent = self.checked_at.is_some_and(|at| at.elapsed() < CHECK_INTERVAL);
        (self.checks < CALLS_CHECKED_EACH || !is_recent) && self.check(output).is_some()
    }

    /// The moment since which the process has written, if it has. That stays so until [`explained`](Self::explained), because the
    /// report of a write may fail.
    pub fn check(&mut self, output: &SingleProcess) -> Option<WriteBaseline> {
        let before = self.baseline?;
        let now = self.read(before.process, output);
        self.checks = self.checks.saturating_add(1);
        self.checked_at = Some(Instant::now());
        if now.counters.disk_bytes > before.counters.disk_bytes {
            return Some(before);
        }
        if self.calls_running == 0 {
            let may_save = self
                .call_ended_at
                .is_some_and(|at| at.elapsed() < WATCHED_AFTER_CALL);
            self.baseline = may_save.then_some(now);
        }
        None
    }

    /// Only writes after this moment count from now on.
    pub fn explained(&mut self, until: WriteBaseline) {
        if self.tree.first() == Some(&until.process) {
            self.explained_until = Some(until.files_after);
            self.baseline = Some(until);
        }
    }

    fn read(&mut self, process: u32, output: &SingleProcess) -> WriteBaseline {
        if self.listed_at.is_none_or(|at| at.elapsed() > TREE_AGE_MAX) {
            self.tree = with_descendants(process);
            self.listed_at = Some(Instant::now());
        }
        let lagging = SystemTime::now() - FILE_TIMES_LAG;
        WriteBaseline {
            process,
            counters: WriteCounters::of(&self.tree, output),
            files_after: lagging.max(self.explained_until.unwrap_or(lagging)),
        }
    }
}
