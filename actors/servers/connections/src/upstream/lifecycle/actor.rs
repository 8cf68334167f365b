//! The actor of one connection. `state` decides when the actor connects.
//!
//! The actor's state machine restarts a failing server, which does not count towards the restart limit of the
//! supervisor: one broken server must not end the others, or the node.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::sync::broadcast;
use tokio::task::AbortHandle;
use tokio::time::Instant;
use troupe_outbound::UpstreamError;
use troupe_protocol::error::Code;
use troupe_protocol::failure::FailureCause;
use troupe_protocol::mcp::ListKind;
use troupe_protocol::observe::ExitReason;
use troupe_protocol::time::Timestamp;
use troupe_runtime::{Actor, ActorError, Context, Deadline, clock};

use super::crashes::CrashCounter;
use super::state::{ConnectionPhase, Lifecycle, LifecycleAction};
use super::{attempt, hang};
use crate::upstream::disclosure;
use crate::upstream::events::UpstreamEvent;
use crate::upstream::in_flight::HELD_FOR;
use crate::upstream::in_flight::roots::EARLY_ROOTS_HELD_FOR;
use crate::upstream::pooled_server::circuit::CircuitTransition;
use crate::upstream::pooled_server::messages::UpstreamMessage;
use crate::upstream::pooled_server::news::UpstreamNews;
use crate::upstream::pooled_server::{ConnectionState, PooledServer, ReconnectPause, idle_stop};
use crate::upstream::transport::connection::Connection;
use crate::upstream::transport::connection_context::{ConnectionNotice, OnNotice};
use crate::upstream::transport::dormant::RecordedHandshake;
use crate::upstream::transport::resolution;
use troupe_logins::BearerTokens;
use troupe_outbound::sources::SecretSource;

/// Time to wait for the shared connection to announce a changed list.
const NOTIFICATION_WINDOW: Duration = Duration::from_millis(100);
const RECORD_AGAIN_AFTER: Duration = Duration::from_secs(300);

/// The actor of one connection: connects, reconnects after a loss, and disconnects when it stops.
pub(in crate::upstream) struct UpstreamActor {
    pooled_server: Arc<PooledServer>,
    secrets: Arc<dyn SecretSource>,
    bearers: Arc<BearerTokens>,
    events: broadcast::Sender<UpstreamEvent>,
    lifecycle: Lifecycle,
    /// The current attempt to connect, or the last one.
    attempt: Option<AbortHandle>,
    hang_watch: Option<AbortHandle>,
    hung_at: Option<Timestamp>,
    last_error: Option<UpstreamError>,
    crashes: CrashCounter,
}

impl UpstreamActor {
    pub(in crate::upstream) fn new(
        pooled_server: Arc<PooledServer>,
        secrets: Arc<dyn SecretSource>,
        bearers: Arc<BearerTokens>,
        events: broadcast::Sender<UpstreamEvent>,
    ) -> Self {
        let pause_max = Duration::from_millis(pooled_server.settings.backoff_ms_max);
        let restart_wait = Duration::from_millis(pooled_server.settings.restart_wait_ms_max);
        let mut lifecycle = Lifecycle::new(pause_max, restart_wait);
        lifecycle.set_polls(!pooled_server.config.is_process());
        Self {
            pooled_server,
            secrets,
            bearers,
            events,
            lifecycle,
            attempt: None,
            hang_watch: None,
            hung_at: None,
            last_error: None,
            crashes: CrashCounter::default(),
        }
    }

    fn carry_out(&mut self, todo: Option<LifecycleAction>, ctx: &Context<Self>) {
        match todo {
            None => {}
            Some(LifecycleAction::Connect { attempt }) => {
                self.pooled_server.publish(ConnectionState::Connecting);
                self.attempt = Some(ctx.spawn_to_self("connect", self.connecting(attempt, ctx)));
            }
            Some(LifecycleAction::Retry { after, attempt }) => {
                self.publish_pause();
                ctx.send_after(after, UpstreamMessage::RetryDue(attempt));
            }
            Some(LifecycleAction::Rest) => self.publish_pause(),
        }
    }

