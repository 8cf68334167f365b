//! A server's homes as a tar archive. The same content gives the same archive, and the archives of all homes, one after the other, are
//! that of their folder. All of this blocks.
//!
//! The server controls what is in the folder, and the node reads it with its own rights. So links are kept as links, never followed.

use std::fs::{self, File, Metadata};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::{self, BufReader, BufWriter, Read, Write};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use sha2::{Digest, Sha256};
use tar::{EntryType, Header};
use troupe_sandbox::layer;
use troupe_store::BlobId;

/// The size of a header. Contents are padded to a multiple of it.
pub(crate) const BLOCK_BYTES: u64 = 512;
/// What follows the last entry.
pub(crate) const END: [u8; 1024] = [0; 1024];

/// A file, folder or link, by its path within the folder of all homes.
pub(crate) struct HomeEntry {
    pub path: PathBuf,
    pub metadata: Metadata,
}

impl HomeEntry {
    fn content_bytes(&self) -> u64 {
        if self.metadata.is_file() {
            self.metadata.len()
        } else {
            0
        }
    }

    /// Whether a write through memory can change what it keeps. SQLite rebuilds its `-shm` file, which readers change too.
    pub fn may_keep_mapped_data(&self) -> bool {
        self.metadata.is_file() && !self.path.as_os_str().as_encoded_bytes().ends_with(b"-shm")
    }

    /// Whether any later change gives it another stamp, if all such changes get at least this time. Writes through memory do not.
    pub fn is_settled_by(&self, time: SystemTime) -> bool {
        let seconds = u64::try_from(self.metadata.ctime()).unwrap_or_default();
        let nanoseconds = u32::try_from(self.metadata.ctime_nsec()).unwrap_or_default();
        self.metadata.is_dir() || UNIX_EPOCH + Duration::new(seconds, nanoseconds) < time
    }

    /// With its header, so that the limit on bytes bounds the number of entries, too.
    pub fn bytes(&self) -> u64 {
        BLOCK_BYTES.saturating_add(self.content_bytes())
    }
}

/// A number that changes with the entries and their contents. A program can set the time of a modification, but not that of a change.
pub(crate) fn stamp_of<'a>(entries: impl IntoIterator<Item = &'a HomeEntry>) -> u64 {
    let mut hasher = DefaultHasher::new();
    for HomeEntry { path, metadata } in entries {
        (path, metadata.ino(), metadata.mode()).hash(&mut hasher);
        // The times of a folder change with its entries, of which some are left out.
        if !metadata.is_dir() {
            (metadata.len(), metadata.ctime(), metadata.ctime_nsec()).hash(&mut hasher);
        }
    }
    hasher.finish()
}

/// The entries of homes, in the order of their paths.
pub(crate) struct HomeListing {
    root: PathBuf,
    pub entries: Vec<HomeEntry>,
    /// The listing is incomplete if this exceeds its limit.
    pub bytes: u64,
}

impl HomeListing {
    /// Lists all homes in `root`.
    pub fn of(root: &Path, bytes_max: u64) -> io::Result<Self> {
        Self::of_paths(root, names_in(root, Path::new(""))?, bytes_max, |_| {})
    }

    /// Lists one of them.
    pub fn of_home(root: &Path, home: &str, bytes_max: u64) -> io::Result<Self> {
        Self::of_paths(root, vec![PathBuf::from(home)], bytes_max, |_| {})
    }

    /// Lists `USER/home` and what the server wrote in `USER/layer`, but not `USER/tmp`. Sockets and pipes are left out.
    /// `before_folder` gets the path of each folder before its entries are read.
    pub fn of_paths(
        root: &Path,
        mut paths: Vec<PathBuf>,
        bytes_max: u64,
        before_folder: impl Fn(&Path),
    ) -> io::Result<Self> {
        let root = fs::canonicalize(root)?;
        let mut entries = Vec::new();
        let mut bytes = 0u64;
        while let Some(path) = paths.pop() {
            let metadata = match fs::symlink_metadata(root.join(&path)) {
                Err(error) if has_vanished(&error) => continue,
                metadata => metadata?,
            };
            let is_temporary = path.components().count() == 2 && path.ends_with("tmp");
            if is_temporary || !(metadata.is_dir() || metadata.is_file() || metadata.is_symlink()) {
                continue;
            }
            if metadata.is_dir() {
                before_folder(&path);
                paths.extend(names_in(&root, &path)?);
            } else if is_of_package(&path, &metadata) {
                continue;
            }
            let entry = HomeEntry { path, metadata };
            bytes = bytes.saturating_add(entry.bytes());
            if bytes > bytes_max {
                return Ok(Self { root, entries, bytes });
            }
            entries.push(entry);
        }
        // A folder of the package stays only if it leads to something else. In this order, that comes right before it.
        entries.sort_by(|one, other| other.path.cmp(&one.path));
        let mut last = PathBuf::new();
        entries.retain(|HomeEntry { path, metadata }| {
            let is_kept = last.starts_with(path) || !is_of_package(path, metadata);
            if is_kept {
                last.clone_from(path);
            }
            is_kept
        });
        entries.reverse();
        Ok(Self { root, entries, bytes })
    }

