//! Linux counts no write to a page that is changed already, and does not tell which these are. So all pages are written back while a
//! process starts, and again if it has written before its first call that may change something.

use std::time::Duration;

use troupe_runtime::blocking;

use super::CounterFiles;
use crate::upstream::processes::process_tree::with_descendants;

const TIMEOUT: Duration = Duration::from_secs(5);

/// How far the changed pages are written back for one connection's process.
#[derive(Debug, Default)]
pub(in crate::upstream) struct PageWriteBack {
    /// What the process had written when the last complete write-back began.
    covered_bytes: Option<u64>,
    /// The process whose calls need no further write-back.
    settled_process: Option<u32>,
}

impl PageWriteBack {
    /// Covers the pages of former processes and of other programs. May be given up.
    pub async fn before_start(&mut self) {
        self.covered_bytes = None;
        self.covered_bytes = write_back().await.then_some(0);
    }

    /// Covers what the process has written so far. Returns whether that has ended in time.
    pub async fn catch_up(&mut self, process: u32) -> bool {
        if self.settled_process == Some(process) {
            return true;
        }
        let counters = CounterFiles::of(&with_descendants(process));
        let written_bytes = Some(counters.read_with_output().disk_bytes);
        if self.covered_bytes != written_bytes && write_back().await {
            self.covered_bytes = written_bytes;
        }
        self.covered_bytes == written_bytes
    }

    /// The writes of the process's calls are checked as they come.
    pub fn settle(&mut self, process: u32) {
        self.settled_process = Some(process);
    }
}

async fn write_back() -> bool {
    let writing = tokio::time::timeout(TIMEOUT, blocking(rustix::fs::sync));
    matches!(writing.await, Ok(Ok(())))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use futures::FutureExt;

    use super::*;

    #[tokio::test]
    async fn the_first_call_of_a_process_that_has_written_nothing_does_not_wait() {
        let mut child = std::process::Command::new("sleep").arg("60").spawn().unwrap();
        let mut write_back = PageWriteBack::default();
        while write_back.covered_bytes.is_none() {
            write_back.before_start().await;
        }
        let is_covered = write_back.catch_up(child.id()).now_or_never();
        child.kill().unwrap();
        child.wait().unwrap();
        assert_eq!(is_covered, Some(true));
    }
}
