//! The session or process in which a client last called a tool, and whether another one has replaced it. Pure.

use serde::{Deserialize, Serialize};
use troupe_protocol::access::WindowId;

use crate::upstream::connection_key::{ConnectionIdentity, OnBehalfOf};
use crate::upstream::in_flight::CallerId;

/// A client whose requests say that they are its own. Only its own calls decide whether it has lost state.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::upstream) enum NamedClient {
    Window(WindowId),
    Session(CallerId),
}

impl NamedClient {
    pub fn of(caller: &OnBehalfOf<'_>) -> Option<Self> {
        let of_session = || Some(Self::Session(CallerId::of_session(caller.session?)));
        caller.window.map(Self::Window).or_else(of_session)
    }

    pub fn caller(self) -> CallerId {
        match self {
            Self::Window(window) => CallerId::of_window(window),
            Self::Session(caller) => caller,
        }
    }
}

/// A client's call of a tool in a session.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(in crate::upstream) struct LastUse {
    /// A [`NamedClient`], or a digest of any other caller and its capabilities.
    pub client: u64,
    /// The suffix of the connection's path. For a named client it lacks the identity, which a change of the sharing replaces.
    pub connection: String,
    pub session_id: String,
    /// The last request for a restart of the server before the session was opened.
    pub restarted_at_ms: i64,
}

impl LastUse {
    /// Whether this session has taken the place of the earlier one. That can be the session of another connection, because the
    /// settings that choose the connection restart the server.
    pub fn replaces(&self, earlier: &Self) -> bool {
        earlier.session_id != self.session_id
            && (earlier.connection == self.connection || earlier.restarted_at_ms < self.restarted_at_ms)
    }

    /// Whether the client must be told of a new session. `earlier` are a named client's own uses, and otherwise those of its
    /// person's clients, the latest last.
    pub fn needs_notice(&self, identity: &ConnectionIdentity, earlier: &[Self]) -> bool {
        let mut own = earlier
            .iter()
            .filter(|used| used.client == self.client)
            .peekable();
        if own.peek().is_some() {
            return own.any(|used| self.replaces(used));
        }
        // Without a window, a new client may be a script that connects for each call, and continues in its person's session.
        let Some(latest) = earlier.last() else {
            return false;
        };
        match identity {
            ConnectionIdentity::Everybody => self.replaces(latest),
            // Without a restart, the session may have ended together with its clients.
            ConnectionIdentity::Principal(_) => latest.restarted_at_ms < self.restarted_at_ms,
            ConnectionIdentity::Session(_) => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn used(client: u64, connection: &str, session_id: &str, restarted_at_ms: i64) -> LastUse {
        LastUse {
            client,
            connection: connection.to_owned(),
            session_id: session_id.to_owned(),
            restarted_at_ms,
        }
    }

    #[test]
    fn a_second_session_beside_the_first_and_a_new_day_need_no_notice() {
        let ada = ConnectionIdentity::Principal("ada".to_owned());
        let earlier = [used(1, "@forms", "a", 0)];
        assert!(!used(1, "@forms", "a", 0).needs_notice(&ada, &earlier));
        assert!(!used(1, "@legacy", "b", 0).needs_notice(&ada, &earlier));
        assert!(!used(2, "@forms", "b", 0).needs_notice(&ada, &earlier));
        assert!(used(1, "@forms", "b", 0).needs_notice(&ada, &earlier));
    }

    #[test]
    fn after_a_restart_a_new_client_is_told_unless_it_has_its_own_session() {
        let earlier = [used(1, "@legacy", "a", 0)];
        let new = used(2, "@other", "b", 1);
        assert!(new.needs_notice(&ConnectionIdentity::Everybody, &earlier));
        assert!(new.needs_notice(&ConnectionIdentity::Principal("ada".to_owned()), &earlier));
        assert!(!new.needs_notice(&ConnectionIdentity::of_session("2"), &earlier));
    }
}