    pub fn stamp(&self) -> u64 {
        stamp_of(&self.entries)
    }

    pub fn has_files(&self) -> bool {
        self.entries.iter().any(|entry| !entry.metadata.is_dir())
    }

    /// Writes the archive, and returns its ID.
    pub fn pack(&self, out: impl Write) -> io::Result<BlobId> {
        let mut archive = tar::Builder::new(DigestStream::new(BufWriter::new(out)));
        for entry in &self.entries {
            if let Some(mut content) = self.begin_entry(entry, &mut archive)? {
                io::copy(&mut content, archive.get_mut())?;
            }
        }
        let mut written = archive.into_inner()?;
        written.flush()?;
        written.id()
    }

    /// Writes an entry's header. Returns what must follow it, for a file.
    pub fn begin_entry<W: Write>(
        &self,
        entry: &HomeEntry,
        archive: &mut tar::Builder<W>,
    ) -> io::Result<Option<impl Read + use<W>>> {
        let HomeEntry { path, metadata } = entry;
        let mut header = Header::new_gnu();
        header.set_metadata(metadata);
        header.set_uid(0);
        header.set_gid(0);
        if metadata.is_file() {
            // Its header has the size, whatever the file has by now.
            let content = self.open(path)?.take(metadata.len());
            archive.append_data(&mut header, path, io::empty())?;
            let padded_bytes = metadata.len().next_multiple_of(BLOCK_BYTES);
            return Ok(Some(content.chain(io::repeat(0)).take(padded_bytes)));
        }
        // Unpacking does not keep these times.
        header.set_mtime(0);
        header.set_size(0);
        if header.entry_type() == EntryType::Symlink {
            archive.append_link(&mut header, path, fs::read_link(self.root.join(path))?)?;
        } else {
            archive.append_data(&mut header, path, io::empty())?;
        }
        Ok(None)
    }

    /// Fails if the server has replaced the file, or a folder above it, by a link since the listing.
    #[cfg(target_os = "linux")]
    fn open(&self, path: &Path) -> io::Result<File> {
        use rustix::fs::{Mode, OFlags};
        use std::os::fd::AsRawFd;

        let path = self.root.join(path);
        let flags = OFlags::RDONLY | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::CLOEXEC;
        let file = File::from(rustix::fs::open(&path, flags, Mode::empty())?);
        if fs::read_link(format!("/proc/self/fd/{}", file.as_raw_fd()))? != path {
            return Err(io::Error::other("a file was replaced while it was copied"));
        }
        Ok(file)
    }

    /// Only Linux has the sandbox, so no server uses the folder.
    #[cfg(not(target_os = "linux"))]
    fn open(&self, path: &Path) -> io::Result<File> {
        File::open(self.root.join(path))
    }
}

/// Whether an entry of the homes is a copy from the server's package, which each node installs by itself.
fn is_of_package(path: &Path, metadata: &Metadata) -> bool {
    let mut in_private = path.components();
    in_private.next();
    let in_layer = in_private.as_path().strip_prefix(layer::FOLDER);
    in_layer.is_ok_and(|path| layer::is_copy(path, metadata))
}

/// The paths of a folder's entries.
fn names_in(root: &Path, folder: &Path) -> io::Result<Vec<PathBuf>> {
    match fs::read_dir(root.join(folder)) {
        Err(error) if has_vanished(&error) => Ok(Vec::new()),
        entries => entries?
            .map(|entry| Ok(folder.join(entry?.file_name())))
            .collect(),
    }
}

/// Whether the server has removed or replaced an entry since its folder was read.
fn has_vanished(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::NotFound | io::ErrorKind::NotADirectory
    )
}

/// Unpacks an archive into an empty folder, and returns its ID. Its content is on the disk when this returns.
pub(crate) fn unpack(archive: impl Read, folder: &Path) -> io::Result<BlobId> {
    let mut read = DigestStream::new(BufReader::new(archive));
    tar::Archive::new(&mut read).unpack(folder)?;
    io::copy(&mut read, &mut io::sink())?;
    #[cfg(target_os = "linux")]
    rustix::fs::syncfs(File::open(folder)?)?;
    read.id()
}

/// The name of each home in an archive, and the bytes that it takes there, in their order.
pub(crate) fn homes_in(archive: &Path) -> io::Result<Vec<(String, u64)>> {
    let mut homes: Vec<(String, u64)> = Vec::new();
    let mut start = 0;
    for entry in tar::Archive::new(File::open(archive)?).entries_with_seek()? {
        let entry = entry?;
        let path = entry.path()?;
        let home = path.iter().next().unwrap_or_default().to_string_lossy();
        let end = (entry.raw_file_position() + entry.size()).next_multiple_of(BLOCK_BYTES);
        match homes.last_mut() {
            Some((last, bytes)) if *last == home => *bytes += end - start,
            _ => homes.push((home.into_owned(), end - start)),
        }
        start = end;
    }
    Ok(homes)
}

