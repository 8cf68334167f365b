//! The files that a program gets.

mod refusals;
mod unit;

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::Read;
use std::path::{Component, Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::package::Overlay;
use crate::{LaunchRequest, WriteAccess};

/// Programs, libraries, and the public settings that they read. Most of `/etc` is not among them.
const SYSTEM: &str = "/usr /bin /sbin /lib /lib32 /lib64 /nix/store /sys/devices/system/cpu /etc/alternatives \
    /etc/ld.so.cache /etc/localtime /etc/timezone /etc/passwd /etc/group /etc/os-release /etc/mime.types \
    /etc/protocols /etc/services /etc/fonts /etc/gitconfig /etc/ssl/certs /etc/ssl/cert.pem /etc/ssl/openssl.cnf \
    /etc/ca-certificates /etc/crypto-policies /etc/pki/ca-trust /etc/pki/tls/certs /etc/pki/tls/cert.pem \
    /etc/pki/tls/openssl.cnf";
/// Beginnings of the names of folders in `/etc` that belong to an interpreter or a browser.
const INTERPRETER_SETTINGS: [&str; 3] = ["python3", "java", "chromium"];
const DEVICES: [&str; 5] = [
    "/dev/null",
    "/dev/zero",
    "/dev/full",
    "/dev/random",
    "/dev/urandom",
];
/// The folders of an installation such as `/opt/node`. `share` is not among them: `~/.local/share` has private data.
const INSTALLATION: [&str; 6] = ["bin", "lib", "lib64", "libexec", "ssl", "pyvenv.cfg"];
/// Files that mark the folder of a script's project.
const PROJECT_FILES: [&str; 3] = ["package.json", "pyproject.toml", "requirements.txt"];
/// The folders of a project with the packages that it needs.
const DEPENDENCIES: [&str; 2] = ["node_modules", ".venv"];
const LINKS_MAX: usize = 40;
const INTERPRETERS_MAX: usize = 4;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum PathAccess {
    Read,
    /// Reading and writing a device, whose file stays unchanged.
    Device,
    Write,
    /// Writing, and using Unix sockets.
    Own,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct SandboxPaths {
    /// By paths without links, so that a folder comes before its content.
    pub granted: BTreeMap<PathBuf, PathAccess>,
    /// The symbolic links on the way to them, with their targets.
    pub links: BTreeMap<PathBuf, PathBuf>,
    /// Folders in granted ones that are empty in a mount namespace.
    pub emptied: Vec<PathBuf>,
    /// Folders such as `/tmp` that a mount namespace has for itself, with the real folders behind them.
    pub temporary: BTreeMap<PathBuf, PathBuf>,
    /// Without its own `/tmp`: the link to the program's temporary folder.
    pub temporary_link: Option<PathBuf>,
    pub overlay: Option<Overlay>,
    /// Granted paths for which a mount namespace shows a copy, with that copy.
    pub copies: BTreeMap<PathBuf, PathBuf>,
    /// The allowed paths that can be or hold sockets of other programs.
    pub shared: Vec<PathBuf>,
    /// The node's data folder.
    hidden: PathBuf,
}

impl SandboxPaths {
    pub fn system(data: &Path) -> Self {
        let mut paths = Self {
            hidden: data.canonicalize().unwrap_or_else(|_| data.to_owned()),
            ..Self::default()
        };
        SYSTEM.split(' ').for_each(|path| paths.imply(Path::new(path)));
        for entry in fs::read_dir("/etc").into_iter().flatten().flatten() {
            let name = entry.file_name();
            if INTERPRETER_SETTINGS
                .iter()
                .any(|start| name.to_string_lossy().starts_with(start))
            {
                paths.imply(&entry.path());
            }
        }
        for device in DEVICES {
            paths.grant(Path::new(device), PathAccess::Device);
        }
        paths
    }

    /// Fails if an allowed path overlaps the data folder.
    pub fn of(request: &LaunchRequest, data: &Path) -> Result<Self, String> {
        let mut paths = Self::system(data);
        let search_path = request.env.get("PATH").map_or("", String::as_str);
        for program in &request.programs {
            paths.imply_program(program, search_path, INTERPRETERS_MAX);
        }
        for path in &request.provided {
            paths.grant(path, PathAccess::Read);
        }
        // Not the private folder itself, in which the program could replace the home or the layer by a link.
        paths.grant(&request.private.join("home"), PathAccess::Own);
        if let Some(folder) = &request.install_dir {
            paths.grant(folder, PathAccess::Own);
            paths.grant(&request.private, PathAccess::Own);
        }
        let allowed = &request.allowed;
        for (list, access) in [
            (&allowed.allow_read, PathAccess::Read),
            (&allowed.allow_write, PathAccess::Write),
        ] {
            for path in list {
                paths.allow(Path::new(path), access, &allowed.allow_write)?;
            }
        }
        paths.limit_writes(&request.write_access);
        paths.emptied = unwanted_installers(request, search_path);
        Ok(paths)
    }

    /// Sockets and devices hold no files, and stay usable.
    fn limit_writes(&mut self, write_access: &WriteAccess) {
        match write_access {
            WriteAccess::Real => return,
            WriteAccess::ReadOnly => {}
            WriteAccess::Copies(copies) => self.copies.clone_from(copies),
        }
        for (path, access) in &mut self.granted {
            if *access == PathAccess::Write
                && (path.is_dir() || path.is_file())
                && !self.copies.contains_key(path)
            {
                *access = PathAccess::Read;
            }
        }
    }

    fn allow(&mut self, path: &Path, access: PathAccess, writable: &[String]) -> Result<(), String> {
        // The program could replace such a path by a link to anything.
        if writable
            .iter()
            .any(|folder| path != Path::new(folder) && path.starts_with(folder))
        {
            return Ok(());
        }
        let shown = path.display();
        let missing = || {
            let mounts = fs::read_to_string("/proc/self/mountinfo").unwrap_or_default();
            if let Some(advice) = unit::hidden_path_advice(path, &mounts) {
                return advice;
            }
            let folder = path.parent().unwrap_or(path).display();
            let remedy = match access {
                PathAccess::Write => format!("allow the server to write to {folder}"),
                _ => format!(
                    "remove the permission. If the server itself creates it, allow the server to write to {folder}"
                ),
            };
            format!("the allowed path {shown} does not exist on this node; create it, or {remedy}")
        };
        let real = self.resolve(path).ok_or_else(missing)?;
        if real.starts_with(&self.hidden) || self.hidden.starts_with(&real) {
            return Err(format!(
                "the allowed path {shown} overlaps the node's data folder, which has the secrets; allow a folder beside it"
            ));
        }
        if !real.is_file() && !real.starts_with("/proc") {
            self.shared.push(real.clone());
        }
        let is_socket = fs::metadata(&real)
            .is_ok_and(|file| std::os::unix::fs::FileTypeExt::is_socket(&file.file_type()));
        self.insert(
            real,
            if is_socket && access == PathAccess::Write {
                PathAccess::Own
            } else {
                access
            },
        );
        Ok(())
    }

    pub fn grant(&mut self, path: &Path, access: PathAccess) {
        if let Some(real) = self.resolve(path) {
            self.insert(real, access);
        }
    }

    fn insert(&mut self, real: PathBuf, access: PathAccess) {
        let known = self.granted.entry(real).or_insert(access);
        *known = access.max(*known);
    }

    /// Makes a path readable, without the data folder. A service's commands have their home there, whose hidden folders may have programs.
    fn imply(&mut self, path: &Path) {
        let Some(real) = self.resolve(path) else { return };
        if let Ok(inside) = real.strip_prefix(&self.hidden) {
            let names = inside.iter().map(|name| name.to_string_lossy());
            let mut in_home = names.skip_while(|name| name == "home" || name.starts_with("home."));
            if in_home.next().is_some_and(|name| name.starts_with('.')) {
                self.insert(real, PathAccess::Read);
            }
        } else if self.hidden.starts_with(&real) {
            let entries = fs::read_dir(&real).into_iter().flatten().flatten();
            for entry in entries.filter(|entry| entry.file_type().is_ok_and(|kind| !kind.is_symlink())) {
                self.imply(&entry.path());
            }
        } else {
            self.insert(real, PathAccess::Read);
        }
    }

    /// Makes a program or script readable, with its package and its interpreter.
    fn imply_program(&mut self, program: &Path, search_path: &str, depth: usize) {
        if depth == 0 {
            return;
        }
        let Some(real) = self.resolve(program) else {
            return;
        };
        self.imply(&real);
        // The interpreter of a virtual environment is a link that leaves the environment.
        for file in [program, &real] {
            package_of(file).iter().for_each(|path| self.imply(path));
        }
        for interpreter in interpreters_of(&real, search_path) {
            self.imply_program(&interpreter, search_path, depth - 1);
        }
    }

    /// The path without links; `None` if it does not exist. Remembers the links.
    fn resolve(&mut self, path: &Path) -> Option<PathBuf> {
        let mut real = PathBuf::new();
        let mut rest = path.to_owned();
        let mut links = Vec::new();
        while let Some(component) = rest.components().next() {
            let mut after: PathBuf = rest.components().skip(1).collect();
            match component {
                Component::ParentDir => drop(real.pop()),
                Component::CurDir => {}
                name => real.push(name),
            }
            if fs::symlink_metadata(&real).ok()?.is_symlink() {
                let target = fs::read_link(&real).ok()?;
                if links.len() >= LINKS_MAX {
                    return None;
                }
                after = target.join(after);
                links.push((real.clone(), target));
                real.pop();
            }
            rest = after;
        }
        self.links.extend(links);
        real.is_absolute().then_some(real)
    }

    /// The paths for Landlock, as the program sees them.
    pub fn rules(&self) -> impl Iterator<Item = (&PathBuf, PathAccess)> {
        let granted = self.granted.iter().map(|(path, access)| (path, *access));
        // A rule also holds for the allowed paths that are mounted in its folder.
        let temporary = self.temporary.keys().map(|folder| {
            if self.shared.iter().any(|path| path.starts_with(folder)) {
                (folder, PathAccess::Write)
            } else {
                (folder, PathAccess::Own)
            }
        });
        let package = self
            .overlay
            .iter()
            .map(|overlay| (&overlay.package, PathAccess::Own));
        granted.chain(temporary).chain(package)
    }

    pub fn is_in_temporary(&self, path: &Path) -> bool {
        self.temporary.keys().any(|folder| path.starts_with(folder))
    }

    pub fn access(&self, real: &Path) -> Option<PathAccess> {
        real.ancestors()
            .filter_map(|path| self.granted.get(path))
            .max()
            .copied()
    }
}

/// The folders of npm, unless the request is for npm or allows them. Programs that find npm add optional packages to their own at first
/// use. That cannot succeed here, and npm tries for minutes; without npm, they do without these packages.
fn unwanted_installers(request: &LaunchRequest, search_path: &str) -> Vec<PathBuf> {
    let folder_of = |program: PathBuf| {
        let real = program.canonicalize().ok()?;
        real.ancestors()
            .nth(2)
            .filter(|folder| folder.ends_with("npm"))
            .map(Path::to_owned)
    };
    let allowed = &request.allowed;
    let wanted = allowed
        .allow_read
        .iter()
        .chain(&allowed.allow_write)
        .map(Path::new);
    let wanted: Vec<_> = wanted
        .chain([&*request.program])
        .flat_map(Path::canonicalize)
        .collect();
    let is_wanted = |folder: &PathBuf| {
        wanted
            .iter()
            .any(|path| path.starts_with(folder) || folder.starts_with(path))
    };
    let found = which::which_in_all("npm", Some(search_path), "/")
        .into_iter()
        .flatten();
    found
        .filter_map(folder_of)
        .filter(|folder| request.install_dir.is_none() && !is_wanted(folder))
        .collect()
}

/// The folders that belong to a program or script, as far as conventions tell.
fn package_of(file: &Path) -> Vec<PathBuf> {
    let is_named = |folder: &Path, name: &str| folder.file_name().is_some_and(|own| own == name);
    if let Some(modules) = file
        .ancestors()
        .filter(|folder| is_named(folder, "node_modules"))
        .last()
    {
        return vec![modules.to_owned()];
    }
    let Some(folder) = file.parent() else {
        return Vec::new();
    };
    let home = std::env::home_dir().unwrap_or_default();
    let mut folders = folder.ancestors().take_while(|folder| !home.starts_with(folder));
    match folder.parent() {
        Some(prefix) if is_named(folder, "bin") => INSTALLATION.map(|name| prefix.join(name)).into(),
        // A version manager, such as pyenv or asdf.
        Some(manager) if is_named(folder, "shims") && !home.starts_with(manager) => vec![manager.to_owned()],
        _ => {
            let project = folders.find(|folder| PROJECT_FILES.iter().any(|name| folder.join(name).is_file()));
            let Some(project) = project else { return Vec::new() };
            // A project further up may have other files that are none of the script's business.
            let own = folder
                .ancestors()
                .find(|own| *own == project || own.parent() == Some(project));
            let shared = PROJECT_FILES
                .iter()
                .chain(&DEPENDENCIES)
                .map(|name| project.join(name));
            shared.chain(own.map(Path::to_owned)).collect()
        }
    }
}

/// The programs in the first line of a script: `#!/usr/bin/env node` has two.
fn interpreters_of(script: &Path, search_path: &str) -> Vec<PathBuf> {
    let mut head = [0; 256];
    let length = File::open(script)
        .and_then(|mut file| file.read(&mut head))
        .unwrap_or(0);
    let head = String::from_utf8_lossy(&head[..length]);
    let line = head.strip_prefix("#!").and_then(|rest| rest.lines().next());
    let mut words = line.unwrap_or_default().split_whitespace();
    let first = words.next();
    let second = first
        .filter(|first| first.ends_with("/env"))
        .and_then(|_| words.find(|word| !word.starts_with('-')));
    // Scripts with a long or unusual path are started by `sh`, and run the interpreter beside them.
    let of_environment = line.and(script.parent()).map(|folder| folder.join("python"));
    let programs = first
        .into_iter()
        .chain(second)
        .map(PathBuf::from)
        .chain(of_environment);
    programs
        .filter_map(|name| which::which_in(name, Some(search_path), "/").ok())
        .collect()
}

#[cfg(test)]
mod tests {
    use troupe_protocol::server::Sandbox;

    use super::*;

    /// A folder with these files.
    pub(super) fn folder(files: &[&str]) -> (tempfile::TempDir, PathBuf) {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path().canonicalize().unwrap();
        for file in files.iter().map(|file| root.join(file)) {
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            fs::write(file, "").unwrap();
        }
        (folder, root)
    }

    pub(super) fn paths(
        root: &Path,
        program: &str,
        read: &[&str],
        write: &[&str],
    ) -> Result<SandboxPaths, String> {
        let list = |names: &[&str]| {
            names
                .iter()
                .map(|name| root.join(name).display().to_string())
                .collect()
        };
        let request = LaunchRequest {
            programs: vec![root.join(program)],
            allowed: Sandbox {
                allow_read: list(read),
                allow_write: list(write),
                ..Sandbox::default()
            },
            ..LaunchRequest::default()
        };
        SandboxPaths::of(&request, &root.join("project/data"))
    }

    #[test]
    fn a_script_gets_only_its_part_of_a_project() {
        let files = [
            "project/package.json",
            "project/src/main.js",
            "project/data/key",
            "lone/a.py",
            "lone/notes",
            "project/notes",
        ];
        let (_folder, root) = folder(&files);
        let readable = |program| {
            let paths = paths(&root, program, &[], &[]).unwrap();
            files.map(|file| paths.access(&root.join(file)).is_some())
        };
        assert_eq!(
            readable("project/src/main.js"),
            [true, true, false, false, false, false]
        );
        assert_eq!(readable("lone/a.py"), [false, false, false, true, false, false]);
    }

    #[test]
    fn the_data_folder_cannot_be_allowed_by_any_name() {
        let (_folder, root) = folder(&["project/data/key", "out/a"]);
        std::os::unix::fs::symlink("../project/data", root.join("out/link")).unwrap();
        for path in ["project", "project/data/key", "out/link", "out/../project/data"] {
            assert!(
                paths(&root, "x", &[path], &[])
                    .unwrap_err()
                    .contains("data folder"),
                "{path}"
            );
        }
        let planted = paths(&root, "x", &["out/link"], &["out"]).unwrap();
        assert_eq!(planted.access(&root.join("project/data/key")), None);
    }
}
