//! Whether a process has written only to its personal home, which Troupe carries. The system does not tell where a process writes, so
//! the home must account for the bytes, and the other places in which servers keep files must be unchanged. All of this blocks.

use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

const ENTRIES_MAX: usize = 20_000;
/// How far below the folder of a script, or a working directory, changes are looked for.
const LEVELS_BESIDE_PROGRAM: usize = 2;
const SQLITE_HEADER: &[u8; 16] = b"SQLite format 3\0";

pub(super) struct ChangedFile {
    pub path: PathBuf,
    pub bytes: u64,
    pub written_at: SystemTime,
}

impl ChangedFile {
    /// A database writes each change twice, and deletes its journal.
    pub fn is_database(&self) -> bool {
        let mut header = [0; SQLITE_HEADER.len()];
        let read = File::open(&self.path).and_then(|mut file| file.read_exact(&mut header));
        read.is_ok() && header == *SQLITE_HEADER
    }
}

/// The files in a folder that were changed after a time, down to this many levels.
pub(super) fn changed_in(folder: &Path, levels: usize, after: SystemTime) -> Vec<ChangedFile> {
    let mut changed = Vec::new();
    let mut folders = vec![(folder.to_owned(), levels)];
    let mut entries_left = ENTRIES_MAX;
    while let Some((folder, levels)) = folders.pop() {
        for entry in fs::read_dir(folder)
            .into_iter()
            .flatten()
            .flatten()
            .take(entries_left)
        {
            entries_left -= 1;
            let Ok(metadata) = entry.metadata() else { continue };
            if metadata.is_dir() && levels > 1 {
                folders.push((entry.path(), levels - 1));
            } else if metadata.is_file()
                && let Ok(written_at) = metadata.modified()
                && written_at > after
            {
                changed.push(ChangedFile {
                    path: entry.path(),
                    bytes: metadata.len(),
                    written_at,
                });
            }
        }
    }
    changed
}

/// A changed file outside the home: beside the script of one of these processes, or in its working directory.
pub(super) fn changed_beside_programs(processes: &[u32], home: &Path, after: SystemTime) -> Option<PathBuf> {
    let mut folders = Vec::new();
    for process in processes {
        let Ok(cwd) = fs::read_link(format!("/proc/{process}/cwd")) else {
            continue;
        };
        let line = fs::read(format!("/proc/{process}/cmdline")).unwrap_or_default();
        let line = String::from_utf8_lossy(&line);
        let script = line
            .split('\0')
            .nth(1)
            .and_then(|word| cwd.join(word).canonicalize().ok());
        folders.extend(
            script
                .filter(|script| script.is_file())
                .and_then(|script| script.parent().map(Path::to_owned)),
        );
        folders.push(cwd);
    }
    folders.retain(|folder| !folder.starts_with(home));
    let changed = folders
        .iter()
        .flat_map(|folder| changed_in(folder, LEVELS_BESIDE_PROGRAM, after));
    let mut paths = changed.map(|file| file.path);
    paths.find(|path| !super::bytecode::is_cache(path))
}