    fn publish_pause(&self) {
        let ConnectionPhase::Waiting { retry_at, .. } = self.lifecycle.phase() else {
            return;
        };
        let error = self
            .last_error
            .clone()
            .unwrap_or_else(|| UpstreamError::Stopped(self.pooled_server.name.clone()));
        self.pooled_server
            .publish(ConnectionState::Waiting(ReconnectPause {
                error,
                failures: self.lifecycle.failures(),
                retry_at,
                calls_wait_until: self.lifecycle.calls_wait_until(),
            }));
    }

    fn connecting(
        &self,
        attempt: u64,
        ctx: &Context<Self>,
    ) -> impl Future<Output = UpstreamMessage> + Send + use<> {
        let pooled_server = Arc::clone(&self.pooled_server);
        let secrets = Arc::clone(&self.secrets);
        let bearers = Arc::clone(&self.bearers);
        let on_notice = on_notice(ctx);
        async move {
            let connected = attempt::run(&pooled_server, &*secrets, &bearers, on_notice, attempt == 1).await;
            let outcome = connected.map(Box::new);
            UpstreamMessage::Connected { attempt, outcome }
        }
    }

    /// Replaces the connection or process. Calls in flight end over the old one; without any, the old process ends
    /// before the new one starts.
    fn reconnect(&mut self, ctx: &Context<Self>) {
        if let Some(outdated) = self.attempt.take() {
            outdated.abort();
        }
        self.pooled_server.circuit.reset();
        self.crashes = CrashCounter::default();
        self.pooled_server.handshake.forget_roots_request();
        *self.pooled_server.handshake.era.lock() = None;
        self.pooled_server.handshake.set_rejects_clients(false);
        let old = self.pooled_server.state();
        self.lifecycle.set_polls(!self.pooled_server.config.is_process());
        let todo = self.lifecycle.reconfigured();
        self.pooled_server.publish(ConnectionState::Idle);
        self.carry_out(todo, ctx);
        if let ConnectionState::Ready(connection) = old {
            let pooled_server = Arc::clone(&self.pooled_server);
            ctx.spawn("close the old connection", async move {
                pooled_server.retire(&connection).await;
            });
        }
    }

    fn reading_secrets(&self) -> impl Future<Output = UpstreamMessage> + Send + use<> {
        let pooled_server = Arc::clone(&self.pooled_server);
        let secrets = Arc::clone(&self.secrets);
        let bearers = Arc::clone(&self.bearers);
        async move {
            let transport = pooled_server.transport_to_connect();
            let deadline = Deadline::within(Duration::from_millis(pooled_server.settings.start_timeout_ms));
            let resolved =
                resolution::resolve(&pooled_server.name, &transport, &*secrets, &bearers, deadline).await;
            let fingerprint = resolved.ok().map(|endpoint| endpoint.fingerprint());
            UpstreamMessage::SecretsRead { fingerprint }
        }
    }

