//! Ends or updates the connections and processes that only one session uses, on every node.

use std::time::Duration;

use futures::future::join_all;
use troupe_runtime::Deadline;

use super::UpstreamsHandle;
use crate::upstream::connection_key::ConnectionIdentity;
use crate::upstream::in_flight::CallerId;
use crate::upstream::pool::sessions::OpenSessions;
use crate::upstream::remote::wire::SessionNews;
use crate::upstream::session::NamedClient;

/// Timeout for informing another node. Connections that it does not end then are closed when they have been idle.
const HEARD_TIMEOUT: Duration = Duration::from_secs(5);

impl UpstreamsHandle {
    /// Sets the source of the open sessions. A process lives as long as a session that used it.
    pub fn keep_for_sessions(&self, open_sessions: OpenSessions) {
        // Only the first one counts: there is one table of sessions.
        let _ = self.connection_pool.open_sessions.set(open_sessions);
    }

    /// The roots of the session's client have changed: servers with a connection for this session ask for them before
    /// its next call.
    pub async fn roots_changed(&self, session: &str) {
        self.announce_session_change(session, SessionNews::RootsChanged)
            .await;
    }

    /// The session has ended: closes the connections and processes that only it used.
    pub async fn session_ended(&self, session: &str) {
        self.announce_session_change(session, SessionNews::Ended).await;
        if let Some(sessions) = &self.connection_pool.settings.stored_sessions {
            sessions
                .remove_client(NamedClient::Session(CallerId::of_session(session)))
                .await;
        }
    }

    async fn announce_session_change(&self, session: &str, news: SessionNews) {
        let connection_pool = &self.connection_pool;
        let remotes = connection_pool.remotes.load_full();
        let mut telling = Vec::new();
        // The session's person is not known here.
        for identity in [
            ConnectionIdentity::of_session(session),
            ConnectionIdentity::of_personal_session(session),
        ] {
            connection_pool.session_changed(&identity, news);
            let may_have_some = remotes
                .values()
                .filter(|remote| connection_pool.separates_sessions(&remote.name));
            telling.extend(may_have_some.map(|remote| {
                remote.announce_session_change(identity.clone(), news, Deadline::within(HEARD_TIMEOUT))
            }));
        }
        join_all(telling).await;
    }
}
