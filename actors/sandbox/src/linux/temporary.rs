//! The folders of one process for temporary files. Their paths are short, because the path of a Unix socket has at most 107 bytes.

use std::io;
use std::os::unix::fs::symlink;
use std::path::{Component, Path, PathBuf};

use rustix::fs::{Mode, OFlags, fchmod, open, openat, symlinkat};
use rustix::io::Errno;
use tempfile::TempPath;

use super::paths::{PathAccess, SandboxPaths};
use super::{ErrorContext, private_folder};
use crate::{LaunchRequest, OnRefusal, Refusal};

/// The usual places, and the names of the folders behind them.
const PLACES: [(&str, &str); 2] = [("/tmp", "tmp"), ("/dev/shm", "shm")];
const VARIABLE: &str = "TMPDIR";
/// A path that no sandbox has, and that its program cannot create.
const ABSENT: &str = "/not-allowed";

/// Adds the folders to the paths, and sets `TMPDIR`. Returns a link that has to exist as long as the process.
pub(super) fn provide(
    request: &mut LaunchRequest,
    paths: &mut SandboxPaths,
    has_namespaces: bool,
    on_refusal: &OnRefusal,
) -> Result<Option<TempPath>, String> {
    let scratch = request
        .scratch
        .canonicalize()
        .doing("find the temporary folder")?;
    for (place, name) in PLACES {
        let folder = private_folder(&scratch, name)?;
        // An allowed folder stays the real one.
        if has_namespaces && paths.access(Path::new(place)).is_none() {
            paths.temporary.insert(place.into(), folder);
        }
    }
    let mut folder = PathBuf::from("/tmp");
    let mut link = None;
    if !paths.temporary.contains_key(&folder) {
        folder = scratch.join("tmp");
        paths.grant(&folder, PathAccess::Own);
        let link_in = |place| {
            tempfile::Builder::new()
                .prefix("troupe-")
                .make_in(place, |link| symlink(&folder, link))
        };
        link = PLACES
            .iter()
            .find_map(|(place, _)| link_in(place).ok())
            .map(|link| link.into_temp_path());
        paths.temporary_link = link.as_deref().map(Path::to_owned);
    }
    // A package tool has only the node's value.
    if let Some(own) = request.env.get(VARIABLE)
        && request.install_dir.is_none()
    {
        let real = Path::new(own).canonicalize().unwrap_or_else(|_| own.into());
        if paths.temporary.contains_key(&real) || paths.access(&real) >= Some(PathAccess::Write) {
            return Ok(link);
        }
        on_refusal(Refusal::Write(own.into()));
    }
    request.env.insert(
        VARIABLE.to_owned(),
        link.as_deref().unwrap_or(&folder).display().to_string(),
    );
    Ok(link)
}

/// The file or folder in the program's own temporary folder that is or holds this path.
pub(super) fn entry_of(paths: &SandboxPaths, path: &Path) -> Option<PathBuf> {
    if paths.access(path).is_some() {
        return None;
    }
    let linked = paths.temporary_link.iter().map(|link| (link, link));
    for (place, source) in paths.temporary.iter().chain(linked) {
        if let Ok(relative) = path.strip_prefix(place)
            && let Some(Component::Normal(name)) = relative.components().next()
            && source
                .join(name)
                .symlink_metadata()
                .is_ok_and(|entry| !entry.is_symlink())
        {
            return Some(place.join(name));
        }
    }
    None
}

/// Keeps the program from writing to a real folder's path in its own temporary folder, where the files would be lost. The folder
/// then behaves like any other that is not allowed.
pub(super) fn block(paths: &SandboxPaths, folder: &Path) -> io::Result<()> {
    if paths.access(folder).is_some() {
        return Ok(());
    }
    for (place, source) in &paths.temporary {
        if let Ok(relative) = folder.strip_prefix(place)
            && relative.file_name().is_some()
        {
            block_below(source, relative)?;
        }
    }
    Ok(())
}

