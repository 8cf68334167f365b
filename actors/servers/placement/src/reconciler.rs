//! Each node's loop: does for each server what its placement asks of this node.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use tokio::time::Instant;
use troupe_protocol::cluster::Placement;
use troupe_protocol::server::{ServerEntry, ServerName};
use troupe_runtime::Deadline;
use troupe_runtime::Ticker;

use crate::context::{InstalledAhead, PlacementContext};
use crate::error::PlacementError;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
const CLEANUP_INTERVAL: Duration = Duration::from_secs(5);
const INSTALL_AGAIN_AFTER: Duration = Duration::from_secs(60);
const START_TIMEOUT: Duration = Duration::from_secs(60);

/// One of each kind runs at a time for a server.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
enum ReconcileTask {
    /// Claims the files of a server that runs here, and records their copy.
    HoldFiles,
    CopyHome(String),
    /// Only one replica is started by health checks.
    StartReplica,
    MoveHere,
    Install,
    Tidy,
}

/// Never returns.
pub(crate) async fn run(shared: Arc<PlacementContext>) {
    let mut epochs = shared.cluster.epochs();
    let mut ticks = Ticker::immediate(POLL_INTERVAL);
    let mut running = FuturesUnordered::new();
    let mut begun = HashSet::new();
    let mut tidy_at = Instant::now();
    loop {
        tokio::select! {
            Some(done) = running.next() => {
                begun.remove(&done);
                continue;
            }
            Ok(()) = epochs.changed() => {}
            _ = ticks.tick() => {}
        }
        if !shared.cluster.holds_lease() {
            continue;
        }
        let tidies = Instant::now() >= tidy_at;
        if tidies {
            tidy_at = Instant::now() + CLEANUP_INTERVAL;
            shared.forget_removed_servers();
        }
        let membership = shared.cluster.membership();
        let registry = shared.registry.view();
        for (server, placement) in membership.placements.iter() {
            let Some(entry) = registry.entry(server) else {
                continue;
            };
            for task in shared.reconciler().tasks(entry, placement, tidies) {
                if begun.insert((entry.name.clone(), task.clone())) {
                    running.push(shared.reconciler().carry_out(entry.name.clone(), task));
                }
            }
        }
    }
}

/// Finds and performs the tasks of this node.
#[derive(Clone, Copy)]
pub(crate) struct LocalReconciler<'a> {
    pub context: &'a PlacementContext,
}

impl LocalReconciler<'_> {
    fn tasks(self, entry: &ServerEntry, placement: &Placement, tidies: bool) -> Vec<ReconcileTask> {
        let operation = &entry.operation;
        let mut tasks = Vec::new();
        if placement
            .moving
            .as_ref()
            .is_some_and(|moving| moving.to == self.context.own)
        {
            tasks.push(ReconcileTask::MoveHere);
        } else if placement.nodes.contains(&self.context.own) && self.context.is_here(&entry.name) {
            tasks.push(ReconcileTask::HoldFiles);
            if operation.sandbox.is_some() {
                tasks.extend(
                    self.context
                        .copier()
                        .homes_to_copy(&entry.name)
                        .into_iter()
                        .map(ReconcileTask::CopyHome),
                );
            }
            if operation.stateless
                && operation.enabled
                && !self
                    .context
                    .upstreams
                    .local_servers()
                    .is_started_here(&entry.name)
            {
                tasks.push(ReconcileTask::StartReplica);
            }
        } else if placement.second == Some(self.context.own) && operation.enabled {
            tasks.push(ReconcileTask::Install);
        }
        if tidies && operation.sandbox.is_some() {
            tasks.push(ReconcileTask::Tidy);
        }
        tasks
    }

    async fn carry_out(self, name: ServerName, task: ReconcileTask) -> (ServerName, ReconcileTask) {
        let done = match &task {
            ReconcileTask::HoldFiles => self.hold_files(&name).await,
            ReconcileTask::CopyHome(home) => self.context.copier().copy_home(&name, home).await,
            ReconcileTask::StartReplica => {
                let started = self
                    .context
                    .upstreams
                    .local_servers()
                    .start_here(&name, Deadline::within(START_TIMEOUT))
                    .await;
                started.map_err(|error| PlacementError::Start(error.to_string()))
            }
            ReconcileTask::MoveHere => self.context.mover().move_here(&name).await,
            ReconcileTask::Install => self.install_ahead(&name).await,
            ReconcileTask::Tidy => self.context.handover().tidy(&name).await,
        };
        // The next look tries again; what lasts becomes a warning.
        if let Err(error) = done {
            tracing::debug!(server = %name, ?task, %error, "cannot look after a server yet");
        }
        (name, task)
    }

    async fn hold_files(self, name: &ServerName) -> Result<(), PlacementError> {
        self.context.acquirer().acquire(name).await?;
        self.context.upstreams.local_servers().check_writes(name).await;
        self.context.copier().publish_copy(name).await
    }

    /// Installs a server's packages before they are needed.
    async fn install_ahead(self, name: &ServerName) -> Result<(), PlacementError> {
        let Some(entry) = self.context.registry.view().get(name.as_str()) else {
            return Ok(());
        };
        let local = self.context.local(name);
        let has_lock = || self.context.registry.installed_package(&entry).is_some();
        let is_done = |last: InstalledAhead| {
            last.revision == entry.revision
                && last.again_at.is_none_or(|at| Instant::now() < at)
                && (last.had_lock || !has_lock())
        };
        if local.installed.lock().is_some_and(is_done) {
            return Ok(());
        }
        let _turn = self.context.installing.acquire().await;
        let had_lock = has_lock();
        let installed = self.context.upstreams.packages().install(name).await;
        let again_at = installed.is_err().then(|| Instant::now() + INSTALL_AGAIN_AFTER);
        *local.installed.lock() = Some(InstalledAhead {
            revision: entry.revision,
            had_lock,
            again_at,
        });
        installed.map_err(|error| PlacementError::Start(error.code().to_string()))
    }
}
