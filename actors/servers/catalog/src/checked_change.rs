//! Gives a working server another command or URL, and takes that back if the server does not start.
//!
//! The node does this, and not the client, because the change deletes the secrets of the former command or URL.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep};
use troupe_connections::health::HealthHandle;
use troupe_protocol::cluster::PlacementUnit;
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::health::HealthStatus;
use troupe_protocol::server::{ServerEntry, ServerName, ServerPatch, Transport};
use troupe_protocol::time::Timestamp;
use troupe_registry::{FailedChange, FormerServer, RegistryError, WayBack};
use troupe_runtime::{Deadline, acting, blocking, clock};

use crate::error::TakeBackOutcome;
use crate::installer::CatalogInstaller;
use crate::{CatalogError, Catalogs};

pub(crate) const READ_TIMEOUT: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// How long health checks may be unavailable, as they are while a server changes its node.
const UNCHECKED_TIME_MAX: Duration = Duration::from_secs(10);
/// Only ends a hang: a start and an installation have their own timeouts.
const START_TIME_MAX: Duration = Duration::from_secs(3_660);

impl CatalogInstaller {
    /// Changes a server. If a working server gets another command or URL, waits up to `wait` for its start, not counting an
    /// installation. Goes on if the caller leaves.
    ///
    /// # Errors
    /// [`CatalogError::TakenBack`] when it does not start.
    pub async fn change_checked(
        &self,
        name: &ServerName,
        patch: ServerPatch,
        wait: Duration,
        health: &HealthHandle,
    ) -> Result<Arc<ServerEntry>, CatalogError> {
        let change = CheckedChange {
            catalogs: Arc::clone(&self.catalogs),
            health: health.clone(),
            name: name.clone(),
        };
        self.run_to_end(async move { change.run(patch, wait).await })
            .await
    }

    /// Runs a change in a task of its own, so that a caller who leaves cannot prevent the way back.
    pub(crate) async fn run_to_end<T: Send + 'static>(
        &self,
        change: impl Future<Output = Result<T, CatalogError>> + Send + 'static,
    ) -> Result<T, CatalogError> {
        let (sender, outcome) = tokio::sync::oneshot::channel();
        let changing = acting::within(acting::current(), async move {
            let outcome = change.await;
            if let Err(Err(error)) = sender.send(outcome) {
                tracing::warn!(code = %error.code(), "a change has failed after its caller left");
            }
        });
        {
            let mut switches = self.switches.lock();
            while switches.try_join_next().is_some() {}
            switches.spawn(changing);
        }
        outcome.await.map_err(|_| interrupted())?
    }
}

fn interrupted() -> RegistryError {
    RegistryError::Unavailable {
        code: Code::WriteOutcomeUnknown,
        detail: "the change was interrupted; see `troupe server show`".to_owned(),
    }
}

pub(crate) struct CheckedChange {
    pub catalogs: Arc<Catalogs>,
    pub health: HealthHandle,
    pub name: ServerName,
}

impl CheckedChange {
    async fn run(&self, patch: ServerPatch, wait: Duration) -> Result<Arc<ServerEntry>, CatalogError> {
        let registry = &self.catalogs.parts.registry;
        let view = registry.linearized_view(Deadline::within(READ_TIMEOUT)).await?;
        let former = self.read_if_working(view.get(self.name.as_str())).await?;
        let changed = registry.update(&self.name, patch.clone()).await?;
        if let Some(former) = former {
            let change = FailedChange::Patch(Box::new(patch));
            self.check_or_go_back(former, &changed, change, wait).await?;
        }
        Ok(changed)
    }

    /// What the way back needs. A server that is disabled or has failed gets none.
    pub async fn read_if_working(
        &self,
        entry: Option<Arc<ServerEntry>>,
    ) -> Result<Option<FormerServer>, RegistryError> {
        let has_failed = self
            .health
            .report(&self.name)
            .is_some_and(|report| report.has_failed());
        let Some(entry) = entry.filter(|entry| entry.operation.enabled && !has_failed) else {
            return Ok(None);
        };
        let registry = self.catalogs.parts.registry.clone();
        let former = blocking(move || registry.former_server(entry)).await;
        former.map_err(|_| interrupted())?.map(Some)
    }

