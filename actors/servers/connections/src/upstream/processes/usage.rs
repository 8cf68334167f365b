//! The memory and processor time of a process with its descendants, from `/proc`. Linux only.
//!
//! Memory is the proportional set size (PSS) without the pages of files: the system drops those when it needs room, so a server that
//! reads or maps a large file must not look like one that leaks. The fields are described in proc(5).

use std::path::Path;
use std::sync::LazyLock;
use std::{fs, io};

use troupe_outbound::programs::container_tool;
use troupe_protocol::server::Transport;

use super::process_tree::with_descendants_up_to;

const PROCESSES_MAX: usize = 4_096;
/// `USER_HZ` is 100 on all architectures that Troupe runs on.
const TICK_MS: u64 = 10;
/// The error for a process that has given up its memory, because it is ending.
const ESRCH: i32 = 3;

/// What a process and its descendants use.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct TreeUsage {
    pub resident_bytes: u64,
    pub swapped_bytes: u64,
    /// Includes the descendants that have ended.
    pub cpu_ms: u64,
    /// False if a part could not be measured. The figures are then a lower bound.
    pub is_complete: bool,
}

impl TreeUsage {
    /// Blocks, for about ten milliseconds a gigabyte.
    pub(in crate::upstream) fn of(root: u32) -> Self {
        let tree = with_descendants_up_to(root, PROCESSES_MAX);
        let mut usage = Self::default();
        let mut unread = Vec::new();
        for process in &tree {
            let Some(own) = Self::of_one(*process) else {
                unread.push(*process);
                continue;
            };
            usage.resident_bytes += own.resident_bytes;
            usage.swapped_bytes += own.swapped_bytes;
            usage.cpu_ms += own.cpu_ms;
        }
        if !unread.is_empty() {
            // One that has ended meanwhile is no longer listed, unlike one that is hidden.
            let listed = with_descendants_up_to(root, PROCESSES_MAX);
            unread.retain(|process| listed.contains(process));
        }
        usage.is_complete = unread.is_empty() && tree.len() < PROCESSES_MAX;
        usage
    }

    fn of_one(process: u32) -> Option<Self> {
        let cpu_ms = cpu_ms(&read(&format!("/proc/{process}/stat")).ok()?)?;
        let (resident_bytes, swapped_bytes) = match read(&format!("/proc/{process}/smaps_rollup")) {
            Ok(rollup) if rollup.is_empty() => (0, 0),
            Ok(rollup) => (
                resident_bytes(&rollup)?,
                bytes_of(&rollup, "SwapPss:").unwrap_or(0),
            ),
            Err(error) if error.raw_os_error() == Some(ESRCH) => (0, 0),
            Err(_) => return None,
        };
        Some(Self {
            resident_bytes,
            swapped_bytes,
            cpu_ms,
            is_complete: true,
        })
    }

    pub fn memory_bytes(&self) -> u64 {
        self.resident_bytes + self.swapped_bytes
    }
}

/// Whether this node can measure the processes of a server. A container's processes are no descendants of its command.
pub(in crate::upstream) fn can_measure(transport: &Transport) -> bool {
    static HAS_FILES: LazyLock<bool> = LazyLock::new(|| {
        let files = ["/proc/self/smaps_rollup", "/proc/thread-self/children"];
        files.iter().all(|file| Path::new(file).exists())
    });
    let Transport::Stdio { command, args, .. } = transport else {
        return false;
    };
    *HAS_FILES && container_tool(command, args).is_none()
}

/// A process can give itself a name that is no UTF-8.
pub(super) fn read(path: &str) -> io::Result<String> {
    Ok(String::from_utf8_lossy(&fs::read(path)?).into_owned())
}

/// The value of a line such as `Pss:   226 kB`.
pub(super) fn bytes_of(text: &str, name: &str) -> Option<u64> {
    let line = text.lines().find_map(|line| line.strip_prefix(name))?;
    let kibibytes: u64 = line.split_whitespace().next()?.parse().ok()?;
    kibibytes.checked_mul(1_024)
}

fn resident_bytes(rollup: &str) -> Option<u64> {
    match bytes_of(rollup, "Pss_Anon:") {
        Some(anonymous) => Some(anonymous + bytes_of(rollup, "Pss_Shmem:")?),
        // Linux before 5.3 does not divide the PSS. Each of these is at least its anonymous part.
        None => Some(bytes_of(rollup, "Pss:")?.min(bytes_of(rollup, "Anonymous:")?)),
    }
}

/// The sum of `utime`, `stime`, `cutime` and `cstime`. The name before them can contain spaces and parentheses.
fn cpu_ms(stat: &str) -> Option<u64> {
    let (_, fields) = stat.rsplit_once(')')?;
    let mut times = fields.split_whitespace().skip(11);
    let mut ticks = 0;
    for _ in 0..4 {
        ticks += times.next()?.parse::<u64>().ok()?;
    }
    Some(ticks * TICK_MS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shared_pages_count_in_part_and_cached_files_not_at_all() {
        let rollup = "Rss: 9000 kB\nPss: 5030 kB\nPss_Anon: 20 kB\nPss_File: 5000 kB\nPss_Shmem: 10 kB\nAnonymous: 40 kB\n";
        assert_eq!(resident_bytes(rollup), Some(30 * 1_024));
        assert_eq!(
            resident_bytes("Pss: 5030 kB\nAnonymous: 40 kB\n"),
            Some(40 * 1_024)
        );
        assert_eq!(resident_bytes("Rss: 9000 kB\n"), None);
    }

    #[test]
    fn processor_time_includes_ended_children_whatever_the_name_is() {
        let stat = "7 (a) b (c) S 1 7 7 0 -1 4194304 90 0 0 0 100 20 3 4 20 0 1 0 55";
        assert_eq!(cpu_ms(stat), Some(1_270));
        assert_eq!(cpu_ms("7 (a) S 1"), None);
    }

    #[test]
    fn a_process_that_cannot_be_read_is_unknown() {
        assert!(!TreeUsage::of(u32::MAX).is_complete);
    }

    #[test]
    fn a_container_cannot_be_measured() {
        let docker = Transport::Stdio {
            command: "docker".to_owned(),
            args: vec!["run".to_owned()],
            cwd: None,
            env: Default::default(),
        };
        assert!(!can_measure(&docker));
    }
}
