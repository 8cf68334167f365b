//! Each node's loop: does for each unit what its placement asks of this node. `resting` has the shares that a round leaves out.

mod resting;

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use tokio::time::Instant;
use troupe_protocol::cluster::Placement;
use troupe_protocol::cluster::PlacementUnit;
use troupe_protocol::server::ServerEntry;
use troupe_runtime::Deadline;
use troupe_runtime::Ticker;

use crate::context::{InstalledAhead, PlacementContext};
use crate::error::PlacementError;
use crate::home::divide::divide_homes;
use crate::home::publish::PublishTime;
use resting::RestingShares;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
const CLEANUP_INTERVAL: Duration = Duration::from_secs(5);
const INSTALL_AGAIN_AFTER: Duration = Duration::from_secs(60);
const START_TIMEOUT: Duration = Duration::from_secs(60);

/// One of each kind runs at a time for a unit.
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
    let mut resting = RestingShares::new(&shared);
    loop {
        tokio::select! {
            Some((name, task, has_failed)) = running.next() => {
                if has_failed {
                    resting.wake(&name);
                }
                begun.remove(&(name, task));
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
        resting.begin_round(&membership);
        for (key, placement) in membership.placements.iter() {
            let Ok(name) = key.parse::<PlacementUnit>() else {
                continue;
            };
            let Some(entry) = registry.entry(name.server.as_str()) else {
                continue;
            };
            if name.share.is_some() && resting.is_resting(&shared, &name, entry, placement) {
                continue;
            }
            for task in shared.reconciler().tasks(&name, entry, placement, tidies) {
                // All units of a server use the same packages.
                let name = match task {
                    ReconcileTask::Install => PlacementUnit::first(&name.server),
                    _ => name.clone(),
                };
                if begun.insert((name.clone(), task.clone())) {
                    running.push(shared.reconciler().carry_out(name, task));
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
    fn tasks(
        self,
        name: &PlacementUnit,
        entry: &ServerEntry,
        placement: &Placement,
        tidies: bool,
    ) -> Vec<ReconcileTask> {
        let operation = &entry.operation;
        let has_homes = operation.sandbox.is_some() || name.share.is_some();
        let mut tasks = Vec::new();
        if placement
            .moving
            .as_ref()
            .is_some_and(|moving| moving.to == self.context.own)
        {
            tasks.push(ReconcileTask::MoveHere);
        } else if placement.nodes.contains(&self.context.own) && self.context.is_here(name) {
            tasks.push(ReconcileTask::HoldFiles);
            if has_homes {
                tasks.extend(
                    self.context
                        .copier()
                        .homes_to_copy(name)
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
        if tidies && has_homes {
            tasks.push(ReconcileTask::Tidy);
        }
        tasks
    }

    /// Returns the task, and whether it has failed.
    async fn carry_out(
        self,
        name: PlacementUnit,
        task: ReconcileTask,
    ) -> (PlacementUnit, ReconcileTask, bool) {
        let done = match &task {
            ReconcileTask::HoldFiles => self.hold_files(&name).await,
            ReconcileTask::CopyHome(home) => self.context.copier().copy_home(&name, home).await,
            ReconcileTask::StartReplica => {
                let started = self
                    .context
                    .upstreams
                    .local_servers()
                    .start_here(&name.server, Deadline::within(START_TIMEOUT))
                    .await;
                started.map_err(|error| PlacementError::Start(error.to_string()))
            }
            ReconcileTask::MoveHere => self.context.mover().move_here(&name).await,
            ReconcileTask::Install => self.install_ahead(&name).await,
            ReconcileTask::Tidy => self.context.handover().tidy(&name).await,
        };
        // The next look tries again; what lasts becomes a warning.
        if let Err(error) = &done {
            tracing::debug!(server = %name, ?task, %error, "cannot look after a server yet");
        }
        (name, task, done.is_err())
    }

    async fn hold_files(self, name: &PlacementUnit) -> Result<(), PlacementError> {
        self.context.acquirer().acquire(name).await?;
        divide_homes(self.context, name).await?;
        self.context.upstreams.local_servers().check_writes(name).await;
        self.context.acquirer().forget_declared_caches(name).await?;
        self.context
            .copier()
            .publish_copy(name, PublishTime::WhenDue)
            .await?;
        self.context.answers().recover(name).await
    }

    /// Installs a server's packages before they are needed.
    async fn install_ahead(self, name: &PlacementUnit) -> Result<(), PlacementError> {
        let Some(entry) = self.context.registry.view().get(name.server.as_str()) else {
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
        let installed = self.context.upstreams.packages().install(&name.server).await;
        let again_at = installed.is_err().then(|| Instant::now() + INSTALL_AGAIN_AFTER);
        *local.installed.lock() = Some(InstalledAhead {
            revision: entry.revision,
            had_lock,
            again_at,
        });
        installed.map_err(|error| PlacementError::Start(error.code().to_string()))
    }
}
