//! What the holder remembers of a server's homes. Cached: without it, the holder reads them again, and sends what has changed.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use tokio::time::Instant;
use troupe_protocol::id::NodeId;
use troupe_protocol::time::Timestamp;
use troupe_store::BlobId;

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
    pub not_before: Option<Instant>,
    pub failure: Option<CopyFailure>,
}

#[derive(Default)]
pub(crate) struct HomeState {
    /// Held while the home is read.
    pub cache: tokio::sync::Mutex<SegmentCache>,
    /// Held from the look for changes until the second node has them.
    pub copying: tokio::sync::Mutex<()>,
    pub status: Mutex<HomeStatus>,
}

#[derive(Default)]
pub(crate) struct HomeStatus {
    /// The versions of this claim. Their chunks stay on this node, also while no record names them.
    pub versions: HomeVersions,
    /// When the newest version was read.
    pub read_at: Option<Instant>,
    /// The stamp of the newest version, if an equal one proves that nothing has changed.
    pub stamp: Option<u64>,
    /// The last time at which the newest version was known to be current.
    pub current_at: Option<Timestamp>,
    pub bytes: u64,
    pub last_look: Option<ChangeCheck>,
    pub failure: Option<CopyFailure>,
}

/// A look for changes.
#[derive(Clone, Copy)]
pub(crate) struct ChangeCheck {
    pub began: Instant,
    pub next_not_before: Instant,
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