    fn connected(&mut self, attempt: u64, mut connection: Connection, ctx: &Context<Self>) {
        if !self.lifecycle.connected(attempt, Instant::now()) {
            ctx.spawn(
                "close an unneeded connection",
                async move { connection.close().await },
            );
            return;
        }
        Arc::make_mut(&mut connection.info).process.crashes = self.crashes.restarted(clock::now());
        Arc::make_mut(&mut connection.info).process.hung_at = self.hung_at;
        let connection = Arc::new(connection);
        let info = Arc::clone(&connection.info);
        *self.pooled_server.handshake.era.lock() = Some(info.era);
        self.pooled_server.log.begin_phase(&if connection.is_dormant() {
            "idle: the process starts at the next call".to_owned()
        } else {
            format!(
                "connected: {} {}, {} era, protocol version {}",
                info.server_info.name, info.server_info.version, info.era, info.protocol_version
            )
        });
        tracing::info!(server = %self.pooled_server.name, era = %info.era, "connected");
        self.pooled_server.lists.forget_all();
        self.pooled_server.handshake.store_info(&info);
        self.pooled_server
            .calls
            .set_has_tasks(!info.capabilities["tasks"].is_null());
        self.last_error = None;
        let is_gone = connection.connection_context.is_gone();
        let id = connection.connection_context.connection;
        let reason = connection.connection_context.reason();
        self.watch_process(&connection, ctx);
        if connection.is_process() {
            let pooled_server = Arc::clone(&self.pooled_server);
            ctx.spawn_untraced("write back the start's pages", async move {
                pooled_server.files.after_start().await;
            });
        }
        self.pooled_server.publish(ConnectionState::Ready(connection));
        self.pooled_server.resubscriber.subscriptions_lost();
        self.emit(UpstreamEvent::Up {
            server: self.pooled_server.name.clone(),
            era: info.era,
        });
        if is_gone {
            // The connection ended before it was published, so its notice was ignored.
            self.noticed(
                ConnectionNotice::Gone {
                    connection: id,
                    reason,
                },
                ctx,
            );
        }
    }

    /// The current connection, if it has this ID.
    fn current(&self, id: u64) -> Option<Arc<Connection>> {
        match self.pooled_server.state() {
            ConnectionState::Ready(current) if current.connection_context.connection == id => Some(current),
            _ => None,
        }
    }

    /// Stops the process if it is idle: reads its lists first, and then checks again.
    fn stop_if_idle(&mut self, id: u64, recording: Option<RecordedHandshake>, ctx: &Context<Self>) {
        let pooled_server = Arc::clone(&self.pooled_server);
        let current = self
            .current(id)
            .filter(|current| !current.connection_context.is_gone());
        let Some((connection, wait)) = current.zip(idle_stop::idle_stop_in(&pooled_server)) else {
            return;
        };
        if !wait.is_zero() {
            ctx.send_after(wait, UpstreamMessage::IdleCheck(id));
        } else if let Some(recording) = recording {
            let dormant = Arc::new(idle_stop::dormant(&pooled_server, recording, on_notice(ctx)));
            pooled_server
                .log
                .note("idle: the process stops until the next call");
            pooled_server.handshake.store_info(&dormant.info);
            self.watch_process(&dormant, ctx);
            pooled_server.publish(ConnectionState::Ready(dormant));
            ctx.spawn("stop the idle process", async move {
                pooled_server.retire(&connection).await
            });
        } else {
            ctx.spawn_to_self("read the lists of the idle process", async move {
                UpstreamMessage::Recorded(
                    id,
                    idle_stop::record(&pooled_server, &connection).await.map(Box::new),
                )
            });
        }
    }

    /// Notices when the process hangs or is idle.
    fn watch_process(&mut self, connection: &Arc<Connection>, ctx: &Context<Self>) {
        if let Some(former) = self.hang_watch.take() {
            former.abort();
        }
        if let Some(wait) = idle_stop::first_idle_check(&self.pooled_server)
            && connection.is_process()
        {
            ctx.send_after(
                wait,
                UpstreamMessage::IdleCheck(connection.connection_context.connection),
            );
        }
        if connection.is_process()
            && let Some(silence_ms) = self.pooled_server.settings.hang_timeout_ms
        {
            let watching = hang::watch(
                Arc::clone(&self.pooled_server),
                Arc::clone(&connection.connection_context),
                Duration::from_millis(silence_ms),
            );
            self.hang_watch = Some(ctx.spawn_untraced("watch for a hang", watching));
        }
    }

