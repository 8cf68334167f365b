//! Starts and stops probers as the registry says, and passes on to them what connections tell.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use futures::stream::BoxStream;
use parking_lot::Mutex;
use serde_json::json;
use tokio::sync::{Semaphore, broadcast};
use tokio_stream::wrappers::BroadcastStream;
use troupe_cluster::ClusterHandle;
use troupe_cluster::shared_status::read_all;
use troupe_protocol::cluster::EntityKind;
use troupe_protocol::health::HealthStatus;
use troupe_protocol::server::{ServerName, Transport};
use troupe_protocol::time::Timestamp;
use troupe_registry::RegistryHandle;
use troupe_runtime::clock;
use troupe_runtime::{
    Actor, ActorError, ActorPath, ChildSpec, Context, Deadline, Mailbox, RestartIntensity, StartChildError,
    SupervisorHandle, SupervisorSpec, System,
};
use troupe_secrets::vault;
use troupe_store::{Store, TreeFeed};

use super::board::HealthTable;
use super::messages::{HealthError, HealthHandle, HealthSettings, ProberMessage, ReconcilerMessage};
use super::placed::{self, NewsReader, ProbersHost};
use super::prober::{Prober, ProberContext};
use super::reach::ProbeTransport;
use crate::upstream::{UpstreamEvent, UpstreamsHandle};

/// How many messages wait for the reconciler, and for a prober.
const RECONCILER_MESSAGES_MAX: u32 = 4_096;
const PROBER_MESSAGES_MAX: u32 = 128;
/// How many servers are probed at once.
const PROBES_AT_ONCE_MAX: usize = 16;
/// Over how long the first probes are spread, for each enabled server.
const SPREAD_PER_SERVER: Duration = Duration::from_millis(20);
/// How long the start or stop of a prober may take.
const CHILD_TIMEOUT: Duration = Duration::from_secs(5);
/// Even without a word from the registry it is compared with what runs this often.
const RECONCILE_INTERVAL: Duration = Duration::from_secs(60);

/// How long a changed secret may take to reach the node that runs the server.
const SECRET_PROPAGATION_DELAY: Duration = Duration::from_secs(1);

/// Yields an item for each change of a secret.
pub(super) type SecretChanges = Arc<dyn Fn() -> BoxStream<'static, ()> + Send + Sync>;

/// The enabled servers and their transports.
pub(super) type EnabledServers = BTreeMap<ServerName, Option<Transport>>;

/// The reconciler's source of registered servers. A trait, so that tests need no store.
pub(super) trait ProbedServers: Send + Sync + 'static {
    fn enabled(&self) -> EnabledServers;
    /// Whether a server is registered, enabled or not.
    fn contains(&self, name: &ServerName) -> bool;
    /// When a restart of the server was last requested.
    fn restarted_at(&self, _name: &ServerName) -> Option<Timestamp> {
        None
    }
    /// A word for each change, and for changes that were missed.
    fn changes(&self) -> BoxStream<'static, ()>;
}

impl ProbedServers for RegistryHandle {
    fn enabled(&self) -> EnabledServers {
        let view = self.view();
        view.enabled()
            .map(|entry| (entry.name.clone(), entry.operation.transport.clone()))
            .collect()
    }

    fn contains(&self, name: &ServerName) -> bool {
        self.view().get(name.as_str()).is_some()
    }

    fn restarted_at(&self, name: &ServerName) -> Option<Timestamp> {
        self.view().get(name.as_str())?.operation.restarted_at
    }

    fn changes(&self) -> BoxStream<'static, ()> {
        // A missed event is a change, too: the view has the current state.
        BroadcastStream::new(self.subscribe()).map(|_| ()).boxed()
    }
}

/// Health under a supervisor at `path`, and its handle.
pub fn child(
    system: &System,
    path: ActorPath,
    settings: HealthSettings,
    store: &Store,
    registry: RegistryHandle,
    upstreams: UpstreamsHandle,
    cluster: ClusterHandle,
) -> (ChildSpec, HealthHandle) {
    let events = upstreams.clone();
    let store = store.clone();
    let parts = HealthDependencies {
        settings,
        servers: Arc::new(registry),
        reach: Arc::new(upstreams.clone()),
        connections: Arc::new(move || events.subscribe()),
        secrets: Arc::new(move || {
            let feed = store.follow(vault::TREES);
            let next = |mut feed: TreeFeed| async move { feed.next().await.map(|_| ((), feed)) };
            futures::stream::unfold(feed, next).boxed()
        }),
        now: || clock::now(),
        cluster: cluster.clone(),
    };
    let (spec, reconciler, board) = build(system, path, parts);
    (spec, HealthHandle::new(reconciler, board, upstreams, cluster))
}