    /// If the server has got another command or URL, waits for its start, and goes back without one.
    pub async fn check_or_go_back(
        &self,
        former: FormerServer,
        changed: &ServerEntry,
        change: FailedChange,
        wait: Duration,
    ) -> Result<(), CatalogError> {
        let parts = &self.catalogs.parts;
        if !changed.operation.enabled || endpoint(changed) == endpoint(&former.entry) {
            return Ok(());
        }
        let Err(reason) = self.wait_for_start(wait.min(START_TIME_MAX)).await else {
            return Ok(());
        };
        let snapshot = new_snapshot(&former.entry, changed);
        let node = parts.upstreams.local_servers().node_of_shared_process(&self.name);
        let is_elsewhere = node.is_some_and(|node| node != parts.cluster.node_id());
        let way_back = WayBack {
            former,
            change,
            keeps_undo: snapshot.is_some() && is_elsewhere,
        };
        let server = self.name.clone();
        Err(match self.go_back(way_back, snapshot).await {
            Ok(outcome) => CatalogError::TakenBack {
                server,
                outcome,
                reason,
            },
            Err(cause) => CatalogError::NotTakenBack {
                server,
                cause: Box::new(cause),
                reason,
            },
        })
    }

    async fn go_back(
        &self,
        way_back: WayBack,
        snapshot: Option<Timestamp>,
    ) -> Result<TakeBackOutcome, RegistryError> {
        let parts = &self.catalogs.parts;
        let homes = parts.placement.snapshots(&way_back.former.entry).zip(snapshot);
        let homes = homes.filter(|(homes, at)| homes.folder(*at).exists());
        let is_unrestored = way_back.keeps_undo;
        let processes = parts
            .upstreams
            .local_servers()
            .processes(&PlacementUnit::first(&self.name));
        // The former package must not start on files that the failed one has converted.
        let held = processes.hold_starts().await;
        let taken_back = parts.registry.take_back(way_back).await?;
        parts.upstreams.local_servers().follow_entry(&self.name).await;
        if let Some((homes, at)) = homes
            && let Err(error) = homes.restore(at, clock::now()).await
        {
            return Err(RegistryError::Store {
                code: error.code(),
                detail: format!(
                    "the former command is back, but not its home folder, which is in {} ({error})",
                    homes.folder(at).display()
                ),
            });
        }
        drop(held);
        parts.vault.refresh().await;
        Ok(TakeBackOutcome {
            taken_back,
            is_working: self.wait_for_start(START_TIME_MAX).await.is_ok(),
            unrestored: is_unrestored.then(|| self.name.clone()),
        })
    }

    /// Fails with the reason why the server has not started.
    async fn wait_for_start(&self, wait: Duration) -> Result<(), String> {
        // The health check may run on another node.
        self.catalogs.parts.store.show_everywhere().await;
        let timeout = async {
            let began = Instant::now();
            let mut deadline = began + wait;
            while Instant::now() < deadline {
                sleep(POLL_INTERVAL).await;
                let is_installing = self
                    .health
                    .report(&self.name)
                    .is_some_and(|report| report.is_installing());
                if is_installing && began.elapsed() < START_TIME_MAX {
                    deadline = Instant::now() + wait;
                }
            }
        };
        tokio::select! {
            biased;
            verdict = self.check_until_decided() => verdict,
            () = timeout => Err(format!("the server did not respond within {} ms", wait.as_millis())),
        }
    }

    async fn check_until_decided(&self) -> Result<(), String> {
        let mut checked_at = Instant::now();
        loop {
            match self
                .health
                .probe(&self.name, Deadline::within(START_TIME_MAX))
                .await
            {
                Ok(report) if report.has_failed() => {
                    return Err(report
                        .last_error
                        .clone()
                        .unwrap_or_else(|| "no response".to_owned()));
                }
                Ok(report) if report.status != HealthStatus::Testing => return Ok(()),
                Ok(_) => checked_at = Instant::now(),
                Err(error) if checked_at.elapsed() >= UNCHECKED_TIME_MAX => return Err(error.to_string()),
                Err(_) => {}
            }
            sleep(POLL_INTERVAL).await;
        }
    }
}

/// The command with its arguments, or the URL.
pub(crate) fn endpoint(server: &ServerEntry) -> Option<(&str, &[String])> {
    Some(match server.operation.transport.as_ref()? {
        Transport::Stdio { command, args, .. } => (command.as_str(), args.as_slice()),
        Transport::StreamableHttp { url, .. }
        | Transport::Sse { url, .. }
        | Transport::Grpc { url, .. }
        | Transport::OpenApi { base_url: url, .. } => (url.as_str(), &[]),
    })
}

/// The time of the snapshot of the homes that the change of a sandboxed package has asked for.
fn new_snapshot(former: &ServerEntry, changed: &ServerEntry) -> Option<Timestamp> {
    let last = changed.operation.last_upgrade.as_ref()?;
    let earlier = former.operation.last_upgrade.as_ref();
    let is_new = earlier.is_none_or(|earlier| earlier.at != last.at);
    (is_new && last.needs_snapshot && !former.operation.stateless).then_some(last.at)
}
