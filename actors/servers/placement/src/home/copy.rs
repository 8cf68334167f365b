//! What the holder of a server's homes does: renews their copy, and hands them over. And what a former holder does.

use std::path::PathBuf;
use std::time::Duration;

use tokio::time::Instant;
use troupe_protocol::id::NodeId;
use troupe_protocol::server::ServerName;
use troupe_protocol::text::shortened;

use super::archive::Listing;
use super::in_background;
use crate::error::PlacementError;
use crate::needs::Needs;
use crate::record::{FilesRecord, HomeCopy, Trouble};
use crate::shared::{CopyState, Shared, now};
use crate::wire::Question;

/// The shortest pause between two copies.
const COPY_EVERY: Duration = Duration::from_secs(2);
/// What copies may take of the disk and the network on average. A larger home has a longer pause.
const COPIED_BYTES_PER_S: f64 = 4e6;
/// Looking for changes takes at most one in this many parts of the time.
const LOOK_SHARE: u32 = 20;
/// The pause between two looks at a home that is not copied.
const LOOK_AT_SIZE_EVERY: Duration = Duration::from_secs(30);
/// How long new calls wait for the running ones, before a copy is put off.
const CALLS_END_WITHIN: Duration = Duration::from_secs(2);
/// The same for a backup.
const CALLS_END_WITHIN_FOR_BACKUP: Duration = Duration::from_secs(10);
/// Longer than a tick of the clock that gives files their times: a change after a copy then changes the stamp.
const CLOCK_TICK: Duration = Duration::from_millis(11);
/// Copies that fail for this long are a warning.
const FAILING_TOLERATED: Duration = Duration::from_secs(10);
const PROCESS_CHECK_EVERY: Duration = Duration::from_millis(10);
const REASON_CHARS_MAX: usize = 200;

impl Shared {
    /// Has the second node keep a new copy, if that is due and the homes have changed.
    pub async fn renew_copy(&self, name: &ServerName) -> Result<(), PlacementError> {
        let local = self.local(name);
        let mut state = local.folders.lock().await;
        let (needs, placement) = self.placed(name)?;
        let Some(before) = self.held_files(&needs) else {
            return Ok(());
        };
        let membership = self.cluster.membership();
        let second = placement.second.filter(|second| membership.is_alive(*second));
        let is_early = state.next_look.is_some_and(|at| Instant::now() < at);
        if is_early && state.second == second {
            return Ok(());
        }
        (state.second, state.next_look) = (second, Some(Instant::now() + COPY_EVERY));
        let mut after = before.clone();
        match self.copy_if_changed(name, &mut state, &mut after).await {
            Ok(()) => state.failing_since = None,
            Err(PlacementError::NotHere) => return Ok(()),
            Err(error)
                if state.failing_since.get_or_insert_with(Instant::now).elapsed() > FAILING_TOLERATED =>
            {
                after.trouble = Some(Trouble::Failing(shortened(&error.to_string(), REASON_CHARS_MAX)));
            }
            Err(error) => return Err(error),
        }
        if after != *before {
            let written = self.write_files(&needs.key(), Some(before), &after, None).await;
            written.inspect_err(|_| state.stamp = None)?;
        }
        Ok(())
    }

    /// On the holder: renews a copy without its pause.
    pub async fn hasten_copy(&self, name: &ServerName) {
        if self
            .needs(name)
            .is_none_or(|needs| self.held_files(&needs).is_none())
        {
            return;
        }
        let local = self.local(name);
        local.folders.lock().await.next_look = None;
        let _ = self.renew_copy(name).await; // the node's loop tries again, and a failure that lasts becomes a warning
    }

    /// The archives that [`tidy`](Self::tidy) is going to remove. Blocks.
    pub fn outdated_copies(&self, name: &ServerName) -> Vec<PathBuf> {
        let (Ok(folders), Ok((needs, placement))) = (self.folders(name), self.placed(name)) else {
            return Vec::new();
        };
        let files = needs.files.as_ref().filter(|_| needs.is_carried());
        if !placement.runs_on(self.own) && files.is_some_and(|files| self.is_handing_over(files)) {
            return Vec::new();
        }
        let needed = files.and_then(|files| files.copy.as_ref());
        folders.copies_except(needed.map(|copy| &copy.id))
    }

    /// For a server that runs elsewhere: its next node may be reading the last archive.
    fn is_handing_over(&self, files: &FilesRecord) -> bool {
        files.holder == self.own || files.is_restored
    }

    async fn copy_if_changed(
        &self,
        name: &ServerName,
        state: &mut CopyState,
        files: &mut FilesRecord,
    ) -> Result<(), PlacementError> {
        let began = Instant::now();
        let listing = self.list_homes(name, self.home_bytes_max).await?;
        let is_too_large = listing.bytes > self.home_bytes_max;
        files.trouble = is_too_large.then_some(Trouble::TooLarge);
        let Some(second) = state.second.filter(|_| !is_too_large) else {
            // Without a limit to its age, it would be worse than none.
            files.copy.take_if(|_| is_too_large);
            state.next_look = Some(began + LOOK_AT_SIZE_EVERY);
            return Ok(());
        };
        state.next_look = Some(began + began.elapsed() * LOOK_SHARE);
        let is_at_second = files
            .copy
            .as_ref()
            .is_some_and(|copy| copy.nodes.contains(&second));
        if is_at_second && state.stamp == Some(listing.stamp()) {
            return Ok(());
        }
        let pause = Duration::from_secs_f64(listing.bytes as f64 / COPIED_BYTES_PER_S).max(COPY_EVERY);
        let copied = tokio::select! {
            copied = self.copy_to(name, second) => copied,
            // The next node waits for this one's last archive.
            _ = self.wait_for(name, |placement| !placement.runs_on(self.own)) => Err(PlacementError::NotHere),
        };
        state.next_look = Some(Instant::now() + if copied.is_ok() { pause } else { COPY_EVERY });
        let (copy, stamp) = copied?;
        (files.copy, state.stamp) = (Some(copy), Some(stamp));
        Ok(())
    }

