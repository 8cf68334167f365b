//! What Linux tells about a server's process and its descendants. Other systems tell nothing.

use std::fs;

const PROCESSES_MAX: usize = 256;

/// The process, followed by its descendants.
pub fn with_descendants(process: u32) -> Vec<u32> {
    with_descendants_up_to(process, PROCESSES_MAX)
}

/// The same, until the list has at least this length.
pub fn with_descendants_up_to(process: u32, processes_max: usize) -> Vec<u32> {
    let mut tree = vec![process];
    let mut next = 0;
    while next < tree.len() && tree.len() < processes_max {
        tree.extend(children_of(tree[next]));
        next += 1;
    }
    tree
}

fn children_of(process: u32) -> Vec<u32> {
    let mut children = Vec::new();
    let threads = fs::read_dir(format!("/proc/{process}/task"));
    for thread in threads.into_iter().flatten().flatten() {
        let listed = fs::read_to_string(thread.path().join("children")).unwrap_or_default();
        children.extend(
            listed
                .split_whitespace()
                .filter_map(|child| child.parse::<u32>().ok()),
        );
    }
    children
}

/// The inodes of the files that a process or its descendants can change through memory. Such a change may leave a file's times as
/// they are. Blocks.
pub fn mapped_inodes(process: u32) -> Vec<u64> {
    let mut inodes = Vec::new();
    for process in with_descendants(process) {
        // A process that has ended has none.
        let maps = fs::read(format!("/proc/{process}/maps")).unwrap_or_default();
        inodes.extend(String::from_utf8_lossy(&maps).lines().filter_map(writable_inode));
    }
    inodes
}

/// The fields of a line are addresses, permissions, offset, device, inode and path; see proc_pid_maps(5).
fn writable_inode(mapping: &str) -> Option<u64> {
    let mut fields = mapping.split_ascii_whitespace();
    let permissions = fields.nth(1)?;
    if !permissions.contains('w') || !permissions.ends_with('s') {
        return None;
    }
    fields.nth(2)?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_shared_writable_mapping_can_change_its_file() {
        let line = |permissions| format!("7f10-7f18 {permissions} 00000000 fe:00 4711   /home/a b.db-shm");
        assert_eq!(writable_inode(&line("rw-s")), Some(4711));
        assert_eq!(writable_inode(&line("r--s")), None);
        assert_eq!(writable_inode(&line("rw-p")), None);
    }
}
