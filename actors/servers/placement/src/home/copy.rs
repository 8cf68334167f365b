//! The regular copies. Each home sends its changes to the second node by itself, and `publish` then names them in the record.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;
use troupe_protocol::cluster::{Placement, PlacementUnit};
use troupe_protocol::id::NodeId;
use troupe_runtime::blocking;
use troupe_runtime::clock;
use troupe_runtime::try_blocking;

use super::capture::{CaptureWait, HomeCapture, PAUSE_MAX};
use super::newest::NewestVersion;
use super::publish::PublishTime;
use crate::context::PlacementContext;
use crate::copies::archive::HomeListing;
use crate::copies::chunker::CHUNK_BYTES_AVERAGE;
use crate::copies::index::{CopyIndex, HomeVersion, HomeVersions, read_list};
use crate::copies::state::{ChangeCheck, CopyFailure, CopyState, HomeState, SentVersion};
use crate::error::PlacementError;
use crate::needs::{ServerRequirements, has_copies_of_answers};
use crate::record::{FilesRecord, VersionNumber};

/// The shortest time between two copies of a home.
pub(super) const COPY_INTERVAL: Duration = Duration::from_secs(2);
/// What the changes of a home may take of the disks and the network on average.
const COPIED_BYTES_PER_S: f64 = 4e6;
/// Looking for changes takes at most one in this many parts of the time.
const POLL_SHARE: u32 = 20;
/// The same for the pauses of its processes.
const PAUSE_SHARE: u32 = 10;
/// The time between two looks at a home that is not copied, or at a shared one that no process uses.
const POLL_INTERVAL_MAX: Duration = Duration::from_secs(30);
const PATIENCE: CaptureWait = CaptureWait {
    wait: Duration::from_secs(1),
    hold: Duration::from_millis(100),
};

/// A server whose homes this node holds.
pub(super) struct HeldServer {
    pub key: String,
    pub files: FilesRecord,
    /// The node for the copy, if it is up.
    pub second: Option<NodeId>,
    pub state: Arc<CopyState>,
    /// Whether the second node keeps the newest version of each home. Before format 7, it keeps only the copy in the record.
    pub sends_newest: bool,
}

/// The time until the next look at a home.
#[derive(Clone, Copy)]
struct LookRest {
    usual: Duration,
    /// For the sake of its processes.
    least: Duration,
}

impl LookRest {
    fn after(usual: Duration, least: Duration) -> Self {
        let usual = usual.max(least);
        Self { usual, least }
    }

    fn fixed(rest: Duration) -> Self {
        Self::after(rest, rest)
    }
}

pub(super) fn time_to_send(bytes: u64) -> Duration {
    Duration::from_secs_f64(bytes as f64 / COPIED_BYTES_PER_S)
}

/// Copies changed homes to the second node.
#[derive(Clone, Copy)]
pub(crate) struct HomeCopier<'a> {
    pub context: &'a PlacementContext,
}