/// What the family is made of.
pub(super) struct HealthDependencies {
    pub settings: HealthSettings,
    pub servers: Arc<dyn ProbedServers>,
    pub reach: Arc<dyn ProbeTransport>,
    pub connections: Arc<dyn Fn() -> broadcast::Receiver<UpstreamEvent> + Send + Sync>,
    pub secrets: SecretChanges,
    pub now: fn() -> Timestamp,
    pub cluster: ClusterHandle,
}

pub(super) fn build(
    system: &System,
    path: ActorPath,
    parts: HealthDependencies,
) -> (ChildSpec, Mailbox<ReconcilerMessage>, Arc<HealthTable>) {
    let board = Arc::new(HealthTable::new(parts.now));
    let mailbox = Mailbox::new(system, path.child(".keeper"), RECONCILER_MESSAGES_MAX);
    // Misfortunes of a prober say nothing about the node.
    let probers = SupervisorSpec::new(system, path.child("probers")).intensity(RestartIntensity::UNLIMITED);
    let ground = Arc::new(ProberContext {
        board: Arc::clone(&board),
        reach: parts.reach,
        settings: parts.settings,
        probes: Arc::new(Semaphore::new(PROBES_AT_ONCE_MAX)),
    });
    let system = system.clone();
    let supervisor = probers.handle();
    let running = RunningProbers::default();
    let servers = parts.servers;
    let connections = parts.connections;
    let cluster = parts.cluster;
    let secrets = parts.secrets;
    let host = ProbersHost {
        reconciler: mailbox.clone(),
        running: Arc::clone(&running),
    };
    cluster.host(EntityKind::Prober, Arc::new(host));
    board.news.serve(&cluster, placed::RPC);
    let of_reconciler = system.clone();
    let factory = move || ProberReconciler {
        system: of_reconciler.clone(),
        supervisor: supervisor.clone(),
        ground: Arc::clone(&ground),
        servers: Arc::clone(&servers),
        connections: Arc::clone(&connections),
        secrets: Arc::clone(&secrets),
        running: Arc::clone(&running),
        cluster: cluster.clone(),
    };
    let family = SupervisorSpec::new(&system, path)
        .child(ChildSpec::supervisor(probers))
        .child(ChildSpec::actor(mailbox.clone(), factory));
    (ChildSpec::supervisor(family), mailbox, board)
}

/// A prober that runs, and the transport and the restart of its server that it knows of.
pub(super) struct RunningProber {
    mailbox: Mailbox<ProberMessage>,
    transport: Option<Transport>,
    restarted_at: Option<Timestamp>,
}

/// The probers that run on this node.
pub(super) type RunningProbers = Arc<Mutex<BTreeMap<ServerName, RunningProber>>>;

/// Starts and stops probers.
pub(super) struct ProberReconciler {
    system: System,
    supervisor: SupervisorHandle,
    ground: Arc<ProberContext>,
    servers: Arc<dyn ProbedServers>,
    connections: Arc<dyn Fn() -> broadcast::Receiver<UpstreamEvent> + Send + Sync>,
    secrets: SecretChanges,
    /// Outlives the reconciler, as the probers do.
    running: RunningProbers,
    cluster: ClusterHandle,
}