/// The program controls the content of `source`, so no link is followed.
fn block_below(source: &Path, relative: &Path) -> io::Result<()> {
    let flags = OFlags::RDONLY | OFlags::DIRECTORY | OFlags::NOFOLLOW | OFlags::CLOEXEC;
    let mut parent = open(source, flags, Mode::empty())?;
    for component in relative.components() {
        let Component::Normal(name) = component else {
            return Ok(());
        };
        match openat(&parent, name, flags, Mode::empty()) {
            Ok(folder) => parent = folder,
            // An empty folder would pass for the real one. A dangling link can be neither read nor created.
            Err(Errno::NOENT) => return Ok(symlinkat(ABSENT, &parent, name)?),
            Err(Errno::NOTDIR | Errno::LOOP) => return Ok(()),
            Err(error) => return Err(error.into()),
        }
    }
    // It exists on the way to an allowed path.
    Ok(fchmod(&parent, Mode::RUSR | Mode::XUSR)?)
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    fn paths_with_own_tmp(source: &Path) -> SandboxPaths {
        let mut paths = SandboxPaths::default();
        paths.temporary.insert("/tmp".into(), source.to_owned());
        paths
    }

    fn is_writable(folder: &Path) -> bool {
        fs::metadata(folder).unwrap().permissions().mode() & 0o200 != 0
    }

    #[test]
    fn a_blocked_folder_cannot_be_created_or_written() {
        let source = tempfile::tempdir().unwrap();
        let mut paths = paths_with_own_tmp(source.path());
        paths.granted.insert("/tmp/site/out".into(), PathAccess::Write);
        fs::create_dir_all(source.path().join("site/out")).unwrap();
        for folder in [
            "/tmp",
            "/srv/shop",
            "/tmp/work/shop",
            "/tmp/work/shop",
            "/tmp/site/out",
            "/tmp/site",
        ] {
            block(&paths, Path::new(folder)).unwrap();
        }
        assert!(!source.path().join("work").exists());
        assert!(fs::create_dir_all(source.path().join("work/shop")).is_err());
        assert!(!is_writable(&source.path().join("site")));
        assert!(is_writable(&source.path().join("site/out")));
        assert!(is_writable(source.path()));
    }

    #[test]
    fn only_what_the_program_has_created_is_temporary() {
        let source = tempfile::tempdir().unwrap();
        let mut paths = paths_with_own_tmp(source.path());
        paths.granted.insert("/tmp/allowed".into(), PathAccess::Write);
        paths.temporary_link = Some(source.path().to_owned());
        for name in ["shots", "allowed"] {
            fs::create_dir(source.path().join(name)).unwrap();
        }
        block(&paths, Path::new("/tmp/project")).unwrap();
        let entry = |path: &str| entry_of(&paths, Path::new(path));
        assert_eq!(entry("/tmp/shots/a.png"), Some("/tmp/shots".into()));
        let linked = source.path().join("shots");
        assert_eq!(entry_of(&paths, &linked.join("a.png")), Some(linked));
        for path in [
            "/tmp",
            "/tmp/absent",
            "/tmp/allowed/a.png",
            "/tmp/project/a.png",
            "/shots",
        ] {
            assert_eq!(entry(path), None, "{path}");
        }
    }

    #[test]
    fn blocking_changes_nothing_outside_the_temporary_folder() {
        let root = tempfile::tempdir().unwrap();
        let [source, other] = ["tmp", "other"].map(|name| root.path().join(name));
        fs::create_dir(&source).unwrap();
        fs::create_dir(&other).unwrap();
        symlink(&other, source.join("link")).unwrap();
        for folder in ["/tmp/link", "/tmp/link/new", "/tmp/../other", "/tmp/../other/new"] {
            block(&paths_with_own_tmp(&source), Path::new(folder)).unwrap();
        }
        assert!(is_writable(&other));
        assert_eq!(fs::read_dir(&other).unwrap().count(), 0);
    }
}
