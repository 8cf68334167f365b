//! What a connection does for the files of its process: calls wait while the files are copied, writes to disks are noticed, and the
//! process has time to save before it is stopped.

use std::sync::atomic::Ordering;
use std::time::Duration;

use super::{PooledServer, millis};
use crate::upstream::call::disk_writes::Cause;
use crate::upstream::call::running_calls::RunningCall;
use crate::upstream::transport::connection::Connection;

/// How long after a change a process keeps running. Callers wait as long when its server moves or restarts.
const SAVES_WITHIN: Duration = Duration::from_secs(2);
const LEASE_CHECK_EVERY: Duration = Duration::from_millis(20);

/// A call that a process works on.
pub(super) struct CallAtProcess<'a> {
    /// Present while the end of the call has to be checked for writes.
    watched: Option<&'a PooledServer>,
    /// Present unless the call only reads.
    changed: Option<&'a PooledServer>,
    _running: RunningCall<'a>,
}

impl CallAtProcess<'_> {
    /// Returns whether the process has written to a disk.
    pub fn end(mut self) -> bool {
        let watched = self.watched.take();
        watched.is_some_and(|server| server.disk_writes.lock().call_ends(&server.single_process))
    }
}

impl Drop for CallAtProcess<'_> {
    /// The next check finds the writes of a call that was given up.
    fn drop(&mut self) {
        if let Some(server) = self.changed {
            let now_ms = millis(server.made.elapsed());
            server.last_changed_ms.store(now_ms.max(1), Ordering::Relaxed);
        }
        if let Some(server) = self.watched {
            server.disk_writes.lock().call_ends(&server.single_process);
        }
    }
}

impl PooledServer {
    /// `tool` is `None` for a prompt or resource.
    pub(super) async fn begin_call_at_process(&self, tool: Option<&str>) -> CallAtProcess<'_> {
        let running = self.calls_in_home.begin().await;
        let may_change = tool.is_some_and(|tool| !self.lists.is_read_only(tool));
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
    pub(super) async fn wait_for_late_writes(&self, connection: &Connection) {
        let changed_ms = self.last_changed_ms.load(Ordering::Relaxed);
        if changed_ms == 0 || !connection.is_process() || !self.options.lock().may_save_late {
            return;
        }
        let until = Duration::from_millis(changed_ms) + SAVES_WITHIN;
        // Without a lease, another node may run the server.
        while self.cluster.holds_lease() && !self.single_process.ids().is_empty() {
            if self.made.elapsed() >= until {
                // Only a process that still runs shows its writes. They may bind the server, and so stop its move.
                return self.check_writes().await;
            }
            tokio::time::sleep(LEASE_CHECK_EVERY).await;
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
            Cause::NoState(until) => return self.disk_writes.lock().explained(until),
            Cause::File(path) => path.display().to_string(),
            Cause::Unknown => "a file that Troupe cannot name".to_owned(),
        };
        self.log.note(&format!(
            "the process has written to {written} during or after a call; other nodes do not have that file"
        ));
        self.processes.report_writes().await;
    }
}
