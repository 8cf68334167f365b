//! Prevents a server from running twice at once: a new process starts when the last one has ended, unless that still
//! answers calls.

use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use tokio::io::AsyncRead;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};
use tokio_util::io::InspectReader;

use super::process::{GroupSignal, signal_group};

/// Allows a server one process at a time.
pub struct SingleProcess {
    permits: Arc<Semaphore>,
    /// The running processes: the last one, and replaced ones that still answer calls.
    running: watch::Sender<Vec<u32>>,
    output_bytes: AtomicU64,
    /// The home of the last process, if that is a further person's without a sandbox.
    pub personal_home: Mutex<Option<PathBuf>>,
    /// Those of the last process, if that has no sandbox.
    pub own_folders: Mutex<OwnFolders>,
    last_look: Mutex<Option<(u32, LastLook)>>,
}

/// Reads what the system tells about a process that has ended.
pub type LastLook = Box<dyn FnOnce() + Send + Sync>;

/// The folders that a process does not have in common with those of the server's other people.
#[derive(Debug, Clone, Default)]
pub struct OwnFolders {
    /// Its first working directory, unless all of them start there.
    pub working: Option<PathBuf>,
    /// The node's data folder.
    pub data: Option<PathBuf>,
}

impl fmt::Debug for SingleProcess {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("SingleProcess").field(&self.ids()).finish()
    }
}

/// A process that runs until this is dropped.
#[derive(Debug)]
pub struct RunningProcess {
    single_process: Arc<SingleProcess>,
    process: u32,
}

/// The permit of one process.
#[derive(Debug, Clone)]
pub struct ProcessPermit(Arc<Mutex<Option<OwnedSemaphorePermit>>>);

impl Default for SingleProcess {
    fn default() -> Self {
        Self {
            permits: Arc::new(Semaphore::new(1)),
            running: watch::Sender::new(Vec::new()),
            output_bytes: AtomicU64::new(0),
            personal_home: Mutex::default(),
            own_folders: Mutex::default(),
            last_look: Mutex::default(),
        }
    }
}

impl SingleProcess {
    /// Waits until the last process has ended or returned its permit.
    pub async fn permit(&self) -> ProcessPermit {
        // The semaphore is never closed.
        let permit = Arc::clone(&self.permits).acquire_owned().await.ok();
        ProcessPermit(Arc::new(Mutex::new(permit)))
    }

    /// Records that a process has started.
    pub fn started(self: &Arc<Self>, process: Option<u32>) -> RunningProcess {
        let process = process.unwrap_or(0);
        self.running.send_modify(|running| running.push(process));
        RunningProcess {
            single_process: Arc::clone(self),
            process,
        }
    }

    /// Waits until no process runs, replaced ones included.
    pub async fn ended(&self) {
        // The semaphore is never closed.
        let _ = self.permits.acquire().await;
        let mut running = self.running.subscribe();
        // The sender lives as long as this.
        let _ = running.wait_for(|running| running.is_empty()).await;
    }

    /// The IDs of the running processes, the latest last.
    pub fn ids(&self) -> Vec<u32> {
        self.running.borrow().clone()
    }

    /// Standard output or error of a process, which adds to [`output_bytes`](Self::output_bytes).
    pub fn counted(&self, output: impl AsyncRead + Unpin) -> impl AsyncRead + Unpin {
        InspectReader::new(output, |bytes: &[u8]| {
            self.output_bytes.fetch_add(bytes.len() as u64, Ordering::Relaxed);
        })
    }

    /// What the processes have written to Troupe, and so not to a file.
    pub fn output_bytes(&self) -> u64 {
        self.output_bytes.load(Ordering::Relaxed)
    }

    /// Has `look` run when this process has ended, before the system forgets it.
    pub fn look_at_end(&self, process: u32, look: LastLook) {
        *self.last_look.lock() = Some((process, look));
    }

    /// Runs what [`look_at_end`](Self::look_at_end) has got for this process.
    pub fn take_last_look(&self, process: u32) {
        let look = self.last_look.lock().take_if(|(awaited, _)| *awaited == process);
        if let Some((_, look)) = look {
            look();
        }
    }

    /// Kills all processes, and all that they started.
    pub fn kill(&self) {
        for process in self.running.borrow().iter().filter(|process| **process != 0) {
            signal_group(*process, GroupSignal::Kill);
        }
    }
}

impl Drop for RunningProcess {
    fn drop(&mut self) {
        self.single_process.running.send_modify(|running| {
            if let Some(at) = running.iter().position(|process| *process == self.process) {
                running.remove(at);
            }
        });
    }
}

impl ProcessPermit {
    /// Allows the next process to start.
    pub fn release(&self) {
        self.0.lock().take();
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[tokio::test]
    async fn replaced_processes_are_waited_for_too() {
        let processes = Arc::new(SingleProcess::default());
        let permit = processes.permit().await;
        let replaced = processes.started(None);
        permit.release();
        let permit = processes.permit().await;
        let last = processes.started(None);
        drop((permit, last));
        assert!(processes.ended().now_or_never().is_none());
        drop(replaced);
        assert!(processes.ended().now_or_never().is_some());
    }
}
