//! Snapshots of the replicated state as files in the data folder.
//!
//! A snapshot is only a way to send the state to a member that is far behind: the state itself is in the store. So one
//! that is damaged or incomplete is deleted and created again. There is at most one, `cluster/log/snapshot`.
//!
//! The exception is a snapshot that is being installed: as soon as openraft knows of it, the entries that it
//! covers may be purged from the log. So it is first stored durably, as `cluster/log/installing`, and an
//! interrupted installation is completed at the next start.
//!
//! The file is an [image](super::image). It is compressed with gzip, because it repeats the whole store on the disk.
//! Files from before format 4 are not compressed, and are read too.

use std::fs::{self, File, OpenOptions};
use std::io::{BufRead, BufReader, Read, Write};
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use flate2::Compression;
use flate2::bufread::MultiGzDecoder;
use flate2::write::GzEncoder;
use parking_lot::Mutex;
use troupe_protocol::wire;
use troupe_store::replicated::ReplicatedSnapshot;
use troupe_store::{StoreError, files};

use super::image::for_each_chunk;
use super::image::{ImageError, ImageReader, ImageWriter};
use super::raft::{LogId, Snapshot, SnapshotMeta};

const FOLDER: [&str; 2] = ["cluster", "log"];
const CURRENT: &str = "snapshot";
const INSTALLING: &str = "installing";
const GZIP_MAGIC: [u8; 2] = [0x1f, 0x8b];

/// A snapshot's content. The file stays readable when another takes its place.
#[derive(Debug, Clone)]
pub struct SnapshotFile {
    file: Arc<File>,
    path: Arc<Path>,
    /// The size of its chunks before compression; 0 until they were written or read.
    pub(super) state_bytes: u64,
}

/// Why a snapshot cannot be read or written.
#[derive(Debug, thiserror::Error)]
pub(super) enum SnapshotError {
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error("access to the snapshot {} failed: {error}", path.display())]
    File { path: PathBuf, error: ImageError },
    #[error("the header of the snapshot {} is invalid: {error}", path.display())]
    Header { path: PathBuf, error: wire::WireError },
}

/// The snapshots of this node. Cheap to clone.
#[derive(Clone)]
pub(super) struct Snapshots {
    folder: Arc<Path>,
    current: Arc<Mutex<Option<(SnapshotMeta, SnapshotFile)>>>,
    /// Held while a snapshot is made current, because a build and an installation can finish at the same
    /// time.
    adopting: Arc<Mutex<()>>,
}

impl Snapshots {
    /// Opens the folder, and removes unfinished files and a snapshot that is damaged or newer than `applied`.
    pub(super) fn open(data_folder: &Path, applied: Option<LogId>) -> Result<Self, SnapshotError> {
        let folder: PathBuf = FOLDER
            .iter()
            .fold(data_folder.to_owned(), |path, name| path.join(name));
        for parent in [data_folder.join(FOLDER[0]), folder.clone()] {
            files::create_private_folder(&parent)?;
        }
        let current = folder.join(CURRENT);
        let installing = folder.join(INSTALLING);
        for entry in fs::read_dir(&folder)
            .map_err(|error| at(&folder, error.into()))?
            .flatten()
        {
            if entry.path() != current && entry.path() != installing {
                let _ = fs::remove_file(entry.path()); // unfinished files are of no use
            }
        }
        let snapshots = Self {
            folder: folder.into(),
            current: Arc::default(),
            adopting: Arc::default(),
        };
        if !current.is_file() {
            return Ok(snapshots);
        }
        match read_meta(&current) {
            Ok(found) if found.0.last_log_id <= applied => *snapshots.current.lock() = Some(found),
            Ok(_) => snapshots.forget(&current), // the state it was made of is not on the disk
            Err(error) => {
                tracing::warn!(%error, "deleting the log's snapshot; another is created when needed");
                snapshots.forget(&current);
            }
        }
        Ok(snapshots)
    }

    /// The current snapshot, if any.
    pub(super) fn current(&self) -> Option<Snapshot> {
        let current = self.current.lock();
        let (meta, file) = current.as_ref()?;
        Some(Snapshot {
            meta: meta.clone(),
            snapshot: Box::new(file.clone()),
        })
    }

