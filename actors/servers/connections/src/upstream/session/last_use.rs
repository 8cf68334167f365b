//! The session in which a client last called a tool, and whether another one has replaced it. Pure.

use serde::{Deserialize, Serialize};

use crate::upstream::call::connection_key::ConnectionIdentity;

/// A client's call of a tool in a session.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct LastUse {
    /// A digest of the caller and its capabilities.
    pub client: u64,
    /// The suffix of the connection's path.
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

    /// Whether the client must be told of a new session. `earlier` are the uses of its person's clients, the latest last.
    pub fn needs_notice(&self, identity: &ConnectionIdentity, earlier: &[Self]) -> bool {
        let mut own = earlier
            .iter()
            .filter(|used| used.client == self.client)
            .peekable();
        if own.peek().is_some() {
            return own.any(|used| self.replaces(used));
        }
        // A new client may continue the work of its person's last one.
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
