//! Carries out an upgrade on the server's node, and takes it back if the server does not start.
//!
//! The snapshot of the homes is taken between the end of the former processes and the start of the new ones, so going back loses no
//! change that the former version has acknowledged. Calls wait meanwhile.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use secrecy::ExposeSecret;
use tokio::task::JoinSet;
use troupe_outbound::UpstreamError;
use troupe_placement::{CALLS_END_TIMEOUT, HomeSnapshots, PlacementError};
use troupe_protocol::access::SecretTemplate;
use troupe_protocol::cluster::PlacementUnit;
use troupe_protocol::error::Coded;
use troupe_protocol::server::{LastUpgrade, ServerEntry};
use troupe_protocol::time::Timestamp;
use troupe_registry::package_change::{command_of, undo_to_keep};
use troupe_registry::{Installation, RegistryError};
use troupe_runtime::clock;
use troupe_runtime::{Deadline, acting};

use crate::installer::{InstallClaim, not_installable, reason_of};
use crate::{CatalogError, Catalogs};

const SECRET_TIMEOUT: Duration = Duration::from_secs(10);
/// Only ends a hang: a start has its own timeout.
const START_TIMEOUT: Duration = Duration::from_secs(720);

pub(super) struct VersionSwitch {
    pub catalogs: Arc<Catalogs>,
    pub former: Arc<ServerEntry>,
    pub is_undo: bool,
    /// The snapshot with which the server goes on.
    pub restores: Option<Timestamp>,
}

impl VersionSwitch {
    /// Returns notes for the administrator. Goes on if the caller leaves.
    pub async fn run_to_end(
        self,
        installation: Installation,
        claim: InstallClaim,
        switches: &Mutex<JoinSet<()>>,
    ) -> Result<Vec<String>, CatalogError> {
        let (sender, outcome) = tokio::sync::oneshot::channel();
        let switching = acting::within(acting::current(), async move {
            let outcome = self.run(installation).await;
            drop(claim);
            if let Err(Err(error)) = sender.send(outcome) {
                tracing::warn!(server = %self.former.name, code = %error.code(), "an upgrade has failed after its caller left");
            }
        });
        {
            let mut switches = switches.lock();
            while switches.try_join_next().is_some() {}
            switches.spawn(switching);
        }
        let interrupted =
            |_| not_installable("the upgrade was interrupted; see `troupe server show`".to_owned());
        outcome.await.map_err(interrupted)?
    }

    async fn run(&self, mut installation: Installation) -> Result<Vec<String>, CatalogError> {
        let parts = &self.catalogs.parts;
        if !self.former.operation.is_process() {
            parts.registry.install(installation).await?;
            return Ok(Vec::new());
        }
        let at = clock::now();
        let restores_only = self.restores.is_some() && !self.is_undo;
        if !restores_only {
            installation.operation.last_upgrade = Some(self.last_upgrade(at, &installation));
        }
        let way_back = self.way_back(&installation).await?;
        let homes = parts.placement.snapshots(&self.former);
        let processes = parts
            .upstreams
            .local_servers()
            .processes(&PlacementUnit::first(&self.former.name));
        let held = processes.hold_starts().await;
        self.save(installation).await?;
        let mut notes = Vec::new();
        if let Some(homes) = &homes {
            let is_quiet = tokio::time::timeout(CALLS_END_TIMEOUT, processes.ended())
                .await
                .is_ok();
            match self.prepare_homes(homes, at, is_quiet).await {
                Ok(note) => notes.extend(note),
                Err(error) => {
                    let failure = format!("the home folders cannot be copied: {error}");
                    self.go_back(way_back, &failure).await?;
                    return Err(not_installable(format!(
                        "{} is unchanged, because {failure}",
                        self.former.name
                    )));
                }
            }
        }
        drop(held);
        let Err(error) = self.check_start().await else {
            return Ok(notes);
        };

        let reason = reason_of(error);
        let held = processes.hold_starts().await;
        self.go_back(way_back, &reason).await?;
        let files = match &homes {
            Some(homes) => match homes.restore(at, clock::now()).await {
                Ok(()) => {
                    "Its home folder is as it was; allowed paths and remote data are not restored".to_owned()
                }
                Err(error) => format!(
                    "Its home folder was not restored, because {error}; the earlier one is in {}",
                    homes.folder(at).display()
                ),
            },
            None => "Its files and remote data are not restored".to_owned(),
        };
        drop(held);
        let state = match self.check_start().await {
            Ok(()) => "runs as before the upgrade".to_owned(),
            Err(error) => format!(
                "has its former version, which does not start either ({})",
                reason_of(error)
            ),
        };
        let name = &self.former.name;
        Err(not_installable(format!(
            "the upgrade failed and was taken back: {name} {state}. {files}. The new version did not start: {reason}"
        )))
    }

