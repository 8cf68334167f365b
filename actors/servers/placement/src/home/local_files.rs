//! Files that no home has: they keep a unit from starting on another node, and a process's writes are the evidence of them.

use troupe_connections::upstream::WriteEvidence;
use troupe_protocol::cluster::{ClusterFormat, Placement, PlacementUnit};
use troupe_runtime::{Deadline, blocking};
use troupe_store::replicated::WRITE_TIMEOUT;

use super::acquire::FilesAcquirer;
use crate::error::PlacementError;
use crate::needs::ServerRequirements;
use crate::rebalance::facts::hides_writes;
use crate::record::FilesRecord;

impl FilesAcquirer<'_> {
    /// Waits for the end of the former process, which may have written to its disk until then.
    pub(super) async fn acquire_after_late_writes(
        self,
        name: &PlacementUnit,
        placement: &Placement,
    ) -> Result<(), PlacementError> {
        if let Some(moving) = placement
            .moving
            .as_ref()
            .filter(|moving| moving.to == self.context.own)
        {
            // A node that does not answer has stopped, and its process with it.
            let _ = self
                .context
                .peers()
                .release_at(moving.from, name, self.context.cluster.membership().epoch)
                .await;
            self.context
                .files
                .linearize(Deadline::within(WRITE_TIMEOUT))
                .await?;
        }
        self.acquire_local_files(name, placement).await
    }

    /// Fails if files bind the server to another node, unless an administrator has let it go without them.
    pub(super) async fn acquire_local_files(
        self,
        name: &PlacementUnit,
        placement: &Placement,
    ) -> Result<(), PlacementError> {
        let (needs, _) = self.context.placed(name)?;
        match needs.bound_to().filter(|node| *node != self.context.own) {
            None => Ok(()),
            // The planner is about to move it to the first process.
            Some(_) if needs.uses_common_files => Err(PlacementError::NotHere),
            Some(_) if placement.forced_to == Some(self.context.own) => {
                let evidence = if needs.has_unseen_writes {
                    WriteEvidence::Unseen
                } else {
                    WriteEvidence::Seen
                };
                self.note_written_here(&needs, &evidence).await
            }
            // Its command has just named a path of that node, and the planner is about to place it there.
            Some(_) if needs.written_on.is_none() && placement.moving.is_none() => {
                Err(PlacementError::NotHere)
            }
            Some(node) => Err(self.files_away(name, node)),
        }
    }

    async fn note_written_here(
        self,
        needs: &ServerRequirements,
        evidence: &WriteEvidence,
    ) -> Result<(), PlacementError> {
        let has_format = self.context.cluster.membership().format() >= ClusterFormat::V7;
        let note = |files: &mut FilesRecord| {
            files.written_on = Some(self.context.own);
            files.has_unseen_writes = *evidence == WriteEvidence::Unseen && has_format;
            Ok(())
        };
        self.context.change_files(&needs.key(), note).await
    }

    /// Without evidence, a process must be taken to keep files.
    pub(super) async fn bind_if_writes_are_unseen(self, name: &PlacementUnit) -> Result<(), PlacementError> {
        let is_free =
            |needs: &ServerRequirements| self.context.watches_writes(needs) && needs.local_files().is_none();
        let entry = self.context.registry.view().get(name.server.as_str());
        let Some((entry, _)) = entry.zip(self.context.needs(name).filter(is_free)) else {
            return Ok(());
        };
        let registry = self.context.registry.clone();
        let are_unseen = blocking(move || hides_writes(&registry.command_files(&entry))).await?;
        // A start that fails leaves it free to go to a node that can run it.
        if are_unseen
            && self
                .context
                .upstreams
                .packages()
                .cannot_run(&name.server)
                .await
                .is_none()
        {
            self.note_writes(name, WriteEvidence::Unseen).await?;
        }
        Ok(())
    }

    pub(super) async fn note_writes(
        self,
        name: &PlacementUnit,
        evidence: WriteEvidence,
    ) -> Result<(), PlacementError> {
        match &evidence {
            WriteEvidence::CommonFile(path) => {
                self.context.note_common_file(&name.server, Some(path)).await?
            }
            // A recipe knows where its package keeps the data of people.
            WriteEvidence::Stray(path) if !self.context.registry.has_recipe(&name.server) => {
                self.context
                    .note_common_file(&name.server, path.as_deref())
                    .await?;
            }
            _ => {}
        }
        let Some(needs) = self.context.needs(name) else {
            return Ok(());
        };
        if self.context.watches_writes(&needs) {
            // All units use that folder, so all of them have to stay with it.
            let first = needs
                .uses_common_files
                .then(|| self.context.needs(&PlacementUnit::first(&name.server)));
            let writer = first.flatten().unwrap_or(needs);
            if writer.written_on.is_none() {
                match self.note_written_here(&writer, &evidence).await {
                    // It cannot fail over, and works even with a full disk. The next check tries again.
                    Err(_) if self.context.cluster.membership().members.len() == 1 => return Ok(()),
                    noted => noted?,
                }
            }
        }
        if let Some(needs) = self.context.needs(name) {
            let processes = self.context.upstreams.local_servers().processes(name);
            processes.watch_writes(self.context.watched_writes(&needs));
        }
        Ok(())
    }

    /// A server that has left its declared caches behind must not return to them when the declaration is taken back.
    pub async fn forget_declared_caches(self, name: &PlacementUnit) -> Result<(), PlacementError> {
        let needs = self.context.needs(name);
        let is_elsewhere = |node| node != self.context.own;
        let Some(needs) =
            needs.filter(|needs| needs.only_caches && needs.written_on.is_some_and(is_elsewhere))
        else {
            return Ok(());
        };
        let forget = |files: &mut FilesRecord| {
            files.written_on = None;
            files.has_unseen_writes = false;
            Ok(())
        };
        self.context.change_files(&needs.key(), forget).await
    }
}
