//! One connection to a server, as its callers see it: the current link, the calls in flight, the lists, the log.
//!
//! Callers and the connection's actor share this state. Only the actor changes it; callers read it without a message,
//! and wait on it while there is no connection. So a call costs no message, and a crash of the actor does not end the
//! connection.

use std::collections::HashSet;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use arc_swap::ArcSwapOption;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::Instant;
use troupe_protocol::cluster::Address;
use troupe_protocol::mcp::{Era, LogLevel};
use troupe_protocol::server::{Audience, ServerName, Transport};
use troupe_protocol::time::Timestamp;
use troupe_protocol::upstream::{StartProgress, UpstreamInfo, UpstreamState};
use troupe_runtime::clock;

use troupe_cluster::shared_status::SharedStatus;
use troupe_cluster::{ActorLocation, ClusterHandle};
use troupe_runtime::{Deadline, Mailbox, OpaqueArc, System};

use super::calls::{CallTable, CallerId};
use super::circuit::Circuit;
use super::connection_key::ConnectionKey;
use super::connection_pool::UpstreamConnectionPool;
use super::disk_writes::DiskWrites;
use super::lists::{AnnouncedListChanges, Lists};
use super::processes::ServerProcesses;
use super::retry::RetryBudget;
use super::running_calls::RunningCalls;
use crate::upstream::credentials::account::AccountKey;
use crate::upstream::lifecycle::startup::{StartTimeout, Startup};
use crate::upstream::messages::UpstreamMessage;
use crate::upstream::placed::{self, Leaving, UpstreamNews};
use crate::upstream::session::SessionUse;
use crate::upstream::to_client::watch::Subscriptions;
use crate::upstream::transport::connection::Connection;
use crate::upstream::transport::endpoint::UpstreamSettings;
use troupe_outbound::{ConnectOptions, UpstreamError};
use troupe_policy::CallGate;
use troupe_processes::single_process::SingleProcess;
use troupe_server_log::LogRing;

pub(in crate::upstream) mod busy;
mod files;
mod idle_stop;
mod info;
mod log_level;
mod newer_era;
mod requests;
mod users;

pub(in crate::upstream) use requests::{outcome_of, traced};
use users::Users;

/// Maximum time for calls over a replaced connection: the longest call timeout that can be set.
const RETIRE_WITHIN: Duration = Duration::from_secs(3_600);
/// Time until a rejected handshake is repeated. By then, another server may run at the same address.
const REJECTION_COUNTS_FOR: Duration = Duration::from_secs(600);
/// Timeout for the end of a server's processes. Package tools clean up first.
const PROCESSES_END_WITHIN: Duration = Duration::from_secs(20);
/// Interval at which a replaced connection is checked for calls in flight.
const RETIRE_POLL: Duration = Duration::from_millis(50);
/// Short, because health checks use a process, too.
const IDLE_FROM: Duration = Duration::from_secs(1);

/// State of the connection.
#[derive(Clone)]
pub(in crate::upstream) enum ConnectionState {
    Idle,
    Connecting,
    Ready(Arc<Connection>),
    Waiting(Pause),
    Stopped,
}

/// Pause before the next attempt to connect, and the reason.
#[derive(Clone)]
pub(in crate::upstream) struct Pause {
    pub error: UpstreamError,
    pub failures: u32,
    pub retry_at: Instant,
    /// Calls wait until this time, because the server was connected a moment ago.
    pub calls_wait_until: Option<Instant>,
}

