//! The logs of all servers on this node.
//!
//! A connection of one person has a private log, which stays on its node. All other connections to a server share one log.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use troupe_protocol::access::Principal;
use troupe_protocol::id::NodeId;
use troupe_protocol::server::ServerName;
use troupe_protocol::upstream::LogLine;
use troupe_server_log::LogRing;

use crate::upstream::connection_key::ConnectionIdentity;

/// Maximum number of private logs whose connection has ended; the oldest is removed first.
const ENDED_LOGS_MAX: usize = 128;

/// The logs of all servers. A log outlives the connections to its server, and stays when the server moves to another
/// node.
#[derive(Default)]
pub(super) struct ServerLogs {
    /// The logs of servers that this node has run or reached.
    own: Mutex<HashMap<ServerName, Arc<LogRing>>>,
    /// The logs of connections that one principal or session uses, in the order of their last connection.
    private: Mutex<Vec<(ServerName, ConnectionIdentity, Arc<LogRing>)>>,
    /// The last lines from other nodes, for when such a node is down.
    copies: Mutex<HashMap<ServerName, HashMap<NodeId, Vec<LogLine>>>>,
}

impl ServerLogs {
    /// The log of a server. Creates it if necessary.
    pub fn of(&self, server: &ServerName) -> Arc<LogRing> {
        Arc::clone(self.own.lock().entry(server.clone()).or_default())
    }

    /// The log of a connection with this identity. Creates it if necessary.
    pub fn of_connection(&self, server: &ServerName, identity: &ConnectionIdentity) -> Arc<LogRing> {
        if identity.is_shared() {
            return self.of(server);
        }
        let mut logs = self.private.lock();
        let known = logs.iter().position(|log| log.0 == *server && log.1 == *identity);
        let log = known.map_or_else(Arc::default, |at| logs.remove(at).2);
        if let Some(owner) = identity.person() {
            log.set_owner(|| owner.to_owned());
        }
        let has_ended = |log: &Arc<LogRing>| Arc::strong_count(log) == 1;
        let ended = logs.iter().filter(|(.., log)| has_ended(log)).count();
        let mut surplus = ended.saturating_sub(ENDED_LOGS_MAX);
        logs.retain(|(.., log)| {
            let is_removed = surplus > 0 && has_ended(log);
            surplus -= usize::from(is_removed);
            !is_removed
        });
        logs.push((server.clone(), identity.clone(), Arc::clone(&log)));
        log
    }

    /// The lines in the principal's private logs of a server, oldest first.
    pub fn private_lines(&self, server: &ServerName, principal: &Principal) -> Vec<LogLine> {
        let own = self.private_logs(server, principal);
        let mut lines: Vec<LogLine> = own.iter().flat_map(|log| log.lines()).collect();
        lines.sort_by_key(|line| line.at);
        lines
    }

    /// The principal's private logs of a server.
    pub fn private_logs(&self, server: &ServerName, principal: &Principal) -> Vec<Arc<LogRing>> {
        let is_own = |log: &LogRing| log.owner().is_some_and(|owner| principal.has_identity(owner));
        let logs = self.private.lock();
        let own = logs.iter().filter(|(name, _, log)| name == server && is_own(log));
        own.map(|(.., log)| Arc::clone(log)).collect()
    }

    /// The lines in the shared log of a server, oldest first.
    pub fn lines(&self, server: &ServerName) -> Vec<LogLine> {
        let own = self.own.lock().get(server).map(Arc::clone);
        let mut lines = own.map(|log| log.lines()).unwrap_or_default();
        let copies = self.copies.lock();
        let copied = copies.get(server).into_iter().flat_map(HashMap::values);
        lines.extend(copied.flatten().cloned());
        lines.sort_by_key(|line| line.at);
        lines
    }

    /// Stores the last lines that another node has of a server.
    pub fn copy(&self, server: &ServerName, node: NodeId, lines: Vec<LogLine>) {
        let mut copies = self.copies.lock();
        copies.entry(server.clone()).or_default().insert(node, lines);
    }

    /// The last lines of the logs that have grown since the last call. `sizes` stores the sizes at the last call.
    pub fn news(&self, sizes: &mut HashMap<ServerName, u64>) -> Vec<(ServerName, Vec<LogLine>)> {
        let own = self.own.lock();
        sizes.retain(|server, _| own.contains_key(server));
        let mut news = Vec::new();
        for (server, log) in own.iter() {
            let size = log.lines_total();
            if sizes.insert(server.clone(), size) != Some(size) {
                news.push((server.clone(), log.last_lines()));
            }
        }
        news
    }

    /// Removes servers that are no longer registered.
    pub fn retain(&self, is_registered: impl Fn(&ServerName) -> bool) {
        self.own.lock().retain(|server, _| is_registered(server));
        self.private.lock().retain(|(server, ..)| is_registered(server));
        self.copies.lock().retain(|server, _| is_registered(server));
    }
}

#[cfg(test)]
mod tests {
    use secrecy::SecretString;
    use troupe_protocol::access::{KeyId, Role};
    use troupe_protocol::upstream::LogSource;
    use troupe_server_log::LOG_LINE_BYTES_MAX;
    use ulid::Ulid;

    use super::*;

    #[test]
    fn only_logs_that_have_grown_are_copied() {
        let logs = ServerLogs::default();
        let mut sizes = HashMap::new();
        let names = ["quiet", "busy"].map(|name| ServerName::new(name).unwrap());
        for name in &names {
            logs.of(name).note("starting");
        }
        assert_eq!(logs.news(&mut sizes).len(), 2);
        logs.of(&names[1])
            .push(LogSource::Stderr, None, &"x".repeat(LOG_LINE_BYTES_MAX));
        let news = logs.news(&mut sizes);
        assert_eq!((news.len(), &news[0].0, news[0].1.len()), (1, &names[1], 2));
        assert!(logs.news(&mut sizes).is_empty());
    }

    #[test]
    fn each_of_many_people_reads_only_their_own_lines_without_tokens() {
        let logs = ServerLogs::default();
        let server = ServerName::new("mail").unwrap();
        let person =
            |number: usize| Principal::of_key("ada", Role::Admin, KeyId::from_ulid(Ulid(number as u128)));
        let log_of =
            |number| logs.of_connection(&server, &ConnectionIdentity::Principal(person(number).identity()));
        let in_use = log_of(0);
        for number in 0..ENDED_LOGS_MAX + 3 {
            log_of(number).redact_also(SecretString::from(format!("token-{number}")));
        }
        in_use.push(LogSource::Stderr, None, "using token-0");
        let lines = logs.private_lines(&server, &person(0));
        assert_eq!(lines[0].text, "using [secret]");
        assert_eq!(logs.private_lines(&server, &person(5)), []);
        assert_eq!(logs.lines(&server), []);
        assert!(logs.news(&mut HashMap::new()).is_empty());
        assert_eq!(logs.private.lock().len(), ENDED_LOGS_MAX + 2);
    }
}
