//! The permission that a path in a call or a command line lacks. The kernel does not report what it refuses.

use std::path::{Component, Path, PathBuf};

use super::{PROJECT_FILES, PathAccess, SandboxPaths};
use crate::Refusal;

/// Folders that are never advised as a whole, nor with their content, nor with their content for writing.
const TOO_WIDE: &str =
    "/ /dev /dev/shm /etc /home /media /mnt /opt /root /run /srv /tmp /usr /var /var/lib /var/tmp";
const OF_KERNEL: &str = "/boot /proc /sys";
const OF_SYSTEM: &str = "/bin /etc /lib /lib32 /lib64 /nix /sbin /usr";

impl SandboxPaths {
    /// The permission that an existing path lacks for reading.
    pub fn unreadable(&self, path: &Path) -> Option<Refusal> {
        if !path.exists() {
            return None;
        }
        self.refusal_of(path, false)
    }

    /// The permission that a path lacks. A file that does not exist needs its folder for writing. A path that can be read lacks
    /// nothing, unless `may_lack_write`.
    pub fn refusal_of(&self, path: &Path, may_lack_write: bool) -> Option<Refusal> {
        if !path.is_absolute() {
            return None;
        }
        let exists = path.exists();
        let existing = if exists { path } else { path.parent()? };
        let real = existing.canonicalize().ok()?;
        match self.access(&real) {
            None if exists => {
                let own = self.advice(path, &real, false)?;
                let project = project_of(&real).and_then(|project| self.advice(project, project, false));
                Some(project.unwrap_or(own))
            }
            None => self.advice(existing, &real, true),
            Some(PathAccess::Read) if may_lack_write => self.advice(existing, &real, true),
            Some(_) => None,
        }
    }

    /// The same, but the result does not show whether a path outside the sandbox exists.
    fn presumed_refusal(&self, path: &Path, may_lack_write: bool) -> Option<Refusal> {
        // Other texts begin with a slash too, such as the path of a URL.
        let top: PathBuf = path.components().take(2).collect();
        if !top.exists() || path.components().any(|part| part == Component::ParentDir) {
            return None;
        }
        match self.access(path) {
            None => self.advice(path, path, false),
            Some(PathAccess::Read) if may_lack_write => self.refusal_of(path, true),
            Some(_) => None,
        }
    }

    /// In one of the client's `projects`, the permissions for that folder replace the path's own: the file may be new, and a server
    /// does not start with a permission for a missing file. Even a read-only tool may want to save its result there.
    pub fn presumed_refusals(&self, path: &Path, may_lack_write: bool, projects: &[PathBuf]) -> Vec<Refusal> {
        let own = self.presumed_refusal(path, may_lack_write);
        let project = projects.iter().find(|folder| path.starts_with(folder));
        let Some(write) = project.and_then(|folder| self.write_refusal(folder)) else {
            return own.into_iter().collect();
        };
        match own {
            Some(Refusal::Read(_)) if !may_lack_write => vec![Refusal::Read(write.subject().into()), write],
            Some(_) => vec![write],
            None => Vec::new(),
        }
    }

    /// The permission for writing to a folder, whether or not it exists.
    pub fn write_refusal(&self, folder: &Path) -> Option<Refusal> {
        self.advice(folder, folder, true)
    }

    /// The refusal of a path, if an administrator could sensibly allow it. `real` is the path without links.
    fn advice(&self, path: &Path, real: &Path, is_write: bool) -> Option<Refusal> {
        let is_in = |folders: &str| folders.split(' ').any(|folder| real.starts_with(folder));
        let is_excluded = real.starts_with(&self.hidden)
            || self.hidden.starts_with(real)
            || TOO_WIDE.split(' ').any(|folder| real == Path::new(folder))
            || is_in(OF_KERNEL)
            || (is_write && is_in(OF_SYSTEM))
            || path.to_str()?.contains(char::is_control);
        let refusal = if is_write { Refusal::Write } else { Refusal::Read };
        (!is_excluded).then(|| refusal(path.to_owned()))
    }
}

/// The folder of the project that a file belongs to. Tools that work on one file also read the project's settings.
fn project_of(real: &Path) -> Option<&Path> {
    if !real.is_file() {
        return None;
    }
    let home = std::env::home_dir().unwrap_or_default();
    let mut folders = real.ancestors().take_while(|folder| !home.starts_with(folder));
    folders.find(|folder| PROJECT_FILES.iter().any(|name| folder.join(name).is_file()))
}

#[cfg(test)]
mod tests {
    use super::super::tests::{folder, paths};
    use super::*;

    #[test]
    fn a_named_path_gives_the_permission_that_is_missing() {
        let (_folder, root) = folder(&[
            "project/data/key",
            "my files/a",
            "read/b",
            "app/package.json",
            "app/src/c",
        ]);
        let paths = paths(&root, "x", &["read"], &[]).unwrap();
        let read = |name: &str| Some(Refusal::Read(root.join(name)));
        let write = |name: &str| Some(Refusal::Write(root.join(name)));
        for (name, may_lack_write, expected) in [
            ("my files/a", false, read("my files/a")),
            ("my files/new.xlsx", false, write("my files")),
            ("app/src/c", false, read("app")),
            ("read/absent", false, None),
            ("read/new", true, write("read")),
            ("project/data/key", true, None),
        ] {
            assert_eq!(
                paths.refusal_of(&root.join(name), may_lack_write),
                expected,
                "{name}"
            );
        }
        for path in ["/", "/new.txt", "/etc/new.txt", "/usr/lib/new.txt", "/api/users"] {
            assert_eq!(paths.refusal_of(Path::new(path), true), None, "{path}");
        }
    }

    #[test]
    fn a_path_in_a_project_lacks_the_permissions_for_that_project() {
        let (_folder, root) = folder(&["project/data/key", "shop/out/a"]);
        let paths = paths(&root, "x", &[], &["shop/out"]).unwrap();
        let shop = root.join("shop");
        let presumed = |name: &str, may_lack_write| {
            paths.presumed_refusals(&root.join(name), may_lack_write, std::slice::from_ref(&shop))
        };
        let write = Refusal::Write(shop.clone());
        assert_eq!(
            presumed("shop/new.png", false),
            [Refusal::Read(shop.clone()), write.clone()]
        );
        assert_eq!(presumed("shop/new.png", true), [write]);
        assert_eq!(presumed("shop/out/new.png", true), []);
        assert_eq!(presumed("notes", true), [Refusal::Read(root.join("notes"))]);
    }

    #[test]
    fn a_presumed_refusal_does_not_show_whether_a_file_exists() {
        let (_folder, root) = folder(&["project/data/key", "notes/a"]);
        let paths = paths(&root, "x", &[], &[]).unwrap();
        for path in ["notes/a", "notes/absent", "absent/a"].map(|name| root.join(name)) {
            assert_eq!(paths.presumed_refusal(&path, true), Some(Refusal::Read(path)));
        }
        assert_eq!(paths.presumed_refusal(Path::new("/api/users"), true), None);
    }
}
