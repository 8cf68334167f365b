//! A root folder that has only the granted paths. Landlock does not restrict `stat` and `chmod`; this does.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use rustix::fs::{StatVfsMountFlags, statvfs};
use rustix::mount::{
    MountFlags, MountPropagationFlags, UnmountFlags, mount, mount_bind, mount_bind_recursive, mount_change,
    mount_remount, unmount,
};
use rustix::process::pivot_root;

use crate::linux::package::Overlay;
use crate::linux::paths::{PathAccess, SandboxPaths};

/// Host names are resolved by the node.
pub(super) const RESOLVER: [(&str, &str); 3] = [
    ("/etc/hosts", "127.0.0.1 localhost\n"),
    ("/etc/resolv.conf", "nameserver 127.0.0.1\n"),
    ("/etc/nsswitch.conf", "hosts: files dns\n"),
];
const DEVICE_LINKS: [(&str, &str); 4] = [
    ("/dev/fd", "/proc/self/fd"),
    ("/dev/stdin", "/proc/self/fd/0"),
    ("/dev/stdout", "/proc/self/fd/1"),
    ("/dev/stderr", "/proc/self/fd/2"),
];

pub(super) fn replace_root(paths: &SandboxPaths, cwd: &Path, has_own_processes: bool) -> io::Result<()> {
    let cwd_as_found = cwd.canonicalize()?;
    mount_change("/", MountPropagationFlags::PRIVATE | MountPropagationFlags::REC)?;
    // The first move of the root uncovers the real `/tmp` again, as `/old/tmp`.
    mount("tmpfs", "/tmp", "tmpfs", MountFlags::NOSUID, None)?;
    fs::create_dir("/tmp/old")?;
    pivot_root("/tmp", "/tmp/old")?;
    fs::create_dir("/new")?;
    mount("tmpfs", "/new", "tmpfs", MountFlags::NOSUID, None)?;

    // These are new and empty. All else is created before the next mount, so nothing is written to another real folder.
    for (path, source) in &paths.temporary {
        fs::create_dir_all(below("/new", path))?;
        mount_bind(below("/old", source), below("/new", path))?;
    }
    let links = paths
        .links
        .iter()
        .map(|(link, target)| (link.as_path(), target.as_path()));
    let mut links: Vec<_> = links
        .chain(DEVICE_LINKS.map(|(link, target)| (Path::new(link), Path::new(target))))
        .collect();
    let is_linked = cwd != cwd_as_found && !paths.links.keys().any(|link| cwd.starts_with(link));
    links.extend(is_linked.then_some((cwd, cwd_as_found.as_path())));
    let is_needed = |(path, access): &(&PathBuf, &PathAccess)| {
        path.parent().and_then(|parent| paths.access(parent)) < Some(**access)
    };
    let mounts = paths
        .granted
        .iter()
        .filter(is_needed)
        .filter(|(path, _)| !path.starts_with("/proc"))
        .map(|(path, access)| (path.as_path(), *access));
    let mounts: Vec<_> = [(Path::new("/proc"), PathAccess::Read)]
        .into_iter()
        .chain(mounts)
        .collect();
    fs::create_dir_all(below("/new", &cwd_as_found))?;
    for (path, _) in &mounts {
        if below("/old", path).is_dir() {
            fs::create_dir_all(below("/new", path))?
        } else {
            drop(File::create(in_new_root(path)?)?)
        }
    }
    for (path, text) in RESOLVER {
        fs::write(in_new_root(Path::new(path))?, text)?;
    }
    for (link, target) in links {
        match symlink(target, in_new_root(link)?) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
            created => created?,
        }
    }
    for (path, access) in mounts {
        let target = below("/new", path);
        if has_own_processes && path == Path::new("/proc") {
            mount(
                "proc",
                &target,
                "proc",
                MountFlags::NODEV | MountFlags::NOEXEC | MountFlags::NOSUID,
                None,
            )?;
        } else if let Some(copy) = paths.copies.get(path) {
            mount_bind(below("/old", copy), &target)?;
        } else if access < PathAccess::Write && paths.is_in_temporary(path) {
            // Landlock allows writing here, and further mounts in this one would stay writable.
            mount_bind(below("/old", path), &target)?;
        } else {
            mount_bind_recursive(below("/old", path), &target)?;
        }
        if access < PathAccess::Write {
            make_read_only(&target)?;
        }
    }
    paths.overlay.as_ref().map(mount_overlay).transpose()?;
    for target in paths
        .emptied
        .iter()
        .map(|folder| below("/new", folder))
        .filter(|target| target.exists())
    {
        mount("tmpfs", &target, "tmpfs", MountFlags::RDONLY, None)?;
    }
    make_read_only(Path::new("/new"))?;

    std::env::set_current_dir("/new")?;
    pivot_root(".", ".")?;
    Ok(unmount(".", UnmountFlags::DETACH)?)
}

fn mount_overlay(overlay: &Overlay) -> io::Result<()> {
    fs::create_dir(below("/old", &overlay.work))?;
    // Paths may have the characters that separate options.
    for (link, folder) in [
        ("/lower", &overlay.package),
        ("/upper", &overlay.layer),
        ("/work", &overlay.work),
    ] {
        symlink(below("/old", folder), link)?;
    }
    let options = c"lowerdir=/lower,upperdir=/upper,workdir=/work,userxattr";
    mount(
        "overlay",
        below("/new", &overlay.package),
        "overlay",
        MountFlags::NOSUID,
        options,
    )?;
    // The node could not remove this folder otherwise. An overlay that fails to create it is read-only.
    fs::set_permissions("/work/work", fs::Permissions::from_mode(0o700))
}

fn below(root: &str, path: &Path) -> PathBuf {
    Path::new(root).join(path.strip_prefix("/").unwrap_or(path))
}

/// The place of a file in the new root, with its folder.
fn in_new_root(path: &Path) -> io::Result<PathBuf> {
    let path = below("/new", path);
    path.parent().map(fs::create_dir_all).transpose()?;
    Ok(path)
}

/// A user namespace has to keep the restrictions of a mount.
pub(super) fn make_read_only(target: &Path) -> io::Result<()> {
    let before = statvfs(target)?.f_flag;
    let mut flags = MountFlags::BIND | MountFlags::RDONLY | MountFlags::NOSUID;
    flags.set(MountFlags::NODEV, before.contains(StatVfsMountFlags::NODEV));
    flags.set(MountFlags::NOEXEC, before.contains(StatVfsMountFlags::NOEXEC));
    Ok(mount_remount(target, flags, "")?)
}
