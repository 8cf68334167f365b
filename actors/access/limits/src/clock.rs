//! The clock by which quota leases are counted: it never goes back, is never set, and runs on while the machine is suspended.

#[cfg(target_os = "linux")]
pub(super) fn now_ms() -> u64 {
    let time = rustix::time::clock_gettime(rustix::time::ClockId::Boottime);
    let ms = time
        .tv_sec
        .saturating_mul(1_000)
        .saturating_add(time.tv_nsec / 1_000_000);
    u64::try_from(ms).unwrap_or(0)
}

/// Here the clock stands still in suspend: a machine that wakes up may spend the rest of its quota leases once more.
#[cfg(not(target_os = "linux"))]
pub(super) fn now_ms() -> u64 {
    static BASE: std::sync::LazyLock<std::time::Instant> = std::sync::LazyLock::new(std::time::Instant::now);
    u64::try_from(BASE.elapsed().as_millis()).unwrap_or(u64::MAX)
}
