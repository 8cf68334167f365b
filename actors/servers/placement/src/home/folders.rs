//! Where a node keeps a server's homes and their copies. All of this blocks.
//!
//! `servers/NAME/homes/` is what the server uses. `servers/NAME/copies/` has an empty file `ID.index` for each copy whose blobs stay on
//! this node, and the archives of release 0.4, named by their IDs. Homes that no longer count, and that no other node went on from, are
//! moved to `servers/.set-aside/NAME.TIME`. A share has the same folders in `servers/NAME/shares/NUMBER/`, and is named
//! `NAME.share-NUMBER` elsewhere.

use std::fmt::Display;
use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use rustix::fs::{CWD, RenameFlags, renameat_with};
use tempfile::{NamedTempFile, TempDir};
use troupe_connections::upstream::folder_of_share;
use troupe_protocol::cluster::{PlacementUnit, Share};
use troupe_protocol::time::Timestamp;
use troupe_runtime::clock;
use troupe_store::BlobId;
use troupe_store::files::remove_foreign_folder;
use troupe_store::files::sync_folder;

use crate::context::PlacementContext;
use crate::copies::archive::HomeListing;
use crate::error::PlacementError;
use crate::record::{CopyLayout, HomeCopy};

pub(super) const SET_ASIDE: &str = ".set-aside";
const COPIES: &str = "copies";
const INDEX_ENDING: &str = ".index";
/// How long a copy stays that the record does not name: another node may be reading it, or its record may be on its way.
pub(super) const UNUSED_COPY_RETENTION: Duration = Duration::from_secs(30);

/// The folder of one unit on this node.
#[derive(Debug, Clone)]
pub(crate) struct ServerFolders {
    unit: PlacementUnit,
    server_folder: PathBuf,
    folder: PathBuf,
}

impl PlacementContext {
    pub fn folders(&self, unit: &PlacementUnit) -> Result<ServerFolders, PlacementError> {
        let folder = self.upstreams.local_servers().folder_of(&unit.server);
        Ok(ServerFolders::new(
            unit.clone(),
            folder.ok_or(PlacementError::NotHere)?,
        ))
    }
}

impl ServerFolders {
    fn new(unit: PlacementUnit, server_folder: PathBuf) -> Self {
        Self {
            folder: folder_of_share(&server_folder, unit.share),
            unit,
            server_folder,
        }
    }

    /// For a server that is not registered yet.
    pub(super) fn named(self, folder: &str) -> Self {
        Self::new(self.unit, self.server_folder.with_file_name(folder))
    }

    /// The unit's name among the folders of all servers, with this in the place of the server.
    fn label(&self, server: impl Display) -> String {
        match self.unit.share {
            Some(share) => format!("{server}.share-{share}"),
            None => server.to_string(),
        }
    }

    /// Lets new folders on the way to the unit's survive a power cut.
    fn sync_parents(&self) -> Result<(), PlacementError> {
        let parents = self.folder.ancestors();
        for folder in parents.take_while(|folder| {
            folder.starts_with(self.server_folder.parent().unwrap_or(&self.server_folder))
        }) {
            sync_folder(folder)?;
        }
        Ok(())
    }

    /// Moves homes of another unit here. Those that they replace are set aside.
    pub(super) fn take_homes(&self, from: &Self, homes: &[String]) -> Result<(), PlacementError> {
        fs::create_dir_all(self.homes())?;
        self.sync_parents()?;
        let replaced = self.temporary()?;
        for home in homes.iter().filter(|home| self.homes().join(home).exists()) {
            fs::rename(self.homes().join(home), replaced.path().join(home))?;
        }
        if !entries(replaced.path())?.is_empty() {
            self.set_aside(replaced.path(), super::set_aside::REQUESTED_ENDING)?;
        }
        for home in homes {
            fs::rename(from.homes().join(home), self.homes().join(home))?;
        }
        sync_folder(&self.homes())?;
        Ok(sync_folder(&from.homes())?)
    }

    pub(super) fn path(&self) -> &Path {
        &self.folder
    }