/// Passes bytes on, and computes their digest.
pub(crate) struct DigestStream<T> {
    inner: T,
    digest: Sha256,
}

impl<T> DigestStream<T> {
    pub fn new(inner: T) -> Self {
        let digest = Sha256::new();
        Self { inner, digest }
    }

    pub fn id(self) -> io::Result<BlobId> {
        let digest = hex::encode(self.digest.finalize());
        digest.parse().map_err(io::Error::other)
    }
}

impl<R: Read> Read for DigestStream<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.inner.read(buffer)?;
        self.digest.update(&buffer[..read]);
        Ok(read)
    }
}

impl<W: Write> Write for DigestStream<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let written = self.inner.write(bytes)?;
        self.digest.update(&bytes[..written]);
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.inner.flush()
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::os::unix::fs::{PermissionsExt, symlink};

    use super::*;

    /// A folder with one user's home, and a secret beside it.
    fn homes() -> (tempfile::TempDir, PathBuf) {
        let folder = tempfile::tempdir().unwrap();
        let homes = folder.path().join("homes");
        for (path, content) in [
            ("homes/1-shared/home/notes/tmp/ä b.txt", "note"),
            ("homes/1-shared/tmp/scratch", "scratch"),
            ("node/tmp/ä b.txt", "key!"),
        ] {
            let path = folder.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, content).unwrap();
        }
        (folder, homes)
    }

    #[test]
    fn a_home_arrives_as_it_was_without_what_its_links_lead_to() {
        let (folder, homes) = homes();
        let home = homes.join("1-shared/home");
        let program = home.join("long-name-".repeat(20));
        fs::write(&program, "#!/bin/sh").unwrap();
        fs::set_permissions(&program, fs::Permissions::from_mode(0o750)).unwrap();
        symlink(folder.path().join("node"), home.join("link")).unwrap();
        let archive = folder.path().join("archive");
        let id = HomeListing::of(&homes, u64::MAX)
            .unwrap()
            .pack(File::create(&archive).unwrap())
            .unwrap();
        let archive_bytes = fs::metadata(&archive).unwrap().len() - END.len() as u64;
        assert_eq!(
            homes_in(&archive).unwrap(),
            [("1-shared".to_owned(), archive_bytes)]
        );
        assert!(
            !fs::read(&archive)
                .unwrap()
                .windows(4)
                .any(|bytes| bytes == b"key!")
        );

        let arrived = tempfile::tempdir().unwrap();
        assert_eq!(unpack(File::open(&archive).unwrap(), arrived.path()).unwrap(), id);
        let user = arrived.path().join("1-shared");
        assert_eq!(
            fs::read_to_string(user.join("home/notes/tmp/ä b.txt")).unwrap(),
            "note"
        );
        assert!(user.join("home/link").is_symlink() && !user.join("tmp").exists());
        let again = HomeListing::of(arrived.path(), u64::MAX)
            .unwrap()
            .pack(io::sink())
            .unwrap();
        assert_eq!(again, id, "names, contents, permissions and times are the same");
    }

    #[test]
    fn a_folder_that_becomes_a_link_during_the_copy_fails_it() {
        let (folder, homes) = homes();
        let listing = HomeListing::of(&homes, u64::MAX).unwrap();
        let notes = homes.join("1-shared/home/notes");
        fs::remove_dir_all(&notes).unwrap();
        symlink(folder.path().join("node"), &notes).unwrap();
        assert!(listing.pack(io::sink()).is_err());
    }

    #[test]
    fn copies_from_the_package_are_left_out() {
        let (_folder, homes) = homes();
        let folder = homes.join("1-shared/layer");
        for file in ["lib/code", "lib/data", "other/code"] {
            fs::create_dir_all(folder.join(file).parent().unwrap()).unwrap();
            fs::write(folder.join(file), "text").unwrap();
        }
        for copy in ["lib", "lib/code", "other", "other/code"] {
            let time = UNIX_EPOCH + Duration::new(1, layer::mark(Path::new(copy)));
            File::open(folder.join(copy)).unwrap().set_modified(time).unwrap();
        }
        let listing = HomeListing::of(&homes, u64::MAX).unwrap();
        let paths = listing
            .entries
            .iter()
            .filter_map(|entry| entry.path.strip_prefix("1-shared/layer").ok());
        assert_eq!(paths.collect::<Vec<_>>(), ["", "lib", "lib/data"].map(Path::new));
    }

    #[test]
    fn the_stamp_changes_with_the_home_only() {
        let (_folder, homes) = homes();
        let stamp = || HomeListing::of(&homes, u64::MAX).unwrap().stamp();
        let before = stamp();
        fs::write(homes.join("1-shared/tmp/scratch"), "more scratch").unwrap();
        assert_eq!(stamp(), before);
        fs::write(homes.join("1-shared/home/notes/tmp/ä b.txt"), "longer note").unwrap();
        assert_ne!(stamp(), before);
        assert!(HomeListing::of(&homes, 1_000).unwrap().bytes > 1_000);
    }
}