/// One connection to a server.
pub(in crate::upstream) struct PooledServer {
    pub name: ServerName,
    /// Whose connection this is. A legacy server learns their capabilities from the handshake.
    pub connection_key: ConnectionKey,
    /// Decides which node holds the connection, if the server is placed.
    pub address: Address,
    /// Whether each person and program has a personal account at the server.
    pub is_personal: bool,
    /// The personal account that the connection uses.
    pub account: Option<AccountKey>,
    /// Has the guards that mask errors.
    pub gate: OpaqueArc<CallGate>,
    pub system: System,
    pub mailbox: Mailbox<UpstreamMessage>,
    pub settings: Arc<UpstreamSettings>,
    pub calls: Arc<CallTable>,
    pub log: Arc<LogRing>,
    pub lists: Lists,
    pub transport: Mutex<Transport>,
    pub options: Mutex<ConnectOptions>,
    /// The start timeout in the server's entry.
    pub start_timeout: Mutex<Option<Duration>>,
    pub single_process: Arc<SingleProcess>,
    /// The processes of all connections to the server.
    pub processes: Arc<ServerProcesses>,
    /// The calls of all connections whose processes share a home with this one's.
    pub calls_in_home: Arc<RunningCalls>,
    disk_writes: Mutex<DiskWrites>,
    /// Held while the cause of writes is looked for.
    checking_writes: tokio::sync::Mutex<()>,
    start_progress: Mutex<Option<StartProgress>>,
    /// The last requested restart that this connection has carried out.
    pub restarted_at: Mutex<Option<Timestamp>>,
    /// Fingerprint of the secrets that the current connection uses.
    pub secrets_in_use: Mutex<Option<u64>>,
    /// The protocol generation of the last connection.
    pub era: Mutex<Option<Era>>,
    /// When the server last rejected the handshake for these clients.
    rejected_clients_at: Mutex<Option<Instant>>,
    /// The server's last known information.
    pub info: ArcSwapOption<UpstreamInfo>,
    state: watch::Sender<ConnectionState>,
    is_demanded: AtomicBool,
    cluster: ClusterHandle,
    news: Arc<SharedStatus>,
    /// Whether the server is moving to another node. New calls are rejected.
    is_moving: AtomicBool,
    /// Whether the server has moved, and only running calls finish over this connection.
    is_finishing: AtomicBool,
    was_further_replica: AtomicBool,
    /// Whether the server, with its current settings, has asked for roots and got none.
    asks_for_roots: AtomicBool,
    leaving: Arc<Leaving>,
    /// Whether the process is suspended because this node holds no lease.
    is_suspended: AtomicBool,
    pub circuit: Circuit,
    retries: RetryBudget,
    made: Instant,
    last_used_ms: AtomicU64,
    /// As `last_used_ms`, without health checks and lists; 0 for never.
    last_called_ms: AtomicU64,
    /// As `last_used_ms`, for the end of a process's last call of a tool that is not read-only; 0 for never.
    last_changed_ms: AtomicU64,
    users: Users,
    pub session: SessionUse,
    /// The log level that a client has set, with the session and connection that it applies to.
    log_level: Mutex<Option<((u64, u64), LogLevel)>>,
    /// Held while the log level is set.
    log_level_change: tokio::sync::Mutex<()>,
    /// Last announced list changes of all servers and connections.
    pub announced_list_changes: Arc<AnnouncedListChanges>,
    /// Number of sessions that replaced an earlier one over the same connection.
    sessions_begun: AtomicU64,
    /// Subscriptions to resources over this connection, if there were any.
    subscriptions: OnceLock<Arc<Subscriptions>>,
}

