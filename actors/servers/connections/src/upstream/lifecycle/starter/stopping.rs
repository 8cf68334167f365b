//! The end of connections that are idle, or belong to another node now.

use super::{ConnectionStarter, IDLE_CHECK_INTERVAL_MAX, SUPERVISOR_PATIENCE};
use crate::upstream::pool::UpstreamConnectionPool;
use crate::upstream::pool::messages::StarterMessage;
use crate::upstream::pooled_server::{ConnectionState, PooledServer};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;
use troupe_cluster::ActorLocation;
use troupe_runtime::{Context, Deadline};

/// Time for calls that began just before their connection was closed.
const DRAIN_TIME_MAX: Duration = Duration::from_secs(60);
/// Interval at which these calls are checked.
const DRAIN_CHECK_INTERVAL: Duration = Duration::from_millis(20);

impl ConnectionStarter {
    /// Closes the connections of sessions that another node resumes now. Returns whether some still have calls.
    pub(super) fn release_sessions(&self, ctx: &Context<Self>) -> bool {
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
    pub(super) fn release_former_units(&self, ctx: &Context<Self>) {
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

    /// Closes the dedicated connections that have been idle for some time.
    pub(super) fn end_idle(&self, ctx: &Context<Self>) {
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

    pub(super) fn idle_max(&self) -> Duration {
        Duration::from_millis(self.connection_pool.settings.connection_idle_ms_max)
    }

    /// Closes a dedicated connection in the background: its process may take time to end.
    pub(super) fn stop_dedicated(&self, pooled_server: &Arc<PooledServer>, ctx: &Context<Self>) {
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
}

pub(super) async fn stop(connection_pool: &UpstreamConnectionPool, pooled_server: &PooledServer) {
    let stopped = connection_pool.supervisor.stop_child(
        pooled_server.mailbox.path(),
        Deadline::within(SUPERVISOR_PATIENCE),
    );
    if let Err(error) = stopped.await {
        tracing::warn!(server = %pooled_server.name, %error, "the server did not stop in time");
    }
}
