//! Rate limit for the notifications of one connection.

use std::sync::atomic::{AtomicU64, Ordering};

use tokio::time::Instant;

/// Maximum number of notifications per second; further ones are dropped.
pub(in crate::upstream) const NOTIFICATIONS_PER_SECOND_MAX: u64 = 1_000;
/// Bits of [`NotificationLimiter::counted`] that hold the count.
const COUNT_BITS: u32 = 24;
const COUNT_MASK: u64 = (1 << COUNT_BITS) - 1;

/// What happens to a notification.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::upstream) enum RateDecision {
    Passes,
    /// The first dropped notification of this second, which is logged.
    Drops,
    DropsSilently,
}

/// Counts the notifications of one connection.
#[derive(Debug)]
pub(in crate::upstream) struct NotificationLimiter {
    made: Instant,
    /// The current second since then, and the number of notifications in it.
    counted: AtomicU64,
}

impl Default for NotificationLimiter {
    fn default() -> Self {
        Self {
            made: Instant::now(),
            counted: AtomicU64::new(0),
        }
    }
}

impl NotificationLimiter {
    /// Whether notifications are being dropped in the current second.
    pub fn is_on(&self) -> bool {
        let counted = self.counted.load(Ordering::Relaxed);
        let is_now = counted >> COUNT_BITS == self.made.elapsed().as_secs();
        is_now && counted & COUNT_MASK > NOTIFICATIONS_PER_SECOND_MAX
    }

    /// Counts a notification. Two simultaneous ones may count as one, which is rare: a connection delivers them in
    /// sequence.
    pub fn count(&self) -> RateDecision {
        let second = self.made.elapsed().as_secs();
        let before = self.counted.load(Ordering::Relaxed);
        let count = if before >> COUNT_BITS == second {
            (before & COUNT_MASK) + 1
        } else {
            1
        };
        let kept = count.min(NOTIFICATIONS_PER_SECOND_MAX + 1);
        self.counted.store(second << COUNT_BITS | kept, Ordering::Relaxed);
        match before & COUNT_MASK {
            _ if count <= NOTIFICATIONS_PER_SECOND_MAX => RateDecision::Passes,
            NOTIFICATIONS_PER_SECOND_MAX => RateDecision::Drops,
            _ => RateDecision::DropsSilently,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn more_than_the_bound_is_dropped_until_the_next_second_and_noted_once() {
        let flood = NotificationLimiter::default();
        for _ in 0..2 {
            for _ in 0..NOTIFICATIONS_PER_SECOND_MAX {
                assert_eq!(flood.count(), RateDecision::Passes);
            }
            assert_eq!(flood.count(), RateDecision::Drops);
            for _ in 0..5_000 {
                assert_eq!(flood.count(), RateDecision::DropsSilently);
            }
            assert!(flood.is_on());
            tokio::time::advance(Duration::from_secs(1)).await;
            assert!(!flood.is_on());
        }
    }
}
