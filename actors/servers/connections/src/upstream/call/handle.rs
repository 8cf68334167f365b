//! The handle of all servers, for the rest of the node.
//!
//! # Layout
//! - `server`: the handle of one server; `sharing`, `accounts`: which connection a caller gets
//! - `steps`: a request, from its check to its record. Its parts are `permits`, `guarded`, `approval`, `screened`, `notices` and
//!   `error_message`
//! - `requests`: notifications and headers; `lists`, `stored_lists`, `instructions`: what servers offer
//! - `sessions`, `windows`: the events of clients
//! - `parts`: the way to the other jobs, which are `logins`, `placement`, `preparation`, `trials` and `sandboxes`
//! - `local_process`: one process of a server, for the limits on memory

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::broadcast;
use troupe_cluster::ActorLocation;
use troupe_outbound::{BuiltinServer, UpstreamError};
use troupe_policy::{CallGate, CallSource};
use troupe_protocol::cluster::Membership;
use troupe_protocol::id::NodeId;
use troupe_protocol::mcp::ListKind;
use troupe_protocol::server::{Audience, ServerName};
use troupe_protocol::upstream::{CallId, CallInFlight, LogLine, UpstreamInfo, UpstreamState};
use troupe_runtime::{Deadline, OpaqueArc, boxed, boxed_future};

use crate::upstream::connection_key::{ConnectionIdentity, OnBehalfOf, address_of};
use crate::upstream::events::UpstreamEvent;
use crate::upstream::in_flight::CallTable;
use crate::upstream::placed::PlacedServer;
use crate::upstream::pool::UpstreamConnectionPool;
use crate::upstream::transport::builtin::BuiltinConnection;
use crate::upstream::watch::{ResourceWatch, WatchError};
use troupe_protocol::server::name::BUILTIN_SERVER;

pub(in crate::upstream) mod accounts;
mod approval;
mod error_message;
pub(crate) mod guarded;
mod instructions;
mod lists;
mod local_process;
pub(crate) mod logins;
mod notices;
mod parts;
mod permits;
pub(crate) mod placement;
pub(crate) mod preparation;
mod requests;
mod sandboxes;
mod screened;
mod server;
mod sessions;
mod sharing;
mod steps;
mod stored_lists;
pub(crate) mod trials;
pub(in crate::upstream) mod windows;

pub(in crate::upstream) use error_message::cause_of_unsent;
pub use local_process::LocalProcess;
pub use placement::HomeProcesses;
pub(in crate::upstream) use server::CallTarget;
pub use server::{OwnProblem, UpstreamHandle};
pub use trials::{ConnectionTest, PathUse};

/// Handle of all registered servers. Cheap to clone.
#[derive(Clone)]
pub struct UpstreamsHandle {
    pub(in crate::upstream) connection_pool: OpaqueArc<UpstreamConnectionPool>,
    /// The endpoint that calls come from, for the call record.
    pub(in crate::upstream) source: CallSource,
}

/// A weak [`UpstreamsHandle`], for components that the handle itself refers to.
#[derive(Clone)]
pub struct WeakUpstreams {
    connection_pool: std::sync::Weak<UpstreamConnectionPool>,
}

impl WeakUpstreams {
    /// The handle, or `None` when the node is stopping.
    pub fn upgrade(&self) -> Option<UpstreamsHandle> {
        OpaqueArc::upgrade(&self.connection_pool).map(|connection_pool| UpstreamsHandle {
            connection_pool,
            source: CallSource::default(),
        })
    }
}

impl std::fmt::Debug for UpstreamsHandle {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(
            f,
            "UpstreamsHandle({} servers)",
            self.connection_pool.shared.load().len()
        )
    }
}

impl UpstreamsHandle {
    /// The endpoint that calls come from.
    pub fn source(&self) -> CallSource {
        self.source.clone()
    }

    /// This node's connections for single principals or sessions, and their limit, at the server that is closest to it.
    pub fn connection_usage(&self) -> Option<(ServerName, usize, usize)> {
        let pool = &self.connection_pool;
        let dedicated = pool.dedicated.load();
        let mut counts: HashMap<&ServerName, usize> = HashMap::new();
        for (name, _) in dedicated.keys().filter(|(_, key)| !key.identity.is_shared()) {
            *counts.entry(name).or_default() += 1;
        }
        let usages = counts.into_iter().filter_map(|(name, used)| {
            let transport = pool.servers.find(name)?.transport?;
            Some((name.clone(), used, pool.settings.connections_max(&transport)))
        });
        usages.max_by_key(|(_, used, limit)| ((used * 100).checked_div(*limit), *used))
    }

    /// This node's shared connection to a server.
    #[cfg(test)]
    pub(in crate::upstream) fn pooled_server(
        &self,
        name: &ServerName,
    ) -> Option<Arc<crate::upstream::pooled_server::PooledServer>> {
        self.connection_pool.pooled_server(name)
    }

