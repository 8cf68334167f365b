//! Single processes of servers on this node, for the component that watches their memory.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use troupe_processes::process::{GroupSignal, signal_group};
use troupe_protocol::failure::Failure;
use troupe_protocol::server::ServerName;

use super::placement::LocalServers;
use crate::upstream::pool::messages::StarterMessage;
use crate::upstream::pooled_server::{ConnectionState, PooledServer};
use crate::upstream::processes::usage::{TreeUsage, can_measure};

/// A process that this node has started for a server.
pub struct LocalProcess {
    pub id: u32,
    pooled_server: Arc<PooledServer>,
}

impl LocalProcess {
    pub fn server(&self) -> &ServerName {
        &self.pooled_server.name
    }

    /// Blocks.
    pub fn measure(&self) -> TreeUsage {
        let is_visible = can_measure(&self.pooled_server.config.transport.lock());
        if is_visible {
            TreeUsage::of(self.id)
        } else {
            TreeUsage::default()
        }
    }

    /// An earlier process of the connection has been replaced, and only finishes its calls.
    fn is_latest(&self) -> bool {
        self.pooled_server.single_process.ids().last() == Some(&self.id)
    }

    /// Whether it has not answered the handshake yet. It may be installing packages.
    pub fn is_starting(&self) -> bool {
        self.is_latest() && matches!(self.pooled_server.state(), ConnectionState::Connecting)
    }

    /// For the process of one person, window or session, the time since its last use; zero during a call.
    pub fn personal_idle_time(&self) -> Option<Duration> {
        let pooled_server = &self.pooled_server;
        let is_personal = pooled_server.is_private() && !pooled_server.phase.is_moving();
        is_personal.then(|| pooled_server.idle_for())
    }

    /// The identity of the principal whose process it is, if that is known.
    pub fn person(&self) -> Option<&str> {
        self.pooled_server.log.owner()
    }

    /// Kills it with its descendants. Its calls get this failure, and its connection starts the next process.
    pub fn end(&self, failure: Failure) {
        // The ID of an ended process may belong to another program by now.
        if !self.pooled_server.single_process.ids().contains(&self.id) {
            return;
        }
        match self.pooled_server.connection() {
            Some(connection) if connection.is_process() && self.is_latest() => {
                connection.connection_context.lost(failure);
            }
            _ => self.pooled_server.log.note(&failure.to_string()),
        }
        signal_group(self.id, GroupSignal::Kill);
    }
}

impl LocalServers<'_> {
    /// The processes of all servers, also those that only finish their calls.
    pub fn running_processes(self) -> Vec<LocalProcess> {
        let mut connections = self.connection_pool.all();
        connections.extend(self.connection_pool.finishing.all());
        // By ID, because a connection is in both lists while its server moves.
        let mut processes = BTreeMap::new();
        for connection in connections {
            for id in connection.single_process.ids().into_iter().filter(|id| *id != 0) {
                let pooled_server = Arc::clone(&connection);
                processes.insert(id, LocalProcess { id, pooled_server });
            }
        }
        processes.into_values().collect()
    }

    /// Closes the connection of a personal process, unless a call has begun. Its owner's next call starts another.
    pub fn stop_idle(self, process: &LocalProcess) {
        let stop = StarterMessage::StopIdle(Arc::clone(&process.pooled_server));
        // A rejected message is recorded as a dead letter; the next measurement finds the process again.
        let _ = self.connection_pool.starter.tell(stop);
    }
}
