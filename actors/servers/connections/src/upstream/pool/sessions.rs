//! Finds the node that has the connection of a person's session.

use std::sync::Arc;

use std::collections::HashSet;
use std::time::Duration;
use troupe_cluster::ActorLocation;
use troupe_protocol::mcp::Era;
use troupe_protocol::server::ServerName;
use troupe_runtime::OpaqueArc;

use super::UpstreamConnectionPool;
use super::messages::StarterMessage;
use crate::upstream::connection_key::{
    ConnectionIdentity, ConnectionKey, FOR_LISTS, address_of, is_of_all_callers, is_of_person,
};
use crate::upstream::in_flight::CallerId;
use crate::upstream::remote::wire::SessionNews;

impl UpstreamConnectionPool {
    /// Whether the server issues session IDs in the legacy generation, as far as this node knows.
    pub(in crate::upstream) fn has_legacy_sessions(&self, name: &ServerName) -> bool {
        let shared = self.shared.load();
        let Some(shared) = shared.get(name) else {
            return false;
        };
        shared
            .handshake
            .info
            .load()
            .as_ref()
            .is_some_and(|info| match info.era {
                Era::Legacy => info.process.has_session_id,
                Era::Modern => shared.session.legacy_has_sessions(),
            })
    }

    /// Whether this node can reach a majority, which decides where a session is.
    pub(in crate::upstream) fn places_sessions(&self) -> bool {
        self.cluster.holds_lease()
    }

    /// Whether all callers share a placed session at this server.
    pub(in crate::upstream) fn has_session_of_all(&self, name: &ServerName) -> bool {
        self.has_legacy_sessions(name) && self.is_shared_by_all(name)
    }

    fn is_shared_by_all(&self, name: &ServerName) -> bool {
        let sessions = self.settings.stored_sessions.as_ref();
        sessions.is_some_and(|sessions| sessions.is_shared_by_all(name))
    }

    /// The key of the connection with which this node learns whether a modern server has the legacy generation. It must not resume
    /// a session that is on another node.
    pub(in crate::upstream) fn legacy_probe_key(&self, name: &ServerName) -> ConnectionKey {
        let mut key = ConnectionKey::SHARED_LEGACY;
        if self.is_shared_by_all(name) {
            key.identity = ConnectionIdentity::Principal(FOR_LISTS.to_owned());
        }
        key
    }

    /// Where the connection with this key belongs, if it has a placed session; `None` if this node connects by itself. A client's
    /// MCP session is on one node already.
    pub(in crate::upstream) fn locate_session(
        &self,
        name: &ServerName,
        key: &ConnectionKey,
    ) -> Option<ActorLocation> {
        let is_placed = (is_of_person(key) || (is_of_all_callers(key) && self.is_shared_by_all(name)))
            && self.has_legacy_sessions(name)
            && (key.is_legacy || !self.is_modern(name))
            && !self.is_personal(name)
            && self.places_sessions();
        is_placed.then(|| match self.find(name, key) {
            // Its address has a digest, which need not be computed for each call.
            Some(connection) => self.cluster.locate(&connection.placement.address),
            None => self.cluster.locate(&address_of(name, &key.identity)),
        })
    }
}

const REMOVE_UNUSED_INTERVAL: Duration = Duration::from_secs(3_600);

/// Removes the records of unused sessions from time to time, on the leader.
pub(in crate::upstream) async fn remove_unused(pool: OpaqueArc<UpstreamConnectionPool>) {
    let Some(sessions) = &pool.settings.stored_sessions else {
        return;
    };
    loop {
        tokio::time::sleep(REMOVE_UNUSED_INTERVAL).await;
        if !sessions.cluster.leads() {
            continue;
        }
        let open = pool.open_sessions();
        let scanned = Arc::clone(sessions);
        let removals = troupe_runtime::blocking(move || scanned.removals(&open)).await;
        for batch in removals.unwrap_or_default() {
            if let Err(error) = sessions.write(batch).await {
                tracing::debug!(%error, "cannot remove an unused session");
                break;
            }
        }
    }
}

/// Lists the open MCP sessions of the cluster.
pub(crate) type OpenSessions = Box<dyn Fn() -> HashSet<CallerId> + Send + Sync>;

impl UpstreamConnectionPool {
    /// The open MCP sessions and windows of the cluster.
    pub(in crate::upstream) fn open_sessions(&self) -> HashSet<CallerId> {
        let list_sessions = self.open_sessions.get();
        let mut open = list_sessions.map(|list| list()).unwrap_or_default();
        let silence_max = Duration::from_millis(self.settings.connection_idle_ms_max);
        open.extend(self.open_windows.heard_within(silence_max));
        open
    }

    /// Applies a change of the session with this identity on all nodes.
    pub(in crate::upstream) fn session_changed(&self, identity: &ConnectionIdentity, news: SessionNews) {
        let dedicated = self.dedicated.load();
        let mut own = dedicated
            .values()
            .filter(|pooled_server| pooled_server.connection_key.identity == *identity);
        match news {
            SessionNews::RootsChanged => {
                own.for_each(|pooled_server| pooled_server.calls.roots_have_changed())
            }
            SessionNews::Ended if own.next().is_some() => {
                // A rejected message is recorded as a dead letter. The connections are closed when they have been
                // idle.
                let _ = self.starter.tell(StarterMessage::SessionEnded(identity.clone()));
            }
            SessionNews::Ended => {}
        }
    }
}
