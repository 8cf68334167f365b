//! One connection to a server, as its callers see it: the current link, the calls in flight, the lists, the log.
//!
//! Callers and the connection's actor share this state. Only the actor changes it; callers read it without a message,
//! and wait on it while there is no connection. So a call costs no message, and a crash of the actor does not end the
//! connection.
//!
//! # Layout
//! - here: the state of the link; `requests`: a request over it; `trace_step`: that request in traces
//! - parts with their own data: `config`, `phase`, `placement`, `handshake`, `activity`, `files`, `subscriptions`, `log_level`, `lists`,
//!   `circuit`, `session_use`
//! - procedures: `busy`, `common_files`, `exposure`, `idle_stop`, `newer_era`, `refusals`, `user_roots`
//! - `messages`: to its actor; `news`: to other nodes

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::Instant;
use troupe_protocol::failure::Failure;
use troupe_protocol::mcp::{Descriptor, ListKind};
use troupe_protocol::server::{Accounts, Audience, ServerName, Transport};
use troupe_protocol::upstream::{StartProgress, UpstreamInfo, UpstreamState};
use troupe_runtime::clock;

use troupe_runtime::{Deadline, Mailbox, OpaqueArc, System};

use crate::upstream::account::AccountKey;
use crate::upstream::addresses::ConnectionAddresses;
use crate::upstream::connection_key::{ConnectionKey, is_of_all_callers, is_of_person};
use crate::upstream::failure::TransportFailure;
use crate::upstream::in_flight::{CallTable, CallerId};
use crate::upstream::logs::ServerLogs;
use crate::upstream::processes::ProcessesByUnit;
use crate::upstream::processes::ServerProcesses;
use crate::upstream::retry::RetryBudget;
use crate::upstream::session::open_windows::OpenWindows;
use crate::upstream::transport::connection::Connection;
use crate::upstream::transport::dormant::is_recorded;
use crate::upstream::transport::endpoint::UpstreamSettings;
use crate::upstream::transport::startup::{StartTimeout, Startup};
use activity::ConnectionActivity;
use circuit::CircuitBreaker;
use config::ServerConfig;
use files::ProcessFiles;
use handshake::HandshakeState;
use lists::{AnnouncedListChanges, ListCache};
use log_level::LogLevelState;
use messages::UpstreamMessage;
use news::UpstreamNews;
use phase::{AtomicPhase, PhaseEvent};
use placement::{DrainState, ServerPlacement};
use session_use::SessionUse;
use subscriptions::Resubscriber;
use troupe_cluster::ClusterHandle;
use troupe_cluster::shared_status::SharedStatus;
use troupe_outbound::UpstreamError;
use troupe_outbound::sources::ServerSource;
use troupe_policy::CallGate;
use troupe_processes::single_process::SingleProcess;
use troupe_server_log::LogRing;

mod activity;
pub(in crate::upstream) mod busy;
pub(super) mod circuit;
mod common_files;
pub(super) mod config;
mod exposure;
mod files;
mod handshake;
pub(in crate::upstream) mod idle_stop;
pub(super) mod lists;
mod log_level;
pub(super) mod messages;
pub(in crate::upstream) mod newer_era;
pub(super) mod news;
mod phase;
pub(super) mod placement;
pub(super) mod refusals;
mod requests;
pub(super) mod session_use;
mod subscriptions;
mod trace_step;
mod user_roots;

pub(in crate::upstream) use trace_step::{outcome_of, traced};

/// Maximum time for calls over a replaced connection: the longest call timeout that can be set.
const RETIRE_TIMEOUT: Duration = Duration::from_secs(3_600);
/// Timeout for the end of a server's processes. Package tools clean up first.
const PROCESSES_END_TIMEOUT: Duration = Duration::from_secs(20);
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
    Waiting(ReconnectPause),
    Stopped,
}

/// Pause before the next attempt to connect, and the reason.
#[derive(Clone)]
pub(in crate::upstream) struct ReconnectPause {
    pub error: UpstreamError,
    pub failures: u32,
    pub retry_at: Instant,
    /// Calls wait until this time, because the server was connected a moment ago.
    pub calls_wait_until: Option<Instant>,
}

/// What a new connection takes from its node.
pub(in crate::upstream) struct NodeServices<'a> {
    pub system: &'a System,
    pub gate: &'a Arc<CallGate>,
    pub settings: &'a Arc<UpstreamSettings>,
    pub servers: &'a dyn ServerSource,
    pub cluster: &'a ClusterHandle,
    pub news: &'a Arc<SharedStatus>,
    pub leaving: &'a Arc<DrainState>,
    pub logs: &'a ServerLogs,
    pub addresses: &'a ConnectionAddresses,
    pub processes: &'a ProcessesByUnit,
    pub open_windows: &'a Arc<OpenWindows>,
    pub announced_list_changes: &'a Arc<AnnouncedListChanges>,
}

