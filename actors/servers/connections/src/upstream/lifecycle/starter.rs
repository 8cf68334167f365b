//! The actor that starts and stops the actors of servers: on demand, and as the registry changes.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use futures::future::join_all;
use tokio::time::Instant;
use troupe_cluster::{ActorLocation, NoOwnerReason};
use troupe_outbound::{ConnectOptions, UpstreamError};
use troupe_protocol::error::Code;
use troupe_protocol::failure::Failure;
use troupe_protocol::server::{Audience, ServerName, Transport};
use troupe_runtime::{Actor, ActorError, ChildSpec, Context, Deadline, Mailbox, OpaqueArc, StartChildError};

use super::actor::UpstreamActor;
use super::displacement::{self, HeldConnection};
use super::without_account::may_have_login;
use crate::upstream::connection_key::{ConnectionIdentity, ConnectionKey, FOR_LISTS, address_of};
use crate::upstream::events::UpstreamEvent;
use crate::upstream::pool::UpstreamConnectionPool;
use crate::upstream::pool::list_news::keep_lists;
use crate::upstream::pool::messages::StarterMessage;
use crate::upstream::pool::sessions::remove_unused;
use crate::upstream::pooled_server::config::ServerConfig;
use crate::upstream::pooled_server::messages::UpstreamMessage;
use crate::upstream::pooled_server::session_use::SessionEnd;
use crate::upstream::pooled_server::{ConnectionState, PooledServer};
use crate::upstream::transport::endpoint::is_process;
use crate::upstream::{placed, watch};
use troupe_outbound::sources::{RegisteredServer, SecretChange, ServerChange};
use troupe_packages::package_locks;

/// Timeout of the supervisor for starting or stopping a child.
const SUPERVISOR_PATIENCE: Duration = Duration::from_secs(20);
/// Timeout of a server's actor for ending its process.
const STOP_TIMEOUT: Duration = Duration::from_secs(10);
/// Interval at which the starter checks whether a server that moves to this node can start.
const TAKE_OVER_AGAIN_AFTER: Duration = Duration::from_millis(50);
/// Longest interval between two checks for idle connections.
const IDLE_CHECK_INTERVAL_MAX: Duration = Duration::from_secs(60);
/// Maximum number of dedicated connections from this node to one server, for clients with different capabilities.
/// Each may be a process.
const DEDICATED_OF_SERVER_MAX: usize = 6;
/// Time for calls that began just before their connection was closed.
const DRAIN_TIME_MAX: Duration = Duration::from_secs(60);
/// Interval at which these calls are checked.
const DRAIN_CHECK_INTERVAL: Duration = Duration::from_millis(20);
/// Capacity of the mailbox of a server's actor.
const MESSAGES_MAX: u32 = 256;

/// Starts and stops the actors of servers.
pub(in crate::upstream) struct ConnectionStarter {
    connection_pool: OpaqueArc<UpstreamConnectionPool>,
}

impl ConnectionStarter {
    pub fn new(connection_pool: OpaqueArc<UpstreamConnectionPool>) -> Self {
        Self { connection_pool }
    }

    fn registered(&self, name: &ServerName) -> Result<Transport, UpstreamError> {
        match self.connection_pool.servers.find(name) {
            None => Err(UpstreamError::NotFound(name.clone())),
            Some(RegisteredServer { enabled: false, .. }) => Err(UpstreamError::Disabled(name.clone())),
            Some(RegisteredServer { transport: None, .. }) => Err(UpstreamError::NoTransport(name.clone())),
            Some(RegisteredServer {
                transport: Some(transport),
                ..
            }) => Ok(transport),
        }
    }

    /// Maximum number of calls in flight to a server over one connection.
    fn calls_max(&self, name: &ServerName) -> usize {
        let own = self
            .connection_pool
            .servers
            .find(name)
            .and_then(|server| server.calls_max);
        let own = own.and_then(|calls_max| usize::try_from(calls_max).ok());
        own.unwrap_or(self.connection_pool.settings.calls_in_flight_max)
    }