    /// A weak handle.
    pub fn downgrade(&self) -> WeakUpstreams {
        WeakUpstreams {
            connection_pool: self.connection_pool.downgrade(),
        }
    }

    /// The same handle for calls from this endpoint.
    #[must_use]
    pub fn through(&self, source: CallSource) -> Self {
        Self {
            source,
            ..self.clone()
        }
    }

    /// The access rules, limits and recorders that apply to requests on behalf of callers.
    pub fn gate(&self) -> &CallGate {
        &self.connection_pool.gate
    }

    /// Registers a built-in server under this name.
    pub fn register_builtin(&self, name: ServerName, server: Arc<dyn BuiltinServer>) {
        let calls = Arc::new(CallTable::new(
            name.clone(),
            self.connection_pool.settings.calls_in_flight_max,
        ));
        let gate = Arc::clone(&self.connection_pool.gate);
        let builtin = Arc::new(BuiltinConnection { server, calls, gate });
        self.connection_pool.builtins.rcu(|builtins| {
            let mut builtins = HashMap::clone(builtins);
            builtins.insert(name.clone(), Arc::clone(&builtin));
            builtins
        });
    }

    /// Returns the handle of a server. Connects first if necessary.
    ///
    /// [`UpstreamError`] when the server is unknown or disabled, or cannot be started or reached in time.
    #[boxed_future]
    pub async fn get(&self, name: &ServerName, deadline: Deadline) -> Result<UpstreamHandle, UpstreamError> {
        if let Some(builtin) = self.connection_pool.builtins.load().get(name) {
            return Ok(UpstreamHandle {
                target: CallTarget::Builtin(Arc::clone(builtin)),
            });
        }
        if self.connection_pool.is_placed(name) {
            let placed = boxed(|| PlacedServer::open(&self.connection_pool, name, deadline)).await?;
            return Ok(UpstreamHandle {
                target: CallTarget::Placed(placed),
            });
        }
        let pooled_server = match self.connection_pool.pooled_server(name) {
            Some(pooled_server) => pooled_server,
            None => boxed(|| self.connection_pool.ensure(name, deadline)).await?,
        };
        let connection = pooled_server.ready(deadline).await?;
        let info = Arc::clone(&connection.info);
        Ok(UpstreamHandle {
            target: CallTarget::Live {
                connection_pool: self.connection_pool.clone(),
                pooled_server,
                info,
            },
        })
    }

    /// As [`Self::get`], on behalf of a caller.
    ///
    /// # Errors
    /// As [`Self::get`] and [`Self::for_clients`].
    #[boxed_future]
    pub async fn get_for(
        &self,
        name: &ServerName,
        on_behalf_of: &OnBehalfOf<'_>,
        deadline: Deadline,
    ) -> Result<UpstreamHandle, UpstreamError> {
        let upstream = self.get_as(name, on_behalf_of, deadline).await?;
        self.for_clients(upstream, on_behalf_of, deadline).await
    }

    /// Whether the server has issued a session ID on one of this node's connections.
    pub fn issues_session_ids(&self, name: &ServerName) -> bool {
        let connections = self.connection_pool.connections_to(name);
        let mut infos = connections
            .iter()
            .filter_map(|connection| connection.handshake.info.load_full());
        infos.any(|info| info.process.has_session_id)
    }

    /// Subscribes to a resource until the watch is dropped. Changes arrive as [`UpstreamEvent::ResourceUpdated`].
    ///
    /// # Errors
    /// [`WatchError`].
    #[boxed_future]
    pub async fn watch(
        &self,
        upstream: &UpstreamHandle,
        uri: &str,
        deadline: Deadline,
    ) -> Result<ResourceWatch, WatchError> {
        if matches!(upstream.target, CallTarget::Builtin(_)) {
            return Err(WatchError::NotOffered(upstream.name().clone()));
        }
        let connection_key = upstream.connection_key();
        let name = upstream.name();
        crate::upstream::watch::watch(&self.connection_pool, name, connection_key, uri, deadline).await
    }

    /// The node that runs a server; `None` for a server to which every node has its own connection.
    pub fn locate(&self, name: &ServerName) -> Option<ActorLocation> {
        let connection_pool = &self.connection_pool;
        let is_placed = connection_pool.is_placed(name);
        is_placed.then(|| {
            connection_pool
                .cluster
                .locate(&address_of(name, &ConnectionIdentity::Everybody))
        })
    }

    /// Which of these members runs a server for all callers; `None` if several nodes connect to the server.
    pub fn node_of(&self, name: &ServerName, membership: &Membership) -> Option<NodeId> {
        let is_one = self.connection_pool.is_placed(name) && !self.connection_pool.is_personal(name);
        is_one.then(|| address_of(name, &ConnectionIdentity::Everybody).owner(membership))?
    }

    /// The state of the connection from a node to a server, if that node has reported one.
    pub fn state_at(&self, name: &ServerName, node: NodeId) -> Option<UpstreamState> {
        let pool = &self.connection_pool;
        if node == pool.cluster.node_id() {
            Some(pool.pooled_server(name)?.state_for(Audience::Others))
        } else {
            pool.remote_statuses.state_at(name, node)
        }
    }

