//! Once a second at most, the record gets an index of the newest versions of all homes, or the reason why it lacks them.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;
use troupe_protocol::cluster::PlacementUnit;
use troupe_protocol::id::NodeId;
use troupe_protocol::text::shortened;
use troupe_protocol::time::Timestamp;
use troupe_runtime::clock;

use super::copy::{COPY_INTERVAL, HomeCopier, time_to_send};
use crate::copies::index::CopyIndex;
use crate::copies::state::{CopyFailure, HomeState, PublishState};
use crate::error::PlacementError;
use crate::record::{CopyLayout, CopyProblem, FilesRecord, HomeCopy};

/// Copies that fail for this long are a warning.
const FAILING_TOLERATED: Duration = Duration::from_secs(10);
const REASON_CHARS_MAX: usize = 200;

impl HomeCopier<'_> {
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
    use crate::copies::index::HomeVersion;
    use crate::copies::state::CopyState;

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
