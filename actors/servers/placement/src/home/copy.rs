//! The regular copies. Each home sends its changes to the second node by itself; once a second at most, the record gets an index of all.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;
use troupe_protocol::cluster::Placement;
use troupe_protocol::cluster::PlacementUnit;
use troupe_protocol::id::NodeId;
use troupe_protocol::text::shortened;
use troupe_protocol::time::Timestamp;
use troupe_runtime::blocking;
use troupe_runtime::clock;
use troupe_runtime::try_blocking;

use super::capture::{CaptureWait, HomeCapture, PAUSE_MAX};
use crate::context::PlacementContext;
use crate::copies::archive::HomeListing;
use crate::copies::chunker::CHUNK_BYTES_AVERAGE;
use crate::copies::index::{CopyIndex, HomeVersion, HomeVersions, read_list};
use crate::copies::state::{ChangeCheck, CopyFailure, CopyState, HomeState, PublishState};
use crate::error::PlacementError;
use crate::needs::ServerRequirements;
use crate::record::{CopyLayout, CopyProblem, FilesRecord, HomeCopy};

/// The shortest time between two copies of a home.
const COPY_INTERVAL: Duration = Duration::from_secs(2);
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
/// Copies that fail for this long are a warning.
const FAILING_TOLERATED: Duration = Duration::from_secs(10);
const REASON_CHARS_MAX: usize = 200;

/// A server whose homes this node holds.
struct HeldServer {
    key: String,
    files: FilesRecord,
    /// The node for the copy, if it is up.
    second: Option<NodeId>,
    state: Arc<CopyState>,
}