    fn failed(&mut self, attempt: u64, error: UpstreamError, ctx: &Context<Self>) {
        let now = Instant::now();
        let todo = match error.code() {
            Code::SecretNotFound | Code::AccountNeeded => self.lifecycle.lacks_secret(attempt, now),
            _ => self.lifecycle.failed(attempt, now, fastrand::f64()),
        };
        if todo.is_none() {
            return;
        }
        let error = self.pooled_server.masked(error);
        // Polling makes up to 40 attempts per second, and each report notifies all clients of changed lists.
        let is_same = |last: &UpstreamError| *last == error;
        if !(self.lifecycle.polls_at(now) && self.last_error.as_ref().is_some_and(is_same)) {
            self.report_failure(&error);
        }
        self.last_error = Some(error);
        self.carry_out(todo, ctx);
    }

    fn report_failure(&self, error: &UpstreamError) {
        let reason = Box::new(error.clone().without_search_path().to_failure());
        self.pooled_server
            .log
            .begin_phase(&format!("not connected: {reason}"));
        // The node's log can be exported.
        let logged = disclosure::for_others(&self.pooled_server, error.clone());
        tracing::warn!(server = %self.pooled_server.name, error = %logged, "not connected");
        self.emit(UpstreamEvent::Down {
            server: self.pooled_server.name.clone(),
            reason,
        });
    }

    fn noticed(&mut self, notice: ConnectionNotice, ctx: &Context<Self>) {
        match notice {
            ConnectionNotice::ListChanged(kinds) => {
                kinds.iter().for_each(|kind| self.list_changed(*kind, ctx))
            }
            ConnectionNotice::ResourceUpdated(uri) => {
                self.pooled_server
                    .share_change(&UpstreamNews::ResourceUpdated(uri.clone()));
                self.emit(UpstreamEvent::ResourceUpdated {
                    server: self.pooled_server.name.clone(),
                    uri,
                });
            }
            ConnectionNotice::SessionRenewed => {
                self.pooled_server.resubscriber.session_begun();
                // The other connections learn of a restarted server only with their next request.
                if let Some(stored) = &self.pooled_server.settings.stored_lists
                    && !self.pooled_server.is_placed()
                {
                    stored.queue_recheck(&self.pooled_server.name, None);
                }
            }
            ConnectionNotice::RootsRefused => self.pooled_server.roots_refused(),
            ConnectionNotice::RootsHeld => {
                ctx.send_after(EARLY_ROOTS_HELD_FOR, UpstreamMessage::HeldQuestionsDue);
            }
            ConnectionNotice::QuestionHeld => {
                ctx.send_after(HELD_FOR, UpstreamMessage::HeldQuestionsDue);
            }
            ConnectionNotice::Gone { connection, reason } => {
                let Some(current) = self.current(connection) else {
                    return;
                };
                if current.is_dormant() {
                    let todo = self.lifecycle.reconfigured();
                    return self.carry_out(todo, ctx);
                }
                if current.connection_context.is_hung.load(Ordering::Acquire) {
                    self.hung_at = Some(clock::now());
                    self.pooled_server.session.process_ended_by_node();
                } else if matches!(reason.cause, FailureCause::OutOfMemory { .. }) {
                    self.pooled_server.session.process_ended_by_node();
                } else if current.is_process() && !self.pooled_server.processes.were_just_killed() {
                    self.crashes.crashed(clock::now());
                }
                let reason = Box::new(reason.map_server_text(|text| self.pooled_server.masked_text(text)));
                let server = self.pooled_server.name.clone();
                let error = UpstreamError::Unreachable {
                    server: server.clone(),
                    reason: reason.clone(),
                };
                let logged = disclosure::for_others(&self.pooled_server, error.clone());
                tracing::warn!(%server, reason = %logged, "connection lost");
                self.last_error = Some(error);
                let todo = self.lifecycle.lost(Instant::now(), fastrand::f64());
                self.carry_out(todo, ctx);
                self.emit(UpstreamEvent::Down { server, reason });
            }
        }
    }