    /// The size of the state in the current snapshot; 0 without one.
    pub(super) fn current_bytes(&self) -> u64 {
        let current = self.current.lock();
        current.as_ref().map_or(0, |(_, file)| file.state_bytes)
    }

    /// Writes a snapshot of the state and makes it the current one. Blocks.
    pub(super) fn build(
        &self,
        meta: SnapshotMeta,
        state: ReplicatedSnapshot,
    ) -> Result<Snapshot, SnapshotError> {
        let unfinished = self.copy(&meta, state)?;
        self.adopt(meta, unfinished)
    }

    /// Writes the state to a file that does not become the current snapshot. Blocks.
    pub(super) fn copy(
        &self,
        meta: &SnapshotMeta,
        state: ReplicatedSnapshot,
    ) -> Result<SnapshotFile, SnapshotError> {
        let file = self.begin()?;
        match file.write(meta, state) {
            Ok(state_bytes) => Ok(SnapshotFile { state_bytes, ..file }),
            Err(error) => {
                file.discard();
                Err(error)
            }
        }
    }

    /// An empty file, to receive a snapshot into.
    pub(super) fn begin(&self) -> Result<SnapshotFile, SnapshotError> {
        let path = self
            .folder
            .join(format!("{CURRENT}.{:016x}.unfinished", fastrand::u64(..)));
        let file = OpenOptions::new()
            .read(true)
            .write(true)
            .create_new(true)
            .mode(0o600)
            .open(&path);
        let file = file.map_err(|error| at(&path, error.into()))?;
        Ok(SnapshotFile {
            file: Arc::new(file),
            path: path.into(),
            state_bytes: 0,
        })
    }

    /// Durably makes a complete file the current snapshot, unless the current one is later. Returns the
    /// snapshot that is current then. Blocks.
    pub(super) fn adopt(&self, meta: SnapshotMeta, file: SnapshotFile) -> Result<Snapshot, SnapshotError> {
        let _turn = self.adopting.lock();
        let later = self
            .current()
            .filter(|current| current.meta.last_log_id > meta.last_log_id);
        if let Some(later) = later {
            file.discard();
            return Ok(later);
        }
        let adopted = self.move_to(CURRENT, &file)?;
        let snapshot = Snapshot {
            meta: meta.clone(),
            snapshot: Box::new(adopted.clone()),
        };
        *self.current.lock() = Some((meta, adopted));
        Ok(snapshot)
    }

    /// Stores a complete file durably until it is installed and [adopted](Self::adopt). Blocks.
    pub(super) fn keep_to_install(&self, file: &SnapshotFile) -> Result<SnapshotFile, SnapshotError> {
        self.move_to(INSTALLING, file)
    }

    /// The snapshot whose installation was begun and, as far as is known, not finished. Blocks.
    pub(super) fn to_install(&self) -> Option<(SnapshotMeta, SnapshotFile)> {
        let path = self.folder.join(INSTALLING);
        if !path.is_file() {
            return None;
        }
        let found = read_meta(&path);
        if let Err(error) = &found {
            tracing::error!(%error, "cannot read an unfinished snapshot; deleting the file");
            self.forget_to_install();
        }
        found.ok()
    }

    /// Deletes the snapshot that waited for its installation.
    pub(super) fn forget_to_install(&self) {
        let path = self.folder.join(INSTALLING);
        if let Err(error) = files::remove(&path) {
            tracing::warn!(%error, "cannot delete an unneeded snapshot");
        }
    }

    /// Throws the current snapshot away: it belongs to a state that is replaced.
    pub(super) fn forget_current(&self) {
        let current = self.folder.join(CURRENT);
        if current.is_file() {
            self.forget(&current);
        }
    }

    /// Syncs a file and renames it durably.
    fn move_to(&self, name: &str, file: &SnapshotFile) -> Result<SnapshotFile, SnapshotError> {
        let path = self.folder.join(name);
        let moved = file.file.sync_all().and_then(|()| fs::rename(&file.path, &path));
        moved.map_err(|error| at(&file.path, error.into()))?;
        files::sync_folder(&self.folder)?;
        Ok(SnapshotFile {
            path: path.into(),
            ..file.clone()
        })
    }

