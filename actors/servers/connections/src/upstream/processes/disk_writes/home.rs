//! Whether a process has written only to its personal home, which Troupe carries. The system does not tell where a process writes, so
//! the home must account for the bytes, and the other places in which servers keep files must be unchanged. All of this blocks.

use std::collections::HashMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

const ENTRIES_MAX: usize = 20_000;
/// How far below the folder of a script, or a working directory, changes are looked for.
const LEVELS_BESIDE_PROGRAM: usize = 2;

pub(super) type FileSizes = HashMap<PathBuf, u64>;

pub(super) struct HomeFile {
    pub path: PathBuf,
    pub bytes: u64,
    pub written_at: SystemTime,
}

pub(super) fn sizes_of(files: &[HomeFile]) -> FileSizes {
    files.iter().map(|file| (file.path.clone(), file.bytes)).collect()
}

/// The files in a folder, down to this many levels.
pub(super) fn files_in(folder: &Path, levels: usize) -> Vec<HomeFile> {
    let mut files = Vec::new();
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
            {
                files.push(HomeFile {
                    path: entry.path(),
                    bytes: metadata.len(),
                    written_at,
                });
            }
        }
    }
    files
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
    let files = folders
        .iter()
        .flat_map(|folder| files_in(folder, LEVELS_BESIDE_PROGRAM));
    let mut paths = files.filter(|file| file.written_at > after).map(|file| file.path);
    paths.find(|path| !super::bytecode::is_cache(path))
}
