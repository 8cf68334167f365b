//! Messages to probers and their reconciler, and the handle for reading the health of servers.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{Semaphore, broadcast};
use troupe_cluster::{ActorLocation, ClusterHandle};
use troupe_outbound::{ConnectOptions, UpstreamError};
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::failure::{Failure, FailureRemedy};
use troupe_protocol::health::{HealthEvent, HealthHistory, HealthReport, HealthStatus, TestReport};
use troupe_protocol::server::{ServerName, Transport};
use troupe_protocol::upstream::{ServerInfo, UpstreamInfo};
use troupe_registry::HealthByServer;
use troupe_runtime::{AskError, Deadline, Mailbox, Reply};

use super::board::HealthTable;
use super::placed;
use super::reach::{ProbeFailure, ProbeSuccess};
use crate::upstream::{UpstreamEvent, UpstreamsHandle};

/// How long a connection test waits for others to end.
const TEST_QUEUE_TIMEOUT: Duration = Duration::from_secs(60);
/// How many connections are tested at once before they are saved.
const TESTS_AT_ONCE_MAX: usize = 4;
/// How many lines of a tested server's log are reported.
const LOG_TAIL_LINES_MAX: usize = 50;

/// How servers are probed.
#[derive(Debug, Clone)]
pub struct HealthSettings {
    /// The time between two probes of a server, give or take a tenth.
    pub probe_interval: Duration,
    /// How long a probe may take. It first waits as long for a start of the server.
    pub probe_timeout: Duration,
    /// From which round-trip time on an answer is slow.
    pub slow_from: Duration,
}

impl Default for HealthSettings {
    fn default() -> Self {
        Self {
            probe_interval: Duration::from_secs(30),
            probe_timeout: Duration::from_secs(10),
            slow_from: Duration::from_secs(2),
        }
    }
}

/// Messages to the prober of one server.
#[derive(Debug, strum::IntoStaticStr)]
pub(super) enum ProberMessage {
    /// The time for a probe has come. Timers that were replaced carry an old number.
    ProbeDue { timer: u64 },
    /// Probe at once, and answer with what came out.
    ProbeNow { reply: Reply<Arc<HealthReport>> },
    /// A probe has ended.
    Probed {
        outcome: Box<Result<ProbeSuccess, ProbeFailure>>,
    },
    /// The connection says that it is up, or that a list has changed.
    Stirred,
    /// The connection was lost.
    Lost { reason: Box<Failure> },
    /// The server is reached in another way from now on: nothing is known of it.
    Reconfigured,
}

/// Messages to the reconciler of the probers.
#[derive(Debug, strum::IntoStaticStr)]
pub(super) enum ReconcilerMessage {
    /// The registry has changed.
    RegistryChanged,
    /// What this node probes may have changed: answered when nothing is probed that is not its business.
    Settle(Reply<()>),
    /// Something happened to a connection.
    Connection(UpstreamEvent),
    /// Events of connections were missed: look at all servers.
    ConnectionsUnknown,
    /// A secret was set or removed.
    SecretsChanged,
    /// The change of a secret has reached all nodes.
    SecretsSettled,
    /// Who probes this server?
    FindProber {
        name: ServerName,
        reply: Reply<Result<Mailbox<ProberMessage>, HealthError>>,
    },
}

/// Why a server was not probed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum HealthError {
    /// It is not registered.
    #[error("server {0} is not registered; see `troupe server list`")]
    NotFound(ServerName),
    #[error("server {0} is disabled; enable the server with `troupe server enable {0}`")]
    Disabled(ServerName),
    /// The node that probes it answered with an error, or none could be asked.
    #[error("{detail}")]
    Elsewhere { code: Code, detail: String },
    /// The prober did not answer.
    #[error(transparent)]
    Unavailable(#[from] AskError),
}

impl Coded for HealthError {
    fn code(&self) -> Code {
        match self {
            Self::NotFound(_) => Code::ServerNotFound,
            Self::Disabled(_) => Code::ServerDisabled,
            Self::Elsewhere { code, .. } => *code,
            Self::Unavailable(error) => error.code(),
        }
    }
}

/// Tells how servers fare. Cheap to clone.
#[derive(Clone)]
pub struct HealthHandle {
    pub(super) reconciler: Mailbox<ReconcilerMessage>,
    pub(super) board: Arc<HealthTable>,
    pub(super) upstreams: UpstreamsHandle,
    pub(super) cluster: ClusterHandle,
    pub(super) tests: Arc<Semaphore>,
}

impl std::fmt::Debug for HealthHandle {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "HealthHandle({})", self.reconciler.path())
    }
}

impl HealthHandle {
    pub(super) fn new(
        reconciler: Mailbox<ReconcilerMessage>,
        board: Arc<HealthTable>,
        upstreams: UpstreamsHandle,
        cluster: ClusterHandle,
    ) -> Self {
        Self {
            reconciler,
            board,
            upstreams,
            cluster,
            tests: Arc::new(Semaphore::new(TESTS_AT_ONCE_MAX)),
        }
    }

    /// How all enabled servers fare, and those that were enabled before. While this node has no majority, servers whose
    /// node is lost are offline.
    pub fn view(&self) -> Arc<HealthByServer> {
        let view = self.board.view();
        let lost = self.cluster.lost_members();
        if lost.is_empty() {
            return view;
        }
        let runs_nowhere = |name: &ServerName| match self.upstreams.locate(name) {
            Some(ActorLocation::At(node, _)) => lost.contains(&node),
            Some(ActorLocation::Nowhere(_)) => true,
            Some(ActorLocation::Here(_)) | None => false,
        };
        let shown = view.iter().map(|(name, report)| {
            let report = if runs_nowhere(name) {
                Arc::new(without_majority(report))
            } else {
                Arc::clone(report)
            };
            (name.clone(), report)
        });
        Arc::new(shown.collect())
    }

