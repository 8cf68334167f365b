//! An answer leaves only when no failover can lose what its call has written.
//!
//! Either the second node has stored the home as it was after the call, and the record names that node, or the record says that the
//! copy is behind, so that a failover waits for the holder. Only the holder changes between these two, under one lock.
//! A node that takes over first closes the second node's store, so that a former holder's late version is refused.

use std::sync::Arc;
use std::time::Duration;

use futures::{StreamExt, TryStreamExt};
use tokio::time::Instant;
use troupe_protocol::cluster::PlacementUnit;
use troupe_protocol::id::NodeId;
use troupe_runtime::{blocking, clock};

use super::capture::{HomeCapture, ReadBlobs, inodes_mapped_by};
use super::copy::{HeldServer, HomeCopier};
use super::publish::PublishTime;
use crate::context::PlacementContext;
use crate::copies::changes::ChangeTracker;
use crate::copies::state::HomeState;
use crate::error::PlacementError;
use crate::needs::has_copies_of_answers;
use crate::record::{CopyCompleteness, FilesRecord};

/// How long an answer waits for its copy.
const WAIT_MAX: Duration = Duration::from_secs(5);
/// A process that is starting is not paused, and may change a home while it is read.
const READINGS_MAX: usize = 3;
const HOMES_AT_ONCE_MAX: usize = 16;

/// Keeps answers from outliving their writes.
#[derive(Clone, Copy)]
pub(crate) struct AnswerGuard<'a> {
    pub context: &'a PlacementContext,
}

