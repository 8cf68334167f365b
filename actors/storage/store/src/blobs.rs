//! Large bytes, each in a file named by its SHA-256: documents, frames, audio, large results.
//!
//! A blob never changes. It is written into a temporary file, synced, renamed, and its folder synced: so a file under its
//! name is whole. What is read is checked against the name. The crate `troupe-blobs` decides which blobs stay.

use std::collections::HashSet;
use std::fmt;
use std::fs;
use std::io::{ErrorKind, Read, Write};
use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::sync::Arc;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use troupe_runtime::blocking;

use super::{StoreError, files};

/// How much of a file is compared at once.
const COMPARED_BYTES: usize = 64 * 1024;
/// The largest blob that is taken whole.
pub const BLOB_BYTES_MAX: usize = 256 * 1024 * 1024;

const ID_HEX_CHARS: usize = 64;

/// The SHA-256 of a blob's content, written as 64 lower-case hex digits.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct BlobId(String);

impl BlobId {
    /// The id of this content.
    pub fn of(content: &[u8]) -> Self {
        Self(hex::encode(Sha256::digest(content)))
    }

    /// The id of a content that need not be in memory at once. Blocks.
    ///
    /// # Errors
    /// When the reader fails.
    pub fn of_reader(mut reader: impl Read) -> std::io::Result<Self> {
        let mut digest = Sha256::new();
        let mut piece = vec![0; COMPARED_BYTES];
        loop {
            match reader.read(&mut piece)? {
                0 => return Ok(Self(hex::encode(digest.finalize()))),
                read => digest.update(&piece[..read]),
            }
        }
    }

    /// The id as text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for BlobId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl FromStr for BlobId {
    type Err = String;
    fn from_str(text: &str) -> Result<Self, String> {
        let is_digit = |c: u8| c.is_ascii_digit() || (b'a'..=b'f').contains(&c);
        if text.len() == ID_HEX_CHARS && text.bytes().all(is_digit) {
            return Ok(Self(text.to_owned()));
        }
        let shown: String = text.chars().take(80).collect();
        Err(format!(
            "invalid file ID {shown:?}; expected {ID_HEX_CHARS} lower-case hex digits"
        ))
    }
}

impl TryFrom<String> for BlobId {
    type Error = String;
    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl From<BlobId> for String {
    fn from(id: BlobId) -> Self {
        id.0
    }
}

/// A blob that is being written. Dropped before it is finished, it leaves nothing behind.
pub struct BlobWriter {
    blobs: Blobs,
    id: BlobId,
    file: fs::File,
    temporary: PathBuf,
    digest: Sha256,
}

impl BlobWriter {
    /// Appends a piece of the content.
    ///
    /// # Errors
    /// When the disk fails.
    pub fn write(&mut self, piece: &[u8]) -> Result<(), StoreError> {
        self.digest.update(piece);
        let written = self.file.write_all(piece);
        written.map_err(|error| StoreError::file("write", &self.temporary, &error))
    }

    /// Keeps the blob if its content is what its id says; says whether it is. It is on the disk when this returns.
    ///
    /// # Errors
    /// When the disk fails.
    pub fn finish(mut self) -> Result<bool, StoreError> {
        if hex::encode(self.digest.finalize_reset()) != self.id.0 {
            return Ok(false);
        }
        let path = self.blobs.path(&self.id);
        let folder = path.parent().unwrap_or(&self.blobs.data_folder);
        files::create_private_folder(folder)?;
        let kept = self
            .file
            .sync_all()
            .and_then(|()| fs::rename(&self.temporary, &path));
        kept.map_err(|error| StoreError::file("write", &path, &error))?;
        files::sync_folder(folder)?;
        Ok(true)
    }
}

impl Drop for BlobWriter {
    fn drop(&mut self) {
        let _ = fs::remove_file(&self.temporary); // after a rename there is none
    }
}

/// Whether a file exists and has this content.
fn has_content(path: &Path, mut content: &[u8]) -> std::io::Result<bool> {
    let mut file = fs::File::open(path)?;
    let mut piece = vec![0; COMPARED_BYTES];
    loop {
        let read = file.read(&mut piece)?;
        if read == 0 {
            return Ok(content.is_empty());
        }
        match content.strip_prefix(&piece[..read]) {
            Some(rest) => content = rest,
            None => return Ok(false),
        }
    }
}

/// The folder of blobs. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Blobs {
    data_folder: Arc<Path>,
}

impl Blobs {
    pub(super) fn open(data_folder: &Path) -> Result<Self, StoreError> {
        let blobs = Self {
            data_folder: data_folder.into(),
        };
        let unfinished = blobs.unfinished();
        if !unfinished.is_dir() {
            files::create_private_folder(&unfinished)?;
            files::sync_folder(data_folder)?;
        }
        // A killed node leaves unfinished files.
        for entry in fs::read_dir(&unfinished)
            .map_err(|error| StoreError::file("read", &unfinished, &error))?
            .flatten()
        {
            let _ = fs::remove_file(entry.path());
        }
        Ok(blobs)
    }

    /// Keeps the content; it is on the disk when this returns. The same content is kept once.
    ///
    /// # Errors
    /// When it is above [`BLOB_BYTES_MAX`] or the disk fails.
    pub async fn put(&self, content: Bytes) -> Result<BlobId, StoreError> {
        let blobs = self.clone();
        self.off_the_async_threads(move || {
            let id = BlobId::of(&content);
            blobs.put_blocking(&id, &content)?;
            Ok(id)
        })
        .await
    }