impl Actor for ProberReconciler {
    type Message = ReconcilerMessage;
    const KIND: &'static str = "health";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        let mailbox = ctx.mailbox().clone();
        let mut changes = self.servers.changes();
        ctx.spawn("follow the registry", async move {
            loop {
                let _ = tokio::time::timeout(RECONCILE_INTERVAL, changes.next()).await;
                if mailbox.tell(ReconcilerMessage::RegistryChanged).is_err() {
                    // The reconciler reads the registry again after the pause.
                    tokio::time::sleep(CHILD_TIMEOUT).await;
                }
            }
        });
        let mailbox = ctx.mailbox().clone();
        let mut epochs = self.cluster.epochs();
        ctx.spawn("follow the cluster", async move {
            while epochs.changed().await.is_ok() {
                // A full mailbox means that it will look soon.
                let _ = mailbox.tell(ReconcilerMessage::RegistryChanged);
            }
        });
        let reader = NewsReader {
            board: Arc::clone(&self.ground.board),
            running: Arc::clone(&self.running),
        };
        ctx.spawn(
            "listen to other nodes",
            read_all(self.cluster.clone(), placed::RPC, Arc::new(reader)),
        );
        let mailbox = ctx.mailbox().clone();
        let mut events = (self.connections)();
        ctx.spawn("follow connections", async move {
            loop {
                let message = match events.recv().await {
                    Ok(event) => ReconcilerMessage::Connection(event),
                    Err(broadcast::error::RecvError::Lagged(_)) => ReconcilerMessage::ConnectionsUnknown,
                    Err(broadcast::error::RecvError::Closed) => return,
                };
                // A refusal is on record as a dead letter; the next probe sees the same.
                let _ = mailbox.tell(message);
            }
        });
        let mailbox = ctx.mailbox().clone();
        let mut secrets = (self.secrets)();
        ctx.spawn("follow the secrets", async move {
            while secrets.next().await.is_some() {
                // A refusal is on record as a dead letter; the next probe finds the secret.
                let _ = mailbox.tell(ReconcilerMessage::SecretsChanged);
            }
        });
        self.reconcile().await;
        Ok(())
    }

    async fn handle(&mut self, message: ReconcilerMessage, ctx: &Context<Self>) -> Result<(), ActorError> {
        match message {
            ReconcilerMessage::RegistryChanged => self.reconcile().await,
            ReconcilerMessage::Settle(reply) => {
                self.reconcile().await;
                reply.send(());
            }
            ReconcilerMessage::Connection(event) => self.pass_on(event),
            ReconcilerMessage::ConnectionsUnknown => {
                let running = self.running.lock();
                running
                    .values()
                    .for_each(|runs| drop(runs.mailbox.tell(ProberMessage::Stirred)));
            }
            ReconcilerMessage::SecretsChanged => {
                self.probe_offline_with_secrets();
                ctx.send_after(SECRET_PROPAGATION_DELAY, ReconcilerMessage::SecretsSettled);
            }
            ReconcilerMessage::SecretsSettled => self.probe_offline_with_secrets(),
            ReconcilerMessage::FindProber { name, reply } => reply.send(self.find_prober(name).await),
        }
        Ok(())
    }

    fn snapshot(&self) -> serde_json::Value {
        json!({
            "probers": self.running.lock().len(),
            "known": self.ground.board.names().len(),
            "probe_interval_ms": self.ground.settings.probe_interval.as_millis() as u64,
            "probes_free": self.ground.probes.available_permits(),
        })
    }
}

impl ProberReconciler {
    /// Starts missing probers and stops unneeded ones. Idempotent.
    async fn reconcile(&mut self) {
        let enabled = self.servers.enabled();
        let mut wanted = enabled.clone();
        wanted.retain(|name, _| {
            let runs = || self.running.lock().contains_key(name);
            placed::is_here(&self.cluster, name) || (placed::is_undecided(&self.cluster, name) && runs())
        });
        let unwanted: Vec<ServerName> = self
            .running
            .lock()
            .keys()
            .filter(|name| !wanted.contains_key(*name))
            .cloned()
            .collect();
        for name in unwanted {
            self.stop(&name).await;
        }
        let spread = (SPREAD_PER_SERVER * u32::try_from(wanted.len()).unwrap_or(u32::MAX))
            .min(self.ground.settings.probe_interval);
        for (name, transport) in &wanted {
            let restarted_at = self.servers.restarted_at(name);
            let known = self
                .running
                .lock()
                .get(name)
                .map(|runs| runs.transport == *transport && runs.restarted_at == restarted_at);
            match known {
                None => {
                    self.start(name, transport.clone(), spread.mul_f64(fastrand::f64()))
                        .await
                }
                Some(false) => self.reconfigure(name, transport.clone()),
                Some(true) => {}
            }
        }
        for name in self.ground.board.names() {
            if enabled.contains_key(&name) {
                continue;
            }
            if !self.servers.contains(&name) {
                self.ground.board.remove(&name);
            } else if self
                .ground
                .board
                .report(&name)
                .is_some_and(|report| report.status != HealthStatus::Disabled)
            {
                self.ground.board.disable(&name);
            }
        }
        for name in enabled.keys().filter(|name| !wanted.contains_key(*name)) {
            self.ground.board.expect(name);
        }
    }

