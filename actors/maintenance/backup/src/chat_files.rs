//! The files of chats. No node need have room for all of them, so each is read from its nodes as the backup is written.

use std::collections::{HashMap, HashSet};
use std::io::Write;

use futures::future::join_all;
use troupe_blobs::{BlobReference, BlobService};
use troupe_runtime::Deadline;
use troupe_store::replicated::WRITE_TIMEOUT;
use troupe_store::{BlobId, ReplicatedTree};

use crate::Backups;
use crate::error::BackupError;
use crate::file::BackupWriter;

const READS_AT_ONCE: usize = 8;

/// For each file, the key of a reference to it, and its size.
pub(super) type ReferencedFiles = HashMap<BlobId, (String, u64)>;

/// The files that a backup is to have.
pub(super) struct ChatFiles {
    pub files: ReferencedFiles,
    blobs: BlobService,
    references: ReplicatedTree<BlobReference>,
}

impl Backups {
    /// Leaves out the files that a chat still needs, and that no reachable node has.
    pub(super) async fn chat_files(&self, mut files: ReferencedFiles) -> ChatFiles {
        let ids = Vec::from_iter(files.keys().cloned());
        let missing = self.blobs.replicas().unreachable(&ids).await;
        let references = BlobReference::tree(&self.store);
        files.retain(|id, (key, _)| !missing.contains(id) || matches!(references.contains(key), Ok(false)));
        ChatFiles {
            files,
            blobs: self.blobs.clone(),
            references,
        }
    }

    /// Copies the restored files of chats to their nodes. Returns the number of those that no reachable node has.
    pub(super) async fn spread_chat_files(&self, needed: HashSet<&BlobId>) -> Result<u64, BackupError> {
        if needed.is_empty() {
            return Ok(0);
        }
        let replicas = self.blobs.replicas();
        replicas.repair().await.map_err(BackupError::NotSpread)?;
        let needed = Vec::from_iter(needed.into_iter().cloned());
        Ok(replicas.unreachable(&needed).await.len() as u64)
    }
}

impl ChatFiles {
    /// Blocks, on a thread of the runtime.
    pub(super) fn write(&self, writer: &mut BackupWriter<impl Write>) -> Result<(), BackupError> {
        let runtime = tokio::runtime::Handle::current();
        let replicas = self.blobs.replicas();
        let files = Vec::from_iter(&self.files);
        // Whole groups, so that no read runs out of time while the writer blocks.
        for group in files.chunks(READS_AT_ONCE) {
            let reads = join_all(group.iter().map(|(id, _)| replicas.read_once(id)));
            for ((id, (key, _)), read) in group.iter().zip(runtime.block_on(reads)) {
                match read {
                    Ok(content) => writer.file(id, &*content)?,
                    Err(_) if runtime.block_on(self.is_deleted(key)) => writer.deleted(id)?,
                    Err(error) => return Err(BackupError::ChatFile(error)),
                }
            }
        }
        Ok(())
    }

    async fn is_deleted(&self, key: &str) -> bool {
        // Other nodes may have learnt of the deletion first.
        let _ = self.references.linearize(Deadline::within(WRITE_TIMEOUT)).await;
        matches!(self.references.contains(key), Ok(false))
    }
}
