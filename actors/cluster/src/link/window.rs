//! Flow control: the limit on bytes in flight.

use tokio::sync::{Semaphore, SemaphorePermit};

/// A send window: the bytes that may be in flight, not yet consumed by the peer.
#[derive(Debug)]
pub(super) struct FlowWindow {
    bytes: usize,
    free: Semaphore,
}

impl FlowWindow {
    pub(super) fn new(bytes: usize) -> Self {
        Self {
            bytes,
            free: Semaphore::new(bytes),
        }
    }

    pub(super) fn try_take(&self, bytes: usize) -> bool {
        let permits = u32::try_from(bytes).unwrap_or(u32::MAX);
        self.free
            .try_acquire_many(permits)
            .map(SemaphorePermit::forget)
            .is_ok()
    }

    /// Waits for room; false when the connection has ended.
    pub(super) async fn take(&self, bytes: usize) -> bool {
        if self.try_take(bytes) {
            return true;
        }
        let permits = u32::try_from(bytes).unwrap_or(u32::MAX);
        let taken = self.free.acquire_many(permits).await;
        taken.map(SemaphorePermit::forget).is_ok()
    }

    /// The peer has consumed this number of bytes. Never more than are in flight, whatever the peer reports.
    pub(super) fn give_back(&self, bytes: u32) {
        let bytes = (bytes as usize).min(self.in_flight());
        self.free.add_permits(bytes);
    }

    pub(super) fn in_flight(&self) -> usize {
        self.bytes.saturating_sub(self.free.available_permits())
    }

    /// The connection has ended, and with it all waits for room.
    pub(super) fn close(&self) {
        self.free.close();
    }
}
