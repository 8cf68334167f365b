//! The state that all routes share: the settings, and the handles that the checks of a request need.

pub mod closing;
mod delegation;
mod grants;
mod vouching;

use std::{
    borrow::Cow,
    fmt::Display,
    net::SocketAddr,
    sync::{
        Arc, Weak,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, Instant},
};

use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use troupe_cluster::ClusterHandle;
use troupe_config::Config;
use troupe_connections::upstream::UpstreamsHandle;
use troupe_identity::access::AccessHandle;
use troupe_identity::client::Clients;
use troupe_identity::issuer::Issuers;
use troupe_policy::audit::{AuditHandle, NewAuditEvent};
use troupe_protocol::{
    access::{Account, Principal},
    cluster::{Epoch, NodeName},
    id::NodeId,
};
use troupe_registry::RegistryHandle;
use troupe_runtime::{ActorPath, Deadline, OpaqueArc, System};
use troupe_store::StoreError;

use crate::Caller;
use crate::address::NodeAddress;
use crate::audited::AuditScope;
use troupe_runtime::fair_share::{BudgetHolder, BudgetShare, SharedBudget};

use crate::body::BODIES_BYTES_MAX;
use crate::certificates::CertificateStore;
use crate::connections::ConnectionCounts;
use crate::origin::OriginPolicy;
use crate::peer::{ForwardedRequests, PeerClient};
use crate::per_minute::PerMinute;
use crate::scim_reports::ScimReports;
use closing::{ClosedFlag, serve_closing};

/// How long a request waits for the start of this node.
const START_WAIT_MAX: Duration = Duration::from_secs(10);
const START_POLL_INTERVAL: Duration = Duration::from_millis(10);
/// Maximum number of failed sign-ins that are logged per minute: anyone can cause them, and the log deletes its oldest events.
const FAILED_SIGN_INS_MAX: usize = 10;
/// Maximum number of OAuth clients that register at this node per minute, in total and from one address.
const REGISTRATIONS_MAX: usize = 120;
const REGISTRATIONS_OF_ADDRESS_MAX: usize = 30;
const OAUTH_BODIES_BYTES_MAX: usize = 16 * 1024 * 1024;

/// Why a name was not found.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MissingReason {
    /// The name does not exist.
    Unknown,
    /// This node is still starting.
    NotReadYet,
}

/// Shared by all handlers; cheap to clone.
#[derive(Clone)]
pub struct EdgeState(OpaqueArc<EdgeContext>);

/// The handles that all routes use.
pub struct EdgeHandles {
    pub node_id: NodeId,
    /// The name of the node.
    pub node_name: NodeName,
    /// The cluster of the node.
    pub cluster: ClusterHandle,
    /// All actors: reports, traces, dead letters.
    pub system: System,
    /// Keys, login codes, browser sessions.
    pub access: AccessHandle,
    /// Authorization servers whose accounts are accepted.
    pub issuers: Issuers,
    pub audit_log: AuditHandle,
    pub registry: RegistryHandle,
    /// Connections to MCP servers.
    pub upstreams: UpstreamsHandle,
    /// Certificate of the port for people and clients; without one, plain HTTP.
    pub certificates: Option<CertificateStore>,
    /// The first failed write to the disk, after which the store refuses all writes.
    pub store_failure: watch::Receiver<Option<StoreError>>,
}

/// See [`EdgeState`].
pub struct EdgeContext {
    /// The settings in force.
    pub config: Config,
    pub handles: EdgeHandles,
    /// The path of the edge in the supervision tree.
    pub edge_path: ActorPath,
    /// The addresses at which people and clients reach the node.
    pub address: NodeAddress,
    /// The accepted hosts and origins.
    pub neighbourhood: OriginPolicy,
    /// When the node started.
    pub started: Instant,
    /// Open and refused connections.
    pub connections: ConnectionCounts,
    /// Open connections of other nodes.
    pub peer_connections: ConnectionCounts,
    /// Requests of other nodes in progress.
    pub forwarded_requests: ForwardedRequests,
    /// Sends requests to other nodes.
    pub peers: PeerClient,
    /// The clients of Troupe's own authorization server.
    pub oauth_clients: Clients,
    /// Recent registrations of such clients.
    pub registrations: PerMinute,
    /// The memory budget of their requests. Anyone can send these, so they do not use [`Self::bodies`].
    pub oauth_bodies: SharedBudget,
    pub scim_reports: ScimReports,
    failed_sign_ins: PerMinute,
    live_clients: SharedBudget,
    has_been_ready: AtomicBool,
    /// The memory budget of request bodies.
    pub bodies: SharedBudget,
    /// See [`is_closed`](Self::is_closed).
    pub closed: ClosedFlag,
    /// Cancelled when the node begins to leave: it still responds while other nodes take over its work.
    pub leaving: CancellationToken,
    /// Cancelled when the node begins to stop; streams then end.
    pub stopping: CancellationToken,
}

