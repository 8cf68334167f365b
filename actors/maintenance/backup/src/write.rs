//! Making a backup.

use std::collections::HashSet;
use std::fs::File;
use std::io::{BufReader, Seek, Write};
use std::path::PathBuf;
use std::time::Duration;

use secrecy::SecretString;
use troupe_blobs::BlobPins;
use troupe_cluster::log::{BackupHeader, ImageReader};
use troupe_placement::SavedHomes;
use troupe_runtime::Deadline;
use troupe_runtime::blocking;
use troupe_runtime::clock;
use troupe_runtime::try_blocking;
use troupe_secrets::vault::backup::BackupEncryption;
use troupe_store::replicated::records_of_chunk;
use troupe_store::{BlobId, files};

use crate::Backups;
use crate::chat_files::ChatFiles;
use crate::contents::RecordCounts;
use crate::encryption::encrypt;
use crate::error::BackupError;
use crate::file::{BackupWriter, ContentCounts, FileHeader};

/// Longest wait for what was acknowledged at other nodes; without a majority, the backup has what this node has.
const LINEARIZE_TIMEOUT: Duration = Duration::from_secs(2);
/// Longest wait for a document's file that only other nodes have.
const FETCH_TIMEOUT: Duration = Duration::from_secs(60);

/// What a backup is to hold.
#[derive(Clone)]
pub struct BackupOptions {
    /// Leave out the files of documents.
    pub without_documents: bool,
    /// Encrypts the backup, and seals the vault's key in it, so that another cluster can open the secrets.
    pub passphrase: SecretString,
}

/// A backup whose records are fixed. Only [`write`](Self::write) remains, which may take as long as it takes.
pub struct PreparedBackup {
    header: FileHeader,
    records: File,
    files: Vec<(BlobId, PathBuf)>,
    chat_files: ChatFiles,
    /// Keeps the files of chats that are deleted meanwhile, as far as this node has them.
    _pins: BlobPins,
    homes: SavedHomes,
    encryption: Option<BackupEncryption>,
}

impl Backups {
    /// Takes the records as they are now.
    ///
    /// # Errors
    /// When the records cannot be read, the disk is full, or the passphrase is too short.
    pub async fn prepare(&self, options: BackupOptions) -> Result<PreparedBackup, BackupError> {
        self.prepare_file(options.without_documents, Some(options.passphrase))
            .await
    }

    /// Only a schedule can lack the passphrase: it goes on in clear text until its settings have one.
    pub(crate) async fn prepare_file(
        &self,
        without_documents: bool,
        passphrase: Option<SecretString>,
    ) -> Result<PreparedBackup, BackupError> {
        if let Err(error) = self.log.linearize(Deadline::within(LINEARIZE_TIMEOUT)).await {
            tracing::warn!(%error, "the majority of the nodes is unreachable, so the backup contains only the data \
                of this node; other nodes may have newer data");
        }
        let folder = self.store.folder().to_owned();
        let records = blocking(move || files::nameless(&folder)).await??;
        let copy = records.try_clone()?;
        let now = clock::now();
        let origin = self.log.backup(copy, self.authority.clone(), now).await?;
        let (records, mut counts) = try_blocking(move || count(records)).await?;
        let pins = self.blobs.pin(&Vec::from_iter(counts.chat_files.keys().cloned()));
        let chat_files = self.chat_files(counts.chat_files.clone()).await;
        let vault = self.vault.clone();
        let encryption = try_blocking(move || {
            let encryption = passphrase.map(|passphrase| vault.backup_encryption(&passphrase));
            Ok::<_, BackupError>(encryption.transpose()?)
        });
        let encryption = encryption.await?;
        let vault_key = encryption.as_ref().map(|encryption| encryption.wrapped.clone());
        let mut files = if without_documents {
            Vec::new()
        } else {
            self.files(&counts).await
        };
        let homes = self.placement.save_homes().await?;
        counts.homes.clone_from(&homes.homes);
        files.extend(homes.archives());
        files.sort_unstable();
        files.dedup_by(|(one, _), (other, _)| one == other);
        Ok(PreparedBackup {
            homes,
            header: header(origin, &counts, &files, &chat_files, vault_key),
            records,
            files,
            chat_files,
            _pins: pins,
            encryption,
        })
    }

    async fn files(&self, counts: &RecordCounts) -> Vec<(BlobId, PathBuf)> {
        let mut found = Vec::new();
        for id in counts.files_needed() {
            match self
                .documents
                .file_path(&id, Deadline::within(FETCH_TIMEOUT))
                .await
            {
                Some(path) => found.push((id, path)),
                None => {
                    tracing::warn!(%id, "no node has the file of a document, so the backup does not contain the file")
                }
            }
        }
        found
    }
}

fn header(
    origin: BackupHeader,
    counts: &RecordCounts,
    files: &[(BlobId, PathBuf)],
    chat_files: &ChatFiles,
    vault_key: Option<troupe_secrets::vault::WrappedKey>,
) -> FileHeader {
    let ids: HashSet<&BlobId> = files
        .iter()
        .map(|(id, _)| id)
        .chain(chat_files.files.keys())
        .collect();
    let sizes = files.iter().filter_map(|(_, path)| path.metadata().ok());
    let bytes = sizes
        .map(|file| file.len())
        .chain(chat_files.files.values().map(|(_, bytes)| *bytes))
        .sum();
    FileHeader {
        origin,
        contents: Some(counts.contents(|id| ids.contains(id), bytes)),
        vault_key,
    }
}

fn count(mut records: File) -> Result<(File, RecordCounts), BackupError> {
    records.rewind()?;
    let mut counts = RecordCounts::default();
    let mut image = ImageReader::begin(BufReader::new(&records))?;
    while let Some(chunk) = image.next_chunk()? {
        for change in records_of_chunk(&chunk).map_err(BackupError::Invalid)? {
            counts.take(&change);
        }
    }
    Ok((records, counts))
}

impl PreparedBackup {
    /// Where it comes from.
    pub fn origin(&self) -> &BackupHeader {
        &self.header.origin
    }

    /// What it will hold.
    pub fn contents(&self) -> ContentCounts {
        self.header.contents.unwrap_or_default()
    }

    /// Writes the backup, a piece at a time. Blocks.
    ///
    /// # Errors
    /// When it cannot be written.
    pub fn write(mut self, out: impl Write) -> Result<(), BackupError> {
        let Some(encryption) = self.encryption.take() else {
            return self.write_parts(out);
        };
        let header = self.header.clone();
        encrypt(out, header, encryption, |out| self.write_parts(out))
    }

    fn write_parts(mut self, out: impl Write) -> Result<(), BackupError> {
        let mut writer = BackupWriter::begin(out, &self.header)?;
        self.records.rewind()?;
        let mut image = ImageReader::begin(BufReader::new(&self.records))?;
        while let Some(chunk) = image.next_chunk()? {
            writer.records(&chunk)?;
        }
        for home in &self.homes.homes {
            writer.home(home)?;
        }
        for (id, path) in &self.files {
            match File::open(path) {
                Ok(file) => writer.file(id, file)?,
                // Its document was removed since.
                Err(error) => {
                    tracing::info!(%id, %error, "the file of a document is missing, so the backup does not contain the file")
                }
            }
        }
        self.chat_files.write(&mut writer)?;
        writer.finish()
    }
}
