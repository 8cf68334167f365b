//! The processes of a server's first unit, or of a share of its people, on this node, for the component that moves and copies the server's files.
//!
//! # Layout
//! - `disk_writes`: evidence that a process has written files; `process_tree`: what the system tells about a process
//! - `running_calls`: the moments between calls, for copies of files
//! - `usage`: the memory and processor time of a process; `node_memory`: the limit for all of them

pub(super) mod disk_writes;
pub(super) mod node_memory;
pub(super) mod process_tree;
pub(super) mod running_calls;
pub(super) mod usage;

use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use futures::future::BoxFuture;
use parking_lot::Mutex;
use tokio::time::Instant;
use troupe_protocol::cluster::PlacementUnit;
use troupe_protocol::server::ServerName;

use running_calls::RunningCalls;
use troupe_processes::single_process::SingleProcess;

/// Within this time, a connection notices that its process was killed.
const KILL_NOTICED_WITHIN: Duration = Duration::from_secs(5);

/// Looks after the files of servers.
pub trait HomeManager: Send + Sync + 'static {
    /// Returns when a process of the unit may start on this node: the unit belongs here, and so do its files. Otherwise, the
    /// reason, which every user may read.
    fn before_start<'a>(&'a self, unit: &'a PlacementUnit) -> BoxFuture<'a, Result<(), String>>;

    /// Records that a process of the unit has files that no move carries. Otherwise, returns the reason.
    fn has_written<'a>(
        &'a self,
        unit: &'a PlacementUnit,
        evidence: WriteEvidence,
    ) -> BoxFuture<'a, Result<(), String>>;

    /// Whether the server's people must not use their own processes, because these would have files in common.
    fn has_common_files(&self, server: &ServerName) -> bool;

    /// Precedes each call of a process in the home whose name ends with `owner`.
    fn before_call<'a>(&'a self, unit: &'a PlacementUnit, owner: &'a str) -> BoxFuture<'a, ()>;

    /// Returns when no failover can lose what that call has changed in the home. Otherwise, the reason.
    fn before_answer<'a>(
        &'a self,
        unit: &'a PlacementUnit,
        owner: &'a str,
        call_began: Instant,
    ) -> BoxFuture<'a, Result<(), String>>;
}

/// What is known of a process's files outside its home.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum WriteEvidence {
    /// It has written this file, which the processes of all the server's people can read.
    CommonFile(PathBuf),
    /// It has written a file, perhaps this one, outside its home and at no path that a call has named.
    Stray(Option<PathBuf>),
    /// It has written there.
    Seen,
    /// It may have written there.
    Unseen,
}

/// The writes of a unit's processes that are reported.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum WatchedWrites {
    #[default]
    None,
    /// For a unit that is bound to its node already.
    CommonFiles,
    All,
}

/// The name of a home is the time of its server's registration, a dash, and its owner.
pub(in crate::upstream) fn owner_of(home: &str) -> &str {
    home.split_once('-').map_or(home, |(_, owner)| owner)
}

/// The processes of all servers.
#[derive(Default)]
pub(in crate::upstream) struct ProcessesByUnit {
    /// Weak, because it uses the connections. Absent in tests of connections alone.
    pub homes: OnceLock<Weak<dyn HomeManager>>,
    by_unit: Mutex<HashMap<PlacementUnit, Weak<ServerProcesses>>>,
}

impl ProcessesByUnit {
    /// Whether a unit has a connection or a process, also one that is starting or ending.
    pub fn is_awake(&self, unit: &PlacementUnit) -> bool {
        let known = self.by_unit.lock().get(unit).and_then(Weak::upgrade);
        known.is_some_and(|known| {
            known.are_running()
                || known
                    .calls_by_home
                    .lock()
                    .values()
                    .any(|calls| calls.strong_count() > 0)
        })
    }

    pub fn of(&self, unit: &PlacementUnit) -> Arc<ServerProcesses> {
        let mut by_unit = self.by_unit.lock();
        if let Some(known) = by_unit.get(unit).and_then(Weak::upgrade) {
            return known;
        }
        let processes = Arc::new(ServerProcesses {
            unit: unit.clone(),
            homes: self.homes.get().cloned(),
            running: Arc::default(),
            starts: tokio::sync::RwLock::default(),
            launches: tokio::sync::RwLock::default(),
            calls_by_home: Mutex::default(),
            watched_writes: Mutex::default(),
            has_copied_homes: AtomicBool::new(false),
            has_other_callers: AtomicBool::new(false),
            killed_at: Mutex::default(),
        });
        by_unit.retain(|_, known| known.strong_count() > 0);
        by_unit.insert(unit.clone(), Arc::downgrade(&processes));
        processes
    }
}