    async fn start(&self, name: &ServerName, transport: Option<Transport>, first_probe_after: Duration) {
        let path = self.supervisor.path().child(name);
        let mailbox = Mailbox::new(&self.system, path, PROBER_MESSAGES_MAX);
        let of_prober = name.clone();
        let ground = Arc::clone(&self.ground);
        let spec = ChildSpec::actor(mailbox.clone(), move || {
            Prober::new(of_prober.clone(), Arc::clone(&ground), first_probe_after)
        });
        match self
            .supervisor
            .start_child(spec, Deadline::within(CHILD_TIMEOUT))
            .await
        {
            Ok(()) => {
                let runs = RunningProber {
                    mailbox,
                    transport,
                    restarted_at: self.servers.restarted_at(name),
                };
                self.running.lock().insert(name.clone(), runs);
            }
            Err(StartChildError::AlreadyRunning(_)) => {
                // The reply to a stop was lost; the next reconciliation starts the prober again.
                let path = self.supervisor.path().child(name);
                let _ = self
                    .supervisor
                    .stop_child(&path, Deadline::within(CHILD_TIMEOUT))
                    .await;
            }
            Err(error) => {
                tracing::warn!(server = %name, %error, "cannot start the health checks of a server; trying again later")
            }
        }
    }

    async fn stop(&self, name: &ServerName) {
        let path = self.supervisor.path().child(name);
        match self
            .supervisor
            .stop_child(&path, Deadline::within(CHILD_TIMEOUT))
            .await
        {
            Ok(_) => {
                self.running.lock().remove(name);
            }
            Err(error) => {
                tracing::warn!(server = %name, %error, "cannot stop the health checks of a server; trying again later");
            }
        }
    }

    fn reconfigure(&self, name: &ServerName, transport: Option<Transport>) {
        if let Some(runs) = self.running.lock().get_mut(name)
            && runs.mailbox.tell(ProberMessage::Reconfigured).is_ok()
        {
            runs.transport = transport;
            runs.restarted_at = self.servers.restarted_at(name);
        }
    }

    fn pass_on(&self, event: UpstreamEvent) {
        let (server, message) = match event {
            UpstreamEvent::Up { server, .. } | UpstreamEvent::ListChanged { server, .. } => {
                (server, ProberMessage::Stirred)
            }
            UpstreamEvent::Down { server, reason } => (server, ProberMessage::Lost { reason }),
            UpstreamEvent::ResourceUpdated { .. } => return,
        };
        if let Some(runs) = self.running.lock().get(&server) {
            // A full mailbox means that it is looking already.
            let _ = runs.mailbox.tell(message);
        }
    }

    /// Has the offline servers that refer to secrets probed at once: the secret that changed may be what they lacked.
    fn probe_offline_with_secrets(&self) {
        for (name, runs) in self.running.lock().iter() {
            let mut templates = runs.transport.iter().flat_map(Transport::templates);
            let report = self.ground.board.report(name);
            if report.is_some_and(|report| report.has_outage())
                && templates.any(|(_, template)| !template.secrets().is_empty())
            {
                // A full mailbox means that it is looking already.
                let _ = runs.mailbox.tell(ProberMessage::Stirred);
            }
        }
    }

    async fn find_prober(&mut self, name: ServerName) -> Result<Mailbox<ProberMessage>, HealthError> {
        // Probers of servers that were enabled, changed or restarted a moment ago start again first.
        self.reconcile().await;
        let mailbox = self.running.lock().get(&name).map(|runs| runs.mailbox.clone());
        mailbox.ok_or_else(|| {
            if self.servers.contains(&name) {
                HealthError::Disabled(name)
            } else {
                HealthError::NotFound(name)
            }
        })
    }
}

#[cfg(test)]
mod tests;
