//! Calls that outlast the move of their server. They finish on the process where they run, while the server's next node
//! already executes new calls.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::task::JoinSet;
use troupe_protocol::server::ServerName;

use super::UpstreamConnectionPool;
use crate::upstream::connection_key::ConnectionKey;
use crate::upstream::pooled_server::PooledServer;
use troupe_cluster::ClusterHandle;
use troupe_outbound::sources::ServerSource;
use troupe_runtime::{Deadline, SupervisorHandle};

/// Interval at which the running calls are checked.
const CHECK_INTERVAL: Duration = Duration::from_millis(50);
/// Timeout for ending a server's process.
const STOP_TIME_MAX: Duration = Duration::from_secs(10);

type ServerList = Arc<Mutex<Vec<Arc<PooledServer>>>>;

/// Connections to servers that move or have moved to another node, with calls that still run. Each ends after its last call, at the
/// latest when the call times out.
#[derive(Default)]
pub(in crate::upstream) struct FinishingServers {
    servers: ServerList,
    /// One for each server.
    tasks: Mutex<JoinSet<()>>,
}

impl FinishingServers {
    /// Lists servers whose hand-over begins. Call it before they leave the pool, so that their calls are always in some table.
    pub fn add(&self, pooled_servers: &[Arc<PooledServer>]) {
        self.servers.lock().extend_from_slice(pooled_servers);
    }

    pub fn remove(&self, pooled_server: &Arc<PooledServer>) {
        remove_from(&self.servers, pooled_server);
    }

    /// Lets the running calls of a listed server finish, and then ends its process.
    pub fn finish(&self, connection_pool: &UpstreamConnectionPool, pooled_server: &Arc<PooledServer>) {
        pooled_server.finish_calls();
        let finishing = FinishingServer {
            servers: Arc::clone(&self.servers),
            pooled_server: Arc::clone(pooled_server),
            registered: Arc::clone(&connection_pool.servers),
            cluster: connection_pool.cluster.clone(),
            supervisor: connection_pool.supervisor.clone(),
        };
        let mut tasks = self.tasks.lock();
        while tasks.try_join_next().is_some() {}
        tasks.spawn(finishing.run());
    }

    pub fn all(&self) -> Vec<Arc<PooledServer>> {
        self.servers.lock().clone()
    }

    /// Takes a connection back, because its server has returned to this node. One that is still being handed over may be about to end.
    pub fn take_back(&self, name: &ServerName, connection_key: &ConnectionKey) -> Option<Arc<PooledServer>> {
        let mut servers = self.servers.lock();
        let mut all = servers.iter();
        let at = all.position(|server| {
            server.phase.is_finishing() && server.name == *name && server.connection_key == *connection_key
        })?;
        let returned = servers.swap_remove(at);
        returned.return_here();
        Some(returned)
    }
}

/// A server whose last calls finish.
struct FinishingServer {
    servers: ServerList,
    pooled_server: Arc<PooledServer>,
    registered: Arc<dyn ServerSource>,
    cluster: ClusterHandle,
    supervisor: SupervisorHandle,
}

impl FinishingServer {
    async fn run(self) {
        while self.pooled_server.calls.len() > 0 && self.may_go_on() {
            tokio::time::sleep(CHECK_INTERVAL).await;
        }
        // Otherwise the server has returned to this node.
        if self.pooled_server.phase.is_finishing() && remove_from(&self.servers, &self.pooled_server) {
            end(&self.cluster, &self.supervisor, &self.pooled_server).await;
        }
    }

    fn may_go_on(&self) -> bool {
        let registered = self.registered.find(&self.pooled_server.name);
        may_finish(&self.cluster, &self.pooled_server)
            && self.pooled_server.connection().is_some()
            && registered.is_some_and(|server| server.enabled)
    }
}

/// Returns whether the server was listed.
fn remove_from(servers: &ServerList, pooled_server: &Arc<PooledServer>) -> bool {
    let mut servers = servers.lock();
    let before = servers.len();
    servers.retain(|server| !Arc::ptr_eq(server, pooled_server));
    servers.len() < before
}

/// Whether running calls may finish on this node. Without a lease, or while it is suspended, a process ends at once.
pub(in crate::upstream) fn may_finish(cluster: &ClusterHandle, pooled_server: &PooledServer) -> bool {
    cluster.holds_lease() && !pooled_server.phase.is_suspended()
}

/// Ends a server's process on this node.
pub(in crate::upstream) async fn end(
    cluster: &ClusterHandle,
    supervisor: &SupervisorHandle,
    pooled_server: &PooledServer,
) {
    if let Some(connection) = pooled_server.connection() {
        // Calls still in flight fail with an error that allows them to be repeated.
        connection.connection_context.closing();
        connection
            .connection_context
            .lost("the server is moving to another node");
        if !may_finish(cluster, pooled_server) {
            connection.kill().await;
        }
    }
    let stopped = supervisor.stop_child(pooled_server.mailbox.path(), Deadline::within(STOP_TIME_MAX));
    if let Err(error) = stopped.await {
        tracing::warn!(server = %pooled_server.name, %error, "the server did not stop in time");
    }
}
