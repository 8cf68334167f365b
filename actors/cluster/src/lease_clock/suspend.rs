//! Detects a suspend of the machine. Timers and [`std::time::Instant`] stop during a suspend, but leases
//! still expire, because other nodes keep running.
//!
//! A second clock that keeps running reveals the suspend: on Linux `CLOCK_BOOTTIME`, elsewhere the wall
//! clock. The wall clock is also corrected now and then, so there only a difference above [`DRIFT_MAX`]
//! counts.

use std::time::Duration;

/// How far the two clocks drift apart without a suspend.
#[cfg(target_os = "linux")]
const DRIFT_MAX: Duration = Duration::from_millis(1);
/// How far the two clocks drift apart without a suspend. A time service steps the clock by up to this in
/// ordinary operation, and by more only at its first start.
#[cfg(not(target_os = "linux"))]
const DRIFT_MAX: Duration = Duration::from_secs(1);

/// The offset between the clock that keeps running in a suspend and the one that stops. The clocks cannot be
/// read atomically, so this is a range.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct ClockReading {
    pub(super) ahead_ns_min: i64,
    pub(super) ahead_ns_max: i64,
}

impl ClockReading {
    pub fn now() -> Self {
        let before = standing_ns();
        let runs_on = running_ns();
        let after = standing_ns();
        Self {
            ahead_ns_min: runs_on.saturating_sub(after),
            ahead_ns_max: runs_on.saturating_sub(before),
        }
    }

    /// For how long the machine was suspended between an earlier reading and this one.
    pub fn suspended_since(self, earlier: Self) -> Duration {
        suspended(earlier, self, DRIFT_MAX)
    }
}

/// For how long the machine was suspended between two readings: nothing up to `drift_max`.
fn suspended(earlier: ClockReading, later: ClockReading, drift_max: Duration) -> Duration {
    let apart_ns = later.ahead_ns_min.saturating_sub(earlier.ahead_ns_max);
    let apart = Duration::from_nanos(u64::try_from(apart_ns).unwrap_or(0));
    if apart > drift_max { apart } else { Duration::ZERO }
}

#[cfg(target_os = "linux")]
fn standing_ns() -> i64 {
    clock_ns(rustix::time::ClockId::Monotonic)
}

#[cfg(target_os = "linux")]
pub(crate) fn running_ns() -> i64 {
    clock_ns(rustix::time::ClockId::Boottime)
}

#[cfg(target_os = "linux")]
fn clock_ns(clock: rustix::time::ClockId) -> i64 {
    let time = rustix::time::clock_gettime(clock);
    time.tv_sec
        .saturating_mul(1_000_000_000)
        .saturating_add(time.tv_nsec)
}

#[cfg(not(target_os = "linux"))]
fn standing_ns() -> i64 {
    static BASE: std::sync::LazyLock<std::time::Instant> = std::sync::LazyLock::new(std::time::Instant::now);
    i64::try_from(BASE.elapsed().as_nanos()).unwrap_or(i64::MAX)
}

#[cfg(not(target_os = "linux"))]
pub(crate) fn running_ns() -> i64 {
    let since_epoch = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
    i64::try_from(since_epoch.unwrap_or_default().as_nanos()).unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND_NS: i64 = 1_000_000_000;

    fn reading(ahead_ns_min: i64, ahead_ns_max: i64) -> ClockReading {
        ClockReading {
            ahead_ns_min,
            ahead_ns_max,
        }
    }

    #[test]
    fn a_suspend_moves_the_clocks_apart() {
        let drift_max = Duration::from_secs(1);
        let earlier = reading(5 * SECOND_NS, 5 * SECOND_NS);
        let after = |seconds: i64| {
            let ahead_ns = (5 + seconds) * SECOND_NS;
            suspended(earlier, reading(ahead_ns, ahead_ns), drift_max)
        };
        assert_eq!(after(0), Duration::ZERO);
        assert_eq!(after(1), Duration::ZERO, "a corrected clock");
        assert_eq!(after(-3_600), Duration::ZERO, "a clock that was set back");
        assert_eq!(after(2), Duration::from_secs(2));
    }

    #[test]
    fn a_slow_reading_is_no_suspend() {
        let slow = reading(0, 3 * SECOND_NS);
        assert_eq!(suspended(slow, slow, Duration::ZERO), Duration::ZERO);
    }

    #[test]
    fn a_machine_that_runs_is_not_suspended() {
        let earlier = ClockReading::now();
        std::thread::yield_now();
        assert_eq!(ClockReading::now().suspended_since(earlier), Duration::ZERO);
    }
}
