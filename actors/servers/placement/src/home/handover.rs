//! A copy of all homes between calls, for a move or a backup; and what a node removes when it no longer needs it.

use std::path::PathBuf;
use std::time::Duration;

use futures::{StreamExt, TryStreamExt};
use troupe_blobs::BlobPins;
use troupe_protocol::cluster::PlacementUnit;
use troupe_runtime::clock;
use troupe_runtime::try_blocking;

use super::capture::CaptureWait;
use crate::context::PlacementContext;
use crate::copies::index::{CopyIndex, HomeVersion, HomeVersions};
use crate::copies::state::HomeState;
use crate::error::PlacementError;
use crate::needs::ServerRequirements;
use crate::record::{FilesRecord, HomeCopy};

const PATIENCE: CaptureWait = CaptureWait {
    wait: Duration::from_secs(2),
    hold: Duration::from_secs(2),
};
/// The regular copies go on between two attempts.
const ATTEMPTS_MAX: usize = 4;
const HOMES_AT_ONCE_MAX: usize = 16;
const PROCESS_CHECK_INTERVAL: Duration = Duration::from_millis(10);

/// A home between calls.
struct QuietHome {
    name: String,
    versions: HomeVersions,
    /// Whether the version is an earlier one, or absent, because the home's calls did not end.
    is_outdated: bool,
    _pins: BlobPins,
}

impl ServerRequirements {
    /// The copy that the nodes must keep.
    pub(super) fn needed_copy(&self) -> Option<&HomeCopy> {
        if !self.is_carried() {
            return None;
        }
        self.files.as_ref()?.copy.as_ref()
    }
}

/// Gives up homes, or copies them while no call runs.
#[derive(Clone, Copy)]
pub(crate) struct HomeHandover<'a> {
    pub context: &'a PlacementContext,
}

