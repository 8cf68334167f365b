//! Mounts that cover the node's secrets, in a namespace that otherwise has all files.

use std::fs::{self, File};
use std::io;
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::fs::{FileTypeExt, PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use rustix::fs::{Access, Mode, OFlags, access, open};
use rustix::mount::{
    MountFlags, MountPropagationFlags, mount, mount_bind, mount_bind_recursive, mount_change, mount_remount,
};

use super::mounts::make_read_only;
use crate::linux::confinement::HiddenPaths;

/// The files that the settings of OpenSSH include.
const SSH_INCLUDES: &str = "/etc/ssh/ssh_config.d";
const SSH_POLICY: &str = "/etc/crypto-policies/back-ends/openssh.config";

/// What stays visible in a covered folder.
enum KeptEntry {
    /// Opened before its cover exists.
    Opened(OwnedFd),
    Link(PathBuf),
}

/// Sets up a new mount namespace.
pub(super) fn prepare(paths: &HiddenPaths, is_in_user_namespace: bool) -> io::Result<()> {
    // Disks that are mounted later appear here, and nothing goes the other way.
    mount_change(
        "/",
        MountPropagationFlags::DOWNSTREAM | MountPropagationFlags::REC,
    )?;
    let kept = open_kept(paths)?;
    // The data folder is the place for mounts that must stay invisible, because its cover comes last.
    let parents = paths
        .parents()
        .into_iter()
        .filter(|parent| can_be_renamed(parent));
    let parents: Vec<OwnedFd> = parents.map(handle).collect::<io::Result<_>>()?;
    // A mount point cannot be renamed, and each of these gets the next mount on top. A secret would otherwise move away from its
    // path, and the next process would find it uncovered.
    for parent in &parents {
        let source = path_of(parent);
        mount_bind(&source, &paths.data).or_else(|_| mount_bind_recursive(&source, &paths.data))?;
    }
    mount_empty(&paths.data)?;
    if is_in_user_namespace {
        adopt_ssh_settings(&paths.data)?;
    }
    cover(paths, &kept)
}

/// Covers further paths in a namespace that [`prepare`] has set up.
pub(super) fn cover_all(paths: &HiddenPaths) -> io::Result<()> {
    cover(paths, &[])
}

/// Parents come first, so that a secret in a kept folder is covered, too.
fn cover(paths: &HiddenPaths, kept: &[(&Path, KeptEntry)]) -> io::Result<()> {
    for path in &paths.hidden {
        let kind = match fs::metadata(path) {
            // It lies under an earlier cover, or has just been removed.
            Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
            metadata => metadata?.file_type(),
        };
        if kind.is_dir() {
            mount_empty(path)?;
            for (place, entry) in kept.iter().filter(|(place, _)| place.starts_with(path)) {
                restore(place, entry)?;
            }
            // Otherwise a program would save files that are lost at its end.
            make_read_only(path)?;
        } else if !kind.is_char_device() {
            // Such a device cannot be opened, so no program takes the file for an empty one.
            mount_bind("/dev/null", path)?;
            let closed = MountFlags::RDONLY | MountFlags::NODEV | MountFlags::NOSUID | MountFlags::NOEXEC;
            mount_remount(path, MountFlags::BIND | closed, "")?;
        }
    }
    Ok(())
}

fn open_kept(paths: &HiddenPaths) -> io::Result<Vec<(&Path, KeptEntry)>> {
    let mut kept = Vec::new();
    for path in &paths.kept {
        let entry = if path.is_symlink() {
            KeptEntry::Link(fs::read_link(path)?)
        } else {
            KeptEntry::Opened(handle(path)?)
        };
        kept.push((path.as_path(), entry));
    }
    Ok(kept)
}

fn restore(place: &Path, entry: &KeptEntry) -> io::Result<()> {
    place.parent().map(fs::create_dir_all).transpose()?;
    let source = match entry {
        KeptEntry::Link(target) => return symlink(target, place),
        KeptEntry::Opened(opened) => path_of(opened),
    };
    if source.is_dir() {
        fs::create_dir_all(place)?;
    } else {
        File::create(place)?;
    }
    Ok(mount_bind_recursive(&source, place)?)
}

/// In a user namespace, root's files have an unknown owner. OpenSSH, and so Git, would refuse to start with those.
fn adopt_ssh_settings(scratch: &Path) -> io::Result<()> {
    let included = fs::read_dir(SSH_INCLUDES).into_iter().flatten().flatten();
    let included = included.map(|entry| entry.path()).chain([SSH_POLICY.into()]);
    for (number, file) in included.enumerate() {
        let Ok(text) = fs::read(&file) else {
            continue;
        };
        let copy = scratch.join(number.to_string());
        fs::write(&copy, text)?;
        fs::set_permissions(&copy, fs::Permissions::from_mode(0o444))?;
        mount_bind(&copy, &file)?;
    }
    Ok(())
}

fn can_be_renamed(folder: &Path) -> bool {
    let parent = folder.parent();
    parent.is_some_and(|parent| access(parent, Access::WRITE_OK).is_ok())
}

fn mount_empty(folder: &Path) -> io::Result<()> {
    let flags = MountFlags::NOSUID | MountFlags::NODEV;
    Ok(mount("tmpfs", folder, "tmpfs", flags, c"mode=0700")?)
}

fn handle(path: &Path) -> io::Result<OwnedFd> {
    Ok(open(path, OFlags::PATH | OFlags::CLOEXEC, Mode::empty())?)
}

fn path_of(opened: &OwnedFd) -> PathBuf {
    format!("/proc/self/fd/{}", opened.as_raw_fd()).into()
}
