//! The process, under the names that common dashboards expect, and under the older names of Troupe.

use std::time::Duration;
use troupe_runtime::clock;

use super::MetricsBuilder;

pub(super) fn add(figures: &mut MetricsBuilder, uptime: Duration) {
    let started = clock::unix_ms() as f64 / 1e3 - uptime.as_secs_f64();
    figures.gauge(
        "process_start_time_seconds",
        "Start time of the process, in seconds since 1970",
        started,
    );
    if let Some(seconds) = cpu_seconds() {
        figures.counter("process_cpu_seconds", "CPU time in user and system mode", seconds);
    }
    if let Some(bytes) = memory_bytes("VmRSS:") {
        figures.gauge("process_resident_memory_bytes", "Resident memory", bytes);
        figures.gauge(
            "troupe_process_resident_memory_bytes",
            "Deprecated: use process_resident_memory_bytes",
            bytes,
        );
    }
    if let Some(bytes) = memory_bytes("VmSize:") {
        figures.gauge("process_virtual_memory_bytes", "Virtual memory", bytes);
    }
    if let Ok(open) = std::fs::read_dir("/proc/self/fd") {
        let open = open.count() as u64;
        figures.gauge("process_open_fds", "Open file descriptors", open);
        figures.gauge(
            "troupe_process_open_fds",
            "Deprecated: use process_open_fds",
            open,
        );
    }
}

#[cfg(unix)]
pub fn cpu_seconds() -> Option<f64> {
    use rustix::time::{ClockId, clock_gettime};
    let time = clock_gettime(ClockId::ProcessCPUTime);
    Some(time.tv_sec as f64 + time.tv_nsec as f64 / 1e9)
}

#[cfg(not(unix))]
pub fn cpu_seconds() -> Option<f64> {
    None
}

/// A line of `/proc/self/status`, where the system has that.
pub fn memory_bytes(name: &str) -> Option<u64> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let line = status.lines().find_map(|line| line.strip_prefix(name))?;
    let kib: u64 = line.split_whitespace().next()?.parse().ok()?;
    Some(kib * 1_024)
}
