//! The state that all handles and actors of upstream servers share: the connections of this node, and the status of
//! other nodes.
//!
//! The view of servers is filled before any actor starts, because actors start side by side and some delete what belongs to no server.
//!
//! # Layout
//! - here: finding and creating connections; `finishing`: those whose server has moved; `messages`: to the pool's actors
//! - `sessions`: which node has the connection of a legacy session
//! - `accounts`: the credentials of a person; `token_exchange`: tokens for a server in exchange for the caller's (RFC 8693)
//! - `list_news`: changed lists at all nodes; `list_recheck`: tools that a URL may have changed without an announcement

pub(super) mod accounts;
pub(super) mod finishing;
pub(super) mod list_news;
mod list_recheck;
pub(super) mod messages;
pub(super) mod sessions;
pub(super) mod token_exchange;

use std::collections::{HashMap, HashSet};
use std::sync::{Arc, OnceLock};

use arc_swap::ArcSwap;
use tokio::sync::broadcast;
use troupe_cluster::ClusterHandle;
use troupe_cluster::shared_status::SharedStatus;
use troupe_outbound::{EraPolicy, UpstreamError};
use troupe_policy::CallGate;
use troupe_protocol::failure::Failure;
use troupe_protocol::server::ServerName;
use troupe_protocol::server::Sharing;
use troupe_protocol::time::Timestamp;
use troupe_protocol::upstream::UpstreamInfo;
use troupe_runtime::{AskError, Deadline, FastMap, Mailbox, SupervisorHandle, System};

use crate::upstream::addresses::ConnectionAddresses;
use crate::upstream::connection_key::ConnectionKey;
use crate::upstream::events::UpstreamEvent;
use crate::upstream::logs::ServerLogs;
use crate::upstream::pooled_server::lists::AnnouncedListChanges;
use crate::upstream::pooled_server::placement::DrainState;
use crate::upstream::pooled_server::{ConnectionState, NodeServices, PooledServer};
use crate::upstream::processes::ProcessesByUnit;
use crate::upstream::remote::RemoteServer;
use crate::upstream::remote::statuses::RemoteStatuses;
use crate::upstream::session::open_windows::OpenWindows;
use crate::upstream::subscriptions::ResourceWatches;
use crate::upstream::transport::builtin::BuiltinConnection;
use crate::upstream::transport::endpoint::{UpstreamSettings, is_process};
use accounts::{AccountBearers, KnownAccountSecrets, RejectedAccounts};
use finishing::FinishingServers;
use messages::{RunnersMessage, StarterMessage};
use sessions::OpenSessions;
use token_exchange::TokenExchanges;
use troupe_logins::{BearerTokens, Logins};
use troupe_outbound::sources::{SecretSource, ServerSource};
use troupe_protocol::cluster::PlacementUnit;
use troupe_protocol::mcp::Era;

/// Dedicated connections by server and key.
pub(in crate::upstream) type ConnectionsByKey = HashMap<(ServerName, ConnectionKey), Arc<PooledServer>>;

