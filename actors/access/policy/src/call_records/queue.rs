//! Calls that wait to be written. Adding a call takes some nanoseconds and never waits. Without room, the call is only counted.

use std::cell::Cell;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};

use parking_lot::Mutex;

/// Threads that add calls at the same time use different parts.
pub(super) const SHARDS: usize = 8;
/// Calls that wait in one part.
const SHARD_CALLS_MAX: usize = 8_192;
/// Texts of the calls that wait in one part, in bytes: 32 MiB in all parts.
const SHARD_TEXT_BYTES_MAX: usize = 4 * 1024 * 1024;

/// Aligned, so that threads do not change the same memory: processors load two lines of 64 bytes at once.
#[repr(align(128))]
struct QueueShard<T> {
    calls: Vec<T>,
    text_bytes: usize,
}

pub(super) struct RecordQueue<T> {
    shards: [Mutex<QueueShard<T>>; SHARDS],
    dropped: AtomicU64,
    /// Whether the writer was notified of the waiting calls.
    is_announced: AtomicBool,
}

impl<T> Default for RecordQueue<T> {
    fn default() -> Self {
        let shard = || QueueShard {
            calls: Vec::new(),
            text_bytes: 0,
        };
        Self {
            shards: std::array::from_fn(|_| Mutex::new(shard())),
            dropped: AtomicU64::new(0),
            is_announced: AtomicBool::new(false),
        }
    }
}

impl<T> RecordQueue<T> {
    /// Adds a call with texts of this length. Returns whether the writer must be notified.
    pub fn push(&self, call: T, text_bytes: usize) -> bool {
        let mut shard = self.shards[shard_of_thread()].lock();
        let text_bytes = shard.text_bytes.saturating_add(text_bytes);
        if shard.calls.len() >= SHARD_CALLS_MAX || text_bytes > SHARD_TEXT_BYTES_MAX {
            drop(shard);
            self.dropped.fetch_add(1, Ordering::Relaxed);
            return false;
        }
        shard.calls.push(call);
        shard.text_bytes = text_bytes;
        drop(shard);
        self.announce()
    }

    /// Returns whether the writer must be notified of new work.
    pub fn announce(&self) -> bool {
        !self.is_announced.load(Ordering::Relaxed) && !self.is_announced.swap(true, Ordering::AcqRel)
    }

    /// Takes all waiting calls.
    pub fn drain(&self) -> Vec<T> {
        self.is_announced.store(false, Ordering::Release);
        let mut calls = Vec::new();
        for shard in &self.shards {
            let mut shard = shard.lock();
            calls.append(&mut shard.calls);
            shard.text_bytes = 0;
        }
        calls
    }

    /// Makes the next call notify the writer, because this notification failed.
    pub fn unannounce(&self) {
        self.is_announced.store(false, Ordering::Release);
    }

    /// Calls for which there was no room.
    pub fn dropped(&self) -> u64 {
        self.dropped.load(Ordering::Relaxed)
    }
}

pub(super) fn shard_of_thread() -> usize {
    static THREADS: AtomicUsize = AtomicUsize::new(0);
    thread_local! {
        static SHARD: Cell<usize> = Cell::new(THREADS.fetch_add(1, Ordering::Relaxed) % SHARDS);
    }
    SHARD.with(Cell::get)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_queue_counts_what_it_drops() {
        let queue = RecordQueue::default();
        let notifications = (0..10_000).filter(|number| queue.push(*number, 0)).count();
        assert_eq!(notifications, 1);
        assert_eq!(queue.drain().len() as u64 + queue.dropped(), 10_000);
        assert!(queue.dropped() > 0);
        assert!(queue.push(1, 0), "the writer is notified again after a drain");
    }

    #[test]
    fn long_texts_fill_a_queue_sooner() {
        let queue = RecordQueue::default();
        for number in 0..10 {
            queue.push(number, SHARD_TEXT_BYTES_MAX / 4);
        }
        assert_eq!((queue.drain().len(), queue.dropped()), (4, 6));
        queue.push(10, SHARD_TEXT_BYTES_MAX);
        assert_eq!(queue.drain(), [10], "there is room again");
    }
}
