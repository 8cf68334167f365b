//! What only a server's own node knows about whether the server may leave.

use std::collections::HashMap;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use troupe_protocol::cluster::PlacementUnit;
use troupe_registry::CommandFiles;
use troupe_runtime::blocking;

use super::plan::MoveObstacle;
use crate::context::PlacementContext;
use crate::error::PlacementError;
use crate::needs::LocalFiles;

/// New calls wait while the former process finishes its own.
const SLOW_CALL_FROM: Duration = Duration::from_secs(5);

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct LocalFacts {
    /// As this node's disk shows it now.
    pub path_named_by: Option<String>,
    pub is_in_container: bool,
    pub has_uncounted_writes: bool,
    pub has_slow_call: bool,
    pub is_used: bool,
}

impl LocalFacts {
    pub fn obstacle(self) -> Option<MoveObstacle> {
        if let Some(named_by) = self.path_named_by {
            Some(MoveObstacle::LocalFiles(LocalFiles::Named(named_by)))
        } else if self.is_in_container {
            Some(MoveObstacle::InContainer)
        } else if self.has_uncounted_writes {
            Some(MoveObstacle::WritesNotCounted)
        } else {
            self.has_slow_call.then_some(MoveObstacle::SlowCall)
        }
    }
}

/// The facts of each server, in their order.
pub(crate) async fn of_servers(
    context: &PlacementContext,
    servers: &[PlacementUnit],
) -> Result<Vec<LocalFacts>, PlacementError> {
    let view = context.registry.view();
    let mut entries = Vec::new();
    for name in servers {
        let entry = view.get(name.server.as_str());
        let entry = entry.ok_or_else(|| PlacementError::NotPlaced(name.server.clone()))?;
        let is_watched = context
            .needs(name)
            .is_some_and(|needs| context.watches_writes(&needs));
        entries.push((name.clone(), entry, is_watched));
    }
    let registry = context.registry.clone();
    let upstreams = context.upstreams.clone();
    let look = move || {
        let mut is_counted: HashMap<PathBuf, bool> = HashMap::new();
        let mut facts = Vec::new();
        for (name, entry, is_watched) in entries {
            let files = registry.command_files(&entry);
            let mut folders = files.usual_folders.into_iter();
            let counts = |folder: PathBuf| {
                *is_counted
                    .entry(folder)
                    .or_insert_with_key(|folder| counts_writes_in(folder))
            };
            let local = upstreams.local_servers();
            facts.push(LocalFacts {
                // A share either follows the first process, or has places of its own.
                path_named_by: if name.share.is_some() || entry.operation.only_caches {
                    None
                } else {
                    files.named_by
                },
                is_in_container: is_watched && files.runs_container,
                has_uncounted_writes: is_watched && !folders.all(counts),
                has_slow_call: local
                    .oldest_call_here(&name)
                    .is_some_and(|age| age >= SLOW_CALL_FROM),
                is_used: local.is_used_here(&name),
            });
        }
        facts
    };
    Ok(blocking(look).await?)
}

/// Whether a command may write files on this node without Troupe seeing that. Blocks.
pub(crate) fn hides_writes(files: &CommandFiles) -> bool {
    files.runs_container || !files.usual_folders.iter().all(|folder| counts_writes_in(folder))
}

/// Tries whether a write in this folder raises the counter by which Troupe sees the writes of servers. Blocks.
fn counts_writes_in(folder: &Path) -> bool {
    let written_bytes = || -> Option<u64> {
        let counters = std::fs::read_to_string("/proc/thread-self/io").ok()?;
        let line = counters
            .lines()
            .find_map(|line| line.strip_prefix("write_bytes: "));
        line?.parse().ok()
    };
    let Some(before) = written_bytes() else {
        return false;
    };
    // The file has no name. If the node cannot write there, neither can its servers.
    match tempfile::tempfile_in(folder).and_then(|mut file| file.write_all(b"troupe")) {
        Ok(()) => written_bytes().is_some_and(|after| after > before),
        Err(_) => true,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn writes_to_a_file_system_in_memory_are_not_counted() {
        assert!(!counts_writes_in(Path::new("/dev/shm")));
    }

    #[test]
    fn messages_are_pinned() {
        troupe_cluster::pinned::Pinned::new("rebalance")
            .with::<LocalFacts>("facts")
            .check();
    }
}