    /// The calls in flight to all servers, oldest first.
    pub fn calls(&self) -> Vec<CallInFlight> {
        let mut calls: Vec<CallInFlight> = self.tables().iter().flat_map(|table| table.list()).collect();
        calls.sort_by_key(|call| call.id);
        calls
    }

    /// How many calls are in flight to all servers.
    pub fn calls_in_flight(&self) -> usize {
        self.tables().iter().map(|table| table.len()).sum()
    }

    /// Cancels a call. Its caller receives an error, and its server a notification.
    ///
    /// # Errors
    /// [`UpstreamError::CallNotFound`] when no such call is running.
    pub fn cancel(&self, id: CallId) -> Result<(), UpstreamError> {
        let found = self.tables().iter().any(|table| table.cancel(id));
        if found {
            Ok(())
        } else {
            Err(UpstreamError::CallNotFound(id))
        }
    }

    fn tables(&self) -> Vec<Arc<CallTable>> {
        let shared = self.connection_pool.shared.load();
        let dedicated = self.connection_pool.dedicated.load();
        let builtins = self.connection_pool.builtins.load();
        let remotes = self.connection_pool.remotes.load();
        let live = shared.values().chain(dedicated.values());
        let live = live.map(|pooled_server| Arc::clone(&pooled_server.calls));
        let remote = remotes.values().map(|remote| Arc::clone(&remote.calls));
        let finishing = self.connection_pool.finishing.all().into_iter();
        live.chain(remote)
            .chain(finishing.map(|pooled_server| Arc::clone(&pooled_server.calls)))
            .chain(builtins.values().map(|builtin| Arc::clone(&builtin.calls)))
            .collect()
    }

    /// The last lines of a server's shared log on this node, oldest first. Other nodes that run the server, ran it or are
    /// connected to it may have more.
    pub fn log(&self, name: &ServerName) -> Vec<LogLine> {
        self.connection_pool.logs.lines(name)
    }

    /// For how long this node has suspended a server's shared process, since that process started.
    pub(crate) fn suspended_for(&self, name: &ServerName) -> Duration {
        let pooled_server = self.connection_pool.pooled_server(name);
        match pooled_server.and_then(|pooled_server| pooled_server.connection()) {
            Some(connection) => connection.connection_context.suspensions.lock().total(),
            None => Duration::ZERO,
        }
    }

    /// Adds a line to a server's log on this node.
    pub(crate) fn note(&self, name: &ServerName, text: &str) {
        self.connection_pool.logs.of(name).note(text);
    }

    /// The server `troupe`, once it is registered.
    pub fn builtin_server(&self) -> Option<Arc<dyn BuiltinServer>> {
        let name = ServerName::new(BUILTIN_SERVER).ok()?;
        Some(Arc::clone(
            &self.connection_pool.builtins.load().get(&name)?.server,
        ))
    }

    /// The server's last known information, without connecting to it.
    pub fn info(&self, name: &ServerName) -> Option<Arc<UpstreamInfo>> {
        if let Some(builtin) = self.connection_pool.builtins.load().get(name) {
            return Some(builtin.server.info());
        }
        self.connection_pool.info_of(name)
    }

    /// Remaining lifetime of a cached list; `None` if the list is valid until the server announces a change.
    pub fn list_ttl(&self, name: &ServerName, kind: ListKind) -> Option<Duration> {
        let own = self
            .connection_pool
            .pooled_server(name)
            .and_then(|pooled_server| pooled_server.lists.ttl(kind));
        own.or_else(|| self.connection_pool.remotes.load().get(name)?.lists.ttl(kind))
    }

    /// Whether the server's last list was private to its recipient. Callers with a connection of their own then have
    /// to read the list over that connection.
    pub fn list_is_private(&self, name: &ServerName, kind: ListKind) -> bool {
        if let Some(pooled_server) = self.connection_pool.pooled_server(name) {
            return pooled_server.lists.is_private(kind);
        }
        let remotes = self.connection_pool.remotes.load();
        remotes
            .get(name)
            .is_some_and(|remote| remote.lists.is_private(kind))
    }

    /// Announces that a server may offer other tools, though the server has not said so: a [guard](troupe_policy::guards) may
    /// offer them again, or the server offers other tools to some clients.
    pub fn tools_changed(&self, server: &ServerName) {
        let event = UpstreamEvent::ListChanged {
            server: server.clone(),
            kind: ListKind::Tools,
        };
        // Sending fails only without a subscriber.
        let _ = self.connection_pool.events.send(event);
    }

    /// Subscribes to connection events. A subscriber that reads too slowly misses events and has to read the current
    /// state again.
    pub fn subscribe(&self) -> broadcast::Receiver<UpstreamEvent> {
        self.connection_pool.events.subscribe()
    }
}
