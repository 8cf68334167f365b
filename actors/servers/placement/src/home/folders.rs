//! Where a node keeps a server's homes and their archives. All of this blocks.
//!
//! `servers/NAME/homes/` is what the server uses, and `servers/NAME/copies/` has archives, named by their IDs. Homes that no longer
//! count, and that no other node went on from, are moved to `servers/.set-aside/NAME.TIME`.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use tempfile::{NamedTempFile, TempDir};
use troupe_protocol::server::ServerName;
use troupe_protocol::time::Timestamp;
use troupe_store::BlobId;

use super::archive::{self, Listing};
use crate::error::PlacementError;
use crate::shared::{Shared, now};

pub(super) const SET_ASIDE: &str = ".set-aside";
/// How long an archive stays that the record does not name: another node may be reading it, or its record may be on its way.
const UNUSED_COPY_KEPT: Duration = Duration::from_secs(30);

/// The folder of one server on this node.
#[derive(Debug, Clone)]
pub(crate) struct Folders {
    server: ServerName,
    folder: PathBuf,
}

impl Shared {
    pub fn folders(&self, server: &ServerName) -> Result<Folders, PlacementError> {
        let folder = self.upstreams.folder_of(server).ok_or(PlacementError::NotHere)?;
        let server = server.clone();
        Ok(Folders { server, folder })
    }
}

impl Folders {
    /// For a server that is not registered yet.
    pub(super) fn named(mut self, folder: &str) -> Self {
        self.folder.set_file_name(folder);
        self
    }

    pub fn homes(&self) -> PathBuf {
        self.folder.join("homes")
    }

    /// Whether the server that was registered at this time has a home here. The name of each begins with that time.
    pub fn has_home_of(&self, registered_at: Timestamp) -> bool {
        let start = format!("{}-", registered_at.unix_ms());
        let mut homes = fs::read_dir(self.homes()).into_iter().flatten().flatten();
        homes.any(|home| home.file_name().to_string_lossy().starts_with(&start))
    }

    pub(super) fn copies(&self) -> PathBuf {
        self.folder.join("copies")
    }

    pub fn copy(&self, id: &BlobId) -> PathBuf {
        self.copies().join(id.as_str())
    }

    /// Packs the homes as listed; returns the ID and size of the archive. It is not on the disk for certain yet.
    pub(super) fn pack(&self, listing: &Listing) -> io::Result<(BlobId, u64)> {
        let file = unfinished_in(&self.copies())?;
        let id = listing.pack(file.as_file())?;
        let file = file.persist(self.copy(&id))?;
        Ok((id, file.metadata()?.len()))
    }

    /// A new folder with the content of an archive, or an empty one.
    pub(super) fn unpack(&self, copy: Option<&BlobId>) -> io::Result<TempDir> {
        fs::create_dir_all(self.copies())?;
        let folder = tempfile::tempdir_in(self.copies())?;
        if let Some(id) = copy {
            archive::unpack(&self.copy(id), folder.path())?;
        }
        Ok(folder)
    }

    /// Makes a folder the homes. [`discard_homes`](Self::discard_homes) comes first.
    pub(super) fn adopt(&self, folder: TempDir) -> io::Result<()> {
        fs::rename(folder.path(), self.homes())?;
        let _ = folder.keep(); // it is gone
        troupe_store::files::sync_folder(&self.folder).map_err(io::Error::other)
    }

    /// Deletes the homes if they have no files or one of these archives has their content, and otherwise sets them aside. Returns that
    /// place, within the data folder.
    pub(super) fn discard_homes(&self, superseded: &[BlobId]) -> io::Result<Option<String>> {
        let homes = self.homes();
        if !homes.exists() {
            return Ok(None);
        }
        let is_superseded = |listing: Listing| {
            !listing.has_files() || listing.pack(io::sink()).is_ok_and(|id| superseded.contains(&id))
        };
        if Listing::of(&homes, u64::MAX).is_ok_and(is_superseded) {
            // In one step, so that no half of them is ever taken for the homes.
            fs::rename(&homes, self.unpack(None)?.path().join("deleted"))?;
            return Ok(None);
        }
        let name = format!("{}.{}", self.server, now().unix_ms());
        let folder = self.folder.with_file_name(SET_ASIDE);
        fs::create_dir_all(&folder)?;
        fs::rename(&homes, folder.join(&name))?;
        Ok(Some(format!("servers/{SET_ASIDE}/{name}")))
    }

    /// The archives that are no longer needed, and what unfinished work has left.
    pub(super) fn copies_except(&self, needed: Option<&BlobId>) -> Vec<PathBuf> {
        let entries = fs::read_dir(self.copies()).into_iter().flatten().flatten();
        let unneeded = entries.filter(|entry| needed.is_none_or(|id| entry.file_name() != id.as_str()));
        unneeded.map(|entry| entry.path()).collect()
    }

    /// Removes those of them that are old enough.
    pub(super) fn remove_copies_except(&self, needed: Option<&BlobId>) {
        for path in self.copies_except(needed) {
            let written = fs::symlink_metadata(&path).and_then(|metadata| metadata.modified());
            if written.is_ok_and(|written| written.elapsed().is_ok_and(|age| age > UNUSED_COPY_KEPT)) {
                // The next round tries again.
                let _ = fs::remove_file(&path).or_else(|_| fs::remove_dir_all(&path));
            }
        }
    }
}

/// A file that is removed unless it is given a name.
pub(super) fn unfinished_in(folder: &Path) -> io::Result<NamedTempFile> {
    fs::create_dir_all(folder)?;
    NamedTempFile::new_in(folder)
}

/// Gives a file a second name, and counts it as new.
pub(super) fn link(file: &Path, name: &Path) -> io::Result<()> {
    File::open(file)?.set_modified(SystemTime::now())?;
    fs::create_dir_all(name.parent().unwrap_or(name))?;
    match fs::hard_link(file, name) {
        // The name of an archive says its content.
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Ok(()),
        linked => linked,
    }
}
