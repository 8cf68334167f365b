//! CPU time, memory and state of processes, as `/proc` reports them (Linux only); signals.

use std::{fs, io, path::Path, process::ExitStatus, time::Duration};

use rustix::{
    process::{Pid, kill_process},
    time::{ClockId, clock_gettime},
};
use tokio::process::Child;

pub use rustix::process::Signal;

/// Linux counts CPU time in ticks of 10 ms.
const TICK_MS: u64 = 10;

/// CPU time that a process has used so far, user and system, all threads.
///
/// # Errors
/// When the process does not exist, or the machine has no `/proc`.
pub fn cpu_time(pid: u32) -> io::Result<Duration> {
    Ok(Stat::read(pid)?.cpu_time)
}

/// CPU time of several processes together.
///
/// # Errors
/// As [`cpu_time`].
pub fn cpu_time_of(pids: &[u32]) -> io::Result<Duration> {
    pids.iter().map(|&pid| cpu_time(pid)).sum()
}

/// CPU time of all descendants of a process: those that run, and those that have ended and were waited for.
pub fn descendants_cpu_time(pid: u32) -> Duration {
    let mut total = Stat::read(pid).map_or(Duration::ZERO, |stat| stat.ended_children_cpu_time);
    for stat in descendants(pid).into_iter().flat_map(Stat::read) {
        total += stat.cpu_time + stat.ended_children_cpu_time;
    }
    total
}

/// CPU time that the calling thread has used so far, with a resolution of nanoseconds.
pub fn thread_cpu_time() -> Duration {
    let time = clock_gettime(ClockId::ThreadCPUTime);
    let seconds = u64::try_from(time.tv_sec).unwrap_or_default();
    Duration::new(seconds, u32::try_from(time.tv_nsec).unwrap_or_default())
}

/// Resident memory of a process, in bytes.
///
/// # Errors
/// As [`cpu_time`].
pub fn resident_bytes(pid: u32) -> io::Result<u64> {
    status_bytes(pid, "VmRSS:")
}

/// The most resident memory that a process has had, in bytes.
///
/// # Errors
/// As [`cpu_time`].
pub fn peak_resident_bytes(pid: u32) -> io::Result<u64> {
    status_bytes(pid, "VmHWM:")
}

/// The part of the resident memory that is not read from files, in bytes.
///
/// # Errors
/// As [`cpu_time`].
pub fn anonymous_bytes(pid: u32) -> io::Result<u64> {
    status_bytes(pid, "RssAnon:")
}

/// Lets this process, and those that it starts, open as many files as the system allows.
///
/// # Errors
/// When the system refuses.
pub fn allow_open_files() -> io::Result<()> {
    use rustix::process::{Resource, getrlimit, setrlimit};
    let mut limit = getrlimit(Resource::Nofile);
    limit.current = limit.maximum;
    Ok(setrlimit(Resource::Nofile, limit)?)
}

/// Bytes that the disk of a folder has taken from all processes, after a sync; nothing if the folder is not on one block device.
///
/// A process's own counter is no measure: for a small write, it counts a whole folio of the page cache, which may be a megabyte.
pub fn disk_written_bytes(folder: &Path) -> Option<u64> {
    use rustix::fs::{major, minor, stat, sync};
    const SECTOR_BYTES: u64 = 512;
    sync();
    let device = stat(folder).ok()?.st_dev;
    let counters =
        fs::read_to_string(format!("/sys/dev/block/{}:{}/stat", major(device), minor(device))).ok()?;
    let sectors: u64 = counters.split_whitespace().nth(6)?.parse().ok()?;
    Some(sectors * SECTOR_BYTES)
}

/// Resident memory of a process and its descendants, in bytes.
pub fn family_bytes(pid: u32) -> u64 {
    let family = descendants(pid).into_iter().chain([pid]);
    family.filter_map(|pid| resident_bytes(pid).ok()).sum()
}

/// Number of open file descriptors.
///
/// # Errors
/// As [`cpu_time`].
pub fn open_files(pid: u32) -> io::Result<usize> {
    Ok(fs::read_dir(format!("/proc/{pid}/fd"))?.count())
}

/// The process that started this one.
///
/// # Errors
/// As [`cpu_time`].
pub fn parent(pid: u32) -> io::Result<u32> {
    Ok(Stat::read(pid)?.parent)
}

/// All descendants of a process, nearest first.
pub fn descendants(pid: u32) -> Vec<u32> {
    let mut found = children(pid);
    let mut next = 0;
    while next < found.len() {
        found.extend(children(found[next]));
        next += 1;
    }
    found
}