impl HomeHandover<'_> {
    /// See [`Question::Release`](crate::wire::PlacementRequest::Release).
    pub async fn release(self, name: &PlacementUnit) -> Result<Option<HomeCopy>, PlacementError> {
        let local = self.context.local(name);
        let processes = self.context.upstreams.local_servers().processes(name);
        let check_has_left = || match self.context.placed(name)? {
            (_, placement) if placement.runs_on(self.context.own) => Err(PlacementError::NotHere),
            (needs, _) => Ok(needs),
        };
        while processes.are_running()
            || self
                .context
                .needs(name)
                .is_some_and(|needs| self.context.runs_under_former_name(&needs))
        {
            check_has_left()?;
            tokio::time::sleep(PROCESS_CHECK_INTERVAL).await;
        }
        let _folders = local.folders.write().await;
        // The node that asks knows better who the holder is: this one may not have applied its own claim yet.
        let needs = check_has_left()?;
        let is_awaited = |files: &FilesRecord| files.scattered_on.contains(&self.context.own);
        // This node has not seen the migration yet. Its homes would never be asked for again.
        if needs.spreads_people() && needs.files.as_ref().is_some_and(is_awaited) {
            return Err(PlacementError::Undecided);
        }
        if !needs.is_carried() || !self.context.folders(name)?.homes().exists() {
            return Ok(None);
        }
        let copy = self
            .copy_between_calls(name, self.context.copier().held_files(&needs), &[])
            .await?;
        if copy.is_outdated {
            return Err(PlacementError::Busy);
        }
        Ok(Some(copy))
    }

    /// See [`Question::Copy`](crate::wire::PlacementRequest::Copy).
    pub async fn copy_for_backup(self, name: &PlacementUnit) -> Result<Option<HomeCopy>, PlacementError> {
        let local = self.context.local(name);
        let _folders = local.folders.read().await;
        let needs = self.context.needs(name);
        let Some(files) = needs
            .as_ref()
            .and_then(|needs| self.context.copier().held_files(needs))
        else {
            return Ok(None);
        };
        let homes = self.context.folders(name)?.home_names()?;
        let mut too_large = Vec::new();
        for home in &homes {
            if self.context.copier().list_home(name, home).await?.bytes > self.context.home_bytes_max {
                too_large.push(home.clone());
            }
        }
        if !homes.is_empty() && too_large == homes {
            return Ok(None);
        }
        let mut copy = self.copy_between_calls(name, Some(files), &too_large).await?;
        copy.is_outdated |= !too_large.is_empty();
        Ok(Some(copy))
    }

    async fn copy_between_calls(
        self,
        name: &PlacementUnit,
        files: Option<&FilesRecord>,
        left_out: &[String],
    ) -> Result<HomeCopy, PlacementError> {
        let taken_at = clock::now();
        let state = self
            .context
            .copy_state(name, files.map_or(0, |files| files.claims));
        let mut recorded = CopyIndex::default();
        if let Some(files) = files {
            recorded = self
                .context
                .copies()
                .recorded_index(files)
                .await?
                .unwrap_or_default();
        }
        let mut captures = Vec::new();
        for (home, state) in self.context.copier().home_states(name, &state)? {
            if left_out.contains(&home) {
                continue;
            }
            let recorded = recorded.homes.remove(&home).unwrap_or_default();
            captures.push(async move { self.quiet_home(name, home, &state, recorded).await });
        }
        let captures = futures::stream::iter(captures).buffer_unordered(HOMES_AT_ONCE_MAX);
        let homes: Vec<QuietHome> = captures.try_collect().await?;
        let mut index = CopyIndex::default();
        for home in homes.iter().filter(|home| home.versions.newest().is_some()) {
            index.homes.insert(home.name.clone(), home.versions.clone());
        }
        let mut copy = self.context.copies().store_copy(name, &index, taken_at).await?;
        copy.is_outdated = homes.iter().any(|home| home.is_outdated);
        Ok(copy)
    }

    async fn quiet_home(
        self,
        server: &PlacementUnit,
        name: String,
        state: &HomeState,
        mut versions: HomeVersions,
    ) -> Result<QuietHome, PlacementError> {
        versions.during_call = None;
        let mut is_outdated = true;
        let mut pins = BlobPins::default();
        for _ in 0..ATTEMPTS_MAX {
            let mut reader = self.context.copier().home_reader(server, &name, state)?;
            let ahead = reader.read_ahead().await?.map(|content| content.version.list);
            match reader.capture(PATIENCE, false).await {
                Ok((capture, captured_pins)) => {
                    // A later backup or revert must not fall back to an older version. Without regular copies, none is kept.
                    if state.status.lock().versions.newest().is_some() {
                        capture.note_in(state);
                    }
                    versions.add(capture.content.version, false);
                    pins = captured_pins;
                    is_outdated = false;
                }
                // A call that has changed nothing so far does not outdate the last version.
                Err(PlacementError::Busy) => {
                    if let Some(latest) = state.status.lock().versions.between_calls.clone() {
                        versions.add(latest, false);
                    }
                    let is_current = |version: &HomeVersion| Some(&version.list) == ahead.as_ref();
                    is_outdated = !versions.between_calls.as_ref().is_some_and(is_current);
                }
                Err(PlacementError::Changed) => {}
                Err(error) => return Err(error),
            }
            if !is_outdated {
                break;
            }
        }
        Ok(QuietHome {
            name,
            versions,
            is_outdated,
            _pins: pins,
        })
    }

    /// The files that [`tidy`](Self::tidy) is going to remove. Blocks.
    pub fn outdated_copies(self, name: &PlacementUnit) -> Vec<PathBuf> {
        let Ok(folders) = self.context.folders(name) else {
            return Vec::new();
        };
        let Ok((needs, placement)) = self.context.placed(name) else {
            return Vec::new();
        };
        let files = if needs.is_carried() {
            needs.files.as_ref()
        } else {
            None
        };
        if !placement.runs_on(self.context.own) && files.is_some_and(|files| self.is_handing_over(files)) {
            return Vec::new();
        }
        let mut files = folders.copies_except(needs.needed_copy());
        files.extend(self.context.keeper().replaced_files(&needs, &placement));
        files
    }

    /// For a server that runs elsewhere: its next node may be reading the last copy.
    fn is_handing_over(self, files: &FilesRecord) -> bool {
        files.holder == self.context.own
            || files.is_restored
            || files.scattered_on.contains(&self.context.own)
    }

    /// Removes what this node no longer needs of a server: outdated copies, and homes that another node has taken over.
    pub async fn tidy(self, name: &PlacementUnit) -> Result<(), PlacementError> {
        self.context.keeper().tidy(name).await?;
        let folders = self.context.folders(name)?;
        if !folders.homes().exists() && !folders.copies().exists() {
            return Ok(());
        }
        let local = self.context.local(name);
        // A wait for the exclusive lock would hold up the copies of all homes behind that of one.
        let is_held = self
            .context
            .needs(name)
            .is_some_and(|needs| self.context.copier().held_files(&needs).is_some());
        if !is_held && !self.discard_former_homes(name).await? {
            return Ok(());
        }
        let _folders = local.folders.read().await;
        let (needs, placement) = self.context.placed(name)?;
        if is_held && !placement.runs_on(self.context.own) {
            return Ok(());
        }
        let blobs = self.context.blobs.clone();
        try_blocking(move || {
            if folders.remove_copies_except(needs.needed_copy()) {
                blobs.sweep_soon();
            }
            Ok(())
        })
        .await
    }

    /// Returns `false` while another node may be reading a copy that no record names.
    async fn discard_former_homes(self, name: &PlacementUnit) -> Result<bool, PlacementError> {
        let local = self.context.local(name);
        let _folders = local.folders.write().await;
        let (needs, placement) = self.context.placed(name)?;
        if self.context.copier().held_files(&needs).is_none() {
            *local.copy_state.lock() = Default::default();
        }
        if let Some(files) = &needs.files
            && needs.is_carried()
            && !placement.runs_on(self.context.own)
        {
            if self.is_handing_over(files) {
                return Ok(false);
            }
            if !self
                .context
                .upstreams
                .local_servers()
                .processes(name)
                .are_running()
            {
                self.context
                    .acquirer()
                    .discard_homes(name, files.began_from.clone(), "")
                    .await?;
            }
        }
        Ok(true)
    }
}