    /// As [`put`](Self::put), for callers that know the content's id: hashing takes longer than writing.
    ///
    /// # Errors
    /// As there.
    pub async fn put_as(&self, id: BlobId, content: Bytes) -> Result<(), StoreError> {
        let blobs = self.clone();
        self.off_the_async_threads(move || blobs.put_blocking(&id, &content))
            .await
    }

    /// The content of a blob, or `None` when there is no such blob.
    ///
    /// # Errors
    /// When its content is not what its id says, or the disk fails.
    pub async fn get(&self, id: &BlobId) -> Result<Option<Bytes>, StoreError> {
        let blobs = self.clone();
        let id = id.clone();
        self.off_the_async_threads(move || blobs.get_blocking(&id)).await
    }

    /// Whether there is such a blob.
    pub async fn contains(&self, id: &BlobId) -> bool {
        tokio::fs::try_exists(self.path(id)).await.unwrap_or(false)
    }

    /// All blobs. Blocks while it walks over the whole folder.
    ///
    /// # Errors
    /// When the folder cannot be read.
    pub fn list(&self) -> Result<HashSet<BlobId>, StoreError> {
        let entries = |folder: &Path| -> Result<Vec<fs::DirEntry>, StoreError> {
            let entries = fs::read_dir(folder).and_then(Iterator::collect);
            entries.map_err(|error| StoreError::file("read", folder, &error))
        };
        let mut ids = HashSet::new();
        for folder in entries(&self.data_folder.join("blobs"))? {
            if !folder.path().is_dir() {
                continue;
            }
            for file in entries(&folder.path())? {
                if file.file_type().is_ok_and(|kind| !kind.is_dir()) {
                    ids.extend(file.file_name().to_string_lossy().parse::<BlobId>());
                }
            }
        }
        Ok(ids)
    }

    /// Removes a blob, if there. Blocks.
    ///
    /// # Errors
    /// When the disk fails.
    pub fn remove(&self, id: &BlobId) -> Result<(), StoreError> {
        let path = self.path(id);
        match fs::remove_file(&path) {
            Ok(()) => Ok(()),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
            Err(error) => Err(StoreError::file("remove", &path, &error)),
        }
    }

    async fn off_the_async_threads<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> Result<T, StoreError> + Send + 'static,
    ) -> Result<T, StoreError> {
        blocking(work).await.unwrap_or_else(|failure| {
            let reason = format!("internal error: {failure}");
            Err(StoreError::File {
                doing: "read or write files in",
                path: self.data_folder.join("blobs"),
                reason,
            })
        })
    }

    fn put_blocking(&self, id: &BlobId, content: &[u8]) -> Result<(), StoreError> {
        if content.len() > BLOB_BYTES_MAX {
            return Err(StoreError::TooLarge {
                what: "the file",
                tree: "blobs".to_owned(),
                key: id.to_string(),
                bytes: content.len(),
                bytes_max: BLOB_BYTES_MAX,
            });
        }
        let path = self.path(id);
        let folder = path.parent().unwrap_or(&self.data_folder);
        files::create_private_folder(folder)?;
        // A damaged file is replaced.
        if has_content(&path, content).unwrap_or(false) {
            files::sync_folder(folder)?; // another writer may not have synced the folder yet
            return Ok(());
        }
        let temporary = self.temporary_path();
        let written = files::write_new(&temporary, content).and_then(|()| fs::rename(&temporary, &path));
        if let Err(error) = written {
            let _ = fs::remove_file(&temporary); // best effort: the error below is what matters
            return Err(StoreError::file("write", &path, &error));
        }
        files::sync_folder(folder)
    }

    /// As [`get`](Self::get). Blocks.
    ///
    /// # Errors
    /// As there.
    pub fn get_blocking(&self, id: &BlobId) -> Result<Option<Bytes>, StoreError> {
        let path = self.path(id);
        let content = match fs::read(&path) {
            Ok(content) => content,
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(StoreError::file("read", &path, &error)),
        };
        if BlobId::of(&content) != *id {
            return Err(StoreError::CorruptBlob {
                folder: self.data_folder.to_path_buf(),
                id: id.to_string(),
            });
        }
        Ok(Some(content.into()))
    }

    /// Begins to write a blob piece by piece, for content that need not be in memory at once. Blocks, as do the methods of the
    /// writer.
    ///
    /// # Errors
    /// When the disk fails.
    pub fn begin(&self, id: &BlobId) -> Result<BlobWriter, StoreError> {
        let temporary = self.temporary_path();
        let file = files::begin_new(&temporary);
        let file = file.map_err(|error| StoreError::file("write", &temporary, &error))?;
        Ok(BlobWriter {
            blobs: self.clone(),
            id: id.clone(),
            file,
            temporary,
            digest: Sha256::new(),
        })
    }

    /// The file that holds a blob, for other processes. It never changes.
    pub fn path(&self, id: &BlobId) -> PathBuf {
        self.data_folder.join("blobs").join(&id.0[..2]).join(&id.0)
    }

    /// A new path for a file that is to become a blob. The next start removes a file that is left there.
    pub fn temporary_path(&self) -> PathBuf {
        self.unfinished().join(format!("{:032x}", fastrand::u128(..)))
    }

    fn unfinished(&self) -> PathBuf {
        self.data_folder.join("blobs").join("unfinished")
    }
}
