//! After a failover from a copy that was made during a call: back to the last one made between calls.

use std::time::Duration;

use troupe_protocol::api::Severity;
use troupe_protocol::cluster::PlacementUnit;
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::server::ServerName;
use troupe_runtime::Deadline;
use troupe_runtime::clock;
use troupe_runtime::try_blocking;
use troupe_store::replicated::WRITE_TIMEOUT;

use crate::context::PlacementContext;
use crate::copies::archive;
use crate::copies::index::{ArchiveReader, HomeVersion, HomeVersions};
use crate::error::PlacementError;
use crate::record::{CopyCompleteness, CopyLayout, HomeCopy, RevertibleFailover};

const REVERTIBLE_FOR: Duration = Duration::from_hours(7 * 24);

/// A copy in which a home was taken during a call.
pub(super) struct CopyDuringCall {
    /// Absent if no such home has a version between calls.
    pub revertible: Option<RevertibleFailover>,
}

impl CopyDuringCall {
    /// What the event of the failover adds.
    pub fn advice(&self, name: &PlacementUnit) -> String {
        let risk = "That copy was made during a call, so a file may be half written.";
        match &self.revertible {
            Some(revertible) => format!(
                "{risk} To go back to the last copy made between calls, at {}, without any later change, run `troupe server revert-files {}`.",
                revertible.taken_at, name.server
            ),
            None => format!("{risk} There is no copy from before that call."),
        }
    }
}

/// Replaces homes by an earlier copy.
#[derive(Clone, Copy)]
pub(crate) struct HomeReverter<'a> {
    pub context: &'a PlacementContext,
}

impl HomeReverter<'_> {
    /// For a copy on this node; `None` if all its homes were taken between calls.
    pub(super) async fn during_call(self, copy: &HomeCopy) -> Result<Option<CopyDuringCall>, PlacementError> {
        if copy.layout == CopyLayout::Archive {
            return Ok(None);
        }
        let index = self.context.copies().read_index(copy).await?;
        if index.homes.values().all(|home| home.during_call.is_none()) {
            return Ok(None);
        }
        let safer = index.homes.values().filter_map(HomeVersions::safer);
        let oldest = safer.map(|version| version.taken_at).min();
        let revertible = oldest.map(|taken_at| RevertibleFailover {
            copy: copy.id.clone(),
            taken_at,
            until: clock::now().plus(REVERTIBLE_FOR),
        });
        Ok(Some(CopyDuringCall { revertible }))
    }

    /// See [`PlacementHandle::revert_files`](crate::PlacementHandle::revert_files).
    pub async fn revert_files(self, server: &ServerName) -> Result<(), PlacementError> {
        self.context
            .files
            .linearize(Deadline::within(WRITE_TIMEOUT))
            .await?;
        let entry = self.context.registry.view().get(server.as_str());
        let units = entry.into_iter().flat_map(|entry| self.context.units_of(&entry));
        let mut units: Vec<_> = units
            .filter_map(|needs| Some((needs.name, needs.files?)))
            .collect();
        units.retain(|(_, files)| files.revertible_to().is_some());
        let mut has_reverted = false;
        for (name, files) in units {
            match self.context.peers().revert_at(files.holder, &name).await {
                Ok(()) => has_reverted = true,
                // The person whose home was copied during a call has been erased since.
                Err(error) if error.code() == Code::NotFound => {}
                Err(error) => return Err(error),
            }
        }
        if !has_reverted {
            return Err(PlacementError::NothingToRevert(server.clone()));
        }
        self.context
            .files
            .linearize(Deadline::within(WRITE_TIMEOUT))
            .await?;
        Ok(())
    }

    /// On the holder. Only the homes that were copied during a call are replaced.
    pub async fn revert_here(self, name: &PlacementUnit) -> Result<(), PlacementError> {
        let local = self.context.local(name);
        let _folders = local.folders.write().await;
        let (needs, _) = self.context.placed(name)?;
        if !self.context.is_here(name) {
            return Err(PlacementError::NotHere);
        }
        let files = self
            .context
            .copier()
            .held_files(&needs)
            .ok_or(PlacementError::NotHere)?;
        let nothing = || PlacementError::NothingToRevert(name.server.clone());
        // No copy is recorded meanwhile, so the record stays as it is read here.
        let state = self.context.copy_state(name, files.claims);
        let _publishing = state.publishing.lock().await;
        let before = self.context.files.get(&needs.key())?.ok_or_else(nothing)?;
        let taken_at = before.revertible_to().ok_or_else(nothing)?;
        let index = self.context.copies().recorded_index(&before).await?;
        let mut index = index.ok_or(PlacementError::Damaged)?;
        let folders = self.context.folders(name)?;
        let present = folders.home_names()?;
        index
            .homes
            .retain(|home, versions| versions.before_failover.is_some() && present.contains(home));
        if index.homes.is_empty() {
            return Err(nothing());
        }
        let homes: Vec<String> = index.homes.keys().cloned().collect();
        let versions = index.homes.into_values();
        let versions: Vec<HomeVersion> = versions.filter_map(|home| home.before_failover).collect();

        let blobs = self.context.blobs.clone();
        let unpacked = folders.temporary()?;
        let unpacked = try_blocking(move || {
            blobs
                .reserve()
                .check_space(versions.iter().map(|version| version.bytes).sum())?;
            archive::unpack(ArchiveReader::of(&blobs, &versions)?, unpacked.path())?;
            Ok::<_, PlacementError>(unpacked)
        })
        .await?;
        let processes = self.context.upstreams.local_servers().processes(name);
        processes.kill().await;
        let (set_aside, place) = folders.set_aside(unpacked.path(), super::set_aside::REQUESTED_ENDING)?;
        folders.exchange(&set_aside, &homes)?;
        // One may have been starting meanwhile.
        processes.kill().await;
        self.context.acquirer().outdate_long_calls(name).await;

        let mut after = before.clone();
        after.revertible = None;
        after.claims = before.next_claim(clock::now());
        // Its copy has the files that the administrator has rejected.
        if after.completeness == CopyCompleteness::Complete {
            after.completeness = CopyCompleteness::BehindSince(clock::now());
        }
        let node = self.context.cluster.name_of(self.context.own);
        let text = format!(
            "{name} is back at its files of {taken_at}. The files that they replace were set aside in {place} on {node}."
        );
        self.context
            .write_files(
                &needs.key(),
                Some(&before),
                &after,
                Some((name, Severity::Warning, text)),
            )
            .await
    }
}