impl PooledServer {
    pub fn new(
        connection_pool: &UpstreamConnectionPool,
        name: ServerName,
        connection_key: ConnectionKey,
        mailbox: Mailbox<UpstreamMessage>,
        transport: Transport,
    ) -> Self {
        let settings = Arc::clone(&connection_pool.settings);
        let restarted_at = connection_pool.restarted_at(&name);
        let is_personal = connection_pool.is_personal(&name);
        let processes = connection_pool.processes.of(&name);
        let account = AccountKey::of_connection(&connection_key.identity, &name).filter(|_| is_personal);
        Self {
            address: placed::address_of(&name, &connection_key.identity),
            is_personal,
            account,
            gate: OpaqueArc::from(Arc::clone(&connection_pool.gate)),
            calls: Arc::new(CallTable::for_clients(
                name.clone(),
                settings.calls_in_flight_max,
                connection_key.profile,
            )),
            log: connection_pool
                .logs
                .of_connection(&name, &connection_key.identity),
            start_timeout: Mutex::new(connection_pool.servers.start_timeout(&name)),
            options: Mutex::new(connection_pool.servers.connect_options(&name)),
            single_process: Arc::default(),
            calls_in_home: processes.calls_of(&connection_key.identity.home_owner()),
            processes,
            disk_writes: Mutex::default(),
            checking_writes: tokio::sync::Mutex::default(),
            start_progress: Mutex::default(),
            name,
            connection_key,
            system: connection_pool.system.clone(),
            mailbox,
            settings,
            lists: Lists::default(),
            transport: Mutex::new(transport),
            restarted_at: Mutex::new(restarted_at),
            secrets_in_use: Mutex::default(),
            era: Mutex::new(None),
            rejected_clients_at: Mutex::default(),
            info: ArcSwapOption::empty(),
            state: watch::Sender::new(ConnectionState::Idle),
            is_demanded: AtomicBool::new(false),
            cluster: connection_pool.cluster.clone(),
            news: Arc::clone(&connection_pool.news),
            is_moving: AtomicBool::new(false),
            is_finishing: AtomicBool::new(false),
            was_further_replica: AtomicBool::new(false),
            asks_for_roots: AtomicBool::new(false),
            leaving: Arc::clone(&connection_pool.leaving),
            is_suspended: AtomicBool::new(false),
            circuit: Circuit::default(),
            retries: RetryBudget::default(),
            made: Instant::now(),
            last_used_ms: AtomicU64::new(0),
            last_called_ms: AtomicU64::new(0),
            last_changed_ms: AtomicU64::new(0),
            users: Users::default(),
            session: SessionUse::default(),
            log_level: Mutex::default(),
            log_level_change: tokio::sync::Mutex::default(),
            announced_list_changes: Arc::clone(&connection_pool.announced_list_changes),
            sessions_begun: AtomicU64::new(0),
            subscriptions: OnceLock::new(),
        }
    }

    /// The current state.
    pub fn state(&self) -> ConnectionState {
        self.state.borrow().clone()
    }

    /// Sets the state. Only the connection's actor calls this.
    pub fn publish(&self, state: ConnectionState) {
        self.is_demanded.store(false, Ordering::Release);
        *self.start_progress.lock() = None;
        self.state.send_replace(state);
        self.share_state();
    }

    /// Starts to record the progress of a server's start, which is part of the state.
    pub fn startup(self: &Arc<Self>, transport: &Transport) -> Startup {
        let default = Duration::from_millis(self.settings.start_timeout_ms);
        let own = *self.start_timeout.lock();
        let timeout = own.map_or(StartTimeout::Default(default), StartTimeout::Own);
        // Weak, because the process refers to the startup and may outlive it.
        let pooled_server = Arc::downgrade(self);
        let on_step = move |step| {
            if let Some(pooled_server) = pooled_server.upgrade() {
                let progress = StartProgress::new(step, clock::now());
                *pooled_server.start_progress.lock() = Some(progress);
                pooled_server.share_state();
            }
        };
        Startup::new(
            transport,
            timeout,
            Arc::clone(&self.single_process),
            Arc::new(on_step),
        )
    }

    /// Publishes the state if this replica has become the one that speaks for the server.
    pub fn follow_first_replica(&self) {
        let is_further = self.is_further_replica();
        if self.was_further_replica.swap(is_further, Ordering::AcqRel) && !is_further {
            self.share_state();
        }
    }

    fn share_state(&self) {
        self.was_further_replica
            .fetch_or(self.is_further_replica(), Ordering::AcqRel);
        // Other nodes hide arguments and addresses from people who are not administrators.
        let state = match self.state_with(UpstreamError::without_search_path) {
            _ if self.is_finishing() => UpstreamState::Idle,
            UpstreamState::Stopped if self.is_moving() => UpstreamState::Idle,
            state => state,
        };
        self.share_news(&UpstreamNews::State(state, self.info.load_full()));
    }

    /// Publishes news to the other nodes, if they have no connection of their own.
    pub fn share_news(&self, news: &UpstreamNews) {
        // Only the shared connection publishes the state and lists of the server.
        if self.connection_key.is_shared() && self.is_placed() && !self.is_further_replica() {
            news.publish(&self.name, &self.news);
        }
    }