    /// Checks that this node may run a server with this transport.
    fn check_owner(
        &self,
        name: &ServerName,
        identity: &ConnectionIdentity,
        transport: &Transport,
    ) -> Result<(), UpstreamError> {
        let address = self.connection_pool.addresses.of(name, identity);
        let location = self.connection_pool.cluster.locate(&address);
        let is_placed = is_process(transport) || self.connection_pool.is_personal(name);
        if !is_placed || matches!(location, ActorLocation::Here(_)) {
            return Ok(());
        }
        Err(UpstreamError::NoOwner {
            server: name.clone(),
            reason: "the server is moving between nodes; retry".into(),
            code: Code::PlacedElsewhere,
        })
    }

    /// Makes room for another dedicated connection to a server: closes the one that [`displacement`] chooses.
    fn make_room(
        &self,
        name: &ServerName,
        connection_key: &ConnectionKey,
        transport: &Transport,
        ctx: &Context<Self>,
    ) -> Result<(), UpstreamError> {
        let is_shared = connection_key.identity.is_shared();
        let connections_max = if is_shared {
            DEDICATED_OF_SERVER_MAX
        } else {
            self.connection_pool.settings.connections_max(transport)
        };
        let mut dedicated = self.dedicated_to(name);
        dedicated.retain(|other| other.connection_key.identity.is_shared() == is_shared);
        if dedicated.len() < connections_max {
            return Ok(());
        }
        let open_sessions = self.connection_pool.open_sessions();
        let held: Vec<HeldConnection<'_>> = dedicated
            .iter()
            .map(|other| HeldConnection {
                // The key of a session's connection does not name the principal.
                person: other.log.owner(),
                idle_for: other.idle_for(),
                has_open_client: other.activity.is_used_by(&open_sessions),
            })
            .collect();
        let newcomer = connection_key.identity.person();
        let chosen = displacement::choose(&held, newcomer.filter(|person| *person != FOR_LISTS));
        let Some(displaced) = chosen.and_then(|position| dedicated.get(position)) else {
            let server = name.clone();
            return Err(if is_shared {
                UpstreamError::Overloaded {
                    server,
                    reason: format!(
                        "the limit of {connections_max} connections for clients with different capabilities is \
                         reached; retry later"
                    ),
                }
            } else {
                UpstreamError::ConnectionsFull {
                    server,
                    connections_max,
                }
            });
        };
        if !is_shared && displaced.activity.is_used_by(&open_sessions) {
            tracing::warn!(
                server = %name,
                "the connection of an open MCP session or window was closed to make room; raise \
                 upstream.connections_per_server_max"
            );
        }
        self.stop_dedicated(displaced, ctx);
        Ok(())
    }

    async fn ensure(
        &self,
        name: ServerName,
        connection_key: ConnectionKey,
        ctx: &Context<Self>,
    ) -> Result<Arc<PooledServer>, UpstreamError> {
        if let Some(pooled_server) = self.connection_pool.find(&name, &connection_key) {
            return Ok(pooled_server);
        }
        let transport = self.registered(&name)?;
        self.check_owner(&name, &connection_key.identity, &transport)?;
        if let Some(returned) = self.connection_pool.finishing.take_back(&name, &connection_key)
            && returned.is_personal == self.connection_pool.is_personal(&name)
        {
            self.connection_pool.insert(&returned);
            self.update(&returned, &transport); // the entry may have changed meanwhile
            return Ok(returned);
        }
        if !connection_key.is_shared() {
            self.make_room(&name, &connection_key, &transport, ctx)?;
        }
        let connection_pool = &self.connection_pool;
        let path = connection_pool
            .supervisor
            .path()
            .child(format_args!("{name}{}", connection_key.path_suffix()));
        let mailbox = Mailbox::new(&connection_pool.system, path, MESSAGES_MAX);
        let pooled_server = PooledServer::new(
            &connection_pool.node_services(),
            name.clone(),
            connection_key.clone(),
            mailbox.clone(),
            transport,
        );
        let pooled_server = Arc::new(pooled_server);
        pooled_server.calls.allow(self.calls_max(&name));
        let (secrets, bearers) = connection_pool.credentials_of(pooled_server.account.as_ref());
        let events = connection_pool.events.clone();
        let of_actor = (Arc::clone(&pooled_server), secrets, bearers, events);
        let child = ChildSpec::actor(mailbox, move || {
            let (pooled_server, secrets, bearers, events) = of_actor.clone();
            UpstreamActor::new(pooled_server, secrets, bearers, events)
        });
        let started = self.start(child.stop_within(STOP_TIMEOUT)).await;
        started.map_err(|error| UpstreamError::Unreachable {
            server: name.clone(),
            reason: Failure::described(error.to_string()).into(),
        })?;
        connection_pool.insert(&pooled_server);
        Ok(pooled_server)
    }

