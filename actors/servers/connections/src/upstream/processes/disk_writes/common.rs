//! The folders that the processes of all people of a server have in common: those of its program, and a working directory that is
//! no person's own. A file that one process keeps there is read by all. All of this blocks.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use troupe_processes::single_process::SingleProcess;

use super::{bytecode, home};

/// How far below a folder changes are looked for.
const LEVELS: usize = 3;
/// How far above a script its project may begin.
const PROJECT_LEVELS: usize = 3;
/// A script in such a folder belongs to the one above.
const SOURCE_FOLDERS: [&str; 5] = ["app", "build", "dist", "server", "src"];
const PROJECT_FILES: [&str; 2] = ["package.json", "pyproject.toml"];
/// No person's data: programs, which their authors edit while they run.
const IGNORED_ENDINGS: [&str; 10] = [
    "cjs",
    "dist-info",
    "js",
    "map",
    "mjs",
    "py",
    "pyi",
    "so",
    "swp",
    "ts",
];
const IGNORED_FOLDERS: [&str; 5] = [".git", ".venv", "__pycache__", "node_modules", "venv"];

pub(super) struct CommonFolders {
    folders: BTreeSet<PathBuf>,
    /// The node's data folder and output, which change by themselves.
    of_node: Vec<PathBuf>,
    /// Its hidden entries are settings and caches, of which each further person has their own.
    node_home: Option<PathBuf>,
}

impl CommonFolders {
    pub fn of(tree: &[u32], output: &SingleProcess) -> Self {
        let real = |path: &PathBuf| path.canonicalize().ok();
        let own = output.own_folders.lock().clone();
        let personal_home = output.personal_home.lock().clone();
        let personal_home = personal_home.as_ref().and_then(real);
        let working = own.working.as_ref().and_then(real);
        let streams = ["/proc/self/fd/1".into(), "/proc/self/fd/2".into()];
        let of_node: Vec<PathBuf> = own.data.iter().chain(&streams).filter_map(real).collect();
        let mut folders = BTreeSet::new();
        for process in tree {
            let Ok(cwd) = fs::read_link(format!("/proc/{process}/cwd")) else {
                continue;
            };
            folders.extend(folders_of_program(*process, &cwd));
            if working.as_ref() != Some(&cwd) {
                folders.insert(cwd);
            }
        }
        folders.retain(|folder| {
            let is_personal = personal_home
                .as_ref()
                .is_some_and(|home| folder.starts_with(home));
            // The root has other file systems below it.
            !is_personal && !of_node.contains(folder) && folder.parent().is_some()
        });
        Self {
            folders,
            of_node,
            node_home: std::env::home_dir().as_ref().and_then(real),
        }
    }

    pub fn changed_file(&self, after: SystemTime) -> Option<PathBuf> {
        self.first_changed(after, |entry| !is_log(entry) && self.may_be_data(entry))
    }

    pub fn has_changed_log(&self, after: SystemTime) -> bool {
        let counts = |entry: &Path| is_log(entry) || (self.may_be_data(entry) && entry.is_dir());
        let is_in_logs = |entry: &Path| entry.parent().is_some_and(is_log);
        self.first_changed(after, |entry| is_in_logs(entry) || counts(entry))
            .is_some()
    }

    pub fn is_of_node(&self, entry: &Path) -> bool {
        self.of_node.iter().any(|own| own == entry)
    }

    fn first_changed(&self, after: SystemTime, counts: impl Fn(&Path) -> bool) -> Option<PathBuf> {
        let folders = self.folders.iter();
        let mut files = folders.flat_map(|folder| home::files_in(folder, LEVELS, &counts));
        files.find(|file| file.written_at > after).map(|file| file.path)
    }

    fn may_be_data(&self, entry: &Path) -> bool {
        let name = entry.file_name().unwrap_or_default().to_string_lossy();
        let ending = entry.extension().unwrap_or_default();
        let is_ignored = IGNORED_FOLDERS.contains(&&*name)
            || IGNORED_ENDINGS.iter().any(|ignored| ending == *ignored)
            || bytecode::is_cache(entry)
            || (name.starts_with('.') && entry.parent() == self.node_home.as_deref())
            || self.is_of_node(entry);
        !is_ignored
    }
}

/// A log file, or a folder of them.
pub(super) fn is_log(entry: &Path) -> bool {
    let name = entry.file_name().unwrap_or_default().to_string_lossy();
    name == "logs" || name.split('.').skip(1).any(|ending| ending == "log")
}

/// The project or folder of a process's script or program, or the packages of the Python environment that has it.
fn folders_of_program(process: u32, cwd: &Path) -> Vec<PathBuf> {
    let line = fs::read(format!("/proc/{process}/cmdline")).unwrap_or_default();
    let line = String::from_utf8_lossy(&line);
    let mut words = line.split('\0');
    let program = cwd.join(words.next().unwrap_or_default());
    let script = words
        .find(|word| !word.starts_with('-'))
        .map(|word| cwd.join(word));
    let script = script.filter(|script| script.is_file());
    let file = script.unwrap_or(program);
    if let Some(environment) = file
        .ancestors()
        .nth(2)
        .filter(|up| up.join("pyvenv.cfg").exists())
    {
        let versions = fs::read_dir(environment.join("lib"))
            .into_iter()
            .flatten()
            .flatten();
        return versions
            .map(|version| version.path().join("site-packages"))
            .collect();
    }
    let Ok(file) = file.canonicalize() else {
        return Vec::new();
    };
    let is_project = |folder: &&Path| PROJECT_FILES.iter().any(|name| folder.join(name).exists());
    let project = file.ancestors().skip(1).take(PROJECT_LEVELS).find(is_project);
    let is_source_folder = |folder: &&Path| SOURCE_FOLDERS.iter().any(|name| folder.ends_with(name));
    let above_sources = || file.parent().filter(is_source_folder)?.parent();
    Vec::from_iter(
        project
            .or_else(above_sources)
            .or(file.parent())
            .map(Path::to_owned),
    )
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn only_data_counts_as_a_common_file() {
        for (file, is_data) in [
            ("notes.json", true),
            ("data/people/notes.db", true),
            ("app/.state", true),
            ("server.py", false),
            ("server.log", false),
            ("server.log.1", false),
            ("logs/monday.txt", false),
            ("log.json", true),
            (".git/index", false),
            (".bash_history", false),
            ("node_modules/.cache/index", false),
            ("troupe/db", false),
        ] {
            let folder = tempfile::tempdir().unwrap();
            let path = folder.path().join(file);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(&path, "text").unwrap();
            let common = CommonFolders {
                folders: [folder.path().to_owned()].into(),
                of_node: vec![folder.path().join("troupe")],
                node_home: Some(folder.path().to_owned()),
            };
            assert_eq!(
                common.changed_file(SystemTime::UNIX_EPOCH),
                is_data.then_some(path)
            );
        }
    }
}
