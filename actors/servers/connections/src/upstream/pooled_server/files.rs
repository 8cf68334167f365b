//! What a connection does for the files of its process: calls wait while the files are copied, writes to disks are noticed, and the
//! process has time to save before it is stopped.

use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;
use troupe_cluster::ClusterHandle;
use troupe_processes::single_process::SingleProcess;
use troupe_server_log::LogRing;

use crate::upstream::connection_key::ConnectionIdentity;
use crate::upstream::processes::ServerProcesses;
use crate::upstream::processes::disk_writes::{DiskWrites, WriteCause};
use crate::upstream::processes::running_calls::{RunningCall, RunningCalls};

/// How long after a change a process keeps running. Callers wait as long when its server moves or restarts.
const LATE_SAVE_WINDOW: Duration = Duration::from_secs(2);
const LEASE_CHECK_INTERVAL: Duration = Duration::from_millis(20);

pub(in crate::upstream) struct ProcessFiles {
    single_process: Arc<SingleProcess>,
    /// The calls of all connections whose processes share a home with this one's.
    pub calls_in_home: Arc<RunningCalls>,
    disk_writes: Mutex<DiskWrites>,
    /// Held while the cause of writes is looked for.
    checking_writes: tokio::sync::Mutex<()>,
    processes: Arc<ServerProcesses>,
    /// The end of the last call of a tool that is not read-only.
    last_changed_at: Mutex<Option<Instant>>,
    log: Arc<LogRing>,
}

/// A call that a process works on.
pub(super) struct CallAtProcess<'a> {
    /// Present while the end of the call has to be checked for writes.
    watched: Option<&'a ProcessFiles>,
    /// Present unless the call only reads.
    changed: Option<&'a ProcessFiles>,
    _running: RunningCall<'a>,
}

impl CallAtProcess<'_> {
    /// Returns whether the process has written to a disk.
    pub fn end(mut self) -> bool {
        let watched = self.watched.take();
        watched.is_some_and(|files| files.disk_writes.lock().call_ends(&files.single_process))
    }
}

impl Drop for CallAtProcess<'_> {
    /// The next check finds the writes of a call that was given up.
    fn drop(&mut self) {
        if let Some(files) = self.changed {
            *files.last_changed_at.lock() = Some(Instant::now());
        }
        if let Some(files) = self.watched {
            files.disk_writes.lock().call_ends(&files.single_process);
        }
    }
}

impl ProcessFiles {
    pub fn new(
        single_process: Arc<SingleProcess>,
        processes: Arc<ServerProcesses>,
        owner: &ConnectionIdentity,
        log: Arc<LogRing>,
    ) -> Self {
        Self {
            single_process,
            calls_in_home: processes.calls_of(&owner.home_owner()),
            disk_writes: Mutex::default(),
            checking_writes: tokio::sync::Mutex::default(),
            processes,
            last_changed_at: Mutex::default(),
            log,
        }
    }

    pub(super) async fn begin_call(&self, may_change: bool) -> CallAtProcess<'_> {
        let running = self.calls_in_home.begin().await;
        let mut watched = None;
        if self.processes.watches_writes()
            && may_change
            && let Some(process) = self.single_process.ids().last()
        {
            self.disk_writes
                .lock()
                .call_begins(*process, &self.single_process);
            watched = Some(self);
        }
        CallAtProcess {
            watched,
            changed: may_change.then_some(self),
            _running: running,
        }
    }

    /// Comes before the input of a process is closed. A server may save after its answer, and many end as soon as their input does.
    pub(super) async fn wait_for_late_writes(&self, cluster: &ClusterHandle) {
        let Some(changed_at) = *self.last_changed_at.lock() else {
            return;
        };
        // Without a lease, another node may run the server.
        while cluster.holds_lease() && !self.single_process.ids().is_empty() {
            if changed_at.elapsed() >= LATE_SAVE_WINDOW {
                // Only a process that still runs shows its writes. They may bind the server, and so stop its move.
                return self.check_writes().await;
            }
            tokio::time::sleep(LEASE_CHECK_INTERVAL).await;
        }
    }

    /// Reports the process's writes to a disk, unless they are no state.
    pub async fn check_writes(&self) {
        let _turn = self.checking_writes.lock().await;
        if !self.processes.watches_writes() {
            return;
        }
        let Some(baseline) = self.disk_writes.lock().check(&self.single_process) else {
            return;
        };
        // Only this log names the file, because the name may be a caller's private data.
        let written = match baseline.cause_of_writes(&self.single_process).await {
            WriteCause::NoState(until) => return self.disk_writes.lock().explained(until),
            WriteCause::File(path) => path.display().to_string(),
            WriteCause::Unknown => "a file that Troupe cannot name".to_owned(),
        };
        self.log.note(&format!(
            "the process has written to {written} during or after a call; other nodes do not have that file"
        ));
        self.processes.report_writes().await;
    }
}
