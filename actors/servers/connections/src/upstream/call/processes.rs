//! All processes of one server on this node, for the component that moves and copies the server's files.

use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use futures::future::BoxFuture;
use parking_lot::Mutex;
use tokio::sync::{RwLock, RwLockReadGuard, RwLockWriteGuard};
use troupe_protocol::server::ServerName;

use crate::upstream::transport::stdio::single_process::SingleProcess;

/// Looks after the files of servers.
pub trait Homes: Send + Sync + 'static {
    /// Returns when a process of the server may start on this node: the server belongs here, and so do its files. Otherwise, the
    /// reason, which every user may read.
    fn before_start<'a>(&'a self, server: &'a ServerName) -> BoxFuture<'a, Result<(), String>>;

    /// Records that a process of the server has written to a disk during a call.
    fn has_written<'a>(&'a self, server: &'a ServerName) -> BoxFuture<'a, ()>;
}

/// The processes of all servers.
#[derive(Default)]
pub(in crate::upstream) struct ProcessesByServer {
    /// Weak, because it uses the connections. Absent in tests of connections alone.
    pub homes: OnceLock<Weak<dyn Homes>>,
    by_server: Mutex<HashMap<ServerName, Weak<ServerProcesses>>>,
}

impl ProcessesByServer {
    pub fn of(&self, server: &ServerName) -> Arc<ServerProcesses> {
        let mut by_server = self.by_server.lock();
        if let Some(known) = by_server.get(server).and_then(Weak::upgrade) {
            return known;
        }
        let processes = Arc::new(ServerProcesses {
            server: server.clone(),
            homes: self.homes.get().cloned(),
            running: Arc::default(),
            calls: RwLock::default(),
            watches_writes: AtomicBool::new(false),
        });
        by_server.retain(|_, known| known.strong_count() > 0);
        by_server.insert(server.clone(), Arc::downgrade(&processes));
        processes
    }
}

/// The processes of one server on this node: those of all callers, and those that are about to end.
pub struct ServerProcesses {
    server: ServerName,
    homes: Option<Weak<dyn Homes>>,
    pub(in crate::upstream) running: Arc<SingleProcess>,
    /// Each running call shares it.
    calls: RwLock<()>,
    watches_writes: AtomicBool,
}

impl ServerProcesses {
    pub(in crate::upstream) async fn before_start(&self) -> Result<(), String> {
        let Some(homes) = &self.homes else {
            return Ok(());
        };
        let homes = homes.upgrade().ok_or("the node is stopping")?;
        homes.before_start(&self.server).await
    }

    pub(in crate::upstream) async fn report_writes(&self) {
        if let Some(homes) = self.homes.as_ref().and_then(Weak::upgrade) {
            homes.has_written(&self.server).await;
        }
    }

    /// Waits while calls are held. The call runs until the result is dropped.
    pub(in crate::upstream) async fn begin_call(&self) -> RwLockReadGuard<'_, ()> {
        self.calls.read().await
    }

    /// Lets new calls wait until the result is dropped. `None` if the running calls do not end in time.
    pub async fn hold_calls(&self, within: Duration) -> Option<RwLockWriteGuard<'_, ()>> {
        tokio::time::timeout(within, self.calls.write()).await.ok()
    }

    /// Sets whether writes to disks during calls are reported.
    pub fn watch_writes(&self, watches: bool) {
        self.watches_writes.store(watches, Ordering::Relaxed);
    }

    pub(in crate::upstream) fn watches_writes(&self) -> bool {
        self.watches_writes.load(Ordering::Relaxed)
    }

    pub fn are_running(&self) -> bool {
        !self.running.ids().is_empty()
    }

    /// Kills them, and waits for their end. Their connections start them again.
    pub async fn kill(&self) {
        self.running.kill();
        self.running.ended().await;
    }
}
