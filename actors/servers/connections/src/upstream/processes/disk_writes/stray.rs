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

use super::common::{CommonFolders, is_log};
use super::{WriteBaseline, WriteCause, WriteCounters};

const NAMED_PATHS_MAX: usize = 32;
const PATH_BYTES_MAX: usize = 4_096;
/// A folder with more entries may have any change.
const ENTRIES_MAX: usize = 20_000;

/// The absolute paths in the arguments of a process's last calls.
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

    fn add(&mut self, value: &Value) {
        match value {
            Value::String(text) if text.starts_with('/') && text.len() <= PATH_BYTES_MAX => {
                self.0.push_front(text.into());
                self.0.truncate(NAMED_PATHS_MAX);
            }
            Value::Array(items) => items.iter().for_each(|item| self.add(item)),
            Value::Object(fields) => fields.values().for_each(|field| self.add(field)),
            _ => {}
        }
    }
}

/// Where a process may write without reaching another person's process.
pub(super) struct OwnPlaces {
    pub common: CommonFolders,
    /// Empty if its home is not known.
    paths: Vec<PathBuf>,
}

impl OwnPlaces {
    pub fn of(tree: &[u32], output: &SingleProcess, named: NamedPaths) -> Self {
        let personal_home = output.personal_home.lock().clone();
        let working = output.own_folders.lock().working.clone();
        let paths = match personal_home {
            Some(home) => Some(vec![home]),
            None => home_of(tree).map(|home| [home].into_iter().chain(working).collect()),
        };
        let with_named = |paths: Vec<PathBuf>| named.0.into_iter().chain(paths).collect();
        Self {
            common: CommonFolders::of(tree, output),
            paths: paths.map(with_named).unwrap_or_default(),
        }
    }

    /// Whether nothing harmless accounts for what has stayed on a disk since the baseline.
    pub fn lack_writes(&self, baseline: &WriteBaseline, now: WriteCounters) -> bool {
        let written = now.since(baseline.counters);
        let after = baseline.files_after;
        !self.paths.is_empty()
            && written.disk_bytes > written.cancelled_bytes
            && !self.common.has_changed_log(after)
            && !self.paths.iter().any(|path| self.may_have_changed(path, after))
    }

    /// Folders count too, because a file may have been created and deleted.
    fn may_have_changed(&self, top: &Path, after: SystemTime) -> bool {
        let mut entries = VecDeque::from([(top.to_owned(), top.metadata())]);
        let mut listed = 0;
        while let Some((path, metadata)) = entries.pop_front() {
            let Ok(metadata) = metadata else { continue };
            if metadata.modified().is_ok_and(|at| at > after) {
                return true;
            }
            for entry in fs::read_dir(&path).into_iter().flatten().flatten() {
                listed += 1;
                if listed > ENTRIES_MAX {
                    return true;
                }
                let metadata = entry.metadata();
                let is_link = metadata.as_ref().is_ok_and(fs::Metadata::is_symlink);
                if !is_link && !self.common.is_of_node(&entry.path()) {
                    entries.push_back((entry.path(), metadata));
                }
            }
        }
        false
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
