//! The format of backups: an image (`cluster/log/image.rs`) of format 2, whose chunks begin with a byte that says their kind.
//!
//! ```text
//! 'r' | records      a chunk of records, as the store's snapshots produce them
//! 'h' | JSON         which node has the files of a server, and which file of the backup is the archive of its home
//! 'f' | blob id      a file begins: the SHA-256 of its content in hexadecimal digits
//! 'd' | bytes        the next bytes of that file
//! 'x' | blob id      the chat that needed this file was deleted while the backup was written
//! ```
//! Records come first. Backups of release 0.1 have format 1: records only, without the byte.

use std::io::{BufReader, BufWriter, Read, Write};

use serde::{Deserialize, Serialize};
use troupe_cluster::log::{BackupHeader, ImageReader, ImageWriter, PARTS_FORMAT, RECORDS_FORMAT};
use troupe_placement::SavedHome;
use troupe_secrets::vault::WrappedKey;
use troupe_store::BlobId;

use crate::error::BackupError;

const RECORDS: u8 = b'r';
const HOME: u8 = b'h';
const FILE: u8 = b'f';
const DATA: u8 = b'd';
const DELETED: u8 = b'x';
/// How much of a file one chunk holds.
const DATA_BYTES: usize = 192 * 1024;

/// The header of a backup.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileHeader {
    /// Where its records come from.
    #[serde(flatten)]
    pub origin: BackupHeader,
    /// What was to be in it when it was begun. Backups of release 0.1 do not say.
    pub contents: Option<ContentCounts>,
    /// The vault's key, if a passphrase was given for the backup.
    pub vault_key: Option<WrappedKey>,
}

/// Reads the header of a backup only.
///
/// # Errors
/// When the file is no backup, or was written by a later release.
pub fn read_header(backup: impl Read) -> Result<FileHeader, BackupError> {
    Ok(BackupReader::begin(backup)?.header)
}

pub(super) struct BackupWriter<W: Write> {
    image: ImageWriter<BufWriter<W>>,
    /// The chunk in hand; kept for its capacity.
    chunk: Vec<u8>,
}

impl<W: Write> BackupWriter<W> {
    pub(super) fn begin(out: W, header: &FileHeader) -> Result<Self, BackupError> {
        let header = serde_json::to_vec(header).map_err(|error| BackupError::Invalid(error.to_string()))?;
        Ok(Self {
            image: ImageWriter::begin_as(PARTS_FORMAT, BufWriter::new(out), &header)?,
            chunk: Vec::new(),
        })
    }

    pub(super) fn records(&mut self, chunk: &[u8]) -> Result<(), BackupError> {
        self.put(RECORDS, chunk)
    }

    pub(super) fn home(&mut self, home: &SavedHome) -> Result<(), BackupError> {
        let home = serde_json::to_vec(home).map_err(|error| BackupError::Invalid(error.to_string()))?;
        self.put(HOME, &home)
    }

    /// Writes a file. Content that cannot be read is left out; readers notice, because it does not match the id.
    pub(super) fn file(&mut self, id: &BlobId, mut content: impl Read) -> Result<(), BackupError> {
        self.put(FILE, id.as_str().as_bytes())?;
        let mut piece = vec![0; DATA_BYTES];
        loop {
            match content.read(&mut piece) {
                Ok(0) => return Ok(()),
                Ok(read) => self.put(DATA, &piece[..read])?,
                Err(error) => {
                    tracing::warn!(%id, %error, "cannot read the file of a document, so the backup does not contain the file");
                    return Ok(());
                }
            }
        }
    }

    pub(super) fn deleted(&mut self, id: &BlobId) -> Result<(), BackupError> {
        self.put(DELETED, id.as_str().as_bytes())
    }

    pub(super) fn finish(self) -> Result<(), BackupError> {
        self.image.finish()?.flush()?;
        Ok(())
    }

    fn put(&mut self, kind: u8, bytes: &[u8]) -> Result<(), BackupError> {
        self.chunk.clear();
        self.chunk.push(kind);
        self.chunk.extend_from_slice(bytes);
        Ok(self.image.chunk(&self.chunk)?)
    }
}

/// A part of a backup.
pub(super) enum BackupPart {
    /// A chunk of records.
    Records(Vec<u8>),
    Home(Box<SavedHome>),
    File(BlobId),
    /// The next bytes of the file.
    Data(Vec<u8>),
    Deleted(BlobId),
}

/// Reads a backup of any format.
pub(super) struct BackupReader<R> {
    image: ImageReader<BufReader<R>>,
    header: FileHeader,
}

impl<R: Read> BackupReader<R> {
    pub(super) fn begin(input: R) -> Result<Self, BackupError> {
        let image = ImageReader::begin_up_to(PARTS_FORMAT, BufReader::new(input))?;
        let header = serde_json::from_slice(image.header()).map_err(|error| {
            BackupError::Invalid(format!(
                "the file does not contain the backup of a cluster ({error})"
            ))
        })?;
        Ok(Self { image, header })
    }

    pub(super) fn header(&self) -> &FileHeader {
        &self.header
    }

    /// The next part; nothing after the last, once the checksum was found to be right.
    pub(super) fn next(&mut self) -> Result<Option<BackupPart>, BackupError> {
        let Some(mut chunk) = self.image.next_chunk()? else {
            return Ok(None);
        };
        if self.image.format() == RECORDS_FORMAT {
            return Ok(Some(BackupPart::Records(chunk)));
        }
        let kind = chunk.remove(0); // no chunk is empty
        Ok(Some(match kind {
            RECORDS => BackupPart::Records(chunk),
            HOME => {
                let home = serde_json::from_slice(&chunk);
                BackupPart::Home(home.map_err(|error| BackupError::Invalid(error.to_string()))?)
            }
            DELETED => {
                let id = String::from_utf8_lossy(&chunk).parse();
                BackupPart::Deleted(id.map_err(BackupError::Invalid)?)
            }
            FILE => {
                let id = String::from_utf8_lossy(&chunk).parse();
                BackupPart::File(id.map_err(BackupError::Invalid)?)
            }
            DATA => BackupPart::Data(chunk),
            _ => {
                return Err(BackupError::Invalid(format!(
                    "this release does not know section type {kind}; upgrade Troupe"
                )));
            }
        }))
    }
}

/// Counts of a backup's contents.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ContentCounts {
    /// Records of all kinds.
    pub records: u64,
    pub secrets: u64,
    pub documents: u64,
    /// Documents of which a file is not in the backup.
    pub documents_without_files: u64,
    /// Files of documents: the originals, their texts and their indexes.
    pub files: u64,
    /// The size of all files.
    pub file_bytes: u64,
    /// Private home folders of servers.
    #[serde(default)]
    pub homes: u64,
    /// Servers whose home folder is missing, or is there only as an earlier copy.
    #[serde(default)]
    pub homes_incomplete: u64,
    /// Servers that can keep files outside a private home folder.
    #[serde(default)]
    pub servers_with_outside_files: u64,
    /// Results and transcripts of chats that are not in the backup.
    #[serde(default)]
    pub chat_files_missing: u64,
}