impl AnswerGuard<'_> {
    /// `None` while no answer waits.
    fn home_name(self, name: &PlacementUnit, owner: &str) -> Option<String> {
        if !has_copies_of_answers(&self.context.cluster.membership()) {
            return None;
        }
        let entry = self.context.registry.view().get(name.server.as_str())?;
        Some(format!("{}-{owner}", entry.created_at.unix_ms()))
    }

    fn tracker_of(self, name: &PlacementUnit, home: &str) -> Option<Arc<ChangeTracker>> {
        let state = self.context.local(name).copy_state.lock().of_home(home)?;
        state.tracker.lock().clone()
    }

    fn processes_in(self, name: &PlacementUnit, home: &str) -> Vec<u32> {
        self.context
            .upstreams
            .local_servers()
            .processes_in_home(name, home)
            .ids()
    }

    fn has_given_up(self, name: &PlacementUnit) -> bool {
        self.context.local(name).gave_up_at.lock().is_some()
    }

    /// Begins to track the home. Without that, the call counts as one that has written.
    pub async fn before_call(self, name: &PlacementUnit, owner: &str) -> Option<()> {
        let home = self.home_name(name, owner)?;
        if self.has_given_up(name)
            || self
                .tracker_of(name, &home)
                .is_some_and(|tracker| tracker.has_baseline())
        {
            return Some(());
        }
        let state = self.context.copier().held_server(name)?.state.of_used_home(&home);
        let root = self.context.folders(name).ok()?.homes();
        let caches = self.context.registry.cache_folders(&name.server);
        let tracker = ChangeTracker::new(
            &self.context.watcher,
            root,
            &home,
            &caches,
            self.context.home_bytes_max,
        );
        let tracker = Arc::clone(state.tracker.lock().get_or_insert_with(|| Arc::new(tracker)));
        let processes = self.processes_in(name, &home);
        blocking(move || tracker.begin(&inodes_mapped_by(&processes)))
            .await
            .ok()?
            .ok()
    }

    /// See [`HomeManager::before_answer`](troupe_connections::upstream::HomeManager::before_answer).
    pub async fn before_answer(
        self,
        name: &PlacementUnit,
        owner: &str,
        call_began: Instant,
    ) -> Result<(), PlacementError> {
        let ended_at = Instant::now();
        let Some(home) = self.home_name(name, owner) else {
            return self.answer_under_former_name(name, owner).await;
        };
        if self.has_given_up(name) {
            return self.answer_without_copy(name, &home).await;
        }
        if let Some(tracker) = self.tracker_of(name, &home) {
            let processes = self.processes_in(name, &home);
            if !blocking(move || tracker.has_changed(call_began, &inodes_mapped_by(&processes))).await? {
                return Ok(());
            }
        }
        let copying = self.copy_for_answer(name, &home, call_began, ended_at);
        let copied = tokio::time::timeout(WAIT_MAX, copying).await;
        let Err(error) = copied.unwrap_or(Err(PlacementError::CopyTooSlow)) else {
            return Ok(());
        };
        tracing::debug!(server = %name, %error, "a call is answered before the copy of its changes");
        self.answer_without_copy(name, &home).await
    }

    /// The process of a renamed server finishes its calls, but no copy can pause it.
    async fn answer_under_former_name(
        self,
        former: &PlacementUnit,
        owner: &str,
    ) -> Result<(), PlacementError> {
        if !has_copies_of_answers(&self.context.cluster.membership()) {
            return Ok(());
        }
        let registry = self.context.registry.view();
        let is_former = |name: &String| name == former.server.as_str();
        let renamed = registry
            .entries()
            .find(|entry| entry.operation.former_names.iter().any(is_former));
        let Some(name) = renamed.map(|entry| PlacementUnit::new(&entry.name, former.share)) else {
            return Ok(());
        };
        match self.home_name(&name, owner) {
            Some(home) => self.answer_without_copy(&name, &home).await,
            None => Ok(()),
        }
    }

    async fn copy_for_answer(
        self,
        name: &PlacementUnit,
        home: &str,
        call_began: Instant,
        ended_at: Instant,
    ) -> Result<(), PlacementError> {
        let held = self
            .context
            .copier()
            .held_server(name)
            .ok_or(PlacementError::NotHere)?;
        let second = held.second.ok_or(PlacementError::NoSecondNode)?;
        let wanted = WantedCopy {
            name,
            home,
            held: &held,
            second,
        };
        let state = held.state.of_used_home(home);
        if !self
            .send_changes(&wanted, &state, Some((call_began, ended_at)))
            .await?
        {
            return Ok(());
        }
        if self.is_content_with(name, &held.key, second).await? {
            return Ok(());
        }
        self.catch_up(name, &held, second).await?;
        if self.is_content_with(name, &held.key, second).await? {
            Ok(())
        } else {
            Err(PlacementError::NoSecondNode)
        }
    }

    async fn is_content_with(
        self,
        name: &PlacementUnit,
        key: &str,
        second: NodeId,
    ) -> Result<bool, PlacementError> {
        let local = self.context.local(name);
        let known = local.answer_record.lock().await;
        let files = self.context.files.get(key)?;
        let is_content =
            |files: FilesRecord| files.is_held_by(self.context.own) && files.is_content_with(second);
        Ok(!known.is_uncertain && files.is_some_and(is_content))
    }

    /// Has the second node store a home as it was at the end of a call, or else with every answered write. Returns false if the
    /// call, which is given by its beginning and end, turns out to have changed nothing.
    async fn send_changes(
        self,
        wanted: &WantedCopy<'_>,
        state: &HomeState,
        call: Option<(Instant, Instant)>,
    ) -> Result<bool, PlacementError> {
        let _turn = state.answering.lock().await;
        let up_to = call.map_or(state.status.lock().answered_uncopied_at, |(_, ended_at)| {
            Some(ended_at)
        });
        if state.status.lock().is_sent_to(wanted.second, up_to) {
            return Ok(true);
        }
        let (capture, blobs) = self.capture(wanted, state).await?;
        let tracked = state.tracker.lock().clone().zip(capture.content.baseline.clone());
        let list = &capture.content.version.list;
        if !state
            .status
            .lock()
            .confirm_sent(wanted.second, list, capture.paused_at)
        {
            if let Some(((tracker, now), (began, _))) = tracked.as_ref().zip(call)
                && tracker.is_unchanged_in(now, began)
            {
                return Ok(false);
            }
            self.send(wanted, state, &capture, blobs).await?;
        }
        // The next call must not pass as unchanged while the record may not name that node yet.
        if let Some((tracker, baseline)) = tracked
            && self
                .is_content_with(wanted.name, &wanted.held.key, wanted.second)
                .await?
        {
            tracker.note_copied(&baseline);
        }
        Ok(true)
    }

    async fn capture(
        self,
        wanted: &WantedCopy<'_>,
        state: &HomeState,
    ) -> Result<(HomeCapture, ReadBlobs), PlacementError> {
        let reader = self
            .context
            .copier()
            .home_reader(wanted.name, wanted.home, state)?;
        for _ in 1..READINGS_MAX {
            match reader.capture_for_answer().await {
                Err(PlacementError::Changed | PlacementError::Io(_)) => {}
                captured => return captured,
            }
        }
        reader.capture_for_answer().await
    }

    async fn send(
        self,
        wanted: &WantedCopy<'_>,
        state: &HomeState,
        capture: &HomeCapture,
        mut blobs: ReadBlobs,
    ) -> Result<(), PlacementError> {
        let version = HomeCopier::offer(&wanted.held.files, wanted.home, state, capture);
        let are_all_enclosed = blobs.are_all_enclosed();
        let enclosed = std::mem::take(&mut blobs.enclosed).into();
        let sending = self
            .context
            .peers()
            .keep_newest_at(wanted.second, wanted.name, version, enclosed);
        let _pins = if are_all_enclosed {
            // Both nodes wait for their disks at the same time.
            tokio::try_join!(blobs.finish(), sending)?.0
        } else {
            let pins = blobs.finish().await?;
            sending.await?;
            pins
        };
        HomeCopier::note_sent(state, capture, wanted.second);
        Ok(())
    }

    /// Sends what the second node lacks of all homes, and has the record say so.
    async fn catch_up(
        self,
        name: &PlacementUnit,
        held: &HeldServer,
        second: NodeId,
    ) -> Result<(), PlacementError> {
        let copier = self.context.copier();
        let mut sending = Vec::new();
        for (home, state) in copier.home_states(name, &held.state)? {
            if !state.status.lock().is_complete_at(second) {
                sending.push(async move {
                    let wanted = WantedCopy {
                        name,
                        home: &home,
                        held,
                        second,
                    };
                    self.send_changes(&wanted, &state, None).await
                });
            }
        }
        let sent = futures::stream::iter(sending).buffer_unordered(HOMES_AT_ONCE_MAX);
        sent.try_collect::<Vec<_>>().await?;
        copier.publish_copy(name, PublishTime::Now).await
    }

    /// Records that the copy is behind. Calls then do not wait until it has caught up.
    async fn answer_without_copy(self, name: &PlacementUnit, home: &str) -> Result<(), PlacementError> {
        let Some(needs) = self.context.needs(name).filter(|needs| needs.is_carried()) else {
            return Ok(());
        };
        let files = self
            .context
            .copier()
            .held_files(&needs)
            .ok_or(PlacementError::NotHere)?;
        let local = self.context.local(name);
        let mut known = local.answer_record.lock().await;
        let state = self.context.copy_state(name, files.claims).of_used_home(home);
        state.status.lock().answered_uncopied_at = Some(Instant::now());
        let is_uncertain = known.is_uncertain;
        let mark = |files: &mut FilesRecord| {
            if !files.is_held_by(self.context.own) {
                return Err(PlacementError::NotHere);
            }
            if is_uncertain || !files.completeness.is_behind() {
                files.completeness = CopyCompleteness::BehindSince(clock::now());
            }
            Ok(())
        };
        self.context.change_files(&needs.key(), mark).await?;
        known.is_uncertain = false;
        local.gave_up_at.lock().get_or_insert_with(Instant::now);
        Ok(())
    }

    /// Lets calls wait again once the regular copies have come near, and then completes the copy.
    pub async fn recover(self, name: &PlacementUnit) -> Result<(), PlacementError> {
        let copier = self.context.copier();
        let held = copier.held_server(name).filter(|held| held.sends_newest);
        let Some((second, held)) = held.and_then(|held| Some((held.second?, held))) else {
            return Ok(());
        };
        if held.files.is_content_with(second) && !held.files.completeness.is_behind() {
            return Ok(());
        }
        held.state.note_pending_work();
        let local = self.context.local(name);
        let gave_up_at = *local.gave_up_at.lock();
        let is_near = |home: &Arc<HomeState>| {
            let status = home.status.lock();
            status.is_sent_to(second, status.answered_uncopied_at.min(gave_up_at))
        };
        if !copier.home_states(name, &held.state)?.values().all(is_near) {
            return Ok(());
        }
        *local.gave_up_at.lock() = None;
        let catching_up = tokio::time::timeout(WAIT_MAX, self.catch_up(name, &held, second));
        catching_up.await.unwrap_or(Err(PlacementError::CopyTooSlow))
    }

    /// Writes a record with a new index. It becomes complete, or names another node as such, only if that has every answered write.
    pub(super) async fn write_published(
        self,
        name: &PlacementUnit,
        held: &HeldServer,
        mut after: FilesRecord,
    ) -> Result<(), PlacementError> {
        let before = &held.files;
        let complete_at = |files: &FilesRecord| {
            let newer = files.newer_versions?;
            (files.completeness == CopyCompleteness::Complete).then_some(newer.node)
        };
        let local = self.context.local(name);
        let mut locked = None;
        if let Some(second) = complete_at(&after).filter(|node| complete_at(before) != Some(*node)) {
            let mut known = local.answer_record.lock().await;
            let homes = self.context.copier().home_states(name, &held.state)?;
            let is_current = Arc::ptr_eq(&local.copy_state.lock(), &held.state);
            let has_all = homes
                .values()
                .all(|home| home.status.lock().is_complete_at(second));
            if is_current && has_all && !self.has_given_up(name) {
                known.is_uncertain = true;
                locked = Some(known);
            } else if before.completeness == CopyCompleteness::Complete {
                return Ok(());
            } else {
                after.completeness = before.completeness;
            }
        }
        if after != *before {
            self.context
                .write_files(&held.key, Some(before), &after, None)
                .await?;
        }
        if let Some(mut known) = locked {
            known.is_uncertain = false;
        }
        Ok(())
    }
}

/// A home that has to reach the second node.
struct WantedCopy<'a> {
    name: &'a PlacementUnit,
    home: &'a str,
    held: &'a HeldServer,
    second: NodeId,
}
