//! Ends or updates the connections and processes that only one session uses, on every node.

use std::collections::HashSet;
use std::time::Duration;

use futures::future::join_all;
use serde::{Deserialize, Serialize};
use troupe_protocol::server::Sharing;
use troupe_runtime::Deadline;
use troupe_runtime::OpaqueArc;

use crate::upstream::call::calls::CallerId;
use crate::upstream::call::connection_key::ConnectionIdentity;
use crate::upstream::call::connection_pool::UpstreamConnectionPool;
use crate::upstream::messages::StarterMessage;
use crate::upstream::session::NamedClient;
use crate::upstream::session::route::SessionRouter;

/// Timeout for informing another node. Connections that it does not end then are closed when they have been idle.
const HEARD_TIMEOUT: Duration = Duration::from_secs(5);

/// A change of a session.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::upstream) enum SessionNews {
    /// The roots of its client have changed.
    RootsChanged,
    Ended,
}

/// Lists the open MCP sessions of the cluster.
pub(crate) type OpenSessions = Box<dyn Fn() -> HashSet<CallerId> + Send + Sync>;

/// The connections that belong to one session of a client.
#[derive(Clone, Copy)]
pub struct SessionConnections<'a> {
    pub(in crate::upstream) connection_pool: &'a OpaqueArc<UpstreamConnectionPool>,
}

impl SessionConnections<'_> {
    /// Sets the source of the open sessions. A process lives as long as a session that used it.
    pub fn keep_for_sessions(self, open_sessions: OpenSessions) {
        // Only the first one counts: there is one table of sessions.
        let _ = self.connection_pool.open_sessions.set(open_sessions);
    }

    /// The roots of the session's client have changed: servers with a connection for this session ask for them before
    /// its next call.
    pub async fn roots_changed(self, session: &str) {
        self.announce_session_change(session, SessionNews::RootsChanged)
            .await;
    }

    /// The session has ended: closes the connections and processes that only it used.
    pub async fn session_ended(self, session: &str) {
        self.announce_session_change(session, SessionNews::Ended).await;
        if let Some(sessions) = &self.connection_pool.settings.stored_sessions {
            sessions
                .remove_client(NamedClient::Session(CallerId::of_session(session)))
                .await;
        }
    }

    async fn announce_session_change(self, session: &str, news: SessionNews) {
        let connection_pool = self.connection_pool;
        let identity = ConnectionIdentity::of_session(session);
        connection_pool.sessions().session_changed(&identity, news);
        let remotes = connection_pool.remotes.load_full();
        let may_have_some = remotes
            .values()
            .filter(|remote| connection_pool.servers.sharing(&remote.name) == Sharing::PerSession);
        let telling = may_have_some.map(|remote| {
            let within = Deadline::within(HEARD_TIMEOUT);
            remote.announce_session_change(identity.clone(), news, within)
        });
        join_all(telling).await;
    }
}

impl SessionRouter<'_> {
    /// The open MCP sessions and windows of the cluster.
    pub(in crate::upstream) fn open_sessions(self) -> HashSet<CallerId> {
        let list_sessions = self.pool.open_sessions.get();
        let mut open = list_sessions.map(|list| list()).unwrap_or_default();
        let silence_max = Duration::from_millis(self.pool.settings.connection_idle_ms_max);
        open.extend(self.pool.open_windows.heard_within(silence_max));
        open
    }

    /// Applies a change of the session with this identity on all nodes.
    pub(in crate::upstream) fn session_changed(self, identity: &ConnectionIdentity, news: SessionNews) {
        let dedicated = self.pool.dedicated.load();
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
                let _ = self
                    .pool
                    .starter
                    .tell(StarterMessage::SessionEnded(identity.clone()));
            }
            SessionNews::Ended => {}
        }
    }
}
