//! What protects a blob that no owner names.
//!
//! A sweep asks the owners first and removes later. In between, somebody may pin a blob, record it and release it. So a sweep spares
//! every blob that was protected at any moment since its beginning, and it decides and removes under the lock that pinning takes.

use std::collections::{HashMap, HashSet};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use tokio::sync::Notify;
use tokio::time::Instant;
use troupe_store::BlobId;

/// How long a blob is kept whose record has not arrived.
pub const EXPECTED_TIMEOUT: Duration = Duration::from_secs(120);

#[derive(Default)]
pub(crate) struct BlobUsage {
    state: Mutex<UsageState>,
    /// Notified when there may be garbage.
    pub sweep_due: Notify,
}

impl BlobUsage {
    pub fn lock(&self) -> MutexGuard<'_, UsageState> {
        self.state.lock()
    }
}

#[derive(Default)]
pub(crate) struct UsageState {
    /// The number of pins of each blob.
    pub pinned: HashMap<BlobId, usize>,
    /// Until when blobs wait for their records.
    pub expected: HashMap<BlobId, Instant>,
    /// While a sweep runs, the blobs that it must not remove.
    pub spared: Option<HashSet<BlobId>>,
    /// Blobs whose files were seen.
    pub present: HashSet<BlobId>,
    /// Blobs whose files have another content. The next write replaces them.
    pub damaged: HashSet<BlobId>,
    pub last_sweep_ms: Option<u64>,
}

impl UsageState {
    fn spare(&mut self, id: &BlobId) {
        if let Some(spared) = &mut self.spared {
            spared.insert(id.clone());
        }
    }

    /// The caller holds a pin of the blob, whose release schedules the sweep.
    pub fn expect(&mut self, id: &BlobId) {
        self.expected
            .insert(id.clone(), Instant::now() + EXPECTED_TIMEOUT);
    }

    /// Begins a sweep whose owners know all records that were written before `known_at`.
    pub fn begin_sweep(&mut self, known_at: Instant) {
        self.expected.retain(|_, until| *until > known_at);
        let protected = self.pinned.keys().chain(self.expected.keys());
        self.spared = Some(protected.cloned().collect());
    }

    pub fn note_missing(&mut self, id: &BlobId) {
        self.present.remove(id);
        self.damaged.remove(id);
    }

    pub fn note_damaged(&mut self, id: &BlobId) {
        self.present.remove(id);
        self.damaged.insert(id.clone());
    }
}

/// Blobs that stay while this is held. Dropping it asks for a sweep.
#[derive(Default)]
#[must_use = "the blobs are kept only while their pins are held"]
pub struct BlobPins {
    usage: Option<Arc<BlobUsage>>,
    ids: Vec<BlobId>,
}

impl BlobPins {
    pub(crate) fn add(&mut self, usage: &Arc<BlobUsage>, id: &BlobId) {
        let mut state = usage.lock();
        *state.pinned.entry(id.clone()).or_default() += 1;
        state.spare(id);
        self.usage.get_or_insert_with(|| Arc::clone(usage));
        self.ids.push(id.clone());
    }

    /// Takes over other pins of the same service.
    pub fn merge(&mut self, mut other: BlobPins) {
        self.ids.append(&mut other.ids);
        if let Some(usage) = other.usage.take() {
            self.usage = Some(usage);
        }
    }
}

impl Drop for BlobPins {
    fn drop(&mut self) {
        let Some(usage) = &self.usage else { return };
        let mut state = usage.lock();
        for id in &self.ids {
            match state.pinned.get_mut(id) {
                Some(count) if *count > 1 => *count -= 1,
                _ => {
                    state.pinned.remove(id);
                }
            }
        }
        usage.sweep_due.notify_one();
    }
}

impl fmt::Debug for BlobPins {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Pins({} blobs)", self.ids.len())
    }
}
