//! Stray writes: those that went neither to a process's home nor to a path that a call has named. The program has then chosen the
//! place, so it is the same for the processes of all people. All but [`NamedPaths`] blocks.

use std::collections::VecDeque;
use std::ffi::OsStr;
use std::fs;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use serde_json::Value;
use troupe_processes::single_process::SingleProcess;

use super::cause::changed_open_files;
use super::common::{CommonFolders, is_log};
use super::{WriteBaseline, WriteCause, WriteCounters};

const NAMED_PATHS_MAX: usize = 32;
const PATH_BYTES_MAX: usize = 4_096;
/// Of each place, the nearest first. A change that is not found among them counts as stray.
const ENTRIES_MAX: usize = 20_000;
/// Where programs keep their files in a home. Each is searched by itself, because the rest of the node's home may be large.
const DATA_FOLDERS: [&str; 4] = [".local/share", ".local/state", ".config", ".cache"];

/// The absolute paths in the arguments of a process's last calls, and those of its own that it has lately changed.
#[derive(Debug, Clone, Default)]
pub(in crate::upstream) struct NamedPaths(VecDeque<PathBuf>);

impl NamedPaths {
    pub fn add_from(&mut self, params: &str) {
        if params.contains("\"/")
            && let Ok(params) = serde_json::from_str(params)
        {
            self.add(&params);
        }
    }

    /// The next search begins there.
    pub fn prefer(&mut self, path: PathBuf) {
        self.0.retain(|known| *known != path);
        self.0.push_front(path);
        self.0.truncate(NAMED_PATHS_MAX);
    }

    fn add(&mut self, value: &Value) {
        match value {
            Value::String(text) if text.starts_with('/') && text.len() <= PATH_BYTES_MAX => {
                self.prefer(text.into());
            }
            Value::Array(items) => items.iter().for_each(|item| self.add(item)),
            Value::Object(fields) => fields.values().for_each(|field| self.add(field)),
            _ => {}
        }
    }
}

/// Where the writes of a process have gone.
pub(in crate::upstream) enum WritePlace {
    /// To this path in its home, or below one that a call has named.
    Own(PathBuf),
    /// To a log, or to files that it has deleted.
    Harmless,
    Elsewhere,
}

/// Where a process may write without reaching another person's process.
pub(super) struct OwnPlaces {
    pub common: CommonFolders,
    tree: Vec<u32>,
    /// Empty if its home is not known.
    paths: Vec<PathBuf>,
}

impl OwnPlaces {
    pub fn of(tree: &[u32], output: &SingleProcess, named: NamedPaths) -> Self {
        let personal_home = output.personal_home.lock().clone();
        let working = output.own_folders.lock().working.clone();
        let paths = personal_home.or_else(|| home_of(tree)).map(|home| {
            let data = DATA_FOLDERS.map(|folder| home.join(folder));
            named
                .0
                .into_iter()
                .chain(working)
                .chain(data)
                .chain([home])
                .collect()
        });
        Self {
            common: CommonFolders::of(tree, output),
            tree: tree.to_vec(),
            paths: paths.unwrap_or_default(),
        }
    }

    /// What accounts for the writes that have stayed on a disk since the baseline.
    pub fn place_of_writes(&self, baseline: &WriteBaseline, now: WriteCounters) -> WritePlace {
        let written = now.since(baseline.counters);
        let after = baseline.files_after;
        if self.paths.is_empty() || written.disk_bytes <= written.cancelled_bytes {
            return WritePlace::Harmless;
        }
        let mut open = self
            .tree
            .iter()
            .flat_map(|process| changed_open_files(*process, after));
        let own = open.find(|file| self.paths.iter().any(|path| file.starts_with(path)));
        match own.or_else(|| self.paths.iter().find_map(|path| self.first_changed(path, after))) {
            Some(path) => WritePlace::Own(path),
            None if self.common.has_changed_log(after) => WritePlace::Harmless,
            None => WritePlace::Elsewhere,
        }
    }

    /// Folders count too, because a file may have been created and deleted.
    fn first_changed(&self, top: &Path, after: SystemTime) -> Option<PathBuf> {
        let mut entries = VecDeque::from([(top.to_owned(), top.metadata())]);
        let mut entries_left = ENTRIES_MAX;
        while let Some((path, metadata)) = entries.pop_front() {
            let Ok(metadata) = metadata else { continue };
            if metadata.modified().is_ok_and(|at| at > after) {
                return Some(path);
            }
            if entries_left == 0 || !metadata.is_dir() {
                continue;
            }
            for entry in fs::read_dir(&path)
                .into_iter()
                .flatten()
                .flatten()
                .take(entries_left)
            {
                entries_left -= 1;
                let metadata = entry.metadata();
                let is_link = metadata.as_ref().is_ok_and(fs::Metadata::is_symlink);
                if !is_link && !self.common.is_of_node(&entry.path()) {
                    entries.push_back((entry.path(), metadata));
                }
            }
        }
        None
    }
}

impl WriteCause {
    /// The same for writes that the process's own places lack.
    pub(in crate::upstream) fn outside_own_places(self) -> Self {
        match self {
            Self::Unknown => Self::Stray(None),
            Self::File(file) if !file.ancestors().any(is_log) && !is_temporary(&file) => {
                Self::Stray(Some(file))
            }
            other => other,
        }
    }
}

/// In a folder of `mkdtemp`, as a browser's profile is.
fn is_temporary(file: &Path) -> bool {
    let temporary = std::env::temp_dir();
    let mut folders = file.ancestors().skip(1);
    let folder = folders.find(|folder| folder.parent() == Some(&temporary));
    let metadata = folder.and_then(|folder| folder.metadata().ok());
    metadata.is_some_and(|folder| folder.permissions().mode() & 0o777 == 0o700)
}

fn home_of(tree: &[u32]) -> Option<PathBuf> {
    tree.iter().rev().find_map(|process| {
        let variables = fs::read(format!("/proc/{process}/environ")).ok()?;
        let mut variables = variables.split(|byte| *byte == 0);
        let home = variables.find_map(|variable| variable.strip_prefix(b"HOME="))?;
        Path::new(OsStr::from_bytes(home)).canonicalize().ok()
    })
}