    fn circuit_changed(&self, turn: CircuitTransition) {
        let server = self.pooled_server.name.clone();
        match turn {
            CircuitTransition::Opened => {
                tracing::warn!(%server, "circuit opened: all recent calls failed");
                let reason = "circuit opened: all recent calls failed".into();
                self.emit(UpstreamEvent::Down { server, reason });
            }
            CircuitTransition::Closed => tracing::info!(%server, "circuit closed: calls succeed again"),
        }
    }

    /// All connections to a server report a changed list, but clients are notified once: for the shared connection,
    /// or for a dedicated one if the shared one has not reported the change a moment later.
    fn list_changed(&self, kind: ListKind, ctx: &Context<Self>) {
        self.pooled_server.lists.forget(kind);
        if self.pooled_server.connection_key.is_shared() {
            self.announce_list_changed(kind);
        } else {
            let message = UpstreamMessage::ListStillToTell(kind, Instant::now());
            ctx.send_after(NOTIFICATION_WINDOW, message);
        }
    }

    fn announce_list_changed(&self, kind: ListKind) {
        self.pooled_server
            .announced_list_changes
            .announce(&self.pooled_server.name, kind);
        self.pooled_server.share_change(&UpstreamNews::ListChanged(kind));
        self.emit(UpstreamEvent::ListChanged {
            server: self.pooled_server.name.clone(),
            kind,
        });
    }

    fn emit(&self, event: UpstreamEvent) {
        // Only the shared connection reports whether the server is connected, and only on the node that runs the server.
        let is_of_connection = matches!(event, UpstreamEvent::Up { .. } | UpstreamEvent::Down { .. });
        let is_of_server = self.pooled_server.connection_key.is_shared()
            && !self.pooled_server.phase.is_finishing()
            && !self.pooled_server.placement.is_further_replica();
        if is_of_connection && !is_of_server {
            return;
        }
        // Sending fails only without a subscriber.
        let _ = self.events.send(event);
    }
}

fn on_notice(ctx: &Context<UpstreamActor>) -> OnNotice {
    let mailbox = ctx.mailbox().clone();
    Arc::new(move |notice| {
        // A refusal is on record as a dead letter.
        let _ = mailbox.tell(UpstreamMessage::Noticed(notice));
    })
}

