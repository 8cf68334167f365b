//! What the holder remembers of a server's homes. Cached: without it, the holder reads them again, and sends what has changed.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use tokio::time::Instant;
use troupe_protocol::id::NodeId;
use troupe_protocol::time::Timestamp;
use troupe_store::BlobId;

use super::changes::ChangeTracker;
use super::chunks::SegmentCache;
use super::index::{CopyIndex, HomeVersions};
use crate::error::PlacementError;
use crate::record::HomeCopy;

/// Holds for one claim, because another claim may have replaced the homes.
#[derive(Default)]
pub(crate) struct CopyState {
    pub claims: u64,
    homes: Mutex<BTreeMap<String, Arc<HomeState>>>,
    pub publishing: tokio::sync::Mutex<PublishState>,
    has_pending_work: AtomicBool,
}

/// The writing of copies into the server's record.
#[derive(Default)]
pub(crate) struct PublishState {
    /// The latest copy of this claim, and what is in it.
    pub latest: Option<(HomeCopy, CopyIndex)>,
    pub published_at: Option<Instant>,
    pub not_before: Option<Instant>,
    pub failure: Option<CopyFailure>,
}

#[derive(Default)]
pub(crate) struct HomeState {
    /// Held while the home is read, and while its processes are paused for that.
    pub cache: Arc<tokio::sync::Mutex<SegmentCache>>,
    /// Held while a moment between calls is awaited and used.
    pub holding_calls: tokio::sync::Mutex<()>,
    /// Held from a regular look for changes until the second node has them.
    pub copying: tokio::sync::Mutex<()>,
    /// Held during a copy that answers wait for. Those that wait for this lock share the next copy.
    pub answering: tokio::sync::Mutex<()>,
    /// Present while the home gets calls, in a cluster with a second node.
    pub tracker: Mutex<Option<Arc<ChangeTracker>>>,
    pub status: Mutex<HomeStatus>,
}

#[derive(Default)]
pub(crate) struct HomeStatus {
    /// The versions of this claim. Their chunks stay on this node, also while no record names them.
    pub versions: HomeVersions,
    /// The number of the newest version within the claim.
    pub number: u64,
    /// The number of the latest version that another node may have got.
    pub offered_number: u64,
    /// From format 7 on.
    pub sent: Option<SentVersion>,
    /// When a call was last answered without a copy.
    pub answered_uncopied_at: Option<Instant>,
    /// The stamp of the newest version, if an equal one proves that nothing has changed.
    pub stamp: Option<u64>,
    /// The last time at which the newest version was known to be current.
    pub current_at: Option<Timestamp>,
    pub bytes: u64,
    pub last_look: Option<ChangeCheck>,
    pub failure: Option<CopyFailure>,
}

/// The newest version that another node has stored.
pub(crate) struct SentVersion {
    pub node: NodeId,
    pub number: u64,
    pub list: BlobId,
    /// It has all changes up to this moment.
    pub current_at: Instant,
}

impl HomeStatus {
    /// Whether this node has the home with all changes up to that moment, or any version without one.
    pub fn is_sent_to(&self, node: NodeId, up_to: Option<Instant>) -> bool {
        let sent = self.sent.as_ref();
        sent.is_some_and(|sent| sent.node == node && Some(sent.current_at) >= up_to)
    }

    /// Whether this node has every answered write.
    pub fn is_complete_at(&self, node: NodeId) -> bool {
        self.is_sent_to(node, self.answered_uncopied_at)
    }

    /// Notes that the home had this content at that moment. Returns whether that is the version which the node has.
    pub fn confirm_sent(&mut self, node: NodeId, list: &BlobId, at: Instant) -> bool {
        let offered = self.offered_number;
        match &mut self.sent {
            Some(sent) if sent.node == node && sent.number == offered && sent.list == *list => {
                sent.current_at = sent.current_at.max(at);
                true
            }
            _ => false,
        }
    }
}