    /// Publishes the change of a list or a resource. The clients of a placed session may be on any node.
    pub fn share_change(&self, news: &UpstreamNews) {
        if self.is_placed_session() {
            news.publish(&self.name, &self.news);
        } else {
            self.share_news(news);
        }
    }

    /// Whether the replica on another node speaks for the server.
    pub fn is_further_replica(&self) -> bool {
        let (membership, own) = (self.cluster.membership(), self.cluster.node_id());
        let placement = self.address.placement_in(&membership.placements);
        placement.is_some_and(|placement| placement.runs_on(own))
            && self.address.owner(&membership).is_some_and(|first| first != own)
    }

    /// Names this node in the error of a process that did not start, if the cluster has others.
    pub fn on_this_node(&self, error: UpstreamError) -> UpstreamError {
        let membership = self.cluster.membership();
        if !self.is_process() || membership.members.len() < 2 {
            return error;
        }
        let node = self.cluster.name_of(self.cluster.node_id());
        match error {
            UpstreamError::CommandNotFound { command, path } => {
                UpstreamError::CommandNotFoundOn { node, command, path }
            }
            UpstreamError::Unreachable { server, reason } => UpstreamError::Unreachable {
                server,
                reason: format!("on node {node}, {reason}"),
            },
            other => other,
        }
    }

    /// Whether a move interrupts nothing: the process has no calls, and keeps no state for one of these open sessions.
    pub fn may_move(&self, open_sessions: &HashSet<CallerId>) -> bool {
        self.idle_for() >= IDLE_FROM && !self.is_used_by(open_sessions)
    }

    /// Whether Troupe implements the server from an OpenAPI document or gRPC descriptors.
    pub fn is_described(&self) -> bool {
        self.transport.lock().is_described()
    }

    /// Whether only one node of the cluster connects to the server.
    pub fn is_placed(&self) -> bool {
        self.is_personal || self.is_process()
    }

    /// Whether the server is a child process of the node that runs it.
    pub fn is_process(&self) -> bool {
        placed::is_process(&self.transport.lock())
    }

    /// Whether this node may run the server.
    pub fn may_run(&self) -> bool {
        !self.is_placed()
            || (!self.is_moving() && matches!(self.cluster.locate(&self.address), ActorLocation::Here(_)))
    }

    /// Whether the connection is open, or about to be.
    pub fn is_started(&self) -> bool {
        matches!(
            *self.state.borrow(),
            ConnectionState::Connecting | ConnectionState::Ready(_)
        )
    }

    /// Suspends or resumes the process. Returns whether that was possible.
    pub fn suspend(&self, is_suspended: bool) -> bool {
        let done = self
            .connection()
            .is_some_and(|connection| connection.suspend(is_suspended));
        self.is_suspended.store(is_suspended && done, Ordering::Release);
        done
    }

    /// Whether the process is suspended.
    pub fn is_suspended(&self) -> bool {
        self.is_suspended.load(Ordering::Acquire)
    }

    /// Closes the last connection. A suspended process cannot end by itself, so it resumes first; without a lease it
    /// is killed, because another node may run the server.
    pub async fn close(&self, connection: &Connection) {
        if self.is_suspended() {
            if !self.cluster.holds_lease() {
                return connection.kill().await;
            }
            connection.suspend(false);
        }
        self.release_session(connection).await;
        self.wait_for_late_writes(connection).await;
        connection.close().await;
    }

    /// Records whether the server rejects the handshake for the capabilities of these clients.
    pub fn set_rejects_clients(&self, rejects: bool) {
        *self.rejected_clients_at.lock() = rejects.then(Instant::now);
    }

    /// Whether the server rejected the handshake for these clients a short time ago.
    pub fn has_rejected_clients(&self) -> bool {
        let rejected_at = *self.rejected_clients_at.lock();
        rejected_at.is_some_and(|rejected_at| rejected_at.elapsed() < REJECTION_COUNTS_FOR)
    }

    /// Waits for the end of all processes, including aborted starts and replaced processes. Without a lease,
    /// processes are killed at once, because another node may run the server.
    pub async fn processes_ended(&self) {
        if self.is_placed() && !self.cluster.holds_lease() {
            self.single_process.kill();
        }
        if tokio::time::timeout(PROCESSES_END_WITHIN, self.single_process.ended())
            .await
            .is_err()
        {
            tracing::warn!(server = %self.name, "processes of the server are still running");
        }
    }