    /// Starts an actor. If an actor of the server is still ending, because the server moved away and back, waits for
    /// its end.
    async fn start(&self, child: ChildSpec) -> Result<(), StartChildError> {
        let supervisor = &self.connection_pool.supervisor;
        let deadline = Deadline::within(SUPERVISOR_PATIENCE);
        let path = match supervisor.start_child(child.clone(), deadline).await {
            Err(StartChildError::AlreadyRunning(path)) => path,
            started => return started,
        };
        // An error means that it has already ended; if it has not, the start fails.
        let _ = supervisor.stop_child(&path, deadline).await;
        supervisor.start_child(child, deadline).await
    }

    /// Starts the servers that were in use on another node and now belong to this one.
    async fn take_over(&self, ctx: &Context<Self>) {
        let mut is_any_moving = false;
        for name in self.connection_pool.remote_statuses.in_use() {
            if self.connection_pool.pooled_server(&name).is_some() || !self.connection_pool.is_placed(&name) {
                continue;
            }
            let address = address_of(&name, &ConnectionIdentity::Everybody);
            match self.connection_pool.cluster.locate(&address) {
                ActorLocation::Here(_) => match self.ensure(name.clone(), ConnectionKey::SHARED, ctx).await {
                    Ok(pooled_server) => {
                        self.connection_pool.remote_statuses.forget(&name);
                        pooled_server.demand();
                    }
                    Err(error) => {
                        tracing::warn!(server = %name, %error, "cannot start a server that moved to this node")
                    }
                },
                ActorLocation::Nowhere(NoOwnerReason::Moving) => is_any_moving = true,
                ActorLocation::At(..) | ActorLocation::Nowhere(_) => {}
            }
        }
        if self.release_sessions(ctx) || is_any_moving {
            ctx.send_after(TAKE_OVER_AGAIN_AFTER, StarterMessage::TakeOver);
        }
    }

    /// Closes the connections of sessions that another node resumes now. Returns whether some still have calls.
    fn release_sessions(&self, ctx: &Context<Self>) -> bool {
        let mut has_calls = false;
        for pooled_server in self.connection_pool.dedicated.load().values() {
            let is_elsewhere = self.connection_pool.places_sessions()
                && pooled_server.is_placed_session()
                && matches!(
                    self.connection_pool
                        .cluster
                        .locate(&pooled_server.placement.address),
                    ActorLocation::At(..)
                );
            if !is_elsewhere {
                continue;
            }
            if pooled_server.calls.len() > 0 {
                has_calls = true;
            } else {
                self.stop_dedicated(pooled_server, ctx);
            }
        }
        has_calls
    }

    /// Closes the connections whose homes now belong to another unit. Their running calls finish.
    fn release_former_units(&self, ctx: &Context<Self>) {
        for pooled_server in self.connection_pool.dedicated.load().values() {
            let identity = &pooled_server.connection_key.identity;
            if self
                .connection_pool
                .addresses
                .unit_of(&pooled_server.name, identity)
                != pooled_server.processes.unit
            {
                self.stop_dedicated(pooled_server, ctx);
            }
        }
    }

