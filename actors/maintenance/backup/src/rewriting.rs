//! The records of a backup as they are to be written to this cluster.

use std::collections::HashSet;
use std::fs::File;
use std::io::{BufWriter, Seek, Write};

use troupe_cluster::log::{BackupHeader, ImageWriter};
use troupe_identity::access::RestoreFilter;
use troupe_policy::audit::ChainHead;
use troupe_secrets::vault::backup::SecretsRestore;
use troupe_store::BlobId;
use troupe_store::replicated::{RecordChange, chunk_of_records, records_of_chunk};

use crate::encryption::BackupInput;
use crate::error::BackupError;
use crate::file::{BackupPart, BackupReader};

/// A chunk of records is closed at this size.
const CHUNK_BYTES: usize = 96 * 1024;

pub(crate) struct RecordSource {
    pub backup: BackupInput,
    pub origin: BackupHeader,
    pub audit_head: Option<ChainHead>,
    pub secrets: SecretsRestore,
    pub available_files: HashSet<BlobId>,
}

impl RecordSource {
    /// Writes an image for the log. Returns it with the number of documents without files. Blocks.
    pub fn write_image(&mut self, out: File, filter: &mut RestoreFilter) -> Result<(File, u64), BackupError> {
        self.backup.rewind()?;
        let mut rewriting = ImageRewriter::begin(out, &self.origin)?;
        rewriting.run(&mut self.backup, &self.secrets, &self.available_files, filter)?;
        rewriting.finish()
    }
}

struct ImageRewriter {
    image: ImageWriter<BufWriter<File>>,
    /// Records for the next chunk.
    gathered: Vec<RecordChange>,
    bytes: usize,
    documents_without_files: u64,
}

impl ImageRewriter {
    fn begin(out: File, origin: &BackupHeader) -> Result<Self, BackupError> {
        let header = serde_json::to_vec(origin).map_err(|error| BackupError::Invalid(error.to_string()))?;
        Ok(Self {
            image: ImageWriter::begin(BufWriter::new(out), &header)?,
            gathered: Vec::new(),
            bytes: 0,
            documents_without_files: 0,
        })
    }

    fn run(
        &mut self,
        backup: &mut BackupInput,
        secrets: &SecretsRestore,
        available: &HashSet<BlobId>,
        filter: &mut RestoreFilter,
    ) -> Result<(), BackupError> {
        let mut reader = BackupReader::begin(backup)?;
        while let Some(part) = reader.next()? {
            let BackupPart::Records(chunk) = part else {
                continue;
            };
            for change in records_of_chunk(&chunk).map_err(BackupError::Invalid)? {
                let Some(change) = secrets.restored(change).map_err(BackupError::Invalid)? else {
                    continue;
                };
                let Some(change) = filter.restored(change).map_err(BackupError::Invalid)? else {
                    continue;
                };
                let change = self.with_files(change, available).map_err(BackupError::Invalid)?;
                self.take(change)?;
            }
        }
        Ok(())
    }

    /// A document whose files are missing is restored as one that must be read again, or cannot be.
    fn with_files(
        &mut self,
        change: RecordChange,
        available: &HashSet<BlobId>,
    ) -> Result<RecordChange, String> {
        let document = troupe_documents::backup::BackedUp::of(&change)?;
        let restored = document.and_then(|document| document.restored(|id| available.contains(id)));
        let Some(restored) = restored else {
            return Ok(change);
        };
        self.documents_without_files += u64::from(troupe_documents::backup::has_failed(&restored));
        change.with_value(&restored)
    }

    fn take(&mut self, change: RecordChange) -> Result<(), BackupError> {
        self.bytes += change.bytes();
        self.gathered.push(change);
        if self.bytes >= CHUNK_BYTES {
            self.close_chunk()?;
        }
        Ok(())
    }

    fn close_chunk(&mut self) -> Result<(), BackupError> {
        self.bytes = 0;
        if let Some(chunk) = chunk_of_records(&std::mem::take(&mut self.gathered)) {
            self.image.chunk(&chunk)?;
        }
        Ok(())
    }

    fn finish(mut self) -> Result<(File, u64), BackupError> {
        self.close_chunk()?;
        let mut out = self.image.finish()?;
        out.flush()?;
        let mut file = out.into_inner().map_err(std::io::IntoInnerError::into_error)?;
        file.rewind()?;
        Ok((file, self.documents_without_files))
    }
}
