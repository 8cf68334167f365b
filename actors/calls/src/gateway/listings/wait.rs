//! Which servers a list does not wait for. Some clients give up on all tools after one second. Cached.
//!
//! - A server that is not connected, if its stored list can answer. Shortly after a change it cannot, because
//!   lists are stored in the background, and a restarted command may have other tools.
//! - A server that was late, and has neither answered, connected nor been changed since.

use std::collections::HashMap;
use std::time::Duration;

use parking_lot::Mutex;
use troupe_connections::upstream::UpstreamsHandle;
use troupe_protocol::mcp::ListKind;
use troupe_protocol::server::{Audience, ServerName};
use troupe_protocol::time::Timestamp;
use troupe_protocol::upstream::UpstreamState;
use troupe_registry::RegistryHandle;
use troupe_runtime::clock;

use super::ReadKey;

/// How long a list waits for any server: enough to learn from another node that the server has failed.
pub(super) const GRACE_PERIOD: Duration = Duration::from_millis(200);
/// How long a change of a server or of its list counts as recent.
const RECENT_FOR: Duration = Duration::from_secs(60);
/// Number of late reads at which all are forgotten. That costs one more wait for each.
const LATE_READS_MAX: usize = 1_000;

/// The condition of a server when it was late.
struct LateServer {
    changed_at: Option<Timestamp>,
    was_connected: bool,
}

pub(in crate::gateway) struct ListWaitPolicy {
    upstreams: UpstreamsHandle,
    registry: RegistryHandle,
    started_at: Timestamp,
    late: Mutex<HashMap<ReadKey, LateServer>>,
}

impl ListWaitPolicy {
    pub fn new(upstreams: UpstreamsHandle, registry: RegistryHandle) -> Self {
        Self {
            upstreams,
            registry,
            started_at: clock::now(),
            late: Mutex::default(),
        }
    }

    /// Whether a stored list, if there is one, answers without a wait for the server.
    pub(super) fn prefers_stored_list(&self, key: &ReadKey) -> bool {
        let recent_from = clock::now().minus(RECENT_FOR).max(self.started_at);
        let has_changed = self.changed_at(&key.server) >= Some(recent_from)
            || self
                .upstreams
                .lists()
                .has_changed_within(&key.server, key.kind, RECENT_FOR);
        !has_changed && !self.may_be_connected(&key.server)
    }

    /// Whether a list has waited in vain for this read, and nothing suggests that it would succeed now.
    pub(super) fn is_still_late(&self, key: &ReadKey) -> bool {
        let changed_at = self.changed_at(&key.server);
        let is_connected = self.may_be_connected(&key.server);
        let late = self.late.lock();
        late.get(key)
            .is_some_and(|server| server.changed_at == changed_at && (server.was_connected || !is_connected))
    }

    pub(super) fn note_late(&self, key: ReadKey) {
        let server = LateServer {
            changed_at: self.changed_at(&key.server),
            was_connected: self.may_be_connected(&key.server),
        };
        let mut late = self.late.lock();
        if late.len() >= LATE_READS_MAX {
            late.clear();
        }
        late.insert(key, server);
    }

    /// After an answer to any client, the lists of all clients wait for the server again.
    pub(super) fn note_answer(&self, server: &ServerName, kind: ListKind) {
        self.late
            .lock()
            .retain(|key, _| key.kind != kind || key.server != *server);
    }

    fn may_be_connected(&self, server: &ServerName) -> bool {
        match self.upstreams.diagnostics().state(server, Audience::Others) {
            UpstreamState::Ready => true,
            UpstreamState::Connecting { .. } => false,
            // The state is that of the shared connection, which personal accounts do not need.
            _ => self.upstreams.has_personal_accounts(server),
        }
    }

    /// When the server was last changed or restarted by a person.
    fn changed_at(&self, server: &ServerName) -> Option<Timestamp> {
        let registered = self.registry.load();
        let entry = registered.entry(server.as_str())?;
        Some(entry.updated_at)
    }
}