/// The shared state of all handles and actors of upstream servers.
pub(in crate::upstream) struct UpstreamConnectionPool {
    pub system: System,
    /// The access rules, limits and recorders that apply to requests on behalf of callers.
    pub gate: Arc<CallGate>,
    pub settings: Arc<UpstreamSettings>,
    pub servers: Arc<dyn ServerSource>,
    pub addresses: ConnectionAddresses,
    pub secrets: Arc<dyn SecretSource>,
    pub logins: Logins,
    pub bearers: Arc<BearerTokens>,
    pub supervisor: SupervisorHandle,
    pub events: broadcast::Sender<UpstreamEvent>,
    /// Shared connections, one per server.
    pub shared: ArcSwap<FastMap<ServerName, Arc<PooledServer>>>,
    /// Dedicated connections: to legacy servers for clients that accept requests, and to any server for principals or
    /// sessions that do not share a connection.
    pub dedicated: ArcSwap<ConnectionsByKey>,
    /// Servers on other nodes that this node uses.
    pub remotes: ArcSwap<HashMap<ServerName, Arc<RemoteServer>>>,
    /// Status that other nodes have published for their servers.
    pub remote_statuses: RemoteStatuses,
    /// Status that this node publishes for its servers.
    pub news: Arc<SharedStatus>,
    pub cluster: ClusterHandle,
    /// Whether new calls of this node's placed servers wait for another node.
    pub leaving: Arc<DrainState>,
    /// Connections to servers that have moved to other nodes, with calls that still run.
    pub finishing: FinishingServers,
    pub processes: ProcessesByUnit,
    /// Subscriptions to resources.
    pub watches: Arc<ResourceWatches>,
    /// Times of the last announced list changes.
    pub announced_list_changes: Arc<AnnouncedListChanges>,
    pub logs: ServerLogs,
    pub builtins: ArcSwap<FastMap<ServerName, Arc<BuiltinConnection>>>,
    /// OAuth tokens of personal accounts.
    pub account_bearers: AccountBearers,
    pub rejected_accounts: RejectedAccounts,
    pub exchanges: TokenExchanges,
    pub account_secrets: KnownAccountSecrets,
    /// The base URL of the web UI.
    pub ui_url: OnceLock<String>,
    pub starter: Mailbox<StarterMessage>,
    pub runners: Mailbox<RunnersMessage>,
    pub open_sessions: OnceLock<OpenSessions>,
    pub open_windows: Arc<OpenWindows>,
    pub stored_instructions: OnceLock<StoredInstructions>,
}