/// The processes of one unit on this node, also those that are about to end.
pub struct ServerProcesses {
    pub(in crate::upstream) unit: PlacementUnit,
    homes: Option<Weak<dyn HomeManager>>,
    pub(in crate::upstream) running: Arc<SingleProcess>,
    starts: tokio::sync::RwLock<()>,
    /// Read from when a start takes its home until its process counts as running.
    pub(in crate::upstream) launches: tokio::sync::RwLock<()>,
    /// By the end of the home's name.
    calls_by_home: Mutex<HashMap<String, Weak<RunningCalls>>>,
    watched_writes: Mutex<WatchedWrites>,
    has_copied_homes: AtomicBool,
    /// Whether a caller who is no administrator has called, so that each further process is confined.
    pub(in crate::upstream) has_other_callers: AtomicBool,
    killed_at: Mutex<Option<Instant>>,
}

impl ServerProcesses {
    pub(in crate::upstream) async fn before_start(&self) -> Result<(), String> {
        drop(self.starts.read().await);
        match self.home_manager()? {
            Some(homes) => homes.before_start(&self.unit).await,
            None => Ok(()),
        }
    }

    pub(in crate::upstream) fn home_manager(&self) -> Result<Option<Arc<dyn HomeManager>>, String> {
        let upgrade = |homes: &Weak<dyn HomeManager>| homes.upgrade().ok_or("the node is stopping");
        Ok(self.homes.as_ref().map(upgrade).transpose()?)
    }

    /// The calls of the processes that have, or in a sandbox would have, the home whose name ends with `owner`.
    pub(in crate::upstream) fn calls_of(&self, owner: &str) -> Arc<RunningCalls> {
        let mut by_home = self.calls_by_home.lock();
        if let Some(known) = by_home.get(owner).and_then(Weak::upgrade) {
            return known;
        }
        let calls = Arc::default();
        by_home.retain(|_, known| known.strong_count() > 0);
        by_home.insert(owner.to_owned(), Arc::downgrade(&calls));
        calls
    }

    /// Whether a connection may start a process in the home with this name, or has one there.
    pub fn may_use_home(&self, home: &str) -> bool {
        let by_home = self.calls_by_home.lock();
        let calls = by_home.get(owner_of(home));
        calls.is_some_and(|calls| calls.strong_count() > 0)
    }

    /// Sets whether the [`HomeManager`] hears of each call in a home.
    pub fn set_copied_homes(&self, are_copied: bool) {
        self.has_copied_homes.store(are_copied, Ordering::SeqCst);
    }

    pub(in crate::upstream) fn has_copied_homes(&self) -> bool {
        self.has_copied_homes.load(Ordering::SeqCst)
    }

    pub fn watch_writes(&self, watched: WatchedWrites) {
        *self.watched_writes.lock() = watched;
    }

    pub(in crate::upstream) fn watched_writes(&self) -> WatchedWrites {
        *self.watched_writes.lock()
    }

    pub(in crate::upstream) fn watches_writes(&self) -> bool {
        self.watched_writes() != WatchedWrites::None
    }

    pub fn are_running(&self) -> bool {
        !self.running.ids().is_empty()
    }

    /// Makes new processes wait until the result is dropped.
    pub async fn hold_starts(&self) -> tokio::sync::RwLockWriteGuard<'_, ()> {
        self.starts.write().await
    }

    /// Waits for their end.
    pub async fn ended(&self) {
        self.running.ended().await;
    }

    /// Kills them, and waits for their end. Their connections start them again.
    pub async fn kill(&self) {
        if self.are_running() {
            *self.killed_at.lock() = Some(Instant::now());
        }
        self.running.kill();
        self.running.ended().await;
    }

    /// As [`kill`](Self::kill), with those that are being launched. No process has a home until the result is dropped.
    pub async fn vacate_homes(&self) -> tokio::sync::RwLockWriteGuard<'_, ()> {
        let held = self.launches.write().await;
        self.kill().await;
        held
    }

    /// Whether the end of a process is due to [`kill`](Self::kill), and so no crash.
    pub(in crate::upstream) fn were_just_killed(&self) -> bool {
        self.killed_at
            .lock()
            .is_some_and(|at| at.elapsed() < KILL_NOTICED_WITHIN)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use futures::FutureExt;

    use super::*;

    #[tokio::test]
    async fn homes_are_vacated_only_after_a_launch_and_stay_so() {
        let unit = PlacementUnit::first(&"notes".parse().unwrap());
        let processes = ProcessesByUnit::default().of(&unit);
        let launch = processes.launches.read().await;
        let mut vacating = Box::pin(processes.vacate_homes());
        assert!(vacating.as_mut().now_or_never().is_none());
        let running = processes.running.started(None);
        drop(launch);
        assert!(vacating.as_mut().now_or_never().is_none());
        assert!(processes.were_just_killed());
        drop(running);
        let _vacated = vacating.await;
        assert!(processes.launches.try_read().is_err());
    }
}
