//! The expiry of this node's lease, readable without a lock; `suspend`: detects a suspend of the machine.

mod suspend;

use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::time::Duration;

use tokio::time::Instant;

pub(crate) use suspend::{ClockReading, running_ns};

/// The expiry of the lease. Readers compare it with the clock, so a lease expires on time even before the
/// lease's actor notices. A lease from before a suspend counts as expired.
#[derive(Debug)]
pub(crate) struct LeaseClock {
    base: Instant,
    /// In nanoseconds after the base; zero for none.
    until_ns: AtomicU64,
    /// [`ClockReading::ahead_ns_max`] when the lease was asked for.
    ahead_ns: AtomicI64,
}

impl Default for LeaseClock {
    fn default() -> Self {
        Self {
            base: Instant::now(),
            until_ns: AtomicU64::new(0),
            ahead_ns: AtomicI64::new(0),
        }
    }
}

impl LeaseClock {
    /// Whether the lease is held now.
    pub fn is_held(&self) -> bool {
        match self.until_ns.load(Ordering::Acquire) {
            0 => false,
            u64::MAX => true,
            until_ns => self.base.elapsed() < Duration::from_nanos(until_ns) && !self.was_suspended(),
        }
    }

    fn was_suspended(&self) -> bool {
        let ahead_ns = self.ahead_ns.load(Ordering::Relaxed);
        let asked = ClockReading {
            ahead_ns_min: ahead_ns,
            ahead_ns_max: ahead_ns,
        };
        !ClockReading::now().suspended_since(asked).is_zero()
    }

    /// When the lease ends, if it is held now and ends at all.
    pub fn ends_at(&self) -> Option<Instant> {
        if self.is_held() {
            match self.until_ns.load(Ordering::Acquire) {
                0 | u64::MAX => None,
                until_ns => Some(self.base + Duration::from_nanos(until_ns)),
            }
        } else {
            None
        }
    }

    /// Sets the lease's expiry; `None` if the lease is lost.
    pub fn set(&self, until: Option<Instant>) {
        self.set_as_of(until, ClockReading::now());
    }

    /// As [`set`](Self::set), but a suspend of the machine after this reading invalidates the lease.
    pub fn set_as_of(&self, until: Option<Instant>, reading: ClockReading) {
        let until_ns = until.map_or(0, |until| {
            let after_base = until.saturating_duration_since(self.base).as_nanos();
            u64::try_from(after_base).unwrap_or(u64::MAX - 1)
        });
        self.ahead_ns.store(reading.ahead_ns_max, Ordering::Relaxed);
        self.until_ns.store(until_ns, Ordering::Release);
    }

    /// Makes the lease permanent, for the only member of a cluster.
    pub fn hold_for_ever(&self) {
        self.until_ns.store(u64::MAX, Ordering::Release);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lease_from_before_a_suspend_is_over() {
        let lease = LeaseClock::default();
        let until = Some(Instant::now() + Duration::from_secs(600));
        lease.set(until);
        assert!(lease.is_held());
        let now = ClockReading::now();
        let five_seconds_ns = 5_000_000_000;
        let before = ClockReading {
            ahead_ns_min: now.ahead_ns_min - five_seconds_ns,
            ahead_ns_max: now.ahead_ns_max - five_seconds_ns,
        };
        lease.set_as_of(until, before);
        assert!(!lease.is_held());
        assert_eq!(lease.ends_at(), None);
    }
}