/// One connection to a server.
pub(in crate::upstream) struct PooledServer {
    pub name: ServerName,
    /// Whose connection this is. A legacy server learns their capabilities from the handshake.
    pub connection_key: ConnectionKey,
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
    pub lists: ListCache,
    pub single_process: Arc<SingleProcess>,
    /// The processes of all connections to the server.
    pub processes: Arc<ServerProcesses>,
    start_progress: Mutex<Option<StartProgress>>,
    state: watch::Sender<ConnectionState>,
    is_demanded: AtomicBool,
    pub circuit: CircuitBreaker,
    retries: RetryBudget,
    pub session: SessionUse,
    open_windows: Arc<OpenWindows>,
    pub config: ServerConfig,
    pub phase: AtomicPhase,
    pub placement: ServerPlacement,
    pub handshake: HandshakeState,
    pub activity: ConnectionActivity,
    pub files: ProcessFiles,
    pub resubscriber: Resubscriber,
    log_level: LogLevelState,
    /// Last announced list changes of all servers and connections.
    pub announced_list_changes: Arc<AnnouncedListChanges>,
}

impl PooledServer {
    pub fn new(
        node: &NodeServices<'_>,
        name: ServerName,
        connection_key: ConnectionKey,
        mailbox: Mailbox<UpstreamMessage>,
        transport: Transport,
    ) -> Self {
        let settings = Arc::clone(node.settings);
        let identity = &connection_key.identity;
        let is_personal = node.servers.accounts(&name) == Accounts::Personal;
        let processes = node.processes.of(&node.addresses.unit_of(&name, identity));
        let single_process = Arc::<SingleProcess>::default();
        let log = node.logs.of_connection(&name, identity);
        Self {
            is_personal,
            account: if is_personal {
                AccountKey::of_connection(identity, &name)
            } else {
                None
            },
            gate: OpaqueArc::from(Arc::clone(node.gate)),
            system: node.system.clone(),
            mailbox,
            calls: Arc::new(CallTable::for_clients(
                name.clone(),
                settings.calls_in_flight_max,
                connection_key.profile,
            )),
            lists: ListCache::default(),
            start_progress: Mutex::default(),
            state: watch::Sender::new(ConnectionState::Idle),
            is_demanded: AtomicBool::new(false),
            circuit: CircuitBreaker::default(),
            retries: RetryBudget::default(),
            session: SessionUse::new(
                name.clone(),
                connection_key.clone(),
                settings.stored_sessions.clone(),
            ),
            open_windows: Arc::clone(node.open_windows),
            config: ServerConfig::new(
                node.servers,
                &name,
                ServerConfig::options_for(node.servers, &name, &connection_key.identity, node.gate),
                transport,
            ),
            phase: AtomicPhase::default(),
            placement: ServerPlacement::new(node, node.addresses.of(&name, identity)),
            handshake: HandshakeState::default(),
            activity: ConnectionActivity::new(),
            files: ProcessFiles::new(
                Arc::clone(&single_process),
                Arc::clone(&processes),
                identity,
                Arc::clone(&log),
            ),
            resubscriber: Resubscriber::default(),
            log_level: LogLevelState::default(),
            announced_list_changes: Arc::clone(node.announced_list_changes),
            name,
            connection_key,
            settings,
            log,
            single_process,
            processes,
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
        let own = *self.config.start_timeout.lock();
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
        if self.placement.has_become_first_replica() {
            self.share_state();
        }
    }

    fn share_state(&self) {
        self.placement.note_replica();
        // Other nodes hide arguments and addresses from people who are not administrators.
        let state = match self.state_with(UpstreamError::without_search_path) {
            _ if self.phase.is_finishing() => UpstreamState::Idle,
            UpstreamState::Stopped if self.phase.is_moving() => UpstreamState::Idle,
            state => state,
        };
        self.share_news(&UpstreamNews::State(state, self.handshake.info.load_full()));
    }

    /// Publishes news to the other nodes, if they have no connection of their own.
    pub fn share_news(&self, news: &UpstreamNews) {
        // Only the shared connection publishes the state and lists of the server.
        if self.connection_key.is_shared() && self.is_placed() && !self.placement.is_further_replica() {
            news.publish(&self.name, &self.placement.news);
        }
    }

    /// Publishes the change of a list or a resource. The clients of a placed session, or of their own process, may be on any node.
    pub fn share_change(&self, news: &UpstreamNews) {
        if self.is_placed_session() || (self.connection_key.identity.is_one_client() && self.is_placed()) {
            news.publish(&self.name, &self.placement.news);
        } else {
            self.share_news(news);
        }
    }

    /// Names this node in the error of a process that did not start, if the cluster has others.
    pub fn on_this_node(&self, error: UpstreamError) -> UpstreamError {
        let membership = self.placement.cluster.membership();
        if !self.config.is_process() || membership.members.len() < 2 {
            return error;
        }
        let node = self.placement.cluster.name_of(self.placement.cluster.node_id());
        match error {
            UpstreamError::CommandNotFound { command, path } => {
                UpstreamError::CommandNotFoundOn { node, command, path }
            }
            UpstreamError::Unreachable { server, mut reason } => {
                reason.node = Some(node);
                UpstreamError::Unreachable { server, reason }
            }
            other => other,
        }
    }

    /// Whether a move interrupts nothing: the process has no calls, and keeps no state for one of these open sessions.
    pub fn may_move(&self, open_sessions: &HashSet<CallerId>) -> bool {
        self.idle_for() >= IDLE_FROM && !self.activity.is_used_by(open_sessions)
    }

    /// Whether only one node of the cluster connects to the server.
    pub fn is_placed(&self) -> bool {
        self.is_personal || self.config.is_process()
    }

    /// Whether this node may run the server.
    pub fn may_run(&self) -> bool {
        !self.is_placed() || (!self.phase.is_moving() && self.placement.is_here())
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
        self.phase.apply(if is_suspended && done {
            PhaseEvent::Suspend
        } else {
            PhaseEvent::Resume
        });
        done
    }

    /// Closes the last connection. A suspended process cannot end by itself, so it resumes first; without a lease it
    /// is killed, because another node may run the server.
    pub async fn close(&self, connection: &Connection) {
        if self.phase.is_suspended() {
            if !self.placement.cluster.holds_lease() {
                return connection.kill().await;
            }
            connection.suspend(false);
        }
        self.session.release_session(connection).await;
        self.close_after_late_writes(connection).await;
    }

    /// Waits for the end of all processes, including aborted starts and replaced processes. Without a lease,
    /// processes are killed at once, because another node may run the server.
    pub async fn processes_ended(&self) {
        if self.is_placed() && !self.placement.cluster.holds_lease() {
            self.single_process.kill();
        }
        if tokio::time::timeout(PROCESSES_END_TIMEOUT, self.single_process.ended())
            .await
            .is_err()
        {
            tracing::warn!(server = %self.name, "processes of the server are still running");
        }
    }

    /// Closes a connection that was replaced, once its calls have ended. Without a lease a process is killed at once,
    /// because another node may run the server.
    pub async fn retire(&self, connection: &Connection) {
        let until = Instant::now() + RETIRE_TIMEOUT;
        loop {
            // Callers that have just received the connection start their calls in this time.
            tokio::time::sleep(RETIRE_POLL).await;
            if connection.is_process() && !self.placement.cluster.holds_lease() {
                return connection.kill().await;
            }
            if connection.calls_in_flight() == 0 || Instant::now() >= until {
                return self.close_after_late_writes(connection).await;
            }
            connection.allow_next_process();
        }
    }

    /// Marks the server as moving to another node.
    pub fn move_away(&self) {
        self.phase.apply(PhaseEvent::MoveAway);
    }

    /// Records that the server has moved to another node, while calls finish over this connection.
    pub fn finish_calls(&self) {
        self.phase.apply(PhaseEvent::FinishCalls);
        self.share_state();
    }

    /// Records that the server has returned to this node.
    pub fn return_here(&self) {
        self.phase.apply(PhaseEvent::Return);
        self.share_state();
        // A rejected message is recorded as a dead letter; the next start reads the secrets.
        let _ = self.mailbox.tell(UpstreamMessage::SecretsChanged);
    }

    /// Whether the server is about to move to another node. New tool calls are rejected, and running ones finish.
    pub fn is_leaving(&self) -> bool {
        self.placement.leaving.is_begun() && self.is_placed()
    }

    fn is_busy(&self) -> bool {
        let is_watched = self.resubscriber.has_subscribers();
        let is_starting = matches!(&*self.state.borrow(), ConnectionState::Connecting);
        self.calls.len() > 0 || is_watched || is_starting
    }

    /// Time since the last call over this connection.
    pub fn idle_for(&self) -> Duration {
        if self.is_busy() {
            return Duration::ZERO;
        }
        self.activity.since_last_use()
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
        let state = self.state_with(std::convert::identity);
        state.for_audience(audience, Some(&self.config.transport.lock()))
    }

    /// The state, with the reason of a failure converted for its reader.
    pub fn state_with(&self, for_reader: impl FnOnce(UpstreamError) -> UpstreamError) -> UpstreamState {
        match self.state() {
            ConnectionState::Idle => UpstreamState::Idle,
            ConnectionState::Connecting => UpstreamState::Connecting {
                progress: self.start_progress.lock().clone(),
            },
            ConnectionState::Ready(_) => UpstreamState::Ready,
            ConnectionState::Waiting(pause) => {
                let failure = for_reader(pause.error).to_failure();
                UpstreamState::Waiting {
                    reason: failure.to_string(),
                    unmasked_failure: Some(failure.into()),
                    attempts: pause.failures,
                    retry_in_ms: millis(pause.retry_at.saturating_duration_since(Instant::now())),
                }
            }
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

    async fn close_after_late_writes(&self, connection: &Connection) {
        if connection.is_process() && self.config.options.lock().may_save_late {
            let cluster = &self.placement.cluster;
            Box::pin(self.files.close_after_late_writes(cluster, connection.close())).await;
        } else {
            connection.close().await;
        }
    }

    /// Whether the server has issued a session ID for this connection.
    pub fn has_session(&self) -> bool {
        self.handshake
            .info
            .load()
            .as_ref()
            .is_some_and(|info| info.process.has_session_id)
    }

    /// Whether other nodes send requests to this connection, although the server is not placed.
    pub fn is_placed_session(&self) -> bool {
        let is_of_person = is_of_person(&self.connection_key) && self.has_session() && !self.is_personal;
        is_of_person || self.has_session_of_all()
    }

    /// Whether the connection has the placed session that all callers share.
    pub fn has_session_of_all(&self) -> bool {
        is_of_all_callers(&self.connection_key)
            && self.has_session()
            && self.session.stored_sessions().is_some()
    }

    /// The server has asked for roots, and got none.
    pub fn roots_refused(&self) {
        if !self.handshake.note_roots_request() {
            return;
        }
        self.log.note(
            "the server asks for roots, and gets none: it would use one client's roots for all. To give each client its \
             own process or connection, use --sharing per_session",
        );
        if let Some(info) = self.handshake.info.load_full() {
            self.handshake.store_info(&info);
            self.share_state();
        }
    }

    /// A call has failed because the process uses the older era. The next process does not inherit this.
    pub fn note_newer_era_needed(&self) {
        if let Some(info) = self.handshake.info.load_full() {
            let mut info = UpstreamInfo::clone(&info);
            info.process.needs_modern_era = true;
            self.handshake.store_info(&info);
            self.share_state();
        }
    }

    /// Returns a connection that can answer this request. Starts the process if necessary.
    pub async fn ready_for(
        &self,
        method: &str,
        deadline: Deadline,
    ) -> Result<Arc<Connection>, UpstreamError> {
        loop {
            let connection = self.ready(deadline).await?;
            if !connection.is_dormant() || is_recorded(method) {
                return Ok(connection);
            }
            connection.connection_context.wake();
        }
    }

    /// The error without the sensitive data that [guards](troupe_policy::guards) mask or refuse in results: errors can quote the
    /// server's output.
    pub fn masked(&self, error: UpstreamError) -> UpstreamError {
        error.map_server_text(|text| self.masked_text(text))
    }

    /// The same for the text of an error.
    pub fn masked_text(&self, text: String) -> String {
        match self.gate.guards() {
            Some(guards) => guards.mask_text(&self.name, text),
            None => text,
        }
    }

    /// Whether one principal or session uses this connection, so that the server's output is private.
    pub fn is_private(&self) -> bool {
        !self.connection_key.identity.is_shared()
    }

    /// Whether this is the shared connection to a server with separate accounts: calls never use it.
    pub fn is_without_account(&self) -> bool {
        self.is_personal && self.account.is_none()
    }

    /// The transport of this connection.
    pub fn transport_to_connect(&self) -> Transport {
        let transport = self.config.transport.lock();
        if self.is_without_account() {
            transport.without_account_values()
        } else {
            transport.clone()
        }
    }

    /// The server's list of this kind, cached until the server announces a change.
    pub async fn list(
        self: &Arc<Self>,
        kind: ListKind,
        deadline: Deadline,
    ) -> Result<Arc<Vec<Descriptor>>, UpstreamError> {
        lists::read_list(self, kind, deadline).await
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

/// The error of this connection. Rejected credentials of an account count as a missing login: the owner can set
/// new ones. The shared connection has no account, so its error tells people to connect theirs.
pub(in crate::upstream) fn as_login(
    pooled_server: &PooledServer,
    failure: TransportFailure,
) -> TransportFailure {
    match failure {
        TransportFailure::Refused { status: 401, .. } if pooled_server.account.is_some() => {
            TransportFailure::NeedsLogin
        }
        TransportFailure::Refused { status: 401, .. } if pooled_server.is_personal => {
            TransportFailure::NotSent(
                Failure::described(format!(
                    "the server requires an account. Connect your account on the page My accounts, or with \
                 `troupe account connect {}`",
                    pooled_server.name
                ))
                .into(),
            )
        }
        failure => failure,
    }
}