    /// Whether a restart was requested after the last one that this connection carried out. Returns `true` once per
    /// restart.
    pub fn is_restart_due(&self, restarted_at: Option<Timestamp>) -> bool {
        let mut followed = self.restarted_at.lock();
        let is_due = restarted_at > *followed;
        if is_due {
            *followed = restarted_at;
        }
        is_due
    }

    /// Closes a connection that was replaced, once its calls have ended. Without a lease a process is killed at once,
    /// because another node may run the server.
    pub async fn retire(&self, connection: &Connection) {
        let until = Instant::now() + RETIRE_WITHIN;
        loop {
            // Callers that have just received the connection start their calls in this time.
            tokio::time::sleep(RETIRE_POLL).await;
            if connection.is_process() && !self.cluster.holds_lease() {
                return connection.kill().await;
            }
            if connection.calls_in_flight() == 0 || Instant::now() >= until {
                self.wait_for_late_writes(connection).await;
                return connection.close().await;
            }
            connection.allow_next_process();
        }
    }

    /// Marks the server as moving to another node.
    pub fn move_away(&self) {
        self.is_moving.store(true, Ordering::Release);
    }

    /// Whether the server is moving to another node.
    pub fn is_moving(&self) -> bool {
        self.is_moving.load(Ordering::Acquire)
    }

    /// Records that the server has moved to another node, while calls finish over this connection.
    pub fn finish_calls(&self) {
        self.is_finishing.store(true, Ordering::Release);
        self.share_state();
    }

    /// Whether only running calls finish over this connection.
    pub fn is_finishing(&self) -> bool {
        self.is_finishing.load(Ordering::Acquire)
    }

    /// Records that the server has returned to this node.
    pub fn return_here(&self) {
        self.is_finishing.store(false, Ordering::Release);
        self.is_moving.store(false, Ordering::Release);
        self.share_state();
        // A rejected message is recorded as a dead letter; the next start reads the secrets.
        let _ = self.mailbox.tell(UpstreamMessage::SecretsChanged);
    }

    /// Whether the server is about to move to another node. New tool calls are rejected, and running ones finish.
    pub fn is_leaving(&self) -> bool {
        self.leaving.is_begun() && self.is_placed()
    }

    /// Records that the connection is in use.
    pub fn touch(&self) {
        self.last_used_ms
            .store(millis(self.made.elapsed()), Ordering::Relaxed);
    }

    fn is_busy(&self) -> bool {
        let is_watched = self
            .subscriptions
            .get()
            .is_some_and(|subscriptions| subscriptions.is_wanted());
        let is_starting = matches!(&*self.state.borrow(), ConnectionState::Connecting);
        self.calls.len() > 0 || is_watched || is_starting
    }

    /// Time since the last call over this connection.
    pub fn idle_for(&self) -> Duration {
        if self.is_busy() {
            return Duration::ZERO;
        }
        let last_used = Duration::from_millis(self.last_used_ms.load(Ordering::Relaxed));
        self.made.elapsed().saturating_sub(last_used)
    }

    /// Whether one of these open sessions has used the connection. The server may keep state for it. Forgets all other users.
    pub fn is_used_by(&self, open_sessions: &HashSet<CallerId>) -> bool {
        self.users.any_of(open_sessions)
    }

    /// Sets the subscriptions to restore over each new connection.
    pub fn keep_subscriptions(&self, subscriptions: &Arc<Subscriptions>) {
        self.subscriptions.get_or_init(|| Arc::clone(subscriptions));
    }

    /// Restores the subscriptions, because the connection or the session is a new one.
    pub fn subscriptions_lost(&self) {
        if let Some(subscriptions) = self.subscriptions.get() {
            subscriptions.schedule();
        }
    }

    /// Records that a new session has replaced the last one over the same connection.
    pub fn session_begun(&self) {
        self.sessions_begun.fetch_add(1, Ordering::AcqRel);
        self.subscriptions_lost();
    }