impl std::ops::Deref for EdgeState {
    type Target = EdgeContext;

    fn deref(&self) -> &EdgeContext {
        &self.0
    }
}

impl std::ops::Deref for EdgeContext {
    type Target = EdgeHandles;

    fn deref(&self) -> &EdgeHandles {
        &self.handles
    }
}

impl EdgeState {
    /// The state for these settings.
    pub fn new(config: Config, handles: EdgeHandles, edge_path: ActorPath) -> Self {
        let edge = &config.edge;
        let certificates = handles.certificates.clone();
        let address = NodeAddress::new(config.public_url().as_ref(), edge.listen)
            .with_certificates(certificates.clone());
        let neighbourhood =
            OriginPolicy::new(edge.listen, &address, &edge.hosts_allowed, &edge.origins_allowed)
                .with_certificates(certificates);
        handles.upstreams.set_ui_url(address.url());
        let forwarded_requests = ForwardedRequests::default();
        forwarded_requests.register(&handles.cluster);
        let peers = PeerClient::new(handles.cluster.clone());
        let oauth_clients = Clients::new(handles.access.clone(), config.oauth.private_client_hosts.clone());
        let live_clients = SharedBudget::new(edge.live_clients_max.count());
        let state = Self(OpaqueArc::new(EdgeContext {
            config,
            handles,
            edge_path,
            address,
            neighbourhood,
            started: Instant::now(),
            connections: ConnectionCounts::default(),
            peer_connections: ConnectionCounts::default(),
            forwarded_requests,
            peers,
            oauth_clients,
            registrations: PerMinute::new(REGISTRATIONS_MAX, REGISTRATIONS_OF_ADDRESS_MAX),
            oauth_bodies: SharedBudget::new(OAUTH_BODIES_BYTES_MAX),
            scim_reports: ScimReports::default(),
            failed_sign_ins: PerMinute::new(FAILED_SIGN_INS_MAX, FAILED_SIGN_INS_MAX),
            live_clients,
            has_been_ready: AtomicBool::new(false),
            bodies: SharedBudget::new(BODIES_BYTES_MAX),
            closed: ClosedFlag::default(),
            leaving: CancellationToken::new(),
            stopping: CancellationToken::new(),
        }));
        serve_closing(&state);
        state
    }

    /// A weak reference, for parts that the state itself refers to.
    pub fn downgrade(&self) -> WeakEdgeState {
        WeakEdgeState(self.0.downgrade())
    }

    /// Whether the node can receive requests: it has started, is not stopping or out of date, and accepts writes.
    pub fn is_ready(&self) -> bool {
        self.unready_reason().is_none() && self.has_started()
    }

