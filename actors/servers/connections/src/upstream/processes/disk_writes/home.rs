//! Whether a process has written only to its personal home, which Troupe carries. The system does not tell where a process writes, so
//! the home must account for the bytes. All of this blocks.

use std::collections::HashMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

const ENTRIES_MAX: usize = 20_000;

pub(super) type FileSizes = HashMap<PathBuf, u64>;

pub(super) struct HomeFile {
    pub path: PathBuf,
    pub bytes: u64,
    pub written_at: SystemTime,
}

pub(super) fn sizes_of(files: &[HomeFile]) -> FileSizes {
    files.iter().map(|file| (file.path.clone(), file.bytes)).collect()
}

pub(super) fn files_of(home: &Path) -> Vec<HomeFile> {
    files_in(home, usize::MAX, |_| true)
}

/// The files in a folder, down to this many levels. Entries that `counts` rejects are neither read nor entered.
pub(super) fn files_in(folder: &Path, levels: usize, counts: impl Fn(&Path) -> bool) -> Vec<HomeFile> {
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
            if !counts(&entry.path()) {
                continue;
            }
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