    /// Updates the actor of a server to its entry.
    async fn follow(&self, name: &ServerName) {
        let servers = &self.connection_pool.servers;
        if servers.find(name).is_none() {
            // Not only this one: a late line may have brought back the log of a server that was removed before.
            self.connection_pool
                .logs
                .retain(|server| servers.find(server).is_some());
        }
        if !self.connection_pool.is_placed(name) {
            self.connection_pool.forget_remote(name);
        }
        let mut connections = self.dedicated_to(name);
        connections.extend(self.connection_pool.pooled_server(name));
        let mut ended = Vec::new();
        let mut reason = String::new();
        for pooled_server in &connections {
            match self.transport_of(pooled_server) {
                Ok(transport) => self.update(pooled_server, &transport),
                Err(why) => {
                    reason = why.to_string();
                    pooled_server.session.set_end(SessionEnd::Interrupted);
                    ended.push(Arc::clone(pooled_server));
                }
            }
        }
        if ended.is_empty() {
            return self.connection_pool.remove_unregistered_files(name);
        }
        self.connection_pool.remove(&ended);
        // At the same time, because the handover waits for all of them to end.
        join_all(
            ended
                .iter()
                .map(|pooled_server| stop(&self.connection_pool, pooled_server)),
        )
        .await;
        self.connection_pool.remove_unregistered_files(name);
        if ended.len() == connections.len() {
            self.connection_pool.announced_list_changes.forget(name);
            let server = name.clone();
            let _ = self.connection_pool.events.send(UpstreamEvent::Down {
                server,
                reason: Failure::described(reason).into(),
            });
        }
    }

    /// The transport that a connection has to use now, or why the connection has to end.
    fn transport_of(&self, pooled_server: &PooledServer) -> Result<Transport, UpstreamError> {
        let name = &pooled_server.name;
        let transport = self.registered(name)?;
        let is_surplus = self
            .connection_pool
            .is_surplus(name, &pooled_server.connection_key);
        let has_other_home =
            pooled_server.config.options.lock().personal != self.options_for(pooled_server).personal;
        if is_surplus || has_other_home || pooled_server.is_personal != self.connection_pool.is_personal(name)
        {
            // The next call creates the connections that the entry now requires.
            return Err(UpstreamError::Stopped(name.clone()));
        }
        let identity = &pooled_server.connection_key.identity;
        // `release_former_units` closes the others.
        if self.connection_pool.addresses.unit_of(name, identity) == pooled_server.processes.unit {
            self.check_owner(name, identity, &transport)?;
        }
        Ok(transport)
    }

    fn options_for(&self, pooled_server: &PooledServer) -> ConnectOptions {
        let identity = &pooled_server.connection_key.identity;
        ServerConfig::options_for(
            &*self.connection_pool.servers,
            &pooled_server.name,
            identity,
            &pooled_server.gate,
        )
    }

    /// Updates one connection to the server's entry, which has this transport.
    fn update(&self, pooled_server: &PooledServer, transport: &Transport) {
        let name = &pooled_server.name;
        pooled_server.calls.allow(self.calls_max(name));
        *pooled_server.config.start_timeout.lock() = self.connection_pool.servers.start_timeout(name);
        let is_restart_due = pooled_server
            .config
            .is_restart_due(self.connection_pool.restarted_at(name));
        *pooled_server.config.options.lock() = self.options_for(pooled_server);
        let mut current = pooled_server.config.transport.lock();
        // Set at once: the same change may be reported twice, but must restart the server once.
        if is_restart_due || *current != *transport {
            let reconfigured = UpstreamMessage::Reconfigured(transport.clone());
            // A rejected message is recorded as a dead letter; the next change or start reads the entry again.
            if pooled_server.mailbox.tell(reconfigured).is_ok() {
                *current = transport.clone();
            }
        }
    }