    /// Why a started node is not ready. The text is public, so it contains no path.
    pub fn unready_reason(&self) -> Option<&'static str> {
        if self.leaving.is_cancelled() || self.stopping.is_cancelled() || self.is_closed() {
            return Some("the node is stopping");
        }
        if self.cluster.is_out_of_date() {
            return Some(self.out_of_date_reason());
        }
        if self.cluster.cut().is_some() {
            return Some("the node cannot reach a part of the cluster; other nodes serve in its place");
        }
        self.store_failure.borrow().as_ref().map(|error| match error {
            StoreError::DiskFull { .. } => "the disk is full; the node restarts after space is freed",
            _ => "a write to the disk failed; the node is restarting",
        })
    }

    /// Why a node that is out of date refuses callers. Short enough for the close frame of a WebSocket.
    pub(crate) fn out_of_date_reason(&self) -> &'static str {
        if self.cluster.has_met_majority() {
            "the node has been cut off from the majority of its cluster for too long (cluster.isolation_ms_max)"
        } else {
            "the node has not reached the majority of its cluster since its start"
        }
    }

    /// Whether all parts have started, on a state that the cluster has agreed on. Later restarts of a part do not matter.
    pub fn has_started(&self) -> bool {
        // Called for every request.
        if self.has_been_ready.load(Ordering::Relaxed) {
            return true;
        }
        let has_state = self.cluster.membership().epoch > Epoch(0);
        let has_started = has_state && self.system.directory().all_started();
        self.has_been_ready.fetch_or(has_started, Ordering::Relaxed);
        has_started
    }

    /// Returns what `find` finds. During the start of this node, the search is repeated until all registered items have been
    /// read.
    pub async fn find<T>(&self, find: impl Fn() -> Option<T>) -> Result<T, MissingReason> {
        let deadline = self.work_deadline().earlier(Deadline::within(START_WAIT_MAX));
        loop {
            // In this order, items that are read in the meantime are found.
            let has_started = self.has_started();
            match find() {
                Some(found) => return Ok(found),
                None if has_started => return Err(MissingReason::Unknown),
                None if deadline.is_over() => return Err(MissingReason::NotReadYet),
                None => tokio::time::sleep(START_POLL_INTERVAL).await,
            }
        }
    }

    /// Waits, during the start of this node, until all registered items have been read.
    pub async fn started(&self) {
        // A server that is still missing then is reported as unknown.
        let _ = self.find(|| self.has_started().then_some(())).await;
    }

    /// Reserves a place for a live client, if one is free for this person.
    pub fn enter_live(&self, principal: &Principal) -> Option<BudgetShare> {
        let mut place = self.live_clients.share(BudgetHolder::of(Some(principal)));
        place.try_grow_to(1).then_some(place)
    }

    /// Number of live clients.
    pub fn live_clients(&self) -> usize {
        self.live_clients.used()
    }

    /// Starts an audit event. Call it before the action, so that the action is logged whatever becomes of the request.
    pub fn auditing(
        &self,
        caller: &Caller,
        action: impl Into<Cow<'static, str>>,
        subject: &str,
    ) -> AuditScope {
        AuditScope::begin(&self.audit_log, &caller.principal, action, subject)
    }

    /// Logs a completed action with its result.
    pub fn audit<T, E: Display>(&self, caller: &Caller, action: &str, subject: &str, outcome: &Result<T, E>) {
        self.auditing(caller, action.to_owned(), subject).ended(outcome);
    }

    /// Logs a failed sign-in, up to a number per minute.
    pub fn audit_failed_sign_in(
        &self,
        from: Option<SocketAddr>,
        by: Option<&Principal>,
        error: &impl Display,
    ) {
        if self.failed_sign_ins.admits(None, Instant::now()) {
            let subject = from.map_or_else(String::new, |from| from.ip().to_string());
            let event = NewAuditEvent::new(by.unwrap_or(&Principal::anonymous()), "session.open", subject);
            self.audit_log.record(event.refused(error));
        }
    }

    /// How long an actor may work on a request: its error must arrive before the request times out.
    pub fn work_deadline(&self) -> Deadline {
        Deadline::within(self.config.edge.request_timeout_ms.millis() * 9 / 10)
    }

    /// Logs a successful action.
    pub fn record(&self, principal: &Principal, action: &'static str, subject: &str) {
        self.audit_log
            .record(NewAuditEvent::new(principal, action, subject));
    }

    /// The principal of this key.
    pub fn authenticate_key(&self, presented: &str) -> Option<Arc<Principal>> {
        self.access.authenticate(presented)
    }

    /// Whether the credentials of a caller are still valid: a key may have been revoked, a user deactivated, or a token expired.
    /// A node that is out of date knows no caller.
    pub fn still_knows(&self, principal: &Principal) -> bool {
        self.access.still_knows(principal)
            && !self.cluster.is_out_of_date()
            && self.check_vouched(principal).is_ok()
    }

    /// Whether a caller still has its role: its credentials are valid, and the role of its user was not lowered.
    pub fn keeps_role(&self, principal: &Principal) -> bool {
        let policy = self.access.policy().load();
        let user = policy.caller(principal).user();
        let has_role = match principal.account {
            Some(_) => self.access.provider_accounts().account_keeps_role(principal),
            None => user.is_none_or(|user| principal.role <= user.role),
        };
        has_role && self.still_knows(principal)
    }

    /// The principal of a browser session. A session with an account is valid only while the settings of the account's
    /// authorization server stay the same.
    pub fn authenticate_session(&self, token: &str) -> Option<Principal> {
        let principal = self.access.authenticate_session(token)?;
        let stands = |account: &Account| self.issuers.stands_by(account);
        let is_good = principal.account.as_ref().is_none_or(stands);
        is_good.then_some(principal)
    }
}

/// See [`EdgeState::downgrade`].
#[derive(Clone)]
pub struct WeakEdgeState(Weak<EdgeContext>);

impl WeakEdgeState {
    /// The state, while the node runs.
    pub fn upgrade(&self) -> Option<EdgeState> {
        self.0.upgrade().map(|context| EdgeState(context.into()))
    }
}
