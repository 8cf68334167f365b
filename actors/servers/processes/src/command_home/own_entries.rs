//! The names at the top of a data folder that belong to Troupe, in any release.

use std::ffi::OsStr;

use super::moving::RECORD_FILE;

const NAMES: [&str; 31] = [
    ".doctor",
    "admin.key",
    "blobs",
    "bundles",
    "call_records",
    "catalogs",
    "cluster",
    "cluster.toml",
    RECORD_FILE,
    "commits",
    "compacted",
    "former",
    "former.unfinished",
    "history",
    "installed-packages",
    "last_conversation",
    "lock",
    // It can hold any file of a damaged disk.
    "lost+found",
    "members.json",
    "models",
    "node.json",
    "processes",
    "running",
    "server-data",
    "servers",
    "store",
    "store.compacting",
    "store.json",
    "store.replaced",
    "vault.key",
    "vault.keys",
];

/// Whether an entry at the top of a data folder is Troupe's own. The home of commands is not.
pub fn is_own_entry(name: &OsStr) -> bool {
    name.to_str().is_some_and(is_own)
}

fn is_own(name: &str) -> bool {
    let between = |start: &str, end: &str| name.strip_prefix(start)?.strip_suffix(end);
    let is_random = |text: &str| text.len() == 16 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    let unfinished = between("", ".tmp").and_then(|name| name.rsplit_once('.'));
    NAMES.contains(&name)
        || between("client-", ".key").is_some()
        || between("troupe-", ".backup").is_some()
        || between("nameless-", "").is_some_and(is_random)
        || between(".tmp", "").is_some_and(|random| random.len() == 6)
        || unfinished
            .is_some_and(|(file, random)| is_random(random) && (file == "disk-check" || is_own(file)))
}
