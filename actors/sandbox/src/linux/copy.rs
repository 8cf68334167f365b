//! Copies folders that a sandboxed program controls.
//!
//! The node works with its own rights, and the program can replace any entry by a link meanwhile. So each entry is opened relative to
//! its open folder, and no link is followed on either side. All of this blocks.

use std::ffi::{CStr, OsStr};
use std::fs::File;
use std::io::{self, Read};
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

use rustix::fs::{self, AtFlags, Dir, FileType, Mode, OFlags, Stat, Timespec, Timestamps};
use rustix::io::Errno;

const DEPTH_MAX: usize = 128;
/// What an entry counts beside its content, so that the limit on bytes bounds the number of entries, too.
const ENTRY_BYTES: u64 = 4_096;
const READ: OFlags = OFlags::NOFOLLOW.union(OFlags::NONBLOCK).union(OFlags::CLOEXEC);
const FOLDER: OFlags = READ.union(OFlags::DIRECTORY);

/// Copies what the existing folder `to` lacks of `from`, with modes and times. Sockets, pipes and devices are left out, and so is each
/// relative path for which `is_wanted` is false.
///
/// # Errors
/// `QuotaExceeded` beyond `bytes_max`, or beyond half of the free space.
pub fn copy_missing(
    from: &Path,
    to: &Path,
    bytes_max: u64,
    is_wanted: &dyn Fn(&Path) -> bool,
) -> io::Result<()> {
    let from = File::from(fs::open(from, FOLDER, Mode::empty())?);
    let to = File::from(fs::open(to, FOLDER, Mode::empty())?);
    let disk = fs::fstatvfs(&to)?;
    let mut copier = Copier {
        bytes_left: bytes_max.min(disk.f_bavail.saturating_mul(disk.f_frsize) / 2),
        is_wanted,
    };
    copier.copy_folder(&from, &to, Path::new(""))
}

struct Copier<'a> {
    bytes_left: u64,
    is_wanted: &'a dyn Fn(&Path) -> bool,
}

impl Copier<'_> {
    fn copy_folder(&mut self, from: &File, to: &File, path: &Path) -> io::Result<()> {
        if path.components().count() > DEPTH_MAX {
            return Err(io::Error::other(format!(
                "folders are nested more than {DEPTH_MAX} deep"
            )));
        }
        for entry in Dir::read_from(from)? {
            let entry = entry?;
            let name = entry.file_name();
            let path = path.join(OsStr::from_bytes(name.to_bytes()));
            if name == c"." || name == c".." || !(self.is_wanted)(&path) {
                continue;
            }
            match self.copy_entry(from, to, name, &path) {
                // The program has removed it meanwhile.
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                copied => copied?,
            }
        }
        Ok(())
    }

    fn copy_entry(&mut self, from: &File, to: &File, name: &CStr, path: &Path) -> io::Result<()> {
        let original = fs::statat(from, name, AtFlags::SYMLINK_NOFOLLOW)?;
        let kind = FileType::from_raw_mode(original.st_mode);
        let mode = Mode::from_raw_mode(original.st_mode & 0o777);
        match fs::statat(to, name, AtFlags::SYMLINK_NOFOLLOW) {
            Ok(own) if kind.is_dir() && FileType::from_raw_mode(own.st_mode).is_dir() => {
                return self.copy_subfolder(from, to, name, path);
            }
            Ok(_) => return Ok(()),
            Err(Errno::NOENT) => {}
            Err(error) => return Err(error.into()),
        }
        let bytes = original.st_size.unsigned_abs();
        let left = self.bytes_left.checked_sub(bytes.saturating_add(ENTRY_BYTES));
        self.bytes_left = left.ok_or_else(|| {
            io::Error::new(io::ErrorKind::QuotaExceeded, "the files are too large for a copy")
        })?;
        match kind {
            FileType::Directory => {
                // The node must be able to fill the folder, and to remove it.
                fs::mkdirat(to, name, mode | Mode::RWXU)?;
                self.copy_subfolder(from, to, name, path)?;
            }
            FileType::Symlink => fs::symlinkat(fs::readlinkat(from, name, Vec::new())?, to, name)?,
            FileType::RegularFile => {
                let content = File::from(fs::openat(from, name, READ, Mode::empty())?);
                write_file(&mut content.take(bytes), to, name, mode)?;
            }
            _ => return Ok(()),
        }
        Ok(fs::utimensat(
            to,
            name,
            &times_of(&original),
            AtFlags::SYMLINK_NOFOLLOW,
        )?)
    }

    fn copy_subfolder(&mut self, from: &File, to: &File, name: &CStr, path: &Path) -> io::Result<()> {
        let from = File::from(fs::openat(from, name, FOLDER, Mode::empty())?);
        let to = File::from(fs::openat(to, name, FOLDER, Mode::empty())?);
        self.copy_folder(&from, &to, path)
    }
}

/// The file gets its name last, because a later copy would take half a file for a whole one.
fn write_file(content: &mut io::Take<File>, folder: &File, name: &CStr, mode: Mode) -> io::Result<()> {
    let unfinished = format!(".troupe-{:016x}", fastrand::u64(..));
    let flags = OFlags::WRONLY | OFlags::CREATE | OFlags::EXCL | OFlags::CLOEXEC;
    let mut file = File::from(fs::openat(folder, &unfinished, flags, mode)?);
    if let Err(error) = io::copy(content, &mut file) {
        fs::unlinkat(folder, &unfinished, AtFlags::empty())?;
        return Err(error);
    }
    Ok(fs::renameat(folder, &unfinished, folder, name)?)
}

/// With the nanoseconds, which mark the copies in a [layer](crate::layer).
fn times_of(original: &Stat) -> Timestamps {
    let modified = Timespec {
        tv_sec: original.st_mtime,
        tv_nsec: original.st_mtime_nsec as _,
    };
    Timestamps {
        last_access: modified,
        last_modification: modified,
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn a_copy_replaces_nothing_and_follows_no_link() {
        let root = tempfile::tempdir().unwrap();
        let path = |name: &str| root.path().join(name);
        for file in [
            "from/a/new",
            "from/a/both",
            "from/b/file",
            "from/skipped",
            "to/a/both",
            "outside/key",
        ] {
            fs::create_dir_all(path(file).parent().unwrap()).unwrap();
            fs::write(path(file), file).unwrap();
        }
        symlink(path("outside"), path("from/link")).unwrap();
        symlink(path("outside"), path("to/b")).unwrap();
        let copy = |bytes_max| copy_missing(&path("from"), &path("to"), bytes_max, &|path| path != "skipped");
        assert_eq!(copy(1).unwrap_err().kind(), io::ErrorKind::QuotaExceeded);
        copy(u64::MAX).unwrap();

        assert_eq!(fs::read_to_string(path("to/a/new")).unwrap(), "from/a/new");
        assert_eq!(fs::read_to_string(path("to/a/both")).unwrap(), "to/a/both");
        let modified = |name| path(name).metadata().unwrap().modified().unwrap();
        assert_eq!(modified("to/a/new"), modified("from/a/new"));
        assert!(path("to/link").is_symlink());
        assert!(!path("outside/file").exists() && !path("to/skipped").exists());
    }
}