    fn last_upgrade(&self, at: Timestamp, new: &Installation) -> LastUpgrade {
        let former = &self.former.operation;
        let has_answered = self.catalogs.parts.registry.has_answered(&self.former);
        if !self.is_undo
            && let Some(kept) = undo_to_keep(former, has_answered)
        {
            return kept;
        }
        let undone = if self.is_undo {
            former.last_upgrade.as_ref()
        } else {
            None
        };
        // A catalogue's server remembers its previous version itself.
        let has_previous = new
            .operation
            .origin
            .as_ref()
            .is_some_and(|origin| origin.previous.is_some());
        let has_other_command = !has_previous && new.operation.transport != former.transport;
        LastUpgrade {
            at,
            former_libraries: former.libraries,
            undoes: undone.map(|undone| undone.at),
            former_command: if has_other_command {
                command_of(former)
            } else {
                None
            },
            needs_snapshot: false,
        }
    }

    /// The server as it is, with the secrets that the upgrade deletes.
    async fn way_back(&self, upgrade: &Installation) -> Result<Installation, CatalogError> {
        let vault = &self.catalogs.parts.vault;
        let mut way_back = Installation::of_server(&self.former, self.former.revision + 1);
        for name in upgrade.dropped_secrets(&self.former) {
            if vault.contains(&name) {
                let template = SecretTemplate::of_secret(&name);
                let value = vault
                    .resolve_for(&template, "servers", Deadline::within(SECRET_TIMEOUT))
                    .await;
                let value = value.map_err(|error| not_installable(error.to_string()))?;
                way_back.secrets.push((name, value.expose_secret().into()));
            }
        }
        Ok(way_back)
    }

    /// Returns when this node's connections have given up their processes.
    async fn save(&self, installation: Installation) -> Result<(), RegistryError> {
        let parts = &self.catalogs.parts;
        parts.registry.install(installation).await?;
        parts
            .upstreams
            .local_servers()
            .follow_entry(&self.former.name)
            .await;
        Ok(())
    }

    async fn go_back(&self, way_back: Installation, failure: &str) -> Result<(), CatalogError> {
        let name = &self.former.name;
        self.save(way_back).await.map_err(|error| {
            not_installable(format!(
                "the upgrade failed ({failure}), and could not be taken back ({error}); run `troupe catalog upgrade {name} --undo --restore-files`"
            ))
        })
    }

    /// Makes the present homes the snapshot `at`. Returns a note.
    async fn prepare_homes(
        &self,
        homes: &HomeSnapshots,
        at: Timestamp,
        is_quiet: bool,
    ) -> Result<Option<String>, PlacementError> {
        let Some(earlier) = self.restores else {
            homes.take(at).await?;
            let note = "a call was still running, so the home folder that --restore-files brings back may lack its changes";
            return Ok((!is_quiet).then(|| note.to_owned()));
        };
        homes.restore(earlier, at).await?;
        let cluster = &self.catalogs.parts.cluster;
        Ok(Some(format!(
            "the home folder is as it was at {earlier}; allowed paths and remote data are not restored. The newer files stay for seven days in {} on {}",
            homes.folder(at).display(),
            cluster.name_of(cluster.node_id())
        )))
    }

    async fn check_start(&self) -> Result<(), UpstreamError> {
        if !self.former.operation.enabled {
            return Ok(());
        }
        let upstreams = &self.catalogs.parts.upstreams;
        upstreams
            .local_servers()
            .check_start_here(&self.former.name, Deadline::within(START_TIMEOUT))
            .await
    }
}