    /// Informs the actors whose servers use a changed secret.
    fn follow_secrets(&self, change: &SecretChange, ctx: &Context<Self>) {
        self.connection_pool.announce_tools_of_account(change);
        for pooled_server in self.connection_pool.all() {
            let account = pooled_server.account.as_ref();
            if let Some(account) = account.filter(|account| account.is_affected_by(change)) {
                if self.connection_pool.has_account(account) {
                    // A rejected message is recorded as a dead letter; the next start reads the secret.
                    let _ = pooled_server.mailbox.tell(UpstreamMessage::SecretsChanged);
                } else {
                    pooled_server.session.set_end(SessionEnd::Finished);
                    self.stop_dedicated(&pooled_server, ctx);
                }
            } else if may_have_login(&pooled_server, change)
                || change.concerns(&pooled_server.config.transport.lock())
            {
                // A rejected message is recorded as a dead letter; the next start reads the secret.
                let _ = pooled_server.mailbox.tell(UpstreamMessage::SecretsChanged);
            }
        }
    }

    /// The dedicated connections to a server.
    fn dedicated_to(&self, name: &ServerName) -> Vec<Arc<PooledServer>> {
        let dedicated = self.connection_pool.dedicated.load();
        let of_server = dedicated
            .values()
            .filter(|pooled_server| pooled_server.name == *name);
        of_server.cloned().collect()
    }

    /// Closes the dedicated connections that have been idle for some time.
    fn end_idle(&self, ctx: &Context<Self>) {
        let dedicated = self.connection_pool.dedicated.load_full();
        let idle_max = self.idle_max();
        let open_sessions = self.connection_pool.open_sessions();
        // The session of all callers lasts as long as the shared connection does.
        let is_unused = |server: &&Arc<PooledServer>| {
            !server.activity.is_used_by(&open_sessions)
                && server.idle_for() > idle_max
                && !server.has_session_of_all()
        };
        for pooled_server in dedicated.values().filter(is_unused) {
            pooled_server.session.finish_if_clients_are_gone();
            self.stop_dedicated(pooled_server, ctx);
        }
        self.release_sessions(ctx);
        // A shared process stays, but forgets the users whose sessions have ended.
        for pooled_server in self.connection_pool.shared.load().values() {
            pooled_server.activity.is_used_by(&open_sessions);
        }
        let check_every = (idle_max / 2).min(IDLE_CHECK_INTERVAL_MAX);
        ctx.send_after(check_every, StarterMessage::EndIdle);
    }

    fn idle_max(&self) -> Duration {
        Duration::from_millis(self.connection_pool.settings.connection_idle_ms_max)
    }

    /// Closes a dedicated connection in the background: its process may take time to end.
    fn stop_dedicated(&self, pooled_server: &Arc<PooledServer>, ctx: &Context<Self>) {
        self.connection_pool.update_dedicated(|dedicated| {
            dedicated.remove(&(pooled_server.name.clone(), pooled_server.connection_key.clone()));
        });
        // A call that comes too late for it notices that and requests another one.
        pooled_server.move_away();
        let connection_pool = self.connection_pool.clone();
        let pooled_server = Arc::clone(pooled_server);
        ctx.spawn("end a dedicated connection", async move {
            let until = Instant::now() + DRAIN_TIME_MAX;
            while pooled_server.calls.len() > 0 && Instant::now() < until {
                tokio::time::sleep(DRAIN_CHECK_INTERVAL).await;
            }
            // The supervisor stops one actor after another, and starts none meanwhile. So the slow part comes first.
            if pooled_server.calls.len() == 0
                && let Some(connection) = pooled_server.connection()
            {
                pooled_server.close(&connection).await;
            }
            // A new connection with this key may have stopped the actor, and taken its path.
            if !matches!(pooled_server.state(), ConnectionState::Stopped) {
                stop(&connection_pool, &pooled_server).await;
            }
        });
    }

    async fn follow_all(&self) {
        let all = self.connection_pool.all();
        let mut names: BTreeSet<ServerName> = all.iter().map(|server| server.name.clone()).collect();
        names.extend(self.connection_pool.remotes.load().keys().cloned());
        for name in names {
            self.follow(&name).await;
        }
    }
}

async fn stop(connection_pool: &UpstreamConnectionPool, pooled_server: &PooledServer) {
    let stopped = connection_pool.supervisor.stop_child(
        pooled_server.mailbox.path(),
        Deadline::within(SUPERVISOR_PATIENCE),
    );
    if let Err(error) = stopped.await {
        tracing::warn!(server = %pooled_server.name, %error, "the server did not stop in time");
    }
}

