//! Starts and restarts servers on this node, and tells their placement about their processes and folders.

use std::path::PathBuf;
use std::sync::{Arc, Weak};
use std::time::Duration;

use troupe_outbound::UpstreamError;
use troupe_processes::server_files::ServerFiles;
use troupe_protocol::cluster::{Placement, PlacementUnit};
use troupe_protocol::id::NodeId;
use troupe_protocol::mcp::method;
use troupe_protocol::server::ServerName;
use troupe_protocol::time::Timestamp;
use troupe_runtime::OpaqueArc;
use troupe_runtime::{Deadline, boxed_future};

use super::logins::{STARTER_FOLLOWS_TIMEOUT, reconnect, settled};
use crate::upstream::connection_key::{ConnectionIdentity, ConnectionKey, address_of};
use crate::upstream::disclosure;
use crate::upstream::pool::UpstreamConnectionPool;
use crate::upstream::pool::messages::StarterMessage;
use crate::upstream::pooled_server::{ConnectionState, PooledServer};
use crate::upstream::processes::running_calls::RunningCalls;
use crate::upstream::processes::{HomeManager, ServerProcesses, owner_of};
use crate::upstream::transport::connection::Connection;

/// The processes that use one private home.
pub struct HomeProcesses {
    /// Their running calls.
    pub calls: Arc<RunningCalls>,
    servers: Vec<Arc<PooledServer>>,
}

impl HomeProcesses {
    /// Their IDs.
    pub fn ids(&self) -> Vec<u32> {
        let servers = self.servers.iter();
        servers.flat_map(|server| server.single_process.ids()).collect()
    }

    /// Suspends them, so that they change no file. One that is still starting goes on.
    pub fn pause(&self) -> PausedProcesses {
        let mut paused = Vec::new();
        for server in &self.servers {
            if let Some(connection) = server.connection() {
                connection.suspend(true);
                paused.push((Arc::clone(server), connection));
            }
        }
        PausedProcesses(paused)
    }
}

/// Processes that are suspended until this is dropped.
pub struct PausedProcesses(Vec<(Arc<PooledServer>, Arc<Connection>)>);

impl Drop for PausedProcesses {
    /// A process that is suspended for lack of a lease stays so.
    fn drop(&mut self) {
        for (server, connection) in &self.0 {
            connection.suspend(server.phase.is_suspended());
            // The lease may have ended just now.
            if server.phase.is_suspended() {
                connection.suspend(true);
            }
        }
    }
}

/// The servers' connections, processes and folders on this node.
#[derive(Clone, Copy)]
pub struct LocalServers<'a> {
    pub(in crate::upstream) connection_pool: &'a OpaqueArc<UpstreamConnectionPool>,
}