/// What the holder knows of the completeness in a unit's record.
#[derive(Default)]
pub(crate) struct AnswerRecord {
    /// Whether a write of `Complete` has failed, which may still take effect.
    pub is_uncertain: bool,
}

/// Numbers the versions of a unit's homes.
#[derive(Default)]
pub(crate) struct VersionCounter(Mutex<CountedVersions>);

#[derive(Default)]
struct CountedVersions {
    last: u64,
    pending: BTreeSet<u64>,
}

/// The number of a version that may still become its home's newest, until this is dropped.
pub(crate) struct PendingVersion {
    counter: Arc<VersionCounter>,
    pub number: u64,
}

impl VersionCounter {
    pub fn next(self: &Arc<Self>) -> PendingVersion {
        let mut counted = self.0.lock();
        counted.last += 1;
        let number = counted.last;
        counted.pending.insert(number);
        PendingVersion {
            counter: Arc::clone(self),
            number,
        }
    }

    /// The number up to which no version is pending, so that an index made from now on replaces them.
    pub fn settled(&self) -> u64 {
        let counted = self.0.lock();
        counted.pending.first().map_or(counted.last, |first| first - 1)
    }
}

impl Drop for PendingVersion {
    fn drop(&mut self) {
        self.counter.0.lock().pending.remove(&self.number);
    }
}

/// A look for changes.
#[derive(Clone, Copy)]
pub(crate) struct ChangeCheck {
    pub began: Instant,
    pub next_not_before: Instant,
    /// The same while the second node lacks answered writes. Those are sent whatever they take of the network.
    pub urgent_not_before: Instant,
    pub second: Option<NodeId>,
    /// Whether a process may have changed the home since the look began, or the look has left work.
    pub needs_repeat: bool,
}

pub(crate) struct CopyFailure {
    pub since: Instant,
    pub reason: String,
}

impl CopyFailure {
    /// Keeps the time of the first failure in a row.
    pub fn note<T>(failure: &mut Option<Self>, outcome: &Result<T, PlacementError>) {
        let since = failure.take().map_or_else(Instant::now, |failure| failure.since);
        if let Err(error) = outcome {
            let reason = error.to_string();
            *failure = Some(Self { since, reason });
        }
    }
}

impl CopyState {
    pub fn of_claim(claims: u64) -> Self {
        Self {
            claims,
            ..Self::default()
        }
    }

    /// The states of these homes. Those of other homes are forgotten.
    pub fn of_homes(&self, names: Vec<String>) -> BTreeMap<String, Arc<HomeState>> {
        let mut homes = self.homes.lock();
        let mut earlier = std::mem::take(&mut *homes);
        for name in names {
            let state = earlier.remove(&name).unwrap_or_default();
            homes.insert(name, state);
        }
        homes.clone()
    }

    pub fn of_home(&self, name: &str) -> Option<Arc<HomeState>> {
        self.homes.lock().get(name).cloned()
    }

    /// Also for a home that no look has found yet.
    pub fn of_used_home(&self, name: &str) -> Arc<HomeState> {
        Arc::clone(self.homes.lock().entry(name.to_owned()).or_default())
    }

    /// The lists of the versions of all homes.
    pub fn lists(&self) -> Vec<BlobId> {
        let mut lists = Vec::new();
        for home in self.homes.lock().values() {
            lists.extend(home.status.lock().versions.lists());
        }
        lists
    }

    /// The size of the largest home at its latest look.
    pub fn largest_home_bytes(&self) -> u64 {
        let homes = self.homes.lock();
        homes
            .values()
            .map(|home| home.status.lock().bytes)
            .max()
            .unwrap_or(0)
    }

    /// Keeps a share from resting, because its copy may lack something.
    pub fn note_pending_work(&self) {
        self.has_pending_work.store(true, Ordering::Relaxed);
    }

    pub fn take_pending_work(&self) -> bool {
        self.has_pending_work.swap(false, Ordering::Relaxed)
    }
}
