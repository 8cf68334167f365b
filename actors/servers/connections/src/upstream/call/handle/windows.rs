//! The windows that are open in the cluster. A window has no node and no record of its own: the node that gets its heartbeat or its
//! end tells all others. State is **cached**: a restarted node learns of a window with its next call or heartbeat.

use std::time::Duration;

use futures::future::join_all;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use troupe_cluster::{Rpc, ServiceError};
use troupe_protocol::access::{Principal, WindowId};
use troupe_runtime::{Deadline, OpaqueArc, boxed_future};

use super::UpstreamsHandle;
use crate::upstream::connection_key::ConnectionIdentity;
use crate::upstream::pool::UpstreamConnectionPool;
use crate::upstream::remote::wire::SessionNews;
use crate::upstream::session::last_use::NamedClient;

const RPC: Rpc<WindowReport, ()> = Rpc::new("window_event");
/// A node that misses a window's end closes its connections when they have been idle.
const REPORT_TIMEOUT: Duration = Duration::from_secs(5);
/// A window counts as gone when it has missed this many heartbeats.
const HEARTBEATS_PER_IDLE_TIME: u32 = 4;

/// What a window reports about itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum WindowEvent {
    Heartbeat,
    RootsChanged,
    Closed,
}

#[derive(Debug, Serialize, Deserialize)]
struct WindowReport {
    window: WindowId,
    /// The identity of its principal.
    person: String,
    event: WindowEvent,
}

impl UpstreamsHandle {
    /// The window that has this name under the principal's credentials; `None` for an empty name.
    pub fn window_named(&self, principal: &Principal, name: &[u8]) -> Option<WindowId> {
        if name.is_empty() {
            return None;
        }
        let key = principal.key_id.map(|id| id.to_string()).unwrap_or_default();
        let mut digest = Sha256::new_with_prefix(format!("{}\n{key}\n", principal.identity()));
        digest.update(name);
        Some(WindowId(u64::from_be_bytes(*digest.finalize().first_chunk()?)))
    }

    /// How often an open window must send a heartbeat.
    pub fn window_heartbeat_interval(&self) -> Duration {
        Duration::from_millis(self.connection_pool.settings.connection_idle_ms_max) / HEARTBEATS_PER_IDLE_TIME
    }

    /// Of any of the principal's windows: the record of a call does not show its window.
    fn has_unsent_long_call(&self, principal: &Principal) -> bool {
        let Some(results) = self.gate().stored_results() else {
            return false;
        };
        let calls = results.list(Some(principal)).unwrap_or_default();
        calls.iter().any(|call| !call.has_ended() && !call.may_be_sent())
    }

    /// Applies an event of the principal's window on all nodes.
    #[boxed_future]
    pub async fn report_window(&self, principal: &Principal, event: WindowEvent) {
        let Some(window) = principal.window else { return };
        // A call that waits for approval still needs the window's state, or the notice of its loss. The window then expires.
        if event == WindowEvent::Closed && self.has_unsent_long_call(principal) {
            return;
        }
        let pool = &self.connection_pool;
        let person = principal.identity();
        let report = WindowReport {
            window,
            person,
            event,
        };
        apply(pool, &report);
        let cluster = &pool.cluster;
        let membership = cluster.membership();
        let deadline = Deadline::within(REPORT_TIMEOUT);
        let mut reports = Vec::new();
        for node in membership.members.keys() {
            if *node != cluster.node_id() && membership.is_alive(*node) {
                reports.push(cluster.ask_node(*node, RPC, &report, deadline));
            }
        }
        join_all(reports).await;
        if event == WindowEvent::Closed
            && let Some(sessions) = &pool.settings.stored_sessions
        {
            sessions.remove_client(NamedClient::Window(window)).await;
        }
    }
}

/// Takes the reports of other nodes.
pub(in crate::upstream) fn serve_window_reports(pool: &OpaqueArc<UpstreamConnectionPool>) {
    let weak = pool.downgrade();
    pool.cluster.serve(RPC, move |report, _| {
        let applied = weak.upgrade().map(|pool| apply(&pool, &report));
        async move { applied.ok_or_else(ServiceError::stopping) }
    });
}

fn apply(pool: &UpstreamConnectionPool, report: &WindowReport) {
    let news = match report.event {
        WindowEvent::Heartbeat => return pool.open_windows.touch(report.window),
        WindowEvent::RootsChanged => SessionNews::RootsChanged,
        WindowEvent::Closed => {
            pool.open_windows.close(report.window);
            SessionNews::Ended
        }
    };
    let identity = ConnectionIdentity::of_window(report.window, &report.person);
    pool.session_changed(&identity, news);
}

#[cfg(test)]
mod tests {
    use super::*;
    use troupe_cluster::pinned::Pinned;

    #[test]
    fn messages_are_pinned() {
        Pinned::new("windows").with::<WindowReport>("report").check();
    }
}
