//! Finds the compiled modules that Python writes at the first import of a package that was installed without them.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

const FOLDERS_MAX: usize = 20_000;

pub(super) struct CacheFile {
    pub written_at: SystemTime,
    pub bytes: u64,
}

/// Python writes `NAME.pyc.NUMBER`, and renames it.
pub(super) fn is_cache(path: &Path) -> bool {
    let is_compiled = |path: &Path| path.extension().is_some_and(|extension| extension == "pyc");
    is_compiled(path) || is_compiled(&path.with_extension(""))
}

/// The caches that these processes may have written after a time, the newest first. Blocks.
pub(super) fn written_after(processes: &[u32], after: SystemTime) -> Vec<CacheFile> {
    let mut caches = Vec::new();
    let mut visited = BTreeSet::new();
    for process in processes {
        let Some(python) = Python::of(*process) else {
            continue;
        };
        let prefix = python.variable("PYTHONPYCACHEPREFIX").map(PathBuf::from);
        let mut folders = prefix
            .clone()
            .map_or_else(|| python.module_folders(), |prefix| vec![prefix]);
        while let Some(folder) = folders.pop() {
            if visited.len() == FOLDERS_MAX || !visited.insert(folder.clone()) {
                continue;
            }
            for entry in fs::read_dir(&folder).into_iter().flatten().flatten() {
                let path = entry.path();
                if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                    if prefix.is_some() || may_have_new_caches(&path, after) {
                        folders.push(path);
                    }
                } else if is_cache(&path)
                    && let Ok(file) = entry.metadata()
                    && let Ok(written_at) = file.modified()
                    && written_at > after
                {
                    let bytes = file.len();
                    caches.push(CacheFile { written_at, bytes });
                }
            }
        }
    }
    caches.sort_by_key(|cache| std::cmp::Reverse(cache.written_at));
    caches
}

fn may_have_new_caches(folder: &Path, after: SystemTime) -> bool {
    let name = name_of(folder);
    if name == "__pycache__" {
        let changed_at = folder.metadata().and_then(|folder| folder.modified());
        return changed_at.is_ok_and(|at| at > after);
    }
    let is_package = name.chars().all(|c| c.is_alphanumeric() || c == '_');
    is_package || name.ends_with("-packages")
}

fn name_of(path: &Path) -> &str {
    path.file_name()
        .and_then(|name| name.to_str())
        .unwrap_or_default()
}

/// A running interpreter.
struct Python {
    program: PathBuf,
    cwd: PathBuf,
    words: Vec<String>,
    variables: Vec<String>,
}

impl Python {
    fn of(process: u32) -> Option<Self> {
        let program = fs::read_link(format!("/proc/{process}/exe")).ok()?;
        if !name_of(&program).starts_with("python") {
            return None;
        }
        let list = |file: &str| {
            let bytes = fs::read(format!("/proc/{process}/{file}")).unwrap_or_default();
            let text = String::from_utf8_lossy(&bytes);
            text.split_terminator('\0').map(str::to_owned).collect()
        };
        Some(Self {
            program,
            cwd: fs::read_link(format!("/proc/{process}/cwd")).ok()?,
            words: list("cmdline"),
            variables: list("environ"),
        })
    }

    fn variable(&self, name: &str) -> Option<&str> {
        let mut variables = self.variables.iter();
        let value = variables.find_map(|variable| variable.strip_prefix(name)?.strip_prefix('='));
        value.filter(|value| !value.is_empty())
    }

    /// The folders from which it imports, as far as they can be told from outside. The libraries are last, and so are searched first.
    fn module_folders(&self) -> Vec<PathBuf> {
        let mut folders = Vec::new();
        let mut prefixes = Vec::new();
        // The interpreter as it was called, and its script.
        for word in self.words.iter().take(2) {
            let file = self.cwd.join(word);
            prefixes.extend(file.ancestors().nth(2).map(Path::to_owned));
        }
        prefixes.extend(self.program.ancestors().nth(2).map(Path::to_owned));
        prefixes.extend(self.variable("VIRTUAL_ENV").map(PathBuf::from));
        prefixes.extend(self.variable("HOME").map(|home| Path::new(home).join(".local")));
        prefixes.push("/usr/local".into());
        // A project whose environment is inside it.
        let has_environment =
            |prefix: &PathBuf| prefix.parent() == Some(&self.cwd) && prefix.join("pyvenv.cfg").exists();
        if self.words.iter().any(|word| word == "-m") || prefixes.iter().any(has_environment) {
            folders.push(self.cwd.clone());
        }
        for script in self.words.iter().filter(|word| word.ends_with(".py")) {
            folders.extend(self.cwd.join(script).parent().map(Path::to_owned));
        }
        let search_path = self
            .variable("PYTHONPATH")
            .into_iter()
            .flat_map(|path| path.split(':'));
        folders.extend(search_path.map(|folder| self.cwd.join(folder)));
        for prefix in prefixes {
            let libraries = fs::read_dir(prefix.join("lib")).into_iter().flatten().flatten();
            let libraries = libraries.map(|library| library.path());
            folders.extend(libraries.filter(|library| name_of(library).starts_with("python")));
        }
        // A folder must count once, and the root has other file systems below it.
        let folders = folders.iter().flat_map(|folder| folder.canonicalize());
        folders.filter(|folder| folder.parent().is_some()).collect()
    }
}
