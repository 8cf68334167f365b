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

use super::copy::{COPY_INTERVAL, HeldServer, HomeCopier, time_to_send};
use crate::copies::index::CopyIndex;
use crate::copies::state::{CopyFailure, HomeState, PublishState};
use crate::error::PlacementError;
use crate::record::{
    CopyCompleteness, CopyLayout, CopyProblem, FilesRecord, HomeCopy, NewerVersions, VersionNumber,
};

/// Copies that fail for this long are a warning.
const FAILING_TOLERATED: Duration = Duration::from_secs(10);
/// While the second node has every answered write, a new index only lets it drop older versions.
const COMPLETE_INDEX_INTERVAL: Duration = Duration::from_secs(5);
const REASON_CHARS_MAX: usize = 200;

type HomeStates = BTreeMap<String, Arc<HomeState>>;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum PublishTime {
    WhenDue,
    Now,
}

impl HomeCopier<'_> {
    /// Writes the newest versions into the server's record, or why there are none.
    pub async fn publish_copy(self, name: &PlacementUnit, time: PublishTime) -> Result<(), PlacementError> {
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
        // Before the homes are listed, so that they have all versions up to this one.
        let settled = self.context.local(name).versions.settled();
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
            after.newer_versions = None;
            after.trouble = Some(CopyProblem::TooLarge);
        } else if has_all_sizes || after.trouble.is_none() {
            if let Some(second) = held.second {
                let progress = SendProgress::of(&homes, second);
                let is_due = time == PublishTime::Now || is_due(&held, second, &publishing);
                if is_due && (!held.sends_newest || progress.allows_index(&after, second)) {
                    let is_current = self
                        .try_index(name, &homes, second, &mut publishing, &mut after)
                        .await;
                    if is_current && held.sends_newest {
                        progress.note_index(&held.files, &mut after, second, settled);
                    }
                }
            } else {
                publishing.failure = None;
            }
            after.trouble = is_too_large
                .then_some(CopyProblem::TooLarge)
                .or_else(|| lasting_failure(&homes, &publishing));
        }
        if is_too_large && held.sends_newest {
            after.completeness = match held.files.completeness {
                behind @ CopyCompleteness::BehindSince(_) => behind,
                _ => CopyCompleteness::BehindSince(clock::now()),
            };
        }
        if publishing.failure.is_some() {
            state.note_pending_work();
        }
        self.context.answers().write_published(name, &held, after).await
    }

    /// Returns whether `files` now names the index of these homes, on the second node.
    async fn try_index(
        self,
        name: &PlacementUnit,
        homes: &HomeStates,
        second: NodeId,
        publishing: &mut PublishState,
        files: &mut FilesRecord,
    ) -> bool {
        let renewing = self.renew_index(name, homes, second, publishing, files);
        let renewed = self.while_here(name, renewing).await;
        CopyFailure::note(&mut publishing.failure, &renewed);
        renewed.unwrap_or_else(|error| {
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
            false
        })
    }

    async fn renew_index(
        self,
        name: &PlacementUnit,
        homes: &HomeStates,
        second: NodeId,
        publishing: &mut PublishState,
        files: &mut FilesRecord,
    ) -> Result<bool, PlacementError> {
        let latest = publishing
            .latest
            .as_ref()
            .filter(|(copy, _)| Some(copy) == files.copy.as_ref());
        let recorded = match latest {
            Some((_, index)) => Some(index.clone()),
            None => self.context.copies().recorded_index(files).await?,
        };
        let Some(index) = newest_index(homes, recorded, files.revertible.is_some()) else {
            return Ok(false);
        };
        let copied_at = copied_at(homes, &index);
        let is_current = |(copy, published): &(HomeCopy, CopyIndex)| {
            let has_chunks = copy.layout == CopyLayout::Chunks;
            let has_time = copied_at.is_none_or(|at| at <= copy.taken_at);
            *published == index && copy.nodes.contains(&second) && has_chunks && has_time
        };
        if latest.is_some_and(is_current) {
            return Ok(true);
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
        publishing.published_at = Some(Instant::now());
        Ok(true)
    }
}

fn is_due(held: &HeldServer, second: NodeId, publishing: &PublishState) -> bool {
    let is_recent = publishing
        .published_at
        .is_some_and(|at| at.elapsed() < COMPLETE_INDEX_INTERVAL);
    let has_all = held.files.is_content_with(second) && !held.files.completeness.is_behind();
    publishing.not_before.is_none_or(|at| Instant::now() >= at) && !(has_all && is_recent)
}

/// How far the homes have been sent to the second node, before an index of them is made.
#[derive(Clone, Copy, PartialEq, Eq)]
enum SendProgress {
    All,
    /// The others are on their way.
    Some,
    /// The copy of a home fails.
    Stuck,
}

impl SendProgress {
    fn of(homes: &HomeStates, second: NodeId) -> Self {
        let mut unsent = homes
            .values()
            .filter(|home| !home.status.lock().is_sent_to(second, None))
            .peekable();
        if unsent.peek().is_none() {
            Self::All
        } else if unsent.any(|home| home.status.lock().failure.is_some()) {
            Self::Stuck
        } else {
            Self::Some
        }
    }

    /// A complete copy elsewhere is better than a part at a new node.
    fn allows_index(self, files: &FilesRecord, second: NodeId) -> bool {
        self != Self::Some
            || files.completeness != CopyCompleteness::Complete
            || files.is_content_with(second)
    }

    /// Notes which versions the new index replaces, and whether it is complete with the others.
    fn note_index(self, before: &FilesRecord, after: &mut FilesRecord, second: NodeId, settled: u64) {
        let at_same_node = before.newer_versions.filter(|newer| newer.node == second);
        let mut replaced = VersionNumber::start_of(before.claims);
        match at_same_node {
            Some(newer) if self != Self::All || after.copy == before.copy => replaced = newer.after,
            _ if self == Self::All => replaced.within_claim = settled,
            _ => {}
        }
        after.newer_versions = Some(NewerVersions {
            node: second,
            after: replaced,
        });
        if self == Self::All {
            after.completeness = CopyCompleteness::Complete;
        } else if at_same_node.is_none() && after.completeness == CopyCompleteness::Complete {
            after.completeness = CopyCompleteness::BehindSince(clock::now());
        }
    }
}

/// The recorded index with the versions of this claim. Absent while it would lack a home that the recorded copy may have.
fn newest_index(
    homes: &HomeStates,
    mut recorded: Option<CopyIndex>,
    is_revertible: bool,
) -> Option<CopyIndex> {
    let mut index = CopyIndex::default();
    for (home, state) in homes {
        let earlier = recorded.as_mut().and_then(|recorded| recorded.homes.remove(home));
        let mut versions = earlier.unwrap_or_default();
        versions.merge(&state.status.lock().versions);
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
fn copied_at(homes: &HomeStates, index: &CopyIndex) -> Option<Timestamp> {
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

fn lasting_failure(homes: &HomeStates, publishing: &PublishState) -> Option<CopyProblem> {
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