impl Actor for UpstreamActor {
    type Message = UpstreamMessage;
    const KIND: &'static str = "upstream";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        match self.pooled_server.state() {
            // The connection outlives a crash of this actor, because the pooled server owns it.
            ConnectionState::Ready(connection) => {
                self.lifecycle.adopt(Instant::now());
                self.watch_process(&connection, ctx);
                if connection.connection_context.is_gone() {
                    let reason = connection.connection_context.reason();
                    let connection = connection.connection_context.connection;
                    self.noticed(ConnectionNotice::Gone { connection, reason }, ctx);
                }
            }
            _ => self.pooled_server.publish(ConnectionState::Idle),
        }
        Ok(())
    }

    async fn handle(&mut self, message: UpstreamMessage, ctx: &Context<Self>) -> Result<(), ActorError> {
        match message {
            UpstreamMessage::Demanded => {
                let todo = self.lifecycle.demanded(Instant::now());
                self.carry_out(todo, ctx);
            }
            UpstreamMessage::Connected {
                attempt,
                outcome: Ok(connection),
            } => self.connected(attempt, *connection, ctx),
            UpstreamMessage::Connected {
                attempt,
                outcome: Err(error),
            } => self.failed(attempt, error, ctx),
            UpstreamMessage::Noticed(notice) => self.noticed(notice, ctx),
            UpstreamMessage::ListStillToTell(kind, since) => {
                let pooled_server = &self.pooled_server;
                if !pooled_server
                    .announced_list_changes
                    .was_announced_since(&pooled_server.name, kind, since)
                {
                    self.announce_list_changed(kind);
                }
            }
            UpstreamMessage::HeldQuestionsDue => {
                self.pooled_server.calls.release_early_roots(None);
                let refused = self.pooled_server.calls.refuse_held();
                if refused > 0 {
                    self.pooled_server.log.note(&format!(
                        "refused {refused} requests to clients, because several clients have running calls. To \
                         give each client its own process, use --sharing per_session; if the server has MCP \
                         2026-07-28, --generation modern"
                    ));
                }
            }
            UpstreamMessage::RetryDue(attempt) => {
                let todo = self.lifecycle.retry_due(attempt);
                self.carry_out(todo, ctx);
            }
            UpstreamMessage::IdleCheck(id) => self.stop_if_idle(id, None, ctx),
            UpstreamMessage::Recorded(id, Some(recording)) => self.stop_if_idle(id, Some(*recording), ctx),
            UpstreamMessage::Recorded(id, None) => {
                drop(ctx.send_after(RECORD_AGAIN_AFTER, UpstreamMessage::IdleCheck(id)))
            }
            UpstreamMessage::Settled(reply) => reply.send(()),
            UpstreamMessage::Turned(turn) => self.circuit_changed(turn),
            UpstreamMessage::Reconfigured(transport) => {
                *self.pooled_server.config.transport.lock() = transport;
                self.reconnect(ctx);
            }
            UpstreamMessage::NewerEraNeeded(reply) => {
                self.pooled_server.note_newer_era_needed();
                reply.send(());
            }
            UpstreamMessage::ConfinementNeeded(id, reply) => {
                if self.current(id).is_some() {
                    let note = "restarting without access to the node's secrets: other people than administrators call now";
                    self.pooled_server.log.note(note);
                    self.reconnect(ctx);
                }
                reply.send(());
            }
            UpstreamMessage::SecretsChanged => {
                if self.lifecycle.phase() != ConnectionPhase::Idle {
                    ctx.spawn_to_self("read the secrets again", self.reading_secrets());
                }
            }
            UpstreamMessage::SecretsRead { fingerprint } => {
                // A server whose secret was deleted keeps running until its next start.
                let in_use = *self.pooled_server.config.secrets_in_use.lock();
                if fingerprint.is_some() && fingerprint != in_use {
                    *self.pooled_server.config.secrets_in_use.lock() = fingerprint;
                    self.pooled_server.log.note("reconnecting: a secret has changed");
                    self.reconnect(ctx);
                }
            }
        }
        Ok(())
    }

    async fn stopped(&mut self, reason: &ExitReason) {
        if !reason.is_clean() {
            return;
        }
        let state = self.pooled_server.state();
        self.pooled_server.publish(ConnectionState::Stopped);
        self.pooled_server.calls.cancel_all();
        if let ConnectionState::Ready(connection) = state {
            self.pooled_server.close(&connection).await;
        } else if let Some(attempt) = self.attempt.take() {
            attempt.abort();
        }
        self.pooled_server.processes_ended().await;
    }

    fn snapshot(&self) -> serde_json::Value {
        // Operators can read snapshots, too.
        let pooled_server = &self.pooled_server;
        let last_error = self.last_error.clone();
        let last_error = last_error.map(|error| disclosure::for_others(pooled_server, error).to_string());
        let lists = pooled_server
            .lists
            .sizes()
            .into_iter()
            .map(|(kind, size)| (kind.to_string(), size.into()));
        serde_json::json!({
            "server": pooled_server.name,
            "for": pooled_server.connection_key.identity.to_string(),
            "clients_can": pooled_server.connection_key.profile.to_string(),
            "transport": pooled_server.config.transport.lock().kind(),
            "connection": pooled_server.state_with(|error| disclosure::for_others(pooled_server, error)),
            "info": if pooled_server.is_private() { None } else { pooled_server.handshake.info.load_full() },
            "calls_in_flight": pooled_server.calls.len(),
            "calls": pooled_server.calls.begun(),
            "failures": self.lifecycle.failures(),
            "is_left_alone": pooled_server.circuit.is_open(),
            "last_error": last_error,
            "lists": lists.collect::<serde_json::Map<_, _>>(),
        })
    }
}
