//! A server of which the cluster runs one process, on any node.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use serde_json::value::RawValue;
use troupe_outbound::UpstreamError;
use troupe_policy::{CALLS, CallGate};
use troupe_protocol::id::NodeId;
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::mcp::{Descriptor, ListKind};
use troupe_protocol::server::ServerName;
use troupe_protocol::trace::FORWARD_STEP;
use troupe_protocol::upstream::{UpstreamInfo, UpstreamState};
use troupe_runtime::{Deadline, OpaqueArc};

use super::attempts::{RetryAttempts, here, is_not_started, is_repeatable};
use super::leaving::moving_away;
use super::location::{ServerLocation, info_for, local_server, place_of};
use crate::upstream::connection_key::{ConnectionIdentity, ConnectionKey};
use crate::upstream::in_flight::options::CallOptions;
use crate::upstream::params::Envelope;
use crate::upstream::pool::UpstreamConnectionPool;
use crate::upstream::pooled_server::{PooledServer, newer_era, traced};
use crate::upstream::remote::long_call_request::{LongCallRequest, RunnerEnd};
use crate::upstream::remote::replicas::ReplicaGuard;
use crate::upstream::remote::{RemoteCallError, RemoteServer};
use crate::upstream::subscriptions::RejectedSubscriptions;

/// A server on any node. Each use locates it again.
#[derive(Clone)]
pub(in crate::upstream) struct PlacedServer {
    connection_pool: OpaqueArc<UpstreamConnectionPool>,
    name: ServerName,
    /// The users of the process.
    connection_key: ConnectionKey,
    /// The transport when this handle was created.
    info: Arc<UpstreamInfo>,
    /// The server's information for these clients, if they have a connection of another era or with a separate
    /// account.
    own_info: Option<Arc<UpstreamInfo>>,
}

impl PlacedServer {
    /// The server, after connecting if necessary.
    pub async fn open(
        connection_pool: &OpaqueArc<UpstreamConnectionPool>,
        name: &ServerName,
        deadline: Deadline,
    ) -> Result<Self, UpstreamError> {
        let mut attempts =
            RetryAttempts::new(connection_pool, name, &ConnectionIdentity::Everybody, deadline);
        loop {
            let outcome = match place_of(connection_pool, name, &ConnectionIdentity::Everybody, None) {
                ServerLocation::Here => {
                    match local_server(connection_pool, name, &ConnectionKey::SHARED, deadline).await {
                        Ok(pooled_server) => {
                            let connection = pooled_server.ready(deadline).await;
                            connection
                                .map(|connection| Arc::clone(&connection.info))
                                .map_err(|error| here(&pooled_server, error))
                        }
                        Err(error) => Err(error),
                    }
                }
                ServerLocation::At(node) => match connection_pool.remote_statuses.info_if_ready(name, node) {
                    Some(info) => Ok(info),
                    None => connection_pool.remote(name).ready(deadline).await,
                },
                ServerLocation::Nowhere(error) => Err(RemoteCallError::NotAsked(error)),
            };
            match outcome {
                Ok(info) => {
                    return Ok(Self {
                        connection_pool: connection_pool.clone(),
                        name: name.clone(),
                        connection_key: ConnectionKey::SHARED,
                        info,
                        own_info: None,
                    });
                }
                Err(trouble) => attempts.after(trouble, true).await?,
            }
        }
    }

    /// For a caller whose process is in a share, and so must not wait for the node of the first process. `None` if that is this node,
    /// or has yet to introduce the server.
    pub async fn open_for_share(
        connection_pool: &OpaqueArc<UpstreamConnectionPool>,
        name: &ServerName,
        own_key: impl FnOnce() -> ConnectionKey,
        deadline: Deadline,
    ) -> Option<Result<Self, UpstreamError>> {
        if connection_pool.pooled_server(name).is_some() {
            return None;
        }
        let cluster = &connection_pool.cluster;
        let first = cluster.placement_of(name.as_str())?;
        // Then the caller's process gives the lists, too.
        if first.stays.is_some() && !cluster.membership().is_alive(first.nodes[0]) {
            return Some(Self::open_for(connection_pool, name, own_key(), deadline).await);
        }
        Some(Ok(Self {
            connection_pool: connection_pool.clone(),
            name: name.clone(),
            connection_key: ConnectionKey::SHARED,
            info: connection_pool.info_of(name)?,
            own_info: None,
        }))
    }