impl LocalServers<'_> {
    /// Names what looks after the files of servers. Called before any server starts.
    pub fn keep_files_with(self, homes: Weak<dyn HomeManager>) {
        let _ = self.connection_pool.processes.homes.set(homes); // it is set only here
    }

    pub fn server_files(self) -> Option<Arc<ServerFiles>> {
        self.connection_pool.settings.server_files.clone()
    }

    /// The connections to commands without a sandbox that run or start.
    fn running_commands(self) -> Vec<Arc<PooledServer>> {
        let mut servers = self.connection_pool.all();
        servers.retain(|server| {
            let is_started = !server.single_process.ids().is_empty()
                || matches!(server.state(), ConnectionState::Connecting);
            is_started && server.config.is_process() && server.config.options.lock().sandbox.is_none()
        });
        servers
    }

    /// Whether a command without a sandbox has a caller's call of at least this age.
    pub fn commands_have_call(self, age_min: Duration) -> bool {
        let servers = self.running_commands();
        let mut ages = servers
            .iter()
            .filter_map(|server| self.oldest_call_here(&server.processes.unit));
        ages.any(|age| age >= age_min)
    }

    /// Replaces the processes of all commands without a sandbox. Their running calls finish.
    pub async fn restart_commands(self) {
        reconnect(self.running_commands()).await;
    }

    /// The folder of a server's files on this node.
    pub fn folder_of(self, name: &ServerName) -> Option<PathBuf> {
        Some(self.connection_pool.settings.server_files.as_ref()?.of(name))
    }

    /// The folder with this name on this node, also if its server is not registered.
    pub fn folder_named(self, folder: &str) -> Option<PathBuf> {
        Some(self.connection_pool.settings.server_files.as_ref()?.named(folder))
    }

    /// Begins to delete the home folders of removed servers whose time is over.
    pub fn remove_outdated_homes(self) {
        if let Some(files) = &self.connection_pool.settings.server_files {
            files.remove_outdated_homes();
        }
    }

    /// A folder beside those of the servers. What a killed node leaves of it is removed at the next start.
    ///
    /// # Errors
    /// When the disk fails.
    pub fn temporary_folder(self) -> std::io::Result<tempfile::TempDir> {
        let files = self.connection_pool.settings.server_files.as_ref();
        files.map_or_else(tempfile::tempdir, |files| files.temporary_folder())
    }

    /// The node that runs the shared process of a server, also of one with personal accounts.
    pub fn node_of_shared_process(self, name: &ServerName) -> Option<NodeId> {
        let pool = self.connection_pool;
        if !pool.is_placed(name) {
            return None;
        }
        address_of(name, &ConnectionIdentity::Everybody).owner(&pool.cluster.membership())
    }

    /// Whether the node of a server's first process is away, and that of some of its people is not.
    pub fn is_partly_away(self, name: &ServerName) -> bool {
        let membership = self.connection_pool.cluster.membership();
        let is_up = |placement: &Placement| placement.nodes.iter().any(|node| membership.is_alive(*node));
        let mut placements = membership.placements_of(name.as_str());
        let is_first_away = placements
            .next()
            .is_some_and(|(share, first)| share.is_none() && !is_up(first));
        is_first_away && placements.any(|(_, share)| is_up(share))
    }

    /// The processes of a unit on this node.
    pub fn processes(self, unit: &PlacementUnit) -> Arc<ServerProcesses> {
        self.connection_pool.processes.of(unit)
    }

    /// Whether a unit has a connection or a process on this node.
    pub fn is_awake_here(self, unit: &PlacementUnit) -> bool {
        self.connection_pool.processes.is_awake(unit)
    }

    /// Starts a server's shared process on this node, and waits for its handshake.
    ///
    /// # Errors
    /// Why it did not start, as every user may read it.
    #[boxed_future]
    pub async fn start_here(&self, name: &ServerName, deadline: Deadline) -> Result<(), UpstreamError> {
        let pool = self.connection_pool;
        let pooled_server = pool.server_for(name, &ConnectionKey::SHARED, deadline).await?;
        let ready = pooled_server.ready(deadline).await;
        ready
            .map(drop)
            .map_err(|error| disclosure::for_others(&pooled_server, error))
    }

    /// As [`Self::start_here`], and has the process list its tools.
    ///
    /// # Errors
    /// Why it did not answer, for administrators.
    #[boxed_future]
    pub async fn check_start_here(&self, name: &ServerName, deadline: Deadline) -> Result<(), UpstreamError> {
        let pool = self.connection_pool;
        let pooled_server = pool.server_for(name, &ConnectionKey::SHARED, deadline).await?;
        let connection = pooled_server.ready_for(method::TOOLS_CALL, deadline).await?;
        let listed = connection
            .own_request(&pooled_server.calls, method::TOOLS_LIST, None, deadline)
            .await;
        listed
            .map(drop)
            .map_err(|failure| failure.into_error(name, method::TOOLS_LIST))
    }

    /// Whether this node is connected to a server, or about to be.
    pub fn is_started_here(self, name: &ServerName) -> bool {
        let shared = self.connection_pool.pooled_server(name);
        shared.is_some_and(|shared| shared.is_started())
    }

    /// Whether a unit's processes on this node have no calls, and no open MCP session has used them.
    pub fn is_idle_here(self, unit: &PlacementUnit) -> bool {
        let connections = self.connection_pool.connections_in(unit);
        if connections.is_empty() {
            return true;
        }
        let open_sessions = self.connection_pool.open_sessions();
        connections
            .iter()
            .all(|connection| connection.may_move(&open_sessions))
    }

    /// Whether a unit's processes on this node may keep something for a caller: one has called lately, or has called and is
    /// still connected. Lately is as long as a user's idle process stays.
    pub fn is_used_here(self, unit: &PlacementUnit) -> bool {
        let lately = Duration::from_millis(self.connection_pool.settings.connection_idle_ms_max);
        let open_sessions = self.connection_pool.open_sessions();
        self.connection_pool
            .connections_in(unit)
            .iter()
            .any(|connection| {
                let Some(idle) = connection.activity.since_last_call() else {
                    return connection.calls.is_busy();
                };
                idle < lately || connection.calls.is_busy() || connection.activity.is_used_by(&open_sessions)
            })
    }

    /// The age of the oldest call that a unit's processes on this node have from a caller.
    pub fn oldest_call_here(self, unit: &PlacementUnit) -> Option<Duration> {
        let connections = self.connection_pool.connections_in(unit);
        let calls = connections.iter().flat_map(|connection| connection.calls.list());
        let ages_ms = calls
            .filter(|call| call.principal.is_some())
            .map(|call| call.age_ms);
        ages_ms.max().map(Duration::from_millis)
    }

    /// The processes of a unit that use the private home with this name.
    pub fn processes_in_home(self, unit: &PlacementUnit, home: &str) -> HomeProcesses {
        let calls = self.processes(unit).calls_of(owner_of(home));
        let mut servers = self.connection_pool.connections_in(unit);
        servers.retain(|server| Arc::ptr_eq(&server.files.calls_in_home, &calls));
        HomeProcesses { calls, servers }
    }

    /// Reports writes to disks between calls.
    pub async fn check_writes(self, unit: &PlacementUnit) {
        for connection in self.connection_pool.connections_in(unit) {
            // The next check tries again.
            let _ = connection.files.check_writes().await;
        }
    }

    /// Restarts the server's connections on this node now. Other nodes restart theirs when they read the server's
    /// entry.
    pub async fn restart(self, name: &ServerName, requested_at: Option<Timestamp>) {
        let is_due = |pooled_server: &Arc<PooledServer>| pooled_server.config.is_restart_due(requested_at);
        let (due, followed) = self
            .connection_pool
            .connections_to(name)
            .into_iter()
            .partition::<Vec<_>, _>(is_due);
        reconnect(due).await;
        // The registry's change event may have restarted these connections already.
        for pooled_server in followed {
            settled(&pooled_server).await;
        }
    }

    /// Waits until the server's connections on this node follow its current entry. They hear of a change by a message of
    /// their own, which may arrive after a caller has read the entry.
    pub async fn follow_entry(self, name: &ServerName) {
        let starter = &self.connection_pool.starter;
        // After a refusal or a timeout, the registry's own message has the same effect later.
        let _ = starter.tell(StarterMessage::ServerChanged(name.clone()));
        let _ = starter
            .ask(StarterMessage::Settled, Deadline::within(STARTER_FOLLOWS_TIMEOUT))
            .await;
        if let Some(pooled_server) = self.connection_pool.pooled_server(name) {
            settled(&pooled_server).await;
        }
    }
}
