//! How much memory the node may use, and how much its own process uses. Linux only.
//!
//! What the container or the machine uses is never read, because that includes the page cache and other programs.

use std::path::Path;

use super::usage::{bytes_of, read};

/// The memory of this node, without its servers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct NodeMemory {
    /// The lowest limit of the node's control groups, or else the memory of the machine. Never 0.
    pub limit_bytes: u64,
    /// What the node's process has resident, without cached files.
    pub own_bytes: u64,
}

impl NodeMemory {
    /// `None` if the system does not tell. Blocks.
    pub fn measure() -> Option<Self> {
        Self::from_files(|path| read(path).ok())
    }

    fn from_files(read: impl Fn(&str) -> Option<String>) -> Option<Self> {
        let status = read("/proc/self/status")?;
        let mut limit_bytes = bytes_of(&read("/proc/meminfo")?, "MemTotal:").filter(|bytes| *bytes > 0)?;
        let groups = read("/proc/self/cgroup").unwrap_or_default();
        let mounts = read("/proc/self/mountinfo").unwrap_or_default();
        for file in mounts.lines().flat_map(|mount| limit_files(mount, &groups)) {
            // Without a limit, version 2 has `max`, and version 1 a huge number.
            let limit = read(&file).and_then(|text| text.trim().parse::<u64>().ok());
            limit_bytes = limit_bytes.min(limit.filter(|bytes| *bytes > 0).unwrap_or(u64::MAX));
        }
        Some(Self {
            limit_bytes,
            own_bytes: bytes_of(&status, "RssAnon:")? + bytes_of(&status, "RssShmem:")?,
        })
    }
}

/// The files with the limits of the node's control group and its ancestors, for a line of `mountinfo`; see cgroups(7).
fn limit_files(mount: &str, groups: &str) -> Vec<String> {
    let fields: Vec<&str> = mount.split(' ').collect();
    let has_memory = |controllers: &str| controllers.split(',').any(|name| name == "memory");
    let (root, folder, is_version_2) = match fields[..] {
        [_, _, _, root, folder, .., "cgroup2", _, _] => (root, folder, true),
        [_, _, _, root, folder, .., "cgroup", _, options] if has_memory(options) => (root, folder, false),
        _ => return Vec::new(),
    };
    let group = groups.lines().find_map(|line| {
        let (_, rest) = line.split_once(':')?;
        let (controllers, group) = rest.split_once(':')?;
        let is_of_mount = if is_version_2 {
            controllers.is_empty()
        } else {
            has_memory(controllers)
        };
        is_of_mount.then_some(group)
    });
    // A mount of another group says nothing about this process.
    let below_root = group.and_then(|group| Path::new(group).strip_prefix(root).ok());
    let below_root = below_root.filter(|group| !group.starts_with(".."));
    let name = if is_version_2 {
        "memory.max"
    } else {
        "memory.limit_in_bytes"
    };
    let ancestors = below_root.into_iter().flat_map(Path::ancestors);
    ancestors
        .map(|group| Path::new(folder).join(group).join(name).display().to_string())
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const MACHINE_BYTES: u64 = 8_000_000 * 1_024;
    const VERSION_2: &str = "46 36 0:42 / /cg rw shared:9 - cgroup2 cgroup2 rw";

    fn limit(groups: &str, mounts: &str, limits: &[(&str, &str)]) -> u64 {
        let system = [
            (
                "/proc/self/status",
                "RssAnon:\t3 kB\nRssFile:\t900 kB\nRssShmem:\t1 kB\n",
            ),
            (
                "/proc/meminfo",
                "MemTotal: 8000000 kB\nMemFree: 1 kB\nMemAvailable: 1 kB\n",
            ),
            ("/proc/self/cgroup", groups),
            ("/proc/self/mountinfo", mounts),
        ];
        let memory = NodeMemory::from_files(|path| {
            let found = system.iter().chain(limits).find(|(name, _)| *name == path);
            found.map(|(_, text)| (*text).to_owned())
        });
        let memory = memory.unwrap();
        assert_eq!(memory.own_bytes, 4 * 1_024);
        memory.limit_bytes
    }

    #[test]
    fn a_laptop_that_other_programs_fill_has_all_its_memory_as_the_limit() {
        let limits = [("/cg/user/memory.max", "max\n"), ("/cg/other/memory.max", "5\n")];
        assert_eq!(limit("0::/user\n", VERSION_2, &limits), MACHINE_BYTES);
        assert_eq!(limit("", "", &[]), MACHINE_BYTES);
    }

    #[test]
    fn the_lowest_limit_of_the_group_and_its_ancestors_counts() {
        let limits = [
            ("/cg/pod/node/memory.max", "900\n"),
            ("/cg/pod/memory.max", "700\n"),
        ];
        assert_eq!(limit("0::/pod/node\n", VERSION_2, &limits), 700);
        let container = [("/cg/memory.max", "500\n")];
        assert_eq!(limit("0::/\n", VERSION_2, &container), 500);
        assert_eq!(limit("0::/../outside\n", VERSION_2, &container), MACHINE_BYTES);
    }

    #[test]
    fn version_1_has_a_mount_for_memory_that_can_begin_at_the_container() {
        let mounts = "39 36 0:35 /docker/a /cpu rw - cgroup cgroup rw,cpu\n\
                      40 36 0:36 /docker/a /mem rw - cgroup cgroup rw,memory\n";
        let groups = "4:memory:/docker/a\n1:cpu:/\n0::/\n";
        assert_eq!(
            limit(groups, mounts, &[("/mem/memory.limit_in_bytes", "300\n")]),
            300
        );
        let unlimited = [("/mem/memory.limit_in_bytes", "9223372036854771712\n")];
        assert_eq!(limit(groups, mounts, &unlimited), MACHINE_BYTES);
    }
}