    /// The server over the connection that only these clients use, created if necessary.
    pub async fn open_for(
        connection_pool: &OpaqueArc<UpstreamConnectionPool>,
        name: &ServerName,
        connection_key: ConnectionKey,
        deadline: Deadline,
    ) -> Result<Self, UpstreamError> {
        let info = info_for(connection_pool, name, &connection_key, deadline).await?;
        Ok(Self {
            connection_pool: connection_pool.clone(),
            name: name.clone(),
            connection_key,
            info: Arc::clone(&info),
            own_info: Some(info),
        })
    }

    /// The same for these clients.
    pub fn for_clients(&self, connection_key: ConnectionKey) -> Self {
        Self {
            connection_key,
            ..self.clone()
        }
    }

    /// Tells the shared process that a call needs the newer era. A failure costs only the note in the status.
    pub async fn report_newer_era_needed(&self, deadline: Deadline) {
        match self.place() {
            ServerLocation::Here => {
                if let Ok(pooled_server) = self.pooled_server(deadline).await {
                    let _ = newer_era::note_need(&pooled_server, deadline).await;
                }
            }
            ServerLocation::At(_) => {
                let remote = self.connection_pool.remote(&self.name);
                let _ = remote.report_newer_era_needed(deadline).await;
            }
            ServerLocation::Nowhere(_) => {}
        }
    }

    pub fn name(&self) -> &ServerName {
        &self.name
    }

    pub fn gate(&self) -> &CallGate {
        &self.connection_pool.gate
    }

    pub fn connection_pool(&self) -> &OpaqueArc<UpstreamConnectionPool> {
        &self.connection_pool
    }

    pub fn connection_key(&self) -> &ConnectionKey {
        &self.connection_key
    }

    /// The information that the server gave at its last start.
    pub fn info(&self) -> Arc<UpstreamInfo> {
        if let Some(info) = &self.own_info {
            return Arc::clone(info);
        }
        let known = self.connection_pool.info_of(&self.name);
        known.unwrap_or_else(|| Arc::clone(&self.info))
    }

    /// Whether the connection uses the account of one person or program.
    pub fn is_of_account(&self) -> bool {
        !self.connection_key.identity.is_shared() && self.connection_pool.is_personal(&self.name)
    }

    /// Whether Troupe itself implements the server, from a description of its service.
    pub fn is_described(&self) -> bool {
        let registered = self.connection_pool.servers.find(&self.name);
        let transport = registered.and_then(|server| server.transport);
        transport.is_some_and(|transport| transport.is_described())
    }

    /// The result of a request as the caller sees it: the owner of an account can log in again.
    pub fn for_account_owner<T>(&self, result: Result<T, UpstreamError>) -> Result<T, UpstreamError> {
        let identity = &self.connection_key.identity;
        if self.is_of_account() {
            self.connection_pool.for_owner(&self.name, identity, result)
        } else {
            result
        }
    }

    /// Makes a request on the node that runs the server.
    pub async fn request(
        &self,
        method: &str,
        envelope: Envelope<'_>,
        options: CallOptions,
    ) -> Result<RawReply, UpstreamError> {
        let mut attempts = RetryAttempts::new(
            &self.connection_pool,
            &self.name,
            &self.connection_key.identity,
            options.deadline,
        );
        let mut is_to_note = options.principal.is_some() && CALLS.contains(&method);
        loop {
            let replicas = self.replicas(method);
            let chosen = replicas.as_ref().and_then(|replicas| self.choose(replicas));
            let replica = chosen.as_ref().map(|chosen| chosen.node);
            let identity = &self.connection_key.identity;
            let outcome = match place_of(&self.connection_pool, &self.name, identity, replica) {
                ServerLocation::Here
                    if !options.precedes_move && self.connection_pool.leaving.holds_back(method) =>
                {
                    Err(RemoteCallError::Moving(moving_away(&self.name)))
                }
                ServerLocation::Here => match self.pooled_server(options.connect_deadline()).await {
                    Ok(pooled_server) => pooled_server
                        .request_for_client(method, envelope, options.clone())
                        .await
                        .map_err(|error| here(&pooled_server, error)),
                    Err(trouble) => Err(trouble),
                },
                ServerLocation::At(node) => {
                    let outcome = self.request_remotely(method, envelope, replica, &options).await;
                    if matches!(outcome, Err(RemoteCallError::Lost(_))) && std::mem::take(&mut is_to_note) {
                        self.gate().meter().interruptions.note(node, Some(&self.name));
                    }
                    outcome
                }
                ServerLocation::Nowhere(error) => Err(RemoteCallError::NotAsked(error)),
            };
            let mut trouble = match outcome {
                Ok(reply) => return Ok(reply),
                Err(trouble) => trouble,
            };
            let is_untouched = match &trouble {
                RemoteCallError::Final(error) => is_not_started(error),
                other => !matches!(other, RemoteCallError::Lost(_)),
            };
            if is_untouched && let Some(chosen) = chosen {
                chosen.avoid();
                if chosen.has_alternative && !options.deadline.is_over() {
                    continue;
                }
            }
            let mut may_repeat = false;
            if let RemoteCallError::Lost(UpstreamError::Died { retryable, .. }) = &mut trouble {
                let remote = self.connection_pool.remote(&self.name);
                let request = (method, envelope.params);
                // Boxed, so that requests do not reserve memory for a rare case.
                may_repeat = Box::pin(is_repeatable(self, &remote, request, options.deadline)).await;
                *retryable = may_repeat;
            }
            attempts.after(trouble, may_repeat).await?;
        }
    }

