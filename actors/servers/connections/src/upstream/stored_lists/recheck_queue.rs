//! The servers whose tools are to be read again.

use parking_lot::Mutex;
use std::collections::HashMap;
use std::collections::HashSet;
use tokio::sync::Notify;
use troupe_protocol::mcp::ListKind;
use troupe_protocol::server::ServerName;

use super::StoredLists;
use super::record::GivenList;
use super::record::ListKey;

/// The servers whose tools are to be read again.
#[derive(Default)]
pub(in crate::upstream) struct RecheckQueue {
    pub queued: Mutex<HashMap<ServerName, QueuedRecheck>>,
    pub has_queued: Notify,
}

pub(in crate::upstream) struct QueuedRecheck {
    /// The shared list at the first sign. A health check may replace the stored one before the recheck.
    pub former: Option<GivenList>,
    /// The tools that have failed while a connection listed them.
    pub failed_tools: HashSet<String>,
}

impl StoredLists {
    /// Has the tools of a URL read again in the background.
    pub(in crate::upstream) fn queue_recheck(&self, server: &ServerName, failed_tool: Option<&str>) {
        let former = self.cached(&ListKey::shared(server, ListKind::Tools));
        let mut queued = self.rechecks.queued.lock();
        let recheck = queued.entry(server.clone()).or_insert_with(|| QueuedRecheck {
            former,
            failed_tools: HashSet::new(),
        });
        recheck.failed_tools.extend(failed_tool.map(str::to_owned));
        self.rechecks.has_queued.notify_one();
    }

    /// Waits until a server is queued, and returns all that are.
    pub(in crate::upstream) async fn wait_for_rechecks(&self) -> Vec<ServerName> {
        self.rechecks.has_queued.notified().await;
        self.rechecks.queued.lock().keys().cloned().collect()
    }

    pub(in crate::upstream) fn take_recheck(&self, server: &ServerName) -> Option<QueuedRecheck> {
        self.rechecks.queued.lock().remove(server)
    }
}