    fn forget(&self, path: &Path) {
        *self.current.lock() = None;
        if let Err(error) = fs::remove_file(path) {
            tracing::warn!(%error, path = %path.display(), "cannot delete the log's snapshot");
        }
    }
}

impl SnapshotFile {
    /// Its bytes from `offset`, at most `bytes_max`; empty at the end. Blocks.
    pub(super) fn read_at(&self, offset: u64, bytes_max: usize) -> std::io::Result<Vec<u8>> {
        let mut bytes = vec![0; bytes_max];
        let mut filled = 0;
        while filled < bytes.len() {
            let read = self.file.read_at(&mut bytes[filled..], offset + filled as u64)?;
            if read == 0 {
                break;
            }
            filled += read;
        }
        bytes.truncate(filled);
        Ok(bytes)
    }

    /// Appends bytes. Blocks.
    pub(super) fn append(&self, bytes: &[u8]) -> std::io::Result<()> {
        self.file.as_ref().write_all(bytes)
    }

    /// Its chunks, from the first. Blocks while they are read.
    pub(super) fn chunks(&self) -> Result<ImageReader<Box<dyn Read>>, SnapshotError> {
        let mut reader = BufReader::new(PositionedReader {
            file: Arc::clone(&self.file),
            offset: 0,
        });
        let start = reader.fill_buf().map_err(|error| self.at(error.into()))?;
        let image: Box<dyn Read> = if start.starts_with(&GZIP_MAGIC) {
            Box::new(MultiGzDecoder::new(reader))
        } else {
            Box::new(reader)
        };
        ImageReader::begin(image).map_err(|error| self.at(error))
    }

    /// Fills an empty file. Returns the size of the state.
    fn write(&self, meta: &SnapshotMeta, state: ReplicatedSnapshot) -> Result<u64, SnapshotError> {
        let mut compressed = GzEncoder::new(self.file.as_ref(), Compression::fast());
        let state_bytes = self.write_image(&mut compressed, meta, state)?;
        compressed.finish().map_err(|error| self.at(error.into()))?;
        Ok(state_bytes)
    }

    fn write_image(
        &self,
        out: &mut dyn Write,
        meta: &SnapshotMeta,
        mut state: ReplicatedSnapshot,
    ) -> Result<u64, SnapshotError> {
        let failed = |error| self.at(error);
        let header = wire::encode(meta).map_err(|error| SnapshotError::Header {
            path: self.path.to_path_buf(),
            error,
        })?;
        let mut writer = ImageWriter::begin(out, &header).map_err(failed)?;
        let state_bytes = for_each_chunk(
            || Ok(state.next_chunk()?),
            |chunk| writer.chunk(chunk).map_err(failed),
        )?;
        writer.finish().map_err(failed)?;
        Ok(state_bytes)
    }

    pub(super) fn at(&self, error: ImageError) -> SnapshotError {
        at(&self.path, error)
    }

    /// Removes the file, unless it has been renamed.
    pub(super) fn discard(&self) {
        let _ = fs::remove_file(&self.path); // best effort: the rest is removed at the next start
    }
}

/// Reads a file from its beginning, with an offset that is independent of other readers.
struct PositionedReader {
    file: Arc<File>,
    offset: u64,
}

impl Read for PositionedReader {
    fn read(&mut self, bytes: &mut [u8]) -> std::io::Result<usize> {
        let read = self.file.read_at(bytes, self.offset)?;
        self.offset += read as u64;
        Ok(read)
    }
}

fn at(path: &Path, error: ImageError) -> SnapshotError {
    SnapshotError::File {
        path: path.to_owned(),
        error,
    }
}

fn read_meta(path: &Path) -> Result<(SnapshotMeta, SnapshotFile), SnapshotError> {
    let file = File::open(path).map_err(|error| at(path, error.into()))?;
    let mut file = SnapshotFile {
        file: Arc::new(file),
        path: path.into(),
        state_bytes: 0,
    };
    let mut reader = file.chunks()?;
    let meta = wire::decode(reader.header()).map_err(|error| SnapshotError::Header {
        path: path.to_owned(),
        error,
    })?;
    file.state_bytes = for_each_chunk(|| reader.next_chunk(), |_| Ok(())).map_err(|error| at(path, error))?;
    Ok((meta, file))
}