    /// Makes the request on another node, as a step of the caller's trace. The owner's own steps are below it.
    async fn request_remotely(
        &self,
        method: &str,
        envelope: Envelope<'_>,
        replica: Option<NodeId>,
        options: &CallOptions,
    ) -> Result<RawReply, RemoteCallError> {
        let remote = self.connection_pool.remote(&self.name);
        let mut trouble = None;
        let work = async {
            let reply = remote
                .request(method, envelope, (&self.connection_key, replica), options)
                .await;
            reply.map_err(|met| {
                let error = met.error().clone();
                trouble = Some(met);
                error
            })
        };
        let path = self.connection_pool.supervisor.path().child(&self.name);
        let name = envelope.subject(method);
        let reply = traced(
            &self.connection_pool.system,
            &path,
            FORWARD_STEP,
            method,
            name.as_deref(),
            work,
        )
        .await;
        reply.map_err(|error| trouble.unwrap_or(RemoteCallError::Final(error)))
    }

    pub async fn notify(
        &self,
        method: &str,
        params: Option<&RawValue>,
        deadline: Deadline,
    ) -> Result<(), UpstreamError> {
        let mut attempts = RetryAttempts::new(
            &self.connection_pool,
            &self.name,
            &self.connection_key.identity,
            deadline,
        );
        loop {
            let outcome = match self.place() {
                ServerLocation::Here => match self.pooled_server(deadline).await {
                    Ok(pooled_server) => pooled_server
                        .notify(method, params, deadline)
                        .await
                        .map_err(|error| here(&pooled_server, error)),
                    Err(trouble) => Err(trouble),
                },
                ServerLocation::At(_) => {
                    self.connection_pool
                        .remote(&self.name)
                        .notify(method, params, &self.connection_key, deadline)
                        .await
                }
                ServerLocation::Nowhere(error) => Err(RemoteCallError::NotAsked(error)),
            };
            match outcome {
                Ok(()) => return Ok(()),
                Err(trouble) => attempts.after(trouble, false).await?,
            }
        }
    }

    /// The server's list of this kind. This node also keeps it until the owner reports a change.
    pub async fn list(
        &self,
        kind: ListKind,
        deadline: Deadline,
    ) -> Result<Arc<Vec<Descriptor>>, UpstreamError> {
        let mut attempts = RetryAttempts::new(
            &self.connection_pool,
            &self.name,
            &self.connection_key.identity,
            deadline,
        );
        loop {
            let outcome = match self.place() {
                ServerLocation::Here => match self.pooled_server(deadline).await {
                    Ok(pooled_server) => pooled_server
                        .list(kind, deadline)
                        .await
                        .map_err(|error| here(&pooled_server, error)),
                    Err(trouble) => Err(trouble),
                },
                ServerLocation::At(node) => self.list_remotely(node, kind, deadline).await,
                ServerLocation::Nowhere(error) => Err(RemoteCallError::NotAsked(error)),
            };
            match outcome {
                Ok(items) => return Ok(items),
                Err(trouble) => attempts.after(trouble, true).await?,
            }
        }
    }

    async fn list_remotely(
        &self,
        node: NodeId,
        kind: ListKind,
        deadline: Deadline,
    ) -> Result<Arc<Vec<Descriptor>>, RemoteCallError> {
        let remote = self.connection_pool.remote(&self.name);
        if !self.connection_key.is_shared() {
            // The owner keeps it, with the process that listed it.
            return Ok(remote.list(kind, &self.connection_key, deadline).await?.0);
        }
        let is_ready =
            || self.connection_pool.remote_statuses.state_at(&self.name, node) == Some(UpstreamState::Ready);
        if is_ready()
            && let Some(items) = remote.lists.get(kind)
        {
            return Ok(items);
        }
        let epoch = remote.lists.epoch(kind);
        let (items, is_private) = remote.list(kind, &self.connection_key, deadline).await?;
        remote.lists.note_private(kind, is_private);
        self.connection_pool
            .cache_remote_list(&self.name, kind, &items, is_private);
        if kind == ListKind::Tools {
            remote.lists.note_repeatable(&items);
        }
        if is_ready() {
            let age_max = Duration::from_millis(self.connection_pool.settings.list_age_ms_max);
            remote.lists.keep_for(kind, epoch, &items, age_max);
        }
        Ok(items)
    }