    /// The folder of the versions that are newer than the unit's copy.
    pub(super) fn create_newest(&self) -> Result<PathBuf, PlacementError> {
        let folder = newest_in(&self.folder);
        if !folder.exists() {
            fs::create_dir_all(&folder)?;
            self.sync_parents()?;
        }
        Ok(folder)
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

    /// The names of the homes.
    pub(super) fn home_names(&self) -> io::Result<Vec<String>> {
        names_in(&self.homes())
    }

    pub(super) fn copies(&self) -> PathBuf {
        self.folder.join(COPIES)
    }

    pub(super) fn archive(&self, id: &BlobId) -> PathBuf {
        self.copies().join(id.as_str())
    }

    /// Lets the blobs of a copy stay, also through a power cut.
    pub(super) fn keep_index(&self, id: &BlobId) -> Result<(), PlacementError> {
        if !self.copies().exists() {
            fs::create_dir_all(self.copies())?;
            self.sync_parents()?;
        }
        let file = self.copies().join(format!("{id}{INDEX_ENDING}"));
        File::create(file)?.set_modified(SystemTime::now())?;
        Ok(sync_folder(&self.copies())?)
    }

    /// An empty folder on the disk of the homes.
    pub(super) fn temporary(&self) -> io::Result<TempDir> {
        fs::create_dir_all(self.copies())?;
        tempfile::tempdir_in(self.copies())
    }

    /// Makes a folder the homes. [`discard_homes`](Self::discard_homes) comes first.
    pub(super) fn adopt(&self, folder: TempDir) -> io::Result<()> {
        fs::rename(folder.path(), self.homes())?;
        let _ = folder.keep(); // it is gone
        sync_folder(&self.folder).map_err(io::Error::other)
    }

    /// Deletes the homes if they have no files or one of these archives has their content, and otherwise sets them aside. Returns that
    /// place, within the data folder.
    pub(super) fn discard_homes(&self, superseded: &[BlobId], ending: &str) -> io::Result<Option<String>> {
        let homes = self.homes();
        if !homes.exists() {
            return Ok(None);
        }
        let is_superseded = |listing: HomeListing| {
            !listing.has_files() || listing.pack(io::sink()).is_ok_and(|id| superseded.contains(&id))
        };
        if HomeListing::of(&homes, u64::MAX).is_ok_and(is_superseded) {
            // In one step, so that no half of them is ever taken for the homes.
            fs::rename(&homes, self.temporary()?.path().join("deleted"))?;
            return Ok(None);
        }
        Ok(Some(self.set_aside(&homes, ending)?.1))
    }

    /// Moves a folder with homes to where nothing deletes it. Returns its path, and the same within the data folder.
    pub(super) fn set_aside(&self, homes: &Path, ending: &str) -> io::Result<(PathBuf, String)> {
        let name = format!(
            "{}.{}{ending}",
            self.label(&self.unit.server),
            clock::now().unix_ms()
        );
        let folder = self.server_folder.with_file_name(SET_ASIDE);
        fs::create_dir_all(&folder)?;
        fs::rename(homes, folder.join(&name))?;
        Ok((folder.join(&name), format!("servers/{SET_ASIDE}/{name}")))
    }

    /// Swaps homes with those in `other`, each in one step, so that no crash leaves a home missing.
    pub(super) fn exchange(&self, other: &Path, homes: &[String]) -> Result<(), PlacementError> {
        for home in homes {
            renameat_with(
                CWD,
                other.join(home),
                CWD,
                self.homes().join(home),
                RenameFlags::EXCHANGE,
            )
            .map_err(io::Error::from)?;
        }
        sync_folder(other)?;
        Ok(sync_folder(&self.homes())?)
    }

    fn folder_label(&self) -> String {
        self.label(self.server_folder.file_name().unwrap_or_default().display())
    }

    /// `servers/KIND/FOLDER.TIME`
    pub(super) fn beside(&self, kind: &str, time: Timestamp) -> PathBuf {
        let name = format!("{}.{}", self.folder_label(), time.unix_ms());
        self.server_folder.with_file_name(kind).join(name)
    }

    /// All such folders that exist, with their times.
    pub(super) fn all_beside(&self, kind: &str) -> io::Result<Vec<(Timestamp, PathBuf)>> {
        let mut found = Vec::new();
        for folder in entries(&self.server_folder.with_file_name(kind))? {
            if folder
                .file_stem()
                .is_some_and(|label| *label == *self.folder_label())
                && let Some(time) = time_of(&folder)
            {
                found.push((time, folder));
            }
        }
        Ok(found)
    }

    /// The files of the copies that are no longer needed, and what unfinished work has left.
    pub(super) fn copies_except(&self, needed: Option<&HomeCopy>) -> Vec<PathBuf> {
        let needed = needed.map(|copy| (copy.id.clone(), copy.layout));
        let mut files = entries(&self.copies()).unwrap_or_default();
        files.retain(|file| needed.is_none() || copy_in(file) != needed);
        files
    }

    /// Removes those of them that are old enough. Returns whether there were any.
    pub(super) fn remove_copies_except(&self, needed: Option<&HomeCopy>) -> bool {
        let mut has_removed = false;
        for path in self.copies_except(needed) {
            let written = fs::symlink_metadata(&path).and_then(|metadata| metadata.modified());
            if written.is_ok_and(|written| written.elapsed().is_ok_and(|age| age > UNUSED_COPY_RETENTION)) {
                // The next round tries again.
                let removed = fs::remove_file(&path).or_else(|_| remove_foreign_folder(&path));
                has_removed |= removed.is_ok();
            }
        }
        has_removed
    }
}

/// The paths in a folder, which need not exist.
pub(super) fn entries(folder: &Path) -> io::Result<Vec<PathBuf>> {
    match fs::read_dir(folder) {
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {
            Ok(Vec::new())
        }
        entries => entries?.map(|entry| Ok(entry?.path())).collect(),
    }
}

pub(super) fn names_in(folder: &Path) -> io::Result<Vec<String>> {
    let paths = entries(folder)?;
    let names = paths.iter().map(|path| path.file_name().unwrap_or_default());
    Ok(names.map(|name| name.to_string_lossy().into_owned()).collect())
}

/// The time at the end of a folder's name.
pub(super) fn time_of(folder: &Path) -> Option<Timestamp> {
    Some(Timestamp::from_unix_ms(
        folder.extension()?.to_str()?.parse().ok()?,
    ))
}

/// The folders of the first process and of the shares that exist in a server's folder.
pub(super) fn units_in(server_folder: &Path) -> Vec<(Option<Share>, PathBuf)> {
    let shares = std::iter::once(None).chain(Share::all().map(Some));
    let folders = shares.map(|share| (share, folder_of_share(server_folder, share)));
    folders.filter(|(_, folder)| folder.is_dir()).collect()
}

pub(super) fn newest_in(unit_folder: &Path) -> PathBuf {
    unit_folder.join("newest")
}

/// The files of the copies in a unit's folder.
pub(super) fn copies_in(folder: &Path) -> io::Result<Vec<PathBuf>> {
    entries(&folder.join(COPIES))
}

/// The copy that such a file stands for.
pub(super) fn copy_in(file: &Path) -> Option<(BlobId, CopyLayout)> {
    let name = file.file_name()?.to_str()?;
    match name.strip_suffix(INDEX_ENDING) {
        Some(id) => Some((id.parse().ok()?, CopyLayout::Chunks)),
        None => Some((name.parse().ok()?, CopyLayout::Archive)),
    }
}

/// A file that is removed unless it is given a name.
pub(super) fn unfinished_in(folder: &Path) -> io::Result<NamedTempFile> {
    fs::create_dir_all(folder)?;
    NamedTempFile::new_in(folder)
}

/// Counts a file as new.
pub(super) fn renew(file: &Path) -> io::Result<()> {
    File::open(file)?.set_modified(SystemTime::now())
}

/// Gives a file a second name, and counts it as new.
pub(super) fn link(file: &Path, name: &Path) -> io::Result<()> {
    renew(file)?;
    fs::create_dir_all(name.parent().unwrap_or(name))?;
    match fs::hard_link(file, name) {
        // The name of an archive says its content.
        Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(()),
        linked => linked,
    }
}
