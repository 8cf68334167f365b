//! What a connection does for the files of its process: calls wait while the files are copied, answers wait until their writes are
//! safe, and the process has time to save before it is stopped.

use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;
use troupe_cluster::ClusterHandle;
use troupe_processes::single_process::SingleProcess;
use troupe_runtime::boxed;
use troupe_server_log::LogRing;

use crate::upstream::connection_key::ConnectionIdentity;
use crate::upstream::processes::disk_writes::{
    DiskWrites, EndingProcess, NamedPaths, PageWriteBack, WriteBaseline, WriteCause, WritePlace,
};
use crate::upstream::processes::running_calls::{RunningCall, RunningCalls};
use crate::upstream::processes::{ServerProcesses, WatchedWrites, WriteEvidence};

/// How long after a change a process keeps running. Callers wait as long when its server moves or restarts.
const LATE_SAVE_WINDOW: Duration = Duration::from_secs(2);
const LEASE_CHECK_INTERVAL: Duration = Duration::from_millis(20);

pub(in crate::upstream) struct ProcessFiles {
    single_process: Arc<SingleProcess>,
    /// How the name of its home ends, unless that ends with the process.
    home_owner: Option<String>,
    /// The calls of all connections whose processes share a home with this one's.
    pub calls_in_home: Arc<RunningCalls>,
    disk_writes: Mutex<DiskWrites>,
    named_paths: Mutex<NamedPaths>,
    write_back: tokio::sync::Mutex<PageWriteBack>,
    /// Held while the cause of writes is looked for.
    checking_writes: tokio::sync::Mutex<()>,
    processes: Arc<ServerProcesses>,
    /// The end of the last call of a tool that is not read-only.
    last_changed_at: Mutex<Option<Instant>>,
    log: Arc<LogRing>,
}

/// A call that a process works on.
pub(super) struct CallAtProcess<'a> {
    files: &'a ProcessFiles,
    may_change: bool,
    is_watched: bool,
    running: RunningCall<'a>,
}

impl CallAtProcess<'_> {
    /// Returns when no failover can lose what the call has written. Otherwise, the reason why its answer must not leave.
    pub async fn secure_writes(self) -> Result<(), String> {
        let files = self.files;
        let began = self.running.began;
        let is_checked = self.is_watched && self.may_change;
        // The call must not count as running in its own copy.
        drop(self);
        if is_checked && files.disk_writes.lock().check(&files.single_process).is_some() {
            boxed(|| files.check_writes()).await?;
        }
        if let Some(owner) = files.copied_home()
            && let Some(homes) = files.processes.home_manager()?
        {
            homes.before_answer(&files.processes.unit, owner, began).await?;
        }
        Ok(())
    }
}