fn children(pid: u32) -> Vec<u32> {
    let threads = fs::read_dir(format!("/proc/{pid}/task"));
    let lists = threads
        .into_iter()
        .flatten()
        .flatten()
        .filter_map(|thread| fs::read_to_string(thread.path().join("children")).ok());
    let mut children = Vec::new();
    for list in lists {
        children.extend(list.split_whitespace().filter_map(|pid| pid.parse::<u32>().ok()));
    }
    children
}

/// The command line, its arguments joined by spaces; empty when the process does not exist.
pub fn command_line(pid: u32) -> String {
    let raw = fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default();
    String::from_utf8_lossy(&raw).replace('\0', " ").trim().to_owned()
}

/// Whether the process exists and is no zombie.
pub fn is_running(pid: u32) -> bool {
    Stat::read(pid).is_ok_and(|stat| stat.state != 'Z')
}

/// Whether the process is running and not stopped by a signal.
pub fn can_act(pid: u32) -> bool {
    Stat::read(pid).is_ok_and(|stat| !matches!(stat.state, 'Z' | 'T'))
}

/// Sends a signal.
///
/// # Errors
/// When the process does not exist or belongs to another user.
pub fn signal(pid: u32, signal: Signal) -> io::Result<()> {
    let pid = Pid::from_raw(pid.cast_signed()).ok_or(io::ErrorKind::InvalidInput)?;
    Ok(kill_process(pid, signal)?)
}

/// Asks a process to end (SIGTERM) and waits for its exit status.
///
/// # Errors
/// When it does not end in time ([`io::ErrorKind::TimedOut`]).
pub async fn stop(process: &mut Child, within: Duration) -> io::Result<ExitStatus> {
    if let Some(pid) = process.id() {
        signal(pid, Signal::TERM)?;
    }
    tokio::time::timeout(within, process.wait()).await?
}

/// `/proc/PID/stat`, as far as it is needed.
struct Stat {
    state: char,
    parent: u32,
    cpu_time: Duration,
    ended_children_cpu_time: Duration,
}

impl Stat {
    fn read(pid: u32) -> io::Result<Self> {
        let path = format!("/proc/{pid}/stat");
        Self::parse(&read(&path)?).ok_or_else(|| unexpected(&path))
    }

    fn parse(text: &str) -> Option<Self> {
        // Field 2 is the name in parentheses and may contain spaces; field 3 is the state.
        let (_, after_name) = text.rsplit_once(')')?;
        let fields: Vec<&str> = after_name.split_whitespace().collect();
        let number = |field: usize| fields.get(field - 3)?.parse::<u64>().ok();
        Some(Self {
            state: fields.first()?.chars().next()?,
            parent: u32::try_from(number(4)?).ok()?,
            cpu_time: Duration::from_millis((number(14)? + number(15)?) * TICK_MS),
            ended_children_cpu_time: Duration::from_millis((number(16)? + number(17)?) * TICK_MS),
        })
    }
}

fn status_bytes(pid: u32, field: &str) -> io::Result<u64> {
    let path = format!("/proc/{pid}/status");
    let status = read(&path)?;
    let value = status.lines().find_map(|line| line.strip_prefix(field));
    let kib = value.and_then(|value| value.split_whitespace().next()?.parse::<u64>().ok());
    kib.map(|kib| kib * 1024).ok_or_else(|| unexpected(&path))
}

fn read(path: &str) -> io::Result<String> {
    fs::read_to_string(path)
        .map_err(|error| io::Error::new(error.kind(), format!("{path}: {error} (available on Linux only)")))
}

fn unexpected(path: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, format!("{path}: unexpected format"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stat_with_spaces_and_parentheses_in_the_name() {
        let text = "7 (a (b) c) T 3 7 7 0 -1 4194560 1 0 0 0 120 30 0 0 20 0 1 0 100 0 0";
        let stat = Stat::parse(text).expect("a stat line");
        assert_eq!((stat.state, stat.parent), ('T', 3));
        assert_eq!(stat.cpu_time, Duration::from_millis(1_500));
        assert!(Stat::parse("7 (a) S").is_none());
    }

    #[test]
    fn own_process_is_measured_and_a_missing_one_is_an_error() {
        let own = std::process::id();
        assert!(resident_bytes(own).is_ok_and(|bytes| bytes > 1024 * 1024));
        assert!(anonymous_bytes(own).is_ok() && cpu_time(own).is_ok() && can_act(own));
        assert!(resident_bytes(u32::MAX).is_err() && cpu_time(u32::MAX).is_err() && !is_running(u32::MAX));
    }
}