    /// Number of sessions that replaced an earlier one.
    pub fn sessions_begun(&self) -> u64 {
        self.sessions_begun.load(Ordering::Acquire)
    }

    /// The current connection, if it is open.
    pub fn connection(&self) -> Option<Arc<Connection>> {
        match &*self.state.borrow() {
            ConnectionState::Ready(connection) if !connection.connection_context.is_gone() => {
                Some(Arc::clone(connection))
            }
            _ => None,
        }
    }

    /// The state, with the reason of a failure as this audience may read it.
    pub fn state_for(&self, audience: Audience) -> UpstreamState {
        self.state_with(|error| error.for_audience(audience, Some(&self.transport.lock())))
    }

    /// The state, with the reason of a failure converted for its reader.
    pub fn state_with(&self, for_reader: impl FnOnce(UpstreamError) -> UpstreamError) -> UpstreamState {
        match self.state() {
            ConnectionState::Idle => UpstreamState::Idle,
            ConnectionState::Connecting => UpstreamState::Connecting {
                progress: self.start_progress.lock().clone(),
            },
            ConnectionState::Ready(_) => UpstreamState::Ready,
            ConnectionState::Waiting(pause) => UpstreamState::Waiting {
                reason: for_reader(pause.error).to_string(),
                attempts: pause.failures,
                retry_in_ms: millis(pause.retry_at.saturating_duration_since(Instant::now())),
            },
            ConnectionState::Stopped => UpstreamState::Stopped,
        }
    }

    /// Returns the connection. Connects first if necessary.
    ///
    /// Callers without a connection wait for the next attempt to connect. If the server was connected a moment ago,
    /// they also wait for further attempts.
    pub async fn ready(&self, deadline: Deadline) -> Result<Arc<Connection>, UpstreamError> {
        if let Some(connection) = self.connection() {
            return Ok(connection);
        }
        let mut states = self.state.subscribe();
        loop {
            let state = states.borrow_and_update().clone();
            let until = match state {
                ConnectionState::Ready(connection) if !connection.connection_context.is_gone() => {
                    return Ok(connection);
                }
                ConnectionState::Stopped => return Err(UpstreamError::Stopped(self.name.clone())),
                ConnectionState::Ready(_) | ConnectionState::Connecting => deadline.instant(),
                ConnectionState::Idle => {
                    self.demand();
                    deadline.instant()
                }
                ConnectionState::Waiting(pause) => {
                    let now = Instant::now();
                    let calls_wait_until = pause.calls_wait_until.filter(|until| *until > now);
                    if pause.retry_at <= now {
                        self.demand();
                        deadline.instant()
                    } else if let Some(until) = calls_wait_until {
                        until.min(deadline.instant())
                    } else {
                        return Err(pause.error);
                    }
                }
            };
            // The actor is connecting.
            if tokio::time::timeout_at(until, states.changed()).await.is_err() && deadline.is_over() {
                return Err(self.not_ready());
            }
        }
    }

    /// The error for a caller whose deadline ends before there is a connection.
    fn not_ready(&self) -> UpstreamError {
        match self.state() {
            ConnectionState::Waiting(pause) => pause.error,
            ConnectionState::Stopped => UpstreamError::Stopped(self.name.clone()),
            ConnectionState::Idle | ConnectionState::Connecting | ConnectionState::Ready(_) => {
                self.masked(UpstreamError::Starting {
                    server: self.name.clone(),
                    output: self.log.last_words(),
                })
            }
        }
    }

    /// The error for a call that timed out after this time. It may have waited for the server's start.
    fn timeout_error(&self, method: &str, waited: Duration) -> UpstreamError {
        if self.connection().is_none() {
            return self.not_ready();
        }
        UpstreamError::DeadlineExceeded {
            server: self.name.clone(),
            method: method.to_owned(),
            waited_ms: millis(waited),
        }
    }

    /// Requests a connection from the actor. All waiting callers cause one message.
    pub fn demand(&self) {
        if !self.is_demanded.swap(true, Ordering::AcqRel)
            && self.mailbox.tell(UpstreamMessage::Demanded).is_err()
        {
            self.is_demanded.store(false, Ordering::Release);
        }
    }
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}