    async fn copy_to(&self, name: &ServerName, second: NodeId) -> Result<(HomeCopy, u64), PlacementError> {
        let _turn = self.copying.acquire().await;
        let (mut copy, stamp) = self.pack_between_calls(name, CALLS_END_WITHIN).await?;
        self.ask::<()>(second, Question::Keep(name.clone(), copy.clone()))
            .await?;
        copy.nodes.push(second);
        Ok((copy, stamp))
    }

    /// Packs the homes while no call runs, and the processes stand still. Returns their stamp, too.
    async fn pack_between_calls(
        &self,
        name: &ServerName,
        within: Duration,
    ) -> Result<(HomeCopy, u64), PlacementError> {
        let processes = self.upstreams.processes(name);
        let _held = processes.hold_calls(within).await.ok_or(PlacementError::Busy)?;
        let _frozen = self.upstreams.freeze(name);
        tokio::time::sleep(CLOCK_TICK).await;
        let (folders, taken_at) = (self.folders(name)?, now());
        let listing = self.list_homes(name, u64::MAX).await?;
        let stamp = listing.stamp();
        let (id, bytes) = in_background(move || folders.pack(&listing)).await?;
        // A process that is starting is not suspended.
        if self.list_homes(name, u64::MAX).await?.stamp() != stamp {
            return Err(PlacementError::Changed);
        }
        let nodes = vec![self.own];
        Ok((
            HomeCopy {
                id,
                bytes,
                taken_at,
                nodes,
            },
            stamp,
        ))
    }

    async fn list_homes(&self, name: &ServerName, bytes_max: u64) -> Result<Listing, PlacementError> {
        let homes = self.folders(name)?.homes();
        Ok(in_background(move || Listing::of(&homes, bytes_max)).await?)
    }

    /// The record of a server whose homes this node holds.
    pub(super) fn held_files<'a>(&self, needs: &'a Needs) -> Option<&'a FilesRecord> {
        needs
            .files
            .as_ref()
            .filter(|files| needs.is_carried() && files.is_held_by(self.own))
    }

    /// See [`Question::Release`].
    pub async fn release(&self, name: &ServerName) -> Result<Option<HomeCopy>, PlacementError> {
        let (local, processes) = (self.local(name), self.upstreams.processes(name));
        let check_has_left = || match self.placed(name)? {
            (_, placement) if placement.runs_on(self.own) => Err(PlacementError::NotHere),
            (needs, _) => Ok(needs),
        };
        while processes.are_running()
            || self
                .needs(name)
                .is_some_and(|needs| self.runs_under_former_name(&needs))
        {
            check_has_left()?;
            tokio::time::sleep(PROCESS_CHECK_EVERY).await;
        }
        let _folders = local.folders.lock().await;
        // The node that asks knows better who the holder is: this one may not have applied its own claim yet.
        if !check_has_left()?.is_carried() || !self.folders(name)?.homes().exists() {
            return Ok(None);
        }
        Ok(Some(self.pack_between_calls(name, CALLS_END_WITHIN).await?.0))
    }

    /// See [`Question::Copy`].
    pub async fn copy_for_backup(&self, name: &ServerName) -> Result<Option<HomeCopy>, PlacementError> {
        let local = self.local(name);
        let _folders = local.folders.lock().await;
        let is_held = self
            .needs(name)
            .is_some_and(|needs| self.held_files(&needs).is_some());
        if !is_held || self.list_homes(name, self.home_bytes_max).await?.bytes > self.home_bytes_max {
            return Ok(None);
        }
        Ok(Some(
            self.pack_between_calls(name, CALLS_END_WITHIN_FOR_BACKUP)
                .await?
                .0,
        ))
    }

    /// Removes what this node no longer needs of a server: outdated archives, and homes that another node has taken over.
    pub async fn tidy(&self, name: &ServerName) -> Result<(), PlacementError> {
        let folders = self.folders(name)?;
        if !folders.homes().exists() && !folders.copies().exists() {
            return Ok(());
        }
        let local = self.local(name);
        let _folders = local.folders.lock().await;
        let (needs, placement) = self.placed(name)?;
        let files = needs.files.as_ref().filter(|_| needs.is_carried());
        let runs_here = placement.runs_on(self.own);
        if let Some(files) = files.filter(|_| !runs_here) {
            if self.is_handing_over(files) {
                return Ok(());
            }
            if !self.upstreams.processes(name).are_running() {
                self.discard_homes(name, files.began_from.clone()).await?;
            }
        }
        let needed = files.and_then(|files| Some(files.copy.as_ref()?.id.clone()));
        let removing = move || {
            folders.remove_copies_except(needed.as_ref());
            Ok(())
        };
        Ok(in_background(removing).await?)
    }
}