impl UpstreamConnectionPool {
    pub fn node_services(&self) -> NodeServices<'_> {
        NodeServices {
            system: &self.system,
            gate: &self.gate,
            settings: &self.settings,
            servers: &*self.servers,
            addresses: &self.addresses,
            cluster: &self.cluster,
            news: &self.news,
            leaving: &self.leaving,
            logs: &self.logs,
            processes: &self.processes,
            open_windows: &self.open_windows,
            announced_list_changes: &self.announced_list_changes,
        }
    }

    pub fn remove_unregistered_files(&self, name: &ServerName) {
        if let Some(files) = self.settings.server_files.as_ref()
            && self.servers.find(name).is_none()
        {
            files.remove(name);
        }
    }

    pub fn pooled_server(&self, name: &ServerName) -> Option<Arc<PooledServer>> {
        self.shared.load().get(name).cloned()
    }

    fn update_shared(&self, change: impl Fn(&mut FastMap<ServerName, Arc<PooledServer>>)) {
        self.shared.rcu(|shared| {
            let mut shared = HashMap::clone(shared);
            change(&mut shared);
            shared
        });
    }

    /// Adds a connection, shared or dedicated.
    pub fn insert(&self, pooled_server: &Arc<PooledServer>) {
        let name = &pooled_server.name;
        let connection_key = &pooled_server.connection_key;
        if connection_key.is_shared() {
            self.update_shared(|shared| {
                shared.insert(name.clone(), Arc::clone(pooled_server));
            });
        } else {
            self.update_dedicated(|dedicated| {
                dedicated.insert((name.clone(), connection_key.clone()), Arc::clone(pooled_server));
            });
        }
    }

    /// Removes these connections, but none that has replaced one of them.
    pub fn remove(&self, connections: &[Arc<PooledServer>]) {
        let gone: HashSet<_> = connections.iter().map(Arc::as_ptr).collect();
        self.update_shared(|shared| shared.retain(|_, known| !gone.contains(&Arc::as_ptr(known))));
        self.update_dedicated(|dedicated| dedicated.retain(|_, known| !gone.contains(&Arc::as_ptr(known))));
    }

    /// The connection with this key, if there is one.
    pub fn find(&self, name: &ServerName, connection_key: &ConnectionKey) -> Option<Arc<PooledServer>> {
        if connection_key.is_shared() {
            return self.pooled_server(name);
        }
        self.dedicated
            .load()
            .get(&(name.clone(), connection_key.clone()))
            .cloned()
    }

    pub fn update_dedicated(&self, change: impl Fn(&mut ConnectionsByKey)) {
        self.dedicated.rcu(|dedicated| {
            let mut dedicated = HashMap::clone(dedicated);
            change(&mut dedicated);
            dedicated
        });
    }

    /// When a restart of this server was last requested.
    pub fn restarted_at(&self, name: &ServerName) -> Option<Timestamp> {
        self.servers.find(name)?.restarted_at
    }

    /// Whether only one node of the cluster connects to this server.
    pub fn is_placed(&self, name: &ServerName) -> bool {
        if let Some(pooled_server) = self.shared.load().get(name) {
            return pooled_server.is_placed();
        }
        let registered = self.servers.find(name).and_then(|server| server.transport);
        self.is_personal(name) || registered.is_some_and(|transport| is_process(&transport))
    }

    /// Returns the shared connection to a server. Creates it if necessary.
    pub async fn ensure(
        &self,
        name: &ServerName,
        deadline: Deadline,
    ) -> Result<Arc<PooledServer>, UpstreamError> {
        self.ensure_for(name, ConnectionKey::SHARED, deadline).await
    }

    /// Returns the connection of these clients. If the server rejects their capabilities, they get a connection
    /// without capabilities. Creates the connection if necessary.
    pub async fn server_for(
        &self,
        name: &ServerName,
        connection_key: &ConnectionKey,
        deadline: Deadline,
    ) -> Result<Arc<PooledServer>, UpstreamError> {
        let own = self.own_server_for(name, connection_key, deadline).await?;
        if !connection_key.is_legacy || own.connection().is_some() {
            return Ok(own);
        }
        let mut is_late = false;
        if !own.handshake.has_rejected_clients() {
            // Some servers do not answer an unknown handshake. That must leave time for the request.
            let ready = own.ready(Deadline::within(deadline.remaining() / 2)).await;
            // A late process may cost the clients their capabilities, but not their generation.
            is_late = ready.is_err()
                && own.config.is_process()
                && matches!(own.state(), ConnectionState::Connecting)
                && !self.is_modern(name);
        }
        if is_late || own.handshake.has_rejected_clients() {
            let common = ConnectionKey::of_identity(connection_key.identity.clone());
            return self.own_server_for(name, &common, deadline).await;
        }
        Ok(own)
    }

    /// Whether the shared connection to the server uses the newer era.
    pub fn is_modern(&self, name: &ServerName) -> bool {
        self.info_of(name).is_some_and(|info| info.era == Era::Modern)
    }

    /// Whether the server's entry allows no process with this key.
    pub fn is_surplus(&self, name: &ServerName, connection_key: &ConnectionKey) -> bool {
        connection_key.is_legacy
            && self.servers.has_one_process(name)
            && self.servers.era_policy(name) != EraPolicy::OfClient
            && !(connection_key.identity.is_one_client() && self.separates_sessions(name))
    }

    /// Whether any person's windows and MCP sessions each have their own connection to the server.
    pub fn separates_sessions(&self, name: &ServerName) -> bool {
        match self.servers.sharing(name) {
            Sharing::Shared => self
                .servers
                .personal_process(name)
                .is_some_and(|personal| personal.sharing == Sharing::PerSession),
            chosen => chosen == Sharing::PerSession,
        }
    }

    /// Returns the connection with this key, unless its server is moving to another node. Creates it if necessary.
    async fn own_server_for(
        &self,
        name: &ServerName,
        connection_key: &ConnectionKey,
        deadline: Deadline,
    ) -> Result<Arc<PooledServer>, UpstreamError> {
        if let Some(pooled_server) = self
            .find(name, connection_key)
            .filter(|pooled_server| !pooled_server.phase.is_moving())
        {
            pooled_server.activity.touch();
            return Ok(pooled_server);
        }
        match self.ensure_for(name, connection_key.clone(), deadline).await {
            // A connection without client capabilities is better than none. Callers that do not share a connection
            // have no such alternative.
            Err(UpstreamError::Overloaded { .. })
                if connection_key.identity.is_shared() && !connection_key.is_shared() =>
            {
                self.ensure(name, deadline).await
            }
            ensured => ensured,
        }
    }

    /// All connections, shared and dedicated.
    pub fn all(&self) -> Vec<Arc<PooledServer>> {
        let shared = self.shared.load();
        let dedicated = self.dedicated.load();
        shared.values().chain(dedicated.values()).cloned().collect()
    }

    /// As [`Self::ensure`], for the connection with this key.
    pub async fn ensure_for(
        &self,
        name: &ServerName,
        connection_key: ConnectionKey,
        deadline: Deadline,
    ) -> Result<Arc<PooledServer>, UpstreamError> {
        let asked = self.starter.ask(
            |reply| StarterMessage::Ensure(name.clone(), connection_key, reply),
            deadline,
        );
        asked.await.unwrap_or_else(|error| {
            let server = name.clone();
            Err(match error {
                AskError::Overloaded { .. } => UpstreamError::Overloaded {
                    server,
                    reason: error.to_string(),
                },
                AskError::Stopped { .. } => UpstreamError::Stopped(server),
                AskError::DeadlineExceeded { .. } | AskError::NoReply { .. } => UpstreamError::Unreachable {
                    server,
                    reason: Failure::described(error.to_string()).into(),
                },
            })
        })
    }

    /// The client for a server on another node.
    pub fn remote(&self, name: &ServerName) -> Arc<RemoteServer> {
        if let Some(remote) = self.remotes.load().get(name) {
            return Arc::clone(remote);
        }
        let remote = Arc::new(RemoteServer::new(
            name.clone(),
            self.cluster.clone(),
            self.addresses.clone(),
            self.settings.calls_in_flight_max,
            self.settings.message_bytes_max,
        ));
        self.remotes.rcu(|remotes| {
            let mut remotes = HashMap::clone(remotes);
            // Another caller may have inserted one meanwhile.
            remotes.entry(name.clone()).or_insert_with(|| Arc::clone(&remote));
            remotes
        });
        self.remotes.load().get(name).map_or(remote, Arc::clone)
    }

    /// Removes the client for a server that no other node runs.
    pub fn forget_remote(&self, name: &ServerName) {
        self.remote_statuses.forget(name);
        if self.remotes.load().contains_key(name) {
            self.remotes.rcu(|remotes| {
                let mut remotes = HashMap::clone(remotes);
                remotes.remove(name);
                remotes
            });
        }
    }

    /// Discards cached lists that another node has announced as changed.
    pub fn forget_lists(&self, event: &UpstreamEvent) {
        let remotes = self.remotes.load();
        match event {
            UpstreamEvent::Up { server, .. } | UpstreamEvent::Down { server, .. } => {
                if let Some(remote) = remotes.get(server) {
                    remote.lists.forget_all();
                    remote.forget_infos();
                }
            }
            UpstreamEvent::ListChanged { server, kind } => {
                remotes.get(server).inspect(|remote| remote.lists.forget(*kind));
            }
            UpstreamEvent::ResourceUpdated { .. } => {}
        }
    }

    /// The server's last known information, from this node or another.
    pub fn info_of(&self, name: &ServerName) -> Option<Arc<UpstreamInfo>> {
        let own = self
            .pooled_server(name)
            .and_then(|pooled_server| pooled_server.handshake.info.load_full());
        own.or_else(|| self.remote_statuses.info(name))
    }

    /// This node's connections whose processes belong to a unit.
    pub fn connections_in(&self, unit: &PlacementUnit) -> Vec<Arc<PooledServer>> {
        let mut connections = self.connections_to(&unit.server);
        connections.retain(|connection| connection.processes.unit == *unit);
        connections
    }

    /// This node's connections to a server.
    pub fn connections_to(&self, name: &ServerName) -> Vec<Arc<PooledServer>> {
        let dedicated = self.dedicated.load();
        let dedicated = dedicated.values().filter(|connection| connection.name == *name);
        dedicated.cloned().chain(self.pooled_server(name)).collect()
    }
}

/// Reads the instructions that a server last gave to any node.
pub(in crate::upstream) type StoredInstructions = Box<dyn Fn(&ServerName) -> Option<String> + Send + Sync>;