fn time_to_send(bytes: u64) -> Duration {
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

    fn held_server(self, name: &PlacementUnit) -> Option<HeldServer> {
        let (needs, placement) = self.context.placed(name).ok()?;
        let files = self.held_files(&needs)?.clone();
        let membership = self.context.cluster.membership();
        Some(HeldServer {
            key: needs.key(),
            second: placement.second.filter(|second| membership.is_alive(*second)),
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
            let mut status = state.status.lock();
            let Some(look) = status
                .last_look
                .as_mut()
                .filter(|look| look.second == held.second)
            else {
                return true;
            };
            look.needs_repeat |= processes.may_use_home(home);
            if look.needs_repeat {
                held.state.note_pending_work();
            }
            let is_polled = name.share.is_none() && look.began.elapsed() > POLL_INTERVAL_MAX;
            Instant::now() >= look.next_not_before && (look.needs_repeat || is_polled)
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
            Err(PlacementError::PauseTooLong) => PAUSE_MAX * PAUSE_SHARE,
            Err(_) => began.elapsed().clamp(COPY_INTERVAL, POLL_INTERVAL_MAX),
        };
        status.last_look = Some(ChangeCheck {
            began,
            next_not_before: Instant::now() + rest,
            second: held.second,
            needs_repeat: is_in_use || copied.is_err() || status.versions.during_call.is_some(),
        });
        copied.map(drop)
    }

    /// Ends the work when the server leaves, because its next node waits for this one's last copy.
    async fn while_here<T>(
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

    /// Returns the time until the next look.
    async fn copy_if_changed(
        self,
        name: &PlacementUnit,
        home: &str,
        held: &HeldServer,
        state: &HomeState,
    ) -> Result<Duration, PlacementError> {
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
            return Ok(POLL_INTERVAL_MAX);
        };
        let known = state.status.lock().versions.clone();
        let is_unchanged = state.status.lock().stamp == Some(listing.stamp());
        if is_unchanged && known.during_call.is_none() {
            state.status.lock().current_at = Some(looked_at);
            return Ok(rest);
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
        let mut reader = self.home_reader(name, home, state).await?;
        let ahead = reader.read_ahead().await?;
        let newest = known.newest().map(|version| &version.list);
        let unchanged = ahead.filter(|(list, _)| Some(list) == newest);
        if let Some((_, stamp)) = &unchanged {
            let mut status = state.status.lock();
            status.stamp = *stamp;
            status.current_at = Some(looked_at);
            if known.during_call.is_none() {
                return Ok((began.elapsed() * POLL_SHARE).min(POLL_INTERVAL_MAX));
            }
        }
        // A version made during a call is replaced as soon as the calls have ended.
        let accepts_running_call = unchanged.is_none();
        let capture = match reader.capture(PATIENCE, accepts_running_call).await {
            Err(PlacementError::Busy) if unchanged.is_some() => return Ok(rest),
            capture => capture?,
        };
        drop(reader);
        drop(folders);

        let changed_bytes = self.changed_bytes(&capture, known.newest()).await?;
        self.send_version(name, home, &capture, second).await?;
        let rest = rest
            .max(capture.pause * PAUSE_SHARE)
            .max(time_to_send(changed_bytes));
        capture.note_in(state);
        Ok(rest.max(COPY_INTERVAL))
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
        let changed = capture.chunks.iter().filter(|id| !earlier.contains(id));
        Ok((changed.count() * CHUNK_BYTES_AVERAGE) as u64)
    }

    /// Has the second node fetch one version, so that a large one does not hold up the index of all homes.
    async fn send_version(
        self,
        name: &PlacementUnit,
        home: &str,
        capture: &HomeCapture,
        second: NodeId,
    ) -> Result<(), PlacementError> {
        let mut versions = HomeVersions::default();
        versions.add(capture.version.clone(), capture.is_during_call);
        let homes = BTreeMap::from([(home.to_owned(), versions)]);
        let copy = self
            .context
            .copies()
            .store_copy(name, &CopyIndex { homes }, capture.version.taken_at)
            .await?;
        self.context.peers().replicate_to(second, name, copy).await
    }

    /// Writes the newest versions into the server's record, or why there are none.
    pub async fn publish_copy(self, name: &PlacementUnit) -> Result<(), PlacementError> {
        let Some(state) = self.held_server(name).map(|held| held.state) else {
            return Ok(());
        };
        let mut publishing = state.publishing.lock().await;
        let Some(held) = self
            .held_server(name)
            .filter(|held| Arc::ptr_eq(&held.state, &state))
        else {
            return Ok(());
        };
        let mut after = held.files.clone();
        after
            .revertible
            .take_if(|revertible| revertible.until < clock::now());
        let mut homes = self.home_states(name, &state)?;
        if name.share.is_some() {
            after.home_count = u32::try_from(homes.len()).unwrap_or(u32::MAX);
        }
        let has_all_sizes = homes.values().all(|home| home.status.lock().last_look.is_some());
        let is_too_large = state.largest_home_bytes() > self.context.home_bytes_max;
        // Without a limit to its age, the copy of such a home would be worse than none.
        homes.retain(|_, home| home.status.lock().bytes <= self.context.home_bytes_max);
        if is_too_large && homes.is_empty() {
            after.copy = None;
            after.revertible = None;
            after.trouble = Some(CopyProblem::TooLarge);
        } else if has_all_sizes || after.trouble.is_none() {
            if let Some(second) = held.second
                && publishing.not_before.is_none_or(|at| Instant::now() >= at)
            {
                let renewing = self.renew_index(name, &homes, second, &mut publishing, &mut after);
                let renewed = self.while_here(name, renewing).await;
                CopyFailure::note(&mut publishing.failure, &renewed);
                if let Err(error) = renewed {
                    tracing::debug!(server = %name, %error, "cannot renew the copy of a server's files yet");
                    publishing.not_before = Some(Instant::now() + COPY_INTERVAL);
                    // The next looks store the chunks again that this node may have lost.
                    for home in homes.values() {
                        let mut status = home.status.lock();
                        status.stamp = None;
                        if let Some(look) = &mut status.last_look {
                            look.needs_repeat = true;
                        }
                    }
                }
            } else if held.second.is_none() {
                publishing.failure = None;
            }
            after.trouble = is_too_large
                .then_some(CopyProblem::TooLarge)
                .or_else(|| lasting_failure(&homes, &publishing));
        }
        if publishing.failure.is_some() {
            state.note_pending_work();
        }
        if after == held.files {
            return Ok(());
        }
        self.context
            .write_files(&held.key, Some(&held.files), &after, None)
            .await
    }

    async fn renew_index(
        self,
        name: &PlacementUnit,
        homes: &BTreeMap<String, Arc<HomeState>>,
        second: NodeId,
        publishing: &mut PublishState,
        files: &mut FilesRecord,
    ) -> Result<(), PlacementError> {
        let latest = publishing
            .latest
            .as_ref()
            .filter(|(copy, _)| Some(copy) == files.copy.as_ref());
        let recorded = match latest {
            Some((_, index)) => Some(index.clone()),
            None => self.context.copies().recorded_index(files).await?,
        };
        let Some(index) = newest_index(homes, recorded, files.revertible.is_some()) else {
            return Ok(());
        };
        let copied_at = copied_at(homes, &index);
        let is_current = |(copy, published): &(HomeCopy, CopyIndex)| {
            let has_chunks = copy.layout == CopyLayout::Chunks;
            let has_time = copied_at.is_none_or(|at| at <= copy.taken_at);
            *published == index && copy.nodes.contains(&second) && has_chunks && has_time
        };
        if latest.is_some_and(is_current) {
            return Ok(());
        }
        let mut copy = self
            .context
            .copies()
            .store_copy(name, &index, copied_at.unwrap_or_else(clock::now))
            .await?;
        if copy.layout == CopyLayout::Archive {
            publishing.not_before = Some(Instant::now() + time_to_send(copy.bytes));
        }
        self.context
            .peers()
            .replicate_to(second, name, copy.clone())
            .await?;
        copy.nodes.push(second);
        files.copy = Some(copy.clone());
        publishing.latest = Some((copy, index));
        Ok(())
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
                .is_some_and(|look| !look.needs_repeat);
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
        held.state.publishing.lock().await.not_before = None;
        let _ = self.publish_copy(name).await;
    }
}

/// The recorded index with the versions of this claim. Absent while it would lack a home that the recorded copy may have.
fn newest_index(
    homes: &BTreeMap<String, Arc<HomeState>>,
    mut recorded: Option<CopyIndex>,
    is_revertible: bool,
) -> Option<CopyIndex> {
    let mut index = CopyIndex::default();
    for (home, state) in homes {
        let earlier = recorded.as_mut().and_then(|recorded| recorded.homes.remove(home));
        let mut versions = earlier.unwrap_or_default();
        let status = state.status.lock();
        if let Some(version) = &status.versions.between_calls {
            versions.add(version.clone(), false);
        }
        if let Some(version) = &status.versions.during_call {
            versions.add(version.clone(), true);
        }
        if !is_revertible {
            versions.before_failover = None;
        }
        if versions.newest().is_some() {
            index.homes.insert(home.clone(), versions);
        } else if recorded.is_none() {
            return None;
        }
    }
    Some(index)
}

/// The time up to which the index has the changes of all homes. Absent without homes.
fn copied_at(homes: &BTreeMap<String, Arc<HomeState>>, index: &CopyIndex) -> Option<Timestamp> {
    let mut copied_at = index.newest().map(|version| version.taken_at).max()?;
    for state in homes.values() {
        let status = state.status.lock();
        let may_have_changed = status.last_look.is_some_and(|look| look.needs_repeat);
        if may_have_changed && let Some(current_at) = status.current_at {
            copied_at = copied_at.min(current_at);
        }
    }
    Some(copied_at)
}

fn lasting_failure(
    homes: &BTreeMap<String, Arc<HomeState>>,
    publishing: &PublishState,
) -> Option<CopyProblem> {
    let trouble = |failure: Option<&CopyFailure>| {
        let failure = failure.filter(|failure| failure.since.elapsed() > FAILING_TOLERATED)?;
        Some(CopyProblem::Failing(shortened(&failure.reason, REASON_CHARS_MAX)))
    };
    let of_home = homes
        .values()
        .find_map(|home| trouble(home.status.lock().failure.as_ref()));
    of_home.or_else(|| trouble(publishing.failure.as_ref()))
}

#[cfg(test)]
mod tests {
    use troupe_store::BlobId;

    use super::*;

    fn version(number: u8) -> HomeVersion {
        HomeVersion {
            list: BlobId::of(&[number]),
            bytes: 512,
            taken_at: Timestamp::from_unix_ms(number.into()),
        }
    }

    fn homes(names: &[&str]) -> BTreeMap<String, Arc<HomeState>> {
        CopyState::default().of_homes(names.iter().map(ToString::to_string).collect())
    }

    #[test]
    fn a_first_index_waits_for_all_homes() {
        let homes = homes(&["1-ana", "1-bo"]);
        homes["1-ana"].status.lock().versions.add(version(1), false);
        assert_eq!(newest_index(&homes, None, false), None);
        homes["1-bo"].status.lock().versions.add(version(2), false);
        assert_eq!(newest_index(&homes, None, false).unwrap().homes.len(), 2);
    }

    #[test]
    fn a_version_during_a_call_joins_the_recorded_one_and_a_removed_home_leaves() {
        let mut recorded = CopyIndex::default();
        for home in ["1-ana", "1-erased"] {
            let versions = recorded.homes.entry(home.to_owned()).or_default();
            versions.add(version(1), false);
        }
        let homes = homes(&["1-ana", "1-new"]);
        homes["1-ana"].status.lock().versions.add(version(2), true);
        let index = newest_index(&homes, Some(recorded), false).unwrap();
        assert_eq!(index.homes.keys().collect::<Vec<_>>(), ["1-ana"]);
        assert_eq!(index.homes["1-ana"].newest(), Some(&version(2)));
        assert_eq!(index.homes["1-ana"].safer(), Some(&version(1)));
    }
}