impl Actor for ConnectionStarter {
    type Message = StarterMessage;
    const KIND: &'static str = "starter";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        let mut changes = self.connection_pool.servers.changes();
        let mailbox = ctx.mailbox().clone();
        ctx.spawn("follow the registry", async move {
            while let Some(change) = changes.next().await {
                // If the mailbox is full, all servers will be checked anyway.
                let _ = mailbox.tell(match change {
                    ServerChange::One(name) => StarterMessage::ServerChanged(name),
                    ServerChange::Any => StarterMessage::ServersChanged,
                });
            }
        });
        let mut secrets = self.connection_pool.secrets.secret_changes();
        let mailbox = ctx.mailbox().clone();
        ctx.spawn("follow the secrets", async move {
            while let Some(change) = secrets.next().await {
                // A rejected message is recorded as a dead letter; the next start reads the secret.
                let _ = mailbox.tell(StarterMessage::SecretsChanged(change));
            }
        });
        let connection_pool = self.connection_pool.clone();
        ctx.spawn("listen to other nodes", async move {
            placed::read_others(&connection_pool).await
        });
        let connection_pool = self.connection_pool.clone();
        ctx.spawn(
            "share logs",
            async move { placed::share_logs(&connection_pool).await },
        );
        let connection_pool = self.connection_pool.clone();
        ctx.spawn("keep subscriptions", watch::keep_watches(connection_pool));
        let connection_pool = self.connection_pool.clone();
        ctx.spawn_untraced("store lists", keep_lists(connection_pool));
        let locks = self.connection_pool.settings.package_locks.clone();
        ctx.spawn_untraced("remove package locks", package_locks::remove_outdated(locks));
        let connection_pool = self.connection_pool.clone();
        ctx.spawn_untraced("remove unused sessions", remove_unused(connection_pool));
        self.follow_all().await;
        self.end_idle(ctx);
        Ok(())
    }

    async fn handle(&mut self, message: StarterMessage, ctx: &Context<Self>) -> Result<(), ActorError> {
        match message {
            StarterMessage::Ensure(name, connection_key, reply) => {
                reply.send(self.ensure(name, connection_key, ctx).await);
            }
            StarterMessage::EndIdle => self.end_idle(ctx),
            StarterMessage::StopIdle(idle) => {
                let current = self.connection_pool.find(&idle.name, &idle.connection_key);
                if current.is_some_and(|current| Arc::ptr_eq(&current, &idle)) && !idle.idle_for().is_zero() {
                    self.stop_dedicated(&idle, ctx);
                }
            }
            StarterMessage::SessionEnded(identity) => {
                let dedicated = self.connection_pool.dedicated.load_full();
                let own = dedicated
                    .values()
                    .filter(|pooled_server| pooled_server.connection_key.identity == identity);
                // A connection with a long call is closed later, when it is idle.
                let own = own.filter(|pooled_server| !pooled_server.calls.has_long_call());
                for pooled_server in own {
                    pooled_server.session.set_end(SessionEnd::Finished);
                    self.stop_dedicated(pooled_server, ctx);
                }
            }
            StarterMessage::ServerChanged(name) => {
                // After a change of the sharing, a session may belong to another node.
                self.release_sessions(ctx);
                self.follow(&name).await;
                self.release_former_units(ctx);
            }
            StarterMessage::ServersChanged => {
                self.follow_all().await;
                self.release_former_units(ctx);
            }
            StarterMessage::SecretsChanged(change) => self.follow_secrets(&change, ctx),
            StarterMessage::TakeOver => self.take_over(ctx).await,
            StarterMessage::Settled(reply) => reply.send(()),
        }
        Ok(())
    }

    fn snapshot(&self) -> serde_json::Value {
        let shared = self.connection_pool.shared.load();
        let states: HashMap<&str, _> = shared
            .iter()
            .map(|(name, pooled_server)| (name.as_str(), pooled_server.state_for(Audience::Others)))
            .collect();
        serde_json::json!({ "servers": states })
    }
}
