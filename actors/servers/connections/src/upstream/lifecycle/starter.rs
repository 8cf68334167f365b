//! The actor that starts and stops the actors of servers: on demand, and as the registry changes.

mod following;
mod stopping;

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use troupe_cluster::{ActorLocation, NoOwnerReason};
use troupe_outbound::UpstreamError;
use troupe_protocol::error::Code;
use troupe_protocol::failure::Failure;
use troupe_protocol::server::{Audience, ServerName, Transport};
use troupe_runtime::{Actor, ActorError, ChildSpec, Context, Deadline, Mailbox, OpaqueArc, StartChildError};

use super::actor::UpstreamActor;
use super::displacement::{self, HeldConnection};
use crate::upstream::connection_key::{ConnectionIdentity, ConnectionKey, FOR_LISTS, address_of};
use crate::upstream::pool::UpstreamConnectionPool;
use crate::upstream::pool::list_news::keep_lists;
use crate::upstream::pool::messages::StarterMessage;
use crate::upstream::pool::sessions::remove_unused;
use crate::upstream::pooled_server::PooledServer;
use crate::upstream::pooled_server::session_use::SessionEnd;
use crate::upstream::transport::endpoint::is_process;
use crate::upstream::{placed, watch};
use troupe_outbound::sources::{RegisteredServer, ServerChange};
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
        // A further connection to the same URL need not spend a round trip on finding the era.
        if !connection_key.is_shared()
            && !pooled_server.config.is_process()
            && let Some(shared) = connection_pool.pooled_server(&name)
        {
            *pooled_server.handshake.era.lock() = *shared.handshake.era.lock();
        }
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

    /// The dedicated connections to a server.
    fn dedicated_to(&self, name: &ServerName) -> Vec<Arc<PooledServer>> {
        let dedicated = self.connection_pool.dedicated.load();
        let of_server = dedicated
            .values()
            .filter(|pooled_server| pooled_server.name == *name);
        of_server.cloned().collect()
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