    async fn pooled_server(&self, deadline: Deadline) -> Result<Arc<PooledServer>, RemoteCallError> {
        local_server(&self.connection_pool, &self.name, &self.connection_key, deadline).await
    }

    fn place(&self) -> ServerLocation {
        place_of(
            &self.connection_pool,
            &self.name,
            &self.connection_key.identity,
            None,
        )
    }

    /// The replicas among which a call is balanced, with what this node knows of them; `None` if there is no choice.
    fn replicas(&self, method: &str) -> Option<(Arc<RemoteServer>, Vec<NodeId>)> {
        let cluster = &self.connection_pool.cluster;
        let placement = cluster.placement_of(self.name.as_str())?;
        if placement.nodes.len() < 2 || !self.connection_key.identity.is_shared() || !CALLS.contains(&method)
        {
            return None;
        }
        let membership = cluster.membership();
        let own = cluster.node_id();
        let is_linked = |node| cluster.links().is_none_or(|links| links.is_up(node));
        let mut nodes = placement.distinct_nodes();
        nodes.retain(|node| membership.is_alive(*node) && (*node == own || is_linked(*node)));
        Some((self.connection_pool.remote(&self.name), nodes))
    }

    fn choose<'a>(&self, (remote, nodes): &'a (Arc<RemoteServer>, Vec<NodeId>)) -> Option<ReplicaGuard<'a>> {
        let own = self.connection_pool.cluster.node_id();
        let shared = self.connection_pool.pooled_server(&self.name);
        let calls_here = shared.map_or(0, |shared| shared.calls.len());
        remote
            .replicas
            .choose(nodes, |node| if node == own { calls_here } else { 0 })
    }
}

/// Informs the node that runs a server which resources clients on this node subscribe to.
pub(in crate::upstream) async fn watch_remotely(
    connection_pool: &OpaqueArc<UpstreamConnectionPool>,
    name: &ServerName,
    connection_key: &ConnectionKey,
    uris: &BTreeSet<String>,
    deadline: Deadline,
) -> Result<RejectedSubscriptions, UpstreamError> {
    let mut attempts = RetryAttempts::new(connection_pool, name, &connection_key.identity, deadline);
    loop {
        match connection_pool
            .remote(name)
            .watch(connection_key, uris, deadline)
            .await
        {
            Ok(refused) => return Ok(refused),
            Err(trouble) => attempts.after(trouble, true).await?,
        }
    }
}

/// Whether this node is the one to run a long call of a placed server.
pub(in crate::upstream) fn runs_here(
    connection_pool: &UpstreamConnectionPool,
    order: &LongCallRequest,
) -> bool {
    let place = place_of(
        connection_pool,
        &order.server,
        &order.connection_key.identity,
        None,
    );
    matches!(place, ServerLocation::Here) && (order.precedes_move || !connection_pool.leaving.is_begun())
}

/// Gives a long call to the node that runs its server; `None` if that is this node.
pub(in crate::upstream) async fn run_at_owner(
    connection_pool: &UpstreamConnectionPool,
    order: &LongCallRequest,
    params: &RawValue,
    options: &CallOptions,
) -> Result<Option<RunnerEnd>, UpstreamError> {
    let name = &order.server;
    let mut attempts = RetryAttempts::new(
        connection_pool,
        name,
        &order.connection_key.identity,
        options.deadline,
    );
    while !runs_here(connection_pool, order) {
        let trouble = match place_of(connection_pool, name, &order.connection_key.identity, None) {
            ServerLocation::Here => RemoteCallError::Moving(moving_away(name)),
            ServerLocation::At(_) => match connection_pool
                .remote(name)
                .run_long(order, params, options)
                .await
            {
                Ok(()) => return Ok(Some(RunnerEnd::Done)),
                Err(RemoteCallError::Lost(_)) => return Ok(Some(RunnerEnd::Lost)),
                Err(trouble) => trouble,
            },
            ServerLocation::Nowhere(error) => RemoteCallError::NotAsked(error),
        };
        attempts.after(trouble, false).await?;
    }
    Ok(None)
}