impl HomeCopier<'_> {
    /// The record of a server whose homes this node holds.
    pub(super) fn held_files(self, needs: &ServerRequirements) -> Option<&FilesRecord> {
        needs
            .files
            .as_ref()
            .filter(|files| needs.is_carried() && files.is_held_by(self.context.own))
    }

    pub(super) fn held_server(self, name: &PlacementUnit) -> Option<HeldServer> {
        let (needs, placement) = self.context.placed(name).ok()?;
        let files = self.held_files(&needs)?.clone();
        let membership = self.context.cluster.membership();
        // Calls that finish after a planned move has begun go on with the node that the record names.
        let second = match files.newer_versions {
            Some(newer) if !placement.runs_on(self.context.own) => Some(newer.node),
            _ => placement.second,
        };
        Some(HeldServer {
            key: needs.key(),
            second: second.filter(|second| membership.is_alive(*second)),
            sends_newest: has_copies_of_answers(&membership),
            state: self.context.copy_state(name, files.claims),
            files,
        })
    }

    pub(super) fn home_states(
        self,
        name: &PlacementUnit,
        state: &CopyState,
    ) -> Result<BTreeMap<String, Arc<HomeState>>, PlacementError> {
        Ok(state.of_homes(self.context.folders(name)?.home_names()?))
    }

    /// The homes of a server that are due for a look for changes.
    pub fn homes_to_copy(self, name: &PlacementUnit) -> Vec<String> {
        let Some(held) = self.held_server(name) else {
            return Vec::new();
        };
        // `publish_copy` reports a folder that cannot be read.
        let mut homes = self.home_states(name, &held.state).unwrap_or_default();
        let processes = self.context.upstreams.local_servers().processes(name);
        homes.retain(|home, state| {
            let is_in_use = processes.may_use_home(home);
            if !is_in_use {
                state.tracker.lock().take();
            }
            let mut status = state.status.lock();
            let lacks_answers = held.sends_newest
                && status.bytes <= self.context.home_bytes_max
                && held.second.is_some_and(|second| !status.is_complete_at(second));
            let Some(look) = status
                .last_look
                .as_mut()
                .filter(|look| look.second == held.second)
            else {
                return true;
            };
            look.needs_repeat |= is_in_use || lacks_answers;
            if look.needs_repeat {
                held.state.note_pending_work();
            }
            let is_polled = name.share.is_none() && look.began.elapsed() > POLL_INTERVAL_MAX;
            let not_before = if lacks_answers {
                look.urgent_not_before
            } else {
                look.next_not_before
            };
            Instant::now() >= not_before && (look.needs_repeat || is_polled)
        });
        if !homes.is_empty() {
            held.state.note_pending_work();
        }
        homes.into_keys().collect()
    }

    /// Has the second node keep the changes of a home.
    pub async fn copy_home(self, name: &PlacementUnit, home: &str) -> Result<(), PlacementError> {
        let Some(held) = self.held_server(name) else {
            return Ok(());
        };
        let Some(state) = held.state.of_home(home) else {
            return Ok(());
        };
        let _copying = state.copying.lock().await;
        let began = Instant::now();
        let is_in_use = self
            .context
            .upstreams
            .local_servers()
            .processes(name)
            .may_use_home(home);
        let copied = self
            .while_here(name, self.copy_if_changed(name, home, &held, &state))
            .await;
        let mut status = state.status.lock();
        CopyFailure::note(&mut status.failure, &copied);
        let rest = match &copied {
            Ok(rest) => *rest,
            Err(PlacementError::PauseTooLong) => LookRest::fixed(PAUSE_MAX * PAUSE_SHARE),
            Err(_) => LookRest::fixed(began.elapsed().clamp(COPY_INTERVAL, POLL_INTERVAL_MAX)),
        };
        status.last_look = Some(ChangeCheck {
            began,
            next_not_before: Instant::now() + rest.usual,
            urgent_not_before: Instant::now() + rest.least,
            second: held.second,
            needs_repeat: is_in_use || copied.is_err() || status.versions.during_call.is_some(),
        });
        copied.map(drop)
    }

    /// Ends the work when the server leaves, because its next node waits for this one's last copy.
    pub(super) async fn while_here<T>(
        self,
        name: &PlacementUnit,
        work: impl Future<Output = Result<T, PlacementError>>,
    ) -> Result<T, PlacementError> {
        let has_left = |placement: &Placement| !placement.runs_on(self.context.own);
        tokio::select! {
            done = work => done,
            _ = self.context.wait_for(name, has_left) => Err(PlacementError::NotHere),
        }
    }

    async fn copy_if_changed(
        self,
        name: &PlacementUnit,
        home: &str,
        held: &HeldServer,
        state: &HomeState,
    ) -> Result<LookRest, PlacementError> {
        let local = self.context.local(name);
        let folders = local.folders.read().await;
        let began = Instant::now();
        let looked_at = clock::now();
        let listing = self.list_home(name, home).await?;
        let rest = began.elapsed() * POLL_SHARE;
        state.status.lock().bytes = listing.bytes;
        let is_too_large = listing.bytes > self.context.home_bytes_max;
        let (Some(second), false) = (held.second, is_too_large) else {
            // Versions that are not renewed would keep deleted data.
            let mut status = state.status.lock();
            status.versions = HomeVersions::default();
            status.stamp = None;
            status.sent = None;
            return Ok(LookRest::fixed(POLL_INTERVAL_MAX));
        };
        let (known, known_stamp) = {
            let status = state.status.lock();
            (status.versions.clone(), status.stamp)
        };
        let is_at_second = |version: &HomeVersion| {
            !held.sends_newest || state.status.lock().confirm_sent(second, &version.list, began)
        };
        let is_unchanged = known_stamp == Some(listing.stamp()) && known.newest().is_some_and(is_at_second);
        if is_unchanged && known.during_call.is_none() {
            state.status.lock().current_at = Some(looked_at);
            return Ok(LookRest::after(rest, Duration::ZERO));
        }
        // Otherwise this node may have most chunks already. Each new one checks the space, too.
        if known.newest().is_some() || held.files.copy.is_none() {
            let copied_bytes = known.newest().map_or(0, |version| version.bytes);
            self.context
                .blobs
                .reserve()
                .check_space(listing.bytes.saturating_sub(copied_bytes))?;
        }

        let _turn = self.context.copying.acquire().await;
        let mut reader = self.home_reader(name, home, state)?;
        let ahead = reader.read_ahead().await?;
        let newest = known.newest().map(|version| &version.list);
        let unchanged =
            ahead.filter(|ahead| Some(&ahead.version.list) == newest && is_at_second(&ahead.version));
        if let Some(unchanged) = &unchanged {
            let mut status = state.status.lock();
            if status.versions == known {
                status.stamp = unchanged.stamp;
            }
            status.current_at = Some(looked_at);
            if known.during_call.is_none() {
                let rest = (began.elapsed() * POLL_SHARE).min(POLL_INTERVAL_MAX);
                return Ok(LookRest::after(rest, Duration::ZERO));
            }
        }
        // A version made during a call is replaced as soon as the calls have ended.
        let accepts_running_call = unchanged.is_none();
        let (capture, _pins) = match reader.capture(PATIENCE, accepts_running_call).await {
            Err(PlacementError::Busy) if unchanged.is_some() => {
                return Ok(LookRest::after(rest, Duration::ZERO));
            }
            capture => capture?,
        };
        drop(reader);
        drop(folders);

        let changed_bytes = self.changed_bytes(&capture, known.newest()).await?;
        if held.sends_newest {
            let version = Self::offer(&held.files, home, state, &capture);
            self.context
                .peers()
                .keep_newest_at(second, name, version, Vec::new())
                .await?;
            Self::note_sent(state, &capture, second);
        } else {
            self.send_as_copy(name, home, &capture, second).await?;
            capture.note_in(state);
        }
        let rest = rest.max(time_to_send(changed_bytes));
        Ok(LookRest::after(
            rest,
            (capture.pause * PAUSE_SHARE).max(COPY_INTERVAL),
        ))
    }

    /// What the second node gets of a capture.
    pub(super) fn offer(
        files: &FilesRecord,
        home: &str,
        state: &HomeState,
        capture: &HomeCapture,
    ) -> NewestVersion {
        let mut status = state.status.lock();
        status.offered_number = status.offered_number.max(capture.pending.number);
        let mut versions = status.versions.clone();
        versions.add(capture.content.version.clone(), capture.is_during_call);
        NewestVersion {
            home: home.to_owned(),
            number: VersionNumber {
                claim: files.claims,
                within_claim: capture.pending.number,
            },
            versions,
        }
    }

    pub(super) fn note_sent(state: &HomeState, capture: &HomeCapture, node: NodeId) {
        capture.note_in(state);
        let mut status = state.status.lock();
        if status
            .sent
            .as_ref()
            .is_none_or(|sent| sent.number < capture.pending.number)
        {
            status.sent = Some(SentVersion {
                node,
                number: capture.pending.number,
                list: capture.content.version.list.clone(),
                current_at: capture.paused_at,
            });
        }
    }

    pub(super) async fn list_home(
        self,
        name: &PlacementUnit,
        home: &str,
    ) -> Result<HomeListing, PlacementError> {
        let root = self.context.folders(name)?.homes();
        let home = home.to_owned();
        let bytes_max = self.context.home_bytes_max;
        try_blocking(move || Ok(HomeListing::of_home(&root, &home, bytes_max)?)).await
    }

    /// An estimate. A first version counts as nothing, so that the changes after it do not wait.
    async fn changed_bytes(
        self,
        capture: &HomeCapture,
        earlier: Option<&HomeVersion>,
    ) -> Result<u64, PlacementError> {
        let Some(list) = earlier.map(|version| version.list.clone()) else {
            return Ok(0);
        };
        let blobs = self.context.blobs.clone();
        let earlier = blocking(move || read_list(&blobs, &list).unwrap_or_default()).await?;
        let earlier: HashSet<_> = earlier.into_iter().collect();
        let changed = capture.content.chunks.iter().filter(|id| !earlier.contains(id));
        Ok((changed.count() * CHUNK_BYTES_AVERAGE) as u64)
    }

    /// Before format 7: has the second node fetch one version, so that a large one does not hold up the index of all homes.
    async fn send_as_copy(
        self,
        name: &PlacementUnit,
        home: &str,
        capture: &HomeCapture,
        second: NodeId,
    ) -> Result<(), PlacementError> {
        let mut versions = HomeVersions::default();
        versions.add(capture.content.version.clone(), capture.is_during_call);
        let homes = BTreeMap::from([(home.to_owned(), versions)]);
        let copy = self
            .context
            .copies()
            .store_copy(name, &CopyIndex { homes }, capture.content.version.taken_at)
            .await?;
        self.context.peers().replicate_to(second, name, copy).await
    }

    /// On the holder: copies the changed homes without waiting for their turn.
    pub async fn hasten_copy(self, name: &PlacementUnit) {
        let Some(held) = self.held_server(name) else {
            return;
        };
        // The node's loop tries again, and a failure that lasts becomes a warning.
        for (home, state) in self.home_states(name, &held.state).unwrap_or_default() {
            let is_copied = state
                .status
                .lock()
                .last_look
                .is_some_and(|look| !look.needs_repeat && look.second == held.second);
            let is_asleep = name.share.is_some()
                && !self
                    .context
                    .upstreams
                    .local_servers()
                    .processes(name)
                    .may_use_home(&home);
            if !(is_asleep && is_copied) {
                let _ = self.copy_home(name, &home).await;
            }
        }
        held.state.note_pending_work();
        let _ = self.publish_copy(name, PublishTime::Now).await;
    }
}