impl Drop for CallAtProcess<'_> {
    /// The next check finds the writes of a call that was given up.
    fn drop(&mut self) {
        let files = self.files;
        if self.may_change {
            *files.last_changed_at.lock() = Some(Instant::now());
        }
        if self.is_watched {
            files
                .disk_writes
                .lock()
                .call_ends(&files.single_process, self.may_change);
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
            home_owner: owner.keeps_home().then(|| owner.home_owner()),
            calls_in_home: processes.calls_of(&owner.home_owner()),
            disk_writes: Mutex::default(),
            named_paths: Mutex::default(),
            write_back: tokio::sync::Mutex::default(),
            checking_writes: tokio::sync::Mutex::default(),
            processes,
            last_changed_at: Mutex::default(),
            log,
        }
    }

    fn copied_home(&self) -> Option<&str> {
        self.processes
            .has_copied_homes()
            .then_some(self.home_owner.as_deref()?)
    }

    pub(super) async fn begin_call(&self, params: &str, may_change: bool) -> CallAtProcess<'_> {
        if let Some(owner) = self.copied_home()
            && let Ok(Some(homes)) = self.processes.home_manager()
        {
            homes.before_call(&self.processes.unit, owner).await;
        }
        if may_change && self.processes.watches_writes() {
            self.named_paths.lock().add_from(params);
            boxed(|| self.reveal_writes()).await;
        }
        let running = self.calls_in_home.begin().await;
        let mut watched = None;
        if self.processes.watches_writes() {
            watched = self.single_process.ids().pop();
        }
        let call = CallAtProcess {
            files: self,
            may_change,
            is_watched: watched.is_some(),
            running,
        };
        let unmeasured = watched.and_then(|process| {
            let mut writes = self.disk_writes.lock();
            writes.call_begins(process, &self.single_process, may_change)
        });
        if let Some(baseline) = unmeasured {
            let measured = boxed(|| baseline.with_home_sizes(&self.single_process)).await;
            self.disk_writes.lock().explained(measured);
        }
        call
    }

    /// Runs the start of the process, and prepares the watch of its writes meanwhile.
    pub async fn during_start<T>(&self, start: impl Future<Output = T>) -> T {
        let preparing = async {
            if self.processes.watches_writes() {
                self.write_back.lock().await.before_start().await;
            }
            std::future::pending().await
        };
        tokio::select! {
            biased;
            never = preparing => never,
            started = start => started,
        }
    }

    /// Covers the writes of the start, so that the first call need not.
    pub async fn after_start(&self) {
        if self.processes.watches_writes()
            && let Some(process) = self.single_process.ids().pop()
        {
            self.write_back.lock().await.catch_up(process).await;
        }
    }

    /// Comes before a call that may write, so that an addition to a file that was just changed is counted.
    async fn reveal_writes(&self) {
        let Some(process) = self.single_process.ids().pop() else {
            return;
        };
        let mut write_back = self.write_back.lock().await;
        if !write_back.catch_up(process).await
            && let Ok(Some(homes)) = self.processes.home_manager()
            && homes
                .has_written(&self.processes.unit, WriteEvidence::Unseen)
                .await
                .is_err()
        {
            return;
        }
        write_back.settle(process);
    }

    /// Runs `close`, which ends the process. A server may save after its answer, or as soon as its input ends.
    pub(super) async fn close_after_late_writes(
        &self,
        cluster: &ClusterHandle,
        close: impl Future<Output = ()>,
    ) {
        let changed_at = *self.last_changed_at.lock();
        let mut ending = None;
        // Without a lease, another node may run the server.
        while cluster.holds_lease() && !self.single_process.ids().is_empty() {
            if changed_at.is_none_or(|at| at.elapsed() >= LATE_SAVE_WINDOW) {
                // Only a process that still runs shows its open files. They may bind the server, and so stop its move.
                let _ = self.check_writes().await;
                let baseline = changed_at.and_then(|_| self.disk_writes.lock().baseline());
                if let Some(baseline) = baseline
                    && self.processes.watches_writes()
                {
                    let named = self.named_paths.lock().clone();
                    ending = EndingProcess::watch(baseline, &self.single_process, named).await;
                }
                break;
            }
            tokio::time::sleep(LEASE_CHECK_INTERVAL).await;
        }
        let Some(ending) = ending else {
            return close.await;
        };
        // A move waits for the report.
        let _running = self.processes.running.started(None);
        close.await;
        if let Some(cause) = ending.cause_of_writes(&self.single_process).await
            && let Err(reason) = self.report(cause).await
        {
            tracing::warn!(server = %self.processes.unit, reason, "cannot record that a process has written at its end");
        }
    }

    /// Reports the process's writes to a disk, unless they are no state. Returns why that has failed.
    pub async fn check_writes(&self) -> Result<(), String> {
        let _turn = self.checking_writes.lock().await;
        let watched = self.processes.watched_writes();
        let written_since = match watched {
            WatchedWrites::None => None,
            WatchedWrites::CommonFiles => self.disk_writes.lock().take(&self.single_process),
            WatchedWrites::All => self.disk_writes.lock().check(&self.single_process),
        };
        let Some(baseline) = written_since else {
            return Ok(());
        };
        let Some(cause) = self.cause_of_writes(&baseline, watched).await else {
            return Ok(());
        };
        // The next check then finds them again.
        self.report(cause)
            .await
            .inspect_err(|_| self.disk_writes.lock().explained(baseline))
    }

    /// `None` if it cannot matter.
    async fn cause_of_writes(&self, baseline: &WriteBaseline, watched: WatchedWrites) -> Option<WriteCause> {
        let process = &self.single_process;
        if let Some(cause) = baseline.common_cause(process).await {
            return Some(cause);
        }
        let named = self.named_paths.lock().clone();
        match baseline.place_of_writes(process, named).await {
            WritePlace::Own(path) => self.named_paths.lock().prefer(path),
            WritePlace::Harmless => {}
            WritePlace::Elsewhere => {
                let cause = baseline.clone().cause_of_writes(process).await;
                return Some(cause.outside_own_places());
            }
        }
        if watched == WatchedWrites::All {
            Some(baseline.clone().cause_of_writes(process).await)
        } else {
            None
        }
    }

    async fn report(&self, cause: WriteCause) -> Result<(), String> {
        // Only this log names the file, because the name may be a caller's private data.
        let (evidence, written) = match cause {
            WriteCause::NoState(until) => {
                self.disk_writes.lock().explained(until);
                return Ok(());
            }
            WriteCause::CommonFile(path) => {
                let written = format!("to {}", path.display());
                (WriteEvidence::CommonFile(path), written)
            }
            WriteCause::Stray(path) => {
                let written = path.as_ref().map_or("outside its home".to_owned(), |path| {
                    format!("to {}", path.display())
                });
                (WriteEvidence::Stray(path), written)
            }
            WriteCause::File(path) => (WriteEvidence::Seen, format!("to {}", path.display())),
            WriteCause::Unknown => (
                WriteEvidence::Seen,
                "to a file that Troupe cannot name".to_owned(),
            ),
            WriteCause::Unclear => (
                WriteEvidence::Unseen,
                "more than its home folder shows".to_owned(),
            ),
        };
        if self.processes.watched_writes() == WatchedWrites::All {
            self.log.note(&format!(
                "the process has written {written} during or after a call; other nodes do not have such files"
            ));
        }
        match self.processes.home_manager()? {
            Some(homes) => homes.has_written(&self.processes.unit, evidence).await,
            None => Ok(()),
        }
    }

    /// Whether a process of the server keeps a file where those of all its people read it.
    pub(super) fn has_common_files(&self) -> bool {
        let homes = self.processes.home_manager().ok().flatten();
        homes.is_some_and(|homes| homes.has_common_files(&self.processes.unit.server))
    }
}
