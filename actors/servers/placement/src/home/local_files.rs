//! Files that no home has: they keep a unit from starting on another node, and a process's writes are the evidence of them.

use troupe_protocol::cluster::{Placement, PlacementUnit};
use troupe_runtime::Deadline;
use troupe_store::replicated::WRITE_TIMEOUT;

use super::acquire::FilesAcquirer;
use crate::error::PlacementError;
use crate::needs::ServerRequirements;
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
            Some(_) if placement.forced_to == Some(self.context.own) => self.note_written_here(&needs).await,
            // Its command has just named a path of that node, and the planner is about to place it there.
            Some(_) if needs.written_on.is_none() && placement.moving.is_none() => {
                Err(PlacementError::NotHere)
            }
            Some(node) => Err(self.files_away(name, node)),
        }
    }

    async fn note_written_here(self, needs: &ServerRequirements) -> Result<(), PlacementError> {
        let before = self.context.files.get(&needs.key())?;
        let mut after = before
            .clone()
            .unwrap_or_else(|| FilesRecord::new(self.context.own));
        after.written_on = Some(self.context.own);
        self.context
            .write_files(&needs.key(), before.as_ref(), &after, None)
            .await
    }

    pub(super) async fn note_writes(self, name: &PlacementUnit) -> Result<(), PlacementError> {
        let (needs, _) = self.context.placed(name)?;
        if self.context.watches_writes(&needs) {
            // All units use that folder, so all of them have to stay with it.
            let first = needs
                .uses_common_files
                .then(|| self.context.needs(&PlacementUnit::first(&name.server)));
            let writer = first.flatten().unwrap_or(needs);
            if writer.written_on.is_none() {
                self.note_written_here(&writer).await?;
            }
        }
        self.context
            .upstreams
            .local_servers()
            .processes(name)
            .watch_writes(false);
        Ok(())
    }
}