    /// The health of a server; nothing before it was first enabled.
    pub fn report(&self, name: &ServerName) -> Option<Arc<HealthReport>> {
        self.board.report(name)
    }

    /// How a server fared in the last 24 hours.
    pub fn history(&self, name: &ServerName) -> HealthHistory {
        self.board.history(name)
    }

    /// Hears of every probe and change of status from now on. Who misses some reads the view again.
    pub fn subscribe(&self) -> broadcast::Receiver<HealthEvent> {
        self.board.subscribe()
    }

    /// Probes a server at once.
    ///
    /// # Errors
    /// When it is not registered or disabled, or no answer came before the deadline. That the server itself does not
    /// answer is no error but a report.
    pub async fn probe(
        &self,
        name: &ServerName,
        deadline: Deadline,
    ) -> Result<Arc<HealthReport>, HealthError> {
        if !placed::is_here(&self.cluster, name) {
            return placed::probe_elsewhere(&self.cluster, name, deadline).await;
        }
        placed::probe_here(&self.reconciler, name.clone(), deadline).await
    }

    /// Connects to a server that is not registered (yet), asks what it offers, and disconnects. Without a start timeout, the
    /// node's default counts.
    pub async fn test(
        &self,
        transport: &Transport,
        options: ConnectOptions,
        start_timeout: Option<Duration>,
    ) -> TestReport {
        let permit = tokio::time::timeout(TEST_QUEUE_TIMEOUT, self.tests.acquire()).await;
        if !matches!(permit, Ok(Ok(_))) {
            let failure = "too many connection tests are running; retry later".into();
            return TestReport::default().with_failure(failure, Code::TooManyRequests);
        }
        let Ok(name) = ServerName::new("test") else {
            return TestReport::default();
        };
        // As a health check, the test has no person's account, so a server that asks for one has answered rightly.
        let needs_account = !transport.account_values().is_empty();
        let transport = transport.without_account_values();
        let trial = self
            .upstreams
            .tester()
            .try_out(&name, &transport, options, start_timeout)
            .await;
        let log = trial
            .log
            .iter()
            .rev()
            .take(LOG_TAIL_LINES_MAX)
            .rev()
            .map(|line| line.text.clone());
        let report = TestReport {
            latency_ms: Some(trial.connected_within.as_secs_f64() * 1_000.0),
            log_tail: log.collect(),
            ..TestReport::default()
        };
        match trial.outcome {
            Ok((info, tools)) => TestReport {
                ok: true,
                era: Some(info.era),
                protocol_version: Some(info.protocol_version.clone()),
                server_info: Some(implementation(&info)),
                tools_count: Some(u32::try_from(tools.len()).unwrap_or(u32::MAX)),
                ..report
            },
            Err(_) if needs_account && trial.is_unauthorized => TestReport { ok: true, ..report },
            Err(error) if trial.path_use == crate::upstream::PathUse::Unknown => {
                let context =
                    "not tested: a test cannot change the allowed paths, which the server may need to";
                report.with_failure(of_unregistered(&error).with_context(context), error.code())
            }
            Err(error) => report.with_failure(of_unregistered(&error), error.code()),
        }
    }
}

/// The error of a server that has no name and no page yet.
fn of_unregistered(error: &UpstreamError) -> Failure {
    let mut failure = match error {
        UpstreamError::Unreachable { reason, .. } | UpstreamError::Secret { reason, .. } => {
            reason.clone().with_context("cannot connect to the server")
        }
        UpstreamError::Rejected { method, reason, .. } => reason
            .clone()
            .with_context(format!("the server rejected {method}")),
        UpstreamError::NeedsLogin(_) => Failure::described("the server requires a login")
            .with_advice("Add the server, then log in on its page"),
        error => error.to_failure(),
    };
    for remedy in &mut failure.remedies {
        if *remedy == FailureRemedy::SetUrl {
            *remedy = FailureRemedy::advice("if the server has moved, use this URL");
        }
    }
    failure
}

/// The report of a server that no node can run for this one. One that was offline before keeps its reason.
fn without_majority(report: &HealthReport) -> HealthReport {
    let mut shown = report.clone();
    if !matches!(report.status, HealthStatus::Offline | HealthStatus::Disabled) {
        shown.status = HealthStatus::Offline;
        shown.since = None;
        shown.failures_in_a_row = report.failures_in_a_row.max(1);
        let failure = "the server is not available, because this node cannot reach a majority of the cluster";
        shown.set_last_failure(failure.into(), Some(Code::NoQuorum), None);
    }
    shown
}

/// A server's own name and version, as `everything 1.0.0`.
pub(super) fn implementation(info: &UpstreamInfo) -> String {
    let ServerInfo { name, version, .. } = &info.server_info;
    format!("{name} {version}").trim().to_owned()
}

/// What a server offers, as it declared it: `tools`, `resources`, `prompts`, …
pub(super) fn capabilities(info: &UpstreamInfo) -> Vec<String> {
    let declared = info.capabilities.as_object().into_iter().flatten();
    declared
        .filter(|(_, value)| !value.is_null())
        .map(|(name, _)| name.clone())
        .collect()
}
